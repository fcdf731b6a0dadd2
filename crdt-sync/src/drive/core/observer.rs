//! Lets higher layers, such as presence, follow a node without the driver knowing them.
//!
//! Observers may exchange *gossip*: bytes of their own that travel on the node's links, and are neither stored nor sent
//! again.

use std::any::Any;

use crdt_core::ReplicaId;

use super::any::AnyReplica;
use super::{Driver, Machine};
use crate::primitives::{NodeError, PeerId, Steady};

/// With more bytes than this behind its next frame, a link gets no gossip: edits go first. The next frame may be a
/// large state of presence, which must not cost the state that follows it.
const WAITING_BYTES_MAX: usize = 64 << 10;

/// Gossip for one link.
#[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only a relay addresses single links"))]
pub(crate) struct Addressed {
    pub(crate) to: PeerId,
    pub(crate) bytes: Vec<u8>,
    /// Nobody repeats it, so it is sent even on a congested link.
    pub(crate) is_essential: bool,
}

/// Hears what happens in a node. It is called under the node's lock, so it must not call the node.
pub(crate) trait Observer: Any + Send {
    fn event(&mut self, _: &crate::primitives::Event) {}

    /// The other end of a link has said who it is.
    fn link_opened(&mut self, _peer: PeerId, _replica: ReplicaId, _now: Steady) {}

    /// A link has ended. `is_lost` says whether that has cut a replica off.
    fn link_down(&mut self, _peer: PeerId, _is_lost: &dyn Fn(ReplicaId) -> bool) {}

    /// Gossip has arrived. Returns whether the other links should get it. The oldest observer with an opinion decides.
    fn hear(&mut self, _from: PeerId, _bytes: &[u8], _now: Steady) -> Option<bool> {
        None
    }

    /// Follows [`hear`](Self::hear) if no second observer listens to gossip.
    fn heard_alone(&mut self) {}

    /// Takes the gossip for single links that has come of a message, or of a link that opened or ended.
    fn take_addressed(&mut self) -> Vec<Addressed> {
        Vec::new()
    }

    /// Polls the observer when a timer is due, perhaps that of somebody else. Returns gossip for all links, and a link
    /// to leave out.
    fn speak(&mut self, _me: ReplicaId, _now: Steady) -> Option<(Vec<u8>, Option<PeerId>)> {
        None
    }

    /// A batch is about to go to the store. The events of its input follow later.
    fn storing(&mut self, _replica: &AnyReplica) {}

    /// An input was handled, with all that came out of it. Returns when the observer wants to speak.
    fn settled(&mut self, _replica: &AnyReplica) -> Option<Steady> {
        None
    }

    /// The replica is about to drop its data, which has changed so often.
    #[cfg(feature = "relay")]
    fn falls_asleep(&mut self, _replica: &AnyReplica, _changes: u64) {}

    /// The replica sleeps, its store is compacted, and it takes about so much memory. It is awake again at the next [`settled`](Self::settled).
    #[cfg(feature = "relay")]
    fn fell_asleep(&mut self, _bytes: usize) {}

    /// In place of [`settled`](Self::settled), while the replica sleeps.
    #[cfg(feature = "relay")]
    fn settled_asleep(&mut self) -> Option<Steady> {
        None
    }

    /// The node is closed, or its store has failed.
    fn stopped(&mut self) {}
}

impl Driver {
    /// Adds an observer. Returns false, and adds none, if the node has one of this type.
    pub(crate) fn observe<O: Observer>(&self, observer: O) -> Result<bool, NodeError> {
        self.input(|machine, _| {
            self.check_open()?;
            let is_new = !machine.observers.iter().any(|other| is::<O>(&**other));
            if is_new {
                machine.observers.push(Box::new(observer));
            }
            Ok(is_new)
        })
    }

    /// Removes the observer of this type.
    pub(crate) fn dismiss<O: Observer>(&self) {
        self.input(|machine, _| machine.observers.retain(|other| !is::<O>(&**other)));
    }

    /// Polls the observers for gossip and sends it, without waiting for a timer.
    pub(crate) fn speak(&self) {
        self.input(|machine, now| machine.speak(now.steady));
    }
}

fn is<O: Observer>(observer: &dyn Any) -> bool {
    observer.is::<O>()
}

impl Machine {
    /// Polls each observer for gossip, and broadcasts it.
    pub(super) fn speak(&mut self, now: Steady) {
        let me = self.replica.id();
        let said: Vec<_> = self.observers.iter_mut().filter_map(|observer| observer.speak(me, now)).collect();
        for (bytes, except) in &said {
            self.broadcast_gossip(bytes, *except, None);
        }
    }

    /// Passes incoming gossip to all observers. Forwards it if the first observer with an opinion
    /// says so, and then sends what they have for single links.
    pub(super) fn hear_gossip(&mut self, from: PeerId, bytes: &[u8], now: Steady) {
        let mut opinions = self.observers.iter_mut().filter_map(|observer| observer.hear(from, bytes, now));
        let first = opinions.next();
        let further = opinions.count();
        if first == Some(true) {
            self.broadcast_gossip(bytes, Some(from), Some(from));
        }
        // At most one observer has had an opinion, so no second one listens to gossip.
        if further == 0 {
            for observer in &mut self.observers {
                observer.heard_alone();
            }
        }
        self.send_addressed();
    }

    /// Sends the gossip that observers have for single links. A congested link gets only what is essential.
    pub(super) fn send_addressed(&mut self) {
        for gossip in self.observers.iter_mut().flat_map(|observer| observer.take_addressed()) {
            if self
                .links
                .get(&gossip.to)
                .is_some_and(|link| gossip.is_essential || link.bytes_behind_next() <= WAITING_BYTES_MAX)
            {
                self.replica.gossip(gossip.to, gossip.bytes);
            }
        }
    }

    /// Notifies observers and followers that the node is closed, or that its store has failed.
    pub(super) fn notify_stopped(&mut self) {
        for observer in &mut self.observers {
            observer.stopped();
        }
        self.followers.wake_all();
    }

    /// Sends gossip on the links that are not congested, but for `except`. Gossip that has come `from` a link goes only
    /// where the replica forwards it.
    fn broadcast_gossip(&mut self, bytes: &[u8], except: Option<PeerId>, from: Option<PeerId>) {
        for (to, link) in &self.links {
            let is_meant = Some(*to) != except && from.is_none_or(|from| self.replica.forwards_gossip(from, *to));
            if is_meant && link.bytes_behind_next() <= WAITING_BYTES_MAX {
                self.replica.gossip(*to, bytes.to_vec());
            }
        }
    }
}
