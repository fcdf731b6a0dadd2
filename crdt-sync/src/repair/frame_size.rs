//! Computes how much of a repair fits into one frame to the current peer.

use crdt_core::clocks::DotSet;

use super::View;
use crate::model::Model;

/// The most runs that a summary or a finish lists.
const LISTED_RUNS_MAX: usize = 8_192;
/// The bytes that a replica takes in each list of dots.
const INDEX_BYTES: usize = 4;
/// The bytes that it takes once more if its id is new to the link.
const ID_BYTES: usize = 16;
/// The most bytes that a frame takes beside its only record.
const PUSH_HEAD_BYTES: usize = 32;

impl<S: Model> View<'_, S> {
    /// Returns how many bytes of entries, cells or dots fit a frame beside its head and new ids.
    pub(super) fn room(&self) -> usize {
        self.frame_bytes_max - (self.frame_bytes_max / 4).min(4_096)
    }

    /// Returns the first runs of `dots`, as many as a summary or a finish can list `beside` its other sets. Neither
    /// message can be split over several frames.
    pub(super) fn listed(&self, dots: &DotSet, beside: &[&DotSet]) -> DotSet {
        if dots.is_empty() {
            return DotSet::new();
        }

        let varint_bytes = |number: u64| (number | 1).ilog2() as usize / 7 + 1;
        let mut listed = DotSet::new();

        // This is a set of the replicas that the message has named so far, with one placeholder dot for each.
        let mut named = DotSet::new();
        let mut bytes = 0;

        // The other sets only add to `bytes`. `dots` comes last, so its runs remain in `listed`.
        for set in beside.iter().chain([&dots]) {
            listed = DotSet::new();
            for (replica, first, last) in set.runs().take(LISTED_RUNS_MAX) {
                // A run takes two varints: the gap since the replica's previous run, and its length. A replica's first
                // run in a set adds its index, and its first in the message also its id.
                let previous_end = listed.last(replica);
                bytes += varint_bytes(first - previous_end) + varint_bytes(last - first);
                if previous_end == 0 {
                    bytes += INDEX_BYTES + ID_BYTES * usize::from(named.insert_run(replica, 1, 1));
                }
                if bytes > self.room() {
                    break;
                }
                listed.insert_run(replica, first, last);
            }
        }
        listed
    }

    /// Whether a summary or a finish can list all of these dots beside its other sets.
    pub(super) fn can_list(&self, dots: &DotSet, beside: &[&DotSet]) -> bool {
        self.listed(dots, beside).len() == dots.len()
    }

    /// Whether the log has the records of these dots, and each fits a frame.
    pub(super) fn can_push(&self, dots: &DotSet) -> bool {
        self.log.holds(dots) && self.log.largest_of(dots) + PUSH_HEAD_BYTES <= self.frame_bytes_max
    }
}
