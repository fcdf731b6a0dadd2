//! The account of the relay's memory.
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

pub(crate) const WAIT_MAX: Duration = Duration::from_secs(2);
/// Each return of bytes wakes all who wait for some. So links wait for a turn first.
const LINKS_WAITING_MAX: usize = 8;
/// A compaction, or the encoding by which a quota measures, holds a document so many more times. Large compactions take turns.
const HEADROOM_COPIES: usize = 3;
/// Documents leave one of so many parts of the account to work.
const FOR_WORK: usize = 4;
/// Connections leave half as much, so that clients still reach the open documents of a full relay. A frame counts at most so much.
const FOR_FRAMES: usize = 8;
/// The quota stops a document at one of so many parts of the account. Up to there it can be loaded, compacted and read as JSON,
/// even with the spare capacity that the quota does not count.
const FOR_ONE_DOCUMENT: usize = 10;

#[derive(Clone)]
pub(crate) struct Budget(Arc<Shared>);

struct Shared {
    bytes: Watch<Bytes>,
    turns: Semaphore,
}

#[derive(Default)]
struct Bytes {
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
    /// The resident memory, with its headroom, at which those who wait would fit.
    target: Option<usize>,
    has_target: Arc<Notify>,
    /// When somebody has last waited in vain.
    refused_at: Option<Instant>,
}

/// The memory of some work. It returns to the account when this is dropped.
pub(crate) struct Reservation {
    budget: Budget,
    amount: Amount,
}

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

impl Bytes {
    fn headroom(&self) -> usize {
        self.sizes.last_key_value().map_or(0, |(size, _)| size * HEADROOM_COPIES)
    }

    fn kept(&self) -> usize {
        self.resident + self.headroom()
    }

    /// Whether so many more bytes fit beside so much work. If not, it asks for the missing ones.
    fn has_room(&mut self, more: usize, work: usize) -> bool {
        let target = self.max.checked_sub(work.saturating_add(more));
        let fits = target.is_some_and(|target| self.kept() <= target);
        // Without a target, only the end of other work can help.
        if let Some(target) = target.filter(|_| !fits) {
            self.target = Some(self.target.map_or(target, |other| other.min(target)));
            self.has_target.notify_one();
        }
        fits
    }

    fn take(&mut self, amount: Amount) -> Option<Amount> {
        let requests = self.requests.checked_add(amount.requests).filter(|requests| *requests <= self.requests_max)?;
        if amount.work > 0 && !self.has_room(amount.work, self.work) {
            return None;
        }
        self.work = self.work + amount.work;
        self.requests = requests;
        Some(amount)
    }

    /// Work on stored data can't be split. It takes at most three quarters of the memory for requests, so no two of the largest
    /// run at once. In the account it counts in full.
    fn take_capped(&mut self, bytes: usize) -> Option<Amount> {
        self.take(Amount { work: bytes, requests: bytes.min(self.requests_max / 4 * 3) })
    }

    /// The same for a frame, which must fit some time.
    fn take_for_frame(&mut self, bytes: usize) -> Option<Amount> {
        self.take(Amount { work: bytes.min(self.max / FOR_FRAMES), requests: bytes.min(self.requests_max / 4 * 3) })
    }

    fn take_for_load(&mut self, bytes: usize) -> Option<Amount> {
        self.has_room(bytes, self.work).then(|| {
            self.work += bytes;
            Amount { work: bytes, requests: 0 }
        })
    }

