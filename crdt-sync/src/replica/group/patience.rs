//! Tells a record that is late from one that is lost.
//!
//! While the link that pushes a writer's records keeps bringing new ones, a missing record is most likely queued behind them. To
//! ask another peer for it would double the load just when the group is slow.

use core::time::Duration;

use crdt_core::clocks::DotSet;

use crate::primitives::few::Few;
use crate::primitives::{PeerId, Steady};
use crate::replica::delivery::routes::Routes;
use crate::replica::view::View;

/// After this, a record is asked for even if its link is busy.
const PATIENCE: Duration = Duration::from_secs(1);

/// The recent activity of the links, and the missing dots that are excused by it.
#[derive(Default)]
pub(crate) struct Patience {
    /// When each link to a member last pushed a new record.
    pushed_at: Few<PeerId, Steady>,
    /// The dots that have been late for longest, and since when.
    oldest: DotSet,
    since: Steady,
}

impl Patience {
    /// Notes that this link has just pushed a new record.
    pub(crate) fn note_push(&mut self, link: PeerId, now: Steady) {
        self.pushed_at.insert(link, now);
    }

    pub(super) fn forget(&mut self, link: PeerId) {
        self.pushed_at.remove(&link);
    }

    /// Returns the missing dots that are not to be requested yet, as their route is busy and will probably bring them.
    /// The oldest ones are excused for at most [`PATIENCE`].
    pub(crate) fn late(&mut self, view: &View<'_>, routes: &Routes, missing: &DotSet, now: Steady) -> DotSet {
        let is_busy = |link| self.pushed_at.get(&link).is_some_and(|at| now - *at < view.config.timing.want_after);
        let mut late = DotSet::new();
        for (writer, first, last) in missing.runs() {
            let route = routes.get(writer).filter(|route| is_busy(*route)).and_then(|route| view.peers.get(&route));
            // `acked` is what the peer has sent or announced. It announces only what it does not push. So if it has
            // named a dot of this run or a later one, the run is not on its way.
            if route.is_some_and(|peer| peer.acked.last(writer) < first) {
                late.insert_run(writer, first, last);
            }
        }

        // One timer runs for the dots that are late now. When all of them have come, it restarts for the next ones.
        self.oldest = self.oldest.intersection(&late);
        if self.oldest.is_empty() {
            self.oldest.clone_from(&late);
            self.since = now;
        }
        if now - self.since < PATIENCE { late } else { late.difference(&self.oldest) }
    }
}
