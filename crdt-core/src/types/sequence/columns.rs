//! How sequences are written: the branches that hold something, and which of their elements are there.
//!
//! ```text
//! sequences := replicas · per sequence: count of branches · their heads · per branch: above · hook · elements
//! replicas  := count · (index in the table of ids + 1, or 0 and the 16 bytes of one that is not there)*
//! head      := same replica as before: counter − the one before << 1, or else: replicas further << 1 | 1 · counter
//! above     := own number − that of the branch above (zigzag); branches are numbered from 1 by their heads, the root is 0
//! hook      := index << 2 | right? << 1 | ranked? · (if ranked: whole steps (zigzag) << 1 | more? · [fraction])
//!              a branch of restored text is written as a right one that is ranked by 0 steps
//! elements  := length << 1, if they are one run from number 0, or else: runs << 1 | 1 · (gap · length − 1)*
//! ```
//!
//! The dot of an element follows from its branch and its number, so it is not written.
//!
//! In memory a branch is known by its handle, and in the bytes by its number among those that are written.

use core::cmp::Ordering;

use alloc::vec::Vec;

use super::branch::{Branch, Hook, STEP, Side};
use super::order::{Order, Point, ROOT};
use super::rope::Span;
use super::{DEPTH_MAX, Sequence};
use crate::ReplicaId;
use crate::clock::dot::{COUNTER_MAX, Dot};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::collections::nested::Nested as _;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;

/// The fewest bytes that a branch takes.
pub(super) const BRANCH_BYTES_MIN: usize = 4;

/// How the elements of a branch begin if they are one run, which does not start at index 0.
pub(super) const ONE_RUN: u8 = 3;

/// The writers of the branches that are written, ascending.
pub(super) type Replicas = SmallVec<ReplicaId, 1>;

/// Orders branches as they are numbered: by their heads. Two have one head only if two replicas write under one id.
/// Their places tell them apart.
fn compare_branches(order: &Order, one: u32, other: u32) -> Ordering {
    let first = |branch| Point { branch, index: 0 };
    let head = |handle| order.known(handle).head();
    head(one).cmp(&head(other)).then_with(|| order.compare(first(one), first(other)))
}

/// What is written of one sequence.
struct Listed<'s> {
    sequence: &'s Sequence,
    /// The handles of the branches that are needed, by number.
    handles: Vec<u32>,
    /// The number of each handle's branch; 0 for the root, and for those that only removed elements need.
    numbers: Vec<u32>,
    /// By number and index. Each names its branch by number, not by handle.
    spans: Vec<Span>,
}

impl<'s> Listed<'s> {
    /// Lists the branches and spans to write, in canonical order, so that equal sequences give equal bytes whatever
    /// their handles are.
    fn of(sequence: &'s Sequence) -> Self {
        let order = &sequence.order;
        let mut handles = Vec::with_capacity(order.len());
        let mut numbers = alloc::vec![0; order.handles()];

        // Mark each branch that has a live element, and all above it: `order.hook` returns the parent's handle and the
        // hook. The mark 1 is replaced by the number below.
        let mut spans = sequence.all_owned();
        for span in &spans {
            let mut handle = span.branch;
            while handle != ROOT && numbers[handle as usize] == 0 {
                numbers[handle as usize] = 1;
                handle = order.hook(handle).0;
            }
        }

        // Handles are mostly in the order of their heads already.
        handles.extend((0..order.handles() as u32).filter(|handle| numbers[*handle as usize] != 0));
        handles.order_by(|one, other| compare_branches(order, *one, *other));
        for (handle, number) in handles.iter().zip(1..) {
            numbers[*handle as usize] = number;
        }
        for span in spans.iter_mut() {
            span.branch = numbers[span.branch as usize];
        }
        let spans = sequence.by_branch(spans);
        Self { sequence, handles, numbers, spans }
    }

    fn heads(&self) -> impl Iterator<Item = Dot> {
        self.handles.iter().map(|handle| self.sequence.branch(*handle).head())
    }

