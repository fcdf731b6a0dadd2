//! Calls: what has arrived, what others have on disk, and how old the data is.

use std::assert_matches;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_sync::consistency::{Guarantees, LevelError};
use crdt_sync::internal::Record;
use crdt_sync::internal::messages::{Answer, Ask, Message, Verdict};
use crdt_sync::sans_io::{Call, Now, OpenError, Outcome, Replica, Session, SessionError};
use crdt_sync::store::Loaded;
use crdt_sync::{Ack, Config, Durability, Event, Level, Mode, Token, TokenError, Voters};

use crate::net::{Net, Shop};

pub(crate) fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

fn voters(count: usize) -> Option<Voters> {
    Some(Voters::new((0..count).map(id)).unwrap())
}

/// Replicas of which the first `count` vote, all of them linked.
pub(crate) fn scope(replicas: usize, count: usize) -> Net {
    let mut net = Net::with(replicas, |_, config| Config { voters: voters(count), ..config });
    link_all(&mut net);
    net
}

fn link_all(net: &mut Net) {
    for a in 0..net.replicas.len() {
        (0..a).for_each(|b| net.link(a, b));
    }
}

pub(crate) fn put(net: &mut Net, at: usize, tag: &str) {
    net.edit(at, |shop| {
        shop.tags().insert(tag);
    });
}

/// Takes the answers that have come.
pub(crate) fn answers(net: &mut Net, at: usize) -> Vec<(Call, Outcome)> {
    let (answers, others) =
        core::mem::take(&mut net.events[at]).into_iter().partition(|event| matches!(event, Event::Answered { .. }));
    net.events[at] = others;
    let answers: Vec<Event> = answers;
    let both = |event| if let Event::Answered { call, outcome } = event { Some((call, outcome)) } else { None };
    answers.into_iter().filter_map(both).collect()
}

pub(crate) fn acknowledge(net: &mut Net, at: usize, ack: Ack, ms: u64) -> Call {
    let now = net.now();
    let replica = &mut net.replicas[at].0;
    let newest = replica.newest();
    let call = replica.acknowledge(&newest, ack, now.steady + Duration::from_millis(ms), now).unwrap();
    net.drain();
    call
}

pub(crate) fn ask(net: &mut Net, at: usize, level: Level, ms: u64) -> Call {
    let now = net.now();
    let call = net.replicas[at].0.ask(&level, None, now.steady + Duration::from_millis(ms), now).unwrap();
    net.drain();
    call
}

#[test]
fn a_call_is_answered_once_when_the_edit_arrives_or_when_its_time_is_over() {
    let mut net = Net::new(2);
    put(&mut net, 0, "milk");
    let need = net.replicas[0].0.newest();
    let now = net.now();
    let by = now.steady + Duration::from_millis(500);
    let (here, never) =
        (net.replicas[1].0.wait_for(&need, by, now), net.replicas[1].0.wait_for(&need, now.steady, now));
    net.drain();
    let missed = answers(&mut net, 1);
    assert_matches!(&missed[..], [(call, Outcome::NotYet { missing, retired: false, .. })]
        if *call == never && *missing == need);
    net.link(0, 1);
    net.pass(10);
    let answered = answers(&mut net, 1);
    assert_matches!(&answered[..], [(call, Outcome::Here(_))] if *call == here, "{answered:?}");
    net.pass(1_000);
    assert_eq!(answers(&mut net, 1), []);

    let now = net.now();
    let at_once = net.replicas[1].0.wait_for(&need, now.steady, now);
    net.drain();
    assert_matches!(&answers(&mut net, 1)[..], [(call, Outcome::Here(_))] if *call == at_once);
}

/// Such a level was said to be met where the client's edits were missing.
#[test]
fn a_guarantee_of_edits_keeps_no_read_waiting_but_who_asks_for_it() {
    let mut net = Net::new(2);
    put(&mut net, 0, "milk");
    let (now, written) = (net.now(), net.replicas[0].0.newest());
    let there = &mut net.replicas[1].0;
    let token = Token::of(there.config().scope, &DotSet::new(), &written);
    let of_edits = Guarantees { monotonic_writes: true, ..Guarantees::NONE };
    let session = Session::open(there, Some(token.clone()), of_edits).unwrap();
    let read = session.ask(there, &Level::eventual(), now.steady, now).unwrap();
    let edit = there.ask(&Level::of(of_edits), Some(&token), now.steady, now).unwrap();
    net.drain();
    let answered = answers(&mut net, 1);
    assert_matches!(&answered[..], [(first, Outcome::Here(_)), (second, Outcome::NotYet { .. })]
        if (*first, *second) == (read, edit), "{answered:?}");
}

