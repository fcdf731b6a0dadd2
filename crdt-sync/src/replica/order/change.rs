//! Begins and ends a change of the voters. `strong/voters.rs` has the rules.
//!
//! The replica that proposed the seal starts the handover at once. Every old voter starts its own a little later. So a
//! change ends even if its proposer is gone, and nothing about it has to be stored beside the commits.
//!
//! A change begins with a commit, the *seal*, after which the old voters acknowledge nothing. In the *handover*, a
//! replica asks the old and the new voters for their frontiers, and waits until it has those edits. A second commit
//! then activates the new voters, or keeps the old ones if time has run out.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::{Context, Order};
use crate::model::Model;
use crate::primitives::{Call, DECIDES, Now, Open, PeerId, SealError, Steady, Voters};
use crate::replica::links::peer::{Peer, Rank};
use crate::replica::view::View;
use crate::strong::{Electorate, Handover};
use crate::wire::{Answer, Ask, Verdict};

/// A voter leaves the handover to the proposer for so many times [`ask_again`](crate::Timing::ask_again).
const DEFERS: u32 = 4;
/// A handover may take so many of them, and so may the commit after it.
const LASTS: u32 = 20;

#[derive(Default)]
pub(super) struct Change {
    /// The revision of the last seal that this replica proposed.
    proposed: Option<u32>,
    attempt: Option<Attempt>,
    /// The id under which this replica has found that it has forgotten no vote that still matters.
    cleared: Option<ReplicaId>,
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
        if DECIDES { Some(self.attempt.as_ref()?.asks_at) } else { None }
    }
}

impl<S: Model> Order<S> {
    /// Returns the step that begins a change. This replica is to propose it.
    pub(crate) fn seal(
        &mut self,
        view: &View<'_>,
        present: &Electorate,
        next: &Voters,
    ) -> Result<Electorate, SealError> {
        if present.is_sealed() {
            return Err(SealError::UnderWay);
        }
        if next.ids().iter().filter(|id| !abstains(view, **id)).count() < next.majority() {
            return Err(SealError::NoMajority);
        }
        if let Some(absent) = next.ids().iter().find(|id| **id != view.id() && !is_synced(view, **id)) {
            return Err(SealError::NotLinked(*absent));
        }
        let seal = present.seal(next.clone());
        self.change.proposed = Some(seal.revision);
        Ok(seal)
    }

    /// Returns whether this replica is about to be the only voter, with a store in doubt. No other voter could end that
    /// doubt.
    pub(crate) fn would_stay_in_doubt(&self, view: &View<'_>) -> bool {
        let is_alone = |all: &Electorate| all.next.as_ref().is_some_and(|next| next.ids() == [view.id()]);
        DECIDES && self.is_doubted_after_change() && view.voting.electorate().is_some_and(is_alone)
    }

    /// Ends the doubt about this store where no vote on slots would: with a sequencer, and before it becomes the only voter.
    pub(crate) fn end_doubt_by_repairs(&mut self, cx: &mut Context<'_, S>) {
        let view = cx.view;
        let ends = if view.voting.is_sequenced() {
            view.votes() && self.may_lack_edits(view) && has_synced_with_present_voters(view)
        } else if view.voting.serves() {
            // As the only voter, a relay would not get its vote back after a reboot.
            false
        } else {
            let me = Some(view.id());
            let must_recover = self.is_doubted() && view.here().voters().contains(&view.id());
            if self.change.cleared != me && !must_recover && has_synced_with_present_voters(view) {
                self.change.cleared = me;
            }
            // No sooner: it may yet be opened with another list of voters, under which it has voted.
            self.change.cleared == me && self.would_stay_in_doubt(view)
        };
        if ends {
            self.doubt_vote(cx, false);
        }
    }

    /// Keeps an attempt going while this replica has a change to end. Returns the sealed voters then.
    pub(crate) fn follow_change(&mut self, cx: &mut Context<'_, S>, now: Now) -> Option<Electorate> {
        let attempt = self.change.attempt.take();
        let sealed = cx.view.voting.electorate().filter(|electorate| electorate.is_sealed())?;
        let is_proposer = self.change.proposed == Some(sealed.revision);
        if !is_proposer && !cx.view.decides() || cx.view.has_failed {
            return None;
        }
        let attempt = attempt.filter(|attempt| attempt.revision == sealed.revision && now.steady < attempt.ends_at);
        self.change.attempt = Some(attempt.unwrap_or_else(|| Self::attempt(cx, sealed.revision, is_proposer, now)));
        Some(sealed.clone())
    }

