//! Readers refuse other spellings as they read. The oracle reads without that check, encodes the value again and compares
//! the bytes. Both must accept the same.
//!
//! `SPELLING_HISTORIES` sets the number of histories for each type, and `SEED` chooses others.

mod foreign;
mod variants;

use std::collections::BTreeSet;
use std::ops::Range;

use crate::replica::Replica;
use crate::sample::{Few, Record, Sample};
use crdt_core::clocks::DotSet;
use crdt_core::codec::{Canonical, DecodeLimits, Encoder, Kind};
use crdt_core::types::Side;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::flag::DwFlag;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::types::set::RwSet;
use crdt_core::values::Float;
use crdt_core::{
    Causal, Counter, Custom, Delta, Document, EwFlag, GCounter, GSet, Json, List, LwwRegister, Merge, MvRegister,
    OrMap, OrSet, PnCounter, RichText, Text, Timestamp, Tree, Value,
};
use crdt_test_cases::{env_or, few_or_full};
use serde::{Deserialize, Serialize};
use variants::{Buffer, Rule};

/// The numbers of the forms of deltas, in the high three bits of the second byte.
const DELTA: u8 = 1;
const ADDITIONS: u8 = 2;

/// Decodes bytes as some type, with or without the check of the spelling, and encodes the value again.
type Recode = fn(&[u8], bool) -> Option<Vec<u8>>;

fn recode<T: Canonical>(bytes: &[u8], checks_spelling: bool) -> Option<Vec<u8>> {
    let value = T::read(bytes, DecodeLimits::of_len(bytes.len()), checks_spelling);
    value.ok().map(|value| value.encode())
}

/// Asserts that reader and oracle agree. Returns whether the bytes are another spelling of a valid value.
fn assert_agree(recode: Recode, bytes: &[u8], rule: Rule) -> bool {
    let canonical = recode(bytes, false);
    let expected = canonical.as_deref().filter(|canonical| *canonical == bytes);
    let read = recode(bytes, true);
    assert!(read.as_deref() == expected, "{rule:?}: {bytes:02x?}\nis read as {read:02x?}\nand means {canonical:02x?}");
    canonical.is_some() && expected.is_none()
}

/// Tries a canonical buffer and all its variants. Returns the rules that gave another spelling.
fn try_variants(recode: Recode, bytes: &[u8]) -> BTreeSet<Rule> {
    assert_eq!(recode(bytes, true).as_deref(), Some(bytes), "canonical bytes are refused");
    let mut reached = BTreeSet::new();
    Buffer::new(bytes).variants(&mut |rule, variant| {
        if assert_agree(recode, variant, rule) {
            reached.insert(rule);
        }
    });
    reached
}

fn try_value<T: Canonical>(value: &T) -> BTreeSet<Rule> {
    try_variants(recode::<T>, &value.encode())
}

/// Makes the root of a state or delta the only field of a document.
fn as_document(bytes: &[u8]) -> Vec<u8> {
    let buffer = Buffer::new(bytes);
    let mut from = buffer.decoder(buffer.body);
    let dot_sets = [1, 2, 0][usize::from(bytes[1] >> 5)];
    for _ in 0..dot_sets {
        from.dot_set().unwrap();
    }

    let (head, root) = bytes.split_at(from.position());
    if root == [0] { bytes.to_vec() } else { [head, &[Kind::Record as u8, 1, 1, b'a'], root].concat() }
}

/// Writes a delta that only adds in the general form, with its dots and an empty set of retired ones.
fn with_dot_sets(bytes: &[u8], own: &DotSet) -> Vec<u8> {
    let buffer = Buffer::new(bytes);
    let mut to = Encoder::append_to(bytes[..buffer.body].to_vec(), &buffer.ids);
    to.dot_set(own);
    to.byte(0);
    to.raw(&bytes[buffer.body..]);

    let mut general = to.into_bytes();
    general[1] = DELTA << 5 | bytes[1] & 0x1f;
    general
}

fn seeds() -> Range<u64> {
    let first = env_or("SEED", 0);
    first..first + env_or("SPELLING_HISTORIES", few_or_full(1, 3))
}

/// Three replicas make some edits, and get some of each other's. Returns all deltas, and the first replica's state.
fn history<S: Sample>(seed: u64, edits: usize) -> (Vec<Delta<S>>, Causal<S>) {
    let mut random = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut next = || {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (random >> 40) as u8
    };

    let mut replicas = [2, 1, 3].map(Replica::<S>::new);
    let mut deltas = Vec::new();
    for _ in 0..edits {
        let author = usize::from(next() % 3);
        let delta = replicas[author].edit(|at| S::edit(at, next()));
        for replica in &mut replicas {
            if next() % 4 > 0 {
                replica.merge(&delta);
            }
        }
        deltas.push(delta);
    }

    let [first, ..] = replicas;
    (deltas, first.state)
}

/// Tries states, single deltas and groups of a type, both typed and within a document.
fn try_store<S: Sample>() {
    let mut reached = BTreeSet::new();
    for seed in seeds() {
        // Without variants, a long history is cheap.
        let (deltas, state) = history::<S>(seed, 150);
        assert!(!assert_agree(recode::<Causal<S>>, &state.encode(), Rule::Damage), "seed {seed}");
        for delta in &deltas {
            assert!(!assert_agree(recode::<Delta<S>>, &delta.encode(), Rule::Damage), "seed {seed}");
        }

        let (deltas, state) = history::<S>(seed, 8);
        reached.extend(try_value(&state));
        try_variants(recode::<Causal<Document>>, &as_document(&state.encode()));

        let mut group = Delta::new();
        for delta in &deltas[4..] {
            group.merge(delta);
        }
        for delta in [&deltas[0], &deltas[7], &group] {
            let bytes = delta.encode();
            reached.extend(try_value(delta));
            try_variants(recode::<Delta<Document>>, &as_document(&bytes));
            if bytes[1] >> 5 == ADDITIONS {
                assert!(assert_agree(recode::<Delta<S>>, &with_dot_sets(&bytes, delta.own()), Rule::Damage));
            }
        }
    }
    assert!(reached.contains(&Rule::UnusedId), "{reached:?}");
}

