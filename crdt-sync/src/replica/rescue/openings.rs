//! A proof that a store was put back, which needs no file system and no log.
//!
//! Each opening of a store draws a nonce, [`Open::instance`](crate::primitives::Open::instance). The store keeps the nonces of its last
//! openings, each with the counter at which it began. Whoever gets an edit from its writer also learns the nonce, and remembers
//! how far that opening has got. If the writer hears this later and does not know it, its store is an older copy. It gives up
//! the id.
//!
//! This also works after the store has used the lost dots again. By then no set of dots shows that anything is wrong.
//!
//! **How a peer learns the nonce.** A stream names it once, in its introduction. Datagrams, hints and parcels arrive alone, so
//! each one that brings edits of its sender has a postmark.
//!
//! **How the writer hears of it.** A peer tells it when they meet, and in parcels. The two may never meet again, so replicas
//! also pass on what they remember, a little at a time.
//!
//! A store without rows, such as that of a page, cannot keep openings. Its replica holds them in memory until it is closed.
//! It takes only those that their own writers have named, and none that others pass on.
//!
//! A *postmark* names the opening that made a frame's edits, with their last counter. An opening is hearsay if somebody
//! other than its writer has named it.

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

use super::{Action, Context, Rescue};
use crate::model::Model;
use crate::persistence::Meta;
use crate::primitives::schedule::Allowance;
use crate::primitives::{LinkKind, Now, Opening, PeerId, Role, Steady};
use crate::replica::identity::NO_OPENING;
use crate::replica::links::peer::Peer;
use crate::replica::view::View;
use crate::wire::Message;

/// How many own openings a store keeps; one with a former id counts twice. It does not notice a roll-back that lies further back.
const OWN_MAX: usize = 16;
/// How many openings of one other id a replica remembers. Only the writer can tell which of them was lost.
const PER_ID_MAX: usize = 4;
/// How many it remembers in all.
const HEARD_MAX: usize = 1_024;
/// How many it passes on at a time, to a peer or in a parcel.
const PASSED_ON_MAX: usize = 32;
/// To how many peers it passes them on in one round.
const FAN_OUT: usize = 4;

pub(super) struct Openings {
    /// The openings of this store, oldest first, each with the last counter of its id when it began.
    pub(super) own: Vec<Opening>,
    heard: Heard,
    /// Whether `heard` has news that the store lacks.
    is_unsaved: bool,
    /// How often a batch may take `heard` along. It is stored with all that is known of the members, which can be large.
    saves: Allowance<8, 5_000>,
    /// When `heard` was last passed on.
    passed_on: Steady,
}

/// Openings of others, each with the last counter that it was heard to have. The first one is the next to be forgotten.
#[derive(Clone)]
struct Heard(Vec<Opening>);

impl Heard {
    /// Remembers how far an opening has got, and returns whether that is news.
    ///
    /// `is_from_writer` says that its writer has named it, which makes it the last to be forgotten. Hearsay never
    /// pushes out the opening of another id that a writer has named itself.
    fn add(&mut self, new: Opening, is_from_writer: bool) -> bool {
        let Self(rows) = self;
        let known_index = rows.iter().rposition(|old| (old.replica, old.nonce) == (new.replica, new.nonce));

        // `NO_OPENING` is reserved for stored rows of another kind, and names no opening.
        if new.nonce == NO_OPENING || new.last <= known_index.map_or(0, |index| rows[index].last) {
            return false;
        }

        // Make room: replace the same opening, or the least advanced one of this id, or else the oldest of all.
        let mut freed_index = known_index.unwrap_or(0);
        if let Some(index) = known_index {
            rows.remove(index);
        } else if rows.iter().filter(|old| old.replica == new.replica).count() >= PER_ID_MAX {
            let of_id = rows.iter().enumerate().filter(|(_, old)| old.replica == new.replica);
            let Some((least_advanced, _)) =
                of_id.min_by_key(|(_, old)| old.last).filter(|(_, old)| old.last < new.last)
            else {
                return false;
            };
            rows.remove(least_advanced);
            freed_index = least_advanced;
        } else if rows.len() >= HEARD_MAX {
            if !is_from_writer {
                return false;
            }
            rows.remove(0);
        }

        rows.insert(if is_from_writer { rows.len() } else { freed_index }, new);
        true
    }

    /// Notes how far the replica at a stream has got. Returns whether that is news.
    fn add_linked(&mut self, peer: &Peer, received: &DotSet) -> bool {
        let Some(open) = &peer.open else { return false };
        if peer.kind != LinkKind::Stream || !is_writer(peer) {
            return false;
        }

        let last = peer.acked.last(open.replica).min(received.last(open.replica));
        // An opening without new edits loses none.
        let has_edits = last > 0 && !self.0.iter().rev().any(|old| old.replica == open.replica && old.last >= last);
        has_edits && self.add(Opening { replica: open.replica, nonce: open.instance, last }, true)
    }
}

