//! Accounts for the quota: how large writers may make the data, and which of them wait for room. `flow/quota.rs`
//! applies it.
//!
//! A relay also gives it a document's share of the memory. The result of an edit then has to fit in both measures.
//!
//! A writer whose edits do not fit is put on [`Hold`]. It gets another attempt, a repair with all its edits, after a
//! rest and once something has changed. The entries that it sends in a repair are its *upload*. Sizes are estimated by
//! a gauge, which is off until somebody asks for the size.

mod gauge;
mod limit;
#[cfg(feature = "relay")]
mod memory;

pub(super) use gauge::size_of;

use core::time::Duration;

use crdt_core::internal::Moves;

use self::gauge::Measure;
use self::limit::Limit;
use crate::model::{DeltaOps as _, Model};
use crate::primitives::few::Few;
use crate::primitives::{Now, OverQuota, PeerId, Steady};
use crate::repair::Amount;

/// After a refusal a writer rests this long, and a millisecond for each `REST_BYTES` that it has sent in vain.
const REST: Duration = Duration::from_millis(200);
const REST_BYTES: u64 = 8_000;

#[derive(Default)]
pub(super) struct Quota {
    encoded: Limit,
    /// Only a relay has one.
    memory: Option<Limit>,
    #[cfg(feature = "relay")]
    uploads: Few<PeerId, memory::Upload>,
    /// The writer whose large upload is under way, and until when. They take turns, as each may need the whole limit.
    turn: Option<(PeerId, Steady)>,
    holds: Few<PeerId, Hold>,
    /// What servers have said of the edits from here.
    refusals: Few<PeerId, OverQuota>,
}

/// Why edits do not fit.
#[derive(Clone, Copy)]
pub(super) struct Excess {
    pub(super) over: OverQuota,
    /// They were refused before all had arrived.
    pub(super) is_early: bool,
    measure: Measure,
    /// The size of their entries.
    sent: u64,
    /// They would fit if the data were smaller than this.
    fits_below: u64,
}

impl Excess {
    /// Describes an upload that is too large by itself, so that no room in the data would help. The writer is then
    /// retried only once it has news, such as a deletion.
    pub(super) fn of_upload(over: OverQuota) -> Self {
        Self { over, is_early: true, measure: Measure::Encoded, sent: over.bytes, fits_below: 0 }
    }
}

/// Why an upload cannot go on.
pub(super) enum Overflow {
    /// It is larger than any data that may result.
    Upload(OverQuota),
    /// It may fit without the entries that other repairs have staged.
    Stage,
    /// Another writer's large upload has to end first.
    #[cfg(feature = "relay")]
    Turn,
}

/// Returns the largest upload for data of at most `ceiling` bytes. It may be a quarter larger, as each frame repeats
/// some keys.
pub(super) fn upload_bytes_max(ceiling: u64) -> u64 {
    ceiling.saturating_add(ceiling / 4)
}

/// A writer whose edits did not fit.
struct Hold {
    /// `None` until a repair was refused.
    excess: Option<Excess>,
    rests_until: Option<Steady>,
    /// It may have deleted something since the last attempt began.
    has_news: bool,
    is_trying: bool,
}

impl Quota {
    /// Sets the limit on the encoded size. If that is a change, the held writers get another attempt.
    pub(super) fn set(&mut self, bytes_max: u64) {
        if self.encoded.set(bytes_max) {
            self.retry_all();
        }
    }

    /// Marks all held writers for another attempt, which begins once their rest is over.
    fn retry_all(&mut self) {
        for hold in self.holds.values_mut() {
            hold.has_news = true;
        }
    }

    /// Returns the limit on the encoded size, and that on memory if there is one.
    fn limits(&mut self) -> impl Iterator<Item = &mut Limit> {
        core::iter::once(&mut self.encoded).chain(&mut self.memory)
    }

    /// Returns the limit on the encoded size, or `None` if there is no quota.
    pub(super) fn bytes_max(&self) -> Option<u64> {
        self.encoded.bytes_max()
    }

    /// Returns the largest encoded size that edits can leave behind: the limit, or the present size if that is larger.
    /// It bounds the uploads.
    pub(super) fn ceiling<S: Model>(&mut self, state: &S::State) -> u64 {
        self.encoded.ceiling::<S>(state)
    }

    /// Updates the gauges for a delta that is about to be merged. Call this before the merge.
    pub(super) fn note_merge<S: Model>(&mut self, state: &S::State, delta: &S::Delta, moves: &Moves) {
        for limit in self.limits() {
            limit.note_merge::<S>(state, delta, moves);
        }
    }

    /// Returns whether any gauge tracks the size, so that it needs the entries of each edit.
    pub(super) fn is_on(&self) -> bool {
        self.encoded.gauge.is_on() || self.memory.as_ref().is_some_and(|limit| limit.gauge.is_on())
    }

    /// Updates the gauges for a local edit, which the state has already.
    #[inline]
    pub(super) fn note_own<S: Model>(&mut self, delta: &S::Delta) {
        for limit in self.limits().filter(|limit| limit.gauge.is_on()) {
            limit.gauge.note_own::<S>(delta);
        }
    }

