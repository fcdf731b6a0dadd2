//! The edits of a rich text.

use super::{Operation, Removal, TextOp, below, one_of};
use quickcheck::{Arbitrary, Gen};
use std::prelude::rust_2024::*;
use std::vec;

/// An edit of a rich text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RichTextOp {
    /// Edit the letters of the main text.
    Main(TextOp),
    /// Edit the letters of a cell.
    Cell(TextOp),
    /// Set an attribute of the first block, or remove it.
    Set(Option<u8>),
}

impl Arbitrary for RichTextOp {
    fn arbitrary(g: &mut Gen) -> Self {
        match below(g, 4) {
            0 => Self::Set(one_of(g, &[None, Some(1), Some(2), Some(3)])),
            1 => Self::Cell(TextOp::arbitrary(g)),
            _ => Self::Main(TextOp::arbitrary(g)),
        }
    }
}

impl Operation for RichTextOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Cell(TextOp::Insert(0, "a".into())), Self::Set(Some(1)), Self::Set(None)]
    }

    fn removal(&self) -> Removal {
        match self {
            Self::Main(op) | Self::Cell(op) => op.removal(),
            Self::Set(None) => Removal::Direct,
            Self::Set(Some(_)) => Removal::None,
        }
    }
}
