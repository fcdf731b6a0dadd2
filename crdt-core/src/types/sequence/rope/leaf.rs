//! A leaf of the rope: a few spans, with the text of those that a reader sees.
//!
//! An ordinary leaf is small, so that an edit can search and shift its content one by one. A *large* leaf holds part of
//! one long loaded run, and shares its text with its copies until it is edited.

use core::ops::Deref;

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::{Gap, Span};
use crate::collections::utf8::byte_at;
use crate::data::change::Extent;

/// A leaf is halved when it has more spans or more elements than this. Both are searched or moved one by one.
const SPANS_MAX: usize = 32;
pub(super) const ELEMENTS_MAX: usize = 512;
/// Leaves that are a quarter full together become one.
const FEW: usize = 4;
/// A leaf of a sequence that is loaded is left a quarter empty.
const LOADED_MAX: usize = ELEMENTS_MAX - ELEMENTS_MAX / FEW;

/// A long run [may lie](breaks_of_large) in leaves of this many elements. The first edit in one cuts it up.
pub(crate) const LARGE: usize = 16 * ELEMENTS_MAX;

/// The text of a leaf. Copies of a large leaf share theirs until it is edited.
#[derive(Clone)]
pub(super) enum Letters {
    Own(String),
    Shared(Arc<str>),
}

impl Letters {
    /// Returns the text for editing. Shared text is copied first.
    #[inline]
    pub(super) fn to_mut(&mut self) -> &mut String {
        if let Self::Shared(_) = self {
            self.unshare();
        }
        let Self::Own(text) = self else { unreachable!() };
        text
    }

    /// Replaces shared text with a copy of its own. It is rare, and so kept out of line.
    #[cold]
    fn unshare(&mut self) {
        *self = Self::Own(String::from(&**self));
    }

    /// Returns the bytes that the text takes on the heap. Shared text counts in full for each leaf that has it.
    pub(super) fn capacity(&self) -> usize {
        if let Self::Own(text) = self { text.capacity() } else { self.len() }
    }
}

impl Default for Letters {
    fn default() -> Self {
        Self::Own(String::new())
    }
}

impl Deref for Letters {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        match self {
            Self::Own(text) => text,
            Self::Shared(text) => text,
        }
    }
}

/// It has at least one span.
#[derive(Clone, Default)]
pub(crate) struct Leaf {
    pub(super) spans: Vec<Span>,
    pub(super) text: Letters,
    pub(super) len: Extent,
    /// Whether the text has a `\n`.
    pub(super) has_break: bool,
}

impl Leaf {
    /// Takes spans off the front of `rest`, which must not be empty, and returns them as a leaf without text. That is a
    /// large leaf if the first span is long enough, and else an ordinary one with a quarter left free for edits.
    pub(super) fn take_from(rest: &mut &mut [Span]) -> Self {
        // A large leaf must leave enough of the span for an ordinary leaf behind it, as somebody may type at its end.
        let is_long = rest[0].shown() >= LARGE + LOADED_MAX;
        #[cfg(test)]
        let is_long = is_long && crate::short_paths::ShortPath::LargeLeaf.is_open();
        if is_long {
            let spans = Vec::from([rest[0].take(LARGE as u32)]);
            rest[0] = rest[0].skip(LARGE as u32);
            return Self {
                spans,
                text: Letters::default(),
                len: Extent { len: LARGE, utf16: LARGE },
                has_break: false,
            };
        }

        let mut count = 0;
        let mut len = 0;
        while count < rest.len().min(SPANS_MAX - SPANS_MAX / FEW) && len < LOADED_MAX {
            len += rest[count].shown();
            count += 1;
        }

        // The last span may not fit. Its excess stays in `rest`, for the next leaf.
        let mut spans = rest[..count].to_vec();
        let last = count - 1;
        let over = len.saturating_sub(LOADED_MAX);
        spans[last].len -= over as u32;
        rest[last] = rest[last].skip(spans[last].len);
        *rest = &mut core::mem::take(rest)[if over > 0 { last } else { count }..];
        Self { spans, text: Letters::default(), len: Extent { len: len - over, utf16: len - over }, has_break: false }
    }

    /// Returns a leaf with the same text for another span of the same length. Shared text is not copied.
    pub(crate) fn with_span(&self, span: Span) -> Self {
        Self { spans: Vec::from([span]), text: self.text.clone(), len: self.len, has_break: self.has_break }
    }

    pub(super) fn is_shared(&self) -> bool {
        matches!(self.text, Letters::Shared(_))
    }

