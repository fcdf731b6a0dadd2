//! The id from before a start of the machine.
//!
//! An image of a disk, or a virtual machine that was put back, brings back everything by which a store could tell that it is
//! an older one. Its replica would use dots again that others have, and of two edits under one dot one is lost. So a replica
//! whose machine was started since writes under a fresh id. It takes the former one again, with its vote and its rights,
//! once the peers that it knew before have brought all they have, and no edit of that id was new. If one was, the store had
//! been put back, and the id is given up. One such peer is enough if the others stay away for a few seconds.
//!
//! Keeping the fresh id for good would never use a dot twice. But each restart would add a writer to all summaries, and
//! a vote and rights would be lost.
//!
//! A voter whose store was put back may also lack edits of others that it had acknowledged, and a quorum that counts on it
//! would miss them. Its vote belongs to its former id, so it waits until it has had repairs with so many other voters that
//! each majority it was part of has one of them.
//!
//! Two cases remain. The store was put back, and no peer that it meets in time has heard of the lost
//! edits. Or the image is a copy, and the original goes on where no peer sees both. `unshown.rs` says what is reported then.

use core::time::Duration;

use crdt_core::{DotStore, ReplicaId, Writer};

use super::Replica;
use crate::{Event, Now, PeerId, Steady};

/// How many ids of this run, besides the present one, are asked about when a node wants to know how far its edits have
/// spread.
const EARLIER_MAX: usize = 3;

/// How long a replica waits for its other peers, once enough of them have confirmed its former id.
const OTHERS_WITHIN: Duration = Duration::from_secs(3);

/// The wait for peers to confirm the former id.
#[derive(Default)]
pub(super) struct Return {
    /// It is the id of a relay. A relay has no data of its own to lose, so it waits for voters only.
    is_relay: bool,
    /// When the wait for the other peers ends.
    pub(super) due: Option<Steady>,
}

impl<S: DotStore> Replica<S> {
    /// A repair with this peer has ended: everything that it had is here.
    pub(super) fn ask_for_former(&mut self, peer: PeerId, now: Now) {
        let Some(former) = self.former.as_mut() else { return };
        // One that may only read here has brought nothing.
        let witness = self.peers.get(&peer).filter(|peer| peer.member().is_some() && !peer.only_reads());
        let Some(open) = witness.filter(|peer| !peer.knows_another).and_then(|peer| peer.open.as_ref()) else { return };
        // The peer's machine may have been started as well.
        let names = [Some(open.replica), open.former];
        let voters = self.config.voters.as_ref().filter(|voters| voters.contains(former.replica));
        let votes = |id: &ReplicaId| *id != former.replica && voters.is_some_and(|voters| voters.contains(*id));
        for name in names.into_iter().flatten() {
            if !former.met.contains(&name) && (votes(&name) || former.witnesses.contains(&name)) {
                former.met.push(name);
                self.pending.meta = true;
            }
        }
        self.look_at_former(false, now);
    }

    /// Takes the former id again if enough peers have confirmed it, and the others have answered or have had their time.
    pub(super) fn look_at_former(&mut self, has_waited: bool, now: Now) {
        let Some(former) = &self.former else { return };
        let voters = self.config.voters.as_ref().filter(|voters| voters.contains(former.replica));
        let votes = |id: &&ReplicaId| voters.is_some_and(|voters| voters.contains(**id));
        // Other voters count although they are new: a voter may be restarted before it has met anybody.
        let is_shown = !former.met.is_empty();
        let enough = voters.map_or(0, |voters| voters.ids().len() - voters.majority() + 1);
        if !is_shown || former.met.iter().filter(|id| **id != former.replica).filter(votes).count() < enough {
            return;
        }
        let is_heard = |id| former.met.contains(id) || self.roster.retired().contains_key(id);
        if has_waited || self.back.is_relay || former.witnesses.iter().all(is_heard) {
            // What it has promised and accepted is in no repair.
            self.doubt_vote(true, now);
            self.resume_former_id(now);
        } else {
            self.back.due.get_or_insert(now.steady + OTHERS_WITHIN);
        }
    }

    /// Somebody names this dot. If it is one of the former id that this store does not know, the store is an older one.
    pub(super) fn doubt_former(&mut self, replica: ReplicaId, last: u64, now: Now) {
        if let Some(former) = self.former.take_if(|former| former.replica == replica && last > former.last) {
            self.pending.meta = true;
            self.events.push_back(Event::RolledBack { was: former.replica, commits: 0 });
            // Retired in time, like the ids of tabs that are gone: this may be in the middle of a frame.
            for id in former.since {
                self.lent.insert(id, None);
                self.lent_heard.insert(id, now.steady);
            }
        }
    }

    /// Takes back the id that the replica had before its machine was restarted, without waiting for a peer to confirm that
    /// this is safe.
    ///
    /// Call this only if you know that neither the disk nor an image of the machine was restored from an older copy.
    /// Otherwise edits can be lost, and reads from a quorum can miss acknowledged edits.
    ///
    /// It is useful for a replica without peers: the rights of its bounded counters belong to the former id, and so does
    /// its vote. Rights that it received since the restart remain with the id that it has had since then.
    pub fn take_former_id(&mut self, now: Now) {
        if !self.disk.failed {
            self.doubt_vote(false, now);
            self.resume_former_id(now);
        }
    }

