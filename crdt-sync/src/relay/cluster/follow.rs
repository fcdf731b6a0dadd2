//! Follows the catalog of each peer, and notes what this store lacks.
//!
//! This relay asks for the catalog page by page, and makes a task for each document that it has to copy, to delete, or
//! to recover its vote on. `copy.rs` does those tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::SinkExt as _;
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

use super::Cluster;
use super::catalog::{Listing, Page, json, next_word};
use super::membership::Membership;
use super::peers::FOR_CATALOG;
use super::progress::{Contact, State, number};
use crate::drive::net::tcp::Service;
use crate::primitives::{Limits, ScopeId, StorageError};
use crate::relay::database::repository::Repository;

const ASK_EVERY: Duration = Duration::from_millis(500);
/// A peer that has refused the catalog logs each attempt. It connects by itself when it has changed.
const REFUSED_PAUSE: Duration = Duration::from_secs(30);
/// How often to look for deletions that a command has made in the store.
const COMMANDS_LOOK_EVERY: Duration = Duration::from_secs(2);
/// A peer counts as down while an answer takes longer.
const SILENCE: Duration = Duration::from_secs(2);

impl Cluster {
    /// Keeps this store complete, while the relay has peers. The future is true if another relay has replaced this voter.
    pub(crate) fn join(self: &Arc<Self>) -> impl Future<Output = bool> + use<> {
        // This runs outside the future, so that the peers are known before the first client can come.
        self.sync_peer_list();
        let cluster = Arc::clone(self);
        let mut closing = self.closing.clone();
        async move {
            tokio::select! {
                _ = closing.wait_for(|closing| *closing) => false,
                () = cluster.stay_in_cluster() => true,
            }
        }
    }

    /// Updates the table of peers to the configured ones, drops what was known of the others, and returns the
    /// addresses.
    fn sync_peer_list(&self) -> Vec<String> {
        let addresses = self.peers.addresses();
        self.peers.progress.state.update(|state| {
            let gone: Vec<_> = state.peers.keys().filter(|address| !addresses.contains(address)).cloned().collect();
            for address in gone {
                state.peers.remove(&address);
                state.forget_catalog(&address);
            }
            for address in &addresses {
                state.started.get_or_insert_with(Instant::now);
                state.peers.entry(address.clone()).or_default();
            }
        });
        addresses
    }

    /// Follows the catalog of each peer, runs the tasks, and stores the membership whenever it changes. Returns only
    /// when another relay has replaced this voter.
    async fn stay_in_cluster(self: &Arc<Self>) {
        let state = &self.peers.progress.state;
        let mut settings = self.settings.clone();
        while self.sync_peer_list().is_empty() {
            let _ = settings.changed().await;
        }

        while let Err(error) = self.read_membership().await {
            warn!(%error, "the relay can't compare its store with those of its peers");
            sleep(SILENCE).await;
        }

        let _copying = Service::spawn(Arc::clone(self).run_tasks());
        let _listing = Service::spawn(Arc::clone(self).list_deletions_by_command());
        let mut followed = BTreeMap::new();
        let mut logged_as_complete = None;
        loop {
            let addresses = self.sync_peer_list();
            followed.retain(|address, _| addresses.contains(address));
            for address in addresses {
                followed.entry(address.clone()).or_insert_with(|| Service::spawn(Arc::clone(self).follow(address)));
            }

            // Update the membership by what the tasks have achieved, and store it if it differs from the stored one.
            // `tell_seats` has the links with peers made again if the seats have changed.
            let (membership, is_replaced) = state.update(|state| (state.conclude(), state.is_replaced()));
            self.peers.progress.tell_seats();
            if let Some(new) = membership.clone()
                && state.read(|state| membership != state.written)
            {
                match self.documents.repository.run(move |repository| Ok(new.write(repository.folder())?)).await {
                    Ok(()) => state.update(|state| state.written.clone_from(&membership)),
                    Err(error) => warn!(%error, "the relay could not store what it knows of its peers"),
                }
            }

            if is_replaced {
                return;
            }

            self.tell_of_cluster(&mut logged_as_complete);

            // Run again as soon as the membership changes, or after a pause.
            let _ = timeout(ASK_EVERY, state.when(|state| (state.conclude() != membership).then_some(()))).await;
        }
    }

