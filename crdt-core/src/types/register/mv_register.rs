//! The multi-value register.

use core::fmt;

use alloc::vec::Vec;

use crate::Edit;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, Decoder, ENTRIES_PER_BYTE, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::collections::small::{Large, SmallVec, large};
use crate::collections::sort::Sort as _;
use crate::data::change::{Observed, Path};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::siblings::{self, Siblings as Entries};
use crate::value::{Element, IntoElement};

/// A register that keeps all concurrent writes, so that a person or a program can decide between them.
///
/// A write replaces the values that it has seen. Values that were written concurrently stay side by side until a later
/// write has seen all of them.
///
/// | concurrent | result |
/// |---|---|
/// | write x ∥ write y | both, in the order of their dots |
/// | write x ∥ write x | x twice, once for each write |
/// | write x ∥ clear | x |
///
/// ```
/// use crdt_core::{Causal, Merge, MvRegister, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<MvRegister<String>>::new(), Causal::<MvRegister<String>>::new());
/// let (from_a, ()) = a.edit(&mut alice, |title| title.write("Notes"));
/// let (from_b, ()) = b.edit(&mut bob, |title| title.write("Ideas"));
/// a.merge(from_b);
/// b.merge(from_a);
/// assert_eq!(a.values(), ["Notes", "Ideas"]);                        // both values stay
/// assert_eq!(a, b);
///
/// // A caller that read the values earlier replaces exactly these, by their dots.
/// let read: Vec<_> = a.siblings().dots.iter().collect();
/// let (settled, ()) = a.edit(&mut alice, |title| title.write_over(&read.into_iter().collect(), "Notes and ideas"));
/// b.merge(settled);
/// assert_eq!(b.values(), ["Notes and ideas"]);
/// ```
///
/// **Cost.** A write takes time in the number of values that it replaces. Stored and sent: all values side by side,
/// which is mostly one.
///
/// **Source.** Shapiro et al. 2011, section 3.2.2, with dots as in Almeida et al. 2018, section 7.3.1.
///
/// **Choose** [`LwwRegister`](crate::LwwRegister) if nobody will look at a conflict. If a rule can settle conflicts,
/// use this register with a [`Resolver`](crate::types::register::Resolver).
#[derive(Clone)]
#[doc(alias = "MVReg")]
pub struct MvRegister<T: Element> {
    siblings: Large<Entries<T>>,
}

/// The values of an [`MvRegister`] that stand side by side, with their dots.
#[derive(Clone, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Siblings<T> {
    /// The values, in the order of their dots.
    pub values: Vec<T>,
    /// The dots of the values. Pass them to [`write_over`](Edit::write_over) to replace exactly these values.
    pub dots: DotSet,
}

impl<T: Element> MvRegister<T> {
    /// Returns the values, in the order of their dots: none before the first write, several after concurrent writes.
    #[must_use]
    pub fn values(&self) -> Vec<&T> {
        self.siblings.sorted().into_iter().map(|(_, value)| value).collect()
    }

    /// Returns the dot and the value of its write, unless it has none or several. Only a single write can be
    /// overwritten in place.
    pub(crate) fn only_write(&self) -> Option<(Dot, &T)> {
        if self.siblings.len() != 1 {
            return None;
        }
        self.siblings.iter().next().map(|(dot, value)| (*dot, value))
    }

    /// Puts another write into the slot of a value, and returns the value that was there. An edit overwrites a register
    /// in place with it, which saves adding one entry and removing another.
    pub(crate) fn swap(&mut self, slot: SlotId, dot: Dot, value: T) -> T {
        self.siblings.swap(slot, dot, value)
    }

    /// Returns whether the register has no value.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.siblings.is_empty()
    }

    /// Returns whether there are several values, from concurrent writes.
    #[must_use]
    pub fn is_conflict(&self) -> bool {
        self.siblings.len() > 1
    }

    /// Returns the values with their dots.
    #[must_use]
    pub fn siblings(&self) -> Siblings<T> {
        let sorted = self.siblings.sorted();
        Siblings {
            values: sorted.iter().map(|(_, value)| value.clone()).collect(),
            dots: sorted.iter().map(|(dot, _)| *dot).collect(),
        }
    }
}

