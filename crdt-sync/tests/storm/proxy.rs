//! The network: each server reaches each other one through a TCP proxy of its own.
//!
//! A cut is silent, as when a cable is pulled. The bytes wait, and so does the end of a connection. They arrive after the
//! heal, unless a reset loses them.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::internal::sim::Chance;

/// What happens to the bytes that one server sends to another one.
#[derive(Clone, Copy, Default)]
pub(crate) struct Way {
    pub(crate) is_cut: bool,
    /// All bytes take so long, and one packet in thirty up to ten times as long.
    pub(crate) delay_ms: u64,
}

struct State {
    ways: Vec<Vec<Way>>,
    servers: Vec<Option<SocketAddr>>,
    /// Each socket, with the two servers of its connection.
    sockets: Vec<(usize, usize, Arc<TcpStream>)>,
    chance: Chance,
    is_over: bool,
}

struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

pub(crate) struct Network {
    shared: Arc<Shared>,
    /// For each server, the proxies that lead to the others.
    pub(crate) proxies: Vec<Vec<SocketAddr>>,
}

impl Network {
    pub(crate) fn new(count: usize, chance: Chance) -> Self {
        let ways = vec![vec![Way::default(); count]; count];
        let state = State { ways, servers: vec![None; count], sockets: Vec::new(), chance, is_over: false };
        let shared = Arc::new(Shared { state: Mutex::new(state), changed: Condvar::new() });
        let of = |from| (0..count).filter(|to| *to != from).map(|to| proxy(Arc::clone(&shared), from, to)).collect();
        Self { proxies: (0..count).map(of).collect(), shared }
    }

    /// Says where a server listens, if it does.
    pub(crate) fn route(&self, to: usize, address: Option<SocketAddr>) {
        self.shared.state.lock().unwrap().servers[to] = address;
    }

    /// Changes all ways at one moment. The closure gets the sender and the receiver.
    pub(crate) fn change(&self, mut change: impl FnMut(usize, usize, &mut Way)) {
        for (from, ways) in self.shared.state.lock().unwrap().ways.iter_mut().enumerate() {
            ways.iter_mut().enumerate().for_each(|(to, way)| change(from, to, way));
        }
        self.shared.changed.notify_all();
    }

    /// Ends all connections that are cut, in either direction.
    pub(crate) fn reset(&self) {
        let State { ways, sockets, .. } = &mut *self.shared.state.lock().unwrap();
        for (_, _, socket) in sockets.extract_if(.., |(a, b, _)| ways[*a][*b].is_cut || ways[*b][*a].is_cut) {
            let _ = socket.shutdown(Shutdown::Both);
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        self.shared.state.lock().unwrap().is_over = true;
        self.change(|_, _, way| *way = Way::default());
        // This wakes the threads that listen.
        self.proxies.iter().flatten().for_each(|proxy| drop(TcpStream::connect(proxy)));
    }
}

fn proxy(shared: Arc<Shared>, from: usize, to: usize) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let mut state = shared.state.lock().unwrap();
            if state.is_over {
                return;
            }
            let Some(Ok(far)) = state.servers[to].map(TcpStream::connect) else { continue };
            let (near, far) = (Arc::new(near), Arc::new(far));
            state.sockets.retain(|(_, _, socket)| Arc::strong_count(socket) > 1);
            for (from, to, source, sink) in [(from, to, near.clone(), far.clone()), (to, from, far, near)] {
                state.sockets.push((from, to, Arc::clone(&sink)));
                let shared = Arc::clone(&shared);
                thread::spawn(move || carry(&shared, from, to, &source, &sink));
            }
        }
    });
    address
}

/// Carries one direction of a connection. An empty packet stands for its end.
fn carry(shared: &Shared, from: usize, to: usize, mut source: &TcpStream, mut sink: &TcpStream) {
    let _ = sink.set_nodelay(true);
    let (send, packets) = mpsc::channel::<(Instant, Vec<u8>)>();
    thread::scope(|scope| {
        scope.spawn(move || {
            for (due, packet) in packets {
                thread::sleep(due.saturating_duration_since(Instant::now()));
                drop(shared.changed.wait_while(shared.state.lock().unwrap(), |state| state.ways[from][to].is_cut));
                if packet.is_empty() {
                    return drop(sink.shutdown(Shutdown::Both));
                }
                // If the receiver is gone, the other direction tells the sender.
                let _ = sink.write_all(&packet);
            }
        });
        let mut bytes = [0; 4_096];
        loop {
            let read = source.read(&mut bytes).unwrap_or(0);
            let State { ways, chance, .. } = &mut *shared.state.lock().unwrap();
            let times = if chance.below(30) == 0 { chance.between(2, 10) } else { 1 };
            let due = Instant::now() + Duration::from_millis(ways[from][to].delay_ms * times);
            if send.send((due, bytes[..read].to_vec())).is_err() || read == 0 {
                return;
            }
        }
    });
}
