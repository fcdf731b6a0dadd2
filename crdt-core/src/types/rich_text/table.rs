//! Tables. Each cell is a flow of its own: in one text, what is typed into a removed cell would end up in its neighbour.
//!
//! Each row and column has a flow too, for its attributes. It exists while it has the attribute `HERE`, or any of its
//! cells has text. A table stands in another flow as an embed, whose attribute names the table's id.

use core::ops::{Range, RangeBounds};

use alloc::string::String;
use alloc::vec::Vec;

use super::id::{new_table, track_between};
use super::style::TABLE;
use super::{Flow, FlowEdit, FlowId, RichText};
use crate::collections::sort::Sort as _;
use crate::state::edit::dots_of;
use crate::types::text::bounds;
use crate::{Edit, EditError, Value};

/// The attribute that keeps a row or column there while it has no text.
pub(super) const HERE: &str = "here";
/// The attribute of a merged cell: the ids of its last row and column.
pub(super) const SPAN: &str = "span";

/// Rows or columns. Both are called *tracks*.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Axis {
    /// The rows.
    Rows,
    /// The columns.
    Columns,
}

/// The rows and columns of a table at one moment. It is always a rectangle. The attribute `table` of its embed has its id.
///
/// To merge cells, set the attribute `span` of the first one to a list of two ids: the last row, and the last column. A merged
/// cell falls apart rather than hide text.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Table {
    id: String,
    /// The ids of the rows and of the columns, each ascending.
    tracks: [Vec<String>; 2],
    /// For each cell, row by row: how many rows and columns it spans, or `None` if a merged cell covers it.
    spans: Vec<Option<(u32, u32)>>,
}

impl Table {
    /// The most columns. Edits refuse more. If concurrent edits add up to more, the last ones are hidden until others go.
    pub const COLUMNS_MAX: usize = 256;
    /// The most cells, with the same rule for the last rows.
    pub const CELLS_MAX: usize = 1 << 16;

    /// Returns the id of the table.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the ids of the rows or columns, in order.
    #[must_use]
    pub fn tracks(&self, axis: Axis) -> &[String] {
        &self.tracks[axis as usize]
    }

    /// Returns the flow with the attributes of a row or column, if there are so many.
    #[must_use]
    pub fn track(&self, axis: Axis, index: usize) -> Option<FlowId> {
        Some(track_id(&self.id, axis, self.tracks(axis).get(index)?))
    }

    /// Returns the flow of a cell, if there is one.
    #[must_use]
    pub fn cell(&self, row: usize, column: usize) -> Option<FlowId> {
        Some(FlowId::of(&self.id, self.tracks[0].get(row)?, self.tracks[1].get(column)?))
    }

    /// Returns how many rows and columns a cell takes. Returns `None` if a merged cell covers it, or if there is none.
    #[must_use]
    pub fn span(&self, row: usize, column: usize) -> Option<(usize, usize)> {
        let span = self.spans.chunks(self.tracks[1].len().max(1)).nth(row)?.get(column)?;
        span.map(|(rows, columns)| (rows as usize, columns as usize))
    }

    fn position(&self, flow: &Flow) -> Option<(usize, usize)> {
        let parts = flow.id.parts();
        let find = |axis: usize| self.tracks[axis].binary_search_by(|track| track.as_str().cmp(parts[axis + 1])).ok();
        find(0).zip(find(1))
    }