    /// How many elements a reader sees before a gap.
    pub(super) fn shown_before(&self, gap: Gap) -> usize {
        let before: usize = self.spans[..gap.span].iter().map(Span::shown).sum();
        before + self.spans.get(gap.span).map_or(0, |span| span.take(gap.offset).shown())
    }

    #[inline]
    pub(super) fn byte_at(&self, element: usize) -> usize {
        byte_at(&self.text, self.len.len, element)
    }

    /// Makes one of a span and the next one, if they belong together.
    #[inline]
    pub(super) fn join(&mut self, at: usize) {
        if let [span, next, ..] = &mut self.spans[at..]
            && span.goes_on_in(next)
        {
            span.len += next.len;
            self.spans.remove(at + 1);
        }
    }

    /// Appends the spans and the text of the next leaf, and joins the two spans that meet if they belong together.
    pub(super) fn absorb(&mut self, next: &Self) {
        let last_own = self.spans.len().saturating_sub(1);
        self.spans.extend_from_slice(&next.spans);
        self.text.to_mut().push_str(&next.text);
        self.len += next.len;
        self.has_break |= next.has_break;
        self.join(last_own);
    }

    /// Splits an overfull leaf, and returns its second half. It halves the spans if there are too many of those, and
    /// else the elements, which may cut a span in two.
    pub(super) fn halve(&mut self) -> Self {
        let at = if self.spans.len() > SPANS_MAX {
            self.spans.len() / 2
        } else {
            // Find the span that has the middle element, and cut it behind that element.
            let half = self.len.len / 2;
            let mut shown_so_far = 0;
            let reaches = |span: &Span| {
                shown_so_far += span.shown();
                shown_so_far >= half
            };
            let at = self.spans.iter().position(reaches).unwrap_or(0);
            let span = self.spans[at];
            let kept_len = span.len - (shown_so_far - half) as u32;
            if kept_len < span.len {
                self.spans[at] = span.take(kept_len);
                self.spans.insert(at + 1, span.skip(kept_len));
            }
            at + 1
        };

        let elements_kept = self.spans[..at].iter().map(Span::shown).sum();
        let byte = self.byte_at(elements_kept);
        let text = Letters::Own(self.text.to_mut().split_off(byte));
        let spans = self.spans.split_off(at);
        let all = self.len;
        self.len = extent(elements_kept, &self.text);
        self.has_break = has_break(&self.text);
        Self { spans, has_break: has_break(&text), text, len: all - self.len }
    }

    pub(super) fn is_full(&self) -> bool {
        self.spans.len() > SPANS_MAX || self.len.len > ELEMENTS_MAX
    }

    /// Whether it is worth joining with another one.
    pub(super) fn has_few(&self, other: &Self) -> bool {
        self.spans.len() + other.spans.len() <= SPANS_MAX / FEW && self.len.len + other.len.len <= ELEMENTS_MAX / FEW
    }
}

/// Returns true if a text contains `\n`. Leaves cache that, so that a search for the ends of a line can skip them.
#[inline]
pub(super) fn has_break(text: &str) -> bool {
    if !cfg!(crdt_small) {
        return text.as_bytes().contains(&b'\n');
    }

    // The standard library goes by four bytes in WebAssembly, so this tests eight at a time. The XOR turns each `\n`
    // into a zero byte, which `has_zero` detects.
    const ONES: u64 = u64::MAX / 0xff;
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let has_zero = |word: u64| word.wrapping_sub(ONES) & !word & ONES << 7 != 0;
    words.iter().any(|word| has_zero(u64::from_le_bytes(*word) ^ (ONES * 0x0a))) || rest.contains(&b'\n')
}

/// Returns whether the text of a large leaf has line breaks, or `None` if searching it would take long scans. It must
/// be ASCII, so that an index is a byte offset, and have breaks either nowhere or in each [`ELEMENTS_MAX`] bytes.
pub(super) fn breaks_of_large(text: &str) -> Option<bool> {
    let mut breaks = (0..LARGE).step_by(ELEMENTS_MAX).map(|at| has_break(&text[at..at + ELEMENTS_MAX]));
    if text.len() == LARGE { breaks.next().filter(|first| breaks.all(|other| other == *first)) } else { None }
}

/// The length of that many elements with this text.
#[inline]
pub(crate) fn extent(len: usize, text: &str) -> Extent {
    // A character takes two units in UTF-16 if it takes four bytes in UTF-8. These begin with 0xf0 or more.
    let wide = if text.len() == len { 0 } else { text.bytes().filter(|byte| *byte >= 0xf0).count() };
    Extent { len, utf16: len + wide }
}
