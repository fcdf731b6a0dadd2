//! Tells a peer what this store has: first every document, and then each one that was closed or deleted. Open documents have
//! links of their own. `PROTOCOL.md` specifies the messages.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::{Dot, DotSet, ReplicaId};
use futures_util::{SinkExt as _, StreamExt as _};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::Message;

use super::{State, number};
use crate::drive::core::watch::Watch;
use crate::drive::net::GREETING_WITHIN;
use crate::drive::net::websocket::Link;
use crate::drive::relay::Relay;
use crate::drive::relay::backup::whole;
use crate::drive::relay::clients::Seat;
use crate::drive::relay::farewell::Farewell;
use crate::drive::relay::kept::look;
use crate::drive::relay::shelf::Shelf;
use crate::drive::relay::store::Stored;
use crate::drive::relay::store::sqlite::file;
use crate::drive::relay::store::sqlite::tables::{Tables, Tails};
use crate::terms::{ScopeId, StorageError, StorageFault};

/// Together they keep a page below the size of a message.
const PAGE_MAX: usize = 64;
const DOTS_MAX: usize = 64;
const NAME_BYTES_MAX: usize = 1 << 10;
/// A page of large documents ends early, or the peer would take this relay for silent.
const PAGE_TIME: Duration = Duration::from_millis(200);

/// What a relay says of itself, in each question and each answer.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Status {
    pub(super) id: Option<u128>,
    pub(super) lists: u64,
    pub(super) votes: bool,
    pub(super) seats: BTreeMap<u128, u64>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Page {
    pub(super) status: Status,
    pub(super) documents: Vec<Listing>,
    pub(super) more: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Listing {
    pub(super) id: u128,
    pub(super) name: Option<String>,
    /// `None` for a tombstone.
    pub(super) newest: Option<Newest>,
}

/// How far a copy of a document has got: dots of its frontier, and the number of all its dots.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Newest {
    dots: Vec<(u128, u64)>,
    count: u64,
}

impl Newest {
    pub(super) fn is_within(&self, received: &DotSet) -> bool {
        let mut dots = self.dots.iter().filter_map(|(id, counter)| Dot::new(ReplicaId::from_u128(*id), *counter));
        dots.all(|dot| received.contains(dot)) && self.count <= received.len()
    }
}

impl State {
    pub(super) fn status(&self) -> Option<Status> {
        let store = self.membership.as_ref()?;
        Some(Status {
            id: self.me.filter(|_| self.is_seated()),
            lists: store.lists,
            votes: self.votes_on_new(),
            seats: store.seats.clone(),
        })
    }
}

impl Relay {
    /// Answers each question of a peer with the next page, until the link ends.
    pub(in crate::drive::relay) async fn serve_catalog(
        &self,
        link: &mut Link,
        token: Message,
        seat: &mut Seat,
    ) -> Result<(), Farewell> {
        let admit = || self.settings.borrow().rules.admit_relay(token.to_text().ok());
        sleep(seat.share.doubt()).await;
        admit()?;
        seat.share.trust();
        seat.keep();
        let (cluster, unlisted) = (&self.peers.cluster, Arc::<Watch<BTreeSet<_>>>::default());
        cluster.visited.notify_waiters();
        cluster.unlisted.update(|all| {
            all.retain(|one| one.strong_count() > 0);
            all.push(Arc::downgrade(&unlisted));
        });
        timeout(GREETING_WITHIN, cluster.state.when(|state| state.status()))
            .await
            .map_err(|_| Farewell::STORE_FAILED)?;
        let all = self.with_shelf(all_documents).await.map_err(|_| Farewell::STORE_FAILED)?;
        unlisted.update(|unlisted| unlisted.extend(all));
        let mut closing = self.closing.subscribe();
        loop {
            let asked = tokio::select! {
                _ = closing.wait_for(|closing| *closing) => return Err(Farewell::SHUTDOWN),
                asked = next_word(link) => asked,
            };
            let Some(Message::Text(asked)) = asked else { return Ok(()) };
            admit()?;
            let theirs: Status = serde_json::from_str(&asked).map_err(|_| Farewell::NOT_OURS)?;
            let status = cluster.state.update(|state| {
                state.membership.as_mut()?.hear_of_seats(&theirs.seats);
                state.status()
            });
            let waiting = Arc::clone(&unlisted);
            let documents =
                self.with_shelf(move |shelf| next_page(shelf, &waiting)).await.map_err(|_| Farewell::STORE_FAILED)?;
            let page = Page { status: status.unwrap_or_default(), documents, more: !unlisted.read(BTreeSet::is_empty) };
            if link.send(json(&page)).await.is_err() {
                return Ok(());
            }
        }
    }
}

pub(super) fn json(message: &impl Serialize) -> Message {
    Message::text(serde_json::to_string(message).expect("all keys are numbers or texts"))
}

pub(super) async fn next_word(link: &mut Link) -> Option<Message> {
    link.filter(|message| ready(!matches!(message, Ok(Message::Ping(_) | Message::Pong(_))))).next().await?.ok()
}

/// With those that were deleted for good.
pub(super) fn all_documents(shelf: &Shelf) -> Result<BTreeSet<ScopeId>, StorageError> {
    let mut all = shelf.unmigrated();
    look(&file::path_in(shelf.folder()), |store, _| {
        all.extend(whole(store.documents())?.into_iter().chain(store.tombstones().0));
        Ok(all)
    })
}

/// The received dots and the frontier of a stored document. A damaged one has none.
pub(super) fn peek(store: &Tables<'_>, tails: &Tails, document: ScopeId) -> Stored<Option<(DotSet, DotSet)>> {
    match store.head(document).and_then(|head| head.map(|_| store.replay(document, tails)).transpose()) {
        Ok(replay) => Ok(replay.map(|replay| replay.loaded()).map(|loaded| (loaded.received, loaded.frontier))),
        Err(StorageFault::Damaged(_) | StorageFault::Foreign(_)) => Ok(Some(Default::default())),
        Err(fault) => Err(fault),
    }
}

fn next_page(shelf: &Shelf, unlisted: &Watch<BTreeSet<ScopeId>>) -> Result<Vec<Listing>, StorageError> {
    // They are taken out before the store is read, so a change meanwhile lists them again.
    let mut next: Vec<_> =
        unlisted.update(|unlisted| std::iter::from_fn(|| unlisted.pop_first()).take(PAGE_MAX).collect());
    if next.is_empty() {
        return Ok(Vec::new());
    }
    let unreadable: Vec<_> = next.iter().copied().filter(|document| shelf.migrate(*document).is_err()).collect();
    look(&file::path_in(shelf.folder()), |store, tails| {
        let (start, mut page) = (Instant::now(), Vec::new());
        while let Some(document) = next.pop_if(|_| start.elapsed() < PAGE_TIME) {
            let found = peek(store, tails, document)?.or_else(|| unreadable.contains(&document).then(Default::default));
            let newest = found.map(|(received, frontier)| Newest {
                dots: frontier
                    .iter()
                    .take(DOTS_MAX)
                    .map(|dot| (number(dot.replica().to_bytes()), dot.counter()))
                    .collect(),
                count: received.len(),
            });
            if newest.is_some() || store.is_buried(document)? {
                let name = shelf.claims(document).ok().and_then(|claims| claims.name().map(str::to_owned));
                page.push(Listing {
                    id: number(document.to_bytes()),
                    name: name.filter(|name| name.len() <= NAME_BYTES_MAX),
                    newest,
                });
            }
        }
        unlisted.update(|unlisted| unlisted.extend(next));
        Ok(page)
    })
}
