//! Sessions: what one client sees, wherever it goes.
//!
//! A session's [`Token`] names only the newest edits that its client has read and written, as a replica that has those
//! dots also has all their causes.

use core::fmt;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::dot_store::DotStore;

use crate::model::{Editor, Model, with_editor};
use crate::primitives::{Call, EditError, Guarantees, Level, LevelError, Now, Steady, Ticket, Token, TokenError};
use crate::replica::Replica;

/// A session on a [`Replica`], for those who build their own driver. A `drive::Node` has a `drive::Session` instead.
///
/// A session is the sequence of reads and edits of one client. It keeps its [`Guarantees`], such as "read your writes",
/// when the client moves to another replica (Terry et al. 1994).
///
/// To move to another replica, get a [`token`](Self::token) here, and [`open`](Self::open) a session with it there. The
/// other replica may not have received everything that the client has seen. Until then it refuses reads and edits with
/// [`SessionError::NotYet`]; use [`Replica::wait_for`] to wait.
///
/// A session takes a few dots of memory.
///
/// ```
/// # use crdt_sync::crdt_core::{OrSet, ReplicaId};
/// # use crdt_sync::consistency::Guarantees;
/// # use crdt_sync::sans_io::{Now, Replica, Session, SessionError};
/// # use crdt_sync::store::Loaded;
/// # use crdt_sync::{Config, ScopeId};
/// # let now = Now::default();
/// # let open = |id: u8| {
/// #     let config = Config::new(ScopeId::named("posts"));
/// #     Replica::<OrSet<String>>::open(Loaded::default(), config, ReplicaId::from_u128(id.into()), [id; 32], now).unwrap()
/// # };
/// # let (mut here, mut there) = (open(1), open(2));
/// let mut session = Session::open(&here, None, Guarantees::ALL)?;
/// session.edit(&mut here, now, |posts| posts.insert("Hello"))?;
/// let (token, _ticket) = session.token(&mut here, now);           // hand it out once this ticket is durable
///
/// // The other replica has not heard of the post yet, and does not pretend that there is none.
/// let mut session = Session::open(&there, Some(token), Guarantees::ALL)?;
/// let read = session.read(&mut there, |posts| posts.contains("Hello"));
/// assert!(matches!(read, Err(SessionError::NotYet(_))));
/// # Ok::<(), SessionError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Session {
    token: Token,
    guarantees: Guarantees,
}

impl Session {
    /// Opens a session at this replica. With a token it continues the session that the token came from. Without one it
    /// starts a new session.
    ///
    /// # Errors
    /// If the token can't be used here, or the replica does not apply edits in causal order.
    pub fn open<S: Model>(
        replica: &Replica<S>,
        token: Option<Token>,
        guarantees: Guarantees,
    ) -> Result<Self, SessionError> {
        if replica.config().mode != crate::primitives::Mode::Causal {
            return Err(SessionError::Level(LevelError::NeedsCausal));
        }
        let token = token.unwrap_or_else(|| Token::new(replica.config().scope));
        replica.check_token(&token).map_err(SessionError::Token)?;
        Ok(Self { token, guarantees })
    }

    /// The guarantees of this session.
    #[must_use]
    pub fn guarantees(&self) -> Guarantees {
        self.guarantees
    }

    /// The dots that the replica must have received before the client can read.
    #[must_use]
    pub fn needs_to_read(&self) -> DotSet {
        self.needs(self.guarantees.read_your_writes, self.guarantees.monotonic_reads)
    }

    /// The dots that the replica must have received before the client can edit.
    #[must_use]
    pub fn needs_to_edit(&self) -> DotSet {
        self.needs(self.guarantees.monotonic_writes, self.guarantees.writes_follow_reads)
    }

    fn needs(&self, writes: bool, reads: bool) -> DotSet {
        let mut needs = DotSet::new();
        for (dots, _) in [(self.token.writes(), writes), (self.token.reads(), reads)].iter().filter(|part| part.1) {
            needs.union_with(dots);
        }
        needs
    }

