//! Counts a link, and the data that it brings, in the relay's memory account (`base/budget.rs`).
//!
//! A link whose data finds no room in the account is closed with the reason. Nothing of that data was acknowledged, so the sender
//! keeps it. Whether a writer's data fits its document is for the quota to judge, which keeps the link.
//!
//! Waking a document takes memory, and making room takes documents that may sleep. So a frame holds no memory while it waits for its
//! document, and does not keep that awake while it waits for memory. A frame with much data is taken in once it has both. Any other
//! may be answered in the sleep. If it is not, it returns its memory, and the reservation of the load covers its answer.

use std::future::pending;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::OwnedSemaphorePermit;

use crate::drive::core::link::Outgoing;
use crate::drive::core::sleep::Awake;
use crate::drive::core::watch::Watch;
use crate::drive::net::link::Throttle;
use crate::relay::base::budget::{Budget, Holding, Shortage};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::documents::charge::Growth;
use crate::relay::documents::open::Guest;
use crate::relay::documents::open::memory::Trusted;
use crate::wire::frame::glance::may_bring_data;
use crate::wire::frame::plain_len;

/// About what an idle link takes, with its socket.
pub(super) const LINK_BYTES: usize = 28 << 10;
/// A link asks for room after so many bytes of data. So typing hardly touches the account, and small deletions always pass.
const UNCOUNTED_BYTES_MAX: usize = 8 << 10;
/// Data takes so many times its bytes on the network at most.
const BYTES_PER_FRAME_BYTE: usize = 64;
/// Behind a large frame, more of them fill the system's buffer for the socket.
const FRAMES_BUFFERED: usize = 8;
const BUFFER_BYTES_MAX: usize = 5 << 19;

/// The guards of a frame with much data: the document's expected growth, the socket's buffer, and what keeps the
/// document awake.
type DataPermit = (Growth, Option<Holding>, Awake);

/// A throttle that reserves memory for incoming data before the `inner` throttle admits a frame.
pub(super) struct Intake<'i, T> {
    inner: &'i T,
    guest: &'i Guest,
    /// Set if no quota limits this sender, so that the size of the document has to be checked here.
    trusted: Option<Trusted>,
    /// The bytes of data since the link last asked for room.
    uncounted: AtomicUsize,
    refusal: Watch<Option<CloseReason>>,
    _link: Holding,
}

impl<'i, T> Intake<'i, T> {
    /// Takes the memory of an idle link from the account, and wraps `inner`. Fails if that memory is short.
    pub(super) async fn new(
        inner: &'i T,
        guest: &'i Guest,
        trusted: Option<Trusted>,
        budget: &Budget,
    ) -> Result<Self, Shortage> {
        let link = Box::pin(budget.hold_for_connection(LINK_BYTES)).await?;
        Ok(Self { inner, guest, trusted, uncounted: AtomicUsize::new(0), refusal: Watch::default(), _link: link })
    }

    /// Resolves, with the reason to close the link, once a frame has found no room.
    pub(super) async fn refused(&self) -> CloseReason {
        self.refusal.when(|refusal| *refusal).await
    }

    /// Adds the data of a frame to the uncounted bytes. Once those exceed [`UNCOUNTED_BYTES_MAX`], it resets and
    /// returns them, and the caller must ask for room.
    fn count_data(&self, frame: &[u8]) -> Option<usize> {
        // Only the kinds of frames that can carry edits count, with the length that they have when unpacked.
        let bytes = may_bring_data(frame).then(|| plain_len(frame))?;
        let before = self.uncounted.fetch_add(bytes, Ordering::Relaxed);
        (before + bytes > UNCOUNTED_BYTES_MAX).then(|| self.uncounted.swap(0, Ordering::Relaxed))
    }

    /// Waits until the document may grow, and reserves memory for the frames that the socket buffers behind this one.
    ///
    /// If that is refused, it never resolves, so the frame is not applied. [`refused`](Self::refused) then ends the
    /// link.
    async fn reserve_buffer(&self, frame: &[u8]) -> Option<Holding> {
        let reserve_buffer = async {
            if let Some(sender) = self.trusted {
                self.guest.check_growth(sender).await?;
            }
            self.guest.room_to_grow(BUFFER_BYTES_MAX.min(frame.len() * FRAMES_BUFFERED)).await
        };
        match reserve_buffer.await {
            Ok(buffer) => buffer,
            Err(shortage) => {
                self.refusal.update(|refusal| *refusal = Some(shortage.into()));
                pending().await
            }
        }
    }
}

impl<T: Throttle> Intake<'_, T> {
    /// Admits a frame for which `bytes` of data have to be charged. It returns once the frame has its memory and the
    /// document is awake, both at the same time.
    ///
    /// `records` is the number of edits that the previous frame has brought. The inner throttle gets it only in the
    /// first round, so that it counts once against the client's rate.
    async fn admit_data(&self, frame: &[u8], bytes: usize, mut records: u64) -> (Option<DataPermit>, T::Permit) {
        let core = self.guest.node().core.driver();
        loop {
            // Wake the document, but let it sleep again while this waits for memory.
            drop(core.wake_for_link().await);
            let buffer = self.reserve_buffer(frame).await;
            let inner = self.inner.admit(frame, std::mem::take(&mut records)).await;

            // The document may have fallen asleep while this waited for memory. Then release all, and start over.
            let awake = core.hold_awake();
            if !core.is_asleep() {
                return (Some((self.guest.charge().growth(bytes * BYTES_PER_FRAME_BYTE), buffer, awake)), inner);
            }
        }
    }
}

impl<T: Throttle> Throttle for Intake<'_, T> {
    type Permit = (Option<DataPermit>, T::Permit);

    fn link_up(&self, link: &Outgoing) {
        self.inner.link_up(link);
    }

    fn is_cheap(&self, frame: &[u8]) -> bool {
        self.inner.is_cheap(frame)
    }

    async fn admit(&self, frame: &[u8], records: u64) -> Self::Permit {
        match self.count_data(frame) {
            Some(bytes) => Box::pin(self.admit_data(frame, bytes, records)).await,
            None => (None, self.inner.admit(frame, records).await),
        }
    }

    fn into_turn((_, inner): Self::Permit) -> Option<OwnedSemaphorePermit> {
        T::into_turn(inner)
    }
}
