//! libpq's options for TLS, carried out by rustls.

use std::io;
use std::sync::Arc;

use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::version;

use super::{Mode, Tls};
use crate::drive::net::crypto;
use crate::drive::net::trust::certificate::Certificate;
use crate::drive::net::trust::{self, Authorities, Check, invalid};

impl Tls {
    /// Builds the connector: the versions of TLS, the check of the server's certificate that the mode asks for, and the
    /// client's certificate. Fails if a file can't be read, or the options don't fit together.
    pub(crate) fn connector(&self) -> io::Result<MakeRustlsConnect> {
        let provider = crypto::provider();
        let versions = [(&version::TLS13, !self.forbids_1_3), (&version::TLS12, !self.forbids_1_2)];
        let versions = Vec::from_iter(versions.into_iter().filter_map(|(it, is_allowed)| is_allowed.then_some(it)));

        // libpq's rules apply: the chain is checked if there is a file of authorities, and the name only with
        // `verify-full`.
        let given = |file: &str| io::Result::Ok(Authorities::Given(trust::roots(&read(file)?)?));
        let check = match (self.authority.as_deref(), self.mode) {
            (Some("system"), _) | (None, Mode::VerifyCa | Mode::VerifyFull) => {
                // A system without authorities is reported as a mistake of the setup.
                Authorities::System.roots()?;
                Check::Full(Authorities::System)
            }
            (Some(file), Mode::VerifyFull) => Check::Full(given(file)?),
            (Some(file), _) => Check::Chain(given(file)?),
            (None, _) => Check::KeyOnly,
        };
        let builder = trust::client(check, &versions)?;

        let mut config = match (&self.certificate, &self.key) {
            _ if self.withholds_certificate => builder.with_no_client_auth(),
            (Some(chain), Some(key)) => builder.with_client_cert_resolver(Arc::new(identity(chain, key, &provider)?)),
            (None, None) => builder.with_no_client_auth(),
            _ => return Err(invalid("`sslcert` and `sslkey` need each other")),
        };

        config.enable_sni = !self.withholds_name;
        // `sslnegotiation=direct` needs it.
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(MakeRustlsConnect::new(config))
    }
}

fn read(file: &str) -> io::Result<Vec<u8>> {
    std::fs::read(file).map_err(|error| invalid(format!("{file}: {error}")))
}

/// Loads the client's certificate chain and private key from the files `chain` and `key`. It checks here that the key
/// belongs to the certificate, because rustls's own check refuses certificates of version 1.
fn identity(chain: &str, key: &str, provider: &CryptoProvider) -> io::Result<SingleCertAndKey> {
    let chain = trust::certificates(&read(chain)?)?;
    let key = provider.key_provider.load_private_key(trust::private_key(&read(key)?)?).map_err(invalid)?;
    let certified_key =
        Certificate::parse(&chain[0]).map_err(|_| invalid("`sslcert` is no X.509 certificate"))?.key_element;
    if key.public_key().is_some_and(|public| *public != *certified_key) {
        return Err(invalid("`sslkey` is not the key of `sslcert`"));
    }
    Ok(CertifiedKey::new(chain, key).into())
}
