//! The queues and the flow control of one channel on a shared socket.
//!
//! Messages travel in pieces. Each direction has a window of credit: a sender spends it on pieces, and the receiver
//! gives it back when they are read.

use std::collections::VecDeque;
use std::task::Waker;

use tokio_tungstenite::tungstenite::Bytes;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

use super::packet::{Packet, Piece};
use crate::drive::net::buffers::Buffered;

/// The credit with which each direction begins.
const WINDOW: usize = 512 << 10;
/// What a piece costs beside its bytes, so that credit also bounds the memory of empty ones.
const PIECE_COST: usize = 64;
/// Credit is given back in amounts of at least this.
const GRANT_MIN: usize = 64 << 10;
const PIECE_BYTES: usize = 8 << 10;
/// A channel with more than this to send is a large transfer.
const SMALL_BYTES: usize = 2 << 10;
/// In place of the buffer that the system has for a socket.
const QUEUED_MAX: usize = 1 << 20;

/// Why nothing more arrives.
#[derive(Clone)]
pub(super) enum End {
    /// The other end has closed the channel or the socket.
    Closed(CloseFrame),
    Failed(String),
    /// The reader knows.
    Known,
}

pub(super) struct Lane {
    inbox: VecDeque<(Piece, Bytes)>,
    /// The inbox, and the message that the reader has taken last. That counts until the reader asks for the next one.
    memory: Buffered,
    /// The bytes of the current message that the reader has taken out of the inbox.
    taken: usize,
    /// The last piece that was read has completed its message.
    has_taken_whole: bool,
    /// The credit that the other end has used, and how much of that was read.
    received: usize,
    read: usize,
    outbox: VecDeque<(Piece, Bytes)>,
    queued: usize,
    /// The credit that this end has used.
    spent: usize,
    /// It is sent after the outbox.
    pub(super) closing: Option<CloseFrame>,
    pub(super) end: Option<End>,
    pub(super) awaits_turn: bool,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
}

impl Lane {
    /// Creates an open lane with full credit. The pieces that arrive count in `memory`.
    pub(super) fn new(memory: Buffered) -> Self {
        Self {
            inbox: VecDeque::new(),
            memory,
            taken: 0,
            has_taken_whole: false,
            received: 0,
            read: 0,
            outbox: VecDeque::new(),
            queued: 0,
            spent: 0,
            closing: None,
            end: None,
            awaits_turn: false,
            reader: None,
            writer: None,
        }
    }

    /// Queues a piece that has arrived, and wakes the reader. Fails if the other end has exceeded its credit. If there
    /// is no memory for the piece, it ends the channel, and returns the packet that tells the other end.
    pub(super) fn receive(&mut self, piece: Piece, bytes: Bytes) -> Result<Option<Packet>, &'static str> {
        self.received += bytes.len() + PIECE_COST;
        if self.received > WINDOW {
            return Err("a channel has sent more than its credit");
        }

        if let Err(reason) = self.memory.resize(self.memory.bytes() + bytes.len() + PIECE_COST) {
            let why = CloseFrame { code: CloseCode::Again, reason: reason.into() };

            // Drop the unread pieces. Only what the reader has taken out still counts.
            self.inbox = VecDeque::new();
            self.memory.shrink_to(self.taken);
            self.finish(End::Closed(why.clone()));
            return Ok(Some(Packet::Close(why)));
        }

        self.inbox.push_back((piece, bytes));
        wake(&mut self.reader);
        Ok(None)
    }

    /// Takes the next piece for the reader, and counts it towards the credit to give back. The memory of a complete
    /// message is released only at the next call, as the reader holds it until then.
    pub(super) fn read(&mut self) -> Option<(Piece, Bytes)> {
        if std::mem::take(&mut self.has_taken_whole) {
            self.memory.shrink_to(self.memory.bytes() - std::mem::take(&mut self.taken));
        }
        let (piece, bytes) = self.inbox.pop_front()?;
        self.read += bytes.len() + PIECE_COST;
        self.taken += bytes.len() + PIECE_COST;
        self.has_taken_whole = piece != Piece::Part;
        Some((piece, bytes))
    }

    /// The credit to give back, if that is due.
    pub(super) fn grant(&mut self) -> Option<Packet> {
        (self.read >= GRANT_MIN && self.end.is_none()).then(|| {
            self.received -= self.read;
            Packet::Credit(std::mem::take(&mut self.read) as u32)
        })
    }

    pub(super) fn credit(&mut self, amount: u32) -> Result<(), &'static str> {
        self.spent = self.spent.checked_sub(amount as usize).ok_or("more credit was given back than was used")?;
        Ok(())
    }

    pub(super) fn has_room(&self) -> bool {
        self.queued <= QUEUED_MAX
    }

    pub(super) fn queue(&mut self, last: Piece, bytes: Bytes) {
        if self.end.is_none() && self.closing.is_none() {
            self.queued += bytes.len() + PIECE_COST;
            self.outbox.push_back((last, bytes));
        }
    }

    pub(super) fn is_large(&self) -> bool {
        self.queued > SMALL_BYTES
    }

    pub(super) fn can_send(&self) -> bool {
        if self.outbox.is_empty() { self.closing.is_some() } else { self.spent + PIECE_BYTES + PIECE_COST <= WINDOW }
    }

    /// What it sends in its turn.
    pub(super) fn send(&mut self) -> Option<Packet> {
        let Some((mut piece, mut bytes)) = self.outbox.pop_front() else {
            return self.closing.take().map(Packet::Close).inspect(|_| self.finish(End::Known));
        };
        if bytes.len() > PIECE_BYTES {
            self.outbox.push_front((piece, bytes.split_off(PIECE_BYTES)));
            self.queued += PIECE_COST;
            piece = Piece::Part;
        }
        self.queued -= bytes.len() + PIECE_COST;
        self.spent += bytes.len() + PIECE_COST;
        wake(&mut self.writer);
        Some(Packet::Piece(piece, bytes))
    }

    /// Ends the channel: drops what is still to be sent, and wakes the reader and the writer. What has arrived can
    /// still be read. If it has ended before, the first reason stays.
    pub(super) fn finish(&mut self, end: End) {
        self.end.get_or_insert(end);
        self.outbox = VecDeque::new();
        self.queued = 0;
        self.closing = None;
        wake(&mut self.reader);
        wake(&mut self.writer);
    }
}

fn wake(task: &mut Option<Waker>) {
    if let Some(task) = task.take() {
        task.wake();
    }
}
