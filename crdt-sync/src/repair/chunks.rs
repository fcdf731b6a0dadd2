//! Cuts entries into frames, one at a time, so that little more is copied than is sent.

use crdt_core::{DotSet, ReplicaId};

use super::View;
use crate::model::{DeltaOps as _, Model, StateOps as _};

/// Entries that are tried for the first frame. While they fit, so many times as many are tried.
const FIRST: u64 = 16;
/// Entries in a frame, and characters or other entries of up to `TINY_BYTES`.
const ENTRIES_MAX: u64 = 4_096;
const TINY_ENTRIES_MAX: u64 = 32_768;
const TINY_BYTES: u64 = 4;
/// After too many entries were tried, so many well-filled frames go before more are tried again.
const PATIENCE: u8 = 16;

/// The entries that are still to be sent.
#[derive(Clone, Debug)]
pub(super) struct Cutter {
    /// Runs of their dots, the last one first.
    runs: Vec<(ReplicaId, u64, u64)>,
    left: u64,
    /// How many to try for the next frame. 0 before the first.
    count: u64,
    patience: u8,
    /// The room while single entries exceed a frame. They may share a long key, which must not be sent for each of them.
    stretched: usize,
}

impl Cutter {
    pub(super) fn new(dots: &DotSet) -> Self {
        let mut runs: Vec<_> = dots.runs().collect();
        runs.reverse();
        Self { runs, left: dots.len(), count: 0, patience: 0, stretched: 0 }
    }

    pub(super) fn left(&self) -> u64 {
        self.left
    }

    /// The next entries that fit the room, or a single one, with their size. Those that were removed meanwhile are skipped.
    pub(super) fn next<S: Model>(&mut self, room: usize, view: &View<'_, S>) -> Option<(S::Delta, usize)> {
        let limits = &view.config.limits;
        let most = ENTRIES_MAX.min(limits.frame_entries_max);
        let mut is_first = self.count == 0;
        if is_first {
            self.count = FIRST.min(most);
        }

        while self.left > 0 {
            let count = self.count.clamp(1, self.left);
            let entries = view.state.restrict(&self.first(count));
            let bytes = entries.encode().len();
            if bytes > room.max(self.stretched) && count > 1 {
                self.count = count / 2;
                self.patience = PATIENCE;
                is_first = false;
                continue;
            }

            if is_first && count < most.min(self.left) {
                self.count = most.min(count * FIRST);
                continue;
            }

            self.skip(count);
            if bytes <= view.frame_bytes_max {
                self.stretched = 0;
            } else if count == 1 {
                self.stretched = (bytes + room / 2).min(limits.frame_bytes_max / 4 * 3);
            }

            self.patience = self.patience.saturating_sub(1);
            let are_tiny = bytes as u64 <= TINY_BYTES * count;
            let grown = if self.patience == 0 || bytes <= room / 2 { 2 * count } else { count };
            self.count = grown.min(if are_tiny { TINY_ENTRIES_MAX.min(limits.frame_entries_max) } else { most });
            if entries.entry_count() > 0 {
                return Some((entries, bytes));
            }
        }
        None
    }

    fn first(&self, mut count: u64) -> DotSet {
        let mut dots = DotSet::new();
        for (replica, first, last) in self.runs.iter().rev() {
            let len = count.min(last - first + 1);
            if len == 0 {
                break;
            }
            dots.insert_run(*replica, *first, first + len - 1);
            count -= len;
        }
        dots
    }

    fn skip(&mut self, mut count: u64) {
        self.left -= count;
        while let Some((replica, first, last)) = self.runs.pop() {
            if count <= last - first {
                return self.runs.push((replica, first + count, last));
            }
            count -= last - first + 1;
        }
    }
}
