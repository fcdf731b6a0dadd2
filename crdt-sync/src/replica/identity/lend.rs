//! Ids for pages that edit while they are open: lent by a home, given back, and lent again.
//!
//! An id for each page load would swell every summary and token for ever. Lent ones grow with the pages that are open at
//! the same time, and with those that vanish.
//!
//! An id is lent again only after it was given back and every dot made under it has arrived: never on a time-out, as a
//! late page and its successor would name two edits alike. Only streams carry ids: elsewhere a frame may come twice, the
//! second time when somebody else has the id.
//!
//! `lent` maps an id to `None` while it is out, and to its last counter once it was given back. Unused ids come from
//! the driver, and wait in a pool.

use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Identity;
use crate::primitives::{Config, Event, Now, Role, Steady};

impl Identity {
    pub(crate) fn lent(&self) -> Vec<(ReplicaId, Option<u64>)> {
        self.lent.iter().map(|(replica, last)| (*replica, *last)).collect()
    }

    pub(crate) fn fill_pool(&mut self, config: &Config, fresh: impl IntoIterator<Item = ReplicaId>) {
        self.pool.extend(fresh);
        self.pool.truncate(config.limits.lent_ids_max);
    }

    /// Lends an id to a tab, and returns it with its last counter. It prefers a returned id whose edits are all
    /// `on_disk` to one from the pool. Returns `None` if too many are out, or none is left, in which case the driver is
    /// asked for more.
    pub(crate) fn lend_one(
        &mut self,
        config: &Config,
        events: &mut VecDeque<Event>,
        on_disk: &DotSet,
        now: Now,
    ) -> Option<(ReplicaId, u64)> {
        let out_count = self.lent.values().filter(|last| last.is_none()).count();
        // A tab lends nothing: its `lent` holds the id that it has borrowed.
        if config.role != Role::Replica || out_count >= config.limits.lent_ids_max {
            return None;
        }

        let is_free = |(replica, last): &(&ReplicaId, &Option<u64>)| {
            faulty!(config, LentAgain) || last.is_some_and(|last| is_within(**replica, last, on_disk))
        };
        let returned = self.lent.iter().find(is_free).map(|(replica, last)| (*replica, last.unwrap_or_default()));
        let loan = returned.or_else(|| self.pool.pop().map(|fresh| (fresh, 0)));
        match loan {
            Some((replica, _)) => self.note_out(replica, now),
            None => events.push_back(Event::IdsWanted),
        }
        loan
    }

    pub(super) fn note_out(&mut self, replica: ReplicaId, now: Now) {
        self.lent.insert(replica, None);
        self.lent_heard.insert(replica, now.steady);
    }

    pub(crate) fn note_borrowed(&mut self, replica: ReplicaId) {
        self.lent = [(replica, None)].into_iter().collect();
    }

    /// Notes that an id goes back to its home, with this last counter. Returns false if it was not out.
    pub(crate) fn note_returned(&mut self, replica: ReplicaId, last: u64) -> bool {
        let Some(lent @ None) = self.lent.get_mut(&replica) else { return false };
        *lent = Some(last);
        self.lent_heard.remove(&replica);
        true
    }

    /// Returns whether all edits that earlier holders made under a borrowed id are here. New edits must wait for that,
    /// as they follow those. It is always true for an id that is not borrowed.
    pub(crate) fn has_own_past(&self, config: &Config, received: &DotSet) -> bool {
        let me = self.writer.id();
        let last = self.writer.last() - self.tentative;

        // Only a tab borrows. A server's `lent` holds the ids that it has lent to others.
        config.role == Role::Replica || !self.lent.contains_key(&me) || is_within(me, last, received)
    }

    /// Notes a sign of life from the holder of a lent id.
    pub(crate) fn hear_lent(&mut self, replica: ReplicaId, now: Now) {
        if let Some(heard) = self.lent_heard.get_mut(&replica) {
            *heard = now.steady;
        }
    }

    /// Returns when the holder of a lent id may be given up for lost.
    pub(super) fn lent_deadline(&self, config: &Config) -> Option<Steady> {
        if config.role != Role::Replica || self.frozen {
            return None;
        }
        let oldest = self.lent_heard.values().min()?;
        Some(*oldest + config.timing.dormant_after)
    }

    /// Takes the next id whose tab has vanished. It has to be retired, or a home would have none left to lend. It is
    /// not lent again: a tab that comes back all the same loses nothing, and is told to take a fresh one.
    pub(crate) fn take_vanished(&mut self, config: &Config, now: Now) -> Option<ReplicaId> {
        if config.role != Role::Replica || self.frozen {
            return None;
        }
        // What was out when this replica was opened is heard of from now on.
        for (replica, _) in self.lent.iter().filter(|(_, last)| last.is_none()) {
            self.lent_heard.get_or_insert_with(*replica, || now.steady);
        }
        loop {
            let (&replica, _) =
                self.lent_heard.iter().find(|(_, heard)| now.steady - **heard >= config.timing.dormant_after)?;
            self.lent_heard.remove(&replica);
            if self.lent.get(&replica) == Some(&None) {
                self.lent.remove(&replica);
                return Some(replica);
            }
        }
    }

    /// Treats no id as free any more, as this store may be an older copy and they may have been lent since.
    pub(crate) fn doubt_lent(&mut self, config: &Config) {
        match config.role {
            Role::Replica => {
                for last in self.lent.values_mut() {
                    *last = None;
                }
            }
            _ => self.lent.clear(),
        }
    }
}

/// Returns whether every dot up to `last` of a replica is in a set.
pub(super) fn is_within(replica: ReplicaId, last: u64, set: &DotSet) -> bool {
    let mut all = DotSet::new();
    if last > 0 {
        all.insert_run(replica, 1, last);
    }
    all.is_subset(set)
}
