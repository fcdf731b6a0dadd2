//! A node's replica reaches its data through trait objects, and `Replica<S>` directly. Both must do the same.

use crdt_sync::sim::{Household, Plan, Schedule, Tally, run, run_erased};

#[test]
fn the_replica_of_a_node_does_what_the_typed_one_does_in_every_schedule() {
    let (plan, mut tally) = (Plan::from_environment(200), Tally::default());
    for seed in (0..plan.runs).map(|index| plan.seed.wrapping_add(index)) {
        let schedule = Schedule::draw(seed, &plan);
        let typed = run::<Household>(&schedule).unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        assert_eq!(run_erased::<Household>(&schedule).as_ref(), Ok(&typed), "seed {seed}");
        tally.add(&typed.tally);
    }
    // The operations on checkpoints and commits run only in some schedules.
    assert!(plan.runs < 200 || tally.reissues > 0 && tally.proposals > 0, "{tally}");
}
