//! Statements on pooled connections, for threads that may block.

use std::borrow::Cow;
use std::io;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use deadpool::managed::{self, Manager, Metrics, Object, RecycleError, RecycleResult};
use tokio::runtime::{Builder, Runtime};
use tokio::time::{sleep, timeout};
use tokio_postgres::Row;
use tokio_postgres::error::Severity;
use tokio_postgres::types::{FromSql, ToSql, Type};

use crate::drive::net::postgres::tls::Tls;
use crate::drive::net::postgres::{Hosts, Session, explain};
use crate::primitives::StorageFault;
use crate::relay::database::{Stored, wait};

/// Drives all connections. The caller may have no runtime, or one that is blocked by this very call.
static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).thread_name("crdt-relay postgres").enable_all().build()
});

/// Each statement finds its rows by a key. A plan that was made while a table was small must do so, too.
const SETTINGS: &str = "
    set local enable_seqscan = off;
    set local jit = off;
    set local plan_cache_mode = force_generic_plan;
    set local lock_timeout = '30s'";

/// Gateways forget idle connections without a word. So one that was idle for this long has to answer a probe before it is used.
const PROBE_AFTER: Duration = Duration::from_millis(1_500);
const PROBE_WITHIN: Duration = Duration::from_secs(1);
/// After this time, it is replaced without one: many probes in a row could use up the time of a statement.
const REPLACE_AFTER: Duration = Duration::from_mins(3);
const CONNECT_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// A parameter of a statement.
pub(super) type Value = (Box<dyn ToSql + Send + Sync>, Type);

pub(super) fn value(value: impl ToSql + Send + Sync + 'static, kind: Type) -> Value {
    (Box::new(value), kind)
}

pub(super) fn column<'r, T: FromSql<'r>>(row: &'r Row, at: usize) -> Stored<T> {
    row.try_get(at).map_err(|error| StorageFault::Foreign(format!("its tables were changed: {}", explain(&error))))
}

struct Dialer {
    hosts: Mutex<Hosts>,
    tls: Arc<Tls>,
}

impl Manager for Dialer {
    type Type = Session;
    type Error = String;

    async fn create(&self) -> Result<Session, String> {
        // Certificates are renewed while the relay runs, so each connection reads their files.
        let connector = self.tls.connector().map_err(|error| error.to_string())?;
        let open = |config| Session::open(config, connector.clone());
        let mut hosts = self.hosts.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let session = hosts.connect(open).await?;
        *self.hosts.lock().unwrap_or_else(PoisonError::into_inner) = hosts;
        Ok(session)
    }

    async fn recycle(&self, session: &mut Session, metrics: &Metrics) -> RecycleResult<String> {
        let idle = metrics.last_used();
        let answers = async { session.client.batch_execute("").await.is_ok() };
        let is_usable = !session.client.is_closed()
            && idle < REPLACE_AFTER
            && (idle < PROBE_AFTER || timeout(PROBE_WITHIN, answers).await.unwrap_or(false));
        if is_usable { Ok(()) } else { Err(RecycleError::message("closed")) }
    }
}

/// Why a statement gave no rows.
pub(super) enum Failure {
    /// It was not sent, or the server has rolled it back.
    Refused(String),
    /// Its connection broke. It may have taken effect, or still do so.
    Broken(String),
    /// The same doubt, as the server or its standby was too slow.
    Late(String),
}

impl From<Failure> for StorageFault {
    fn from(failure: Failure) -> Self {
        let (Failure::Refused(why) | Failure::Broken(why) | Failure::Late(why)) = failure;
        io::Error::other(why).into()
    }
}

#[derive(Clone)]
pub(super) struct Pool {
    sessions: managed::Pool<Dialer>,
    /// What each transaction begins with.
    settings: Arc<str>,
    within: Duration,
}

impl Pool {
    /// Creates a pool of at most `size` connections, which connects when it is needed. Statements run in `schema`, and
    /// fail if they take longer than `within`.
    pub(super) fn new(hosts: Hosts, tls: Arc<Tls>, schema: Option<&str>, size: usize, within: Duration) -> Self {
        let pool = managed::Pool::builder(Dialer { hosts: Mutex::new(hosts), tls }).max_size(size).build();
        let path = schema.map_or_default(|schema| format!("; set local search_path = \"{schema}\""));

        // Building fails only if the pool has timeouts of its own, which need a runtime. This one has none.
        Self { sessions: pool.expect("only timeouts need more"), settings: format!("{SETTINGS}{path}").into(), within }
    }

