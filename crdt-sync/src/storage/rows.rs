//! Entries as rows of a store.
//!
//! Nearly every entry has a row of its own, so that an edit writes its own size. But a row names all that is on the way to
//! its entry, and that may be long: 65 536 increments under a key of 250 kB take 254 kB as one record, and would take 16 GB
//! as rows. Entries that take far more alone than together share rows. When one of them changes, the rest of its row is
//! written again. Text is stored by runs: letters that come together share rows of about 2 kB.
//!
//! ```text
//! row := delta with one entry                                 under the dot of the entry
//!      | 0 · u32 length (big-endian) · dots · delta           several entries, under the first of their dots
//! ```
//! The dots stand apart, so that they can be read without knowing the type of the data.
//!
//! Browsers have a store of another form, which asks a batch for its dots alone. With `--cfg crdt_small`, as `cargo xtask wasm`
//! has it, rows have no bytes.
#![cfg_attr(crdt_small, allow(dead_code, reason = "what makes the bytes"))]

#[cfg(any(feature = "documents", feature = "relay"))]
pub(crate) mod repack;

use std::sync::Arc;

use crdt_core::codec::DecodeLimits;
use crdt_core::small::BTreeMap;
use crdt_core::{Canonical as _, Dot, DotSet, Kind, ReplicaId};

use crate::model::{DataType, DeltaOps as _, Model, StateOps as _};
use crate::storage::Batch;
use crate::types::OpenError;
use crate::wire::prefix::pieces;

/// Entries have rows of their own if these take at most this many times what the entries take together …
const ALONE_TIMES: usize = 12;

/// … and repeat no more than this in each row, which is what short names take.
const HEAD_BYTES: usize = 48;

/// So few entries in so few bytes get rows of their own at once: to measure them together costs half as much as their rows.
const FEW: u64 = 16;
const FEW_BYTES: usize = 768;

/// A row takes at least this, as it names a replica.
const ROW_BYTES_MIN: u64 = 16;

/// What the head of a row takes more for a run of dots than for one dot, about.
const RUN_BYTES: usize = 8;

/// A row of its own above this is a long one: others may share what is in it.
const LONG_BYTES: usize = 100;

/// Long rows that take less than this together are not looked at again.
const LOOK_BYTES_MIN: usize = 256 << 10;

/// The first byte of a row with several entries. A delta begins with another one.
const SEVERAL: u8 = 0;

/// The size of a packed row. Deleting one of its letters writes the rest again.
const PACKED_BYTES: usize = 2_048;

/// The size of the rows that such a rest is cut into, as more deletions tend to follow nearby.
const EDITED_BYTES: usize = 512;

/// Entries that take more than this on average are no runs of letters.
const LETTER_BYTES_MAX: u64 = 16;

/// So many entries are sampled to recognise text.
const TEXT_PROBES: u64 = 5;

/// Which entries share rows without a trial of one row for each, and the size of those rows.
#[derive(Clone, Copy)]
struct Packing {
    only_text: bool,
    row_bytes: usize,
}

impl Packing {
    const NEW_TEXT: Self = Self { only_text: true, row_bytes: PACKED_BYTES };
    const EDITED_TEXT: Self = Self { only_text: true, row_bytes: EDITED_BYTES };
}

/// Rows to put into a store.
#[derive(Default)]
pub(crate) struct Rows {
    /// Each under the first of its dots.
    pub(crate) put: Vec<(Dot, Vec<u8>)>,
    /// The dots of each row that holds several.
    shared: Vec<DotSet>,
}

impl Rows {
    /// The same without the bytes of entries.
    #[cfg(crdt_small)]
    pub(crate) fn of<S: Model>(_: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        let mut rows = Self::default();
        if dots.len() <= FEW {
            rows.put = dots.iter().map(|dot| (dot, Vec::new())).collect();
        } else {
            rows.put_shared(Part { dots: dots.clone(), bytes: Vec::new(), is_text: false });
        }
        rows
    }

