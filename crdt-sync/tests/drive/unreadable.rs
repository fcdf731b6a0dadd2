//! Values of a user's type that serde does not read back.

use std::assert_matches;
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::time::Duration;

use crdt_core::types::map::LwwMap;
use crdt_core::undo::History;
use crdt_core::{Causal, Custom, Delta, GSet, Merge as _, MvRegister, OrMap, OrSet, ReplicaId, Timestamp, Writer};
use crdt_sync::drive::{Node, NodeError, blocking};
use crdt_sync::sans_io::EditError;
use crdt_sync::{Config, MemoryStorage, RedbStorage, ScopeId};
use serde::{Deserialize, Serialize};

macro_rules! elements {
    ($($(#[$attribute:meta])* $kind:ident $name:ident { $($body:tt)* })+) => {$(
        #[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        $(#[$attribute])*
        $kind $name { $($body)* }
        impl Custom for $name {}
    )+};
}

elements! {
    struct Host { name: String, #[serde(skip_serializing_if = "Vec::is_empty")] tags: Vec<String> }
    struct CorrectedHost { name: String, #[serde(default, skip_serializing_if = "Vec::is_empty")] tags: Vec<String> }
    struct Cached { name: String, #[serde(skip)] hits: u8 }
    #[serde(rename_all(serialize = "camelCase"))]
    struct Renamed { host_name: String, #[serde(rename(serialize = "p"))] port: u16 }
    #[serde(untagged)]
    enum Size { Small(u8), Large(u64) }
    enum Route { Via { first: Host, #[serde(skip_serializing_if = "String::is_empty")] note: String } }
    struct Flattened { id: u8, #[serde(flatten)] host: Host, #[serde(flatten)] rest: Renamed }
    #[serde(tag = "kind")]
    enum Tagged { Pool { hosts: Vec<Host>, #[serde(skip_serializing_if = "BTreeMap::is_empty")] notes: BTreeMap<String, u8> } }
    #[serde(rename_all(serialize = "lowercase"))]
    enum Tier { Gold, Silver }
    struct Plan {
        #[serde(skip_serializing_if = "is_silver")] tier: Tier,
        #[serde(skip_serializing_if = "Clone::clone")] is_on: bool,
    }
}

fn is_silver(tier: &Tier) -> bool {
    *tier == Tier::Silver
}

crdt_core::fields! {
    struct Fleet {
        by_name: OrMap<String, MvRegister<Host>>,
        by_host: OrMap<Host, OrSet<u8>>,
        optional: LwwMap<u8, (u8, Option<Host>)>,
    }
}

fn untagged_host() -> Host {
    Host { name: "db".into(), tags: Vec::new() }
}

fn config() -> Config {
    Config::new(ScopeId::named("hosts"))
}

fn open<S: crdt_sync::drive::Data>() -> Node<S> {
    Node::open(MemoryStorage::new(), config()).unwrap()
}

#[track_caller]
fn assert_refused<T: Custom + Send + Sync>(element: T, reason: &str) {
    let node = open::<OrSet<T>>();
    let error = node.edit(|set| set.insert(element)).wait().unwrap_err();
    assert_matches!(error, NodeError::Refused(EditError::Unreadable { .. }));
    assert!(error.to_string().contains(reason) && node.read(OrSet::is_empty), "{error}");
}

#[test]
fn an_element_that_does_not_read_back_is_refused_with_the_reason() {
    assert_refused(untagged_host(), "missing field `tags`");
    assert_refused(Renamed { host_name: "db".into(), port: 1 }, "missing field `host_name`");
    assert_refused(Cached { name: "db".into(), hits: 1 }, "reads as another value");
    assert_refused(Size::Large(1), "reads as another value");

    open::<OrSet<Size>>().edit(|set| set.insert(Size::Large(1_000))).wait().unwrap();
    assert!(std::panic::catch_unwind(|| GSet::<Host>::new().insert(untagged_host())).is_err());
    assert!(open::<OrSet<u8>>().presence::<Host>(Duration::from_hours(1)).unwrap().set(untagged_host()).is_err());
}

#[test]
fn keys_and_nested_values_are_read_back_too() {
    let node = open::<Fleet>();
    let stamp = Timestamp::new(1, 0);
    let refusals = [
        node.edit(|fleet| fleet.by_name().entry("db").write(untagged_host())).wait(),
        node.edit(|fleet| _ = fleet.by_host().entry(untagged_host()).insert(1)).wait(),
        node.edit(|fleet| fleet.optional().insert(stamp, 1, (1, Some(untagged_host())))).wait(),
    ];
    for refusal in refusals {
        assert_matches!(refusal, Err(NodeError::Refused(EditError::Unreadable { .. })));
    }
}

/// The corrected type writes the bytes that an earlier release has stored for the faulty one.
#[test]
fn a_store_with_such_a_value_opens_and_keeps_it_and_passes_it_on_and_reports_it() {
    let folder = tempfile::tempdir().unwrap();
    let store = || RedbStorage::open(folder.path().join("store")).unwrap();
    let stored = CorrectedHost { name: "db".into(), tags: Vec::new() };
    let earlier = Node::<OrSet<CorrectedHost>>::open(store(), config()).unwrap();
    earlier.edit(|hosts| hosts.insert(stored.clone())).wait().unwrap();
    earlier.close().wait().unwrap();

    let node = Node::<OrSet<Host>>::open(store(), config()).unwrap();
    assert!(node.read(|hosts| hosts.contains(&untagged_host())));
    assert_eq!(node.read_causal(Causal::mismatches).len(), 1);

    let peer = open::<OrSet<CorrectedHost>>();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let _connection = blocking::connect(&node, listener.local_addr().unwrap()).unwrap();
    let _listening = blocking::listen(&peer, listener).unwrap();
    crate::soon(|| peer.read(|hosts| hosts.contains(&stored)));
}

/// Returns a set with this element, as an earlier release has written it.
fn stored<T: Custom>(element: &T) -> Causal<OrSet<T>> {
    let mut untyped = Causal::<OrSet<crdt_core::Value>>::new();
    let value = crdt_core::values::Element::to_value(element);
    let (delta, _) = untyped.edit(&mut Writer::new(ReplicaId::from_u128(1)), |set| set.insert(value));
    assert!(Delta::<OrSet<T>>::decode(&delta.encode()).is_ok());
    Causal::decode(&untyped.encode()).unwrap()
}

#[test]
fn stored_values_with_renamed_or_nested_missing_fields_are_read() {
    let renamed = Renamed { host_name: "db".into(), port: 1 };
    assert!(stored(&renamed).contains(&renamed));
    let route = Route::Via { first: untagged_host(), note: String::new() };
    assert!(stored(&route).contains(&route));
}

#[track_caller]
fn assert_kept_and_reported<T: Custom>(element: &T) {
    let set = stored(element);
    assert!(set.contains(element), "{element:?}");
    assert_eq!(set.mismatches().len(), 1);
}

#[test]
fn stored_values_are_read_within_flattened_fields_and_tagged_enums() {
    let rest = Renamed { host_name: "db".into(), port: 7 };
    assert_kept_and_reported(&Flattened { id: 1, host: untagged_host(), rest });

    let tagged = Host { name: "web".into(), tags: vec!["eu".into()] };
    let hosts = [vec![tagged], vec![untagged_host(); 100]].concat();
    assert_kept_and_reported(&Tagged::Pool { hosts, notes: BTreeMap::new() });
}

#[test]
fn stored_values_with_a_renamed_or_omitted_variant_are_read() {
    assert_kept_and_reported(&Plan { tier: Tier::Gold, is_on: false });
    assert_kept_and_reported(&Plan { tier: Tier::Silver, is_on: true });
}

#[test]
fn no_guess_makes_an_element_of_a_value_that_the_type_cannot_have_written() {
    let mut untyped = Causal::<OrSet<crdt_core::Value>>::new();
    let value = crdt_core::values::Element::to_value(&untagged_host());
    let _ = untyped.edit(&mut Writer::new(ReplicaId::from_u128(1)), |set| set.insert(value));
    assert!(Causal::<OrSet<Flattened>>::decode(&untyped.encode()).is_err());
}

#[test]
fn an_undo_brings_back_a_stored_value_that_does_not_read_back() {
    let mut hosts = stored(&untagged_host());
    let mut writer = Writer::new(ReplicaId::from_u128(2));
    let mut history = History::new(10);
    hosts.edit(&mut writer, |root| history.record(root, |hosts| hosts.remove(&untagged_host()))).1.keep();
    assert!(hosts.is_empty());
    hosts.edit(&mut writer, |root| history.undo(root)).1.keep();
    assert!(hosts.contains(&untagged_host()));
}

#[test]
fn a_struct_skips_and_reports_such_a_value_whether_it_comes_alone_or_with_others() {
    crdt_core::fields! {
        struct CorrectedFleet {
            by_name: OrMap<String, MvRegister<CorrectedHost>>,
        }
    }

    for names in [&["db"][..], &["db", "web"]] {
        let (delta, ()) = Causal::<CorrectedFleet>::new().edit(&mut Writer::new(ReplicaId::from_u128(1)), |fleet| {
            for name in names {
                fleet.by_name().entry(*name).write(CorrectedHost { name: "db".into(), tags: Vec::new() });
            }
        });
        let mut fleet = Causal::<Fleet>::new();
        fleet.merge(Delta::decode(&delta.encode()).unwrap());
        assert!(fleet.by_name().is_empty());
        assert_eq!(fleet.mismatches().len(), names.len());
    }
}
