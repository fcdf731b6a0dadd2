//! The task of a group. It resolves seeds, dials, and passes inputs and actions between the node and the table of members.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use crdt_core::ReplicaId;
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::broadcast::{Sender, channel};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::table::{Action, Input, SEEDS_EVERY, Table};
use super::{EVENTS_MAX, MemberEvent, Members, Membership, Published};
use crate::drive::core::Driver;
use crate::drive::core::observer::Observer;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::drive::net::backoff::Backoff;
use crate::drive::net::swim::BYTES_MAX;
use crate::drive::net::tcp::{Security, Service, Side, serve};
use crate::types::{PeerId, Steady};

/// Above this many waiting inputs, those that peers can repeat at will are dropped. The protocol expects losses.
const NOTES_MAX: usize = 4_096;

/// A dead address often answers nothing, and the system would wait for minutes.
const CONNECT_WITHIN: Duration = Duration::from_secs(5);

/// The inputs that wait for the task.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes(Arc<Watch<Vec<Input>>>);

impl Notes {
    pub(super) fn leave(&self) {
        self.push(Input::Leave);
    }

    fn push(&self, input: Input) {
        self.0.update(|waiting| waiting.push(input));
    }

    fn offer(&self, input: Input) {
        self.0.update(|waiting| waiting.extend((waiting.len() < NOTES_MAX).then_some(input)));
    }

    async fn take(&self) -> Vec<Input> {
        self.0.when(|waiting| (!waiting.is_empty()).then(|| std::mem::take(waiting))).await
    }
}

/// Fills the notes for as long as the task lives.
struct Listener(std::sync::Weak<Watch<Vec<Input>>>);

impl Listener {
    fn notes(&self) -> Option<Notes> {
        self.0.upgrade().map(Notes)
    }
}

impl Observer for Listener {
    fn link_opened(&mut self, link: PeerId, replica: ReplicaId, _: Steady) {
        self.notes().inspect(|notes| notes.offer(Input::Opened(link, replica)));
    }

    fn link_down(&mut self, link: PeerId, _: &dyn Fn(ReplicaId) -> bool) {
        self.notes().inspect(|notes| notes.push(Input::Closed(link)));
    }

    fn hear(&mut self, from: PeerId, bytes: &[u8], _: Steady) -> Option<bool> {
        // A frame may hold far more than a message of the membership, and many of them may wait.
        let notes = self.notes().filter(|_| bytes.len() <= BYTES_MAX)?;
        notes.offer(Input::Heard(from, bytes.to_vec()));
        None
    }

    /// This only wakes the task, which then ends.
    fn stopped(&mut self) {
        self.notes().inspect(Notes::leave);
    }
}

pub(super) struct Group {
    core: Arc<Driver>,
    security: Security,
    table: Table,
    notes: Notes,
    /// One task for each seed, and one for each dialled link.
    tasks: JoinSet<()>,
    published: Arc<Watch<Published>>,
    events: Sender<MemberEvent>,
    probe_every: Duration,
    retire_after: Option<Duration>,
}

impl Group {
    pub(super) fn start(core: Arc<Driver>, mut membership: Membership, security: Security) -> Members {
        let notes = Notes::default();
        core.dismiss::<Listener>();
        // The task finds out by itself that a node is closed.
        let _ = core.observe(Listener(Arc::downgrade(&notes.0)));
        core.with_replica(|replica, now| {
            replica.bound_links();
            replica.set_searching(true, now);
        });

        membership.members_max = membership.members_max.min(core.limits.links_max);
        let since = u64::try_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(u64::MAX / 2);
        let now = core.now().steady;
        let mut table = Table::new(&membership, since, random(), now);
        core.ends().into_iter().for_each(|(link, replica)| table.handle(Input::Opened(link, replica), now));
        if core.read(|replica| replica.had_data()) {
            table.handle(Input::HasData, now);
        }
        let mut tasks = JoinSet::new();
        for (index, seed) in membership.seeds.into_iter().enumerate() {
            tasks.spawn(resolve(index, seed, membership.probe_every.saturating_mul(SEEDS_EVERY), notes.clone()));
        }

        let published = Arc::default();
        let events = channel(EVENTS_MAX).0;
        let mut group = Self {
            core,
            security,
            table,
            notes: notes.clone(),
            tasks,
            published: Arc::clone(&published),
            events: events.clone(),
            probe_every: membership.probe_every,
            retire_after: membership.retire_after,
        };
        let due = group.act();
        Members { published, events, notes, _service: Service::spawn(group.run(due)) }
    }

