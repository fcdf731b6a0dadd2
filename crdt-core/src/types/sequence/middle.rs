//! Ranks for inserts into the middle of a sequence.
//!
//! Elements that share a gap evenly use up bits of their ranks, and then a level. But after an insert into the middle, the next
//! one likely goes to the new middle. So the elements keep close to their outer neighbours, and leave most of the gap there.

/// Neighbours stay this far apart, as `renamed.rs` shifts ranks a little.
pub(super) const STEP_MIN: u64 = 4;

/// A margin gets no smaller once about so many inserts fit its gap.
pub(super) const MARGINS_MAX: u64 = 4_096;

/// Where a new element stands to the middle, once the rest of its insert is there.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Middle {
    Before,
    RightAfter,
}

impl Middle {
    /// For the first of `len` elements at an index among `total` others. None if they do not touch the middle.
    pub(super) fn of(index: usize, len: u32, total: usize) -> Option<Self> {
        match total.midpoint(len as usize).checked_sub(index)? {
            0 => Some(Self::RightAfter),
            ahead => (ahead <= len as usize).then_some(Self::Before),
        }
    }

    /// A rank between two others, for the first of `len` elements.
    ///
    /// The last bit of the ranks tells the last margin. It shrinks with each insert that comes as expected. So a wrong guess wastes
    /// about as many bits as the right ones before it have saved.
    pub(super) fn rank(self, ranks: [i64; 2], len: u32) -> Option<i64> {
        let (low, high) = (ranks[0].min(ranks[1]), ranks[0].max(ranks[1]));
        let even = Some(high.abs_diff(low) / (u64::from(len) + 1)).filter(|even| *even >= 2 * STEP_MIN)?;
        let last = (1 << (low | high).trailing_zeros()).min(even);
        // The first inserts take half of the gap, so the margin has to shrink faster than that.
        let was_expected = high.trailing_zeros() <= even.ilog2();
        let margin = |wanted: u64| 1_i64 << wanted.max(even / MARGINS_MAX).max(STEP_MIN).ilog2();
        Some(match self {
            Self::Before => low + margin(if len == 1 { last / 2 } else { last }),
            // An odd multiple keeps the last bit.
            Self::RightAfter => high - i64::from(len | 1) * margin(last / if was_expected { 4 } else { 2 }),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inserts_of_any_one_length_leave_most_bits_of_a_gap() {
        for len in 1..=130 {
            let mut ranks = [0, 1 << 40];
            for total in (0..60).map(|turn| turn * len) {
                for done in 0..len {
                    let left = (len - done) as u32;
                    let Some(middle) = Middle::of(total / 2 + done, left, total + done) else { break };
                    ranks[usize::from(middle == Middle::RightAfter)] = middle.rank(ranks, left).unwrap();
                }
            }
            assert!(ranks[1] - ranks[0] > 1 << 30, "{len}");
        }
    }
}
