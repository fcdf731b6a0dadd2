//! An engine and a sequencer of one scope, in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crdt_sync::ScopeId;
use crdt_sync::drive::engine::{self, Engine, Pages, Reply, Ride};
use crdt_sync::drive::sequencer::{self, Sequencer, SequencerError};

pub(crate) const LONG: Duration = Duration::from_mins(1);

pub(crate) fn quick() -> Ride {
    Ride { patience: Duration::from_millis(20), cursor_every: Duration::ZERO, ..Ride::default() }
}

/// Messages or entries by their numbers.
#[derive(Clone, Default)]
pub(crate) struct Log(pub(crate) Arc<Mutex<BTreeMap<u64, Vec<u8>>>>);

impl Log {
    pub(crate) fn since(&self, first: u64) -> Vec<(u64, Vec<u8>)> {
        self.0.lock().unwrap().range(first..).map(|(number, bytes)| (*number, bytes.clone())).collect()
    }

    pub(crate) fn push(&self, bytes: Vec<u8>) {
        let mut log = self.0.lock().unwrap();
        let next = head(&log) + 1;
        log.insert(next, bytes);
    }
}

fn head(log: &BTreeMap<u64, Vec<u8>>) -> u64 {
    log.last_key_value().map_or(0, |(number, _)| *number)
}

impl Engine for Log {
    fn message_bytes_max(&self) -> usize {
        1_024
    }

    fn append(&self, _: ScopeId, message: Vec<u8>) -> Reply<'_> {
        self.push(message);
        Box::pin(async { Ok(()) })
    }

    fn follow(&self, _: ScopeId, from: u64) -> Pages<'_> {
        Box::pin(futures_util::stream::unfold(from, move |from| async move {
            tokio::time::sleep(Duration::from_millis(2)).await;
            let messages = self.since(from);
            let next = messages.last().map_or(from, |(number, _)| number + 1);
            Some((Ok(engine::Page { messages, is_end: true }), next))
        }))
    }

    fn trim(&self, _: ScopeId, through: u64) -> Reply<'_> {
        self.0.lock().unwrap().retain(|number, _| *number > through);
        Box::pin(async { Ok(()) })
    }
}

impl Sequencer for Log {
    fn append(&mut self, _: ScopeId, at: u64, to: u64, entry: &[u8], _: Duration) -> Result<bool, SequencerError> {
        let mut log = self.0.lock().unwrap();
        Ok(head(&log) == at && log.insert(to, entry.to_vec()).is_none())
    }

    fn read(&mut self, _: ScopeId, from: u64, count: u32, _: Duration) -> Result<sequencer::Page, SequencerError> {
        let log = self.0.lock().unwrap();
        let entries = log.range(from..).take(count as usize).map(|(_, entry)| entry.clone()).collect();
        Ok(sequencer::Page { head: head(&log), entries })
    }

    fn trim(&mut self, _: ScopeId, _: u64, _: Duration) -> Result<(), SequencerError> {
        Ok(())
    }
}
