//! The functions of the seam for plain data. crdt-core decides all; these only translate.
//!
//! crdt-core's planner compares new plain data with the document, and finds the edits that lead to it.
//!
//! During a commit (`Doc::trial`), the planner may also write the fields that only commits change.

use std::sync::Arc;

use crdt_sync::crdt_core::changes::Step;
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::dot_store::DotStore as _;
use crdt_sync::crdt_core::internal::{self, Patch, Planner, ReadContent, Stored, View};
use crdt_sync::crdt_core::plain::{PlainError, PlainErrorKind, Shape, Snapshot, Type};
use crdt_sync::crdt_core::types::tree::Parent;
use crdt_sync::crdt_core::{RichText, Value, plain};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::assign::{Plan, is_one_run};
use crate::code::Code;
use crate::convert::{In, Out};
use crate::edit::Op;
use crate::replica::Doc;
use crate::rich::answers_for_blocks;
use crate::seam::{bytes, changed, done, number, with_draft};
use crate::tables::{Planned, Wish};
use crate::tree::parent_of;

/// Tells a document its schema.
#[wasm_bindgen]
pub fn set_shape(doc: u32, shape: &[u8]) -> f64 {
    done(with_draft(doc, |doc| In::new(shape).shape(0).map(|shape| doc.shape = shape.into())))
}

/// What shows at a path below a place, and its index if it is an item.
#[wasm_bindgen]
pub fn read_plain(doc: u32, handle: u32, path: &[u8]) -> Vec<u8> {
    with_view(doc, handle, &mut |view, out| {
        let mut view = Some(view);
        let mut index = None;
        for step in In::new(path).path()? {
            index = if let Step::Item { id, .. } = step { view.map(|list| (list, id)) } else { None };
            view = view.and_then(|view| view.below(&step));
        }
        out.index(index.and_then(|(list, id)| list.position(id)));
        out.data(&view.map_or_default(View::read));
        Ok(())
    })
}

/// What shows in each item of a list, node of a tree, or key of a map. A key stands before its data. A rich text is the
/// bytes of `answers_for_blocks`, or absent.
#[wasm_bindgen]
pub fn read_items(doc: u32, handle: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let view = doc.view(handle)?;
            let rich =
                |text: &RichText| answers_for_blocks(text, doc.seed).map_or_default(|it| Value::Bytes(it).into());
            for (_, item) in view.items() {
                out.data(&item.read_with(true, &rich));
            }
            view.visit_entries(&mut |key, value| {
                out.value(key);
                out.data(&value.read_with(true, &rich));
            });
            Ok(())
        })
    })
}

/// Returns a function that encodes the data at a path. A rich text only says whether it holds anything. A path into JSON
/// has no data, as JavaScript compares that with its mirror.
pub(crate) fn content_reader(shape: &Shape) -> Arc<ReadContent> {
    let shape = shape.clone();
    Arc::new(move |document, path| {
        let root = View::new(&shape, Stored::Record(document.downcast_ref()?));
        let mut out = Out::default();
        let place = path.iter().try_fold(root, |at, step| if at.shape.is_json() { None } else { at.below(step) });
        if let Some(place) = place {
            out.data(&place.read_with(true, &|text| Value::from(!text.is_bottom()).into()));
        }
        Some(out.into_bytes())
    })
}

/// Returns the place at a path, which may be empty, or `None` if the schema has no such place.
fn descend<'a>(start: View<'a>, path: &[Step]) -> Option<View<'a>> {
    path.iter().try_fold(start, |at, step| at.below(step).or_else(|| at.empty_below(step)))
}

/// Plans the edits that lead to some data, or says why there are none. The first `scope` steps of a path decide on its history.
///
/// With `may_write`, it also makes the edits, unless JavaScript has a part in them or in their reports.
#[wasm_bindgen]
pub fn plan(doc: u32, handle: u32, wish: u32, scope: u32, may_write: u32, base: &[u8], next: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let wish = Wish::of(wish).ok_or(Code::BadBytes)?;
            doc.plan(handle, wish, scope as usize, may_write != 0, [base, next], out)
        })
    })
}

