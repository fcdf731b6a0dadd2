//! The cursor that an edit writes through.

pub(crate) mod checkpoint;
pub(crate) mod detached;
pub(crate) mod draft;
mod expired;
mod keeping;
#[cfg(not(crdt_small))]
mod respell;
#[cfg(not(crdt_small))]
pub(crate) mod unfit;

use alloc::borrow::Cow;
use alloc::boxed::Box;

use self::detached::Built;
use crate::clock::dot::COUNTER_MAX;
use crate::codec::DEPTH_MAX;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::state::causal::Causal;
use crate::state::delta::Delta;
use crate::state::entries::Entries;
use crate::state::indexed::Indexed;
use crate::{Dot, DotRun, DotSet, DotStore, EditError, ReplicaId, Writer};

/// A cursor into a state that is being edited. [`Causal::edit`] passes one to its closure.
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

/// A part of the state under edit.
pub(crate) trait Scope<S: DotStore> {
    fn store(&self) -> Option<&S>;
    fn replica(&self) -> ReplicaId;
    fn put(&mut self, entry: S::Entry);
    fn retire(&mut self, dot: Dot);
    fn ledger(&mut self) -> &mut dyn Ledger;

    #[cfg(not(crdt_small))]
    fn retire_unfit(&mut self, _: unfit::Below<'_>, _which: unfit::Which<'_>) {}

    /// Whether a detached store may be attached here.
    fn takes_stores(&self) -> bool {
        false
    }

    /// Takes in a store that lies on the way of this entry. If it returns false, nothing has changed.
    fn attach(&mut self, _way: S::Entry, _built: &mut Built<'_>) -> bool {
        false
    }

    /// The store with its index, if this is the whole state.
    fn whole(&self) -> Option<&Indexed<S>> {
        None
    }
}

/// What concerns the whole edit, whatever part of the state it is in.
pub(crate) trait Ledger {
    fn next_dot(&mut self, len: u64) -> Option<Dot>;
    fn has_seen(&mut self, dot: Dot) -> bool;
    fn retire_run(&mut self, dots: DotRun);
    fn refuse(&mut self, error: EditError);
    fn is_in_order(&mut self) -> bool;

    /// The dots of the field `$voters` at the root. A page can't name a dot to remove, so it needs no such guard.
    #[cfg(not(crdt_small))]
    fn voters(&mut self) -> DotSet;

    fn retire_hidden(&mut self, dots: DotRun) {
        self.retire_run(dots);
    }

    /// Removes an entry of the register that the last `put` has written.
    fn retire_overwritten(&mut self, dot: Dot) {
        self.retire_run(dot.into());
    }

    /// Takes so many dots without an entry.
    fn skip(&mut self, len: u64);

    /// What the hash tables of the state are keyed by.
    fn seed(&self) -> u64;
}

/// Hears of each write of an edit.
pub(crate) trait Observer<S: DotStore> {
    /// An entry is about to come.
    fn putting(&mut self, state: &Causal<S>, dots: DotRun, entry: &S::Entry);
    /// The entries of these dots are about to go.
    fn retiring(&mut self, state: &Causal<S>, dots: &DotSet);
    /// Not just the entry that was announced last has come, but a whole store on its way.
    fn attached(&mut self, state: &Causal<S>, dots: DotRun);
}

impl<'a, S: DotStore> Edit<'a, S> {
    /// Turns the cursor into one for the only part of this store, which has the same entries.
    pub(crate) fn into_only<F: DotStore<Entry = S::Entry>>(self, get: for<'s> fn(&'s S) -> &'s F) -> Edit<'a, F> {
        Edit { reach: Reach::Inside(Box::new(Only { whole: self, get })) }
    }

    fn scope(&self) -> &dyn Scope<S> {
        match &self.reach {
            Reach::Root(scope) => *scope,
            Reach::Inside(scope) => scope.as_ref(),
        }
    }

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

