//! Why an edit was refused.

use core::fmt;

/// The reason why an edit was refused.
///
/// The caller made the mistake. The refused call changed nothing. If it was one step of a larger edit,
/// [`try_edit`](crate::Causal::try_edit) also undoes the steps before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum EditError {
    /// The amount is too large: the amount itself, or this replica's part of the counter, would no longer fit in its
    /// integer type. Reading a counter never overflows, as the sum is computed in a wider type.
    Overflow,
    /// The subtraction would take the counter below zero, as far as this replica knows.
    BelowZero {
        /// The counter's value at this replica.
        value: i128,
    },
    /// This replica does not hold enough rights to spend that much.
    InsufficientRights {
        /// How much this replica may spend.
        here: u64,
        /// How much other replicas may spend, as far as this replica knows. If this is above 0, they can grant some.
        elsewhere: u64,
    },
    /// A key or value is longer than [`VALUE_BYTES_MAX`](crate::codec::VALUE_BYTES_MAX) or nested deeper than
    /// [`DEPTH_MAX`](crate::codec::DEPTH_MAX), or the name of a field is longer than
    /// [`NAME_BYTES_MAX`](crate::codec::NAME_BYTES_MAX). Some replicas could not decode it. Split it, or store it elsewhere.
    TooLarge,
    /// A [`Value::Record`](crate::Value::Record) was given two fields with the same name.
    NameTwice,
    /// A position in a text or list is beyond its end, or a range ends before it starts.
    OutOfBounds {
        /// The position.
        at: usize,
        /// The length of the text or list at this replica.
        len: usize,
    },
    /// The writer has used all of its 2⁴⁸ dots. Continue with a new [`Writer`](crate::Writer) under a fresh id.
    Exhausted,
    /// [`Red`](crate::types::Red) data can be written only in one order, and this edit is not part of it. The same holds for
    /// [`reclaim`](crate::Edit::reclaim).
    Red,
    /// A node of a [`Tree`](crate::Tree), its new parent, or a place in [`Json`](crate::Json) does not exist. Somebody may have
    /// removed it.
    NoSuchNode,
    /// A node of a [`Tree`](crate::Tree) would be moved below itself.
    Cycle,
    /// A value for [`Json`](crate::Json) holds bytes, or the whole would be no object.
    NotJson,
    /// A commit would overwrite a value that [does not fit its type](crate::conflicts::Mismatch), and so looks absent. Clear it first.
    Mismatch,
    /// A key or value of a `Custom` type does not read back as an equal one, so no replica could read it. Correct the serde
    /// attributes of the type.
    Unreadable {
        /// The name of the type, and serde's message. It is empty in an error that was deserialized.
        #[cfg_attr(feature = "serde", serde(skip))]
        reason: &'static str,
    },
}

impl fmt::Display for EditError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EditError::Overflow => f.write_str("amount is too large for this counter"),
            EditError::BelowZero { value } => write!(f, "counter would fall below zero: it is {value} here"),
            EditError::InsufficientRights { here, elsewhere } => {
                write!(f, "not enough rights to spend: {here} here, {elsewhere} at other replicas")
            }
            EditError::TooLarge => f.write_str(
                "key or value is longer than 512 KiB or nested deeper than 64 levels, or name longer than 1 KiB",
            ),
            EditError::NameTwice => f.write_str("record has two fields with the same name"),
            EditError::OutOfBounds { at, len } => write!(f, "position {at} is out of bounds: the length is {len}"),
            EditError::Exhausted => f.write_str("writer has used all of its 2^48 dots: take a fresh replica id"),
            EditError::NoSuchNode => f.write_str("node or its parent does not exist: it may have been removed"),
            EditError::NotJson => f.write_str("expected JSON without bytes, and an object at the root"),
            EditError::Mismatch => f.write_str("the place holds a value of another type: update this program"),
            EditError::Unreadable { reason } => {
                write!(f, "value does not read back as it was written, so correct its serde attributes: {reason}")
            }
            EditError::Cycle => f.write_str("node cannot be moved below itself"),
            EditError::Red => f.write_str("red data is strongly consistent: write it in a commit"),
        }
    }
}

impl core::error::Error for EditError {}
