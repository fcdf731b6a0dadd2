#![doc = include_str!("../SEAM.md")]
#![forbid(unsafe_code)]

mod acks;
mod anchor;
mod ask;
mod change;
mod code;
mod codec;
mod convert;
mod data;
mod draft;
mod edit;
mod events;
mod handle;
mod health;
mod hidden;
mod history;
mod list;
#[cfg(target_arch = "wasm32")]
mod memory;
mod merge;
mod plain;
mod planned;
mod read;
mod replica;
mod rich;
mod rows;
mod seam;
mod table;
mod tables;
mod tree;
mod unchecked;
mod unsent;
mod versions;
mod visits;
mod whole;
mod window;

pub use codec::*;
pub use hidden::*;
pub use plain::*;
pub use planned::write_planned;
pub use rich::{rich_edit, rich_read};
pub use seam::*;
pub use tree::*;
pub use versions::*;
