use crdt_core::Value;
use crdt_core::codec::Canonical as _;

use super::runs::{DEPARTED_MAX, LINK_BYTES_MAX};
use super::*;

const LINK: PeerId = PeerId(1);
const START: Steady = Steady(1_000);

/// Sends many different messages of `len` bytes at one moment, and counts those that are forwarded.
fn passed(presence: &mut Presence, from: PeerId, len: usize, now: Steady) -> u64 {
    let message = |number: u64| {
        let mut bytes = vec![0; len];
        bytes[..8].copy_from_slice(&number.to_be_bytes());
        bytes[8..16].copy_from_slice(&(now.0 ^ from.0 << 32).to_be_bytes());
        bytes
    };
    (0..10_000).filter(|number| presence.receive(from, &message(*number), now)).count() as u64
}

#[test]
fn a_link_has_a_burst_and_then_a_rate_of_its_own() {
    let mut presence = Presence::default();
    let cost = note::cost(100);
    assert_eq!(passed(&mut presence, LINK, 100, START), BURST_BYTES / cost);
    assert_eq!(passed(&mut presence, LINK, 100, START), 0);
    let per_second = passed(&mut presence, LINK, 100, Steady(START.0 + 1_000));
    assert!(per_second.abs_diff(BYTES_PER_SECOND / cost) <= 1, "{per_second}");
    assert_eq!(passed(&mut presence, PeerId(2), 100, START), BURST_BYTES / cost, "another link has its own");
    assert_eq!(
        passed(&mut presence, LINK, 100, Steady(START.0 + 3_600_000)),
        BURST_BYTES / cost,
        "no more is saved up"
    );
}

#[test]
fn what_is_too_long_is_left_out_and_costs_nothing() {
    let mut presence = Presence::default();
    let mut passed = |len| (1..=20).filter(|byte| presence.receive(LINK, &vec![*byte; len], START)).count() as u64;
    assert_eq!(passed(BYTES_MAX + 1), 0);
    assert_eq!(passed(BYTES_MAX), BURST_BYTES / note::cost(BYTES_MAX));
}

#[test]
fn a_message_is_passed_on_once_and_what_is_remembered_is_bounded() {
    let mut presence = Presence::default();
    assert!(presence.receive(LINK, b"here", START));
    assert!(!presence.receive(PeerId(2), b"here", START), "a neighbour says the same");
    for link in 10..20 {
        passed(&mut presence, PeerId(link), 100, START);
    }
    assert_eq!((presence.known.len(), presence.oldest.len()), (REMEMBERED_MAX, REMEMBERED_MAX));
    assert!(presence.receive(PeerId(2), b"here", START), "it was long ago");
}

#[test]
fn a_link_that_is_down_leaves_nothing() {
    let mut presence = Presence::default();
    passed(&mut presence, LINK, 100, START);
    presence.link_down(LINK, &|_| true);
    assert!(presence.links.is_empty());
}

fn id(client: u64) -> ReplicaId {
    ReplicaId::from_u128(client.into())
}

/// A message of a client, whose run is named by its number.
fn note(client: u64, number: u64, state: Option<&str>, is_answer: bool) -> Vec<u8> {
    Note::encode(&client.to_string(), number, id(client), state.map(Value::from), is_answer)
}

/// Encodes a message by which a client shows the state "here", and which is no answer.
fn shown(client: u64, number: u64) -> Vec<u8> {
    note(client, number, Some("here"), false)
}

/// Takes the messages that are addressed to single links, each with the number of its link.
fn sent(presence: &mut Presence) -> Vec<(u64, Vec<u8>)> {
    presence.take_addressed().into_iter().map(|gossip| (gossip.to.0, gossip.bytes)).collect()
}

/// Clients that show a state, each on the link with its number.
fn room(clients: u64) -> Presence {
    let mut presence = Presence::default();
    for client in 1..=clients {
        presence.link_opened(PeerId(client), id(client), START);
        assert!(presence.receive(PeerId(client), &shown(client, 3), START));
    }
    sent(&mut presence);
    presence
}

#[test]
fn a_newcomer_gets_the_states_when_its_link_opens_and_when_its_presence_does() {
    let mut presence = room(3);
    presence.receive(PeerId(3), &note(3, 5, None, false), START);
    let states = [(4, shown(1, 3)), (4, shown(2, 3))];
    presence.link_opened(PeerId(4), id(4), START);
    assert_eq!(sent(&mut presence), states);
    assert!(presence.receive(PeerId(4), &note(4, 1, None, false), START));
    assert_eq!(sent(&mut presence), states);
    for number in (5..2_000).step_by(2) {
        assert!(!presence.receive(LINK, &note(1, number, Some("here"), true), START));
    }
    assert_eq!(sent(&mut presence), []);
    assert!(presence.receive(LINK, &note(1, 2_001, Some("moved"), true), START), "a change is for all, and affordable");
}

