//! The tokens that a configuration lists.

use std::fmt;
use std::ops::{Deref, DerefMut};

use serde::Deserialize;

/// A list of secret tokens. `Debug` prints only their number.
#[derive(Clone, Default, Deserialize)]
#[serde(from = "OneOrMore")]
pub struct Tokens {
    list: Vec<String>,
    is_set: bool,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a token or a list of tokens")]
enum OneOrMore {
    One(String),
    More(Vec<String>),
}

impl From<OneOrMore> for Tokens {
    fn from(tokens: OneOrMore) -> Self {
        match tokens {
            OneOrMore::One(token) => vec![token].into(),
            OneOrMore::More(tokens) => tokens.into(),
        }
    }
}

impl From<Vec<String>> for Tokens {
    fn from(list: Vec<String>) -> Self {
        Self { list, is_set: true }
    }
}

impl Deref for Tokens {
    type Target = Vec<String>;

    fn deref(&self) -> &Vec<String> {
        &self.list
    }
}

impl DerefMut for Tokens {
    fn deref_mut(&mut self) -> &mut Vec<String> {
        self.is_set = true;
        &mut self.list
    }
}

impl fmt::Debug for Tokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} tokens", self.list.len())
    }
}

impl Tokens {
    /// Whether a list was given, even an empty one.
    pub(crate) fn is_set(&self) -> bool {
        self.is_set
    }

    /// Returns the token that this relay presents to others, or an empty text if there is none.
    pub(crate) fn first(&self) -> &str {
        self.list.first().map_or("", String::as_str)
    }

    /// Returns true if `shown` is one of the tokens. The comparison takes as long for a token that is wrong early as
    /// for one that is wrong late.
    pub(crate) fn contain(&self, shown: &str) -> bool {
        let same = |ours: &str| {
            let ours = ours.as_bytes();
            let shown = shown.as_bytes();
            let differing = ours.iter().zip(shown).fold(0, |differing, (left, right)| differing | (left ^ right));
            ours.len() == shown.len() && differing == 0
        };
        self.list.iter().any(|ours| same(ours))
    }
}

/// How templates enclose the name of a variable.
const MARKS: [(&str, &str); 9] = [
    ("${", "}"),
    ("$(", ")"),
    ("{{", "}}"),
    ("#{", "}"),
    ("%{", "}"),
    ("%(", ")s"),
    ("((", "))"),
    ("<%", "%>"),
    ("%!", ")"),
];
/// What languages print for a missing value.
const NOTHING: [&str; 7] = ["", "undefined", "null", "nil", "none", "[object object]", "changeme"];
/// What the manual and the examples print as a secret, or have printed. The test `printed` collects these from there.
const PRINTED: [&str; 3] = ["from your backend", "password", "secret"];
/// The same for phrases that a small change does not make secret.
const PRINTED_PARTS: [&str; 2] = ["long random word", "openssl rand"];

/// The end of the error about a [placeholder](is_placeholder).
pub(crate) const GUESSABLE: &str =
    "is empty, a placeholder or an example from the manual: make one with `openssl rand -hex 32`";

/// Returns true if `secret` is an unexpanded template variable, a word for a missing value, or an example from the
/// manual. Anybody can guess such a secret, so the relay refuses it.
pub(crate) fn is_placeholder(secret: &str) -> bool {
    let secret = secret.trim().trim_matches(['"', '\'']);
    let between = |open, close| secret.strip_circumfix(open, close);

    // The usual marks of templates may enclose any name.
    let is_name = |text: &str| text.len() > 2 && text.chars().all(|c| c.is_ascii_alphanumeric() || " ._-:".contains(c));
    // A real passphrase may begin with a short mark such as `$`, too. So after such a mark, only one word that is in
    // capitals or has an underscore counts as a variable: `$TOKEN` does, and `$tarfish` does not.
    let is_variable = |text: &str| {
        let is_word = is_name(text) && !text.contains([' ', '-']);
        is_word && (text.contains('_') || text.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit()))
    };
    let contains_enclosed_name = |open, close| {
        secret.split(open).skip(1).any(|rest: &str| rest.split_once(close).is_some_and(|(name, _)| is_name(name)))
    };

    let lower = secret.to_ascii_lowercase();
    let words = lower.replace(['-', '_'], " ");
    MARKS.into_iter().any(|(open, close)| between(open, close).is_some() || contains_enclosed_name(open, close))
        || between("<", ">").is_some_and(is_name)
        || [("$", ""), ("%", "%"), ("@", "@"), ("__", "__"), ("{", "}")]
            .into_iter()
            .any(|(open, close)| between(open, close).is_some_and(is_variable))
        || secret.split('$').skip(1).any(names_a_secret)
        || NOTHING.contains(&lower.as_str())
        || PRINTED.contains(&words.as_str())
        || PRINTED_PARTS.iter().any(|part| words.contains(part))
        || words.starts_with("change me")
        || secret.ends_with('…')
        || lower.contains("<no value>")
}

/// The end of the error about [several secrets](holds_several) in one text.
pub(crate) const SEVERAL: &str =
    "holds several secrets, which would be read as one: write a list, as in [\"OLD\", \"NEW\"]";

/// Programs wrap base64 at this width, or a greater one.
const WRAP_BYTES: usize = 64;
/// After such a line, a shorter one than this may be the rest of the secret, as from `openssl rand -base64 64`.
const LINE_BYTES_MIN: usize = 32;

/// Returns true if `text` splits into several whole secrets: on lines of their own, or as words of at least
/// `bytes_min` in one line. As one secret it would match none of them, and lock everybody out.
pub(crate) fn holds_several(text: &str, bytes_min: usize) -> bool {
    // Only hexadecimal, base64 and the like count as words, as a generated password may have a comma anywhere.
    let is_whole = |word: &&str| {
        word.len() >= bytes_min && word.chars().all(|c| c.is_ascii_alphanumeric() || "+/=-_.".contains(c))
    };
    let has_several_words = |line: &str| line.split([',', ';', ' ', '\t', '"', '\'']).filter(is_whole).count() > 1;

    let may_be_wrapped = text.lines().next().is_some_and(|line| line.len() >= WRAP_BYTES);
    let line_bytes_min = if may_be_wrapped { LINE_BYTES_MIN } else { bytes_min };
    text.lines().filter(|line| line.trim().len() >= line_bytes_min).count() > 1 || text.lines().any(has_several_words)
}

/// Whether a text begins with a word such as `ADMIN_TOKEN` or `relaySecret`.
fn names_a_secret(text: &str) -> bool {
    let word = text.split(|c: char| !c.is_ascii_alphabetic() && c != '_').next().unwrap_or_default();
    ["token", "secret", "password", "_key"].iter().any(|name| word.to_ascii_lowercase().contains(name))
}
