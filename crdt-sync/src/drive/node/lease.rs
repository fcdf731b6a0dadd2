//! Leases: for a time one node is the only one to do something.
//!
//! ```text
//!   lease ──► commit: nobody has it, or whoever had it was silent for too long ──► Lease { fence }
//!                                                                                    │  renews itself: a commit each third of the time
//!   another node ◄── commit: nobody has it ◄── dropped, or not renewed in time ◄─────┘
//! ```
//! No wall clock decides. A holder counts its time from before the commit that gave it the lease. Who waits counts from when it
//! saw that commit, which was later, and a tenth longer.
//!
//! A holder is *silent* while its entry in the data stays the same, as each renewal changes it. The *term* is the
//! holder's own view of how long it still has the lease.

mod term;

use std::fmt;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use crdt_core::types::RedCursor;
use crdt_core::values::Element;
use crdt_core::{MvRegister, OrMap, ReplicaId, Value};

pub(crate) use self::term::Seen;
use self::term::{Moment, Term};
use super::Node;
use super::commit::{CommitError, Rank, commit, commit_seeing};
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::any::{AnyEditor, AnyReplica};
use crate::drive::core::later::Later;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::model::{Erased, with_editor};
use crate::primitives::{NodeError, Outcome, Steady};

/// Leases by their names, each with its holder. Declare a field of this type in a [`Red`](crdt_core::types::Red) for
/// [`Node::lease`].
pub type Leases = OrMap<String, MvRegister<Holder>>;

/// Who holds a lease, as the data shows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Holder {
    replica: ReplicaId,
    /// A random number for this one acquisition, as one replica may have the lease several times.
    key: u64,
    /// The number of renewals. It makes each of them a visible change.
    renewed: u64,
    lasts_ms: u32,
}

impl Holder {
    /// The replica id of the node that has the lease. It may have been silent for so long that the lease has lapsed.
    #[must_use]
    pub fn replica(&self) -> ReplicaId {
        self.replica
    }

    fn lasts(&self) -> Duration {
        Duration::from_millis(self.lasts_ms.into())
    }
}

/// Encoded as a list.
impl Element for Holder {
    fn to_value(&self) -> Value {
        (self.replica, self.key, self.renewed, self.lasts_ms).to_value()
    }

    fn from_value(value: Value) -> Option<Self> {
        let (replica, key, renewed, lasts_ms) = Element::from_value(value)?;
        Some(Self { replica, key, renewed, lasts_ms })
    }
}

/// Why a node did not get a lease, or did not give it back.
#[derive(Debug)]
#[non_exhaustive]
pub enum LeaseError {
    /// Another node holds the lease, or held it until the call timed out.
    Held {
        /// The replica id of that node.
        by: ReplicaId,
    },
    /// Too few voters could be reached in time, or the [sequencer](crate::drive::sequencer) could not be used.
    NoMajority,
    /// Too many other commits were competing or pending at the same time.
    Busy,
    /// The holder of the lease is not decided yet. If this node gets the lease later, the lease expires unused.
    Unknown,
    /// The node refuses to commit, was closed, or its store has failed.
    Node(NodeError),
}

