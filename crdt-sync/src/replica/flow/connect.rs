//! Handles the life of a link: it comes up, the peer introduces itself, it may send bad frames, and it goes down.
//!
//! Each end first introduces itself by an [`Open`]. After a restart of its machine, a replica writes under a temporary
//! id and also names its former one. It introduces itself again whenever its id changes.

use crdt_core::clocks::DotSet;

use crate::model::{Model, StateOps as _};
use crate::primitives::{Applicant, DECIDES, Event, FrameError, LinkKind, Now, Open, PeerId, RefuseReason, Role};
use crate::replica::Replica;
use crate::replica::links::peer::{Peer, Rank};
#[cfg(feature = "drive")]
use crate::wire::frame::GOSSIP;
use crate::wire::frame::{HELLO, PUSH};
use crate::wire::{Message, Refuse};

// Kinds of frames that a refusal may be about.
const OPEN: u8 = 0;
pub(super) const CANCEL: u8 = 17;
pub(super) const BORROW: u8 = 22;

impl<S: Model> Replica<S> {
    /// Reports that a link is up. Use a new [`PeerId`] for each link.
    pub fn peer_up(&mut self, peer: PeerId, kind: LinkKind, now: Now) {
        if self.journal.has_failed() {
            return;
        }
        if self.links.peers().len() >= self.config.limits.links_max {
            self.events.push_back(Event::Close { peer });
            return;
        }

        self.links.add(&self.config, peer, kind, now);
        self.rescue.add_link(peer, kind);
        #[cfg(feature = "drive")]
        self.offer_group(peer);

        // What is said of this replica is durable before it is said.
        self.commit(now);
        if kind != LinkKind::Hint {
            self.greet(peer);
        }
    }

    /// Reports that a link is down. The replica assumes that frames on their way to the peer are lost.
    pub fn peer_down(&mut self, peer: PeerId, now: Now) {
        self.with_rescue(|rescue, cx| rescue.remember_opening(cx, peer));
        self.repair_peer_down(peer, now);
        let Some(gone) = self.links.get(peer) else { return };
        let replica = gone.open.as_ref().map(|open| open.replica);
        #[cfg(feature = "drive")]
        self.calls.note_interrupted(&view!(self), peer, now);
        self.links.remove(peer);
        self.rescue.remove_link(peer);
        #[cfg(feature = "drive")]
        {
            self.group.forget_link(peer, now);
            self.review_loading();
        }
        self.quota.forget(peer);
        self.delivery.fetches.forget(peer);
        self.calls.forget_asked(&view!(self), peer, replica);
        self.order.forget_in_order(peer);
        self.voting.forget_link(peer);
        self.reroute_writers(peer, replica);
        if replica.is_some() && !self.links.peers().values().any(Peer::is_open) {
            self.set_checkpoint_now(now);
        }

        #[cfg(feature = "drive")]
        {
            self.with_calls(|calls, cx| calls.unlink_lag(cx, now));
            self.advance_group(now);
        }
    }

    /// Returns whether records were left out on a [hint link](LinkKind::Hint) since the last call, because they were too
    /// large or too many. No repair runs on such a link, so the application has to send them by other means.
    #[doc(hidden)]
    pub fn take_left_out(&mut self, link: PeerId) -> bool {
        self.links.set_behind(link, false)
    }

    /// Reports how many bytes the driver still has to send on a link. If it is too much, the replica stops sending records
    /// there, and the peer gets them later through a repair. So a slow peer takes a limited amount of memory.
    pub fn set_backlog(&mut self, peer: PeerId, bytes: usize) {
        self.links.set_backlog(peer, bytes);
    }

    /// Lets periodic repairs on a stream link pause for five minutes at a time, while both ends have the same and nobody
    /// edits. The link is then silent, so both ends need another way to notice that it has died, such as pings.
    #[doc(hidden)]
    pub fn let_rest(&mut self, peer: PeerId) {
        self.links.let_rest(peer);
    }

