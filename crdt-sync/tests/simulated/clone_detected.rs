//! Disks that are copied, and backups that are brought back.

use crate::{at, earn, met, play, put, settle, tags};
use crdt_sync::internal::sim::{Fault, Household, Marker, World};
use crdt_sync::sim::{Check, Profile, Step, Topology};

#[test]
fn a_clone_takes_a_fresh_id_before_its_first_edit() {
    let mut world = met(Profile::calm(3), 6);
    play(&mut world, [Step::Edit(0, put(1)), Step::Wait(100), Step::Clone(1, 0, Marker::Gone), Step::Edit(1, put(2))]);
    assert_ne!(at(&world, 0).id(), at(&world, 1).id());
    play(&mut world, [Step::Edit(0, earn(1))]);
    settle(&mut world);
    assert_eq!(tags(&world, 2), [1, 2]);
    assert_eq!((world.tally().fresh_ids, world.tally().equivocations), (1, 0));
}

#[test]
fn a_backup_that_is_brought_back_takes_a_fresh_id_and_learns_what_it_forgot() {
    let mut world = met(Profile::calm(2), 7);
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0)]);
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Restore(0, Marker::Gone), Step::Edit(0, earn(1))]);
    assert_eq!(world.tally().fresh_ids, 1);
    settle(&mut world);
    assert_eq!(at(&world, 0).state().balance().value(), 3);
}

#[test]
fn a_rewind_that_nothing_shows_is_found_out_by_the_first_dot_that_comes_back() {
    let mut world = met(Profile::calm(2), 8);
    let id = at(&world, 0).id();
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, earn(1))]);
    play(&mut world, [Step::Wait(100), Step::Restore(0, Marker::Matches)]);
    assert_eq!((at(&world, 0).id(), world.tally().rewound), (id, 1));
    play(&mut world, [Step::Wait(500), Step::Edit(0, earn(1))]);
    assert_ne!(at(&world, 0).id(), id, "the peer held a dot of it that it had not made");
    assert_eq!(world.tally().identities_lost, 1);
    settle(&mut world);
    assert_eq!(at(&world, 1).state().balance().value(), 3);
    assert_eq!(world.tally().tainted, 0, "no dot was made twice");
}

#[test]
fn after_a_start_of_the_machine_a_replica_takes_its_id_again_once_a_peer_has_shown_that_nothing_is_missing() {
    let mut world = met(Profile { machines_stop: true, ..Profile::calm(2) }, 9);
    let id = at(&world, 0).id();
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Crash(0, 0), Step::Restart(0)]);
    assert_ne!(at(&world, 0).id(), id);
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(1_000)]);
    assert_eq!(at(&world, 0).id(), id);
    play(&mut world, [Step::Edit(0, earn(1))]);
    settle(&mut world);
    // One of its dots retires the id of the time between.
    assert_eq!((at(&world, 1).received().last(id), at(&world, 1).state().balance().value()), (3, 3));
}

#[test]
fn a_machine_that_is_put_back_from_an_image_gives_its_id_up_and_loses_no_edit() {
    let mut world = met(Profile { machines_stop: true, ..Profile::calm(2) }, 10);
    let id = at(&world, 0).id();
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, earn(1))]);
    play(&mut world, [Step::Wait(100), Step::Restore(0, Marker::Matches), Step::Edit(0, earn(1)), Step::Wait(1_000)]);
    play(&mut world, [Step::Edit(0, earn(1))]);
    assert_ne!(at(&world, 0).id(), id);
    assert_eq!(at(&world, 0).stats().violations.rolled_back, 1);
    settle(&mut world);
    assert_eq!((at(&world, 1).received().last(id), at(&world, 1).state().balance().value()), (2, 4));
    assert_eq!((world.tally().identities_lost, world.tally().tainted), (0, 0), "no dot was made twice");
}

