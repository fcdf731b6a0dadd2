//! The seam, called as JavaScript calls it, without JavaScript.

mod clients;
mod documents;
mod list;
mod page;
mod text;
mod typescript;
