//! Limits how many repairs run at once, and decides which waiting peer is next.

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
/// The least that a peer must have sent after `ENDS_WITHIN` to keep its permit.
const BRINGS_BYTES: usize = 4_096;

/// A repair's leave to buffer entries. There are `repairs_max` of them, because each repair may buffer many.
///
/// A repair takes one when the peer answers, so a peer that never does costs only a Hello. A peer that finds all taken
/// waits, and hears a Hello when its turn comes. While peers wait, a silent or slow one can lose its permit.
///
/// Every second permit goes to the newest link, so that a crowd of idle peers does not delay a newcomer for long. The
/// others go to the peer that has waited longest, so that a steady flow of new links shuts nobody out.
#[derive(Clone, Debug)]
pub(super) struct Permit;

impl<S: Model> Repairs<S> {
    pub(super) fn permits_taken(&self) -> usize {
        self.open.values().filter(|exchange| exchange.permit.is_some()).count()
    }

    /// Returns whether this peer has lost no permit since its last successful repair. Only such a peer takes one from a
    /// slow peer. Otherwise slow peers would keep interrupting each other.
    fn is_newcomer(&self, peer: PeerId) -> bool {
        self.links.get(&peer).is_none_or(|link| link.permits_wasted == 0)
    }

    /// Returns whether a permit is free, after freeing one if necessary and possible.
    ///
    /// A repair is cancelled for that if its peer is silent although it was sent everything, or slow while the permit is
    /// `for_newcomer`, or if it has lasted for `repair_idle_max`. Its entries are staged, so the next repair goes on
    /// from there.
    fn make_room(&mut self, for_newcomer: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        if self.permits_taken() < view.config.limits.repairs_max {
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

        // The peer that has been silent longest loses its permit.
        let evictable =
            self.open.iter().filter(|(peer, exchange)| exchange.permit.is_some() && is_evictable(**peer, exchange));
        let Some(peer) = evictable.min_by_key(|(_, exchange)| exchange.heard).map(|(peer, _)| *peer) else {
            return false;
        };
        if let Some(exchange) = self.open.remove(&peer) {
            self.with_context(peer, view, out, |cx| cx.link.permits_wasted += 1);
            self.apply_step(peer, exchange, Step::Cancel(CancelReason::Busy), view, out);
        }
        true
    }

    /// Returns a permit if this peer gets one now. If not, it joins the queue.
    pub(super) fn try_take_permit(
        &mut self,
        peer: PeerId,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) -> Option<Permit> {
        // If it is the turn of the peer that has waited longest, no other peer may overtake it.
        let is_promised = self.favours_oldest && self.waiting.first().is_some_and(|oldest| *oldest != peer);
        if !is_promised && self.make_room(self.is_newcomer(peer), view, out) {
            return Some(self.grant_permit(peer));
        }

        // A peer on a one-way link cannot be sent a Hello when its turn comes. It asks again.
        if !self.waiting.contains(&peer) && !self.links.get(&peer).is_some_and(|link| link.one_way) {
            self.waiting.push(peer);
            self.recheck_permits_at.get_or_insert(view.now.steady + ANSWERS_WITHIN);
        }
        None
    }

    /// Takes a peer out of the queue, and returns its permit. While peers wait, the two rules for the next one alternate.
    fn grant_permit(&mut self, peer: PeerId) -> Permit {
        self.favours_oldest = !self.favours_oldest && !self.waiting.is_empty();
        self.waiting.retain(|other| *other != peer);
        Permit
    }

    /// Returns whether any peer waits for a permit.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns a peer that waits for a permit and can have one now: [`open`](Self::open) a repair with it next. Among the
    /// newest links, those that let a permit lie idle come last.
    pub(crate) fn next_in_turn(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> Option<PeerId> {
        let for_newcomer = self.waiting.iter().any(|peer| self.is_newcomer(*peer));
        if self.waiting.is_empty() || !self.make_room(for_newcomer, view, out) {
            return None;
        }

        // The lowest rank wins: the fewest wasted permits, and then the newest link.
        let rank = |peer: &PeerId| {
            let link = self.links.get(peer);
            (link.map_or(0, |link| link.permits_wasted), core::cmp::Reverse((link.map(|link| link.since), *peer)))
        };
        let next = if self.favours_oldest { self.waiting[0] } else { self.waiting.iter().copied().min_by_key(rank)? };
        self.turn = Some((next, self.grant_permit(next)));
        Some(next)
    }
}
