//! The remove-wins set.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::vec::Vec;

use super::column::{self, Entries, Found};
use crate::Edit;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::keyed::Keyed;
use crate::collections::ordered::{At, Ordered};
use crate::collections::slab::SlotId;
use crate::collections::small::{Large, SmallVec, large};
use crate::collections::sort::Sort as _;
use crate::data::change::{Observed, Path, Step};
use crate::state::query::Undoing;
use crate::state::store::DotStore;
use crate::types::iter::iterable;
use crate::value::{Element, IntoElement};

/// A set in which remove wins over a concurrent insert. Use it for what must not come back by accident, such as access
/// rights.
///
/// Removing an element counts even if it is not in the set: it still wins over concurrent inserts. The set therefore
/// remembers the removal, with the element, until a later insert has seen it.
///
/// | concurrent | result |
/// |---|---|
/// | insert x ∥ insert x | x is in |
/// | insert x ∥ remove x | x is out |
/// | remove x, then insert x having seen it | x is in |
///
/// ```
/// use crdt_core::types::set::RwSet;
/// use crdt_core::{Causal, Merge, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<RwSet<String>>::new(), Causal::<RwSet<String>>::new());
/// let (grant, ()) = a.edit(&mut alice, |admins| admins.insert("mallory"));
/// let (revoke, ()) = b.edit(&mut bob, |admins| admins.remove("mallory"));
/// a.merge(revoke);
/// b.merge(grant);
/// assert!(!a.contains("mallory") && !b.contains("mallory"));
/// ```
///
/// **Cost.** That of an [`OrSet`](crate::OrSet), and one entry for each removed element until it is inserted again.
///
/// **Source.** Bieniusa et al. 2012, section 2; Baquero et al., *Pure Operation-Based Replicated Data Types*, 2017.
///
/// **Choose** [`OrSet`](crate::OrSet) unless a removal must win.
#[derive(Clone)]
pub struct RwSet<T: Element> {
    /// The calls that no later call for the same element has seen, by dot: true for an insert.
    pub(crate) calls: Large<Keyed<T, Ordered<(Dot, bool)>>>,
    len: usize,
}

impl<T: Element> RwSet<T> {
    /// Returns whether the element is in the set.
    #[must_use]
    pub fn contains<Q>(&self, element: &Q) -> bool
    where
        T: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.calls.get(element).is_some_and(is_in)
    }

    /// Returns the number of elements.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn shown_at(&self, slot: SlotId) -> Option<&T> {
        let (element, calls) = self.calls.at(slot);
        is_in(calls).then_some(element)
    }

    fn add_call(&mut self, slot: SlotId, call: (Dot, bool)) -> SlotId {
        let calls = self.calls.at_mut(slot);
        self.len -= usize::from(is_in(calls));
        calls.insert(position(calls, call), call);
        self.len += usize::from(is_in(calls));
        slot
    }

    /// By dot.
    fn entries(&self) -> Vec<(Dot, &T, bool)> {
        let mut entries = Vec::new();
        for (_, (element, calls)) in self.calls.slots() {
            entries.extend(calls.iter().map(|(dot, insert)| (*dot, element, *insert)));
        }
        entries.order_by_key(|(dot, ..)| *dot);
        entries
    }
}

iterable!(<'a, T: Element> RwSet<T> => &'a T, calls);

fn is_in(calls: &Ordered<(Dot, bool)>) -> bool {
    calls.last().is_some_and(|(_, insert)| *insert)
}

/// Where a call lies or belongs. Removals come last, so that a read looks at one call only.
fn position(calls: &Ordered<(Dot, bool)>, (dot, insert): (Dot, bool)) -> At {
    calls.find(|other| (!other.1, other.0) < (!insert, dot))
}

/// Whether the call under a live dot inserts.
fn inserts(calls: &Ordered<(Dot, bool)>, dot: Dot) -> bool {
    calls.get(position(calls, (dot, true))) == Some(&(dot, true))
}

impl<T: Element> Edit<'_, RwSet<T>> {
    /// Inserts an element. A concurrent removal wins over this.
    pub fn insert(&mut self, element: impl IntoElement<T>) {
        self.call(element.into_element(), true);
    }

    /// Removes an element. This wins over every concurrent insert, even if the element is not in the set.
    pub fn remove(&mut self, element: impl IntoElement<T>) {
        self.call(element.into_element(), false);
    }

    /// Removes the elements for which `keeps` returns false. It is asked in ascending order.
    pub fn retain(&mut self, mut keeps: impl FnMut(&T) -> bool) {
        let unwanted: Vec<T> = self.iter().filter(|element| !keeps(element)).cloned().collect();
        for element in unwanted {
            self.remove(element);
        }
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

    fn call(&mut self, element: T, insert: bool) {
        let observed: SmallVec<Dot, 1> = match self.view().and_then(|set| set.calls.get(&element)) {
            Some(calls) => calls.iter().map(|(dot, _)| *dot).collect(),
            None => SmallVec::new(),
        };
        self.put((element, insert));
        for dot in &observed {
            self.retire_here(*dot);
        }
    }
}

