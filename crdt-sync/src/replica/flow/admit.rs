//! Validates each message against the rank of its link: reader, writer or server. `docs/operation/security.md` has the
//! table.
//!
//! Honest clients forward the edits of others, commits too. So a client may name whatever is here. But it is no source
//! for the reserved ids: those of the voters and of the commits. A dot of these that no server has brought is
//! *unvouched*, and a message that names one is withheld. If the dot exists, a server brings it, and a repair with the
//! client makes up for the message.
//!
//! The server takes nothing that a reader says about the data, and tells it so at once. A reader with edits of its own
//! differs from the server for as long as it has them. Both know that, so neither opens repairs for the sake of those
//! edits.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Event, Now, PeerId, RefuseReason};
use crate::repair::RepairAction;
use crate::replica::Replica;
use crate::replica::links::peer::Rank;
use crate::strong::Electorate;
use crate::wire::frame::HELLO;
use crate::wire::{
    Answer, CancelReason, Fate, Message, Payload, Record, RepairId, SlotMessage, SummaryOf, TransferMessage,
};

/// An honest client proposes one commit at a time, and passes on those of its other tabs.
const PROPOSALS_OF_WRITER_MAX: usize = 16;

impl<S: Model> Replica<S> {
    /// Makes the peer on this link read-only: it receives all edits, and this replica accepts none of its own. The peer
    /// is told and reports [`Event::ReadOnly`]. Call this after [`peer_up`](Self::peer_up) and before the peer's first
    /// frame.
    pub fn limit_to_reading(&mut self, peer: PeerId, now: Now) {
        if self.links.get(peer).is_none() {
            return;
        }
        self.links.limit_rank(peer, Rank::Reader);
        self.delivery.repairs.make_one_way(peer, now.steady);
        self.send_refusal(peer, 0, RefuseReason::ReadOnly);
    }

    /// Handles the notice that the peer accepts no edits from here: reports it once, and makes repairs download only.
    pub(super) fn handle_read_only(&mut self, from: PeerId, now: Now) {
        if !self.links.note_takes_nothing(from) {
            return;
        }
        self.delivery.repairs.make_one_way(from, now.steady);
        self.events.push_back(Event::ReadOnly { peer: from });

        // That peer will not pass on the commits that were proposed through it, so take them back.
        self.with_order(now, |order, cx| order.take_back_proposals(cx, from, now));
        // A server opens no repair with a reader, so this side has to.
        self.repair_with(from, now);
    }

    /// Makes the peer on this link a client that may write. It can change all data, and propose commits. It cannot vote, change
    /// the [voters](crate::Config::voters), or speak in the name of a voter or of a commit. Call this after
    /// [`peer_up`](Self::peer_up) and before the peer's first frame.
    ///
    /// A peer for which you call neither this nor [`limit_to_reading`](Self::limit_to_reading) is trusted as a server.
    pub fn limit_to_writing(&mut self, peer: PeerId) {
        self.links.limit_rank(peer, Rank::Writer);
    }

    /// Protects an id from readers and writers like that of a voter. Call this for each voter that was added by a change: this
    /// replica may meet a client before it has heard of that change.
    pub fn reserve_id(&mut self, id: ReplicaId) {
        self.voting.reserve(id);
    }

    /// Returns whether a client's delta rewrites an entry under a reserved dot, or removes a step of a change of the
    /// voters. Nothing is protected unless servers decide commits.
    fn tampers_with_reserved(&self, delta: &S::Delta) -> bool {
        // An equivocation is a dot under which the delta and the state have different entries. `voting.group()` is the
        // id under which commits are written.
        let rewrites = || self.state.equivocations(delta).into_iter().any(|dot| self.view().is_reserved(dot.replica()));
        self.voting.has_order()
            && (Electorate::is_removed_by::<S>(delta, &self.state, self.voting.group()) || rewrites())
    }

