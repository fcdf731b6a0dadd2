//! A node that may sleep, and a client whose frames the test carries.

use std::assert_matches;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use crdt_core::OrSet;
use crdt_core::clocks::DotSet;

use super::*;
use crate::drive::core::disk::{Committed, Store};
use crate::drive::core::link::Outgoing;
use crate::drive::core::observer::Observer;
use crate::drive::core::workers::Workers;
use crate::drive::node::Node;
use crate::drive::node::any::AnyNode;
use crate::model::data_type;
use crate::persistence::{Batch, LogRecord, MemoryStorage, Storage};
use crate::primitives::{Config, Event, PeerId, RepairTier, ScopeId, StorageError};

type Set = OrSet<u64>;

/// What the test sees of a store, and does to it.
#[derive(Default)]
struct Controls {
    loads: AtomicUsize,
    compactions: AtomicUsize,
    /// A load waits for this lock, and then passes its result through the function.
    spoil: Mutex<Option<Spoil>>,
}

type Spoil = fn(Loaded) -> Result<Loaded, StorageError>;

struct Controlled(MemoryStorage, Arc<Controls>);

impl Storage for Controlled {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.1.loads.fetch_add(1, Ordering::SeqCst);
        let spoil = self.1.spoil.lock().unwrap().unwrap_or(Ok);
        spoil(self.0.load()?)
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        self.0.commit(batches)
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.0.records(dots, bytes_max)
    }
}

impl Store for Controlled {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed) {
        done(self.commit(&batches));
    }

    fn settled(&mut self) -> &mut dyn Storage {
        self
    }

    fn compact_idle(&mut self) {
        self.1.compactions.fetch_add(1, Ordering::SeqCst);
    }
}

struct PassesGossipOn;

impl Observer for PassesGossipOn {
    fn hear(&mut self, _: PeerId, _: &[u8], _: Steady) -> Option<bool> {
        Some(true)
    }
}

struct Client {
    node: Node<Set>,
    /// The link at the server, and at the client.
    ends: [(PeerId, Outgoing); 2],
}

struct Room {
    server: Node<Set>,
    store: Arc<Controls>,
    clients: Vec<Client>,
}

impl Room {
    /// Builds a sleeping server with two synced clients, of which the first has added 1. The server sleeps only when it
    /// is asked to.
    fn asleep() -> Self {
        let mut config = Config::new(ScopeId::named("room"));
        let store = Arc::<Controls>::default();
        config.timing.known_every = Duration::from_millis(20);
        let storage = Box::new(Controlled(MemoryStorage::new(), Arc::clone(&store)));
        let workers = Workers::with_threads(2, 2).unwrap();
        let server = AnyNode::start(data_type::<Set, _>(), &workers, storage, config.clone()).unwrap().typed::<Set>();
        server.core.observe(PassesGossipOn).unwrap();

        let load =
            |core: &Arc<Driver>| core.post(|core| core.input_without_waking(|machine, _| core.begin_load(machine)));
        server.core.allow_sleep(Box::new(|| None), Box::new(load));
        let join = |_| {
            let node = Node::<Set>::open(MemoryStorage::new(), config.clone()).unwrap();
            let here = server.core.link_up(|replica, peer, _| replica.limit_to_writing(peer)).unwrap();
            Client { ends: [here, node.core.link_up(|_, _, _| ()).unwrap()], node }
        };
        let room = Self { clients: (0..2).map(join).collect(), server, store };
        room.clients[0].node.edit(|set| set.insert(1_u64)).wait().unwrap();
        room.until(|| room.clients.iter().all(|client| client.node.behind() == 0) && room.has(1, 1));
        room.until(|| room.clients.iter().all(|client| client.node.stats().repairs.iter().sum::<u64>() > 0));
        room.sleep();
        room
    }

    /// Asks the server to sleep, and carries frames until it does and its store is compacted.
    fn sleep(&self) {
        let before = self.store.compactions.load(Ordering::SeqCst);
        self.until(|| {
            self.server.core.driver().fall_asleep();
            self.is_asleep() && self.store.compactions.load(Ordering::SeqCst) > before
        });
    }

    fn is_asleep(&self) -> bool {
        self.server.core.is_asleep()
    }

    fn loads(&self) -> usize {
        self.store.loads.load(Ordering::SeqCst)
    }

    fn has(&self, client: usize, number: u64) -> bool {
        self.clients[client].node.read(|set| set.contains(&number))
    }

    /// Carries frames until something holds.
    fn until(&self, mut holds: impl FnMut() -> bool) {
        let end = Instant::now() + Duration::from_secs(30);
        while !holds() {
            assert!(Instant::now() < end, "it never happened");
            for Client { node, ends: [(here, to_client), (there, to_server)] } in &self.clients {
                let soon = || Some(Instant::now() + Duration::from_millis(1));
                while let Some(frame) = to_server.wait_until(soon()) {
                    let _ = self.server.core.receive(*here, &frame);
                }
                while let Some(frame) = to_client.wait_until(soon()) {
                    node.core.receive(*there, &frame).unwrap();
                    self.server.core.sent(*here);
                }
            }
        }
    }
}

