//! The data of a store, whatever type it has.

use std::path::Path;

use crdt_core::codec::Kind;
use crdt_core::dot_store::DotStore;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::flag::DwFlag;
use crdt_core::types::map::LwwMap;
use crdt_core::types::record::{DocumentGrowMap, DocumentItem, DocumentList, DocumentMap};
use crdt_core::types::set::RwSet;
use crdt_core::{
    Counter, Document, EwFlag, GCounter, GSet, LwwRegister, MvRegister, Node, OrSet, PnCounter, Text, Value,
};
use crdt_sync::RedbStorage;
use crdt_sync::sans_io::OpenError;
use crdt_sync::store::{Loaded, StorageError, StorageFault};
use serde_json::{Map, Value as Json, json};

/// Passes to a macro each type that a store can hold, with how to make a [`Node`] of it.
macro_rules! each_kind {
    ($then:ident) => {
        $then! {
            Document => |store| Node::Record(Box::new(store));
            DocumentMap => |store| Node::OrMap(Box::new(store));
            DocumentGrowMap => |store| Node::GMap(Box::new(store));
            OrSet<Value> => Node::OrSet;
            MvRegister<Value> => Node::MvRegister;
            Counter => Node::Counter;
            LwwMap<Value, Value> => Node::LwwMap;
            LwwRegister<Value> => Node::LwwRegister;
            GSet<Value> => Node::GSet;
            RwSet<Value> => Node::RwSet;
            Text => Node::Text;
            DocumentList => |store| Node::List(Box::new(store));
            crdt_core::types::tree::DocumentTree => |store| Node::Tree(Box::new(store));
            EwFlag => Node::EwFlag;
            DwFlag => Node::DwFlag;
            GCounter => Node::GCounter;
            PnCounter => Node::PnCounter;
            BoundedCounter => Node::BoundedCounter;
        }
    };
}

/// Salvages a store with the first type that fits its data.
pub(super) fn salvage(path: &Path, damaged: &Path) -> Result<u64, StorageError> {
    macro_rules! all {
        ($($store:ty => $node:expr;)+) => { [$(|path: &Path, damaged: &Path| RedbStorage::salvage::<$store>(path, damaged)),+] };
    }
    let [first, others @ ..]: [fn(&Path, &Path) -> _; _] = each_kind!(all);
    others.iter().fold(first(path, damaged), |outcome, next| match outcome {
        Err(error) if matches!(error.fault(), StorageFault::Foreign(_)) => next(path, damaged),
        outcome => outcome,
    })
}

/// What the application sees: `{ "kind": …, "data": … }`. A register with several values is `{ "conflict": [ … ] }`.
pub fn content(loaded: &Loaded) -> Result<Json, String> {
    if loaded.rows.is_empty() {
        return Ok(json!({ "kind": null, "data": null }));
    }
    // The rows are of one kind, which they name; whoever reads them as another one hears of it at once.
    let mut refusal = None;
    let mut read = |outcome: Result<Node, OpenError>| match outcome {
        Ok(node) => Some(json!({ "kind": format!("{:?}", node.kind()), "data": json_of(&node) })),
        Err(error) => {
            // Of all complaints the one that is not about the kind tells what is wrong.
            let named = matches!(error, OpenError::Inconsistent(_));
            if named || refusal.is_none() {
                refusal = Some(error.to_string());
            }
            None
        }
    };
    macro_rules! first_of {
        ($($store:ty => $node:expr;)+) => {
            None$(.or_else(|| read(state::<$store>(loaded, $node))))+
        };
    }
    let found: Option<Json> = each_kind!(first_of);
    found.ok_or_else(|| refusal.unwrap_or_default())
}

fn state<S: DotStore + Clone>(loaded: &Loaded, node: impl FnOnce(S) -> Node) -> Result<Node, OpenError> {
    Ok(node(S::clone(&*loaded.state::<S>(0)?)))
}

