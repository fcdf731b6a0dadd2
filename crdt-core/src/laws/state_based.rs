//! Testing state-based CRDTs: types that have a [`Merge`], and no deltas.

use super::execution::View;
use super::op::{Few, Put};
use super::spec::Specification;
use super::store::replica_id;
use super::subject::{Refused, Subject};
use crate::{Merge, ReplicaId};
use std::fmt::Debug;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// A type with a [`Merge`] that can be tested. Replicas start with its default value, and send their whole state after an edit.
///
/// ```
/// use crdt_core::laws::{EnrolledState, Plan, StateBased, search};
/// use crdt_core::{Merge, ReplicaId};
///
/// #[derive(Clone, PartialEq, Default, Debug)]
/// struct HighScore(u32);
///
/// impl Merge for HighScore {
///     fn merge(&mut self, other: Self) -> bool {
///         let grew = other.0 > self.0;
///         self.0 = self.0.max(other.0);
///         grew
///     }
/// }
///
/// impl EnrolledState for HighScore {
///     type Edit = u32;
///
///     fn perform(&mut self, _me: ReplicaId, score: u32) {
///         self.merge(Self(score));
///     }
/// }
///
/// assert!(search::<StateBased<HighScore>>(&Plan { histories: 100, fresh: 0, steps: 30, seed: 1 }).is_ok());
/// ```
///
/// Implement [`EnrolledPlain`](super::EnrolledPlain) instead to test deltas, an encoding, refused edits, or a specification that
/// depends on which edit knew of which.
#[diagnostic::on_unimplemented(
    message = "the law suite does not know how to edit `{Self}`",
    note = "implement `crdt_core::laws::EnrolledState` for it: name the arguments of an edit, and call your method with them"
)]
pub trait EnrolledState: Merge + Clone + PartialEq + Default + Debug + 'static {
    /// The arguments of one edit: an integer, a `bool`, a `String`, bytes, or options and pairs of these. Implement [`Few`] for
    /// any other type.
    type Edit: Few;

    /// Makes an edit at the replica `me`.
    ///
    /// Where an edit takes a writer, pass `&mut Writer::new(me)`. It goes on after the edits that `self` holds, and that is
    /// safe here: the suite gives a replica a fresh id whenever it restores an older copy.
    fn perform(&mut self, me: ReplicaId, edit: Self::Edit);

    /// Returns the state of a replica that knows these edits, computed without `merge`. Causes come before their effects.
    ///
    /// This is the specification ([`Law::L11`](super::Law::L11)). The default has none, so a merge that keeps the other laws
    /// passes even if it keeps the wrong value. Return `Some` for all edits or for none.
    fn expected(_edits: &[Self::Edit]) -> Option<Self> {
        None
    }
}

/// Makes a [`Subject`] of a type that implements [`EnrolledState`].
#[derive(Debug)]
#[non_exhaustive]
pub struct StateBased<T>(PhantomData<T>);

impl<T: EnrolledState> Specification for StateBased<T> {
    type Op = Put<T::Edit>;
    type Value = Option<T>;

    fn value(view: &View<'_, Self::Op>) -> Option<T> {
        T::expected(&Vec::from_iter(view.iter().map(|event| event.op.0.clone())))
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        view.is_empty()
    }
}

impl<T: EnrolledState> Subject for StateBased<T> {
    type State = T;
    type Delta = T;
    type Author = ReplicaId;
    type Spec = Self;

    fn author(number: usize) -> ReplicaId {
        replica_id(number)
    }

    fn branch(author: &ReplicaId) -> ReplicaId {
        *author
    }

    fn edit(state: &mut T, author: &mut ReplicaId, op: &Put<T::Edit>) -> Result<T, Refused> {
        state.perform(*author, op.0.clone());
        Ok(state.clone())
    }

    fn merge(state: &mut T, other: &T) -> bool {
        state.merge(other.clone())
    }

    fn merge_delta(state: &mut T, delta: &T) -> bool {
        state.merge(delta.clone())
    }

    fn group(group: &mut T, delta: &T) {
        group.merge(delta.clone());
    }

    /// Returns `None` if the type has no specification, which then says the same.
    fn value(state: &T) -> Option<T> {
        T::expected(&[]).map(|_| state.clone())
    }

    /// Returns no bytes. The `Debug` text would not do, as two equal hash maps print differently.
    fn encode(_state: &T) -> Vec<u8> {
        Vec::new()
    }

    fn reencode(state: &T) -> Result<T, String> {
        Ok(state.clone())
    }

    fn reencode_delta(delta: &T) -> Result<T, String> {
        Ok(delta.clone())
    }

    fn sends_whole_states() -> bool {
        true
    }
}
