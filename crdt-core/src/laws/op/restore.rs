//! The edits that test the undo of a counter's removal.

use quickcheck::{Arbitrary, Gen};
use std::prelude::rust_2024::*;
use std::vec;

use super::{Operation, one_of};

/// An edit of a counter whose removals are undone.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RestoreOp {
    /// Count up by this much.
    Add(u8),
    /// Remove all increments.
    Clear,
    /// Remove all increments, and undo that.
    ClearAndUndo,
}

impl Arbitrary for RestoreOp {
    fn arbitrary(g: &mut Gen) -> Self {
        one_of(g, &[Self::Add(1), Self::Add(1), Self::Add(200), Self::Clear, Self::ClearAndUndo, Self::ClearAndUndo])
    }
}

impl Operation for RestoreOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Add(1), Self::Clear, Self::ClearAndUndo]
    }
}