impl<T: Element> Edit<'_, MvRegister<T>> {
    /// Writes a value, which replaces all values that this replica has seen.
    pub fn write(&mut self, value: impl IntoElement<T>) {
        let observed = self.view().map_or_default(|register| register.siblings.dots());
        self.put(value.into_element());
        self.retire_unfit(|| None, true);
        for dot in &observed {
            self.retire_overwritten(*dot);
        }
    }

    /// Writes a value that replaces only the values with the given dots. Other values stay beside it. Use this for a
    /// caller that read the register earlier or on another machine.
    pub fn write_over(&mut self, dots: &DotSet, value: impl IntoElement<T>) {
        let mut observed = self.view().map_or_default(|register| register.siblings.dots());
        observed.retain(|dot| dots.contains(*dot));
        self.put(value.into_element());
        for dot in &observed {
            self.retire_here(*dot);
        }
    }

    /// Removes all values that this replica has seen. Returns how many there were. Concurrent writes stay.
    pub fn clear(&mut self) -> usize {
        self.retire_all()
    }
}

impl<T: Element> Default for MvRegister<T> {
    fn default() -> Self {
        Self { siblings: large(Entries::default()) }
    }
}

impl<T: Element> DotStore for MvRegister<T> {
    type Entry = T;
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::MvRegister;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.siblings.is_empty()
    }

    fn graft(&mut self, dot: Dot, value: T) -> SlotId {
        self.siblings.insert(dot, value)
    }

    #[inline]
    fn weigh(value: &Self::Entry, levels: usize) -> Option<usize> {
        Some(Self::STORE_WEIGHT + value.weigh(levels.checked_sub(1)?)?)
    }

    #[inline]
    fn check_readable(value: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        value.check_readable(is_in_struct)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        let value = row.element()?;
        row.graft(self, value, visit);
        Some(())
    }

    fn prune(&mut self, _: Dot, slot: &SlotId) {
        self.siblings.remove(*slot);
    }

    fn entry(&self, _: Dot, slot: &SlotId) -> T {
        self.siblings.get(*slot).clone()
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        self.siblings.visit(visit);
    }

    fn observe(&self, _: &T, _: &mut Path) -> Observed {
        if self.is_empty() {
            return Observed::Absent;
        }
        if self.siblings.len() > Observed::WRITES_MAX {
            return Observed::Crowded;
        }
        Observed::Values(self.values().into_iter().map(Element::to_value).collect())
    }

    fn undo(_: &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        undoing.rivals_in(now);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        // A register at the root mostly has a few values, which need no allocation.
        if let [only] = stores
            && cfg!(not(crdt_small))
        {
            let mut writes: SmallVec<&(Dot, T), 4> = only.siblings.iter().collect();
            writes.order_by_key(|(dot, _)| *dot);
            let values: SmallVec<&T, 4> = writes.iter().map(|(_, value)| value).collect();
            to.dots_of_one(writes.iter().map(|(dot, _)| *dot), ENTRIES_PER_BYTE);
            return to.column(&values);
        }

        let (values, dots) = Entries::rows(stores.iter().map(|store| -> &Entries<T> { &store.siblings }));
        to.dots(dots.iter().map(|dots| dots.iter().copied()), ENTRIES_PER_BYTE);
        to.column(&values);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let dots = from.dots(count, ENTRIES_PER_BYTE, 1)?;
        let values = from.column::<T>(siblings::total(&dots))?;
        Ok(Entries::from_rows(values, dots).map(|siblings| Self { siblings: large(siblings) }).collect())
    }

    fn encode_one(dot: Dot, value: &T, to: &mut Encoder<'_>) -> Option<()> {
        to.only_dot(dot);
        to.column(&[value]);
        Some(())
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, T)> {
        Some((from.only_dot()?, from.only_element().ok()?))
    }

    fn heap_bytes(&self) -> usize {
        self.siblings.heap_bytes()
    }
}

impl<T: Element> Removable for MvRegister<T> {}

/// Registers are equal if they have equal values in the same order.
impl<T: Element> PartialEq for MvRegister<T> {
    fn eq(&self, other: &Self) -> bool {
        self.values() == other.values()
    }
}

impl<T: Element> Eq for MvRegister<T> {}

impl<T: Element> fmt::Debug for MvRegister<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.values()).finish()
    }
}
