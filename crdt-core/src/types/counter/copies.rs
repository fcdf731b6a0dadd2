//! How a [`Counter`] knows that two restored amounts are one increment. This is part of the format.
//!
//! An undo or a restore writes an amount back as a *copy*: the entries `0`, `label`, `-label` and the amount, under consecutive
//! dots. No other edit writes a zero. The label is made from the dot of the first original, so whoever restores an increment gives
//! it the same one. Copies with equal labels and amounts count once. To a release without this rule, a copy adds up to its amount.

use alloc::vec::Vec;

use super::Counter;
use crate::clock::dot::{Dot, DotRun};
use crate::collections::ordered::Ordered;
use crate::state::query::{Identity, Query, Undoing};
use crate::state::store::DotStore as _;

/// How many entries stand before the amount of a copy.
pub(super) const LABEL_LEN: u64 = 3;

/// The label, the amount and the first dot of each copy.
#[derive(Clone, Default)]
pub(super) struct Copies(Ordered<(i64, i64, Dot)>);

impl Copies {
    /// The amounts and first dots of the copies with a label, from an amount on.
    fn labelled(&self, label: i64, amount: i64) -> impl Iterator<Item = (i64, Dot)> {
        let from = self.0.iter_from(self.0.find(|copy| (copy.0, copy.1) < (label, amount)));
        from.map_while(move |copy| (copy.0 == label).then_some((copy.1, copy.2)))
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// From 1 to 2^48. Dots of one replica never share a label.
fn label_of(dot: Dot) -> i64 {
    let id = u128::from_be_bytes(dot.replica().to_bytes());
    let mix = |word: u64| (word ^ word >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let start = mix(mix((id >> 64) as u64) ^ id as u64) >> 16;
    ((start + dot.counter()) % (1 << 48) + 1) as i64
}

impl Counter {
    /// Finds the complete copies that have an entry among these dots, by the pattern of their four entries. Returns the
    /// label, the amount and the first dot of each.
    fn copies_among(&self, dots: DotRun) -> Vec<(i64, i64, Dot)> {
        let replica = dots.first().replica();
        let mut copies = Vec::new();
        let Some(runs) = self.runs_of(replica) else { return copies };

        // Equal amounts under consecutive dots form a run, so a copy begins at the last dot of a run of zeros. That may
        // lie up to `LABEL_LEN` dots before the given ones.
        for zeros in runs.iter_from(runs.find(|run| run.last + LABEL_LEN < dots.first().counter())) {
            if zeros.last > dots.last().counter() {
                break;
            }

            // `after` reads the amount so many dots behind the last zero. A copy goes on with a positive label, its
            // negation, and an amount.
            let after = |steps| Dot::new(replica, zeros.last + steps).map_or(0, |dot| self.entry(dot, &()));
            if zeros.amount == 0 && after(1) > 0 && after(2) == -after(1) && after(LABEL_LEN) != 0 {
                copies.push((after(1), after(LABEL_LEN), Dot::known(replica, zeros.last)));
            }
        }
        copies
    }

    /// Call this with `false` before the entries of these dots change, and with `true` afterwards.
    #[cold]
    pub(super) fn note_copies(&mut self, dots: DotRun, are_there: bool) {
        for copy @ (label, amount, _) in self.copies_among(dots) {
            let copies = self.copies.get_or_insert_default();
            if let Ok(at) = copies.0.search(copy) {
                copies.0.remove(at);
            }
            if copies.labelled(label, amount).next().is_some_and(|twin| twin.0 == amount) {
                self.value += if are_there { -i128::from(amount) } else { amount.into() };
            }
            if are_there && let Err(at) = copies.0.search(copy) {
                copies.0.insert(at, copy);
            }
        }
    }

    /// Answers a query of an undo or a restore about an entry of a counter, so that copies keep their labels and count
    /// once. `now` is the present counter, and `removed` has the entries that the undone edit has removed. See
    /// [`DotStore::undo`](crate::dot_store::DotStore::undo).
    pub(super) fn answer(entry: &mut i64, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        // Returns the label of a removed entry, if that was part of a copy itself.
        let old_label = |dot: Dot| Some(removed?.copies_among(dot.into()).pop()?.0);
        match (&mut undoing.query, now.and_then(|now| now.copies.as_deref())) {
            // The undo writes the three entries of a label through this query.
            (Query::Label(part), _) => *entry = part.0,
            // An original increment gets a label when it is restored. The entries of a copy come back as they are.
            (Query::Restore(restore), _) if old_label(restore.dots.first()).is_none() => {
                restore.label = Some(label_of(restore.dots.first()));
            }
            // The undo asks for a key by which removed entries may share one copy. Equal amounts are different
            // increments, unless they have the same label. So the key of an entry in a copy is the label, the amount
            // and its position among the four, and any other entry has the counter of its own dot.
            (Query::Identity(Identity { dot, key, .. }), _) => {
                *key = removed.filter(|removed| removed.copies.is_some()).map(|removed| {
                    let copy = removed.copies_among((*dot).into()).pop();
                    copy.map_or([0, 0, dot.counter() as i64], |(label, amount, first)| {
                        [label, amount, (dot.counter() - first.counter()) as i64]
                    })
                });
            }
            // An undo that removes one entry of a copy removes all four.
            (Query::Removal(removal), Some(_)) => {
                for (.., first) in now.map_or_default(|now| now.copies_among(removal.dots)) {
                    removal.copies.insert_dots(DotRun::known(first, LABEL_LEN + 1));
                }
            }
            // The undo asks for the copies of some increments. They are looked for only within an item or a node that
            // was brought back, and `restorers` has the entries that did that.
            (Query::Copies(query), _) if query.restorers.is_empty() => {}
            (Query::Copies(query), Some(copies)) => {
                for dot in query.dots.iter() {
                    for (_, first) in copies.labelled(old_label(dot).unwrap_or(label_of(dot)), i64::MIN) {
                        query.labelled.insert_dots(DotRun::known(first, LABEL_LEN + 1));
                    }
                }
            }
            // The counter has no labels, so a release without them has written the increments back. Any equal entry may
            // then be a copy, and all dots of the counter are offered as candidates.
            (Query::Copies(_), None) => undoing.rivals_in(now),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReplicaId;

    #[test]
    fn labels_are_part_of_the_format() {
        let dot = |id, counter| Dot::known(ReplicaId::from_u128(id), counter);
        assert_eq!(
            [dot(1, 1), dot(1, 2), dot(u128::MAX / 7, 9)].map(label_of),
            [173_961_102_589_772, 173_961_102_589_773, 84_053_994_473_450]
        );
    }

    #[test]
    fn copies_count_once_in_whatever_order_their_entries_come_and_go() {
        let copy =
            |id| (1..).zip([0, 77, -77, 5]).map(move |(at, part)| (Dot::known(ReplicaId::from_u128(id), at), part));
        let entries: Vec<(Dot, i64)> = copy(1).chain(copy(2)).chain(copy(3)).collect();
        for stride in [1, 5, 7, 11] {
            let mut counter = Counter::default();
            let order = (0..12).map(|nth| entries[nth * stride % 12]);
            order.clone().for_each(|(dot, part)| counter.graft(dot, part));
            assert_eq!(counter.value(), 5);
            order.for_each(|(dot, _)| counter.prune(dot, &()));
            assert_eq!((counter.value(), counter.is_bottom()), (0, true));
        }
    }
}
