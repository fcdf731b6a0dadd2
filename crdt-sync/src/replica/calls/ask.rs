//! Sends the questions of waiting calls to other replicas, and counts their answers. A question asks whether the peer
//! has an edit on disk, or for its frontier.
//!
//! ```text
//!   acknowledge   Ask { need }          ──► voters    ◄── Answer (yes), once it is on disk there
//!   quorum        Ask { tell }          ──► voters    ◄── Answer (newest dots) of a majority: wait until all of that is here
//!   bounded       the same, of all voters: how long ago was it asked?
//! ```
//! Questions and answers name a few dots each. Edits themselves take the same way as always: by push and repair.
//!
//! A client without a link to a voter asks its home, which passes the question on. While the voters change, questions
//! wait.

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

use super::age::{Age, is_bounded};
use super::answer::WITHIN_MS_MAX;
use super::{Action, Aim, Calls, Context, Waiting};
use crate::primitives::{Ack, Call, LinkKind, Now, PeerId};
use crate::replica::links::peer::{Peer, Rank};
use crate::replica::view::View;
use crate::wire::{Answer, Ask, Verdict};

impl Calls {
    /// Sends a call's question to each peer that it is meant for and that was not asked yet, and plans a retry.
    pub(crate) fn ask_others(&mut self, cx: &mut Context<'_>, call: Call, now: Now) {
        let Some(waiting) = self.waiting.get(&call) else { return };
        // A wait for all active replicas normally asks nobody, as they announce what they have. But far peers announce
        // nothing, and the group's own reports take up to a second. So with far links, all peers are asked. A client
        // asks its homes, which answer for the replicas behind them.
        let is_for_active = matches!(waiting.aim, Aim::Acked { ack: Ack::Active, .. });
        let asks_all = is_for_active && cx.view.has_far_links();
        let asks_homes = is_for_active && cx.view.is_client();
        let Some(to_voters) = asks_voters(waiting).or((asks_all || asks_homes).then_some(false)) else { return };
        let wants_ack = matches!(waiting.aim, Aim::Acked { .. });
        let to_voters = to_voters && !faulty!(cx.view.config, NonVoterCounted);

        // A question that is passed on for a client goes to the voters that the client has named.
        let passed = if let Aim::PassedOn(passed) = &waiting.aim { Some(passed) } else { None };
        let needs_voters = to_voters && passed.is_none();
        let voters = if needs_voters { cx.view.config.voters.as_ref() } else { None };
        if needs_voters && voters.is_none() {
            // No voters are known yet. The call asks once a home has announced some.
            return;
        }

        if voters.is_some() && cx.view.voting.is_sealed() {
            // The voters are changing. `ask_anew` repeats the question when that has ended.
            return;
        }

        // Choose the links. Voters without one are reached through a home. A question that is not for voters goes to each
        // `member`: a peer that stores the data.
        let unlinked_voters = voters.map_or_default(|voters| cx.view.far_voters(voters));
        let is_addressee = |peer: &Peer| match (&peer.open, passed, voters) {
            (Some(open), Some(passed), _) => passed.to.contains(&open.replica) && peer.rank == Rank::Server,
            (Some(open), _, Some(voters)) => {
                voters.contains(open.replica) || peer.is_home && !unlinked_voters.is_empty()
            }
            _ if asks_homes => peer.is_home || asks_all && peer.member().is_some(),
            _ => peer.member().is_some(),
        };

        let links = cx.view.partners(|link, peer| is_addressee(peer) && !waiting.asked_links.contains_key(&link));

        // An acknowledgement names its dots. A read asks for the peer's frontier instead (`tell`), and a linearizable
        // one also lets the peer wait for a commit that is being decided (`slot`). The stamp is a hash of the list of
        // voters, by which a peer with another list knows to refuse.
        let within = u32::try_from((waiting.by - now.steady).as_millis()).unwrap_or(u32::MAX);
        let ask = Ask {
            call: call.0,
            voters: voters.and(cx.view.voting.electorate()).map(crate::strong::Electorate::stamp),
            within_ms: within.min(WITHIN_MS_MAX),
            need: if wants_ack { waiting.need.clone() } else { DotSet::new() },
            tell: !wants_ack,
            slot: matches!(waiting.aim, Aim::Read { level, .. } if level.is_linearizable()),
            pass_to: Vec::new(),
        };

        // A forwarded question keeps its content, and gets this call's number and deadline.
        let ask = match passed {
            Some(passed) => Ask { call: ask.call, within_ms: ask.within_ms, ..passed.ask.clone() },
            None => ask,
        };
        self.repeat(cx.view, call, now);

        // Do not ask about dots that are not here. A client may have made them up, under the ids of others. The retry
        // that was just planned looks again.
        if !ask.need.is_subset(cx.view.received) {
            return;
        }

        // Do not ask about own edits that may still get new dots. A peer may have other edits under the present ones,
        // and would say yes.
        if (cx.reissuable)().runs().any(|(id, first, _)| ask.need.last(id) >= first) {
            return;
        }

        if let Some(waiting) = self.waiting.get_mut(&call) {
            for link in &links {
                waiting.asked_links.insert(*link, false);
            }
        }

        let behind_homes = if asks_homes { Vec::from([Ask::ALL_ACTIVE]) } else { unlinked_voters };
        for link in links {
            let is_home = cx.view.peers.get(&link).is_some_and(|peer| peer.is_home);
            let pass_to = if is_home { behind_homes.clone() } else { Vec::new() };
            cx.actions.push(Action::Ask(link, Ask { pass_to, ..ask.clone() }));
            if faulty!(cx.view.config, AckIsSent) && wants_ack {
                self.count_answer(cx, link, &Answer::bare(call.0, Verdict::Yes), now);
            }
        }
    }

