//! The Rust type that a shape demands of values and keys.

use core::any::TypeId;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::snapshot::Snapshot;
use crate::value::convert::element;
use crate::{Element, Kind, Value};

/// The Rust type of some values or keys, as a function that spells a value like it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Elements(Option<fn(&Value) -> Option<Value>>);

impl Elements {
    pub(crate) const ANY: Self = Self(None);

    pub(crate) fn of<T: Element>() -> Self {
        // Nothing decodes as a `&'static str`, but it can be read.
        let is_any = [TypeId::of::<Value>(), TypeId::of::<&str>()].contains(&TypeId::of::<T>());
        if is_any { Self::ANY } else { Self(Some(|value| Some(element::<T>(value)?.to_value()))) }
    }

    #[cfg(feature = "serde")]
    pub(crate) fn by(convert: fn(&Value) -> Option<Value>) -> Self {
        Self(Some(convert))
    }

    /// A page has no Rust types.
    pub(crate) fn is_any(self) -> bool {
        cfg!(crdt_small) || self.0.is_none()
    }

    pub(crate) fn takes(self, value: &Value) -> bool {
        self.is_any() || self.convert(value).is_some()
    }

    pub(crate) fn convert(self, value: &Value) -> Option<Cow<'_, Value>> {
        self.0.filter(|_| !self.is_any()).map_or(Some(Cow::Borrowed(value)), |convert| convert(value).map(Cow::Owned))
    }

    /// One value as the type spells it, if it fits.
    pub(crate) fn spelled(self, data: &Snapshot) -> Cow<'_, Snapshot> {
        if self.is_any() || data.is_absent() {
            return Cow::Borrowed(data);
        }
        self.convert(&data.to_value()).map_or(Cow::Borrowed(data), |value| Cow::Owned((&*value).into()))
    }

    /// The same for all data of a register or a set.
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
