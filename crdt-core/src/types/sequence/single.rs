//! The bytes of a sequence with one element, written and read without the sequence. `columns.rs` has the format.
//!
//! The reader takes only the canonical spelling. It returns `None` for all else, and leaves the verdict to the general reader.

use alloc::vec::Vec;

use super::branch::{Branch, Hook, Side};
use super::columns::{BRANCH_BYTES_MIN, read_hook, write_hook};
use super::{DEPTH_MAX, Name};
use crate::codec::{Decoder, Encoder};
use crate::collections::sort::Sort as _;
use crate::{Dot, ReplicaId};

/// How a branch says that it has no elements, only the first one, or one run of them.
const NONE: u8 = 1;
const FIRST: u8 = 2;
const ONE_RUN: u8 = 3;
/// The next head is one of the next replica.
const NEXT_REPLICA: u64 = 3;

pub(crate) fn write(branch: &Branch, index: u32, to: &mut Encoder<'_>) -> Option<()> {
    let mut all = Vec::with_capacity(branch.depth() as usize);
    all.extend(branch.way_up());
    all.reverse();
    // What one writer types lies below what it has typed before.
    let ascends = |all: &[&Branch]| all.is_sorted_by(|one, other| one.head() < other.head());
    let mut numbers = Vec::new();
    if !ascends(&all) {
        all.order_by_key(|step| step.head());
        ascends(&all).then_some(())?;
        numbers.resize(all.len() + 1, 0);
        all.iter().zip(1..).for_each(|(step, number)| numbers[step.depth() as usize] = number);
    }
    (!branch.is_restored()).then_some(())?;
    to.has_sequence = true;
    let by_replica = || all.chunk_by(|one, other| one.head().replica() == other.head().replica());
    to.varint(by_replica().count() as u64);
    by_replica().for_each(|steps| to.any_id(steps[0].head().replica()));
    to.varint(all.len() as u64);
    let (mut replica, mut counter) = (all[0].head().replica(), 0);
    for step in &all {
        let head = step.head();
        if head.replica() == replica {
            to.varint((head.counter() - counter) << 1);
        } else {
            to.varint(NEXT_REPLICA);
            to.varint(head.counter());
        }
        (replica, counter) = (head.replica(), head.counter());
    }
    for step in all {
        let depth = step.depth() as usize;
        to.zigzag(if numbers.is_empty() { 1 } else { numbers[depth] - numbers[depth - 1] });
        write_hook(step.hook(), to);
        if !step.is(branch) {
            to.byte(NONE);
        } else if index == 0 {
            to.byte(FIRST);
        } else {
            to.byte(ONE_RUN);
            to.varint(index.into());
            to.byte(0);
        }
    }
    Some(())
}

/// A branch as it is written.
struct Row {
    head: Dot,
    hook: Hook,
    /// The number of the branch above; 0 for the root.
    above: usize,
}

pub(crate) fn read(from: &mut Decoder<'_>) -> Option<Name> {
    let mut rows = read_heads(from)?;
    let mut element = None;
    for (row, number) in rows.iter_mut().zip(1..) {
        row.above = usize::try_from(i64::checked_sub(number, from.zigzag().ok()?)?).ok()?;
        row.hook = read_canonical_hook(from)?;
        let index = match from.byte().ok()? {
            NONE => continue,
            FIRST => 0,
            ONE_RUN => from.varint().ok().filter(|index| *index > 0 && from.byte() == Ok(0))?,
            _ => return None,
        };
        let index = u32::try_from(index).ok().filter(|index| *index < u32::MAX && element.is_none())?;
        Dot::new(row.head.replica(), row.head.counter() + u64::from(index))?;
        element = Some((number as usize, index));
    }
    // Each row has to lie on the way up. One that came twice would be part of a circle, which never reaches the root.
    let ((mut next, index), mut way) = (element?, Vec::with_capacity(rows.len()));
    for _ in 0..rows.len() {
        let row = rows.get(next.checked_sub(1)?)?;
        way.push(row);
        next = row.above;
    }
    let mut branch = None;
    while let Some(row) = way.pop().filter(|_| next == 0) {
        branch = Some(Branch::below(branch, row.hook, row.head));
    }
    Some(Name { branch: branch?, index })
}

fn read_heads(from: &mut Decoder<'_>) -> Option<Vec<Row>> {
    let mut replicas = Vec::<ReplicaId>::new();
    for _ in 0..from.count(1).ok().filter(|count| *count <= DEPTH_MAX as usize)? {
        let is_listed = from.peek() != Some(0);
        let id = from.any_id().ok().filter(|id| is_listed || from.table().index_of(*id).is_none())?;
        replicas.last().is_none_or(|before| *before < id).then_some(())?;
        replicas.push(id);
    }
    let count = from.count(BRANCH_BYTES_MIN).ok().filter(|count| *count <= DEPTH_MAX as usize)?;
    let (mut rows, mut replica, mut counter) = (Vec::with_capacity(count), 0, 0u64);
    for nth in 0..count {
        match from.varint().ok()? {
            NEXT_REPLICA if nth > 0 => (replica, counter) = (replica + 1, from.varint().ok()?),
            step if step > 0 && step & 1 == 0 => counter = counter.checked_add(step >> 1)?,
            _ => return None,
        }
        let head = Dot::new(*replicas.get(replica)?, counter)?;
        rows.push(Row { head, hook: Hook { index: 0, side: Side::Left, rank: 0 }, above: 0 });
    }
    (replica + 1 == replicas.len()).then_some(rows)
}

fn read_canonical_hook(from: &mut Decoder<'_>) -> Option<Hook> {
    // Only a rank has several spellings.
    let (start, is_ranked) = (from.position(), from.peek()? & 1 == 1);
    let hook = read_hook(from).ok().filter(|hook| hook.side != Side::Same)?;
    (!is_ranked || from.has_read::<u64>(start, &|to| write_hook(&hook, to))).then_some(hook)
}
