//! Why an element cannot be written.

use alloc::string::String;

use spin::Once;

use crate::{EditError, Value};

/// An element that does not read back from its encoding as an equal one; see [`Element::check_readable`](super::Element::check_readable).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unreadable {
    /// The value that the element is encoded as.
    pub value: Value,
    /// The name of its type, and what goes wrong.
    pub reason: String,
}

impl From<Unreadable> for EditError {
    /// An `EditError` is `Copy`, so it cannot own a text. The first distinct reasons are kept for good instead, which
    /// covers the few faulty types that a program can have.
    #[cold]
    fn from(Unreadable { mut reason, .. }: Unreadable) -> Self {
        const REASON_BYTES_MAX: usize = 512;
        static REASONS: [Once<String>; 64] = [const { Once::new() }; 64];

        reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
        let mut kept = REASONS.iter().map(|slot| slot.call_once(|| reason.clone()).as_str());
        Self::Unreadable { reason: kept.find(|kept| *kept == reason).unwrap_or("a `Custom` type") }
    }
}
