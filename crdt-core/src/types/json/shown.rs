//! How JSON is stored, and what a reader sees of it. This is part of the format.
//!
//! Under each key and in each item, a register holds a scalar or a *tag*. A container shows only while its tag wins.
//!
//! | tag | stands for | its content lies |
//! |---|---|---|
//! | `{}`, `[]` | an object, an array | beside the register: in a map by string, or in a whole list |
//! | `[1, [2, 3]]` | a *packed* array of these numbers | the same; see `array.rs` |
//! | `[id, tag]`, where `id` is bytes | what that tag does | under `id` in the map beside the register |
//! | `[id, n]` | a long string | there too, in a map of n registers by index |
//!
//! `Json` uses the first row and the last. `WholeJson` lies under the key [`marker`], and uses all. It leaves the id out only
//! where the place is as new as the container, so that no other container can have been there.
//!
//! In `Json`, the items of a short array of numbers may have fixed ids; see `tuple.rs`.

use alloc::string::String;

use super::array::packed_index;
use super::tuple::longest_tuple;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Step, is_bare_tag};
use crate::types::record::{DocumentList, DocumentMap, Slot};
use crate::{LwwRegister, Node, Value};

/// A longer string is stored in pieces of about so many bytes.
pub(crate) const STRING_BYTES_MAX: usize = 480 << 10;
pub(crate) const PIECE_BYTES: usize = 128 << 10;

/// Returns the key under which all of a `WholeJson` lies. Another layout would take another key.
pub(crate) fn marker() -> Value {
    Value::Bytes(b"json1".into())
}

/// Splits a tag into its id, if it has one, and the rest.
pub(super) fn parts(tag: &Value) -> (Option<&Value>, &Value) {
    match tag {
        Value::List(parts) if matches!(parts[..], [Value::Bytes(_), _]) => (Some(&parts[0]), &parts[1]),
        _ => (None, tag),
    }
}

/// Returns whether a `Json` can have written this value into a register: a scalar, `{}`, `[]` or the tag of a long
/// string.
pub(super) fn is_of_json(value: &Value) -> bool {
    match parts(value) {
        (Some(_), pieces) => matches!(pieces, Value::Int(_)),
        (None, Value::List(_) | Value::Record(_) | Value::Bytes(_)) => is_bare_tag(value),
        (None, _) => true,
    }
}

/// Returns whether a `Json` could have written this node, and not only another type that shares its place. It checks up
/// to `keys` keys of each map, and the first item of each list.
pub(crate) fn could_be_json(node: &Node, keys: usize) -> bool {
    match node {
        Node::LwwRegister(register) => register.get().is_none_or(is_of_json),
        Node::OrMap(map) => map.samples(keys).all(|(_, node)| could_be_json(node, keys)),
        Node::List(list) => {
            node.as_whole().is_none()
                && list.is_whole() != Some(false)
                && list.data_at(0).is_none_or(|item| item.samples(keys).all(|(_, node)| could_be_json(node, keys)))
        }
        _ => false,
    }
}

/// Returns whether a dot belongs to a seed, the initial content of a document. A seed is written at time zero, under an
/// id that begins with five zeros and goes on with a hash.
pub(crate) fn is_of_seed(dot: Dot) -> bool {
    (1 << 72..1 << 88).contains(&u128::from_be_bytes(dot.replica().to_bytes()))
}

