//! Waiting until peers have the edits of this node.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use super::Node;
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::later::Later;

impl<S: Data> Node<S> {
    /// Waits until this many peers have all edits made here so far on their disks, and resolves to true then. It sends
    /// no requests. It also counts peers that acknowledged the edits earlier and have since disconnected. Edits from before a
    /// restart count, too.
    ///
    /// It resolves to false when the time is over, if the node is closed or its store fails before, and if
    /// [too many calls](crate::Limits::calls_max) wait. The edits remain applied and keep replicating.
    pub fn spread(&self, peers: usize, within: Duration) -> Later<'static, bool> {
        self.core.spread(peers, within)
    }
}

impl Shared {
    /// Resolves to whether `peers` peers have confirmed in time all edits that were made here so far. It sends no
    /// request, and only watches the confirmations that come.
    pub(super) fn spread(self: &Arc<Self>, peers: usize, within: Duration) -> Later<'static, bool> {
        let core = Arc::clone(self);
        let by = self.now().steady + within;
        let dots = core.read(|replica| replica.written());

        // Recent edits may still be waiting to be grouped with later ones. Flush them, so that they can be sent.
        core.urge();
        Later::new(async move {
            let alarm = core.alarm(by);
            poll_fn(|context| {
                // Register the waker before the check, so that no confirmation is missed.
                let _ = core.confirmations.poll(context, |_| None::<()>);

                // `holders` counts the peers that have the edits on disk. The alarm fires at the deadline, and can't be
                // set if the node has stopped.
                match &alarm {
                    _ if core.read(|replica| replica.holders(&dots)) >= peers => Poll::Ready(true),
                    Ok(alarm) => alarm.poll(context, Option::take).map(|_| false),
                    Err(_) => Poll::Ready(false),
                }
            })
            .await
        })
    }
}