#[test]
fn an_edit_that_nobody_pushes_is_asked_for_while_somebody_waits_for_it() {
    let mut net = Net::with(2, |_, mut config| {
        // Repairs would bring it, some time later.
        (config.timing.repair_every_min, config.timing.repair_every_max) =
            (Duration::from_mins(10), Duration::from_mins(10));
        config
    });
    net.link(0, 1);
    net.pass(2_000);
    let (link, now) = (net.link_to(0, 1), net.now());
    // So much is on its way there that pushes are left out, and announcements are lost.
    net.replicas[0].0.set_backlog(link, 1 << 30);
    net.replicas[0].0.edit(now, |shop| shop.tags().insert("milk")).unwrap();
    net.replicas[0].0.flush(now);
    net.drain();
    net.replicas[0].0.set_backlog(link, 0);
    let need = net.replicas[0].0.newest();
    let call = net.replicas[1].0.wait_for(&need, now.steady + Duration::from_secs(5), now);
    assert!(!need.is_subset(net.replicas[1].0.received()));
    net.pass(1_000);
    assert_matches!(&answers(&mut net, 1)[..], [(answered, Outcome::Here(_))] if *answered == call);
}

#[test]
fn an_edit_is_acknowledged_once_most_voters_have_it_on_disk() {
    let mut net = scope(4, 3);
    (net.stuck[1], net.stuck[2]) = (true, true);
    put(&mut net, 0, "milk");
    let unknown = acknowledge(&mut net, 0, Ack::Majority, 400);
    assert_eq!(answers(&mut net, 0), []);
    net.pass(400);
    let over = answers(&mut net, 0);
    let [(call, Outcome::Unknown(receipt))] = &over[..] else { panic!("{over:?}") };
    assert_eq!((*call, &receipt.by[..]), (unknown, &[id(0)][..]));
    // It stands, and may be asked for again.
    net.stuck[1] = false;
    let now = net.now();
    (1..50).for_each(|ticket| net.replicas[1].0.durable(crdt_sync::sans_io::Ticket(ticket), now));
    net.drain();
    let dots = receipt.dots.clone();
    net.replicas[0].0.acknowledge(&dots, Ack::Majority, now.steady + Duration::from_millis(400), now).unwrap();
    net.drain();
    let again = answers(&mut net, 0);
    let [(_, Outcome::Acked(receipt))] = &again[..] else { panic!("{again:?}") };
    assert_eq!((&receipt.by[..], &receipt.dots), (&[id(0), id(1)][..], &dots));
    assert!(dots.is_subset(net.replicas[1].0.durably_received()));
}

#[test]
fn all_voters_any_peers_and_all_active_replicas_can_be_asked_for() {
    let mut net = scope(4, 3);
    net.pass(15_000);
    put(&mut net, 3, "milk");
    let calls = [Ack::All, Ack::Peers(2), Ack::Active, Ack::Peers(9)].map(|ack| acknowledge(&mut net, 3, ack, 60_000));
    net.pass(50);
    let acked = answers(&mut net, 3);
    let found = |call| {
        let (_, outcome) = acked.iter().find(|(answered, _)| *answered == call).unwrap_or_else(|| panic!("{acked:?}"));
        let Outcome::Acked(receipt) = outcome else { panic!("{outcome:?}") };
        receipt.by.len()
    };
    assert_eq!([found(calls[0]), found(calls[1]), found(calls[2])], [3, 2, 0]);
    net.pass(60_000);
    let late = answers(&mut net, 3);
    assert_matches!(&late[..], [(call, Outcome::Unknown(receipt))] if *call == calls[3] && receipt.by.len() == 3);
}

#[test]
fn a_quorum_read_shows_what_a_majority_has_acknowledged() {
    // The reader is linked with two voters, and has heard nothing of the edit.
    let mut net = Net::with(4, |_, config| Config { voters: voters(3), ..config });
    [(0, 1), (1, 2)].into_iter().for_each(|(a, b)| net.link(a, b));
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Majority, 100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]);
    let call = ask(&mut net, 3, Level::quorum(), 100);
    net.pass(100);
    let alone = answers(&mut net, 3);
    assert_matches!(&alone[..], [(answered, Outcome::NoMajority { heard, of: 2, .. })]
        if *answered == call && heard.is_empty());
    let call = ask(&mut net, 3, Level::quorum(), 2_000);
    net.link(3, 1);
    assert_eq!(answers(&mut net, 3), [], "one voter is no majority");
    net.link(3, 2);
    net.pass(200);
    let answered = answers(&mut net, 3);
    let [(of, Outcome::Here(achieved))] = &answered[..] else { panic!("{answered:?}") };
    assert!(
        *of == call && achieved.meets(&Level::quorum()) && !achieved.meets(&Level::bounded(Duration::from_secs(9)))
    );
    assert!(net.replicas[3].0.state().tags().contains("milk"));
}

