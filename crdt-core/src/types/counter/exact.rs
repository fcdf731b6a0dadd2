//! The counter for keys that can be removed.
//!
//! Each increment is an entry under its own dot. Equal increments under consecutive dots are stored as one `Run`. An
//! undo restores an increment as a labelled copy, and copies with the same label count once; see `copies.rs`.

use core::fmt;

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::copies::{Copies, LABEL_LEN};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, ENTRIES_PER_BYTE, Encoder, Kind};
use crate::collections::nested::Nested as _;
use crate::collections::ordered::Ordered;
use crate::collections::small::Large;
use crate::data::change::{Observed, Path};
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::{Edit, EditError, ReplicaId};

/// A counter that can be the value of an [`OrMap`](crate::OrMap). Each increment has its own dot, so removing the key
/// removes exactly the increments that the removal has seen.
///
/// | concurrent | result |
/// |---|---|
/// | add 3 ∥ add 4 | 7 more |
/// | add 2 ∥ remove the key above it | 2, whatever the value was before |
/// | undo a removal, or restore a version ∥ the same | each increment that comes back counts once |
///
/// The example of [`OrMap`](crate::OrMap) shows such a removal. A counter of running totals would have the value 7
/// there instead of 2.
///
/// ```
/// use crdt_core::{Causal, Counter, Merge, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<Counter>::new(), Causal::<Counter>::new());
/// let (up, ()) = a.edit(&mut alice, |n| n.add(5));
/// let (down, ()) = b.edit(&mut bob, |n| n.sub(2));
/// a.merge(down);
/// b.merge(up);
/// assert_eq!((a.value(), b.value()), (3, 3));
/// ```
///
/// **Cost.** Reading takes O(1). Stored: consecutive increments of one replica by the same amount share one entry of 24
/// bytes, however many they are. Any other increment takes an entry of its own. The index of live dots adds one bit per
/// increment. Encoded: up to 16 consecutive equal increments share one byte; interleaved ones take one or two bytes
/// each. An increment that an undo or a restore has brought back takes four entries, and about 22 bytes encoded.
///
/// **Source.** The counter of Baquero, Almeida, Lerche, *The problem with embedded CRDT counters*, 2016, with a dot for
/// each increment instead of a total per replica.
///
/// **Choose** [`PnCounter`](crate::PnCounter) outside of maps, if there are very many increments.
#[derive(Clone, Default)]
pub struct Counter {
    pub(super) value: i128,
    /// By replica; no row is empty.
    rows: Large<Ordered<Row>>,
    /// There from the first entry with a zero on.
    pub(super) copies: Option<Box<Copies>>,
}

/// The runs of one replica.
#[derive(Clone)]
struct Row {
    replica: ReplicaId,
    /// Ascending; runs that follow each other differ in their amounts.
    runs: Ordered<Run>,
}

/// Counters `first..=last`, each of which adds `amount`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Run {
    first: u64,
    pub(super) last: u64,
    pub(super) amount: i64,
}

impl Counter {
    /// Returns the sum of all increments.
    #[must_use]
    pub fn value(&self) -> i128 {
        self.value
    }

