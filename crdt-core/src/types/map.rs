//! Maps.

mod bare_map;
mod expiring_map;
mod grow_map;
mod key_order;
mod lww_map;
pub(crate) mod marked;
pub(crate) mod or_map;
mod slot_map;
mod whole_map;

pub(crate) use bare_map::BareMap;
pub use expiring_map::ExpiringMap;
pub use grow_map::GMap;
pub use lww_map::LwwMap;
pub use or_map::OrMap;
pub use slot_map::SlotMap;
pub use whole_map::WholeMap;
