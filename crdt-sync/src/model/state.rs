//! The operations of the protocol on states.

use core::any::Any;
use std::borrow::Cow;

use crdt_core::changes::{Change, Path};
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::conflicts::{Conflict, ConflictWatch};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::{Checkpoint, Moves, Outline, Sender};
use crdt_core::migrations::Migration;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::{Causal, Delta, Document, EditError, Merge as _, ReplicaId, Writer};

use super::delta::fits;
use super::{Constructors, Holds, Model, PartOf, data_type};

impl<S: DotStore> PartOf for Causal<S> {
    type Model = S;
}

/// The methods of [`Causal`] that the protocol calls. Those without a comment keep their name and meaning.
pub trait StateOps<M: Model>: Any {
    fn data_type(&self) -> &'static dyn Constructors<M>;
    fn seen(&self) -> &DotSet;
    fn live(&self) -> DotSet;
    fn live_len(&self) -> usize;
    fn live_runs_len(&self) -> usize;
    fn live_within(&self, dots: &DotSet) -> DotSet;
    fn live_outside(&self, dots: &DotSet) -> DotSet;
    #[cfg(feature = "feed")]
    fn dots_digest(&self) -> u64;
    fn content_digest(&self) -> u128;
    /// Calls `Footprint::of`.
    #[cfg(feature = "relay")]
    fn footprint(&self) -> super::footprint::Footprint;
    fn encode(&self) -> Vec<u8>;
    fn untyped(&self) -> Option<&Document>;
    fn restrict(&self, dots: &DotSet) -> M::Delta;
    fn moves_of(&self, delta: &M::Delta) -> Moves;
    fn equivocations(&self, delta: &M::Delta) -> Vec<Dot>;
    fn places_of(&self, delta: &M::Delta) -> Vec<Path>;
    #[cfg(feature = "drive")]
    fn paths_of(&self, delta: &M::Delta) -> Vec<Path>;
    /// Merges a delta, and may take over its entries without a copy.
    fn merge_owned(&mut self, delta: M::Delta) -> bool;
    /// Merges a delta.
    fn merge_borrowed(&mut self, delta: &M::Delta) -> bool;
    fn merge_reporting(&mut self, delta: Cow<'_, M::Delta>, outline: Outline) -> (Vec<Change>, Vec<Path>);
    fn mark(&mut self, writer: &mut Writer) -> Dot;
    fn forget_removed(&mut self);
    /// Calls [`Checkpoint::new`].
    fn checkpoint(&self, writer: &Writer) -> Box<M::Checkpoint>;
    fn rights_counter(&self, entry: &M::Delta) -> Option<&BoundedCounter>;
    fn grant_rights(
        &mut self,
        writer: &mut Writer,
        entry: &M::Delta,
        to: ReplicaId,
        amount: u64,
        bytes_max: usize,
    ) -> Result<M::Delta, EditError>;
    fn inherit_rights(
        &mut self,
        writer: &mut Writer,
        entry: &M::Delta,
        is_own: &dyn Fn(ReplicaId) -> bool,
        bytes_max: usize,
    ) -> Result<M::Delta, EditError>;
    /// Calls [`ConflictWatch::recall`] and [`ConflictWatch::look`].
    fn find_conflicts(&self, watch: &mut ConflictWatch, stored: &[Vec<u8>]) -> Vec<Conflict>;
    /// Calls [`ConflictWatch::complete`].
    fn complete_conflict(&self, watch: &ConflictWatch, edit: &[u8]) -> Vec<u8>;
    /// Calls [`ConflictWatch::removed_around`].
    fn removed_around(&self, watch: &ConflictWatch, path: &[crdt_core::changes::Step]) -> Option<Vec<u8>>;
    /// Calls [`ConflictWatch::is_whole_value`].
    fn is_whole_value(&self, watch: &ConflictWatch, conflict: &Conflict) -> bool;
    /// Keeps what the merge of this delta will remove, for [`conflicts_after`](Self::conflicts_after).
    fn conflicts_before(&self, delta: &M::Delta) -> Box<dyn Any>;
    /// Returns the conflicts that the merge has caused.
    fn conflicts_after(&self, watch: &mut ConflictWatch, before: &dyn Any, sender: Option<&Sender>) -> Vec<Conflict>;
}

impl<S: DotStore, M: Holds<S>> StateOps<M> for Causal<S> {
    fn data_type(&self) -> &'static dyn Constructors<M> {
        data_type::<S, M>()
    }

    fn seen(&self) -> &DotSet {
        self.seen()
    }

    fn live(&self) -> DotSet {
        self.live()
    }

    fn live_len(&self) -> usize {
        self.live_len()
    }

    fn live_runs_len(&self) -> usize {
        self.live_runs_len()
    }

