//! How sets are written: the elements by dot, and one that stands under several dots only once.
//!
//! Concurrent additions give one element several dots. Each further entry of it is a *repeat*, which is written as a
//! reference to the first. Entries are numbered through all sets that are written together.

use alloc::collections::BTreeMap;
use alloc::vec::{self, Vec};
use core::iter::Peekable;

use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, ENTRIES_PER_BYTE, Encoder};
use crate::collections::nested::Nested as _;
use crate::collections::slab::SlotId;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::value::Element;

/// Stands before the elements where some have several dots: each repeat's place, and how far back the element stands.
const REPEATS: u8 = 0x80;

/// The entries of one set by dot.
///
/// A set mostly holds what one replica inserted in turn in slots in turn, so dots are kept as runs. Runs are put in
/// order, not entries: sorting a million of those takes 50 ms, and a list of their dots 24 MB.
pub(super) struct Entries<'s, T> {
    runs: Vec<Run>,
    elements: Vec<&'s T>,
}

/// Dots of one replica without a gap, and where their elements begin.
#[derive(Clone, Copy)]
struct Run {
    first: Dot,
    len: u32,
    at: u32,
}

impl Run {
    fn ends_before(&self, dot: Dot) -> bool {
        self.first.replica() == dot.replica() && self.first.counter() + u64::from(self.len) == dot.counter()
    }

    fn dots(self) -> impl Iterator<Item = Dot> + Clone {
        let Run { first, len, .. } = self;
        (0..u64::from(len)).map(move |n| Dot::known(first.replica(), first.counter() + n))
    }
}

impl<'s, T> Entries<'s, T> {
    /// None, with room for this many.
    pub(super) fn with_capacity(len: usize) -> Self {
        Self { runs: Vec::new(), elements: Vec::with_capacity(len) }
    }

    /// Adds an entry, in any order.
    #[inline]
    pub(super) fn push(&mut self, dot: Dot, element: &'s T) {
        match self.runs.last_mut() {
            Some(run) if run.ends_before(dot) => run.len += 1,
            _ => self.runs.push(Run { first: dot, len: 1, at: self.elements.len() as u32 }),
        }
        self.elements.push(element);
    }

    /// Puts them in the order of their dots.
    pub(super) fn by_dot(self) -> Self {
        let Self { mut runs, elements } = self;
        if runs.is_sorted_by_key(|run| run.first) {
            return Self { runs, elements };
        }
        // No dot has two entries, so runs never reach into each other.
        runs.order_by_key(|run| run.first);
        let mut ordered = Vec::with_capacity(elements.len());
        for run in &runs {
            ordered.extend_from_slice(&elements[run.at as usize..][..run.len as usize]);
        }
        Self { runs, elements: ordered }
    }

    /// How many there are.
    pub(super) fn len(&self) -> usize {
        self.elements.len()
    }

    fn dots(&self) -> impl Iterator<Item = Dot> + Clone {
        self.runs.iter().through(|run| run.dots())
    }
}

