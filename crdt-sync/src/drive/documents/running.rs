//! Runs the node of an open document, connects it to the server, and derives its status.
//!
//! A document is opened by the application, or in the background by the sender.
//!
//! *Unheard* conflicts arose in the background, and are stored until an application watches. A `Status` is ordered from
//! best to worst, so `max` picks the worse one.

use std::sync::{Arc, Weak};
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::conflicts::Conflict;
use crdt_core::plain::{Shape, Type};

use super::Status;
use super::conflicts::Unheard;
use super::events::{DocEvent, Origin, Subscribers};
use super::registry::{AnyDoc, Claim, Registry};
use super::storage::{MarkingStorage, Sent};
use crate::drive::core::Driver;
use crate::drive::core::any::{AnyEditor, AnyReplica};
use crate::drive::core::observer::Observer;
use crate::drive::core::refusal::kind_of_link;
use crate::drive::core::watch::Watch;
use crate::drive::net::tcp::Service;
use crate::drive::net::websocket::{self, Greeting as _};
use crate::drive::node::any::AnyNode;
use crate::drive::node::error::Error;
use crate::model::{DataType, Edited, Erased};
use crate::primitives::{Config, Event, Now, PeerId, ScopeId, Steady, Ticket};

pub(super) struct Running {
    pub(super) tracker: Arc<Watch<Tracker>>,
    registry: Arc<Registry>,
    pub(super) name: String,
    /// The node and its link, until it is closed.
    node: Watch<Option<Linked>>,
}

type Linked = (AnyNode, Option<Service>);

/// Derives the status from what the node and its link tell.
pub(super) struct Tracker {
    registry: Arc<Registry>,
    name: String,
    sent: Arc<Watch<Sent>>,
    /// The links to the server. Those that the application adds to the node confirm nothing, and do not count for the status.
    server_links: Vec<PeerId>,
    /// The open one among them. One that was replaced may still end.
    peer: Option<PeerId>,
    /// The status if all were sent.
    link: Status,
    /// The status while something is not.
    sending: Status,
    is_unsent: bool,
    pub(super) status: Status,
    pub(super) subscribers: Subscribers,
    unheard: Arc<Watch<Unheard>>,
    /// Whether the sender has opened it.
    is_in_background: bool,
}

impl Running {
    /// Opens the store and starts the node of a claimed document, with a tracker for its status. It is not connected
    /// until you call [`register`](Self::register).
    pub(super) fn start(claim: Claim, data: DataType<Erased>) -> Result<(Arc<Self>, AnyNode), Error> {
        let registry = Arc::clone(&claim.registry);
        let name = claim.name.clone();
        let storage = MarkingStorage::open(claim)?;
        let mut tracker = Arc::new(Watch::new(Tracker {
            registry: Arc::clone(&registry),
            name: name.clone(),
            sent: Arc::clone(&storage.sent),
            server_links: Vec::new(),
            peer: None,
            link: Status::Connecting,
            sending: Status::Syncing,
            is_unsent: registry.state.read(|state| state.unsent.contains_key(&name)),
            status: Status::Connecting,
            subscribers: Subscribers::default(),
            unheard: Arc::clone(&storage.unheard),
            is_in_background: false,
        }));

        let node = AnyNode::start(data, &registry.workers, Box::new(storage), Config::new(ScopeId::named(&name)))?;

        // Events of the opening came before the tracker could observe the node.
        let mut opening = node.core.subscription();
        while let Some(event) = opening.wait(Duration::ZERO) {
            tracker.event(&event);
        }
        Driver::observe(&node.core.driver(), Arc::clone(&tracker))?;
        Ok((Arc::new(Self { tracker, registry, name, node: Watch::new(Some((node.clone(), None))) }), node))
    }

    /// Marks the document as opened in the background, and stores its conflicts from now on for whoever watches it
    /// next.
    pub(super) fn keep_conflicts(&self, node: &AnyNode) {
        self.tracker.update(|tracker| tracker.is_in_background = true);
        node.core.with_replica(|replica, _| replica.watch_conflicts(Some(Shape::new(Type::Any))));
    }

    /// Starts to watch for conflicts in the fields of `shape`. Returns those that the document has, with the unheard
    /// ones from the background.
    pub(super) fn watch_conflicts(&self, replica: &mut AnyReplica, shape: Shape) -> Vec<Conflict> {
        let kept = self.tracker.read(|tracker| tracker.unheard.update(|unheard| unheard.take(&shape)));
        replica.watch_conflicts_with(shape, &kept)
    }

