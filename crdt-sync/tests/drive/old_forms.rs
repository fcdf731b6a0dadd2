//! Lines of programs that were written for release `b7c24c6`: as they were, or as the upgrade steps of `90405b14` change them.

use std::assert_matches;
use std::time::Duration;

use crdt_core::{Causal, Dot, Fields, ReplicaId, Value, Writer};
use crdt_sync::drive::Node;
use crdt_sync::sketch::{LiveSketch, SketchKey};
use crdt_sync::{Config, MemoryStorage, ScopeId, StorageError, StorageFault};

use super::Names;

fn insertions(count: usize) -> crdt_core::Delta<Names> {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    Causal::<Names>::new().edit(&mut writer, |names| (0..count).for_each(|n| _ = names.insert(n.to_string()))).0
}

#[test]
fn the_entries_of_a_delta_know_their_number() {
    for count in [1, 500] {
        let delta = insertions(count);
        let mut entries = delta.entries();
        assert_eq!(entries.len(), count);
        entries.next();
        assert_eq!((entries.len(), entries.count()), (count - 1, count - 1));
    }
}

#[test]
fn a_sketch_follows_moves_dot_by_dot() {
    let (key, delta) = (SketchKey::new(7), insertions(3));
    let (mut sketch, mut sum) = (LiveSketch::new(key), 0u64);
    for dot in Causal::<Names>::new().moves_of(&delta).added {
        sketch.add(dot);
        sum = sum.wrapping_add(key.dot(dot));
    }
    assert_eq!((sketch.sum(), sum), (key.sum(delta.own()), key.sum(delta.own())));
    let dots: Vec<Dot> = delta.own().iter().collect();
    dots[1..].iter().for_each(|dot| sketch.remove(*dot));
    assert_eq!(sketch.sum(), key.dot(dots[0]));
}

#[test]
fn a_store_of_ones_own_makes_its_errors() {
    let unread = std::fs::read("").map_err(StorageError::Io).unwrap_err();
    assert_matches!(unread.fault(), StorageFault::Io(_));
    assert_matches!(StorageError::Corrupt("a row".into()).fault(), StorageFault::Damaged(what) if what == "a row");
    assert_matches!(StorageError::Poisoned.fault(), StorageFault::Poisoned);
    assert_matches!(StorageError::InUse.fault(), StorageFault::InUse);
    assert_matches!(StorageError::Unsupported.fault(), StorageFault::Unsupported);
}

#[test]
fn the_changed_lines_do_what_the_old_ones_did() {
    let node = Node::<Names>::open(MemoryStorage::new(), Config::new(ScopeId::named("alone"))).unwrap();
    node.edit(|names| names.insert("ada")).wait().unwrap();
    assert!(!node.spread(1, Duration::from_millis(10)).wait());
    let record = Value::Record(Fields::new(vec![("name".to_owned(), Value::Null)]).unwrap());
    assert_matches!(record, Value::Record(fields) if fields[0].0 == "name");
}

#[cfg(feature = "relay")]
#[test]
fn every_setting_of_the_relay_is_taken() {
    let mut config = crdt_sync::drive::relay::RelayConfig::parse(
        "address = '0.0.0.0:8787'\ndata = 'data'\norigins = ['https://app.example']\nothers = false\n\
         documents_max = 9\ndocuments_open_max = 8\nsockets_max = 7\n\
         [tls]\ncertificate = 'relay.pem'\nkey = 'relay.key'\n[documents.board]\ntokens = ['one']",
    )
    .unwrap();
    config.documents.get_mut("board").unwrap().tokens.push("two".to_owned());
    assert_eq!(config.documents["board"].tokens[..], ["one", "two"]);
    config.check().unwrap();
}