    /// Loads what the store remembers of the cluster. If the store may have lost votes, it adds a task to recover the
    /// vote on each document that it has.
    async fn read_membership(&self) -> Result<(), StorageError> {
        let voters_hash = self.electorate.hash();
        let me = self.electorate.me().map(|id| number(id.to_bytes()));
        let read = self.documents.repository.run(move |repository| {
            let has_old_files = !repository.unmigrated().is_empty();

            // This opens the store, or creates it.
            repository.backend()?;
            let mut store = repository.catalog(|store| Ok(Membership::read(store, voters_hash, has_old_files)?))?;
            store.read_seat(repository.folder())?;

            // Write the membership before any document is copied. A store that has documents but no membership counts
            // as one that has served alone, and so as complete.
            store.write(repository.folder())?;
            let doubted = if store.has_votes { Default::default() } else { repository.all_documents()? };
            Ok((store, doubted))
        });

        let copies = self.settings.borrow().config.copy_documents;
        let (store, doubted) = read.await?;
        self.peers.progress.state.update(|state| {
            state.membership = Some(store);
            state.me = me;
            state.voters =
                self.electorate.lists().flat_map(|voters| voters.ids()).map(|id| number(id.to_bytes())).collect();

            state.copies = state.is_voter() || copies.unwrap_or(true);
            for document in doubted.into_iter().filter(|document| self.electorate.may_vote_on(*document)) {
                state.tasks.entry(document).or_default().needs_vote = true;
            }
        });
        Ok(())
    }

    /// Has the peers told of each document that a command deletes for good. The command is another process, so only the
    /// store shows that. It never returns.
    async fn list_deletions_by_command(self: Arc<Self>) {
        let mut listed = BTreeSet::new();
        loop {
            for document in self.documents.repository.run(Repository::deleted_by_command).await.unwrap_or_default() {
                if listed.insert(document) {
                    self.peers.progress.note_change(document);
                }
            }
            sleep(COMMANDS_LOOK_EVERY).await;
        }
    }

    /// Reads the catalog of the peer at `address`, and connects again whenever that ends. It never returns.
    async fn follow(self: Arc<Self>, address: String) {
        loop {
            let peer_connected = self.peers.progress.peer_connected.notified();
            let ended = self.read_catalog(&address).await;
            debug!(address, ?ended, "the catalog of a peer has ended");

            // The codes from 4000 on are refusals.
            let pause = if matches!(ended, Ok(Some(CloseCode::Library(_)))) { REFUSED_PAUSE } else { ASK_EVERY };

            // The peer may have turned out to be this relay itself, and is then no longer in the list.
            self.sync_peer_list();
            self.note_down(&address);
            // Two relays that keep failing must not wake each other without a pause.
            sleep(ASK_EVERY / 20).await;
            let _ = timeout(pause, peer_connected).await;
        }
    }

    fn note_down(&self, address: &str) {
        self.peers.progress.state.update(|state| {
            if let Some(peer) = state.peers.get_mut(address) {
                peer.contact = Contact::Down;
            }
        });
    }

    /// Awaits a peer's `answer` without a limit, but marks the peer as down once that has taken [`SILENCE`].
    async fn wait_for_peer<R>(&self, address: &str, answer: impl Future<Output = R>) -> R {
        let mut answer = pin!(answer);
        if let Ok(answer) = timeout(SILENCE, &mut answer).await {
            return answer;
        }
        self.note_down(address);
        answer.await
    }

