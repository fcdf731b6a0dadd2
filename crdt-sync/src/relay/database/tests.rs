//! The store against a model, and after crashes, damage and restores.

mod snapshots;

use std::assert_matches;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use quickcheck::{Arbitrary as _, Gen};
use rusqlite::Connection;

use super::entry::Entry;
use super::files::Files;
use super::repository::{Repository, Store};
use super::sqlite::file;
use super::sqlite::tables::Tables;
use super::{Trust, wait};
use crate::backends::redb::RedbStorage;
use crate::backends::redb::tests::{AnyBatch, meta};
use crate::drive::core::disk::Store as _;
use crate::persistence::{Batch, Loaded, LogRecord, MemoryStorage, Storage};
use crate::primitives::{Own, ScopeId, StorageError, StorageFault};
use crate::relay::config::RelayConfig;
use crate::relay::database::files::forget_memo;

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn repository(&self) -> Arc<Repository> {
        Arc::new(Repository::new(self.0.path().to_owned(), 1_000).unwrap())
    }

    fn config(&self) -> RelayConfig {
        RelayConfig { data: self.0.path().to_owned(), ..RelayConfig::default() }
    }

    fn file(&self) -> PathBuf {
        file::path_in(self.0.path())
    }

    fn log(&self) -> PathBuf {
        self.file().with_extension("sqlite-wal")
    }

    fn sql(&self, statements: &str) -> Connection {
        let connection = Connection::open(self.file()).unwrap();
        connection.execute_batch(statements).unwrap();
        connection
    }

    /// What a kill would leave now.
    fn image(&self) -> Self {
        let image = Self::new();
        fs::copy(self.file(), image.file()).unwrap();
        fs::copy(self.log(), image.log()).unwrap();
        image
    }
}

fn id(number: u64) -> ScopeId {
    ScopeId::from_bytes([number as u8 + 1; 16])
}

fn edit(counter: u64, bytes: usize) -> Batch {
    let own = Own { replica: ReplicaId::from_u128(9), first: counter, last: counter };
    let bytes = vec![counter as u8; bytes];
    let put = vec![(Dot::new(own.replica, counter).unwrap(), bytes.clone())];
    let log_put = vec![LogRecord { own, logged_ms: counter, bytes }];
    Batch { put, log_put, seen: own.to_dot_set(), meta: Some(meta(counter)), ..Batch::default() }
}

fn try_open(repository: &Arc<Repository>, number: u64) -> Result<(Store, Loaded), StorageError> {
    let mut store = repository.open_store(id(number), Box::new(|| None))?.unwrap();
    store.load().map(|loaded| (store, loaded))
}

fn open(repository: &Arc<Repository>, number: u64) -> (Store, Loaded) {
    try_open(repository, number).unwrap()
}

fn trust(loaded: &Loaded) -> Trust {
    Trust::of(loaded, loaded.meta.as_ref().map(|meta| meta.marker))
}

/// A relay keeps the rows of the feed to itself, for the idempotency keys of patches.
fn content(loaded: Loaded) -> Loaded {
    Loaded { feed: Default::default(), marker: None, is_newest: false, commits_missing: 0, ..loaded }
}

/// Three open documents, each with one edit in a chunk and two in the journal.
fn three(repository: &Arc<Repository>) -> [Store; 3] {
    [0, 1, 2].map(|number| {
        let (mut store, _) = open(repository, number);
        (1..=3).for_each(|counter| store.commit(&[edit(counter, 40)]).unwrap());
        store
    })
}

