//! Decides which entries share a row of the store, and encodes the rows.
//!
//! An entry in a row of its own can be rewritten cheaply, but the row repeats the whole path to the entry. Entries
//! share rows where those repeats would take too much, and text always does. Shared rows are made as small as a budget
//! for the repeats allows, because a change of one entry rewrites its row.
//!
//! The functions take entries through `copy`, which copies those under some dots out of a state.

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::{Canonical as _, Kind};

use super::{SHARED_TAG, first_of};
use crate::model::{DeltaOps as _, Model};
use crate::wire::prefix::pieces;

/// Entries have rows of their own if these take at most this many times what the entries take together …
const ALONE_TIMES: usize = 12;

/// … and repeat no more than this in each row, which is what short names take.
const HEAD_BYTES: usize = 48;

/// So few entries in so few bytes get rows of their own at once: to measure them together costs half as much as their
/// rows.
const FEW: u64 = 16;
const FEW_BYTES: usize = 768;

/// The least bytes of a row, as it names a replica.
const ROW_BYTES_MIN: u64 = 16;

/// The approximate extra bytes in the head of a row for a run of dots instead of one dot.
const RUN_BYTES: usize = 8;

/// The size of a packed row. Deleting one of its letters writes the rest again.
pub(super) const PACKED_BYTES: usize = 2_048;

/// The size of the rows that the rest of a packed row is split into, as more deletions tend to follow nearby.
const EDITED_BYTES: usize = 512;

/// Entries that take more than this on average are no runs of letters.
const LETTER_BYTES_MAX: u64 = 16;

/// So many entries are sampled to recognise text.
const TEXT_PROBES: u64 = 5;

/// The rule for which entries share rows without a trial of one row for each, and the size of those rows.
#[derive(Clone, Copy)]
pub(super) struct Packing {
    pub(super) only_text: bool,
    pub(super) row_bytes: usize,
}

impl Packing {
    const NEW_TEXT: Self = Self { only_text: true, row_bytes: PACKED_BYTES };
    pub(super) const EDITED_TEXT: Self = Self { only_text: true, row_bytes: EDITED_BYTES };
}

/// Rows to put into a store.
#[derive(Default)]
pub(crate) struct Rows {
    /// Each under the first of its dots.
    pub(crate) put: Vec<(Dot, Vec<u8>)>,
    /// The dots of each row that holds several.
    pub(super) shared: Vec<DotSet>,
}

impl Rows {
    /// Makes rows that have keys but no entries, for the store of browsers, which reads only the dots.
    #[cfg(crdt_small)]
    pub(crate) fn of<S: Model>(_: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        let mut rows = Self::default();
        if dots.len() <= FEW {
            rows.put = dots.iter().map(|dot| (dot, Vec::new())).collect();
        } else {
            rows.put_shared(EncodedEntries { dots: dots.clone(), bytes: Vec::new(), is_text: false });
        }
        rows
    }

