//! Nodes that find each other through one address.
#![cfg(feature = "foca")]

use std::assert_matches;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crdt_core::OrSet;
use crdt_sync::drive::tcp::{MemberEvent, Members, Membership, Security, Service, join, listen};
use crdt_sync::drive::{AckError, ErrorKind, Node, NodeError};
use crdt_sync::monitoring::Standing;
use crdt_sync::sans_io::EditError;
use crdt_sync::{Ack, Config, Event, Level, MemoryStorage, ScopeId};
use tokio::net::TcpListener;

type Numbers = OrSet<String>;

const LONG: Duration = Duration::from_mins(1);
const SHORT: Duration = Duration::from_millis(200);

/// One node with all that keeps it in its group.
struct Place {
    node: Node<Numbers>,
    members: Members,
    _listening: Service,
}

async fn start(listener: TcpListener, seeds: &[SocketAddr]) -> Place {
    start_with(listener, seeds, |_, _| ())
}

fn start_with(listener: TcpListener, seeds: &[SocketAddr], adapt: impl Fn(&mut Config, &mut Membership)) -> Place {
    let mut config = Config::new(ScopeId::from_bytes([6; 16]));
    let mut membership = Membership::new(listener.local_addr().unwrap(), seeds.iter().map(ToString::to_string));
    (membership.probe_every, membership.first_after) = (Duration::from_millis(100), LONG);
    adapt(&mut config, &mut membership);
    let node = Node::<Numbers>::open(MemoryStorage::new(), config).unwrap();
    let listening = listen(&node, listener, Security::Plain);
    Place { members: join(&node, membership, Security::Plain), node, _listening: listening }
}

async fn anywhere() -> TcpListener {
    bind(([127, 0, 0, 1], 0).into()).await
}

/// Starts nodes, and waits until each counts all others as active.
async fn group(count: usize, adapt: impl Fn(&mut Config, &mut Membership)) -> Vec<Place> {
    let first = anywhere().await;
    let seed = first.local_addr().unwrap();
    let mut places = vec![start_with(first, &[], &adapt)];
    while places.len() < count {
        places.push(start_with(anywhere().await, &[seed], &adapt));
    }
    let active = |place: &Place| place.node.replicas().iter().filter(|it| it.standing == Standing::Active).count();
    let is_whole = |place: &Place| active(place) == count - 1 && place.members.list().len() == count - 1;
    soon("all count", || places.iter().all(is_whole)).await;
    places
}

async fn bind(addr: SocketAddr) -> TcpListener {
    TcpListener::bind(addr).await.unwrap()
}

