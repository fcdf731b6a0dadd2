//! The HTTP client for the servers of the application: the access hook, and the receiver of webhooks.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio_rustls::rustls;
use ureq::http::{Response, Uri};
use ureq::tls::{Certificate, PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::{Body, Error, Proxy};

use crate::drive::net::crypto;
use crate::drive::net::websocket::origin::is_on_this_computer;
use crate::relay::config::RelayConfigError;

/// A blocking HTTP client for one server. Without an authority of its own, it trusts those of the system and the
/// built-in public ones. `SSL_CERT_FILE` replaces the former, and a container may have none.
#[derive(Clone)]
pub(crate) struct Agent {
    /// One for each set of authorities, as ureq can't join them.
    clients: Arc<[ureq::Agent]>,
    /// The index of the one that has last accepted the server.
    preferred: Arc<AtomicUsize>,
}

/// A request that is being built.
pub(crate) struct Post<'a> {
    agent: &'a Agent,
    url: &'a str,
    headers: Vec<(&'static str, String)>,
}

impl Agent {
    /// Creates a client for `url`, whose requests time out after `within` and follow no redirect. It trusts only the
    /// certificates in the file `authority`, if one is given. Fails if that file can't be used.
    pub(crate) fn new(url: &str, authority: Option<&Path>, within: Duration) -> Result<Self, RelayConfigError> {
        let uri = url.parse::<Uri>().unwrap_or_default();
        let is_encrypted = uri.scheme_str() == Some("https");
        let roots = match authority {
            Some(path) => vec![read_authority(path).map_err(|error| RelayConfigError::File(path.to_owned(), error))?],
            None => is_encrypted.then(system_roots).into_iter().flatten().chain([RootCerts::WebPki]).collect(),
        };

        // Use no proxy for a URL on this computer, as `localhost` would then mean the proxy's computer.
        let proxy = Proxy::try_from_env().filter(|proxy| !is_on_this_computer(url) && !proxy.is_no_proxy(&uri));
        let proxy = if is_encrypted { proxy } else { proxy.and_then(|_| proxy_for_plain_http()) };
        let agent = |roots| {
            let tls = TlsConfig::builder().unversioned_rustls_crypto_provider(crypto::provider()).root_certs(roots);
            ureq::Agent::config_builder()
                .tls_config(tls.build())
                .proxy(proxy.clone())
                .timeout_global(Some(within))
                .http_status_as_error(false)
                .max_redirects(0)
                .build()
                .new_agent()
        };
        Ok(Self { clients: roots.into_iter().map(agent).collect(), preferred: Arc::default() })
    }

    /// Begins a POST request to `url`.
    pub(crate) fn post<'a>(&'a self, url: &'a str) -> Post<'a> {
        Post { agent: self, url, headers: Vec::new() }
    }
}

impl Post<'_> {
    pub(crate) fn content_type(self, kind: &str) -> Self {
        self.header("content-type", kind)
    }

    pub(crate) fn header(mut self, name: &'static str, value: impl ToString) -> Self {
        self.headers.push((name, value.to_string()));
        self
    }

    /// Sends the request and blocks until the answer begins. Any HTTP status is a success here.
    ///
    /// If the server's certificate is not trusted, it tries the other set of authorities, and prefers that from then
    /// on.
    pub(crate) fn send(self, body: &[u8]) -> Result<Response<Body>, Error> {
        let Agent { clients, preferred } = self.agent;
        let send = |at: usize| {
            let request = clients[at].post(self.url);
            self.headers.iter().fold(request, |request, (name, value)| request.header(*name, value)).send(body)
        };
        let at = preferred.load(Ordering::Relaxed);
        match send(at) {
            // The handshake has failed, so the server has seen nothing of the request.
            Err(error) if clients.len() == 2 && is_untrusted(&error) => {
                send(1 - at).inspect(|_| preferred.store(1 - at, Ordering::Relaxed))
            }
            outcome => outcome,
        }
    }
}

/// Returns true if the error says that the server's certificate was rejected. ureq reports that in two forms.
fn is_untrusted(error: &Error) -> bool {
    let cause = match error {
        Error::Rustls(cause) => Some(cause),
        Error::Io(error) => error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>()),
        _ => None,
    };
    matches!(cause, Some(rustls::Error::InvalidCertificate(_)))
}

/// Finds the proxy that the environment sets for unencrypted HTTP. ureq would also take `HTTPS_PROXY`, and so show the
/// tokens of clients to a proxy that was meant only for encrypted traffic.
fn proxy_for_plain_http() -> Option<Proxy> {
    let names = ["ALL_PROXY", "all_proxy", "HTTP_PROXY", "http_proxy"];
    names.into_iter().find_map(|name| Proxy::new(&std::env::var(name).ok()?).ok())
}

/// Loads the certificate authorities of the system, or returns `None` if it has none.
fn system_roots() -> Option<RootCerts> {
    let found = rustls_native_certs::load_native_certs().certs;
    let certificates = Vec::from_iter(found.iter().map(|der| Certificate::from_der(der).to_owned()));
    (!certificates.is_empty()).then(|| RootCerts::Specific(Arc::new(certificates)))
}

/// Reads the trusted certificates from a PEM file. Fails if it has none, or anything else, such as a key.
fn read_authority(path: &Path) -> io::Result<RootCerts> {
    let invalid = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
    let mut certificates = Vec::new();
    for item in parse_pem(&std::fs::read(path)?) {
        match item.map_err(|error| invalid(error.to_string()))? {
            PemItem::Certificate(certificate) => certificates.push(certificate),
            _ => return Err(invalid("the file must contain only certificates".to_owned())),
        }
    }
    if certificates.is_empty() {
        return Err(invalid("the file has no certificate".to_owned()));
    }
    Ok(RootCerts::Specific(Arc::new(certificates)))
}
