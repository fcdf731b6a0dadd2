//! Ends repairs: after success, by cancellation from either side, or when the link goes down.
//!
//! A repair that is given up merges nothing. The entries that it has received go to the stage, so that the next
//! repair need not fetch them again.

use super::exchange::{Exchange, Step};
use super::{RepairAction, Repairs, View};
use crate::model::{Model, StateOps as _};
use crate::primitives::{PeerId, Plan};
use crate::wire::{CancelReason, Message};

impl<S: Model> Repairs<S> {
    /// Carries out the result of a step. The exchange was taken out of `open` for that step: it is put back if it
    /// continues, and otherwise ended, cancelled or replaced by a new one.
    pub(super) fn apply_step(
        &mut self,
        peer: PeerId,
        mut exchange: Exchange<S>,
        step: Step,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        debug_assert!(!self.is_open(peer), "the exchange was taken out for its step");
        if !matches!(step, Step::Continue) {
            self.remember_ended(peer, &exchange, view, out);
        }

        match step {
            Step::Continue => {
                self.open.insert(peer, exchange);
            }
            Step::End(tier) => {
                if tier.is_some() {
                    self.with_context(peer, view, out, |cx| cx.link.succeed());
                }
                out.push(RepairAction::Ended { peer, tier });

                // Drop the staged entries that are in the state by now, but not while a transfer waits to be merged. A
                // transfer of a whole state also brings entries that are here already, and the repair that merges it
                // expects them in the stage.
                if !self.is_stage_needed() {
                    self.staged.drop_seen(view.state.seen(), out);
                }
            }
            Step::Restart => {
                out.push(RepairAction::Send(
                    peer,
                    Message::Cancel { repair: exchange.id, reason: CancelReason::Superseded },
                ));
                self.give_up(peer, exchange, view, out);
                self.open(peer, view, out);
            }
            Step::Cancel(reason) => {
                let repair = exchange.id;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                self.give_up(peer, exchange, view, out);
                if reason == CancelReason::TooLarge {
                    self.pause_after_too_large(peer, view, out);
                }
            }
            Step::CancelledByPeer(reason) => {
                let permit = exchange.permit.take();
                let started = exchange.started;
                let bytes_received = exchange.bytes_received;
                let is_staged = self.give_up(peer, exchange, view, out);
                match reason {
                    // A large repair comes in parts, so open another for the next part. It inherits the permit, and also
                    // the start time and the byte count, by which a slow peer can lose that permit.
                    CancelReason::Partial if is_staged => {
                        self.send_hello(peer, permit, view, out);
                        if let Some(next) = self.open.get_mut(&peer) {
                            next.started = started;
                            next.bytes_received = bytes_received;
                        }
                    }

                    // If the part could not be staged, the next repair would bring the same one again, without end.
                    CancelReason::Partial | CancelReason::TooLarge => self.pause_after_too_large(peer, view, out),
                    _ => {}
                }
            }
            Step::Diverged => {
                let was_whole = exchange.is_whole();
                let repair = exchange.id;
                out.push(RepairAction::Diverged { peer });
                let reason = CancelReason::Incomplete;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                out.push(RepairAction::Ended { peer, tier: None });

                // A checksum was wrong. Retry with the whole state, unless that has just failed. The sketch may have
                // decoded wrongly, so later sketches hash with another key, salted by this repair's id. `| 1` avoids
                // the salt 0, which means the usual key.
                self.with_context(peer, view, out, |cx| {
                    cx.link.salt = repair.0 | 1;
                    cx.link.min_plan = if was_whole { Plan::Ask } else { Plan::Whole };
                });
                if !was_whole {
                    self.open(peer, view, out);
                }
            }
        }
    }

    /// Remembers the id of a repair that the peer opened, so that a duplicate of its Hello is not answered again.
    fn remember_ended(
        &mut self,
        peer: PeerId,
        exchange: &Exchange<S>,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        if !exchange.opened_here {
            self.with_context(peer, view, out, |cx| cx.link.end(exchange.id));
        }
    }

    /// Ends a repair without a result, and stages the entries that it has received. Returns false if another repair
    /// would get no further, for instance because the stage has no room for them.
    pub(super) fn give_up(
        &mut self,
        peer: PeerId,
        exchange: Exchange<S>,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) -> bool {
        let is_staged = if exchange.taken().is_some() {
            // A transfer puts its entries straight into the stage.
            self.staged.save(out);
            true
        } else {
            let (entries, bytes) = exchange.into_entries(view.state.data_type());
            self.staged.keep(entries, bytes, view, out)
        };
        out.push(RepairAction::Ended { peer, tier: None });
        is_staged
    }

    /// Suspends repairs with this peer for a while because they exceed a limit, and tells the replica.
    fn pause_after_too_large(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let until = view.now.steady + view.config.timing.staged_for;
        self.with_context(peer, view, out, |cx| cx.link.rest(until));
        out.push(RepairAction::TooLarge { peer });
    }

    /// Gives up the repair with this peer, if there is one; what came is staged. What is remembered of the link stays.
    pub(crate) fn drop_open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.remember_ended(peer, &exchange, view, out);
            self.give_up(peer, exchange, view, out);
        }
    }

    /// Gives up the repair because the log could not serve the records that it asked for. The next one does without the
    /// log.
    pub(crate) fn log_failed(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.with_context(peer, view, out, |cx| cx.link.min_plan = Plan::Sketch);
            self.apply_step(peer, exchange, Step::Cancel(CancelReason::Incomplete), view, out);
        }
    }

    /// Ends the repair on a link that is down, stages its entries, and forgets the link.
    pub(crate) fn peer_down(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.give_up(peer, exchange, view, out);
        }
        self.links.remove(&peer);
        self.waiting.retain(|other| *other != peer);
    }
}
