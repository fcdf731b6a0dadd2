//! A backend in PostgreSQL, which many relays share.
//!
//! Each relay has a *lease*. Under it, the relay owns the documents that it has open, and nobody else writes to those.
//! Each flush checks the lease under a lock, so a relay whose lease was ended stores nothing and acknowledges nothing.
//! Clocks decide only when a lease may be ended. `postgres/schema.sql` has the tables and the flush.

mod commands;
mod database;
mod lease;
mod pool;
mod reports;
mod set_up;
mod tables;
mod versions;
mod writer;

use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

pub(crate) use self::database::Database;
pub(crate) use self::lease::Member;
pub(crate) use self::reports::Reports;
pub(crate) use self::tables::{Remains, Tables};

use self::lease::Lease;
use self::writer::{Alarm, Change, Job, Kind, Outcome, Queue};
use super::{
    Backend, Catalog, Done, Each, EntryLog, Listed, Locked, Outbox, Stored, Trust, Write, WriteMetadata, reason, wait,
};
use crate::drive::core::watch::Watch;
use crate::primitives::{ScopeId, StorageFault};

const REOPEN_AFTER: Duration = Duration::from_millis(200);
const RENEW_EVERY_MAX: Duration = Duration::from_secs(1);

/// The backend under one lease.
pub(crate) struct Postgres {
    pub(crate) tables: Tables,
    lease: Arc<Lease>,
    queue: Arc<Watch<Queue>>,
    writer: Watch<Option<JoinHandle<()>>>,
}

/// The backend under the present lease. After a failure, the next call takes a new one.
pub(crate) struct Leased {
    pub(crate) database: Arc<Database>,
    last: Mutex<Attempt>,
}

enum Attempt {
    Open(Arc<Postgres>),
    /// All who have waited for it share its fate.
    Failed(Instant, String),
    Closed,
}

impl Leased {
    pub(crate) fn open(database: Arc<Database>) -> Stored<Self> {
        database.set_up()?;
        let backend = Postgres::open(&database)?;
        if let Err(error) = database.warn_of_risks(&backend.tables.0) {
            warn!(%error, "the grants and limits of the database could not be checked");
        }
        Ok(Self { last: Mutex::new(Attempt::Open(backend)), database })
    }

    /// Returns the backend under the present lease, and begins a new lease if that one was lost. After a failed
    /// attempt, all callers get its error for `REOPEN_AFTER`, instead of each trying again.
    pub(crate) fn backend(&self) -> Stored<Arc<Postgres>> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        match &*last {
            Attempt::Open(backend) if !backend.has_failed() => return Ok(Arc::clone(backend)),
            Attempt::Failed(at, why) if at.elapsed() < REOPEN_AFTER => return Err(io::Error::other(why.clone()).into()),
            Attempt::Closed => return Err(io::Error::other("the relay is closed").into()),
            Attempt::Open(_) => metrics::counter!("crdt_relay_leases_lost").increment(1),
            Attempt::Failed(..) => {}
        }

        let opened = Postgres::open(&self.database);
        *last = match &opened {
            Ok(backend) => Attempt::Open(Arc::clone(backend)),
            Err(fault) => Attempt::Failed(Instant::now(), reason(fault)),
        };
        opened
    }

    pub(crate) fn close(&self) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Attempt::Open(backend) = std::mem::replace(&mut *last, Attempt::Closed) {
            backend.close();
        }
    }
}

/// Which relay runs a document.
pub(crate) enum Owner {
    Here(Tenure),
    There(Member),
}

/// This relay owns a document while it has one of these, unless it loses its lease.
#[derive(Clone)]
pub(crate) struct Tenure {
    pub(crate) backend: Arc<Postgres>,
    document: ScopeId,
    pin: Option<Arc<()>>,
}

