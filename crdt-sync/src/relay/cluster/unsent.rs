//! Opens the documents that were closed before the engine had their edits, so that they send them.
//!
//! A document's first edit after its opening is stored with the mark *unsent*. The mark goes when the document closes and
//! the engine has all its edits. So it outlasts a crash, a restart during an outage, and a closing for lack of room.
//! A document also has the mark if it was restored, or stored before the relay first had an engine.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::time::{sleep, timeout};

use super::Cluster;
use crate::primitives::ScopeId;
use crate::relay::documents::open::Who;

const LOOK_EVERY: Duration = Duration::from_secs(5);
const AT_ONCE: usize = 8;
/// After this time, a document no longer holds up the others. It stays open, and goes on trying.
const PATIENCE: Duration = Duration::from_secs(10);

impl Cluster {
    /// Has the marked documents sent, for as long as the relay runs. It returns at once without an engine.
    pub(crate) async fn send_unsent(self: Arc<Self>) {
        if self.settings.borrow().config.engine.is_none() {
            return;
        }
        while !*self.closing.borrow() {
            match self.documents.repository.run(|repository| repository.ask(|backend| backend.unsent())).await {
                Ok(marked) => stream::iter(marked).for_each_concurrent(AT_ONCE, |document| self.send(document)).await,
                Err(error) => warn!(%error, "the documents with edits for NATS can't be listed"),
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Opens a closed document, and closes it again once the engine has its edits. If that fails, its mark stays for the
    /// next look.
    async fn send(&self, document: ScopeId) {
        let open = &self.documents.open;

        // During an outage, marked documents would only keep taking each other's places.
        if open.has(document) || !open.has_room() && self.engine.is_down() {
            return;
        }

        // The claim reads the name, for webhooks. The guest leaves at once, so that a client can have the place.
        let Ok(_place) = self.documents.claim(document, None, false).await else { return };
        if let Err(error) = open.enter(document, Who::Copier).await {
            return warn!(%document, %error, "a document with edits for NATS can't be opened");
        }
        let _ = timeout(PATIENCE, open.wait_until_one_is_sent(document)).await;
        open.close_if_left(document).await;
    }
}
