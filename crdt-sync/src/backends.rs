//! The stores that keep files. What a replica asks of any store is in [`persistence`](crate::persistence).

pub(crate) mod files;
#[cfg(any(feature = "documents", feature = "relay"))]
pub(crate) mod log;
pub(crate) mod permissions;
pub(crate) mod redb;
pub(crate) mod restore_marker;
#[cfg(any(feature = "documents", feature = "relay"))]
#[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "a device needs no administration"))]
pub(crate) mod sqlite;
