//! Recovers the entries of a damaged file that a checksum proves to be intact.
//!
//! Rows of the older format 2 have no seal, so they count only if a record of the log, which has a hash, confirms them.

use std::collections::BTreeMap;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, Merge as _};
use redb::{ConcurrencyMode, ReadTransaction, ReadableDatabase as _, ReadableTable as _, TableDefinition, Value};

use super::RedbStorage;
use super::fault::Failure;
use super::format::Format;
use super::key::{Key, dot};
use super::look::{log_entry, log_record, table};
use super::seal::unseal;
use super::tables::{LOG, LOG_INDEX, META, ROWS, SMALL};
use crate::model::data_type;
use crate::persistence::{Meta, rows};
use crate::primitives::{Own, StorageFault};
use crate::wire::{Payload, Record};

/// A row takes at least this many bytes of its file: pages that lead in a circle have no more.
const ROW_BYTES_MIN: u64 = 32;

#[derive(Default)]
pub(super) struct Intact {
    pub(super) meta: Option<Meta>,
    entries: BTreeMap<Dot, Vec<u8>>,
    /// Entries of format 2 have no seal. They count if a record of the log, which has a hash, says the same.
    unsealed: BTreeMap<Dot, Vec<u8>>,
    records: BTreeMap<Own, Vec<u8>>,
}

impl Intact {
    /// Reads all that is intact in the file at `path`. Fails if it is not a store, or a newer version wrote it.
    pub(super) fn of(path: &Path) -> Result<Self, Failure> {
        // Damaged pages may lead in a circle, so a scan ends after as many rows as the file could hold.
        let rows_max = fs::metadata(path)?.len() / ROW_BYTES_MIN;
        let is_current = unchecked(path, Format::of) == Some(Some(Format::Current));
        // Without seals, first try a normal load. If all pages pass their checksums, every entry is intact.
        if !is_current {
            match RedbStorage::look(path) {
                Ok(loaded) => {
                    return Ok(Self {
                        meta: loaded.meta,
                        entries: loaded.rows.into_iter().collect(),
                        ..Self::default()
                    });
                }
                Err(error) => {
                    if let StorageFault::Foreign(what) = error.fault() {
                        return Err(StorageFault::Foreign(what.clone()).into());
                    }
                }
            }
        }

        // A damaged page ends a scan, so each table is read from both ends.
        let mut intact = Self { meta: unchecked(path, meta).flatten(), ..Self::default() };
        from_both_ends(path, ROWS, rows_max, |_, at, row| {
            match unseal(at, row) {
                Some(bytes) => intact.entries.insert(dot(*at)?, bytes.to_vec()),
                None => intact.unsealed.insert(dot(*at)?, row.to_vec()),
            };
            Ok(())
        });

        if !is_current {
            from_both_ends(path, LOG_INDEX, rows_max, |read, at, entry| {
                let record = log_record(&read.open_table(LOG)?, log_entry(*at, entry)?)?;
                intact.records.insert(record.own, record.bytes);
                Ok(())
            });
        }
        Ok(intact)
    }

    /// Counts the intact entries. Without their type, one of format 2 counts as soon as it has a record.
    pub(super) fn count(self) -> usize {
        let mut logged = DotSet::new();
        for own in self.records.keys() {
            logged.union_with(&self.unsealed_in(*own).map(|(dot, _)| *dot).collect());
        }
        (rows::dots_of(&Vec::from_iter(self.entries)).len() + logged.len()) as usize
    }

    /// The entries as data of type `S`.
    pub(super) fn state<S: DotStore>(&self) -> Result<Causal<S>, StorageFault> {
        let mut state = state_of::<S>(&self.entries)?;
        for (own, bytes) in &self.records {
            let record = match Record::<S>::decode(bytes) {
                Ok(record) => record,
                // A record above the limits proves nothing.
                Err(error) if !is_other_type(&error) => continue,
                Err(error) => return Err(StorageFault::Foreign(error.to_string())),
            };
            let Payload::Edit(edit) = record.payload else { continue };
            for (dot, row) in self.unsealed_in(*own) {
                let entry = edit.restrict(&DotSet::from_iter([*dot]));
                if entry.encode() == *row {
                    state.merge(entry);
                }
            }
        }
        Ok(state)
    }

    /// Returns the entries without a seal whose dots belong to the record `own`.
    fn unsealed_in(&self, own: Own) -> impl Iterator<Item = (&Dot, &Vec<u8>)> {
        let ends = Dot::new(own.replica, own.first).zip(Dot::new(own.replica, own.last));
        ends.into_iter().flat_map(|(first, last)| self.unsealed.range(first..=last))
    }
}

/// Merges the entries of these rows into a new state, which has seen no other dots. Fails if they are not of type `S`.
pub(crate) fn state_of<S: DotStore>(entries: &BTreeMap<Dot, Vec<u8>>) -> Result<Causal<S>, StorageFault> {
    let mut state = Causal::<S>::new();
    for (dot, row) in entries {
        state.merge(
            rows::read(data_type::<S, S>(), *dot, row, 0).map_err(|error| StorageFault::Foreign(error.to_string()))?,
        );
    }
    Ok(state)
}

fn is_other_type(error: &crdt_core::DecodeError) -> bool {
    use crdt_core::codec::DecodeErrorKind::{OtherKind, OtherType};
    matches!(error.kind, OtherKind | OtherType) || error.is_newer()
}

/// Runs `f` on the file without checking its pages. Anything may come out of them, and redb may panic over it, so an
/// error or a panic gives `None`.
fn unchecked<R>(path: &Path, f: impl FnOnce(&ReadTransaction) -> Result<R, Failure>) -> Option<R> {
    let read = || -> Result<R, Failure> {
        // A reader of this kind does not care which pages are free.
        let database = super::builder().set_concurrency_mode(ConcurrencyMode::SingleWriter).open_read_only(path)?;
        f(&database.begin_read()?)
    };
    catch_unwind(AssertUnwindSafe(read)).ok()?.ok()
}

fn meta(read: &ReadTransaction) -> Result<Option<Meta>, Failure> {
    let Some(small) = table(read, SMALL)? else { return Ok(None) };
    Ok(small.get(META)?.map(|bytes| Meta::decode(bytes.value())).transpose()?)
}

/// Reads a table from each end up to where nothing more can be read. A row that `take` refuses is left out.
fn from_both_ends<V: Value + 'static>(
    path: &Path,
    name: TableDefinition<'_, &'static Key, V>,
    rows_max: u64,
    mut take: impl FnMut(&ReadTransaction, &Key, V::SelfType<'_>) -> Result<(), Failure>,
) {
    for backwards in [false, true] {
        unchecked(path, |read| {
            let table = read.open_table(name)?;
            let mut rows = table.iter()?;
            for _ in 0..rows_max {
                let Some(row) = (if backwards { rows.next_back() } else { rows.next() }) else { break };
                let (at, row) = row?;
                let _ = take(read, at.value(), row.value());
            }
            Ok(())
        });
    }
}
