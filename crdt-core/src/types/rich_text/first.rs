//! The identity of a first block.
//!
//! A block is the `\n` before it, which holds its attributes. But no character starts a flow. So an editor that deletes the first
//! block empties its line, and sets [`GONE`] there. Readers of blocks skip such a line, and all later blocks have a `\n` of their own.
//!
//! A new block before the first line takes that line, and the `\n` that starts a wrapper has to outlast its first block. In these
//! two cases, an editor copies attributes from one line to another.
//! The rank of a copy says where it comes from, and until it is overwritten, readers show what is at that place. So a concurrent
//! change stays with its block. Releases that do not know this show the copies.
//!
//! The attributes at that place are the *originals*. Those of a removed `\n` are *loose*, as their character is gone. A
//! loose attribute with the empty key is a *marker*: it says that the block around it takes its originals from that
//! place.
//!
//! A line is *gone* if an editor has deleted its block but had to leave the empty line.

use core::ops::Range;

use alloc::string::String;
use alloc::vec::Vec;

use super::intervals::compare;
use super::style::{GONE, Held, Shape, Style};
use super::window::Window;
use super::{Flow, FlowEdit, RichText};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::types::sequence::Name;
use crate::value::Fields;
use crate::{ReplicaId, Value};

/// The upper half of a rank is its *epoch*: it counts the blocks that a line has held.
const EPOCH: u64 = 1 << 32;
const FROM_NEXT: u64 = 1 << 29;
const FROM_FIRST: u64 = 1 << 30;
const RENEWED: u64 = 1 << 31;
/// A block with more attributes shows its copies. Else a peer could make a read quadratic.
const ATTRIBUTES_MAX: usize = 512;

/// Why an editor writes an attribute. In each case a null value is stored, so that it counts as a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Rewrite {
    /// The user has changed it.
    Changed,
    /// The line holds another block now. Concurrent changes were meant for the old one, and lose.
    Renewed,
    /// The same, and it is a copy from a later block whose `\n` is about to be removed.
    FromNext,
    /// It belongs to that later block, and outlasts the `\n`. The empty key must be written, too.
    Original,
    /// It is a copy from the first block, which has been renewed.
    FromFirst,
}

impl Style {
    pub(super) fn epoch(&self) -> u64 {
        if self.shape == Shape::FirstBlock { self.rank / EPOCH } else { 0 }
    }

    pub(super) fn is_from_first(&self) -> bool {
        self.rank % EPOCH == FROM_FIRST
    }
}

/// Whether a line with these attributes is no block.
pub(super) fn is_gone(attributes: &Fields, line: &str) -> bool {
    line.is_empty() && attributes.get(GONE).is_some()
}

/// Returns true if a rank marks its attribute as a copy from another line.
fn is_copy(rank: u64) -> bool {
    matches!(rank % EPOCH, FROM_NEXT | FROM_FIRST)
}

/// Returns the highest rank among the styles of the attribute `name`, if there are any.
fn top_rank(styles: &[&Held], name: &str) -> Option<u64> {
    styles.iter().filter(|held| held.style.name() == name).map(|held| held.style.rank).max()
}

impl FlowEdit<'_, '_> {
    /// Returns the rank for a write of the attribute `name`, which encodes its epoch and why it was written.
    pub(super) fn rank_for(&self, how: Rewrite, rivals: &[&Held], name: &str) -> u64 {
        let top = top_rank(rivals, name);
        let in_epoch = |rank: Option<u64>, low: u64| (rank.unwrap_or(0) / EPOCH * EPOCH).saturating_add(low);
        match how {
            Rewrite::Changed => top.map_or(0, |top| top.saturating_add(1)),
            Rewrite::Renewed => in_epoch(top, EPOCH + RENEWED),
            Rewrite::FromNext => in_epoch(top, EPOCH + FROM_NEXT),
            Rewrite::Original => top.unwrap_or(0),
            Rewrite::FromFirst => in_epoch(top_rank(&self.view().styles_of(Shape::FirstBlock), name), FROM_FIRST),
        }
    }

    /// Like [`set_block`](Self::set_block), for the bindings of editors.
    #[doc(hidden)]
    pub fn rewrite_block(&mut self, index: usize, key: &str, value: Value, how: Rewrite) {
        let index = index.min(self.view().text.len());
        self.set(Some(self.view().blocks_around(index..index).start), key, value, Some(how));
    }
}

