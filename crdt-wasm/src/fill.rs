//! Writes new items, nodes and keys from their [`Rows`], and describes that in place of a report.
//!
//! Such an edit is a *fill*. JavaScript makes its changes from the rows when a listener reads them. Only if somebody
//! needs the report after all, the rows are written once more, into an empty document.
//!
//! ```text
//! fill        := handle u32 · path · has places u8 · has JSON u8 · description bytes      the path leads on from the handle
//! description := path · is content u8 · tag u8 · index u32 · first dot · rows bytes · starts bytes · items bytes
//! starts      := (offset u32 · dots u32 · is only JSON u8)*      of each row
//! items       := u32*      the dots before each item, at any depth
//! ```

use std::rc::Rc;

use crdt_sync::crdt_core::changes::{Change, Observed, Path, Step};
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::dot_store::DotStore as _;
use crdt_sync::crdt_core::internal::{
    EditOptions, Op, Outline, Patch, Report, Reporting, Rows, Stored, Sweep, Tag, View, Watched, Write, Writing,
};
use crdt_sync::crdt_core::plain::{Shape, Type};
use crdt_sync::crdt_core::types::tree::Parent;
use crdt_sync::crdt_core::{Causal, Document, EditError, Timestamp, Writer};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::assign::{is_in_json, shape_at};
use crate::batch::{Batch, Removes};
use crate::change;
use crate::code::Code;
use crate::convert::{self, In, Out};
use crate::handle::Handles;
use crate::replica::{Doc, EditMode};
use crate::seam::{bytes, with_overwrites};

/// Up to so many outlined rows, a report is smaller than a description.
const FEW_ROWS: usize = 4;

/// Rows that an edit has written.
#[derive(Clone)]
pub(crate) struct Fill {
    root: Rc<Shape>,
    /// The path of their container.
    pub(crate) path: Path,
    /// What their report leaves out.
    pub(crate) outline: Outline,
    /// Whether they are the content of an item, which an edit of its own has made.
    is_content: bool,
    /// The index of the first one, in a list or an array.
    index: usize,
    /// The first dot of the edit, from which the ids of all its items follow.
    first: Dot,
    rows: Rows,
}

/// Answers the report of the fill with this description, section by section.
#[wasm_bindgen]
pub fn expand_fill(doc: u32, description: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with_overwrites(doc, |doc| {
            let outline = doc.fill_outline().unwrap_or(Outline::Nothing);
            let fill = Fill::read(doc.shape.clone(), outline, In::new(description))?;
            let mut batch = Batch::new(doc.seed);
            batch.add(fill.report(doc.seed), Removes::Nothing, &fill.outline);
            batch.end().write_sections(&doc.handles, out);
            Ok(())
        })
    })
}

impl Doc {
    /// Applies a write that has rows, and a path from the root. Adds the ids of its items or nodes to `created`. It
    /// writes a fill if it can, and otherwise an ordinary edit with a report, as it always does in the draft of a
    /// commit.
    pub(crate) fn write_rows(&mut self, mut write: Write, created: &mut Vec<Dot>) -> Result<(), Code> {
        // Replace the placeholders for items of the same patch by the ids that these have got.
        Patch::rename(&mut write, created);
        let (Op::Rows(.., rows) | Op::Fill(rows)) = &write.1 else { return Err(Code::Schema) };
        let stamp = self.take_stamps(rows.stamps());

        // `Op::Fill` gives an empty item its content. Under a key, that is the value of a map of whole items. It may
        // replace another value, and one report has to tell both.
        let is_whole_map_value = matches!(write, (ref path, Op::Fill(_)) if matches!(path.last(), Some(Step::Key(_))));
        if self.trial.is_none() && !is_whole_map_value && self.write_unreported(&write, stamp, created)? {
            return Ok(());
        }

        let root = self.shape.clone();
        self.transact(Some(Removes::Nothing), &mut |edit, _| {
            Ok(Patch::apply_one(edit, &root, (&mut write, stamp), created, Sweep::Nested)?)
        })
        .map(drop)
    }

    /// Reserves `count` consecutive timestamps from the replica's clock. Returns the first, from which a write derives
    /// the others. For a count of 0 it returns the default.
    pub(crate) fn take_stamps(&mut self, count: u64) -> Timestamp {
        let mut stamps = (0..count).map(|_| self.replica.stamp(self.now));
        let first = stamps.next();
        stamps.for_each(drop);
        first.unwrap_or_default()
    }