    /// Computes `spans` from the attribute [`SPAN`] of the cells among `flows`. A span takes effect only if each cell
    /// that it covers has no text and is not covered already. So a merged cell never hides text.
    fn merge_cells(&mut self, flows: &[&Flow]) {
        let width = self.tracks[1].len();
        self.spans = alloc::vec![Some((1, 1)); self.tracks[0].len() * width];
        if flows.iter().all(|flow| flow.own_styles().iter().all(|held| held.style.name() != SPAN)) {
            return;
        }

        let cells: Vec<_> = flows.iter().filter_map(|flow| Some((self.position(flow)?, *flow))).collect();
        let mut is_taken = alloc::vec![false; self.spans.len()];
        for ((row, column), flow) in cells.iter() {
            is_taken[row * width + column] = !flow.text.is_empty();
        }

        // Spans that fail may overlap. Without a limit, a peer could make each cell search the whole table.
        let mut steps_left = 8 * self.spans.len();
        for ((row, column), flow) in cells {
            // A cell that is covered itself spans nothing.
            let attributes = flow.attributes();
            let first = row * width + column;
            let (Some(Value::List(span)), Some(_)) = (attributes.get(SPAN), self.spans[first]) else { continue };
            let [Value::Text(last_row), Value::Text(last_column)] = span.as_slice() else { continue };

            // Count the rows (axis 0) and columns (axis 1) of the span. Its last row or column may have been removed,
            // and the span then ends at the one before that.
            let count = |axis: usize, from: usize, last| {
                self.tracks[axis][from..].partition_point(|track| track <= last).max(1)
            };
            let down = count(0, row, last_row);
            let across = count(1, column, last_column);
            let Some(left) = steps_left.checked_sub(down * across) else { continue };
            steps_left = left;

            // The indexes in `spans` of all cells of the rectangle but the first.
            let covered = (1..down * across).map(|nth| first + nth / across * width + nth % across);
            if !covered.clone().any(|cell| is_taken[cell]) {
                for cell in covered {
                    is_taken[cell] = true;
                    self.spans[cell] = None;
                }
                self.spans[first] = Some((down as u32, across as u32));
            }
        }
    }
}

fn track_id(table: &str, axis: Axis, track: &str) -> FlowId {
    if axis == Axis::Rows { FlowId::of(table, track, "") } else { FlowId::of(table, "", track) }
}

impl RichText {
    /// Returns the table with this id. One that is not there has no rows. It costs a step for each cell.
    #[must_use]
    pub fn table(&self, id: &str) -> Table {
        let flows = self.flows_of(id);
        let mut table = Table { id: id.into(), ..Table::default() };
        for axis in [1, 0] {
            let most = if axis == 1 { Table::COLUMNS_MAX } else { Table::CELLS_MAX / table.tracks[1].len().max(1) };
            let tracks = &mut table.tracks[axis];
            for flow in &flows {
                let parts = flow.id.parts();
                let track = parts[axis + 1];
                // Rows come in order, and columns are few.
                if !track.is_empty()
                    && let Err(at) = tracks.binary_search_by(|other| other.as_str().cmp(track))
                    && (!flow.text.is_empty() || parts[2 - axis].is_empty() && flow.attributes().get(HERE).is_some())
                {
                    tracks.insert(at, track.into());
                    tracks.truncate(most);
                }
            }
        }

        table.merge_cells(&flows);
        table
    }

    /// Returns the ids of all tables with text. Those whose embed is gone come first: show them at the end of the main text.
    #[must_use]
    pub fn filled_tables(&self) -> Vec<&str> {
        let filled = self.slots.iter().filter(|(_, slot)| !self.at(**slot).text.is_empty());
        let mut tables: Vec<_> = filled.map(|(id, _)| id.parts()[0]).collect();
        tables.dedup();
        tables.order_by_key(|table| (self.embeds.contains_key(*table), *table));
        tables
    }

    /// Returns the ids of the rows, columns and cells in which something is stored. Those of one table are neighbours.
    #[doc(hidden)]
    pub fn flows_in_tables(&self) -> impl Iterator<Item = &FlowId> {
        self.slots.keys()
    }

    /// Returns the flows of all rows, columns and cells of a table. Their ids begin with that of the table, so they are
    /// neighbours.
    fn flows_of(&self, table: &str) -> Vec<&Flow> {
        let flows = self.slots.range(FlowId::of(table, "", "")..).take_while(|(id, _)| id.parts()[0] == table);
        flows.map(|(_, slot)| self.at(*slot)).collect()
    }
}

impl FlowEdit<'_, '_> {
    /// Inserts an embed of the type `table`, with empty cells.
    pub fn insert_table(&mut self, index: usize, rows: usize, columns: usize) -> Table {
        self.insert_embed(index, TABLE);
        let id = self.name_table(index);
        self.edit.insert_tracks(&id, Axis::Columns, 0, columns);
        self.edit.insert_tracks(&id, Axis::Rows, 0, rows);
        self.edit.table(&id)
    }

