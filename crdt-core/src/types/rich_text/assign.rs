//! Writes what differs between two lists of blocks. What others have changed since the first one stays.
//!
//! Pages do this in `fields/rich`, with the code that their editors need anyway. `http-rich.test.mjs` compares both.

use core::ops::Range;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use super::blocks::{Attrs, Block, Cell, Parser, Row, is_blank, plain_blocks, plain_cell};
use super::first::is_gone;
use super::links::{Links, NO_INLINE, Token, block_attributes, changes, link_first, linked, tokens};
use super::paint::is_shown;
use super::style::{GONE, TABLE};
use super::table::SPAN;
use super::window::{WHOLE, Window};
use super::{Axis, Expand, Flow, FlowEdit, FlowId, Passage, RichText};
use crate::collections::align::rising;
use crate::data::matching::sources;
use crate::data::snapshot::Snapshot;
use crate::{Edit, EditError, Value};

/// What is there, what the data was made from, and the data.
type Sides<'a, T> = [&'a [T]; 3];

/// A token of the data once the text is written.
struct Placed<'a> {
    /// Its index, and the position behind it.
    at: usize,
    end: usize,
    next: Token<'a>,
    /// What it goes on from, in the store and in the base.
    from: Option<[Token<'a>; 2]>,
}

impl Edit<'_, RichText> {
    pub(crate) fn assign_blocks(&mut self, base: &[Block], next: &[Block]) -> Result<(), EditError> {
        let stored = self.view().and_then(|all| all.export(usize::MAX, &[])).unwrap_or(Value::Null);
        let now = Parser::STORED.blocks(&stored).map_err(|_| EditError::TooLarge)?;
        let mut main = self.main();
        let passage = main.view().passage(..);
        let lines = passage.blocks.iter().zip(passage.text.split('\n'));
        let count = lines.filter(|((_, attributes), line)| !is_gone(attributes, line)).count();
        // The further blocks show tables whose embeds are gone.
        for stray in now.iter().skip(count).flat_map(|block| &block.content) {
            let end = main.view().text.len();
            main.insert(end, "\n\u{fffc}");
            stray.embed.iter().for_each(|(key, value)| main.set_embed(end + 1, key, value.clone()));
        }

        // Others may have filled a text that was empty in the base. The data then follows their blocks, and joins none of them.
        let has_content = |blocks: &[Block]| blocks.iter().any(|block| !block.content.is_empty());
        if base.len() == 1 && !has_content(base) && has_content(&now) && has_content(next) {
            main.assign([&now, &now, &[&now, next].concat()]);
        } else {
            main.assign([&now, base, next]);
        }
        if is_blank(next) {
            main.restore_first_line();
        }
        Ok(())
    }

    fn assign_table(&mut self, id: &str, sides @ [now, base, next]: Sides<'_, Row>) {
        // Columns that go make room for rows.
        let narrows = base.first().is_some_and(|row| row.cells.len() > next[0].cells.len());
        let fewer = narrows.then(|| self.assign_tracks(id, Axis::Columns, sides));
        let rows = self.assign_tracks(id, Axis::Rows, sides);
        let columns = fewer.unwrap_or_else(|| self.assign_tracks(id, Axis::Columns, sides));
        let empty = Cell::default();
        for (y, (row, from_row)) in rows.iter().enumerate().filter_map(|(y, row)| Some((y, row.as_ref()?))) {
            let had = from_row.map_or(&empty.attrs, |[_, was]| &base[was].attrs);
            changes(had, &next[y].attrs)
                .for_each(|(key, value)| self.flow(FlowId::of(id, row, "")).set_attribute(key, value));
            for (x, (column, from_column)) in columns.iter().enumerate().filter_map(|(x, it)| Some((x, it.as_ref()?))) {
                let old = |side: usize| [now, base][side][(*from_row)?[side]].cells[(*from_column)?[side]].as_ref();
                let cells @ [_, was, wanted] =
                    [old(0), old(1), next[y].cells[x].as_ref()].map(|cell| cell.unwrap_or(&empty));
                let mut flow = self.flow(FlowId::of(id, row, column));
                if was.span != wanted.span || wanted.span != [1, 1] || cells[0].span == [1, 1] {
                    let last = |tracks: &[Option<Track>]| {
                        tracks.iter().flatten().next_back().map(|(id, _)| id.as_str().into())
                    };
                    let ends = [last(&rows[..y + wanted.span[0]]), last(&columns[..x + wanted.span[1]])];
                    let span = if wanted.span == [1, 1] {
                        Value::Null
                    } else {
                        Value::List(ends.into_iter().flatten().collect())
                    };
                    flow.set_attribute(SPAN, span);
                }

                changes(&was.attrs, &wanted.attrs).for_each(|(key, value)| flow.set_attribute(key, value));
                flow.assign(cells.map(|cell| &cell.blocks[..]));
                // Any character in a covered cell would split the merged one.
                if next[y].cells[x].is_none() {
                    flow.restore_first_line();
                }
            }
        }
    }

    /// Removes and inserts rows or columns. Returns those of the data, unless others have removed them.
    fn assign_tracks(&mut self, id: &str, axis: Axis, sides: Sides<'_, Row>) -> Vec<Option<Track>> {
        let [now, base, next] = sides.map(|rows| tracks_of(rows, axis));
        let present = kept_tracks(&now, &base);
        let kept = kept_tracks(&base, &next);
        let ids = self.table(id).tracks(axis).to_vec();
        let staying = BTreeSet::from_iter(kept.iter().flatten());
        let gone = Vec::from_iter((0..base.len()).filter(|was| !staying.contains(was)).filter_map(|was| present[was]));
        for run in gone.chunk_by(|one, other| one + 1 == *other).rev() {
            self.remove_tracks(id, axis, run[0]..run[0] + run.len());
        }

        let mut tracks = Vec::<Option<Track>>::new();
        for run in kept.chunk_by(|one, other| one.or(*other).is_none()) {
            if let Some(was) = run[0] {
                tracks.push(present[was].and_then(|is| Some((ids.get(is)?.clone(), Some([is, was])))));
                continue;
            }
            let before = tracks.iter().flatten().next_back().map(|(id, _)| id);
            let at = self.table(id).tracks(axis).partition_point(|track| Some(track) <= before);
            self.insert_tracks(id, axis, at, run.len());
            let table = self.table(id);
            tracks.extend((at..at + run.len()).map(|at| Some((table.tracks(axis).get(at)?.clone(), None))));
        }
        tracks
    }
}

