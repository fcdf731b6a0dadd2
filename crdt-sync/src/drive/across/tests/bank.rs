//! A scope with one voter, which dies at a chosen write and starts again with what its disk has.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use crdt_core::Counter;
use crdt_core::clocks::DotSet;
use crdt_core::types::{Red, RedCursor};

use crate::drive::across::{Participant, Transactions};
use crate::drive::node::Node;
use crate::persistence::{Batch, Loaded, LogRecord, MemoryStorage, Storage};
use crate::primitives::{Config, ScopeId, StorageError, Voters};

pub(super) const OPENING: i64 = 100;

crdt_core::fields! { pub(super) struct Till { cash: Red<Counter>, open: Red<Transactions<i64>> } }

impl Participant for Till {
    type Part = i64;

    fn transactions<'a>(till: &'a mut Self::Cursor<'_>) -> RedCursor<'a, Transactions<i64>> {
        till.open()
    }

    fn reserve(till: &mut Self::Cursor<'_>, amount: &i64) -> Result<(), String> {
        till.cash().sub(amount.min(&0).abs());
        let left = till.cash().value() + i128::from(OPENING);
        if left < 0 { Err("not covered".into()) } else { Ok(()) }
    }

    fn apply(till: &mut Self::Cursor<'_>, amount: &i64) {
        till.cash().add(amount.max(&0).abs());
    }

    fn release(till: &mut Self::Cursor<'_>, amount: &i64) {
        till.cash().add(amount.min(&0).abs());
    }
}

pub(super) struct Bank {
    pub(super) node: Node<Till>,
    pub(super) config: Config,
    disk: Shared,
}

impl Bank {
    pub(super) fn new(number: u8) -> Self {
        let disk = Shared::default();
        let mut config = Config::new(ScopeId::from_bytes([number; 16]));
        let node = Node::<Till>::open(disk.clone(), config.clone()).unwrap();
        config.voters = Some(Voters::new([node.id()]).unwrap());
        // A voter then finishes soon what it had accepted before it died.
        config.timing.ask_again = Duration::from_millis(5);
        node.close().wait().unwrap();
        Self { node: Node::open(disk.clone(), config.clone()).unwrap(), config, disk }
    }

    pub(super) fn cash(&self) -> i64 {
        OPENING + self.node.read(|till| till.cash().value()) as i64
    }

    /// Only writes of votes and commits count.
    pub(super) fn die_after(&self, writes: usize) {
        self.disk.0.lock().unwrap().writes_left = Some(writes);
    }

    /// Says whether it had died.
    pub(super) fn restart(&mut self) -> bool {
        let Disk { store, is_dead, .. } = self.disk.0.lock().unwrap().clone();
        self.node = Node::open(store, self.config.clone()).unwrap();
        is_dead
    }
}

#[derive(Clone, Default)]
struct Disk {
    store: MemoryStorage,
    writes_left: Option<usize>,
    is_dead: bool,
}

#[derive(Clone, Default)]
struct Shared(Arc<Mutex<Disk>>);

impl Storage for Shared {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.0.lock().unwrap().store.load()
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        let mut disk = self.0.lock().unwrap();
        for batch in batches {
            if let Some(left) = disk.writes_left.filter(|_| batch.slot.is_some()) {
                disk.is_dead = left == 0;
                disk.writes_left = Some(left.saturating_sub(1));
            }
            if disk.is_dead {
                return Err(std::io::Error::other("killed").into());
            }
            disk.store.commit(std::slice::from_ref(batch))?;
        }
        Ok(())
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.0.lock().unwrap().store.records(dots, bytes_max)
    }
}
