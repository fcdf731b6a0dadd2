//! The identity under which a replica edits.

mod author;
mod lanes;

pub use author::Author;

use alloc::boxed::Box;
use core::fmt;

use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::runs::Runs;
use crate::{ReplicaId, Timestamp};
use lanes::{Lanes, Progress};

/// How far ahead a known dot of one's own id may lie to be believed.
const JUMP_MAX: u64 = 1 << 32;

/// The author of edits. Make one for each run of your program, and use it for all objects.
///
/// ```
/// use crdt_core::textbook::*;
///
/// let mut me = Writer::random();
/// let (mut likes, mut tags) = (PnCounter::new(), OrSet::<String>::new());
/// likes.increment(&mut me, 5)?;
/// tags.insert(&mut me, "tea");
///
/// let mut copy = likes.clone();                                      // two copies, one writer
/// likes.increment(&mut me, 1)?;
/// copy.increment(&mut me, 2)?;
/// likes.merge(copy);
/// assert_eq!(likes.value(), 8);
/// # Ok::<(), EditError>(())
/// ```
///
/// A writer edits under one id for each object. The first object gets [`id`](Self::id), and the others get ids that are
/// derived from it. An id goes on only in an object that has all edits that were made under it. So a clone, an older
/// save or an emptied object takes a fresh id, and no edit is lost. Saving an object and loading it again takes none.
///
/// **Cost.** A writer keeps about 50 bytes for each object that it has edited. After two million objects it forgets
/// them, and each takes one more id.
///
/// A `Writer` can be neither cloned nor serialised. Two writers with the same id would give the same dot to two
/// different edits, and one of the two edits would be lost.
///
/// ```compile_fail
/// # use crdt_core::{ReplicaId, Writer};
/// let me = Writer::new(ReplicaId::from_u128(1));
/// let forged = me.clone();                                       // no such method
/// ```
pub struct Writer {
    /// The lane of the latest edit.
    id: ReplicaId,
    progress: Progress,
    /// `None` until the writer leaves its first lane.
    lanes: Option<Box<Lanes>>,
    mode: Mode,
    /// The millisecond of the latest write to a last-writer-wins register, and the timestamp that it got.
    written: (u64, Timestamp),
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    IdForEachObject,
    OneId,
    InOrder,
}

impl Writer {
    /// Makes a writer with a random id.
    ///
    /// # Panics
    /// As [`ReplicaId::random`].
    #[cfg(feature = "random")]
    #[must_use]
    pub fn random() -> Self {
        Self::new(ReplicaId::random())
    }

    /// Makes a writer that has not edited yet. The id must be fresh: never used by another writer.
    #[must_use]
    pub const fn new(id: ReplicaId) -> Self {
        Self::with_mode(id, 0, Mode::IdForEachObject)
    }

    /// Makes a writer that keeps one id, and continues after `last`, the highest counter that may have been issued
    /// under it. Use it where the id matters, as for the rights of a
    /// [`BoundedCounter`](crate::types::counter::BoundedCounter).
    ///
    /// This is safe only if [`last`](Self::last) was stored durably before any of its dots left the replica, and only
    /// for the newest copy of a counter or clock. Among several [`Causal`](crate::Causal)s, such a writer leaves gaps
    /// in the dots that each has seen, at 16 bytes a gap.
    #[must_use]
    pub const fn resume(id: ReplicaId, last: u64) -> Self {
        Self::with_mode(id, last, Mode::OneId)
    }

    /// Makes a writer for edits that several replicas make in one order under a common id. Only such a writer can write
    /// [`Red`](crate::types::Red) data.
    ///
    /// Before each edit, the replicas must agree that it comes next, after the dot `last` of that id, and the state must
    /// hold all edits before it.
    #[must_use]
    pub const fn in_order(id: ReplicaId, last: u64) -> Self {
        Self::with_mode(id, last, Mode::InOrder)
    }

    const fn with_mode(id: ReplicaId, last: u64, mode: Mode) -> Self {
        Self {
            id,
            progress: Progress { dots: last, totals: [0; 2] },
            lanes: None,
            mode,
            written: (u64::MAX, Timestamp::MAX),
        }
    }

    /// Returns whether this writer is for edits in one order.
    #[must_use]
    pub const fn is_in_order(&self) -> bool {
        matches!(self.mode, Mode::InOrder)
    }

    /// Returns the id that the writer was made with. It edits its first object under this id.
    #[inline]
    #[must_use]
    pub fn id(&self) -> ReplicaId {
        self.lanes.as_ref().map_or(self.id, |lanes| lanes.first_id())
    }

    /// Returns the highest counter issued so far under [`id`](Self::id), or 0 before the first edit.
    #[inline]
    #[must_use]
    pub fn last(&self) -> u64 {
        match &self.lanes {
            Some(lanes) if lanes.first_id() != self.id => lanes.first_progress().dots,
            _ => self.progress.dots,
        }
    }

