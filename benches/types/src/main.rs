//! Measures the table `types`. [`tables::run`] explains the arguments.

use crdt_types_bench::{Who, tables, work};
use std::process::ExitCode;

fn main() -> ExitCode {
    tables::run(&["types"], Some(Who::Crdts), work::jobs())
}