#[test]
fn a_bounded_read_needs_every_voter_and_no_message_while_it_is_fresh() {
    let mut net = scope(4, 3);
    let (second, level) = (Duration::from_secs(1), Level::bounded(Duration::from_secs(1)));
    ask(&mut net, 3, level, 100);
    let asked = net.heard[3].len();
    let first = answers(&mut net, 3);
    assert_matches!(&first[..], [(_, Outcome::Here(achieved))] if achieved.age.is_some_and(|age| age <= second));
    net.pass(500);
    let sent = net.heard[3].len();
    assert!(asked > 3);
    ask(&mut net, 3, level, 100);
    let fresh = answers(&mut net, 3);
    let [(_, Outcome::Here(achieved))] = &fresh[..] else { panic!("{fresh:?}") };
    let half = Duration::from_millis(500);
    assert!(achieved.age.is_some_and(|age| age >= half && age < half + Duration::from_millis(20)), "{achieved}");
    assert_eq!(net.heard[3].len(), sent);

    net.cut(3, 1);
    net.pass(1_000);
    ask(&mut net, 3, level, 100);
    net.pass(200);
    let old = answers(&mut net, 3);
    let [(_, Outcome::TooOld { age: Some(age), by, best })] = &old[..] else { panic!("{old:?}") };
    assert!(*age > second && *by == id(1) && !best.meets(&level));
}

/// A laptop that had slept for an hour called what it had read before it a second old.
#[test]
fn the_age_is_unknown_after_the_machine_has_slept() {
    let mut net = scope(3, 3);
    let second = Duration::from_secs(1);
    ask(&mut net, 0, Level::bounded(second), 100);
    assert!(net.replicas[0].0.achieved(None, net.now()).age.is_some());
    let mut woken = net.now();
    woken.wall.0 += 3_600_000;
    let replica = &mut net.replicas[0].0;
    assert_eq!(replica.achieved(None, woken).age, None);
    replica.handle_timeout(woken);
    assert_eq!(replica.achieved(None, woken).age, None, "it stays unknown until the voters are asked");
    let call = replica.ask(&Level::bounded(second), None, woken.steady + second, woken).unwrap();
    answers(&mut net, 0);
    net.drain();
    assert_matches!(&answers(&mut net, 0)[..], [(answered, Outcome::Here(_))] if *answered == call);
}

/// Each of them cost a round of questions, and each answer woke them all.
#[test]
fn many_readers_share_the_questions_while_a_voter_is_silent() {
    let mut net = scope(4, 3);
    net.cut(3, 1);
    let questions = |net: &Net| net.heard[3].iter().filter(|frame| frame[1] == 26).count();
    let before = questions(&net);
    for _ in 0..100 {
        ask(&mut net, 3, Level::bounded(Duration::from_secs(1)), 1_000);
        net.pass(5);
    }
    let asked = questions(&net) - before;
    assert!((2..=8).contains(&asked), "{asked} questions to two voters in half a second");
    net.link(3, 1);
    net.pass(300);
    let answered = answers(&mut net, 3);
    assert!(answered.len() == 100 && answered.iter().all(|(_, outcome)| matches!(outcome, Outcome::Here(_))));
}

#[test]
fn the_last_edit_of_a_voter_that_died_with_it_is_not_asked_for_any_longer() {
    let mut net = Net::with(2, |_, config| Config { voters: voters(3), ..config });
    net.link(0, 1);
    let mut voter = net.stranger(0, 3);
    ask(&mut net, 0, Level::bounded(Duration::from_secs(1)), 100);
    net.say(&mut voter, Message::Prune(Vec::new()));
    let asked =
        voter.told.iter().find_map(|message| if let Message::Ask(ask) = message { Some(ask.call) } else { None });
    let frontier: DotSet = [crdt_core::clocks::Dot::new(id(2), 1).unwrap()].into_iter().collect();
    net.say(&mut voter, Message::Answer(Answer { of: None, call: asked.unwrap(), verdict: Verdict::Yes, frontier }));
    let wants = |net: &Net| net.heard[0].iter().filter(|frame| frame[1] == 4).count();
    net.pass(3_000);
    assert!(wants(&net) > 0);
    let now = net.now();
    net.replicas[0].0.peer_down(voter.link, now);
    let before = wants(&net);
    net.pass(60_000);
    assert!(wants(&net) <= before + 1, "{} questions", wants(&net) - before);
}

#[test]
fn a_replica_without_a_disk_confirms_no_edit() {
    let durability = [Durability::Strict, Durability::Memory, Durability::Strict];
    let mut net = Net::with(3, |at, config| Config { durability: durability[at], ..config });
    link_all(&mut net);
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Peers(2), 500);
    net.pass(500);
    let missed = answers(&mut net, 0);
    assert_matches!(&missed[..], [(_, Outcome::Unknown(receipt))] if receipt.by == [id(2)], "{missed:?}");
}

/// Such a question broke the rules, and after three of them the link was closed.
#[test]
fn edits_of_very_many_replicas_are_confirmed_by_one_dot() {
    let mut net = Net::with(7, |_, mut config| {
        (config.limits.token_dots_max, config.limits.ask_dots_max) = (2, 3);
        config
    });
    (1..7).for_each(|at| put(&mut net, at, &at.to_string()));
    (1..7).for_each(|at| net.link(0, at));
    let newest = net.replicas[0].0.newest();
    assert_eq!(newest.len(), 6);
    acknowledge(&mut net, 0, Ack::Peers(6), 1_000);
    net.pass(1_000);
    let acked = answers(&mut net, 0);
    assert_matches!(&acked[..], [(_, Outcome::Acked(receipt))] if receipt.dots.len() == 1, "{acked:?}");
    assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::BadFrame { .. })));

    // Who may not make that dot asks nobody.
    let now = net.now();
    let unknown = (50..54).map(|at| crdt_core::clocks::Dot::new(id(at), 1).unwrap()).collect();
    net.replicas[0].0.acknowledge(&unknown, Ack::Peers(1), now.steady, now).unwrap();
    net.drain();
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Busy)]);
}

