//! What drivers and stores take from the operating system: waiting, the time, random numbers, and a measure of load over time.

pub(crate) mod load;
pub(crate) mod random;
#[cfg(any(feature = "documents", feature = "relay"))]
pub(crate) mod time;
pub(crate) mod watch;
