//! Queues the work for a node's store, and runs it on a thread of a pool. All batches that wait share one flush.
//!
//! Only one thread has the store at a time. It lies in the queue while it is idle, and whoever adds work takes it from
//! there.

#[cfg(feature = "relay")]
mod relay;

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::task::{Context, Poll};

use super::pool::Jobs;
use super::watch::Watch;
use crate::persistence::{Batch, Fetch, LogRecord, Persist, Stage, Storage};
use crate::primitives::{StorageError, Ticket};

/// Something that wants the store for itself.
pub(crate) type Errand = Box<dyn FnOnce(&mut dyn Storage) + Send>;

/// Hears how a commit has ended.
pub(crate) type Committed = Box<dyn FnOnce(Result<(), StorageError>) + Send>;

/// A [`Storage`] whose commits may end later, so that any number of nodes can wait for one flush without a thread each.
pub(crate) trait Store: Send {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed);

    /// Whether a commit of about so many bytes would only be queued, so that it needs no thread of its own.
    fn commits_at_once(&self, _bytes: usize) -> bool {
        false
    }

    /// Waits until all commits have ended.
    fn settled(&mut self) -> &mut dyn Storage;

    /// Lets the store replace its rows and shorten its log, as when it closes. A replica has to load both again before it writes.
    #[cfg(feature = "relay")]
    fn compact_idle(&mut self) {}
}

/// A store whose commits block their thread.
pub(crate) struct Plain<T>(pub(crate) T);

impl<T: Storage + Send> Store for Plain<T> {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed) {
        done(self.0.commit(&batches));
    }

    fn settled(&mut self) -> &mut dyn Storage {
        &mut self.0
    }
}

/// Runs on the store once the commits before it have begun.
type Work = Box<dyn FnOnce(&mut dyn Store) + Send>;

/// What the store is asked to do.
pub(crate) enum Task {
    Commit(Box<Persist>),
    Fetch(Fetch),
    /// Anything else that wants the store for itself, such as a backup.
    Run(Work),
}

/// What it has done.
pub(crate) enum Done {
    /// All up to this ticket is durable.
    Durable(Ticket),
    Fetched(u64, Vec<LogRecord>),
    /// A commit or a read failed: the store is given up.
    Failed(StorageError),
}

pub(super) type Report = Arc<dyn Fn(Done) + Send + Sync>;

/// Tasks that wait for the store, oldest first.
#[derive(Default)]
struct Waiting {
    tasks: VecDeque<Task>,
    bytes: usize,
    /// The bytes of all tasks so far.
    #[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only a relay weighs its documents"))]
    bytes_written: u64,
    /// The store, unless a thread has it.
    idle: Option<Box<dyn Store>>,
    /// A sleeping replica waits for its data, and keeps the frames that come meanwhile.
    are_links_paused: bool,
    stopped: bool,
    /// The store was dropped, so it can be opened again.
    is_released: bool,
}

/// A store, and the queue to it.
#[derive(Clone)]
pub(crate) struct Disk {
    waiting: Arc<Watch<Waiting>>,
    threads: Jobs,
    report: Report,
}

impl Disk {
    pub(super) fn new(storage: Box<dyn Store>, threads: Jobs, report: Report) -> Self {
        Self { waiting: Arc::new(Watch::new(Waiting { idle: Some(storage), ..Waiting::default() })), threads, report }
    }

    /// Queues a task, and starts a thread for it if the store is idle. A commit that would not block starts on the
    /// caller's thread. After [`stop`](Self::stop), a queued task is dropped.
    pub(super) fn push(&self, task: Task) {
        let bytes = task.len();
        let is_commit = matches!(task, Task::Commit(_));
        let ready = self.waiting.update(|waiting| {
            debug_assert!(waiting.idle.is_none() || waiting.tasks.is_empty(), "a commit would overtake a task");
            waiting.bytes_written += bytes as u64;
            waiting.idle.take_if(|store| is_commit && store.commits_at_once(bytes))
        });
        if let Some(storage) = ready {
            return self.commit_here(storage, task);
        }

        // An errand may own a node, so it is dropped outside the lock.
        let mut task = Some(task);
        self.update_and_start(|waiting| {
            if let Some(task) = task.take_if(|_| !waiting.stopped) {
                waiting.bytes += bytes;
                waiting.tasks.push_back(task);
            }
        });
    }

