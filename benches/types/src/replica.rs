//! What a contestant offers, and the edits that it is asked for.

use crate::Who;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// One replica of one data type in one library.
pub trait Replica: Sized + 'static {
    const WHO: Who;
    /// Whether an edit also makes what another replica needs.
    const MAKES_DELTAS: bool = true;

    type Edit: 'static;
    /// The whole state, as another replica merges it.
    type State: 'static;

    fn new(id: u64) -> Self;
    /// A copy that writes under another id.
    fn fork(&self, id: u64) -> Self;
    /// Makes one edit. Its delta is dropped at once, as after sending it.
    fn edit(&mut self, edit: &Self::Edit);
    fn state(&self) -> Self::State;
    /// A library that consumes the state takes it, so that dropping it is part of its merge.
    fn merge(&mut self, other: &mut Option<Self::State>);

    /// The [`digest`] of what a reader sees, by which the contestants of a row check each other. A library without one
    /// is not checked.
    fn digest(&self) -> Option<u64> {
        None
    }

    /// Makes many edits, outside of a measurement.
    fn fill(&mut self, edits: &[Self::Edit]) {
        edits.iter().for_each(|edit| self.edit(edit));
    }

    fn of(edits: &[Self::Edit]) -> Self {
        let mut replica = Self::new(1);
        replica.fill(edits);
        replica
    }

    /// A copy in which another writer has made these edits.
    fn after(&self, id: u64, edits: &[Self::Edit]) -> Self {
        let mut fork = self.fork(id);
        fork.fill(edits);
        fork
    }
}

/// A replica that can pass on one edit alone, in memory.
pub trait Deltas: Replica {
    type Delta: Clone + 'static;

    /// Makes one edit.
    fn delta(&mut self, edit: &Self::Edit) -> Self::Delta;
    fn apply(&mut self, delta: &mut Option<Self::Delta>);
}

/// A replica that has bytes.
pub trait Stored: Replica {
    fn encode(&self) -> Vec<u8>;
    fn decode(bytes: &[u8]) -> Self;
}

/// A replica whose deltas and states travel as bytes.
pub trait Sent: Stored {
    /// Makes one edit, and encodes its delta.
    fn send(&mut self, edit: &Self::Edit) -> Vec<u8>;
    /// Decodes a delta, and merges it.
    fn receive(&mut self, bytes: &[u8]);
    /// Decodes a state, and merges it.
    fn receive_state(&mut self, bytes: &[u8]);
}

/// An add-wins set of numbers.
pub trait NumberSet: Replica<Edit = SetEdit<u64>> {
    fn contains(&self, element: u64) -> bool;
    /// Makes the edits, and returns the one message that carries them.
    fn send_all(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8>;
}

#[derive(Clone)]
pub enum SetEdit<T> {
    Insert(T),
    Remove(T),
}

/// A write to a map of registers. Without a value, it removes the key.
#[derive(Clone)]
pub struct Write {
    pub wall_ms: u64,
    pub key: String,
    pub value: Option<u64>,
}

/// An insert into a set under a key.
#[derive(Clone)]
pub struct InsertUnder(pub String, pub u64);

/// Nodes are numbered as they are created. Each goes in front of its siblings, and one without a parent to the root.
pub enum TreeEdit {
    Create { parent: Option<usize> },
    Move { node: usize, parent: Option<usize> },
}

/// A hash of some items that does not depend on their order.
pub fn digest(items: impl IntoIterator<Item: Hash>) -> u64 {
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    items.into_iter().map(|item| hasher.hash_one(item)).fold(0, u64::wrapping_add)
}

/// Takes what a merge consumes.
pub fn taken<T>(input: &mut Option<T>) -> T {
    input.take().expect("each run has its own input")
}

/// Borrows what a merge only reads.
pub fn lent<T>(input: &Option<T>) -> &T {
    input.as_ref().expect("each run has its own input")
}
