//! Chooses the method of a repair that sends the fewest bytes. Every size is known, or bounded, before anything is
//! sent.

use crdt_core::clocks::DotSet;
use crdt_core::codec::Kind;

use super::incoming::CELLS_MAX;
use super::{PeerSnapshot, View, snapshot};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::Plan;
use crate::sketch::{Alphabet, cell_bytes, window};

/// The approximate bytes of a sketch for each dot that differs, at 1.4 cells per difference.
const SKETCH_BYTES_PER_DOT: u64 = 18;
/// Entries that are looked at to tell how large one is.
const SAMPLE: u64 = 64;
/// Dots that are looked at to tell whether most entries are characters.
const PROBES: u64 = 64;
/// The approximate bytes of one run in a set of dots.
const RUN_BYTES: u64 = 3;
/// The approximate bytes of each writer in a set of dots, if the link does not know its id.
const WRITER_BYTES: u64 = 20;
/// So many writers are left out of the estimates. They take little, as the link mostly knows their ids.
const FREE_WRITERS: usize = 64;
/// The least size of the first window where round trips count. It settles some hundred differences without a request
/// for more.
const GENEROUS_WINDOW_BYTES: usize = 4 << 10;

/// The chosen method, and the number of cells in case it is a sketch.
pub(super) struct Choice {
    pub(super) plan: Plan,
    /// Cells to send at first.
    pub(super) window: usize,
    /// The number of cells above which the set of live dots is sent instead, as it costs less.
    pub(super) window_max: usize,
}

/// The inputs of the choice.
pub(super) struct Sizes<'a> {
    /// The peer's snapshot.
    pub(super) theirs: &'a PeerSnapshot,
    /// Live here and unseen there.
    pub(super) unseen_there: &'a DotSet,
    /// Seen by both.
    pub(super) common: &'a DotSet,
    /// The encoding of the common dots as symbols of a sketch. Without one, no sketch is chosen.
    pub(super) alphabet: Option<&'a Alphabet>,
    /// The least thorough method that may be chosen.
    pub(super) min_plan: Plan,
    /// Whether a round trip costs more than a few kilobytes.
    pub(super) saves_trips: bool,
}

