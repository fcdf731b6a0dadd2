//! Reads at a consistency [`Level`], whose answers say which guarantees they have achieved.
//!
//! A read waits until the local data meets the level, and runs its closure. Then it waits for the disk, and for others
//! to confirm what it has seen if the level asks for that.
//!
//! A voter is *fenced* if another relay can take its store over. Only a new write to that store then proves that its
//! data is still the newest.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Node;
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::any::{AnyReplica, AnyState, typed};
use crate::drive::core::calls::{Answering, Calls};
use crate::drive::core::later::Later;
use crate::primitives::{Achieved, Ack, Level, LevelError, NodeError, Now, Outcome, Steady, Ticket};
use crate::replica::Session;

/// What a read returned, and what it may rely on.
///
/// For a token, read in a session and ask for [its token](crate::drive::Session::token) once per request.
// A token in each answer would cost every read 59 to 168 ns to copy it, or 127 to 450 ns to make it (1 to 8 dots, AMD EPYC).
// With many writers it would also cost an edit, which folds their dots.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Answer<R> {
    /// What the closure returned.
    pub value: R,
    /// The guarantees that the read achieved: at least the requested level, or whatever held when the read timed out.
    pub achieved: Achieved,
    /// The replicas that have not confirmed it, if it is that of [`ReadError::Unconfirmed`].
    unconfirmed: Vec<ReplicaId>,
}

impl<R> Answer<R> {
    fn new(value: R, achieved: Achieved) -> Self {
        Self { value, achieved, unconfirmed: Vec::new() }
    }
}

/// A read did not get its [`Level`] in time, or never can. If the node could read any data, `best` holds the last
/// available answer, with what it [`achieved`](Answer::achieved).
#[derive(Debug)]
#[non_exhaustive]
pub enum ReadError<R> {
    /// Edits have not arrived that the client has seen, or that a majority of the voters has.
    NotYet {
        /// The dots that are missing.
        missing: DotSet,
        /// Whether a retired replica made one of the missing edits after its supposed last edit. If no replica has that
        /// edit, it is lost; see [`Token::forget`](crate::Token::forget).
        retired: bool,
        /// The best available answer.
        best: Box<Answer<R>>,
    },
    /// The data may be older than the level allows.
    TooOld {
        /// The voter that was silent for the longest time.
        by: ReplicaId,
        /// The best available answer. `achieved.age` is its maximum age, or `None` if a voter has never answered.
        best: Box<Answer<R>>,
    },
    /// Too few voters have answered, or the [sequencer](crate::drive::sequencer) has not.
    NoMajority {
        /// The voters that answered.
        heard: Vec<ReplicaId>,
        /// How many were needed; 0 if the read has waited for the sequencer.
        of: usize,
        /// The best available answer.
        best: Box<Answer<R>>,
    },
    /// Others have not confirmed in time that they have what was read.
    Unconfirmed {
        /// The replicas that confirmed.
        by: Vec<ReplicaId>,
        /// What was read.
        best: Box<Answer<R>>,
    },
    /// A policy refuses reads while most voters can't be reached. Nothing was asked.
    CutOff,
    /// The node can't answer at this level, as it is configured. Nothing was asked.
    Level(LevelError),
    /// Too many reads wait: [`calls_max`](crate::Limits::calls_max). Nothing was asked.
    Busy,
    /// The node is closed, or its store has failed.
    Node(NodeError),
}

impl<R> ReadError<R> {
    /// Returns the best answer that was available when the read timed out.
    pub fn best(&self) -> Option<&Answer<R>> {
        match self {
            Self::NotYet { best, .. }
            | Self::TooOld { best, .. }
            | Self::NoMajority { best, .. }
            | Self::Unconfirmed { best, .. } => Some(best),
            Self::CutOff | Self::Level(_) | Self::Busy | Self::Node(_) => None,
        }
    }

    /// Names the replicas that the read has waited for in vain, after [`Unconfirmed`](Self::Unconfirmed) or [`TooOld`](Self::TooOld).
    pub fn missing(&self) -> &[ReplicaId] {
        match self {
            Self::Unconfirmed { best, .. } => &best.unconfirmed,
            Self::TooOld { by, .. } => std::slice::from_ref(by),
            _ => &[],
        }
    }

