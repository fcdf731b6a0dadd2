//! Makes the edits that crdt-core has planned for some plain data.
//!
//! JavaScript only says when: it writes rich texts itself, and chooses the history that records an edit. So a plan is cut into runs
//! at each rich text, and where another history may take over. Mostly it is one run, which the call that plans it also writes.

use crdt_sync::crdt_core::plain::{self, Loss, Patch, Shape, Stored, Sweep, View, Write, Writing};
use crdt_sync::crdt_core::{Dot, Element as _, Kind, Path, Step, Timestamp, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::batch::Removes;
use crate::code::Code;
use crate::convert::{self, Out};
use crate::edit::{Op, apply};
use crate::replica::{Doc, EditParts, spelled_key};
use crate::seam::{bytes, with_draft};
use crate::tables::{PlanOp, Planned};

/// About so many bytes of a batch are written in one edit of the replica.
const EDIT_BYTES: usize = 24 << 10;
/// An edit may grow to this if that completes a new item.
const ITEM_BYTES: usize = 32 << 10;
/// About what an entry takes beside its keys and values.
const WRITE_BYTES: usize = 12;

/// The edits of a patch that are still to be made.
pub(crate) struct Plan {
    /// The next run is the last.
    runs: Vec<Vec<Write>>,
    /// The items and nodes that were created so far.
    created: Vec<Dot>,
    /// Whether JavaScript needs their ids, to find rich texts in them.
    has_rich_text: bool,
}

impl Plan {
    /// Tells JavaScript the runs of a patch. The first `scope` steps of a path decide on the history. It is none for a new item.
    pub(crate) fn new(patch: Patch, scope: Option<usize>, number: usize, out: &mut Out) -> Result<Option<Self>, Code> {
        let mut plan = Self { runs: Vec::new(), created: Vec::new(), has_rich_text: false };
        // How the paths of the last run begin, and whether a rich text is written after it.
        let mut start = None::<Path>;
        let mut is_followed = false;

        // The list or tree to which the last run adds items. Their rich texts are written after all of them.
        let mut adding = None::<Path>;
        for (path, op) in patch.writes {
            check(&op)?;
            if let plain::Op::Foreign(..) | plain::Op::Dropped(..) = op {
                is_followed |= matches!(op, plain::Op::Foreign(..));
                plan.has_rich_text |= is_followed;
                out.planned(&path, &|out| out.op(&op));
                continue;
            }

            // All of a new item belongs to the history of its list.
            let known = path.iter().position(is_new);
            let old = &path[..known.unwrap_or(path.len())];
            let head = &old[..old.len().min(scope.unwrap_or(0))];
            let is_adding = known.is_some() || op.creation().is_some();
            let adds = scope.is_none() || is_adding && adding.as_deref() == Some(old);
            if !adds {
                adding = is_adding.then(|| old.to_vec());
            }

            if start.as_deref() != Some(head) || is_followed && !adds {
                out.planned(head, &|out| {
                    out.u8(PlanOp::Run as u8);
                    out.u32(number);
                });
                start = Some(head.to_vec());
                is_followed = false;
                plan.runs.push(Vec::new());
            }
            plan.runs.last_mut().ok_or(Code::Schema)?.push((path, op));
        }

        plan.runs.reverse();
        Ok((!plan.runs.is_empty()).then_some(plan))
    }
}

/// JavaScript counts with 53 bits.
fn check(op: &plain::Op) -> Result<(), Code> {
    if let plain::Op::Add(by) = op { convert::integer(*by as f64).map(drop) } else { Ok(()) }
}

/// Whether a patch has edits, and leaves nothing to JavaScript.
pub(crate) fn is_one_run(patch: &Patch) -> bool {
    let is_left = |(_, op): &Write| matches!(op, plain::Op::Foreign(..) | plain::Op::Dropped(..));
    !patch.writes.is_empty() && !patch.writes.iter().any(is_left)
}

fn is_new(step: &Step) -> bool {
    matches!(step, Step::Item { id, .. } if id.replica() == Patch::NEW)
}

/// Makes the next runs of a plan at the place that it was made for. Answers whether the last has removed a value of JSON, and the new ids.
#[wasm_bindgen]
pub fn write_planned(doc: u32, handle: u32, plan: u32, runs: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            // Later plans were given up.
            doc.plans.truncate((plan as usize).saturating_add(1));
            let mut plan = doc.plans.pop().ok_or(Code::Disposed)?;
            let known = plan.created.len();
            let mut has_removed = false;
            for _ in 0..runs {
                has_removed = doc.write_run(handle, plan.runs.pop().ok_or(Code::Disposed)?, &mut plan.created)?;
            }
            out.u8(has_removed.into());
            plan.created[known..].iter().filter(|_| plan.has_rich_text).for_each(|id| out.dot(*id));
            doc.plans.extend((!plan.runs.is_empty()).then_some(plan));
            Ok(())
        })
    })
}

