//! The ids of flows, tables, rows and columns.
//!
//! They name no dots. So they stay as they are when an undo copies entries, and when edits move to another replica id.

use alloc::string::String;
use alloc::sync::Arc;

use crate::Dot;
use crate::codec::NAME_BYTES_MAX;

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

    /// The table, the row and the column.
    pub(super) fn parts(&self) -> [&str; 3] {
        let mut parts = self.0.splitn(3, '/');
        [(); 3].map(|()| parts.next().unwrap_or_default())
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
const TRACK_MAX: usize = NAME_BYTES_MAX / 2;
/// How far a new track stays from a neighbour if it has no other.
const STEP: u64 = 1 << 16;

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Its last digit is not 0, so there is room between any two.
fn is_track(text: &str) -> bool {
    text.len() <= TRACK_MAX && text.len().is_multiple_of(DIGIT) && is_hex(text) && !text.ends_with("00000000")
}

fn push_digit(to: &mut String, digit: u64) {
    (0..DIGIT).rev().for_each(|at| to.push(char::from(b"0123456789abcdef"[(digit >> (4 * at) & 15) as usize])));
}

/// A hash that is the same on every platform, by the rounds of SplitMix64.
pub(super) fn mix(seed: u64, dot: Dot) -> u64 {
    let replica = u128::from_be_bytes(dot.replica().to_bytes());
    [replica as u64, (replica >> 64) as u64, dot.counter()].into_iter().fold(seed, |hash, word| {
        let hash = (hash ^ word).wrapping_add(0x9e37_79b9_7f4a_7c15);
        let hash = (hash ^ hash >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let hash = (hash ^ hash >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        hash ^ hash >> 31
    })
}

pub(super) fn new_table(dot: Dot) -> String {
    let (mut id, hash) = (String::new(), mix(0, dot));
    push_digit(&mut id, hash >> 32);
    push_digit(&mut id, hash);
    id
}

/// An id between those of two tracks. An empty one stands for an edge of the table.
pub(super) fn track_between(before: &str, mut after: &str, dot: Dot) -> String {
    let mut id = String::new();
    loop {
        let digit = |track: &str| u64::from_str_radix(track.get(id.len()..id.len() + DIGIT)?, 16).ok();
        let ends = (digit(before), digit(after));
        let (low, high) = (ends.0.unwrap_or(0), ends.1.unwrap_or(1 << 32));
        let half = (high - low) / 2;
        if half > 0 {
            let free = match ends {
                (Some(_), None) => low + half.min(STEP),
                (None, Some(_)) => high - half.min(STEP),
                _ => low + half,
            };
            push_digit(&mut id, free);
            // Tells it from what others insert there at the same time.
            push_digit(&mut id, mix(0, dot) | 1);
            return id;
        }
        push_digit(&mut id, low);
        if low < high {
            after = "";
        }
    }
}
