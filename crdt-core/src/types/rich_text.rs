//! Text with marks, blocks, embeds and tables.
//!
//! ```text
//! id.rs         names flows, rows and columns      window.rs   finds the styles of a range
//! style.rs      a mark or an attribute             paint.rs    decides which of them show
//! intervals.rs  the index of styles                edit.rs     writes, corrects and sweeps
//! flow.rs       a text with its styles             table.rs    rows, columns and cells
//! store.rs      entries come and go                journal.rs  what changed lately
//! bytes.rs      the encoding                       plain.rs    all of it as one value
//! blocks.rs     checks such a value                assign.rs   writes what differs between two
//! first.rs      the identity of a first block      parts.rs    very long attributes
//! formats.rs    plain text, Markdown and HTML
//! ```
//!
//! A *block* is a line of a [`Flow`], and the `\n` before it holds its attributes. An *embed* is an object in a line,
//! such as an image or a table. A *wrapper* is a list, an item or a quote around blocks.

#[cfg(not(crdt_small))]
mod assign;
#[cfg(any(not(crdt_small), feature = "markdown"))]
pub(crate) mod blocks;
mod bytes;
mod edit;
pub(crate) mod first;
mod flow;
#[cfg(feature = "markdown")]
pub(crate) mod formats;
mod id;
mod intervals;
mod journal;
mod paint;
mod parts;
mod plain;
mod store;
mod style;
mod table;
#[cfg(test)]
mod tests;
mod visibility;
mod window;

use core::fmt;

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

pub use edit::FlowEdit;
pub(crate) use first::Rewrite;
pub use flow::{Flow, Mark, Passage};
pub use id::FlowId;
pub use parts::ATTRIBUTE_BYTES_MAX;
pub use style::Expand;
pub use table::{Axis, Table};

use journal::Journal;

/// The character that stands for an embed.
pub const EMBED: char = '\u{fffc}';

/// Formatted text that several replicas edit at the same time.
///
/// Its structure is flat: a [`Text`](crate::Text) in which each `\n` starts a *block*, and each [`EMBED`] stands for an
/// image, a mention or a table. Blocks and embeds have *attributes*, and ranges have *marks*, such as bold. So
/// splitting, joining or indenting a paragraph copies no text, and concurrent typing stays in its place. Each cell of a
/// table is such a text, too. The main text and the cells are called [flows](Flow).
///
/// | concurrent | result |
/// |---|---|
/// | split or join blocks ∥ type in them | both |
/// | append a block ∥ type at the end of the last one | the typed text stays in the old block |
/// | bold ∥ overlapping bold | the union |
/// | two values for one mark or attribute | one wins where they overlap |
/// | marks with different keys, such as `comment:1` and `comment:2` | both |
/// | mark ∥ type at its end | the mark covers the new text if it [expands](Expand) |
/// | remove marked text or a block ∥ type in it | the typed text stays, without that mark or block |
/// | undo a new block, after another has typed in it | the block stays |
/// | add a row ∥ add a column | both, aligned |
/// | remove a row or column ∥ type in it | it stays, with that text alone |
/// | remove a table ∥ type in it | a table with that text alone, at the end of the main text |
///
/// ```
/// use crdt_core::types::rich_text::Expand;
/// use crdt_core::{Causal, Merge, ReplicaId, RichText, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<RichText>::new();
/// let _ = a.edit(&mut alice, |body| body.main().insert(0, "Buy milk"));
/// let mut b = a.clone();
///
/// let _ = a.edit(&mut alice, |body| body.main().mark(4..8, "bold", true, Expand::After));
/// let (typed, ()) = b.edit(&mut bob, |body| body.main().insert(8, "shake"));
/// a.merge(typed);
/// let bold = &a.main().passage(..).marks[0];
/// assert_eq!(a.main().text().slice(bold.range.clone()), "milkshake");
/// ```
///
/// **Changes.** A [`Change`](crate::changes::Change) has the id of the flow as the last key of its path, the splices of the flow's
/// text, and the [revisions](Self::revision) before and after. [`changed_since`](Self::changed_since) says which blocks to draw again.
///
/// **Cost.** It costs as much as a `Text`, plus one entry for each mark and attribute. An edit also reads the marks at
/// its position, and removes those that no longer cover any text.
///
/// **Source.** Litt, Lim, Kleppmann, van Hardenberg, *Peritext*, 2022. Marks here name places, so they need no tombstones.
#[derive(Clone, Default)]
pub struct RichText {
    main: Flow,
    /// The flows of tables. Their slots count from 1.
    others: Vec<Flow>,
    free: Vec<u32>,
    slots: BTreeMap<FlowId, u32>,
    /// How many embeds name each table. There are two if two writers have each given it a new place.
    embeds: BTreeMap<Arc<str>, u32>,
    journal: Journal,
    seed: u64,
}

impl RichText {
    /// Returns the main text.
    #[must_use]
    pub fn main(&self) -> &Flow {
        &self.main
    }

    /// Returns a flow, or `None` for a part of a table in which nothing is stored.
    #[must_use]
    pub fn flow(&self, id: &FlowId) -> Option<&Flow> {
        self.slot(id).map(|slot| self.at(slot))
    }

    fn slot(&self, id: &FlowId) -> Option<u32> {
        if id.as_str().is_empty() { Some(0) } else { self.slots.get(id).copied() }
    }

    fn at(&self, slot: u32) -> &Flow {
        if slot == 0 { &self.main } else { &self.others[slot as usize - 1] }
    }

    /// The flows that have entries, by id, with their slots.
    fn flows(&self) -> impl Iterator<Item = (u32, &Flow)> {
        let slots = core::iter::once(0).chain(self.slots.values().copied());
        slots.map(|slot| (slot, self.at(slot))).filter(|(_, flow)| !flow.is_bottom())
    }
}

/// Rich texts are equal if their flows read the same.
impl PartialEq for RichText {
    fn eq(&self, other: &Self) -> bool {
        let empty = Flow::default();
        let is_in =
            |one: &Self, other: &Self| one.flows().all(|(_, flow)| flow == other.flow(&flow.id).unwrap_or(&empty));
        is_in(self, other) && is_in(other, self)
    }
}

impl Eq for RichText {}

impl fmt::Debug for RichText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.flows().map(|(_, flow)| (flow.id.as_str(), flow))).finish()
    }
}
