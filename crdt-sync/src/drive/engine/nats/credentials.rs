//! How a client and a server of NATS prove who they are.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use async_nats::{ConnectOptions, ServerAddr};
use tokio_rustls::rustls::RootCertStore;

use super::{Denials, Nats};
use crate::drive::engine::EngineError;
use crate::drive::net::trust;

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
        let options = ConnectOptions::clone(&self.options).require_tls(true);
        self.with_options(options.add_root_certificates(file.to_owned()))
    }

    /// Insists on TLS, and shows this certificate. Both are PEM files, which are read again for each connection.
    ///
    /// # Errors
    /// If they are not a certificate and its key, or the engine was made [`with_client`](Self::with_client).
    pub fn certificate(self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> Result<Self, EngineError> {
        let certificate = certificate.as_ref();
        let key = key.as_ref();
        let tried = trust::client(Arc::new(RootCertStore::empty()), Some((&read(certificate)?, &read(key)?)));
        tried.map_err(|error| unfit(certificate, format_args!("with the key {}: {error}", key.display())))?;
        let options = ConnectOptions::clone(&self.options).require_tls(true);
        self.with_options(options.add_client_certificate(certificate.to_owned(), key.to_owned()))
    }

    /// Other options need another connection than that of earlier clones.
    fn with_options(self, options: ConnectOptions) -> Result<Self, EngineError> {
        if self.servers.is_empty() {
            return Err(EngineError::new("a client that is connected already keeps its own credentials"));
        }
        Ok(Self { options: Arc::new(options), client: Arc::default(), denials: Denials::default(), ..self })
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
