//! Counters.

pub(crate) mod bounded_counter;
mod copies;
mod exact;
mod g_counter;
mod pn_counter;
mod rights;
mod totals;

pub use bounded_counter::BoundedCounter;
pub(crate) use bounded_counter::Rights;
pub use exact::Counter;
pub use g_counter::GCounter;
pub use pn_counter::PnCounter;
