//! Encodes dots: as sets, and as a column beside the values of stores.
//!
//! A column consists of *segments*, which are runs of consecutive dots of one replica within one store. A segment
//! usually takes one byte: the bit `LAST`, three bits for the gap since the previous segment, and four for its length
//! minus 1. The first gap counts from the `origin` at which the column starts.

use alloc::vec::Vec;
use core::cmp::Ordering;

use super::encode::varint_len;
use super::ids::Origin;
use super::packed::{Bounds, Frame};
use super::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::small::SmallVec;

/// How many entries one byte can stand for at most; what a decoder allocates follows from it.
pub(crate) const ENTRIES_PER_BYTE: usize = 16;

/// Set in the last segment of a store.
const LAST: u8 = 0x80;
/// The gap that says: a varint follows.
const ESCAPE: u64 = 7;

/// Before the dots of several stores: they are written as segments.
const SEGMENTS: u8 = 0;
/// Before the dots of several stores: each store has one, and they are packed.
const PACKED: u8 = 1;

impl Encoder<'_> {
    /// Writes a set of dots.
    pub fn dot_set(&mut self, set: &DotSet) {
        let rows = set.sorted_rows();
        self.varint(rows.len() as u64);
        for (replica, runs) in rows {
            self.varint(self.index_of(replica));
            let mut last = runs.prefix();
            self.varint(last);
            let begun = usize::from(last > 0);
            self.varint((runs.count() - begun) as u64);
            for run in runs.iter().skip(begun) {
                self.varint(run.first - last - 2);
                self.varint(run.last - run.first);
                last = run.last;
            }
        }
    }

    /// Writes a set of dots, in a form that is shorter if the set has at most one dot of each replica. This is often so
    /// for the dots that a removal retires. Any other set takes one byte more than with [`dot_set`](Self::dot_set).
    pub fn few_dots(&mut self, set: &DotSet) {
        let rows = set.sorted_rows();
        if !rows.iter().all(|(_, runs)| runs.len() == 1) {
            self.varint(1);
            return self.dot_set(set);
        }
        self.varint((rows.len() as u64) << 1);
        for (replica, runs) in rows {
            self.id(replica);
            self.varint(runs.last().unwrap_or(0));
        }
    }

    /// Writes the dots of several stores. The dots of each store must be in ascending order, and no store may be empty.
    ///
    /// Up to `run_max` consecutive dots share one byte. Pass the same number to [`Decoder::dots`].
    pub fn dots<I>(&mut self, stores: I, run_max: usize)
    where
        I: IntoIterator<Item: IntoIterator<Item = Dot>, IntoIter: Clone>,
    {
        let stores = stores.into_iter();
        let mut peek = stores.clone();
        if peek.next().is_none() || peek.next().is_none() {
            return self.segments(stores, run_max);
        }

        // Keys that were written out of their order have dots far apart, at three to five bytes a segment.
        if let Some(singles) = self.singles(stores.clone())
            && self.pack(&singles)
        {
            return;
        }
        self.byte(SEGMENTS);
        self.segments(stores, run_max);
    }

    /// Collects the dot of each store. Returns `None` if one has several.
    fn singles(&self, stores: impl Iterator<Item: IntoIterator<Item = Dot>>) -> Option<Singles> {
        let mut singles = Singles { dots: Vec::with_capacity(stores.size_hint().0), segments_len: 0 };
        let mut column = self.origin;
        for dots in stores {
            let mut dots = dots.into_iter();
            let dot = dots.next().filter(|_| dots.next().is_none())?;

            // Neighbours mostly have one writer, whose index is then known.
            let index = match singles.dots.last().zip(column) {
                Some(((index, _), column)) if column.replica == dot.replica() => *index,
                _ => self.index_of(dot.replica()),
            };
            singles.dots.push((index, dot.counter()));
            singles.segments_len += segment_len(column, dot, index);
            column = Some(Origin { replica: dot.replica(), last: dot.counter() });
        }
        Some(singles)
    }

    /// Writes the dots packed, if that is shorter than their segments. Returns whether it is.
    fn pack(&mut self, Singles { dots, segments_len }: &Singles) -> bool {
        let ids = || dots.iter().map(|(index, _)| *index);
        let counters = || dots.iter().map(|(_, counter)| *counter);
        let ids_frame = Frame::of(ids());
        let counters_frame = Frame::of(counters());
        if !is_packed(&ids_frame, &counters_frame, dots.len(), *segments_len) {
            return false;
        }

        self.byte(PACKED);
        self.packed(&ids_frame, ids());
        self.packed(&counters_frame, counters());
        true
    }

    /// The same as [`dots`](Self::dots) of one store.
    pub(crate) fn dots_of_one(&mut self, dots: impl Iterator<Item = Dot>, run_max: usize) {
        self.segments(core::iter::once(dots), run_max);
    }

    /// The same as [`dots`](Self::dots) of one store with one dot.
    pub(crate) fn only_dot(&mut self, dot: Dot) {
        self.segment(None, dot, LAST);
    }

    /// Writes the dots of some stores as segments of up to `run_max` dots, and marks the last segment of each store.
    fn segments(&mut self, stores: impl Iterator<Item: IntoIterator<Item = Dot>>, run_max: usize) {
        let mut previous_end = None;
        for dots in stores {
            let mut dots = dots.into_iter().peekable();
            while let Some(first) = dots.next() {
                let mut end = first;
                let mut len = 1;
                while len < run_max
                    && let Some(next) = dots.next_if(|next| follows(end, *next))
                {
                    end = next;
                    len += 1;
                }
                let last_flag = if dots.peek().is_none() { LAST } else { 0 };
                self.segment(previous_end, first, (len - 1) as u8 | last_flag);
                previous_end = Some(Origin { replica: end.replica(), last: end.counter() });
            }
        }
    }

    /// Writes the segment that begins at `first`. `column` is the end of the previous segment, if there is one. `low`
    /// has the bits of the byte apart from the gap: the length and `LAST`.
    fn segment(&mut self, column: Option<Origin>, first: Dot, low: u8) {
        // A varint follows an escape. If it is even, it has the rest of a long gap. If it is odd, it names a replica,
        // and the counter follows in full.
        if let Some(gap) = column.or(self.origin).and_then(|column| gap_to(column, first)) {
            self.byte(low | (gap.min(ESCAPE) as u8) << 4);
            if gap >= ESCAPE {
                self.varint((gap - ESCAPE) << 1);
            }
        } else {
            self.byte(low | (ESCAPE as u8) << 4);
            self.varint(self.index_of(first.replica()) << 1 | 1);
            self.varint(first.counter() - 1);
        }
    }
}

