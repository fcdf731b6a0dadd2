//! The types that a caller expects. They are not stored: two schemas may share a document.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use super::elements::Elements;
use crate::Value;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::Step;

/// A data type, without those inside it. Several types are stored as one [`Kind`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Type {
    /// Whatever is stored. It can be read, but not assigned.
    Any,
    /// The type that has the name of this kind.
    Of(Kind),
    /// A [`WholeMap`](crate::WholeMap).
    WholeMap,
    /// A [`Json`](crate::Json).
    Json,
    /// A [`WholeJson`](crate::WholeJson).
    WholeJson,
}

/// Which keys a map shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Keys {
    /// All.
    Any,
    /// Strings.
    Text,
    /// Numbers.
    Number,
}

/// A string that stands for a rich text. Only Markdown can be assigned.
#[cfg(feature = "markdown")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Format {
    /// See [`to_plain_text`](crate::RichText::to_plain_text).
    PlainText,
    /// See [`to_markdown`](crate::RichText::to_markdown).
    Markdown,
    /// See [`to_html`](crate::RichText::to_html).
    Html,
}

/// A data type with all types inside it. That of a Rust type is [`DotStore::plain_shape`](crate::dot_store::DotStore::plain_shape).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Shape {
    /// The outermost type.
    pub of: Type,
    /// Which keys a map shows.
    pub keys: Keys,
    /// The field by which items are recognised, in a list or in all arrays of JSON.
    pub id_key: Option<String>,
    /// Whether only commits change it.
    pub is_red: bool,
    /// How a rich text reads, if not as blocks.
    #[cfg(feature = "markdown")]
    pub format: Option<Format>,
    pub(crate) item: Option<Box<Shape>>,
    /// By name.
    pub(crate) fields: Vec<(String, Shape)>,
    /// What the Rust types of its values and keys can hold.
    pub(crate) values: Elements,
    pub(crate) key_type: Elements,
    /// Whether it is a map that another type is made of. Its keys have no marks.
    pub(crate) is_bare: bool,
}

pub(crate) static ANY: Shape = Shape::new(Type::Any);

impl Shape {
    /// Makes the shape of a type that holds no others.
    #[must_use]
    pub const fn new(of: Type) -> Self {
        Self {
            of,
            keys: Keys::Any,
            id_key: None,
            is_red: false,
            #[cfg(feature = "markdown")]
            format: None,
            item: None,
            fields: Vec::new(),
            values: Elements::ANY,
            key_type: Elements::ANY,
            is_bare: false,
        }
    }

    /// Makes the shape of a map, a list or a tree.
    #[must_use]
    pub fn around(of: Type, item: Self) -> Self {
        Self { item: Some(Box::new(item)), ..Self::new(of) }
    }

    /// Makes the shape of a struct or a document, from the stored names of its fields.
    #[must_use]
    pub fn record(mut fields: Vec<(String, Self)>) -> Self {
        fields.order_by(|one, other| one.0.cmp(&other.0));
        Self { fields, ..Self::new(Type::Of(Kind::Record)) }
    }

    /// Returns the shape of a field, to set its options.
    pub fn field_mut(&mut self, name: &str) -> Option<&mut Self> {
        self.fields.iter_mut().find(|field| field.0 == name).map(|(_, shape)| shape)
    }

    /// Returns how it is stored.
    #[must_use]
    pub fn kind(&self) -> Option<Kind> {
        match self.of {
            Type::Any => None,
            Type::Of(kind) => Some(kind),
            Type::WholeMap | Type::Json | Type::WholeJson => Some(Kind::OrMap),
        }
    }

    /// Returns whether it is one of the two types of JSON.
    #[must_use]
    pub fn is_json(&self) -> bool {
        matches!(self.of, Type::Json | Type::WholeJson)
    }

    /// Returns the kind of its values, if it is a map whose keys exist from their creation to their removal.
    #[doc(hidden)]
    #[must_use]
    pub fn marked_kind(&self) -> Option<Kind> {
        if self.of != Type::Of(Kind::OrMap) || self.is_bare {
            return None;
        }
        self.item().kind().filter(|kind| kind.has_key_marks())
    }

    /// Returns the shape that a step leads to. All places in JSON have the shape of the whole.
    #[must_use]
    pub fn below(&self, step: &Step) -> Option<&Self> {
        match step {
            Step::Field(name) if self.of != Type::Any => {
                self.fields.binary_search_by(|field| field.0.cmp(name)).ok().map(|at| &self.fields[at].1)
            }
            _ => Some(self.item()),
        }
    }

    /// Returns the shape of the items or values. That is the shape itself in JSON, and [`ANY`] if it has none.
    pub(crate) fn item(&self) -> &Self {
        if self.is_json() { self } else { self.item.as_deref().unwrap_or(&ANY) }
    }

    /// Returns the key of a step as the Rust type of the keys would write it, if that differs, such as `12.0` for `12`.
    #[cfg(not(crdt_small))]
    pub(crate) fn respelled_key(&self, step: &Step) -> Option<Value> {
        let Step::Key(key) = step else { return None };
        self.key_type.convert(key).filter(|own| **own != *key).map(alloc::borrow::Cow::into_owned)
    }

    /// Returns whether a map of this shape shows a key. It hides those of other types than it expects.
    pub(crate) fn shows_key(&self, key: &Value) -> bool {
        match key {
            _ if !self.key_type.takes(key) => false,
            Value::Text(_) => self.keys != Keys::Number,
            Value::Int(_) | Value::Float(_) => self.keys != Keys::Text && !self.is_json(),
            _ => self.keys == Keys::Any && !self.is_json(),
        }
    }

    /// Whether it or any part of it has this kind.
    pub(crate) fn contains(&self, kind: Kind) -> bool {
        self.kind() == Some(kind)
            || self.item.as_deref().is_some_and(|item| item.contains(kind))
            || self.fields.iter().any(|(_, field)| field.contains(kind))
    }

    /// Whether no part of it is [`Type::Any`].
    #[cfg(not(crdt_small))]
    pub(crate) fn is_known(&self) -> bool {
        self.of != Type::Any
            && self.item.as_deref().is_none_or(Self::is_known)
            && self.fields.iter().all(|(_, field)| field.is_known())
    }

    /// Returns how many nested stores the outermost type takes in the encoding. They count against the limit of depth.
    ///
    /// A list or a tree keeps the data of each item in a map of its own, which makes two. A whole map keeps such a list
    /// under each key, which makes three.
    pub(crate) fn levels(&self) -> usize {
        match self.of {
            Type::WholeMap => 3,
            Type::Of(Kind::List | Kind::Tree) => 2,
            _ => 1,
        }
    }
}
