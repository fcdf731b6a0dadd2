//! Splits the contents of one half of a repair into messages: entries, cells of a sketch, or a set of live dots.

use core::fmt;
use core::ops::Range;

use crdt_core::clocks::DotSet;

use super::chunks::Chunker;
use super::link::Link;
use super::plan::Choice;
use super::{RepairAction, View};
use crate::model::{Model, StateOps as _};
use crate::primitives::{PeerId, Plan};
use crate::sketch::{Alphabet, LiveSketch, SketchKey, cell_bytes, cells_of, edges, peel, subtract};
use crate::wire::{CancelReason, Cell, Message, RepairId, TransferMessage};

/// The number of cells that are copied from the replica's sketch, to serve later windows.
const CELLS_CACHED: usize = 1_024;
/// Runs in one part of a set of live dots.
const RUNS_PER_PART: usize = 16_384;
/// Windows that a peer may ask for in one repair.
const WINDOWS_MAX: u32 = 64;

/// The reason why a half of a repair is not sent to its end.
pub(super) enum Stop {
    Cancel(CancelReason),
    /// The entries under these dots have to travel ahead.
    Transfer(DotSet),
}

/// Queues the messages of one repair for one peer.
pub(super) struct Sender<'s, S: Model> {
    pub(super) peer: PeerId,
    pub(super) repair: RepairId,
    pub(super) out: &'s mut Vec<RepairAction<S>>,
}

impl<S: Model> Sender<'_, S> {
    pub(super) fn send(&mut self, message: Message<S>) {
        self.out.push(RepairAction::Send(self.peer, message));
    }

    /// Sends the entries under these dots, which must be live, except those that the peer has `staged`. Returns the
    /// staged ones that the Finish has to list `beside` its other sets. Stops if the entries are too many for one
    /// repair.
    pub(super) fn entries(
        &mut self,
        dots: &DotSet,
        staged: &DotSet,
        beside: &[&DotSet],
        link: &mut Link,
        view: &View<'_, S>,
    ) -> Result<DotSet, Stop> {
        let mut kept = dots.intersection(staged);

        // On a link without transfers (not `is_paced`), a large repair is sent in parts. The same holds for ids from
        // `PEEKS_FROM` on, by which a peer only looks at entries, and takes no transfer.
        if !link.is_paced || self.repair.0 >= RepairId::PEEKS_FROM {
            let kept = view.listed(&kept, beside);
            return if self.entries_in_parts(dots, &kept, link, view) {
                Ok(kept)
            } else {
                Err(Stop::Cancel(CancelReason::Partial))
            };
        }

        // The peer has also staged what the last transfer brought.
        kept.union_with(&dots.intersection(&core::mem::take(&mut link.given)));

        // Entries above this limit travel in a transfer instead. The limit doubles with each transfer. Otherwise
        // transfers would follow each other for ever if more than the limit is written during each.
        let limits = &view.config.limits;
        let bytes_max = (limits.window_bytes() << link.transfers.min(8)).min(limits.part_bytes_max);
        let queued_before = self.out.len();
        if !self.entries_within(&dots.difference(&kept), bytes_max, view) {
            self.out.truncate(queued_before);
            return Err(Stop::Transfer(dots.clone()));
        }

        // On this kind of link, kept entries are named in messages of their own, so the Finish lists none.
        self.kept(&kept, view);
        Ok(DotSet::new())
    }

    /// Sends as many of the entries under `dots`, apart from the `kept` ones, as one repair may copy. Returns whether
    /// that was all. If not, the peer stages them and opens another repair for the next part.
    fn entries_in_parts(&mut self, dots: &DotSet, kept: &DotSet, link: &mut Link, view: &View<'_, S>) -> bool {
        let limits = &view.config.limits;
        // The next repair goes on where this one stops only if the peer's summary can list the entries that it got. The
        // peer's frames may be shorter than those from here, and then its list stops growing. That shows if it has not
        // kept more entries than at the last part (`link.kept`).
        let can_resume = view.can_list(dots, &[]) && link.kept.is_none_or(|before| before < kept.len());

        // A peer with the same limits could stage no further part after this one. It does accept more in a repair that
        // ends, so try to send all the rest.
        let is_last = limits.part_bytes_max.saturating_mul(link.transfers as usize + 1) > limits.staged_bytes_max;
        let bytes_max = if can_resume && !is_last { limits.part_bytes_max } else { limits.repair_bytes_max() };

        let is_all = self.entries_within(&dots.difference(kept), bytes_max, view);
        link.kept = (!is_all).then_some(kept.len());
        link.transfers = link.transfers.saturating_add(u32::from(!is_all));
        is_all
    }

    /// Queues the entries under these dots in chunks of a frame each, and returns whether that was all of them.
    ///
    /// It stops before the chunk that would exceed `bytes_max`. The earlier chunks stay queued, for the caller to send
    /// as a part or to take back. The first chunk is queued whatever its size, so that a part always makes progress.
    pub(super) fn entries_within(&mut self, dots: &DotSet, bytes_max: usize, view: &View<'_, S>) -> bool {
        let mut chunker = Chunker::new(dots);
        let mut index = 0;
        let mut bytes = 0;
        while let Some((entries, len)) = chunker.next(view.room(), view) {
            bytes += len;
            if bytes > bytes_max && index > 0 {
                return false;
            }
            self.send(Message::Entries { repair: self.repair, index, entries });
            index += 1;
        }
        true
    }

    /// Sends cells that begin at index `from`, in as many frames as they need.
    pub(super) fn cells(&mut self, from: usize, cells: &[Cell], wide: bool, view: &View<'_, S>) {
        let per_frame = (view.room() / cell_bytes(wide)).max(1);
        for (at, part) in cells.chunks(per_frame).enumerate() {
            let from = u32::try_from(from + at * per_frame).unwrap_or(u32::MAX);
            self.send(Message::Cells { repair: self.repair, from, cells: part.to_vec() });
        }
    }

    /// Sends a set of live dots, in as many frames as it needs.
    pub(super) fn live_set(&mut self, live: &DotSet, view: &View<'_, S>) {
        // A run is at most some 20 bytes; an empty set is sent, too, because the peer waits for it.
        for live in parts(live, view.room() / 20).into_iter().chain(live.is_empty().then(DotSet::new)) {
            self.send(Message::LiveSet { repair: self.repair, live });
        }
    }

    /// Names staged entries, however many runs their dots form.
    pub(super) fn kept(&mut self, dots: &DotSet, view: &View<'_, S>) {
        // Each run may bring a new id.
        let limits = &view.config.limits;
        for dots in parts(dots, (view.room() / 40).min(limits.dictionary_ids_max).min(limits.set_replicas_max)) {
            self.send(Message::Transfer(self.repair, TransferMessage::Kept(dots)));
        }
    }
}

