//! This relay's row among the relays, and what it knows of the others.
//!
//! The lease is that row in `crdt_relays`, and expires unless it is renewed. The database's *epoch* changes when it is
//! restarted or restored, which ends all leases.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::database::Database;
use super::pool::{Failure, Pool, Value, column, value};
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::primitives::StorageFault;
use crate::relay::database::Stored;

/// Ends the earlier leases of this process first. That waits for a flush whose reply was lost.
const BEGIN: &str = "
    with ended as (delete from crdt_relays where secret = $2)
    insert into crdt_relays values ($1, $2, $3, $4, now() + make_interval(secs => $5)) returning crdt_epoch()";
const RENEW: &str = "
    with renewed as (
        update crdt_relays set address = $3, room = $4, expires = now() + make_interval(secs => $5)
        where id = $1 and secret = $2 returning id
    ) select crdt_epoch() from renewed";
/// Ends the leases that have expired, except those with a flush under way, and lists the rest.
const OTHERS: &str = "
    with ended as (
        delete from crdt_relays where id in (select id from crdt_relays where expires < now() and id <> $1 for update skip locked)
        returning id
    ) select id, secret, address, room from crdt_relays where id <> $1 and address is not null and id not in (select id from ended)";
/// Waits for the write with this ticket if it has begun, and else leaves a row at which it will stop. The row is too short for the id
/// of a document, and goes with the lease.
const WITHDRAW: &str = "
    insert into crdt_owners select int8send($3), id from crdt_relays, pg_advisory_xact_lock($3) where id = $1 and crdt_epoch() = $2
    on conflict (document) do update set relay = excluded.relay returning true";

/// Why a write under the lease failed.
pub(super) enum Unwritten {
    /// It had no effect.
    Refused(StorageFault),
    /// It may have taken effect, but can't do so any more. Reading again tells.
    Settled(StorageFault),
    /// It may still take effect. Only the end of the lease rules that out.
    InDoubt(StorageFault),
}

/// Another relay.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) address: String,
    /// The random string by which the other relays know it.
    pub(crate) secret: String,
    pub(crate) room: u64,
    /// When it was last out of reach.
    missed: Arc<Watch<Option<Instant>>>,
    /// Its sender is dropped when that relay's lease ends, or this one's.
    alive: watch::Receiver<()>,
}

impl Member {
    /// It gets no new documents from this relay for the time of a lease.
    pub(crate) fn note_unreachable(&self) {
        self.missed.update(|at| *at = Some(Instant::now()));
    }

    pub(crate) async fn gone(&self) {
        let _ = self.alive.clone().changed().await;
    }
}

pub(super) struct Lease {
    pub(super) database: Arc<Database>,
    /// A connection of its own, so a long flush or read does not cost the lease.
    pool: Pool,
    pub(super) id: i64,
    pub(super) epoch: i64,
    others: std::sync::Mutex<Others>,
}

type Others = BTreeMap<i64, (Member, watch::Sender<()>)>;

impl Lease {
    /// Inserts a new lease under a random id, notes the database's epoch, and reads the other relays. Earlier leases of
    /// this process end, which frees their documents.
    pub(super) fn begin(database: Arc<Database>) -> Stored<Self> {
        let mut lease = Self {
            pool: database.pool(1),
            database,
            id: i64::from_le_bytes(random()),
            epoch: 0,
            others: Default::default(),
        };
        for row in lease.pool.once(String::new(), BEGIN, lease.row(0))? {
            lease.epoch = column(&row, 0)?;
        }
        lease.refresh_others(&lease.pool).map(|()| lease)
    }

    /// Builds the parameters for this relay's row, while it owns `owned` documents.
    fn row(&self, owned: usize) -> Vec<Value> {
        let offer = self.database.offer.read(Clone::clone);
        vec![
            value(self.id, Type::INT8),
            value(self.database.secret.clone(), Type::TEXT),
            value(offer.address.clone(), Type::TEXT),
            value(i32::try_from(offer.room(owned)).unwrap_or(i32::MAX), Type::INT4),
            value(self.database.lease.as_secs_f64(), Type::FLOAT8),
        ]
    }

