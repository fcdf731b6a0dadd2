//! Makes the edits that crdt-core has planned for some plain data.
//!
//! A path step is *new* if it names an item that the same patch creates, and whose real id is not known yet. Data for
//! an item that was removed meanwhile is dropped, and only reported.
//!
//! JavaScript only says when: it writes rich texts itself, and chooses the undo history that records an edit. So a
//! [`Plan`] cuts a patch into runs of writes, at each rich text and where another history may take over. Mostly there
//! is one run, which the call that plans it also writes.

use crdt_sync::crdt_core::changes::{Path, Step};
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::internal::{self, Loss, Patch, Stored, Sweep, View, Write, Writing};
use crdt_sync::crdt_core::plain::{Shape, Snapshot};
use crdt_sync::crdt_core::values::Element as _;
use crdt_sync::crdt_core::{Timestamp, Value};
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
    /// Cuts a patch into runs, and writes the plan's entries for JavaScript to `out`. Returns `None` if there is no
    /// run.
    ///
    /// The first `scope` steps of a path decide which undo history records a write. `scope` is `None` for the content
    /// of a new item. `number` is the number by which JavaScript names the plan.
    pub(crate) fn new(patch: Patch, scope: Option<usize>, number: usize, out: &mut Out) -> Result<Option<Self>, Code> {
        let mut plan = Self { runs: Vec::new(), created: Vec::new(), has_rich_text: false };
        // How the paths of the last run begin, and whether a rich text is written after it.
        let mut run_prefix = None::<Path>;
        let mut has_rich_text_after = false;

        // The list or tree to which the last run adds items. Their rich texts are written after all of them.
        let mut adding = None::<Path>;
        for (path, op) in patch.writes {
            check_amount(&op)?;

            // JavaScript handles rich texts and dropped values itself, so these belong to no run.
            if let internal::Op::Foreign(..) | internal::Op::Dropped(..) = op {
                has_rich_text_after |= matches!(op, internal::Op::Foreign(..));
                plan.has_rich_text |= has_rich_text_after;
                out.planned(&path, &|out| out.op(&op));
                continue;
            }

            // `existing` is the path down to the first new item, and `prefix` is the part of it that selects the
            // history. So all writes within a new item belong to the history of its list.
            let first_new = path.iter().position(is_new);
            let existing = &path[..first_new.unwrap_or(path.len())];
            let prefix = &existing[..existing.len().min(scope.unwrap_or(0))];
            // A write is adding if it creates an item or lies inside a new one. The content of a new item, which has no
            // `scope`, counts as one addition throughout.
            let is_adding = first_new.is_some() || op.creation().is_some();
            let continues_adding = scope.is_none() || is_adding && adding.as_deref() == Some(existing);
            if !continues_adding {
                adding = is_adding.then(|| existing.to_vec());
            }

            // A run ends where another history may take over, or where a rich text has to be written first.
            if run_prefix.as_deref() != Some(prefix) || has_rich_text_after && !continues_adding {
                out.planned(prefix, &|out| {
                    out.u8(PlanOp::Run as u8);
                    out.u32(number);
                });
                run_prefix = Some(prefix.to_vec());
                has_rich_text_after = false;
                plan.runs.push(Vec::new());
            }
            plan.runs.last_mut().ok_or(Code::Schema)?.push((path, op));
        }

        plan.runs.reverse();
        Ok((!plan.runs.is_empty()).then_some(plan))
    }
}

/// Refuses an addition to a counter whose amount JavaScript cannot hold exactly in its 53 bits.
fn check_amount(op: &internal::Op) -> Result<(), Code> {
    if let internal::Op::Add(by) = op { convert::integer(*by as f64).map(drop) } else { Ok(()) }
}

/// Returns whether a patch can be applied without a plan: it has writes, and leaves no rich text or dropped value to
/// JavaScript.
pub(crate) fn is_one_run(patch: &Patch) -> bool {
    let is_left = |(_, op): &Write| matches!(op, internal::Op::Foreign(..) | internal::Op::Dropped(..));
    !patch.writes.is_empty() && !patch.writes.iter().any(is_left)
}

/// Returns whether a step names an item that the patch itself creates.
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
            if plan.has_rich_text {
                for id in &plan.created[known..] {
                    out.dot(*id);
                }
            }
            if !plan.runs.is_empty() {
                doc.plans.push(plan);
            }
            Ok(())
        })
    })
}

