//! An engine in memory that tests can break, and a wrapper that makes any engine unreliable.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crdt_sync::ScopeId;
use crdt_sync::drive::engine::{Engine, EngineError, Page, Pages, Reply};
use futures_util::{TryStreamExt as _, stream};
use tokio::sync::watch;

#[derive(Clone, Default)]
pub(crate) struct Log {
    /// The number of messages that were deleted at the start.
    pub(crate) trimmed: usize,
    pub(crate) messages: Vec<Arc<[u8]>>,
}

#[derive(Default)]
pub(crate) struct Server {
    pub(crate) log: Log,
    /// In a split brain, the log of the clients on the other side.
    pub(crate) other: Option<Log>,
    /// Appends get no answer.
    pub(crate) hangs: bool,
    /// The bytes that the log may hold.
    pub(crate) quota: Option<usize>,
    /// The log after each change.
    pub(crate) history: Vec<Log>,
    restarts: u64,
}

/// A client. Clones reach the same server.
#[derive(Clone, Default)]
pub(crate) struct Model {
    pub(crate) server: watch::Sender<Server>,
    pub(crate) is_on_other_side: bool,
}

impl Model {
    /// Ends all connections, and changes the server meanwhile.
    pub(crate) fn restart(&self, change: impl FnOnce(&mut Server)) {
        self.server.send_modify(|server| {
            server.restarts += 1;
            change(server);
        });
    }

    fn change(&self, change: impl FnOnce(&mut Log) + Send + 'static) -> Reply<'_> {
        Box::pin(async move {
            drop(self.server.subscribe().wait_for(|server| !server.hangs).await);
            self.server.send_modify(|server| {
                change(server.other.as_mut().filter(|_| self.is_on_other_side).unwrap_or(&mut server.log));
                server.history.push(server.log.clone());
            });
            Ok(())
        })
    }
}

impl Engine for Model {
    fn message_bytes_max(&self) -> usize {
        1_024
    }

    fn append(&self, _: ScopeId, message: Vec<u8>) -> Reply<'_> {
        assert!(message.len() <= self.message_bytes_max());
        let Server { log, quota, .. } = &*self.server.borrow();
        let used = || log.messages.iter().skip(log.trimmed).map(|message| message.len()).sum::<usize>();
        if quota.is_some_and(|quota| used() + message.len() > quota) {
            return Box::pin(async { Err(EngineError::full("no room")) });
        }
        self.change(|log| log.messages.push(message.into()))
    }

    fn trim(&self, _: ScopeId, through: u64) -> Reply<'_> {
        self.change(move |log| log.trimmed = log.trimmed.max(through as usize).min(log.messages.len()))
    }

    fn follow(&self, _: ScopeId, from: u64) -> Pages<'_> {
        let restarts = self.server.borrow().restarts;
        let start = (self.server.subscribe(), from as usize - 1, false);
        Box::pin(stream::try_unfold(start, move |(mut changes, read, waits)| async move {
            if waits {
                let _ = tokio::time::timeout(Duration::from_secs(5), changes.changed()).await;
            }
            let server = changes.borrow_and_update();
            if server.restarts != restarts {
                return Err(EngineError::new("restarted"));
            }
            let log = server.other.as_ref().filter(|_| self.is_on_other_side).unwrap_or(&server.log);
            let read = read.max(log.trimmed);
            let next = (1..).zip(&log.messages).skip(read).take(4);
            let messages: Vec<_> = next.map(|(number, message)| (number, message.to_vec())).collect();
            let read = read + messages.len();
            let is_end = read >= log.messages.len();
            drop(server);
            Ok(Some((Page { messages, is_end }, (changes, read, is_end))))
        }))
    }
}

/// Seeded chance, shared by the clients of one test.
#[derive(Default)]
pub(crate) struct Weather {
    pub(crate) seed: u64,
    pub(crate) draws: AtomicU64,
    /// Messages are repeated and reordered.
    pub(crate) shuffles: AtomicBool,
    /// Messages are lost and damaged.
    pub(crate) loses: AtomicBool,
    pub(crate) mishaps: AtomicU64,
}

impl Weather {
    pub(crate) fn below(&self, bound: usize) -> usize {
        xxhash_rust::xxh3::xxh3_64_with_seed(&self.draws.fetch_add(1, Relaxed).to_le_bytes(), self.seed) as usize
            % bound
    }

    fn strikes(&self, kind: &AtomicBool) -> bool {
        let strikes = kind.load(Relaxed) && self.below(10) == 0;
        self.mishaps.fetch_add(strikes.into(), Relaxed);
        strikes
    }
}

pub(crate) struct Unreliable<E>(pub(crate) E, pub(crate) Arc<Weather>);

impl<E: Engine> Engine for Unreliable<E> {
    fn message_bytes_max(&self) -> usize {
        self.0.message_bytes_max()
    }

    fn append(&self, scope: ScopeId, mut message: Vec<u8>) -> Reply<'_> {
        let Self(engine, weather) = self;
        Box::pin(async move {
            if weather.strikes(&weather.loses) {
                return Ok(());
            }
            if weather.strikes(&weather.loses) {
                let at = weather.below(message.len());
                message[at] ^= 1 << weather.below(8);
            }
            if weather.strikes(&weather.shuffles) {
                engine.append(scope, message.clone()).await?;
            }
            engine.append(scope, message).await
        })
    }

    fn trim(&self, scope: ScopeId, through: u64) -> Reply<'_> {
        self.0.trim(scope, through)
    }

    fn follow(&self, scope: ScopeId, from: u64) -> Pages<'_> {
        let (Self(engine, weather), mut late) = (self, Vec::new());
        Box::pin(engine.follow(scope, from).map_ok(move |mut page| {
            let overtaken = std::mem::take(&mut late);
            page.messages.retain(|_| !weather.strikes(&weather.loses));
            late.extend(page.messages.extract_if(.., |_| weather.strikes(&weather.shuffles)));
            late.extend(page.messages.iter().filter(|_| weather.strikes(&weather.shuffles)).cloned());
            page.messages.extend(overtaken);
            page
        }))
    }
}
