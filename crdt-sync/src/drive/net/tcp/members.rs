//! Membership by gossip: each peer starts with one known address, and connects to all members of the group.

mod directory;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::net::{TcpStream, lookup_host};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::{Instant, sleep, sleep_until};

use super::{Data, Node, Security, Service, Side, pause, serve};
use crate::drive::core::Driver;
use crate::drive::core::observer::Observer;
use crate::drive::core::watch::Watch;
use crate::drive::net::backoff::Backoff;
use crate::drive::net::swim::{BYTES_MAX, Change, Swim};
use crate::terms::{PeerId, Steady};
use crdt_core::ReplicaId;
use directory::Directory;

/// Notes that wait for the membership; it is a protocol for messages that are lost.
const NOTES_MAX: usize = 4_096;

/// How a node takes part in a group whose members find each other by gossip.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Membership {
    /// The address at which other members can reach this node's listener.
    pub advertise: SocketAddr,
    /// Members to contact first, as `host:port`, each as that member advertises it. One is enough. The node tries to
    /// contact them again whenever they are unreachable, so that a group that was split by a network failure reunites.
    pub seeds: Vec<String>,
    /// The interval at which the node probes a random member. A member that does not answer is suspected for about
    /// eight intervals, and then removed.
    pub probe_every: Duration,
    /// The number of members to remember, including former ones. The node connects to each member, so
    /// [`links_max`](crate::Limits::links_max) applies as well.
    pub members_max: usize,
}

impl Membership {
    /// The default membership: one probe each second, and up to 200 members.
    #[must_use]
    pub fn new(advertise: SocketAddr, seeds: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let seeds = seeds.into_iter().map(Into::into).collect();
        Self { advertise, seeds, probe_every: Duration::from_secs(1), members_max: 200 }
    }
}

/// What the membership of a node is told.
enum Note {
    /// A link that was dialled is up; who was dialled.
    Dialled(PeerId, SocketAddr),
    /// The other end has said who it is.
    Opened(PeerId),
    /// Bytes of the protocol.
    Heard(PeerId, Vec<u8>),
    /// A link is down.
    Closed(PeerId),
    /// The node is closed, or its store failed.
    Stopped,
}

/// Too much at once is left out: it is a protocol for messages that are lost.
impl Observer for Sender<Note> {
    fn link_opened(&mut self, peer: PeerId, _: Steady) {
        let _ = self.try_send(Note::Opened(peer));
    }

    fn link_down(&mut self, peer: PeerId, _: &dyn Fn(ReplicaId) -> bool) {
        let _ = self.try_send(Note::Closed(peer));
    }

    fn hear(&mut self, from: PeerId, bytes: &[u8], _: Steady) -> Option<bool> {
        // A frame may hold far more than a message of the membership, and many of them may wait.
        if bytes.len() <= BYTES_MAX {
            let _ = self.try_send(Note::Heard(from, bytes.to_vec()));
        }
        None
    }

    fn stopped(&mut self) {
        let _ = self.try_send(Note::Stopped);
    }
}

/// The membership of a node in its group. When this is dropped, the links to the members are closed, and the others
/// notice after a while. Call [`leave`](Self::leave) to tell them at once.
#[derive(Debug)]
#[must_use = "the node leaves the group when this is dropped"]
pub struct Members {
    up: Arc<Watch<Vec<SocketAddr>>>,
    leave: Option<Sender<()>>,
    _service: Service,
}

impl Members {
    /// The addresses of the other members that are reachable.
    #[must_use]
    pub fn up(&self) -> Vec<SocketAddr> {
        self.up.read(Clone::clone)
    }

    /// Waits until at least this many other members are reachable.
    pub async fn at_least(&self, count: usize) {
        self.up.when(|up| (up.len() >= count).then_some(())).await;
    }

    /// Leaves the group and tells the other members.
    pub async fn leave(mut self) {
        if let Some(leave) = self.leave.take() {
            let _ = leave.send(()).await;
            // It ends once the farewell is on its way.
            leave.closed().await;
            sleep(Duration::from_millis(20)).await;
        }
    }
}

