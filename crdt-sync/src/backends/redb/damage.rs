//! Pages that are overwritten, and bits that flip: a store is refused, or opens with all that was in it. One that opened
//! with rows missing would pass them for removed, and every peer would remove them, too.

#![allow(clippy::print_stdout, reason = "what was reached is part of the result")]

use std::path::Path;

use crdt_core::ReplicaId;
use crdt_core::clocks::Dot;

use super::RedbStorage;
use super::crash::{Disk, made, open};
use crate::persistence::{Batch, Loaded, LogRecord, Meta, Storage};
use crate::primitives::{Own, ScopeId, StorageError};

const PAGE: usize = 4_096;

/// So many entries that every table but the small one has several pages.
const ENTRIES: u64 = 600;

fn dot(counter: u64) -> Dot {
    Dot::new(ReplicaId::from_u128(1), counter).unwrap()
}

/// One entry and its record; every third one before it is removed.
fn batch(counter: u64) -> Batch {
    let own = Own { replica: dot(1).replica(), first: counter, last: counter };
    let bytes = format!("entry {counter}, as long as a short line").into_bytes();
    let dots = own.to_dot_set();
    Batch {
        put: vec![(dot(counter), bytes.clone())],
        remove: if counter.is_multiple_of(3) { vec![dot(counter - 1)] } else { Vec::new() },
        seen: dots.clone(),
        received: dots.clone(),
        frontier: Some(dots),
        feed: [(counter % 200, Some(bytes.clone()))].into(),
        log_put: vec![LogRecord { own, logged_ms: counter, bytes }],
        ..Batch::default()
    }
}

/// Writes a store in several commits, and returns the bytes of its file with what it loads. Unless `closed`, the bytes
/// are taken while it is open, as a killed process leaves them.
fn written(marker: &Path, closed: bool) -> (Vec<u8>, Loaded) {
    let disk = Disk::new(made(), None);
    let mut store = open(&disk, marker).unwrap();
    let meta = Meta {
        scope: ScopeId::from_bytes([1; 16]),
        replica: dot(1).replica(),
        last: ENTRIES,
        time_hi: 0,
        clean: true,
        marker: 7,
        acked: Vec::new(),
        stable: crdt_core::clocks::DotSet::new(),
        former: None,
        lent: Vec::new(),
        unshown: Default::default(),
        openings: Vec::new(),
        heard: Vec::new(),
    };

    store.commit(&[Batch { meta: Some(meta), ..Batch::default() }]).unwrap();
    let all: Vec<Batch> = (1..=ENTRIES).map(batch).collect();
    all.chunks(100).for_each(|some| store.commit(some).unwrap());
    let loaded = store.load().unwrap();
    let killed = disk.bytes();
    drop(store);
    (if closed { disk.bytes() } else { killed }, loaded)
}

fn opened(bytes: Vec<u8>, marker: &Path) -> Result<(RedbStorage, Loaded), StorageError> {
    let mut store = open(&Disk::new(bytes, None), marker)?;
    let loaded = store.load()?;
    Ok((store, loaded))
}

/// Opens each damaged copy of a store that `damages` makes from its bytes, each with a description. Asserts that none
/// loses data silently. Returns how many were refused or reported a lost commit, and how many loaded intact.
fn refused_or_whole(closed: bool, damages: impl Fn(&[u8]) -> Vec<(String, Vec<u8>)>) -> (usize, usize) {
    let folder = tempfile::tempdir().unwrap();
    let marker = folder.path().join("marker");
    let (bytes, whole) = written(&marker, closed);
    let mut refused = 0;
    let mut unharmed = 0;
    for (story, bytes) in damages(&bytes) {
        match opened(bytes, &marker) {
            Err(error) => {
                assert!(error.to_string().contains(marker.to_str().unwrap()), "{story}: {error}");
                refused += 1;
            }
            Ok((_, loaded)) if loaded == whole => unharmed += 1,
            // Only the newest commit of a store that was killed may be given up for the one before, and that is told.
            Ok((_, loaded)) => {
                assert!(!closed && loaded.marker.is_none(), "{story}: something is missing");
                assert_eq!(loaded.commits_missing, 1, "{story}");
                refused += 1;
            }
        }
    }

    println!("closed: {closed}; {refused} refused or told, {unharmed} unharmed");
    (refused, unharmed)
}

