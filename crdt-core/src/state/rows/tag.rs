//! The byte before each body in [rows](super). It holds the [`Kind`] of the store, and flags for how to read the body.
//!
//! A value of JSON is stored as a register, beside which lies the content of an object or an array.

use crate::codec::Kind;
use crate::data::shape::Type;

const KIND_BITS: u8 = 0x1f;
/// On a map: its values are whole.
const WHOLE: u8 = 0x20;
/// On a register: it is a value of JSON. On the container of rows: it is an object or an array.
const JSON: u8 = 0x40;
/// On a value of JSON: it takes a timestamp. The values in it share that.
const TIMED: u8 = 0x20;
/// On a value of JSON: its content lies under an id.
const WITH_ID: u8 = 0x80;

/// On a map: each key begins with the [mark](crate::state::marks) of its creation.
const MARKED: u8 = 0x80;

/// The kinds that have rows, by their numbers.
static KINDS: [Option<Kind>; KIND_BITS as usize + 1] = {
    use Kind::{Counter, EwFlag, GMap, List, LwwMap, LwwRegister, MvRegister, OrMap, OrSet, Record, Text, Tree};
    let with_rows = [Counter, EwFlag, LwwRegister, MvRegister, Text, OrSet, LwwMap, Record, OrMap, GMap, List, Tree];

    let mut kinds = [None; _];
    let mut nth = 0;
    while nth < with_rows.len() {
        kinds[with_rows[nth] as usize] = Some(with_rows[nth]);
        nth += 1;
    }
    kinds
};

/// The number of a [`Kind`], with some flags.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tag(pub u8);

impl Tag {
    /// A map whose values are not whole. The content of an item has this tag, too.
    pub const MAP: Self = Self(Kind::OrMap as u8);
    pub(crate) const MARKED_MAP: Self = Self(Kind::OrMap as u8 | MARKED);
    pub(crate) const OBJECT: Self = Self(Kind::OrMap as u8 | JSON);
    pub(crate) const ARRAY: Self = Self(Kind::List as u8 | JSON);
    /// A new tuple of JSON. Its body is the list of its numbers, and its items have fixed ids.
    pub(crate) const TUPLE: Self = Self(Self::ARRAY.0 | WITH_ID);

    /// Returns the tag of a type, unless that has no rows.
    #[inline]
    #[must_use]
    pub fn of(of: Type) -> Option<Self> {
        let tag = match of {
            Type::Any => return None,
            Type::Of(kind) => Self(kind as u8),
            Type::WholeMap => Self(Kind::OrMap as u8 | WHOLE),
            Type::Json | Type::WholeJson => Self::MAP,
        };
        tag.kind().map(|_| tag)
    }

    /// Returns the tag of a value of JSON. With `is_timed`, the value takes a timestamp of its own. With `with_id`, its
    /// content lies under an id, apart from that of concurrent values.
    pub(crate) fn of_json_value(is_timed: bool, with_id: bool) -> Self {
        Self(Kind::LwwRegister as u8 | JSON | if is_timed { TIMED } else { 0 } | if with_id { WITH_ID } else { 0 })
    }

    /// Returns the kind of its store.
    #[inline]
    #[must_use]
    pub fn kind(self) -> Option<Kind> {
        KINDS[usize::from(self.0 & KIND_BITS)]
    }

    /// Returns the type of its container, as far as a store can tell.
    #[must_use]
    pub fn container(self) -> Type {
        match self.kind() {
            Some(Kind::OrMap) if self.is_whole() => Type::WholeMap,
            kind => kind.map_or(Type::Any, Type::Of),
        }
    }

    /// Returns whether it is a list or a tree.
    #[must_use]
    pub fn has_ids(self) -> bool {
        matches!(self.kind(), Some(Kind::List | Kind::Tree))
    }

    /// Returns whether it is a map of whole values.
    #[must_use]
    pub fn is_whole(self) -> bool {
        self.0 & WHOLE != 0
    }

    /// Returns whether it is a map whose keys get marks.
    pub(crate) fn has_marks(self) -> bool {
        self == Self::MARKED_MAP
    }

    /// Returns whether it is a part of JSON.
    #[must_use]
    pub fn is_json(self) -> bool {
        self.0 & JSON != 0
    }

    /// Returns whether it is a value of JSON: a register, which the content of an object or an array may follow.
    pub(crate) fn is_json_value(self) -> bool {
        self.0 & (KIND_BITS | JSON) == Kind::LwwRegister as u8 | JSON
    }

    /// Returns whether a value of JSON takes a timestamp of its own. On other tags, this bit means something else.
    pub(crate) fn is_timed(self) -> bool {
        self.0 & TIMED != 0
    }

    /// Returns whether the content of a value of JSON lies under an id, which keeps it apart from that of other values.
    pub(crate) fn has_content_id(self) -> bool {
        self.0 & WITH_ID != 0
    }
}
