//! The changes that wait, and the one statement that applies them.
//!
//! One thread takes the queued [`Job`]s of all documents, and writes them in one *flush*, a call of the SQL function
//! `crdt_flush`. A *pin* is a reference that keeps this relay the owner of a document.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio_postgres::Row;
use tokio_postgres::types::{ToSql, Type};

use super::lease::{Lease, Unwritten};
use super::pool::{Pool, Value, column, value};
use crate::drive::core::watch::Watch;
use crate::primitives::{ScopeId, StorageFault};
use crate::relay::database::claims::Claims;
use crate::relay::database::entry::Entry;
use crate::relay::database::pace::Pace;
use crate::relay::database::sqlite::rows;
use crate::relay::database::{Done, Locked, Stored, Trust, WriteMetadata, reason};

/// A flush takes no further change once it has so many bytes.
const FLUSH_BYTES: u64 = 16 << 20;
const PAUSE_AFTER_FAILURE: Duration = Duration::from_millis(100);

/// What `crdt_flush` does to a document. Each kind first makes this relay its owner, and is refused if it has another one.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Kind {
    #[default]
    Own,
    Disown,
    Lock,
    Create,
    Append,
    Compact,
    Replace,
    Delete,
    Tombstone,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Own => "own",
            Self::Disown => "disown",
            Self::Lock => "hold",
            Self::Create => "create",
            Self::Append => "append",
            Self::Compact => "fold",
            Self::Replace => "replace",
            Self::Delete => "delete",
            Self::Tombstone => "bury",
        }
    }
}

#[derive(Default)]
pub(super) struct Change {
    pub(super) kind: Kind,
    pub(super) first: u64,
    pub(super) entries: Vec<Vec<u8>>,
    pub(super) epoch: Option<i64>,
    pub(super) metadata: WriteMetadata,
}

impl Change {
    /// Whether `crdt_flush` shall note the time of a change.
    fn changes_data(&self) -> bool {
        match self.kind {
            Kind::Append => self.entries.iter().map(Vec::as_slice).any(Entry::changes_data),
            kind => kind != Kind::Compact,
        }
    }
}

pub(super) enum Outcome {
    /// This relay stays the owner while the pin has a clone.
    Done { pin: Arc<()>, locked: Option<Locked> },
    /// The owner may be this relay, if the document is not as the change expects.
    Refused { owner: i64 },
}

/// Tells an open document that it has to be loaded again.
pub(super) type Alarm = Box<dyn FnOnce(StorageFault) + Send>;

pub(super) struct Job {
    pub(super) document: ScopeId,
    pub(super) change: Change,
    pub(super) done: Done<Outcome>,
}

impl Job {
    fn disown(document: ScopeId) -> Self {
        Self { document, change: Change { kind: Kind::Disown, ..Change::default() }, done: Box::new(drop) }
    }
}

#[derive(Default)]
pub(super) struct Queue {
    jobs: VecDeque<Job>,
    /// The pins of the documents that this relay owns.
    pub(super) owned: BTreeMap<ScopeId, Arc<()>>,
    /// Who has to hear it if a document is lost with the lease.
    pub(super) alarms: BTreeMap<ScopeId, Alarm>,
    /// Those that may have lost their last pin.
    pub(super) unpinned: BTreeSet<ScopeId>,
    pub(super) is_closed: bool,
    pub(super) has_failed: bool,
}

impl Queue {
    /// Returns the job if nobody would do it.
    pub(super) fn push(&mut self, job: Job) -> Option<Job> {
        if self.is_closed {
            return Some(job);
        }
        self.jobs.push_back(job);
        None
    }

    /// Gives up the documents that nothing needs. It runs between flushes, when no answer is on its way that could pin one again.
    fn sweep(&mut self) {
        for job in &self.jobs {
            self.unpinned.remove(&job.document);
        }

        for document in std::mem::take(&mut self.unpinned) {
            if self.owned.get(&document).is_some_and(|pin| Arc::strong_count(pin) == 1) {
                self.owned.remove(&document);
                self.alarms.remove(&document);
                self.jobs.push_back(Job::disown(document));
            }
        }
    }

