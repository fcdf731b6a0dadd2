//! The replicated state, its deltas and its edits, for any data type.

pub(crate) mod bytes;
pub(crate) mod causal;
pub(crate) mod contents;
pub(crate) mod delta;
pub(crate) mod edit;
pub(crate) mod entries;
pub(crate) mod equivocation;
pub(crate) mod indexed;
pub(crate) mod live;
pub(crate) mod marks;
pub(crate) mod patch;
pub(crate) mod query;
pub(crate) mod rows;
pub(crate) mod store;
