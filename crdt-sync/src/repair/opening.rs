//! Opens repairs: sends the Hello that begins one, and decides how to answer the Hello of a peer.
//!
//! A Hello has the id of the repair and hashes of the opener's state, so equal replicas need only one answer. Otherwise
//! the repair needs a [`Permit`]. There is one repair per peer at a time: if both sides open one at once,
//! the lower id goes on.

use super::exchange::{Comparison, Exchange, Step};
use super::permits::Permit;
use super::{RepairAction, Repairs, View};
use crate::model::{Model, StateOps as _};
use crate::primitives::{PeerId, RepairTier};
use crate::wire::{CancelReason, Hello, Message, RepairId};

impl<S: Model> Repairs<S> {
    /// Opens a repair with a peer, unless there is one.
    pub(crate) fn open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let resting = self.links.get(&peer).is_some_and(|link| link.is_resting(view.now.steady));
        if resting || self.is_open(peer) {
            return;
        }

        // A peer that has waited for a permit has it from the start.
        let permit = match self.turn.take() {
            Some((next, permit)) if next == peer => Some(permit),
            _ => None,
        };
        self.send_hello(peer, permit, view, out);
    }

    /// Begins a repair under a new id and sends its Hello. `permit` is one that was reserved for it.
    pub(super) fn send_hello(
        &mut self,
        peer: PeerId,
        permit: Option<Permit>,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        debug_assert!(!self.is_open(peer), "there is one repair with a peer at a time");
        let content = self.take_content_hash_turn(view).then(|| view.state.content_digest());
        let repair = self.next_id();

        // The peer answers a summary with its entries, which need a permit here. So while all permits are taken, the Hello
        // has no summary, and gets only a short answer.
        let without_summary = self.permits_taken() >= view.config.limits.repairs_max;
        let mut exchange =
            self.with_context(peer, view, out, |cx| Exchange::open(repair, content, without_summary, cx));
        // Another peer may have taken the permit since this one got its turn.
        if !without_summary {
            exchange.permit = if faulty!(view.config, PermitBeforeAnswer) { Some(Permit) } else { permit };
        }
        self.open.insert(peer, exchange);
    }

    /// Returns whether this Hello is to carry a hash of the content, and if so restarts the interval. The other hashes
    /// cover only dots, so this one alone reveals different data under the same dots. It costs an encoding of the whole
    /// state, so it is sent rarely.
    fn take_content_hash_turn(&mut self, view: &View<'_, S>) -> bool {
        let last = *self.content_hash_sent_at.get_or_insert(view.now.steady);
        let due = view.now.steady >= last + view.config.timing.content_hash_every;
        if due {
            self.content_hash_sent_at = Some(view.now.steady);
        }
        due
    }

    /// Returns the id for a new repair. It is unlikely to be a peer's, and short because it travels with each message.
    fn next_id(&mut self) -> RepairId {
        // Fourteen bits take two bytes on the wire. An odd step reaches each value before it repeats one.
        self.last_id = self.last_id.wrapping_add(0x1235) & 0x3fff;
        RepairId(self.last_id)
    }

    /// Handles a peer's Hello: resolves a clash with the repair that is open, and then declines it, ends it because
    /// both sides are equal, or takes a permit and answers it.
    pub(super) fn handle_hello(
        &mut self,
        peer: PeerId,
        hello: Hello,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        let repair = hello.repair;
        let cancel = |reason| RepairAction::Send(peer, Message::Cancel { repair, reason });

        // If a repair that was opened here has drawn the same id, this is its hash of the received dots.
        let mut colliding_hash = None;
        if let Some(mut exchange) = self.open.remove(&peer) {
            if exchange.id == repair && !exchange.opened_here {
                // The peer repeats its Hello with the summary that this side has asked for, or the frame came twice.
                exchange.heard = view.now.steady;
                let step = self.with_context(peer, view, out, |cx| exchange.answer_summary(hello, cx));
                return self.apply_step(peer, exchange, step, view, out);
            }
            if exchange.is_unanswered() {
                // Both opened one at the same time. The lower id goes on.
                if exchange.id < repair {
                    self.open.insert(peer, exchange);
                    return out.push(cancel(CancelReason::Superseded));
                }
                out.push(RepairAction::Ended { peer, tier: None });
                colliding_hash = (exchange.id == repair).then(|| exchange.received_hash());
            } else {
                // A peer that sends a new Hello has given up its earlier repair.
                self.give_up(peer, exchange, view, out);
            }
        }

        // Decline a Hello that repeats a finished repair, comes too often, or comes during the pause after a repair
        // that was too large.
        if self.with_context(peer, view, out, |cx| cx.link.is_over(repair)) {
            return out.push(cancel(CancelReason::OutOfTurn));
        }
        if !self.with_context(peer, view, out, |cx| cx.link.hellos.admits(view.now.steady)) {
            return out.push(cancel(CancelReason::Busy));
        }
        if self.with_context(peer, view, out, |cx| cx.link.is_resting(view.now.steady)) {
            return out.push(cancel(CancelReason::TooLarge));
        }

        let (mut exchange, comparison) = self.with_context(peer, view, out, |cx| Exchange::on_hello(&hello, cx));
        if comparison == Comparison::Same {
            return self.apply_step(peer, exchange, Step::End(Some(RepairTier::Same)), view, out);
        }

        if let Some(received_hash) = colliding_hash {
            // Both sides have opened a repair under the same id, and their two answers would be taken for one. So both
            // cancel. Only the side with the lower hash retries, as their next ids would be equal again.
            self.apply_step(peer, exchange, Step::Cancel(CancelReason::Superseded), view, out);
            if received_hash < hello.received_hash {
                self.open(peer, view, out);
            }
            return;
        }

        exchange.permit = self.try_take_permit(peer, view, out);
        if exchange.permit.is_none() {
            return self.apply_step(peer, exchange, Step::Cancel(CancelReason::Busy), view, out);
        }

        let step = self.with_context(peer, view, out, |cx| exchange.answer(hello, comparison, cx));
        self.apply_step(peer, exchange, step, view, out);
    }
}
