//! Plays seeded stories on whole nodes, with the task of a group and loopback sockets. The seed chooses the order of the
//! events, whom they hit, and the clocks. The table's own tests play far more stories under virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crdt_core::{OrSet, ReplicaId};
use crdt_test_cases::{env_or, few_or_full};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::Group;
use crate::drive::Node;
use crate::drive::net::tcp::{Members, Membership, Security, Service, Side, accept, serve};
use crate::persistence::MemoryStorage;
use crate::primitives::schedule::Draw;
use crate::primitives::{Config, ErrorKind, ScopeId};

const PROBE: Duration = Duration::from_millis(100);
const FIRST_AFTER: Duration = Duration::from_secs(1);
/// The nodes of a full group.
const NODES: usize = 5;
const HOUR_MS: u64 = 3_600_000;

struct Process {
    node: Node<OrSet<u64>>,
    members: Members,
    /// Only processes on the same side reach each other.
    side: usize,
    /// The connections that it has taken.
    visits: usize,
}

/// The running processes by their addresses.
#[derive(Clone, Default)]
struct Network(Arc<Mutex<BTreeMap<SocketAddr, Process>>>);

impl Network {
    fn with<R>(&self, f: impl FnOnce(&mut BTreeMap<SocketAddr, Process>) -> R) -> R {
        f(&mut self.0.lock().unwrap())
    }

    /// Returns the address of the process whose introduction is in these bytes.
    fn sender(&self, bytes: &[u8]) -> Option<SocketAddr> {
        let is_named = |id: ReplicaId| bytes.array_windows().any(|window| *window == id.to_bytes());
        self.with(|all| all.iter().find(|(_, process)| is_named(process.node.id())).map(|(addr, _)| *addr))
    }

    /// Passes a connection to the process at an address, until a partition or the end of that process cuts it.
    async fn carry(self, stream: TcpStream, to: SocketAddr) -> std::io::Result<()> {
        let mut first = [0; 256];
        let len = stream.peek(&mut first).await?;
        let Some(from) = self.sender(&first[..len]) else { return Ok(()) };
        let reached = || {
            self.with(|all| {
                let (sender, receiver) = (all.get(&from)?, all.get(&to)?);
                (sender.side == receiver.side).then(|| receiver.node.core.driver())
            })
        };
        let Some(core) = reached() else { return Ok(()) };
        self.with(|all| all.get_mut(&to).unwrap().visits += 1);

        let cut = async {
            while reached().is_some_and(|now| Arc::ptr_eq(&now, &core)) {
                sleep(PROBE / 5).await;
            }
        };
        tokio::select! {
            ended = serve(&core, stream, &Security::Plain, Side::Server, |_, _| ()) => ended,
            () = cut => Ok(()),
        }
    }
}

struct World {
    network: Network,
    /// Each port stays bound to the end, so that no node dials a socket of another test.
    ports: Vec<Service>,
    /// The first process is the only seed, so that all other addresses have to show a known id.
    seeds: Vec<SocketAddr>,
    /// The elements that the group has inserted are those below this.
    edits: u64,
    draw: Draw,
    story: String,
}