    /// Checks that the data would fit all limits if this delta were merged. A delta without entries only removes, and
    /// always fits. The limit on memory counts only beside a quota, which a relay sets before it links a document.
    pub(super) fn check<S: Model>(&mut self, state: &S::State, delta: &S::Delta) -> Result<(), Excess> {
        if self.bytes_max().is_none() || delta.entry_count() == 0 {
            return Ok(());
        }
        self.limits().try_for_each(|limit| limit.check::<S>(state, delta))
    }

    /// Returns whether a record may wait in the inbox for its causes. It is then merged without a check, so there must
    /// be ample room for it and for the `parked_bytes` that wait already.
    pub(super) fn may_park<S: Model>(&mut self, state: &S::State, delta: &S::Delta, parked_bytes: usize) -> bool {
        // Each parked byte is counted as one entry, as their number is not known.
        let parked = size_of(Amount { bytes: parked_bytes, entries: parked_bytes });
        self.limits().all(|limit| limit.has_ample_room::<S>(state, delta, parked))
    }

    /// Holds a writer whose record was dropped. That may fit in a repair, together with the writer's later edits.
    pub(super) fn hold(&mut self, link: PeerId, may_delete: bool) {
        let first = || Hold { excess: None, rests_until: None, has_news: true, is_trying: false };
        self.holds.get_or_insert_with(link, first).has_news |= may_delete;
    }

    /// Holds a writer whose repair was ended through no fault of its own. It gets another attempt after a short rest.
    pub(super) fn postpone(&mut self, link: PeerId, now: Now) {
        let rests_until = Some(now.steady + REST);
        self.holds.insert(link, Hold { excess: None, rests_until, has_news: true, is_trying: false });
    }

    /// Holds a writer whose repair did not fit. The more it has sent in vain, the longer it rests.
    pub(super) fn refuse(&mut self, link: PeerId, excess: Excess, now: Now) {
        self.end_turn(link);
        let has_news = self.holds.get(&link).is_none_or(|hold| hold.has_news);
        let rests_until = Some(now.steady + REST + Duration::from_millis(excess.sent / REST_BYTES));
        self.holds.insert(link, Hold { excess: Some(excess), rests_until, has_news, is_trying: false });
    }

    /// Frees the turn for large uploads, if this writer has it.
    fn end_turn(&mut self, link: PeerId) {
        self.turn.take_if(|(writer, _)| *writer == link);
    }

    pub(super) fn holds(&self, link: PeerId) -> bool {
        self.holds.contains_key(&link)
    }

    /// Returns the last refusal of this writer, unless it is time for another attempt.
    pub(super) fn bars(&self, link: PeerId) -> Option<OverQuota> {
        self.holds.get(&link).filter(|hold| !hold.is_trying)?.excess.map(|excess| excess.over)
    }

    /// Returns when the next rest or the present turn ends.
    pub(super) fn due(&self) -> Option<Steady> {
        self.holds.values().filter_map(|hold| hold.rests_until).chain(self.turn.map(|(_, until)| until)).min()
    }

    /// Returns the held writers that get another attempt now, and marks them as trying.
    ///
    /// A writer must have rested, and either have news or fit into the room that there is by now. `is_open` says
    /// whether a link has a repair under way. That may be older than the news, so it has to end first.
    pub(super) fn take_attempts<S: Model>(
        &mut self,
        state: &S::State,
        is_open: &dyn Fn(PeerId) -> bool,
        now: Now,
    ) -> Vec<PeerId> {
        self.turn.take_if(|(_, until)| *until <= now.steady);

        let mut links = Vec::new();
        for (link, hold) in self.holds.iter_mut() {
            hold.rests_until.take_if(|until| *until <= now.steady);
            let awaits_turn = self.turn.is_some_and(|(writer, _)| writer != *link);
            if hold.is_trying || hold.rests_until.is_some() || awaits_turn || is_open(*link) {
                continue;
            }

            // Room is measured by the limit that has refused the writer.
            let fits_below = hold.excess.map_or(0, |excess| excess.fits_below);
            let has_refused =
                |limit: &&mut Limit| hold.excess.is_some_and(|excess| excess.measure == limit.gauge.measure);
            let limit = self.memory.as_mut().filter(has_refused).unwrap_or(&mut self.encoded);
            if hold.has_news || limit.gauge.read::<S>(state, fits_below) < fits_below {
                hold.has_news = false;
                hold.is_trying = true;
                links.push(*link);
            }
        }
        links
    }

    /// Returns whether it is the first on this link since the two were in sync.
    pub(super) fn note_refusal(&mut self, link: PeerId, over: OverQuota) -> bool {
        let is_first = !self.refusals.contains_key(&link);
        self.refusals.insert(link, over);
        is_first
    }

    pub(super) fn refusal_on(&self, link: PeerId) -> Option<OverQuota> {
        self.refusals.get(&link).copied()
    }

    pub(super) fn refusal(&self) -> Option<OverQuota> {
        self.refusals.values().next().copied()
    }

    /// Drops all state of a link that is in sync or gone.
    pub(super) fn forget(&mut self, link: PeerId) {
        self.end_turn(link);
        self.holds.remove(&link);
        self.refusals.remove(&link);
        #[cfg(feature = "relay")]
        self.uploads.remove(&link);
    }
}