    fn live_within(&self, dots: &DotSet) -> DotSet {
        self.live_within(dots)
    }

    fn live_outside(&self, dots: &DotSet) -> DotSet {
        self.live_outside(dots)
    }

    #[cfg(feature = "feed")]
    fn dots_digest(&self) -> u64 {
        self.dots_digest()
    }

    #[cfg(feature = "relay")]
    fn footprint(&self) -> super::footprint::Footprint {
        super::footprint::Footprint::of(self)
    }

    fn content_digest(&self) -> u128 {
        self.content_digest()
    }

    fn encode(&self) -> Vec<u8> {
        self.encode()
    }

    fn untyped(&self) -> Option<&Document> {
        S::untyped(self)
    }

    fn restrict(&self, dots: &DotSet) -> M::Delta {
        M::from_delta(self.restrict(dots))
    }

    fn moves_of(&self, delta: &M::Delta) -> Moves {
        self.moves_of(M::as_delta(delta))
    }

    fn equivocations(&self, delta: &M::Delta) -> Vec<Dot> {
        self.equivocations(M::as_delta(delta))
    }

    fn places_of(&self, delta: &M::Delta) -> Vec<Path> {
        self.places_of(M::as_delta(delta))
    }

    #[cfg(feature = "drive")]
    fn paths_of(&self, delta: &M::Delta) -> Vec<Path> {
        self.paths_of(M::as_delta(delta))
    }

    fn merge_owned(&mut self, delta: M::Delta) -> bool {
        self.merge(M::into_delta(delta))
    }

    fn merge_borrowed(&mut self, delta: &M::Delta) -> bool {
        self.merge(M::as_delta(delta))
    }

    fn merge_reporting(&mut self, delta: Cow<'_, M::Delta>, outline: Outline) -> (Vec<Change>, Vec<Path>) {
        let delta = match delta {
            Cow::Owned(delta) => Cow::Owned(M::into_delta(delta)),
            Cow::Borrowed(delta) => Cow::Borrowed(M::as_delta(delta)),
        };
        self.merge_reporting(delta, outline)
    }

    fn mark(&mut self, writer: &mut Writer) -> Dot {
        self.mark(writer)
    }

    fn forget_removed(&mut self) {
        self.forget_removed();
    }

    fn checkpoint(&self, writer: &Writer) -> Box<M::Checkpoint> {
        M::from_checkpoint(Checkpoint::new(self, writer))
    }

    fn rights_counter(&self, entry: &M::Delta) -> Option<&BoundedCounter> {
        self.rights_counter(M::as_delta(entry))
    }

    fn grant_rights(
        &mut self,
        writer: &mut Writer,
        entry: &M::Delta,
        to: ReplicaId,
        amount: u64,
        bytes_max: usize,
    ) -> Result<M::Delta, EditError> {
        self.grant_rights(writer, M::as_delta(entry), to, amount, |delta| check_size(delta, bytes_max))
            .map(M::from_delta)
    }

    fn inherit_rights(
        &mut self,
        writer: &mut Writer,
        entry: &M::Delta,
        is_own: &dyn Fn(ReplicaId) -> bool,
        bytes_max: usize,
    ) -> Result<M::Delta, EditError> {
        self.inherit_rights(writer, M::as_delta(entry), is_own, |delta| check_size(delta, bytes_max)).map(M::from_delta)
    }

    fn find_conflicts(&self, watch: &mut ConflictWatch, stored: &[Vec<u8>]) -> Vec<Conflict> {
        let mut conflicts = watch.recall(self, stored);
        conflicts.append(&mut watch.look(self));
        conflicts
    }

    fn complete_conflict(&self, watch: &ConflictWatch, edit: &[u8]) -> Vec<u8> {
        watch.complete(self, edit)
    }

    fn removed_around(&self, watch: &ConflictWatch, path: &[crdt_core::changes::Step]) -> Option<Vec<u8>> {
        watch.removed_around(self, path)
    }

    fn is_whole_value(&self, watch: &ConflictWatch, conflict: &Conflict) -> bool {
        watch.is_whole_value(self, conflict)
    }

    fn conflicts_before(&self, delta: &M::Delta) -> Box<dyn Any> {
        Box::new(ConflictWatch::before(self, M::as_delta(delta)))
    }

    fn conflicts_after(&self, watch: &mut ConflictWatch, before: &dyn Any, sender: Option<&Sender>) -> Vec<Conflict> {
        Migration::conflicts_after(watch, self, before.downcast_ref().expect("the same state has made it"), sender)
    }
}

/// Fails with `TooLarge` if any entry of the delta takes more than `bytes_max`.
fn check_size<S: DotStore>(delta: &Delta<S>, bytes_max: usize) -> Result<(), EditError> {
    if fits(delta, bytes_max) { Ok(()) } else { Err(EditError::TooLarge) }
}
