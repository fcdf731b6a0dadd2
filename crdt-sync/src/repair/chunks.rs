//! Splits the entries of a repair into chunks that each fit a frame.
//!
//! The size of entries is known only once they are copied and encoded. So chunks are made one at a time, by trial, and
//! the count that fitted last is the next guess. Thus little more is copied than is sent.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::View;
use crate::model::{DeltaOps as _, Model, StateOps as _};

/// The number of entries in the first trial, and the factor by which that grows while they fit the first frame.
const FIRST: u64 = 16;
/// The most entries in a frame.
const ENTRIES_MAX: u64 = 4_096;
/// The most entries in a frame if they take up to `TINY_BYTES` each, as characters do.
const TINY_ENTRIES_MAX: u64 = 32_768;
const TINY_BYTES: u64 = 4;
/// After too many entries were tried, so many well-filled frames go before more are tried again.
const FRAMES_UNTIL_GROWTH: u8 = 16;

/// The entries that are still to be sent.
#[derive(Clone, Debug)]
pub(super) struct Chunker {
    /// Runs of their dots, the last one first.
    runs: Vec<(ReplicaId, u64, u64)>,
    /// The number of dots in `runs`.
    left: u64,
    /// How many to try for the next frame. 0 before the first.
    count: u64,
    /// How many more frames go before `count` may grow again, unless one is at most half full.
    frames_until_growth: u8,
    /// The room while single entries exceed a frame. They may share a long key, which must not be sent for each of them.
    stretched_room: usize,
}

impl Chunker {
    pub(super) fn new(dots: &DotSet) -> Self {
        let mut runs: Vec<_> = dots.runs().collect();
        runs.reverse();
        Self { runs, left: dots.len(), count: 0, frames_until_growth: 0, stretched_room: 0 }
    }

    pub(super) fn left(&self) -> u64 {
        self.left
    }

    /// Returns the next chunk and its encoded size: entries that fit `room` bytes, or a single one that does not.
    /// Entries that were removed meanwhile are skipped.
    pub(super) fn next<S: Model>(&mut self, room: usize, view: &View<'_, S>) -> Option<(S::Delta, usize)> {
        let limits = &view.config.limits;
        let count_max = ENTRIES_MAX.min(limits.frame_entries_max);

        // Only for the first chunk are larger counts tried before it is sent, and only until one is too large.
        let mut is_probing = self.count == 0;
        if is_probing {
            self.count = FIRST.min(count_max);
        }

        while self.left > 0 {
            let count = self.count.clamp(1, self.left);
            let entries = view.state.restrict(&self.first(count));
            let bytes = entries.encode().len();

            // The trial is too large, so retry with half as many.
            if bytes > room.max(self.stretched_room) && count > 1 {
                self.count = count / 2;
                self.frames_until_growth = FRAMES_UNTIL_GROWTH;
                is_probing = false;
                continue;
            }

            // The first guess is low on purpose. Raise it before anything is sent.
            if is_probing && count < count_max.min(self.left) {
                self.count = count_max.min(count * FIRST);
                continue;
            }

            // The chunk is accepted. If a single entry exceeds a frame, the next ones may share its long key. Then
            // stretch the room to its size and half a frame more, so that the key is sent once for several of them.
            self.skip(count);
            if bytes <= view.frame_bytes_max {
                self.stretched_room = 0;
            } else if count == 1 {
                self.stretched_room = (bytes + room / 2).min(limits.frame_bytes_max / 4 * 3);
            }

            // Guess the count for the next chunk: twice as many if this one was at most half full, or if no trial has
            // been too large lately.
            self.frames_until_growth = self.frames_until_growth.saturating_sub(1);
            let are_tiny = bytes as u64 <= TINY_BYTES * count;
            let grown = if self.frames_until_growth == 0 || bytes <= room / 2 { 2 * count } else { count };
            self.count = grown.min(if are_tiny { TINY_ENTRIES_MAX.min(limits.frame_entries_max) } else { count_max });
            if entries.entry_count() > 0 {
                return Some((entries, bytes));
            }
        }
        None
    }

    /// Returns the first `count` dots that are left.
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

    /// Drops the first `count` dots that are left.
    fn skip(&mut self, mut count: u64) {
        self.left -= count;
        while let Some((replica, first, last)) = self.runs.pop() {
            // The run has `last - first + 1` dots. If some of them remain, put those back.
            if count <= last - first {
                return self.runs.push((replica, first + count, last));
            }
            count -= last - first + 1;
        }
    }
}
