//! Keeps a replaced voter out. Two stores under one id could each form a majority.
//!
//! Each link between voters begins with what the caller knows of replacements. So no voter syncs with the new store before it has
//! heard of it, and from then on it has no link with the old one.

use std::collections::BTreeMap;
use std::future::pending;

use serde::{Deserialize, Serialize};

use super::{Cluster, Contact, State};

/// The header with [`Seats`], as JSON.
pub(in crate::drive::relay) const SEATS: &str = "crdt-relay-seats";

#[derive(Serialize, Deserialize)]
pub(in crate::drive::relay) struct Seats {
    id: u128,
    seated: u64,
    seats: BTreeMap<u128, u64>,
}

impl State {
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
        let is_free =
            up().count() > 0 && up().all(|peer| peer.contact != Contact::Untried && peer.status.id != self.me);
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
        serde_json::to_string(&Seats { id: self.me?, seated: store.seated, seats: store.seats.clone() }).ok()
    }
}

impl Cluster {
    /// What this relay says in the header. It changes only when a voter is replaced.
    pub(in crate::drive::relay) fn seats(&self) -> Option<String> {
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
    pub(in crate::drive::relay) async fn admits(&self, peer: &Seats) -> bool {
        let admit = |state: &mut State| {
            state.membership.iter_mut().for_each(|store| store.hear_of_seats(&peer.seats));
            let mine = state.me.and_then(|me| peer.seats.get(&me)).copied().unwrap_or(0);
            state.is_seated() && mine == state.seat_of(state.me) && peer.seated == state.seat_of(Some(peer.id))
        };
        let is_admitted = self.may_open().await && self.state.update(admit);
        self.tell_seats();
        is_admitted
    }

    /// Resolves when that peer is replaced.
    pub(in crate::drive::relay) async fn replaced(&self, peer: Option<&Seats>) {
        let Some(peer) = peer else { return pending().await };
        let mut told = self.seats_told.subscribe();
        while self.state.read(|state| state.seat_of(Some(peer.id)) <= peer.seated) && told.changed().await.is_ok() {}
    }
}
