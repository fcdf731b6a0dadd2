//! Counts input that waits in memory. Each buffer has a bound of its own, and an [`Account`] bounds their sum.

use std::sync::Arc;

/// So much may wait in a buffer at no charge. Typing thus never touches the account, and is never refused.
pub(crate) const FREE_BYTES: usize = 8 << 10;

/// The memory that all buffers share.
pub(crate) trait Account: Send + Sync {
    /// Takes so many bytes without waiting, or says why not.
    fn take(&self, bytes: usize) -> Result<(), &'static str>;

    fn give_back(&self, bytes: usize);
}

/// Makes buffers that count in one account. Those of the default count nowhere.
#[derive(Clone, Default)]
pub(crate) struct Buffers(Option<Arc<dyn Account>>);

/// The memory of one buffer. It returns to the account when this is dropped.
pub(crate) struct Buffered {
    buffers: Buffers,
    bytes: usize,
}

impl Buffers {
    /// Makes buffers whose memory counts in `account`.
    #[cfg(any(feature = "relay", all(test, feature = "engine")))]
    pub(crate) fn within(account: Arc<dyn Account>) -> Self {
        Self(Some(account))
    }

    /// Makes the counter for a new, empty buffer.
    pub(crate) fn empty(&self) -> Buffered {
        Buffered { buffers: self.clone(), bytes: 0 }
    }
}

impl Buffered {
    #[cfg(any(feature = "websocket", feature = "engine-nats"))]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Sets the size of the buffer, and takes the difference from the account or gives it back. If the account refuses,
    /// the count is as before, and the caller has to drop the input.
    pub(crate) fn resize(&mut self, bytes: usize) -> Result<(), &'static str> {
        let more = charged(bytes).saturating_sub(charged(self.bytes));
        if more > 0
            && let Some(account) = &self.buffers.0
        {
            account.take(more)?;
        }
        self.shrink_to(bytes);
        self.bytes = bytes;
        Ok(())
    }

    /// Lowers the size of the buffer to at most `bytes`, and gives the difference back. It can't fail.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        let less = charged(self.bytes).saturating_sub(charged(bytes));
        if less > 0
            && let Some(account) = &self.buffers.0
        {
            account.give_back(less);
        }
        self.bytes = self.bytes.min(bytes);
    }
}

impl Drop for Buffered {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

/// Returns how much of a buffer of this size counts in the account.
fn charged(bytes: usize) -> usize {
    bytes.saturating_sub(FREE_BYTES)
}

#[cfg(all(test, any(feature = "relay", feature = "engine")))]
pub(crate) mod testing {
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    pub(crate) const NO_ROOM: &str = "no room";

    #[derive(Default)]
    pub(crate) struct Bounded {
        pub(crate) max: AtomicUsize,
        pub(crate) used: AtomicUsize,
    }

    impl super::Account for Bounded {
        fn take(&self, bytes: usize) -> Result<(), &'static str> {
            let more = |used: usize| Some(used + bytes).filter(|sum| *sum <= self.max.load(SeqCst));
            self.used.try_update(SeqCst, SeqCst, more).map(drop).map_err(|_| NO_ROOM)
        }

        fn give_back(&self, bytes: usize) {
            assert!(self.used.fetch_sub(bytes, SeqCst) >= bytes);
        }
    }
}