/// Writes the entries of several sets: their dots, the repeats if there are any, and then the other elements. If
/// `several` is false, no element has several dots, so the search for repeats is skipped.
pub(super) fn write<T: Element>(stores: &[Entries<'_, T>], several: bool, to: &mut Encoder<'_>) {
    if let [only] = stores {
        to.dots_of_one(only.dots(), ENTRIES_PER_BYTE);
    } else {
        to.dots(stores.iter().map(Entries::dots), ENTRIES_PER_BYTE);
    }

    // Each repeat is written as its number and the distance back to the first entry of its element.
    let repeats = if several { repeats(stores) } else { Vec::new() };
    if repeats.is_empty() {
        if let [only] = stores {
            return to.column(&only.elements);
        }
    } else {
        to.byte(REPEATS);
        to.varint(repeats.len() as u64);
        for (at, first) in &repeats {
            to.varint(*at as u64);
            to.varint((at - first) as u64);
        }
    }

    let mut elements: Vec<&T> = stores.iter().through(|store| &store.elements).copied().collect();
    let mut places = 0..;
    let mut left = repeats.iter().peekable();
    elements.retain(|_| {
        let at = places.next().expect("places do not end");
        left.next_if(|(repeat, _)| *repeat == at).is_none()
    });
    to.column(&elements);
}

/// The places whose element stands earlier in the same set, with that place.
fn repeats<T: Element>(stores: &[Entries<'_, T>]) -> Vec<(usize, usize)> {
    let mut repeats = Vec::new();
    let mut at = 0;
    for store in stores {
        let mut firsts = BTreeMap::new();
        for element in &store.elements {
            let first = *firsts.entry(element).or_insert(at);
            if first < at {
                repeats.push((at, first));
            }
            at += 1;
        }
    }
    repeats
}

/// The elements of several sets that are being read, entry by entry.
pub(super) struct Elements<T> {
    fresh: vec::IntoIter<T>,
    /// The places of entries whose element stands earlier, with that place.
    repeats: Peekable<vec::IntoIter<(usize, usize)>>,
    /// Where the element of each entry so far lies in its set; kept only if some stand under several dots.
    slots: Vec<SlotId>,
    /// How many elements were written in full.
    written: usize,
}

/// The element of an entry.
pub(super) enum Found<T> {
    /// It has not stood in this set before.
    New(T),
    /// It lies in this slot.
    Again(SlotId),
}

impl<T> Elements<T> {
    /// The elements that are left, if each stands under one dot.
    pub(super) fn without_repeats(&mut self) -> Option<&mut vec::IntoIter<T>> {
        (self.slots.is_empty() && self.repeats.peek().is_none()).then_some(&mut self.fresh)
    }

    /// Checks that each element was written in full only once, given how many elements the sets have in all.
    pub(super) fn check_distinct(&self, distinct: usize, from: &Decoder<'_>) -> Result<(), DecodeError> {
        from.spelled(distinct == self.written)
    }

    /// Has `put` put in the next entry; it says in which slot.
    #[inline]
    pub(super) fn next(&mut self, put: impl FnOnce(Found<T>) -> SlotId) {
        if let Some(fresh) = self.without_repeats() {
            if let Some(element) = fresh.next() {
                put(Found::New(element));
            }
            return;
        }
        let at = self.slots.len();
        let found = match self.repeats.next_if(|(repeat, _)| *repeat == at) {
            Some((_, first)) => Found::Again(self.slots[first]),
            None => Found::New(self.fresh.next().expect("each entry has an element")),
        };
        self.slots.push(put(found));
    }
}

/// The dots of one set.
pub(super) struct DotsOfStore(SmallVec<DotRun, 1>);

impl DotsOfStore {
    pub(super) fn len(&self) -> usize {
        self.0.iter().map(|run| run.len() as usize).sum()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Dot> {
        self.0.iter().through(|run| run.iter())
    }
}

/// Reads what [`write`] wrote for `count` sets: the dots of each, and an element for each dot.
pub(super) fn read<T: Element>(
    count: usize,
    from: &mut Decoder<'_>,
) -> Result<(Vec<DotsOfStore>, Elements<T>), DecodeError> {
    let dots: Vec<_> = from.dot_segments(count, ENTRIES_PER_BYTE)?.into_iter().map(DotsOfStore).collect();
    let total: usize = dots.iter().map(|dots| dots.len()).sum();
    let mut repeats: Vec<(usize, usize)> = Vec::new();
    if from.peek() == Some(REPEATS) {
        from.byte()?;

        // The repeats must ascend, and each must refer to an earlier entry of its own set. `start..end` are the numbers
        // of the entries of that set.
        let mut sizes = dots.iter().map(|dots| dots.len());
        let mut start = 0;
        let mut end = 0;
        for _ in 0..from.count(2)? {
            let at = from.varint()?;
            let back = from.varint()?;
            let place =
                usize::try_from(at).ok().filter(|at| *at < total && repeats.last().is_none_or(|last| last.0 < *at));
            let at = place.ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
            while at >= end {
                start = end;
                end += sizes.next().unwrap_or(total);
            }

            let first = usize::try_from(back).ok().and_then(|back| at.checked_sub(back));
            match first.filter(|first| (start..at).contains(first)) {
                Some(first) => repeats.push((at, first)),
                None => return Err(from.error(DecodeErrorKind::NotCanonical)),
            }
        }

        // A repeat refers to the first entry of its element, and never to another repeat.
        let is_repeat = |entry: &usize| repeats.binary_search_by_key(entry, |(at, _)| *at).is_ok();
        from.spelled(!repeats.is_empty() && !repeats.iter().any(|(_, first)| is_repeat(first)))?;
    }

    let written = total - repeats.len();
    let fresh = from.column::<T>(written)?.into_iter();
    Ok((dots, Elements { fresh, repeats: repeats.into_iter().peekable(), slots: Vec::new(), written }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReplicaId;

    #[test]
    fn entries_come_by_dot_whatever_their_order() {
        let orders: [&[(u128, u64)]; 7] = [
            &[(1, 1), (1, 2), (2, 1)],
            // Counters that follow each other, of two replicas; backwards.
            &[(1, 1), (2, 2)],
            &[(1, 5), (1, 4)],
            // A run for each replica, the later one first.
            &[(2, 1), (2, 2), (1, 1), (1, 2), (3, 4)],
            // Runs that continue each other.
            &[(1, 1), (1, 5), (1, 3), (1, 4), (1, 9), (1, 2)],
            &[(3, 3), (2, 2), (1, 1)],
            &[],
        ];
        for order in orders {
            let dots: Vec<Dot> = order.iter().map(|(id, at)| Dot::known(ReplicaId::from_u128(*id), *at)).collect();
            let mut entries = Entries::with_capacity(dots.len());
            dots.iter().for_each(|dot| entries.push(*dot, dot));
            let entries = entries.by_dot();
            let ordered: Vec<Dot> = entries.dots().collect();
            assert!(ordered.is_sorted());
            assert_eq!(ordered.len(), order.len());
            assert!(entries.elements.into_iter().eq(&ordered));
        }
    }
}
