//! Views a store through a shape, which is its schema at run time.
//!
//! A *place* is the root, a field, the value of a key, or an item. Of the kinds of data in its [`Slot`], a view shows
//! only the one that the shape expects.

use core::any::Any;

use alloc::string::String;
use alloc::vec::Vec;

use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::Step;
use crate::data::parent::{Parent, TOPS};
use crate::data::shape::{Shape, Type};
use crate::data::snapshot::{Snapshot, parse_id, spell_id};
use crate::state::bytes::recode;
use crate::state::store::DotStore;
use crate::types::json::shown::{Container, Shown};
use crate::types::record::{DocumentList, DocumentMap, Slot};
use crate::types::tree::DocumentTree;
use crate::{Document, Node, RichText, Value};

/// What is stored at a place.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Stored<'a> {
    /// Nothing.
    Empty,
    /// A struct.
    Record(&'a Document),
    /// A map of data types.
    Map(&'a DocumentMap),
    /// A list.
    List(&'a DocumentList),
    /// A tree.
    Tree(&'a DocumentTree),
    /// A type that holds no others.
    Leaf(&'a Node),
    /// A value of JSON.
    Json(Shown<'a>),
}

impl<'a> From<Option<&'a Node>> for Stored<'a> {
    fn from(node: Option<&'a Node>) -> Self {
        match node {
            None => Self::Empty,
            Some(Node::Record(record)) => Self::Record(record),
            Some(Node::OrMap(map)) => Self::Map(map),
            Some(Node::GMap(map)) => Self::Map(map),
            Some(Node::List(list)) => Self::List(list),
            Some(Node::Tree(tree)) => Self::Tree(tree),
            Some(leaf) => Self::Leaf(leaf),
        }
    }
}

/// A place, as a shape shows it.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct View<'a> {
    /// What is expected there.
    pub shape: &'a Shape,
    /// What is there.
    pub stored: Stored<'a>,
    /// How many containers are around it in the bytes.
    pub levels: usize,
    /// Whether it lies in red data.
    pub is_red: bool,
    /// Whether fields that data leaves out are empty. Items are matched by guessing, so none may inherit a field.
    pub(crate) is_complete: bool,
}

type ReadRich<'f> = &'f dyn Fn(&RichText) -> Snapshot;

/// Calls `f` with a view of any store. A typed one is copied through its bytes, so that all types share one reader.
pub(crate) fn with<S: DotStore, R>(shape: &Shape, store: Option<&S>, f: impl FnOnce(View<'_>) -> R) -> Option<R> {
    let copy;
    let stored = match store.filter(|store| !store.is_bottom() && shape.kind().is_none_or(|kind| kind == S::KIND)) {
        None => Stored::Empty,
        Some(store) => match <dyn Any>::downcast_ref(store) {
            Some(document) => Stored::Record(document),
            None => {
                copy = untyped(store)?;
                Some(&copy).into()
            }
        },
    };
    Some(f(View::new(shape, stored)))
}

pub(crate) fn untyped<S: DotStore>(store: &S) -> Option<Node> {
    let mut dots = DotSet::new();
    store.visit(&mut |run, _| _ = dots.insert_dots(run));
    recode(&dots, S::KIND, &|to| S::encode_many(&[store], to), |from| Node::decode_many(S::KIND, 1, from))?.pop()
}

impl<'a> View<'a> {
    /// What is stored must have the kind of the shape.
    #[must_use]
    pub fn new(shape: &'a Shape, stored: Stored<'a>) -> Self {
        let map = if let Stored::Map(map) = stored { Some(map) } else { None };
        let stored = match (shape.of, stored) {
            (_, Stored::Json(_)) => stored,
            (Type::Json | Type::WholeJson, _) => Stored::Json(Shown::root(map, shape.of == Type::WholeJson)),
            (Type::Any, _) if Shown::is_whole(map) => Stored::Json(Shown::root(map, true)),
            _ => stored,
        };
        Self { shape, stored, levels: 0, is_red: shape.is_red, is_complete: false }
    }

    /// Returns the view of a child with this shape and content. The child lies deeper by the levels of this place, and
    /// inherits whether it is red and complete.
    pub(crate) fn inner(self, shape: &'a Shape, stored: Stored<'a>) -> Self {
        // JSON counts its own levels.
        let levels = self.levels + if self.shape.is_json() { 0 } else { self.shape.levels() };
        Self { levels, is_red: self.is_red || shape.is_red, is_complete: self.is_complete, ..Self::new(shape, stored) }
    }

    /// The object or array of JSON that is here.
    pub(crate) fn container(self) -> Option<Container<'a>> {
        if let Stored::Json(Shown::Object(it) | Shown::Array(it)) = self.stored { Some(it) } else { None }
    }

    /// The kind that a reader takes it for.
    #[must_use]
    pub fn kind(self) -> Option<Kind> {
        match self.stored {
            Stored::Json(Shown::Object(_)) => Some(Kind::OrMap),
            Stored::Json(Shown::Array(_)) => Some(Kind::List),
            Stored::Json(_) => None,
            _ => self.shape.kind(),
        }
    }

    /// Returns the data of all kinds that is stored one step below. Returns `None` if the step does not fit this place,
    /// or leads to an item, a node or a key of a `WholeMap` that is not there.
    pub(crate) fn slot<'s>(self, step: &'s Step) -> Option<Slot<'a, 's>> {
        Some(match (self.stored, step) {
            (Stored::Record(record), Step::Field(name)) => Slot::Field(record, name),
            (Stored::Map(map), Step::Key(key)) if self.shape.shows_key(key) => {
                // A `WholeMap` keeps the value of a key as the item of a special list. Other shapes must not take that
                // for a list. `as_whole` recognises it, and gives `Some(None)` if the key was removed.
                match (self.shape.of, map.get(key.clone(), Kind::List).and_then(Node::as_whole)) {
                    (Type::WholeMap | Type::Any, Some(value)) => Slot::Item(value?),
                    (Type::WholeMap, None) => return None,
                    (_, Some(_)) if self.shape.item().kind() == Some(Kind::List) => return None,
                    _ => Slot::Key(map, key),
                }
            }
            (Stored::List(list), Step::Item { id, .. }) => Slot::Item(list.data_of(*id)?),
            (Stored::Tree(tree), Step::Item { id, .. }) => Slot::Item(tree.data(*id)?),
            _ => return None,
        })
    }

    /// Returns the view of a child, which shows the kind in `slot` that `shape` expects. If the shape has no type, it
    /// guesses: JSON first, then a register, as that may hide other kinds, and then any kind.
    pub(crate) fn in_slot(self, shape: &'a Shape, slot: Slot<'a, '_>) -> Self {
        let stored = match shape.kind() {
            Some(kind) => slot.get(kind).into(),
            None => Shown::guess(slot)
                .map_or_else(|| slot.get(Kind::LwwRegister).or_else(|| slot.nodes().next()).into(), Stored::Json),
        };
        self.inner(shape, stored)
    }

    /// The place that a step leads to, if something is there.
    #[must_use]
    pub fn below(self, step: &Step) -> Option<Self> {
        // JavaScript and JSON cannot tell the key 2 from 2.0.
        self.exactly_below(step).or_else(|| match step {
            Step::Key(Value::Int(int)) if self.shape.keys == crate::data::shape::Keys::Number => {
                self.exactly_below(&Step::Key(crate::value::Float::new(*int as i64 as f64)?.into()))
            }
            Step::Key(key @ Value::Float(_)) if !self.shape.key_type.is_any() => {
                self.exactly_below(&Step::Key(crate::value::convert::integer(key)?.into()))
            }
            _ => None,
        })
    }

    pub(crate) fn exactly_below(self, step: &Step) -> Option<Self> {
        let shape = self.shape.below(step)?;
        match (self.stored, step) {
            (Stored::Json(shown), _) => Some(self.inner(shape, Stored::Json(shown.below(step)?))),
            (Stored::Leaf(Node::LwwMap(map)), Step::Key(key)) if self.shape.shows_key(key) => {
                let value = map.get(key).filter(|value| self.shape.values.takes(value))?;
                Some(self.inner(
                    if self.shape.values.is_any() { shape } else { self.shape },
                    Stored::Json(Shown::Scalar(value)),
                ))
            }
            _ => {
                let slot = self.slot(step)?;
                let is_there = match shape.kind() {
                    _ if matches!(slot, Slot::Item(_)) => true,
                    Some(kind) => slot.has(kind),
                    None => Kind::KNOWN.iter().any(|kind| slot.has(*kind)),
                };
                is_there.then(|| self.in_slot(shape, slot))
            }
        }
    }

    /// The same place, with nothing in it.
    #[must_use]
    pub fn empty_below(self, step: &Step) -> Option<Self> {
        Some(self.inner(self.shape.below(step)?, Stored::Empty))
    }

    /// Whether all that is here, or is meant to be, can be removed.
    #[must_use]
    pub fn is_removable(self) -> bool {
        let is_stored_so =
            !matches!(self.stored, Stored::Record(it) if !it.iter().all(|(_, node)| node.is_removable()));
        is_stored_so
            && self.shape.kind().is_none_or(|kind| kind == Kind::Record || kind.is_removable())
            && self.shape.fields.iter().all(|(_, field)| self.inner(field, Stored::Empty).is_removable())
    }

    /// The number of items of a list or an array.
    #[must_use]
    pub fn count(self) -> usize {
        match self.stored {
            Stored::List(list) => list.len(),
            Stored::Json(Shown::Array(array)) => array.len(),
            _ => 0,
        }
    }

    /// The index of an item of a list or an array.
    #[must_use]
    pub fn position(self, id: Dot) -> Option<usize> {
        match self.stored {
            Stored::List(list) => list.position(id),
            Stored::Json(Shown::Array(array)) => array.position(id),
            _ => None,
        }
    }

    /// The step that a name, a key, an index or an id stands for here.
    #[must_use]
    pub fn step(self, name: &Value) -> Option<Step> {
        Some(match (self.kind()?, name) {
            (Kind::Record, Value::Text(name)) => Step::Field(name.clone()),
            (Kind::OrMap | Kind::GMap | Kind::LwwMap, key) if self.shape.shows_key(key) => Step::Key(key.clone()),
            (Kind::Tree | Kind::List, Value::Text(id)) => item(parse_id(id)?),
            (Kind::List, Value::Int(index)) => {
                let index = usize::try_from(*index).ok()?;
                item(if let Stored::List(list) = self.stored { list.id(index) } else { self.container()?.id(index) }?)
            }
            _ => return None,
        })
    }

    /// The items of a list or an array, or the nodes of a tree.
    #[must_use]
    pub fn items(self) -> Vec<(Dot, Self)> {
        let shape = self.shape.item();
        match self.stored {
            Stored::List(list) => {
                let mut items = Vec::with_capacity(list.len());
                items.extend(list.ids_and_data().map(|(id, it)| (id, self.in_slot(shape, Slot::Item(it)))));
                items
            }
            Stored::Tree(tree) => tree.ids().filter_map(|id| Some((id, self.below(&item(id))?))).collect(),
            Stored::Json(Shown::Array(array)) => {
                array.items().into_iter().map(|(id, it)| (id, self.inner(shape, Stored::Json(it)))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Visits the keys of a map of data types in ascending order, each with its value.
    pub fn visit_entries(self, visit: &mut dyn FnMut(&Value, Self)) {
        let Stored::Map(map) = self.stored else { return };
        let shape = self.shape.item();
        let mut visit_shown = |key, slot| {
            if self.shape.shows_key(key) {
                visit(key, self.in_slot(shape, slot));
            }
        };

        if self.shape.of == Type::WholeMap {
            for (key, node) in map.iter() {
                if let Some(Some(value)) = node.as_whole() {
                    visit_shown(key, Slot::Item(value));
                }
            }
        } else {
            for (key, kind) in map.keys() {
                if Some(kind) == shape.kind() {
                    visit_shown(key, Slot::Key(map, key));
                }
            }
        }
    }

    /// The steps that may lead to something, ascending unless they are items.
    #[must_use]
    pub fn steps(self) -> Vec<Step> {
        let mut steps = Vec::new();
        match self.stored {
            _ if self.shape.of == Type::Of(Kind::Record) => {
                for (name, _) in self.shape.fields.iter() {
                    steps.push(Step::Field(name.clone()));
                }
            }
            Stored::Record(record) => {
                for (name, _) in record.iter() {
                    steps.push(Step::Field(name.clone()));
                }
            }
            Stored::Map(map) | Stored::Json(Shown::Object(Container { map: Some(map), .. })) => {
                for (key, _) in map.keys() {
                    steps.push(Step::Key(key.clone()));
                }
            }
            Stored::Leaf(Node::LwwMap(map)) => {
                for (key, _) in map.iter() {
                    steps.push(Step::Key(key.clone()));
                }
            }
            _ => {
                for (id, _) in self.items() {
                    steps.push(item(id));
                }
            }
        }

        steps.dedup();
        steps
    }

    /// All that shows here.
    #[must_use]
    pub fn read(self) -> Snapshot {
        self.read_fields(true)
    }

    /// The same, with or without the empty fields of structs.
    #[must_use]
    pub fn read_fields(self, with_empty: bool) -> Snapshot {
        self.read_with(with_empty, &blocks)
    }

    /// The same, with what `rich` returns for each rich text.
    #[must_use]
    pub fn read_with(self, with_empty: bool, rich: ReadRich<'_>) -> Snapshot {
        match (self.stored, self.shape.kind()) {
            (Stored::Json(Shown::Scalar(value)), _) => {
                self.shape.values.convert(value).as_deref().map_or_default(Snapshot::from)
            }
            (Stored::Json(Shown::Long(pieces)), _) => Snapshot::Scalar(pieces.text().into()),
            (Stored::List(_) | Stored::Json(Shown::Array(_)), _) => {
                let items = self.items();
                let mut data = Vec::with_capacity(items.len());
                let mut ids = Vec::with_capacity(items.len());
                for (id, item) in items {
                    data.push(item.read_with(with_empty, rich));
                    ids.push(id);
                }
                Snapshot::List(data, ids)
            }
            (Stored::Tree(_), _) | (_, Some(Kind::Tree)) => {
                let outline = |(name, top): &(&str, Parent)| ((*name).into(), self.outline(*top, with_empty, rich));
                Snapshot::map(TOPS.iter().map(outline).collect())
            }
            (Stored::Record(_) | Stored::Map(_) | Stored::Json(_) | Stored::Leaf(Node::LwwMap(_)), _)
            | (_, Some(Kind::Record | Kind::OrMap | Kind::GMap | Kind::LwwMap)) => {
                let entry = |step: Step| {
                    let data = match self.below(&step) {
                        Some(below) => below,
                        None if with_empty && matches!(step, Step::Field(_)) => self.empty_below(&step)?,
                        None => return None,
                    };
                    let data = data.read_with(with_empty, rich);
                    Some((step.into_value(), data))
                };
                Snapshot::Map(self.steps().into_iter().filter_map(entry).collect())
            }
            #[cfg(feature = "markdown")]
            (stored, Some(Kind::RichText)) if self.shape.format.is_some() => match (stored, self.shape.format) {
                (Stored::Leaf(Node::RichText(text)), Some(format)) => {
                    text.formatted(format).map_or_else(|_| too_large(), |text| Snapshot::Scalar(text.into()))
                }
                _ => Snapshot::Scalar("".into()),
            },
            (Stored::Leaf(node), _) if !self.shape.values.is_any() => self.shape.values.read(node, leaf(node, rich)),
            (Stored::Leaf(node), _) => leaf(node, rich),
            (Stored::Empty, kind) => kind.map_or(Snapshot::Absent, |kind| leaf(&Node::empty(kind, 0), rich)),
        }
    }

    /// A tree may be deeper than readers of plain data can nest.
    fn outline(self, top: Parent, with_empty: bool, rich: ReadRich<'_>) -> Snapshot {
        let mut rows = Vec::new();
        if let Stored::Tree(tree) = self.stored {
            for (id, depth) in tree.descendants(top) {
                rows.push(Snapshot::Map(Vec::from([
                    ("data".into(), self.below(&item(id)).map_or_default(|it| it.read_with(with_empty, rich))),
                    ("depth".into(), Snapshot::Scalar(depth.into())),
                    ("id".into(), Snapshot::Scalar(spell_id(id).into())),
                ])));
            }
        }
        Snapshot::List(rows, Vec::new())
    }
}

pub(crate) fn item(id: Dot) -> Step {
    Step::Item { id, index: None }
}

impl Step {
    /// Returns the name, the key or the element. The id of an item becomes a string, as in JavaScript.
    #[must_use]
    pub fn into_value(self) -> Value {
        match self {
            Self::Field(name) => name.into(),
            Self::Key(value) | Self::Element(value) => value,
            Self::Item { id, .. } => spell_id(id).into(),
        }
    }
}

/// Reads a type that holds no others as plain data. The elements of a set are sorted, so equal sets read alike.
fn leaf(node: &Node, rich: ReadRich<'_>) -> Snapshot {
    let list = |values: Vec<&Value>| Snapshot::List(values.into_iter().map(Snapshot::from).collect(), Vec::new());
    let sorted = |mut values: Vec<&Value>| {
        values.order();
        list(values)
    };
    Snapshot::Scalar(match node {
        Node::GCounter(counter) => Value::Int(counter.value().try_into().unwrap_or(i128::MAX)),
        Node::PnCounter(counter) => Value::Int(counter.value()),
        Node::BoundedCounter(counter) => Value::Int(counter.value()),
        Node::Counter(counter) => Value::Int(counter.value()),
        Node::EwFlag(flag) => flag.is_set().into(),
        Node::DwFlag(flag) => flag.is_set().into(),
        Node::Text(text) => String::from_iter(text.chunks()).into(),
        Node::LwwRegister(register) => return register.get().map_or_default(Snapshot::from),
        Node::MvRegister(register) => return list(register.values()),
        Node::GSet(set) => return sorted(set.iter().collect()),
        Node::OrSet(set) => return sorted(set.iter().collect()),
        Node::RwSet(set) => return sorted(set.iter().collect()),
        Node::RichText(text) => return rich(text),
        _ => return list(Vec::new()),
    })
}

fn blocks(text: &RichText) -> Snapshot {
    if cfg!(crdt_small) {
        // A page makes the blocks by itself, from what its editor keeps anyway. Here it only compares.
        return text.digest().into();
    }
    text.bounded_value().map_or_else(too_large, Snapshot::from)
}

fn too_large() -> Snapshot {
    Snapshot::Map([(TOO_LARGE.into(), Snapshot::Scalar(true.into()))].into())
}

pub(crate) const TOO_LARGE: &str = "$tooLarge";
