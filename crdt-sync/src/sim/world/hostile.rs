//! Strangers: what they send may be refused or skipped, and must do no harm.
//!
//! A *stranger* is a peer that belongs to no simulated replica. It builds its frames from those that it has overheard
//! on real links.

use crdt_core::ReplicaId;
use crdt_core::laws::Enrolled;

use super::World;
use crate::model::Holds;
use crate::primitives::{Config, LinkKind, Open, Role};
use crate::sim::chance::Chance;
use crate::sim::step::Hostile;
use crate::sim::violation::{Check, Violation};
use crate::wire::{FrameWriter, Message, with_check};

/// More links than a replica has permits for repairs.
const CROWD: u128 = 10;

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Attacks a running replica in the way that `what` says: replays an overheard connection, or sends a few malformed
    /// frames, each on a new link.
    pub(super) fn harass(&mut self, node: usize, what: Hostile, seed: u64) -> Result<(), Violation> {
        if self.nodes[node].replica.is_none() {
            return Ok(());
        }

        let mut chance = Chance::new(seed);
        let (kind, overheard) = self.overhear(&mut chance);
        if what == Hostile::Replay {
            // A replay is valid traffic, so the replica may now believe wrong things of its original sender.
            self.oracle.deceived |= !overheard.is_empty();
            let peer = self.stranger(node, kind)?;
            for frame in overheard {
                self.tally.replayed += 1;
                self.hand_over(node, peer, &frame)?;
            }
            return self.leave(node, peer);
        }

        for _ in 0..chance.between(1, 4) {
            // On a link of its own, where nobody has been introduced: no bit of it may be believed.
            let peer = self.stranger(node, kind)?;
            let frame = made_up(&overheard, what, &mut chance);
            self.send_hostile_frame(node, peer, &frame)?;
            self.leave(node, peer)?;
        }
        Ok(())
    }

    /// Links many strangers to a replica, which introduce themselves and then stay silent for `ms` milliseconds. Checks
    /// that they take none of its limited permits for repairs. Their ids are the lowest, so it is up to the replica to
    /// open a repair with each.
    pub(super) fn crowd(&mut self, node: usize, ms: u64) -> Result<(), Violation> {
        let permits = |world: &Self| world.replica(node).map(|replica| replica.load().repairs);
        let Some(before) = permits(self) else { return Ok(()) };
        let config = Config { role: Role::Tab, ..self.profile.config.clone() };
        let mut peers = Vec::new();
        for id in 1..=CROWD {
            let mut open = Open::new(ReplicaId::from_u128(id), 1, &config);
            open.schema = S::KIND as u64;
            let frame =
                FrameWriter::new(LinkKind::Stream, config.scope, &config.limits).write(&Message::<S>::Open(open));
            let peer = self.stranger(node, LinkKind::Stream)?;
            self.hand_over(node, peer, &frame)?;
            self.tally.silent_links += 1;
            peers.push(peer);
        }

        let after = permits(self).unwrap_or(0);
        Check::Served
            .holds(after <= before, || format!("silent links hold {} permits of replica {node}", after - before))?;
        self.run(ms)?;
        peers.into_iter().try_for_each(|peer| self.leave(node, peer))
    }

    /// Brings up a link from a new stranger to a replica, and returns its id. What the replica sends on it is
    /// discarded.
    pub(super) fn stranger(&mut self, node: usize, kind: LinkKind) -> Result<crate::primitives::PeerId, Violation> {
        let peer = self.fresh_peer();
        self.nodes[node].strangers.push(peer);
        self.input(node, |replica, now| replica.peer_up(peer, kind, now))?;
        Ok(peer)
    }

    /// Closes a stranger's link, unless the replica has closed it or was stopped meanwhile.
    pub(super) fn leave(&mut self, node: usize, peer: crate::primitives::PeerId) -> Result<(), Violation> {
        if self.nodes[node].strangers.contains(&peer) {
            self.close(node, peer)?;
        }
        Ok(())
    }

    /// The frames of some connection from its beginning, as far as they were overheard.
    fn overhear(&self, chance: &mut Chance) -> (LinkKind, Vec<Vec<u8>>) {
        if self.links.is_empty() {
            return (LinkKind::Stream, Vec::new());
        }
        let link = &self.links[chance.below(self.links.len() as u64) as usize];
        (link.kind, link.heard[chance.below(2) as usize].clone())
    }

    /// Delivers a stranger's frame to a replica, and checks that its dots are unchanged, whether or not it refuses the
    /// frame.
    fn send_hostile_frame(
        &mut self,
        node: usize,
        peer: crate::primitives::PeerId,
        frame: &[u8],
    ) -> Result<(), Violation> {
        let Some(replica) = &self.nodes[node].replica else { return Ok(()) };
        let before = (replica.data::<S>().dots_digest(), replica.received().clone());
        let refused = replica.stats().frames_refused;
        self.tally.hostile += 1;
        self.hand_over(node, peer, frame)?;
        let Some(replica) = &self.nodes[node].replica else { return Ok(()) };
        self.tally.hostile_refused += u64::from(replica.stats().frames_refused > refused);
        let after = (replica.data::<S>().dots_digest(), replica.received().clone());
        Check::Unchanged.holds(before == after, || format!("a stranger's frame {frame:?} has changed replica {node}"))
    }
}

/// A frame that somebody made up out of what was overheard, with a check that fits.
fn made_up(overheard: &[Vec<u8>], what: Hostile, chance: &mut Chance) -> Vec<u8> {
    let bare = |frame: &Vec<u8>| frame[..frame.len().saturating_sub(4)].to_vec();
    with_check(spoil(&overheard.iter().map(bare).collect::<Vec<_>>(), what, chance))
}

/// Picks an overheard frame, without its checksum, and damages it as `what` says. Returns random bytes if nothing was
/// overheard.
fn spoil(overheard: &[Vec<u8>], what: Hostile, chance: &mut Chance) -> Vec<u8> {
    let noise = |chance: &mut Chance| {
        let len = chance.below(80);
        (0..len).map(|_| chance.draw() as u8).collect::<Vec<u8>>()
    };
    if overheard.is_empty() {
        return noise(chance);
    }

    let mut frame = chance.pick(overheard);
    if frame.is_empty() {
        return frame;
    }

    match what {
        Hostile::Noise | Hostile::Replay => return noise(chance),
        Hostile::Flipped => {
            let bit = chance.below(frame.len() as u64 * 8) as usize;
            frame[bit / 8] ^= 1 << (bit % 8);
        }
        Hostile::Short => frame.truncate(chance.below(frame.len() as u64) as usize),
        Hostile::Long => frame.extend(noise(chance)),
        Hostile::Claims => {
            // Cut the frame behind its head, which has 3 bytes, or 19 with a scope, or else anywhere.
            let anywhere = chance.below(frame.len() as u64 + 1) as usize;
            frame.truncate(chance.pick(&[3, 19, anywhere]));
            // 2^60, as an integer of nine bytes.
            frame.extend([0x80; 8]);
            frame.push(0x10);
            frame.extend(noise(chance));
        }
        Hostile::Unknown => {
            // The first three bytes are the version, the kind and the flags.
            let place = chance.below(frame.len().min(3) as u64) as usize;
            frame[place] = chance.draw() as u8;
        }
    }
    frame
}
