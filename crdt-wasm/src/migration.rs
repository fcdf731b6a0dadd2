//! The functions of the seam for migrations. JavaScript makes the new data, and crdt-core decides all else.

use crdt_sync::crdt_core::internal::{Need, OldFieldsCache};
use crdt_sync::crdt_core::migrations::{Migration, Migrator};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::In;
use crate::rows::dots;
use crate::seam::{bytes, with};
use crate::tables::MigrationQuery;
use crate::versions::{Source, with_archive};

/// Reads the name of a migration, which identifies it.
fn read_migration(from: &mut In<'_>) -> Result<Migration, Code> {
    Ok(Migration::named(str::from_utf8(from.bytes()?).map_err(|_| Code::BadValue)?))
}

/// Answers a query about a migration. `about` is its name, its old shape, that of the schema, what the replica had seen before
/// the latest merges if that is known, and for a restore what the restoring replica has seen.
#[wasm_bindgen]
pub fn migration(doc: u32, query: u32, about: &[u8], data: &[u8], wall: f64) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let mut from = In::new(about);
            let state = doc.replica.state();
            let migration = read_migration(&mut from)?;
            let migrator = Migrator::new(migration).reading(from.shape(0)?);
            let mut migrator = migrator.keeping(&from.shape(0)?).at(wall as u64);
            if let earlier @ [_, ..] = from.bytes()? {
                let mut earlier = dots(earlier)?;
                let own = doc.replica.id();
                if let last @ 1.. = state.seen().last(own) {
                    earlier.insert_run(own, 1, last);
                }
                migrator = migrator.after(earlier);
            }

            let migrator = match (from.rest(), doc.replica.readable()) {
                ([], None) => migrator,
                ([], Some(at_server)) => migrator.read_only(at_server),
                (seen, _) => migrator.for_restore(dots(seen)?),
            };
            match MigrationQuery::of(query).ok_or(Code::BadBytes)? {
                MigrationQuery::Digest => {
                    let at = doc.old_fields.iter().position(|(other, _)| *other == migration).unwrap_or_else(|| {
                        doc.old_fields.push((migration, OldFieldsCache::default()));
                        doc.old_fields.len() - 1
                    });
                    out.raw(&migrator.digest(state, &dots(data)?, &mut doc.old_fields[at].1).to_le_bytes());
                    doc.replica.report_places(true);
                }
                MigrationQuery::Need => {
                    let need = migrator.need(state);
                    for it in [Need::FirstResult, Need::NewResult, Need::Comparison] {
                        out.u8((it == need).into());
                    }
                    out.u32(migrator.removed_results(state.seen()));
                }
                MigrationQuery::Writer => out.id(migrator.writer(state, data)),
                MigrationQuery::Finish => {
                    let mut from = In::new(data);
                    let result = if data.is_empty() { None } else { Some((from.id()?, doc.decode(from.rest())?)) };
                    let written = migrator.finish(state, result);
                    out.u8(Migration::changes_data(written.seen()).into());
                    out.raw(&written.encode());
                }
                MigrationQuery::Replaced => {
                    for it in &migrator.replaced(state) {
                        out.bytes(&it.encode());
                    }
                }
                MigrationQuery::Missed => {
                    if let Some(missed) = migrator.missed(state) {
                        out.count(missed.removed);
                        out.bytes(&missed.written.encode());
                    }
                }
                MigrationQuery::Dismiss => out.raw(&migrator.dismiss(state).encode()),
            }
            Ok(())
        })
    })
}

/// Answers whether a migration has written into the document.
#[wasm_bindgen]
pub fn is_migrated(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| Ok(Migration::dots_among(doc.replica.state().seen())))
            .map(|dots| out.u8((!dots.is_empty()).into()))
    })
}

/// What a replica merges before it restores this document, which is a migrated version.
#[wasm_bindgen]
pub fn migration_drafts(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            out.raw(&Migrator::drafts(doc.replica.state()).encode());
            Ok(())
        })
    })
}

/// The fields of a shape that a version lacks because of a migration. The names of the known migrations follow the shape.
#[wasm_bindgen]
pub fn fields_lacked(doc: u32, version: &[u8], about: &[u8], id: f64) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, out| {
        let mut from = In::new(about);
        let mut known = Vec::new();
        let shape = from.shape(0)?;
        while !from.left().is_empty() {
            known.push(read_migration(&mut from)?);
        }

        // Most often, the bytes of a version need not be decoded for this.
        if id.is_nan() && !Migration::may_lack_fields(doc.replica.state(), &known) {
            return Ok(());
        }
        Source::of(doc, id, version)?.lend(archive, &mut |version| {
            for path in &Migration::fields_lacked(version, doc.replica.state(), &shape, &known) {
                out.path(path);
            }
        })
    })
}