/// The image is put back while an edit is on its way to the disk, to the peer, or back.
#[test]
fn at_whatever_moment_a_machine_is_put_back_no_edit_is_lost_that_a_peer_has_or_that_is_made_offline() {
    let mut known = 0;
    for wait in 0..40 {
        let mut world = met(Profile { machines_stop: true, ..Profile::calm(2) }, 20);
        play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0)]);
        play(&mut world, [Step::Edit(0, put(1)), Step::Wait(wait), Step::Cut(0, 1), Step::Restore(0, Marker::Matches)]);
        play(&mut world, [Step::Edit(0, put(10)), Step::Edit(0, earn(1)), Step::Wait(100)]);
        let mut all = tags(&world, 1);
        known += all.len();
        all.push(10);
        settle(&mut world);
        assert_eq!((tags(&world, 0), tags(&world, 1)), (all.clone(), all), "after {wait} ms");
        assert_eq!((at(&world, 1).state().balance().value(), world.tally().equivocations), (2, 0));
    }
    assert!((1..40).contains(&known), "the peer had the edit in {known} of 40 runs");
}

/// Replica 1 has an edit that the image of replica 0 lacks, and replica 2 has not heard of it. Replica 0 is put back, edits
/// offline, and then reaches only one of the two.
fn put_back_and_cut_off_from(other: usize) -> World<Household> {
    let mut world = met(Profile { machines_stop: true, topology: Topology::Mesh, ..Profile::calm(3) }, 12);
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(1_000), Step::Backup(0), Step::Cut(0, 2), Step::Cut(1, 2)]);
    play(&mut world, [Step::Edit(0, put(1)), Step::Wait(100), Step::Restore(0, Marker::Matches)]);
    play(&mut world, [Step::Edit(0, put(10)), Step::Heal, Step::Cut(0, other), Step::Cut(1, 2), Step::Wait(20_000)]);
    play(&mut world, [Step::Edit(0, put(11)), Step::Wait(1_000), Step::Heal, Step::Wait(1_300_000)]);
    world
}

#[test]
fn a_machine_that_was_put_back_and_meets_the_peer_that_knows_more_loses_nothing() {
    let world = put_back_and_cut_off_from(2);
    assert_eq!([0, 1, 2].map(|node| tags(&world, node)), [[1, 10, 11]; 3]);
    assert_eq!(world.tally().tainted, 0, "no dot was made twice");
}

/// Neither of the two can know of the edit that replica 1 has, so its dot is used again.
#[test]
fn a_machine_that_was_put_back_and_meets_only_the_peer_that_knows_less_keeps_its_offline_edits_and_the_clash_is_told() {
    let world = put_back_and_cut_off_from(1);
    assert!(tags(&world, 0).ends_with(&[10, 11]), "{:?}", tags(&world, 0));
    assert_eq!([tags(&world, 1), tags(&world, 2)], [tags(&world, 0), tags(&world, 0)]);
    let violations = [0, 1, 2].map(|node| at(&world, node).stats().violations.total());
    assert_ne!(violations, [0; 3], "nobody was told");
}

/// Nothing of the id is new to the copy, and still it is not its own.
#[test]
fn a_copy_of_a_machine_whose_original_goes_on_does_not_take_its_id() {
    let mut world = met(Profile { machines_stop: true, ..Profile::calm(3) }, 11);
    let id = at(&world, 0).id();
    play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(1_000), Step::Clone(1, 0, Marker::Matches)]);
    play(&mut world, [Step::Wait(5_000), Step::Edit(1, earn(1)), Step::Edit(0, earn(1))]);
    assert_eq!((at(&world, 0).id(), at(&world, 1).id() == id), (id, false));
    settle(&mut world);
    assert_eq!(at(&world, 2).state().balance().value(), 3);
    assert_eq!((world.tally().identities_lost, world.tally().tainted), (0, 0), "no dot was made twice");
}

