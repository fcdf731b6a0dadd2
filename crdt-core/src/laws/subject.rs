//! The trait for anything that can be tested: how to edit, merge, read and encode it.

use super::law::{Broken, Law};
use super::spec::Specification;
use std::fmt::Debug;
use std::prelude::rust_2024::*;

/// The edits that can be made to a subject.
pub(super) type OpOf<T> = <<T as Subject>::Spec as Specification>::Op;
/// The value that a reader of a subject sees.
type ValueOf<T> = <<T as Subject>::Spec as Specification>::Value;

/// An edit was refused, for this reason. The state must not have changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refused(
    /// The reason, as the type states it.
    pub String,
);

/// Anything that can be run through histories.
///
/// Types inside a [`Causal`](crate::Causal) get this from [`Store`](super::Store), and plain lattices from
/// [`Plain`](super::Plain). Implement it by hand only for something that is neither. Methods with a default check laws
/// that not every subject has.
pub trait Subject: 'static {
    /// The state of a replica.
    type State: Clone + PartialEq + Debug + Default;
    /// What an edit returns to be sent.
    type Delta: Clone + Debug;
    /// The identity that edits, with what it must remember.
    type Author;
    /// The specification of the type.
    type Spec: Specification;

    /// Returns the author with this number. Identities are in the same order as the numbers.
    fn author(number: usize) -> Self::Author;

    /// Returns a second author with the same identity and memory, for a search that follows two continuations of one
    /// history.
    fn branch(author: &Self::Author) -> Self::Author;

    /// Makes the edit `op`.
    fn edit(state: &mut Self::State, author: &mut Self::Author, op: &OpOf<Self>) -> Result<Self::Delta, Refused>;

    /// Merges a whole state. Returns true if and only if `state` grew.
    fn merge(state: &mut Self::State, other: &Self::State) -> bool;

    /// Merges a delta. Returns true if and only if `state` grew.
    fn merge_delta(state: &mut Self::State, delta: &Self::Delta) -> bool;

    /// Adds a delta to a group.
    fn group(group: &mut Self::Delta, delta: &Self::Delta);

    /// Returns the value that a reader sees.
    fn value(state: &Self::State) -> ValueOf<Self>;

    /// Returns the canonical bytes.
    fn encode(state: &Self::State) -> Vec<u8>;

    /// Encodes and decodes the state.
    fn reencode(state: &Self::State) -> Result<Self::State, String>;

    /// Encodes and decodes the delta.
    fn reencode_delta(delta: &Self::Delta) -> Result<Self::Delta, String>;

    /// Returns the delta with all edits of `giver` that `receiver` has not seen, or `None` if the type can only send
    /// whole states.
    fn since(_giver: &Self::State, _receiver: &Self::State) -> Option<Self::Delta> {
        None
    }

    /// Returns the smallest delta that brings `receiver` up to `giver`, or `None` if the type can only send whole
    /// states.
    fn difference(_giver: &Self::State, _receiver: &Self::State) -> Option<Self::Delta> {
        None
    }

    /// Returns whether each delta is the whole state. Such a delta carries its causes, and the type may be as small as a flag. So a
    /// run need not contain gaps or many states, but only edits that have an effect.
    fn sends_whole_states() -> bool {
        false
    }

    /// Checks further laws of an edit that led from `before` to `after`.
    fn check_edit(_before: &Self::State, _delta: &Self::Delta, _after: &Self::State) -> Result<(), Broken> {
        Ok(())
    }

    /// Checks further laws of an edit that makes `op` and then fails.
    fn check_failed_edit(_state: &Self::State, _op: &OpOf<Self>) -> Result<(), Broken> {
        Ok(())
    }

    /// Checks further laws of merging a delta, which led from `before` to `after`.
    fn check_merge(_before: &Self::State, _delta: &Self::Delta, _after: &Self::State) -> Result<(), Broken> {
        Ok(())
    }

    /// Checks further laws of one state.
    fn check_state(_state: &Self::State) -> Result<(), Broken> {
        Ok(())
    }

    /// Checks further laws of one state that take longer. This is called for only a few states in each history.
    fn check_parts(_state: &Self::State) -> Result<(), Broken> {
        Ok(())
    }

    /// Checks further laws of two states.
    fn check_pair(_one: &Self::State, _other: &Self::State) -> Result<(), Broken> {
        Ok(())
    }
}

/// Returns the join of two states.
pub(super) fn join<T: Subject>(one: &T::State, other: &T::State) -> T::State {
    let mut joined = one.clone();
    T::merge(&mut joined, other);
    joined
}

/// Returns a state with a delta merged into it.
pub(super) fn join_delta<T: Subject>(state: &T::State, delta: &T::Delta) -> T::State {
    let mut joined = state.clone();
    T::merge_delta(&mut joined, delta);
    joined
}

/// Returns whether `one` is below or equal to `other` in the order of the lattice.
pub(super) fn is_below<T: Subject>(one: &T::State, other: &T::State) -> bool {
    join::<T>(one, other) == *other
}

/// Encodes and decodes a state.
pub(super) fn reencoded<T: Subject>(state: &T::State) -> Result<T::State, Broken> {
    T::reencode(state).map_err(|error| Broken {
        law: Law::L10,
        story: std::format!("own bytes are refused: {error}\n state: {state:?}"),
    })
}