    /// Writes one sequence: the count of its branches, their heads, and then the parent, hook and elements of each.
    /// `replicas` are the writers of all heads, ascending.
    fn write(&self, replicas: &[ReplicaId], to: &mut Encoder<'_>) {
        to.varint(self.handles.len() as u64);
        let mut replica = 0;
        let mut counter = 0;
        for head in self.heads() {
            let further = replicas[replica..].partition_point(|replica| *replica < head.replica());
            if further == 0 {
                to.varint((head.counter() - counter) << 1);
            } else {
                to.varint((further as u64) << 1 | 1);
                to.varint(head.counter());
            }
            replica += further;
            counter = head.counter();
        }

        let mut spans = self.spans.as_slice();
        for (handle, number) in self.handles.iter().zip(1..) {
            let (above, hook) = self.sequence.order.hook(*handle);
            to.zigzag(i64::from(number) - i64::from(self.numbers[above as usize]));
            write_hook(hook, to);
            let (here, rest) = spans.split_at(spans.iter().take_while(|span| span.branch == number).count());
            spans = rest;
            if let [Span { index: 0, len, .. }] = here {
                to.varint(u64::from(*len) << 1);
                continue;
            }

            to.varint((here.len() as u64) << 1 | 1);
            let mut end = 0;
            for span in here {
                to.varint(u64::from(span.index - end));
                to.varint(u64::from(span.len - 1));
                end = span.index + span.len;
            }
        }
    }
}

/// Writes the branches and the positions of the elements of some sequences, none of which is empty. The caller writes
/// the content of the elements.
pub(crate) fn write(sequences: &[&Sequence], to: &mut Encoder<'_>) {
    let listed: Vec<Listed<'_>> = sequences.iter().map(|sequence| Listed::of(sequence)).collect();
    // Not only those whose dots are written: a branch may hang on one that somebody else wrote.
    let mut replicas: Vec<ReplicaId> = listed.iter().through(Listed::heads).map(Dot::replica).collect();
    replicas.order();
    replicas.dedup();
    write_replicas(&replicas, to);
    for listed in listed.iter() {
        listed.write(&replicas, to);
    }
}

/// Writes the list of replicas with which the bytes of sequences begin.
pub(super) fn write_replicas(replicas: &[ReplicaId], to: &mut Encoder<'_>) {
    // Tell the caller that the next edit will likely repeat most of these bytes.
    to.has_sequence = true;
    to.varint(replicas.len() as u64);
    for replica in replicas {
        to.any_id(*replica);
    }
}

/// Reads what [`write_replicas`] wrote.
pub(super) fn read_replicas(from: &mut Decoder<'_>) -> Result<Replicas, DecodeError> {
    let mut replicas = Replicas::new();
    for _ in 0..from.count(1)? {
        let id = from.any_id()?;
        from.spelled(replicas.last().is_none_or(|before| *before < id))?;
        replicas.push(id);
    }
    Ok(replicas)
}

/// Writes a hook, which says where a branch hangs on the one above it: the index of an element, a side, and a rank
/// among the branches there. The usual rank 0 takes no bytes.
pub(super) fn write_hook(hook: &Hook, to: &mut Encoder<'_>) {
    let is_ranked = hook.rank != 0 || hook.side == Side::Same;
    let flags = u64::from(hook.side != Side::Left) << 1 | u64::from(is_ranked);
    to.varint(u64::from(hook.index) << 2 | flags);
    if is_ranked {
        let steps = hook.rank.div_euclid(STEP);
        let fraction = hook.rank.rem_euclid(STEP);
        to.zigzag(steps << 1 | i64::from(fraction != 0));
        if fraction != 0 {
            // Halves and quarters have few leading bits. Written backwards they are small numbers. A fraction has 40
            // bits, so the shift drops the other 24.
            to.varint((fraction as u64).reverse_bits() >> 24);
        }
    }
}

