//! Slots.

use core::time::Duration;

use super::exchange::{Exchange, Step};
use super::{RepairAction, Repairs, View};
use crate::model::Model;
use crate::types::PeerId;
use crate::wire::CancelReason;

/// A peer that was sent everything and says nothing for this long gives way to one that waits.
pub(super) const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// A peer gives way to a newcomer if it has sent less than `BRINGS_BYTES` in a repair that has lasted this long.
const ENDS_WITHIN: Duration = Duration::from_secs(3);
const BRINGS_BYTES: usize = 4_096;

impl<S: Model> Repairs<S> {
    pub(super) fn slots_taken(&self) -> usize {
        self.open.values().filter(|exchange| exchange.has_slot).count()
    }

    /// Whether this peer has lost no slot since its last repair. Only such a peer takes one from a slow peer.
    /// Otherwise slow peers would keep interrupting each other.
    fn is_newcomer(&self, peer: PeerId) -> bool {
        self.links.get(&peer).is_none_or(|link| link.wasted == 0)
    }

    /// Whether a slot is free. If none is, this frees one whose peer is silent or slow although it was sent everything, or
    /// one that was held for `repair_idle_max`. What came of that repair is staged, so the next one goes on from there.
    fn has_room(&mut self, for_newcomer: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        if self.slots_taken() < view.config.limits.repairs_max {
            return true;
        }

        let now = view.now.steady;
        let in_vain = |peer: PeerId, exchange: &Exchange<S>| {
            let drags = now >= exchange.started + ENDS_WITHIN && exchange.brought < BRINGS_BYTES;
            let is_late = now >= exchange.heard + ANSWERS_WITHIN || for_newcomer && drags;
            is_late && exchange.awaits_peer() && !(view.is_sending)(peer)
                || now >= exchange.started + view.config.timing.repair_idle_max
        };

        let held = self.open.iter().filter(|(peer, exchange)| exchange.has_slot && in_vain(**peer, exchange));
        let Some(peer) = held.min_by_key(|(_, exchange)| exchange.heard).map(|(peer, _)| *peer) else { return false };
        if let Some(exchange) = self.open.remove(&peer) {
            self.with(peer, view, out, |work| work.link.wasted += 1);
            self.settle(peer, exchange, Step::Cancels(CancelReason::Busy), view, out);
        }
        true
    }

    /// Whether this peer has a slot now. If not, it waits for one.
    pub(super) fn takes_slot(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        let is_promised = self.favours_oldest && self.waiting.first().is_some_and(|oldest| *oldest != peer);
        if !is_promised && self.has_room(self.is_newcomer(peer), view, out) {
            self.take_turn(peer);
            return true;
        }
        // A reader cannot be greeted when its turn comes. It asks again.
        if !self.waiting.contains(&peer) && !self.links.get(&peer).is_some_and(|link| link.one_way) {
            self.waiting.push(peer);
            self.look_at.get_or_insert(view.now.steady + ANSWERS_WITHIN);
        }
        false
    }

    /// This peer gets a slot. While peers wait, the two rules for the next one alternate.
    fn take_turn(&mut self, peer: PeerId) {
        self.favours_oldest = !self.favours_oldest && !self.waiting.is_empty();
        self.waiting.retain(|other| *other != peer);
    }

    /// Whether somebody waits for a slot.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns a peer that waits for a slot and can have one now: [`open`](Self::open) a repair with it next. Among the newest links, those
    /// that let a slot lie idle come last.
    pub fn next_in_turn(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> Option<PeerId> {
        let for_newcomer = self.waiting.iter().any(|peer| self.is_newcomer(*peer));
        if self.waiting.is_empty() || !self.has_room(for_newcomer, view, out) {
            return None;
        }
        let rank = |peer: &PeerId| {
            let link = self.links.get(peer);
            (link.map_or(0, |link| link.wasted), core::cmp::Reverse((link.map(|link| link.since), *peer)))
        };
        let next = if self.favours_oldest { self.waiting[0] } else { self.waiting.iter().copied().min_by_key(rank)? };
        self.take_turn(next);
        self.turn = Some(next);
        self.turn
    }
}
