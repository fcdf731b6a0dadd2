//! Finds the primary among the hosts of an address, and opens a session there.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use tokio::time::timeout;
use tokio_postgres::config::LoadBalanceHosts;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{AsyncMessage, Client, Config, Error, Socket};

use super::explain;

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

/// The least time for the whole handshake with one of several hosts.
const HANDSHAKE_MIN: Duration = Duration::from_secs(2);

pub(super) struct Hosts {
    each: Vec<Config>,
    /// Where the next search begins.
    first: usize,
    open: Box<dyn Fn(Config) -> Opening + Send>,
}

type Opening = Pin<Box<dyn Future<Output = Result<Session, Error>>>>;

pub(super) struct Session {
    pub(super) client: Client,
    /// Gets a message when the server stops waiting for its standby. It then warns, and still reports success.
    pub(super) unreplicated: Receiver<()>,
}

impl Hosts {
    pub(super) fn new<T>(each: Vec<Config>, tls: T) -> Self
    where
        T: MakeTlsConnect<Socket, Stream: Send> + Clone + Send + 'static,
    {
        Self { each, first: 0, open: Box::new(move |config| Box::pin(open(config, tls.clone()))) }
    }

    /// A frozen host accepts the socket, and the library's timeout ends there. So this times the whole handshake.
    pub(super) async fn connect(&mut self) -> Result<Session, String> {
        let (first, count, mut reasons) = (self.first, self.each.len(), Vec::new());
        // The caller may give up before the second host has had its time.
        self.first = (first + 1) % count;
        for at in (first..count).chain(0..first) {
            let host = &mut self.each[at];
            let within =
                host.get_connect_timeout().filter(|_| count > 1).map_or(Duration::MAX, |set| HANDSHAKE_MIN.max(*set));
            let opening = (self.open)(host.clone());
            // One name may have several addresses, of which the first is frozen.
            host.load_balance_hosts(LoadBalanceHosts::Random);
            match timeout(within, opening).await {
                Ok(Ok(session)) => {
                    self.first = at;
                    return Ok(session);
                }
                Ok(Err(error)) => reasons.push((at, explain(&error))),
                Err(_) => reasons.push((at, format!("no answer within {within:?}"))),
            }
        }
        reasons.sort();
        Err(Vec::from_iter(reasons.into_iter().map(|(_, why)| why)).join("; next host: "))
    }
}

async fn open(config: Config, tls: impl MakeTlsConnect<Socket, Stream: Send> + 'static) -> Result<Session, Error> {
    let (client, mut connection) = config.connect(tls).await?;
    let (warn, unreplicated) = channel();
    tokio::spawn(async move {
        while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
            // The text of the warning depends on the server's language, and its code is the general one.
            if matches!(message, AsyncMessage::Notice(notice) if notice.routine() == Some("SyncRepWaitForLSN")) {
                let _ = warn.send(());
            }
        }
    });
    client.batch_execute(SET_UP).await?;
    Ok(Session { client, unreplicated })
}