    /// Repeats a call's question if its retry is due. It goes to new links, to those that have said no, and to those
    /// that may lose frames and have not said yes. A stream loses nothing, so its answer is still awaited.
    pub(super) fn ask_again(&mut self, cx: &mut Context<'_>, call: Call, now: Now) {
        let Some(waiting) = self.waiting.get_mut(&call) else { return };
        if waiting.again.is_none_or(|again| again > now.steady) {
            return;
        }

        // `ask_others` skips the links in `asked_links`, so remove those that are to be asked again.
        let peers = cx.view.peers;
        let is_lossless = |link: &PeerId| peers.get(link).is_some_and(|peer| peer.kind == LinkKind::Stream);
        waiting.asked_links.retain(|link, has_confirmed| *has_confirmed || is_lossless(link));
        waiting.again = None;

        // A read that limits the data's age needs a new round of questions to all voters.
        if is_bounded(waiting) {
            self.ask_for_ages(cx, now);
            self.repeat(cx.view, call, now);
        }
        self.ask_others(cx, call, now);
    }

    /// Plans to send a call's question again after a while.
    pub(super) fn repeat(&mut self, view: &View<'_>, call: Call, now: Now) {
        let again = now.steady + view.config.timing.ask_again;
        if let Some(waiting) = self.waiting.get_mut(&call) {
            waiting.again = Some(again);
            self.wake_at(again);
        }
    }

    /// Sends the questions of all waiting calls to a peer that has just introduced itself.
    pub(crate) fn ask_newcomer(&mut self, cx: &mut Context<'_>, link: PeerId, now: Now) {
        #[cfg(feature = "drive")]
        self.lag.note_change();

        // A peer introduces itself again when it changes its id, so ask it again unless it has said yes. Its earlier id
        // may have had no vote, and a home sends no refusal that would cause a retry.
        for waiting in self.waiting.values_mut() {
            waiting.asked_links.retain(|asked, has_confirmed| *has_confirmed || *asked != link);
        }
        let calls: Vec<Call> = self.waiting.iter().map(|(call, _)| *call).collect();
        for call in calls {
            self.ask_others(cx, call, now);
        }
    }

