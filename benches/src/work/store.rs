//! What it costs to verify a whole store when it is opened. The file is in the system's cache.

use crate::row::Row;
use crate::workload::names;
use crate::{Job, Who};
use crdt_core::OrSet;
use crdt_sync::drive::Node;
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, RedbStorage, ScopeId};
use std::path::PathBuf;

const ENTRIES: usize = 100_000;

static VERIFY: Row =
    Row::time("store/verify", "read a store of 10⁵ strings and verify its pages, rows and sum, per entry");
static OPEN: Row = Row::time("store/open", "the same, and build the state from the rows");

pub fn jobs() -> Vec<Job> {
    let load = |file: &File| RedbStorage::open(&file.0).and_then(|mut store| store.load()).expect("an intact store");
    let open = move |file: &File, (): &mut ()| load(file).state::<OrSet<String>>(0).expect("its own rows");
    vec![
        Job::time(&VERIFY, Who::Ours, ENTRIES, File::filled, |_| (), move |file, ()| load(file)),
        Job::time(&OPEN, Who::Ours, ENTRIES, File::filled, |_| (), open),
    ]
}

/// A store that is deleted when it is dropped.
struct File(PathBuf);

impl File {
    fn filled() -> Self {
        let path = std::env::temp_dir().join(format!("crdt-store-{}.redb", std::process::id()));
        let store = RedbStorage::open(&path).expect("a new store");
        let node = Node::<OrSet<String>>::open(store, Config::new(ScopeId::named("store"))).expect("a new replica");
        for names in names(1, ENTRIES).chunks(1_000) {
            let edit = node.edit(|set| names.iter().for_each(|name| _ = set.insert(name.clone())));
            edit.wait().expect("room on the disk");
        }
        node.close().wait().expect("room on the disk");
        Self(path)
    }
}

impl Drop for File {
    fn drop(&mut self) {
        let _ = RedbStorage::delete(&self.0);
    }
}
