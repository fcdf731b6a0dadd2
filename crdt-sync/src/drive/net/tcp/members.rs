//! Membership by gossip: each peer starts with one known address, and connects to all members of the group.
//!
//! `swim` finds out who is up, `table` decides which links follow from that, `absences` who may be retired, and `group`
//! does the I/O.

mod absences;
mod group;
mod links;
mod table;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use crdt_core::ReplicaId;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::broadcast::{Receiver, Sender};

use super::{Data, Node, Security, Service};
use crate::drive::core::watch::Watch;
use group::{Group, Inputs};

/// Events that wait for one subscriber. The oldest make room for new ones.
const EVENTS_MAX: usize = 1_024;

/// How a node takes part in a group whose members find each other by gossip.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Membership {
    /// The address at which other members can reach this node's listener. A listener may be bound to `0.0.0.0`, `::` or port 0,
    /// but [`join`] refuses these here.
    pub advertise: SocketAddr,
    /// Members to contact first, as `host:port`. One is enough. A name may have many addresses, as that of a headless service
    /// in Kubernetes, and each must be one that a member advertises. The node resolves the names every five
    /// [intervals](Self::probe_every), and dials all addresses to which it has no link.
    ///
    /// Whoever answers at a seed with the same scope is taken for a member. At any other address, the node links only with
    /// a replica that the group knows.
    pub seeds: Vec<String>,
    /// The interval at which the node probes a random member. A member that does not answer is suspected for about
    /// eight intervals, and then removed. So is one that has had no link for ten intervals. The node keeps dialling it,
    /// ever more slowly, so that a group that was split reunites.
    pub probe_every: Duration,
    /// The number of other members. A further node is [refused](crate::Health::refusal). As many former members are
    /// remembered, the oldest of which make room for new ones. The node connects to each member, so the number also stays
    /// below [`links_max`](crate::Limits::links_max).
    pub members_max: usize,
    /// A node that has found no member after this time counts as the first one, and so as
    /// [caught up](crate::Health::has_caught_up). It does so at once if it has no seeds. A node whose store was opened
    /// empty also waits this long for each seed that does not answer. A node that a seed has refused is never the first.
    pub first_after: Duration,
    /// [Retires](Node::retire) each replica that is no member, has no link here, and has been silent for this long. Set it if
    /// stores go with their processes, so that a killed node does not hold the others up. Voters are never retired. Do not set it
    /// if some replicas are linked without joining the group: those would be retired while they are idle.
    ///
    /// A side of a partition with at most half of the members retires nobody. So if half of them are killed at once, they are
    /// retired only when the group has grown again.
    pub retire_after: Option<Duration>,
}

impl Membership {
    /// The default membership: one probe each second, up to 200 members, ten seconds to find one, and no retirements.
    #[must_use]
    pub fn new(advertise: SocketAddr, seeds: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            advertise,
            seeds: seeds.into_iter().map(Into::into).collect(),
            probe_every: Duration::from_secs(1),
            members_max: 200,
            first_after: Duration::from_secs(10),
            retire_after: None,
        }
    }
}

/// Another member of the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Member {
    /// The address that it advertises.
    pub address: SocketAddr,
    /// The id under which it writes.
    pub replica: ReplicaId,
}

/// A change of [`Members::list`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum MemberEvent {
    /// A member is up and linked, for the first time or again.
    Joined(Member),
    /// A member has called [`Members::leave`].
    Left(Member),
    /// A member has stopped answering, or another id answers at its address. It may come back.
    Lost(Member),
}

/// The events of a group since [`Members::subscribe`]. At most 1,024 of them wait.
#[derive(Debug)]
pub struct MemberEvents {
    events: Receiver<MemberEvent>,
    missed: u64,
}

impl MemberEvents {
    /// Waits for the next event. Returns `None` once the [`Members`] are dropped.
    pub async fn next(&mut self) -> Option<MemberEvent> {
        loop {
            match self.events.recv().await {
                Ok(event) => return Some(event),
                Err(RecvError::Lagged(count)) => self.missed += count,
                Err(RecvError::Closed) => return None,
            }
        }
    }