    pub(crate) fn run(&self, errand: Errand) {
        self.push(Task::Run(Box::new(|store| errand(store.settled()))));
    }

    /// Refuses further tasks, and has a thread drop the store once it has run those that wait.
    pub(super) fn stop(&self) {
        self.update_and_start(|waiting| waiting.stopped = true);
    }

    pub(crate) fn wait_released(&self) {
        self.waiting.wait(None, |waiting| waiting.is_released.then_some(()));
    }

    pub(crate) fn poll_released(&self, context: &Context<'_>) -> Poll<()> {
        self.waiting.poll(context, |waiting| waiting.is_released.then_some(()))
    }

    /// Returns `Some` if links may read on: at most `bytes_max` wait and links are not paused, or the store has
    /// stopped. So a slow disk slows the peers down instead of filling memory.
    fn has_room(waiting: &Waiting, bytes_max: usize) -> Option<()> {
        (waiting.bytes <= bytes_max && !waiting.are_links_paused || waiting.stopped).then_some(())
    }

    /// Waits until links may read on; see [`has_room`](Self::has_room).
    pub(crate) async fn room(&self, bytes_max: usize) {
        self.waiting.when(move |waiting| Self::has_room(waiting, bytes_max)).await;
    }

    pub(crate) fn wait_room(&self, bytes_max: usize) {
        self.waiting.wait(None, |waiting| Self::has_room(waiting, bytes_max));
    }

    /// Changes the queue, and hands the store to a thread if it was idle.
    fn update_and_start(&self, f: impl FnOnce(&mut Waiting)) {
        let idle = self.waiting.update(|waiting| {
            f(waiting);
            waiting.idle.take()
        });
        if let Some(storage) = idle {
            self.spawn_serve(storage);
        }
    }

    /// Starts a commit that does not block on the caller's thread, and puts the store back. A thread of the pool takes
    /// over if more work has come, or to drop a store that has panicked.
    fn commit_here(&self, mut storage: Box<dyn Store>, commit: Task) {
        if !self.try_work(&mut *storage, VecDeque::from([commit])) {
            let disk = self.clone();
            self.threads.spawn(move || disk.release(storage));
        } else if let Some(needed) = self.waiting.update(|waiting| waiting.put_back(storage)) {
            self.spawn_serve(needed);
        }
    }

    /// Runs tasks on the store. If that panics, it reports a failure to the node and returns false.
    fn try_work(&self, storage: &mut dyn Store, tasks: VecDeque<Task>) -> bool {
        let is_done = catch_unwind(AssertUnwindSafe(|| work(storage, tasks, &self.report))).is_ok();
        if !is_done {
            (self.report)(Done::Failed(std::io::Error::other("the store panicked").into()));
        }
        is_done
    }

    fn spawn_serve(&self, storage: Box<dyn Store>) {
        let disk = self.clone();
        self.threads.spawn(move || disk.serve(storage));
    }

    /// Works off the queue on a thread of the pool, until it is empty or stopped.
    ///
    /// Whatever was waiting while a flush ran shares the next one: under load the disk sets the pace, and without load
    /// nothing waits for company.
    fn serve(&self, mut storage: Box<dyn Store>) {
        loop {
            let (tasks, is_last) = self.waiting.update(|waiting| (waiting.take(), waiting.stopped));
            if !self.try_work(&mut *storage, tasks) || is_last {
                return self.release(storage);
            }
            let Some(needed) = self.waiting.update(|waiting| waiting.put_back(storage)) else { return };

            // Other stores wait for a thread, so go to the back of the pool's queue.
            if self.threads.is_wanted() {
                return self.spawn_serve(needed);
            }
            storage = needed;
        }
    }

