//! Keeps the log: recent records that can still be sent to a peer again.
//!
//! All records are indexed here, and the newest are also cached in decoded form. Methods that drop records return their
//! dots, so that the store deletes them, too.

use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::small::Nested as _;

use crate::model::Model;
use crate::persistence::LogEntry;
use crate::primitives::{Limits, Own, Wall};
use crate::repair::LogIndex;
use crate::wire::Record;

/// About what a record takes in the index, and in a store in memory, beside its bytes.
const INDEXED_BYTES: usize = 384;
/// About what a decoded record takes, beside [`DECODED_FACTOR`] times its bytes.
const DECODED_BYTES: usize = 1_024;
const DECODED_FACTOR: usize = 4;
/// These estimates are held against a limit of at least this. Below it, only encoded bytes count.
const ESTIMATED_LIMIT_MIN: usize = 1 << 20;

/// A page has a short log anyway.
const ESTIMATES_MEMORY: bool = cfg!(not(crdt_small));

/// Durable records by their dots, under a budget that no peer can stretch: what the log can't serve, a repair rebuilds
/// from the state. The newest are in memory, the rest on disk.
pub(crate) struct Log<S: Model> {
    items: BTreeMap<Own, Item<S>>,
    /// In the order in which they came: what goes first.
    order: VecDeque<Own>,
    /// Those in memory, in the order in which they came.
    in_memory: VecDeque<Own>,
    dots: DotSet,
    bytes: usize,
    memory_bytes: usize,
}

struct Item<S: Model> {
    record: Option<Arc<Record<S>>>,
    logged_ms: u64,
    len: usize,
    hash: u64,
}

impl<S: Model> LogIndex for Log<S> {
    fn holds(&self, dots: &DotSet) -> bool {
        dots.is_subset(&self.dots)
    }

    fn bytes_of(&self, dots: &DotSet) -> usize {
        self.touching(dots).map(|(_, item)| item.len).sum()
    }

    fn largest_of(&self, dots: &DotSet) -> usize {
        self.touching(dots).map(|(_, item)| item.len).max().unwrap_or(0)
    }
}

/// What the log has of some dots.
pub(crate) struct Found<S: Model> {
    /// Records in memory.
    pub(crate) records: Vec<Arc<Record<S>>>,
    /// Dots of records that have to be fetched from disk.
    pub(crate) on_disk: DotSet,
    /// Dots of no record here.
    pub(crate) missing: DotSet,
}

impl<S: Model> Log<S> {
    pub(crate) fn new(entries: &[LogEntry]) -> Self {
        let mut log = Self {
            items: BTreeMap::new(),
            order: VecDeque::new(),
            in_memory: VecDeque::new(),
            dots: DotSet::new(),
            bytes: 0,
            memory_bytes: 0,
        };
        for entry in entries {
            log.add(*entry, None);
        }
        log
    }

    fn add(&mut self, entry: LogEntry, record: Option<Arc<Record<S>>>) {
        let LogEntry { own, logged_ms, len, hash } = entry;
        self.dots.insert_run(own.replica, own.first, own.last);
        self.bytes += len;
        self.order.push_back(own);
        self.items.insert(own, Item { record, logged_ms, len, hash });
    }

    /// Adds a record to the index and the cache, and evicts the oldest ones from the cache while it is too large.
    /// `entry` has its length and hash. Returns false if it is there already.
    pub(crate) fn insert(&mut self, record: Arc<Record<S>>, entry: LogEntry, limits: &Limits) -> bool {
        let own = record.own;
        if self.items.contains_key(&own) {
            return false;
        }

        self.add(entry, Some(record));
        self.in_memory.push_back(own);
        self.memory_bytes += entry.len;
        while self.memory_bytes > limits.log_memory_bytes_max || self.has_too_many_decoded(limits) {
            let Some(oldest) = self.in_memory.pop_front() else { break };
            if let Some(item) = self.items.get_mut(&oldest) {
                item.record = None;
                self.memory_bytes -= item.len;
            }
        }
        true
    }

    /// Returns whether the cached records take more memory than allowed, by an estimate of their decoded size.
    fn has_too_many_decoded(&self, limits: &Limits) -> bool {
        let decoded_bytes = DECODED_FACTOR * self.memory_bytes + DECODED_BYTES * self.in_memory.len();
        ESTIMATES_MEMORY && decoded_bytes > limits.log_memory_bytes_max.max(ESTIMATED_LIMIT_MIN)
    }