#[test]
fn documents_agree_with_memory_over_random_batches_folds_sweeps_and_restarts() {
    let folder = Folder::new();
    let g = &mut Gen::from_size_and_seed(6, 1);
    let mut models = [(); 3].map(|()| MemoryStorage::new());
    let mut counter = 0;
    let mut swept = 0;
    for _ in 0..3 {
        let repository = folder.repository();
        let mut stores = [0, 1, 2].map(|number| Some(open(&repository, number).0));
        for _ in 0..60 {
            let at = usize::arbitrary(g) % 3;
            let bytes = *g.choose(&[0, 9, 70_000]).unwrap();
            counter = counter % 7 + 1;
            let batches = [AnyBatch::arbitrary(g).0, edit(counter, bytes), AnyBatch::arbitrary(g).0];
            let store = stores[at].get_or_insert_with(|| open(&repository, at as u64).0);
            let model = &mut models[at];
            assert_eq!(store.engine_cursor().unwrap(), model.engine_cursor().unwrap());

            for store in [store as &mut dyn Storage, model] {
                store.commit(&batches).unwrap();
                store.set_engine_cursor(&[counter as u8]).unwrap();
            }

            let mut asked: DotSet = AnyBatch::arbitrary(g).0.seen;
            asked.insert_run(ReplicaId::from_u128(9), 2, 5);
            let all = model.records(&asked, usize::MAX).unwrap();
            assert!(store.records(&asked, usize::MAX).unwrap() == all);

            let some = store.records(&asked, 20).unwrap();
            assert!(some.iter().all(|record| all.contains(record)) && some.is_empty() == all.is_empty());
            assert!(some.len() <= 1 || some.iter().map(|record| record.bytes.len()).sum::<usize>() <= 20);
            match u8::arbitrary(g) % 4 {
                0 => stores[at] = None,
                1 => assert!(content(store.load().unwrap()) == content(model.load().unwrap())),
                _ => {}
            }
        }

        let state = Tables::read(&folder.sql("")).unwrap().state;
        swept += u32::from(state.last - state.swept < 200);
    }

    assert!(swept > 0, "a full journal is swept");
    assert!(folder.config().kept().unwrap().iter().all(|kept| kept.bytes < 2_100_000), "entries are folded");
}

#[test]
fn the_bytes_of_an_entry_stay_as_they_are() {
    let entry = Entry::of(Batch { meta: None, slot: Some(vec![7]), ..edit(300, 1) });
    let rest = [172, 2, 1, 44, 0, 0, 1, 0, 172, 2, 0, 0, 0, 1, 0, 172, 2, 0, 172, 2, 1, 44, 0, 0, 0, 0, 1, 1, 7, 0, 0];
    let bytes = [&[1, 0, 0, 1, 0][..], &9_u128.to_be_bytes(), &rest].concat();
    assert_eq!(entry.encode(), bytes);
    assert_eq!(Entry::decode(&bytes).unwrap(), entry);
    assert!((0..bytes.len()).all(|length| Entry::decode(&bytes[..length]).is_err()));
}

#[test]
fn what_waits_shares_one_flush_and_is_not_acknowledged_before() {
    let folder = Folder::new();
    let repository = folder.repository();
    let _open = three(&repository);
    let (tell, told) = std::sync::mpsc::channel();
    let commits = || Tables::read(&folder.sql("")).unwrap().state.commits;
    let mut stores: Vec<_> = (3..103).map(|number| open(&repository, number).0).collect();
    let before = commits();
    let busy = folder.sql("BEGIN IMMEDIATE");
    for (store, tell) in stores.iter_mut().zip(std::iter::repeat(tell)) {
        store.start_commit(vec![edit(1, 9)], Box::new(move |outcome| tell.send(outcome).unwrap()));
    }

    assert!(told.try_recv().is_err());
    drop(busy);
    assert_eq!(told.iter().flatten().count(), 100);
    assert!(commits() <= before + 2);
}

#[test]
fn a_log_that_is_cut_anywhere_keeps_what_was_acknowledged_by_then() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.repository(), 0);
    let mut ends = Vec::new();
    for counter in 1..=4 {
        store.commit(&[edit(2 * counter - 1, 900), edit(2 * counter, 900)]).unwrap();
        ends.push(fs::metadata(folder.log()).unwrap().len());
    }

    for cut in (0..ends[3]).step_by(2_999).chain(ends.iter().flat_map(|end| [end - 1, *end])) {
        let image = folder.image();
        fs::File::options().write(true).open(image.log()).unwrap().set_len(cut).unwrap();
        let (_, loaded) = open(&image.repository(), 0);
        let edits = 2 * ends.iter().filter(|end| **end <= cut).count();
        assert_eq!((loaded.rows.len(), loaded.seen.len() as usize), (edits, edits), "cut at {cut}");
    }
}

#[test]
fn after_a_failed_flush_nothing_is_written_until_a_document_is_opened_again() {
    let folder = Folder::new();
    let repository = folder.repository();
    let [mut one, mut other, _third] = three(&repository);
    folder.sql("CREATE TRIGGER full BEFORE UPDATE ON state BEGIN SELECT RAISE(FAIL, 'disk full'); END");
    assert!(one.commit(&[edit(4, 9)]).unwrap_err().to_string().contains("disk full"));
    folder.sql("DROP TRIGGER full");
    assert!(one.commit(&[edit(5, 9)]).is_err());
    drop(one);
    let (mut again, loaded) = open(&repository, 0);
    assert_eq!(loaded.rows.len(), 3);
    again.commit(&[edit(4, 9)]).unwrap();
    assert!(other.commit(&[edit(4, 9)]).is_err());
}