/// Splits a set of dots into parts of at most `runs_max` runs.
fn parts(dots: &DotSet, runs_max: usize) -> Vec<DotSet> {
    let part = |runs: &[(crdt_core::ReplicaId, u64, u64)]| {
        let mut part = DotSet::new();
        for (replica, first, last) in runs {
            part.insert_run(*replica, *first, *last);
        }
        part
    };
    dots.runs().collect::<Vec<_>>().chunks(runs_max.clamp(1, RUNS_PER_PART)).map(part).collect()
}

/// A sketch whose first cells were sent. Further cells must describe the same moment, although edits go on.
#[derive(Clone, Debug)]
pub(super) struct SentSketch {
    common: DotSet,
    alphabet: Alphabet,
    key: SketchKey,
    cells: Cells,
    /// Whether it holds the ends of runs of live dots instead of each dot.
    of_edges: bool,
    /// The number of cells that were sent.
    sent: usize,
    /// The number of cells above which the set of live dots is sent instead.
    cells_max: usize,
    /// The number of windows that were asked for.
    windows: u32,
}

/// The source of further cells.
#[derive(Clone)]
enum Cells {
    /// The first cells as they were; what was retired since is read off the difference to those of now.
    Cached(Vec<Cell>),
    /// The live dots as they were.
    LiveDots(DotSet),
}

/// The first cell tells which set it is.
impl fmt::Debug for Cells {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cells::Cached(cells) => write!(f, "{} cells of {:?}", cells.len(), cells.first()),
            Cells::LiveDots(live) => write!(f, "cells of {live:?}"),
        }
    }
}