/// It was confirmed at once: nobody was there who lacked it.
#[test]
fn what_nobody_else_has_is_not_stable_for_a_reader() {
    let mut net = Net::new(2);
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Active, 60_000);
    net.pass(1_000);
    assert!(!net.replicas[0].0.achieved(None, net.now()).stable);
    assert_eq!(answers(&mut net, 0), []);
    net.link(0, 1);
    net.pass(30_000);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]);
    assert!(net.replicas[0].0.achieved(None, net.now()).stable);
}

/// The second one was too long for any server to read: dots were put together once a second at most.
#[test]
fn tokens_can_be_read_however_many_replicas_write_at_once() {
    let mut net = Net::new(1);
    let mut stranger = net.stranger(0, 7);
    for first in [1_000, 2_000] {
        let record = |at: u128| {
            let replica = ReplicaId::from_u128((first + at).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
            let own = crdt_sync::sans_io::Own { replica, first: 1, last: 1 };
            let payload =
                crdt_sync::internal::Payload::Edit(crdt_core::Delta::retiring(own.to_dot_set(), DotSet::new()));
            let time = crdt_core::Timestamp::new(1, 0);
            std::sync::Arc::new(Record { own, after: DotSet::new(), time, payload, extensions: Vec::new() })
        };
        net.say(&mut stranger, Message::Push((0..200).map(record).collect()));
        let now = net.now();
        assert!(net.replicas[0].0.newest().len() >= 200);
        let (token, _) = net.replicas[0].0.token(now).unwrap();
        assert_eq!(token.to_string().parse(), Ok(token.clone()));
        assert!(token.is_within(net.replicas[0].0.received()));
        net.drain();
    }
}

/// Servers asked each other for such edits, and began repairs because of them; and one whose id was in the token took a
/// fresh one.
#[test]
fn a_token_that_a_client_made_up_disturbs_nobody() {
    let mut net = Net::new(2);
    net.link(0, 1);
    (0..2).for_each(|at| put(&mut net, at, "milk"));
    net.pass(1_000);
    let made_up = |at, last| crdt_core::clocks::Dot::new(id(at), last).unwrap();
    let asked = |net: &Net| net.heard[0].iter().filter(|frame| [4, 26].contains(&frame[1])).count();
    let (now, before) = (net.now(), asked(&net));
    let by = now.steady + Duration::from_secs(20);
    net.replicas[0].0.wait_for(&(50..150).map(|at| made_up(at, 9)).collect(), by, now);
    net.replicas[0].0.acknowledge(&[made_up(1, 9)].into_iter().collect(), Ack::Peers(1), by, now).unwrap();
    net.drain();
    net.pass(20_000);
    assert_eq!(asked(&net), before);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::NotYet { .. }), (_, Outcome::Unknown(_))]);
    assert_eq!(net.events[1].iter().find(|event| matches!(event, Event::IdentityLost { .. })), None);
}

/// They name a few dots, whatever else there is.
#[test]
fn a_question_and_its_answer_are_as_short_for_much_data_as_for_little() {
    for count in [10, 2_000] {
        let mut net = scope(4, 3);
        (0..count).for_each(|number| put(&mut net, number % 4, &format!("tag {number}")));
        net.pass(1_000);
        assert_eq!(net.replicas[3].0.state().tags().len(), count);
        ask(&mut net, 3, Level::quorum(), 100);
        acknowledge(&mut net, 3, Ack::Majority, 100);
        assert_eq!(answers(&mut net, 3).len(), 2);
        let longest = |kind| net.heard.iter().flatten().filter(|frame| frame[1] == kind).map(Vec::len).max();
        let (asked, answered) = (longest(26).unwrap(), longest(27).unwrap());
        assert!(asked <= 40 && answered <= 60, "{asked} and {answered} bytes, with {count} elements");
    }
}

#[test]
fn voters_that_are_kept_fresh_are_asked_before_anybody_reads() {
    let five = Duration::from_secs(5);
    let mut net = Net::with(3, |_, config| Config { voters: voters(2), keep_fresh: Some(five), ..config });
    link_all(&mut net);
    for _ in 0..20 {
        net.pass(1_700);
        let sent = net.heard[2].len();
        ask(&mut net, 2, Level::bounded(five), 0);
        assert_matches!(&answers(&mut net, 2)[..], [(_, Outcome::Here(_))]);
        assert_eq!(net.heard[2].len(), sent, "no reader waits for a message");
    }
}

