//! One replica with its disk and its clocks.

use crdt_core::ReplicaId;

use super::disk::{Disk, Image};
use crate::model::Model;
use crate::primitives::{Now, PeerId, Steady, Ticket, Wall};
use crate::replica::{Replica, Sleeping};

/// The wall clock of all at the start of a run.
const WALL_MS: u64 = 1_750_000_000_000;

pub(super) struct Node<M: Model> {
    /// None while it is stopped, or sleeps.
    pub(super) replica: Option<Replica<M>>,
    pub(super) sleeping: Option<Sleeping<M>>,
    pub(super) disk: Disk,
    pub(super) id: ReplicaId,
    /// Counts openings and stops: what was on its way to an earlier life does not arrive.
    pub(super) life: u64,
    /// Its steady clock counts from a start of its own.
    steady_start: u64,
    /// How far its wall clock is off, in milliseconds.
    pub(super) skew_ms: i64,
    /// When it is to be woken.
    pub(super) wake_at: Option<u64>,
    /// The last copy of its disk.
    pub(super) backup: Option<Image>,
    /// How often its disk was replaced by another one.
    pub(super) memory: u64,
    /// All up to this ticket of its present life is durable.
    pub(super) flushed: Ticket,
    /// It has acted as a page in some life.
    pub(super) was_page: bool,
    /// The id that it borrowed.
    pub(super) borrowed: Option<ReplicaId>,
    /// Its name for somebody else's message system.
    pub(super) engine: Option<PeerId>,
    /// Links to strangers.
    pub(super) strangers: Vec<PeerId>,
    /// How often it was woken at this moment: it must come to rest.
    pub(super) wakes: (u64, u32),
}

impl<M: Model> Node<M> {
    /// Creates the node with this number, stopped and with an empty disk. Each node's steady clock has another start,
    /// so that comparing those of two nodes shows as a fault.
    pub(super) fn new(number: usize, id: ReplicaId) -> Self {
        Self {
            replica: None,
            sleeping: None,
            disk: Disk::default(),
            id,
            life: 0,
            steady_start: 1_000 * number as u64,
            skew_ms: 0,
            wake_at: None,
            backup: None,
            memory: 0,
            flushed: Ticket::default(),
            was_page: false,
            borrowed: None,
            engine: None,
            strangers: Vec::new(),
            wakes: (0, 0),
        }
    }

    pub(super) fn now(&self, at: u64) -> Now {
        let wall = WALL_MS.saturating_add(at).saturating_add_signed(self.skew_ms);
        Now { steady: Steady(self.steady_start + at), wall: Wall(wall) }
    }

    /// Returns the next timeout of the replica, awake or asleep, converted from its own clock to the time of the run.
    pub(super) fn alarm(&self) -> Option<u64> {
        let Steady(alarm) = match &self.sleeping {
            Some(sleeping) => sleeping.poll_timeout()?,
            None => self.replica.as_ref()?.poll_timeout()?,
        };
        Some(alarm.saturating_sub(self.steady_start))
    }
}
