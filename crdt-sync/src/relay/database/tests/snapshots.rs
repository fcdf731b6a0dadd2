//! What is left of a document that sleeps or closes.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use crdt_core::{Document, ReplicaId};

use super::{Folder, id, open};
use crate::drive::core::disk::Store as _;
use crate::persistence::{Loaded, Storage as _};
use crate::primitives::{Config, Now, Steady, Wall};
use crate::relay::database::repository::{Repository, Store};
use crate::replica::Replica;

const NOW: Now = Now { steady: Steady(0), wall: Wall(1_780_000_000_000) };

/// A replica with a text, on the relay's store.
struct Page {
    replica: Replica<Document>,
    store: Store,
}

impl Page {
    /// Opens the document with this number, and starts a replica on what is stored.
    fn open(repository: &Arc<Repository>, number: u64) -> Self {
        let (store, loaded) = open(repository, number);
        let fresh = ReplicaId::from_u128(u128::from(loaded.seen.len()) + 1);
        Self { replica: Replica::open(loaded, Config::new(id(number)), fresh, [1; 32], NOW).unwrap(), store }
    }

    /// Replaces a range of the text, and returns when the edit is stored and acknowledged.
    fn splice(&mut self, range: std::ops::Range<usize>, text: &str) {
        self.replica.edit(NOW, |page| page.text("body").splice(range, text)).unwrap();
        self.replica.flush(NOW);
        while let Some(persist) = self.replica.poll_persist() {
            self.store.commit(&[persist.batch]).unwrap();
            self.replica.durable(persist.ticket, NOW);
        }
    }

    /// Inserts `letters` digits into the middle of the text, `times` times, each as an edit of its own.
    fn paste(&mut self, times: usize, letters: usize) {
        (0..times).for_each(|n| self.splice(n * letters / 2..n * letters / 2, &"0123456789".repeat(letters / 10)));
    }

    fn digest(&self) -> u128 {
        self.replica.state().content_digest()
    }
}

/// Hashes the content of a stored document, to compare it with that of a replica.
fn digest(loaded: &Loaded) -> u128 {
    loaded.state::<Document>(0).unwrap().content_digest()
}

/// Sums the sizes of the records in a stored document's log.
fn log_bytes(loaded: &Loaded) -> usize {
    loaded.log.iter().map(|entry| entry.len).sum()
}

/// Returns the size of the store's file in bytes.
fn size(folder: &Folder) -> u64 {
    fs::metadata(folder.file()).unwrap().len()
}

#[test]
fn closed_pages_take_little_more_than_their_text() {
    let folder = Folder::new();
    let repository = folder.repository();
    let mut pages: Vec<_> = (0..10).map(|number| Page::open(&repository, number)).collect();
    pages.iter_mut().for_each(|page| page.paste(40, 500));
    drop((pages, repository));
    assert!(size(&folder) < 40_000 + 10 * 26_000, "{}", size(&folder));
}

#[test]
fn a_snapshot_keeps_all_but_old_records_and_is_not_written_twice() {
    let folder = Folder::new();
    let repository = folder.repository();
    repository.metadata.has_webhook.store(true, Ordering::SeqCst);
    let mut page = Page::open(&repository, 0);
    let backend = repository.backend().unwrap();
    (0..300).for_each(|at| page.splice(at..at, "a"));
    page.store.set_engine_cursor(b"here").unwrap();
    let before = page.store.load().unwrap();
    let due = backend.due(None, 9).unwrap();
    let listed = || backend.list("", None, 9).unwrap()[0].size_and_time.unwrap();
    let (_, changed) = listed();

    page.store.compact_idle();
    let after = page.store.load().unwrap();
    assert_eq!((before.rows.len(), after.rows.len(), digest(&after)), (300, 1, page.digest()));
    assert!(log_bytes(&before) > 10_000 && log_bytes(&after) <= 2_048);
    assert_eq!((after.log.first(), after.log.last()), (before.log.first(), before.log.last()));
    assert_eq!(page.store.records(&after.received, usize::MAX).unwrap().len(), after.log.len());
    assert_eq!(Loaded { rows: before.rows.clone(), log: before.log.clone(), ..after }, before);
    assert_eq!(page.store.engine_cursor().unwrap().unwrap(), b"here");
    assert!(due.len() == 1 && backend.due(None, 9).unwrap() == due);
    let (bytes, time) = listed();
    assert!(bytes < 4_000 && time == changed, "{bytes}");

    let first = || folder.sql("").query_row("SELECT min(first) FROM chunks", [], |row| row.get::<_, i64>(0)).unwrap();
    let snapshot = first();
    drop(page);
    let mut page = Page::open(&repository, 0);
    page.splice(0..0, "b");
    let written = page.digest();
    drop(page);
    assert_eq!((digest(&open(&repository, 0).1), first()), (written, snapshot));
}

#[test]
fn a_running_store_gives_back_the_pages_of_deleted_text() {
    let folder = Folder::new();
    let mut page = Page::open(&folder.repository(), 0);
    page.paste(40, 20_000);
    drop(page);
    assert!(size(&folder) > 800_000);

    let repository = folder.repository();
    let mut page = Page::open(&repository, 0);
    page.splice(10..800_000, "");
    drop(page);

    let start = Instant::now();
    while size(&folder) > 250_000 {
        assert!(start.elapsed() < Duration::from_secs(30), "{}", size(&folder));
        std::thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(Page::open(&repository, 0).replica.state().text("body").unwrap().len(), 10);
}

#[test]
fn a_power_loss_anywhere_in_a_snapshot_or_its_vacuum_keeps_what_was_acknowledged() {
    let folder = Folder::new();
    let repository = folder.repository();
    let mut page = Page::open(&repository, 0);
    page.paste(32, 20_000);
    (0..9).for_each(|at| page.splice(at..at + 1, "a"));
    // This reader keeps all further writes in the log, so that each cut of it is a state that the disk has had.
    let reader = folder.sql("PRAGMA wal_checkpoint(TRUNCATE); BEGIN");
    let pages = |connection: &rusqlite::Connection| {
        connection.query_row("PRAGMA page_count", [], |row| row.get::<_, u32>(0)).unwrap()
    };
    reader.query_row("SELECT count(*) FROM state", [], |_| Ok(())).unwrap();
    let acknowledged = page.digest();
    let pages_before = pages(&reader);
    drop(page);
    // Each flush is followed by a step of the vacuum.
    (0..4).for_each(|_| drop(open(&repository, 0)));
    assert!(pages(&folder.sql("")) < pages_before);

    let end = fs::metadata(folder.log()).unwrap().len();
    let mut are_snapshots = Vec::new();
    for cut in (0..=16).map(|step| end * step / 16) {
        let image = folder.image();
        fs::File::options().write(true).open(image.log()).unwrap().set_len(cut).unwrap();
        let (_store, loaded) = open(&image.repository(), 0);
        assert_eq!(digest(&loaded), acknowledged, "cut at {cut}");
        assert_eq!(image.sql("").query_row("PRAGMA integrity_check", [], |row| row.get::<_, String>(0)).unwrap(), "ok");
        are_snapshots.push(log_bytes(&loaded) < 100_000);
    }
    assert!(are_snapshots.is_sorted() && !are_snapshots[1] && are_snapshots[15], "{are_snapshots:?}");
}
