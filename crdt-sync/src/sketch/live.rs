//! The sketch that is kept up to date.

use std::sync::OnceLock;

use crdt_core::clocks::{Dot, DotSet};

use super::alphabet::narrow;
use super::{Alphabet, Mapping, SketchKey, cells_of, take_out};
use crate::wire::Cell;

/// How many cells are kept: enough for some 700 differences.
const KEPT: usize = 1_024;

/// The first cells over all live dots, and the sum of their hashes, kept up to date with each dot that comes or goes.
///
/// Cells are linear, so those over the dots which a peer has seen too are these less what it has not seen: a repair
/// costs what differs, whatever the state's size.
#[derive(Clone, Debug)]
pub struct LiveSketch {
    key: SketchKey,
    is_asleep: bool,
    /// Made when a repair first asks for them. Most repairs are served from the log, and never do.
    cells: OnceLock<Vec<Narrow>>,
    len: u64,
    sum: u64,
}

/// A cell with a symbol of eight bytes: half the memory, and so half the cache that an update touches.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct Narrow {
    symbol: u64,
    check: u32,
    count: u8,
}

impl LiveSketch {
    /// Of no dots.
    #[must_use]
    pub fn new(key: SketchKey) -> Self {
        Self::of(key, &DotSet::new())
    }

    /// Of these dots.
    #[must_use]
    pub fn of(key: SketchKey, live: &DotSet) -> Self {
        let mut sketch = Self::asleep(key);
        sketch.wake(|| live.clone());
        sketch.cells(|| live.clone());
        sketch
    }

    /// Not kept up to date until [`wake`](Self::wake): as long as nobody is there to repair with, an edit need not pay
    /// for it.
    #[must_use]
    pub const fn asleep(key: SketchKey) -> Self {
        Self { key, is_asleep: true, cells: OnceLock::new(), len: 0, sum: 0 }
    }

    /// From now on it is kept up to date. Costs the runs of live dots the first time.
    pub fn wake(&mut self, live: impl FnOnce() -> DotSet) {
        if core::mem::take(&mut self.is_asleep) {
            self.cells.take();
            self.change(&live(), &DotSet::new());
        }
    }

    /// Whether it is not kept up to date.
    #[must_use]
    pub const fn is_asleep(&self) -> bool {
        self.is_asleep
    }

    /// A dot that was not live came to life.
    pub fn add(&mut self, dot: Dot) {
        self.change(&DotSet::from_iter([dot]), &DotSet::new());
    }

    /// A dot that was live is retired.
    pub fn remove(&mut self, dot: Dot) {
        self.change(&DotSet::new(), &DotSet::from_iter([dot]));
    }

    /// Some dots came to life, and others that were live are retired.
    pub fn change(&mut self, added: &DotSet, removed: &DotSet) {
        if self.is_asleep {
            return;
        }
        self.len = self.len.wrapping_add(added.len()).wrapping_sub(removed.len());
        self.sum = self.sum.wrapping_add(self.key.sum(added)).wrapping_sub(self.key.sum(removed));
        // After so large a change the cells are dropped. Making them again costs about as much, and may never be needed.
        if added.len() + removed.len() > KEPT as u64 + self.len / 4 {
            self.cells.take();
        }
        if let Some(cells) = self.cells.get_mut() {
            put(cells, self.key, added, 1);
            put(cells, self.key, removed, u8::MAX);
        }
    }

    /// Returns the kept cells, and computes them from the `live` dots if there are none yet.
    fn cells(&self, live: impl FnOnce() -> DotSet) -> &[Narrow] {
        self.cells.get_or_init(|| {
            let mut cells = vec![Narrow::default(); KEPT];
            put(&mut cells, self.key, &live(), 1);
            cells
        })
    }

    /// The key of its hashes.
    #[must_use]
    pub const fn key(&self) -> SketchKey {
        self.key
    }

    /// How many dots there are.
    #[must_use]
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The sum of the dots' hashes: equal sums mean equal sets, forgery aside.
    #[must_use]
    pub const fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns whether the kept cells can serve as the first `count` ones for this alphabet and key.
    #[must_use]
    pub(crate) fn serves(&self, count: usize, alphabet: &Alphabet, key: SketchKey) -> bool {
        count <= KEPT && !alphabet.is_wide() && key == self.key
    }

    /// Returns the first `count` cells over the live dots apart from `without`. If the kept cells serve, this costs
    /// only the dots in `without`. Otherwise it goes through the remaining dots, which `live` returns.
    pub(crate) fn first(
        &self,
        count: usize,
        without: &DotSet,
        alphabet: &Alphabet,
        key: SketchKey,
        live: impl FnOnce() -> DotSet,
    ) -> Vec<Cell> {
        if !self.serves(count, alphabet, key) {
            return cells_of(&live(), alphabet, key, 0..count);
        }
        let widen = |cell: &Narrow| Cell { symbol: u128::from(cell.symbol), check: cell.check, count: cell.count };
        let all = || {
            let mut all = live();
            all.union_with(without);
            all
        };
        let mut cells: Vec<Cell> = self.cells(all)[..count].iter().map(widen).collect();
        take_out(&mut cells, without.iter(), alphabet, key);
        cells
    }
}

/// Adds each dot `count` times, modulo 256.
fn put(cells: &mut [Narrow], key: SketchKey, dots: &DotSet, count: u8) {
    let mut put = |dot| {
        let symbol = narrow(dot);
        let (place, check) = key.hash(u128::from(symbol), false);
        for index in Mapping::new(place) {
            let Some(cell) = cells.get_mut(index) else { break };
            cell.symbol ^= symbol;
            cell.check ^= check;
            cell.count = cell.count.wrapping_add(count);
        }
    };
    // Most changes have one dot or none. These need no iterator over the set.
    match dots.only_run() {
        Some((replica, first, last)) if first == last => {
            if let Some(dot) = Dot::new(replica, first) {
                put(dot);
            }
        }
        None if dots.is_empty() => {}
        _ => dots.iter().for_each(&mut put),
    }
}