/// The shape at the end of a path, or that of the JSON that it leads into. And how many steps lead there.
pub(crate) fn shape_at<'s>(mut shape: &'s Shape, path: &[Step]) -> Result<(&'s Shape, usize), Code> {
    for (steps, step) in path.iter().enumerate() {
        if shape.is_json() {
            return Ok((shape, steps));
        }
        shape = shape.below(step).ok_or(Code::Schema)?;
    }
    Ok((shape, path.len()))
}

pub(crate) fn is_in_json(root: &Shape, path: &[Step]) -> bool {
    shape_at(root, path).is_ok_and(|(_, steps)| steps < path.len())
}

/// Such an edit is told by itself, and takes a dot of its own if it writes nothing.
fn may_only_remove(op: &plain::Op) -> bool {
    match op {
        plain::Op::Splice(splices) => splices.iter().all(|splice| splice.text.is_empty()),
        op => {
            matches!(op, plain::Op::Remove(_) | plain::Op::Move(..) | plain::Op::Write(None) | plain::Op::Flag(false))
        }
    }
}

fn removes_of(op: &plain::Op, container: &Shape) -> Removes {
    match (op, container.kind()) {
        (plain::Op::Remove(_), Some(Kind::Tree)) => Removes::Nodes,
        (plain::Op::Remove(_), Some(Kind::List | Kind::OrMap)) => Removes::Data,
        _ => Removes::Nothing,
    }
}

fn bytes_of((path, op): &Write) -> usize {
    let of_value = |value: &Value| value.weigh(usize::MAX).unwrap_or(EDIT_BYTES);
    let of_step = |step: &Step| if let Step::Key(key) = step { of_value(key) } else { 0 };
    let of_op = match op {
        plain::Op::Write(Some(value)) | plain::Op::Insert(value) | plain::Op::Create(.., value) => of_value(value),
        plain::Op::Put(step, value) => of_step(step) + of_value(value),
        plain::Op::Splice(splices) => splices.iter().map(|splice| splice.text.len()).sum(),
        _ => 0,
    };
    WRITE_BYTES + of_op + path.iter().map(of_step).sum::<usize>()
}

impl Doc {
    pub(crate) fn write_at_once(&mut self, handle: u32, patch: Patch, out: &mut Out) -> Result<(), Code> {
        patch.writes.iter().try_for_each(|(_, op)| check(op))?;
        out.u8(Planned::Written as u8);
        self.write_run(handle, patch.writes, &mut Vec::new()).map(drop)
    }

    pub(crate) fn write_loss(&self, loss: &Loss, out: &mut Out) {
        out.planned(&loss.path, &|out| {
            out.u8(PlanOp::Loss as u8);
            out.u8(loss.kind as u8);
            out.data(loss.written.as_ref().unwrap_or(&plain::Snapshot::Absent));
            out.u8(loss.dot.is_some().into());
            if let Some(dot) = loss.dot {
                out.id(dot.replica());
                out.u8(self.acks.is_own(dot.replica(), self.replica.id()).into());
                out.value(self.authors().of(dot).unwrap_or(&Value::Null));
            }
            for (path, number) in &loss.rich_texts {
                out.path(path);
                out.index(*number);
            }
        });
    }

    pub(crate) fn write_run(&mut self, handle: u32, run: Vec<Write>, created: &mut Vec<Dot>) -> Result<bool, Code> {
        self.edit_parts = EditParts::First;
        let done = self.write_in_parts(handle, run, created);
        self.edit_parts = EditParts::One;
        done
    }