    /// Returns the best available answer if it meets this weaker level.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use crdt_core::OrSet;
    /// # use crdt_sync::drive::Node;
    /// # use crdt_sync::{Config, Level, MemoryStorage, ScopeId, Voters};
    /// # let mut config = Config::new(ScopeId::named("likes"));
    /// # config.voters = Some(Voters::new((1..4).map(crdt_core::ReplicaId::from_u128))?);
    /// # let node = Node::<OrSet<String>>::open(MemoryStorage::new(), config)?;
    /// let within = Duration::from_millis(50);
    /// let likes = node
    ///     .read_at(Level::quorum(), within, |likes| likes.len())
    ///     .wait()
    ///     .or_else(|missed| missed.accept(&Level::bounded(Duration::from_secs(5))))
    ///     .or_else(|missed| missed.accept(&Level::eventual()))?;
    /// assert_eq!((likes.value, likes.achieved.quorum), (0, vec![]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// Returns this error unchanged if there is no such answer.
    pub fn accept(self, level: &Level) -> Result<Answer<R>, Self> {
        match self {
            Self::NotYet { best, .. }
            | Self::TooOld { best, .. }
            | Self::NoMajority { best, .. }
            | Self::Unconfirmed { best, .. }
                if best.achieved.meets(level) =>
            {
                Ok(*best)
            }
            other => Err(other),
        }
    }
}

impl<R> fmt::Display for ReadError<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotYet { missing, .. } => {
                write!(f, "edits that this read must show have not arrived in time: {missing:?}")
            }
            Self::TooOld { by, best } => match best.achieved.age {
                Some(age) => write!(f, "the data may be {age:?} old: voter {by} does not answer"),
                None => write!(f, "the age of the data is unknown: voter {by} has never answered"),
            },
            Self::NoMajority { of: 0, .. } => write!(f, "the sequencer could not be used in time"),
            Self::NoMajority { heard, of, .. } => {
                write!(
                    f,
                    "{} voters have answered in time, and {of} are needed: retry, or use a weaker level",
                    heard.len()
                )
            }
            Self::Unconfirmed { by, best } => {
                write!(f, "only {} replicas have confirmed in time that they have what was read", by.len())?;
                write_ids(f, "; missing: ", &best.unconfirmed)
            }
            Self::CutOff => write!(f, "the policy refuses reads while most voters can't be reached"),
            Self::Level(error) => error.fmt(f),
            Self::Busy => write!(f, "too many calls wait for an answer"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

/// Writes a label and the ids, unless there are none.
pub(super) fn write_ids(f: &mut fmt::Formatter<'_>, label: &str, ids: &[ReplicaId]) -> fmt::Result {
    ids.iter().enumerate().try_for_each(|(at, id)| write!(f, "{}{id}", if at == 0 { label } else { ", " }))
}

impl<R: fmt::Debug> std::error::Error for ReadError<R> {}

impl<S: Data> Node<S> {
    /// Waits until the data meets this level, then reads it. The [`Answer`] says which guarantees the read achieved. A
    /// crash of this node cannot undo anything that the answer shows.
    ///
    /// The closure is called once: within this call if there is nothing to wait for, else later. If the level can't be
    /// reached within this time, the error has the [`best`](ReadError::best) answer that there was.
    /// After that time, the read waits only for this node's own disk, unless that is [stalled](NodeError::StoreStalled).
    ///
    /// [`Level`] has the cost of each level. For a client that reads and edits more than once, use a
    /// [`session`](Self::session).
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, Level, MemoryStorage, ScopeId, Voters};
    ///
    /// let mut config = Config::new(ScopeId::named("likes"));
    /// # let servers = [1, 2, 3].map(crdt_core::ReplicaId::from_u128);
    /// config.voters = Some(Voters::new(servers)?);             // their ids, the same at all replicas
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), config)?;
    ///
    /// let (fresh, soon) = (Level::bounded(Duration::from_secs(5)), Duration::from_millis(50));
    /// match node.read_at(fresh, soon, |likes| likes.len()).wait() {
    ///     Ok(likes) => println!("{} likes; the answer is {}", likes.value, likes.achieved),
    ///     Err(missed) => println!("{missed}; it was {:?}", missed.best()),
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// As [`read`](Self::read).
    pub fn read_at<'a, R: Send + 'a>(
        &self,
        level: Level,
        within: Duration,
        f: impl FnOnce(&S) -> R + Send + 'a,
    ) -> Later<'a, Result<Answer<R>, ReadError<R>>> {
        read(&self.core, level, within, None, f)
    }

    /// Reads twice: at once what is here, and then, as [`read_at`](Self::read_at), at this level. Show the first answer
    /// while the second one is on its way (Guerraoui et al. 2016).
    ///
    /// The first answer is that of [`read`](Self::read), labelled with what it [`achieved`](Answer::achieved). The second one
    /// shows everything that the first one did, and costs nothing more if the first one met the level.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, Level, MemoryStorage, ScopeId};
    ///
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("likes")))?;
    /// let (soon, level) = (Duration::from_millis(50), Level::stable());
    /// let (at_once, sure) = node.read_twice(level, soon, |likes| likes.len());
    /// println!("{} likes", at_once.value);
    /// match sure.wait() {
    ///     Ok(likes) => println!("{} likes, and every server knows them", likes.value),
    ///     Err(missed) => println!("still {} likes: {missed}", at_once.value),
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// As [`read`](Self::read).
    #[expect(clippy::type_complexity, reason = "the two answers, as their own methods return them")]
    pub fn read_twice<'a, R: Send + 'a>(
        &self,
        level: Level,
        within: Duration,
        f: impl Fn(&S) -> R + Send + 'a,
    ) -> (Answer<R>, Later<'a, Result<Answer<R>, ReadError<R>>>) {
        let mut value = None;
        let achieved = self.core.read_labelled(&mut |state| value = Some(f(typed::<S>(state))));
        let at_once = Answer::new(value.expect(WAS_READ), achieved);
        (at_once, self.read_at(level, within, f))
    }
}

