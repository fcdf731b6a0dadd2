//! Names of replicas and of their events, sets of those, and clocks.

pub(crate) mod by_id;
pub(crate) mod dot;
pub(crate) mod dot_set;
pub(crate) mod hybrid;
pub(crate) mod vector;
pub(crate) mod writer;
