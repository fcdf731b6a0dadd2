//! The edits of a text.

use super::{Operation, Removal, below, one_of};
use quickcheck::{Arbitrary, Gen, empty_shrinker};
use std::prelude::rust_2024::*;
use std::vec;

/// The letters that histories type: of one, two and four bytes.
pub const LETTERS: [char; 4] = ['a', 'b', 'é', '😀'];

/// An edit of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TextOp {
    /// Insert some letters. The place goes from 0, the start of the text, to 255, its end.
    Insert(u8, String),
    /// Remove these letters wherever they are.
    Remove(String),
}

/// Returns the position in a text of `len` letters that a place stands for.
pub fn position(place: u8, len: usize) -> usize {
    (usize::from(place) * len).div_ceil(255)
}

fn letters(g: &mut Gen) -> String {
    (0..=below(g, 3)).map(|_| one_of(g, &LETTERS)).collect()
}

impl Arbitrary for TextOp {
    fn arbitrary(g: &mut Gen) -> Self {
        let place = one_of(g, &[0, 0, 100, 128, 200, 255, 255]);
        if below(g, 4) == 0 { Self::Remove(letters(g)) } else { Self::Insert(place, letters(g)) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        let (Self::Insert(_, letters) | Self::Remove(letters)) = self;
        let Some(last) = letters.chars().next_back() else { return empty_shrinker() };
        let fewer = &letters[..letters.len() - last.len_utf8()];
        let fewer = Some(fewer).filter(|fewer| !fewer.is_empty()).map(String::from);
        match self {
            Self::Insert(place, letters) => {
                let place = *place;
                let letters = letters.clone();
                let fewer = fewer.map(|fewer| Self::Insert(place, fewer));
                Box::new(fewer.into_iter().chain((place > 0).then_some(Self::Insert(0, letters))))
            }
            Self::Remove(_) => Box::new(fewer.map(Self::Remove).into_iter()),
        }
    }
}

impl Operation for TextOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Insert(0, "a".into()), Self::Insert(255, "ab".into()), Self::Remove("a".into())]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Remove(_)) { Removal::Direct } else { Removal::None }
    }
}
