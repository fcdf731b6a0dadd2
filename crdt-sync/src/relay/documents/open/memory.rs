//! The open documents and the account: they grow only while there is room, and make room for others.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use tokio::time::{sleep, timeout};

use super::{Guest, OpenDocuments, Table, end};
use crate::drive::core::aside;
use crate::relay::base::budget::{Budget, Holding, Shortage, WAIT_MAX};
use crate::relay::documents::admission::Admission;
use crate::relay::documents::charge::{Charge, Sizes};
use crate::terms::ScopeId;

/// The pause between two rounds of making room.
const PAUSE: Duration = Duration::from_millis(10);
/// A round goes on without a document that is busy for so long.
const BUSY_AWAITED: Duration = Duration::from_millis(500);
/// Closing a document compacts it, which takes memory first.
const CLOSING_MAX: usize = 4;

/// What is about to make a document larger.
#[derive(Clone, Copy)]
pub(crate) enum Input {
    Edit,
    /// Entries that are staged until all have come. They may replace the data, so both together may exceed the limit a little.
    Upload,
    /// Another server may have gone a little beyond the same limit, and all must converge.
    FromServer,
}

impl Input {
    fn fits(self, Sizes { weighed, staged, grown, .. }: Sizes, max: usize) -> bool {
        let (data, all) = (weighed + grown, weighed + staged + grown);
        match self {
            Self::Edit => data < max,
            Self::Upload => data < max && all < max + max / 5,
            Self::FromServer => all < max + max / 3 * 2,
        }
    }
}

impl Charge {
    /// Whether the document, as it was weighed last, may grow by this.
    pub(crate) fn may_grow(&self, input: Input) -> bool {
        self.budget().is_none_or(|budget| input.fits(Sizes { grown: 0, ..self.sizes() }, budget.document_max()))
    }
}

impl Guest {
    pub(crate) fn charge(&self) -> &Charge {
        &self.statistics.charge
    }

    /// Waits until the document may grow, and takes so many bytes for the input itself.
    pub(crate) async fn room_to_grow(&self, input: Input, bytes: usize) -> Result<Option<Holding>, Shortage> {
        let Some(budget) = self.charge().budget() else { return Ok(None) };
        if !input.fits(self.charge().sizes(), budget.document_max()) {
            self.statistics.weigh_now(&self.node).await;
            // What others have added meanwhile is only an upper bound.
            if !self.charge().may_grow(input) {
                metrics::counter!("crdt_relay_growth_refused").increment(1);
                self.loader
                    .warn("the document is full, as it is too large for the relay's memory: raise `memory_bytes`");
                return Err(Shortage::Limit);
            }
        }
        budget.hold(bytes, Instant::now() + WAIT_MAX).await.map(Some)
    }
}

impl OpenDocuments {
    /// From now on, a document opens only if the account has room for it.
    pub(in crate::relay::documents) fn admit_by(&self, admission: &Arc<Admission>) {
        self.0.admission.get_or_init(|| Arc::clone(admission));
    }

    /// Makes room whenever somebody waits for memory. It never returns.
    pub(crate) async fn make_room(self, budget: Budget) {
        loop {
            let target = budget.shortage().await;
            self.0.weigh_grown().await;
            self.0.close_left(budget.excess(target)).await;
            self.0.free_by_sleep(budget.excess(target) as u64);
            sleep(PAUSE).await;
        }
    }
}

impl Table {
    /// Replaces upper bounds by weights, which is cheaper than closing anything.
    async fn weigh_grown(&self) {
        let mut grown = Vec::new();
        for (_, place) in self.all() {
            let Ok(locked) = place.0.try_lock() else { continue };
            if let Some(opened) = locked.as_ref().filter(|opened| opened.statistics.charge.sizes().grown > 0) {
                grown.push((opened.statistics.clone(), Arc::clone(&opened.node)));
            }
        }
        let weighing = grown.iter().map(|(statistics, node)| statistics.weigh_now(node));
        let _ = timeout(BUSY_AWAITED, futures_util::future::join_all(weighing)).await;
    }

    /// Closes documents that nobody is in, the one that was left first before the others, until they make up so many bytes.
    async fn close_left(self: &Arc<Self>, mut bytes: usize) {
        if bytes == 0 {
            return;
        }
        let (now, mut left, mut chosen) = (Instant::now(), Vec::new(), Vec::new());
        for (document, place) in self.all() {
            let Ok(locked) = place.0.try_lock() else { continue };
            if let Some(opened) = locked.as_ref().filter(|opened| opened.is_left() && !opened.has_unsent()) {
                let Sizes { weighed, staged, .. } = opened.statistics.charge.sizes();
                // Closing a sleeping one would load it, and free little.
                if !opened.node.core.is_asleep() {
                    left.push((opened.left.unwrap_or(now), document, weighed + staged));
                }
            }
        }
        left.sort_unstable();
        for (_, document, size) in left {
            if bytes > 0 {
                bytes = bytes.saturating_sub(size);
                chosen.push(document);
            }
        }
        // Each in a task of its own, as it may be busy, or panic.
        let close = |document| {
            let closing = tokio::spawn(aside::task(Arc::clone(self).close_if_still_left(document)));
            async move { drop(timeout(WAIT_MAX, closing).await) }
        };
        stream::iter(chosen).for_each_concurrent(CLOSING_MAX, close).await;
    }

    async fn close_if_still_left(self: Arc<Self>, document: ScopeId) {
        // The lock is held until the store is free for the next one.
        if let Some(place) = self.places(|places| places.as_ref()?.get(&document).cloned())
            && let Ok(mut opened) = place.0.try_lock()
            && let Some(left) = opened.take_if(|opened| opened.is_left() && !opened.has_unsent())
        {
            drop(end(left).await);
        }
        self.forget_empty(document);
    }
}