#[test]
#[ignore = "slow"]
fn a_page_overwritten_by_another_never_hides_an_entry() {
    for closed in [true, false] {
        let (refused, _) = refused_or_whole(closed, |bytes| {
            let pages = bytes.len() / PAGE;
            let overwrite = |at: usize, by: usize| {
                let mut bytes = bytes.to_vec();
                bytes.copy_within(by * PAGE..(by + 1) * PAGE, at * PAGE);
                (format!("page {at} of {pages} is page {by}"), bytes)
            };
            (0..pages).flat_map(|at| [1, 3, 10].map(|step| overwrite(at, (at + step) % pages))).collect()
        });
        assert!(refused > 60, "only {refused} did any harm");
    }
}

#[test]
#[ignore = "slow"]
fn a_flipped_bit_never_changes_an_entry() {
    for closed in [true, false] {
        let (refused, _) = refused_or_whole(closed, |bytes| {
            let mut draw = 0x9e37_79b9_7f4a_7c15_u64;
            let flip = |_| {
                draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let bit = (draw >> 20) as usize % (8 * bytes.len());
                let mut bytes = bytes.to_vec();
                bytes[bit / 8] ^= 1 << (bit % 8);
                (format!("bit {bit}"), bytes)
            };
            (0..400).map(flip).collect()
        });
        assert!(refused > 60, "only {refused} did any harm");
    }
}

/// The checksums of pages say nothing of what was written over a page that was damaged before.
#[test]
fn rows_that_were_lost_before_the_last_commit_are_missed_all_the_same() {
    use redb::{Database, ReadableDatabase as _};
    let folder = tempfile::tempdir().unwrap();
    let marker = folder.path().join("marker");
    let (bytes, _) = written(&marker, true);
    for (table, fits) in [(super::tables::ROWS, false), (super::tables::LOG, true)] {
        let disk = Disk::new(bytes.clone(), None);
        let database = Database::builder().create_with_backend(disk.clone()).unwrap();
        let write = database.begin_write().unwrap();
        write.open_table(table).unwrap().remove(&super::key::key_of(dot(1))).unwrap();
        write.commit().unwrap();
        drop(database.begin_read());
        drop(database);

        let outcome = opened(disk.bytes(), &marker);
        assert_eq!(outcome.is_ok(), fits);
        match outcome {
            Err(error) => assert!(error.to_string().contains("rows were written"), "{error}"),
            // The log is read only when somebody asks for a record.
            Ok((store, _)) => {
                let error = store.records(&std::iter::once(dot(1)).collect(), 1_000).unwrap_err();
                assert!(error.to_string().contains("is missing"), "{error}");
            }
        }
    }
}

/// A consumer would never get that change, and nobody would tell it.
#[test]
fn a_lost_or_changed_row_of_the_feed_is_damage() {
    let folder = tempfile::tempdir().unwrap();
    let marker = folder.path().join("marker");
    let (bytes, _) = written(&marker, true);
    for (row, reason) in [(None, "rows were written"), (Some(&b"other"[..]), "not as they were written")] {
        let disk = Disk::new(bytes.clone(), None);
        let database = redb::Database::builder().create_with_backend(disk.clone()).unwrap();
        let write = database.begin_write().unwrap();
        let mut feed = write.open_table(super::tables::FEED).unwrap();
        match row {
            Some(row) => feed.insert(199, row).unwrap(),
            None => feed.remove(199).unwrap(),
        };
        drop(feed);
        write.commit().unwrap();
        drop(database);
        let error = opened(disk.bytes(), &marker).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}