impl fmt::Display for LeaseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Held { by } => write!(f, "replica {by} has the lease"),
            Self::NoMajority => write!(f, "most voters or the sequencer could not be reached, so nobody got the lease"),
            Self::Busy => write!(f, "too many concurrent commits"),
            Self::Unknown => write!(f, "it is not decided yet who has the lease"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for LeaseError {}

impl LeaseError {
    /// Converts the error of a lease's commit. Returns `None` if the closure has refused, which means that somebody
    /// else has the lease.
    fn of(error: CommitError<()>) -> Option<Self> {
        match error {
            CommitError::Refused(()) => None,
            CommitError::NoMajority => Some(Self::NoMajority),
            CommitError::Unknown { .. } => Some(Self::Unknown),
            CommitError::OverQuota(_) => Some(Self::Node(NodeError::Refused(crate::primitives::EditError::TooLarge))),
            CommitError::Node(error) => Some(Self::Node(error)),
            CommitError::Contended { .. } | CommitError::Busy | CommitError::NotYet => Some(Self::Busy),
        }
    }
}

/// A lease that this node has; see [`Node::lease`]. It renews itself until it is dropped.
///
/// Dropping it releases the lease soon afterwards, if the node stays open long enough. Use
/// [`give_back`](Self::give_back) to wait for the release.
pub struct Lease {
    fence: u64,
    term: Arc<Watch<Term>>,
    give_back: Box<dyn Fn(Duration) -> Later<'static, Result<(), LeaseError>> + Send + Sync>,
}

impl Lease {
    /// A number that is greater than the fences of all earlier holders. Send it along with whatever you write to another
    /// system, and have that system refuse numbers below the greatest one that it has seen.
    #[must_use]
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// Whether the lease is still this node's. Once it is not, it never is again: take a new one.
    #[must_use]
    pub fn is_held(&self) -> bool {
        // Looked at, and not updated: that would wake who renews it.
        self.term.wait(None, |term| Some(term.is_on(Moment::now()))) == Some(true)
    }

    /// Gives the lease back and waits until it is free. Do this before you close the node or end the process. Otherwise
    /// the next holder has to wait until this lease expires.
    ///
    /// # Errors
    /// If the release is not confirmed before `within` has passed. This node no longer holds the lease, and the lease
    /// expires later.
    pub fn give_back(self, within: Duration) -> Later<'static, Result<(), LeaseError>> {
        self.term.update(Term::end);
        (self.give_back)(within)
    }
}

impl fmt::Debug for Lease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lease").field("fence", &self.fence).finish_non_exhaustive()
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.term.update(Term::end);
    }
}

impl<S: Data> Node<S> {
    /// Acquires a [`Lease`], which makes this node the only one that does a job, such as sending mail or acting as
    /// leader. This lasts as long as the node holds the lease. The closure selects the field with the [`Leases`], and
    /// `name` selects one lease in it. If another node holds that lease, this node waits for at most `within`.
    ///
    /// The lease renews itself. If the node dies or is cut off from most [voters](crate::Config::voters), a node that
    /// wants the lease gets it when the holder has been silent for 1.1 times `lasts`. The waiting node measures that
    /// time from its first call, so it can retry with a short `within`. [`Lease::give_back`] frees the lease at once.
    ///
    /// **What the time promises.** At most one node at a time finds that it holds the lease ([`Lease::is_held`]), as
    /// long as the steady clocks of two computers differ in speed by less than a tenth. Wall clocks may be wrong:
    /// setting one forward can only end a lease early. But many steady clocks stop while their computer sleeps, and
    /// then only the wall clock detects the expiry. A virtual machine that was paused may have both clocks behind:
    /// until they are put right, `is_held` can say true there although another node has the lease.
    ///
    /// **What only the fence promises.** A process can pause at any moment, and then act on an outdated check. So check
    /// `is_held` before each step, and let other systems check the [fence](Lease::fence). Once such a system has heard
    /// from the next holder, it refuses late requests from the paused process.
    ///
    /// **Cost.** A commit to take it, one for each third of `lasts`, and one to give it back; a thread while it is held. `lasts`
    /// should be many times longer than a commit takes. A waiting caller checks the lease whenever the data changes.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::types::Red;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::{LeaseError, Leases, Node};
    /// use crdt_sync::{Config, MemoryStorage, ScopeId, Voters};
    ///
    /// crdt_core::fields! { struct Office { letters: OrSet<String>, jobs: Red<Leases> } }
    ///
    /// let mut config = Config::new(ScopeId::named("office"));
    /// # let servers = [1, 2, 3].map(crdt_core::ReplicaId::from_u128);
    /// config.voters = Some(Voters::new(servers)?);             // their ids, the same at all replicas
    /// let node = Node::<Office>::open(MemoryStorage::new(), config)?;
    ///
    /// let (lasts, within) = (Duration::from_secs(10), Duration::from_millis(50));
    /// match node.lease(|office| office.jobs(), "post", lasts, within).wait() {
    ///     Ok(lease) => while lease.is_held() {
    ///         println!("send the next letter, with number {}", lease.fence());
    ///     },
    ///     Err(LeaseError::Held { by }) => println!("{by} does it"),
    ///     Err(error) => println!("{error}"),
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// As [`edit`](Self::edit).
    pub fn lease<F>(
        &self,
        leases: F,
        name: impl Into<String>,
        lasts: Duration,
        within: Duration,
    ) -> Later<'static, Result<Lease, LeaseError>>
    where
        F: for<'a, 'c> Fn(&'a mut S::Cursor<'c>) -> RedCursor<'a, Leases> + Send + Sync + 'static,
    {
        let core = Arc::clone(&self.core);
        let by = self.core.now().steady + within;
        let name = name.into();
        let lasts_ms = u32::try_from(lasts.as_millis()).unwrap_or(u32::MAX);
        Later::new(async move { take::<S, F>(&core, Place { leases, name }, lasts_ms, by).await })
    }
}

