//! The identity under which a replica edits.

use crate::ReplicaId;
use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::runs::Runs;

/// How far ahead a known dot of one's own id may lie to be believed.
const JUMP_MAX: u64 = 1 << 32;

/// The identity under which a replica edits: its id, and how many dots it has issued.
///
/// A `Writer` can be neither cloned nor serialised. Two writers with the same id would give the same dot to two
/// different edits, and one of the two edits would be lost. After a restart there are two ways to continue:
///
/// - Make a writer with a fresh id: [`new`](Self::new). This is always safe.
/// - Keep the id: [`resume`](Self::resume). This is safe only if [`last`](Self::last) was stored durably before any of
///   its dots left the replica.
///
/// Use one writer per [`Causal`](crate::Causal). Sharing one among several is safe, but leaves gaps in the dots that
/// each of them has seen, at 16 bytes a gap.
///
/// ```compile_fail
/// # use crdt_core::{ReplicaId, Writer};
/// let me = Writer::new(ReplicaId::from_u128(1));
/// let forged = me.clone();                                       // no such method
/// ```
#[derive(Debug)]
pub struct Writer {
    id: ReplicaId,
    last: u64,
    in_order: bool,
}

impl Writer {
    /// Makes a writer that has not issued any dot. The id must be fresh: never used by another writer.
    #[must_use]
    pub const fn new(id: ReplicaId) -> Self {
        Self::resume(id, 0)
    }

    /// Makes a writer that continues after `last`, the highest counter that may have been issued under this id.
    #[must_use]
    pub const fn resume(id: ReplicaId, last: u64) -> Self {
        Self { id, last, in_order: false }
    }

    /// Makes a writer for edits that several replicas make in one order under a common id. Only such a writer can write
    /// [`Red`](crate::types::Red) data.
    ///
    /// Before each edit, the replicas must agree that it comes next, after the dot `last` of that id, and the state must
    /// hold all edits before it.
    #[must_use]
    pub const fn in_order(id: ReplicaId, last: u64) -> Self {
        Self { id, last, in_order: true }
    }

    /// Returns whether this writer is for edits in one order.
    #[must_use]
    pub const fn is_in_order(&self) -> bool {
        self.in_order
    }

    /// Returns the replica id.
    #[must_use]
    pub const fn id(&self) -> ReplicaId {
        self.id
    }

    /// Returns the highest counter issued so far, or 0 before the first edit.
    #[must_use]
    pub const fn last(&self) -> u64 {
        self.last
    }

    /// Returns the dots in `seen` that carry this writer's id although this writer did not issue them. If there are
    /// any, somebody else writes under the same id: a clone, a restored backup or a forger.
    ///
    /// Then continue with a fresh id. What the other one wrote stays, as the edits of another replica.
    ///
    /// Check this after each merge. The next edit skips such dots, and from then on they count as issued by this
    /// writer.
    #[must_use]
    pub fn issued_elsewhere(&self, seen: &DotSet) -> DotSet {
        let mut mine = DotSet::new();
        if self.last > 0 {
            mine.insert_run(self.id, 1, self.last.min(COUNTER_MAX));
        }
        let mut under_my_id = DotSet::new();
        under_my_id.insert_run(self.id, 1, COUNTER_MAX);
        under_my_id.intersection(seen).difference(&mine)
    }

    /// The next dot, past those of this id that `seen` holds, so that no dot which is known here is ever used again. A
    /// forged dot absurdly far ahead is not followed: it may not use up the counters.
    ///
    /// `None` after [`COUNTER_MAX`].
    #[inline]
    pub(crate) fn issue(&mut self, seen: &DotSet) -> Option<Dot> {
        let dot = self.next_dot(seen)?;
        self.last = dot.counter();
        Some(dot)
    }

    /// What [`issue`](Self::issue) would answer.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn next_dot(&self, seen: &DotSet) -> Option<Dot> {
        let mut next = self.last.saturating_add(1);
        if let Some(runs) = seen.row(self.id).filter(|runs| runs.last() >= Some(next)) {
            next = after_known(runs, next);
        }
        if next > COUNTER_MAX {
            return None;
        }
        Some(Dot::known(self.id, next))
    }

    /// As many dots that follow each other, none of which is known.
    pub(crate) fn issue_run(&mut self, seen: &DotSet, len: u64) -> Option<DotRun> {
        let dots = self.next_run(seen, len)?;
        self.last = dots.last().counter();
        Some(dots)
    }

    /// Marks all dots up to `last` as issued. The caller has previewed a run with `next_run`, and has used it this far.
    pub(crate) fn issue_up_to(&mut self, last: Dot) {
        debug_assert_eq!(last.replica(), self.id);
        self.last = last.counter();
    }

    /// What [`issue_run`](Self::issue_run) would answer.
    #[inline]
    pub(crate) fn next_run(&self, seen: &DotSet, len: u64) -> Option<DotRun> {
        let mut first = self.next_dot(seen)?.counter();
        if len > 1
            && let Some(runs) = seen.row(self.id)
        {
            while let Some(run) = runs.iter_from(first).next().filter(|run| run.first < first.saturating_add(len)) {
                first = run.last.saturating_add(1);
            }
        }
        first.checked_add(len - 1).filter(|last| *last <= COUNTER_MAX)?;
        Some(DotRun::known(Dot::known(self.id, first), len))
    }
}

/// The first counter from `next` on that is past those which are known and believed.
#[cold]
fn after_known(runs: &Runs, next: u64) -> u64 {
    let ahead = runs.iter().rev().take_while(|run| run.last >= next);
    let mut believed = ahead.filter(|run| run.first <= next.saturating_add(JUMP_MAX));
    believed.next().map_or(next, |run| run.last.saturating_add(1))
}

impl Writer {
    /// Takes back the dots after `last`, which nobody has seen.
    pub(crate) fn take_back(&mut self, last: u64) {
        self.last = last;
    }
}
