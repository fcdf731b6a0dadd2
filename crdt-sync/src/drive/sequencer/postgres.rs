//! PostgreSQL as a sequencer.

use std::fmt;
use std::pin::Pin;
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Config, Error, Row, Socket};

use super::{Page, Sequencer};
use crate::drive::net::postgres::{self, Address, Hosts, Session};
use crate::primitives::{ScopeId, SequencerError};

/// Runs on each new connection. Nodes that start together take a lock, because `if not exists` alone can fail in a race.
const SET_UP: &str = "
    do $$ begin
        if to_regclass('crdt_entries') is null then
            perform pg_advisory_xact_lock(hashtext('crdt_entries'));
            create table if not exists crdt_heads (scope text primary key, head bigint not null);
            create table if not exists crdt_entries (scope text, number bigint, entry bytea not null, primary key (scope, number));
        end if;
    end $$";
const FIRST: &str = "insert into crdt_heads values ($1, $3) on conflict do nothing";
const NEXT: &str = "update crdt_heads set head = $3 where scope = $1 and head = $2";
const READ: &str = "
    select head, array(select entry from crdt_entries where scope = $1 and number >= $2 order by number limit $3),
        current_setting('synchronous_standby_names') <> ''
    from crdt_heads where scope = $1";
/// Returns once the synchronous standbys have this write, and so all earlier ones. While they are away, the lock of the row
/// lets only one such write wait.
const BARRIER: &str = "update crdt_heads set head = head where scope = $1";
const TRIM: &str = "delete from crdt_entries where scope = $1 and number < $2";

/// A [`Sequencer`] on PostgreSQL (feature `sequencer-postgres`).
///
/// It keeps one connection, and creates the tables `crdt_heads` and `crdt_entries` if they are missing. It refuses a standby,
/// and turns `synchronous_commit` on for its own writes. Fail over only to a synchronous standby: another one may lack commits.
///
/// ```
/// use crdt_sync::drive::sequencer::Postgres;
///
/// let postgres = Postgres::new("host=/run/postgresql user=shop dbname=shop")?;
/// assert!(Postgres::new("port=many").is_err());
/// # Ok::<(), crdt_sync::drive::sequencer::SequencerError>(())
/// ```
pub struct Postgres {
    hosts: Hosts,
    open: Box<dyn Fn(Config) -> Opening + Send>,
    /// The runtime drives the connection during calls, on the thread of the caller.
    connection: Option<(Runtime, Session)>,
    /// The last head that the synchronous standbys are known to have.
    replicated: Option<(ScopeId, u64)>,
}

type Opening = Pin<Box<dyn Future<Output = Result<Session, String>>>>;

impl Postgres {
    /// The address is a `postgresql://` URL or a list of `key=value`, and may name several hosts.
    ///
    /// As in libpq, TLS is tried first, if the feature `sequencer-postgres-tls` is on. It is a must with `sslmode=require`,
    /// `verify-ca` or `verify-full`, or if the address has `sslrootcert`, or `sslcert` and `sslkey`. These files are checked now, and read
    /// again for each connection. As in libpq, `require` alone does not check who the server is.
    ///
    /// # Errors
    /// If the address can't be parsed, a file can't be used, or TLS is asked for without the feature `sequencer-postgres-tls`.
    pub fn new(address: &str) -> Result<Self, SequencerError> {
        let Address { hosts, tls } = Address::parse(address).map_err(SequencerError::Setup)?.for_own_connector();
        let connector = move || tls.connector().map_err(|error| error.to_string());
        connector().map_err(SequencerError::Setup)?;
        Ok(Self::of(hosts, connector))
    }

    /// Connects with your own TLS connector for `tokio-postgres` 0.7, which alone decides whom it trusts. `sslmode=require`,
    /// `verify-ca` and `verify-full` all insist on using it.
    ///
    /// # Errors
    /// If the address can't be parsed, or has files or other options for TLS that your connector would ignore.
    pub fn with_tls<T>(address: &str, tls: T) -> Result<Self, SequencerError>
    where
        T: MakeTlsConnect<Socket, Stream: Send> + Clone + Send + 'static,
    {
        let address = Address::parse(address).map_err(SequencerError::Setup)?;
        if address.tls.names_files() {
            let why = "your connector would ignore `sslrootcert`, `sslcert` and `sslkey`: use `Postgres::new`";
            return Err(SequencerError::Setup(why.into()));
        }
        if address.tls.restricts_handshake() {
            let why =
                "your connector would ignore `sslsni`, `sslcertmode` and the versions of TLS: use `Postgres::new`";
            return Err(SequencerError::Setup(why.into()));
        }
        Ok(Self::of(address.hosts, move || Ok(tls.clone())))
    }

