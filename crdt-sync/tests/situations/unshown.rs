//! Stores that were put back although nothing on their machine shows it, and that are edited before a peer is met.

use std::assert_matches;
use std::time::Duration;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{Causal, Delta, Merge, ReplicaId, Timestamp};
use crdt_sync::consistency::Guarantees;
use crdt_sync::internal::messages::{Message, Plan};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{LinkKind, Outcome, Own, PeerId, Session};
use crdt_sync::store::Storage as _;
use crdt_sync::{Ack, Config, Event, Level, Voters};

use crate::asking::{answers, id, put};
use crate::net::{Net, Shop};

/// The id that replica 0 is given when it is put back.
const FRESH: ReplicaId = ReplicaId::from_u128(70);

/// Replica 1 has an edit that the store of replica 0 lacks, and has removed it. Replica 2 has not heard of it.
fn put_back(has_log: bool) -> Net {
    put_back_beside(&[], has_log)
}

/// The same, but these other replicas have got all edits through replica 1.
fn put_back_beside(others: &[usize], has_log: bool) -> Net {
    let mut net = Net::with(3, |_, mut config| {
        config.limits.log_bytes_max *= usize::from(has_log);
        config
    });
    net.link(0, 1);
    others.iter().for_each(|other| net.link(1, *other));
    put(&mut net, 0, "before");
    net.pass(1_000);
    let image = net.replicas[0].1.clone();
    put(&mut net, 0, "since");
    net.pass(1_000);
    net.cut(0, 1);
    net.edit(1, |shop| _ = shop.tags().remove("since"));
    net.replicas[0].1 = image;
    net.restart(0, 70);
    net
}

fn put_offline(net: &mut Net, tags: &[&str]) {
    for tag in tags {
        put(net, 0, tag);
        net.pass(100);
    }
}

/// The tags that replica 0 has handed to its application.
fn handed_back(net: &Net) -> Vec<String> {
    let mut saved = Causal::<Shop>::new();
    for event in &net.events[0] {
        if let Event::Contested { entries, .. } = event {
            saved.merge(Delta::decode(entries).unwrap());
        }
    }
    let mut tags: Vec<String> = saved.tags().iter().cloned().collect();
    tags.sort();
    tags
}

fn lost_identity(net: &Net) -> bool {
    net.events[0].iter().any(|event| matches!(event, Event::IdentityLost { .. }))
}

fn was_reissued(net: &Net) -> bool {
    net.events[0].iter().any(|event| matches!(event, Event::Reissued { .. }))
}

/// Whether replicas 0 and `peer` agree, and have these tags besides "before".
fn has_all(net: &Net, peer: usize, tags: &[&str]) -> bool {
    let [mine, theirs] = [0, peer].map(|at| net.replicas[at].0.state());
    let has_tags = mine.tags().len() == 1 + tags.len() && tags.iter().all(|tag| mine.tags().contains(*tag));
    has_tags && mine.encode() == theirs.encode()
}

#[track_caller]
fn assert_saved(net: &Net, peer: usize, tags: &[&str]) {
    assert!(has_all(net, peer, tags));
    assert!(was_reissued(net) && handed_back(net).is_empty() && net.replicas[0].0.id() == FRESH);
}

/// The removal of "since" took "a" with it. All replicas agreed, and nobody was told.
#[test]
fn offline_edits_under_dots_that_a_peer_has_are_issued_again() {
    for (has_log, tags) in [(true, &["a"][..]), (true, &["a", "b"]), (false, &["a", "b"])] {
        let mut net = put_back(has_log);
        put_offline(&mut net, tags);
        net.link(0, 1);
        net.pass(1_000);
        assert_saved(&net, 1, tags);
        net.restart(0, 71);
        put(&mut net, 0, "later");
        net.pass(1_000);
        assert_saved(&net, 1, &[tags, &["later"]].concat());
    }
}

