//! Stores that release `b7c24c6` wrote, and migrations of them that are interrupted.

use core::assert_matches;

use super::*;
use crate::backends::redb::crash::{Disk, Kept, open};
use crate::backends::redb::{checking, look};
use crate::persistence::{Loaded, Storage as _};

fn sample(name: &str) -> Vec<u8> {
    let packed = std::fs::read(format!("tests/releases/b7c24c6/{name}.z")).unwrap();
    miniz_oxide::inflate::decompress_to_vec_zlib(&packed).unwrap()
}

fn database(bytes: Vec<u8>) -> Database {
    checking().create_with_backend(Disk::new(bytes, None)).unwrap()
}

/// How many of the two transactions a store has behind it, and what it holds.
fn found(database: &Database) -> (usize, Loaded) {
    let read = database.begin_read().unwrap();
    let format = Format::of(&read).unwrap().unwrap();
    let has_copy = look::table(&read, COPY).unwrap().is_some();
    (2 * usize::from(format == Format::Current) + usize::from(has_copy), content(&read, ROWS, format).unwrap().0)
}

fn remove_a_row(database: &Database, table: TableDefinition<'_, &'static Key, &'static [u8]>) {
    let write = database.begin_write().unwrap();
    write.open_table(table).unwrap().pop_first().unwrap();
    write.commit().unwrap();
}

#[test]
#[ignore = "slow"]
fn a_kill_or_a_full_disk_at_any_write_or_flush_loses_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let marker = folder.path().join("marker");
    let opened = |disk: &Disk| {
        let mut store = open(disk, &marker).unwrap();
        let loaded = store.load().unwrap();
        (store.records(&loaded.received, usize::MAX).unwrap(), loaded)
    };
    for bytes in ["store", "killed"].map(sample) {
        let (_, original) = found(&database(bytes.clone()));
        let calm = Disk::new(bytes.clone(), None);
        let whole = opened(&calm);
        let mut reached = [0; 3];
        for at in 1..=calm.operations() {
            let killed = Disk::new(bytes.clone(), Some(at));
            let full = Disk::full_at(bytes.clone(), at);
            for error in [&killed, &full].into_iter().filter_map(|disk| open(disk, &marker).err()) {
                assert_matches!(error.fault(), StorageFault::Io(_) | StorageFault::Poisoned, "at {at}: {error}");
            }
            let disks = [Kept::Nothing, Kept::Everything, Kept::Some(at * 7_919)].map(|kept| killed.restarted(kept));
            for disk in disks.into_iter().chain([Disk::new(full.bytes(), None)]) {
                let (step, content) = found(&database(disk.bytes()));
                assert!(content == original && opened(&disk) == whole, "at {at}");
                reached[step] += 1;
            }
        }

        eprintln!("{} writes and flushes; stopped before, between and after: {reached:?}", calm.operations());
        assert!(!reached.contains(&0));
    }
}

#[test]
fn a_copy_that_differs_is_not_taken() {
    let database = database(sample("store"));
    copy(&database).unwrap();
    remove_a_row(&database, COPY);
    assert_matches!(verify(&database), Err(Failure(StorageFault::Io(_))));
}

#[test]
fn what_the_earlier_release_removes_after_an_interrupted_migration_stays_removed() {
    let database = database(sample("store"));
    copy(&database).unwrap();
    remove_a_row(&database, ROWS);
    let (_, before) = found(&database);
    migrate(&database, 1).unwrap();
    assert!(found(&database) == (2, before));
}
