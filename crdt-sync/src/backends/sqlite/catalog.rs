//! The tables of format 2: the index of names, tombstones, and webhooks that are due.
//!
//! A relay adds them when it opens a store of format 1. Commands work on either format, as an earlier release may be running.
//!
//! A deleted document leaves a tombstone, so that it is not made again.

use super::file::{VERSION, broken, fault};
use super::rows::{seal, unseal};
use super::tables::{Tables, Tails, blob};
use crate::backends::log::{Listed, Stored};
use crate::primitives::{ScopeId, StorageFault};

const SCHEMA: [&str; 4] = [
    "CREATE TABLE names (document BLOB PRIMARY KEY, name BLOB) WITHOUT ROWID",
    "CREATE INDEX by_name ON names (name, document)",
    "CREATE TABLE tombstones (document BLOB PRIMARY KEY, bytes BLOB) WITHOUT ROWID",
    "CREATE TABLE due (document BLOB PRIMARY KEY, bytes BLOB) WITHOUT ROWID",
];

fn id(bytes: &[u8]) -> Option<ScopeId> {
    bytes.try_into().ok().map(ScopeId::from_bytes)
}

fn count(limit: usize) -> i64 {
    limit.try_into().unwrap_or(i64::MAX)
}

fn name_in(claims: Option<&[u8]>) -> Vec<u8> {
    #[derive(serde::Deserialize)]
    struct Named {
        name: String,
    }
    claims.and_then(|bytes| Some(serde_json::from_slice::<Named>(bytes).ok()?.name.into())).unwrap_or_default()
}

impl Tables<'_> {
    pub(crate) fn is_upgraded(&self) -> Stored<bool> {
        let mut version = 0;
        self.query("PRAGMA user_version", &[], &mut |row| row.get(0).map(|read| version = read).map_err(fault))?;
        Ok(version == VERSION)
    }

    /// Only for whoever has the lock of the store.
    pub(crate) fn upgrade(&self) -> Stored<()> {
        if self.is_upgraded()? {
            return Ok(());
        }
        SCHEMA.iter().try_for_each(|sql| self.run(sql, &[]))?;
        self.run(&format!("PRAGMA user_version = {VERSION}"), &[])?;
        self.documents().0.into_iter().try_for_each(|document| self.add_name(document))
    }

    fn run_if_upgraded(&self, sql: &str, values: &[&dyn rusqlite::ToSql]) -> Stored<()> {
        if self.is_upgraded()? { self.run(sql, values) } else { Ok(()) }
    }
}

/// Names. This is only an index: access is decided by the claims.
impl Tables<'_> {
    pub(super) fn add_name(&self, document: ScopeId) -> Stored<()> {
        let claims = match self.claims(document) {
            Err(StorageFault::Damaged(_)) => None,
            claims => claims?,
        };
        self.run_if_upgraded("REPLACE INTO names VALUES (?, ?)", &[&document.to_bytes(), &name_in(claims.as_deref())])
    }

    pub(super) fn rename(&self, document: ScopeId, claims: Option<&[u8]>) -> Stored<()> {
        let sql = "UPDATE names SET name = ?2 WHERE document = ?1 AND name != ?2";
        self.run_if_upgraded(sql, &[&document.to_bytes(), &name_in(claims)])
    }

    pub(super) fn remove_name(&self, document: ScopeId) -> Stored<()> {
        self.run_if_upgraded("DELETE FROM names WHERE document = ?", &[&document.to_bytes()])
    }

    /// Returns one page of the documents whose names begin with `prefix`, ordered by name and id, each with its size
    /// and time of change. `after` is the last document of the previous page.
    pub(super) fn list(
        &self,
        prefix: &str,
        after: Option<(&str, ScopeId)>,
        limit: usize,
        tails: &Tails,
    ) -> Stored<Vec<Listed>> {
        // Begin behind `after`, but not before the prefix. An empty id sorts before all others.
        let after = after.filter(|(name, _)| *name >= prefix);
        let (name, document) = after.map_or((prefix, Vec::new()), |(name, id)| (name, id.to_bytes().to_vec()));

        // UTF-8 never has the byte 0xff, so this lies above all names with the prefix.
        let end = [prefix.as_bytes(), &[0xff]].concat();
        let mut found = Vec::new();
        let sql = "SELECT document, name FROM names WHERE (name, document) > (?, ?) AND name < ? ORDER BY name, document LIMIT ?";
        self.query(sql, &[&name.as_bytes(), &document, &end, &count(limit)], &mut |row| {
            let name = String::from_utf8_lossy(blob(row, 1)).into_owned();
            let id = id(blob(row, 0)).ok_or_else(|| broken("the index of names was changed"))?;
            found.push(Listed { id, name, size_and_time: self.size_and_time(id, tails) });
            Ok(())
        })?;
        Ok(found)
    }
}