/// Reads what [`write_hook`] wrote. Fails if the index or the rank is out of range.
pub(super) fn read_hook(from: &mut Decoder<'_>) -> Result<Hook, DecodeError> {
    let index_and_flags = from.varint()?;
    let index = u32::try_from(index_and_flags >> 2).ok().filter(|index| *index < u32::MAX);
    let index = index.ok_or_else(|| from.error(DecodeErrorKind::TooLarge))?;
    let mut rank = 0;
    if index_and_flags & 1 == 1 {
        let steps = from.zigzag()?;
        let mut fraction = 0;
        if steps & 1 == 1 {
            let backwards = from.varint()?;
            from.spelled((1..STEP as u64).contains(&backwards))?;
            fraction = (backwards << 24).reverse_bits() as i64;
        }
        let whole = (steps >> 1).checked_mul(STEP).and_then(|whole| whole.checked_add(fraction));
        rank = whole.ok_or_else(|| from.error(DecodeErrorKind::TooLarge))?;
    }

    // A right hook that spells out the rank 0 stands for restored text. A left one never spells it out.
    from.spelled(index_and_flags & 3 != 1 || rank != 0)?;
    let side = match index_and_flags & 3 {
        3 if rank == 0 => Side::Same,
        2 | 3 => Side::Right,
        _ => Side::Left,
    };
    Ok(Hook { index, side, rank })
}

