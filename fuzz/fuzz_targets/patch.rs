//! Patches as a backend may send them over HTTP.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    crdt_fuzz::patch::check(bytes);
});
