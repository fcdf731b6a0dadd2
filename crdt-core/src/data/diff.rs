//! Finds what differs between two texts, and merges the changes of two sides.
//!
//! It compares by lines first, and by words within the lines that differ. A difference is a [`Hunk`]. From "a red car"
//! to "a real car" there is one, which replaces the whole word "red". An array of two texts has the old one first.

use core::ops::Range;

use alloc::string::String;
use alloc::vec::Vec;

use super::graphemes::is_grapheme_edge;
use crate::collections::align::align;
use crate::collections::hash;
use crate::collections::sort::Sort as _;
use crate::data::change::{Extent, Splice};

/// A range of bytes in the old text, and the range in the new text that replaces it.
type Hunk = [Range<usize>; 2];

/// The greatest length of a word. Longer runs of letters are cut.
const WORD_BYTES_MAX: usize = 128;

/// Returns the splices that turn one text into another. They replace whole words, and never cut a grapheme.
#[must_use]
pub fn splices_between(before: &str, after: &str) -> Vec<Splice> {
    let extent = |text: &str| Extent { len: text.chars().count(), utf16: text.encode_utf16().count() };
    let mut at = Extent::default();
    let mut done = 0;
    let splice = |[gone, come]: Hunk| {
        at += extent(&after[core::mem::replace(&mut done, come.start)..come.start]);
        Splice { at, removed: extent(&before[gone]), inserted: extent(&after[come.clone()]), text: after[come].into() }
    };
    hunks([before, after]).into_iter().map(splice).collect()
}

/// A text with the changes of two sides.
pub(crate) struct Merged {
    pub(crate) text: String,
    /// Whether both have changed one word, or filled an empty text, so that it has something that neither typed.
    pub(crate) is_blend: bool,
    /// The same for a merge that keeps each insertion, as that of a rich text does. There, one that both have made shows twice.
    pub(crate) is_blend_of_insertions: bool,
}

/// Merges two texts that were both edited from `base`. A change that both made counts once. It also tells whether the
/// result is a *blend*, with a word that neither side typed, which the caller may report as a conflict.
pub(crate) fn merged(base: &str, theirs: &str, mine: &str) -> Merged {
    if base == theirs {
        return Merged { text: mine.into(), is_blend: false, is_blend_of_insertions: false };
    }

    // List the changes of both sides as (start, end, side, new text), in the order of the base.
    let mut changes = Vec::new();
    for (nth, side) in [theirs, mine].into_iter().enumerate() {
        for [gone, come] in hunks([base, side]) {
            changes.push((gone.start, gone.end, nth, &side[come]));
        }
    }
    changes.order_by_key(|(start, end, nth, _)| (*start, *end, *nth));

    // Two insertions are rivals if they replace the same text, or if both sides have made the same one. A merge that
    // keeps each insertion would show both. Here, a change that both have made is then applied only once.
    let insertions = changes.iter().filter(|(.., text)| !text.is_empty());
    let has_rivals =
        insertions.clone().zip(insertions.skip(1)).any(|((start, end, _, text), (next_start, .., next_text))| {
            next_start < end || (next_start == start && next_text == text)
        });
    changes.dedup_by_key(|(start, end, _, text)| (*start, *end, *text));

    // Apply the changes. `done` is how far the base was copied or replaced.
    let mut merged = String::new();
    let mut done = 0;
    let mut last_side = None;
    // Two sides that fill an empty text write at the same place, which counts as an overlap.
    let mut has_overlap = base.is_empty();
    // The bytes of the merged text between a change of one side and the next change of the other.
    let mut gaps = Vec::new();
    for (start, end, side, text) in changes {
        let gap_start = merged.len();
        merged.push_str(&base[done..start.max(done)]);
        if last_side.replace(side).is_some_and(|last| last != side) {
            gaps.push(gap_start..=merged.len());
        }
        merged.push_str(text);
        has_overlap |= start < done;
        done = done.max(end);
    }
    merged.push_str(&base[done..]);

    // Two changes lie in one word if no word ends between them. A result that equals `mine` is no blend, as that side
    // has typed all of it.
    let shares_word = gaps.into_iter().any(|mut gap| !gap.any(|at| is_word_edge(&merged, at)));
    let differs_from_mine = merged != mine;
    Merged {
        is_blend: (has_overlap || shares_word) && differs_from_mine,
        is_blend_of_insertions: has_rivals || (shares_word && differs_from_mine),
        text: merged,
    }
}

/// Returns the differences of two texts in ascending order: first the lines that differ, then the words in those.
fn hunks(texts: [&str; 2]) -> Vec<Hunk> {
    let is_line_start = |text: &str, at: usize| at == 0 || at == text.len() || text.as_bytes()[at - 1] == b'\n';
    let mut hunks = Vec::new();
    for lines in between_equal(texts, trimmed(texts, &texts.map(|text| 0..text.len()), is_line_start), line_end) {
        for words in between_equal(texts, narrowed(texts, &lines), word_end) {
            hunks.push(narrowed(texts, &words));
        }
    }
    hunks
}

