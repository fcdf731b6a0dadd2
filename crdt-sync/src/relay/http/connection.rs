//! A connection speaks HTTP until it asks for a WebSocket. That may be after other requests, as proxies reuse connections.

use std::future::{pending, ready};
use std::io;
use std::net::IpAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use axum::response::{IntoResponse as _, Response};
use futures_util::FutureExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, header};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncWriteExt as _, copy, sink};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

use super::Api;
use super::head::{HEAD_BYTES_MAX, Head, REFUSAL};
use super::stream::{Impatient, Rewound, Socket};
use crate::drive::net::websocket::{INVALID_HANDSHAKE, status_of_invalid_handshake};
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;

/// As in the handshake of a WebSocket.
const HEADERS_MAX: usize = 124;

impl Api {
    /// Answers requests. If one asks for a WebSocket, returns the stream as it was before that request.
    pub(crate) async fn serve_http<T: Socket>(
        self: &Arc<Self>,
        mut stream: T,
        permit: &Arc<ConnectionPermit>,
        peer: IpAddr,
    ) -> io::Result<Option<Rewound<T>>> {
        // In a box, so that a WebSocket does not keep its memory.
        let unread = self.until_upgrade(&mut stream, permit, peer).boxed().await?;
        Ok(unread.map(|unread| Rewound::new(unread, stream)))
    }

    /// Serves HTTP/1 on `stream` until a request asks for a WebSocket, or the connection ends.
    ///
    /// On an upgrade, it returns the bytes of that request and all that was read after it, so that the WebSocket
    /// library can read the handshake itself. Otherwise it returns `None`.
    async fn until_upgrade(
        self: &Arc<Self>,
        stream: &mut dyn Socket,
        permit: &Arc<ConnectionPermit>,
        peer: IpAddr,
    ) -> io::Result<Option<Vec<u8>>> {
        let (upgrade, mut upgrades) = mpsc::channel(1);
        let idle = self.settings.borrow().config.api.as_ref().map(|api| Duration::from_secs(api.idle_seconds.into()));
        let has_asked = AtomicBool::new(false);

        // `head` counts the memory of each request's line and headers while they arrive.
        let head = &Head::new(self.documents.budget.buffers().empty());

        // The first request must come soon. Later ones may wait for `idle`.
        let mut stays_silent = pin!(async {
            sleep(GREETING_WITHIN).await;
            if has_asked.load(Ordering::Relaxed) {
                pending().await
            }
        });

        let service = service_fn(|request: Request<Incoming>| {
            has_asked.store(true, Ordering::Relaxed);
            head.has_arrived();
            if request.headers().get(header::UPGRADE).is_some_and(|to| to.as_bytes().eq_ignore_ascii_case(b"websocket"))
            {
                if let Some(refusal) = refusal_of_handshake(&request) {
                    head.expect_next();
                    return ready(Ok(refusal)).boxed();
                }

                // Pass the request to the loop below, and never answer it here.
                let _ = upgrade.try_send(head_of(&request));
                return pending().boxed();
            }

            let start = Instant::now();
            let answered = move |_: &_| {
                head.expect_next();
                crate::relay::base::metrics::record_request(start.elapsed());
            };
            self.respond(request, permit, peer).inspect(answered).map(Ok::<_, !>).boxed()
        });

        let mut connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(idle.unwrap_or(GREETING_WITHIN))
            .max_buf_size(HEAD_BYTES_MAX)
            .max_headers(HEADERS_MAX)
            .serve_connection(TokioIo::new(Impatient::new(stream, head)), service);

        // A shutdown lets the running request finish, and then ends the connection.
        let mut closing = self.closing.clone();
        let mut is_closing = false;
        let ended = loop {
            tokio::select! {
                ended = &mut connection => break ended,
                Some(head) = upgrades.recv() => return Ok(Some([&head[..], &connection.into_parts().read_buf].concat())),
                () = &mut stays_silent => return Err(io::ErrorKind::TimedOut.into()),
                () = permit.evicted() => {
                    count_refused(CloseReason::SILENT.why);
                    return Ok(None);
                }
                () = closing.wait_for(|closing| *closing).map(drop), if !is_closing => is_closing = true,
            }
            Pin::new(&mut connection).graceful_shutdown();
        };

        // Drain the socket for a moment, without counting that as a head. A client that still sends a refused body
        // would lose the answer if the socket were closed at once.
        let mut stream = connection.into_parts().io.into_inner();
        head.has_arrived();
        let linger = async {
            if head.is_refused() {
                let _ = stream.write_all(REFUSAL).await;
            }
            let _ = stream.shutdown().await;
            copy(&mut stream, &mut sink()).await
        };

        if !is_closing {
            let _ = timeout(FAREWELL_WITHIN, linger).await;
        }
        ended.map(|()| None).map_err(io::Error::other)
    }
}

/// Returns the answer that RFC 6455 asks for if a handshake is invalid. The library for WebSockets would only close the socket.
fn refusal_of_handshake(request: &Request<Incoming>) -> Option<Response> {
    let error = create_response_with_body(request, || ()).err()?;
    let headers = [(header::SEC_WEBSOCKET_VERSION, "13"), (header::CONNECTION, "close")];
    Some((status_of_invalid_handshake(&error), headers, INVALID_HANDSHAKE).into_response())
}

/// Encodes the head of a parsed request again, as it came over the wire.
fn head_of(request: &Request<Incoming>) -> Vec<u8> {
    let mut head = format!("{} {} {:?}\r\n", request.method(), request.uri(), request.version()).into_bytes();
    for (name, value) in request.headers() {
        head.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    head.extend(b"\r\n");
    head
}
