//! Reads. They need no lease.

use std::ops::Range;

use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::pool::{Pool, Value, column, value};
use crate::primitives::{ScopeId, StorageFault};
use crate::relay::database::sqlite::rows;
use crate::relay::database::{Each, Listed, Stored, damaged};

/// Two tables name each document, so damage to one can't make it look new.
const SIZE: &str = "select (select bytes from crdt_documents where document = $1), exists (select from crdt_journal where document = $1)";
const ENTRIES: &str =
    "select number, entry from crdt_journal where document = $1 and number >= $2 and number < $3 order by number";
/// One statement sees one moment, whatever the owner does meanwhile.
const WHOLE: &str = "
    select number, entry, first, next from (select * from crdt_journal where document = $1) journal
    full join (select * from crdt_documents where document = $1) head using (document) order by number";
const LIST: &str = "
    select document, name, bytes, changed from crdt_documents
    where substr(name, 1, 1024) between substr(greatest($1, $2), 1, 1024) and substr($1, 1, 1024) || '\\xff'::bytea
        and substr(name, 1, length($1)) = $1 and (name, document) > ($2, $3)
    order by substr(name, 1, 1024), name, document limit $4";
const DUE: &str = "select document, due from crdt_outbox where document > $1 and get_byte(document, 15) % $2 = $3 order by document limit $4";

pub(crate) struct Tables(pub(super) Pool);

/// What can be read of a document.
pub(crate) struct Remains {
    pub(crate) entries: Vec<Vec<u8>>,
    /// Why those are not all.
    pub(crate) damage: Option<StorageFault>,
}

impl Remains {
    /// Calls `each` with all entries in order, numbered from 0. If the document is damaged, it fails before the first.
    pub(super) fn scan(self, each: Each<'_>) -> Stored<()> {
        self.damage.map_or_else(|| (0..).zip(self.entries).try_for_each(|(number, entry)| each(number, &entry)), Err)
    }
}

pub(super) fn bytes(bytes: impl Into<Vec<u8>>) -> Value {
    value(bytes.into(), Type::BYTEA)
}

/// `None` comes before all ids.
pub(super) fn id(document: impl Into<Option<ScopeId>>) -> Value {
    bytes(document.into().map_or(Vec::new(), |document| document.to_bytes().to_vec()))
}

fn number(number: impl TryInto<i64>) -> Value {
    value(number.try_into().unwrap_or(i64::MAX), Type::INT8)
}

fn id_in(row: &Row) -> Stored<ScopeId> {
    let id = column::<&[u8]>(row, 0)?.try_into();
    id.map(ScopeId::from_bytes).map_err(|_| StorageFault::Damaged("the id of a document was changed".to_owned()))
}

fn intact(document: ScopeId, row: &Row) -> Option<(u64, &[u8])> {
    let number = row.try_get::<_, i64>(0).ok()?.cast_unsigned();
    Some((number, rows::unseal(&rows::key(document, number), row.try_get(1).ok()?)?))
}

/// Passes on each of these numbers in order, or fails.
fn expect(document: ScopeId, rows: &[Row], numbers: Range<u64>, each: Each<'_>) -> Stored<()> {
    let mut found = rows.iter().filter_map(|row| intact(document, row));
    for number in numbers {
        let entry = found.next().filter(|(found, _)| *found == number);
        each(
            number,
            entry.ok_or_else(|| damaged(document, format_args!("its entry {number} is lost or was changed")))?.1,
        )?;
    }
    Ok(())
}

impl Tables {
    /// The stored bytes of a document, if there is one.
    pub(crate) fn size(&self, document: ScopeId) -> Stored<Option<u64>> {
        let row = self.0.one(SIZE, vec![id(document)])?;
        match (column::<Option<i64>>(&row, 0)?, column(&row, 1)?) {
            (None, true) => Err(damaged(document, "its head is lost")),
            (size, _) => Ok(size.map(i64::cast_unsigned)),
        }
    }

    /// The id under which the store votes.
    pub(crate) fn id(&self) -> Stored<crdt_core::ReplicaId> {
        let id = id_in(&self.0.one("select uuid_send(id) from crdt_store", Vec::new())?)?;
        Ok(crdt_core::ReplicaId::from_bytes(id.to_bytes()))
    }

