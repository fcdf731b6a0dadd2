//! Who is here, over real links.

use std::assert_matches;
use std::net::TcpListener;
use std::time::{Duration, Instant};

use crdt_core::ReplicaId;
use crdt_sync::drive::{Node, Presence, PresenceError, blocking};

use crate::{Names, node};

/// Nobody repeats anything or times out within a test.
const NEVER: Duration = Duration::from_hours(1);

pub(crate) fn link(one: &Node<Names>, other: &Node<Names>) -> [blocking::Service; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    [blocking::connect(one, listener.local_addr().unwrap()).unwrap(), blocking::listen(other, listener).unwrap()]
}

#[track_caller]
fn sees(presence: &Presence<String>, expected: &[(ReplicaId, &str)]) {
    let fits =
        |others: &[(ReplicaId, String)]| others.iter().map(|(id, state)| (*id, &**state)).eq(expected.iter().copied());
    let (begun, patience) = (Instant::now(), Duration::from_mins(1));
    let seen = presence.until(patience, |others| fits(others).then_some(())).wait().unwrap();
    assert!(seen.is_some() && begun.elapsed() < patience.mul_f32(0.9), "{:?}", presence.others());
}

#[test]
fn a_state_passes_a_node_of_another_type_and_is_never_stored() {
    let (a, b, c) = (node(), node(), node());
    let (ada, between) = (a.presence::<String>(NEVER).unwrap(), b.presence::<u8>(NEVER).unwrap());
    assert_matches!(a.presence::<u8>(NEVER), Err(PresenceError::InUse));
    ada.set("reading").unwrap();
    between.set(7).unwrap();
    assert_matches!(ada.set("x".repeat(256 << 10)), Err(PresenceError::TooLarge));
    let (_first, second) = (link(&a, &b), link(&b, &c));
    crate::soon(|| b.health().linked.len() == 2);

    let late = c.presence::<String>(NEVER).unwrap();
    sees(&late, &[(a.id(), "reading")]);
    ada.hide();
    sees(&late, &[]);
    ada.set("typing").unwrap();
    sees(&late, &[(a.id(), "typing")]);
    drop(ada);
    sees(&late, &[]);
    let again = a.presence::<String>(NEVER).unwrap();
    again.set("back").unwrap();
    sees(&late, &[(a.id(), "back")]);
    drop(second);
    sees(&late, &[]);
    assert!([a, b, c].iter().all(|node| node.received().is_empty()));
}

#[test]
fn somebody_behind_a_lost_link_is_gone_after_the_silence() {
    let nodes = [node(), node(), node()];
    let all = nodes.each_ref().map(|node| node.presence::<String>(Duration::from_millis(600)).unwrap());
    let (first, _second) = (link(&nodes[0], &nodes[1]), link(&nodes[1], &nodes[2]));
    all[0].set("here").unwrap();
    sees(&all[2], &[(nodes[0].id(), "here")]);
    drop(first);
    sees(&all[2], &[]);
}

#[cfg(feature = "relay")]
#[test]
fn a_relay_pauses_a_lone_node_serves_a_newcomer_and_reports_a_lost_link() {
    use crdt_sync::Event;
    use crdt_sync::drive::websocket;

    use crate::relay::{Board, board, relay};

    let (folder, runtime) = (tempfile::tempdir().unwrap(), tokio::runtime::Runtime::new().unwrap());
    let running = runtime.block_on(relay(folder.path(), ""));
    let guest = runtime.block_on(running.relay.document("room")).unwrap();
    let connect = |node: &Node<Board>| {
        let _inside = runtime.enter();
        websocket::connect(node, running.address.clone())
    };
    let mut events = guest.node().subscribe();
    let mut hears_gossip = |within: Duration| {
        let end = Instant::now() + within;
        let mut next = std::iter::from_fn(|| events.wait(end.checked_duration_since(Instant::now())?));
        next.any(|event| matches!(event, Event::Gossip { .. }))
    };
    let (a, b, patience) = (board("room"), board("room"), Duration::from_mins(1));
    let (ada, ben) = (a.presence::<String>(Duration::from_millis(90)).unwrap(), b.presence::<String>(NEVER).unwrap());
    ada.set("here").unwrap();
    let first = connect(&a);
    assert!(hears_gossip(patience));
    assert!((0..200).any(|_| !hears_gossip(Duration::from_millis(300))), "it is silent for ten beats");

    // A presence of the program that embeds the relay counts as a listener.
    let host = guest.node().presence::<String>(NEVER).unwrap();
    sees(&host, &[(a.id(), "here")]);
    assert!((0..10).all(|_| hears_gossip(patience)));
    drop(host);
    assert!((0..200).any(|_| !hears_gossip(Duration::from_millis(300))));

    let _second = connect(&b);
    sees(&ben, &[(a.id(), "here")]);
    assert!((0..10).all(|_| hears_gossip(patience)), "it beats again");

    // Far more than the relay's burst, and the last state is the largest.
    let selection = "x".repeat(250_000);
    (0..1_000).for_each(|frame| ada.set(format!("{frame:4000}")).unwrap());
    ada.set(&*selection).unwrap();
    sees(&ben, &[(a.id(), &selection)]);
    ada.set("here").unwrap();

    drop(first);
    sees(&ben, &[]);
    let _again = connect(&a);
    sees(&ben, &[(a.id(), "here")]);
}
