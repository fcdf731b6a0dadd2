//! One line of the table: which work, in which unit, and which figure is wanted.

/// One line of the table.
#[derive(Debug)]
pub struct Row {
    /// Short and stable: filters and stored results name it.
    pub name: &'static str,
    /// The work, in the table's words.
    pub work: &'static str,
    pub unit: Unit,
    pub target: Target,
}

/// What the figures of a row count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// Nanoseconds per piece of work.
    Time,
    /// Bytes per element.
    Bytes,
    /// So many times what it can't do without.
    Ratio,
    /// How many.
    Count,
}

/// What crdt-core's figure should be. Times and sizes are held only against other figures of the same run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Target {
    /// Measured to be seen; nothing is demanded.
    Open,
    /// No more than this, in a row that is a ratio already, or that counts rounds of messages.
    AtMost(f64),
    /// No more than any peer needs. The bare table is no peer.
    BestPeer,
    /// No more than so many times what the bare table needs.
    TimesLimit(f64),
    /// No more than so many times what a peer needs.
    TimesPeer(f64, crate::Who),
    /// The same, with the peer's figure in another row.
    TimesPeerIn(f64, crate::Who, &'static str),
    /// No more than so many times crdt-core's own figure in another row: what
    /// is called flat or constant.
    TimesRow(f64, &'static str),
}

impl Row {
    pub const fn time(name: &'static str, work: &'static str, target: Target) -> Self {
        assert!(!matches!(target, Target::AtMost(_)), "the target of a time is a ratio");
        Self { name, work, unit: Unit::Time, target }
    }

    pub const fn ratio(name: &'static str, work: &'static str, target: Target) -> Self {
        Self { name, work, unit: Unit::Ratio, target }
    }

    pub const fn count(name: &'static str, work: &'static str, target: Target) -> Self {
        Self { name, work, unit: Unit::Count, target }
    }

    pub const fn bytes(name: &'static str, work: &'static str, target: Target) -> Self {
        assert!(!matches!(target, Target::AtMost(_)), "the target of a size is a ratio");
        Self { name, work, unit: Unit::Bytes, target }
    }
}
