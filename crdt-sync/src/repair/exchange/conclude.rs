//! Acts on the peer's half of a repair once it is complete: commits it, and at the opener sends the reply.
//!
//! A half either consists of records from the log, which are applied like any push, or of entries, which are committed
//! in one step. `joined` is always the dots that both sides will have received after the repair.

use std::sync::Arc;

use crdt_core::clocks::DotSet;

use super::super::incoming::{Conclusion, Outcome};
use super::super::send::Sender;
use super::super::snapshot::{is_frontier, received_of};
use super::super::{Context, PeerSnapshot, RepairAction, Snapshot, View};
use super::{Exchange, Phase, Step, tier_of};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Plan, RepairTier};
use crate::wire::{CancelReason, Finish, Message};

impl<S: Model> Exchange<S> {
    /// Concludes the peer's half if it is complete, in the way that fits its form. Otherwise the repair continues.
    pub(super) fn try_conclude(&mut self, cx: &mut Context<'_, '_, S>) -> Step {
        match &self.phase {
            // `incoming.theirs` is the summary of the half that is arriving, once it is here.
            Phase::Opened { incoming, .. } => match (&incoming.theirs, &incoming.finish) {
                (Some(theirs), Some(_)) if theirs.plan == Plan::Log => {
                    let theirs = theirs.clone();
                    self.reply_to_log(theirs, cx)
                }
                _ => self.read_with_summary(cx),
            },
            // A reply without a summary consists of records if the answer did. Otherwise it names the retired dots.
            Phase::Answered { plan: Plan::Log, incoming, theirs, .. } if incoming.theirs.is_none() => {
                match &incoming.finish {
                    Some(finish) => {
                        let mut received = theirs.received.clone();
                        received.union_with(&finish.since);
                        self.end_after_log_reply(received, cx)
                    }
                    None => Step::Continue,
                }
            }
            Phase::Answered { incoming, .. } if incoming.theirs.is_none() => self.read_reply(cx),
            Phase::Answered { .. } => self.read_with_summary(cx),
            _ => Step::Continue,
        }
    }

    /// Replies to an answer that came from the peer's log. The reply comes from the log here if that can serve it, and
    /// otherwise from the state.
    fn reply_to_log(&mut self, theirs: PeerSnapshot, cx: &mut Context<'_, '_, S>) -> Step {
        let received = received_of(cx.view);

        // The records precede the Finish. If some are missing, the next repair must do without the log.
        if !theirs.received.is_subset(received) {
            cx.link.min_plan = Plan::Sketch;
            return Step::Cancel(CancelReason::Incomplete);
        }
        if cx.link.one_way {
            return self.end_without_reply(RepairTier::Log, cx);
        }

        let missing = received.difference(&theirs.received);
        let joined = received.clone();

        // The log serves if it still has all these records and each fits a frame (`can_push`), and if they are few
        // enough to be queued at once (`may_push`).
        if missing.is_empty() || cx.view.can_push(&missing) && cx.may_push(&missing) {
            let mut finish = self.finish(DotSet::new(), &DotSet::new(), 0, cx);

            // The peer knows only the summary from here, so the Finish lists what was received since.
            finish.since = missing.difference(&self.snapshot.received);
            self.is_reply_empty = missing.is_empty();
            self.push_from_log(missing, finish, cx);
            self.phase = Phase::Replied { sketch_sent: None, joined, check: None, tier: RepairTier::Log };
            return Step::Continue;
        }

        // The log cannot serve the reply, so describe the present state as an answer would.
        self.snapshot = Arc::new(Snapshot::now(cx.view));
        match self.send_half(&theirs, Plan::Sketch, None, cx) {
            Ok((plan, sketch_sent)) => {
                self.phase = Phase::Replied { sketch_sent, joined, check: None, tier: tier_of(plan) };
                Step::Continue
            }
            Err(stop) => self.stop(stop, cx),
        }
    }

    /// Ends a repair on a one-way link: this side has all that the peer has, and the peer takes nothing in return.
    fn end_without_reply(&mut self, tier: RepairTier, cx: &mut Context<'_, '_, S>) -> Step {
        cx.send(Message::Done { repair: self.id, check: 0 });
        Step::End(Some(tier))
    }

    /// Ends the repair after a reply that came from the opener's log. `received` is all that the opener has. If some of
    /// it has not arrived, the repair is cancelled, and the next one does without the log.
    fn end_after_log_reply(&mut self, received: DotSet, cx: &mut Context<'_, '_, S>) -> Step {
        if !received.is_subset(received_of(cx.view)) {
            cx.link.min_plan = Plan::Sketch;
            return Step::Cancel(CancelReason::Incomplete);
        }
        let mut joined = received;
        joined.union_with(&self.snapshot.received);
        self.end(&joined, 0, RepairTier::Log, cx)
    }

