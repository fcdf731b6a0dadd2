//! Detects whether anybody is still at the other end of a WebSocket.
//!
//! A browser lets a page in the background run its timers once a minute, or not at all: that a page says nothing proves
//! nothing. Its answers to pings come from underneath the page. So the serving side pings, and each byte that comes, of an
//! answer or of a long frame, is a sign of life.
//!
//! On a slow line a ping waits behind all that was sent before it, in buffers that nobody here sees. So a silence begins only
//! when the slowest line would have brought all of that.
//!
//! The socket's read buffer also counts in the account by which a relay limits its memory (`buffers.rs`).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::{Sink, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};

use super::lengths::Lengths;
use crate::drive::net::buffers::{Buffered, Buffers};
use crate::primitives::Limits;

/// A socket's buffer grows to twice its longest message, and never shrinks.
const BUFFER_BYTES_PER_BYTE: usize = 2;

/// After how long a silence to ping, and after how long a one nobody is there.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    ping_every: Duration,
    silent_for: Duration,
    /// The slowest line that is waited for.
    bytes_per_second: u32,
}

/// Some proxies forget what is idle for 30 seconds. A page with channels speaks after 25, and so needs no ping. Eight
/// documents that come over one line of 15 kB a second have less than 2 kB each.
pub(crate) const PACE: Pace =
    Pace { ping_every: Duration::from_secs(28), silent_for: Duration::from_mins(1), bytes_per_second: 1 << 10 };

/// A connection that notes when bytes came, and counts the memory that they take.
pub(crate) struct Ear<T> {
    stream: T,
    heard: Instant,
    /// From the end of the handshake on.
    buffer: Option<(Lengths, Buffered)>,
    /// Why there was no memory for a message.
    refusal: Option<&'static str>,
}

impl<T> Ear<T> {
    /// Wraps a connection before its handshake. Its memory counts only once an [`Alive`] takes it over.
    pub(crate) fn new(stream: T) -> Self {
        Self { stream, heard: Instant::now(), buffer: None, refusal: None }
    }

    /// Charges the account for the longest message that the stream has announced so far, as the socket reserves that
    /// memory as soon as it sees a header. If the account refuses, the read fails, and the reason is kept for the peer.
    fn count(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Some((lengths, buffer)) = &mut self.buffer else { return Ok(()) };
        // The socket of a relay refuses a longer message before it reserves memory.
        let longest = lengths.follow(bytes).min(Limits::FRAME_BYTES_DEFAULT as u64) as usize;
        self.refusal = buffer.resize(longest * BUFFER_BYTES_PER_BYTE).err();
        self.refusal.map_or(Ok(()), |reason| Err(io::Error::new(io::ErrorKind::OutOfMemory, reason)))
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Ear<T> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, into);
        if into.filled().len() > before {
            self.heard = Instant::now();
            self.count(&into.filled()[before..]).inspect_err(|_| into.set_filled(before))?;
        }
        read
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Ear<T> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

/// A socket that pings, and ends when nothing came for too long. It has to be read all the time.
pub(crate) struct Alive<T> {
    socket: WebSocketStream<Ear<T>>,
    tick: Pin<Box<Sleep>>,
    pace: Pace,
    /// When all that was sent has arrived, on the slowest line.
    arrived: Instant,
    due: Due,
}

/// What is still to be done for the last ping.
#[derive(Clone, Copy, PartialEq)]
enum Due {
    Nothing,
    Ping,
    Flush,
}

impl<T: AsyncRead + AsyncWrite + Unpin> Alive<T> {
    /// Starts to watch a socket whose handshake is done. From now on the memory of its incoming messages counts in
    /// `buffers`.
    pub(crate) fn new(mut socket: WebSocketStream<Ear<T>>, pace: Pace, buffers: &Buffers) -> Self {
        socket.get_mut().buffer = Some((Lengths::default(), buffers.empty()));
        Self { socket, tick: Box::pin(sleep(pace.ping_every)), pace, arrived: Instant::now(), due: Due::Nothing }
    }

    /// From when on nobody is there, unless something comes.
    fn gone_at(&self) -> Instant {
        self.socket.get_ref().heard.max(self.arrived) + self.pace.silent_for
    }

    /// Sends a close frame that asks the peer to try again later, if a message was refused for lack of memory. It does
    /// not wait for the socket.
    fn send_refusal(&mut self, context: &mut Context<'_>) {
        if let Some(reason) = self.socket.get_mut().refusal.take() {
            let why = CloseFrame { code: CloseCode::Again, reason: reason.into() };
            let _ = Pin::new(&mut self.socket).start_send(Message::Close(Some(why)));
            let _ = Pin::new(&mut self.socket).poll_flush(context);
        }
    }

