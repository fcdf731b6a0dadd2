//! The types of fields, as a request names them. The names are those of `t` in JavaScript.

use std::collections::BTreeMap;

use crdt_core::{Document, Kind};
use serde::Deserialize;

use super::reply::Reply;

pub(super) type Fields = BTreeMap<String, Type>;

#[derive(Deserialize)]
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
    Json,
    Map(Box<Type>),
    WholeMap(Box<Type>),
    GrowMap(Box<Type>),
    List(Box<Type>),
    WholeList(Box<Type>),
    Tree(Box<Type>),
    Struct(Fields),
    /// A value inside JSON: a register with a scalar, or with `{}` or `[]` for the map or list of the same name.
    #[serde(skip)]
    InJson,
}

impl Type {
    pub(super) fn kind(&self) -> Kind {
        match self {
            Self::GCounter => Kind::GCounter,
            Self::PnCounter => Kind::PnCounter,
            Self::BoundedCounter => Kind::BoundedCounter,
            Self::Counter => Kind::Counter,
            Self::EwFlag => Kind::EwFlag,
            Self::DwFlag => Kind::DwFlag,
            Self::LwwRegister | Self::InJson => Kind::LwwRegister,
            Self::MvRegister => Kind::MvRegister,
            Self::GSet => Kind::GSet,
            Self::OrSet => Kind::OrSet,
            Self::RwSet => Kind::RwSet,
            Self::LwwMap => Kind::LwwMap,
            Self::Text => Kind::Text,
            Self::RichText => Kind::RichText,
            Self::Json | Self::Map(_) | Self::WholeMap(_) => Kind::OrMap,
            Self::GrowMap(_) => Kind::GMap,
            Self::List(_) | Self::WholeList(_) => Kind::List,
            Self::Tree(_) => Kind::Tree,
            Self::Struct(_) => Kind::Record,
        }
    }

    pub(super) fn item(&self) -> Option<&Self> {
        match self {
            Self::Map(item) | Self::WholeMap(item) | Self::GrowMap(item) | Self::List(item) | Self::WholeList(item) => {
                Some(item)
            }
            Self::Tree(item) => Some(item),
            Self::Json | Self::InJson => Some(&Self::InJson),
            _ => None,
        }
    }

    /// No replica would decode a type that cannot be removed in a place that can.
    pub(super) fn fits(&self, is_removed: bool) -> bool {
        match self {
            Self::Struct(fields) => fields.values().all(|field| field.fits(is_removed)),
            Self::GrowMap(item) => !is_removed && item.fits(false),
            Self::Map(item) | Self::WholeMap(item) | Self::List(item) | Self::WholeList(item) => item.fits(true),
            Self::Tree(item) => item.fits(true),
            leaf => !is_removed || leaf.kind().is_removable(),
        }
    }
}

pub(super) fn parse(text: &str) -> Result<Fields, Reply> {
    let fields = serde_json::from_str(text).map_err(|error| Reply::bad(format_args!("`schema`: {error}")))?;
    check(&fields).map(|()| fields)
}

pub(super) fn check(fields: &Fields) -> Result<(), Reply> {
    if fields.contains_key(Document::VOTERS) {
        return Err(Reply::bad(format_args!("`schema`: the field {} is reserved", Document::VOTERS)));
    }
    fields.iter().find(|(_, field)| !field.fits(false)).map_or(Ok(()), |(name, _)| {
        Err(Reply::bad(format_args!("`schema`: {name:?} has a type that cannot be removed inside a map or a list")))
    })
}
