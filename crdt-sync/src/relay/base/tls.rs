//! The relay's own certificate, and the authorities that it trusts.

use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

use crate::drive::net::crypto;
use crate::drive::net::trust::{Authorities, certificates, invalid, private_key};

/// Builds the TLS acceptor of a relay from a certificate chain and a key in PEM. It asks clients for no certificate, as
/// browsers have none.
pub(crate) fn acceptor(certificate: &str, key: &str) -> io::Result<TlsAcceptor> {
    let key = private_key(key.as_bytes())?;
    let config = ServerConfig::builder_with_provider(crypto::provider())
        .with_safe_default_protocol_versions()
        .map_err(invalid)?
        .with_no_client_auth()
        .with_single_cert(certificates(certificate.as_bytes())?, key)
        .map_err(invalid)?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}

impl Authorities {
    /// The certificates in this file, or else the authorities of the system.
    pub(crate) fn of(file: Option<&Path>) -> Self {
        file.map_or(Self::System, |file| Self::File(file.to_owned()))
    }
}