#[test]
fn a_large_fold_takes_many_flushes_and_leaves_nothing_if_it_is_cut_short() {
    let folder = Folder::new();
    let repository = folder.repository();
    let (mut store, _) = open(&repository, 0);
    store.commit(&[edit(1, 9)]).unwrap();
    folder.sql("CREATE TRIGGER cut BEFORE DELETE ON chunks BEGIN SELECT RAISE(FAIL, 'cut'); END");

    let commits = || Tables::read(&folder.sql("")).unwrap().state.commits;
    let before = commits();
    store.commit(&Vec::from_iter((2..=20).map(|counter| edit(counter, 70_000)))).unwrap();
    drop(store);
    assert!(commits() >= before + 5);
    folder.sql("DROP TRIGGER cut");

    for counter in 21..=23 {
        let (mut store, loaded) = open(&repository, 0);
        assert_eq!(loaded.rows.len() as u64, counter - 1);
        store.commit(&[edit(counter, 9)]).unwrap();
    }
}

/// Reads as the relay does, without the flushes of an opening.
fn read(path: &Path, number: u64) -> super::Stored<Option<Loaded>> {
    let connection = file::connect(path)?;
    let tables = Tables::read(&connection)?;
    let (tails, whole) = tables.tails();
    whole?;
    tables.head(id(number))?.map(|_| Ok(tables.replay(id(number), &tails)?.loaded())).transpose()
}

#[test]
fn a_turned_bit_is_refused_or_changes_nothing() {
    let folder = Folder::new();
    let _open = three(&folder.repository());
    let image = folder.image();
    image.sql("PRAGMA journal_mode = DELETE");

    let path = image.file();
    let mut refused = 0;
    let bytes = fs::read(&path).unwrap();
    let whole = read(&path, 1).unwrap();
    let mut file = fs::File::options().write(true).open(&path).unwrap();
    let mut put = |at: usize, byte| {
        std::io::Seek::seek(&mut file, std::io::SeekFrom::Start(at as u64)).unwrap();
        std::io::Write::write_all(&mut file, &[byte]).unwrap();
    };
    for at in (0..bytes.len()).filter(|at| bytes[*at] != 0 || at % 2_048 < 24) {
        put(at, bytes[at] ^ 1 << (at % 8));
        match read(&path, 1) {
            Ok(loaded) => assert_eq!(loaded, whole, "byte {at}"),
            Err(_) => refused += 1,
        }
        put(at, bytes[at]);
    }
    assert!(refused > 500, "{refused}");
}

#[test]
fn damage_to_one_document_stops_no_other_and_is_rescued_while_the_relay_runs() {
    let folder = Folder::new();
    let _open = three(&folder.repository());
    let of_it = format!("WHERE document = x'{}'", id(1));
    for damage in [
        format!("DELETE FROM heads {of_it}"),
        format!("DELETE FROM chunks {of_it}"),
        format!("UPDATE chunks SET bytes = (SELECT bytes FROM chunks WHERE rowid = 1) {of_it}"),
        "UPDATE journal SET bytes = zeroblob(99) WHERE place = 4".to_owned(),
    ] {
        let image = folder.image();
        image.sql(&damage);
        let repository = image.repository();
        assert!(
            try_open(&repository, 1).is_err_and(|error| error.to_string().contains("documents rescue")),
            "{damage}"
        );
        assert_eq!(open(&repository, 0).1.rows.len(), 3);
        assert!(image.config().backup(image.0.path().join("backup")).is_err());

        let repository = if damage.contains("heads") {
            assert!(image.config().kept().unwrap().iter().any(|kept| kept.rescue().is_err()), "the relay may hold it");
            drop(repository);
            image.repository()
        } else {
            repository
        };

        let rescued: Vec<_> = image.config().kept().unwrap().iter().filter_map(|kept| kept.rescue().unwrap()).collect();
        assert!(rescued.len() == 1 && rescued[0].entries >= 2, "{damage}: {rescued:?}");
        assert_eq!(content(open(&repository, 1).1), Loaded::default(), "nothing counts as deleted");
    }
}

