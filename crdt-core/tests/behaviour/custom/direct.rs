//! Elements are weighed, checked, written and read without a `Value` in between. The way through values is the oracle.

use std::any::type_name;
use std::cell::Cell;
use std::collections::BTreeMap;

use crdt_core::codec::{DEPTH_MAX, Decoder, Encoder, Ids, Kind, VALUE_BYTES_MAX};
use crdt_core::values::{Element, Fields, Float};
use crdt_core::{Causal, Custom, Delta, Document, LwwRegister, OrSet, ReplicaId, Timestamp, Value, Writer};
use crdt_test_cases::few_or_full;
use quickcheck::{Arbitrary, Gen};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Nasty;

/// A struct that drops, defaults and normalises what it reads. Its names are out of order, and two share eight bytes.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Lenient {
    #[serde(deserialize_with = "lowercase")]
    position_name: String,
    position: Option<Float>,
    #[serde(default)]
    count: u8,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ids: Vec<Uuid>,
    #[serde(rename = "$itemId", default, skip_serializing_if = "Option::is_none")]
    item: Option<u8>,
}

fn lowercase<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    String::deserialize(from).map(|text| text.to_lowercase())
}

/// A map that reads back only if it has a key twice, as it is then a list of pairs.
#[derive(Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Headers(Vec<(String, u8)>);

impl Serialize for Headers {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_map(self.0.iter().cloned())
    }
}

/// Each variant is written as its content, so a few of these often have a column of their own.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[serde(untagged)]
enum Scalar {
    Truth(bool),
    Count(i64),
    Number(Float),
    Text(String),
    Blob(super::Blob),
}

impl Custom for Lenient {}
impl Custom for Headers {}
impl Custom for Scalar {}

fn below(bound: usize, g: &mut Gen) -> usize {
    usize::arbitrary(g) % bound
}

fn word(g: &mut Gen) -> String {
    ["", "a", "b", "Tea", "tea", "1.5", "count"][below(7, g)].into()
}

fn float(g: &mut Gen) -> Float {
    Float::new(below(5, g) as f64 / 2.0).unwrap()
}

fn lenient(g: &mut Gen) -> Lenient {
    Lenient {
        position_name: word(g),
        position: bool::arbitrary(g).then(|| float(g)),
        count: u8::arbitrary(g),
        ids: (0..below(4, g)).map(|_| Uuid::from_u128(u128::arbitrary(g))).collect(),
        item: Option::arbitrary(g),
    }
}

fn headers(g: &mut Gen) -> Headers {
    Headers((0..2 + below(3, g)).map(|at| (["a", "b"][below(2, g)].into(), at as u8)).collect())
}

fn scalar(g: &mut Gen) -> Scalar {
    match below(5, g) {
        0 => Scalar::Truth(bool::arbitrary(g)),
        1 => Scalar::Count(i64::arbitrary(g)),
        2 => Scalar::Number(float(g)),
        3 => Scalar::Text(word(g)),
        _ => Scalar::Blob(super::Blob(word(g).into())),
    }
}

/// Returns a value with one part in another spelling, or with a field less or more.
fn changed(value: &Value, g: &mut Gen) -> Value {
    match value.clone() {
        Value::Record(fields) if !fields.is_empty() => {
            let mut fields = BTreeMap::from_iter(fields);
            let name = fields.keys().nth(below(fields.len(), g)).unwrap().clone();
            match below(4, g) {
                0 => fields.remove(&name),
                1 => fields.insert(word(g), Value::Null),
                _ => fields.insert(name.clone(), changed(&fields[&name], g)),
            };
            Fields::new(fields).unwrap().into()
        }
        Value::List(mut items) if !items.is_empty() => {
            let at = below(items.len(), g);
            match below(3, g) {
                0 => items.swap(0, at),
                1 => items.push(items[at].clone()),
                _ => items[at] = changed(&items[at], g),
            }
            Value::List(items)
        }
        Value::Int(int) if bool::arbitrary(g) => Float::new(int as f64).unwrap().into(),
        Value::Float(float) => Value::Int(float.get() as i128),
        Value::Text(text) if bool::arbitrary(g) => text.to_uppercase().into(),
        Value::Bytes(bytes) if bool::arbitrary(g) => Value::List(bytes.into_iter().map(Value::from).collect()),
        other if bool::arbitrary(g) => Value::List(vec![other]),
        _ => scalar(g).to_value(),
    }
}

fn value_of(item: &impl Element, is_in_struct: bool) -> Value {
    if is_in_struct { item.to_value() } else { item.to_value_with_floats_as_text() }
}

