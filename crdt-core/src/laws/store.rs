//! Testing types that live inside a [`Causal`].

use super::erased::Comparable;
use super::law::{Broken, Law};
use super::spec::Specification;
use super::subject::{Refused, Subject, join_delta, reencoded};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeLimits, Decoder, Encoder, Ids, Kind};
use crate::data::change::{Change, Observed};
use crate::state::store::DotStore;
use crate::{Causal, Delta, Merge, ReplicaId, Writer};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::format;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;
use std::string::ToString;

/// The edits that can be made to a store.
pub type StoreOp<S> = <<S as Enrolled>::Spec as Specification>::Op;
/// The value that a reader of a store sees.
pub(crate) type StoreValue<S> = <<S as Enrolled>::Spec as Specification>::Value;

/// A [`DotStore`] that can be tested: how to edit and read it, and what its value should be.
///
/// Stores nest: a map uses this trait of its values.
pub trait Enrolled: DotStore + Debug {
    /// The specification, which uses nothing of the implementation.
    type Spec: Specification;

    /// Whether two changes may have the same path. This is so if several stores can be under one name. A store that holds
    /// others passes on what they say.
    const SHARES_PATHS: bool = false;

    /// Makes the edit `op`.
    ///
    /// # Errors
    /// If the type refuses the edit. Then nothing may have been written.
    fn perform(cursor: &mut Self::Cursor<'_>, op: &StoreOp<Self>) -> Result<(), Refused>;

    /// Returns the value that a reader sees. Use all methods to read that the type has.
    fn read(&self) -> StoreValue<Self>;

    /// Returns whether no [`Change`] is expected between two states. Override this if a part of what can
    /// be read never causes a change.
    fn looks_alike(one: &Self, other: &Self) -> bool {
        one.read() == other.read()
    }
}

/// Returns the replica id of the writer with this number. Ids are in the same order as the numbers.
pub(super) fn replica_id(number: usize) -> ReplicaId {
    // Without the high bit, it would pass for the writer of a seed or a migration.
    ReplicaId::from_u128(1 << 120 | (number as u128 + 1) << 64 | 0xd0)
}

/// Makes a writer who may edit all of a type, red data too.
pub(super) fn author_of<S: DotStore>(id: ReplicaId, last: u64) -> Writer {
    if S::HAS_RED { Writer::in_order(id, last) } else { Writer::resume(id, last) }
}

/// Makes a [`Subject`] of a dot store: its states are `Causal<S>`, its deltas `Delta<S>`.
#[derive(Debug)]
pub struct Store<S>(PhantomData<S>);

type Entries = BTreeMap<Dot, Comparable>;

/// All entries, found by walking the store: what the index of a state must agree with.
fn entries<S: DotStore>(store: &S) -> Entries {
    let mut entries = BTreeMap::new();
    store.visit(&mut |dots, place| {
        for dot in dots.iter() {
            entries.insert(dot, Comparable::new(store.entry(dot, &place)));
        }
    });
    entries
}

fn without(mut entries: Entries, dots: &DotSet) -> Entries {
    entries.retain(|dot, _| !dots.contains(*dot));
    entries
}

fn same<S: Enrolled>(law: Law, what: &str, one: &Causal<S>, other: &Causal<S>) -> Result<(), Broken> {
    law.equal(what, one, other)?;
    law.equal(what, &one.dots_digest(), &other.dots_digest())
}

impl<S: Enrolled> Subject for Store<S> {
    type State = Causal<S>;
    type Delta = Delta<S>;
    type Author = Writer;
    type Spec = S::Spec;

    fn author(number: usize) -> Writer {
        author_of::<S>(replica_id(number), 0)
    }

    fn branch(author: &Writer) -> Writer {
        author_of::<S>(author.id(), author.last())
    }

    fn edit(state: &mut Causal<S>, author: &mut Writer, op: &StoreOp<S>) -> Result<Delta<S>, Refused> {
        let (delta, ()) = state.try_edit(author, |cursor| S::perform(cursor, op))?;
        Ok(delta)
    }

    fn merge(state: &mut Causal<S>, other: &Causal<S>) -> bool {
        Merge::merge(state, other)
    }

    fn merge_delta(state: &mut Causal<S>, delta: &Delta<S>) -> bool {
        Merge::merge(state, delta)
    }

    fn group(group: &mut Delta<S>, delta: &Delta<S>) {
        Merge::merge(group, delta);
    }

    fn value(state: &Causal<S>) -> StoreValue<S> {
        state.read()
    }

    fn encode(state: &Causal<S>) -> Vec<u8> {
        state.encode()
    }

    fn reencode(state: &Causal<S>) -> Result<Causal<S>, String> {
        Causal::decode(&state.encode()).map_err(|error| error.to_string())
    }