    fn resume_former_id(&mut self, now: Now) {
        if self.frozen || self.disk.failed || self.former.is_none() {
            return;
        }
        // What is open was written under the id of this run, and stays so.
        self.commit(now);
        if let Some(former) = &self.former {
            self.doubt_former(former.replica, self.state.seen().last(former.replica), now);
        }
        let Some(mut former) = self.former.take() else { return };
        self.pending.meta = true;
        if !self.roster.retired().contains_key(&former.replica) {
            let temporary = self.writer.id();
            former.since.push(temporary);
            self.write_as(Writer::resume(former.replica, former.last));
            self.set_checkpoint_after(temporary);
            self.unshown.resume(&self.writer);
            self.openings.begin(crate::Opening { replica: former.replica, nonce: self.instance, last: former.last });
            self.roster.forget(former.replica);
            self.disk.lease = (0, self.disk.last);
            self.introduce_again();
        }
        // Nobody writes under these any more.
        for id in former.since {
            if self.received.last(id) > 0 {
                self.write_retirement(id, now);
            }
        }
        self.commit(now);
    }

    /// What a voter still waits for after it has lost its temporary id. Other servers may not know that id, and take dots of it from
    /// a client. That must not cost the vote, so it counts as one more start of the machine.
    pub(super) fn stand_anew(&mut self) -> Option<crate::FormerId> {
        let votes = |id| self.config.voters.as_ref().is_some_and(|voters| voters.contains(id));
        self.former
            .take_if(|former| self.back.is_relay || votes(former.replica))
            .map(|former| crate::FormerId { met: Vec::new(), ..former })
    }

    /// Goes on under another id. What is open has to be committed before.
    pub(super) fn write_as(&mut self, writer: Writer) {
        let before = core::mem::replace(&mut self.writer, writer).id();
        self.former = None;
        self.keep_dots();
        self.earlier.retain(|id| *id != self.writer.id());
        if self.received.last(before) > 0 {
            self.earlier.push(before);
            // A peer that takes one id after the other away must not make this list long.
            if self.earlier.len() > EARLIER_MAX {
                self.earlier.remove(0);
            }
        }
    }
}

#[cfg(feature = "relay")]
impl<S: DotStore> Replica<S> {
    /// Wants to write under this id, which somebody else has kept for it: a relay has one for all its documents. Whether
    /// this store had used it before and was lost, only others can tell. So it is treated like an id from before a start of
    /// the machine: it is taken, with its vote, once enough voters have brought what they have.
    pub(crate) fn stand_as(&mut self, id: ReplicaId) {
        let was_used = self.received.last(id) > 0 || self.roster.retired().contains_key(&id);
        let is_standing = self.former.as_ref().is_some_and(|former| former.replica == id);
        self.back.is_relay |= is_standing || !was_used;
        if self.writer.id() == id || is_standing || was_used {
            return;
        }
        let others = self.config.voters.iter().flat_map(|voters| voters.ids()).filter(|voter| **voter != id);
        let witnesses = others.copied().collect();
        // Any other former id is from before it was made a voter, and nobody misses it.
        let since = self.former.take().map(|former| former.since).unwrap_or_default();
        self.former = Some(crate::FormerId { replica: id, last: 0, witnesses, since, met: Vec::new() });
        self.pending.meta = true;
    }

    /// Whether it is one of the voters, perhaps one that has no vote yet.
    pub(crate) fn stands(&self) -> bool {
        let names = [Some(self.id()), self.former.as_ref().map(|former| former.replica)];
        self.config.voters.as_ref().is_some_and(|voters| names.iter().flatten().any(|name| voters.contains(*name)))
    }
}

#[cfg(all(test, feature = "relay"))]
mod tests {
    use super::*;
    use crate::{Config, Loaded, MemoryStorage, ScopeId, Storage as _, Voters};

    #[test]
    fn a_relay_that_is_made_a_voter_in_a_new_container_stands_for_the_documents_that_it_has() {
        let (config, id) = (Config::new(ScopeId::named("old")), ReplicaId::from_u128);
        let open = |loaded, config, fresh| {
            Replica::<crdt_core::OrSet<u8>>::open(loaded, config, id(fresh), [0; 32], Now::default()).unwrap()
        };
        let mut store = MemoryStorage::new();
        store.commit(&[open(Loaded::default(), config.clone(), 70).poll_persist().unwrap().batch]).unwrap();
        let voters = Voters::new([1, 2, 3].map(id)).ok();
        let mut replica = open(Loaded { is_newest: false, ..store.load().unwrap() }, Config { voters, ..config }, 71);
        replica.stand_as(id(1));
        assert!(replica.stands());
        replica.adopt_id(id(72), Now::default());
        assert!(replica.stands(), "also after it has lost the id of this run");
    }
}
