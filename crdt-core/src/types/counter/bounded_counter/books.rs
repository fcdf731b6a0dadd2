//! What the rows of a bounded counter add up to.

use super::Part;
use crate::ReplicaId;
use crate::collections::ordered::Ordered;

/// A cache of what all rows add up to.
#[derive(Clone, Default)]
pub(crate) struct Books {
    /// What was minted and not spent.
    pub(super) balance: i128,
    /// All that was reclaimed.
    pub(super) reclaimed: i128,
    /// What was got minus what was given, unless that is 0.
    accounts: Ordered<(Account, i128)>,
}

/// A lineage, and one of its ids or all of them together.
type Account = (u64, Option<ReplicaId>);

fn lineage_of(replica: ReplicaId) -> u64 {
    replica.words().1
}

impl Books {
    pub(super) fn book(&mut self, owner: ReplicaId, part: Part, change: i128) {
        let gained = if matches!(part, Part::Up | Part::Reclaimed(_)) { change } else { -change };
        self.credit(owner, gained);
        match part {
            Part::Up | Part::Down => self.balance += gained,
            Part::Granted(other) | Part::Reclaimed(other) => self.credit(other, -gained),
        }
        if let Part::Reclaimed(_) = part {
            self.reclaimed += change;
        }
    }

    /// Adds an amount to the account of a replica, and to the sum for its lineage. An account that reaches 0 is
    /// removed.
    fn credit(&mut self, replica: ReplicaId, change: i128) {
        for account in [None, Some(replica)].map(|id| (lineage_of(replica), id)) {
            let at = self.accounts.find(|(other, _)| *other < account);
            match self.accounts.get_mut(at).filter(|(other, _)| *other == account) {
                Some((_, rights)) if *rights == -change => _ = self.accounts.remove(at),
                Some((_, rights)) => *rights += change,
                None => self.accounts.insert(at, (account, change)),
            }
        }
    }

    fn rights_in(&self, account: Account) -> i128 {
        let found = self.accounts.get(self.accounts.find(|(other, _)| *other < account));
        found.filter(|(other, _)| *other == account).map_or(0, |(_, rights)| *rights)
    }

    pub(super) fn rights_of(&self, replica: ReplicaId) -> i128 {
        self.rights_in((lineage_of(replica), Some(replica)))
    }

    pub(super) fn rights_of_lineage(&self, replica: ReplicaId) -> i128 {
        self.rights_in((lineage_of(replica), None))
    }

    /// The ids with rights or debts: all, or those of one replica's lineage.
    pub(super) fn accounts(&self, like: Option<ReplicaId>) -> impl Iterator<Item = (ReplicaId, i128)> {
        let (first, last) = like.map(lineage_of).map_or((0, u64::MAX), |lineage| (lineage, lineage));
        let later = self.accounts.iter_from(self.accounts.find(|((lineage, _), _)| *lineage < first));
        later.take_while(move |((lineage, _), _)| *lineage <= last).filter_map(|&((_, id), rights)| Some((id?, rights)))
    }

    pub(super) fn heap_bytes(&self) -> usize {
        size_of::<Self>() + self.accounts.heap_bytes()
    }
}
