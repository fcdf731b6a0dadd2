//! A replica is opened again, and its peers or its callers still speak to the run before.

use std::assert_matches;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::{OrSet, ReplicaId};
use crdt_sync::internal::Record;
use crdt_sync::internal::messages::{Answer, Message, SlotMessage, Verdict};
use crdt_sync::sans_io::{Call, LinkKind, Now, Outcome, PeerId, Replica, Steady, Wall};
use crdt_sync::store::Loaded;
use crdt_sync::{Ack, Config, Event, ScopeId, Voters};

use crate::net::{Net, Shop, Stranger};

const LONG: Duration = Duration::from_mins(1);
const VOTER: u128 = 7;

/// One replica. The test plays its only voter.
fn scope() -> Net {
    let voters = Voters::new([ReplicaId::from_u128(VOTER)]).ok();
    Net::with(1, |_, config| Config { voters: voters.clone(), ..config })
}

fn propose(net: &mut Net, tag: &str) -> Call {
    let now = net.now();
    let proposed = net.replicas[0].0.propose(now, now.steady + LONG, |shop| Ok::<_, ()>(shop.tags().insert(tag)));
    net.drain();
    proposed.unwrap().unwrap().1.unwrap()
}

/// The number of the question or proposal that the voter was sent last.
fn number_sent(net: &mut Net, voter: &mut Stranger) -> u64 {
    net.say(voter, Message::Have(DotSet::new()));
    let number = |message: &Message<Shop>| match message {
        Message::Ask(ask) => Some(ask.call),
        Message::Slot(SlotMessage::Propose { call, .. }) => Some(*call),
        _ => None,
    };
    voter.told.iter().rev().find_map(number).unwrap()
}

/// The voter says that it has the same edits. Until a peer has said what it has, nobody is asked for new ones.
fn agree(net: &mut Net, voter: &mut Stranger) {
    let now = net.now();
    net.replicas[0].0.repair_with(voter.link, now);
    net.say(voter, Message::Have(DotSet::new()));
    let name = |message: &Message<Shop>| if let Message::Hello(hello) = message { Some(hello.repair) } else { None };
    let repair = voter.told.iter().find_map(name).unwrap();
    net.say(voter, Message::Same(repair));
}

/// A datagram can outlive the process that it was sent to.
#[test]
fn a_late_answer_acknowledges_no_edit_of_the_next_run() {
    let edit_and_ask = |net: &mut Net, tag: &str| {
        let mut voter = net.stranger(0, VOTER);
        agree(net, &mut voter);
        net.edit(0, |shop| _ = shop.tags().insert(tag));
        let (now, replica) = (net.now(), &mut net.replicas[0].0);
        let edit = replica.newest();
        replica.acknowledge(&edit, Ack::Majority, now.steady + LONG, now).unwrap();
        let call = number_sent(net, &mut voter);
        (voter, Message::Answer(Answer { call, of: None, verdict: Verdict::Yes, frontier: DotSet::new() }))
    };
    let is_acked = |net: &Net| {
        net.events[0].iter().any(|event| matches!(event, Event::Answered { outcome: Outcome::Acked(_), .. }))
    };
    let mut net = scope();
    let (_, late) = edit_and_ask(&mut net, "old");
    net.restart(0, 50);
    let (mut voter, answer) = edit_and_ask(&mut net, "new");
    net.say(&mut voter, late);
    assert!(!is_acked(&net));
    net.say(&mut voter, answer);
    assert!(is_acked(&net));
}

/// The answer to a proposal names only its number, and may say that it was chosen.
#[test]
fn proposals_of_the_next_run_have_other_numbers() {
    let mut net = scope();
    let numbers = [50, 51].map(|fresh| {
        net.restart(0, fresh);
        let mut voter = net.stranger(0, VOTER);
        propose(&mut net, "ada");
        number_sent(&mut net, &mut voter)
    });
    assert_ne!(numbers[0], numbers[1]);
}

#[test]
fn a_commit_of_the_run_before_is_not_taken_for_a_new_one() {
    let mut net = scope();
    let old = propose(&mut net, "old");
    net.restart(0, 50);
    propose(&mut net, "new");
    let now = net.now();
    let followed = net.replicas[0].0.follow(old, now.steady + LONG, now);
    net.drain();
    let answers: Vec<_> = net.events[0].iter().filter(|event| matches!(event, Event::Answered { .. })).collect();
    assert_matches!(answers[..], [Event::Answered { call, outcome: Outcome::Undecided }] if *call == followed);
}

