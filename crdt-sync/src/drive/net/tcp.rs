//! TCP links on tokio, with TLS if the feature `tls` is on.
//!
//! [`listen`] and [`connect`] link peers with known addresses. With the feature `foca`, `join` lets peers find each
//! other. For any other stream, such as a Unix socket, see [`Node::link`].

#[cfg(feature = "foca")]
mod members;
#[cfg(feature = "tls")]
mod tls;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

#[cfg(feature = "foca")]
pub use members::{Member, MemberEvent, MemberEvents, Members, Membership, join};
#[cfg(feature = "tls")]
pub use tls::Tls;

use super::backoff::Backoff;
use super::link::frames;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::refusal::refusal_of_stream;
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::{Limits, PeerId};

/// How a link is encrypted and authenticated.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Security {
    /// Not at all: anybody who can reach the port can connect. Use it on one computer or in a trusted network.
    #[default]
    Plain,
    /// Mutual TLS: both ends need a certificate of the same authority.
    #[cfg(feature = "tls")]
    Tls(Tls),
}

/// A listener or a connection that runs in the background. When this is dropped, it ends and its links are closed.
#[derive(Debug)]
#[must_use = "the service ends when this is dropped"]
pub struct Service {
    task: JoinHandle<()>,
}

impl Service {
    pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> Self {
        Self { task: tokio::spawn(task) }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Accepts connections from peers until the returned service is dropped.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn listen<S: Data>(node: &Node<S>, listener: TcpListener, security: Security) -> Service {
    keep_listening(node.core.driver(), listener, security)
}

/// Spawns the task that accepts connections and runs a link on each. It is the part of `listen` that is not generic.
fn keep_listening(core: Arc<Driver>, listener: TcpListener, security: Security) -> Service {
    Service::spawn(accept(listener, sockets_max(&core.limits), move |stream| {
        let core = Arc::clone(&core);
        let security = security.clone();
        async move { serve(&core, stream, &security, Side::Server, |_, _| ()).await }
    }))
}

/// Connects to a peer, and reconnects with exponential backoff whenever the link ends, until the returned service is
/// dropped.
///
/// The waits grow from 0.1 to 5 seconds. After a refusal by either side, they are longer: up to 15 minutes.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn connect<S: Data>(node: &Node<S>, address: impl Into<String>, security: Security) -> Service {
    keep_connected(node.core.driver(), address.into(), security)
}

fn keep_connected(core: Arc<Driver>, address: String, security: Security) -> Service {
    Service::spawn(async move {
        let mut backoff = Backoff::new();
        while !core.is_closed() {
            backoff.begin();
            let ended = match TcpStream::connect(&address).await {
                Ok(stream) => serve(&core, stream, &security, Side::Client, |_, _| ()).await,
                Err(error) => Err(error),
            };
            super::trace_link(&address, &ended);
            core.set_refusal(refusal_of_stream(&ended));
            pause(&core, backoff.ended(&ended)).await;
        }
    })
}

/// Waits before the next attempt, unless nothing more comes of the node.
pub(crate) async fn pause(core: &Driver, wait: Duration) {
    let _ = timeout(wait, core.has_ended.when(|has_ended| has_ended.then_some(()))).await;
}

/// As many sockets as may be links, and as many again that have not said who they are: strangers that say nothing take
/// the place of nobody who has a link.
pub(crate) fn sockets_max(limits: &Limits) -> usize {
    limits.links_max.saturating_mul(2)
}

/// Hands each connection to a task of its own. One above `most` is closed before anything is read of it.
pub(crate) async fn accept<F>(listener: TcpListener, most: usize, serve: impl Fn(TcpStream) -> F)
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let mut links = JoinSet::new();
    loop {
        let accepted = listener.accept().await;
        while links.try_join_next().is_some() {}
        match accepted {
            Ok((stream, from)) if links.len() < most => {
                let link = serve(stream);
                links.spawn(async move { super::trace_link(&from, &link.await) });
            }
            Ok((stream, _)) => drop(stream),
            // Out of sockets, mostly. Those that are open go on, and some will end.
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
}

#[derive(Clone, Copy)]
enum Side {
    Server,
    Client,
}

/// Does the TLS handshake if there is one, and runs a link on the stream until it ends. `up` is called before the first
/// frame.
async fn serve(
    core: &Arc<Driver>,
    stream: TcpStream,
    security: &Security,
    #[cfg_attr(not(feature = "tls"), allow(unused_variables, reason = "only TLS tells the sides apart"))] side: Side,
    up: impl FnOnce(&mut AnyReplica, PeerId) + Send + 'static,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    match security {
        Security::Plain => frames(core, stream, None, up).await,
        #[cfg(feature = "tls")]
        Security::Tls(tls) => match side {
            Side::Server => {
                let stream = timeout(super::GREETING_WITHIN, tls.accept(stream)).await??;
                let certificate = tls::certificate_of(stream.get_ref().1.peer_certificates());
                frames(core, stream, certificate, up).await
            }
            Side::Client => {
                let stream = timeout(super::GREETING_WITHIN, tls.connect(stream)).await??;
                let certificate = tls::certificate_of(stream.get_ref().1.peer_certificates());
                frames(core, stream, certificate, up).await
            }
        },
    }
}
