//! The replicated state. This module alone decides what a merge keeps.
//!
//! A merge adds the entries whose dots it has not seen, and removes those that the other side has retired. If two
//! replicas have used one dot for different entries, the entry that [`outranks`] the other stays. The `merge_`
//! functions return whether the state has changed.

mod changes;
mod partial;
pub(crate) mod report;

pub use partial::EditOptions;

use alloc::vec::Vec;
use core::fmt;
use core::ops::Deref;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::collections::runs::Runs;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::state::delta::{Delta, Effect};
use crate::state::edit::Transaction;
use crate::state::entries::Entries;
use crate::state::equivocation;
use crate::state::equivocation::{Clash, outranks};
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;
use crate::{EditError, Merge, Writer};

/// The state of one replica: a data type together with all dots that the replica has seen. This is what is edited and
/// merged.
///
/// **Reading**: the methods of the data type are available directly, as in `cart.items().get("milk")`. **Writing**: use
/// [`edit`](Self::edit) or [`try_edit`](Self::try_edit), and send the deltas yourself. With crdt-sync, edit through its `Node` or
/// `Doc` instead, which hold a `Causal` and its [`Writer`].
///
/// **Concurrent edits.** For each dot there are three stages: not seen yet; live, with its entry in the store; and
/// retired, when the entry was removed or overwritten. A merge moves each dot to the later stage of the two sides. So a
/// removal removes exactly what its replica had seen, and a write replaces what its replica had seen. A replica that
/// was offline for a year cannot bring back what was removed. This needs no tombstones (Almeida, Shoker, Baquero,
/// *Delta State Replicated Data Types*, 2018, section 7).
///
/// **Cost.** Merging a delta takes time in the size of the delta. Merging two whole states takes time in the number of
/// dots that differ, and a comparison of one bit per dot, which skips equal stretches: for 10⁶ equal elements some 80
/// µs. Memory per live dot: 4 bytes and one bit for the index, besides the data type's own. A retired dot takes no
/// memory except for the run of seen dots that it belongs to.
///
/// ```
/// use crdt_core::{Causal, Merge, OrSet, ReplicaId, Writer};
///
/// let mut alice = Writer::new(ReplicaId::from_u128(1));
/// let mut bob = Writer::new(ReplicaId::from_u128(2));
/// let mut desk = Causal::<OrSet<&'static str>>::new();
/// let (delta, _) = desk.edit(&mut alice, |set| set.insert("lamp"));
///
/// let mut phone = Causal::<OrSet<&'static str>>::new();
/// phone.merge(delta);
/// let (removal, _) = phone.edit(&mut bob, |set| set.remove("lamp"));
/// let (again, _) = desk.edit(&mut alice, |set| set.insert("lamp"));   // concurrently
/// desk.merge(removal);
/// phone.merge(again);
/// assert!(desk.contains("lamp") && phone.contains("lamp"));           // the removal had not seen the second insert
/// assert_eq!(desk, phone);
/// ```
#[derive(Clone)]
pub struct Causal<S: DotStore> {
    pub(crate) held: Indexed<S>,
    pub(crate) seen: DotSet,
    /// How often a dot may have come to name another entry here. Until this changes, entries need no second comparison.
    pub(crate) rewrites: u32,
}

/// The dots that a replica has seen and those that are live. From this, another replica can compute the smallest delta
/// for it: [`Causal::diff`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Summary {
    /// All dots that the replica has seen.
    pub seen: DotSet,
    /// The dots whose entries are still in its store.
    pub live: DotSet,
}

/// The dots whose entries one merge adds, removes or replaces.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Moves {
    /// Dots whose entries are added.
    pub added: DotSet,
    /// Dots whose entries are removed.
    pub removed: DotSet,
    /// Dots whose entries are replaced by different ones under the same dots. This happens only if two replicas write
    /// under one id.
    pub replaced: DotSet,
}

impl<S: DotStore> Causal<S> {
    /// Makes an empty state.
    #[must_use]
    pub fn new() -> Self {
        Self::with_seed(0)
    }

