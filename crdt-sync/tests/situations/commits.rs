//! Commits: one order, decided by most of the voters.

use std::assert_matches;
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::{Causal, ReplicaId, Timestamp, Writer};
use crdt_sync::internal::messages::{Ballot, Fate, FrameWriter, Message, Open, SlotMessage};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{Call, EditError, LinkKind, Outcome, PeerId};
use crdt_sync::{Config, Event, Level, Voters};

use crate::net::{Net, Shop};

fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

/// Replicas of which the first three vote; these links are up.
fn scope(replicas: usize, links: &[(usize, usize)]) -> Net {
    scope_of(3, replicas, links)
}

fn scope_of(voters: usize, replicas: usize, links: &[(usize, usize)]) -> Net {
    let voters = Voters::new((0..voters).map(id)).unwrap();
    let mut net = Net::with(replicas, |_, config| Config { voters: Some(voters.clone()), ..config });
    links.iter().for_each(|(a, b)| net.link(*a, *b));
    net.pass(100);
    net
}

/// The kind of the frame with which a voter asks for the lead.
const PREPARE: u8 = 30;

const MESH: [(usize, usize); 3] = [(0, 1), (0, 2), (1, 2)];

/// Claims a name, if it is free here, and lets all that this sets off happen.
fn claim(net: &mut Net, at: usize, name: &str, ms: u64) -> Option<Call> {
    let call = begin(net, at, name, ms);
    net.drain();
    call
}

fn begin(net: &mut Net, at: usize, name: &str, ms: u64) -> Option<Call> {
    let now = net.now();
    let by = now.steady + Duration::from_millis(ms);
    let claimed = net.replicas[at].0.propose(now, by, |shop| if shop.tags().insert(name) { Ok(()) } else { Err(()) });
    claimed.unwrap().ok().and_then(|((), call)| call)
}

/// Takes the answer to a call, if it has come.
fn answer(net: &mut Net, at: usize, to: Option<Call>) -> Option<Outcome> {
    let is_it = |event: &Event| matches!(event, Event::Answered { call, .. } if Some(*call) == to);
    let place = net.events[at].iter().position(is_it)?;
    match net.events[at].remove(place) {
        Event::Answered { outcome, .. } => Some(outcome),
        _ => None,
    }
}

fn has(net: &Net, at: usize, name: &str) -> bool {
    net.replicas[at].0.state().tags().contains(name)
}

/// The kinds of all frames that were sent since the last look.
fn kinds(net: &mut Net) -> Vec<u8> {
    net.heard.iter_mut().flat_map(core::mem::take).map(|frame| frame[1]).collect()
}

#[test]
fn of_two_at_once_one_is_committed_and_the_other_one_sees_it() {
    let mut net = scope(3, &MESH);
    let calls = [0, 1].map(|at| begin(&mut net, at, "ada", 2_000));
    net.pass(2_000);
    let answers = [0, 1].map(|at| answer(&mut net, at, calls[at]).unwrap());
    let won = answers.iter().filter(|answer| matches!(answer, Outcome::Committed(_))).count();
    let passed = answers.iter().filter(|answer| matches!(answer, Outcome::Passed)).count();
    assert_eq!((won, passed), (1, 1), "{answers:?}");
    assert!((0..3).all(|at| has(&net, at, "ada")));
    assert_eq!(claim(&mut net, 0, "ada", 2_000), None, "it is taken everywhere");
    net.assert_equal();
}

#[test]
fn a_commit_is_not_seen_before_it_is_decided_and_costs_one_round_trip_at_the_one_that_leads() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(200);
    kinds(&mut net);
    (net.stuck[1], net.stuck[2]) = (true, true);
    let call = claim(&mut net, 0, "ada", 2_000);
    assert!(!has(&net, 0, "ada") && answer(&mut net, 0, call).is_none());
    (net.stuck[1], net.stuck[2]) = (false, false);
    let now = net.now();
    for at in [1, 2] {
        let ticket = net.replicas[at].0.shown_with();
        net.replicas[at].0.durable(ticket, now);
    }
    net.drain();
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
    let slots: Vec<u8> = kinds(&mut net).into_iter().filter(|kind| (28..34).contains(kind)).collect();
    assert_eq!(slots, [32, 32, 33, 33], "two are asked to accept, and do");
}

