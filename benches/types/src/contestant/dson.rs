//! `dson`: dot stores with a causal context, joined by value.

use super::{from_postcard, postcard_bytes};
use crate::Who;
use crate::replica::{NumberSet, Replica, SetEdit, Stored, Write, digest, taken};
use dson::crdts::mvreg::MvRegValue;
use dson::sentinel::DummySentinel;
use dson::{CausalDotStore, Dot, DotFun, DotMap, DotStoreJoin, Identifier, MvReg};
use serde::{Serialize, de::DeserializeOwned};
use std::fmt::Debug;
use std::hash::Hash;
use std::hint::black_box;

/// It has no set of its own; this is how its dot stores spell one.
pub type Set<T> = Dson<DotMap<T, DotFun<()>>>;
/// A map of multi-value registers.
pub type Registers = Dson<DotMap<String, MvReg>>;

pub struct Dson<S>(pub CausalDotStore<S>, Identifier);

pub trait Edited: DotStoreJoin<DummySentinel> + Clone + Default + 'static {
    type Edit: 'static;
    /// The dots that an edit retires.
    fn replaced(&self, edit: &Self::Edit) -> Vec<Dot>;
    /// Makes the edit in the store alone. Returns whether it took the dot.
    fn place(&mut self, dot: Dot, edit: &Self::Edit) -> bool;
    fn digest(&self) -> u64;
}

impl Edited for MvReg {
    type Edit = u64;

    fn replaced(&self, _: &u64) -> Vec<Dot> {
        self.0.keys().collect()
    }

    fn place(&mut self, dot: Dot, value: &u64) -> bool {
        *self = Self::default();
        self.push(dot, *value);
        true
    }

    fn digest(&self) -> u64 {
        digest(numbers(self))
    }
}

impl<T: Hash + Eq + Clone + Debug + 'static> Edited for DotMap<T, DotFun<()>> {
    type Edit = SetEdit<T>;

    fn replaced(&self, (SetEdit::Insert(element) | SetEdit::Remove(element)): &SetEdit<T>) -> Vec<Dot> {
        self.get(element).into_iter().flat_map(DotFun::keys).collect()
    }

    fn place(&mut self, dot: Dot, edit: &SetEdit<T>) -> bool {
        match edit {
            SetEdit::Insert(element) => {
                let mut dots = DotFun::default();
                dots.set(dot, ());
                self.insert(element.clone(), dots);
            }
            SetEdit::Remove(element) => _ = self.remove(element),
        }
        matches!(edit, SetEdit::Insert(_))
    }

    fn digest(&self) -> u64 {
        digest(self.keys())
    }
}

impl Edited for DotMap<String, MvReg> {
    type Edit = Write;

    fn replaced(&self, write: &Write) -> Vec<Dot> {
        self.get(&write.key).into_iter().flat_map(|register| register.0.keys()).collect()
    }

    fn place(&mut self, dot: Dot, Write { key, value, .. }: &Write) -> bool {
        match value {
            Some(value) => {
                let mut register = MvReg::default();
                register.push(dot, *value);
                self.insert(key.clone(), register);
            }
            None => _ = self.remove(key),
        }
        value.is_some()
    }

    fn digest(&self) -> u64 {
        digest(self.iter().flat_map(|(key, register)| numbers(register).map(move |value| (key, value))))
    }
}

fn numbers(register: &MvReg) -> impl Iterator<Item = u64> {
    register.0.values().map(|value| match value {
        MvRegValue::U64(number) => *number,
        other => panic!("{other:?} was never written"),
    })
}

fn identifier(id: u64) -> Identifier {
    Identifier::new(0, id as u16)
}

fn join<S: Edited>(state: &mut CausalDotStore<S>, other: CausalDotStore<S>) {
    state.consume(other, &mut DummySentinel).unwrap_or_else(|never| match never {});
}

impl<S: Edited> Replica for Dson<S> {
    const WHO: Who = Who::Dson;
    type Edit = S::Edit;
    type State = CausalDotStore<S>;

    fn new(id: u64) -> Self {
        Self(CausalDotStore::default(), identifier(id))
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state(), identifier(id))
    }

    fn edit(&mut self, edit: &S::Edit) {
        black_box(&self.delta(edit));
    }

    /// Writes straight into the store. An edit through the library joins its delta into the whole map, so a million of them
    /// would take hours.
    fn fill(&mut self, edits: &[S::Edit]) {
        for edit in edits {
            let dot = self.0.context.next_dot_for(self.1);
            if self.0.store.place(dot, edit) {
                self.0.context.insert_next_dot(dot);
            }
        }
    }

    fn state(&self) -> CausalDotStore<S> {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<CausalDotStore<S>>) {
        join(&mut self.0, taken(other));
    }

    fn digest(&self) -> Option<u64> {
        Some(self.0.store.digest())
    }
}

impl<S: Edited> Dson<S> {
    /// Makes one edit.
    fn delta(&mut self, edit: &S::Edit) -> CausalDotStore<S> {
        let (mut delta, dot) = (CausalDotStore::<S>::default(), self.0.context.next_dot_for(self.1));
        let taken = delta.store.place(dot, edit).then_some(dot);
        self.0.store.replaced(edit).into_iter().chain(taken).for_each(|dot| delta.context.insert_dot(dot));
        join(&mut self.0, delta.clone());
        delta
    }
}

impl<S: Edited + Serialize + DeserializeOwned> Stored for Dson<S> {
    fn encode(&self) -> Vec<u8> {
        postcard_bytes(&self.0)
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(from_postcard(bytes), identifier(9))
    }
}

impl NumberSet for Set<u64> {
    fn contains(&self, element: u64) -> bool {
        self.0.store.has(&element)
    }

    fn send_all(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8> {
        let mut batch = CausalDotStore::default();
        edits.iter().for_each(|edit| join(&mut batch, self.delta(edit)));
        postcard_bytes(&batch)
    }
}
