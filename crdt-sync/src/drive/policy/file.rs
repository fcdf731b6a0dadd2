//! Rules as TOML.

use std::time::Duration;

use serde::Deserialize;

use super::pattern::Operation;
use super::{Adapt, CutOff, Pattern, Policy, PolicyError, Rules, Sla, Write};
use crate::primitives::{Ack, Level};

const LEVELS_MAX: usize = 8;

impl Rules {
    /// Reads rules from the text of a TOML file. A rule needs `data` and `read`.
    ///
    /// ```
    /// # crdt_sync::drive::policy::Rules::parse(r#"
    /// [[rule]]
    /// data = "stock*"
    /// only = "reads"
    /// user = "premium"
    /// read = ["quorum + session", "bounded 5s + session", "session"]
    /// floor = "session"
    /// adapt = { above = 0.8, below = 0.5, dwell = "10s" }
    /// sla = { within = "50ms", percent = 99.5 }
    ///
    /// [[rule]]
    /// data = "*"
    /// read = ["session"]
    /// write = "majority"
    /// cut_off = "answer"
    /// # "#).map(drop).unwrap();
    /// ```
    ///
    /// | key | words |
    /// |---|---|
    /// | `only` | `reads`, `writes` |
    /// | `read` (up to 8 levels), `floor` | `eventual`, `read_your_writes`, `monotonic_reads`, `session`, `bounded 5s`, `quorum`, `linearizable`, `committed`, `stable`; `+` joins them |
    /// | `write` | `stored` (the default), `majority`, `all`, `active`, `peers 2`, `commit` |
    /// | `cut_off` | `wait` (the default), `answer`, `refuse` |
    ///
    /// # Errors
    /// If the text has an unknown key or word. [`build`](Self::build) checks what the rules mean.
    pub fn parse(text: &str) -> Result<Self, PolicyError> {
        let file: File = toml::from_str(text).map_err(|error| PolicyError::File(error.to_string()))?;
        Ok(Self(file.rule.into_iter().map(Entry::into_rule).collect()))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    rule: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    data: String,
    only: Option<Operation>,
    user: Option<String>,
    read: Levels,
    floor: Option<Word<Level>>,
    write: Option<Word<Write>>,
    cut_off: Option<Word<CutOff>>,
    sla: Option<SlaEntry>,
    adapt: Option<AdaptEntry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SlaEntry {
    within: Word<Duration>,
    percent: f64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AdaptEntry {
    above: f64,
    below: f64,
    dwell: Word<Duration>,
}

impl Entry {
    fn into_rule(self) -> (Pattern, Policy) {
        let policy = Policy {
            levels: self.read.0,
            floor: self.floor.map(|word| word.0),
            write: self.write.map_or(Write::Stored, |word| word.0),
            cut_off: self.cut_off.map_or(CutOff::Wait, |word| word.0),
            sla: self.sla.map(|SlaEntry { within, percent }| Sla { within: within.0, percent }),
            adapt: self.adapt.map(|AdaptEntry { above, below, dwell }| Adapt { above, below, dwell: dwell.0 }),
        };
        (Pattern { data: self.data, only: self.only, user: self.user }, policy)
    }
}

#[derive(Deserialize)]
#[serde(try_from = "Vec<Word<Level>>")]
struct Levels(Vec<Level>);

impl TryFrom<Vec<Word<Level>>> for Levels {
    type Error = String;

    fn try_from(words: Vec<Word<Level>>) -> Result<Self, String> {
        if !(1..=LEVELS_MAX).contains(&words.len()) {
            return Err(format!("expected 1 to {LEVELS_MAX} levels"));
        }
        Ok(Self(words.into_iter().map(|word| word.0).collect()))
    }
}

/// A value that the file spells as a string.
#[derive(Deserialize)]
#[serde(try_from = "String", bound = "T: Spelled")]
struct Word<T>(T);

impl<T: Spelled> TryFrom<String> for Word<T> {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        T::read(&text).map(Self).ok_or_else(|| format!("expected {}", T::EXPECTED))
    }
}

trait Spelled: Sized {
    const EXPECTED: &str;

    fn read(text: &str) -> Option<Self>;
}

impl Spelled for Duration {
    const EXPECTED: &str = "a time such as 200ms or 5s";

    fn read(text: &str) -> Option<Self> {
        match text.strip_suffix("ms") {
            Some(number) => number.parse().ok().map(Self::from_millis),
            None => text.strip_suffix('s')?.parse().ok().map(Self::from_secs),
        }
    }
}

impl Spelled for Level {
    const EXPECTED: &str = "eventual, read_your_writes, monotonic_reads, session, bounded 5s, quorum, linearizable, \
                            committed or stable, or several with + between them";

    fn read(text: &str) -> Option<Self> {
        text.split('+').try_fold(Self::eventual(), |level, part| {
            Some(level.and(match part.trim() {
                "eventual" => Self::eventual(),
                "read_your_writes" => Self::read_your_writes(),
                "monotonic_reads" => Self::monotonic_reads(),
                "session" => Self::session(),
                "quorum" => Self::quorum(),
                "linearizable" => Self::linearizable(),
                "committed" => Self::committed(),
                "stable" => Self::stable(),
                other => Self::bounded(Duration::read(other.strip_prefix("bounded ")?)?),
            }))
        })
    }
}

impl Spelled for Write {
    const EXPECTED: &str = "stored, majority, all, active, peers 2 or commit";

    fn read(text: &str) -> Option<Self> {
        Some(match text {
            "stored" => Self::Stored,
            "majority" => Self::Acked(Ack::Majority),
            "all" => Self::Acked(Ack::All),
            "active" => Self::Acked(Ack::Active),
            "commit" => Self::Commit,
            other => Self::Acked(Ack::Peers(other.strip_prefix("peers ")?.parse().ok()?)),
        })
    }
}

impl Spelled for CutOff {
    const EXPECTED: &str = "wait, answer or refuse";

    fn read(text: &str) -> Option<Self> {
        match text {
            "wait" => Some(Self::Wait),
            "answer" => Some(Self::Answer),
            "refuse" => Some(Self::Refuse),
            _ => None,
        }
    }
}