    fn reencode_delta(delta: &Delta<S>) -> Result<Delta<S>, String> {
        let bytes = delta.encode();
        // Whoever sends entries fills frames by their number, so a reader must not count more.
        let limits = DecodeLimits { entries_max: delta.entry_count() as u64, ..DecodeLimits::of_len(bytes.len()) };
        let decoded = Delta::<S>::decode_within(&bytes, limits).map_err(|error| error.to_string())?;
        if decoded != *delta || decoded.encode() != bytes {
            return Err(format!("it decodes to {decoded:?}"));
        }

        // The same as a part of a record, and as the row of a store.
        let ids = Ids::ascending(delta.own().runs().chain(delta.retired().runs()).map(|(id, ..)| id));
        let mut record = Encoder::new(&ids);
        delta.write_to(&mut record);
        let record = Delta::read_from(delta.own().clone(), &mut Decoder::new(&record.into_bytes(), &ids));
        let row = delta.restrict(&delta.entry_dots().iter().take(1).collect());
        for (form, written, read) in [("record", delta, record), ("row", &row, Delta::decode(&row.encode()))] {
            if read.as_ref() != Ok(written) {
                return Err(format!("as a {form}, {written:?} decodes to {read:?}"));
            }
        }
        Ok(decoded)
    }

    fn since(giver: &Causal<S>, receiver: &Causal<S>) -> Option<Delta<S>> {
        Some(giver.delta_since(receiver.seen()))
    }

    fn difference(giver: &Causal<S>, receiver: &Causal<S>) -> Option<Delta<S>> {
        Some(giver.diff(&receiver.summary()))
    }

    fn check_edit(before: &Causal<S>, delta: &Delta<S>, after: &Causal<S>) -> Result<(), Broken> {
        let story = |what: &str| format!("{what}\nbefore: {before:?}\n delta: {delta:?}\n after: {after:?}");
        let live = |holds: bool, what: &str| Law::Live.holds(holds, || story(what));
        live(delta.is_empty() == (before == after), "a delta is empty iff its edit changed nothing")?;
        live(delta.is_empty() == delta.own().is_empty(), "an edit that changes anything takes a dot of its own")?;
        live(before.seen().intersection(delta.own()).is_empty(), "an edit's own dots are new")?;

        let mut writers = delta.own().iter().map(|dot| dot.replica());
        let first = writers.next();
        live(writers.all(|writer| Some(writer) == first), "an edit's own dots are one writer's")?;
        live(delta.retired().is_subset(&before.live()), "an edit retires what was live")?;

        let mut seen = before.seen().clone();
        seen.union_with(delta.own());
        live(seen == *after.seen(), "an edit has then seen its own dots beside the old ones")?;
        let mut expected = without(entries::<S>(before), delta.retired());
        for (dot, entry) in delta.entries() {
            live(delta.own().contains(dot), "a delta's entries stand under its own dots")?;
            expected.insert(dot, Comparable::new(entry));
        }
        live(expected == entries::<S>(after), "old entries - retired + the delta's = new entries")
    }

    fn check_failed_edit(state: &Causal<S>, op: &StoreOp<S>) -> Result<(), Broken> {
        // A writer of its own, as the edits are thrown away.
        let mut writer = author_of::<S>(replica_id(900), 7);
        let mut failed = state.clone();
        let refused = failed.try_edit(&mut writer, |cursor| {
            S::perform(cursor, op)?;
            S::perform(cursor, op)?;
            Err::<(), _>(Refused("on purpose".into()))
        });
        Law::L17.holds(refused.is_err(), || "an edit that failed was committed".into())?;
        same(Law::L17, "the state before and after a failed edit", &failed, state)?;
        Law::L17.equal("the entries before and after a failed edit", &entries::<S>(&failed), &entries::<S>(state))?;
        Law::L17.equal("the writer's counter before and after", &writer.last(), &7)?;
        valid(Law::L17, &failed)?;

        let twin = || author_of::<S>(replica_id(900), 7);
        let mut plain = state.clone();
        let mut trying = state.clone();
        let (delta, answer) = plain.edit(&mut twin(), |cursor| S::perform(cursor, op));
        let (next, _) = failed.edit(&mut writer, |cursor| S::perform(cursor, op));
        // A `Json` sweeps hidden entries by what it has in memory about removed containers. A restart forgets all of that, and a
        // failure may forget a part. So the next edit may sweep less, but no less than after a restart.
        let has_swept_less = next.retired() != delta.retired()
            && next.retired().is_subset(delta.retired())
            && Causal::<S>::decode(&state.encode()).is_ok_and(|mut restarted| {
                let (least, _) = restarted.edit(&mut twin(), |cursor| S::perform(cursor, op));
                least.retired().is_subset(next.retired())
            });
        let with = but_for_places(&next);
        let without = but_for_places(&delta);
        if has_swept_less {
            Law::L17.equal("the entries of an edit with and without a failure before", &with.2, &without.2)?;
        } else {
            Law::L17.equal("an edit with and without a failure before", &with, &without)?;
        }
        Law::L17.holds(failed.read() == plain.read() && (has_swept_less || S::looks_alike(&failed, &plain)), || {
            format!("a failure changed what the next edit does\n   with: {failed:?}\nwithout: {plain:?}")
        })?;
        valid(Law::L17, &failed)?;
        match trying.try_edit(&mut twin(), |cursor| S::perform(cursor, op)) {
            Ok((tried, ())) => {
                Law::L17.equal("the deltas of edit and try_edit", &delta, &tried)?;
                same(Law::L17, "the states after edit and try_edit", &plain, &trying)
            }
            Err(_) => Law::L17.holds(answer.is_err() && delta.is_empty() && plain == *state, || {
                format!("a refusal wrote something\nbefore: {state:?}\n delta: {delta:?}\n after: {plain:?}")
            }),
        }
    }

