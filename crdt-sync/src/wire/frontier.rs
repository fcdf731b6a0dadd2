//! The maximal received dots of two replicas joined.

use crdt_core::clocks::DotSet;

/// `(frontier, received)` joins exactly like `(live, seen)`: a maximal dot stays unless the other side has received it
/// and knows something later.
#[must_use]
pub(crate) fn join_frontiers(mine: (&DotSet, &DotSet), theirs: (&DotSet, &DotSet)) -> DotSet {
    let mut joined = mine.0.clone();
    join_into((&mut joined, mine.1), theirs);
    joined
}

/// The same in place, at the cost of their sets.
pub(crate) fn join_into(mine: (&mut DotSet, &DotSet), theirs: (&DotSet, &DotSet)) {
    mine.0.subtract(&mine.0.intersection(theirs.1).difference(theirs.0));
    mine.0.union_with(&theirs.0.difference(mine.1));
}

/// What stands in for a frontier that is not known. The last dot of each run is maximal, or lies below one that is: naming
/// it as well says nothing false.
pub(crate) fn last_dots(received: &DotSet) -> DotSet {
    received.runs().filter_map(|(replica, _, last)| crdt_core::clocks::Dot::new(replica, last)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crdt_core::ReplicaId;
    use crdt_core::clocks::Dot;

    fn dots(dots: &[(u128, u64)]) -> DotSet {
        dots.iter().map(|(id, counter)| Dot::new(ReplicaId::from_u128(*id), *counter).unwrap()).collect()
    }

    #[test]
    fn what_either_side_has_built_on_is_not_maximal_any_more() {
        // Mine: a2 on a1. Theirs: b1 on a1, and c1 alone.
        let mine = (dots(&[(1, 2)]), dots(&[(1, 1), (1, 2)]));
        let theirs = (dots(&[(2, 1), (3, 1)]), dots(&[(1, 1), (2, 1), (3, 1)]));
        let joined = join_frontiers((&mine.0, &mine.1), (&theirs.0, &theirs.1));
        assert_eq!(joined, dots(&[(1, 2), (2, 1), (3, 1)]));
        // One that has all of it and built on it leaves nothing of the others.
        let later = (dots(&[(4, 1)]), dots(&[(1, 1), (1, 2), (2, 1), (3, 1), (4, 1)]));
        assert_eq!(join_frontiers((&joined, &later.1.difference(&later.0)), (&later.0, &later.1)), later.0);
    }
}
