//! The table `[log]`.

use serde::Deserialize;

/// What `crdt-relay` logs to standard error.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayLog {
    /// The least important level that is logged.
    pub level: LogLevel,
    /// The format of the lines.
    pub format: LogFormat,
}

/// The importance of a log message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LogLevel {
    /// A failure that an operator has to look at, such as a failed store.
    Error,
    /// A possible problem.
    Warn,
    /// Clients that enter, leave or are refused.
    #[default]
    Info,
    /// The activity of each replica.
    Debug,
    /// Everything.
    Trace,
}

/// The format of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LogFormat {
    /// Readable text.
    #[default]
    Text,
    /// One JSON object on each line.
    Json,
}
