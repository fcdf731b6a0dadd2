//! The voters change while the scope runs.

mod random;
mod scene;

use std::time::Duration;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{Causal, Delta, Document, Merge as _, Writer};
use crdt_sync::Level;
use crdt_sync::consistency::SealError;
use crdt_sync::internal::messages::{Answer, Ask, Message, Open, SlotMessage, Verdict};
use crdt_sync::internal::sim::Fault;
use crdt_sync::sans_io::EditError;

use self::scene::{Scene, id, set};
use crate::net::Net;

const ALL: [usize; 6] = [0, 1, 2, 3, 4, 5];

/// Three voters, of which the first one leads.
fn three(fault: Option<Fault>) -> Scene {
    let mut scene = Scene::new(&[0, 1, 2], fault);
    assert!(scene.serves(0));
    scene.hops(5);
    scene
}

fn seal(scene: &mut Scene, next: &[usize]) {
    scene.change(0, next).unwrap();
    scene.until(|scene| scene.electorate(0).next.is_some());
}

#[test]
fn a_majority_of_the_new_voters_serves_and_one_of_the_old_ones_does_not() {
    let changes: [[&[usize]; 4]; 4] = [
        [&[0, 1, 2], &[0, 1, 3], &[1, 3], &[0, 2]],
        [&[0, 1, 2], &[0, 1, 2, 3, 4], &[2, 3, 4], &[0, 1]],
        [&[0, 1, 2, 3, 4], &[2, 3, 4], &[3, 4], &[0, 1, 2]],
        [&[0, 1, 2], &[3, 4, 5], &[3, 5], &[0, 1, 2]],
    ];
    for [old, new, enough, too_few] in changes {
        let mut scene = Scene::new(old, None);
        assert!(scene.serves(0));
        scene.hops(5);
        scene.change(5, new).unwrap();
        assert_eq!(scene.settle(&ALL), set(new));
        ALL.into_iter().for_each(|at| scene.crash(at));
        scene.keep(enough);
        assert!(scene.serves(enough[0]), "{old:?} to {new:?}");
        scene.keep(too_few);
        let before = scene.successes;
        assert!(!scene.serves(too_few[0]) && scene.successes == before, "{old:?} to {new:?}");
    }
}

#[test]
fn of_two_operators_at_once_one_changes_the_voters() {
    let mut scene = three(None);
    scene.change(1, &[0, 1, 3]).unwrap();
    scene.change(2, &[0, 2, 4]).unwrap();
    assert!([set(&[0, 1, 3]), set(&[0, 2, 4])].contains(&scene.settle(&ALL)));
    assert_eq!((scene.electorate(0).revision, scene.failures), (2, 1));
}

#[test]
#[ignore = "slow"]
fn a_change_ends_whoever_crashes_at_whichever_step() {
    let mut ends = [0; 3];
    // The leader, a voter that stays, a new one, and the operator.
    for (victim, hops) in [0, 2, 3, 5].into_iter().flat_map(|victim| (0..12).map(move |hops| (victim, hops))) {
        let mut scene = three(None);
        scene.change(5, &[2, 3, 4]).unwrap();
        for _ in 0..hops {
            scene.write(1);
            scene.hops(1);
        }
        scene.crash(victim);
        scene.hops(200);
        let voters = scene.settle(&Vec::from_iter(ALL.into_iter().filter(|at| *at != victim)));
        assert!(scene.serves(4), "{victim} after {hops} hops");
        scene.keep(&ALL);
        assert!(scene.serves(victim) && scene.has_handed_over(), "{victim} after {hops} hops");
        ends[usize::from(scene.electorate(4).revision > 0) + usize::from(voters == set(&[2, 3, 4]))] += 1;
    }
    assert!(!ends.contains(&0), "not begun, abandoned, changed: {ends:?}");
}

#[test]
fn questions_wait_at_most_four_round_trips_longer() {
    for (operator, hops) in [0, 5].into_iter().flat_map(|at| (0..12).map(move |hops| (at, hops))) {
        let mut scene = three(None);
        scene.change(operator, &[0, 1, 3]).unwrap();
        scene.hops(hops);
        for at in ALL {
            scene.read(at, Level::quorum());
            scene.write(at);
        }
        let took = scene.until(|scene| scene.open.is_empty());
        assert!(took <= 2 * (1 + 4) && scene.failures == 0, "{took} hops, {hops} after {operator} began");
    }
}

