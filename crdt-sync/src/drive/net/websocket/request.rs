//! The HTTP API of a relay, with the address, the certificates and the token of its socket.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::time::Duration;

use hyper::body::Body as _;
use hyper::{Request, Uri, header};
use hyper_util::rt::TokioIo;
use tokio::time::timeout;

use super::{Endpoint, Greeting as _};
use crate::drive::net::tcp::Service;

const WITHIN: Duration = Duration::from_mins(1);
const ANSWER_BYTES_MAX: usize = 1 << 30;

impl Endpoint {
    /// Returns the status and the body of the answer.
    pub(crate) async fn request(&self, method: &str, path: &str, json: String) -> io::Result<(u16, Vec<u8>)> {
        timeout(WITHIN, self.exchange(method, path, json)).await?.map_err(io::Error::other)
    }

    /// Makes one HTTP request on a new connection, and returns the status and the body. `path` is appended to that of
    /// the endpoint's URL.
    async fn exchange(
        &self,
        method: &str,
        path: &str,
        json: String,
    ) -> Result<(u16, Vec<u8>), Box<dyn std::error::Error + Send + Sync>> {
        let url: Uri = self.route.url.parse()?;
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", url.path().trim_end_matches('/')))
            .header(header::HOST, url.authority().map_or("", |host| host.as_str()))
            // With the first type, the bytes of a version come with a checksum.
            .header(header::ACCEPT, "application/vnd.crdt.checked, */*")
            .header(header::CONTENT_TYPE, "application/json");
        if let Some(get) = self.token_source() {
            request = request.header(header::AUTHORIZATION, format!("Bearer {}", get().await?));
        }

        let (mut sender, connection) =
            hyper::client::conn::http1::handshake(TokioIo::new(self.route.line(&url).await?)).await?;

        // hyper does the I/O in this future. Its task ends when the guard is dropped.
        let _connection = Service::spawn(async { drop(connection.await) });
        let mut answer = sender.send_request(request.body(json)?).await?;
        let mut body = Vec::new();
        while let Some(frame) = poll_fn(|context| Pin::new(answer.body_mut()).poll_frame(context)).await {
            body.extend_from_slice(&frame?.into_data().unwrap_or_default());
            if body.len() > ANSWER_BYTES_MAX {
                return Err("the answer has more than 1 GiB".into());
            }
        }
        Ok((answer.status().as_u16(), body))
    }
}
