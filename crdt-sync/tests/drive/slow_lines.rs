//! A newcomer that loads the state over slow lines, with each driver that forms groups.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use crdt_core::OrSet;
use crdt_sync::MemoryStorage;
use crdt_sync::drive::tcp::{self, Security};
use crdt_sync::drive::{Node, blocking};
use crdt_sync::internal::sim::Chance;
use tokio::runtime::Runtime;

use super::{config, soon};

type Files = Node<OrSet<Vec<u8>>>;

/// The state takes five seconds on a line, and a member may be silent for three.
const STATE_BYTES: usize = 200_000;
const BYTES_PER_STEP: usize = 2_000;
const STEP: Duration = Duration::from_millis(50);

/// Carries one connection to that address, and slows down and counts the bytes that come back.
fn slow_line(to: SocketAddr, carried: Arc<AtomicUsize>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        let (near, _) = listener.accept().unwrap();
        let far = TcpStream::connect(to).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| std::io::copy(&mut &near, &mut &far));

            let mut bytes = [0; BYTES_PER_STEP];
            while let Ok(read @ 1..) = (&far).read(&mut bytes)
                && (&near).write_all(&bytes[..read]).is_ok()
            {
                carried.fetch_add(read, Ordering::Relaxed);
                thread::sleep(STEP);
            }
            let _ = near.shutdown(Shutdown::Both);
        });
    });
    address
}

/// Links a newcomer with two members that have the state, and checks that only one of the lines carries it.
fn assert_loaded_once<L, C>(listen: impl Fn(&Files, TcpListener) -> L, connect: impl Fn(&Files, SocketAddr) -> C) {
    let [writer, reader, newcomer] = [(); 3].map(|()| Files::open(MemoryStorage::new(), config()).unwrap());
    let mut services = Vec::new();
    let addresses = [&writer, &reader].map(|member| {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        services.push(listen(member, listener));
        address
    });
    let _between_members = connect(&reader, addresses[0]);

    let mut chance = Chance::new(1);
    let file = Vec::from_iter((0..STATE_BYTES / 8).flat_map(|_| chance.draw().to_le_bytes()));
    writer.edit(|files| files.insert(file)).wait().unwrap();
    soon(|| !reader.read(OrSet::is_empty));

    let carried = Arc::new(AtomicUsize::new(0));
    let _links = addresses.map(|member| connect(&newcomer, slow_line(member, Arc::clone(&carried))));
    soon(|| !newcomer.read(OrSet::is_empty));
    let bytes = carried.load(Ordering::Relaxed);
    assert!(bytes < STATE_BYTES * 6 / 5, "{bytes} bytes for a state of {STATE_BYTES}");
}

fn on_tokio(listener: TcpListener) -> tokio::net::TcpListener {
    listener.set_nonblocking(true).unwrap();
    tokio::net::TcpListener::from_std(listener).unwrap()
}

#[test]
fn a_newcomer_loads_the_state_once_over_blocking_tcp() {
    assert_loaded_once(
        |node, listener| blocking::listen(node, listener).unwrap(),
        |node, address| blocking::connect(node, address).unwrap(),
    );
}

#[test]
fn a_newcomer_loads_the_state_once_over_tcp_on_tokio() {
    let runtime = Runtime::new().unwrap();
    let _entered = runtime.enter();
    assert_loaded_once(
        |node, listener| tcp::listen(node, on_tokio(listener), Security::Plain),
        |node, address| tcp::connect(node, address.to_string(), Security::Plain),
    );
}
