//! The counter that goes up and down.

use core::borrow::Borrow;

use super::totals::{Part, Row, Total, Totals, is_totals, read_part};
use crate::clock::dot_set::DotSet;
use crate::clock::writer::Author;
use crate::codec::{DecodeError, Decoder, Encoder};
use crate::collections::small::{Large, large};
use crate::state::query;
use crate::state::query::{Amount, Query, Undoing};
use crate::{Edit, EditError, ReplicaId};

/// A counter that goes up and down. Each replica has two running totals: one of its increments and one of its
/// decrements.
///
/// | concurrent | result |
/// |---|---|
/// | increment 3 ∥ decrement 4 | 1 less |
///
/// ```
/// use crdt_core::{Merge, PnCounter, Writer};
///
/// let (mut phone, mut laptop) = (Writer::random(), Writer::random());
/// let (mut a, mut b) = (PnCounter::new(), PnCounter::new());
/// let up = a.increment(&mut phone, 3)?;
/// let down = b.decrement(&mut laptop, 4)?;
/// a.merge(down);
/// b.merge(up);
/// assert_eq!((a.value(), b.value()), (-1, -1));
/// # Ok::<(), crdt_core::EditError>(())
/// ```
///
/// **Cost.** Reading takes O(1). Stored: 40 bytes for each replica that ever changed it. Sent: for an edit, the
/// replica's id and its two totals.
///
/// **Source.** Shapiro et al. 2011, section 3.1.3.
///
/// **Choose** [`BoundedCounter`](crate::types::counter::BoundedCounter) if the value may never fall below a bound, and
/// [`Counter`](crate::Counter) for the values of an [`OrMap`](crate::OrMap).
#[derive(Clone, PartialEq, Default)]
pub struct PnCounter {
    totals: Large<Totals<UpDown>>,
}

/// One replica's two totals.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[doc(hidden)]
pub struct UpDown {
    up: u64,
    down: u64,
}

impl UpDown {
    fn both(self) -> [u64; 2] {
        [self.up, self.down]
    }

    fn checked_add(self, up: u64, down: u64) -> Result<Self, EditError> {
        let up = self.up.checked_add(up).ok_or(EditError::Overflow)?;
        let down = self.down.checked_add(down).ok_or(EditError::Overflow)?;
        Ok(Self { up, down })
    }
}

impl Total for UpDown {
    type Sum = i128;

    #[inline]
    fn each_part(&self, mut visit: impl FnMut(Part, u64)) {
        visit(Part::Up, self.up);
        visit(Part::Down, self.down);
    }

    #[inline]
    fn amount(&self, part: Part) -> u64 {
        if part == Part::Up { self.up } else { self.down }
    }

    #[inline]
    fn book(sum: &mut i128, _: ReplicaId, part: Part, change: i128) {
        *sum += if part == Part::Up { change } else { -change };
    }

    #[inline]
    fn join(&mut self, other: &Self) -> bool {
        self.up.join(&other.up) | self.down.join(&other.down)
    }

    fn since(&self, before: &dyn Fn(Part) -> u64) -> Self {
        Self { up: self.up.saturating_sub(before(Part::Up)), down: self.down.saturating_sub(before(Part::Down)) }
    }

    fn write_column(rows: &[impl Borrow<Row<Self>>], to: &mut Encoder<'_>) {
        to.unsigned(rows.len(), |at| rows[at].borrow().total.up);
        to.unsigned(rows.len(), |at| rows[at].borrow().total.down);
    }

    fn read_column(rows: &mut [Row<Self>], from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        read_part(rows, from, |total| &mut total.up)?;
        read_part(rows, from, |total| &mut total.down)
    }
}

impl PnCounter {
    /// Makes a counter with the value 0.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the sum of all increments minus the sum of all decrements.
    #[must_use]
    pub fn value(&self) -> i128 {
        *self.totals.sum()
    }

