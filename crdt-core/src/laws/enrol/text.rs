//! Texts.

use crate::clock::dot_set::DotSet;
use crate::laws::op::{LETTERS, TextOp, position};
use crate::laws::spec::{self, Reading};
use crate::laws::store::Enrolled;
use crate::laws::subject::Refused;
use crate::state::store::DotStore;
use crate::{Edit, Text};
use std::prelude::rust_2024::*;
use std::string::ToString;

impl Enrolled for Text {
    type Spec = spec::Typed;

    fn perform(text: &mut Edit<'_, Self>, op: &TextOp) -> Result<(), Refused> {
        match op {
            TextOp::Insert(place, letters) => text.insert(position(*place, text.len()), letters),
            TextOp::Remove(letters) => {
                let now: Vec<char> = text.view().map_or_default(|text| text.chars().collect());
                // Whole runs, from the end, so that the positions before them stay.
                let mut end = now.len();
                while end > 0 {
                    let run = now[..end].iter().rev().take_while(|letter| letters.contains(**letter)).count();
                    if run > 0 {
                        text.remove(end - run..end);
                    }
                    end -= run.max(1);
                }
            }
        }
        Ok(())
    }

    fn read(&self) -> Reading {
        let text = self.to_string();
        assert_eq!((self.len(), self.len_utf16()), (text.chars().count(), text.encode_utf16().count()));
        assert_eq!((self.is_empty(), self.chars().eq(text.chars())), (text.is_empty(), true));
        for (index, (at, _)) in text.char_indices().enumerate() {
            let utf16 = text[..at].encode_utf16().count();
            assert_eq!((self.utf16_at(index), self.index_at_utf16(utf16)), (utf16, index));
            assert_eq!((self.slice(..index), self.slice(index..)), (text[..at].into(), text[at..].into()));
        }
        let count = |letter: &char| (*letter, text.matches(*letter).count());
        let letters = LETTERS.iter().map(count).filter(|(_, count)| *count > 0).collect();
        Reading { letters, text: Some(text) }
    }

    // One letter can take the place of another one like it, and that is a change.
    fn looks_alike(one: &Self, other: &Self) -> bool {
        dots(one) == dots(other)
    }
}

/// The dots of a text's letters.
pub(super) fn dots(text: &Text) -> DotSet {
    let mut all = DotSet::new();
    text.visit(&mut |dots, _| {
        all.insert_dots(dots);
    });
    all
}
