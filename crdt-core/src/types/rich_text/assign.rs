//! Assigns blocks to a rich text: writes the differences between two lists of blocks, and keeps what others have
//! changed.
//!
//! Most functions take three sides: `now` is what is stored, `base` is what the caller started from, and `next` is the
//! caller's data. Each side becomes a list of [`Token`]s. Two diffs link them: `present` gives the stored token of each
//! in the base, and `kept` gives the token in the base of each in the data. The text is written first, then the marks,
//! and then attributes and tables.
//!
//! Pages do this in `fields/rich`, with the code that their editors need anyway. `http-rich.test.mjs` compares both.

mod links;

use core::ops::Range;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use self::links::{Links, NO_INLINE, Token, block_attributes, changes, link_first, linked, tokens};
use super::blocks::{Attrs, Block, Cell, Parser, Row, is_blank, plain_blocks, plain_cell};
use super::first::is_gone;
use super::paint::is_shown;
use super::style::{GONE, TABLE};
use super::table::SPAN;
use super::window::{WHOLE, Window};
use super::{Axis, Expand, Flow, FlowEdit, FlowId, Passage, RichText};
use crate::collections::align::rising;
use crate::data::matching::sources;
use crate::data::snapshot::Snapshot;
use crate::{Edit, EditError, Value};

/// The stored version, the base and the caller's data, in this order.
type Sides<'a, T> = [&'a [T]; 3];

/// The whole stored values of marks, by the key and the partial value that the base has of them.
type Completions<'a> = BTreeMap<(&'a str, &'a Value), BTreeSet<&'a Value>>;

/// The counterparts of a token or a track of the data that is not new.
#[derive(Clone, Copy)]
struct Origin<T> {
    stored: T,
    base: T,
}

/// A token of the data, after the text is written.
struct Placed<'a> {
    /// Its index among the tokens of the data.
    at: usize,
    /// The position behind it in the flow.
    end: usize,
    next: Token<'a>,
    /// `None` if it was inserted just now.
    from: Option<Origin<Token<'a>>>,
}

/// A row or a column of the data, after it was found or inserted in the table.
struct Track {
    id: String,
    /// Its indexes in the stored table and in the base. `None` if it was inserted just now.
    from: Option<Origin<usize>>,
}

/// A mark to write. A null value removes the mark.
struct NewMark<'a> {
    range: Range<usize>,
    key: &'a str,
    value: Value,
}

/// The span of a cell that is not merged: one row and one column.
const UNMERGED: [usize; 2] = [1, 1];