#[test]
fn a_change_needs_each_new_voter_and_the_end_of_the_last_change() {
    let mut scene = three(None);
    scene.keep(&[0, 1, 3]);
    assert_eq!(scene.change(0, &[0, 1, 4]), Err(SealError::NotLinked(id(4))));
    scene.net.set_voters(3, None);
    scene.net.link(0, 3);
    scene.net.pass(500);
    scene.change(0, &[0, 1, 3]).unwrap();
    scene.net.pass(500);
    assert_eq!(scene.change(0, &[0, 1]), Err(SealError::UnderWay));
    // It was opened without voters, so it would never vote.
    scene.net.pass(6_000);
    let end = scene.electorate(0);
    assert_eq!((end.revision, &end.voters), (2, &set(&[0, 1, 2])));
}

#[test]
fn most_new_voters_must_vote_on_commits() {
    let mut scene = three(None);
    scene.keep(&[0, 1, 3]);
    let mut script = scene.net.stranger(0, 3);
    let open = Open::new(id(2), 1, scene.at(0).config());
    scene.net.say(&mut script, Message::Open(Open { features: open.features | Open::ABSTAINS, ..open }));
    for next in [&[2][..], &[0, 2]] {
        assert_eq!(scene.change(0, next), Err(SealError::NoMajority));
    }
    // These are enough, but the script has not synced.
    assert_eq!(scene.change(0, &[0, 3, 2]), Err(SealError::NotLinked(id(2))));
    seal(&mut scene, &[0, 3]);
    assert_eq!(scene.settle(&[0, 1, 3]), set(&[0, 3]));
}

#[test]
fn a_voter_that_gets_entries_and_no_records_knows_the_new_voters() {
    let still_votes = |fault| {
        let mut scene = three(fault);
        scene.keep(&[0, 1, 3]);
        seal(&mut scene, &[0, 1, 3]);
        scene.settle(&[0, 1, 3]);
        let (entries, now) = (scene.at(0).state().to_delta(), scene.net.now());
        assert_eq!(scene.at(2).merge_outside(&entries, &DotSet::new(), now), Ok(true));
        scene.at(2).votes()
    };
    assert!(!still_votes(None) && still_votes(Some(Fault::VotersBesideState)));
}

/// The old leader has the promises of most old voters, and has missed that the new ones have decided the next slot.
#[test]
fn a_leader_that_stays_asks_the_new_voters_for_their_promises() {
    let mut scene = three(None);
    seal(&mut scene, &[0, 3, 4]);
    scene.settle(&ALL);
    // Its ballot is higher than the first one of a new voter.
    scene.crash(0);
    scene.keep(&ALL);
    scene.hops(10);
    seal(&mut scene, &[0, 5, 1]);
    scene.settle(&ALL);
    scene.keep(&[1, 5]);
    scene.commit(5);
    scene.until(|scene| scene.open.is_empty());
    scene.keep(&[0, 1]);
    scene.commit(0);
    scene.settle(&[0, 1]);
    assert_eq!(scene.failures, 1, "its commit is passed");
}

#[test]
fn the_answer_of_a_voter_that_has_left_counts_no_more() {
    let mut scene = three(None);
    scene.keep(&[0, 1, 3]);
    scene.write(2);
    seal(&mut scene, &[0, 1, 3]);
    scene.until(|scene| scene.electorate(3).revision == 2);
    scene.keep(&[2, 3]);
    scene.settle(&[2, 3]);
    assert_eq!(scene.failures, 1, "one new voter is no majority");
}

fn is_committed(scene: &Scene, at: usize) -> bool {
    scene.net.replicas[at].0.achieved(None, scene.net.now()).committed
}

/// An announcement names only new dots. The reader has missed the one with the change.
#[test]
fn an_edit_that_only_former_voters_have_is_not_committed() {
    let mut scene = three(None);
    scene.hops(300);
    scene.wire(|a, b| [2, 5].contains(&a) == [2, 5].contains(&b));
    seal(&mut scene, &[3, 4]);
    scene.settle(&[0, 1, 3, 4]);
    scene.net.edit(5, |shop| shop.note().write("late"));
    scene.hops(5);
    let (mut former, edit) = (scene.net.stranger(2, 1), scene.at(2).newest());
    scene.net.say(&mut former, Message::Have(edit));
    for _ in 0..100 {
        assert!(!is_committed(&scene, 2));
        scene.hops(1);
    }
}

#[test]
fn a_program_that_only_polls_comes_to_see_that_an_edit_is_committed() {
    for reader in [1, 4, 5] {
        let mut scene = three(None);
        scene.net.edit(5, |shop| shop.note().write("unacknowledged"));
        scene.hops(300);
        assert!(!is_committed(&scene, reader), "nobody has asked yet");
        assert_eq!(scene.until(|scene| is_committed(scene, reader)), 2, "it takes one round trip");
    }
}

