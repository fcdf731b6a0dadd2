//! A cursor that may write one more entry when it is dropped.
//!
//! After an edit inside an item or under a key, its list or map may need an entry that keeps it in view.

use alloc::boxed::Box;

use super::{Built, Edit, Inside, Ledger, Reach, Scope};
use crate::ReplicaId;
use crate::clock::dot::Dot;
use crate::state::store::DotStore;

impl<S: DotStore> Edit<'_, S> {
    /// Returns a cursor like [`inside`](Self::inside). When that ends, it writes the entry that `keep` returns, if any.
    pub(crate) fn inside_keeping<K: 'static, F: DotStore>(
        &mut self,
        key: K,
        get: for<'s> fn(&'s S, &K) -> Option<&'s F>,
        lift: fn(&K, F::Entry) -> S::Entry,
        keep: fn(Option<&S>, &K) -> Option<S::Entry>,
    ) -> Edit<'_, F> {
        self.inside_closing(key, get, lift, move |outer, key| {
            if let Some(entry) = keep(outer.view(), key) {
                outer.put(entry);
            }
        })
    }

    /// Returns a cursor like [`inside`](Self::inside). When that ends, it calls `close` with a cursor at this place.
    pub(crate) fn inside_closing<K: 'static, F: DotStore>(
        &mut self,
        key: K,
        get: for<'s> fn(&'s S, &K) -> Option<&'s F>,
        lift: fn(&K, F::Entry) -> S::Entry,
        close: impl Fn(&mut Edit<'_, S>, &K) + 'static,
    ) -> Edit<'_, F> {
        let inside = Inside { up: self.scope_mut(), key, get, lift };
        Edit { reach: Reach::Inside(Box::new(Keeping { inside, close })) }
    }
}

/// A cursor inside a store, with the function that writes its closing entry.
struct Keeping<'a, S: DotStore, K, F: DotStore, C: Fn(&mut Edit<'_, S>, &K)> {
    inside: Inside<'a, S, K, F>,
    close: C,
}

impl<S: DotStore, K, F: DotStore, C: Fn(&mut Edit<'_, S>, &K)> Drop for Keeping<'_, S, K, F, C> {
    fn drop(&mut self) {
        let Inside { up, key, .. } = &mut self.inside;
        // A write without a dot may panic, and another panic may be under way.
        if up.ledger().next_dot(1).is_some() {
            (self.close)(&mut Edit { reach: Reach::Root(&mut **up) }, key);
        }
    }
}

impl<S: DotStore, K: 'static, F: DotStore, C: Fn(&mut Edit<'_, S>, &K)> Scope<F> for Keeping<'_, S, K, F, C> {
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
