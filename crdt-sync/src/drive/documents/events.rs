//! What the subscribers of a document hear.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use crdt_core::Document;
use crdt_core::changes::{Change, Step};
use crdt_core::conflicts::{Conflict, Mismatch};
use crdt_core::migrations::Migration;

use super::Status;
use crate::drive::core::watch::Watch;
use crate::primitives::Event;

const WAITING_MAX: usize = 1_024;

/// The fields in which the library keeps its own facts.
pub(super) const INTERNAL: [&str; 3] = [Document::VOTERS, Migration::FIELD, "$authors"];

/// An event that a [`Doc`](super::Doc) reports to its subscribers.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum DocEvent {
    /// The visible data has changed. These events come in the order of the changes, whoever made them.
    #[non_exhaustive]
    Changed {
        /// What is different.
        changes: Vec<Change>,
        /// Where that came from.
        origin: Origin,
    },
    /// The status of the document has changed.
    Status(Status),
    /// Edits were hidden by concurrent ones; see [`Doc::watch_conflicts`](super::Doc::watch_conflicts).
    Conflicts(Vec<Conflict>),
    /// Values have arrived that do not fit their fields.
    Mismatches(Vec<Mismatch>),
    /// The store was restored from a backup, or replicas disagree. `docs/internals/restores.md` explains these events.
    Notice(Event),
    /// More than 1,024 events were queued, so they were dropped. Read the document again.
    Missed,
}

/// Where a change came from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Origin {
    /// An edit through a handle of this document.
    Local,
    /// An undo or a redo.
    Undo,
    /// A merge: from the server, or of a commit or a seed.
    Remote,
}

/// The events of a document since [`Doc::subscribe`](super::Doc::subscribe). It does not keep the document open.
#[derive(Debug)]
pub struct DocEvents(Arc<Watch<VecDeque<DocEvent>>>);

impl DocEvents {
    /// Waits for the next event. Returns `None` once the document is closed.
    pub async fn next(&mut self) -> Option<DocEvent> {
        self.0.when(take).await
    }

    /// Blocks the thread until the next event. Returns `None` after this time, or once the document is closed.
    pub fn wait(&mut self, for_at_most: Duration) -> Option<DocEvent> {
        self.0.wait(Instant::now().checked_add(for_at_most), take).flatten()
    }
}

fn take(queue: &mut VecDeque<DocEvent>) -> Option<Option<DocEvent>> {
    Some(if *queue.front()? == DocEvent::Status(Status::Closed) { None } else { queue.pop_front() })
}

#[derive(Default)]
pub(super) struct Subscribers {
    queues: Vec<Weak<Watch<VecDeque<DocEvent>>>>,
    /// The notices that nobody has heard, for the next subscriber.
    unheard: VecDeque<DocEvent>,
}

impl Subscribers {
    pub(super) fn add(&mut self, status: Status) -> DocEvents {
        self.unheard.push_back(DocEvent::Status(status));
        let queue = Arc::new(Watch::new(std::mem::take(&mut self.unheard)));
        self.queues.push(Arc::downgrade(&queue));
        DocEvents(queue)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(super) fn tell(&mut self, event: DocEvent) {
        let push = |queue: &mut VecDeque<DocEvent>| {
            if queue.len() >= WAITING_MAX {
                *queue = [DocEvent::Missed].into();
            }
            queue.push_back(event.clone());
        };
        self.queues.retain(|queue| queue.upgrade().map(|queue| queue.update(push)).is_some());
        if self.is_empty() && matches!(event, DocEvent::Notice(_)) {
            push(&mut self.unheard);
        }
    }

    pub(super) fn tell_changes(&mut self, mut changes: Vec<Change>, origin: Origin) {
        changes.retain(
            |change| !matches!(change.path.first(), Some(Step::Field(name)) if INTERNAL.contains(&name.as_str())),
        );
        if !changes.is_empty() {
            self.tell(DocEvent::Changed { changes, origin });
        }
    }
}
