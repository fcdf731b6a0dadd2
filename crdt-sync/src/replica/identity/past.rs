//! What a store remembers across its ids: under which ones it wrote, and with whom it was linked.
//!
//! A restart of the computer changes the id of a replica, and those of its peers. What is promised about "the edits made here" must
//! not change with them.
//!
//! [`Meta`] can gain no field, so both lists are stored among its openings, with the nonce [`NO_OPENING`]. Earlier releases
//! draw no conclusion from such rows.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::persistence::Meta;
use crate::primitives::{Opening, Own};
use crate::replica::roster::Roster;

/// Marks a row that is no opening. Those draw their nonce at random.
pub(in crate::replica) const NO_OPENING: u64 = 0;
/// So many earlier ids stay although all peers have their edits: a new peer may still lack them.
const CONFIRMED_MAX: usize = 3;
/// Above so many, an id goes once any peer has its edits: another one may be gone for good.
const SHARED_MAX: usize = 64;
const PEERS_MAX: usize = 16;

#[derive(Default)]
pub(in crate::replica) struct Past {
    /// The earlier ids, oldest first, each with the last dot that was made here. The original of a copy may go on under one.
    ids: Vec<(ReplicaId, u64)>,
    /// All names of the peers that were linked last, oldest first. The roster has only the present name of each.
    peers: Vec<ReplicaId>,
}

impl Past {
    /// Loads both lists from `meta`. The stored id becomes an earlier one, unless it is still the `present` one.
    pub(super) fn open(meta: &Meta, received: &DotSet, present: ReplicaId) -> Self {
        let is_list_row = |row: &&Opening| row.nonce == NO_OPENING;
        let mut past = Self {
            ids: meta.openings.iter().filter(is_list_row).map(|row| (row.replica, row.last)).collect(),
            peers: meta.heard.iter().filter(is_list_row).map(|row| row.replica).collect(),
        };
        if past.ids.is_empty() {
            // A store of an earlier release names its ids only here.
            let formers = meta.former.iter().flat_map(|former| former.since.iter().chain([&former.replica]));
            for id in meta.openings.iter().map(|opening| &opening.replica).chain(formers) {
                past.switch(*id, present, received);
            }
        }

        past.switch(meta.replica, present, received);
        past
    }

    /// Adds both lists to the `meta` that is about to be stored, as rows among its openings.
    pub(in crate::replica) fn store_in(&self, mut meta: Meta) -> Meta {
        let row = |replica, last| Opening { replica, nonce: NO_OPENING, last };
        meta.openings = self.ids().map(|(id, last)| row(id, last)).chain(meta.openings).collect();
        meta.heard.extend(self.peers.iter().map(|id| row(*id, 0)));
        meta
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.ids.iter().copied()
    }

    pub(in crate::replica) fn peers(&self) -> &[ReplicaId] {
        &self.peers
    }

    /// Notes that the replica stops writing under one id, and goes on under another.
    pub(super) fn switch(&mut self, from: ReplicaId, to: ReplicaId, received: &DotSet) {
        self.ids.retain(|(id, _)| *id != from);
        self.ids.push((from, u64::MAX));
        self.ids.retain_mut(|(id, last)| {
            // Edits that were issued again have left their dots to somebody else.
            *last = received.last(*id).min(*last);
            *id != to && *last > 0
        });
    }

    /// Forgets the oldest ids, as far as there are peers and all of them have those edits.
    pub(super) fn forget_confirmed(&mut self, roster: &Roster) {
        let older = self.ids().take(self.ids.len().saturating_sub(CONFIRMED_MAX));
        let is_confirmed = |(replica, last): &(ReplicaId, u64)| {
            let dots = Own { replica: *replica, first: 1, last: *last }.to_dot_set();
            let holders = roster.active().filter(|(id, known)| id != replica && known.has(&dots)).count();
            holders > 0 && (holders == roster.active().count() || self.ids.len() > SHARED_MAX)
        };
        let count = older.take_while(is_confirmed).count();
        self.ids.drain(..count);
    }

    pub(super) fn forget_peers(&mut self) {
        self.peers.clear();
    }

    pub(super) fn note_peers(&mut self, names: impl Iterator<Item = ReplicaId>) {
        for name in names.take(PEERS_MAX) {
            self.peers.retain(|known| *known != name);
            self.peers.push(name);
        }
        self.peers.drain(..self.peers.len().saturating_sub(PEERS_MAX));
    }
}
