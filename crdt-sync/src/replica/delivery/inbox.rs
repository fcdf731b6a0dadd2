//! Buffers records that have arrived before their causes.
//!
//! The *causes* of a record are its writer's previous dot and, in causal mode, the dots in `after`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

use crate::model::Model;
use crate::primitives::few::Few;
use crate::primitives::{Limits, Mode, Own};
use crate::wire::Record;

/// Holds records until their causes are here. What waits is neither announced nor acknowledged, so dropping it is safe:
/// its gap brings it back.
pub(crate) struct Inbox<S: Model> {
    parked: BTreeMap<Own, Parked<S>>,
    /// What each waits for: one missing dot at a time.
    waiting: BTreeSet<(Dot, Own)>,
    per_writer: Few<ReplicaId, usize>,
    bytes: usize,
}

/// What a record takes here beside its bytes, about.
const OVERHEAD: usize = 512;
/// What each further run of its causes takes. On the wire that can be two bytes.
const CAUSE_BYTES: usize = 80;

struct Parked<S: Model> {
    record: Arc<Record<S>>,
    len: usize,
    missing: Dot,
    /// The last dot of each run of causes that was missing at the last look. Without them, a record with n causes could be
    /// woken n times, and look at all n each time.
    later: Vec<Dot>,
}

impl<S: Model> Parked<S> {
    /// Returns the next cause that the record has to wait for, or `None` if it has them all.
    fn next_missing(&mut self, received: &DotSet, mode: Mode) -> Option<Dot> {
        while let Some(dot) = self.later.pop() {
            if !received.contains(dot) {
                return Some(dot);
            }
        }
        let first = missing_cause(&self.record, received, mode)?;
        if mode == Mode::Causal {
            for (replica, _, last) in self.record.after.difference(received).runs() {
                self.later.extend(Dot::new(replica, last));
            }
        }
        Some(first)
    }
}

/// Returns the first cause of a record that was not received yet, or `None` if the record may be applied. In immediate
/// mode, nothing is waited for.
pub(crate) fn missing_cause<S: Model>(record: &Record<S>, received: &DotSet, mode: Mode) -> Option<Dot> {
    if mode == Mode::Immediate {
        return None;
    }

    let own = record.own;
    if own.first > 1 {
        let previous = Dot::new(own.replica, own.first - 1)?;
        if !received.contains(previous) {
            return Some(previous);
        }
    }

    // The remaining mode, FIFO, waits only for the earlier edits of the same writer.
    match mode {
        Mode::Causal if !record.after.is_subset(received) => record.after.difference(received).iter().next(),
        _ => None,
    }
}

/// Sorts records so that each comes after those of its causes that are not `received` already. Returns `None` if a
/// cause is missing altogether. It costs as much as receiving them in the given order.
pub(crate) fn in_causal_order<S: Model>(
    records: Vec<Arc<Record<S>>>,
    mut received: DotSet,
    mode: Mode,
) -> Option<Vec<Arc<Record<S>>>> {
    // Act out the delivery: each record is parked in a private inbox until its causes have been put in order.
    let unbounded = Limits { inbox_records_max: usize::MAX, inbox_bytes_max: usize::MAX, ..Limits::default() };
    let mut inbox = Inbox::new();
    let mut ordered = Vec::with_capacity(records.len());
    for record in records {
        let mut ready = vec![record];
        while let Some(record) = ready.pop() {
            if let Some(missing) = missing_cause(&record, &received, mode) {
                inbox.park(record, 0, missing, &unbounded);
                continue;
            }
            let own = record.own;
            received.insert_run(own.replica, own.first, own.last);
            ready.extend(inbox.ready(&own.to_dot_set(), &received, mode));
            ordered.push(record);
        }
    }
    (inbox.len() == 0).then_some(ordered)
}

impl<S: Model> Inbox<S> {
    pub(crate) fn new() -> Self {
        Self { parked: BTreeMap::new(), waiting: BTreeSet::new(), per_writer: Few::new(), bytes: 0 }
    }

