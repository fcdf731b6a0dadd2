//! The add-wins set.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::column::{self, Entries, Found};
use crate::Edit;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::keyed::Keyed;
use crate::collections::ordered::{At, Ordered};
use crate::collections::slab::SlotId;
use crate::collections::small::{Large, SmallVec, large};
use crate::data::change::{Observed, Path, Step};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::iter::iterable;
use crate::value::{Element, IntoElement};

/// A set in which insert wins over a concurrent remove (the observed-remove set).
///
/// A removal removes only the inserts that it has seen. The set keeps nothing of removed elements.
///
/// | concurrent | result |
/// |---|---|
/// | insert x ∥ insert x | x is in |
/// | insert x ∥ remove x | x is in: the removal had not seen that insert |
/// | remove x ∥ remove x | x is out |
/// | remove x, from a peer that was away for a year | takes only what that peer had seen |
///
/// ```
/// use crdt_core::{Causal, Merge, OrSet, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<OrSet<String>>::new();
/// let (delta, _) = a.edit(&mut alice, |tags| tags.insert("draft"));
/// let mut b = Causal::<OrSet<String>>::new();
/// b.merge(delta);
///
/// let (removal, _) = a.edit(&mut alice, |tags| tags.remove("draft"));
/// let (insert, _) = b.edit(&mut bob, |tags| tags.insert("draft"));    // concurrently
/// a.merge(insert);
/// b.merge(removal);
/// assert!(a.contains("draft") && b.contains("draft"));
/// ```
///
/// **Cost.** Inserting, removing and looking up take O(1). Iteration is in ascending order, and sorts once after
/// each change. Stored: the element, and 24 bytes for each insert that no later insert has replaced; for a `u64` about
/// 60 bytes in all. Sent: the element and its dot. Encoded: the element and between half a bit and half a byte.
///
/// **Source.** Shapiro et al. 2011, section 3.3.5, without tombstones as in Bieniusa et al., *An optimized
/// conflict-free replicated set*, 2012, and Almeida et al. 2018, section 7.3.2.
///
/// **Choose** [`RwSet`](crate::types::set::RwSet) if a removal must win, as with revoked rights, and [`GSet`](crate::GSet) if
/// nothing is ever removed.
#[derive(Clone)]
#[doc(alias = "Orswot")]
pub struct OrSet<T: Element> {
    pub(crate) elements: Large<Keyed<T, Dots>>,
}

/// The dots of the inserts of one element; mostly one.
#[derive(Clone)]
pub(crate) enum Dots {
    One(Dot),
    /// The least, and the others. Apart, two take one allocation: so many there are whenever an insert replaces another.
    // Boxed, so that the common case decides the size: a third less memory per element.
    Many(Box<(Dot, Ordered<Dot>)>),
}

impl Dots {
    #[inline]
    fn for_each(&self, mut f: impl FnMut(Dot)) {
        match self {
            Dots::One(dot) => f(*dot),
            Dots::Many(dots) => {
                f(dots.0);
                for dot in dots.1.iter() {
                    f(*dot);
                }
            }
        }
    }

    fn insert(&mut self, dot: Dot) {
        match self {
            Dots::One(other) => {
                let others = [dot.max(*other)].into_iter().collect();
                *self = Dots::Many(Box::new((dot.min(*other), others)));
            }
            Dots::Many(dots) => {
                let (least, others) = &mut **dots;
                let later = dot.max(*least);
                *least = dot.min(*least);
                others.insert(others.find(|other| *other < later), later);
            }
        }
    }

    /// Takes out one of several; false if it is the only one.
    fn remove(&mut self, dot: Dot) -> bool {
        let Dots::Many(dots) = self else { return false };
        let (least, others) = &mut **dots;
        if dot == *least {
            *least = others.remove(At::default());
        } else {
            others.remove(others.find(|other| *other < dot));
        }
        if others.is_empty() {
            *self = Dots::One(*least);
        }
        true
    }
}

impl<T: Element> OrSet<T> {
    /// Returns whether the element is in the set.
    #[inline]
    #[must_use]
    pub fn contains<Q>(&self, element: &Q) -> bool
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.elements.slot(element).is_some()
    }

    /// Returns the number of elements.
    #[must_use]
    pub fn len(&self) -> usize {
        self.elements.len()
    }

    /// Returns whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.elements.is_empty()
    }

    #[inline]
    fn shown_at(&self, slot: SlotId) -> Option<&T> {
        Some(self.elements.key(slot))
    }

    fn entries(&self) -> Entries<'_, T> {
        let mut entries = Entries::with_capacity(self.len());
        for (_, (element, dots)) in self.elements.slots() {
            dots.for_each(|dot| entries.push(dot, element));
        }
        entries.by_dot()
    }

    fn add_dot(&mut self, slot: SlotId, dot: Dot) -> SlotId {
        self.elements.at_mut(slot).insert(dot);
        slot
    }

    /// The dots of an element's inserts, ascending.
    #[inline]
    fn dots_of<Q>(&self, element: &Q) -> SmallVec<Dot, 1>
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        match self.elements.get(element) {
            None => SmallVec::new(),
            Some(Dots::One(dot)) => SmallVec::inline([*dot]),
            Some(Dots::Many(dots)) => core::iter::once(dots.0).chain(dots.1.iter().copied()).collect(),
        }
    }
}

