//! libpq's `sslmode=prefer`. `tokio-postgres` goes on without TLS only if the server offers none, and does not tell that it did.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::{MakeTlsConnect, TlsConnect};
use tokio_postgres::{Client, Config, Connection, Socket};

use super::explain;

/// Connects to one host. With `prefer`, it tries again without TLS if the handshake fails, or if the server takes no
/// TLS from this user. It warns once if `prefer` has led to a connection that is not encrypted.
pub(super) async fn connect<T: MakeTlsConnect<Socket> + Clone>(
    mut config: Config,
    tls: T,
) -> Result<(Client, Connection<Socket, T::Stream>), String> {
    let is_optional = config.get_ssl_mode() == SslMode::Prefer;
    let began = Arc::new(AtomicBool::new(false));
    let first = config.connect(Observed { tls: tls.clone(), began: Arc::clone(&began) }).await;
    let was_offered = began.load(Ordering::SeqCst);
    let error = match first {
        Ok(connected) if is_optional && !was_offered => {
            warn_once("the server offers no TLS");
            return Ok(connected);
        }
        Ok(connected) => return Ok(connected),
        Err(error) => error,
    };

    // TLS may be the cause if the error is not the server's and so has no code, as when the handshake fails, or if the
    // server's rules reject this kind of connection. A wrong password, or a connection that ends after the handshake,
    // is no reason to give up encryption.
    let may_be_tls =
        error.code().map_or(!error.is_closed(), |code| *code == SqlState::INVALID_AUTHORIZATION_SPECIFICATION);
    let why = explain(&error);
    if !(is_optional && was_offered && may_be_tls) {
        return Err(why);
    }

    config.ssl_mode(SslMode::Disable);
    let connected = config.connect(tls).await.map_err(|error| format!("{why}; without TLS: {}", explain(&error)))?;
    warn_once(&why);
    Ok(connected)
}

#[cfg(feature = "tracing")]
fn warn_once(why: &str) {
    static WARNED: std::sync::Once = std::sync::Once::new();
    WARNED.call_once(|| {
        tracing::warn!(why, "a connection to PostgreSQL is not encrypted: set `sslmode` to `verify-full`, or to `disable` if that is meant");
    });
}

#[cfg(not(feature = "tracing"))]
fn warn_once(_: &str) {}

/// A connector that notes when a handshake begins.
struct Observed<T> {
    tls: T,
    began: Arc<AtomicBool>,
}

impl<T: MakeTlsConnect<Socket>> MakeTlsConnect<Socket> for Observed<T> {
    type Stream = T::Stream;
    type TlsConnect = Observed<T::TlsConnect>;
    type Error = T::Error;

    fn make_tls_connect(&mut self, domain: &str) -> Result<Self::TlsConnect, T::Error> {
        Ok(Observed { tls: self.tls.make_tls_connect(domain)?, began: Arc::clone(&self.began) })
    }
}

impl<T: TlsConnect<Socket>> TlsConnect<Socket> for Observed<T> {
    type Stream = T::Stream;
    type Error = T::Error;
    type Future = T::Future;

    fn connect(self, stream: Socket) -> T::Future {
        self.began.store(true, Ordering::SeqCst);
        self.tls.connect(stream)
    }
}