    /// The whole state. Only the cursor that an edit passes to its closure has that.
    pub(crate) fn held(&self) -> &Indexed<S> {
        self.scope().whole().expect("this needs the cursor that the edit passed to its closure")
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

    /// The same for a dot that a data type has found in its own entries, without the cost of a look at the voters.
    pub(crate) fn retire_here(&mut self, dot: Dot) {
        self.scope_mut().retire(dot);
    }

    /// Removes an entry of the register that the last `put` has written.
    pub(crate) fn retire_overwritten(&mut self, dot: Dot) {
        self.scope_mut().ledger().retire_overwritten(dot);
    }

    /// Whether this edit is part of one agreed order.
    pub(crate) fn is_in_order(&mut self) -> bool {
        self.scope_mut().ledger().is_in_order()
    }

    /// Removes every entry at this place. Returns how many there were.
    ///
    /// A record keeps its field [`$voters`](crate::Document::VOTERS).
    pub fn retire_all(&mut self) -> usize {
        self.retire_unfit(|| None, false);
        let dots = self.view().map(dots_of).unwrap_or_default();
        let kept = match S::KIND {
            #[cfg(not(crdt_small))]
            crate::Kind::GSet => self.scope_mut().ledger().voters(),
            _ => self.view().map(dots_of_voters).unwrap_or_default(),
        };
        if kept.is_empty() {
            return self.retire_runs(&dots);
        }
        // A run lies in one field.
        dots.iter().filter(|run| !kept.contains(run.first())).map(|run| self.retire_runs(&[*run])).sum()
    }

    /// Removes the values that do not fit this place, or the one a step below it: all, or those that a write there replaces.
    #[inline]
    #[cfg_attr(crdt_small, allow(unused_variables, reason = "a page has no typed structs"))]
    pub(crate) fn retire_unfit(&mut self, step: impl Fn() -> Option<crate::Step>, overwrites: bool) {
        #[cfg(not(crdt_small))]
        if let Reach::Inside(scope) = &mut self.reach {
            scope.retire_unfit(
                &|path| path.extend(step()),
                if overwrites { unfit::Which::Overwritten(S::KIND) } else { unfit::Which::All },
            );
        }
    }

    /// Removes those under some keys. It looks at all of this map, for a caller who has only borrowed its key.
    #[inline]
    #[cfg_attr(crdt_small, allow(unused_variables, reason = "a page has no typed structs"))]
    pub(crate) fn retire_unfit_under(&mut self, is_meant: &dyn Fn(&crate::Step) -> bool) {
        #[cfg(not(crdt_small))]
        self.scope_mut().retire_unfit(&|_| (), unfit::Which::Under(is_meant));
    }

    /// Removes the entries of these dots. Returns how many dots there are.
    pub(crate) fn retire_runs(&mut self, dots: &[DotRun]) -> usize {
        dots.iter().for_each(|dots| self.retire_run(*dots));
        dots.iter().map(|dots| dots.len() as usize).sum()
    }

    /// Removes the entries of consecutive dots.
    pub(crate) fn retire_run(&mut self, dots: DotRun) {
        match dots.len() {
            1 => self.retire_here(dots.first()),
            _ => self.scope_mut().ledger().retire_run(dots),
        }
    }

    /// Removes entries that no reader sees. No undo puts them back.
    pub(crate) fn retire_hidden(&mut self, dots: DotRun) {
        self.scope_mut().ledger().retire_hidden(dots);
    }

    /// The first dot that the next entry will get if it takes `len` of them. None if the writer has used all of its dots,
    /// or if the edit was refused.
    pub(crate) fn next_dot(&mut self, len: u64) -> Option<Dot> {
        self.scope_mut().ledger().next_dot(len)
    }

    /// Whether the state had seen a dot before this edit.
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
pub(crate) fn dots_of<S: DotStore>(store: &S) -> SmallVec<[DotRun; 4]> {
    let mut dots = SmallVec::new();
    store.visit(&mut |run, _| dots.push(run));
    dots.order_by_key(|run: &DotRun| run.first());
    dots
}

fn dots_of_voters<S: DotStore>(store: &S) -> DotSet {
    let mut dots = DotSet::new();
    let fields = store.untyped().filter(|fields| !fields.is_empty());
    if let Some(voters) = fields.and_then(|fields| fields.g_set(crate::Document::VOTERS)) {
        voters.visit(&mut |run, _| _ = dots.insert_dots(run));
    }
    dots
}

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
        if const { matches!(S::KIND, crate::Kind::Record) } && respell::put::<S, K>(self.up, &entry) {
            return;
        }
        self.up.put(entry);
    }

    fn takes_stores(&self) -> bool {
        // A write has to replace the values that a struct has skipped, and to take the spelling of its stored keys.
        #[cfg(not(crdt_small))]
        if self.up.store().and_then(S::untyped).is_some_and(crate::Document::has_originals) {
            return false;
        }
        self.up.takes_stores()
    }

