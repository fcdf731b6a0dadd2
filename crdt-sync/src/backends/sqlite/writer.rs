//! The thread that writes the store. It applies all changes that wait in one transaction, called a *flush*.
//!
//! Each opening of the store draws a new marker, which the `Witness` keeps outside the store.
//!
//! A document's head says which opening of the store has locked it. The store's *epoch* grows whenever it may have been
//! put back. Comparing that with the epoch in a head tells whether the document's replica may keep its id.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use super::rows::Head;
use super::tables::{Tables, Tails};
use super::{Host, file, vacuum};
use crate::backends::log::pace::Pace;
use crate::backends::log::{Done, Locked, Stored, Trust, WriteMetadata};
use crate::backends::restore_marker::witness::Witness;
use crate::platform::random::random;
use crate::platform::watch::Watch;
use crate::primitives::{ScopeId, StorageFault};

/// The journal is swept at this size. All documents wait meanwhile.
const JOURNAL_BYTES_MAX: usize = 2 << 20;

pub(super) enum Change {
    Lock,
    Create(Vec<Vec<u8>>, Trust),
    /// With the epoch, if the replica has acted on a verdict by it.
    Append(u64, Vec<Vec<u8>>, Option<u64>),
    /// Entries that count only once a compaction names them.
    Stage(u64, Vec<Vec<u8>>),
    /// The staged entries, and the rest.
    Compact(Range<u64>, Vec<Vec<u8>>),
    Claims(Vec<u8>),
    Versions(super::versions::Step),
    /// Empties the journal, which still has entries that a compaction has replaced.
    Sweep,
    Release,
    Tombstone(Option<Vec<u8>>),
    /// These documents go without tombstones.
    #[cfg_attr(not(feature = "documents"), allow(dead_code))]
    Delete(Vec<ScopeId>),
    Delivered(Vec<u8>),
    Sent,
}

pub(super) struct Job {
    pub(super) document: ScopeId,
    pub(super) change: Change,
    pub(super) metadata: WriteMetadata,
    pub(super) done: Done<Option<Locked>>,
}

/// Each document has at most one write here.
#[derive(Default)]
pub(super) struct Queue {
    jobs: Vec<Job>,
    pub(super) is_closed: bool,
}

impl Queue {
    /// Returns the job if nobody would do it.
    pub(super) fn push(&mut self, job: Job) -> Option<Job> {
        self.jobs.push(job);
        self.jobs.pop_if(|_| self.is_closed)
    }
}

/// What one job is told.
type Answer = Stored<Option<Locked>>;

pub(super) struct Writer {
    connection: file::Connected,
    path: PathBuf,
    host: Host,
    witness: Witness,
    marker: u64,
    queue: Arc<Watch<Queue>>,
    tails: Arc<Watch<Tails>>,
    overwrites: Arc<AtomicBool>,
    _lock: file::Lock,
}

impl Writer {
    /// Opens and locks the store, judges whether it may be an older copy, empties its journal, and gives it a new
    /// marker.
    pub(super) fn open(
        path: &Path,
        host: Host,
        queue: Arc<Watch<Queue>>,
        tails: Arc<Watch<Tails>>,
        overwrites: Arc<AtomicBool>,
    ) -> Stored<Self> {
        let connection = file::connect_or_make(path)?;
        file::start_log(&connection)?;
        overwrite_if(&overwrites, &connection)?;
        let mut tables = Tables::write(&connection)?;
        let _lock = file::lock(path)?;

        // Compare the numbers inside the store with those that the witness has kept outside.
        let mut witness = Witness::of(path)?;
        let old = tables.state;
        let trust = Trust::of(&witness.judge(old.marker, old.commits), Some(old.marker));
        if let Trust::Copied { commits_missing: commits @ 1.. } = trust {
            tracing::warn!(target: crate::backends::log::LOG, path = %path.display(), commits, "the store lacks commits that it once had");
        }

        // Begin a new epoch unless the store is known to be the newest copy.
        tables.state.judge(trust);
        tables.sweep()?;
        tables.upgrade()?;

        // The verdict is durable before the new marker wipes out the evidence.
        tables.commit()?;

        // A marker is never 0, which stands for a document that nobody has locked. The empty flush stores it.
        let marker = u64::from_le_bytes(random()).max(1);
        witness.will_be(marker, old.commits)?;
        let mut writer =
            Self { connection, path: path.to_owned(), host, witness, marker, queue, tails, overwrites, _lock };
        writer.flush(&[]).map(|_| writer)
    }