    /// Filters a message by the rank of its sender. Returns the part that may be handled, or `None` if it is dropped.
    ///
    /// Servers pass unchecked. The match has no arm for "all others", so each new kind of message needs a decision.
    pub(super) fn admit(&mut self, from: PeerId, kind: u8, message: Message<S>, now: Now) -> Option<Message<S>> {
        use SlotMessage::{Accept, Accepted, Prepare, Promise, Propose, Proposed};
        let is_reader = match self.view().rank(from) {
            Rank::Server => return Some(message),
            rank => rank == Rank::Reader,
        };
        match message {
            // The handlers of these check the sender's rank themselves.
            Message::Open(_) | Message::Ask(_) => Some(message),
            // These concern the sender's own link, or are presence.
            Message::Want(_)
            | Message::Prune(_)
            | Message::Graft(_)
            | Message::Same(_)
            | Message::More { .. }
            | Message::Transfer(_, TransferMessage::Kept(_) | TransferMessage::Pull)
            | Message::Done { .. }
            | Message::Cancel { .. }
            | Message::Write(_)
            | Message::Written(_)
            | Message::Gossip(_) => Some(message),
            // A client may ask who votes, but not announce voters, or take part in a group of servers.
            Message::AskVoters => Some(message),
            Message::Voters(_) => None,
            #[cfg(feature = "drive")]
            Message::Group(_) => None,
            // `credible` keeps the dots that this rank is believed about: for a reader those that are here, and for a
            // writer all but the unvouched ones.
            Message::Have(dots) => Some(Message::Have(self.view().credible(from, &dots).into_owned())),
            // A client must not make this replica give up its id.
            Message::Refuse(ref refuse) => {
                (!matches!(refuse.reason, RefuseReason::IdInUse | RefuseReason::RetiredId)).then_some(message)
            }

            // Only servers lend ids, report a quota, and vote on commits.
            Message::Lent { .. }
            | Message::OverQuota(_)
            | Message::Slot(Proposed { .. } | Prepare { .. } | Promise { .. } | Accept { .. } | Accepted { .. }) => {
                None
            }

            // This says how far an id was used, and may make its owner give it up. Readers are not believed, and
            // writers are not believed about reserved ids.
            Message::Heard(heard) => self.view().may_witness(from, heard.replica).then_some(message),

            // A reader may open a repair, which ends before the reader would send its own data. An echo of records that
            // are here is dropped silently, and any attempt to write is refused.
            Message::Hello(_) if is_reader => Some(message),
            Message::Push(records)
                if is_reader && records.iter().all(|one| one.own.is_within(self.journal.received())) =>
            {
                None
            }
            Message::Push(_) | Message::Borrow | Message::Slot(Propose { .. }) | Message::AskRights(_) if is_reader => {
                self.send_refusal(from, kind, RefuseReason::ReadOnly);
                None
            }
            Message::Summary(_)
            | Message::Entries { .. }
            | Message::Cells { .. }
            | Message::LiveSet { .. }
            | Message::Transfer(..)
            | Message::Finish(_)
                if is_reader =>
            {
                self.drop_repair(from, now);
                self.send_refusal(from, kind, RefuseReason::ReadOnly);
                None
            }
            _ if is_reader => None,

            // From here on, the sender is a writer.
            Message::NotInLog(_)
            | Message::Transfer(..)
            | Message::Cells { .. }
            | Message::LiveSet { .. }
            | Message::Borrow
            | Message::Return { .. }
            | Message::AskRights(_) => Some(message),
            Message::Push(records) => self.admit_records(from, kind, records, now).map(Message::Push),
            Message::Slot(Propose { call, ref value, .. }) => {
                self.admit_proposal(from, kind, call, value, now).then_some(message)
            }
            Message::Hello(ref hello) => {
                let unvouched = self.view().unvouched(hello.summary.as_deref().map(named_in).into_iter().flatten());
                self.admit_in_repair(from, hello.repair, unvouched, now).then_some(message)
            }
            Message::Summary(ref summary) => self
                .admit_in_repair(from, summary.repair, self.view().unvouched(named_in(summary)), now)
                .then_some(message),
            // Entries are validated as they arrive. An interrupted repair keeps them for the next one, which may be
            // with a server.
            Message::Entries { repair, ref entries, .. } => {
                self.admit_delta(from, repair, entries, &DotSet::new(), now).then_some(message)
            }

            // `admit_action` validates the merge that this leads to.
            Message::Finish(_) => Some(message),
            // A writer is not believed about what reserved ids have, or that they are retired.
            Message::Known(rows) => {
                let rows = rows.iter().filter(|(id, _)| !self.view().is_reserved(*id));
                Some(Message::Known(
                    rows.map(|(id, has)| (*id, self.view().credible(from, has).into_owned())).collect(),
                ))
            }
            Message::Retirements(mut rows) => {
                rows.retain(|(id, _)| !self.view().is_reserved(*id));
                Some(Message::Retirements(rows))
            }

            // A client may answer only for itself. `of` would name a voter whose answer it passes on.
            Message::Answer(answer) => {
                let frontier = self.view().credible(from, &answer.frontier).into_owned();
                answer.of.is_none().then_some(Message::Answer(Answer { frontier, ..answer }))
            }
        }
    }

