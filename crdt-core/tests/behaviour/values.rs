//! Values and plain lattices: what they weigh, how they compare, and what a merge of them says.

use std::cmp::Ordering;
use std::collections::HashSet;

use crdt_core::changes::Step;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::{Canonical, DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, decode};
use crdt_core::lattice::{Max, Min};
use crdt_core::types::counter::BoundedCounter;
use crdt_core::values::{Element, Fields, Float};
use crdt_core::{
    Causal, Counter, Delta, Document, EditError, GCounter, LwwRegister, Merge, MvRegister, OrSet, PnCounter, ReplicaId,
    Timestamp, Value, VersionVector, Writer,
};
use crdt_test_cases::{env_or, few_or_full};

const A: ReplicaId = ReplicaId::from_u128(1);
const B: ReplicaId = ReplicaId::from_u128(2);

/// Merges by reference and by value, which must say and do the same.
#[track_caller]
fn merged<T: Clone + PartialEq + std::fmt::Debug + Merge + for<'a> Merge<&'a T>>(mine: &T, theirs: &T) -> (T, bool) {
    let (mut by_ref, mut by_value) = (mine.clone(), mine.clone());
    let answers = (by_ref.merge(theirs), by_value.merge(theirs.clone()));
    assert_eq!((answers.0, &by_ref), (answers.1, &by_value));
    assert_eq!(answers.0, by_ref != *mine, "{mine:?} and {theirs:?}");
    (by_ref, answers.0)
}

#[test]
fn the_greatest_and_the_smallest_value_stay_and_a_merge_says_whether_that_is_news() {
    assert_eq!(merged(&Max(3), &Max(5)), (Max(5), true));
    assert_eq!(merged(&Max(5), &Max(3)), (Max(5), false));
    assert_eq!(merged(&Max(5), &Max(5)), (Max(5), false));
    assert_eq!(merged(&Min(3), &Min(5)), (Min(3), false));
    assert_eq!(merged(&Min(5), &Min(3)), (Min(3), true));
    assert_eq!(merged(&Min(5), &Min(5)), (Min(5), false));
    assert_eq!(merged(&None, &Some(Max(5))), (Some(Max(5)), true));
    assert_eq!(merged(&Some(Max(5)), &None), (Some(Max(5)), false));
    assert_eq!(merged(&Some(Max(5)), &Some(Max(7))), (Some(Max(7)), true));
    assert_eq!(merged(&None::<Max<u8>>, &None), (None, false));
    // Part by part, each of which may be the one that grows.
    assert_eq!(merged(&(Max(1), Min(1)), &(Max(2), Min(2))), ((Max(2), Min(1)), true));
    assert_eq!(merged(&(Max(2), Min(2)), &(Max(1), Min(1))), ((Max(2), Min(1)), true));
    assert_eq!(merged(&(Max(2), Min(1)), &(Max(1), Min(2))), ((Max(2), Min(1)), false));
}

