//! The settings whose defaults follow from the relay's memory.

use super::RelayConfig;
use crate::relay::base::memory_limit::MemoryLimit;

/// The least valid `memory_bytes`. A smaller number was surely meant in another unit than bytes.
pub(super) const MEMORY_BYTES_MIN: u64 = 32 << 20;

impl RelayConfig {
    /// The memory that the relay keeps within, in bytes: [`memory_bytes`](Self::memory_bytes), or else what the process may have.
    /// `None` if that is unknown, as it is outside Linux.
    #[must_use]
    pub fn memory_limit(&self) -> Option<u64> {
        self.memory_bytes.or_else(|| MemoryLimit::detect().0)
    }

    /// Computes the defaults of `documents_memory_bytes` and `document_bytes_max` from `memory_bytes`, if that is set.
    /// `written` is the parsed TOML; settings that it names keep their values.
    pub(super) fn derive_memory_defaults(&mut self, written: &toml::Table) {
        let limit = MemoryLimit(self.memory_bytes);
        if limit.0.is_some() && !written.contains_key("documents_memory_bytes") {
            self.documents_memory_bytes = limit.documents();
        }
        if limit.0.is_some() && !written.contains_key("document_bytes_max") {
            self.document_bytes_max = limit.quota();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_settings_that_are_left_out_follow_the_limit() {
        let limits = |more: &str| {
            let config = RelayConfig::parse(&format!("memory_bytes = 536_870_912\n{more}")).unwrap();
            (config.documents_memory_bytes, config.document_bytes_max)
        };
        assert_eq!(limits(""), (128 << 20, 32 << 20));
        assert_eq!(limits("document_bytes_max = 134_217_728"), (128 << 20, 128 << 20));
        assert_eq!(limits("documents_memory_bytes = 1"), (1, 32 << 20));
        assert!(RelayConfig::parse("memory_bytes = 512").unwrap().check().unwrap_err().to_string().contains("32 MiB"));
    }
}