const WAS_READ: &str = "a read that has an answer has run its closure";

/// Reads at a level, for a session or without one. If the data meets the level already, the closure runs in this call,
/// and no future is allocated. Otherwise a [`Reader`] waits for it.
pub(crate) fn read<'a, S: Data, R: Send + 'a>(
    core: &Arc<Shared>,
    level: Level,
    within: Duration,
    mut session: Option<&'a mut Session>,
    f: impl FnOnce(&S) -> R + Send + 'a,
) -> Later<'a, Result<Answer<R>, ReadError<R>>> {
    let mut f = Some(f);
    let mut value = None;
    let mut look = move |state: &AnyState| f.take().map(|f| f(typed::<S>(state)));
    if let Some(achieved) = core.read_at_once(&level, session.as_deref_mut(), &mut |state| value = look(state)) {
        return Later::ready(Ok(Answer::new(value.expect(WAS_READ), achieved)));
    }

    let core = Arc::clone(core);
    let reader =
        Reader { level, rest: level, by: core.now().steady + within, session, heard: Vec::new(), missed: None };
    later_in_span!("read", [level], async move {
        let read = reader.run(&core, &mut |state| value = look(state)).await;
        let answer =
            |Answer { achieved, unconfirmed, .. }| Answer { value: value.expect(WAS_READ), achieved, unconfirmed };
        match read {
            Ok(read) => Ok(answer(read)),
            Err(error) => Err(error.map_best(answer)),
        }
    })
}

impl ReadError<()> {
    /// Converts the error by applying `f` to its best answer, if it has one. That adds the closure's value, which the
    /// untyped reader does not carry.
    fn map_best<R>(self, f: impl FnOnce(Answer<()>) -> Answer<R>) -> ReadError<R> {
        let map = |best: Box<Answer<()>>| Box::new(f(*best));
        match self {
            Self::NotYet { missing, retired, best } => ReadError::NotYet { missing, retired, best: map(best) },
            Self::TooOld { by, best } => ReadError::TooOld { by, best: map(best) },
            Self::NoMajority { heard, of, best } => ReadError::NoMajority { heard, of, best: map(best) },
            Self::Unconfirmed { by, best } => ReadError::Unconfirmed { by, best: map(best) },
            Self::CutOff => ReadError::CutOff,
            Self::Level(error) => ReadError::Level(error),
            Self::Busy => ReadError::Busy,
            Self::Node(error) => ReadError::Node(error),
        }
    }
}