    /// Takes the jobs of the next flush, up to about `FLUSH_BYTES`, and returns them with their bytes. Returns `None`
    /// while there is nothing to do, and an empty list once the queue is closed and drained, which ends the thread.
    fn take(&mut self) -> Option<(Vec<Job>, u64)> {
        if !self.is_closed {
            self.sweep();
        }
        let mut jobs = Vec::new();
        let mut bytes = 0;
        while bytes < FLUSH_BYTES
            && let Some(job) = self.jobs.pop_front()
        {
            bytes += job.change.entries.iter().map(|entry| entry.len() as u64).sum::<u64>();
            jobs.push(job);
        }
        (self.is_closed || !jobs.is_empty()).then_some((jobs, bytes))
    }
}

/// Runs the writer's thread: takes the waiting jobs and flushes them together, until the queue is closed and empty.
/// Between flushes it pauses as [`Pace`] says, so that more jobs share the next one.
pub(super) fn run(queue: &Watch<Queue>, lease: &Lease) {
    let pool = lease.database.pool(1);
    let mut pace = Pace::new();

    // Connect now, while the server still takes connections.
    let _ = pool.query("select", Vec::new());
    while let Some((jobs, bytes)) = queue.wait(None, Queue::take).filter(|(jobs, _)| !jobs.is_empty()) {
        // A flush that opens a document is followed by no pause.
        let opens = jobs.iter().any(|job| matches!(job.change.kind, Kind::Own | Kind::Lock));
        let next = pace.next_flush(jobs.iter().map(|job| job.document), opens);
        apply(&pool.for_bytes(bytes), queue, lease, jobs);
        std::thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}

/// Flushes `jobs`, and gives each its outcome. If the write has surely failed, only its documents have to be opened
/// again. If that is in doubt, the relay gives up its lease.
pub(super) fn apply(pool: &Pool, queue: &Watch<Queue>, lease: &Lease, mut jobs: Vec<Job>) {
    // Relays that want the same documents lock them in the same order.
    jobs.sort_by_key(|job| job.document);
    let read = |jobs: &[Job], rows: Vec<Row>| {
        jobs.iter().zip(&rows).map(|(job, row)| outcome(queue, lease, job, row)).collect::<Stored<Vec<_>>>()
    };
    let outcomes = match flush(pool, lease, &mut jobs) {
        Ok(rows) => read(&jobs, rows),
        Err(Unwritten::InDoubt(fault)) => Err(fault),
        Err(Unwritten::Refused(fault) | Unwritten::Settled(fault)) => {
            reopen(queue, jobs.iter().map(|job| job.document).collect(), &fault);
            for job in jobs {
                (job.done)(Err(copy(&fault)));
            }
            return std::thread::sleep(PAUSE_AFTER_FAILURE);
        }
    };

    match outcomes {
        Ok(outcomes) => {
            for (job, outcome) in jobs.into_iter().zip(outcomes) {
                (job.done)(Ok(outcome));
            }
        }
        Err(fault) => return fail(queue, jobs, &fault),
    }
    metrics::counter!("crdt_relay_flushes").increment(1);
}

fn copy(fault: &StorageFault) -> StorageFault {
    std::io::Error::other(reason(fault)).into()
}

/// Has the documents of a failed write read anew. The lease and all other documents go on.
pub(super) fn reopen(queue: &Watch<Queue>, documents: BTreeSet<ScopeId>, error: &StorageFault) {
    warn!(%error, documents = documents.len(), "a write to the database failed, so its documents have to be opened again");
    let alarms = queue.update(|queue| {
        for &document in &documents {
            if queue.owned.contains_key(&document) {
                queue.unpinned.insert(document);
            } else if !queue.is_closed {
                // The write may have taken it, or failed to give it up. This comes before any job that takes it again.
                queue.jobs.push_front(Job::disown(document));
            }
        }
        Vec::from_iter(documents.iter().filter_map(|document| queue.alarms.remove(document)))
    });
    for alarm in alarms {
        alarm(copy(error));
    }
}

/// Gives up the lease: closes the queue, fails `jobs` and all waiting ones with `error`, and alarms every open
/// document. No write is retried, as it may have taken effect. Under the next lease, documents are read anew.
pub(super) fn fail(queue: &Watch<Queue>, mut jobs: Vec<Job>, error: &StorageFault) {
    error!(%error, "this relay has lost its lease, so all its documents have to be opened again");
    let alarms = queue.update(|queue| {
        queue.is_closed = true;
        queue.has_failed = true;
        jobs.extend(queue.jobs.drain(..));
        std::mem::take(&mut queue.alarms)
    });
    for alarm in alarms.into_values() {
        alarm(copy(error));
    }
    for job in jobs {
        (job.done)(Err(copy(error)));
    }
}

/// Sends `jobs` in one call of `crdt_flush`, and returns a row for each. Each parameter is an array with one element
/// for each job, but the last has the entries of all jobs in a row. Those are moved out of the jobs, and sealed with
/// checksums.
fn flush(pool: &Pool, lease: &Lease, jobs: &mut [Job]) -> Result<Vec<Row>, Unwritten> {
    fn each<T: ToSql + Send + Sync + 'static>(jobs: &[Job], kind: Type, of: fn(ScopeId, &Change) -> T) -> Value {
        value(Vec::from_iter(jobs.iter().map(|job| of(job.document, &job.change))), kind)
    }

    // A null name tells `crdt_flush` to leave the time of the last change as it is. The name itself is stored only with
    // claims.
    let name = |_, change: &Change| {
        let claims = change.metadata.claims.as_ref().and_then(|claims| Claims::decode(claims).ok());
        let name = claims.as_ref().and_then(Claims::name).unwrap_or("");
        (change.metadata.claims.is_some() || change.changes_data()).then(|| name.as_bytes().to_vec())
    };
    let mut values = vec![
        value(lease.id, Type::INT8),
        value(lease.epoch, Type::INT8),
        each(jobs, Type::TEXT_ARRAY, |_, change| change.kind.name()),
        each(jobs, Type::BYTEA_ARRAY, |document, _| document.to_bytes().to_vec()),
        each(jobs, Type::INT8_ARRAY, |_, change| change.first.cast_signed()),
        each(jobs, Type::INT8_ARRAY, |_, change| change.epoch),
        each(jobs, Type::BYTEA_ARRAY, name),
        each(jobs, Type::BYTEA_ARRAY, |document, change| {
            Some(rows::seal(&document.to_bytes(), change.metadata.claims.as_ref()?))
        }),
        each(jobs, Type::BYTEA_ARRAY, |_, change| change.metadata.due.clone()),
        each(jobs, Type::INT4_ARRAY, |_, change| change.entries.len() as i32),
    ];

    let mut entries = Vec::new();
    for Job { document, change, .. } in jobs {
        let numbered = (change.first..).zip(change.entries.drain(..));
        entries.extend(numbered.map(|(number, entry)| rows::seal(&rows::key(*document, number), &entry)));
    }

    values.push(value(entries, Type::BYTEA_ARRAY));
    lease.write(pool, "select * from crdt_flush($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)", values)
}

