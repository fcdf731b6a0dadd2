//! Whether an edit brings a removed item back.
//!
//! The rule of an item is part of its name: it is the number at which the name hangs at the root of the sequence. Each entry
//! of the item holds that name. So a rule takes no bytes and needs no schema, and a release that knows no rules stores and
//! passes on the same entries.
//!
//! An item is *whole* if only its insertion keeps it there, or the copy of that which an undo writes. Edits that its removal
//! had not seen are its *remains*. No reader sees them, and the next writer *sweeps* them away.

use alloc::vec::Vec;

use super::entry::{ItemEntry, What};
use super::items::Items;
use crate::Edit;
use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::slab::SlotId;
use crate::state::query::{Near, Query, Removal};
use crate::state::store::{DotStore, Removable};
use crate::types::json::tuple::tuple_len;
use crate::types::sequence::{Branch, Name};

/// The numbers are part of the format.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    /// An item that a list of release `90405b14` or earlier has inserted. Any data in it keeps it there.
    EditWins = 0,
    /// An item of a [`List`](crate::List), or of an array of JSON.
    Whole = 1,
    /// A value of a [`WholeMap`](crate::WholeMap). Each key has a list of those that were inserted concurrently. They are
    /// whole, too. A reader sees the last one in place of that list.
    Value = 2,
}

impl Rule {
    pub(crate) fn of(branch: &Branch) -> Self {
        match branch.root() {
            1 => Self::Whole,
            2 => Self::Value,
            _ => Self::EditWins,
        }
    }

    pub(super) fn is_whole(self) -> bool {
        self != Self::EditWins
    }

    /// A branch of this rule that hangs on no other.
    pub(crate) fn branch(self, head: Dot) -> Branch {
        Branch::at_root(self as u32, head)
    }
}

/// Entries of removed items, each with the id of its item.
pub(crate) type Remains = Vec<(Dot, DotRun)>;

impl<M: Removable> Items<M> {
    pub(super) fn rule_of(&self, slot: SlotId) -> Rule {
        Rule::of(self.order().branch(self.items.at(slot).0.branch))
    }

    /// Whether the first item is whole, if there is one.
    pub(crate) fn is_whole(&self) -> Option<bool> {
        self.slots_from(0).next().map(|slot| self.rule_of(slot).is_whole())
    }

    /// The slot of the value that a reader sees, if this list is under a key of a whole map.
    pub(super) fn winner(&self) -> Option<SlotId> {
        self.slots_from(self.len().checked_sub(1)?).next().filter(|slot| self.rule_of(*slot) == Rule::Value)
    }

    pub(crate) fn value(&self) -> Option<&M> {
        self.winner().map(|slot| &self.items.at(slot).1.data)
    }

    pub(crate) fn name_of_value(&self) -> Option<Name> {
        self.winner().map(|slot| self.name_of(slot))
    }

    /// Whether this list is under a key of a whole map, and has something to sweep.
    pub(crate) fn has_remains_of_values(&self) -> bool {
        self.lone.iter().next().is_some_and(|slot| self.rule_of(*slot) == Rule::Value)
    }

    pub(crate) fn add_remains(&self, remains: &mut Remains) {
        for slot in self.lone.iter().copied().filter(|slot| self.rule_of(*slot).is_whole()) {
            self.visit_item(slot, &mut |dots, _| remains.push((self.id_of(slot), dots)));
        }
    }

    /// Whether a reader sees the data of an item.
    pub(super) fn shows(&self, slot: SlotId) -> bool {
        match self.rule_of(slot) {
            Rule::EditWins => true,
            Rule::Whole => self.items.at(slot).1.place.is_some(),
            Rule::Value => self.winner() == Some(slot),
        }
    }

    /// Whether an item is a plain one whose insertion is gone.
    pub(super) fn rests_on_data(&self, item: &Name) -> bool {
        !Rule::of(&item.branch).is_whole() && self.find(item).is_some_and(|slot| !self.items.at(slot).1.is_inserted)
    }

