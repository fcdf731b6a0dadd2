//! The interface between the protocol and the data that it replicates.
//!
//! The protocol handles whole states, deltas and checkpoints, and never looks inside them. It is generic over a [`Model`],
//! which names those three types. There are two kinds of model:
//!
//! - Each [`DotStore`] `S` is one, with [`Causal<S>`] and [`Delta<S>`]. `Replica<S>` uses it, and is compiled for each `S`.
//! - `Erased` keeps them behind trait objects. All nodes use it, so their replica is compiled once, in this crate.
//!
//! The operations have one implementation for both. It converts its arguments and results through [`Holds`].
//!
//! The traits are `pub` because public types name them in bounds. Other crates cannot name or implement them.

mod checkpoint;
mod delta;
mod editor;
#[cfg(any(feature = "drive", feature = "sim"))]
mod erased;
#[cfg(feature = "relay")]
pub(crate) mod footprint;
mod state;

use core::marker::PhantomData;
use core::panic::RefUnwindSafe;

use crdt_core::clocks::DotSet;
use crdt_core::codec::{Canonical, DecodeLimits, Decoder, Kind};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::Checkpoint;
use crdt_core::{Causal, DecodeError, Delta};

pub(crate) use self::checkpoint::CheckpointOps;
pub(crate) use self::delta::{DeltaOps, PartOf, take_delta};
#[cfg(feature = "drive")]
pub(crate) use self::editor::run_edit;
pub(crate) use self::editor::{Edited, Editor, Effect, with_editor};
#[cfg(any(feature = "drive", feature = "sim"))]
pub(crate) use self::erased::Erased;
#[cfg(feature = "drive")]
pub(crate) use self::erased::ErasedDelta;
pub(crate) use self::state::StateOps;

/// The types of a replica's data. Every [`DotStore`] is a model.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a store, so it cannot be replicated",
    note = "a type with its own `Merge` and serde's traits lives in `Merged<{Self}>` (feature `serde` of crdt-core), which keeps that merge",
    note = "a plain value lives in a register, such as `MvRegister<{Self}>`; see the table in `crdt_core::types`"
)]
pub trait Model: Clone + 'static {
    /// The whole data, with the dots that it has seen.
    type State: ?Sized + StateOps<Self> + PartOf<Model = Self>;
    /// A change of the state.
    type Delta: DeltaOps<Self> + PartOf<Model = Self> + Clone + PartialEq + core::fmt::Debug;
    /// The point from which own edits can be reissued.
    type Checkpoint: ?Sized + CheckpointOps<Self>;
}

/// A model whose values can be those of the store `S`.
///
/// The conversions to `S` panic on a value of another store. A replica makes all of its values through one [`DataType`], so
/// it never has such a value.
pub trait Holds<S: DotStore>: Model {
    fn from_state(state: Causal<S>) -> Box<Self::State>;
    fn from_delta(delta: Delta<S>) -> Self::Delta;
    fn from_checkpoint(checkpoint: Checkpoint<S>) -> Box<Self::Checkpoint>;
    fn as_state(state: &Self::State) -> &Causal<S>;
    fn as_state_mut(state: &mut Self::State) -> &mut Causal<S>;
    fn as_delta(delta: &Self::Delta) -> &Delta<S>;
    fn into_delta(delta: Self::Delta) -> Delta<S>;
}

impl<S: DotStore> Model for S {
    type State = Causal<S>;
    type Delta = Delta<S>;
    type Checkpoint = Checkpoint<S>;
}

impl<S: DotStore> Holds<S> for S {
    fn from_state(state: Causal<S>) -> Box<Causal<S>> {
        Box::new(state)
    }

    fn from_delta(delta: Delta<S>) -> Delta<S> {
        delta
    }

    fn from_checkpoint(checkpoint: Checkpoint<S>) -> Box<Checkpoint<S>> {
        Box::new(checkpoint)
    }

    fn as_state(state: &Causal<S>) -> &Causal<S> {
        state
    }

    fn as_state_mut(state: &mut Causal<S>) -> &mut Causal<S> {
        state
    }

    fn as_delta(delta: &Delta<S>) -> &Delta<S> {
        delta
    }

    fn into_delta(delta: Delta<S>) -> Delta<S> {
        delta
    }
}

/// Stands for a store at run time, and makes its states and deltas.
pub(crate) type DataType<M> = &'static dyn Constructors<M>;

/// The [`DataType`] of the store `S` in the model `M`.
pub(crate) fn data_type<S: DotStore, M: Holds<S>>() -> DataType<M> {
    &Store::<S>(PhantomData)
}

/// The constructors of [`Causal`] and [`Delta`].
pub trait Constructors<M: Model>: Sync + RefUnwindSafe {
    fn kind(&self) -> Kind;
    fn state_with_seed(&self, seed: u64) -> Box<M::State>;
    fn new_delta(&self) -> M::Delta;
    fn retiring(&self, own: DotSet, retired: DotSet) -> M::Delta;
    fn decode_within(&self, bytes: &[u8], limits: DecodeLimits) -> Result<M::Delta, DecodeError>;
    fn read_from(&self, own: DotSet, from: &mut Decoder<'_>) -> Result<M::Delta, DecodeError>;
    fn read_entries_from(&self, from: &mut Decoder<'_>) -> Result<M::Delta, DecodeError>;
}

impl<M: Model> dyn Constructors<M> {
    /// Decodes a delta, within limits that follow from the length of its bytes.
    pub(crate) fn decode(&self, bytes: &[u8]) -> Result<M::Delta, DecodeError> {
        self.decode_within(bytes, DecodeLimits::of_len(bytes.len()))
    }
}

struct Store<S>(PhantomData<fn() -> S>);

impl<S: DotStore, M: Holds<S>> Constructors<M> for Store<S> {
    fn kind(&self) -> Kind {
        S::KIND
    }

    fn state_with_seed(&self, seed: u64) -> Box<M::State> {
        M::from_state(Causal::with_seed(seed))
    }

    fn new_delta(&self) -> M::Delta {
        M::from_delta(Delta::new())
    }

    fn retiring(&self, own: DotSet, retired: DotSet) -> M::Delta {
        M::from_delta(Delta::retiring(own, retired))
    }

    fn decode_within(&self, bytes: &[u8], limits: DecodeLimits) -> Result<M::Delta, DecodeError> {
        // Only canonical bytes, which every peer reads. The method of `Delta` also takes the checked form.
        <Delta<_> as Canonical>::decode_within(bytes, limits).map(M::from_delta)
    }

    fn read_from(&self, own: DotSet, from: &mut Decoder<'_>) -> Result<M::Delta, DecodeError> {
        Delta::read_from(own, from).map(M::from_delta)
    }

    fn read_entries_from(&self, from: &mut Decoder<'_>) -> Result<M::Delta, DecodeError> {
        Delta::read_entries_from(from).map(M::from_delta)
    }
}
