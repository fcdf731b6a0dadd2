//! The saved versions of each document, as bytes. A store has these tables from its first version on.
//!
//! The bytes lie in pieces, so that no flush has to take all of them. A head says which pieces count. Two tables name each
//! document, so damage to one can't pass for a document without versions.

use super::rows::{VersionsHead, key, seal, unseal};
use super::tables::Tables;
use crate::backends::log::{COMPACTION_BYTES_MAX, Stored, damaged_versions};
use crate::platform::random::random;
use crate::primitives::ScopeId;

const SCHEMA: [&str; 2] = [
    "CREATE TABLE version_heads (document BLOB PRIMARY KEY, bytes BLOB) WITHOUT ROWID",
    "CREATE TABLE version_pieces (document BLOB, number INTEGER, bytes BLOB, PRIMARY KEY (document, number))",
];

/// What one flush does to replace the versions of a document.
pub(super) struct Step {
    /// It is stored once the last piece is.
    pub(super) head: VersionsHead,
    /// The steps after the last piece only drop old ones.
    pub(super) piece: Option<(u64, Vec<u8>)>,
}

impl VersionsHead {
    /// With random numbers, which neither the present pieces have, nor those of a write that was cut short.
    pub(super) fn of(bytes: &[u8]) -> Self {
        let first = u64::from_le_bytes(random()) >> 2;
        Self { first, next: first + bytes.len().div_ceil(COMPACTION_BYTES_MAX).max(1) as u64 }
    }

    pub(super) fn steps(self, bytes: &[u8]) -> impl Iterator<Item = Step> {
        let mut pieces = bytes.chunks(COMPACTION_BYTES_MAX);
        (self.first..self.next)
            .map(move |number| Step { head: self, piece: Some((number, pieces.next().unwrap_or_default().to_vec())) })
    }
}

impl Tables<'_> {
    fn keeps_versions(&self) -> Stored<bool> {
        Ok(self.one("SELECT name FROM sqlite_schema WHERE name = 'version_heads'", &[])?.is_some())
    }

    /// Reads the saved versions of a document by joining the pieces that its head names. Returns `None` if it has none.
    /// Fails if the head or a piece is damaged or lost.
    pub(crate) fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        if !self.keeps_versions()? {
            return Ok(None);
        }

        let id = document.to_bytes();
        let damaged = || damaged_versions(document);
        let head = match self.one("SELECT bytes FROM version_heads WHERE document = ?", &[&id])? {
            Some(row) => VersionsHead::decode(&id, &row).ok_or_else(damaged)?,
            // The default head names no piece, so this asks for any piece at all. If there is one, its head is lost.
            None if self.has_other_pieces(document, VersionsHead::default())? => return Err(damaged()),
            None => return Ok(None),
        };
        let mut bytes = None::<Vec<u8>>;
        for number in head.first..head.next {
            let sql = "SELECT bytes FROM version_pieces WHERE document = ? AND number = ?";
            let row = self.one(sql, &[&id, &number.cast_signed()])?.unwrap_or_default();
            // `unseal` verifies and strips the checksum, which also covers the document and the number. A missing row
            // fails it, too.
            let piece = unseal(&key(document, number), &row).filter(|piece| !piece.is_empty());
            bytes.get_or_insert_default().extend(piece.ok_or_else(damaged)?);
        }
        Ok(bytes)
    }

    pub(super) fn has_other_pieces(
        &self,
        document: ScopeId,
        VersionsHead { first, next }: VersionsHead,
    ) -> Stored<bool> {
        let sql = "SELECT document FROM version_pieces WHERE document = ? AND (number < ? OR number >= ?) LIMIT 1";
        Ok(self.one(sql, &[&document.to_bytes(), &first.cast_signed(), &next.cast_signed()])?.is_some())
    }

    /// Does one flush's share of replacing the versions of a document. It writes the step's piece, and with the last
    /// piece the new head, which switches over atomically. From then on, each step deletes one piece that the head does
    /// not name.
    pub(super) fn step_versions(&self, document: ScopeId, Step { head, piece }: &Step) -> Stored<()> {
        let id = document.to_bytes();
        if !self.keeps_versions()? {
            SCHEMA.iter().try_for_each(|sql| self.run(sql, &[]))?;
        }
        if let Some((number, piece)) = piece {
            let sealed = seal(&key(document, *number), piece);
            self.run("REPLACE INTO version_pieces VALUES (?, ?, ?)", &[&id, &number.cast_signed(), &sealed])?;
            if number + 1 < head.next {
                // Pieces without a head read as damage, so a document's first write gets an empty head meanwhile.
                let none = VersionsHead::default().encode(&id);
                return self.run("INSERT OR IGNORE INTO version_heads VALUES (?, ?)", &[&id, &none]);
            }
            self.run("REPLACE INTO version_heads VALUES (?, ?)", &[&id, &head.encode(&id)])?;
        }

        let sql = "DELETE FROM version_pieces
            WHERE rowid = (SELECT rowid FROM version_pieces WHERE document = ? AND (number < ? OR number >= ?))";
        self.run(sql, &[&id, &head.first.cast_signed(), &head.next.cast_signed()])
    }

    /// Replaces or deletes them in this one transaction.
    pub(crate) fn set_versions(&self, document: ScopeId, bytes: Option<&[u8]>) -> Stored<()> {
        if self.keeps_versions()? {
            self.run("DELETE FROM version_heads WHERE document = ?", &[&document.to_bytes()])?;
            self.run("DELETE FROM version_pieces WHERE document = ?", &[&document.to_bytes()])?;
        }
        let Some(bytes) = bytes else { return Ok(()) };
        VersionsHead::of(bytes).steps(bytes).try_for_each(|step| self.step_versions(document, &step))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backends::sqlite::file;

    #[test]
    fn a_write_that_is_cut_short_leaves_the_old_versions_and_a_lost_row_is_damage() {
        let folder = tempfile::tempdir().unwrap();
        let document = ScopeId::named("a");
        let connection = file::connect_or_make(&file::path_in(folder.path())).unwrap();
        for table in ["version_heads", "version_pieces"] {
            let tables = Tables::write(&connection).unwrap();
            let mut old = None;
            for new in [vec![1; 2 * COMPACTION_BYTES_MAX + 1], vec![2; 2 * COMPACTION_BYTES_MAX], vec![3]] {
                for step in VersionsHead::of(&new).steps(&new) {
                    assert!(tables.versions(document).unwrap() == old);
                    tables.step_versions(document, &step).unwrap();
                }
                old = Some(new);
            }
            assert_eq!(tables.versions(document).unwrap(), old);
            tables.run(&format!("DELETE FROM {table}"), &[]).unwrap();
            assert!(tables.versions(document).is_err(), "{table}");
        }
    }
}
