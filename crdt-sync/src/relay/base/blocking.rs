//! Work that waits for the disk, on a bounded number of the runtime's threads.

use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::task::{JoinError, spawn_blocking};

pub(crate) struct Blocking(Arc<Semaphore>);

impl Blocking {
    pub(crate) fn new(threads_max: usize) -> Self {
        Self(Arc::new(Semaphore::new(threads_max)))
    }

    /// Waits for a free thread, and runs `work` on it. The work keeps its turn to its end, also if the caller goes
    /// away.
    pub(crate) async fn run<R: Send + 'static>(
        &self,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, JoinError> {
        let turn = Arc::clone(&self.0).acquire_owned().await;
        spawn_blocking(move || (work(), turn)).await.map(|(answer, _)| answer)
    }
}