/// Converts a job's row from `crdt_flush` into its outcome, and pins the document if this relay owns it now.
///
/// The columns are the owner's lease, whether the change was made, and for a lock the document's range of entries and
/// its epoch.
fn outcome(queue: &Watch<Queue>, lease: &Lease, job: &Job, row: &Row) -> Stored<Outcome> {
    let owner = column(row, 0)?;

    // Pin no document that another relay owns, or that this job has given up.
    if owner != lease.id || job.change.kind == Kind::Disown {
        return Ok(Outcome::Refused { owner });
    }

    // The job's caller may drop the pin without using it. So the next sweep has to check whether the document is still
    // needed.
    let pin = queue.update(|queue| {
        queue.unpinned.insert(job.document);
        Arc::clone(queue.owned.entry(job.document).or_default())
    });
    let locked = match column::<Option<Vec<i64>>>(row, 2)?.as_deref() {
        Some(&[first, next, epoch]) => Some(Locked {
            numbers: first.cast_unsigned()..next.cast_unsigned(),
            // A document that was last opened in another epoch may be an older copy.
            trust: if epoch == lease.epoch { Trust::Newest } else { Trust::COPIED },
            epoch: lease.epoch.cast_unsigned(),
        }),
        _ => None,
    };
    Ok(if column(row, 1)? { Outcome::Done { pin, locked } } else { Outcome::Refused { owner } })
}
