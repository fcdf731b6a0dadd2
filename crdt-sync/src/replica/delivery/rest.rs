//! When periodic repairs may pause. They are nearly all that an idle document costs a server.

use core::time::Duration;

use crate::primitives::{LinkKind, Now, RepairTier, Steady};
use crate::replica::links::peer::Peer;
use crate::replica::view::View;
use crate::wire::{Stats, Tier};

/// Resting links are still compared this often, which finds damage.
const REST: Duration = Duration::from_mins(5);

#[derive(Clone, Copy, Default)]
pub(crate) struct Rest {
    /// As of the last round.
    activity: (u64, usize),
    /// The end of the rest, if nothing has happened since the round before the last.
    until: Option<Steady>,
    /// All links rest, so rounds need no timer.
    is_asleep: bool,
}

impl Rest {
    /// Returns when a round that is `planned` for this time has to run. While all links rest, that is the end of the
    /// rest.
    pub(super) fn due(&self, planned: Steady, view: &View<'_>, stats: &Stats) -> Steady {
        match self.until {
            Some(until) if self.is_asleep && self.activity == activity(view, stats) => until.max(planned),
            _ => planned,
        }
    }

    /// Begins a round, and decides whether links rest. Returns false if it only ends a sleep: a repair would race the
    /// edit that has ended it.
    pub(crate) fn begin(&mut self, view: &View<'_>, stats: &Stats, now: Now) -> bool {
        let is_quiet = self.activity == activity(view, stats);
        if !is_quiet && core::mem::take(&mut self.is_asleep) {
            return false;
        }
        self.activity = activity(view, stats);
        self.until = Some(self.until.unwrap_or(now.steady + REST)).filter(|until| is_quiet && now.steady < *until);
        self.is_asleep =
            view.peers.values().next().is_some() && view.peers.values().all(|peer| self.spares(view, peer));
        true
    }

    /// Returns whether this round leaves a peer out.
    pub(crate) fn spares(&self, view: &View<'_>, peer: &Peer) -> bool {
        let is_in_step = || peer.only_reads() || peer.is_repaired && !peer.behind && peer.acked == *view.received;
        self.until.is_some() && peer.may_rest && peer.kind == LinkKind::Stream && is_in_step()
    }
}

/// Returns a fingerprint that changes with everything that could call for a repair: a count of events, and that of the
/// links.
fn activity(view: &View<'_>, stats: &Stats) -> (u64, usize) {
    let pushes = stats.sent_by(Tier::Push).messages + stats.received_by(Tier::Push).messages;
    let repairs = stats.repairs.iter().sum::<u64>() - stats.repairs_by(RepairTier::Same) + stats.repairs_failed;
    let losses = stats.pushes_dropped + stats.parked_dropped + stats.frames_too_large + stats.frames_refused;
    (pushes + repairs + losses, view.peers.len())
}
