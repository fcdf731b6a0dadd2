//! Puts many elements in order at once, by one walk through the tree of their branches.

use alloc::vec::Vec;

use super::Sequence;
use super::grouped::Grouped;
use super::order::ROOT;
use super::rope::{Rope, Span};
use crate::collections::sort::Sort as _;

/// So many elements fill several leaves of the rope.
const LONG: u32 = 1_024;

impl Sequence {
    /// Puts elements without text into a sequence that has branches and no elements yet. The spans of a branch must stand
    /// beside each other, ascending.
    pub(super) fn load(&mut self, mut spans: Vec<Span>) {
        // The walk pays only for several spans, or a long one.
        if spans.len() > 1 || spans.first().is_some_and(|only| only.len > LONG) {
            let is_restored = |span: &Span| self.branch(span.branch).is_restored();
            let restored: Vec<_> = spans.iter().copied().filter(is_restored).collect();
            spans.retain(|span| !is_restored(span));
            self.walk(core::mem::replace(&mut spans, restored));
        }
        spans.into_iter().for_each(|span| self.put(self.placed(span), ""));
    }

    fn walk(&mut self, mut spans: Vec<Span>) {
        spans.iter().for_each(|span| self.order.hold(span.branch, span.len));
        let order = &self.order;
        // Each child with how many elements of the branch above stand before it.
        let children: Vec<(u32, u32)> = (1..order.slots() as u32)
            .filter(|slot| !order.known(*slot).is_restored())
            .map(|slot| (order.hook(slot).1.after(), slot))
            .collect();
        let mut ordered = Vec::with_capacity(spans.len() + children.len());
        let mut children = Grouped::new(&children, order.slots(), |(_, slot)| order.above(*slot));
        let place = |slot| (order.hook(slot).1, order.known(slot).head());
        for slot in 0..order.slots() as u32 {
            children
                .of(slot)
                .order_by(|one, other| one.0.cmp(&other.0).then_with(|| place(one.1).cmp(&place(other.1))));
        }

        // For each branch, which of its children is next, and which of all spans.
        let mut next = alloc::vec![(0, usize::MAX); order.slots()];
        spans.iter().enumerate().rev().for_each(|(at, span)| next[span.branch as usize].1 = at);
        let mut branch = ROOT;
        loop {
            let (next_child, next_span) = &mut next[branch as usize];
            let child = children.of(branch).get(*next_child);
            let end = child.map_or(u32::MAX, |(after, _)| *after);
            while let Some(span) = spans.get_mut(*next_span).filter(|span| span.branch == branch && span.index < end) {
                let len = span.len.min(end - span.index);
                ordered.push(span.take(len));
                *span = span.skip(len);
                *next_span += usize::from(span.len == 0);
            }

            match child {
                Some((.., child)) => (*next_child, branch) = (*next_child + 1, *child),
                None if branch == ROOT => break,
                None => branch = order.above(branch),
            }
        }
        self.rope = Rope::of(&mut ordered);
    }
}
