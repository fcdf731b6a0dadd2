//! A socket with many documents. Each channel is served like a socket, and counts as a connection. The socket itself does not.
//!
//! Each channel is a future in the socket's task, which polls those that were woken. They come before the socket,
//! so all that they have to send leaves in one write.

use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use tokio::task::{JoinSet, unconstrained};
use tokio::time::{Instant, sleep};
use tokio_tungstenite::tungstenite::Message;

use super::{Caller, Connections};
use crate::drive::net::websocket::Link;
use crate::drive::net::websocket::mux::Mux;
use crate::drive::net::woken::when_woken;
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;
use crate::relay::cluster::others::{REFRESH, STATUS};
use crate::relay::cluster::owner::REQUEST;
use crate::relay::documents::open::Who;

impl Connections {
    /// Serves a multiplexed socket until it ends, or has had no channel for a while.
    ///
    /// `first` is the message that opens the first channel, which takes over the socket's `permit`. Each further
    /// channel needs a permit of its own, and is refused if the limits on connections allow none.
    pub(crate) async fn serve_channels(
        self: &Arc<Self>,
        socket: Link,
        first: Message,
        permit: ConnectionPermit,
        caller: Caller,
    ) {
        let mux = Mux::server(self.documents.budget.buffers());
        let mut connections = FuturesUnordered::new();
        let running = pin!(Arc::clone(&mux).run(socket, Some(first)));
        let mut running = when_woken(running);

        // A socket without channels must still be counted. So it keeps the permit of its last channel, while the client
        // gets time to read why that channel has ended.
        let mut first_permit = Some(permit);
        let mut last_permit = None::<ConnectionPermit>;
        loop {
            let (channel, label) = tokio::select! {
                biased;
                // Poll the channels outside tokio's budget of work for each task. A busy socket could use that up, and
                // a channel would then not notice that its access has ended.
                Some(permit) = unconstrained(connections.next()) => {
                    last_permit = if connections.is_empty() { permit } else { None };
                    continue;
                }
                opened = mux.accept() => opened,
                () = &mut running => break,
                () = sleep(FAREWELL_WITHIN), if connections.is_empty() => return,
            };

            drop(last_permit.take());
            let settings = self.settings.borrow().clone();
            let limits = &settings.config.limits;
            let sockets_max = settings.config.sockets_max;

            // Another relay opens channels for many clients, so the limits of its address do not hold for it. It proves
            // that it is one by the database's secret (`is_forwarded`), or by the token of a peer.
            let is_relay = caller.asked.is_forwarded
                || caller.asked.relay.is_some() && settings.rules.admit_relay(caller.asked.bearer.as_deref()).is_ok();
            let permit = if first_permit.is_some() {
                first_permit.take()
            } else if is_relay {
                self.clients.arrive_relay(limits, sockets_max)
            } else {
                self.clients.arrive(caller.address, limits, sockets_max)
            };

            let Some(mut permit) = permit else {
                count_refused(CloseReason::CONNECTIONS.why);
                channel.abort(CloseReason::CONNECTIONS.frame());
                if connections.is_empty() {
                    return;
                }
                continue;
            };

            // The channel's label says what it is for: a document, or a request of another relay. `REQUEST` is a
            // forwarded HTTP request, `STATUS` asks for this relay's status, and `REFRESH` has it check its clients
            // again.
            let caller = Caller {
                address: caller.address,
                asked: caller.asked.on_channel(label),
                deadline: Instant::now() + GREETING_WITHIN,
            };
            let server = Arc::clone(self);
            let purpose = caller.asked.label.purpose.as_str();
            let is_request =
                caller.asked.is_forwarded && purpose == REQUEST || is_relay && [STATUS, REFRESH].contains(&purpose);
            let needs_task = is_request || caller.asked.relay == Some(Who::Copier);
            let serve = Box::pin(async move {
                if is_request {
                    permit.keep();
                    (server.requests)(caller.asked.label.clone(), Box::new(channel)).await;
                } else {
                    server.serve_document(Box::new(channel), Ok(None), &mut permit, &caller).await;
                }
                permit
            });
            connections.push(run_isolated(serve, needs_task));
        }

        // The socket has ended. The channels still process what has arrived.
        while connections.next().await.is_some() {}
    }
}

/// Runs the future of one channel so that a panic ends only that channel. Returns its permit, or `None` after a panic.
/// Requests and copies of other relays can take long, so with `needs_task` it gets a task of its own.
async fn run_isolated(
    serve: impl Future<Output = ConnectionPermit> + Send + 'static,
    needs_task: bool,
) -> Option<ConnectionPermit> {
    if needs_task {
        let mut task = JoinSet::new();
        task.spawn(serve);
        return task.join_next().await?.ok();
    }
    AssertUnwindSafe(serve).catch_unwind().await.ok()
}