impl Tenure {
    /// Has `alarm` called with the reason when the lease is lost. It replaces the document's earlier alarm.
    pub(crate) fn on_loss(&self, alarm: Alarm) {
        let late = self.backend.queue.update(|queue| {
            queue.alarms.insert(self.document, alarm);
            if queue.has_failed { queue.alarms.remove(&self.document) } else { None }
        });
        if let Some(alarm) = late {
            alarm(StorageFault::Poisoned);
        }
    }

    /// Checks that nobody has taken the document over by now, after all earlier changes.
    pub(crate) fn confirm(&self, done: Done<()>) {
        self.backend.change(self.document, Change::default(), done);
    }

    /// Replaces all entries by those of a copy.
    pub(crate) fn replace(&self, entries: Vec<Vec<u8>>, claims: Option<Vec<u8>>) -> Stored<()> {
        let change = Change {
            kind: Kind::Replace,
            first: 0,
            entries,
            epoch: Some(0),
            metadata: WriteMetadata { claims, ..WriteMetadata::default() },
        };
        wait(|done| self.backend.change(self.document, change, done))
    }

    /// Deletes the document without a tombstone.
    pub(crate) fn delete(&self) -> Stored<()> {
        wait(|done| self.backend.change(self.document, Change { kind: Kind::Delete, ..Change::default() }, done))
    }
}

impl Drop for Tenure {
    fn drop(&mut self) {
        self.pin = None;
        self.backend.queue.update(|queue| queue.unpinned.insert(self.document));
    }
}

impl Postgres {
    /// Connects, begins a lease, and starts its two threads: one flushes the queued changes, and one renews the lease.
    pub(crate) fn open(database: &Arc<Database>) -> Stored<Arc<Self>> {
        let tables = database.tables()?;
        let lease = Arc::new(Lease::begin(Arc::clone(database))?);
        let backend = Self { tables, lease, queue: Arc::default(), writer: Watch::default() };
        let start = |name: &str, run: fn(&Watch<Queue>, &Lease)| {
            let queue = Arc::clone(&backend.queue);
            let lease = Arc::clone(&backend.lease);
            thread::Builder::new().name(name.to_owned()).spawn(move || run(&queue, &lease))
        };
        let writer = start("crdt-relay store", writer::run)?;
        backend.writer.update(|place| *place = Some(writer));
        start("crdt-relay lease", keep_lease)?;
        Ok(Arc::new(backend))
    }

    pub(crate) fn others(&self) -> Vec<Member> {
        self.lease.others().values().map(|(member, _)| member.clone()).collect()
    }

    /// Finds the owner of a document. If there is none, that is this relay, or one with room if this one is full.
    pub(crate) fn find(self: &Arc<Self>, document: ScopeId) -> Stored<Owner> {
        let offer = self.lease.database.offer.read(Clone::clone);
        if self.queue.read(|queue| offer.room(queue.owned.len()) == 0 && !queue.owned.contains_key(&document))
            && self.tables.owner(document)?.is_none()
            && let Some(member) = self.lease.roomiest()
        {
            return Ok(Owner::There(member));
        }
        match self.try_own(document)? {
            Ok(tenure) => Ok(Owner::Here(tenure)),
            Err(owner) => match self.lease.member(owner)? {
                Some(member) => Ok(Owner::There(member)),
                // Its lease may have ended between the two questions.
                None => self.own(document).map(Owner::Here),
            },
        }
    }

    /// Fails with `InUse` if the document has another owner.
    pub(crate) fn own(self: &Arc<Self>, document: ScopeId) -> Stored<Tenure> {
        self.try_own(document)?.map_err(|_| StorageFault::InUse)
    }

    fn try_own(self: &Arc<Self>, document: ScopeId) -> Stored<Result<Tenure, i64>> {
        let pin = match self.queue.read(|queue| queue.owned.get(&document).cloned()) {
            Some(pin) => pin,
            None => match wait(|done| self.submit(document, Change::default(), done))? {
                Outcome::Done { pin, .. } => pin,
                Outcome::Refused { owner } => return Ok(Err(owner)),
            },
        };
        Ok(Ok(Tenure { backend: Arc::clone(self), document, pin: Some(pin) }))
    }

