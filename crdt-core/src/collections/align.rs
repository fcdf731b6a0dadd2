//! Common subsequences, in time that is about linear whatever the input.

use alloc::vec;
use alloc::vec::Vec;

use crate::collections::sort::Sort as _;

/// The hash of an element, and its index.
pub(crate) type Token = (u64, usize);

/// One search looks for so many differences.
const DIFFERENCES_MAX: usize = 256;

/// Which of these numbers are in a longest rising subsequence.
#[must_use]
pub fn rising(numbers: &[Option<usize>]) -> Vec<bool> {
    let mut ends = Vec::<usize>::new();
    let mut before = vec![None; numbers.len()];
    for (at, number) in numbers.iter().enumerate().filter(|(_, number)| number.is_some()) {
        let length = ends.partition_point(|end| numbers[*end] < *number);
        before[at] = ends[..length].last().copied();
        match ends.get_mut(length) {
            Some(end) => *end = at,
            None => ends.push(at),
        }
    }
    let mut found = vec![false; numbers.len()];
    for at in core::iter::successors(ends.last().copied(), |at| before[*at]) {
        found[at] = true;
    }
    found
}

/// A multimap from hashes to indexes, as a sorted list of tokens.
pub(crate) struct Index(Vec<Token>);

impl Index {
    pub(crate) fn new(mut tokens: Vec<Token>) -> Self {
        tokens.order();
        Self(tokens)
    }

    /// Iterates over the groups of tokens that have the same hash, in ascending order.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &[Token]> {
        self.0.chunk_by(|one, other| one.0 == other.0)
    }

    /// Returns the tokens with this hash, ascending by index.
    pub(crate) fn get(&self, hash: u64) -> &[Token] {
        &self.0[self.0.partition_point(|token| token.0 < hash)..self.0.partition_point(|token| token.0 <= hash)]
    }
}

/// Pairs the indexes of equal tokens, ascending on both sides.
///
/// With few differences, this is a longest common subsequence (Myers 1986). With more, the tokens that each side has once hold
/// the sides together, as in patience diff.
pub(crate) fn align(old: &[Token], new: &[Token]) -> Vec<(usize, usize)> {
    // A token that the other side lacks cannot be paired, so it is dropped before the search.
    let [olds, news] = [old, new].map(|side| Index::new(side.to_vec()));
    let shared = |side: &[Token], other: &Index| {
        side.iter().copied().filter(|it| !other.get(it.0).is_empty()).collect::<Vec<_>>()
    };
    let old = shared(old, &news);
    let new = shared(new, &olds);
    let mut pairs = Vec::new();
    if search(&old, &new, &mut pairs) == (old.len(), new.len()) {
        return pairs;
    }

    // The search has given up. Tokens that each side has once, and that keep their order, become anchors.
    pairs.clear();
    let only = |(hash, _): &Token| match (olds.get(*hash), news.get(*hash)) {
        ([(_, was)], [_]) => Some(old.partition_point(|token| token.1 < *was)),
        _ => None,
    };
    // For each token of `new`, this is its position in `old` if it is unique. A last anchor lies behind both ends.
    let mut anchors: Vec<_> = new.iter().map(only).collect();
    anchors.push(Some(old.len()));

    // Each stretch between two anchors is searched apart, in as many bounded searches as it takes. `x` and `y` are how
    // far `old` and `new` are done, and the next anchor lies at `old_anchor` and `new_anchor`.
    let (mut x, mut y) = (0, 0);
    for (new_anchor, keeps_order) in rising(&anchors).into_iter().enumerate() {
        let (true, Some(old_anchor)) = (keeps_order, anchors[new_anchor]) else { continue };
        while x < old_anchor && y < new_anchor {
            let (old_done, new_done) = search(&old[x..old_anchor], &new[y..new_anchor], &mut pairs);
            x += old_done;
            y += new_done;
        }
        x = old_anchor;
        y = new_anchor;
    }
    pairs
}

/// Runs Myers' search for up to `DIFFERENCES_MAX` insertions and removals. A *way* is a sequence of those, which has
/// consumed `x` tokens of `old` and `y` of `new`.
///
/// Appends the pairs of equal tokens on the way that gets furthest, and returns its `(x, y)`. If that is short of the
/// ends, the caller can search on from there.
fn search(old: &[Token], new: &[Token], pairs: &mut Vec<(usize, usize)>) -> (usize, usize) {
    /// Where a way is after its last difference and the equal tokens behind that.
    #[derive(Clone, Copy)]
    struct End {
        x: usize,
        y: usize,
        equal: usize,
        previous: usize,
    }

    let slide = |x: usize, y: usize, previous| {
        let equal = old.iter().skip(x).zip(new.iter().skip(y)).take_while(|(one, other)| one.0 == other.0).count();
        End { x: x + equal, y: y + equal, equal, previous }
    };
    // A way that has run past the end of a side is invalid, and must never count as the best.
    let progress = |end: &End| if end.x <= old.len() && end.y <= new.len() { end.x + end.y } else { 0 };
    let mut ends = Vec::from([slide(0, 0, 0)]);
    let mut best = 0;
    for differences in 1..=DIFFERENCES_MAX {
        if progress(&ends[best]) == old.len() + new.len() {
            break;
        }
        // `ends` has a row for each number of differences, and in it one way for each number of removals among them.
        // Each new way extends one of the previous row, which begins at `row`, by an insertion or a removal.
        let row = ends.len() - differences;
        for removed in 0..=differences {
            // Two ways lead here: one with as many removals by an insertion, and one with a removal less by a removal.
            // Take the one that gets further in `old`. The first and the last way of a row have no choice.
            let inserts = removed == 0 || removed < differences && ends[row + removed - 1].x < ends[row + removed].x;
            let previous = row + removed - usize::from(!inserts);
            let end =
                slide(ends[previous].x + usize::from(!inserts), ends[previous].y + usize::from(inserts), previous);
            if progress(&end) > progress(&ends[best]) {
                best = ends.len();
            }
            ends.push(end);
        }
    }

    // Trace the best way back to its start. That finds its pairs in reverse.
    let start = pairs.len();
    for at in core::iter::successors(Some(best), |at| (*at > 0).then(|| ends[*at].previous)) {
        let End { x, y, equal, .. } = ends[at];
        for back in 1..=equal {
            pairs.push((old[x - back].1, new[y - back].1));
        }
    }

    pairs[start..].reverse();
    (ends[best].x, ends[best].y)
}
