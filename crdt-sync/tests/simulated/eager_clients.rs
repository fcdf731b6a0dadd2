//! Random schedules in which one end of each stream opens the first repair right behind its introduction.

use crdt_sync::internal::sim::{Household, World};
use crdt_sync::sans_io::LinkKind;
use crdt_sync::sim::{Plan, Profile, Schedule};
use crdt_test_cases::few_or_full;

fn on_streams(profile: &mut Profile) {
    profile.links = vec![LinkKind::Stream];
}

#[test]
fn clients_that_repair_at_once_break_no_promise() {
    let plan = Plan { adjust: on_streams, ..Plan::from_environment(few_or_full(5, 150)) };
    for seed in plan.seed..plan.seed + plan.runs {
        let Schedule { profile, steps, .. } = Schedule::draw(seed, &plan);
        let mut world = World::<Household>::new(profile, seed).unwrap();
        world.let_clients_repair_at_once();

        let played = steps.iter().try_for_each(|step| world.take(step));
        played.and_then(|()| world.settle()).unwrap_or_else(|violation| panic!("SIM_SEED={seed}: {violation}"));
    }
}
