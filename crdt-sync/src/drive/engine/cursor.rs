//! A node's place in the log of a message system. It is stored, so that a restart need not read all of the log again.

use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::codec::Canonical as _;

use super::wire::Reader;
use crate::drive::core::Driver;

#[derive(Clone, Debug, Default)]
pub(super) struct Cursor {
    /// The number of the last message that was read; 0 for none.
    pub(super) number: u64,
    /// Its hash. A log that was lost or rolled back has another message under that number.
    pub(super) hash: u64,
    /// About how long the log is.
    pub(super) log_bytes: u64,
    /// The size of the last parcel with a whole state.
    pub(super) state_bytes: u64,
    /// The dots that a node would have if it had read only the log.
    pub(super) logged: DotSet,
}

impl Cursor {
    /// The cursor in the store. If there is none that can be read, the start of the log is always right.
    pub(super) async fn load(core: &Driver) -> Self {
        let (send, stored) = tokio::sync::oneshot::channel();
        core.disk.run(Box::new(move |store| drop(send.send(store.engine_cursor()))));
        let Ok(Ok(Some(bytes))) = stored.await else { return Self::default() };
        Self::decode(&bytes).unwrap_or_default()
    }

    /// Writes the cursor after all edits that the node has now. So the store never has a cursor without its edits.
    pub(super) fn save(&self, core: &Arc<Driver>) {
        // Queue the pending edits first. The store runs its tasks in order.
        core.flush();
        let bytes = self.encode();
        let weak = Arc::downgrade(core);
        core.disk.run(Box::new(move |store| {
            let Some(core) = weak.upgrade() else { return };
            // After a failed write, those edits may be missing. A failure to write the cursor ends the node, like any
            // other.
            if core.durable.read(|durable| durable.failed.is_none())
                && let Err(error) = store.set_engine_cursor(&bytes)
            {
                core.done(crate::drive::core::disk::Done::Failed(error));
            }
        }));
    }

    fn encode(&self) -> Vec<u8> {
        let numbers = [self.number, self.hash, self.log_bytes, self.state_bytes].map(u64::to_be_bytes);
        [&[VERSION], numbers.as_flattened(), &self.logged.encode()].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut from = Reader(bytes.strip_prefix(&[VERSION])?);
        Some(Self {
            number: from.number()?,
            hash: from.number()?,
            log_bytes: from.number()?,
            state_bytes: from.number()?,
            logged: DotSet::decode(from.0).ok()?,
        })
    }
}

const VERSION: u8 = 1;