/// The peer has only the first of the session's dots, so the others never arrive.
#[test]
fn a_session_goes_on_after_its_edits_were_issued_again() {
    let mut net = put_back(true);
    let mut session = Session::open(&net.replicas[0].0, None, Guarantees::ALL).unwrap();
    for tag in ["a", "b", "c"] {
        let now = net.now();
        session.edit(&mut net.replicas[0].0, now, |shop| shop.tags().insert(tag)).unwrap();
        session.read(&mut net.replicas[0].0, |_| ()).unwrap();
        net.pass(100);
    }
    let now = net.now();
    let (earlier, _) = session.token(&mut net.replicas[0].0, now);
    let mut need = session.needs_to_read();
    need.extend(Dot::new(id(1), 1));
    let waiting = net.replicas[0].0.wait_for(&need, now.steady + Duration::from_mins(1), now);
    net.link(0, 1);
    net.pass(1_000);
    assert_saved(&net, 1, &["a", "b", "c"]);

    let now = net.now();
    assert_eq!(net.replicas[0].0.achieved(Some(&earlier), now).guarantees, Guarantees::ALL);
    let call = net.replicas[0].0.ask(&Level::session(), Some(&earlier), now.steady, now).unwrap();
    net.drain();
    for call in [waiting, call] {
        let is_met = |event: &Event| match event {
            Event::Answered { call: of, outcome: Outcome::Here(got) } => {
                *of == call && got.guarantees == Guarantees::ALL
            }
            _ => false,
        };
        assert!(net.events[0].iter().any(is_met));
    }
    let lost = Dot::new(id(0), 2).unwrap();
    let (token, _) = session.clone().token(&mut net.replicas[0].0, now);
    assert!(token.reads().contains(lost), "the client may have read the other run's edit");
    assert!(session.read(&mut net.replicas[0].0, |shop| shop.tags().contains("c")).unwrap().0);
    session.edit(&mut net.replicas[0].0, now, |shop| shop.tags().insert("d")).unwrap();
    net.pass(1_000);
    let now = net.now();
    let (token, _) = session.token(&mut net.replicas[0].0, now);
    let mut elsewhere = Session::open(&net.replicas[1].0, Some(token), Guarantees::ALL).unwrap();
    assert!(elsewhere.read(&mut net.replicas[1].0, |shop| shop.tags().contains("d")).unwrap().0);
}

/// Without a log, only the opening that the peer remembers proves the clash. An opening in between has confirmed it.
#[test]
fn edits_are_issued_again_over_a_datagram_link_that_the_peer_has_kept() {
    let mut net = Net::with(2, |_, mut config| {
        config.limits.log_bytes_max = 0;
        config
    });
    net.link_as(LinkKind::Datagram, 0, 1);
    put(&mut net, 0, "before");
    net.pass(15_000);
    let image = net.replicas[0].1.clone();
    put(&mut net, 0, "since");
    net.pass(15_000);
    net.restart_unnoticed(0, 60);
    net.pass(15_000);
    net.replicas[0].1 = image;
    net.restart_unnoticed(0, 70);
    put_offline(&mut net, &["a", "b"]);
    net.pass(30_000);
    assert_saved(&net, 1, &["since", "a", "b"]);
}

/// Replica 2 has the lost edit from replica 1, so it remembers no opening. Only its record proves the clash.
#[test]
fn a_peer_that_got_the_lost_edits_from_another_one_is_asked_for_its_record() {
    for (has_log, tags) in [(true, &["a"][..]), (true, &["a", "b"]), (false, &["a", "b"])] {
        let mut net = put_back_beside(&[2], has_log);
        net.pass(1_000);
        put_offline(&mut net, tags);
        net.link(0, 2);
        net.pass(1_000);
        if has_log { assert_saved(&net, 2, tags) } else { assert_eq!(handed_back(&net), tags) }
    }
}

