//! What only a relay does with the queue of a link.

use std::sync::Arc;

use super::{Outgoing, QueueObserver};

impl Outgoing {
    pub(crate) fn observe(&self, observer: Arc<dyn QueueObserver>) {
        self.queue.update(|queue| queue.observer = Some(observer));
    }

    /// Frees the spare capacity of the queue. A relay calls it when it drops an idle document from memory, whose links
    /// then send little.
    pub(in crate::drive::core) fn shrink(&self) {
        self.queue.update(|queue| queue.frames.shrink_to_fit());
    }
}