    fn attach(&mut self, way: F::Entry, built: &mut Built<'_>) -> bool {
        self.up.attach((self.lift)(&self.key, way), built)
    }

    fn retire(&mut self, dot: Dot) {
        self.up.retire(dot);
    }

    fn ledger(&mut self) -> &mut dyn Ledger {
        self.up.ledger()
    }
}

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

impl<S: DotStore> Causal<S> {
    /// Edits through the plain cursor. A refused edit changes nothing.
    pub(crate) fn edit_root(&mut self, writer: &mut Writer, f: &mut dyn FnMut(&mut Edit<'_, S>)) {
        let mut delta = Delta::new();
        let mut transaction = Transaction::new(self, writer, &mut delta, true);
        f(&mut transaction.root());
        if transaction.refusal().is_none() {
            transaction.commit();
        }
    }
}

/// One edit of a whole state, from its first write to its delta.
///
/// Dropped before [`commit`](Self::commit) (the closure failed or panicked) it undoes what it did, if it was asked to
/// remember; else it keeps what was done, so that the state stays valid.
pub(crate) struct Transaction<'a, S: DotStore> {
    state: &'a mut Causal<S>,
    writer: &'a mut Writer,
    started_at: u64,
    /// Written where its caller wants it: handing it over by value took a fifth of an insert.
    delta: &'a mut Delta<S>,
    /// Entries that were taken out, if a failure is to be undone.
    taken: Option<Entries<S>>,
    /// Why this edit cannot be. From then on nothing is written.
    refused: Option<EditError>,
    pub(crate) observer: Option<&'a mut dyn Observer<S>>,
    /// Whether the delta gets its entries.
    pub(crate) has_entries: bool,
    /// No entry weighs more than this.
    pub(crate) heaviest: usize,
}

impl<'a, S: DotStore> Transaction<'a, S> {
    /// Writes into `delta`, which must be empty.
    pub(crate) fn new(
        state: &'a mut Causal<S>,
        writer: &'a mut Writer,
        delta: &'a mut Delta<S>,
        undoable: bool,
    ) -> Self {
        let taken = undoable.then(Entries::new);
        let started_at = writer.last();
        Self { started_at, state, writer, delta, taken, refused: None, observer: None, has_entries: true, heaviest: 0 }
    }