    /// Reads a half that has a summary, and requests more cells if its sketch needs them. Once it is complete, the
    /// opener replies, and the other side commits.
    fn read_with_summary(&mut self, cx: &mut Context<'_, '_, S>) -> Step {
        let id = self.id;
        let snapshot = self.snapshot.clone();
        let is_opener = matches!(self.phase, Phase::Opened { .. });
        let Some(incoming) = self.incoming() else { return Step::Continue };
        match incoming.read(&snapshot, cx.staged, cx.view) {
            Outcome::Wait => Step::Continue,
            Outcome::Broken(reason) => Step::Cancel(reason),
            Outcome::Mismatch => Step::Diverged,
            Outcome::More { from, count } => {
                incoming.note_requested_up_to(from + count);
                let from = u32::try_from(from);
                let count = u32::try_from(count);
                let (Ok(from), Ok(count)) = (from, count) else { return Step::Cancel(CancelReason::TooLarge) };
                cx.send(Message::More { repair: id, from, count });
                Step::Continue
            }
            Outcome::Ready(conclusion) => {
                let Some(theirs) = incoming.theirs.take() else { return Step::Continue };
                if is_opener {
                    self.reply(theirs, conclusion, cx)
                } else {
                    self.commit_summarised_reply(theirs, conclusion, cx)
                }
            }
        }
    }

    /// Commits the verified answer at the opener, and sends the reply: the entries that the peer lacks, and the dots
    /// that are live there and retired here.
    fn reply(&mut self, theirs: PeerSnapshot, conclusion: Conclusion<S>, cx: &mut Context<'_, '_, S>) -> Step {
        let view = cx.view;
        let state = view.state;
        let key = view.sketch.key();
        let tier = tier_of(theirs.plan);
        let (joined, frontier) = theirs.joined_with(received_of(view), view.frontier);

        // Collect the dots that are live there and retired here. Some of the peer's entries were seen and retired here
        // only after the Hello.
        let mut retired = conclusion.only_theirs;
        let seen_since = conclusion.dots.intersection(state.seen());
        let retired_since = seen_since.difference(&state.live_within(&seen_since));
        retired.union_with(&retired_to_name(retired_since, &self.snapshot, view));

        let mut to_send = state.live_outside(&theirs.seen);
        if theirs.plan == Plan::Whole {
            // Where one dot has two values, the other side must see ours, too.
            to_send.extend(state.equivocations(&conclusion.delta));
        }

        // Compute the checksum of the state after the commit: the sum over the live dots, less those that it retires,
        // plus the new entries, plus a hash of `joined`. The peer must arrive at the same one.
        let check = view
            .sketch
            .sum()
            .wrapping_sub(key.sum(&state.live_within(conclusion.delta.retired())))
            .wrapping_add(key.sum(&conclusion.dots.difference(state.seen())))
            .wrapping_add(key.set(&joined));

        cx.out.push(RepairAction::Commit {
            peer: cx.peer,
            repair: self.id,
            delta: conclusion.delta,
            received: theirs.received.clone(),
            frontier: theirs.frontier.clone(),
        });
        if cx.link.one_way {
            return self.end_without_reply(tier, cx);
        }

        // The peer knows only the summary from here, so the Finish lists the dots that are new to it since then:
        // `since` has those that were received, and `since_ahead` those that were only seen, because another edit
        // retired them.
        let since = received_of(view).difference(&self.snapshot.received).difference(&theirs.received);
        let since_ahead = state.seen().difference(&self.snapshot.seen).difference(&theirs.seen).difference(&since);

        // A Finish must fit one frame. If the retired dots do not, send the set of live ones, which can go in parts.
        if !view.can_list(&retired, &[&since, &since_ahead, &frontier]) {
            self.snapshot = Arc::new(Snapshot::now(view));
            return match self.send_half(&theirs, Plan::LiveSet, None, cx) {
                Ok((_, sketch_sent)) => {
                    self.phase = Phase::Replied { sketch_sent, joined, check: None, tier };
                    Step::Continue
                }
                Err(stop) => self.stop(stop, cx),
            };
        }

        let mut to = Sender { peer: cx.peer, repair: self.id, out: &mut *cx.out };

        // Entries that the peer has staged from an earlier attempt are *kept*: they are named, and not sent again.
        let kept =
            match to.entries(&to_send, &theirs.staged, &[&since, &since_ahead, &frontier, &retired], cx.link, view) {
                Ok(kept) => kept,
                Err(stop) => return self.stop(stop, cx),
            };

        self.is_reply_empty = to_send.is_empty() && retired.is_empty() && joined == theirs.received;
        let finish = Finish { since, since_ahead, frontier, retired, ..self.finish(kept, &to_send, check, cx) };
        cx.send(Message::Finish(Box::new(finish)));
        self.phase = Phase::Replied { sketch_sent: None, joined, check: Some(check), tier };
        Step::Continue
    }