    /// Takes resident memory, if a document of this size has its headroom, and work one of so many parts of the account.
    fn hold(&mut self, bytes: usize, size: usize, for_work: usize) -> Option<()> {
        let headroom = (size * HEADROOM_COPIES).saturating_sub(self.headroom());
        // The new headroom is needed only after the load has returned its own memory.
        let fits = self.has_room(bytes + headroom, self.max / for_work) && self.has_room(bytes, self.work);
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
    pub(crate) fn set_limits(&self, limit: MemoryLimit, requests_max: Option<u64>) {
        let [max, requests_max] = [limit.account(), requests_max.unwrap_or(limit.requests())]
            .map(|bytes| bytes.try_into().unwrap_or(usize::MAX));
        self.0.bytes.update(|all| (all.limit, all.max, all.requests_max) = (limit, max, requests_max));
    }

    /// The size of the account.
    pub(crate) fn max(&self) -> usize {
        self.0.bytes.read(|all| all.max)
    }

    /// The memory at which one document stops growing.
    pub(crate) fn document_max(&self) -> usize {
        self.max() / FOR_ONE_DOCUMENT
    }

    pub(crate) fn usage(&self) -> Usage {
        self.0.bytes.read(|all| Usage {
            limit_bytes: all.limit.0,
            account_bytes: all.limit.0.map(|_| all.max),
            used_bytes: all.work + all.kept(),
            resident_bytes: all.resident,
            requests_bytes: all.requests,
        })
    }

    /// Whether somebody has just waited in vain.
    pub(crate) fn is_short(&self) -> bool {
        self.0.bytes.read(|all| all.refused_at).is_some_and(|at| at.elapsed() < 2 * WAIT_MAX)
    }

    /// Fails unless an empty account could hold a document of this size, and so much work on it.
    pub(crate) fn check(&self, size: usize, work: usize) -> Result<(), Shortage> {
        let max = self.max();
        let kept = size.saturating_mul(1 + HEADROOM_COPIES);
        if kept.saturating_add(work.max(max / FOR_WORK)) <= max { Ok(()) } else { Err(Shortage::Limit) }
    }

    /// The bytes to reserve for a read of a document of this size. A large read uses the document's headroom for the rest: it is
    /// small values that take much to read, and those take little to compact.
    pub(crate) fn for_read(&self, size: usize, work: usize) -> Result<usize, Shortage> {
        let max = self.max();
        if size.saturating_add(work) > max {
            return Err(Shortage::Limit);
        }
        let free = (max - max / FOR_FRAMES).saturating_sub(size * (1 + HEADROOM_COPIES));
        Ok(work.min(free))
    }

    /// Waits until somebody lacks memory that documents hold. Returns the target for [`excess`](Self::excess).
    pub(crate) async fn shortage(&self) -> usize {
        // All who still wait look again, and renew their targets.
        let has_target = self.0.bytes.update(|all| {
            all.target = None;
            Arc::clone(&all.has_target)
        });
        loop {
            has_target.notified().await;
            if let Some(target) = self.0.bytes.read(|all| all.target) {
                return target;
            }
        }
    }

    /// The bytes that documents still have to return.
    pub(crate) fn excess(&self, target: usize) -> usize {
        self.0.bytes.read(|all| all.kept().saturating_sub(target))
    }
}

/// Memory for work.
impl Budget {
    /// Counts memory that is in use already.
    pub(crate) fn charge(&self, bytes: usize) -> Reservation {
        let mut reservation = self.reserved(Amount::default());
        reservation.resize(bytes);
        reservation
    }

    pub(crate) async fn reserve(&self, bytes: usize) -> Result<Reservation, Shortage> {
        let mut reservation = self.reserved(Amount::default());
        reservation.grow(bytes).await.map(|()| reservation)
    }

    /// Reserves for work on stored data.
    pub(crate) async fn reserve_capped(&self, bytes: usize) -> Result<Reservation, Shortage> {
        self.check(0, bytes)?;
        self.wait(Instant::now() + WAIT_MAX, |all| all.take_capped(bytes)).await.map(|amount| self.reserved(amount))
    }

    /// Reserves for work on stored data, without waiting.
    pub(crate) fn try_reserve(&self, bytes: usize) -> Option<Reservation> {
        self.0.bytes.wait(Some(Instant::now()), |all| all.take_capped(bytes)).map(|amount| self.reserved(amount))
    }

    /// Reserves for work on stored data, and blocks the thread while it waits.
    pub(crate) fn reserve_blocking(&self, bytes: usize) -> Result<Reservation, Shortage> {
        let taken = self.0.bytes.wait(Some(Instant::now() + WAIT_MAX), |all| all.take_capped(bytes));
        taken.ok_or_else(|| self.refuse()).map(|amount| self.reserved(amount))
    }

    /// Reserves for reading a document from the store. That is no request.
    pub(crate) async fn reserve_for_load(&self, bytes: usize, deadline: Instant) -> Result<Reservation, Shortage> {
        self.check(0, bytes)?;
        self.wait(deadline, |all| all.take_for_load(bytes)).await.map(|amount| self.reserved(amount))
    }

    /// Reserves for a link, which can't be told to come again with a frame. It waits as long as it takes.
    pub(crate) async fn reserve_in_turn(&self, bytes: usize) -> Reservation {
        let take = move |all: &mut Bytes| all.take_for_frame(bytes);
        if let Some(amount) = self.0.bytes.wait(Some(Instant::now()), take) {
            return self.reserved(amount);
        }
        // In a box, as most links never get here.
        Box::pin(async move {
            let _turn = self.0.turns.acquire().await;
            loop {
                if let Ok(amount) = self.wait(Instant::now() + WAIT_MAX, take).await {
                    return self.reserved(amount);
                }
            }
        })
        .await
    }

