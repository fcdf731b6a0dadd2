//! A list whose items have types that are known only at run time.

use alloc::string::String;
use alloc::vec::Vec;

use super::document::{Name as Named, Nodes};
use crate::clock::dot::Dot;
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::data::change::Step;
use crate::state::store::Removable;
use crate::types::list::{ItemEntry, Items};
use crate::types::sequence::Name;
use crate::value::Element;
use crate::{Edit, Value};

/// A [`List`](crate::List) whose items have types that are known only at run time.
///
/// If the items are structs, their fields have the names that a [`List`](crate::List) of such structs gives them. An item
/// of any other type is under the name `()`.
///
/// ```
/// use crdt_core::{Causal, Document, ReplicaId, Writer};
///
/// let mut page = Causal::<Document>::new();
/// let _ = page.edit(&mut Writer::new(ReplicaId::from_u128(1)), |page| {
///     page.list("cards").push().text("title").push("Water the plants");
///     page.list("paragraphs").push().text(()).push("Once upon a time");
/// });
/// let card = page.list("cards").unwrap().data_at(0).unwrap();
/// assert_eq!(card.text("title").unwrap().to_string(), "Water the plants");
/// let first = page.list("paragraphs").unwrap().data_at(0).unwrap();
/// assert_eq!(first.text(()).unwrap().to_string(), "Once upon a time");
/// ```
pub type DocumentList = Items<DocumentItem>;

/// An item of a [`DocumentList`].
pub type DocumentItem = Nodes<Part>;

/// What is meant in a [`DocumentItem`]: the whole item, made from `()`, or a field of the struct that it is, made from the
/// name of the field.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Part {
    /// None for the whole item. Only this is ever stored.
    field: Option<String>,
}

impl From<()> for Part {
    fn from((): ()) -> Self {
        Self { field: None }
    }
}

impl From<&str> for Part {
    fn from(field: &str) -> Self {
        Self { field: Some(field.into()) }
    }
}

impl From<String> for Part {
    fn from(field: String) -> Self {
        Self { field: Some(field) }
    }
}

impl Element for Part {
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        Value::Null
    }

    fn from_value(value: Value) -> Option<Self> {
        (value == Value::Null).then_some(Self { field: None })
    }
}

impl Named for Part {
    const KIND: Kind = Kind::OrMap;

    fn is_short(&self) -> bool {
        self.field.is_none()
    }

    fn step(&self) -> Step {
        Step::Key(Value::Null)
    }

    fn field(&self) -> Option<(Self, String)> {
        Some((Self { field: None }, self.field.clone()?))
    }

    fn encode_many(stores: &[&DocumentItem], to: &mut Encoder<'_>) {
        Nodes::encode_map(stores, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<DocumentItem>, DecodeError> {
        Nodes::decode_removable(count, from)
    }
}

/// It holds only what may be in an item that can be removed.
impl Removable for DocumentItem {}

impl Edit<'_, DocumentList> {
    /// Inserts an item before the one at `index`, or at the end if `index` is the length. Returns a cursor to fill it.
    pub fn insert(&mut self, index: usize) -> Edit<'_, DocumentItem> {
        let name = self.insert_item(index);
        self.item(name)
    }

    /// Appends an item. Returns a cursor to fill it.
    pub fn push(&mut self) -> Edit<'_, DocumentItem> {
        let len = self.len();
        self.insert(len)
    }

    /// Returns a cursor to edit the item at an index.
    pub fn at(&mut self, index: usize) -> Edit<'_, DocumentItem> {
        let name = self.name_at(index);
        self.item(name)
    }

    /// Returns a cursor to edit the item with this id, or `None` if it was removed.
    pub fn at_id(&mut self, id: Dot) -> Option<Edit<'_, DocumentItem>> {
        let name = self.view()?.name_by_id(id)?;
        Some(self.item(name))
    }

    fn item(&mut self, name: Name) -> Edit<'_, DocumentItem> {
        self.in_item(name, |list, name| list.named(name), ItemEntry::inside)
    }
}
