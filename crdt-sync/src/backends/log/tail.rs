//! Chooses the records of the log that a snapshot keeps. Comparing states brings a peer all edits, but some questions
//! need a record:
//!
//! - A client that got no answer to a commit learns its outcome from the record in its slot.
//! - A peer that is a few edits behind is served from the newest records.
//! - A replica that may have been restored compares the first record of an opening with its own. One that got no
//!   acknowledgement compares one of its last records. So both ends of each writer's sessions count most.

use std::cmp::Reverse;

use crate::persistence::LogRecord;
use crate::primitives::{ScopeId, is_group};

/// The records of edits take at most one part in so many of the rows, within these bounds.
const EDIT_PARTS: usize = 16;
const EDIT_BYTES_MIN: usize = 2 << 10;
const EDIT_BYTES_MAX: usize = 256 << 10;

/// The records of commits take at most this, apart from the newest one.
const COMMIT_BYTES_MAX: usize = 64 << 10;

/// A writer that pauses for longer may have been closed and opened.
const SESSION_GAP_MS: u64 = 2_000;

/// Chooses the records that a snapshot keeps, from a log that is ordered by time, and keeps that order. `row_bytes` is
/// the size of the snapshot's rows, which sets the budget for edits.
pub(super) fn of(log: Vec<LogRecord>, document: ScopeId, row_bytes: usize) -> Vec<LogRecord> {
    // Both lists have indices into `log`, the newest first. Commits are written under a shared id, the group.
    let is_commit = |at: &usize| is_group(document, log[*at].own.replica);
    let (commits, edits): (Vec<usize>, Vec<usize>) = (0..log.len()).rev().partition(is_commit);

    let mut is_kept = vec![false; log.len()];
    // Takes those that fit, in this order. Returns the room that is left.
    let mut keep = |order: &[usize], mut room: usize| {
        for &at in order {
            if !is_kept[at]
                && let Some(left) = room.checked_sub(log[at].bytes.len())
            {
                is_kept[at] = true;
                room = left;
            }
        }
        room
    };

    // The newest commit stays at any size.
    keep(&commits[..commits.len().min(1)], usize::MAX);
    keep(&commits, COMMIT_BYTES_MAX);

    // A quarter of the budget goes to the newest edits, and the rest to the ends of sessions.
    let room = (row_bytes / EDIT_PARTS).clamp(EDIT_BYTES_MIN, EDIT_BYTES_MAX);
    let left = keep(&edits, room / 4);
    keep(&ends_of_sessions_first(&log, edits), room - room / 4 + left);
    log.into_iter().zip(is_kept).filter_map(|(record, is_kept)| is_kept.then_some(record)).collect()
}

/// Orders these indices into `log` by the distance of their records from the nearer end of their session, and then the
/// newest first. A session is a series of one writer's records without a long pause.
fn ends_of_sessions_first(log: &[LogRecord], mut records: Vec<usize>) -> Vec<usize> {
    records.sort_unstable_by_key(|at| log[*at].own);
    let is_one_session = |one: &usize, next: &usize| {
        let one = &log[*one];
        let next = &log[*next];
        one.own.replica == next.own.replica && one.logged_ms.abs_diff(next.logged_ms) <= SESSION_GAP_MS
    };
    let mut ranked = Vec::new();
    for session in records.chunk_by(is_one_session) {
        let distance = |place: usize| place.min(session.len() - 1 - place);
        ranked.extend(session.iter().enumerate().map(|(place, at)| (distance(place), Reverse(*at))));
    }
    ranked.sort_unstable();
    ranked.into_iter().map(|(_, Reverse(at))| at).collect()
}

#[cfg(test)]
mod tests {
    use crdt_core::ReplicaId;

    use super::*;
    use crate::primitives::{Own, store_group};

    const DOCUMENT: ScopeId = ScopeId::from_bytes([7; 16]);

    /// Builds a record of one dot and `len` bytes.
    fn record(replica: ReplicaId, counter: u64, logged_ms: u64, len: usize) -> LogRecord {
        LogRecord { own: Own { replica, first: counter, last: counter }, logged_ms, bytes: vec![0; len] }
    }

    #[test]
    fn the_newest_records_and_both_ends_of_each_session_stay() {
        // Three sessions of 500 keystrokes, an hour apart.
        let keystroke = |n: u64| record(ReplicaId::from_u128(1), n + 1, n / 500 * 3_600_000 + n * 100, 100);
        let tail = of((0..1_500).map(keystroke).collect(), DOCUMENT, 1_500);
        let counters: Vec<u64> = tail.iter().map(|record| record.own.first).collect();
        assert!(counters.len() == 20 && counters.is_sorted(), "{counters:?}");
        for counter in [1, 499, 500, 501, 999, 1_000, 1_001, 1_496, 1_500] {
            assert!(counters.contains(&counter), "{counter} in {counters:?}");
        }
    }

    #[test]
    fn a_large_edit_goes_and_a_large_commit_stays() {
        let writer = ReplicaId::from_u128(1);
        let group = store_group(DOCUMENT, 5);
        let commits = (1..=9).map(|slot| record(group, slot, slot, if slot == 9 { 100_000 } else { 30_000 }));
        let log = commits.chain([record(writer, 1, 10, 50), record(writer, 2, 11, 20_000)]).collect();
        let kept: Vec<_> =
            of(log, DOCUMENT, 20_000).iter().map(|record| (record.own.replica, record.own.first)).collect();
        assert_eq!(kept, [(group, 7), (group, 8), (group, 9), (writer, 1)]);
    }
}