fn is_writer(peer: &Peer) -> bool {
    peer.member().is_some() && !peer.only_reads()
}

impl Openings {
    /// Loads the stored openings, and adds the present one with its `nonce` under each of `ids`, which come with their
    /// last counters.
    pub(super) fn open(
        meta: Option<&Meta>,
        received: &DotSet,
        nonce: u64,
        ids: impl Iterator<Item = (ReplicaId, u64)>,
        now: Steady,
    ) -> Self {
        // The store keeps other lists among its openings, in rows with the nonce `NO_OPENING`.
        let without_markers =
            |rows: &[Opening]| rows.iter().copied().filter(|row| row.nonce != NO_OPENING).collect::<Vec<_>>();
        let (own, heard) = meta.map_or_default(|meta| (without_markers(&meta.openings), without_markers(&meta.heard)));
        let heard = Heard(heard);
        let saves = Allowance::new(Steady(0));
        let mut openings = Self { own, heard, is_unsaved: false, saves, passed_on: now };
        let ids: Vec<_> = ids.collect();

        // If the present id, the last of `ids`, is not the stored one, the store may be a copy. It may be the only one
        // that has the last edits of its original. So it remembers their opening as that of another replica.
        if let Some(stored_id) =
            meta.map(|meta| meta.replica).filter(|stored_id| ids.last().is_some_and(|(id, _)| id != stored_id))
            && let Some(maker) = openings.maker_of(stored_id, received.last(stored_id))
        {
            openings.heard.add(maker, true);
        }

        for (replica, last) in ids {
            openings.begin(Opening { replica, nonce, last });
        }
        openings
    }

    /// Notes that this opening may write under an id from now on.
    pub(super) fn begin(&mut self, opening: Opening) {
        if !self.own.contains(&opening) {
            self.own.push(opening);
            self.own.drain(..self.own.len().saturating_sub(OWN_MAX));
        }
    }

    /// Returns the own opening that has made the dot `last` of an id, if the store still knows it.
    fn maker_of(&self, replica: ReplicaId, last: u64) -> Option<Opening> {
        let maker = self.own.iter().rfind(|own| own.replica == replica && own.last < last)?;
        Some(Opening { last, ..*maker })
    }

    /// Returns whether this store has never been as far as a peer has heard.
    pub(super) fn is_behind(&self, heard: Opening) -> bool {
        self.successor_of(heard).is_some_and(|(next, _)| heard.last > next.last)
    }

    /// Returns the first dot that an opening made after the store was copied, for one that got further than this store
    /// knows. Returns `None` if the store does not know the opening at all.
    pub(super) fn went_on_at(&self, heard: Opening) -> Option<Dot> {
        let (next, _) = self.successor_of(heard).filter(|(_, is_known)| *is_known)?;
        Dot::new(heard.replica, next.last + 1)
    }

    /// Returns the own opening at whose start `heard` has ended, and whether the store knows `heard`. An unknown one
    /// has to be older than all, so the oldest of its id is taken. Returns `None` if no later opening exists.
    fn successor_of(&self, heard: Opening) -> Option<(Opening, bool)> {
        let own: Vec<&Opening> = self.own.iter().filter(|own| own.replica == heard.replica).collect();
        let known = own.iter().rposition(|own| own.nonce == heard.nonce);
        Some((**own.get(known.map_or(0, |at| at + 1))?, known.is_some()))
    }
}

/// Learning and keeping the openings of others.
impl<S: Model> Rescue<S> {
    pub(crate) fn own_openings(&self) -> &[Opening] {
        &self.openings.own
    }

    /// Returns the openings of others for the store to keep, including those of the peers that are linked now.
    pub(crate) fn heard_openings(&self, view: &View<'_>) -> Vec<Opening> {
        if !view.has_rows {
            return Vec::new();
        }
        let mut heard = self.openings.heard.clone();
        for peer in view.peers.values() {
            heard.add_linked(peer, view.received);
        }
        heard.0
    }

    /// Makes a batch with edits of others also say which openings made them, as a crash ends links unseen. This is
    /// rate-limited.
    pub(crate) fn remember_openings_in_batch(&mut self, cx: &mut Context<'_, S>, now: Now) {
        if self.openings.saves.admits(now.steady) {
            self.remember_openings(cx);
        }
    }