/// Nothing shows that the disk was put back, and the peer has other edits under the dots that are made again. The replica is
/// opened once more before it meets the peer. The checkpoint of the first opening says which edits have to move.
#[test]
fn edits_on_a_disk_that_was_put_back_unnoticed_are_kept_over_a_restart() {
    for edits in 1..=3 {
        let mut world = met(Profile::calm(2), 12);
        play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, put(1))]);
        play(&mut world, [Step::Wait(100), Step::Edit(0, put(2)), Step::Wait(100), Step::Cut(0, 1)]);
        play(&mut world, [Step::Restore(0, Marker::Matches)]);
        play(&mut world, (0..edits).flat_map(|n| [Step::Edit(0, put(10 + n)), Step::Wait(100)]));
        play(&mut world, [Step::Close(0), Step::Restart(0), Step::Heal, Step::Wait(1_300_000)]);
        let all: Vec<_> = [1, 2].into_iter().chain(10..10 + edits).collect();
        assert_eq!([tags(&world, 0), tags(&world, 1)], [all.clone(), all]);
        assert_eq!((world.tally().reissues, world.tally().equivocations), (1, 0));
    }
}

/// A store without its checkpoints can't issue the edits of an earlier opening again. So a clash stays, and has to be reported.
fn without_checkpoints(faults: &[Fault]) -> Profile {
    let mut profile = Profile::calm(2);
    profile.config.faults = faults.iter().copied().chain([Fault::CheckpointsForgotten]).collect();
    profile
}

/// Both have the same dots, so only the hash of their content shows that they differ.
#[test]
fn a_difference_that_nobody_notices_turns_the_check_red() {
    let settled = |faults: &[Fault]| {
        let mut profile = without_checkpoints(faults);
        // Without a log, no record can be compared.
        profile.config.limits.log_bytes_max = 0;
        let mut world = met(profile, 12);
        play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, put(1))]);
        play(&mut world, [Step::Wait(100), Step::Cut(0, 1), Step::Restore(0, Marker::Matches), Step::Edit(0, put(2))]);
        play(&mut world, [Step::Close(0), Step::Restart(0)]);
        world.settle().map(|()| world.tally().reconciled).map_err(|violation| violation.check)
    };
    assert_eq!([settled(&[]), settled(&[Fault::ContentUnread])], [Ok(1), Err(Check::Told)]);
}

/// The peer has removed what it had under the dot. So the new edit vanishes, and all replicas agree.
#[test]
fn a_silent_loss_turns_the_check_red() {
    let settled = |faults: &[Fault]| {
        let mut world = met(without_checkpoints(faults), 12);
        play(&mut world, [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, earn(1))]);
        play(&mut world, [Step::Wait(100), Step::Edit(0, earn(1)), Step::Wait(100), Step::Cut(0, 1)]);
        play(&mut world, [Step::Restore(0, Marker::Matches), Step::Edit(0, put(2)), Step::Wait(100)]);
        play(&mut world, [Step::Close(0), Step::Restart(0)]);
        world.settle().map(|()| world.tally().handed_back).map_err(|violation| violation.check)
    };
    assert_eq!([settled(&[]), settled(&[Fault::UnshownUnchecked])], [Ok(1), Err(Check::Told)]);
}

/// What an operator does who puts a disk back: without its marker, nothing of this can happen.
#[test]
fn a_disk_that_is_put_back_without_its_marker_loses_no_edit() {
    let mut world = met(Profile::calm(2), 12);
    play(
        &mut world,
        [Step::Edit(0, earn(1)), Step::Wait(100), Step::Backup(0), Step::Edit(0, put(1)), Step::Wait(100)],
    );
    play(&mut world, [Step::Cut(0, 1), Step::Restore(0, Marker::Gone), Step::Edit(0, put(10)), Step::Heal]);
    settle(&mut world);
    assert_eq!((tags(&world, 0), world.tally().tainted), (vec![1, 10], 0));
}
