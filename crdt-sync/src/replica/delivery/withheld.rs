//! Tracks the clients whose messages were withheld, as they name dots that only a server may bring: those of voters and
//! commits. Once such a dot has arrived, a repair with the client makes up for its message.

use core::time::Duration;
use std::collections::VecDeque;

use crdt_core::clocks::{Dot, DotSet};

use crate::primitives::few::Few;
use crate::primitives::{Event, Now, PeerId, Steady};
use crate::replica::view::View;

/// Servers have had this long to bring a dot before the application hears that a client waits for it.
const REPORT_AFTER: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Withheld {
    waits: Few<PeerId, Wait>,
}

struct Wait {
    /// One of those that it has named. The repair shows whether more are missing.
    dot: Dot,
    /// `None` once it was reported.
    report_at: Option<Steady>,
}

impl Withheld {
    pub(super) fn due(&self) -> Option<Steady> {
        self.waits.values().filter_map(|wait| wait.report_at).min()
    }

    /// Returns the links of the clients whose messages were withheld, and that wait for a server to bring a dot.
    pub(crate) fn links(&self) -> Vec<PeerId> {
        self.waits.iter().map(|(link, _)| *link).collect()
    }

    /// Notes that a writer waits for these dots. Returns false if there are none.
    pub(crate) fn withhold(&mut self, from: PeerId, dots: DotSet, now: Now) -> bool {
        let Some(dot) = dots.runs().last().and_then(|(id, _, last)| Dot::new(id, last)) else { return false };
        self.waits.get_or_insert_with(from, || Wait { dot, report_at: Some(now.steady + REPORT_AFTER) });
        true
    }

    /// Returns true if the dots of this writer have arrived. Reports it if it has waited for long.
    pub(crate) fn look(&mut self, view: &View<'_>, events: &mut VecDeque<Event>, peer: PeerId, now: Now) -> bool {
        let Some(mut wait) = self.waits.remove(&peer) else { return false };
        if !view.peers.contains_key(&peer) {
            return false;
        }
        if view.seen.contains(wait.dot) {
            return true;
        }
        if wait.report_at.take_if(|due| *due <= now.steady).is_some() {
            events.push_back(Event::Withheld { peer, dot: wait.dot });
        }
        self.waits.insert(peer, wait);
        false
    }
}