impl Shared {
    /// Calls `f` on the current state without waiting, and returns the guarantees that this read happens to have.
    fn read_labelled(&self, f: &mut dyn FnMut(&AnyState)) -> Achieved {
        let now = self.now();
        self.read(|replica| {
            f(replica.model_state());
            replica.achieved(None, now)
        })
    }

    /// Calls `f` if the data is durable and meets the level already, and returns what was achieved. Otherwise it
    /// returns `None` without calling `f`. Most reads take this path, as it needs no future, no deadline and no input
    /// to the replica.
    fn read_at_once(
        &self,
        level: &Level,
        session: Option<&mut Session>,
        f: &mut dyn FnMut(&AnyState),
    ) -> Option<Achieved> {
        let (achieved, is_due) = self.read(|replica| {
            let newest = replica.newest_if_durable()?;

            // Leave errors to the slow path, and also a fenced voter, which may need a write to its store first.
            if self.was_closed() || replica.check_level(level).is_err() || replica.is_fenced() {
                return None;
            }

            // Only the age depends on the time, and there is none without voters.
            let now = if replica.config().voters.is_some() { self.now() } else { Now::default() };
            let achieved = replica.achieved(session.as_ref().map(|session| session.seen()), now);
            if !achieved.meets(level) {
                return None;
            }

            if let Some(session) = session {
                session.note_read(newest, replica.received());
            }

            f(replica.model_state());
            Some((achieved, replica.is_confirmation_due(now)))
        })?;

        // To keep the age of the data known, `achieved` may have scheduled a question to the voters. Only an input to
        // the replica sets the driver's timer for that, so make an empty one.
        if is_due {
            self.with_replica(|_, _| ());
        }

        #[cfg(feature = "metrics")]
        self.reads.count_met(level, &achieved);
        Some(achieved)
    }
}

/// The state of a read that has to wait for its level.
struct Reader<'s> {
    level: Level,
    /// The level without what a sequencer has answered.
    rest: Level,
    by: Steady,
    session: Option<&'s mut Session>,
    /// The majority that was heard.
    heard: Vec<ReplicaId>,
    /// Why the wait for the level has failed. Once this is set, the next look reads whatever is there.
    missed: Option<Outcome>,
}

/// What a look at the replica came to.
enum Look {
    /// All is there.
    Read { answer: Answer<()>, ticket: Ticket, confirming: Vec<Answering> },
    /// It is there once this has an answer.
    Wait(Answering),
}

type Read = Result<Answer<()>, ReadError<()>>;

impl<'s> Reader<'s> {
    /// Runs [`read`](Self::read) in a boxed future, which is compiled only once, and counts the result in the metrics.
    fn run<'a>(self, core: &'a Shared, f: &'a mut (dyn FnMut(&AnyState) + Send)) -> Later<'a, Read>
    where
        's: 'a,
    {
        Later::new(async move {
            #[cfg(feature = "metrics")]
            let level = self.level;
            let read = self.read(core, f).await;
            #[cfg(feature = "metrics")]
            core.reads.count(&level, &read);
            read
        })
    }