    /// Parks a record of `len` encoded bytes until the dot `missing` arrives. Returns false if it was dropped instead,
    /// because the inbox or its writer's share is full. A duplicate changes nothing.
    pub(crate) fn park(&mut self, record: Arc<Record<S>>, len: usize, missing: Dot, limits: &Limits) -> bool {
        let own = record.own;
        if self.parked.contains_key(&own) {
            return true;
        }

        // From here on, `len` estimates the memory that the parked record takes.
        let len = len + OVERHEAD + CAUSE_BYTES * record.after.run_count().saturating_sub(1);
        let of_writer = self.per_writer.get(&own.replica).copied().unwrap_or(0);
        if of_writer >= limits.inbox_records_max || self.bytes + len > limits.inbox_bytes_max {
            return false;
        }

        self.per_writer.insert(own.replica, of_writer + 1);
        self.bytes += len;
        self.waiting.insert((missing, own));
        self.parked.insert(own, Parked { record, len, missing, later: Vec::new() });
        true
    }

    fn take(&mut self, own: Own) -> Option<Arc<Record<S>>> {
        let parked = self.parked.remove(&own)?;
        self.waiting.remove(&(parked.missing, own));
        self.bytes -= parked.len;
        if let Some(of_writer) = self.per_writer.get_mut(&own.replica) {
            *of_writer -= 1;
            if *of_writer == 0 {
                self.per_writer.remove(&own.replica);
            }
        }
        Some(parked.record)
    }

    /// Wakes the records that waited for one of the `arrived` dots, and takes out those whose causes are all `received`
    /// now. Each of the others goes on to wait for its next missing cause.
    pub(crate) fn ready(&mut self, arrived: &DotSet, received: &DotSet, mode: Mode) -> Vec<Arc<Record<S>>> {
        let mut woken = Vec::new();
        for (replica, first, last) in arrived.runs() {
            let (Some(first), Some(last)) = (Dot::new(replica, first), Dot::new(replica, last)) else { continue };

            // `waiting` is sorted by the missing dot. `lowest` sorts before any record, so the range begins with all
            // that wait for `first`.
            let lowest = Own { replica: ReplicaId::from_u128(0), first: 0, last: 0 };
            let waiting = self.waiting.range((first, lowest)..).take_while(|(missing, _)| *missing <= last);
            woken.extend(waiting.map(|(_, own)| *own));
        }

        let mut ready = Vec::new();
        for own in woken {
            let Some(parked) = self.parked.get_mut(&own) else { continue };
            match parked.next_missing(received, mode) {
                Some(missing) => {
                    self.waiting.remove(&(parked.missing, own));
                    parked.missing = missing;
                    self.waiting.insert((missing, own));
                }
                None => ready.extend(self.take(own)),
            }
        }
        ready
    }

    /// Drops the parked records whose edits have arrived by other means, such as a repair.
    pub(crate) fn drop_received(&mut self, received: &DotSet) {
        let here: Vec<Own> = self.parked.keys().filter(|own| own.is_within(received)).copied().collect();
        for own in here {
            self.take(own);
        }
    }

    /// Returns whether this record waits here.
    pub(crate) fn holds(&self, own: Own) -> bool {
        self.parked.contains_key(&own)
    }

    /// Returns the dots of all that waits. Costs as many.
    pub(crate) fn dots(&self) -> DotSet {
        let mut dots = DotSet::new();
        for own in self.parked.keys() {
            dots.insert_run(own.replica, own.first, own.last);
        }
        dots
    }