    /// Returns true for a whole item whose insertion is gone, so that only the copy that an undo writes can keep it
    /// there. The caller has checked that the item is there.
    pub(super) fn is_restored(&self, item: &Name) -> bool {
        // An item of a tuple never had an insertion.
        if tuple_len(item.id()).is_some() {
            return false;
        }
        Rule::of(&item.branch).is_whole() && self.find(item).is_some_and(|slot| !self.items.at(slot).1.is_inserted)
    }

    /// Answers a query about an entry that keeps a whole item there: adds the dots that come into view, or go out of
    /// it, together with that item. Other queries are left as they are.
    pub(super) fn add_dependents(&self, item: &Name, query: &mut Query) {
        // The keepers are the insertion and its copies. Nothing changes for a reader while one of them stays, which is
        // certain if there are more than `going`, the most entries that the caller removes.
        let stored = self.find(item).map(|slot| self.items.at(slot).1);
        let keepers = stored
            .map_or(0, |item| usize::from(item.is_inserted) + item.kept.as_ref().map_or(0, |kept| kept.enables()));

        // `Reveal` asks for a change report, `Near` for the entries that may have been hidden, and `Removal` for an
        // undo. The values under a key of a whole map hide each other, so there the first two affect all items.
        let is_all_items = match (&*query, Rule::of(&item.branch)) {
            (Query::Reveal(reveal), _) if keepers > reveal.going => return,
            // Each writer who has created a tuple here keeps its items. To undo one creation leaves the others.
            (Query::Removal(_), _) if keepers > 1 && tuple_len(item.id()).is_some() => return,
            (Query::Reveal(_) | Query::Near(_), Rule::Value) => true,
            (Query::Reveal(_), Rule::Whole)
            | (Query::Removal(_), Rule::Whole | Rule::Value)
            | (Query::Near(Near { is_gone: true, .. }), _) => false,
            _ => return,
        };

        let mut add = |dots, is_data| match query {
            Query::Reveal(reveal) => reveal.add(dots, is_data),
            Query::Removal(Removal { dependents: found, .. }) | Query::Near(Near { found, .. }) => {
                found.insert_dots(dots);
            }
            _ => {}
        };
        if is_all_items {
            for (slot, _) in self.items.slots() {
                self.visit_item(slot, &mut add);
            }
        } else if let Some(slot) = self.find(item) {
            self.visit_item(slot, &mut add);
        }
    }

    /// The rivals of every entry of a whole item that is gone. They are the same for all, so an undo puts back all or none:
    /// none if the item is back already, or if its key has another value by now.
    pub(super) fn add_rivals_of_removed(list: Option<&Self>, item: &Name, rivals: &mut DotSet) {
        // No entry has this rival while the item is there. It is no dot that is in use, as an undo replaces those by their copies.
        rivals.insert(Dot::known(item.id().replica(), COUNTER_MAX));
        if let Some(list) = list
            && Rule::of(&item.branch) == Rule::Value
        {
            for slot in list.slots_from(0) {
                list.visit_keepers(slot, &mut |dots, _| _ = rivals.insert_dots(dots));
            }
        }
    }
}

impl<M: Removable> Edit<'_, Items<M>> {
    /// Replaces all that is under a key of a whole map by an empty value. Returns the name of that.
    pub(crate) fn replace_value(&mut self) -> Name {
        self.remove(..);
        self.add_value()
    }

    pub(super) fn add_value(&mut self) -> Name {
        let Some(next) = self.next_dot(1) else { return self.exhausted() };
        let item = Name::new(&Rule::Value.branch(next), next);
        self.put(ItemEntry { item: item.clone(), what: What::Inserted });
        item
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Removes the remains that `find` names.
    pub(crate) fn sweep(&mut self, find: fn(&S, &mut Remains)) {
        let mut remains = Remains::new();
        if let Some(store) = self.view() {
            find(store, &mut remains);
        }
        for (item, dots) in remains {
            // An item whose insertion has not arrived is still to come.
            if self.has_seen(item) {
                self.retire_hidden(dots);
            }
        }
    }
}