#[test]
fn an_idle_group_says_nothing_about_slots() {
    let mut net = scope(4, &[(0, 1), (0, 2), (1, 2), (2, 3)]);
    claim(&mut net, 3, "ada", 2_000);
    net.pass(5_000);
    assert!(has(&net, 3, "ada"));
    kinds(&mut net);
    net.pass(600_000);
    let said = kinds(&mut net);
    assert!(said.len() > 100 && !said.iter().any(|kind| (26..34).contains(kind)));
}

#[test]
fn a_minority_takes_its_commit_back_at_the_deadline_and_edits_go_on() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    net.cut(0, 1);
    net.cut(0, 2);
    let call = claim(&mut net, 0, "ada", 500);
    net.edit(0, |shop| {
        shop.tags().insert("offline");
    });
    net.pass(499);
    assert_eq!(answer(&mut net, 0, call), None);
    net.pass(1);
    let told = answer(&mut net, 0, call);
    assert_matches!(&told, Some(Outcome::NoMajority { heard, of: 2, .. }) if *heard == [id(0)]);
    assert!(claim(&mut net, 1, "ada", 2_000).is_some());
    net.link(0, 1);
    net.link(0, 2);
    net.pass(20_000);
    net.assert_equal();
    assert!(has(&net, 0, "ada") && has(&net, 2, "offline"));
}

/// They heard that nobody knows, and the commit took effect when the others were back.
#[test]
fn who_is_cut_off_together_with_the_one_that_leads_hears_that_nothing_is_committed() {
    let mesh: Vec<_> = (0..5).flat_map(|a| (a + 1..5).map(move |b| (a, b))).chain([(1, 5)]).collect();
    let mut net = scope_of(5, 6, &mesh);
    claim(&mut net, 1, "first", 2_000);
    net.pass(1_000);
    let between = [(0, 2), (0, 3), (0, 4), (1, 2), (1, 3), (1, 4)];
    between.iter().for_each(|(a, b)| net.cut(*a, *b));
    // A voter, and somebody without a vote.
    let calls = [0, 5].map(|at| (at, claim(&mut net, at, "ada", 3_000)));
    net.pass(3_000);
    for (at, call) in calls {
        let told = answer(&mut net, at, call);
        assert_matches!(told, Some(Outcome::NoMajority { .. }), "{at}: {told:?}");
    }
    between.iter().for_each(|(a, b)| net.link(*a, *b));
    net.pass(10_000);
    let call = claim(&mut net, 5, "ben", 3_000);
    net.pass(3_000);
    assert_matches!(answer(&mut net, 5, call), Some(Outcome::Committed(_)));
    assert!((0..6).all(|at| has(&net, at, "ben") && !has(&net, at, "ada")));
}

/// The voter that leads offers a record, and is gone before it hears an answer. What was accepted may have been chosen, so
/// the others finish it; whoever made it finds out.
#[test]
fn what_a_voter_has_accepted_is_finished_without_the_one_that_led() {
    let mut net = scope(4, &[(0, 1), (0, 2), (1, 2), (0, 3), (2, 3)]);
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    let now = net.now();
    let by = now.steady + Duration::from_millis(2_000);
    let (_, call) = net.replicas[0].0.propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert("ada"))).unwrap().unwrap();
    let mut frames = Vec::new();
    while let Some(transmit) = net.replicas[0].0.poll_transmit() {
        frames.push(transmit);
    }
    // One of the two voters hears the offer.
    let (there, back) = (net.link_to(0, 1), net.link_to(1, 0));
    for transmit in frames.iter().filter(|transmit| transmit.peer == there) {
        net.replicas[1].0.handle_message(back, &transmit.frame, now).unwrap();
    }
    [1, 2, 3].into_iter().for_each(|other| net.cut(0, other));
    net.pass(3_000);
    assert!(has(&net, 1, "ada") && has(&net, 2, "ada"));
    assert_eq!(answer(&mut net, 0, call), Some(Outcome::Undecided));
    net.link(0, 1);
    let now = net.now();
    let followed = net.replicas[0].0.follow(call.unwrap(), now.steady + Duration::from_secs(10), now);
    net.pass(10_000);
    let told = answer(&mut net, 0, Some(followed));
    assert_matches!(told, Some(Outcome::Committed(_)));
}

