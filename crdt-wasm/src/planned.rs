//! Planned edits that never leave the wasm: new items with all their content, and the places in JSON.
//!
//! JavaScript keeps nothing of those places, so it only says when they are written. It makes all other edits of a plan through its
//! fields, which keep their snapshots up to date.

use crdt_sync::crdt_core::plain::{self, Patch, Shape, Sweep, Type, Write, Writing};
use crdt_sync::crdt_core::small::Nested as _;
use crdt_sync::crdt_core::{Dot, Kind, Parent, Path, Step};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::Out;
use crate::edit::Op;
use crate::handle::Name;
use crate::replica::Doc;
use crate::seam::{bytes, with_draft};
use crate::tables::PlanOp;
use crate::tree::TreeOp;

/// The edits of one plan that are made here.
pub(crate) struct Plan {
    /// One call writes one run. The next is the last, and its paths begin at the field of that call.
    runs: Vec<Vec<Write>>,
    /// The items and nodes that were created so far.
    created: Vec<Dot>,
}

impl Plan {
    /// Tells JavaScript the edits of a patch, and keeps those that it need not see. `is_new`: the patch fills a new item.
    pub(crate) fn new(
        shape: &Shape,
        patch: Patch,
        is_new: bool,
        number: usize,
        out: &mut Out,
    ) -> Result<Option<Self>, Code> {
        let mut runs = Vec::<Vec<Write>>::new();
        // The field to which the last run adds items, while that run can go on.
        let mut adding = None::<Path>;
        for (mut path, op) in patch.writes {
            let shapes = path.iter().scan(shape, |shape, step| Some(core::mem::replace(shape, shape.below(step)?)));
            let to_field = shapes.take_while(|shape| !shape.is_json()).count();
            let is_json = path[..to_field].iter().try_fold(shape, Shape::below).is_some_and(Shape::is_json);
            let creates = !is_json && matches!(op, plain::Op::Create(..));
            let goes_on = |field: &&Path| match path.strip_prefix(&field[..]) {
                Some([Step::Item { id, .. }, ..]) => id.replica() == Patch::NEW,
                rest => is_new || creates && rest.is_some_and(<[Step]>::is_empty),
            };
            let mut tell = |path: &[Step], run: Option<PlanOp>| {
                out.path(path);
                let block = out.later();
                match run {
                    Some(kind) => {
                        out.u8(kind as u8);
                        out.u32(number);
                        // A run in JSON has one edit.
                        runs.push(Vec::with_capacity(1));
                    }
                    None => out.op(&op)?,
                }
                out.set_len(block);
                Ok::<_, Code>(path.len())
            };
            let start = if matches!(op, plain::Op::Foreign(..) | plain::Op::Dropped(..)) {
                // These end no run. So a rich text is written after the whole run that makes its item.
                tell(&path, None)?;
                continue;
            } else if let Some(field) = adding.as_ref().filter(goes_on) {
                field.len()
            } else if is_new || creates {
                tell(adding.insert(if is_new { Path::new() } else { path.clone() }), Some(PlanOp::NewItems))?
            } else if is_json {
                adding = None;
                tell(&path[..to_field], Some(PlanOp::Json))?
            } else {
                adding = None;
                tell(&path, None)?;
                continue;
            };
            path.drain(..start);
            runs.last_mut().ok_or(Code::Schema)?.push((path, op));
        }
        runs.reverse();
        Ok((!runs.is_empty()).then_some(Self { runs, created: Vec::new() }))
    }
}

/// Writes the next run of a plan. Of new items it answers each id, and whether that is one of this field. Of an edit of JSON it
/// answers whether the value that it names was there, and the path to that.
#[wasm_bindgen]
pub fn write_planned(doc: u32, handle: u32, plan: u32, is_json: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            // Later plans were given up.
            doc.plans.truncate((plan as usize).saturating_add(1));
            let mut plan = doc.plans.pop().ok_or(Code::Disposed)?;
            for write in plan.runs.pop().unwrap_or_default() {
                if is_json == 0 {
                    doc.write_new(handle, write, &mut plan.created, out)?;
                } else {
                    doc.write_json(handle, write, out)?;
                }
            }
            doc.plans.extend((!plan.runs.is_empty()).then_some(plan));
            Ok(())
        })
    })
}

impl Doc {
    /// Makes an item, or writes in a new one.
    fn write_new(&mut self, field: u32, (path, op): Write, created: &mut Vec<Dot>, out: &mut Out) -> Result<(), Code> {
        let id_of = |id: Dot| {
            let nth = (id.replica() == Patch::NEW).then(|| id.counter() as usize - 1);
            nth.and_then(|nth| created.get(nth).copied()).unwrap_or(id)
        };
        let root = self.shape.clone();
        let mut shape = self.handles.path(field)?.iter().try_fold(&*root, Shape::below).ok_or(Code::Schema)?;
        let (mut handle, mut steps) = (field, path.into_iter());
        while !shape.is_json()
            && let Some(step) = steps.next()
        {
            shape = shape.below(&step).ok_or(Code::Schema)?;
            let name = match step {
                Step::Field(name) => Name::Field(name),
                Step::Item { id, .. } => Name::Item(id_of(id)),
                step => Name::Key(step.into_value()),
            };
            let is_whole = matches!(shape.of, Type::WholeList | Type::WholeMap);
            handle = self.handles.pass(handle, name, shape.kind().ok_or(Code::Schema)?, is_whole)?;
        }
        if shape.is_json() {
            return self.write_json(handle, (steps.into_vec(), op), &mut Out::default());
        }
        let stamp = self.stamp(handle)?;
        let op = match &op {
            plain::Op::Add(by) => Op::Add(*by),
            plain::Op::Flag(is_set) => Op::Flag(*is_set),
            plain::Op::Write(Some(value)) => Op::Write(value, stamp),
            plain::Op::Write(None) => Op::Clear(stamp),
            plain::Op::Splice(splices) => Op::Splice(splices),
            plain::Op::Insert(value) => Op::Insert(value),
            plain::Op::Put(Step::Key(key), value) => Op::WriteEntry(key, value, stamp),
            &plain::Op::Create(parent, index, _) if shape.kind() == Some(Kind::Tree) => {
                let parent = if let Parent::Node(id) = parent { Parent::Node(id_of(id)) } else { parent };
                let count = self.tree(handle)?.map_or(0, |tree| tree.child_count(parent));
                Op::Tree(TreeOp::Create(parent, index.min(count)))
            }
            plain::Op::Create(_, index, _) => Op::Arrange { from: None, to: Some(*index) },
            _ => return Err(Code::Schema),
        };
        self.edit(handle, &op)?;
        if let Some(id) = self.placed(handle, &op)? {
            created.push(id);
            out.dot(id);
            out.u8((handle == field).into());
        }
        Ok(())
    }

    fn write_json(&mut self, handle: u32, write: Write, out: &mut Out) -> Result<(), Code> {
        let root = self.view(handle)?;
        let shape = Shape::new(root.shape.of);
        let is_there = |last| write.0.iter().chain([last]).try_fold(root, |at, step| at.below(step)).is_some();
        out.u8(matches!(&write.1, plain::Op::Remove(step) if is_there(step)).into());
        let (writing, step) =
            (Writing::new(&shape, &write, self.replica.stamp(self.now), Sweep::Nested), Default::default());
        self.edit(handle, &Op::Json(writing, &step))?;
        let path = write.0.into_iter().chain(step.take()).into_vec();
        out.path(&path);
        self.note_place(handle, path)
    }
}
