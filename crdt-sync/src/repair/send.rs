//! What one side sends: entries in frames, cells or a set of live dots.

use core::fmt;
use core::ops::Range;

use crdt_core::DotSet;

use super::chunks::Cutter;
use super::link::Link;
use super::plan::Choice;
use super::{RepairAction, View};
use crate::model::{Model, StateOps as _};
use crate::sketch::{Alphabet, LiveSketch, SketchKey, cell_bytes, cells_of, edges, peel, subtract};
use crate::types::{PeerId, Plan};
use crate::wire::{CancelReason, Cell, Message, RepairId, TransferMessage};

/// Cells kept for windows to come.
const KEPT: usize = 1_024;
/// Runs in one part of a set of live dots.
const RUNS_PER_PART: usize = 16_384;
/// Windows that a peer may ask for in one repair.
const WINDOWS_MAX: u32 = 64;

/// Why one side does not tell its part to the end.
pub(super) enum Stop {
    Cancel(CancelReason),
    /// The entries under these dots have to travel ahead.
    Transfer(DotSet),
}

/// Where one side's messages go.
pub(super) struct Sender<'s, S: Model> {
    pub(super) peer: PeerId,
    pub(super) repair: RepairId,
    pub(super) out: &'s mut Vec<RepairAction<S>>,
}

impl<S: Model> Sender<'_, S> {
    pub(super) fn send(&mut self, message: Message<S>) {
        self.out.push(RepairAction::Send(self.peer, message));
    }

    /// Sends the entries under these dots, which must be live, except those that the peer has `staged`. Returns which of them
    /// a finish has to list `beside` its other sets.
    pub(super) fn entries(
        &mut self,
        dots: &DotSet,
        staged: &DotSet,
        beside: &[&DotSet],
        link: &mut Link,
        view: &View<'_, S>,
    ) -> Result<DotSet, Stop> {
        let mut kept = dots.intersection(staged);
        if !link.is_paced || self.repair.0 >= RepairId::PEEKS_FROM {
            let kept = view.listed(&kept, beside);
            return if self.part(dots, &kept, link, view) {
                Ok(kept)
            } else {
                Err(Stop::Cancel(CancelReason::Partial))
            };
        }

        kept.union_with(&dots.intersection(&core::mem::take(&mut link.given)));
        // If more than a window is written during each transfer, they would follow each other for ever.
        let limits = &view.config.limits;
        let bytes_max = (limits.window_bytes() << link.transfers.min(8)).min(limits.part_bytes_max);
        let before = self.out.len();
        if !self.entries_within(&dots.difference(&kept), bytes_max, view) {
            self.out.truncate(before);
            return Err(Stop::Transfer(dots.clone()));
        }

        self.kept(&kept, view);
        Ok(DotSet::new())
    }

    /// Sends as many of them as one repair may copy. Returns whether that is all.
    fn part(&mut self, dots: &DotSet, kept: &DotSet, link: &mut Link, view: &View<'_, S>) -> bool {
        let limits = &view.config.limits;
        // The next repair goes on where this one stops only if the peer can list what it got. Its frames may be shorter
        // than those from here, and then its list stops growing.
        let goes_on = view.can_list(dots, &[]) && link.kept.is_none_or(|before| before < kept.len());
        // A peer with these limits could stage no further part, but it takes as much again in a repair that ends.
        let is_last = limits.part_bytes_max.saturating_mul(link.transfers as usize + 1) > limits.staged_bytes_max;
        let bytes_max = if goes_on && !is_last { limits.part_bytes_max } else { limits.repair_bytes_max() };
        let is_all = self.entries_within(&dots.difference(kept), bytes_max, view);
        link.kept = (!is_all).then_some(kept.len());
        link.transfers = link.transfers.saturating_add(u32::from(!is_all));
        is_all
    }

    /// Sends the entries under these dots. Returns false if they take more than `bytes_max`.
    pub(super) fn entries_within(&mut self, dots: &DotSet, bytes_max: usize, view: &View<'_, S>) -> bool {
        let mut cutter = Cutter::new(dots);
        let mut index = 0;
        let mut bytes = 0;
        while let Some((entries, len)) = cutter.next(view.room(), view) {
            bytes += len;
            if bytes > bytes_max && index > 0 {
                return false;
            }
            self.send(Message::Entries { repair: self.repair, index, entries });
            index += 1;
        }
        true
    }

    pub(super) fn cells(&mut self, from: usize, cells: &[Cell], wide: bool, view: &View<'_, S>) {
        let per_frame = (view.room() / cell_bytes(wide)).max(1);
        for (at, part) in cells.chunks(per_frame).enumerate() {
            let from = u32::try_from(from + at * per_frame).unwrap_or(u32::MAX);
            self.send(Message::Cells { repair: self.repair, from, cells: part.to_vec() });
        }
    }

    pub(super) fn live_set(&mut self, live: &DotSet, view: &View<'_, S>) {
        // A run is at most some 20 bytes; an empty set is said, too.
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

/// The same dots in parts of at most so many runs.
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

/// A sketch that was sent in part, so that more of the same moment's can follow.
#[derive(Clone, Debug)]
pub(super) struct Sketched {
    common: DotSet,
    alphabet: Alphabet,
    key: SketchKey,
    cells: Cells,
    of_edges: bool,
    sent: usize,
    most: usize,
    windows: u32,
}

#[derive(Clone)]
enum Cells {
    /// The first cells as they were; what was retired since is read off the difference to those of now.
    Kept(Vec<Cell>),
    /// The live dots as they were.
    Of(DotSet),
}

/// The first cell tells which set it is.
impl fmt::Debug for Cells {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cells::Kept(cells) => write!(f, "{} cells of {:?}", cells.len(), cells.first()),
            Cells::Of(live) => write!(f, "cells of {live:?}"),
        }
    }
}