/// The others waited for its record for as long as its links seemed to be up, and nobody could commit.
#[test]
fn a_voter_that_tells_of_a_commit_and_falls_silent_stops_nobody() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    // Both others accept. The record does not reach them, but word of it does, on links that say nothing more.
    net.stuck[0] = true;
    claim(&mut net, 0, "ada", 2_000);
    [1, 2].into_iter().for_each(|other| net.cut(0, other));
    assert!(has(&net, 0, "ada") && !has(&net, 1, "ada") && !has(&net, 2, "ada"));
    let dots = net.replicas[0].0.received().clone();
    for at in [1, 2] {
        let mut leader = net.stranger(at, 1);
        net.say(&mut leader, Message::Have(dots.clone()));
    }
    net.pass(2_000);
    assert!(has(&net, 1, "ada") && has(&net, 2, "ada"));
    let call = claim(&mut net, 1, "ben", 2_000);
    net.pass(2_000);
    assert_matches!(answer(&mut net, 1, call), Some(Outcome::Committed(_)));
}

/// Whether a replica gets a commit through while the first voter commits five times a second.
fn commits_beside_a_busy_leader(mut net: Net, at: usize) -> bool {
    (0..20).any(|round| {
        let call = claim(&mut net, at, "ada", 2_000);
        net.pass(10);
        claim(&mut net, 0, &format!("name {round}"), 2_000);
        net.pass(200);
        matches!(answer(&mut net, at, call), Some(Outcome::Committed(_)))
    })
}

/// Each proposal waited for the silent voter anew, and was passed before its patience was over.
#[test]
fn a_voter_with_a_silent_link_to_a_busy_leader_does_not_starve() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.silence(0, 1);
    assert!(commits_beside_a_busy_leader(net, 1));
}

#[test]
fn who_has_no_vote_does_not_keep_asking_a_silent_voter() {
    let mut net = scope(4, &[(0, 1), (0, 2), (1, 2), (0, 3), (2, 3)]);
    claim(&mut net, 0, "first", 2_000);
    net.silence(0, 3);
    assert!(commits_beside_a_busy_leader(net, 3));
}

#[test]
fn who_has_no_vote_commits_through_others() {
    // 4 is linked with 3 alone, which has no vote either, and 3 with the last voter.
    let mut net = scope(5, &[(0, 1), (0, 2), (1, 2), (2, 3), (3, 4)]);
    for (at, name) in [(3, "ada"), (4, "ben"), (0, "cleo"), (4, "dora")] {
        let call = claim(&mut net, at, name, 3_000);
        net.pass(3_000);
        let told = answer(&mut net, at, call);
        assert_matches!(told, Some(Outcome::Committed(_)), "{name}: {told:?}");
        assert!((0..5).all(|at| has(&net, at, name)), "{name}");
    }
}

#[test]
fn a_commit_waits_for_the_edits_that_it_was_made_on() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    let (link, now) = (net.link_to(0, 1), net.now());
    // Pushes to one of them are left out.
    net.replicas[0].0.set_backlog(link, 1 << 30);
    net.replicas[0].0.edit(now, |shop| shop.tags().insert("before")).unwrap();
    net.stuck[2] = true;
    let call = claim(&mut net, 0, "after", 8_000);
    net.pass(50);
    assert!(answer(&mut net, 0, call).is_none() && !has(&net, 1, "before"));
    net.replicas[0].0.set_backlog(link, 0);
    net.pass(8_000);
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
    assert!(has(&net, 1, "before") && has(&net, 1, "after"));
}

#[test]
fn a_linearizable_read_waits_for_the_commit_under_way() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    // The others accept, and the one that leads does not hear of it.
    let now = net.now();
    let by = now.steady + Duration::from_millis(9_000);
    net.replicas[0].0.propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert("ada"))).unwrap().unwrap();
    while let Some(transmit) = net.replicas[0].0.poll_transmit() {
        let to = if transmit.peer == net.link_to(0, 1) { 1 } else { 2 };
        let back = net.link_to(to, 0);
        net.replicas[to].0.handle_message(back, &transmit.frame, now).unwrap();
    }
    net.stuck[0] = true;
    net.cut(0, 1);
    net.cut(0, 2);
    let now = net.now();
    let read = net.replicas[1].0.ask(&Level::linearizable(), None, now.steady + Duration::from_secs(5), now).unwrap();
    let quorum = net.replicas[1].0.ask(&Level::quorum(), None, now.steady + Duration::from_secs(5), now).unwrap();
    net.drain();
    assert_matches!(answer(&mut net, 1, Some(quorum)), Some(Outcome::Here(_)));
    assert!(answer(&mut net, 1, Some(read)).is_none() && !has(&net, 1, "ada"));
    net.pass(5_000);
    let told = answer(&mut net, 1, Some(read));
    assert_matches!(&told, Some(Outcome::Here(achieved)) if achieved.linearizable);
    assert!(has(&net, 1, "ada"));
}

