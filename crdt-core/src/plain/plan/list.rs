//! Plans lists, and the arrays of JSON.
//!
//! The rule: an item that the data still has stays the same item, so concurrent edits in it survive. Each item of the
//! data is matched with an item of the base, its *source*, and each item of the base is looked up in the stored list.
//! An item of the base that is no source is removed, and an item of the data without a source is inserted. The longest
//! subsequence that keeps its order stays in place, and the other items are moved.
//!
//! ```text
//! base   gas  rent  water
//! next   rent  water  phone           sources: 1, 2, none
//! now    gas  rent  water  power      somebody has added "power"
//! plan   remove gas, insert phone behind water
//! ```
//!
//! If the base of a save has no ids, the lookup in the stored list goes by content and may find somebody else's similar
//! item. A change of such a *guess* is reported as a loss.

use alloc::vec;
use alloc::vec::Vec;

use super::pairing::has_parts;
use super::positions::Positions;
use super::present::{displaced, stored_indexes};
use super::unknown::{has_unknown_fields, read_all};
use super::{Planned, Planner, items_of};
use crate::clock::dot::Dot;
use crate::collections::align::{Index, rising};
use crate::collections::hash;
use crate::data::matching::Matching;
use crate::data::parent::Parent;
use crate::plain::{PlainError, Snapshot};
use crate::state::patch::{Op, Patch};
use crate::types::view::{View, item};
use crate::visibility::ConflictKind;

/// The three versions of a list, and what has become of the items of the base.
struct Versions<'a> {
    now: View<'a>,
    stored_items: &'a [(Dot, View<'a>)],
    base: &'a Snapshot,
    base_items: &'a [Snapshot],
    #[cfg(feature = "serde")]
    next: &'a Snapshot,
    next_items: &'a [Snapshot],
    /// For each item of the base, its index in `stored_items`, unless it is gone or was not recognised.
    stored_indexes: &'a [Option<usize>],
    /// For each item of the base, whether somebody may have moved it since. All are false unless this is a save.
    was_moved: &'a [bool],
    /// True if this is a save whose base has no ids, so that `stored_indexes` may hold guesses.
    may_guess: bool,
}

impl Planner {
    /// Plans the removals, insertions and moves of a list or an array, and the edits within its items.
    pub(super) fn plan_list(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        // Items are matched by guessing, so none may inherit a field that the data leaves out.
        let now = View { is_complete: true, ..now };
        let base_items = items_of(base)?;
        let next_items = items_of(next)?;

        let stored_items = now.items();
        let stored_indexes = stored_indexes(now, &stored_items, base);
        let was_moved = if self.is_save { displaced(&stored_indexes) } else { vec![false; base_items.len()] };
        let base_has_ids = matches!(base, Snapshot::List(_, ids) if ids.len() == base_items.len());
        let list = Versions {
            now,
            stored_items: &stored_items,
            base,
            base_items,
            #[cfg(feature = "serde")]
            next,
            next_items,
            stored_indexes: &stored_indexes,
            was_moved: &was_moved,
            may_guess: self.is_save && !base_has_ids,
        };

        let sources = self.match_items(&list)?;
        if self.is_save {
            let placeholder = Dot::known(Patch::NEW, 1);
            let id_of = |base_index: usize| match stored_indexes[base_index] {
                Some(stored_index) => stored_items[stored_index].0,
                None if base_has_ids => base.ids()[base_index],
                None => placeholder,
            };
            let ids = sources.iter().map(|source| source.map_or(placeholder, id_of)).collect();
            let added = (0..sources.len()).filter(|index| sources[*index].is_none()).collect();
            self.add_pairing(now, sources.clone(), ids, added);
        }

        let mut positions = Positions::new(stored_items.len());
        self.remove_items(&list, &sources, &mut positions)?;
        self.arrange_items(&list, &sources, &mut positions)
    }

    /// Returns the source of each item of the data: its index in the base, or `None` if it is new.
    ///
    /// It fails only for a serde type, if a wrong match could lose fields that the type does not know.
    fn match_items(&self, list: &Versions<'_>) -> Planned<Vec<Option<usize>>> {
        let shape = list.now.shape;
        let stored = |base_index: usize| list.stored_indexes[base_index].map(|index| list.stored_items[index].1);

        // The caller may leave out an unchanged item. The matching then reads it from the store.
        let read_left_out = |base_index: usize| stored(base_index).map_or_default(View::read);
        // Fields that are stored but missing from the base are unknown to the caller. They survive only if their item
        // is matched.
        let has_unknown = |base_index: usize| {
            stored(base_index)
                .is_some_and(|item| has_unknown_fields(&read_all(item), &list.base_items[base_index], &mut Vec::new()))
        };
        // To rename a row is common. A caller with an older schema must not delete the newer fields by that.
        let has_newer_fields = |base_index: usize| {
            stored(base_index).is_some_and(|item| has_unknown_fields(&read_all(item), &item.read(), &mut Vec::new()))
        };
        let by_content = || {
            Matching::by_content(list.base_items, list.next_items, shape.id_key.as_deref(), &read_left_out)
                .by_resemblance(&has_unknown)
                .sparing(&has_newer_fields)
        };

        let by_position =
            |matching: Matching<'_>| matching.by_position(&|item| has_parts(shape, item), shape.is_json());

        #[cfg(feature = "serde")]
        if self.serde_rows.is_some() {
            let mut sources = super::rows::match_rows(list.base, list.next, &has_unknown, &by_content, &by_position)?;
            if !list.next.ids().is_empty() {
                let base_rows = list.base.ids().iter().copied().zip(list.base_items).collect::<Vec<_>>();
                self.find_own_items(shape, &base_rows, &|index| Some(&list.next_items[index]), &mut sources);
            }
            return Ok(sources);
        }
        Ok(by_position(by_content()))
    }

