//! A disk is put back, and nothing on its machine shows it. The replica is edited before it meets a peer.

use crdt_sync::Mode;
use crdt_sync::internal::sim::{Fault, Household, HouseholdOp, Marker};
use crdt_sync::sans_io::LinkKind;
use crdt_sync::sim::{Check, Plan, Profile, Schedule, Step, Tally, run};
use crdt_test_cases::few_or_full;

use crate::{earn, put, take_out};

/// The edits of a random schedule, all at one replica.
fn edits(seed: u64, node: usize, count: u64) -> Vec<Step<HouseholdOp>> {
    let steps = (0..).flat_map(|more| Schedule::draw(seed * 1_000 + more, &Plan::from_environment(0)).steps);
    let edit = |step| if let Step::Edit(_, op) = step { Some(Step::Edit(node, op)) } else { None };
    steps.filter_map(edit).take(count as usize).collect()
}

/// Replica 0 is put back to the image that `Backup` made, and makes these edits without a link.
fn put_back(replicas: usize, offline: Vec<Step<HouseholdOp>>) -> Vec<Step<HouseholdOp>> {
    let cuts = (1..replicas).map(|other| Step::Cut(0, other));
    cuts.chain([Step::Restore(0, Marker::Matches)]).chain(offline).collect()
}

/// All peers have the lost edits. The image is made at any instant: before, in or after a flush, a push or a repair.
pub(crate) fn known_to_all(seed: u64) -> Schedule<HouseholdOp> {
    let mut profile = Profile::calm(2 + (seed % 2) as usize);
    profile.links = vec![[LinkKind::Stream, LinkKind::Datagram][(seed / 2 % 2) as usize]];
    profile.config.mode = [Mode::Causal, Mode::Immediate][(seed / 4 % 2) as usize];
    let steps = [
        vec![Step::Wait(200), Step::Edit(0, earn(5)), Step::Edit(1, put(9)), Step::Wait(200)],
        edits(4 * seed, 0, 3),
        vec![Step::Wait(seed % 13), Step::Backup(0), Step::Edit(0, earn(1))],
        edits(4 * seed + 1, 0, seed % 5),
        vec![Step::Wait(1_000)],
        edits(4 * seed + 2, 1, 2),
        put_back(profile.replicas, edits(4 * seed + 3, 0, seed % 7)),
        vec![Step::Edit(0, earn(2)), Step::Edit(0, take_out(9)), Step::Wait(seed % 11), Step::Heal],
    ];
    Schedule { seed, profile, steps: steps.concat() }
}

fn tally(schedule: &Schedule<HouseholdOp>) -> Tally {
    run::<Household>(schedule).unwrap_or_else(|violation| panic!("seed {}: {violation}", schedule.seed)).tally
}

fn with(fault: Fault, mut schedule: Schedule<HouseholdOp>) -> Option<Check> {
    schedule.profile.config.faults = fault.into();
    run::<Household>(&schedule).err().map(|violation| violation.check)
}

#[test]
fn no_edit_is_lost_if_the_first_peer_has_the_lost_ones() {
    let plan = Plan::from_environment(few_or_full(10, 300));
    let stored = crate::stored::of_known_roll_backs().into_iter().map(|(_, schedule)| schedule);
    for schedule in (plan.seed..plan.seed + plan.runs).map(known_to_all).chain(stored) {
        let (Tally { saved, tainted, .. }, seed) = (tally(&schedule), schedule.seed);
        assert_eq!((saved, tainted), (1, 0), "seed {seed}");
    }
}

/// The replica is restarted between its offline edits, up to three times. In a third of the runs its machine restarts, too.
#[test]
fn no_edit_is_lost_if_the_store_is_opened_again_before_it_meets_a_peer() {
    let reopened = |seed: u64| {
        let mut schedule = known_to_all(seed);
        // A machine stops with every second stop of its replica. That must not be the roll-back, which it would reveal.
        schedule.profile.machines_stop = seed % 3 == 2;
        schedule.steps.splice(..0, [Step::Wait(500), Step::Crash(0, 0), Step::Restart(0), Step::Wait(20_000)]);
        let stop = if seed % 5 < 2 { Step::Close(0) } else { Step::Crash(0, 0) };
        for round in 0..=seed % 3 {
            let again = [vec![Step::Wait(50), stop.clone(), Step::Restart(0)], edits(9 * seed + round, 0, seed % 4)];
            let heal = schedule.steps.len() - 1;
            schedule.steps.splice(heal..heal, again.concat());
        }
        schedule
    };
    let plan = Plan::from_environment(few_or_full(10, 300));
    for seed in plan.seed..plan.seed + plan.runs {
        let Tally { saved, tainted, .. } = tally(&reopened(seed));
        assert_eq!((saved, tainted), (1, 0), "seed {seed}");
    }
    let mut forgetful = reopened(0);
    forgetful.profile.config.faults = Fault::CheckpointsForgotten.into();
    assert_eq!(tally(&forgetful).tainted, 1);
}

fn amid_trouble(seed: u64, plan: &Plan) -> Schedule<HouseholdOp> {
    let mut schedule = Schedule::draw(seed, plan);
    schedule.profile.machines_stop = false;
    let (len, replicas) = (schedule.steps.len(), schedule.profile.replicas);
    let at = seed as usize % (len + 1);
    let lost = [edits(2 * seed, 0, 1 + seed % 3), vec![Step::Wait(seed % 400)]].concat();
    let mut offline = edits(2 * seed + 1, 0, 1 + seed % 4);
    if seed % 5 == 4 {
        offline.splice(1..1, [Step::Wait(50), Step::Crash(0, 0), Step::Restart(0)]);
    }
    let back = [lost, put_back(replicas, offline), vec![Step::Heal]].concat();
    schedule.steps.splice(at..at, back);
    schedule.steps.insert(at - (seed as usize / 7 % 4).min(at), Step::Backup(0));
    schedule
}

/// The same in the middle of any other trouble. An edit that a peer without the lost ones has taken can't move any more.
/// Then the clash has to be reported.
#[test]
fn a_roll_back_in_a_random_schedule_breaks_no_promise() {
    let (plan, mut all) = (Plan::from_environment(few_or_full(10, 600)), Tally::default());
    for schedule in (plan.seed..plan.seed + plan.runs).map(|seed| amid_trouble(seed, &plan)) {
        all.add(&tally(&schedule));
    }
    eprintln!("{} runs: {} saved, {} with a dot made twice", all.runs, all.saved, all.tainted);
    assert!(all.saved >= plan.runs / 20, "the runs met too little");
}

#[test]
fn the_stored_roll_backs_break_no_promise() {
    for (story, schedule) in crate::stored::of_roll_backs() {
        run::<Household>(&schedule).unwrap_or_else(|violation| panic!("{story}: {violation}"));
    }
}

/// No disk was put back. The peer has the offline edit from a copy of the store, and it must not count twice.
#[test]
fn edits_that_a_copy_has_shown_are_not_issued_again() {
    let profile = Profile::calm(3);
    let apart = [Step::Wait(200), Step::Cut(0, 1), Step::Cut(0, 2), Step::Close(0), Step::Restart(0)];
    let copied = [Step::Edit(0, earn(2)), Step::Wait(100), Step::Clone(2, 0, Marker::Gone), Step::Wait(2_000)];
    let schedule = Schedule { seed: 1, profile, steps: [&apart[..], &copied, &[Step::Heal]].concat() };
    assert_eq!(tally(&schedule).reissues, 0);
    assert_eq!(with(Fault::ReissuedWithoutProof, schedule), Some(Check::OneDotOneEdit));
}
