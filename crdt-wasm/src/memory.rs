//! The memory of the instance.

use core::arch::wasm32::memory_size;
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Four kilobytes smaller than the standard one.
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();

const PAGE_BYTES: usize = 64 << 10;
/// Below 16 MiB, growing page by page costs little.
const LARGE_PAGES: usize = 256;

/// If a large memory has grown since the last call, grows it by another eighth.
///
/// The allocator asks for one page at a time. Each time the engine makes a new buffer of the whole size, and soon collects all
/// its garbage for that.
pub(crate) fn grow_ahead() {
    static PAGES: AtomicUsize = AtomicUsize::new(0);
    let pages = memory_size::<0>();
    if pages >= LARGE_PAGES && pages != PAGES.load(Relaxed) {
        let mut room = Vec::<u8>::new();
        let _ = room.try_reserve(pages / 8 * PAGE_BYTES);
        core::hint::black_box(room);
        PAGES.store(memory_size::<0>(), Relaxed);
    }
}