    /// The rows of the entries under these dots. `copy` copies entries out, and leaves out dots that have none.
    #[cfg(not(crdt_small))]
    pub(crate) fn of<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        Self::with_packing::<S>(copy, dots, Packing::NEW_TEXT)
    }

    fn with_packing<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet, packing: Packing) -> Self {
        let mut rows = Self::default();
        if dots.len() < 2 {
            rows.put_alone::<S>(copy, dots, usize::MAX);
        } else if dots.len() > FEW || !rows.put_alone::<S>(copy, dots, FEW_BYTES) {
            let all = Part::of::<S>(copy, dots);
            let bytes_max = with_repeats(all.bytes.len());
            rows.put_within::<S>(copy, all, bytes_max, packing);
        }
        rows
    }

    fn bytes(&self) -> usize {
        self.put.iter().map(|(_, row)| row.len()).sum()
    }

    /// Puts in these entries. If they share rows, these take at most `bytes_max`.
    fn put_within<S: Model>(
        &mut self,
        copy: &dyn Fn(&DotSet) -> S::Delta,
        all: Part,
        bytes_max: usize,
        packing: Packing,
    ) {
        let dots = &all.dots;
        let len = all.bytes.len();
        if all.is_text || !packing.only_text && dots.len() > 1 {
            if len <= with_repeats(packing.row_bytes) {
                return self.put_shared(all);
            }
            if let Some(parts) = cut::<S>(copy, dots, len.div_ceil(packing.row_bytes), bytes_max) {
                return self.put_parts::<S>(copy, parts, bytes_max, packing);
            }
        }

        let alone_max = with_repeats(len) + HEAD_BYTES * dots.len() as usize;
        if self.put_alone::<S>(copy, dots, alone_max.min(ALONE_TIMES * len)) {
            return;
        }

        let spare = bytes_max.saturating_sub(len);
        if spare < ROW_BYTES_MIN as usize || dots.len() < 2 {
            return self.put_shared(all);
        }

        // If the entries are alike, each part repeats about what one of them takes alone. Else halves set the kinds apart.
        let repeated = copy(&first_of(dots).into_iter().collect()).encode().len() + RUN_BYTES;
        // A part of a list repeats more than its first entry shows. Halves would then be cut again and again.
        let many = [1, 2, 4].into_iter().map(|times| spare / (times * repeated) + 1).filter(|count| *count > 2);
        let Some(parts) = many.chain([2]).find_map(|count| cut::<S>(copy, dots, count, bytes_max)) else {
            return self.put_shared(all);
        };
        self.put_parts::<S>(copy, parts, bytes_max, packing);
    }

    /// Gives each part its share of `bytes_max`.
    fn put_parts<S: Model>(
        &mut self,
        copy: &dyn Fn(&DotSet) -> S::Delta,
        parts: Vec<Part>,
        bytes_max: usize,
        packing: Packing,
    ) {
        let together: usize = parts.iter().map(|part| part.bytes.len()).sum();
        for part in parts {
            let share = bytes_max as u128 * part.bytes.len() as u128 / together as u128;
            self.put_within::<S>(copy, part, share as usize, packing);
        }
    }

    /// Puts each entry in a row of its own. Does nothing and returns false if these would take more than `bytes_max`.
    fn put_alone<S: Model>(&mut self, copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet, bytes_max: usize) -> bool {
        if dots.len().saturating_mul(ROW_BYTES_MIN) > bytes_max as u64 {
            return false;
        }

        let before = self.put.len();
        let mut bytes = 0;
        for dot in dots.iter() {
            let entry = copy(&core::iter::once(dot).collect());
            if entry.is_empty() {
                continue;
            }
            let row = entry.encode();
            bytes += row.len();
            if bytes > bytes_max {
                self.put.truncate(before);
                return false;
            }
            self.put.push((dot, row));
        }
        true
    }

    fn put_shared(&mut self, part: Part) {
        let Some(first) = first_of(&part.dots) else { return };
        let dots = part.dots.encode();
        let len = u32::try_from(dots.len()).expect("the dots of a row take less than 4 GiB");
        self.put.push((first, [&[SEVERAL][..], &len.to_be_bytes(), &dots, &part.bytes].concat()));
        self.shared.push(part.dots);
    }
}