/// The id of a row or column, and its indexes in the store and in the base.
type Track = (String, Option<[usize; 2]>);

fn tracks_of(rows: &[Row], axis: Axis) -> Vec<Snapshot> {
    let row = |row: &Row| Value::List(row.cells.iter().map(plain_cell).collect()).into();
    let column = |x: usize| Value::List(rows.iter().map(|row| plain_cell(&row.cells[x])).collect()).into();
    match axis {
        Axis::Rows => rows.iter().map(row).collect(),
        Axis::Columns => (0..rows.first().map_or(0, |row| row.cells.len())).map(column).collect(),
    }
}

/// Tracks keep their order. Between those that are recognised, old ones are used before new ones are made.
fn kept_tracks(old: &[Snapshot], new: &[Snapshot]) -> Vec<Option<usize>> {
    let found = sources(old, new);
    let mut kept = Vec::from_iter(found.iter().zip(rising(&found)).map(|(was, stays)| was.filter(|_| stays)));
    let taken = BTreeSet::from_iter(kept.iter().flatten().copied());
    let mut free = 0;
    for was in &mut kept {
        *was = was.or(Some(free).filter(|free| *free < old.len() && !taken.contains(free)));
        free = was.map_or(free, |was| was + 1);
    }
    kept
}

impl FlowEdit<'_, '_> {
    fn assign(&mut self, sides @ [now, base, next]: Sides<'_, Block>) {
        if base == next {
            return;
        }

        let skipped = self.drop_gone_lines();
        let least = now.len().min(base.len()).min(next.len());
        let is_shared = |[is, was, wanted]: [usize; 3]| {
            base[was] == next[wanted]
                && (now[is] == base[was] || plain_blocks(&now[is..=is]) == plain_blocks(&base[was..=was]))
        };
        let head = (0..least).take_while(|at| is_shared([*at; 3])).count();

        // Nothing can be put before the start of the first block, so that takes part.
        let tail = (1..=least - head.max(1)).take_while(|back| is_shared(sides.map(|side| side.len() - back))).count();
        let [now, base, next] = sides.map(|side| tokens(&side[head..side.len() - tail]));
        let mut present = linked(&now, &base);
        let mut kept = linked(&base, &next);
        let mut blocks = block_attributes([&now, &base, &next], &present, &kept);
        if head == 0 && (skipped == 0 || present[0].is_none()) {
            if present[0].is_none() {
                // Others have removed the first block of the base.
                link_first(&mut present);
                blocks.extend((kept[0] == Some(0)).then(|| (0, now[0].attrs.clone())));
            }
            link_first(&mut kept);
        }

        let placed = self.write_text(skipped + head, [&now, &base, &next], [&present, &kept]);
        let [shown, known] = [sides[0], sides[1]].map(|blocks| {
            let inlines = blocks.iter().flat_map(|block| &block.content);
            BTreeSet::from_iter(inlines.flat_map(|inline| inline.marks.keys()).map(String::as_str))
        });
        self.write_marks(&placed, &(&shown - &known));

        for Placed { at, end, next, from } in placed {
            let [has, had] = from.map_or([&NO_INLINE.embed; 2], |from| from.map(|token| token.attrs));
            match blocks.get(&at) {
                Some(wanted) => changes(has, wanted).for_each(|(key, value)| self.set_block(end, key, value)),
                None => changes(had, next.attrs).for_each(|(key, value)| self.set_embed(end - 1, key, value)),
            }
            let [now, base] = from.map_or([&NO_INLINE; 2], |from| from.map(|token| token.inline));
            if base.rows != next.inline.rows {
                let id = from.and_then(|[now, _]| now.table()).map_or_else(|| self.name_table(end - 1), String::from);
                self.edit.assign_table(&id, [&now.rows, &base.rows, &next.inline.rows]);
            }
        }
    }

