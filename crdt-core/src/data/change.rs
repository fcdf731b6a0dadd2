//! The types that describe what a reader notices of a merge or an edit.
//!
//! A *place* is one thing that a reader can see: a register, a counter, an element of a set, an item of a list, a text.
//! A [`Change`] has the path to a place, and what was [`Observed`] there before and after. A place that looks as before
//! is left out, whatever was written there.
//!
//! For example, a merge that turns the text "cat" in the field `title` into "cats" gives one change. Its path is
//! `[Field("title")]`, it goes from `Length(3)` to `Length(4)`, and it has one [`Splice`] that inserts "s" at 3.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::{Add, AddAssign, Sub, SubAssign};

use crate::Value;
use crate::clock::dot::Dot;
use crate::collections::sort::Sort as _;
use crate::data::parent::Parent;

/// The path from the root of a state to a place in it: field names, map keys, list items and set elements.
pub type Path = Vec<Step>;

/// One step of a [`Path`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Step {
    /// A field of a struct or document, by its name.
    Field(String),
    /// A key of a map.
    Key(Value),
    /// An element of a set.
    Element(Value),
    /// An item of a list, or a node of a tree. The path to a node does not name its ancestors.
    Item {
        /// Its id, which never changes.
        id: Dot,
        /// Its index after the merge. None if it is not in the list then.
        index: Option<usize>,
    },
}

/// What a reader sees at one place of a state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Observed {
    /// There is nothing at this place.
    Absent,
    /// The place is a set element, and the element is in the set.
    Present,
    /// Whether the flag is set.
    Flag(bool),
    /// The value of a counter. An `i128` is wide enough for any sum of increments.
    Number(#[cfg_attr(feature = "serde", serde(with = "crate::value::number"))] i128),
    /// The value of a register. After concurrent writes to an [`MvRegister`](crate::MvRegister) there are several.
    Values(Vec<Value>),
    /// The place is an item of a list, and this is its index. To follow a list, first take out all items at the indexes before
    /// the merge, from the last to the first. Then put in those at the indexes after it, from the first to the last. Items
    /// that moved are among both. One of them may have the same index before and after.
    Index(usize),
    /// The place is a text, and this is its length in characters. [`Change::splices`] says what changed in it.
    Length(usize),
    /// The place is a register, or a key of an [`LwwMap`](crate::types::map::LwwMap), with more than [`WRITES_MAX`](Self::WRITES_MAX)
    /// concurrent writes. It was not read, because each further write would cost as much as all of them. Every write there is
    /// reported as a change. Read the place if you need its value.
    Crowded,
    /// The place is a node of a [`Tree`](crate::Tree). To follow a tree, first take all nodes that have such a change from their
    /// parents. Then put them under their new ones, by the ascending indexes in their paths.
    #[non_exhaustive]
    Node {
        /// What it is a child of.
        parent: Parent,
        /// Tells two places under one parent apart. It means nothing on other replicas.
        place: u64,
    },
    /// The place is a flow of a [`RichText`](crate::RichText), and this is the [revision](crate::RichText::revision) of that.
    /// Every write there is reported as a change, also one that loses.
    Revision(u64),
    /// All that was or is in the item, node or key at this place. Only a report with an outline has this.
    #[doc(hidden)]
    Content(Vec<u8>),
}

impl Observed {
    /// The most concurrent writes to one register that a [`Change`] looks at.
    pub const WRITES_MAX: usize = 256;
}

/// One element, key or value that a reader sees differently after a merge.
#[derive(Clone, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Change {
    /// The place that changed.
    pub path: Path,
    /// What a reader saw there before the merge.
    pub before: Observed,
    /// What a reader sees there now.
    pub after: Observed,
    /// What was replaced, if the place is a text. Applied in order, the splices turn the text from before the merge into
    /// the one after it. They cost time in what changed, not in the length of the text.
    pub splices: Vec<Splice>,
}

impl Change {
    /// Returns whether this place looks as before, but a write there may have made a key above it come or go. A key of
    /// a map exists while it has any entry, also one that shows nothing.
    #[doc(hidden)]
    #[must_use]
    pub fn may_hide_a_key(&self) -> bool {
        // The path of an element ends with its own step. The path of a flag ends with the step above it.
        let above = match &self.after {
            after if *after != self.before => return false,
            Observed::Absent => &self.path[..self.path.len().saturating_sub(1)],
            Observed::Flag(false) | Observed::Number(0) => &self.path[..],
            // In JSON, an equal tag may stand for other content.
            Observed::Values(values) => return values.iter().any(is_bare_tag),
            _ => &[],
        };
        above.iter().any(|step| matches!(step, Step::Key(_)))
    }
}

