//! `hashbrown`: bare tables. A merge looks each key of the other up, and inserts what is missing or later.

use crate::Who;
use crate::replica::{Deltas, InsertUnder, Replica, SetEdit, Write, digest, lent};
use hashbrown::{HashMap, HashSet};

pub type Set = Table<HashSet<u64>>;
/// From key to time and value.
pub type Registers = Table<HashMap<String, (u64, Option<u64>)>>;
pub type Sets = Table<HashMap<String, HashSet<u64>>>;

pub struct Table<S>(pub S);

pub trait Edited: Clone + Default + 'static {
    type Edit: Clone + 'static;
    fn make(&mut self, edit: &Self::Edit);
    fn join(&mut self, other: &Self);
    fn digest(&self) -> u64;
}

impl Edited for HashSet<u64> {
    type Edit = SetEdit<u64>;

    fn make(&mut self, edit: &SetEdit<u64>) {
        match edit {
            SetEdit::Insert(element) => self.insert(*element),
            SetEdit::Remove(element) => self.remove(element),
        };
    }

    fn join(&mut self, other: &Self) {
        other.iter().for_each(|element| _ = self.insert(*element));
    }

    fn digest(&self) -> u64 {
        digest(self)
    }
}

impl Edited for HashMap<String, (u64, Option<u64>)> {
    type Edit = Write;

    fn make(&mut self, Write { wall_ms, key, value }: &Write) {
        self.insert(key.clone(), (*wall_ms, *value));
    }

    fn join(&mut self, other: &Self) {
        for (key, written) in other {
            let held = self.entry_ref(key.as_str()).or_insert(*written);
            *held = (*held).max(*written);
        }
    }

    fn digest(&self) -> u64 {
        digest(self.iter().filter_map(|(key, (_, value))| Some((key, (*value)?))))
    }
}

impl Edited for HashMap<String, HashSet<u64>> {
    type Edit = InsertUnder;

    fn make(&mut self, InsertUnder(key, element): &InsertUnder) {
        self.entry_ref(key.as_str()).or_default().insert(*element);
    }

    fn join(&mut self, other: &Self) {
        other.iter().for_each(|(key, elements)| self.entry_ref(key.as_str()).or_default().join(elements));
    }

    fn digest(&self) -> u64 {
        digest(self.iter().map(|(key, set)| (key, digest(set))))
    }
}

impl<S: Edited> Replica for Table<S> {
    const WHO: Who = Who::Hashbrown;
    type Edit = S::Edit;
    type State = S;

    fn new(_: u64) -> Self {
        Self(S::default())
    }

    fn fork(&self, _: u64) -> Self {
        Self(self.state())
    }

    fn edit(&mut self, edit: &S::Edit) {
        self.0.make(edit);
    }

    fn state(&self) -> S {
        self.0.clone()
    }

    fn merge(&mut self, other: &mut Option<S>) {
        self.0.join(lent(other));
    }

    fn digest(&self) -> Option<u64> {
        Some(self.0.digest())
    }
}

/// Its delta is the edit.
impl<S: Edited> Deltas for Table<S> {
    type Delta = S::Edit;

    fn delta(&mut self, edit: &S::Edit) -> S::Edit {
        self.edit(edit);
        edit.clone()
    }

    fn apply(&mut self, edit: &mut Option<S::Edit>) {
        self.edit(lent(edit));
    }
}