    pub(crate) fn len(&self) -> usize {
        self.parked.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// All dots that something here waits for or comes after.
    pub(crate) fn causes(&self) -> DotSet {
        let mut causes = DotSet::new();
        for own in self.parked.keys().filter(|own| own.first > 1) {
            causes.insert_run(own.replica, 1, own.first - 1);
        }
        for parked in self.parked.values() {
            causes.union_with(&parked.record.after);
        }
        causes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Payload;
    use crdt_core::{Delta, OrSet, Timestamp};

    const A: ReplicaId = ReplicaId::from_u128(1);
    const B: ReplicaId = ReplicaId::from_u128(2);

    fn record(replica: ReplicaId, first: u64, last: u64, after: &[(ReplicaId, u64)]) -> Arc<Record<OrSet<u64>>> {
        let own = Own { replica, first, last };
        Arc::new(Record {
            own,
            after: after.iter().map(|(replica, counter)| Dot::new(*replica, *counter).unwrap()).collect(),
            time: Timestamp::default(),
            payload: Payload::Edit(Delta::retiring(own.to_dot_set(), DotSet::new())),
            extensions: Vec::new(),
        })
    }

    fn park(inbox: &mut Inbox<OrSet<u64>>, record: Arc<Record<OrSet<u64>>>, received: &DotSet) -> bool {
        let missing = missing_cause(&record, received, Mode::Causal).expect("something is missing");
        inbox.park(record, 10, missing, &Limits { inbox_records_max: 2, ..Limits::default() })
    }

    #[test]
    fn a_record_waits_for_each_of_its_causes_in_turn() {
        let mut inbox = Inbox::new();
        let mut received = DotSet::new();
        assert!(park(&mut inbox, record(A, 3, 4, &[(B, 2)]), &received));
        received.insert_run(A, 1, 2);
        assert!(inbox.ready(&received.clone(), &received, Mode::Causal).is_empty());
        received.insert_run(B, 1, 5);
        let mut arrived = DotSet::new();
        arrived.insert_run(B, 1, 5);
        let ready = inbox.ready(&arrived, &received, Mode::Causal);
        assert_eq!(ready.iter().map(|record| record.own.first).collect::<Vec<_>>(), [3]);
        assert_eq!((inbox.len(), inbox.bytes()), (0, 0));
        assert!(inbox.dots().is_empty());
    }

    #[test]
    fn first_in_first_out_asks_for_the_writers_own_order_alone() {
        let received = DotSet::new();
        assert_eq!(missing_cause(&record(A, 1, 1, &[(B, 2)]), &received, Mode::Fifo), None);
        assert_eq!(missing_cause(&record(A, 2, 2, &[]), &received, Mode::Fifo), Dot::new(A, 1));
        assert_eq!(missing_cause(&record(A, 2, 2, &[(B, 1)]), &received, Mode::Immediate), None);
        assert_eq!(missing_cause(&record(A, 1, 1, &[(B, 2)]), &received, Mode::Causal), Dot::new(B, 2));
    }

    /// Each was once held against all that still waited: a megabyte of records took minutes.
    #[test]
    #[ignore = "needs valgrind"]
    fn a_long_dialogue_is_brought_into_its_order_at_once() {
        crate::instructions::assert_about_linear(200, |said| move || order_dialogue(said));
    }

    fn order_dialogue(said: u64) {
        let of_a = (1..=said).map(|turn| record(A, turn, turn, &[(B, turn - 1)][usize::from(turn == 1)..]));
        let of_b = (1..=said).map(|turn| record(B, turn, turn, &[(A, turn)]));
        let ordered = in_causal_order(of_a.chain(of_b.clone()).collect(), DotSet::new(), Mode::Causal).unwrap();
        let turns = (1..=said).flat_map(|turn| [(A, turn), (B, turn)]);
        assert!(ordered.iter().map(|record| (record.own.replica, record.own.first)).eq(turns));
        assert!(in_causal_order(of_b.collect(), DotSet::new(), Mode::Causal).is_none(), "it has no beginning");
    }

    #[test]
    fn a_writer_that_floods_fills_its_own_share_and_no_others() {
        let mut inbox = Inbox::new();
        let received = DotSet::new();
        assert!(park(&mut inbox, record(A, 3, 3, &[]), &received));
        assert!(park(&mut inbox, record(A, 5, 5, &[]), &received));
        assert!(!park(&mut inbox, record(A, 7, 7, &[]), &received));
        assert!(park(&mut inbox, record(B, 7, 7, &[]), &received));
        assert_eq!(inbox.len(), 3);
    }

    #[test]
    fn nothing_is_kept_of_what_was_dropped_whoever_wrote_it() {
        let mut inbox = Inbox::new();
        let received = DotSet::new();
        let limits = Limits { inbox_bytes_max: 100, ..Limits::default() };
        for id in 1..100 {
            let record = record(ReplicaId::from_u128(id), 3, 3, &[]);
            let missing = missing_cause(&record, &received, Mode::Causal).unwrap();
            assert!(!inbox.park(record, 10, missing, &limits));
        }
        assert_eq!(inbox.per_writer.len(), 0);
    }
}
