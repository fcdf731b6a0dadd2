//! What a client's link may take: its rate limits, and its part of the relay's memory.

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, OwnedSemaphorePermit};
use tokio::time::{Instant, sleep};
use tokio_tungstenite::tungstenite::Message;

use super::Connection;
use crate::drive::core::link::{Outgoing, QueueObserver};
use crate::drive::net::link::Throttle;
use crate::relay::auth::clients::Share;
use crate::relay::auth::settings::CurrentSettings;
use crate::relay::base::budget::{Budget, Reservation, guarded};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::documents::open::Guest;
use crate::wire::frame::glance::{is_hello, is_routine, may_ask_for_data};
use crate::wire::frame::plain_len;

/// So much may wait on a link, and come in one frame, at no charge: typing does not touch the budget.
const FREE_BYTES: usize = 8 << 10;
/// Decoding a frame takes so many times its bytes at most.
const BYTES_PER_FRAME_BYTE: usize = 64;
/// An answer is no larger than the document. Its estimate may be some seconds old, so count at least two windows of a transfer.
const ANSWER_BYTES_MIN: usize = 4 << 20;
/// While memory is short, a client loses its link if it has not caught up for so long. Its download goes on with the next link.
const BEHIND_MAX: Duration = Duration::from_secs(5);

/// Even a short edit can cost as much as its document is large. Above this size, all edits go to a worker.
const CHEAP_DOCUMENT_BYTES_MAX: usize = 1 << 20;

/// What waits to be sent to one client. It is charged to the budget.
pub(super) struct Backlog {
    budget: Budget,
    waiting: Mutex<Waiting>,
    fell_behind: Notify,
}

struct Waiting {
    /// Bytes that the socket has not taken yet, and bytes in its own queues.
    queued: usize,
    sending: usize,
    reservation: Reservation,
    behind_since: Option<Instant>,
}

/// A message in the queues of a socket.
struct Sending(Arc<Backlog>, usize);

impl Drop for Sending {
    fn drop(&mut self) {
        self.0.change(|waiting| waiting.sending -= self.1);
    }
}

impl Backlog {
    pub(super) fn new(budget: &Budget) -> Arc<Self> {
        let waiting = Waiting { queued: 0, sending: 0, reservation: budget.charge(0), behind_since: None };
        Arc::new(Self { budget: budget.clone(), waiting: Mutex::new(waiting), fell_behind: Notify::new() })
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the waiting bytes with `f`, charges those above [`FREE_BYTES`], and notes since when the client has been
    /// behind.
    fn change(&self, f: impl FnOnce(&mut Waiting)) {
        let waiting = &mut *self.lock();
        f(waiting);
        let charged = (waiting.queued + waiting.sending).saturating_sub(FREE_BYTES);
        waiting.reservation.resize(charged);
        if charged == 0 {
            waiting.behind_since = None;
        } else if waiting.behind_since.is_none() {
            waiting.behind_since = Some(Instant::now());
            self.fell_behind.notify_one();
        }
    }

    /// Wraps a message so that it counts in the backlog until the socket has written it.
    pub(super) fn count(self: &Arc<Self>, message: Message) -> Message {
        let Message::Binary(frame) = message else { return message };
        let sending = Sending(Arc::clone(self), frame.len());
        self.change(|waiting| waiting.sending += frame.len());
        Message::Binary(guarded(frame, sending))
    }

    /// Waits while the budget is overdrawn.
    pub(super) async fn room(&self) {
        self.budget.reserve_in_turn(0).await;
    }

    /// Resolves when the client holds memory that others wait for.
    pub(super) async fn evicted(&self) -> CloseReason {
        loop {
            let behind_since = self.lock().behind_since;
            match behind_since {
                None => self.fell_behind.notified().await,
                Some(since) if since.elapsed() >= BEHIND_MAX && self.budget.is_short() => return CloseReason::BUSY,
                Some(_) => Box::pin(sleep(BEHIND_MAX / 5)).await,
            }
        }
    }
}

impl QueueObserver for Backlog {
    fn queued(&self, bytes: usize) {
        self.change(|waiting| waiting.queued = bytes);
    }
}

/// Holds back the frames of a client. Those of another relay pass: it has limited its clients itself, and votes must not wait.
pub(super) struct ClientThrottle<'c> {
    pub(super) connection: &'c Connection,
    pub(super) share: &'c Share,
    pub(super) guest: &'c Guest,
    pub(super) settings: &'c CurrentSettings,
    /// `None` for another relay.
    pub(super) backlog: Option<Arc<Backlog>>,
    pub(super) has_said_hello: AtomicBool,
}

impl ClientThrottle<'_> {
    /// Counts a frame against the client's rate limits, and returns how long it has to wait for them.
    fn delay(&self, bytes: usize, edits: u64) -> Duration {
        let limits = &self.settings.borrow().config.limits;
        let shares = std::iter::once(self.share).chain(&self.connection.by_token);
        shares.map(|share| share.take(bytes as u64, edits, limits)).max().unwrap_or(Duration::ZERO)
    }

    /// Estimates the most memory that it takes to decode a frame of `bytes` and to answer it.
    fn memory_bytes(&self, frame: &[u8], bytes: usize) -> usize {
        let answer = || {
            let most = self.guest.node().core.limits.repair_bytes_max();
            self.guest.memory_bytes().min(most).max(ANSWER_BYTES_MIN)
        };
        bytes.saturating_sub(FREE_BYTES) * BYTES_PER_FRAME_BYTE + if may_ask_for_data(frame) { answer() } else { 0 }
    }

    pub(super) fn count(&self, message: Message) -> Message {
        match &self.backlog {
            Some(backlog) => backlog.count(message),
            None => message,
        }
    }

    pub(super) async fn evicted(&self) -> CloseReason {
        match &self.backlog {
            Some(backlog) => backlog.evicted().await,
            None => pending().await,
        }
    }
}

impl Throttle for ClientThrottle<'_> {
    type Permit = Option<(Reservation, Option<OwnedSemaphorePermit>)>;

    fn link_up(&self, link: &Outgoing) {
        if let Some(backlog) = &self.backlog {
            link.observe(backlog.clone());
        }
    }

    fn is_cheap(&self, frame: &[u8]) -> bool {
        // The first comparison on a link may send the whole document. Later ones mostly find it the same.
        let compares_again = is_hello(frame) && self.has_said_hello.swap(true, Ordering::Relaxed);
        (is_routine(frame) || compares_again) && self.guest.memory_bytes() <= CHEAP_DOCUMENT_BYTES_MAX
    }

    async fn admit(&self, frame: &[u8], edits: u64) -> Self::Permit {
        let backlog = self.backlog.as_ref()?;
        let bytes = plain_len(frame);
        let delay = self.delay(bytes, edits);
        if !delay.is_zero() {
            Box::pin(sleep(delay)).await;
        }
        let memory = self.memory_bytes(frame, bytes);
        let turn = if memory > 0 { self.guest.turn().await } else { None };
        Some((backlog.budget.reserve_in_turn(memory).await, turn))
    }

    fn into_turn(permit: Self::Permit) -> Option<OwnedSemaphorePermit> {
        permit?.1
    }
}
