//! The types of fields, as a request names them. The names are those of `t` in JavaScript.

use std::collections::BTreeMap;

use crdt_core::Document;
use crdt_core::codec::Kind;
use crdt_core::plain::{self, Format, Shape};
use serde::{Deserialize, Serialize};

use super::reply::Reply;

pub(super) type Fields = BTreeMap<String, Type>;

#[derive(Clone, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Type {
    GCounter,
    PnCounter,
    BoundedCounter,
    Counter,
    EwFlag,
    DwFlag,
    LwwRegister,
    MvRegister,
    GSet,
    OrSet,
    RwSet,
    LwwMap,
    Text,
    RichText,
    Markdown,
    Html,
    PlainText,
    Json,
    WholeJson,
    Map(Box<Type>),
    WholeMap(Box<Type>),
    GrowMap(Box<Type>),
    #[serde(alias = "wholeList")]
    List(Box<Type>),
    Tree(Box<Type>),
    Struct(Fields),
}

impl Type {
    pub(super) fn has_markdown(&self) -> bool {
        match self {
            Self::Struct(fields) => fields.values().any(Self::has_markdown),
            Self::Map(item) | Self::WholeMap(item) | Self::GrowMap(item) | Self::List(item) | Self::Tree(item) => {
                item.has_markdown()
            }
            other => matches!(other, Self::Markdown),
        }
    }

    /// Converts this type to the `Shape` by which crdt-core reads and edits data.
    ///
    /// `is_removed` says that it lies in a place that can be removed: an item of a list, a tree, or any map but a
    /// `growMap`. Some types can't be removed, such as a grow-only counter. In such a place they give `None`, as no
    /// replica would decode that data.
    fn shape(&self, is_removed: bool) -> Option<Shape> {
        use plain::Type::{Json, Of, WholeJson, WholeMap};
        let (of, item) = match self {
            Self::Struct(fields) => return record(fields, is_removed).ok(),
            Self::GCounter => (Of(Kind::GCounter), None),
            Self::PnCounter => (Of(Kind::PnCounter), None),
            Self::BoundedCounter => (Of(Kind::BoundedCounter), None),
            Self::Counter => (Of(Kind::Counter), None),
            Self::EwFlag => (Of(Kind::EwFlag), None),
            Self::DwFlag => (Of(Kind::DwFlag), None),
            Self::LwwRegister => (Of(Kind::LwwRegister), None),
            Self::MvRegister => (Of(Kind::MvRegister), None),
            Self::GSet => (Of(Kind::GSet), None),
            Self::OrSet => (Of(Kind::OrSet), None),
            Self::RwSet => (Of(Kind::RwSet), None),
            Self::LwwMap => (Of(Kind::LwwMap), None),
            Self::Text => (Of(Kind::Text), None),
            Self::RichText | Self::Markdown | Self::Html | Self::PlainText => (Of(Kind::RichText), None),
            Self::Json => (Json, None),
            Self::WholeJson => (WholeJson, None),
            Self::Map(item) => (Of(Kind::OrMap), Some(item)),
            Self::WholeMap(item) => (WholeMap, Some(item)),
            Self::GrowMap(item) => (Of(Kind::GMap), Some(item)),
            Self::List(item) => (Of(Kind::List), Some(item)),
            Self::Tree(item) => (Of(Kind::Tree), Some(item)),
        };

        let mut shape = match item {
            Some(item) => Shape::around(of, item.shape(of != Of(Kind::GMap))?),
            None => Shape::new(of),
        };
        shape.format = match self {
            Self::Markdown => Some(Format::Markdown),
            Self::Html => Some(Format::Html),
            Self::PlainText => Some(Format::PlainText),
            _ => None,
        };
        (!is_removed || shape.kind()?.is_removable()).then_some(shape)
    }
}

fn record(fields: &Fields, is_removed: bool) -> Result<Shape, &String> {
    let shapes = fields.iter().map(|(name, of)| Ok((name.clone(), of.shape(is_removed).ok_or(name)?)));
    shapes.collect::<Result<_, _>>().map(Shape::record)
}

pub(super) fn parse(text: &str) -> Result<Shape, Reply> {
    shape_of(&serde_json::from_str(text).map_err(|error| Reply::bad(format_args!("`schema`: {error}")))?)
}

pub(super) fn shape_of(fields: &Fields) -> Result<Shape, Reply> {
    if fields.contains_key(Document::VOTERS) {
        return Err(Reply::bad(format_args!("`schema`: the field {} is reserved", Document::VOTERS)));
    }
    record(fields, false).map_err(|name| {
        Reply::bad(format_args!("`schema`: {name:?} has a type that cannot be removed inside a map or a list"))
    })
}