#[test]
fn a_lost_row_of_the_journal_stops_the_store_until_it_is_rebuilt() {
    let folder = Folder::new();
    let _open = three(&folder.repository());
    let image = folder.image();
    assert_eq!(image.config().rebuild().unwrap(), None);
    image.sql("DELETE FROM journal WHERE place IN (3, 6)");
    assert!(try_open(&image.repository(), 0).is_err_and(|error| error.to_string().contains("documents rebuild")));
    let rebuilt = image.config().rebuild().unwrap().unwrap();
    assert_eq!((rebuilt.copied, rebuilt.damaged, rebuilt.lost), (2, vec![id(1)], Some(0)));
    let repository = image.repository();
    assert_eq!([0, 1, 2].map(|number| open(&repository, number).1.rows.len()), [3, 0, 2]);
    assert_eq!(trust(&open(&repository, 2).1), Trust::COPIED);
}

#[test]
fn a_store_that_is_in_use_newer_cut_or_gone_is_refused() {
    let folder = Folder::new();
    let refusal = || try_open(&folder.repository(), 0).map(drop).unwrap_err();
    let mut stores = three(&folder.repository());
    assert_matches!(refusal().fault(), StorageFault::InUse);
    stores[2].commit(&[edit(4, 50_000)]).unwrap();
    drop(stores);
    folder.sql("PRAGMA user_version = 3");
    assert!(refusal().to_string().contains("newer") && folder.config().rebuild().is_err());
    folder.sql("PRAGMA user_version = 2");
    fs::File::options().write(true).open(folder.file()).unwrap().set_len(100_000).unwrap();
    assert_matches!(refusal().fault(), StorageFault::Damaged(_));
    assert!(folder.config().rebuild().unwrap().unwrap().damaged.contains(&id(2)));
    open(&folder.repository(), 0);
    fs::remove_file(folder.file()).unwrap();
    assert_matches!(refusal().fault(), StorageFault::Missing { .. });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs memos")]
fn each_document_hears_that_the_store_was_put_back_however_late_it_is_opened() {
    let folder = Folder::new();
    drop(three(&folder.repository()));
    let old = fs::read(folder.file()).unwrap();
    let verdict = |number| trust(&open(&folder.repository(), number).1);
    let act = |number| open(&folder.repository(), number).0.commit(&[edit(4, 9)]).unwrap();
    assert_eq!(verdict(0), Trust::Newest);
    forget_memo(&folder.file());
    act(0);
    assert_eq!([0, 1, 1].map(verdict), [Trust::Newest, Trust::Doubted, Trust::Doubted]);
    fs::write(folder.file(), old).unwrap();
    act(0);
    forget_memo(&folder.file());
    assert_matches!([0, 1].map(verdict), [Trust::Doubted, Trust::Copied { commits_missing: 1.. }]);
    fs::remove_file(folder.file().with_extension("sqlite.marker")).unwrap();
    assert_matches!(verdict(0), Trust::Copied { .. });
}

#[test]
fn a_file_is_migrated_with_all_its_fields_and_its_verdict_also_at_the_second_attempt() {
    let folder = Folder::new();
    let g = &mut Gen::from_size_and_seed(6, 2);
    for number in 0..3 {
        let files = Files::of(folder.0.path(), id(number));
        let mut old = RedbStorage::open(&files.store).unwrap();
        old.commit(&Vec::from_iter((0..20).map(|_| AnyBatch::arbitrary(g).0))).unwrap();
        old.set_engine_cursor(b"here").unwrap();
        drop(old);
        fs::write(&files.claims, r#"{"name":"board"}"#).unwrap();

        match number {
            0 => fs::remove_file(files.store.with_extension("redb.marker")).unwrap(),
            1 => forget_memo(&files.store),
            _ => {}
        }

        let before = RedbStorage::open(&files.store).unwrap().load().unwrap();
        let aside = folder.0.path().join(format!("migrated/{}.redb", id(number)));
        folder.repository().migrate(id(number)).unwrap();

        // As if the relay had been killed before the last step.
        fs::rename(&aside, &files.store).unwrap();
        assert_eq!(folder.config().backup(aside.with_extension("backup")).unwrap() as u64, number + 1);
        let repository = folder.repository();
        let (mut store, after) = open(&repository, number);
        assert_eq!((trust(&after), content(after)), (trust(&before), content(before)));
        assert_eq!(store.engine_cursor().unwrap().unwrap(), b"here");
        assert!(!files.claims.exists() && repository.claims(id(number)).unwrap().name() == Some("board"));
        assert!(RedbStorage::open(&files.store).is_err(), "an earlier release does not start it empty");
        store.commit(&[edit(1, 9)]).unwrap();
        drop(store);
        fs::rename(&aside, &files.store).unwrap();
        assert!(try_open(&repository, number).is_err_and(|error| error.to_string().contains("another version")));
        assert_eq!(trust(&RedbStorage::look(&files.store).unwrap()), Trust::COPIED, "nothing vouches for the old file");
        fs::rename(&files.store, &aside).unwrap();
    }

    folder.config().kept().unwrap().into_iter().for_each(|kept| kept.drop_copy().unwrap());
    assert_eq!(open(&folder.repository(), 2).1, Loaded::default());
    assert!(super::files::list(&folder.0.path().join("migrated")).unwrap().is_empty());
}

#[test]
fn a_log_of_another_copy_is_refused_and_a_damaged_one_is_reported_and_kept() {
    let folder = Folder::new();
    drop(three(&folder.repository()));
    let saved = fs::read(folder.file()).unwrap();
    let _open = three(&folder.repository());
    let mixed = folder.image();
    fs::write(mixed.file(), saved).unwrap();
    assert!(try_open(&mixed.repository(), 0).is_err_and(|error| error.to_string().contains("another copy")));

    let image = folder.image();
    let mut log = fs::read(folder.log()).unwrap();
    let [from, to] = [&folder, &image].map(|folder| folder.file().with_extension("sqlite.marker"));
    fs::copy(from, to).unwrap();
    log[100] ^= 1;
    fs::write(image.log(), &log).unwrap();
    assert!(image.config().check_store().unwrap_err().to_string().contains("commits are missing"));
    assert!(image.config().backup(image.0.path().join("backup")).is_err());
    assert_matches!(trust(&open(&image.repository(), 0).1), Trust::Copied { commits_missing: 1.. });
    assert!(fs::read_dir(&image.0).unwrap().any(|file| fs::read(file.unwrap().path()).unwrap() == log));
}

#[test]
fn a_deleted_document_leaves_the_disk() {
    let folder = Folder::new();
    let repository = folder.repository();
    let (mut store, _) = open(&repository, 0);
    [30, 30, 1_100_000].into_iter().for_each(|bytes| store.commit(&[edit(77, bytes)]).unwrap());
    drop(store);
    let (mut other, _) = open(&repository, 1);
    other.commit(&[edit(1, 9)]).unwrap();
    assert!(folder.file().with_extension("sqlite.reserve").exists());
    folder.config().kept().unwrap().into_iter().find(|kept| kept.id == id(0)).unwrap().drop_copy().unwrap();
    other.commit(&[edit(2, 9)]).unwrap();
    let left = [folder.file(), folder.log()].map(|file| fs::read(file).unwrap()).concat();
    assert!(left.len() < 100_000 && !left.windows(30).any(|bytes| bytes == [77; 30]), "{}", left.len());
}

#[test]
fn a_restore_overwrites_nothing_and_is_not_overwritten() {
    let folder = Folder::new();
    let other = Folder::new();
    let repository = folder.repository();
    let backup = folder.0.path().join("backup");
    let [mut first, _second, _third] = three(&repository);
    wait(|done| repository.set_claims(id(1), br#"{"name":"board"}"#.to_vec(), done)).unwrap();
    assert_eq!(folder.config().backup(&backup).unwrap(), 3);
    first.snapshot().unwrap().save(&backup.with_extension("one")).unwrap();
    assert_eq!(content(RedbStorage::look(backup.with_extension("one")).unwrap()), content(first.load().unwrap()));

    let repository = other.repository();
    open(&repository, 0).0.commit(&[edit(9, 9)]).unwrap();
    let (mut empty, _) = open(&repository, 1);
    let restored = other.config().restore(&backup, None).unwrap();
    assert_eq!((restored.added, restored.present), (2, 1));
    assert!(empty.commit(&[edit(9, 9)]).is_err() && empty.commit(&[edit(10, 9)]).is_err());
    drop(empty);
    assert_eq!([0, 1, 2].map(|number| open(&repository, number).1.rows.len()), [1, 3, 3]);
    assert_eq!(
        (trust(&open(&repository, 1).1), repository.claims(id(1)).unwrap().name()),
        (Trust::COPIED, Some("board"))
    );
}
