//! Deltas, and the effect of merging one.
//!
//! A delta creates its `own` dots, and retires older ones, whose entries a merge removes. An own dot without an entry
//! was *retired at birth*: it is the dot of a removal, or its entry was removed again within the delta.

use alloc::vec::Vec;
use core::fmt;

use crate::Merge;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::DEPTH_MAX;
use crate::collections::small::SmallVec;
use crate::state::entries::Entries;
use crate::state::equivocation::outranked;
use crate::state::store::DotStore;

/// A change to a state, which other replicas can merge. It holds the added entries, and the dots that were removed or
/// overwritten (Almeida, Shoker, Baquero 2018).
///
/// [`Causal::edit`](crate::Causal::edit) returns the delta of one edit,
/// [`Causal::delta_since`](crate::Causal::delta_since) that of all edits a peer lacks. Send it to the other replicas,
/// which merge it.
///
/// Deltas may be merged in any order, any number of times, alone or in groups. This works because a delta names
/// *exactly* the dots that it creates and those that it retires. It never claims a prefix of a replica's history, as
/// its receivers would then drop everything they had skipped. The order still matters to a reader in one case: if a
/// removal is merged before the write that it removes, that write is never shown. Order the deltas yourself where this
/// is a problem.
///
/// **Cost.** A delta takes space for the change alone, in memory and in bytes. What several of its entries share, such
/// as a long key, is stored once. Merging a delta into a state or into a group of deltas costs time in the size of the
/// delta, not of the state or the group.
#[derive(Clone)]
pub struct Delta<S: DotStore> {
    pub(crate) entries: Entries<S>,
    pub(crate) own: DotSet,
    pub(crate) retired: DotSet,
}

impl<S: DotStore> Delta<S> {
    /// Makes an empty delta.
    #[must_use]
    pub fn new() -> Self {
        Self::with_seed(0)
    }

    /// Makes an empty delta whose hash tables are keyed by `seed`.
    pub(crate) fn with_seed(seed: u64) -> Self {
        Self { entries: Entries::new(), own: DotSet::with_seed(seed), retired: DotSet::new() }
    }

    /// Makes a delta without entries. It creates the dots `own`, without a live entry, and retires the dots `retired`.
    #[must_use]
    pub fn retiring(own: DotSet, retired: DotSet) -> Self {
        let retired = retired.difference(&own);
        Self { entries: Entries::new(), own, retired }
    }

    /// Puts the delta of an edit together again from its [`own`](Self::own) dots, its [`retired`](Self::retired) ones,
    /// and its only entry, if it has one.
    #[doc(hidden)]
    pub fn from_parts(own: DotSet, retired: DotSet, entry: Option<(Dot, S::Entry)>) -> Self {
        debug_assert!(own.is_disjoint(&retired) && entry.as_ref().is_none_or(|(dot, _)| own.contains(*dot)));
        Self { entries: Entries::Few(entry.into_iter().collect()), own, retired }
    }

    /// Returns a copy of the entry under a dot.
    #[doc(hidden)]
    pub fn entry(&self, dot: Dot) -> Option<S::Entry> {
        self.entries.get(dot)
    }

    /// Makes a delta that creates one dot, with this entry.
    pub(crate) fn of_entry(dot: Dot, entry: S::Entry) -> Self {
        let entries = Entries::Few([(dot, entry)].into_iter().collect());
        Self { entries, own: [dot].into_iter().collect(), retired: DotSet::new() }
    }

    /// Makes a delta with copies of the entries of `from` that `each` visits. It creates just their dots.
    pub(crate) fn copied(from: &S, seed: u64, each: impl FnOnce(&mut dyn FnMut(DotRun, &S::Place))) -> Self {
        let mut delta = Self::with_seed(seed);
        each(&mut |dots, place| {
            delta.own.insert_dots(dots);
            delta.entries.copy(dots, from, place, seed);
        });
        delta
    }

