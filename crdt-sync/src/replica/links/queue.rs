//! Messages wait here until all that they may show is durable. There is no other way to a peer.
//!
//! A message is [`Held`] until its batch is durable. Then it is ready, and is encoded when the driver polls.

use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::{Links, Transmit};
use crate::model::{DeltaOps as _, Model};
use crate::primitives::{Config, Event, LinkKind, Open, Opening, PeerId, Ticket};
use crate::replica::journal::Journal;
use crate::replica::journal::log::Log;
use crate::wire::{Answer, Message, SlotMessage, Stats, Tier, Verdict};

/// Room for questions and answers on a link that pushes have filled.
const QUESTIONS_BYTES_MAX: usize = 1_024;

/// An output that waits for the disk.
pub(super) struct Held<S: Model> {
    ticket: Ticket,
    pub(super) peer: PeerId,
    len: usize,
    message: Message<S>,
}

impl<S: Model> Links<S> {
    pub(crate) fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    pub(crate) fn only_acknowledges(&self) -> bool {
        self.held.iter().all(|held| matches!(held.message, Message::Have(_)))
    }

    /// Queues a message: as ready if all that it may show is durable, and otherwise as held. If too much is held for
    /// this peer already, questions and votes are dropped, and answers that name edits become `Busy`.
    pub(crate) fn enqueue(
        &mut self,
        config: &Config,
        journal: &Journal<S>,
        me: ReplicaId,
        to: PeerId,
        message: Message<S>,
    ) {
        // Find the batch that the message has to wait for. Tests can skip that wait, as a deliberate bug.
        let ticket =
            if faulty!(config, ShownBeforeDurable) { journal.durable_ticket() } else { journal.shown_by(me, &message) };
        let Some(peer) = self.peers.get_mut(&to) else { return };
        // On a link that is not near, an announcement may have been queued just for this answer, which must not
        // overtake it. So if anything is held for the peer, the answer waits for the latest batch.
        #[cfg(feature = "drive")]
        let ticket = match &message {
            Message::Answer(_) if !peer.is_near() && peer.held_bytes > 0 => ticket.max(journal.last_ticket()),
            _ => ticket,
        };

        // Nothing overtakes the introduction.
        let ticket = ticket.max(peer.introduced);
        if matches!(message, Message::Open(_)) {
            peer.introduced = ticket;
        }
        if ticket <= journal.durable_ticket() {
            self.ready.push_back((to, message));
            return;
        }

        // Questions come again until they are answered, so they and their answers would pile up behind a slow disk.
        if peer.held_bytes > config.limits.link_bytes_max + QUESTIONS_BYTES_MAX {
            match message {
                Message::Answer(answer) if !answer.frontier.is_empty() => {
                    let busy = Answer { verdict: Verdict::Busy, frontier: DotSet::new(), ..answer };
                    return self.enqueue(config, journal, me, to, Message::Answer(busy));
                }
                // On a stream, these are not repeated, so they must not be dropped.
                Message::Ask(_) | Message::Slot(SlotMessage::Propose { .. } | SlotMessage::Proposed { .. })
                    if peer.kind == LinkKind::Stream => {}
                Message::Ask(_) | Message::Slot(_) => return,
                _ => {}
            }
        }

        let len = len_of(&message, journal.log());
        peer.held_bytes += len;
        self.held_bytes += len;
        self.held.push_back(Held { ticket, peer: to, len, message });
    }

    /// Makes the held messages ready whose batch is durable with this ticket. A link that was closed ends once its last
    /// held message is out.
    pub(crate) fn release(&mut self, events: &mut VecDeque<Event>, ticket: Ticket) {
        for held in core::mem::take(&mut self.held) {
            if held.ticket > ticket {
                self.held.push_back(held);
                continue;
            }
            self.held_bytes -= held.len;
            if let Some(peer) = self.peers.get_mut(&held.peer) {
                peer.held_bytes -= held.len;
                if peer.closed && peer.held_bytes == 0 {
                    events.push_back(Event::Close { peer: held.peer });
                }
            }
            self.ready.push_back((held.peer, held.message));
        }
    }

    /// Drops all queued messages, as the store has failed.
    pub(crate) fn drop_messages(&mut self) {
        self.held.clear();
        self.held_bytes = 0;
        for peer in self.peers.values_mut() {
            peer.held_bytes = 0;
        }
        self.ready.clear();
    }

