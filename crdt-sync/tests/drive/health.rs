//! What a member of a group says of its health.
#![cfg(feature = "foca")]

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use crdt_core::OrSet;
use crdt_sync::drive::Node;
use crdt_sync::drive::tcp::{Members, Membership, Security, Service, join, listen};
use crdt_sync::monitoring::Standing;
use crdt_sync::{Config, MemoryStorage, ScopeId};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

const LONG: Duration = Duration::from_mins(1);

struct Place {
    node: Node<OrSet<String>>,
    members: Members,
    _listening: Service,
}

fn open() -> Node<OrSet<String>> {
    Node::open(MemoryStorage::new(), Config::new(ScopeId::named("health"))).unwrap()
}

async fn anywhere() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

fn start(node: Node<OrSet<String>>, listener: TcpListener, advertised: SocketAddr, seeds: &[SocketAddr]) -> Place {
    let mut membership = Membership::new(advertised, seeds.iter().map(ToString::to_string));
    membership.probe_every = Duration::from_millis(100);
    membership.first_after = LONG;
    let listening = listen(&node, listener, Security::Plain);
    Place { members: join(&node, membership, Security::Plain), node, _listening: listening }
}

async fn soon(what: &str, mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < LONG, "{what}: not even after {LONG:?}");
        sleep(Duration::from_millis(10)).await;
    }
}

/// Starts a group whose links pass through proxies. While `is_silent` is set, no byte passes and no socket closes.
async fn group(count: usize, is_silent: &Arc<AtomicBool>) -> Vec<Place> {
    let mut places = Vec::new();
    let mut seeds = Vec::new();
    for _ in 0..count {
        let outer = anywhere().await;
        let inner = anywhere().await;
        let address = outer.local_addr().unwrap();
        tokio::spawn(proxy(outer, inner.local_addr().unwrap(), is_silent.clone()));
        places.push(start(open(), inner, address, &seeds));
        seeds.push(address);
    }

    let is_whole = |place: &Place| {
        let active = place.node.replicas().into_iter().filter(|other| other.standing == Standing::Active);
        active.count() == count - 1 && place.members.list().len() == count - 1 && place.node.health().is_ready()
    };
    soon("the group forms", || places.iter().all(is_whole)).await;
    places
}

async fn proxy(listener: TcpListener, target: SocketAddr, is_silent: Arc<AtomicBool>) {
    while let Ok((near, _)) = listener.accept().await {
        let Ok(far) = TcpStream::connect(target).await else { continue };
        let (from_near, to_near) = near.into_split();
        let (from_far, to_far) = far.into_split();
        tokio::spawn(pass(from_near, to_far, is_silent.clone()));
        tokio::spawn(pass(from_far, to_near, is_silent.clone()));
    }
}

async fn pass(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, is_silent: Arc<AtomicBool>) {
    let mut bytes = [0; 4_096];
    while let Ok(len @ 1..) = from.read(&mut bytes).await {
        soon("the silence ends", || !is_silent.load(SeqCst)).await;
        drop(to.write_all(&bytes[..len]).await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_node_that_is_cut_off_falls_behind_from_its_last_frame_on() {
    let is_silent = Arc::default();
    let places = group(2, &is_silent).await;
    is_silent.store(true, SeqCst);
    // Frames that have passed the proxy still arrive.
    sleep(Duration::from_millis(200)).await;

    let since = Instant::now();
    sleep(Duration::from_millis(250)).await;
    while since.elapsed() < Duration::from_secs(2) {
        let silence = since.elapsed();
        let behind = places[1].node.health().behind;
        assert!(behind >= Some(silence / 2), "{behind:?} after {silence:?}");
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_hear_each_other_fall_behind_only_without_a_majority() {
    let mut places = group(4, &Arc::default()).await;
    let is_behind = |place: &Place| place.node.health().behind >= Some(Duration::from_secs(2));

    drop(places.pop());
    soon("one is lost", || places[0].members.list().len() == 2).await;
    sleep(Duration::from_secs(2)).await;
    soon("three of four are up to date", || !is_behind(&places[0])).await;

    drop(places.pop());
    soon("two of four are behind", || is_behind(&places[0])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_edits_do_not_make_empty_nodes_ready() {
    let listeners = [anywhere().await, anywhere().await];
    let closed = anywhere().await;
    let seeds = [&listeners[0], &listeners[1], &closed].map(|listener| listener.local_addr().unwrap());
    tokio::spawn(async move { while closed.accept().await.is_ok() {} });

    let places = listeners.map(|listener| {
        let node = open();
        let address = listener.local_addr().unwrap();
        node.edit(|names| names.insert(address.to_string())).wait().unwrap();
        start(node, listener, address, &seeds)
    });
    soon("they have met", || places.iter().all(|place| place.node.read(OrSet::len) == 2)).await;
    assert!(!places[0].node.synced(Duration::from_secs(1)).await);
    assert!(places.iter().all(|place| !place.node.health().is_ready()));
}

#[tokio::test]
#[should_panic(expected = "cannot advertise 0.0.0.0:7000")]
async fn an_unspecified_address_is_not_advertised() {
    let _members = join(&open(), Membership::new(([0, 0, 0, 0], 7_000).into(), [""; 0]), Security::Plain);
}