/// A piece of a text that was replaced by another one. Either may be empty.
#[derive(Clone, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Splice {
    /// What stands before the piece, once the splices before this one were applied.
    pub at: Extent,
    /// How much is removed.
    pub removed: Extent,
    /// How much is inserted.
    pub inserted: Extent,
    /// The inserted text.
    pub text: String,
}

/// The length of a piece of text, in two units.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Extent {
    /// The number of characters (Unicode scalar values).
    pub len: usize,
    /// The number of UTF-16 code units, as JavaScript counts.
    pub utf16: usize,
}

impl Add for Extent {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { len: self.len + other.len, utf16: self.utf16 + other.utf16 }
    }
}

impl Sub for Extent {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self { len: self.len - other.len, utf16: self.utf16 - other.utf16 }
    }
}

impl AddAssign for Extent {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl SubAssign for Extent {
    fn sub_assign(&mut self, other: Self) {
        *self = *self - other;
    }
}

/// Removes the changes of places that look as before.
///
/// An item that moved may have the index that it had. If another item of its list has a new one, it is kept
/// nevertheless: whoever follows the list takes out and puts in all items that moved.
pub(crate) fn leave_out_unchanged(changes: &mut Vec<Change>) {
    // A crowded place was not read, so it may differ.
    let differs = |change: &Change| {
        change.before != change.after || !change.splices.is_empty() || change.after == Observed::Crowded
    };

    // Collect the paths of the lists in which some item has another index.
    let mut lists = BTreeSet::<Path>::new();
    for change in changes.iter().filter(|change| differs(change)) {
        if [&change.before, &change.after].iter().any(|observed| matches!(observed, Observed::Index(_)))
            && let Some((_, list)) = change.path.split_last()
            && !lists.contains(list)
        {
            lists.insert(list.to_vec());
        }
    }

    changes.retain(|change| {
        let is_item = matches!(change.after, Observed::Index(_));
        differs(change) || is_item && change.path.split_last().is_some_and(|(_, list)| lists.contains(list))
    });
}

/// Consecutive characters of a text.
pub(crate) struct Piece {
    /// The length of the text before them.
    pub(crate) at: Extent,
    pub(crate) len: Extent,
    pub(crate) text: String,
}

/// Returns the ascending splices that turn an old text into a new one. `removed` are the pieces that only the old text
/// has, at their positions there. `inserted` are those that only the new one has, at their positions there.
///
/// Set `may_stay` if the same characters can be in both lists, because another dot shows them now. A splice that
/// replaces a text by an equal one is then left out.
pub(crate) fn splices_of_pieces(mut removed: Vec<Piece>, mut inserted: Vec<Piece>, may_stay: bool) -> Vec<Splice> {
    removed.order_by_key(|piece| piece.at.len);
    inserted.order_by_key(|piece| piece.at.len);
    let mut removed = removed.into_iter().peekable();
    let mut inserted = inserted.into_iter().peekable();

    // The positions up to which the two texts were compared.
    let mut in_old = Extent::default();
    let mut in_new = Extent::default();
    let mut splices = Vec::new();
    loop {
        // Skip the text that both have, up to the next piece of either list.
        let distances = [removed.peek().map(|piece| piece.at - in_old), inserted.peek().map(|piece| piece.at - in_new)];
        let Some(kept) = distances.into_iter().flatten().min_by_key(|distance| distance.len) else { return splices };
        in_old += kept;
        in_new += kept;

        // Join all pieces that follow each other from here into one splice.
        let mut splice =
            Splice { at: in_new, removed: Extent::default(), inserted: Extent::default(), text: String::new() };
        let mut removed_text = String::new();
        while let Some(Piece { len, text, .. }) = removed.next_if(|piece| piece.at == in_old) {
            removed_text.push_str(&text);
            splice.removed += len;
            in_old += len;
        }
        while let Some(Piece { len, text, .. }) = inserted.next_if(|piece| piece.at == in_new) {
            splice.inserted += len;
            splice.text.push_str(&text);
            in_new += len;
        }

        if !may_stay || splice.text != removed_text {
            splices.push(splice);
        }
    }
}

/// Returns whether a value is `{}` or `[]`. JSON writes such a *tag* into a register to say that an object or an array
/// stands at that place. Other tags also hold the id of the content, or packed numbers.
pub(crate) fn is_bare_tag(value: &Value) -> bool {
    matches!(value, Value::Record(fields) if fields.is_empty())
        || matches!(value, Value::List(items) if items.is_empty())
}
