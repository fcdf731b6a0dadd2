//! Certificates for both ends.

use std::io;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream as ClientStream;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{DEFAULT_VERSIONS, ServerConfig};
use tokio_rustls::server::TlsStream as ServerStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::drive::net::crypto;
use crate::drive::net::trust::{self, Authorities, Check, certificates, invalid, private_key};

/// Mutual TLS: only peers with a certificate of the given authority can connect.
///
/// To decide which of them may access a scope, set [`Config::authorise`](crate::Config::authorise). It receives the
/// certificate of the peer.
#[derive(Clone)]
pub struct Tls {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
    name: ServerName<'static>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads certificates and key from PEM texts:
    ///
    /// * `authority`: the certificate of the authority;
    /// * `certificate`: the certificate of this peer, followed by any intermediate certificates;
    /// * `key`: the private key of this peer;
    /// * `name`: a DNS name that the certificates of all peers contain. It stands for the whole group and not for a
    ///   host, so that replicas can move.
    ///
    /// # Errors
    /// If a text holds no certificate or key, the key does not match the certificate, or `name` is not a valid DNS
    /// name.
    pub fn mutual(authority: &str, certificate: &str, key: &str, name: &str) -> io::Result<Self> {
        let roots = trust::roots(authority.as_bytes())?;
        let certificate = certificate.as_bytes();
        let key = key.as_bytes();
        let provider = crypto::provider();
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
        let server = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(invalid)?
            .with_client_cert_verifier(verifier.build().map_err(invalid)?)
            .with_single_cert(certificates(certificate)?, private_key(key)?)
            .map_err(invalid)?;

        let client = trust::client(Check::Full(Authorities::Given(roots)), DEFAULT_VERSIONS)?
            .with_client_auth_cert(certificates(certificate)?, private_key(key)?)
            .map_err(invalid)?;
        Ok(Self {
            acceptor: TlsAcceptor::from(Arc::new(server)),
            connector: TlsConnector::from(Arc::new(client)),
            name: ServerName::try_from(name.to_owned()).map_err(invalid)?,
        })
    }

    pub(super) async fn accept(&self, stream: TcpStream) -> io::Result<ServerStream<TcpStream>> {
        self.acceptor.accept(stream).await
    }

    pub(super) async fn connect(&self, stream: TcpStream) -> io::Result<ClientStream<TcpStream>> {
        self.connector.connect(self.name.clone(), stream).await
    }
}

/// The certificate of which the other end has proved to hold the key: the first of its chain.
pub(super) fn certificate_of(chain: Option<&[CertificateDer<'_>]>) -> Option<Vec<u8>> {
    chain?.first().map(|certificate| certificate.as_ref().to_vec())
}
