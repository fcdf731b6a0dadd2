//! The cursor that an edit writes through.
//!
//! A cursor stands at one store inside the state. It *lifts* each entry that it writes into one of the store above, by
//! adding its key, until the entry reaches the [`Transaction`] at the root.
//!
//! A [`Scope`] is one link of that chain, and the [`Ledger`] has the operations on the whole edit, which need no path.
//! A set at the root lists the servers that vote on commits, and no cursor may remove its entries.
//!
//! A struct keeps the values that the Rust types of its fields cannot hold; see `unfit.rs`. The build for browsers,
//! `crdt_small`, has no typed structs.

pub(crate) mod checkpoint;
pub(crate) mod draft;
mod expired;
pub(crate) mod fill;
mod keeping;
pub(crate) mod overwrite;
pub(crate) mod rollback;
mod scope;
#[cfg(not(crdt_small))]
mod stored_keys;
mod transaction;
#[cfg(not(crdt_small))]
pub(crate) mod unfit;

use alloc::boxed::Box;

use self::fill::Built;
pub(crate) use self::scope::{Ledger, NewContent, Observer, Outliner, Scope};
pub(crate) use self::transaction::Transaction;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;
use crate::{EditError, ReplicaId};

/// A cursor into a state that is being edited. [`Causal::edit`](crate::Causal::edit) passes one to its closure.
///
/// Each data type's page lists the methods that its cursor has. Nested data is reached step by step:
/// `cart.items().entry("milk").add(2)`.
///
/// Every write goes into the state and into the delta at the same time. So merging the delta into the old state gives
/// exactly the new state.
///
/// **To write a data type**, build its methods from four calls: [`view`](Self::view) reads what is there,
/// [`put`](Self::put) writes an entry, [`retire`](Self::retire) removes one that was seen, and [`inside`](Self::inside)
/// goes down one level. Call `put` before `retire`: otherwise a key could vanish and come back.
pub struct Edit<'a, S: DotStore> {
    pub(crate) reach: Reach<'a, S>,
}

