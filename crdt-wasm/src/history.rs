//! Opens undo histories, records edits in them, and undoes or redoes their steps.

use crdt_sync::crdt_core::Document;
use crdt_sync::crdt_core::internal::{Joins, Overwrite, RecordedOverwrite, Recording, Rewrite};
use crdt_sync::crdt_core::undo::History;

use crate::change;
use crate::code::Code;
use crate::convert::Out;
use crate::replica::Doc;

/// Something that histories have to hear. It waits while a [savepoint](crate::savepoint) is open.
pub(crate) enum Note {
    /// The next edit begins a step.
    EndStep,
    Edit(Box<Recording<Document>>, Joins),
    Overwrite(Box<RecordedOverwrite>),
    /// An edit has only written values anew. This is for the histories that have not recorded it.
    Rewrite(Rewrite),
}

impl Doc {
    /// Tells the histories of something now, or when no savepoint is open any more.
    pub(crate) fn note(&mut self, note: Note) {
        if self.savepoints.are_open() {
            self.savepoints.notes.push((self.recording, note));
        } else {
            self.tell_histories(self.recording, note);
        }
    }

    /// Passes a note on. `recording` names the history that was recording when it was made.
    pub(crate) fn tell_histories(&mut self, recording: u32, note: Note) {
        match (note, self.histories.get_mut(recording)) {
            (Note::EndStep, Some(history)) => history.end_step(),
            (Note::Edit(edit, joins), Some(history)) => history.add_recording(*edit, joins),
            (Note::Overwrite(overwrite), Some(history)) => history.join_recorded_overwrite(*overwrite),
            (Note::Rewrite(rewrite), _) => {
                for (_, history) in self.histories.iter_mut().filter(|(number, _)| *number != recording) {
                    history.follow(&rewrite);
                }
            }
            (_, None) => {}
        }
    }

    /// Tells the histories of an overwrite. Since then, the state may only have overwritten other registers.
    pub(crate) fn note_overwrite(&mut self, overwrite: &Overwrite) {
        match self.histories.get_mut(self.recording) {
            Some(_) if self.savepoints.are_open() => {
                let recorded = RecordedOverwrite::new(self.replica.state(), overwrite.clone());
                self.note(Note::Overwrite(Box::new(recorded)));
            }
            Some(history) => history.join_overwrite(self.replica.state(), overwrite),
            None => {}
        }

        if self.has_other_histories()
            && let Some(rewrite) = Rewrite::of(overwrite)
        {
            self.note(Note::Rewrite(rewrite));
        }
    }

    /// Returns whether there is a history that does not record the next edit.
    pub(crate) fn has_other_histories(&mut self) -> bool {
        self.histories.iter_mut().any(|(number, _)| number != self.recording)
    }

    pub(crate) fn history_open(&mut self, steps_max: usize) -> Result<u32, Code> {
        self.histories.insert(History::new(steps_max)).ok_or(Code::TooLarge)
    }

    /// Chooses the history that records the edits that follow. A number that names none stops recording. With `joins`
    /// the edits extend its current undo step, and otherwise they begin a new one.
    pub(crate) fn history_record(&mut self, history: u32, joins: bool) {
        // Writes to registers may still be queued. Apply them now, as they belong to the old history or step.
        if history != self.recording || !joins && self.histories.get(history).is_some() {
            self.make_overwrites();
        }
        self.recording = history;
        if !joins {
            self.note(Note::EndStep);
        }
    }

    /// Returns the state of a history as bits. Bit 0: there is a step to undo. Bit 1: there is one to redo. The other
    /// bits count the edits that have made a step larger, so that JavaScript can tell whether its last edit did.
    pub(crate) fn history_can(&self, history: u32) -> Result<u32, Code> {
        let history = self.histories.get(history).ok_or(Code::Disposed)?;
        Ok(u32::from(history.can_undo()) | u32::from(history.can_redo()) << 1 | history.growth() << 2)
    }

    /// Undoes or redoes a step, and writes whether there was one, what it changed, and how many steps are left on its
    /// stack. This must be the only edit of its batch. Like any first edit, it is refused while too many own writes are unconfirmed.
    pub(crate) fn undo(&mut self, history: u32, redo: bool, out: &mut Out) -> Result<(), Code> {
        if self.before.is_some() {
            return Err(Code::AsyncEdit);
        }
        if self.is_window_full() {
            return Err(Code::Unavailable);
        }

        self.before = Some(self.own_last());
        let history = self.histories.get_mut(history).ok_or(Code::Disposed)?;
        let Ok((noted, changes, _)) = self.replica.try_edit_changes(self.now, |root| {
            Ok::<_, !>(if redo { history.redo(root) } else { history.undo(root) })
        })?;

        // The history changes only with `keep`, now that the edit has succeeded. It returns whether there was a step.
        out.u8(noted.keep().into());
        change::write(&changes, &self.handles, out);
        out.u32(if redo { history.redo_len() } else { history.undo_len() });
        self.settle();
        Ok(())
    }
}
