//! A replica without a store or a peer makes no records. That short path is held to a replica that keeps its log.

use crdt_core::changes::Change;
use crdt_core::clocks::DotSet;
use crdt_core::{Causal, ReplicaId, Writer};
use crdt_sync::sans_io::{LinkKind, PeerId};
use crdt_sync::{Config, Durability, Event};

use crate::chronicle::{Chronicle, seeds};
use crate::net::{Net, Shop};

/// All that an application can see of a history.
#[derive(PartialEq, Debug, Default)]
struct Seen {
    changes: Vec<Vec<Change>>,
    events: Vec<Event>,
    /// The bytes of the state and the received dots: after each step, and then those of the peer.
    states: Vec<(Vec<u8>, DotSet)>,
}

fn write(shop: &mut <Shop as crdt_core::dot_store::DotStore>::Cursor<'_>, letters: usize, random: &mut Chronicle) {
    let key = format!("key {}", random.below(6));
    match random.below(7) {
        0 => shop.items().entry(key).add(1),
        1 => _ = shop.items().remove(key.as_str()),
        2 => _ = shop.tags().insert(key),
        3 => _ = shop.tags().remove(key.as_str()),
        4 => shop.note().write(key),
        5 if letters > 2 => shop.letter().remove(random.below(letters - 2)..letters - 1),
        _ => shop.letter().insert(random.below(letters + 1), &key),
    }
}

/// Returns what was seen, and how many edits took the short path.
fn run(seed: u64, keeps_log: bool) -> (Seen, usize) {
    let mut net = Net::with(2, |_, config| Config { durability: Durability::Memory, ..config });
    let (mut random, mut seen, mut short) = (Chronicle::new(seed), Seen::default(), 0);
    if keeps_log {
        // A replica that has had a peer expects it back.
        let (now, replica) = (net.now(), &mut net.replicas[0].0);
        replica.peer_up(PeerId(99), LinkKind::Stream, now);
        replica.peer_down(PeerId(99), now);
    }
    let (mut outside, mut writer) = (Causal::<Shop>::new(), Writer::new(ReplicaId::from_u128(9)));
    let look = |net: &Net, at: usize| (net.replicas[at].0.state().encode(), net.replicas[at].0.received().clone());
    for _ in 0..10 + random.below(50) {
        let (now, replica) = (net.now(), &mut net.replicas[0].0);
        if random.below(8) == 0 {
            let letters = outside.letter().len();
            let _ = outside.edit(&mut writer, |shop| write(shop, letters, &mut random));
            assert_eq!(replica.merge_outside(&outside.to_delta(), &DotSet::new(), now), Ok(true));
        } else {
            let (letters, before) = (replica.state().letter().len(), replica.received().len());
            let edited = replica.try_edit_changes(now, |shop| {
                write(shop, letters, &mut random);
                Ok::<_, !>(())
            });
            let Ok(((), changes, _)) = edited.unwrap();
            seen.changes.push(changes);
            // An edit in an open record does not count as durable yet.
            short += usize::from(replica.received().len() > before && replica.received() == replica.durably_received());
        }
        net.drain();
        net.pass(random.below(8) as u64);
        seen.states.push(look(&net, 0));
    }
    net.pass(10);
    let (last, frontier) = (net.replicas[0].0.received().last(net.replicas[0].0.id()), net.replicas[0].0.frontier());
    assert_eq!(frontier.last(net.replicas[0].0.id()), last, "seed {seed}: the frontier has the newest edit");
    assert_eq!(net.replicas[0].0.stats().log_bytes > 0, keeps_log, "seed {seed}");
    // When edits become stable depends on when their record is closed.
    seen.events = net.events[0].drain(..).filter(|event| !matches!(event, Event::Stable(_))).collect();
    net.edit(1, |shop| write(shop, 0, &mut random));
    net.link(0, 1);
    net.pass(1_000);
    net.assert_equal();
    assert_eq!(net.replicas[0].0.stable(), net.replicas[0].0.received(), "seed {seed}");
    seen.states.push(look(&net, 1));
    (seen, short)
}

#[test]
fn a_replica_without_a_log_shows_and_sends_the_same_as_one_with_a_log() {
    let (mut short, mut events) = (0, 0);
    for seed in seeds(40) {
        let ((without, took_short), (with, took_none)) = (run(seed, false), run(seed, true));
        assert_eq!(without, with, "seed {seed}");
        assert_eq!(took_none, 0, "seed {seed}");
        (short, events) = (short + took_short, events + without.events.len());
    }
    assert!(short >= 500 && events >= 50, "{short} edits took the short path, beside {events} events");
}