impl Edit<'_, RichText> {
    /// Makes the edits that turn `base` into `next` in the stored text, which others may have changed since `base`.
    /// Fails if the stored text is too large to be read as blocks.
    pub(crate) fn assign_blocks(&mut self, base: &[Block], next: &[Block]) -> Result<(), EditError> {
        let stored = self.view().and_then(|all| all.export(usize::MAX, &[])).unwrap_or(Value::Null);
        let now = Parser::STORED.blocks(&stored).map_err(|_| EditError::TooLarge)?;

        // A table whose embed is gone reads as an extra block behind the lines of the main text. Each gets a real line
        // and an embed, the character U+FFFC, so that the stored blocks and the lines correspond.
        let mut main = self.main();
        let passage = main.view().passage(..);
        let lines = passage.blocks.iter().zip(passage.text.split('\n'));
        let block_count = lines.filter(|((_, attributes), line)| !is_gone(attributes, line)).count();
        for stray in now.iter().skip(block_count).flat_map(|block| &block.content) {
            let end = main.view().text.len();
            main.insert(end, "\n\u{fffc}");
            for (key, value) in stray.embed.iter() {
                main.set_embed(end + 1, key, value.clone());
            }
        }

        main.assign_shared([&now, base, next]);

        // If the data is one empty block, the flow should count as empty, and a leftover `\n` would prevent that.
        if is_blank(next) {
            main.restore_first_line();
        }
        Ok(())
    }

    /// Assigns the rows of the table `id`: first its tracks, and then the attributes, spans and blocks of their cells.
    fn assign_table(&mut self, id: &str, sides @ [now, base, next]: Sides<'_, Row>) {
        // A table has a limit of cells, which it must not exceed in between. So if it loses columns, they are assigned
        // before the rows, and otherwise after them.
        let narrows = base.first().is_some_and(|row| row.cells.len() > next[0].cells.len());
        let narrowed = narrows.then(|| self.assign_tracks(id, Axis::Columns, sides));
        let rows = self.assign_tracks(id, Axis::Rows, sides);
        let columns = narrowed.unwrap_or_else(|| self.assign_tracks(id, Axis::Columns, sides));

        // Tracks that others have removed are skipped, with their cells.
        let empty = Cell::default();
        for (y, row) in rows.iter().enumerate() {
            let Some(row) = row else { continue };

            // The attributes of a row lie in a flow whose column id is empty.
            let base_attrs = row.from.map_or(&empty.attrs, |from| &base[from.base].attrs);
            changes(base_attrs, &next[y].attrs)
                .for_each(|(key, value)| self.flow(FlowId::of(id, &row.id, "")).set_attribute(key, value));

            for (x, column) in columns.iter().enumerate() {
                let Some(column) = column else { continue };

                // Find the cell on each side: `stored` now, `seen` in the base and `wanted` in the data. A cell that is
                // new, or that a merged cell covers, counts as empty.
                let from = row.from.zip(column.from);
                let stored = from.and_then(|(y, x)| now[y.stored].cells[x.stored].as_ref()).unwrap_or(&empty);
                let seen = from.and_then(|(y, x)| base[y.base].cells[x.base].as_ref()).unwrap_or(&empty);
                let wanted = next[y].cells[x].as_ref().unwrap_or(&empty);
                let mut flow = self.flow(FlowId::of(id, &row.id, &column.id));

                // A span is stored as the ids of its last row and column, which may change while its size does not.
                // So it is always written, unless only others have merged the cell.
                let is_merged_by_others = seen.span == UNMERGED && wanted.span == UNMERGED && stored.span != UNMERGED;
                if !is_merged_by_others {
                    let last_id = |tracks: &[Option<Track>]| {
                        tracks.iter().flatten().next_back().map(|track| track.id.as_str().into())
                    };
                    let [height, width] = wanted.span;
                    let ends = [last_id(&rows[..y + height]), last_id(&columns[..x + width])];
                    let span = if wanted.span == UNMERGED {
                        Value::Null
                    } else {
                        Value::List(ends.into_iter().flatten().collect())
                    };
                    flow.set_attribute(SPAN, span);
                }

                changes(&seen.attrs, &wanted.attrs).for_each(|(key, value)| flow.set_attribute(key, value));
                let blocks = [&stored.blocks[..], &seen.blocks, &wanted.blocks];
                if base.is_empty() {
                    flow.assign(blocks);
                } else {
                    flow.assign_shared(blocks);
                }

                // Any character in a covered cell would split the merged one.
                if next[y].cells[x].is_none() {
                    flow.restore_first_line();
                }
            }
        }
    }

    /// Removes and inserts the rows or the columns of the table `id`. Returns each track of the data, or `None` for one
    /// that others have removed.
    fn assign_tracks(&mut self, id: &str, axis: Axis, sides: Sides<'_, Row>) -> Vec<Option<Track>> {
        // `present` has the stored index of each track of the base, and `kept` the index in the base of each track of
        // the data.
        let [now, base, next] = sides.map(|rows| tracks_of(rows, axis));
        let present = kept_tracks(&now, &base);
        let kept = kept_tracks(&base, &next);
        let ids = self.table(id).tracks(axis).to_vec();

        // Neighbours are removed together, and from the end, so that the other indexes stay valid.
        let staying = BTreeSet::from_iter(kept.iter().flatten());
        let gone = Vec::from_iter(
            (0..base.len()).filter(|in_base| !staying.contains(in_base)).filter_map(|in_base| present[in_base]),
        );
        for run in gone.chunk_by(|one, other| one + 1 == *other).rev() {
            self.remove_tracks(id, axis, run[0]..run[0] + run.len());
        }

        // Each chunk is one track that stays, or a run of new ones, which go behind the previous track.
        let mut tracks = Vec::<Option<Track>>::new();
        for run in kept.chunk_by(|one, other| one.or(*other).is_none()) {
            if let Some(in_base) = run[0] {
                let track = |stored: usize| {
                    Some(Track { id: ids.get(stored)?.clone(), from: Some(Origin { stored, base: in_base }) })
                };
                tracks.push(present[in_base].and_then(track));
                continue;
            }

            // The ids of tracks sort in their order in the table, so a search finds the index behind the previous one.
            let before = tracks.iter().flatten().next_back().map(|track| &track.id);
            let at = self.table(id).tracks(axis).partition_point(|track| Some(track) <= before);
            self.insert_tracks(id, axis, at, run.len());
            let table = self.table(id);
            tracks.extend(
                (at..at + run.len()).map(|at| Some(Track { id: table.tracks(axis).get(at)?.clone(), from: None })),
            );
        }
        tracks
    }
}

