//! What drivers and stores take from the operating system: waiting, random numbers, and a measure of load over time.

pub(crate) mod load;
pub(crate) mod random;
pub(crate) mod watch;
