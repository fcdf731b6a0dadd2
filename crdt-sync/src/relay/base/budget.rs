//! Accounts for the relay's memory, so that the relay refuses work before the process runs out.
//!
//! The *account* is the number of bytes that the relay may use. *Work* is memory that is needed for a short time, and
//! *resident* memory stays until a document or a connection closes. The *headroom* is kept free for copies of the
//! largest document. Most work also counts against the smaller limit `requests_memory_bytes`.
//!
//! ```text
//! account = work                        a Reservation, while a request, a frame, a load or a version is under way
//!         + resident memory             a Holding, for an open document, a connection or a buffer
//!         + 3 × the largest document    for what the store and the quota copy without asking
//!         + free
//! ```
//! It is a semaphore of bytes: memory is reserved before it is used, and whatever fits does not wait behind what does not.
//! Whoever finds too little has the relay [let documents go](Budget::shortage), waits, and is refused in the end. Resident memory
//! leaves a part of the account to work, so that open documents can still be served.
//!
//! Answers that wait to be sent exist already, so they are charged even beyond the maximum. Then all work waits.

mod buffers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout_at;

use super::memory_limit::MemoryLimit;
use crate::drive::core::watch::Watch;

/// The longest time that a caller waits for memory before it is refused.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(2);
/// The most links that wait for memory at once. Each release of memory wakes all waiters, so the others queue for a
/// turn.
const LINKS_WAITING_MAX: usize = 8;
/// The extra copies of a document that a compaction, or the encoding by which a quota measures, holds. Large
/// compactions take turns.
const HEADROOM_COPIES: usize = 3;
/// Documents leave `max / FOR_WORK` bytes of the account free for work.
const FOR_WORK: usize = 4;
/// Connections leave only `max / FOR_FRAMES` bytes free, so that clients still reach the open documents of a full
/// relay. One frame counts with at most that many bytes.
const FOR_FRAMES: usize = 8;
/// The quota stops a document at `max / FOR_ONE_DOCUMENT` bytes. Up to there it can be loaded, compacted and read as
/// JSON, even with the spare capacity that the quota does not count.
const FOR_ONE_DOCUMENT: usize = 10;

/// A handle to the relay's one account. Clones share it.
#[derive(Clone)]
pub(crate) struct Budget(Arc<Shared>);

struct Shared {
    bytes: Watch<Ledger>,
    turns: Semaphore,
}

/// The limits of the account and its present use, in bytes.
#[derive(Default)]
struct Ledger {
    limit: MemoryLimit,
    /// The size of the account.
    max: usize,
    work: usize,
    /// The part of `work` that counts for `requests_memory_bytes`, and that setting.
    requests: usize,
    requests_max: usize,
    resident: usize,
    /// The number of open documents of each size.
    sizes: BTreeMap<usize, usize>,
    /// The value to which resident memory and headroom must shrink so that all waiters fit. `None` if nobody has asked.
    target: Option<usize>,
    /// Wakes the task that closes documents when `target` is set.
    has_target: Arc<Notify>,
    /// When somebody has last waited in vain.
    refused_at: Option<Instant>,
}

/// The memory of some work. It returns to the account when this is dropped.
pub(crate) struct Reservation {
    budget: Budget,
    amount: Amount,
}

/// The bytes that one reservation counts in the account (`work`), and against `requests_memory_bytes` (`requests`).
#[derive(Clone, Copy, Default, PartialEq)]
struct Amount {
    work: usize,
    requests: usize,
}

/// Resident memory. It returns to the account when this is dropped.
pub(crate) struct Holding {
    budget: Budget,
    bytes: usize,
    /// The size of its document, which needs headroom. It is 0 for anything else.
    size: usize,
}

/// The reason why memory was refused.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Shortage {
    /// Others have not returned enough in time.
    Busy,
    /// The memory for requests is too small.
    TooLarge { bytes: usize, max: usize },
    /// The whole account is too small for this document.
    Limit,
}

/// The account at one moment.
#[derive(serde::Serialize)]
pub(crate) struct Usage {
    pub(crate) limit_bytes: Option<u64>,
    pub(crate) account_bytes: Option<usize>,
    pub(crate) used_bytes: usize,
    pub(crate) resident_bytes: usize,
    pub(crate) requests_bytes: usize,
}

