//! Limits how many repairs run at once, and decides which waiting peer is next.
//!
//! A running repair may buffer many entries, so it needs one of `repairs_max` *slots*. A peer that finds them all taken
//! waits in a queue. While peers wait, a slot can be taken from a peer that is silent or slow. Slots go in turn to the
//! newest link and to the peer that has waited longest.

use core::time::Duration;

use super::exchange::{Exchange, Step};
use super::{RepairAction, Repairs, View};
use crate::model::Model;
use crate::primitives::PeerId;
use crate::wire::CancelReason;

/// A peer that was sent everything and says nothing for this long gives way to one that waits.
pub(super) const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// A peer gives way to a newcomer if it has sent less than `BRINGS_BYTES` in a repair that has lasted this long.
const ENDS_WITHIN: Duration = Duration::from_secs(3);
/// The least that a peer must have sent after `ENDS_WITHIN` to keep its slot.
const BRINGS_BYTES: usize = 4_096;

impl<S: Model> Repairs<S> {
    pub(super) fn slots_taken(&self) -> usize {
        self.open.values().filter(|exchange| exchange.has_slot).count()
    }

    /// Returns whether this peer has lost no slot since its last successful repair. Only such a peer takes one from a
    /// slow peer. Otherwise slow peers would keep interrupting each other.
    fn is_newcomer(&self, peer: PeerId) -> bool {
        self.links.get(&peer).is_none_or(|link| link.slots_wasted == 0)
    }

    /// Returns whether a slot is free, after freeing one if necessary and possible.
    ///
    /// A repair is cancelled for that if its peer is silent although it was sent everything, or slow while the slot is
    /// `for_newcomer`, or if it has lasted for `repair_idle_max`. Its entries are staged, so the next repair goes on
    /// from there.
    fn make_room(&mut self, for_newcomer: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        if self.slots_taken() < view.config.limits.repairs_max {
            return true;
        }

        let now = view.now.steady;
        let is_evictable = |peer: PeerId, exchange: &Exchange<S>| {
            let is_slow = now >= exchange.started + ENDS_WITHIN && exchange.bytes_received < BRINGS_BYTES;
            let is_late = now >= exchange.heard + ANSWERS_WITHIN || for_newcomer && is_slow;

            // Do not blame the peer while the repair waits for the disk here, or frames to the peer are still queued.
            is_late && exchange.awaits_peer() && !(view.is_sending)(peer)
                || now >= exchange.started + view.config.timing.repair_idle_max
        };

        // The peer that has been silent longest loses its slot.
        let evictable = self.open.iter().filter(|(peer, exchange)| exchange.has_slot && is_evictable(**peer, exchange));
        let Some(peer) = evictable.min_by_key(|(_, exchange)| exchange.heard).map(|(peer, _)| *peer) else {
            return false;
        };
        if let Some(exchange) = self.open.remove(&peer) {
            self.with_context(peer, view, out, |cx| cx.link.slots_wasted += 1);
            self.apply_step(peer, exchange, Step::Cancel(CancelReason::Busy), view, out);
        }
        true
    }

    /// Returns whether this peer gets a slot now. If not, it joins the queue.
    pub(super) fn try_take_slot(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        // If it is the turn of the peer that has waited longest, no other peer may overtake it.
        let is_promised = self.favours_oldest && self.waiting.first().is_some_and(|oldest| *oldest != peer);
        if !is_promised && self.make_room(self.is_newcomer(peer), view, out) {
            self.note_slot_granted(peer);
            return true;
        }

        // A peer on a one-way link cannot be sent a Hello when its turn comes. It asks again.
        if !self.waiting.contains(&peer) && !self.links.get(&peer).is_some_and(|link| link.one_way) {
            self.waiting.push(peer);
            self.recheck_slots_at.get_or_insert(view.now.steady + ANSWERS_WITHIN);
        }
        false
    }

    /// Takes a peer that gets a slot out of the queue. While peers wait, the two rules for the next slot alternate.
    fn note_slot_granted(&mut self, peer: PeerId) {
        self.favours_oldest = !self.favours_oldest && !self.waiting.is_empty();
        self.waiting.retain(|other| *other != peer);
    }

    /// Returns whether any peer waits for a slot.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns a peer that waits for a slot and can have one now: [`open`](Self::open) a repair with it next. Among the
    /// newest links, those that let a slot lie idle come last.
    pub fn next_in_turn(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> Option<PeerId> {
        let for_newcomer = self.waiting.iter().any(|peer| self.is_newcomer(*peer));
        if self.waiting.is_empty() || !self.make_room(for_newcomer, view, out) {
            return None;
        }

        // The lowest rank wins: the fewest wasted slots, and then the newest link.
        let rank = |peer: &PeerId| {
            let link = self.links.get(peer);
            (link.map_or(0, |link| link.slots_wasted), core::cmp::Reverse((link.map(|link| link.since), *peer)))
        };
        let next = if self.favours_oldest { self.waiting[0] } else { self.waiting.iter().copied().min_by_key(rank)? };
        self.note_slot_granted(next);
        self.turn = Some(next);
        self.turn
    }
}
