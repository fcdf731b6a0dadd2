//! Handles the events of the replica: the driver reacts to each, and passes it on to observers and subscribers.

use std::collections::VecDeque;
use std::sync::Arc;

use super::random::fresh_id;
use super::refusal::Refusal;
use super::watch::Watch;
use super::{Driver, Machine};
use crate::primitives::{Event, FrameError};

/// Events that wait for one subscriber; the oldest make room for new ones.
const EVENTS_MAX: usize = 1_024;

/// One subscriber's events.
#[derive(Debug, Default)]
pub(crate) struct Events {
    pub(crate) queue: VecDeque<Event>,
    pub(crate) missed: u64,
    pub(crate) closed: bool,
}

impl Events {
    fn push(&mut self, event: Event) {
        if self.queue.len() == EVENTS_MAX {
            self.queue.pop_front();
            self.missed += 1;
        }
        self.queue.push_back(event);
    }
}

impl Driver {
    /// Handles one event of the replica. The answer to a call goes only to its caller. Any other event goes to the
    /// observers, updates the driver's state or its links, and is then queued for each subscriber.
    pub(super) fn handle_event(&self, machine: &mut Machine, event: Event) {
        // Nobody but the one who asked knows the call.
        if let Event::Answered { call, outcome } = event {
            return machine.calls.answered(call, outcome);
        }

        #[cfg(feature = "tracing")]
        super::tell::event(machine.replica.id(), &event);
        for observer in &mut machine.observers {
            observer.event(&event);
        }
        match &event {
            Event::Changed { .. } => self.changes.update(|count| *count += 1),
            Event::Gossip { peer, bytes } => machine.hear_gossip(*peer, bytes, self.now().steady),
            Event::Durable(ticket) => {
                self.durable.update(|durable| {
                    durable.ticket = durable.ticket.max(*ticket);
                    durable.is_stalled = false;
                });

                // The store has answered, so its time for the remaining batches starts anew.
                machine.stalls_at = None;
                if *ticket < machine.last_queued {
                    self.expect_disk(machine);
                }
                // Somebody waits for edits that were held back while the store was busy. It is idle now, so write them.
                if machine.is_flush_wanted && *ticket >= machine.last_queued {
                    machine.is_flush_wanted = false;
                    machine.replica.flush(self.now());
                }
            }
            Event::PeerOpened { peer, replica } => {
                for observer in &mut machine.observers {
                    observer.link_opened(*peer, *replica, self.now().steady);
                }
                // Send the gossip that observers have for the new link, and forget why the last link was refused.
                machine.send_addressed();
                self.refusal.update(Option::take);
                machine.remote_ids.insert(*peer, *replica);
                self.confirmations.update(|count| *count += 1);
            }
            // The count wakes those who wait until enough peers have this node's edits.
            Event::PeerHas { .. } => self.confirmations.update(|count| *count += 1),
            Event::Incompatible { peer, reason } => {
                if let Some(link) = machine.links.get(peer) {
                    link.refuse(Refusal::of(*reason));
                }
            }
            // `refuse` only records why a link ends. After a damaged frame, connecting again helps.
            Event::BadFrame { peer, error: FrameError::Damaged } => {
                if let Some(link) = machine.links.get(peer) {
                    link.refuse(Refusal::Damaged);
                }
            }
            // The replica gives the link up, as after too many bad frames.
            Event::Close { peer } => {
                if let Some(link) = machine.links.get(peer) {
                    #[cfg(feature = "foca")]
                    if machine.replica.has_turned_away(*peer) {
                        link.refuse(Refusal::Stranger);
                    }
                    link.refuse(Refusal::Struck);
                    link.close();
                }
            }
            // The replica may no longer write under its id. It has no source of randomness, so the driver draws the new
            // one.
            Event::IdentityLost { .. } => {
                let fresh = fresh_id();
                #[cfg(feature = "tracing")]
                super::tell::adopted(machine.replica.id(), fresh);
                machine.replica.adopt_id(fresh, self.now());
            }
            _ => {}
        }

        // Signs of a restored store may come before anybody can subscribe, so keep them for the first subscriber.
        let is_kept = matches!(event, Event::RolledBack { .. } | Event::Reissued { .. } | Event::Contested { .. });
        if is_kept && machine.subscribers.is_empty() {
            machine.opening.push(event.clone());
        }

        machine.subscribers.retain(|subscriber| match subscriber.upgrade() {
            Some(queue) => {
                queue.update(|events| events.push(event.clone()));
                true
            }
            None => false,
        });
    }

    pub(crate) fn subscribe(&self) -> Arc<Watch<Events>> {
        let events = Arc::new(Watch::new(Events::default()));
        let mut machine = self.lock();
        let opening = std::mem::take(&mut machine.opening);
        events.update(|events| {
            events.closed = self.was_closed();
            events.queue.extend(opening);
        });
        machine.subscribers.push(Arc::downgrade(&events));
        events
    }
}
