//! Draws random schemas, and random plain data for them, for the tests of the short paths. `Chance` is a seeded
//! generator. Most functions take the `old` data and change it a little, so that an assignment edits what is there.

use std::format;
use std::prelude::rust_2024::*;

use crate::Value;
use crate::codec::Kind;
use crate::plain::{Shape, Type};
use crate::types::sequence::tests::Chance;
use crate::value::Fields;

#[derive(Clone, Debug)]
pub(super) enum Schema {
    Leaf(Type),
    Around(Type, Box<Schema>),
    Struct(Vec<(&'static str, Schema)>),
}

const LEAVES: [Type; 12] = [
    Type::Of(Kind::MvRegister),
    Type::Of(Kind::Counter),
    Type::Of(Kind::EwFlag),
    Type::Of(Kind::LwwRegister),
    Type::Of(Kind::LwwRegister),
    Type::Of(Kind::OrSet),
    Type::Of(Kind::LwwMap),
    Type::Of(Kind::Text),
    Type::Of(Kind::Text),
    Type::Of(Kind::RichText),
    Type::Json,
    Type::WholeJson,
];
pub(super) const CONTAINERS: [Type; 4] =
    [Type::Of(Kind::List), Type::Of(Kind::OrMap), Type::WholeMap, Type::Of(Kind::Tree)];
const NAMES: [&str; 4] = ["a", "b", "c", "d"];

impl Schema {
    /// Draws a struct of up to three fields, with at most `levels` containers below it.
    pub(super) fn random(levels: usize, chance: &mut Chance) -> Self {
        Self::Struct(NAMES[..=chance.below(3)].iter().map(|name| (*name, Self::field(levels, chance))).collect())
    }

    /// Draws the type of a field: a leaf, or a container of a struct or of another such type.
    fn field(levels: usize, chance: &mut Chance) -> Self {
        match chance.below(2 * levels + 1) {
            0 => Self::Leaf(LEAVES[chance.below(LEAVES.len())]),
            kind => {
                let item =
                    if kind % 2 == 0 { Self::field(levels - 1, chance) } else { Self::random(levels - 1, chance) };
                Self::Around(CONTAINERS[chance.below(CONTAINERS.len())], Box::new(item))
            }
        }
    }

    /// Converts this schema to the shape by which plain data is read and assigned.
    pub(super) fn shape(&self) -> Shape {
        match self {
            Self::Leaf(of) => Shape::new(*of),
            Self::Around(of, item) => Shape::around(*of, item.shape()),
            Self::Struct(fields) => {
                Shape::record(fields.iter().map(|(name, it)| ((*name).into(), it.shape())).collect())
            }
        }
    }

    /// Draws data for this schema: new data without `old`, and else data that differs from `old` in at most one place.
    pub(super) fn data(&self, old: Option<&Value>, chance: &mut Chance) -> Value {
        match self {
            Self::Struct(fields) => {
                let changed = chance.below(fields.len());
                record(fields.iter().enumerate().map(|(nth, (name, schema))| match field(old, name) {
                    Some(old) if nth != changed => (*name, old.clone()),
                    old => (*name, schema.data(old, chance)),
                }))
            }
            Self::Around(Type::Of(Kind::List), item) => list(old, chance, &|old, chance| item.data(old, chance)),
            Self::Around(Type::Of(Kind::Tree), item) => record([("root", nodes(item, field(old, "root"), chance))]),
            Self::Around(_, item) => map(old, chance, &|old, chance| item.data(old, chance)),
            Self::Leaf(Type::Of(Kind::Counter)) => (chance.below(9) as i64 - 3).into(),
            Self::Leaf(Type::Of(Kind::EwFlag)) => (chance.below(3) > 0).into(),
            Self::Leaf(Type::Of(Kind::OrSet)) => {
                Value::List((0..4i64).filter(|_| chance.below(2) == 0).map(Value::from).collect())
            }
            Self::Leaf(Type::Of(Kind::MvRegister)) => Value::List(Vec::from([scalar(chance)])),
            Self::Leaf(Type::Of(Kind::LwwMap)) => map(old, chance, &|_, chance| scalar(chance)),
            Self::Leaf(Type::Of(Kind::Text)) => text(old, chance),
            Self::Leaf(Type::Of(Kind::RichText)) => {
                // A rich text is a list of blocks. This one has a single block, whose content is a single run of text.
                let first =
                    |list: Option<&Value>| if let Some(Value::List(all)) = list { all.first().cloned() } else { None };
                let run = first(field(first(old).as_ref(), "content"));
                let content = Value::List(Vec::from([record([("text", text(field(run.as_ref(), "text"), chance))])]));
                Value::List(Vec::from([record([("attrs", record([])), ("content", content)])]))
            }
            Self::Leaf(Type::Json | Type::WholeJson) => map(old, chance, &|old, chance| json(old, 2, chance)),
            Self::Leaf(_) => scalar(chance),
        }
    }
}

type Make<'m> = &'m dyn Fn(Option<&Value>, &mut Chance) -> Value;

fn record<'n>(fields: impl IntoIterator<Item = (&'n str, Value)>) -> Value {
    Fields::new(fields).expect("the names differ").into()
}