#[test]
fn replicas_with_other_voters_and_strangers_to_the_vote_answer_no() {
    let mut net = Net::with(4, |at, config| Config { voters: voters(if at == 2 { 4 } else { 3 }), ..config });
    let mut stranger = net.stranger(3, 77);
    let hash = |voters: &Voters| {
        let bytes: Vec<u8> = voters.ids().iter().flat_map(|id| id.to_bytes()).collect();
        xxhash_rust::xxh3::xxh3_64(&bytes) as u32
    };
    let same = hash(&voters(3).unwrap());
    for (voters, verdict) in [(Some(1), Verdict::OtherVoters), (Some(same), Verdict::NoVote), (None, Verdict::Yes)] {
        net.say(
            &mut stranger,
            Message::Ask(Ask {
                call: 9,
                voters,
                within_ms: 10,
                need: DotSet::new(),
                tell: false,
                slot: false,
                pass_to: Vec::new(),
            }),
        );
        let answer = Answer { of: None, call: 9, verdict, frontier: DotSet::new() };
        assert_eq!(stranger.told, [Message::Answer(answer)]);
    }
    link_all(&mut net);
    answers(&mut net, 0);
    ask(&mut net, 0, Level::quorum(), 100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Here(_))], "two of three agree");
    net.cut(0, 1);
    ask(&mut net, 0, Level::quorum(), 600);
    net.pass(600);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::NoMajority { .. })]);
}

#[test]
fn a_question_that_waits_too_long_or_is_one_too_many_is_answered_no() {
    let mut net = Net::new(1);
    let mut stranger = net.stranger(0, 77);
    let need: DotSet = [crdt_core::clocks::Dot::new(id(50), 3).unwrap()].into_iter().collect();
    let ask = |call| {
        Message::Ask(Ask {
            call,
            voters: None,
            within_ms: 100,
            need: need.clone(),
            tell: false,
            slot: false,
            pass_to: Vec::new(),
        })
    };
    for call in 0..64 {
        net.say(&mut stranger, ask(call));
        assert_eq!(stranger.told, []);
    }
    let no = |call, verdict| Message::Answer(Answer { of: None, call, verdict, frontier: DotSet::new() });
    net.say(&mut stranger, ask(64));
    assert_eq!(stranger.told, [no(64, Verdict::Busy)]);
    net.say(&mut stranger, ask(3));
    assert_eq!(stranger.told, [], "one that is repeated is the same");
    net.pass(150);
    net.say(&mut stranger, Message::Prune(Vec::new()));
    let late = stranger
        .told
        .iter()
        .filter(|message| matches!(message, Message::Answer(answer) if answer.verdict == Verdict::Late));
    assert_eq!(late.count(), 64);
}

#[test]
fn calls_are_bounded_and_end_with_the_store() {
    let mut net = Net::with(1, |_, mut config| {
        config.limits.calls_max = 2;
        config
    });
    let now = net.now();
    let need: DotSet = [crdt_core::clocks::Dot::new(id(50), 3).unwrap()].into_iter().collect();
    let calls = [(); 3].map(|()| net.replicas[0].0.wait_for(&need, now.steady + Duration::from_secs(1), now));
    net.drain();
    assert_eq!(answers(&mut net, 0), [(calls[2], Outcome::Busy)]);
    net.replicas[0].0.persist_failed(crdt_sync::sans_io::Ticket(9));
    let late = net.replicas[0].0.wait_for(&need, now.steady, now);
    net.drain();
    assert_eq!(answers(&mut net, 0), [calls[0], calls[1], late].map(|call| (call, Outcome::Closed)));
}

#[test]
fn levels_that_can_never_be_met_are_refused() {
    let mut net = Net::with(2, |at, config| Config { mode: [Mode::Causal, Mode::Fifo][at], ..config });
    let now = net.now();
    for level in [Level::quorum(), Level::committed(), Level::bounded(Duration::from_secs(1))] {
        assert_eq!(net.replicas[0].0.ask(&level, None, now.steady, now), Err(LevelError::NoVoters));
    }
    assert_eq!(net.replicas[0].0.acknowledge(&DotSet::new(), Ack::All, now.steady, now), Err(LevelError::NoVoters));
    assert_eq!(net.replicas[1].0.ask(&Level::session(), None, now.steady, now), Err(LevelError::NeedsCausal));
    assert_eq!(net.replicas[1].0.token(now), Err(LevelError::NeedsCausal));
    let session = Session::open(&net.replicas[1].0, None, Guarantees::ALL);
    assert_eq!(session, Err(SessionError::Level(LevelError::NeedsCausal)));
    assert!(net.replicas[1].0.ask(&Level::eventual(), None, now.steady, now).is_ok());
}