    /// Limits the length of frames on a link, for a proxy or a server that does not accept longer ones.
    pub fn limit_frames(&mut self, peer: PeerId, bytes_max: usize) {
        self.links.limit_frames(peer, bytes_max);
    }

    /// Sets the verified certificate of the peer on this link. [`Config::authorise`](crate::Config::authorise) receives it.
    /// Call this before you pass in the first frame.
    pub fn set_certificate(&mut self, peer: PeerId, certificate: Vec<u8>) {
        self.links.set_certificate(peer, certificate);
    }

    /// Sends a gossip message: membership data of the driver, or presence of the application. It is not stored.
    pub fn gossip(&mut self, peer: PeerId, bytes: Vec<u8>) {
        if self.links.get(peer).is_some_and(Peer::is_open) {
            self.send(peer, Message::Gossip(bytes));
        }
    }

    /// Builds this replica's introduction.
    pub(super) fn greeting(&self) -> Open {
        let mut open = Open::new(self.id(), self.identity.instance(), &self.config);
        open.schema = self.schema();
        if self.voting.serves() {
            open.features |= Open::VOTERS;
        }
        if !DECIDES && self.view().votes() {
            open.features |= Open::ABSTAINS;
        }
        open.features |= Open::LONG_FRAMES | Open::TRANSFERS;
        open.former = self.identity.former().map(|former| former.replica);
        open
    }

    pub(super) fn greet(&mut self, to: PeerId) {
        self.send(to, Message::Open(self.greeting()));
    }

    /// Returns the number in which both ends have to agree: the application's, or else the kind of the root container.
    /// Structs with more fields on one side stay compatible: each keeps what it does not know.
    fn schema(&self) -> u64 {
        if self.config.schema == 0 { self.data_type().kind() as u64 } else { self.config.schema }
    }

    /// Sends a new introduction on all links that have a peer, after this replica's id has changed.
    pub(super) fn introduce_again(&mut self) {
        let links = self.links.peers().iter().filter(|(_, peer)| peer.kind != LinkKind::Hint);
        let links: Vec<PeerId> = links.map(|(link, _)| *link).collect();
        for link in links {
            self.greet(link);
        }
    }

