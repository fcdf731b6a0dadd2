//! Plans the *leaves*, which are the types that hold no others: counters, flags, registers, sets and texts.
//!
//! The rule: counters, sets and texts get the difference between `base` and `next`, so it combines with the edits that
//! others have made to `now`, the stored value. Flags and registers are overwritten.
//!
//! ```text
//!            base   next    now       plan
//! counter    10     12      15        add 2, which gives 17
//! set        {a}    {b}     {a, c}    remove a, add b
//! register   x      y       z         write y
//! ```
//!
//! A save also records two losses: the overwritten `z`, and the 17, which blends two changes and which nobody typed.

use alloc::vec::Vec;

use super::losses::blends_words;
use super::{Planned, Planner, items_of};
use crate::Value;
use crate::codec::{DEPTH_MAX, Kind, VALUE_BYTES_MAX};
use crate::collections::sort::Sort as _;
use crate::data::change::Step;
use crate::data::diff::{merged, splices_between};
use crate::data::matching::{Members, exact_print};
use crate::plain::PlainErrorKind::{BadValue, OutOfRange, Schema, TooDeep, TooLarge};
use crate::plain::Snapshot;
use crate::state::patch::Op;
use crate::types::view::{Stored, View};
use crate::value::Element as _;
use crate::value::convert::integer;

impl Planner {
    /// Plans a rich text whose shape shows it as a string. It parses both strings into blocks, and plans those.
    /// Markdown is the only format that can be assigned.
    #[cfg(feature = "markdown")]
    fn plan_markdown(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        use crate::plain::{Format, Shape};
        let (Some(Format::Markdown), Snapshot::Scalar(Value::Text(base)), Snapshot::Scalar(Value::Text(next))) =
            (now.shape.format, base, next)
        else {
            return Err(BadValue.because("a rich text is written as blocks, or as a string of Markdown"));
        };
        let empty = crate::RichText::default();
        let text = if let Stored::Leaf(crate::Node::RichText(text)) = now.stored { text } else { &empty };
        // Editors name their types of blocks and marks differently. The stored text tells which names to use.
        let [base, next] = text.parsed([base, next])?;
        let shape = Shape { format: None, ..now.shape.clone() };
        self.plan_leaf(View { shape: &shape, ..now }, Kind::RichText, &base.into(), &next.into())
    }

    /// Plans the edit of a leaf of this kind, and records a loss if a save overwrites or blends a later edit.
    pub(super) fn plan_leaf(&mut self, now: View<'_>, kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned {
        // Absent data stands for the empty value of the type. Both versions are converted to the form in which the Rust
        // type stores its values, so that another form of the same value is no change.
        let empty = View { stored: Stored::Empty, ..now }.read();
        let [base, next] = [base, next].map(|data| if data.is_absent() { &empty } else { data });
        let converted = [base, next].map(|data| now.shape.values.spelled_in(kind, data));
        let base = &*converted[0];
        let next = &*converted[1];

        let op = match (kind, base, next) {
            _ if base == next => return Ok(()),
            (Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter, ..) => {
                if self.is_save && integer_of(&now.read()) != integer_of(base) {
                    self.note_loss_by_blend(now, base);
                }
                counter_op(kind, base, next)?
            }
            (Kind::GSet | Kind::OrSet | Kind::RwSet, ..) => return self.plan_set(now, kind, base, next),
            (Kind::Text, Snapshot::Scalar(Value::Text(base_text)), Snapshot::Scalar(Value::Text(next))) => {
                // A text always reads as a string, also where nothing is stored.
                let Snapshot::Scalar(Value::Text(text)) = now.read() else { return Ok(()) };
                // Merge the caller's changes with those that the stored text has had since the base, and edit it into
                // that.
                let merge = merged(base_text, &text, next);
                if self.is_save && merge.is_blend {
                    self.note_loss_by_blend(now, base);
                }
                Op::Splice(splices_between(&text, &merge.text))
            }
            (Kind::Text, ..) => return Err(BadValue.because("expected a string")),
            #[cfg(feature = "markdown")]
            (Kind::RichText, ..) if now.shape.format.is_some() => return self.plan_markdown(now, base, next),
            // The npm package, which sets `knows_absent`, writes its rich texts by itself. The edit only tells it the
            // numbers by which it knows the two versions.
            (Kind::RichText, ..) if self.knows_absent => {
                if self.is_save && blends_words(now, base, next) {
                    self.note_loss_by_blend(now, base);
                }
                let [base, next] =
                    [base, next].map(|it| if let Snapshot::Foreign(number, _) = it { Some(*number) } else { None });
                Op::Foreign(base, next)
            }
            // For the remaining types, there is nothing to write if somebody has made the same change.
            _ if now.read() == *next => return Ok(()),
            #[cfg(not(crdt_small))]
            (Kind::RichText, ..) => return self.plan_blocks(now, base, next),
            (Kind::LwwRegister, _, Snapshot::Absent) => Op::Write(None),
            // Null clears a register whose type has no null.
            (Kind::LwwRegister, _, Snapshot::Scalar(null @ Value::Null)) if !now.shape.values.takes(null) => {
                // A stored value that does not fit the type reads as absent. The caller has not seen it, so it stays.
                if base.is_absent() {
                    return Ok(());
                }
                Op::Write(None)
            }
            (Kind::LwwRegister, ..) => Op::Write(Some(self.checked_value(now, next)?)),
            (Kind::MvRegister, ..) => match items_of(next) {
                Ok([]) => Op::Write(None),
                Ok([value]) => Op::Write(Some(self.checked_value(now, value)?)),
                Ok(siblings) if self.may_write_siblings(next) => return self.write_siblings(now, siblings),
                _ => return Err(BadValue.because("expected [value] or []")),
            },
            // Only the flags are left.
            (_, _, Snapshot::Scalar(Value::Bool(is_set))) => Op::Flag(*is_set),
            _ => return Err(BadValue.because("expected a boolean")),
        };

        if matches!(op, Op::Write(_)) {
            self.note_loss_by_write(now, base);
        }
        self.push(now, op)
    }