    /// Makes an empty state whose hash tables are keyed by `seed`. Use a random seed where keys or ids come from
    /// outside: an attacker could choose ones that collide in the tables.
    ///
    /// The seed is not part of the value. It affects neither order nor encoded bytes.
    #[must_use]
    pub fn with_seed(seed: u64) -> Self {
        Self { held: Indexed::with_seed(seed), seen: DotSet::with_seed(seed), rewrites: 0 }
    }

    /// Returns the seed of its hash tables. An empty state merges a delta that was decoded with this seed without a copy.
    #[must_use]
    pub fn hash_seed(&self) -> u64 {
        self.held.live.seed()
    }

    /// Returns all dots that this state has seen.
    #[must_use]
    pub fn seen(&self) -> &DotSet {
        &self.seen
    }

    /// Returns the dots whose entries are still in the store. Costs a pass over the index, one bit per dot.
    #[must_use]
    pub fn live(&self) -> DotSet {
        self.held.live.to_dot_set()
    }

    /// Returns the number of live dots. Takes O(1).
    #[must_use]
    pub fn live_len(&self) -> usize {
        self.held.live.len()
    }

    /// Returns the seen and the live dots, for a peer that calls [`diff`](Self::diff) with them.
    #[must_use]
    pub fn summary(&self) -> Summary {
        Summary { seen: self.seen.clone(), live: self.live() }
    }

