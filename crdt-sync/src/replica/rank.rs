//! What each rank of a link may cause. `docs/security.md` has the table.
//!
//! Honest clients carry the edits of others, commits too. So a client may name whatever is here. But it is no source for the
//! *reserved* ids: those of the voters and of the commits. A message that names a dot of these which is not here is withheld.
//! If the dot exists, a server brings it, and a repair with the client makes up for the message.

use core::time::Duration;
use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::small::Nested as _;
use crdt_core::{Delta, Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use crate::few::Few;
use crate::peer::{Peer, Rank};
use crate::repair::RepairAction;
use crate::{
    Answer, CancelReason, Electorate, Event, Fate, Message, Now, Payload, PeerId, Record, RefuseReason, RepairId,
    SlotMessage, Steady, SummaryOf,
};

/// Servers have had this long to bring a dot before the application hears that a client waits for it.
const REPORT_AFTER: Duration = Duration::from_secs(5);

/// An honest client proposes one commit at a time, and passes on those of its other tabs.
const PROPOSALS_OF_WRITER_MAX: usize = 16;

pub(super) struct Ranks {
    /// Ids that the application has reserved.
    reserved: Few<ReplicaId, ()>,
    /// The writers whose messages were withheld.
    withheld: Few<PeerId, Wait>,
}

struct Wait {
    /// One of those that it has named. The repair shows whether more are missing.
    dot: Dot,
    /// `None` once it was reported.
    report_at: Option<Steady>,
}

impl Ranks {
    pub(super) fn new() -> Self {
        Self { reserved: Few::new(), withheld: Few::new() }
    }

    pub(super) fn due(&self) -> Option<Steady> {
        self.withheld.values().filter_map(|wait| wait.report_at).min()
    }
}

impl<S: DotStore> Replica<S> {
    /// Makes the peer on this link a client that may write. It can change all data, and propose commits. It cannot vote, change
    /// the [voters](crate::Config::voters), or speak in the name of a voter or of a commit. Call this after
    /// [`peer_up`](Self::peer_up) and before the peer's first frame.
    ///
    /// A peer for which you call neither this nor [`limit_to_reading`](Self::limit_to_reading) is trusted as a server.
    pub fn limit_to_writing(&mut self, peer: PeerId) {
        if let Some(link) = self.peers.get_mut(&peer) {
            link.rank = link.rank.min(Rank::Writer);
        }
    }

    /// Protects an id from readers and writers like that of a voter. Call this for each voter that was added by a change: this
    /// replica may meet a client before it has heard of that change.
    pub fn reserve_id(&mut self, id: ReplicaId) {
        self.ranks.reserved.insert(id, ());
    }

    pub(super) fn rank(&self, link: PeerId) -> Rank {
        self.peers.get(&link).map_or(Rank::Server, |peer| peer.rank)
    }

    /// Whether only servers speak for this id. Any server may get a vote, and has another id for a while after a restart.
    ///
    /// Without voters, its own id is not reserved: only its clients can tell a lone server that its store was put back.
    fn is_reserved(&self, id: ReplicaId) -> bool {
        let is_its = |peer: &Peer| peer.rank == Rank::Server && peer.names().any(|name| name == id);
        let is_voter = |all: &Electorate| all.everybody().any(|voter| voter == id);
        let is_server = || self.is_own(id) || self.peers.values().any(is_its);
        let is_named = id == self.order.group || self.ranks.reserved.contains_key(&id);
        self.has_order() && (is_named || self.electorate().is_some_and(|all| is_voter(all) || is_server()))
    }

    fn has_order(&self) -> bool {
        self.electorate.is_some() || self.is_sequenced()
    }

    fn is_own(&self, id: ReplicaId) -> bool {
        id == self.id() || self.former.as_ref().is_some_and(|former| former.replica == id)
    }

    /// Whether the peer on this link may introduce itself under an id.
    pub(super) fn may_go_by(&self, link: PeerId, id: ReplicaId) -> bool {
        self.rank(link) == Rank::Server || !(self.is_own(id) || id == self.order.group || self.is_reserved(id))
    }

    /// Whether the peer on this link is believed if it says how far an id was used.
    pub(super) fn may_witness(&self, link: PeerId, id: ReplicaId) -> bool {
        match self.rank(link) {
            Rank::Reader => false,
            Rank::Writer => !self.is_reserved(id),
            Rank::Server => true,
        }
    }

    /// Those of these dots whose existence is believed, if the peer on this link names them.
    pub(super) fn credible<'d>(&self, link: PeerId, dots: &'d DotSet) -> Cow<'d, DotSet> {
        match self.rank(link) {
            Rank::Reader => Cow::Owned(dots.intersection(&self.received)),
            Rank::Writer if self.has_order() => Cow::Owned(dots.difference(&self.unvouched([dots]))),
            Rank::Writer | Rank::Server => Cow::Borrowed(dots),
        }
    }

    /// The dots of reserved ids in these sets that no server has brought.
    fn unvouched<'d>(&self, sets: impl IntoIterator<Item = &'d DotSet>) -> DotSet {
        let (mut dots, mut checked) = (DotSet::new(), None);
        for set in sets.into_iter().filter(|_| self.has_order()) {
            for (id, first, last) in set.difference(self.state.seen()).runs() {
                if checked.is_none_or(|(before, _)| before != id) {
                    checked = Some((id, self.is_reserved(id)));
                }
                if checked == Some((id, true)) {
                    dots.insert_run(id, first, last);
                }
            }
        }
        dots
    }

    /// Whether a delta has another entry under a reserved dot, or removes a step of a change of the voters.
    fn tampers(&self, delta: &Delta<S>) -> bool {
        let rewrites = || self.state.equivocations(delta).into_iter().any(|dot| self.is_reserved(dot.replica()));
        self.has_order() && (Electorate::is_removed_by(delta, &self.state, self.order.group) || rewrites())
    }

    /// Returns what may be handled of a message. It has no arm for "all others", so each new kind needs a decision.
    pub(super) fn admit(&mut self, from: PeerId, kind: u8, message: Message<S>, now: Now) -> Option<Message<S>> {
        use SlotMessage::{Accept, Accepted, Prepare, Promise, Propose, Proposed};
        let reads = match self.rank(from) {
            Rank::Server => return Some(message),
            rank => rank == Rank::Reader,
        };
        match message {
            // Their handlers ask `may_go_by` or `credible`.
            Message::Open(_) | Message::Ask(_) => Some(message),
            // These concern the sender's own link, or are presence.
            Message::Want(_)
            | Message::Prune(_)
            | Message::Graft(_)
            | Message::Same(_)
            | Message::More { .. }
            | Message::Done { .. }
            | Message::Cancel { .. }
            | Message::Write(_)
            | Message::Written(_)
            | Message::Gossip(_) => Some(message),
            Message::Have(dots) => Some(Message::Have(self.credible(from, &dots).into_owned())),
            Message::Refuse(ref refuse) => {
                (!matches!(refuse.reason, RefuseReason::IdInUse | RefuseReason::RetiredId)).then_some(message)
            }
            Message::Lent { .. }
            | Message::Slot(Proposed { .. } | Prepare { .. } | Promise { .. } | Accept { .. } | Accepted { .. }) => {
                None
            }
            Message::Heard(heard) => self.may_witness(from, heard.replica).then_some(message),

            // A repair with a reader ends before the reader's part.
            Message::Hello(_) if reads => Some(message),
            Message::Push(records) if reads && records.iter().all(|one| one.own.is_within(&self.received)) => None,
            Message::Push(_) | Message::Borrow | Message::Slot(Propose { .. }) | Message::AskRights(_) if reads => {
                self.say_refused(from, kind, RefuseReason::ReadOnly);
                None
            }
            Message::Summary(_)
            | Message::Entries { .. }
            | Message::Cells { .. }
            | Message::LiveSet { .. }
            | Message::Finish(_)
                if reads =>
            {
                self.drop_repair(from, now);
                self.say_refused(from, kind, RefuseReason::ReadOnly);
                None
            }
            _ if reads => None,

            Message::NotInLog(_)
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
                let unvouched = self.unvouched(hello.summary.as_deref().map(named_in).into_iter().flatten());
                self.admit_in_repair(from, hello.repair, unvouched, now).then_some(message)
            }
            Message::Summary(ref summary) => {
                self.admit_in_repair(from, summary.repair, self.unvouched(named_in(summary)), now).then_some(message)
            }
            // The entries of a cut repair are kept for the next one, which may be with a server.
            Message::Entries { repair, ref entries, .. } => {
                self.admit_delta(from, repair, entries, &DotSet::new(), now).then_some(message)
            }
            // `admit_action` sees what it leads to.
            Message::Finish(_) => Some(message),
            Message::Known(rows) => {
                let rows = rows.iter().filter(|(id, _)| !self.is_reserved(*id));
                Some(Message::Known(rows.map(|(id, has)| (*id, self.credible(from, has).into_owned())).into_vec()))
            }
            Message::Retirements(mut rows) => {
                rows.retain(|(id, _)| !self.is_reserved(*id));
                Some(Message::Retirements(rows))
            }
            Message::Answer(answer) => {
                let frontier = self.credible(from, &answer.frontier).into_owned();
                answer.of.is_none().then_some(Message::Answer(Answer { frontier, ..answer }))
            }
        }
    }

    /// The reserved dots that a record builds on, or removes, and that no server has brought.
    fn unvouched_causes(&self, record: &Record<S>) -> DotSet {
        let removed = match &record.payload {
            Payload::Edit(delta) => delta.retired().difference(delta.own()),
            Payload::Retire { .. } => DotSet::new(),
        };
        self.unvouched([&record.after, &removed])
    }

    fn admit_records(
        &mut self,
        from: PeerId,
        kind: u8,
        mut records: Vec<Arc<Record<S>>>,
        now: Now,
    ) -> Option<Vec<Arc<Record<S>>>> {
        if !self.has_order() {
            return Some(records);
        }
        let (mut unvouched, mut tampers) = (DotSet::new(), false);
        records.retain(|record| {
            if self.is_reserved(record.own.replica) {
                unvouched.union_with(&self.unvouched([&record.own.to_dot_set()]));
                return false;
            }
            match &record.payload {
                Payload::Edit(delta) => tampers |= self.tampers(delta),
                // A repair brings its dot without the retirement.
                Payload::Retire { replica, .. } if self.is_reserved(*replica) => return false,
                Payload::Retire { .. } => {}
            }
            let causes = self.unvouched_causes(record);
            unvouched.union_with(&causes);
            causes.is_empty()
        });
        if tampers {
            self.refuse(from, kind, RefuseReason::Forbidden);
            return None;
        }
        self.withhold(from, unvouched, now);
        Some(records)
    }

    fn admit_proposal(&mut self, from: PeerId, kind: u8, call: u64, record: &Record<S>, now: Now) -> bool {
        let Payload::Edit(delta) = &record.payload else { return false };
        if Electorate::is_written_by(delta) || Electorate::is_removed_by(delta, &self.state, self.order.group) {
            self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Dropped }));
            self.refuse(from, kind, RefuseReason::Forbidden);
            return false;
        }
        // One that cannot be decided would keep its place for a minute, here and at the leader.
        let is_early = record.own.first > self.slot() + 1 || !record.after.is_subset(&self.received);
        let is_greedy = self.order.proposals.count_from(from) >= PROPOSALS_OF_WRITER_MAX;
        let waits = self.withhold(from, self.unvouched_causes(record), now) || is_early || is_greedy;
        if waits {
            self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy }));
        }
        !waits
    }

    /// Whether a step of a repair may be carried out. If not, that repair has ended.
    pub(super) fn admit_action(&mut self, action: &RepairAction<S>, now: Now) -> bool {
        match action {
            RepairAction::Commit { peer, repair, delta, received, .. } if self.rank(*peer) != Rank::Server => {
                self.admit_delta(*peer, *repair, delta, received, now)
            }
            _ => true,
        }
    }

    fn admit_delta(&mut self, from: PeerId, repair: RepairId, delta: &Delta<S>, received: &DotSet, now: Now) -> bool {
        if self.tampers(delta) {
            self.drop_repair(from, now);
            self.refuse(from, super::links::HELLO, RefuseReason::Forbidden);
            return false;
        }
        self.admit_in_repair(from, repair, self.unvouched([delta.own(), delta.retired(), received]), now)
    }

    fn admit_in_repair(&mut self, from: PeerId, repair: RepairId, unvouched: DotSet, now: Now) -> bool {
        let is_withheld = self.withhold(from, unvouched, now);
        if is_withheld {
            self.send(from, Message::Cancel { repair, reason: CancelReason::Busy });
            self.drop_repair(from, now);
        }
        !is_withheld
    }

    /// Notes that a writer waits for these dots. Returns false if there are none.
    fn withhold(&mut self, from: PeerId, dots: DotSet, now: Now) -> bool {
        let Some(dot) = dots.runs().last().and_then(|(id, _, last)| Dot::new(id, last)) else { return false };
        self.ranks.withheld.get_or_insert_with(from, || Wait { dot, report_at: Some(now.steady + REPORT_AFTER) });
        true
    }

    /// Opens a repair with each writer whose dots have arrived, and reports those that have waited for long.
    pub(super) fn look_at_withheld(&mut self, now: Now) {
        let links = self.ranks.withheld.iter().map(|(link, _)| *link).into_vec();
        for peer in links {
            let Some(mut wait) = self.ranks.withheld.remove(&peer).filter(|_| self.peers.contains_key(&peer)) else {
                continue;
            };
            if self.state.seen().contains(wait.dot) {
                self.repair_with(peer, now);
                continue;
            }
            if wait.report_at.take_if(|due| *due <= now.steady).is_some() {
                self.events.push_back(Event::Withheld { peer, dot: wait.dot });
            }
            self.ranks.withheld.insert(peer, wait);
        }
    }

    /// The voters have changed. A client may have come under the id of a new one.
    pub(super) fn refuse_impostors(&mut self) {
        for link in self.partners(|link, peer| !peer.names().all(|id| self.may_go_by(link, id))) {
            self.refuse(link, 0, RefuseReason::Forbidden);
        }
    }
}

fn named_in(summary: &SummaryOf) -> [&DotSet; 2] {
    [&summary.received, &summary.ahead]
}
