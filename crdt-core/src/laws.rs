//! Tests that a data type is a correct CRDT, your own types included (feature `laws`).
//!
//! It is not enough to test that merging is commutative, associative and idempotent: of five faults planted on purpose,
//! three kept all of these laws. So a type is run through random [histories](History). In a history, a few replicas
//! edit and exchange deltas, alone and in groups. Deltas get lost, repeated and reordered. Replicas also merge old
//! states of each other, restart from their encoded bytes, and are restored from copies. Most histories are short and
//! have four values, so that edits meet. Others have [many values](op::Few::numbered), or [many steps](Plan::steps).
//!
//! After every step the [laws](Law) are checked. The most important one compares each replica's value with a
//! [specification](spec): a simple function of the edits that the replica knows, without dots or merges.
//!
//! A history alone does not check two of the laws. For [`Law::L14`], test the type a second time as the value of a map
//! (`Store<OrMap<u64, Task>>`). [`Law::L16`] needs a test that counts what a merge touches in states of two sizes.
//!
//! # Testing a type
//!
//! For a type that has only a [`Merge`](crate::Merge), implement [`EnrolledState`] and test [`StateBased`]. [`fuzz_subject`] runs
//! the same checks in a fuzz target. `docs/guides/rust/own-types.md` shows both.
//!
//! For any other type, the tests need to know how to edit it and read its value ([`Enrolled`], or [`EnrolledPlain`] for a
//! plain lattice), and what the value should be ([`Specification`](spec::Specification)). For the types of this crate all of
//! this exists. A struct made of them needs one more line. Then one line per type makes the tests:
//!
//! ```
//! use crdt_core::{EwFlag, GCounter, MvRegister, OrMap, OrSet};
//! use crdt_core::laws::{Plain, Store};
//!
//! crdt_core::fields! { pub struct Task { title: MvRegister<String>, tags: OrSet<String>, done: EwFlag } }
//! crdt_core::enrol_fields!(Task { title: MvRegister<String>, tags: OrSet<String>, done: EwFlag });
//!
//! crdt_core::law_suite! {
//!     tasks: Store<OrMap<u64, Task>>;
//!     visits: Plain<GCounter>;
//! }
//! # fn main() {}
//! ```
//!
//! Each line becomes a module with two tests:
//!
//! - `random_histories` runs 10 000 histories from a fixed seed and 2 000 from a new one. If a history breaks a law,
//!   the test shrinks it and prints it as Rust source, with its seed. The environment variables in [`Plan`] change the
//!   counts.
//! - `every_short_history` runs all histories of two replicas and two keys with up to five steps, or up to four where
//!   there are too many with five. `LAWS_REPLICAS`, `LAWS_DEPTH` and `LAWS_CONFIGURATIONS` ask for more.
//!
//! Both tests print which cases the histories contained, and fail if these were too few ([`Tally::check_floors`]).
//!
//! The following example tests a new type, from its specification to its first histories:
//!
//! ```
//! use crdt_core::laws::execution::View;
//! use crdt_core::laws::op::Put;
//! use crdt_core::laws::spec::Specification;
//! use crdt_core::laws::{EnrolledPlain, Plain, Plan, Refused, search};
//! use crdt_core::{Merge, ReplicaId};
//!
//! /// A set of up to 64 numbers, as bits.
//! #[derive(Clone, PartialEq, Default, Debug)]
//! struct Bits(u64);
//!
//! impl Merge for Bits {
//!     fn merge(&mut self, other: Self) -> bool {
//!         self.merge(&other)
//!     }
//! }
//!
//! impl Merge<&Bits> for Bits {
//!     fn merge(&mut self, other: &Self) -> bool {
//!         let before = self.0;
//!         self.0 |= other.0;
//!         self.0 != before
//!     }
//! }
//!
//! /// What it means: the numbers put in by the edits that are visible.
//! struct Members;
//!
//! impl Specification for Members {
//!     type Op = Put<u8>;
//!     type Value = u64;
//!
//!     fn value(view: &View<'_, Put<u8>>) -> u64 {
//!         view.iter().fold(0, |bits, edit| bits | 1 << (edit.op.0 % 64))
//!     }
//!
//!     fn is_bottom(view: &View<'_, Put<u8>>) -> bool {
//!         view.is_empty()
//!     }
//! }
//!
//! impl EnrolledPlain for Bits {
//!     type Spec = Members;
//!
//!     fn perform(&mut self, _me: ReplicaId, op: &Put<u8>) -> Result<Self, Refused> {
//!         let delta = Bits(1 << (op.0 % 64));
//!         self.merge(&delta);
//!         Ok(delta)
//!     }
//!
//!     fn read(&self) -> u64 {
//!         self.0
//!     }
//! }
//!
//! let plan = Plan { histories: 200, fresh: 0, steps: 30, seed: 1 };
//! let met = search::<Plain<Bits>>(&plan).unwrap_or_else(|broken| panic!("{broken}"));
//! assert!(met.concurrent_pairs > 200);
//! ```
//!
//! # Modules
//!
//! - [`op`]: the edits that a test can make, for each kind of type
//! - [`execution`]: which edit knew of which
//! - [`spec`]: the trait of specifications
//! - [`color`]: finds which operations of an application need one order

mod check;
pub mod color;
pub(crate) mod edit_wins;
mod enrol;
mod erased;
pub mod execution;
mod exhaustive;
mod fuzz;
mod history;
mod lattice;
mod law;
pub mod op;
mod plain;
mod resolver;
pub mod spec;
mod state_based;
pub(crate) mod store;
mod subject;
mod tally;
mod world;

// Thousands of histories: not for an interpreter.
#[cfg(test)]
mod bite;

pub use check::{
    Counterexample, Plan, Report, check_histories_up_to, check_plan, check_short_histories, check_subject,
    replay_subject, search, search_reporting,
};
pub use fuzz::fuzz_subject;
pub use history::{History, Step};
pub use law::{Broken, Law};
pub use plain::{EnrolledPlain, Plain};
pub use resolver::check_resolver;
pub use state_based::{EnrolledState, StateBased};
pub use store::{Enrolled, Store, StoreOp};
pub use subject::{Refused, Subject};
pub use tally::Tally;

// Rust exports a macro from the root of its crate, where the docs hide these two.
#[doc(inline)]
pub use crate::{enrol_fields, law_suite};

/// Makes the tests of several types, one line for each: `name: subject;`. See [`laws`](crate::laws).
#[doc(hidden)]
#[macro_export]
macro_rules! law_suite {
    ($($name:ident: $subject:ty;)+) => { $(
        #[cfg(test)]
        mod $name {
            #[allow(unused_imports, reason = "a subject may be named by its full path")]
            use super::*;

            #[test]
            fn random_histories() {
                $crate::laws::check_subject::<$subject>();
            }

            #[test]
            fn every_short_history() {
                $crate::laws::check_short_histories::<$subject>();
            }
        }
    )+ };
}
