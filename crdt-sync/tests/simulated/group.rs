//! Groups whose members do not all hear each other.

use crdt_sync::internal::sim::{Fault, Faults, Household, World};
use crdt_sync::sans_io::LinkKind;
use crdt_sync::sim::{Check, Plan, Profile, Step, Topology, Violation, search};
use crdt_test_cases::few_or_full;

use crate::earn;

/// The first of a line edits while the last is cut off.
fn edit_beside_a_cut(faults: impl Into<Faults>) -> Result<(), Violation> {
    let profile = Profile { topology: Topology::Line, ..Profile::calm(5) }.with_faults(faults);
    let mut world = World::<Household>::new(profile, 1)?;
    let steps = [Step::Wait(2_000), Step::Cut(3, 4), Step::Edit(0, earn(1)), Step::Wait(2_000)];
    steps.iter().try_for_each(|step| world.take(step))?;
    world.settle()
}

#[test]
fn an_edit_is_not_stable_while_a_member_is_cut_off() {
    edit_beside_a_cut(Faults::default()).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn the_oracle_sees_a_member_that_is_not_waited_for() {
    for (fault, story) in [(Fault::MembersUntold, "a member of its group"), (Fault::SubtreeUnasked, "not durable")] {
        let violation = edit_beside_a_cut(fault).unwrap_err();
        assert!(violation.check == Check::Belief && violation.to_string().contains(story), "{fault:?}: {violation}");
    }
}

/// So many servers that a mesh releases links.
fn many_servers(profile: &mut Profile) {
    profile.replicas += 5;
    profile.links = vec![LinkKind::Stream];
    profile.tabs = 0;
}

#[test]
#[ignore = "slow"]
fn no_schedule_breaks_a_promise_among_many_servers() {
    let plan = Plan { adjust: many_servers, ..Plan::from_environment(few_or_full(10, 30)) };
    search::<Household>(&plan).unwrap_or_else(|found| panic!("{found}"));
}

/// The last record reaches one server just before all have received the same, and waits there for the next batch.
#[test]
fn frontiers_are_equal_once_the_last_batch_is_made() {
    let plan = Plan { adjust: many_servers, seed: 1_029_329_922, runs: 1, ..Plan::from_environment(1) };
    search::<Household>(&plan).unwrap_or_else(|found| panic!("{found}"));
}
