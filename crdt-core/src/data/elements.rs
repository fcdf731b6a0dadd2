//! The Rust type that a shape demands of values and keys.
//!
//! One value can have several *spellings*: a web page writes `12` where a Rust field of floats writes `12.0`. Plain
//! data is converted to the spelling of the Rust type before it is compared or written.

use core::any::TypeId;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::snapshot::Snapshot;
use crate::Value;
use crate::codec::Kind;
use crate::value::Element;
use crate::value::convert::element;

/// The Rust type of some values or keys, as a function that converts a value to its spelling, or returns `None` if it
/// does not fit. Without a function, every value fits as it is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Elements(Option<fn(&Value) -> Option<Value>>);

impl Elements {
    pub(crate) const ANY: Self = Self(None);

    /// Returns the conversion for the element type `T`.
    pub(crate) fn of<T: Element>() -> Self {
        // `Value` holds anything. `&'static str` is exempt, as no value converts to it and all would be refused.
        let is_any = [TypeId::of::<Value>(), TypeId::of::<&str>()].contains(&TypeId::of::<T>());
        if is_any { Self::ANY } else { Self(Some(spelled_as::<T>)) }
    }

    /// Wraps a conversion for a type that is no [`Element`].
    #[cfg(feature = "serde")]
    pub(crate) fn by(convert: fn(&Value) -> Option<Value>) -> Self {
        Self(Some(convert))
    }

    /// Returns whether every value fits as it is. That is always so in the small build, as a web page has no Rust
    /// types.
    pub(crate) fn is_any(self) -> bool {
        cfg!(crdt_small) || self.0.is_none()
    }

    /// Returns whether a value fits the type.
    pub(crate) fn takes(self, value: &Value) -> bool {
        self.is_any() || self.convert(value).is_some()
    }

    /// Returns a value in the spelling of the type, or `None` if it does not fit.
    pub(crate) fn convert(self, value: &Value) -> Option<Cow<'_, Value>> {
        match self.0 {
            Some(convert) if !self.is_any() => convert(value).map(Cow::Owned),
            _ => Some(Cow::Borrowed(value)),
        }
    }

    /// Returns the data of one value in the spelling of the type. Data that is absent or does not fit stays as it is.
    pub(crate) fn spelled(self, data: &Snapshot) -> Cow<'_, Snapshot> {
        if self.is_any() || data.is_absent() {
            return Cow::Borrowed(data);
        }
        self.convert(&data.to_value()).map_or(Cow::Borrowed(data), |value| Cow::Owned((&*value).into()))
    }

    /// Converts all data of a register or a set, as [`spelled`](Self::spelled) does. A list stands for several values,
    /// except in a last-writer register, where it is the one value.
    pub(crate) fn spelled_in(self, kind: Kind, data: &Snapshot) -> Cow<'_, Snapshot> {
        match data {
            Snapshot::List(items, _) if kind != Kind::LwwRegister && !self.is_any() => Cow::Owned(Snapshot::List(
                items.iter().map(|item| self.spelled(item).into_owned()).collect(),
                Vec::new(),
            )),
            _ => self.spelled(data),
        }
    }
}

/// Converts a value to the spelling of `T`. One that would not read back in that spelling does not fit.
fn spelled_as<T: Element>(value: &Value) -> Option<Value> {
    let element = element::<T>(value)?;
    element.check_readable(true).ok()?;
    Some(element.to_value())
}
