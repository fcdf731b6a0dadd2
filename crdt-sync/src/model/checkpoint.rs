//! The operations of the protocol on checkpoints.

use crdt_core::clocks::{Dot, DotRun};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::Checkpoint;
use crdt_core::{ReplicaId, Writer};

use super::{Holds, Model};

/// The methods of [`Checkpoint`] that the protocol calls. Those without a comment keep their name and meaning.
pub trait CheckpointOps<M: Model> {
    fn first(&self) -> Dot;
    fn totals(&self) -> M::Delta;
    fn followed_by(&mut self, writer: ReplicaId);
    fn dots(&self, state: &M::State) -> Option<DotRun>;
    fn advance(&self, state: &M::State, writer: &Writer) -> Box<M::Checkpoint>;
    fn reissue(&self, state: &M::State, fresh: ReplicaId) -> Option<M::Delta>;
    fn roll_back(self: Box<Self>, state: &mut M::State) -> M::Delta;
}

impl<S: DotStore, M: Holds<S>> CheckpointOps<M> for Checkpoint<S> {
    fn first(&self) -> Dot {
        self.first()
    }

    fn totals(&self) -> M::Delta {
        M::from_delta(self.totals())
    }

    fn followed_by(&mut self, writer: ReplicaId) {
        self.followed_by(writer);
    }

    fn dots(&self, state: &M::State) -> Option<DotRun> {
        self.dots(M::as_state(state))
    }

    fn advance(&self, state: &M::State, writer: &Writer) -> Box<M::Checkpoint> {
        M::from_checkpoint(self.advance(M::as_state(state), writer))
    }

    fn reissue(&self, state: &M::State, fresh: ReplicaId) -> Option<M::Delta> {
        self.reissue(M::as_state(state), fresh).map(M::from_delta)
    }

    fn roll_back(self: Box<Self>, state: &mut M::State) -> M::Delta {
        M::from_delta(Checkpoint::roll_back(*self, M::as_state_mut(state)))
    }
}
