//! Decides which voters a client follows, from the answers of its homes.
//!
//! A home's announcement is *settled* unless the home only offers to vote, as it knows of no commit yet.

use super::View;
use crate::primitives::{LinkKind, Open, group_of};
use crate::replica::links::peer::Peer;
use crate::wire::Announcement;

pub(crate) enum Told<'a> {
    Voters(&'a Announcement),
    /// A home has not answered yet. What was said before still holds.
    Nothing,
    /// A home offers to vote, but lacks commits that are here. It answers again when it has them.
    Outdated,
    /// No home has voters, or they name different ones.
    NoVoters,
}

impl View<'_> {
    pub(crate) fn announces(peer: &Peer) -> bool {
        let knows = |open: &Open| open.features & Open::VOTERS != 0;
        peer.is_home && peer.kind == LinkKind::Stream && peer.open.as_ref().is_some_and(knows)
    }

    /// Combines the answers of all homes into the voters to follow. Settled announcements win over mere offers. An
    /// offer counts only once all homes have answered, and only if there are no commits here yet. All announcements
    /// that count must agree.
    pub(crate) fn told(&self) -> Told<'_> {
        let mut linked_homes = 0;
        let mut answered = 0;
        let mut announcements = Vec::new();
        for (link, home) in self.peers.iter().filter(|(_, peer)| peer.is_home) {
            let answer = self.voting.answer_of(*link);
            linked_homes += 1;
            // A home that can't announce voters counts as having answered that it has none.
            answered += usize::from(answer.is_some() || home.open.is_some() && !Self::announces(home));
            announcements.extend(answer.and_then(Option::as_ref));
        }

        // A claim in the state confirms an offer for the same group.
        let claim = self.voting.claim();
        let is_settled = |said: &&Announcement| said.is_settled || claim.is_some_and(|claim| claim.group == said.group);
        if announcements.iter().any(is_settled) {
            announcements.retain(is_settled);
        } else if answered < self.voting.homes().max(linked_homes)
            || linked_homes == 0 && self.voting.announcement().is_some()
        {
            // Wait for all homes that the driver connects to: two unrelated relays would both offer to vote, and the
            // quicker one must not win. While no home is linked, the last announcement still holds.
            return Told::Nothing;
        } else if !announcements.is_empty() && (claim.is_some() || self.seen.last(group_of(self.config.scope)) > 0) {
            // There are only offers, although a claim or a commit is here.
            return Told::Outdated;
        }

        let agree = |first: &&Announcement| {
            announcements.iter().all(|said| said.group == first.group && said.voters == first.voters)
        };
        announcements.first().copied().filter(agree).map_or(Told::NoVoters, Told::Voters)
    }

    /// Returns whether this replica has voters, or may still learn of some.
    pub(crate) fn may_have_voters(&self) -> bool {
        if self.config.voters.is_some() || self.voting.is_sequenced() {
            return self.config.voters.is_some();
        }
        if self.voting.alone().is_some() { !self.voting.seeks() } else { !matches!(self.told(), Told::NoVoters) }
    }
}
