//! Measures the tables `native`, `text` and `flood`. [`crdt_types_bench::tables::run`] explains the arguments.

use std::process::ExitCode;

fn main() -> ExitCode {
    crdt_types_bench::tables::run(&["native", "text", "flood"], None, crdt_benches::work::jobs())
}
