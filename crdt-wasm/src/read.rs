//! Finds the data at a place of a document, and encodes it for JavaScript.

use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::types::record::{DocumentList, DocumentMap};
use crdt_sync::crdt_core::types::tree::{DocumentTree, Parent};
use crdt_sync::crdt_core::{Document, Node, ReplicaId, Value};

use crate::code::Code;
use crate::convert::Out;
use crate::handle::{Handle, Name};

/// The stored data at a place: a container that a way can lead through, or a leaf.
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

    /// Follows a way from the root. Returns `None` if nothing is stored there yet.
    pub(crate) fn at(root: &'s Document, way: &[&Handle]) -> Option<Self> {
        Self::Record(root).below(way)
    }

    /// Follows a way from this place. Returns `None` if nothing is stored there yet.
    pub(crate) fn below(self, way: &[&Handle]) -> Option<Self> {
        let mut place = self;
        for handle in way {
            // An item of a list, a tree or a whole map keeps its content under the single key `()`.
            let node = match (place, &handle.name) {
                (Self::Record(record), Name::Field(name)) => record.stored(name, handle.kind),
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
            Self::Leaf(Node::RichText(rich)) => rich.main().text().len_utf16(),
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

    /// Encodes the content of this place as the answer of `read`. A container lists only the names, keys or ids of its
    /// children, and a tree those below each top, with their depths. A bounded counter also says how much the replica
    /// `me` may spend, alone and with its former ids. A rich text gives its main text without the formats.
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
                let keys = map.keys();
                out.u32(keys.len());
                for (key, kind) in keys {
                    out.u8(kind as u8);
                    out.value(key);
                }
            }
            Self::Tree(tree) => {
                for top in [Parent::Root, Parent::Bin, Parent::Strays] {
                    let len_at = out.later();
                    for (node, depth) in tree.descendants(top) {
                        out.dot(node);
                        out.u32(depth);
                    }
                    out.set_len(len_at);
                }
            }
            Self::List(list) => list.ids().for_each(|id| out.dot(id)),
            Self::Leaf(Node::BoundedCounter(counter)) => {
                out.i128(counter.value());
                out.raw(&counter.available(me).to_le_bytes());
                out.raw(&counter.available_to_lineage(me).to_le_bytes());
            }
            Self::Leaf(Node::LwwRegister(register)) => {
                let value = register.get();
                out.u32(usize::from(value.is_some()));
                if let Some(value) = value {
                    out.value(value);
                }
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
            Self::Leaf(Node::GSet(set)) => write_elements(set.iter(), out),
            Self::Leaf(Node::OrSet(set)) => write_elements(set.iter(), out),
            Self::Leaf(Node::RwSet(set)) => write_elements(set.iter(), out),
            Self::Leaf(Node::LwwMap(map)) => {
                let entries: Vec<_> = map.iter().collect();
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
            Self::Leaf(Node::RichText(rich)) => rich.main().text().chunks().for_each(|piece| out.raw(piece.as_bytes())),
            Self::Leaf(_) => out.i128(self.number().unwrap_or(0)),
        }
    }
}

/// Encodes the elements of a set. If all are texts, it writes their lengths and then their bytes in one run, which
/// JavaScript decodes fastest.
fn write_elements<'v>(items: impl Iterator<Item = &'v Value>, out: &mut Out) {
    let items: Vec<&Value> = items.collect();
    let texts: Vec<&str> =
        items.iter().filter_map(|item| if let Value::Text(text) = item { Some(&**text) } else { None }).collect();
    let all_texts = texts.len() == items.len();
    out.u8(u8::from(all_texts));
    out.u32(items.len());
    if all_texts {
        for text in &texts {
            out.u32(text.len());
        }
        for text in &texts {
            out.raw(text.as_bytes());
        }
    } else {
        for item in items {
            out.value(item);
        }
    }
}

/// Encodes the content of a place for JavaScript. If nothing is stored there, it writes what an empty place of this
/// kind would.
pub(crate) fn read(
    place: Option<Place<'_>>,
    kind: Kind,
    is_whole: bool,
    me: ReplicaId,
    out: &mut Out,
) -> Result<(), Code> {
    let Some(place) = place else {
        match kind {
            Kind::GCounter | Kind::PnCounter | Kind::Counter => out.i128(0),
            Kind::BoundedCounter => {
                out.i128(0);
                out.raw(&[0; 16]);
            }
            Kind::EwFlag | Kind::DwFlag => out.u8(0),
            Kind::GSet | Kind::OrSet | Kind::RwSet => write_elements(core::iter::empty(), out),
            Kind::LwwRegister | Kind::MvRegister | Kind::OrMap | Kind::GMap | Kind::LwwMap | Kind::Record => out.u32(0),
            Kind::Tree => out.raw(&[0; 12]),
            Kind::Text | Kind::RichText | Kind::List => {}
            _ => return Err(Code::Schema),
        }
        return Ok(());
    };
    match place {
        Place::Map(map) if is_whole => crate::whole::write_keys(map, out),
        _ => place.write(me, out),
    }
    Ok(())
}
