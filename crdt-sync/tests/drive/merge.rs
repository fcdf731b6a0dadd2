//! A node merges states and deltas that were made without one.

use std::assert_matches;
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::internal::Checked;
use crdt_core::types::Red;
use crdt_core::{Causal, Counter, Delta, Document, OrSet, ReplicaId, Writer};
use crdt_sync::drive::{Error, ErrorKind, Node, blocking};
use crdt_sync::sans_io::{EditError, ParcelError};
use crdt_sync::{Config, Limits, MemoryStorage, Voters};

use super::commits::voters_of;
use super::{Names, config, digest, node, soon};

fn writer(id: u128) -> Writer {
    Writer::new(ReplicaId::from_u128(id))
}

fn insert(state: &mut Causal<Names>, writer: &mut Writer, name: &str) -> Delta<Names> {
    state.edit(writer, |names| names.insert(name)).0
}

fn refusal(merged: Result<bool, Error>) -> ParcelError {
    merged.unwrap_err().downcast_ref::<ParcelError>().unwrap().clone()
}

/// The bytes of a page's `deltaSince`.
fn of_page(state: &Causal<Names>, scope: [u8; 16], since: &DotSet) -> Vec<u8> {
    let label = [&scope[..], &Delta::<Document>::retiring(since.clone(), DotSet::new()).encode()].concat();
    Checked { label: &label, content: &state.delta_since(since).encode() }.encode()
}

#[test]
fn each_form_is_merged_once_and_reaches_a_peer() {
    let (here, peer) = (node(), node());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let _connection = blocking::connect(&peer, listener.local_addr().unwrap()).unwrap();
    let _listening = blocking::listen(&here, listener).unwrap();
    let scope = config().scope.to_bytes();
    let mut state = Causal::<Names>::new();
    let mut me = writer(1);

    for form in 0..10 {
        let before = state.seen().clone();
        let (delta, _) = state.edit(&mut me, |names| {
            names.remove(&format!("{}", form - 2));
            names.insert(format!("{form}"))
        });
        let merge = || match form {
            0 => here.merge(state.clone()),
            1 => here.merge(&state),
            2 => here.merge(delta.clone()),
            3 => here.merge(&delta),
            4 => here.merge(state.encode()),
            5 => here.merge(state.encode_checked()),
            6 => here.merge(delta.encode()),
            7 => here.merge(delta.encode_checked()),
            8 => here.merge(Checked { label: &scope, content: &state.encode() }.encode()),
            _ => here.merge(of_page(&state, scope, &before)),
        };
        assert!(merge().wait().unwrap(), "form {form} is new");
        assert!(!merge().wait().unwrap(), "form {form} is repeated");
        soon(|| digest(&peer) == state.content_digest());
    }

    // Later edits of the node build on the merged ones.
    here.edit(|names| names.remove("9")).wait().unwrap();
    soon(|| !peer.read(|names| names.contains("9")));
    assert!(here.import(&state.encode()).unwrap().wait().unwrap().is_empty());
}

#[test]
fn a_merge_is_in_the_store_when_it_resolves() {
    let node = node();
    let (go, wait) = std::sync::mpsc::channel::<()>();
    node.with_store(move |_| wait.recv().unwrap());
    let merged = node.merge(insert(&mut Causal::new(), &mut writer(1), "tea"));
    let waiter = std::thread::spawn(move || merged.wait().unwrap());
    std::thread::sleep(Duration::from_millis(100));
    assert!(!waiter.is_finished());

    go.send(()).unwrap();
    assert!(waiter.join().unwrap());
    let (told, rows) = std::sync::mpsc::channel();
    node.with_store(move |store| told.send(store.load().unwrap().rows.len()).unwrap());
    assert_eq!(rows.recv(), Ok(1));
}

#[test]
fn a_delta_is_refused_until_what_it_builds_on_is_here() {
    let mut state = Causal::<Names>::new();
    let mut ada = writer(1);
    let first = insert(&mut state, &mut ada, "milk");
    let second = insert(&mut state, &mut ada, "tea");
    let (removal, _) = state.edit(&mut writer(2), |names| names.remove("milk"));
    let before = state.seen().clone();
    let _ = insert(&mut state, &mut writer(3), "eggs");
    let labelled = of_page(&state, config().scope.to_bytes(), &before);

    let node = node();
    let early = [second.encode(), removal.encode(), labelled];
    for bytes in &early {
        assert_matches!(refusal(node.merge(bytes).wait()), ParcelError::Early(dot) if first.own().contains(dot));
    }
    assert!(node.received().is_empty());

    node.merge(first).wait().unwrap();
    for bytes in &early {
        assert!(node.merge(bytes).wait().unwrap());
    }
    assert_eq!(digest(&node), state.content_digest());
}

