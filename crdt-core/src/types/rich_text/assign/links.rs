//! Matches the characters and blocks of two versions of a rich text, so that an assignment writes only what differs.
//!
//! There are three versions: `now` is what is stored, `base` is what the caller started from, and `next` is the
//! caller's data. `present` links each token of the base to a stored one, and `kept` each token of the data to one of
//! the base.
//!
//! The first block in a wrapper stores the wrapper's attributes, under keys that begin with its type and `^`.
//! `formats/outline.rs` describes the path of wrappers.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::Value;
use crate::data::diff::splices_between;
use crate::types::rich_text::blocks::{Attrs, Block, Inline, path_of, plain_path};
use crate::types::rich_text::style::TABLE;

/// For each new token, the old one that it goes on from.
pub(super) type Links = Vec<Option<usize>>;

pub(super) static NO_INLINE: Inline =
    Inline { text: String::new(), marks: Attrs::new(), embed: Attrs::new(), rows: Vec::new() };

/// A character, an embed, or the `\n` that starts a block. The first block has one, too.
#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub(super) character: char,
    pub(super) attrs: &'a Attrs,
    pub(super) inline: &'a Inline,
}

impl<'a> Token<'a> {
    pub(super) fn table(self) -> Option<&'a str> {
        if let Some(Value::Text(id)) = self.inline.embed.get(TABLE) { Some(id) } else { None }
    }

    fn may_become(self, other: Self) -> bool {
        let kind = |it: Self| (it.inline.embed.get("type"), it.inline.rows.is_empty());
        kind(self) == kind(other)
    }
}

pub(super) fn tokens(blocks: &[Block]) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    for Block { attrs, content } in blocks {
        tokens.push(Token { character: '\n', attrs, inline: &NO_INLINE });
        for inline in content {
            tokens.extend(inline.text.chars().map(|character| Token { character, attrs: &inline.embed, inline }));
        }
    }
    tokens
}

/// Diffs two lists of tokens by their characters. Returns for each new token the index of the old one that it
/// continues, or `None` if it is inserted. All embeds have the same character, so those of different types are unlinked
/// afterwards.
pub(super) fn linked(old: &[Token<'_>], new: &[Token<'_>]) -> Links {
    let [before, after] = [old, new].map(|tokens| String::from_iter(tokens.iter().map(|token| token.character)));
    // Each splice has its start and two lengths. Their field `len` counts characters, and so tokens.
    let splices = splices_between(&before, &after).into_iter().map(|it| (it.at.len, it.removed.len, it.inserted.len));
    let mut pairs = Vec::new();
    let mut links = vec![None; new.len()];
    let mut old_index = 0;
    let mut new_index = 0;

    // Pair the unchanged tokens before each splice. `splice_start` is a position in the new text, and a last, empty
    // splice takes the rest.
    for (splice_start, removed, inserted) in splices.chain([(new.len(), 0, 0)]) {
        pairs.extend((old_index..).zip(new_index..splice_start).map(<[usize; 2]>::from));
        old_index = old_index + (splice_start - new_index) + removed;
        new_index = splice_start + inserted;
    }

    keep_blocks_whole([old, new], &mut pairs);
    for [old_index, new_index] in pairs {
        links[new_index] = old[old_index].may_become(new[new_index]).then_some(old_index);
    }
    links
}

