//! What the journal leaves to the store while its replica sleeps.

use super::Journal;
use super::log::Log;
use crate::model::Model;
use crate::sketch::LiveSketch;
use crate::storage::LogEntry;
use crate::storage::rows::Stored;

impl<S: Model> Journal<S> {
    /// Whether loading the store gives the present state.
    pub(crate) fn is_stored(&self) -> bool {
        #[cfg(feature = "feed")]
        if self.feed.is_some() {
            return false;
        }
        let is_busy = !self.is_idle() || self.is_put_off() || self.has_pending();
        self.has_disk() && self.has_rows() && !self.has_failed() && !is_busy
    }

    pub(crate) fn unload(&mut self) {
        self.log = Log::new(&[]);
        self.stored = Stored::default();
        self.sketch = LiveSketch::asleep(self.sketch.key());
        self.disk.persists.shrink_to_fit();
        self.disk.on_the_way.shrink_to_fit();
    }

    /// The store may have cut its rows anew, and shortened its log.
    pub(crate) fn reload(&mut self, stored: Stored, log: &[LogEntry]) {
        self.log = Log::new(log);
        self.stored = stored;
    }
}
