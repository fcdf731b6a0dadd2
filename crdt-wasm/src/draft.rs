//! Makes commits: edits that take effect only once a majority of the voters has accepted them.
//!
//! The application's function makes its edits in a draft that borrows the replica's state, so that reads show them.
//! When the function ends, the edits are taken back and proposed to the voters.

use crdt_sync::crdt_core::internal::{Draft, Report, Reporting};
use crdt_sync::crdt_core::{Delta, Document, ReplicaId};
use crdt_sync::sans_io::Call;

use crate::code::Code;
use crate::replica::{Doc, Editor};

/// A commit whose function runs.
pub(crate) struct Trial {
    /// It holds the state of the replica, until somebody needs that.
    draft: Option<Box<Draft<Document>>>,
    /// An edit that was refused may be half done, so nothing is proposed after it.
    validity: Result<(), Code>,
}

/// A draft as it was at a [savepoint](crate::savepoint).
pub(crate) struct SavedDraft {
    delta: Box<Delta<Document>>,
    validity: Result<(), Code>,
}

impl Doc {
    /// The id under which edits are made now.
    pub(crate) fn writer(&self) -> ReplicaId {
        match &self.trial {
            Some(Trial { draft: Some(draft), .. }) => draft.writer().id(),
            _ => self.replica.id(),
        }
    }

    /// The last counter that was used under that id.
    pub(crate) fn last_issued(&self) -> u64 {
        match &self.trial {
            Some(Trial { draft: Some(draft), .. }) => draft.writer().last(),
            _ => self.replica.last_issued(),
        }
    }

    /// Copies what the draft has written so far, if there is one.
    pub(crate) fn save_draft(&self) -> Option<SavedDraft> {
        let Some(Trial { draft: Some(draft), validity }) = &self.trial else { return None };
        Some(SavedDraft { delta: Box::new(draft.delta().clone()), validity: *validity })
    }

    /// Takes back the edits of the draft since it was saved, also one that has failed.
    pub(crate) fn restore_draft(&mut self, saved: SavedDraft) {
        if let Some(Trial { draft: Some(draft), validity }) = &mut self.trial {
            draft.return_to(*saved.delta);
            *validity = saved.validity;
        }
    }

    /// What is read: within a draft, its edits too.
    pub(crate) fn data(&self) -> &Document {
        match &self.trial {
            Some(Trial { draft: Some(draft), .. }) => draft.view(),
            _ => self.replica.state(),
        }
    }

    /// Begins a draft, and returns the id under which its edits are written. That is the id of the voters' group, and
    /// not this replica's.
    pub(crate) fn draft(&mut self) -> Result<ReplicaId, Code> {
        let draft = Box::new(self.replica.draft(self.now)?);
        let group = draft.writer().id();
        self.trial = Some(Trial { draft: Some(draft), validity: Ok(()) });
        Ok(group)
    }

    /// Makes one edit in the draft, and returns whether anything changed and the report that is `wanted`. After one
    /// edit has failed, all later ones fail with its code. Answers `AsyncEdit` if another call has discarded the draft.
    pub(crate) fn edit_draft(
        &mut self,
        wanted: Option<Reporting>,
        edit: &mut Editor<'_>,
    ) -> Result<(bool, Report), Code> {
        let Some(Trial { draft: Some(draft), validity }) = &mut self.trial else { return Err(Code::AsyncEdit) };
        (*validity)?;
        let edited = match draft.edit_reporting(wanted, |root| edit(root, &self.handles)) {
            Ok((done, changed, report)) => done.map(|()| (changed, report)),
            Err(error) => Err(crdt_sync::sans_io::EditError::from(error).into()),
        };
        *validity = edited.as_ref().map(drop).map_err(|code| *code);
        edited
    }

    /// Gives the replica its state back, if a draft has it. Nothing comes of that draft.
    pub(crate) fn spoil_draft(&mut self) {
        if let Some(draft) = self.trial.as_mut().and_then(|trial| trial.draft.take()) {
            let _ = self.replica.end_draft(*draft);
            self.settle();
        }
    }

    /// Ends the draft, and proposes it to the voters with a timeout. Without a timeout, or after a failed edit, it only
    /// discards the draft. Returns the call, or `None` if nothing was proposed, as when the draft changed nothing.
    pub(crate) fn propose(&mut self, within_ms: Option<u64>) -> Result<Option<Call>, Code> {
        // Drop the draft's unwritten plans and its changes. A commit is reported later, when it takes effect.
        self.plans.clear();
        self.batch.clear();
        let Some(Trial { draft: Some(draft), validity }) = self.trial.take() else { return Err(Code::AsyncEdit) };
        let call = match within_ms {
            Some(within_ms) if validity.is_ok() => self.replica.propose_draft(*draft, self.by(within_ms), self.now),
            _ => self.replica.end_draft(*draft).map(|_| None),
        };
        self.settle();
        validity?;
        Ok(call?)
    }

    /// Asks again what became of a commit.
    pub(crate) fn follow(&mut self, commit: u64, within_ms: u64) -> Call {
        let call = self.replica.follow(Call::from_number(commit), self.by(within_ms), self.now);
        self.settle();
        call
    }
}
