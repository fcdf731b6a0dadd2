//! The identity: under which id this replica writes, which ids it had, and which it lends.
//!
//! After a restart of its machine, a store may be an older copy. Its replica then writes under a temporary id, and
//! takes its *former* one back once the peers from before the restart, its *witnesses*, have confirmed that no edit is
//! missing.

mod former;
mod lend;
mod past;
#[cfg(feature = "relay")]
mod relay;

use core::time::Duration;
use std::collections::VecDeque;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{ReplicaId, Writer};

use self::former::Return;
pub(super) use self::past::NO_OPENING;
use self::past::Past;
use super::roster::Roster;
use crate::persistence::{FormerId, Loaded};
use crate::primitives::few::Few;
use crate::primitives::{Config, Durability, Event, Now, Role, Steady};

/// Forged dots must not burn ids without end.
const FRESH_ID_EVERY: Duration = Duration::from_mins(1);

pub(super) struct Identity {
    writer: Writer,
    /// The number of the writer's latest dots that belong to tentative edits. The journal does not know those yet.
    tentative: u64,
    /// Who wrote here before, until a peer has shown how far.
    former: Option<FormerId>,
    back: Return,
    past: Past,
    /// Told to peers, so that two runs under one id are told apart.
    instance: u64,
    /// The identity is in doubt: no edits until `adopt_id`.
    frozen: bool,
    /// No fresh id is asked for before this.
    fresh_id_due: Steady,
    /// Ids made for tabs: with its last dot where it was given back.
    lent: Few<ReplicaId, Option<u64>>,
    /// When those that are out were last heard of.
    lent_heard: Few<ReplicaId, Steady>,
    /// Fresh ids that may be lent.
    pool: Vec<ReplicaId>,
}

impl Identity {
    /// Builds the identity from what the store holds. `fresh` is an unused id, for the case that the stored one is not
    /// safe, and `instance` is the random number of this run.
    pub(super) fn open(loaded: &Loaded, config: &Config, fresh: ReplicaId, instance: u64, now: Now) -> Self {
        let (writer, former) = writer_of(loaded, config, fresh);
        let past = loaded.meta.as_ref().map(|meta| Past::open(meta, &loaded.received, writer.id()));
        let mut identity = Self {
            writer,
            tentative: 0,
            former,
            back: Return::default(),
            past: past.unwrap_or_default(),
            instance,
            frozen: false,
            fresh_id_due: now.steady,
            lent: loaded.meta.iter().flat_map(|meta| meta.lent.iter().copied()).collect(),
            lent_heard: Few::new(),
            pool: Vec::new(),
        };

        // This store may be an older copy, which lists ids as free that have been lent to tabs since. So treat none as
        // free.
        if is_copied(loaded) || !loaded.is_newest {
            identity.doubt_lent(config);
        }
        identity
    }

    pub(super) fn id(&self) -> ReplicaId {
        self.writer.id()
    }

    pub(super) fn writer(&self) -> &Writer {
        &self.writer
    }

    /// Returns the writer for an edit, which takes the next dots.
    pub(super) fn writer_mut(&mut self) -> &mut Writer {
        &mut self.writer
    }

    pub(super) fn has_tentative(&self) -> bool {
        self.tentative > 0
    }

    /// Notes that a tentative edit has taken so many dots.
    pub(super) fn begin_tentative(&mut self, dots: u64) {
        self.tentative += dots;
    }

    /// Notes that such an edit is kept or rolled back.
    pub(super) fn end_tentative(&mut self, dots: u64) {
        self.tentative -= dots;
    }

    pub(super) fn former(&self) -> Option<&FormerId> {
        self.former.as_ref()
    }

    pub(super) fn instance(&self) -> u64 {
        self.instance
    }

    pub(super) fn is_frozen(&self) -> bool {
        self.frozen
    }

    pub(super) fn set_frozen(&mut self, is_frozen: bool) {
        self.frozen = is_frozen;
    }

    pub(super) fn is_own(&self, id: ReplicaId) -> bool {
        id == self.id() || self.former.as_ref().is_some_and(|former| former.replica == id)
    }

