//! The configuration that is in force.

use std::sync::Arc;

use tokio::sync::watch;

use super::access::Rules;
use crate::relay::config::RelayConfig;

/// A reload replaces them as a whole.
pub(crate) struct Settings {
    pub(crate) config: RelayConfig,
    pub(crate) rules: Rules,
    /// [`RelayConfig::quota`], as it was when the configuration was loaded.
    pub(crate) quota: u64,
    /// [`RelayConfig::documents_memory`], as it was when the configuration was loaded.
    pub(crate) documents_memory: u64,
}

pub(crate) type CurrentSettings = watch::Receiver<Arc<Settings>>;
