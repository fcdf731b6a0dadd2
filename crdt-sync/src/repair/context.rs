//! The context that is passed to each step of a repair: the peer, the replica's view, and where actions go.

use core::time::Duration;

use crdt_core::clocks::DotSet;

use super::link::Link;
use super::stage::Staged;
use super::{RepairAction, View};
use crate::model::{Model, StateOps as _};
use crate::primitives::{PeerId, Steady};
use crate::wire::Message;

/// A cached hash of the whole state. Only this hash reveals different data under the same dots.
#[derive(Clone, Copy, Debug)]
pub(super) struct ContentDigest {
    digest: u128,
    /// When it was computed.
    made: Steady,
    /// The sum over the live dots at that time. It tells whether the state has changed since.
    sum: u64,
}

/// The least time between two hashes of the content. Each encodes the whole state, and any peer may ask for one.
const CONTENT_EVERY: Duration = Duration::from_secs(10);

/// Everything that one step of one repair reads and changes, apart from the repair itself.
pub(super) struct Context<'w, 'v, S: Model> {
    pub(super) peer: PeerId,
    pub(super) view: &'w View<'v, S>,
    pub(super) out: &'w mut Vec<RepairAction<S>>,
    pub(super) link: &'w mut Link,
    pub(super) staged: &'w mut Staged<S>,
    pub(super) content: &'w mut Option<ContentDigest>,
}

impl<S: Model> Context<'_, '_, S> {
    pub(super) fn send(&mut self, message: Message<S>) {
        self.out.push(RepairAction::Send(self.peer, message));
    }

    /// Returns whether the records of these dots may be pushed from the log. They are queued all at once, so on a link
    /// that supports transfers they must fit one window.
    pub(super) fn may_push(&self, dots: &DotSet) -> bool {
        !self.link.is_paced || self.view.log.bytes_of(dots) <= self.view.config.limits.window_bytes()
    }

    /// Returns whether the hash of the content here differs from the peer's. Returns false if the cached hash is out of
    /// date but too recent to be computed again.
    pub(super) fn has_other_content(&mut self, theirs: u128) -> bool {
        let now = self.view.now.steady;
        let sum = self.view.sketch.sum();
        let content = match *self.content {
            Some(content) if now < content.made + CONTENT_EVERY => content,
            _ => *self.content.insert(ContentDigest { digest: self.view.state.content_digest(), made: now, sum }),
        };
        content.sum == sum && content.digest != theirs && !faulty!(self.view.config, ContentUnread)
    }

    /// Tells the replica that the peer has stored the records of these dots. It then counts them as acknowledged by
    /// that peer.
    pub(super) fn report_peer_has(&mut self, received: &DotSet) {
        self.out.push(RepairAction::Has { peer: self.peer, received: received.clone() });
    }
}
