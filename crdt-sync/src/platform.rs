//! What drivers and stores take from the operating system: waiting, and random numbers.

pub(crate) mod random;
pub(crate) mod watch;
