//! Rows: the data of new items, nodes and keys in the order of their writes, without paths, dots or times.
//!
//! Rows are the only description of such an edit. Each store builds itself from them in one pass, so no write descends from the
//! root. A delta is built from them if somebody wants one. A history and a report keep the rows, and read them only when asked.
//!
//! What a place holds is its *body*. A [`Tag`] before it says how to read it. Names, keys and labels are encoded values.
//!
//! ```text
//! struct            number of fields u8 · (name · tag · body)* · END
//! map               (key · tag · body)* · END         each key first takes a dot for its mark, if the map's tag says so
//! item              the body of a map whose only key is null
//! whole map         (key · item)* · END
//! list              (null · item)* · END
//! tree              (parent · item)* · END           see `Label`
//! set               element* · END
//! LwwMap            (key · value)* · END
//! register, text    a value
//! counter           an amount other than 0
//! flag              nothing: it is enabled
//! value of JSON     the value of its register · (tag · body | END)
//! tuple of JSON     a value, which lists its numbers
//! ```
//!
//! No body is empty. Rich texts, red data, and the types that cannot lie in an item have no rows.
//!
//! ```text
//! tag.rs       what a body is
//! writer.rs    writes rows
//! measure.rs   validates them, and counts their dots and times
//! reader.rs    reads them for a store, and hands out their dots and times
//! ```

mod measure;
mod reader;
mod tag;
mod writer;

use alloc::sync::Arc;
use alloc::vec::Vec;

use self::measure::Layout;
pub(crate) use self::measure::RowStart;
pub use self::reader::RowReader;
pub use self::tag::Tag;
pub(crate) use self::writer::RowWriter;
use crate::Timestamp;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{Decoder, Ids};
use crate::data::change::Step;

/// Ends a body. No value and no tag begins with this byte.
const END: u8 = 0xff;

/// The first bytes of encoded values.
const NULL: u8 = 0;
const TEXT: u8 = 6;

/// The label of a node names its parent. Null stands for the parent of the node before.
pub(crate) mod label {
    pub(crate) const ROOT: usize = 0;
    pub(crate) const BIN: usize = 1;
    /// The first node of the same tree. The others follow in their order.
    pub(crate) const FIRST_NODE: usize = 2;
}

/// New children of one container, each in a row. A copy shares the bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rows {
    layout: Arc<Layout>,
    /// How many rows of the layout were split off.
    skipped: usize,
}

impl Rows {
    /// Takes the body of a container. Returns `None` if the bytes are none.
    #[must_use]
    pub fn new(tag: Tag, bytes: Vec<u8>) -> Option<Self> {
        Some(Self { layout: Arc::new(Layout::measure(tag, bytes)?), skipped: 0 })
    }

    /// Returns the tag of their container.
    #[must_use]
    pub fn tag(&self) -> Tag {
        self.layout.tag
    }

    /// Returns the number of rows.
    #[must_use]
    pub fn count(&self) -> usize {
        self.starts().len() - 1
    }

    /// Returns the number of dots that they take.
    #[must_use]
    pub fn dots(&self) -> u64 {
        self.end().dots - self.start().dots
    }

    /// Returns the number of timestamps that they take.
    #[must_use]
    pub fn stamps(&self) -> u64 {
        self.end().stamps - self.start().stamps
    }

    /// Returns the bytes of all strings among their values. No delta of them is shorter.
    #[must_use]
    pub fn text_bytes(&self) -> usize {
        self.end().text_bytes - self.start().text_bytes
    }

    /// Returns where each row starts in [`bytes`](Self::bytes), and last where they end.
    #[must_use]
    pub fn starts(&self) -> &[RowStart] {
        &self.layout.starts[self.skipped..]
    }

    /// Returns the body that they were made from.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.layout.bytes
    }

    /// Returns how many dots come before the id of each item, node and value of a whole map in that body, at any depth.
    #[must_use]
    pub fn items(&self) -> &[u64] {
        &self.layout.items
    }

    /// Returns an upper bound on the [weight](crate::dot_store::DotStore::weigh) of their entries, without the path to their
    /// container. An edit uses it in place of weighing each entry.
    pub(crate) fn heaviest(&self) -> usize {
        self.layout.heaviest
    }

    /// Returns an upper bound on how deep their entries are nested, counted from their container. An edit checks the
    /// depth limit by it, once for all entries.
    pub(crate) fn levels(&self) -> usize {
        self.layout.levels
    }

    /// Splits the rows of a list or a tree into the content of the first item, and the other rows. Returns `None` if
    /// there is no row. A caller that cannot insert all rows at once inserts that item by itself, and tries again with
    /// the rest.
    pub(crate) fn split_first(&self) -> Option<(Self, Self)> {
        let [first, second, ..] = self.starts() else { return None };

        // Skip the null before the item, which takes one byte. The content of an item is the body of a map.
        let content = Self::new(Tag::MAP, self.bytes()[first.offset + 1..second.offset].to_vec())?;
        Some((content, Self { layout: self.layout.clone(), skipped: self.skipped + 1 }))
    }

    /// Iterates over the first dot of each row. That is the id of its item or node.
    pub fn ids(&self, first: Dot) -> impl Iterator<Item = Dot> {
        let starts = &self.starts()[..self.count()];
        starts.iter().map(move |start| Dot::known(first.replica(), first.counter() + start.dots - self.start().dots))
    }

    /// Returns the step from their container to each of them, given their first dot.
    #[must_use]
    pub fn steps(&self, first: Dot) -> Vec<Step> {
        if self.tag().has_ids() {
            return self.ids(first).map(|id| Step::Item { id, index: None }).collect();
        }

        let no_ids = Ids::default();
        let key = |start: &RowStart| Decoder::new(&self.bytes()[start.offset..], &no_ids).value().ok();
        self.starts()[..self.count()].iter().filter_map(key).map(Step::Key).collect()
    }

    /// Returns the counts before the first row. They are not 0 if rows were split off.
    fn start(&self) -> &RowStart {
        &self.starts()[0]
    }

    /// Returns the counts after the last row.
    fn end(&self) -> &RowStart {
        &self.starts()[self.count()]
    }
}

/// The timestamps of some writes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    pub(crate) first: Timestamp,
    /// Whether each write takes the timestamp after that of the write before. Otherwise all share the first.
    pub(crate) are_rising: bool,
}

impl Times {
    /// Returns the times that are left after so many writes.
    pub(crate) fn after(self, writes: u64) -> Self {
        Self { first: if self.are_rising { self.first.after(writes) } else { self.first }, ..self }
    }
}

/// Rows with the dots and times that they take.
#[derive(Clone, Debug)]
pub(crate) struct Fill {
    pub(crate) rows: Rows,
    pub(crate) dots: DotRun,
    pub(crate) times: Times,
}
