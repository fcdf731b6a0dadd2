//! Who else is here, and what they show.

pub(crate) mod note;
mod room;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::codec::{Canonical as _, DEPTH_MAX};
use crdt_core::values::Element;

use self::room::Room;
use super::Node;
use super::reading::ReadError;
use super::until::wait_until;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::drive::core::observer::Observer;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::drive::core::{Data, Driver};
use crate::primitives::{NodeError, PeerId, Steady};

/// The most that somebody may show: the ids of over 6,000 selected items.
const STATE_BYTES_MAX: usize = 256 << 10;

/// Shares short-lived state, such as a name and a cursor, with everyone who is connected.
///
/// Get it from [`Node::presence`]. Dropping it tells the others that this node has left, so do not drop it inside a
/// closure that its node runs.
///
/// **Promise.** Presence is weakly consistent: nothing is stored, and an update may be skipped. Every participant
/// repeats its state as a heartbeat, so the newest one arrives. A participant is gone when it leaves, when its link to
/// this node or to a relay ends, or after a timeout. Relays forward states, and so do nodes whose presence is open. A
/// relay also sends the current states to a newcomer. Senders are not authenticated.
///
/// The bytes are those of `openPresence(doc)` in the npm package. The node forwards states that do not decode as `P`,
/// but does not list them.
///
/// **Cost.** Each change and each repetition sends the state and some 60 bytes on every link. In a large group, each
/// member forwards them only to its few neighbours. A relay gets no
/// repetitions while it has no other link for the document. A node keeps at most 1,024 others and 16 MiB of states, and ignores further ones.
/// Somebody who has left takes one of these places until the timeout.
///
/// ```
/// use std::{net::TcpListener, time::Duration};
/// use crdt_core::OrSet;
/// use crdt_sync::drive::{Node, blocking};
/// use crdt_sync::{Config, MemoryStorage, ScopeId};
///
/// let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("notes")));
/// let (a, b, listener) = (open()?, open()?, TcpListener::bind("127.0.0.1:0")?);
/// let _link = (blocking::connect(&b, listener.local_addr()?)?, blocking::listen(&a, listener)?);
///
/// let timeout = Duration::from_secs(30);
/// let (ada, ben) = (a.presence::<String>(timeout)?, b.presence::<String>(timeout)?);
/// ada.set("typing")?;
/// let seen = ben.until(timeout, |others| others.first().cloned()).wait()?;
/// assert_eq!(seen, Some((a.id(), "typing".to_owned())));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Presence<P> {
    host: Arc<Driver>,
    shared: Arc<SharedRoom>,
    state: PhantomData<fn(P) -> P>,
}

/// What a node and its presence both hold.
struct SharedRoom {
    room: Watch<Room>,
    /// How often the list of others has changed.
    /// It is [`ENDED`] in the end.
    changes: Watch<u64>,
}

impl<S: Data> Node<S> {
    /// Opens the [`Presence`] of this node. Others count as gone after `timeout` without a message, and this node
    /// repeats its own state three times in that period. Use the same timeout everywhere: browser clients default to 30
    /// seconds.
    ///
    /// # Errors
    /// [`PresenceError::InUse`] or [`PresenceError::Node`].
    pub fn presence<P: Element>(&self, timeout: Duration) -> Result<Presence<P>, PresenceError> {
        let room = Room::new(u64::from_be_bytes(random()), timeout);
        let shared = Arc::new(SharedRoom { room: Watch::new(room), changes: Watch::default() });
        if !self.core.observe(Arc::clone(&shared)).map_err(PresenceError::Node)? {
            return Err(PresenceError::InUse);
        }
        Ok(Presence { host: self.core.driver(), shared, state: PhantomData })
    }
}

impl<P: Element> Presence<P> {
    /// Shows this state to others. Call it as often as you like: others may skip some states, and get the newest one last.
    ///
    /// # Errors
    /// [`PresenceError::TooLarge`], or [`PresenceError::Node`] if the state does not
    /// [read back](crate::sans_io::EditError::Unreadable). The former state stays.
    pub fn set(&self, state: impl Into<P>) -> Result<(), PresenceError> {
        let state: P = state.into();
        let refusal = |unreadable| NodeError::Refused(crdt_core::EditError::from(unreadable).into());
        state.check_readable(true).map_err(|unreadable| PresenceError::Node(refusal(unreadable)))?;

        let state = state.to_value();
        if state.weigh(DEPTH_MAX / 2).is_none() || state.encode().len() > STATE_BYTES_MAX {
            return Err(PresenceError::TooLarge);
        }
        self.shared.room.update(|room| room.show(Some(state)));
        self.host.speak();
        Ok(())
    }

    /// Hides this node's state from others. This node still sees theirs.
    pub fn hide(&self) {
        self.shared.room.update(|room| room.show(None));
        self.host.speak();
    }

