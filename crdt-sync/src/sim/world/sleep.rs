//! Replicas that fall asleep at any moment, as the documents of a relay do.
//!
//! A sleeper has dropped its data from memory. It gets frames, timers and lost links as it is. Whatever else concerns it
//! makes it load the data from its disk first.

#[cfg(test)]
mod tests;

use crdt_core::laws::Enrolled;

use super::{Happening, World};
use crate::model::Holds;
use crate::primitives::PeerId;
use crate::sim::chance::Chance;
use crate::sim::violation::{Check, Violation};

/// What the sleepers of a run have met.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Sleeps {
    /// How often a replica fell asleep.
    begun: u64,
    /// Frames that a sleeper has handled without its data.
    frames_handled: u64,
    /// Frames that have waited for the data.
    frames_deferred: u64,
    /// Links that went down at a sleeper.
    links_lost: u64,
}

#[derive(Default)]
pub(super) struct Sleepers {
    /// From a generator of its own, with the odds in a hundred. `None` if nobody sleeps.
    odds: Option<(Chance, u64)>,
    /// The present step copes with sleepers.
    pub(super) are_expected: bool,
    met: Sleeps,
}

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// While time passes in a [step](Self::take), each replica that can sleep does so with these odds in a hundred, after
    /// everything that happens. [`replica`](Self::replica) does not return a sleeper. [`calm`](Self::calm) wakes them all.
    pub fn let_sleep(&mut self, percent: u64, seed: u64) {
        self.sleepers.odds = Some((Chance::new(seed), percent));
    }

    /// Puts each replica that can sleep now to sleep, with the odds of the run. Does nothing unless the present step
    /// copes with sleepers.
    pub(super) fn put_some_to_sleep(&mut self) -> Result<(), Violation> {
        if !self.sleepers.are_expected {
            return Ok(());
        }

        for node in 0..self.nodes.len() {
            let Some((chance, percent)) = &mut self.sleepers.odds else {
                break;
            };
            let place = &mut self.nodes[node];
            if !chance.percent(*percent) {
                continue;
            }
            let Some(version) = place.replica.as_mut().and_then(|replica| replica.prepare_sleep()) else { continue };
            let now = place.now(self.now);
            place.sleeping = place.replica.take().map(|replica| replica.fall_asleep(version, now));
            self.sleepers.met.begun += 1;
            self.drain_asleep(node)?;
        }
        Ok(())
    }

    /// Lets a sleeper handle what happens, if it can: a frame, a lost link or a timeout. Returns true if so. Otherwise
    /// it wakes the sleepers that are concerned, and the caller handles it as usual.
    pub(super) fn handle_in_sleep(&mut self, what: &Happening) -> Result<bool, Violation> {
        match *what {
            Happening::Arrives { link, generation, side, ref frame, damaged } => {
                let end = self.links[link].ends[side];
                if self.links[link].generation != generation {
                    return Ok(false);
                }
                let Some(peer) = end.peer else {
                    return Ok(false);
                };
                if damaged {
                    // The checks of damage need the replica's answer.
                    self.wake_up(end.node)?;
                }
                self.hand_to_sleeper(end.node, peer, frame)
            }
            Happening::LinkDown { node, life, peer } if self.sleeps_in(node, life) => {
                self.forget_end(node, peer);
                if let Some(sleeping) = &mut self.nodes[node].sleeping {
                    sleeping.peer_down(peer);
                }
                self.sleepers.met.links_lost += 1;
                Ok(true)
            }
            Happening::Wake { node, life } if self.sleeps_in(node, life) => {
                let at = self.now;
                let place = &mut self.nodes[node];
                if place.wake_at.take_if(|due| *due <= at).is_some() {
                    let now = place.now(at);
                    if let Some(sleeping) = &mut place.sleeping {
                        sleeping.handle_timeout(now);
                    }
                    self.drain_asleep(node)?;
                }
                Ok(true)
            }
            Happening::LinkUp { link } => {
                self.links[link].ends.map(|end| end.node).into_iter().try_for_each(|node| self.wake_up(node))?;
                Ok(false)
            }
            Happening::Loaded { node, life }
            | Happening::Handed { node, life, .. }
            | Happening::Flushed { node, life }
            | Happening::Fetched { node, life, .. }
            | Happening::Adopt { node, life }
                if self.sleeps_in(node, life) =>
            {
                self.wake_up(node).map(|()| false)
            }
            _ => Ok(false),
        }
    }

    /// Returns whether the node sleeps, and has not been stopped since this `life`.
    fn sleeps_in(&self, node: usize, life: u64) -> bool {
        self.nodes[node].life == life && self.nodes[node].sleeping.is_some()
    }

    /// Delivers a frame to a node if it sleeps, and counts whether the frame had to wait for the data. Returns false if
    /// the node does not sleep.
    fn hand_to_sleeper(&mut self, node: usize, peer: PeerId, frame: &[u8]) -> Result<bool, Violation> {
        let now = self.nodes[node].now(self.now);
        let Some(sleeping) = &mut self.nodes[node].sleeping else { return Ok(false) };
        sleeping.handle_message(peer, frame, now);
        let met = &mut self.sleepers.met;
        *(if sleeping.needs_data() { &mut met.frames_deferred } else { &mut met.frames_handled }) += 1;
        self.drain_asleep(node).map(|()| true)
    }

    /// Sends all frames and handles all events of a sleeper, and then queues what happens to it next. It stops early if
    /// an event wakes the sleeper.
    fn drain_asleep(&mut self, node: usize) -> Result<(), Violation> {
        while let Some(sleeping) = &mut self.nodes[node].sleeping {
            if let Some(transmit) = sleeping.poll_transmit() {
                self.transcript.add_bytes(&transmit.frame);
                self.send(node, transmit.peer, transmit.frame);
            } else if let Some(event) = sleeping.poll_event() {
                self.handle_event(node, event)?;
            } else {
                assert_eq!(sleeping.id(), self.nodes[node].id, "a sleeper keeps its id");
                self.schedule_for_sleeper(node);
                break;
            }
        }
        Ok(())
    }

    /// Queues the loading of a sleeper's data, after a random delay, if it needs that. Otherwise queues its next
    /// timeout, unless an earlier one is queued.
    fn schedule_for_sleeper(&mut self, node: usize) {
        let place = &mut self.nodes[node];
        let life = place.life;
        if place.sleeping.as_ref().is_some_and(|sleeping| sleeping.needs_data()) {
            let wait = self.sleepers.odds.as_mut().map_or(0, |(chance, _)| chance.pick(&[0, 1, 20, 300]));
            self.after(wait, Happening::Loaded { node, life });
        } else if let Some(at) = place.alarm().filter(|at| place.wake_at.is_none_or(|due| *at < due)) {
            let at = at.max(self.now);
            place.wake_at = Some(at);
            self.after(at - self.now, Happening::Wake { node, life });
        }
    }

    /// Wakes a replica with what its disk holds, if it sleeps, and lets it handle the frames that have waited for its
    /// data.
    pub(super) fn wake_up(&mut self, node: usize) -> Result<(), Violation> {
        let place = &mut self.nodes[node];
        let Some(sleeping) = place.sleeping.take() else { return Ok(()) };
        let restored = sleeping
            .restore(place.disk.load())
            .map_err(|error| Check::Opens.broken(format!("replica {node} does not wake: {error}")))?;
        let (replica, deferred) = sleeping.wake(restored);
        place.replica = Some(replica);
        self.input(node, |replica, now| replica.resume(deferred, now))
    }

    /// Wakes all sleepers, before a step that would take a sleeper for a stopped replica.
    pub(super) fn wake_all(&mut self) -> Result<(), Violation> {
        (0..self.nodes.len()).try_for_each(|node| self.wake_up(node))
    }
}
