//! What one policy says, and whether a node can keep that.

use super::{Adapt, Flaw, Sla};
use crate::drive::core::Driver;
use crate::primitives::{Ack, Level};

/// How some data is read and written.
///
/// Four constructors name the classes of PACELC (Abadi 2012):
///
/// | | reads and writes | cut off from most voters |
/// |---|---|---|
/// | [`pa_el`](Self::pa_el) | ask nobody | go on |
/// | [`pa_ec`](Self::pa_ec) | ask a majority | go on, and say that they got less |
/// | [`pc_el`](Self::pc_el) | ask nobody | are refused |
/// | [`pc_ec`](Self::pc_ec) | are linearizable | are refused |
#[derive(Clone, PartialEq, Debug)]
#[must_use]
pub struct Policy {
    /// The level that is wanted, then its fallbacks.
    pub(super) levels: Vec<Level>,
    pub(super) floor: Option<Level>,
    pub(super) write: Write,
    pub(super) cut_off: CutOff,
    pub(super) sla: Option<Sla>,
    pub(super) adapt: Option<Adapt>,
}

/// When a write is done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Write {
    /// It is an edit, and on the disk of this node.
    Stored,
    /// It is an edit, and these others have confirmed it.
    Acked(Ack),
    /// It is a [commit](crate::drive::Node::commit).
    Commit,
}

/// What calls do while [`Node::health`](crate::drive::Node::health) says that most voters can't be reached.
///
/// A silent link counts as reachable until it breaks. Voters behind a relay count only if
/// [`keep_fresh`](crate::Config::keep_fresh) is set. Without it, such a node considers itself cut off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CutOff {
    /// They try as always, until their time is over.
    Wait,
    /// They do not wait for the voters. Reads take a fallback. Writes succeed as [`Stored`](Write::Stored), as they do whenever
    /// their acknowledgement is late.
    Answer,
    /// They fail at once, and change nothing.
    Refuse,
}

impl Policy {
    /// Reads at this level. Writes are [`Stored`](Write::Stored), and calls that are cut off [`Wait`](CutOff::Wait).
    pub fn new(level: Level) -> Self {
        Self { levels: vec![level], floor: None, write: Write::Stored, cut_off: CutOff::Wait, sla: None, adapt: None }
    }

    /// Always available, and always quick.
    pub fn pa_el() -> Self {
        Self::new(Level::eventual())
    }

    /// Stays available during a partition. Otherwise, reads and writes use a quorum.
    pub fn pa_ec() -> Self {
        Self::new(Level::quorum()).or(Level::eventual()).write(Write::Acked(Ack::Majority)).cut_off(CutOff::Answer)
    }

    /// Refuses calls during a partition. Otherwise, calls are fast and have session guarantees.
    pub fn pc_el() -> Self {
        Self::new(Level::session()).cut_off(CutOff::Refuse)
    }

    /// Always consistent.
    pub fn pc_ec() -> Self {
        Self::new(Level::linearizable()).write(Write::Commit).cut_off(CutOff::Refuse)
    }

    /// Adds a level that will do if those before it are not reached. The levels that ask others share the time of a read.
    pub fn or(mut self, fallback: Level) -> Self {
        self.levels.push(fallback);
        self
    }

    /// The least that any read gets. The policy is refused if one of its levels does not include this one.
    pub fn floor(self, floor: Level) -> Self {
        Self { floor: Some(floor), ..self }
    }

    /// Says when a write is done.
    pub fn write(self, write: Write) -> Self {
        Self { write, ..self }
    }

    /// Says what calls do without a majority.
    pub fn cut_off(self, cut_off: CutOff) -> Self {
        Self { cut_off, ..self }
    }

    /// Sets the target that the [report](super::Policies::report) compares calls with.
    pub fn sla(self, sla: Sla) -> Self {
        Self { sla: Some(sla), ..self }
    }

    /// Makes reads start at a fallback level under load. This needs a [fallback](Self::or) and a
    /// [`floor`](Self::floor).
    pub fn adapt(self, adapt: Adapt) -> Self {
        Self { adapt: Some(adapt), ..self }
    }

    /// Validates the policy for a node. The node must be able to serve each level and the writes. Each level must
    /// include the floor and be weaker than those before it, and the other settings must fit together.
    pub(super) fn check(&self, core: &Driver) -> Result<(), Flaw> {
        // Find a level that needs the same of the node as the writes do. A rule for a lost majority needs voters or a
        // sequencer, as a linearizable read does.
        let required = match self.write {
            Write::Acked(Ack::Majority | Ack::All) => Level::quorum(),
            Write::Commit => Level::linearizable(),
            _ if self.cut_off != CutOff::Wait => Level::linearizable(),
            _ => Level::session(),
        };

        if !core.read(|replica| replica.config().voters.is_some()) && required.needs_voters() {
            // Ask the node's servers for their voters now. A node that knows none takes itself for cut off, so its
            // calls would never get far enough to ask. The error is ignored, as a closed node fails each call anyway.
            let _ = core.ask(|replica, _, now| replica.seek_voters(now));
        }

        // Check each level by itself, and not their combination: a node with only a sequencer serves linearizable
        // reads, but no quorum reads.
        let mut all = self.levels.iter().chain([&required]);
        core.read(|replica| all.try_for_each(|level| replica.check_level(level))).map_err(Flaw::Level)?;
        for (at, level) in self.levels.iter().enumerate() {
            if self.floor.is_some_and(|floor| !includes(level, &floor)) {
                return Err(Flaw::BelowFloor);
            }
            if self.levels[..at].iter().any(|before| includes(level, before)) {
                return Err(Flaw::NoWeaker);
            }
        }

        if self.cut_off == CutOff::Answer
            && (self.write == Write::Commit || self.levels.last().is_some_and(asks_others))
        {
            return Err(Flaw::CannotAnswer);
        }
        if self.adapt.is_some_and(|adapt| !adapt.is_valid() || self.floor.is_none() || self.levels.len() < 2) {
            return Err(Flaw::Adapt);
        }
        if self.sla.is_some_and(|sla| !sla.is_valid()) { Err(Flaw::Sla) } else { Ok(()) }
    }
}

fn includes(level: &Level, other: &Level) -> bool {
    level.and(*other) == *level
}

pub(super) fn asks_others(level: &Level) -> bool {
    level.needs_voters() || level.is_stable()
}