    fn check_merge(before: &Causal<S>, delta: &Delta<S>, after: &Causal<S>) -> Result<(), Broken> {
        let mut by_value = before.clone();
        let grew = Merge::merge(&mut by_value, delta.clone());
        same(Law::L6, "merging a delta by value and by reference", &by_value, after)?;
        Law::Truthful
            .holds(grew == (before != after), || format!("merging {delta:?} by value answered {grew} at {before:?}"))?;

        let mut merged = before.clone();
        let effect = merged.merge_effect(delta);
        same(Law::Effect, "merging with and without an effect", &merged, after)?;
        let mut expected = entries::<S>(before);
        for (dot, entry) in effect.removed {
            let had = expected.remove(&dot);
            Law::Effect.equal(
                "what an effect says it removed, and what was there",
                &had,
                &Some(Comparable::new(entry)),
            )?;
        }
        for (dot, entry) in effect.added {
            let had = expected.insert(dot, Comparable::new(entry));
            Law::Effect.equal("what stood where an effect adds", &had, &None)?;
        }
        Law::Effect.equal("old - removed + added and new", &expected, &entries::<S>(after))?;

        let mut merged = before.clone();
        let changes = merged.merge_changes(delta);
        same(Law::Effect, "merging with and without changes", &merged, after)?;
        let paths: BTreeSet<_> = changes.iter().map(|change| &change.path).collect();
        // An item that moved may have the index that it had.
        let is_item = |change: &Change| matches!(change.after, Observed::Index(_));
        let differs = |change: &Change| change.before != change.after || !change.splices.is_empty() || is_item(change);
        let story = || format!("{changes:?}\nbefore: {before:?}\n delta: {delta:?}\n after: {after:?}");
        Law::Effect
            .holds(paths.len() == changes.len() || S::SHARES_PATHS, || format!("a path changes twice: {}", story()))?;
        Law::Effect.holds(changes.iter().all(differs), || format!("no change: {}", story()))?;
        Law::Effect.holds(changes.is_empty() == S::looks_alike(before, after), || {
            format!("changes and readers differ: {}", story())
        })
    }

    fn check_state(state: &Causal<S>) -> Result<(), Broken> {
        valid(Law::L13, state)?;
        let stored: DotSet = entries::<S>(state).into_keys().collect();
        Law::Live.equal("the live dots and those of the store", &state.live(), &stored)?;
        Law::Live.equal("the number of live dots", &(state.live_len() as u64), &stored.len())?;
        Law::Live.holds(stored.is_subset(state.seen()), || format!("a live dot was not seen: {state:?}"))?;
        // A decoded state has computed anew whatever the other one kept.
        let anew = reencoded::<Self>(state)?;
        Law::L15.equal("the digest of the dots, kept and computed anew", &state.dots_digest(), &anew.dots_digest())?;
        Law::L15.equal("what a reader sees, kept and computed anew", &state.read(), &anew.read())?;
        Law::L15.equal("the digest of the content", &state.content_digest(), &anew.content_digest())
    }