    /// Adds `amount` on behalf of an author, on a counter outside a [`Causal`](crate::Causal). Returns the delta to
    /// send. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if the replica's total would no longer fit in a `u64`. Nothing changes.
    #[inline]
    pub fn increment(&mut self, author: impl Author, amount: u64) -> Result<Self, EditError> {
        self.add_alone(author, amount, 0)
    }

    /// Subtracts `amount` on behalf of an author, on a counter outside a [`Causal`](crate::Causal). Returns the delta
    /// to send. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if the replica's total would no longer fit in a `u64`. Nothing changes.
    #[inline]
    pub fn decrement(&mut self, author: impl Author, amount: u64) -> Result<Self, EditError> {
        self.add_alone(author, 0, amount)
    }

    /// Raises a replica's totals of increments and decrements in a counter outside a `Causal`, and returns the delta.
    /// Fails, and changes nothing, if a total overflows.
    #[inline]
    fn add_alone(&mut self, mut author: impl Author, up: u64, down: u64) -> Result<Self, EditError> {
        if (up, down) == (0, 0) {
            return Ok(Self::new());
        }

        let replica = author.id_for(|| self.totals.each().map(|(id, _)| id), |id| self.totals.of(id).both());

        // `change_alone` lends the totals of the replica, and updates the cached value. The closure stores the new
        // totals only if neither overflows. The delta is a counter with just these totals.
        let total =
            self.totals.change_alone(replica, |total| total.checked_add(up, down).inspect(|sum| *total = *sum))?;
        author.counted(total.both());
        Ok(Self { totals: large(Totals::single(replica, total)) })
    }
}

/// The npm package keeps the delta of an edit as the totals of its replica: how far that has counted up, and how far
/// down.
#[doc(hidden)]
impl PnCounter {
    #[must_use]
    pub fn totals_of(&self, replica: ReplicaId) -> (u64, u64) {
        let UpDown { up, down } = self.totals.of(replica);
        (up, down)
    }

    #[must_use]
    pub fn from_totals(replica: ReplicaId, up: u64, down: u64) -> Self {
        if (up, down) == (0, 0) {
            return Self::new();
        }
        Self { totals: large(Totals::single(replica, UpDown { up, down })) }
    }
}

impl Eq for PnCounter {}

impl Edit<'_, PnCounter> {
    /// Adds `amount`. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if this replica's total would no longer fit in a `u64`. Nothing changes.
    pub fn increment(&mut self, amount: u64) -> Result<(), EditError> {
        self.add(amount, 0)
    }

    /// Subtracts `amount`. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if this replica's total would no longer fit in a `u64`. Nothing changes.
    pub fn decrement(&mut self, amount: u64) -> Result<(), EditError> {
        self.add(0, amount)
    }

    fn add(&mut self, up: u64, down: u64) -> Result<(), EditError> {
        if (up, down) == (0, 0) {
            return Ok(());
        }
        let me = self.replica();
        let (total, observed) =
            self.view().map_or_default(|counter| (counter.totals.of(me), counter.totals.dots_of(me)));
        self.put(total.checked_add(up, down)?);
        for dot in &observed {
            self.retire_here(*dot);
        }
        Ok(())
    }
}

is_totals!(PnCounter, UpDown, {
    // Totals only grow. So an undo counts down what the edit counted up, and the other way round.
    fn undo(entry: &mut UpDown, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        Totals::reissue(entry, now.map(|counter| -> &Totals<_> { &counter.totals }), undoing);
        let (Query::Amount(Amount(next)) | Query::Total(query::Total { next, .. })) = undoing.query else { return };
        let me = next.replica();
        let (total, observed) = now.map_or_default(|counter| (counter.totals.of(me), counter.totals.dots_of(me)));
        let Query::Total(query) = &mut undoing.query else {
            *entry = UpDown { up: entry.down.saturating_sub(total.down), down: entry.up.saturating_sub(total.up) };
            return;
        };
        if let Ok(total) = total.checked_add(entry.up, entry.down) {
            *entry = total;
            query.replaced.insert(DotSet::new()).extend(observed);
        }
    }
});