    /// Reads a reply that has no summary and names the retired dots, and commits it once it is complete.
    fn read_reply(&mut self, cx: &mut Context<'_, '_, S>) -> Step {
        let Phase::Answered { theirs, plan, incoming, .. } = &mut self.phase else { return Step::Continue };
        if !incoming.may_be_complete() {
            return Step::Continue;
        }

        // The opener's state is that of its summary, and what the Finish adds to it.
        let Some(finish) = &incoming.finish else { return Step::Continue };
        let mut seen = theirs.seen.clone();
        seen.union_with(&finish.since);
        seen.union_with(&finish.since_ahead);

        let check = finish.check;
        let frontier = finish.frontier.clone();
        let whole = *plan == Plan::Whole;
        let mut joined = theirs.received.clone();
        joined.union_with(&finish.since);

        // Keep the dots that the opener had received before it merged the answer. An edit from here that is not among
        // them was unknown to the opener, which is how the merge finds conflicts.
        cx.link.had = Some((self.id, joined.clone()));
        joined.union_with(&self.snapshot.received);

        // The checksum also covers the received dots, as some edits leave no entries, such as the retirement of a
        // replica. So a reply passes the check only against the snapshot for which it was made. For any other snapshot,
        // the frontier in its Finish would be wrong.
        let received_hash = cx.view.sketch.key().set(&joined);
        let conclusion = match incoming.read_reply(&self.snapshot, &seen, received_hash, whole, cx.staged, cx.view) {
            Outcome::Ready(conclusion) => conclusion,
            Outcome::Broken(reason) => return Step::Cancel(reason),
            // A reply without a summary always has a frontier. So this Finish belongs to a reply with one, and has
            // overtaken that summary: wait for it.
            Outcome::Mismatch if frontier.is_empty() => return Step::Continue,
            Outcome::Mismatch => return Step::Diverged,
            Outcome::Wait | Outcome::More { .. } => return Step::Continue,
        };

        // The opener has computed this frontier. Refuse one that is too large, or has dots outside `joined`.
        if !is_frontier(&frontier, &joined, cx.view) {
            return Step::Cancel(CancelReason::OutOfTurn);
        }

        let tier = tier_of(*plan);
        self.commit(conclusion.delta, joined.clone(), frontier, joined, check, tier, cx)
    }

    /// Commits a verified reply that came with a summary of its own, as an answer does. The opener sends that form if
    /// its log can't serve the reply, or a Finish can't list all retired dots. It compares no checksum then, so Done
    /// carries 0.
    fn commit_summarised_reply(
        &mut self,
        theirs: PeerSnapshot,
        conclusion: Conclusion<S>,
        cx: &mut Context<'_, '_, S>,
    ) -> Step {
        let mut joined = theirs.received.clone();
        joined.union_with(&self.snapshot.received);
        let tier = tier_of(theirs.plan);
        self.commit(conclusion.delta, theirs.received, theirs.frontier, joined, 0, tier, cx)
    }

    /// Asks the replica to commit the reply, and waits until that is durable. Done will then carry `check`.
    #[allow(clippy::too_many_arguments, reason = "the parts of one commit")]
    fn commit(
        &mut self,
        delta: S::Delta,
        received: DotSet,
        frontier: DotSet,
        joined: DotSet,
        check: u64,
        tier: RepairTier,
        cx: &mut Context<'_, '_, S>,
    ) -> Step {
        let peer = cx.peer;
        let repair = self.id;
        cx.out.push(RepairAction::Commit { peer, repair, delta, received, frontier });
        self.phase = Phase::Committing { joined, check, tier };
        Step::Continue
    }
}

/// Returns `retired_since` as it is, unless a test has injected the fault that dots which were seen only after the
/// summary go unnamed.
fn retired_to_name<S: Model>(retired_since: DotSet, snapshot: &Snapshot, view: &View<'_, S>) -> DotSet {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::primitives::Fault::RetiredSinceUnnamed) {
        return retired_since.intersection(&snapshot.seen);
    }
    let _ = (snapshot, view);
    retired_since
}