/// Tombstones. Each has the id twice, so a rebuild finds it after damage to either.
impl Tables<'_> {
    pub(crate) fn has_tombstone(&self, document: ScopeId) -> Stored<bool> {
        Ok(self.is_upgraded()?
            && self.one("SELECT bytes FROM tombstones WHERE document = ?", &[&document.to_bytes()])?.is_some())
    }

    /// All that can be found, and whether they are intact.
    pub(crate) fn tombstones(&self) -> (Vec<ScopeId>, Stored<()>) {
        match self.is_upgraded() {
            Ok(true) => self.tombstones_from(ScopeId::from_bytes([0; 16]), usize::MAX),
            other => (Vec::new(), other.map(drop)),
        }
    }

    /// Returns up to `limit` deleted documents, in order from the id `from` on, and an error beside them if a row is
    /// damaged. It goes on after a changed row, so that a rebuild keeps all that it can. The sealed id counts if it is
    /// intact, and otherwise the key.
    pub(super) fn tombstones_from(&self, from: ScopeId, limit: usize) -> (Vec<ScopeId>, Stored<()>) {
        let mut found = Vec::new();
        let mut intact = Ok(());
        let sql = "SELECT document, bytes FROM tombstones WHERE document >= ? ORDER BY document LIMIT ?";
        let read = self.query(sql, &[&from.to_bytes(), &count(limit)], &mut |row| {
            let key = blob(row, 0);
            let sealed = unseal(&[], blob(row, 1));
            if sealed != Some(key) {
                intact = Err(broken("a tombstone was changed"));
            }
            found.extend(id(sealed.unwrap_or(key)));
            Ok(())
        });
        (found, read.and(intact))
    }

    pub(crate) fn tombstone(&mut self, document: ScopeId, due: Option<&[u8]>) -> Stored<()> {
        if self.has_tombstone(document)? {
            return Ok(());
        }
        self.delete(document)?;
        self.set_due(document, due)?;
        let key = document.to_bytes();
        self.run("INSERT INTO tombstones VALUES (?, ?)", &[&key, &seal(&[], &key)])
    }

    /// Leaves no trace, so the document can be made again.
    pub(super) fn delete(&mut self, document: ScopeId) -> Stored<()> {
        match self.head(document) {
            Ok(None) => {}
            Ok(Some(_)) | Err(StorageFault::Damaged(_)) => self.erase(document)?,
            Err(fault) => return Err(fault),
        }
        self.set_claims(document, None)?;
        self.set_versions(document, None)?;
        self.set_due(document, None)
    }
}

/// Webhooks. A damaged one reads as no bytes.
impl Tables<'_> {
    pub(crate) fn set_due(&self, document: ScopeId, due: Option<&[u8]>) -> Stored<()> {
        let key = document.to_bytes();
        match due {
            Some(due) => self.run("REPLACE INTO due VALUES (?, ?)", &[&key, &seal(&key, due)]),
            None => self.run("DELETE FROM due WHERE document = ?", &[&key]),
        }
    }

    /// Returns up to `limit` documents that are marked as due, each with the bytes of its mark, in order after the id
    /// `after`. A mark is a relay's undelivered webhook, or a device's unsent edits. A damaged one gives empty bytes.
    pub(crate) fn due(&self, after: Option<ScopeId>, limit: usize) -> Stored<Vec<(ScopeId, Vec<u8>)>> {
        let after = after.map_or_default(|id| id.to_bytes().to_vec());
        let mut found = Vec::new();
        let sql = "SELECT document, bytes FROM due WHERE document > ? ORDER BY document LIMIT ?";
        self.query(sql, &[&after, &count(limit)], &mut |row| {
            let key = blob(row, 0);
            found.extend(id(key).map(|id| (id, unseal(key, blob(row, 1)).unwrap_or_default().to_vec())));
            Ok(())
        })?;
        Ok(found)
    }

    pub(super) fn delivered(&self, document: ScopeId, due: &[u8]) -> Stored<()> {
        let key = document.to_bytes();
        match self.one("SELECT bytes FROM due WHERE document = ?", &[&key])? {
            Some(row) if unseal(&key, &row).unwrap_or_default() == due => self.set_due(document, None),
            _ => Ok(()),
        }
    }
}
