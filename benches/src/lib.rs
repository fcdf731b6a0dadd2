//! Documents, texts and sync, measured beside other libraries, on the same work, in one run.
//!
//! [`crdt_types_bench`] has the rows of the plain types, and the ways to measure and to report.
//!
//! ```text
//! contestant/  each large library
//! work/        the rows, one file for each subject
//! bin/table.rs runs them
//! ```

pub mod contestant;
pub mod trace;
pub mod work;

use crdt_types_bench::{Job, Row, Who, allocation, measure, replica, row, workload};