    /// Flushes queued jobs until the store is closed or a flush fails. Between flushes it frees unused pages, and under
    /// load it pauses to gather more jobs.
    pub(super) fn run(mut self) {
        let mut pace = Pace::new();
        let mut may_shrink = true;
        loop {
            let take = |queue: &mut Queue| {
                (queue.is_closed || !queue.jobs.is_empty()).then(|| std::mem::take(&mut queue.jobs))
            };
            let Some(jobs) = self.queue.wait(None, take).filter(|jobs| !jobs.is_empty()) else { break };

            // `pace` says when the next flush may begin. It makes no pause after one that opens (locks) a document.
            let opens = jobs.iter().any(|job| matches!(job.change, Change::Lock));
            let next_flush_at = pace.next_flush(jobs.iter().map(|job| job.document), opens);
            may_shrink |= jobs.iter().any(|job| matches!(job.change, Change::Compact(..)));

            match catch_unwind(AssertUnwindSafe(|| self.flush(&jobs))).unwrap_or(Err(StorageFault::Poisoned)) {
                Ok(answers) => {
                    for (job, answer) in jobs.into_iter().zip(answers) {
                        (job.done)(answer);
                    }
                }
                Err(fault) => return self.fail(jobs, &fault),
            }

            let should_stop = || self.queue.read(|queue| queue.is_closed || !queue.jobs.is_empty());
            may_shrink = may_shrink && vacuum::until(&self.connection, should_stop);
            std::thread::sleep(next_flush_at.saturating_duration_since(Instant::now()));
        }

        // A last sweep only saves the next opening some work, so its error is ignored.
        let _ = Tables::write(&self.connection)
            .and_then(|mut tables| self.sweep(&mut tables).and_then(|()| tables.commit()));
        vacuum::at_close(&self.connection);
        file::end_log(&self.connection);
    }

    /// Closes the store after a failed flush, and fails the jobs of that flush and all that wait.
    fn fail(&self, mut jobs: Vec<Job>, error: &StorageFault) {
        tracing::error!(target: crate::backends::log::LOG, %error, "a flush failed, so all documents have to be opened again");
        self.queue.update(|queue| {
            queue.is_closed = true;
            jobs.append(&mut queue.jobs);
        });
        let reason = crate::backends::log::reason(error);
        for job in jobs {
            (job.done)(Err(std::io::Error::other(reason.clone()).into()));
        }
    }

    /// Applies these jobs in one durable transaction, and returns an answer for each. It sweeps the journal if that is
    /// full or a job needs it.
    fn flush(&mut self, jobs: &[Job]) -> Stored<Vec<Answer>> {
        overwrite_if(&self.overwrites, &self.connection)?;
        let mut tables = Tables::write(&self.connection)?;
        let commits = tables.state.commits + 1;
        tables.state.marker = self.marker;
        tables.state.commits = commits;

        // A jump of the clock may mean that a virtual machine was put back with this process in it. Documents that are
        // opened from now on must then doubt their stores.
        if jobs.iter().any(|job| matches!(job.change, Change::Lock)) && self.witness.has_clock_jumped() {
            tables.state.judge(Trust::Doubted);
        }

        let answers = jobs.iter().map(|job| self.apply_with_metadata(&mut tables, job)).collect::<Stored<_>>()?;
        let must_sweep = self.tails.read(|tails| tails.bytes >= JOURNAL_BYTES_MAX)
            || jobs.iter().any(|job| matches!(job.change, Change::Sweep | Change::Delete(_)));
        if must_sweep {
            self.sweep(&mut tables)?;
        }

        tables.commit()?;
        if must_sweep {
            // The journal is empty now, so empty its index in memory.
            self.tails.update(std::mem::take);
            if self.host == Host::Relay {
                // Refill the file that holds disk space in reserve, so that even a full disk allows a deletion.
                super::room::keep_reserve(&self.path);
            }
        }

        self.witness.committed(self.marker, commits)?;
        #[cfg(feature = "relay")]
        metrics::counter!("crdt_relay_flushes").increment(1);
        Ok(answers)
    }

    fn sweep(&self, tables: &mut Tables<'_>) -> Stored<()> {
        tables.sweep_own(&self.tails.read(Tails::clone))
    }

    /// Applies a job, and unless it is refused, stores its metadata in the same transaction: the document's name and
    /// users (`claims`), the webhook that is `due`, and the mark for the engine.
    fn apply_with_metadata(&self, tables: &mut Tables<'_>, job: &Job) -> Stored<Answer> {
        let answer = self.apply(tables, job)?;
        let WriteMetadata { claims, due, is_unsent } = &job.metadata;
        if answer.is_ok() {
            claims.iter().try_for_each(|claims| tables.set_claims(job.document, Some(claims)))?;
            due.iter().try_for_each(|due| tables.set_due(job.document, Some(due)))?;
            if *is_unsent {
                tables.mark_unsent(job.document)?;
            }
        }
        Ok(answer)
    }

