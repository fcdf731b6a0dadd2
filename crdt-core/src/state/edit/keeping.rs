//! A cursor that may write one more entry when it is dropped.
//!
//! Lists use it for their items: after an edit inside an item, the list may need an entry that keeps that item in view.

use alloc::boxed::Box;

use super::{Built, Edit, Inside, Ledger, Reach, Scope};
use crate::{Dot, DotStore, ReplicaId};

impl<S: DotStore> Edit<'_, S> {
    /// Returns a cursor like [`inside`](Self::inside). When that ends, it writes the entry that `keep` returns, if any.
    pub(crate) fn inside_keeping<K: 'static, F: DotStore>(
        &mut self,
        key: K,
        get: for<'s> fn(&'s S, &K) -> Option<&'s F>,
        lift: fn(&K, F::Entry) -> S::Entry,
        keep: fn(Option<&S>, &K) -> Option<S::Entry>,
    ) -> Edit<'_, F> {
        let inside = Inside { up: self.scope_mut(), key, get, lift };
        Edit { reach: Reach::Inside(Box::new(Keeping { inside, keep })) }
    }
}

/// A cursor inside a store, with the function that returns its closing entry.
struct Keeping<'a, S: DotStore, K, F: DotStore> {
    inside: Inside<'a, S, K, F>,
    keep: fn(Option<&S>, &K) -> Option<S::Entry>,
}

impl<S: DotStore, K, F: DotStore> Drop for Keeping<'_, S, K, F> {
    fn drop(&mut self) {
        let Inside { up, key, .. } = &mut self.inside;
        // A write without a dot may panic, and another panic may be under way.
        if let Some(entry) = (self.keep)(up.store(), key)
            && up.ledger().next_dot(1).is_some()
        {
            up.put(entry);
        }
    }
}

impl<S: DotStore, K: 'static, F: DotStore> Scope<F> for Keeping<'_, S, K, F> {
    #[cfg(not(crdt_small))]
    fn retire_unfit(&mut self, below: super::unfit::Below<'_>, which: super::unfit::Which<'_>) {
        self.inside.pass_up(below, which);
    }

    fn store(&self) -> Option<&F> {
        self.inside.store()
    }

    fn replica(&self) -> ReplicaId {
        self.inside.replica()
    }

    fn put(&mut self, entry: F::Entry) {
        self.inside.put(entry);
    }

    fn attach(&mut self, way: F::Entry, built: &mut Built<'_>) -> bool {
        self.inside.attach(way, built)
    }

    fn retire(&mut self, dot: Dot) {
        self.inside.retire(dot);
    }

    fn ledger(&mut self) -> &mut dyn Ledger {
        self.inside.ledger()
    }
}
