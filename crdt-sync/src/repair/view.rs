//! The read-only view of its replica that a repair works with.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::clocks::DotSet;

use crate::model::{Model, PartOf};
use crate::primitives::{Config, Now, PeerId};
use crate::sketch::LiveSketch;

/// What a repair asks the log.
pub(crate) trait LogIndex {
    /// Whether each of these dots lies in a record of the log.
    fn holds(&self, dots: &DotSet) -> bool;

    /// The size of the records that these dots lie in, in bytes.
    fn bytes_of(&self, dots: &DotSet) -> usize;

    /// The size of the largest of these records, in bytes.
    ///
    /// The default is an upper bound: the bytes of all of them.
    fn largest_of(&self, dots: &DotSet) -> usize {
        self.bytes_of(dots)
    }
}

/// The replica, as a repair sees it at one moment. The open record must be closed.
pub(crate) struct View<'a, S: Model, C: ?Sized + PartOf<Model = S> = <S as Model>::State> {
    /// Its state.
    pub(crate) state: &'a C,
    /// The dots of the records that were applied.
    pub(crate) received: &'a DotSet,
    /// The newest of those dots in causal order.
    pub(crate) frontier: &'a DotSet,
    /// The sketch of what is live.
    pub(crate) sketch: &'a LiveSketch,
    /// The log.
    pub(crate) log: &'a dyn LogIndex,
    /// How many replicas are retired, and a hash of that table.
    pub(crate) retired: (u64, u64),
    /// All dots of the retired replicas. Summaries leave them out.
    pub(crate) retired_dots: &'a Arc<DotSet>,
    /// The largest frame that the current peer accepts.
    pub(crate) frame_bytes_max: usize,
    /// How long the current peer may stay silent. It is short on links that lose frames.
    pub(crate) idle_max: Duration,
    /// Whether frames to a peer still wait to be sent.
    pub(crate) is_sending: &'a dyn Fn(PeerId) -> bool,
    /// Limits and intervals.
    pub(crate) config: &'a Config,
    /// The time.
    pub(crate) now: Now,
}
