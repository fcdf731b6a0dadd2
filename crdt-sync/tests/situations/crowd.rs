//! Many who edit at once: what that costs those who hear of it, counted in messages, so that it is the same on every machine.

use std::time::Duration;

use super::net::Net;
use crdt_sync::access::Role;
use crdt_sync::monitoring::{Tier, Traffic};
use crdt_sync::sans_io::Outcome;
use crdt_sync::{Ack, Config, Durability, Event};

/// A relay, which is the first, and pages that keep nothing.
fn relay_and_pages(pages: usize) -> Net {
    let mut net = Net::with(1 + pages, |at, mut config: Config| {
        if at == 0 {
            config.timing.batch_every = Duration::from_millis(30);
        } else {
            (config.role, config.durability) = (Role::Tab, Durability::Memory);
        }
        config
    });
    (1..=pages).for_each(|page| net.link(0, page));
    net.pass(1_000);
    net
}

/// An edit that is sent at once.
fn edit(net: &mut Net, page: usize, tag: String) {
    net.edit(page, |shop| {
        shop.tags().insert(tag);
    });
    let now = net.now();
    net.replicas[page].0.flush(now);
    net.drain();
}

/// How many messages about new edits a page got, and how many it sent.
fn messages(net: &Net, page: usize) -> [u64; 2] {
    let stats = net.replicas[page].0.stats();
    [stats.received_by(Tier::Push), stats.sent_by(Tier::Push)].map(|Traffic { messages, .. }| messages)
}

#[test]
fn many_edits_arrive_in_few_messages_and_a_page_answers_none_of_them() {
    let mut net = relay_and_pages(20);
    let [received, sent] = messages(&net, 20);
    let fresh = net.replicas[20].0.stats().records_fresh;
    // As many as 19 people make who type without a pause.
    for number in 0..400 {
        edit(&mut net, 1 + number % 19, number.to_string());
        net.pass(if number % 2 == 0 { 2 } else { 3 });
    }
    net.pass(100);
    net.assert_equal();
    assert_eq!(net.replicas[20].0.stats().records_fresh - fresh, 400);
    let [received, sent] = [messages(&net, 20)[0] - received, messages(&net, 20)[1] - sent];
    assert!((10..=36).contains(&received), "{received} messages in a second");
    assert_eq!(sent, 0, "nobody counts on what a page has");
}

#[test]
fn the_first_edit_after_a_pause_is_passed_on_at_once() {
    let mut net = relay_and_pages(2);
    for number in 0..3 {
        edit(&mut net, 1, number.to_string());
        assert!(net.replicas[2].0.state().tags().contains(&number.to_string()), "no time has passed");
        edit(&mut net, 1, format!("{number} and a half"));
        assert!(!net.replicas[2].0.state().tags().contains(&format!("{number} and a half")));
        net.pass(30);
        assert!(net.replicas[2].0.state().tags().contains(&format!("{number} and a half")));
        net.pass(100);
    }
}

#[test]
fn whoever_waits_for_an_answer_does_not_wait_for_the_next_batch() {
    let mut net = relay_and_pages(2);
    edit(&mut net, 1, "first".to_owned());
    edit(&mut net, 1, "second".to_owned());
    let now = net.now();
    let page = &mut net.replicas[1].0;
    let newest = page.newest();
    page.acknowledge(&newest, Ack::Peers(1), now.steady + Duration::from_secs(1), now).unwrap();
    net.drain();
    let is_acked = |event: &Event| matches!(event, Event::Answered { outcome: Outcome::Acked(_), .. });
    assert!(net.events[1].iter().any(is_acked), "{:?}", net.events[1]);
    assert!(net.replicas[2].0.state().tags().contains("second"));
}