    /// Edits the state. Returns the delta of the edit and the closure's result.
    ///
    /// An edit that changes nothing uses no dot, and its delta is empty. If the closure panics, the writes before the
    /// panic stay in the state. Other replicas get them through [`delta_since`](Self::delta_since).
    ///
    /// # Panics
    /// If a key or value is longer than [`VALUE_BYTES_MAX`](crate::codec::VALUE_BYTES_MAX) or nested deeper than
    /// [`DEPTH_MAX`](crate::codec::DEPTH_MAX), or if the writer has used all of its 2⁴⁸ dots, or may not write
    /// [`Red`](crate::types::Red) data and does. If users choose the values, call [`try_edit`](Self::try_edit) instead: it
    /// returns [`EditError::TooLarge`], [`EditError::Exhausted`] or [`EditError::Red`]. The same holds for a key or value
    /// that does not read back, and [`EditError::Unreadable`].
    #[inline]
    #[must_use = "a delta has to be sent to the other replicas"]
    pub fn edit<R>(&mut self, writer: &mut Writer, f: impl FnOnce(&mut S::Cursor<'_>) -> R) -> (Delta<S>, R) {
        let mut delta = Delta::with_seed(self.held.live.seed());
        let mut transaction = Transaction::new(self, writer, &mut delta, false);
        let answer = f(&mut transaction.cursor());
        let refusal = transaction.refusal();
        debug_assert_eq!(refusal, None, "an edit that cannot be undone panics instead");
        transaction.commit();
        (delta, answer)
    }

    /// Edits the state with a closure that may fail. If it fails or panics, the state and the writer are as before.
    ///
    /// Undoing an edit costs as much as the edit did.
    ///
    /// # Errors
    /// - Any error that the closure returns.
    /// - [`EditError::TooLarge`] if a key or value is longer than [`VALUE_BYTES_MAX`](crate::codec::VALUE_BYTES_MAX) or
    ///   nested deeper than [`DEPTH_MAX`](crate::codec::DEPTH_MAX).
    /// - [`EditError::Unreadable`] if a key or value of a `Custom` type does not read back as an equal one.
    /// - [`EditError::Exhausted`] if the writer has used all of its 2⁴⁸ dots.
    /// - [`EditError::Red`] if the edit writes [`Red`](crate::types::Red) data and the writer may not.
    pub fn try_edit<R, E: From<EditError>>(
        &mut self,
        writer: &mut Writer,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<(Delta<S>, R), E> {
        self.try_edit_if(writer, f, |_| Ok(()))
    }

    /// Edits the state like [`try_edit`](Self::try_edit), then passes the finished delta to `allow`. If `allow` returns
    /// an error, the edit is undone. Use this for limits on the delta, such as its size.
    ///
    /// # Errors
    /// Those of [`try_edit`](Self::try_edit), and any error that `allow` returns.
    #[doc(hidden)]
    pub fn try_edit_if<R, E: From<EditError>>(
        &mut self,
        writer: &mut Writer,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
        allow: impl FnOnce(&Delta<S>) -> Result<(), E>,
    ) -> Result<(Delta<S>, R), E> {
        let mut delta = Delta::with_seed(self.held.live.seed());
        let mut transaction = Transaction::new(self, writer, &mut delta, true);
        let answer = f(&mut transaction.cursor())?;
        if let Some(error) = transaction.refusal() {
            return Err(error.into());
        }
        allow(transaction.delta())?;
        transaction.commit();
        Ok((delta, answer))
    }

    /// Issues a dot without writing any data, and marks it as seen. It gives something that is stored beside the state
    /// a place in the same order of events.
    ///
    /// # Panics
    /// If the writer has used all of its 2⁴⁸ dots.
    pub fn mark(&mut self, writer: &mut Writer) -> Dot {
        writer.turn_to(&self.seen);
        let dot = writer.issue(&self.seen).expect("a writer issues at most 2^48 dots");
        self.seen.insert(dot);
        dot
    }

    /// Returns the delta for a replica that has seen the dots `seen`: everything it lacks, removals included.
    ///
    /// The delta is correct for any replica that has seen at least these dots. It cannot know which of them are still
    /// live there, so it names all of them that are retired here. They are stored as runs, so this takes little space.
    ///
    /// If the peer can send its [`Summary`], [`diff`](Self::diff) returns a smaller delta. If the peer's state is at
    /// hand, so does [`diff_to`](Self::diff_to).
    #[must_use]
    pub fn delta_since(&self, seen: &DotSet) -> Delta<S> {
        let retired = self.seen.intersection(seen).difference(&self.live());
        self.delta_with(seen, retired)
    }

    /// Returns the smallest delta that brings the replica with this summary up to date. It contains no entry that the
    /// replica already has, and no dot that the replica already knows to be retired.
    #[must_use]
    pub fn diff(&self, peer: &Summary) -> Delta<S> {
        let retired = peer.live.intersection(&self.seen).difference(&self.live());
        self.delta_with(&peer.seen, retired)
    }

    /// Returns the smallest delta that brings `peer` up to date. The result is that of [`diff`](Self::diff) with the
    /// peer's summary, but no summary is made.
    ///
    /// Costs time in what differs, plus one step per replica and per 256 dots. Together with
    /// [`merge_changes`](Self::merge_changes) it tells what a reader will notice when a whole state is merged:
    ///
    /// ```
    /// # use crdt_core::{Causal, OrSet, ReplicaId, Writer};
    /// # let mut writer = Writer::new(ReplicaId::from_u128(1));
    /// # let (mut mine, mut theirs) = (Causal::<OrSet<u64>>::new(), Causal::<OrSet<u64>>::new());
    /// let _ = theirs.edit(&mut writer, |set| set.insert(7u64));
    /// assert_eq!(theirs.diff_to(&mine), theirs.diff(&mine.summary()));
    /// let changes = mine.merge_changes(&theirs.diff_to(&mine));
    /// assert_eq!(changes.len(), 1);
    /// ```
    #[must_use]
    pub fn diff_to(&self, peer: &Self) -> Delta<S> {
        let mut retired = DotSet::new();
        for dots in peer.held.live.retired_by(&self.seen, &self.held.live) {
            retired.insert_dots(dots);
        }
        self.delta_with(&peer.seen, retired)
    }

    /// Returns the whole state as a delta.
    #[must_use]
    pub fn to_delta(&self) -> Delta<S> {
        self.delta_with(&DotSet::new(), DotSet::new())
    }

    /// Turns the whole state into a delta, without copying it. An empty state with the same seed merges that delta
    /// without a copy, too, if it is passed by value.
    #[must_use]
    pub fn into_delta(self) -> Delta<S> {
        if self.held.len() < 2 {
            return self.to_delta();
        }
        Delta { entries: Entries::Many(self.held.into()), own: self.seen, retired: DotSet::new() }
    }

    /// Returns the live entries under the given dots, as a delta that creates only the dots of these entries.
    ///
    /// Costs time in the dots found, plus one step per 256 dots that the given runs cover.
    #[must_use]
    pub fn restrict(&self, dots: &DotSet) -> Delta<S> {
        let Indexed { store, live } = &self.held;
        Delta::copied(store, live.seed(), |visit| live.among(dots, |dots, place| visit(dots, place)))
    }

    /// Returns the number of runs that the live dots form. Costs one step per 256 dots.
    #[must_use]
    pub fn live_runs_len(&self) -> usize {
        self.held.live.runs_len()
    }

    /// Returns those of the given dots that are live. Costs time in the dots found, plus one step per 256 dots that the
    /// given runs cover.
    #[must_use]
    pub fn live_within(&self, dots: &DotSet) -> DotSet {
        self.held.live_within(dots)
    }

    /// Returns the live dots that are not among the given ones. Costs time in the dots found, plus one step per 256
    /// dots.
    #[must_use]
    pub fn live_outside(&self, dots: &DotSet) -> DotSet {
        let mut found = DotSet::new();
        self.held.live.unseen_by(dots, |dots, _| {
            found.insert_dots(dots);
        });
        found
    }

    /// Returns whether the dot's entry is in the store. Takes O(1); after many removals up to O(log n).
    #[must_use]
    pub fn is_live(&self, dot: Dot) -> bool {
        self.held.has(dot)
    }

    /// Returns a delta that creates all dots outside `seen`, with their live entries, and retires `retired`.
    fn delta_with(&self, seen: &DotSet, retired: DotSet) -> Delta<S> {
        let Indexed { store, live } = &self.held;
        let delta = Delta::copied(store, live.seed(), |visit| live.unseen_by(seen, |dots, place| visit(dots, place)));
        Delta { own: self.seen.difference(seen), retired, ..delta }
    }

    /// Merges a delta and returns the entries that were added and removed.
    #[doc(hidden)]
    pub fn merge_effect(&mut self, delta: &Delta<S>) -> Effect<S> {
        let effect = self.effect_of(delta);
        self.merge(delta);
        effect
    }

    /// Returns the dots whose entries a merge of this delta would add, remove or replace. Does not merge it. Use this
    /// to maintain an index beside the state.
    #[doc(hidden)]
    #[must_use]
    pub fn moves_of(&self, delta: &Delta<S>) -> Moves {
        Moves {
            added: delta.entries.dots().difference(&self.seen),
            removed: self.retired_by(delta).into_iter().collect(),
            replaced: self.outranked(delta, &self.known_in(delta)).into_iter().map(|(dot, ..)| dot).collect(),
        }
    }

    /// Lists the entries that merging a delta would add and remove, each ascending by dot. An entry that outranks the
    /// live one under its dot counts as added, and that one as removed. Call it before the merge, which drops the
    /// removed entries.
    fn effect_of(&self, delta: &Delta<S>) -> Effect<S> {
        let mut effect = Effect { added: Vec::new(), removed: Vec::new() };

        // Entries under unseen dots are added. Those under seen dots count only if they outrank the live one.
        let [fresh, known] = delta.entries.by_seen(&self.seen);
        for dot in fresh.into_iter().through(DotRun::iter) {
            effect.added.push((dot, delta.entries.get(dot).expect("it has an entry")));
        }

        for (dot, mine, theirs) in self.outranked(delta, &known) {
            effect.removed.push((dot, mine));
            effect.added.push((dot, theirs));
        }

        effect.added.order_by_key(|(dot, _)| *dot);
        for dot in self.retired_by(delta).into_iter().through(DotRun::iter) {
            effect.removed.push((dot, self.held.entry(dot).expect("dots to retire are live")));
        }

        effect.removed.order_by_key(|(dot, _)| *dot);
        effect
    }

    /// Returns the live dots that a delta retires.
    fn retired_by(&self, delta: &Delta<S>) -> SmallVec<DotRun, 1> {
        let mut gone = SmallVec::new();
        self.held.live.among(&delta.retired, |dots, _| gone.push(dots));
        // Own dots without an entry were retired at birth; mostly there are none.
        if delta.own.len() > delta.entries.len() as u64 {
            self.held.live.among(&delta.own, |dots, _| {
                gone.extend(dots.iter().filter(|dot| !delta.entries.has(*dot)).map(DotRun::from));
            });
        }
        gone
    }

    /// Returns the dots that have an entry in a delta and were seen here. Mostly there are none.
    fn known_in(&self, delta: &Delta<S>) -> SmallVec<DotRun, 1> {
        if self.seen.is_disjoint(&delta.own) {
            return SmallVec::new();
        }
        let [_, known] = delta.entries.by_seen(&self.seen);
        known
    }

    /// Returns the dots among `known` whose entry in a delta differs from that here and outranks it, with both entries.
    fn outranked(&self, delta: &Delta<S>, known: &[DotRun]) -> Vec<Clash<S>> {
        equivocation::outranked(known, &|dot| self.held.entry(dot), &delta.entries)
    }

    /// Returns the dots for which this delta has a different entry than the state. This means that two replicas wrote
    /// under one id. The replica to ask about it is [`Dot::replica`].
    ///
    /// Merging such a delta keeps the same one of the two entries on every replica.
    ///
    /// The comparison has a limit, so that a small delta cannot cost minutes. An entry with its keys counts with the
    /// bytes that it has above 1 KiB. After 64 MiB of these, the rest of the delta is treated like a whole state.
    ///
    /// Merging a whole state does not compare entries under equal dots, as that would cost time in the size of the
    /// state. If two states have different entries under one dot, merging them leaves both as they are. Their
    /// [`dots_digest`](Self::dots_digest) is then equal and their [`content_digest`](Self::content_digest) differs.
    /// Where this may have happened, merge `other.to_delta()` instead of `other`: it compares the entries.
    #[must_use]
    pub fn equivocations(&self, delta: &Delta<S>) -> Vec<Dot> {
        let clashes = equivocation::differing::<S>(&self.known_in(delta), &|dot| self.held.entry(dot), &|dot| {
            delta.entries.get(dot)
        });
        clashes.into_iter().map(|(dot, ..)| dot).collect()
    }

    /// Puts in one entry of a delta if its dot is new, or if it outranks the live entry of that dot. The caller adds
    /// the dot to those seen.
    fn merge_entry(&mut self, dot: Dot, entry: S::Entry) -> bool {
        if self.seen.contains(dot) {
            if !self.held.entry(dot).is_some_and(|mine| outranks::<S>(dot, &entry, &mine)) {
                return false;
            }
            self.held.take_out(dot);
            self.rewrites = self.rewrites.wrapping_add(1);
        }
        self.held.put_in(dot, entry);
        true
    }

    /// Merges a delta that only puts in this entry, under a dot that is new here.
    #[inline]
    fn merge_insertion(&mut self, dot: Dot, entry: S::Entry) -> bool {
        // The entry first: if the user's hash panics, its dot must not look like that of a removed one.
        self.held.put_in(dot, entry);
        self.seen.insert(dot)
    }

    /// Merges a delta of one new dot that retires one other dot: a removal, or a write over a value.
    #[inline]
    fn merge_replacement(&mut self, dot: Dot, entry: Option<&S::Entry>, old: Dot) -> bool {
        if let Some(entry) = entry {
            self.held.put_in(dot, entry.clone());
        }
        self.seen.insert(dot);
        if self.held.take_out(old) {
            self.held.tidy();
        } else {
            self.seen.insert(old);
        }
        true
    }

    /// Merges any delta. It is not inlined, so that the common cases touch little code.
    #[inline(never)]
    fn merge_any(&mut self, delta: &Delta<S>) -> bool {
        let gone = self.retired_by(delta);
        let grew = match &delta.entries {
            Entries::Few(entries) => {
                entries.iter().fold(false, |grew, (dot, entry)| self.merge_entry(*dot, entry.clone()) | grew)
            }
            Entries::Many(theirs) => self.merge_many(delta, theirs),
        };
        self.merge_dots(&gone, &delta.own, &delta.retired) | grew
    }

    /// Merges the entries of a delta that keeps them in a store, `theirs`: copies those with unseen dots, and those
    /// that outrank the live entry of their dot. Returns whether any entry was added or replaced. The caller then
    /// removes the retired entries and updates the seen dots.
    #[inline(never)]
    fn merge_many(&mut self, delta: &Delta<S>, theirs: &Indexed<S>) -> bool {
        // Only a dot that was seen here can have two different entries, and a delta rarely has such dots.
        let replaced = self.outranked(delta, &self.known_in(delta));
        let len_before = self.held.len();
        let held = &mut self.held;
        held.copy_unseen(theirs, &self.seen);
        let has_changed = held.len() > len_before || !replaced.is_empty();
        for (dot, _, entry) in replaced {
            held.take_out(dot);
            held.put_in(dot, entry);
            self.rewrites = self.rewrites.wrapping_add(1);
        }
        has_changed
    }

    /// Ends a merge whose entries are in: removes the live dots in `gone`, and adds `own` and `retired` to the seen
    /// dots.
    fn merge_dots(&mut self, gone: &[DotRun], own: &DotSet, retired: &DotSet) -> bool {
        // After the entries, so that a key whose value is replaced does not vanish and come back.
        for dots in gone {
            self.held.take_out_run(*dots);
        }
        self.held.tidy();
        self.seen.union_with(own) | self.seen.union_with(retired) | !gone.is_empty()
    }

    /// Merges a whole state. It does not compare the entries of dots that both have.
    fn merge_state(&mut self, other: &Self) -> bool {
        let gone = self.held.live.retired_by(&other.seen, &other.held.live);

        // Count the dots beyond those seen here, which is a bound for most of the entries that come in.
        let mut has_news = false;
        let mut fresh = 0u64;
        for (replica, theirs) in other.seen.rows() {
            let mine = self.seen.row(replica);
            if !mine.is_some_and(|mine| theirs.is_subset(mine)) {
                has_news = true;
                let beyond = theirs.last().unwrap_or(0).saturating_sub(mine.and_then(Runs::last).unwrap_or(0));
                fresh = fresh.saturating_add(beyond);
            }
        }
        if !has_news {
            return !gone.is_empty() && self.merge_dots(&gone, &DotSet::new(), &DotSet::new());
        }

        let fresh = fresh.min(other.held.len() as u64);
        if fresh > 4 {
            self.held.store.reserve(fresh as usize);
        }
        self.held.copy_unseen(&other.held, &self.seen);
        self.merge_dots(&gone, &other.seen, &DotSet::new())
    }

    /// Returns a hash of the seen and the live dots. Compare it with that of another replica to find out whether both
    /// are in sync.
    ///
    /// Costs one step per run of seen dots: one per replica, if there are no gaps. An attacker can forge a state with a
    /// given digest.
    #[must_use]
    pub fn dots_digest(&self) -> u64 {
        self.held.live.digest().wrapping_add(self.seen.digest().rotate_left(32))
    }

    /// Returns a hash of the encoded state (XXH3, 128 bits). Equal states have equal hashes on every platform.
    ///
    /// Encodes the whole state. An attacker can forge a state with a given hash.
    #[must_use]
    pub fn content_digest(&self) -> u128 {
        crate::collections::hash::xxh3_128(&self.encode())
    }

    /// Forgets where removed text and list items stood, and frees that memory. The value and its bytes stay as they are.
    ///
    /// A replica remembers these positions so that text typed here does not interleave with text from replicas that
    /// have not seen the removal yet. So call this only when all replicas have all edits, as crdt-sync does. It takes
    /// one pass over the keys and the runs of text.
    pub fn forget_removed(&mut self) {
        self.held.store.forget_removed();
    }

    /// Estimates the heap memory in use, in bytes.
    #[must_use]
    pub fn heap_bytes(&self) -> usize {
        self.held.heap_bytes() + self.seen.heap_bytes()
    }

    /// Checks that the state is consistent: its index names exactly the entries of the store, and all of their dots
    /// were seen.
    ///
    /// # Errors
    /// The fault that was found. It is a bug in this library or in the implementation of a [`DotStore`], never the
    /// fault of the input.
    pub fn validate(&self) -> Result<(), Invalid> {
        let mut found = 0;
        let mut fault = None;
        self.held.store.visit(&mut |dots, place| {
            for dot in dots.iter() {
                found += 1;
                if self.held.live.get(dot).as_deref() != Some(&place) {
                    fault = Some(Invalid::NotIndexed(dot));
                } else if !self.seen.contains(dot) {
                    fault = Some(Invalid::NotSeen(dot));
                }
            }
        });

        match fault {
            Some(fault) => Err(fault),
            None if found != self.held.live.len() => Err(Invalid::NotStored),
            None => Ok(()),
        }
    }

    /// Builds a state from a decoded store and its seen dots. Fails if a dot has two entries, or has one and was not
    /// seen.
    pub(crate) fn from_parts(store: S, seen: DotSet, seed: u64) -> Result<Self, Invalid> {
        let held = Indexed::of(store, seed).map_err(Invalid::Twice)?;
        let mut unseen = None;
        held.live.unseen_by(&seen, |dots, _| unseen = Some(dots.first()));
        unseen.map_or(Ok(Self { held, seen, rewrites: 0 }), |dot| Err(Invalid::NotSeen(dot)))
    }
}

/// An inconsistency within a state; see [`Causal::validate`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Invalid {
    /// The store has an entry that the index does not name, or names at another place.
    NotIndexed(Dot),
    /// The index names a dot that has no entry in the store.
    NotStored,
    /// A live dot is missing from the seen dots.
    NotSeen(Dot),
    /// Two entries have the same dot.
    Twice(Dot),
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Invalid::NotIndexed(dot) => write!(f, "the entry of dot {dot} is not indexed"),
            Invalid::NotStored => write!(f, "an indexed dot has no entry"),
            Invalid::NotSeen(dot) => write!(f, "live dot {dot} was never seen"),
            Invalid::Twice(dot) => write!(f, "dot {dot} names two entries"),
        }
    }
}

