//! Runs one link on tokio, over any stream of bytes or of messages. TCP, WebSockets and the relay use this, too.

mod turn;

use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _, TryStreamExt as _};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::unconstrained;
use tokio::time::timeout;
use tokio_util::bytes::{Bytes, BytesMut};
use tokio_util::codec::{Decoder, Encoder, Framed};

use self::turn::Turn;
use super::stream::{Arrival, HEAD_BYTES, head, is_tls_alert, length};
use super::woken::when_woken;
use super::{FAREWELL_WITHIN, GREETING_WITHIN, in_time};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::link::Outgoing;
use crate::drive::core::refusal::{Refusal, no_room_frame};
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::{Now, PeerId};
use crate::wire::frame::{PUSH, is_notice};

/// A peer hears of a message only when all of it is there, and gives up a link that is silent for long. So frames are
/// short enough that the slowest line, with 1 KiB a second, brings one within that time.
pub(crate) const FRAME_BYTES: usize = 32 << 10;

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// # Your own transport
///
/// These need the feature `tcp`, and a tokio runtime with timers. The guide is `docs/guides/rust/transport.md` in the
/// repository.
impl<S: Data> Node<S> {
    /// Runs a link over a stream of bytes, such as a Unix socket, a stream of QUIC or a pipe. The peer does the same at the
    /// other end, or listens with [`tcp`](super::tcp) or [`blocking`](super::blocking), whose bytes are the same.
    ///
    /// The link carries everything that one over TCP does. It runs while the future is polled, and ends when that is dropped
    /// or either side closes. To reconnect, call this again with a new stream: the two then exchange what they have missed.
    ///
    /// **The peer is trusted as a server:** it can read and change all data, and take part in commits. So authenticate it
    /// first. [`Config::authorise`](crate::Config::authorise) is asked too, without a certificate.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_sync::service::*;
    ///
    /// # tokio::runtime::Runtime::new()?.block_on(async {
    /// let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("groceries")));
    /// let (ada, ben) = (open()?, open()?);
    /// let (near, far) = tokio::io::duplex(4096);
    /// tokio::spawn(ada.link(near));
    /// tokio::spawn(ben.link(far));
    ///
    /// ada.edit(|list| list.insert("milk")).await?;
    /// assert!(ada.spread(1, Duration::from_secs(60)).await);
    /// assert!(ben.read(|list| list.contains("milk")));
    /// # Ok::<(), NodeError>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the stream fails, if the peer does not begin within 10 seconds or read within 30, or if one side refuses the other.
    /// [`Error::of_link`](crate::drive::Error::of_link) tells a refusal from a failure that is worth a retry.
    pub fn link<T>(&self, stream: T) -> impl Future<Output = io::Result<()>> + Send + use<S, T>
    where
        T: AsyncRead + AsyncWrite + Send + 'static,
    {
        link_bytes(self.core.driver(), Box::pin(stream))
    }

    /// Like [`link`](Self::link), over a stream and a sink of messages, such as a WebSocket or two bounded channels. Messages
    /// must arrive whole, once and in order. After a loss, end the link and make a new one. A sink that never waits
    /// hides a slow peer, and grows without a limit.
    ///
    /// Messages have about 32 KiB at most, unless they hold a larger value or commit. None exceeds
    /// [`frame_bytes_max`](crate::Limits::frame_bytes_max). On a WebSocket, send each as a binary message. The other end
    /// can then also be `websocket::connect`.
    ///
    /// # Errors
    /// As [`link`](Self::link).
    pub fn link_messages<I, O, M, E>(
        &self,
        incoming: I,
        outgoing: O,
    ) -> impl Future<Output = io::Result<()>> + Send + use<S, I, O, M, E>
    where
        I: Stream<Item = Result<M, E>> + Send + 'static,
        O: Sink<Vec<u8>, Error: Into<Cause>> + Send + 'static,
        M: AsRef<[u8]> + Send + 'static,
        E: Into<Cause> + 'static,
    {
        let incoming = incoming.map_ok(Bytes::from_owner).map_err(io::Error::other);
        link_frames(self.core.driver(), Box::pin(incoming), Box::pin(outgoing.sink_map_err(io::Error::other)))
    }
}

trait ByteStream: AsyncRead + AsyncWrite + Send {}

impl<T: AsyncRead + AsyncWrite + Send> ByteStream for T {}

// These two take and return trait objects, so that an application does not compile the link again.
fn link_bytes(core: Arc<Driver>, stream: Pin<Box<dyn ByteStream>>) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(async move { frames(&core, stream, None, |_, _| ()).await })
}

fn link_frames(
    core: Arc<Driver>,
    incoming: BoxStream<'static, io::Result<Bytes>>,
    outgoing: Pin<Box<dyn Sink<Vec<u8>, Error = io::Error> + Send>>,
) -> BoxFuture<'static, io::Result<()>> {
    let prepare: Prepare = Box::new(|replica, peer, _| replica.limit_frames(peer, FRAME_BYTES));

    // After a refusal the stream is read again, even if it has ended.
    Box::pin(async move { run(&core, incoming.fuse(), outgoing, prepare, &()).await })
}