    /// Leaves no character in a flow that has only an empty block behind a first line that is gone.
    fn restore_first_line(&mut self) {
        let text = &self.view().text;
        if text.len() == 1 && text.slice(..) == "\n" && is_gone(&self.view().passage(..).blocks[0].1, "") {
            self.remove(..);
            self.set_block(0, GONE, ());
        }
    }

    /// Makes each line a block, except for a first one that is gone. Returns how many lines stand before the first block.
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
                attributes.iter().for_each(|(key, _)| self.set_block(0, key, ()));
            } else {
                skipped = 1;
            }
        }
        skipped
    }

    /// The tokens begin with the block at the index `head`.
    fn write_text<'a>(
        &mut self,
        head: usize,
        [now, base, next]: Sides<'_, Token<'a>>,
        [present, kept]: [&Links; 2],
    ) -> Vec<Placed<'a>> {
        let (mut behind, ends) = ends_of(self.view(), head, now);
        let mut placed = Vec::new();
        let mut first_gone = 0;
        let mut first_new = 0;
        let mut added = 0;
        let mut removed = 0;
        let pairs = kept.iter().enumerate().filter_map(|(at, was)| Some(((*was)?, at)));
        for (was, at) in pairs.chain([(base.len(), next.len())]) {
            let gone = Vec::from_iter(present[first_gone..was].iter().flatten().map(|is| ends[*is]));
            let mut ranges =
                Vec::from_iter(gone.chunk_by(|one, other| one + 1 == *other).map(|run| run[0] - 1..run[run.len() - 1]));
            let mut new = &next[first_new..at];
            if ranges.is_empty() && !new.is_empty() {
                ranges.push(behind..behind);
            }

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
                added = added + new.len();
                removed = removed + range.len();
                behind = range.end;
            }

            if let Some(&Some(is)) = present.get(was) {
                behind = ends[is];
                placed.push(Placed {
                    at,
                    end: behind + added - removed,
                    next: next[at],
                    from: Some([now[is], base[was]]),
                });
            }

            first_gone = was + 1;
            first_new = at + 1;
        }
        placed
    }

    /// New text has got marks from its neighbours. It keeps those that the base does not know.
    fn write_marks(&mut self, placed: &[Placed<'_>], unknown: &BTreeSet<&str>) {
        let Some((first, last)) = placed.first().zip(placed.last()) else { return };
        let new = Vec::from_iter(placed.iter().filter(|token| token.from.is_none()).map(|token| token.end));
        let mut inherited = BTreeMap::<usize, Attrs>::new();
        for mark in self
            .view()
            .passage(first.end.saturating_sub(1)..last.end)
            .marks
            .iter()
            .filter(|mark| !unknown.contains(mark.key))
        {
            let [from, to] = [mark.range.start, mark.range.end].map(|at| new.partition_point(|end| *end <= at));
            new[from..to]
                .iter()
                .for_each(|end| _ = inherited.entry(*end).or_default().insert(mark.key.into(), mark.value.clone()));
        }
        let completions = completed_marks(placed);

        // For each key, its last stroke and the number of the letter that would continue it.
        let mut strokes = Vec::<(Range<usize>, &str, Value)>::new();
        let mut open = BTreeMap::<&str, (usize, usize)>::new();
        for (nth, Placed { end, next, from, .. }) in
            placed.iter().filter(|token| token.next.character != '\n').enumerate()
        {
            let had = from.map(|[_, base]| &base.inline.marks).or(inherited.get(end)).unwrap_or(&NO_INLINE.marks);
            for (key, mut value) in changes(had, &next.inline.marks) {
                let wanted = next.inline.marks.get(key).filter(|_| from.is_none());
                if let Some(stored) = wanted.and_then(|wanted| completions.get(&(key, wanted))) {
                    if had.get(key).is_some_and(|inherited| stored.contains(inherited)) {
                        continue;
                    }
                    value = stored.first().map_or(value, |stored| Value::clone(stored));
                }

                let going_on = open.get(key).filter(|(stroke, letter)| *letter == nth && strokes[*stroke].2 == value);
                let stroke = going_on.map_or(strokes.len(), |(stroke, _)| *stroke);
                match strokes.get_mut(stroke) {
                    Some((range, ..)) => range.end = *end,
                    None => strokes.push((end - 1..*end, key, value)),
                }
                open.insert(key, (stroke, nth + 1));
            }
        }
        let mut rest = &strokes[..];
        while let Some((first, ..)) = rest.first() {
            let end = self.view().blocks_around(first.clone()).end;
            let count = rest.iter().take_while(|(range, ..)| range.end <= end).count();
            self.format_all(rest.split_off(..count.max(1)).unwrap_or_default());
        }
    }

    /// Like [`format`](Self::format) for each stroke, but it reads their blocks only once. They ascend, and those of one key
    /// do not overlap.
    fn format_all(&mut self, strokes: &[(Range<usize>, &str, Value)]) {
        let all = strokes[0].0.start..strokes.iter().map(|(range, ..)| range.end).max().unwrap_or(0);
        let window = Window::new(self.view(), all, WHOLE);
        let all = window.range.clone();
        // Of rivals, the winner comes last.
        let ranks = window.marks.iter().map(|mark| (mark.held.style.key.clone(), mark.held.style.rank.checked_add(1)));
        let mut ranks = BTreeMap::from_iter(ranks);
        let shown = window.shown_marks();
        let mut new = Vec::new();
        for (range, key, value) in strokes {
            let range = window.trimmed(range.clone());
            let next = shown.partition_point(|mark| (mark.key, mark.range.end) <= (key, range.start));
            if !range.is_empty() && !is_shown(shown.get(next), &range, key, value) {
                new.push((range, *key, value.clone()));
            }
        }

        let has_any = !new.is_empty();
        for (range, key, value) in new {
            let expand = Expand::of_page(key, &value);
            let next = ranks.entry(key.into()).or_insert(Some(0));
            match *next {
                Some(rank) => self.put_ranked(range, key, value, expand, rank),
                None => self.mark(range, key, value, expand),
            }
            *next = next.and_then(|rank| rank.checked_add(1));
        }

        if has_any {
            self.sweep(all);
        }
    }
}