#[test]
fn a_voter_that_could_forget_does_not_open() {
    let open = |adapt: fn(&mut Config)| {
        let mut config = Config { voters: voters(3), ..Config::new(crdt_sync::ScopeId::from_bytes([7; 16])) };
        adapt(&mut config);
        Replica::<Shop>::open(Loaded::default(), config, id(0), [0; 32], Now::default()).map(|_| ())
    };
    assert_eq!(open(|_| ()), Ok(()));
    assert_eq!(open(|config| config.durability = Durability::Lease), Err(OpenError::MayNotVote));
    assert_eq!(open(|config| config.durability = Durability::Memory), Err(OpenError::MayNotVote));
    assert_eq!(open(|config| config.mode = Mode::Fifo), Err(OpenError::MayNotVote));
    assert_eq!(open(|config| config.role = crdt_sync::access::Role::Tab), Err(OpenError::MayNotVote));
}

#[test]
fn a_voter_that_lost_its_identity_has_no_vote() {
    let mut net = scope(3, 3);
    assert!(net.replicas.iter().all(|(replica, _)| replica.votes()));
    let now = net.now();
    net.replicas[2].0.adopt_id(id(70), now);
    net.drain();
    assert!(!net.replicas[2].0.votes());
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::All, 500);
    net.pass(500);
    let missed = answers(&mut net, 0);
    assert_matches!(&missed[..], [(_, Outcome::Unknown(receipt))] if receipt.by == [id(0), id(1)], "{missed:?}");
}

#[test]
fn where_many_have_written_at_once_a_token_takes_one_dot() {
    let mut net = Net::new(21);
    (1..21).for_each(|at| put(&mut net, at, &at.to_string()));
    (1..21).for_each(|at| net.link(0, at));
    assert_eq!(net.replicas[0].0.newest().len(), 20);
    let now = net.now();
    let (token, ticket) = net.replicas[0].0.token(now).unwrap();
    assert_eq!((token.dots().len(), token.dots().last(id(0))), (1, 1));
    net.drain();
    assert!(net.events[0].contains(&Event::Durable(ticket)));
    // Whoever has that dot has all of them, and nothing looks different.
    let need = token.dots();
    net.pass(1_000);
    for (replica, _) in &net.replicas {
        assert!(need.is_subset(replica.received()) && replica.received().len() == 21);
        assert_eq!(replica.state().tags().len(), 20);
    }
    net.assert_equal();
}

#[test]
fn a_fold_is_an_edit_of_nothing_that_survives_a_restart() {
    let mut net = Net::new(2);
    net.link(0, 1);
    put(&mut net, 1, "milk");
    net.pass(100);
    let (now, before) = (net.now(), net.replicas[0].0.state().encode().len());
    let (dot, _) = net.replicas[0].0.fold(now).unwrap();
    net.drain();
    net.pass(100);
    assert_eq!((dot.replica(), dot.counter()), (id(0), 1));
    assert!(net.replicas[0].0.state().encode().len() < before + 24);
    net.restart(0, 90);
    net.pass(100);
    assert_eq!(net.replicas[0].0.newest(), [dot].into_iter().collect());
    net.assert_equal();
}

#[test]
fn tokens_of_other_scopes_and_of_edits_that_cannot_be_are_refused() {
    let net = Net::new(1);
    let replica = &net.replicas[0].0;
    let expected = replica.config().scope;
    let found = crdt_sync::ScopeId::named("another");
    let other = Session::open(replica, Some(Token::new(found)), Guarantees::ALL);
    assert_eq!(other, Err(SessionError::Token(TokenError::OtherScope { expected, found })));
    let dots: DotSet = [crdt_core::clocks::Dot::new(id(9), 1 << 47).unwrap()].into_iter().collect();
    let forged = Session::open(replica, Some(Token::of(expected, &dots, &DotSet::new())), Guarantees::ALL);
    assert_eq!(forged, Err(SessionError::Token(TokenError::Corrupt)));
}

#[test]
fn health_says_what_is_out_of_reach() {
    let mut net = scope(3, 3);
    put(&mut net, 0, "milk");
    net.pass(12_000);
    let health = net.replicas[0].0.health(net.now());
    assert!(health.is_well() && health.unshared == 0, "{health:?}");
    assert_eq!(health.linked, [id(1), id(2)]);
    assert!(!health.is_degraded());
    net.cut(0, 2);
    let health = net.replicas[0].0.health(net.now());
    assert!(health.is_well() && health.is_degraded() && health.voters.unwrap().unreached == [id(2)]);
    net.cut(0, 1);
    put(&mut net, 0, "flour");
    let health = net.replicas[0].0.health(net.now());
    let voters = health.voters.as_ref().unwrap();
    assert_eq!((health.is_well(), health.unshared, voters.reached, voters.majority), (false, 1, 1, 2));
    assert!(health.edits.is_ok(), "it works on without them");
}

/// It counted direct links only, so a load balancer took a server out whose quorum reads worked.
#[test]
fn health_counts_voters_that_answer_through_a_home() {
    let (home, page, keep_fresh) = (3, 4, Some(Duration::from_secs(2)));
    let mut net = Net::with(5, |_, config| Config { voters: voters(3), keep_fresh, ..config });
    [0, 1, 2, page].into_iter().for_each(|other| net.link(other, home));
    let link = net.link_to(page, home);
    net.replicas[page].0.set_home(link);
    let reached = |net: &Net| net.replicas[page].0.health(net.now()).voters.unwrap().reached;
    net.pass(3_000);
    assert_eq!(reached(&net), 3);
    net.cut(home, 2);
    net.pass(11_000);
    assert_eq!(reached(&net), 2);
    net.cut(page, home);
    assert_eq!(reached(&net), 0);
}

