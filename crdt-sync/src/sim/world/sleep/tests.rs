//! `SIM_RUNS` and `SIM_SEED` choose other schedules.

use crate::sim::{Household, Plan, Profile, Schedule, Sleeps, Step, Violation, World};
use crate::terms::LinkKind;

/// Only replicas whose links are all streams sleep.
fn streams(profile: &mut Profile) {
    (profile.links, profile.engine) = (vec![LinkKind::Stream], false);
    profile.voters = profile.voters.min(1);
}

fn run(seed: u64, plan: &Plan) -> Result<Sleeps, Violation> {
    let schedule = Schedule::draw(seed, plan);
    let mut world = World::<Household>::new(schedule.profile, seed)?;
    world.let_sleep([5, 30, 100][seed as usize % 3], seed);
    schedule.steps.iter().try_for_each(|step| world.take(step))?;
    world.calm()?;
    world.take(&Step::Wait(60_000))?;
    world.wake_all()?;
    // Waking takes no time, so they have become equal in spite of their sleep.
    let received = |node| world.replica(node).map(|replica| replica.received());
    let is_equal = (1..world.nodes.len()).all(|node| received(node) == received(0));
    assert!(is_equal || world.oracle.tainted, "seed {seed}: sleepers still differ a minute after the last fault");
    world.settle()?;
    Ok(world.sleeps())
}

#[test]
fn no_schedule_breaks_a_promise_while_replicas_sleep_at_any_moment() {
    let plan = Plan { adjust: streams, ..Plan::from_environment(300) };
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
