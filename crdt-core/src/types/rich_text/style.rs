//! Marks and attributes.

use alloc::string::String;
use alloc::sync::Arc;

use super::id::{renamed_table, renamed_track};
use super::table::SPAN;
use crate::Value;
use crate::clock::dot::Dot;
use crate::state::edit::checkpoint::Renaming;
use crate::types::sequence::Point;

/// Whether a mark covers what is typed at its end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Expand {
    /// It does not, like a link or a comment.
    None,
    /// It does, like bold, up to the end of the block.
    After,
}

/// The attribute of an embed that names its table.
pub(super) const TABLE: &str = "table";

/// The attribute in which editors note the ids of a block's wrappers. It is no content.
pub(super) const IDS: &str = "^ids";

/// The attribute of a deleted block whose line had to stay. While that line is empty, it is no block; see `first.rs`.
pub(super) const GONE: &str = "^gone";

/// What a style is for. The numbers are those in the bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Shape {
    /// An attribute of the whole flow.
    Flow = 0,
    /// An attribute of the first block, which no character starts.
    FirstBlock = 1,
    /// An attribute of the block or embed at a place.
    Element = 2,
    /// A mark from a first place to a last one.
    Fixed = 3,
    /// A mark that goes on to the end of the block.
    Open = 4,
    /// The same, but it stops before a third place: the next character that its writer saw.
    Bounded = 5,
}

impl Shape {
    pub(super) const ALL: [Self; 6] =
        [Self::Flow, Self::FirstBlock, Self::Element, Self::Fixed, Self::Open, Self::Bounded];

    /// How many places it names.
    pub(super) fn places(self) -> usize {
        [0, 0, 1, 2, 2, 3][self as usize]
    }

    pub(super) fn expand(self) -> Expand {
        if self > Self::Fixed { Expand::After } else { Expand::None }
    }
}

/// A mark or an attribute: a value under a key, for some places of a flow.
///
/// Of styles with one key, the greatest shows. No dot decides, so the copy that an undo makes wins or loses as its
/// original did.
#[derive(PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Style {
    pub(super) key: String,
    /// Above that of each rival that the writer saw at its places.
    pub(super) rank: u64,
    /// Null hides the marks below it. To cut these instead would not do: two concurrent cuts would undo each other.
    pub(super) value: Value,
    pub(super) shape: Shape,
}

/// Each class of styles has an index of its own, so that a search for one passes no others.
#[derive(Clone, Copy)]
pub(super) enum Class {
    Mark,
    Attribute,
    /// The empty key, which tells where the originals of a block's attributes are; see `first.rs`.
    Marker,
}

impl Style {
    pub(super) fn class(&self) -> Class {
        match self.shape {
            Shape::Fixed | Shape::Open | Shape::Bounded => Class::Mark,
            Shape::Element if self.key.is_empty() => Class::Marker,
            _ => Class::Attribute,
        }
    }

    /// The table that it gives a place.
    pub(super) fn table(&self) -> Option<&String> {
        match &self.value {
            Value::Text(table) if self.shape == Shape::Element && self.key == TABLE => Some(table),
            _ => None,
        }
    }

    /// The same style, with the new ids of the table or tracks that it names.
    pub(super) fn renamed(&self, renaming: &Renaming) -> Self {
        let mut value = self.value.clone();
        match (self.shape, self.key.as_str(), &mut value) {
            (Shape::Element, TABLE, Value::Text(table)) => *table = renamed_table(table, renaming),
            (Shape::Flow, SPAN, Value::List(tracks)) => {
                for track in tracks {
                    if let Value::Text(track) = track {
                        *track = renamed_track(track, renaming);
                    }
                }
            }
            _ => {}
        }
        Self { key: self.key.clone(), value, ..*self }
    }
}

/// A style in a flow, with its dot and its places.
#[derive(Clone)]
pub(super) struct Held {
    pub(super) dot: Dot,
    pub(super) style: Arc<Style>,
    /// As many as its shape has. The characters there may be gone.
    pub(super) places: [Option<Point>; 3],
    /// The last place, or the third one if that is later.
    pub(super) bound: Option<Point>,
}

impl Held {
    /// None stands before all places.
    pub(super) fn first(&self) -> Option<Point> {
        self.places[0]
    }

    pub(super) fn last(&self) -> Option<Point> {
        self.places[1].or(self.places[0])
    }
}
