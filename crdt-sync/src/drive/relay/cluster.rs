//! Relays with a store each keep one another complete.
//!
//! ```text
//! peer's store ─ catalog.rs ─► follow.rs ─► chores ─► copy.rs ─► the usual links of a document
//!                lists it      compares
//! ```
//!
//! **Votes.** A voter that lacks a document can't tell by itself whether it has lost a vote on it. But each such vote has left the
//! document at another voter. So once it has the catalogs of all of them, it votes at once on documents that none has listed. On
//! the listed ones it recovers its vote in the background. The store remembers that until it may have gone back in time.

mod catalog;
mod copy;
mod follow;
mod health;
mod membership;
mod seats;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

pub use health::{ClusterHealth, Quorum};
pub(super) use seats::{SEATS, Seats};

use self::catalog::{Newest, Status};
use self::membership::Membership;
use super::shelf::Shelf;
use crate::drive::core::watch::Watch;
use crate::terms::ScopeId;

/// How long a document waits for peers of which nothing is known yet.
const GRACE: Duration = Duration::from_secs(1);
/// How long a client waits for a document that may be missing, before it is told to come again.
const MISSING_AWAITED: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(super) struct Cluster {
    state: Watch<State>,
    /// For each peer that follows the catalog, the documents that it has to hear of.
    unlisted: Watch<Vec<Weak<Watch<BTreeSet<ScopeId>>>>>,
    /// A peer has connected, so one that was down may be back.
    visited: Notify,
    /// Changes when the links with peers have to be made again.
    pub(super) seats_told: watch::Sender<Option<String>>,
}

#[derive(Default)]
struct State {
    /// Since when this relay serves with peers.
    started: Option<Instant>,
    /// `None` until it is read from the store.
    membership: Option<Membership>,
    /// What the store has of it.
    written: Option<Membership>,
    /// This relay's id, and those of all voters.
    me: Option<u128>,
    voters: BTreeSet<u128>,
    /// Whether it also copies the documents that it has nothing of.
    copies: bool,
    /// It has had the catalog of each other voter in this run.
    has_met_voters: bool,
    /// A peer has answered under the id that this relay is to take over.
    has_met_rival: bool,
    peers: BTreeMap<String, Peer>,
    chores: BTreeMap<ScopeId, Chore>,
    /// Those that are being done, or are in line for that.
    taken: BTreeSet<ScopeId>,
}

#[derive(Default)]
struct Peer {
    contact: Contact,
    status: Status,
    /// It has sent a page in this run, so it knows of seats.
    is_current: bool,
    /// The id under which it has listed all its documents.
    listed_as: Option<u128>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Contact {
    #[default]
    Untried,
    Down,
    /// It runs a release without a catalog.
    Earlier,
    Listing,
    Listed,
}

/// What is left to do for one document.
#[derive(Default)]
struct Chore {
    name: Option<String>,
    /// What each peer has of it, and this store lacks.
    lacks: BTreeMap<String, Newest>,
    needs_vote: bool,
    needs_burial: bool,
    failures: u32,
    rests_until: Option<Instant>,
}

impl Chore {
    fn is_open(&self) -> bool {
        !self.lacks.is_empty() || self.needs_vote || self.needs_burial
    }
}

impl State {
    fn is(&self, f: impl FnOnce(&Membership) -> bool) -> bool {
        self.membership.as_ref().is_some_and(f)
    }

    fn count(&self, contacts: &[Contact]) -> usize {
        self.peers.values().filter(|peer| contacts.contains(&peer.contact)).count()
    }

    fn has_all_catalogs(&self) -> bool {
        self.count(&[Contact::Listed]) == self.peers.len()
    }

    fn is_voter(&self) -> bool {
        self.me.is_some_and(|me| self.voters.contains(&me))
    }

    fn votes_on_new(&self) -> bool {
        self.is_seated() && self.is_voter() && (self.has_met_voters || self.is(|store| store.has_votes))
    }

    /// Whether a document without edits may have some elsewhere.
    fn may_lack(&self, document: ScopeId) -> bool {
        if self.chores.get(&document).is_some_and(|chore| !chore.lacks.is_empty() || chore.needs_burial) {
            return true;
        }
        let (heard, all) = (self.count(&[Contact::Listed, Contact::Earlier]), self.peers.len());
        if !self.copies || heard == all || self.is(|store| store.was_complete) {
            return false;
        }
        // The cluster may be new, and some relays not started yet. Only a list of voters tells that from a lost disk.
        let is_founder = self.is_voter() && self.is(|store| store.seated == 0);
        heard + self.count(&[Contact::Down]) < all || !(self.voters.is_empty() || is_founder && 2 * heard >= all)
    }
}

impl Cluster {
    /// How many peers follow the catalog.
    pub(super) fn followers(&self) -> usize {
        self.unlisted.read(|all| all.iter().filter(|one| one.strong_count() > 0).count())
    }

    /// Has a document listed again, as it may have changed.
    pub(super) fn note_change(&self, document: ScopeId) {
        self.unlisted.update(|all| {
            all.retain(|one| one.upgrade().inspect(|one| _ = one.update(|one| one.insert(document))).is_some())
        });
    }

    /// Waits until the peers have had a chance to say that this voter was replaced. Returns false if it was, or has no seat yet.
    pub(super) async fn may_open(&self) -> bool {
        let Some(started) = self.state.read(|state| state.started) else { return true };
        let has_heard = |state: &mut State| (state.count(&[Contact::Untried, Contact::Listing]) == 0).then_some(());
        if started.elapsed() < GRACE {
            let _ = timeout_at(started + GRACE, self.state.when(has_heard)).await;
        }
        let is_known = |state: &mut State| (state.is_seated() || state.is_replaced()).then(|| state.is_seated());
        timeout(MISSING_AWAITED, self.state.when(is_known)).await == Ok(true)
    }

    pub(super) fn may_lack(&self, document: ScopeId) -> bool {
        self.state.read(|state| state.may_lack(document)) || self.awaits_seat()
    }

    /// Waits until an open document has edits, or is known to be new. Returns false if that takes too long.
    pub(super) async fn may_serve(&self, document: ScopeId, is_empty: impl Fn() -> bool) -> bool {
        let start = Instant::now();
        let is_unsure = |state: &State| {
            state.copies && start.elapsed() < GRACE && state.count(&[Contact::Listing, Contact::Earlier]) > 0
        };
        while is_empty() && (self.may_lack(document) || self.state.read(is_unsure)) {
            if start.elapsed() >= MISSING_AWAITED {
                return false;
            }
            sleep(LOOK_EVERY).await;
        }
        true
    }

    /// How this voter gets its vote on a document that is about to be opened. It reads the disk.
    pub(super) fn way_to_vote(&self, shelf: &Shelf, document: ScopeId) -> WayToVote {
        let is_listed = |state: &State| state.chores.get(&document).is_some_and(|chore| chore.needs_vote);
        if self.state.read(|state| state.votes_on_new() && !is_listed(state)) && membership::never_had(shelf, document)
        {
            WayToVote::AtOnce
        } else if self.state.read(|state| state.is(|store| store.seated > 0)) {
            WayToVote::AsHeir
        } else {
            WayToVote::ByOthers
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum WayToVote {
    /// It has never voted on the document.
    AtOnce,
    /// The other voters tell what it may have forgotten.
    ByOthers,
    /// The same, and the voter that it replaces may have written under the id.
    AsHeir,
}

/// An id as JSON has it.
fn number(id: [u8; 16]) -> u128 {
    u128::from_be_bytes(id)
}
