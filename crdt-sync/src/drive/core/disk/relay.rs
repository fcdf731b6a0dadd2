//! What only a relay asks of the queue to a store.

use super::{Disk, Task};

impl Disk {
    /// Returns about how many bytes the store was given since it was opened, as `Task::len` estimates them.
    pub(crate) fn bytes_written(&self) -> u64 {
        self.waiting.read(|waiting| waiting.bytes_written)
    }

    /// Queues a call of [`Store::compact_idle`](super::Store::compact_idle).
    pub(in crate::drive::core) fn compact_idle(&self) {
        self.push(Task::Run(Box::new(|store| store.compact_idle())));
    }

    /// Stops or resumes the readers of all links, while a sleeping replica waits for its data.
    pub(in crate::drive::core) fn pause_links(&self, are_paused: bool) {
        self.waiting.update(|waiting| waiting.are_links_paused = are_paused);
    }
}