/// Joins a group: connects to all members, and disconnects from those that are gone.
///
/// The node must be listening at the advertised address, with the same security.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn join<S: Data>(node: &Node<S>, membership: Membership, security: Security) -> Members {
    start(node.core.driver(), membership, security)
}

fn start(core: Arc<Driver>, membership: Membership, security: Security) -> Members {
    let (notes, heard) = channel(NOTES_MAX);
    core.dismiss::<Sender<Note>>();
    // The group finds out by itself that a node is closed.
    let _ = core.observe(notes.clone());
    let up = Arc::new(Watch::default());
    let (leave, left) = channel(1);
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let since = u64::try_from(since.as_millis()).unwrap_or(u64::MAX / 2);
    let now = core.now().steady;
    let swim = Swim::new(
        membership.advertise,
        since,
        membership.probe_every,
        membership.members_max.min(core.limits.links_max),
        crate::drive::core::random::random(),
        now,
    );
    let group = Group {
        dialler: Dialler { core, security, notes, directory: Arc::default() },
        swim,
        dialled: BTreeMap::new(),
        up: Arc::clone(&up),
        membership,
    };
    Members { up, leave: Some(leave), _service: Service::spawn(group.run(heard, left)) }
}

/// All that one node keeps of its group.
struct Group {
    dialler: Dialler,
    swim: Swim,
    /// Connections that are kept.
    dialled: BTreeMap<SocketAddr, Service>,
    up: Arc<Watch<Vec<SocketAddr>>>,
    membership: Membership,
}

impl Group {
    async fn run(mut self, mut notes: Receiver<Note>, mut left: Receiver<()>) {
        let seeds: Vec<Service> =
            self.membership.seeds.iter().map(|seed| self.dialler.keep_seed(seed, self.membership.advertise)).collect();
        loop {
            let due = self.swim.poll_timeout().unwrap_or(Steady(u64::MAX));
            let wait = due.0.saturating_sub(self.now().0).min(60_000);
            tokio::select! {
                note = notes.recv() => match note {
                    Some(note) => self.take(note),
                    None => break,
                },
                () = sleep_until(Instant::now() + Duration::from_millis(wait)) => self.swim.timeout(self.now()),
                _ = left.recv() => {
                    self.swim.leave(self.now());
                    self.send();
                    break;
                }
            }
            self.send();
            self.follow();
            if self.dialler.core.is_closed() {
                break;
            }
        }
        // The farewell is in the queues of the links; they end when those are dropped.
        drop(left);
        sleep(Duration::from_millis(10)).await;
        drop(seeds);
    }

    fn now(&self) -> Steady {
        self.dialler.core.now().steady
    }

    fn take(&mut self, note: Note) {
        match note {
            Note::Dialled(peer, addr) => self.dialler.directory(|directory| directory.reached(peer, addr)),
            Note::Opened(peer) => {
                // Whoever was dialled learns at once who it was.
                if let Some(addr) = self.dialler.directory(|directory| directory.behind(peer)) {
                    self.swim.announce(addr, self.now());
                }
            }
            Note::Heard(peer, bytes) => {
                if let Some(addr) = self.swim.hear(&bytes, self.now()) {
                    self.dialler.directory(|directory| directory.claimed(peer, addr));
                }
            }
            Note::Closed(peer) => self.dialler.directory(|directory| directory.closed(peer)),
            // Seen where the loop ends.
            Note::Stopped => {}
        }
        // That a link is down is lost where too many notes wait.
        let core = &self.dialler.core;
        self.dialler.directory(|directory| {
            if directory.len() > core.limits.links_max {
                directory.sweep(|peer| core.has_link(peer));
            }
        });
    }

    fn send(&mut self) {
        while let Some((to, bytes)) = self.swim.poll_send() {
            let link = self.dialler.directory(|directory| directory.link_to(to));
            if let Some(peer) = link {
                self.dialler.core.gossip(peer, bytes);
            }
        }
    }

