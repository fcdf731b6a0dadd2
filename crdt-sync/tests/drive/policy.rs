//! Rules that choose a consistency: which are refused, and what calls get under the others.

use std::assert_matches;

use crdt_sync::consistency::LevelError;
use crdt_sync::drive::policy::{
    Adapt, CutOff, Flaw, Pattern, Policies, Policy, PolicyError, PolicyWriteError, Rules, Sla, Write, on,
};
use crdt_sync::drive::{AckError, ReadError, Session, WriteError};
use crdt_sync::internal::sim::Chance;
use crdt_sync::{Ack, Level};

use super::levels::{listen, voter};
use super::*;

const SOON: Duration = Duration::from_millis(30);
const LONG: Duration = Duration::from_mins(1);
const ADAPT: Adapt = Adapt { above: 0.8, below: 0.5, dwell: LONG };

fn only(policy: Policy) -> Rules {
    Policies::builder().otherwise(policy)
}

fn flaw(rules: Rules, node: &Node<Names>) -> Option<(usize, Flaw)> {
    match rules.build(node) {
        Err(PolicyError::Rule { number, flaw, .. }) => Some((number, flaw)),
        _ => None,
    }
}

fn insert(session: &mut Session<Names>, policies: &Policies, within: Duration) -> Result<Write, PolicyWriteError<()>> {
    let written = session.with(policies.of("any")).write(within, |set| Ok(set.insert("milk"))).wait();
    written.map(|written| written.achieved)
}

fn counts(policies: &Policies) -> [u64; 4] {
    let report = &policies.report()[0];
    [report.met, report.late, report.weaker, report.failed]
}

#[test]
fn impossible_policies_are_refused() {
    let (voter, alone, quorum) = (voter(1), node(), || Policy::new(Level::quorum()));
    let ladder = || quorum().or(Level::eventual());
    for (policy, expected) in [
        (ladder().floor(Level::quorum()), Flaw::BelowFloor),
        (quorum().or(Level::session()).floor(Level::session()), Flaw::BelowFloor),
        (quorum().or(Level::linearizable()), Flaw::NoWeaker),
        (quorum().cut_off(CutOff::Answer), Flaw::CannotAnswer),
        (Policy::pa_ec().write(Write::Commit), Flaw::CannotAnswer),
        (Policy::new(Level::linearizable()), Flaw::EditedBy(1)),
        (ladder().adapt(ADAPT), Flaw::Adapt),
        (ladder().floor(Level::eventual()).adapt(Adapt { below: f64::NAN, ..ADAPT }), Flaw::Adapt),
        (quorum().sla(Sla { within: SOON, percent: 101.0 }), Flaw::Sla),
    ] {
        assert_eq!(flaw(only(policy), &voter), Some((1, expected)));
    }
    for policy in [quorum(), Policy::pc_el(), Policy::pa_el().write(Write::Acked(Ack::All))] {
        assert_eq!(flaw(only(policy), &alone), Some((1, Flaw::Level(LevelError::NoVoters))));
    }
    let first = |pattern| Policies::builder().rule(pattern, Policy::pa_el());
    let mixed = first(on("bank.fees").writes().by("clerk")).otherwise(Policy::pc_ec());
    assert_eq!(flaw(mixed, &voter), Some((2, Flaw::EditedBy(1))));
    assert_eq!(flaw(first(on("fees")).otherwise(Policy::pc_ec()), &voter), None);
    assert_eq!(flaw(first(on("a*b")), &voter), Some((1, Flaw::Name)));
    assert_eq!(first(on("*").reads()).build(&voter).err(), Some(PolicyError::Incomplete));
}

/// A pattern, and the calls that it matches of all with five names, both operations and three users.
fn draw_pattern(chance: &mut Chance) -> (Pattern, Vec<String>) {
    let (data, names) =
        chance.pick(&[("a", "a"), ("ab", "ab"), ("ab*", "ab abc"), ("a*", "a ab abc ac"), ("*", "a ab abc ac z")]);
    let (pattern, kinds) = chance.pick(&[(on(data), "rw"), (on(data).reads(), "r"), (on(data).writes(), "w")]);
    let (pattern, users) =
        chance.pick(&[(pattern.clone(), "xy-"), (pattern.clone().by("x"), "x"), (pattern.by("y"), "y")]);
    let mut calls = Vec::new();
    for (name, kind) in names.split(' ').flat_map(|name| kinds.chars().map(move |kind| (name, kind))) {
        calls.extend(users.chars().map(|user| format!("{name} {kind} {user}")));
    }
    (pattern, calls)
}

#[test]
fn a_rule_is_refused_as_shadowed_exactly_if_no_call_reaches_it() {
    let (node, mut chance, mut shadowed) = (node(), Chance::new(3), 0);
    for _ in 0..1_000 {
        let (mut rules, mut taken, mut expected) = (Policies::builder(), Vec::new(), None);
        for number in 1..=4 {
            let (pattern, calls) = draw_pattern(&mut chance);
            expected = expected.or(calls.iter().all(|call| taken.contains(call)).then_some(number));
            taken.extend(calls);
            rules = rules.rule(pattern, Policy::pa_el());
        }
        assert_eq!(flaw(rules.clone(), &node).map(|(number, _)| number), expected, "{rules:?}");
        shadowed += u32::from(expected.is_some());
    }
    assert!((200..800).contains(&shadowed), "{shadowed}");
}

