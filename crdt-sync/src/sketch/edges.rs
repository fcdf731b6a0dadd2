//! Describes a set of dots by its *edges*: the dots where its runs begin, and those just after their ends.
//!
//! If two sets differ in one run, their edges differ in two dots, however long that run is. So a sketch of the edges finds a
//! removed passage of a text with a few cells.

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::COUNTER_MAX;

use super::{Alphabet, SketchKey, cells_of, peel, subtract};
use crate::wire::Cell;

/// Returns the edges of a set: the first dot of each run, and the one after its last if there is one.
pub(crate) fn of(dots: &DotSet) -> DotSet {
    let mut edges = DotSet::new();
    for (replica, first, last) in dots.runs() {
        edges.insert_run(replica, first, first);
        if let Some(after) = Dot::new(replica, last + 1) {
            edges.insert(after);
        }
    }
    edges
}

/// Rebuilds the set that has these edges. Each replica's edges alternate between the start of a run and the dot after
/// its end. A run without a second edge reaches the greatest counter.
fn between(edges: &DotSet) -> DotSet {
    let mut dots = DotSet::new();
    let mut edges = edges.iter().peekable();
    while let Some(first) = edges.next() {
        let after = edges.next_if(|after| after.replica() == first.replica());
        dots.insert_run(first.replica(), first.counter(), after.map_or(COUNTER_MAX, |after| after.counter() - 1));
    }
    dots
}

/// Recovers the peer's set from the cells of its edges. Returns `None` if it differs too much from `mine` for them.
pub(crate) fn read(theirs: &[Cell], mine: &DotSet, alphabet: &Alphabet, key: SketchKey) -> Option<DotSet> {
    let mine = of(mine);
    let mut cells = cells_of(&mine, alphabet, key, 0..theirs.len());
    subtract(&mut cells, theirs);
    let (only_mine, only_theirs) = peel(&cells, alphabet, key)?;
    let mut edges = mine.difference(&only_mine.into_iter().collect());
    edges.extend(only_theirs);
    Some(between(&edges))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crdt_core::ReplicaId;

    #[test]
    fn every_set_follows_from_its_edges() {
        let row =
            |id| [1, 2, 3, COUNTER_MAX - 1, COUNTER_MAX].map(|at| Dot::new(ReplicaId::from_u128(id), at).unwrap());
        let all = [row(1), row(2)].concat();
        for bits in 0..1 << all.len() {
            let dots: DotSet = (0..all.len()).filter(|at| bits >> at & 1 == 1).map(|at| all[at]).collect();
            assert_eq!(between(&of(&dots)), dots);
        }
    }

    #[test]
    fn s40_edges_are_read_across_gaps_and_with_ids_that_end_alike() {
        for (other, is_wide) in [(2, false), ((1 << 40) | 1, true)] {
            let ids = [1, other].map(ReplicaId::from_u128);
            let mut common = DotSet::new();
            for id in ids {
                for (first, last) in [(1, 100), (201, 300), (302, 2_000)] {
                    common.insert_run(id, first, last);
                }
            }

            let without = |id, first, last| {
                let mut gone = DotSet::new();
                gone.insert_run(id, first, last);
                common.difference(&gone)
            };
            let (mine, theirs) = (without(ids[0], 50, 250), without(ids[1], 290, 2_000));
            let alphabet = Alphabet::of(&common).unwrap();
            let key = SketchKey::new(1);
            assert_eq!(alphabet.is_wide(), is_wide);
            let cells = cells_of(&of(&theirs), &alphabet, key, 0..64);
            assert_eq!(read(&cells, &mine, &alphabet.with_edges(), key), Some(theirs));
        }
    }
}
