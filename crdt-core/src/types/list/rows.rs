//! Adds new items from [rows](crate::state::rows), which encode the data of many items as one edit.
//!
//! The items follow each other in one branch of the sequence, as single inserts would put them. The functions that read
//! rows call `visit` with the dots and the place of each entry that they add, and return `None` if the rows do not fit
//! the type.

use alloc::boxed::Box;

use super::entry::{ItemEntry, What};
use super::items::{Item, Items};
use super::rule::Rule;
use crate::Edit;
use crate::clock::dot::DotRun;
use crate::collections::slab::SlotId;
use crate::state::patch::Written;
use crate::state::rows::{RowReader, Rows, Times};
use crate::state::store::{DotStore, Removable};
use crate::types::item_place::ItemPlace;
use crate::types::sequence::{Branch, Name, NewElements, Sequence};

type Visit<'v, M> = &'v mut dyn FnMut(DotRun, <Items<M> as DotStore>::Place);

/// Goes to the content of the next item. Returns false if there is none.
type NextItem<'n> = &'n mut dyn FnMut(&mut RowReader<'_>) -> bool;

impl<M: Removable> Edit<'_, Items<M>> {
    /// Inserts rows before the item at `index`, which may be the length. Returns the id of the first one.
    ///
    /// Returns `None`, and writes nothing, if they do not fit one branch there, or if other items would have to move.
    pub(crate) fn insert_rows(&mut self, index: usize, rows: &Rows, times: Times) -> Written {
        let Some(fill) = self.reserve_for(rows, times) else { return Ok(None) };
        let first = fill.dots.first();

        // Decline if neighbours would have to move because the sequence is nested too deeply there, if the branch would
        // not make the items whole, or if it cannot take all their dots. The caller falls back to single inserts, which
        // can change the branch or move neighbours.
        let (branch, misplaced) = self.branch_for(index, first, Rule::Whole);
        let has_rule = Rule::of(&branch) == Rule::Whole;
        let lacks_room = || rows.count() > 1 && !Sequence::has_room(&branch, fill.dots.last());
        if !misplaced.is_empty() || !has_rule || lacks_room() {
            return Ok(None);
        }

        // Like each edit of the list, clean up the entries that are left of removed items.
        self.retire_lone_moves();
        self.add_fill(&fill, ItemEntry { item: Name::new(&branch, first), what: What::Inserted })?;
        Ok(Some(first))
    }
}

impl<M: Removable> Items<M> {
    /// Adds the items of a list's body. They go into the branch of the `first` one, or into a new one at the root.
    pub(super) fn add_rows(
        &mut self,
        row: &mut RowReader<'_>,
        first: Option<&ItemEntry<M::Entry>>,
        visit: Visit<'_, M>,
    ) -> Option<()> {
        // Each item begins with a null, which is skipped.
        let branch = first.map_or_else(|| Rule::Whole.branch(row.next_dot()), |first| first.item.branch.clone());
        self.add_items(branch, row, &mut |row| row.has_more() && row.skip_null(), visit)
    }

    /// Adds one item as the value under a key of a whole map, which stores a list of concurrent values there. The rows
    /// have no label and no end mark for that list, so exactly one item is read.
    pub(crate) fn add_value_row(&mut self, row: &mut RowReader<'_>, visit: Visit<'_, M>) -> Option<()> {
        let mut is_first = true;
        self.add_items(Rule::Value.branch(row.next_dot()), row, &mut |_| core::mem::take(&mut is_first), visit)
    }

    /// Adds an item to `branch` for as long as `next_item` finds another in the rows. The number of an item in the
    /// branch follows from its dot.
    fn add_items(
        &mut self,
        branch: Branch,
        row: &mut RowReader<'_>,
        next_item: NextItem<'_>,
        visit: Visit<'_, M>,
    ) -> Option<()> {
        // A list that has never had items is built in one go, if the branch hangs right at the root.
        if self.sequence.is_none() && branch.depth() == 1 {
            return self.add_first_items(branch, row, next_item, visit);
        }

        let mut name = Name { branch, index: 0 };
        while next_item(row) {
            name.index = name.branch.index_of(row.next_dot())?;
            let slot = self.enter(&name);

            // The item is settled even if its data does not fit, so that the list stays valid.
            let done = self.fill_item(slot, row, visit);
            self.settle(slot, true);
            done?;
        }
        Some(())
    }

    /// Does the work of [`add_items`](Self::add_items) for a list that has never had items, and a branch at the root.
    /// The sequence and the index of ids are built once at the end, which saves a search for each item.
    fn add_first_items(
        &mut self,
        branch: Branch,
        row: &mut RowReader<'_>,
        next_item: NextItem<'_>,
        visit: Visit<'_, M>,
    ) -> Option<()> {
        let seed = self.items.seed();
        let mut elements = NewElements::default();
        let mut done = Some(());
        while done.is_some() && next_item(row) {
            // The number of an item in the branch follows from its dot. Each item stands where it is inserted, so none
            // has to be settled.
            done = branch.index_of(row.next_dot()).and_then(|index| {
                let place = elements.push(index);
                let slot =
                    self.items.slot_or_insert_with(place, || Item { place: Some(place), ..Item::with_seed(seed) });
                self.fill_item(slot, row, visit)
            });
        }

        if !self.items.is_empty() {
            self.sequence = Some(Box::new(Sequence::of_items(branch, elements, seed)));
            self.index_all();
        }
        done
    }

    /// Marks the item in a slot as inserted, which takes one dot, and reads its data from the rows.
    fn fill_item(&mut self, slot: SlotId, row: &mut RowReader<'_>, visit: Visit<'_, M>) -> Option<()> {
        let item = self.items.at_mut(slot);
        item.is_inserted = true;
        visit(row.take_dots(1), (slot, ItemPlace::Inserted));

        // `content` counts the entries of the data that are no moves, as those keep an item there. New data has no
        // moves, so each dot that it takes counts.
        let before = row.next_counter();
        row.enter_item();
        let done = item.data.add_row(row, None, &mut |dots, place| visit(dots, (slot, ItemPlace::Data(place))));
        item.content += row.next_counter() - before;
        done
    }
}