impl<'a> Window<'a> {
    /// Finds the originals that show in place of the copied attributes of each block in the window, and records them in
    /// `originals`. They no longer count as loose then, so no sweep removes them.
    pub(super) fn find_originals(&mut self, flow: &'a Flow) {
        // The attributes are sorted by the position behind their character, so each chunk has those of one block or
        // embed.
        for block in self.attributes.chunk_by(|one, other| one.0 == other.0) {
            if block.len() > ATTRIBUTES_MAX || !block.iter().any(|(_, held)| is_copy(held.style.rank)) {
                continue;
            }

            // The last marker within the block names the place of its originals. Without one, they are on the first
            // line.
            let order = flow.order();
            let start = block[0].0;
            let own = block.iter().map(|(_, held)| *held).collect::<Vec<_>>();
            let range = start..=self.end_of_block(start);
            let markers = self.loose.iter().filter(|held| held.style.key.is_empty()).filter_map(|held| held.first());
            let markers = markers.filter(|marker_place| range.contains(&order.index_of(*marker_place)));
            let marker_place = markers.max_by(|one, other| compare(order, Some(*one), Some(*other)));
            let sources = if marker_place.is_some() { self.loose.clone() } else { flow.styles_of(Shape::FirstBlock) };

            // An original counts only while the winner on the block is still a copy, and not a later change. The marker
            // itself always counts. A style of the first line must also have been written for this block, and not for
            // the one that holds that line now.
            for held in sources.iter().filter(|held| held.first() == marker_place).take(ATTRIBUTES_MAX) {
                let name = held.style.name();
                let winning_rank = top_rank(&own, name).unwrap_or(0);
                let is_original = match marker_place {
                    Some(_) => name.is_empty() || is_copy(winning_rank),
                    None => is_moved(&held.style, winning_rank, &sources),
                };
                self.originals.extend(is_original.then_some((start, *held)));
            }
        }

        let originals = &self.originals;
        self.loose.retain(|held| originals.iter().all(|(_, other)| other.dot != held.dot));
    }

    /// Returns the dots of the markers that no block needs once a range is removed. They have to go, or another block
    /// would take their originals for its own.
    pub(super) fn stale_markers(&self, removed: &Range<usize>) -> Vec<Dot> {
        // Those are the markers of the blocks whose `\n` is removed, and the loose ones that no block uses now.
        let freed = self.originals.iter().filter(|(at, _)| removed.start < *at && *at <= removed.end);
        let all = freed.map(|(_, held)| held).chain(&self.loose);
        all.filter(|held| held.style.key.is_empty()).map(|held| held.dot).collect()
    }

    /// Returns, for the name of each original in the window, the value that the window's first block shows. An edit
    /// that splits the block writes these on it, as the new `\n` may come between the block and its originals.
    pub(super) fn shown_originals(&self) -> Vec<(String, Value)> {
        let shown = super::paint::winning_attributes(self.shown_at(self.blocks.start));
        let names = self.originals.iter().map(|(_, held)| held.style.name());
        names.map(|name| (name.into(), shown.get(name).cloned().unwrap_or(Value::Null))).collect()
    }

    /// Returns the originals that show for the block whose text begins at the position `behind`.
    pub(super) fn originals_at(&self, behind: usize) -> Vec<&'a Held> {
        let originals = &self.originals[self.originals.partition_point(|(at, _)| *at < behind)..];
        originals.iter().take_while(|(at, _)| *at == behind).map(|(_, held)| *held).collect()
    }

    /// Returns the candidates for the attributes of the block or embed whose character ends at `behind`: its originals,
    /// and its own styles for the attributes that have no original.
    pub(super) fn shown_at(&self, behind: usize) -> Vec<&'a Style> {
        let originals = self.originals_at(behind);
        let own = self.attributes_at(behind).filter(|held| top_rank(&originals, held.style.name()).is_none());
        own.chain(originals.iter().copied()).map(|held| &*held.style).collect()
    }
}

/// Returns true if a style of the first line was written for the block that now stands on another line, with a copy of
/// the rank `copy`. That needs the first line to have been renewed since.
fn is_moved(style: &Style, copy: u64, of_first: &[&Held]) -> bool {
    copy == (style.epoch() + 1).wrapping_mul(EPOCH) + FROM_FIRST
        && top_rank(of_first, style.name()) > Some(copy - FROM_FIRST)
}

