//! Routes the packets of a shared socket to its channels, and decides which channel sends next. Each channel has a
//! number and a [`Lane`] with its queues.

use std::collections::{HashMap, VecDeque};
use std::time::Instant;

use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role};

use super::flight::Flight;
use super::lane::{End, Lane};
use super::packet::{Label, Packet};
use crate::drive::net::buffers::Buffers;

/// A server reads on only while fewer answers and new channels wait.
const BACKLOG_MAX: usize = 256;
/// If a client stopped reading as well, each could wait for the other. It gives up instead.
const CLIENT_BACKLOG_MAX: usize = 1 << 18;

#[derive(Default)]
pub(super) struct Switch {
    is_server: bool,
    /// No channel is opened any more.
    is_over: bool,
    /// Whether a channel has sent something since the last packet came.
    pub(super) has_sent: bool,
    /// The highest number that a channel has had. Numbers are never used again.
    newest: u32,
    lanes: HashMap<u32, Lane>,
    /// The channels that a client has opened, and that the server has not taken up yet.
    pub(super) unaccepted: VecDeque<(u32, Label)>,
    /// Packets that need no turn.
    control: Vec<Message>,
    /// The channels that wait for their turn.
    small: Vec<u32>,
    large: VecDeque<u32>,
    flight: Flight,
    buffers: Buffers,
}

impl Switch {
    pub(super) fn new(role: Role, buffers: Buffers) -> Self {
        Self { is_server: role == Role::Server, buffers, ..Self::default() }
    }

    /// Opens a channel under the next number, and queues the packet that announces it. Returns `None` if the socket is
    /// over, or the numbers are used up.
    pub(super) fn open(&mut self, label: Label) -> Option<u32> {
        debug_assert!(!self.is_server, "only a client opens channels");
        if self.is_over {
            return None;
        }

        self.newest = self.newest.checked_add(1)?;
        self.lanes.insert(self.newest, Lane::new(self.buffers.empty()));
        self.control.push(Packet::Open(label).encode(self.newest));
        Some(self.newest)
    }

    /// Uses a channel, and plans what it has to send after that.
    pub(super) fn with_lane<R>(&mut self, channel: u32, f: impl FnOnce(&mut Lane) -> R) -> Option<R> {
        let lane = self.lanes.get_mut(&channel)?;
        let answer = f(lane);
        self.control.extend(lane.grant().map(|credit| credit.encode(channel)));
        if lane.can_send() && !std::mem::replace(&mut lane.awaits_turn, true) {
            if lane.is_large() { self.large.push_back(channel) } else { self.small.push(channel) }
        }
        Some(answer)
    }

    /// Closes a channel at once. A client closes the socket with its last one.
    pub(super) fn remove(&mut self, channel: u32, why: CloseFrame) {
        let Some(lane) = self.lanes.remove(&channel) else { return };
        if lane.awaits_turn {
            self.large.retain(|other| *other != channel);
        }
        if lane.end.is_none() {
            self.control.push(Packet::Close(lane.closing.unwrap_or(why)).encode(channel));
        }
        self.is_over |= !self.is_server && self.lanes.is_empty();
    }

    pub(super) fn finish(&mut self, end: &End) {
        self.is_over = true;
        for lane in self.lanes.values_mut() {
            lane.finish(end.clone());
        }
    }

    pub(super) fn is_server(&self) -> bool {
        self.is_server
    }

    pub(super) fn has_unaccepted(&self) -> bool {
        !self.unaccepted.is_empty()
    }

    pub(super) fn may_read(&self) -> bool {
        !self.is_server || self.control.len() + self.unaccepted.len() < BACKLOG_MAX
    }

    /// Decodes a packet and handles it: it opens a channel, answers a ping, or passes data, credit or a close to its
    /// lane. An error names the rule that the other end has broken.
    pub(super) fn receive(&mut self, bytes: &[u8]) -> Result<(), &'static str> {
        let (channel, packet) = Packet::decode(bytes).ok_or("a packet is malformed")?;
        self.has_sent = false;
        match packet {
            Packet::Open(_) if !self.is_server => return Err("only clients open channels"),
            Packet::Open(_) if channel <= self.newest => return Err("the numbers of channels must grow"),
            Packet::Open(label) => {
                self.newest = channel;
                self.lanes.insert(channel, Lane::new(self.buffers.empty()));
                self.unaccepted.push_back((channel, label));
            }
            // A client never stops reading, so a server that pings without reading the pongs would fill its memory.
            Packet::Ping if self.control.len() > CLIENT_BACKLOG_MAX => return Err("pongs are not read"),
            Packet::Ping => self.control.push(Packet::Pong.encode(0)),
            Packet::Pong => self.flight.pong(Instant::now()).ok_or("a pong answers no ping")?,
            _ if channel > self.newest => return Err("a packet names a channel that was never opened"),
            // A packet for a closed channel is dropped, as its sender may not have heard of the close yet.
            _ if self.lanes.get(&channel).is_none_or(|lane| lane.end.is_some()) => {}
            Packet::Piece(piece, bytes) => {
                let refusal = self.with_lane(channel, |lane| lane.receive(piece, bytes)).unwrap_or(Ok(None))?;
                self.control.extend(refusal.map(|close| close.encode(channel)));
            }
            Packet::Credit(amount) => self.with_lane(channel, |lane| lane.credit(amount)).unwrap_or(Ok(()))?,
            Packet::Close(why) => self.with_lane(channel, |lane| lane.finish(End::Closed(why))).unwrap_or(()),
        }
        Ok(())
    }

    pub(super) fn ping(&mut self, behind_bytes: usize) {
        self.flight.ping(behind_bytes, Instant::now());
        self.control.push(Packet::Ping.encode(0));
    }

    pub(super) fn has_work(&self) -> bool {
        let has_large = !self.large.is_empty() && self.flight.has_room();
        self.is_over || !self.control.is_empty() || !self.small.is_empty() || has_large
    }

    /// The next round: all that is small, and one large piece. `None` when the socket is to be closed.
    pub(super) fn round(&mut self) -> Option<Vec<Message>> {
        while !self.small.is_empty() {
            for channel in std::mem::take(&mut self.small) {
                if self.lanes.get(&channel).is_some_and(Lane::is_large) {
                    self.large.push_back(channel);
                } else {
                    self.turn(channel);
                }
            }
        }
        if self.flight.has_room()
            && let Some(bytes) = self.large.pop_front().and_then(|channel| self.turn(channel))
        {
            self.ping(bytes);
        }
        Some(std::mem::take(&mut self.control)).filter(|round| !(self.is_over && round.is_empty()))
    }

    /// Returns the bytes that the channel has sent.
    fn turn(&mut self, channel: u32) -> Option<usize> {
        let packet = self.with_lane(channel, |lane| {
            lane.awaits_turn = false;
            lane.send()
        });
        self.control.push(packet??.encode(channel));
        self.has_sent = true;
        self.control.last().map(Message::len)
    }
}