/// Adds an item, a node or a key of a whole map with its data, as one row. `at` is the parent of a node, or the key.
///
/// Answers the counter of the new id, or 1 for a key. If it answers 0, it has written nothing, and the item has to be planned.
#[wasm_bindgen]
pub fn insert_row(doc: u32, handle: u32, at: &[u8], index: u32, data: &[u8]) -> f64 {
    number(with_draft(doc, |doc| {
        let Some(patch) = doc.plan_row(handle, at, index as usize, &In::new(data).data(0)?)? else { return Ok(0.0) };
        let mut created = Vec::new();
        doc.write_run(handle, patch.writes, &mut created)?;
        Ok(created.first().map_or(1.0, |id| id.counter() as f64))
    }))
}

impl Doc {
    /// Plans the insertion of one item, node or key into the container at `handle`, as a single row. `at` is the parent
    /// of a node, or the key. Returns `None` if the data cannot be a row, or if its place is not there.
    fn plan_row(&self, handle: u32, at: &[u8], index: usize, data: &Snapshot) -> Result<Option<Patch>, Code> {
        let mut planner = Planner::new(self.trial.is_some());
        planner.writer = Some(self.replica.id());

        // Find the container. It may still be empty, but the items around it must exist.
        let mut current = View::new(&self.shape, Stored::Record(self.data()));
        for step in self.handles.path(handle)? {
            // A field or a key comes into being by a write below it. An item does not, nor does a key of a whole map.
            let must_exist = matches!(step, Step::Item { .. }) || current.shape.of == Type::WholeMap;
            let below = match current.below(&step) {
                None if !must_exist => current.empty_below(&step),
                below => below,
            };
            let Some(below) = below else { return Ok(None) };
            current = below;
        }

        let is_planned = match current.shape.kind() {
            Some(Kind::List) => index <= current.count() && planner.insert_row(current, Parent::Root, index, data),
            Some(Kind::Tree) => {
                let parent = parent_of(at)?;
                let tree = self.tree(handle)?;
                // A parent that is no node, such as the root, always exists.
                let parent_exists =
                    !matches!(parent, Parent::Node(node) if !tree.is_some_and(|tree| tree.contains(node)));
                let count = tree.map_or(0, |tree| tree.child_count(parent));
                parent_exists && index <= count && planner.insert_row(current, parent, index, data)
            }
            _ => planner.add_key_row(current, &self.stored_as(handle, at)?, data),
        };
        Ok(is_planned.then(|| planner.finish()))
    }