    /// Writes rows without computing their changes, and adds a [`Fill`] to the batch if that is reported. Returns
    /// false, and writes nothing, if the rows find no room between their neighbours.
    fn write_unreported(&mut self, write: &Write, stamp: Timestamp, created: &mut Vec<Dot>) -> Result<bool, Code> {
        let (path, op) = write;
        let (Op::Rows(.., rows) | Op::Fill(rows)) = op else { return Err(Code::Schema) };

        // The index of the first new item. An index beyond the end of its container means the end.
        let index = op.creation().map_or(0, |(_, index)| index.min(self.count_at(path)));

        // An edit that fits no record builds no delta. Peers get it by a repair.
        let limits = &self.replica.config().limits;
        let is_large = rows.dots() > limits.record_dots_max || rows.text_bytes() > limits.record_bytes_max;
        let root = self.shape.clone();
        let mut first = None;
        self.edit_replica(if is_large { EditMode::Large } else { EditMode::Reported(None) }, &mut |edit, _| {
            first = Document::write_plain(edit, Writing::new(&root, write, stamp, Sweep::Nested))?;
            Ok(())
        })?;

        let tag = rows.tag();
        let Some(first) = first else {
            // Without a first dot, there is no fill. An array of JSON has written the rows all the same, but not under
            // consecutive dots, so only its path is reported.
            if tag.is_json() && self.outline.is_some() {
                self.batch.add_written(path.clone());
            }
            return Ok(tag.is_json());
        };
        if tag.has_ids() && !tag.is_json() {
            created.extend(rows.ids(first));
        }

        if let Some(outline) = self.fill_outline() {
            let path = path.clone();
            let rows = rows.clone();
            let is_content = matches!(op, Op::Fill(_));
            self.batch.add_fill(Fill { root, path, outline, is_content, index, first, rows });
        }
        Ok(true)
    }

    /// Returns what the report of a fill leaves out, or `None` if nobody wants one. It names each row, however many.
    fn fill_outline(&self) -> Option<Outline> {
        match &self.outline {
            Some(Outline::Coarse) => Some(Outline::AllBut(Watched::default())),
            outline => outline.clone(),
        }
    }

    /// Returns the number of items of the list or the array at a path.
    fn count_at(&self, path: &[Step]) -> usize {
        let root = View::new(&self.shape, Stored::Record(self.data()));
        path.iter().try_fold(root, |view, step| view.below(step)).map_or(0, View::count)
    }
}

impl Fill {
    /// Returns whether its container is an object or an array of JSON.
    pub(crate) fn is_in_json(&self) -> bool {
        self.rows.tag().is_json()
    }

    /// Returns whether any of its rows holds JSON, at any depth.
    pub(crate) fn has_json(&self) -> bool {
        // `starts` has running totals before each row, and last those of all rows.
        self.rows.starts().last().is_some_and(|end| end.json_dots > 0)
    }

    /// Returns whether its rows are new keys of a map outside JSON.
    pub(crate) fn adds_keys(&self) -> bool {
        !self.is_content && !self.is_in_json() && !self.rows.tag().has_ids()
    }

    /// Returns whether its report leaves out the content of the rows.
    fn is_outlined(&self) -> bool {
        let tag = self.rows.tag();
        self.outline.is_some() && (tag.has_ids() || tag.is_whole() && !self.outline.watches_keys())
    }

    /// Returns whether its report is smaller than its description, which has all content.
    pub(crate) fn has_short_report(&self) -> bool {
        self.is_outlined() && !self.is_in_json() && self.rows.count() <= FEW_ROWS
    }

    /// Calls `visit` with the path of each item or key that it has made, or with that of the item that it has filled.
    pub(crate) fn visit_new_places(&self, visit: &mut dyn FnMut(&[Step])) {
        if self.is_content {
            return visit(&self.path);
        }
        let mut path = self.path.clone();
        for step in self.rows.steps(self.first) {
            path.push(step);
            visit(&path);
            path.pop();
        }
    }

