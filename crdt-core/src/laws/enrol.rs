//! The types of this library, enrolled.

mod counter;
mod document;
mod fields;
mod flag;
mod json;
mod lattice;
mod list;
mod map;
mod red;
mod register;
mod rich_text;
mod set;
mod text;
mod tree;
mod whole;
