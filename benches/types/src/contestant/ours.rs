//! crdt-core: the one this repository is about. It is edited with the calls of the first tutorial.

use crate::Who;
use crate::replica::{Deltas, InsertUnder, NumberSet, Replica, Sent, SetEdit, Stored, Write, digest, lent};
use crate::workload::Random;
use crdt_core::codec::Canonical;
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
pub struct Ours<S: DotStore>(pub Causal<S>, pub Writer);

pub trait Edited: DotStore + 'static {
    type Edit: 'static;
    fn make(state: &mut Causal<Self>, me: &mut Writer, edit: &Self::Edit) -> Delta<Self>;
    fn digest(&self) -> u64;
}

impl<T: Element> Edited for OrSet<T> {
    type Edit = SetEdit<T>;

    fn make(set: &mut Causal<Self>, me: &mut Writer, edit: &SetEdit<T>) -> Delta<Self> {
        match edit {
            SetEdit::Insert(element) => set.insert(me, element.clone()),
            SetEdit::Remove(element) => set.remove(me, element),
        }
    }

    fn digest(&self) -> u64 {
        digest(self.iter())
    }
}

impl Edited for MvRegister<u64> {
    type Edit = u64;

    fn make(register: &mut Causal<Self>, me: &mut Writer, value: &u64) -> Delta<Self> {
        register.write(me, *value)
    }

    fn digest(&self) -> u64 {
        digest(self.values())
    }
}

impl Edited for OrMap<String, LwwRegister<u64>> {
    type Edit = Write;

    fn make(map: &mut Causal<Self>, me: &mut Writer, Write { wall_ms, key, value }: &Write) -> Delta<Self> {
        match value {
            Some(value) => map.edit(me, |map| map.entry(key.clone()).write(Timestamp::new(*wall_ms, 0), *value)).0,
            None => map.edit(me, |map| map.remove(key)).0,
        }
    }

    fn digest(&self) -> u64 {
        digest(self.iter().filter_map(|(key, register)| Some((key, register.get()?))))
    }
}

impl Edited for OrMap<String, OrSet<u64>> {
    type Edit = InsertUnder;

    fn make(sets: &mut Causal<Self>, me: &mut Writer, InsertUnder(key, element): &InsertUnder) -> Delta<Self> {
        sets.edit(me, |sets| sets.entry(key.clone()).insert(*element)).0
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|(key, set)| (key, digest(set.iter()))))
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
        black_box(&self.delta(edit));
    }

    fn state(&self) -> Causal<S> {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<Causal<S>>) {
        self.0.merge(lent(other));
    }

    fn digest(&self) -> Option<u64> {
        Some(<S as Edited>::digest(&self.0))
    }
}

impl<S: Edited> Deltas for Ours<S> {
    type Delta = Delta<S>;

    fn delta(&mut self, edit: &S::Edit) -> Delta<S> {
        S::make(&mut self.0, &mut self.1, edit)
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

impl<S: Edited> Sent for Ours<S> {
    fn send(&mut self, edit: &S::Edit) -> Vec<u8> {
        self.delta(edit).encode()
    }

    fn receive(&mut self, bytes: &[u8]) {
        self.0.merge(Delta::<S>::decode(bytes).expect("its own bytes"));
    }

    fn receive_state(&mut self, bytes: &[u8]) {
        self.0.merge(Causal::<S>::decode(bytes).expect("its own bytes"));
    }
}

impl NumberSet for Set<u64> {
    fn contains(&self, element: u64) -> bool {
        self.0.contains(&element)
    }

    fn send_all(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8> {
        let mut batch = Delta::<OrSet<u64>>::new();
        edits.iter().for_each(|edit| _ = batch.merge(self.delta(edit)));
        batch.encode()
    }
}

/// A data type that stands alone. Its deltas have its own type.
pub struct Alone<S>(pub S, Writer);

pub trait Lattice: Clone + Default + Canonical + Merge + for<'s> Merge<&'s Self> + 'static {
    type Edit: 'static;
    fn make(&mut self, me: &mut Writer, edit: &Self::Edit) -> Self;
    fn digest(&self) -> u64;
}

/// An edit adds so many events, at least one.
impl Lattice for VersionVector {
    type Edit = u64;

    fn make(&mut self, me: &mut Writer, events: &u64) -> Self {
        for _ in 1..*events {
            let _ = self.increment(&mut *me);
        }
        self.increment(me)
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|(_, count)| count))
    }
}

impl Lattice for GCounter {
    type Edit = u64;

    fn make(&mut self, me: &mut Writer, amount: &u64) -> Self {
        self.increment(me, *amount).expect("the total is small")
    }

    fn digest(&self) -> u64 {
        digest([self.value().to_string()])
    }
}

/// An edit counts up by one, or down.
impl Lattice for PnCounter {
    type Edit = bool;

    fn make(&mut self, me: &mut Writer, up: &bool) -> Self {
        let delta = if *up { self.increment(me, 1) } else { self.decrement(me, 1) };
        delta.expect("the totals are small")
    }

    fn digest(&self) -> u64 {
        digest([self.value().to_string()])
    }
}

impl Lattice for GSet<u64> {
    type Edit = u64;

    fn make(&mut self, _: &mut Writer, element: &u64) -> Self {
        self.insert(*element)
    }

    fn digest(&self) -> u64 {
        digest(self.iter())
    }
}

/// An edit is a time and a value.
impl Lattice for LwwRegister<u64> {
    type Edit = (u64, u64);

    fn make(&mut self, me: &mut Writer, (wall_ms, value): &(u64, u64)) -> Self {
        self.write(me, Timestamp::new(*wall_ms, 0), *value)
    }

    fn digest(&self) -> u64 {
        digest(self.get())
    }
}

impl<S: Lattice> Replica for Alone<S> {
    const WHO: Who = Who::Ours;
    type Edit = S::Edit;
    type State = S;

    fn new(id: u64) -> Self {
        Self(S::default(), writer(id))
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state(), writer(id))
    }

    fn edit(&mut self, edit: &S::Edit) {
        black_box(&self.0.make(&mut self.1, edit));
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

impl<S: Lattice> Stored for Alone<S> {
    fn encode(&self) -> Vec<u8> {
        self.0.encode()
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(S::decode(bytes).expect("its own bytes"), writer(9))
    }
}

impl<S: Lattice> Sent for Alone<S> {
    fn send(&mut self, edit: &S::Edit) -> Vec<u8> {
        self.0.make(&mut self.1, edit).encode()
    }

    fn receive(&mut self, bytes: &[u8]) {
        self.receive_state(bytes);
    }

    fn receive_state(&mut self, bytes: &[u8]) {
        self.0.merge(S::decode(bytes).expect("its own bytes"));
    }
}
