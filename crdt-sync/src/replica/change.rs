//! Begins and ends a change of the voters. `strong/voters.rs` has the rules.
//!
//! The replica that proposed the seal starts the handover at once. Every old voter starts its own a little later. So a
//! change ends even if its proposer is gone, and nothing about it has to be stored beside the commits.

use crdt_core::{Delta, DotSet, DotStore, ReplicaId};

use super::Replica;
use super::achieved::may_vote;
use crate::peer::{Peer, Rank};
use crate::strong::{DECIDES, Handover};
use crate::{Answer, Ask, Call, EditError, Electorate, Message, Now, PeerId, SealError, Steady, Verdict, Voters};

/// A voter leaves the handover to the proposer for so many times [`ask_again`](crate::Timing::ask_again).
const DEFERS: u32 = 4;
/// A handover may take so many of them, and so may the commit after it.
const LASTS: u32 = 20;

#[derive(Default)]
pub(super) struct Change {
    /// The revision of the last seal that this replica proposed.
    proposed: Option<u32>,
    attempt: Option<Attempt>,
}

/// One attempt to end a change.
struct Attempt {
    revision: u32,
    call: Call,
    handover: Handover<DotSet>,
    /// When it asks those that have not answered.
    asks_at: Steady,
    /// When it unseals instead.
    gives_up_at: Steady,
    /// When the next attempt takes its place.
    ends_at: Steady,
    /// The last dot of the group when it last proposed the end.
    proposed_at: Option<u64>,
}

impl Change {
    pub(super) fn due(&self) -> Option<Steady> {
        self.attempt.as_ref().filter(|_| DECIDES).map(|attempt| attempt.asks_at)
    }
}

impl<S: DotStore> Replica<S> {
    /// Proposes the commit that begins a change of the voters. The call is answered like that of
    /// [`propose`](Self::propose). `drive::Node::change_voters` does the whole change in one call.
    ///
    /// Once it is committed, the replicas end the change by themselves. They activate `next` if all of these answer within
    /// 20 times [`ask_again`](crate::Timing::ask_again), and otherwise keep the old voters. Questions to the voters wait
    /// until then, and [`electorate`](Self::electorate) shows the result. Keep the old voters running until a majority of
    /// the new ones has [acknowledged](Self::acknowledge) it.
    ///
    /// # Errors
    /// See [`SealError`]. Nothing was proposed.
    pub fn propose_voters(&mut self, next: &Voters, by: Steady, now: Now) -> Result<Call, SealError> {
        let present = self.electorate().ok_or(SealError::Refused(EditError::NoOrder))?;
        if self.state.untyped().is_none() {
            return Err(SealError::NotARecord);
        }
        if present.is_sealed() {
            return Err(SealError::UnderWay);
        }
        let is_synced = |id| self.peers.values().any(|peer| speaker::<S>(peer) == Some(id) && peer.is_repaired);
        if let Some(absent) = next.ids().iter().find(|id| **id != self.id() && !is_synced(**id)) {
            return Err(SealError::NotLinked(*absent));
        }
        let seal = present.seal(next.clone());
        self.change.proposed = Some(seal.revision);
        self.propose_step(&seal, true, by, now)
    }

    fn propose_step(&mut self, step: &Electorate, is_awaited: bool, by: Steady, now: Now) -> Result<Call, SealError> {
        let mut writer = self.writer_in_order(now).map_err(SealError::Refused)?;
        let delta = Delta::decode(&step.write(&mut writer)).map_err(|_| SealError::NotARecord)?;
        self.propose_record(delta, is_awaited, by, now).map_err(SealError::Refused)?.ok_or(SealError::NotARecord)
    }

    /// Whether this replica is about to get a vote, and can keep its id and its word.
    pub(super) fn is_successor(&self) -> bool {
        let me = self.id();
        let joins = |all: &Electorate| !all.voters.contains(me) && all.everybody().any(|id| id == me);
        let keeps_id = || self.former.is_none() && !self.frozen && !self.roster.retired().contains_key(&me);
        DECIDES && self.electorate().is_some_and(joins) && may_vote(&self.config) && keeps_id()
    }

