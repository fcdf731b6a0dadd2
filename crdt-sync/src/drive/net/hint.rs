//! Sends edits over any channel that you have: a topic of a broker, a multicast group, a radio.
//!
//! A [`Hint`] gives you frames to broadcast, and takes the frames of other nodes. The channel may lose, repeat and reorder
//! them. It only makes edits spread sooner: it acknowledges nothing and repairs nothing. So the nodes also need links or
//! [parcels](Node::export) now and then. The module `engine` does all of that for a channel that keeps a log.
//!
//! [`Config::authorise`](crate::Config::authorise) does not apply. Whoever can write to the channel can edit the data.
//!
//! ```
//! use crdt_core::OrSet;
//! use crdt_sync::drive::{Node, hint};
//! use crdt_sync::{Config, MemoryStorage, ScopeId};
//!
//! let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("list")));
//! let (here, there) = (open()?, open()?);
//! let (from_here, to_there) = (hint::open(&here, 64_000)?, hint::open(&there, 64_000)?);
//!
//! here.edit(|list| list.insert("milk")).wait()?;
//! let frame = from_here.wait(std::time::Duration::from_secs(10)).expect("an edit makes a frame");
//! to_there.receive(&frame).wait()?;
//! assert!(there.read(|list| list.contains("milk")));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::drive::core::Data;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::drive::core::link::Outgoing;
use crate::drive::node::Node;
use crate::drive::node::shared::Shared;
use crate::primitives::{FrameError, LinkKind, Now, PeerId};
use crate::wire::frame::PUSH;

/// Opens a hint link. A frame has at most `frame_bytes_max` bytes, unless a single record is longer.
///
/// # Errors
/// If the node is closed, or has as many links as it may have.
pub fn open<S: Data>(node: &Node<S>, frame_bytes_max: usize) -> Result<Hint<S>, HintError> {
    AnyHint::open(&node.core, frame_bytes_max).map(|link| Hint { link, data: PhantomData })
}

/// A node's end of a shared channel. The link ends when this is dropped.
///
/// Its frames hold the node's own records, and those that came over its other links. About
/// [`link_bytes_max`](crate::Limits::link_bytes_max) bytes of them can wait. The node drops further ones.
pub struct Hint<S: Data> {
    link: AnyHint,
    data: PhantomData<fn() -> S>,
}

/// A [`Hint`] without the type of the data.
pub(crate) struct AnyHint {
    pub(crate) core: Arc<Shared>,
    pub(crate) peer: PeerId,
    pub(crate) outgoing: Outgoing,
}

impl<S: Data> Hint<S> {
    /// Waits for the next frame to broadcast. Returns `None` once the node is closed.
    pub async fn next(&self) -> Option<Vec<u8>> {
        self.link.next().await
    }

    /// Blocks the thread until the next frame to broadcast. Returns `None` after this time, or once the node is closed.
    #[must_use]
    pub fn wait(&self, for_at_most: Duration) -> Option<Vec<u8>> {
        self.link.wait(for_at_most)
    }

    /// Applies a frame from the channel. While the disk is far behind, this waits for it first.
    ///
    /// # Errors
    /// If the frame is invalid, or the node is closed. Nothing has changed, and a bad frame does not end the link.
    pub fn receive<'a>(&'a self, frame: &'a [u8]) -> Later<'a, Result<(), FrameError>> {
        self.link.receive(frame)
    }
}

impl AnyHint {
    fn open(core: &Arc<Shared>, frame_bytes_max: usize) -> Result<Self, HintError> {
        Self::open_by(core, frame_bytes_max, |replica, link, now| replica.peer_up(link, LinkKind::Hint, now))
    }

    /// Opens a link with frames of at most `frame_bytes_max`. The callback `up` tells the replica of the new link.
    /// Fails if the node has ended or has too many links.
    pub(crate) fn open_by(
        core: &Arc<Shared>,
        frame_bytes_max: usize,
        up: fn(&mut AnyReplica, PeerId, Now),
    ) -> Result<Self, HintError> {
        let Some((peer, outgoing)) = core.link_up_by(up) else {
            return Err(if core.is_closed() { HintError::Closed } else { HintError::TooManyLinks });
        };
        core.limit_frames(peer, frame_bytes_max);
        Ok(Self { core: Arc::clone(core), peer, outgoing })
    }

    /// Waits for the next frame with records, and skips all others. Returns `None` once the link has ended.
    pub(crate) async fn next(&self) -> Option<Vec<u8>> {
        loop {
            if let Some(frame) = self.filter_outgoing(self.outgoing.next().await?) {
                return Some(frame);
            }
        }
    }

    /// Blocks until the next frame with records. Returns `None` after this time, or once the link has ended.
    pub(crate) fn wait(&self, for_at_most: Duration) -> Option<Vec<u8>> {
        let deadline = Instant::now().checked_add(for_at_most);
        std::iter::from_fn(|| self.outgoing.wait_until(deadline)).find_map(|frame| self.filter_outgoing(frame))
    }

    /// Waits until the disk's queue has room, and then applies a frame from the channel.
    fn receive<'a>(&'a self, frame: &'a [u8]) -> Later<'a, Result<(), FrameError>> {
        Later::new(async move {
            self.room().await;
            // `end_hints` hands what the frame has brought to the store.
            let taken = self
                .core
                .ask(|replica, _, now| replica.take_hint(self.peer, frame, now).map(|_| replica.end_hints(now)));
            taken.unwrap_or(Err(FrameError::Closed))
        })
    }

    /// Reports a frame as sent, so that the replica knows the link's backlog. Returns it only if it pushes records,
    /// which its second byte tells. Other frames, such as presence, are for links with one peer.
    fn filter_outgoing(&self, frame: Vec<u8>) -> Option<Vec<u8>> {
        self.core.sent(self.peer);
        (frame.get(1) == Some(&PUSH)).then_some(frame)
    }

    pub(crate) async fn room(&self) {
        self.core.disk.room(self.core.limits.held_bytes_max).await;
    }
}

impl Drop for AnyHint {
    fn drop(&mut self) {
        self.core.link_down(self.peer);
    }
}

impl<S: Data> fmt::Debug for Hint<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Hint").field(&self.link.peer).finish()
    }
}

/// Why a node could not open a hint link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum HintError {
    /// The node is closed, or its store has failed.
    Closed,
    /// The node has [`links_max`](crate::Limits::links_max) links.
    TooManyLinks,
}

impl fmt::Display for HintError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Closed => "the node is closed",
            Self::TooManyLinks => "the node has as many links as its limits allow",
        })
    }
}

impl std::error::Error for HintError {}