    /// Readiness rests on this. So it names the tables of the documents, and fails if this role may not read all their rows.
    pub(super) fn count(&self) -> Stored<usize> {
        const COUNT: &str =
            "select documents from crdt_store where not exists (select from crdt_documents, crdt_journal where false)";
        Ok(column::<i64>(&self.0.one(COUNT, Vec::new())?, 0)?.try_into().unwrap_or(0))
    }

    pub(super) fn entries(&self, document: ScopeId, numbers: Range<u64>, each: Each<'_>) -> Stored<()> {
        let pool = self.0.for_bytes(self.size(document)?.unwrap_or(0));
        expect(
            document,
            &pool.query(ENTRIES, vec![id(document), number(numbers.start), number(numbers.end)])?,
            numbers,
            each,
        )
    }

    pub(crate) fn remains(&self, document: ScopeId) -> Stored<Option<Remains>> {
        let pool = self.0.for_bytes(self.size(document).ok().flatten().unwrap_or(0));
        let rows = pool.query(WHOLE, vec![id(document)])?;
        let Some(head) = rows.first() else { return Ok(None) };
        let damage = match column::<Option<i64>>(head, 2)?.zip(column::<Option<i64>>(head, 3)?) {
            Some((first, next)) => {
                expect(document, &rows, first.cast_unsigned()..next.cast_unsigned(), &mut |_, _| Ok(())).err()
            }
            None => Some(damaged(document, "its head is lost")),
        };
        Ok(Some(Remains {
            entries: rows.into_iter().filter_map(|row| Some(intact(document, &row)?.1.to_vec())).collect(),
            damage,
        }))
    }

    pub(crate) fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        let sql = "select claims from crdt_documents where document = $1 and claims is not null";
        let Some(row) = self.0.query(sql, vec![id(document)])?.pop() else { return Ok(None) };
        let claims = rows::unseal(&document.to_bytes(), column(&row, 0)?);
        Ok(Some(claims.ok_or_else(|| damaged(document, "its name or its users' ids were changed"))?.to_vec()))
    }

    pub(crate) fn list(&self, prefix: &str, after: Option<(&str, ScopeId)>, limit: usize) -> Stored<Vec<Listed>> {
        let (name, document) = after.unzip();
        let listed = |row: &Row| {
            let size_and_time = Some((column::<i64>(row, 2)?.cast_unsigned(), column(row, 3)?));
            Ok(Listed { id: id_in(row)?, name: String::from_utf8_lossy(column(row, 1)?).into_owned(), size_and_time })
        };
        self.0
            .query(LIST, vec![bytes(prefix), bytes(name.unwrap_or("")), id(document), number(limit)])?
            .iter()
            .map(listed)
            .collect()
    }

    /// Every document at one moment, also those whose head is lost.
    pub(crate) fn all(&self) -> Stored<Vec<Listed>> {
        let patient = Self(self.0.for_bytes(1 << 30));
        let mut all = patient.list("", None, usize::MAX)?;
        for row in patient
            .0
            .query("select document from crdt_journal except select document from crdt_documents", Vec::new())?
        {
            all.push(Listed { id: id_in(&row)?, name: String::new(), size_and_time: None });
        }
        Ok(all)
    }

    pub(crate) fn tombstones(&self, from: ScopeId, limit: usize) -> Stored<Vec<ScopeId>> {
        let sql = "select document from crdt_tombstones where document >= $1 order by document limit $2";
        self.0.query(sql, vec![id(from), number(limit)])?.iter().map(id_in).collect()
    }

    /// One of so many shares of the webhooks.
    pub(super) fn due(
        &self,
        (share, shares): (usize, usize),
        after: Option<ScopeId>,
        limit: usize,
    ) -> Stored<Vec<(ScopeId, Vec<u8>)>> {
        let rows = self.0.query(DUE, vec![id(after), number(shares), number(share), number(limit)])?;
        rows.iter().map(|row| Ok((id_in(row)?, column(row, 1)?))).collect()
    }

    pub(super) fn delivered(&self, document: ScopeId, due: Vec<u8>) -> Stored<()> {
        self.0
            .query("delete from crdt_outbox where document = $1 and due = $2", vec![id(document), bytes(due)])
            .map(drop)
    }

    /// The lease under which a document is owned.
    pub(super) fn owner(&self, document: ScopeId) -> Stored<Option<i64>> {
        self.0
            .query("select relay from crdt_owners where document = $1", vec![id(document)])?
            .first()
            .map(|row| column(row, 0))
            .transpose()
    }
}
