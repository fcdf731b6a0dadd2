//! The places that moves have left or named, in order.

use core::cmp::Ordering;

use crate::collections::ordered::{At, Ordered};
use crate::types::sequence::{Name, Point, Sequence};

/// The places of all moves, and the names of the items that do not stand there. With the places where items stand, these are all
/// that entries name. An undo has to keep its order to each of them.
#[derive(Clone, Default)]
pub(super) struct Aside(Ordered<Point>);

impl Aside {
    fn position(&self, place: Point, order: &Sequence) -> At {
        self.0.find(|other| order.compare(*other, place) == Ordering::Less)
    }

    /// Its branch must be held until it is removed. A place may be there twice.
    pub(super) fn insert(&mut self, place: Point, order: &Sequence) {
        self.0.insert(self.position(place, order), place);
    }

    pub(super) fn remove(&mut self, place: Point, order: &Sequence) {
        let removed = self.0.remove(self.position(place, order));
        debug_assert_eq!(removed, place, "only what was inserted is removed");
    }

    /// The first place behind this one, among these and those where items stand.
    pub(super) fn next_after(&self, place: &Name, order: &Sequence) -> Option<Name> {
        let compare = order.compare_with(place);
        let aside = self.0.get(self.0.find(|other| compare(*other) != Ordering::Greater)).copied();
        let next = aside.into_iter().chain(order.next_after(place)).min_by(|one, other| order.compare(*one, *other));
        next.map(|next| order.name(next))
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.0.heap_bytes()
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use crate::{Causal, EwFlag, List, Merge, ReplicaId, Writer};

    #[test]
    fn the_next_place_is_that_among_all_which_the_bytes_name() {
        fn holds(steps: Vec<(bool, u8, usize, usize)>) -> bool {
            let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
            let mut lists = [(); 2].map(|()| Causal::<List<EwFlag>>::new());
            steps.into_iter().all(|(who, what, from, to)| {
                let who = usize::from(who);
                let other = lists[1 - who].clone();
                let list = &mut lists[who];
                let writer = &mut writers[who];
                match (what % 8, list.len()) {
                    (0, _) => _ = list.merge(other),
                    (1, _) => *list = Causal::decode(&list.encode()).unwrap(),
                    (2, len @ 1..) => _ = list.edit(writer, |list| list.remove(from % len..=from % len)),
                    (3..=5, len @ 1..) => _ = list.edit(writer, |list| list.move_to(from % len, to % len)),
                    (_, len) => _ = list.edit(writer, |list| drop(list.insert(to % (len + 1)))),
                }

                let Some(order) = list.sequence.as_ref().filter(|_| !list.is_empty()) else { return true };
                let all = list.all_places();
                let names: Vec<_> = all.points_from(0).map(|place| all.name(place)).collect();
                (0..names.len()).all(|at| list.aside.next_after(&names[at], order).as_ref() == names.get(at + 1))
            })
        }
        quickcheck::QuickCheck::new().tests(30).quickcheck(holds as fn(_) -> bool);
    }
}