    fn check_parts(state: &Causal<S>) -> Result<(), Broken> {
        same(
            Law::Since,
            "everything as a delta, merged into nothing",
            &join_delta::<Self>(&Causal::new(), &state.to_delta()),
            state,
        )?;
        check_decomposition(state)?;

        // The store alone: grafting in another order, and pruning, which undoes it.
        let mut store = S::with_seed(11);
        let mut places = Vec::new();
        for (dot, entry) in entries::<S>(state).into_iter().rev() {
            let place = store.graft(dot, entry.0.get::<S::Entry>().clone());
            places.push((dot, place));
        }
        let regrafted = Causal::from_parts(store.clone(), state.seen().clone(), 0)
            .map_err(|fault| Broken { law: Law::L13, story: format!("regrafted: {fault}") })?;
        same(Law::L15, "the entries grafted newest first, and the state", &regrafted, state)?;
        Law::L10.equal("bytes, whatever the order of grafting", &regrafted.encode(), &state.encode())?;
        Law::L15.equal("what a reader sees, whatever the order of grafting", &store.read(), &state.read())?;
        let middle = places.len() / 2;
        let rest = without(entries::<S>(&store), &places[..middle].iter().map(|(dot, _)| *dot).collect());
        for (dot, place) in &places[..middle] {
            store.prune(*dot, place);
        }
        Law::Live.equal("the entries left after pruning half", &entries::<S>(&store), &rest)?;
        for (dot, place) in &places[middle..] {
            store.prune(*dot, place);
        }
        Law::Live.holds(store.is_bottom(), || format!("a store without entries is not empty: {store:?}"))?;
        Law::Live.equal("what is read in an empty store", &store.read(), &S::default().read())
    }

    fn check_pair(one: &Causal<S>, other: &Causal<S>) -> Result<(), Broken> {
        let mut by_value = one.clone();
        Merge::merge(&mut by_value, other.clone());
        let mut joined = one.clone();
        Merge::merge(&mut joined, other);
        same(Law::L1, "merging a state by value and by reference", &by_value, &joined)?;

        let summary = one.summary();
        let theirs = other.summary();
        Law::L8.holds((summary == theirs) == (one == other), || {
            format!("equal dots, different states\n   one: {one:?}\n other: {other:?}")
        })?;
        Law::L15.holds((one.dots_digest() == other.dots_digest()) == (one == other), || {
            format!("the digests are equal and the states are not, or the other way round\n   one: {one:?}\n other: {other:?}")
        })?;
        Law::L8.holds(one.diff(&summary).is_empty(), || {
            format!("the difference of a state with itself says something: {one:?}")
        })?;

        // Every part of a difference is news to its receiver.
        let delta = one.diff(&theirs);
        for part in parts(&delta) {
            let with_part = join_delta::<Self>(other, &part);
            Law::L8.holds(with_part != *other, || {
                format!("part {part:?} of the difference is known\n giver: {one:?}\n receiver: {other:?}")
            })?;
        }

        // The effect of a whole state is that of everything it holds, as a delta.
        Self::check_merge(one, &other.to_delta(), &joined)
    }
}

/// A delta without the entries of texts and lists, but with their dots. A sequence remembers the places that it has left,
/// also in a failed edit. So the next edit may give the same position another name.
fn but_for_places<S: DotStore>(delta: &Delta<S>) -> (&DotSet, &DotSet, Vec<(Dot, S::Entry)>) {
    let is_outside = |(_, entry): &(Dot, S::Entry)| {
        let mut kinds = Vec::new();
        S::kinds_of(entry, &mut kinds);
        !kinds.contains(&Kind::Text) && !kinds.contains(&Kind::RichText) && !kinds.contains(&Kind::List)
    };
    (delta.own(), delta.retired(), delta.entries().filter(is_outside).collect())
}

fn valid<S: Enrolled>(law: Law, state: &Causal<S>) -> Result<(), Broken> {
    state.validate().map_err(|fault| Broken { law, story: format!("{fault} in {state:?}") })
}

/// The smallest deltas which `delta` joins: one per dot.
fn parts<S: DotStore>(delta: &Delta<S>) -> Vec<Delta<S>> {
    let own = delta.own().iter().map(|dot| {
        let mut part = delta.restrict(&[dot].into_iter().collect());
        part.own.insert(dot);
        part
    });
    let retired = delta.retired().iter().map(|dot| Delta { retired: [dot].into_iter().collect(), ..Delta::new() });
    own.chain(retired).collect()
}

/// Checks the law L7: a state is the join of its *parts*, the deltas of one dot each. No part can be split further, and
/// the join without any one of them is a smaller state.
fn check_decomposition<S: Enrolled>(state: &Causal<S>) -> Result<(), Broken> {
    let parts = parts(&state.to_delta());
    let join_without = |left_out: usize| {
        let mut joined = Causal::<S>::new();
        for (_, part) in parts.iter().enumerate().rev().filter(|(index, _)| *index != left_out) {
            Merge::merge(&mut joined, part);
        }
        joined
    };

    // No part has the index `usize::MAX`, so this joins them all.
    same(Law::L7, "a state and the join of its parts", &join_without(usize::MAX), state)?;
    for part in &parts {
        Law::L7.equal("a part, taken apart again", &self::parts(part), &[part.clone()].to_vec())?;
    }

    for (left_out, part) in parts.iter().enumerate() {
        let less = join_without(left_out);
        let mut again = less.clone();
        Merge::merge(&mut again, state);
        Law::L7.holds(less != *state && again == *state, || format!("part {part:?} can be left out of {state:?}"))?;
    }
    Ok(())
}
