//! Bytes from anywhere, as any type: either they are refused, or what they mean
//! is good in every respect.

use crate::history::{World, assert_valid};
use crate::sample::{Record, Sample};
use crdt_core::archive::Archive;
use crdt_core::clocks::{DotSet, Summary};
use crdt_core::codec::{Canonical, DecodeLimits};
use crdt_core::dot_store::DotStore;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::flag::DwFlag;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::types::set::RwSet;
use crdt_core::types::{Anchor, Side};
use crdt_core::values::Fields;
use crdt_core::{
    Causal, Counter, Delta, Document, EditError, EwFlag, GCounter, GSet, List, LwwRegister, Merge, MvRegister, OrMap,
    OrSet, PnCounter, ReplicaId, Text, Timestamp, Value, VersionVector, WholeList, WholeMap, Writer,
};
use std::fmt::Debug;

/// A type that bytes may be decoded as.
pub struct Target {
    /// What the seeds of it are called.
    pub name: &'static str,
    /// Whether the bytes were accepted; panics if they were and are not good.
    pub check: fn(&[u8]) -> bool,
    /// Encodings of it, to start from.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

/// The first byte of an input chooses the type, so new ones go to the end.
pub const TARGETS: &[Target] = &[
    state::<GCounter>("state-g-counter"),
    delta::<GCounter>("delta-g-counter"),
    state::<PnCounter>("state-pn-counter"),
    delta::<PnCounter>("delta-pn-counter"),
    state::<BoundedCounter>("state-bounded-counter"),
    delta::<BoundedCounter>("delta-bounded-counter"),
    state::<Counter>("state-counter"),
    delta::<Counter>("delta-counter"),
    state::<LwwRegister<String>>("state-lww-register"),
    delta::<LwwRegister<String>>("delta-lww-register"),
    state::<MvRegister<Value>>("state-mv-register"),
    delta::<MvRegister<Value>>("delta-mv-register"),
    state::<EwFlag>("state-ew-flag"),
    delta::<EwFlag>("delta-ew-flag"),
    state::<DwFlag>("state-dw-flag"),
    delta::<DwFlag>("delta-dw-flag"),
    state::<GSet<u64>>("state-g-set"),
    delta::<GSet<u64>>("delta-g-set"),
    state::<OrSet<u64>>("state-or-set-numbers"),
    delta::<OrSet<u64>>("delta-or-set-numbers"),
    state::<OrSet<String>>("state-or-set-text"),
    delta::<OrSet<String>>("delta-or-set-text"),
    state::<RwSet<u8>>("state-rw-set"),
    delta::<RwSet<u8>>("delta-rw-set"),
    state::<OrMap<String, Counter>>("state-or-map-counters"),
    delta::<OrMap<String, Counter>>("delta-or-map-counters"),
    state::<OrMap<u8, OrMap<String, OrSet<u8>>>>("state-or-map-deep"),
    delta::<OrMap<u8, OrMap<String, OrSet<u8>>>>("delta-or-map-deep"),
    state::<LwwMap<String, i64>>("state-lww-map"),
    delta::<LwwMap<String, i64>>("delta-lww-map"),
    state::<Record>("state-record"),
    delta::<Record>("delta-record"),
    Target { name: "state-document", check: check_document, seeds: states::<Record> },
    Target { name: "delta-document", check: check_document_delta, seeds: deltas::<Record> },
    Target { name: "dot-set", check: check_plain::<DotSet>, seeds: dot_sets },
    Target { name: "version-vector", check: check_plain::<VersionVector>, seeds: versions },
    Target { name: "summary", check: check_canonical::<Summary>, seeds: summaries },
    Target { name: "alone-g-counter", check: check_plain::<GCounter>, seeds: alone_g_counters },
    Target { name: "alone-pn-counter", check: check_plain::<PnCounter>, seeds: alone_pn_counters },
    Target { name: "alone-bounded-counter", check: check_plain::<BoundedCounter>, seeds: alone_bounded_counters },
    Target { name: "alone-lww-register", check: check_plain::<LwwRegister<String>>, seeds: alone_registers },
    Target { name: "alone-g-set", check: check_plain::<GSet<String>>, seeds: alone_sets },
    Target { name: "value", check: check_canonical::<Value>, seeds: values },
    state::<Text>("state-text"),
    delta::<Text>("delta-text"),
    state::<List<MvRegister<Value>>>("state-list"),
    delta::<List<MvRegister<Value>>>("delta-list"),
    Target { name: "anchor", check: check_canonical::<Anchor>, seeds: anchors },
    state::<GMap<String, BoundedCounter>>("state-g-map"),
    delta::<GMap<String, BoundedCounter>>("delta-g-map"),
    used::<WholeMap<bool, WholeList<Text>>>("state-whole"),
    used::<crdt_core::RichText>("state-rich-text"),
    delta::<crdt_core::RichText>("delta-rich-text"),
    used::<crdt_core::Tree<Text>>("state-tree"),
    delta::<crdt_core::Tree<Text>>("delta-tree"),
    used::<crdt_core::Json>("state-json"),
    delta::<crdt_core::Json>("delta-json"),
    Target { name: "versions", check: check_archive, seeds: archives },
    used::<crdt_core::WholeJson>("state-whole-json"),
    Target { name: "delta-small-edit", check: check_document_delta, seeds: small_edits },
    Target { name: "state-long-text", check: check_long_text, seeds: long_texts },
];

/// The first byte chooses the type; the rest is decoded as it.
pub fn check(input: &[u8]) -> bool {
    let Some((choice, bytes)) = input.split_first() else { return false };
    (TARGETS[usize::from(*choice) % TARGETS.len()].check)(bytes)
}

const fn state<S: Sample>(name: &'static str) -> Target {
    Target { name, check: check_state::<S>, seeds: states::<S> }
}

/// A state that is also read and edited. These types accept entries that no writer makes, and make sense of them only then.
const fn used<S: Sample>(name: &'static str) -> Target {
    Target { name, check: check_used::<S>, seeds: states::<S> }
}

const fn delta<S: Sample>(name: &'static str) -> Target {
    Target { name, check: check_delta::<S>, seeds: deltas::<S> }
}

/// Decodes bytes, and asserts that they are not refused if they are canonical. The oracle reads them without checking
/// their spelling, and encodes the value again. Callers assert the other direction.
fn decode<T: Canonical>(bytes: &[u8]) -> Option<T> {
    let decoded = T::decode(bytes);
    if let Err(error) = &decoded
        && let Ok(value) = T::read(bytes, DecodeLimits::of_len(bytes.len()), false)
    {
        assert_ne!(value.encode(), bytes, "canonical bytes are refused: {error}");
    }
    decoded.ok()
}

fn check_canonical<T: Canonical + PartialEq + Debug>(bytes: &[u8]) -> bool {
    let Some(value) = decode::<T>(bytes) else { return false };
    assert_eq!(value.encode(), bytes, "accepted bytes are not canonical: {value:?}");
    true
}

fn check_plain<T>(bytes: &[u8]) -> bool
where
    T: Canonical + PartialEq + Debug + Clone + Default + Merge + for<'a> Merge<&'a T>,
{
    if !check_canonical::<T>(bytes) {
        return false;
    }
    let value = T::decode(bytes).expect("accepted a moment ago");
    let mut again = value.clone();
    assert!(!again.merge(&value), "merging a value with itself changed it");
    let mut from_nothing = T::default();
    from_nothing.merge(value.clone());
    assert_eq!(from_nothing, value);
    true
}

fn check_state<S: Sample>(bytes: &[u8]) -> bool {
    // Most inputs are refused, and the lawful state takes a whole history to make.
    decode::<Causal<S>>(bytes).is_some() && check_causal(bytes, &lawful::<S>())
}

fn check_used<S: Sample>(bytes: &[u8]) -> bool {
    let Some(mut state) = decode::<Causal<S>>(bytes) else { return false };
    let (mut peer, mut writer) = (Causal::<S>::new(), Writer::new(ReplicaId::from_u128(2)));
    peer.merge_changes(&state.to_delta());
    for number in xxhash_rust::xxh3::xxh3_64(bytes).to_le_bytes() {
        assert_eq!(*state, *peer, "equal entries read differently");
        let edit = state.try_edit(&mut writer, |at| {
            S::edit(at, number);
            Ok::<(), EditError>(())
        });
        if let Ok((delta, ())) = edit {
            peer.merge_changes(&Delta::decode(&delta.encode()).expect("own bytes"));
        }
    }
    assert_eq!(*state, *Causal::<S>::decode(&peer.encode()).expect("own bytes"));
    check_state::<S>(bytes)
}

fn check_delta<S: Sample>(bytes: &[u8]) -> bool {
    decode::<Delta<S>>(bytes).is_some() && check_causal_delta(bytes, &lawful::<S>())
}

/// A `Document` reads what a struct wrote, so it is merged with one of those.
fn check_document(bytes: &[u8]) -> bool {
    check_causal(bytes, &lawful_document())
}

fn check_document_delta(bytes: &[u8]) -> bool {
    check_causal_delta(bytes, &lawful_document())
}

/// The input lacks the checksum: whoever makes an archive can make that fit.
fn check_archive(bytes: &[u8]) -> bool {
    let sealed = [bytes, &xxhash_rust::xxh3::xxh3_64(bytes).to_le_bytes()].concat();
    let Ok(mut archive) = Archive::<Document>::decode(&sealed) else { return false };
    archive.versions().for_each(|version| assert_valid(&archive.view(version.id).expect("it is listed")));
    let state = lawful_document();
    if let Ok(id) = archive.save(&state, Some("now"), 1, crdt_core::archive::Retention::default()) {
        archive.erase(&state, &[]);
        let again = Archive::<Document>::decode(&archive.encode()).expect("own bytes");
        let shown = state.without_hidden(&<Document as DotStore>::plain_shape());
        assert_eq!(again.view(id).expect("it was saved").live(), shown.live());
    }
    true
}

fn archives() -> Vec<Vec<u8>> {
    let mut archive = Archive::<Record>::new();
    let save = |(state, name)| {
        archive.save(state, name, 1, crdt_core::archive::Retention::default()).expect("there is room");
        archive.encode().split_last_chunk::<8>().expect("it has a checksum").0.to_vec()
    };
    world::<Record>().states().zip([Some("named"), None]).map(save).collect()
}

/// Deltas of one entry, which have a decoder of their own. Two writers take turns in the middle, so that branches nest.
fn small_edits() -> Vec<Vec<u8>> {
    let mut writers = [2, 1].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut state = Causal::<Document>::new();
    let _ = state.edit(&mut writers[0], |doc| _ = doc.list("cards").insert(0));
    let edit = |nth: usize| {
        let (round, stamp) = (nth / 4, Timestamp::new(1, 0));
        let (delta, ()) = state.edit(&mut writers[round % 2], |doc| match nth % 4 {
            0 => doc.text("body").insert(round / 2, "é"),
            1 => doc.rich_text("page").main().insert(round / 2, "x"),
            2 => doc.list("cards").at(0).text(()).insert(round / 2, "y"),
            _ => doc.record("board").map("shapes").lww("k").write(stamp, Value::from(round as i64)),
        });
        assert_eq!(delta.entry_count(), 1);
        delta.encode()
    };
    (0..16).map(edit).collect::<Vec<_>>().split_off(8)
}

/// In the input of a long text, this and the next byte stand for [`REPEATS`] of that byte.
const REPEAT: [u8; 2] = [0xfe, 0xfd];
const REPEATS: usize = 512;

/// Runs of more than 8 KiB are loaded into large leaves, and the fuzzer's inputs are shorter. So they are expanded first.
fn check_long_text(mut input: &[u8]) -> bool {
    let mut bytes = Vec::new();
    while let Some((first, rest)) = input.split_first().filter(|_| bytes.len() < 64 << 10) {
        let repeated = input.strip_prefix(&REPEAT).and_then(<[u8]>::split_first);
        let (byte, count, rest) = repeated.map_or((first, 1, rest), |(byte, rest)| (byte, REPEATS, rest));
        bytes.resize(bytes.len() + count, *byte);
        input = rest;
    }
    check_used::<Text>(&bytes)
}

/// Runs that stay in a large leaf, and runs that a line break or a wide character keeps out of one. Each also with an edit behind it.
fn long_texts() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for (letter, middle) in [("a", "b"), ("\n", "b"), ("a", "\n"), ("a", "é")] {
        let (mut state, mut writer) = (Causal::<Text>::new(), Writer::new(ReplicaId::from_u128(1)));
        let half = letter.repeat(9 * REPEATS);
        for (at, text) in [(0, format!("{half}{middle}{half}")), (17 * REPEATS, "x".into())] {
            let _ = state.edit(&mut writer, |root| root.insert(at, &text));
            let shorten = |run: &[u8]| match run {
                [byte, ..] if run.len() == REPEATS => [&REPEAT[..], &[*byte]].concat(),
                _ => run.to_vec(),
            };
            let bytes = state.encode();
            seeds.push(bytes.chunk_by(u8::eq).flat_map(|run| run.chunks(REPEATS)).flat_map(shorten).collect());
        }
    }
    seeds
}

