//! Makes the opposite of an edit.

use super::Task;
use super::record::{Record, Recorder, Way, first_entry, first_of, runs_among, set_of, way_of, whole};
use crate::edit::{Ledger as _, Scope as _};
use crate::indexed::Indexed;
use crate::{Counter, Dot, DotRun, DotSet, DotStore, EditError, ReplicaId};

/// Which dots one undo has written copies of. Older steps mean the copies from then on.
#[derive(Default)]
pub(super) struct Copies {
    originals: DotSet,
    /// For each original, how far the counter of its copy lies ahead. A counter is a map from dots to numbers that keeps runs
    /// as one, and a page has its code already.
    distances: Counter,
    writer: Option<ReplicaId>,
}

impl Copies {
    fn note(&mut self, originals: DotRun, copy: Dot) {
        let distance = copy.counter() as i64 - originals.first().counter() as i64;
        self.originals.insert_dots(originals);
        originals.iter().for_each(|dot| self.distances.graft(dot, distance));
        self.writer = Some(copy.replica());
    }

    /// Replaces originals by their copies.
    fn follow(&self, dots: &mut DotSet) {
        let Some(writer) = self.writer else { return };
        let originals = dots.intersection(&self.originals);
        dots.subtract(&originals);
        for dot in originals.iter() {
            dots.insert(Dot::known(writer, dot.counter().wrapping_add_signed(self.distances.entry(dot, &()))));
        }
    }

    fn followed(&self, dots: &DotSet) -> DotSet {
        let mut dots = dots.clone();
        self.follow(&mut dots);
        dots
    }

    pub(super) fn follow_in(&self, record: &mut Record) {
        self.follow(&mut record.added);
        record.guards.iter_mut().for_each(|(_, rivals)| self.follow(rivals));
    }
}

impl<S: DotStore> Recorder<'_, S> {
    /// Undoes an edit, and ends the record of that.
    pub(super) fn invert(&mut self, record: &Record, removed: &Indexed<S>, copies: &mut Copies) {
        let mut outdated = DotSet::new();
        let look = |dots| self.ask(Task::Look, &mut first_entry(removed, dots), None);
        for (dots, left) in &record.homes {
            // What a step wrote and removed again is forgotten.
            if runs_among(removed, &set_of(*dots)).pop().is_some_and(|held| look(held).items_there < *left) {
                outdated.insert_dots(*dots);
            }
        }
        for (dots, left) in &record.guards {
            if look(*dots).rivals != Some(copies.followed(left)) {
                outdated.insert_dots(*dots);
            }
        }
        // Ascending, so that of concurrent writes the same one wins as before.
        for dots in runs_among(removed, &record.removed.difference(&outdated)) {
            if let Err(error) = self.put_back(dots, removed, copies) {
                return self.refuse(error);
            }
        }
        self.take_out(copies.followed(&record.added));
        self.end_record();
    }

    /// Removes what an edit wrote. A whole item goes with what others wrote in it, so that a redo has all of it.
    fn take_out(&mut self, mut added: DotSet) {
        for dots in runs_among(whole(self.root), &added) {
            let asked = self.ask(Task::Remove, &mut first_entry(whole(self.root), dots), None);
            added.union_with(&asked.dependents);
            if asked.is_hidden {
                self.retire_hidden(dots);
            }
        }
        self.retire_set(&added);
    }

    fn put_back(&mut self, all: DotRun, removed: &Indexed<S>, copies: &mut Copies) -> Result<(), EditError> {
        let mut done = 0;
        while done < all.len() {
            let first = Dot::known(all.first().replica(), all.first().counter() + done);
            let dots = DotRun::known(first, all.len() - done);
            let mut entry = first_entry(removed, dots);
            let next = self.next_dot(dots.len()).ok_or(EditError::Exhausted)?;
            if way_of::<S>(&entry) == Way::ByAmount {
                let replaced = self.ask(Task::Total(next), &mut entry, None).rivals.ok_or(EditError::Overflow)?;
                self.put(entry);
                self.retire_set(&replaced);
                done += 1;
            } else {
                let since = self.first_added().unwrap_or(next);
                let asked = self.ask(Task::Copy { dots, next, since }, &mut entry, Some(&removed.store));
                // Several dots of one character come back as one, or they would double with each concurrent undo.
                if let Some(copy) = asked.rivals.as_ref().and_then(first_of) {
                    copies.note(first.into(), copy);
                    done += 1;
                    continue;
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
