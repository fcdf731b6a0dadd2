//! The system's time, as stores and lists of versions record it.

use std::time::UNIX_EPOCH;

/// Returns the milliseconds since 1970, or 0 if the system's clock is set before that.
pub(crate) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}
