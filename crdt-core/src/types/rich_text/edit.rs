//! The edits of a flow.
//!
//! Styles with the same key at one place are *rivals*, and the highest rank wins. So an edit writes a style that
//! outranks its rivals, and then removes those that no longer show.
//!
//! An editor may copy the attributes of a block to another line, where readers see the originals in place of the
//! copies; see `first.rs`.

use core::ops::{Range, RangeBounds};

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::paint::{Correction, Stroke, is_shown, style_at, winning_attributes};
use super::parts::split;
use super::store::{Part, RichTextEntry};
use super::style::{Held, Shape, Style};
use super::window::{WHOLE, Window};
use super::{EMBED, Expand, Flow, FlowId, Rewrite, RichText};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::types::sequence::Name;
use crate::types::text::bounds;
use crate::{Edit, EditError, Text, Value};

impl<'a> Edit<'a, RichText> {
    /// Returns a cursor to edit the main text.
    pub fn main(&mut self) -> FlowEdit<'_, 'a> {
        self.flow(FlowId::default())
    }

    /// Returns a cursor to edit a flow, such as the [cell](super::Table::cell) of a table.
    pub fn flow(&mut self, id: FlowId) -> FlowEdit<'_, 'a> {
        FlowEdit { edit: self, id, empty: Flow::default(), counts_utf16: false }
    }

    /// Removes all that this replica has seen.
    pub fn clear(&mut self) {
        self.retire_all();
    }
}

/// A cursor into one [`Flow`]. Positions count characters, and a wrong one refuses the edit as in a [`Text`].
///
/// To write a null value removes a mark or attribute. To write what is there already changes nothing.
pub struct FlowEdit<'e, 'a> {
    pub(super) edit: &'e mut Edit<'a, RichText>,
    id: FlowId,
    empty: Flow,
    pub(crate) counts_utf16: bool,
}

/// The line that a copied attribute comes from, where a change of the attribute is written too.
#[derive(Clone)]
struct Home {
    /// The name of the line's `\n`. The first line has none.
    names: Vec<Name>,
    shape: Shape,
    /// The least rank that wins there.
    rank_min: u64,
}

impl FlowEdit<'_, '_> {
    /// Returns the flow as it is now.
    #[must_use]
    pub fn view(&self) -> &Flow {
        self.edit.view().and_then(|all| all.flow(&self.id)).unwrap_or(&self.empty)
    }

    /// Inserts text; see [`splice`](Self::splice).
    pub fn insert(&mut self, index: usize, text: &str) {
        self.splice(index..index, text);
    }

    /// Removes a range, with its embeds and tables. To remove a `\n` joins two blocks, under the attributes of the first.
    pub fn remove(&mut self, range: impl RangeBounds<usize>) {
        self.splice(range, "");
    }

    /// Replaces a range by other text. Each `\n` in that starts a block without attributes.
    ///
    /// The first line of the text gets the marks that typing gets: those of the first replaced character, or else those
    /// that surround the position or expand to it. All other characters keep theirs.
    pub fn splice(&mut self, range: impl RangeBounds<usize>, text: &str) {
        if let Some(range) = self.checked(&range).filter(|range| !range.is_empty() || !text.is_empty()) {
            self.replace(range, text);
        }
    }

    /// Gives the characters of a range a value under a key. Marks that may overlap need a key each, such as `comment:7`.
    pub fn mark(&mut self, range: impl RangeBounds<usize>, key: &str, value: impl Into<Value>, expand: Expand) {
        if let Some(range) = self.checked(&range) {
            self.paint(range, key, value.into(), expand);
        }
    }

    /// Removes a mark from the characters of a range.
    pub fn unmark(&mut self, range: impl RangeBounds<usize>, key: &str) {
        self.mark(range, key, (), Expand::After);
    }

    /// Sets an attribute of the block in which a position lies.
    pub fn set_block(&mut self, index: usize, key: &str, value: impl Into<Value>) {
        let Some(range) = self.checked(&(index..index)) else { return };
        self.set(Some(self.view().blocks_around(range).start), key, value.into(), None);
    }

