//! Structs of data types: with fixed fields by [`fields!`](crate::fields), or with fields found at run time as a
//! [`Document`].

mod access;
mod columns;
mod document;
mod fields;
mod grow_map;
mod list;
mod node;
mod slot;
mod whole;

#[doc(hidden)]
pub use columns::{Columns, TakeField, read};
pub use document::{Document, DocumentMap, Name, Nodes};
pub use fields::{RemovableField, field_name};
pub use grow_map::DocumentGrowMap;
pub use list::{DocumentItem, DocumentList, Part};
pub use node::{Node, NodeEntry, NodePlace};
pub(crate) use slot::Slot;