    /// Filters a writer's pushed records: drops those under reserved ids, and those with unvouched causes. Returns
    /// `None` and closes the link if one tampers with reserved entries.
    fn admit_records(
        &mut self,
        from: PeerId,
        kind: u8,
        mut records: Vec<Arc<Record<S>>>,
        now: Now,
    ) -> Option<Vec<Arc<Record<S>>>> {
        // No id is reserved unless servers decide commits.
        if !self.voting.has_order() {
            return Some(records);
        }

        let mut unvouched = DotSet::new();
        let mut tampers = false;
        records.retain(|record| {
            if self.view().is_reserved(record.own.replica) {
                unvouched.union_with(&self.view().unvouched([&record.own.to_dot_set()]));
                return false;
            }
            match &record.payload {
                Payload::Edit(delta) => tampers |= self.tampers_with_reserved(delta),
                // A client must not retire a voter. A later repair brings the record's dot without that effect.
                Payload::Retire { replica, .. } if self.view().is_reserved(*replica) => return false,
                Payload::Retire { .. } => {}
            }
            let causes = self.view().unvouched_causes(record);
            unvouched.union_with(&causes);
            causes.is_empty()
        });

        if tampers {
            self.refuse(from, kind, RefuseReason::Forbidden);
            return None;
        }

        // Remember the unvouched dots, if there are any. Once a server has brought them, a repair fetches the dropped
        // records.
        self.delivery.withheld.withhold(from, unvouched, now);
        Some(records)
    }

    /// Validates a commit that a writer proposes, and returns whether it may be handled.
    ///
    /// One that touches the electorate closes the link. One that cannot be decided yet, or exceeds the writer's share,
    /// is answered with `Busy`, so that the writer retries.
    fn admit_proposal(&mut self, from: PeerId, kind: u8, call: u64, record: &Record<S>, now: Now) -> bool {
        let Payload::Edit(delta) = &record.payload else { return false };
        if Electorate::is_written_by::<S>(delta)
            || Electorate::is_removed_by::<S>(delta, &self.state, self.voting.group())
        {
            self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Dropped }));
            self.refuse(from, kind, RefuseReason::Forbidden);
            return false;
        }

        // A proposal cannot be decided while an earlier commit or another of its causes is missing here. It would keep
        // its place in the queue for a minute, here and at the leading voter.
        let is_early = record.own.first > self.journal.received().last(record.own.replica) + 1
            || !record.after.is_subset(self.journal.received());
        let has_too_many = self.order.count_from(from) >= PROPOSALS_OF_WRITER_MAX;

        // `withhold` returns whether any cause is unvouched, and then plans a repair for when it has arrived.
        let must_retry = self.delivery.withheld.withhold(from, self.view().unvouched_causes(record), now)
            || is_early
            || has_too_many;
        if must_retry {
            self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy }));
        }
        !must_retry
    }

    /// Returns whether a step of a repair may be applied. What a client's repair would merge is validated, and checked
    /// against the quota. If it fails, that repair has ended.
    pub(super) fn admit_action(&mut self, action: &RepairAction<S>, now: Now) -> bool {
        match action {
            // This action merges the result of a repair. It is unrelated to the commits of voters.
            RepairAction::Commit { peer, repair, delta, received, .. } if self.view().rank(*peer) != Rank::Server => {
                self.admit_delta(*peer, *repair, delta, received, now)
                    && !self.repair_exceeds_quota(*peer, *repair, delta, received, now)
            }
            _ => true,
        }
    }

    /// Validates the entries that a client brings in a repair. Returns false if that has ended the repair: the link is
    /// closed if they tamper with reserved entries, and the repair is postponed if they name unvouched dots.
    fn admit_delta(&mut self, from: PeerId, repair: RepairId, delta: &S::Delta, received: &DotSet, now: Now) -> bool {
        if self.tampers_with_reserved(delta) {
            self.drop_repair(from, now);
            self.refuse(from, HELLO, RefuseReason::Forbidden);
            return false;
        }
        self.admit_in_repair(from, repair, self.view().unvouched([delta.own(), delta.retired(), received]), now)
    }

    /// Returns true if there are no `unvouched` dots. Otherwise it cancels the repair, which is retried once they
    /// arrive.
    fn admit_in_repair(&mut self, from: PeerId, repair: RepairId, unvouched: DotSet, now: Now) -> bool {
        let is_withheld = self.delivery.withheld.withhold(from, unvouched, now);
        if is_withheld {
            self.send(from, Message::Cancel { repair, reason: CancelReason::Busy });
            self.drop_repair(from, now);
        }
        !is_withheld
    }

    /// Opens a repair with each writer whose message was withheld, once a server has brought the dot that it named.
    /// Emits an event for one that has waited for long.
    pub(super) fn retry_withheld(&mut self, now: Now) {
        for peer in self.delivery.withheld.links() {
            // `look` returns whether the awaited dot has arrived.
            if self.delivery.withheld.look(&view!(self), &mut self.events, peer, now) {
                self.repair_with(peer, now);
            }
        }
    }

    /// Closes the links of clients that use a reserved id. After a change of the voters, one may have that of a new
    /// voter.
    pub(super) fn refuse_impostors(&mut self) {
        for link in self.view().partners(|link, peer| !peer.names().all(|id| self.view().may_go_by(link, id))) {
            self.refuse(link, 0, RefuseReason::Forbidden);
        }
    }
}

fn named_in(summary: &SummaryOf) -> [&DotSet; 2] {
    [&summary.received, &summary.ahead]
}
