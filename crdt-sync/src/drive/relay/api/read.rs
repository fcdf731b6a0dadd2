//! A document as JSON, like a snapshot in JavaScript. Without a schema, the stored kinds decide.

use crdt_core::types::record::{Name, Nodes};
use crdt_core::{Document, DocumentItem, DocumentList, DocumentMap, DocumentTree, Dot, Kind, Node, Parent, Value};
use serde_json::{Value as Json, json};

use super::schema::{Fields, Type};
use super::values::{integer, to_json, to_key};

pub(super) fn document(document: &Document, schema: Option<&Fields>) -> Json {
    let mut json = record(document, schema);
    if let Json::Object(fields) = &mut json {
        fields.remove(Document::VOTERS);
    }
    json
}

/// What is under a name. Without a type, a register comes before other kinds, as it may hide them.
pub(super) fn under<K: Name>(nodes: &Nodes<K>, name: &K, of: Option<&Type>) -> Option<Json> {
    let get = |kind| nodes.get(name.clone(), kind);
    let any = || get(Kind::LwwRegister).or_else(|| Kind::KNOWN.iter().copied().find_map(get));
    let found = of.map_or_else(any, |of| get(of.kind()))?;
    if let (Node::LwwRegister(register), None | Some(Type::InJson)) = (found, of)
        && let Some(container) = register.get().and_then(container_of).and_then(get)
    {
        return Some(node(container, Some(&Type::InJson)));
    }
    Some(node(found, of))
}

/// The container that a register stands for inside JSON.
pub(super) fn container_of(tag: &Value) -> Option<Kind> {
    match tag {
        Value::Record(fields) if fields.is_empty() => Some(Kind::OrMap),
        Value::List(items) if items.is_empty() => Some(Kind::List),
        _ => None,
    }
}

/// What a place of this type shows while nothing is stored in it.
pub(super) fn empty(of: &Type) -> Json {
    match of.kind() {
        Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter => json!(0),
        Kind::EwFlag | Kind::DwFlag => json!(false),
        Kind::RichText => rich_text(&crdt_core::RichText::default()),
        Kind::Text => json!(""),
        Kind::MvRegister | Kind::GSet | Kind::OrSet | Kind::RwSet | Kind::List => json!([]),
        Kind::OrMap | Kind::GMap | Kind::LwwMap | Kind::Record => json!({}),
        Kind::Tree => tree(&DocumentTree::default(), None),
        _ => Json::Null,
    }
}

fn node(node: &Node, of: Option<&Type>) -> Json {
    match node {
        Node::GCounter(counter) => integer(counter.value().try_into().unwrap_or(i128::MAX)),
        Node::PnCounter(counter) => integer(counter.value()),
        Node::BoundedCounter(counter) => integer(counter.value()),
        Node::Counter(counter) => integer(counter.value()),
        Node::EwFlag(flag) => flag.is_set().into(),
        Node::DwFlag(flag) => flag.is_set().into(),
        Node::LwwRegister(register) => register.get().map_or(Json::Null, to_json),
        Node::MvRegister(register) => register.values().into_iter().map(to_json).collect(),
        Node::GSet(set) => sorted(set.iter().collect()),
        Node::OrSet(set) => sorted(set.iter().collect()),
        Node::RwSet(set) => sorted(set.iter().collect()),
        Node::LwwMap(map) => map.iter().map(|(key, value)| (to_key(key), to_json(value))).collect(),
        Node::RichText(text) => rich_text(text),
        Node::Text(text) => text.to_string().into(),
        Node::OrMap(entries) => map(entries, of),
        Node::GMap(entries) => map(entries, of),
        Node::List(items) => list(items, of.and_then(Type::item)),
        Node::Tree(nodes) => tree(nodes, of.and_then(Type::item)),
        Node::Record(fields) => record(fields, if let Some(Type::Struct(schema)) = of { Some(schema) } else { None }),
        _ => Json::Null,
    }
}

/// Each block repeats its marks. So a client could make a few bytes read as gigabytes.
fn rich_text(text: &crdt_core::RichText) -> Json {
    let bytes_max = 64 * (size_of_val(text) + crdt_core::DotStore::heap_bytes(text));
    text.to_value(bytes_max).map_or_else(|| json!({ "$tooLarge": true }), |blocks| to_json(&blocks))
}

fn sorted(mut values: Vec<&Value>) -> Json {
    values.sort();
    values.into_iter().map(to_json).collect()
}

/// Each name once, however many kinds it has.
pub(super) fn names<K: Name>(nodes: &Nodes<K>) -> Vec<&K> {
    let mut names: Vec<_> = nodes.iter().map(|(name, _)| name).collect();
    names.dedup();
    names
}

fn record(fields: &Document, schema: Option<&Fields>) -> Json {
    let field = |name: &String| {
        let of = match schema {
            Some(schema) => Some(schema.get(name)?),
            None => None,
        };
        Some((name.clone(), under(fields, name, of)?))
    };
    names(fields).into_iter().filter_map(field).collect()
}

fn map(entries: &DocumentMap, of: Option<&Type>) -> Json {
    let value = |key: &Value| match (entries.get(key.clone(), Kind::List).and_then(Node::as_whole), of) {
        (Some(whole), None) => Some(item(whole?, None)),
        (whole, Some(Type::WholeMap(of))) => Some(item(whole??, Some(of))),
        _ => under(entries, key, of.and_then(Type::item)),
    };
    names(entries).into_iter().filter_map(|key| Some((to_key(key), value(key)?))).collect()
}

fn list(items: &DocumentList, of: Option<&Type>) -> Json {
    items.data().map(|data| item(data, of)).collect()
}

/// The parents in a tree that are no nodes.
pub(super) const TOPS: [(&str, Parent); 3] = [("root", Parent::Root), ("bin", Parent::Bin), ("strays", Parent::Strays)];

/// The id of a node or an item, as JavaScript writes it.
pub(super) fn id_of(dot: Dot) -> String {
    format!("{:032x}:{}", u128::from_be_bytes(dot.replica().to_bytes()), dot.counter())
}

/// Outlines, as a tree may be deeper than writers and readers of JSON can nest.
fn tree(nodes: &DocumentTree, of: Option<&Type>) -> Json {
    let row = |(node, depth): (Dot, usize)| json!({ "id": id_of(node), "depth": depth, "data": nodes.data(node).map(|data| item(data, of)) });
    TOPS.into_iter().map(|(name, top)| (name, nodes.descendants(top).map(row).collect::<Json>())).collect()
}

fn item(data: &DocumentItem, of: Option<&Type>) -> Json {
    under(data, &().into(), of).or_else(|| of.map(empty)).unwrap_or_default()
}