fn json_of(node: &Node) -> Json {
    match node {
        Node::GCounter(counter) => number(counter.value()),
        Node::PnCounter(counter) => number(counter.value()),
        Node::BoundedCounter(counter) => number(counter.value()),
        Node::Counter(counter) => number(counter.value()),
        Node::LwwRegister(register) => register.get().map_or(Json::Null, plain),
        Node::MvRegister(register) => match register.values().as_slice() {
            [] => Json::Null,
            [one] => plain(one),
            several => json!({ "conflict": several.iter().map(|value| plain(value)).collect::<Vec<_>>() }),
        },
        Node::EwFlag(flag) => Json::Bool(flag.is_set()),
        Node::DwFlag(flag) => Json::Bool(flag.is_set()),
        Node::GSet(set) => set.iter().map(plain).collect(),
        Node::OrSet(set) => set.iter().map(plain).collect(),
        Node::RwSet(set) => set.iter().map(plain).collect(),
        Node::RichText(text) => text.to_value(1 << 30).as_ref().map_or(json!({ "too large": "RichText" }), plain),
        Node::Text(text) => Json::String(text.to_string()),
        Node::List(list) => list.data().map(item).collect(),
        Node::Tree(tree) => {
            let parent = |node| tree.parent(node).map(|parent| format!("{parent:?}"));
            let row =
                |node| json!({ "id": format!("{node}"), "parent": parent(node), "data": tree.data(node).map(item) });
            tree.ids().map(row).collect()
        }
        Node::OrMap(map) => keyed(map),
        Node::GMap(map) => keyed(map),
        Node::LwwMap(map) => map_of(map.iter().map(|(key, value)| (key.clone(), Kind::LwwMap, plain(value))).collect()),
        Node::Record(fields) => {
            let named = |(name, node): (&String, &Node)| (Value::Text(name.clone()), node.kind(), json_of(node));
            map_of(fields.iter().map(named).collect())
        }
        other => json!({ "unknown": format!("{:?}", other.kind()) }),
    }
}

fn item(data: &DocumentItem) -> Json {
    data.iter().next().map_or(Json::Null, |(_, node)| json_of(node))
}

fn keyed(map: &DocumentMap) -> Json {
    let shown = |node: &Node| node.as_whole().map_or_else(|| Some(json_of(node)), |value| value.map(item));
    map_of(map.iter().filter_map(|(key, node)| Some((key.clone(), node.kind(), shown(node)?))).collect())
}

/// An object where all keys are texts, else a list of pairs. Where one name has stores of several kinds, they follow it.
fn map_of(entries: Vec<(Value, Kind, Json)>) -> Json {
    let name = |(key, kind, _): &(Value, Kind, Json)| match key {
        Value::Text(name) => {
            let twice = entries.iter().filter(|(other, ..)| other == key).count() > 1;
            Some(if twice { format!("{name} ({kind:?})") } else { name.clone() })
        }
        _ => None,
    };
    let names: Option<Vec<String>> = entries.iter().map(name).collect();
    match names {
        Some(names) => Json::Object(names.into_iter().zip(entries.into_iter().map(|(.., value)| value)).collect()),
        None => entries.into_iter().map(|(key, _, value)| json!([plain(&key), value])).collect(),
    }
}

/// Numbers that JSON's readers would round are texts.
fn number(number: impl ToString + TryInto<i64> + Copy) -> Json {
    number.try_into().map_or_else(|_| Json::String(number.to_string()), Json::from)
}

fn plain(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Bool(truth) => Json::Bool(*truth),
        Value::Int(int) => number(*int),
        Value::Float(float) => json!(float.get()),
        Value::Text(text) => Json::String(text.clone()),
        Value::Bytes(bytes) => json!({ "bytes": bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() }),
        Value::List(values) => values.iter().map(plain).collect(),
        Value::Record(fields) => {
            Json::Object(fields.iter().map(|(name, value)| (name.clone(), plain(value))).collect::<Map<_, _>>())
        }
        other => Json::String(format!("{other:?}")),
    }
}
