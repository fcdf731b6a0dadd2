//! The grow-only set.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::vec::Vec;

use super::column::{self, Entries, Found};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{Canonical, DEPTH_MAX, DecodeError, DecodeErrorKind, DecodeLimits, Decoder, Encoder, Kind};
use crate::collections::keyed::Keyed;
use crate::collections::ordered::Ordered;
use crate::collections::slab::SlotId;
use crate::collections::small::{Large, large};
use crate::data::change::{Observed, Path, Step};
use crate::state::bytes::{Form, check_table, read, write};
use crate::state::store::DotStore;
use crate::types::iter::iterable;
use crate::value::{Element, IntoElement};
use crate::{Edit, Merge};

/// A set from which nothing is ever removed.
///
/// A `GSet` can be merged alone, as a plain lattice, or be a field in a [`Causal`](crate::Causal).
///
/// | concurrent | result |
/// |---|---|
/// | insert x ∥ insert y | both are in |
///
/// ```
/// use crdt_core::{GSet, Merge};
///
/// let (mut a, mut b) = (GSet::<String>::new(), GSet::new());
/// let delta = a.insert("opened");
/// b.insert("closed");
/// b.merge(delta);
/// assert!(b.iter().eq(["closed", "opened"]));
/// ```
///
/// **Cost.** Inserting and looking up take O(1), a merge takes time in the number of the other set's elements.
/// Iteration sorts once after each change. Stored and sent: alone only the elements; in a [`Causal`](crate::Causal)
/// also the dots of their inserts.
///
/// **Source.** Shapiro et al. 2011, section 3.3.1.
///
/// **Choose** [`OrSet`](crate::OrSet) if elements may ever have to be removed.
#[derive(Clone)]
pub struct GSet<T: Element> {
    /// Each element with its dots; none where the set stands alone.
    pub(crate) elements: Large<Keyed<T, Ordered<Dot>>>,
}

impl<T: Element> GSet<T> {
    /// Makes an empty set.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns whether the element is in the set.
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

    /// Inserts an element into a set outside a [`Causal`](crate::Causal). Returns the delta to send: a set with only
    /// this element, or an empty set if the element was there already.
    ///
    /// # Panics
    /// If the element is too long or nested too deeply ([`EditError::TooLarge`](crate::EditError::TooLarge)), or does not
    /// [read back](crate::EditError::Unreadable).
    pub fn insert(&mut self, element: impl IntoElement<T>) -> Self {
        let element = element.into_element();
        assert!(element.weigh(DEPTH_MAX - 1).is_some(), "{}", crate::EditError::TooLarge);
        if let Err(unreadable) = element.check_readable(false) {
            panic!("{}", crate::EditError::from(unreadable));
        }
        let mut delta = Self::default();
        if !self.contains(&element) {
            delta.add(element.clone());
            self.add(element);
        }
        delta
    }

    fn entries(&self) -> Entries<'_, T> {
        let mut entries = Entries::with_capacity(self.len());
        for (_, (element, dots)) in self.elements.slots() {
            for dot in dots.iter() {
                entries.push(*dot, element);
            }
        }
        entries.by_dot()
    }

    fn add_dot(&mut self, slot: SlotId, dot: Dot) -> SlotId {
        let dots = self.elements.at_mut(slot);
        dots.insert(dots.find(|other| *other < dot), dot);
        slot
    }

    fn add(&mut self, element: T) -> SlotId {
        self.elements.slot_or_insert_with(element, Ordered::default)
    }
}

iterable!(<'a, T: Element> GSet<T> => &'a T, elements);

impl<T: Element> Merge<&GSet<T>> for GSet<T> {
    fn merge(&mut self, other: &Self) -> bool {
        let before = self.len();
        for (_, (element, _)) in other.elements.slots() {
            if !self.contains(element) {
                self.add(element.clone());
            }
        }
        self.len() > before
    }
}

impl<T: Element> Merge for GSet<T> {
    fn merge(&mut self, other: Self) -> bool {
        self.merge(&other)
    }
}

