//! Settings from environment variables.
//!
//! A variable such as `CRDT_RELAY__LOG__LEVEL` is turned into the TOML table that a file would have for it. These
//! tables are merged over those of the file, and the result is deserialized once. A variable that seems misspelt is an
//! error or a warning, as ignoring it could leave documents unprotected.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize as _;
use toml::{Table, Value};

use super::error::without_value;
use super::spelling::AnySpelling;
use super::{RelayConfig, RelayConfigError};

/// The prefix of all variables. It ends with two underscores, as Kubernetes sets `CRDT_RELAY_PORT` and others for a
/// service of that name.
const PREFIX: &str = "CRDT_RELAY__";
const SPELLING: &str = "for a name with capitals, set CRDT_RELAY__DOCUMENTS to { Name = { tokens = … } }";

impl RelayConfig {
    /// Reads a configuration as `crdt-relay` does: the file, if there is one, and over it the environment.
    ///
    /// The variable of a setting is `CRDT_RELAY__` and its path in capitals, with `__` between the parts, such as
    /// `CRDT_RELAY__LOG__LEVEL`. The value is written as in the file, but text needs no quotes.
    ///
    /// # Errors
    /// As [`read`](Self::read), and if such a variable is empty, is misspelt, or names no setting.
    pub fn load(file: Option<&Path>) -> Result<Self, RelayConfigError> {
        let given = Variables::read().map_err(RelayConfigError::Text)?;
        let parse = |text: &str| match text.parse::<Table>() {
            Ok(settings) if !given.settings.is_empty() => given.apply_over(settings, text),
            _ => Self::parse(text),
        };
        let mut config = file.map_or_else(|| parse(""), |file| Self::read_with(file, &parse))?;
        for (variable, lower) in &given.documents {
            if let Some(name) = config.documents.keys().find(|name| *name != lower && name.eq_ignore_ascii_case(lower))
            {
                return Err(RelayConfigError::Text(format!("{variable} means {lower:?}, not {name:?}: {SPELLING}")));
            }
        }

        config.source.warnings = given.warnings;
        Ok(config)
    }
}

/// The settings that the environment of the process has.
#[derive(Default)]
struct Variables {
    settings: Table,
    /// The variables that have the name of a document in their own, each with that name as it is understood.
    documents: Vec<(String, String)>,
    warnings: Vec<String>,
}

impl Variables {
    /// Collects the settings from all environment variables. Fails on the first one that is invalid.
    fn read() -> Result<Self, String> {
        let mut given = Self::default();
        // In order, so that a setting comes after the table that it is in.
        for (name, text) in BTreeMap::from_iter(std::env::vars_os()) {
            let name = name.to_string_lossy();
            let Some(path) = name.strip_prefix(PREFIX) else {
                given.check_misspelt_prefix(&name)?;
                continue;
            };
            given.check_document_name(&name, path)?;
            let value =
                text.to_str().ok_or("is not UTF-8").and_then(parse_value).map_err(|why| format!("{name} {why}"))?;

            // Wrap the value in tables from the inside out: `LOG__LEVEL` gives `{ log = { level = value } }`.
            let inside = |value, key: &str| Value::Table(Table::from_iter([(key.to_ascii_lowercase(), value)]));
            if let Value::Table(one) = path.rsplit("__").fold(value, inside) {
                merge(&mut given.settings, one);
            }
        }
        Ok(given)
    }

    /// Checks a variable that lacks our exact prefix. A near miss with two underscores was surely meant as a setting,
    /// so it is an error. A looser match may belong to another program, and only adds a warning.
    fn check_misspelt_prefix(&mut self, name: &str) -> Result<(), String> {
        let upper = name.trim().to_ascii_uppercase();
        let why =
            || format!("{name} is not a setting: settings begin with {PREFIX}, and have `__` between their parts");
        let is_near = upper.replace(['_', '-'], "").starts_with("CRDTRELAY")
            || upper.split("__").next().is_some_and(resembles_prefix);
        if is_near && upper.contains("__") {
            return Err(why());
        }

        // Kubernetes sets such variables by itself, for a service named `crdt-relay`.
        let is_of_kubernetes = upper.split('_').any(|word| word == "PORT" || word == "SERVICE");
        if upper.starts_with("CRDT_RELAY_") && !is_of_kubernetes || upper.starts_with("CRDT") && upper.contains("__") {
            self.warnings.push(why());
        }
        Ok(())
    }

    /// Checks the document name in a variable below `DOCUMENTS`. Paths are read in lower case, so a name in capitals
    /// adds a warning, and one in mixed case is an error.
    fn check_document_name(&mut self, name: &str, path: &str) -> Result<(), String> {
        let mut parts = path.split("__");
        let Some(document) = parts.next().filter(|table| table.eq_ignore_ascii_case("documents")).and(parts.next())
        else {
            return Ok(());
        };

        let lower = document.to_ascii_lowercase();
        if document != lower {
            let why = format!("{name} means the document {lower:?}: {SPELLING}");
            if document != document.to_ascii_uppercase() {
                return Err(why);
            }
            self.warnings.push(why);
            self.documents.push((name.to_owned(), lower));
        }
        Ok(())
    }

    /// Builds the configuration from a file's `settings`, with the variables taking precedence.
    ///
    /// `text` is the source of those settings. It is only parsed again to give an error its line number.
    fn apply_over(&self, mut settings: Table, text: &str) -> Result<RelayConfig, RelayConfigError> {
        merge(&mut settings, self.settings.clone());
        RelayConfig::deserialize(AnySpelling(Value::Table(settings))).map_err(|error| {
            match RelayConfig::parse(text) {
                // If the file alone has the same mistake, report that error, as it names the line.
                Err(in_file) if in_file.to_string().ends_with(&without_value(error.message())) => in_file,
                _ => {
                    let why = without_value(&error.to_string()).replace('\n', " ");
                    RelayConfigError::Text(format!("with the variables {PREFIX}*: {why}"))
                }
            }
        })
    }
}

/// Returns true if `prefix` has the letters of ours in any order, with at most one too many or too few.
fn resembles_prefix(prefix: &str) -> bool {
    let difference = |letter| prefix.matches(letter).count().abs_diff(PREFIX.matches(letter).count());
    ('A'..='Z').map(difference).sum::<usize>() <= 1
}

/// Parses the value of a variable as TOML. Plain text needs no quotes.
fn parse_value(text: &str) -> Result<Value, &'static str> {
    let text = text.trim();
    // A date, or a value that is no valid TOML, is taken as text, unless it begins like a list, a table or a quoted
    // text. An IPv6 address such as `[::1]:8787` begins like a list, and is text all the same.
    let is_text = !text.starts_with(['[', '{', '"', '\'']) || text.contains("]:") && !text.contains(['"', '\'']);
    match text.parse() {
        _ if text.is_empty() => Err("is empty"),
        Ok(Value::Datetime(_)) | Err(_) if is_text => Ok(Value::String(text.to_owned())),
        // A JSON Web Key begins like a TOML table, but is passed on as text.
        Err(_) if text.contains("\"kty\"") => Ok(Value::String(text.to_owned())),
        parsed => parsed.map_err(|_| "is not valid TOML; a list looks like [\"one\", \"two\"]"),
    }
}

/// Merges `over` into `settings`. Tables are merged key by key; any other value replaces the old one.
fn merge(settings: &mut Table, over: Table) {
    for (key, value) in over {
        match (settings.get_mut(&key), value) {
            (Some(Value::Table(table)), Value::Table(over)) => merge(table, over),
            (_, value) => _ = settings.insert(key, value),
        }
    }
}
