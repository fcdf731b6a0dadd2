//! Reads the frames of a link, and counts the bad ones.

use crdt_core::DotStore;

use super::Links;
use crate::terms::{Config, FrameError, LinkKind, Opening, PeerId, RefuseReason};
use crate::wire::{Message, Stats};

/// A message, with the postmark of its frame and the length of all its parts.
type Read<S> = (Message<S>, Option<Opening>, usize);

impl<S: DotStore> Links<S> {
    /// Returns the frame once all its pieces are here.
    pub(crate) fn join(&mut self, config: &Config, link: PeerId, piece: &[u8]) -> Result<Option<Vec<u8>>, FrameError> {
        self.peers.get_mut(&link).ok_or(FrameError::Closed)?.pieces.join(piece, &config.limits)
    }

    pub(crate) fn read(
        &mut self,
        stats: &mut Stats,
        link: PeerId,
        frame: &[u8],
    ) -> Result<Option<Read<S>>, FrameError> {
        let peer = self.peers.get_mut(&link).ok_or(FrameError::Closed)?;
        let Some(message) = peer.reader.read::<S>(frame)? else { return Ok(None) };
        let bytes = frame.len() + peer.reader.earlier_bytes;
        stats.received(&message, bytes);
        peer.confirmed |= peer.is_open() && !message.is_greeting();
        Ok(Some((message, peer.reader.postmark, bytes)))
    }

    /// Sets whether the peer reads only frames without a check.
    pub(crate) fn set_outdated(&mut self, link: PeerId, is_outdated: bool) {
        self.change(link, |peer| peer.writer.is_for_outdated = is_outdated);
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
