//! Registers.

mod lww_register;
#[cfg(feature = "serde")]
pub(crate) mod merged;
mod mv_register;
mod resolver;

pub use lww_register::LwwRegister;
#[cfg(feature = "serde")]
pub use merged::Merged;
pub use mv_register::{MvRegister, Siblings};
pub use resolver::Resolver;