    /// Makes the waiting calls ask again after the voters have changed. An earlier answer still counts if its voter
    /// stays: the voter gave it during the call, and before the next seal.
    ///
    /// `counts` says that this replica now counts towards the quorum of reads. A linearizable read then also waits for
    /// `open`, the dot of a commit that is not decided here yet. `is_doubted` says that this replica may have lost
    /// edits which it had acknowledged, so its own vote is dropped.
    pub(crate) fn ask_anew(&mut self, view: &View<'_>, counts: bool, open: Option<Dot>, is_doubted: bool, now: Now) {
        let me = counts.then(|| view.id());
        let doubted = is_doubted.then(|| view.id());
        let Some(voters) = &view.config.voters else { return };

        // Add this replica to the quorum of each read, if it counts now. Then drop the answers of former voters from
        // each call that waits for voters, and make it ask all links again at once.
        for waiting in self.waiting.values_mut() {
            if let (Aim::Read { heard, level, .. }, Some(me)) = (&mut waiting.aim, me)
                && !heard.contains(&me)
            {
                heard.push(me);
                if level.is_linearizable() {
                    waiting.need.extend(open);
                }
            }
            if let Aim::Read { heard, .. }
            | Aim::Fresh { heard }
            | Aim::Acked { ack: Ack::Majority | Ack::All, by: heard } = &mut waiting.aim
            {
                heard.retain(|id| voters.contains(*id) && Some(*id) != doubted);
                waiting.asked_links.clear();
                waiting.again = Some(now.steady);
            }
        }

        // The age of the data was measured against the old voters.
        self.covered = None;
        self.wake_at(now.steady);
    }

    /// Ends the calls that wait for voters, as the homes have none.
    pub(crate) fn give_up_on_voters(&mut self, now: Now) {
        for (call, waiting) in self.waiting.iter_mut() {
            if is_bounded(waiting) || asks_voters(waiting) == Some(true) && !matches!(waiting.aim, Aim::PassedOn(_)) {
                waiting.by = now.steady;
                self.woken.push(*call);
            }
        }
    }

    /// Forgets the questions from and to a link that is down. `replica` is the peer's id, if it had introduced itself.
    ///
    /// Edits that unlinked voters have named may be out of reach now, so they are no longer awaited. A voter that comes
    /// back names them again.
    pub(crate) fn forget_asked(&mut self, view: &View<'_>, peer: PeerId, replica: Option<ReplicaId>) {
        if replica.is_some() {
            let linked: Vec<ReplicaId> = view.linked_replicas().collect();

            // This includes the voters that were heard through a home.
            for (voter, age) in self.ages.iter_mut() {
                if !linked.contains(voter) {
                    age.give_up();
                }
            }
        }
        self.stop_passing(peer);

        // A linked replica that has not caught up blocks the calls that wait for all active ones. It may be gone now.
        self.wake_active();
        self.asked.retain(|(from, _), _| *from != peer);
        for waiting in self.waiting.values_mut() {
            waiting.asked_links.remove(&peer);
        }
    }

