//! Limits the memory that a relay's document takes, and that of the uploads which wait for the end of their repair.

use core::time::Duration;

use super::gauge::Measure;
use super::limit::Limit;
use super::{Overflow, Quota, upload_bytes_max};
use crate::model::Model;
use crate::primitives::{Now, OverQuota, PeerId};
use crate::wire::RepairId;

/// Entries count at most so many times their weight in memory, even if each has all its containers to itself.
pub(super) const MEMORY_PER_WEIGHT: u64 = 32;
/// A limit on memory may be exceeded only by this part, or the data could not be loaded again.
pub(super) const SPARE_MEMORY_PART: u64 = 5;
/// An upload is large from one of so many parts of the limit on memory.
const LARGE_UPLOAD_PART: u64 = 16;
/// A writer loses its turn if it uploads nothing for so long.
const TURN_IDLE_MAX: Duration = Duration::from_secs(15);

/// The memory of the entries that wait for the end of a writer's repair.
pub(super) struct Upload {
    repair: RepairId,
    /// Those that earlier repairs have left.
    earlier: u64,
    /// An upper bound for those that this repair has brought.
    own: u64,
    /// An upper bound for all of them.
    all: u64,
}

impl Quota {
    /// Adds a limit on the memory that the data takes. `seed` keys the hash tables with which edits are measured.
    pub(crate) fn limit_memory(&mut self, bytes_max: u64, seed: u64) {
        let limit = self.memory.insert(Limit::default());
        limit.gauge.measure = Measure::Memory { seed };
        limit.set(bytes_max);
    }

    /// Changes the limit on memory, if there is one. If that is a change, the held writers get another attempt.
    pub(crate) fn set_memory(&mut self, bytes_max: u64) {
        if self.memory.as_mut().is_some_and(|limit| limit.set(bytes_max)) {
            self.retry_all();
        }
    }

    /// Checks the memory of an upload whose next `entries` are about to join those that have `arrived`. The error says
    /// whether it is too large by itself, only together with the stage, or has to wait for another writer's turn.
    pub(crate) fn check_upload<S: Model>(
        &mut self,
        state: &S::State,
        (link, repair): (PeerId, RepairId),
        arrived: &[&S::Delta],
        entries: &S::Delta,
        now: Now,
    ) -> Result<(), Overflow> {
        let Some(limit) = &mut self.memory else { return Ok(()) };
        let Some(bytes_max) = limit.bytes_max() else { return Ok(()) };
        let measure = limit.gauge.measure;
        let measure_arrived = || arrived.iter().map(|delta| measure.of_entries::<S>(delta)).sum::<u64>();

        // Forget the sums of an earlier repair on this link. `of_repair` is all that the present one has sent.
        self.uploads.retain(|other, upload| *other != link || upload.repair == repair);
        let added = measure.of_entries::<S>(entries);
        let of_repair = added + self.uploads.get(&link).map_or(0, |upload| upload.own);

        // Only one large upload runs at a time.
        let has_turn = self.turn.is_some_and(|(writer, _)| writer == link);
        if has_turn || of_repair > bytes_max / LARGE_UPLOAD_PART {
            if !has_turn && self.turn.is_some() {
                return Err(Overflow::Turn);
            }
            self.turn = Some((link, now.steady + TURN_IDLE_MAX));
        }

        // Add the entries to the running sum. Up to the limit, that cheap bound is enough.
        let upload = self.uploads.get_or_insert_with(link, || {
            let earlier = measure_arrived();
            Upload { repair, earlier, own: of_repair, all: earlier }
        });
        upload.own = of_repair;
        upload.all += added;
        if upload.all <= bytes_max {
            return Ok(());
        }

        // Frames repeat the containers of their entries, so the sum may be too high. Before it refuses anything, what
        // has arrived is measured anew.
        let ceiling = limit.ceiling::<S>(state);
        if upload.all > upload_bytes_max(ceiling) {
            upload.all = measure_arrived() + added;
        }

        // If it is still too much, find out whose entries are to blame. There are two estimates of what this repair has
        // brought: the sum of its frames, and the total less what earlier repairs have left. If even the lower one
        // exceeds `ceiling`, the largest size that the data may have, the upload is refused. Otherwise it may fit once
        // the stage is dropped.
        if upload.all <= upload_bytes_max(ceiling) {
            Ok(())
        } else if of_repair.min(upload.all.saturating_sub(upload.earlier)) > ceiling {
            Err(Overflow::Upload(OverQuota { bytes: upload.all, bytes_max }))
        } else {
            Err(Overflow::Stage)
        }
    }
}