/// A relay has no vote on a document that was just opened. It passed the question on, and nobody asked it again.
#[test]
fn a_home_that_gets_its_vote_after_the_question_is_asked_again() {
    let (home, page) = (1, 3);
    let mut net = Net::with(4, |_, config| Config { voters: voters(3), ..config });
    [0, 2].into_iter().for_each(|voter| net.link(voter, home));
    net.pass(15_000);
    net.reboot(home, net.replicas[home].1.clone(), 70);
    net.link(page, home);
    let link = net.link_to(page, home);
    net.replicas[page].0.set_home(link);
    put(&mut net, page, "milk");
    acknowledge(&mut net, page, Ack::All, 30_000);
    [0, 2].into_iter().for_each(|voter| net.link(voter, home));
    net.pass(30_000);
    let answered = answers(&mut net, page);
    assert_matches!(&answered[..], [(_, Outcome::Acked(_))], "{answered:?}");
}

#[test]
fn a_home_that_recovers_its_vote_after_the_question_is_asked_again() {
    let (home, page) = (1, 3);
    let mut net = Net::with(4, |_, config| Config { voters: voters(3), ..config });
    [0, 2].into_iter().for_each(|voter| net.link(voter, home));
    put(&mut net, home, "milk");
    net.pass(15_000);
    // Without voters, one repair gives it its id back. Its vote takes both of the others.
    net.set_voters(home, None);
    net.reboot(home, net.replicas[home].1.clone(), 70);
    net.link(home, 2);
    net.pass(15_000);
    net.set_voters(home, voters(3));
    net.link(home, 2);
    let votes = |net: &Net| net.replicas[home].0.health(net.now()).voters.unwrap().votes;
    assert_eq!((net.replicas[home].0.id(), votes(&net)), (id(home), false), "it has its id, but is in doubt");
    [0, home].into_iter().for_each(|voter| net.link(page, voter));
    let link = net.link_to(page, home);
    net.replicas[page].0.set_home(link);
    // The page hears only the last voter, so it needs the home's own vote.
    net.silence(page, 0);
    ask(&mut net, page, Level::linearizable(), 5_000);
    net.link(0, home);
    net.pass(5_000);
    let answered = answers(&mut net, page);
    assert!(votes(&net) && matches!(&answered[..], [(_, Outcome::Here(_))]), "{answered:?}");
}

#[test]
fn a_page_reaches_the_voters_through_its_home() {
    // The first three vote. The home does not, and knows of no voters. The page is linked with nobody else.
    let (home, page) = (3, 4);
    let mut net = Net::with(5, |at, config| Config { voters: if at == home { None } else { voters(3) }, ..config });
    for voter in 0..3 {
        (0..voter).for_each(|other| net.link(voter, other));
        net.link(home, voter);
    }
    net.link(page, home);
    put(&mut net, page, "milk");
    acknowledge(&mut net, page, Ack::Majority, 300);
    net.pass(300);
    assert_matches!(&answers(&mut net, page)[..], [(_, Outcome::Unknown(receipt))] if receipt.by.is_empty());

    let link = net.link_to(page, home);
    net.replicas[page].0.set_home(link);
    acknowledge(&mut net, page, Ack::All, 300);
    net.pass(10);
    let answered = answers(&mut net, page);
    assert_matches!(&answered[..], [(_, Outcome::Acked(receipt))] if receipt.by.len() == 3, "{answered:?}");

    put(&mut net, 0, "tea");
    let second = Duration::from_secs(1);
    ask(&mut net, page, Level::quorum().and(Level::bounded(second)), 300);
    net.pass(50);
    let answered = answers(&mut net, page);
    let [(_, Outcome::Here(achieved))] = &answered[..] else { panic!("{answered:?}") };
    assert!(achieved.quorum.len() == 2 && achieved.age.unwrap() < second, "{achieved}");
    assert!(net.replicas[page].0.state().tags().contains("tea"));

    ask(&mut net, page, Level::linearizable(), 300);
    net.pass(50);
    let answered = answers(&mut net, page);
    assert_matches!(&answered[..], [(_, Outcome::Here(achieved))] if achieved.linearizable, "{answered:?}");

    // An acknowledgement says nothing of what else a voter has.
    net.cut(home, 2);
    net.pass(500);
    acknowledge(&mut net, page, Ack::Majority, 100);
    ask(&mut net, page, Level::bounded(Duration::from_millis(200)), 100);
    net.pass(100);
    let answered = answers(&mut net, page);
    assert_matches!(&answered[..], [(_, Outcome::Acked(_)), (_, Outcome::TooOld { by, .. })] if *by == id(2), "{answered:?}");
}

