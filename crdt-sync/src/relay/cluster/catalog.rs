//! Tells a peer what this store has: first every document, and then each one that was closed or deleted. Open documents have
//! links of their own. `PROTOCOL.md` specifies the messages.
//!
//! That list is the *catalog*. The peer asks for it page by page, and both sides send their `Status` each time.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use futures_util::{SinkExt as _, StreamExt as _};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;

use super::Cluster;
use super::progress::{State, number};
use crate::drive::core::watch::Watch;
use crate::drive::net::GREETING_WITHIN;
use crate::drive::net::websocket::Link;
use crate::primitives::{ScopeId, StorageError};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::database::repository::Repository;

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
    /// Returns true if a copy that has `received` these dots has all that this summary shows.
    pub(super) fn is_within(&self, received: &DotSet) -> bool {
        let mut dots = self.dots.iter().filter_map(|(id, counter)| Dot::new(ReplicaId::from_u128(*id), *counter));
        dots.all(|dot| received.contains(dot)) && self.count <= received.len()
    }
}

impl State {
    pub(super) fn status(&self) -> Option<Status> {
        let store = self.membership.as_ref()?;
        Some(Status {
            id: if self.is_seated() { self.me } else { None },
            lists: store.lists,
            votes: self.votes_on_new(),
            seats: store.seats.clone(),
        })
    }
}

impl Cluster {
    /// Serves the catalog to a peer: checks its token, and then answers each question with the next page, until the
    /// link ends. An error is the reason with which to close the link.
    pub(crate) async fn serve_catalog(
        &self,
        link: &mut Link,
        token: Message,
        permit: &mut ConnectionPermit,
    ) -> Result<(), CloseReason> {
        // Only the token of a peer is accepted, and repeated wrong ones are answered slowly. `keep` then protects the
        // connection from being evicted for a newer one.
        let admit = || self.settings.borrow().rules.admit_relay(token.to_text().ok());
        permit.share.delay_refusal(admit()).await?;
        permit.keep();
        let progress = &self.peers.progress;

        // This set has the documents that the peer still has to hear of. It is registered before the store is read, so
        // that no change in between is missed.
        let unlisted = Arc::<Watch<BTreeSet<_>>>::default();
        progress.peer_connected.notify_waiters();
        progress.unlisted.update(|all| {
            all.retain(|one| one.strong_count() > 0);
            all.push(Arc::downgrade(&unlisted));
        });

        // This relay has no status before it has read from its store what it remembers of the cluster.
        timeout(GREETING_WITHIN, progress.state.when(|state| state.status()))
            .await
            .map_err(|_| CloseReason::STORE_FAILED)?;

        let all =
            self.documents.repository.run(Repository::all_documents).await.map_err(|_| CloseReason::STORE_FAILED)?;
        unlisted.update(|unlisted| unlisted.extend(all));
        let mut closing = self.closing.clone();
        loop {
            let asked = tokio::select! {
                _ = closing.wait_for(|closing| *closing) => return Err(CloseReason::SHUTDOWN),
                asked = next_word(link) => asked,
            };
            let Some(Message::Text(asked)) = asked else { return Ok(()) };

            // A reload may have withdrawn the token.
            admit()?;

            let theirs: Status = serde_json::from_str(&asked).map_err(|_| CloseReason::NOT_OURS)?;
            let status = progress.state.update(|state| {
                state.membership.as_mut()?.hear_of_seats(&theirs.seats);
                state.status()
            });
            let waiting = Arc::clone(&unlisted);
            let documents = self
                .documents
                .repository
                .run(move |repository| next_page(repository, &waiting))
                .await
                .map_err(|_| CloseReason::STORE_FAILED)?;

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

/// Returns the next message that is no ping or pong, or `None` at the end of the link.
pub(super) async fn next_word(link: &mut Link) -> Option<Message> {
    link.filter(|message| ready(!matches!(message, Ok(Message::Ping(_) | Message::Pong(_))))).next().await?.ok()
}

/// Takes the next documents out of `unlisted`, and reads their listings from the store. Those for which there is no
/// time are put back.
fn next_page(repository: &Repository, unlisted: &Watch<BTreeSet<ScopeId>>) -> Result<Vec<Listing>, StorageError> {
    // They are taken out before the store is read, so a change meanwhile lists them again.
    let mut next: Vec<_> =
        unlisted.update(|unlisted| std::iter::from_fn(|| unlisted.pop_first()).take(PAGE_MAX).collect());
    if next.is_empty() {
        return Ok(Vec::new());
    }

    // A document whose file of an earlier release can't be moved into the store is still listed, as one without edits.
    let unreadable: Vec<_> = next.iter().copied().filter(|document| repository.migrate(*document).is_err()).collect();
    repository.catalog(|store| {
        let start = Instant::now();
        let mut page = Vec::new();
        while let Some(document) = next.pop_if(|_| start.elapsed() < PAGE_TIME) {
            // `peek` reads which edits the document has, without its data. The frontier is the newest of those.
            let found = store.peek(document)?.or_else(|| unreadable.contains(&document).then(Default::default));
            let newest = found.map(|(received, frontier)| Newest {
                dots: frontier
                    .iter()
                    .take(DOTS_MAX)
                    .map(|dot| (number(dot.replica().to_bytes()), dot.counter()))
                    .collect(),
                count: received.len(),
            });

            // A listing without `newest` says that the document was deleted. So leave out one that the store does not
            // know.
            if newest.is_some() || store.has_tombstone(document)? {
                let name = repository.claims(document).ok().and_then(|claims| claims.name().map(str::to_owned));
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