#[test]
fn presence_an_equal_hello_and_a_lost_link_wake_nothing() {
    let room = Room::asleep();
    let (loads, [one, other]) = (room.loads(), &room.clients[..]) else { unreachable!() };
    let mut heard = other.node.subscribe();
    let there = one.ends[1].0;
    one.node.core.with_replica(|replica, _| replica.gossip(there, b"here".to_vec()));
    room.until(|| matches!(heard.wait(Duration::ZERO), Some(Event::Gossip { bytes, .. }) if bytes == b"here"));
    let same = one.node.stats().repairs_by(RepairTier::Same);
    one.node.core.with_replica(|replica, now| replica.repair_with(there, now));
    room.until(|| one.node.stats().repairs_by(RepairTier::Same) > same);
    room.server.core.link_down(other.ends[0].0);
    room.server.core.records_from(one.ends[0].0);
    assert!(room.is_asleep() && room.loads() == loads);
    assert_eq!(room.server.health().linked, [one.node.id()]);
}

#[test]
fn hearing_of_a_further_replica_wakes_nothing() {
    let room = Room::asleep();
    let loads = room.loads();
    let near = &room.clients[0].node;
    let far = Node::<Set>::open(MemoryStorage::new(), Config::new(ScopeId::named("room"))).unwrap();
    let [(at_near, to_far), (at_far, to_near)] = [near, &far].map(|node| node.core.link_up(|_, _, _| ()).unwrap());
    let mut synced_at = None;
    room.until(|| {
        for (from, to, link) in [(&to_far, &far, at_far), (&to_near, near, at_near)] {
            while let Some(frame) = from.wait_until(Some(Instant::now() + Duration::from_millis(1))) {
                to.core.receive(link, &frame).unwrap();
            }
        }
        far.read(|set| set.contains(&1)) && synced_at.get_or_insert_with(Instant::now).elapsed() > 4 * SHORT_PAUSE
    });
    assert_eq!(room.loads(), loads);
}

#[test]
fn a_hello_with_news_wakes_it() {
    let room = Room::asleep();
    let Client { node, ends: [_, (there, _)] } = &room.clients[0];
    // The edit has no record, and its announcement comes later than the Hello.
    let elsewhere = Node::<Set>::open(MemoryStorage::new(), Config::new(ScopeId::named("room"))).unwrap();
    elsewhere.edit(|set| set.insert(2_u64)).wait().unwrap();
    let same = node.stats().repairs_by(RepairTier::Same);
    let mut events = node.subscribe();
    assert!(node.merge_migration(elsewhere.read_causal(Clone::clone)));
    node.core.with_replica(|replica, now| replica.repair_with(*there, now));
    room.until(|| matches!(events.wait(Duration::ZERO), Some(Event::Repaired { .. })));
    assert_eq!(node.stats().repairs_by(RepairTier::Same), same);
    room.until(|| room.has(1, 2));
}

#[test]
fn an_edit_waits_for_a_slow_load_and_blocks_no_link() {
    let room = Room::asleep();
    let loads = room.loads();
    let slow = room.store.spoil.lock().unwrap();
    room.clients[0].node.edit(|set| set.insert(2_u64)).wait().unwrap();
    room.until(|| room.loads() > loads);
    assert!(room.is_asleep() && !room.has(1, 2));
    drop(slow);
    room.until(|| room.has(1, 2));
    room.sleep();
    assert_eq!(room.server.read(|set| set.len()), 2, "a read wakes it, too");
}

#[tokio::test]
async fn it_stays_awake_for_whoever_holds_it() {
    let room = Room::asleep();
    let awake = room.server.core.driver().keep_awake().await.unwrap();
    room.server.core.driver().fall_asleep();
    let end = Instant::now() + 3 * SHORT_PAUSE;
    room.until(|| Instant::now() > end);
    assert!(!room.is_asleep());
    drop(awake);
    room.sleep();
}

#[tokio::test]
async fn a_store_that_fails_or_comes_back_with_less_is_an_error() {
    let spoilers: [(Spoil, &str); 3] = [
        (|_| Err(std::io::Error::other("no disk").into()), "no disk"),
        (|_| Ok(Loaded::default()), "has changed"),
        (|loaded| Ok(Loaded { rows: Vec::new(), ..loaded }), "has changed"),
    ];
    for (spoil, reason) in spoilers {
        let room = Room::asleep();
        *room.store.spoil.lock().unwrap() = Some(spoil);
        let error = room.server.core.driver().keep_awake().await.map(drop).unwrap_err();
        assert_matches!(&error, NodeError::StoreFailed(why) if why.contains(reason));
        assert!(room.server.edit(|set| set.insert(2_u64)).await.is_err());
        assert!(
            catch_unwind(AssertUnwindSafe(|| room.server.read(|set| set.len()))).is_err(),
            "it must not look empty"
        );
        assert!(room.clients.iter().all(|client| client.ends[0].1.wait_next().is_none()), "all links end");
        room.server.clone().close().await.expect("all that it has acknowledged is durable");
    }
}