    /// The same pool, with another time for each statement.
    pub(super) fn within(&self, within: Duration) -> Self {
        Self { within, ..self.clone() }
    }

    /// The same pool, with time to move so many bytes over a slow line.
    pub(super) fn for_bytes(&self, bytes: u64) -> Self {
        self.within(self.within + Duration::from_micros(bytes))
    }

    /// Runs a statement that does no harm if it runs twice: it is sent again if its connection breaks.
    pub(super) fn query(&self, sql: impl Into<Cow<'static, str>>, values: Vec<Value>) -> Stored<Vec<Row>> {
        let pool = self.clone();
        let sql = sql.into();
        let rows = block_on(async move {
            match pool.run("", &sql, &values).await {
                Err(Failure::Broken(_)) => pool.run("", &sql, &values).await,
                outcome => outcome,
            }
        });
        Ok(rows?)
    }

    /// The same for a statement that always has one row.
    pub(super) fn one(&self, sql: &'static str, values: Vec<Value>) -> Stored<Row> {
        self.query(sql, values)?.pop().ok_or_else(|| StorageFault::Damaged("the table crdt_store is empty".to_owned()))
    }

    /// Sends a statement at most once. `guard` runs before it, in the same transaction.
    pub(super) fn once(&self, guard: String, sql: &'static str, values: Vec<Value>) -> Result<Vec<Row>, Failure> {
        let pool = self.clone();
        block_on(async move { pool.run(&guard, sql, &values).await })
    }

    /// If the server takes no further connection, those that the pool has will do.
    async fn session(&self) -> Result<Object<Dialer>, String> {
        loop {
            match self.sessions.get().await {
                Ok(session) => return Ok(session),
                Err(managed::PoolError::Backend(_)) if self.sessions.status().size > 0 => {}
                Err(managed::PoolError::Backend(why)) => return Err(why),
                Err(other) => return Err(other.to_string()),
            }
            sleep(CONNECT_AGAIN_AFTER).await;
        }
    }

    /// Sends one statement on a pooled connection, and classifies a failure by whether the statement may have taken
    /// effect.
    ///
    /// The settings, the SQL in `guard` and the statement form one transaction in one round trip. So no lock in the
    /// database waits for this relay to read an answer.
    async fn run(&self, guard: &str, sql: &str, values: &[Value]) -> Result<Vec<Row>, Failure> {
        let late = || format!("no answer within {:?}", self.within);
        let session = timeout(self.within, self.session()).await.unwrap_or_else(|_| Err(late()));
        let session = session.map_err(Failure::Refused)?;
        let settings = format!("{}; {guard}", self.settings);
        let values: Vec<_> =
            values.iter().map(|(value, kind)| (&**value as &(dyn ToSql + Sync), kind.clone())).collect();
        let answer = timeout(self.within, session.query(&settings, sql, &values)).await;
        let rows = match answer {
            // A write that a synchronous standby may lack is in doubt, although the server has answered.
            Ok(Ok(rows)) => session.check_replicated().map(|()| rows).map_err(Failure::Late),
            Ok(Err(error)) if is_refusal(&error) => Err(Failure::Refused(explain(&error))),
            Ok(Err(error)) => {
                // What broke this connection has often broken the idle ones, too.
                drop(self.sessions.retain(|_, _| false));
                Err(Failure::Broken(explain(&error)))
            }
            Err(_) => Err(Failure::Late(late())),
        };

        // A connection on which a statement has failed is not used again.
        if rows.is_err() {
            drop(Object::take(session));
        }
        rows
    }
}

fn block_on(run: impl Future<Output = Result<Vec<Row>, Failure>> + Send + 'static) -> Result<Vec<Row>, Failure> {
    let runtime = RUNTIME.as_ref().map_err(|error| Failure::Refused(error.to_string()))?;
    wait(|done| drop(runtime.spawn(async move { done(Ok(run.await)) })))
        .unwrap_or_else(|fault| Err(Failure::Broken(fault.to_string())))
}

/// Whether the statement surely had no effect. Poolers report a lost server with a code of the class 08 or XX, and a server that
/// ends the session may have committed first.
fn is_refusal(error: &tokio_postgres::Error) -> bool {
    error.as_db_error().is_some_and(|error| {
        error.parsed_severity() == Some(Severity::Error)
            && !["08", "57P", "XX"].iter().any(|class| error.code().code().starts_with(class))
    })
}