/// A datagram link has no end that the other side could notice. That side had greeted once, and never did so again.
#[test]
fn a_peer_that_keeps_its_datagram_link_greets_the_next_run() {
    const LINK: PeerId = PeerId(0);
    let at = |ms| Now { steady: Steady(ms), wall: Wall(1_700_000_000_000 + ms) };
    let open = |id: u8, ms| {
        let (config, fresh) = (Config::new(ScopeId::named("udp")), ReplicaId::from_u128(id.into()));
        let mut replica = Replica::<OrSet<u64>>::open(Loaded::default(), config, fresh, [id; 32], at(ms)).unwrap();
        replica.peer_up(LINK, LinkKind::Datagram, at(ms));
        replica.edit(at(ms), |set| set.insert(u64::from(id))).unwrap();
        replica
    };
    let talk = |pair: &mut [Replica<OrSet<u64>>; 2], ms: Range<u64>| {
        for (now, from) in ms.step_by(10).map(at).zip([0, 1].into_iter().cycle()) {
            pair[from].handle_timeout(now);
            while let Some(persist) = pair[from].poll_persist() {
                pair[from].durable(persist.ticket, now);
            }
            while let Some(transmit) = pair[from].poll_transmit() {
                let _ = pair[1 - from].handle_message(LINK, &transmit.frame, now);
            }
        }
    };
    let mut pair = [open(1, 0), open(2, 0)];
    talk(&mut pair, 0..5_000);
    pair[1] = open(3, 5_000);
    talk(&mut pair, 5_000..30_000);
    assert_eq!(pair.map(|replica| replica.state().len()), [3, 3]);
}

/// A replica that has made an edit offline and proposes to remove it, with its voter and that proposal.
fn proposing_on_an_offline_edit() -> (Net, Stranger, Arc<Record<Shop>>) {
    let mut net = scope();
    net.edit(0, |shop| _ = shop.tags().insert("first"));
    net.pass(100);
    let mut voter = net.stranger(0, VOTER);
    let now = net.now();
    net.replicas[0]
        .0
        .propose(now, now.steady + LONG, |shop| Ok::<_, ()>(shop.tags().remove("first")))
        .unwrap()
        .unwrap();
    number_sent(&mut net, &mut voter);
    let proposed = |message: &Message<Shop>| match message {
        Message::Slot(SlotMessage::Propose { value, .. }) => Some(Arc::clone(value)),
        _ => None,
    };
    let proposal = voter.told.iter().find_map(proposed).unwrap();
    (net, voter, proposal)
}

fn after_hops(hops: u8, proposal: &Arc<Record<Shop>>) -> Message<Shop> {
    Message::Slot(SlotMessage::Propose { call: hops.into(), hops, within_ms: 1_000, value: Arc::clone(proposal) })
}

/// A voter passes a proposal on before it has the edits that the proposal names.
#[test]
fn an_own_proposal_that_comes_back_contests_no_offline_edit() {
    let (mut net, mut voter, proposal) = proposing_on_an_offline_edit();
    for (hops, is_contested) in [(1, false), (0, true)] {
        net.say(&mut voter, after_hops(hops, &proposal));
        let contested = net.events[0].iter().any(|event| matches!(event, Event::Contested { .. }));
        assert_eq!(contested, is_contested, "only the maker of a proposal is known to have its causes");
    }
}

/// The only voter was put back. It chose the commit at once, and so removed its new edit in place of the lost one.
#[test]
fn a_proposal_that_is_passed_on_removes_no_offline_edit_under_the_same_dot() {
    let (lost, _, proposal) = proposing_on_an_offline_edit();
    let voters = Voters::new([lost.replicas[0].0.id()]).ok();
    let mut net = Net::with(1, |_, config| Config { voters: voters.clone(), ..config });
    net.edit(0, |shop| _ = shop.tags().insert("second"));
    net.pass(100);
    let mut relay = net.stranger(0, 90);
    net.say(&mut relay, after_hops(1, &proposal));
    net.pass(500);
    assert!(net.replicas[0].0.state().tags().contains("second"));
}