    /// Returns the message that [`encode_next`](Self::encode_next) takes.
    pub(crate) fn next_message(&self) -> Option<&(PeerId, Message<S>)> {
        if self.pieces.is_empty() { self.ready.front() } else { None }
    }

    /// Returns the next encoded frame. Once no message is ready, it also frees the cache of pushes that were encoded
    /// for several links.
    pub(crate) fn poll_transmit(&mut self) -> Option<Transmit> {
        #[cfg(not(crdt_small))]
        if self.ready.is_empty() {
            self.broadcast.clear();
        }
        self.pieces.pop()
    }

    /// Encodes the next ready message into frames for [`poll_transmit`](Self::poll_transmit). A message that is too
    /// long for the link is dropped, and the peer is left to a repair. `postmark` names the run of this replica that
    /// made the own edits in the message.
    pub(crate) fn encode_next(
        &mut self,
        config: &Config,
        events: &mut VecDeque<Event>,
        stats: &mut Stats,
        postmark: Option<Opening>,
        on_disk: &DotSet,
    ) {
        let Some((peer, mut message)) = self.ready.pop_front() else { return };
        // The link may have gone, and what was said on it with it.
        let Some(link) = self.peers.get_mut(&peer) else { return };
        // The introduction was queued before the driver said what the link is for. So the feature bits that depend on
        // that are set only now.
        if let Message::Open(open) = &mut message
            && link.is_repaired_at_once
        {
            open.features |= Open::REPAIRS_FIRST;
        }

        #[cfg(feature = "drive")]
        if let Message::Open(open) = &mut message
            && link.may_form_group()
        {
            open.features |= Open::GROUPS;
        }

        link.writer.postmark = postmark;
        #[cfg(crdt_small)]
        let written = link.writer.try_write_all(&message, link.path_bytes_max);
        #[cfg(not(crdt_small))]
        let written = self.broadcast.write(&mut link.writer, &message, link.path_bytes_max, !self.ready.is_empty());

        // Too long for the other end: a repair, which sizes its parts, has to bring what it said.
        let Ok((frame, rest)) = written else {
            stats.frames_too_large += 1;
            link.behind = true;
            match message {
                // NotInLog makes the peer open a repair. If one is open already, Have makes it ask again soon.
                Message::Push(records) if link.kind != LinkKind::Hint => {
                    let last: DotSet = records.iter().map(|record| record.own.last_dot()).collect();
                    self.ready.push_front((peer, Message::Have(last.intersection(on_disk))));
                    self.ready.push_front((peer, Message::NotInLog(last)));
                }
                // A repair cannot split a single entry, a summary or a finish, so each later one fails in the same way.
                Message::Entries { .. } | Message::Hello(_) | Message::Summary(_) | Message::Finish(_)
                    if !core::mem::replace(&mut link.is_too_narrow, true) =>
                {
                    events.push_back(Event::TooLarge { peer });
                }
                _ => {}
            }
            return;
        };

        let bytes = frame.len() + rest.iter().map(Vec::len).sum::<usize>();

        // `pieces` is a stack, so the frames go in backwards: `frame` leaves first, and then `rest` in order.
        self.pieces.extend(rest.into_iter().rev().map(|frame| Transmit { peer, frame }));
        stats.sent(&message, bytes);
        if Tier::of(&message) == Tier::Repair {
            link.repair_bytes += bytes as u64;
        }

        let limits = &config.limits;
        if link.kind != LinkKind::Datagram || frame.len() <= limits.datagram_bytes_max {
            return self.pieces.push(Transmit { peer, frame });
        }

        // The frame is too long for one datagram, so it is cut into several.
        crate::wire::frame::pieces::cut(&frame, limits, |frame| self.pieces.insert(0, Transmit { peer, frame }));
    }
}

/// Estimates the encoded length of a message without encoding it, for the limits on held bytes.
fn len_of<S: Model>(message: &Message<S>, log: &Log<S>) -> usize {
    match message {
        // The numbers are rough sizes in bytes: of a record that is not logged, an entry, a cell of a sketch, and any
        // other message.
        Message::Push(records) => records.iter().map(|record| log.len_of(record.own).max(32)).sum(),
        Message::Entries { entries, .. } => 64 * entries.entry_count(),
        Message::Cells { cells, .. } => 13 * cells.len(),
        _ => 128,
    }
}