    /// Returns the size that counts against [`Limits::log_bytes_max`]: the bytes of the records, or the estimate for
    /// their index if that is larger.
    fn charged_bytes(&self, limits: &Limits) -> usize {
        let is_estimated = ESTIMATES_MEMORY && limits.log_bytes_max >= ESTIMATED_LIMIT_MIN;
        if is_estimated { self.bytes.max(INDEXED_BYTES * self.items.len()) } else { self.bytes }
    }

    /// Drops the oldest records while they are stable, except for a short tail. Only a replica that is not active can
    /// still ask for them. The caller updates `dots`.
    fn drop_stable(&mut self, stable: &DotSet, limits: &Limits, dropped: &mut Vec<Own>) {
        let tail_bytes = limits.log_memory_bytes_max.max(ESTIMATED_LIMIT_MIN);
        while self.bytes + INDEXED_BYTES * self.items.len() > tail_bytes {
            let Some(oldest) = self.order.front().copied().filter(|oldest| oldest.is_within(stable)) else { break };
            self.order.pop_front();
            self.drop_item(oldest, dropped);
        }
    }

    /// Returns whether a record that is here says something else of the same dots. As records are never cut, one that
    /// has only some of them in common does.
    pub(crate) fn contradicts(&self, record: &Record<S>) -> bool {
        match self.items.get(&record.own) {
            // By the bytes, which name a long key once. To compare entries would copy it for each.
            Some(item) => item.hash != record.hash64(),
            None => self.touching(&record.own.to_dot_set()).next().is_some(),
        }
    }

    /// Returns the hash of the record that begins with this dot.
    pub(crate) fn hash_of(&self, first: Dot) -> Option<u64> {
        let from = Own { replica: first.replica(), first: first.counter(), last: 0 };
        let (own, item) = self.items.range(from..).next()?;
        ((own.replica, own.first) == (from.replica, from.first)).then_some(item.hash)
    }

    /// Returns the encoded length of the record with these dots, or 0 if it is not here.
    pub(crate) fn len_of(&self, own: Own) -> usize {
        self.items.get(&own).map_or(0, |item| item.len)
    }