    /// Inserts an embed whose attribute `type` has this value.
    pub fn insert_embed(&mut self, index: usize, kind: &str) {
        self.insert(index, EMBED.encode_utf8(&mut [0; 4]));
        self.set_embed(index, "type", kind);
    }

    /// Sets an attribute of the embed at a position. If there is none, that position is out of bounds.
    pub fn set_embed(&mut self, index: usize, key: &str, value: impl Into<Value>) {
        let Some(Range { start: index, .. }) = self.checked(&(index..index)) else { return };
        let text = &self.view().text;
        if !text.slice(index..=index).starts_with(EMBED) {
            let len = text.len();
            return self.edit.refuse(EditError::OutOfBounds { at: index, len });
        }
        self.set(Some(index + 1), key, value.into(), None);
    }

    /// Sets an attribute of the whole flow.
    pub fn set_attribute(&mut self, key: &str, value: impl Into<Value>) {
        self.set(None, key, value.into(), None);
    }

    /// Converts a range in the caller's unit to one of characters. If it is out of bounds, refuses the edit and returns
    /// `None`.
    fn checked(&mut self, range: &impl RangeBounds<usize>) -> Option<Range<usize>> {
        let text = &self.view().text;
        // In the build for browsers, this cursor always counts characters.
        let counts_utf16 = self.counts_utf16 && !cfg!(crdt_small);
        let len = if counts_utf16 { text.len_utf16() } else { text.len() };
        let (start, end) = bounds(range, len);
        if start > end || end > len {
            self.edit.refuse(EditError::OutOfBounds { at: start.max(end), len });
            return None;
        }
        Some(if counts_utf16 { text.range_at_utf16(start..end) } else { start..end })
    }

