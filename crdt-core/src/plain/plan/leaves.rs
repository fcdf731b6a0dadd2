//! The types that hold no others.

use alloc::vec::Vec;

use super::unseen::blends_words;
use super::{Planned, Planner, items_of};
use crate::codec::{DEPTH_MAX, VALUE_BYTES_MAX};
use crate::collections::sort::Sort as _;
use crate::data::diff::{merged, splices_between};
use crate::data::matching::Members;
use crate::plain::PlainErrorKind::{BadValue, OutOfRange, Schema, TooDeep, TooLarge};
use crate::plain::{Op, Snapshot, Stored, View};
use crate::value::convert::integer;
use crate::{Element as _, Kind, Step, Value};

impl Planner {
    #[cfg(feature = "markdown")]
    fn markdown(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        use crate::plain::{Format, Shape};
        let (Some(Format::Markdown), Snapshot::Scalar(Value::Text(base)), Snapshot::Scalar(Value::Text(next))) =
            (now.shape.format, base, next)
        else {
            return Err(BadValue.because("a rich text is written as blocks, or as a string of Markdown"));
        };
        let empty = crate::RichText::default();
        let text = if let Stored::Leaf(crate::Node::RichText(text)) = now.stored { text } else { &empty };
        let [base, next] = text.parsed([base, next])?;
        let shape = Shape { format: None, ..now.shape.clone() };
        self.leaf(View { shape: &shape, ..now }, Kind::RichText, &base.into(), &next.into())
    }

    pub(super) fn leaf(&mut self, now: View<'_>, kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned {
        let empty = View { stored: Stored::Empty, ..now }.read();
        let [base, next] = [base, next].map(|data| if data.is_absent() { &empty } else { data });
        let spelled = [base, next].map(|data| now.shape.values.spelled_in(kind, data));
        let base = &*spelled[0];
        let next = &*spelled[1];
        let op = match (kind, base, next) {
            _ if base == next => return Ok(()),
            (Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter, ..) => {
                if self.is_save && integer_of(&now.read()) != integer_of(base) {
                    self.note_blend(now, base);
                }
                count(kind, base, next)?
            }
            (Kind::GSet | Kind::OrSet | Kind::RwSet, ..) => return self.elements(now, kind, base, next),
            (Kind::Text, Snapshot::Scalar(Value::Text(base_text)), Snapshot::Scalar(Value::Text(next))) => {
                let Snapshot::Scalar(Value::Text(text)) = now.read() else { return Ok(()) };
                let both = merged(base_text, &text, next);
                if self.is_save && both.is_blend {
                    self.note_blend(now, base);
                }
                Op::Splice(splices_between(&text, &both.text))
            }
            (Kind::Text, ..) => return Err(BadValue.because("expected a string")),
            #[cfg(feature = "markdown")]
            (Kind::RichText, ..) if now.shape.format.is_some() => return self.markdown(now, base, next),
            (Kind::RichText, ..) if self.knows_absent => {
                if self.is_save && blends_words(now, base, next) {
                    self.note_blend(now, base);
                }
                let [base, next] =
                    [base, next].map(|it| if let Snapshot::Foreign(number, _) = it { Some(*number) } else { None });
                Op::Foreign(base, next)
            }
            _ if now.read() == *next => return Ok(()),
            #[cfg(not(crdt_small))]
            (Kind::RichText, ..) => {
                use crate::types::rich_text::blocks::{Parser, plain_blocks};
                let stored = now.read();
                if matches!(stored, Snapshot::Map(_)) {
                    return Err(TooLarge.because("the rich text is too large to be read as blocks"));
                }
                match [Parser::STORED.blocks(&base.to_value())?, Parser::default().blocks(&next.to_value())?] {
                    [base, next] if base == next || stored == plain_blocks(&next).into() => return Ok(()),
                    both => {
                        self.note_blocks(now, base, &both);
                        Op::Blocks(both)
                    }
                }
            }
            (Kind::LwwRegister, _, Snapshot::Absent) => Op::Write(None),
            (Kind::LwwRegister, _, Snapshot::Scalar(null @ Value::Null)) if !now.shape.values.takes(null) => {
                // A value that does not fit stays.
                if base.is_absent() {
                    return Ok(());
                }
                Op::Write(None)
            }
            (Kind::LwwRegister, ..) => Op::Write(Some(self.value(now, next)?)),
            (Kind::MvRegister, ..) => match items_of(next) {
                Ok([]) => Op::Write(None),
                Ok([value]) => Op::Write(Some(self.value(now, value)?)),
                Ok(siblings) if self.takes_siblings => {
                    for (nth, sibling) in siblings.iter().enumerate() {
                        let value = self.value(now, sibling)?;
                        self.push(now, if nth == 0 { Op::Write(Some(value)) } else { Op::Insert(value) })?;
                    }
                    return Ok(());
                }
                _ => return Err(BadValue.because("expected [value] or []")),
            },
            (_, _, Snapshot::Scalar(Value::Bool(is_set))) => Op::Flag(*is_set),
            _ => return Err(BadValue.because("expected a boolean")),
        };

        if matches!(op, Op::Write(_)) {
            self.note_write(now, base);
        }
        self.push(now, op)
    }

