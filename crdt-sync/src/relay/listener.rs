//! Accepts connections. Each speaks HTTP until it asks for a WebSocket.
//!
//! A connection holds a [`ConnectionPermit`], which a newcomer may take while the connection is still silent.

use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use crate::drive::net::GREETING_WITHIN;
use crate::drive::net::buffers::{Buffered, FREE_BYTES};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;
use crate::relay::connection::Connections;
use crate::relay::http::Api;
use crate::relay::http::stream::Socket;

/// About what a socket takes before it has opened a document.
const SOCKET_BYTES: usize = 16 << 10;
/// The sockets of so many connections are part of the program's own memory, so that a full relay can still answer.
const UNCOUNTED_MAX: usize = 1_024;

pub(super) struct Listener {
    pub(super) api: Arc<Api>,
    pub(super) connections: Arc<Connections>,
    pub(super) tls: watch::Receiver<Option<TlsAcceptor>>,
}

impl Listener {
    /// Accepts connections and spawns a task for each, until the relay closes. Then it waits for those tasks.
    pub(super) async fn accept(self: Arc<Self>, listener: TcpListener) {
        let mut tasks = JoinSet::new();
        let mut closing = self.connections.closing.clone();
        let mut is_failing = false;
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                _ = closing.wait_for(|closing| *closing) => break,
            };

            // Reap the tasks of connections that have ended.
            while tasks.try_join_next().is_some() {}
            match accepted {
                Ok((stream, from)) => {
                    is_failing = false;
                    // It fails only if the client is gone already.
                    let _ = stream.set_nodelay(true);
                    let settings = self.connections.settings.borrow().clone();
                    let config = &settings.config;

                    // Without a permit, the socket is dropped at once.
                    match self.connections.clients.arrive(from.ip(), &config.limits, config.sockets_max) {
                        Some(permit) => {
                            drop(tasks.spawn(Arc::clone(&self).serve_connection(stream, permit, from.ip())))
                        }
                        None => count_refused("connections"),
                    }
                }
                Err(error) => {
                    // Out of sockets, mostly. Those that are open go on, and some will end.
                    if !std::mem::replace(&mut is_failing, true) {
                        error!(%error, "connections can't be accepted at the moment");
                    }
                    sleep(Duration::from_millis(100)).await;
                }
            }
        }

        // Nobody new can connect, and whoever is connected is told why that ends.
        drop(listener);
        while tasks.join_next().await.is_some() {}
    }

    /// Serves one accepted socket: counts its memory, performs the TLS handshake if TLS is configured, and logs a
    /// failure. A socket for which there is no memory is dropped without an answer.
    async fn serve_connection(self: Arc<Self>, stream: TcpStream, permit: ConnectionPermit, peer: IpAddr) {
        let mut memory = self.connections.documents.budget.buffers().empty();

        // A buffer's first `FREE_BYTES` are not charged, so adding them charges exactly `SOCKET_BYTES`.
        if self.connections.clients.connections() > UNCOUNTED_MAX && memory.resize(FREE_BYTES + SOCKET_BYTES).is_err() {
            return;
        }

        let tls = self.tls.borrow().clone();
        let ended = match tls {
            // In boxes, so that a plain connection does not take the memory of one with TLS.
            None => Box::pin(self.serve(stream, permit, peer, memory)).await,
            Some(tls) => {
                let secured = tokio::select! {
                    secured = timeout(GREETING_WITHIN, Box::pin(tls.accept(stream))) => secured,
                    () = permit.evicted() => return count_refused(CloseReason::SILENT.why),
                };
                match secured {
                    Ok(Ok(stream)) => Box::pin(self.serve(stream, permit, peer, memory)).await,
                    Ok(Err(error)) => Err(error),
                    Err(late) => Err(late.into()),
                }
            }
        };

        if let Err(error) = ended {
            debug!(address = %peer, %error, "connection failed");
        }
    }

    /// Answers HTTP requests on a stream, and serves it as a WebSocket if it asks for an upgrade. `memory` counts the
    /// socket during that first phase.
    async fn serve<T: Socket + 'static>(
        &self,
        stream: T,
        permit: ConnectionPermit,
        peer: IpAddr,
        memory: Buffered,
    ) -> io::Result<()> {
        let permit = Arc::new(permit);
        let Some(stream) = self.api.serve_http(stream, &permit, peer).await? else { return Ok(()) };
        let permit = Arc::into_inner(permit).expect("the requests of the connection have ended");
        let mut serving = pin!(self.connections.serve(stream, permit, peer));

        // After the time for the handshake and the greeting, the socket has a link, whose memory includes the socket's.
        if let Ok(ended) = Box::pin(timeout(2 * GREETING_WITHIN, &mut serving)).await {
            return ended;
        }
        drop(memory);
        serving.await
    }
}
