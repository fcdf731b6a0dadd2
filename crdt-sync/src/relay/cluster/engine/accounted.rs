//! Reserves memory for each page of a document's log in NATS before the document merges it.
//!
//! While the account has no room, or the document is at its limit, the document reads no further. The log keeps the rest.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};

use crate::drive::engine::{Engine, Pages, Reply};
use crate::primitives::ScopeId;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::documents::charge::{Charge, Growth};
use crate::relay::documents::open::memory::Trusted;

/// Merging a message takes so many times its bytes at most, as for a frame.
const BYTES_PER_MESSAGE_BYTE: usize = 64;
/// A document at its limit looks so often whether it has shrunk, or the limit was raised.
const RETRY_EVERY: Duration = Duration::from_secs(1);

/// An engine whose pages count in the account.
pub(super) struct Accounted<E> {
    pub(super) engine: E,
    pub(super) charge: Charge,
}

impl<E> Accounted<E> {
    /// Waits until the document may grow and the account has memory to merge a page of `bytes`. Dropping the result
    /// charges that memory to the document. Returns `None` for an empty page, or if the document is in no account.
    async fn reserve_for_page(&self, document: ScopeId, bytes: usize) -> Option<Growth> {
        if bytes == 0 {
            return None;
        }
        let budget = self.charge.budget()?;

        // Edits from the log count as those of another server. No quota applies to them, and they wait only while the
        // document is near the size at which it could no longer be loaded.
        if self.charge.check_growth(Trusted::Server).is_err() {
            warn!(%document, "its edits stay in NATS: {}", CloseReason::MEMORY_LIMIT);
        }
        while self.charge.check_growth(Trusted::Server).is_err() {
            tokio::time::sleep(RETRY_EVERY).await;
        }
        Some(self.charge.growth_within(budget.reserve_in_turn(bytes * BYTES_PER_MESSAGE_BYTE).await))
    }
}

impl<E: Engine> Engine for Accounted<E> {
    fn message_bytes_max(&self) -> usize {
        self.engine.message_bytes_max()
    }

    fn append(&self, scope: ScopeId, message: Vec<u8>) -> Reply<'_> {
        self.engine.append(scope, message)
    }

    fn follow(&self, scope: ScopeId, from: u64) -> Pages<'_> {
        let start = (self.engine.follow(scope, from), None::<Growth>);
        Box::pin(stream::unfold(start, move |(mut pages, merged)| async move {
            // A ride asks for the next page when it has merged the last one.
            drop(merged);
            let page = pages.next().await?;
            let bytes: usize = page.as_ref().map_or(0, |page| page.messages.iter().map(|(_, bytes)| bytes.len()).sum());
            Some((page, (pages, self.reserve_for_page(scope, bytes).await)))
        }))
    }

    fn trim(&self, scope: ScopeId, through: u64) -> Reply<'_> {
        self.engine.trim(scope, through)
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use futures_util::FutureExt as _;

    use super::*;
    use crate::drive::engine::Page;
    use crate::relay::base::budget::Budget;
    use crate::relay::base::memory_limit::MemoryLimit;
    use crate::repair::Amount;

    const MESSAGE_BYTES: usize = 1_000;

    struct OnePage;

    impl Engine for OnePage {
        fn message_bytes_max(&self) -> usize {
            1_024
        }

        fn append(&self, _: ScopeId, _: Vec<u8>) -> Reply<'_> {
            unreachable!("the test only reads")
        }

        fn follow(&self, _: ScopeId, _: u64) -> Pages<'_> {
            Box::pin(stream::iter([Ok(Page { messages: vec![(1, vec![0; MESSAGE_BYTES])], is_end: true })]))
        }

        fn trim(&self, _: ScopeId, _: u64) -> Reply<'_> {
            unreachable!("the test only reads")
        }
    }

    #[tokio::test]
    async fn a_page_waits_for_room_in_the_account_and_in_its_document_and_is_charged_to_that() {
        let budget = Budget::default();
        budget.set_limits(MemoryLimit(Some(256 << 20)), None);
        let engine = Accounted { engine: OnePage, charge: Charge::default() };
        engine.charge.attach(&budget);
        let mut pages = engine.follow(ScopeId::named("a"), 1);
        let documents = budget.charge_resident(budget.max());
        assert!(pages.next().now_or_never().is_none());
        drop(documents);
        assert_matches!(pages.next().await, Some(Ok(_)));
        assert_eq!(budget.usage().used_bytes, MESSAGE_BYTES * BYTES_PER_MESSAGE_BYTE);
        assert!(pages.next().await.is_none());
        assert_eq!(budget.usage().resident_bytes, MESSAGE_BYTES * BYTES_PER_MESSAGE_BYTE);

        engine.charge.settle(budget.document_max() / 10 * 17, Amount::default());
        let mut pages = engine.follow(ScopeId::named("a"), 1);
        assert!(pages.next().now_or_never().is_none());
        engine.charge.settle(0, Amount::default());
        assert_matches!(pages.next().await, Some(Ok(_)));
    }
}