/// Cuts a stream into frames, and runs a link on them. The replica learns the peer's `certificate` before the first
/// frame.
pub(super) async fn frames(
    core: &Arc<Driver>,
    stream: impl AsyncRead + AsyncWrite + Unpin + Send,
    certificate: Option<Vec<u8>>,
    up: impl FnOnce(&mut AnyReplica, PeerId) + Send + 'static,
) -> io::Result<()> {
    let link = Arc::new(OnceLock::new());
    let frames = Frames { core, link: Arc::clone(&link), arrival: Arrival::default() };
    let (outgoing, incoming) = Framed::new(stream, frames).split();
    let prepare: Prepare = Box::new(move |replica, peer, _| {
        link.get_or_init(|| peer);
        if let Some(certificate) = certificate {
            replica.set_certificate(peer, certificate);
        }
        up(replica, peer);
    });
    run(core, incoming, outgoing, prepare, &()).await
}

/// Cuts a byte stream into frames, and tells the node of one that takes long to arrive.
struct Frames<'a> {
    core: &'a Arc<Driver>,
    /// It is set before the first byte is read.
    link: Arc<OnceLock<PeerId>>,
    arrival: Arrival,
}

impl Decoder for Frames<'_> {
    type Item = Bytes;
    type Error = io::Error;

    fn decode(&mut self, from: &mut BytesMut) -> io::Result<Option<Bytes>> {
        if is_tls_alert(from) {
            return Err(io::Error::other(Refusal::WantsTls));
        }
        let Some(head) = from.first_chunk::<HEAD_BYTES>() else { return Ok(None) };
        // Checked before the frame is buffered.
        let Some(length) = length(*head, self.core.limits.frame_bytes_max) else {
            from.clear();
            return Ok(Some(Bytes::new()));
        };
        let whole = HEAD_BYTES + length;
        if from.len() < whole {
            from.reserve(whole - from.len());
            if self.arrival.note_bytes()
                && let Some(&peer) = self.link.get()
            {
                self.core.post(move |core| core.receiving(peer));
            }
            return Ok(None);
        }

        self.arrival = Arrival::default();
        Ok(Some(from.split_to(whole).freeze().slice(HEAD_BYTES..)))
    }
}

impl Encoder<Vec<u8>> for Frames<'_> {
    type Error = io::Error;

    fn encode(&mut self, frame: Vec<u8>, to: &mut BytesMut) -> io::Result<()> {
        to.reserve(HEAD_BYTES + frame.len());
        to.extend_from_slice(&head(frame.len()));
        to.extend_from_slice(&frame);
        Ok(())
    }
}

/// A link that is up, for as long as this lives.
struct Up {
    core: Arc<Driver>,
    peer: PeerId,
}

impl Drop for Up {
    fn drop(&mut self) {
        let peer = self.peer;
        self.core.post(move |core| core.link_down(peer));
    }
}

/// Tells the replica what is known of a new link, before its first frame.
pub(crate) type Prepare = Box<dyn FnOnce(&mut AnyReplica, PeerId, Now) + Send>;

/// Holds back the frames of a link. `()` holds back none.
pub(crate) trait Throttle: Sync {
    /// It is kept until the frame is taken in.
    type Permit: Send + 'static;

    fn link_up(&self, _: &Outgoing) {}

    /// Whether the node handles this frame in less time than it takes to wake a worker.
    fn is_cheap(&self, _frame: &[u8]) -> bool {
        false
    }

    /// Waits until a frame may be taken in. The one before it has brought so many records.
    fn admit(&self, frame: &[u8], records: u64) -> impl Future<Output = Self::Permit> + Send;

    /// Returns the memory of a permit, and keeps its turn. A frame that held memory while it waits for a sleeping document could keep
    /// that from waking.
    fn into_turn(_: Self::Permit) -> Option<tokio::sync::OwnedSemaphorePermit> {
        None
    }
}

impl Throttle for () {
    type Permit = ();

    async fn admit(&self, _: &[u8], _: u64) {}
}

