//! What is written of a text.

use alloc::sync::Arc;

use crate::clock::dot::Dot;
use crate::types::sequence::{Branch, Name};

/// Characters that one replica inserted at once, with the name of their place.
#[derive(Clone, PartialEq, Hash, Debug)]
pub struct TextEntry {
    pub(super) branch: Branch,
    pub(super) text: Piece,
}

impl TextEntry {
    /// The place of its first character.
    pub(crate) fn place(&self, dot: Dot) -> Name {
        let (branch, index) = self.branch.place(self.branch.index_of(dot).unwrap_or(0));
        Name { branch: branch.clone(), index }
    }
}

#[derive(Clone, PartialEq, Hash, Debug)]
pub(super) enum Piece {
    One(char),
    /// Several, with their number. Each gets a dot of its own.
    Run(Arc<str>, u32),
}

impl Piece {
    /// It must not be empty.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(super) fn of(text: &str) -> Self {
        match text.chars().next() {
            Some(only) if only.len_utf8() == text.len() => Self::One(only),
            _ => Self::Run(text.into(), u32::try_from(text.chars().count()).unwrap_or(u32::MAX)),
        }
    }

    pub(super) fn len(&self) -> u32 {
        match self {
            Self::One(_) => 1,
            Self::Run(_, len) => *len,
        }
    }
}