#[test]
fn only_a_home_answers_for_others() {
    let mut net = Net::with(1, |_, config| Config { voters: voters(5), ..config });
    let mut voter = net.stranger(0, 2);
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Majority, 100);
    net.say(&mut voter, Message::Prune(Vec::new()));
    let asked = voter.told.iter().find_map(|told| if let Message::Ask(ask) = told { Some(ask.call) } else { None });
    for of in [Some(id(2)), Some(id(3)), None] {
        let answer = Answer { call: asked.unwrap(), of, verdict: Verdict::Yes, frontier: DotSet::new() };
        net.say(&mut voter, Message::Answer(answer));
    }
    net.pass(100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Unknown(receipt))] if receipt.by == [id(0), id(1)]);
}

/// Each round of questions ended after two seconds, so no answer ever counted.
#[test]
fn a_bounded_read_succeeds_where_a_round_trip_takes_five_seconds() {
    let age = Duration::from_secs(20);
    for (keep_fresh, within) in [(None, 5_100), (Some(age), 0)] {
        let mut net = Net::with(3, |_, config| Config { voters: voters(3), keep_fresh, ..config });
        link_all(&mut net);
        net.delay_ms = 2_500;
        for _ in 0..3 {
            net.pass(33_000);
            ask(&mut net, 0, Level::bounded(age), within);
            net.pass(within);
            let answered = answers(&mut net, 0);
            let [(_, Outcome::Here(achieved))] = &answered[..] else { panic!("{answered:?}") };
            assert!(achieved.age >= Some(Duration::from_secs(5)), "{achieved}");
        }
    }
}

#[test]
fn a_patient_reader_and_a_silent_voter_leave_room_for_other_calls() {
    let mut net = Net::with(3, |_, mut config| {
        config.limits.calls_max = 20;
        Config { voters: voters(3), ..config }
    });
    net.link(0, 1);
    ask(&mut net, 0, Level::bounded(Duration::from_mins(1)), 60_000);
    net.pass(30_000);
    ask(&mut net, 0, Level::quorum(), 100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Here(_))]);
}

/// A client counted only the replicas that it had heard of, which was its home.
#[test]
fn a_client_waits_for_the_active_replicas_behind_its_home() {
    for role in [crdt_sync::access::Role::Replica, crdt_sync::access::Role::Tab] {
        let (home, distant, page) = (0, 1, 2);
        let mut net = Net::with(3, |at, config| if at == page { Config { role, ..config } } else { config });
        net.link(home, distant);
        put(&mut net, distant, "milk");
        net.pass(2_000);
        net.cut(home, distant);

        net.link(page, home);
        let link = net.link_to(page, home);
        net.replicas[page].0.set_home(link);
        put(&mut net, page, "eggs");
        acknowledge(&mut net, page, Ack::Active, 3_000);
        net.pass(3_500);
        assert_matches!(&answers(&mut net, page)[..], [(_, Outcome::Unknown(_))], "{role:?}");
        assert!(!net.replicas[page].0.achieved(None, net.now()).stable);

        // The call outlasts the minute for which a home keeps a question.
        acknowledge(&mut net, page, Ack::Active, 100_000);
        net.pass(70_000);
        assert_eq!(answers(&mut net, page), []);
        net.link(home, distant);
        net.pass(2_000);
        assert_matches!(&answers(&mut net, page)[..], [(_, Outcome::Acked(_))], "{role:?}");

        // By now it may have heard of the distant one. It need not wait for more such news.
        put(&mut net, page, "flour");
        acknowledge(&mut net, page, Ack::Active, 1_000);
        net.pass(1_000);
        assert_matches!(&answers(&mut net, page)[..], [(_, Outcome::Acked(_))], "{role:?}");
    }
}

#[test]
fn a_home_without_other_members_is_all_that_a_tab_waits_for() {
    let (home, page) = (0, 1);
    let role = crdt_sync::access::Role::Tab;
    let mut net = Net::with(2, |at, config| if at == page { Config { role, ..config } } else { config });
    net.link(page, home);
    let link = net.link_to(page, home);
    net.replicas[page].0.set_home(link);
    net.pass(2_000);

    put(&mut net, page, "eggs");
    acknowledge(&mut net, page, Ack::Active, 200);
    net.pass(200);
    assert_matches!(&answers(&mut net, page)[..], [(_, Outcome::Acked(_))]);
}

/// A tab named itself among the replicas that it knows, so its server waited for it for a day after it had gone.
#[test]
fn nobody_waits_for_a_tab_that_was_open_for_long() {
    let (home, other, page) = (0, 1, 2);
    let role = crdt_sync::access::Role::Tab;
    let mut net = Net::with(3, |at, config| if at == page { Config { role, ..config } } else { config });
    net.link(home, other);
    net.link(home, page);
    put(&mut net, page, "milk");
    net.pass(70_000);
    net.cut(home, page);

    put(&mut net, home, "eggs");
    acknowledge(&mut net, home, Ack::Active, 1_000);
    net.pass(1_000);
    assert_matches!(&answers(&mut net, home)[..], [(_, Outcome::Acked(_))]);
}