    /// Whether this replica is about to be the only voter, with a store in doubt. No other voter could end that doubt.
    pub(super) fn would_stay_in_doubt(&self) -> bool {
        let is_alone = |all: &Electorate| all.next.as_ref().is_some_and(|next| next.ids() == [self.id()]);
        DECIDES && self.is_doubted_after_change() && self.electorate().is_some_and(is_alone)
    }

    /// Works towards the end of a change, after each input.
    pub(super) fn look_at_change(&mut self, now: Now) {
        let attempt = self.change.attempt.take();
        let Some(sealed) = self.electorate().filter(|electorate| electorate.is_sealed()).cloned() else { return };
        let is_proposer = self.change.proposed == Some(sealed.revision);
        if !is_proposer && !self.decides() || self.disk.failed {
            return;
        }
        let attempt = attempt.filter(|attempt| attempt.revision == sealed.revision && now.steady < attempt.ends_at);
        let mut attempt = attempt.unwrap_or_else(|| self.attempt(sealed.revision, is_proposer, now));
        if attempt.asks_at <= now.steady {
            self.ask_for_handover(&mut attempt, &sealed, now);
        }
        let has_edits = attempt.handover.has_edits(&sealed, &self.config, |had| had.is_subset(&self.received));
        let is_complete = has_edits && attempt.handover.has_successors(&sealed);
        let slot = Some(self.slot());
        if attempt.proposed_at != slot && (is_complete || attempt.gives_up_at <= now.steady) {
            let end = if is_complete { sealed.activate() } else { sealed.unseal() };
            if self.propose_step(&end, false, attempt.ends_at, now).is_ok() {
                attempt.proposed_at = slot;
            }
        }
        self.change.attempt = Some(attempt);
    }

    fn attempt(&mut self, revision: u32, is_proposer: bool, now: Now) -> Attempt {
        let beat = self.config.timing.ask_again;
        let asks_at = if is_proposer { now.steady } else { now.steady + beat * DEFERS };
        Attempt {
            revision,
            call: self.calls.next_call(),
            handover: Handover::default(),
            asks_at,
            gives_up_at: asks_at + beat * LASTS,
            ends_at: asks_at + beat * 2 * LASTS,
            proposed_at: None,
        }
    }

    fn ask_for_handover(&mut self, attempt: &mut Attempt, sealed: &Electorate, now: Now) {
        attempt.asks_at = now.steady + self.config.timing.ask_again;
        if (self.knows_edits() || self.is_successor()) && !self.would_stay_in_doubt() {
            attempt.handover.hear(self.id(), DotSet::new());
        }
        // This pushes the seal ahead of the question.
        self.commit(now);
        let is_awaited = |id| sealed.everybody().any(|other| other == id) && !attempt.handover.has_heard(id);
        let (call, voters) = (attempt.call.0, Some(sealed.stamp()));
        let ask = Ask { call, voters, within_ms: 0, need: DotSet::new(), tell: true, slot: false, pass_to: Vec::new() };
        for link in self.partners(|_, peer| speaker::<S>(peer).is_some_and(is_awaited)) {
            self.send(link, Message::Ask(ask.clone()));
        }
    }

    /// Takes an answer if it belongs to the handover.
    pub(super) fn take_handover(&mut self, from: PeerId, answer: &Answer, now: Now) {
        let Some(attempt) = self.change.attempt.as_mut().filter(|attempt| attempt.call.0 == answer.call) else {
            return;
        };
        let is_asked = |id: &ReplicaId| self.electorate.iter().any(|(_, all)| all.everybody().any(|one| one == *id));
        let Some(replica) = self.peers.get(&from).and_then(speaker::<S>).filter(is_asked) else { return };
        if answer.verdict == Verdict::Yes && answer.of.is_none() {
            attempt.handover.hear(replica, answer.frontier.clone());
            self.check_identity(&answer.frontier, now);
            self.note_peer_has(from, &answer.frontier, now);
            self.notice_gaps(now);
        }
    }
}

/// The replica on this link, if it can take part in a change.
fn speaker<S: DotStore>(peer: &Peer) -> Option<ReplicaId> {
    peer.member().filter(|_| peer.is_open() && peer.rank == Rank::Server && Replica::<S>::takes_part(peer))
}