    /// Makes the rows of the entries under these dots. `copy` copies entries out, and leaves out dots that have none.
    #[cfg(not(crdt_small))]
    pub(crate) fn of<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        Self::with_packing::<S>(copy, dots, Packing::NEW_TEXT)
    }

    /// Makes the rows of the entries under these dots. A single entry, or a few small ones, get rows of their own at
    /// once. Others are first encoded together, which gives the budget for their rows. `packing` says which of them
    /// always share rows, and of what size.
    pub(super) fn with_packing<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet, packing: Packing) -> Self {
        let mut rows = Self::default();
        if dots.len() < 2 {
            rows.put_alone::<S>(copy, dots, usize::MAX);
        } else if dots.len() > FEW || !rows.put_alone::<S>(copy, dots, FEW_BYTES) {
            let all = EncodedEntries::of::<S>(copy, dots);
            let bytes_max = with_overhead(all.bytes.len());
            rows.put_packed::<S>(copy, all, bytes_max, packing);
        }
        rows
    }

    pub(super) fn bytes(&self) -> usize {
        self.put.iter().map(|(_, row)| row.len()).sum()
    }

    /// Adds rows for these entries: one for each if that is cheap enough, and otherwise shared rows that take at most
    /// `bytes_max` together. It calls itself for each part that it splits them into.
    pub(super) fn put_packed<S: Model>(
        &mut self,
        copy: &dyn Fn(&DotSet) -> S::Delta,
        all: EncodedEntries,
        bytes_max: usize,
        packing: Packing,
    ) {
        let dots = &all.dots;
        let len = all.bytes.len();

        // Entries that are packed anyway go into rows of about the wanted size.
        if all.is_text || !packing.only_text && dots.len() > 1 {
            if len <= with_overhead(packing.row_bytes) {
                return self.put_shared(all);
            }
            if let Some(parts) = split_evenly::<S>(copy, dots, len.div_ceil(packing.row_bytes), bytes_max) {
                return self.put_parts::<S>(copy, parts, bytes_max, packing);
            }
        }

        // Prefer a row for each entry, unless the rows repeat too much.
        let alone_max = with_overhead(len) + HEAD_BYTES * dots.len() as usize;
        if self.put_alone::<S>(copy, dots, alone_max.min(ALONE_TIMES * len)) {
            return;
        }

        // Split the entries into as many shared rows as the spare bytes pay for.
        let spare = bytes_max.saturating_sub(len);
        if spare < ROW_BYTES_MIN as usize || dots.len() < 2 {
            return self.put_shared(all);
        }

        // Estimate what each part repeats by what the first entry takes alone. If the entries are unlike, no such count
        // fits, and halves set the kinds apart.
        let repeated = copy(&first_of(dots).into_iter().collect()).encode().len() + RUN_BYTES;

        // A part of a list repeats more than its first entry shows, so try fewer parts before falling back to halves,
        // which would be cut again and again.
        let part_counts = [1, 2, 4].into_iter().map(|times| spare / (times * repeated) + 1).filter(|count| *count > 2);
        let Some(parts) = part_counts.chain([2]).find_map(|count| split_evenly::<S>(copy, dots, count, bytes_max))
        else {
            return self.put_shared(all);
        };
        self.put_parts::<S>(copy, parts, bytes_max, packing);
    }

    /// Adds rows for each part, within a share of `bytes_max` that is in proportion to its size.
    fn put_parts<S: Model>(
        &mut self,
        copy: &dyn Fn(&DotSet) -> S::Delta,
        parts: Vec<EncodedEntries>,
        bytes_max: usize,
        packing: Packing,
    ) {
        let together: usize = parts.iter().map(|part| part.bytes.len()).sum();
        for part in parts {
            let share = bytes_max as u128 * part.bytes.len() as u128 / together as u128;
            self.put_packed::<S>(copy, part, share as usize, packing);
        }
    }

    /// Puts each entry in a row of its own. Does nothing and returns false if these would take more than `bytes_max`.
    pub(super) fn put_alone<S: Model>(
        &mut self,
        copy: &dyn Fn(&DotSet) -> S::Delta,
        dots: &DotSet,
        bytes_max: usize,
    ) -> bool {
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

    /// Adds one row that holds all of these entries.
    fn put_shared(&mut self, part: EncodedEntries) {
        let Some(first) = first_of(&part.dots) else { return };
        let dots = part.dots.encode();
        let len = u32::try_from(dots.len()).expect("the dots of a row take less than 4 GiB");
        self.put.push((first, [&[SHARED_TAG][..], &len.to_be_bytes(), &dots, &part.bytes].concat()));
        self.shared.push(part.dots);
    }
}

/// Entries as the bytes of one delta.
pub(super) struct EncodedEntries {
    dots: DotSet,
    pub(super) bytes: Vec<u8>,
    /// Whether they are many, and mostly letters.
    is_text: bool,
}

impl EncodedEntries {
    /// Copies and encodes the entries under these dots, and finds out whether they are text.
    pub(super) fn of<S: Model>(copy: &dyn Fn(&DotSet) -> S::Delta, dots: &DotSet) -> Self {
        let entries = copy(dots);
        let dots = entries.own().clone();
        let bytes = entries.encode();
        let is_dense = dots.len() > FEW && bytes.len() as u64 <= LETTER_BYTES_MAX * dots.len();
        Self { is_text: is_dense && is_mostly_text::<S>(&entries), dots, bytes }
    }
}

/// Returns whether most of these entries are letters of a text, by a few evenly spaced samples. Letters always share
/// rows, as each is far smaller than its path.
fn is_mostly_text<S: Model>(entries: &S::Delta) -> bool {
    let stretches = pieces(entries.own(), entries.own().len().div_ceil(TEXT_PROBES));
    let sample = entries.restrict(&stretches.iter().filter_map(first_of).collect());
    let mut letters = 0;
    sample.visit_kinds(&mut |kinds| {
        letters += usize::from(kinds.iter().any(|kind| matches!(kind, Kind::Text | Kind::RichText)));
    });
    2 * letters > sample.entry_count()
}

/// Returns the budget for the rows of entries that take `len` bytes together: half as much again, for the paths that
/// the rows repeat. So a row is split in two only if its own data is at least as large as what both parts repeat.
pub(super) fn with_overhead(len: usize) -> usize {
    len + len / 2
}

/// Splits the entries into at most `count` parts with equal numbers of dots. Returns `None` if these would take more
/// than `bytes_max` together.
fn split_evenly<S: Model>(
    copy: &dyn Fn(&DotSet) -> S::Delta,
    dots: &DotSet,
    count: usize,
    bytes_max: usize,
) -> Option<Vec<EncodedEntries>> {
    let mut room = bytes_max;
    let part = |dots: DotSet| {
        let part = EncodedEntries::of::<S>(copy, &dots);
        room = room.checked_sub(part.bytes.len())?;
        Some(part)
    };
    pieces(dots, dots.len().div_ceil(count as u64)).into_iter().map(part).collect()
}