    /// Counts a peer's answer towards its call, and wakes that call. An answer to a call that has ended is ignored.
    /// Returns whether the answer was counted and names the speaker's frontier.
    pub(crate) fn count_answer(&mut self, cx: &mut Context<'_>, from: PeerId, answer: &Answer, now: Now) -> bool {
        let Some(peer) = cx.view.peers.get(&from) else { return false };
        let sender = peer.open.as_ref().map(|open| open.replica);

        // Only a home may answer on behalf of another replica.
        if answer.of.is_some() && !peer.is_home {
            return false;
        }
        let Some(replica) = answer.of.or(sender) else { return false };
        let is_voter = cx.view.config.voters.as_ref().is_some_and(|voters| voters.contains(replica));
        let counts = is_voter || faulty!(cx.view.config, NonVoterCounted);
        let call = Call(answer.call);
        let majority = cx.view.majority();
        let first_only = faulty!(cx.view.config, FirstAnswerOnly);
        let from_arrival = faulty!(cx.view.config, AgeFromAnswer);
        let Some(waiting) = self.waiting.get_mut(&call) else { return false };

        // A refusal is not counted. The link is marked as not asked, so that the next retry asks it again.
        if answer.verdict != Verdict::Yes {
            waiting.asked_links.remove(&from);
            return false;
        }

        if answer.of == Some(Ask::ALL_ACTIVE) && matches!(waiting.aim, Aim::Acked { ack: Ack::Active, .. }) {
            if !waiting.vouching_homes.contains(&from) {
                waiting.vouching_homes.push(from);
            }
            self.woken.push(call);
            return false;
        }

        // `answer.of` names the voter whose answer a home passes on. Such an answer counts even if that home has said
        // no for itself. A peer's own answer counts once, and only if the peer was asked.
        if answer.of.is_none() {
            let Some(has_confirmed) = waiting.asked_links.get_mut(&from).filter(|has_confirmed| !**has_confirmed)
            else {
                return false;
            };
            *has_confirmed = true;
        }

        let asked = if from_arrival { Some(now.steady) } else { waiting.asked };
        let mut has_frontier = !matches!(waiting.aim, Aim::Acked { .. });
        let mut passed_on = None;
        match &mut waiting.aim {
            Aim::Acked { ack, by } => {
                // Only voters count, unless the call asks for any number of peers.
                if !by.contains(&replica) && (counts || matches!(ack, Ack::Peers(_))) {
                    by.push(replica);
                }
            }
            Aim::Read { heard, .. } => {
                // The read waits for the frontiers of the first majority. Later answers would only make it wait for
                // more.
                if counts && heard.len() < majority && !heard.contains(&replica) {
                    heard.push(replica);
                    if !first_only || waiting.need.is_empty() {
                        waiting.need.union_with(&answer.frontier);
                    }
                }
            }
            Aim::Fresh { heard } => {
                if !heard.contains(&replica) {
                    heard.push(replica);
                }
            }
            Aim::PassedOn(passed) => {
                has_frontier = passed.ask.tell;
                passed_on = Some(passed.answered(replica, answer));
            }
            Aim::Time => {}
            #[cfg(feature = "drive")]
            Aim::Synced { .. } => {}
        }

        if let Some((to, answer)) = passed_on {
            cx.actions.push(Action::Answer(to, answer));
        }

        // Any answer of a voter also shows how old the data here is, and what that voter has on disk.
        if is_voter {
            let age = self.ages.get_or_insert_with(replica, Age::default);
            if has_frontier && let Some(asked) = asked {
                age.learn(asked, answer.frontier.clone());
            }

            // Note what the voter has vouched for, as evidence that data is committed. Questions to any peers name no
            // list of voters, and forwarded ones name the client's. So their answers do not show that the speaker still
            // votes.
            if !matches!(waiting.aim, Aim::Acked { ack: Ack::Peers(_) | Ack::Active, .. } | Aim::PassedOn(_)) {
                age.vouched = if has_frontier { &answer.frontier } else { &waiting.need }.clone();
            }
        }

        self.woken.push(call);
        has_frontier
    }
}

/// Returns whom a call asks: `Some(true)` for the voters, `Some(false)` for any peers, and `None` for nobody.
fn asks_voters(waiting: &Waiting) -> Option<bool> {
    match &waiting.aim {
        Aim::Acked { ack: Ack::Majority | Ack::All, .. } | Aim::Fresh { .. } | Aim::PassedOn(_) => Some(true),
        Aim::Acked { ack: Ack::Peers(_), .. } => Some(false),
        Aim::Acked { ack: Ack::Active, .. } | Aim::Time => None,
        #[cfg(feature = "drive")]
        Aim::Synced { .. } => None,
        Aim::Read { level, .. } => level.asks_quorum().then_some(true),
    }
}