#[test]
fn answers_go_only_to_links_with_a_newcomer_behind_them() {
    let mut presence = room(3);
    assert!(presence.receive(PeerId(2), &note(9, 1, None, false), START));
    let answer = |number| note(1, number, Some("here"), true);
    assert!(!presence.receive(LINK, &answer(5), START) && !presence.receive(LINK, &answer(7), START));
    assert_eq!(sent(&mut presence), [(2, answer(5))]);
    assert!(presence.receive(LINK, &shown(1, 9), START), "a beat is for all");
}

#[test]
fn a_newcomer_waits_for_the_answer_of_a_run_that_was_silent() {
    let mut presence = room(1);
    let later = START + Duration::from_secs(31);
    presence.link_opened(PeerId(2), id(2), later);
    assert_eq!(sent(&mut presence), []);
    presence.receive(LINK, &note(1, 5, Some("here"), true), later);
    assert_eq!(sent(&mut presence), [(2, note(1, 5, Some("here"), true))]);
}

#[test]
fn the_end_of_a_link_is_reported_and_a_late_message_brings_nobody_back() {
    let mut presence = room(2);
    // A neighbouring tab delivers one client's message first, and another client only through itself.
    presence.link_opened(PeerId(3), id(3), START);
    presence.receive(PeerId(2), &shown(3, 3), START);
    presence.receive(PeerId(3), &shown(3, 3), START);
    presence.receive(PeerId(2), &shown(3, 5), START);
    presence.receive(PeerId(3), &shown(9, 3), START);
    sent(&mut presence);
    presence.link_down(PeerId(3), &|_| true);
    assert_eq!(sent(&mut presence), [1, 2].map(|to| (to, note(3, 6, None, false))));
    assert!(!presence.receive(PeerId(2), &shown(3, 5), START));
    presence.link_opened(PeerId(4), id(4), START);
    assert_eq!(sent(&mut presence), [(4, shown(1, 3)), (4, shown(2, 3))]);
    assert!(presence.receive(PeerId(2), &shown(3, 7), START), "its own next message does");
}

#[test]
fn a_client_that_has_reconnected_or_uses_all_numbers_is_not_reported() {
    let mut presence = room(2);
    presence.link_opened(PeerId(3), id(1), START);
    presence.receive(PeerId(3), &shown(1, 5), START);
    let released = Value::List(vec!["2".into(), Value::Int(4), format!("{:032x}", 2).into(), "here".into()]);
    assert!(presence.receive(PeerId(2), &released.encode(), START));
    sent(&mut presence);
    presence.link_down(LINK, &|_| true);
    presence.link_down(PeerId(2), &|_| true);
    presence.link_opened(PeerId(4), id(4), START);
    assert_eq!(sent(&mut presence), [(4, shown(1, 5))]);
}

#[test]
fn a_lone_client_is_paused_until_a_second_link_opens() {
    let mut presence = room(1);
    let later = START + Duration::from_hours(1);
    presence.receive(LINK, &shown(1, 5), START);
    presence.heard_alone();
    assert_eq!(sent(&mut presence), [(1, Note::pause("1"))]);
    presence.speak(id(0), later);
    assert_eq!(presence.sweep_at, None, "an idle document needs no timer");
    presence.link_opened(PeerId(2), id(2), later);
    assert_eq!(sent(&mut presence), [(1, note(1, 6, None, false)), (2, shown(1, 5))]);
    presence.receive(LINK, &shown(1, 7), later);
    presence.heard_alone();
    assert_eq!(sent(&mut presence), []);
}

#[test]
fn beats_take_no_memory_and_all_but_direct_states_expires() {
    let mut presence = room(2);
    let mut now = START;
    for number in (5..4_000).step_by(2) {
        now = now + Duration::from_secs(10);
        assert!(presence.receive(LINK, &shown(1, number), now));
    }

    assert_eq!((presence.runs.all().count(), presence.known.capacity()), (2, 0));
    presence.receive(LINK, &shown(9, 1), now);
    presence.receive(LINK, b"no presence", now);
    presence.link_down(PeerId(2), &|_| true);
    while let Some(at) = presence.sweep_at {
        presence.speak(id(0), at.max(now));
    }
    assert_eq!((presence.runs.all().count(), presence.known.capacity()), (1, 0));
}

#[test]
fn runs_above_the_bound_of_a_link_are_forwarded_once_and_not_kept() {
    let mut presence = room(2);
    let mut now = START;
    for client in 10..2_000 {
        now = now + Duration::from_millis(20);
        assert!(presence.receive(LINK, &shown(client, 1), now));
        assert!(!presence.receive(PeerId(2), &shown(client, 1), now));
    }
    let kept = presence.runs.all().count();
    assert!((DEPARTED_MAX + 1..1_900).contains(&kept) && kept * size_of::<Run>() < LINK_BYTES_MAX, "{kept}");
    presence.link_down(LINK, &|_| true);
    assert_eq!(presence.runs.all().count(), DEPARTED_MAX + 1);
}
