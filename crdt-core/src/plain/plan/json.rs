//! The values of JSON. Objects and arrays that stay are planned as maps and lists are.

use alloc::vec::Vec;

use super::leaves::{TOO_LARGE, weight_of};
use super::{OTHER_TYPE, Planned, Planner};
use crate::codec::{DEPTH_MAX, VALUE_BYTES_MAX};
use crate::data::snapshot::ABSENT;
use crate::plain::PlainErrorKind::{BadValue, OtherType, TooDeep, TooLarge};
use crate::plain::{Op, Snapshot, Type, View};
use crate::types::json::array::PACKED_MAX;
use crate::types::json::shown::{PIECE_BYTES, STRING_BYTES_MAX};
use crate::{Kind, Parent, Step, Value};

pub(super) fn container_of(data: &Snapshot) -> Option<Kind> {
    match data {
        Snapshot::Map(_) => Some(Kind::OrMap),
        Snapshot::List(..) => Some(Kind::List),
        _ => None,
    }
}

impl Planner {
    pub(super) fn json(
        &mut self,
        now: View<'_>,
        step: Step,
        there: Option<View<'_>>,
        base: &Snapshot,
        next: &Snapshot,
    ) -> Planned {
        let kind = container_of(next);
        let stays = container_of(base) == container_of(next);
        match (kind, there.filter(|there| there.kind() == kind)) {
            _ if self.is_unchanged(base, next) => Ok(()),
            // So JSON shows a large integer.
            #[cfg(feature = "json")]
            (Some(_), _) if matches!(base, Snapshot::Scalar(Value::Int(_))) && base.to_json() == next.to_json() => {
                Ok(())
            }
            (None, Some(scalar)) if scalar.read() == *next => Ok(()),
            (Some(_), Some(container)) if stays => self.enter(step, container, base, next),
            (Some(Kind::OrMap), Some(object)) => self.enter(step, object, &ABSENT, next),
            (Some(_), Some(array)) => self.overwrite(now, step, array, next),
            // Somebody has removed or replaced the container that this edits.
            (Some(_), None) if stays => self.push(now, Op::Dropped(step, next.to_value())),
            (Some(kind), None) if now.container().is_some_and(|around| around.has_other_type(&step, kind)) => {
                Err(OtherType.because(OTHER_TYPE))
            }
            _ => {
                self.note_put(now, &step, base);
                self.put(now, step, next)
            }
        }
    }

    fn put(&mut self, now: View<'_>, step: Step, next: &Snapshot) -> Planned {
        if let Step::Key(key) = &step
            && self.add_json_key_row(now, key, next)
        {
            return Ok(());
        }

        match self.json_value(now, &step, next)? {
            // Each item of a long array is an insertion, with a timestamp of its own.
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

    /// A new value for a place in an object or array.
    pub(super) fn json_value(&self, now: View<'_>, step: &Step, data: &Snapshot) -> Planned<Value> {
        self.check_json(now, step, data)?;
        Ok(data.to_value())
    }

    /// Validates such a value.
    pub(super) fn check_json(&self, now: View<'_>, step: &Step, data: &Snapshot) -> Planned {
        check_in(now, self.weight() + weight_of(step), data)
    }
}

/// Validates a new value in an object or array. `weight` is that of the keys that lead to the value.
pub(super) fn check_in(now: View<'_>, weight: usize, data: &Snapshot) -> Planned {
    let for_id = usize::from(now.shape.of == Type::WholeJson && container_of(data).is_some());
    check(data, now.levels + now.container().map_or(0, |around| around.levels) + for_id, weight)
}

fn check(data: &Snapshot, levels: usize, weight: usize) -> Planned {
    /// Room for the places of the items on the way.
    const PLACES_WEIGHT: usize = 8 << 10;
    let (inside, own) = match data {
        Snapshot::Scalar(Value::Text(text)) if text.len() > STRING_BYTES_MAX => (2, PIECE_BYTES),
        Snapshot::Scalar(Value::Text(text)) => (0, text.len()),
        _ => (usize::from(container_of(data).is_some()), 0),
    };
    match data {
        _ if levels + inside >= DEPTH_MAX => Err(TooDeep.because("nested too deep")),
        _ if weight + own + PLACES_WEIGHT > VALUE_BYTES_MAX => Err(TooLarge.because(TOO_LARGE)),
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