fn column<T: Element>(items: &[T], is_in_struct: bool) -> Vec<u8> {
    let ids = Ids::default();
    let mut to = Encoder::new(&ids);
    let write = |to: &mut Encoder<'_>| {
        to.column(&Vec::from_iter(items));
        Some(())
    };
    if is_in_struct { to.only_field("all", Kind::OrSet, write) } else { write(&mut to) }.unwrap();
    to.into_bytes()
}

fn assert_written_as_values<T: Element>(items: &[T]) {
    for is_in_struct in [false, true] {
        let values = Vec::from_iter(items.iter().map(|item| value_of(item, is_in_struct)));
        assert_eq!(column(items, is_in_struct), column(&values, is_in_struct), "{items:?}");

        for (item, value) in items.iter().zip(values) {
            let read = T::from_value(value.clone());
            let reads_back = read.is_some_and(|read| read == *item && value_of(&read, is_in_struct) == value);
            assert_eq!(item.check_readable(is_in_struct).is_ok(), reads_back, "{item:?}");
        }
    }
}

fn assert_weighed_as_value(item: &impl Custom) {
    for levels in [0, 1, 2, 3, 4, DEPTH_MAX] {
        assert_eq!(item.weigh(levels), item.to_value().weigh(levels), "{item:?} in {levels} levels");
    }
}

fn writer() -> Writer {
    Writer::new(ReplicaId::from_u128(1))
}

/// Checks that a set of `T` takes some bytes exactly if they are a set of values, and each is what an element is encoded
/// as. Returns whether it took them.
fn assert_read_as_values<T: Element>(bytes: &[u8]) -> bool {
    let element = |value: &Value| {
        let item = T::recover(value).or_else(|| T::from_value(value.clone()))?;
        (item.to_value_with_floats_as_text() == *value).then_some(item)
    };
    let untyped = Causal::<OrSet<Value>>::decode(bytes).ok();
    let mut expected = untyped.and_then(|set| set.iter().map(element).collect::<Option<Vec<T>>>());
    expected.iter_mut().for_each(|items| items.sort());

    let read = Causal::<OrSet<T>>::decode(bytes).ok().map(|set| Vec::from_iter(set.iter().cloned()));
    assert_eq!(read, expected, "{} from {bytes:?}", type_name::<T>());
    read.is_some()
}

/// Writes and reads columns of drawn elements: as they are, with a changed value, and with a changed byte.
fn assert_like_values<T: Element>(draw: fn(&mut Gen) -> T, check: fn(&T)) {
    let rounds = few_or_full(300, 1_500);
    let mut taken = 0;
    for seed in 0..rounds {
        let g = &mut Gen::from_size_and_seed(12, seed);
        let items = Vec::from_iter((0..=below(3, g)).map(|_| draw(g)));
        items.iter().for_each(check);
        assert_written_as_values(&items);

        let mut values = Vec::from_iter(items.iter().map(T::to_value_with_floats_as_text));
        if seed % 3 == 1 {
            values[0] = changed(&values[0], g);
        }
        let mut set = OrSet::<Value>::new();
        let (delta, ()) = set.edit(&mut writer(), |set| values.into_iter().for_each(|value| _ = set.insert(value)));

        // A delta with one element has a path of its own.
        let is_taken = assert_read_as_values::<T>(&set.encode());
        assert_eq!(Delta::<OrSet<T>>::decode(&delta.encode()).is_ok(), is_taken, "{set:?}");

        let mut bytes = set.encode();
        if seed % 3 == 2 {
            let at = bytes.len() - 1 - below(bytes.len() - 20, g);
            bytes[at] = [below(13, g) as u8, bytes[at] ^ 1 << below(8, g)][below(2, g)];
        }
        taken += u64::from(assert_read_as_values::<T>(&bytes));
    }
    assert!((rounds / 10..rounds * 9 / 10).contains(&taken), "{} took {taken} of {rounds}", type_name::<T>());
}

#[test]
fn a_type_of_the_user_s_is_weighed_written_and_read_as_its_value_is() {
    assert_like_values(Nasty::arbitrary, assert_weighed_as_value);
    assert_like_values(lenient, assert_weighed_as_value);
    assert_like_values(scalar, assert_weighed_as_value);
    assert_like_values(headers, assert_weighed_as_value);
}

