//! crdt-core: the one this repository is about.

use crate::Who;
use crate::replica::{Deltas, InsertUnder, NumberSet, Replica, SetEdit, Stored, Write, lent};
use crate::workload::Random;
use crdt_core::dot_store::DotStore;
use crdt_core::values::Element;
use crdt_core::{
    Causal, Delta, GCounter, GSet, LwwRegister, Merge, MvRegister, OrMap, OrSet, PnCounter, ReplicaId, Timestamp,
    VersionVector, Writer,
};
use std::hint::black_box;

pub type Set<T> = Ours<OrSet<T>>;
/// A map of last-writer registers.
pub type Registers = Ours<OrMap<String, LwwRegister<u64>>>;
/// A map of sets.
pub type Sets = Ours<OrMap<String, OrSet<u64>>>;

/// A writer with an id that looks drawn, the same for each `number`.
pub fn writer(number: u64) -> Writer {
    let mut random = Random::new(!number);
    Writer::new(ReplicaId::from_u128(u128::from(random.bits()) << 64 | u128::from(random.bits())))
}

/// A data type in a causal state.
pub struct Ours<S: DotStore>(Causal<S>, Writer);

pub trait Edited: DotStore + 'static {
    type Edit: 'static;
    fn make(cursor: &mut Self::Cursor<'_>, edit: &Self::Edit);
}

impl<T: Element> Edited for OrSet<T> {
    type Edit = SetEdit<T>;
    fn make(set: &mut Self::Cursor<'_>, edit: &SetEdit<T>) {
        match edit {
            SetEdit::Insert(element) => _ = set.insert(element.clone()),
            SetEdit::Remove(element) => _ = set.remove(element),
        }
    }
}

impl Edited for MvRegister<u64> {
    type Edit = u64;
    fn make(register: &mut Self::Cursor<'_>, value: &u64) {
        register.write(*value);
    }
}

impl Edited for OrMap<String, LwwRegister<u64>> {
    type Edit = Write;
    fn make(map: &mut Self::Cursor<'_>, Write { wall_ms, key, value }: &Write) {
        match value {
            Some(value) => map.entry(key.clone()).write(Timestamp::new(*wall_ms, 0), *value),
            None => _ = map.remove(key),
        }
    }
}

impl Edited for OrMap<String, OrSet<u64>> {
    type Edit = InsertUnder;
    fn make(sets: &mut Self::Cursor<'_>, InsertUnder(key, element): &InsertUnder) {
        sets.entry(key.clone()).insert(*element);
    }
}

impl<S: Edited> Replica for Ours<S> {
    const WHO: Who = Who::Ours;
    type Edit = S::Edit;
    type State = Causal<S>;

    fn new(id: u64) -> Self {
        Self(Causal::new(), writer(id))
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state(), writer(id))
    }

    fn edit(&mut self, edit: &S::Edit) {
        black_box(&self.0.edit(&mut self.1, |cursor| S::make(cursor, edit)));
    }

    fn state(&self) -> Causal<S> {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<Causal<S>>) {
        self.0.merge(lent(other));
    }
}

impl<S: Edited> Deltas for Ours<S> {
    type Delta = Delta<S>;

    fn delta(&mut self, edit: &S::Edit) -> Delta<S> {
        self.0.edit(&mut self.1, |cursor| S::make(cursor, edit)).0
    }

    fn apply(&mut self, delta: &mut Option<Delta<S>>) {
        self.0.merge(lent(delta));
    }
}

impl<S: Edited> Stored for Ours<S> {
    fn encode(&self) -> Vec<u8> {
        self.0.encode()
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(Causal::decode(bytes).expect("its own bytes"), writer(9))
    }
}

impl NumberSet for Set<u64> {
    fn contains(&self, element: u64) -> bool {
        self.0.contains(&element)
    }

    fn send(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8> {
        let mut batch = Delta::<OrSet<u64>>::new();
        edits.iter().for_each(|edit| _ = batch.merge(self.delta(edit)));
        batch.encode()
    }
}

/// A data type that stands alone.
pub struct Alone<S>(pub S, ReplicaId);

pub trait Lattice: Clone + Default + for<'s> Merge<&'s Self> + 'static {
    type Edit: 'static;
    /// Makes the edit and its delta.
    fn make(&mut self, id: ReplicaId, edit: &Self::Edit);
}

/// An edit adds so many events.
impl Lattice for VersionVector {
    type Edit = u64;
    fn make(&mut self, id: ReplicaId, events: &u64) {
        self.raise(id, self.get(id) + events);
    }
}

impl Lattice for GCounter {
    type Edit = u64;
    fn make(&mut self, id: ReplicaId, amount: &u64) {
        black_box(&self.increment(id, *amount));
    }
}

/// An edit counts up by one, or down.
impl Lattice for PnCounter {
    type Edit = bool;
    fn make(&mut self, id: ReplicaId, up: &bool) {
        black_box(&if *up { self.increment(id, 1) } else { self.decrement(id, 1) });
    }
}

impl Lattice for GSet<u64> {
    type Edit = u64;
    fn make(&mut self, _: ReplicaId, element: &u64) {
        black_box(&self.insert(*element));
    }
}

/// An edit is a time and a value.
impl Lattice for LwwRegister<u64> {
    type Edit = (u64, u64);
    fn make(&mut self, id: ReplicaId, (wall_ms, value): &(u64, u64)) {
        black_box(&self.write_alone(Timestamp::new(*wall_ms, 0), id, *value));
    }
}

impl<S: Lattice> Replica for Alone<S> {
    const WHO: Who = Who::Ours;
    type Edit = S::Edit;
    type State = S;

    fn new(id: u64) -> Self {
        Self(S::default(), writer(id).id())
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state(), writer(id).id())
    }

    fn edit(&mut self, edit: &S::Edit) {
        self.0.make(self.1, edit);
    }

    fn state(&self) -> S {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<S>) {
        self.0.merge(lent(other));
    }
}
