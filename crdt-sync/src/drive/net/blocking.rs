//! TCP links with threads of the standard library: two threads for each link, and no async runtime.
//!
//! For many links, or for TLS, use `drive::tcp` (feature `tcp`). Both use the same protocol and can talk to each other.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::backoff::Backoff;
use super::stream::{Arrival, HEAD_BYTES, head, is_tls_alert, length};
use super::{FAREWELL_WITHIN, GREETING_WITHIN, WRITE_WITHIN};
use crate::drive::core::refusal::{Refusal, no_room_frame, refusal_of_stream};
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::PeerId;

/// A listener or a connection that runs in the background until this is dropped.
#[derive(Debug)]
pub struct Service {
    stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for Service {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has been reported by its own hook.
            let _ = thread.join();
        }
    }
}

/// How soon a background thread notices that it should end.
const LOOK_EVERY: Duration = Duration::from_millis(20);

fn service(name: &str, run: impl FnOnce(&AtomicBool) + Send + 'static) -> io::Result<Service> {
    let stopped = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&stopped);
    let thread = thread::Builder::new().name(format!("crdt-sync {name}")).spawn(move || run(&seen))?;
    Ok(Service { stopped, thread: Some(thread) })
}

/// Accepts connections from peers until the returned service is dropped. Links that are up then stay up.
///
/// # Errors
/// If the listener can't be made non-blocking, or no thread can be started.
pub fn listen<S: Data>(node: &Node<S>, listener: TcpListener) -> io::Result<Service> {
    keep_listening(node.core.driver(), listener)
}

fn keep_listening(core: Arc<Driver>, listener: TcpListener) -> io::Result<Service> {
    listener.set_nonblocking(true)?;
    service("listener", move |stopped| {
        while !stopped.load(Ordering::Relaxed) {
            let Ok((stream, _)) = listener.accept() else {
                // Nobody is there, or the system is short of something: look again in a moment.
                thread::sleep(LOOK_EVERY);
                continue;
            };
            let core = Arc::clone(&core);
            let link = thread::Builder::new().name("crdt-sync link".to_owned());
            // Without a thread the stream is dropped, and the peer tries again.
            let _ =
                link.spawn(move || stream.set_nonblocking(false).and_then(|()| run(&core, &stream, stopped_never())));
        }
    })
}

/// Connects to a peer, and reconnects with exponential backoff whenever the link ends, until the returned service is
/// dropped.
///
/// The waits grow from 0.1 to 5 seconds. After a refusal by either side, they are longer: up to 15 minutes.
///
/// # Errors
/// If no thread can be started.
pub fn connect<S: Data>(node: &Node<S>, address: impl ToSocketAddrs + Send + 'static) -> io::Result<Service> {
    keep_connected(node.core.driver(), address)
}

fn keep_connected(core: Arc<Driver>, address: impl ToSocketAddrs + Send + 'static) -> io::Result<Service> {
    service("connection", move |stopped| {
        let mut backoff = Backoff::new();
        while !stopped.load(Ordering::Relaxed) && !core.is_closed() {
            backoff.begin();
            let ended = TcpStream::connect(&address).and_then(|stream| run(&core, &stream, stopped));
            core.set_refusal(refusal_of_stream(&ended));
            let mut left = backoff.ended(&ended);
            while !stopped.load(Ordering::Relaxed) && !core.is_closed() && !left.is_zero() {
                let nap = left.min(LOOK_EVERY);
                thread::sleep(nap);
                left -= nap;
            }
        }
    })
}

fn stopped_never() -> &'static AtomicBool {
    static NEVER: AtomicBool = AtomicBool::new(false);
    &NEVER
}