    /// Reads the data. Wait until the ticket is [durable](crate::Event::Durable) before you show the result outside of this
    /// process.
    ///
    /// # Errors
    /// [`NotYet`](SessionError::NotYet) if the replica has not received everything that the guarantees require. Then the
    /// closure is not called.
    pub fn read<S: Model, R>(
        &mut self,
        replica: &mut Replica<S>,
        f: impl FnOnce(&S::State) -> R,
    ) -> Result<(R, Ticket), SessionError> {
        if !self.token.is_within(replica.received()) {
            Self::check(self.needs_to_read(), replica)?;
        }
        Ok(self.read_anyway(replica, f))
    }

    /// Reads the data as it is here, even if that violates a guarantee. [`Replica::achieved`] returns the guarantees that
    /// hold.
    pub fn read_anyway<S: Model, R>(
        &mut self,
        replica: &mut Replica<S>,
        f: impl FnOnce(&S::State) -> R,
    ) -> (R, Ticket) {
        let answer = f(replica.model_state());
        self.note_read(&replica.newest(), replica.received());
        (answer, replica.shown_with())
    }

    /// Notes that the client has read all that a replica has received.
    #[inline]
    pub(crate) fn note_read(&mut self, newest: &DotSet, received: &DotSet) {
        // Mostly nothing has come since the last read, and to make a token costs more than the rest of a read.
        if newest != self.token.reads() {
            let reads = with_missing(newest.clone(), self.token.reads(), received);
            self.token = Token::of(self.token.scope(), &reads, self.token.writes());
        }
    }

    /// Edits the data. Wait until the ticket is [durable](crate::Event::Durable) before you confirm the edit to the client.
    ///
    /// # Errors
    /// [`NotYet`](SessionError::NotYet) if the replica has not received everything that the guarantees require, or
    /// [`Edit`](SessionError::Edit) if it refuses the edit. The data has not changed.
    pub fn edit<S: DotStore, R>(
        &mut self,
        replica: &mut Replica<S>,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> R,
    ) -> Result<(R, Ticket), SessionError> {
        match self.try_edit(replica, now, |cursor| Ok::<_, !>(f(cursor)))? {
            Ok(answer) => Ok(answer),
            Err(never) => match never {},
        }
    }