    /// Removes the stored items that the base has, and that are the source of no item of the data.
    fn remove_items(&mut self, list: &Versions<'_>, sources: &[Option<usize>], positions: &mut Positions) -> Planned {
        let now = list.now;
        let mut is_kept = vec![false; list.base_items.len()];
        for base_index in sources.iter().flatten() {
            is_kept[*base_index] = true;
        }

        for (base_index, base) in list.base_items.iter().enumerate().filter(|(index, _)| !is_kept[*index]) {
            let Some(stored_index) = list.stored_indexes[base_index] else { continue };
            let (id, there) = list.stored_items[stored_index];
            // An item of another type reads as empty, so the caller has not seen the data that it would remove.
            if now.has_item_of_other_kind(id) {
                continue;
            }

            positions.take_out(stored_index);
            // A serde type may not move an item to another list if that would lose fields which it does not know.
            #[cfg(feature = "serde")]
            self.note_removed_row(now, &item(id), base);
            let is_loss = list.was_moved[base_index] || list.may_guess && self.is_guess(now, id, there, base);
            self.note_loss_by_removal(now, &item(id), base, is_loss);
            self.push(now, Op::Remove(item(id)))?;
        }
        Ok(())
    }

    /// Goes through the data in its order. Inserts each new item, and moves and edits each that has a source.
    fn arrange_items(&mut self, list: &Versions<'_>, sources: &[Option<usize>], positions: &mut Positions) -> Planned {
        let now = list.now;

        // `rising` marks the longest subsequence of sources that ascends. `positions` tracks the index that each
        // insertion or move has after the edits before it.
        for (index, keeps_order) in rising(sources).into_iter().enumerate() {
            let next = &list.next_items[index];
            let in_item = |error: PlainError| error.under(index.into());

            // An item without a source is new.
            let Some(base_index) = sources[index] else {
                #[cfg(feature = "serde")]
                self.note_added_row(next, list.next.ids().get(index).copied());
                self.insert(now, Parent::Root, positions.put_next(), next).map_err(in_item)?;
                continue;
            };

            // An item that somebody has removed stays removed. If the base has no id for it, it gets a placeholder.
            let base = &list.base_items[base_index];
            let Some(stored_index) = list.stored_indexes[base_index] else {
                let id = if let Snapshot::List(_, ids) = list.base { ids.get(base_index).copied() } else { None };
                let step = item(id.unwrap_or(Dot::known(Patch::NEW, 1)));
                self.plan_removed_child(now, step, base, next).map_err(in_item)?;
                continue;
            };

            // A guess matters only if the save changes or moves the item. Only then is `is_guess` asked whether the
            // stored item may be somebody else's.
            let (id, there) = list.stored_items[stored_index];
            let is_changed = list.may_guess && base != next;
            let is_guess = (is_changed || list.may_guess && !keeps_order) && self.is_guess(now, id, there, base);
            if keeps_order {
                positions.keep(stored_index);
            } else {
                if list.was_moved[base_index] || is_guess {
                    self.add_loss(ConflictKind::Moved, Some(&item(id)), None);
                }
                positions.take_out(stored_index);
                self.push(now, Op::Move(id, Parent::Root, positions.put_next()))?;
            }

            let planned = self.plan_child(now, item(id), Some(there), base, next);

            // The loss of the whole item comes after the losses within it. A caller who writes all reported losses
            // again, in order, then adds nothing twice.
            if is_guess && is_changed {
                self.add_loss(ConflictKind::Overruled, Some(&item(id)), None);
            }
            planned.map_err(in_item)?;
        }
        Ok(())
    }
}

/// Returns the index in `among` of each of `ids`, or `None` for an id that is missing there.
pub(in crate::plain) fn indexes_of(ids: &[Dot], among: &[Dot]) -> Vec<Option<usize>> {
    if ids == among {
        return (0..ids.len()).map(Some).collect();
    }
    let index = Index::new(among.iter().map(|id| hash::of(0, id)).zip(0..).collect());
    ids.iter().map(|id| index.get(hash::of(0, id)).iter().map(|(_, at)| *at).find(|at| among[*at] == *id)).collect()
}