/// Runs one link until it ends, over anything that carries frames. It adds the link to the node, reads and writes at
/// the same time, and removes the link when either fails or the node cuts it. `throttle` limits the rate of incoming
/// frames. If the node takes no further link, it tells the peer so, and returns `Ok`.
pub(crate) async fn run<T: Throttle>(
    core: &Arc<Driver>,
    mut incoming: impl Stream<Item = io::Result<Bytes>> + Unpin,
    mut outgoing: impl Sink<Vec<u8>, Error = io::Error> + Unpin,
    prepare: Prepare,
    throttle: &T,
) -> io::Result<()> {
    // A relay may have dropped an idle document's data from memory. Load it, and keep it until the link is added.
    let awake = core.wake_for_link().await;
    let up = core.call(|core| core.link_up(prepare).map(|(peer, link)| (Up { core: Arc::clone(core), peer }, link)));
    let Some((up, link)) = up.await.flatten() else {
        // Without an answer, a newcomer would take itself for the first of its group.
        if !core.is_closed() {
            in_time(outgoing.send(no_room_frame(&core.limits))).await??;
            linger(incoming).await;
        }
        return Ok(());
    };
    drop(awake);

    let peer = up.peer;
    throttle.link_up(&link);

    // Hand each frame to the node, and read the next one meanwhile. The throttle is charged for the records that the
    // node has counted since the last frame.
    let read = async {
        let mut next = timeout(GREETING_WITHIN, incoming.next()).await.map_err(io::Error::from)?;
        let mut records_charged = 0;
        let mut records_received = 0_u64;
        let mut turn = Turn::new(core.shares_workers);
        while let Some(frame) = next.transpose()? {
            let permit = throttle.admit(&frame, records_received.saturating_sub(records_charged)).await;
            let began = Instant::now();
            let is_cheap = throttle.is_cheap(&frame);
            // For a short edit, the store's answer also comes back to this runtime, so that no worker has to wake.
            if is_cheap && frame.get(1) == Some(&PUSH) {
                core.expect_answer_here();
            }

            // Cheap frames, and short acknowledgements or presence, run on this thread if the node is idle. A worker
            // takes all others.
            let taken = core.call_or_run(is_cheap || is_notice(&frame), move |core| {
                // The replica counts the frames that it refuses, and closes the link when there are too many.
                let _ = core.receive(peer, &frame);
                core.keep_while_deferred(T::into_turn(permit));
                core.records_from(peer)
            });

            // Let other tasks run if this link has had its share of time.
            turn.end_frame(began).await;
            // tokio would otherwise make this task yield after a fixed number of operations.
            next = unconstrained(incoming.next()).await;

            // Wait until the node has handled the frame. By now the worker is mostly done, and need not wake this task.
            // The result counts all new records of this link so far, and the next frame pays for the increase.
            (records_charged, records_received) =
                (records_received, unconstrained(taken).await.unwrap_or(records_received));

            // Pause while too many bytes wait for the disk.
            core.disk.room(core.limits.held_bytes_max).await;
        }
        Ok(())
    };

    // Flush only when the queue is empty, so that frames share a write.
    let write = async {
        while let Some(frame) = link.next().await {
            // The replica tracks how many bytes wait on each link, and `sent` updates that. A few bytes may count as no
            // backlog, and their write then needs no report.
            let was_backlog = core.backlog(frame.len() + link.bytes()) > 0;
            in_time(outgoing.feed(frame)).await??;
            if was_backlog {
                core.sent(peer);
            }
            if link.bytes() == 0 {
                in_time(outgoing.flush()).await??;
            }
        }
        in_time(outgoing.close()).await?
    };

    // Most links write far more often than they read, and a write need not look for input.
    let ended = {
        let read = pin!(read);
        tokio::select! {
            ended = when_woken(read) => ended,
            ended = write => ended,
            () = link.gone() => Ok(()),
        }
    };
    drop(up);

    let refusal = link.refusal();
    if refusal.is_some_and(Refusal::is_told) {
        linger(incoming).await;
    }
    Refusal::ended(refusal, ended)
}

/// Keeps reading for a moment after the peer was sent a refusal. Closing the socket while the peer writes resets the
/// connection, and some systems then drop what the peer has not read yet. A peer that misses the refusal would reconnect
/// at once.
async fn linger(mut incoming: impl Stream<Item = io::Result<Bytes>> + Unpin) {
    let _ = timeout(FAREWELL_WITHIN, async { while let Some(Ok(_)) = incoming.next().await {} }).await;
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::SeqCst;
    use std::task::Poll;

    use crdt_core::OrSet;
    use futures_util::future::poll_immediate;
    use futures_util::{sink, stream};

    use super::*;
    use crate::persistence::MemoryStorage;
    use crate::primitives::{Config, ScopeId};

    #[tokio::test]
    async fn a_link_looks_for_input_only_when_input_has_woken_it() {
        let node = Node::<OrSet<u64>>::open(MemoryStorage::new(), Config::new(ScopeId::named("a"))).unwrap();
        let looks = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&looks);
        let silent = stream::poll_fn(move |_| {
            counted.fetch_add(1, SeqCst);
            Poll::<Option<io::Result<Vec<u8>>>>::Pending
        });

        let mut link = pin!(node.link_messages(silent, sink::drain()));
        for polls in [10, 1_000] {
            for _ in 0..polls {
                assert!(poll_immediate(&mut link).await.is_none());
            }
            assert_eq!(looks.load(SeqCst), 1, "in {polls} polls");
        }
    }
}