/// Follows a path through a shape. Returns the shape that it reaches, and the number of steps taken. It stops early at
/// a field of JSON, as the schema describes nothing inside that.
pub(crate) fn shape_at<'s>(mut shape: &'s Shape, path: &[Step]) -> Result<(&'s Shape, usize), Code> {
    for (steps, step) in path.iter().enumerate() {
        if shape.is_json() {
            return Ok((shape, steps));
        }
        shape = shape.below(step).ok_or(Code::Schema)?;
    }
    Ok((shape, path.len()))
}

/// Returns whether a path leads to a place inside a field of JSON, and not just to the field.
pub(crate) fn is_in_json(root: &Shape, path: &[Step]) -> bool {
    shape_at(root, path).is_ok_and(|(_, steps)| steps < path.len())
}

/// Returns whether an operation may remove data without writing any. It needs an edit to itself: it is reported
/// separately, and takes a dot of its own if it writes nothing.
fn may_only_remove(op: &internal::Op) -> bool {
    match op {
        internal::Op::Splice(splices) => splices.iter().all(|splice| splice.text.is_empty()),
        op => {
            matches!(
                op,
                internal::Op::Remove(_)
                    | internal::Op::Move(..)
                    | internal::Op::Write(None)
                    | internal::Op::Flag(false)
            )
        }
    }
}

/// Classifies what an operation removes from its container, which decides the order of its changes in the report.
fn removes_of(op: &internal::Op, container: &Shape) -> Removes {
    match (op, container.kind()) {
        (internal::Op::Remove(_), Some(Kind::Tree)) => Removes::Nodes,
        (internal::Op::Remove(_), Some(Kind::List | Kind::OrMap)) => Removes::Data,
        _ => Removes::Nothing,
    }
}

/// Estimates the encoded size of a write, so that a run can be divided into edits of bounded size.
fn bytes_of((path, op): &Write) -> usize {
    // `weigh` estimates the bytes, here at any depth. A value that is too long to be weighed counts as a full edit.
    let of_value = |value: &Value| value.weigh(usize::MAX).unwrap_or(EDIT_BYTES);
    let of_step = |step: &Step| if let Step::Key(key) = step { of_value(key) } else { 0 };
    let of_op = match op {
        internal::Op::Write(Some(value)) | internal::Op::Insert(value) | internal::Op::Create(.., value) => {
            of_value(value)
        }
        internal::Op::Put(step, value) => of_step(step) + of_value(value),
        internal::Op::Tuple(numbers) => numbers.len() * WRITE_BYTES,
        internal::Op::Splice(splices) => splices.iter().map(|splice| splice.text.len()).sum(),
        _ => 0,
    };
    WRITE_BYTES + of_op + path.iter().map(of_step).sum::<usize>()
}

impl Doc {
    /// Validates and applies a patch that is a single run, without keeping a plan. Answers [`Planned::Written`].
    pub(crate) fn write_at_once(&mut self, handle: u32, patch: Patch, out: &mut Out) -> Result<(), Code> {
        patch.writes.iter().try_for_each(|(_, op)| check_amount(op))?;
        out.u8(Planned::Written as u8);
        self.write_run(handle, patch.writes, &mut Vec::new()).map(drop)
    }

