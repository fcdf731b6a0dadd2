//! Reserves the memory to load a document, before any of it is loaded.
//!
//! A load needs room in the memory account (`base/budget.rs`) for the stored bytes and for the decoded state. The size
//! of that state is either known from before, bounded by the stored size, or estimated by a *survey*, which decodes the
//! stored rows in small samples. This module also keeps the warnings about documents that were refused or are full.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::Document;
use crdt_core::clocks::Dot;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::statistics::{EMPTY_BYTES, state_bytes};
use super::versions::history::BYTES_PER_STORED_BYTE;
use super::versions::{State, own_limits};
use crate::drive::core::watch::Watch;
use crate::model::{StateOps, data_type};
use crate::persistence::{Stage, rows};
use crate::primitives::{ScopeId, StorageError};
use crate::relay::base::blocking::Blocking;
use crate::relay::base::budget::{Budget, Holding, Reservation, Shortage, WAIT_MAX};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::database::Stored;
use crate::relay::database::entry::Entry;
use crate::relay::database::repository::Repository;

/// A load holds the stored bytes twice beside the state.
const LOAD_COPIES: usize = 2;
/// A document is surveyed only if its state could take more than the account divided by this.
const UNSURVEYED_PART: usize = 64;
/// A survey decodes so many bytes of rows at a time.
const SAMPLE_BYTES: usize = 64 << 10;
/// Each return of memory wakes all who wait for some. So openings wait for a turn first.
const OPENINGS_MAX: usize = 32;
/// An opening that has spent its time in queues still waits so long.
const WAIT_MIN: Duration = Duration::from_millis(50);
/// So many read the store at once.
const READING_MAX: usize = 4;
/// The most entries in each of the tables of refusals and of warnings.
const REFUSALS_MAX: usize = 1_024;
/// A warning about an open document lasts so long after its last cause.
const WARNING_LASTS: Duration = Duration::from_mins(10);
/// The warnings name so many documents for each cause.
const NAMED_MAX: usize = 8;

/// Decides whether there is memory to load a document, and remembers the refusals.
pub(crate) struct Admission {
    repository: Arc<Repository>,
    pub(super) budget: Budget,
    turns: Arc<Semaphore>,
    reading: Blocking,
    /// Documents whose last opening was refused.
    refused: Watch<BTreeMap<ScopeId, Refusal>>,
    /// Open documents that have met a limit, with the text of the warning, and when they last did.
    at_limit: Watch<BTreeMap<(ScopeId, &'static str), Instant>>,
}

/// The reason why a load was refused, and the document's stored size in bytes at that time.
#[derive(Clone, Copy)]
struct Refusal {
    shortage: Shortage,
    stored: usize,
    /// The memory of its state, if that was surveyed. Clients come again, and the store need not be read for each.
    size: Option<usize>,
}

/// The memory of a load. Drop it once the open document is charged.
pub(super) struct Loading {
    _rows: Reservation,
    _state: Holding,
    _turn: Option<OwnedSemaphorePermit>,
}

impl Admission {
    pub(super) fn new(repository: Arc<Repository>, budget: Budget) -> Arc<Self> {
        Arc::new(Self {
            repository,
            budget,
            turns: Arc::new(Semaphore::new(OPENINGS_MAX)),
            reading: Blocking::new(READING_MAX),
            refused: Watch::default(),
            at_limit: Watch::default(),
        })
    }

    /// Reserves the memory to load `document`. Returns `None` if memory is short; [`refusal`](Self::refusal) then says
    /// why.
    ///
    /// `since` is when the caller began to wait, and counts against the time limit. Without a `known_size` of its state
    /// in memory, a large document is surveyed to estimate that.
    pub(super) async fn admit(
        &self,
        document: ScopeId,
        known_size: Option<usize>,
        since: Instant,
    ) -> Result<Option<Loading>, StorageError> {
        // Only a few openings wait for memory at a time. The turn lasts until the load ends.
        let turn = Arc::clone(&self.turns).acquire_owned().await.ok();

        // A document that is still in the file of an earlier release is moved into the store first, to have a size
        // there.
        let stored_size = move |repository: &Repository| {
            repository.migrate(document)?;
            repository.ask(|backend| backend.size(document))
        };
        let stored = self.read(stored_size).await?.try_into().unwrap_or(usize::MAX);

        // Avoid a survey if the size is known, was surveyed for the same stored bytes, or is small in any case.
        let earlier = self.refused.read(|all| all.get(&document).copied()).filter(|earlier| earlier.stored == stored);
        let upper_bound = stored.saturating_mul(BYTES_PER_STORED_BYTE);
        let mut size = known_size.or(earlier.and_then(|earlier| earlier.size));
        size = size.or((upper_bound <= self.budget.max() / UNSURVEYED_PART).then_some(upper_bound));

        let shortage = match self.reserve(document, stored, &mut size, since).await? {
            Ok((rows, state)) => {
                self.forget_refusal(document);
                return Ok(Some(Loading { _rows: rows, _state: state, _turn: turn }));
            }
            Err(shortage) => shortage,
        };

        // Log only the first refusal of a document that can never fit, as its clients keep trying.
        if shortage == Shortage::Limit && earlier.is_none_or(|earlier| earlier.shortage != shortage) {
            warn!(%document, stored_bytes = stored, "{}", CloseReason::MEMORY_LIMIT);
        }

        self.refused.update(|all| {
            if all.len() >= REFUSALS_MAX {
                all.pop_first();
            }
            all.insert(document, Refusal { shortage, stored, size });
        });
        Ok(None)
    }