    /// Returns the bytes of all records.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the records that have any of these dots. One that spans several runs comes once for each.
    fn touching<'l>(&'l self, dots: &'l DotSet) -> impl Iterator<Item = (&'l Own, &'l Item<S>)> {
        dots.runs().through(move |(replica, first, last)| {
            // The record that starts before the run may reach into it.
            let reaching = self.items.range(..Own { replica, first, last: 0 }).next_back();
            let reaching = reaching.filter(move |(own, _)| own.replica == replica && own.last >= first);
            let inside =
                self.items.range(Own { replica, first, last: 0 }..=Own { replica, first: last, last: u64::MAX });
            reaching.into_iter().chain(inside)
        })
    }

    /// Returns the records that these dots lie in, the sooner written ones of each replica first.
    pub(crate) fn find(&self, dots: &DotSet) -> Found<S> {
        self.find_within(dots, usize::MAX)
    }

    /// Finds records like [`find`](Self::find), but stops once they have more than `bytes_max`. It costs what is found.
    pub(crate) fn find_within(&self, dots: &DotSet, bytes_max: usize) -> Found<S> {
        let mut bytes = 0;
        let mut found = Found { records: Vec::new(), on_disk: DotSet::new(), missing: dots.difference(&self.dots) };
        let mut last = None;
        for (own, item) in self.touching(dots) {
            // Two runs may lie in one record.
            if last.replace(*own) == Some(*own) {
                continue;
            }
            if bytes > bytes_max {
                break;
            }
            bytes += item.len;
            match &item.record {
                Some(record) => found.records.push(record.clone()),
                None => {
                    found.on_disk.insert_run(own.replica, own.first, own.last);
                }
            }
        }
        found
    }

    /// Forgets the oldest records, as long as they lie within these dots. Says which.
    pub(crate) fn forget_oldest(&mut self, dots: &DotSet) -> Vec<Own> {
        let mut dropped = Vec::new();
        while let Some(oldest) = self.order.pop_front_if(|oldest| oldest.is_within(dots)) {
            self.drop_item(oldest, &mut dropped);
            self.dots.subtract(&oldest.to_dot_set());
        }
        dropped
    }

    /// Drops the records that are too old or exceed the budget, and returns them.
    ///
    /// For the budget, stable records go first. Then come the oldest of other writers, which those may have as well,
    /// and last those of `me`.
    pub(crate) fn truncate(&mut self, now: Wall, me: ReplicaId, stable: &DotSet, limits: &Limits) -> Vec<Own> {
        let mut dropped = Vec::new();
        let age_max = u64::try_from(limits.log_age_max.as_millis()).unwrap_or(u64::MAX);
        while let Some(oldest) = self.order.front().copied() {
            let expired = self.items.get(&oldest).is_none_or(|item| now.0.saturating_sub(item.logged_ms) > age_max);
            if !expired {
                break;
            }
            self.order.pop_front();
            self.drop_item(oldest, &mut dropped);
        }

        if ESTIMATES_MEMORY {
            self.drop_stable(stable, limits, &mut dropped);
        }

        // A full log is cut to 1/64 below its budget, so that one pass makes room for many further records.
        let is_full = self.charged_bytes(limits) > limits.log_bytes_max;
        let kept_max = limits.log_bytes_max - limits.log_bytes_max / 64;

        // Each pass drops the oldest records for which `first` is true: the stable ones, and then those of other
        // writers.
        for first in [&|own: &Own| own.is_within(stable), &|own: &Own| own.replica != me] as [&dyn Fn(&Own) -> bool; 2]
        {
            if !is_full || self.charged_bytes(limits) <= kept_max {
                break;
            }
            let mut kept = VecDeque::new();
            for own in core::mem::take(&mut self.order) {
                if self.charged_bytes(limits) > kept_max && first(&own) {
                    self.drop_item(own, &mut dropped);
                } else {
                    kept.push_back(own);
                }
            }
            self.order = kept;
        }

        // If that was not enough, own records go as well.
        while is_full && self.charged_bytes(limits) > kept_max {
            let Some(oldest) = self.order.pop_front() else { break };
            self.drop_item(oldest, &mut dropped);
        }
        if !dropped.is_empty() {
            let gone: DotSet = dropped.iter().fold(DotSet::new(), |mut gone, own| {
                gone.insert_run(own.replica, own.first, own.last);
                gone
            });
            self.dots.subtract(&gone);
        }
        dropped
    }

    /// Forgets the records of these dots, which hold no others. Says which.
    pub(crate) fn withdraw(&mut self, dots: &DotSet) -> Vec<Own> {
        let mut dropped = Vec::new();
        self.in_memory.retain(|own| !own.touches(dots));
        for own in core::mem::take(&mut self.order) {
            if own.touches(dots) { self.drop_item(own, &mut dropped) } else { self.order.push_back(own) }
        }
        self.dots.subtract(dots);
        dropped
    }

    /// Removes a record from the index and the cache, and appends it to `dropped`. The caller updates `order` and
    /// `dots`.
    fn drop_item(&mut self, own: Own, dropped: &mut Vec<Own>) {
        let Some(item) = self.items.remove(&own) else { return };
        self.bytes -= item.len;
        if item.record.is_some() {
            self.memory_bytes -= item.len;
            // The oldest leave first, so it is near the front.
            if let Some(at) = self.in_memory.iter().position(|other| *other == own) {
                self.in_memory.remove(at);
            }
        }
        dropped.push(own);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Payload;
    use crdt_core::clocks::Dot;
    use crdt_core::{Delta, OrSet, ReplicaId, Timestamp};

    const A: ReplicaId = ReplicaId::from_u128(1);
    const B: ReplicaId = ReplicaId::from_u128(2);

    fn record(first: u64, last: u64) -> Arc<Record<OrSet<u64>>> {
        record_of(A, first, last)
    }

    fn record_of(replica: ReplicaId, first: u64, last: u64) -> Arc<Record<OrSet<u64>>> {
        let own = Own { replica, first, last };
        Arc::new(Record {
            own,
            after: DotSet::new(),
            time: Timestamp::default(),
            payload: Payload::Edit(Delta::retiring(own.to_dot_set(), DotSet::new())),
            extensions: Vec::new(),
        })
    }

    fn dots(counters: impl IntoIterator<Item = u64>) -> DotSet {
        counters.into_iter().map(|counter| Dot::new(A, counter).unwrap()).collect()
    }

    fn entry(record: &Record<OrSet<u64>>, at: usize) -> LogEntry {
        LogEntry { own: record.own, logged_ms: at as u64, len: 10, hash: record.hash64() }
    }

    fn filled(limits: &Limits) -> Log<OrSet<u64>> {
        let mut log = Log::new(&[]);
        for (at, (first, last)) in [(1, 3), (4, 4), (5, 9), (20, 29)].into_iter().enumerate() {
            assert!(log.insert(record(first, last), entry(&record(first, last), at), limits));
            assert!(!log.insert(record(first, last), entry(&record(first, last), at), limits));
        }
        log
    }

    #[test]
    fn records_are_found_by_any_of_their_dots() {
        let log = filled(&Limits::default());
        let found = log.find(&dots([2, 8, 9, 10, 25, 27]));
        assert_eq!(found.records.iter().map(|record| record.own.first).collect::<Vec<_>>(), [1, 5, 20]);
        assert_eq!(found.missing, dots([10]));
        assert!(found.on_disk.is_empty());
        assert!(log.holds(&dots(20..=29)) && !log.holds(&dots([10])));
        assert_eq!(log.bytes_of(&dots([4, 5])), 20);
    }

    #[test]
    fn the_older_records_leave_memory_and_stay_in_the_log() {
        let limits = Limits { log_memory_bytes_max: 20, ..Limits::default() };
        let log = filled(&limits);
        let found = log.find(&dots(1..=29));
        assert_eq!(found.records.iter().map(|record| record.own.first).collect::<Vec<_>>(), [5, 20]);
        assert_eq!(found.on_disk, dots(1..=4));
    }

    #[test]
    fn over_its_budget_the_log_drops_what_all_have_and_then_the_oldest() {
        let mut log = filled(&Limits::default());
        let limits = Limits { log_bytes_max: 20, ..Limits::default() };
        let dropped = log.truncate(Wall(10), B, &dots(5..=9), &limits);
        assert_eq!(dropped.iter().map(|own| own.first).collect::<Vec<_>>(), [5, 1]);
        assert!(log.holds(&dots([4, 20])) && !log.holds(&dots([5])) && !log.holds(&dots([1])));
        assert_eq!(log.bytes(), 20);
    }

    #[test]
    fn a_writer_drops_its_own_records_last() {
        let mut log = filled(&Limits::default());
        let theirs = record_of(B, 1, 1);
        log.insert(theirs.clone(), entry(&theirs, 9), &Limits::default());
        let dropped = |log: &mut Log<OrSet<u64>>, log_bytes_max| {
            let limits = Limits { log_bytes_max, ..Limits::default() };
            log.truncate(Wall(10), A, &dots([4]), &limits)
        };
        assert_eq!(dropped(&mut log, 40), [record(4, 4).own], "what all have");
        assert_eq!(dropped(&mut log, 30), [theirs.own], "the newest, as it is another one's");
        assert_eq!(dropped(&mut log, 20), [record(1, 3).own], "the bound holds all the same");
    }

    #[test]
    fn a_record_that_says_something_else_is_found_out_when_it_has_left_memory() {
        for limits in [Limits::default(), Limits { log_memory_bytes_max: 0, ..Limits::default() }] {
            let log = filled(&limits);
            let mut other = (*record(5, 9)).clone();
            assert!(!log.contradicts(&other));
            other.time = Timestamp::new(1, 0);
            assert!(log.contradicts(&other));
            assert!(log.contradicts(&record(5, 8)) && log.contradicts(&record(8, 12)), "other parts of the same dots");
            assert!(!log.contradicts(&record(40, 41)), "of what is not here it knows nothing");
        }
    }

    /// Logs records of ten bytes, one after the other. Returns how many the log has then, and how many of them are decoded.
    fn after_tiny_records(count: u64, stable: &DotSet, limits: &Limits) -> (usize, usize) {
        let mut log = Log::new(&[]);
        for counter in 1..=count {
            let record = record(counter, counter);
            log.insert(record.clone(), entry(&record, 0), limits);
            log.truncate(Wall(0), A, stable, limits);
        }
        assert!(log.holds(&dots(count - 100..=count)), "the newest stay");
        (log.items.len(), log.in_memory.len())
    }

    #[test]
    fn of_the_records_that_all_have_only_a_tail_stays() {
        let limits = Limits { log_memory_bytes_max: 1 << 20, ..Limits::default() };
        let (logged, decoded) = after_tiny_records(6_000, &dots(1..=6_000), &limits);
        assert!(logged < 3_000 && decoded < 1_000, "{logged} records, {decoded} of them decoded");

        let (logged, _) = after_tiny_records(6_000, &dots(1..=10), &limits);
        assert_eq!(logged, 5_990, "an active replica lacks these");
    }

    #[test]
    fn tiny_records_that_a_replica_lacks_count_with_their_index() {
        let limits = Limits { log_bytes_max: 1 << 20, ..Limits::default() };
        let (logged, _) = after_tiny_records(6_000, &DotSet::new(), &limits);
        assert!(logged < 3_000, "{logged}");
    }

    #[test]
    fn what_is_too_old_goes_whatever_the_room() {
        let mut log = filled(&Limits::default());
        let limits = Limits { log_age_max: core::time::Duration::from_millis(5), ..Limits::default() };
        let dropped = log.truncate(Wall(7), B, &DotSet::new(), &limits);
        assert_eq!(dropped.iter().map(|own| own.first).collect::<Vec<_>>(), [1, 4]);
    }
}