/// Reads `count` sequences, whose elements have no text yet. Each element takes at least one more byte.
pub(crate) fn read(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Sequence>, DecodeError> {
    let replicas = read_replicas(from)?;
    let mut has_head = alloc::vec![false; replicas.len()];
    let mut sequences = Vec::new();
    let mut elements = 0;
    for _ in 0..count {
        let heads = read_heads(&replicas, &mut has_head, from)?;
        sequences.push(read_one(&heads, &mut elements, from)?);
    }
    from.spelled(!has_head.contains(&false))?;
    Ok(sequences)
}

/// Reads the count of a sequence's branches, and the head of each. Each head is relative to the one before, and names
/// its writer by an index into `replicas`. It sets `has_head` at each such index.
fn read_heads(replicas: &[ReplicaId], has_head: &mut [bool], from: &mut Decoder<'_>) -> Result<Vec<Dot>, DecodeError> {
    let mut replica = 0u64;
    let mut counter = 0u64;
    let count = from.count(BRANCH_BYTES_MIN)?;
    // An empty sequence is never written, and would take a hundred times as much memory as bytes.
    if count == 0 {
        return Err(from.error(DecodeErrorKind::NotCanonical));
    }

    let mut heads = Vec::with_capacity(count);
    for _ in 0..count {
        let step = from.varint()?;
        if step & 1 == 0 {
            counter = counter.saturating_add(step >> 1);
        } else {
            from.spelled(step >> 1 > 0)?;
            replica = replica.saturating_add(step >> 1);
            counter = from.varint()?;
        }
        let writer = usize::try_from(replica).ok().and_then(|at| replicas.get(at));
        let writer = writer.ok_or_else(|| from.error(DecodeErrorKind::UnknownId))?;
        has_head[replica as usize] = true;
        heads.push(Dot::new(*writer, counter).ok_or_else(|| from.error(DecodeErrorKind::Counter))?);
    }
    Ok(heads)
}

/// Reads the parent, hook and elements of the branch of each head, and builds the sequence, still without text. Fails
/// unless the branches form a tree within the depth limit, and all dots are in range.
///
/// `elements` sums the elements of all sequences so far. The content of each takes at least one later byte, so a short
/// input cannot claim many of them.
fn read_one(heads: &[Dot], elements: &mut u64, from: &mut Decoder<'_>) -> Result<Sequence, DecodeError> {
    // Branches are numbered from 1, so `rows[number - 1]` has the number of a branch's parent, and its hook.
    let mut rows = Vec::with_capacity(heads.len());
    let mut spans = Vec::with_capacity(heads.len());
    let elements_before = *elements;
    for (number, head) in (1..).zip(heads) {
        let above = i64::checked_sub(number, from.zigzag()?).and_then(|above| usize::try_from(above).ok());
        let above = above.filter(|above| *above <= heads.len());
        let above = above.ok_or_else(|| from.error(DecodeErrorKind::TooLarge))?;
        let hook = read_hook(from)?;
        rows.push((above, hook));

        // Text that an undo has restored (`Side::Same`) stands at the places of its original, from `hook.index` on in
        // the branch above. So its indexes and dots must fit that branch too, which cannot be the root.
        let (shift, original_counter) = match (hook.side, above) {
            (Side::Same, 0) => return Err(from.error(DecodeErrorKind::NotCanonical)),
            (Side::Same, _) => (u64::from(hook.index), heads[above - 1].counter()),
            _ => (0, 0),
        };
        // No run may end beyond the last index, or need a dot beyond the last counter.
        let end_max = (u64::from(u32::MAX) - shift)
            .min((COUNTER_MAX + 1).saturating_sub(head.counter().max(original_counter + shift)));
        // An even `size` is the length of one run from index 0, and an odd one a count of runs.
        let size = from.varint()?;
        let mut end = 0u64;
        for nth in 0..if size & 1 == 0 { 1 } else { size >> 1 } {
            let (first, len) = if size & 1 == 0 {
                (0, size >> 1)
            } else {
                (end.saturating_add(from.varint()?), from.varint()?.saturating_add(1))
            };

            // Runs that touch are one, and a single run from index 0 has the short form.
            from.spelled(first > end || (nth == 0 && size != u64::from(ONE_RUN)))?;
            end = first.saturating_add(len);
            *elements = elements.saturating_add(len);
            if *elements > from.remaining() as u64 {
                return Err(from.error(DecodeErrorKind::TooShort));
            }

            if len == 0 || end > end_max {
                return Err(from.error(DecodeErrorKind::Counter));
            }
            spans.push(Span::new(Point { branch: number as u32, index: first as u32 }, len as u32));
        }
    }

    let mut sequence = Sequence::with_seed(from.seed());
    // A branch may be written before the one that it hangs on.
    let mut handles = Vec::from([Some(ROOT)]);
    handles.resize(rows.len() + 1, None);
    sequence.order.make_room(rows.len());

    // Enter the branches from the top down: climb to the nearest one that has a handle, and then enter those passed.
    let mut way = Vec::new();
    for number in 1..handles.len() {
        let mut next = number;
        let mut handle = loop {
            if let Some(handle) = handles[next] {
                break handle;
            }
            way.push(next);
            // If they hang on each other in a circle, this has no end.
            if way.len() > DEPTH_MAX as usize + 1 {
                return Err(from.error(DecodeErrorKind::TooDeep));
            }
            next = rows[next - 1].0;
        };
        while let Some(next) = way.pop() {
            let order = &mut sequence.order;
            // Nothing hangs on restored text.
            if order.branch(handle).is_some_and(Branch::is_restored) {
                return Err(from.error(DecodeErrorKind::NotCanonical));
            }

            let branches_before = order.len();
            let branch = Branch::new(order.branch(handle), rows[next - 1].1, heads[next - 1]);
            handle = order.child(handle, &branch);
            // If no branch was added, the bytes list this one twice.
            if order.len() == branches_before {
                return Err(from.error(DecodeErrorKind::KeyTwice));
            }
            // Restored text counts at the depth of its original.
            if branch.place(0).0.depth() > DEPTH_MAX {
                return Err(from.error(DecodeErrorKind::TooDeep));
            }
            handles[next] = Some(handle);
        }
    }

    for span in spans.iter_mut() {
        span.branch = handles[span.branch as usize].unwrap_or(ROOT);
    }
    sequence.load(spans);

    if from.checks_spelling() {
        let order = &sequence.order;
        let numbered = handles[1..].iter().flatten();
        from.spelled(numbered.is_sorted_by(|one, other| compare_branches(order, **one, **other).is_lt()))?;
        from.spelled(order.are_all_needed())?;

        // Of covered elements with one place and one dot, the sequence keeps only one.
        from.spelled((sequence.len().len + sequence.covered.len()) as u64 == *elements - elements_before)?;
    }
    Ok(sequence)
}
