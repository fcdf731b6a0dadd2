use std::sync::atomic::Ordering::SeqCst;

use crdt_core::OrSet;
use futures_util::stream;
use xxhash_rust::xxh3::xxh3_64;

use super::*;
use crate::drive::core::watch::Watch;
use crate::drive::net::buffers::testing::{Bounded, NO_ROOM};
use crate::persistence::MemoryStorage;
use crate::primitives::{Config, ScopeId};

const LONG: Duration = Duration::from_mins(1);

/// A log that gives one short message on each page.
#[derive(Clone, Default)]
struct Log(Arc<Watch<Vec<Vec<u8>>>>);

impl Engine for Log {
    fn message_bytes_max(&self) -> usize {
        1_024
    }

    fn append(&self, _: ScopeId, message: Vec<u8>) -> Reply<'_> {
        self.0.update(|log| log.push(message));
        Box::pin(async { Ok(()) })
    }

    fn follow(&self, _: ScopeId, from: u64) -> Pages<'_> {
        Box::pin(stream::unfold(from, move |number| async move {
            let (message, len) = self.0.read(|log| (log.get(number as usize - 1).cloned(), log.len() as u64));
            if message.is_none() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            let next = number + u64::from(message.is_some());
            Some((Ok(Page { messages: Vec::from_iter(message.map(|it| (number, it))), is_end: number >= len }), next))
        }))
    }

    fn trim(&self, _: ScopeId, _: u64) -> Reply<'_> {
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test]
async fn a_parcel_whose_pieces_find_no_memory_is_read_again_without_its_writer() {
    let open = || Node::<OrSet<u64>>::open(MemoryStorage::new(), Config::new(ScopeId::named("a"))).unwrap();
    let writer = open();
    let reader = open();
    let log = Log::default();
    let settings = Ride { patience: Duration::from_millis(10), ..Ride::default() };
    for number in 0..4_000_u64 {
        writer.edit(|set| set.insert(xxh3_64(&number.to_le_bytes()))).await.unwrap();
    }
    assert!(ride(&writer, log.clone(), settings.clone()).unwrap().caught_up(LONG).await);

    let account = Arc::new(Bounded { max: 4_096.into(), ..Bounded::default() });
    let riding = start(&reader.core, Box::new(log), settings, Buffers::within(account.clone())).unwrap();
    let has_ended = async {
        while riding.status().errors == 0 && !riding.status().has_read_log {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(LONG, has_ended).await.unwrap();
    assert_eq!(riding.status().last_error, Some(EngineError::without_memory(NO_ROOM)));
    assert_eq!((account.used.load(SeqCst), reader.read(|set| set.len())), (0, 0));

    account.max.store(1 << 20, SeqCst);
    assert!(riding.caught_up(LONG).await);
    assert_eq!((account.used.load(SeqCst), reader.read(|set| set.len())), (0, 4_000));
}