iterable!(<'a, T: Element> OrSet<T> => &'a T, elements);

impl<T: Element> Edit<'_, OrSet<T>> {
    /// Inserts an element. Returns true if it was missing. This wins over every concurrent removal, even if the element
    /// was in the set already.
    pub fn insert(&mut self, element: impl IntoElement<T>) -> bool {
        let element = element.into_element();
        let observed = self.view().map_or_default(|set| set.dots_of(&element));
        self.put(element);
        for dot in &observed {
            self.retire_here(*dot);
        }
        observed.is_empty()
    }

    /// Removes an element. Returns how many inserts of it that removed: 0 if it was not in the set. A concurrent insert
    /// wins over this.
    pub fn remove<Q>(&mut self, element: &Q) -> usize
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let observed = self.view().map_or_default(|set| set.dots_of(element));
        for dot in &observed {
            self.retire_here(*dot);
        }
        observed.len()
    }

    /// Removes the elements for which `keeps` returns false. It is asked in ascending order.
    pub fn retain(&mut self, mut keeps: impl FnMut(&T) -> bool) {
        let unwanted: Vec<T> = self.iter().filter(|element| !keeps(element)).cloned().collect();
        for element in &unwanted {
            self.remove(element);
        }
    }

    /// Removes all elements that this replica has seen. Returns how many inserts that removed.
    pub fn clear(&mut self) -> usize {
        self.retire_all()
    }

    /// Returns whether the element is in the set now.
    #[must_use]
    pub fn contains<Q>(&self, element: &Q) -> bool
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.view().is_some_and(|set| set.contains(element))
    }
}

impl<T: Element> Default for OrSet<T> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<T: Element> DotStore for OrSet<T> {
    type Entry = T;
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrSet;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        Self { elements: large(Keyed::with_seed(seed)) }
    }

    fn is_bottom(&self) -> bool {
        self.elements.is_empty()
    }

    fn graft(&mut self, dot: Dot, element: T) -> SlotId {
        let mut new = false;
        let slot = self.elements.slot_or_insert_with(element, || {
            new = true;
            Dots::One(dot)
        });
        if new { slot } else { self.add_dot(slot, dot) }
    }

    #[inline]
    fn weigh(element: &Self::Entry, levels: usize) -> Option<usize> {
        Some(Self::STORE_WEIGHT + element.weigh(levels.checked_sub(1)?)?)
    }

    #[inline]
    fn check_readable(element: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        element.check_readable(is_in_struct)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        while row.has_more() {
            let element = row.element()?;
            row.graft(self, element, visit);
        }
        Some(())
    }

    fn prune(&mut self, dot: Dot, slot: &SlotId) {
        if !self.elements.at_mut(*slot).remove(dot) {
            self.elements.remove_slot(*slot);
        }
    }

    fn entry(&self, _: Dot, slot: &SlotId) -> T {
        self.elements.at(*slot).0.clone()
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        for (slot, (_, dots)) in self.elements.slots() {
            dots.for_each(|dot| visit(dot.into(), slot));
        }
    }

    fn reserve(&mut self, additional: usize) {
        self.elements.reserve(additional);
    }

    fn observe(&self, element: &T, path: &mut Path) -> Observed {
        path.push(Step::Element(element.to_value()));
        if self.contains(element) { Observed::Present } else { Observed::Absent }
    }

    fn undo(element: &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        undoing.rivals(|rivals| {
            if let Some(set) = now {
                rivals.extend(set.dots_of(&*element));
            }
        });
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let entries: Vec<_> = stores.iter().map(|store| store.entries()).collect();
        let several = stores.iter().zip(&entries).any(|(store, entries)| entries.len() > store.len());
        column::write(&entries, several, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let seed = from.seed();
        let (dots, mut elements) = column::read::<T>(count, from)?;
        let stores = dots.into_iter().map(|dots| {
            if let Some(fresh) = elements.without_repeats() {
                let pairs = dots.iter().zip(fresh).map(|(dot, element)| (element, Dots::One(dot)));
                return Keyed::of(pairs, dots.len(), seed).map(|elements| Self { elements: large(elements) });
            }
            let mut store = Self::with_seed(seed);
            store.reserve(dots.len());
            for dot in dots.iter() {
                elements.next(|found| match found {
                    Found::New(element) => store.graft(dot, element),
                    Found::Again(slot) => store.add_dot(slot, dot),
                });
            }
            Some(store)
        });

        let stores = stores.collect::<Option<Vec<_>>>().ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
        elements.check_distinct(stores.iter().map(Self::len).sum(), from)?;
        Ok(stores)
    }

    fn encode_one(dot: Dot, element: &T, to: &mut Encoder<'_>) -> Option<()> {
        to.only_dot(dot);
        to.column(&[element]);
        Some(())
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, T)> {
        Some((from.only_dot()?, from.only_element().ok()?))
    }

    fn heap_bytes(&self) -> usize {
        self.elements.heap_bytes()
    }
}

impl<T: Element> Removable for OrSet<T> {}

/// Sets are equal if they have equal elements, however these were inserted.
impl<T: Element> PartialEq for OrSet<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.elements.slots().all(|(_, (element, _))| other.contains(element))
    }
}

impl<T: Element> Eq for OrSet<T> {}

impl<T: Element> fmt::Debug for OrSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