    pub(crate) fn cursor(&mut self) -> S::Cursor<'_> {
        S::Cursor::from(self.root())
    }

    pub(crate) fn root(&mut self) -> Edit<'_, S> {
        Edit { reach: Reach::Root(self) }
    }

    /// What it says; complete once there was no [`refusal`](Self::refusal).
    pub(crate) fn delta(&self) -> &Delta<S> {
        self.delta
    }

    /// A delta with its entries, also if it has not kept them.
    pub(crate) fn entries(&self) -> Cow<'_, Delta<S>> {
        if self.has_entries { Cow::Borrowed(self.delta) } else { Cow::Owned(self.state.restrict(&self.delta.own)) }
    }

    /// Why this edit cannot be; asked when the closure has returned, as what it did was in vain.
    #[inline]
    pub(crate) fn refusal(&mut self) -> Option<EditError> {
        if self.refused.is_none() && self.lacks_a_dot() && !self.take_a_dot() {
            self.refuse(EditError::Exhausted);
        }
        self.refused
    }

    /// Encodes a state of the removed entries, if there are any. The edit cannot be undone afterwards.
    pub(crate) fn encode_removed(&mut self) -> alloc::vec::Vec<u8> {
        let held = self.taken.take().and_then(|taken| taken.into_store(self.seed()));
        held.map(|held| Causal { held: *held, seen: self.delta.retired.clone() }.encode()).unwrap_or_default()
    }

    /// Keeps what was done. There must be no [`refusal`](Self::refusal).
    #[inline]
    pub(crate) fn commit(mut self) {
        self.taken = None;
    }

    /// An edit that can be undone says so at its end; any other stops here, before it has changed what would have to be
    /// undone.
    fn refuse(&mut self, error: EditError) {
        assert!(self.taken.is_some(), "{error}");
        self.refused = Some(error);
    }

    /// A removal is an edit like any other and takes a dot: equal sets of seen dots then mean equal states.
    fn lacks_a_dot(&self) -> bool {
        self.delta.own.is_empty() && !self.delta.retired.is_empty()
    }

    /// Whether red data is out of reach.
    fn is_blue(&self) -> bool {
        S::HAS_RED && !self.writer.is_in_order()
    }

    /// Whether some of these dots are live in red data.
    fn has_red(&self, dots: &DotSet) -> bool {
        let (held, mut red) = (&self.state.held, false);
        held.live.among(dots, |dots, place| red |= S::is_red(&held.store.entry(dots.first(), place)));
        red
    }

    /// Whether there was one.
    fn take_a_dot(&mut self) -> bool {
        let dot = self.writer.issue(&self.state.seen);
        dot.is_some_and(|dot| self.delta.own.insert(dot))
    }

    /// Writes an entry that takes several dots.
    #[inline(never)]
    fn put_run(&mut self, len: u64, entry: S::Entry) {
        let Some(dots) = self.writer.issue_run(&self.state.seen, len) else {
            return self.refuse(EditError::Exhausted);
        };
        self.delta.own.insert_dots(dots);
        if let Some(observer) = &mut self.observer {
            observer.putting(self.state, dots, &entry);
        }
        if !self.has_entries {
            return self.state.held.put_in_run(dots, entry);
        }
        self.state.held.put_in_run(dots, entry.clone());
        self.delta.entries.put_run(dots, entry, self.state.held.live.seed());
    }

    #[cold]
    fn undo(&mut self) {
        let Some(taken) = self.taken.take() else { return };
        for (replica, first, last) in self.delta.own.runs() {
            self.state.held.take_back(DotRun::known(Dot::known(replica, first), last - first + 1));
        }
        match taken {
            Entries::Few(taken) => taken.into_iter().for_each(|(dot, entry)| self.state.held.put_in(dot, entry)),
            Entries::Many(taken) => self.state.held.copy_unseen(&taken, &DotSet::new()),
        }
        *self.delta = Delta::new();
        self.writer.take_back(self.started_at);
    }
}

impl<S: DotStore> Drop for Transaction<'_, S> {
    fn drop(&mut self) {
        if self.taken.is_some() {
            self.undo();
        } else if self.lacks_a_dot() {
            // The closure panicked after removals only. They still take a dot, or states that saw the same would differ.
            self.take_a_dot();
        }
        self.state.seen.union_with(&self.delta.own);
        self.state.held.tidy();
    }
}

impl<S: DotStore> Scope<S> for Transaction<'_, S> {
    fn store(&self) -> Option<&S> {
        Some(&self.state.held.store)
    }

    fn whole(&self) -> Option<&Indexed<S>> {
        Some(&self.state.held)
    }

    fn replica(&self) -> ReplicaId {
        self.writer.id()
    }

    fn put(&mut self, entry: S::Entry) {
        if self.refused.is_some() {
            return;
        }
        let Some(weight) = S::weigh(&entry, DEPTH_MAX) else { return self.refuse(EditError::TooLarge) };
        self.heaviest = self.heaviest.max(weight);
        if self.is_blue() && S::is_red(&entry) {
            return self.refuse(EditError::Red);
        }
        let len = S::span(&entry);
        if len > 1 {
            return self.put_run(len, entry);
        }
        let Some(dot) = self.writer.issue(&self.state.seen) else { return self.refuse(EditError::Exhausted) };
        self.delta.own.insert(dot);
        if let Some(observer) = &mut self.observer {
            observer.putting(self.state, dot.into(), &entry);
        }
        if !self.has_entries {
            return self.state.held.put_in(dot, entry);
        }
        self.state.held.put_in(dot, entry.clone());
        self.delta.entries.put(dot, entry, self.state.held.live.seed());
    }

    fn takes_stores(&self) -> bool {
        true
    }

    fn attach(&mut self, way: S::Entry, built: &mut Built<'_>) -> bool {
        let is_allowed = !(self.is_blue() && S::is_red(&way));
        let Some((weight, depth)) = S::weigh(&way, DEPTH_MAX).zip(built.depth_on::<S>(&way)).filter(|_| is_allowed)
        else {
            return false;
        };
        // The delta has nothing at a place that is empty in the state. So the state takes the store if the delta does.
        let seed = self.seed();
        if self.has_entries && !built.graft_into(self.delta.entries.many(seed), (&way, depth), true) {
            return false;
        }
        if let Some(observer) = &mut self.observer {
            observer.putting(self.state, built.dots.first().into(), &way);
        }
        if !built.graft_into(&mut self.state.held, (&way, depth), false) {
            debug_assert!(!self.has_entries);
            return false;
        }
        self.heaviest = self.heaviest.max(weight + built.heaviest);
        self.skip(built.dots.len());
        if let Some(observer) = &mut self.observer {
            observer.attached(self.state, built.dots);
        }
        true
    }

    fn retire(&mut self, dot: Dot) {
        if self.refused.is_some() {
            return;
        }
        if self.delta.own.is_empty() && self.writer.last() >= COUNTER_MAX {
            return self.refuse(EditError::Exhausted);
        }
        if self.is_blue() && self.has_red(&[dot].into_iter().collect()) {
            return self.refuse(EditError::Red);
        }
        if let Some(observer) = &mut self.observer {
            observer.retiring(self.state, &[dot].into_iter().collect());
        }
        let held = &mut self.state.held;
        let Some(place) = held.live.remove(dot) else { return };
        if self.delta.own.contains(dot) {
            // It leaves nothing but its dot.
            if self.has_entries {
                self.delta.entries.take_out(&[dot.into()]);
            }
            return held.store.take_back(dot.into(), &place);
        }
        self.delta.retired.insert(dot);
        if let Some(taken) = &mut self.taken {
            taken.copy(dot.into(), &held.store, &place, held.live.seed());
        }
        held.store.prune(dot, &place);
    }

    fn ledger(&mut self) -> &mut dyn Ledger {
        self
    }
}