    /// Notes how far the opening of each linked peer has got, and has the next batch store all news.
    pub(crate) fn remember_openings(&mut self, cx: &mut Context<'_, S>) {
        if cx.view.has_rows {
            for peer in cx.view.peers.values() {
                if self.openings.heard.add_linked(peer, cx.view.received) {
                    cx.actions.push(Action::SaveMeta);
                }
            }
        }
        if core::mem::take(&mut self.openings.is_unsaved) && cx.view.has_rows {
            cx.actions.push(Action::SaveMeta);
        }
    }

    /// Notes how far the opening of the peer at this link has got, before the link ends or the peer changes its id.
    pub(crate) fn remember_opening(&mut self, cx: &mut Context<'_, S>, link: PeerId) {
        if let Some(peer) = cx.view.peers.get(&link)
            && self.openings.heard.add_linked(peer, cx.view.received)
            && cx.view.has_rows
        {
            cx.actions.push(Action::SaveMeta);
        }
    }

    /// Returns the postmark for the own dots up to `last`, which names the opening that has made that dot. Returns
    /// `None` without own edits, and for a tab or a replica without stored rows, which keeps no openings to compare it
    /// with.
    pub(crate) fn postmark(&self, view: &View<'_>, last: u64) -> Option<Opening> {
        let replica = view.id();
        let last = last.min(view.identity.writer().last());
        let has_store = view.has_rows && view.has_disk() && view.config.role == Role::Replica;
        let present = Opening { replica, nonce: view.identity.instance(), last };
        (has_store && last > 0).then(|| self.openings.maker_of(replica, last).unwrap_or(present))
    }

    /// Returns the postmark for a frame that arrives alone, if it brings own edits.
    pub(crate) fn postmark_for(&self, view: &View<'_>, link: PeerId, message: &Message<S>) -> Option<Opening> {
        view.peers.get(&link).filter(|peer| peer.kind != LinkKind::Stream)?;
        let me = view.id();
        self.postmark(
            view,
            match message {
                Message::Push(records) => {
                    records.iter().filter(|record| record.own.replica == me).map(|record| record.own.last).max()?
                }
                Message::Finish(_) => view.on_disk.last(me),
                _ => return None,
            },
        )
    }

    /// Remembers the opening that a frame's postmark names, if its sender is believed. Call this before its edits are
    /// stored.
    pub(crate) fn remember_postmark(&mut self, view: &View<'_>, from: PeerId, postmark: Option<Opening>) {
        if let Some(postmark) =
            postmark.filter(|postmark| view.may_witness(from, postmark.replica) && postmark.replica != view.id())
        {
            self.openings.is_unsaved |= self.openings.heard.add(postmark, true);
        }
    }

    /// Remembers how far an opening of another replica has got, as a peer that may write says. It counts only as far as
    /// its edits are here.
    pub(crate) fn hear_opening(&mut self, view: &View<'_>, heard: Opening, is_from_writer: bool) {
        let is_wanted = view.has_rows || is_from_writer;
        if is_wanted && heard.replica != view.id() && !view.roster.retired().contains_key(&heard.replica) {
            self.openings.is_unsaved |= self.openings.heard.add(Self::as_far_as_received(view, heard), is_from_writer);
        }
    }

    /// Returns whether this is an opening of this store that was lost. A tab has none to lose: it takes a fresh id each
    /// time.
    pub(crate) fn is_lost_opening(&self, view: &View<'_>, heard: Opening) -> bool {
        let is_own = view.has_rows && view.config.role == Role::Replica && heard.replica == view.id();
        is_own && self.openings.is_behind(heard)
    }

    /// Cuts an opening down to the edits that are here. One that never arrived here can't be lost here.
    fn as_far_as_received(view: &View<'_>, heard: Opening) -> Opening {
        Opening { last: heard.last.min(view.received.last(heard.replica)), ..heard }
    }
}

/// Telling the writer.
impl<S: Model> Rescue<S> {
    /// Returns the remembered openings of other replicas, newest first, each cut down to its edits that are here. Those
    /// without any are left out.
    fn openings_to_send(&self, view: &View<'_>) -> impl Iterator<Item = Opening> {
        self.openings
            .heard
            .0
            .iter()
            .rev()
            .map(|heard| Self::as_far_as_received(view, *heard))
            .filter(|heard| heard.last > 0)
    }

    /// Handles a new opening or id at a link: remembers the earlier openings of that id on other links, and plans how
    /// often the peer is reminded of them. Datagrams may be lost, so they get more reminders.
    pub(crate) fn meet_opening(&mut self, cx: &mut Context<'_, S>, from: PeerId, id: ReplicaId) {
        // The link of the earlier opening may not be known to be down yet.
        let is_earlier = |(link, peer): &(&PeerId, &Peer)| **link != from && peer.is(id);
        let earlier: Vec<PeerId> = cx.view.peers.iter().filter(is_earlier).map(|(link, _)| *link).collect();
        for link in earlier {
            self.remember_opening(cx, link);
        }
        if let (Some(peer), Some(link)) = (cx.view.peers.get(&from), self.links.get_mut(&from)) {
            link.reminders_left = if peer.kind == LinkKind::Datagram { 4 } else { 1 };
        }
    }