    /// Adds the removed items that the replica remembers to the edit of a conflict. It is not generic, so that an
    /// application does not compile the replica's part of it.
    #[inline(never)]
    pub(super) fn complete(replica: &AnyReplica, edit: &[u8]) -> Vec<u8> {
        replica.complete_conflict(edit)
    }

    /// Returns an edit that brings back the removed items around a path, if the replica remembers any. It is not
    /// generic, for the same reason as [`complete`](Self::complete).
    #[inline(never)]
    pub(super) fn removed_around(replica: &AnyReplica, path: &[crdt_core::changes::Step]) -> Option<Vec<u8>> {
        replica.removed_around(path)
    }

    /// Enters the running document into the registry, and connects it to the server. `doc` is the application's handle,
    /// which later calls of `open` share. It is `None` if the sender has opened the document.
    pub(super) fn register(self: &Arc<Self>, doc: Option<Weak<AnyDoc>>) {
        self.registry.state.update(|state| {
            if let Some(slot) = state.open.get_mut(&self.name) {
                slot.running = Some(Arc::clone(self));
                slot.doc = doc;
            }
        });
        self.relink();
    }

    /// Brings the link to the server in line with the settings. It ends the link during a pause, keeps one that works,
    /// and otherwise dials anew.
    pub(super) fn relink(&self) {
        self.node.update(|node| {
            let Some((node, link)) = node else { return };
            let server = match &self.registry.server {
                Some(server) if !self.registry.state.read(|state| state.is_paused) => Some(server.clone()),
                _ => None,
            };
            if server.is_some() && self.tracker.read(|tracker| tracker.status <= Status::Syncing) {
                return;
            }

            // Dropping the old link ends it.
            *link = None;
            self.tracker
                .update(|tracker| tracker.unlink(if server.is_some() { Status::Connecting } else { Status::Offline }));
            let tracker = Arc::clone(&self.tracker);
            // Dialling spawns a task, and the caller may be outside the runtime.
            let _runtime = self.registry.runtime.enter();
            *link = server.map(|server| {
                let mut endpoint = server.document(&self.name).on_error(move |error| {
                    tracker.update(|tracker| tracker.unlink(Status::of_link(kind_of_link(error))));
                    server.failed(error);
                });
                let tracker = Arc::clone(&self.tracker);
                endpoint.on_link =
                    Some(Arc::new(move |peer| tracker.update(|tracker| tracker.server_links.push(peer))));
                websocket::dial_endpoint(node.core.driver(), endpoint)
            });
        });
    }

    /// Ends the link and closes the node. Blocks until all is written, and the document can be opened again. In the
    /// background it first stores the pending conflicts.
    pub(super) fn close(&self) -> Result<(), Error> {
        let closed = self.node.update(Option::take).map_or(Ok(()), |(node, _link)| {
            if let Some(unheard) = self.tracker.read(|it| it.is_in_background.then(|| Arc::clone(&it.unheard))) {
                node.core.with_replica(|replica, _| {
                    // Only the open replica remembers the removed items around a conflict, so add them now. Ending the
                    // watch returns the conflicts that it has held back.
                    unheard.update(|unheard| unheard.complete(|edit| replica.complete_conflict(edit)));
                    let waiting = replica.watch_conflicts(None);
                    unheard.update(|unheard| unheard.add(&waiting));
                });
            }
            node.close(|| self.tracker.update(|tracker| tracker.unlink(Status::Closed)))
        });
        Ok(closed?)
    }

    /// Makes an edit, and tells the subscribers what it has changed. Without subscribers, the changes are not worked
    /// out.
    pub(super) fn edit(
        &self,
        replica: &mut AnyReplica,
        editor: &mut AnyEditor<'_>,
        origin: Origin,
        now: Now,
    ) -> Edited<Ticket> {
        if self.tracker.read(|tracker| tracker.subscribers.is_empty()) {
            return replica.apply_edit(editor, now);
        }
        let Some((changes, ticket)) = replica.apply_edit_with_changes(editor, now)? else { return Ok(None) };
        self.tracker.update(|tracker| tracker.subscribers.tell_changes(changes, origin));
        Ok(Some(ticket))
    }
}

impl Tracker {
    fn unlink(&mut self, status: Status) {
        self.peer = None;
        self.set(status, self.is_unsent);
    }

