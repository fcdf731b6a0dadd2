//! Makes the opposite of an edit.

use alloc::vec::Vec;

use super::copies::Copies;
use super::duplicates::duplicates;
use super::origin::copies_of;
use super::record::{Record, Recorder, Way, first_of, way_of, whole};
use crate::data::shape::{Shape, Type};
use crate::state::edit::{Ledger as _, Scope as _};
use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among, set_of};
use crate::state::query::Tag;
use crate::state::query::{Covered, Label, Removal, Restore, Total};
use crate::visibility::Located;
use crate::{Dot, DotRun, DotSet, DotStore, EditError, Kind, Migration};

impl<S: DotStore> Recorder<'_, S> {
    /// Undoes an edit, and ends the record of that. The record does not know of the `earlier` copies yet.
    pub(super) fn invert(
        &mut self,
        record: &Record<S>,
        [removed, written]: [&Indexed<S>; 2],
        earlier: &Copies,
        copies: &mut Copies,
    ) {
        let mut outdated = DotSet::new();
        // A replaced result of a migration stays away, as the remaining one has the same data.
        for (writer, _) in record.removed.rows() {
            let last = self.last_seen(writer);
            if Migration::remover_of_result(writer, last).is_some_and(|remover| self.has_seen(remover)) {
                outdated.insert_run(writer, 1, last);
            }
        }

        let look = |dots| self.context(first_entry(removed, dots));
        for (dots, left) in &record.homes {
            // What a step wrote and removed again is forgotten.
            if runs_among(removed, &set_of(*dots)).pop().is_some_and(|held| look(held).items_there < *left) {
                outdated.insert_dots(*dots);
            }
        }

        let added = copies.followed(&earlier.followed(&record.added));
        let (gone, restored) = self.restored_by_others(record, written, &added);
        let mut going = added.clone();
        going.union_with(&restored);
        for (dots, left, tags) in &record.guards {
            let now = look(*dots);
            let left = copies.followed(&earlier.followed(left));
            let is_restored = |rivals: &DotSet| {
                !rivals.is_disjoint(&restored) && rivals.difference(&restored) == left.difference(&gone)
            };
            let is_unchanged = now.rivals.as_ref().is_some_and(|rivals| *rivals == left || is_restored(rivals))
                && Tag::are_same(tags, &now.tags);

            // Whether what replaced the entry is still there, whatever was written beside it.
            let stands = |rivals: &DotSet| {
                left.difference(&gone).is_subset(rivals)
                    && (left.is_disjoint(&gone) || !rivals.is_disjoint(&restored))
                    && tags.iter().all(|tag| now.tags.contains(tag))
            };

            // In a restored item, a replica that has seen only the removal may yet sweep the writes beside it.
            let may_lose_all = || now.is_restored && !now.is_hidden && now.rivals.as_ref().is_some_and(stands);
            if !(is_unchanged || may_lose_all() && self.lacks_value(*dots, removed, &going)) {
                outdated.insert_dots(*dots);
            }
        }

        if let Err(error) = self.put_back(&record.removed.difference(&outdated), removed, copies) {
            return self.refuse(error);
        }

        let mut added = copies.followed(&added);
        added.union_with(&restored);
        self.take_out(&added);
        self.drop_covered_copies(removed);
        self.end_record();
    }

    /// Whether a removed entry is a value of which no copy will be there, once the dots of the undone edit are `going`. A move
    /// is no value: without it, an item still has a place.
    fn lacks_value(&self, dots: DotRun, removed: &Indexed<S>, going: &DotSet) -> bool {
        let entry = first_entry(removed, dots);
        let mut kinds = Vec::new();
        S::kinds_of(&entry, &mut kinds);
        !matches!(kinds.pop(), Some(Kind::List | Kind::Tree))
            && copies_of(whole(self.root), removed, dots, &entry, going).is_subset(going)
    }

    /// An edit of a rich text also removes the marks near it that have lost before. Their copies would lose again, and be reported
    /// as edits of the writer who undoes.
    fn drop_covered_copies(&mut self, removed: &Indexed<S>) {
        for dots in runs_among(whole(self.root), self.added()) {
            let query = Covered { dot: dots.first(), is_covered: false };
            if query.ask(&mut first_entry(whole(self.root), dots), self.store(), Some(&removed.store)).is_covered {
                self.retire_run(dots);
            }
        }
    }

    /// Those of an edit's dots that are gone, and the copies that stand for them.
    fn restored_by_others(&self, record: &Record<S>, written: &Indexed<S>, added: &DotSet) -> (DotSet, DotSet) {
        let held = whole(self.root);
        let mut known = added.clone();
        let gone = added.difference(&DotSet::from_iter(runs_among(held, added)));
        if !gone.is_empty() {
            let missing = record.written.difference(&added.difference(&gone));
            let in_rows = record.build_rows(&missing, held.live.seed());
            for written in [&in_rows, written] {
                Located::each(written, &missing, &Shape::new(Type::Any), &mut |at| {
                    known.union_with(&copies_of(held, written, at.dots, &at.entry, &known));
                });
            }
        }
        (gone, known.difference(added))
    }

    /// Removes what an edit wrote. A whole item goes with what others wrote in it, so that a redo has all of it.
    fn take_out(&mut self, added: &DotSet) {
        let mut going = added.clone();
        let mut staying = DotSet::new();
        let mut dependents = DotSet::new();
        for dots in runs_among(whole(self.root), added) {
            let asked = Removal::of(dots).ask(&mut first_entry(whole(self.root), dots), self.store(), None);
            // What this undo has put back there was hidden before a restore brought the item back.
            dependents.union_with(&asked.dependents.difference(self.added()));
            going.union_with(&asked.copies.difference(self.added()));
            staying.union_with(&asked.staying);
            if asked.is_hidden {
                self.retire_hidden(dots);
            }
        }

        dependents.union_with(&going.difference(&staying));
        self.retire_set(&dependents);
    }

    pub(super) fn put_back(
        &mut self,
        all: &DotSet,
        removed: &Indexed<S>,
        copies: &mut Copies,
    ) -> Result<(), EditError> {
        let duplicates = duplicates(removed, all, self.writers);
        // Ascending, so that of concurrent writes the same one wins as before.
        for dots in runs_among(removed, &all.difference(&duplicates.iter().map(|(dot, _)| *dot).collect())) {
            self.put_run_back(dots, removed, copies)?;
        }
        for (dot, last) in duplicates {
            copies.note(dot.into(), copies.copy_of(last, self.replica()));
        }
        Ok(())
    }

    fn put_run_back(&mut self, all: DotRun, removed: &Indexed<S>, copies: &mut Copies) -> Result<(), EditError> {
        let mut done = 0;
        while done < all.len() {
            let first = Dot::known(all.first().replica(), all.first().counter() + done);
            let dots = DotRun::known(first, all.len() - done);
            let mut entry = first_entry(removed, dots);
            let next = self.next_dot(dots.len()).ok_or(EditError::Exhausted)?;
            if way_of::<S>(&entry) == Way::ByAmount {
                let replaced = Total { next, replaced: None }
                    .ask(&mut entry, self.store(), None)
                    .replaced
                    .ok_or(EditError::Overflow)?;
                self.put(entry);
                self.retire_set(&replaced);
                done += 1;
            } else {
                let since = first_of(self.added()).unwrap_or(next);
                let query = Restore { dots, next, since, stamp: self.stamp, earlier: None, label: None };
                let asked = query.ask(&mut entry, self.store(), Some(&removed.store));
                // Several dots of one character come back as one, or they would double with each concurrent undo.
                if let Some(copy) = asked.earlier {
                    copies.note(first.into(), copy);
                    done += 1;
                    continue;
                }

                if let Some(label) = asked.label {
                    for part in [0, label, -label] {
                        let mut entry = entry.clone();
                        Label(part).ask(&mut entry, self.store(), None);
                        self.put(entry);
                    }
                }

                let len = S::span(&entry);
                copies.note(DotRun::known(first, len), self.next_dot(len).ok_or(EditError::Exhausted)?);
                self.put(entry);
                done += len;
            }
        }
        Ok(())
    }
}