    /// Returns whether the delta changes nothing: it creates no dot and retires none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.own.is_empty() && self.retired.is_empty()
    }

    /// Returns the dots that the delta creates.
    ///
    /// Some of them may have no entry: the dot of a removal, or of something that was written and removed again within
    /// the delta. They are retired from the start.
    #[must_use]
    pub fn own(&self) -> &DotSet {
        &self.own
    }

    /// Returns the dots that the delta retires, apart from those it creates itself.
    #[must_use]
    pub fn retired(&self) -> &DotSet {
        &self.retired
    }

    /// Returns the number of dots that have an entry in this delta. Takes O(1).
    #[must_use]
    pub fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// Returns the dots that have an entry in this delta.
    #[must_use]
    pub fn entry_dots(&self) -> DotSet {
        self.entries.dots()
    }

    /// Iterates over copies of the entries, ordered by dot. Every copy is complete: a key that several entries share is
    /// copied for each of them.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = (Dot, S::Entry)> + '_ {
        let mut entries = self.entries.iter();
        (0..self.entries.len()).map(move |_| entries.next().expect("each entry is counted once"))
    }

    /// Estimates the bytes that the entries take when each is encoded by itself. Returns their sum and the largest one.
    /// Nothing is encoded for this. Consecutive entries at one place, such as the letters of a word, are summed up as the
    /// first one and a few bytes for each other one.
    #[must_use]
    pub fn weigh(&self) -> (usize, usize) {
        let mut sum = 0usize;
        let mut most = 0;
        self.entries.for_each_run(|dots, entry| {
            let weight = S::weigh(entry, DEPTH_MAX).unwrap_or(usize::MAX);
            sum = sum.saturating_add(weight).saturating_add((dots.len() as usize - 1) * RUN_WEIGHT);
            most = most.max(weight);
        });
        (sum, most)
    }

    /// Returns the entries under the given dots, as a delta that creates only the dots of these entries.
    pub fn restrict(&self, dots: &DotSet) -> Self {
        match &self.entries {
            Entries::Few(_) => {
                let copy = |found: &DotRun| Some((found.first(), self.entries.get(found.first())?));
                let entries: SmallVec<_, _> = self.entries.among(dots).iter().filter_map(copy).collect();
                let own = entries.iter().map(|(dot, _)| *dot).collect();
                Self { entries: Entries::Few(entries), own, retired: DotSet::new() }
            }
            Entries::Many(held) => Self::copied(&held.store, self.own.seed(), |visit| {
                held.live.among(dots, |dots, place| visit(dots, place))
            }),
        }
    }

    /// Removes the entries from index `at` on, in the order of their dots, and returns them as a delta that creates
    /// only their dots.
    pub fn split_off(&mut self, at: usize) -> Self {
        let mut later = DotSet::new();
        let mut before = at as u64;
        for (replica, first, last) in self.entries.dots().runs() {
            let len = last - first + 1;
            if before < len {
                later.insert_run(replica, first + before, last);
            }
            before = before.saturating_sub(len);
        }
        let part = self.restrict(&later);
        self.entries.take_out(&self.entries.among(&later), self.own.seed());
        self.own.subtract(&later);
        part
    }

    /// Whether every dot it creates has an entry and nothing is retired.
    pub(crate) fn only_adds(&self) -> bool {
        self.retired.is_empty() && self.own.len() == self.entries.len() as u64
    }

    /// Merges another delta into this one, which then has the effect of both. Returns whether it has changed.
    fn join(&mut self, other: &Self) -> bool {
        // An entry here goes if the other delta retires its dot, or creates that dot without an entry. The second case
        // cannot occur if the other delta only adds.
        let mut gone = self.entries.among(&other.retired);
        if !other.only_adds() {
            for dots in self.entries.among(&other.own) {
                gone.extend(dots.iter().filter(|dot| !other.entries.has(*dot)).map(DotRun::from));
            }
        }

        let mut grew = !gone.is_empty();
        grew |= self.take_in(other);
        self.entries.take_out(&gone, self.own.seed());
        grew |= self.own.union_with(&other.own);

        // A dot that one delta creates and the other retires is retired at birth in the group, so it belongs in `own`
        // alone. Such dots are left out before the union, or merging a removal again would count as a change.
        grew |= self.retired.union_with(&other.retired.difference(&self.own));
        if !self.retired.is_disjoint(&other.own) {
            self.retired.subtract(&other.own);
        }
        grew
    }

    /// Does the adding part of `join`: copies the entries of another delta whose dots this one neither creates nor
    /// retires. If both have different entries under one dot, because two replicas wrote under one id, it keeps the one
    /// that a merge of states would keep.
    ///
    /// Returns whether that has replaced an entry here. New entries need no such flag, as `join` notices their new
    /// dots.
    fn take_in(&mut self, other: &Self) -> bool {
        let seed = self.own.seed();

        // Mostly this delta knows none of the dots that the other creates, and all entries are copied.
        if self.own.is_disjoint(&other.own) && self.retired.is_disjoint(&other.own) {
            self.entries.copy_unseen(&other.entries, &DotSet::new(), seed);
            return false;
        }

        // Only the dots that both deltas know need a comparison, and their entries must not be copied.
        let mut known = other.own.intersection(&self.own);
        known.union_with(&other.own.intersection(&self.retired));
        let replaced = outranked(&other.entries.among(&known), &|dot| self.entries.get(dot), &other.entries);
        let is_replaced = !replaced.is_empty();
        self.entries.copy_unseen(&other.entries, &known, seed);

        for (dot, _, entry) in replaced {
            self.entries.take_out(&[dot.into()], seed);
            self.entries.put(dot, entry, seed);
        }
        is_replaced
    }

    /// Returns the entry of a delta that adds just that one, and retires nothing. Most deltas are such.
    #[inline]
    pub(crate) fn only_insertion(&self) -> Option<&(Dot, S::Entry)> {
        let Entries::Few(entries) = &self.entries else { return None };
        let [only] = entries.as_slice() else { return None };
        (self.retired.is_empty() && self.own.only_dot().is_some()).then_some(only)
    }

    /// Returns `(new dot, its entry if any, retired dot)` if the delta creates just one dot and retires just one.
    #[inline]
    pub(crate) fn only_replacement(&self) -> Option<(Dot, Option<&S::Entry>, Dot)> {
        let Entries::Few(entries) = &self.entries else { return None };
        Some((self.own.only_dot()?, entries.first().map(|(_, entry)| entry), self.retired.only_dot()?))
    }
}

