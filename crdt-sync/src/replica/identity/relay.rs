//! The ids of a relay: the one under which it votes, which it may have inherited from a lost store, and the spare ones
//! under which it writes for its callers.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Identity;
use super::lend::is_within;
use crate::persistence::FormerId;
use crate::primitives::{Config, Own};

impl Identity {
    /// Treats the id of a relay as the former one. Returns whether that is a change.
    pub(crate) fn stand_as(&mut self, config: &Config, id: ReplicaId, was_used: bool) -> bool {
        let is_standing = self.former.as_ref().is_some_and(|former| former.replica == id);
        self.back.is_relay |= is_standing || !was_used;
        if self.writer.id() == id || is_standing || was_used {
            return false;
        }
        let others = config.voters.iter().flat_map(|voters| voters.ids()).filter(|voter| **voter != id);
        let witnesses = others.copied().collect();
        // Any other former id is from before it was made a voter, and nobody misses it.
        let since = self.former.take().map_or_default(|former| former.since);
        self.former = Some(FormerId { replica: id, last: 0, witnesses, since, met: Vec::new() });
        true
    }

    pub(crate) fn note_heir(&mut self) {
        self.back.is_heir = true;
    }

    /// Advances the counter of an inherited former id far beyond what is `seen` here, and returns the skipped dots. The
    /// lost store may have used some of them, and sent them to a client. Returns `None` if the id is not inherited, or
    /// its counters were skipped before.
    pub(crate) fn skip_inherited(&mut self, seen: &DotSet) -> Option<Own> {
        const SKIPPED: u64 = 1 << 16;
        if !self.back.is_heir {
            return None;
        }
        let former = self.former.as_mut()?;

        // An inherited id begins with `last` at 0. So a `last` that is above 0 and covers all seen dots was set by an
        // earlier skip.
        let used = seen.last(former.replica);
        if former.last >= used.max(1) {
            return None;
        }
        former.last = used + SKIPPED;
        Some(Own { replica: former.replica, first: used + 1, last: former.last })
    }

    /// Returns the ids that were given back, with their last counters, for an edit that is made here in one step.
    pub(crate) fn spare_ids(&self, seen: &DotSet, received: &DotSet) -> impl Iterator<Item = (ReplicaId, u64)> {
        let back = self.lent.iter().filter_map(move |(id, last)| Some((*id, (*last)?.max(seen.last(*id)))));
        back.filter(move |(id, last)| is_within(*id, *last, received))
    }

    pub(crate) fn note_spare(&mut self, replica: ReplicaId, last: u64) {
        self.lent.insert(replica, Some(last));
    }
}
