//! Copies a run of text from one sequence to another. Large leaves are shared, so the parts of a sync stay where they were decoded.

use alloc::string::String;

use super::order::ROOT;
use super::rope::{LARGE, Leaf, Span};
use super::{Meeting, Sequence};
use crate::DotRun;

impl Sequence {
    /// Puts elements into a branch. Their text lies in the branch `theirs` of another sequence.
    #[inline]
    pub(crate) fn copy(&mut self, dots: DotRun, slot: u32, source: &Self, theirs: u32) {
        let span = self.span(dots, slot);
        if (span.len as usize) < LARGE || span.restored != ROOT || source.has_restored {
            return self.put(span, &source.text_of(dots, theirs));
        }
        self.copy_long(span, source, source.span(dots, theirs));
    }

    #[inline(never)]
    fn copy_long(&mut self, mut rest: Span, source: &Self, theirs: Span) {
        // The text since the last shared leaf, and its elements.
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

    /// Puts in a span with the text of a leaf, if its place is new and lies between two leaves. Returns whether it has.
    fn share(&mut self, span: Span, leaf: &Leaf) -> bool {
        let Meeting { gap, len, known, .. } = self.meet(&span);
        let fits = known.is_none() && len == span.len && self.rope.is_end_of_leaf(gap);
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
