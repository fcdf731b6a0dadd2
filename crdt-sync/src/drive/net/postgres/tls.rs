//! libpq's options for TLS.

#[cfg(feature = "sequencer-postgres-tls")]
mod connector;

use tokio_postgres::config::SslMode;

#[derive(Default)]
pub(crate) struct Tls {
    mode: Mode,
    authority: Option<String>,
    certificate: Option<String>,
    key: Option<String>,
    withholds_certificate: bool,
    /// The handshake does not name the host.
    withholds_name: bool,
    /// Earlier versions of TLS are never used.
    forbids_1_2: bool,
    forbids_1_3: bool,
}

#[derive(Clone, Copy, PartialEq, Default)]
enum Mode {
    Disable,
    #[default]
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

impl Tls {
    /// Records an option if it is one for TLS, and returns whether it is. Fails for a value that is not supported.
    pub(super) fn take(&mut self, key: &str, value: &str) -> Result<bool, String> {
        let file = || (!value.is_empty()).then(|| value.to_owned());
        match (key, value) {
            // These older options never weaken a check of the certificate.
            ("requiressl", "0" | "1") | ("ssl", "true") if matches!(self.mode, Mode::VerifyCa | Mode::VerifyFull) => {}
            ("sslmode", "disable") => self.mode = Mode::Disable,
            ("sslmode", "allow" | "prefer") | ("requiressl", "0") => self.mode = Mode::Prefer,
            ("sslmode", "require") | ("requiressl", "1") | ("ssl", "true") => self.mode = Mode::Require,
            ("sslmode", "verify-ca") => self.mode = Mode::VerifyCa,
            ("sslmode", "verify-full") => self.mode = Mode::VerifyFull,
            ("sslmode", _) => {
                return Err("`sslmode` must be disable, allow, prefer, require, verify-ca or verify-full".into());
            }
            ("sslrootcert", _) => self.authority = file(),
            ("sslcert", _) => self.certificate = file(),
            ("sslkey", _) => self.key = file(),
            ("sslcertmode", "allow" | "disable") => self.withholds_certificate = value == "disable",
            ("sslsni", "0" | "1") => self.withholds_name = value == "0",
            ("ssl_min_protocol_version", "" | "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3") => {
                self.forbids_1_2 = value == "TLSv1.3";
            }
            ("ssl_max_protocol_version", "" | "TLSv1.2" | "TLSv1.3") => self.forbids_1_3 = value == "TLSv1.2",
            (
                "requiressl"
                | "ssl"
                | "sslcertmode"
                | "sslsni"
                | "ssl_min_protocol_version"
                | "ssl_max_protocol_version",
                _,
            ) => {
                return Err(format!("this value of `{key}` is not supported"));
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(crate) fn names_files(&self) -> bool {
        self.authority.is_some() || self.certificate.is_some() || self.key.is_some()
    }

    /// Returns whether it has options that only the built-in connector can carry out. Such an address is refused with
    /// an application's own connector, which would ignore them.
    pub(crate) fn restricts_handshake(&self) -> bool {
        self.withholds_certificate || self.withholds_name || self.forbids_1_2 || self.forbids_1_3
    }

    pub(super) fn ssl_mode(&self) -> SslMode {
        match self.mode {
            Mode::Disable => SslMode::Disable,
            Mode::Prefer if !self.names_files() => SslMode::Prefer,
            _ => SslMode::Require,
        }
    }

    #[cfg(not(feature = "sequencer-postgres-tls"))]
    pub(crate) fn connector(&self) -> Result<tokio_postgres::NoTls, &'static str> {
        let lacking = "the address asks for TLS: turn on the feature `sequencer-postgres-tls`";
        if self.ssl_mode() == SslMode::Require { Err(lacking) } else { Ok(tokio_postgres::NoTls) }
    }
}