    /// Builds a sequencer that connects to one of `hosts` on first use, and creates its tables if they are missing.
    /// Each connection calls `connector`, so that it has renewed certificates.
    fn of<T>(hosts: Vec<Config>, connector: impl Fn() -> Result<T, String> + Send + 'static) -> Self
    where
        T: MakeTlsConnect<Socket, Stream: Send> + Clone + 'static,
    {
        let open = move |config| -> Opening {
            let tls = connector();
            Box::pin(async move {
                let session = Session::open(config, tls?).await?;
                session.query("", SET_UP, &[]).await.map_err(|error| explain(&error))?;
                Ok(session)
            })
        };
        Self { hosts: Hosts::new(hosts), open: Box::new(open), connection: None, replicated: None }
    }

    /// Runs one statement in one round trip, and connects first if necessary. It blocks for at most `within`. Any error
    /// drops the connection, so the next call makes a new one.
    fn query(
        &mut self,
        sql: &str,
        values: &[(&(dyn ToSql + Sync), Type)],
        within: Duration,
    ) -> Result<Vec<Row>, SequencerError> {
        let (runtime, session) = match self.connection.take() {
            Some((runtime, session)) => (runtime, Some(session)),
            None => (Builder::new_current_thread().enable_all().build().map_err(SequencerError::unavailable)?, None),
        };
        let query = async {
            let session = match session {
                Some(session) => session,
                None => self.hosts.connect(&self.open).await?,
            };
            let rows = session.query("", sql, values).await.map_err(|error| explain(&error))?;

            // A statement may succeed although the server has stopped waiting for its standby. That counts as an error.
            session.check_replicated().map(|()| (rows, session))
        };

        let why = match runtime.block_on(async { tokio::time::timeout(within, query).await }) {
            Ok(Ok((rows, session))) => {
                self.connection = Some((runtime, session));
                return Ok(rows);
            }
            Ok(Err(why)) => why,
            Err(_) => format!("no answer within {within:?}"),
        };

        // Dropping the runtime would block for as long as a lookup of a host name hangs.
        runtime.shutdown_background();
        Err(SequencerError::Unavailable(why))
    }
}

impl Sequencer for Postgres {
    fn append(
        &mut self,
        scope: ScopeId,
        at: u64,
        to: u64,
        entry: &[u8],
        within: Duration,
    ) -> Result<bool, SequencerError> {
        let moves = if at == 0 { FIRST } else { NEXT };
        let sql = format!(
            "with moved as ({moves} returning 1) insert into crdt_entries select $1, $3, $4 from moved returning 1"
        );
        let name = scope.to_string();
        let old = bigint(at);
        let new = bigint(to);
        let rows = self.query(
            &sql,
            &[(&name, Type::TEXT), (&old, Type::INT8), (&new, Type::INT8), (&entry, Type::BYTEA)],
            within,
        )?;
        if !rows.is_empty() {
            self.replicated = Some((scope, to));
        }
        Ok(!rows.is_empty())
    }

    fn read(&mut self, scope: ScopeId, from: u64, count: u32, within: Duration) -> Result<Page, SequencerError> {
        let start = Instant::now();
        let name = scope.to_string();
        let from = bigint(from);
        let count = i64::from(count);
        let rows = self.query(READ, &[(&name, Type::TEXT), (&from, Type::INT8), (&count, Type::INT8)], within)?;
        let Some(row) = rows.first() else { return Ok(Page::default()) };
        let head: i64 = row.try_get(0).map_err(SequencerError::damaged)?;
        let head = head.try_into().map_err(|_| SequencerError::damaged("the head is negative"))?;

        // A write that waited for the standby is visible after a restart, even if the standby never got it.
        let has_standby: bool = row.try_get(2).map_err(SequencerError::damaged)?;
        if has_standby && self.replicated != Some((scope, head)) {
            self.query(BARRIER, &[(&name, Type::TEXT)], within.saturating_sub(start.elapsed()))?;
            self.replicated = Some((scope, head));
        }
        Ok(Page { head, entries: row.try_get(1).map_err(SequencerError::damaged)? })
    }

    fn trim(&mut self, scope: ScopeId, below: u64, within: Duration) -> Result<(), SequencerError> {
        self.query(TRIM, &[(&scope.to_string(), Type::TEXT), (&bigint(below), Type::INT8)], within).map(drop)
    }
}

impl fmt::Debug for Postgres {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Postgres").field("is_connected", &self.connection.is_some()).finish_non_exhaustive()
    }
}

/// Counters of dots end at 2⁴⁸, so all of them fit.
fn bigint(number: u64) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

/// Describes an error of PostgreSQL, with advice if the user lacks a privilege.
fn explain(error: &Error) -> String {
    let mut why = postgres::explain(error);
    if error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE) {
        why += "; create the tables crdt_heads and crdt_entries, and grant their use, as docs/operation/sequencers.md shows";
    }
    why
}
