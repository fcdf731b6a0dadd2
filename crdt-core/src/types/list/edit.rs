//! The cursor of a list: everything but what is inside the items.

use core::ops::{Range, RangeBounds};

use alloc::vec::Vec;

use super::entry::{ItemEntry, What};
use super::items::Items;
use super::rule::Rule;
use crate::clock::dot::{Dot, DotRun};
use crate::collections::sort::Sort as _;
use crate::state::store::{DotStore, Removable};
use crate::types::sequence::{Branch, Name, Sequence};
use crate::types::text::bounds;
use crate::{Edit, EditError};

impl<M: Removable> Edit<'_, Items<M>> {
    /// Removes a range of items, with all that this replica has seen in them.
    pub fn remove(&mut self, range: impl RangeBounds<usize>) {
        let len = self.len();
        let (start, end) = bounds(&range, len);
        if start > end || end > len {
            return self.refuse(EditError::OutOfBounds { at: start.max(end), len });
        }

        if !cfg!(crdt_small)
            && let Some(list) = self.view()
        {
            let ids: Vec<_> = list.slots_from(start).take(end - start).map(|slot| list.id_of(slot)).collect();
            for id in ids {
                self.retire_unfit(|| Some(crate::types::view::item(id)), false);
            }
        }

        let mut dots = self.view().map_or_default(|list| list.dots_in(start, end - start));
        dots.order_by_key(|run| run.first());
        self.retire_runs(&dots);
        self.retire_lone_moves();
    }

    /// Like [`replace_value`](Self::replace_value), but the key is never empty in between. So it keeps its stored spelling.
    pub(crate) fn overwrite_value(&mut self) -> Name {
        let mut old = self.view().map_or_default(|list| list.dots_in(0, list.len()));
        old.order_by_key(|run| run.first());
        let item = self.add_value();
        self.retire_runs(&old);
        self.retire_lone_moves();
        item
    }

    /// Moves an item. Afterwards it is at index `to`. The others keep their order.
    pub fn move_to(&mut self, from: usize, to: usize) {
        let len = self.len();
        if from.max(to) >= len {
            return self.refuse(EditError::OutOfBounds { at: from.max(to), len });
        }
        if from != to {
            let name = self.name_at(from);
            self.put_before(if to > from { to + 1 } else { to }, Some(name), Rule::EditWins);
        }
    }

    /// Removes all items that this replica has seen. Returns how many entries that removed.
    pub fn clear(&mut self) -> usize {
        self.sweep(Items::add_remains);
        self.retire_all()
    }

    /// Returns the number of items.
    #[must_use]
    pub fn len(&self) -> usize {
        self.view().map_or(0, Items::len)
    }

    /// Returns whether there are no items.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// A cursor for the data of an item. The item stays even if the cursor removes all that kept it there.
    pub(crate) fn in_item<F: DotStore>(
        &mut self,
        name: Name,
        get: for<'s> fn(&'s Items<M>, &Name) -> Option<&'s F>,
        lift: fn(&Name, F::Entry) -> ItemEntry<M::Entry>,
    ) -> Edit<'_, F> {
        self.inside_keeping(name, get, lift, Items::keep)
    }

    /// The name of an item that was inserted just now.
    pub(crate) fn insert_item(&mut self, index: usize) -> Name {
        let len = self.len();
        if index > len {
            self.refuse(EditError::OutOfBounds { at: index, len });
            return self.nowhere();
        }
        self.put_before(index, None, Rule::Whole)
    }

    /// Inserts an empty item as release `90405b14` did, for tests of stored items. It has the rule of its neighbours, and
    /// in an empty list the one by which an edit brings it back.
    #[cfg(feature = "laws")]
    #[doc(hidden)]
    pub fn insert_edit_wins(&mut self, index: usize) {
        let len = self.len();
        if index > len {
            return self.refuse(EditError::OutOfBounds { at: index, len });
        }
        self.put_before(index, None, Rule::EditWins);
    }

    pub(crate) fn name_at(&mut self, index: usize) -> Name {
        let name = self.view().and_then(|list| Some(list.name_of(list.slots_from(index).next()?)));
        name.unwrap_or_else(|| {
            let len = self.len();
            self.refuse(EditError::OutOfBounds { at: index, len });
            self.nowhere()
        })
    }

    /// Puts an item before the one at `index`, and returns its name. It moves the item `to_move` there, or inserts a
    /// new item with this `rule` if that is `None`.
    fn put_before(&mut self, index: usize, to_move: Option<Name>, rule: Rule) -> Name {
        self.retire_lone_moves();
        let Some(next) = self.next_dot(1) else { return self.exhausted() };
        let (branch, misplaced) = self.branch_for(index, next, rule);
        let empty = Items::default();
        let list = self.view().unwrap_or(&empty);

        // If the sequence is nested too deeply at the index, the branch lies elsewhere, with the `misplaced` neighbours
        // on its wrong side. They move to the branch as well, in order: those before the index, then the item, and then
        // the others. A move loses nothing of what others write in an item.
        let count_before = index - misplaced.start;
        let neighbours: Vec<Name> =
            list.slots_from(misplaced.start).take(misplaced.len()).map(|slot| list.name_of(slot)).collect();
        let (before, after) = neighbours.split_at(count_before.min(neighbours.len()));
        let is_other = |name: &&Name| Some(*name) != to_move.as_ref();
        for name in before.iter().filter(is_other) {
            self.move_into(&branch, name);
        }

        let name = match &to_move {
            Some(name) => {
                self.move_into(&branch, name);
                name.clone()
            }
            None => self.insert_into(&branch, rule),
        };

        for name in after.iter().filter(is_other) {
            self.move_into(&branch, name);
        }
        name
    }

    /// Chooses the branch for an item at `index` whose entry takes the dot `next`. Also returns the indexes of the
    /// items that have to move to that branch too, which is mostly an empty range.
    pub(super) fn branch_for(&self, index: usize, next: Dot, rule: Rule) -> (Branch, Range<usize>) {
        let (branch, misplaced) = match self.view().and_then(|list| list.sequence.as_deref()) {
            Some(sequence) => sequence.branch_at(index, next, 1),
            None => Sequence::with_seed(0).branch_at(0, next, 1),
        };

        // The first whole item needs a branch with its rule. Later items hang on that, and inherit the rule. Such a
        // branch stands behind all items of the other rule, so it also serves to append to those without a move.
        let follows_other_rule = index == self.len() && Rule::of(&branch) == Rule::EditWins;
        let is_first = rule.is_whole() && Rule::of(&branch) != rule && (self.is_empty() || follows_other_rule);
        (if is_first { rule.branch(next) } else { branch }, misplaced)
    }

    fn insert_into(&mut self, branch: &Branch, rule: Rule) -> Name {
        let Some(next) = self.next_dot(1) else { return self.exhausted() };
        // Among items of the other rule there is no name for a whole one. So it is named elsewhere, and moved here.
        let elsewhere = (rule.is_whole() && Rule::of(branch) != rule).then(|| rule.branch(next));
        let item = Name::new(elsewhere.as_ref().unwrap_or(branch), next);
        self.put(ItemEntry { item: item.clone(), what: What::Inserted });
        if elsewhere.is_some() {
            self.move_into(branch, &item);
        }
        item
    }

    fn move_into(&mut self, branch: &Branch, item: &Name) {
        let old = self.view().map_or_default(|list| list.moves_of(item));
        self.put(ItemEntry { item: item.clone(), what: What::Moved(branch.clone()) });
        for dot in old {
            self.retire_here(dot);
        }
    }

    /// Removes the moves and remains of items that are gone. They are left over because whoever removed the items had
    /// not seen them. Each edit of the list cleans them up.
    pub(super) fn retire_lone_moves(&mut self) {
        self.sweep(Items::add_remains);

        // The sweep has removed what is left of whole items. Of other items, only moves can be left.
        for (id, dot) in self.view().map_or_default(Items::lone_moves) {
            // If the insertion has not arrived, the item is still to come.
            if self.has_seen(id) {
                self.retire_here(dot);
            }
        }
    }

    pub(super) fn exhausted(&mut self) -> Name {
        self.refuse(EditError::Exhausted);
        self.nowhere()
    }

    /// A name for a cursor of a refused edit, which writes nothing.
    fn nowhere(&self) -> Name {
        let head = Dot::known(self.replica(), 1);
        Name::new(&Sequence::with_seed(0).branch_at(0, head, 1).0, head)
    }
}

