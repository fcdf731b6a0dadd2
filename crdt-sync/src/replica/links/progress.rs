//! Tracks what each peer has, what it was sent, and what it still has to hear of.
//!
//! Dots whose records are not pushed to a peer are announced, several at a time. A *row* says which dots one other
//! replica is known to have.
//!
//! The changes to the table of retired replicas are numbered, so that a peer is sent only those that it lacks.

use core::time::Duration;
use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Links;
use super::peer::{ROUTES_MAX, SentRow};
use crate::model::Model;
use crate::primitives::{Config, Event, LinkKind, Now, PeerId, Role};
use crate::replica::journal::LEAF_DELAY;
use crate::replica::roster::{Known, Roster};

/// About what the id of a row takes in a frame, and each run of its dots.
const ID_BYTES: usize = 24;
const RUN_BYTES: usize = 24;

impl<S: Model> Links<S> {
    pub(crate) fn note_has(&mut self, config: &Config, received: &DotSet, link: PeerId, dots: &DotSet) {
        self.change(link, |peer| peer.note_has(dots, received, config.limits.set_runs_max));
    }

    pub(crate) fn note_sent(&mut self, link: PeerId, dots: &DotSet) {
        self.change(link, |peer| peer.sent.union_with(dots));
    }

    /// Notes that these dots came by a hint link, and need not go back there.
    #[cfg(feature = "engine")]
    pub(crate) fn set_sent(&mut self, link: PeerId, dots: &DotSet) {
        self.change(link, |peer| peer.sent.clone_from(dots));
    }

    pub(crate) fn count_fresh(&mut self, link: PeerId) {
        self.change(link, |peer| peer.records_fresh += 1);
    }

    /// Sets whether pushes were left out, and returns whether some were before.
    pub(crate) fn set_behind(&mut self, link: PeerId, is_behind: bool) -> bool {
        self.change(link, |peer| core::mem::replace(&mut peer.behind, is_behind))
    }

    pub(crate) fn leave_all_behind(&mut self) {
        for peer in self.peers.values_mut() {
            peer.behind = true;
        }
    }

