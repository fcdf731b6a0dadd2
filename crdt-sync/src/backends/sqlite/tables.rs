//! The tables, in one transaction.
//!
//! The journal has no index, so a flush writes a few pages however many documents it serves. A sweep empties it.
//!
//! A *chunk* is a row with consecutive entries, and a document's *head* is the row that says which numbers its chunks
//! hold.
//!
//! A large compaction writes its new chunks over several transactions, and they count only once the head names them.

mod streaming;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rusqlite::{Connection, Row, ToSql};

use super::file::{self, broken, fault};
use super::rows::{self, Head, State};
use crate::backends::log::content::{PIECE_BYTES, Replay};
use crate::backends::log::entry::Entry;
use crate::backends::log::{Each, Stored, Trust, damaged};
use crate::platform::time::now_ms;
use crate::primitives::{ScopeId, StorageFault};

/// One transaction on the store. Dropping it undoes its changes.
pub(crate) struct Tables<'c> {
    connection: &'c Connection,
    pub(crate) state: State,
}

/// Where the journal has entries of each document.
#[derive(Clone, Default)]
pub(crate) struct Tails {
    rows: BTreeMap<ScopeId, Vec<Journaled>>,
    pub(super) bytes: usize,
}

/// One row of the journal: its `place` there, and the `number` of the entry in its document.
#[derive(Clone, Copy)]
pub(crate) struct Journaled {
    place: u64,
    number: u64,
    bytes: usize,
    /// When it was written, if it changes data. Only its writer knows: to others, it is the time of the newest row of all.
    changed: Option<u64>,
}

impl Head {
    /// Takes the time of the last of these rows that changes data.
    pub(super) fn note_changes(&mut self, tail: &[Journaled]) {
        self.changed = tail.iter().filter_map(|row| row.changed).fold(self.changed, u64::max);
    }
}

impl Tails {
    pub(crate) fn of(&self, document: ScopeId) -> &[Journaled] {
        self.rows.get(&document).map_or(&[], Vec::as_slice)
    }

    pub(super) fn add(&mut self, document: ScopeId, row: Journaled) {
        self.bytes += row.bytes;
        self.rows.entry(document).or_default().push(row);
    }
}

/// Returns the bytes in a column. A value of another type reads as empty, and so fails its checksum like any other
/// damage.
pub(super) fn blob<'r>(row: &'r Row<'_>, column: usize) -> &'r [u8] {
    row.get_ref(column).ok().and_then(|value| value.as_blob().ok()).unwrap_or_default()
}

impl<'c> Tables<'c> {
    /// The tables as they are now, whatever others write later.
    pub(crate) fn read(connection: &'c Connection) -> Stored<Self> {
        Self::begin(connection, "BEGIN")?.with_state()
    }

    pub(crate) fn write(connection: &'c Connection) -> Stored<Self> {
        Self::begin(connection, "BEGIN IMMEDIATE")?.with_state()
    }

    /// Reads without the row about the whole store.
    pub(crate) fn of_damaged(connection: &'c Connection) -> Stored<Self> {
        Self::begin(connection, "BEGIN")
    }

    fn begin(connection: &'c Connection, how: &str) -> Stored<Self> {
        let tables = Self { connection, state: State::new() };
        tables.run(how, &[]).map(|()| tables)
    }

    fn with_state(mut self) -> Stored<Self> {
        let state = self.one("SELECT bytes FROM state", &[])?.and_then(|bytes| State::decode(&[], &bytes));
        self.state = state.ok_or_else(|| broken("the row about the whole store was changed"))?;
        Ok(self)
    }

    pub(crate) fn commit(self) -> Stored<()> {
        self.run("UPDATE state SET bytes = ?", &[&self.state.encode(&[])])?;
        self.run("COMMIT", &[])
    }

