//! Stores, backups, parcels and frames.

use std::fs;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{Causal, Document, Writer};
use crdt_sync::sans_io::LinkKind;
use crdt_sync::store::{Batch, Stage};
use crdt_sync::{MemoryStorage, RedbStorage};

use crate::common::{LINK, LINKS, NOW, Stored, config, id};
use crate::{data, save, save_list};

/// Ada and Ben edit together. Then Ada edits offline.
pub(crate) fn write() {
    let (mut ada, mut ben) = (Stored::open(RedbStorage::open("store").unwrap(), config(), 1), Stored::empty(2));
    ada.link(&mut ben, LinkKind::Stream);
    ada.replica.edit(NOW, data::every_kind).unwrap();
    ben.replica.edit(NOW, |document| document.register("owner").write("ben")).unwrap();
    ada.replica.retire(id(9), NOW).unwrap();
    ada.exchange(&mut ben);
    ada.replica.peer_down(LINK, NOW);
    ada.replica.edit(NOW, data::unsent).unwrap();
    ada.settle();
    save("state", ada.replica.state().encode());
    parcels(&mut ada, &mut ben);
    stores(ada);
    LINKS.into_iter().for_each(|(name, kind)| frames(name, kind));
}

fn parcels(ada: &mut Stored, ben: &mut Stored) {
    save("peer.parcel", ben.replica.export_all(NOW).unwrap().0);
    let (request, _) = ben.replica.export_request(NOW).unwrap();
    save("request.parcel", &request);
    // An export counts as sending, so others make the answers.
    let mut holder = logless(ada.replica.state());
    save("set.parcel", holder.replica.export(&request, NOW).unwrap().0);
    save("whole.parcel", holder.replica.export_all(NOW).unwrap().0);

    // Records are chosen where little is new in much data.
    let (mut logged, mut reader) = (Stored::empty(1), Stored::empty(3));
    logged.replica.edit(NOW, |document| (0..4_000_u64).for_each(|n| _ = document.set("many").insert(n))).unwrap();
    logged.settle();
    logged
        .replica
        .edit(NOW, |document| (0..2_000).for_each(|n| _ = document.set("many").remove(&crdt_core::Value::Int(2 * n))))
        .unwrap();
    let (base, _) = logged.replica.export_all(NOW).unwrap();
    reader.replica.import(&base, NOW).unwrap();
    logged.replica.edit(NOW, |document| document.flag("logged").enable()).unwrap();
    let (request, _) = reader.replica.export_request(NOW).unwrap();
    save_list("log.parcels", [base, logged.replica.export(&request, NOW).unwrap().0]);

    save("wide.parcel", logless(&data::wide()).replica.export_all(NOW).unwrap().0);
}

fn logless(state: &Causal<Document>) -> Stored {
    let mut config = config();
    (config.limits.log_bytes_max, config.limits.whole_bytes_max) = (0, 0);
    let mut holder = Stored::open(MemoryStorage::new(), config, 4);
    assert!(holder.replica.merge_outside(&state.to_delta(), &DotSet::new(), NOW).unwrap());
    holder
}

fn stores(mut ada: Stored) {
    let (entry, ()) =
        Causal::<Document>::new().edit(&mut Writer::new(id(8)), |document| document.flag("staged").enable());
    let stage = Some(Stage::Put(vec![(Dot::new(id(8), 1).unwrap(), entry.encode())]));
    ada.store.commit(&[Batch { stage, ..Batch::default() }]).unwrap();
    ada.store.snapshot().unwrap().save("backup".as_ref()).unwrap();
    // The files of an open store are what a kill leaves.
    fs::copy("store", "killed").unwrap();
    fs::copy("store.marker", "killed.marker").unwrap();
    ada.replica.close(NOW);
    ada.settle();

    // What an application's own `Storage` holds.
    let loaded = ada.store.load().unwrap();
    let row = |(dot, row): &(Dot, Vec<u8>)| [&dot.replica().to_bytes()[..], &dot.counter().to_be_bytes(), row].concat();
    save("own.meta", loaded.meta.unwrap().encode());
    save_list("own.rows", loaded.rows.iter().map(row));
    save_list("own.dots", [&loaded.seen, &loaded.received, &loaded.frontier].map(crdt_core::codec::Canonical::encode));
    save_list("own.log", ada.store.records(&loaded.received, 1 << 20).unwrap().into_iter().map(|record| record.bytes));
}

fn frames(name: &str, kind: LinkKind) {
    let (mut ada, mut ben) = (Stored::empty(1), Stored::empty(2));
    let mut frames = ada.link(&mut ben, kind);
    for edit in [data::every_kind, data::unsent] {
        ada.replica.edit(NOW, edit).unwrap();
        frames.extend(ada.exchange(&mut ben));
    }
    save_list(&format!("{name}.frames"), frames);
}