    /// Sets whether the records of these writers are pushed to a peer, as it has asked. It declines those that another
    /// link brings sooner. Beyond `ROUTES_MAX` declined writers, further ones are pushed all the same.
    pub(crate) fn set_pushed(&mut self, to: PeerId, writers: &[ReplicaId], pushed: bool) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        for writer in writers {
            if pushed {
                peer.spared.remove(writer);
            } else if peer.spared.len() < ROUTES_MAX {
                peer.spared.insert(*writer, ());
            }
        }
    }

    /// Adds dots to a peer's next announcement, and sets the timer for it to `delay`. A leaf waits longer if the
    /// announcement only acknowledges what the peer has.
    pub(crate) fn plan_announcement(
        &mut self,
        config: &Config,
        to: PeerId,
        mut dots: DotSet,
        is_leaf: bool,
        delay: Duration,
        now: Now,
    ) {
        let Some(peer) = self.peers.get_mut(&to).filter(|peer| peer.kind != LinkKind::Hint) else { return };
        if config.role == Role::Tab {
            // Nobody counts on what a tab has, so only those hear of it who may lack it.
            dots = dots.difference(&peer.acked);
        }

        peer.announce.union_with(&dots);
        if !peer.announce.is_empty() {
            let can_wait = is_leaf && dots.is_subset(&peer.acked);
            let due = now.steady + if can_wait { LEAF_DELAY } else { delay };
            self.announce_due = Some(self.announce_due.map_or(due, |earlier| earlier.min(due)));
        }
    }

    /// Takes the announcements of all open links, once their shared timer is due.
    pub(crate) fn take_announcements(&mut self, now: Now) -> Vec<(PeerId, DotSet)> {
        if self.announce_due.take_if(|due| *due <= now.steady).is_none() {
            return Vec::new();
        }
        let waiting = self.peers.iter_mut().filter(|(_, peer)| peer.is_open() && !peer.announce.is_empty());
        waiting.map(|(link, peer)| (*link, core::mem::take(&mut peer.announce))).collect()
    }

    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        for peer in self.peers.values_mut() {
            peer.announce.subtract(dots);
        }
    }

    /// Returns the rows that have changed since the peer was last sent them, and marks them as sent. They take at most
    /// `bytes_max` together, except that the first one always goes. What the peer has from an earlier row is left out.
    pub(crate) fn take_unsent(
        &mut self,
        link: PeerId,
        rows: &[(ReplicaId, &Known)],
        roster: &Roster,
        bytes_max: usize,
    ) -> Vec<(ReplicaId, DotSet)> {
        let mut unsent = Vec::new();
        let mut room = bytes_max;
        let Some(peer) = self.peers.get_mut(&link) else { return unsent };

        // Rows of replicas that have left the roster are forgotten now and then.
        if peer.sent_rows.len() > 2 * rows.len() {
            peer.sent_rows.retain(|replica, _| roster.standing(*replica).is_some());
        }

        let retired_hash = roster.retired_digest().1;
        for &(replica, known) in rows {
            let sent = peer.sent_rows.get(&replica).copied();

            // These are the hashes of the base (`.0`) and of the rest. Skip a row that is unchanged, or is about the
            // peer itself.
            let digests = known.digests();
            if Some(replica) == peer.member() || sent.is_some_and(|sent| sent.digests == digests) {
                continue;
            }

            // The peer adds each row to what it has heard before, and a stream loses nothing. So on a stream, the base
            // and the dots of retired replicas are left out if an earlier row has brought them.
            let sent = if peer.kind == LinkKind::Stream { sent } else { None };
            let has_base = sent.is_some_and(|sent| sent.digests.0 == digests.0);
            let has_retired = sent.is_some_and(|sent| sent.retired == Some(retired_hash));
            let bytes = ID_BYTES + RUN_BYTES * if has_base { known.rest().run_count() } else { known.run_count() };
            if room == bytes_max || bytes <= room {
                // Remember whether this row has all dots of the retired replicas, so that the next row can omit them.
                let retired = known.has(roster.retired_dots()).then_some(retired_hash);
                peer.sent_rows.insert(replica, SentRow { digests, retired });
                let mut row = if has_base { known.rest().clone() } else { known.to_dot_set() };
                if has_retired {
                    row.subtract(roster.retired_dots());
                }
                unsent.push((replica, row));
            }
            room = room.saturating_sub(bytes);
        }
        unsent
    }

    pub(crate) fn note_retirements(&mut self, link: PeerId, digest: u64) {
        self.change(link, |peer| peer.retirements_heard = Some(digest));
    }

    /// Returns the number of the change after which the peer lacks the table of retired replicas, and marks the later
    /// changes as sent. Returns `None` if the peer's table has the same hash, or the link's rate limit is reached.
    pub(crate) fn take_unsent_retirements(&mut self, link: PeerId, roster: &Roster, now: Now) -> Option<u64> {
        let peer = self.peers.get_mut(&link)?;
        let peer_hash = peer.retirements_heard;
        // What the rate limit holds back is tried again at the end of the next repair.
        if peer_hash == Some(roster.retired_digest().1) || !peer.tables.admits(now.steady) {
            return None;
        }
        // If the link loses frames and the peer has named another hash, earlier changes may not have arrived. They then
        // count as unsent.
        let sent_until = if peer.kind == LinkKind::Stream || peer_hash.is_none() { peer.retirements_sent } else { 0 };
        // If this table once had the peer's hash, the peer lacks only the changes since then. The search for that hash
        // is skipped if all changes were sent already.
        let hash_to_find = if sent_until == roster.newest_change() { None } else { peer_hash };
        peer.retirements_sent = roster.newest_change();
        Some(hash_to_find.and_then(|hash| roster.change_with(hash)).unwrap_or(0).max(sent_until))
    }

    pub(crate) fn count_repair_bytes(&mut self, link: PeerId, bytes: usize) {
        self.change(link, |peer| peer.repair_bytes += bytes as u64);
    }

    /// Reports a repair, unless it was reported.
    pub(crate) fn note_repairing(&mut self, events: &mut VecDeque<Event>, link: PeerId) {
        if self.change(link, |peer| !core::mem::replace(&mut peer.repairing, true)) {
            events.push_back(Event::RepairOpened { peer: link });
        }
    }

    /// Returns how many bytes the repair took.
    pub(crate) fn end_repair(&mut self, events: &mut VecDeque<Event>, link: PeerId, has_succeeded: bool) -> u64 {
        self.note_repairing(events, link);
        self.change(link, |peer| {
            peer.repairing = false;
            peer.behind &= !has_succeeded;
            peer.has_failed_repair = !has_succeeded;
            peer.is_repaired |= has_succeeded;
            core::mem::take(&mut peer.repair_bytes)
        })
    }
}
