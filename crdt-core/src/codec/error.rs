//! Why bytes could not be decoded.

use core::fmt;

/// The bytes could not be decoded. Nothing changed: decoding either makes a new value or fails.
#[derive(Clone, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct DecodeError {
    /// The position of the fault: how many bytes into the buffer.
    pub at: usize,
    /// What is wrong there.
    pub kind: DecodeErrorKind,
}

/// What is wrong with the bytes. Either the sender made a mistake or runs another version, or the bytes were damaged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum DecodeErrorKind {
    /// The buffer ends in the middle of a value, or a count promises more than the rest of the buffer can hold.
    TooShort,
    /// There are more bytes after the end of the value.
    TooLong,
    /// The buffer does not start like one of this format.
    NotOurs,
    /// The buffer was written in this newer version of the format.
    NewerVersion(u8),
    /// The buffer holds something other than was asked for, such as a delta instead of a state.
    OtherForm,
    /// A container is of another [`Kind`](crate::codec::Kind) than the Rust type expects.
    OtherKind,
    /// A value is of another type than the Rust type expects.
    OtherType,
    /// This code has no meaning at its position.
    Unknown(u8),
    /// A text is not valid UTF-8.
    NotText,
    /// A floating-point number is infinite or NaN.
    NotFinite,
    /// The buffer refers to a replica id that is not in its table of ids.
    UnknownId,
    /// The counter of a dot is 0 or above 2⁴⁸.
    Counter,
    /// A number does not fit in its type, or a text or bytes are longer than
    /// [`VALUE_BYTES_MAX`](super::VALUE_BYTES_MAX).
    TooLarge,
    /// Containers or values are nested deeper than [`DEPTH_MAX`](super::DEPTH_MAX).
    TooDeep,
    /// Two entries have the same dot.
    DotTwice,
    /// A map has the same key twice.
    KeyTwice,
    /// The dot of an entry is missing from the set of seen dots.
    NotSeen,
    /// A set of dots has more replicas than [`DecodeLimits::set_replicas_max`](super::DecodeLimits::set_replicas_max).
    TooManyReplicas,
    /// A set of dots has more runs than [`DecodeLimits::set_runs_max`](super::DecodeLimits::set_runs_max).
    TooManyRuns,
    /// There are more entries than [`DecodeLimits::entries_max`](super::DecodeLimits::entries_max).
    TooManyEntries,
    /// The copies of field names would take more memory than
    /// [`DecodeLimits::copied_bytes_max`](super::DecodeLimits::copied_bytes_max).
    TooManyCopies,
    /// The value was not written in its canonical encoding, which is the only one allowed.
    NotCanonical,
    /// A container is of this kind, which only a newer version knows. Keep the bytes, and update the program.
    NewerKind(u8),
    /// The checksum does not fit: the bytes were changed or cut off. Fetch them again.
    Damaged,
}

impl DecodeError {
    /// Whether the bytes say that a newer version wrote them. Keep them, and update the program.
    #[must_use]
    pub fn is_newer(&self) -> bool {
        matches!(self.kind, DecodeErrorKind::NewerVersion(1..) | DecodeErrorKind::NewerKind(_))
    }
}

// All numbers are written as `u64`, so that a page loads one formatter.
impl fmt::Display for DecodeErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DecodeErrorKind::TooShort => "the bytes end too early",
            DecodeErrorKind::TooLong => "bytes are left over",
            DecodeErrorKind::NotOurs => "the bytes were not encoded by this library",
            DecodeErrorKind::NewerVersion(version) => {
                return write!(f, "written in format version {}, which is newer than this reader", u64::from(*version));
            }
            DecodeErrorKind::NewerKind(kind) => {
                return write!(f, "holds a data type of kind {}, which is newer than this reader", u64::from(*kind));
            }
            DecodeErrorKind::OtherForm => "the bytes hold another form, such as a delta in place of a state",
            DecodeErrorKind::OtherKind => "container is of another kind than the type expects",
            DecodeErrorKind::OtherType => "value is of another type than expected",
            DecodeErrorKind::Unknown(code) => return write!(f, "code {} has no meaning here", u64::from(*code)),
            DecodeErrorKind::NotText => "text is not valid UTF-8",
            DecodeErrorKind::NotFinite => "number is not finite",
            DecodeErrorKind::UnknownId => "replica id is not in the table",
            DecodeErrorKind::Counter => "counter is 0 or above 2^48",
            DecodeErrorKind::TooLarge => "number is too large",
            DecodeErrorKind::TooDeep => "nested too deep",
            DecodeErrorKind::DotTwice => "two entries have the same dot",
            DecodeErrorKind::KeyTwice => "map has the same key twice",
            DecodeErrorKind::NotSeen => "dot of an entry is missing from the seen dots",
            DecodeErrorKind::TooManyReplicas => "set of dots has too many replicas",
            DecodeErrorKind::TooManyRuns => "set of dots has too many runs",
            DecodeErrorKind::TooManyEntries => "too many entries",
            DecodeErrorKind::TooManyCopies => "copies of field names take too much memory",
            DecodeErrorKind::NotCanonical => "not the canonical spelling",
            DecodeErrorKind::Damaged => "the bytes are damaged, as their checksum does not fit",
        })
    }
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (at byte {})", self.kind, self.at as u64)
    }
}

impl core::error::Error for DecodeError {}
