//! Reads all kinds of data under one name.
//!
//! Data without Rust types is stored by name and kind, so one name may have a register, a map and a list side by side,
//! as JSON does. A `Slot` stands for such a name: a field of a struct, a key of a map, or the data of a list item.

use core::any::Any;

use super::{Document, DocumentItem, DocumentList, DocumentMap, Node};
use crate::codec::Kind;
use crate::{LwwRegister, Value};

/// All that is stored at one place. Replicas that disagree about its type may have stored several kinds of data there.
#[derive(Clone, Copy)]
pub(crate) enum Slot<'a, 'name> {
    Empty,
    Field(&'a Document, &'name str),
    Key(&'a DocumentMap, &'name Value),
    Item(&'a DocumentItem),
}

impl<'a, 'name> Slot<'a, 'name> {
    pub(crate) fn under(map: Option<&'a DocumentMap>, key: &'name Value) -> Self {
        map.map_or(Self::Empty, |map| Self::Key(map, key))
    }

    /// The slot of a name in any of the three.
    pub(super) fn of(nodes: &'a dyn Any, name: &'name Value) -> Self {
        match (nodes.downcast_ref(), name) {
            (Some(record), Value::Text(name)) => Self::Field(record, name),
            _ => nodes.downcast_ref().map_or_else(|| Self::under(nodes.downcast_ref(), name), Self::Item),
        }
    }

    /// Returns the store of this kind under the name, if there is one. An item keeps its data under the only key `()`.
    pub(crate) fn get(self, kind: Kind) -> Option<&'a Node> {
        match self {
            Self::Empty => None,
            Self::Field(record, name) => record.stored(name, kind),
            Self::Key(map, key) => map.shown(key, kind),
            Self::Item(item) => item.get((), kind),
        }
    }

    /// Returns whether a value of this kind is there, which under a key may be an empty one.
    pub(crate) fn has(self, kind: Kind) -> bool {
        if let Self::Key(map, key) = self { map.has(key, kind) } else { self.get(kind).is_some() }
    }

    pub(crate) fn nodes(self) -> impl Iterator<Item = &'a Node> {
        Kind::KNOWN.iter().filter_map(move |kind| self.get(*kind))
    }

    pub(crate) fn register(self) -> Option<&'a LwwRegister<Value>> {
        self.get(Kind::LwwRegister)?.lww_register()
    }

    pub(crate) fn map(self) -> Option<&'a DocumentMap> {
        Some(self.get(Kind::OrMap)?.or_map()?)
    }

    pub(crate) fn list(self) -> Option<&'a DocumentList> {
        Some(self.get(Kind::List)?.list()?)
    }
}
