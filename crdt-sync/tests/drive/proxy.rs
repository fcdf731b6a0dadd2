//! A line that turns bits, between nodes that talk over plain TCP.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use super::{Names, config, digest, soon};
use crdt_sync::drive::{Node, blocking};
use crdt_sync::sans_io::FrameError;
use crdt_sync::{Event, MemoryStorage};

/// So many bytes in a million have one bit turned.
type Damage = Arc<AtomicU64>;

/// Passes on all that comes, less or more damaged, to that address.
fn proxy(to: SocketAddr, damage: &Damage) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let damage = Arc::clone(damage);
    thread::spawn(move || {
        for (seed, near) in listener.incoming().enumerate() {
            let (Ok(near), Ok(far)) = (near, TcpStream::connect(to)) else { return };
            for (seed, [from, to]) in [(2 * seed, [&near, &far]), (2 * seed + 1, [&far, &near])] {
                let (from, to, damage) = (from.try_clone().unwrap(), to.try_clone().unwrap(), Arc::clone(&damage));
                thread::spawn(move || copy(&from, &to, &damage, seed as u64));
            }
        }
    });
    address
}

fn copy(mut from: &TcpStream, mut to: &TcpStream, damage: &Damage, seed: u64) {
    let mut state = seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut bytes = [0; 4_096];
    while let Ok(read) = from.read(&mut bytes)
        && read > 0
    {
        for byte in &mut bytes[..read] {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            if (state >> 8) % 1_000_000 < damage.load(Ordering::Relaxed) {
                *byte ^= 1 << (state % 8);
            }
        }
        if to.write_all(&bytes[..read]).is_err() {
            break;
        }
    }
    let _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
}

/// Flipped bytes were taken for edits: dots came to have two values, and a healthy node gave up its id.
#[test]
fn bits_that_turn_on_the_way_end_links_and_change_no_data() {
    let nodes: Vec<Node<Names>> = (0..3).map(|_| Node::open(MemoryStorage::new(), config()).unwrap()).collect();
    let mut events: Vec<_> = nodes.iter().map(Node::subscribe).collect();
    let ids: Vec<_> = nodes.iter().map(Node::id).collect();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&nodes[0], listener).unwrap();
    let damage = Arc::new(AtomicU64::new(300));
    let _links: Vec<_> =
        nodes[1..].iter().map(|node| blocking::connect(node, proxy(address, &damage)).unwrap()).collect();
    let mut damaged = 0;
    for round in 0..300 {
        for (at, node) in nodes.iter().enumerate() {
            drop(node.edit(|set| {
                set.insert(format!("{round} of {at}"));
                if round > 2 {
                    set.remove(&format!("{} of {}", round - 2, (at + 1) % 3));
                }
            }));
        }
        thread::sleep(Duration::from_millis(5));
        for event in events.iter_mut().flat_map(|events| std::iter::from_fn(|| events.wait(Duration::ZERO))) {
            assert!(
                !matches!(event, Event::Equivocation(_) | Event::IdentityLost { .. } | Event::Diverged { .. }),
                "{event:?}"
            );
            damaged += usize::from(matches!(event, Event::BadFrame { error: FrameError::Damaged, .. }));
        }
    }
    assert!(damaged > 3, "{damaged} frames were damaged");
    damage.store(0, Ordering::Relaxed);
    soon(|| nodes.iter().all(|node| digest(node) == digest(&nodes[0]) && node.received() == nodes[0].received()));
    assert_eq!(nodes.iter().map(Node::id).collect::<Vec<_>>(), ids, "nobody gave up an id");
}