impl<S: DotStore> Ledger for Transaction<'_, S> {
    #[cfg(not(crdt_small))]
    fn voters(&mut self) -> DotSet {
        dots_of_voters(&self.state.held.store)
    }

    fn is_in_order(&mut self) -> bool {
        self.writer.is_in_order()
    }

    fn next_dot(&mut self, len: u64) -> Option<Dot> {
        if self.refused.is_some() {
            return None;
        }
        if len == 1 && cfg!(not(crdt_small)) {
            return self.writer.next_dot(&self.state.seen);
        }
        self.writer.next_run(&self.state.seen, len).map(|dots| dots.first())
    }

    fn has_seen(&mut self, dot: Dot) -> bool {
        self.state.seen.contains(dot)
    }

    fn retire_run(&mut self, dots: DotRun) {
        if self.refused.is_some() {
            return;
        }
        if self.delta.own.is_empty() && self.writer.last() >= COUNTER_MAX {
            return self.refuse(EditError::Exhausted);
        }
        let mut all = DotSet::new();
        all.insert_dots(dots);
        if self.is_blue() && self.has_red(&all) {
            return Transaction::refuse(self, EditError::Red);
        }
        if let Some(observer) = &mut self.observer {
            observer.retiring(self.state, &all);
        }
        let held = &mut self.state.held;
        // What this edit has written leaves nothing but its dots.
        if !self.delta.own.is_disjoint(&all) {
            self.delta.entries.take_out(&self.delta.entries.among(&all));
            for (replica, first, last) in self.delta.own.intersection(&all).runs() {
                held.take_back(DotRun::known(Dot::known(replica, first), last - first + 1));
            }
        }
        if let Some(taken) = &mut self.taken {
            held.live.among(&all, |dots, place| taken.copy(dots, &held.store, place, held.live.seed()));
        }
        held.live.drain(dots, &mut |dots, place| {
            self.delta.retired.insert_dots(dots);
            held.store.prune_run(dots, place);
        });
    }

    /// The observer knows the place already, and the new entry keeps all items around it where they are.
    fn retire_overwritten(&mut self, dot: Dot) {
        let observer = self.observer.take();
        self.retire(dot);
        self.observer = observer;
    }

    fn refuse(&mut self, error: EditError) {
        if self.refused.is_none() {
            Transaction::refuse(self, error);
        }
    }

    fn skip(&mut self, len: u64) {
        if len > 0 && self.refused.is_none() {
            match self.writer.issue_run(&self.state.seen, len) {
                Some(dots) => _ = self.delta.own.insert_dots(dots),
                None => Transaction::refuse(self, EditError::Exhausted),
            }
        }
    }

    fn seed(&self) -> u64 {
        self.state.held.live.seed()
    }
}