    fn write_in_parts(&mut self, handle: u32, run: Vec<Write>, created: &mut Vec<Dot>) -> Result<bool, Code> {
        let root = self.shape.clone();
        let above = self.handles.path(handle)?;
        let (field, _) = shape_at(&root, &above)?;

        // Edits that take nothing away are made together.
        let mut together = Vec::new();
        let mut bytes = 0;
        let mut has_removed = false;
        for mut write in run {
            let (shape, steps) = shape_at(field, &write.0)?;
            let is_in_new = write.0[..steps].iter().any(is_new);
            let has_rows = matches!(write.1, plain::Op::Rows(..) | plain::Op::Fill(_));
            let is_json = shape.is_json() && !is_in_new;
            let is_alone = is_json || !is_in_new && may_only_remove(&write.1);
            let more = bytes_of(&write);
            let ends_edit = is_alone || bytes + more > if is_in_new { ITEM_BYTES } else { EDIT_BYTES };
            if ends_edit || has_rows {
                self.write_together(core::mem::take(&mut together), Removes::Nothing, created)?;
            }
            if ends_edit {
                self.edit_parts = if is_alone { EditParts::One } else { EditParts::First };
                bytes = 0;
            }
            bytes += more;

            let mut below = core::mem::replace(&mut write.0, above.to_vec());
            write.0.append(&mut below);
            self.spell_keys(&mut write, above.len() + steps);
            if has_rows {
                self.write_rows(write, created)?;
            } else {
                let stamp = self.take_stamps(write.1.stamps(shape));
                if is_json {
                    has_removed = self.write_json(write, above.len() + steps, stamp)?;
                } else if is_alone {
                    let removes = removes_of(&write.1, shape);
                    self.write_together(Vec::from([(write, stamp)]), removes, created)?;
                } else {
                    together.push((write, stamp));
                }
            }
            if is_alone {
                self.edit_parts = EditParts::First;
            }
        }
        self.write_together(together, Removes::Nothing, created)?;
        Ok(has_removed)
    }

    fn write_together(
        &mut self,
        mut writes: Vec<(Write, Timestamp)>,
        removes: Removes,
        created: &mut Vec<Dot>,
    ) -> Result<(), Code> {
        if writes.is_empty() {
            return Ok(());
        }
        let shape = self.shape.clone();
        self.transact(Some(removes), &mut |root, _| {
            for (write, stamp) in &mut writes {
                Patch::apply_one(root, &shape, (write, *stamp), created, Sweep::Nested)?;
            }
            Ok(())
        })
        .map(drop)
    }

    /// Gives the numbers among the keys of an edit the spelling that they are stored in. After `steps` steps, JSON begins.
    fn spell_keys(&self, (path, op): &mut Write, steps: usize) {
        let is_whole = steps == path.len();
        let last = if let plain::Op::Remove(step) = op { Some(step).filter(|_| is_whole) } else { None };
        let mut all: Vec<_> = path[..steps].iter_mut().chain(last).peekable().collect();
        all.truncate(all.iter().rposition(|step| matches!(step, Step::Key(Value::Int(_)))).map_or(0, |at| at + 1));
        let mut view = Some(View::new(&self.shape, Stored::Record(self.data())));
        for step in all {
            if let (Some(Stored::Map(map)), Step::Key(key)) = (view.map(|view| view.stored), &mut *step)
                && let Some(stored) = spelled_key(map, key)
            {
                *key = stored;
            }
            view = view.and_then(|view| view.below(step));
        }
    }

    /// Writes in the JSON that so many steps lead to. Its report is the path of what it wrote. Answers whether it removed a value.
    fn write_json(&mut self, (mut path, op): Write, steps: usize, stamp: Timestamp) -> Result<bool, Code> {
        let write = (path.split_off(steps), op);
        let handle = self.handle_at(&path)?;
        let root = self.view(handle)?;
        let shape = Shape::new(root.shape.of);
        let is_there = |last| write.0.iter().chain([last]).try_fold(root, |at, step| at.below(step)).is_some();
        let removes = matches!(&write.1, plain::Op::Remove(step) if is_there(step));
        let writing = Writing::new(&shape, &write, stamp, Sweep::Nested);
        let step = Default::default();
        self.transact(None, &mut |root, handles| apply(root, &handles.way(handle)?, &Op::Json(writing, &step)))?;
        if self.outline.is_some() {
            self.batch.add_written(path.into_iter().chain(write.0).chain(step.take()).collect());
        }
        Ok(removes)
    }
}
