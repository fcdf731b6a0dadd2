//! What a store that votes [alone](Alone) announces and claims.

use crdt_core::ReplicaId;

use crate::primitives::schedule::Draw;
use crate::primitives::{Own, Voters, group_of, store_group};
use crate::replica::view::View;
use crate::replica::voting::{Alone, Mandate};
use crate::strong::Claim;
use crate::wire::Announcement;

impl Alone {
    /// Returns what this store announces now. `claimed_as` is the store under whose id this copy of the scope last made
    /// a claim.
    pub(in crate::replica) fn offer(
        self,
        view: &View<'_>,
        claimed_as: ReplicaId,
        draw: &mut Draw,
    ) -> Option<Announcement> {
        let claim = view.voting.claim();
        let is_free = self.mandate == Mandate::Free;
        let is_own = claim.map_or(is_free, |claim| view.voting.is_own(claim.store, claimed_as));
        let has_others = view.seen.last(group_of(view.config.scope)) > 0;
        if self.mandate != Mandate::All && (has_others || !is_own) {
            return None;
        }
        let group = usable_group(view).unwrap_or_else(|| store_group(view.config.scope, draw.next()));
        let is_settled = claim.is_some() || self.mandate == Mandate::All;
        Some(Announcement::new(Voters::new([view.id()]).ok()?, group, is_settled))
    }

    /// Returns the claim for the present group. A scope from a backup stays under the id of its first store, as clients
    /// may still bring later claims of that one. A takeover skips a revision above the `greatest` claim, by which
    /// others know it.
    pub(in crate::replica) fn next_claim(self, view: &View<'_>, greatest: Option<Claim>) -> Claim {
        let before = view.voting.claim();
        let takes_over = self.mandate == Mandate::All && before.is_some_and(|claim| claim.store != self.store);
        let (above, step) = if takes_over { (greatest, 2) } else { (before, 1) };
        Claim {
            revision: above.map_or(0, |claim| claim.revision.saturating_add(step)),
            store: match before {
                Some(claim) if self.mandate != Mandate::All => claim.store,
                _ => self.store,
            },
            voter: view.id(),
            group: view.voting.group(),
        }
    }
}

/// Returns the group of this replica's id, unless it has dots that were not decided here. They are forged, or the store
/// was put back.
fn usable_group(view: &View<'_>) -> Option<ReplicaId> {
    if let Some(said) = view.voting.announcement() {
        let is_intact = view.seen.last(said.group) == view.voting.decided();
        return (is_intact && said.voters.contains(view.id())).then_some(said.group);
    }
    let claim = view.voting.claim().filter(|claim| claim.voter == view.id())?;
    let all = Own { replica: claim.group, first: 1, last: view.seen.last(claim.group) };
    all.is_within(view.received).then_some(claim.group)
}
