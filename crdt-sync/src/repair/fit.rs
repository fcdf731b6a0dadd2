//! What fits one frame to the peer at hand.

use crdt_core::{DotSet, DotStore};

use super::View;

/// The most runs that a summary or a finish lists.
const LISTED_RUNS_MAX: usize = 8_192;
/// What a replica takes in a list of dots, in bytes, if its id is new to the link.
const REPLICA_BYTES: usize = 20;
/// What a frame takes beside its only record, in bytes, at most.
const PUSH_HEAD_BYTES: usize = 32;

impl<S: DotStore> View<'_, S> {
    /// Bytes of entries, cells or dots that fit a frame beside its head and new ids.
    pub(super) fn room(&self) -> usize {
        self.frame_bytes_max - (self.frame_bytes_max / 4).min(4_096)
    }

    /// The first runs of these dots, as many as a summary or a finish can list. Neither can be split over several frames.
    pub(super) fn listed(&self, dots: &DotSet) -> DotSet {
        let varint_bytes = |number: u64| (number | 1).ilog2() as usize / 7 + 1;
        let (mut listed, mut bytes) = (DotSet::new(), 0);
        for (replica, first, last) in dots.runs().take(LISTED_RUNS_MAX) {
            let before = listed.last(replica);
            bytes +=
                varint_bytes(first - before) + varint_bytes(last - first) + REPLICA_BYTES * usize::from(before == 0);
            if bytes > self.room() {
                break;
            }
            listed.insert_run(replica, first, last);
        }
        listed
    }

    /// Whether a summary or a finish can list all of these dots.
    pub(super) fn can_list(&self, dots: &DotSet) -> bool {
        self.listed(dots).len() == dots.len()
    }

    /// Whether the log has the records of these dots, and each fits a frame.
    pub(super) fn can_push(&self, dots: &DotSet) -> bool {
        self.log.holds(dots) && self.log.largest_of(dots) + PUSH_HEAD_BYTES <= self.frame_bytes_max
    }
}