/// Chooses the cheapest method that is at least as thorough as `sizes.min_plan`, by estimates of their bytes.
pub(super) fn choose<S: Model>(sizes: &Sizes<'_>, view: &View<'_, S>) -> Choice {
    let Sizes { theirs, unseen_there, common, alphabet, min_plan, saves_trips } = sizes;

    // Estimate the entries that the peer lacks, and a bitmap of the common dots.
    let live_len = view.state.live_len() as u64;
    let live_common = live_len - unseen_there.len();
    let writers_bytes = WRITER_BYTES * common.replica_count().saturating_sub(FREE_WRITERS) as u64;
    let bitmap_bytes = writers_bytes + common.len() / 8;
    let bytes_per_entry = entry_bytes(view, unseen_there);
    let entries_bytes = bytes_per_entry.saturating_mul(unseen_there.len());

    // Size the first window by the expected differences, which `window` turns into a number of cells. Cells are larger
    // if the alphabet needs `wide` symbols.
    let wide = alphabet.is_some_and(Alphabet::is_wide);
    let bytes_per_cell = cell_bytes(wide) as u64;
    let (retired_here, retired_there) = estimate_retired(theirs, unseen_there, view);
    // Where round trips are costly, begin with a generous window. If the set of live dots is smaller than that, it is
    // chosen below instead.
    let window_min = if *saves_trips { GENEROUS_WINDOW_BYTES / cell_bytes(wide) } else { 0 };
    let first = window(retired_here + retired_there).max(window_min);

    // A sketch stops paying at 1.6 cells for each live common dot, or at the size of the bitmap.
    let cells_max = (live_common.saturating_mul(8) / 5).min(bitmap_bytes / bytes_per_cell).min(CELLS_MAX as u64);
    let choice =
        |plan| Choice { plan, window: first, window_max: usize::try_from(cells_max).unwrap_or(usize::MAX).max(first) };

    // A test may force any method that is possible.
    #[cfg(any(test, feature = "sim"))]
    if let Some(plan) = view.config.plan
        && thoroughness(*min_plan) <= thoroughness(plan)
        && (plan != Plan::Log || view.can_push(&view.received.difference(&theirs.received)))
        && (thoroughness(plan) != thoroughness(Plan::Sketch) || alphabet.is_some())
    {
        return choice(plan);
    }

    if thoroughness(*min_plan) <= thoroughness(Plan::Log)
        && is_log_cheapest(theirs, entries_bytes, retired_here, bitmap_bytes, view)
    {
        return choice(Plan::Log);
    }

    // A peer that has seen nothing needs every entry anyway.
    if *min_plan == Plan::Whole || theirs.seen.is_empty() {
        return choice(Plan::Whole);
    }

    // The set of live dots takes a bit per dot that both have seen, or a few bytes per run of live ones.
    let set_bytes =
        bitmap_bytes.min(view.state.live_runs_len() as u64 * RUN_BYTES + writers_bytes.min(WRITER_BYTES * live_common));
    let whole_max = view.config.limits.whole_bytes_max as u64;
    let mut whole_bytes =
        bytes_per_entry.saturating_mul(live_len).saturating_add(writers_bytes.min(WRITER_BYTES * live_common));
    if whole_bytes <= whole_max.max(entries_bytes + set_bytes) {
        // The whole state looks cheap, but the sample covers none of the entries that both sides have, which may be
        // large. Such a state has few entries, so encode those to measure them.
        whole_bytes = whole_bytes
            .max(entries_bytes + view.state.restrict(&view.state.live_outside(unseen_there)).encode().len() as u64);
    }
    if whole_bytes <= whole_max {
        return choice(Plan::Whole);
    }

    // Take a sketch if its first window costs no more than the set, then the set, and the whole state as the last
    // resort.
    let sketch_bytes = first as u64 * bytes_per_cell;
    let may_sketch = thoroughness(*min_plan) <= thoroughness(Plan::Sketch) && alphabet.is_some();
    if may_sketch && is_mostly_text(common, view) {
        // Counts of dots do not tell how many runs differ. Begin with a window for one run, which has two edges.
        let first = window(2).max(window_min);
        if first as u64 * bytes_per_cell <= set_bytes {
            return Choice {
                plan: Plan::Edges,
                window: first,
                window_max: (set_bytes / bytes_per_cell).min(CELLS_MAX as u64) as usize,
            };
        }
    } else if may_sketch
        && first <= CELLS_MAX
        && sketch_bytes <= set_bytes
        && entries_bytes + sketch_bytes <= whole_bytes
    {
        return choice(Plan::Sketch);
    }

    if set_bytes <= view.config.limits.live_set_bytes_max as u64 && entries_bytes + set_bytes <= whole_bytes {
        return choice(Plan::LiveSet);
    }
    choice(Plan::Whole)
}

/// Orders the methods. A repair that has failed is retried with a higher one.
fn thoroughness(plan: Plan) -> u8 {
    match plan {
        Plan::Ask => 0,
        Plan::Log => 1,
        Plan::Sketch | Plan::Edges => 2,
        Plan::LiveSet => 3,
        Plan::Whole => 4,
    }
}

/// Returns whether the log has the records that the peer lacks, in no more bytes than entries and a sketch would take.
///
/// Either can be far smaller: a million increments are one live dot, but one removal may have `retired` many dots.
fn is_log_cheapest<S: Model>(
    theirs: &PeerSnapshot,
    entries_bytes: u64,
    retired: u64,
    bitmap_bytes: u64,
    view: &View<'_, S>,
) -> bool {
    // A sketch would have to settle about one difference for each missing edit, or for each retired dot if those are
    // more. It never costs more than the bitmap of the common dots, as that would be sent instead.
    let missing = snapshot::received_of(view).difference(&theirs.received);
    missing.is_empty()
        || view.can_push(&missing)
            && view.log.bytes_of(&missing) as u64
                <= entries_bytes + SKETCH_BYTES_PER_DOT.saturating_mul(missing.len().max(retired)).min(bitmap_bytes)
}

/// Returns whether most entries under these dots are characters, by a sample. People remove those by passages, so a
/// sketch of edges suits them.
fn is_mostly_text<S: Model>(dots: &DotSet, view: &View<'_, S>) -> bool {
    // Take every `step`-th dot, counting on from one run to the next.
    let mut probes = DotSet::new();
    let mut offset_in_run = 0;
    let step = dots.len() / PROBES + 1;
    for (replica, first, last) in dots.runs() {
        let mut counter = first + offset_in_run;
        while counter <= last {
            probes.insert_run(replica, counter, counter);
            counter += step;
        }
        offset_in_run = counter - last - 1;
    }

    let sample = view.state.restrict(&probes);
    let mut texts = 0;
    sample.visit_kinds(&mut |kinds| {
        texts += kinds.iter().filter(|kind| matches!(kind, Kind::Text | Kind::RichText)).count()
    });
    2 * texts > sample.entry_count()
}