    /// Reserves the memory for the `stored` bytes and for the state of a document. If `size` is `None`, it first
    /// surveys the document, and fills `size` in.
    ///
    /// The outer error is a failure of the store, and the inner one a lack of memory.
    async fn reserve(
        &self,
        document: ScopeId,
        stored: usize,
        size: &mut Option<usize>,
        mut since: Instant,
    ) -> Result<Result<(Reservation, Holding), Shortage>, StorageError> {
        let budget = &self.budget;
        let load_bytes = stored.saturating_mul(LOAD_COPIES);
        let deadline = |since: Instant| (since + WAIT_MAX).max(Instant::now() + WAIT_MIN);

        // Waiting is useless unless an empty account could hold the open document, and also the state together with the
        // stored bytes during the load.
        let could_ever_fit = |size: usize| budget.check(size, 0).and(budget.check(0, load_bytes.saturating_add(size)));
        let state_bytes = if let Some(state_bytes) = *size {
            state_bytes
        } else {
            // The survey itself reads the stored rows, so it needs their memory.
            let rows = async {
                could_ever_fit(0)?;
                budget.reserve_for_load(load_bytes, deadline(since)).await
            };
            let _rows = match rows.await {
                Ok(rows) => rows,
                Err(shortage) => return Ok(Err(shortage)),
            };

            // The time of the survey does not count as waiting.
            let began = Instant::now();
            let surveyed = self.read(move |repository| survey(repository, document)).await?;
            since += began.elapsed();
            *size.insert(surveyed)
        };

        let bytes = state_bytes + EMPTY_BYTES;
        if let Err(shortage) = could_ever_fit(bytes) {
            return Ok(Err(shortage));
        }
        Ok(budget.hold_and_load(bytes, load_bytes, deadline(since)).await)
    }

    /// Runs `f` on one of the few threads that read the store for admissions.
    async fn read<R: Send + 'static>(
        &self,
        f: impl FnOnce(&Repository) -> Result<R, StorageError> + Send + 'static,
    ) -> Result<R, StorageError> {
        let repository = Arc::clone(&self.repository);
        self.reading.run(move || f(&repository)).await.map_err(std::io::Error::other)?
    }

    /// Returns why the last opening of a document was refused, if it lacked memory.
    pub(crate) fn refusal(&self, document: ScopeId) -> Option<CloseReason> {
        self.refused.read(|all| Some(all.get(&document)?.shortage.into()))
    }

    /// Clears the recorded refusal of a document, so that it is not reported for a later opening.
    pub(super) fn forget_refusal(&self, document: ScopeId) {
        self.refused.update(|all| all.remove(&document));
    }

    /// Ends all warnings about a document that was deleted.
    pub(super) fn forget(&self, document: ScopeId) {
        self.forget_refusal(document);
        self.at_limit.update(|all| all.retain(|(id, _), _| *id != document));
    }

    /// Counts an edit that a document has refused at a limit of so many bytes, and raises a warning.
    pub(crate) fn report_full(&self, document: ScopeId, bytes_max: u64) {
        metrics::counter!("crdt_relay_growth_refused").increment(1);
        let text = if self.is_share(bytes_max) {
            "the document is full, as it is too large for the relay's memory: raise `memory_bytes`"
        } else {
            "the document is full, as it has reached its quota: raise `document_bytes_max`"
        };
        self.warn(document, text);
    }

    /// Returns true if the limit `bytes_max` is the part of the memory account that one document may take, and not the
    /// setting `document_bytes_max`. The two need different advice.
    pub(crate) fn is_share(&self, bytes_max: u64) -> bool {
        bytes_max == self.budget.document_max() as u64
    }

