//! When the next step of anti-entropy is due.

use std::collections::VecDeque;

use super::rest::Rest;
use crate::primitives::schedule::Draw;
use crate::primitives::{Config, Now, PeerId, Steady, Ticket};
use crate::replica::roster::MANY_WRITERS;
use crate::replica::view::View;
use crate::wire::{RepairId, Stats};

/// For so many rounds of [`known_every`](crate::Timing::known_every), everything must have been stable before the places of
/// removed text are forgotten. That takes a pass over the data, and the writer may be about to type there.
const QUIET_ROUNDS: u8 = 10;

pub(crate) struct Rounds {
    repair: Steady,
    pub(crate) rest: Rest,
    /// Rounds of repair since the last one that could choose any peer.
    partial_rounds: usize,
    known: Steady,
    /// After so many more rounds of `known`, the places of removed text are forgotten. 0 if they were.
    rounds_to_forget: u8,
    /// Repairs whose commit is on its way to the disk.
    repairing: VecDeque<(Ticket, PeerId, RepairId)>,
}

impl Rounds {
    pub(super) fn new(config: &Config, now: Now) -> Self {
        let known = now.steady + config.timing.known_every;
        Self {
            repair: now.steady,
            rest: Rest::default(),
            partial_rounds: 0,
            known,
            rounds_to_forget: 0,
            repairing: VecDeque::new(),
        }
    }

    pub(super) fn due(&self, view: &View<'_>, stats: &Stats) -> Steady {
        self.rest.due(self.repair, view, stats).min(self.known)
    }

    pub(crate) fn is_repair_due(&self, now: Now) -> bool {
        self.repair <= now.steady
    }

    pub(crate) fn plan_repair(&mut self, config: &Config, draw: &mut Draw, now: Now) {
        self.repair = now.steady + draw.between(config.timing.repair_every_min, config.timing.repair_every_max);
    }

    /// Returns whether this round may choose a peer that seems to lack nothing. Each repair looks at all writers. So
    /// the more there are, the rarer such rounds get, and their cost over time stays the same.
    pub(crate) fn checks_all(&mut self, writers: usize) -> bool {
        self.partial_rounds = if self.partial_rounds < writers / MANY_WRITERS { self.partial_rounds + 1 } else { 0 };
        self.partial_rounds == 0
    }

    pub(crate) fn is_known_due(&self, now: Now) -> bool {
        self.known <= now.steady
    }

    /// Returns true once, when nothing new has become stable for long.
    pub(crate) fn plan_known(&mut self, config: &Config, now: Now) -> bool {
        self.known = now.steady + config.timing.known_every;
        let is_quiet = self.rounds_to_forget == 1;
        self.rounds_to_forget = self.rounds_to_forget.saturating_sub(1);
        is_quiet
    }

    pub(crate) fn note_more_stable(&mut self) {
        self.rounds_to_forget = QUIET_ROUNDS;
    }

    pub(crate) fn await_disk(&mut self, ticket: Ticket, peer: PeerId, repair: RepairId) {
        self.repairing.push_back((ticket, peer, repair));
    }

    /// Takes the next repair whose commit is in this batch or an earlier one.
    pub(crate) fn take_durable(&mut self, ticket: Ticket) -> Option<(PeerId, RepairId)> {
        self.repairing.pop_front_if(|(committed, ..)| *committed <= ticket).map(|(_, peer, repair)| (peer, repair))
    }
}