    fn submit(&self, document: ScopeId, change: Change, done: Done<Outcome>) {
        if let Some(refused) = self.queue.update(|queue| queue.push(Job { document, change, done })) {
            (refused.done)(Err(StorageFault::Poisoned));
        }
    }

    fn change(&self, document: ScopeId, change: Change, done: Done<()>) {
        self.submit(document, change, Box::new(|outcome| done(locked(outcome).map(drop))));
    }
}

fn locked(outcome: Stored<Outcome>) -> Stored<Option<Locked>> {
    match outcome? {
        Outcome::Done { locked, .. } => Ok(locked),
        Outcome::Refused { .. } => Err(StorageFault::InUse),
    }
}

/// Runs the thread that renews the lease, until the backend is closed. Each renewal also publishes this relay's
/// address, and how many more documents it has room for.
///
/// If the lease is gone, or could not be renewed for its whole duration, the backend fails, and all its documents have
/// to be opened again.
fn keep_lease(queue: &Watch<Queue>, lease: &Lease) {
    let every = RENEW_EVERY_MAX.min(lease.database.lease / 5);
    let mut address = None;
    let mut renewed = Instant::now();
    let mut has_missed = false;
    loop {
        // Renew at once if the address changes, as others can't forward to this relay before they have it.
        let has_moved =
            |offer: &mut database::Offer| (offer.address != address).then(|| address.clone_from(&offer.address));
        lease.database.offer.wait(Some(Instant::now() + every), has_moved);

        // When the backend is closed, forget the other relays, which wakes all who wait for their end.
        let owned = queue.read(|queue| (!queue.is_closed).then_some(queue.owned.len()));
        let Some(owned) = owned else { return lease.others().clear() };

        // A connection may have gone silent, so the first attempt gets only a third of the lease. That leaves time for
        // a retry, which gets the usual time limit.
        let fault = match lease.renew(owned, (!has_missed).then_some(lease.database.lease / 3)) {
            // The lease was renewed.
            Ok(None) => {
                renewed = Instant::now();
                has_missed = false;
                continue;
            }

            // The database says that the lease is gone.
            Ok(Some(why)) => io::Error::other(why).into(),
            Err(fault) if has_missed && renewed.elapsed() >= lease.database.lease => fault,
            Err(error) => {
                if !std::mem::replace(&mut has_missed, true) {
                    warn!(%error, "the lease could not be renewed; trying again");
                }
                continue;
            }
        };

        // This closes the queue, so the next round ends the thread.
        if !queue.read(|queue| queue.is_closed) {
            writer::fail(queue, Vec::new(), &fault);
        }
    }
}

/// Whoever locks a document also has its [`Tenure`].
impl EntryLog for Postgres {
    fn has(&self, document: ScopeId) -> Stored<bool> {
        Ok(self.tables.size(document)?.is_some())
    }

    fn count(&self) -> Stored<usize> {
        self.tables.count()
    }

    fn lock(&self, document: ScopeId, done: Done<Option<Locked>>) {
        self.submit(
            document,
            Change { kind: Kind::Lock, ..Change::default() },
            Box::new(|outcome| done(locked(outcome))),
        );
    }

    fn create(&self, document: ScopeId, entries: Vec<Vec<u8>>, trust: Trust, metadata: WriteMetadata, done: Done<()>) {
        let epoch = Some(if trust == Trust::Newest { self.lease.epoch } else { 0 });
        self.change(document, Change { kind: Kind::Create, first: 0, entries, epoch, metadata }, done);
    }