fn lawful_document() -> Causal<Document> {
    Causal::decode(&lawful::<Record>().encode()).expect("a document reads what a struct wrote")
}

fn check_causal<S: DotStore + Debug>(bytes: &[u8], lawful: &Causal<S>) -> bool {
    let Some(state) = decode::<Causal<S>>(bytes) else { return false };
    assert_valid(&state);
    assert_eq!(state.encode(), bytes, "accepted bytes are not canonical: {state:?}");

    let mut again = state.clone();
    assert!(!again.merge(&state), "merging a state with itself changed it");
    assert!(!again.merge(state.to_delta()), "a state lacks a part of itself");
    let mut from_nothing = Causal::<S>::new();
    from_nothing.merge(&state.to_delta());
    assert_valid(&from_nothing);
    assert_eq!(from_nothing.encode(), bytes, "everything, as a delta, is not the state");

    // One dot with two values on two sides is its own subject: whole states that
    // meet do not look at stretches which both have seen.
    if !state.seen().intersection(lawful.seen()).is_empty() {
        return true;
    }
    let (mut here, mut there) = (state.clone(), lawful.clone());
    here.merge(lawful);
    there.merge(&state);
    assert_valid(&here);
    assert_valid(&there);
    assert_eq!(here.encode(), there.encode(), "merging does not commute");
    assert!(!here.merge(&there));
    let mut by_difference = state.clone();
    by_difference.merge(lawful.diff(&state.summary()));
    assert_eq!(by_difference.encode(), here.encode(), "the difference is not what is lacking");
    true
}

