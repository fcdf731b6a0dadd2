//! Context.

use core::time::Duration;

use crdt_core::DotSet;

use super::link::Link;
use super::stage::Staged;
use super::{RepairAction, View};
use crate::model::{Model, StateOps as _};
use crate::types::{PeerId, Steady};
use crate::wire::Message;

/// A hash of all there is, with when it was made and of which state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Content {
    digest: u128,
    made: Steady,
    sum: u64,
}

/// A hash of the content costs an encoding of all there is, and any peer may ask for a comparison.
const CONTENT_EVERY: Duration = Duration::from_secs(10);

/// What one step of one exchange works with.
pub(super) struct Work<'w, 'v, S: Model> {
    pub(super) peer: PeerId,
    pub(super) view: &'w View<'v, S>,
    pub(super) out: &'w mut Vec<RepairAction<S>>,
    pub(super) link: &'w mut Link,
    pub(super) staged: &'w mut Staged<S>,
    pub(super) content: &'w mut Option<Content>,
}

impl<S: Model> Work<'_, '_, S> {
    pub(super) fn send(&mut self, message: Message<S>) {
        self.out.push(RepairAction::Send(self.peer, message));
    }

    /// Records are queued all at once, so many of them give way to a transfer.
    pub(super) fn may_push(&self, dots: &DotSet) -> bool {
        !self.link.is_paced || self.view.log.bytes_of(dots) <= self.view.config.limits.window_bytes()
    }

    /// Whether the content has another hash; no, if that was looked at just now.
    pub(super) fn has_other_content(&mut self, theirs: u128) -> bool {
        let now = self.view.now.steady;
        let sum = self.view.sketch.sum();
        let content = match *self.content {
            Some(content) if now < content.made + CONTENT_EVERY => content,
            _ => *self.content.insert(Content { digest: self.view.state.content_digest(), made: now, sum }),
        };
        content.sum == sum && content.digest != theirs && !faulty!(self.view.config, ContentUnread)
    }

    pub(super) fn has(&mut self, received: &DotSet) {
        self.out.push(RepairAction::Has { peer: self.peer, received: received.clone() });
    }
}
