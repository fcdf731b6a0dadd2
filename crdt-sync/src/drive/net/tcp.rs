//! TCP links on tokio, with TLS if the feature `tls` is on.
//!
//! [`listen`] and [`connect`] link peers with known addresses. With the feature `foca`, `join` lets peers find each
//! other.

#[cfg(feature = "foca")]
mod members;
#[cfg(feature = "tls")]
mod tls;
mod turn;

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet, unconstrained};
use tokio::time::{sleep, timeout};
use tokio_util::bytes::{Bytes, BytesMut};
use tokio_util::codec::{Decoder, Encoder, Framed};

#[cfg(feature = "foca")]
pub use members::{Member, MemberEvent, MemberEvents, Members, Membership, join};
#[cfg(feature = "tls")]
pub use tls::Tls;

use self::turn::Turn;
use super::backoff::Backoff;
use super::stream::{Arrival, HEAD_BYTES, head, is_tls_alert, length};
use super::{FAREWELL_WITHIN, GREETING_WITHIN, WRITE_WITHIN};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::link::Outgoing;
use crate::drive::core::refusal::{Refusal, no_room_frame, refusal_of_stream};
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::{Limits, Now, PeerId};
use crate::wire::frame::{PUSH, is_notice};

/// How a link is encrypted and authenticated.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Security {
    /// Not at all: anybody who can reach the port can connect. Use it on one computer or in a trusted network.
    #[default]
    Plain,
    /// Mutual TLS: both ends need a certificate of the same authority.
    #[cfg(feature = "tls")]
    Tls(Tls),
}

/// A listener or a connection that runs in the background. When this is dropped, it ends and its links are closed.
#[derive(Debug)]
#[must_use = "the service ends when this is dropped"]
pub struct Service {
    task: JoinHandle<()>,
}

impl Service {
    pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> Self {
        Self { task: tokio::spawn(task) }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Accepts connections from peers until the returned service is dropped.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn listen<S: Data>(node: &Node<S>, listener: TcpListener, security: Security) -> Service {
    keep_listening(node.core.driver(), listener, security)
}

/// Spawns the task that accepts connections and runs a link on each. It is the part of `listen` that is not generic.
fn keep_listening(core: Arc<Driver>, listener: TcpListener, security: Security) -> Service {
    Service::spawn(accept(listener, sockets_max(&core.limits), move |stream| {
        let core = Arc::clone(&core);
        let security = security.clone();
        async move { serve(&core, stream, &security, Side::Server, |_, _| ()).await }
    }))
}

/// Connects to a peer, and reconnects with exponential backoff whenever the link ends, until the returned service is
/// dropped.
///
/// The waits grow from 0.1 to 5 seconds. After a refusal by either side, they are longer: up to 15 minutes.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn connect<S: Data>(node: &Node<S>, address: impl Into<String>, security: Security) -> Service {
    keep_connected(node.core.driver(), address.into(), security)
}

fn keep_connected(core: Arc<Driver>, address: String, security: Security) -> Service {
    Service::spawn(async move {
        let mut backoff = Backoff::new();
        while !core.is_closed() {
            backoff.begin();
            let ended = match TcpStream::connect(&address).await {
                Ok(stream) => serve(&core, stream, &security, Side::Client, |_, _| ()).await,
                Err(error) => Err(error),
            };
            super::trace_link(&address, &ended);
            core.set_refusal(refusal_of_stream(&ended));
            pause(&core, backoff.ended(&ended)).await;
        }
    })
}

/// Waits before the next attempt, unless nothing more comes of the node.
pub(crate) async fn pause(core: &Driver, wait: Duration) {
    let _ = timeout(wait, core.has_ended.when(|has_ended| has_ended.then_some(()))).await;
}

/// As many sockets as may be links, and as many again that have not said who they are: strangers that say nothing take
/// the place of nobody who has a link.
pub(crate) fn sockets_max(limits: &Limits) -> usize {
    limits.links_max.saturating_mul(2)
}

/// Hands each connection to a task of its own. One above `most` is closed before anything is read of it.
pub(crate) async fn accept<F>(listener: TcpListener, most: usize, serve: impl Fn(TcpStream) -> F)
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let mut links = JoinSet::new();
    loop {
        let accepted = listener.accept().await;
        while links.try_join_next().is_some() {}
        match accepted {
            Ok((stream, from)) if links.len() < most => {
                let link = serve(stream);
                links.spawn(async move { super::trace_link(&from, &link.await) });
            }
            Ok((stream, _)) => drop(stream),
            // Out of sockets, mostly. Those that are open go on, and some will end.
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}

#[derive(Clone, Copy)]
enum Side {
    Server,
    Client,
}

/// Does the TLS handshake if there is one, and runs a link on the stream until it ends. `up` is called before the first
/// frame.
async fn serve(
    core: &Arc<Driver>,
    stream: TcpStream,
    security: &Security,
    #[cfg_attr(not(feature = "tls"), allow(unused_variables, reason = "only TLS tells the sides apart"))] side: Side,
    up: impl FnOnce(&mut AnyReplica, PeerId) + Send + 'static,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    match security {
        Security::Plain => frames(core, stream, None, up).await,
        #[cfg(feature = "tls")]
        Security::Tls(tls) => match side {
            Side::Server => {
                let stream = timeout(GREETING_WITHIN, tls.accept(stream)).await??;
                let certificate = tls::certificate_of(stream.get_ref().1.peer_certificates());
                frames(core, stream, certificate, up).await
            }
            Side::Client => {
                let stream = timeout(GREETING_WITHIN, tls.connect(stream)).await??;
                let certificate = tls::certificate_of(stream.get_ref().1.peer_certificates());
                frames(core, stream, certificate, up).await
            }
        },
    }
}

/// Cuts a stream into frames, and runs a link on them. The replica learns the peer's `certificate` before the first
/// frame.
async fn frames(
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
            timeout(WRITE_WITHIN, outgoing.send(no_room_frame(&core.limits))).await??;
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
            timeout(WRITE_WITHIN, outgoing.feed(frame)).await??;
            if was_backlog {
                core.sent(peer);
            }
            if link.bytes() == 0 {
                timeout(WRITE_WITHIN, outgoing.flush()).await??;
            }
        }
        timeout(WRITE_WITHIN, outgoing.close()).await?
    };

    let ended = tokio::select! {
        ended = read => ended,
        ended = write => ended,
        () = link.gone() => Ok(()),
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
