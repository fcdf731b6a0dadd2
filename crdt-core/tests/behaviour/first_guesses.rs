//! The standard library's collections merge, its addresses are elements, and clocks can be printed.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::Debug;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};

use crdt_core::clocks::DotSet;
use crdt_core::textbook::*;
use crdt_core::values::Element;
use crdt_core::{Custom, Value};

const EAST: ReplicaId = ReplicaId::from_u128(1);
const WEST: ReplicaId = ReplicaId::from_u128(2);

/// Merges by reference and by value. Both must give `expected`, and say whether that differs from `mine`.
#[track_caller]
fn assert_join<T: Clone + PartialEq + Debug + Merge + for<'a> Merge<&'a T>>(mine: &T, theirs: &T, expected: &T) {
    let mut by_reference = mine.clone();
    assert_eq!(by_reference.merge(theirs), mine != expected, "{mine:?} and {theirs:?}");
    assert_eq!(&by_reference, expected);

    let mut by_value = mine.clone();
    assert_eq!(by_value.merge(theirs.clone()), mine != expected, "{mine:?} and {theirs:?}");
    assert_eq!(&by_value, expected);
}

/// The positions of the ones among the three lowest bits.
fn set_of(bits: u8) -> BTreeSet<u8> {
    (0..3).filter(|bit| bits >> bit & 1 == 1).collect()
}

#[test]
fn all_small_sets_merge_to_their_union() {
    for mine in 0..8 {
        for theirs in 0..8 {
            assert_join(&set_of(mine), &set_of(theirs), &set_of(mine | theirs));

            let hashed = |bits| HashSet::<u8>::from_iter(set_of(bits));
            assert_join(&hashed(mine), &hashed(theirs), &hashed(mine | theirs));
        }
    }
}

#[test]
fn hash_maps_merge_key_by_key() {
    // Each of three keys is there if its bit is set.
    let map = |bits, value| HashMap::<u8, _>::from_iter(set_of(bits).into_iter().map(|key| (key, Max(value))));
    for mine in 0..8 {
        for theirs in 0..8 {
            let mut expected = map(mine, 1);
            expected.extend(map(theirs, 2));
            assert_join(&map(mine, 1), &map(theirs, 2), &expected);
            assert_join(&map(theirs, 2), &map(mine, 1), &expected);
        }
    }
}

#[derive(Clone, PartialEq, Debug, Merge)]
struct Named<'n, T, const N: usize>
where
    T: Copy,
{
    highest: Max<[T; N]>,
    r#type: Min<&'n str>,
    bits: Tuple,
}

#[derive(Clone, PartialEq, Debug, Merge)]
#[crdt(crate = "::crdt_core")]
struct Tuple(BTreeSet<u8>, Unit, BTreeSet<u8>);

#[derive(Clone, PartialEq, Debug, Merge)]
struct Unit;

#[test]
fn a_derived_merge_joins_every_field() {
    let named = |bits: u8| Named {
        highest: Max([bits & 1]),
        r#type: Min(if bits & 2 == 0 { "b" } else { "a" }),
        bits: Tuple(set_of(bits >> 2 & 1), Unit, set_of(bits >> 3)),
    };
    for mine in 0..16 {
        for theirs in 0..16 {
            assert_join(&named(mine), &named(theirs), &named(mine | theirs));
        }
    }
}

#[test]
fn a_derived_merge_takes_fields_that_hold_the_struct_or_merge_only_by_value() {
    #[derive(Clone, PartialEq, Debug, Merge)]
    struct Trie<V>(V, BTreeMap<u8, Trie<V>>);
    let trie = |value| Trie(Max(0), BTreeMap::from([(7, Trie(Max(value), BTreeMap::new()))]));
    assert_join(&trie(1), &trie(2), &trie(2));

    struct Flag(bool);
    impl Merge for Flag {
        fn merge(&mut self, other: Self) -> bool {
            other.0 && !std::mem::replace(&mut self.0, true)
        }
    }
    #[derive(Merge)]
    struct Holder(Flag);
    assert!(Holder(Flag(false)).merge(Holder(Flag(true))));
}

#[test]
fn all_small_maps_merge_key_by_key() {
    // Each of two keys has three bits: one says that it is there, and two are its set, which may be empty.
    const PRESENT: u8 = 0b100;
    let slots = [0, PRESENT, PRESENT | 1, PRESENT | 2, PRESENT | 3];
    let states = Vec::from_iter(slots.iter().flat_map(|first| slots.map(|second| first << 3 | second)));
    let map_of = |bits: u8| -> BTreeMap<&str, BTreeSet<u8>> {
        let present = [("first", bits >> 3), ("second", bits)].into_iter().filter(|(_, slot)| slot & PRESENT != 0);
        present.map(|(key, slot)| (key, set_of(slot & !PRESENT))).collect()
    };

    for &mine in &states {
        for &theirs in &states {
            assert_join(&map_of(mine), &map_of(theirs), &map_of(mine | theirs));
        }
    }
}