    /// Plans a rich text that is given as blocks. The edit holds both versions, and compares them when it is applied.
    #[cfg(not(crdt_small))]
    fn plan_blocks(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        use crate::types::rich_text::blocks::{Parser, plain_blocks};

        // A text that is too large reads as `{ "$tooLarge": true }` instead of a list of blocks.
        let stored = now.read();
        if matches!(stored, Snapshot::Map(_)) {
            return Err(TooLarge.because("the rich text is too large to be read as blocks"));
        }

        // Data may leave out what is empty, or be a string. So only the parsed blocks tell whether it is a change. The
        // base was read from a store, so its parser is more lenient than that of the caller's data.
        let base_blocks = Parser::STORED.blocks(&base.to_value())?;
        let next_blocks = Parser::default().blocks(&next.to_value())?;
        if base_blocks == next_blocks || stored == plain_blocks(&next_blocks).into() {
            return Ok(());
        }

        self.note_loss_by_blocks(now, base, &base_blocks, &next_blocks);
        self.push(now, Op::Blocks([base_blocks, next_blocks]))
    }

    /// Notes the siblings in the base of the place `now`. The caller may hand them back at another place, as in an item
    /// that was changed beyond recognition, or under a renamed key.
    pub(super) fn note_siblings(&mut self, now: View<'_>, base: &Snapshot) {
        // Any list of several values may be a register's. Taking the others too spares a walk by the shape.
        fn add_lists(data: &Snapshot, hashes: &mut Vec<u64>) {
            if let Snapshot::List(items, _) = data {
                if items.len() > 1 {
                    hashes.push(exact_print(data));
                }
                for item in items {
                    add_lists(item, hashes);
                }
            }
            for (_, inner) in data.entries() {
                add_lists(inner, hashes);
            }
        }

        if now.shape.contains(Kind::MvRegister) {
            add_lists(base, &mut self.base_siblings);
            self.base_siblings.order();
        }
    }

    /// Returns true if an `MvRegister` may be given these values. A caller cannot make up a conflict.
    fn may_write_siblings(&self, siblings: &Snapshot) -> bool {
        self.takes_siblings || self.base_siblings.binary_search(&exact_print(siblings)).is_ok()
    }

    /// Replaces the values of an `MvRegister` with several values, which then show as if they were concurrent. The
    /// first write replaces the old values, and the others are added beside it.
    fn write_siblings(&mut self, now: View<'_>, siblings: &[Snapshot]) -> Planned {
        for (nth, sibling) in siblings.iter().enumerate() {
            let value = self.checked_value(now, sibling)?;
            self.push(now, if nth == 0 { Op::Write(Some(value)) } else { Op::Insert(value) })?;
        }
        Ok(())
    }

