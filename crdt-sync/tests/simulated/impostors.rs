//! Three voters and two honest writers, among clients that speak for the voters.

use crdt_sync::internal::sim::{Chance, Household, World};
use crdt_sync::sim::{Plan, Profile, Schedule, Step, Topology};
use crdt_sync::{Durability, Mode};
use crdt_test_cases::few_or_full;

fn with_voters(profile: &mut Profile) {
    (profile.replicas, profile.voters, profile.clients, profile.tabs) = (5, 3, 2, 0);
    (profile.topology, profile.config.mode, profile.config.durability) =
        (Topology::Mesh, Mode::Causal, Durability::Strict);
}

#[test]
fn clients_that_claim_more_than_their_rank_break_no_promise() {
    let plan = Plan { adjust: with_voters, ..Plan::from_environment(few_or_full(5, 100)) };
    let mut claims = 0;
    for seed in plan.seed..plan.seed + plan.runs {
        let (Schedule { profile, mut steps, .. }, mut chance) = (Schedule::draw(seed, &plan), Chance::new(seed));
        // What only a client still has of a restored voter comes back only if an operator allows it.
        steps.retain(|step| {
            !matches!(step, Step::Restore(..) | Step::Clone(..) | Step::Relapse(..) | Step::Rot(..) | Step::Hostile(..))
        });
        let mut world = World::<Household>::new(profile, seed).unwrap();
        world.limit_clients_to_writing();
        let played = steps.iter().try_for_each(|step| {
            world.take(step)?;
            if chance.percent(20) { world.impersonate(chance.below(3) as usize, chance.draw()) } else { Ok(()) }
        });
        played.and_then(|()| world.settle()).unwrap_or_else(|violation| panic!("SIM_SEED={seed}: {violation}"));
        claims += world.tally().hostile;
    }
    assert!(claims >= 10 * plan.runs, "{claims}");
}