    /// Plans the edits that turn the place at `handle` into the data `next`, and writes the answer for JavaScript.
    /// `base` is the data that the caller started from, or for [`Wish::SetIn`] the keys and indexes of the place. The
    /// first `scope` steps of a path decide which undo history records a write.
    ///
    /// Bad data is answered with a code, a reason and a path. A patch that needs nothing from JavaScript is applied at
    /// once if `may_write` is set. Any other is kept for `write_planned`.
    fn plan(
        &mut self,
        handle: u32,
        wish: Wish,
        scope: usize,
        may_write: bool,
        [base, next]: [&[u8]; 2],
        out: &mut Out,
    ) -> Result<(), Code> {
        let current = self.view(handle)?;
        let mut from = In::new(base);
        let base = if base.is_empty() { None } else { Some(from.data(0)?) };
        let mut planner = Planner::new(self.trial.is_some());
        let next = In::new(next).data(0)?;

        // JavaScript's data tells an empty register from null.
        planner.knows_absent = true;
        planner.writer = Some(self.replica.id());

        // The caller makes a new item itself, so its content is planned against an empty item of this container.
        let is_new_key = current.shape.of == Type::Of(Kind::OrMap);
        let current = if wish == Wish::NewItem {
            current.empty_below(&Step::Key(Value::Null)).ok_or(Code::Schema)?
        } else {
            current
        };
        let planned = match (wish, &base) {
            // Under a key, the value lies by itself, and in no item.
            (Wish::NewItem, _) if is_new_key => planner.assign(current, Some(&Snapshot::Absent), &next),
            (Wish::NewItem, _) => planner.fill(current, &next),
            (Wish::Assign, _) => planner.assign(current, base.as_ref(), &next),
            (Wish::Save, Some(base)) => {
                while !from.left().is_empty() {
                    planner.own_items.insert(from.dot()?);
                }
                planner.save(current, base, &next)
            }
            (Wish::SetIn, Some(Snapshot::List(names, _))) => set_in(&mut planner, current, names, &next),
            // These write the data of a loss again. `base` has what was shown there, and then the path.
            (Wish::Again | Wish::MoveAgain, Some(shown)) => planner.write_again(
                current,
                &steps_of(current, &from.data(0)?)?,
                wish == Wish::MoveAgain,
                [&next, shown],
            ),
            _ => return Err(Code::BadBytes),
        };

        if let Err(error) = planned {
            out.u8(code_of(error.kind) as u8);
            out.bytes(error.why.as_bytes());
            out.value(&Value::List(error.path));
            return Ok(());
        }

        let losses = core::mem::take(&mut planner.losses);
        let pairings = core::mem::take(&mut planner.pairings);
        let patch = planner.finish();
        if may_write && losses.is_empty() && is_one_run(&patch) {
            self.write_at_once(handle, patch, out)?;
        } else {
            out.u8(Planned::Entries as u8);
            for loss in &losses {
                self.write_loss(loss, out);
            }
            let plan = Plan::new(patch, (wish != Wish::NewItem).then_some(scope), self.plans.len(), out)?;
            self.plans.extend(plan);
        }
        for pairing in &pairings {
            out.pairing(pairing);
        }
        Ok(())
    }
}

/// Converts a path as JavaScript has it in a report, a list of names, keys and ids, into steps from `root`. The places
/// on it may have been removed since.
pub(crate) fn steps_of(root: View<'_>, names: &Snapshot) -> Result<Vec<Step>, Code> {
    let Value::List(names) = names.to_value() else { return Err(Code::BadBytes) };
    let mut at = root;
    let mut is_there = true;
    let mut steps = Vec::new();
    for name in names {
        let step = match &name {
            // In JSON, a text that looks like an id may also be a key. It is taken for a key only if its parent is
            // still there, and is an object.
            Value::Text(text) if at.shape.is_json() => match internal::parse_id(text) {
                Some(id) if !is_there || at.kind() != Some(Kind::OrMap) => Step::Item { id, index: None },
                _ => Step::Key(name),
            },
            _ => at.step(&name).ok_or(Code::Schema)?,
        };
        let inner = at.below(&step);
        is_there = inner.is_some();
        at = inner.or_else(|| at.empty_below(&step)).ok_or(Code::Schema)?;
        steps.push(step);
    }
    Ok(steps)
}

/// Plans to set the value that the keys and indexes in `names` lead to, below `container`. If `next` is absent,
/// it plans a removal, for which a missing place is no error. The index just past the end of an array appends.
fn set_in(planner: &mut Planner, container: View<'_>, names: &[Snapshot], next: &Snapshot) -> Result<(), PlainError> {
    let missing =
        PlainErrorKind::Missing.because("missing parent or index: set the parent first, and leave no gap in an array");
    let Some((name, rest)) = names.split_first().map(|(name, rest)| (name.to_value(), rest)) else {
        return Err(missing);
    };

    let step = container.step(&name);
    let removes = *next == Snapshot::Absent;

    // Match on what is stored under the name, the step to it, and the names that are left. An index at which an array
    // has no item gives no step.
    match (step.as_ref().and_then(|step| container.below(step)), step, rest) {
        (Some(inner), Some(step), [_, ..]) => {
            planner.path.push(step);
            set_in(planner, inner, rest, next)
        }
        // Remove a key even if it does not show, as it may still hold edits that arrived after its removal.
        (_, Some(step), []) if removes => planner.push(container, internal::Op::Remove(step)),
        (_, Some(step), []) => planner.set_or_add(container, step, next),
        _ if removes => Ok(()),
        (.., []) if container.kind() == Some(Kind::List) && name == container.count().into() => {
            planner.insert(container, Parent::Root, container.count(), next).map(drop)
        }
        _ => Err(missing),
    }
}