/// The image of a disk was put back. The vote that it shows is an old one: what was accepted since is heard from others
/// before it counts again.
#[test]
fn a_voter_whose_disk_was_put_back_does_not_forget_what_it_has_accepted() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    net.pass(10_000);
    let image = net.replicas[1].1.clone();
    // 0 and 1 accept a commit, and 0 alone knows that this is most of them.
    net.cut(1, 2);
    net.cut(0, 2);
    let call = claim(&mut net, 0, "ada", 2_000);
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
    net.reboot(1, image, 77);
    assert!(!net.replicas[1].0.votes());
    net.link(1, 2);
    net.pass(5_000);
    assert_eq!(claim(&mut net, 2, "other", 500).map(|_| has(&net, 2, "other")), Some(false));
    net.pass(5_000);
    net.link(0, 1);
    net.link(0, 2);
    net.pass(30_000);
    assert!(net.replicas[1].0.votes());
    let call = claim(&mut net, 1, "last", 5_000);
    net.pass(5_000);
    assert_matches!(answer(&mut net, 1, call), Some(Outcome::Committed(_)));
    assert!((0..3).all(|at| has(&net, at, "ada") && has(&net, at, "last")));
    net.assert_equal();
    assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::Equivocation(_))));
}

/// The same, and meanwhile somebody has opened it without voters, to look up its id.
#[test]
fn a_voter_whose_disk_was_put_back_is_in_doubt_though_it_had_no_voters_then() {
    let mut net = scope(3, &MESH);
    let voters = net.replicas[1].0.config().voters.clone();
    claim(&mut net, 0, "first", 2_000);
    net.pass(10_000);
    let image = net.replicas[1].1.clone();
    net.cut(1, 2);
    net.cut(0, 2);
    let call = claim(&mut net, 0, "ada", 2_000);
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
    net.set_voters(1, None);
    net.reboot(1, image, 77);
    net.link(1, 2);
    net.pass(15_000);
    assert_eq!(net.replicas[1].0.id(), id(1), "one old acquaintance is enough for its id");

    net.set_voters(1, voters);
    net.link(1, 2);
    claim(&mut net, 2, "other", 5_000);
    net.pass(5_000);
    let health = net.replicas[1].0.health(net.now()).voters.unwrap();
    assert!(!health.votes && !has(&net, 2, "other"), "{health:?}");
    net.link(0, 1);
    net.link(0, 2);
    net.pass(30_000);
    assert!(net.replicas[1].0.health(net.now()).voters.unwrap().votes);
    assert!((0..3).all(|at| has(&net, at, "ada") && !has(&net, at, "other")));
}

/// It took its former id back after the first repair, which nobody had made a voter.
#[test]
fn who_was_made_a_voter_after_a_start_of_its_machine_keeps_its_vote() {
    let mut net = Net::new(3);
    MESH.iter().for_each(|(a, b)| net.link(*a, *b));
    net.edit(1, |shop| shop.note().write("mine"));
    net.pass(10_000);
    let disk = net.replicas[1].1.clone();
    net.reboot(1, disk, 77);
    let present = net.replicas[1].0.id();
    assert_ne!(present, id(1));
    let voters = Voters::new([id(0), present, id(2)]).unwrap();
    (0..3).for_each(|at| net.set_voters(at, Some(voters.clone())));
    MESH.iter().for_each(|(a, b)| net.link(*a, *b));
    net.pass(15_000);
    assert!(net.replicas[1].0.votes() && net.replicas[1].0.id() == present);
    let now = net.now();
    assert_eq!(net.replicas[0].0.retire(present, now), Err(EditError::InUse));
}