    /// Extends the lease, publishes the room that is left beside `owned` documents, and refreshes the list of other
    /// relays. `within` replaces the usual time limit.
    ///
    /// Returns `None` on success, or the reason why the lease is gone. After an error, it is unknown whether it still
    /// holds.
    pub(super) fn renew(&self, owned: usize, within: Option<Duration>) -> Stored<Option<&'static str>> {
        let pool = within.map_or_else(|| self.pool.clone(), |within| self.pool.within(within));
        match pool.query(RENEW, self.row(owned))?.first().map(|row| column::<i64>(row, 0)).transpose()? {
            Some(epoch) if epoch == self.epoch => self.refresh_others(&pool).map(|()| None),
            Some(_) => Ok(Some("the database was restarted or restored")),
            None => Ok(Some("the lease of this relay has ended, as it was not renewed in time")),
        }
    }

    /// Sends a write once. If its answer is lost, it is withdrawn, so that it can't take effect after a later one.
    pub(super) fn write(&self, pool: &Pool, sql: &'static str, values: Vec<Value>) -> Result<Vec<Row>, Unwritten> {
        let ticket = i64::from_le_bytes(random());
        let guard = format!(
            "do $$ declare ticket bigint := '{ticket}'; begin
                perform pg_advisory_xact_lock(ticket);
                if exists (select from crdt_owners where document = int8send(ticket)) then raise 'this write was withdrawn'; end if;
            end $$"
        );
        pool.once(guard, sql, values).map_err(|failure| {
            if matches!(failure, Failure::Refused(_)) {
                return Unwritten::Refused(failure.into());
            }
            let values = [self.id, self.epoch, ticket].map(|number| value(number, Type::INT8));
            if pool.query(WITHDRAW, values.into()).is_ok_and(|rows| !rows.is_empty()) {
                Unwritten::Settled(failure.into())
            } else {
                Unwritten::InDoubt(failure.into())
            }
        })
    }

    /// Frees all documents at once. If it fails, they are free when the lease expires.
    pub(super) fn end(&self) {
        let _ = self.pool.query("delete from crdt_relays where id = $1", vec![value(self.id, Type::INT8)]);
    }

    pub(super) fn others(&self) -> std::sync::MutexGuard<'_, Others> {
        self.others.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Ends the expired leases of other relays, and updates the list of the rest. Dropping an entry resolves its
    /// [`Member::gone`].
    fn refresh_others(&self, pool: &Pool) -> Stored<()> {
        let rows = pool.query(OTHERS, vec![value(self.id, Type::INT8)])?;
        let mut others = self.others();
        let mut earlier = std::mem::take(&mut *others);
        for row in &rows {
            let id = column(row, 0)?;

            // A relay that is still there keeps the time when it was last out of reach, and the sender that shows it
            // alive. The senders that remain in `earlier` are dropped at the end.
            let (missed, alive) = earlier.remove(&id).map_or_default(|(member, alive)| (member.missed, alive));
            let room = column::<i64>(row, 3)?.cast_unsigned();
            others.insert(
                id,
                (
                    Member {
                        secret: column(row, 1)?,
                        address: column(row, 2)?,
                        room,
                        missed,
                        alive: alive.subscribe(),
                    },
                    alive,
                ),
            );
        }
        Ok(())
    }

    /// Returns the relay with the lease `id`, and asks the database if it is not known yet. Returns `None` if that
    /// lease has ended, or has no address, like that of an administrative command.
    pub(super) fn member(&self, id: i64) -> Stored<Option<Member>> {
        if !self.others().contains_key(&id) {
            self.refresh_others(&self.pool)?;
        }
        Ok(self.others().get(&id).map(|(member, _)| member.clone()))
    }

    /// Chooses the reachable relay with the most room for a new document, and counts one place of it as taken.
    pub(super) fn roomiest(&self) -> Option<Member> {
        let mut others = self.others();
        let is_near =
            |member: &&mut Member| member.missed.read(|at| at.is_none_or(|at| at.elapsed() > self.database.lease));
        let member = others.values_mut().map(|(member, _)| member).filter(is_near).max_by_key(|member| member.room)?;
        member.room = member.room.checked_sub(1)?;
        Some(member.clone())
    }

    /// The place of this relay among all, and their number.
    pub(super) fn share(&self) -> (usize, usize) {
        let others = self.others();
        (others.range(..self.id).count(), others.len() + 1)
    }
}
