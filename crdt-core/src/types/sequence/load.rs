//! Puts many elements in order at once, by one walk through the tree of their branches.

use alloc::vec::Vec;

use super::Sequence;
use super::order::ROOT;
use super::rope::Span;
use crate::sort::Sort as _;

impl Sequence {
    /// Puts elements without text into a sequence that has branches and no elements yet. The spans of a branch must stand
    /// beside each other, ascending.
    pub(super) fn load(&mut self, mut spans: Vec<Span>) {
        // The walk pays only for many spans. The build for browsers leaves it out, to keep the download small.
        if cfg!(not(crdt_small)) && spans.len() > 1 {
            let restored = spans.extract_if(.., |span| self.branch(span.branch).is_restored()).collect();
            self.walk(core::mem::replace(&mut spans, restored));
        }
        spans.into_iter().for_each(|span| self.put(self.placed(span), ""));
    }

    fn walk(&mut self, mut spans: Vec<Span>) {
        spans.iter().for_each(|span| self.order.hold(span.branch, span.len));
        let order = &self.order;
        let mut children: Vec<(u32, u32, u32)> = (1..order.slots() as u32)
            .filter(|slot| !order.known(*slot).is_restored())
            .map(|slot| (order.hook(slot).0, order.hook(slot).1.after(), slot))
            .collect();
        let place = |slot| (order.hook(slot).1, order.known(slot).head());
        children.order_by(|one, other| {
            (one.0, one.1).cmp(&(other.0, other.1)).then_with(|| place(one.2).cmp(&place(other.2)))
        });
        // For each branch, where its next child and its next span stand in those lists.
        let mut next = alloc::vec![(usize::MAX, usize::MAX); order.slots()];
        children.iter().enumerate().rev().for_each(|(at, (above, ..))| next[*above as usize].0 = at);
        spans.iter().enumerate().rev().for_each(|(at, span)| next[span.branch as usize].1 = at);
        let mut branch = ROOT;
        loop {
            let (next_child, next_span) = &mut next[branch as usize];
            let child = children.get(*next_child).filter(|(above, ..)| *above == branch);
            let end = child.map_or(u32::MAX, |(_, after, _)| *after);
            while let Some(span) = spans.get_mut(*next_span).filter(|span| span.branch == branch && span.index < end) {
                let len = span.len.min(end - span.index);
                self.rope.push(span.take(len));
                *span = span.skip(len);
                *next_span += usize::from(span.len == 0);
            }
            match child {
                Some((.., child)) => (*next_child, branch) = (*next_child + 1, *child),
                None if branch == ROOT => return,
                None => branch = order.hook(branch).0,
            }
        }
    }
}
