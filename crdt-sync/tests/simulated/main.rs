//! Situations on a simulated network with simulated disks, one file each; the oracle looks at every step of them. One
//! program for all of them: each would compile the whole machine anew.

mod clone_detected;
mod crash_at_every_boundary;
mod eager_clients;
mod faults;
mod flapping;
mod flood;
#[cfg(feature = "drive")]
mod group;
mod impostors;
mod late_joiner;
mod log_truncated;
mod lost_ack;
mod models;
mod partition_heals;
mod redundancy;
mod restart;
mod retirement;
mod rolled_back;
mod schedules;
mod silent_peer;
mod skewed_clocks;
mod slow_disk;
mod stale_peer_returns;
mod stored;

use crdt_core::laws::op::{CounterOp, Either, SetOp};
use crdt_sync::internal::sim::{Household, HouseholdOp, World};
use crdt_sync::sans_io::Replica;
use crdt_sync::sim::{Profile, Step};

/// Takes steps one after the other.
fn play(world: &mut World<Household>, steps: impl IntoIterator<Item = Step<HouseholdOp>>) {
    for step in steps {
        world.take(&step).unwrap_or_else(|violation| panic!("{violation}\nat {step:?}"));
    }
}

/// Replicas that have found each other.
fn met(profile: Profile, seed: u64) -> World<Household> {
    let mut world = World::new(profile, seed).unwrap();
    play(&mut world, [Step::Wait(200)]);
    world
}

fn settle(world: &mut World<Household>) {
    world.settle().unwrap_or_else(|violation| panic!("{violation}"));
}

fn put(tag: u8) -> HouseholdOp {
    Either::Second(Either::First(Either::First(SetOp::Insert(tag))))
}

fn take_out(tag: u8) -> HouseholdOp {
    Either::Second(Either::First(Either::First(SetOp::Remove(tag))))
}

fn earn(amount: u8) -> HouseholdOp {
    Either::Second(Either::First(Either::Second(CounterOp::Add(amount))))
}

fn at(world: &World<Household>, node: usize) -> &Replica<Household> {
    world.replica(node).expect("running")
}

fn tags(world: &World<Household>, node: usize) -> Vec<u8> {
    at(world, node).state().tags().iter().copied().collect()
}
