//! The simulated network: brings links up and down, and carries frames over them with delay, loss and damage.

use crdt_core::laws::Enrolled;

use super::{Happening, World};
use crate::model::Holds;
use crate::primitives::{FrameError, PeerId};
use crate::sim::net::{Fate, damaged};
use crate::sim::violation::{Check, Violation};

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    pub(super) fn fresh_peer(&mut self) -> PeerId {
        self.peers += 1;
        PeerId(self.peers)
    }

    /// Puts a replica's frame on the link that it calls `peer`, and queues its arrival unless it is lost or stalls. It
    /// may arrive damaged, or twice. A frame for the external message system (`engine`) goes to all other replicas.
    pub(super) fn send(&mut self, node: usize, peer: PeerId, frame: Vec<u8>) {
        if self.nodes[node].engine == Some(peer) {
            return self.hand_out(node, &frame);
        }

        let end_of =
            |link: &crate::sim::net::Link| link.ends.iter().position(|end| end.peer == Some(peer) && end.node == node);
        let found = self.links.iter().enumerate().find_map(|(number, link)| Some((number, end_of(link)?)));
        // To a stranger, who does not listen.
        let Some((number, side)) = found else { return };
        self.tally.frames += 1;

        let link = &mut self.links[number];
        let latest_arrival = link.arrives_after[side];
        let fate = link.send(side, &frame, self.now, &self.profile.weather);
        let generation = link.generation;
        match fate {
            Fate::Lost => self.tally.lost += 1,
            Fate::Stalls => self.tally.stalled += 1,
            Fate::Arrives(at, again) => {
                let wait = at - self.now;
                self.tally.overtaken += u64::from(at < latest_arrival);
                let link = &mut self.links[number];
                link.arrives_after[side] = link.arrives_after[side].max(at);

                let percent = self.profile.weather.damage_percent;
                let is_damaged = percent > 0 && link.chance.percent(percent);
                let arrives =
                    |frame, damaged| Happening::Arrives { link: number, generation, side: 1 - side, frame, damaged };
                let arriving = if is_damaged { damaged(frame.clone(), &mut link.chance) } else { frame.clone() };
                if let Some(again) = again {
                    self.tally.repeated += 1;
                    self.after(again - self.now, arrives(frame, false));
                }
                self.after(wait, arrives(arriving, is_damaged));
            }
        }
    }

    pub(super) fn arrive(
        &mut self,
        link: usize,
        generation: u64,
        side: usize,
        frame: &[u8],
        damaged: bool,
    ) -> Result<(), Violation> {
        if self.links[link].generation != generation {
            return Ok(());
        }

        let end = self.links[link].ends[side];
        let Some(peer) = end.peer else { return Ok(()) };
        let failed = self.nodes[end.node].replica.as_ref().is_none_or(|replica| replica.has_failed());
        let refused = self.hand_over(end.node, peer, frame)?;
        if failed || refused == Some(FrameError::Closed) {
            return Ok(());
        }
        self.tally.damaged += u64::from(damaged);
        self.oracle.blind.holds(Check::Intact, damaged == (refused == Some(FrameError::Damaged)), || {
            let was = if damaged { "a damaged frame" } else { "a frame that was not damaged" };
            format!("replica {} answers to {was}: {refused:?}", end.node)
        })
    }

    /// Delivers a frame to a replica, and returns the error if it refuses the frame. Checks that a refused frame has
    /// changed nothing.
    pub(super) fn hand_over(
        &mut self,
        node: usize,
        peer: PeerId,
        frame: &[u8],
    ) -> Result<Option<FrameError>, Violation> {
        let mut refused = None;
        let Some(replica) = &self.nodes[node].replica else { return Ok(None) };
        let before = (replica.data::<S>().dots_digest(), replica.received().digest());
        self.input(node, |replica, now| refused = replica.handle_message(peer, frame, now).err())?;
        if let (Some(error), Some(replica)) = (&refused, &self.nodes[node].replica) {
            let after = (replica.data::<S>().dots_digest(), replica.received().digest());
            self.oracle.blind.holds(Check::Unchanged, before == after, || {
                format!("replica {node} refused a frame ({error}) and took some of it in")
            })?;
        }
        Ok(refused)
    }

    /// On streams that come up from now on, the replica with the higher number repairs at once.
    pub fn let_clients_repair_at_once(&mut self) {
        self.has_eager_clients = true;
        self.oracle.is_one_group = false;
    }

    /// Connects a link if that is due and both ends run. A link that is cut is tried again later. Each end gets a new
    /// peer id, as after a real reconnection.
    pub(super) fn link_up(&mut self, number: usize) -> Result<(), Violation> {
        let link = &self.links[number];
        if link.comes_up_at.is_none_or(|at| at > self.now) || link.is_up() {
            return Ok(());
        }
        if link.cut.contains(&true) {
            self.raise(number, 500);
            return Ok(());
        }

        let ends = link.ends;
        if ends.iter().any(|end| self.nodes[end.node].replica.is_none()) {
            // It comes up when both are there.
            self.links[number].comes_up_at = None;
            return Ok(());
        }

        let kind = link.kind;
        self.links[number].comes_up_at = None;
        self.links[number].reset();

        // Either end may notice first. One that still holds the old connection loses it now.
        let first = self.chance.below(2) as usize;
        for side in [first, 1 - first] {
            let node = ends[side].node;
            if let Some(old) = self.links[number].ends[side].peer.take() {
                self.input(node, |replica, now| replica.peer_down(old, now))?;
            }
        }

        let fresh = [self.fresh_peer(), self.fresh_peer()];
        for (end, peer) in self.links[number].ends.iter_mut().zip(fresh) {
            end.peer = Some(peer);
        }

        for side in [first, 1 - first] {
            // The first `servers` nodes take all others for clients, which may write but not speak for voters.
            let is_to_client = ends[side].node < self.servers && ends[1 - side].node >= self.servers;
            let is_eager = self.has_eager_clients && ends[side].node > ends[1 - side].node;
            self.input(ends[side].node, |replica, now| {
                replica.peer_up(fresh[side], kind, now);
                if is_to_client {
                    replica.limit_to_writing(fresh[side]);
                }
                if is_eager {
                    replica.repair_at_once(fresh[side], now);
                }
            })?;
        }
        Ok(())
    }

    /// Lets a link come up after a while.
    pub(super) fn raise(&mut self, link: usize, wait: u64) {
        self.links[link].comes_up_at = Some(self.now + wait);
        self.after(wait, Happening::LinkUp { link });
    }

    /// A replica was opened: its links come up.
    pub(super) fn raise_links(&mut self, node: usize) {
        for link in 0..self.links.len() {
            if self.links[link].side_of(node).is_some() {
                let wait = self.chance.below(20);
                self.raise(link, wait);
            }
        }
    }

    /// A replica stopped: what was on its way is gone, and its neighbours find out.
    pub(super) fn lose_links(&mut self, node: usize) {
        for number in 0..self.links.len() {
            let Some(side) = self.links[number].side_of(node) else { continue };
            self.links[number].ends[side].peer = None;
            self.links[number].reset();
            let other = self.links[number].ends[1 - side];
            if let Some(peer) = other.peer {
                let life = self.nodes[other.node].life;
                let wait = self.chance.pick(&[0, 20, 1_000, 10_000]);
                self.after(wait, Happening::LinkDown { node: other.node, life, peer });
            }
        }
    }

    /// An end of a link is told that it is down.
    pub(super) fn forget_end(&mut self, node: usize, peer: PeerId) {
        for link in &mut self.links {
            for end in &mut link.ends {
                if end.node == node && end.peer == Some(peer) {
                    end.peer = None;
                }
            }
        }
    }

    /// A link breaks at both ends.
    pub(super) fn break_link(&mut self, number: usize, comes_back_after: u64) -> Result<(), Violation> {
        self.tally.breaks += 1;
        self.links[number].reset();
        for side in 0..2 {
            let end = &mut self.links[number].ends[side];
            let node = end.node;
            if let Some(peer) = end.peer.take() {
                self.input(node, |replica, now| replica.peer_down(peer, now))?;
            }
        }
        self.raise(number, comes_back_after);
        Ok(())
    }

    /// A replica wants a link closed.
    pub(super) fn close(&mut self, node: usize, peer: PeerId) -> Result<(), Violation> {
        let with_it =
            |link: &crate::sim::net::Link| link.ends.iter().any(|end| end.node == node && end.peer == Some(peer));
        if let Some(number) = self.links.iter().position(with_it) {
            return self.break_link(number, 1_500);
        }
        self.nodes[node].strangers.retain(|stranger| *stranger != peer);
        if self.nodes[node].engine == Some(peer) {
            self.nodes[node].engine = None;
        }
        self.input(node, |replica, now| replica.peer_down(peer, now))
    }

    /// The links between two replicas.
    pub(super) fn between(&self, one: usize, other: usize) -> Option<usize> {
        self.links.iter().position(|link| link.side_of(one).is_some() && link.side_of(other).is_some() && one != other)
    }

    /// Ends all cuts, and queues the arrival of the stalled frames in their order.
    pub(super) fn heal(&mut self) {
        for number in 0..self.links.len() {
            for side in 0..2 {
                self.links[number].cut[side] = false;
                for frame in std::mem::take(&mut self.links[number].stalled[side]) {
                    let at = self.now + self.profile.weather.delay(&mut self.links[number].chance);
                    let link = &mut self.links[number];
                    link.arrives_after[side] = link.arrives_after[side].max(at);
                    let wait = link.arrives_after[side] - self.now;
                    let generation = link.generation;
                    let arrives =
                        Happening::Arrives { link: number, generation, side: 1 - side, frame, damaged: false };
                    self.after(wait, arrives);
                }
            }
        }
    }
}
