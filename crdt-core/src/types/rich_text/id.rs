//! The ids of flows, tables, rows and columns.
//!
//! The id of a table, row or column ends with a *stamp* of the dot that made it. It stays as it is when an undo copies entries.
//! It changes only when that dot moves to another replica id, as another table may have been made under the same dot.
//!
//! Rows and columns are ordered by their ids, which are fractions between 0 and 1, so a new one fits between any two.

use alloc::string::String;
use alloc::sync::Arc;

use crate::clock::dot::Dot;
use crate::codec::NAME_BYTES_MAX;
use crate::collections::hash::xxh3_64;
use crate::state::edit::checkpoint::Renaming;

/// The id of a [`Flow`](super::Flow). The default is that of the main text; a [`Table`](super::Table) has the others.
///
/// As text it is empty, or `table/row/column`. The flow of a row has no column, and that of a column no row.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct FlowId(Arc<str>);

impl FlowId {
    /// Reads what [`as_str`](Self::as_str) returned. Returns `None` if the text is no id.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        Some(Self(text.into())).filter(Self::is_valid)
    }

    /// Returns the id as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn of(table: &str, row: &str, column: &str) -> Self {
        Self([table, "/", row, "/", column].concat().into())
    }

    /// Splits the id into those of its table, its row and its column. A part that it lacks is empty.
    pub(super) fn parts(&self) -> [&str; 3] {
        let mut parts = self.0.splitn(3, '/');
        [(); 3].map(|()| parts.next().unwrap_or_default())
    }

    pub(super) fn renamed(&self, renaming: &Renaming) -> Self {
        match self.parts() {
            ["", ..] => self.clone(),
            [table, row, column] => Self::of(
                &renamed_table(table, renaming),
                &renamed_track(row, renaming),
                &renamed_track(column, renaming),
            ),
        }
    }

    pub(super) fn is_valid(&self) -> bool {
        let [table, row, column] = self.parts();
        let tracks = row.len() + column.len();
        let is_whole = tracks > 0 && self.0.len() == table.len() + tracks + 2;
        self.0.is_empty() || is_whole && table.len() == 2 * DIGIT && is_hex(table) && is_track(row) && is_track(column)
    }
}

/// The id of a row or column is a fraction, with digits of so many hexadecimal characters.
const DIGIT: usize = 8;
const ZERO: &str = "00000000";
const TRACK_MAX: usize = NAME_BYTES_MAX / 2;
/// How far a new track stays from a neighbour if it has no other.
const STEP: u64 = 1 << 16;

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Its last digit is not 0, so there is room between any two.
fn is_track(text: &str) -> bool {
    text.len() <= TRACK_MAX && text.len().is_multiple_of(DIGIT) && is_hex(text) && !text.ends_with(ZERO)
}

fn push_digit(to: &mut String, digit: u64) {
    for at in (0..DIGIT).rev() {
        to.push(char::from(b"0123456789abcdef"[(digit >> (4 * at) & 15) as usize]));
    }
}

/// A hash of the replica plus the counter, so the counter can be read from it. It is odd, as no id may end with the digit 0.
fn stamp(dot: Dot) -> u64 {
    xxh3_64(&dot.replica().to_bytes()).wrapping_add(dot.counter()) << 1 | 1
}

fn stamped(mut id: String, dot: Dot) -> String {
    push_digit(&mut id, stamp(dot) >> 32);
    push_digit(&mut id, stamp(dot));
    id
}

/// The new name of the dot that made an id, if that dot moves.
fn moved_dot(id: &str, renaming: &Renaming) -> Option<Dot> {
    let own = u64::from_str_radix(id.get(id.len().checked_sub(2 * DIGIT)?..)?, 16).ok()?;
    let first = renaming.first;
    let later = Some(own.wrapping_sub(stamp(first)) >> 1).filter(|later| *later < renaming.len)?;
    renaming.of(Dot::known(first.replica(), first.counter() + later))
}

pub(super) fn new_table(dot: Dot) -> String {
    stamped(String::new(), dot)
}

pub(super) fn renamed_table(id: &str, renaming: &Renaming) -> String {
    moved_dot(id, renaming).map_or_else(|| id.into(), new_table)
}

/// The new id lies right behind the old one, so all tracks keep their order.
pub(super) fn renamed_track(id: &str, renaming: &Renaming) -> String {
    moved_dot(id, renaming).map_or_else(|| id.into(), |dot| stamped([id, ZERO].concat(), dot))
}

/// Makes the id of a new track that sorts between the ids `before` and `after`, and ends with the stamp of `dot`. An
/// empty id stands for an edge of the table. It copies digits of `before` until it finds a position with a free digit
/// between both.
pub(super) fn track_between(before: &str, mut after: &str, dot: Dot) -> String {
    let mut id = String::new();
    loop {
        let digit = |track: &str| u64::from_str_radix(track.get(id.len()..id.len() + DIGIT)?, 16).ok();
        // The next digit of each neighbour. One that has none left does not limit the choice on its side.
        let neighbour_digits = (digit(before), digit(after));
        let (low, high) = (neighbour_digits.0.unwrap_or(0), neighbour_digits.1.unwrap_or(1 << 32));
        let half = (high - low) / 2;
        if half > 0 {
            // With a neighbour on one side only, stay near it, so that many more tracks can be added at that end before
            // ids grow.
            let free = match neighbour_digits {
                (Some(_), None) => low + half.min(STEP),
                (None, Some(_)) => high - half.min(STEP),
                _ => low + half,
            };
            push_digit(&mut id, free);
            // The stamp tells it from the tracks that others insert there at the same time.
            return stamped(id, dot);
        }

        push_digit(&mut id, low);

        // The id is now below `after` whatever follows, so that no longer limits its digits.
        if low < high {
            after = "";
        }
    }
}
