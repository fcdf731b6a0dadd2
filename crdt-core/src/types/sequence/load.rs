//! Puts many elements in order at once, by one walk through the tree of their branches.
//!
//! The walk is in order: it emits the elements of a branch up to the hook of its next child, then all of that child,
//! and so on. That avoids one search for each span.

use alloc::vec::Vec;

use super::Sequence;
use super::grouped::Grouped;
use super::order::ROOT;
use super::rope::{Rope, Span};
use crate::collections::sort::Sort as _;

/// So many elements fill several leaves of the rope.
const LONG: u32 = 1_024;

/// How far the walk has got in one branch.
#[derive(Clone, Copy)]
struct Progress {
    /// The index of the next child among those of the branch.
    next_child: usize,
    /// The index of the branch's next span among all spans. It is out of range if the branch has none.
    next_span: usize,
}

impl Sequence {
    /// Puts the decoded elements, still without text, into a sequence that has branches and no elements yet. The spans
    /// of a branch must stand beside each other, ascending.
    pub(super) fn load(&mut self, mut spans: Vec<Span>) {
        // The walk pays only for several spans, or a long one.
        if spans.len() > 1 || spans.first().is_some_and(|only| only.len > LONG) {
            let is_restored = |span: &Span| self.branch(span.branch).is_restored();
            let restored: Vec<_> = spans.iter().copied().filter(is_restored).collect();
            spans.retain(|span| !is_restored(span));
            self.walk(core::mem::replace(&mut spans, restored));
        }

        // Text that an undo has restored shares its places with other elements, so it is always put in one span at a
        // time.
        for span in spans {
            self.put(self.placed(span), "");
        }
    }

    /// Builds the rope from spans, none of which is restored text, by an in-order walk through all branches. It needs
    /// no stack, as each branch knows its parent and how far it has got.
    fn walk(&mut self, mut spans: Vec<Span>) {
        // A branch counts its elements, and is forgotten when it has none left.
        for span in spans.iter() {
            self.order.hold(span.branch, span.len);
        }
        let order = &self.order;

        // Lists the handle of each branch, after the number of elements of its parent that stand before it. They are
        // then grouped by parent, and sorted within each group.
        let children: Vec<(u32, u32)> = (1..order.handles() as u32)
            .filter(|handle| !order.known(*handle).is_restored())
            .map(|handle| (order.hook(handle).1.after(), handle))
            .collect();
        let mut ordered = Vec::with_capacity(spans.len() + children.len());
        let mut children = Grouped::new(&children, order.handles(), |(_, handle)| order.above(*handle));
        let place = |handle| (order.hook(handle).1, order.known(handle).head());
        for handle in 0..order.handles() as u32 {
            children
                .of(handle)
                .order_by(|one, other| one.0.cmp(&other.0).then_with(|| place(one.1).cmp(&place(other.1))));
        }

        let mut progress = alloc::vec![Progress { next_child: 0, next_span: usize::MAX }; order.handles()];
        for (at, span) in spans.iter().enumerate().rev() {
            progress[span.branch as usize].next_span = at;
        }

        let mut branch = ROOT;
        loop {
            // Emits the elements of this branch that stand before its next child.
            let Progress { next_child, next_span } = &mut progress[branch as usize];
            let child = children.of(branch).get(*next_child);
            let end = child.map_or(u32::MAX, |(after, _)| *after);
            while let Some(span) = spans.get_mut(*next_span).filter(|span| span.branch == branch && span.index < end) {
                let len = span.len.min(end - span.index);
                ordered.push(span.take(len));
                *span = span.skip(len);
                *next_span += usize::from(span.len == 0);
            }

            // Descends into that child, or returns to the parent after the last one.
            match child {
                Some((.., child)) => (*next_child, branch) = (*next_child + 1, *child),
                None if branch == ROOT => break,
                None => branch = order.above(branch),
            }
        }
        self.rope = Rope::of(&mut ordered);
    }
}
