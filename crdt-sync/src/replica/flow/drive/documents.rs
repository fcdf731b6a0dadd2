//! What `Documents` stores beside the data: unreported conflicts, and the edits that its relay has.

use crdt_core::clocks::DotSet;
use crdt_core::conflicts::Conflict;

use crate::model::Model;
use crate::primitives::{Event, PeerId};
use crate::replica::Replica;

impl<S: Model> Replica<S> {
    /// Returns the conflicts of the events that were not polled yet, one slice for each event. A driver stores them
    /// with the batch of their merge, so that a crash before the event loses no report.
    pub(crate) fn queued_conflicts(&self) -> impl Iterator<Item = &[Conflict]> {
        self.events.iter().filter_map(|event| if let Event::Conflicts(all) = event { Some(&all[..]) } else { None })
    }

    /// Returns those of these dots that the peer on this link has sent or acknowledged on it. A driver uses this to
    /// track which edits its server has.
    pub(crate) fn held_by(&self, link: PeerId, dots: &DotSet) -> DotSet {
        self.links.get(link).map_or_default(|peer| dots.intersection(&peer.acked))
    }
}
