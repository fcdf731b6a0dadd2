//! Handles the links of a sleeping replica, which has dropped its data to save memory.

use super::Links;
use crate::model::Model;
use crate::primitives::PeerId;

impl<S: Model> Links<S> {
    /// Frees the buffers that only edits need.
    pub(crate) fn shrink(&mut self) {
        self.peers.shrink_to_fit();
        self.held.shrink_to_fit();
        self.ready.shrink_to_fit();
        self.pieces.shrink_to_fit();
        for peer in self.peers.values_mut() {
            peer.writer.shrink();
            peer.reader.shrink();
        }
    }

    /// Closes a link that is down, and leaves its removal until the replica wakes. The link's claims on replica ids
    /// (`owners`) are dropped now, which frees its user's place in the document at once. Returns whether the link was
    /// known.
    pub(crate) fn abandon(&mut self, link: PeerId) -> bool {
        self.change(link, |peer| {
            peer.closed = true;
            peer.owners = None;
            true
        })
    }
}
