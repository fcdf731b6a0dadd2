//! Decides whether a node takes edits, and whether it is ready.
//!
//! Edits, [`Node::health`](crate::drive::Node::health) and the metrics all ask here, so that they cannot disagree.

use super::Driver;
use super::any::AnyReplica;
use crate::primitives::{EditError, ErrorKind, Now};
use crate::replica::Health;

/// Why the node's group refuses it.
#[cfg(feature = "foca")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct GroupRefusal {
    pub(crate) kind: ErrorKind,
    /// The node is outside its group. Otherwise only some address does not fit.
    pub(crate) is_shut_out: bool,
}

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
        health.is_shut_out = health.refusal.is_some() && health.linked.is_empty();
        #[cfg(feature = "foca")]
        if let Some(refusal) = self.group_refusal.read(|refusal| *refusal) {
            health.refusal = Some(refusal.kind);
            health.is_shut_out |= refusal.is_shut_out;
        }
        health
    }

    /// Notes why the peer has refused an attempt to connect, or that it has not.
    pub(crate) fn set_refusal(&self, refusal: Option<ErrorKind>) {
        self.refusal.update(|known| *known = refusal);
    }

    /// Notes why the group refuses this node, or that it does not.
    #[cfg(feature = "foca")]
    pub(crate) fn set_group_refusal(&self, refusal: Option<GroupRefusal>) {
        if self.group_refusal.read(|known| *known != refusal) {
            #[cfg(feature = "tracing")]
            if let Some(GroupRefusal { kind, is_shut_out: true }) = refusal {
                let remedy = match kind {
                    ErrorKind::Busy => "raise `Membership::members_max` and `Limits::links_max` at its members",
                    ErrorKind::Unauthorized => "give all the same `Security`, with certificates of one authority",
                    _ => "give it the scope, schema and mode of its seed, and let the seed's `authorise` admit it",
                };
                tracing::warn!(?kind, "the group refuses this node: {remedy}");
            }

            // An input updates the metrics.
            self.input(|_, _| self.group_refusal.update(|known| *known = refusal));
        }
    }
}