/// Where a block comes or goes before one that begins alike, that beginning belongs to the block that stays.
fn keep_blocks_whole(sides: [&[Token<'_>]; 2], pairs: &mut [[usize; 2]]) {
    let mut start = None;
    for nth in 0..pairs.len() {
        let pair = pairs[nth];
        if sides[0][pair[0]].character == '\n' {
            start = Some(nth);
        } else if let Some(start) = start.take_if(|_| pair != pairs[nth - 1].map(|at| at + 1)) {
            let head = &mut pairs[start..nth];
            for (side, tokens) in sides.into_iter().enumerate() {
                let last = tokens[..pair[side]].iter().rposition(|token| token.character == '\n').unwrap_or(0);
                let is_alike = |(own, other): (&[usize; 2], &Token<'_>)| tokens[own[side]].character == other.character;
                if last + head.len() <= pair[side] && head.iter().zip(&tokens[last..]).all(is_alike) {
                    for (own, at) in head.iter_mut().zip(last..) {
                        own[side] = at;
                    }
                }
            }
        }
    }
}

/// No character starts the first block, so that stays the first.
pub(super) fn link_first(links: &mut Links) {
    for link in links.iter_mut() {
        *link = link.filter(|was| *was > 0);
    }
    links[0] = Some(0);
}

/// Returns all attributes that each block of the data shall store, by the index of its first token.
///
/// The base may lack stored attributes and *outer* wrappers, as Markdown has no columns. A block keeps those. A new
/// block joins the outer wrappers of the block above it, if the one below is in them too. And a wrapper outlasts its
/// first block.
pub(super) fn block_attributes(
    [now, base, next]: [&[Token<'_>]; 3],
    present: &Links,
    kept: &Links,
) -> BTreeMap<usize, Attrs> {
    // `was` and `gone` are indexes into `base`, `is` into `now`, and `at` into `next`. A step of a path is `[type, how
    // the block enters it]`.
    let starts = |tokens: &[Token<'_>]| Vec::from_iter((0..tokens.len()).filter(|at| tokens[*at].character == '\n'));
    let stored = |was: usize| present[was].map_or(base[was].attrs, |is| now[is].attrs);

    // Returns the outer wrappers of a block of the base: those at the start of its stored path that the base lacks.
    let outer_of = |was: usize| {
        let mut outer = path_of(stored(was));
        let known = path_of(base[was].attrs);
        outer.truncate(outer.len().saturating_sub(known.len()));
        Vec::from_iter(outer.into_iter().take_while(|step| known.iter().all(|other| other[0] != step[0])))
    };

    let mut olds = starts(base).into_iter().peekable();
    let mut all = BTreeMap::new();
    let mut above = Vec::new();
    for at in starts(next) {
        let mut attrs = next[at].attrs.clone();
        let mut outer = above.clone();
        if let Some(was) = kept[at] {
            attrs = stored(was).clone();
            outer = outer_of(was);
            attrs.extend(changes(base[was].attrs, next[at].attrs).map(|(key, value)| (key.into(), value)));

            // If a block that was removed right before this one began an outer wrapper, this one begins it now, and
            // takes over its attributes.
            for gone in Vec::from_iter(olds.by_ref().take_while(|old| *old < was)).into_iter().rev() {
                for (own, lost) in outer.iter_mut().zip(outer_of(gone)).filter(|(own, lost)| **own == [lost[0], "more"])
                {
                    let prefix = format!("{}^", lost[0]);
                    let left = stored(gone).iter().filter(|(key, _)| key.starts_with(&prefix));
                    for (key, value) in left {
                        attrs.entry(key.clone()).or_insert_with(|| value.clone());
                    }
                    *own = lost;
                }
            }
            above = outer.iter().map(|[name, _]| [*name, "more"]).collect();
        } else if olds.peek().is_none_or(|below| outer_of(*below).first() != above.first()) {
            // A new block stays outside the outer wrappers, as the next block of the base is not in them, or no block
            // follows.
            outer.clear();
        }

        // Put the outer wrappers before the caller's, unless the stored path still holds, or the caller has a wrapper
        // of one of their types.
        let inner = path_of(next[at].attrs);
        let stays = kept[at].is_some_and(|was| outer == outer_of(was) && inner == path_of(base[was].attrs));
        if !stays && !outer.is_empty() && outer.iter().all(|step| inner.iter().all(|other| other[0] != step[0])) {
            attrs.insert("path".into(), plain_path(&[outer, inner].concat()));
        }
        all.insert(at, attrs);
    }
    all
}

/// What to write to get from some attributes to others.
pub(super) fn changes<'a>(before: &'a Attrs, after: &'a Attrs) -> impl Iterator<Item = (&'a str, Value)> {
    let gone = before.keys().filter(|key| !after.contains_key(*key)).map(|key| (key, &Value::Null));
    let new = after.iter().filter(|(key, value)| before.get(*key) != Some(value));
    gone.chain(new).map(|(key, value)| (key.as_str(), value.clone()))
}