impl Sketched {
    /// Of what is live now among the common dots; `without` is live outside them.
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
        let cells = if !of_edges && view.sketch.serves(count.max(KEPT), &alphabet, key) {
            Cells::Kept(kept(view.sketch, without, &alphabet, view))
        } else {
            Cells::Of(sketched_dots(view, without))
        };
        Self { common, alphabet, key, cells, of_edges, sent: 0, most: choice.window_max, windows: 0 }
    }

    /// Sends a window; the whole set of live dots if cells would cost more.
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
        if range.end > self.most {
            to.live_set(&self.live(view)?, view);
            return Ok(());
        }

        self.sent = self.sent.max(range.end);
        let cells = match &self.cells {
            Cells::Kept(kept) if range.end <= kept.len() => kept[range.clone()].to_vec(),
            Cells::Of(live) if self.of_edges => cells_of(&edges::of(live), &self.alphabet, self.key, range.clone()),
            _ => cells_of(&self.live(view)?, &self.alphabet, self.key, range.clone()),
        };
        to.cells(range.start, &cells, self.alphabet.is_wide(), view);
        Ok(())
    }

    /// The common dots that were live when the sketch was made.
    fn live<S: Model>(&mut self, view: &View<'_, S>) -> Result<DotSet, CancelReason> {
        let kept = match &self.cells {
            Cells::Of(live) => return Ok(live.clone()),
            Cells::Kept(kept) => kept,
        };
        let without = view.state.live_outside(&self.common);
        let mut gone = kept.clone();
        subtract(&mut gone, &self::kept(view.sketch, &without, &self.alphabet, view));
        // Common dots can only have gone since; that they can't be read off is the same as having lost them.
        let Some((gone, _)) = peel(&gone, &self.alphabet, self.key) else { return Err(CancelReason::Incomplete) };
        let mut live = sketched_dots(view, &without);
        live.extend(gone);
        self.cells = Cells::Of(live.clone());
        Ok(live)
    }
}

/// The live dots but these.
fn sketched_dots<S: Model>(view: &View<'_, S>, without: &DotSet) -> DotSet {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::types::Fault::SketchOverLive) {
        return view.state.live();
    }
    view.state.live().difference(without)
}

fn kept<S: Model>(sketch: &LiveSketch, without: &DotSet, alphabet: &Alphabet, view: &View<'_, S>) -> Vec<Cell> {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::types::Fault::SketchOverLive) {
        return sketch.first(KEPT, &DotSet::new(), alphabet, sketch.key(), || view.state.live());
    }
    sketch.first(KEPT, without, alphabet, sketch.key(), || view.state.live().difference(without))
}