/// The wait for the record was over for good, so the next link merged the clash.
#[test]
fn a_link_that_drops_before_the_proof_does_not_cost_the_edits() {
    let mut net = put_back_beside(&[2], true);
    net.pass(1_000);
    put_offline(&mut net, &["a", "b"]);
    let mut stranger = net.stranger(0, 90);
    net.say(&mut stranger, Message::Have(net.replicas[2].0.received().clone()));
    net.pass(60_000);
    net.link(0, 2);
    net.pass(1_000);
    assert_saved(&net, 2, &["a", "b"]);
}

/// The peer that knew went away before its proof. The edits left for another one, and nobody was told.
#[test]
fn a_clash_that_was_held_back_is_reported_when_the_edits_leave() {
    let mut net = put_back(true);
    put_offline(&mut net, &["a"]);
    let mut stranger = net.stranger(0, 90);
    net.say(&mut stranger, Message::Have(Dot::new(id(0), 2).into_iter().collect()));
    net.link(0, 2);
    net.pass(60_000);
    assert_eq!(handed_back(&net), ["a"]);
}

/// The peer has more dots and has heard another opening, but the first edits are the very same.
#[test]
fn edits_that_a_copy_has_sent_under_the_same_id_do_not_count_twice() {
    // The peer gets them as records, so its log can tell.
    let mut net = Net::with(3, |_, config| Config { plan: Some(Plan::Log), ..config });
    net.restart(0, 70);
    let add = |net: &mut Net, at| {
        net.edit(at, |shop| shop.items().entry("milk").add(1));
        net.pass(100);
    };
    add(&mut net, 0);
    net.replicas[2].1 = net.replicas[0].1.clone();
    net.restart(2, 71);
    net.link(2, 1);
    add(&mut net, 2);
    net.cut(2, 1);
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(net.replicas[0].0.state().items().get("milk").unwrap().value(), 2);
    assert!(lost_identity(&net) && !was_reissued(&net));
}

/// The peer said yes, as it had another edit under that dot.
#[test]
fn an_acknowledgement_is_for_the_edit_that_was_issued_again() {
    let mut net = put_back_beside(&[2], true);
    net.pass(1_000);
    put_offline(&mut net, &["a"]);
    let (old, now) = (net.replicas[0].0.newest(), net.now());
    net.replicas[0].0.acknowledge(&old, Ack::Peers(1), now.steady + Duration::from_secs(9), now).unwrap();
    net.link(0, 2);
    net.pass(100);
    let is_for_new = |outcome: &Outcome| matches!(outcome, Outcome::Acked(receipt) if receipt.dots.last(FRESH) == 1);
    assert!(answers(&mut net, 0).iter().any(|(_, outcome)| is_for_new(outcome)));
}

#[test]
fn text_and_rights_of_both_runs_survive() {
    let mut net = Net::new(2);
    net.link(0, 1);
    net.edit(0, |shop| shop.seats().at("hall").mint(10).unwrap());
    net.edit(0, |shop| shop.letter().push("Dear "));
    net.pass(1_000);
    let image = net.replicas[0].1.clone();
    net.edit(0, |shop| shop.letter().push("Ada"));
    net.edit(0, |shop| shop.seats().at("hall").spend(2).unwrap());
    net.pass(1_000);
    net.cut(0, 1);
    net.replicas[0].1 = image;
    net.restart(0, 70);
    net.edit(0, |shop| shop.letter().push("old "));
    net.edit(0, |shop| shop.seats().at("hall").spend(3).unwrap());
    net.link(0, 1);
    net.pass(1_000);
    net.restart(0, 71);
    net.assert_equal();
    let shop = net.replicas[0].0.state();
    assert_eq!((shop.letter().to_string(), shop.seats().get("hall").unwrap().value()), ("Dear old Ada".into(), 5));
}

