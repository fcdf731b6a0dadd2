//! The task of a group. It resolves seeds, dials, and passes inputs and actions between the node and the table of members.
//!
//! The [`Table`] makes all decisions without I/O.
//!
//! At the start, a node searches for members, and does not count as caught up until that has ended.

#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::broadcast::{Sender, channel};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::table::{Action, Input, SEEDS_EVERY, Table, Target};
use super::{EVENTS_MAX, MemberEvent, Members, Membership, Published};
use crate::drive::core::Driver;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::Observer;
use crate::drive::core::random::random;
use crate::drive::core::refusal::{Refusal, refusal_of_stream};
use crate::drive::core::watch::Watch;
use crate::drive::net::swim::BYTES_MAX;
use crate::drive::net::tcp::{Security, Service, Side, serve};
use crate::primitives::{PeerId, Steady};

/// Above this many waiting inputs, those that peers can repeat at will are dropped. The protocol expects losses.
const INPUTS_MAX: usize = 4_096;

/// A dead address often answers nothing, and the system would wait for minutes.
const CONNECT_WITHIN: Duration = Duration::from_secs(5);

/// The inputs that wait for the task.
#[derive(Clone, Debug, Default)]
pub(super) struct Inputs(Arc<Watch<Vec<Input>>>);

impl Inputs {
    /// Asks the task to say farewell to the group and to end.
    pub(super) fn leave(&self) {
        self.push(Input::Leave);
    }

    /// Queues an input that must not be lost.
    fn push(&self, input: Input) {
        self.0.update(|waiting| waiting.push(input));
    }

    /// Queues an input that a peer can repeat at will, or drops it if too many wait.
    fn offer(&self, input: Input) {
        self.0.update(|waiting| waiting.extend((waiting.len() < INPUTS_MAX).then_some(input)));
    }

    /// Waits for at least one input, and takes all.
    async fn take(&self) -> Vec<Input> {
        self.0.when(|waiting| (!waiting.is_empty()).then(|| std::mem::take(waiting))).await
    }
}

/// Observes the node, and fills the queue of inputs for as long as the task lives.
struct Listener(std::sync::Weak<Watch<Vec<Input>>>);

impl Listener {
    /// Returns the queue of inputs, unless the task has ended.
    fn queue(&self) -> Option<Inputs> {
        self.0.upgrade().map(Inputs)
    }
}

impl Observer for Listener {
    fn link_opened(&mut self, link: PeerId, replica: ReplicaId, _: Steady) {
        self.queue().inspect(|queue| queue.offer(Input::Opened(link, replica)));
    }

    fn link_down(&mut self, link: PeerId, _: &dyn Fn(ReplicaId) -> bool) {
        self.queue().inspect(|queue| queue.push(Input::Closed(link)));
    }

    fn hear(&mut self, from: PeerId, bytes: &[u8], _: Steady) -> Option<bool> {
        // A frame may hold far more than a message of the membership, and many of them may wait.
        if bytes.len() <= BYTES_MAX
            && let Some(queue) = self.queue()
        {
            queue.offer(Input::Heard(from, bytes.to_vec()));
        }
        None
    }

    /// This only wakes the task, which then ends.
    fn stopped(&mut self) {
        self.queue().inspect(Inputs::leave);
    }
}

pub(super) struct Group {
    core: Arc<Driver>,
    security: Security,
    table: Table,
    queue: Inputs,
    /// One task for each seed, and one for each dialled link.
    tasks: JoinSet<()>,
    published: Arc<Watch<Published>>,
    events: Sender<MemberEvent>,
    probe_every: Duration,
}

impl Group {
    /// Joins a group: it observes the node's links, builds the table, starts to resolve the seeds, and spawns the task.
    /// `since` is the wall clock in milliseconds. Returns the application's handle.
    pub(super) fn start(core: Arc<Driver>, mut membership: Membership, security: Security, since: u64) -> Members {
        let queue = Inputs::default();
        // A node has only one observer of each type, so remove that of an earlier group.
        core.dismiss::<Listener>();
        // The task finds out by itself that a node is closed.
        let _ = core.observe(Listener(Arc::downgrade(&queue.0)));
        core.with_replica(|replica, now| {
            // All members link to each other, so push edits only to a few neighbours, which forward them.
            replica.bound_links();
            replica.set_searching(true, now);
        });

        // A full group needs one more link to tell a newcomer so.
        membership.members_max = membership.members_max.min(core.limits.links_max.saturating_sub(1).max(1));

        let now = core.now().steady;
        let mut table = Table::new(&membership, since, random(), now);

        // Tell the table of the links that are open already, and whether the store had edits when it was opened.
        for (link, replica) in core.ends() {
            table.handle(Input::Opened(link, replica), now);
        }
        if core.read(|replica| replica.had_data()) {
            table.handle(Input::HasData, now);
        }
        let mut tasks = JoinSet::new();
        for (index, seed) in membership.seeds.into_iter().enumerate() {
            tasks.spawn(resolve(index, seed, membership.probe_every.saturating_mul(SEEDS_EVERY), queue.clone()));
        }

        let published = Arc::default();
        let events = channel(EVENTS_MAX).0;
        let mut group = Self {
            core,
            security,
            table,
            queue: queue.clone(),
            tasks,
            published: Arc::clone(&published),
            events: events.clone(),
            probe_every: membership.probe_every,
        };
        let due = group.act();
        Members { published, events, inputs: queue, _service: Service::spawn(group.run(due)) }
    }