    /// Drops the store, so that it can be opened again, and discards the tasks that still wait.
    fn release(&self, storage: Box<dyn Store>) {
        let _ = catch_unwind(AssertUnwindSafe(|| drop(storage)));
        // An errand may own a node, so the tasks are dropped outside the lock.
        let _undone = self.waiting.update(|waiting| {
            waiting.stopped = true;
            waiting.is_released = true;
            waiting.take()
        });
    }
}

impl Waiting {
    fn take(&mut self) -> VecDeque<Task> {
        self.bytes = 0;
        std::mem::take(&mut self.tasks)
    }

    /// Leaves the store in the queue as idle. Returns it instead if tasks wait, or if it has to be released.
    fn put_back(&mut self, storage: Box<dyn Store>) -> Option<Box<dyn Store>> {
        self.idle = Some(storage);
        self.idle.take_if(|_| self.stopped || !self.tasks.is_empty())
    }
}

/// Runs tasks in order, and reports their results. Consecutive commits are written as one, which is started before any
/// other kind of task.
fn work(storage: &mut dyn Store, tasks: VecDeque<Task>, report: &Report) {
    let mut batches: Vec<Batch> = Vec::new();
    let mut newest = None;
    for task in tasks {
        match task {
            Task::Commit(persist) => {
                let Persist { ticket, batch } = *persist;
                batches.push(batch);
                newest = Some(ticket);
            }
            // The records to fetch may lie in an earlier batch, so write those first.
            Task::Fetch(fetch) => {
                flush(storage, &mut batches, newest.take(), report);
                match storage.settled().records(&fetch.dots, fetch.bytes_max) {
                    Ok(records) => report(Done::Fetched(fetch.id, records)),
                    Err(error) => report(Done::Failed(error)),
                }
            }
            Task::Run(run) => {
                flush(storage, &mut batches, newest.take(), report);
                run(storage);
            }
        }
    }
    flush(storage, &mut batches, newest, report);
}

/// Starts one commit of the collected batches, whose last ticket is `newest`. Does nothing if there are none.
fn flush(storage: &mut dyn Store, batches: &mut Vec<Batch>, newest: Option<Ticket>, report: &Report) {
    debug_assert_eq!(batches.is_empty(), newest.is_none(), "each batch has a ticket");
    let Some(ticket) = newest else { return };
    let report = Arc::clone(report);
    let done: Committed =
        Box::new(move |outcome| report(outcome.map_or_else(Done::Failed, |()| Done::Durable(ticket))));
    storage.start_commit(std::mem::take(batches), done);
}

impl Task {
    /// Estimates the bytes of memory that a task holds, for back-pressure on links. Only commits count. The constants
    /// stand for the overhead of a row, a dot and a record.
    fn len(&self) -> usize {
        let Self::Commit(persist) = self else { return 0 };
        let batch = &persist.batch;
        let staged = match &batch.stage {
            Some(Stage::Put(rows)) => rows.as_slice(),
            _ => &[],
        };
        let rows = batch.put.iter().chain(staged).map(|(_, bytes)| bytes.len() + 40).sum::<usize>();
        let rows = rows + batch.feed.values().flatten().map(Vec::len).sum::<usize>();
        let sets = [&batch.withdrawn, &batch.seen, &batch.received].into_iter().chain(&batch.frontier);
        let runs = sets.map(crdt_core::clocks::DotSet::run_count).sum::<usize>();
        let dots = runs + batch.remove.len() + batch.log_drop.len() + batch.retired.len();
        let rows = rows + batch.slot.iter().chain(&batch.checkpoints).map(Vec::len).sum::<usize>();
        rows + dots * 24 + batch.log_put.iter().map(|record| record.bytes.len() + 64).sum::<usize>()
    }
}