/// Estimates the encoded size of one entry. It samples those in `unseen_there`, or else the newest, or else a whole
/// small state.
fn entry_bytes<S: Model>(view: &View<'_, S>, unseen_there: &DotSet) -> u64 {
    let first = |dots: &DotSet| -> DotSet { dots.iter().take(SAMPLE as usize).collect() };
    let mut sample = view.state.restrict(&first(unseen_there));
    if sample.entry_count() == 0 {
        let newest: DotSet = view.frontier.iter().take(SAMPLE as usize).collect();
        sample = view.state.restrict(&newest);
    }

    if sample.entry_count() == 0 {
        // Only a small state is cheap to measure as a whole. For others, assume the least that an entry takes.
        if view.state.live_len() as u64 > SAMPLE {
            return 16;
        }
        sample = view.state.restrict(&view.state.live());
    }

    let count = sample.entry_count() as u64;
    (sample.encode().len() as u64).checked_div(count).unwrap_or(0).max(1)
}

/// Estimates from counts alone how many common dots were retired only here, and how many only at the peer.
///
/// It is exact where each edit adds or removes one thing. Overwriting does both with one dot, and then a second window
/// may be needed.
fn estimate_retired<S: Model>(theirs: &PeerSnapshot, unseen_there: &DotSet, view: &View<'_, S>) -> (u64, u64) {
    let live_common = view.state.live_len() as u64 - unseen_there.len();
    let seen_only_there = theirs.seen.difference(view.state.seen()).len();
    let seen_only_here = view.state.seen().difference(&theirs.seen).len();
    // A removal takes a dot too, which never has an entry. So each dot that only this side has seen and that is not
    // live stands for about one dot that was retired here.
    let retired_here = seen_only_here.saturating_sub(unseen_there.len());
    // Each dot that only the peer has seen counts as an addition or a removal, so the two add up to `seen_only_there`.
    // And `theirs.live_count = live_common + retired_here - retired_there + added_there`. Solve that for the additions.
    let added_there =
        ((theirs.live_count + seen_only_there).saturating_sub(live_common + retired_here) / 2).min(seen_only_there);
    let retired_there = seen_only_there - added_there;

    // The same equation gives a second estimate of the dots that were retired here. Take the higher one.
    let their_common = theirs.live_count.saturating_sub(added_there);
    let retired_here = retired_here.max((their_common + retired_there).saturating_sub(live_common));
    (retired_here, retired_there)
}

/// Returns how many cells of edges to have in all after a window that did not decode: twice as many, or what is needed
/// if the runs that differ are as long as the others. `mine` is the live common dots here, and `theirs` their number at
/// the peer.
pub(super) fn later_edges(cell_count: usize, mine: &DotSet, theirs: u64) -> usize {
    // Divide the gap between the two counts by the average length of a run.
    let runs = mine.len().abs_diff(theirs).saturating_mul(mine.run_count() as u64) / mine.len().max(theirs).max(1);

    // Each run that differs has two edges.
    window(2 * runs).max(2 * cell_count)
}

/// Returns how many cells to have in all after a window that did not decode: a quarter more, or up to twice as many if
/// that is needed where every unseen edit retired something, as overwriting does.
///
/// Both pairs give this side first. `unseen` counts the dots that only one side has seen, and `live_common` the common
/// dots that are live there.
pub(super) fn later_window(cell_count: usize, unseen: (u64, u64), live_common: (u64, u64)) -> usize {
    let (mine, theirs) = live_common;

    // The differences are the dots retired only here, and those retired only there. The second number exceeds the first
    // by `mine - theirs`. If each unseen edit of one side retired a dot, that gives one of them, and so the sum.
    let by_mine = (2 * unseen.0 + mine).saturating_sub(theirs);
    let by_theirs = (2 * unseen.1 + theirs).saturating_sub(mine);

    // Each side's unseen edits give an estimate of the differences. Take the lower one, but at least the gap between
    // the two counts. `window` turns differences into cells.
    let needed = window(by_mine.min(by_theirs).max(mine.abs_diff(theirs)));
    (cell_count + cell_count.div_ceil(4)).max(needed.min(2 * cell_count))
}