/// Returns the gap from the end of a column to a dot. Returns `None` if a segment has to name that dot in full: a gap
/// can neither change the replica nor lead backwards.
#[inline]
fn gap_to(column: Origin, first: Dot) -> Option<u64> {
    (column.replica == first.replica() && first.counter() > column.last).then(|| first.counter() - column.last - 1)
}

/// How many bytes a segment takes that begins at `first`, whose replica has this index.
#[inline]
fn segment_len(column: Option<Origin>, first: Dot, index: u64) -> usize {
    match column.and_then(|column| gap_to(column, first)) {
        Some(..ESCAPE) => 1,
        Some(gap) => 1 + varint_len((gap - ESCAPE) << 1),
        None => 1 + varint_len(index << 1 | 1) + varint_len(first.counter() - 1),
    }
}

/// Returns whether `count` stores of one dot each are packed in these frames, if their segments take so many bytes.
fn is_packed(ids: &Frame, counters: &Frame, count: usize, segments_len: usize) -> bool {
    ids.len(count) + counters.len(count) < segments_len
}

/// The dots of stores that have one each.
struct Singles {
    /// For each, the index of its replica and its counter.
    dots: Vec<(u64, u64)>,
    /// How many bytes they take as segments.
    segments_len: usize,
}

/// A segment that was read.
struct Segment {
    run: DotRun,
    /// Whether it is the last one of its store.
    is_last: bool,
    /// The index of its replica, if it names one.
    index: Option<u64>,
}

fn follows(before: Dot, after: Dot) -> bool {
    before.replica() == after.replica() && before.counter() + 1 == after.counter()
}