fn field<'v>(value: Option<&'v Value>, name: &str) -> Option<&'v Value> {
    if let Some(Value::Record(fields)) = value { fields.get(name) } else { None }
}

/// Draws a string, a boolean or an integer.
fn scalar(chance: &mut Chance) -> Value {
    match chance.below(3) {
        0 => format!("word {}", chance.below(99)).as_str().into(),
        1 => (chance.below(2) == 0).into(),
        _ => (chance.below(999) as i64).into(),
    }
}

/// Draws a text by inserting or removing one letter in the old one, or in "tea". Some letters take several bytes.
fn text(old: Option<&Value>, chance: &mut Chance) -> Value {
    let mut letters: Vec<char> =
        if let Some(Value::Text(old)) = old { old.chars().collect() } else { "tea".chars().collect() };
    match chance.below(4) {
        0 if letters.len() > 1 => _ = letters.remove(chance.below(letters.len())),
        _ => letters.insert(chance.below(letters.len() + 1), ['x', 'é', '字', '😀', 'y'][chance.below(5)]),
    }
    letters.into_iter().collect::<String>().as_str().into()
}

/// Draws a short new list, or changes the old one by one insertion, removal, move or edit. `item` draws the data of an
/// item.
fn list(old: Option<&Value>, chance: &mut Chance, item: Make<'_>) -> Value {
    let Some(Value::List(mut items)) = old.cloned() else {
        return Value::List((0..chance.below(4)).map(|_| item(None, chance)).collect());
    };
    let at = chance.below(items.len().max(1));
    match if items.is_empty() { 0 } else { chance.below(8) } {
        0 | 1 => items.insert(chance.below(items.len() + 1), item(None, chance)),
        2 => _ = items.remove(at),
        3 => items[at..].rotate_left(1),
        _ => items[at] = item(Some(&items[at]), chance),
    }
    Value::List(items)
}

/// Draws a new map, or adds, edits or removes one key of the old one. `item` draws the data of a key.
fn map(old: Option<&Value>, chance: &mut Chance, item: Make<'_>) -> Value {
    let changed = NAMES[chance.below(NAMES.len())];
    record(NAMES.into_iter().filter_map(|name| {
        // An old map keeps all keys but `changed`. That one is there afterwards in 3 of 4 draws, and each key of a new
        // map in 2 of 4.
        let value = match field(old, name) {
            kept if old.is_some() && name != changed => kept.cloned(),
            kept => (chance.below(4) > usize::from(old.is_none())).then(|| item(kept, chance)),
        };
        Some((name, value?))
    }))
}

/// Draws the outline of a tree as a list of `{ data, depth }`. Each depth is then limited to one more than that of the
/// node before, so that every node has a parent.
fn nodes(item: &Schema, old: Option<&Value>, chance: &mut Chance) -> Value {
    let node = |depth, data| record([("data", data), ("depth", Value::Int(depth))]);
    let depth_of =
        |node: Option<&Value>| if let Some(Value::Int(depth)) = field(node, "depth") { Some(*depth) } else { None };
    let rows = list(old, chance, &|old, chance| {
        let depth = depth_of(old).filter(|_| chance.below(4) > 0).unwrap_or_else(|| chance.below(3) as i128);
        node(depth, item.data(field(old, "data"), chance))
    });
    // Starting at -1 limits the first node to the depth 0.
    let (Value::List(rows), mut depth) = (rows, -1) else { unreachable!() };
    let fitted = rows.iter().map(|row| {
        depth = depth_of(Some(row)).unwrap().min(depth + 1);
        node(depth, field(Some(row), "data").unwrap().clone())
    });
    Value::List(fitted.collect())
}

/// Draws a value of JSON with at most `levels` levels of containers. An old container is mostly edited, not replaced.
fn json(old: Option<&Value>, levels: usize, chance: &mut Chance) -> Value {
    let inner = |old: Option<&Value>, chance: &mut Chance| json(old, levels.saturating_sub(1), chance);
    match (old, if levels == 0 { 2 } else { chance.below(3) }) {
        (Some(Value::Record(_)), 0 | 1) => map(old, chance, &inner),
        (Some(Value::List(_)), 0 | 1) => list(old, chance, &inner),
        (_, 0) => map(None, chance, &inner),
        (_, 1) => list(None, chance, &inner),
        _ => scalar(chance),
    }
}