/// Finds the marks that the base has without some of their fields, as Markdown has no `target` for a link. Returns the stored values
/// by the key and the value in the base. New text with such a mark gets the stored one, or it would split that mark.
fn completed_marks<'a>(placed: &[Placed<'a>]) -> BTreeMap<(&'a str, &'a Value), BTreeSet<&'a Value>> {
    let mut completions = BTreeMap::<_, BTreeSet<_>>::new();
    for token in placed {
        let Some([now, base]) = token.from else { continue };
        for (key, known) in &base.inline.marks {
            if let (Value::Record(some), Some(stored @ Value::Record(all))) = (known, now.inline.marks.get(key))
                && some != all
                && some.iter().all(|(name, value)| all.get(name) == Some(value))
            {
                completions.entry((key.as_str(), known)).or_default().insert(stored);
            }
        }
    }
    completions
}

/// The position before the block at an index, and that behind each token from there. Embeds of tables that do not show have no token.
fn ends_of(flow: &Flow, block: usize, tokens: &[Token<'_>]) -> (usize, Vec<usize>) {
    let passage = flow.passage(..);
    let tables = passage.embeds.iter().filter_map(|(at, embed)| match embed.get(TABLE) {
        Some(Value::Text(id)) => Some((at + 1, id.as_str())),
        _ => None,
    });
    let tables = BTreeMap::from_iter(tables);
    let start = passage.blocks.get(block).map_or(passage.range.end + 1, |block| block.0);
    let mut ends = start..;
    let ends =
        tokens.iter().filter_map(|token| ends.find(|end| tables.get(end).is_none_or(|id| token.table() == Some(id))));
    (start.saturating_sub(1), ends.collect())
}
