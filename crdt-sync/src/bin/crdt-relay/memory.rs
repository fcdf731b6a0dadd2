//! Gives freed memory back to the system.
//!
//! glibc keeps what lies below anything that is still in use. After 8,000 documents had come and gone, that was 100 MB.

use std::ffi::c_int;
use std::time::Duration;

const EVERY: Duration = Duration::from_secs(10);
/// Parameters of `mallopt`.
const M_MMAP_THRESHOLD: c_int = -3;
const M_ARENA_MAX: c_int = -8;

// SAFETY: this is the signature in <malloc.h>. The function takes any value, on any thread.
unsafe extern "C" {
    safe fn malloc_trim(keep_bytes: usize) -> c_int;
    // SAFETY: as above. It ignores a parameter or a value that it can't use.
    safe fn mallopt(parameter: c_int, value: c_int) -> c_int;
}

/// Limits the allocator's arenas, so that threads share their free memory, if the process's memory `limit` in bytes is
/// below 8 GiB. An operator's own `MALLOC_ARENA_MAX` is respected. Call it before the first thread starts.
///
/// By default, glibc has up to eight arenas for each core. Each maps 64 MiB, and keeps what its threads have freed. So each
/// thread that has once loaded a large document would keep that much from all others.
pub(crate) fn fit_allocator(limit: Option<u64>) {
    if let Some(gib @ 0..8) = limit.map(|bytes| bytes >> 30)
        && std::env::var_os("MALLOC_ARENA_MAX").is_none()
    {
        // One arena for each GiB. Blocks of 1 MiB or more are mapped by themselves, so freeing them returns them at
        // once.
        mallopt(M_ARENA_MAX, (gib as c_int).max(1));
        mallopt(M_MMAP_THRESHOLD, 1 << 20);
    }
}

pub(crate) fn keep_giving_back() {
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(EVERY);
            malloc_trim(0);
        }
    });
}
