//! A document as JSON, like a snapshot in JavaScript without its empty fields.

use crdt_core::Document;
use crdt_core::plain::{Shape, Snapshot, Stored, Type, View};
use serde_json::Value as Json;

use super::values::{to_json, to_key};

/// Without a schema, the stored kinds decide.
pub(super) fn document(document: &Document, schema: Option<&Shape>) -> Json {
    let mut json = shown(View::new(schema.unwrap_or(&Shape::new(Type::Any)), Stored::Record(document)));
    if let Json::Object(fields) = &mut json {
        fields.remove(Document::VOTERS);
    }
    json
}

pub(super) fn shown(place: View<'_>) -> Json {
    json_of(place.read_fields(false))
}

fn json_of(data: Snapshot) -> Json {
    match data {
        Snapshot::Scalar(value) => to_json(&value),
        Snapshot::List(items, _) => items.into_iter().map(json_of).collect(),
        Snapshot::Map(entries) => entries.into_iter().map(|(key, data)| (to_key(&key), json_of(data))).collect(),
        _ => Json::Null,
    }
}