#[test]
fn polls_ask_at_a_bounded_rate_and_not_for_what_is_confirmed() {
    let mut scene = three(None);
    scene.keep(&[0, 2]);
    // It stands in for a voter that has each edit at once, and answers each question at once.
    let mut voter = scene.net.stranger(2, 2);
    scene.net.cut(0, 2);
    let mut questions_in_a_second = |edits: bool| {
        let mut questions = 0;
        for _ in 0..100 {
            if edits {
                scene.net.edit(2, |shop| shop.note().write("more"));
            }
            scene.hops(1);
            let all = scene.at(2).received().clone();
            _ = is_committed(&scene, 2);
            scene.net.say(&mut voter, Message::Have(all));
            _ = is_committed(&scene, 2);
            scene.net.pass(0);
            let mut told = std::mem::take(&mut voter.told);
            scene.net.say(&mut voter, Message::Gossip(Vec::new()));
            told.append(&mut voter.told);
            for message in told {
                if let Message::Ask(Ask { call, .. }) = message {
                    questions += 1;
                    let yes = Answer { call, of: None, verdict: Verdict::Yes, frontier: DotSet::new() };
                    scene.net.say(&mut voter, Message::Answer(yes));
                }
            }
        }
        questions
    };
    assert_eq!([true, false, false].map(&mut questions_in_a_second), [4, 1, 0]);
    assert!(is_committed(&scene, 2));
}

#[test]
fn what_most_voters_have_answered_for_is_committed_without_another_question() {
    let mut scene = three(None);
    scene.write(5);
    scene.hops(300);
    scene.read(4, Level::quorum());
    scene.settle(&ALL);
    assert!(is_committed(&scene, 5) && is_committed(&scene, 4));
}

fn question(revision: u32, need: DotSet) -> Ask {
    let hash = xxhash_rust::xxh3::xxh3_64(&[0, 1, 2].map(|at| id(at).to_bytes()).concat()) as u32;
    let voters = Some(hash.wrapping_add(revision));
    Ask { call: 7, voters, within_ms: 9_000, need, tell: false, slot: false, pass_to: Vec::new() }
}

fn verdict(told: &[Message<crate::net::Shop>]) -> Option<Verdict> {
    told.iter().find_map(|message| if let Message::Answer(answer) = message { Some(answer.verdict) } else { None })
}

#[test]
fn a_question_that_waits_beyond_the_seal_is_refused() {
    let answer = |fault| {
        let mut scene = three(fault);
        let mut client = scene.net.stranger(0, 99);
        scene.net.say(&mut client, Message::Ask(question(0, Dot::new(id(5), 1).into_iter().collect())));
        seal(&mut scene, &[0, 1, 3]);
        scene.write(5);
        scene.hops(1);
        scene.net.say(&mut client, Message::Gossip(Vec::new()));
        verdict(&client.told)
    };
    assert_eq!([None, Some(Fault::SealedTooLate)].map(answer), [Some(Verdict::OtherVoters), Some(Verdict::Yes)]);
}

#[test]
fn a_voter_hands_nothing_over_before_it_is_sealed() {
    let answer = |fault| {
        let mut scene = three(fault);
        let mut operator = scene.net.stranger(0, 99);
        scene.net.say(&mut operator, Message::Ask(Ask { tell: true, ..question(1, DotSet::new()) }));
        verdict(&operator.told)
    };
    assert_eq!([None, Some(Fault::UnsealedCounted)].map(answer), [Some(Verdict::OtherVoters), Some(Verdict::Yes)]);
}

#[test]
fn the_new_voters_wait_for_an_edit_that_an_old_one_names() {
    let activates = |fault| {
        let mut scene = three(fault);
        scene.keep(&[0, 1, 3]);
        let mut voter = scene.net.stranger(0, 3);
        seal(&mut scene, &[0, 3]);
        scene.keep(&[0, 3]);
        scene.hops(3);
        scene.net.say(&mut voter, Message::Gossip(Vec::new()));
        let call = voter.told.iter().find_map(|said| if let Message::Ask(ask) = said { Some(ask.call) } else { None });
        let frontier = Dot::new(id(5), 1).into_iter().collect();
        let answer = Answer { call: call.unwrap(), of: None, verdict: Verdict::Yes, frontier };
        scene.net.say(&mut voter, Message::Answer(answer));
        voter.told.iter().any(|said| matches!(said, Message::Slot(SlotMessage::Accept { .. })))
    };
    assert!(!activates(None) && activates(Some(Fault::EditsNotHandedOver)));
}

