//! The inner keys of touches: entries that extend a deadline, and are no part of the value.
//!
//! A touch is stored under the negated deadline. A release without touches skips such a key as one that does not fit `u64`, so
//! it never takes the entry for data. A map can't hold a key without a value, so a touch has a copy of one entry, which nobody reads.
//!
//! In memory inner keys are unsigned, so that of a touch is its deadline in milliseconds with the bits of `MARK`.

use crate::Timestamp;
use crate::state::store::DotStore;

/// Marks the inner key of a touch in an entry, where keys are unsigned. No timestamp has these bits, and no round number either.
const MARK: u64 = 0xa5a5 << 48;

/// Returns the inner key of a touch with this deadline.
pub(super) fn key_for(deadline_ms: u64) -> u64 {
    MARK | deadline_ms
}

/// Returns the deadline, if this is the key of a touch.
pub(super) fn deadline_of(key: u64) -> Option<u64> {
    // Any key without the mark gets high bits from this, and so lies beyond the latest timestamp.
    Some(key ^ MARK).filter(|deadline_ms| (1..=Timestamp::MAX.ms()).contains(deadline_ms))
}

/// Converts an inner key to its form in the bytes: the negated deadline for a touch, and else the key itself.
pub(super) fn to_stored(key: u64) -> i128 {
    deadline_of(key).map_or(key.into(), |deadline_ms| -i128::from(deadline_ms))
}

/// The reverse of [`to_stored`]. Returns `None` for a number that it never gives.
pub(super) fn from_stored(stored: i128) -> Option<u64> {
    let magnitude = u64::try_from(stored.unsigned_abs()).ok()?;
    let key = if stored < 0 { key_for(magnitude) } else { magnitude };

    // The round trip fails for a negated deadline that is out of range, and for a positive key with the mark.
    (to_stored(key) == stored).then_some(key)
}

/// Returns the entry that a touch carries: a copy of the first entry of the value in dot order, or `None` if the value
/// is empty. The choice does not depend on the layout in memory.
pub(super) fn filler<V: DotStore>(value: &V) -> Option<V::Entry> {
    let mut first = None;
    value.visit(&mut |dots, place| {
        if first.as_ref().is_none_or(|(dot, _)| dots.first() < *dot) {
            first = Some((dots.first(), place));
        }
    });
    first.map(|(dot, place)| value.entry(dot, &place))
}
