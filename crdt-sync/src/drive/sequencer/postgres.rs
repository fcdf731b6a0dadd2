//! PostgreSQL as a sequencer.

use std::error::Error as _;
use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};
use tokio_postgres::config::{LoadBalanceHosts, TargetSessionAttrs};
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, Config, Error, NoTls, Row, Socket};

use super::{Page, Sequencer, SequencerError};
use crate::ScopeId;

/// Runs on each new connection. Nodes that start together take a lock, because `if not exists` alone can fail in a race.
const SET_UP: &str = "
    set lock_timeout = '3s';
    set client_min_messages = 'warning';
    set default_transaction_isolation = 'read committed';
    select set_config('synchronous_commit', 'on', false) where current_setting('synchronous_commit') <> 'remote_apply';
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

type Connecting = Pin<Box<dyn Future<Output = Result<Session, Error>>>>;

struct Session {
    client: Client,
    /// Gets a message when the server stops waiting for its standby. It then warns, and still reports success.
    unreplicated: Receiver<()>,
}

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
    connect: Box<dyn FnMut() -> Connecting + Send>,
    /// The runtime drives the connection during calls, on the thread of the caller.
    connection: Option<(Runtime, Session)>,
    /// The last head that the synchronous standbys are known to have.
    replicated: Option<(ScopeId, u64)>,
}

impl Postgres {
    /// Connects without TLS. The address is a `postgresql://` URL or a list of `key=value`, and may name several hosts.
    ///
    /// # Errors
    /// If the address can't be parsed.
    pub fn new(address: &str) -> Result<Self, SequencerError> {
        Self::with_tls(address, NoTls)
    }

    /// Connects with a TLS connector for `tokio-postgres` 0.7. Put `sslmode=require` into the address to insist on it.
    ///
    /// # Errors
    /// If the address can't be parsed.
    pub fn with_tls<T>(address: &str, tls: T) -> Result<Self, SequencerError>
    where
        T: MakeTlsConnect<Socket, Stream: Send> + Clone + Send + 'static,
    {
        let mut config: Config = address.parse().map_err(|error| SequencerError::Setup(explain(&error)))?;
        config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        if config.get_connect_timeout().is_none() {
            // A host that is down must leave time for the next one.
            config.connect_timeout(Duration::from_secs(1));
        }
        let connect = move || -> Connecting {
            let (this, tls) = (config.clone(), tls.clone());
            // A frozen host accepts the socket, and then uses up the time of the call. It must not always come first.
            config.load_balance_hosts(LoadBalanceHosts::Random);
            Box::pin(async move {
                let (client, mut connection) = this.connect(tls).await?;
                let (warn, unreplicated) = channel();
                tokio::spawn(async move {
                    while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
                        // The text of the warning depends on the server's language, and its code is the general one.
                        if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN"))
                        {
                            let _ = warn.send(());
                        }
                    }
                });
                client.batch_execute(SET_UP).await?;
                Ok(Session { client, unreplicated })
            })
        };
        Ok(Self { connect: Box::new(connect), connection: None, replicated: None })
    }

    /// Runs one statement in one round trip. Any error ends the connection.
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
                None => (self.connect)().await?,
            };
            Ok((session.client.query_typed(sql, values).await?, session))
        };
        let why = match runtime.block_on(async { tokio::time::timeout(within, query).await }) {
            Ok(Ok((_, session))) if session.unreplicated.try_recv().is_ok() => {
                "the server stopped waiting for its synchronous standby".to_owned()
            }
            Ok(Ok((rows, session))) => {
                self.connection = Some((runtime, session));
                return Ok(rows);
            }
            Ok(Err(error)) => explain(&error),
            Err(_) => format!("no answer within {within:?}"),
        };
        // To drop it would wait for the lookup of a name that hangs.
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
        let (name, old, new) = (scope.to_string(), bigint(at), bigint(to));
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
        let (start, name, from, count) = (Instant::now(), scope.to_string(), bigint(from), i64::from(count));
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

fn explain(error: &Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}
