//! Asks the voters on behalf of a program that polls [`Achieved::committed`](crate::consistency::Achieved::committed).
//!
//! Gossip can't show that data is committed, because it may be about former voters. So a poll that finds only gossip leaves a
//! request here, and the next input or timeout turns that into a question.

use core::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crdt_core::clocks::DotSet;

use super::achieved::Evidence;
use super::{Aim, Calls, Context};
use crate::primitives::{Ack, Call, Now, Outcome, Steady};

/// The state of the questions by which a majority of the voters confirms the newest dots.
#[derive(Default)]
pub(super) struct Confirmation {
    /// Set by a poll, which has only a shared reference to the replica.
    is_requested: AtomicBool,
    /// The question that is under way. There is at most one.
    asked: Option<Call>,
    /// The earliest time for the next question.
    not_before: Steady,
    /// The newest dots that a majority has acknowledged.
    pub(super) confirmed: DotSet,
}

impl Confirmation {
    /// Notes that a poll wants the voters to be asked.
    pub(super) fn request(&self) {
        self.is_requested.store(true, Relaxed);
    }

    /// Returns whether this call is the confirmation's own question. If so, it ends, and the acknowledged dots count as
    /// confirmed.
    pub(super) fn take_outcome(&mut self, call: Call, outcome: &Outcome) -> bool {
        let is_own = self.asked.take_if(|asked| *asked == call).is_some();
        if is_own && let Outcome::Acked(receipt) = outcome {
            self.confirmed.union_with(&receipt.dots);
        }
        is_own
    }
}

impl Calls {
    /// Returns when the voters are to be asked, if a poll has requested that.
    #[inline]
    pub(crate) fn confirmation_due(&self) -> Option<Steady> {
        let Confirmation { is_requested, asked, not_before, .. } = &self.confirmation;
        (is_requested.load(Relaxed) && asked.is_none()).then_some(*not_before)
    }

    /// Begins the requested call for a majority's acknowledgement, at most once in
    /// [`ask_again`](crate::Timing::ask_again). Returns `None` if it is not due, or is no longer needed.
    pub(crate) fn begin_confirmation(&mut self, cx: &mut Context<'_>, now: Now) -> Option<Call> {
        self.confirmation_due().filter(|due| *due <= now.steady)?;
        *self.confirmation.is_requested.get_mut() = false;
        let frontier = cx.view.frontier;
        let config = cx.view.config;

        // No question is needed if a waiting call asks a majority for the same dots. Nor is one needed if the evidence
        // has changed since the poll: answers have confirmed the frontier, or not even gossip says that a majority has
        // it.
        let is_asked_already = self.waiting.values().any(|waiting| {
            matches!(waiting.aim, Aim::Acked { ack: Ack::Majority, .. }) && frontier.is_subset(&waiting.need)
        });
        if is_asked_already || self.evidence_of_commit(cx.view) != Evidence::Gossip {
            return None;
        }

        // Forget the confirmed dots that have left the frontier.
        self.confirmation.confirmed = self.confirmation.confirmed.intersection(frontier);
        // Ask for the unconfirmed dots of the frontier, as many as fit one question. The rest waits for the next poll.
        let need = frontier.difference(&self.confirmation.confirmed).iter().take(config.limits.ask_dots_max).collect();
        self.confirmation.not_before = now.steady + config.timing.ask_again;

        // Note the call's number before it begins, as it may end at once and must be recognised then.
        self.confirmation.asked = Some(self.upcoming());
        Some(self.begin_ack(cx, need, Ack::Majority, now.steady + 8 * config.timing.ask_again, now))
    }
}