    /// Runs of equal increments, ascending.
    fn runs(&self) -> impl Iterator<Item = (DotRun, i64)> + Clone + '_ {
        self.rows.iter().through(|row| row.runs.iter().map(|run| (run.dots_of(row.replica), run.amount)))
    }

    pub(super) fn runs_of(&self, replica: ReplicaId) -> Option<&Ordered<Run>> {
        let row = self.rows.get(self.rows.find(|row| row.replica < replica))?;
        (row.replica == replica).then_some(&row.runs)
    }

    /// Puts in increments under dots that have none here.
    fn put(&mut self, replica: ReplicaId, run: Run) {
        if self.copies.is_none() && run.amount != 0 {
            return self.put_entries(replica, run);
        }
        self.copies.get_or_insert_default();
        self.note_copies(run.dots_of(replica), false);
        self.put_entries(replica, run);
        self.note_copies(run.dots_of(replica), true);
    }

    /// Stores a run of increments under dots that have none, and adds them to the value. It joins the run with equal
    /// neighbours. The caller corrects the value for copies.
    fn put_entries(&mut self, replica: ReplicaId, run: Run) {
        self.value += run.sum();
        let at = self.rows.find(|row| row.replica < replica);
        let runs = match self.rows.get_mut(at) {
            Some(row) if row.replica == replica => &mut row.runs,
            _ => return self.rows.insert(at, Row { replica, runs: [run].into_iter().collect() }),
        };

        // Mostly it follows all others.
        if let Some(last) = runs.last_mut().filter(|last| last.last < run.first) {
            if last.goes_on_in(&run) {
                last.last = run.last;
            } else {
                runs.push(run);
            }
            return;
        }

        // It arrived out of order. Join it with the run after it, and then with the one before it, if they continue
        // each other.
        let mut at = runs.find(|mine| mine.last < run.first);
        let mut run = run;
        if let Some(after) = runs.get(at).filter(|after| run.goes_on_in(after)) {
            run.last = after.last;
            runs.remove(at);
            at = runs.find(|mine| mine.last < run.first);
        }

        match runs.previous(at).and_then(|at| runs.get_mut(at)) {
            Some(before) if before.goes_on_in(&run) => before.last = run.last,
            _ => runs.insert(at, run),
        }
    }

    /// Removes the increments under these dots, and subtracts them from the value. Dots without one are skipped. The
    /// caller corrects the value for copies.
    fn take_entries(&mut self, dots: DotRun) {
        let replica = dots.first().replica();
        let first = dots.first().counter();
        let last = dots.last().counter();
        let row = self.rows.find(|row| row.replica < replica);
        let Some(runs) = self.rows.get_mut(row).filter(|row| row.replica == replica).map(|row| &mut row.runs) else {
            return;
        };

        loop {
            let at = runs.find(|run| run.last < first);
            let Some(run) = runs.get_mut(at).filter(|run| run.first <= last) else { break };
            self.value -= run.within(first, last).sum();
            let is_last = last <= run.last;

            // Keep the parts of the run that lie before and after the dots.
            match (run.first < first, last < run.last) {
                (false, false) => {
                    runs.remove(at);
                }
                (true, false) => run.last = first - 1,
                (false, true) => run.first = last + 1,
                (true, true) => {
                    let rest = Run { first: last + 1, ..*run };
                    run.last = first - 1;
                    runs.insert(runs.next(at), rest);
                }
            }

            if is_last {
                break;
            }
        }

        if runs.is_empty() {
            self.rows.remove(row);
        }
    }
}

impl Run {
    fn sum(&self) -> i128 {
        i128::from(self.amount) * i128::from(self.last - self.first + 1)
    }

    fn goes_on_in(&self, after: &Self) -> bool {
        self.last + 1 == after.first && self.amount == after.amount
    }

    fn dots_of(&self, replica: ReplicaId) -> DotRun {
        DotRun::known(Dot::known(replica, self.first), self.last - self.first + 1)
    }

    /// The part of it that lies within these counters; they must meet.
    fn within(&self, first: u64, last: u64) -> Self {
        Self { first: self.first.max(first), last: self.last.min(last), amount: self.amount }
    }
}

impl Edit<'_, Counter> {
    /// Adds `amount`, which may be negative. An amount of 0 changes nothing.
    pub fn add(&mut self, amount: i64) {
        if amount != 0 {
            self.put(amount);
        }
    }

    /// Subtracts `amount`. For `i64::MIN` this makes two increments, as its negation does not fit in an `i64`.
    pub fn sub(&mut self, amount: i64) {
        match amount.checked_neg() {
            Some(amount) => self.add(amount),
            None => {
                self.add(i64::MAX);
                self.add(1);
            }
        }
    }

    /// Subtracts `amount` unless the counter would then be below zero, as far as this replica knows. If it is below
    /// zero already, even an amount of 0 is refused.
    ///
    /// Concurrent calls on several replicas can still take the counter below zero.
    /// [`BoundedCounter`](crate::types::counter::BoundedCounter) prevents that.
    ///
    /// # Errors
    /// [`EditError::BelowZero`], or [`EditError::Overflow`] if `amount` is above `i64::MAX`. Nothing changes.
    pub fn checked_sub(&mut self, amount: u64) -> Result<(), EditError> {
        let value = self.value();
        let amount = i64::try_from(amount).map_err(|_| EditError::Overflow)?;
        if i128::from(amount) > value {
            return Err(EditError::BelowZero { value });
        }
        self.sub(amount);
        Ok(())
    }

    /// Removes all increments that this replica has seen. Returns how many there were. Concurrent increments stay.
    pub fn clear(&mut self) -> usize {
        let copies = self.view().and_then(|counter| counter.copies.as_deref()).map_or(0, Copies::len);
        self.retire_all() - copies * LABEL_LEN as usize
    }

    /// Returns the current value.
    #[must_use]
    pub fn value(&self) -> i128 {
        self.view().map_or(0, Counter::value)
    }
}

