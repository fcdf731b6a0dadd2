//! Testing plain lattices: values that merge without dots.

use super::law::{Broken, Law};
use super::spec::Specification;
use super::store::replica_id;
use super::subject::{Refused, Subject, is_below};
use crate::{Merge, ReplicaId};
use std::fmt::Debug;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// The edits that can be made to a plain lattice.
pub(super) type PlainOp<L> = <<L as EnrolledPlain>::Spec as Specification>::Op;

/// A plain lattice that can be tested. Its deltas are small values of its own type.
pub trait EnrolledPlain: Merge + for<'a> Merge<&'a Self> + Clone + PartialEq + Default + Debug + 'static {
    /// The specification, which uses nothing of the implementation.
    type Spec: Specification;

    /// Makes the edit `op` and returns the delta to send.
    ///
    /// # Errors
    /// If the type refuses the edit. Then nothing may have changed.
    fn perform(&mut self, me: ReplicaId, op: &<Self::Spec as Specification>::Op) -> Result<Self, Refused>;

    /// Returns the value that a reader sees. Use all methods to read that the type has.
    fn read(&self) -> <Self::Spec as Specification>::Value;

    /// Returns whether this value is below or equal to the other one in the type's own order, or `None` if the type has
    /// no order.
    fn precedes(&self, _other: &Self) -> Option<bool> {
        None
    }

    /// Returns the canonical bytes. The default is the `Debug` text, for a lattice without an encoding.
    fn bytes(&self) -> Vec<u8> {
        std::format!("{self:?}").into_bytes()
    }

    /// Encodes and decodes the value.
    ///
    /// # Errors
    /// If the type does not accept its own bytes.
    fn reencode(&self) -> Result<Self, String> {
        Ok(self.clone())
    }
}

/// Makes a [`Subject`] of a plain lattice.
#[derive(Debug)]
pub struct Plain<L>(PhantomData<L>);

impl<L: EnrolledPlain> Subject for Plain<L> {
    type State = L;
    type Delta = L;
    type Author = ReplicaId;
    type Spec = L::Spec;

    fn author(number: usize) -> ReplicaId {
        replica_id(number)
    }

    fn branch(author: &ReplicaId) -> ReplicaId {
        *author
    }

    fn edit(state: &mut L, author: &mut ReplicaId, op: &PlainOp<L>) -> Result<L, Refused> {
        state.perform(*author, op)
    }

    fn merge(state: &mut L, other: &L) -> bool {
        Merge::merge(state, other)
    }

    fn merge_delta(state: &mut L, delta: &L) -> bool {
        // By value, so that both ways are tried.
        Merge::merge(state, delta.clone())
    }

    fn group(group: &mut L, delta: &L) {
        Merge::merge(group, delta);
    }

    fn value(state: &L) -> <L::Spec as Specification>::Value {
        state.read()
    }

    fn encode(state: &L) -> Vec<u8> {
        state.bytes()
    }

    fn reencode(state: &L) -> Result<L, String> {
        state.reencode()
    }

    fn reencode_delta(delta: &L) -> Result<L, String> {
        delta.reencode()
    }

    fn check_pair(one: &L, other: &L) -> Result<(), Broken> {
        for (one, other) in [(one, other), (other, one)] {
            if let Some(precedes) = one.precedes(other) {
                Law::L4.holds(precedes == is_below::<Self>(one, other), || {
                    std::format!("its own order says {precedes}\n   one: {one:?}\n other: {other:?}")
                })?;
            }
        }
        Ok(())
    }
}
