//! The end of a shared socket that accepts channels. Only a relay has one.

#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};

use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::Role;

use super::packet::OPEN;
use super::{Channel, Label, Mux, Switch};
use crate::drive::net::buffers::Buffers;

/// Whether the first message of a socket makes it a shared one.
pub(crate) fn opens_channel(message: &Message) -> bool {
    matches!(message, Message::Binary(bytes) if bytes.first() == Some(&OPEN))
}

impl Mux {
    /// Makes the end that accepts channels. Their incoming messages count in `buffers`.
    pub(crate) fn server(buffers: Buffers) -> Arc<Self> {
        Arc::new(Self { switch: Mutex::new(Switch::new(Role::Server, buffers)), ..Self::default() })
    }

    /// The next channel that the client opens.
    pub(crate) async fn accept(self: &Arc<Self>) -> (Channel, Label) {
        self.until(&self.acceptor, Switch::has_unaccepted).await;
        let (number, label) = self.update(|switch| switch.unaccepted.pop_front()).expect("only one task accepts");
        (Channel::new(self, number), label)
    }
}