    /// Opens a link to a peer, and keeps asking for the next page of its catalog, which it turns into tasks. Returns
    /// when the link ends, with the peer's close code if there is one.
    async fn read_catalog(&self, address: &str) -> io::Result<Option<CloseCode>> {
        let state = &self.peers.progress.state;
        let mut link = self
            .wait_for_peer(address, Box::pin(self.peers.open(address, FOR_CATALOG, "", &Limits::default())))
            .await?;
        let mut is_first_page = true;
        let mut is_listed = false;
        loop {
            // Sending this relay's status asks for the next page. If the send fails, the read below says why.
            let _ = link.send(json(&state.read(State::status))).await;
            let Page { status, documents, more } = match self.wait_for_peer(address, next_word(&mut link)).await {
                Some(Message::Text(page)) => serde_json::from_str(&page)?,
                Some(Message::Close(why)) => return Ok(why.map(|why| why.code)),
                _ => return Ok(None),
            };
            let copies = state.read(|state| state.copies);
            let compared = self
                .documents
                .repository
                .run(move |repository| compare(repository, documents, copies))
                .await
                .map_err(io::Error::other)?;

            // The voter whose id this store is to take over must be gone, but this peer answers under that id.
            if is_first_page && state.read(|state| !state.is_seated() && state.me.is_some() && state.me == status.id) {
                state.update(|state| state.has_met_rival = true);
                error!(
                    address,
                    "this peer is the voter that was to be replaced; turn it off and restart, or empty this data folder and name another id"
                );
            }

            // Only the peer's first full listing can have documents on which a vote was lost, and no later one.
            let is_first_listing = !is_listed;
            is_listed |= !more;
            state.update(|state| {
                if std::mem::take(&mut is_first_page) {
                    state.forget_catalog(address);
                }

                for (document, listing, is_lacking) in compared {
                    // A vote has to be recovered only if this store may lack votes, and has not had the catalogs of all
                    // voters yet.
                    let needs_vote = is_first_listing
                        && !state.has_met_voters
                        && !state.is(|store| store.has_votes)
                        && self.electorate.may_vote_on(document);
                    state.note_listing(address, document, listing, is_lacking, needs_vote);
                }

                if let Some(store) = &mut state.membership {
                    store.hear_of_seats(&status.seats);
                }

                // The peer counts as a voter that was met only after its full listing, and if it has the same lists of
                // voters. Under other lists, it may decide documents without this relay.
                let is_met = is_listed && state.is(|store| store.lists == status.lists);
                let id = if is_met { status.id } else { None };
                if let Some(peer) = state.peers.get_mut(address) {
                    peer.contact = if is_listed { Contact::Listed } else { Contact::Listing };
                    peer.status = status;
                    peer.listed_as = id;
                }

                let has_met = |voter: &u128| {
                    state.me == Some(*voter) || state.peers.values().any(|peer| peer.listed_as == Some(*voter))
                };
                state.has_met_voters |= state.voters.iter().all(has_met);
            });

            // After the last page, pause before the next question. The peer sends nothing unasked, so whatever comes
            // meanwhile is the end of the link.
            if !more && timeout(ASK_EVERY, next_word(&mut link)).await.is_ok() {
                return Ok(None);
            }
        }
    }
}

impl State {
    /// Creates or extends the task for a document that a peer has listed, if this store lacks some of it or its vote.
    fn note_listing(&mut self, address: &str, document: ScopeId, listing: Listing, is_lacking: bool, needs_vote: bool) {
        if is_lacking || needs_vote {
            let task = self.tasks.entry(document).or_default();
            task.name = task.name.take().or(listing.name);
            task.needs_vote |= needs_vote;
            task.needs_deletion |= listing.newest.is_none();
            if is_lacking {
                task.lacks.extend(listing.newest.map(|newest| (address.to_owned(), newest)));
            }
        }
    }

    /// Drops from all tasks what the peer at `address` has listed, and ends their pauses.
    fn forget_catalog(&mut self, address: &str) {
        self.tasks.retain(|_, task| {
            task.lacks.remove(address);
            task.rests_until = None;
            task.is_open()
        });
    }

    /// Notes what the store has achieved, and returns what it is to remember.
    fn conclude(&mut self) -> Option<Membership> {
        self.take_seat();
        let has_all_catalogs = self.copies && self.has_all_catalogs();
        let store = self.membership.as_mut()?;
        store.was_complete =
            store.was_complete || has_all_catalogs && self.tasks.values().all(|task| task.lacks.is_empty());
        store.has_votes = store.has_votes || self.has_met_voters && self.tasks.values().all(|task| !task.needs_vote);
        Some(store.clone())
    }
}

/// Says for each document whether the peer has more of it. Those that were deleted here are left out.
fn compare(
    repository: &Repository,
    listings: Vec<Listing>,
    copies: bool,
) -> Result<Vec<(ScopeId, Listing, bool)>, StorageError> {
    let mut compared = Vec::new();
    if listings.is_empty() {
        return Ok(compared);
    }
    repository.catalog(|store| {
        for listing in listings {
            let document = ScopeId::from_bytes(listing.id.to_be_bytes());
            let is_lacking = match (store.peek(document)?, &listing.newest) {
                (None, _) if store.has_tombstone(document)? => continue,
                (_, None) => true,
                (None, _) if !copies || store.was_dropped(document)? => continue,
                (here, Some(newest)) => !newest.is_within(&here.unwrap_or_default().0),
            };
            compared.push((document, listing, is_lacking));
        }
        Ok(compared)
    })
}