/// What each further entry takes of those that follow each other at one place, such as the letters of a word.
const RUN_WEIGHT: usize = 4;

impl<S: DotStore> Default for Delta<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: DotStore> PartialEq for Delta<S> {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries && self.own == other.own && self.retired == other.retired
    }
}

impl<S: DotStore> fmt::Debug for Delta<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delta")
            .field("entries", &self.entries().collect::<Vec<_>>())
            .field("own", &self.own)
            .field("retired", &self.retired)
            .finish()
    }
}

/// Merges two deltas into one, a delta group. Merging the group has the same effect as merging both deltas.
///
/// Entries under dots that both have are compared, up to the limit of [`Causal::equivocations`](crate::Causal::equivocations).
impl<S: DotStore> Merge for Delta<S> {
    fn merge(&mut self, rhs: Self) -> bool {
        if self.is_empty() {
            *self = rhs;
            return !self.is_empty();
        }
        self.join(&rhs)
    }
}

impl<S: DotStore> Merge<&Delta<S>> for Delta<S> {
    fn merge(&mut self, rhs: &Self) -> bool {
        self.join(rhs)
    }
}

/// What one merge changed in a state. The old state without `removed` and with `added` is the new state.
pub struct Effect<S: DotStore> {
    /// The entries that were added, ordered by dot.
    pub added: Vec<(Dot, S::Entry)>,
    /// The entries that were removed, ordered by dot.
    pub removed: Vec<(Dot, S::Entry)>,
}

impl<S: DotStore> Effect<S> {
    /// Returns whether the merge neither added nor removed an entry.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }
}

