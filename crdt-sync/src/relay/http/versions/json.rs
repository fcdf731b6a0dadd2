//! Versions, paths and changes as JSON.

use std::time::{Duration, UNIX_EPOCH};

use crdt_core::archive::{Authors, Version};
use crdt_core::changes::{Change, Observed, Path, Splice, Step};
use crdt_core::clocks::DotSet;
use crdt_core::internal::{TOPS, spell_id};
use crdt_core::migrations::Migration;
use crdt_core::types::tree::Parent;
use crdt_core::{Document, GSet, Value, WholeJson};
use serde_json::{Value as Json, json};

use crate::relay::base::webhook_payload::timestamp;
use crate::relay::documents::versions::Saved;

/// The field in which users sign in.
const AUTHORS: &str = "$authors";

pub(super) fn authors(document: &Document) -> Authors<Value> {
    Authors::new(document.g_set(AUTHORS).unwrap_or(&GSet::default()))
}

/// Describes each saved version as JSON: its id, name and time, and the users who have edited since the version before.
/// `authors` tells which user made which edits.
pub(super) fn versions(saved: &Saved, authors: &Authors<Value>) -> Vec<Json> {
    let mut all = Vec::new();
    let mut seen_before = &DotSet::new();
    for Version { id, name, time_ms, summary, .. } in saved.versions() {
        let users = authors.among(&summary.seen.difference(seen_before));
        let users: Json = users.into_iter().map(Value::to_json).filter(Json::is_string).collect();
        let time = timestamp(UNIX_EPOCH + Duration::from_millis(*time_ms));
        all.push(json!({ "id": id, "name": name, "time": time, "authors": users }));
        seen_before = &summary.seen;
    }
    all
}

pub(super) fn step(step: &Step) -> Json {
    step.clone().into_value().to_json()
}

/// Converts a path to a JSON array. Returns `None` for a path in one of the library's own fields, which the API hides.
fn path(path: &Path) -> Option<Json> {
    let ours = [AUTHORS, Document::VOTERS, Migration::FIELD];
    let is_ours = matches!(path.first(), Some(Step::Field(name)) if ours.contains(&name.as_str()));

    // Inside a `WholeJson`, the stored path has internal steps. `place_of` gives the path that a reader sees.
    (!is_ours).then(|| WholeJson::place_of(path).iter().map(step).collect())
}

pub(super) fn paths(paths: &[Path]) -> Json {
    paths.iter().filter_map(path).collect()
}

pub(super) fn changes(changes: &[Change]) -> Json {
    let splice = |splice: &Splice| json!({ "at": splice.at.len, "remove": splice.removed.len, "value": splice.text });
    let change = |change: &Change| {
        let path = path(&change.path)?;
        let is_text = [&change.before, &change.after]
            .iter()
            .any(|seen| matches!(seen, Observed::Length(_) | Observed::Revision(_)));
        Some(if is_text {
            json!({ "path": path, "splices": change.splices.iter().map(splice).collect::<Json>() })
        } else {
            json!({ "path": path, "before": observed(&change.before), "after": observed(&change.after) })
        })
    };
    changes.iter().filter_map(change).collect()
}

fn observed(observed: &Observed) -> Json {
    match observed {
        Observed::Absent => Json::Null,
        Observed::Present => true.into(),
        Observed::Flag(is_set) => (*is_set).into(),
        Observed::Number(number) => Value::Int(*number).to_json(),
        Observed::Values(values) => values.iter().map(Value::to_json).collect(),
        Observed::Index(index) => json!({ "index": index }),
        Observed::Node { parent: Parent::Node(node), .. } => json!({ "parent": spell_id(*node) }),
        Observed::Node { parent, .. } => {
            json!({ "parent": TOPS.iter().find(|(_, top)| top == parent).map(|(name, _)| name) })
        }
        _ => json!({ "$tooLarge": true }),
    }
}