/// Where a lease stands in the data.
struct Place<F> {
    leases: F,
    name: String,
}

impl<F> Place<F> {
    /// Who has it, as the cursor of an edit shows.
    fn holder<S: Data>(&self, cursor: &mut S::Cursor<'_>) -> Option<Holder>
    where
        F: for<'a, 'c> Fn(&'a mut S::Cursor<'c>) -> RedCursor<'a, Leases>,
    {
        let leases = (self.leases)(cursor);
        leases.get(&self.name).and_then(|holder| holder.values().first().map(|holder| (*holder).clone()))
    }

    /// Reads the holder from the local state, and returns it with the time of that read. The time is taken under the
    /// node's lock: the wait for that lock may be long, and the holder may renew meanwhile.
    fn look<S: Data>(&self, core: &Shared) -> Result<(Option<Holder>, Steady), LeaseError>
    where
        F: for<'a, 'c> Fn(&'a mut S::Cursor<'c>) -> RedCursor<'a, Leases>,
    {
        // Only the cursor of an edit leads to the leases. So run an edit that returns the holder as its error, and
        // thereby changes nothing.
        let look = |cursor: &mut S::Cursor<'_>| Err::<!, _>(self.holder::<S>(cursor));
        let mut now = Steady::default();
        let looked = with_editor::<S, Erased, _, _, _, _>(look, |editor| {
            core.try_out(editor).map(|at| now = at).map(|()| None::<()>)
        });
        let Err(holder) = looked.map_err(LeaseError::Node)?;
        Ok((holder, now))
    }
}

impl Shared {
    /// Runs an editor whose closure only reads, and then fails. Returns the time at which it ran.
    fn try_out(&self, editor: &mut AnyEditor<'_>) -> Result<Steady, NodeError> {
        self.ask(|replica, _, now| replica.apply_edit(editor, now).map(|_| now.steady))?.map_err(NodeError::Refused)
    }
}

/// Acquires a lease by the deadline `by`. It waits until the lease is free or its holder has been silent for too long,
/// claims it by a commit, and starts the thread that renews it. If another node was faster, it starts over.
async fn take<S: Data, F>(core: &Arc<Shared>, place: Place<F>, lasts_ms: u32, by: Steady) -> Result<Lease, LeaseError>
where
    F: for<'a, 'c> Fn(&'a mut S::Cursor<'c>) -> RedCursor<'a, Leases> + Send + Sync + 'static,
{
    let key = u64::from_le_bytes(random());
    loop {
        // Read the count of changes before the look, so that the wait below misses no change. `silent` is the present
        // holder, if there is one. The claim is reached only once that holder has been silent for long enough.
        let changes = core.changes.read(|count| *count);
        let (silent, now) = place.look::<S>(core)?;
        if let Some(holder) = &silent {
            // Count from when this node first saw the entry. The extra tenth allows for clocks of different speeds.
            let since = core.holders.update(|seen| seen.since(holder, now));
            let lapses = since + holder.lasts() * 11 / 10;
            if now < lapses {
                if by <= now {
                    return Err(LeaseError::Held { by: holder.replica });
                }
                wait(core, changes, lapses.min(by)).await?;
                continue;
            }
        }

        // The claim holds only if nobody has taken or renewed the lease since the look above. `asked` is the time of
        // its last run, from which the term counts.
        let mut asked = Moment::now();
        let replica = core.read(AnyReplica::id);
        let claim = |cursor: &mut S::Cursor<'_>| {
            asked = Moment::now();
            let holder = place.holder::<S>(cursor);
            if holder.is_some() && holder != silent {
                return Err(());
            }
            let mine = Holder { replica, key, renewed: 0, lasts_ms };
            (place.leases)(cursor).entry(place.name.as_str()).write(mine);
            Ok(())
        };

        // The fence is the commit's position among all commits. Each group of voters has counters of its own, so the
        // fence is the commit's last counter plus `before`, the count of all earlier groups.
        let mut before = 0;
        let mut drafted = |replica: &AnyReplica| before = replica.dots_of_earlier_groups();
        match commit_seeing::<S, _, _>(core, by, Rank::Usual, claim, &mut drafted).await {
            Ok(((), own)) => {
                let lasts = Duration::from_millis(lasts_ms.into());
                let term = Arc::new(Watch::new(Term::new(asked, lasts)));
                let renewer = Renewer::<S, F> {
                    core: Arc::downgrade(core),
                    place,
                    key,
                    term: Arc::clone(&term),
                    data: PhantomData,
                };

                let renewer = Arc::new(renewer);
                let fence = before.saturating_add(own.map_or(0, |own| own.last));
                let thread = thread::Builder::new().name("crdt-sync lease".to_owned());
                let for_thread = Arc::clone(&renewer);
                thread
                    .spawn(move || for_thread.renew_until_over())
                    .map_err(|error| LeaseError::Node(NodeError::Store(error.into())))?;

                let give_back = Box::new(move |within| {
                    let renewer = Arc::clone(&renewer);
                    Later::new(async move { renewer.give_back(within).await })
                });
                return Ok(Lease { fence, term, give_back });
            }

            // A refused claim means that somebody else was faster, so the loop starts over.
            Err(error) => LeaseError::of(error).map_or(Ok(()), Err)?,
        }
    }
}