    /// Sends a peer what was heard of the earlier openings of its id, and of its former id. If its store does not know
    /// them, it is an older copy.
    pub(crate) fn send_earlier_openings(&mut self, cx: &mut Context<'_, S>, to: PeerId) {
        let Some(open) = cx.view.peers.get(&to).filter(|peer| is_writer(peer)).and_then(|peer| peer.open.as_ref())
        else {
            return;
        };
        let ids = [Some(open.replica), open.former];
        let is_earlier = |heard: &Opening| ids.contains(&Some(heard.replica)) && heard.nonce != open.instance;
        for opening in self.openings_to_send(cx.view).filter(is_earlier).collect::<Vec<_>>() {
            cx.actions.push(Action::Send(to, Message::Heard(opening)));
        }
    }

    /// Reminds a peer of its earlier openings when a repair ends. A datagram may have been lost, and the last edits of
    /// the earlier opening may have only just arrived.
    pub(crate) fn resend_earlier_openings(&mut self, cx: &mut Context<'_, S>, to: PeerId) {
        if let Some(link) = self.links.get_mut(&to).filter(|link| link.reminders_left > 0) {
            link.reminders_left -= 1;
            self.send_earlier_openings(cx, to);
        }
    }

    /// Sends a few random peers their own earlier openings, and some of those whose writers are not linked here. It
    /// does so at most once in `content_hash_every`.
    pub(crate) fn pass_on_openings(&mut self, cx: &mut Context<'_, S>, now: Now) {
        if now.steady - self.openings.passed_on < cx.view.config.timing.content_hash_every {
            return;
        }

        self.openings.passed_on = now.steady;
        self.openings.heard.0.retain(|heard| !cx.view.roster.retired().contains_key(&heard.replica));
        let linked: Vec<ReplicaId> = cx.view.peers.values().filter_map(Peer::member).collect();
        let absent: Vec<Opening> =
            self.openings_to_send(cx.view).filter(|heard| !linked.contains(&heard.replica)).collect();
        let peers = cx.view.partners(|link, peer| is_writer(peer) && cx.view.has_room(link));
        for to in Self::random_window(cx, &peers, FAN_OUT) {
            self.send_earlier_openings(cx, to);
            for heard in Self::random_window(cx, &absent, PASSED_ON_MAX) {
                cx.actions.push(Action::Send(to, Message::Heard(heard)));
            }
        }
    }

    /// Returns at most `count` consecutive items from a random position on, wrapping around at the end. Over many
    /// rounds, each item gets its turn.
    fn random_window<T: Copy>(cx: &mut Context<'_, S>, all: &[T], count: usize) -> Vec<T> {
        let start = if all.len() > count { cx.draw.below(all.len()) } else { 0 };
        (start..start + count.min(all.len())).map(|at| all[at % all.len()]).collect()
    }

    /// Returns the openings that a parcel passes on. Those of its receiver's ids come first.
    pub(crate) fn openings_for_parcel(&self, view: &View<'_>, receiver: &[ReplicaId]) -> Vec<Opening> {
        let mut openings: Vec<Opening> = self.openings_to_send(view).collect();
        openings.sort_by_key(|heard| !receiver.contains(&heard.replica));
        openings.truncate(PASSED_ON_MAX);
        openings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opening(id: usize, nonce: u64, last: u64) -> Opening {
        Opening { replica: ReplicaId::from_u128(id as u128 + 1), nonce, last }
    }

    #[test]
    fn the_furthest_openings_of_an_id_stay() {
        let mut heard = Heard(Vec::new());
        for last in [5, 1, 7, 3, 6] {
            assert!(heard.add(opening(0, last, last), false));
        }
        assert!(!heard.add(opening(0, 1, 1), false) && !heard.add(opening(0, 5, 4), true));
        heard.0.sort_by_key(|row| row.last);
        assert_eq!(heard.0, [3, 5, 6, 7].map(|last| opening(0, last, last)));
    }

    #[test]
    fn hearsay_is_forgotten_first_and_pushes_nothing_out() {
        let mut heard = Heard(Vec::new());
        assert!((1..HEARD_MAX).all(|id| heard.add(opening(id, 1, 1), true)));
        assert!(heard.add(opening(0, 1, 1), false) && !heard.add(opening(HEARD_MAX, 1, 1), false));
        assert!(heard.add(opening(HEARD_MAX, 1, 1), true));
        assert!(heard.0.into_iter().eq((1..=HEARD_MAX).map(|id| opening(id, 1, 1))));
    }
}
