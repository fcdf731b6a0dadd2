//! A document as JSON, like a snapshot in JavaScript without its empty fields.

use crdt_core::plain::{Shape, Stored, Type, View};
use crdt_core::{Document, Migration};
use serde_json::Value as Json;

/// Converts a document to JSON by `schema`. Without one, the stored kinds decide. The fields that the library keeps for
/// voters and migrations are left out.
pub(super) fn document(document: &Document, schema: Option<&Shape>) -> Json {
    let mut json = shown(View::new(schema.unwrap_or(&Shape::new(Type::Any)), Stored::Record(document)));
    if let Json::Object(fields) = &mut json {
        fields.remove(Document::VOTERS);
        fields.remove(Migration::FIELD);
    }
    json
}

pub(super) fn shown(place: View<'_>) -> Json {
    place.read_fields(false).to_json()
}