/// Waits until the node's count of changes differs from `changes`, or at most until the time `until`.
async fn wait(core: &Shared, changes: u64, until: Steady) -> Result<(), LeaseError> {
    let time = core.alarm(until).map_err(LeaseError::Node)?;
    poll_fn(|context| match time.poll(context, Option::take) {
        Poll::Ready(Outcome::Closed) => Poll::Ready(Err(LeaseError::Node(core.end()))),
        Poll::Ready(Outcome::Busy) => Poll::Ready(Err(LeaseError::Busy)),
        Poll::Ready(_) => Poll::Ready(Ok(())),
        Poll::Pending => core.changes.poll(context, |count| (*count != changes).then_some(Ok(()))),
    })
    .await
}

/// Renews a lease, and gives it back.
struct Renewer<S: Data, F> {
    /// The node may be closed meanwhile.
    core: Weak<Shared>,
    place: Place<F>,
    key: u64,
    term: Arc<Watch<Term>>,
    data: PhantomData<fn() -> S>,
}

impl<S: Data, F> Renewer<S, F>
where
    F: for<'a, 'c> Fn(&'a mut S::Cursor<'c>) -> RedCursor<'a, Leases> + Send + Sync + 'static,
{
    /// Renews the lease after each third of its time, and sooner after a failure. Gives it back when it is dropped or
    /// has run out.
    fn renew_until_over(&self) {
        let mut pause = self.third();
        let is_over = |term: &mut Term| (!term.is_on(Moment::now())).then_some(());

        // The wait gives `None` if the pause has passed while the lease is still held. The renewed term counts from
        // `asked`, the last run of the commit's closure, which is before any other node can see the renewal.
        while self.term.wait(Some(Instant::now() + pause), is_over).is_none() {
            let mut asked = Moment::now();
            let renewed = self.commit(self.third(), |holder, leases| {
                asked = Moment::now();
                let renewed = Holder { renewed: holder.renewed + 1, ..holder };
                leases.entry(self.place.name.as_str()).write(renewed);
            });
            pause = match Later::new(renewed).wait() {
                Ok(()) => {
                    self.term.update(|term| term.renew(asked));
                    self.third()
                }
                Err(error) if is_final(&error) => return self.term.update(Term::end),
                Err(_) => self.third() / 4,
            };
        }
        let _ = Later::new(self.give_back(self.third())).wait();
    }

    fn third(&self) -> Duration {
        self.term.read(Term::third)
    }

    async fn give_back(&self, within: Duration) -> Result<(), LeaseError> {
        let given = self.commit(within, |_, leases| _ = leases.remove(&self.place.name)).await;
        // Without a reason it is somebody else's already.
        given.or_else(|error| LeaseError::of(error).map_or(Ok(()), Err))
    }

    /// Commits a change of the lease, ahead of ordinary commits. It is refused if the lease is no longer this one.
    async fn commit(
        &self,
        within: Duration,
        mut change: impl FnMut(Holder, &mut RedCursor<'_, Leases>) + Send,
    ) -> Result<(), CommitError<()>> {
        let core = self.core.upgrade().ok_or(CommitError::Node(NodeError::Closed))?;
        let by = core.now().steady + within;
        let committed = commit::<S, _, _>(&core, by, Rank::Urgent, |cursor| {
            let holder = self.place.holder::<S>(cursor).filter(|holder| holder.key == self.key).ok_or(())?;
            change(holder, &mut (self.place.leases)(cursor));
            Ok(())
        });
        committed.await.map(|_| ())
    }
}

/// Whether no later renewal can succeed: the lease is another one's, or nothing more comes of the node. Whatever else it was may
/// pass before the time is over.
fn is_final(error: &CommitError<()>) -> bool {
    matches!(error, CommitError::Refused(()) | CommitError::Node(NodeError::Closed | NodeError::StoreFailed(_)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::persistence::MemoryStorage;
    use crate::primitives::{Config, EditError, ScopeId};

    crdt_core::fields! { struct Office { jobs: crdt_core::types::Red<Leases> } }

    fn jobs<'a>(office: &'a mut <Office as crdt_core::dot_store::DotStore>::Cursor<'_>) -> RedCursor<'a, Leases> {
        office.jobs()
    }

    #[test]
    fn a_slow_disk_ends_no_lease() {
        assert!(!is_final(&CommitError::Node(NodeError::Refused(EditError::Busy))));
        assert!(is_final(&CommitError::Refused(())) && is_final(&CommitError::Node(NodeError::Closed)));
    }

    /// The time was read before the data, so that a lease renewed in between seemed to have lapsed.
    #[test]
    fn silence_is_not_counted_from_before_a_look() {
        let node = Node::<Office>::open(MemoryStorage::new(), Config::new(ScopeId::named("office"))).unwrap();
        let place = Place { leases: jobs, name: "post".to_owned() };
        let (locked, wait) = std::sync::mpsc::channel();
        let (freed, looked) = thread::scope(|scope| {
            let lock = scope.spawn(|| {
                node.read(|_| {
                    locked.send(()).unwrap();
                    thread::sleep(Duration::from_millis(50));
                    node.core.now().steady
                })
            });
            wait.recv().unwrap();
            let (_, looked) = place.look::<Office>(&node.core).unwrap();
            (lock.join().unwrap(), looked)
        });
        assert!(looked >= freed, "{looked:?} is before {freed:?}");
    }
}
