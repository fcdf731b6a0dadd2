//! How a client and a server of NATS prove who they are.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_nats::{ConnectOptions, ServerAddr};
use tokio_rustls::rustls::client::{ResolvesClientCert, Resumption};
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::{DEFAULT_VERSIONS, SignatureScheme};

use super::{Denials, Nats};
use crate::drive::engine::EngineError;
use crate::drive::net::crypto;
use crate::drive::net::trust::{self, Authorities, Check};

impl Nats {
    /// Logs in with a `.creds` file, or with a file that holds only the seed of an nkey. The file is read now.
    ///
    /// # Errors
    /// If the file is neither, or the engine was made [`with_client`](Self::with_client).
    pub fn credentials(self, file: impl AsRef<Path>) -> Result<Self, EngineError> {
        let file = file.as_ref();
        let text = String::from_utf8_lossy(&read(file)?).trim().to_owned();
        let options = ConnectOptions::clone(&self.options);
        if nkeys::KeyPair::from_seed(&text).is_ok() {
            return self.with_options(options.nkey(text));
        }
        // The library needs the last line end, which stores of secrets tend to drop.
        let options = options.credentials(&(text + "\n"));
        self.with_options(options.map_err(|_| unfit(file, "neither a .creds file nor the seed of an nkey"))?)
    }

    /// Insists on TLS, and trusts the certificates in this PEM file instead of the authorities of the system.
    ///
    /// # Errors
    /// If the file has no certificate, or the engine was made [`with_client`](Self::with_client).
    pub fn authority(self, file: impl AsRef<Path>) -> Result<Self, EngineError> {
        let file = file.as_ref();
        trust::roots(&read(file)?).map_err(|error| unfit(file, error))?;
        let options = ConnectOptions::clone(&self.options);
        Self { authorities: Authorities::File(file.to_owned()), ..self }.with_options(options)
    }

    /// Insists on TLS, and shows this certificate. Both are PEM files, which are read again for each connection.
    ///
    /// # Errors
    /// If they are not a certificate and its key, or the engine was made [`with_client`](Self::with_client).
    pub fn certificate(self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> Result<Self, EngineError> {
        let identity = Identity { certificate: certificate.as_ref().to_owned(), key: key.as_ref().to_owned() };
        identity.load()?;
        let options = ConnectOptions::clone(&self.options);
        Self { identity: Some(Arc::new(identity)), ..self }.with_options(options)
    }

    /// Adds the settings for TLS to `options`. Any server may ask for it, whatever its address says.
    pub(super) fn with_tls(&self, options: ConnectOptions) -> Result<ConnectOptions, EngineError> {
        let builder =
            trust::client(Check::Full(self.authorities.clone()), DEFAULT_VERSIONS).map_err(EngineError::new)?;
        let mut config = match self.identity.clone() {
            Some(identity) => builder.with_client_cert_resolver(identity),
            None => builder.with_no_client_auth(),
        };

        // A resumed session would skip the files, which may have been replaced.
        config.resumption = Resumption::disabled();
        let options = options.tls_client_config(config);

        let insists = matches!(self.authorities, Authorities::File(_))
            || self.identity.is_some()
            || self.servers.iter().any(ServerAddr::tls_required);
        Ok(if insists { options.require_tls(true) } else { options.tls_optional() })
    }

    /// Other options need another connection than that of earlier clones.
    fn with_options(self, options: ConnectOptions) -> Result<Self, EngineError> {
        if self.servers.is_empty() {
            return Err(EngineError::new("a client that is connected already keeps its own credentials"));
        }
        Ok(Self { options: Arc::new(options), client: Arc::default(), denials: Denials::default(), ..self })
    }
}

/// The PEM files with the client's certificate and its key.
#[derive(Debug)]
pub(super) struct Identity {
    certificate: PathBuf,
    key: PathBuf,
}

impl Identity {
    fn load(&self) -> Result<CertifiedKey, EngineError> {
        let failed =
            |why: &dyn Display| unfit(&self.certificate, format_args!("with the key {}: {why}", self.key.display()));
        let chain = trust::certificates(&read(&self.certificate)?).map_err(|error| failed(&error))?;
        let key = trust::private_key(&read(&self.key)?).map_err(|error| failed(&error))?;
        CertifiedKey::from_der(chain, key, &crypto::provider()).map_err(|error| failed(&error))
    }
}

impl ResolvesClientCert for Identity {
    /// While the files are unusable, the server refuses the client, which tries again.
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.load().ok().map(Arc::new)
    }

    fn has_certs(&self) -> bool {
        true
    }
}

pub(super) fn of_address(server: Option<&ServerAddr>) -> ConnectOptions {
    let plain = |text| percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned();
    match server.map(|server| (server.username(), server.password())) {
        Some((Some(user), Some(password))) => ConnectOptions::with_user_and_password(plain(user), plain(password)),
        Some((Some(token), None)) => ConnectOptions::with_token(plain(token)),
        _ => ConnectOptions::new(),
    }
}

fn read(file: &Path) -> Result<Vec<u8>, EngineError> {
    std::fs::read(file).map_err(|error| unfit(file, error))
}

fn unfit(file: &Path, why: impl Display) -> EngineError {
    EngineError::new(format_args!("{}: {why}", file.display()))
}