    /// The number of events that [`next`](Self::next) has skipped since the last call, because too many waited.
    pub fn missed(&mut self) -> u64 {
        std::mem::take(&mut self.missed)
    }
}

/// What the task of a group shows of it.
#[derive(Debug, Default)]
struct Published {
    up: Vec<SocketAddr>,
    members: Vec<Member>,
    has_ended: bool,
}

/// The membership of a node in its group. When this is dropped, the links to the members are closed, and the others
/// notice after a while. Call [`leave`](Self::leave) to tell them at once.
#[derive(Debug)]
#[must_use = "the node leaves the group when this is dropped"]
pub struct Members {
    published: Arc<Watch<Published>>,
    events: Sender<MemberEvent>,
    inputs: Inputs,
    _service: Service,
}

impl Members {
    /// The addresses of the other members that are reachable.
    #[must_use]
    pub fn up(&self) -> Vec<SocketAddr> {
        self.published.read(|published| published.up.clone())
    }

    /// The members that are [`up`](Self::up), with their replica ids. A new one is listed once it has been linked.
    #[must_use]
    pub fn list(&self) -> Vec<Member> {
        self.published.read(|published| published.members.clone())
    }

    /// Subscribes to changes of the [`list`](Self::list) from now on.
    #[must_use]
    pub fn subscribe(&self) -> MemberEvents {
        MemberEvents { events: self.events.subscribe(), missed: 0 }
    }

    /// Leaves the group and tells the other members. That takes at most a second.
    ///
    /// The others still expect this replica back. If its store goes with the process, call [`Node::leave_for_good`] first.
    pub async fn leave(self) {
        self.inputs.leave();
        self.published.when(|published| published.has_ended.then_some(())).await;
    }
}

/// Joins a group: connects to all members, and disconnects from those that are gone.
///
/// Edits travel over about four of these links, to the node's [neighbours](crate::sans_io::Replica::bound_links). The others carry
/// membership and calls.
///
/// The node must be listening at the advertised address, with the same security.
///
/// # Panics
/// If it is called outside a tokio runtime, or if the [advertised address](Membership::advertise) is unspecified.
#[track_caller]
pub fn join<S: Data>(node: &Node<S>, membership: Membership, security: Security) -> Members {
    let address = membership.advertise;
    assert!(
        !address.ip().to_canonical().is_unspecified(),
        "cannot advertise {address}: give `Membership::new` the address at which other members reach this node"
    );

    // By the wall clock, this run is mostly newer than any earlier one at the same address.
    let since = u64::try_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(u64::MAX / 2);
    Group::start(node.core.driver(), membership, security, since)
}

#[cfg(test)]
mod tests {
    use crdt_core::OrSet;
    use tokio::time::sleep;

    use super::*;
    use crate::persistence::MemoryStorage;
    use crate::primitives::{Config, ScopeId};

    /// It found out at its next timer, after up to a minute, and kept all of the node until then.
    #[tokio::test]
    async fn the_task_of_a_group_ends_with_its_node() {
        let config = Config::new(ScopeId::from_bytes([6; 16]));
        let node = Node::<OrSet<u64>>::open(MemoryStorage::new(), config).unwrap();
        let mut membership = Membership::new(([127, 0, 0, 1], 1).into(), Vec::<String>::new());
        membership.probe_every = Duration::from_hours(1);

        let members = join(&node, membership, Security::Plain);
        tokio::task::yield_now().await;
        let core = Arc::downgrade(&node.core.driver());
        node.close().await.unwrap();

        let start = std::time::Instant::now();
        while core.upgrade().is_some() {
            assert!(start.elapsed() < Duration::from_mins(1), "it is kept");
            sleep(Duration::from_millis(5)).await;
        }
        drop(members);
    }
}
