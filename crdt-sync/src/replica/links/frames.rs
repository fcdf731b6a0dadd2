//! Reads the frames of a link, and counts the bad ones.

use crdt_core::clocks::DotSet;

use super::Links;
use crate::model::{DataType, Model};
use crate::primitives::{Config, FrameError, LinkKind, Opening, PeerId, RefuseReason};
use crate::wire::{Message, Stats};

/// About what a summary takes for each writer, at most.
const WRITER_BYTES: usize = 64;

/// A message, with the postmark of its frame and the length of all its parts.
type Read<S> = (Message<S>, Option<Opening>, usize);

impl<S: Model> Links<S> {
    /// Returns the frame once all its pieces are here.
    pub(crate) fn join(&mut self, config: &Config, link: PeerId, piece: &[u8]) -> Result<Option<Vec<u8>>, FrameError> {
        self.peers.get_mut(&link).ok_or(FrameError::Closed)?.pieces.join(piece, &config.limits)
    }

    /// Decodes a frame, and counts it in the statistics. Returns `None` if it completes no message: it is a part of a
    /// long one, or of an unknown kind that may be skipped.
    pub(crate) fn read(
        &mut self,
        data: DataType<S>,
        stats: &mut Stats,
        link: PeerId,
        frame: &[u8],
    ) -> Result<Option<Read<S>>, FrameError> {
        let peer = self.peers.get_mut(&link).ok_or(FrameError::Closed)?;
        let Some(message) = peer.reader.read_as(data, frame)? else { return Ok(None) };
        let bytes = frame.len() + peer.reader.earlier_bytes;
        stats.received(&message, bytes);

        // Any message after the peer's introduction shows that it has heard this side's.
        peer.confirmed |= peer.is_open() && !message.is_greeting();
        Ok(Some((message, peer.reader.postmark, bytes)))
    }

    /// Bounds the parts that wait for their last one. All links share a budget, and a reader can only name what is here.
    pub(crate) fn check_parts(&mut self, config: &Config, received: &DotSet, link: PeerId) -> Result<(), FrameError> {
        let others =
            self.peers.iter().filter(|(other, _)| **other != link).map(|(_, peer)| peer.reader.unfinished_bytes());
        let mut allowed = config.limits.staged_bytes_max.saturating_sub(others.sum());
        let peer = self.peers.get_mut(&link).ok_or(FrameError::Closed)?;
        if peer.only_reads() {
            allowed =
                allowed.min(config.limits.frame_bytes_max.saturating_add(WRITER_BYTES * received.replica_count()));
        }
        if peer.reader.unfinished_bytes() > allowed { Err(peer.reader.give_up_parts(allowed)) } else { Ok(()) }
    }

    /// Returns whether the link has to end.
    pub(crate) fn count_strike(&mut self, config: &Config, link: PeerId, reason: RefuseReason) -> bool {
        self.change(link, |peer| {
            // A hint link has many senders. To close it for the fault of one would cut off all others.
            peer.strikes += u32::from(reason == RefuseReason::Malformed && peer.kind != LinkKind::Hint);
            peer.strikes >= config.limits.strikes_max || peer.reader.is_out_of_step()
        })
    }
}
