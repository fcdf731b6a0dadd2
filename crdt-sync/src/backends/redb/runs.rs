//! A set of dots as a table: one row for each run, under its replica and first counter.
//!
//! A commit touches the rows of the runs that it joins, so it costs what it adds, however large the set has grown.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::internal::COUNTER_MAX;
use redb::ReadableTable as _;

use super::fault::Failure;
use super::key::{Key, key, parse};
use super::sum::Summed;
use crate::primitives::StorageFault;

type Runs<'t> = Summed<'t, &'static Key, u64>;

pub(super) fn add(table: &mut Runs<'_>, dots: &DotSet) -> Result<(), redb::StorageError> {
    for (replica, first, last) in dots.runs() {
        add_run(table, replica, first, last)?;
    }
    Ok(())
}

/// Adds the counters `first..=last` of a replica to the table. Stored runs that overlap or adjoin them are merged into
/// one row with them.
fn add_run(table: &mut Runs<'_>, replica: ReplicaId, mut first: u64, mut last: u64) -> Result<(), redb::StorageError> {
    // Merge the last stored run that begins no later than the new one, if it reaches that.
    if let Some(row) = table.rows().range(&key(replica, 0)..=&key(replica, first))?.next_back() {
        let (stored_key, stored_last) = row?;
        if stored_last.value().saturating_add(1) >= first {
            // A key is the replica and the first counter.
            first = parse(*stored_key.value()).1;
            last = last.max(stored_last.value());
        }
    }

    // Merge the stored runs that begin inside the new one, or right behind it.
    let mut inside = Vec::new();
    let next = key(replica, first.saturating_add(1));
    let end = key(replica, last.saturating_add(1));
    for row in table.rows().range(&next..=&end)? {
        let (stored_key, stored_last) = row?;
        inside.push(*stored_key.value());
        last = last.max(stored_last.value());
    }

    for stored_key in inside {
        table.remove(&stored_key)?;
    }
    table.put(&key(replica, first), last)
}

/// This is rare, so it reads all runs of the replicas that the dots belong to.
pub(super) fn remove(table: &mut Runs<'_>, dots: &DotSet) -> Result<(), Failure> {
    for (replica, ..) in dots.runs() {
        let mut held = DotSet::new();
        for row in table.rows().range(&key(replica, 0)..=&key(replica, COUNTER_MAX))? {
            let (at, last) = row?;
            read(at.value(), last.value(), &mut held)?;
        }
        held.runs().try_for_each(|(replica, first, _)| table.remove(&key(replica, first)))?;
        add(table, &held.difference(dots))?;
    }
    Ok(())
}

/// Takes a row into the set that the table holds.
pub(super) fn read(at: &Key, last: u64, into: &mut DotSet) -> Result<(), StorageFault> {
    let (replica, first) = parse(*at);
    if first == 0 || first > last || last > COUNTER_MAX {
        return Err(StorageFault::Damaged(format!("a run of dots of {replica} starts at {first} and ends at {last}")));
    }
    into.insert_run(replica, first, last);
    Ok(())
}