    /// Makes an embed that of a new table.
    pub(super) fn name_table(&mut self, index: usize) -> String {
        let id = self.edit.next_dot(1).map_or_default(new_table);
        self.set_embed(index, TABLE, id.as_str());
        id
    }
}

impl Edit<'_, RichText> {
    /// Returns a table as it is now.
    #[must_use]
    pub fn table(&self, id: &str) -> Table {
        self.view().map_or_default(|all| all.table(id))
    }

    /// Inserts so many empty rows or columns before the one at an index. Beyond the limits of a [`Table`], that is too large.
    pub fn insert_tracks(&mut self, table: &str, axis: Axis, index: usize, count: usize) {
        let now = self.table(table);
        let tracks = now.tracks(axis);
        let mut size = now.tracks.each_ref().map(Vec::len);
        size[axis as usize] = tracks.len().saturating_add(count);
        if index > tracks.len() {
            return self.refuse(EditError::OutOfBounds { at: index, len: tracks.len() });
        }
        if size[1] > Table::COLUMNS_MAX || size[0] > Table::CELLS_MAX / size[1].max(1) {
            return self.refuse(EditError::TooLarge);
        }

        let mut before = tracks[..index].last().cloned().unwrap_or_default();
        for _ in 0..count {
            let Some(next) = self.next_dot(1) else { return self.refuse(EditError::Exhausted) };
            before = track_between(&before, tracks.get(index).map_or("", String::as_str), next);
            self.flow(track_id(table, axis, &before)).set_attribute(HERE, true);
        }
    }

    /// Removes rows or columns, with what this replica has seen in them.
    pub fn remove_tracks(&mut self, table: &str, axis: Axis, range: impl RangeBounds<usize>) {
        let now = self.table(table);
        let (start, end) = bounds(&range, now.tracks(axis).len());
        self.remove_among(&now, axis, start..end);
    }

    /// Removes a range of rows or columns of `table`, with their cells and the tables nested in those. Refuses the edit
    /// if the range is out of bounds.
    fn remove_among(&mut self, table: &Table, axis: Axis, range: Range<usize>) {
        let Some(gone) = table.tracks(axis).get(range.clone()) else {
            return self
                .refuse(EditError::OutOfBounds { at: range.start.max(range.end), len: table.tracks(axis).len() });
        };
        let Some((first, last)) = gone.first().zip(gone.last()) else { return };

        // A track of the other axis may exist only through text that is removed now. Give each of them `HERE`, so that
        // it stays.
        let across = if axis == Axis::Rows { Axis::Columns } else { Axis::Rows };
        for track in table.tracks(across) {
            self.flow(track_id(&table.id, across, track)).set_attribute(HERE, true);
        }

        // The parts of a flow's id are `[table, row, column]`. Tracks are ordered by their ids, so this selects the
        // flows of the removed tracks and of their cells.
        let inner = self
            .remove_flows(&table.id, &|id| (first.as_str()..=last.as_str()).contains(&id.parts()[axis as usize + 1]));
        self.remove_tables(inner);
    }

    /// Removes those of these tables that no embed names any more, and the tables in them.
    pub(super) fn remove_tables(&mut self, mut tables: Vec<String>) {
        while let Some(table) = tables.pop() {
            if self.view().is_some_and(|all| !all.embeds.contains_key(table.as_str())) {
                tables.extend(self.remove_flows(&table, &|_| true));
            }
        }
    }

    /// Removes all text and styles from the flows of a table whose ids `goes` accepts. Returns the ids of the tables
    /// that were embedded in them, which the caller removes in turn.
    fn remove_flows(&mut self, table: &str, goes: &dyn Fn(&FlowId) -> bool) -> Vec<String> {
        let mut dots = Vec::new();
        let mut inner = Vec::new();
        for flow in self.view().map_or_default(|all| all.flows_of(table)).into_iter().filter(|flow| goes(&flow.id)) {
            dots.extend_from_slice(&dots_of(&flow.text));
            for (_, held) in flow.styles.iter() {
                dots.push(held.dot.into());
                inner.extend(held.style.table().cloned());
            }
        }
        self.retire_runs(&dots);
        inner
    }
}