    /// Returns a cursor for the flow's characters alone, which leaves its styles as they are.
    fn text(&mut self) -> Edit<'_, Text> {
        self.edit.inside(
            self.id.clone(),
            |all, id| all.flow(id).map(Flow::text),
            |id, entry| RichTextEntry { flow: id.clone(), part: Part::Text(entry) },
        )
    }

    /// Replaces a range by text, so that the new text gets the marks of typing and all other text keeps its styles.
    ///
    /// Editing the characters is not enough for that. New text can fall on either side of a mark's end whose character
    /// is gone, a `\n` stops a mark that expands, and text whose positions are nested too deeply is replaced by a copy.
    /// So this notes how the surroundings should look, edits the text, and then corrects what differs.
    fn replace(&mut self, old: Range<usize>, text: &str) {
        if self.view().styles.is_empty() {
            return self.replace_text(old, text);
        }

        // `moved` maps a position behind the range to where it is after the edit. `copied` is the text that the insert
        // will replace by a copy, and is mostly empty.
        let len = text.chars().count();
        let moved = |at: usize| at + len - old.len();
        let copied = self.text().copied_by(old.start, len);
        let end = copied.end.max(old.end);

        // The window covers the range and the copied text, with one character of margin. If a `\n` comes or goes, the
        // margin grows by the `overhang`, which is how far marks would expand without it. If the edit leaves stale
        // markers, which point a block to originals that it no longer needs, the window takes in whole blocks.
        let mut before = Window::new(self.view(), copied.start..end, 1);
        let splits = text.contains('\n');
        let stale_markers = before.stale_markers(&old);
        let overhang = if splits || !before.breaks.is_empty() { before.overhang } else { 0 };
        let margin = if stale_markers.is_empty() { 1 + overhang } else { WHOLE };
        if margin > 1 {
            before = Window::new(self.view(), copied.start..end, margin);
        }
        let wanted = wanted_strokes(&before, &old, text);

        // Tables in the range go with their embeds. Attributes of copied characters are carried over to the copies.
        // `behind` is the position behind the character of an attribute, and `carried` gets the new position of that
        // character.
        let mut tables = Vec::<String>::new();
        let mut carried = Vec::new();
        for &(behind, held) in &before.attributes {
            if old.start < behind && behind <= old.end {
                tables.extend(held.style.table().cloned());
            } else if copied.start < behind && behind <= copied.end {
                carried.push((if behind > old.start { moved(behind) } else { behind } - 1, held.style.clone()));
            }
        }

        // Read all else that is needed before the text changes. `affected` is where the edit may hide styles. `loose`
        // are attributes whose character is gone, and `breaks` the `\n` in the range.
        let start = before.blocks.start;
        let affected = before.affected_by(&old);
        let has_embeds = before.attributes.last().is_some_and(|(behind, _)| *behind > start);
        let is_plain = before.marks.is_empty() && before.loose.is_empty() && before.breaks.is_empty() && !has_embeds;

        // A split may separate a block from its originals, so the values that it shows are written on it.
        let shown_originals = if splits { before.shown_originals() } else { Vec::new() };
        self.replace_text(old.clone(), text);
        self.retire(stale_markers);
        for (name, value) in shown_originals {
            self.set(Some(start), &name, value, None);
        }

        // Without styles around, there is nothing to correct. Without a next dot, nothing more can be written.
        if is_plain || self.edit.next_dot(1).is_none() {
            return;
        }

        for (at, style) in carried {
            self.put(style, &[at]);
        }

        // Write each wanted mark that does not show, and hide each unwanted one with a null.
        let corrections = Window::new(self.view(), copied.start..moved(end), margin).corrections(&wanted);
        for Correction { range, style, is_wanted } in corrections {
            let (value, expand) =
                if is_wanted { (style.value.clone(), style.shape.expand()) } else { (Value::Null, Expand::After) };
            self.put_mark(range, &style.key, value, expand);
        }
        self.sweep(affected.start..moved(affected.end), None);
        self.edit.remove_tables(tables);
    }

    /// Replaces characters, and leaves the styles alone. Text that starts a block is put behind all that others type
    /// there at the same time, if possible, so that their text stays in its own block.
    fn replace_text(&mut self, old: Range<usize>, text: &str) {
        let mut cursor = self.text();
        let is_in = text.starts_with('\n') && cursor.insert_late(old.end, text);
        cursor.splice(old, if is_in { "" } else { text });
    }

    /// Writes a mark unless the range shows that value already, and sweeps the marks that it hides.
    fn paint(&mut self, range: Range<usize>, key: &str, value: Value, expand: Expand) {
        let window = Window::with_marks(self.view(), range.clone(), 1, Some(key));

        // A `\n` at either end takes no mark. If the range shows the value already, it does so through the first mark
        // that ends behind its start.
        let range = window.trimmed(range);
        let marks = window.shown_marks();
        let next = marks.iter().find(|mark| range.start < mark.range.end);
        if !is_shown(next, &range, key, &value) && !range.is_empty() {
            // A mark that showed only within the range is hidden now, so the sweep has to cover all of that mark.
            let affected = window.affected_by(&range);
            self.put_mark(range, key, value, expand);
            self.sweep(affected, Some(key));
        }
    }

    /// Writes a mark that outranks all marks with this key at or next to its range.
    fn put_mark(&mut self, range: Range<usize>, key: &str, value: Value, expand: Expand) {
        let window = Window::with_marks(self.view(), range.clone(), 1, Some(key));
        let rivals: Vec<_> = window.marks.iter().map(|mark| mark.held).collect();
        let rank = rank_above(&rivals);

        // A peer may claim the highest rank, which `rank` can only equal. Such rivals are retired, or they could win
        // against every later mark there.
        let unbeaten: Vec<_> = rivals.iter().filter(|held| held.style.rank == rank).map(|held| held.dot).collect();
        self.put_ranked(range, key, value, expand, rank);
        self.retire(unbeaten);
    }

    /// Writes a mark with this rank. One that expands also names the character behind it, if there is one, to stop
    /// there.
    pub(super) fn put_ranked(&mut self, range: Range<usize>, key: &str, value: Value, expand: Expand, rank: u64) {
        let shape = match expand {
            Expand::None => Shape::Fixed,
            Expand::After if range.end < self.view().text.len() => Shape::Bounded,
            Expand::After => Shape::Open,
        };
        self.put(Arc::new(Style { key: key.into(), rank, value, shape }), &[range.start, range.end - 1, range.end]);
    }

    /// Sets an attribute of the block or embed whose character ends at the position `behind`, and retires its old
    /// values. The first block has the position 0, and `None` stands for the whole flow.
    ///
    /// `how` is given by the bindings of editors, and says why they write. With it, even a null value is stored, so
    /// that it beats concurrent writes.
    pub(super) fn set(&mut self, behind: Option<usize>, key: &str, value: Value, how: Option<Rewrite>) {
        // Finds the styles of this attribute: those stored here, those that show, and the originals elsewhere.
        let flow = self.view();
        let (mut rivals, mut shown, mut originals) = match behind.map(|at| (at, Window::new(flow, at..at, 0))) {
            Some((at, window)) => (window.attributes_at(at).collect(), window.shown_at(at), window.originals_at(at)),
            None => (flow.own_styles(), flow.own_styles().iter().map(|held| &*held.style).collect(), Vec::new()),
        };
        originals.retain(|held| held.style.name() == key);
        rivals.retain(|held| held.style.name() == key);
        shown.retain(|style| style.name() == key);

        // An ordinary write of the value that shows changes nothing.
        let why = how.unwrap_or(Rewrite::Changed);
        if why == Rewrite::Changed && *winning_attributes(shown).get(key).unwrap_or(&Value::Null) == value {
            return;
        }

        // An epoch counts the blocks that a line has held. Only the rivals of the latest epoch are retired. Those of an
        // earlier one belong to another block and stay, so a null has to be stored to hide them. An original is retired
        // too, unless a second line has a copy that shows it.
        let epoch = rivals.iter().map(|held| held.style.epoch()).max().unwrap_or(0);
        let mut old: Vec<_> = rivals.iter().filter(|held| held.style.epoch() == epoch).map(|held| held.dot).collect();
        let is_stored = value != Value::Null || how.is_some() || old.len() < rivals.len();
        for held in originals.iter().filter(|held| flow.copies_of(&held.style) < 2) {
            old.push(held.dot);
        }

        // An undo may bring the block's own line back, or a concurrent edit may have given it another. So a user's
        // change in an editor is also written at that *home* line: at the removed `\n` if the original is tied to a
        // character, and otherwise at the first line, if the block is the only copy from there.
        let home = match originals.first().filter(|held| held.first().is_some()) {
            _ if how != Some(Rewrite::Changed) => None,
            Some(held) => Some(Home { names: flow.names(held), shape: Shape::Element, rank_min: 0 }),
            None => flow.rank_at_first(&rivals, key).map(|rank_min| Home {
                names: Vec::new(),
                shape: Shape::FirstBlock,
                rank_min,
            }),
        };
        let above_originals = rank_above(&originals);

        // With a home, the write here keeps the rank of the copy, so that readers go on showing the original.
        let rank = self.rank_for(if home.is_some() { Rewrite::Original } else { why }, &rivals, key);
        let (shape, at) = match behind {
            None => (Shape::Flow, 0),
            Some(0) => (Shape::FirstBlock, 0),
            Some(behind) => (Shape::Element, behind - 1),
        };

        // A very long value is stored in parts, under several keys.
        if is_stored {
            for (key, value) in split(key, value) {
                if let Some(Home { names, shape, rank_min }) = home.clone() {
                    let style = Arc::new(Style {
                        key: key.clone(),
                        rank: above_originals.max(rank_min),
                        value: value.clone(),
                        shape,
                    });
                    self.edit.put(RichTextEntry { flow: self.id.clone(), part: Part::Style(style, names) });
                }
                self.put(Arc::new(Style { key, rank, value, shape }), &[at]);
            }
        }
        self.retire(old);
    }

    /// Writes a style, tied to the characters at as many of these positions as its shape needs. For a mark they are its
    /// first character, its last one, and the one behind it. The entry has their names, which stay valid while the text
    /// changes.
    fn put(&mut self, style: Arc<Style>, positions: &[usize]) {
        let flow = self.view();
        let name = |at: &usize| flow.order().name(flow.order().point_at(*at).expect("the position was checked"));
        let names: Vec<_> = positions[..style.shape.places()].iter().map(name).collect();
        self.edit.put(RichTextEntry { flow: self.id.clone(), part: Part::Style(style, names) });
    }

    /// Removes the styles with these dots, in the order of the dots.
    fn retire(&mut self, mut dots: Vec<Dot>) {
        dots.order();
        for dot in dots {
            self.edit.retire_here(dot);
        }
    }

    /// Removes the styles within a range that no reader sees: the marks of a key, or else all. An undo puts them back.
    pub(super) fn sweep(&mut self, range: Range<usize>, key: Option<&str>) {
        let flow = self.view();
        let window = Window::to_sweep(flow, range.clone(), key);
        // First find the candidates, as if no style were waiting for its characters.
        let mut unseen = window.unseen(&|_| false);
        if unseen.is_empty() {
            return;
        }

        // A style shows nowhere, too, while its characters have not arrived. Such a style is waiting, and must stay. So
        // list the dots of the first and the last character of each mark, and of each `loose` attribute, whose
        // character is not there.
        let all = window.marks.iter().map(|mark| mark.held).chain(window.loose.iter().copied());
        let ends: Vec<_> = all
            .through(|held| held.places[..2].iter().flatten().map(|end| (held.dot, flow.order().dot(*end))))
            .collect();
        let mut waiting = DotSet::new();
        for (style, end) in ends {
            // The characters of this replica have all arrived, but those of this very edit do not count as seen yet.
            if end.replica() != self.edit.replica() && !self.edit.has_seen(end) {
                waiting.insert(style);
            }
        }

        if !waiting.is_empty() {
            unseen = Window::to_sweep(self.view(), range, key).unseen(&|held| waiting.contains(held.dot));
        }
        self.retire(unseen);
    }
}