    /// Edits the data with a closure that can fail. If it returns an error, the data does not change.
    ///
    /// # Errors
    /// The outer error is that of [`edit`](Self::edit), the inner one that of the closure.
    pub fn try_edit<S: DotStore, R, E>(
        &mut self,
        replica: &mut Replica<S>,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<(R, Ticket), E>, SessionError> {
        with_editor::<S, S, _, _, _, _>(f, |editor| self.apply_edit(replica, editor, now))
    }

    /// Checks that the replica has what the guarantees require, runs the editor, and adds the edit to the token.
    /// Returns `None` if the editor's closure failed. This is the body of [`try_edit`](Self::try_edit) for any model.
    pub(crate) fn apply_edit<S: Model>(
        &mut self,
        replica: &mut Replica<S>,
        editor: &mut Editor<'_, S>,
        now: Now,
    ) -> Result<Option<Ticket>, SessionError> {
        Self::check(self.needs_to_edit(), replica)?;
        let before = last_of(replica);
        let edited = replica.apply_edit(editor, now).map_err(SessionError::Edit)?;
        if edited.is_some() {
            self.note_write(replica, before);
        }
        Ok(edited)
    }

    /// Adds a successful edit to the token. `before` is the replica's last counter before it.
    ///
    /// If the edit changed nothing, the edits of others have made it so, and they count as the client's own: who
    /// removes what is gone already must not see it again elsewhere.
    pub(crate) fn note_write<S: Model>(&mut self, replica: &mut Replica<S>, before: u64) {
        if last_of(replica) > before { self.note_edit(replica, before) } else { self.note_all_written(replica) }
    }

    /// Adds all edits that the replica has to the token's writes, as if the client had made them. This stands in for a
    /// write that took no dots, or whose dots are not known.
    pub(crate) fn note_all_written<S: Model>(&mut self, replica: &mut Replica<S>) {
        let writes = with_missing(replica.newest(), self.token.writes(), replica.received());
        self.token = Token::of(self.token.scope(), self.token.reads(), &writes);
    }

    /// Records edits that this client made without [`edit`](Self::edit). These are the replica's own edits with a
    /// counter above `before`.
    pub fn note_edit<S: Model>(&mut self, replica: &Replica<S>, before: u64) {
        let last = last_of(replica);
        if last <= before || faulty!(replica.config(), WriteNotInToken) {
            return;
        }

        let Some(dot) = Dot::new(replica.id(), last) else { return };
        let mut writes: DotSet = [dot].into_iter().collect();
        if !faulty!(replica.config(), TokenReplaced) {
            writes = with_missing(writes, self.token.writes(), replica.received());
        }
        self.token = Token::of(self.token.scope(), self.token.reads(), &writes);
    }

    /// Records a commit of this client. The commit comes after everything that the replica had.
    pub fn note_commit<S: Model>(&mut self, replica: &Replica<S>, own: crate::primitives::Own) {
        let writes = with_missing([own.last_dot()].into_iter().collect(), self.token.writes(), replica.received());
        self.token = Token::of(self.token.scope(), self.token.reads(), &writes);
    }

    /// Returns what the client has read and written so far. Not all of it may be on disk.
    #[cfg(feature = "drive")]
    pub(crate) fn seen(&self) -> &Token {
        &self.token
    }

    /// Fails with the missing dots, unless the replica has received all of `needs`. After a restore of its store, a
    /// replica may have issued its edits again under new dots, so those replace the old ones here.
    fn check<S: Model>(needs: DotSet, replica: &Replica<S>) -> Result<(), SessionError> {
        let missing = replica.with_reissued(needs).difference(replica.received());
        if missing.is_empty() { Ok(()) } else { Err(SessionError::NotYet(missing)) }
    }

    /// Adds to this level what the client may rely on when it reads.
    #[inline]
    pub(crate) fn level_to_read(&self, level: &Level) -> Level {
        let Guarantees { read_your_writes, monotonic_reads, .. } = self.guarantees;
        level.and(Level::of(Guarantees { read_your_writes, monotonic_reads, ..Guarantees::NONE }))
    }

    /// Asks for a level, for this client: [`Replica::ask`] with its token and its guarantees.
    ///
    /// # Errors
    /// If the replica can never answer at that level.
    pub fn ask<S: Model>(
        &self,
        replica: &mut Replica<S>,
        level: &Level,
        by: Steady,
        now: Now,
    ) -> Result<Call, LevelError> {
        replica.ask(&self.level_to_read(level), Some(&self.token), by, now)
    }

    /// Returns a token with which the client can continue the session at another replica. Wait until the ticket is
    /// [durable](crate::Event::Durable) before you give the token away; otherwise a crash could lose edits that it names.
    ///
    /// If the token would name more dots than [`token_dots_max`](crate::Limits::token_dots_max), the replica
    /// replaces them by the one dot of an empty edit.
    pub fn token<S: Model>(&mut self, replica: &mut Replica<S>, now: Now) -> (Token, Ticket) {
        self.token = replica.shorten(self.token.clone(), now);
        (self.token.clone(), replica.shown_with())
    }
}

/// Returns the counter of the last dot that a replica has made under its present id. Comparing it before and after an
/// edit shows whether that edit wrote anything.
pub(crate) fn last_of<S: Model>(replica: &Replica<S>) -> u64 {
    replica.received().last(replica.id())
}

/// Returns the new dots, and those of the old ones that they do not cover: what was not here when they were taken.
fn with_missing(mut new: DotSet, old: &DotSet, received: &DotSet) -> DotSet {
    new.union_with(&old.difference(received));
    new
}

/// A session can't be opened, or an operation was refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SessionError {
    /// These dots have to arrive first. Wait for them with [`Replica::wait_for`], and try again.
    NotYet(DotSet),
    /// The replica refuses the edit.
    Edit(EditError),
    /// The token can't be used.
    Token(TokenError),
    /// The replica can't keep sessions.
    Level(LevelError),
}

impl fmt::Display for SessionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotYet(missing) => write!(f, "edits that the client has seen have not arrived yet: {missing:?}"),
            Self::Edit(error) => error.fmt(f),
            Self::Token(error) => error.fmt(f),
            Self::Level(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for SessionError {}