    pub(super) fn query(
        &self,
        sql: &str,
        values: &[&dyn ToSql],
        each: &mut dyn FnMut(&Row<'_>) -> Stored<()>,
    ) -> Stored<()> {
        let mut statement = self.connection.prepare_cached(sql).map_err(fault)?;
        let mut rows = statement.query(values).map_err(fault)?;
        while let Some(row) = rows.next().map_err(fault)? {
            each(row)?;
        }
        Ok(())
    }

    pub(super) fn run(&self, sql: &str, values: &[&dyn ToSql]) -> Stored<()> {
        self.query(sql, values, &mut |_| Ok(()))
    }

    /// Runs a query for at most one row, and returns the bytes in its first column.
    pub(super) fn one(&self, sql: &str, values: &[&dyn ToSql]) -> Stored<Option<Vec<u8>>> {
        let mut found = None;
        self.query(sql, values, &mut |row| {
            found = Some(blob(row, 0).to_vec());
            Ok(())
        })?;
        Ok(found)
    }
}

impl Drop for Tables<'_> {
    fn drop(&mut self) {
        if !self.connection.is_autocommit() {
            let _ = self.run("ROLLBACK", &[]);
        }
    }
}

/// Reading.
impl Tables<'_> {
    /// Returns the head of a document, if it exists. Two tables name each document, so damage to one can't make it look
    /// new.
    pub(crate) fn head(&self, document: ScopeId) -> Stored<Option<Head>> {
        let key = document.to_bytes();
        let row = self.one("SELECT bytes FROM heads WHERE document = ?", &[&key])?;
        if row.is_none() && self.one("SELECT document FROM chunks WHERE document = ? LIMIT 1", &[&key])?.is_none() {
            return Ok(None);
        }
        row.and_then(|row| Head::decode(&key, &row)).map(Some).ok_or_else(|| damaged(document, "its head was changed"))
    }

    /// All documents that can be found, and whether the tables could be read to their ends.
    pub(crate) fn documents(&self) -> (BTreeSet<ScopeId>, Stored<()>) {
        let mut all = BTreeSet::new();
        let mut add = |row: &Row<'_>| {
            all.extend(blob(row, 0).try_into().map(ScopeId::from_bytes));
            Ok(())
        };
        let heads = self.query("SELECT document FROM heads", &[], &mut add);
        let chunks = self.query("SELECT DISTINCT document FROM chunks ORDER BY document DESC", &[], &mut add);
        (all, heads.and(chunks))
    }

    /// Every document that any readable row names. This reads the whole file.
    pub(crate) fn traces(&self, tails: &Tails) -> BTreeSet<ScopeId> {
        let (mut all, _) = self.documents();
        all.extend(tails.rows.keys());
        for rows in
            ["claims", "heads ORDER BY document DESC", "chunks NOT INDEXED", "chunks NOT INDEXED ORDER BY rowid DESC"]
        {
            let _ = self.query(&format!("SELECT document FROM {rows}"), &[], &mut |row| {
                all.extend(blob(row, 0).try_into().map(ScopeId::from_bytes));
                Ok(())
            });
        }
        all
    }

    /// Scans the journal, and returns an index of its intact rows by document. The second result is an error if a row
    /// is lost, which concerns the whole store: it may have been the newest entry of any document.
    pub(crate) fn tails(&self) -> (Tails, Stored<()>) {
        let mut tails = Tails::default();
        let mut last = self.state.swept;

        // Read only the start of each entry, which tells whether it changes data. It follows 16 bytes of length and
        // number.
        const ROWS: &str = "SELECT place, label, length(bytes), substr(bytes, 17, 64) FROM journal ORDER BY place";

        let read = self.query(ROWS, &[], &mut |row| {
            let [place, bytes] = [0, 2].map(|column| row.get(column).map_or(0, i64::cast_unsigned));
            if let Some((document, number)) = rows::read_label(place, blob(row, 1)) {
                // Places are consecutive, so `last` stops at the first gap.
                last += u64::from(place == last + 1);
                let changed = Entry::changes_data(blob(row, 3)).then_some(self.state.changed);
                tails.add(document, Journaled { place, number, bytes: bytes as usize, changed });
            }
            Ok(())
        });
        (tails, read.and(if last == self.state.last { Ok(()) } else { Err(broken("a row of the journal is lost")) }))
    }

    /// Returns the stored bytes of a document and the time of the last change of its data, if its head can be read.
    pub(crate) fn size_and_time(&self, document: ScopeId, tails: &Tails) -> Option<(u64, SystemTime)> {
        let head = self.head(document).ok()??;
        let rows = || tails.of(document).iter().filter(|row| row.number >= head.next);
        let newer: u64 = rows().map(|row| row.bytes as u64).sum();
        let changed = rows().rev().find_map(|row| row.changed).unwrap_or(head.changed);
        Some((head.bytes + newer, UNIX_EPOCH + Duration::from_millis(changed)))
    }

    /// Returns the numbers of all entries of a document, in its chunks and in the journal.
    pub(super) fn numbers(&self, head: &Head, tail: &[Journaled]) -> Range<u64> {
        let newest = tail.last().filter(|row| row.place > self.state.swept);
        head.first..head.next.max(newest.map_or(0, |row| row.number + 1))
    }

    /// Passes the entries with these numbers to `each`, in order. Fails if one is missing or damaged.
    pub(super) fn entries(
        &self,
        document: ScopeId,
        tail: &[Journaled],
        numbers: Range<u64>,
        each: Each<'_>,
    ) -> Stored<()> {
        let mut next = numbers.start;
        self.read_intact(document, tail, &numbers, &mut |number, entry| {
            // An entry may come twice, from a chunk and from the journal. After a gap, `next` stays at the lost one.
            if number == next {
                next += 1;
                each(number, entry)?;
            }
            Ok(())
        })?;
        if next == numbers.end {
            Ok(())
        } else {
            Err(damaged(document, format_args!("its entry {next} is lost or was changed")))
        }
    }

    /// Reads all entries of a document, and applies them in order to a store in memory.
    pub(crate) fn replay(&self, document: ScopeId, tails: &Tails) -> Stored<Replay> {
        let mut replay = Replay::default();
        self.scan(document, tails, &mut |_, entry| replay.take(entry))?;
        Ok(replay)
    }

    /// Returns the entries of a damaged document that can still be read, in order, and skips the others. The head may
    /// be lost too, so it asks for all numbers that fit a signed integer of SQLite.
    pub(crate) fn remains(&self, document: ScopeId, tails: &Tails) -> Stored<Vec<Vec<u8>>> {
        let first = self.head(document).ok().flatten().map_or(0, |head| head.first);
        let mut found = BTreeMap::new();
        let read = self.read_intact(document, tails.of(document), &(first..u64::MAX / 2), &mut |number, entry| {
            found.insert(number, entry.to_vec());
            Ok(())
        });
        match read {
            Ok(()) | Err(StorageFault::Damaged(_)) => Ok(found.into_values().collect()),
            Err(fault) => Err(fault),
        }
    }

    /// Passes those entries with these numbers to `each` that can be read: first from the chunks, then from the
    /// journal. It goes on after a row that can't be read, and returns the first error in the end.
    fn read_intact(&self, document: ScopeId, tail: &[Journaled], numbers: &Range<u64>, each: Each<'_>) -> Stored<()> {
        let mut take = |row: &Row<'_>| {
            let mut wanted = rows::read_chunk(document, blob(row, 0)).filter(|(number, _)| numbers.contains(number));
            wanted.try_for_each(|(number, entry)| each(number, entry))
        };

        // Begin with the last chunk that starts at or before the first wanted number, as it may contain that.
        let chunks = "SELECT rowid FROM chunks WHERE document = ?1 AND first < ?3
            AND first >= coalesce((SELECT max(first) FROM chunks WHERE document = ?1 AND first <= ?2), 0) ORDER BY first";
        let mut places: Vec<(&str, i64)> = Vec::new();
        let mut outcome = self.query(
            chunks,
            &[&document.to_bytes(), &numbers.start.cast_signed(), &numbers.end.cast_signed()],
            &mut |row| {
                places.push(("SELECT bytes FROM chunks WHERE rowid = ?", row.get(0).map_err(fault)?));
                Ok(())
            },
        );

        let tail = tail.iter().filter(|row| numbers.contains(&row.number));
        places.extend(tail.map(|row| (JOURNALED, row.place.cast_signed())));
        for (sql, place) in places {
            outcome = outcome.and(self.query(sql, &[&place], &mut take));
        }
        outcome
    }

    pub(crate) fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        let key = document.to_bytes();
        let Some(row) = self.one("SELECT bytes FROM claims WHERE document = ?", &[&key])? else { return Ok(None) };
        Ok(Some(
            rows::unseal(&key, &row)
                .ok_or_else(|| damaged(document, "its name or its users' ids were changed"))?
                .to_vec(),
        ))
    }

    /// Checks SQLite's own structures, in the whole file.
    pub(crate) fn check_pages(&self) -> Stored<()> {
        self.query("PRAGMA integrity_check(1)", &[], &mut |row| match row.get::<_, String>(0).map_err(fault)? {
            verdict if verdict == "ok" => Ok(()),
            verdict => Err(broken(verdict)),
        })
    }
}