/// The value that a reader sees at one place. `Long` is a string that is stored in pieces.
#[derive(Clone, Copy)]
pub enum Shown<'j> {
    Scalar(&'j Value),
    Long(Container<'j>),
    Object(Container<'j>),
    Array(Container<'j>),
}

/// The stored content of an object, an array or a long string.
#[derive(Clone, Copy, Default)]
pub struct Container<'j> {
    pub(crate) map: Option<&'j DocumentMap>,
    pub(crate) list: Option<&'j DocumentList>,
    /// The items in the tag of a packed array.
    pub(super) packed: &'j [Value],
    /// The id in its tag, under which the map and the list lie.
    pub(super) id: Option<&'j Value>,
    /// The length of the tuple that hides shorter ones, or 0; see `tuple.rs`.
    pub(super) longest_tuple: usize,
    pub(super) is_whole: bool,
    /// How many containers of the JSON are around its values in the bytes, at most.
    pub(crate) levels: usize,
}

impl<'j> Shown<'j> {
    pub(crate) fn root(map: Option<&'j DocumentMap>, is_whole: bool) -> Self {
        let map = if is_whole { Slot::under(map, &marker()).map() } else { map };
        Self::Object(Container { map, is_whole, levels: 1 + usize::from(is_whole), ..Container::default() })
    }

    pub(crate) fn is_whole(map: Option<&DocumentMap>) -> bool {
        Slot::under(map, &marker()).map().is_some()
    }

    /// Returns the container at a place, for a reader without a schema. A tag with content beside it is taken for JSON.
    pub(crate) fn guess(slot: Slot<'j, '_>) -> Option<Self> {
        let shown = Container::default().value(slot, None)?;
        let (Self::Long(it) | Self::Object(it) | Self::Array(it)) = shown else { return None };
        (it.map.is_some() || it.list.is_some()).then_some(shown)
    }

    pub(crate) fn below(self, step: &Step) -> Option<Self> {
        match (self, step) {
            (Self::Object(object), Step::Key(key @ Value::Text(_))) => object.value(Slot::under(object.map, key), None),
            (Self::Array(array), Step::Item { id, .. }) => match packed_index(*id) {
                Some(index) => array.packed_item(index),
                None if array.is_outdone(*id) => None,
                None => Some(array.listed_item(array.list?.data_of(*id)?)),
            },
            _ => None,
        }
    }
}

impl<'j> Container<'j> {
    /// Returns what a reader sees at a place in this container, or `None` if nothing shows. `slot` is all that is
    /// stored there. `packed` is the value of a packed item until somebody writes there.
    pub(super) fn value(self, slot: Slot<'j, '_>, packed: Option<&'j Value>) -> Option<Shown<'j>> {
        // The winning write of the register counts, or else the packed value. `Json` has no marker that keeps other
        // types out, so it ignores a value that only another type can have written.
        let tag =
            slot.register().and_then(LwwRegister::get).or(packed).filter(|tag| self.is_whole || is_of_json(tag))?;
        if !matches!(tag, Value::List(_) | Value::Record(_)) {
            return Some(Shown::Scalar(tag));
        }

        // The content lies beside the register, or one map deeper if the tag has an id.
        let (id, tag) = parts(tag);
        let home = id.map_or(slot, |id| Slot::under(slot.map(), id));
        let levels = self.levels + 1 + usize::from(id.is_some());
        let inner = Self { id, is_whole: self.is_whole, levels, ..Self::default() };
        Some(match tag {
            Value::List(packed) => {
                // Only packed items have entries in the map. A list item is one more level, as it keeps its value in a
                // map of its own.
                let map = if packed.is_empty() { None } else { home.map() };
                let longest_tuple = if self.is_whole { 0 } else { longest_tuple(slot) };
                Shown::Array(Self { map, list: home.list(), packed, longest_tuple, levels: levels + 1, ..inner })
            }
            Value::Record(_) => Shown::Object(Self { map: home.map(), ..inner }),
            // The tag is `[id, n]`, with the number of pieces.
            _ => Shown::Long(Self { map: home.map(), ..inner }),
        })
    }

    /// Joins the pieces of a long string.
    pub(crate) fn text(self) -> String {
        let mut text = String::new();
        for index in 0.. {
            let Some(Value::Text(piece)) = self.map.and_then(|map| map.lww(Value::Int(index))?.get()) else { break };
            text.push_str(piece);
        }
        text
    }

    /// Whether another type keeps its data where a new container of this kind would lie.
    pub(crate) fn has_other_type(self, step: &Step, kind: Kind) -> bool {
        let Step::Key(key) = step else { return false };
        !self.is_whole && Slot::under(self.map, key).get(kind).is_some_and(|node| !could_be_json(node, usize::MAX))
    }
}
