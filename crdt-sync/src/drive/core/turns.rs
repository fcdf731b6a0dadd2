//! Wakes each link of a relay's document once for all that an input has to tell it, so that its socket is written once.
//!
//! ```text
//! socket's thread: read, merge, queue the batch ─► store's writer: flush ─► socket's thread: encode, write each socket
//! ```
//!
//! Under load, presence also waits for the edit that it points into, and leaves in the same write.

#[cfg(feature = "tcp")]
mod answer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::link::Outgoing;
use super::load::Load;
use super::watch::Watch;
use super::{Driver, Machine};
use crate::terms::{ScopeId, Steady};
use crate::wire::frame::{GOSSIP, PUSH};

/// So many bytes may wait on a link for the end of a turn. More are written at once, and count as its backlog.
const GATHERED_BYTES_MAX: usize = 4 << 10;
/// Gossip waits at most this long for an edit. That is enough for a gathered flush.
const GOSSIP_DELAY_MAX: Duration = Duration::from_millis(40);
/// It waits only for so long after the last edit under load.
const TYPING_PAUSE: Duration = Duration::from_secs(2);
/// An edit that goes to so many links is a load by itself.
const CROWD: usize = 32;

#[derive(Default)]
pub(super) struct Turns {
    /// The load of all documents, and the id of this one. `None` if links are woken for each frame.
    load: Option<(Arc<Watch<Load>>, ScopeId)>,
    /// The links to wake at the end of this turn.
    unwoken: Vec<Outgoing>,
    has_pushed: bool,
    has_gossiped: bool,
    gathers_until: Steady,
    gossip_due: Option<Steady>,
}

impl Turns {
    pub(super) fn new(load: Option<Arc<Watch<Load>>>, scope: ScopeId) -> Self {
        Self { load: load.map(|load| (load, scope)), ..Self::default() }
    }

    /// Queues a frame as [`Outgoing::push`] does.
    pub(super) fn push(&mut self, link: &Outgoing, frame: Vec<u8>, bytes_max: usize) -> usize {
        if self.load.is_none() {
            return link.push(frame, bytes_max);
        }
        let kind = frame.get(1).copied();
        let waits = link.push_quietly(frame, bytes_max);
        self.has_pushed |= kind == Some(PUSH);
        // Nothing waits on a link that was cut.
        if waits == 0 || waits > GATHERED_BYTES_MAX {
            link.wake();
        } else if kind == Some(GOSSIP) {
            self.has_gossiped = true;
        } else {
            self.unwoken.push(link.clone());
        }
        waits
    }
}

impl Driver {
    /// Wakes the links that have something to write. Returns when gossip that still waits has to leave.
    pub(super) fn end_turn(&self, machine: &mut Machine) -> Option<Steady> {
        let Machine { turns, links, .. } = machine;
        let (load, scope) = turns.load.as_ref()?;
        turns.unwoken.drain(..).for_each(|link| link.wake());
        let (now, has_pushed) = (self.now().steady, std::mem::take(&mut turns.has_pushed));
        if has_pushed && (load.update(|load| load.note([*scope], Instant::now())) || links.len() >= CROWD) {
            turns.gathers_until = now + TYPING_PAUSE;
        }
        if std::mem::take(&mut turns.has_gossiped) {
            turns.gossip_due.get_or_insert(if now < turns.gathers_until { now + GOSSIP_DELAY_MAX } else { now });
        }
        if turns.gossip_due.take_if(|due| has_pushed || *due <= now).is_some() {
            links.values().for_each(Outgoing::wake);
        }
        turns.gossip_due
    }

    /// The backlog of a link on which so many bytes wait. Those of a turn are none, so their write need not be reported.
    pub(crate) fn backlog(&self, bytes: usize) -> usize {
        if self.takes_turns && bytes <= GATHERED_BYTES_MAX { 0 } else { bytes }
    }
}