    /// Raises a warning about an open document. It ends after a while, or when the document is deleted.
    pub(super) fn warn(&self, document: ScopeId, text: &'static str) {
        self.at_limit.update(|all| {
            if all.len() >= REFUSALS_MAX {
                all.pop_first();
            }
            all.insert((document, text), Instant::now());
        });
    }

    /// Ends a warning early, as its cause is gone.
    pub(super) fn end_warning(&self, document: ScopeId, text: &'static str) {
        self.at_limit.update(|all| all.remove(&(document, text)));
    }

    /// Lists the present warnings for the operator: documents that are too large to load, open documents that have met
    /// a limit lately, and a general shortage of memory.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings: Vec<String> = self.refused.read(|all| {
            let too_large = all.iter().filter(|(_, refusal)| refusal.shortage == Shortage::Limit);
            too_large.take(NAMED_MAX).map(|(id, _)| format!("{id}: {}", CloseReason::MEMORY_LIMIT)).collect()
        });
        self.at_limit.read(|all| {
            let recent = all.iter().filter(|(_, at)| at.elapsed() < WARNING_LASTS);
            warnings.extend(recent.take(NAMED_MAX).map(|((id, text), _)| format!("{id}: {text}")));
        });
        warnings.extend(self.budget.is_short().then(|| CloseReason::MEMORY_SHORT.to_string()));
        warnings
    }
}

/// Estimates the memory that a stored document's state takes once it is loaded, without ever holding all of it.
///
/// It replays the stored batches. The rows of an unfinished upload are *staged*, and are counted apart, as a later
/// batch may clear them.
fn survey(repository: &Repository, document: ScopeId) -> Result<usize, StorageError> {
    let mut state = RowSizes::default();
    let mut staged = RowSizes::default();
    let mut take = |_: u64, bytes: &[u8]| -> Stored<()> {
        let batch = Entry::decode(bytes)?.batch;
        for dot in &batch.remove {
            state.remove(*dot);
        }
        for (dot, row) in batch.put {
            state.put(dot, row);
        }

        match batch.stage {
            Some(Stage::Put(rows)) => {
                for (dot, row) in rows {
                    staged.put(dot, row);
                }
            }
            Some(Stage::Clear) => staged = RowSizes::default(),
            None => {}
        }
        Ok(())
    };

    repository.ask(|backend| backend.scan(document, &mut take))?;
    Ok(state.memory_bytes() + staged.memory_bytes())
}

/// An estimate of the memory of a set of rows. New rows gather in a sample, which is decoded and measured when it is
/// full. From then on, only a size is kept for each row.
#[derive(Default)]
struct RowSizes {
    /// The memory of the entries in each row.
    weighed: BTreeMap<Dot, usize>,
    sample: BTreeMap<Dot, Vec<u8>>,
    sample_bytes: usize,
}

impl RowSizes {
    /// Adds or replaces a row, and measures the sample if that is full.
    fn put(&mut self, dot: Dot, row: Vec<u8>) {
        self.remove(dot);
        self.sample_bytes += row.len();
        self.sample.insert(dot, row);
        if self.sample_bytes >= SAMPLE_BYTES {
            self.weigh_sample();
        }
    }

    /// Takes a row out of the estimate, whether it was measured yet or not.
    fn remove(&mut self, dot: Dot) {
        self.weighed.remove(&dot);
        self.sample_bytes -= self.sample.remove(&dot).map_or(0, |row| row.len());
    }

    /// Decodes the sample into a temporary state, measures that, and divides the result among the rows by their
    /// lengths. Rows that can't be decoded are skipped, as the load reports those.
    fn weigh_sample(&mut self) {
        let seed = own_limits().seed;
        let data = data_type::<Document, Document>();
        let mut state = State::with_seed(seed);
        for (dot, row) in &self.sample {
            let entries = rows::read::<Document>(data, *dot, row, seed).ok();
            if let Some(entries) = entries.or_else(|| rows::read_staged::<Document>(data, row, seed)) {
                StateOps::<Document>::merge_owned(&mut state, entries);
            }
        }

        let ratio = state_bytes(&state) as f64 / std::mem::take(&mut self.sample_bytes).max(1) as f64;
        let sample = std::mem::take(&mut self.sample);
        self.weighed.extend(sample.into_iter().map(|(dot, row)| (dot, (row.len() as f64 * ratio) as usize)));
    }

    /// Measures the last sample, and returns the estimate for all rows.
    fn memory_bytes(mut self) -> usize {
        self.weigh_sample();
        self.weighed.values().sum()
    }
}
