//! Counts the request lines and headers of a connection in the relay's memory account, as they arrive. A body has a
//! reservation of its own.

use std::io;

use crate::drive::core::watch::Watch;
use crate::drive::net::buffers::Buffered;

/// As in the handshake of a WebSocket.
pub(super) const HEAD_BYTES_MAX: usize = 64 << 10;
/// The raw answer to a head for which there is no memory.
pub(super) const REFUSAL: &[u8] =
    b"HTTP/1.1 503 Service Unavailable\r\nretry-after: 1\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";

/// The memory of the request head that a connection is reading.
pub(super) struct Head(Watch<State>);

struct State {
    /// The connection's buffer keeps the size of the longest head.
    buffer: Buffered,
    /// The bytes of the present head so far. `None` while a request is being answered.
    bytes: Option<usize>,
    is_refused: bool,
}

impl Head {
    pub(super) fn new(buffer: Buffered) -> Self {
        Self(Watch::new(State { buffer, bytes: Some(0), is_refused: false }))
    }

    /// Counts `more` bytes that were read from the socket, if they belong to a head. Fails if there is no memory for
    /// them.
    pub(super) fn count(&self, more: usize) -> io::Result<()> {
        self.0.update(|State { buffer, bytes, is_refused }| {
            let Some(bytes) = bytes else { return Ok(()) };
            *bytes = HEAD_BYTES_MAX.min(*bytes + more);
            let counted = buffer.resize(buffer.bytes().max(*bytes));
            *is_refused = counted.is_err();
            counted.map_err(|reason| io::Error::new(io::ErrorKind::OutOfMemory, reason))
        })
    }

    /// Stops counting, as the head is complete and further bytes belong to the body.
    pub(super) fn has_arrived(&self) {
        self.0.update(|state| state.bytes = None);
    }

    /// Starts to count the head of the next request.
    pub(super) fn expect_next(&self) {
        self.0.update(|state| state.bytes = Some(0));
    }

    /// Returns true if a head has found no memory, so that the client is to get [`REFUSAL`].
    pub(super) fn is_refused(&self) -> bool {
        self.0.read(|state| state.is_refused)
    }
}