/// The old voters never heard that the change had ended, so they can't tell the restored one what it did afterwards.
#[test]
fn a_voter_that_is_put_back_to_before_a_change_must_hear_the_new_voters() {
    let mut scene = three(None);
    let image = scene.net.replicas[0].1.clone();
    seal(&mut scene, &[0, 3, 4]);
    scene.until(|scene| scene.electorate(0).revision == 2);
    scene.keep(&[0, 3]);
    scene.hops(5);
    scene.commit(3);
    scene.write(3);
    scene.settle(&[0, 3]);
    assert_eq!((scene.failures, scene.electorate(1).revision), (0, 1));

    scene.net.replicas[0].1 = image;
    scene.crash(0);
    scene.net.reboot(0, scene.net.replicas[0].1.clone(), 77);
    scene.wire(|a, b| a == 0 && b < 3);
    scene.until(|scene| scene.net.replicas[0].0.health(scene.net.now()).voters.unwrap().votes);
    assert_eq!(scene.electorate(0).revision, 1);
    // It counts its own answer now, and must take that back.
    scene.read(0, Level::quorum());
    scene.until(|scene| scene.electorate(0).revision == 2);
    scene.keep(&[0, 4]);
    assert!(!scene.serves(4));
    scene.keep(&[0, 3, 4]);
    scene.hops(1_000);
    scene.keep(&[0, 4]);
    assert!(scene.serves(4));
}

/// The computer of server 3 restarts. It comes back with links to these servers.
fn three_and_a_rebooted_server(peers: &[usize]) -> Scene {
    let mut scene = three(None);
    scene.hops(300);
    scene.crash(3);
    scene.net.reboot(3, scene.net.replicas[3].1.clone(), 77);
    peers.iter().for_each(|peer| scene.net.link(3, *peer));
    scene.until(|scene| scene.net.replicas[3].0.id() == id(3));
    scene.hops(50);
    scene
}

#[test]
fn a_rebooted_server_that_has_synced_with_most_voters_becomes_the_only_voter() {
    for operator in [0, 3] {
        let mut scene = three_and_a_rebooted_server(&[0, 1]);
        scene.change(operator, &[3]).unwrap();
        assert_eq!(scene.settle(&ALL), set(&[3]));
        assert!(scene.serves(1));
    }
}

/// A voter in doubt needs another voter to recover. Alone, it would stop all commits and quorum reads.
#[test]
fn a_server_whose_store_is_in_doubt_does_not_become_the_only_voter() {
    for operator in [0, 3] {
        let mut scene = three_and_a_rebooted_server(&[0]);
        scene.change(operator, &[3]).unwrap();
        scene.until(|scene| scene.electorate(3).next.is_some());
        scene.keep(&ALL);
        assert_eq!(scene.settle(&ALL), set(&[0, 1, 2]));
        assert!(scene.serves(1), "{:?}", scene.electorate(1));

        let mut scene = three_and_a_rebooted_server(&[0]);
        let now = scene.net.now();
        scene.at(3).take_former_id(now);
        scene.hops(5);
        scene.change(operator, &[3]).unwrap();
        scene.until(|scene| scene.electorate(3).next.is_some());
        scene.keep(&ALL);
        assert_eq!(scene.settle(&ALL), set(&[3]));
        assert!(scene.serves(1));
    }
}

/// A client may open the same data as a document.
#[test]
fn a_client_that_clears_the_document_leaves_the_voters() {
    let mut scene = three(None);
    seal(&mut scene, &[3, 4, 5]);
    scene.settle(&ALL);
    let mut client = Causal::<Document>::new();
    client.merge(Delta::decode(&scene.at(0).state().to_delta().encode()).unwrap());
    let _ = client.edit(&mut Writer::new(id(9)), |all| all.retire_all());
    let (cleared, now) = (Delta::decode(&client.to_delta().encode()).unwrap(), scene.net.now());
    assert_eq!(scene.at(0).merge_outside(&cleared, &DotSet::new(), now), Ok(true));
    scene.hops(5);
    scene.crash(0);
    assert!(scene.at(0).state().tags().is_empty());
    assert_eq!(scene.electorate(0).voters, set(&[3, 4, 5]));
}

/// The leader would accept it, and offer it for ever to voters that refuse its frames.
#[test]
fn a_commit_that_no_voter_could_read_is_refused() {
    let mut scene = Scene::new(&[0, 1, 2], None);
    scene.net = Net::with(ALL.len(), |_, mut config| {
        (config.voters, config.limits.set_runs_max) = (Some(set(&[0, 1, 2])), 50);
        config
    });
    scene.keep(&[0, 1, 2]);
    for number in 0..60 {
        scene.net.edit(0, |shop| {
            shop.tags().insert(format!("tag {number}"));
            shop.items().entry(number.to_string()).add(1);
        });
    }
    scene.hops(10);
    let now = scene.net.now();
    let cleared =
        scene.at(0).propose(now, now.steady + Duration::from_mins(1), |shop| Ok::<_, ()>(shop.tags().clear()));
    scene.hops(10);
    assert!(scene.serves(0));
    assert_eq!(cleared.err(), Some(EditError::TooLarge));
}