/// Shrinks a hunk by the start and the end that both texts have, as far as `may_cut` allows a cut there in both.
fn trimmed(texts: [&str; 2], [old, new]: &Hunk, may_cut: fn(&str, usize) -> bool) -> Hunk {
    let one = &texts[0].as_bytes()[old.clone()];
    let other = &texts[1].as_bytes()[new.clone()];
    let mut head = one.iter().zip(other).take_while(|(one, other)| one == other).count();
    while head > 0 && !(may_cut(texts[0], old.start + head) && may_cut(texts[1], new.start + head)) {
        head -= 1;
    }
    let mut tail =
        one[head..].iter().rev().zip(other[head..].iter().rev()).take_while(|(one, other)| one == other).count();
    while tail > 0 && !(may_cut(texts[0], old.end - tail) && may_cut(texts[1], new.end - tail)) {
        tail -= 1;
    }
    [old.start + head..old.end - tail, new.start + head..new.end - tail]
}

/// Shrinks a hunk to what differs. A pure insertion or removal is cut at graphemes. A replacement takes whole words,
/// unless these are very long: otherwise two at once could leave a word or a number that nobody wrote, and that looks
/// right.
fn narrowed(texts: [&str; 2], hunk: &Hunk) -> Hunk {
    let least = trimmed(texts, hunk, is_grapheme_edge);
    if least.iter().any(Range::is_empty) {
        return least;
    }
    let words = trimmed(texts, hunk, is_word_edge);
    if words[0].len() > least[0].len() + 2 * WORD_BYTES_MAX { least } else { words }
}

/// Splits a hunk into smaller ones. Cuts both sides into tokens with `token_end`, aligns the equal tokens, and returns
/// what differs between those. Blank tokens are too common to be aligned.
fn between_equal(texts: [&str; 2], hunk: Hunk, token_end: fn(&str, usize) -> usize) -> Vec<Hunk> {
    // If one side is empty, nothing can be equal, and the other needs no tokens.
    let tokenize = |side: usize| {
        let mut at = hunk[side].start;
        let mut ranges = Vec::new();
        let mut tokens = Vec::new();
        while at < hunk[side].end && !hunk[1 - side].is_empty() {
            let range = at..token_end(texts[side], at).min(hunk[side].end);
            at = range.end;
            let token = &texts[side][range.clone()];
            if !token.trim_ascii().is_empty() {
                tokens.push((hash::of(0, token), ranges.len()));
                ranges.push(range);
            }
        }

        // An empty range at the end closes the last gap.
        ranges.push(hunk[side].end..hunk[side].end);
        (ranges, tokens)
    };

    let [(old_ranges, old), (new_ranges, new)] = [0, 1].map(tokenize);
    let is_equal = |[old, new]: &Hunk| texts[0][old.clone()] == texts[1][new.clone()];
    let mut pairs = align(&old, &new);
    pairs.push((old.len(), new.len()));

    // Equal hashes may collide, so the texts of each pair are compared, too.
    let mut done = (hunk[0].start, hunk[1].start);
    let mut hunks = Vec::new();
    for [was, is] in
        pairs.into_iter().map(|(was, is)| [old_ranges[was].clone(), new_ranges[is].clone()]).filter(is_equal)
    {
        let gap = [done.0..was.start, done.1..is.start];
        if !is_equal(&gap) {
            hunks.push(gap);
        }
        done = (was.end, is.end);
    }
    hunks
}

/// Returns where the line that begins at `start` ends. Line breaks are tokens of their own, so the last line is like
/// any other.
fn line_end(text: &str, start: usize) -> usize {
    let rest = &text.as_bytes()[start..];
    let is_break = |byte: &u8| matches!(byte, b'\r' | b'\n');
    start + rest.iter().take_while(|byte| is_break(byte) == is_break(&rest[0])).count()
}

/// Returns the next edge of a word after `start`, or that of a grapheme if the word is too long.
fn word_end(text: &str, start: usize) -> usize {
    let is_end =
        |at: &usize| if at - start < WORD_BYTES_MAX { is_word_edge(text, *at) } else { is_grapheme_edge(text, *at) };
    (start + 1..text.len()).find(is_end).unwrap_or(text.len())
}

/// Returns whether a byte offset lies between two graphemes that are not both letters of a word. In scripts without
/// spaces, each grapheme is a word.
fn is_word_edge(text: &str, at: usize) -> bool {
    let is_letter = |character: char| match u32::from(character) {
        ..0x80 => character.is_ascii_alphanumeric(),
        // The signs × and ÷ stand among the Latin letters.
        0xd7 | 0xf7 => false,
        // These ranges hold the scripts that put spaces between words, from Latin to Hangul.
        code => matches!(code, 0xc0..0xe00 | 0x10a0..0x1780 | 0x1e00..0x2000 | 0xac00..0xd800),
    };
    is_grapheme_edge(text, at)
        && !(text[..at].chars().next_back().is_some_and(is_letter) && text[at..].chars().next().is_some_and(is_letter))
}
