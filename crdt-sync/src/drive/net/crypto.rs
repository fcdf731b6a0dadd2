//! The cryptography of all TLS connections.

use std::sync::Arc;

use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

/// Returns the provider to name in each configuration. A default for the whole process is the application's to choose.
// rustls deprecates this one since 0.23.48, as it has no post-quantum key exchange. Its other one, aws-lc-rs, would add a large
// C library to each user's build, beside ring, which the relay needs for tokens and webhooks.
#[allow(deprecated, reason = "see above; `expect` would warn with an earlier rustls")]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
