//! Ties the open documents to the relay's memory account (`base/budget.rs`): they grow only while there is room, and
//! make room when somebody waits for memory.
//!
//! A document's *share* is the most memory that it may take. It applies beside the quota, `document_bytes_max`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use tokio::time::{sleep, timeout};

use super::{Guest, OpenDocuments, Table, close_document};
use crate::drive::core::aside;
use crate::primitives::ScopeId;
use crate::relay::base::budget::{Budget, Holding, Shortage, WAIT_MAX};
use crate::relay::documents::admission::Admission;
use crate::relay::documents::charge::{Charge, Sizes};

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
    /// Returns true if a document of these sizes may take more data from this sender. The hard limit is five thirds of
    /// the `share`; a writer must also keep the data itself below the share.
    fn may_send(self, Sizes { weighed, staged, grown, .. }: Sizes, share: usize) -> bool {
        let hard_limit = share + share / 3 * 2;
        match self {
            Self::Writer => weighed + grown < share && weighed + staged + grown < hard_limit,
            // Its own quota has judged the result, so an upload may replace the data.
            Self::Server => weighed.max(staged) + grown < hard_limit,
        }
    }
}

impl Charge {
    /// Fails, and warns the operator, if the document was too large at its last weighing to take more from this sender.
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
    /// Returns the document's part of the memory account.
    pub(crate) fn charge(&self) -> &Charge {
        &self.statistics.charge
    }

    /// Returns the memory of the data as the quota counts it, which does not depend on how the data was built. The
    /// memory for an HTTP read is estimated from it.
    pub(crate) fn counted_bytes(&self) -> usize {
        self.statistics.known().counted_bytes
    }

    /// Fails if the document is too large to take more from this sender. It weighs the document again before it
    /// refuses.
    pub(crate) async fn check_growth(&self, sender: Trusted) -> Result<(), Shortage> {
        let charge = self.charge();
        if charge.budget().is_none_or(|budget| sender.may_send(charge.sizes(), budget.document_max())) {
            return Ok(());
        }

        // What was added since the last weighing is only an upper bound.
        self.statistics.weigh_now(&self.node).await;
        charge.check_growth(sender)
    }

    /// Waits until the account has room for more data, and takes `bytes` for the input itself. Returns `None` if the
    /// document is not counted in any account.
    pub(crate) async fn room_to_grow(&self, bytes: usize) -> Result<Option<Holding>, Shortage> {
        let Some(budget) = self.charge().budget() else { return Ok(None) };

        // `grown` is only an upper bound. Replace it by the real size before it fills the account, as input that
        // arrives at a full account is refused without a wait.
        if self.charge().sizes().grown > budget.document_max() / UNWEIGHED_PART {
            self.statistics.weigh_now(&self.node).await;
        }
        budget.hold(bytes, Instant::now() + WAIT_MAX).await.map(Some)
    }
}

impl OpenDocuments {
    /// Sets the admission that reserves memory for each load. From now on, a document opens only if the account has
    /// room for it.
    pub(in crate::relay::documents) fn admit_by(&self, admission: &Arc<Admission>) {
        self.0.admission.get_or_init(|| Arc::clone(admission));
    }

    /// Frees memory whenever somebody waits for some, and never returns. It tries the cheapest means first: weighing
    /// documents again, then closing unused ones, then putting others to sleep.
    pub(crate) async fn make_room(self, budget: Budget) {
        loop {
            // After each means, `excess` gives the bytes that documents still have to free to reach the target.
            let target = budget.shortage().await;
            self.0.weigh_grown().await;
            self.0.close_unused_for(budget.excess(target)).await;
            self.0.free_by_sleep(budget.excess(target) as u64);
            sleep(PAUSE).await;
        }
    }
}

impl Table {
    /// Weighs each document that is charged with an upper bound for its inputs, or for uploads that may have ended.
    /// That mostly lowers the charge, and is cheaper than closing anything.
    async fn weigh_grown(&self) {
        let mut grown = Vec::new();
        for (_, slot) in self.all() {
            let Ok(locked) = slot.0.try_lock() else { continue };
            if let Some(opened) = locked.as_ref().filter(|opened| opened.statistics.may_be_overcharged()) {
                grown.push((opened.statistics.clone(), Arc::clone(&opened.node)));
            }
        }
        let weighing = grown.iter().map(|(statistics, node)| statistics.weigh_now(node));
        let _ = timeout(BUSY_AWAITED, futures_util::future::join_all(weighing)).await;
    }

    /// Closes documents without guests, the longest unused first, until their sizes add up to `bytes`.
    async fn close_unused_for(self: &Arc<Self>, mut bytes: usize) {
        if bytes == 0 {
            return;
        }

        let now = Instant::now();
        let mut candidates = Vec::new();
        let mut chosen = Vec::new();
        for (document, slot) in self.all() {
            let Ok(locked) = slot.0.try_lock() else { continue };
            if let Some(opened) = locked.as_ref().filter(|opened| opened.is_unused() && !opened.has_unsent()) {
                let Sizes { weighed, staged, .. } = opened.statistics.charge.sizes();
                // Closing a sleeping one would load it, and free little.
                if !opened.node.core.is_asleep() {
                    candidates.push((opened.left.unwrap_or(now), document, weighed + staged));
                }
            }
        }

        candidates.sort_unstable();
        for (_, document, size) in candidates {
            if bytes > 0 {
                bytes = bytes.saturating_sub(size);
                chosen.push(document);
            }
        }

        // Each in a task of its own, as it may be busy, or panic.
        let close = |document| {
            let closing = tokio::spawn(aside::task(Arc::clone(self).close_if_still_unused(document)));
            async move { drop(timeout(WAIT_MAX, closing).await) }
        };
        stream::iter(chosen).for_each_concurrent(CLOSING_MAX, close).await;
    }

    /// Closes a document that was chosen to free memory, unless it has got a guest or unsent edits since, or its slot
    /// is locked.
    async fn close_if_still_unused(self: Arc<Self>, document: ScopeId) {
        // Hold the slot's lock until the store is closed, so that nobody opens the document before that.
        if let Some(slot) = self.slots(|slots| slots.as_ref()?.get(&document).cloned())
            && let Ok(mut opened) = slot.0.try_lock()
            && let Some(unused) = opened.take_if(|opened| opened.is_unused() && !opened.has_unsent())
        {
            drop(close_document(unused).await);
        }
        self.forget_empty(document);
    }
}
