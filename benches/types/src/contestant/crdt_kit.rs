//! `crdt-kit`: whole states by reference; deltas are computed by comparing two of them.

use super::{from_postcard, postcard_bytes};
use crate::Who;
use crate::replica::{NumberSet, Replica, Sent, SetEdit, Stored, Write, digest, lent};
use crdt_kit::clock::HybridTimestamp;
use crdt_kit::{Crdt, DeltaCrdt, GCounter, GSet, LWWMap, LWWRegister, MVRegister, ORSet, PNCounter};
use serde::{Serialize, de::DeserializeOwned};
use std::hash::Hash;

pub type Set<T> = Kit<ORSet<T>>;
pub type Registers = Kit<LWWMap<String, u64>>;

pub struct Kit<S>(pub S);

pub trait Edited: Crdt + Clone + 'static {
    type Edit: 'static;
    fn empty(id: u64) -> Self;
    fn make(&mut self, edit: &Self::Edit);
    fn digest(&self) -> u64;
}

fn stamp(physical: u64) -> HybridTimestamp {
    HybridTimestamp { physical, logical: 0, node_id: 1 }
}

impl Edited for GCounter {
    type Edit = u64;

    fn empty(id: u64) -> Self {
        Self::new(id)
    }

    fn make(&mut self, amount: &u64) {
        self.increment_by(*amount);
    }

    fn digest(&self) -> u64 {
        digest([self.value().to_string()])
    }
}

impl Edited for PNCounter {
    type Edit = bool;

    fn empty(id: u64) -> Self {
        Self::new(id)
    }

    fn make(&mut self, up: &bool) {
        if *up { self.increment() } else { self.decrement() }
    }

    fn digest(&self) -> u64 {
        digest([self.value().to_string()])
    }
}

impl Edited for GSet<u64> {
    type Edit = u64;

    fn empty(_: u64) -> Self {
        Self::new()
    }

    fn make(&mut self, element: &u64) {
        self.insert(*element);
    }

    fn digest(&self) -> u64 {
        digest(self.iter())
    }
}

impl Edited for LWWRegister<u64> {
    type Edit = (u64, u64);

    fn empty(_: u64) -> Self {
        Self::with_timestamp(0, stamp(0))
    }

    fn make(&mut self, (wall_ms, value): &(u64, u64)) {
        self.set_with_timestamp(*value, stamp(*wall_ms));
    }

    fn digest(&self) -> u64 {
        digest([self.value()])
    }
}

impl Edited for MVRegister<u64> {
    type Edit = u64;

    fn empty(id: u64) -> Self {
        Self::new(id)
    }

    fn make(&mut self, value: &u64) {
        self.set(*value);
    }

    fn digest(&self) -> u64 {
        digest(self.values())
    }
}

impl<T: Ord + Hash + Clone + 'static> Edited for ORSet<T> {
    type Edit = SetEdit<T>;

    fn empty(id: u64) -> Self {
        Self::new(id)
    }

    fn make(&mut self, edit: &SetEdit<T>) {
        match edit {
            SetEdit::Insert(element) => self.insert(element.clone()),
            SetEdit::Remove(element) => _ = self.remove(element),
        }
    }

    fn digest(&self) -> u64 {
        digest(self.iter())
    }
}

impl Edited for LWWMap<String, u64> {
    type Edit = Write;

    fn empty(_: u64) -> Self {
        Self::new()
    }

    fn make(&mut self, Write { wall_ms, key, value }: &Write) {
        match value {
            Some(value) => self.insert(key.clone(), *value, stamp(*wall_ms)),
            None => _ = self.remove(key, stamp(*wall_ms)),
        }
    }

    fn digest(&self) -> u64 {
        digest(self.iter())
    }
}

impl<S: Edited> Replica for Kit<S> {
    const WHO: Who = Who::CrdtKit;
    const MAKES_DELTAS: bool = false;
    type Edit = S::Edit;
    type State = S;

    fn new(id: u64) -> Self {
        Self(S::empty(id))
    }

    /// Its only way to copy a state under another id is to merge it into a new one.
    fn fork(&self, id: u64) -> Self {
        let mut copy = S::empty(id);
        copy.merge(&self.0);
        Self(copy)
    }

    fn edit(&mut self, edit: &S::Edit) {
        self.0.make(edit);
    }

    fn state(&self) -> S {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<S>) {
        self.0.merge(lent(other));
    }

    fn digest(&self) -> Option<u64> {
        Some(self.0.digest())
    }
}

impl<S: Edited + Serialize + DeserializeOwned> Stored for Kit<S> {
    fn encode(&self) -> Vec<u8> {
        postcard_bytes(&self.0)
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(from_postcard(bytes))
    }
}

impl<S> Sent for Kit<S>
where
    S: Edited + DeltaCrdt<Delta: Serialize + DeserializeOwned> + Serialize + DeserializeOwned,
{
    fn send(&mut self, edit: &S::Edit) -> Vec<u8> {
        let before = self.state();
        self.edit(edit);
        postcard_bytes(&self.0.delta(&before))
    }

    fn receive(&mut self, bytes: &[u8]) {
        self.0.apply_delta(&from_postcard(bytes));
    }

    fn receive_state(&mut self, bytes: &[u8]) {
        self.0.merge(&from_postcard(bytes));
    }
}

impl NumberSet for Set<u64> {
    fn contains(&self, element: u64) -> bool {
        self.0.contains(&element)
    }

    fn send_all(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8> {
        let before = self.state();
        self.fill(edits);
        postcard_bytes(&self.0.delta(&before))
    }
}