/// Entries as the bytes of one delta.
struct Part {
    dots: DotSet,
    bytes: Vec<u8>,
    /// Whether they are many, and mostly letters.
    is_text: bool,
}

impl Part {
    fn of<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        let entries = copy(dots);
        let dots = entries.own().clone();
        let bytes = entries.encode();
        let is_dense = dots.len() > FEW && bytes.len() as u64 <= LETTER_BYTES_MAX * dots.len();
        Self { is_text: is_dense && is_mostly_text::<S>(&entries), dots, bytes }
    }
}

fn is_mostly_text<S: Model>(entries: &S::Delta) -> bool {
    let spread = pieces(entries.own(), entries.own().len().div_ceil(TEXT_PROBES));
    let sample = entries.restrict(&spread.iter().filter_map(first_of).collect());
    let mut letters = 0;
    sample.visit_kinds(&mut |kinds| {
        letters += usize::from(kinds.iter().any(|kind| matches!(kind, Kind::Text | Kind::RichText)));
    });
    2 * letters > sample.entry_count()
}

/// What rows may take whose entries take `len` bytes together. A row is then cut in two only if it has as much of its own as
/// both parts would repeat.
fn with_repeats(len: usize) -> usize {
    len + len / 2
}

/// The entries in at most so many parts of equal numbers. None if these would take more than `bytes_max`.
fn cut<S: Model>(
    copy: &dyn Fn(&DotSet) -> S::Delta,
    dots: &DotSet,
    count: usize,
    bytes_max: usize,
) -> Option<Vec<Part>> {
    let mut room = bytes_max;
    let part = |dots: DotSet| {
        let part = Part::of::<S>(copy, &dots);
        room = room.checked_sub(part.bytes.len())?;
        Some(part)
    };
    pieces(dots, dots.len().div_ceil(count as u64)).into_iter().map(part).collect()
}

pub(crate) fn first_of(dots: &DotSet) -> Option<Dot> {
    dots.runs().next().and_then(|(replica, first, _)| Dot::new(replica, first))
}

/// The dots of a row with several entries, and the entries, both as bytes.
fn several(row: &[u8]) -> Option<(&[u8], &[u8])> {
    let (len, rest) = row.strip_prefix(&[SEVERAL])?.split_first_chunk()?;
    rest.split_at_checked(u32::from_be_bytes(*len) as usize)
}

/// The dots of the entries in these rows. Rows that are damaged are left out.
pub(crate) fn dots_of<'r>(rows: impl IntoIterator<Item = &'r (Dot, Vec<u8>)>) -> DotSet {
    let mut dots = DotSet::new();
    for (dot, row) in rows {
        match several(row) {
            None => dots.extend([*dot]),
            Some((several, _)) => {
                dots.union_with(&DotSet::decode(several).unwrap_or_default());
            }
        }
    }
    dots
}

/// The entries of the row that lies under this dot. Hash tables are keyed by `seed`.
pub(crate) fn read<S: Model>(data: DataType<S>, at: Dot, row: &[u8], seed: u64) -> Result<S::Delta, OpenError> {
    let broken = |error| OpenError::Broken { what: "entry", error };
    let (dots, bytes) = match several(row) {
        None => (core::iter::once(at).collect(), row),
        Some((dots, bytes)) => (DotSet::decode(dots).map_err(broken)?, bytes),
    };
    let limits = DecodeLimits { seed, ..DecodeLimits::of_len(bytes.len()) };
    let entries = data.decode_within(bytes, limits).map_err(broken)?;
    let fits = *entries.own() == dots && entries.entry_count() as u64 == dots.len() && entries.retired().is_empty();
    if fits && first_of(&dots) == Some(at) {
        return Ok(entries);
    }
    Err(OpenError::Inconsistent("an entry lies under another dot than its own"))
}