#[test]
fn a_standard_type_takes_only_the_value_that_it_is_encoded_as() {
    assert_like_values(|g| Uuid::from_u128(u128::arbitrary(g)), |_| ());
    assert_like_values(|g| (Option::<Option<u8>>::arbitrary(g), float(g), vec![lenient(g); below(2, g)]), |_| ());
    assert_like_values(<(std::time::Duration, std::collections::BTreeSet<i8>, Vec<u8>)>::arbitrary, |_| ());
    assert_like_values(|g| BTreeMap::from_iter((0..below(4, g)).map(|_| (scalar(g).to_value(), 1u8))), |_| ());
    assert_written_as_values(&[[0u8; 0]; 2]);
}

#[test]
fn the_limits_are_those_of_values() {
    /// With all the variants of `Nasty`, each level takes 80 kB of stack in the build of the tests.
    #[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    enum Deep {
        Unit,
        List(Vec<Deep>),
    }
    impl Custom for Deep {}

    let nested = |lists| (0..lists).fold(Deep::Unit, |inner, _| Deep::List(vec![inner]));
    for item in [nested(32), nested(33)] {
        assert_weighed_as_value(&item);
        assert_written_as_values(&[item]);
    }

    let text = |len| Nasty::Text("a".repeat(len));
    let long_list = Nasty::List(vec![Nasty::Wide(u128::MAX, i128::MIN); 200]);
    for item in [text(VALUE_BYTES_MAX), text(VALUE_BYTES_MAX + 1), long_list] {
        assert_weighed_as_value(&item);
        assert_written_as_values(&[item]);
    }

    // A set takes one level, and each of these lists two. So 32 are one level too many.
    let mut set = OrSet::<Deep>::new();
    let _ = set.edit(&mut writer(), |set| set.insert(nested(31)));
    let bytes = set.encode();
    let (start, unit) = bytes.split_at(bytes.len() - b"\x06\x04Unit".len());
    assert!(assert_read_as_values::<Deep>(&bytes));
    assert!(!assert_read_as_values::<Deep>(&[start, b"\x09\x01\x04List\x08\x01", unit].concat()));
}

#[test]
fn a_false_count_ends_although_the_items_swallow_their_errors() {
    #[derive(Serialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Forgiving;

    impl<'de> Deserialize<'de> for Forgiving {
        fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
            Ok(<()>::deserialize(from).map_or(Self, |()| Self))
        }
    }

    #[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Many(Vec<Forgiving>);
    impl Custom for Many {}

    let mixed_column_with_a_long_list = [0, 8, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0];
    assert!(Decoder::new(&mixed_column_with_a_long_list, &Ids::default()).column::<Many>(1).is_err());
}

#[test]
fn a_struct_keeps_each_spelling_of_a_value() {
    crdt_core::fields! { struct Typed { last: LwwRegister<Lenient> } }

    for seed in 0..few_or_full(300, 1_500) {
        let g = &mut Gen::from_size_and_seed(12, seed);
        let value = value_of(&lenient(g), bool::arbitrary(g));
        let value = if bool::arbitrary(g) { changed(&value, g) } else { value };
        let mut page = Causal::<Document>::new();
        let (delta, ()) = page.edit(&mut writer(), |page| page.lww("last").write(Timestamp::new(1, 0), value.clone()));

        let typed = Causal::<Typed>::decode(&page.encode()).unwrap();
        assert_eq!(typed.last().get(), Lenient::from_value(value).as_ref());
        assert_eq!(typed.encode(), page.encode());
        assert_eq!(Delta::<Typed>::decode(&delta.encode()).unwrap().encode(), delta.encode());
    }
}

#[test]
fn a_common_struct_never_becomes_a_value() {
    thread_local!(static VALUES: Cell<usize> = const { Cell::new(0) });

    fn counted<S: serde::Serializer>(_: &(), to: S) -> Result<S::Ok, S::Error> {
        VALUES.set(VALUES.get() + usize::from(type_name::<S::Ok>() == type_name::<Value>()));
        to.serialize_unit()
    }

    #[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct User {
        #[serde(serialize_with = "counted")]
        spy: (),
        roles: BTreeMap<String, Option<super::Colour>>,
        id: Uuid,
    }
    impl Custom for User {}

    let roles = [("a".into(), None), ("b".into(), Some(super::Colour::Mixed(1, 2, 3)))].into();
    let user = User { spy: (), roles, id: Uuid::nil() };
    let mut set = OrSet::<User>::new();
    let (delta, _) = set.edit(&mut writer(), |set| set.insert(user.clone()));
    assert_eq!(Delta::decode(&delta.encode()), Ok(delta));
    assert_eq!(Causal::decode(&set.encode()), Ok(set));
    assert_eq!(VALUES.get(), 0);

    user.to_value();
    assert_eq!(VALUES.get(), 1);
}
