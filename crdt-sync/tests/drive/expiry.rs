//! Nodes remove expired keys by themselves.

use std::net::TcpListener;
use std::time::Duration;

use crdt_core::{Counter, ExpiringMap, LwwRegister};
use crdt_sync::MemoryStorage;
use crdt_sync::drive::{Node, blocking};

use super::{config, soon};

crdt_core::fields! {
    struct Gate { hits: ExpiringMap<u64, Counter>, sessions: ExpiringMap<String, LwwRegister<String>> }
}

const HOUR: Duration = Duration::from_hours(1);

fn gate() -> Node<Gate> {
    Node::open(MemoryStorage::new(), config()).unwrap()
}

/// Two linked nodes, the one with the smaller id first.
fn pair() -> ([Node<Gate>; 2], impl Sized) {
    let mut nodes = [gate(), gate()];
    nodes.sort_by_key(Node::id);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let links = (blocking::listen(&nodes[0], listener).unwrap(), blocking::connect(&nodes[1], address).unwrap());
    soon(|| nodes.iter().all(|node| node.health().linked.len() == 1));
    (nodes, links)
}

fn hit(node: &Node<Gate>, key: u64, ttl: Duration) {
    node.edit(|gate| gate.hits().entry(key, node.now(), ttl).add(1)).wait().unwrap();
}

fn stored(node: &Node<Gate>) -> (usize, usize) {
    node.read(|gate| (gate.hits().stored_len(), gate.sessions().stored_len()))
}

#[test]
fn a_node_removes_the_expired_keys_of_all_fields_for_its_peers_too() {
    let ([first, second], _links) = pair();
    let now = second.now();
    let fill = second.edit(|gate| {
        (0..2_500_u64).for_each(|key| gate.hits().entry(key, now, Duration::from_millis(key % 100)).add(1));
        gate.sessions().insert("over", now, Duration::from_millis(1)).write(now, "ada");
        gate.sessions().insert("touched", now, Duration::from_millis(1)).write(now, "ben");
        assert!(gate.sessions().touch("touched", now, HOUR));
    });
    fill.wait().unwrap();
    let _expiry = first.expire_keys();
    soon(|| stored(&first) == (0, 1) && stored(&second) == (0, 1));
    let user = second.read(|gate| gate.sessions().get("touched", second.now())?.get().cloned());
    assert_eq!(user.as_deref(), Some("ben"));
}

#[test]
fn a_node_leaves_a_key_to_the_peer_before_it_and_then_removes_it_itself() {
    let ([first, second], _links) = pair();
    let (_expiry, start) = (second.expire_keys(), second.now());
    hit(&second, 1, Duration::ZERO);
    soon(|| stored(&second) == (0, 0));
    // A busy machine only makes this later.
    assert!(second.now().ms() >= start.ms() + 2_000);
    soon(|| stored(&first) == (0, 0));
}

#[test]
fn removals_end_with_their_handle() {
    let (stopped, running) = (gate(), gate());
    let [dropped, _kept] = [&stopped, &running].map(Node::expire_keys);
    hit(&stopped, 1, Duration::ZERO);
    soon(|| stored(&stopped) == (0, 0));
    drop(dropped);
    hit(&stopped, 2, Duration::ZERO);
    hit(&running, 2, Duration::from_secs(1));
    soon(|| stored(&running) == (0, 0));
    assert_eq!(stored(&stopped), (1, 0));
    running.close().wait().unwrap();
}
