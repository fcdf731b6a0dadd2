//! One line of the table: which work, in which unit.

/// One line of the table.
#[derive(Debug)]
pub struct Row {
    /// Short and stable: filters and stored results name it.
    pub name: &'static str,
    /// The work, in the table's words.
    pub work: &'static str,
    pub unit: Unit,
    /// The name of the row with the same work at a smaller size.
    pub smaller: Option<&'static str>,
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

impl Row {
    pub const fn new(name: &'static str, work: &'static str, unit: Unit) -> Self {
        Self { name, work, unit, smaller: None }
    }

    pub const fn time(name: &'static str, work: &'static str) -> Self {
        Self::new(name, work, Unit::Time)
    }

    pub const fn ratio(name: &'static str, work: &'static str) -> Self {
        Self::new(name, work, Unit::Ratio)
    }

    pub const fn count(name: &'static str, work: &'static str) -> Self {
        Self::new(name, work, Unit::Count)
    }

    pub const fn bytes(name: &'static str, work: &'static str) -> Self {
        Self::new(name, work, Unit::Bytes)
    }

    /// A row that is named at run time. It lives until the program ends.
    pub fn kept(name: String, work: String, unit: Unit) -> &'static mut Self {
        Box::leak(Box::new(Self::new(name.leak(), work.leak(), unit)))
    }

    /// A timed row that is named at run time.
    pub fn kept_time(name: String, work: String) -> &'static Self {
        Self::kept(name, work, Unit::Time)
    }

    /// Makes two rows of it, which show how a cost grows. Each comes with its size.
    pub fn at_sizes(self, [small, large]: [usize; 2]) -> [(&'static Row, usize); 2] {
        let row = |size, sizes: String| {
            Self::kept(format!("{}/{size}", self.name), format!("{}: {sizes}", self.work), self.unit)
        };
        let (first, second) =
            (row(small, size_text(small)), row(large, format!("{} and {}", size_text(small), size_text(large))));
        second.smaller = Some(first.name);
        [(&*first, small), (&*second, large)]
    }
}

/// A size as the tables write it: `10⁴` or `2000`.
pub fn size_text(size: usize) -> String {
    const RAISED: [char; 10] = ['⁰', '¹', '²', '³', '⁴', '⁵', '⁶', '⁷', '⁸', '⁹'];
    let exponent = size.ilog10();
    match RAISED.get(exponent as usize) {
        Some(raised) if 10_usize.pow(exponent) == size => format!("10{raised}"),
        _ => size.to_string(),
    }
}
