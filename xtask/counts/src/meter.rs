//! Marks what callgrind counts. It writes one numbered file for each call of [`counted_call`].

use std::hint::black_box;

use talc::TalcLock;
use talc::source::Claim;

const HEAP_BYTES: usize = 128 << 20;

// SAFETY: nothing else can name the array.
#[global_allocator]
static ALLOCATOR: TalcLock<spin::mutex::SpinMutex<()>, Claim> = TalcLock::new(unsafe {
    static mut HEAP: [u8; HEAP_BYTES] = [0; HEAP_BYTES];
    Claim::array(&raw mut HEAP)
});

/// Counts one call that does so many pieces of work. Dropping its result does not count.
pub fn once<R>(name: &str, pieces: u64, mut work: impl FnMut() -> R) -> R {
    let mut result = None;
    counted_call(&mut || result = Some(work()));
    println!("{name} {pieces}");
    black_box(result).expect("it was called")
}

/// Counts so many calls, each with its number. Dropping their results counts.
pub fn each<R>(name: &str, times: u64, mut work: impl FnMut(u64) -> R) {
    once(name, times, || {
        for n in 0..times {
            let result = black_box(&mut work)(black_box(n));
            black_box(&result);
        }
    });
}

#[inline(never)]
fn counted_call(work: &mut dyn FnMut()) {
    black_box(work)();
    // So that the call above is no jump.
    black_box(());
}
