//! A place in a change feed.

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A place in the [`Feed`](super::Feed) of one store. Keep its bytes together with what you made of the changes.
///
/// The default cursor is that of a new consumer: every feed answers it with [`StartAnew`](super::FeedError::StartAnew).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct FeedCursor {
    pub(super) number: u64,
    pub(super) check: u64,
}

impl FeedCursor {
    /// The bytes to keep.
    #[must_use]
    pub fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.number) << 64 | u128::from(self.check)).to_be_bytes()
    }

    /// The cursor with these bytes. If they are damaged, no feed knows it.
    #[must_use]
    pub fn from_bytes(bytes: [u8; 16]) -> Self {
        let both = u128::from_be_bytes(bytes);
        Self { number: (both >> 64) as u64, check: both as u64 }
    }

    pub(super) fn next(self, content: &[u8]) -> Self {
        Self { number: self.number.saturating_add(1), check: xxh3_64_with_seed(content, self.check) }
    }
}