    /// Removes the elements that the data has dropped from the base, and adds those that it has added. It skips each
    /// change that the stored set has already.
    fn plan_set(&mut self, now: View<'_>, kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned {
        let stored = now.read();
        let base = items_of(base)?;
        let stored = items_of(&stored)?;
        let next = items_of(next)?;
        let [in_base, in_store, in_next] = [base, stored, next].map(Members::new);

        for gone in stored.iter().filter(|element| in_base.has(element) && !in_next.has(element)) {
            if kind == Kind::GSet {
                return Err(BadValue.because("nothing can be removed from a gSet"));
            }
            self.push(now, Op::Remove(Step::Element(gone.to_value())))?;
        }

        let mut added = Vec::new();
        for (index, new) in
            next.iter().enumerate().filter(|(_, element)| !in_base.has(element) && !in_store.has(element))
        {
            added.push(self.checked_value(now, new).map_err(|error| error.under(index.into()))?);
        }

        // The elements are added in sorted order, so that equal data gives equal *seeds*: initial content that appears
        // once, however many replicas add it.
        let mut added: Vec<_> = added.iter().collect();
        added.order();
        added.dedup();
        added.into_iter().try_for_each(|element| self.push(now, Op::Insert(element.clone())))
    }

    /// Converts data to one value of the register, set or map `now`, and validates its size and type.
    pub(super) fn checked_value(&self, now: View<'_>, data: &Snapshot) -> Planned<Value> {
        let value = data.to_value();
        self.check_size(now, &value)?;
        if now.shape.values.takes(&value) {
            Ok(value)
        } else {
            Err(BadValue.because("the value does not fit the type of this field"))
        }
    }

    /// Validates the depth and the size of a key or a value at the current path.
    pub(super) fn check_size(&self, now: View<'_>, value: &Value) -> Planned {
        check_size(now.levels, self.path_weight(), value)
    }

    /// Returns the bytes of the keys on the current path. They count towards the size of each value below, which is
    /// written together with them.
    pub(super) fn path_weight(&self) -> usize {
        self.path.iter().map(key_weight).sum()
    }
}

/// Validates the depth and the size of a key or a value that lies in `levels` containers, below keys that take
/// `keys_weight` bytes.
pub(super) fn check_size(levels: usize, keys_weight: usize, value: &Value) -> Planned {
    // `weigh` estimates the encoded bytes, given how deep the value may nest. The store that holds it takes one level.
    match value.weigh(DEPTH_MAX.saturating_sub(levels + 1)) {
        Some(weight) if weight + keys_weight <= VALUE_BYTES_MAX => Ok(()),
        // Weighing fails for depth or for size. A second try without a limit of depth tells which it was.
        None if value.weigh(usize::MAX).is_some() => Err(TooDeep.because("nested too deep")),
        _ => Err(TooLarge.because(TOO_LARGE)),
    }
}

pub(super) const TOO_LARGE: &str = "too large: with its keys, the value takes more than 512 KiB";

/// Returns the bytes that a step adds to each value below it. Only keys that are strings are counted.
pub(super) fn key_weight(step: &Step) -> usize {
    if let Step::Key(Value::Text(key)) = step { key.len() } else { 0 }
}

/// Returns the data as an integer, which it also is if it is a whole float such as `2.0`.
pub(super) fn integer_of(data: &Snapshot) -> Option<i128> {
    if let Snapshot::Scalar(value) = data { integer(value) } else { None }
}

/// Returns the edit that adds the difference between `base` and `next` to a counter of this kind.
fn counter_op(kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned<Op> {
    let (base, next) = integer_of(base).zip(integer_of(next)).ok_or(BadValue.because("expected an integer"))?;
    match (kind, next.saturating_sub(base).try_into()) {
        (Kind::BoundedCounter, _) => Err(Schema.because("a boundedCounter does not change by assignment")),
        (Kind::GCounter, Ok(..0)) => Err(OutOfRange.because("a gCounter only grows")),
        (_, by) => by.map(Op::Add).map_err(|_| OutOfRange.because("a counter changes by at most 63 bits")),
    }
}