impl SentSketch {
    /// Captures a sketch of the `common` dots that are live now. `without` is the live dots that are not common.
    /// `alphabet` encodes dots as the sketch's symbols, and `salt` varies its hash key after a wrong checksum.
    pub(super) fn now<S: Model>(
        common: DotSet,
        alphabet: Alphabet,
        without: &DotSet,
        salt: u64,
        choice: &Choice,
        view: &View<'_, S>,
    ) -> Self {
        let key = view.sketch.key().salted(salt);
        let count = choice.window;
        let of_edges = choice.plan == Plan::Edges;

        // Copying the cells that the replica keeps up to date is cheaper than listing all live dots. They serve only
        // for a sketch of single dots, with the usual key and narrow symbols, and only if they are enough.
        let cells = if !of_edges && view.sketch.serves(count.max(CELLS_CACHED), &alphabet, key) {
            Cells::Cached(first_cells(view.sketch, without, &alphabet, view))
        } else {
            Cells::LiveDots(sketched_dots(view, without))
        };
        Self { common, alphabet, key, cells, of_edges, sent: 0, cells_max: choice.window_max, windows: 0 }
    }

    /// Sends the cells in `range`, or the whole set of live dots if cells would cost more. Fails if the peer skips
    /// cells, or asks for too many or too often.
    pub(super) fn window<S: Model>(
        &mut self,
        range: Range<usize>,
        view: &View<'_, S>,
        to: &mut Sender<'_, S>,
    ) -> Result<(), CancelReason> {
        self.windows += 1;
        if range.start > self.sent || range.len() > view.config.limits.window_cells_max || self.windows > WINDOWS_MAX {
            return Err(CancelReason::OutOfTurn);
        }
        if range.end > self.cells_max {
            to.live_set(&self.live(view)?, view);
            return Ok(());
        }

        self.sent = self.sent.max(range.end);
        let cells = match &self.cells {
            Cells::Cached(cached) if range.end <= cached.len() => cached[range.clone()].to_vec(),
            Cells::LiveDots(live) if self.of_edges => {
                cells_of(&edges::of(live), &self.alphabet, self.key, range.clone())
            }
            _ => cells_of(&self.live(view)?, &self.alphabet, self.key, range.clone()),
        };
        to.cells(range.start, &cells, self.alphabet.is_wide(), view);
        Ok(())
    }

    /// Returns the common dots that were live when the sketch was made. If only cells were cached, it finds the dots
    /// that were retired since by comparing those with the present cells, and fails if they are too many to decode.
    fn live<S: Model>(&mut self, view: &View<'_, S>) -> Result<DotSet, CancelReason> {
        let cached = match &self.cells {
            Cells::LiveDots(live) => return Ok(live.clone()),
            Cells::Cached(cached) => cached,
        };

        let without = view.state.live_outside(&self.common);
        let mut retired_since = cached.clone();
        subtract(&mut retired_since, &first_cells(view.sketch, &without, &self.alphabet, view));

        // `peel` decodes the dots that are on only one side of the subtraction. Common dots can only have been retired
        // since, so the second side is empty.
        let Some((retired_since, _)) = peel(&retired_since, &self.alphabet, self.key) else {
            return Err(CancelReason::Incomplete);
        };
        let mut live = sketched_dots(view, &without);
        live.extend(retired_since);
        self.cells = Cells::LiveDots(live.clone());
        Ok(live)
    }
}

/// Returns the dots that a sketch covers: the live ones, `without` those that the peer has not seen. The first branch
/// is a deliberate bug that tests can switch on.
fn sketched_dots<S: Model>(view: &View<'_, S>, without: &DotSet) -> DotSet {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::primitives::Fault::SketchOverLive) {
        return view.state.live();
    }
    view.state.live().difference(without)
}

/// Returns the first cells of the sketch of the live dots, `without` those that the peer has not seen. The first branch
/// is a deliberate bug that tests can switch on.
fn first_cells<S: Model>(sketch: &LiveSketch, without: &DotSet, alphabet: &Alphabet, view: &View<'_, S>) -> Vec<Cell> {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::primitives::Fault::SketchOverLive) {
        return sketch.first(CELLS_CACHED, &DotSet::new(), alphabet, sketch.key(), || view.state.live());
    }
    sketch.first(CELLS_CACHED, without, alphabet, sketch.key(), || view.state.live().difference(without))
}