/// How a cursor reaches the root: directly, or through the cursor above it.
pub(crate) enum Reach<'a, S: DotStore> {
    Root(&'a mut dyn Scope<S>),
    Inside(Box<dyn Scope<S> + 'a>),
}

impl<'a, S: DotStore> Edit<'a, S> {
    /// Turns the cursor of a wrapper, such as `Red`, into one for the store inside it, which `get` returns. Both have
    /// the same entries, so none is lifted.
    pub(crate) fn into_only<F: DotStore<Entry = S::Entry>>(self, get: for<'s> fn(&'s S) -> &'s F) -> Edit<'a, F> {
        Edit { reach: Reach::Inside(Box::new(Only { whole: self, get })) }
    }

    fn scope(&self) -> &dyn Scope<S> {
        match &self.reach {
            Reach::Root(scope) => *scope,
            Reach::Inside(scope) => scope.as_ref(),
        }
    }

    /// Returns the scope that this cursor writes to, whether it borrows or owns that.
    pub(crate) fn scope_mut(&mut self) -> &mut dyn Scope<S> {
        match &mut self.reach {
            Reach::Root(scope) => *scope,
            Reach::Inside(scope) => scope.as_mut(),
        }
    }

    /// Returns the data at this place, or `None` if there is none yet.
    #[must_use]
    pub fn view(&self) -> Option<&S> {
        self.scope().store()
    }

    /// Returns the whole store with its index of live dots, for edits that find entries by dot, such as a restore or an
    /// erasure. Panics unless this is the root cursor.
    pub(crate) fn held(&self) -> &Indexed<S> {
        self.scope().whole().expect("call this on the root cursor of the edit, not on a nested one")
    }

    /// Returns the replica that makes this edit.
    #[must_use]
    pub fn replica(&self) -> ReplicaId {
        self.scope().replica()
    }

    /// Writes an entry, under a new dot.
    pub fn put(&mut self, entry: S::Entry) {
        self.scope_mut().put(entry);
    }

    /// Writes an entry at the root cursor; see [`Scope::put_copy`].
    pub(crate) fn put_copy(&mut self, entry: S::Entry) {
        self.scope_mut().ledger().set_marks_due(true);
        self.scope_mut().put_copy(entry);
    }

    /// Removes the entry of a dot. Does nothing if this state has no live entry under it.
    ///
    /// No cursor removes an entry of the field [`$voters`](crate::Document::VOTERS) at the root.
    pub fn retire(&mut self, dot: Dot) {
        #[cfg(not(crdt_small))]
        if self.scope_mut().ledger().voters().contains(dot) {
            return;
        }
        self.retire_here(dot);
    }

    /// Removes the entry of a dot without checking whether it belongs to the voters. That check collects the dots of
    /// all voters on each call. A data type skips it for dots that it has found among its own entries.
    pub(crate) fn retire_here(&mut self, dot: Dot) {
        self.scope_mut().retire(dot);
    }

    /// Removes an old entry of the register that the last `put` has written. Unlike [`retire_here`](Self::retire_here),
    /// it does not tell the change report, which has noted that register at the `put`. Tests can turn this short path
    /// off to compare both.
    pub(crate) fn retire_overwritten(&mut self, dot: Dot) {
        #[cfg(test)]
        if !crate::short_paths::ShortPath::KnownPlace.is_open() {
            return self.retire_here(dot);
        }
        self.scope_mut().ledger().retire_overwritten(dot);
    }

    /// Returns whether this edit is a commit, which the replicas make in one agreed order. Only such an edit may change
    /// `Red` data or reclaim the rights of a counter.
    pub(crate) fn is_in_order(&mut self) -> bool {
        self.scope_mut().ledger().is_in_order()
    }

    /// Removes every entry at this place. Returns how many there were.
    ///
    /// A record keeps its field [`$voters`](crate::Document::VOTERS).
    pub fn retire_all(&mut self) -> usize {
        self.retire_unfit(|| None, false);
        let dots = self.view().map_or_default(dots_of);
        let kept = match S::KIND {
            #[cfg(not(crdt_small))]
            Kind::GSet => self.scope_mut().ledger().voters(),
            _ => self.view().map_or_default(dots_of_voters),
        };
        if kept.is_empty() {
            return self.retire_runs(&dots);
        }
        // A run lies in one field.
        dots.iter().filter(|run| !kept.contains(run.first())).map(|run| self.retire_runs(&[*run])).sum()
    }

    /// Removes the unfit values at this place, or one step below it if `step` returns one. A removal or a write calls
    /// this, as it cannot find those values in its own store.
    ///
    /// With `overwrites`, only those go that a write to this store replaces. Otherwise all go, at any depth. The root
    /// cursor has no struct around it, and does nothing.
    #[inline]
    #[cfg_attr(crdt_small, allow(unused_variables, reason = "a page has no typed structs"))]
    pub(crate) fn retire_unfit(&mut self, step: impl Fn() -> Option<crate::data::change::Step>, overwrites: bool) {
        #[cfg(not(crdt_small))]
        if let Reach::Inside(scope) = &mut self.reach {
            scope.retire_unfit(
                // The first argument appends the steps below this cursor, once the struct needs the path.
                &|path| path.extend(step()),
                if overwrites { unfit::Which::Overwritten(S::KIND) } else { unfit::Which::All },
            );
        }
    }

    /// Removes the unfit values under the keys of this map that `is_meant` accepts. It tests all unfit values of the
    /// map, for a caller that has only a borrowed key and so cannot build the step to it.
    #[inline]
    #[cfg_attr(crdt_small, allow(unused_variables, reason = "a page has no typed structs"))]
    pub(crate) fn retire_unfit_under(&mut self, is_meant: &dyn Fn(&crate::data::change::Step) -> bool) {
        #[cfg(not(crdt_small))]
        self.scope_mut().retire_unfit(&|_| (), unfit::Which::Under(is_meant));
    }

    /// Removes the entries of these dots. Returns how many dots there are.
    pub(crate) fn retire_runs(&mut self, dots: &[DotRun]) -> usize {
        match dots {
            [] => {}
            [run] => self.retire_run(*run),
            _ => self.scope_mut().ledger().retire_runs(dots, matches!(S::KIND, Kind::List | Kind::Tree)),
        }
        dots.iter().map(|dots| dots.len() as usize).sum()
    }

    /// Removes the entries of consecutive dots.
    pub(crate) fn retire_run(&mut self, dots: DotRun) {
        match dots.len() {
            1 => self.retire_here(dots.first()),
            _ => self.scope_mut().ledger().retire_run(dots),
        }
    }

    /// Removes entries that no reader sees, such as edits inside a removed item. An undo history does not record this
    /// removal, so no undo puts them back.
    pub(crate) fn retire_hidden(&mut self, dots: DotRun) {
        self.scope_mut().ledger().retire_hidden(dots);
    }

    /// Returns the first dot that the next entry will get if it takes `len` of them, without taking any. An entry that
    /// contains its own id needs that in advance. Returns `None` if the writer has too few dots left, or if the edit
    /// was refused.
    pub(crate) fn next_dot(&mut self, len: u64) -> Option<Dot> {
        self.scope_mut().ledger().next_dot(len)
    }

    /// Returns whether the state had seen a dot before this edit. That tells an entry that was removed from one that
    /// has not arrived yet.
    pub(crate) fn has_seen(&mut self, dot: Dot) -> bool {
        self.scope_mut().ledger().has_seen(dot)
    }

    /// Refuses the whole edit. Nothing is written from then on.
    pub(crate) fn refuse(&mut self, error: EditError) {
        self.scope_mut().ledger().refuse(error);
    }

    /// Returns a cursor for the part that `key` names.
    ///
    /// `get` finds that part in this store. `lift` turns an entry of the part into an entry of this store.
    pub fn inside<K: 'static, F: DotStore>(
        &mut self,
        key: K,
        get: for<'s> fn(&'s S, &K) -> Option<&'s F>,
        lift: fn(&K, F::Entry) -> S::Entry,
    ) -> Edit<'_, F> {
        Edit { reach: Reach::Inside(Box::new(Inside { up: self.scope_mut(), key, get, lift })) }
    }
}