fn check_causal_delta<S: DotStore + Debug>(bytes: &[u8], lawful: &Causal<S>) -> bool {
    let Some(delta) = decode::<Delta<S>>(bytes) else { return false };
    assert_eq!(delta.encode(), bytes, "accepted bytes are not canonical: {delta:?}");
    let mut group = delta.clone();
    assert!(!group.merge(&delta), "grouping a delta with itself changed it");

    for base in [&Causal::new(), lawful] {
        let mut by_reference = base.clone();
        let grew = by_reference.merge(&delta);
        assert_valid(&by_reference);
        assert_eq!(grew, by_reference.encode() != base.encode(), "merge's answer is not true");
        assert!(!by_reference.merge(&delta), "merging a delta again changed the state");

        let mut by_value = base.clone();
        by_value.merge(delta.clone());
        assert_eq!(by_value.encode(), by_reference.encode(), "by value and by reference differ");

        let again = Causal::<S>::decode(&by_reference.encode()).expect("own bytes");
        assert_eq!(again.encode(), by_reference.encode());
    }
    true
}

/// A script in which everything happens; its replicas are nobody that a seed
/// knows, so their dots are no claim against what is decoded.
fn script() -> Vec<u8> {
    let edits = (0..60).flat_map(|round: u8| [round % 12, round.wrapping_mul(37)]);
    let merges = [21, 1, 22, 0, 12, 5, 33, 1, 34, 2];
    edits.chain(merges).collect()
}

