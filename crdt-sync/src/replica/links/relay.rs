//! What a relay needs of the links: to whom their ids belong, and how much memory they hold.

use std::sync::Arc;

use super::Links;
use super::peer::Owners;
use crate::model::Model;
use crate::primitives::PeerId;

impl<S: Model> Links<S> {
    pub(crate) fn set_owners(&mut self, link: PeerId, owners: Arc<dyn Owners>) {
        self.change(link, |peer| peer.owners = Some(owners));
    }

    /// Returns the bytes that all links buffer for long messages whose last part has not arrived.
    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.peers.values().map(|peer| peer.reader.unfinished_bytes()).sum()
    }
}
