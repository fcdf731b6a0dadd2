//! Decides which row an edit of a bounded counter writes, and which rows that replaces.
//!
//! The *transfers* of a replica are what it has granted to or reclaimed from each other replica.
//!
//! A replica with few transfers has one row, and writes all of it each time. One with many writes a *patch*: what it has minted
//! and spent, and only the transfers that change. Every release reads that, as the greatest amount among a replica's rows counts.

use super::{BoundedCounter, Part, Rights, Total, Totals};
use crate::clock::dot::Dot;
use crate::collections::nested::Nested as _;
use crate::collections::small::SmallVec;
use crate::state::query::Undoing;
use crate::{EditError, ReplicaId};

/// A replica with more transfers writes patches.
const REPEATED_TRANSFERS_MAX: usize = 32;

impl BoundedCounter {
    /// Returns the patch that raises some totals of the replica `me` by these amounts. Each part may be listed only
    /// once. Fails if a total overflows.
    pub(super) fn patch(&self, me: ReplicaId, more: &[(Part, u64)]) -> Result<Rights, EditError> {
        let [minted, spent] = [Part::Up, Part::Down].map(|part| self.totals.amount(me, part));
        let mut patch = Rights { minted, spent, ..Rights::default() };
        for &(part, amount) in more.iter().filter(|(_, amount)| *amount > 0) {
            patch.raise(part, self.totals.amount(me, part).checked_add(amount).ok_or(EditError::Overflow)?);
        }
        Ok(patch)
    }

    /// Turns a patch of the replica `me` into the row to write, and returns the dots of the rows that it replaces.
    /// Returns `None` if the patch raises no amount, so that nothing is to be written.
    pub(crate) fn complete(&self, me: ReplicaId, row: &mut Rights) -> Option<SmallVec<Dot, 1>> {
        // Find the rows that now hold the greatest amount of each part in the patch. If there is no such row, the
        // counter of its dot is 0, which gives no dot.
        let mut grows = false;
        let mut holders = crate::clock::dot_set::DotSet::new();
        row.each_part(|part, amount| {
            let (before, dot_counter) = self.totals.greatest(me, part);
            grows |= amount > before;
            holders.extend(Dot::new(me, dot_counter));
        });
        if !grows {
            return None;
        }

        // With few transfers, the new row repeats all of them, and replaces all old rows.
        if self.totals.each_of(me).through(Rights::transfers).nth(REPEATED_TRANSFERS_MAX).is_none() {
            row.join(&self.totals.of(me));
            return Some(self.totals.dots_of(me));
        }

        // Otherwise an old row may go only if the patch has an amount for each of its transfers. Any other transfer
        // would be lost with that row.
        let is_covered = |old: &Rights| old.transfers().all(|(part, _)| row.amount(part) > 0);
        Some(holders.to_dots().into_iter().filter(|dot| self.totals.at(*dot).is_some_and(is_covered)).collect())
    }

    /// Rewrites a row for edits that move to another replica id, so that it holds only their amounts. If they have used
    /// rights of the old id, it reclaims those. `before` has the rows from before the edits that move, and `after`
    /// those with them.
    pub(super) fn reissue(row: &mut Rights, before: Option<&Self>, after: Option<&Self>, undoing: &mut Undoing) {
        let before = before.map(|counter| -> &Totals<_> { &counter.totals });
        // Subtract the amounts that stay with the old id. There is no dot if the query is another one, or if the row
        // belongs to another replica.
        let Some(dot) = Totals::reissue(row, before, undoing) else { return };
        let old_id = dot.replica();
        let mut all_moved = row.clone();
        if let Some(Self { totals }) = after {
            // The rights that all rows have used together are reclaimed once, in the newest row. Every row repeats the
            // minted amount, `Part::Up`, so `greatest` gives the counter of the newest one for it.
            if totals.greatest(old_id, Part::Up).1 != dot.counter() {
                return;
            }
            all_moved = totals.of(old_id);
            Totals::reissue(&mut all_moved, before, undoing);
        }

        // Sums what was spent or given away, less what was minted or reclaimed.
        let mut lacking = 0;
        all_moved.each_part(|part, amount| {
            lacking += i128::from(amount) * if matches!(part, Part::Down | Part::Granted(_)) { 1 } else { -1 };
        });

        // The edits have used rights of the old id. Whoever reclaims the rest of them later must not get these.
        if lacking > 0 {
            row.raise(Part::Reclaimed(old_id), u64::try_from(lacking).unwrap_or(u64::MAX));
        }
    }
}
