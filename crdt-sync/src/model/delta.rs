//! The operations of the protocol on deltas.

use core::any::Any;

use crdt_core::clocks::DotSet;
use crdt_core::codec::{Encoder, Kind};
#[cfg(feature = "drive")]
use crdt_core::conflicts::Mismatch;
use crdt_core::dot_store::DotStore;
use crdt_core::{Delta, Merge as _};

use super::{Constructors, Holds, Model, data_type};

/// Names the model of a delta or a state.
///
/// A public type that carries a delta has it as a second parameter, which is always left at its default. Through this trait, the
/// compiler infers `S` from the delta, as in `Payload::Edit(delta)`. It could not if the field were an `S::Delta`.
pub trait PartOf {
    /// The model whose [`Delta`](Model::Delta) or [`State`](Model::State) this is.
    type Model;
}

impl<S: DotStore> PartOf for Delta<S> {
    type Model = S;
}

/// The methods of [`Delta`] that the protocol calls. Those without a comment keep their name and meaning.
pub trait DeltaOps<M: Model>: Any {
    fn data_type(&self) -> &'static dyn Constructors<M>;
    fn own(&self) -> &DotSet;
    fn retired(&self) -> &DotSet;
    fn is_empty(&self) -> bool;
    fn entry_count(&self) -> usize;
    fn entry_dots(&self) -> DotSet;
    fn weigh(&self) -> (usize, usize);
    #[cfg(feature = "drive")]
    fn mismatches(&self) -> Vec<Mismatch>;
    /// Returns the dots of its entries in [`Red`](crdt_core::types::Red) data.
    #[cfg(feature = "drive")]
    fn red_dots(&self) -> DotSet;
    fn encode(&self) -> Vec<u8>;
    fn write_to(&self, to: &mut Encoder<'_>);
    fn write_entries_to(&self, to: &mut Encoder<'_>);
    fn restrict(&self, dots: &DotSet) -> M::Delta;
    /// Merges another delta into this one.
    fn join(&mut self, other: M::Delta) -> bool;
    /// Clones the delta.
    fn duplicate(&self) -> M::Delta;
    fn equals(&self, other: &M::Delta) -> bool;
    /// Whether each entry, with its keys, can be encoded in this many bytes.
    fn fits(&self, bytes_max: usize) -> bool;
    /// Calls `visit` for each entry, with the kinds of the stores on its path.
    fn visit_kinds(&self, visit: &mut dyn FnMut(&[Kind]));
    /// Whether the first entries of both are equal, whatever their dots.
    fn has_first_entry_of(&self, other: &M::Delta) -> bool;
}

impl<S: DotStore, M: Holds<S>> DeltaOps<M> for Delta<S> {
    fn data_type(&self) -> &'static dyn Constructors<M> {
        data_type::<S, M>()
    }

    fn own(&self) -> &DotSet {
        self.own()
    }

    fn retired(&self) -> &DotSet {
        self.retired()
    }

    fn is_empty(&self) -> bool {
        self.is_empty()
    }

    fn entry_count(&self) -> usize {
        self.entry_count()
    }

    fn entry_dots(&self) -> DotSet {
        self.entry_dots()
    }

    fn weigh(&self) -> (usize, usize) {
        self.weigh()
    }

    #[cfg(feature = "drive")]
    fn mismatches(&self) -> Vec<Mismatch> {
        self.mismatches()
    }

    #[cfg(feature = "drive")]
    fn red_dots(&self) -> DotSet {
        if !S::HAS_RED {
            return DotSet::new();
        }
        self.entries().filter(|(_, entry)| S::is_red(entry)).map(|(dot, _)| dot).collect()
    }

    fn encode(&self) -> Vec<u8> {
        self.encode()
    }

    fn write_to(&self, to: &mut Encoder<'_>) {
        self.write_to(to);
    }

    fn write_entries_to(&self, to: &mut Encoder<'_>) {
        self.write_entries_to(to);
    }

    fn restrict(&self, dots: &DotSet) -> M::Delta {
        M::from_delta(self.restrict(dots))
    }

    fn join(&mut self, other: M::Delta) -> bool {
        self.merge(M::into_delta(other))
    }

    fn duplicate(&self) -> M::Delta {
        M::from_delta(self.clone())
    }

    fn equals(&self, other: &M::Delta) -> bool {
        self == M::as_delta(other)
    }

    fn fits(&self, bytes_max: usize) -> bool {
        fits(self, bytes_max)
    }

    fn visit_kinds(&self, visit: &mut dyn FnMut(&[Kind])) {
        let mut kinds = Vec::new();
        for (_, entry) in self.entries() {
            kinds.clear();
            S::kinds_of(&entry, &mut kinds);
            visit(&kinds);
        }
    }

    fn has_first_entry_of(&self, other: &M::Delta) -> bool {
        let first = |delta: &Self| delta.entries().next().map(|(_, entry)| entry);
        first(self) == first(M::as_delta(other))
    }
}

/// Takes a delta, and leaves an empty one in its place.
pub(crate) fn take_delta<M: Model>(delta: &mut M::Delta) -> M::Delta {
    core::mem::replace(delta, delta.data_type().new_delta())
}

/// Returns whether each entry takes at most `bytes_max` when it is encoded. Twice its weight is an upper bound, which
/// mostly settles that without encoding.
pub(super) fn fits<S: DotStore>(delta: &Delta<S>, bytes_max: usize) -> bool {
    let (_, heaviest) = delta.weigh();
    heaviest.saturating_mul(2) <= bytes_max || fits_exactly(delta.clone(), bytes_max)
}

/// Returns whether each entry takes at most `bytes_max`, by encoding the delta and halving it while it is too large.
fn fits_exactly<S: DotStore>(mut delta: Delta<S>, bytes_max: usize) -> bool {
    if delta.encode().len() <= bytes_max {
        return true;
    }
    let count = delta.entry_count();
    if count <= 1 {
        // Only the entry counts. The rest of a delta is sets of dots, which have their own limits, so measure it
        // without the removals.
        return count == 0 || delta.restrict(delta.own()).encode().len() <= bytes_max;
    }
    let later = delta.split_off(count / 2);
    fits_exactly(delta, bytes_max) && fits_exactly(later, bytes_max)
}