    async fn run(mut self, mut due: Option<Steady>) {
        while let Some(at) = due.filter(|_| !self.core.is_closed()) {
            let inputs = timeout(at - self.core.now().steady, self.notes.take()).await.unwrap_or_default();
            if self.core.is_closed() {
                return;
            }
            let now = self.core.now().steady;
            inputs.into_iter().for_each(|input| self.table.handle(input, now));
            while self.tasks.try_join_next().is_some() {}
            due = self.act();
        }
    }

    /// Carries out what the table wants. Returns when it has to be asked again, or `None` if the node has left.
    fn act(&mut self) -> Option<Steady> {
        let now = self.core.now().steady;
        let due = self.table.review(now);
        // A subscriber that gets an event finds it in the list.
        if self.table.take_has_news() {
            self.publish();
        }

        while let Some(action) = self.table.poll_action() {
            match action {
                Action::Dial(addr) => {
                    self.tasks.spawn(dial(Arc::clone(&self.core), self.security.clone(), addr, self.notes.clone()));
                }
                Action::Send(link, bytes) => self.core.gossip(link, bytes),
                Action::Close(link) => self.core.link_down(link),
                Action::Check(link) => self.core.with_replica(|replica, now| replica.probe(link, now)),
                Action::Report(event) => {
                    #[cfg(feature = "tracing")]
                    tracing::info!(?event, "membership changed");
                    self.tell_replica(event);
                    let _ = self.events.send(event);
                }
                Action::EndSearch { is_first: true } => self.core.with_replica(|replica, now| replica.note_first(now)),
                Action::EndSearch { .. } => self.core.with_replica(|replica, now| replica.set_searching(false, now)),
                Action::RetireSilent { delay } => self.retire_silent(delay),
            }
        }
        due
    }

    fn publish(&self) {
        let up = self.table.up();
        let members = self.table.members();
        if self.published.read(|published| (&published.up, &published.members) != (&up, &members)) {
            self.published.update(|published| (published.up, published.members) = (up, members));
        }
    }

    fn tell_replica(&self, event: MemberEvent) {
        let has_members = self.published.read(|published| !published.members.is_empty());
        self.core.with_replica(|replica, _| {
            match event {
                MemberEvent::Joined(member) => replica.note_joined(member.replica),
                MemberEvent::Left(member) => replica.set_lost(member.replica, false),
                MemberEvent::Lost(member) => replica.set_lost(member.replica, true),
            }
            replica.expect_gossip(has_members.then_some(self.probe_every));
        });
    }

    fn retire_silent(&self, delay: Duration) {
        let Some(after) = self.retire_after.map(|after| after.saturating_add(delay)) else { return };
        let members = self.table.members();
        let now = self.core.now();
        for other in self.core.read(|replica| replica.replicas(now)) {
            let is_member = members.iter().any(|member| member.replica == other.id);
            if !is_member && !other.is_linked && other.silent_for > after {
                // It is refused for a voter. After any other refusal, the next round tries again.
                let _ = self.core.edit(&Cell::new(false), |replica, now| replica.retire(other.id, now));
            }
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for link in self.table.links() {
            self.core.post(move |core| core.link_down(link));
        }
        self.core.post(|core| {
            core.with_replica(|replica, now| {
                replica.expect_gossip(None);
                replica.set_searching(false, now);
            });
        });
        self.published.update(|published| *published = Published { has_ended: true, ..Published::default() });
    }
}

async fn resolve(index: usize, seed: String, every: Duration, notes: Notes) {
    loop {
        let found = lookup_host(&seed).await.map(Vec::from_iter);
        #[cfg(feature = "tracing")]
        if let Err(error) = &found {
            tracing::debug!(seed, %error, "seed not resolved");
        }
        notes.push(Input::Resolved(index, found.unwrap_or_default()));
        sleep(every).await;
    }
}

/// Connects, and runs the link until it ends.
async fn dial(core: Arc<Driver>, security: Security, addr: SocketAddr, notes: Notes) {
    let told = notes.clone();
    let link = async {
        let stream = timeout(CONNECT_WITHIN, TcpStream::connect(addr)).await.map_err(io::Error::from)??;
        serve(&core, stream, &security, Side::Client, move |link| told.push(Input::Dialled(link, addr))).await
    };
    let ended = link.await;
    crate::drive::net::trace_link(&addr, &ended);
    notes.push(Input::DialEnded(addr, Backoff::new().ended(&ended)));
}