impl Ledger {
    /// Returns the bytes that are kept free for copies of the largest open document.
    fn headroom(&self) -> usize {
        self.sizes.last_key_value().map_or(0, |(size, _)| size * HEADROOM_COPIES)
    }

    /// Returns the part of the account that is not available to work.
    fn resident_with_headroom(&self) -> usize {
        self.resident + self.headroom()
    }

    /// Returns true if `more` bytes fit beside the resident memory, its headroom, and `work` bytes of work.
    ///
    /// If not, it lowers `target` and wakes the task that closes documents, so that a later attempt may succeed.
    fn fits_or_request_room(&mut self, more: usize, work: usize) -> bool {
        let target = self.max.checked_sub(work.saturating_add(more));
        let fits = target.is_some_and(|target| self.resident_with_headroom() <= target);
        // Without a target, only the end of other work can help.
        if !fits && let Some(target) = target {
            self.target = Some(self.target.map_or(target, |other| other.min(target)));
            self.has_target.notify_one();
        }
        fits
    }

    /// Counts `amount` as work and returns it, if it fits both the account and the limit for requests.
    fn take(&mut self, amount: Amount) -> Option<Amount> {
        let requests = self.requests.checked_add(amount.requests).filter(|requests| *requests <= self.requests_max)?;
        if amount.work > 0 && !self.fits_or_request_room(amount.work, self.work) {
            return None;
        }
        self.work += amount.work;
        self.requests = requests;
        Some(amount)
    }

    /// Counts work on stored data, if it fits.
    ///
    /// Such work can't be split, so it must be possible even above the limit for requests. It counts as at most three
    /// quarters of that limit, so no two of the largest run at once. In the account it counts in full.
    fn take_for_stored_data(&mut self, bytes: usize) -> Option<Amount> {
        self.take(Amount { work: bytes, requests: bytes.min(self.requests_max / 4 * 3) })
    }

    /// Counts the work on a frame, if it fits. The amount is capped for both limits, as a frame must fit sooner or
    /// later.
    fn take_for_frame(&mut self, bytes: usize) -> Option<Amount> {
        self.take(Amount { work: bytes.min(self.max / FOR_FRAMES), requests: bytes.min(self.requests_max / 4 * 3) })
    }

    /// Counts the work of loading a document, if it fits the account. The limit for requests does not apply.
    fn take_for_load(&mut self, bytes: usize) -> Option<Amount> {
        self.fits_or_request_room(bytes, self.work).then(|| {
            self.work += bytes;
            Amount { work: bytes, requests: 0 }
        })
    }

    /// Counts `bytes` as resident memory, if they fit. They must leave headroom for a document of `size` bytes, and
    /// `max / for_work` bytes for work.
    fn hold(&mut self, bytes: usize, size: usize, for_work: usize) -> Option<()> {
        // Only the headroom beyond that of the largest open document is new.
        let headroom = (size * HEADROOM_COPIES).saturating_sub(self.headroom());
        // Check twice: with the new headroom beside the part that is kept for work, and without it beside the work that
        // is under way. The new headroom is needed only after the document's load has returned its own memory.
        let fits = self.fits_or_request_room(bytes + headroom, self.max / for_work)
            && self.fits_or_request_room(bytes, self.work);
        fits.then(|| self.resident += bytes)
    }
}

impl Default for Budget {
    fn default() -> Self {
        Self(Arc::new(Shared { bytes: Watch::default(), turns: Semaphore::new(LINKS_WAITING_MAX) }))
    }
}

/// The limits, and the use.
impl Budget {
    /// Sizes the account for the process's memory `limit`, and sets the limit for requests, whose default follows from
    /// it.
    pub(crate) fn set_limits(&self, limit: MemoryLimit, requests_max: Option<u64>) {
        let [max, requests_max] = [limit.account(), requests_max.unwrap_or(limit.requests())]
            .map(|bytes| bytes.try_into().unwrap_or(usize::MAX));
        self.0.bytes.update(|ledger| (ledger.limit, ledger.max, ledger.requests_max) = (limit, max, requests_max));
    }