fn code_of(kind: PlainErrorKind) -> Code {
    match kind {
        PlainErrorKind::OutOfRange | PlainErrorKind::Missing => Code::OutOfRange,
        PlainErrorKind::TooLarge => Code::TooLarge,
        PlainErrorKind::Schema | PlainErrorKind::OtherType => Code::Schema,
        _ => Code::BadValue,
    }
}

/// Removes a key of a map, or without one all keys. Data of other types stays.
///
/// With `is_replaced`, the key is about to get a new value, and the report will have only what differs from the old one.
#[wasm_bindgen]
pub fn remove_keys(doc: u32, handle: u32, key: &[u8], is_replaced: u32) -> f64 {
    changed(with_draft(doc, |doc| {
        if is_replaced != 0 && doc.reports_contents() {
            let mut path = doc.handles.path(handle)?;
            path.push(Step::Key(doc.stored_as(handle, key)?));
            doc.batch.enter_all_of(&path);
        }

        let map = doc.view(handle)?;
        let steps = if key.is_empty() { map.steps() } else { vec![Step::Key(doc.stored_as(handle, key)?)] };
        let shown: Vec<_> =
            steps.into_iter().filter_map(|step| Some((map.below(&step)?.shape.kind()?, step.into_value()))).collect();
        shown
            .iter()
            .try_fold(false, |changed, (kind, key)| Ok(doc.edit(handle, &Op::RemoveKind(key, *kind))? | changed))
    }))
}

/// The fields of a struct that also hold data of another type, as far as so many samples show.
#[wasm_bindgen]
pub fn other_types(doc: u32, handle: u32, samples: u32) -> Vec<u8> {
    with_view(doc, handle, &mut |view, out| {
        for (name, kind) in view.fields_of_other_types(samples as usize) {
            out.u8(kind as u8);
            out.bytes(name.as_bytes());
        }
        Ok(())
    })
}

/// For two texts, the splices between them. For two lists, where each item of the second was in the first. For one list of
/// numbers, which are in a longest rising row.
#[wasm_bindgen]
pub fn compare(data: &[u8]) -> Vec<u8> {
    bytes(|out| {
        let mut from = In::new(data);
        match (from.data(0)?, from.data(0)?) {
            (Snapshot::Scalar(Value::Text(old)), Snapshot::Scalar(Value::Text(new))) => {
                out.splices(&plain::splices_between(&old, &new))
            }
            (Snapshot::List(old, _), Snapshot::List(new, _)) => {
                for was in internal::sources(&old, &new) {
                    out.index(was);
                }
            }
            (Snapshot::List(numbers, _), _) => {
                let number = |it: &Snapshot| {
                    if let Snapshot::Scalar(Value::Int(int)) = it { (*int).try_into().ok() } else { None }
                };
                for stays in internal::rising(&numbers.iter().map(number).collect::<Vec<_>>()) {
                    out.u8(stays.into());
                }
            }
            _ => return Err(Code::BadValue),
        }
        Ok(())
    })
}

type Answer<'f> = dyn FnMut(View<'_>, &mut Out) -> Result<(), Code> + 'f;

fn with_view(doc: u32, handle: u32, answer: &mut Answer<'_>) -> Vec<u8> {
    bytes(|out| with_draft(doc, |doc| answer(doc.view(handle)?, out)))
}

impl Doc {
    pub(crate) fn view(&self, handle: u32) -> Result<View<'_>, Code> {
        self.view_at(&self.handles.path(handle)?)
    }

    pub(crate) fn view_at(&self, path: &[Step]) -> Result<View<'_>, Code> {
        descend(View::new(&self.shape, Stored::Record(self.data())), path).ok_or(Code::Schema)
    }
}
