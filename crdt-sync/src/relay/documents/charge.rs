//! Keeps track of how much of the relay's memory account (`base/budget.rs`) one open document takes.
//!
//! To *weigh* a document is to measure its memory, which walks all of it. Between two weighings, each input counts with
//! the most that it can have added. When that sum is in the way, the document is weighed again.
//!
//! An *upload* is a state that arrives in pieces. The replica stages it beside the document until it is complete, and
//! counts bytes for it as its weight.
//!
//! Each document also reports a size for the account's headroom.

use std::sync::{Arc, OnceLock};

use super::admission::Admission;
use crate::drive::core::watch::Watch;
use crate::model::footprint::VALUE_BYTES;
use crate::primitives::ScopeId;
use crate::relay::base::budget::{Budget, Holding, Reservation};
use crate::repair::Amount;

/// The end of an upload holds its weight as entries, as rows, and on its way to the store.
const UPLOAD_COPIES: usize = 3;
/// Small entries take so many times their weight in memory. Large values take little more than their weight.
const BYTES_PER_WEIGHT: usize = 5;
const ENTRY_BYTES_MAX: usize = 512;
/// The weight of a letter inside a run, which is also about its memory.
const LETTER_BYTES: usize = 4;

/// One document's part of the account. It counts from [`attach`](Self::attach) until the last clone is dropped, which
/// is when the node's memory is freed.
#[derive(Clone, Default)]
pub(crate) struct Charge(Arc<Shared>);

#[derive(Default)]
struct Shared {
    budget: OnceLock<Budget>,
    admission: OnceLock<(Arc<Admission>, ScopeId)>,
    state: Watch<(Sizes, Option<Holding>)>,
}

/// The estimates, in bytes, from which a document's charge is computed.
#[derive(Clone, Copy, Default)]
pub(super) struct Sizes {
    /// The document, and the unfinished uploads to it, at the last weighing.
    pub(super) weighed: usize,
    pub(super) staged: usize,
    /// The most that those uploads take when they end.
    pub(super) staged_peak: usize,
    /// The most that inputs have added since.
    pub(super) grown: usize,
    /// What the document takes in place of `weighed`, while it sleeps.
    pub(super) asleep: Option<usize>,
}

/// An input on its way into a document. When this is dropped, the document is charged in its place.
pub(crate) struct Growth {
    charge: Charge,
    bytes: usize,
    _memory: Option<Reservation>,
}

impl Charge {
    /// Starts to count the document in `budget`, with the sizes that are known so far.
    pub(crate) fn attach(&self, budget: &Budget) {
        self.0.budget.get_or_init(|| budget.clone());
        self.update_sizes(|_| ());
    }

    /// Sets where [`report_full`](Self::report_full) sends its warnings, and which document they name.
    pub(super) fn report_to(&self, admission: &Arc<Admission>, document: ScopeId) {
        self.0.admission.get_or_init(|| (Arc::clone(admission), document));
    }

    /// Tells the operator that the document has refused an edit at a limit of so many bytes.
    pub(crate) fn report_full(&self, bytes_max: u64) {
        if let Some((admission, document)) = self.0.admission.get() {
            admission.report_full(*document, bytes_max);
        }
    }

    pub(crate) fn budget(&self) -> Option<&Budget> {
        self.0.budget.get()
    }

    pub(super) fn sizes(&self) -> Sizes {
        self.0.state.read(|(sizes, _)| *sizes)
    }

    /// Returns true if the charge includes upper bounds for inputs or uploads. Weighing may then find less, although
    /// the data has not changed.
    pub(super) fn is_provisional(&self) -> bool {
        let Sizes { staged, grown, .. } = self.sizes();
        staged + grown > 0
    }

    /// Replaces all upper bounds by the result of a weighing: `weighed` bytes for the document, and the amount of its
    /// unfinished uploads.
    pub(crate) fn settle(&self, weighed: usize, Amount { bytes, entries }: Amount) {
        // Letters of a text take about their weight. Other entries add the overhead of their containers, which is
        // bounded both by their weight and by their number.
        let beyond_letters = bytes.saturating_sub(entries * LETTER_BYTES);
        let containers = |entry_bytes: usize| (beyond_letters * (BYTES_PER_WEIGHT - 1)).min(entries * entry_bytes);
        let staged = bytes + containers(VALUE_BYTES);
        let staged_peak = bytes * UPLOAD_COPIES + containers(ENTRY_BYTES_MAX);
        self.update_sizes(|sizes| *sizes = Sizes { weighed, staged, staged_peak, grown: 0, asleep: None });
    }

    /// Charges only `bytes` while the document sleeps, that is, while its data is only in the store. `None` charges its
    /// full size again.
    pub(super) fn set_asleep(&self, bytes: Option<usize>) {
        self.update_sizes(|sizes| sizes.asleep = bytes);
    }

    /// Returns a guard for an input that adds at most `bytes`, which are charged when the guard is dropped. The quota
    /// lets no input add more than about the limit for one document, so the bytes are capped there.
    pub(crate) fn growth(&self, bytes: usize) -> Growth {
        let bytes = self.budget().map_or(bytes, |budget| bytes.min(budget.document_max()));
        Growth { charge: self.clone(), bytes, _memory: None }
    }

    /// Returns a guard for an input that adds at most what it has reserved. Dropping the guard turns the reservation
    /// into a charge of the document.
    pub(crate) fn growth_within(&self, memory: Reservation) -> Growth {
        Growth { charge: self.clone(), bytes: memory.bytes(), _memory: Some(memory) }
    }

    /// Changes the sizes with `f`, and updates the document's resident bytes and headroom in the account to match.
    fn update_sizes(&self, f: impl FnOnce(&mut Sizes)) {
        self.0.state.update(|(sizes, holding)| {
            f(sizes);
            if let Some(budget) = self.budget() {
                let Sizes { weighed, staged, staged_peak, grown, asleep } = *sizes;
                let bytes = asleep.unwrap_or(weighed) + staged_peak + grown;

                // The headroom is for the larger of the document and its upload, as the upload may replace the data.
                // The upload's copies are charged in `bytes` already, and are freed before the result is compacted. So
                // they stand in for up to half of the headroom.
                let larger = weighed.max(staged);
                let headroom_size = if asleep.is_some() { 0 } else { larger - staged.min(larger / 2) };
                holding.get_or_insert_with(|| budget.charge_resident(0)).set(bytes, headroom_size);
            }
        });
    }
}

impl Drop for Growth {
    fn drop(&mut self) {
        self.charge.update_sizes(|sizes| sizes.grown += self.bytes);
    }
}
