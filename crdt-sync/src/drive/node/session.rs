//! Sessions of clients at a node.

use std::cell::Cell;
use std::fmt;
use std::time::Duration;

use crdt_core::clocks::DotSet;

use super::acking::AckError;
use super::reading::{Answer, ReadError, read};
use super::shared::Shared;
use super::{Node, guarded};
use crate::drive::core::Data;
use crate::drive::core::any::AnyEditor;
use crate::drive::core::later::Later;
use crate::primitives::{Ack, Guarantees, Level, NodeError, Outcome, Receipt, Steady, Ticket, Token};
use crate::replica::{self, SessionError, last_of};

/// A session: the sequence of reads and edits of one client. The client always sees what it has written and read before,
/// also when it moves to another [`Node`].
///
/// The client takes a [`Token`] from node to node, for example in a cookie. If a node has not received everything that the
/// token names, reads and edits wait for it. At the node where the client was before, they do not wait.
///
/// ```
/// use std::time::Duration;
/// use crdt_core::OrSet;
/// use crdt_sync::drive::{Node, ReadError};
/// use crdt_sync::{Config, Level, MemoryStorage, ScopeId};
/// # let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("posts")));
/// # let (here, there) = (open()?, open()?);
/// let soon = Duration::from_millis(100);
///
/// let mut session = here.session()?;
/// session.edit(soon, |posts| posts.insert("Hello")).wait()?;
/// let cookie = session.token().wait()?.to_string();
///
/// // The other server has not heard of the post yet, and does not pretend that there is none.
/// let mut session = there.resume(cookie.parse()?)?;
/// let read = session.read(Level::eventual(), soon, |posts| posts.contains("Hello")).wait();
/// assert!(matches!(read, Err(ReadError::NotYet { .. })));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Session<S: Data> {
    pub(crate) node: Node<S>,
    pub(crate) inner: replica::Session,
}

impl<S: Data> fmt::Debug for Session<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("inner", &self.inner).finish_non_exhaustive()
    }
}

impl<S: Data> Node<S> {
    /// Starts a session with all [`Guarantees`], for a client that has seen nothing yet.
    ///
    /// # Errors
    /// If the node does not apply edits in [causal order](crate::Mode::Causal).
    pub fn session(&self) -> Result<Session<S>, SessionError> {
        self.open_session(None)
    }

    /// Continues the session that this [token](Session::token) came from, here or at another node.
    ///
    /// # Errors
    /// If the token can't be used here. In that case, start a new [`session`](Self::session). This method also fails
    /// whenever `session` would fail.
    pub fn resume(&self, token: Token) -> Result<Session<S>, SessionError> {
        self.open_session(Some(token))
    }

    /// Starts a session at this node, from a client's token if it has one.
    fn open_session(&self, token: Option<Token>) -> Result<Session<S>, SessionError> {
        let inner = self.core.open_session(token)?;
        Ok(Session { node: self.clone(), inner })
    }
}

impl<S: Data> Session<S> {
    /// Reads the data at a level. Waits until everything has arrived that this client has written or read before. See
    /// [`Node::read_at`] for details.
    ///
    /// # Panics
    /// As [`Node::read`].
    #[inline]
    pub fn read<'a, R: Send + 'a>(
        &'a mut self,
        level: Level,
        within: Duration,
        f: impl FnOnce(&S) -> R + Send + 'a,
    ) -> Later<'a, Result<Answer<R>, ReadError<R>>> {
        read(&self.node.core, self.inner.level_to_read(&level), within, Some(&mut self.inner), f)
    }

    /// Edits the data. Waits until everything has arrived that this client has written or read before, so a replica that
    /// has the edit also has all of that. The result resolves when the edit is on disk.
    ///
    /// # Panics
    /// As [`Node::edit`].
    pub fn edit<'a, R: Send + 'a>(
        &'a mut self,
        within: Duration,
        f: impl FnOnce(&mut S::Cursor<'_>) -> R + Send + 'a,
    ) -> Later<'a, Result<R, WriteError>> {
        let by = self.node.core.now().steady + within;
        later_in_span!("edit", [], async move {
            self.arrived(by).await?;
            let Ok(answer) = self.edit_at_once(|cursor| Ok::<_, !>(f(cursor))).await.map_err(WriteError::Node)?;
            Ok(answer)
        })
    }

    /// Waits until this node has the edits that the client's next edit must follow, at most until `by`. Edits that have
    /// arrived stay, so the caller needs no lock between this and its edit.
    pub(crate) async fn arrived(&self, by: Steady) -> Result<(), WriteError> {
        self.node.core.arrived(self.inner.needs_to_edit(), by).await
    }

    /// Edits the data without waiting for what the client has seen elsewhere, records that in the session, and waits
    /// for the disk. The inner error is that of the closure.
    pub(crate) async fn edit_at_once<R, E>(
        &mut self,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<R, E>, NodeError> {
        let core = &self.node.core;
        let inner = &mut self.inner;
        let edited = guarded::<S, _, _>(f, |editor, returned| core.edit_in(inner, editor, returned));
        match edited? {
            Ok((answer, ticket)) => core.reach(ticket).await.map(|()| Ok(answer)),
            Err(error) => Ok(Err(error)),
        }
    }

    /// Asks other replicas to confirm that all edits of this client are on their disks.
    pub fn acked(&self, ack: Ack, within: Duration) -> Later<'static, Result<Receipt, AckError>> {
        self.node.core.ask_who_has(self.inner.seen().writes(), ack, within)
    }

    /// Returns a token with which the client can continue the session at another node. As text it has about 50 characters,
    /// short enough for a cookie or a URL. The result resolves when everything that the token names is on disk.
    ///
    /// # Errors
    /// If the node is closed, or its store has failed or [stalled](NodeError::StoreStalled).
    pub fn token(&mut self) -> Later<'_, Result<Token, NodeError>> {
        self.node.core.token(&mut self.inner)
    }
}

