//! Who a client is, what it may do, and how much of the relay it may use.

pub(crate) mod access;
pub(crate) mod agent;
pub(crate) mod clients;
pub(crate) mod hook;
mod keys;
pub(crate) mod proxies;
pub(crate) mod settings;
pub(crate) mod signed;
