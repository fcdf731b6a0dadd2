//! Sends the edits of closed documents. It opens them without their types.
//!
//! The registry lists the unsent documents, each with its last failed attempt, and counts in `wakes` how often this
//! task was asked to look again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use crdt_core::Document;
use futures_util::StreamExt as _;
use tokio::task::spawn_blocking;
use tokio::time::{timeout, timeout_at};

use super::registry::{Registry, State};
use super::running::Running;
use super::{DocEvent, Status};
use crate::model::data_type;

/// So many closed documents are in memory at once.
const AT_ONCE: usize = 4;
/// The pause before those that have failed are tried again. It doubles each time.
const PAUSE: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_mins(1);
/// After this, the next document gets its turn.
const ATTEMPT_MAX: Duration = Duration::from_mins(10);

/// Sends the unsent documents that are closed, a few at a time, for as long as the runtime lives. It retries failed
/// ones with a growing pause.
pub(super) async fn run(registry: Arc<Registry>) {
    let mut pause = PAUSE;
    let mut retry_at = Instant::now();
    loop {
        let retries = retry_at <= Instant::now();
        let (wakes, names) = registry.state.read(|state| (state.wakes, waiting(state, retries)));
        let is_in_vain = AtomicBool::new(false);
        let attempt = async |name: String| {
            // Once the server is unreachable or refuses the token, skip the rest of this round. A server also slows
            // down those who try many wrong tokens.
            if !is_in_vain.load(Relaxed)
                && matches!(send(&registry, name).await, Some(Status::Offline | Status::SignInAgain))
            {
                is_in_vain.store(true, Relaxed);
            }
        };

        futures_util::stream::iter(names).for_each_concurrent(AT_ONCE, &attempt).await;
        // With nothing left, sleep until woken. Otherwise sleep until the next retry at most. Only a round that
        // included the failed documents doubles the pause.
        let woken = registry.state.when(|state| (state.wakes != wakes).then_some(()));
        if registry.state.read(|state| waiting(state, true).is_empty()) {
            woken.await;
            pause = PAUSE;
            retry_at = Instant::now();
            continue;
        }

        if retries {
            retry_at = Instant::now() + pause;
            pause = (2 * pause).min(PAUSE_MAX);
        }
        let _ = timeout_at(retry_at.into(), woken).await;
    }
}

/// Lists the closed documents to send, with those that have failed only if `retries` is set. Those that were tried last
/// come last, so none keeps the others from their turn.
fn waiting(state: &State, retries: bool) -> Vec<String> {
    let closed = state.unsent.iter().filter(|(name, _)| !state.is_paused && !state.open.contains_key(*name));
    let mut waiting = Vec::from_iter(closed.filter(|(_, failed)| retries || failed.is_none()));
    waiting.sort_by_key(|(_, failed)| **failed);
    waiting.into_iter().map(|(name, _)| name.clone()).collect()
}

/// Opens a closed document, syncs until the server has all edits or will not get them now, and closes it. Returns the
/// final status, or `None` if the document needs no sending or somebody else has taken it.
///
/// It also takes what the server has, so it finds the conflicts of these edits before others sweep them away.
async fn send(registry: &Arc<Registry>, name: String) -> Option<Status> {
    let task_registry = Arc::clone(registry);
    let task_name = name.clone();
    let opening = spawn_blocking(move || {
        let claim = task_registry.state.update(|state| {
            state.unsent.contains_key(&task_name).then(|| state.try_claim(&task_registry, &task_name))?
        })?;
        Some(
            Running::start(claim, data_type::<Document, _>())
                .inspect(|(running, node)| running.keep_conflicts(node))
                .map(|(running, _)| running)
                .inspect(|running| running.register(None)),
        )
    });

    // Return if there is no claim. If the claimed document has failed to open, `running` is `None`.
    let running = opening.await.ok()??.ok();
    let end = match &running {
        // An attempt that takes too long ends as still syncing, and is retried later.
        Some(running) => timeout(ATTEMPT_MAX, end_of(running)).await.unwrap_or(Some(Status::Syncing))?,
        None => Status::StorageFailed,
    };

    // If the document is still unsent, note when and why this attempt has failed. `max` picks the worse status, so an
    // unsent document never counts as synced.
    registry.state.update(|state| {
        state.unsent.get_mut(&name).map(|failed| *failed = Some((Instant::now(), end.max(Status::Syncing))))
    });
    spawn_blocking(move || running.map(|running| running.close())).await.ok()?;
    Some(end)
}

/// Waits until a document is synced or can't be, and returns that status. Returns `None` if somebody has taken the
/// document over.
async fn end_of(running: &Running) -> Option<Status> {
    let mut events = running.tracker.update(|tracker| tracker.subscribers.add(tracker.status));
    loop {
        match events.next().await? {
            DocEvent::Status(Status::Connecting | Status::Syncing) => {}
            DocEvent::Status(end) => return Some(end),
            DocEvent::Notice(event) => {
                tracing::warn!(document = running.name, ?event, "while a closed document was sent")
            }
            _ => {}
        }
    }
}