    /// Handles a peer's introduction, be it the first, a repetition, or one under a new id.
    ///
    /// It refuses a peer that does not fit. Otherwise it updates the roster, reports the peer, and begins what waited
    /// for it, including the first repair.
    pub(super) fn handle_open(&mut self, from: PeerId, open: Open, now: Now) {
        if let Some(reason) = self.reason_to_refuse(from, &open, now) {
            return self.refuse(from, 0, reason);
        }

        // An unknown replica may be a newcomer whose id has not spread yet, so this is no incompatibility. Only the first
        // introduction is checked, as a member may go on under a fresh id.
        #[cfg(feature = "foca")]
        if self.links.get(from).is_some_and(|peer| peer.must_be_known && peer.open.is_none())
            && open.names().all(|id| self.roster.is_stranger(id))
        {
            self.send_refusal(from, GOSSIP, RefuseReason::Busy);
            return self.links.end_link(&mut self.events, from);
        }

        // A relay records which user owns which id. `claim` takes an id for this link's user, and fails if it is
        // another user's.
        let owners = self.links.get(from).and_then(|peer| peer.owners.as_ref());
        if owners.is_some_and(|owners| !owners.claim(open.replica)) {
            // Two users may share a device. The reason `RetiredId` makes any client take a fresh id and keep its edits.
            let detail = "this id belongs to another user".to_owned();
            self.send(from, Message::Refuse(Refuse { reason: RefuseReason::RetiredId, kind: OPEN, detail }));
            return self.links.close_link(&mut self.events, from, RefuseReason::IdInUse);
        }

        // Ignore a former id that belongs to another user.
        let open = Open { former: open.former.filter(|id| owners.is_none_or(|owners| owners.claim(*id))), ..open };

        // If another run writes under the peer's former id, the peer is a copy. It must not take that id back, and
        // `Busy` tells it that this replica cannot confirm the id.
        let is_former_in_use =
            open.former.is_some_and(|former| self.view().is_linked_with_another(former, open.instance));
        if is_former_in_use {
            self.send_refusal(from, OPEN, RefuseReason::Busy);
        }

        // The previous introduction on this link is about to be replaced, so note how far its opening has got.
        self.with_rescue(|rescue, cx| rescue.remember_opening(cx, from));

        // A browser tab may share this store, and may have read the unsent own edits from it. So those keep their dots
        // from now on.
        self.show_edits_to_tab(&open, now);
        let Some(peer) = self.links.get(from) else { return };

        // Let large repairs run in resumable parts. A client that no quota limits may buffer less here.
        if peer.kind == LinkKind::Stream && open.features & Open::TRANSFERS != 0 {
            let is_bounded = peer.rank != Rank::Server && self.quota.bytes_max().is_none();
            self.delivery.repairs.make_paced(from, is_bounded, now.steady);
        }

        // Compare with the previous introduction on this link, if there was one. `before` is its id. The peer has
        // resumed its former id if the same run now goes by the id that it had named as former. A reader is not
        // believed in that.
        let is_same_run = peer.open.as_ref().is_some_and(|before| before.instance == open.instance);
        let replica = open.replica;
        let former = if is_former_in_use || peer.only_reads() { None } else { open.former };
        let has_resumed_former = is_same_run
            && !peer.only_reads()
            && peer.open.as_ref().is_some_and(|before| before.former == Some(replica));
        let before = self.links.note_open(from, open).map(|before| before.replica);
        let is_first = before.is_none();
        let is_same_id = before == Some(replica);
        if !(is_same_id && is_same_run) {
            self.with_rescue(|rescue, cx| rescue.meet_opening(cx, from, replica));
        }

        // Only a repetition. On a datagram link it may mean that this side's introduction was lost.
        if is_same_id {
            if self.links.note_repeated_open(from, now) {
                self.greet(from);
                self.with_rescue(|rescue, cx| rescue.send_earlier_openings(cx, from));
            }
            return;
        }

        // What the roster knows of the temporary id holds for the former one, as both are the same store.
        if has_resumed_former && let Some(temporary) = before {
            self.roster.rename(temporary, replica);
        }

        // One store must not count as two members. So forget the peer's former id, and its previous id on this link.
        // Keep the latter if it was that of another run and has edits here.
        let gone = before.filter(|before| is_same_run || self.state.seen().last(*before) == 0);
        for gone in former.into_iter().chain(gone) {
            self.roster.forget(gone);
        }
        let Some(peer) = self.links.get(from) else { return };
        if let Some(member) = peer.member() {
            self.roster.heard(member, &DotSet::new(), now.steady, &self.config.limits);
        }

        // Report the peer, and let each part begin what waited for it.
        self.identity.hear_lent(replica, now);
        self.events.push_back(Event::PeerOpened { peer: from, replica });
        self.with_rescue(|rescue, cx| rescue.send_earlier_openings(cx, from));
        #[cfg(feature = "drive")]
        self.with_group(now, |group, cx| group.note_opened(cx, from));
        self.ask_for_voters(from);
        self.with_calls(|calls, cx| calls.ask_newcomer(cx, from, now));
        if self.roster.retired().contains_key(&replica) {
            // The peer's id is retired. The link stays up, but the peer needs a fresh id to write.
            self.send_refusal(from, 0, RefuseReason::RetiredId);
        }

        if is_first {
            self.begin_first_repair(from, replica, now);
        }
    }

    /// Returns why a replica with this introduction cannot sync with this one, if it cannot.
    pub(super) fn incompatibility(&self, open: &Open) -> Option<RefuseReason> {
        let (oldest, newest) = open.versions;
        if oldest > Open::VERSION || newest < Open::VERSION {
            return Some(RefuseReason::Version);
        }
        if open.scope != self.config.scope {
            return Some(RefuseReason::Forbidden);
        }
        if open.mode != self.config.mode {
            return Some(RefuseReason::Mode);
        }
        // A peer that names no schema (0) accepts any data.
        let differs = open.schema != 0 && open.schema != self.schema();
        differs.then_some(RefuseReason::Schema)
    }