    fn elements(&mut self, now: View<'_>, kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned {
        let stored = now.read();
        let base = items_of(base)?;
        let stored = items_of(&stored)?;
        let next = items_of(next)?;
        let [were, are, wanted] = [base, stored, next].map(Members::new);
        for gone in stored.iter().filter(|element| were.has(element) && !wanted.has(element)) {
            if kind == Kind::GSet {
                return Err(BadValue.because("nothing can be removed from a gSet"));
            }
            self.push(now, Op::Remove(Step::Element(gone.to_value())))?;
        }

        let mut added = Vec::new();
        for (index, new) in next.iter().enumerate().filter(|(_, element)| !were.has(element) && !are.has(element)) {
            added.push(self.value(now, new).map_err(|error| error.under(index.into()))?);
        }

        // In one order, so that equal data gives equal seeds.
        let mut added: Vec<_> = added.iter().collect();
        added.order();
        added.dedup();
        added.into_iter().try_for_each(|element| self.push(now, Op::Insert(element.clone())))
    }

    /// Data that a register, a set or a map holds as one value.
    pub(super) fn value(&self, now: View<'_>, data: &Snapshot) -> Planned<Value> {
        let value = data.to_value();
        self.check_size(now, &value)?;
        if now.shape.values.takes(&value) { Ok(value) } else { Err(BadValue.because("the value has another type")) }
    }

    pub(super) fn check_size(&self, now: View<'_>, value: &Value) -> Planned {
        check_size(now.levels, self.weight(), value)
    }

    /// Each value is written with the keys above it.
    pub(super) fn weight(&self) -> usize {
        self.path.iter().map(weight_of).sum()
    }
}

/// Validates a key or a value that lies in so many containers, below keys of this weight.
pub(super) fn check_size(levels: usize, keys_weight: usize, value: &Value) -> Planned {
    match value.weigh(DEPTH_MAX.saturating_sub(levels + 1)) {
        Some(weight) if weight + keys_weight <= VALUE_BYTES_MAX => Ok(()),
        None if value.weigh(usize::MAX).is_some() => Err(TooDeep.because("nested too deep")),
        _ => Err(TooLarge.because(TOO_LARGE)),
    }
}

pub(super) const TOO_LARGE: &str = "too large: with its keys, the value takes more than 512 KiB";

pub(super) fn weight_of(step: &Step) -> usize {
    if let Step::Key(Value::Text(key)) = step { key.len() } else { 0 }
}

pub(super) fn integer_of(data: &Snapshot) -> Option<i128> {
    if let Snapshot::Scalar(value) = data { integer(value) } else { None }
}

fn count(kind: Kind, base: &Snapshot, next: &Snapshot) -> Planned<Op> {
    let (base, next) = integer_of(base).zip(integer_of(next)).ok_or(BadValue.because("expected an integer"))?;
    match (kind, next.saturating_sub(base).try_into()) {
        (Kind::BoundedCounter, _) => Err(Schema.because("a boundedCounter does not change by assignment")),
        (Kind::GCounter, Ok(..0)) => Err(OutOfRange.because("a gCounter only grows")),
        (_, by) => by.map(Op::Add).map_err(|_| OutOfRange.because("a counter changes by at most 63 bits")),
    }
}
