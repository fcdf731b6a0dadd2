//! What this relay knows of its peers, and what it still has to copy from them.
//!
//! `copy.rs` does the tasks, and `membership.rs` has what the store remembers of all this.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::catalog::{Newest, Status};
use super::membership::Membership;
use crate::drive::core::watch::Watch;
use crate::primitives::ScopeId;
use crate::relay::database::repository::Repository;

/// How long a document waits for peers of which nothing is known yet.
const GRACE: Duration = Duration::from_secs(1);
/// How long a client waits for a document that may be missing, before it is told to come again.
const MISSING_AWAITED: Duration = Duration::from_secs(3);
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct Progress {
    pub(super) state: Watch<State>,
    /// For each peer that follows the catalog, the documents that it has to hear of.
    pub(super) unlisted: Watch<Vec<Weak<Watch<BTreeSet<ScopeId>>>>>,
    /// A peer has connected, so one that was down may be back.
    pub(super) peer_connected: Notify,
    /// Changes when the links with peers have to be made again.
    pub(crate) seats_told: watch::Sender<Option<String>>,
}

#[derive(Default)]
pub(super) struct State {
    /// Since when this relay serves with peers.
    pub(super) started: Option<Instant>,
    /// `None` until it is read from the store.
    pub(super) membership: Option<Membership>,
    /// What the store has of it.
    pub(super) written: Option<Membership>,
    /// This relay's id, and those of all voters.
    pub(super) me: Option<u128>,
    pub(super) voters: BTreeSet<u128>,
    /// Whether it also copies the documents that it has nothing of.
    pub(super) copies: bool,
    /// It has had the catalog of each other voter in this run.
    pub(super) has_met_voters: bool,
    /// A peer has answered under the id that this relay is to take over.
    pub(super) has_met_rival: bool,
    pub(super) peers: BTreeMap<String, Peer>,
    pub(super) tasks: BTreeMap<ScopeId, ReplicationTask>,
    /// Those that are being done, or are in line for that.
    pub(super) taken: BTreeSet<ScopeId>,
}

#[derive(Default)]
pub(super) struct Peer {
    pub(super) contact: Contact,
    pub(super) status: Status,
    /// The id under which it has listed all its documents.
    pub(super) listed_as: Option<u128>,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Contact {
    #[default]
    Untried,
    Down,
    Listing,
    Listed,
}

/// What is left to do for one document.
#[derive(Default)]
pub(super) struct ReplicationTask {
    pub(super) name: Option<String>,
    /// What each peer has of it, and this store lacks.
    pub(super) lacks: BTreeMap<String, Newest>,
    pub(super) needs_vote: bool,
    pub(super) needs_deletion: bool,
    pub(super) failures: u32,
    pub(super) rests_until: Option<Instant>,
}

impl ReplicationTask {
    /// Returns true while any part of the task is left to do.
    pub(super) fn is_open(&self) -> bool {
        !self.lacks.is_empty() || self.needs_vote || self.needs_deletion
    }
}

impl State {
    /// Tests the store's membership with `f`. Returns false while that is not loaded.
    pub(super) fn is(&self, f: impl FnOnce(&Membership) -> bool) -> bool {
        self.membership.as_ref().is_some_and(f)
    }

    /// Counts the peers that are in one of these states.
    pub(super) fn count(&self, contacts: &[Contact]) -> usize {
        self.peers.values().filter(|peer| contacts.contains(&peer.contact)).count()
    }

    pub(super) fn has_all_catalogs(&self) -> bool {
        self.count(&[Contact::Listed]) == self.peers.len()
    }

    pub(super) fn is_voter(&self) -> bool {
        self.me.is_some_and(|me| self.voters.contains(&me))
    }

    /// Returns true if this relay may vote at once on a document that it has never had, as it can't have lost a vote on
    /// it.
    pub(super) fn votes_on_new(&self) -> bool {
        self.is_seated() && self.is_voter() && (self.has_met_voters || self.is(|store| store.has_votes))
    }

