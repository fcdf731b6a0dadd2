//! A socket with many documents. Each channel is a visit, and counts as a connection. The socket itself does not.

use std::pin::pin;
use std::sync::Arc;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_tungstenite::tungstenite::Message;

use super::clients::Seat;
use super::farewell::Farewell;
use super::visit::Caller;
use super::{Relay, count_refused};
use crate::drive::net::websocket::Link;
use crate::drive::net::websocket::mux::Mux;
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};

impl Relay {
    pub(super) async fn serve_channels(self: &Arc<Self>, socket: Link, first: Message, seat: Seat, caller: Caller) {
        let is_relay = caller.asked.is_forwarded
            || caller.asked.relay.is_some()
                && self.settings.borrow().rules.admit_relay(caller.asked.bearer.as_deref()).is_ok();
        let (mux, mut visits) = (Mux::server(), JoinSet::new());
        let mut running = pin!(Arc::clone(&mux).run(socket, Some(first)));
        // Without channels, the socket has the seat of the last one, until the client has read why that has ended.
        let (mut first_seat, mut spare) = (Some(seat), None::<Seat>);
        loop {
            let (channel, label) = tokio::select! {
                biased;
                Some(seat) = visits.join_next() => {
                    spare = seat.ok().filter(|_| visits.is_empty());
                    continue;
                }
                opened = mux.accept() => opened,
                () = &mut running => break,
                () = sleep(FAREWELL_WITHIN), if visits.is_empty() => return,
            };
            drop(spare.take());
            let settings = self.settings.borrow().clone();
            let (limits, most) = (&settings.config.limits, settings.config.sockets_max);
            let seat = if first_seat.is_some() {
                first_seat.take()
            } else if is_relay {
                self.clients.arrive_relay(limits, most)
            } else {
                self.clients.arrive(caller.address, limits, most)
            };
            let Some(mut seat) = seat else {
                count_refused(Farewell::CONNECTIONS.why);
                channel.abort(Farewell::CONNECTIONS.frame());
                if visits.is_empty() {
                    return;
                }
                continue;
            };
            let caller = Caller {
                address: caller.address,
                asked: caller.asked.on_channel(label),
                deadline: Instant::now() + GREETING_WITHIN,
            };
            let relay = Arc::clone(self);
            visits.spawn(async move {
                if caller.asked.is_forwarded && caller.asked.label.purpose == super::shared::forward::REQUEST {
                    Box::pin(relay.answer_forwarded(Box::new(channel), &seat)).await;
                } else {
                    relay.attend(Box::new(channel), Ok(None), &mut seat, &caller).await;
                }
                seat
            });
        }
        // They take in what has arrived.
        while visits.join_next().await.is_some() {}
    }
}
