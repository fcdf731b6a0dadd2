//! The table `[engine]`. A build without the feature `engine-nats` refuses it.

use std::fmt;
use std::path::PathBuf;

use serde::Deserialize;

use super::RelayConfigError;
#[cfg(feature = "engine-nats")]
use crate::drive::engine::{EngineError, Nats};

/// A message system through which any number of relays share their documents. It needs the feature `engine-nats`.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayEngine {
    /// The addresses of NATS servers with JetStream, separated by commas, such as `nats://user:password@nats.internal:4222`.
    pub nats: String,
    /// How many servers of a NATS cluster keep the log of a document, from 1 to 5. Default: 1.
    pub copies: Option<u8>,
    /// The JetStream domain, such as that of the hub behind a leaf node.
    pub domain: Option<String>,
    /// The limit of each new stream, at least 65,536. NATS reserves that much for each document. Default: none.
    pub max_bytes: Option<u64>,
    /// How much a log grows before a snapshot replaces it. Default: 4 MiB, or a quarter of `max_bytes` if that is less.
    pub snapshot_after_bytes: Option<u64>,
    /// A `.creds` file, or a file with the seed of an nkey.
    pub credentials: Option<PathBuf>,
    /// A PEM file with the authority of the servers. Default: the authorities of the system.
    pub authority: Option<PathBuf>,
    /// A PEM file with the certificate that the relay shows to NATS.
    pub certificate: Option<PathBuf>,
    /// A PEM file with the key of that certificate.
    pub key: Option<PathBuf>,
}

impl RelayEngine {
    pub(crate) fn files(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        [&mut self.credentials, &mut self.authority, &mut self.certificate, &mut self.key].into_iter().flatten()
    }
}

#[cfg(feature = "engine-nats")]
impl RelayEngine {
    /// Validates the table, and builds the settings for NATS without credentials and certificates. It reads no file, so
    /// the check of a configuration can call it.
    pub(super) fn without_files(&self) -> Result<Nats, RelayConfigError> {
        let no = |why: &str| Err(RelayConfigError::Contradiction(format!("[engine]: {why}")));
        let nats = Nats::new(&self.nats).map_err(invalid)?;
        let nats = match self.copies.unwrap_or(1) {
            copies @ 1..=5 => nats.copies(copies),
            _ => return no("`copies` must be from 1 to 5"),
        };
        let nats = match self.max_bytes {
            None => nats,
            Some(bytes @ 65_536..) => nats.max_bytes(bytes),
            Some(_) => return no("`max_bytes` must be at least 65536"),
        };
        if self.certificate.is_some() != self.key.is_some() {
            return no("`certificate` and `key` need each other");
        }

        match &self.domain {
            Some(domain) => nats.domain(domain).map_err(invalid),
            None => Ok(nats),
        }
    }

    pub(crate) fn nats(&self) -> Result<Nats, RelayConfigError> {
        self.with_files(self.without_files()?).map_err(invalid)
    }

    fn with_files(&self, mut nats: Nats) -> Result<Nats, EngineError> {
        if let Some(file) = &self.credentials {
            nats = nats.credentials(file)?;
        }
        if let Some(file) = &self.authority {
            nats = nats.authority(file)?;
        }
        if let (Some(certificate), Some(key)) = (&self.certificate, &self.key) {
            nats = nats.certificate(certificate, key)?;
        }
        Ok(nats)
    }
}

#[cfg(not(feature = "engine-nats"))]
impl RelayEngine {
    pub(super) fn without_files(&self) -> Result<(), RelayConfigError> {
        let lacking = "[engine] needs a relay that was built with `--features relay,engine-nats`";
        Err(RelayConfigError::Contradiction(lacking.to_owned()))
    }
}

#[cfg(feature = "engine-nats")]
fn invalid(error: EngineError) -> RelayConfigError {
    RelayConfigError::Text(format!("[engine]: {error}"))
}

/// The addresses may hold a password.
impl fmt::Debug for RelayEngine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RelayEngine").field("copies", &self.copies).finish_non_exhaustive()
    }
}