impl<T: Element> Default for RwSet<T> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<T: Element> DotStore for RwSet<T> {
    type Entry = (T, bool);
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::RwSet;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        Self { calls: large(Keyed::with_seed(seed)), len: 0 }
    }

    fn is_bottom(&self) -> bool {
        self.calls.is_empty()
    }

    fn graft(&mut self, dot: Dot, (element, insert): Self::Entry) -> SlotId {
        let slot = self.calls.slot_or_insert_with(element, Ordered::default);
        self.add_call(slot, (dot, insert))
    }

    #[inline]
    fn weigh((element, _): &Self::Entry, levels: usize) -> Option<usize> {
        Some(Self::STORE_WEIGHT + element.weigh(levels.checked_sub(1)?)?)
    }

    #[inline]
    fn check_readable((element, _): &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        element.check_readable(is_in_struct)
    }

    fn prune(&mut self, dot: Dot, slot: &SlotId) {
        let calls = self.calls.at_mut(*slot);
        self.len -= usize::from(is_in(calls));
        calls.remove(position(calls, (dot, inserts(calls, dot))));
        self.len += usize::from(is_in(calls));
        if calls.is_empty() {
            self.calls.remove_slot(*slot);
        }
    }

    fn entry(&self, dot: Dot, slot: &SlotId) -> Self::Entry {
        let (element, calls) = self.calls.at(*slot);
        (element.clone(), inserts(calls, dot))
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        for (slot, (_, calls)) in self.calls.slots() {
            for (dot, _) in calls.iter() {
                visit((*dot).into(), slot);
            }
        }
    }

    fn observe(&self, (element, _): &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Element(element.to_value()));
        if self.contains(element) { Observed::Present } else { Observed::Absent }
    }

    fn undo((element, inserts): &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        if let Some(visibility) = undoing.visibility() {
            match now.and_then(|set| set.calls.get(&*element)) {
                Some(calls) if *inserts => {
                    for (dot, is_insert) in calls.iter() {
                        if !is_insert {
                            visibility.overrule(*dot);
                        }
                    }
                }
                Some(_) => visibility.hidden = Some(crate::state::query::Hidden::Tombstone),
                None => {}
            }
        }
        undoing.rivals(|rivals| {
            if let Some(calls) = now.and_then(|set| set.calls.get(&*element)) {
                rivals.extend(calls.iter().map(|(dot, _)| *dot));
            }
        });
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let entries: Vec<_> = stores.iter().map(|store| store.entries()).collect();
        let mut elements = Vec::with_capacity(entries.len());
        for of_store in &entries {
            let mut of_set = Entries::with_capacity(of_store.len());
            for (dot, element, _) in of_store.iter() {
                of_set.push(*dot, *element);
            }
            elements.push(of_set.by_dot());
        }
        column::write(&elements, true, to);
        for (.., insert) in entries.iter().flatten() {
            to.byte(u8::from(*insert));
        }
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let seed = from.seed();
        let mut stores = Vec::new();
        let (dots, mut elements) = column::read::<T>(count, from)?;
        for dots in dots {
            let mut store = Self::with_seed(seed);
            for dot in dots.iter() {
                let insert = match from.byte()? {
                    0 => false,
                    1 => true,
                    other => return Err(from.error(DecodeErrorKind::Unknown(other))),
                };
                elements.next(|found| match found {
                    Found::New(element) => store.graft(dot, (element, insert)),
                    Found::Again(slot) => store.add_call(slot, (dot, insert)),
                });
            }
            stores.push(store);
        }

        elements.check_distinct(stores.iter().map(|store| store.calls.len()).sum(), from)?;
        Ok(stores)
    }

    fn heap_bytes(&self) -> usize {
        self.calls.heap_bytes()
    }
}

/// Sets are equal if they have equal elements.
impl<T: Element> PartialEq for RwSet<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter_unordered().all(|element| other.contains(element))
    }
}

impl<T: Element> Eq for RwSet<T> {}

impl<T: Element> fmt::Debug for RwSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