    /// Returns the dots in `seen` that carry this writer's [`id`](Self::id) although this writer did not issue them. If there are
    /// any, somebody else writes under the same id: a clone, a restored backup or a forger.
    ///
    /// Then continue with a fresh id. What the other one wrote stays, as the edits of another replica.
    ///
    /// Check this after each merge. The next edit skips such dots, and from then on they count as issued by this
    /// writer.
    #[must_use]
    pub fn issued_elsewhere(&self, seen: &DotSet) -> DotSet {
        let mut mine = DotSet::new();
        if self.last() > 0 {
            mine.insert_run(self.id(), 1, self.last().min(COUNTER_MAX));
        }
        let mut under_my_id = DotSet::new();
        under_my_id.insert_run(self.id(), 1, COUNTER_MAX);
        under_my_id.intersection(seen).difference(&mine)
    }
}

impl fmt::Debug for Writer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Writer").field("id", &self.id()).field("last", &self.last()).finish_non_exhaustive()
    }
}

/// Choosing the lane of an edit.
impl Writer {
    /// Chooses the id for an edit of a state that has seen these dots.
    #[inline]
    pub(crate) fn turn_to(&mut self, seen: &DotSet) {
        let ids = || seen.rows().map(|(id, _)| id);
        self.choose_lane(ids, |id| Progress { dots: seen.row(id).map_or(0, Runs::prefix), totals: [0; 2] });
    }

    /// Stays with the chosen id, for an edit in several steps whose dots the state sees only at the end.
    pub(crate) fn keep_id(&mut self) {
        if self.mode == Mode::IdForEachObject {
            self.mode = Mode::OneId;
        }
    }

    /// Stays in the lane if the object has seen all of it. An unused lane is left for one that the object has already.
    #[inline]
    fn choose_lane<I: Iterator<Item = ReplicaId>>(
        &mut self,
        ids: impl FnOnce() -> I,
        seen: impl Fn(ReplicaId) -> Progress,
    ) {
        // The npm package gives each object a writer of its own, so its small build leaves the lanes out.
        if cfg!(crdt_small) || self.mode != Mode::IdForEachObject {
            return;
        }
        let stays = if self.progress.is_zero() { self.lanes.is_none() } else { seen(self.id).covers(self.progress) };
        if !stays {
            self.change_lane(&mut ids(), &seen);
        }
    }

    #[cold]
    fn change_lane(&mut self, ids: &mut dyn Iterator<Item = ReplicaId>, seen: &dyn Fn(ReplicaId) -> Progress) {
        let lanes = self.lanes.get_or_insert_with(|| Box::new(Lanes::new(self.id)));
        let is_used = !self.progress.is_zero();
        if is_used {
            lanes.leave(self.id, self.progress);
        }
        match lanes.seen_by(ids, seen) {
            Some(lane) => (self.id, self.progress) = lane,
            None if is_used => (self.id, self.progress) = (lanes.fresh(), Progress::default()),
            None => {}
        }
    }

    /// Returns the timestamp for a write at the time `now`, which is at least `least`. Writes in one millisecond keep
    /// their order.
    #[inline]
    pub(crate) fn stamp(&mut self, now: Timestamp, least: Timestamp) -> Timestamp {
        let (ms, latest) = self.written;
        let past_latest = if now.ms() == ms { latest.after(1) } else { now };
        self.written = (now.ms(), now.max(least).max(past_latest));
        self.written.1
    }
}

/// Issuing dots in the chosen lane.
impl Writer {
    /// The id of the edit under way.
    pub(crate) const fn replica(&self) -> ReplicaId {
        self.id
    }

    /// The highest counter that was issued under that id.
    pub(crate) const fn counter(&self) -> u64 {
        self.progress.dots
    }

    /// The next dot, past those of this id that `seen` holds, so that no dot which is known here is ever used again. A
    /// forged dot absurdly far ahead is not followed: it may not use up the counters.
    ///
    /// `None` after [`COUNTER_MAX`].
    #[inline]
    pub(crate) fn issue(&mut self, seen: &DotSet) -> Option<Dot> {
        let dot = self.next_dot(seen)?;
        self.progress.dots = dot.counter();
        Some(dot)
    }

    /// What [`issue`](Self::issue) would answer.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn next_dot(&self, seen: &DotSet) -> Option<Dot> {
        let mut next = self.progress.dots.saturating_add(1);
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
        self.progress.dots = dots.last().counter();
        Some(dots)
    }

    /// Marks all dots up to `last` as issued. The caller has previewed a run with `next_run`, and has used it this far.
    pub(crate) fn issue_up_to(&mut self, last: Dot) {
        debug_assert_eq!(last.replica(), self.id);
        self.progress.dots = last.counter();
    }

    /// Takes back the dots after `last`, which nobody has seen.
    pub(crate) fn take_back(&mut self, last: u64) {
        self.progress.dots = last;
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