    /// Computes the report that its edit would have made. For JSON that has only the paths that were written, without
    /// values.
    pub(crate) fn report(&self, seed: u64) -> Report {
        let mut report = Report::default();
        if self.is_in_json() {
            // `unseen` has the paths of which a report says only that they were written.
            self.visit_new_places(&mut |path| report.unseen.push(path.to_vec()));
        } else if self.is_outlined() {
            let came = |path: &[Step]| Change { after: Observed::Present, ..change::at(path.to_vec()) };
            self.visit_new_places(&mut |path| report.changes.push(came(path)));
        } else {
            report.changes = self.replay(seed).expect("these rows were written before");
            let in_json = report.changes.extract_if(.., |change| is_in_json(&self.root, &change.path));
            report.unseen = in_json.map(|change| change.path).collect();
        }
        report
    }

    /// Writes the rows into the only field of an empty document. Returns the changes, as if that field were their container.
    fn replay(&self, seed: u64) -> Result<Vec<Change>, Code> {
        let shape = shape_at(&self.root, &self.path)?.0.clone();
        // An item keeps its content in a map of one key.
        let shape = if self.is_content { Shape::around(Type::Of(Kind::OrMap), shape) } else { shape };
        let root = Shape::record(vec![(String::new(), shape)]);
        let write = (vec![Step::Field(String::new())], Op::Rows(Parent::Root, 0, self.rows.clone()));

        // With the same writer and counter, the items get the ids that they have in the real document.
        let reporting = Some(Reporting { outline: self.outline.clone(), is_in_order: true, has_paths: false });
        let options = EditOptions { reporting, has_entries: false, has_removed: false, unchecked_max: usize::MAX };
        let mut writer = Writer::resume(self.first.replica(), self.first.counter() - 1);
        let writing = Writing::new(&root, &write, Timestamp::default(), Sweep::Never);
        let (_, Report { mut changes, .. }) = Causal::<Document>::with_seed(seed).try_edit_with(
            &mut writer,
            options,
            &mut |edit| Document::write_plain(edit, writing).map(drop),
            &|_| Ok::<(), EditError>(()),
            None,
        )?;

        // Move the changes to the real container: shift the indexes of its items, and replace the start of each path.
        let container_len = 1 + usize::from(self.is_content);
        for Change { path, after, .. } in &mut changes {
            // A path of two steps, the field and an item, names a row itself. Items of nested lists keep their indexes.
            if let (Observed::Index(index), [_, _]) = (after, &path[..]) {
                *index += self.index;
            }
            *path = [&self.path[..], &path[container_len..]].concat();
        }
        Ok(changes)
    }

    /// Encodes the fill for JavaScript, in the layout that the module's documentation gives.
    pub(crate) fn write(&self, handles: &Handles, out: &mut Out) {
        let kind = shape_at(&self.root, &self.path).ok().and_then(|(shape, _)| shape.kind());
        let (handle, taken) = handles.resolve(&self.path, |other| Some(other) == kind);
        out.u32(handle as usize);
        out.path(&self.path[taken..]);

        // The last start holds the totals. "Has places" says that some dots of the rows lie outside JSON.
        let starts = self.rows.starts();
        out.u8(starts.last().is_some_and(|end| end.json_dots < end.dots && !self.is_in_json()).into());
        out.u8(self.has_json().into());

        let description = out.later();
        out.path(&self.path);
        out.u8(self.is_content.into());
        out.u8(self.rows.tag().0);
        out.u32(self.index);
        out.dot(self.first);
        out.bytes(self.rows.bytes());

        // The starts take nine bytes for each row, and the items four bytes each.
        out.u32(9 * self.rows.count());
        for (start, end) in starts.iter().zip(&starts[1..]) {
            out.u32(start.offset);
            out.u32(start.dots as usize);
            out.u8((end.json_dots - start.json_dots == end.dots - start.dots).into());
        }
        out.u32(4 * self.rows.items().len());
        for dots in self.rows.items() {
            out.u32(*dots as usize);
        }
        out.set_len(description);
    }

    /// Decodes a description that [`write`](Self::write) has encoded and JavaScript passes back to have it expanded.
    fn read(root: Rc<Shape>, outline: Outline, mut from: In<'_>) -> Result<Self, Code> {
        let path = from.path()?;
        let [is_content, tag] = convert::array(from.raw(2)?)?;
        let index = from.u32()?;
        let first = from.dot()?;
        let rows = Rows::new(Tag(tag), from.bytes()?.to_vec()).ok_or(Code::BadBytes)?;
        Ok(Self { root, path, outline, is_content: is_content != 0, index, first, rows })
    }
}
