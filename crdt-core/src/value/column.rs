//! The general path for a column of elements, which converts each to or from its [`Value`].

use alloc::vec::Vec;

use super::{Element, Value};
use crate::codec::{ColumnTag, DecodeError, DecodeErrorKind, Decoder, Encoder, Typing};

/// Whether an element lies within a [struct](crate::fields). That decides how the floats of a `Custom` type are
/// spelled, and what becomes of a value that the type would encode in another way.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Nesting {
    /// Floats are numbers. A value in another spelling is refused as another type, and the struct then keeps it.
    InStruct,
    /// Floats are texts. A value in another spelling is not canonical.
    Outside,
    /// The short path for one entry does not say. It takes only what is right in both places.
    Unknown,
}

impl Nesting {
    pub(crate) fn new(is_in_struct: bool) -> Self {
        if is_in_struct { Self::InStruct } else { Self::Outside }
    }

    pub(crate) fn of(from: &Decoder<'_>) -> Self {
        if from.is_single { Self::Unknown } else { Self::new(from.typing == Typing::Exact) }
    }
}

pub(crate) fn write<T: Element>(items: &[&T], to: &mut Encoder<'_>) {
    let values: Vec<Value> = items.iter().map(|item| to.value_of(*item)).collect();
    to.values(&values.iter().collect::<Vec<_>>());
}

/// Reads a column, and refuses a value that its element would not be encoded as.
pub(crate) fn read<T: Element>(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<T>, DecodeError> {
    let mut items = Vec::new();
    if T::HAS_ONE_SPELLING {
        from.values(count, tag, &mut |value| T::from_value(value).map(|item| items.push(item)))?;
        return Ok(items);
    }

    let nesting = Nesting::of(from);
    let checks_spelling = from.checks_spelling();
    let mut is_canonical = true;
    from.values(count, tag, &mut |value| {
        let is_value_outside = |item: &T| item.to_value_with_floats_as_text() == value;
        let read = || T::from_value(value.clone());
        let item = match nesting {
            Nesting::InStruct => read().filter(|item| item.to_value() == value)?,
            Nesting::Unknown => read().filter(|item| item.to_value() == value && is_value_outside(item))?,
            Nesting::Outside => {
                // No struct keeps what the type cannot read, so such a value would make all data unreadable.
                let item = T::recover(&value).or_else(read)?;
                is_canonical &= !checks_spelling || is_value_outside(&item);
                item
            }
        };
        items.push(item);
        Some(())
    })?;

    from.spelled(is_canonical)?;
    Ok(items)
}

/// Reads a column of one, as any other column of the type.
pub(crate) fn read_one<T: Element>(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<T, DecodeError> {
    T::read_column(1, tag, from)?.pop().ok_or_else(|| from.error(DecodeErrorKind::TooShort))
}

/// Reads elements that are encoded as `N` bytes each, without a copy in between.
pub(super) fn read_byte_arrays<T: Element, const N: usize>(
    count: usize,
    tag: ColumnTag,
    from: &mut Decoder<'_>,
    convert: impl Fn([u8; N]) -> T,
) -> Result<Vec<T>, DecodeError> {
    match from.byte_arrays(count, tag) {
        Some(arrays) => Ok(arrays.iter().copied().map(convert).collect()),
        None => read(count, tag, from),
    }
}