#[test]
fn edits_under_the_id_of_the_node_are_kept_or_refused() {
    let node = node();
    let id = node.id();
    node.edit(|names| names.insert("own")).wait().unwrap();
    node.export_all().unwrap().wait().unwrap();

    let clashing = insert(&mut Causal::new(), &mut Writer::new(id), "other");
    assert_matches!(refusal(node.merge(clashing).wait()), ParcelError::Clash(dot) if dot.replica() == id);

    let mut later = node.read_causal(Causal::clone);
    let _ = insert(&mut later, &mut Writer::resume(id, 1), "later");
    assert!(node.merge(later).wait().unwrap());
    assert_ne!(node.id(), id);
    node.edit(|names| names.insert("last")).wait().unwrap();
    assert_eq!(node.read(|names| Vec::from_iter(names.iter().cloned())), ["last", "later", "own"]);
}

#[test]
fn what_a_page_of_the_last_release_has_saved_is_merged() {
    use base64::Engine as _;

    let saved: serde_json::Value =
        serde_json::from_str(include_str!("../../../crdt-wasm/npm/test/releases/90405b1/bytes.json")).unwrap();
    let [half, since, whole] = ["half", "since", "whole"]
        .map(|name| base64::prelude::BASE64_STANDARD.decode(saved[name].as_str().unwrap()).unwrap());
    let node = Node::<Document>::open(MemoryStorage::new(), Config::new(crdt_sync::ScopeId::named("sample"))).unwrap();

    assert_matches!(refusal(node.merge(&since).wait()), ParcelError::Early(_));
    assert!(node.merge(half).wait().unwrap());
    assert!(node.merge(since).wait().unwrap());
    assert!(!node.merge(&whole).wait().unwrap());
    assert_eq!(node.read_causal(Causal::encode), whole[17..]);
}

#[test]
fn unfit_bytes_change_nothing() {
    let limits =
        Limits { frame_bytes_max: 64 << 10, record_bytes_max: 16 << 10, flush_bytes: 4_000, ..Limits::default() };
    let node = Node::<Names>::open(MemoryStorage::new(), Config { limits, ..config() }).unwrap();
    let mut state = Causal::<Names>::new();
    let mut damaged = insert(&mut state, &mut writer(1), "tea").encode_checked();
    damaged[8] ^= 1;
    let other_type = Causal::<Counter>::new().edit(&mut writer(1), |count| count.add(1)).0.encode();
    for bytes in [damaged, other_type, b"a letter".to_vec(), Vec::new()] {
        assert_matches!(refusal(node.merge(bytes).wait()), ParcelError::Undecodable(_));
    }

    let other_scope = of_page(&state, [9; 16], &DotSet::new());
    assert_eq!(refusal(node.merge(other_scope).wait()), ParcelError::OtherScope);
    let large = insert(&mut Causal::new(), &mut writer(1), &"x".repeat(100_000));
    assert_eq!(refusal(node.merge(large).wait()), ParcelError::Refused(EditError::TooLarge));
    assert!(node.received().is_empty());

    node.clone().close().wait().unwrap();
    assert_eq!(node.merge(state).wait().unwrap_err().kind(), ErrorKind::Closed);
}

#[test]
fn only_commits_change_red_data_and_only_servers_bring_them() {
    type Seats = Red<OrSet<String>>;
    let (voters, _services, _links) = voters_of::<Seats>();
    voters[0].commit(Duration::from_mins(1), |seats| Ok::<_, String>(seats.insert("ada"))).wait().unwrap();
    let saved = voters[0].read_causal(Causal::encode);
    assert!(!voters[0].merge(&saved).wait().unwrap());

    let with_voters = Config { voters: Some(Voters::new([voters[0].id()]).unwrap()), ..config() };
    let unlinked = Node::<Seats>::open(MemoryStorage::new(), with_voters).unwrap();
    assert_eq!(refusal(unlinked.merge(&saved).wait()), ParcelError::Reserved);

    let reader = Node::<Seats>::open(MemoryStorage::new(), config()).unwrap();
    assert!(reader.merge(&saved).wait().unwrap());

    // A program with another type does not know what is red.
    let mut plain = Causal::<Names>::decode(&saved).unwrap();
    let (removal, _) = plain.edit(&mut writer(1), |names| names.remove("ada"));
    let insertion = insert(&mut plain, &mut writer(2), "eve");
    for delta in [removal, insertion] {
        assert_eq!(refusal(reader.merge(delta.encode()).wait()), ParcelError::Refused(EditError::Red));
    }
    assert!(reader.read(|seats| seats.contains("ada") && seats.len() == 1));
}
