//! A register for any type that has [`Merge`] and serde's traits.

use core::fmt;
use core::marker::PhantomData;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::MvRegister;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Observed, Path};
use crate::data::custom::read::Read;
use crate::data::custom::spell::Spell;
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::{Edit, Merge, Value};

/// Makes a type of your own a field that is stored and synced (feature `serde`). Reading gives the merge of all
/// concurrent writes.
///
/// The type needs [`Merge`], `Serialize` and `Deserialize`, and no other trait. It may hold floats and hash maps.
///
/// ```
/// use std::collections::HashMap;
/// use crdt_core::textbook::*;
///
/// /// The highest temperature of each sensor.
/// #[derive(Default, serde::Serialize, serde::Deserialize)]
/// struct Peaks(HashMap<String, f64>);
///
/// impl Merge for Peaks {
///     fn merge(&mut self, other: Self) -> bool {
///         let mut grew = false;
///         for (sensor, peak) in other.0 {
///             if self.0.get(&sensor).is_none_or(|own| peak > *own) {
///                 self.0.insert(sensor, peak);
///                 grew = true;
///             }
///         }
///         grew
///     }
/// }
///
/// fields! { struct Plant { peaks: Merged<Peaks> } }
///
/// let (mut east, mut west) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<Plant>::new(), Causal::<Plant>::new());
/// let _ = a.edit(&mut east, |plant| plant.peaks().merge(Peaks([("boiler".into(), 91.5)].into())));
/// let (delta, _) = b.edit(&mut west, |plant| plant.peaks().update(|peaks| peaks.0.insert("pump".into(), 40.0)));
/// a.merge(delta);
///
/// let peaks = a.peaks().get().unwrap();
/// assert_eq!((peaks.0["boiler"], peaks.0["pump"]), (91.5, 40.0));
/// ```
///
/// | concurrent | result |
/// |---|---|
/// | merge x ∥ merge y | the merge of x, y and all earlier values |
/// | merge x ∥ clear, or removal of its key | the merge of x and all that its writer had seen |
///
/// **Stored** as an [`MvRegister`] of values, which are encoded like those of a [`Custom`](crate::Custom) type. A write
/// replaces the values that it has seen by their merge. Programs without your type see the list of concurrent values:
/// browsers, a [`Document`](crate::Document), [plain data](crate::plain) and [changes](crate::changes::Change).
///
/// **Changing the type.** Give a new field `#[serde(default)]`. An older program reads the fields that it knows, and never
/// replaces a value that has others. It also keeps a value that it cannot read at all: reads skip that, and
/// [`Causal::mismatches`](crate::Causal::mismatches) reports it.
///
/// **Cost.** A read decodes the concurrent values, at most one for each writer. A write stores and sends the whole value,
/// which may take up to 512 KiB. For large data, put many small values into an [`OrMap`](crate::OrMap).
///
/// **Source.** A multi-value register whose reader joins the siblings, as in Dynamo (DeCandia et al. 2007, section 4.4).
///
/// **Choose** one of the other [types](crate::types) if it has your rule, as its edits send only what is new.
pub struct Merged<T> {
    // Values stay as their writers encoded them. So equal states have equal bytes, whatever order `T` iterates in.
    register: MvRegister<Value>,
    of: PhantomData<fn() -> T>,
}

impl<T: Merge + Serialize + DeserializeOwned + 'static> Merged<T> {
    /// Returns the merge of the concurrent values, or `None` before the first write.
    #[must_use]
    pub fn get(&self) -> Option<T> {
        self.register.values().into_iter().filter_map(decode::<T>).reduce(|mut all, value| {
            all.merge(value);
            all
        })
    }

    /// Returns the dots of the stored values that a write may replace: those that `T` reads without dropping a field.
    /// Other values stay, or an older version of the type would erase the data of a newer one.
    fn replaceable(&self) -> Vec<Dot> {
        let siblings = self.register.siblings();
        // Read the value as `T` and encode it again. A field that `T` does not know is missing then.
        let is_read_whole = |stored: &Value| {
            decode::<T>(stored).is_some_and(|read| field_paths(stored).is_subset(&field_paths(&encode(&read))))
        };
        let all = siblings.dots.iter().zip(&siblings.values);
        all.filter(|(_, stored)| is_read_whole(stored)).map(|(dot, _)| dot).collect()
    }
}

impl<T: Merge + Serialize + DeserializeOwned + 'static> Edit<'_, Merged<T>> {
    /// Returns the present value, with the writes of this edit.
    #[must_use]
    pub fn get(&self) -> Option<T> {
        self.view()?.get()
    }

    /// Merges a value into the present one. Returns false, and writes nothing, if it holds nothing new.
    ///
    /// # Panics
    /// If `T` fails to serialize the result, or to deserialize what it has serialized.
    pub fn merge(&mut self, value: T) -> bool {
        let merged = match self.get() {
            None => encode(&value),
            Some(mut present) => {
                let before = encode(&present);
                let grew = present.merge(value);
                let after = encode(&present);
                // A mistake in the flag of the user's `merge` must not drop a write.
                if !grew && before == after {
                    return false;
                }
                after
            }
        };

        // Fields that `T` writes and does not read are dropped here. Otherwise no later write would replace this one.
        let merged = encode(&T::deserialize(Read(merged)).expect("the type in a `Merged` reads what it writes"));
        let replaced = self.view().map_or_default(Merged::replaceable);
        self.put(merged);
        for dot in replaced {
            self.retire_here(dot);
        }
        true
    }