impl<S: DotStore> AsMut<Self> for Edit<'_, S> {
    fn as_mut(&mut self) -> &mut Self {
        self
    }
}

/// The dots of all entries in a store, ascending, so that nothing depends on the layout.
pub(crate) fn dots_of<S: DotStore>(store: &S) -> SmallVec<DotRun, 4> {
    let mut dots = SmallVec::new();
    store.visit_dots(&mut |run| dots.push(run));
    order_runs(&mut dots);
    dots
}

/// A closure in a generic function would have the sort compiled anew for each store.
fn order_runs(runs: &mut [DotRun]) {
    runs.order_by_key(|run| run.first());
}

/// Returns the dots in the field `$voters` of a store, if that is a record. Removals must spare them.
fn dots_of_voters<S: DotStore>(store: &S) -> DotSet {
    let mut dots = DotSet::new();
    // The set lies among the fields without a Rust type. Only a struct or a `Document` has those.
    let fields = store.untyped().filter(|fields| !fields.is_empty());
    if let Some(voters) = fields.and_then(|fields| fields.g_set(crate::Document::VOTERS)) {
        voters.visit(&mut |run, _| _ = dots.insert_dots(run));
    }
    dots
}

/// The scope of the part of a store that `key` names; see [`Edit::inside`].
struct Inside<'a, S: DotStore, K, F: DotStore> {
    up: &'a mut dyn Scope<S>,
    key: K,
    get: for<'s> fn(&'s S, &K) -> Option<&'s F>,
    lift: fn(&K, F::Entry) -> S::Entry,
}

impl<S: DotStore, K: 'static, F: DotStore> Scope<F> for Inside<'_, S, K, F> {
    #[cfg(not(crdt_small))]
    fn retire_unfit(&mut self, below: unfit::Below<'_>, which: unfit::Which<'_>) {
        self.pass_up(below, which);
    }

    fn store(&self) -> Option<&F> {
        self.up.store().and_then(|store| (self.get)(store, &self.key))
    }

    fn replica(&self) -> ReplicaId {
        self.up.replica()
    }

    fn put(&mut self, entry: F::Entry) {
        let entry = (self.lift)(&self.key, entry);
        #[cfg(not(crdt_small))]
        if const { matches!(S::KIND, Kind::Record) } && stored_keys::put::<S, K>(self.up, &entry) {
            return;
        }
        self.up.put(entry);
    }

    fn attach(&mut self, way: F::Entry, built: &mut Built<'_>) -> bool {
        // A write has to take the spelling of the keys that a struct has stored.
        #[cfg(not(crdt_small))]
        if self.up.store().and_then(S::untyped).is_some_and(crate::Document::has_originals) {
            return false;
        }
        self.up.attach((self.lift)(&self.key, way), built)
    }

    fn retire(&mut self, dot: Dot) {
        self.up.retire(dot);
    }

    fn ledger(&mut self) -> &mut dyn Ledger {
        self.up.ledger()
    }
}

/// The scope of the only part of a store, which has the same entries; see [`Edit::into_only`].
struct Only<'a, S: DotStore, F> {
    whole: Edit<'a, S>,
    get: for<'s> fn(&'s S) -> &'s F,
}

impl<S: DotStore, F: DotStore<Entry = S::Entry>> Scope<F> for Only<'_, S, F> {
    #[cfg(not(crdt_small))]
    fn retire_unfit(&mut self, below: unfit::Below<'_>, which: unfit::Which<'_>) {
        self.whole.scope_mut().retire_unfit(below, which);
    }

    fn store(&self) -> Option<&F> {
        self.whole.view().map(|store| (self.get)(store))
    }

    fn replica(&self) -> ReplicaId {
        self.whole.replica()
    }

    fn put(&mut self, entry: F::Entry) {
        self.whole.put(entry);
    }

    fn retire(&mut self, dot: Dot) {
        self.whole.retire_here(dot);
    }

    fn ledger(&mut self) -> &mut dyn Ledger {
        self.whole.scope_mut().ledger()
    }
}
