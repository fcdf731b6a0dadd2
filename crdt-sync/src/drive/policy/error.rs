//! Why rules are refused.

use std::fmt;

use super::Pattern;
use crate::primitives::LevelError;

/// The rules can't be used. Whoever wrote them has to change them.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PolicyError {
    /// The text is not a valid rules file. The message names the line.
    File(String),
    /// One rule is wrong.
    Rule {
        /// The position of the rule, counted from 1.
        number: usize,
        /// The calls that the rule matches.
        pattern: Pattern,
        /// What is wrong.
        flaw: Flaw,
    },
    /// Some calls match no rule: end with [`otherwise`](super::Rules::otherwise).
    Incomplete,
    /// There are more rules than [`Rules::COUNT_MAX`](super::Rules::COUNT_MAX).
    TooMany,
}

/// What is wrong with a rule. Other rules are named by their places, from 1 on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Flaw {
    /// The name of the data is empty, or has a `*` before its end.
    Name,
    /// Earlier rules match all calls of this rule. The number identifies the last of those rules.
    ShadowedBy(usize),
    /// The node's configuration does not support what the rule requires.
    Level(LevelError),
    /// One of its levels does not include its floor.
    BelowFloor,
    /// A fallback is at least as strong as an earlier level.
    NoWeaker,
    /// The rule must answer when the node is cut off, but it writes by commits or its last level needs other replicas.
    CannotAnswer,
    /// The rule reads data linearizably, but the rule with this number writes that data without commits.
    EditedBy(usize),
    /// It adapts without a fallback or a floor, or its numbers make no sense.
    Adapt,
    /// The numbers of its SLA make no sense.
    Sla,
}

impl fmt::Display for PolicyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(message) => f.write_str(message),
            Self::Rule { number, pattern, flaw } => write!(f, "rule {number} ({pattern}): {flaw}"),
            Self::Incomplete => write!(f, "some calls match no rule: end with a rule for the data \"*\""),
            Self::TooMany => write!(f, "there are more than {} rules", super::Rules::COUNT_MAX),
        }
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name => write!(f, "the data needs a name, with a * only at its end"),
            Self::ShadowedBy(other) => write!(f, "it never applies: put it before rule {other}"),
            Self::Level(error) => error.fmt(f),
            Self::BelowFloor => write!(f, "each level must include the floor"),
            Self::NoWeaker => write!(f, "a fallback is at least as strong as an earlier level"),
            Self::CannotAnswer => {
                write!(f, "to answer when cut off, it needs a last level that asks nobody, and no commits")
            }
            Self::EditedBy(other) => write!(f, "linearizable reads need commits, and rule {other} writes by edits"),
            Self::Adapt => write!(f, "to adapt, it needs a fallback, a floor, a dwell, and `below` less than `above`"),
            Self::Sla => write!(f, "an SLA needs a time, and a percentage above 0 and up to 100"),
        }
    }
}

impl std::error::Error for PolicyError {}
