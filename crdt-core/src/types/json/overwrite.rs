//! Finds the edits of JSON that only overwrite one register. `write.rs` makes all others.

use alloc::vec::Vec;

use super::array::packed_index;
use super::shown::Shown;
use super::sweep::remains_in;
use crate::Value;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::state::patch::Sweep;
use crate::types::record::{DocumentMap, Slot};
use crate::types::view::item;

/// A string, a number, a boolean or null in JSON.
#[derive(Debug)]
#[non_exhaustive]
pub struct JsonScalar<'j> {
    /// The dot of its write.
    pub dot: Dot,
    /// What a reader sees.
    pub value: &'j Value,
    /// The keys and items that lead to it.
    pub path: Path,
}

impl DocumentMap {
    /// Finds the scalar at some keys and indexes of this JSON, if writing a short one there under the dot `next` would do no more than
    /// [overwrite](crate::Edit::overwrite) it.
    #[doc(hidden)]
    #[must_use]
    pub fn json_scalar(&self, is_whole: bool, names: &[Value], next: Dot) -> Option<JsonScalar<'_>> {
        let mut shown = Shown::root(Some(self), is_whole);
        let mut path = Path::with_capacity(names.len());
        let mut remains = Vec::new();
        let mut found = None;
        for name in names {
            // A write also sweeps the containers on its way.
            let (Shown::Object(around) | Shown::Array(around)) = shown else { return None };
            remains_in(around, Sweep::Nested, next.counter(), &mut remains);

            let step = match (shown, name) {
                (Shown::Object(_), Value::Text(_)) => Step::Key(name.clone()),
                (Shown::Array(_), Value::Int(index)) => item(around.id(usize::try_from(*index).ok()?)?),
                _ => return None,
            };
            let packed_key;
            let slot = match &step {
                Step::Item { id, .. } => match packed_index(*id) {
                    Some(index) => {
                        packed_key = Value::from(index);
                        Slot::under(around.map, &packed_key)
                    }
                    None => Slot::Item(around.list?.data_of(*id)?),
                },
                Step::Key(key) => Slot::under(around.map, key),
                _ => return None,
            };

            // An undo step has to know the tags that have lost.
            if slot.register().is_some_and(|register| register.only_write().is_none()) {
                return None;
            }

            // What an earlier container has left beside a scalar goes with that.
            shown = shown.below(&step)?;
            if matches!(shown, Shown::Scalar(_)) && slot.map().is_none() && slot.list().is_none() {
                found = slot.get(Kind::LwwRegister)?.overwritable();
            }
            path.push(step);
        }

        if !remains.is_empty() {
            return None;
        }
        found.map(|(dot, value)| JsonScalar { dot, value, path })
    }
}
