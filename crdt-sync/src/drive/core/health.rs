//! Decides whether a node takes edits, and whether it is ready.
//!
//! Edits, [`Node::health`](crate::drive::Node::health) and the metrics all ask here, so that they cannot disagree.

use super::Driver;
use super::any::AnyReplica;
use crate::replica::Health;
use crate::types::{EditError, Now};

impl Driver {
    /// Returns why the store takes no edit, if it does not. The replica has further reasons of its own.
    pub(super) fn check_store(&self) -> Result<(), EditError> {
        // A caller may hear of a failed store before the replica does.
        if self.has_failed() {
            return Err(EditError::Failed);
        }

        // Refuse edits while the store does not answer. A caller who retries after each timeout would else make the
        // same edit many times.
        if self.durable.read(|durable| durable.is_stalled) {
            return Err(EditError::Busy);
        }
        Ok(())
    }

    /// Returns the health of the node's replica, with all that only the driver knows.
    pub(crate) fn health_of(&self, replica: &AnyReplica, now: Now) -> Health {
        let mut health = replica.health(now);
        let open = if self.was_closed() { Err(EditError::Frozen) } else { Ok(()) };
        health.edits = self.check_store().and(open).and(health.edits);
        health.refusal = self.refusal.read(|kind| *kind);
        health
    }
}