    /// Links follow membership.
    fn follow(&mut self) {
        let mut changed = false;
        while let Some(change) = self.swim.poll_change() {
            changed = true;
            match change {
                Change::Up(addr) => {
                    // One side dials, and the other one if that comes to nothing.
                    let first = self.membership.advertise < addr;
                    let wait = if first { Duration::ZERO } else { 3 * self.membership.probe_every };
                    self.dialled.insert(addr, self.dialler.keep(addr, wait));
                }
                Change::Down(addr) => {
                    self.dialled.remove(&addr);
                }
            }
            #[cfg(feature = "tracing")]
            tracing::info!(?change, "membership changed");
        }
        if changed {
            let members = self.swim.up().iter().copied().collect();
            self.up.update(|up| *up = members);
        }
    }
}

/// What it takes to dial somebody.
struct Dialler {
    core: Arc<Driver>,
    security: Security,
    notes: Sender<Note>,
    directory: Arc<Mutex<Directory>>,
}

impl Clone for Dialler {
    fn clone(&self) -> Self {
        Self {
            core: Arc::clone(&self.core),
            security: self.security.clone(),
            notes: self.notes.clone(),
            directory: Arc::clone(&self.directory),
        }
    }
}

impl Dialler {
    /// Keeps a link to a member, unless that has one to here.
    fn keep(&self, addr: SocketAddr, wait: Duration) -> Service {
        let dialler = self.clone();
        Service::spawn(async move {
            sleep(wait).await;
            let mut backoff = Backoff::new();
            while !dialler.core.is_closed() {
                backoff.begin();
                let ended = dialler.dial(addr).await;
                pause(&dialler.core, backoff.ended(&ended)).await;
            }
        })
    }

    /// The same for a seed, whose address may change.
    fn keep_seed(&self, seed: &str, me: SocketAddr) -> Service {
        let (dialler, seed) = (self.clone(), seed.to_owned());
        Service::spawn(async move {
            let mut backoff = Backoff::new();
            while !dialler.core.is_closed() {
                backoff.begin();
                let found = lookup_host(&seed).await.ok().and_then(|mut found| found.next());
                let ended = match found.filter(|addr| *addr != me) {
                    Some(addr) => dialler.dial(addr).await,
                    None => Ok(()),
                };
                pause(&dialler.core, backoff.ended(&ended)).await;
            }
        })
    }

    fn directory<R>(&self, f: impl FnOnce(&mut Directory) -> R) -> R {
        f(&mut self.directory.lock().unwrap_or_else(PoisonError::into_inner))
    }

    async fn dial(&self, addr: SocketAddr) -> io::Result<()> {
        let link = self.directory(|directory| directory.link_to(addr));
        if link.is_some_and(|peer| self.core.has_link(peer)) {
            return Ok(());
        }
        let notes = self.notes.clone();
        let told = move |peer| {
            let _ = notes.try_send(Note::Dialled(peer, addr));
        };
        let ended = match TcpStream::connect(addr).await {
            Ok(stream) => serve(&self.core, stream, &self.security, Side::Client, told).await,
            Err(error) => Err(error),
        };
        crate::drive::net::trace_link(&addr, &ended);
        ended
    }
}

#[cfg(test)]
mod tests {
    use crdt_core::OrSet;

    use super::*;
    use crate::storage::MemoryStorage;
    use crate::terms::{Config, ScopeId};

    /// It found out at its next timer, after up to a minute, and kept all of the node until then.
    #[tokio::test]
    async fn the_task_of_a_group_ends_with_its_node() {
        let config = Config::new(ScopeId::from_bytes([6; 16]));
        let node = Node::<OrSet<u64>>::open(MemoryStorage::new(), config).unwrap();
        let mut membership = Membership::new(([127, 0, 0, 1], 1).into(), Vec::<String>::new());
        membership.probe_every = Duration::from_secs(3_600);
        let members = join(&node, membership, Security::Plain);
        tokio::task::yield_now().await;
        let core = Arc::downgrade(&node.core.driver());
        node.close().await.unwrap();
        let start = std::time::Instant::now();
        while core.upgrade().is_some() {
            assert!(start.elapsed() < Duration::from_secs(60), "it is kept");
            sleep(Duration::from_millis(5)).await;
        }
        drop(members);
    }
}
