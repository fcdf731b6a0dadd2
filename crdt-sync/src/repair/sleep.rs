//! What repairs do for a replica that sleeps, and so has no state in memory.

use crdt_core::clocks::DotSet;

use super::{Link, Repairs};
use crate::model::Model;
use crate::primitives::{PeerId, Steady};
use crate::wire::Hello;

impl<S: Model> Repairs<S> {
    /// Records the end of a repair whose Hello has the same hashes as this side. It needs no state, so a sleeping
    /// replica can answer. Returns false if such a Hello would be declined.
    pub(crate) fn end_as_same(&mut self, peer: PeerId, hello: &Hello, received: &DotSet, now: Steady) -> bool {
        debug_assert!(!self.is_open(peer), "a replica with an open repair does not sleep");
        let link = self.links.get_or_insert_with(peer, || Link::new(now));

        // As in `handle_hello`, decline a Hello that repeats a finished repair, comes during a pause, or comes too
        // often.
        let is_admitted = !link.is_over(hello.repair) && !link.is_resting(now) && link.hellos.admits(now);
        if is_admitted {
            // Both sides have `received`, so later summaries may leave those dots out.
            link.agree(hello.received_hash, received.clone());
            link.end(hello.repair);
            link.succeed();
        }
        is_admitted
    }

    /// Frees the spare capacity of the tables.
    pub(crate) fn shrink(&mut self) {
        self.open.shrink_to_fit();
        self.links.shrink_to_fit();
    }
}