    /// Returns the size of the account in bytes.
    pub(crate) fn max(&self) -> usize {
        self.0.bytes.read(|ledger| ledger.max)
    }

    /// Returns the bytes of memory at which one document stops growing. Other modules call this the document's *share*.
    pub(crate) fn document_max(&self) -> usize {
        self.max() / FOR_ONE_DOCUMENT
    }

    /// Returns the present use of the account, for the metrics and the status page.
    pub(crate) fn usage(&self) -> Usage {
        self.0.bytes.read(|ledger| Usage {
            limit_bytes: ledger.limit.0,
            account_bytes: ledger.limit.0.map(|_| ledger.max),
            used_bytes: ledger.work + ledger.resident_with_headroom(),
            resident_bytes: ledger.resident,
            requests_bytes: ledger.requests,
        })
    }

    /// Returns true if a caller was refused memory within the last few seconds.
    pub(crate) fn is_short(&self) -> bool {
        self.0.bytes.read(|ledger| ledger.refused_at).is_some_and(|at| at.elapsed() < 2 * WAIT_MAX)
    }

    /// Fails unless an empty account could hold a document of `size` bytes with its headroom, and `work` bytes of work
    /// on it. After such a failure, waiting can't help.
    pub(crate) fn check(&self, size: usize, work: usize) -> Result<(), Shortage> {
        let max = self.max();
        let with_headroom = size.saturating_mul(1 + HEADROOM_COPIES);
        if with_headroom.saturating_add(work.max(max / FOR_WORK)) <= max { Ok(()) } else { Err(Shortage::Limit) }
    }

    /// Returns the bytes to reserve for a read that takes `work` bytes, of a document of `size` bytes. Fails if the
    /// whole account is too small.
    ///
    /// A large read reserves less than `work`, and uses the document's headroom for the rest: it is small values that
    /// take much to read, and those take little to compact.
    pub(crate) fn bytes_to_reserve_for_read(&self, size: usize, work: usize) -> Result<usize, Shortage> {
        let max = self.max();
        if size.saturating_add(work) > max {
            return Err(Shortage::Limit);
        }

        // This is what the account has left beside the document, its headroom and the part for frames.
        let free = (max - max / FOR_FRAMES).saturating_sub(size * (1 + HEADROOM_COPIES));
        Ok(work.min(free))
    }

    /// Waits until somebody lacks memory that documents hold. Returns the target for [`excess`](Self::excess).
    pub(crate) async fn shortage(&self) -> usize {
        // Clear the old target. The update wakes all who still wait for memory, and each sets its target again.
        let has_target = self.0.bytes.update(|ledger| {
            ledger.target = None;
            Arc::clone(&ledger.has_target)
        });
        loop {
            has_target.notified().await;
            if let Some(target) = self.0.bytes.read(|ledger| ledger.target) {
                return target;
            }
        }
    }

    /// Returns the bytes that documents still have to release to reach a `target` from [`shortage`](Self::shortage).
    pub(crate) fn excess(&self, target: usize) -> usize {
        self.0.bytes.read(|ledger| ledger.resident_with_headroom().saturating_sub(target))
    }
}

/// Memory for work.
impl Budget {
    /// Counts memory that is in use already as work. It does not wait, and may overdraw the account.
    pub(crate) fn charge(&self, bytes: usize) -> Reservation {
        let mut reservation = self.wrap_reservation(Amount::default());
        reservation.resize(bytes);
        reservation
    }

    /// Reserves `bytes` for a request, and waits up to [`WAIT_MAX`] for them.
    pub(crate) async fn reserve(&self, bytes: usize) -> Result<Reservation, Shortage> {
        let mut reservation = self.wrap_reservation(Amount::default());
        reservation.grow(bytes).await.map(|()| reservation)
    }