impl RichText {
    /// Returns the entries that only give a first block its own `\n`, and so say nothing about who wrote the content.
    pub(crate) fn beginnings(&self) -> DotSet {
        let mut dots = DotSet::new();
        for flow in core::iter::once(&self.main).chain(&self.others) {
            for held in flow.styles_of(Shape::FirstBlock) {
                if held.style.key == GONE && flow.text.chunks().next().is_some_and(|text| text.starts_with('\n')) {
                    dots.insert(held.dot);
                    dots.extend(flow.origin_runs(0..1).first().map(|run| run.first()));
                }
            }
        }
        dots
    }
}

impl Flow {
    /// Returns whether an undo by `writer` has to keep the `\n` at an index: the writer has moved the first block to
    /// that line, and others have written above it since. To undo it would join two blocks, or give one the attributes
    /// of the other.
    pub(super) fn is_relied_on(&self, index: usize, writer: ReplicaId) -> bool {
        // A line that the first block has moved to has a copy of `GONE`, whose rank tells which first block that was.
        let copy_rank_at = |behind: usize| {
            let window = Window::new(self, behind..behind, 0);
            let mut attributes = window.attributes_at(behind);
            attributes.find(|held| held.style.is_from_first() && held.style.key == GONE).map(|held| held.style.rank)
        };
        let own_rank = copy_rank_at(index + 1);

        // Go back through the text, in runs by their first writers, to the nearest character of another writer. Nothing
        // is searched if the line has no such copy.
        let mut behind = index;
        for run in self.origin_runs(0..own_rank.map_or(0, |_| index)).iter().rev() {
            if run.first().replica() != writer {
                // If that character is a `\n` with the same copy, a concurrent edit has moved the same first block
                // there. The block can go back to that line, so this `\n` need not stay.
                return copy_rank_at(behind) != own_rank;
            }
            behind -= run.len() as usize;
        }
        false
    }

    /// Tells an undo which styles to remove together with that of `dot`, which lies at `names`. If the style is a copy
    /// from a later block, it sets `copies` to all such copies on the same line, so that the block leaves the line as a
    /// whole. For any other style, and if the block has to stay, it leaves `copies` as it is.
    pub(super) fn add_copies(&self, dot: Dot, style: &Style, names: &[Name], copies: &mut DotSet) {
        // The lower half of a rank is `FROM_NEXT` in a copy from a later block.
        if style.rank % EPOCH != FROM_NEXT {
            return;
        }

        let mut alike = DotSet::new();
        for held in self.styles_near(names) {
            if held.style.rank % EPOCH == FROM_NEXT && self.names(held) == names {
                // The block stays on the line in two cases. The same writer has another copy of this attribute there,
                // as the undo has put an earlier one back. That must have the same rank, unless it is of `GONE`. Or
                // another writer has a copy of `GONE` there, and so has added a first block, too.
                let key = if held.dot.replica() == dot.replica() { &style.key } else { GONE };
                if held.dot != dot && held.style.key == key && (key == GONE || held.style.rank == style.rank) {
                    return;
                }
                alike.insert(held.dot);
            }
        }
        *copies = alike;
    }

    /// If these attributes are the only copy from the first line: a rank there that beats all that the block had before it left.
    pub(super) fn rank_at_first(&self, rivals: &[&Held], name: &str) -> Option<u64> {
        let copy = top_rank(rivals, name).filter(|rank| rank % EPOCH == FROM_FIRST)?;
        let rank = copy.checked_sub(FROM_FIRST + FROM_NEXT)?;
        (self.copies_of(&Style { key: name.into(), rank, value: Value::Null, shape: Shape::FirstBlock }) == 1)
            .then_some(rank)
    }

    /// On how many other lines a style of the first one may show. Concurrent edits can each have made a copy.
    pub(super) fn copies_of(&self, style: &Style) -> usize {
        if style.shape != Shape::FirstBlock {
            return 0;
        }
        let of_first = self.styles_of(Shape::FirstBlock);
        let shows = |held: &Held| held.style.key == style.name() && is_moved(style, held.style.rank, &of_first);
        self.styles.iter().filter(|(_, held)| shows(held)).count()
    }
}
