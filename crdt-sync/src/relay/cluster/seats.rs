//! Keeps a replaced voter out. Two stores under one id could each form a majority.
//!
//! Each link between voters begins with what the caller knows of replacements. So no voter syncs with the new store before it has
//! heard of it, and from then on it has no link with the old one.
//!
//! A *seat* is the right to use a voter's id. It is named by the time at which a store has taken the id over, or by 0
//! for the first store. The latest time wins.

use std::collections::BTreeMap;
use std::future::pending;

use serde::{Deserialize, Serialize};

use super::progress::{Contact, Progress, State};

/// The header with [`Seats`], as JSON.
pub(crate) const SEATS: &str = "crdt-relay-seats";

#[derive(Serialize, Deserialize)]
pub(crate) struct Seats {
    /// The peer has sent no header, as it opened a document before it began to serve. It may be any voter.
    #[serde(skip)]
    is_anonymous: bool,
    id: Option<u128>,
    seated: u64,
    seats: BTreeMap<u128, u64>,
}

impl Seats {
    pub(crate) fn read(header: Option<&[u8]>) -> Self {
        let anonymous = || Self { is_anonymous: true, id: None, seated: 0, seats: BTreeMap::new() };
        header.and_then(|header| serde_json::from_slice(header).ok()).unwrap_or_else(anonymous)
    }
}

impl State {
    /// Returns true if any voter is known to have been replaced.
    fn has_seats(&self) -> bool {
        self.is(|store| !store.seats.is_empty())
    }

    /// Returns true if a later store has taken this peer's seat, or may have, as the peer does not say who it is.
    fn has_replaced(&self, peer: &Seats) -> bool {
        self.seat_of(peer.id) > peer.seated || peer.is_anonymous && self.has_seats()
    }

    /// Returns the time of the latest known takeover of a voter's id, or 0.
    fn seat_of(&self, id: Option<u128>) -> u64 {
        self.membership.as_ref().and_then(|store| store.seats.get(&id?)).copied().unwrap_or(0)
    }

    pub(super) fn is_replaced(&self) -> bool {
        self.is(|store| self.seat_of(self.me) > store.seated)
    }

    /// Whether this store may speak under its id.
    pub(super) fn is_seated(&self) -> bool {
        self.is(|store| self.me.is_none() || self.seat_of(self.me) == store.seated)
    }

    /// A new store takes its seat once it has tried all peers, unless one answers under its id: the operator may have mistyped that.
    pub(super) fn take_seat(&mut self) {
        let up = || self.peers.values().filter(|peer| peer.contact != Contact::Down);
        let is_free = up().count() > 0
            && up().all(|peer| matches!(peer.contact, Contact::Listing | Contact::Listed))
            && !self.has_met_rival;
        if let (Some(me), Some(store)) = (self.me, &mut self.membership)
            && is_free
            && store.seated > 0
        {
            let seated = store.seated;
            store.hear_of_seats(&[(me, seated)].into());
        }
    }

    fn seats(&self) -> Option<String> {
        let store = self.membership.as_ref()?;
        serde_json::to_string(&Seats {
            is_anonymous: false,
            id: self.me,
            seated: store.seated,
            seats: store.seats.clone(),
        })
        .ok()
    }
}

impl Progress {
    pub(crate) fn awaits_seat(&self) -> bool {
        self.state.read(|state| state.membership.is_some() && !state.is_seated())
    }

    /// What this relay says in the header. It changes only when a voter is replaced.
    pub(crate) fn seats(&self) -> Option<String> {
        self.state.read(State::seats)
    }

    /// Has all links made again if the header has changed.
    pub(super) fn tell_seats(&self) {
        self.seats_told.send_if_modified(|told| {
            let before = std::mem::replace(told, self.seats());
            before != *told
        });
    }

    /// Whether a peer that has said this may enter a document.
    pub(crate) async fn admits(&self, peer: &Seats) -> bool {
        let admit = |state: &mut State| {
            if let Some(store) = &mut state.membership {
                store.hear_of_seats(&peer.seats);
            }

            let mine = state.me.and_then(|me| peer.seats.get(&me)).copied().unwrap_or(0);
            (state.started.is_none() || state.is_seated())
                && mine == state.seat_of(state.me)
                && peer.seated == state.seat_of(peer.id)
                && !state.has_replaced(peer)
        };
        let is_admitted = self.may_open().await && self.state.update(admit);
        self.tell_seats();
        is_admitted
    }

    /// Resolves when that peer is replaced.
    pub(crate) async fn replaced(&self, peer: Option<&Seats>) {
        let Some(peer) = peer else { return pending().await };
        let mut told = self.seats_told.subscribe();
        while self.state.read(|state| !state.has_replaced(peer)) && told.changed().await.is_ok() {}
    }
}
