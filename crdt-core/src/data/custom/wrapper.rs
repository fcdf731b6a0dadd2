//! Serde types without an order or a hash as elements.

use core::any::type_name;
use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::ops::Deref;

use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::READS_AS_ANOTHER;
use super::read::Read;
use super::spell::{SORTED, Spell};
use crate::Value;
use crate::data::convert_error::ConvertError;
use crate::value::{Element, IntoElement, Unreadable};

/// Lets a register hold any serde type that has `PartialEq` (feature `serde`), such as a struct with a float or a
/// `HashMap`, or a `serde_json::Value`. It dereferences to that type.
///
/// ```
/// use std::collections::HashMap;
/// use crdt_core::textbook::*;
///
/// #[derive(serde::Serialize, serde::Deserialize, PartialEq)]
/// struct Settings {
///     zoom: f64,
///     keys: HashMap<String, String>,
/// }
///
/// let mut settings = MvRegister::<Serde<Settings>>::new();
/// let mut me = Writer::random();
/// let _ = settings.write(&mut me, Settings { zoom: 1.5, keys: HashMap::new() });
///
/// let copy = Causal::<MvRegister<Serde<Settings>>>::decode(&settings.encode())?;
/// assert_eq!(copy.values()[0].zoom, 1.5);
/// # Ok::<(), crdt_core::DecodeError>(())
/// ```
///
/// **Stored** like a [`Custom`](crate::Custom) type, so a page reads it as plain data. Hash maps and hash sets are sorted, so
/// equal values have equal bytes. An edit refuses a value that does not read back as an equal one, such as one with a NaN.
/// Other replicas read `-0.0` as `0.0`. A hash set is not sorted where serde buffers it, as in a flattened enum.
///
/// **Compared** by the stored [`Value`], which stays as its writer has encoded it. So the type may gain a field with
/// `#[serde(default)]`, and an older program passes on the fields that it does not know. But a value that another program
/// has spelled differently, as with `2` for `2.0`, is another element in a set, and another key in a map.
///
/// **Cost.** It holds both your value and the stored one. Clones share them.
///
/// **Choose** `Custom` for a type of your own that can derive `Ord` and `Hash`. That needs no wrapper, and is faster.
pub struct Serde<T>(Arc<Both<T>>);

struct Both<T> {
    typed: T,
    /// After an error of `Serialize`, each edit refuses the element.
    stored: Result<Value, ConvertError>,
}

impl<T> Serde<T> {
    fn stored(&self) -> &Value {
        self.0.stored.as_ref().unwrap_or(&Value::Null)
    }
}

impl<T: Serialize> From<T> for Serde<T> {
    fn from(typed: T) -> Self {
        let stored = typed.serialize(Spell { sorts_hash_sets: true, ..Spell::default() });
        Self(Arc::new(Both { typed, stored }))
    }
}

#[diagnostic::do_not_recommend]
impl<T: Serialize> IntoElement<Serde<T>> for T {
    fn into_element(self) -> Serde<T> {
        self.into()
    }
}

impl<T: Serialize + DeserializeOwned + PartialEq + 'static> Element for Serde<T> {
    const ORDERED_AS_VALUES: bool = true;
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        self.stored().clone()
    }

    fn from_value(value: Value) -> Option<Self> {
        let typed = T::deserialize(Read(value.clone())).ok()?;
        Some(Self(Arc::new(Both { typed, stored: Ok(value) })))
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        self.stored().weigh(levels)
    }

    fn check_readable(&self, _: bool) -> Result<(), Unreadable> {
        let fault = match self.0.stored.clone().and_then(|stored| T::deserialize(Read(stored))) {
            Err(error) => error.to_string(),
            Ok(read) if read != **self => format!("{READS_AS_ANOTHER}, or holds a NaN"),
            Ok(_) => return Ok(()),
        };
        Err(Unreadable { value: self.to_value(), reason: format!("{}: {fault}", type_name::<T>()) })
    }
}

impl<T> Deref for Serde<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.typed
    }
}

impl<T: Serialize + Default> Default for Serde<T> {
    fn default() -> Self {
        T::default().into()
    }
}

impl<T> Clone for Serde<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> PartialEq for Serde<T> {
    fn eq(&self, other: &Self) -> bool {
        self.stored() == other.stored()
    }
}

impl<T> Eq for Serde<T> {}

impl<T> PartialOrd for Serde<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Serde<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.stored().cmp(other.stored())
    }
}

impl<T> Hash for Serde<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.stored().hash(state);
    }
}

/// Prints the stored value, so the type needs no `Debug`.
impl<T> fmt::Debug for Serde<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Serde").field(self.stored()).finish()
    }
}

impl<T: Serialize> Serialize for Serde<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_newtype_struct(SORTED, &**self)
    }
}

impl<'de, T: Serialize + Deserialize<'de>> Deserialize<'de> for Serde<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct CrdtSorted<T>(T);

        CrdtSorted::deserialize(from).map(|CrdtSorted::<T>(typed)| Self::from(typed))
    }
}