#[test]
fn equal_values_are_no_news_whatever_else_they_carry() {
    /// Compares by its first part alone.
    #[derive(Clone, Debug)]
    struct Ranked(u8, &'static str);

    impl PartialEq for Ranked {
        fn eq(&self, other: &Self) -> bool {
            self.0 == other.0
        }
    }

    impl Eq for Ranked {}

    impl PartialOrd for Ranked {
        fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    impl Ord for Ranked {
        fn cmp(&self, other: &Self) -> Ordering {
            self.0.cmp(&other.0)
        }
    }

    let (mut max, mut min) = (Max(Ranked(1, "mine")), Min(Ranked(1, "mine")));
    assert!(!max.merge(Max(Ranked(1, "theirs"))) && !max.merge(&Max(Ranked(1, "theirs"))));
    assert!(!min.merge(Min(Ranked(1, "theirs"))) && !min.merge(&Min(Ranked(1, "theirs"))));
    assert_eq!((max.0.1, min.0.1), ("mine", "mine"));
}

#[test]
fn the_greatest_and_the_smallest_value_have_the_bytes_of_what_is_inside() {
    let max = Max(String::from("milk"));
    assert_eq!(max.encode(), Value::from("milk").encode());
    assert_eq!((Max::decode(&max.encode()), Min::decode(&Min(7u8).encode())), (Ok(max.clone()), Ok(Min(7u8))));
    for some in [None, Some(Max(None)), Some(Max(Some(3u8)))] {
        assert_eq!(Canonical::decode(&some.encode()).as_ref(), Ok(&some));
    }
    assert_eq!(Option::<Min<u8>>::decode(&None::<Min<u8>>.encode()), Ok(None));
    assert_eq!(Max::<u8>::decode(&max.encode()).unwrap_err().kind, DecodeErrorKind::OtherType);
    assert_eq!(Max::<u8>::decode(&Max(300u16).encode()).unwrap_err().kind, DecodeErrorKind::OtherType);
}

#[test]
fn versions_grow_if_any_count_does() {
    let version = |a, b| [(A, a), (B, b)].into_iter().collect::<VersionVector>();
    assert_eq!(merged(&version(1, 5), &version(2, 5)), (version(2, 5), true));
    assert_eq!(merged(&version(1, 5), &version(1, 6)), (version(1, 6), true));
    assert_eq!(merged(&version(1, 5), &version(2, 6)), (version(2, 6), true));
    assert_eq!(merged(&version(2, 6), &version(1, 6)), (version(2, 6), false));
    assert!(VersionVector::new().is_empty() && !version(0, 1).is_empty());
}

#[test]
fn a_value_weighs_about_what_its_bytes_take() {
    let weight = |value: &Value| value.weigh(8).expect("it can be read back");
    for shift in 0..127 {
        for int in [1i128 << shift, (1 << shift) - 1, -(1 << shift), -(1 << shift) - 1] {
            let (weight, len) = (weight(&Value::Int(int)), Value::Int(int).encode().len());
            assert!(weight == len || weight == len + 1, "{int}: {weight} for {len} bytes");
        }
    }
    let text = Value::from("abcde");
    assert_eq!((weight(&Value::Null), weight(&Value::from(true)), weight(&text)), (1, 1, 9));
    assert_eq!(weight(&Value::List(vec![text.clone(), Value::Null, text.clone()])), 4 + 9 + 1 + 9);
    let record = Value::Record(Fields::new([("abc", Value::Null), ("ab", text.clone())]).unwrap());
    assert_eq!(weight(&record), 4 + (2 + 4) + 9 + (3 + 4) + 1);
    assert_eq!(([7u8; 5].weigh(0), "abcde".weigh(0), String::from("abcde").weigh(0)), (Some(9), Some(9), Some(9)));
    assert_eq!(<&str>::from_value(text), None, "a text that was read lives no longer than its buffer");
}

#[test]
fn options_of_lists_come_back_as_they_went() {
    let list = |items: &[Value]| Value::List(items.to_vec());
    for value in [list(&[]), list(&[Value::from(5)]), list(&[list(&[])]), list(&[Value::Null]), Value::Null] {
        let some = Some(value);
        assert_eq!(Element::from_value(some.to_value()).as_ref(), Some(&some));
    }
}

#[test]
fn floats_are_ordered_and_hashed_by_their_value() {
    let float = |number| Float::new(number).unwrap();
    assert!(float(-1.5) < float(0.0) && float(0.0) < float(2.0));
    assert_eq!(float(1.0).partial_cmp(&float(1.0)), Some(Ordering::Equal));
    let hashed = |number: f64| std::hash::BuildHasher::hash_one(&foldhash(), float(number));
    assert_eq!(hashed(0.0), hashed(-0.0));
    let hashes: HashSet<u64> = (0..20).map(|n| hashed(f64::from(n))).collect();
    assert_eq!(hashes.len(), 20);
}

fn foldhash() -> std::hash::BuildHasherDefault<std::hash::DefaultHasher> {
    std::hash::BuildHasherDefault::default()
}

#[test]
fn a_value_ends_where_its_bytes_end() {
    assert_eq!(Value::decode(b"\x06\x04milk"), Ok(Value::from("milk")));
    let longer = Value::decode(b"\x06\x04milk\x00").unwrap_err();
    assert_eq!((longer.at, longer.kind), (6, DecodeErrorKind::TooLong));
}

#[test]
fn limits_of_ones_own_bound_what_is_decoded() {
    let dots: DotSet = [1, 3, 5].into_iter().map(|counter| Dot::new(A, counter).unwrap()).collect();
    let bytes = dots.encode();
    let within = |set_runs_max| {
        let limits = DecodeLimits { set_runs_max, seed: 9, ..DecodeLimits::of_len(bytes.len()) };
        DotSet::decode_within(&bytes, limits).map_err(|error| error.kind)
    };
    assert_eq!((within(3), within(2)), (Ok(dots), Err(DecodeErrorKind::TooManyRuns)));

    let mut state = Causal::<OrSet<u64>>::new();
    let (delta, ()) = state.edit(&mut Writer::new(A), |set| {
        (0..20u64).for_each(|n| assert!(set.insert(n)));
    });
    let limits = |entries_max| DecodeLimits { entries_max, seed: 9, ..DecodeLimits::default() };
    assert_eq!(Causal::decode_within(&state.encode(), limits(20)), Ok(state.clone()));
    assert_eq!(Delta::decode_within(&delta.encode(), limits(20)), Ok(delta.clone()));
    let refused = Causal::<OrSet<u64>>::decode_within(&state.encode(), limits(19)).unwrap_err();
    assert_eq!(refused.kind, DecodeErrorKind::TooManyEntries);
    let refused = Delta::<OrSet<u64>>::decode_within(&delta.encode(), limits(19)).unwrap_err();
    assert_eq!(refused.kind, DecodeErrorKind::TooManyEntries);

    let copies = |len| DecodeLimits::of_len(len).copied_bytes_max;
    assert_eq!((copies(0), copies(1_000), copies(usize::MAX)), (16 << 20, (16 << 20) + 4_096_000, 1 << 30));
    assert_eq!(DecodeLimits::default().copied_bytes_max, 1 << 30);
}

#[test]
fn a_writer_that_issued_nothing_finds_all_of_its_id_issued_elsewhere() {
    let seen: DotSet = [1, 2].into_iter().map(|counter| Dot::new(A, counter).unwrap()).collect();
    assert_eq!(Writer::new(A).issued_elsewhere(&seen), seen);
    assert_eq!(Writer::resume(A, 1).issued_elsewhere(&seen).iter().collect::<Vec<_>>(), [Dot::new(A, 2).unwrap()]);
    assert!(
        Writer::resume(A, 2).issued_elsewhere(&seen).is_empty() && Writer::new(B).issued_elsewhere(&seen).is_empty()
    );
}

#[test]
fn a_last_look_is_at_what_the_edit_says() {
    let mut state = Causal::<OrSet<u64>>::new();
    let mut writer = Writer::new(A);
    let mut insert = |numbers: &[u64], most: usize| {
        state.try_edit_if(
            &mut writer,
            |set| -> Result<(), EditError> {
                numbers.iter().for_each(|n| assert!(set.insert(*n)));
                Ok(())
            },
            |delta| if delta.entry_count() > most { Err(EditError::TooLarge) } else { Ok(()) },
        )
    };
    assert_eq!(insert(&[1, 2, 3], 2).map(|_| ()), Err(EditError::TooLarge));
    let (delta, ()) = insert(&[4, 5], 2).unwrap();
    assert_eq!((delta.entry_count(), delta.own().len()), (2, 2));
    assert!(state.iter().eq(&[4, 5]));
}

/// Any value that an edit may be given: of every kind, nested, and with fields that nobody sorted.
fn any_value(random: &mut u64, levels: u32) -> Value {
    let mut draw = |below: u64| {
        *random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (*random >> 33) % below
    };
    let text = |n: u64| ["", "z", "a", "mm", "title", "äöü\0"][n as usize];
    match draw(if levels > 0 { 8 } else { 6 }) {
        0 => Value::Null,
        1 => Value::Bool(draw(2) == 1),
        2 => Value::Int([0, -1, 300, i128::from(u64::MAX) + 1, i128::MIN, i128::MAX][draw(6) as usize]),
        3 => Value::Float(Float::new([0.0, -0.0, -2.5, f64::MAX][draw(4) as usize]).unwrap()),
        4 => Value::Text(text(draw(6)).into()),
        5 => Value::Bytes(vec![draw(256) as u8; draw(4) as usize]),
        6 => Value::List((0..draw(4)).collect::<Vec<_>>().iter().map(|_| any_value(random, levels - 1)).collect()),
        _ => {
            let first = draw(6);
            let names: Vec<&str> = (0..draw(5)).map(|n| text((first + 5 * n) % 6)).collect();
            Value::Record(Fields::new(names.into_iter().map(|name| (name, any_value(random, levels - 1)))).unwrap())
        }
    }
}

/// As a state, as a delta, as a part of a record, and as a row of a store.
#[test]
fn what_an_edit_accepts_reads_back() {
    let (mut random, mut records) = (std::env::var("LAWS_SEED").map_or(1, |seed| seed.parse().unwrap()), 0);
    let id = ReplicaId::from_u128(1);
    let ids = Ids::ascending([id]);
    for _ in 0..env_or("LAWS_HISTORIES", 0).max(few_or_full(100, 1_000)) {
        let [a, b, c] = [(); 3].map(|()| any_value(&mut random, 3));
        records += usize::from(matches!(&a, Value::Record(fields) if fields.len() > 1));
        let (mut state, mut writer) = (Causal::<Document>::new(), Writer::new(id));
        let stamp = Timestamp::new(1, 0);
        let (delta, ()) = state.edit(&mut writer, |doc| {
            doc.register("register").write(a.clone());
            doc.lww("lww").write(stamp, b.clone());
            doc.g_set("seen").insert(a.clone());
            doc.set("tags").insert(b.clone());
            doc.rw_set("banned").remove(c.clone());
            doc.lww_map("settings").insert(stamp, a.clone(), b.clone());
            doc.map("nested").map(b.clone()).register(c.clone()).write(a.clone());
            doc.map("counts").counter(c.clone()).add(1);
            doc.grow_map("kept").register(a.clone()).write(c.clone());
            doc.list("items").push().register(()).write(b.clone());
            doc.map("notes").text(a.clone()).push("ä\0");
        });
        let alone = LwwRegister::<Value>::new().write_alone(stamp, id, a.clone());
        assert_eq!(LwwRegister::decode(&alone.encode()), Ok(alone));
        assert_eq!(Causal::decode(&state.encode()).as_ref(), Ok(&state), "{a:?} {b:?} {c:?}");
        assert_eq!(Delta::decode(&delta.encode()).as_ref(), Ok(&delta), "{a:?} {b:?} {c:?}");
        let mut record = Encoder::new(&ids);
        delta.write_to(&mut record);
        let record = record.into_bytes();
        assert_eq!(Delta::read_from(delta.own().clone(), &mut Decoder::new(&record, &ids)).as_ref(), Ok(&delta));
        for dot in state.live().iter() {
            let row = state.restrict(&[dot].into_iter().collect());
            assert_eq!(Delta::decode(&row.encode()), Ok(row));
        }
    }
    assert!(records > few_or_full(0, 20), "{records} records with several fields");
}

#[test]
fn a_record_is_put_in_order_and_has_each_name_once() {
    let book = |fields: [(&str, Value); 2]| Fields::new(fields).map(Value::Record);
    let [title, author] = [("title", Value::from("Emma")), ("author", Value::from("Jane Austen"))];
    assert_eq!(book([title.clone(), author.clone()]), book([author.clone(), title.clone()]));
    assert_eq!(book([title.clone(), title.clone()]), Err(EditError::NameTwice));
    let record = Fields::new([title, author]).unwrap();
    assert_eq!((record.get("title"), record.get("year")), (Some(&Value::from("Emma")), None));
}

crdt_core::fields! { struct Keyword { r#type: OrSet<String>, r#in: Counter } }

/// A browser or a relay looks for `type`.
#[test]
fn a_field_that_is_a_keyword_in_rust_has_its_plain_name() {
    let mut state = Causal::<Keyword>::new();
    let (delta, ()) = state.edit(&mut Writer::new(ReplicaId::from_u128(1)), |keyword| {
        keyword.r#type().insert("a");
        keyword.r#in().add(2);
    });
    let document: Causal<Document> = decode(&state.encode()).unwrap();
    assert!(document.set("type").unwrap().contains(&Value::from("a")));
    assert_eq!(document.counter("in").unwrap().value(), 2);
    let changes = Causal::<Keyword>::new().merge_changes(&delta);
    assert_eq!(changes[0].path, [Step::Field("in".into())]);
    assert_eq!(format!("{:?}", *state), r#"Keyword { type: {"a"}, in: 2 }"#);
}

/// Totals of one replica under two dots, as one replica holds them whose deltas overtook each other.
#[test]
fn a_counter_that_was_copied_out_of_a_store_counts_on() {
    let me = ReplicaId::from_u128(1);
    let (mut writer, mut state, mut late) = (Writer::new(me), Causal::<GCounter>::new(), Causal::<GCounter>::new());
    let deltas = [5, 4, 1].map(|amount| state.edit(&mut writer, |n| n.increment(amount).unwrap()).0);
    late.merge(&deltas[0]);
    late.merge(&deltas[2]);
    assert_eq!((late.live_len(), late.value()), (2, 10));
    let mut alone = GCounter::clone(&late);
    assert_eq!(GCounter::decode(&alone.encode()).as_ref(), Ok(&alone));
    let mut merged = GCounter::new();
    assert!(merged.merge(&alone) && !merged.merge(&alone));
    assert_eq!(merged.value(), 10);
    let delta = alone.increment(me, 1).unwrap();
    assert_eq!((alone.value(), delta.value()), (11, 11));
    assert!(merged.merge(delta) && merged == alone);

    let (mut writer, mut state, mut late) = (Writer::new(me), Causal::<PnCounter>::new(), Causal::<PnCounter>::new());
    let deltas = [5, 4, 1].map(|amount| state.edit(&mut writer, |n| n.decrement(amount).unwrap()).0);
    late.merge(&deltas[0]);
    late.merge(&deltas[2]);
    let mut alone = PnCounter::clone(&late);
    assert_eq!(PnCounter::decode(&alone.encode()).as_ref(), Ok(&alone));
    let delta = alone.increment(me, 1).unwrap();
    assert_eq!((alone.value(), delta.value()), (-9, -9));

    let (mut writer, mut title) = (Writer::resume(me, 7), Causal::<LwwRegister<u8>>::new());
    let _ = title.edit(&mut writer, |title| title.write(Timestamp::new(5, 0), 3));
    let mut alone = LwwRegister::clone(&title);
    assert_eq!(LwwRegister::decode(&alone.encode()).as_ref(), Ok(&alone));
    let write = alone.write_alone(Timestamp::new(6, 0), me, 4);
    assert_eq!((alone.get(), alone == write), (Some(&4), true));
}

#[test]
fn a_spend_that_arrives_before_its_mint_shows_no_debt() {
    let (mut writer, mut state) = (Writer::new(ReplicaId::from_u128(1)), Causal::<BoundedCounter>::new());
    let (mut other, mut buyer) = (Writer::new(ReplicaId::from_u128(2)), state.clone());
    let (mint, ()) = state.edit(&mut writer, |seats| {
        seats.mint(5).unwrap();
        seats.grant(ReplicaId::from_u128(2), 3).unwrap();
    });
    buyer.merge(&mint);
    let (spend, ()) = buyer.edit(&mut other, |seats| seats.spend(3).unwrap());
    let mut late = Causal::<BoundedCounter>::new();
    late.merge(spend);
    assert_eq!(late.value(), 0);
    late.merge(mint);
    assert_eq!(late.value(), 2);
}

/// Two memories wrote under one id.
#[test]
fn of_two_values_under_one_dot_the_same_one_wins_in_a_group_as_in_a_state() {
    let write = |value: u8| {
        Causal::<MvRegister<u8>>::new().edit(&mut Writer::new(ReplicaId::from_u128(1)), |title| title.write(value)).0
    };
    let (one, other) = (write(3), write(200));
    let groups = [[&one, &other], [&other, &one]].map(|order| {
        let mut group = Delta::new();
        for delta in order {
            group.merge(delta);
        }
        group
    });
    assert_eq!(groups[0], groups[1]);
    let mut states = [&one, &other].map(|delta| {
        let mut state = Causal::<MvRegister<u8>>::new();
        state.merge(delta);
        state
    });
    // Whole states are not compared value by value; as a delta the other one is.
    let [theirs, mine] = &mut states;
    assert!(!mine.merge(&*theirs) && mine.dots_digest() == theirs.dots_digest() && mine != theirs);
    let told =
        (mine.equivocations(&theirs.to_delta()).len(), mine.merge(theirs.to_delta()), theirs.merge(mine.to_delta()));
    assert_eq!((told.0, told.1 ^ told.2), (1, true));
    assert_eq!(states[0], states[1]);
    let mut grouped = Causal::<MvRegister<u8>>::new();
    grouped.merge(&groups[0]);
    assert_eq!(grouped, states[0]);
}
