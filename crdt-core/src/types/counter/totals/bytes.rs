//! Encodes and decodes running totals, in a causal store and alone.

use alloc::vec::Vec;

use super::{Row, Total, Totals};
use crate::clock::dot::Dot;
use crate::codec::{DecodeError, DecodeErrorKind, DecodeLimits, Decoder, ENTRIES_PER_BYTE, Encoder, Kind};
use crate::collections::nested::Nested as _;
use crate::collections::ordered::{At, Chunk, Ordered};
use crate::collections::small::SmallVec;
use crate::state::bytes::{Form, read, write_rows};

/// Reads a column of numbers into one part of each total.
pub(in crate::types::counter) fn read_part<T>(
    rows: &mut [Row<T>],
    from: &mut Decoder<'_>,
    part: impl Fn(&mut T) -> &mut u64,
) -> Result<(), DecodeError> {
    let tag = from.tag()?;
    let mut rows = rows.iter_mut();
    from.read_unsigned(rows.len(), tag, &mut |amount| {
        *part(&mut rows.next()?.total) = amount;
        Some(())
    })
}

impl<T: Total> Totals<T> {
    /// Encodes several stores: the dots of all rows, and then their totals as one column.
    pub(in crate::types::counter) fn encode_many<'s>(
        stores: impl Iterator<Item = &'s Self> + Clone,
        to: &mut Encoder<'_>,
    ) where
        T: 's,
    {
        let dots_of = |store: &'s Self| store.rows.iter().filter_map(|row| Dot::new(row.replica, row.counter));
        to.dots(stores.clone().map(dots_of), ENTRIES_PER_BYTE);
        let rows: Vec<&Row<T>> = stores.through(|store| store.rows.iter()).collect();
        T::write_column(&rows, to);
    }

    /// Decodes `count` stores that [`encode_many`](Self::encode_many) wrote.
    pub(in crate::types::counter) fn decode_many(
        count: usize,
        from: &mut Decoder<'_>,
    ) -> Result<Vec<Self>, DecodeError> {
        // Each dot is followed by a total of at least one byte, which bounds how many dots the bytes may claim.
        let dots = from.dots(count, ENTRIES_PER_BYTE, 1)?;
        let mut rows = Chunk::with_capacity(dots.iter().map(|dots| dots.len()).sum());
        for dot in dots.iter().flatten() {
            rows.push(Row { replica: dot.replica(), counter: dot.counter(), total: T::default() });
        }
        T::read_column(&mut rows, from)?;

        let mut rows = rows.into_iter();
        let store = |dots: &SmallVec<Dot, 1>| {
            let mut store = Self::default();
            for row in rows.by_ref().take(dots.len()) {
                store.insert(row);
            }
            store
        };
        Ok(dots.iter().map(store).collect())
    }

    /// Encodes a counter that stands outside a `Causal`. It needs no dots: the table of ids lists the replicas, and one
    /// total follows for each.
    pub(in crate::types::counter) fn encode_alone(&self, kind: Kind) -> Vec<u8> {
        // A counter that was copied out of a causal store may have several rows of one replica.
        if self.rows.iter().any(Row::has_dot) {
            let mut alone = Self::default();
            alone.merge(self);
            return alone.encode_alone(kind);
        }

        let count = self.rows.len();
        write_rows(Form::Plain, count, self.rows.iter().map(|row| row.replica), |to| {
            if count == 0 {
                return to.byte(0);
            }
            to.byte(kind.code());
            match self.rows.as_slice() {
                Some(rows) => T::write_column(rows, to),
                None => T::write_column(&Vec::from_iter(self.rows.iter()), to),
            }
        })
    }

    /// Decodes what `encode_alone` wrote for a counter of this kind. A single 0 stands for an empty counter. Fails for
    /// another kind, and unless the ids ascend and each has counted something, so that a counter has only one encoding.
    pub(in crate::types::counter) fn read_alone(
        kind: Kind,
        bytes: &[u8],
        limits: DecodeLimits,
    ) -> Result<Self, DecodeError> {
        // The spelling is always checked, as the rows are kept in the order of the ids.
        read(bytes, limits, true, &[Form::Plain], |_, from| {
            let ids = from.ids();
            if from.peek() == Some(0) {
                from.byte()?;
                from.spelled(ids.is_empty())?;
                return Ok(Self::default());
            }
            if from.kind()? != kind {
                return Err(from.error(DecodeErrorKind::OtherKind));
            }
            from.spelled(!ids.is_empty())?;

            let row = |replica: &_| Row { replica: *replica, counter: 0, total: T::default() };
            let mut rows = match ids {
                [only] => Chunk::One(row(only)),
                _ => Chunk::More(ids.iter().map(row).collect()),
            };
            T::read_column(&mut rows, from)?;

            let mut sum = T::Sum::default();
            for row in &rows {
                // Who has counted nothing has no row.
                from.spelled(row.total != T::default())?;
                row.total.add_to(row.replica, &mut sum, 1);
            }
            Ok(Self { rows: Ordered::from_sorted(rows), sum, parts: None, recent: At::default() })
        })
    }
}
