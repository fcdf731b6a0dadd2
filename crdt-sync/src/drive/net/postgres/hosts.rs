//! Finds the primary among the hosts of an address, and opens a session there.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::timeout;
use tokio_postgres::config::LoadBalanceHosts;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, Config, Error, Row, Socket};

use super::fallback;

/// Begins each transaction. Nothing is set for the session: behind a pooler, the next transaction may get another one.
///
/// A process that is paused before it has sent its `commit` must not keep its locks. Rows that a policy hides would pass for
/// missing ones, so `row_security` has such a statement fail, as in `pg_dump`.
const BEGIN: &str = "
    begin isolation level read committed;
    set local lock_timeout = '3s';
    set local idle_in_transaction_session_timeout = '5s';
    set local row_security = off;
    set local client_min_messages = 'warning';
    select set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') <> 'remote_apply'";

/// The least time for the whole handshake with one of several hosts.
const HANDSHAKE_MIN: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct Hosts {
    each: Vec<Config>,
    /// Where the next search begins.
    first: usize,
}

pub(crate) struct Session {
    pub(crate) client: Client,
    /// Is set when the server stops waiting for its standby. It then warns, and still reports success.
    unreplicated: Arc<AtomicBool>,
}

impl Hosts {
    pub(crate) fn new(each: Vec<Config>) -> Self {
        Self { each, first: 0 }
    }

    /// Tries `open` on each host in turn, and returns the first session, or else the errors of all. It begins with the
    /// host that worked last.
    ///
    /// The library's timeout covers only the opening of the socket, and a frozen host still accepts that. So with
    /// several hosts, this limits the time of the whole handshake.
    pub(crate) async fn connect<F>(&mut self, open: impl Fn(Config) -> F) -> Result<Session, String>
    where
        F: Future<Output = Result<Session, String>>,
    {
        let first = self.first;
        let count = self.each.len();
        let mut reasons = Vec::new();
        // The caller may give up before the second host has had its time. Then the next call begins with that one.
        self.first = (first + 1) % count;

        for at in (first..count).chain(0..first) {
            let host = &mut self.each[at];
            let within = match host.get_connect_timeout() {
                Some(set) if count > 1 => HANDSHAKE_MIN.max(*set),
                _ => Duration::MAX,
            };
            let opening = open(host.clone());

            // One name may have several addresses, of which the first is frozen. So later attempts try them in random
            // order.
            host.load_balance_hosts(LoadBalanceHosts::Random);
            match timeout(within, opening).await {
                Ok(Ok(session)) => {
                    self.first = at;
                    return Ok(session);
                }
                Ok(Err(why)) => reasons.push((at, why)),
                Err(_) => reasons.push((at, format!("no answer within {within:?}"))),
            }
        }

        reasons.sort();
        Err(Vec::from_iter(reasons.into_iter().map(|(_, why)| why)).join("; next host: "))
    }
}

impl Session {
    pub(crate) async fn open(
        config: Config,
        tls: impl MakeTlsConnect<Socket, Stream: Send> + Clone + 'static,
    ) -> Result<Self, String> {
        let (client, mut connection) = fallback::connect(config, tls).await?;
        let unreplicated = Arc::new(AtomicBool::new(false));
        let warned = Arc::clone(&unreplicated);
        tokio::spawn(async move {
            while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
                // The text of the warning depends on the server's language, and its code is the general one.
                if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN")) {
                    warned.store(true, Ordering::SeqCst);
                }
            }
        });
        Ok(Self { client, unreplicated })
    }

    /// Runs a statement in a durable transaction of its own, in one round trip. `settings` has more statements of `set local`.
    pub(crate) async fn query(
        &self,
        settings: &str,
        sql: &str,
        values: &[(&(dyn ToSql + Sync), Type)],
    ) -> Result<Vec<Row>, Error> {
        let client = &self.client;
        let begin = format!("{BEGIN}; {settings}");
        // `join!` polls the three in order, and each is sent when it is first polled, without waiting for an answer.
        // After an error, the `commit` rolls back.
        let (begun, rows, committed) =
            tokio::join!(client.batch_execute(&begin), client.query_typed(sql, values), client.batch_execute("commit"));
        begun.and(rows).and_then(|rows| committed.map(|()| rows))
    }

    /// Fails if a write of this session may be missing at a synchronous standby.
    pub(crate) fn check_replicated(&self) -> Result<(), String> {
        if self.unreplicated.load(Ordering::SeqCst) {
            return Err("the server stopped waiting for its synchronous standby".to_owned());
        }
        Ok(())
    }
}