/// Returns the least rank that beats all rivals. It saturates, so a rival with the highest rank is only equalled.
fn rank_above(rivals: &[&Held]) -> u64 {
    rivals.iter().map(|held| held.style.rank.saturating_add(1)).max().unwrap_or(0)
}

/// Returns the strokes that the window should have after `old` is replaced by `text`, at their new positions. The first
/// line of the new text gets the marks that typing would get, and all other letters keep theirs.
fn wanted_strokes(window: &Window<'_>, old: &Range<usize>, text: &str) -> Vec<Stroke> {
    let strokes = window.strokes();
    let at = old.start;
    let len = text.chars().count();
    let first_line = text.chars().take_while(|character| *character != '\n').count();
    let is_letter = |at: &usize| window.range.contains(at) && window.breaks.binary_search(at).is_err();

    // The positions of the neighbours in the old text, unless they are a `\n` or lie outside the window.
    let before = at.checked_sub(1).filter(is_letter);
    let after = Some(at).filter(is_letter);
    let mut wanted = Vec::new();

    // Handle the strokes of each key. `left` and `right` are its marks on the two neighbours.
    for of_key in strokes.chunk_by(|one, other| one.1.key == other.1.key) {
        let [left, right] = [before, after].map(|at| style_at(of_key, &of_key[0].1.key, at?));
        let expands = |style: &&Arc<Style>| style.shape.expand() == Expand::After;

        // A replacement takes the mark of its first letter. An insertion takes that of the letter before it, if that
        // expands or goes on behind it. At the start of a block, it takes an expanding mark of the next letter.
        let typed = match (before, after) {
            (_, Some(_)) if !old.is_empty() => right,
            (Some(_), _) => left.filter(|left| expands(left) || right.is_some_and(|right| right.value == left.value)),
            (None, _) => right.filter(expands),
        };

        // Add the parts of the strokes before the edit, the mark of the new text, and the shifted parts behind it.
        let moved = |from: usize| from.max(old.end) - old.len() + len;
        wanted.extend(of_key.iter().map(|(range, style)| (range.start..range.end.min(at), style.clone())));
        wanted.extend(typed.map(|style| (at..at + first_line, style.clone())));
        wanted.extend(of_key.iter().map(|(range, style)| (moved(range.start)..moved(range.end), style.clone())));
    }

    wanted.retain(|(range, _)| !range.is_empty());
    wanted
}