    /// Returns why a peer is refused, if it is: it is incompatible, uses an id that it must not, or is not authorised.
    /// If another run uses this replica's own id, this replica also gives that id up.
    fn reason_to_refuse(&mut self, from: PeerId, open: &Open, now: Now) -> Option<RefuseReason> {
        if let Some(reason) = self.incompatibility(open) {
            return Some(reason);
        }

        // Calls would wait in vain for such a peer. Parcels need no answers, so this is no part of `incompatibility`.
        if !open.answers_questions() {
            return Some(RefuseReason::Version);
        }

        // A client may not use a reserved id, such as a voter's. The reason is not `IdInUse`: a true voter that has
        // connected with a client's token would then give up its id, and its vote with it.
        if !open.names().all(|id| self.view().may_go_by(from, id)) {
            return Some(RefuseReason::Forbidden);
        }

        if open.replica == self.id() {
            // The same instance means that this replica has dialled itself. Another one is a copy of this store.
            if open.instance != self.identity.instance() {
                self.identity_lost(None, now);
            }
            return Some(RefuseReason::IdInUse);
        }

        let certificate = self.links.get(from).and_then(|peer| peer.certificate.as_deref());
        let applicant = Applicant { peer: from, open, certificate };
        let may = self.config.authorise.as_ref().is_none_or(|authorise| authorise.allows(&applicant));
        (!may).then_some(RefuseReason::Forbidden)
    }

    /// Handles a peer's refusal of this replica, of its id, or of one message. Depending on the reason, it closes the
    /// link, gives up the id, or abandons the request that was refused.
    pub(super) fn handle_refusal(&mut self, from: PeerId, refuse: &Refuse, now: Now) {
        match refuse.reason {
            RefuseReason::IdInUse => {
                let introduction = self.links.get(from).and_then(|peer| peer.open.as_ref());
                // The id is in use elsewhere, unless this replica has dialled itself and sees its own instance.
                let is_used_elsewhere = introduction.is_none_or(|open| open.instance != self.identity.instance());
                if is_used_elsewhere && self.config.role == Role::Replica {
                    self.identity_lost(None, now);
                }
                self.links.close_link(&mut self.events, from, refuse.reason);
            }
            RefuseReason::RetiredId => self.identity_lost(None, now),
            RefuseReason::Version | RefuseReason::Schema | RefuseReason::Mode | RefuseReason::Forbidden => {
                #[cfg(feature = "drive")]
                self.forget_stranger(from);
                self.links.close_link(&mut self.events, from, refuse.reason);
            }
            // The peer's group does not know this replica. The peer closes the link, and dials again.
            #[cfg(feature = "drive")]
            RefuseReason::Busy if refuse.kind == GOSSIP => self.forget_stranger(from),
            // In place of the peer's introduction, this says that it has no room for another link.
            #[cfg(feature = "drive")]
            RefuseReason::Busy
                if self.links.get(from).is_some_and(|peer| peer.kind == LinkKind::Stream && peer.open.is_none()) =>
            {
                self.links.close_link(&mut self.events, from, refuse.reason);
            }
            RefuseReason::ReadOnly => {
                // `BORROW` is a tab's request to be lent an id.
                if refuse.kind == BORROW {
                    self.handle_not_lent(from, refuse.reason);
                }
                self.handle_read_only(from, now);
            }
            // Only one message was refused, and the link stays up.
            RefuseReason::Busy | RefuseReason::Unsupported | RefuseReason::Malformed => match refuse.kind {
                BORROW => self.handle_not_lent(from, refuse.reason),
                // The kinds from `HELLO` to `CANCEL` are the frames of a repair. It cannot complete without one of
                // them, and pushed records may belong to it, too.
                PUSH | HELLO..=CANCEL => self.drop_repair(from, now),
                // The peer is linked with another run under this replica's former id, so it cannot confirm that id.
                OPEN => self.links.note_knows_another(from),
                _ => {}
            },
        }
    }

