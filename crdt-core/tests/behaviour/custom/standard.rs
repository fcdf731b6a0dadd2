//! The standard library's types are elements, and any serde type goes into a `Serde`.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use crdt_core::textbook::*;
use crdt_core::values::Element;
use crdt_core::{Value, plain};
use serde::{Deserialize, Serialize};
use serde_json::json;

fn register_with<T: Element>(item: T) -> Result<Causal<MvRegister<T>>, EditError> {
    let mut register = MvRegister::<T>::new();
    let _ = register.try_edit(&mut Writer::new(ReplicaId::from_u128(1)), |register| {
        register.write(item);
        Ok::<_, EditError>(())
    })?;
    Ok(register)
}

/// Checks that an element comes back from its bytes, and what a reader without its type finds in them.
#[track_caller]
fn assert_seen_as<T: Element>(item: T, seen: serde_json::Value) {
    let bytes = register_with(item.clone()).unwrap().encode();
    assert_eq!(Causal::<MvRegister<T>>::decode(&bytes).unwrap().values(), [&item]);
    assert_eq!(plain::to_json(&*Causal::<MvRegister<Value>>::decode(&bytes).unwrap()), json!([seen]));
}

#[test]
fn standard_types_are_plain_data() {
    assert_seen_as(vec!["tea".to_owned(), "gas".to_owned()], json!(["tea", "gas"]));
    assert_seen_as(vec![1u16, 2], json!([1, 2]));
    assert_seen_as(vec![vec![1u8, 2]], json!([{ "$bytes": "AQI=" }]));
    assert_seen_as(BTreeSet::from([2u8, 1]), json!([1, 2]));
    assert_seen_as(BTreeMap::from([("tea".to_owned(), true)]), json!({ "tea": true }));
    assert_seen_as(BTreeMap::from([(7u8, 'x')]), json!([[7, "x"]]));
    assert_seen_as(Duration::from_millis(1_500), json!({ "secs": 1, "nanos": 500_000_000 }));
    assert_seen_as(Arc::<str>::from("tea"), json!("tea"));
}

#[test]
fn a_set_and_a_map_take_what_a_page_would_write() {
    let unsorted = Value::List(vec![2.into(), 1.into(), 2.into()]);
    assert_eq!(BTreeSet::<u8>::from_value(unsorted.clone()), None);
    assert_eq!(BTreeSet::<u8>::from_any_spelling(&unsorted), Some([1, 2].into()));

    let by_name = BTreeMap::from([("7".to_owned(), true)]).to_value();
    assert_eq!(BTreeMap::<u8, bool>::from_any_spelling(&by_name), Some([(7, true)].into()));
}

#[derive(Serialize, Deserialize, PartialEq, Default)]
struct Settings {
    zoom: f64,
    keys: HashMap<u8, bool>,
    muted: HashSet<String>,
}

#[test]
fn any_serde_type_is_plain_data() {
    let settings = Settings { zoom: 1.5, keys: [(7, true)].into(), muted: ["b".into(), "a".into()].into() };
    assert_seen_as(Serde::from(settings), json!({ "zoom": 1.5, "keys": [[7, true]], "muted": ["a", "b"] }));

    let mut register = MvRegister::<Serde<f64>>::new();
    let _ = register.write(&mut Writer::random(), 0.5);
    assert_eq!(**register.values()[0], 0.5);

    let any = json!({ "list": [null, -1, 0.5, "tea"], "empty": {} });
    assert_seen_as(Serde::from(any.clone()), any);
}

#[test]
fn equal_settings_have_equal_bytes_in_any_order_of_their_tables() {
    // Each table draws a seed of its own.
    let bytes = || {
        let keys = (0..50).map(|key| (key, true)).collect();
        let muted = (0..50).map(|name| format!("room {name}")).collect();
        register_with(Serde::from(Settings { zoom: 1.0, keys, muted })).unwrap().encode()
    };
    assert_eq!(bytes(), bytes());
}

#[test]
fn a_value_that_does_not_read_back_is_refused() {
    #[derive(Serialize, Deserialize, PartialEq)]
    enum Secret {
        #[serde(skip)]
        Key,
    }

    let not_a_number = Settings { zoom: f64::NAN, ..Settings::default() };
    assert!(register_with(Serde::from(not_a_number)).unwrap_err().to_string().contains("NaN"));
    assert!(register_with(Serde::from(Secret::Key)).unwrap_err().to_string().contains("cannot be serialized"));
}

#[test]
fn a_value_stays_as_another_program_has_written_it() {
    let newer = json!({ "zoom": 2, "keys": {}, "muted": [], "theme": "dark" });
    let bytes = register_with(Serde::from(newer)).unwrap().encode();

    let older = Causal::<MvRegister<Serde<Settings>>>::decode(&bytes).unwrap();
    assert_eq!(older.values()[0].zoom, 2.0);
    assert_eq!(older.encode(), bytes);
}

#[test]
fn a_type_that_holds_itself_in_an_option_reads_back() {
    #[derive(serde::Serialize, serde::Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Chain(Option<Box<Chain>>);
    impl crdt_core::Custom for Chain {}

    let mut set = OrSet::<Chain>::new();
    set.insert(&mut Writer::random(), Chain(Some(Box::new(Chain(None)))));
    assert_eq!(Causal::decode(&set.encode()), Ok(set));
}

#[test]
fn a_wrapped_hash_set_is_sorted_within_a_struct() {
    #[derive(serde::Serialize, serde::Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Item {
        tags: Serde<HashSet<u32>>,
    }
    impl crdt_core::Custom for Item {}

    let [one, other] = [(); 2].map(|()| {
        let mut set = OrSet::<Item>::new();
        let tags = HashSet::from_iter(0..20).into();
        set.insert(&mut Writer::new(ReplicaId::from_u128(1)), Item { tags });
        set
    });
    assert_eq!(one.encode(), other.encode());
    assert_eq!(Causal::decode(&one.encode()), Ok(other));
}
