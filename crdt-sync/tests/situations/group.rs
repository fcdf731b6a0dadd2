//! Many servers in one group: what an edit costs, and that nothing is lost or confirmed wrongly over few links.

mod calls;
mod cost;
mod delivery;
mod network;
mod newcomer;
mod stability;
