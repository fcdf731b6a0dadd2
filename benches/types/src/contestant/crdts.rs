//! `crdts`: operations and whole states, no tombstones. Ids have 64 bits, and a writer's is small, which favours it.

use super::{from_postcard, postcard_bytes};
use crate::Who;
use crate::replica::{InsertUnder, NumberSet, Replica, Sent, SetEdit, Stored, Write, digest, taken};
use crdts::{CmRDT, CvRDT, Dot, GCounter, GSet, LWWReg, MVReg, Map, Orswot, PNCounter, VClock};
use serde::{Serialize, de::DeserializeOwned};
use std::fmt::Debug;
use std::hash::Hash;
use std::hint::black_box;

pub type Set<T> = Crdts<Orswot<T, u64>>;
/// It has no last-writer register for its map; the multi-value register stands in.
pub type Registers = Crdts<Map<String, MVReg<u64, u64>, u64>>;
pub type Sets = Crdts<Map<String, Orswot<u64, u64>, u64>>;
/// Its marker is the time, then the writer.
pub type LastWriter = Crdts<LWWReg<u64, (u64, u64)>>;

pub struct Crdts<S>(pub S, pub u64);

pub trait Edited: CmRDT + CvRDT + Clone + Default + 'static {
    type Edit: 'static;
    fn op(&self, actor: u64, edit: &Self::Edit) -> Self::Op;
    fn digest(&self) -> u64;
}

impl Edited for VClock<u64> {
    type Edit = u64;

    fn op(&self, actor: u64, events: &u64) -> Self::Op {
        Dot::new(actor, self.get(&actor) + events)
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|dot| dot.counter))
    }
}

impl Edited for GCounter<u64> {
    type Edit = u64;

    fn op(&self, actor: u64, amount: &u64) -> Self::Op {
        self.inc_many(actor, *amount)
    }

    fn digest(&self) -> u64 {
        digest([self.read().to_string()])
    }
}

impl Edited for PNCounter<u64> {
    type Edit = bool;

    fn op(&self, actor: u64, up: &bool) -> Self::Op {
        if *up { self.inc(actor) } else { self.dec(actor) }
    }

    fn digest(&self) -> u64 {
        digest([self.read().to_string()])
    }
}

impl Edited for GSet<u64> {
    type Edit = u64;

    fn op(&self, _: u64, element: &u64) -> u64 {
        *element
    }

    fn digest(&self) -> u64 {
        digest(self.read())
    }
}

impl Edited for LWWReg<u64, (u64, u64)> {
    type Edit = (u64, u64);

    fn op(&self, actor: u64, (wall_ms, value): &(u64, u64)) -> Self {
        Self { val: *value, marker: (*wall_ms, actor) }
    }

    fn digest(&self) -> u64 {
        digest([self.val])
    }
}

impl Edited for MVReg<u64, u64> {
    type Edit = u64;

    fn op(&self, actor: u64, value: &u64) -> Self::Op {
        self.write(*value, self.read_ctx().derive_add_ctx(actor))
    }

    fn digest(&self) -> u64 {
        digest(self.read().val)
    }
}

impl<T: Hash + Eq + Clone + Debug + 'static> Edited for Orswot<T, u64> {
    type Edit = SetEdit<T>;

    fn op(&self, actor: u64, edit: &SetEdit<T>) -> Self::Op {
        match edit {
            SetEdit::Insert(element) => self.add(element.clone(), self.read_ctx().derive_add_ctx(actor)),
            SetEdit::Remove(element) => self.rm(element.clone(), self.contains(element).derive_rm_ctx()),
        }
    }

    fn digest(&self) -> u64 {
        digest(self.read().val)
    }
}

impl Edited for Map<String, MVReg<u64, u64>, u64> {
    type Edit = Write;

    fn op(&self, actor: u64, Write { key, value, .. }: &Write) -> Self::Op {
        let Some(value) = value else { return self.rm(key, self.get(key).derive_rm_ctx()) };
        self.update(key, self.read_ctx().derive_add_ctx(actor), |register, ctx| register.write(*value, ctx))
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|entry| (entry.val.0, entry.val.1.read().val[0])))
    }
}

impl Edited for Map<String, Orswot<u64, u64>, u64> {
    type Edit = InsertUnder;

    fn op(&self, actor: u64, InsertUnder(key, element): &InsertUnder) -> Self::Op {
        self.update(key, self.read_ctx().derive_add_ctx(actor), |set, ctx| set.add(*element, ctx))
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|entry| (entry.val.0, entry.val.1.digest())))
    }
}

impl<S: Edited> Replica for Crdts<S> {
    const WHO: Who = Who::Crdts;
    type Edit = S::Edit;
    type State = S;

    fn new(id: u64) -> Self {
        Self(S::default(), id)
    }

    fn fork(&self, id: u64) -> Self {
        Self(self.state(), id)
    }

    fn edit(&mut self, edit: &S::Edit) {
        let op = self.0.op(self.1, edit);
        black_box(&op);
        self.0.apply(op);
    }

    fn state(&self) -> S {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<S>) {
        self.0.merge(taken(other));
    }

    fn digest(&self) -> Option<u64> {
        Some(self.0.digest())
    }
}

impl<S: Edited + Serialize + DeserializeOwned> Stored for Crdts<S> {
    fn encode(&self) -> Vec<u8> {
        postcard_bytes(&self.0)
    }

    fn decode(bytes: &[u8]) -> Self {
        Self(from_postcard(bytes), 9)
    }
}

impl<S> Sent for Crdts<S>
where
    S: Edited + CmRDT<Op: Serialize + DeserializeOwned> + Serialize + DeserializeOwned,
{
    fn send(&mut self, edit: &S::Edit) -> Vec<u8> {
        let op = self.0.op(self.1, edit);
        let bytes = postcard_bytes(&op);
        self.0.apply(op);
        bytes
    }

    fn receive(&mut self, bytes: &[u8]) {
        self.0.apply(from_postcard(bytes));
    }

    fn receive_state(&mut self, bytes: &[u8]) {
        self.0.merge(from_postcard(bytes));
    }
}

impl NumberSet for Set<u64> {
    fn contains(&self, element: u64) -> bool {
        self.0.contains(&element).val
    }

    fn send_all(&mut self, edits: &[SetEdit<u64>]) -> Vec<u8> {
        edits.iter().flat_map(|edit| self.send(edit)).collect()
    }
}
