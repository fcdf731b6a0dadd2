//! The specification of marks and attributes. It asks each entry about each character, and orders places by spelling them out.

use std::collections::BTreeMap;
use std::prelude::rust_2024::*;

use super::super::style::Shape;
use super::super::{EMBED, Flow, Passage};
use crate::Value;
use crate::clock::dot::Dot;
use crate::types::sequence::Name;

/// A character. Each block begins with a `\n`, the first one, too.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Letter {
    pub(super) character: char,
    pub(super) marks: BTreeMap<String, Value>,
    pub(super) attributes: BTreeMap<String, Value>,
}

pub(super) fn plain(character: char) -> Letter {
    Letter { character, ..Letter::default() }
}

/// The way from the root. An element stands between its two sides.
fn spelled(name: &Name) -> Vec<(u32, u8, i64, Option<Dot>)> {
    let hooks = name.branch.way_up().map(|branch| (branch.hook(), branch.head()));
    let mut way: Vec<_> = hooks.map(|(hook, head)| (hook.index, 2 * hook.side as u8, hook.rank, Some(head))).collect();
    way.reverse();
    way.push((name.index, 1, 0, None));
    way
}

pub(super) fn specified(flow: &Flow) -> Vec<Letter> {
    let mut letters = Vec::from([(Vec::new(), plain('\n'))]);
    for (at, character) in flow.text.chars().enumerate() {
        letters.push((spelled(&flow.order().name(flow.order().point_at(at).unwrap())), plain(character)));
    }

    let mut styles: Vec<_> = flow.styles.iter().map(|(_, held)| held).collect();
    styles.sort_by_key(|held| (held.style.rank, &held.style.value));
    for held in styles {
        let style = &held.style;
        let places = flow.names(held).iter().map(spelled).collect::<Vec<_>>();
        let mut expands = style.shape != Shape::Fixed;
        for (place, Letter { character, marks, attributes }) in &mut letters {
            let (covers, map) = match (style.shape, places.as_slice()) {
                (Shape::FirstBlock, _) => (place.is_empty(), attributes),
                (_, [only]) => (place == only && ['\n', EMBED].contains(character), attributes),
                (_, [first, last, next @ ..]) => {
                    expands &= *place <= *last || *character != '\n' && next.iter().all(|next| *place < *next);
                    (*character != '\n' && first <= last && *place >= *first && (*place <= *last || expands), marks)
                }
                _ => continue,
            };
            if covers {
                set(map, &style.key, &style.value);
            }
        }
    }
    letters.into_iter().map(|(_, letter)| letter).collect()
}

pub(super) fn set(map: &mut BTreeMap<String, Value>, key: &str, value: &Value) {
    map.insert(key.into(), value.clone());
    map.retain(|_, value| *value != Value::Null);
}

/// What the type says, in the same form.
pub(super) fn shown(passage: &Passage<'_>) -> Vec<Letter> {
    let mut letters: Vec<_> = "\n".chars().chain(passage.text.chars()).map(plain).collect();
    let embeds = passage.embeds.iter().map(|(at, fields)| (at + 1, fields.clone()));
    for (behind, fields) in passage.blocks.iter().cloned().chain(embeds) {
        letters[behind - passage.range.start].attributes.extend(fields);
    }
    for (mark, at) in passage.marks.iter().flat_map(|mark| mark.range.clone().map(move |at| (mark, at))) {
        let letter = &mut letters[at + 1 - passage.range.start];
        assert!(letter.character == '\n' || letter.marks.insert(mark.key.into(), mark.value.clone()).is_none());
    }
    letters
}