/// Only the edits since the last opening were issued again, so "a" was lost.
#[test]
fn edits_of_earlier_openings_are_issued_again() {
    for (has_log, is_reboot) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut net = put_back(has_log);
        put_offline(&mut net, &["a"]);
        for (fresh, tags) in [(71, &["b", "c"][..]), (72, &[]), (73, &["d"])] {
            if is_reboot {
                net.reboot(0, net.replicas[0].1.clone(), fresh)
            } else {
                net.restart(0, fresh)
            }
            put_offline(&mut net, tags);
        }
        net.link(0, 1);
        net.pass(5_000);
        assert!(has_all(&net, 1, &["a", "b", "c", "d"]) && handed_back(&net).is_empty(), "{has_log} {is_reboot}");
        assert!(net.replicas[0].1.load().unwrap().checkpoints.is_empty());
        net.restart(0, 74);
        assert!(has_all(&net, 1, &["a", "b", "c", "d"]));
    }
}

/// The copy was made offline. The lost run has sent its edit, which must not count twice.
#[test]
fn only_the_edits_since_the_roll_back_are_issued_again() {
    for (plan, is_reopened) in [(Plan::Log, false), (Plan::Log, true), (Plan::Whole, false)] {
        let mut net = Net::with(2, |_, config| Config { plan: Some(plan), ..config });
        let earn = |net: &mut Net, amount| {
            net.edit(0, |shop| shop.seats().at("hall").mint(amount).unwrap());
            net.pass(100);
        };
        earn(&mut net, 1);
        net.restart(0, 60);
        earn(&mut net, 10);
        let image = net.replicas[0].1.clone();
        if is_reopened {
            net.restart(0, 61);
        }
        earn(&mut net, 100);
        net.link(0, 1);
        net.pass(1_000);
        net.cut(0, 1);
        net.replicas[0].1 = image;
        for (fresh, amount) in [(70, 1_000), (71, 10_000)] {
            net.restart(0, fresh);
            earn(&mut net, amount);
        }
        net.link(0, 1);
        net.pass(5_000);
        net.assert_equal();
        assert_eq!(net.replicas[1].0.state().seats().get("hall").unwrap().value(), 11_111, "{plan:?} {is_reopened}");
    }
}

/// No log can tell. The peer had more dots, or had heard of an unknown opening, and the edit of the copy counted twice.
#[test]
fn a_weak_sign_moves_no_edit_of_an_earlier_opening() {
    for (lost, new) in [(100, 0), (0, 1_000)] {
        let mut net = Net::with(2, |_, config| Config { plan: Some(Plan::Whole), ..config });
        let reopen_and_earn = |net: &mut Net, fresh, amount| {
            net.restart(0, fresh);
            net.edit(0, |shop| shop.items().entry("milk").add(amount));
            net.pass(100);
        };
        reopen_and_earn(&mut net, 60, 10);
        let image = net.replicas[0].1.clone();
        reopen_and_earn(&mut net, 61, lost);
        net.link(0, 1);
        net.pass(1_000);
        net.cut(0, 1);
        net.replicas[0].1 = image;
        reopen_and_earn(&mut net, 70, new);
        net.link(0, 1);
        net.pass(15_000);
        assert_eq!(net.replicas[0].0.state().items().get("milk").unwrap().value(), (10 + lost + new).into());
    }
}

/// The operator was wrong to vouch for the disk. The edit under that id was only handed back.
#[test]
fn edits_under_a_former_id_that_was_taken_back_are_issued_again() {
    let mut net = put_back(true);
    net.reboot(0, net.replicas[0].1.clone(), 71);
    let now = net.now();
    net.replicas[0].0.take_former_id(now);
    put_offline(&mut net, &["a"]);
    net.link(0, 1);
    net.pass(1_000);
    assert!(has_all(&net, 1, &["a"]) && was_reissued(&net));
}

