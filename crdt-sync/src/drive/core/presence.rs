//! The presence of a node, on its links and its clock.

use std::sync::Arc;

use super::{Core, Data, Machine};
use crate::drive::node::presence::{PresenceError, Room, Shared};
use crate::{PeerId, Steady};

/// Above this many waiting bytes a link gets no presence: edits go first.
const WAITING_BYTES_MAX: usize = 64 << 10;

impl<S: Data> Core<S> {
    pub(in crate::drive) fn enter(&self, shared: &Arc<Shared>) -> Result<(), PresenceError> {
        self.input(|machine, _| {
            if machine.closed || self.has_failed() {
                return Err(PresenceError::Node(self.end()));
            }
            if machine.room.is_some() {
                return Err(PresenceError::InUse);
            }
            machine.room = Some(Arc::clone(shared));
            Ok(())
        })
    }

    pub(in crate::drive) fn speak_in_room(&self) {
        self.input(|machine, now| machine.beat(now.steady));
    }

    pub(in crate::drive) fn leave_room(&self) {
        self.input(|machine, now| {
            machine.in_room(|room| room.show(None));
            machine.beat(now.steady);
            machine.room = None;
        });
    }
}

impl<S: Data> Machine<S> {
    /// Runs the closure if a presence is open, and wakes those who wait for what it has changed.
    pub(super) fn in_room<R>(&self, f: impl FnOnce(&mut Room) -> R) -> Option<R> {
        let shared = self.room.as_ref()?;
        let (before, answer, after) = shared.room.update(|room| (room.changes, f(room), room.changes));
        if before != after {
            shared.changes.update(|count| *count = after);
        }
        Some(answer)
    }

    pub(super) fn beat(&mut self, now: Steady) {
        if let Some(bytes) = self.in_room(|room| room.beat(self.replica.id(), now)).flatten() {
            self.tell_links(&bytes, None);
        }
    }

    pub(super) fn hear_presence(&mut self, from: PeerId, bytes: &[u8], now: Steady) {
        let passes_on = self.in_room(|room| room.hear(bytes, now)) == Some(true);
        // A relay passes it on by itself, within its limits.
        #[cfg(feature = "relay")]
        let passes_on = passes_on && self.presence.is_none();
        if passes_on {
            self.tell_links(bytes, Some(from));
        }
    }

    pub(super) fn tell_links(&mut self, bytes: &[u8], except: Option<PeerId>) {
        for (to, link) in &self.links {
            if Some(*to) != except && link.bytes() <= WAITING_BYTES_MAX {
                self.replica.gossip(*to, bytes.to_vec());
            }
        }
    }
}