fn lawful<S: Sample>() -> Causal<S> {
    joined(World::<S>::play(&script(), 1 << 127))
}

fn joined<S: Sample>(world: World<S>) -> Causal<S> {
    world.states().fold(Causal::new(), |mut joined, state| {
        joined.merge(state);
        joined
    })
}

fn world<S: Sample>() -> World<S> {
    World::play(&script(), crate::history::FIRST_ID)
}

fn states<S: Sample>() -> Vec<Vec<u8>> {
    let world = world::<S>();
    let mut bytes: Vec<_> = world.states().map(Causal::encode).collect();
    bytes.push(Causal::<S>::new().encode());
    bytes.push(joined(world).encode());
    bytes
}

fn deltas<S: Sample>() -> Vec<Vec<u8>> {
    let world = world::<S>();
    let mut bytes: Vec<_> = world.deltas().iter().take(6).map(Delta::encode).collect();
    let group = world.deltas().iter().fold(Delta::new(), |mut group, delta| {
        group.merge(delta);
        group
    });
    bytes.push(group.encode());
    let states: Vec<_> = world.states().collect();
    bytes.push(states[0].delta_since(states[1].seen()).encode());
    bytes
}

fn dot_sets() -> Vec<Vec<u8>> {
    let world = world::<Record>();
    let sets = world.states().flat_map(|state| [state.seen().clone(), state.live()]);
    sets.map(|set| set.encode()).collect()
}