#[test]
fn strangers_and_readers_have_no_say() {
    let mut net = scope(4, &MESH);
    let call = claim(&mut net, 3, "ada", 1_000);
    net.link_reader(0, 3);
    assert_eq!(answer(&mut net, 3, call), Some(Outcome::Passed), "to propose again is forbidden");
    net.pass(2_000);
    assert!(!has(&net, 0, "ada"));

    // Somebody who is no voter wants to lead, and a voter one that would leave no rounds to others.
    let voters = net.replicas[0].0.config().voters.clone().unwrap();
    let hash = xxhash_rust::xxh3::xxh3_64(&voters.ids().iter().flat_map(|id| id.to_bytes()).collect::<Vec<_>>()) as u32;
    let prepare = |round, by| Message::Slot(SlotMessage::Prepare { ballot: Ballot { round, by }, voters: hash });
    let mut stranger = net.stranger(0, 99);
    net.say(&mut stranger, prepare(9, ReplicaId::from_u128(99)));
    assert_eq!(stranger.told, []);
    net.cut(0, 2);
    let mut liar = net.stranger(0, 3);
    net.say(&mut liar, prepare(u64::MAX, id(2)));
    assert!(!liar.told.iter().any(|message| matches!(message, Message::Slot(_))), "{:?}", liar.told);
    let call = claim(&mut net, 0, "ben", 1_000);
    net.pass(1_000);
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
}

#[test]
fn without_voters_nothing_is_committed() {
    let mut net = Net::new(1);
    let now = net.now();
    let refused = net.replicas[0].0.propose(now, now.steady, |shop| Ok::<_, ()>(shop.tags().insert("ada")));
    assert_eq!(refused, Err(EditError::NoOrder));
}

#[test]
fn a_commit_that_the_data_refuses_says_why_as_an_edit_does() {
    use crdt_sync::ScopeId;
    use crdt_sync::crdt_core::{OrMap, Text};
    use crdt_sync::sans_io::{Now, Replica};
    use crdt_sync::store::Loaded;
    let config = Config { voters: Some(Voters::new([id(0)]).unwrap()), ..Config::new(ScopeId::named("notes")) };
    let now = Now::default();
    let mut notes = Replica::<OrMap<String, Text>>::open(Loaded::default(), config, id(0), [1; 32], now).unwrap();
    let beyond = EditError::OutOfBounds { at: 9, len: 0 };
    assert_eq!(notes.edit(now, |texts| texts.entry("a").insert(9, "x")).unwrap_err(), beyond);
    let committed = notes.propose(now, now.steady, |texts| {
        texts.entry("a").insert(9, "x");
        Ok::<_, ()>(())
    });
    assert_eq!(committed.unwrap_err(), beyond);
}

/// The voter dropped the proposal, and its maker was told that it never takes effect. Then a copy of the datagram arrived.
#[test]
fn a_proposal_that_went_out_in_a_datagram_is_never_said_to_be_dropped() {
    for kind in [LinkKind::Stream, LinkKind::Datagram] {
        let mut net = scope(4, &[]);
        let (now, link, config) = (net.now(), PeerId(900), net.replicas[3].0.config().clone());
        let mut voter = FrameWriter::new(kind, config.scope, &config.limits);
        net.replicas[3].0.peer_up(link, kind, now);
        let open = voter.write(&Message::<Shop>::Open(Open::new(id(0), 1, &config)));
        net.replicas[3].0.handle_message(link, &open, now).unwrap();
        let call = claim(&mut net, 3, "ada", 100);
        // The proposal has the number after that of its call.
        let proposed = SlotMessage::Proposed { call: call.unwrap().number() + 1, fate: Fate::Dropped };
        let dropped = voter.write(&Message::<Shop>::Slot(proposed));
        net.replicas[3].0.handle_message(link, &dropped, now).unwrap();
        net.pass(200);
        let told = (kind, answer(&mut net, 3, call).unwrap());
        assert_matches!(
            told,
            (LinkKind::Stream, Outcome::NoMajority { .. }) | (LinkKind::Datagram, Outcome::Undecided)
        );
    }
}

/// Each server is opened once for its id, and then starts in a new container. None knew a peer that could confirm its id.
#[test]
fn voters_that_are_restarted_before_they_have_met_get_their_votes() {
    let mut net = scope(3, &[]);
    (0..3).for_each(|at| net.reboot(at, net.replicas[at].1.clone(), 70 + at as u128));
    MESH.iter().for_each(|(a, b)| net.link(*a, *b));
    net.pass(30_000);
    let call = claim(&mut net, 0, "ada", 5_000);
    net.pass(5_000);
    assert_matches!(answer(&mut net, 0, call), Some(Outcome::Committed(_)));
}