    /// Calls the closure with a copy of the present value, or with the default, and [merges](Self::merge) that copy.
    /// Returns the closure's result.
    ///
    /// A change that your `merge` would undo has no effect, such as lowering a maximum.
    ///
    /// # Panics
    /// As [`merge`](Self::merge).
    pub fn update<R>(&mut self, f: impl FnOnce(&mut T) -> R) -> R
    where
        T: Default,
    {
        let mut copy = self.get().unwrap_or_default();
        let answer = f(&mut copy);
        self.merge(copy);
        answer
    }

    /// Removes all values that this replica has seen. Returns how many there were. Concurrent writes stay, with all that
    /// they have merged.
    pub fn clear(&mut self) -> usize {
        self.retire_all()
    }
}

/// Converts a value of the user to its stored form. Panics if its `Serialize` fails.
fn encode<T: Serialize>(value: &T) -> Value {
    value.serialize(Spell::default()).expect("the type in a `Merged` can be serialized")
}

/// Converts a stored value to the type of the user, or returns `None` if it does not fit.
pub(crate) fn decode<T: DeserializeOwned>(stored: &Value) -> Option<T> {
    T::deserialize(Read(stored.clone())).ok()
}

/// Collects the names that lead to each field that is not null. Positions in lists do not count, as a hash set has no
/// order. `replaceable` compares these paths to find fields that the user's type drops.
fn field_paths(value: &Value) -> BTreeSet<Vec<&str>> {
    /// Adds the path of each field within `value` to `paths`. `path` leads to `value`.
    fn collect<'v>(value: &'v Value, path: &mut Vec<&'v str>, paths: &mut BTreeSet<Vec<&'v str>>) {
        match value {
            Value::List(items) => {
                for item in items {
                    collect(item, path, paths);
                }
            }
            Value::Record(fields) => {
                for (name, field) in fields.iter().filter(|(_, field)| *field != Value::Null) {
                    path.push(name);
                    paths.insert(path.clone());
                    collect(field, path, paths);
                    path.pop();
                }
            }
            _ => {}
        }
    }

    let mut paths = BTreeSet::new();
    collect(value, &mut Vec::new(), &mut paths);
    paths
}

impl<T: Merge + Serialize + DeserializeOwned + 'static> DotStore for Merged<T> {
    type Entry = Value;
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::MvRegister;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.register.is_bottom()
    }

    fn graft(&mut self, dot: Dot, value: Value) -> SlotId {
        self.register.graft(dot, value)
    }

    fn weigh(value: &Value, levels: usize) -> Option<usize> {
        MvRegister::weigh(value, levels)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        // As in `merge`, fields that `T` writes and does not read are dropped.
        let given = encode(&decode::<T>(&row.element()?)?);
        row.graft(self, encode(&decode::<T>(&given)?), visit);
        Some(())
    }

    fn prune(&mut self, dot: Dot, slot: &SlotId) {
        self.register.prune(dot, slot);
    }

    fn entry(&self, dot: Dot, slot: &SlotId) -> Value {
        self.register.entry(dot, slot)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        self.register.visit(visit);
    }

    fn observe(&self, value: &Value, path: &mut Path) -> Observed {
        self.register.observe(value, path)
    }

    fn undo(value: &mut Value, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        #[cfg(not(crdt_small))]
        if let crate::state::query::Query::Unfit(unfit) = &mut undoing.query
            && decode::<T>(value).is_none()
        {
            unfit.0 = Some(value.clone());
        }
        MvRegister::undo(value, now.map(|it| &it.register), removed.map(|it| &it.register), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        MvRegister::encode_many(&Vec::from_iter(stores.iter().map(|store| &store.register)), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let registers = MvRegister::decode_many(count, from)?;
        Ok(registers.into_iter().map(|register| Self { register, of: PhantomData }).collect())
    }

    fn heap_bytes(&self) -> usize {
        self.register.heap_bytes()
    }
}

impl<T: Merge + Serialize + DeserializeOwned + 'static> Removable for Merged<T> {}

impl<T> Default for Merged<T> {
    fn default() -> Self {
        Self { register: MvRegister::default(), of: PhantomData }
    }
}

impl<T> Clone for Merged<T> {
    fn clone(&self) -> Self {
        Self { register: self.register.clone(), of: PhantomData }
    }
}

/// Compares the concurrent values as they are stored. To compare their merge, compare the results of [`get`](Merged::get).
impl<T> PartialEq for Merged<T> {
    fn eq(&self, other: &Self) -> bool {
        self.register == other.register
    }
}

impl<T> Eq for Merged<T> {}

impl<T> fmt::Debug for Merged<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.register.fmt(f)
    }
}
