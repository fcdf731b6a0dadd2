//! A replica follows the voters that its state names. `strong/voters.rs` has the rules.

use crdt_core::DotStore;

use super::Replica;
use super::wait::Aim;
use crate::strong::{DECIDES, group_of};
use crate::{Ack, Config, Electorate, Now};

/// The newest step in this state and its counter, or the founding voters and 0. Puts these voters into the configuration.
pub(super) fn load<S: DotStore>(state: &S, config: &mut Config) -> Option<(u64, Electorate)> {
    let voters = config.voters.as_mut()?;
    let stored = state.untyped().and_then(|fields| Electorate::read(fields, group_of(config.scope), 0));
    let (since, electorate) = stored.unwrap_or_else(|| (0, Electorate::founding(voters.clone())));
    *voters = electorate.voters.clone();
    Some((since, electorate))
}

impl<S: DotStore> Replica<S> {
    /// The present voters, as far as this replica knows. `None` if it was opened without [voters](Config::voters).
    #[must_use]
    pub fn electorate(&self) -> Option<&Electorate> {
        self.electorate.as_ref().map(|(_, electorate)| electorate)
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.electorate().is_some_and(Electorate::is_sealed)
    }

    pub(super) fn is_quorum(&self, answers: usize) -> bool {
        self.electorate().is_some_and(|electorate| electorate.is_quorum(answers))
    }

    /// Whether a question is meant for other voters, or for another revision.
    pub(super) fn is_for_others(&self, stamp: Option<u32>) -> bool {
        self.electorate().zip(stamp).is_some_and(|(electorate, stamp)| !electorate.answers(stamp, &self.config))
    }

    /// Whether this replica votes, and has all edits that it has acknowledged.
    pub(super) fn knows_edits(&self) -> bool {
        self.votes() && !self.may_lack_edits()
    }

    /// An older copy of a store names older voters. So the repairs that gave this replica its id back may have been with the
    /// wrong ones. It makes up for that while it recovers its vote on slots.
    pub(super) fn may_lack_edits(&self) -> bool {
        DECIDES && self.is_doubted() && self.electorate().is_some_and(|electorate| electorate.revision > 0)
    }

    /// Commits have arrived. Call this before the replica votes or answers again.
    pub(super) fn follow_voters(&mut self, now: Now) {
        let (Some((since, before)), Some(fields)) = (&self.electorate, self.state.untyped()) else { return };
        let Some((since, after)) = Electorate::read(fields, self.order.group, *since) else { return };
        if DECIDES && (after.voters != before.voters || after.revision != before.revision.wrapping_add(1)) {
            self.reseat();
        }
        self.config.voters = Some(after.voters.clone());
        self.electorate = Some((since, after));
        self.refuse_impostors();
        self.ask_anew(now);
    }

    /// Has the calls that wait ask the present voters. An earlier answer still counts if its voter stays: the voter gave it
    /// during the call, and before the next seal.
    fn ask_anew(&mut self, now: Now) {
        let (me, open) = (Some(self.id()).filter(|_| DECIDES && self.knows_order()), self.open_slot());
        let doubted = self.may_lack_edits().then(|| self.id());
        let Some(voters) = &self.config.voters else { return };
        for waiting in self.calls.waiting.values_mut() {
            if let (Aim::Read { heard, level, .. }, Some(me)) = (&mut waiting.aim, me)
                && !heard.contains(&me)
            {
                heard.push(me);
                waiting.need.extend(open.filter(|_| level.is_linearizable()));
            }
            if let Aim::Read { heard, .. }
            | Aim::Fresh { heard }
            | Aim::Acked { ack: Ack::Majority | Ack::All, by: heard } = &mut waiting.aim
            {
                heard.retain(|id| voters.contains(*id) && Some(*id) != doubted);
                waiting.told.clear();
                waiting.again = Some(now.steady);
            }
        }
        self.calls.covered = None;
        self.calls.wake_at(now.steady);
    }
}