    /// Returns true if a document that is empty here may have edits at a peer, so that clients must not take it for
    /// new.
    ///
    /// That is so if a peer has listed it. It is also so while this store may be incomplete, and the catalogs of some
    /// peers are missing.
    pub(super) fn may_lack(&self, document: ScopeId) -> bool {
        if self.tasks.get(&document).is_some_and(|task| !task.lacks.is_empty() || task.needs_deletion) {
            return true;
        }
        let heard = self.count(&[Contact::Listed]);
        let all = self.peers.len();
        if !self.copies || heard == all || self.is(|store| store.was_complete) {
            return false;
        }

        // Wait for each peer that is untried or still listing. Peers that are down may not have been started yet, and
        // only a list of voters tells such a new cluster from a lost disk. So go on without them if there are no
        // voters, or if this store is the first under a voter's id and has heard half of its peers.
        let is_founder = self.is_voter() && self.is(|store| store.seated == 0);
        heard + self.count(&[Contact::Down]) < all || !(self.voters.is_empty() || is_founder && 2 * heard >= all)
    }
}

impl Progress {
    /// How many peers follow the catalog.
    pub(crate) fn followers(&self) -> usize {
        self.unlisted.read(|all| all.iter().filter(|one| one.strong_count() > 0).count())
    }

    /// Has a document listed again, as it may have changed.
    pub(crate) fn note_change(&self, document: ScopeId) {
        self.unlisted.update(|all| {
            all.retain(|one| one.upgrade().inspect(|one| _ = one.update(|one| one.insert(document))).is_some())
        });
    }

    /// Waits until the peers have had a chance to say that this voter was replaced. Returns false if it was, or has no seat yet.
    pub(crate) async fn may_open(&self) -> bool {
        let Some(started) = self.state.read(|state| state.started) else { return true };
        let has_heard = |state: &mut State| (state.count(&[Contact::Untried, Contact::Listing]) == 0).then_some(());
        if started.elapsed() < GRACE {
            let _ = timeout_at(started + GRACE, self.state.when(has_heard)).await;
        }
        let is_known = |state: &mut State| (state.is_seated() || state.is_replaced()).then(|| state.is_seated());
        timeout(MISSING_AWAITED, self.state.when(is_known)).await == Ok(true)
    }

    pub(crate) fn may_lack(&self, document: ScopeId) -> bool {
        self.state.read(|state| state.may_lack(document)) || self.awaits_seat()
    }

    /// Waits until an open document has edits, or is known to be new. Returns false if that takes too long.
    pub(crate) async fn may_serve(&self, document: ScopeId, is_empty: impl Fn() -> bool) -> bool {
        let start = Instant::now();
        let is_unsure = |state: &State| state.copies && start.elapsed() < GRACE && state.count(&[Contact::Listing]) > 0;
        while is_empty() && (self.may_lack(document) || self.state.read(is_unsure)) {
            if start.elapsed() >= MISSING_AWAITED {
                return false;
            }
            sleep(LOOK_EVERY).await;
        }
        true
    }

    /// How this voter gets its vote on a document that is about to be opened. It reads the disk.
    pub(crate) fn way_to_vote(&self, repository: &Repository, document: ScopeId) -> WayToVote {
        let is_listed = |state: &State| state.tasks.get(&document).is_some_and(|task| task.needs_vote);
        if self.state.read(|state| state.votes_on_new() && !is_listed(state)) && repository.never_had(document) {
            WayToVote::AtOnce
        } else if self.state.read(|state| state.is(|store| store.seated > 0)) {
            WayToVote::AsHeir
        } else {
            WayToVote::ByOthers
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WayToVote {
    /// It has never voted on the document.
    AtOnce,
    /// The other voters tell what it may have forgotten.
    ByOthers,
    /// The same, and the voter that it replaces may have written under the id.
    AsHeir,
}

/// An id as JSON has it.
pub(super) fn number(id: [u8; 16]) -> u128 {
    u128::from_be_bytes(id)
}