    /// Applies the change of one job. The outer error ends the transaction. The inner one refuses this job, which has
    /// then changed nothing.
    fn apply(&self, tables: &mut Tables<'_>, &Job { document, ref change, .. }: &Job) -> Stored<Answer> {
        // These cases need no look at the document's head.
        match change {
            Change::Append(first, entries, None) => {
                return self.append(tables, document, *first, entries).map(|()| Ok(None));
            }
            Change::Tombstone(due) => return tables.tombstone(document, due.as_deref()).map(|()| Ok(None)),
            Change::Delete(all) => return all.iter().try_for_each(|one| tables.delete(*one)).map(|()| Ok(None)),
            Change::Delivered(due) => return tables.delivered(document, due).map(|()| Ok(None)),
            Change::Sent => return tables.unmark_unsent(document).map(|()| Ok(None)),
            Change::Create(..) if tables.has_tombstone(document)? => return Ok(Err(StorageFault::InUse)),
            _ => {}
        }

        let head = match tables.head(document) {
            Err(fault @ StorageFault::Damaged(_)) => return Ok(Err(fault)),
            head => head?,
        };
        let tail = || self.tails.read(|tails| tails.of(document).to_vec());
        match (change, head) {
            (Change::Create(entries, trust), None) => {
                let head = tables.create(document, entries, *trust)?;
                tables.set_head(document, &Head { holder: self.marker, ..head })?;
            }
            // A document cannot be created twice, nor written while it is missing.
            (Change::Create(..), Some(_))
            | (Change::Append(..) | Change::Stage(..) | Change::Compact(..) | Change::Versions(_), None) => {
                return Ok(Err(StorageFault::InUse));
            }
            // Nothing is left to do: the document is missing, the change was handled above, or `flush` sweeps.
            (_, None)
            | (
                Change::Append(.., None)
                | Change::Tombstone(_)
                | Change::Delete(_)
                | Change::Delivered(_)
                | Change::Sent
                | Change::Sweep,
                _,
            ) => {}
            (Change::Lock, Some(head)) => {
                tables.set_head(document, &Head { holder: self.marker, ..head })?;
                let numbers = tables.numbers(&head, &tail());
                let state = tables.state;

                // Drop what an interrupted compaction has left, as new entries will take those numbers.
                tables.drop_staged(document, numbers.end)?;
                return Ok(Ok(Some(Locked { numbers, trust: state.trust(head.epoch), epoch: state.epoch })));
            }
            // The replica has acted on the verdict, so the document moves to that epoch.
            (Change::Append(first, entries, Some(epoch)), Some(head)) => {
                tables.set_head(document, &Head { epoch: *epoch, ..head })?;
                self.append(tables, document, *first, entries)?;
            }
            (Change::Stage(first, entries), Some(_)) => {
                // The entries are counted in a throwaway head, as the real one must not name them yet.
                tables.stage(document, &mut Head::default(), *first, entries)?
            }
            (Change::Compact(staged, rest), Some(mut head)) => {
                // Keep the time of the last edit, which so far only the entries in the journal have.
                head.note_changes(&tail());
                tables.compact(document, head, staged.clone(), rest)?;
            }
            (Change::Claims(claims), Some(_)) => tables.set_claims(document, Some(claims))?,
            (Change::Versions(step), Some(_)) => tables.step_versions(document, step)?,
            (Change::Release, Some(head)) => {
                tables.set_head(document, &Head { holder: 0, ..head })?;
                tables.move_to_chunks(document, &tail())?;
            }
        }
        Ok(Ok(None))
    }

    /// Adds entries to the journal and to its index in memory, from number `first` on.
    fn append(&self, tables: &mut Tables<'_>, document: ScopeId, first: u64, entries: &[Vec<u8>]) -> Stored<()> {
        for (number, entry) in (first..).zip(entries) {
            let row = tables.append(document, number, entry)?;
            self.tails.update(|tails| tails.add(document, row));
        }
        Ok(())
    }
}

/// Has SQLite fill freed pages with zeros, if that is wanted. Otherwise, a page that is used again may keep old bytes
/// behind its new ones, where no erasure finds them.
fn overwrite_if(is_wanted: &AtomicBool, connection: &file::Connected) -> Stored<()> {
    if is_wanted.load(Ordering::SeqCst) {
        connection.execute_batch("PRAGMA secure_delete = ON").map_err(file::fault)?;
    }
    Ok(())
}