impl Decoder<'_> {
    fn counter(&self, base: u64, distance: u64) -> Result<u64, DecodeError> {
        match base.checked_add(distance) {
            Some(counter) if (1..=COUNTER_MAX).contains(&counter) => Ok(counter),
            _ => Err(self.error(DecodeErrorKind::Counter)),
        }
    }

    /// Reads a set of dots that [`Encoder::dot_set`] wrote.
    ///
    /// # Errors
    /// If the bytes are damaged.
    pub fn dot_set(&mut self) -> Result<DotSet, DecodeError> {
        let mut before = None;
        let mut runs_left = self.limits.set_runs_max;
        let rows = self.count(3)?;
        if rows > self.limits.set_replicas_max {
            return Err(self.error(DecodeErrorKind::TooManyReplicas));
        }

        // Each row names another id of the table.
        let mut set = DotSet::with_room(rows.min(self.ids().len()), self.limits.seed);
        for _ in 0..rows {
            let replica = self.replica()?;
            if before.replace(replica).is_some_and(|before| before >= replica) {
                return Err(self.error(DecodeErrorKind::NotCanonical));
            }
            let mut last = self.varint()?;
            let holes = self.count(2)?;
            let runs = holes.saturating_add(usize::from(last > 0));
            if runs == 0 {
                return Err(self.error(DecodeErrorKind::NotCanonical));
            }

            runs_left = runs_left.checked_sub(runs).ok_or_else(|| self.error(DecodeErrorKind::TooManyRuns))?;
            if last > 0 {
                last = self.counter(0, last)?;
                set.insert_run(replica, 1, last);
            }

            for _ in 0..holes {
                let gap = self.varint()?;
                let first = self.counter(last.saturating_add(2), gap)?;
                let len = self.varint()?;
                last = self.counter(first, len)?;
                set.insert_run(replica, first, last);
            }
        }
        Ok(set)
    }

    /// Reads a set of dots that [`Encoder::few_dots`] wrote.
    ///
    /// # Errors
    /// If the bytes are damaged.
    pub fn few_dots(&mut self) -> Result<DotSet, DecodeError> {
        let head = self.varint()?;
        if head == 1 {
            let set = self.dot_set()?;
            // Were there one dot of each replica, they would have been written one by one.
            if set.rows().all(|(_, runs)| runs.len() == 1) {
                return Err(self.error(DecodeErrorKind::NotCanonical));
            }
            return Ok(set);
        }

        if head & 1 == 1 {
            return Err(self.error(DecodeErrorKind::NotCanonical));
        }

        let count = match usize::try_from(head >> 1) {
            Ok(count) if count <= self.remaining() / 2 => count,
            _ => return Err(self.error(DecodeErrorKind::TooShort)),
        };
        if count > self.limits.set_replicas_max {
            return Err(self.error(DecodeErrorKind::TooManyReplicas));
        }
        if count > self.limits.set_runs_max {
            return Err(self.error(DecodeErrorKind::TooManyRuns));
        }

        let mut set = DotSet::with_room(count, self.limits.seed);
        let mut before = None;
        for _ in 0..count {
            let replica = self.replica()?;
            if before.replace(replica).is_some_and(|before| before >= replica) {
                return Err(self.error(DecodeErrorKind::NotCanonical));
            }
            let counter = self.varint()?;
            set.push(Dot::known(replica, self.counter(0, counter)?));
        }
        Ok(set)
    }

    /// Reads the dots of `count` stores that [`Encoder::dots`] wrote with the same `run_max`. The dots of each store ascend.
    ///
    /// `value_bytes_min` is the least number of bytes that follow for each dot. If fewer bytes are left, the dots are
    /// refused before memory is allocated for them.
    ///
    /// # Errors
    /// If the bytes are damaged, or promise more than is left.
    pub fn dots(
        &mut self,
        count: usize,
        run_max: usize,
        value_bytes_min: usize,
    ) -> Result<Vec<SmallVec<Dot, 1>>, DecodeError> {
        let mut total = 0;
        self.dots_as(count, run_max, &mut |from, dots: &mut SmallVec<Dot, 1>, run| {
            total += run.len() as usize;
            if total * value_bytes_min > from.remaining() {
                return Err(from.error(DecodeErrorKind::TooShort));
            }
            from.charge(run.len())?;
            if run.len() == 1 {
                dots.push(run.first());
            } else {
                dots.extend(run.iter());
            }
            Ok(())
        })
    }

    /// The same in segments, for entries that take a byte at least. A list of a million dots would take 24 MB.
    pub(crate) fn dot_segments(
        &mut self,
        count: usize,
        run_max: usize,
    ) -> Result<Vec<SmallVec<DotRun, 1>>, DecodeError> {
        let mut total = 0;
        self.dots_as(count, run_max, &mut |from, runs: &mut SmallVec<DotRun, 1>, run| {
            total += run.len() as usize;
            if total > from.remaining() {
                return Err(from.error(DecodeErrorKind::TooShort));
            }
            runs.push(run);
            from.charge(run.len())
        })
    }

    /// The same as runs, for stores that keep a run as one thing: it takes no more room than the bytes that say it.
    ///
    /// # Errors
    /// If they are broken.
    pub(crate) fn dot_runs(&mut self, count: usize, run_max: usize) -> Result<Vec<SmallVec<DotRun, 1>>, DecodeError> {
        self.dots_as(count, run_max, &mut |from, runs: &mut SmallVec<DotRun, 1>, run| {
            match runs.last_mut() {
                Some(last) if follows(last.last(), run.first()) => {
                    *last = DotRun::known(last.first(), last.len() + run.len());
                }
                _ => {
                    from.charge(1)?;
                    runs.push(run);
                }
            }
            Ok(())
        })
    }

    /// Reads the dots of `count` stores, as segments or packed, and returns one `R` for each store. `take` adds a run
    /// to the `R` of its store, so that each caller chooses its own representation, and enforces the limits for that.
    fn dots_as<R: Default>(
        &mut self,
        count: usize,
        run_max: usize,
        take: &mut dyn FnMut(&mut Self, &mut R, DotRun) -> Result<(), DecodeError>,
    ) -> Result<Vec<R>, DecodeError> {
        let start = self.position();
        if count > 1 {
            match self.byte()? {
                SEGMENTS => {}
                PACKED => return self.packed_dots(count, take),
                other => return Err(self.error(DecodeErrorKind::Unknown(other))),
            }
        }

        let mut stores = Vec::with_capacity(count.min(self.remaining()));
        // `column` is the dot from which the next gap counts. There is no origin if the table of replica ids is empty,
        // and then no dot can be valid.
        let mut column = self.origin.ok_or_else(|| self.error(DecodeErrorKind::UnknownId))?;

        // While each store has one dot, these bounds tell what packing would take.
        let mut is_packable = count > 1;
        let mut ids = Bounds::default();
        let mut counters = Bounds::default();
        for _ in 0..count {
            let mut dots = R::default();
            let mut before: Option<DotRun> = None;
            loop {
                let Segment { run, is_last, index } = self.segment(&mut column, run_max)?;
                if let Some(before) = before.replace(run) {
                    self.check_order(before, run, run_max)?;
                }

                is_packable &= is_last && run.len() == 1;
                if is_packable {
                    counters.include(column.last);
                    match index {
                        Some(index) => ids.include(index),
                        None if stores.is_empty() => ids.include(self.table().index_of(column.replica).unwrap_or(0)),
                        None => {}
                    }
                }

                take(self, &mut dots, run)?;
                if is_last {
                    break;
                }
            }
            stores.push(dots);
        }

        if is_packable {
            self.spelled_at(start, !is_packed(&ids.frame(), &counters.frame(), count, self.position() - start - 1))?;
        }
        Ok(stores)
    }

    /// Reads the canonical dots of one store with one dot. Returns `None` for all other bytes. The decoder must check
    /// the spelling.
    pub(crate) fn only_dot(&mut self) -> Option<Dot> {
        let mut column = self.origin?;
        let segment = self.segment(&mut column, 1).ok().filter(|segment| segment.is_last)?;
        self.charge(1).ok()?;
        Some(segment.run.first())
    }

    /// Reads a segment of up to `run_max` dots, and moves `column` to its end.
    #[cfg_attr(not(crdt_small), inline(always))]
    fn segment(&mut self, column: &mut Origin, run_max: usize) -> Result<Segment, DecodeError> {
        let byte = self.byte()?;
        let len = u64::from(byte & 0x0f) + 1;
        if len > run_max as u64 {
            return Err(self.error(DecodeErrorKind::NotCanonical));
        }

        // After an escape, an even varint has the rest of a long gap. An odd one has the index of a replica, and is
        // followed by the first counter minus 1.
        let gap = u64::from(byte >> 4 & 0x07);
        let mut index = None;
        let first = if gap < ESCAPE {
            Dot::known(column.replica, self.counter(column.last + 1, gap)?)
        } else {
            let escaped = self.varint()?;
            if escaped & 1 == 0 {
                Dot::known(column.replica, self.counter(column.last + 1 + ESCAPE, escaped >> 1)?)
            } else {
                index = Some(escaped >> 1);
                let replica = self.id(escaped >> 1)?;
                let before = self.varint()?;
                let first = Dot::known(replica, self.counter(1, before)?);
                self.spelled(gap_to(*column, first).is_none())?;
                first
            }
        };

        *column = Origin { replica: first.replica(), last: self.counter(first.counter(), len - 1)? };
        Ok(Segment { run: DotRun::known(first, len), is_last: byte & LAST != 0, index })
    }

    /// Checks a segment against the one before it in its store.
    fn check_order(&self, before: DotRun, run: DotRun, run_max: usize) -> Result<(), DecodeError> {
        // The dots of a store must ascend. A store inserts each dot in order, so descending ones would each move all
        // that came before.
        match before.last().cmp(&run.first()) {
            Ordering::Equal => Err(self.error(DecodeErrorKind::DotTwice)),
            Ordering::Greater => Err(self.error(DecodeErrorKind::NotCanonical)),
            // A run goes on in another segment only if the first one is full.
            Ordering::Less => self.spelled(before.len() == run_max as u64 || !follows(before.last(), run.first())),
        }
    }

    pub(crate) fn charge(&mut self, entries: u64) -> Result<(), DecodeError> {
        let left = self.entries_left.checked_sub(entries);
        self.entries_left = left.ok_or_else(|| self.error(DecodeErrorKind::TooManyEntries))?;
        Ok(())
    }

    fn packed_dots<R: Default>(
        &mut self,
        count: usize,
        take: &mut dyn FnMut(&mut Self, &mut R, DotRun) -> Result<(), DecodeError>,
    ) -> Result<Vec<R>, DecodeError> {
        // They may take no bytes at all, so their number is checked first.
        if count as u64 > self.entries_left {
            return Err(self.error(DecodeErrorKind::TooManyEntries));
        }

        let start = self.position() - 1;
        let ids = self.packed(count)?;
        let counters = self.packed(count)?;
        let packed_len = self.position() - start - 1;

        let mut stores = Vec::with_capacity(count);
        let mut column = self.origin;
        let mut segments_len = 0;
        for (index, counter) in ids.into_iter().zip(counters) {
            let dot = Dot::known(self.id(index)?, self.counter(0, counter)?);
            segments_len += segment_len(column, dot, index);
            column = Some(Origin { replica: dot.replica(), last: counter });

            let mut dots = R::default();
            take(self, &mut dots, dot.into())?;
            stores.push(dots);
        }

        self.spelled_at(start, packed_len < segments_len)?;
        Ok(stores)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReplicaId;
    use crate::codec::Ids;
    use alloc::vec;

    fn octets_of(dots: &[Dot]) -> usize {
        let table = Ids::ascending(dots.iter().map(|dot| dot.replica()));
        let mut to = Encoder::new(&table);
        to.dots(dots.iter().map(|dot| [*dot]), ENTRIES_PER_BYTE);
        let mut from = Decoder::new(&to.out, &table);
        let again = from.dots(dots.len(), ENTRIES_PER_BYTE, 0).unwrap();
        assert!(again.iter().map(|dots| dots.as_slice()).eq(dots.iter().map(core::slice::from_ref)));
        assert_eq!(from.remaining(), 0);
        to.out.len()
    }

    #[test]
    fn single_dots_take_the_shorter_spelling() {
        let dot = |replica: u128, counter| Dot::known(ReplicaId::from_u128(replica), counter);
        let in_turn: Vec<Dot> = (1..=1_000).map(|counter| dot(1, counter)).collect();
        assert_eq!(octets_of(&in_turn), 1 + 1_000);
        // Steps of 397 visit each of the counters 1000..2000 once: ten bits, after frames of 2 and 3 bytes.
        let astray: Vec<Dot> = (0..1_000).map(|at| dot(1, 1_000 + at * 397 % 1_000)).collect();
        assert_eq!(octets_of(&astray), 1 + 2 + 3 + 1_250);
        let of_two: Vec<Dot> = astray.iter().flat_map(|first| vec![*first, dot(2, first.counter())]).collect();
        assert_eq!(octets_of(&of_two), 1 + 2 + 250 + 3 + 2_500);
    }
}
