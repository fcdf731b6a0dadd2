//! The error for an invalid configuration. Its messages leave out values, as any of them may be a secret.

use std::fmt;
use std::io;
use std::path::PathBuf;

/// A configuration is invalid. Nothing was changed.
#[derive(Debug)]
#[non_exhaustive]
pub enum RelayConfigError {
    /// The text can't be parsed. The message names the line.
    Text(String),
    /// A file or folder can't be used.
    File(PathBuf, io::Error),
    /// The settings contradict each other.
    Contradiction(String),
    /// The database can't be used.
    Database(String),
}

impl fmt::Display for RelayConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(why) | Self::Contradiction(why) | Self::Database(why) => f.write_str(why),
            Self::File(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

impl std::error::Error for RelayConfigError {}

/// Replaces the value that a parser's error message quotes by its kind, as it may be a secret.
///
/// For example, `invalid type: string "abc", expected u64` becomes `invalid type: text, expected u64`.
pub(super) fn without_value(message: &str) -> String {
    let kinds =
        [("string \"", "text"), ("integer `", "number"), ("floating point `", "number"), ("variant `", "value")];
    let found = kinds.iter().filter_map(|(mark, kind)| Some((message.find(mark)?, kind))).min();
    let Some((at, kind)) = found else { return message.trim_end().to_owned() };
    let expected = message.rfind(", expected").map_or("", |from| &message[from..]);
    format!("{}{kind}{expected}", &message[..at]).trim_end().to_owned()
}
