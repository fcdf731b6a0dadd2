//! Replicas that leave for good, as in a service whose processes are replaced all the time.

use crdt_core::ReplicaId;
use crdt_sync::internal::messages::Message;
use crdt_sync::monitoring::Standing;
use crdt_sync::sans_io::EditError;
use crdt_sync::{Config, MemoryStorage, Voters};

use super::net::Net;

fn mesh(count: usize) -> Net {
    let mut net = Net::with(count, |_, config| Config { window: Some(10), ..config });
    (0..count).for_each(|a| (0..a).for_each(|b| net.link(a, b)));
    net.pass(1_000);
    net
}

fn retire_itself(net: &mut Net, at: usize) -> ReplicaId {
    let (id, now) = (net.replicas[at].0.id(), net.now());
    net.replicas[at].0.retire(id, now).unwrap();
    id
}

/// Each retirement used to wait until the other replica had it.
#[test]
fn two_that_leave_without_hearing_of_each_other_hold_nothing_back() {
    let mut net = mesh(4);
    net.cut(2, 3);
    for at in [2, 3] {
        net.cut(at, 3 - at);
    }
    net.cut(0, 1);
    let gone = [2, 3].map(|at| retire_itself(&mut net, at));
    net.drain();
    net.cut(2, 0);
    net.cut(3, 1);
    net.link(0, 1);
    for number in 0..30 {
        net.edit(0, |shop| _ = shop.tags().insert(format!("tag {number}")));
        net.pass(100);
    }
    let replica = &net.replicas[0].0;
    assert_eq!((replica.stable(), gone.map(|id| replica.standing(id))), (replica.received(), [None; 2]));
}

#[test]
fn a_retired_replica_counts_again_only_if_it_goes_on_writing() {
    let mut net = mesh(3);
    let (id, now) = (net.replicas[2].0.id(), net.now());
    net.replicas[0].0.retire(id, now).unwrap();
    net.pass(60_000);
    let mut stranger = net.stranger(0, 99);
    let row = (id, net.replicas[2].0.received().clone());
    net.say(&mut stranger, Message::Known(vec![row]));
    assert_eq!(net.replicas[0].0.standing(id), None);
    net.edit(2, |shop| shop.note().write("still here"));
    net.pass(60_000);
    assert_eq!(net.replicas[0].0.standing(id), Some(Standing::Active));
}

#[test]
fn a_voter_under_a_temporary_id_cannot_retire_itself() {
    let voters = Voters::new((1..=3).map(ReplicaId::from_u128)).ok();
    let mut net = Net::with(3, |_, config| Config { voters: voters.clone(), ..config });
    let store = std::mem::replace(&mut net.replicas[0].1, MemoryStorage::new());
    net.reboot(0, store, 77);
    let now = net.now();
    assert_eq!(net.replicas[0].0.id(), ReplicaId::from_u128(77));
    assert_eq!(net.replicas[0].0.retire(ReplicaId::from_u128(77), now).err(), Some(EditError::InUse));
}

#[test]
#[cfg(feature = "drive")]
fn a_new_replica_has_not_caught_up_with_an_empty_one_while_another_peer_was_interrupted() {
    let mut net = Net::new(3);
    net.edit(2, |shop| shop.note().write("the data"));
    let has_caught_up = |net: &Net| net.replicas[0].0.health(net.now()).has_caught_up;
    // The greetings arrive, and the repair does not.
    net.delay_ms = 100;
    net.link(0, 2);
    net.pass(100);
    net.cut(0, 2);
    net.link(0, 1);
    net.pass(15_000);
    assert!(!has_caught_up(&net));
    net.link(0, 2);
    net.pass(2_000);
    assert!(has_caught_up(&net));
    net.assert_equal();
}

/// The bytes that all replicas send while idle, and those that they send and store beside the data for an edit every ten seconds.
fn costs(net: &mut Net) -> [usize; 3] {
    let sent = |net: &Net| net.heard.iter().flatten().map(Vec::len).sum::<usize>();
    let stored = |net: &Net| net.written.iter().map(|(bytes, _)| bytes).sum::<usize>();
    net.pass(600_000);
    let before = sent(net);
    net.pass(600_000);
    let (idle, before) = (sent(net) - before, [sent(net), stored(net)]);
    for number in 0..60 {
        net.edit(number % 3, |shop| shop.note().write("note"));
        net.pass(10_000);
    }
    [idle, sent(net) - before[0], stored(net) - before[1]]
}

#[test]
fn many_replacements_leave_idle_traffic_and_the_cost_of_an_edit_as_they_were() {
    let count = std::env::var("REPLACEMENTS").map_or(150, |count| count.parse().unwrap());
    let mut net = mesh(3);
    let before = costs(&mut net);
    for number in 0..count {
        let at = number % 3;
        net.edit(at, |shop| shop.items().entry("requests").add(1));
        retire_itself(&mut net, at);
        net.pass(100);
        net.reboot(at, MemoryStorage::new(), 1_000 + number as u128);
        (0..3).filter(|other| *other != at).for_each(|other| net.link(at, other));
        net.pass(1_000);
    }
    let after = costs(&mut net);
    net.assert_equal();
    let replica = &net.replicas[0].0;
    assert_eq!(replica.state().items().get("requests").unwrap().value(), count as i128);
    assert_eq!((replica.active().count(), replica.stable()), (2, replica.received()));
    eprintln!("idle, sent and stored: {before:?} bytes at the start, {after:?} after {count} replacements");
    assert!(before.iter().zip(after).all(|(before, after)| 4 * after <= 5 * before), "{before:?}, then {after:?}");
}