impl<M: Removable> Items<M> {
    /// The dots of all entries of some items.
    fn dots_in(&self, index: usize, items: usize) -> Vec<DotRun> {
        let mut dots = Vec::new();
        for slot in self.slots_from(index).take(items) {
            self.visit_item(slot, &mut |run, _| dots.push(run));
        }
        dots
    }

    /// Returns the dots of all moves of an item.
    pub(super) fn moves_of(&self, item: &Name) -> Vec<Dot> {
        self.find(item).map_or_default(|slot| self.moves.of(slot).map(|(dot, _)| dot).collect())
    }

    /// The moves of items that are not there, and those inside them, each with the id of its item.
    fn lone_moves(&self) -> Vec<(Dot, Dot)> {
        let mut lone = Vec::new();
        for slot in self.lone.iter().copied().filter(|slot| !self.rule_of(*slot).is_whole()) {
            self.visit_item(slot, &mut |dots, _| lone.extend(dots.iter().map(|dot| (self.id_of(slot), dot))));
        }
        lone
    }

    /// Whether an item is there.
    pub(super) fn has(list: Option<&Self>, item: &Name) -> bool {
        list.and_then(|list| list.items.at(list.find(item)?).1.place).is_some()
    }

    /// The entry that keeps an item there, if it is gone.
    pub(crate) fn keep(list: Option<&Self>, item: &Name) -> Option<ItemEntry<M::Entry>> {
        (!Self::has(list, item)).then(|| ItemEntry { item: item.clone(), what: What::Kept })
    }
}