impl Shared {
    /// Validates the token against the replica, and returns the state of a session with all guarantees.
    fn open_session(&self, token: Option<Token>) -> Result<replica::Session, SessionError> {
        self.read(|replica| replica::Session::open(replica, token, Guarantees::ALL))
    }

    /// Waits until the replica has received the dots `need`, at most until `by`. It starts no call if they are here.
    fn arrived(&self, need: DotSet, by: Steady) -> Later<'_, Result<(), WriteError>> {
        Later::new(async move {
            let waiting = self.ask(|replica, calls, now| {
                let is_here = need.is_subset(replica.received());
                (!is_here).then(|| calls.expect(replica.wait_for(&need, by, now)))
            });
            let Some(answering) = waiting.map_err(WriteError::Node)? else { return Ok(()) };
            match answering.outcome().await {
                Outcome::Here(_) => Ok(()),
                Outcome::NotYet { missing, retired, .. } => Err(WriteError::NotYet { missing, retired }),
                Outcome::Busy => Err(WriteError::Busy),
                _ => Err(WriteError::Node(self.end())),
            }
        })
    }

    /// Applies an edit, and records it as a write of the session, under one lock. Returns its ticket, or `None` if the
    /// closure has failed.
    fn edit_in(
        &self,
        session: &mut replica::Session,
        editor: &mut AnyEditor<'_>,
        returned: &Cell<bool>,
    ) -> Result<Option<Ticket>, NodeError> {
        self.edit(returned, |replica, now| {
            // The replica's own last dot before the edit tells which dots the edit has added.
            let before = last_of(replica);
            let edited = replica.apply_edit(editor, now)?;
            if edited.is_some() {
                session.note_write(replica, before);
            }
            Ok(edited)
        })
    }

    /// Counts all edits that are here as writes of the session. That covers a commit whose own dots are not known.
    pub(super) fn note_all_written(&self, session: &mut replica::Session) -> Result<(), NodeError> {
        self.ask(|replica, _, _| session.note_all_written(replica))
    }

    /// Makes the session's token, and resolves to it once all that it names is on disk.
    fn token<'a>(&'a self, session: &'a mut replica::Session) -> Later<'a, Result<Token, NodeError>> {
        Later::new(async move {
            let (token, ticket) = self.ask(|replica, _, now| session.token(replica, now))?;
            self.reach(ticket).await?;
            Ok(token)
        })
    }
}

/// An edit of a session has failed. Nothing has changed, unless the store has failed or stalled.
#[derive(Debug)]
#[non_exhaustive]
pub enum WriteError {
    /// Edits that the client has seen have not arrived in time.
    NotYet {
        /// The dots that are missing.
        missing: DotSet,
        /// Whether a retired replica made one of the missing edits after its supposed last edit. If no replica has that
        /// edit, it is lost; see [`Token::forget`].
        retired: bool,
    },
    /// Too many calls wait: [`calls_max`](crate::Limits::calls_max).
    Busy,
    /// The node refuses the edit, or is closed. If its store has failed or stalled, the edit may be kept or lost.
    Node(NodeError),
}

impl fmt::Display for WriteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotYet { missing, .. } => write!(f, "edits that the client has seen have not arrived: {missing:?}"),
            Self::Busy => write!(f, "too many calls wait for an answer"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for WriteError {}