/// The entries of a staged row. It is a delta with any number of entries, or has the form of the other rows.
pub(crate) fn read_staged<S: Model>(data: DataType<S>, row: &[u8], seed: u64) -> Option<S::Delta> {
    let bytes = several(row).map_or(row, |(_, bytes)| bytes);
    let entries = data.decode_within(bytes, DecodeLimits { seed, ..DecodeLimits::of_len(bytes.len()) }).ok()?;
    (entries.entry_count() as u64 == entries.own().len() && entries.retired().is_empty()).then_some(entries)
}

/// What is known of the rows of a store.
#[derive(Default)]
pub(crate) struct Stored {
    /// Each run of dots in a row with several entries, by its first dot: its last counter, and all dots of its row if these are
    /// more than this run. An edited text has many runs, so this must be small.
    runs: BTreeMap<Dot, (u64, Option<Arc<DotSet>>)>,
    /// Entries with long rows of their own. Some may be gone.
    long: DotSet,
    /// What these rows took.
    long_bytes: usize,
    /// Look at them again when they have taken so much.
    look_at: usize,
}

impl Stored {
    /// What was loaded, and the state that it holds.
    pub(crate) fn load<S: Model>(rows: &[(Dot, Vec<u8>)], state: &S::State) -> Self {
        let mut stored = Self::default();
        rows.iter().for_each(|(dot, row)| match several(row) {
            None => stored.note_alone(*dot, row.len()),
            Some((dots, _)) => stored.note_shared(&DotSet::decode(dots).unwrap_or_default()),
        });
        if stored.long_bytes < LOOK_BYTES_MIN || stored.long_bytes < 4 * state.encode().len() {
            stored.look_at = LOOK_BYTES_MIN + 2 * stored.long_bytes;
        }
        stored
    }

    /// Has a batch write these entries, and remove those.
    pub(crate) fn write<S: Model>(&mut self, state: &S::State, mut put: DotSet, mut remove: DotSet, batch: &mut Batch) {
        let mut is_edited = false;
        if cfg!(not(crdt_small)) {
            // Never in a batch that brings nothing: it would look as if entries had been replaced.
            if !batch.received.is_empty() {
                let again = self.gather::<S>(state);
                put.union_with(&again);
                remove.union_with(&again);
            }
            let before = self.runs.len();
            self.take_apart::<S>(&mut put, &mut remove, state);
            is_edited = self.runs.len() < before;
        }

        let copy = |dots: &DotSet| state.restrict(dots);
        let rows = if cfg!(not(crdt_small)) && is_edited {
            Rows::with_packing::<S>(&copy, &put, Packing::EDITED_TEXT)
        } else {
            Rows::of::<S>(&copy, &put)
        };
        if cfg!(not(crdt_small)) {
            self.note(&rows);
        }

        batch.put = rows.put;
        batch.remove = remove.iter().collect();
    }

    /// Has the rest of a row put in again if one of its entries is put in or removed.
    fn take_apart<S: Model>(&mut self, put: &mut DotSet, remove: &mut DotSet, state: &S::State) {
        if self.runs.is_empty() {
            return;
        }
        let changed: Vec<_> = put.runs().chain(remove.runs()).collect();
        for run in changed {
            while let Some(dots) = self.forget_row_within(run) {
                // Only the first of them is the key of a row.
                remove.subtract(&dots);
                remove.extend(first_of(&dots));
                put.union_with(&state.live_within(&dots));
            }
        }
    }