    /// Pings, as far as the socket takes it now.
    fn ping(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        if self.due == Due::Ping {
            ready!(Pin::new(&mut self.socket).poll_ready(context))?;
            Pin::new(&mut self.socket).start_send(Message::Ping(Bytes::new()))?;
            self.due = Due::Flush;
        }
        if self.due == Due::Flush {
            ready!(Pin::new(&mut self.socket).poll_flush(context))?;
            self.due = Due::Nothing;
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> Stream for Alive<T> {
    type Item = Result<Message, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let next = Pin::new(&mut self.socket).poll_next(context);
        if next.is_ready() {
            self.send_refusal(context);
            let due = self.socket.get_ref().heard + self.pace.ping_every;
            self.tick.as_mut().reset(due);
            return next;
        }

        while self.tick.as_mut().poll(context).is_ready() {
            let now = Instant::now();
            if self.gone_at() <= now {
                return Poll::Ready(Some(Err(Error::Io(io::ErrorKind::TimedOut.into()))));
            }
            self.due = Due::Ping;
            let due = self.gone_at().min(now + self.pace.ping_every);
            self.tick.as_mut().reset(due);
        }

        match self.ping(context) {
            Poll::Ready(Err(error)) => Poll::Ready(Some(Err(error))),
            _ => Poll::Pending,
        }
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> Sink<Message> for Alive<T> {
    type Error = Error;

    fn poll_ready(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Pin::new(&mut self.socket).poll_ready(context)
    }

    fn start_send(mut self: Pin<&mut Self>, message: Message) -> Result<(), Error> {
        let takes = Duration::from_secs_f64(message.len() as f64 / f64::from(self.pace.bytes_per_second));
        // From when something came last: what is sent into a silence does not prolong it.
        self.arrived = self.arrived.max(self.socket.get_ref().heard) + takes;
        Pin::new(&mut self.socket).start_send(message)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_close(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        Pin::new(&mut self.socket).poll_close(context)
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use futures_util::{SinkExt as _, StreamExt as _};
    use tokio::io::DuplexStream;
    use tokio::time::{sleep, timeout};
    use tokio_tungstenite::tungstenite::protocol::Role;

    use super::*;

    const FAST: Pace =
        Pace { ping_every: Duration::from_millis(40), silent_for: Duration::from_millis(400), bytes_per_second: 1_000 };

    /// Connects a watched server socket to a plain client in memory.
    async fn pair() -> (Alive<DuplexStream>, WebSocketStream<DuplexStream>) {
        let (here, there) = tokio::io::duplex(1 << 16);
        let server = WebSocketStream::from_raw_socket(Ear::new(here), Role::Server, None).await;
        let page = WebSocketStream::from_raw_socket(there, Role::Client, None).await;
        (Alive::new(server, FAST, &Buffers::default()), page)
    }

    fn is_timed_out(error: &Error) -> bool {
        matches!(error, Error::Io(error) if error.kind() == io::ErrorKind::TimedOut)
    }

    /// A page in the background says nothing for a minute, and its browser goes on answering.
    #[tokio::test]
    async fn a_page_that_says_nothing_is_kept_while_its_browser_answers() {
        let (mut server, mut page) = pair().await;
        let browser = tokio::spawn(async move {
            let mut pings = 0;
            while pings < 30 {
                // Reading answers pings.
                pings += usize::from(matches!(page.next().await, Some(Ok(Message::Ping(_)))));
            }
            page.send(Message::Binary(vec![7].into())).await.unwrap();
            page
        });

        let said = timeout(Duration::from_secs(20), async {
            loop {
                match server.next().await {
                    Some(Ok(Message::Pong(_))) => {}
                    other => break other,
                }
            }
        });

        let said = said.await.expect("it is pinged").expect("it is still there").expect("nothing failed");
        assert_eq!(said, Message::Binary(vec![7].into()));
        drop(browser.await.unwrap());
    }

    #[tokio::test]
    async fn whoever_does_not_answer_is_let_go() {
        let (mut server, page) = pair().await;
        let start = Instant::now();
        let ended = timeout(Duration::from_secs(20), server.next()).await.expect("it ends");
        assert_matches!(&ended, Some(Err(error)) if is_timed_out(error));
        assert!(start.elapsed() >= FAST.silent_for);
        drop(page);
    }

    /// The answer to a ping comes when the line has brought what was sent before the ping.
    #[tokio::test]
    async fn whoever_has_much_to_read_may_take_the_time_for_it() {
        let (mut server, page) = pair().await;
        let start = Instant::now();
        server.send(Message::Binary(vec![0; 2_000].into())).await.unwrap();
        let ended = timeout(Duration::from_secs(20), server.next()).await.expect("it ends");
        assert_matches!(&ended, Some(Err(error)) if is_timed_out(error));
        assert!(start.elapsed() >= FAST.silent_for + Duration::from_secs(2), "{:?}", start.elapsed());
        drop(page);
    }

    /// One frame takes longer to come than a silence may last.
    #[tokio::test]
    async fn a_long_frame_that_comes_slowly_is_heard_byte_by_byte() {
        use tokio::io::AsyncWriteExt as _;
        let (here, mut there) = tokio::io::duplex(1 << 16);
        let server = WebSocketStream::from_raw_socket(Ear::new(here), Role::Server, None).await;
        let mut server = Alive::new(server, FAST, &Buffers::default());
        let slowly = tokio::spawn(async move {
            // A binary message of ten bytes, masked with zeros.
            for byte in [0x82, 0x8A, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10] {
                there.write_all(&[byte]).await.unwrap();
                sleep(Duration::from_millis(60)).await;
            }
            there
        });

        let message = timeout(Duration::from_secs(20), server.next()).await.expect("it comes");
        assert_eq!(message.unwrap().unwrap(), Message::Binary((1..=10).collect::<Vec<u8>>().into()));
        drop(slowly.await.unwrap());
    }

    #[tokio::test]
    async fn frames_pass_both_ways_between_pings() {
        let (mut server, mut page) = pair().await;
        sleep(Duration::from_millis(100)).await;
        server.send(Message::Binary(vec![1].into())).await.unwrap();
        page.send(Message::Binary(vec![2].into())).await.unwrap();
        assert_eq!(server.next().await.unwrap().unwrap(), Message::Binary(vec![2].into()));
        assert_eq!(page.next().await.unwrap().unwrap(), Message::Binary(vec![1].into()));
    }
}
