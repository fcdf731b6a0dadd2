//! Runs random schedules in which replicas fall asleep. `SIM_RUNS` and `SIM_SEED` choose other schedules.

use crdt_core::clocks::DotSet;
use crdt_test_cases::few_or_full;

use super::Sleeps;
use crate::primitives::LinkKind;
use crate::sim::sample::Household;
use crate::sim::world::World;
use crate::sim::{Plan, Profile, Schedule, Step, Violation};

/// Adjusts a profile so that its replicas can sleep: all links are streams, there is no engine, and at most one votes.
fn streams(profile: &mut Profile) {
    profile.links = vec![LinkKind::Stream];
    profile.engine = false;
    profile.voters = profile.voters.min(1);
}

/// Returns the received dots of each replica. Those of a sleeper are read from its disk, as waking would start a
/// repair.
fn received(world: &mut World<Household>) -> Vec<DotSet> {
    let nodes = world.nodes.iter_mut();
    nodes
        .map(|node| node.replica.as_ref().map_or_else(|| node.disk.load().received, |it| it.received().clone()))
        .collect()
}

/// Runs the schedule of this seed with sleepers, and checks that they converge after the faults end without being woken
/// for it. Returns what the sleepers have met.
fn run(seed: u64, plan: &Plan) -> Result<Sleeps, Violation> {
    let schedule = Schedule::draw(seed, plan);
    let mut world = World::<Household>::new(schedule.profile, seed)?;
    world.let_sleep([5, 30, 100][seed as usize % 3], seed);
    schedule.steps.iter().try_for_each(|step| world.take(step))?;
    world.calm()?;
    world.take(&Step::Wait(60_000))?;
    // A timer may just have made an edit, which gets the time to travel.
    let before = received(&mut world);
    world.take(&Step::Wait(1_000))?;
    let is_equal = received(&mut world).iter().all(|now| before.iter().all(|any| any.is_subset(now)));
    assert!(is_equal || world.oracle.tainted, "seed {seed}: sleepers still differ a minute after the last fault");
    world.settle()?;
    Ok(world.sleepers.met)
}

#[test]
fn no_schedule_breaks_a_promise_while_replicas_sleep_at_any_moment() {
    let plan = Plan { adjust: streams, ..Plan::from_environment(few_or_full(10, 300)) };
    let mut sums = [0; 4];
    for seed in plan.seed..plan.seed + plan.runs {
        let met = run(seed, &plan).unwrap_or_else(|violation| panic!("SIM_RUNS=1 SIM_SEED={seed}: {violation}"));
        let counts = [met.begun, met.frames_handled, met.frames_deferred, met.links_lost];
        sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
    }
    eprintln!("{} runs: sleeps, frames handled in sleep, frames deferred, links lost: {sums:?}", plan.runs);
    let floors = [500, 100, 50, 3].map(|in_hundred| plan.runs / 100 * in_hundred);
    assert!(sums.iter().zip(floors).all(|(sum, floor)| *sum >= floor), "{sums:?} lie below {floors:?}");
}