    /// Combines the link's status with whether edits are unsent, and publishes a change to the registry and the
    /// subscribers.
    fn set(&mut self, link: Status, is_unsent: bool) {
        // After closing, the document may have been opened again, and its entry in the registry then belongs to another
        // node.
        if self.status == Status::Closed {
            return;
        }

        let has_come_online = link == Status::Synced && self.link != link;
        // A failed store stays failed, whatever the link does.
        self.link = if self.link == Status::StorageFailed { self.link.max(link) } else { link };
        // With unsent edits on an open link, the document is at best syncing, or worse if the server refuses them.
        let status = if is_unsent && self.peer.is_some() { self.link.max(self.sending) } else { self.link };
        if (status, is_unsent) == (self.status, self.is_unsent) && !has_come_online {
            return;
        }

        self.registry.state.update(|state| {
            if let Some(slot) = state.open.get_mut(&self.name) {
                slot.status = status;
            }
            if is_unsent {
                state.unsent.entry(self.name.clone()).or_default();
            } else {
                state.unsent.remove(&self.name);
            }
            // The server is reachable again, so the sender need not wait with the closed documents.
            if has_come_online {
                state.retry(|failed| failed == Status::Offline);
            }
        });

        self.is_unsent = is_unsent;
        if std::mem::replace(&mut self.status, status) != status {
            self.subscribers.tell(DocEvent::Status(status));
        }
    }

    /// Passes changes, conflicts and notices of the node on to the subscribers, and updates the status from the events
    /// of its links to the server and of its store.
    fn handle_event(&mut self, event: &Event) {
        let link = match event {
            Event::Changed { changes, .. } => return self.subscribers.tell_changes(changes.clone(), Origin::Remote),
            Event::Conflicts(all) if self.is_in_background => return self.unheard.update(|unheard| unheard.add(all)),
            Event::Conflicts(all) => return self.subscribers.tell(DocEvent::Conflicts(all.clone())),
            Event::Mismatches(all) => return self.subscribers.tell(DocEvent::Mismatches(all.clone())),
            Event::RolledBack { .. }
            | Event::Reissued { .. }
            | Event::Contested { .. }
            | Event::Equivocation(_)
            | Event::Diverged { .. } => {
                return self.subscribers.tell(DocEvent::Notice(event.clone()));
            }
            Event::ReadOnly { peer, .. }
            | Event::OverQuota { peer, .. }
            | Event::PeerOpened { peer, .. }
            | Event::TooLarge { peer, .. }
                if !self.server_links.contains(peer) =>
            {
                return;
            }
            // These say why the server refuses edits, which counts in the status only while some are unsent.
            Event::ReadOnly { .. } => return self.sending = Status::ReadOnly,
            Event::OverQuota { .. } => return self.sending = Status::OverQuota,
            Event::PeerOpened { peer, .. } => {
                self.peer = Some(*peer);
                Status::Syncing
            }
            // After a repair, each end of the link has all that the other had when it began.
            Event::Repaired { peer, .. } if self.peer == Some(*peer) => Status::Synced,
            Event::TooLarge { .. } => Status::OverQuota,
            Event::StoreFailed => Status::StorageFailed,
            _ => return,
        };
        self.set(link, self.is_unsent);
    }
}

impl Observer for Arc<Watch<Tracker>> {
    fn event(&mut self, event: &Event) {
        self.update(|tracker| tracker.handle_event(event));
    }

    fn link_down(&mut self, peer: PeerId, _: &dyn Fn(ReplicaId) -> bool) {
        self.update(|tracker| {
            let Some(at) = tracker.server_links.iter().position(|link| *link == peer) else { return };
            tracker.server_links.remove(at);
            tracker.sending = Status::Syncing;
            if tracker.peer == Some(peer) {
                tracker.unlink(Status::Offline);
            }
        });
    }

    fn storing(&mut self, replica: &AnyReplica) {
        self.read(|tracker| {
            tracker.sent.update(|sent| sent.catch_up(replica, &tracker.server_links));
            if tracker.is_in_background {
                // Events come after the batch of their merge, and a crash between the two must not lose a report.
                for all in replica.queued_conflicts() {
                    tracker.unheard.update(|unheard| unheard.add(all));
                }
            }
        });
    }

    fn settled(&mut self, replica: &AnyReplica) -> Option<Steady> {
        self.update(|tracker| {
            let is_sent = tracker.sent.update(|sent| sent.catch_up(replica, &tracker.server_links));
            if tracker.status == Status::Closed {
                return;
            }
            if is_sent {
                tracker.sent.update(Sent::unmark);
            }
            if is_sent && tracker.sending == Status::OverQuota {
                tracker.sending = Status::Syncing;
            }
            tracker.set(tracker.link, !is_sent);
        });
        None
    }
}
