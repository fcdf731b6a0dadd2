//! Tracks the dots that exist elsewhere and are missing here.
//!
//! Most are on their way along another path. So the replica looks at intervals, and requests only those that were
//! already missing at the previous look, from a peer that claims to have them. After several vain looks, it opens a
//! repair.

use core::time::Duration;

use crdt_core::clocks::DotSet;

use crate::primitives::{Now, PeerId, Steady};
use crate::replica::view::View;

/// Looks for one gap in a row after which a repair is opened instead of asking on.
const LOOKS_MAX: usize = 4;

/// If peers name more runs between two looks, the next one goes through all that they have said.
const CLAIMED_RUNS_MAX: usize = 1_024;

/// Dots that exist elsewhere and are missing here.
#[derive(Default)]
pub(crate) struct Gaps {
    /// Dots that peers said to have since it was last looked, as far as they were missing then.
    heard: DotSet,
    /// At least those that a peer has said to have, and that are missing.
    claimed: DotSet,
    /// How many runs were heard of since `claimed` was last cut down. It is incomplete if they are too many.
    claimed_runs: usize,
    /// Those that were already missing at the last look.
    overdue: DotSet,
    due: Option<Steady>,
    /// How often in a row a look found some of the same.
    looks: usize,
}

impl Gaps {
    pub(crate) fn due(&self) -> Option<Steady> {
        self.due
    }

    /// Notes that these dots exist, and may be missing.
    pub(crate) fn hear(&mut self, dots: &DotSet) {
        self.heard.union_with(dots);
        self.claimed_runs = self.claimed_runs.saturating_add(dots.run_count());
        if self.claimed_runs <= CLAIMED_RUNS_MAX {
            self.claimed.union_with(dots);
        }
    }

    /// Notes that these dots are no longer here. Peers may have claimed them while they were.
    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        self.claimed.union_with(dots);
    }

    /// Returns the missing dots that peers have claimed, on the links for which `counts` is true. The claims of other
    /// peers are kept for later.
    pub(crate) fn claimed(&mut self, view: &View<'_>, counts: &dyn Fn(PeerId) -> bool) -> DotSet {
        // `self.claimed` holds each missing dot that any peer has claimed, unless it has overflowed. Intersecting it
        // with all that a peer has (`acked`) is cheaper than comparing that with all that is here. It is rebuilt on the
        // way.
        let is_complete = core::mem::take(&mut self.claimed_runs) <= CLAIMED_RUNS_MAX;
        let missing = core::mem::take(&mut self.claimed).difference(view.received);
        let mut wanted = DotSet::new();
        view.visit_near_peers(|link, peer| {
            let of_peer =
                if is_complete { peer.acked.intersection(&missing) } else { peer.acked.difference(view.received) };
            self.claimed.union_with(&of_peer);
            if counts(link) {
                wanted.union_with(&of_peer);
            }
        });
        wanted
    }

    /// Returns whether the timer may have to be started: it does not run, and a record is parked or a missing dot was
    /// heard of since the last call. This saves most passes over all links.
    pub(crate) fn take_wait_needed(&mut self, received: &DotSet, has_parked: bool) -> bool {
        let heard = core::mem::take(&mut self.heard);
        self.due.is_none() && (has_parked || !heard.is_subset(received))
    }

    /// Plans the next look for the time `until`, at which those of `missing` that are still missing are requested. If
    /// nothing is missing, it stops the timer.
    pub(crate) fn wait_for(&mut self, missing: DotSet, until: Steady) {
        self.due = (!missing.is_empty()).then_some(until);
        self.overdue = missing;
    }

    /// Exempts these dots from being requested at the next look, as they are most likely on their way.
    #[cfg(feature = "drive")]
    pub(crate) fn excuse(&mut self, dots: &DotSet) {
        self.overdue.subtract(dots);
    }

    /// Takes a look, and plans the next one. Returns the dots that have been missing since the last look, and whether
    /// it is time for a repair.
    pub(crate) fn take_overdue(&mut self, view: &View<'_>, missing: &DotSet, now: Now) -> (DotSet, bool) {
        let wanted = self.overdue.intersection(missing);
        let needs_repair = !wanted.is_empty() && self.looks >= LOOKS_MAX;
        self.looks = if wanted.is_empty() || needs_repair { 0 } else { self.looks + 1 };

        // The wait doubles with each vain look.
        let wait = view.config.timing.want_next_after * (1 << self.looks);
        let wait = if view.has_far_links() { wait.max(want_after(view)) } else { wait };
        self.wait_for(missing.clone(), now.steady + wait);
        (wanted, needs_repair)
    }

    /// Divides the `wanted` dots among the peers: each dot goes to one that has it, and another peer comes first at
    /// each look. `parked` are the dots of records that wait for their causes, and `needs` those that calls wait for.
    pub(crate) fn assign_requests(
        &self,
        view: &View<'_>,
        mut wanted: DotSet,
        parked: &DotSet,
        needs: &DotSet,
    ) -> Vec<(PeerId, DotSet)> {
        // Rotate the near peers by the number of vain looks. A peer's `acked` is the dots that it has claimed.
        let holders = view.partners(|_, peer| peer.is_near());
        let turn = self.looks % holders.len().max(1);
        let in_turn = (turn..turn + holders.len()).map(|index| holders[index % holders.len()]);
        let holders = in_turn.filter_map(|link| Some((link, view.peers.get(&link)?)));
        let mut unclaimed = holders.clone().fold(wanted.clone(), |left, (_, peer)| left.difference(&peer.acked));

        // A call may wait for dots that no peer has claimed yet. They are requested from the first peer in turn, which
        // may have them all the same.
        let mut needed = needs.intersection(&unclaimed);
        let mut parts = Vec::new();
        for (holder, peer) in holders {
            let mut part = wanted.intersection(&peer.acked);
            part.union_with(&core::mem::take(&mut needed));
            if !peer.acked.is_disjoint(parked) {
                // A peer that has a parked record also has its causes, even if nobody has claimed those.
                part.union_with(&core::mem::take(&mut unclaimed));
            }
            let part = first_runs(&part, view.config.limits.want_runs_max);
            if !part.is_empty() {
                wanted = wanted.difference(&part);
                parts.push((holder, part));
            }
        }
        parts
    }
}

/// Returns how long a dot has to be missing before it is requested. That is longer in a large group, where an edit
/// takes several hops.
pub(crate) fn want_after(view: &View<'_>) -> Duration {
    let wait = view.config.timing.want_after;
    if view.has_far_links() { wait.saturating_mul(5) / 2 } else { wait }
}

/// At most so many runs of a set.
fn first_runs(dots: &DotSet, runs_max: usize) -> DotSet {
    let mut first = DotSet::new();
    for (replica, from, to) in dots.runs().take(runs_max) {
        first.insert_run(replica, from, to);
    }
    first
}