/// An element that reads values which it would not write: it drops unknown fields, and fills in a missing one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Point {
    #[serde(default)]
    x: u8,
    y: Option<i8>,
}

impl Custom for Point {}

impl Few for Point {
    fn few(number: u8) -> Self {
        Self { x: number % 2, y: (number % 4 > 1).then_some(-1) }
    }
}

macro_rules! stores {
    ($($name:ident: $store:ty;)+) => {$(
        #[test]
        fn $name() {
            try_store::<$store>();
        }
    )+};
}

stores! {
    g_counter: GCounter;
    pn_counter: PnCounter;
    bounded_counter: BoundedCounter;
    counter: Counter;
    lww_register: LwwRegister<String>;
    mv_register: MvRegister<Value>;
    ew_flag: EwFlag;
    dw_flag: DwFlag;
    g_set: GSet<u8>;
    or_set: OrSet<u64>;
    or_set_of_structs: OrSet<Point>;
    rw_set: RwSet<u8>;
    or_map: OrMap<String, Counter>;
    nested_maps: OrMap<u8, OrMap<String, OrSet<u8>>>;
    map_with_marks_and_struct_keys: OrMap<Point, Text>;
    lww_map: LwwMap<String, i64>;
    g_map: GMap<String, BoundedCounter>;
    record: Record;
    text: Text;
    list: List<MvRegister<Value>>;
    tree: Tree<Text>;
    rich_text: RichText;
    json: Json;
}

#[test]
fn sets_of_dots_clocks_and_anchors() {
    for seed in seeds() {
        let (_, text) = history::<Text>(seed, 12);
        try_value(text.seen());
        try_value(&text.seen().version());
        try_value(&text.summary());
        for index in [0, text.len() / 2, text.len()] {
            try_value(&text.anchor(index, Side::Before));
            try_value(&text.anchor(index, Side::After));
        }
    }
}

#[test]
fn types_that_stand_alone() {
    for seed in seeds() {
        for edits in [0, 6] {
            try_value::<GCounter>(&history::<GCounter>(seed, edits).1);
            try_value::<PnCounter>(&history::<PnCounter>(seed, edits).1);
            try_value::<BoundedCounter>(&history::<BoundedCounter>(seed, edits).1);
            try_value::<LwwRegister<String>>(&history::<LwwRegister<String>>(seed, edits).1);
            try_value::<GSet<u8>>(&history::<GSet<u8>>(seed, edits).1);
            try_value::<GSet<Point>>(&history::<GSet<Point>>(seed, edits).1);
        }
    }
}

/// The keys of a map are written in turn or far out of it, so that each layout of dots is the shorter one once.
#[test]
fn each_rule_gives_another_spelling() {
    let mut reached = BTreeSet::new();
    for (keys, step) in [(3, 1), (12, 5)] {
        let mut replica = Replica::<LwwMap<String, i64>>::new(1);
        for nth in 0..keys {
            let key = format!("{:x}", nth * step % keys);
            let _ = replica.edit(|map| map.insert(Timestamp::new(1_000 + nth, 0), key, 300 * nth as i64));
        }
        reached.extend(try_value(&replica.state));
    }

    // Three replicas insert the same elements, so that they are written as repeats.
    let mut group = Delta::new();
    for number in 1..=3 {
        group.merge(Replica::<GSet<u8>>::new(number).edit(|set| _ = (set.insert(7), set.insert(8))));
    }
    reached.extend(try_value(&group));
    let single = Replica::<GSet<u8>>::new(1).edit(|set| _ = (set.insert(7), set.insert(8)));
    reached.extend(try_value(&single));

    use Rule::*;
    let wanted = [UnusedId, SplitRun, DotInFull, PackedDots, DotsInSegments, WiderFrame, OtherTag, NoRepeats];
    assert!(wanted.iter().all(|rule| reached.contains(rule)), "{reached:?}");
}

#[test]
fn columns_of_each_type_of_value() {
    let float = |number| Value::Float(Float::new(number).unwrap());
    let mut columns = vec![
        vec![float(0.0), float(1.5)],
        vec![float(0.0), Value::Null],
        vec![true.into(), false.into()],
        vec!["ab".into(), "cd".into()],
        vec!["".into(), "".into()],
        vec![Value::Bytes(vec![1]), Value::Bytes(vec![2])],
        vec![Value::Int(-1), Value::Int(1 << 64)],
    ];
    // On both sides of each change of width, and of each length of a varint.
    for bits in [7, 8, 14, 16, 21, 28, 32, 49, 56, 63] {
        columns.push(vec![Value::Int((1 << bits) - 1), Value::Int(1)]);
        columns.push(vec![Value::Int(1 << bits)]);
    }

    for values in columns {
        let mut register = Causal::<MvRegister<Value>>::new();
        for (number, value) in (1..).zip(values) {
            register.merge(Replica::<MvRegister<Value>>::new(number).edit(|at| at.write(value)));
        }
        try_value(&register);
    }
}
