//! A store as the only voter.
//!
//! Nobody can tell such a store that it is the newest copy, so it never relies on that. It votes under whatever id its replica
//! has, and each id commits under a group of its own. A store that may have gone back in time has a fresh id, so it uses no
//! dot twice. The commits that it has lost come back from clients like any other edit.
//!
//! A group begins with a [`Claim`], which comes after everything in the store. So whoever proposes for a later slot has all
//! commits of earlier groups. The claim also keeps other stores from voting.

use crdt_core::ReplicaId;

use crate::replica::view::View;
use crate::strong::Claim;
use crate::terms::schedule::Draw;
use crate::terms::{Own, Voters, group_of, store_group};
use crate::wire::Announcement;

/// On which scopes a store votes alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only relays vote alone"))]
pub(crate) enum Mandate {
    /// Those that it has claimed. It has peers, which would have the same right to any other.
    Claimed,
    /// Also those without commits, and those that it has from the backup of their voter.
    Free,
    /// All, whoever has decided them before.
    All,
}

#[derive(Clone, Copy)]
pub(crate) struct Alone {
    pub(crate) store: ReplicaId,
    pub(crate) mandate: Mandate,
}

impl Alone {
    pub(crate) fn is_lone(self) -> bool {
        self.mandate != Mandate::Claimed
    }

    /// What this store announces now. `claimed_as` is the store under whose id this copy of the scope last made a claim.
    pub(in crate::replica) fn offer(
        self,
        view: &View<'_>,
        claimed_as: ReplicaId,
        draw: &mut Draw,
    ) -> Option<Announcement> {
        let claim = view.voting.claim();
        let is_free = self.mandate == Mandate::Free;
        let is_own = claim.map_or(is_free, |claim| claim.store == self.store || is_free && claim.store == claimed_as);
        let has_others = view.seen.last(group_of(view.config.scope)) > 0;
        if self.mandate != Mandate::All && (has_others || !is_own) {
            return None;
        }
        let group = usable_group(view).unwrap_or_else(|| store_group(view.config.scope, draw.next()));
        let is_settled = claim.is_some() || self.mandate == Mandate::All;
        Some(Announcement::new(Voters::new([view.id()]).ok()?, group, is_settled))
    }

    /// The claim for the present group. A scope from a backup stays under the id of its first store, as clients may still bring
    /// later claims of that one.
    pub(in crate::replica) fn next_claim(self, view: &View<'_>) -> Claim {
        let before = view.voting.claim();
        Claim {
            revision: before.map_or(0, |claim| claim.revision.saturating_add(1)),
            store: before.filter(|_| self.mandate != Mandate::All).map_or(self.store, |claim| claim.store),
            voter: view.id(),
            group: view.voting.group(),
        }
    }
}

/// The group of this replica's id, unless it has dots that were not decided here. They are forged, or the store was put back.
fn usable_group(view: &View<'_>) -> Option<ReplicaId> {
    if let Some(said) = view.voting.announcement() {
        let is_intact = view.seen.last(said.group) == view.voting.decided();
        return (is_intact && said.voters.contains(view.id())).then_some(said.group);
    }
    let claim = view.voting.claim().filter(|claim| claim.voter == view.id())?;
    let all = Own { replica: claim.group, first: 1, last: view.seen.last(claim.group) };
    all.is_within(view.received).then_some(claim.group)
}
