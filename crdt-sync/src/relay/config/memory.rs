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

    /// Returns `documents_memory_bytes`, or its default. That may read the system's files.
    pub(crate) fn documents_memory(&self) -> u64 {
        self.documents_memory_bytes.unwrap_or_else(|| MemoryLimit(self.memory_limit()).documents())
    }

    /// Returns `document_bytes_max`, or its default. That may read the system's files.
    pub(crate) fn quota(&self) -> u64 {
        self.document_bytes_max.unwrap_or_else(|| MemoryLimit(self.memory_limit()).quota())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_settings_that_are_left_out_follow_the_limit() {
        let limits = |more: &str| {
            let config = RelayConfig::parse(&format!("memory_bytes = 536_870_912\n{more}")).unwrap();
            (config.documents_memory(), config.quota())
        };
        assert_eq!(limits(""), (128 << 20, 32 << 20));
        assert_eq!(limits("document_bytes_max = 134_217_728"), (128 << 20, 128 << 20));
        assert_eq!(limits("documents_memory_bytes = 1"), (1, 32 << 20));
        assert!(RelayConfig::parse("memory_bytes = 512").unwrap().check().unwrap_err().to_string().contains("32 MiB"));
    }

    #[test]
    fn a_configuration_that_is_built_in_rust_has_the_defaults_of_a_parsed_one() {
        for (text, memory_bytes) in [("", None), ("memory_bytes = 536_870_912", Some(512 << 20))] {
            let parsed = RelayConfig::parse(text).unwrap();
            let built = RelayConfig { memory_bytes, ..RelayConfig::default() };

            assert_eq!(format!("{built:?}"), format!("{parsed:?}"));
            assert_eq!(built.documents_memory(), parsed.documents_memory());
            assert_eq!(built.quota(), parsed.quota());
        }
    }
}
