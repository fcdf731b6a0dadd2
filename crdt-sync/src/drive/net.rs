//! Links between nodes.

pub(crate) mod backoff;
pub mod blocking;
#[cfg(any(feature = "websocket", feature = "engine"))]
pub(crate) mod buffers;
#[cfg(any(feature = "tls", feature = "sequencer-etcd", feature = "sequencer-postgres-tls"))]
pub(crate) mod crypto;
pub mod hint;
#[cfg(any(feature = "relay", feature = "sequencer-etcd"))]
pub(crate) mod http;
#[cfg(feature = "tcp")]
pub(crate) mod link;
#[cfg(feature = "sequencer-postgres")]
pub(crate) mod postgres;
mod stream;
#[cfg(feature = "foca")]
mod swim;
#[cfg(feature = "tcp")]
pub mod tcp;
#[cfg(any(feature = "tls", feature = "sequencer-etcd", feature = "sequencer-postgres-tls"))]
pub(crate) mod trust;
#[cfg(feature = "websocket")]
pub mod websocket;
#[cfg(feature = "tcp")]
pub(crate) mod woken;

use std::time::Duration;

/// The timeout for the first frame on a new connection.
pub(crate) const GREETING_WITHIN: Duration = Duration::from_secs(10);

/// How long to wait for a peer to read why its link is closed.
pub(crate) const FAREWELL_WITHIN: Duration = Duration::from_secs(2);

/// The timeout for sending one frame to a peer.
pub(crate) const WRITE_WITHIN: Duration = Duration::from_secs(30);

/// Gives a write [`WRITE_WITHIN`]. Nearly all are done at once, and those get no timer.
#[cfg(feature = "tcp")]
async fn in_time<F: Future + Unpin>(mut write: F) -> Result<F::Output, tokio::time::error::Elapsed> {
    match futures_util::future::poll_immediate(&mut write).await {
        Some(done) => Ok(done),
        None => Box::pin(tokio::time::timeout(WRITE_WITHIN, write)).await,
    }
}

/// Tells how a link ended, to whoever listens.
#[cfg(feature = "tcp")]
fn trace_link(address: &impl std::fmt::Display, ended: &std::io::Result<()>) {
    #[cfg(feature = "tracing")]
    match ended {
        Ok(()) => tracing::debug!(%address, "link ended"),
        Err(error) => tracing::debug!(%address, %error, "link failed"),
    }
    #[cfg(not(feature = "tracing"))]
    let _ = (address, ended);
}
