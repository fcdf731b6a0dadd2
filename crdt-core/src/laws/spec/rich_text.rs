//! Rich texts: the letters of each flow, and an attribute.

use super::Specification;
use super::text::letters;
use crate::laws::execution::View;
use crate::laws::op::RichTextOp;
use std::collections::BTreeMap;
use std::prelude::rust_2024::*;

/// Each flow is a text. Of the writes of an attribute that no other one saw, the one with the longest line of replaced writes
/// behind it wins, and then the greatest value.
///
/// What a mark covers depends on the places of removed letters, which edits alone do not tell. So the specification of marks
/// is one of entries, and lies beside the type.
#[derive(Debug)]
#[non_exhaustive]
pub struct Formatted;

fn attribute(view: &View<'_, RichTextOp>) -> Option<u8> {
    // The edits that changed the attribute, each with its rank and value. Edits come after all that they saw.
    let mut writes = Vec::new();
    let winner = |writes: &[(usize, usize, Option<u8>)], view: &View<'_, RichTextOp>| {
        let latest = view.filter(|event| writes.iter().any(|(id, ..)| *id == event.id)).latest();
        let left = writes.iter().filter(|(id, ..)| latest.iter().any(|event| event.id == *id));
        left.filter_map(|(_, rank, value)| Some((*rank, (*value)?))).max()
    };
    for event in view.iter_all() {
        let RichTextOp::Set(value) = *event.op else { continue };
        let before = winner(&writes, &view.as_seen_by(&event));
        if before.map(|(_, value)| value) != value {
            writes.push((event.id, before.map_or(0, |(rank, _)| rank + 1), value));
        }
    }
    winner(&writes, view).map(|(_, value)| value)
}

impl Specification for Formatted {
    type Op = RichTextOp;
    type Value = ([BTreeMap<char, usize>; 2], Option<u8>);

    fn value(view: &View<'_, RichTextOp>) -> Self::Value {
        let main = view.project(|op| if let RichTextOp::Main(op) = op { Some(op) } else { None });
        let cell = view.project(|op| if let RichTextOp::Cell(op) = op { Some(op) } else { None });
        ([letters(&main), letters(&cell)], attribute(view))
    }

    fn is_bottom(view: &View<'_, RichTextOp>) -> bool {
        Self::value(view) == Self::Value::default()
    }
}
