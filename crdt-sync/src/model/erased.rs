//! The model that hides the type of the data behind trait objects.

use core::any::Any;
use core::fmt;

use crdt_core::clocks::DotSet;
use crdt_core::codec::{Encoder, Kind};
#[cfg(feature = "drive")]
use crdt_core::conflicts::Mismatch;
use crdt_core::dot_store::DotStore;
use crdt_core::internal::Checkpoint;
use crdt_core::{Causal, Delta};

use super::{CheckpointOps, Constructors, DeltaOps, Holds, Model, PartOf, StateOps};

const ONE_STORE: &str = "all values of a replica are of one store";

/// The model of all nodes. It costs an allocation for each delta, and an indirect call for each operation.
#[derive(Clone, Debug)]
pub struct Erased;

/// A [`Delta`] of any store.
pub struct ErasedDelta(Box<dyn DeltaOps<Erased> + Send + Sync>);

impl Model for Erased {
    type State = dyn StateOps<Self> + Send + Sync;
    type Delta = ErasedDelta;
    type Checkpoint = dyn CheckpointOps<Self> + Send + Sync;
}

impl PartOf for dyn StateOps<Erased> + Send + Sync {
    type Model = Erased;
}

impl PartOf for ErasedDelta {
    type Model = Erased;
}

impl<S: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync> Holds<S> for Erased {
    fn from_state(state: Causal<S>) -> Box<Self::State> {
        Box::new(state)
    }

    fn from_delta(delta: Delta<S>) -> ErasedDelta {
        ErasedDelta(Box::new(delta))
    }

    fn from_checkpoint(checkpoint: Checkpoint<S>) -> Box<Self::Checkpoint> {
        Box::new(checkpoint)
    }

    fn as_state(state: &Self::State) -> &Causal<S> {
        (state as &dyn Any).downcast_ref().expect(ONE_STORE)
    }

    fn as_state_mut(state: &mut Self::State) -> &mut Causal<S> {
        (state as &mut dyn Any).downcast_mut().expect(ONE_STORE)
    }

    fn as_delta(delta: &ErasedDelta) -> &Delta<S> {
        (&*delta.0 as &dyn Any).downcast_ref().expect(ONE_STORE)
    }

    fn into_delta(delta: ErasedDelta) -> Delta<S> {
        *(delta.0 as Box<dyn Any>).downcast().expect(ONE_STORE)
    }
}

impl Clone for ErasedDelta {
    fn clone(&self) -> Self {
        self.0.duplicate()
    }
}

impl PartialEq for ErasedDelta {
    fn eq(&self, other: &Self) -> bool {
        self.0.equals(other)
    }
}

/// Leaves out the entries, or every application would compile the code that prints them.
impl fmt::Debug for ErasedDelta {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delta").field("own", self.own()).field("retired", self.retired()).finish_non_exhaustive()
    }
}

impl DeltaOps<Erased> for ErasedDelta {
    fn data_type(&self) -> &'static dyn Constructors<Erased> {
        self.0.data_type()
    }

    fn own(&self) -> &DotSet {
        self.0.own()
    }

    fn retired(&self) -> &DotSet {
        self.0.retired()
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn entry_count(&self) -> usize {
        self.0.entry_count()
    }

    fn entry_dots(&self) -> DotSet {
        self.0.entry_dots()
    }

    fn weigh(&self) -> (usize, usize) {
        self.0.weigh()
    }

    #[cfg(feature = "drive")]
    fn mismatches(&self) -> Vec<Mismatch> {
        self.0.mismatches()
    }

    #[cfg(feature = "drive")]
    fn red_dots(&self) -> DotSet {
        self.0.red_dots()
    }

    fn encode(&self) -> Vec<u8> {
        self.0.encode()
    }

    fn write_to(&self, to: &mut Encoder<'_>) {
        self.0.write_to(to);
    }

    fn write_entries_to(&self, to: &mut Encoder<'_>) {
        self.0.write_entries_to(to);
    }

    fn restrict(&self, dots: &DotSet) -> Self {
        self.0.restrict(dots)
    }

    fn join(&mut self, other: Self) -> bool {
        self.0.join(other)
    }

    fn duplicate(&self) -> Self {
        self.0.duplicate()
    }

    fn equals(&self, other: &Self) -> bool {
        self.0.equals(other)
    }

    fn fits(&self, bytes_max: usize) -> bool {
        self.0.fits(bytes_max)
    }

    fn visit_kinds(&self, visit: &mut dyn FnMut(&[Kind])) {
        self.0.visit_kinds(visit);
    }

    fn has_first_entry_of(&self, other: &Self) -> bool {
        self.0.has_first_entry_of(other)
    }
}
