//! Plans the values of JSON, whose kind can change with each write.
//!
//! The rule: an object or an array that stays one is edited in place, as a map or a list is, so concurrent edits in it
//! survive. Any other value is replaced by one write. A tuple that keeps its length gets all its numbers in one write.
//!
//! ```text
//! base   { a: { x: 1 }, b: [1] }
//! next   { a: { x: 2 }, b: "none" }
//! plan   put 2 at a.x, put "none" at b
//! ```
//!
//! A new value is validated here against the limits of depth and size. The keys on its path count for the size, as they
//! are written with each value below them.

use alloc::vec::Vec;

use super::leaves::{TOO_LARGE, key_weight};
use super::{OTHER_TYPE, Planned, Planner};
use crate::codec::{DEPTH_MAX, Kind, VALUE_BYTES_MAX};
use crate::data::change::Step;
use crate::data::parent::Parent;
use crate::data::snapshot::ABSENT;
use crate::plain::PlainErrorKind::{BadValue, OtherType, TooDeep, TooLarge};
use crate::plain::{Snapshot, Type};
use crate::state::patch::Op;
use crate::types::json::array::PACKED_MAX;
use crate::types::json::shown::{PIECE_BYTES, STRING_BYTES_MAX};
use crate::types::json::tuple::numbers_of;
use crate::types::view::View;
use crate::{ReplicaId, Value};

/// Returns the kind that stores this data in JSON: a map for an object, a list for an array, and `None` for a scalar.
pub(super) fn container_kind(data: &Snapshot) -> Option<Kind> {
    match data {
        Snapshot::Map(_) => Some(Kind::OrMap),
        Snapshot::List(..) => Some(Kind::List),
        _ => None,
    }
}

impl Planner {
    /// Plans the value that `step` leads to in the object or array `now`. `there` is the stored value, if one shows.
    pub(super) fn plan_json(
        &mut self,
        now: View<'_>,
        step: Step,
        there: Option<View<'_>>,
        base: &Snapshot,
        next: &Snapshot,
    ) -> Planned {
        let kind = container_kind(next);
        let keeps_kind = container_kind(base) == container_kind(next);

        // The stored value counts here only if it has the kind of the data.
        match (kind, there.filter(|there| there.kind() == kind)) {
            _ if self.is_unchanged(base, next) => Ok(()),
            // JSON shows a large integer as `{"$int": …}`. Data that hands this object back has not changed it.
            #[cfg(feature = "json")]
            (Some(_), _) if matches!(base, Snapshot::Scalar(Value::Int(_))) && base.to_json() == next.to_json() => {
                Ok(())
            }
            (None, Some(scalar)) if scalar.read() == *next => Ok(()),
            (Some(_), Some(container)) if keeps_kind => self.descend(step, container, base, next),
            // Both sides have put an object here. They share it, so the keys of the other side stay.
            (Some(Kind::OrMap), Some(object)) => self.descend(step, object, &ABSENT, next),
            // Both sides have put an array here. The caller's items replace the others.
            (Some(_), Some(array)) => self.overwrite(now, step, array, next),
            // Somebody has removed or replaced the container that the caller has edited. That wins, and is reported.
            (Some(_), None) if keeps_kind => self.push(now, Op::Dropped(step, next.to_value())),
            // A new container must not mix with the data that an earlier schema has stored under the same key.
            (Some(kind), None) if now.container().is_some_and(|around| around.has_other_type(&step, kind)) => {
                Err(OtherType.because(OTHER_TYPE))
            }
            _ => {
                // If others have edited this value since the base, the save of a form reports that it overwrites them.
                self.note_loss_by_put(now, &step, base);
                self.put(now, step, next)
            }
        }
    }

    /// Returns whether tuples are written as one value. Seeds and migrations write them as other arrays, because their
    /// writer's id is a hash of their bytes, on which all releases have to agree.
    pub(super) fn has_tuples(&self) -> bool {
        !self.writer.is_some_and(ReplicaId::is_derived)
    }

