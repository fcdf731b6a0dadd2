//! Many channels on one WebSocket: the subprotocol `crdt.mux.v1`.
//!
//! ```text
//! Channel ◄─► Lane ─┐
//! Channel ◄─► Lane ─┼─ Switch ◄─► Mux::run ◄─► the socket
//! Channel ◄─► Lane ─┘
//! ```
//!
//! A `Channel` is used like a socket of its own. Its lane holds its queues, and the `Switch` routes packets between the
//! lanes and the socket, without any I/O.

mod channel;
mod flight;
mod lane;
mod packet;
#[cfg(feature = "relay")]
pub(crate) mod server;
mod switch;
mod watchdog;

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

use futures_util::task::AtomicWaker;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _, stream};
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role};
use tokio_tungstenite::tungstenite::{Error, Message};

pub(crate) use packet::Label;

use self::channel::Channel;
use self::lane::End;
use self::switch::Switch;
use self::watchdog::{Step, Watchdog};
use super::{Link, io_error};
use crate::drive::net::buffers::Buffers;
use crate::drive::net::woken::when_woken;
use crate::drive::net::{FAREWELL_WITHIN, in_time};

pub(crate) const PROTOCOL: &str = "crdt.mux.v1";

/// One end of a shared socket.
#[derive(Default)]
pub(crate) struct Mux {
    switch: Mutex<Switch>,
    reader: AtomicWaker,
    writer: AtomicWaker,
    acceptor: AtomicWaker,
}

/// Ends all channels, even if the socket's task is cancelled.
struct Running(Arc<Mux>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.lock().finish(&End::Failed("the shared socket was dropped".to_owned()));
    }
}

impl Mux {
    /// Makes the end that opens channels. Their incoming messages count in `buffers`.
    pub(super) fn client(buffers: Buffers) -> Arc<Self> {
        Arc::new(Self { switch: Mutex::new(Switch::new(Role::Client, buffers)), ..Self::default() })
    }

    /// Returns `None` if the socket has ended.
    pub(super) fn open(self: &Arc<Self>, label: Label) -> Option<Link> {
        Some(Box::new(Channel::new(self, self.update(|switch| switch.open(label))?)))
    }

    /// Carries the channels until the socket ends, and then ends them all and closes the socket. `first` is a message
    /// that the caller has read from it already.
    pub(crate) fn run(self: Arc<Self>, socket: Link, first: Option<Message>) -> impl Future<Output = ()> {
        // The guard is made outside the future, so that it also ends the channels if that is never polled.
        let running = Running(self);
        async move {
            let mux = &running.0;
            let (mut outgoing, incoming) = socket.split();
            let mut incoming = stream::iter(first.map(Ok)).chain(incoming);
            let write = async {
                let Err(error) = mux.write(&mut outgoing).await else { return End::Known };
                // What came before the socket broke is still read.
                sleep(FAREWELL_WITHIN).await;
                failed(error)
            };

            // A write need not look for input.
            let ended = {
                let read = pin!(mux.read(&mut incoming));
                tokio::select! {
                    read = when_woken(read) => read,
                    end = write => Ok(end),
                }
            };

            // An `Err` is a rule of the protocol that the other end has broken. The close frame names it.
            let close_frame =
                ended.as_ref().err().map(|rule| CloseFrame { code: CloseCode::Protocol, reason: (*rule).into() });
            mux.lock().finish(&ended.unwrap_or_else(failed));

            let close = async {
                let _ = outgoing.send(Message::Close(close_frame)).await;
                while let Some(Ok(_)) = incoming.next().await {}
            };
            let _ = timeout(FAREWELL_WITHIN, close).await;
        }
    }

    /// Reads packets and passes them to the switch, until the socket ends. An error names the rule that the other end
    /// has broken. A client also watches for silence: it pings the server, and gives up if no answer comes.
    async fn read(
        &self,
        incoming: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
    ) -> Result<End, &'static str> {
        let is_server = self.lock().is_server();
        let mut watchdog = Watchdog::default();
        loop {
            self.until(&self.reader, Switch::may_read).await;
            // Only a client needs a timeout here. A server's socket sends WebSocket pings by itself, which browsers
            // answer even for pages that do not run.
            let next =
                if is_server { Ok(incoming.next().await) } else { timeout(watchdog.patience(), incoming.next()).await };
            if next.is_ok() {
                watchdog = Watchdog::default();
            }

            match next {
                Ok(Some(Ok(Message::Binary(packet)))) => self.update(|switch| switch.receive(&packet))?,
                Ok(Some(Ok(Message::Text(_)))) => return Err("a packet must be binary"),
                Ok(Some(Ok(Message::Close(Some(why))))) => return Ok(End::Closed(why)),
                Ok(Some(Ok(Message::Close(None))) | None) => return Ok(failed("the shared socket was closed")),
                Ok(Some(Ok(_))) => {}
                Ok(Some(Err(error))) => return Ok(failed(error)),
                // The client's timeout has passed. The watchdog pings sooner if a channel has sent something since the
                // last packet came.
                Err(_) => match watchdog.timed_out(self.update(|switch| switch.has_sent)) {
                    Step::Wait => {}
                    Step::Ping => self.update(|switch| switch.ping(0)),
                    Step::GiveUp => return Ok(failed("the server does not answer")),
                },
            }
        }
    }

    /// Writes the switch's rounds of packets to the socket, until that is to be closed.
    async fn write(&self, outgoing: &mut (impl Sink<Message, Error = Error> + Unpin)) -> io::Result<()> {
        loop {
            self.until(&self.writer, Switch::has_work).await;
            let Some(round) = self.update(Switch::round) else { return Ok(()) };
            let mut round = stream::iter(round.into_iter().map(Ok));
            in_time(outgoing.send_all(&mut round)).await?.map_err(io_error)?;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Switch> {
        self.switch.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the switch under its lock. Wakes only those for whom the change is of use, as most changes concern one
    /// channel.
    fn update<R>(&self, f: impl FnOnce(&mut Switch) -> R) -> R {
        let mut switch = self.lock();
        let answer = f(&mut switch);
        let tasks = [
            (&self.reader, switch.may_read()),
            (&self.writer, switch.has_work()),
            (&self.acceptor, switch.has_unaccepted()),
        ];
        drop(switch);
        for (task, can_go_on) in tasks {
            if can_go_on {
                task.wake();
            }
        }
        answer
    }

    /// Waits until a condition holds for the switch. [`update`](Self::update) wakes `task` when it may.
    async fn until(&self, task: &AtomicWaker, holds: fn(&Switch) -> bool) {
        let poll = poll_fn(|context| {
            let switch = self.lock();
            if holds(&switch) {
                return Poll::Ready(());
            }
            task.register(context.waker());
            Poll::Pending
        });
        poll.await;
    }
}

fn failed(why: impl ToString) -> End {
    End::Failed(why.to_string())
}
