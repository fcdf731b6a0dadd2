//! Reads a configuration from TOML text or from a file.

use std::path::Path;

use serde::Deserialize;

use super::error::without_value;
use super::{RelayConfig, RelayConfigError, RelayEngine, spelling};

impl RelayConfig {
    /// Parses the text of a configuration file.
    ///
    /// # Errors
    /// If the text is not valid TOML, or contains an unknown setting. The error names the line but does not repeat
    /// values, because they may be secret tokens.
    pub fn parse(text: &str) -> Result<Self, RelayConfigError> {
        let parsed = toml::Deserializer::parse(text).and_then(|from| Self::deserialize(spelling::AnySpelling(from)));
        parsed.map_err(|error| {
            let line = error.span().map(|span| 1 + text[..span.start.min(text.len())].matches('\n').count());
            let place = line.map_or(String::new(), |line| format!("line {line}: "));
            RelayConfigError::Text(place + &without_value(error.message()))
        })
    }

    /// Reads a configuration file. Paths in it are relative to its folder.
    ///
    /// # Errors
    /// If the file can't be read, and as [`parse`](Self::parse).
    pub fn read(path: &Path) -> Result<Self, RelayConfigError> {
        Self::read_with(path, &Self::parse)
    }

    /// Reads a configuration file with the given parser, and resolves the paths in it against the file's folder.
    pub(crate) fn read_with(
        path: &Path,
        parse: &dyn Fn(&str) -> Result<Self, RelayConfigError>,
    ) -> Result<Self, RelayConfigError> {
        let text = std::fs::read_to_string(path).map_err(|error| RelayConfigError::File(path.to_owned(), error))?;
        if text.trim_start_matches('\u{feff}').trim().is_empty() {
            return Err(RelayConfigError::Text(format!("{} is empty; for the defaults, name no file", path.display())));
        }

        let mut config =
            parse(&text).map_err(|error| RelayConfigError::Text(format!("{}: {error}", path.display())))?;
        config.source.has_file = true;
        let folder = path.parent().unwrap_or(Path::new(""));
        let mut files = vec![&mut config.data];
        files.extend(config.tls.as_mut().into_iter().flat_map(|tls| [&mut tls.certificate, &mut tls.key]));

        // An empty `key` means that it is not set, and must not become the folder's path.
        files.extend(config.signed_tokens.as_mut().map(|tokens| &mut tokens.key).filter(|key| *key != Path::new("")));
        files.extend(config.webhook.as_mut().and_then(|webhook| webhook.authority.as_mut()));
        files.extend(config.postgres.as_mut().and_then(|postgres| postgres.authority.as_mut()));
        files.extend(config.hook.as_mut().and_then(|hook| hook.authority.as_mut()));
        files.extend(config.peers.iter_mut().filter_map(|peer| peer.authority.as_mut()));
        files.extend(config.engine.iter_mut().flat_map(RelayEngine::files));

        for file in files {
            *file = folder.join(&*file);
        }
        Ok(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_means_nothing_is_named() {
        let error = RelayConfig::parse("others = true\naddres = '127.0.0.1:1'").unwrap_err().to_string();
        assert!(error.contains("addres") && error.contains("line 2"), "{error}");
        assert!(RelayConfig::parse("address = '0.0.0.0:1'").unwrap().check().is_err(), "nobody could enter");
    }

    #[test]
    fn no_error_and_no_debug_text_repeats_a_token() {
        let wrong = [
            "[documents]\na = 'sesame'",
            "[documents.a]\ntokens = [['sesame']]",
            "[documents.a]\ntokens = ['sesame'",
            "[documents.a]\ntokens = { sesame = 1, b = 'sesame' }",
            "[documents.a]\nreaders = 'sesame' 'sesame'",
        ];
        for text in wrong {
            let error = RelayConfig::parse(text).unwrap_err().to_string();
            assert!(error.contains("line 2") && !error.contains("sesame"), "{error}");
        }
        let config = RelayConfig::parse("[documents.a]\ntokens = 'sesame'").unwrap();
        assert!(config.documents["a"].tokens.contain("sesame") && !format!("{config:?}").contains("sesame"));
    }
}