impl<T: Element> Edit<'_, GSet<T>> {
    /// Inserts an element. Returns false, and writes nothing, if it was in the set already.
    pub fn insert(&mut self, element: impl IntoElement<T>) -> bool {
        let element = element.into_element();
        let new = !self.contains(&element);
        if new {
            self.put(element);
        }
        new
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

impl<T: Element> Default for GSet<T> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<T: Element> DotStore for GSet<T> {
    type Entry = T;
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::GSet;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        Self { elements: large(Keyed::with_seed(seed)) }
    }

    fn is_bottom(&self) -> bool {
        self.elements.is_empty()
    }

    fn graft(&mut self, dot: Dot, element: T) -> SlotId {
        let slot = self.add(element);
        self.add_dot(slot, dot)
    }

    #[inline]
    fn weigh(element: &Self::Entry, levels: usize) -> Option<usize> {
        Some(Self::STORE_WEIGHT + element.weigh(levels.checked_sub(1)?)?)
    }

    #[inline]
    fn check_readable(element: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        element.check_readable(is_in_struct)
    }

    fn prune(&mut self, dot: Dot, slot: &SlotId) {
        // No edit removes anything: this undoes an edit that failed.
        let dots = self.elements.at_mut(*slot);
        dots.remove(dots.find(|other| *other < dot));
        if dots.is_empty() {
            self.elements.remove_slot(*slot);
        }
    }

    fn entry(&self, _: Dot, slot: &SlotId) -> T {
        self.elements.at(*slot).0.clone()
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        for (slot, (_, dots)) in self.elements.slots() {
            for dot in dots.iter() {
                visit((*dot).into(), slot);
            }
        }
    }

    fn reserve(&mut self, additional: usize) {
        self.elements.reserve(additional);
    }

    fn observe(&self, element: &T, path: &mut Path) -> Observed {
        path.push(Step::Element(element.to_value()));
        if self.contains(element) { Observed::Present } else { Observed::Absent }
    }

    // Its entries mean the same under any dot.
    fn undo(_: &mut Self::Entry, _: Option<&Self>, _: Option<&Self>, _: &mut crate::state::query::Undoing) {}

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let entries: Vec<_> = stores.iter().map(|store| store.entries()).collect();
        column::write(&entries, true, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let seed = from.seed();
        let (dots, mut elements) = column::read::<T>(count, from)?;
        let stores = dots.into_iter().map(|dots| {
            let mut store = Self::with_seed(seed);
            store.reserve(dots.len());
            for dot in dots.iter() {
                elements.next(|found| match found {
                    Found::New(element) => store.graft(dot, element),
                    Found::Again(slot) => store.add_dot(slot, dot),
                });
            }
            store
        });

        let stores: Vec<_> = stores.collect();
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

/// The encoding of a set outside a [`Causal`](crate::Causal).
impl<T: Element> Canonical for GSet<T> {
    fn encode(&self) -> Vec<u8> {
        write(Form::Plain, [], |to| {
            to.byte(Kind::GSet.code());
            to.varint(self.len() as u64);
            let mut elements: Vec<&T> = self.iter().collect();
            if !T::ORDERED_AS_VALUES {
                elements.sort_by_cached_key(|element| to.value_of(*element));
            }
            to.column(&elements);
        })
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::Plain], |_, from| {
            if from.kind()? != Kind::GSet {
                return Err(from.error(DecodeErrorKind::OtherKind));
            }
            let count = from.count(1)?;
            let elements = from.column::<T>(count)?;
            from.spelled(from.is_sorted(&elements))?;

            let mut set = Self::with_seed(from.seed());
            set.reserve(count);
            for element in elements {
                set.add(element);
            }
            from.spelled(set.len() == count)?;
            check_table(from, 0)?;
            Ok(set)
        })
    }
}

/// Sets are equal if they have equal elements.
impl<T: Element> PartialEq for GSet<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.elements.slots().all(|(_, (element, _))| other.contains(element))
    }
}

impl<T: Element> Eq for GSet<T> {}

impl<T: Element> fmt::Debug for GSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