/// Returns each row or column as a plain list of its cells, so that tracks can be matched by their content.
fn tracks_of(rows: &[Row], axis: Axis) -> Vec<Snapshot> {
    let row = |row: &Row| Value::List(row.cells.iter().map(plain_cell).collect()).into();
    let column = |x: usize| Value::List(rows.iter().map(|row| plain_cell(&row.cells[x])).collect()).into();
    match axis {
        Axis::Rows => rows.iter().map(row).collect(),
        Axis::Columns => (0..rows.first().map_or(0, |row| row.cells.len())).map(column).collect(),
    }
}

/// Returns for each new track the index of the old one that it continues, or `None` if it must be inserted. Tracks
/// cannot move, so only matches that keep their order count. Between those, old tracks are reused before new ones are
/// made.
fn kept_tracks(old: &[Snapshot], new: &[Snapshot]) -> Vec<Option<usize>> {
    // Match the tracks by their content, and keep the longest series of matches whose old indexes rise.
    let found = sources(old, new);
    let mut kept = Vec::from_iter(
        found.iter().zip(rising(&found)).map(|(old_index, stays)| if stays { *old_index } else { None }),
    );
    let taken = BTreeSet::from_iter(kept.iter().flatten().copied());

    // Give each unmatched track the old one after its predecessor's, unless that has a match of its own.
    let mut candidate = 0;
    for old_index in &mut kept {
        *old_index =
            old_index.or(Some(candidate).filter(|candidate| *candidate < old.len() && !taken.contains(candidate)));
        candidate = old_index.map_or(candidate, |old_index| old_index + 1);
    }
    kept
}

impl FlowEdit<'_, '_> {
    /// Assigns the blocks of a flow that others may fill, too. That is any flow but a cell of a new table. The blocks of
    /// writers who each fill an empty flow stay apart.
    fn assign_shared(&mut self, [now, base, next]: Sides<'_, Block>) {
        // If others have filled it since the base, the data is appended to their blocks. For that, the stored blocks
        // stand in for the base.
        let has_content = |blocks: &[Block]| blocks.iter().any(|block| !block.content.is_empty());
        if base.len() == 1 && !has_content(base) && has_content(now) && has_content(next) {
            return self.assign([now, now, &[now, next].concat()]);
        }

        // All replicas share the first line, so the first block gets a `\n` of its own. Seeds and migrations keep the
        // bytes of earlier releases.
        let begins = is_blank(now) && is_blank(base) && !is_blank(next) && self.view().text.is_empty();
        if begins && !self.edit.replica().is_derived() {
            self.set_block(0, GONE, true);
            self.insert(0, "\n");
        }
        self.assign([now, base, next]);
    }

