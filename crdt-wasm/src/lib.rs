#![doc = include_str!("../SEAM.md")]
#![forbid(unsafe_code)]
#![cfg_attr(not(test), warn(clippy::needless_for_each))]

mod acks;
mod anchor;
mod ask;
mod assign;
mod batch;
mod change;
mod code;
mod codec;
mod column;
mod convert;
mod data;
mod draft;
mod edit;
mod events;
mod fill;
mod handle;
mod health;
mod hidden;
mod history;
#[cfg(target_arch = "wasm32")]
mod memory;
mod merge;
mod migration;
mod open_rows;
mod overwrite;
mod plain;
mod read;
mod replica;
mod rich;
mod rows;
mod savepoint;
mod seam;
mod table;
mod tables;
mod time_bounds;
mod tree;
mod unchecked;
mod unsent;
mod versions;
mod visits;
mod way;
mod whole;
mod window;

pub use assign::write_planned;
pub use codec::*;
pub use column::read_column;
pub use fill::expand_fill;
pub use hidden::*;
pub use migration::*;
pub use open_rows::{open_rows, write_open_rows};
pub use overwrite::{overwrite_json, write_at};
pub use plain::*;
pub use rich::{rich_edit, rich_read};
pub use seam::*;
pub use tree::*;
pub use versions::*;