impl DotStore for Counter {
    type Entry = i64;
    type Place = ();
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::Counter;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.rows.is_empty()
    }

    fn graft(&mut self, dot: Dot, amount: i64) {
        self.put(dot.replica(), Run { first: dot.counter(), last: dot.counter(), amount });
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, (): &()) {
        let replica = dots.first().replica();
        let first = dots.first().counter();
        let last = dots.last().counter();
        let Some(runs) = from.runs_of(replica) else { return };
        for run in runs.iter_from(runs.find(|run| run.last < first)).take_while(|run| run.first <= last) {
            self.put(replica, run.within(first, last));
        }
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        let amount = row.element()?;
        row.graft(self, amount, visit);
        Some(())
    }

    fn prune(&mut self, dot: Dot, (): &()) {
        self.prune_run(dot.into(), &());
    }

    fn prune_run(&mut self, dots: DotRun, (): &()) {
        if self.copies.is_none() {
            return self.take_entries(dots);
        }
        self.note_copies(dots, false);
        self.take_entries(dots);
        self.note_copies(dots, true);
    }

    fn entry(&self, dot: Dot, (): &()) -> i64 {
        let run = self.runs_of(dot.replica()).and_then(|runs| runs.get(runs.find(|run| run.last < dot.counter())));
        run.map_or(0, |run| run.amount)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, ())) {
        self.runs().for_each(|(dots, _)| visit(dots, ()));
    }

    fn observe(&self, _: &i64, _: &mut Path) -> Observed {
        if self.is_bottom() { Observed::Absent } else { Observed::Number(self.value) }
    }

    fn undo(
        entry: &mut Self::Entry,
        now: Option<&Self>,
        removed: Option<&Self>,
        undoing: &mut crate::state::query::Undoing,
    ) {
        Self::answer(entry, now, removed, undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        to.dots(stores.iter().map(|store| store.runs().through(|(dots, _)| dots.iter())), ENTRIES_PER_BYTE);
        // Equal amounts beside each other are written once, with their number.
        let mut runs = stores.iter().through(|store| store.runs()).peekable();
        while let Some((dots, amount)) = runs.next() {
            let mut count = dots.len();
            while let Some((more, _)) = runs.next_if(|(_, next)| *next == amount) {
                count += more.len();
            }
            to.zigzag(amount);
            to.varint(count - 1);
        }
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let stretches = from.dot_runs(count, ENTRIES_PER_BYTE)?;
        let mut stores = Vec::new();
        let mut amount = 0;
        let mut amount_before = None;
        let mut left = 0u64;
        for stretch in stretches {
            let mut store = Self::default();
            for dots in stretch {
                let replica = dots.first().replica();
                let mut first = dots.first().counter();
                let last = dots.last().counter();
                while first <= last {
                    if left == 0 {
                        amount = from.zigzag()?;
                        from.spelled(amount_before.replace(amount) != Some(amount))?;
                        left = from.varint()?.checked_add(1).ok_or_else(|| from.error(DecodeErrorKind::TooLarge))?;
                    }
                    let run = Run { first, last: last.min(first.saturating_add(left - 1)), amount };
                    left -= run.last - run.first + 1;
                    first = run.last + 1;
                    store.put(replica, run);
                }
            }
            stores.push(store);
        }

        if left > 0 {
            return Err(from.error(DecodeErrorKind::NotCanonical));
        }
        Ok(stores)
    }

    fn heap_bytes(&self) -> usize {
        let copies = self.copies.as_deref().map_or(0, Copies::len) * size_of::<(i64, i64, Dot)>();
        copies + self.rows.heap_bytes() + self.rows.iter().map(|row| row.runs.heap_bytes()).sum::<usize>()
    }
}

impl Removable for Counter {}

/// Counters are equal if their values are.
impl PartialEq for Counter {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl Eq for Counter {}

impl fmt::Debug for Counter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.value, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dot(counter: u64) -> Dot {
        Dot::known(ReplicaId::from_u128(1), counter)
    }

    #[test]
    fn equal_increments_in_a_row_are_one_entry() {
        let mut counter = Counter::default();
        for n in [1, 2, 3, 5, 4, 9] {
            counter.graft(dot(n), 7);
        }

        assert_eq!(counter.runs().count(), 2);
        assert_eq!(counter.value(), 42);
        counter.prune(dot(3), &());
        assert_eq!(counter.runs().count(), 3);
        assert_eq!(counter.value(), 35);

        for n in [1, 2, 4, 5, 9] {
            counter.prune(dot(n), &());
        }

        assert!(counter.is_bottom());
        assert_eq!(counter.value(), 0);
    }
}