    fn attempt(cx: &mut Context<'_, S>, revision: u32, is_proposer: bool, now: Now) -> Attempt {
        let beat = cx.view.config.timing.ask_again;
        let asks_at = if is_proposer { now.steady } else { now.steady + beat * DEFERS };
        Attempt {
            revision,
            call: (cx.next_call)(),
            handover: Handover::default(),
            asks_at,
            gives_up_at: asks_at + beat * LASTS,
            ends_at: asks_at + beat * 2 * LASTS,
            proposed_at: None,
        }
    }

    /// Returns the handover's question for the newest dots, with the links to the old and new voters that have not
    /// answered yet. Returns `None` unless it is due, and plans its repetition.
    pub(crate) fn take_question(
        &mut self,
        view: &View<'_>,
        sealed: &Electorate,
        now: Now,
    ) -> Option<(Ask, Vec<PeerId>)> {
        // This replica answers for itself if it is a voter that has forgotten nothing, or a new voter. It has its own
        // edits already, so that answer names no dots.
        let answers_itself = (self.knows_edits(view) || view.is_successor()) && !self.would_stay_in_doubt(view);
        let attempt = self.change.attempt.as_mut().filter(|attempt| attempt.asks_at <= now.steady)?;
        attempt.asks_at = now.steady + view.config.timing.ask_again;
        if answers_itself {
            attempt.handover.hear(view.id(), DotSet::new());
        }

        // `everybody` lists the old and the new voters. `tell` asks them to name their newest dots, and the stamp says
        // which change the question is about.
        let is_awaited = |id| sealed.everybody().any(|other| other == id) && !attempt.handover.has_heard(id);
        let call = attempt.call.0;
        let voters = Some(sealed.stamp());
        let ask = Ask { call, voters, within_ms: 0, need: DotSet::new(), tell: true, slot: false, pass_to: Vec::new() };
        Some((ask, view.partners(|_, peer| speaker(peer).is_some_and(is_awaited))))
    }

    /// Returns the step that ends the change and its deadline, if it is to be proposed for the open slot.
    pub(crate) fn end_of_change(&self, view: &View<'_>, sealed: &Electorate, now: Now) -> Option<(Electorate, Steady)> {
        let attempt = self.change.attempt.as_ref().filter(|attempt| attempt.proposed_at != Some(view.slot()))?;
        let has_edits = attempt.handover.has_edits(sealed, view.config, |had| had.is_subset(view.received));
        if has_edits && attempt.handover.has_successors(sealed) {
            return Some((sealed.activate(), attempt.ends_at));
        }
        (attempt.gives_up_at <= now.steady).then(|| (sealed.unseal(), attempt.ends_at))
    }

    pub(crate) fn note_end_proposed(&mut self, slot: u64) {
        if let Some(attempt) = &mut self.change.attempt {
            attempt.proposed_at = Some(slot);
        }
    }

    /// Returns whether an answer belongs to the handover, and counts it then.
    pub(crate) fn take_handover(&mut self, view: &View<'_>, from: PeerId, answer: &Answer) -> bool {
        let Some(attempt) = &mut self.change.attempt else { return false };
        if attempt.call.0 != answer.call || answer.verdict != Verdict::Yes || answer.of.is_some() {
            return false;
        }

        let is_asked =
            |id: &ReplicaId| view.voting.electorate().is_some_and(|all| all.everybody().any(|one| one == *id));
        let Some(replica) = view.peers.get(&from).and_then(speaker).filter(is_asked) else { return false };
        attempt.handover.hear(replica, answer.frontier.clone());
        true
    }
}

/// Returns whether repairs have brought all that another voter of each majority had, and no change is under way. Later
/// voters take over only from a sealed majority, so there were none when this replica was opened.
fn has_synced_with_present_voters(view: &View<'_>) -> bool {
    let Some(present) = view.voting.electorate().filter(|present| !present.is_sealed()) else { return false };
    let synced = present.voters.ids().iter().filter(|id| **id != view.id() && is_synced(view, **id));
    synced.count() >= view.here().others_to_recover() && !view.lacks_a_slot()
}

fn is_synced(view: &View<'_>, id: ReplicaId) -> bool {
    view.peers.values().any(|peer| speaker(peer) == Some(id) && peer.is_repaired)
}

fn abstains(view: &View<'_>, id: ReplicaId) -> bool {
    let says_so = |peer: &Peer| peer.open.as_ref().is_some_and(|open| open.features & Open::ABSTAINS != 0);
    view.peers.values().any(|peer| speaker(peer) == Some(id) && says_so(peer))
}

/// Returns the replica on this link, if it can take part in a change.
fn speaker(peer: &Peer) -> Option<ReplicaId> {
    if peer.is_open() && peer.rank == Rank::Server && peer.takes_part() { peer.member() } else { None }
}
