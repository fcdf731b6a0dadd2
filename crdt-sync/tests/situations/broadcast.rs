//! What a server encodes for one edit, counted by a value that notices it.

use std::cell::Cell;

use crdt_core::values::Element;
use crdt_core::{OrSet, ReplicaId, Text, Value};
use crdt_sync::access::Role;
use crdt_sync::internal::messages::{FrameReader, FrameWriter};
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica};
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, MemoryStorage, ScopeId};

thread_local!(static ENCODINGS: Cell<usize> = const { Cell::new(0) });

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Counted(u64);

impl Element for Counted {
    const ORDERED_AS_VALUES: bool = true;

    fn to_value(&self) -> Value {
        ENCODINGS.set(ENCODINGS.get() + 1);
        self.0.to_value()
    }

    fn from_value(value: Value) -> Option<Self> {
        u64::from_value(value).map(Self)
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        self.0.weigh(levels)
    }
}

crdt_core::fields! { struct Page { marks: OrSet<Counted>, body: Text } }

/// A client, and a second writer that repeats what the server says to it.
struct Client {
    replica: Replica<Page>,
    reader: FrameReader,
    writer: FrameWriter,
}

struct Star {
    server: Replica<Page>,
    clients: Vec<Client>,
    now: Now,
    /// The server's encodings while it takes frames in, and while it sends.
    receiving: usize,
    sending: usize,
}

fn open(id: u128, role: Role) -> Replica<Page> {
    let mut config = Config { role, ..Config::new(ScopeId::named("page")) };
    config.timing.announce_after = std::time::Duration::ZERO;
    let loaded = MemoryStorage::new().load().unwrap();
    Replica::open(loaded, config, ReplicaId::from_u128(id), [id as u8; 32], Now::default()).unwrap()
}

fn store(replica: &mut Replica<Page>, now: Now) {
    while let Some(persist) = replica.poll_persist() {
        replica.durable(persist.ticket, now);
    }
}

fn counting<R>(count: &mut usize, f: impl FnOnce() -> R) -> R {
    let (before, result) = (ENCODINGS.get(), f());
    *count += ENCODINGS.get() - before;
    result
}

impl Star {
    fn new(clients: usize) -> Self {
        let mut star =
            Self { server: open(1, Role::Replica), clients: Vec::new(), now: Now::default(), receiving: 0, sending: 0 };
        (0..clients).for_each(|_| star.join());
        star
    }

    fn join(&mut self) {
        let number = self.clients.len() as u64;
        // The ids do not ascend, so dictionaries depend on when a client came.
        let mut replica = open(u128::from(2 + number * 37 % 101), Role::Replica);
        let Config { scope, limits, .. } = self.server.config();
        let reader = FrameReader::new(LinkKind::Stream, *scope, limits);
        let writer = FrameWriter::new(LinkKind::Stream, *scope, limits);
        replica.peer_up(PeerId(0), LinkKind::Stream, self.now);
        self.server.peer_up(PeerId(number), LinkKind::Stream, self.now);
        self.server.limit_to_writing(PeerId(number));
        self.clients.push(Client { replica, reader, writer });
        self.settle();
    }

    fn settle(&mut self) {
        let (now, mut has_moved) = (self.now, true);
        while std::mem::take(&mut has_moved) {
            for (link, client) in (0..).zip(&mut self.clients) {
                store(&mut client.replica, now);
                while let Some(sent) = client.replica.poll_transmit() {
                    counting(&mut self.receiving, || self.server.handle_message(PeerId(link), &sent.frame, now))
                        .unwrap();
                    has_moved = true;
                }
            }
            store(&mut self.server, now);
            while let Some(sent) = counting(&mut self.sending, || self.server.poll_transmit()) {
                let client = &mut self.clients[sent.peer.0 as usize];
                let message = client.reader.read::<Page>(&sent.frame).unwrap().unwrap();
                assert_eq!(client.writer.write(&message), sent.frame, "{message:?}");
                client.replica.handle_message(PeerId(0), &sent.frame, now).unwrap();
                has_moved = true;
            }
        }
    }

    /// An edit that is sent at once, after a pause.
    fn edit(&mut self, at: usize, f: impl FnOnce(&mut <Page as crdt_core::dot_store::DotStore>::Cursor<'_>)) {
        self.now.steady.0 += 100;
        (self.receiving, self.sending) = (0, 0);
        let client = &mut self.clients[at].replica;
        client.edit(self.now, f).unwrap();
        client.flush(self.now);
        self.settle();
        assert!(self.clients.iter().all(|client| client.replica.received() == self.server.received()));
    }

    fn mark(&mut self, number: u64) {
        self.edit(0, |page| _ = page.marks().insert(Counted(number)));
    }
}

#[test]
fn an_edit_is_encoded_once_for_all_links() {
    let [for_one, for_many] = [2, 41].map(|clients| {
        let mut star = Star::new(clients);
        (0..3).for_each(|number| star.mark(number));
        star.sending
    });
    assert_eq!([for_one, for_many], [1, 1]);
}

#[test]
fn each_link_gets_the_bytes_that_it_would_have_written_itself() {
    let (mut star, mut seed) = (Star::new(3), 1_usize);
    for round in 0..200 {
        if round % 8 == 0 {
            star.join();
        }
        seed = seed * 75 % 65_537;
        let writer = seed % star.clients.len();
        if round < 20 || seed % 5 == 0 {
            star.edit(writer, |page| _ = page.marks().insert(Counted(round)));
        } else {
            let at = seed % (1 + star.server.state().body().len());
            star.edit(writer, |page| page.body().insert(at, "a"));
        }
    }
    assert!(star.clients.iter().all(|client| client.replica.state() == star.server.state()));
}

#[test]
fn a_quota_encodes_no_short_edit_while_there_is_ample_room() {
    let [without, ample, tight] = [None, Some(1 << 20), Some(200)].map(|quota| {
        let mut star = Star::new(2);
        quota.into_iter().for_each(|bytes| star.server.set_quota(bytes));
        (0..3).for_each(|number| star.mark(number));
        star.receiving
    });
    assert_eq!(ample, without);
    assert!(tight > without, "near the quota, an edit is measured");
}
