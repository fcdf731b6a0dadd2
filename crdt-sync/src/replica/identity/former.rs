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
//! edits. Or the image is a copy, and the original goes on where no peer sees both. `rescue/` says what is reported then.
//!
//! A witness is *met* once a repair has brought all that it has. A relay that replaces a lost store is the *heir* of
//! that store's id.

use core::time::Duration;
use std::collections::VecDeque;

use crdt_core::clocks::DotSet;
use crdt_core::{ReplicaId, Writer};

use super::Identity;
use crate::persistence::FormerId;
use crate::primitives::{Config, Event, Now, Open, Steady};
use crate::replica::roster::Roster;

/// How long a replica waits for its other peers, once enough of them have confirmed its former id.
const OTHERS_WITHIN: Duration = Duration::from_secs(3);
/// The wait for peers to confirm the former id.
#[derive(Default)]
pub(super) struct Return {
    /// It is the id of a relay. A relay has no data of its own to lose, so it waits for voters only.
    pub(super) is_relay: bool,
    /// Another store has written under that id, so dots of it are no sign that this one was put back.
    pub(super) is_heir: bool,
    /// When the wait for the other peers ends.
    pub(super) due: Option<Steady>,
}

impl Identity {
    /// Notes that all that this peer had is here. Returns whether that makes it a new witness.
    ///
    /// A home counts under any id, as a relay takes a new one whenever its database restarts; but see
    /// [`Self::meet_empty_home`].
    pub(crate) fn meet_witness(&mut self, config: &Config, open: &Open, is_home: bool) -> bool {
        let Some(former) = self.former.as_mut() else { return false };
        let voters = config.voters.as_ref().filter(|voters| voters.contains(former.replica));
        let votes = |id: &ReplicaId| *id != former.replica && voters.is_some_and(|voters| voters.contains(*id));
        let before = former.met.len();
        let is_known =
            |name| former.witnesses.contains(&name) || self.past.peers().iter().any(|id| is_home || *id == name);
        // The peer's machine may have been started as well.
        for name in open.names() {
            if !former.met.contains(&name) && (votes(&name) || is_known(name)) {
                former.met.push(name);
            }
        }
        former.met.len() > before
    }

    /// Notes that a home has none of the edits that are here. Under an unknown name it is a new server, and can confirm
    /// nothing. Once it has synced, it looks like any other. So from now on only the stored witnesses count. Returns
    /// whether that is a change.
    pub(crate) fn meet_empty_home(&mut self, open: &Open) -> bool {
        let is_new = self.former.is_some() && !open.names().any(|name| self.past.peers().contains(&name));
        if is_new {
            self.past.forget_peers();
        }
        is_new
    }

    /// Returns whether the former id may be taken back. At least one witness must have been met, and for a voter's id
    /// so many other voters that each majority has one of them.
    ///
    /// The remaining witnesses then get a few seconds, from the first call that finds enough, unless this is a relay.
    /// `has_waited` says that this time is over.
    pub(crate) fn confirm_former(&mut self, config: &Config, roster: &Roster, has_waited: bool, now: Now) -> bool {
        let Some(former) = &self.former else { return false };
        let voters = config.voters.as_ref().filter(|voters| voters.contains(former.replica));
        let votes = |id: &&ReplicaId| voters.is_some_and(|voters| voters.contains(**id));
        // `met` also has the other voters that were no witnesses, as a voter may be restarted before it has met
        // anybody.
        let is_shown = !former.met.is_empty();

        // Of three voters, for example, both others are needed: either may be the only one that shared a majority with
        // this one. `voters` is `None` unless the former id is a voter's.
        let enough = voters.map_or(0, |voters| voters.ids().len() - voters.majority() + 1);
        if !is_shown || former.met.iter().filter(|id| **id != former.replica).filter(votes).count() < enough {
            return false;
        }

        // A retired witness writes no more, and is not waited for.
        let is_heard = |id| former.met.contains(id) || roster.retired().contains_key(id);
        let is_confirmed = has_waited || self.back.is_relay || former.witnesses.iter().all(is_heard);
        if !is_confirmed {
            self.back.due.get_or_insert(now.steady + OTHERS_WITHIN);
        }
        is_confirmed
    }

    /// Returns true once, when the other peers have had their time.
    pub(crate) fn end_wait(&mut self, now: Now) -> bool {
        self.back.due.take_if(|due| *due <= now.steady).is_some()
    }

    /// Gives up the former id if this is a dot of it that the store does not know. Returns whether it did.
    pub(crate) fn drop_former_if_behind(
        &mut self,
        events: &mut VecDeque<Event>,
        replica: ReplicaId,
        last: u64,
        now: Now,
    ) -> bool {
        let Some(former) =
            self.former.take_if(|former| former.replica == replica && last > former.last && !self.back.is_heir)
        else {
            return false;
        };
        events.push_back(Event::RolledBack { was: former.replica, commits: 0 });
        // Retired in time, like the ids of tabs that are gone: this may be in the middle of a frame.
        for id in former.since {
            self.note_out(id, now);
        }
        true
    }

    pub(crate) fn take_former(&mut self) -> Option<FormerId> {
        self.former.take()
    }

    /// Goes on under a fresh id after the present one was lost, and allows edits again. A voter or relay that still
    /// waits for its former id keeps waiting.
    pub(crate) fn adopt(&mut self, config: &Config, received: &DotSet, fresh: ReplicaId) {
        // The store may be an older copy, in which ids are free that have been lent since.
        self.doubt_lent(config);

        // `switch_to` clears the former id, so take it out first and put it back.
        let stood_as = self.stand_anew(config);
        self.switch_to(received, Writer::resume(fresh, 0));
        self.former = stood_as;
        self.frozen = false;
    }

    /// Takes the former id that a voter still waits for after it has lost its temporary one. Other servers may not know
    /// that id, and take dots of it from a client. That must not cost the vote, so it counts as one more start of the
    /// machine.
    fn stand_anew(&mut self, config: &Config) -> Option<FormerId> {
        let votes = |id| config.voters.as_ref().is_some_and(|voters| voters.contains(id));
        self.former
            .take_if(|former| self.back.is_relay || votes(former.replica))
            .map(|former| FormerId { met: Vec::new(), ..former })
    }
}