#[test]
fn clocks_print_on_one_line() {
    let version = VersionVector::from_iter([(WEST, 5), (EAST, 3)]);
    assert_eq!(format!("{version:#}"), format!("{{{EAST}: 3, {WEST}: 5}}"));
    assert_eq!(VersionVector::new().to_string(), "{}");

    let dots = DotSet::from_iter([1, 2, 4].map(|counter| Dot::new(EAST, counter).unwrap()));
    assert_eq!(dots.to_string(), format!("{{{EAST}.1..=2, {EAST}.4}}"));

    let mut clock = HybridClock::new(500);
    assert_eq!(clock.tick(1_500).to_string(), "1500ms+0");
    clock.tick(1_500);
    assert_eq!(clock.to_string(), "1500ms+1");

    let orders = [Causality::Equal, Causality::Before, Causality::After, Causality::Concurrent];
    assert_eq!(orders.map(|order| order.to_string()), ["equal", "before", "after", "concurrent"]);
}

fn set_with<T: Element>(elements: &[T]) -> Causal<OrSet<T>> {
    let mut set = OrSet::<T>::new();
    let mut writer = Writer::new(EAST);
    for element in elements {
        let _ = set.edit(&mut writer, |set| set.insert(element.clone()));
    }
    set
}

/// Checks that addresses have the bytes of their texts, and read back as elements and as keys.
#[track_caller]
fn assert_stored_as_text<T: Element + std::str::FromStr<Err: Debug>>(texts: &[&'static str]) {
    let addresses = Vec::from_iter(texts.iter().map(|text| text.parse::<T>().unwrap()));
    let set = set_with(&addresses);
    assert_eq!(set.encode(), set_with(texts).encode());
    assert_eq!(Causal::<OrSet<T>>::decode(&set.encode()), Ok(set));

    let mut map = OrMap::<T, Counter>::new();
    let _ = map.edit(&mut Writer::new(EAST), |map| addresses.iter().for_each(|key| map.entry(key.clone()).add(1)));
    assert_eq!(Causal::<OrMap<T, Counter>>::decode(&map.encode()), Ok(map));
}

#[test]
fn addresses_are_stored_as_their_texts() {
    // As addresses, 9 comes before 10. As texts, it comes after.
    assert_stored_as_text::<IpAddr>(&["9.0.0.1", "10.0.0.1", "::1", "::ffff:10.0.0.1"]);
    assert_stored_as_text::<Ipv4Addr>(&["9.0.0.1", "10.0.0.1"]);
    assert_stored_as_text::<Ipv6Addr>(&["2001:db8::1", "::"]);
    assert_stored_as_text::<SocketAddr>(&["10.0.0.1:9", "10.0.0.1:10", "[fe80::1%3]:80"]);
    assert_stored_as_text::<SocketAddrV4>(&["10.0.0.1:80"]);
    assert_stored_as_text::<SocketAddrV6>(&["[::1]:80"]);
}

#[test]
fn an_address_reads_what_a_wrapper_has_stored() {
    #[derive(serde::Serialize, serde::Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Peer(SocketAddr);
    impl Custom for Peer {}

    let address: SocketAddr = "[::1]:7000".parse().unwrap();
    assert_eq!(set_with(&[Peer(address)]).encode(), set_with(&[address]).encode());
}

#[test]
fn addresses_that_differ_only_in_their_flow_stay_apart() {
    let addresses = [0, 7].map(|flow| SocketAddr::V6(SocketAddrV6::new(Ipv6Addr::LOCALHOST, 80, flow, 0)));
    let copy = Causal::<OrSet<SocketAddr>>::decode(&set_with(&addresses).encode()).unwrap();
    assert!(addresses.iter().all(|address| copy.contains(address)));
}

#[test]
fn an_address_has_one_value() {
    assert_eq!(IpAddr::from_value(Value::from("::1")), Some(IpAddr::V6(Ipv6Addr::LOCALHOST)));
    assert_eq!(IpAddr::from_value(Value::from("0:0::1")), None);
    assert_eq!(IpAddr::from_value(Value::from("localhost")), None);
    assert_eq!(SocketAddr::from_value(Value::List(vec!["[::1]:80".into(), 0.into()])), None);
}

#[test]
fn a_struct_reads_an_address_that_another_program_has_spelled_differently() {
    fields! { struct Written { peers: OrSet<String> } }
    fields! { struct Typed { peers: OrSet<IpAddr> } }

    let mut written = Causal::<Written>::new();
    let _ = written.edit(&mut Writer::new(EAST), |data| ["0:0::1", "no address"].map(|text| data.peers().insert(text)));

    let typed = Causal::<Typed>::decode(&written.encode()).unwrap();
    assert_eq!(Vec::from_iter(typed.peers().iter()), [&IpAddr::V6(Ipv6Addr::LOCALHOST)]);
    assert_eq!(typed.encode(), written.encode());
}

#[test]
fn a_uuid_is_an_element() {
    let set = set_with(&[uuid::Uuid::from_u128(7)]);
    assert_eq!(Causal::decode(&set.encode()), Ok(set));
}
