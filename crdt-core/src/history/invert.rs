//! Makes the opposite of a recorded edit.
//!
//! The opposite writes copies of the entries that the edit removed, and removes those that it wrote. A removed entry is
//! *outdated*, and stays away, if somebody has since written at its place or removed an item around it.
//!
//! ```text
//! Ann changes the title from "Tea" to "Coffee", and undoes that.
//!
//! if "Coffee" is still the only value:  write a copy of "Tea", and remove "Coffee"
//! if Bob has written "Milk" since:      "Tea" is outdated, and "Milk" stays
//! ```
//!
//! An [`UndoEntry`] detects such a write by a [`Guard`], and such a removal by a [`Nesting`].
//!
//! The removal of a whole item hides all concurrent writes in it, and any replica that has seen the removal may sweep
//! them away. `whole(self.root)` is unrelated: it returns all entries of the state.

use alloc::vec::Vec;

use super::copies::Copies;
use super::origin::copies_of;
use super::record::{Guard, Nesting, Recorder, UndoEntry, kinds_of, whole};
use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::shape::{Shape, Type};
use crate::migration::Migration;
use crate::state::edit::{Ledger as _, Scope as _};
use crate::state::indexed::{Indexed, first_entry, runs_among, set_of};
use crate::state::query::{Covered, PackedItem, Removal, Tag};
use crate::state::store::DotStore;
use crate::visibility::Located;

/// The present state of the entries that an edit wrote.
struct Writes {
    /// The dots that are no longer live.
    gone: DotSet,
    /// The live copies that others have written of those, with an undo or a restore.
    restored: DotSet,
    /// All dots that the undo removes: the edit's own, and those copies.
    to_remove: DotSet,
}

