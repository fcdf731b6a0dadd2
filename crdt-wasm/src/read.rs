//! What is at a place: as an answer to JavaScript, and as a reader sees it for changes.

use crdt_sync::crdt_core::small::Nested as _;
use crdt_sync::crdt_core::types::record::{Name as Named, Nodes};
use crdt_sync::crdt_core::{
    Document, DocumentItem, DocumentList, DocumentMap, DocumentTree, Kind, Node, Observed, Path, ReplicaId, Step, Value,
};

use crate::code::Code;
use crate::convert::Out;
use crate::handle::{Handle, Name};

/// Where a way leads.
#[derive(Clone, Copy)]
pub(crate) enum Place<'s> {
    Record(&'s Document),
    Map(&'s DocumentMap),
    List(&'s DocumentList),
    Tree(&'s DocumentTree),
    Leaf(&'s Node),
}

impl<'s> Place<'s> {
    pub(crate) fn of(node: &'s Node) -> Self {
        match node {
            Node::Record(record) => Self::Record(record),
            Node::OrMap(map) => Self::Map(map),
            Node::GMap(map) => Self::Map(map),
            Node::List(list) => Self::List(list),
            Node::Tree(tree) => Self::Tree(tree),
            leaf => Self::Leaf(leaf),
        }
    }

    /// What is at the end of the way; none where there is nothing yet.
    pub(crate) fn at(root: &'s Document, way: &[&Handle]) -> Option<Self> {
        Self::Record(root).below(way)
    }

    /// The same for a way that begins here.
    pub(crate) fn below(self, way: &[&Handle]) -> Option<Self> {
        let mut place = self;
        for handle in way {
            let node = match (place, &handle.name) {
                (Self::Record(record), Name::Field(name)) => record.get(name.as_str(), handle.kind),
                (Self::Map(map), Name::Key(key)) if handle.in_whole => map.whole(key.clone())?.get((), handle.kind),
                (Self::Map(map), Name::Key(key)) => map.get(key.clone(), handle.kind),
                (Self::Tree(tree), Name::Item(id)) => tree.data(*id)?.get((), handle.kind),
                (Self::List(list), Name::Item(id)) => list.data_of(*id)?.get((), handle.kind),
                _ => None,
            };
            place = Self::of(node?);
        }
        Some(place)
    }

    /// How many elements, keys, fields, or UTF-16 code units.
    pub(crate) fn len(self) -> usize {
        match self {
            Self::Record(record) => record.len(),
            Self::Map(map) => map.len(),
            Self::List(list) => list.len(),
            Self::Tree(tree) => tree.len(),
            Self::Leaf(Node::GSet(set)) => set.len(),
            Self::Leaf(Node::OrSet(set)) => set.len(),
            Self::Leaf(Node::RwSet(set)) => set.len(),
            Self::Leaf(Node::LwwMap(map)) => map.len(),
            Self::Leaf(Node::Text(text)) => text.len_utf16(),
            Self::Leaf(_) => 0,
        }
    }

    /// Whether it holds this element, or a value under this key.
    pub(crate) fn has(self, item: &Value) -> bool {
        match self {
            Self::Leaf(Node::GSet(set)) => set.contains(item),
            Self::Leaf(Node::OrSet(set)) => set.contains(item),
            Self::Leaf(Node::RwSet(set)) => set.contains(item),
            Self::Leaf(Node::LwwMap(map)) => map.contains_key(item),
            Self::Record(_) | Self::Map(_) | Self::List(_) | Self::Tree(_) | Self::Leaf(_) => false,
        }
    }

    /// The number that a counter shows.
    pub(crate) fn number(self) -> Option<i128> {
        match self {
            Self::Leaf(Node::GCounter(counter)) => Some(i128::try_from(counter.value()).unwrap_or(i128::MAX)),
            Self::Leaf(Node::PnCounter(counter)) => Some(counter.value()),
            Self::Leaf(Node::BoundedCounter(counter)) => Some(counter.value()),
            Self::Leaf(Node::Counter(counter)) => Some(counter.value()),
            _ => None,
        }
    }

    /// Whether a flag is set.
    pub(crate) fn flag(self) -> bool {
        match self {
            Self::Leaf(Node::EwFlag(flag)) => flag.is_set(),
            Self::Leaf(Node::DwFlag(flag)) => flag.is_set(),
            _ => false,
        }
    }

    fn write(self, me: ReplicaId, out: &mut Out) {
        match self {
            Self::Record(record) => {
                out.u32(record.len());
                for (name, node) in record.iter() {
                    out.u8(node.kind() as u8);
                    out.bytes(name.as_bytes());
                }
            }
            Self::Map(map) => {
                out.u32(map.len());
                for (key, node) in map.iter() {
                    out.u8(node.kind() as u8);
                    out.value(key);
                }
            }
            Self::Tree(tree) => tree.ids().for_each(|id| out.dot(id)),
            Self::List(list) => list.ids().for_each(|id| out.dot(id)),
            Self::Leaf(Node::BoundedCounter(counter)) => {
                out.i128(counter.value());
                out.raw(&counter.available(me).to_le_bytes());
                out.raw(&counter.available_to_lineage(me).to_le_bytes());
            }
            Self::Leaf(Node::LwwRegister(register)) => {
                let value = register.get();
                out.u32(usize::from(value.is_some()));
                value.into_iter().for_each(|value| out.value(value));
                out.u8(u8::from(register.siblings().len() > 1));
            }
            Self::Leaf(Node::MvRegister(register)) => {
                let siblings = register.siblings();
                out.u32(siblings.values.len());
                for (dot, value) in siblings.dots.iter().zip(&siblings.values) {
                    out.id(dot.replica());
                    out.count(dot.counter());
                    out.value(value);
                }
            }
            Self::Leaf(Node::EwFlag(_) | Node::DwFlag(_)) => out.u8(u8::from(self.flag())),
            Self::Leaf(Node::GSet(set)) => items(set.iter(), out),
            Self::Leaf(Node::OrSet(set)) => items(set.iter(), out),
            Self::Leaf(Node::RwSet(set)) => items(set.iter(), out),
            Self::Leaf(Node::LwwMap(map)) => {
                let entries: Vec<_> = map.iter().into_vec();
                out.u32(entries.len());
                for (key, value) in entries {
                    out.value(key);
                    out.value(value);
                }
            }
            Self::Leaf(Node::Text(text)) => {
                out.reserve(text.len());
                text.chunks().for_each(|piece| out.raw(piece.as_bytes()));
            }
            Self::Leaf(_) => out.i128(self.number().unwrap_or(0)),
        }
    }

    /// All that a reader sees at and below a place, by path; `path` leads here.
    fn observe(self, path: &mut Path, see: &mut dyn FnMut(&Path, Observed)) {
        match self {
            Self::Record(record) => observe_each(record, path, see, false),
            Self::Map(map) => observe_each(map, path, see, true),
            Self::Tree(tree) => {
                tree.ids().for_each(|id| observe(Some(self), Some(&Step::Item { id, index: None }), true, path, see));
            }
            Self::List(list) => {
                for (id, item) in list.ids().zip(list.data()) {
                    path.push(Step::Item { id, index: None });
                    see(path, Observed::Present);
                    observe_item(item, path, see);
                    path.pop();
                }
            }
            Self::Leaf(Node::EwFlag(_) | Node::DwFlag(_)) => see(path, Observed::Flag(self.flag())),
            Self::Leaf(Node::LwwRegister(register)) => {
                see(path, Observed::Values(register.get().cloned().into_iter().into_vec()));
            }
            Self::Leaf(Node::MvRegister(register)) => {
                see(path, Observed::Values(register.values().into_iter().cloned().into_vec()));
            }
            Self::Leaf(Node::GSet(set)) => set.iter().for_each(|item| present(item, path, see)),
            Self::Leaf(Node::OrSet(set)) => set.iter().for_each(|item| present(item, path, see)),
            Self::Leaf(Node::RwSet(set)) => set.iter().for_each(|item| present(item, path, see)),
            Self::Leaf(Node::LwwMap(map)) => {
                for (key, value) in map.iter() {
                    path.push(Step::Key(key.clone()));
                    see(path, Observed::Values(vec![value.clone()]));
                    path.pop();
                }
            }
            Self::Leaf(Node::RichText(text)) => {
                // As in a merge, the path ends with a flow.
                path.push(Step::Key("".into()));
                see(path, Observed::Revision(text.revision()));
                path.pop();
            }
            Self::Leaf(Node::Text(_)) => see(path, Observed::Length(self.len())),
            Self::Leaf(_) => see(path, self.number().map_or(Observed::Absent, Observed::Number)),
        }
    }
}

fn observe_each<K: Named>(nodes: &Nodes<K>, path: &mut Path, see: &mut dyn FnMut(&Path, Observed), keys: bool) {
    for (name, node) in nodes.iter() {
        path.push(name.step());
        if keys {
            observe_key(node, true, path, see);
        } else {
            Place::of(node).observe(path, see);
        }
        path.pop();
    }
}

/// Whether a key of a map is there, and with `deep` what is under it.
fn observe_key(node: &Node, deep: bool, path: &mut Path, see: &mut dyn FnMut(&Path, Observed)) {
    let whole = node.as_whole();
    if !matches!(whole, Some(None)) {
        see(path, Observed::Present);
    }
    match whole {
        Some(Some(value)) if deep => observe_item(value, path, see),
        None if deep => Place::of(node).observe(path, see),
        _ => {}
    }
}

/// What is in an item of a list. The only key of its data says nothing.
fn observe_item(data: &DocumentItem, path: &mut Path, see: &mut dyn FnMut(&Path, Observed)) {
    data.iter().for_each(|(_, node)| Place::of(node).observe(path, see));
}

fn present(item: &Value, path: &mut Path, see: &mut dyn FnMut(&Path, Observed)) {
    path.push(Step::Element(item.clone()));
    see(path, Observed::Present);
    path.pop();
}

/// Texts in one run, as that is how JavaScript reads many of them soonest.
fn items<'v>(items: impl Iterator<Item = &'v Value>, out: &mut Out) {
    let items: Vec<&Value> = items.into_vec();
    let texts: Vec<&str> =
        items.iter().filter_map(|item| if let Value::Text(text) = item { Some(&**text) } else { None }).into_vec();
    let all_texts = texts.len() == items.len();
    out.u8(u8::from(all_texts));
    out.u32(items.len());
    if all_texts {
        texts.iter().for_each(|text| out.u32(text.len()));
        texts.iter().for_each(|text| out.raw(text.as_bytes()));
    } else {
        items.into_iter().for_each(|item| out.value(item));
    }
}

/// The answer of `read`, also where there is nothing.
pub(crate) fn read(place: Option<Place<'_>>, kind: Kind, me: ReplicaId, out: &mut Out) -> Result<(), Code> {
    let Some(place) = place else {
        match kind {
            Kind::GCounter | Kind::PnCounter | Kind::Counter => out.i128(0),
            Kind::BoundedCounter => {
                out.i128(0);
                out.raw(&[0; 16]);
            }
            Kind::LwwRegister => {
                out.u32(0);
                out.u8(0);
            }
            Kind::EwFlag | Kind::DwFlag => out.u8(0),
            Kind::GSet | Kind::OrSet | Kind::RwSet => items(core::iter::empty(), out),
            Kind::MvRegister | Kind::OrMap | Kind::GMap | Kind::LwwMap | Kind::Record => out.u32(0),
            Kind::Text | Kind::List | Kind::Tree => {}
            _ => return Err(Code::Schema),
        }
        return Ok(());
    };
    place.write(me, out);
    Ok(())
}

/// What a reader sees in one part of a place: all of it, or one step below.
pub(crate) fn observe(
    place: Option<Place<'_>>,
    step: Option<&Step>,
    deep: bool,
    path: &mut Path,
    see: &mut dyn FnMut(&Path, Observed),
) {
    let Some(place) = place else { return };
    let Some(step) = step else { return place.observe(path, see) };
    path.push(step.clone());
    match (place, step) {
        (Place::Map(map), Step::Key(key)) => {
            for &kind in Kind::KNOWN {
                if let Some(node) = map.get(key.clone(), kind) {
                    observe_key(node, deep, path, see);
                }
            }
        }
        (Place::List(list), Step::Item { id, .. }) => {
            if let Some(data) = list.data_of(*id) {
                see(path, Observed::Present);
                if deep {
                    observe_item(data, path, see);
                }
            }
        }
        (Place::Tree(tree), Step::Item { id, .. }) => {
            see(path, tree.observed(*id));
            tree.data(*id).filter(|_| deep).into_iter().for_each(|data| observe_item(data, path, see));
        }
        (Place::Leaf(Node::LwwMap(map)), Step::Key(key)) => {
            if let Some(value) = map.get(key) {
                see(path, Observed::Values(vec![value.clone()]));
            }
        }
        (place, Step::Element(item)) if place.has(item) => see(path, Observed::Present),
        _ => {}
    }
    path.pop();
}