    /// Feeds the table with inputs and carries out its actions, until the node has left the group or is closed. `due`
    /// is the table's next deadline.
    async fn run(mut self, mut due: Option<Steady>) {
        while let Some(at) = due
            && !self.core.is_closed()
        {
            let inputs = timeout(at - self.core.now().steady, self.queue.take()).await.unwrap_or_default();
            if self.core.is_closed() {
                return;
            }
            let now = self.core.now().steady;
            for input in inputs {
                self.table.handle(input, now);
            }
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
                Action::Dial(target) => {
                    self.tasks.spawn(dial(Arc::clone(&self.core), self.security.clone(), target, self.queue.clone()));
                }
                Action::Send(link, bytes) => self.core.gossip(link, bytes),
                Action::Close(link) => self.core.link_down(link),
                Action::Check(link) => self.core.with_replica(|replica, now| replica.probe(link, now)),
                Action::Report(event) => {
                    #[cfg(feature = "tracing")]
                    tracing::info!(?event, "membership changed");
                    self.notify_replica(event);
                    let _ = self.events.send(event);
                }
                #[cfg_attr(not(feature = "tracing"), allow(unused_variables))]
                Action::ReportStranger(address) => {
                    #[cfg(feature = "tracing")]
                    tracing::warn!(%address, "an unknown replica has a lost member's address: give it seeds if it is to join");
                }
                // No member was found, so there is nobody to catch up with.
                Action::EndSearch { is_first: true } => self.core.with_replica(|replica, now| replica.note_first(now)),
                Action::EndSearch { .. } => self.core.with_replica(|replica, now| replica.set_searching(false, now)),
                Action::ReadRoster => {
                    let now = self.core.now();
                    let roster = self.core.read(|replica| replica.replicas(now));
                    self.table.review_roster(&roster, now.steady);
                }
                // A voter can't be retired. After any other refusal, the next round tries again. The flag matters only
                // for edits that run a closure of the application.
                Action::Retire(id) => _ = self.core.edit(&Cell::new(false), |replica, now| replica.retire(id, now)),
            }
        }
        due
    }

    /// Publishes the table's members and its refusal for the application. It wakes those who wait only if they have
    /// changed.
    fn publish(&self) {
        let has_edits = self.core.read(|replica| !replica.received().is_empty());
        self.core.set_group_refusal(self.table.refusal(has_edits));

        let up = self.table.up();
        let members = self.table.members();
        if self.published.read(|published| (&published.up, &published.members) != (&up, &members)) {
            self.published.update(|published| (published.up, published.members) = (up, members));
        }
    }

    /// Reports to the replica that a member has joined, left or was lost. While there are members, it also says how
    /// often to expect their gossip.
    fn notify_replica(&self, event: MemberEvent) {
        let has_members = self.published.read(|published| !published.members.is_empty());
        self.core.with_replica(|replica, _| {
            // The replica counts the lost members, which have stopped answering without a farewell. If those are the
            // majority, it reports that it is behind. A member that has left does not count.
            match event {
                MemberEvent::Joined(member) => replica.note_joined(member.replica),
                MemberEvent::Left(member) => replica.set_lost(member.replica, false),
                MemberEvent::Lost(member) => replica.set_lost(member.replica, true),
            }
            replica.expect_gossip(has_members.then_some(self.probe_every));
        });
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for link in self.table.links() {
            self.core.post(move |core| core.link_down(link));
        }
        self.core.post(|core| {
            core.set_group_refusal(None);
            core.with_replica(|replica, now| {
                replica.expect_gossip(None);
                replica.set_searching(false, now);
            });
        });
        self.published.update(|published| *published = Published { has_ended: true, ..Published::default() });
    }
}

/// Looks up the addresses of the seed with this index again and again, and queues them for the table. A failed lookup
/// counts as none.
async fn resolve(index: usize, seed: String, every: Duration, queue: Inputs) {
    loop {
        let found = lookup_host(&seed).await.map(Vec::from_iter);
        #[cfg(feature = "tracing")]
        if let Err(error) = &found {
            tracing::debug!(seed, %error, "seed not resolved");
        }
        queue.push(Input::Resolved(index, found.unwrap_or_default()));
        sleep(every).await;
    }
}

/// Connects to an address, and runs the link until it ends. Reports the link to the table, and at its end whether it was
/// refused.
async fn dial(core: Arc<Driver>, security: Security, Target { addr, is_seed }: Target, queue: Inputs) {
    let on_link = queue.clone();
    let up = move |replica: &mut AnyReplica, link| {
        // The address of a member that has died may belong to another deployment by now.
        if !is_seed {
            replica.refuse_strangers(link);
        }
        on_link.push(Input::Dialled(link, addr));
    };
    let link = async {
        let stream = timeout(CONNECT_WITHIN, TcpStream::connect(addr)).await.map_err(io::Error::from)??;
        serve(&core, stream, &security, Side::Client, up).await
    };
    let ended = link.await;
    crate::drive::net::trace_link(&addr, &ended);
    if Refusal::behind(&ended) == Some(Refusal::Stranger) {
        queue.push(Input::Stranger(addr));
    }
    queue.push(Input::DialEnded(addr, refusal_of_stream(&ended)));
}
