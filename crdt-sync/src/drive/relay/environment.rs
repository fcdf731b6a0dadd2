//! Settings from environment variables.

use std::collections::BTreeMap;
use std::path::Path;

use toml::{Table, Value};

use super::config::{RelayConfig, RelayConfigError, without_value};

/// With two underscores, as Kubernetes sets `CRDT_RELAY_PORT` and others for a service of that name.
const PREFIX: &str = "CRDT_RELAY__";

impl RelayConfig {
    /// Reads a configuration as `crdt-relay` does: the file, if there is one, and over it the environment.
    ///
    /// The variable of a setting is `CRDT_RELAY__` and its path in capitals, with `__` between the parts, such as
    /// `CRDT_RELAY__LOG__LEVEL`. The value is written as in the file, but text needs no quotes.
    ///
    /// # Errors
    /// As [`read`](Self::read), and if such a variable is empty or names no setting.
    pub fn load(file: Option<&Path>) -> Result<Self, RelayConfigError> {
        let given = variables().map_err(RelayConfigError::Text)?;
        let parse = |text: &str| match text.parse::<Table>() {
            Ok(mut settings) if !given.is_empty() => {
                merge(&mut settings, given.clone());
                settings.try_into().map_err(|error: toml::de::Error| {
                    let why = without_value(&error.to_string()).replace('\n', " ");
                    RelayConfigError::Text(format!("with the variables {PREFIX}*: {why}"))
                })
            }
            _ => Self::parse(text),
        };
        file.map_or_else(|| parse(""), |file| Self::read_with(file, &parse))
    }
}

fn variables() -> Result<Table, String> {
    let mut settings = Table::new();
    // In order, so that a setting comes after the table that it is in.
    for (name, text) in BTreeMap::from_iter(std::env::vars_os()) {
        let Some(path) = name.to_str().and_then(|name| name.strip_prefix(PREFIX)) else { continue };
        let value =
            text.to_str().ok_or("is not UTF-8").and_then(value).map_err(|why| format!("{PREFIX}{path} {why}"))?;
        let inside = |value, key: &str| Value::Table(Table::from_iter([(key.to_ascii_lowercase(), value)]));
        if let Value::Table(one) = path.rsplit("__").fold(value, inside) {
            merge(&mut settings, one);
        }
    }
    Ok(settings)
}

fn value(text: &str) -> Result<Value, &'static str> {
    let text = text.trim();
    // An IPv6 address begins like a list.
    let is_text = !text.starts_with(['[', '{', '"', '\'']) || text.contains("]:") && !text.contains(['"', '\'']);
    match text.parse() {
        _ if text.is_empty() => Err("is empty"),
        Ok(Value::Datetime(_)) | Err(_) if is_text => Ok(Value::String(text.to_owned())),
        parsed => parsed.map_err(|_| "is not valid TOML; a list looks like [\"one\", \"two\"]"),
    }
}

fn merge(settings: &mut Table, over: Table) {
    for (key, value) in over {
        match (settings.get_mut(&key), value) {
            (Some(Value::Table(table)), Value::Table(over)) => merge(table, over),
            (_, value) => _ = settings.insert(key, value),
        }
    }
}
