//! The short path for an *overwrite*: a write to a register that has a value.
//!
//! JavaScript notes its overwrites itself, so a summary can stand in for their changes in the report of a
//! [batch](crate::batch).
//!
//! An overwrite waits until another call looks at the document. Then all that have waited are applied as one edit. It
//! waits only if it is too small and too shallow to be refused later. It leaves a short description, of which the undo
//! entry and the report are made.
//!
//! ```text
//! summary := ids bytes · values bytes · u32 n · n × run      of the overwrites that have changed something, in order
//! ids     := the id of each item on the way to a scalar of JSON
//! values  := the old and the new value of each other register
//! run     := position u32 · turn u32 · count u32      so many of these registers were written before that change of the report
//! ```

use core::ops::Range;

use crdt_sync::crdt_core::changes::{Change, Observed, Path, Step};
use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::codec::{Decoder, Ids};
use crdt_sync::crdt_core::internal::{COUNTER_MAX, JsonScalar, Overwrite, Report};
use crdt_sync::crdt_core::values::Element as _;
use crdt_sync::crdt_core::{Node, Timestamp, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::batch::{BatchReport, Removes, Section, Turn};
use crate::change;
use crate::code::Code;
use crate::convert::{self, Out};
use crate::edit::Op;
use crate::replica::{Doc, EditMode};
use crate::seam::{number, with_overwrites};
use crate::tables::Overwritten;

/// An entry may have 64 levels. A step from the root takes at most three of them.
const LEVELS_MAX: usize = 56;
const LEVELS_PER_STEP: usize = 3;
/// An entry may take 512 KiB. These limits leave room for the places of list items on its way.
const WAY_BYTES_MAX: usize = 16 << 10;
const VALUE_BYTES_MAX: usize = 448 << 10;
/// The most overwrites in one edit.
const WAITING_MAX: usize = 1_024;

/// The overwrites of a batch that its [report](crate::batch::Batch) does not have.
#[derive(Default)]
pub(crate) struct Overwrites {
    /// The overwrites that were applied to the replica.
    made: Vec<Overwrite>,
    /// The overwrites that were accepted but not applied yet.
    waiting: Vec<Waiting>,
    /// The dots that the waiting ones will retire.
    to_retire: DotSet,
    /// The places of those that are made, and then of those that wait.
    targets: Vec<Target>,
    /// The ways of all targets, one after the other.
    ways: Vec<u8>,
    /// The number of applied overwrites whose paths the batch has entered.
    entered: usize,
    /// Whether a summary would be wrong: the report has some of them, or the batch has written one of their registers before.
    needs_report: bool,
}

/// An overwrite that is not applied yet. It replaces the write with the dot `old`.
struct Waiting {
    old: Dot,
    stamp: Timestamp,
    value: Value,
}

/// The location of an overwritten register, which is turned into a path only if a report needs it.
struct Target {
    turn: Turn,
    handle: u32,
    /// Which bytes of the ways lead on from there.
    way: Range<usize>,
    /// The rest of the path, if the way ends at a field of JSON.
    in_json: Path,
}

/// The current write of a register, which an overwrite can replace.
struct Found {
    dot: Dot,
    /// Whether the overwrite needs a timestamp.
    has_time: bool,
    /// Whether the register has the new value already.
    is_equal: bool,
    /// Whether it lies under a key that has marks.
    has_marks: bool,
    in_json: Path,
}

/// Writes the register at the end of a way. Without bytes, the value is `float`.
#[wasm_bindgen]
pub fn write_at(doc: u32, handle: u32, way: &[u8], value: &[u8], float: f64) -> f64 {
    answer(with_overwrites(doc, |doc| {
        let value = if value.is_empty() { convert::number(float)? } else { convert::value(value)? };
        doc.write_at(handle, way, value)
    }))
}

/// Overwrites a scalar in the field of JSON at the end of a way. `data` has the keys and indexes, and then the new scalar.
///
/// If it answers `No`, it has written nothing, and the edit has to be planned.
#[wasm_bindgen]
pub fn overwrite_json(doc: u32, handle: u32, way: &[u8], is_whole: u32, data: &[u8]) -> f64 {
    answer(with_overwrites(doc, |doc| doc.overwrite_json(handle, way, is_whole != 0, data)))
}

/// Encodes the result of an overwrite for JavaScript: the number of an [`Overwritten`], or the negated code of a
/// refusal.
fn answer(done: Result<Overwritten, Code>) -> f64 {
    number(done.map(|done| f64::from(done as u8)))
}

/// Returns whether a value that lies `steps` steps from the root is certainly within the limits of an entry on depth
/// and size.
fn fits(value: &Value, steps: usize) -> bool {
    // `weigh` estimates the bytes of the value, and gives `None` if it nests deeper than the levels that are left.
    let levels = LEVELS_MAX.checked_sub(LEVELS_PER_STEP * steps);
    levels.and_then(|levels| value.weigh(levels)).is_some_and(|bytes| bytes <= VALUE_BYTES_MAX)
}

/// Returns whether a value is `[]` or `{}`.
fn is_empty_container(value: &Value) -> bool {
    matches!(value, Value::List(items) if items.is_empty())
        || matches!(value, Value::Record(fields) if fields.is_empty())
}

/// Decodes values until the bytes end.
fn read_values(bytes: &[u8]) -> Result<Vec<Value>, Code> {
    let no_ids = Ids::default();
    let mut from = Decoder::new(bytes, &no_ids);
    let mut values = Vec::new();
    while from.remaining() > 0 {
        values.push(from.value()?);
    }
    Ok(values)
}

impl Doc {
    /// Writes a register at the end of a way. It queues an overwrite if it can. Otherwise it makes an ordinary edit,
    /// and returns [`Overwritten::No`].
    fn write_at(&mut self, handle: u32, way: &[u8], value: Value) -> Result<Overwritten, Code> {
        let found = self.find_write(way, &|doc, _| {
            let register = doc.reach(handle, way).filter(|register| fits(&value, register.depth))?;
            // This is `None` unless the register has exactly one write, without concurrent ones.
            let (dot, old) = register.node.overwritable()?;
            let has_time = matches!(register.node, Node::LwwRegister(_));
            let is_equal = *old == value;

            // In JSON, writing `{}` or `[]` starts a new container, even over an equal value. Listeners must hear of
            // that, so it takes an ordinary edit.
            if is_equal && is_empty_container(old) {
                return None;
            }
            Some(Found { dot, has_time, is_equal, has_marks: register.has_marks, in_json: Path::new() })
        });
        if let Some(found) = found {
            let done = if found.is_equal { Overwritten::Unchanged } else { Overwritten::Changed };
            self.add_overwrite(handle, way, found, value);
            return Ok(done);
        }

        self.make_overwrites();
        let handle = self.pass_way(handle, way)?;
        self.write(handle, &value)?;
        Ok(Overwritten::No)
    }

    /// Writes a register in an ordinary edit, and returns whether that changed anything.
    pub(crate) fn write(&mut self, handle: u32, value: &Value) -> Result<bool, Code> {
        let stamp = self.stamp(handle)?;
        self.edit(handle, &Op::Write(value, stamp))
    }

    /// Queues the overwrite of an existing scalar in a field of JSON. `data` has the keys and indexes that lead to it,
    /// and then the new value. Returns [`Overwritten::No`], and writes nothing, if the short path does not apply.
    fn overwrite_json(&mut self, handle: u32, way: &[u8], is_whole: bool, data: &[u8]) -> Result<Overwritten, Code> {
        let mut names = read_values(data)?;
        let is_scalar = |value: &Value| !matches!(value, Value::List(_) | Value::Record(_) | Value::Bytes(_));
        let is_short = data.len() <= WAY_BYTES_MAX;
        let Some(value) = names.pop().filter(|value| is_short && is_scalar(value)) else { return Ok(Overwritten::No) };

        let found = self.find_write(way, &|doc, next| {
            let field = doc.reach(handle, way).filter(|field| fits(&value, field.depth + names.len()))?;
            let Node::OrMap(root) = field.node else { return None };
            let JsonScalar { dot, value: old, path, .. } = root.json_scalar(is_whole, &names, next)?;
            Some(Found { dot, has_time: true, is_equal: *old == value, has_marks: field.has_marks, in_json: path })
        });
        Ok(match found {
            None => Overwritten::No,
            // JSON writes only what differs.
            Some(Found { is_equal: true, .. }) => Overwritten::Unchanged,
            Some(found) => {
                self.add_overwrite(handle, way, found, value);
                Overwritten::Changed
            }
        })
    }

    /// Finds the write that a new value replaces, or returns `None` if that overwrite cannot wait. `find` does the
    /// lookup, and gets the dot that the overwrite will take.
    fn find_write(&mut self, way: &[u8], find: &dyn Fn(&Self, Dot) -> Option<Found>) -> Option<Found> {
        if way.len() > WAY_BYTES_MAX {
            return None;
        }
        loop {
            let found = find(self, self.next_overwrite()?)?;
            if !self.overwrites.to_retire.contains(found.dot) && self.overwrites.waiting.len() < WAITING_MAX {
                return Some(found);
            }

            // The queue is full, or already replaces this write. Apply it, and look again.
            self.make_overwrites();
        }
    }

    /// Returns the dot that the next overwrite will take, or `None` if the replica might refuse the edit. It might
    /// during the draft of a commit, after its store has failed, when a new batch finds too many own writes
    /// unconfirmed, or when its counters run out.
    fn next_overwrite(&self) -> Option<Dot> {
        let last = self.replica.last_issued();
        let waiting = self.overwrites.waiting.len() as u64;

        // If some wait, the checks have passed for the first of them, and no other call has changed the document since.
        // `trial` is the draft, `ticket` fails if the replica takes no edits, and `before` is set in an open batch. The
        // counter must not lag behind the own dots in the state, and must have room for a full queue.
        let is_certain = waiting > 0
            || self.trial.is_none()
                && self.replica.ticket().is_ok()
                && (self.before.is_some() || !self.is_window_full())
                && (self.own_last()..COUNTER_MAX - WAITING_MAX as u64).contains(&last);
        if is_certain { Dot::new(self.replica.id(), last + waiting + 1) } else { None }
    }

    /// Queues an overwrite of the write that was `found`, and begins the batch if this is its first edit.
    fn add_overwrite(&mut self, handle: u32, way: &[u8], found: Found, value: Value) {
        // `before` is the own counter at which the batch has begun.
        let before = self.before.unwrap_or_else(|| self.own_last());
        self.before = Some(before);
        self.are_marks_due |= found.has_marks;
        let stamp = self.take_stamps(found.has_time.into());

        // If the replaced write is an own one above that counter, this batch has made it. A summary cannot combine two
        // writes to one register.
        let overwrites = &mut self.overwrites;
        overwrites.needs_report |= found.dot.counter() > before && found.dot.replica() == self.replica.id();
        overwrites.to_retire.insert(found.dot);
        overwrites.waiting.push(Waiting { old: found.dot, stamp, value });

        let start = overwrites.ways.len();
        overwrites.ways.extend_from_slice(way);
        overwrites.targets.push(Target {
            turn: self.batch.turn(),
            handle,
            way: start..overwrites.ways.len(),
            in_json: found.in_json,
        });

        // The watch for conflicts examines what each edit removes, one edit at a time. So nothing waits while it is on.
        if self.replica.watches_conflicts() {
            self.make_overwrites();
        }
    }

    /// Returns whether a handle leads to a register whose overwrite is not applied yet. A read of any other place can
    /// leave the overwrites waiting.
    pub(crate) fn awaits_overwrite(&self, handle: u32) -> Result<bool, Code> {
        if self.overwrites.waiting.is_empty() {
            return Ok(false);
        }
        let Some(crate::read::Place::Leaf(node)) = self.place(handle)? else { return Ok(false) };
        Ok(node.overwritable().is_some_and(|(dot, _)| self.overwrites.to_retire.contains(dot)))
    }

    /// Makes the overwrites that wait, in one edit.
    #[inline]
    pub(crate) fn make_overwrites(&mut self) {
        if !self.overwrites.waiting.is_empty() {
            self.make_waiting_overwrites();
        }
    }

    /// Applies all waiting overwrites in one edit, and records them for undo. It is the slow half of
    /// [`make_overwrites`](Self::make_overwrites), kept out of line because most calls begin with that.
    #[inline(never)]
    fn make_waiting_overwrites(&mut self) {
        // Both lists are put back, so that their memory serves again.
        let mut made = core::mem::take(&mut self.overwrites.made);
        let mut waiting = core::mem::take(&mut self.overwrites.waiting);
        self.overwrites.to_retire = DotSet::new();

        let made_before = made.len();
        made.reserve(waiting.len());
        let edited = self.try_edit(EditMode::Reported(None), &mut |root, _| {
            for Waiting { old, stamp, value } in waiting.drain(..) {
                made.push(root.overwrite(old, stamp, value).ok_or(Code::Unavailable)?);
            }
            Ok(())
        });
        // Printing the result would link the formatting of all values, floats too, into each page.
        assert!(edited.is_ok(), "an overwrite waits only if nothing can refuse it");

        for overwrite in &made[made_before..] {
            self.note_overwrite(overwrite);
        }
        self.overwrites.made = made;
        self.overwrites.waiting = waiting;
        self.settle();
    }

    /// Adds the applied overwrites to the report of the batch, each at its turn. The caller must have applied all that
    /// were waiting.
    #[inline]
    pub(crate) fn report_overwrites(&mut self) {
        if !self.overwrites.made.is_empty() {
            self.report_made_overwrites();
        }
    }

    /// Converts the applied overwrites into ordinary changes of the batch, and rules out a summary for the rest of it.
    /// It is the slow half of [`report_overwrites`](Self::report_overwrites).
    #[inline(never)]
    fn report_made_overwrites(&mut self) {
        let fresh = Overwrites { needs_report: true, ..Overwrites::default() };
        let Overwrites { made, targets, ways, .. } = core::mem::replace(&mut self.overwrites, fresh);
        // Without an outline, nobody wants a report.
        let Some(outline) = self.outline.clone() else { return };
        for (Overwrite { before: (_, before), after: (_, after), .. }, target) in made.into_iter().zip(targets) {
            let mut path = self.path_of_way(target.handle, &ways[target.way]).expect("the way was followed");
            if !target.in_json.is_empty() {
                path.extend(target.in_json);
                self.batch.add_written_at(target.turn, path);
            } else if before != after {
                let [before, after] = [before, after].map(|value| Observed::Values([value].into()));
                let mut report = Report::default();
                report.changes.push(Change { before, after, ..change::at(path) });
                self.batch.add_at(target.turn, report, Removes::Nothing, &outline);
            }
        }
    }

    /// Tells the batch in which items the overwrites since the last call lie.
    pub(crate) fn enter_overwrites(&mut self) {
        let first = core::mem::replace(&mut self.overwrites.entered, self.overwrites.made.len());
        let Overwrites { made, targets, ways, .. } = &self.overwrites;
        for (_, target) in made[first..].iter().zip(&targets[first..]).filter(|(made, _)| made.changes_value()) {
            let mut path = self.path_of_way(target.handle, &ways[target.way.clone()]).expect("the way was followed");
            path.extend_from_slice(&target.in_json);
            self.batch.enter(&path);
        }
    }

    /// Returns whether a summary can stand in for the changes of the overwrites. `noted` is the number of overwrites
    /// that JavaScript has noted as changing something.
    pub(crate) fn can_summarise_overwrites(&self, noted: usize) -> bool {
        let Overwrites { made, targets, needs_report, .. } = &self.overwrites;

        // The counts can differ if a stack overflow has interrupted JavaScript between a write and its note.
        let is_known = made.iter().filter(|it| it.changes_value()).count() == noted;

        // The changes of JSON are ordered by field, and not by turn. So a summary cannot place overwrites in JSON among
        // other edits of JSON.
        let has_json = targets.iter().any(|target| !target.in_json.is_empty());
        is_known && !needs_report && !(has_json && self.batch.has_json(&self.shape))
    }
}

impl Overwrites {
    pub(crate) fn needs_report(&self) -> bool {
        self.needs_report
    }

    /// Forgets all overwrites, for a rollback to a point at which there were none but those in the report.
    pub(crate) fn discard(&mut self, needs_report: bool) {
        *self = Self { needs_report, ..Self::default() };
    }

    /// Returns whether `dots` may include the dot of an applied overwrite. An edit that retires one has touched the
    /// same register, so the overwrites then need a report.
    pub(crate) fn may_be_among(&self, dots: &DotSet) -> bool {
        // Later overwrites have higher counters of the same replica, so it is enough to compare with the first one's
        // dot.
        self.made.first().is_some_and(|first| dots.last(first.new.replica()) >= first.new.counter())
    }

    /// Encodes the summary of the applied overwrites. `report` has the other edits of the batch, and gives the position
    /// of each run.
    pub(crate) fn summarise(&self, report: &BatchReport, out: &mut Out) {
        let ids = out.later();
        for step in self.targets.iter().flat_map(|target| &target.in_json) {
            if let Step::Item { id, .. } = step {
                out.dot(*id);
            }
        }
        out.set_len(ids);

        // Consecutive registers with the same turn form one run.
        let values = out.later();
        let mut runs = Vec::<(Turn, usize)>::new();
        for (overwrite, target) in self.made.iter().zip(&self.targets) {
            if target.in_json.is_empty() && overwrite.changes_value() {
                out.value(&overwrite.before.1);
                out.value(&overwrite.after.1);
                match runs.last_mut() {
                    Some((turn, count)) if *turn == target.turn => *count += 1,
                    _ => runs.push((target.turn, 1)),
                }
            }
        }
        out.set_len(values);

        out.u32(runs.len());
        for (turn, count) in runs {
            out.u32(report.position(Section::Places, turn));
            out.u32(turn.number());
            out.u32(count);
        }
    }
}
