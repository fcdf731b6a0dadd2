//! Tests that need a process to themselves: they count its memory, or set its one recorder or subscriber.

#[path = "../../../crdt-core/tests/allocator/mod.rs"]
mod allocator;
mod metrics;
mod parcel_memory;
mod small_memory;
mod tracing;
#[path = "../wire/samples/varint.rs"]
mod varint;

use std::process::Command;

const ALONE: &str = "CRDT_TEST_IS_ALONE";

/// Runs the calling test again in a new process, and fails if it fails there. Returns false in that process.
#[allow(clippy::print_stdout, reason = "what the test has measured is passed on")]
fn passed_in_own_process() -> bool {
    if std::env::var_os(ALONE).is_some() {
        return false;
    }
    let thread = std::thread::current();
    let name = thread.name().expect("the harness names each thread after its test");
    let mut process = Command::new(std::env::current_exe().unwrap());
    let output = process.args(["--exact", name, "--include-ignored", "--nocapture"]).env(ALONE, "1").output().unwrap();
    let told = String::from_utf8_lossy(&output.stdout);
    print!("{told}");
    assert!(output.status.success() && told.contains("1 passed"), "{}", String::from_utf8_lossy(&output.stderr));
    true
}
