//! Sets of dots that are known to be here, told in fewer bytes or in pieces.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::primitives::Own;

/// The same dots, and before them those of the same writers that are in `all` as well, wherever that leaves no gap from a
/// writer's first dot on. A reader who keeps a union learns nothing wrong by it, and a row without a gap takes an index
/// and a counter, two bytes less than a run that starts elsewhere.
pub(crate) fn from_the_first(dots: &DotSet, all: &DotSet) -> DotSet {
    let mut told = dots.clone();
    for (replica, _, last) in dots.runs() {
        if all.contains_run(replica, 1, last) {
            told.insert_run(replica, 1, last);
        }
    }
    told
}

/// Up to which dot a set has all of a writer, looked for up to `last`. Costs the logarithm of that, whatever the set holds.
pub(crate) fn without_gap(dots: &DotSet, writer: ReplicaId, last: u64) -> u64 {
    let has = |upto: u64| upto == 0 || Own { replica: writer, first: 1, last: upto }.is_within(dots);
    let (mut low, mut high) = (0, last);
    while low < high {
        let middle = high - (high - low) / 2;
        if has(middle) { low = middle } else { high = middle - 1 }
    }
    low
}

/// Splits a set, in order, into pieces of `len` dots each, of which the last may be shorter. Runs are cut where needed.
pub(crate) fn pieces(dots: &DotSet, len: u64) -> Vec<DotSet> {
    debug_assert!(len > 0 || dots.is_empty(), "empty pieces hold no dots");
    let mut pieces = Vec::new();
    let mut piece = DotSet::new();
    let mut count = 0;
    for (replica, first, last) in dots.runs() {
        let mut first = first;
        while first <= last {
            let end = last.min(first.saturating_add(len - count - 1));
            piece.insert_run(replica, first, end);
            count += end - first + 1;
            if count == len {
                pieces.push(core::mem::take(&mut piece));
                count = 0;
            }
            first = end + 1;
        }
    }

    if count > 0 {
        pieces.push(piece);
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(runs: &[(u128, u64, u64)]) -> DotSet {
        let mut set = DotSet::new();
        for (id, first, last) in runs {
            set.insert_run(ReplicaId::from_u128(*id), *first, *last);
        }
        set
    }

    #[test]
    fn a_prefix_ends_before_the_first_gap_or_where_it_is_no_longer_asked_for() {
        let all = set(&[(1, 1, 9), (2, 2, 4), (3, 1, 4), (3, 6, 9)]);
        let of = |writer, last| without_gap(&all, ReplicaId::from_u128(writer), last);
        assert_eq!([of(1, 20), of(1, 9), of(1, 3), of(2, 9), of(3, 9), of(4, 9)], [9, 9, 3, 0, 4, 0]);
    }

    #[test]
    fn a_gap_stays_and_nothing_is_told_that_is_not_here() {
        let all = set(&[(1, 1, 9), (2, 1, 4), (2, 6, 9), (3, 1, 9)]);
        let dots = set(&[(1, 5, 7), (2, 3, 3), (2, 8, 9)]);
        let told = from_the_first(&dots, &all);
        assert_eq!(told, set(&[(1, 1, 7), (2, 1, 3), (2, 8, 9)]));
        assert!(told.is_subset(&all) && dots.is_subset(&told));
    }
}