#[test]
fn a_file_says_the_same_as_code_and_its_mistakes_have_a_line() {
    let text = "[[rule]]\ndata = 'a*'\nonly = 'reads'\nuser = 'x'\nread = ['bounded 30ms + session', 'session']\n\
        floor = 'monotonic_reads'\nwrite = 'peers 2'\ncut_off = 'answer'\nsla = { within = '30ms', percent = 99 }\n\
        adapt = { above = 0.8, below = 0.5, dwell = '60s' }";
    let policy = Policy::new(Level::bounded(SOON).and(Level::session()))
        .or(Level::session())
        .floor(Level::monotonic_reads())
        .write(Write::Acked(Ack::Peers(2)))
        .cut_off(CutOff::Answer)
        .sla(Sla { within: SOON, percent: 99.0 })
        .adapt(ADAPT);
    assert_eq!(Rules::parse(text), Ok(Policies::builder().rule(on("a*").reads().by("x"), policy)));
    let levels = "'bounded 30ms + session', 'session'";
    for (right, wrong, line) in [("user", "users", 4), ("bounded", "bound", 5), (levels, "", 5), ("60s", "-1s", 10)] {
        let error = Rules::parse(&text.replace(right, wrong)).unwrap_err().to_string();
        assert!(error.contains(&format!("line {line},")) && error.contains("expected"), "{error}");
    }
}

#[test]
fn the_four_classes_do_at_once_what_they_say_when_cut_off_and_get_all_when_linked() {
    let (one, two, start) = (voter(1), voter(2), Instant::now());
    let mut session = one.session().unwrap();
    let all = [Policy::pc_ec(), Policy::pc_el(), Policy::pa_ec(), Policy::pa_el()]
        .map(|policy| only(policy).build(&one).unwrap());
    let mut try_out = |policies: &Policies| {
        let written = insert(&mut session, policies, LONG).ok();
        let read = session.with(policies.of("any")).read(LONG, |_| ()).wait();
        (written, read.ok().map(|read| read.achieved.quorum.len()), one.read(OrSet::len))
    };
    let (refused, local) = ((None, None, 0), (Some(Write::Stored), Some(0), 1));
    assert_eq!(all.each_ref().map(&mut try_out), [refused, refused, local, local]);
    assert!(start.elapsed() < LONG / 2);

    let (_listening, address) = listen(&one);
    let _link = blocking::connect(&two, address).unwrap();
    soon(|| one.health().is_well());
    let [committed, acked] = [Write::Commit, Write::Acked(Ack::Majority)].map(|write| (Some(write), Some(2), 1));
    assert_eq!(all.each_ref().map(&mut try_out), [committed, local, acked, local]);
    assert_eq!(all.each_ref().map(counts), [[2, 0, 0, 2], [2, 0, 0, 2], [2, 0, 2, 0], [4, 0, 0, 0]]);

    // The third voter is missing. Only a policy that says so takes less.
    let by_all = |cut_off| only(Policy::pa_el().write(Write::Acked(Ack::All)).cut_off(cut_off)).build(&one).unwrap();
    assert_eq!(insert(&mut session, &by_all(CutOff::Answer), SOON).unwrap(), Write::Stored);
    let unknown = insert(&mut session, &by_all(CutOff::Wait), SOON);
    assert_matches!(unknown, Err(PolicyWriteError::Ack(AckError::Unknown { .. })));
    // A fallback that asks others gets time for that.
    let chain = only(Policy::new(Level::bounded(LONG)).or(Level::quorum())).build(&one).unwrap();
    soon(|| session.with(chain.of("any")).read(10 * SOON, |_| ()).wait().is_ok());
}

#[test]
fn the_policy_decides_whether_a_client_that_has_moved_waits() {
    let (here, there) = (node(), node());
    let [quick, sure] =
        [Level::eventual(), Level::session()].map(|level| only(Policy::new(level)).build(&here).unwrap());
    let mut session = here.session().unwrap();
    insert(&mut session, &quick, LONG).unwrap();
    let mut session = there.resume(session.token().wait().unwrap()).unwrap();
    let read = session.with(quick.of("any")).read(LONG, OrSet::len).wait().unwrap();
    assert!(!read.achieved.guarantees.read_your_writes);
    insert(&mut session, &quick, LONG).unwrap();
    assert_matches!(session.with(sure.of("any")).read(SOON, OrSet::len).wait(), Err(ReadError::NotYet { .. }));
    assert_matches!(insert(&mut session, &sure, SOON), Err(PolicyWriteError::Edit(WriteError::NotYet { .. })));
}

#[test]
fn under_load_the_reads_of_one_rule_skip_a_level_and_miss_their_sla() {
    let (node, start) = (voter(1), Instant::now());
    let policy = Policy::new(Level::quorum()).or(Level::eventual()).floor(Level::eventual());
    let policy = policy.adapt(ADAPT).sla(Sla { within: LONG, percent: 50.0 });
    let policies =
        Policies::builder().rule(on("*").by("guest"), policy).otherwise(Policy::pa_el()).build(&node).unwrap();
    let levels_tried = || {
        let mut runs = 0;
        node.session().unwrap().with(policies.of("any").by("guest")).read(SOON, |_| runs += 1).wait().unwrap();
        runs
    };
    assert!(policies.report()[0].keeps_sla);
    for (load, after, tried) in [(0.9, Duration::ZERO, 1), (0.1, SOON, 1), (0.1, LONG, 2)] {
        policies.note_load(load, start + after);
        assert_eq!(levels_tried(), tried);
    }
    assert_eq!((counts(&policies), policies.report()[0].keeps_sla), ([0, 0, 3, 0], false));
}
