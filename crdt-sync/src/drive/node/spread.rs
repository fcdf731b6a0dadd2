//! Waiting until peers have the edits of this node.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use super::Node;
use crate::drive::core::Data;
use crate::drive::core::later::Later;
use crate::replica::Replica;

impl<S: Data> Node<S> {
    /// Waits until this many peers have all edits made here so far on their disks, and resolves to true then. It sends
    /// no requests. It also counts peers that acknowledged the edits earlier and have since disconnected.
    ///
    /// It resolves to false when the time is over, if the node is closed or its store fails before, and if
    /// [too many calls](crate::Limits::calls_max) wait. The edits remain applied and keep replicating.
    pub fn spread(&self, peers: usize, within: Duration) -> Later<'static, bool> {
        let (core, by) = (Arc::clone(&self.core), self.core.now().steady + within);
        let dots = core.read(Replica::written);
        core.urge();
        Later::new(async move {
            let time = core.alarm(by);
            poll_fn(|context| match (core.have.poll(context, |have| have.answer(&dots, peers)), &time) {
                (Poll::Pending, Ok(time)) => time.poll(context, Option::take).map(|_| false),
                (Poll::Pending, Err(_)) => Poll::Ready(false),
                (answer, _) => answer,
            })
            .await
        })
    }
}