fn versions() -> Vec<Vec<u8>> {
    world::<Record>().states().map(|state| state.seen().version().encode()).collect()
}

fn summaries() -> Vec<Vec<u8>> {
    world::<Record>().states().map(|state| state.summary().encode()).collect()
}

/// Values of a lattice that stands alone: nothing, what one replica did, and what several did.
fn alone<L: Canonical + Default>(edit: impl Fn(&mut L, ReplicaId, u64)) -> Vec<Vec<u8>> {
    let mut value = L::default();
    let mut bytes = vec![value.encode()];
    for n in 0..5 {
        edit(&mut value, ReplicaId::from_u128(1 + u128::from(n) % 3), 1 + 300 * n);
        bytes.push(value.encode());
    }
    bytes
}

fn alone_g_counters() -> Vec<Vec<u8>> {
    alone(|counter: &mut GCounter, me, n| drop(counter.increment(me, n)))
}

fn alone_pn_counters() -> Vec<Vec<u8>> {
    alone(|counter: &mut PnCounter, me, n| {
        drop(counter.increment(me, n));
        drop(counter.decrement(me, n / 2));
    })
}

fn alone_bounded_counters() -> Vec<Vec<u8>> {
    alone(|counter: &mut BoundedCounter, me, n| {
        drop(counter.mint(me, n));
        drop(counter.grant(me, ReplicaId::from_u128(7), n / 3));
        drop(counter.spend(me, n / 2));
    })
}

fn alone_registers() -> Vec<Vec<u8>> {
    alone(|register: &mut LwwRegister<String>, me, n| {
        drop(register.write_alone(Timestamp::new(n, 0), me, format!("v{n}")))
    })
}

fn alone_sets() -> Vec<Vec<u8>> {
    alone(|set: &mut GSet<String>, _, n| drop(set.insert(format!("element {n}"))))
}

fn anchors() -> Vec<Vec<u8>> {
    let text = joined(world::<Text>());
    let at = |index| [Side::Before, Side::After].map(|side| text.anchor(index, side).encode());
    [0, text.len() / 3, text.len()].into_iter().flat_map(at).collect()
}

fn values() -> Vec<Vec<u8>> {
    let record = Value::Record(Fields::new([("b", Value::List(vec![Value::Null])), ("a", Value::from(1))]).unwrap());
    let text = Value::from("milk");
    [Value::Null, Value::from(-300), Value::from(true), text, Value::Bytes(vec![0, 255]), record]
        .iter()
        .map(Value::encode)
        .collect()
}
