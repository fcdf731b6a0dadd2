//! Opening.

use super::exchange::{Exchange, Likeness, Step};
use super::{RepairAction, Repairs, View};
use crate::model::{Model, StateOps as _};
use crate::types::{PeerId, RepairTier};
use crate::wire::{CancelReason, Hello, Message, RepairId};

impl<S: Model> Repairs<S> {
    /// Opens a repair with a peer, unless there is one.
    pub fn open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let resting = self.links.get(&peer).is_some_and(|link| link.is_resting(view.now.steady));
        if resting || self.is_open(peer) {
            return;
        }
        // One that waited for a slot has it from the start.
        let has_slot = self.turn.take() == Some(peer);
        self.greet(peer, has_slot, view, out);
    }

    pub(super) fn greet(&mut self, peer: PeerId, has_slot: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let content = self.content_is_due(view).then(|| view.state.content_digest());
        let repair = self.name();
        // Where there may be no slot for a long answer, the question is one that has a short answer.
        let briefly = self.slots_taken() >= view.config.limits.repairs_max;
        let mut exchange = self.with(peer, view, out, |work| Exchange::open(repair, content, briefly, work));
        // Another peer may have taken the slot since this one got its turn.
        exchange.has_slot = !briefly && (has_slot || faulty!(view.config, SlotBeforeAnswer));
        self.open.insert(peer, exchange);
    }

    /// A hash of the content costs an encoding, so it is told rarely.
    fn content_is_due(&mut self, view: &View<'_, S>) -> bool {
        let last = *self.content_told.get_or_insert(view.now.steady);
        let due = view.now.steady >= last + view.config.timing.content_hash_every;
        if due {
            self.content_told = Some(view.now.steady);
        }
        due
    }

    /// A name that is hardly a peer's, short as it travels with each message.
    fn name(&mut self) -> RepairId {
        // Two bytes on the wire; a step that is odd comes to each of them before it repeats one.
        self.names = self.names.wrapping_add(0x1235) & 0x3fff;
        RepairId(self.names)
    }

    pub(super) fn hello(&mut self, peer: PeerId, hello: Hello, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let repair = hello.repair;
        let cancel = |reason| RepairAction::Send(peer, Message::Cancel { repair, reason });
        // The received hash of an own repair that has drawn the same name.
        let mut namesake = None;
        if let Some(mut exchange) = self.open.remove(&peer) {
            if exchange.id == repair && !exchange.opened_here {
                // Our summary was answered with theirs, or the frame came twice.
                exchange.heard = view.now.steady;
                let step = self.with(peer, view, out, |work| exchange.hello_again(hello, work));
                return self.settle(peer, exchange, step, view, out);
            }
            if exchange.is_unanswered() {
                // Both opened one at the same time. The lower name goes on.
                if exchange.id < repair {
                    self.open.insert(peer, exchange);
                    return out.push(cancel(CancelReason::Superseded));
                }
                out.push(RepairAction::Ended { peer, tier: None });
                namesake = (exchange.id == repair).then(|| exchange.received_hash());
            } else {
                // Whoever says hello anew has given the old one up.
                self.give_up(peer, exchange, view, out);
            }
        }

        if self.with(peer, view, out, |work| work.link.is_over(repair)) {
            return out.push(cancel(CancelReason::OutOfTurn));
        }
        if !self.with(peer, view, out, |work| work.link.hellos.admits(view.now.steady)) {
            return out.push(cancel(CancelReason::Busy));
        }
        if self.with(peer, view, out, |work| work.link.is_resting(view.now.steady)) {
            return out.push(cancel(CancelReason::TooLarge));
        }

        let (mut exchange, likeness) = self.with(peer, view, out, |work| Exchange::greeted(&hello, work));
        if likeness == Likeness::Same {
            return self.settle(peer, exchange, Step::Ends(Some(RepairTier::Same)), view, out);
        }

        if let Some(received_hash) = namesake {
            // Two answers under one name would be taken for one. Only one side tries again: the next names are equal, too.
            self.settle(peer, exchange, Step::Cancels(CancelReason::Superseded), view, out);
            if received_hash < hello.received_hash {
                self.open(peer, view, out);
            }
            return;
        }

        exchange.has_slot = self.takes_slot(peer, view, out);
        if !exchange.has_slot {
            return self.settle(peer, exchange, Step::Cancels(CancelReason::Busy), view, out);
        }

        let step = self.with(peer, view, out, |work| exchange.answer(hello, likeness, work));
        self.settle(peer, exchange, step, view, out);
    }
}
