//! Ending.

use super::exchange::{Exchange, Step};
use super::{RepairAction, Repairs, View};
use crate::model::{Model, StateOps as _};
use crate::types::{PeerId, Plan};
use crate::wire::{CancelReason, Message};

impl<S: Model> Repairs<S> {
    /// Goes on with an exchange, or ends it.
    pub(super) fn settle(
        &mut self,
        peer: PeerId,
        exchange: Exchange<S>,
        step: Step,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        if !matches!(step, Step::Goes) {
            self.note_over(peer, &exchange, view, out);
        }
        match step {
            Step::Goes => {
                self.open.insert(peer, exchange);
            }
            Step::Ends(tier) => {
                if tier.is_some() {
                    self.with(peer, view, out, |work| work.link.succeed());
                }
                out.push(RepairAction::Ended { peer, tier });
                // The transfer of a whole state also brings entries that are here.
                if !self.is_stage_needed() {
                    self.staged.drop_seen(view.state.seen(), out);
                }
            }
            Step::Restarts => {
                out.push(RepairAction::Send(
                    peer,
                    Message::Cancel { repair: exchange.id, reason: CancelReason::Superseded },
                ));
                self.give_up(peer, exchange, view, out);
                self.open(peer, view, out);
            }
            Step::Cancels(reason) => {
                let repair = exchange.id;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                self.give_up(peer, exchange, view, out);
                if reason == CancelReason::TooLarge {
                    self.rest(peer, view, out);
                }
            }
            Step::Cancelled(reason) => {
                let has_slot = exchange.has_slot;
                let started = exchange.started;
                let brought = exchange.brought;
                let kept = self.give_up(peer, exchange, view, out);
                match reason {
                    // One large repair in several parts.
                    CancelReason::Partial if kept => {
                        self.greet(peer, has_slot, view, out);
                        if let Some(next) = self.open.get_mut(&peer) {
                            next.started = started;
                            next.brought = brought;
                        }
                    }
                    // The next one would bring the same part again, and so for ever.
                    CancelReason::Partial | CancelReason::TooLarge => self.rest(peer, view, out),
                    _ => {}
                }
            }
            Step::Diverges => {
                let was_whole = exchange.is_whole();
                let repair = exchange.id;
                out.push(RepairAction::Diverged { peer });
                let reason = CancelReason::Incomplete;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                out.push(RepairAction::Ended { peer, tier: None });
                self.with(peer, view, out, |work| {
                    work.link.salt = repair.0 | 1;
                    work.link.least = if was_whole { Plan::Ask } else { Plan::Whole };
                });
                if !was_whole {
                    self.open(peer, view, out);
                }
            }
        }
    }

    fn note_over(&mut self, peer: PeerId, exchange: &Exchange<S>, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if !exchange.opened_here {
            self.with(peer, view, out, |work| work.link.end(exchange.id));
        }
    }

    /// Whether there was room for what came.
    pub(super) fn give_up(
        &mut self,
        peer: PeerId,
        exchange: Exchange<S>,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) -> bool {
        let kept = if exchange.taken().is_some() {
            self.staged.save(out);
            true
        } else {
            let (entries, bytes) = exchange.into_entries(view.state.data_type());
            self.staged.keep(entries, bytes, view, out)
        };
        out.push(RepairAction::Ended { peer, tier: None });
        kept
    }

    /// Tries none with this peer for a while.
    fn rest(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let until = view.now.steady + view.config.timing.staged_for;
        self.with(peer, view, out, |work| work.link.rest(until));
        out.push(RepairAction::TooLarge { peer });
    }

    /// Gives up the repair with this peer, if there is one; what came is staged. What is remembered of the link stays.
    pub fn drop_open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.note_over(peer, &exchange, view, out);
            self.give_up(peer, exchange, view, out);
        }
    }

    /// The log could not serve what it was asked for: this repair is given up, and the next one does without it.
    pub fn log_failed(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.with(peer, view, out, |work| work.link.least = Plan::Sketch);
            self.settle(peer, exchange, Step::Cancels(CancelReason::Incomplete), view, out);
        }
    }

    /// A link is down: its repair is over, and what came is staged.
    pub fn peer_down(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.give_up(peer, exchange, view, out);
        }
        self.links.remove(&peer);
        self.waiting.retain(|other| *other != peer);
    }
}