    async fn wait<R>(&self, deadline: Instant, take: impl FnMut(&mut Bytes) -> Option<R>) -> Result<R, Shortage> {
        timeout_at(deadline.into(), self.0.bytes.when(take)).await.map_err(|_| self.refuse())
    }

    fn refuse(&self) -> Shortage {
        self.0.bytes.update(|all| all.refused_at = Some(Instant::now()));
        Shortage::Busy
    }

    fn reserved(&self, amount: Amount) -> Reservation {
        Reservation { budget: self.clone(), amount }
    }
}

/// Resident memory.
impl Budget {
    /// Counts memory that is in use already.
    pub(crate) fn held(&self, bytes: usize) -> Holding {
        let mut holding = self.holding(0);
        holding.set(bytes, 0);
        holding
    }

    /// Takes memory for a document that is about to grow.
    pub(crate) async fn hold(&self, bytes: usize, deadline: Instant) -> Result<Holding, Shortage> {
        self.wait(deadline, |all| all.hold(bytes, 0, FOR_WORK)).await.map(|()| self.holding(bytes))
    }

    /// Takes the memory of a document and that of its load in one step. Openings that took one part each could wait for each other.
    pub(crate) async fn hold_and_load(
        &self,
        bytes: usize,
        load: usize,
        deadline: Instant,
    ) -> Result<(Reservation, Holding), Shortage> {
        let take = |all: &mut Bytes| {
            let work = all.work + load;
            all.has_room(bytes, work).then_some(())?;
            all.hold(bytes, bytes, FOR_WORK)?;
            all.take_for_load(load)
        };
        self.wait(deadline, take).await.map(|amount| (self.reserved(amount), self.holding(bytes)))
    }

    pub(crate) async fn hold_for_connection(&self, bytes: usize) -> Result<Holding, Shortage> {
        self.wait(Instant::now() + WAIT_MAX, |all| all.hold(bytes, 0, FOR_FRAMES)).await.map(|()| self.holding(bytes))
    }

    fn holding(&self, bytes: usize) -> Holding {
        Holding { budget: self.clone(), bytes, size: 0 }
    }
}

impl Reservation {
    pub(crate) fn bytes(&self) -> usize {
        self.amount.work
    }

    pub(crate) async fn grow(&mut self, more: usize) -> Result<(), Shortage> {
        let bytes = self.amount.requests.saturating_add(more);
        let max = self.budget.0.bytes.read(|all| all.requests_max.min(all.max));
        if bytes > max {
            return Err(Shortage::TooLarge { bytes, max });
        }
        self.budget.wait(Instant::now() + WAIT_MAX, |all| all.take(Amount { work: more, requests: more })).await?;
        self.amount = Amount { work: self.amount.work + more, requests: bytes };
        Ok(())
    }

    /// Counts so many bytes from now on, whether they fit or not.
    pub(crate) fn resize(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.amount, Amount { work: bytes, requests: bytes });
        if before != self.amount {
            self.budget.0.bytes.update(|all| {
                all.work = all.work - before.work + bytes;
                all.requests = all.requests - before.requests + bytes;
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
    /// Counts so many bytes from now on, whether they fit or not, and keeps headroom for a document of this size.
    pub(crate) fn set(&mut self, bytes: usize, size: usize) {
        let before = (std::mem::replace(&mut self.bytes, bytes), std::mem::replace(&mut self.size, size));
        if before == (bytes, size) {
            return;
        }
        self.budget.0.bytes.update(|all| {
            all.resident = all.resident - before.0 + bytes;
            if let Some(count) = all.sizes.remove(&before.1).filter(|count| *count > 1) {
                all.sizes.insert(before.1, count - 1);
            }
            if size > 0 {
                *all.sizes.entry(size).or_default() += 1;
            }
        });
    }
}

impl Drop for Holding {
    fn drop(&mut self) {
        self.set(0, 0);
    }
}

/// Bytes that keep a guard alive, in whichever queue they wait.
pub(crate) fn guarded(bytes: impl AsRef<[u8]> + Send + 'static, guard: impl Send + 'static) -> hyper::body::Bytes {
    struct Guarded<B, G>(B, G);
    impl<B: AsRef<[u8]>, G> AsRef<[u8]> for Guarded<B, G> {
        fn as_ref(&self) -> &[u8] {
            self.0.as_ref()
        }
    }
    hyper::body::Bytes::from_owner(Guarded(bytes, guard))
}
