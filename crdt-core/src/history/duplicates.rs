//! Finds the removed entries that need no copy of their own when an undo or a restore brings them back.
//!
//! If two writers remove an entry at once and both undo that, it has two copies. If each of those came back by itself
//! the next time, their number would double with each such round. So equal entries of one writer at one place are
//! *duplicates*, and share one copy.

use alloc::vec::Vec;

use crate::ReplicaId;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::collections::hash;
use crate::collections::sort::Sort as _;
use crate::data::change::Path;
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::state::query::Identity;
use crate::state::store::DotStore;

/// An entry that needs no copy, because the copy of an equal one stands for both.
pub(super) struct Duplicate {
    pub(super) dot: Dot,
    /// The dot of the equal entry that is copied.
    pub(super) kept: Dot,
}

/// Finds the entries among `dots` that equal a later one of the same writer at the same place. The last of equal
/// entries is kept, because it wins a tie.
///
/// Entries of the history's `own` writer ids are skipped. A later undo may remove one of them, and must not remove the
/// equal ones with it.
pub(super) fn duplicates<S: DotStore>(held: &Indexed<S>, dots: &DotSet, own: &[ReplicaId]) -> Vec<Duplicate> {
    if dots.rows().all(|(writer, _)| own.contains(&writer)) {
        return Vec::new();
    }

    // The query `Identity` strips from an entry what differs between its copies, and returns a key that those share. It
    // returns none if entries at that place never share a copy. The rest of the run lies at the same place, so it is
    // skipped too.
    let empty = S::with_seed(0);
    let mut candidates = Vec::new();
    let mut crowded = DotSet::new();
    for dots in runs_among(held, dots).into_iter().filter(|dots| !own.contains(&dots.first().replica())) {
        for dot in dots.iter() {
            let mut entry = first_entry(held, dot.into());
            // The rivals at one place are listed once. Most entries are alone there, and so have no duplicate.
            let now = (!crowded.contains(dot)).then_some(&held.store);
            let asked = Identity { dot, key: None, rivals: DotSet::new() }.ask(&mut entry, now, Some(&held.store));
            let Some(key) = asked.key.filter(|_| asked.rivals.len() != 1) else { break };
            crowded.union_with(&asked.rivals);

            // `observe` fills in the path. An entry names its own path, so an empty store can tell it.
            let mut path = Path::new();
            empty.observe(&entry, &mut path);
            candidates.push(Candidate { hash: hash::of(held.live.seed(), &path[..]), key, path, dot, entry });
        }
    }

    // Sort in descending order, so that the first equal entry of a group is the last one written.
    candidates.order_by(|one, other| {
        (other.hash, &other.key, &other.path, other.dot).cmp(&(one.hash, &one.key, &one.path, one.dot))
    });
    let mut duplicates = Vec::new();
    for group in candidates.chunk_by(|a, b| a.key == b.key && a.path == b.path && a.dot.replica() == b.dot.replica()) {
        for (nth, candidate) in group.iter().enumerate() {
            let kept = group[..nth].iter().find(|later| later.entry == candidate.entry);
            duplicates.extend(kept.map(|kept| Duplicate { dot: candidate.dot, kept: kept.dot }));
        }
    }
    duplicates
}

/// An entry that may share a copy with others that have its key, path and writer.
struct Candidate<E> {
    /// That of its path. Sorting by it first saves comparing long paths that begin alike.
    hash: u64,
    key: [i64; 3],
    path: Path,
    dot: Dot,
    entry: E,
}
