//! Running totals per replica: what counters that only grow are made of.
//!
//! Outside a `Causal`, a counter *stands alone*. Its rows then have no dots, and merge by the maximum of each part.

mod bytes;
mod parts;

use alloc::boxed::Box;
use core::borrow::Borrow;

use crate::ReplicaId;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder};
use crate::collections::ordered::{At, Ordered};
use crate::collections::small::SmallVec;
use crate::state::query::{Moves, Query, Reissue, Undoing};
pub(super) use bytes::read_part;
pub(super) use parts::Part;
use parts::Parts;

/// A replica with more rows gets an index. Each edit makes two for a moment.
const SCANNED_ROWS_MAX: usize = 2;

/// What one replica has counted so far. Written by that replica alone, and only ever growing, part by part.
pub(super) trait Total: Clone + PartialEq + Default {
    /// What readers ask about all totals together.
    type Sum: Clone + Default;

    /// Visits [`Part::Up`], and its other parts, each with its amount.
    fn each_part(&self, visit: impl FnMut(Part, u64));

    /// The amount of a part that such totals have.
    fn amount(&self, part: Part) -> u64;

    /// Notes in a sum that a part has changed by so much.
    fn book(sum: &mut Self::Sum, owner: ReplicaId, part: Part, change: i128);

    /// Adds it to a sum, or with a `sign` of -1 takes it out.
    #[inline]
    fn add_to(&self, owner: ReplicaId, sum: &mut Self::Sum, sign: i128) {
        self.each_part(|part, amount| Self::book(sum, owner, part, sign * i128::from(amount)));
    }

    /// Keeps the greater of each part; true iff `self` grew.
    fn join(&mut self, other: &Self) -> bool;

    /// What was counted since the parts had these amounts.
    fn since(&self, before: &dyn Fn(Part) -> u64) -> Self;

    /// The memory that these totals and their sum point to.
    fn heap_bytes(_totals: &mut dyn Iterator<Item = &Self>, _sum: &Self::Sum) -> usize {
        0
    }

    /// How many bytes it takes at most beside two numbers.
    fn weigh(&self) -> usize {
        0
    }