    /// Returns the numbers of `next`, if it, the base and the stored array are tuples of one length. Any other change
    /// of an array is planned item by item, so that insertions and removals merge.
    pub(super) fn rewritten_tuple(&self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Option<Vec<Value>> {
        if !now.shape.is_json() || !self.has_tuples() {
            return None;
        }

        let numbers = numbers_of(next)?;
        let is_alike = |data: &Snapshot| numbers_of(data).is_some_and(|other| other.len() == numbers.len());
        (is_alike(base) && now.count() == numbers.len() && is_alike(&now.read())).then_some(numbers)
    }

    /// Plans to write all numbers of the tuple `now`, also those that have not changed.
    pub(super) fn plan_tuple(&mut self, now: View<'_>, base: &Snapshot, numbers: Vec<Value>) -> Planned {
        let stored = numbers_of(&now.read());
        if stored.as_ref() == Some(&numbers) {
            return Ok(());
        }

        if stored != numbers_of(base) {
            self.note_loss_of_tuple(now, base);
        }
        self.push(now, Op::Tuple(numbers))
    }

    /// Replaces the value that `step` leads to with new data.
    fn put(&mut self, now: View<'_>, step: Step, next: &Snapshot) -> Planned {
        // A key under which nothing is stored can be a *row*, which shares one compact edit with its neighbours.
        if let Step::Key(key) = &step
            && self.add_json_key_row(now, key, next)
        {
            return Ok(());
        }

        match self.json_value(now, &step, next)? {
            // An array of more than `PACKED_MAX` items is created empty. Each item is then an insertion, with a
            // timestamp of its own. Its deltas can then be sent and freed on the way, which halves the peak of memory.
            Value::List(items) if items.len() > PACKED_MAX => {
                self.push(now, Op::Put(step.clone(), Value::List(Vec::new())))?;
                self.path.push(step);
                for (index, item) in items.into_iter().enumerate() {
                    if !self.add_json_item_row(now, index, &(&item).into()) {
                        self.push(now, Op::Create(Parent::Root, index, item))?;
                    }
                }
                self.path.pop();
                Ok(())
            }
            value => self.push(now, Op::Put(step, value)),
        }
    }

    /// Validates new data for the place that `step` leads to in the object or array `now`, and returns it as a value.
    pub(super) fn json_value(&self, now: View<'_>, step: &Step, data: &Snapshot) -> Planned<Value> {
        self.check_json(now, step, data)?;
        Ok(data.to_value())
    }

    /// Validates new data for the place that `step` leads to in the object or array `now`.
    pub(super) fn check_json(&self, now: View<'_>, step: &Step, data: &Snapshot) -> Planned {
        check_json_in(now, self.path_weight() + key_weight(step), data)
    }
}

/// Validates a new value in the object or array `now`. `weight` is that of the keys that lead to the value.
pub(super) fn check_json_in(now: View<'_>, weight: usize, data: &Snapshot) -> Planned {
    // `WholeJson` may keep the content of a container one level deeper, under the id of that container.
    let levels_for_id = usize::from(now.shape.of == Type::WholeJson && container_kind(data).is_some());
    check(data, now.levels + now.container().map_or(0, |around| around.levels) + levels_for_id, weight)
}

/// Validates that data is JSON, and that each value in it stays within the limits of depth and size. `levels` and
/// `weight` are those of the path to the data.
fn check(data: &Snapshot, levels: usize, weight: usize) -> Planned {
    /// The bytes reserved for the positions of the array items on the path, which are written with a value too.
    const PLACES_WEIGHT: usize = 8 << 10;

    // A long string is stored in pieces, two levels down, and only one piece has to fit the limit of size.
    let (own_levels, own_weight) = match data {
        Snapshot::Scalar(Value::Text(text)) if text.len() > STRING_BYTES_MAX => (2, PIECE_BYTES),
        Snapshot::Scalar(Value::Text(text)) => (0, text.len()),
        _ => (usize::from(container_kind(data).is_some()), 0),
    };

    // An item of an array lies two levels down, in the list and in the item. The value of a key lies one level down.
    match data {
        _ if levels + own_levels >= DEPTH_MAX => Err(TooDeep.because("nested too deep")),
        _ if weight + own_weight + PLACES_WEIGHT > VALUE_BYTES_MAX => Err(TooLarge.because(TOO_LARGE)),
        Snapshot::List(items, _) => (items.iter().enumerate())
            .try_for_each(|(index, item)| check(item, levels + 2, weight).map_err(|error| error.under(index.into()))),
        Snapshot::Map(entries) => entries.iter().try_for_each(|(key, data)| {
            let Value::Text(name) = key else { return Err(BadValue.because("the keys of JSON are strings")) };
            check(data, levels + 1, weight + name.len()).map_err(|error| error.under(key.clone()))
        }),
        Snapshot::Scalar(Value::Bytes(_)) => Err(BadValue.because("expected JSON, not bytes")),
        _ => Ok(()),
    }
}