    /// Encodes the plan entry for a loss: a place where saving a form overwrites an edit that came after the form's
    /// base. The entry has the lost data, its writer and author if they are known, and the rich texts in it.
    pub(crate) fn write_loss(&self, loss: &Loss, out: &mut Out) {
        out.planned(&loss.path, &|out| {
            out.u8(PlanOp::Loss as u8);
            out.u8(loss.kind as u8);
            out.data(loss.written.as_ref().unwrap_or(&Snapshot::Absent));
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

    /// Applies a run below `handle`. Where rows divide its writes into several edits, an undo history records those as
    /// one.
    ///
    /// Adds the ids of new items and nodes to `created`. Returns whether the last write in JSON has removed a value.
    pub(crate) fn write_run(&mut self, handle: u32, run: Vec<Write>, created: &mut Vec<Dot>) -> Result<bool, Code> {
        // With `First`, the next edit begins an undo entry and later ones extend it. With `One`, each has its own.
        self.edit_parts = EditParts::First;
        let done = self.write_in_parts(handle, run, created);
        self.edit_parts = EditParts::One;
        done
    }

    /// Does the work of [`write_run`](Self::write_run), in as few edits of bounded size as it can.
    ///
    /// Ordinary writes are collected into one edit. Rows, writes in existing JSON, and writes that may only remove data
    /// each need an edit to themselves.
    fn write_in_parts(&mut self, handle: u32, run: Vec<Write>, created: &mut Vec<Dot>) -> Result<bool, Code> {
        let root = self.shape.clone();
        let handle_path = self.handles.path(handle)?;
        let (field, _) = shape_at(&root, &handle_path)?;

        // Edits that take nothing away are made together.
        let mut together = Vec::new();
        let mut bytes = 0;
        let mut has_removed = false;
        for mut write in run {
            // A write is a pair of a path (`.0`) and an operation (`.1`).
            let (shape, steps_outside_json) = shape_at(field, &write.0)?;
            let is_in_new_item = write.0[..steps_outside_json].iter().any(is_new);
            let has_rows = matches!(write.1, internal::Op::Rows(..) | internal::Op::Fill(_));
            let is_existing_json = shape.is_json() && !is_in_new_item;
            let is_alone = is_existing_json || !is_in_new_item && may_only_remove(&write.1);
            let write_bytes = bytes_of(&write);

            // Apply the collected writes first if this one cannot join them. A new item may take more room, so that it
            // stays in one edit.
            let ends_edit = is_alone || bytes + write_bytes > if is_in_new_item { ITEM_BYTES } else { EDIT_BYTES };
            if ends_edit || has_rows {
                self.write_together(core::mem::take(&mut together), Removes::Nothing, created)?;
            }

            // A split that only rows have caused continues the same edit for undo. Any other begins a new one.
            if ends_edit {
                self.edit_parts = if is_alone { EditParts::One } else { EditParts::First };
                bytes = 0;
            }
            bytes += write_bytes;

            // The paths of a run start at the handle, but edits start at the root.
            let mut below = core::mem::replace(&mut write.0, handle_path.to_vec());
            write.0.append(&mut below);
            self.spell_keys(&mut write, handle_path.len() + steps_outside_json);
            if has_rows {
                self.write_rows(write, created)?;
            } else {
                let stamp = self.take_stamps(write.1.stamps(shape));
                if is_existing_json {
                    has_removed = self.write_json(write, handle_path.len() + steps_outside_json, stamp)?;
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

    /// Applies writes with their timestamps in one edit, and adds the ids of new items and nodes to `created`.
    /// `removes` says what they take away, which decides the order of their changes in the report.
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
                // `Sweep::Nested` lets a write in JSON also drop the remains of removed containers.
                Patch::apply_one(root, &shape, (write, *stamp), created, Sweep::Nested)?;
            }
            Ok(())
        })
        .map(drop)
    }

    /// Replaces each integer key of a write by the equal float, if the map stores the key as that. JavaScript cannot
    /// tell the two apart. Only the first `steps` steps of the path are looked at, as JSON begins after them.
    fn spell_keys(&self, (path, op): &mut Write, steps: usize) {
        let is_outside_json = steps == path.len();
        let removed_key = match op {
            internal::Op::Remove(step) if is_outside_json => Some(step),
            _ => None,
        };
        let mut outside_json: Vec<_> = path[..steps].iter_mut().chain(removed_key).peekable().collect();

        // The data need only be followed as far as the last integer key.
        outside_json.truncate(
            outside_json.iter().rposition(|step| matches!(step, Step::Key(Value::Int(_)))).map_or(0, |at| at + 1),
        );
        let mut view = Some(View::new(&self.shape, Stored::Record(self.data())));
        for step in outside_json {
            if let (Some(Stored::Map(map)), Step::Key(key)) = (view.map(|view| view.stored), &mut *step)
                && let Some(stored) = spelled_key(map, key)
            {
                *key = stored;
            }
            view = view.and_then(|view| view.below(step));
        }
    }

    /// Applies a write inside the field of JSON that the first `steps` steps of its path lead to. The batch reports
    /// only the path of what it wrote. Returns whether it removed a value.
    fn write_json(&mut self, (mut path, op): Write, steps: usize, stamp: Timestamp) -> Result<bool, Code> {
        // Split the path: `path` leads to the field, and the write keeps the steps inside it.
        let write = (path.split_off(steps), op);
        let way = self.handles.way_to(&self.shape, &path)?;
        let field = self.view_at(&path)?;
        let shape = Shape::new(field.shape.of);

        // Only before the edit can it be seen whether a removal finds a value.
        let is_there = |last| write.0.iter().chain([last]).try_fold(field, |at, step| at.below(step)).is_some();
        let removes = matches!(&write.1, internal::Op::Remove(step) if is_there(step));

        // The edit stores the step to what it wrote in `last_step`, such as the id of a new item.
        let writing = Writing::new(&shape, &write, stamp, Sweep::Nested);
        let last_step = Default::default();
        self.transact(None, &mut |root, _| apply(root, &Vec::from_iter(&way), &Op::Json(writing, &last_step)))?;

        // `outline` is `None` if nobody wants a report.
        if self.outline.is_some() {
            self.batch.add_written(path.into_iter().chain(write.0).chain(last_step.take()).collect());
        }
        Ok(removes)
    }
}
