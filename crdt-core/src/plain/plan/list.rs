//! Lists, and the arrays of JSON.

use alloc::vec;
use alloc::vec::Vec;

use super::present::{displaced, present};
use super::unknown::{has_unknown, read_all};
use super::{Planned, Planner, items_of};
use crate::collections::align::{Index, rising};
use crate::collections::hash;
use crate::data::matching::{Matching, Members};
use crate::plain::{Op, Patch, Snapshot, View};
use crate::types::view::item;
use crate::{ConflictKind, Dot, Kind, Parent};

impl Planner {
    pub(super) fn list(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let now = View { is_complete: true, ..now };
        let old = items_of(base)?;
        let new = items_of(next)?;
        let items = now.items();
        let id_key = now.shape.id_key.as_deref();
        let has_parts =
            |item: &Snapshot| !matches!(item, Snapshot::Scalar(_)) || now.shape.item().kind() == Some(Kind::Text);
        let present = present(now, &items, base);
        let is_moved = if self.is_save { displaced(&present) } else { vec![false; old.len()] };
        let may_guess = self.is_save && !matches!(base, Snapshot::List(_, ids) if ids.len() == old.len());
        let left_out = |was: usize| present[was].map(|is| items[is].1.read()).unwrap_or_default();
        let is_at_stake =
            |was: usize| present[was].is_some_and(|is| has_unknown(&read_all(items[is].1), &old[was], &mut Vec::new()));
        let by_content = || Matching::by_content(old, new, id_key, &left_out).by_resemblance(&is_at_stake);
        let by_position = |matching: Matching<'_>| matching.by_position(&has_parts, now.shape.is_json());
        #[cfg(feature = "serde")]
        let sources = if self.rows.is_some() {
            super::rows::sources([base, next], &is_at_stake, &by_content, &by_position)?
        } else {
            by_position(by_content())
        };
        #[cfg(not(feature = "serde"))]
        let sources = by_position(by_content());

        let mut row = Row::new(items.len());
        let mut is_kept = vec![false; old.len()];
        sources.iter().flatten().for_each(|was| is_kept[*was] = true);
        for was in (0..old.len()).filter(|was| !is_kept[*was]) {
            if let Some(is) = present[was].filter(|is| !now.is_foreign(items[*is].0)) {
                row.take_out(is);
                #[cfg(feature = "serde")]
                self.note_removed(now, &item(items[is].0), &old[was]);
                let is_lost = is_moved[was] || may_guess && self.is_guess(now, items[is], &old[was]);
                self.note_removal(now, &item(items[is].0), &old[was], is_lost);
                self.push(now, Op::Remove(item(items[is].0)))?;
            }
        }
        let takes_siblings = self.takes_siblings;
        let mut members = None;
        for (index, stays) in rising(&sources).into_iter().enumerate() {
            let planned = match sources[index].map(|was| (was, &old[was], present[was])) {
                None => {
                    #[cfg(feature = "serde")]
                    self.note_added(&new[index], next.ids().get(index).copied());
                    self.insert(now, Parent::Root, row.put_in(), &new[index]).map(drop)
                }
                Some((was, data, None)) => {
                    let id = if let Snapshot::List(_, ids) = base { ids.get(was).copied() } else { None };
                    self.check(now, item(id.unwrap_or(Dot::known(Patch::NEW, 1))), data, &new[index])
                }
                Some((was, base, Some(is))) => {
                    let (id, there) = items[is];
                    let is_changed = may_guess && *base != new[index];
                    let is_guess = (is_changed || may_guess && !stays) && self.is_guess(now, items[is], base);
                    if stays {
                        row.pass(is);
                    } else {
                        if is_moved[was] || is_guess {
                            self.lose(ConflictKind::Moved, Some(&item(id)), None);
                        }
                        row.take_out(is);
                        self.push(now, Op::Move(id, Parent::Root, row.put_in()))?;
                    }

                    // A moved item may be taken for an edit of another one. Its concurrent values are then written there.
                    self.takes_siblings |= !now.shape.is_json()
                        && *base != new[index]
                        && members.get_or_insert_with(|| Members::new(old)).has(&new[index]);
                    let planned = self.below(now, item(id), Some(there), base, &new[index]);
                    self.takes_siblings = takes_siblings;

                    // After the losses within the row, so that writing all again in order adds nothing twice.
                    if is_guess && is_changed {
                        self.lose(ConflictKind::Overruled, Some(&item(id)), None);
                    }
                    planned
                }
            };
            planned.map_err(|error| error.under(index.into()))?;
        }
        Ok(())
    }
}

/// Where each of some ids stands among others.
pub(in crate::plain) fn indexes_of(ids: &[Dot], among: &[Dot]) -> Vec<Option<usize>> {
    if ids == among {
        return (0..ids.len()).map(Some).collect();
    }
    let index = Index::new(among.iter().map(|id| hash::of(0, id)).zip(0..).collect());
    ids.iter().map(|id| index.get(hash::of(0, id)).iter().map(|(_, at)| *at).find(|at| among[*at] == *id)).collect()
}

/// Counts the items of a row while they are arranged, each behind the one before. Items go by their first indexes.
pub(super) struct Row {
    /// A Fenwick tree of how many items were put in or taken out at the start, and at each first index.
    changes: Vec<usize>,
    /// How many of the first items stand before the next one.
    passed: usize,
}

impl Row {
    pub(super) fn new(len: usize) -> Self {
        Self { changes: vec![0; len + 2], passed: 0 }
    }

    /// The next item goes behind this one.
    pub(super) fn pass(&mut self, item: usize) {
        self.passed = item + 1;
    }

    pub(super) fn take_out(&mut self, item: usize) {
        self.add(item + 2, -1);
    }

    /// Returns the index of the item.
    pub(super) fn put_in(&mut self) -> usize {
        let mut index = self.passed;
        let mut at = self.passed + 1;
        while at > 0 {
            index = index.wrapping_add(self.changes[at]);
            at &= at - 1;
        }
        self.add(self.passed + 1, 1);
        index
    }

    fn add(&mut self, mut at: usize, items: isize) {
        while let Some(sum) = self.changes.get_mut(at) {
            *sum = sum.wrapping_add_signed(items);
            at += at & at.wrapping_neg();
        }
    }
}
