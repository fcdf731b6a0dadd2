//! Ways to make a [`StorageError`] that stores written for release `b7c24c6` use. There it is an enum.

use crate::primitives::StorageError;
use crate::primitives::StorageFault;

#[allow(non_snake_case, non_upper_case_globals, reason = "they stand in for variants")]
impl StorageError {
    /// The error of [`StorageFault::Poisoned`].
    pub const Poisoned: Self = Self::of(StorageFault::Poisoned);
    /// The error of [`StorageFault::InUse`].
    pub const InUse: Self = Self::of(StorageFault::InUse);
    /// The error of [`StorageFault::Unsupported`].
    pub const Unsupported: Self = Self::of(StorageFault::Unsupported);

    /// The error of [`StorageFault::Io`].
    #[must_use]
    pub fn Io(error: std::io::Error) -> Self {
        Self::of(StorageFault::Io(error))
    }

    /// The error of [`StorageFault::Damaged`].
    #[must_use]
    pub fn Corrupt(what: String) -> Self {
        Self::of(StorageFault::Damaged(what))
    }
}
