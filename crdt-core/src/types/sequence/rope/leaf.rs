//! A few spans with their text.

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

/// A long run [may lie](may_stay_large) in leaves of this many elements. The first edit in one cuts it up.
pub(crate) const LARGE: usize = 16 * ELEMENTS_MAX;

/// The text of a leaf. Copies of a large leaf share theirs until it is edited.
#[derive(Clone)]
pub(super) enum Letters {
    Own(String),
    Shared(Arc<str>),
}

impl Letters {
    #[inline]
    pub(super) fn to_mut(&mut self) -> &mut String {
        if let Self::Shared(_) = self {
            self.unshare();
        }
        let Self::Own(text) = self else { unreachable!() };
        text
    }

    #[cold]
    fn unshare(&mut self) {
        *self = Self::Own(String::from(&**self));
    }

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
    /// Takes spans off the front until a leaf is full enough. The leaf has no text yet.
    pub(super) fn take_from(rest: &mut &mut [Span]) -> Self {
        // The end of the run goes into a usual leaf, as somebody may type there.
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

        let mut spans = rest[..count].to_vec();
        let last = count - 1;
        let over = len.saturating_sub(LOADED_MAX);
        spans[last].len -= over as u32;
        rest[last] = rest[last].skip(spans[last].len);
        *rest = &mut core::mem::take(rest)[if over > 0 { last } else { count }..];
        Self { spans, text: Letters::default(), len: Extent { len: len - over, utf16: len - over }, has_break: false }
    }

    /// A leaf with the same text for another span.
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

    /// Appends all of the next leaf.
    pub(super) fn absorb(&mut self, next: &Self) {
        let seam = self.spans.len().saturating_sub(1);
        self.spans.extend_from_slice(&next.spans);
        self.text.to_mut().push_str(&next.text);
        self.len += next.len;
        self.has_break |= next.has_break;
        self.join(seam);
    }

    /// Takes out the second half.
    pub(super) fn halve(&mut self) -> Self {
        let at = if self.spans.len() > SPANS_MAX {
            self.spans.len() / 2
        } else {
            let half = self.len.len / 2;
            let mut before = 0;
            let reaches = |span: &Span| {
                before += span.shown();
                before >= half
            };
            let at = self.spans.iter().position(reaches).unwrap_or(0);
            let span = self.spans[at];
            let first = span.len - (before - half) as u32;
            if first < span.len {
                self.spans[at] = span.take(first);
                self.spans.insert(at + 1, span.skip(first));
            }
            at + 1
        };

        let stays = self.spans[..at].iter().map(Span::shown).sum();
        let byte = self.byte_at(stays);
        let text = Letters::Own(self.text.to_mut().split_off(byte));
        let spans = self.spans.split_off(at);
        let all = self.len;
        self.len = extent(stays, &self.text);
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

#[inline]
pub(super) fn has_break(text: &str) -> bool {
    if !cfg!(crdt_small) {
        return text.as_bytes().contains(&b'\n');
    }
    // The standard library goes by four bytes in WebAssembly.
    const ONES: u64 = u64::MAX / 0xff;
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let has_zero = |word: u64| word.wrapping_sub(ONES) & !word & ONES << 7 != 0;
    words.iter().any(|word| has_zero(u64::from_le_bytes(*word) ^ (ONES * 0x0a))) || rest.contains(&b'\n')
}

/// Whether no look into a large leaf with this text takes a long scan: it is ASCII, and has no line breaks or has them all along.
pub(super) fn may_stay_large(text: &str) -> bool {
    let mut breaks = (0..LARGE).step_by(ELEMENTS_MAX).map(|at| has_break(&text[at..at + ELEMENTS_MAX]));
    text.len() == LARGE && breaks.next().is_some_and(|first| breaks.all(|other| other == first))
}

/// The length of that many elements with this text.
#[inline]
pub(crate) fn extent(len: usize, text: &str) -> Extent {
    // A character takes two units in UTF-16 if it takes four bytes in UTF-8. These begin with 0xf0 or more.
    let wide = if text.len() == len { 0 } else { text.bytes().filter(|byte| *byte >= 0xf0).count() };
    Extent { len, utf16: len + wide }
}