/// After the reboot, a temporary id has typed into the text of the clashing edits.
#[test]
fn text_of_a_later_id_moves_with_the_text_that_it_stands_in() {
    let mut net = put_back(true);
    net.edit(0, |shop| shop.letter().push("Dear Ada"));
    net.pass(100);
    net.reboot(0, net.replicas[0].1.clone(), 71);
    net.edit(0, |shop| shop.letter().insert(5, "old "));
    net.link(0, 1);
    net.pass(5_000);
    net.edit(0, |shop| shop.letter().insert(9, "friend "));
    net.pass(1_000);
    assert!(has_all(&net, 1, &[]));
    assert_eq!(net.replicas[1].0.state().letter().to_string(), "Dear old friend Ada");
}

/// The peer has no log, and remembers only an opening that began after the copy was made.
fn put_back_and_opened_twice() -> Net {
    let mut net = Net::with(2, |_, config| Config { plan: Some(Plan::Whole), ..config });
    let image = net.replicas[0].1.clone();
    net.restart(0, 60);
    put_offline(&mut net, &["lost", "lost too"]);
    net.link(0, 1);
    net.pass(1_000);
    net.cut(0, 1);
    net.replicas[0].1 = image;
    for (fresh, tag) in [(70, "a"), (71, "b")] {
        net.restart(0, fresh);
        put_offline(&mut net, &[tag]);
    }
    net
}

#[test]
fn another_entry_shows_in_which_opening_the_clash_begins() {
    let mut net = put_back_and_opened_twice();
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!((handed_back(&net).len(), net.replicas[1].0.state().tags().len()), (0, 4));
}

#[test]
fn edits_that_may_have_been_in_the_copy_are_handed_back() {
    let mut net = put_back_and_opened_twice();
    net.edit(1, |shop| _ = shop.tags().remove("lost"));
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(handed_back(&net), ["a"]);
    assert!(["b", "lost too"].iter().all(|tag| net.replicas[1].0.state().tags().contains(*tag)));
}

/// The proposal left at once, so the edit that it builds on could not move any more.
#[test]
fn a_commit_waits_until_a_peer_has_said_what_it_has() {
    let mut net = put_back(true);
    net.pass(100);
    let voters = Voters::new([id(1)]).ok();
    (0..2).for_each(|at| net.set_voters(at, voters.clone()));
    put_offline(&mut net, &["a"]);
    let propose = |net: &mut Net| {
        let now = net.now();
        let by = now.steady + Duration::from_secs(9);
        net.replicas[0].0.propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert("b"))).unwrap().unwrap();
    };
    propose(&mut net);
    net.link(0, 1);
    net.pass(1_000);
    assert_matches!(answers(&mut net, 0)[..], [(_, Outcome::Passed)]);
    propose(&mut net);
    net.pass(1_000);
    assert!(has_all(&net, 1, &["a", "b"]));
}

/// Only the edits of the former id were watched, so the clash under the fresh one was not reported.
#[test]
fn unshown_edits_of_two_ids_are_both_watched() {
    let mut net = Net::new(2);
    put_offline(&mut net, &["old"]);
    net.reboot(0, net.replicas[0].1.clone(), 70);
    let image = net.replicas[0].1.clone();
    put_offline(&mut net, &["lost"]);
    net.link(0, 1);
    net.pass(1_000);
    net.cut(0, 1);
    net.replicas[0].1 = image;
    net.restart(0, 71);
    put_offline(&mut net, &["new"]);
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(handed_back(&net), ["old"]);
    assert!(["old", "lost", "new"].iter().all(|tag| net.replicas[1].0.state().tags().contains(*tag)));
}

/// The peer has introduced itself, and its summary is still on its way.
#[test]
fn no_edit_is_pushed_before_the_peer_has_said_what_it_has() {
    let mut net = put_back(true);
    net.delay_ms = 100;
    net.link(0, 1);
    net.pass(110);
    put(&mut net, 0, "a");
    net.pass(3_000);
    assert_saved(&net, 1, &["a"]);
}