async fn soon(what: &str, mut done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !done() {
        assert!(start.elapsed() < Duration::from_mins(1), "{what}: not even after {:?}", start.elapsed());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

fn insert(place: &Place, number: u64) {
    place.node.edit(|set| set.insert(number.to_string())).wait().unwrap();
}

fn all_have(places: &[Place], number: u64) -> bool {
    places.iter().all(|place| place.node.read(|set| set.contains(&number.to_string())))
}

fn all_see(places: &[Place], others: usize) -> bool {
    places.iter().all(|place| place.members.up().len() == others)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn five_find_each_other_through_one_and_go_on_without_it_and_it_comes_back() {
    let anywhere: SocketAddr = ([127, 0, 0, 1], 0).into();
    let listener = bind(anywhere).await;
    let seed = listener.local_addr().unwrap();
    let mut places = vec![start(listener, &[]).await];
    for _ in 1..5 {
        places.push(start(bind(anywhere).await, &[seed]).await);
    }
    insert(&places[4], 1);
    soon("all see the four others", || all_see(&places, 4)).await;
    soon("an edit reaches all", || all_have(&places, 1)).await;

    // The one that all of them began with is gone: no farewell, its process ends.
    drop(places.remove(0));
    soon("it is dropped", || all_see(&places, 3)).await;
    assert!(places.iter().all(|place| !place.members.up().contains(&seed)));
    insert(&places[0], 2);
    insert(&places[3], 3);
    soon("the rest go on", || all_have(&places, 2) && all_have(&places, 3)).await;

    // It returns with nothing, at the same address, and knowing nobody.
    places.insert(0, start(bind(seed).await, &[]).await);
    soon("it is back", || all_see(&places, 4)).await;
    soon("and has what it missed", || all_have(&places, 3)).await;
    insert(&places[0], 4);
    soon("and is heard", || all_have(&places, 4)).await;

    // Whoever says farewell is not waited for.
    let Place { node, members, _listening } = places.remove(2);
    members.leave().await;
    drop((node, _listening));
    soon("it left", || all_see(&places, 3)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_that_leave_for_good_at_once_hand_their_edits_over_and_block_nothing() {
    let mut places = group(4, |config, _| config.window = Some(20)).await;
    let leaving = places.split_off(2);
    let mut events = places[0].members.subscribe();
    for (place, number) in leaving.iter().zip([100, 101]) {
        drop(place.node.edit(|set| set.insert(number.to_string())));
    }
    for left in Vec::from_iter(leaving.iter().map(|place| place.node.leave_for_good(LONG))) {
        assert!(left.await.unwrap());
    }
    for Place { node, members, .. } in leaving {
        assert_matches!(node.edit(|set| set.insert("late")).await, Err(NodeError::Refused(EditError::Frozen)));
        assert!(node.leave_for_good(LONG).await.unwrap(), "it can be asked again");
        members.leave().await;
        loop {
            match events.next().await.unwrap() {
                MemberEvent::Left(member) | MemberEvent::Lost(member) if member.replica == node.id() => break,
                _ => {}
            }
        }
    }
    let node = &places[0].node;
    for number in 0..30 {
        node.edit(|set| set.insert(number.to_string())).acked(Ack::Active, LONG).await.unwrap();
    }
    node.read_at(Level::stable(), LONG, |_| ()).await.unwrap();
    assert!(all_have(&places, 100) && all_have(&places, 101));
    assert_eq!((node.behind(), node.replicas().len()), (0, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_node_is_named_until_it_is_retired() {
    let mut places = group(3, |_, _| ()).await;
    let killed = places.pop().unwrap().node.id();
    let node = &places[0].node;
    let Err(AckError::Unknown { mut receipt, .. }) = node.edit(|set| set.insert("1")).acked(Ack::Active, SHORT).await
    else {
        panic!("it was confirmed without the killed node");
    };
    while receipt.by.is_empty() {
        let Err(AckError::Unknown { receipt: later, .. }) = node.acked(&receipt, Ack::Active, SHORT).await else {
            panic!()
        };
        receipt = later;
    }
    assert_eq!((&receipt.by[..], node.missing(&receipt)), (&[places[1].node.id()][..], vec![killed]));
    let error = node.read_at(Level::stable(), SHORT, |_| ()).await.unwrap_err();
    assert!(error.missing() == [killed] && error.to_string().contains(&killed.to_string()), "{error}");
    let status = node.replicas().into_iter().find(|status| status.id == killed).unwrap();
    assert_eq!(status.lacks, 1);

    assert_matches!(node.retire(node.id()).await, Err(NodeError::Refused(EditError::InUse)));
    places[1].node.retire(killed).await.unwrap();
    node.acked(&receipt, Ack::Active, LONG).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_can_retire_a_killed_node_by_itself() {
    let mut places = group(3, |_, membership| membership.retire_after = Some(Duration::from_secs(1))).await;
    let killed = places.pop().unwrap().node.id();
    places[0].node.edit(|set| set.insert("1")).acked(Ack::Active, LONG).await.unwrap();
    assert!(places[0].node.replicas().iter().all(|status| status.id != killed));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_is_ready_only_with_the_data_even_if_it_meets_an_empty_one_first() {
    let [old, new, other] = [anywhere().await, anywhere().await, anywhere().await];
    let seeds = [&old, &new, &other].map(|listener| listener.local_addr().unwrap());
    let fresh = [start(new, &seeds).await, start(other, &seeds).await];
    // The old node does not answer yet.
    soon("the new ones have met", || all_see(&fresh, 1)).await;
    assert!(!fresh[0].node.synced(SHORT).await);
    assert!(fresh.iter().map(|place| place.node.health()).all(|health| health.is_well() && !health.is_ready()));

    let node = Node::<Numbers>::open(MemoryStorage::new(), Config::new(ScopeId::from_bytes([6; 16]))).unwrap();
    node.edit(|set| (0..2_000).for_each(|number| _ = set.insert(number.to_string()))).await.unwrap();
    let _members = join(&node, Membership::new(seeds[0], Vec::<String>::new()), Security::Plain);
    assert!(node.health().is_ready(), "a node without seeds is the first");
    let _listening = listen(&node, old, Security::Plain);
    soon("it is ready", || fresh[0].node.health().is_ready()).await;
    assert_eq!(fresh[0].node.read(Numbers::len), 2_000);

    for number in 2_000..2_020 {
        node.edit(|set| set.insert(number.to_string())).await.unwrap();
        assert!(fresh[1].node.synced(LONG).await && all_have(&fresh[1..], number));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_links_between_listen_and_join_does_not_make_a_node_ready() {
    let open = || Node::<Numbers>::open(MemoryStorage::new(), Config::new(ScopeId::named("early"))).unwrap();
    let (node, empty, own, silent) = (open(), open(), anywhere().await, anywhere().await);
    let address = own.local_addr().unwrap();
    let _listening = listen(&node, own, Security::Plain);
    let _link = crdt_sync::drive::tcp::connect(&empty, address.to_string(), Security::Plain);
    soon("it has all that its only peer has", || node.health().is_ready()).await;

    let mut membership = Membership::new(address, [silent.local_addr().unwrap().to_string()]);
    membership.first_after = LONG;
    let _members = join(&node, membership, Security::Plain);
    assert!(!node.synced(SHORT).await && !node.health().is_ready());
}

/// A worker died, and a process of another deployment got its address. The two groups merged their data.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stranger_at_the_address_of_a_lost_member_gets_and_gives_no_data() {
    let first = anywhere().await;
    let seed = first.local_addr().unwrap();
    let first = start(first, &[]).await;
    insert(&first, 1);

    // The port stays bound, so that no other test takes it.
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    port.set_nonblocking(true).unwrap();
    let worker = [start(TcpListener::from_std(port.try_clone().unwrap()).unwrap(), &[seed]).await];
    soon("the worker is a member", || all_have(&worker, 1) && first.members.list().len() == 1).await;
    let mut events = first.node.subscribe();
    drop(worker);

    let stranger = start(TcpListener::from_std(port).unwrap(), &[]).await;
    insert(&stranger, 2);
    loop {
        match tokio::time::timeout(LONG, events.next()).await.unwrap().unwrap() {
            Event::Close { .. } => break,
            Event::Incompatible { .. } => panic!("a newcomer whose id has not spread would cause the same warning"),
            Event::PeerOpened { replica, .. } => assert_ne!(replica, stranger.node.id()),
            _ => {}
        }
    }
    soon("the worker is lost", || first.members.up().is_empty()).await;
    assert_eq!([&first, &stranger].map(|place| place.node.read(Numbers::len)), [1, 1]);
    assert!(first.node.health().is_ready() && stranger.node.health().is_ready());
    soon("the stranger forgets the visit", || stranger.node.replicas().is_empty()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_its_seed_refuses_says_why_and_is_not_ready() {
    let seed = anywhere().await;
    let seeds = [seed.local_addr().unwrap()];
    let seed = start_with(seed, &[], |_, membership| membership.members_max = 1);
    let member = start(anywhere().await, &seeds).await;
    soon("the group is full", || seed.members.list().len() == 1 && member.node.health().is_ready()).await;

    for (schema, kind) in [(2, ErrorKind::Incompatible), (0, ErrorKind::Busy)] {
        let refused = start_with(anywhere().await, &seeds, |config, _| config.schema = schema);
        soon("it is refused", || refused.node.health().refusal == Some(kind)).await;
        assert!(!refused.node.health().is_well() && seed.node.health().is_ready());
    }

    let extra = start(anywhere().await, &seeds).await;
    soon("it is refused", || extra.node.health().refusal.is_some()).await;
    member.members.leave().await;
    soon("it gets the free place", || extra.node.health().is_ready() && extra.node.health().refusal.is_none()).await;
}

/// The seed closed the connection without a word, and the node took itself for the first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_seed_has_no_room_for_a_link_is_not_ready_until_it_has() {
    let open = |links_max| {
        let mut config = Config::new(ScopeId::from_bytes([6; 16]));
        config.limits.links_max = links_max;
        Node::<Numbers>::open(MemoryStorage::new(), config).unwrap()
    };
    let (seed, client, listener) = (open(1), open(1), anywhere().await);
    let address = listener.local_addr().unwrap();
    let _listening = listen(&seed, listener, Security::Plain);
    let link = crdt_sync::drive::tcp::connect(&client, address.to_string(), Security::Plain);
    soon("the only link is taken", || seed.health().linked.len() == 1).await;

    let new = start_with(anywhere().await, &[address], |_, membership| membership.first_after = SHORT);
    soon("it is refused", || new.node.health().refusal == Some(ErrorKind::Busy)).await;
    assert!(!new.node.health().is_well());
    drop(link);
    soon("it gets the link", || new.node.health().is_ready() && new.node.health().refusal.is_none()).await;
}

/// A member that dialled a newcomer before its id had spread warned of a refusal, and so did the newcomer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_forms_without_a_refusal() {
    const MEMBERS: usize = 12;
    let mut listeners = Vec::new();
    for _ in 0..MEMBERS {
        listeners.push(anywhere().await);
    }
    let seed = listeners[0].local_addr().unwrap();
    let start =
        |listener| start_with(listener, &[seed], |_, membership| membership.probe_every = Duration::from_secs(1));
    let (mut events, places): (Vec<_>, Vec<_>) =
        listeners.into_iter().map(start).map(|place| (place.node.subscribe(), place)).unzip();
    soon("all are linked", || places.iter().all(|place| place.members.list().len() == MEMBERS - 1)).await;

    for events in &mut events {
        while let Ok(Some(event)) = tokio::time::timeout(Duration::ZERO, events.next()).await {
            assert!(!matches!(event, Event::Incompatible { .. } | Event::BadFrame { .. }), "{event:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_of_a_link_that_is_made_by_hand_shows_in_the_health() {
    let open = |scope| Node::<Numbers>::open(MemoryStorage::new(), Config::new(ScopeId::named(scope))).unwrap();
    let (server, client, listener) = (open("one"), open("another"), anywhere().await);
    let _link = crdt_sync::drive::tcp::connect(&client, listener.local_addr().unwrap().to_string(), Security::Plain);
    let _listening = listen(&server, listener, Security::Plain);
    soon("it is refused", || client.health().refusal == Some(ErrorKind::Incompatible)).await;
    assert!(!client.health().is_well() && server.health().is_well());
}

/// Links a writer and a reader. The switch delays the frames to the reader, as a full queue would.
async fn pausable(config: Config) -> ([Node<Numbers>; 2], tokio::sync::watch::Sender<bool>, [Service; 2]) {
    let open = || Node::<Numbers>::open(MemoryStorage::new(), config.clone()).unwrap();
    let (writer, reader, far, near) = (open(), open(), anywhere().await, anywhere().await);
    let link = crdt_sync::drive::tcp::connect(&reader, near.local_addr().unwrap().to_string(), Security::Plain);
    let (mut up, mut to_reader) = near.accept().await.unwrap().0.into_split();
    let (down, mut to_writer) = tokio::net::TcpStream::connect(far.local_addr().unwrap()).await.unwrap().into_split();
    let listening = listen(&writer, far, Security::Plain);
    let (pause, mut is_paused) = tokio::sync::watch::channel(false);
    tokio::spawn(async move { tokio::io::copy(&mut up, &mut to_writer).await });
    tokio::spawn(async move {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
        let (mut down, mut bytes) = (down, [0; 4_096]);
        while let Ok(len @ 1..) = down.read(&mut bytes).await {
            drop(is_paused.wait_for(|is_paused| !is_paused).await);
            drop(to_reader.write_all(&bytes[..len]).await);
        }
    });
    ([writer, reader], pause, [link, listening])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_that_does_not_answer_a_probe_is_closed() {
    let mut config = Config::new(ScopeId::named("paused"));
    config.timing.repair_idle_max = Duration::from_secs(2);
    let ([_writer, reader], pause, _services) = pausable(config).await;
    assert!(reader.synced(LONG).await);
    pause.send_replace(true);
    assert!(!reader.synced(SHORT).await);
    soon("it is closed", || reader.health().linked.is_empty()).await;
    assert!(!reader.synced(SHORT).await && reader.health().behind > Some(Duration::ZERO));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_knows_that_it_is_behind_although_it_has_not_heard_of_the_edits() {
    let ([writer, reader], pause, _services) = pausable(Config::new(ScopeId::named("paused"))).await;
    assert_eq!(reader.health().behind, None);
    assert!(reader.synced(LONG).await);

    // Each edit that arrives calls for a probe, and a later one finds the link paused.
    let is_behind = || reader.health().behind > Some(Duration::from_secs(1));
    for number in 0.. {
        assert!(number < 30, "the delay is not noticed");
        pause.send_replace(false);
        writer.edit(|set| set.insert(number.to_string())).await.unwrap();
        reader.until(LONG, |set| set.contains(&number.to_string()).then_some(())).await.unwrap();
        pause.send_replace(true);
        tokio::time::sleep(Duration::from_millis(2_300)).await;
        if is_behind() {
            break;
        }
    }
    pause.send_replace(false);
    soon("the reading falls again", || !is_behind()).await;
}

/// One thread runs the link and a thousand tasks that edit, so the order of their turns decides, and no clock.
#[tokio::test]
async fn local_edits_do_not_starve_those_of_a_peer() {
    let open = || Node::<Numbers>::open(MemoryStorage::new(), Config::new(ScopeId::named("busy"))).unwrap();
    let (busy, peer, listener) = (open(), open(), anywhere().await);
    let _link = crdt_sync::drive::tcp::connect(&peer, listener.local_addr().unwrap().to_string(), Security::Plain);
    let _listening = listen(&busy, listener, Security::Plain);
    assert!(busy.synced(LONG).await && peer.synced(LONG).await);

    // The link does not run meanwhile, so each edit waits as a frame of its own.
    // A link can get ten turns while each task gets one, so with fewer edits, one frame for each turn would pass, too.
    (0..1_500).for_each(|number| _ = peer.edit(|set| set.insert(format!("peer {number}"))).wait().unwrap());
    let tasks = (0..1_000).map(|task| {
        let node = busy.clone();
        tokio::spawn(async move {
            let mut rounds = 0;
            while !node.read(|set| set.contains("peer 1499")) && rounds < 100 {
                drop(node.edit(|set| set.insert(task.to_string())));
                rounds += 1;
                tokio::task::yield_now().await;
            }
            rounds
        })
    });
    for task in Vec::from_iter(tasks) {
        assert!(task.await.unwrap() < 100, "the link got fewer than 15 frames for each thousand local edits");
    }
}

/// Each member forwarded it on all links, which made eleven copies for each of twelve.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn presence_takes_the_links_that_forward_edits() {
    const MEMBERS: usize = 12;
    let places = group(MEMBERS, |_, membership| membership.probe_every = Duration::from_secs(1)).await;
    let never = Duration::from_hours(1);
    let rooms = Vec::from_iter(places.iter().map(|place| place.node.presence::<String>(never).unwrap()));
    let sent = || places.iter().flat_map(|place| place.node.stats().sent).map(|tier| tier.bytes).sum::<u64>();

    let mut chance = crdt_sync::internal::sim::Chance::new(1);

    // A new group takes a while to release its links.
    let start = Instant::now();
    loop {
        let before = sent();
        let state: String = (0..225).map(|_| format!("{:016x}", chance.draw())).collect();
        rooms[0].set(state.as_str()).unwrap();
        soon("all see it", || rooms[1..].iter().all(|room| room.others().iter().any(|other| other.1 == state))).await;
        tokio::time::sleep(SHORT).await;

        let copies = (sent() - before) as usize / state.len();
        if copies <= 5 * (MEMBERS - 1) {
            break;
        }
        assert!(start.elapsed() < LONG, "{copies} copies");
    }
}