    /// Reserves `bytes` for work on stored data, and waits up to [`WAIT_MAX`] for them. The part that counts against
    /// the limit for requests is capped, so that large documents can be served, too.
    pub(crate) async fn reserve_capped(&self, bytes: usize) -> Result<Reservation, Shortage> {
        self.check(0, bytes)?;
        self.wait(Instant::now() + WAIT_MAX, |ledger| ledger.take_for_stored_data(bytes))
            .await
            .map(|amount| self.wrap_reservation(amount))
    }

    /// Reserves `bytes` for work on stored data if they fit now, for a caller that can't wait: with a deadline of now,
    /// `wait` tries once. It counts them as `reserve_capped` does.
    pub(crate) fn try_reserve(&self, bytes: usize) -> Option<Reservation> {
        self.0
            .bytes
            .wait(Some(Instant::now()), |ledger| ledger.take_for_stored_data(bytes))
            .map(|amount| self.wrap_reservation(amount))
    }

    /// Reserves for work on stored data, and blocks the thread while it waits.
    pub(crate) fn reserve_blocking(&self, bytes: usize) -> Result<Reservation, Shortage> {
        let taken = self.0.bytes.wait(Some(Instant::now() + WAIT_MAX), |ledger| ledger.take_for_stored_data(bytes));
        taken.ok_or_else(|| self.note_refusal()).map(|amount| self.wrap_reservation(amount))
    }

    /// Reserves `bytes` for reading a document from the store, and waits until `deadline`. The limit for requests does
    /// not apply.
    pub(crate) async fn reserve_for_load(&self, bytes: usize, deadline: Instant) -> Result<Reservation, Shortage> {
        self.check(0, bytes)?;
        self.wait(deadline, |ledger| ledger.take_for_load(bytes)).await.map(|amount| self.wrap_reservation(amount))
    }

    /// Reserves `bytes` for a frame that a link has received. A link can't be told to retry, so this never fails: it
    /// queues for a turn, and waits as long as it takes.
    pub(crate) async fn reserve_in_turn(&self, bytes: usize) -> Reservation {
        let take = move |ledger: &mut Ledger| ledger.take_for_frame(bytes);
        if let Some(amount) = self.0.bytes.wait(Some(Instant::now()), take) {
            return self.wrap_reservation(amount);
        }
        // In a box, as most links never get here.
        Box::pin(async move {
            let _turn = self.0.turns.acquire().await;
            loop {
                if let Ok(amount) = self.wait(Instant::now() + WAIT_MAX, take).await {
                    return self.wrap_reservation(amount);
                }
            }
        })
        .await
    }

    /// Calls `take` after each change of the account until it succeeds. At `deadline` it fails with [`Shortage::Busy`].
    async fn wait<R>(&self, deadline: Instant, take: impl FnMut(&mut Ledger) -> Option<R>) -> Result<R, Shortage> {
        timeout_at(deadline.into(), self.0.bytes.when(take)).await.map_err(|_| self.note_refusal())
    }

    /// Records the time of a refusal for [`is_short`](Self::is_short), and returns the error for the caller.
    fn note_refusal(&self) -> Shortage {
        self.0.bytes.update(|ledger| ledger.refused_at = Some(Instant::now()));
        Shortage::Busy
    }

    /// Wraps an amount that is counted already in a guard that releases it.
    fn wrap_reservation(&self, amount: Amount) -> Reservation {
        Reservation { budget: self.clone(), amount }
    }
}

/// Resident memory.
impl Budget {
    /// Counts memory that is in use already as resident. It does not wait, and may overdraw the account.
    pub(crate) fn charge_resident(&self, bytes: usize) -> Holding {
        let mut holding = self.wrap_holding(0);
        holding.set(bytes, 0);
        holding
    }

    /// Takes resident memory for a document that is about to grow, and waits until `deadline` for it.
    pub(crate) async fn hold(&self, bytes: usize, deadline: Instant) -> Result<Holding, Shortage> {
        self.wait(deadline, |ledger| ledger.hold(bytes, 0, FOR_WORK)).await.map(|()| self.wrap_holding(bytes))
    }

