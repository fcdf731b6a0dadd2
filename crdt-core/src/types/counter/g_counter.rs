//! The grow-only counter.

use super::totals::{Part, Totals, is_totals};
use crate::clock::writer::Author;
use crate::collections::small::{Large, large};
use crate::state::query::Undoing;
use crate::{Edit, EditError, ReplicaId};

/// A counter that only grows.
///
/// Each replica has its own running total, and the value is the sum of all totals. A `GCounter` can be merged alone, as
/// a plain lattice, or be a field in a [`Causal`](crate::Causal), with one live dot per replica.
///
/// | concurrent | result |
/// |---|---|
/// | increment 3 ∥ increment 4 | 7 more |
///
/// ```
/// use crdt_core::{GCounter, Merge, Writer};
///
/// let (mut phone, mut laptop) = (Writer::random(), Writer::random());
/// let (mut a, mut b) = (GCounter::new(), GCounter::new());
/// let delta = a.increment(&mut phone, 3)?;
/// b.increment(&mut laptop, 4)?;
/// b.merge(&delta);
/// b.merge(delta);                                                    // merging it twice changes nothing
/// a.merge(b);
/// assert_eq!(a.value(), 7);
/// # Ok::<(), crdt_core::EditError>(())
/// ```
///
/// **Cost.** An increment takes one search among the replicas, a merge one pass over the other counter's totals.
/// Stored: 32 bytes for each replica that ever incremented it. Sent: one replica's total.
///
/// **Source.** Shapiro et al. 2011, section 3.1.1.
///
/// **Choose** [`PnCounter`](crate::PnCounter) to count down as well. Choose [`Counter`](crate::Counter) for the values
/// of an [`OrMap`](crate::OrMap): after a removal, a running total would bring back what was removed.
#[derive(Clone, PartialEq, Default)]
pub struct GCounter {
    totals: Large<Totals<u64>>,
}

impl GCounter {
    /// Makes a counter with the value 0.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the sum of all replicas' totals.
    #[must_use]
    pub fn value(&self) -> u128 {
        self.totals.sum().unsigned_abs()
    }

    /// Returns how much one replica has added.
    #[must_use]
    pub fn of(&self, replica: ReplicaId) -> u64 {
        self.totals.amount(replica, Part::Up)
    }

    /// Adds `amount` on behalf of an author, on a counter outside a [`Causal`](crate::Causal). Returns the delta to
    /// send. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if the replica's total would no longer fit in a `u64`. Nothing changes.
    #[inline]
    pub fn increment(&mut self, mut author: impl Author, amount: u64) -> Result<Self, EditError> {
        if amount == 0 {
            return Ok(Self::new());
        }
        let replica = author.id_for(|| self.totals.each().map(|(id, _)| id), |id| [self.totals.of(id), 0]);
        let total = self.totals.change_alone(replica, |total| total.checked_add(amount).inspect(|sum| *total = *sum));
        let total = total.ok_or(EditError::Overflow)?;
        author.counted([total, 0]);
        Ok(Self { totals: large(Totals::single(replica, total)) })
    }
}

impl Eq for GCounter {}

impl Edit<'_, GCounter> {
    /// Adds `amount`. An amount of 0 changes nothing.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if this replica's total would no longer fit in a `u64`. Nothing changes.
    pub fn increment(&mut self, amount: u64) -> Result<(), EditError> {
        if amount == 0 {
            return Ok(());
        }
        let me = self.replica();
        let (total, observed) = self.view().map_or_default(|counter| (counter.of(me), counter.totals.dots_of(me)));
        self.put(total.checked_add(amount).ok_or(EditError::Overflow)?);
        for dot in &observed {
            self.retire_here(*dot);
        }
        Ok(())
    }
}

is_totals!(GCounter, u64, {
    fn undo(total: &mut u64, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        Totals::reissue(total, now.map(|counter| -> &Totals<_> { &counter.totals }), undoing);
    }
});