    /// Forgets a row in which an entry of this run lies with others.
    fn forget_row_within(&mut self, (replica, first, last): (ReplicaId, u64, u64)) -> Option<DotSet> {
        let (start, (end, row)) = self.runs.range(..=Dot::new(replica, last)?).next_back()?;
        if start.replica() != replica || *end < first {
            return None;
        }
        let mut dots = row.as_deref().cloned().unwrap_or_default();
        dots.insert_run(replica, start.counter(), *end);
        for (replica, first, _) in dots.runs() {
            Dot::new(replica, first).and_then(|first| self.runs.remove(&first));
        }
        Some(dots)
    }

    fn note_shared(&mut self, dots: &DotSet) {
        let row = (dots.run_count() > 1).then(|| Arc::new(dots.clone()));
        for (replica, first, last) in dots.runs() {
            self.runs.extend(Dot::new(replica, first).map(|first| (first, (last, row.clone()))));
        }
    }

    fn note_alone(&mut self, dot: Dot, len: usize) {
        if len > LONG_BYTES {
            self.long.insert(dot);
            self.long_bytes += len;
        }
    }

    /// Notes what is put into the store.
    fn note(&mut self, rows: &Rows) {
        for (dot, row) in rows.put.iter().filter(|(_, row)| several(row).is_none()) {
            self.note_alone(*dot, row.len());
        }
        rows.shared.iter().for_each(|dots| self.note_shared(dots));
    }