    /// Sends a refusal of a frame of this `kind`, and closes the link.
    pub(super) fn refuse(&mut self, to: PeerId, kind: u8, reason: RefuseReason) {
        self.send_refusal(to, kind, reason);
        self.links.close_link(&mut self.events, to, reason);
    }

    /// Sends a refusal of a frame of this `kind`. The link stays up.
    pub(super) fn send_refusal(&mut self, to: PeerId, kind: u8, reason: RefuseReason) {
        self.send(to, Message::Refuse(Refuse { reason, kind, detail: reason.to_string() }));
    }

    /// Reports and counts a bad frame, and returns its error. The link ends after a few, and at once if nothing that
    /// follows could be read.
    pub(super) fn report_bad_frame(&mut self, from: PeerId, kind: u8, error: FrameError) -> FrameError {
        self.stats.frames_refused += 1;
        self.events.push_back(Event::BadFrame { peer: from, error: error.clone() });
        let Some(peer) = self.links.get(from) else { return error };
        if error == FrameError::Damaged {
            // The frame was damaged in transit, so the peer gets no blame and no refusal. A stream cannot be decoded
            // beyond a lost frame.
            if peer.reader.is_out_of_step() {
                self.links.end_link(&mut self.events, from);
            }
            return error;
        }

        let kind_of_link = peer.kind;
        // An unknown version before the introduction means that the two have no version in common.
        if matches!(error, FrameError::Version(_)) && !peer.is_open() {
            self.refuse(from, kind, RefuseReason::Version);
            return error;
        }

        // On a stream only the introduction names the scope, so the whole link is for another one.
        if error == FrameError::OtherScope && kind_of_link == LinkKind::Stream {
            self.refuse(from, kind, RefuseReason::Forbidden);
            return error;
        }

        // This end runs too old a release. An unknown message could be skipped, but unknown data cannot, so nothing gets
        // through until it is updated.
        let is_newer = matches!(error, FrameError::Version(_) | FrameError::Malformed(_)) && error.is_newer();
        if is_newer && kind_of_link != LinkKind::Hint {
            let reason = RefuseReason::Version;
            self.send(from, Message::Refuse(Refuse { reason, kind, detail: error.to_string() }));
            self.links.close_link(&mut self.events, from, reason);
            return error;
        }

        // A message of a later release is refused, but only malformed frames count towards closing the link.
        let reason = match error {
            FrameError::Unsupported(_) => RefuseReason::Unsupported,
            _ => RefuseReason::Malformed,
        };
        let must_close = self.links.count_strike(&self.config, from, reason);

        // On a hint link every subscriber would receive the refusal, and would have to refuse it in turn.
        if kind_of_link != LinkKind::Hint {
            let detail = error.to_string();
            self.send(from, Message::Refuse(Refuse { reason, kind, detail }));
        }
        if must_close {
            self.links.end_link(&mut self.events, from);
        }
        error
    }

    /// Notes a sign of life from the peer on this link, which keeps it from falling dormant.
    pub(super) fn note_alive(&mut self, from: PeerId, now: Now) {
        if let Some(member) = self.links.get(from).and_then(Peer::member) {
            self.roster.heard(member, &DotSet::new(), now.steady, &self.config.limits);

            // Tests can switch on this deliberate bug.
            #[cfg(any(test, feature = "sim"))]
            if faulty!(self.config, DormantCounts) {
                self.roster.count_at_once(member);
            }
        }
    }

    /// Makes the peer on this link a *home*: it forwards requests to voters that are not linked here. This replica
    /// counts the answers that the home gives on their behalf, so trust the home as much as the voters. For a web page,
    /// the home is the server that already sends it all data. Without a home, a replica needs its own links to the
    /// voters that it asks.
    ///
    /// From then on, [`Ack::Active`](crate::Ack::Active) needs the answer of a home, which knows the replicas behind it.
    pub fn set_home(&mut self, home: PeerId) {
        self.links.set_home(home);
    }
}