    /// Returns the ids and states of all others who show a state, ordered by id.
    #[must_use]
    pub fn others(&self) -> Vec<(ReplicaId, P)> {
        self.shared.others()
    }

    /// Subscribes to changes of the others, for example from another thread or task.
    #[must_use]
    pub fn subscribe(&self) -> PresenceChanges<P> {
        PresenceChanges { shared: Arc::clone(&self.shared), seen: 0, state: PhantomData }
    }

    /// Waits until the closure returns `Some` for the [`others`](Self::others), and resolves to that value. Resolves to
    /// `None` on a timeout.
    pub fn until<'a, R: Send + 'a>(
        &'a self,
        within: Duration,
        mut f: impl FnMut(&[(ReplicaId, P)]) -> Option<R> + Send + 'a,
    ) -> Later<'a, Result<Option<R>, ReadError<()>>> {
        let by = self.host.now().steady + within;
        let changes = &self.shared.changes;
        Later::new(async move {
            loop {
                let seen = changes.read(|count| *count);
                let found = f(&self.others());
                if found.is_some() || self.host.now().steady >= by {
                    return Ok(found);
                }
                wait_until(&self.host, changes, by, || Ok(changes.read(|count| (*count != seen).then_some(()))))
                    .await?;
            }
        })
    }
}

/// The changes of a [`Presence`]. A slow reader gets only the newest states.
pub struct PresenceChanges<P> {
    shared: Arc<SharedRoom>,
    seen: u64,
    state: PhantomData<fn() -> P>,
}

const ENDED: u64 = u64::MAX;

impl<P: Element> PresenceChanges<P> {
    /// Waits until somebody has come, changed or left, and returns all [others](Presence::others). Returns `None` once the
    /// presence is dropped, or the node is closed.
    pub fn changed(&mut self) -> Later<'_, Option<Vec<(ReplicaId, P)>>> {
        Later::new(async move {
            let seen = self.seen;
            self.seen =
                self.shared.changes.when(|count| Some(*count).filter(|count| *count != seen || seen == ENDED)).await;
            (self.seen != ENDED).then(|| self.shared.others())
        })
    }
}

impl<P> fmt::Debug for PresenceChanges<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PresenceChanges").finish_non_exhaustive()
    }
}

impl<P> Drop for Presence<P> {
    fn drop(&mut self) {
        self.shared.room.update(Room::leave);
        self.host.speak();
        self.host.dismiss::<Arc<SharedRoom>>();
        self.shared.stopped();
    }
}

impl<P> fmt::Debug for Presence<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Presence").finish_non_exhaustive()
    }
}

impl SharedRoom {
    fn others<P: Element>(&self) -> Vec<(ReplicaId, P)> {
        let others = self.room.read(Room::others).into_iter();
        others.filter_map(|(replica, state)| Some((replica, P::from_any_spelling(&state)?))).collect()
    }

    /// Runs the closure, and wakes those who wait for what it has changed.
    fn change<R>(&self, f: impl FnOnce(&mut Room) -> R) -> R {
        let (before, answer, after) = self.room.update(|room| (room.changes, f(room), room.changes));
        if before != after {
            self.changes.update(|count| *count = after.max(*count));
        }
        answer
    }
}

impl Observer for Arc<SharedRoom> {
    fn stopped(&mut self) {
        self.changes.update(|count| *count = ENDED);
    }

    fn link_opened(&mut self, _: PeerId, _: ReplicaId, now: Steady) {
        self.change(|room| room.link_up(now));
    }

    fn link_down(&mut self, _: PeerId, is_lost: &dyn Fn(ReplicaId) -> bool) {
        self.change(|room| room.lose(is_lost));
    }

    fn hear(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> Option<bool> {
        Some(self.change(|room| !room.hear_pause(from, bytes) && room.hear(bytes, now)))
    }

    fn speak(&mut self, me: ReplicaId, now: Steady) -> Option<(Vec<u8>, Option<PeerId>)> {
        self.change(|room| Some((room.beat(me, now)?, room.paused)))
    }

    fn settled(&mut self, _: &AnyReplica) -> Option<Steady> {
        Some(self.room.read(|room| room.due))
    }

    #[cfg(feature = "relay")]
    fn settled_asleep(&mut self) -> Option<Steady> {
        Some(self.room.read(|room| room.due))
    }
}

/// Why a [`Presence`] could not be opened or set.
#[derive(Debug)]
#[non_exhaustive]
pub enum PresenceError {
    /// The presence of this node is open already. Share that one, or drop it first.
    InUse,
    /// The state takes more than 256 KiB, or is nested deeper than 32 levels.
    TooLarge,
    /// The node is closed, its store has failed, or it has refused the state.
    Node(NodeError),
}

impl fmt::Display for PresenceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InUse => write!(f, "the presence of this node is open already"),
            Self::TooLarge => write!(f, "the state takes more than {STATE_BYTES_MAX} bytes, or is nested too deeply"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for PresenceError {}
