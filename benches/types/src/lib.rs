//! Clocks, counters, registers, sets and maps, measured beside other libraries, on the same work, in one run.
//!
//! A [`Row`] is one line of a table: what is done, and in which unit. A [`Job`] is one contestant doing that work: it
//! prepares, then runs, and only the running is timed. The other tables are measured and reported in the same way.
//!
//! ```text
//! contestant/  each library, behind the traits of replica.rs
//! measure.rs   the ways to measure any of them
//! work/        the rows, one file for each subject
//! tables.rs    runs the jobs; report.rs writes results/
//! ```
//!
//! [`contestant`] says what each peer can be compared in.

pub mod allocation;
pub mod contestant;
pub mod job;
pub mod machine;
pub mod measure;
pub mod replica;
pub mod report;
pub mod row;
pub mod tables;
pub mod work;
pub mod workload;

pub use contestant::Who;
pub use job::Job;
pub use row::Row;
