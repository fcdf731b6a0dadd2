//! Which documents are open, and which are unsent. No other lock is taken while this state is locked.

use std::any::Any;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;

use super::Status;
use super::running::Running;
use super::storage::Store;
use crate::drive::core::watch::Watch;
use crate::drive::core::workers::Workers;
use crate::drive::net::websocket::Endpoint;
use crate::drive::node::error::Error;
use crate::primitives::NodeError;

/// So long closing waits for edits that are on their way. The others are sent when the store is next opened.
const LAST_EDITS_WITHIN: Duration = Duration::from_secs(2);

pub(super) struct Registry {
    pub(super) store: Store,
    pub(super) server: Option<Endpoint>,
    pub(super) workers: Workers,
    pub(super) runtime: Handle,
    pub(super) state: Watch<State>,
}

#[derive(Default)]
pub(super) struct State {
    /// One for each [`Claim`].
    pub(super) open: BTreeMap<String, Slot>,
    /// With the time and the end of the sender's last attempt, if that has failed.
    pub(super) unsent: BTreeMap<String, Option<(Instant, Status)>>,
    /// How often the sender was asked to look again.
    pub(super) wakes: u64,
    /// Always so without a server.
    pub(super) is_paused: bool,
    is_closed: bool,
}

pub(super) type AnyDoc = dyn Any + Send + Sync;

pub(super) struct Slot {
    pub(super) status: Status,
    /// None while it is being opened, closed by force, or deleted.
    pub(super) running: Option<Arc<Running>>,
    /// None if the sender has opened it.
    pub(super) doc: Option<Weak<AnyDoc>>,
}

/// The sole right to a document in the store.
pub(super) struct Claim {
    pub(super) registry: Arc<Registry>,
    pub(super) name: String,
}

/// What [`Registry::claim`] finds.
pub(super) enum Found {
    Free(Claim),
    Open(Arc<AnyDoc>),
}

impl State {
    pub(super) fn worst(&self) -> Status {
        let closed = self.unsent.iter().filter(|(name, _)| self.open.get(*name).is_none_or(|slot| slot.doc.is_none()));
        let closed = closed.map(|(_, failed)| failed.map_or(Status::Syncing, |(_, status)| status));
        let open = self
            .open
            .values()
            .filter(|slot| slot.doc.is_some() && slot.status != Status::Closed)
            .map(|slot| slot.status);
        closed.chain(open).chain(self.is_paused.then_some(Status::Offline)).max().unwrap_or(Status::Synced)
    }

    /// Whether the sender is at work on some document, and has no reason to expect a failure.
    fn is_sending(&self) -> bool {
        let is_in_vain =
            self.unsent.values().flatten().any(|(_, status)| matches!(status, Status::Offline | Status::SignInAgain));
        !self.is_paused && !is_in_vain && self.unsent.values().any(Option::is_none)
    }

    /// Lets the sender try those again at once that have failed in some ways.
    pub(super) fn retry(&mut self, is_meant: impl Fn(Status) -> bool) {
        let retried =
            self.unsent.values_mut().filter_map(|failed| failed.take_if(|(_, status)| is_meant(*status))).count();
        self.wakes += u64::from(retried > 0);
    }

    pub(super) fn try_claim(&mut self, registry: &Arc<Registry>, name: &str) -> Option<Claim> {
        (!self.is_closed && !self.open.contains_key(name)).then(|| {
            self.open.insert(name.to_owned(), Slot { status: Status::Connecting, running: None, doc: None });
            Claim { registry: Arc::clone(registry), name: name.to_owned() }
        })
    }
}

impl Registry {
    pub(super) fn open(folder: &Path, server: Option<Endpoint>, runtime: Handle) -> Result<Arc<Self>, Error> {
        let store = Store::open(folder)?;
        let unsent = store.unsent()?.into_iter().map(|name| (name, None)).collect();
        let state = Watch::new(State { unsent, is_paused: server.is_none(), ..State::default() });
        Ok(Arc::new(Self { store, server, workers: Workers::with_threads(2, 4)?, runtime, state }))
    }

    /// Blocks until a document is free. With `shares`, a working handle serves as well. Whatever else runs on it is closed.
    pub(super) fn claim(self: &Arc<Self>, name: &str, shares: bool) -> Result<Found, Error> {
        loop {
            let next = self.state.wait(None, |state| {
                let Some(slot) = state.open.get_mut(name) else {
                    return Some(Ok(state.try_claim(self, name).map(Found::Free)));
                };
                let can_share = shares && slot.running.is_some() && slot.status < Status::StorageFailed;
                if can_share && let Some(doc) = slot.doc.as_ref().and_then(Weak::upgrade) {
                    return Some(Ok(Some(Found::Open(doc))));
                }
                slot.running.take().map(Err)
            });
            match next.expect("a wait without a deadline has an answer") {
                Ok(found) => return Ok(found.ok_or(NodeError::Closed)?),
                // Whoever waits for its edits hears of a failure.
                Err(running) => drop(running.close()),
            }
        }
    }

    pub(super) fn seize(self: &Arc<Self>, name: &str) -> Result<Found, Error> {
        self.claim(name, false)
    }

    /// Pauses or resumes syncing. It wakes the sender and lets that retry all failed documents, and then ends or dials
    /// the link of each open one. Without a server, syncing stays paused.
    pub(super) fn set_paused(&self, is_paused: bool) {
        let all = self.state.update(|state| {
            state.is_paused = is_paused || self.server.is_none();
            state.wakes += 1;
            state.retry(|_| true);
            Vec::from_iter(state.open.values().filter_map(|slot| slot.running.clone()))
        });
        // This takes other locks, so it runs outside that of the state.
        for running in &all {
            running.relink();
        }
    }

    /// Closes all documents and the store. A program may end right after its last edit, so the sender first gets time for that.
    pub(super) fn close(self: &Arc<Self>) {
        self.state.wait(Some(Instant::now() + LAST_EDITS_WITHIN), |state| (!state.is_sending()).then_some(()));

        let names = self.state.update(|state| {
            state.is_closed = true;
            Vec::from_iter(state.open.keys().cloned())
        });
        for name in &names {
            drop(self.seize(name));
        }
        self.store.close();
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let _slot = self.registry.state.update(|state| {
            state.wakes += u64::from(state.unsent.get(&self.name) == Some(&None));
            state.open.remove(&self.name)
        });
    }
}