    /// Assigns the blocks of this flow: its text, its marks, the attributes of blocks and embeds, and its tables.
    fn assign(&mut self, sides @ [now, base, next]: Sides<'_, Block>) {
        if base == next {
            return;
        }

        let skipped = self.drop_gone_lines();

        // Blocks at the start and the end that are equal on all three sides are left out of the diff. A stored block
        // may also be equal in its plain form alone, which lacks the ids of tables.
        let shortest = now.len().min(base.len()).min(next.len());
        let is_shared = |[in_now, in_base, in_next]: [usize; 3]| {
            base[in_base] == next[in_next]
                && (now[in_now] == base[in_base]
                    || plain_blocks(&now[in_now..=in_now]) == plain_blocks(&base[in_base..=in_base]))
        };
        let head = (0..shortest).take_while(|at| is_shared([*at; 3])).count();

        // Nothing can be put before the start of the first block, so that block never counts among the shared ones at
        // the end.
        let tail =
            (1..=shortest - head.max(1)).take_while(|back| is_shared(sides.map(|side| side.len() - back))).count();

        let [now, base, next] = sides.map(|side| tokens(&side[head..side.len() - tail]));
        let mut present = linked(&now, &base);
        let mut kept = linked(&base, &next);

        // The attributes that each block of the data shall have, by the index of its `\n` token.
        let mut blocks = block_attributes([&now, &base, &next], &present, &kept);

        // No character starts the first line, so it can be neither inserted nor removed. `link_first` therefore pairs
        // the first tokens of two sides, whatever the diff says. That is not needed behind a gone first line, where the
        // first block has a real `\n`, unless others have removed that block.
        if head == 0 && (skipped == 0 || present[0].is_none()) {
            if present[0].is_none() {
                // Others have removed the first block of the base, so the stored first block takes its place. If the
                // data has kept the removed block, the stored one keeps its own attributes.
                link_first(&mut present);
                blocks.extend((kept[0] == Some(0)).then(|| (0, now[0].attrs.clone())));
            }
            link_first(&mut kept);
        }

        let placed = self.write_text(skipped + head, [&now, &base, &next], [&present, &kept]);

        // `shown` are the keys of the stored marks, and `known` those in the base. The caller does not know the others.
        let [shown, known] = [sides[0], sides[1]].map(|blocks| {
            let inlines = blocks.iter().flat_map(|block| &block.content);
            BTreeSet::from_iter(inlines.flat_map(|inline| inline.marks.keys()).map(String::as_str))
        });
        self.write_marks(&placed, &(&shown - &known), &completed_marks(&now, &base, &present));

        // The start of a block gets all its attributes. An embed gets those that the caller has changed, and its table.
        for Placed { at, end, next, from } in placed {
            let stored_attrs = from.map_or(&NO_INLINE.embed, |from| from.stored.attrs);
            let base_attrs = from.map_or(&NO_INLINE.embed, |from| from.base.attrs);
            match blocks.get(&at) {
                Some(wanted) => changes(stored_attrs, wanted).for_each(|(key, value)| self.set_block(end, key, value)),
                None => changes(base_attrs, next.attrs).for_each(|(key, value)| self.set_embed(end - 1, key, value)),
            }

            let now = from.map_or(&NO_INLINE, |from| from.stored.inline);
            let base = from.map_or(&NO_INLINE, |from| from.base.inline);

            // Assign a table that the caller has changed. An embed without a stored table gets a new id for it.
            if base.rows != next.inline.rows {
                let id =
                    from.and_then(|from| from.stored.table()).map_or_else(|| self.name_table(end - 1), String::from);
                self.edit.assign_table(&id, [&now.rows, &base.rows, &next.inline.rows]);
            }
        }
    }

    /// If the flow is only a first line that is gone and one empty block, replaces both by an ordinary empty first
    /// line. It reads the same, but has no character, so the flow counts as empty.
    fn restore_first_line(&mut self) {
        let text = &self.view().text;
        if text.len() == 1 && text.slice(..) == "\n" && is_gone(&self.view().passage(..).blocks[0].1, "") {
            self.remove(..);
            self.set_block(0, GONE, ());
        }
    }

    /// Makes each line a block, by removing the lines that are gone and clearing stale marks of that. Only a first line
    /// cannot be removed. Returns how many lines stand before the first block then: 1 if that one is gone, and else 0.
    fn drop_gone_lines(&mut self) -> usize {
        let Passage { blocks, text, .. } = self.view().passage(..);
        let mut skipped = 0;
        for ((start, attributes), line) in blocks.into_iter().rev().zip(text.rsplit('\n')) {
            if !is_gone(&attributes, line) {
                if attributes.get(GONE).is_some() {
                    self.set_block(start, GONE, ());
                }
            } else if start > 0 {
                self.remove(start - 1..start);
            } else if self.view().text.is_empty() {
                for (key, _) in attributes.iter() {
                    self.set_block(0, key, ());
                }
            } else {
                skipped = 1;
            }
        }
        skipped
    }

