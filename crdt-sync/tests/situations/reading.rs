//! A peer that may only read: it gets everything, gives nothing, knows it, and costs no endless repairs.

use super::net::Net;
use crdt_core::ReplicaId;
use crdt_sync::Event;
use crdt_sync::access::RefuseReason;
use crdt_sync::internal::messages::Message;

fn note(net: &Net, at: usize) -> Vec<String> {
    net.replicas[at].0.state().note().values().into_iter().cloned().collect()
}

fn repairs(net: &Net, at: usize) -> u64 {
    let stats = net.replicas[at].0.stats();
    stats.repairs.iter().sum::<u64>() + stats.repairs_failed
}

/// Whichever of the two has the greater id: it decides who would open the first repair.
#[test]
fn a_reader_gets_all_and_keeps_its_own_edits_to_itself() {
    for (server, reader) in [(0, 1), (1, 0)] {
        let mut net = Net::new(2);
        net.edit(server, |shop| {
            shop.items().entry("milk").add(2);
            shop.tags().insert("old");
        });
        net.edit(reader, |shop| shop.items().entry("bread").add(1));
        net.pass(100);
        net.link_reader(server, reader);
        net.pass(100);
        let milk = |net: &Net| net.replicas[reader].0.state().items().get("milk").map(|milk| milk.value());
        assert_eq!(milk(&net), Some(2), "what was there before came in a repair");
        let told =
            |net: &Net| net.events[reader].iter().filter(|event| matches!(event, Event::ReadOnly { .. })).count();
        assert_eq!(told(&net), 1, "it is told");

        net.edit(reader, |shop| shop.note().write("mine"));
        net.edit(server, |shop| {
            shop.items().entry("milk").add(1);
            shop.tags().remove("old");
        });
        net.pass(100);
        assert_eq!(milk(&net), Some(3), "what is new is pushed");
        assert!(!net.replicas[reader].0.state().tags().contains("old"), "removals, too");

        let before = (repairs(&net, server), repairs(&net, reader));
        net.pass(600_000);
        assert_eq!((repairs(&net, server), repairs(&net, reader)), before, "nobody tries to repair what is no fault");
        assert_eq!(note(&net, reader), ["mine"]);
        assert!(note(&net, server).is_empty() && net.replicas[server].0.state().items().get("bread").is_none());
        assert_eq!(told(&net), 1);
        assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::RepairFailed { .. })));

        // With the right to write it gives what it has, and both are equal again.
        net.cut(server, reader);
        net.edit(server, |shop| shop.items().entry("honey").add(1));
        net.link(server, reader);
        net.pass(20_000);
        net.assert_equal();
        assert_eq!(note(&net, server), ["mine"]);
    }
}

#[test]
fn a_reader_without_edits_of_its_own_is_repaired_as_anybody() {
    let mut net = Net::new(2);
    net.link_reader(0, 1);
    net.edit(0, |shop| shop.note().write("hello"));
    net.pass(60_000);
    net.assert_equal();
    assert!(repairs(&net, 1) > 3, "it looks now and then whether something was lost");
}

/// One that does not keep to it.
#[test]
fn what_a_reader_says_about_the_data_is_not_taken() {
    let mut net = Net::new(2);
    net.edit(0, |shop| shop.note().write("hello"));
    // Somebody hears a record of another replica, which the first one does not know.
    let mut writer = net.stranger(1, 77);
    net.edit(1, |shop| shop.note().write("forged"));
    net.pass(50);
    net.say(&mut writer, Message::Graft(Vec::new()));
    let before = (net.replicas[0].0.state().encode(), net.replicas[0].0.id());

    let mut reader = net.stranger(0, 78);
    let now = net.now();
    net.replicas[0].0.limit_to_reading(reader.link, now);
    let dots = net.replicas[1].0.received().clone();
    let records = writer.told.into_iter().find_map(|message| match message {
        Message::Push(records) => Some(records),
        _ => None,
    });
    let records = records.expect("an edit is pushed");
    for message in [Message::Push(records), Message::Borrow] {
        net.say(&mut reader, message);
        let refused = |message: &Message<_>| matches!(message, Message::Refuse(refuse) if refuse.reason == RefuseReason::ReadOnly);
        assert!(reader.told.iter().any(refused), "{:?}", reader.told);
    }
    net.say(&mut reader, Message::Retirements(vec![(before.1, 9), (ReplicaId::from_u128(2), 1)]));
    net.say(&mut reader, Message::Known(vec![(before.1, dots.clone())]));
    let mut forged = dots;
    forged.insert_run(before.1, 1, 1_000);
    net.say(&mut reader, Message::Have(forged));
    net.pass(1_000);
    assert_eq!((net.replicas[0].0.state().encode(), net.replicas[0].0.id()), before);
    assert_eq!(net.replicas[0].0.retired().count(), 0);
    assert!(!net.events[0].iter().any(|event| matches!(event, Event::IdentityLost { .. })));
}