/// These replicas commit as fast as they can for half a second. Returns the commits, and the most passes of anybody in a row.
fn race(net: &mut Net, callers: &[usize]) -> (u32, u32) {
    net.delay_ms = 1;
    let (mut calls, mut passed) = ([None; 8], [0; 8]);
    let (mut commits, mut passed_max) = (0, 0);
    for _ in 0..500 {
        for at in callers.iter().copied() {
            match answer(net, at, calls[at]) {
                Some(Outcome::Committed(_)) => (commits, passed[at]) = (commits + 1, 0),
                Some(Outcome::Passed) => passed[at] += 1,
                None if calls[at].is_some() => continue,
                other => assert_eq!(other, None),
            }
            passed_max = passed_max.max(passed[at]);
            calls[at] = claim(net, at, &format!("{at} {:?}", net.now()), 2_000);
        }
        net.pass(1);
    }
    (commits, passed_max)
}

/// Of those that were passed three times the quickest came first, and the caller at the leader never counted as passed.
#[test]
fn eight_callers_take_turns() {
    // Three of them come through a voter that does not lead, and that commits itself.
    let mut net = scope(8, &[(0, 1), (0, 2), (1, 2), (0, 3), (0, 4), (1, 5), (1, 6), (1, 7)]);
    claim(&mut net, 0, "first", 2_000);
    let (commits, passed_max) = race(&mut net, &[0, 1, 2, 3, 4, 5, 6, 7]);
    assert!(commits >= 80 && passed_max <= 7, "{commits} commits; somebody was passed {passed_max} times");
    // Those that were passed last do not come again. The leader waits for them twice at most, and not for each in turn.
    net.pass(300);
    let (commits, _) = race(&mut net, &[0]);
    assert!(commits >= 50, "{commits}");
}

/// After it had waited for one that was passed, the leader rested for the remainder of that time.
#[test]
fn two_callers_keep_the_leader_busy() {
    let mut net = scope(3, &MESH);
    claim(&mut net, 0, "first", 2_000);
    let (commits, passed_max) = race(&mut net, &[0, 1]);
    assert!(commits >= 100 && passed_max <= 2, "{commits} commits; somebody was passed {passed_max} times");
}

/// Its record always came late to the replica in between. That one answered by itself, so the leader never heard of the caller.
#[test]
fn a_distant_caller_gets_its_turn_through_other_replicas() {
    // Between the caller and the leader is another voter (3), a replica without a vote (5), or one of each (6).
    for far in [3, 5, 6] {
        let mut net = scope(7, &[(0, 1), (0, 2), (1, 2), (1, 3), (0, 4), (4, 5), (3, 6)]);
        claim(&mut net, 0, "first", 2_000);
        net.pass(1_000);
        kinds(&mut net);
        net.lag_ms[far] = 5;
        let (_, passed_max) = race(&mut net, &[0, far]);
        assert!(passed_max <= 8, "caller {far} was passed {passed_max} times");
        assert!(!kinds(&mut net).contains(&PREPARE), "caller {far} has made another voter take the lead");
    }
}

#[test]
fn who_has_no_vote_asks_the_voter_whose_commits_arrive_first() {
    let mut net = scope(4, &[(0, 1), (0, 2), (1, 2), (1, 3), (2, 3), (0, 3)]);
    net.delay_ms = 1;
    claim(&mut net, 0, "first", 2_000);
    net.pass(1_000);
    let call = claim(&mut net, 3, "ada", 2_000);
    net.pass(4);
    assert_matches!(answer(&mut net, 3, call), Some(Outcome::Committed(_)), "it takes two round trips");
}

#[test]
fn two_records_in_one_slot_stop_commits_and_no_other_edits() {
    let mut net = scope(3, &MESH);
    let call = claim(&mut net, 0, "ada", 2_000);
    let Some(Outcome::Committed(own)) = answer(&mut net, 0, call) else { panic!("the first commit has no rival") };
    let (delta, _) =
        Causal::<Shop>::new().edit(&mut Writer::in_order(own.replica, 0), |shop| shop.tags().insert("eve"));
    let (after, time) = (DotSet::new(), Timestamp::new(1, 0));
    let forged = Record { own, after, time, payload: Payload::Edit(delta), extensions: Vec::new() };
    let mut forger = net.stranger(0, 99);
    net.say(&mut forger, Message::Push(vec![forged.into()]));

    let (now, replica) = (net.now(), &mut net.replicas[0].0);
    let refused = replica.propose(now, now.steady, |shop| Ok::<_, ()>(shop.tags().insert("ben")));
    assert_eq!(refused, Err(EditError::Contradicted));
    assert!(!replica.health(now).is_well() && replica.edit(now, |shop| shop.tags().insert("cleo")).is_ok());
    net.restart(0, 50);
    assert!(claim(&mut net, 0, "ben", 2_000).is_some(), "the operator has opened it again");
}
