//! The plain maximum and minimum as bytes: those of the value inside.

use alloc::vec::Vec;

use super::{Canonical, DecodeError, DecodeErrorKind, DecodeLimits};
use crate::Value;
use crate::merge::{Max, Min};
use crate::value::Element;

fn read<T: Element>(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<T, DecodeError> {
    let value = Value::read(bytes, limits, checks_spelling)?;
    let given = (checks_spelling && !T::HAS_ONE_SPELLING).then(|| value.clone());
    let element = T::from_value(value).ok_or(DecodeError { at: 0, kind: DecodeErrorKind::OtherType })?;
    if given.is_some_and(|given| given != element.to_value_with_floats_as_text()) {
        return Err(DecodeError { at: 0, kind: DecodeErrorKind::NotCanonical });
    }
    Ok(element)
}

macro_rules! extremes {
    ($($extreme:ident)+) => {$(
        /// Encoded as the [`Value`] inside.
        impl<T: Element> Canonical for $extreme<T> {
            fn encode(&self) -> Vec<u8> {
                self.0.to_value_with_floats_as_text().encode()
            }

            fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
                read(bytes, limits, checks_spelling).map(Self)
            }
        }

        /// Encoded as the [`Value`] inside, or as null.
        impl<T: Element> Canonical for Option<$extreme<T>> {
            fn encode(&self) -> Vec<u8> {
                self.as_ref().map(|extreme| extreme.0.clone()).to_value_with_floats_as_text().encode()
            }

            fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
                Ok(read::<Option<T>>(bytes, limits, checks_spelling)?.map($extreme))
            }
        }
    )+};
}

extremes!(Max Min);
