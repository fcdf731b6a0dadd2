//! Makes edits at a relay on behalf of a *guest*: somebody without a replica, such as a caller of the HTTP API.
//!
//! They do not use the relay's own id. That may be a voter's, whose edits no client can bring back after a restore.
//! They use an id that can be lent, as if a tab had borrowed it for one edit. So ids do not grow with the edits, or
//! with the openings.

use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::archive::Authors;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::COUNTER_MAX;
use crdt_core::{Causal, Document, ReplicaId, Writer};

use crate::model::{Effect, Erased, ErasedDelta, Holds, with_editor};
use crate::primitives::{EditError, Now, OverQuota, Own, Ticket};
use crate::replica::Replica;
use crate::replica::flow::edit::own_run_of;
use crate::replica::flow::receive::News;
use crate::wire::{Payload, Record};

/// The dots and the delta of a guest's edit that is not merged yet.
type GuestDraft = (Own, ErasedDelta);

impl Replica<Erased> {
    /// Makes an empty replica a fork of another document's state, within the quota. A repetition changes nothing.
    ///
    /// `exists` says whether a state has more than bookkeeping, and `refuse` makes an error of a message. The inner
    /// error refuses the request; the outer one means that the replica cannot edit.
    pub(crate) fn begin_as<E: From<OverQuota>>(
        &mut self,
        state: Causal<Document>,
        now: Now,
        exists: fn(&Causal<Document>) -> bool,
        refuse: fn(&str) -> E,
    ) -> Result<Result<(), E>, EditError> {
        self.check_editable()?;
        let present = <Erased as Holds<Document>>::as_state(&*self.state);

        // An equal state means that this request is a repetition.
        if exists(present) {
            return Ok(if present.summary() == state.summary() {
                Ok(())
            } else {
                Err(refuse("a document of that name exists"))
            });
        }

        // A voter has the same id in all documents. If the fork had edits under that id, or under this replica's, their
        // owner would find dots that it has not made there, and conclude that it has lost its store.
        let voters = self.config.voters.iter().flat_map(|voters| voters.ids().iter().copied());
        if voters.chain([self.id()]).any(|id| state.seen().last(id) > 0) {
            return Ok(Err(refuse("the version has edits that a voter made under its own id; patch its data instead")));
        }

        let delta = Erased::from_delta(state.into_delta());
        if let Err(over) = self.check_delta(&delta) {
            return Ok(Err(over.into()));
        }

        // The delta is a whole state, and needs nothing else to be here. So `false` can only mean that the store has
        // failed.
        match self.merge_foreign(Cow::Owned(delta), &DotSet::new(), &DotSet::new(), now) {
            Ok(true) => Ok(Ok(())),
            Ok(false) => Err(EditError::Failed),
            Err(error) => Ok(Err(refuse(&error.to_string()))),
        }
    }

    /// Applies a guest's edit like [`try_edit`](Self::try_edit), within the quota, and commits it. Returns its last
    /// dot: it takes one even if nothing changes. `fresh` is a new random id, which is used if no spare one is at hand.
    pub(crate) fn edit_as_guest<E: From<OverQuota>>(
        &mut self,
        fresh: ReplicaId,
        now: Now,
        f: impl FnOnce(&mut <Document as DotStore>::Cursor<'_>) -> Result<(), E>,
    ) -> Result<Result<Dot, E>, EditError> {
        let (own, delta) = match self.draft_as_guest(fresh, now, f)? {
            Ok(draft) => draft,
            Err(error) => return Ok(Err(error)),
        };

        // The record's causes (`after`) are the newest dots here. Those of its own id are left out, as a record always
        // follows its writer's earlier ones.
        let replica = own.replica;
        let after = self.journal.newest().difference(&Own { replica, first: 1, last: COUNTER_MAX }.to_dot_set());
        let record =
            Record { own, after, time: self.stamp(now), payload: Payload::Edit(delta), extensions: Vec::new() };
        let mut news = News::default();
        self.deliver_or_park(Arc::new(record), None, &mut news, now);
        self.report_news(news);

        // The id is free at once for the next guest or tab.
        self.identity.note_spare(replica, own.last);
        self.journal.save_meta();
        self.commit(now);
        Ok(Ok(own.last_dot()))
    }

    /// Writes a batch although nothing was edited, so that the store can add rows of its own to it. Returns its ticket.
    pub(crate) fn store_without_edit(&mut self, now: Now) -> Ticket {
        // Marking the metadata as changed keeps the batch from being skipped as empty. `commit` hands it to the store.
        self.journal.save_meta();
        self.commit(now);
        self.shown_with()
    }

    /// Computes the dots and the delta of a guest's edit, and checks them against the quota. The state stays as it is.
    pub(crate) fn draft_as_guest<E: From<OverQuota>>(
        &mut self,
        fresh: ReplicaId,
        now: Now,
        f: impl FnOnce(&mut <Document as DotStore>::Cursor<'_>) -> Result<(), E>,
    ) -> Result<Result<GuestDraft, E>, EditError> {
        self.check_editable()?;
        self.close_record(now);

        // A retired id may make no more edits. Under one that a tab has signed in with, the edit would count for that tab's
        // user. `last` is the last counter that was used under an id.
        let authors = <Erased as Holds<Document>>::as_state(&*self.state).g_set("$authors").map(Authors::new);
        let is_signed = |next| authors.as_ref().is_some_and(|authors| authors.of(next).is_some());
        let is_usable = |(id, last): &(ReplicaId, u64)| {
            !self.roster.retired().contains_key(id) && !Dot::new(*id, last + 1).is_some_and(is_signed)
        };
        let spare = self.identity.spare_ids(self.state.seen(), self.journal.received()).find(is_usable);
        let (replica, last) = spare.unwrap_or((fresh, 0));

        // Run the edit on the state and roll it back, which leaves its delta. `edit_as_guest` then applies that like
        // the edit of a peer.
        let mut writer = Writer::resume(replica, last);
        let effect = Effect::RollBack { bytes_max: self.entry_bytes_max() };
        let delta = match with_editor::<Document, Erased, _, _, _, _>(f, |editor| {
            editor(&mut *self.state, &mut writer, effect)
        })? {
            Ok(((), delta)) => delta,
            Err(error) => return Ok(Err(error)),
        };

        // An edit that changes nothing still takes one dot, in a delta without entries.
        let next = Own { replica, first: last + 1, last: last + 1 };
        let (own, delta) = match own_run_of::<Erased>(&delta) {
            Some(own) => (own, delta),
            None => (next, self.data_type().retiring(next.to_dot_set(), DotSet::new())),
        };
        if let Err(over) = self.check_delta(&delta) {
            return Ok(Err(over.into()));
        }
        Ok(Ok((own, delta)))
    }
}
