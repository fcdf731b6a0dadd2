//! What only a relay asks of its engine.

use super::{Nats, Riding, Status};
use crate::drive::net::buffers::Buffers;

impl Nats {
    /// Charges the messages that were pulled and not yet merged to the memory budget `buffers`.
    pub(crate) fn counting_in(mut self, buffers: Buffers) -> Self {
        self.buffers = buffers;
        self
    }
}

impl Riding {
    /// Waits until the node has read the log to its end, or `is_enough` returns true for the status. A relay waits so
    /// before it serves a document, which could else lack the edits in the log.
    pub(crate) async fn at_end_or(&self, is_enough: impl Fn(&Status) -> bool) {
        self.report.state.when(move |state| (state.is_at_end || is_enough(&state.status)).then_some(())).await;
    }
}
