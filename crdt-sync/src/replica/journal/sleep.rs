//! Unloads and reloads the journal of a sleeping replica, which keeps its links and leaves its data to the store.

use super::Journal;
use super::log::Log;
use crate::model::Model;
use crate::persistence::LogEntry;
use crate::persistence::rows::Stored;
use crate::sketch::LiveSketch;

impl<S: Model> Journal<S> {
    /// Returns whether loading the store would give the present state: all batches are durable, and nothing is pending.
    /// A replica with a change feed never qualifies.
    pub(crate) fn is_stored(&self) -> bool {
        #[cfg(feature = "feed")]
        if self.feed.is_some() {
            return false;
        }
        let is_busy = !self.is_idle() || self.is_put_off() || self.has_pending();
        self.has_disk() && self.has_rows() && !self.has_failed() && !is_busy
    }

    /// Frees all that can be rebuilt from the store: the log, the index of rows and the sketch of the entries.
    pub(crate) fn unload(&mut self) {
        self.log = Log::new(&[]);
        self.stored = Stored::default();
        self.sketch = LiveSketch::asleep(self.sketch.key());
        self.disk.persists.shrink_to_fit();
        self.disk.on_the_way.shrink_to_fit();
    }

    /// Takes the index of rows and the log from the store, which may have regrouped its rows and shortened its log
    /// meanwhile.
    pub(crate) fn reload(&mut self, stored: Stored, log: &[LogEntry]) {
        self.log = Log::new(log);
        self.stored = stored;
    }
}