/// Runs one link until it ends or `stopped` is set. This thread reads, and a second one writes. Returns why it has
/// ended, which decides the backoff. If the node takes no further link, it tells the peer so, and returns `Ok`.
fn run(core: &Driver, stream: &TcpStream, stopped: &AtomicBool) -> io::Result<()> {
    stream.set_nodelay(true)?;
    stream.set_write_timeout(Some(WRITE_WITHIN))?;
    let Some((peer, link)) = core.link_up(|_, _, _| ()) else {
        if !core.is_closed() {
            write_frame(stream, &no_room_frame(&core.limits))?;

            // To close the socket before the peer's introduction is read would reset the connection.
            stream.set_read_timeout(Some(FAREWELL_WITHIN))?;
            let _ = io::copy(&mut stream.take(1_024), &mut io::sink());
        }
        return Ok(());
    };
    // Nothing is sent on this channel. Dropping `reader_alive` tells the writer that the reader has ended.
    let (reader_alive, reader_ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        let link = &link;
        scope.spawn(move || {
            while let Some(frame) = link.wait_next() {
                if write_frame(stream, &frame).is_err() {
                    break;
                }

                // This reports to the replica that fewer bytes wait on the link.
                core.sent(peer);
            }
            if link.refusal().is_some_and(Refusal::is_told) && stream.shutdown(Shutdown::Write).is_ok() {
                // The peer was sent a refusal. Keep the socket open for a moment, as a peer whose writes fail may never
                // read why it was refused.
                let _ = reader_ended.recv_timeout(FAREWELL_WITHIN);
            }
            // The reader below is woken by this.
            let _ = stream.shutdown(Shutdown::Both);
        });

        let ended = read_frames(stream, core, peer, stopped);
        drop(reader_alive);
        core.link_down(peer);
        Refusal::ended(link.refusal(), ended)
    })
}

fn write_frame(mut stream: &TcpStream, frame: &[u8]) -> io::Result<()> {
    stream.write_all(&[&head(frame.len()), frame].concat())
}

/// Reads frames, each behind a head with its length, and passes them to the node, until the stream fails or `stopped` is
/// set. The first frame must come within `GREETING_WITHIN`. It pauses while the node's disk is far behind.
fn read_frames(stream: &TcpStream, core: &Driver, peer: PeerId, stopped: &AtomicBool) -> io::Result<()> {
    // The replica counts the frames that it refuses, and closes the link when there are too many.
    let take = |frame: &[u8]| _ = core.receive(peer, frame);
    let mut first_frame_by = Some(std::time::Instant::now() + GREETING_WITHIN);
    // A short wait at a time, so that the service can be stopped.
    stream.set_read_timeout(Some(LOOK_EVERY.max(Duration::from_millis(50))))?;
    let mut frame = Vec::new();
    loop {
        core.disk.wait_room(core.limits.held_bytes_max);
        let mut head = [0; HEAD_BYTES];
        let filled = fill(stream, &mut head, stopped, first_frame_by, || ());
        if is_tls_alert(&head) {
            return Err(io::Error::other(Refusal::WantsTls));
        }
        filled?;

        // A bad length is found before the frame is buffered. The replica then gets an empty frame, which it refuses as
        // damaged.
        let Some(length) = length(head, core.limits.frame_bytes_max) else {
            take(&[]);
            return Err(io::ErrorKind::InvalidData.into());
        };

        frame.clear();
        frame.resize(length, 0);
        fill(stream, &mut frame, stopped, first_frame_by, || core.receiving(peer))?;
        first_frame_by = None;
        take(&frame);
    }
}

/// As `read_exact`, with an end from outside. It calls `on_slow` now and then while bytes trickle in.
fn fill(
    mut stream: &TcpStream,
    mut into: &mut [u8],
    stopped: &AtomicBool,
    deadline: Option<std::time::Instant>,
    on_slow: impl Fn(),
) -> io::Result<()> {
    let mut arrival = Arrival::default();
    while !into.is_empty() {
        match stream.read(into) {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(read) => {
                into = &mut into[read..];
                if !into.is_empty() && arrival.note_bytes() {
                    on_slow();
                }
            }
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if stopped.load(Ordering::Relaxed) || deadline.is_some_and(|deadline| std::time::Instant::now() > deadline) {
            return Err(io::ErrorKind::TimedOut.into());
        }
    }
    Ok(())
}
