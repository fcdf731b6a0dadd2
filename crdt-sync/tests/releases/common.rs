//! What the writer and the tests share.

use crdt_core::{Document, ReplicaId};
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica, Steady, Wall};
use crdt_sync::store::Storage;
use crdt_sync::{Config, MemoryStorage, ScopeId};

pub(crate) const NAME: &str = "board";
pub(crate) const NOW: Now = Now { steady: Steady(0), wall: Wall(1_780_000_000_000) };
pub(crate) const LINK: PeerId = PeerId(1);
pub(crate) const LINKS: [(&str, LinkKind); 3] =
    [("stream", LinkKind::Stream), ("datagram", LinkKind::Datagram), ("hint", LinkKind::Hint)];

pub(crate) fn id(number: u8) -> ReplicaId {
    ReplicaId::from_bytes([number; 16])
}

pub(crate) fn config() -> Config {
    Config::new(ScopeId::named(NAME))
}

/// A replica with its store.
pub(crate) struct Stored {
    pub(crate) replica: Replica<Document>,
    pub(crate) store: Box<dyn Storage>,
}

impl Stored {
    pub(crate) fn open(mut store: impl Storage + 'static, config: Config, fresh: u8) -> Self {
        let replica = Replica::open(store.load().unwrap(), config, id(fresh), [fresh; 32], NOW).unwrap();
        Self { replica, store: Box::new(store) }
    }

    pub(crate) fn empty(fresh: u8) -> Self {
        Self::open(MemoryStorage::new(), config(), fresh)
    }

    /// Stores all that is due, and returns the frames to send.
    pub(crate) fn settle(&mut self) -> Vec<Vec<u8>> {
        self.replica.flush(NOW);
        loop {
            if let Some(persist) = self.replica.poll_persist() {
                self.store.commit(&[persist.batch]).unwrap();
                self.replica.durable(persist.ticket, NOW);
            } else if let Some(fetch) = self.replica.poll_fetch() {
                self.replica.fetched(fetch.id, self.store.records(&fetch.dots, fetch.bytes_max).unwrap(), NOW);
            } else {
                return std::iter::from_fn(|| self.replica.poll_transmit()).map(|transmit| transmit.frame).collect();
            }
        }
    }

    pub(crate) fn link(&mut self, other: &mut Self, kind: LinkKind) -> Vec<Vec<u8>> {
        self.replica.peer_up(LINK, kind, NOW);
        other.replica.peer_up(LINK, kind, NOW);
        self.exchange(other)
    }

    /// Both talk until nothing is left to say. Returns what this one has sent.
    pub(crate) fn exchange(&mut self, other: &mut Self) -> Vec<Vec<u8>> {
        let mut sent = Vec::new();
        loop {
            let (there, back) = (self.settle(), other.settle());
            if there.is_empty() && back.is_empty() {
                return sent;
            }
            there.iter().for_each(|frame| other.replica.handle_message(LINK, frame, NOW).unwrap());
            back.iter().for_each(|frame| self.replica.handle_message(LINK, frame, NOW).unwrap());
            sent.extend(there);
        }
    }
}
