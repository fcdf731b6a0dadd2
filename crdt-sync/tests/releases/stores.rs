//! Stores, backups and the folder of a relay, on every path that reads them.

use std::assert_matches;
use std::fs;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::decode;
use crdt_core::{Causal, Document, ReplicaId};
use crdt_sync::drive::{Node, websocket};
use crdt_sync::internal::Record;
use crdt_sync::relay::Relay;
use crdt_sync::sans_io::LinkKind;
use crdt_sync::store::{Batch, LogRecord, Meta, Storage, StorageFault};
use crdt_sync::{MemoryStorage, RedbStorage};

use super::common::{NOW, Stored, config, id};
use super::samples::{Samples, replaced, until};

fn assert_whole_and_sent(samples: &Samples, store: impl Storage + 'static) -> Stored {
    let (mut here, mut peer) = (Stored::open(store, config(), 30), samples.peer());
    assert_eq!(*here.replica.state(), samples.state("state"));
    assert!(here.replica.health(NOW).unshared > 0, "whatever its id is now");
    here.replica.edit(NOW, |document| document.flag("upgraded").enable()).unwrap();
    here.link(&mut peer, LinkKind::Stream);
    assert_eq!(peer.replica.state(), here.replica.state());
    here
}

#[test]
fn a_store_opens_whole_and_sends_its_unsent_edits() {
    for samples in Samples::all() {
        RedbStorage::restore(samples.path("backup"), samples.path("restored")).unwrap();
        for path in
            [samples.in_place("store"), samples.in_place("killed"), samples.path("backup"), samples.path("restored")]
        {
            let state = assert_whole_and_sent(&samples, RedbStorage::open(&path).unwrap()).replica.state().clone();
            RedbStorage::check(&path).unwrap();
            assert_eq!(RedbStorage::open(&path).unwrap().load().unwrap().state(0), Ok(state));
        }
    }
}

#[test]
fn looking_checking_and_a_needless_rescue_change_nothing() {
    for samples in Samples::all() {
        for name in ["store", "killed", "backup"] {
            let (path, before) = (samples.path(name), samples.bytes(name));
            let loaded = RedbStorage::look(&path).unwrap();
            assert_eq!(loaded.state(0), Ok(samples.state("state")));
            assert_eq!((loaded.retired, loaded.staged.len()), (vec![(id(9), 0)], 1));
            assert_eq!(loaded.log.len(), samples.list("own.log").len());
            RedbStorage::check(&path).unwrap();
            assert_eq!(RedbStorage::rescue(&path).unwrap(), None);
            assert!(samples.bytes(name) == before);
        }
    }
}

#[test]
fn a_marker_keeps_the_id_and_shows_a_copied_or_missing_store() {
    for samples in Samples::all() {
        let mut here = Stored::open(RedbStorage::open(samples.in_place("store")).unwrap(), config(), 30).replica;
        here.take_former_id(NOW);
        assert_eq!(here.id(), id(1));
        // A new file may get the inode that the marker names, but two can't.
        fs::copy(samples.in_place("killed").with_extension("marker"), samples.path("backup.marker")).unwrap();
        assert!(RedbStorage::look(samples.path("backup")).unwrap().marker.is_none() || cfg!(not(unix)));
        fs::remove_file(samples.path("killed")).unwrap();
        assert_matches!(RedbStorage::open(samples.path("killed")).unwrap_err().fault(), StorageFault::Missing { .. });
    }
}

#[test]
fn a_damaged_store_is_refused_and_its_other_entries_are_salvaged() {
    for samples in Samples::all() {
        let path = samples.path("store");
        let row = samples.list("own.rows").into_iter().find(|row| row.ends_with(b"Oslo")).unwrap().split_off(24);
        fs::write(&path, replaced(&samples.bytes("store"), &row, &replaced(&row, b"Oslo", b"Oslb"))).unwrap();
        for refused in [RedbStorage::look(&path).err(), RedbStorage::open(&path).err()] {
            assert_matches!(refused.unwrap().fault(), StorageFault::Damaged(_));
        }
        let rescued = RedbStorage::rescue(&path).unwrap().unwrap();
        let added = RedbStorage::salvage::<Document>(&path, rescued.set_aside).unwrap();
        assert_eq!(added as usize, samples.state("state").live_len() - 1);
        let state = RedbStorage::look(&path).unwrap().state::<Document>(0).unwrap();
        assert!(state.register("draft").is_some() && state.record("address").is_none());
    }
}

