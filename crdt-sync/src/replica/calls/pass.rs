//! Questions to voters that a home passes on, for pages that are linked with nobody else.
//!
//! ```text
//!   page ── Ask { pass_to } ──► home ── Ask ─────► each of these voters
//!   page ◄── Answer { of } ──── home ◄── Answer ──
//! ```
//! The answer of each voter goes back as it is. So a page counts votes, and waits for edits, as if it were linked with all
//! of them. A home needs no voters in its own configuration for this.
//!
//! A page does not know which replicas are active. So it names [`Ask::ALL_ACTIVE`] in place of voters, and the home answers
//! under that id once it knows that all of them have the edits.
//!
//! The home keeps each forwarded question as a waiting call of its own.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::answer::{ASKED_PER_LINK_MAX, WITHIN_MS_MAX};
use super::{Action, Aim, Calls, Context};
use crate::primitives::{Call, Now, Outcome, PeerId, Voters};
use crate::replica::view::View;
use crate::wire::{Answer, Ask, Verdict};

/// A voter that has answered through a home counts as reached for this long.
const LATELY: Duration = Duration::from_secs(10);

/// A question of a peer that others answer.
pub(super) struct PassedOn {
    /// The link of whoever asks.
    from: PeerId,
    /// The question as it came.
    pub(super) ask: Ask,
    /// The voters that have not answered yet.
    pub(super) to: Vec<ReplicaId>,
}

impl PassedOn {
    pub(super) fn is_for_all_active(&self) -> bool {
        self.to == [Ask::ALL_ACTIVE]
    }

    /// Returns whether no voter is left to answer, or whether all active replicas have the dots, this one included.
    pub(super) fn is_complete(&self, view: &View<'_>) -> bool {
        if !self.is_for_all_active() {
            return self.to.is_empty();
        }
        let is_alone = view.roster.active().next().is_none() && view.linked_replicas().next().is_none();
        Calls::has_on_disk(view, &self.ask.need) && (is_alone || view.all_have(&self.ask.need))
    }

    /// Notes that a voter has answered. Returns the asker's link, and the answer to forward there.
    pub(super) fn answered(&mut self, voter: ReplicaId, answer: &Answer) -> (PeerId, Answer) {
        self.to.retain(|other| *other != voter);
        (self.from, Answer { call: self.ask.call, of: Some(voter), ..answer.clone() })
    }
}

impl Calls {
    /// Returns the voters that are not linked, and have not answered lately through a linked home.
    pub(crate) fn unreached_voters(&self, view: &View<'_>, voters: &Voters, now: Now) -> Vec<ReplicaId> {
        let mut far = view.far_voters(voters);
        if view.peers.values().any(|peer| peer.is_home) {
            let lately = LATELY.max(view.config.keep_fresh.unwrap_or_default());
            let heard = |voter: &ReplicaId| self.ages.get(voter).and_then(|age| age.covered);
            far.retain(|voter| heard(voter).is_none_or(|at| now.steady - at > lately));
        }
        far
    }

    /// Forwards a peer's question to the voters in its `pass_to`, or answers `Busy` if too many calls wait.
    ///
    /// A repeated question means that answers may have been lost. It replaces the earlier call, so all voters are asked
    /// again.
    pub(crate) fn ask_for_peer(&mut self, cx: &mut Context<'_>, from: PeerId, ask: &Ask, now: Now) {
        // A repeated question has the same number as an earlier one from this link.
        let under_way = self.calls_passed_on_for(from);
        let repeated = under_way.iter().find(|(_, peer_number)| *peer_number == ask.call);
        if let Some((call, _)) = repeated {
            self.cancel(*call);
        }

        let passed = PassedOn { from, to: ask.pass_to.clone(), ask: Ask { pass_to: Vec::new(), ..ask.clone() } };

        // Limit the calls in all, lower for clients than for servers, and those of this link. The call that was just
        // cancelled does not count.
        let is_full = self.waiting.len() >= cx.view.calls_max_for(from);
        if is_full || under_way.len() - usize::from(repeated.is_some()) >= ASKED_PER_LINK_MAX {
            return Self::end_passing(cx, &passed, &Outcome::Busy);
        }
        let by = now.steady + Duration::from_millis(ask.within_ms.min(WITHIN_MS_MAX).into());
        let call = self.call(cx, DotSet::new(), Aim::PassedOn(passed), by, now);
        self.ask_others(cx, call, now);
    }

    /// Returns the calls that pass on questions from this link, each with the number that the peer has given its
    /// question.
    fn calls_passed_on_for(&self, link: PeerId) -> Vec<(Call, u64)> {
        let all = self.waiting.iter().filter_map(|(call, waiting)| match &waiting.aim {
            Aim::PassedOn(passed) if passed.from == link => Some((*call, passed.ask.call)),
            _ => None,
        });
        all.collect()
    }

    /// Cancels the questions that are passed on for a link which is down.
    pub(super) fn stop_passing(&mut self, from: PeerId) {
        for (call, _) in self.calls_passed_on_for(from) {
            self.cancel(call);
        }
    }

    /// Tells the asker `Busy` if not all voters have answered. It may ask again, if it still has time. Only a question for
    /// all active replicas gets its yes here, as voters give their own.
    pub(super) fn end_passing(cx: &mut Context<'_>, passed: &PassedOn, outcome: &Outcome) {
        if *outcome == Outcome::Busy {
            let busy = Answer::bare(passed.ask.call, Verdict::Busy);
            cx.actions.push(Action::Answer(passed.from, busy));
        } else if passed.is_for_all_active() && matches!(outcome, Outcome::Here(_)) {
            let yes = Answer { of: Some(Ask::ALL_ACTIVE), ..Answer::bare(passed.ask.call, Verdict::Yes) };
            cx.actions.push(Action::Answer(passed.from, yes));
        }
    }
}
