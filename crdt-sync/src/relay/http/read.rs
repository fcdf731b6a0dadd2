//! A document as JSON, like a snapshot in JavaScript without its empty fields.

use crdt_core::Document;
use crdt_core::internal::{Stored, View};
use crdt_core::migrations::Migration;
use crdt_core::plain::{Shape, Type};
use serde_json::Value as Json;

/// Converts a document to JSON by `schema`. Without one, the stored kinds decide, and fields that a migration has
/// replaced are left out. So are always the fields that the library keeps for voters and migrations.
pub(super) fn document(document: &Document, schema: Option<&Shape>) -> Json {
    let mut json = match schema {
        Some(schema) => shown(View::new(schema, Stored::Record(document))),
        None => {
            let present = Migration::without_replaced_fields(document);
            shown(View::new(&Shape::new(Type::Any), Stored::Record(&present)))
        }
    };
    if let Json::Object(fields) = &mut json {
        fields.remove(Document::VOTERS);
        fields.remove(Migration::FIELD);
    }
    json
}

pub(super) fn shown(place: View<'_>) -> Json {
    place.read_fields(false).to_json()
}