#[test]
fn the_bytes_in_a_storage_of_ones_own_are_read() {
    for samples in Samples::all() {
        let row = |item: Vec<u8>| {
            let (replica, counter) = (item[..16].try_into().unwrap(), item[16..24].try_into().unwrap());
            (Dot::new(ReplicaId::from_bytes(replica), u64::from_be_bytes(counter)).unwrap(), item[24..].to_vec())
        };
        let record = |bytes: Vec<u8>| {
            let record = Record::<Document>::decode(&bytes).unwrap();
            assert_eq!(record.encode(), bytes, "under another hash, it would pass for another edit");
            LogRecord { own: record.own, logged_ms: NOW.wall.0, bytes }
        };
        let [seen, received, frontier] = [0, 1, 2].map(|at| decode::<DotSet>(&samples.list("own.dots")[at]).unwrap());
        let meta = Meta::decode(&samples.bytes("own.meta")).unwrap();
        assert_eq!((meta.replica, meta.last, meta.clean), (id(1), received.last(id(1)), true));
        assert!(meta.acked.iter().any(|(peer, _)| *peer == id(2)));
        let put = samples.list("own.rows").into_iter().map(row).collect();
        let log_put = samples.list("own.log").into_iter().map(record).collect();
        let batch =
            Batch { put, log_put, seen, received, frontier: Some(frontier), meta: Some(meta), ..Batch::default() };
        let mut store = MemoryStorage::new();
        store.commit(&[batch]).unwrap();
        assert_whole_and_sent(&samples, store);
    }
}

#[tokio::test]
async fn the_folder_of_a_relay_is_exported_and_served_whole() {
    for samples in Samples::all() {
        let (state, kept) = (samples.state("state"), samples.relay().kept().unwrap().remove(0));
        kept.check().unwrap();
        assert_eq!(kept.export_with_hidden().unwrap(), state.encode_checked());
        let (relay, listener) =
            (Relay::new(samples.relay()).unwrap(), tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap());
        let client = Node::<Document>::open(MemoryStorage::new(), config()).unwrap();
        let _services =
            [websocket::connect(&client, listener.local_addr().unwrap().to_string()), relay.serve(listener)];
        until(|| client.read_causal(|here| *here == state)).await;
        client.edit(|document| document.flag("upgraded").enable()).await.unwrap();
        assert!(client.spread(1, super::logs::LONG).await);
        relay.close().await.unwrap();
        assert_eq!(kept.export_with_hidden().unwrap(), client.read_causal(Causal::encode_checked));
    }
}

#[tokio::test]
async fn the_snapshot_of_a_relay_opens_whole_and_takes_new_edits() {
    for samples in Samples::since_fifth() {
        let mut config = samples.relay();
        config.data = samples.path("relay-snapshot");
        let kept = config.kept().unwrap().remove(0);
        kept.check().unwrap();
        let exported = Causal::<Document>::decode(&kept.export_with_hidden().unwrap()).unwrap();
        assert_eq!(exported.encode(), samples.bytes("snapshot.state"));

        let relay = Relay::new(config).unwrap();
        let guest = relay.document(super::common::NAME).await.unwrap();
        guest.node().edit(|document| document.text("body").push("b")).await.unwrap();
        relay.close().await.unwrap();
        let stored = Causal::<Document>::decode(&kept.export().unwrap()).unwrap();
        assert_eq!(stored.text("body").unwrap().to_string(), "a".repeat(300) + "b");
    }
}
