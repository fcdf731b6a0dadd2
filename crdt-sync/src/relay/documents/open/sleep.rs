//! Puts open documents to sleep, and wakes them within the relay's memory account.
//!
//! A *sleeping* document keeps its links, but its data is only in the store. So sleep returns memory as closing does.
//! Waking loads the data again, and has to reserve memory through the [`Admission`], as opening does.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::Mutex;

use super::{Slot, Table};
use crate::drive::core::Driver;
use crate::drive::core::disk::Done;
use crate::drive::core::sleep::Awake;
use crate::primitives::{NodeError, ScopeId};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::documents::admission::Admission;
use crate::relay::documents::statistics::{EMPTY_BYTES, Statistics};

/// A link, or a clean close, waits so many times for the memory to wake its document.
const ATTEMPTS_MAX: usize = 5;

/// A larger document waits longer before it sleeps, in proportion to its memory, as its load takes that much longer.
const QUICK_LOAD_BYTES: usize = 2 << 20;

/// After how many milliseconds without a change small documents sleep; 0 for only when they are asked to.
pub(super) type SleepAfter = Arc<AtomicU64>;

/// Loads one sleeping document, once the account has room for it.
pub(crate) struct Loader {
    document: ScopeId,
    core: Weak<Driver>,
    admission: Option<Arc<Admission>>,
    statistics: Statistics,
    /// Of all who need the document, one reserves for it.
    turn: Mutex<()>,
    /// Why the relay has closed the document under its clients. Without a reason, its store has failed.
    pub(super) close_reason: OnceLock<CloseReason>,
}

impl Loader {
    /// Creates the loader of a document, and lets the document sleep from now on. The driver gets two callbacks: one
    /// for the idle time before it sleeps, and one that wakes it when a link needs its data.
    pub(super) fn attach(
        document: ScopeId,
        core: &Arc<Driver>,
        admission: Option<Arc<Admission>>,
        after: SleepAfter,
        statistics: Statistics,
    ) -> Arc<Self> {
        let for_idle_time = statistics.clone();
        let idle_time = move || {
            let ms = after.load(Ordering::Relaxed);
            let factor = (for_idle_time.known().bytes / QUICK_LOAD_BYTES).max(1) as u64;
            (ms > 0).then(|| Duration::from_millis(ms.saturating_mul(factor)))
        };

        let loader = Arc::new(Self {
            document,
            core: Arc::downgrade(core),
            admission,
            statistics,
            turn: Mutex::default(),
            close_reason: OnceLock::new(),
        });
        let for_links = Arc::clone(&loader);
        let runtime = Handle::current();
        let on_need = move |_: &Arc<Driver>| {
            let loader = Arc::clone(&for_links);
            runtime.spawn(async move { drop(loader.wake_or_give_up().await) });
        };
        core.allow_sleep(Box::new(idle_time), Box::new(on_need));
        loader
    }

    /// Loads the document if it sleeps, and returns a guard that keeps it awake. Returns `None` if memory is short; the
    /// admission then says why.
    pub(crate) async fn wake(&self) -> Result<Option<Awake>, NodeError> {
        let core = self.core.upgrade().ok_or(NodeError::Closed)?;
        let _awake = core.hold_awake();
        match &self.admission {
            // Box this large future, or the future of every connection would have to keep room for it.
            Some(admission) if core.is_asleep() => Box::pin(self.admit_and_wake(&core, admission)).await,
            _ => core.keep_awake().await.map(Some),
        }
    }

    /// Reserves the memory for loading a sleeping document, and loads it. Returns `None` if the memory is refused.
    async fn admit_and_wake(&self, core: &Arc<Driver>, admission: &Admission) -> Result<Option<Awake>, NodeError> {
        let since = Instant::now();

        // Only the first caller reserves. Those behind it find the document awake.
        let _turn = self.turn.lock().await;
        let mut loading = None;
        if core.is_asleep() {
            // It was weighed when it fell asleep, so the store need not be read to find its size. The admission takes
            // the size of the data alone, and adds that of an empty node itself.
            let size = self.statistics.known().bytes.saturating_sub(EMPTY_BYTES);
            loading = admission.admit(self.document, Some(size), since).await?;
            if loading.is_none() {
                return Ok(None);
            }
        }

        let awake = core.keep_awake().await;
        if loading.is_some() {
            // The frames that have waited are answered under the node's lock. This empty read waits for that lock, so
            // that the reservation lasts until they are done.
            core.call(|core| core.read_if_awake(|_| ())).await;
        }

        drop(loading);
        awake.map(Some)
    }

    /// Wakes the document for a caller that can't be told to retry, such as a link with a frame.
    ///
    /// If several attempts find no memory, or the load fails, it stops the document and returns `None`. That loses
    /// nothing, as all of a sleeping document is stored.
    pub(super) async fn wake_or_give_up(&self) -> Option<Awake> {
        for _ in 0..ATTEMPTS_MAX {
            match self.wake().await {
                Ok(None) => {}
                Ok(awake) => return awake,
                Err(error) => {
                    self.give_up(&error);
                    return None;
                }
            }
        }
        self.give_up(self.close_reason.get_or_init(|| self.refusal()));
        None
    }

    /// Returns the reason why the memory to wake this document was refused.
    fn refusal(&self) -> CloseReason {
        let refusal = self.admission.as_ref().and_then(|admission| admission.refusal(self.document));
        refusal.unwrap_or(CloseReason::MEMORY_SHORT)
    }

    /// Ends the document as a failure of its store does. Its clients connect again, and then hear the reason.
    fn give_up(&self, why: &dyn ToString) {
        if let Some(core) = self.core.upgrade().filter(|core| !core.is_closed()) {
            let error = std::io::Error::other(why.to_string());
            core.post(move |core| core.done(Done::Failed(error.into())));
        }
    }
}

impl Table {
    /// Asks documents to sleep, the longest idle first, until that frees about `bytes` of memory.
    pub(super) fn free_by_sleep(&self, mut bytes: u64) {
        if bytes == 0 {
            return;
        }

        let candidate = |(_, slot): (ScopeId, Arc<Slot>)| {
            let slot = slot.0.try_lock().ok()?;
            let opened = slot.as_ref()?;
            Some((opened.statistics.known().idle_since_and_freeable()?, opened.node.core.driver()))
        };
        let mut awake: Vec<_> = self.all().into_iter().filter_map(candidate).collect();
        awake.sort_unstable_by_key(|((since, _), _)| *since);

        // `fall_asleep` only asks. It returns false for a document that has been too busy to follow an earlier request.
        for ((_, freed), core) in awake {
            if bytes > 0 && core.fall_asleep() {
                bytes = bytes.saturating_sub(freed);
            }
        }
    }
}
