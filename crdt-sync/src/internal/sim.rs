//! The parts of the simulator with which tests of the protocol steer a run, and switch on faults.

#[cfg(feature = "drive")]
pub use crate::drive::core::wall::skew_wall_clock;
pub use crate::primitives::{Fault, Faults};
pub use crate::sim::chance::Chance;
pub use crate::sim::disk::Marker;
pub use crate::sim::sample::{Household, HouseholdOp};
pub use crate::sim::schedule::{hunt, run_erased, survey};
pub use crate::sim::step::{Damage, Hostile};
pub use crate::sim::world::World;