    /// Takes `bytes` of resident memory for a document and `load` bytes of work for loading it, in one step. Two
    /// openings that took one part each could wait for each other.
    pub(crate) async fn hold_and_load(
        &self,
        bytes: usize,
        load: usize,
        deadline: Instant,
    ) -> Result<(Reservation, Holding), Shortage> {
        let take = |ledger: &mut Ledger| {
            let work = ledger.work + load;

            // Check that both fit together before either is counted, as a failure must leave nothing counted.
            ledger.fits_or_request_room(bytes, work).then_some(())?;
            ledger.hold(bytes, bytes, FOR_WORK)?;
            let taken = ledger.take_for_load(load);
            debug_assert!(taken.is_some(), "the load has fitted beside the holding");
            taken
        };
        self.wait(deadline, take).await.map(|amount| (self.wrap_reservation(amount), self.wrap_holding(bytes)))
    }

    /// Takes resident memory for a connection or its input, and waits up to [`WAIT_MAX`] for it. It may use half of the
    /// part that documents leave free.
    pub(crate) async fn hold_for_connection(&self, bytes: usize) -> Result<Holding, Shortage> {
        self.wait(Instant::now() + WAIT_MAX, |ledger| ledger.hold(bytes, 0, FOR_FRAMES))
            .await
            .map(|()| self.wrap_holding(bytes))
    }

    /// Wraps resident bytes that are counted already in a guard that releases them.
    fn wrap_holding(&self, bytes: usize) -> Holding {
        Holding { budget: self.clone(), bytes, size: 0 }
    }
}

impl Reservation {
    pub(crate) fn bytes(&self) -> usize {
        self.amount.work
    }

    /// Adds `more` bytes to the reservation, and waits up to [`WAIT_MAX`] for them. Fails at once if the total could
    /// never fit.
    pub(crate) async fn grow(&mut self, more: usize) -> Result<(), Shortage> {
        let bytes = self.amount.requests.saturating_add(more);
        let max = self.budget.0.bytes.read(|ledger| ledger.requests_max.min(ledger.max));
        if bytes > max {
            return Err(Shortage::TooLarge { bytes, max });
        }
        self.budget
            .wait(Instant::now() + WAIT_MAX, |ledger| ledger.take(Amount { work: more, requests: more }))
            .await?;
        self.amount = Amount { work: self.amount.work + more, requests: bytes };
        Ok(())
    }

    /// Sets the reservation to `bytes`. It does not wait, and may overdraw the account.
    pub(crate) fn resize(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.amount, Amount { work: bytes, requests: bytes });
        if before != self.amount {
            self.budget.0.bytes.update(|ledger| {
                ledger.work = ledger.work - before.work + bytes;
                ledger.requests = ledger.requests - before.requests + bytes;
            });
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.resize(0);
    }
}

impl Holding {
    /// Sets the holding to `bytes`, with headroom for a document of `size` bytes. It does not wait, and may overdraw
    /// the account.
    pub(crate) fn set(&mut self, bytes: usize, size: usize) {
        let old_bytes = std::mem::replace(&mut self.bytes, bytes);
        let old_size = std::mem::replace(&mut self.size, size);
        if (old_bytes, old_size) == (bytes, size) {
            return;
        }
        self.budget.0.bytes.update(|ledger| {
            ledger.resident = ledger.resident - old_bytes + bytes;

            // Move the document to its new size in the table from which the headroom is computed.
            if let Some(count) = ledger.sizes.remove(&old_size).filter(|count| *count > 1) {
                ledger.sizes.insert(old_size, count - 1);
            }
            if size > 0 {
                *ledger.sizes.entry(size).or_default() += 1;
            }
        });
    }
}

impl Drop for Holding {
    fn drop(&mut self) {
        self.set(0, 0);
    }
}

/// Wraps `bytes` so that `guard` lives as long as they do, in whichever queue they wait.
pub(crate) fn guarded(bytes: impl AsRef<[u8]> + Send + 'static, guard: impl Send + 'static) -> hyper::body::Bytes {
    struct Guarded<B, G>(B, G);
    impl<B: AsRef<[u8]>, G> AsRef<[u8]> for Guarded<B, G> {
        fn as_ref(&self) -> &[u8] {
            self.0.as_ref()
        }
    }
    hyper::body::Bytes::from_owner(Guarded(bytes, guard))
}