    /// Returns the ids that it has and had, each with its last dot, where it wrote.
    pub(super) fn names(&self, received: &DotSet) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.past.ids().chain([(self.id(), received.last(self.id()))]).filter(|(_, last)| *last > 0)
    }

    /// Returns whether a member of the roster is another store. Peers may still tell of an earlier id of this one. But
    /// whoever is linked under such an id is another store: the original, of which this one is a copy.
    pub(super) fn is_another(&self, id: ReplicaId, roster: &Roster) -> bool {
        let was_own = self.is_own(id) || self.past.ids().any(|(earlier, _)| earlier == id);
        id != self.id() && !(was_own && roster.is_hearsay(id))
    }

    pub(super) fn past(&self) -> &Past {
        &self.past
    }

    /// Brings what is remembered up to date before it is stored. `linked` has all names of the peers that may write.
    pub(super) fn review_past(&mut self, roster: &Roster, linked: impl Iterator<Item = ReplicaId>) {
        self.past.forget_confirmed(roster);
        // Whom it meets under a temporary id may have heard nothing of the former one.
        if self.former.is_none() {
            self.past.note_peers(linked);
        }
    }

    /// Returns whether it is one of the voters, perhaps one that has no vote yet.
    pub(super) fn stands(&self, config: &Config) -> bool {
        config.voters.as_ref().is_some_and(|voters| voters.ids().iter().any(|voter| self.is_own(*voter)))
    }

    /// Goes on under another id. Commit what is open before, and tell the rescue part afterwards.
    pub(super) fn switch_to(&mut self, received: &DotSet, writer: Writer) {
        let before = core::mem::replace(&mut self.writer, writer).id();
        self.former = None;
        self.past.switch(before, self.writer.id(), received);
    }

    /// Stops edits, and asks the driver for a fresh id, as somebody else seems to use this one. `dot` is the evidence,
    /// if there is any. This happens at most once a minute, so that forged dots cannot use up ids without end.
    pub(super) fn give_up(&mut self, events: &mut VecDeque<Event>, dot: Option<Dot>, now: Now) {
        if !self.frozen && now.steady >= self.fresh_id_due {
            self.frozen = true;
            self.fresh_id_due = now.steady + FRESH_ID_EVERY;
            events.push_back(Event::IdentityLost { dot });
        }
    }

    pub(super) fn due(&self, config: &Config) -> Option<Steady> {
        self.lent_deadline(config).into_iter().chain(self.back.due).min()
    }
}

/// Returns whether the store was copied or restored: its marker does not match the one beside it.
pub(super) fn is_copied(loaded: &Loaded) -> bool {
    loaded.meta.as_ref().is_some_and(|meta| loaded.marker != Some(meta.marker))
}

/// Chooses the writer for a store that is opened: the one who wrote before, if it is certain that nobody else does, and
/// otherwise a fresh one. Where a peer may make it certain later, it also returns the former id.
fn writer_of(loaded: &Loaded, config: &Config, fresh: ReplicaId) -> (Writer, Option<FormerId>) {
    let Some(meta) = &loaded.meta else { return (Writer::resume(fresh, 0), None) };
    if faulty!(config, UsedIsForgotten) {
        return (Writer::resume(meta.replica, loaded.received.last(meta.replica)), None);
    }

    let copied = is_copied(loaded) && !faulty!(config, CopyKeepsId);
    // After a crash in lease mode, peers may have edits that the store lacks. That mode stores a reserved counter in
    // `meta.last`, so one beyond the received dots shows that the last run used it.
    let leased = config.durability == Durability::Lease || meta.last > loaded.received.last(meta.replica);
    let unclean = leased && !meta.clean;
    let retired = loaded.retired.iter().any(|(replica, _)| *replica == meta.replica);

    // A tab has returned its lent id if `lent` has a last counter for it. Somebody else may write under the id by now.
    let given_back =
        config.role == Role::Tab && meta.lent.iter().any(|(id, last)| *id == meta.replica && last.is_some());
    if copied || retired || given_back {
        return (Writer::resume(fresh, 0), None);
    }

    let last = meta.last.max(loaded.received.last(meta.replica));

    // `is_newest` is false if the store may be an older copy, as after a restart of the machine.
    let restarted = !loaded.is_newest && !faulty!(config, FormerKept);
    // A replica that was made a voter under its temporary id keeps that id, or it would lose its vote. It drops the
    // former one.
    let is_voter = config.voters.as_ref().is_some_and(|voters| voters.contains(meta.replica));
    let mut former = if is_voter { None } else { meta.former.clone() };
    if !unclean && !restarted {
        return (Writer::resume(meta.replica, last), former);
    }

    // The stored id is not safe. If it was a temporary one itself, the wait for the former id goes on. Otherwise it
    // becomes the former id, unless edits may have been lost in a crash or this is a tab.
    if let Some(former) = &mut former {
        // `met` lists the witnesses that have confirmed the former id. In an older copy, that says nothing of what was
        // acknowledged since, so the confirmations are collected anew.
        if restarted {
            former.met.clear();
        }

        // `since` lists the temporary ids that have made edits. They are retired when the former id is taken back.
        if loaded.received.last(meta.replica) > 0 {
            former.since.push(meta.replica);
        }
    } else if !unclean && config.role == Role::Replica {
        let witnesses = meta.acked.iter().map(|(replica, _)| *replica).collect();
        former = Some(FormerId { replica: meta.replica, last, witnesses, since: Vec::new(), met: Vec::new() });
    }
    (Writer::resume(fresh, 0), former)
}
