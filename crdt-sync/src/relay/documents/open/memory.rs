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
use crate::types::ScopeId;

/// The pause between two rounds of making room.
const PAUSE: Duration = Duration::from_millis(10);
/// A round goes on without a document that is busy for so long.
const BUSY_AWAITED: Duration = Duration::from_millis(500);
/// Closing a document compacts it, which takes memory first.
const CLOSING_MAX: usize = 4;
/// A document is weighed again when its inputs may have added one of so many parts of its share.
const UNWEIGHED_PART: usize = 2;

/// A sender whose edits no quota judges. It is stopped only so that the document can still be loaded.
#[derive(Clone, Copy)]
pub(crate) enum Trusted {
    /// A client under `trust_writers`.
    Writer,
    /// Another server may have filled the same document with other data, and all must converge.
    Server,
}

impl Trusted {
    fn may_send(self, Sizes { weighed, staged, grown, .. }: Sizes, share: usize) -> bool {
        let most = share + share / 3 * 2;
        match self {
            Self::Writer => weighed + grown < share && weighed + staged + grown < most,
            // Its own quota has judged the result, so an upload may replace the data.
            Self::Server => weighed.max(staged) + grown < most,
        }
    }
}

impl Charge {
    /// Whether the document, as it was weighed last, takes more from this sender. If not, the operator is told.
    pub(crate) fn check_growth(&self, sender: Trusted) -> Result<(), Shortage> {
        let Some(share) = self.budget().map(Budget::document_max) else { return Ok(()) };
        if sender.may_send(Sizes { grown: 0, ..self.sizes() }, share) {
            return Ok(());
        }
        self.report_full(share as u64);
        Err(Shortage::Limit)
    }
}

impl Guest {
    pub(crate) fn charge(&self) -> &Charge {
        &self.statistics.charge
    }

    /// The memory of the data as the quota counts it.
    pub(crate) fn counted_bytes(&self) -> usize {
        self.statistics.known().counted_bytes
    }

    /// Fails if the document takes no more from this sender.
    pub(crate) async fn check_growth(&self, sender: Trusted) -> Result<(), Shortage> {
        let charge = self.charge();
        if charge.budget().is_none_or(|budget| sender.may_send(charge.sizes(), budget.document_max())) {
            return Ok(());
        }

        // What was added since the last weighing is only an upper bound.
        self.statistics.weigh_now(&self.node).await;
        charge.check_growth(sender)
    }

    /// Waits until the account has room for more data, and takes so many bytes for the input itself.
    pub(crate) async fn room_to_grow(&self, bytes: usize) -> Result<Option<Holding>, Shortage> {
        let Some(budget) = self.charge().budget() else { return Ok(None) };

        // Upper bounds must not fill the account, as input that arrives then is refused without a wait.
        if self.charge().sizes().grown > budget.document_max() / UNWEIGHED_PART {
            self.statistics.weigh_now(&self.node).await;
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

        let now = Instant::now();
        let mut left = Vec::new();
        let mut chosen = Vec::new();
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
