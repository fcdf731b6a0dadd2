//! Takes back the latest edits of a batch, as when the function of `doc.edit` throws.
//!
//! While a savepoint is open, edits change the state and the report of the batch. Records, the store and undo histories
//! get them only when the outermost one ends. So a rollback need not take anything out of those.

use crdt_sync::crdt_core::internal::Report;
use crdt_sync::crdt_core::{Document, HybridClock};
use crdt_sync::internal::Tentative;

use crate::batch::Mark;
use crate::code::Code;
use crate::draft::SavedDraft;
use crate::history::Note;
use crate::replica::{Doc, EditMode, Editor};

/// The open savepoints of a document, and what waits for their end.
#[derive(Default)]
pub(crate) struct Savepoints {
    /// The outermost one first.
    open: Vec<Savepoint>,
    edits: Vec<Tentative<Document>>,
    /// What the histories have to hear, each with the number of the one that was recording.
    pub(crate) notes: Vec<(u32, Note)>,
}

/// A document in the middle of a batch.
struct Savepoint {
    edits: usize,
    notes: usize,
    plans: usize,
    batch: Mark,
    overwrites_need_report: bool,
    before: Option<u64>,
    recording: u32,
    clock: HybridClock,
    draft: Option<SavedDraft>,
}

impl Savepoints {
    pub(crate) fn are_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// Adds an edit, if possible to the one before it. A savepoint keeps them apart.
    fn add(&mut self, edit: Tentative<Document>) {
        let start = self.open.last().map_or(0, |savepoint| savepoint.edits);
        let apart = match self.edits[start..].last_mut() {
            Some(last) => last.join(edit),
            None => Some(edit),
        };
        self.edits.extend(apart);
    }

    /// Notes that the report of the batch was discarded, so that a rollback leaves an empty one.
    pub(crate) fn forget_report(&mut self) {
        for savepoint in &mut self.open {
            savepoint.batch = Mark::default();
        }
    }
}

impl Doc {
    /// Opens a savepoint, and returns how many lie around it. No overwrite may be waiting.
    pub(crate) fn savepoint(&mut self) -> usize {
        // A rollback drops all overwrites that the report lacks.
        self.report_overwrites();

        let savepoint = Savepoint {
            edits: self.savepoints.edits.len(),
            notes: self.savepoints.notes.len(),
            plans: self.plans.len(),
            batch: self.batch.mark(),
            overwrites_need_report: self.overwrites.needs_report(),
            before: self.before,
            recording: self.recording,
            clock: self.replica.clock_mut().clone(),
            draft: self.save_draft(),
        };
        self.savepoints.open.push(savepoint);
        self.savepoints.open.len() - 1
    }

    /// Ends the savepoint at this depth and those inside it, and keeps their edits.
    ///
    /// Overwrites go on waiting. So those of a typical frame of a drag never become tentative edits.
    pub(crate) fn release(&mut self, depth: usize) {
        self.savepoints.open.truncate(depth);
        if depth > 0 {
            return;
        }

        for edit in core::mem::take(&mut self.savepoints.edits) {
            self.replica.keep_edit(edit, self.now);
        }
        for (recording, note) in core::mem::take(&mut self.savepoints.notes) {
            self.tell_histories(recording, note);
        }
    }

    /// Ends the savepoint at this depth and those inside it, and takes back all edits since. Returns the last counter
    /// that the writer had before the rollback, and that after it.
    pub(crate) fn roll_back(&mut self, depth: usize) -> Result<[u64; 2], Code> {
        self.savepoints.open.truncate(depth + 1);
        if self.savepoints.open.len() <= depth {
            return Err(Code::Disposed);
        }
        let savepoint = self.savepoints.open.pop().ok_or(Code::Disposed)?;
        let last = self.last_issued();

        if let Some(draft) = savepoint.draft {
            self.restore_draft(draft);
        }
        while self.savepoints.edits.len() > savepoint.edits
            && let Some(edit) = self.savepoints.edits.pop()
        {
            self.replica.roll_back_edit(edit);
        }

        self.savepoints.notes.truncate(savepoint.notes);
        self.plans.truncate(savepoint.plans);
        self.batch.return_to(&savepoint.batch);
        self.overwrites.discard(savepoint.overwrites_need_report);
        self.open_rows = None;
        self.before = savepoint.before;
        self.recording = savepoint.recording;
        *self.replica.clock_mut() = savepoint.clock;
        Ok([last, self.last_issued()])
    }

    /// Makes one edit of the replica, and returns its report. While a savepoint is open, the edit is tentative.
    pub(crate) fn try_edit(&mut self, mode: EditMode, edit: &mut Editor<'_>) -> Result<Report, Code> {
        let (wanted, is_large) = match mode {
            EditMode::Reported(wanted) => (wanted, false),
            EditMode::Large => (None, true),
        };
        let ((), report, tentative) =
            self.replica.try_edit_tentatively(wanted, is_large, |root| edit(root, &self.handles))??;

        if self.savepoints.are_open() {
            self.savepoints.add(tentative);
        } else {
            self.replica.keep_edit(tentative, self.now);
        }
        Ok(report)
    }
}