impl core::error::Error for Invalid {}

impl<S: DotStore> Default for Causal<S> {
    fn default() -> Self {
        Self::new()
    }
}

/// The methods of the data type are available on its state.
impl<S: DotStore> Deref for Causal<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.held.store
    }
}

/// States are equal if they have seen the same dots and hold the same data.
impl<S: DotStore> PartialEq for Causal<S> {
    fn eq(&self, other: &Self) -> bool {
        self.seen == other.seen && self.held == other.held
    }
}

impl<S: DotStore + Eq> Eq for Causal<S> {}

impl<S: DotStore + fmt::Debug> fmt::Debug for Causal<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Causal").field("store", &self.held.store).field("seen", &self.seen).finish()
    }
}

impl<S: DotStore> Merge<&Causal<S>> for Causal<S> {
    fn merge(&mut self, other: &Causal<S>) -> bool {
        self.merge_state(other)
    }
}

impl<S: DotStore> Merge for Causal<S> {
    fn merge(&mut self, other: Causal<S>) -> bool {
        self.merge_state(&other)
    }
}

impl<S: DotStore> Merge<Delta<S>> for Causal<S> {
    fn merge(&mut self, mut delta: Delta<S>) -> bool {
        if delta.only_insertion().is_some_and(|(dot, _)| !self.seen.contains(*dot))
            && let Entries::Few(entries) = &mut delta.entries
            && let Some((dot, entry)) = entries.pop()
        {
            return self.merge_insertion(dot, entry);
        }

        // Under another seed, the tables of the delta would not protect this state from chosen keys.
        if self.seen.is_empty()
            && let Entries::Many(theirs) = &mut delta.entries
            && theirs.live.seed() == self.held.live.seed()
        {
            core::mem::swap(&mut self.held, theirs);
            return self.merge_dots(&[], &delta.own, &delta.retired);
        }

        // What is retired is found by looking for entries, so they are looked at before they are moved.
        let Entries::Few(_) = delta.entries else { return self.merge(&delta) };
        let gone = self.retired_by(&delta);
        let Entries::Few(entries) = delta.entries else { unreachable!("looked at above") };
        let grew = entries.into_iter().fold(false, |grew, (dot, entry)| self.merge_entry(dot, entry) | grew);
        self.merge_dots(&gone, &delta.own, &delta.retired) | grew
    }
}

impl<S: DotStore> Merge<&Delta<S>> for Causal<S> {
    fn merge(&mut self, delta: &Delta<S>) -> bool {
        if let Some((dot, entry)) = delta.only_insertion()
            && !self.seen.contains(*dot)
        {
            return self.merge_insertion(*dot, entry.clone());
        }
        match delta.only_replacement() {
            Some((dot, entry, old)) if !self.seen.contains(dot) => self.merge_replacement(dot, entry, old),
            _ => self.merge_any(delta),
        }
    }
}

#[cfg(test)]
mod tests;