impl World {
    async fn new(seed: u64) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        let mut world = Self {
            network: Network::default(),
            ports: Vec::new(),
            seeds: Vec::new(),
            edits: 0,
            draw: Draw::new(key),
            story: format!("SEED={seed}"),
        };
        for _ in 0..NODES {
            let addr = world.open_port().await;
            world.start(addr, HOUR_MS, |_, _| ());
            if world.seeds.is_empty() {
                world.seeds.push(addr);
            }
        }
        world.reunite().await;
        world
    }

    async fn open_port(&mut self) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let network = self.network.clone();
        self.ports.push(Service::spawn(accept(listener, 100, move |stream| network.clone().carry(stream, addr))));
        addr
    }

    /// Starts a process with an empty store, on a machine whose wall clock shows `clock_ms`.
    fn start(&self, addr: SocketAddr, clock_ms: u64, adapt: impl FnOnce(&mut Config, &mut Membership)) {
        let mut config = Config::new(ScopeId::named("story"));
        let mut membership = Membership::new(addr, self.seeds.iter().map(ToString::to_string));
        membership.probe_every = PROBE;
        membership.first_after = FIRST_AFTER;
        membership.members_max = NODES - 1;
        membership.retire_after = Some(10 * PROBE);
        adapt(&mut config, &mut membership);

        let node = Node::open(MemoryStorage::new(), config).unwrap();
        let members = Group::start(node.core.driver(), membership, Security::Plain, clock_ms);
        self.network.with(|all| all.insert(addr, Process { node, members, side: 0, visits: 0 }));
    }

    /// Ends a process, with or without a farewell.
    async fn end(&mut self, addr: SocketAddr) {
        let (node, members) = self.network.with(|all| all.remove(&addr).map(|it| (it.node, it.members))).unwrap();
        if self.draw.below(2) == 0 {
            members.leave().await;
        }
        node.close().await.unwrap();
    }

    /// Draws a running process that is not the seed.
    fn any(&mut self) -> SocketAddr {
        let mut others = self.network.with(|all| Vec::from_iter(all.keys().copied()));
        others.retain(|addr| !self.seeds.contains(addr));
        others[self.draw.below(others.len())]
    }

    fn node(&self, addr: SocketAddr) -> Node<OrSet<u64>> {
        self.network.with(|all| all[&addr].node.clone())
    }

    async fn until(&self, what: &str, is_done: impl Fn(&BTreeMap<SocketAddr, Process>) -> bool) {
        let start = Instant::now();
        while !self.network.with(|all| is_done(all)) {
            if start.elapsed() > Duration::from_mins(1) {
                let view = |it: &Process| (it.members.list(), it.node.replicas(), it.node.health());
                let views = self.network.with(|all| Vec::from_iter(all.iter().map(|(addr, it)| (*addr, view(it)))));
                panic!("{}: it never happens that {what}: {views:?}", self.story);
            }
            sleep(PROBE / 5).await;
        }
    }

    /// Heals all partitions, makes an edit, and waits until each node is ready, has exactly the group's edits, is linked
    /// with exactly the others, and has retired all that are gone.
    async fn reunite(&mut self) {
        self.network.with(|all| all.values_mut().for_each(|process| process.side = 0));
        let writer = self.node(self.seeds[0]);
        let element = self.edits;
        writer.edit(|set| set.insert(element)).await.unwrap();
        self.edits += 1;

        let is_whole = |Process { node, members, .. }: &Process| {
            let listed = BTreeSet::from_iter(members.list().iter().map(|member| member.replica));
            let health = node.health();
            listed.len() == NODES - 1
                && roster(node).is_subset(&listed)
                && listed == BTreeSet::from_iter(health.linked.iter().copied())
                && health.is_ready()
                && health.refusal.is_none()
                && node.read(OrSet::len) as u64 == self.edits
        };
        self.until("the group is whole", |all| all.values().all(is_whole)).await;
    }

    /// Waits until a process is refused, and checks that it is not ready even after the time for its search.
    ///
    /// On a busy machine a member may be taken for dead, and a node that waits for room then gets its place.
    async fn check_refused(&self, addr: SocketAddr, kind: ErrorKind) {
        let has_got_in = |process: &Process| kind == ErrorKind::Busy && !process.members.up().is_empty();
        let is_refused = |process: &Process| process.node.health().refusal == Some(kind);
        self.until("it is refused", |all| is_refused(&all[&addr]) || has_got_in(&all[&addr])).await;
        sleep(2 * FIRST_AFTER).await;
        let is_island = self.network.with(|all| all[&addr].node.health().is_ready() && !has_got_in(&all[&addr]));
        assert!(!is_island, "{}: a refused node is ready", self.story);
    }

    async fn try_a_misfit(&mut self) {
        let addr = self.open_port().await;
        match self.draw.below(2) {
            0 => self.start(addr, HOUR_MS, |config, _| config.schema = 2),
            _ => self.start(addr, HOUR_MS, |config, _| config.scope = ScopeId::named("another")),
        }
        self.check_refused(addr, ErrorKind::Incompatible).await;
        assert!(self.node(self.seeds[0]).health().is_ready(), "{}: a misfit harms the seed", self.story);
        self.end(addr).await;
    }

    async fn restart_with_an_earlier_clock(&mut self) {
        let addr = self.any();
        self.end(addr).await;
        let clock_ms = self.draw.below(HOUR_MS as usize) as u64;
        self.start(addr, clock_ms, |_, _| ());
    }

    /// Starts one process too many, which gets in once a member has gone.
    async fn overfill(&mut self) {
        let leaving = self.any();
        let extra = self.open_port().await;
        self.start(extra, HOUR_MS, |_, _| ());
        self.check_refused(extra, ErrorKind::Busy).await;
        self.end(leaving).await;
    }

    /// Kills a member, and gives its address to a process of another deployment.
    async fn lose_an_address(&mut self) {
        let addr = self.any();
        let killed = self.network.with(|all| all.remove(&addr)).unwrap().node;
        killed.close().await.unwrap();
        self.start(addr, HOUR_MS + 1, |_, membership| membership.seeds.clear());
        let stranger = self.node(addr);
        stranger.edit(|set| set.insert(u64::MAX)).await.unwrap();

        self.until("the stranger is dialled often", |all| all[&addr].visits >= 3 * NODES).await;
        assert_eq!(stranger.read(OrSet::len), 1, "{}: the stranger gets data", self.story);
        self.end(addr).await;
        let new = self.open_port().await;
        self.start(new, HOUR_MS, |_, _| ());
    }

    /// Cuts two nodes off until the others have retired them, and for as long as they would need to do the same.
    async fn cut_off_a_minority(&mut self) {
        let mut minority = BTreeSet::new();
        while minority.len() < 2 {
            minority.insert(self.any());
        }
        let rosters = || Vec::from_iter(minority.iter().map(|addr| roster(&self.node(*addr))));
        let before = rosters();
        let cut_off = BTreeSet::from_iter(minority.iter().map(|addr| self.node(*addr).id()));
        for addr in &minority {
            self.network.with(|all| all.get_mut(addr).unwrap().side = 1);
        }

        let knows_only_its_side = |process: &Process| match process.side {
            0 => roster(&process.node).is_disjoint(&cut_off),
            _ => process.members.up().len() == minority.len() - 1,
        };
        self.until("the majority retires the minority", |all| all.values().all(knows_only_its_side)).await;
        sleep(30 * PROBE).await;
        for (before, after) in before.iter().zip(rosters()) {
            assert!(before.is_subset(&after), "{}: the minority retires", self.story);
        }
    }
}

fn roster(node: &Node<OrSet<u64>>) -> BTreeSet<ReplicaId> {
    node.replicas().iter().map(|other| other.id).collect()
}

#[tokio::test]
async fn a_node_is_ready_exactly_if_it_is_in_the_group_whatever_is_refused_split_restarted_or_full() {
    let first = env_or("SEED", 0);
    for seed in first..first + env_or("GROUP_STORIES", few_or_full(1, 3)) {
        let mut world = World::new(seed).await;
        let mut events = Vec::from_iter(0..5);
        while !events.is_empty() {
            let event = events.swap_remove(world.draw.below(events.len()));
            world.story = format!("SEED={seed}, event {event}");
            match event {
                0 => world.try_a_misfit().await,
                1 => world.restart_with_an_earlier_clock().await,
                2 => world.overfill().await,
                3 => world.lose_an_address().await,
                _ => world.cut_off_a_minority().await,
            }
            world.reunite().await;
        }
        world.network.with(BTreeMap::clear);
    }
}
