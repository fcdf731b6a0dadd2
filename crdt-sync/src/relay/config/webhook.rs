//! The table `[webhook]`.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use serde::Deserialize;

use super::Tokens;
use crate::relay::base::url::is_http_url;

/// An HTTP endpoint to which the relay reports that documents were changed or deleted.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayWebhook {
    /// The URL, which begins with `http://` or `https://`.
    pub url: String,
    /// Each is `whsec_` and at least 24 bytes in base64. A report has a signature for each.
    pub secrets: Tokens,
    /// The least time between two reports about one document. Default: 1,000.
    pub interval_ms: Option<u32>,
    /// A PEM file with the authority that signed the server's certificate. Default: those of the system.
    pub authority: Option<PathBuf>,
}

impl RelayWebhook {
    /// Validates the whole table, and decodes its secrets into the keys that sign reports.
    pub(crate) fn keys(&self) -> Result<Vec<hmac::Key>, &'static str> {
        if !is_http_url(&self.url) {
            return Err("the url of the webhook must be one with http:// or https://, and a valid host and port");
        }
        if self.interval_ms.is_some_and(|ms| ms < 10) {
            return Err("`interval_ms` of the webhook must be at least 10");
        }

        let key = |secret: &String| {
            let bytes = STANDARD.decode(secret.strip_prefix("whsec_")?).ok().filter(|bytes| bytes.len() >= 24)?;
            Some(hmac::Key::new(hmac::HMAC_SHA256, &bytes))
        };
        let keys = self.secrets.iter().map(key).collect::<Option<Vec<_>>>().filter(|keys| !keys.is_empty());
        keys.ok_or("make each secret of the webhook with `echo whsec_$(openssl rand -base64 32)`")
    }
}