const JOURNALED: &str = "SELECT bytes FROM journal WHERE place = ?";

/// Writing.
impl Tables<'_> {
    pub(super) fn set_head(&self, document: ScopeId, head: &Head) -> Stored<()> {
        let key = document.to_bytes();
        self.run("REPLACE INTO heads VALUES (?, ?)", &[&key, &head.encode(&key)])
    }

    pub(crate) fn set_claims(&self, document: ScopeId, claims: Option<&[u8]>) -> Stored<()> {
        let key = document.to_bytes();
        self.rename(document, claims)?;
        match claims {
            Some(claims) => self.run("REPLACE INTO claims VALUES (?, ?)", &[&key, &rows::seal(&key, claims)]),
            None => self.run("DELETE FROM claims WHERE document = ?", &[&key]),
        }
    }

    /// Adds a document that is not there.
    pub(crate) fn create(&mut self, document: ScopeId, entries: &[Vec<u8>], trust: Trust) -> Stored<Head> {
        self.state.documents += 1;
        self.add_name(document)?;
        self.mark_unsent(document)?;
        let head = Head { epoch: self.state.epoch_for(trust), changed: now_ms(), ..Head::default() };
        self.compact(document, head, 0..0, entries)
    }

    /// Replaces the chunks of a document by the entries that were `staged` under these numbers, followed by `rest`.
    /// Stores and returns the new head. The journal may keep rows with earlier numbers, which count for nothing.
    pub(super) fn compact(&self, document: ScopeId, head: Head, staged: Range<u64>, rest: &[Vec<u8>]) -> Stored<Head> {
        let key = document.to_bytes();
        let first = staged.start;
        let next = staged.end;
        self.run(
            "DELETE FROM chunks WHERE document = ? AND (first < ? OR first >= ?)",
            &[&key, &first.cast_signed(), &next.cast_signed()],
        )?;

        let mut head = Head { first, next, bytes: 0, ..head };
        self.query("SELECT length(bytes) FROM chunks WHERE document = ?", &[&key], &mut |row| {
            head.bytes += row.get(0).map_or(0, i64::cast_unsigned);
            Ok(())
        })?;
        self.stage(document, &mut head, next, rest)?;
        self.set_head(document, &head).map(|()| head)
    }

    /// Writes entries to the chunks, from number `first` on, and counts them in `head`. Nobody reads them until that
    /// head is stored.
    pub(super) fn stage(&self, document: ScopeId, head: &mut Head, first: u64, entries: &[Vec<u8>]) -> Stored<()> {
        let chunks = (first..).zip(entries).map(|(number, entry)| Ok((number, rows::chunk(document, number, entry))));
        self.add_chunks(document, head, chunks)
    }

    /// Deletes the entries from number `next` on, which an interrupted compaction may have left.
    pub(super) fn drop_staged(&self, document: ScopeId, next: u64) -> Stored<()> {
        self.run("DELETE FROM chunks WHERE document = ? AND first >= ?", &[&document.to_bytes(), &next.cast_signed()])
    }

    /// Writes these numbered chunks, of which small ones share a row, and counts them in `head`.
    fn add_chunks(
        &self,
        document: ScopeId,
        head: &mut Head,
        chunks: impl Iterator<Item = Stored<(u64, Vec<u8>)>>,
    ) -> Stored<()> {
        let mut chunks = chunks.peekable();

        // The row that is being filled: the number of its first entry, and its bytes.
        let mut row = None;
        while let Some((number, chunk)) = chunks.next().transpose()? {
            head.next = number + 1;
            head.bytes += chunk.len() as u64;
            row.get_or_insert((number.cast_signed(), Vec::new())).1.extend(chunk);
            if let Some((first, bytes)) =
                row.take_if(|(_, bytes)| bytes.len() >= PIECE_BYTES || chunks.peek().is_none())
            {
                self.run("REPLACE INTO chunks VALUES (?, ?, ?)", &[&document.to_bytes(), &first, &bytes])?;
            }
        }
        Ok(())
    }

    /// Adds an entry to the end of the journal.
    pub(super) fn append(&mut self, document: ScopeId, number: u64, entry: &[u8]) -> Stored<Journaled> {
        self.state.last += 1;
        self.state.changed = now_ms();
        let place = self.state.last;
        let chunk = rows::chunk(document, number, entry);
        self.run(
            "INSERT INTO journal VALUES (?, ?, ?)",
            &[&place.cast_signed(), &rows::label(place, document, number), &chunk],
        )?;
        Ok(Journaled {
            place,
            number,
            bytes: chunk.len(),
            changed: Entry::changes_data(entry).then_some(self.state.changed),
        })
    }

    /// Moves all entries from the journal to the chunks of their documents. They move with their checksums, unread, so
    /// a damaged one stops only its own document.
    pub(super) fn sweep(&mut self) -> Stored<()> {
        self.sweep_own(&Tails::default())
    }

    /// Sweeps the journal for the writer of the rows in `own`, which knows when each was written.
    pub(super) fn sweep_own(&mut self, own: &Tails) -> Stored<()> {
        let (tails, whole) = self.tails();
        whole?;
        for (document, found) in &tails.rows {
            self.move_to_chunks(*document, own.rows.get(document).unwrap_or(found))?;
        }
        self.state.swept = self.state.last;
        self.run("DELETE FROM journal", &[])
    }

    /// Copies the entries of one document from the journal to its chunks. The rows stay in the journal until the next
    /// sweep, which passes over them.
    pub(super) fn move_to_chunks(&self, document: ScopeId, tail: &[Journaled]) -> Stored<()> {
        let found = match self.head(document) {
            Err(StorageFault::Damaged(_)) => None,
            head => head?,
        };
        let mut head = found.unwrap_or_default();
        let new: Vec<_> = tail.iter().filter(|row| row.place > self.state.swept && row.number >= head.next).collect();
        let read =
            |row: &&Journaled| Ok((row.number, self.one(JOURNALED, &[&row.place.cast_signed()])?.unwrap_or_default()));
        self.add_chunks(document, &mut head, new.iter().map(read))?;
        head.note_changes(tail);
        if found.is_some() && !new.is_empty() { self.set_head(document, &head) } else { Ok(()) }
    }

    /// Deletes the entries of a document, unless a running relay has locked it. `path` is that of this store.
    pub(crate) fn remove(&mut self, document: ScopeId, path: &Path) -> Stored<()> {
        match self.head(document) {
            Ok(None) => return Err(std::io::Error::from(std::io::ErrorKind::NotFound).into()),
            // A relay takes the lock inside a transaction, too, so this does not get in its way.
            Ok(Some(head)) if head.holder != 0 && head.holder == self.state.marker => drop(file::lock(path)?),
            Ok(_) => {}
            // Nobody can tell whether it is locked.
            Err(StorageFault::Damaged(_)) => drop(file::lock(path)?),
            Err(fault) => return Err(fault),
        }
        self.erase(document)
    }

    /// Deletes the entries and the name of a document, whether or not it is locked.
    pub(super) fn erase(&mut self, document: ScopeId) -> Stored<()> {
        self.sweep()?;
        self.remove_name(document)?;
        self.state.documents = self.state.documents.saturating_sub(1);
        self.run("DELETE FROM chunks WHERE document = ?", &[&document.to_bytes()])?;
        self.run("DELETE FROM heads WHERE document = ?", &[&document.to_bytes()])
    }
}
