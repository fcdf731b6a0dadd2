//! Copies a run of text from one sequence to another.
//!
//! A large leaf of the rope keeps its text behind a reference count, so a copy can share it. Then the parts of a sync
//! stay in memory where they were decoded.

use alloc::string::String;

use super::order::ROOT;
use super::rope::{LARGE, Leaf, Span};
use super::{Meeting, Sequence};
use crate::clock::dot::DotRun;

impl Sequence {
    /// Inserts the characters with these dots into the branch of `handle`. Their text lies in the branch `theirs` of
    /// `source`. Only a long run can share leaves, and only if no text that an undo has restored is involved. `ROOT` in
    /// `restored` means that the run is not such text.
    #[inline]
    pub(crate) fn copy(&mut self, dots: DotRun, handle: u32, source: &Self, theirs: u32) {
        let span = self.span(dots, handle);
        if (span.len as usize) < LARGE || span.restored != ROOT || source.has_restored {
            return self.put(span, &source.text_of(dots, theirs));
        }
        self.copy_long(span, source, source.span(dots, theirs));
    }

    /// Inserts the span `rest` with the text of the span `theirs` of `source`. It shares each large leaf that lies
    /// wholly in that span, where it can, and copies the text between those.
    #[inline(never)]
    fn copy_long(&mut self, mut rest: Span, source: &Self, theirs: Span) {
        // The text since the last shared leaf that is not inserted yet, and its number of elements.
        let mut text = String::new();
        let mut len = 0;
        source.visit_pieces(theirs, &mut |piece, meeting| {
            if let Some(leaf) = source.rope.shared_leaf(meeting.gap, piece.len) {
                if len > 0 {
                    self.put(rest.take(len), &text);
                    rest = rest.skip(len);
                    len = 0;
                    text.clear();
                }
                if self.share(rest.take(piece.len), leaf) {
                    rest = rest.skip(piece.len);
                    return;
                }
            }
            text.push_str(source.rope.text_of(meeting.gap, piece.len));
            len += piece.len;
        });

        if len > 0 {
            self.put(rest, &text);
        }
    }

    /// Inserts a span as a new leaf that shares the text of `leaf`. Returns false, and inserts nothing, unless all its
    /// elements are new and belong in one gap at the end of a leaf.
    fn share(&mut self, span: Span, leaf: &Leaf) -> bool {
        let Meeting { gap, len, known, .. } = self.meet(&span);
        let fits = known.is_none() && len == span.len && self.rope.is_end_of_leaf(gap);

        // Forgetting a tombstone changes the rope, so the gap is no longer valid then.
        if !fits || self.forget_taken_back(gap, span.first()) {
            return false;
        }
        self.order.hold(span.branch, span.len);
        self.rope.add_leaf(gap, leaf.with_span(span));
        #[cfg(test)]
        crate::short_paths::ShortPath::SharedLeaf.count();
        true
    }
}
