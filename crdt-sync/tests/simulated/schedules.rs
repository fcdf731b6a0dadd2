//! Random schedules: whatever happens to disks, links and clocks, every promise is kept.
//!
//! `SIM_RUNS`, `SIM_SEED` and `SIM_STEPS` override how many schedules there are, where they start and how long they are;
//! with `SIM_RUNS=1` a seed that a failing schedule printed is run again.

use crdt_core::OrSet;
use crdt_core::laws::{Enrolled, StoreOp};
use crdt_sync::internal::sim::{Household, survey};
use crdt_sync::sim::{Plan, Profile, Schedule, Tally, check, run};
use crdt_sync::{Durability, Mode};
use crdt_test_cases::few_or_full;

use crate::stored::{self, Stored};

/// Of these, most are of a struct with something of everything.
const RUNS: u64 = 1_000;

/// A seed from here on is one of a set alone.
const OF_SETS: u64 = 1 << 63;

fn share<S: Enrolled>(plan: &Plan, percent: u64, offset: u64) -> Tally {
    let runs = (plan.runs * percent).div_ceil(100);
    check::<S>(&Plan { runs, seed: plan.seed | offset, ..plan.clone() })
}

#[test]
fn no_schedule_breaks_a_promise() {
    let plan = Plan::from_environment(few_or_full(40, RUNS));
    // A seed as a failing schedule prints it says itself what it is of.
    let tally = match (plan.runs, plan.seed < OF_SETS) {
        (1, true) => share::<Household>(&plan, 100, 0),
        (1, false) => share::<OrSet<u8>>(&plan, 100, 0),
        (_, true) => {
            let mut tally = share::<Household>(&plan, 75, 0);
            tally.add(&share::<OrSet<u8>>(&plan, 25, OF_SETS));
            tally
        }
        (_, false) => panic!("SIM_SEED must be below 2^63, where the seeds of sets begin"),
    };
    eprintln!("seeds from {}:\n{tally}", plan.seed);
    if tally.runs >= 5_000 {
        tally.check_floors().unwrap_or_else(|missed| panic!("{missed}"));
    }
}

/// Clients move between three to seven replicas in every schedule.
fn roaming(profile: &mut Profile) {
    // The profile has drawn two to five replicas, and whether machines stop, with even odds.
    profile.replicas += 1 + usize::from(profile.machines_stop);
    (profile.clients, profile.voters) = (5, profile.voters.max(3));
    profile.lagging_voter = profile.flush_ms <= 5 && !profile.apart;
    (profile.config.mode, profile.config.durability) = (Mode::Causal, Durability::Strict);
}

#[test]
fn sessions_and_slots_keep_their_promises_while_clients_roam() {
    let plan = Plan { adjust: roaming, ..Plan::from_environment(few_or_full(5, RUNS / 5)) };
    let tally = check::<Household>(&plan);
    let Tally { runs, moves, waits, refusals, disk_waits, contended, passed, undecided, behind, .. } = tally;
    eprintln!("{runs} runs: {moves} moves, {waits} waits, {refusals} refusals, {disk_waits} reads waited for the disk");
    eprintln!("reads: {} of {} were also held against the disks", tally.judged_reads, tally.client_reads);
    eprintln!("commits: {contended} contended, {passed} passed, {undecided} undecided, {behind} at a voter behind");
    let met = [moves, waits, refusals, disk_waits, contended, passed, undecided, behind];
    assert!(runs < 1_000 || met.iter().all(|count| *count >= runs / 10), "the runs met too little");
    assert!(runs < 1_000 || 2 * tally.judged_reads > tally.client_reads, "the oracle was in doubt too often");
}

/// Each of these broke a promise once, among hundreds of thousands that did not.
fn stay_green<S: Enrolled>(schedules: Vec<Stored<StoreOp<S>>>) {
    for (story, schedule) in schedules {
        run::<S>(&schedule).unwrap_or_else(|violation| panic!("{story}, seed {}: {violation}", schedule.seed));
    }
}

#[test]
fn rare_schedules_stay_green() {
    stay_green::<Household>(stored::of_servers());
}

#[test]
fn rare_schedules_of_tabs_stay_green() {
    stay_green::<OrSet<u8>>(stored::of_tabs());
}

#[test]
fn rare_schedules_of_roaming_clients_stay_green() {
    stay_green::<Household>(stored::of_roaming_clients());
}

#[test]
fn the_same_schedule_puts_out_the_same_bytes() {
    let plan = Plan::from_environment(0);
    for seed in 0..few_or_full(8, 40) {
        let schedule = Schedule::draw(seed, &plan);
        let (once, again) = (run::<Household>(&schedule), run::<Household>(&schedule));
        assert_eq!(once, again, "seed {seed}");
        let other = Schedule { seed: seed + 1_000_000, ..schedule };
        let same = run::<Household>(&other).map(|outcome| outcome.transcript) == once.map(|outcome| outcome.transcript);
        assert!(!same, "seed {seed} and another one gave the same run: the sum sees nothing");
    }
}

#[test]
fn a_schedule_for_a_calm_day_meets_no_fault() {
    let plan = Plan { adjust: |profile| *profile = Profile::calm(3), ..Plan::from_environment(0) };
    let schedule = Schedule { steps: Vec::new(), ..Schedule::draw(1, &plan) };
    let outcome = run::<Household>(&schedule).unwrap();
    assert_eq!((outcome.tally.crashes, outcome.tally.lost, outcome.tally.breaks), (0, 0, 0));
}

/// For whoever works on the machine: `cargo test -p crdt-sync --test simulated survey -- --ignored --nocapture`.
#[test]
#[ignore = "a report for debugging"]
fn survey_of_all_that_is_broken() {
    let plan = Plan { shrink_for: std::time::Duration::from_secs(5), ..Plan::from_environment(500) };
    let roaming = Plan { adjust: roaming, runs: plan.runs / 4, ..plan.clone() };
    for (check, (count, found)) in survey::<Household>(&plan).into_iter().chain(survey::<Household>(&roaming)) {
        eprintln!("=== {check:?}: {count} times\n{found}\n");
    }
}