    /// Entries that come one by one get rows of their own. Returns all entries whose rows are long or shared if they would
    /// take half as much in rows that are made anew: they have to be put in again.
    ///
    /// It looks only after so much was written that both the look and the new rows cost little beside it.
    fn gather<S: Model>(&mut self, state: &S::State) -> DotSet {
        if self.long_bytes < self.look_at.max(LOOK_BYTES_MIN) {
            return DotSet::new();
        }
        let copy = |dots: &DotSet| state.restrict(dots);
        self.long = state.live_within(&self.long);
        let mut alone = Rows::default();
        alone.put_alone::<S>(&copy, &self.long, usize::MAX);
        self.long_bytes = alone.bytes();

        let mut all = self.long.clone();
        for (first, (last, _)) in self.runs.iter() {
            all.insert_run(first.replica(), first.counter(), *last);
        }
        let anew = Rows::of::<S>(&copy, &all).bytes();
        if 2 * anew > self.long_bytes {
            self.look_at = LOOK_BYTES_MIN + 2 * self.long_bytes;
            return DotSet::new();
        }
        self.look_at = LOOK_BYTES_MIN + 2 * anew;
        self.long_bytes = 0;
        self.long = DotSet::new();
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::Replica;
    use crate::storage::{Loaded, MemoryStorage, Storage};
    use crate::types::{Config, Now, ScopeId};
    use crdt_core::{Causal, Counter, DotStore, List, MvRegister, OrMap, OrSet, Text, Value};

    const NOW: Now = Now { steady: crate::types::Steady(0), wall: crate::types::Wall(1_780_000_000_000) };

    /// A replica with its store.
    struct Kept<S: DotStore> {
        replica: Replica<S>,
        store: MemoryStorage,
        /// Bytes and rows that were written.
        written: (usize, usize),
    }

    fn open<S: DotStore>(loaded: Loaded) -> Replica<S> {
        let config = Config::new(ScopeId::from_bytes([7; 16]));
        Replica::open(loaded, config, ReplicaId::from_u128(1), [1; 32], NOW).unwrap()
    }

    impl<S: DotStore> Kept<S> {
        fn new() -> Self {
            Self { replica: open(Loaded::default()), store: MemoryStorage::new(), written: (0, 0) }
        }

        /// An edit in a batch of its own.
        fn edit(&mut self, edit: impl FnOnce(&mut S::Cursor<'_>)) {
            self.replica.edit(NOW, edit).unwrap();
            self.flush();
        }

        fn flush(&mut self) {
            self.replica.flush(NOW);
            while let Some(persist) = self.replica.poll_persist() {
                self.written.0 += persist.batch.put.iter().map(|(_, row)| row.len()).sum::<usize>();
                self.written.1 += persist.batch.put.len();
                self.store.commit(&[persist.batch]).unwrap();
                self.replica.durable(persist.ticket, NOW);
            }
            while self.replica.poll_event().is_some() {}
        }

        fn loaded(&mut self) -> Loaded {
            self.store.load().unwrap()
        }

        /// The rows and their bytes; they say what the state says.
        fn rows(&mut self) -> (usize, usize) {
            let loaded = self.loaded();
            assert_eq!(loaded.live(), self.replica.state().live());
            assert_eq!(loaded.state::<S>(0).unwrap().encode(), self.replica.state().encode());
            (loaded.rows.len(), loaded.rows.iter().map(|(_, row)| row.len()).sum())
        }
    }

    type Votes = OrMap<String, Counter>;
    type Tags<K> = OrMap<K, OrSet<u64>>;

    /// Makes `count` edits, a thousand to a batch and one by one, and compares the rows with the state.
    fn follow_the_state<S: DotStore>(count: u64, edit: impl Fn(&mut S::Cursor<'_>, u64)) {
        for to_a_batch in [1_000, 1] {
            let mut kept = Kept::<S>::new();
            for first in (0..count).step_by(to_a_batch) {
                kept.edit(|at| (first..count.min(first + to_a_batch as u64)).for_each(|n| edit(at, n)));
            }
            let state = kept.replica.state().encode().len();
            let (rows, bytes) = kept.rows();
            eprintln!("{count} edits, {to_a_batch} to a batch: {state} B of state, {rows} rows of {bytes} B");
            assert!(bytes <= 4 * state + 2 * LOOK_BYTES_MIN, "{rows} rows of {bytes} B for {state} B");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn what_entries_share_is_not_written_for_each_of_them() {
        for (len, count) in [(1_000, 10_000), (10_000, 2_000)] {
            let key = "k".repeat(len);
            follow_the_state::<Votes>(count, |votes, _| votes.entry(key.as_str()).add(1));
        }
        let numbers = Value::List((0..300u64).map(Value::from).collect());
        follow_the_state::<Tags<Value>>(6_000, |tags, n| assert!(tags.entry(numbers.clone()).insert(n)));
        let key = "k".repeat(100);
        follow_the_state::<Tags<String>>(20_000, |tags, n| assert!(tags.entry(key.as_str()).insert(n)));
        // In turn, so that none has the same key as the one before it.
        let keys = ["a", "b", "c"].map(|key| key.repeat(1_000));
        follow_the_state::<Votes>(6_000, |votes, n| votes.entry(keys[n as usize % 3].as_str()).add(1));
    }

    /// They were cut in halves again and again, and each level copied and encoded all of them.
    #[test]
    fn equal_increments_are_copied_twice_on_their_way_into_rows() {
        let mut state = Causal::<Counter>::new();
        let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
        for _ in 0..3 {
            let (delta, ()) = state.edit(&mut writer, |counter| (0..64_000).for_each(|_| counter.add(1)));
            let copied = core::cell::Cell::new(0);
            let copy = |dots: &DotSet| {
                copied.set(copied.get() + dots.len());
                state.restrict(dots)
            };
            let rows = Rows::of::<Counter>(&copy, delta.own());
            assert_eq!(dots_of(&rows.put), *delta.own());
            assert!(copied.get() <= 2 * 64_000 + 100, "{} entries were copied", copied.get());
            assert!(rows.put.len() >= 16, "{} rows", rows.put.len());
        }
    }

    /// Cutting in halves would take eleven levels, and copy all items twice at each.
    #[test]
    fn a_long_list_of_numbers_is_cut_into_rows_in_few_passes() {
        type Numbers = List<MvRegister<u64>>;
        let mut state = Causal::<Numbers>::new();
        let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
        let (delta, ()) = state.edit(&mut writer, |list| {
            for number in 0..22_000_u64 {
                list.push().write(number);
            }
        });
        let copied = core::cell::Cell::new(0);
        let copy = |dots: &DotSet| {
            copied.set(copied.get() + dots.len());
            state.restrict(dots)
        };
        let rows = Rows::of::<Numbers>(&copy, delta.own());
        assert_eq!(dots_of(&rows.put), *delta.own());
        let passes = copied.get() / delta.own().len();
        assert!(passes < 16, "{passes} passes");
    }

    /// Each level of the cutting tried a row for each letter.
    #[test]
    fn pasted_text_is_copied_by_runs() {
        for letter in ["a", "語"] {
            let mut state = Causal::<Text>::new();
            let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
            let (delta, ()) = state.edit(&mut writer, |text| text.push(&letter.repeat(20_000)));
            let copies = core::cell::Cell::new(0);
            let copy = |dots: &DotSet| {
                copies.set(copies.get() + 1);
                state.restrict(dots)
            };
            let rows = Rows::of::<Text>(&copy, delta.own());
            assert_eq!(dots_of(&rows.put), *delta.own());
            assert_eq!(copies.get(), 1 + rows.put.len());
            assert!(rows.put.iter().all(|(_, row)| (1_500..2_300).contains(&row.len())));
        }
    }

    #[test]
    fn the_first_deletion_in_a_text_writes_one_row_and_the_next_ones_less() {
        let mut kept = Kept::<Text>::new();
        kept.edit(|text| text.push(&"0123456789".repeat(2_000)));
        kept.replica = open(kept.loaded());
        for (at, bytes_max) in [(9_000, 2_600), (8_999, 700), (8_998, 700)] {
            kept.written = (0, 0);
            kept.edit(|text| text.remove(at..=at));
            assert!(kept.written.0 <= bytes_max, "{:?}", kept.written);
            kept.rows();
        }
    }

    /// It stored the peer's whole version.
    #[test]
    fn a_merged_state_stores_only_its_new_dots() {
        let mut kept = Kept::<OrSet<u64>>::new();
        let mut state = Causal::<OrSet<u64>>::new();
        let mut stored_runs = |sessions: core::ops::Range<u64>| {
            for n in sessions {
                let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(n.into()));
                let _ = state.edit(&mut writer, |set| set.insert(n));
            }

            assert!(kept.replica.merge_outside(&state.to_delta(), &DotSet::new(), NOW).unwrap());
            let mut runs = 0;
            while let Some(persist) = kept.replica.poll_persist() {
                runs += persist.batch.seen.run_count() + persist.batch.received.run_count();
                kept.store.commit(&[persist.batch]).unwrap();
                kept.replica.durable(persist.ticket, NOW);
            }

            kept.rows();
            assert_eq!(kept.loaded().received, *state.seen());
            runs
        };
        assert_eq!([stored_runs(2..302), stored_runs(302..303)], [600, 2]);
    }

    #[cfg(any(feature = "documents", feature = "relay"))]
    #[test]
    fn repacked_rows_say_the_same_in_about_the_bytes_of_the_state() {
        fn repack_and_go_on<S: DotStore>(edit: impl Fn(&mut S::Cursor<'_>, u64)) {
            let mut kept = Kept::<S>::new();
            for round in 0..2 {
                (0..1_500).for_each(|n| kept.edit(|at| edit(at, 1_500 * round + n)));
                let old = kept.loaded().rows;
                let (_, before) = kept.rows();
                let put = repack::repack::<S>(crate::model::data_type::<S, S>(), &old, 0).unwrap();
                let remove = old.iter().map(|(dot, _)| *dot).collect();
                kept.store.commit(&[Batch { put, remove, ..Batch::default() }]).unwrap();
                let state = kept.replica.state().encode().len();
                let (_, after) = kept.rows();
                assert!(after <= state * 3 / 2 && after < before, "{before} B became {after} B, for {state} B");
                kept.replica = open(kept.loaded());
            }
        }
        repack_and_go_on::<Text>(|text, n| match n % 50 {
            49 => text.remove(n as usize / 3..=n as usize / 3),
            0 => text.insert(n as usize / 2, "ä"),
            _ => text.push("a"),
        });
        repack_and_go_on::<Tags<String>>(|tags, n| {
            let mut tags = tags.entry(format!("page {}", n % 7));
            assert!(if n % 10 == 9 { tags.remove(&(n - 7)) == 1 } else { tags.insert(n) });
        });
    }

    #[test]
    fn an_ordinary_edit_writes_a_row_of_its_own_and_nothing_else() {
        let mut kept = Kept::<Tags<String>>::new();
        kept.edit(|tags| (0..1_000u64).for_each(|n| assert!(tags.entry(format!("page {}", n % 50)).insert(n))));
        assert_eq!(kept.rows().0, 1_000);
        kept.written = (0, 0);
        for n in 0..500 {
            kept.edit(|tags| assert_eq!(tags.entry(format!("page {}", n % 50)).remove(&n), 1));
            kept.edit(|tags| assert!(tags.entry("page 7").insert(1_000 + n)));
        }
        let alone = |dot| kept.replica.state().restrict(&core::iter::once(dot).collect()).encode().len();
        let new: usize = kept.replica.state().live().iter().filter(|dot| dot.counter() > 1_000).map(alone).sum();
        assert_eq!(kept.written, (new, 500));
    }

    #[test]
    fn a_change_of_one_entry_writes_little_of_what_shares_its_row() {
        let mut kept = Kept::<Tags<String>>::new();
        let key = "k".repeat(1_000);
        kept.edit(|tags| (0..20_000u64).for_each(|n| assert!(tags.entry(key.as_str()).insert(n))));
        let (rows, _) = kept.rows();
        assert!(rows >= 10, "{rows} rows");
        kept.written = (0, 0);
        for n in 0..100 {
            kept.edit(|tags| assert_eq!(tags.entry(key.as_str()).remove(&(n * 151)), 1));
        }
        assert!(kept.written.0 < 100 * 8 * key.len(), "{:?}", kept.written);
        kept.rows();
    }

    #[test]
    #[ignore = "slow"]
    fn rows_say_what_the_state_says_whatever_comes_and_goes() {
        fn come_and_go<S: DotStore>(edit: impl Fn(&mut S::Cursor<'_>, u64)) {
            let mut kept = Kept::<S>::new();
            let mut draw = 1u64;
            for step in 0..400 {
                draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                let many = 1 + (draw >> 40) % if step % 20 == 0 { 300 } else { 4 };
                kept.edit(|at| (0..many).for_each(|n| edit(at, (draw >> 20) + n * 7)));
                kept.rows();
                if step % 50 == 49 {
                    kept.replica = open(kept.loaded());
                    kept.flush();
                }
            }
            assert!(kept.loaded().rows.iter().any(|(_, row)| several(row).is_some()));
        }

        let key = |n: u64| ["short".to_owned(), "x".repeat(300), "y".repeat(2_000)][n as usize % 3].clone();
        come_and_go::<Tags<String>>(|tags, n| {
            let mut tags = tags.entry(key(n));
            match n / 3 % 4 {
                0 => assert!(tags.remove(&(n / 12 % 400)) < 2),
                _ => assert!(tags.insert(n / 12 % 400) || tags.contains(&(n / 12 % 400))),
            }
        });

        come_and_go::<Votes>(|votes, n| match n / 3 % 64 {
            0 => assert!(votes.remove(key(n).as_str()) < 1 << 20),
            _ => votes.entry(key(n)).add(1 + (n as i64 / 192) % 2),
        });
    }
}