    /// Waits for the level until the deadline, and then calls `f` once, even if the level was missed: the error then
    /// has that read as its best answer. Before it returns, it waits for the disk and for the confirmations that the
    /// level needs.
    async fn read(mut self, core: &Shared, f: &mut (dyn FnMut(&AnyState) + Send)) -> Read {
        // With a sequencer, its log makes a read linearizable, and the voters are asked only for the rest of the level.
        let is_sequenced = |replica: &AnyReplica| replica.is_sequenced() && replica.check_level(&self.level).is_ok();
        if self.level.is_linearizable() && core.read(is_sequenced) {
            match core.follow_sequencer(self.by).await.map_err(ReadError::Node)? {
                Outcome::Here(_) => {
                    // This drops `linearizable` from the level, and without voters also its quorum.
                    self.rest = self.level.beside_order(core.read(|replica| replica.config().voters.is_some()))
                }
                missed => self.missed = Some(missed),
            }
        }

        let (mut answer, ticket, confirming) = loop {
            let look = core.ask(|replica, calls, now| self.look(replica, calls, now, f));
            match look.map_err(ReadError::Node)?.map_err(ReadError::Level)? {
                Look::Read { answer, ticket, confirming } => break (answer, ticket, confirming),
                Look::Wait(answering) => match answering.outcome().await {
                    Outcome::Here(achieved) => self.heard = achieved.quorum,
                    Outcome::Busy => return Err(ReadError::Busy),
                    Outcome::Closed => return Err(ReadError::Node(core.end())),
                    missed => self.missed = Some(missed),
                },
            }
        };

        // A crash must not take back what somebody was shown.
        core.reach(ticket).await.map_err(ReadError::Node)?;
        for answering in confirming {
            match answering.outcome().await {
                Outcome::Acked(receipt) => {
                    answer.achieved.committed |= receipt.ack == Ack::Majority;
                    answer.achieved.stable |= receipt.ack == Ack::Active;
                }
                Outcome::Unknown(receipt) => {
                    answer.unconfirmed = core.unconfirmed(&receipt);
                    return Err(ReadError::Unconfirmed { by: receipt.by, best: Box::new(answer) });
                }
                Outcome::Busy => return Err(ReadError::Busy),
                _ => return Err(ReadError::Node(core.end())),
            }
        }

        let Some(missed) = self.missed else { return Ok(answer) };
        let best = Box::new(answer);
        Err(match missed {
            Outcome::NotYet { missing, retired, .. } => ReadError::NotYet { missing, retired, best },
            Outcome::NoMajority { heard, of, .. } => ReadError::NoMajority { heard, of, best },
            Outcome::TooOld { by, .. } => ReadError::TooOld { by, best },
            _ => ReadError::Busy,
        })
    }

    /// Makes one attempt under the node's lock. It calls `f` if the level is met or was missed for good, and asks for
    /// the confirmations that are still needed. Otherwise it starts a call for the level, to be waited for.
    fn look(
        &mut self,
        replica: &mut AnyReplica,
        calls: &mut Calls,
        now: Now,
        f: &mut dyn FnMut(&AnyState),
    ) -> Result<Look, LevelError> {
        replica.check_level(&self.level)?;
        let token = self.session.as_ref().map(|session| session.seen());

        // The read is linearizable once a majority was heard, or once the sequencer has answered and has left no quorum
        // in `rest`.
        let linearizable = self.level.is_linearizable() && (!self.heard.is_empty() || !self.rest.asks_quorum());
        let mut achieved = Achieved { quorum: self.heard.clone(), linearizable, ..replica.achieved(token, now) };

        // A fenced voter knows the age of its data only after a new write to its store. Demand one if the level needs
        // the age. Otherwise claim no age, unless a majority was heard.
        if self.level.age().is_some() {
            replica.fence(now);
        } else if replica.is_fenced() && self.heard.is_empty() {
            achieved.age = None;
        }

        // `before_reading` leaves out `committed` and `stable`, which are confirmed below.
        let is_met = achieved.meets(&self.level.before_reading());

        // The level may have been met after the wait gave up. Then the read succeeds after all.
        self.missed.take_if(|_| is_met);
        if !is_met && self.missed.is_none() {
            let call = replica.ask(&self.rest, token, self.by, now)?;
            return Ok(Look::Wait(calls.expect(call)));
        }

        let (value, ticket) = match &mut self.session {
            Some(session) => session.read_anyway(replica, f),
            None => (f(replica.model_state()), replica.shown_with()),
        };

        // `committed` and `stable` are confirmed after the read: a majority, or all active replicas, must have what it
        // saw.
        let mut confirming = Vec::new();
        let parts = [
            (self.level.is_committed() && !achieved.committed, Ack::Majority),
            (self.level.is_stable() && !achieved.stable, Ack::Active),
        ];
        for (_, ack) in parts.into_iter().filter(|(wanted, _)| *wanted && self.missed.is_none()) {
            let newest = replica.newest();
            confirming.push(calls.expect(replica.acknowledge(&newest, ack, self.by, now)?));
        }
        Ok(Look::Read { answer: Answer::new(value, achieved), ticket, confirming })
    }
}