impl<S: DotStore> fmt::Debug for Effect<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Effect").field("added", &self.added).field("removed", &self.removed).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::change::{Path, Step};
    use crate::{Causal, Document, Edit, OrSet, ReplicaId, Timestamp, Value, Writer};

    #[test]
    fn a_delta_splits_into_parts_that_join_to_it() {
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<OrSet<u64>>::new();
        let (delta, ()) = state.edit(&mut writer, |set| {
            for n in 0..10u64 {
                set.insert(n);
            }
        });
        let mut left = delta.clone();
        let right = left.split_off(4);
        assert_eq!((left.entry_count(), right.entry_count()), (4, 6));
        assert!(left.own().intersection(right.own()).is_empty());
        assert_eq!(delta.restrict(right.own()), right);
        left.merge(right);
        assert_eq!(left, delta);
    }

    #[test]
    fn live_dots_are_found_inside_and_outside_a_set() {
        let mut a = Writer::new(ReplicaId::from_u128(1));
        let mut b = Writer::new(ReplicaId::from_u128(2));
        let mut state = Causal::<OrSet<u64>>::new();
        for n in 0..600u64 {
            let writer = if n % 2 == 0 { &mut a } else { &mut b };
            let _ =
                state.edit(writer, |set| if n % 7 == 6 { set.remove(&(n - 3)) } else { usize::from(set.insert(n)) });
        }

        let mut some = DotSet::new();
        some.insert_run(a.id(), 20, 200);
        some.insert_run(b.id(), 250, 1 << 40);
        let live = state.live();
        assert_eq!(state.live_within(&some), live.intersection(&some));
        assert_eq!(state.live_outside(&some), live.difference(&some));
        assert_eq!(state.live_runs_len(), live.runs().count());
        assert!(!state.live_within(&some).is_empty() && !state.live_outside(&some).is_empty());
    }

    /// What is weighed instead of encoded must not be far below it: limits are checked by it.
    #[test]
    fn a_delta_weighs_about_what_it_takes() {
        type Doing<'f> = &'f dyn Fn(&mut Edit<'_, Document>);
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<Document>::new();
        let long = "x".repeat(10_000);
        let stamp = Timestamp::new(1 << 40, 7);
        let edits: [Doing<'_>; 8] = [
            &|doc| doc.pn_counter("likes").increment(u64::MAX / 2).unwrap(),
            &|doc| doc.bounded_counter("seats").mint(9).unwrap(),
            &|doc| doc.bounded_counter("seats").grant(ReplicaId::from_u128(2), 4).unwrap(),
            &|doc| doc.flag("open").enable(),
            &|doc| doc.lww("title").write(stamp, long.as_str()),
            &|doc| doc.set(&long[..1_000]).insert(i128::MIN).then_some(()).unwrap(),
            &|doc| doc.record("a").record("b").lww_map("c").insert(stamp, 1u64, Value::List([Value::Null].into())),
            &|doc| doc.record("d").map("e").register("f").write(long.clone().into_bytes()),
        ];

        for edit in edits {
            let (delta, ()) = state.edit(&mut writer, edit);
            let (sum, most) = delta.weigh();
            let bytes = delta.encode().len();
            assert_eq!(sum, most, "{delta:?}");
            assert!(sum + 32 >= bytes && sum <= bytes + 200, "{sum} for {bytes}: {delta:?}");
        }
    }

    #[test]
    fn deltas_that_are_joined_one_by_one_forget_what_they_replace() {
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<OrSet<u64>>::new();
        let (mut all, _) = state.edit(&mut writer, |set| set.insert(7u64));
        for _ in 0..100 {
            let (again, _) = state.edit(&mut writer, |set| set.insert(7u64));
            all.merge(again);
        }
        assert_eq!((all.entry_count(), all.own().len()), (1, 101));
        assert!(all.retired().is_empty());
        let (gone, _) = state.edit(&mut writer, |set| set.remove(&7));
        assert!(all.merge(gone.clone()) && !all.merge(gone));
        assert_eq!((all.entry_count(), all.own().len()), (0, 102));
    }

    #[test]
    fn the_places_that_a_delta_touches_are_named_once() {
        let [mut a, mut b] = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
        let mut mine = Causal::<Document>::new();
        let mut theirs = Causal::<Document>::new();
        let fill = |doc: &mut Edit<'_, Document>| {
            for n in 0..10u64 {
                doc.set("tags").insert(n);
                doc.map("cart").counter(n).add(1);
            }
        };

        let (all, ()) = theirs.edit(&mut b, fill);
        assert_eq!(mine.places_of(&all), [Path::new()]);
        mine.merge(all.clone());
        assert!(mine.places_of(&all).is_empty(), "nothing of it is new");

        let (more, ()) = theirs.edit(&mut a, |doc| {
            doc.set("tags").insert(77u64);
            doc.set("tags").remove(&Value::from(3u64));
            doc.map("cart").remove(5u64);
        });
        let field = |name: &str| Step::Field(name.into());
        let places = [Path::from([field("cart"), Step::Key(5u64.into())]), Path::from([field("tags")])];
        assert_eq!(mine.places_of(&more), places);
    }

    #[test]
    fn what_a_state_has_seen_is_read_from_its_beginning() {
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<OrSet<u64>>::new();
        let _ = state.edit(&mut writer, |set| (0..100).filter(|n| set.insert(*n as u64)).count());
        let bytes = state.encode();
        assert_eq!(Causal::<OrSet<u64>>::peek_seen(&bytes).as_ref(), Ok(state.seen()));
        assert!(Causal::<OrSet<u64>>::peek_seen(&bytes[..10]).is_err());
        let delta = state.to_delta().encode();
        assert!(Causal::<OrSet<u64>>::peek_seen(&delta).is_err(), "a delta is no state");
    }
}