impl<S: DotStore> Recorder<'_, S> {
    /// Undoes the edit of an undo entry, and ends the undo entry of that undo.
    ///
    /// `removed` and `written` hold the undo entry's entries. It may name dots of which `earlier` undos have written
    /// copies. `copies` has those of the present undo, and gets the new ones.
    pub(super) fn invert(
        &mut self,
        undo_entry: &UndoEntry<S>,
        removed: &Indexed<S>,
        written: &Indexed<S>,
        earlier: &Copies,
        copies: &mut Copies,
    ) {
        // Replicas that run a migration apart may each write a result, under a writer id of its own, and all but one
        // are then removed. Such a removal takes a known dot, the remover. The entries of a removed result stay away,
        // as the remaining one has the same data.
        let mut outdated = DotSet::new();
        for (writer, _) in undo_entry.removed.rows() {
            let last = self.last_seen(writer);
            if Migration::remover_of_result(writer, last).is_some_and(|remover| self.has_seen(remover)) {
                outdated.insert_run(writer, 1, last);
            }
        }

        // Nothing comes back into an item that was removed since.
        for Nesting { dots, items_left } in &undo_entry.nestings {
            // Any remembered entry of the run tells how many items are around it now. There may be none, as the history
            // forgets the entries that a step wrote and removed again.
            let remembered = runs_among(removed, &set_of(*dots)).pop();
            if remembered.is_some_and(|run| self.context(first_entry(removed, run)).items_there < *items_left) {
                outdated.insert_dots(*dots);
            }
        }

        // Nothing comes back to a place that others have changed since. `followed` replaces each dot by the copy that
        // this history has written of it, so that its own undos do not pass for such changes.
        let added = copies.followed(&earlier.followed(&undo_entry.added));
        let writes = self.trace_writes(undo_entry, written, &added);
        for guard in &undo_entry.guards {
            let left = copies.followed(&earlier.followed(&guard.rivals));

            // While their item is gone, its entries have one context. Otherwise each place has its own.
            let are_alike = guard.gone.is_none() || self.context(first_entry(removed, guard.dots)).gone == guard.gone;
            let runs = if are_alike { &[guard.dots][..] } else { &runs_among(removed, &set_of(guard.dots)) };
            for &dots in runs {
                if !self.may_put_back(guard, dots, &left, &writes, removed) {
                    outdated.insert_dots(dots);
                }
            }
        }

        if let Err(error) = self.put_back(&undo_entry.removed.difference(&outdated), removed, copies) {
            return self.refuse(error);
        }

        // Putting back may have copied an entry that the edit also wrote, so follow the copies once more.
        let mut added = copies.followed(&added);
        added.union_with(&writes.restored);
        self.remove_writes(&added);
        if self.has_rich_text {
            self.drop_covered_copies(removed);
        }
        self.end_record();
    }

    /// Returns whether some `dots` of a guard may come back, given what is at their place now. `left` are the
    /// rivals that the edit left there, or the copies that this history has made of them.
    fn may_put_back(&self, guard: &Guard, dots: DotRun, left: &DotSet, writes: &Writes, removed: &Indexed<S>) -> bool {
        let Writes { gone, restored, to_remove } = writes;
        let now = self.context(first_entry(removed, dots));

        // The place also counts as unchanged if somebody has removed the edit's write, and brought it back as a copy.
        let is_restored =
            |rivals: &DotSet| !rivals.is_disjoint(restored) && rivals.difference(restored) == left.difference(gone);
        let is_unchanged = now.rivals.as_ref().is_some_and(|rivals| rivals == left || is_restored(rivals))
            && Tag::are_same(&guard.tags, &now.tags);
        if is_unchanged {
            return true;
        }

        // In an item that was removed and brought back (`now.is_restored`), a replica that has seen only the removal
        // may yet sweep away what others wrote beside the edit's write. The place would then have no value at all. So
        // the old value comes back, as long as what replaced it is still there: the rivals that the edit left are live,
        // or one that is gone has a copy, and the JSON containers around them are the same.
        let has_replacement = |rivals: &DotSet| {
            left.difference(gone).is_subset(rivals)
                && (left.is_disjoint(gone) || !rivals.is_disjoint(restored))
                && guard.tags.iter().all(|tag| now.tags.contains(tag))
        };
        now.is_restored
            && !now.is_hidden
            && now.rivals.as_ref().is_some_and(has_replacement)
            && self.lacks_value(dots, removed, to_remove)
    }

    /// Returns whether the removed entry of `dots` is a value of which no copy will be live, once the undo has removed
    /// the dots `to_remove`. A move is no value: without it, an item still has a place.
    fn lacks_value(&self, dots: DotRun, removed: &Indexed<S>, to_remove: &DotSet) -> bool {
        let entry = first_entry(removed, dots);
        // `kinds_of` lists the stores on the entry's path. If the innermost one is a list or a tree, the entry places
        // an item, and is no data in it.
        let is_move = matches!(kinds_of::<S>(&entry).pop(), Some(Kind::List | Kind::Tree));
        !is_move && copies_of(whole(self.root), removed, dots, &entry, to_remove).is_subset(to_remove)
    }

    /// Removes the marks of rich text, such as bold, that this undo has put back, and that other marks cover entirely.
    ///
    /// An edit of a rich text also removes the marks near it that have lost before. Their copies would lose again, and
    /// be reported as conflicts of the writer who undoes.
    fn drop_covered_copies(&mut self, removed: &Indexed<S>) {
        for dots in runs_among(whole(self.root), self.added()) {
            let query = Covered { dot: dots.first(), is_covered: false };
            if query.ask(&mut first_entry(whole(self.root), dots), self.store(), Some(&removed.store)).is_covered {
                self.retire_run(dots);
            }
        }
    }

    /// Finds out which of the dots that an edit has `added` are gone, and which copies others have written of them. The
    /// undo has to remove those copies in their place. `written` holds the entries that the undo entry wrote, apart
    /// from its rows.
    fn trace_writes(&self, undo_entry: &UndoEntry<S>, written: &Indexed<S>, added: &DotSet) -> Writes {
        let held = whole(self.root);
        let gone = added.difference(&held.live_within(added));

        let mut to_remove = added.clone();
        if !gone.is_empty() {
            // Search by the entries as they were written, as the history holds none under the dots of its copies.
            // `missing` are the written dots that are not live themselves. Those of rows need their entries built
            // first.
            let missing = undo_entry.written.difference(&added.difference(&gone));
            let in_rows = undo_entry.build_rows(&missing, held.live.seed());
            for written in [&in_rows, written] {
                Located::each(written, &missing, &Shape::new(Type::Any), &mut |at| {
                    to_remove.union_with(&copies_of(held, written, at.dots, &at.entry, &to_remove));
                });
            }
        }
        Writes { gone, restored: to_remove.difference(added), to_remove }
    }

    /// Removes the entries that an edit has `added`, with their later copies, apart from those that edits of others
    /// rest on. A whole item goes with what others wrote in it, so that a redo has all of it.
    fn remove_writes(&mut self, added: &DotSet) {
        let mut with_copies = added.clone();
        let mut staying = DotSet::new();
        let mut going = added.clone();
        let mut items = Vec::new();
        let mut numbers = Vec::new();
        let mut in_items = DotSet::new();
        for dots in runs_among(whole(self.root), added) {
            // The content of an item goes or stays with that item.
            if in_items.contains(dots.first()) {
                continue;
            }

            // Ask the store what goes with these dots: the `dependents`, which are all entries of a whole item that
            // they keep there, and their later `copies`. `staying` are the dots that edits of others rest on.
            let mut entry = first_entry(whole(self.root), dots);
            let removal = Removal::of(dots, going).ask(&mut entry, self.store(), None);
            going = removal.going;

            // Spare what this undo has just put back. It was hidden there before a restore brought the item back.
            if !removal.dependents.is_empty() {
                in_items.union_with(&removal.dependents);
                items.push((dots.first(), removal.dependents.difference(self.added())));
            }
            with_copies.union_with(&removal.copies.difference(self.added()));
            staying.union_with(&removal.staying);
            if removal.packed.is_some() {
                numbers.push((dots, entry));
            }

            // A redo need not bring back a write in an item that is gone, so that is removed without an undo entry.
            if removal.is_hidden {
                self.retire_hidden(dots);
            }
        }

        let mut to_retire = with_copies.difference(&staying);
        for (keeper, entries) in items {
            if !staying.contains(keeper) {
                to_retire.union_with(&entries);
            }
        }
        self.retire_set(&to_retire, true);

        // A packed number shows again by itself. It gets a copy all the same, as any other value that comes back does.
        // Otherwise a concurrent removal of its array would leave nothing to report.
        for (dots, mut copy) in numbers {
            let removal = Removal::of(dots, DotSet::new()).ask(&mut copy, self.store(), None);
            if removal.packed == Some(PackedItem::Shown) {
                self.put_copy(copy);
            }
        }
    }
}
