//! Tells peers which members count.
//!
//! A replica names each member that it counts before it acknowledges anything more. So whoever learns that a neighbour has an edit
//! also waits for the members behind that neighbour, and in the end for all.
//!
//! Each link remembers the version of the roster that it was last sent. The spanning tree passes the list of its
//! members to all of them.

use crdt_core::ReplicaId;

use super::{Action, Context, Group};
use crate::primitives::PeerId;
use crate::replica::links::peer::Peer;
use crate::replica::view::View;

/// The members that a peer has not been sent yet.
#[derive(Default)]
pub(crate) struct Introduction {
    /// Replicas that count.
    pub(crate) members: Vec<ReplicaId>,
    /// Those of them that were dormant until just now. The others must not revive anybody, or a dead one would count for ever.
    pub(crate) returned: Vec<ReplicaId>,
}

impl Group {
    /// Sends each near link the members that have begun to count since it was last sent any.
    pub(super) fn announce_new_members(&mut self, cx: &mut Context<'_>) {
        // A link that was never sent the list is left out. It gets the list when it becomes near, or before a message
        // shows it what is here.
        let introduced = self.links.iter().filter(|(_, link)| link.members_sent.is_some()).map(|(id, _)| *id);
        let near: Vec<PeerId> = introduced.filter(|link| cx.peer(*link).is_some_and(Peer::is_near)).collect();
        for link in near {
            self.introduce_members(cx, link);
        }
    }

    /// Lists the action that sends a peer the counting members which it has not been sent yet.
    pub(super) fn introduce_members(&mut self, cx: &mut Context<'_>, to: PeerId) {
        if let Some(link) = self.links.get_mut(&to) {
            cx.actions.push(Action::Introduce(to, take_unsent(cx.view, to, &mut link.members_sent)));
        }
    }

    /// Returns the members of which a peer has to hear before it learns what is here, and marks them as sent. A peer
    /// that the group's tree reaches has heard of all that the tree lists, which saves a newcomer one list on each
    /// link.
    pub(crate) fn take_unsent_members(&mut self, view: &View<'_>, to: PeerId) -> Introduction {
        let Some(link) = self.links.get_mut(&to) else { return Introduction::default() };
        let is_reached = || view.peers.get(&to).and_then(Peer::member).is_some_and(|id| self.stability.lists(id));
        if link.members_sent.is_some() || !is_reached() {
            return take_unsent(view, to, &mut link.members_sent);
        }

        // Such a peer is sent only the members that the tree does not list, and later ones. `news_sent` tracks that, so
        // that `members_sent` still shows that it never got the whole list.
        let is_first = link.news_sent.is_none();
        let mut unsent = take_unsent(view, to, &mut link.news_sent);
        if is_first {
            unsent.members.retain(|member| !self.stability.lists(*member));
        }
        unsent
    }
}

/// Returns the members that have begun to count since the version `sent`, except the peer itself, and advances `sent`.
fn take_unsent(view: &View<'_>, to: PeerId, sent: &mut Option<u64>) -> Introduction {
    let version = view.roster.version();
    let before = sent.replace(version);
    if before == Some(version) || faulty!(view.config, MembersUntold) {
        return Introduction::default();
    }

    let peer = view.peers.get(&to).and_then(Peer::member);
    let members: Vec<ReplicaId> = view.roster.counted_since(before).filter(|member| Some(*member) != peer).collect();

    // A first list names nobody as returned: a member may have returned long ago and died since, and the peer would
    // count it again.
    let returned =
        members.iter().copied().filter(|member| before.is_some() && view.roster.was_dormant(*member)).collect();
    Introduction { members, returned }
}
