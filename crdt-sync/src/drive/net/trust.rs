//! What all users of rustls need: certificates from PEM, and the authorities to trust.

use std::io;
use std::sync::Arc;

use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// Builds the settings of a TLS client that trusts `roots`. Its optional identity is a chain of certificates and their
/// key, in PEM.
#[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "PostgreSQL has settings of its own"))]
pub(crate) fn client(roots: Arc<RootCertStore>, identity: Option<(&[u8], &[u8])>) -> io::Result<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(super::crypto::provider());
    let builder = builder.with_safe_default_protocol_versions().map_err(invalid)?.with_root_certificates(roots);
    match identity {
        Some((chain, key)) => builder.with_client_auth_cert(certificates(chain)?, private_key(key)?).map_err(invalid),
        None => Ok(builder.with_no_client_auth()),
    }
}

pub(crate) fn roots(pem: &[u8]) -> io::Result<Arc<RootCertStore>> {
    let mut roots = RootCertStore::empty();
    certificates(pem)?.into_iter().try_for_each(|root| roots.add(root)).map_err(invalid)?;
    Ok(Arc::new(roots))
}

/// The authorities of the system. They are kept once they were found, as a program may have thousands of links.
#[cfg(any(feature = "websocket", feature = "sequencer-postgres-tls"))]
pub(crate) fn system_roots() -> io::Result<Arc<RootCertStore>> {
    static FOUND: std::sync::OnceLock<Arc<RootCertStore>> = std::sync::OnceLock::new();
    if let Some(roots) = FOUND.get() {
        return Ok(Arc::clone(roots));
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if roots.is_empty() {
        return Err(invalid("the system trusts no authority: install the package ca-certificates"));
    }
    Ok(Arc::clone(FOUND.get_or_init(|| Arc::new(roots))))
}

pub(crate) fn certificates(pem: &[u8]) -> io::Result<Vec<CertificateDer<'static>>> {
    let found: Vec<_> = CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>().map_err(invalid)?;
    if found.is_empty() { Err(invalid("there is no certificate in the PEM text")) } else { Ok(found) }
}

pub(super) fn private_key(pem: &[u8]) -> io::Result<PrivateKeyDer<'static>> {
    PrivateKeyDer::from_pem_slice(pem).map_err(|_| invalid("there is no unencrypted private key in the PEM text"))
}

pub(crate) fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, error)
}