    fn write(
        &self,
        document: ScopeId,
        first: u64,
        entries: Vec<Vec<u8>>,
        kind: Write,
        metadata: WriteMetadata,
        done: Done<()>,
    ) {
        let (kind, epoch) = match kind {
            Write::Append => (Kind::Append, None),
            Write::Opening { epoch } => (Kind::Append, Some(epoch.cast_signed())),
            Write::Compact => (Kind::Compact, None),
        };
        let bytes = entries.iter().map(Vec::len).sum::<usize>();
        let change = Change { kind, first, entries, epoch, metadata };
        if kind == Kind::Compact && bytes > super::COMPACTION_BYTES_MAX {
            // No earlier write of this document is under way, so another connection will do.
            let job = Job { document, change, done: Box::new(|outcome| done(locked(outcome).map(drop))) };
            return writer::apply(&self.tables.0.for_bytes(bytes as u64), &self.queue, &self.lease, vec![job]);
        }
        self.change(document, change, done);
    }

    fn release(&self, _: ScopeId) {}

    fn read(&self, document: ScopeId, numbers: Range<u64>, each: Each<'_>) -> Stored<()> {
        self.tables.entries(document, numbers, each).or_else(|fault| {
            // It is no damage if a new owner has compacted them.
            wait(|done| self.change(document, Change::default(), done)).and(Err(fault))
        })
    }

    fn size(&self, document: ScopeId) -> Stored<u64> {
        Ok(self.tables.size(document)?.unwrap_or(0))
    }

    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()> {
        self.tables.remains(document)?.map_or(Ok(()), |remains| remains.scan(each))
    }
}

impl Catalog for Postgres {
    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.claims(document)
    }

    fn set_claims(&self, document: ScopeId, claims: Vec<u8>, done: Done<()>) {
        self.change(
            document,
            Change {
                metadata: WriteMetadata { claims: Some(claims), ..WriteMetadata::default() },
                ..Change::default()
            },
            done,
        );
    }

    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.versions(document)
    }

    fn set_versions(&self, document: ScopeId, versions: &[u8]) -> Stored<()> {
        self.write_versions(document, versions)
    }

    /// The rows are gone. The files are the database's own.
    fn scrub(&self, _: ScopeId) -> Stored<()> {
        Ok(())
    }

    fn list(&self, prefix: &str, after: Option<(&str, ScopeId)>, limit: usize) -> Stored<Vec<Listed>> {
        self.tables.list(prefix, after, limit)
    }

    fn tombstone(&self, document: ScopeId, due: Option<Vec<u8>>, done: Done<()>) {
        self.change(
            document,
            Change {
                kind: Kind::Tombstone,
                metadata: WriteMetadata { due, ..WriteMetadata::default() },
                ..Change::default()
            },
            done,
        );
    }

    fn tombstones(&self, from: ScopeId, limit: usize) -> Stored<Vec<ScopeId>> {
        self.tables.tombstones(from, limit)
    }
}

impl Outbox for Postgres {
    fn due(&self, after: Option<ScopeId>, limit: usize) -> Stored<Vec<(ScopeId, Vec<u8>)>> {
        self.tables.due(self.lease.share(), after, limit)
    }

    fn delivered(&self, document: ScopeId, due: Vec<u8>, done: Done<()>) {
        done(self.tables.delivered(document, due));
    }

    /// Relays that share a database have no engine.
    fn unsent(&self) -> Stored<Vec<ScopeId>> {
        Ok(Vec::new())
    }

    fn sent(&self, _: ScopeId, done: Done<()>) {
        done(Ok(()));
    }
}

impl Backend for Postgres {
    fn has_failed(&self) -> bool {
        self.queue.read(|queue| queue.is_closed)
    }

    fn close(&self) {
        let has_failed = self.queue.update(|queue| {
            queue.is_closed = true;
            queue.has_failed
        });
        // After a failure, the next lease ends this one.
        if let Some(writer) = self
            .writer
            .update(Option::take)
            .filter(|writer| !has_failed && writer.thread().id() != thread::current().id())
        {
            let _ = writer.join();
            self.lease.end();
        }
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.close();
    }
}
