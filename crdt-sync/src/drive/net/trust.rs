//! Whom TLS trusts. Each client of this crate gets its settings from [`client`].

pub(super) mod certificate;
mod verifier;

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use tokio_rustls::rustls::client::WantsClientCert;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, ConfigBuilder, RootCertStore, SupportedProtocolVersion};

use self::verifier::Verifier;

/// Who may have signed a server's certificate. A self-signed certificate is its own authority.
#[derive(Clone, Debug)]
#[allow(dead_code, reason = "each feature uses only some")]
pub(crate) enum Authorities {
    System,
    Given(Arc<RootCertStore>),
    /// A PEM file. It is read for each connection, so it can be replaced.
    File(PathBuf),
}

impl Authorities {
    /// Loads the certificates. Fails if there is none.
    pub(crate) fn roots(&self) -> io::Result<Arc<RootCertStore>> {
        match self {
            Self::System => system_roots(),
            Self::Given(roots) => Ok(Arc::clone(roots)),
            Self::File(file) => roots(&std::fs::read(file)?),
        }
    }
}

/// What a client demands of a server's certificate.
#[derive(Debug)]
#[allow(dead_code, reason = "only the `sslmode` of PostgreSQL asks for less than the full check")]
pub(crate) enum Check {
    /// One of the authorities has signed it, and it names the host.
    Full(Authorities),
    /// It may name another host, unless the authorities are those of the system.
    Chain(Authorities),
    /// The server only has to own its key.
    KeyOnly,
}

/// Begins the settings of a TLS client that speaks these `versions`. The caller adds the client's own certificate, or none.
pub(crate) fn client(
    check: Check,
    versions: &[&'static SupportedProtocolVersion],
) -> io::Result<ConfigBuilder<ClientConfig, WantsClientCert>> {
    let provider = super::crypto::provider();
    let verifier = Verifier { check, algorithms: provider.signature_verification_algorithms };
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(versions).map_err(invalid)?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)))
}

pub(crate) fn roots(pem: &[u8]) -> io::Result<Arc<RootCertStore>> {
    let mut roots = RootCertStore::empty();
    certificates(pem)?.into_iter().try_for_each(|root| roots.add(root)).map_err(invalid)?;
    Ok(Arc::new(roots))
}

/// The authorities of the system. They are kept once they were found, as a program may have thousands of links.
fn system_roots() -> io::Result<Arc<RootCertStore>> {
    static FOUND: OnceLock<Arc<RootCertStore>> = OnceLock::new();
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

#[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "a client of etcd has no certificate"))]
pub(crate) fn private_key(pem: &[u8]) -> io::Result<PrivateKeyDer<'static>> {
    PrivateKeyDer::from_pem_slice(pem).map_err(|_| invalid("there is no unencrypted private key in the PEM text"))
}

pub(crate) fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, error)
}