/// The removal took "a" out before the peer's summary came.
#[test]
fn a_removal_that_overtakes_the_summary_waits_for_the_proof() {
    let mut net = put_back(true);
    put_offline(&mut net, &["a"]);
    let mut stranger = net.stranger(0, 90);
    let own = Own { replica: ReplicaId::from_u128(90), first: 1, last: 1 };
    let delta = Delta::retiring(own.to_dot_set(), Dot::new(id(0), 2).into_iter().collect());
    let (after, time) = (DotSet::new(), Timestamp::new(net.now().wall.0, 0));
    let record = Record { own, after, time, payload: Payload::Edit(delta), extensions: Vec::new() };
    let push = Message::Push(vec![record.into()]);
    net.say(&mut stranger, push.clone());
    assert!(net.replicas[0].0.state().tags().contains("a"));
    net.pass(10_000);
    net.say(&mut stranger, push);
    assert_eq!(handed_back(&net), ["a"]);
}

/// The edits were only handed back, and the import removed "a".
#[test]
fn a_parcel_or_a_request_saves_the_edits_too() {
    let (ask, tell) = (true, false);
    // Replica 2 remembers no opening, so only its record tells.
    for (peer, has_log, first) in
        [(1, false, None), (1, false, Some(ask)), (1, false, Some(tell)), (2, true, Some(ask))]
    {
        let mut net = put_back_beside(&[2], has_log);
        net.pass(1_000);
        put_offline(&mut net, &["a", "b"]);
        let now = net.now();
        let carry = |net: &mut Net, from: usize, to: usize| {
            let (request, _) = net.replicas[to].0.export_request(now).unwrap();
            let (parcel, _) = net.replicas[from].0.export(&request, now).unwrap();
            net.replicas[to].0.import(&parcel, now).unwrap();
            net.drain();
        };
        match first {
            Some(true) => carry(&mut net, peer, 0),
            Some(false) => carry(&mut net, 0, peer),
            None => {
                let (parcel, _) = net.replicas[peer].0.export_all(now).unwrap();
                net.replicas[0].0.import(&parcel, now).unwrap();
            }
        }
        carry(&mut net, 0, peer);
        carry(&mut net, peer, 0);
        assert!(has_all(&net, peer, &["a", "b"]) && handed_back(&net).is_empty(), "{peer} {first:?}");
    }
}

/// Replica 2 cannot know, and takes the edit. Replica 1 could have got the dot from there, so only its record tells.
#[test]
fn a_second_peer_that_knows_more_costs_the_id() {
    let mut net = put_back(true);
    put_offline(&mut net, &["a", "b"]);
    net.link(0, 2);
    net.pass(1_000);
    assert!(!lost_identity(&net));
    net.link(0, 1);
    net.pass(1_000);
    assert!(lost_identity(&net));
}

#[test]
fn edits_that_were_shown_raise_no_alarm_after_a_crash() {
    for way in ["link", "parcel", "hint"] {
        let mut net = Net::new(2);
        put_offline(&mut net, &["a"]);
        net.restart(0, 70);
        let now = net.now();
        match way {
            "link" => net.link(0, 1),
            "parcel" => {
                let (parcel, _) = net.replicas[0].0.export_all(now).unwrap();
                net.replicas[1].0.import(&parcel, now).unwrap();
            }
            _ => {
                net.replicas.iter_mut().for_each(|(replica, _)| replica.peer_up(PeerId(99), LinkKind::Hint, now));
                put_offline(&mut net, &["b"]);
                net.replicas[1].0.handle_message(PeerId(99), &net.heard[0][0], now).unwrap();
            }
        }
        net.drain();
        net.restart(0, 71);
        net.link(0, 1);
        net.pass(1_000);
        assert!(handed_back(&net).is_empty() && !lost_identity(&net), "{way}");
        assert_eq!(net.replicas[0].0.id(), id(0));
    }
}