    fn write_column(rows: &[impl Borrow<Row<Self>>], to: &mut Encoder<'_>);

    /// Reads what `write_column` wrote, into rows whose totals are empty.
    fn read_column(rows: &mut [Row<Self>], from: &mut Decoder<'_>) -> Result<(), DecodeError>;
}

impl Total for u64 {
    type Sum = i128;

    #[inline]
    fn each_part(&self, mut visit: impl FnMut(Part, u64)) {
        visit(Part::Up, *self);
    }

    #[inline]
    fn amount(&self, _: Part) -> u64 {
        *self
    }

    #[inline]
    fn book(sum: &mut i128, _: ReplicaId, _: Part, change: i128) {
        *sum += change;
    }

    #[inline]
    fn join(&mut self, other: &Self) -> bool {
        let grew = *other > *self;
        *self = (*self).max(*other);
        grew
    }

    fn since(&self, before: &dyn Fn(Part) -> u64) -> Self {
        self.saturating_sub(before(Part::Up))
    }

    fn write_column(rows: &[impl Borrow<Row<Self>>], to: &mut Encoder<'_>) {
        to.unsigned(rows.len(), |at| rows[at].borrow().total);
    }

    fn read_column(rows: &mut [Row<Self>], from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        read_part(rows, from, |total| total)
    }
}

/// One row per replica, by id.
///
/// In a causal store each row stands under the dot of the edit that wrote it; an increment replaces its own replica's
/// row. A replica has several rows while deltas overtake each other, and once it has granted rights to many others. Then the
/// greatest amount of each part counts.
///
/// Alone this is a plain lattice, and rows have no dot. A counter that was copied out of a causal store becomes
/// such a one with the first call for counters that stand alone.
#[derive(Clone)]
pub(super) struct Totals<T: Total> {
    rows: Ordered<Row<T>>,
    /// Of the amounts that count.
    sum: T::Sum,
    parts: Option<Box<Parts>>,
    /// Where the row lay that was changed last without a dot. It may have moved since.
    recent: At,
}

/// The totals of one replica, such as its increments and its decrements.
#[derive(Clone)]
pub(super) struct Row<T> {
    replica: ReplicaId,
    /// The counter of its dot; 0 where it has none.
    counter: u64,
    pub(super) total: T,
}

impl<T> Row<T> {
    #[cfg(test)]
    pub(super) fn of(total: T) -> Self {
        Self { replica: ReplicaId::from_u128(1), counter: 0, total }
    }

    #[inline]
    fn key(&self) -> (ReplicaId, u64) {
        (self.replica, self.counter)
    }

    /// The key of a row without a dot, which is the only one of its replica.
    #[inline]
    fn key_alone(&self) -> u128 {
        self.replica.number()
    }

    #[inline]
    fn has_dot(&self) -> bool {
        self.counter != 0
    }
}

impl<T: Total> Default for Totals<T> {
    fn default() -> Self {
        Self { rows: Ordered::default(), sum: T::Sum::default(), parts: None, recent: At::default() }
    }
}

/// Changes a total, and the sum that includes it.
#[inline]
fn change<T: Total, R>(Row { replica, total, .. }: &mut Row<T>, sum: &mut T::Sum, f: impl FnOnce(&mut T) -> R) -> R {
    total.add_to(*replica, sum, -1);
    let result = f(total);
    total.add_to(*replica, sum, 1);
    result
}

/// Joins another total into a row, at the cost of the other one.
#[inline]
fn join<T: Total>(row: &mut Row<T>, sum: &mut T::Sum, other: &T) -> bool {
    // Most rows of two states are equal.
    if row.total == *other {
        return false;
    }
    other.each_part(|part, amount| {
        T::book(sum, row.replica, part, amount.saturating_sub(row.total.amount(part)).into())
    });
    row.total.join(other)
}

impl<T: Total> Totals<T> {
    pub(super) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// A replica's rows: mostly one.
    fn rows_of(&self, replica: ReplicaId) -> impl Iterator<Item = &Row<T>> {
        self.rows.iter_from(self.position(replica, 0)).take_while(move |row| row.replica == replica)
    }

    /// What each row of a replica says.
    pub(super) fn each_of(&self, replica: ReplicaId) -> impl Iterator<Item = &T> {
        self.rows_of(replica).map(|row| &row.total)
    }

    /// Returns the greatest amount of one part among a replica's rows, which is the one that counts, and the counter of
    /// the newest row that has it. Both are 0 without a row.
    pub(super) fn greatest(&self, replica: ReplicaId, part: Part) -> (u64, u64) {
        match self.parts.as_ref().filter(|parts| parts.has(replica)) {
            Some(parts) => parts.greatest(replica, part),
            None => self.rows_of(replica).map(|row| (row.total.amount(part), row.counter)).max(),
        }
        .unwrap_or_default()
    }

    pub(super) fn amount(&self, replica: ReplicaId, part: Part) -> u64 {
        self.greatest(replica, part).0
    }

    /// Where a row is, or would go.
    fn position(&self, replica: ReplicaId, counter: u64) -> At {
        self.rows.find(|row| row.key() < (replica, counter))
    }

    /// The sum over what each replica has counted.
    pub(super) fn sum(&self) -> &T::Sum {
        &self.sum
    }

    /// Changes a replica's total that stands alone.
    #[inline]
    pub(super) fn change_alone<R>(&mut self, replica: ReplicaId, f: impl FnOnce(&mut T) -> R) -> R {
        let (row, sum) = self.alone_mut(replica);
        change(row, sum, f)
    }

    /// A replica's row that stands alone, and the sum. All of the search is out of line, so that an increment can be inlined.
    #[inline]
    fn alone_mut(&mut self, replica: ReplicaId) -> (&mut Row<T>, &mut T::Sum) {
        // A counter that one replica counts for takes no search.
        if self.rows.last().is_some_and(|last| last.key() == (replica, 0)) {
            return (self.rows.last_mut().expect("it was just read"), &mut self.sum);
        }
        // Mostly the same replica counts again.
        if self.rows.get(self.recent).is_some_and(|row| row.key() == (replica, 0)) {
            return (self.rows.get_mut(self.recent).expect("it was just read"), &mut self.sum);
        }
        self.find_alone(replica)
    }

    #[inline(never)]
    fn find_alone(&mut self, replica: ReplicaId) -> (&mut Row<T>, &mut T::Sum) {
        self.recent = self.rows.find_key(replica.number(), self.recent, Row::key_alone);
        // A row without a dot is the only one of its replica.
        if self.rows.get(self.recent).is_none_or(|row| row.key() != (replica, 0)) {
            self.make_alone(replica);
        }
        (self.rows.get_mut(self.recent).expect("the row is there now"), &mut self.sum)
    }

    /// Gives a replica one row without a dot, in place of those that it has. `recent` is the place of one of those, or
    /// where they would be, and is that of the new row afterwards.
    #[inline(never)]
    fn make_alone(&mut self, replica: ReplicaId) {
        if self.rows.get(self.recent).is_some_and(|row| row.replica == replica) {
            let total = self.of(replica);
            for dot in self.dots_of(replica) {
                self.prune(dot);
            }
            self.insert(Row { replica, counter: 0, total });
        } else {
            // An empty total leaves the sum as it is.
            self.rows.insert(self.recent, Row { replica, counter: 0, total: T::default() });
        }
        self.recent = self.rows.find_key(replica.number(), self.recent, Row::key_alone);
    }

    fn insert(&mut self, row: Row<T>) {
        let replica = row.replica;
        self.book_lead(&row, 1);
        if let Some(parts) = self.parts.as_mut().filter(|parts| parts.has(replica)) {
            parts.insert(&row);
        } else if self.rows_of(replica).count() == SCANNED_ROWS_MAX {
            let mut parts = self.parts.take().unwrap_or_default();
            self.rows_of(replica).chain([&row]).for_each(|row| parts.insert(row));
            self.parts = Some(parts);
        }
        self.rows.insert(self.position(replica, row.counter), row);
    }

    /// Books what a row that is not among the others has more than they have.
    fn book_lead(&mut self, row: &Row<T>, sign: i128) {
        row.total.each_part(|part, amount| {
            let lead = amount.saturating_sub(self.amount(row.replica, part));
            T::book(&mut self.sum, row.replica, part, sign * i128::from(lead));
        });
    }

    /// The total of one replica alone: what to send after changing it.
    #[inline]
    pub(super) fn single(replica: ReplicaId, total: T) -> Self {
        let mut sum = T::Sum::default();
        total.add_to(replica, &mut sum, 1);
        Self { rows: Ordered::of(Row { replica, counter: 0, total }), sum, parts: None, recent: At::default() }
    }

    /// What a replica has counted.
    #[inline]
    pub(super) fn of(&self, replica: ReplicaId) -> T {
        // A writer asks before each increment. Its row then lies where `alone_mut` looks first.
        let is_its = |row: &&Row<T>| row.key() == (replica, 0);
        match self.rows.last().filter(is_its).or_else(|| self.rows.get(self.recent).filter(is_its)) {
            Some(alone) => alone.total.clone(),
            None => self.join_rows_of(replica),
        }
    }

    fn join_rows_of(&self, replica: ReplicaId) -> T {
        let mut total = T::default();
        for row in self.rows_of(replica) {
            total.join(&row.total);
        }
        total
    }

    /// Answers the query for a total whose edit moves to another replica id. It subtracts the amounts in `before`,
    /// which stay with the old id, and returns the old dot. Returns `None`, and changes nothing, for another query or
    /// the total of another replica.
    pub(super) fn reissue(total: &mut T, before: Option<&Self>, undoing: &mut Undoing) -> Option<Dot> {
        let Query::Reissue(Reissue { dot, renaming, moves }) = &mut undoing.query else { return None };
        // `renaming.first` is the first dot that moves, so its replica is the old id.
        let dot = Some(*dot).filter(|dot| dot.replica() == renaming.first.replica())?;

        // Tell the caller that only a part of this entry moves.
        *moves = Moves::InPart;
        *total = total.since(&|part| before.map_or(0, |rows| rows.amount(dot.replica(), part)));
        Some(dot)
    }

    /// What each replica has counted, by id.
    pub(super) fn each(&self) -> impl Iterator<Item = (ReplicaId, T)> + '_ {
        let mut rows = self.rows.iter().peekable();
        core::iter::from_fn(move || {
            let first = rows.next()?;
            let mut total = first.total.clone();
            while let Some(row) = rows.next_if(|row| row.replica == first.replica) {
                total.join(&row.total);
            }
            Some((first.replica, total))
        })
    }

    /// The dots of a replica's rows.
    pub(super) fn dots_of(&self, replica: ReplicaId) -> SmallVec<Dot, 1> {
        self.rows_of(replica).filter_map(|row| Dot::new(replica, row.counter)).collect()
    }

    /// A dot of one of the rows; none if all stand alone.
    pub(super) fn any_dot(&self) -> Option<Dot> {
        self.rows.iter().find_map(|row| Dot::new(row.replica, row.counter))
    }

    /// Merges two counters that stand alone, by keeping the greater amount of each part of each replica. Returns
    /// whether this one grew.
    pub(super) fn merge(&mut self, other: &Self) -> bool {
        // The delta of one edit has a single row, which takes one search.
        if let Some(delta) = other.rows.only() {
            return self.join_alone(delta);
        }
        self.merge_rows(other)
    }

    /// Does the work of `merge` for any number of rows.
    #[inline(never)]
    fn merge_rows(&mut self, other: &Self) -> bool {
        if self.is_empty() && !other.rows.iter().any(Row::has_dot) {
            *self = other.clone();
            return self.rows.iter().any(|row| row.total != T::default());
        }

        let mut grew = false;
        let mut has_dots = false;
        let new = self.rows.join_matching(&other.rows, Row::key_alone, |mine, theirs| {
            if mine.has_dot() || theirs.has_dot() {
                has_dots = true;
            } else {
                grew |= join(mine, &mut self.sum, &theirs.total);
            }
        });

        // A counter that was copied out of a causal store may have several rows of one replica.
        if has_dots || new.iter().any(|row| row.has_dot()) {
            return other.rows.iter().fold(grew, |grew, row| self.join_alone(row) | grew);
        }

        if !new.is_empty() {
            for row in &new {
                row.total.add_to(row.replica, &mut self.sum, 1);
                grew |= row.total != T::default();
            }
            self.rows.insert_unmatched(&new, Row::key_alone);
        }
        grew
    }

    #[inline]
    fn join_alone(&mut self, row: &Row<T>) -> bool {
        let (mine, sum) = self.find_alone(row.replica);
        join(mine, sum, &row.total)
    }

    pub(super) fn graft(&mut self, dot: Dot, total: T) {
        self.insert(Row { replica: dot.replica(), counter: dot.counter(), total });
    }

    pub(super) fn prune(&mut self, dot: Dot) {
        let row = self.rows.remove(self.position(dot.replica(), dot.counter()));
        if let Some(parts) = self.parts.as_mut().filter(|parts| parts.has(row.replica)) {
            parts.remove(&row);
        }
        self.book_lead(&row, -1);
    }

    /// The total under a live dot.
    pub(super) fn at(&self, dot: Dot) -> Option<&T> {
        self.rows.get(self.position(dot.replica(), dot.counter())).map(|row| &row.total)
    }

    pub(super) fn visit(&self, visit: &mut dyn FnMut(DotRun, ())) {
        for dot in self.rows.iter().filter_map(|row| Dot::new(row.replica, row.counter)) {
            visit(dot.into(), ());
        }
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let parts = self.parts.as_deref().map_or(0, Parts::heap_bytes);
        self.rows.heap_bytes() + parts + T::heap_bytes(&mut self.rows.iter().map(|row| &row.total), &self.sum)
    }
}

/// Equal totals count equally for each replica, whatever dots they stand under.
impl<T: Total> PartialEq for Totals<T> {
    fn eq(&self, other: &Self) -> bool {
        self.each().eq(other.each())
    }
}

/// What every counter of running totals is: a plain lattice, a store, bytes when it stands alone, and a number to print.
macro_rules! is_totals {
    ($counter:ident, $total:ty $(, { $($more:tt)* })?) => {
        impl $crate::Merge<&$counter> for $counter {
            fn merge(&mut self, other: &Self) -> bool {
                self.totals.merge(&other.totals)
            }
        }

        impl $crate::Merge for $counter {
            #[inline]
            fn merge(&mut self, other: Self) -> bool {
                self.totals.merge(&other.totals)
            }
        }

        impl $crate::dot_store::DotStore for $counter {
            type Entry = $total;
            type Place = ();
            type Cursor<'a> = $crate::Edit<'a, Self>;

            const KIND: $crate::codec::Kind = $crate::codec::Kind::$counter;

            const CHECKS_SPELLING: bool = true;

            $crate::types::apply::plain_methods!();

            fn with_seed(_: u64) -> Self {
                Self::default()
            }

            fn is_bottom(&self) -> bool {
                self.totals.is_empty()
            }

            fn graft(&mut self, dot: $crate::clocks::Dot, total: Self::Entry) {
                self.totals.graft(dot, total);
            }

            fn weigh(total: &Self::Entry, levels: usize) -> Option<usize> {
                (levels > 0).then(|| Self::STORE_WEIGHT + super::totals::Total::weigh(total))
            }

            fn prune(&mut self, dot: $crate::clocks::Dot, (): &()) {
                self.totals.prune(dot);
            }

            fn entry(&self, dot: $crate::clocks::Dot, (): &()) -> Self::Entry {
                self.totals.at(dot).cloned().unwrap_or_default()
            }

            fn visit(&self, visit: &mut dyn FnMut($crate::clocks::DotRun, ())) {
                self.totals.visit(visit);
            }

            fn observe(&self, _: &Self::Entry, _: &mut $crate::changes::Path) -> $crate::changes::Observed {
                if self.totals.is_empty() {
                    return $crate::changes::Observed::Absent;
                }
                $crate::changes::Observed::Number(i128::try_from(self.value()).unwrap_or(i128::MAX))
            }

            fn encode_many(stores: &[&Self], to: &mut $crate::codec::Encoder<'_>) {
                Totals::encode_many(stores.iter().map(|store| -> &Totals<_> { &store.totals }), to);
            }

            fn decode_many(
                count: usize,
                from: &mut $crate::codec::Decoder<'_>,
            ) -> Result<alloc::vec::Vec<Self>, $crate::DecodeError> {
                let stores = Totals::decode_many(count, from)?;
                Ok(stores.into_iter().map(|totals| Self { totals: $crate::collections::small::large(totals) }).collect())
            }

            fn heap_bytes(&self) -> usize {
                self.totals.heap_bytes()
            }

            $($($more)*)?
        }

        /// The encoding of a counter outside a [`Causal`](crate::Causal).
        impl $crate::codec::Canonical for $counter {
            fn encode(&self) -> alloc::vec::Vec<u8> {
                self.totals.encode_alone(<Self as $crate::dot_store::DotStore>::KIND)
            }

            fn read(bytes: &[u8], limits: $crate::codec::DecodeLimits, _: bool) -> Result<Self, $crate::DecodeError> {
                let totals = Totals::read_alone(<Self as $crate::dot_store::DotStore>::KIND, bytes, limits)?;
                Ok(Self { totals: $crate::collections::small::large(totals) })
            }
        }

        impl core::fmt::Debug for $counter {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                core::fmt::Debug::fmt(&self.value(), f)
            }
        }
    };
}

pub(super) use is_totals;