    /// Deletes the characters that the data has dropped from the base, and inserts its new ones. The tokens begin with
    /// the block on the line `start_line`. Returns the tokens of the data with their positions, without those that
    /// others have deleted.
    fn write_text<'a>(
        &mut self,
        start_line: usize,
        [now, base, next]: Sides<'_, Token<'a>>,
        [present, kept]: [&Links; 2],
    ) -> Vec<Placed<'a>> {
        // `ends` has the position behind each stored token, and `behind` is the end of what was handled last, where new
        // text goes. Both are positions before any edit. `added` and `removed` count the shift since.
        let (mut behind, ends) = ends_of(self.view(), start_line, now);
        let mut placed = Vec::new();
        let mut first_gone = 0;
        let mut first_new = 0;
        let mut added = 0;
        let mut removed = 0;

        // Each step handles the gap before one token that the data has kept, which has the index `in_base` in the base
        // and `at` in the data. A last step handles the gap at the end. The gap begins at `first_gone` in the base, and
        // at `first_new` in the data.
        let pairs = kept.iter().enumerate().filter_map(|(at, in_base)| Some(((*in_base)?, at)));
        for (in_base, at) in pairs.chain([(base.len(), next.len())]) {
            // Find the dropped tokens that are still stored, and join neighbours into ranges to delete.
            let gone_ends = Vec::from_iter(present[first_gone..in_base].iter().flatten().map(|in_now| ends[*in_now]));
            let mut ranges = Vec::from_iter(
                gone_ends.chunk_by(|one, other| one + 1 == *other).map(|run| run[0] - 1..run[run.len() - 1]),
            );
            let mut new = &next[first_new..at];
            if ranges.is_empty() && !new.is_empty() {
                ranges.push(behind..behind);
            }

            // Text that others have typed in the gap splits it into ranges, and stays. The new text replaces the first
            // range.
            for range in ranges {
                let start = range.start + added - removed;
                let new = core::mem::take(&mut new);
                self.splice(start..start + range.len(), &String::from_iter(new.iter().map(|token| token.character)));
                placed.extend(new.iter().zip((first_new..).zip(start + 1..)).map(|(next, (at, end))| Placed {
                    at,
                    end,
                    next: *next,
                    from: None,
                }));
                added += new.len();
                removed += range.len();
                behind = range.end;
            }

            // Place the kept token itself, unless others have deleted it.
            if let Some(&Some(in_now)) = present.get(in_base) {
                behind = ends[in_now];
                placed.push(Placed {
                    at,
                    end: behind + added - removed,
                    next: next[at],
                    from: Some(Origin { stored: now[in_now], base: base[in_base] }),
                });
            }

            first_gone = in_base + 1;
            first_new = at + 1;
        }
        placed
    }

    /// Writes the marks that the data has changed, for the tokens that [`write_text`](Self::write_text) has placed.
    ///
    /// A kept letter is compared with the base. A new letter is compared with the marks that it has inherited from its
    /// neighbours, but it keeps those whose keys are `unknown`, as the caller could not have asked for them.
    fn write_marks(&mut self, placed: &[Placed<'_>], unknown: &BTreeSet<&str>, completions: &Completions<'_>) {
        let Some((first, last)) = placed.first().zip(placed.last()) else { return };

        // The inherited marks of each new token, by the position behind it.
        let new_ends = Vec::from_iter(placed.iter().filter(|token| token.from.is_none()).map(|token| token.end));
        let mut inherited = BTreeMap::<usize, Attrs>::new();
        let passage = self.view().passage(first.end.saturating_sub(1)..last.end);
        for mark in passage.marks.iter().filter(|mark| !unknown.contains(mark.key)) {
            let [from, to] = [mark.range.start, mark.range.end].map(|at| new_ends.partition_point(|end| *end <= at));
            for end in &new_ends[from..to] {
                inherited.entry(*end).or_default().insert(mark.key.into(), mark.value.clone());
            }
        }

        // Equal changes of consecutive letters become one mark. For each key, `open` has the index of its last mark and
        // the number of the letter that would continue it.
        let mut marks = Vec::<NewMark<'_>>::new();
        let mut open = BTreeMap::<&str, (usize, usize)>::new();
        let letters = placed.iter().filter(|token| token.next.character != '\n');
        for (nth, Placed { end, next, from, .. }) in letters.enumerate() {
            let had = from.map(|from| &from.base.inline.marks).or(inherited.get(end)).unwrap_or(&NO_INLINE.marks);
            for (key, mut value) in changes(had, &next.inline.marks) {
                // If the caller knows only part of the value of a mark, a new letter gets the whole stored value.
                // Nothing is written if it has inherited such a value already.
                if from.is_none()
                    && let Some(wanted) = next.inline.marks.get(key)
                    && let Some(stored) = completions.get(&(key, wanted))
                {
                    if had.get(key).is_some_and(|inherited| stored.contains(inherited)) {
                        continue;
                    }
                    value = stored.first().map_or(value, |stored| Value::clone(stored));
                }

                let continued = open.get(key).filter(|(index, letter)| *letter == nth && marks[*index].value == value);
                let index = continued.map_or(marks.len(), |(index, _)| *index);
                match marks.get_mut(index) {
                    Some(mark) => mark.range.end = *end,
                    None => marks.push(NewMark { range: end - 1..*end, key, value }),
                }
                open.insert(key, (index, nth + 1));
            }
        }

        // The marks are written in batches that end in the same block, so that each block is read about once.
        let mut rest = &marks[..];
        while let Some(first) = rest.first() {
            let end = self.view().blocks_around(first.range.clone()).end;
            let count = rest.iter().take_while(|mark| mark.range.end <= end).count();
            self.format_all(rest.split_off(..count.max(1)).unwrap_or_default());
        }
    }

    /// Like [`format`](Self::format) for each mark, but it reads their blocks only once. The marks must ascend, and
    /// those of one key must not overlap.
    fn format_all(&mut self, marks: &[NewMark<'_>]) {
        let covered = marks[0].range.start..marks.iter().map(|mark| mark.range.end).max().unwrap_or(0);

        // A window has the stored marks of a range, which `WHOLE` widens to whole blocks. Of the marks with one key,
        // that of the highest rank shows.
        let window = Window::new(self.view(), covered, WHOLE);
        let whole_blocks = window.range.clone();

        // For each key, the rank that beats all its marks here, or `None` if that overflows. Of the marks with one key,
        // the winner comes last, so its entry stays in the map.
        let ranks = window.marks.iter().map(|mark| (mark.held.style.key.clone(), mark.held.style.rank.checked_add(1)));
        let mut ranks = BTreeMap::from_iter(ranks);

        // Marks that show already are not written again. `shown` is sorted by key and then by position, and `next` is
        // the first one with this key that ends behind the start of the range. A `\n` at either end of a range takes no
        // mark, and is trimmed.
        let shown = window.shown_marks();
        let mut new = Vec::new();
        for NewMark { range, key, value } in marks {
            let range = window.trimmed(range.clone());
            let next = shown.partition_point(|mark| (mark.key, mark.range.end) <= (key, range.start));
            if !range.is_empty() && !is_shown(shown.get(next), &range, key, value) {
                new.push((range, *key, value.clone()));
            }
        }

        let has_any = !new.is_empty();
        for (range, key, value) in new {
            // Whether the mark covers text that is typed at its end follows from its key and value, as in the npm
            // package.
            let expand = Expand::of_page(key, &value);
            let next_rank = ranks.entry(key.into()).or_insert(Some(0));

            // If no higher rank is left, the general `mark` removes the marks that it cannot beat.
            match *next_rank {
                Some(rank) => self.put_ranked(range, key, value, expand, rank),
                None => self.mark(range, key, value, expand),
            }
            *next_rank = next_rank.and_then(|rank| rank.checked_add(1));
        }

        // Remove the old marks that the new ones hide.
        if has_any {
            self.sweep(whole_blocks, None);
        }
    }
}

/// Finds the marks that the base has without some of their fields, as Markdown has no `target` for a link. New text with such a
/// mark gets the stored one, or it would split that mark. Removed letters count too, as the caller may have replaced all of a link's.
fn completed_marks<'a>(now: &[Token<'a>], base: &[Token<'a>], present: &Links) -> Completions<'a> {
    let mut completions = Completions::new();
    for (base, stored_index) in base.iter().zip(present) {
        let Some(now) = stored_index.map(|index| &now[index]) else { continue };
        for (key, known) in &base.inline.marks {
            if let (Value::Record(base_fields), Some(stored @ Value::Record(stored_fields))) =
                (known, now.inline.marks.get(key))
                && base_fields != stored_fields
                && base_fields.iter().all(|(name, value)| stored_fields.get(name) == Some(value))
            {
                completions.entry((key.as_str(), known)).or_default().insert(stored);
            }
        }
    }
    completions
}

/// Returns the position before the `\n` of the block on the line `block`, and the position behind each of the stored
/// `tokens`, which begin there. The embed of a table that does not show has no token, so it is skipped.
fn ends_of(flow: &Flow, block: usize, tokens: &[Token<'_>]) -> (usize, Vec<usize>) {
    let passage = flow.passage(..);
    // The id of each table, by the position behind its embed.
    let tables = passage.embeds.iter().filter_map(|(at, embed)| match embed.get(TABLE) {
        Some(Value::Text(id)) => Some((at + 1, id.as_str())),
        _ => None,
    });
    let tables = BTreeMap::from_iter(tables);
    let start = passage.blocks.get(block).map_or(passage.range.end + 1, |block| block.0);

    // Each token takes the next position, but passes over the embed of any table that is not its own.
    let mut positions = start..;
    let ends = tokens
        .iter()
        .filter_map(|token| positions.find(|end| tables.get(end).is_none_or(|id| token.table() == Some(id))));
    (start.saturating_sub(1), ends.collect())
}
