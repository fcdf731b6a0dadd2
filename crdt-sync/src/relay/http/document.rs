//! Carries out a request about one document.
//!
//! A request goes to the relay that owns the document, which enters it as a [`Guest`]. Before it is served, it waits
//! for its session token and for its consistency level. With an engine, it may also wait for the document's log in NATS
//! ([`LogNeed`]). A write may have an idempotency key, by which a repetition is recognized and not applied again.

use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, UNIX_EPOCH};

use crdt_core::{Document, Edit, Timestamp};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use serde_json::{Value as Json, json};
use tokio::sync::Notify;

use super::condition::{Condition, Current};
use super::patch::Patch;
use super::reply::Reply;
use super::request::{Action, DocumentRequest, hash};
use super::results::Results;
use super::{Api, body, forward, schema};
use crate::drive::core::aside;
use crate::drive::core::random::fresh_id;
use crate::drive::core::watch::Watch;
use crate::drive::node::reading::ReadError;
use crate::drive::node::session::{Session, WriteError};
use crate::primitives::{Ack, Level, NodeError, OverQuota, ScopeId, Token};
use crate::relay::base::budget::{Reservation, Shortage};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::idempotency::{Hash, IdempotencyKey, IdempotencyKeys};
use crate::relay::cluster::engine::LogNeed;
use crate::relay::cluster::owner::{self, Location};
use crate::relay::documents::existence::exists;
use crate::relay::documents::open::{Guest, Who};
use crate::relay::documents::versions::State;

/// Applying a patch copies its strings so often at most.
const BYTES_PER_BODY_BYTE: usize = 32;
/// A document as JSON takes so many times its counted memory while it is written.
const BYTES_PER_READ_BYTE: usize = 6;

/// How long a deletion or a fork waits for the log of an engine. They have no `within_ms`.
pub(super) const LOG_WITHIN: Duration = Duration::from_secs(5);

pub(super) type Outcome = Result<Reply, Reply>;

impl Api {
    /// Answers any request about one document: here if this relay owns the document, else by forwarding it to the
    /// owner. The reply counts in the memory account until it is sent.
    pub(crate) async fn handle_document_request(&self, request: DocumentRequest) -> Reply {
        let reply = match self.cluster.locate(request.document(), owner::REQUEST).await {
            Ok(Location::AtOwner(owner)) => forward::ask(owner, &request, &self.documents.budget).await,
            Ok(_here) => self.handle_locally_with_retries(request).await,
            Err(refusal) => refusal.into(),
        };
        reply.charged_to(&self.documents.budget)
    }

    /// Answers a request about a document that this relay owns. It refines two errors whose cause only the relay knows:
    /// a full document, and missing voters.
    pub(crate) async fn handle_locally(&self, request: DocumentRequest) -> Reply {
        let id = request.document();
        self.execute(request).await.unwrap_or_else(|problem| {
            // Release a document that did not open, so that another relay can own it.
            if !self.documents.open.has(id) {
                self.documents.rooms.forget(id);
            }
            if let Some(over) = problem.over_quota() {
                return self.refuse_growth(id, over);
            }
            if problem.is_no_voters() { self.explain_no_voters() } else { problem }
        })
    }

    /// Warns the operator of a full document, and builds the refusal that names the setting which limits it.
    fn refuse_growth(&self, id: ScopeId, over: OverQuota) -> Reply {
        let admission = &self.documents.admission;
        admission.report_full(id, over.bytes_max);

        // The limit is either the document's share of the relay's memory, or the quota `document_bytes_max`.
        let limit = CloseReason::MEMORY_LIMIT;
        if admission.is_share(over.bytes_max) { Reply::problem(413, limit.why, limit) } else { over.into() }
    }

    /// Builds the refusal for a request that needs voters in a document without any. Commits that have stopped are the
    /// relay's fault (503). Asking a relay that was set up without voters is the caller's (400).
    fn explain_no_voters(&self) -> Reply {
        let (why, have_stopped) = self.cluster.why_no_voters();
        let detail = format!("this needs voters, and the document has none: {why}");
        if have_stopped { Reply::problem(503, "no_voters", detail) } else { Reply::bad(detail) }
    }

    /// Parses the level and the session of a request, and performs its action: delete, read, patch, use the versions,
    /// or adopt the state of a fork.
    async fn execute(&self, request: DocumentRequest) -> Outcome {
        let level = level(request.level.as_deref(), request.age_ms)?;
        let id = request.document();
        let DocumentRequest { name, by_prefix, session, within_ms, action, key, .. } = request;
        let token = session.map_or(Ok(Token::new(id)), |token| token.parse()).map_err(bad_session)?;
        let within = Duration::from_millis(within_ms.into());

        // The claim checks the document's name and its tombstone. Only a deletion may go on without it.
        let place = self.documents.claim(id, name.clone(), by_prefix).await;
        let (condition, action) = match action {
            Action::If(condition, action) => (condition, *action),
            action => (Condition::default(), action),
        };
        match action {
            Action::If(..) => Err(Reply::bad("a request has one condition")),
            // The name does not match that of the document with this id, so the caller means another document.
            Action::Delete if matches!(place, Err(CloseReason::UNAUTHORIZED)) => Err(CloseReason::UNAUTHORIZED.into()),
            Action::Delete if !condition.is_empty() => match place {
                Ok(_place) => self.delete_if(id, name, condition).boxed().await,
                // The document is deleted already, so the condition is tested as on a missing one.
                Err(CloseReason::DELETED) => {
                    condition.check_write(&Current::default())?;
                    Ok(self.documents.delete(id, name).await.map(|()| Reply::DONE)?)
                }
                Err(refusal) => Err(refusal.into()),
            },
            // A plain deletion also works on a document that is damaged, or whose deletion was cut short.
            Action::Delete => Ok(self.documents.delete(id, name).await.map(|()| Reply::DONE)?),
            Action::Read { schema } => {
                let _place = place?;
                let schema = schema.as_deref().map(schema::parse).transpose()?;
                let guest = self.enter_existing(id, &token, LogNeed::Nothing, within).await?;
                let budget = self.documents.budget.clone();
                let work = guest.counted_bytes().saturating_mul(BYTES_PER_READ_BYTE);
                let bytes = budget.bytes_to_reserve_for_read(guest.memory_bytes(), work)?;

                // Wait for memory now, but hold none until the level is met, which may take a minute.
                drop(budget.reserve_capped(bytes).await?);
                let reserve = move || budget.try_reserve(bytes);
                in_session(guest, token, move |session| read(session, level, within, schema, reserve).boxed()).await
            }
            Action::Patch { body, key, majority } => {
                let _place = place?;
                let (patch, memory) = self.parse(&body).await?;

                // A condition must be tested against all edits. At a level with a quorum, that takes a commit.
                let is_conditional = !condition.is_empty() || patch.has_test();
                let need = if is_conditional { LogNeed::End } else { LogNeed::ReadOnce };
                let guest = self.enter_document(id, need, within).await?;
                let is_commit = level.asks_quorum() && is_conditional;

                // A patch that adds data waits until the memory account has room for documents to grow.
                if !patch.only_removes() {
                    guest.room_to_grow(0).await?;
                }

                // Once the patch is applied, its reservation becomes part of the document's counted memory.
                let memory = guest.charge().growth_within(memory);
                let write = Write { condition, ..self.prepare_write(id, key, &body, majority, within)? };
                let work = in_session(guest, token, move |session| {
                    let work = async move {
                        let _memory = memory;
                        if is_commit {
                            return write.commit(session, level, patch).boxed().await;
                        }
                        let mut results = Results::default();
                        let apply =
                            |root: &mut Edit<'_, Document>, stamp| patch.apply(root, stamp).map(|new| results = new);
                        let written = write.run(session, level, apply).await?;
                        Ok(written.reply(results))
                    };
                    work.boxed()
                });

                // It goes on if the caller leaves: the edit keeps its memory until it is stored, and a commit must settle its key.
                tokio::spawn(aside::task(work)).await.map_err(Reply::unavailable)?
            }
            Action::Versions(wish) => {
                let _place = place?;
                self.handle_versions_request(id, wish, key, token, level, within).boxed().await
            }
            Action::Adopt { state } => {
                let _place = place?;
                self.adopt(id, state, key).boxed().await
            }
        }
    }

    /// Parses a patch, and reserves the memory to apply it.
    ///
    /// That amount is known only after parsing. The first result is dropped with its reservation before the wait for
    /// the full one, or two requests could wait for each other's memory. So the text is parsed twice.
    async fn parse(&self, text: &str) -> Result<(Patch, Reservation), Reply> {
        let budget = &self.documents.budget;
        let parsed = body::parsed_bytes(text);
        let applied = {
            let _memory = budget.reserve(parsed).await?;
            Patch::parse(text)?.memory_bytes() + text.len() * BYTES_PER_BODY_BYTE
        };
        let memory = budget.reserve(parsed + applied).await?;
        Ok((Patch::parse(text)?, memory))
    }

    /// Deletes a document if `condition` holds.
    ///
    /// It tests the open document first, so that a false condition disconnects no client. Then it tests again while the
    /// document is closed, as an edit may have come in between.
    async fn delete_if(&self, id: ScopeId, name: Option<String>, condition: Condition) -> Outcome {
        let check = move |state: &State| condition.check_write(&Current::of(state));

        // A document that can't have any edits is tested as empty, without opening it.
        if self.shares_documents() || self.documents.open.has(id) || !self.documents.is_new(id).await {
            let check = check.clone();
            in_session(self.enter_document(id, LogNeed::End, LOG_WITHIN).await?, Token::new(id), move |session| {
                async move { session.node.core.read(|replica| check(replica.data::<Document>())).map(|()| Reply::DONE) }
                    .boxed()
            })
            .await?;
        } else {
            check(&State::new())?;
        }

        let is_deleted =
            self.documents.delete_if(id, name, Some(Box::new(move |state: &State| check(state).is_ok()))).await?;
        if is_deleted { Ok(Reply::DONE) } else { Err(super::condition::failed()) }
    }

    /// Collects the parameters of an edit to a document that the caller has entered. `key` is the hashed idempotency
    /// key, and `body` is hashed with it, to tell a repetition from another request with that key.
    pub(super) fn prepare_write(
        &self,
        id: ScopeId,
        key: Option<Hash>,
        body: &str,
        majority: bool,
        within: Duration,
    ) -> Result<Write, Reply> {
        let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let key = key.map(|key| IdempotencyKey { key, patch: hash(body), seconds });

        // The document may have been closed and opened again since it was entered. The keys are then those of the new
        // opening, which does no harm, as the closed node takes no edit.
        let keys = self.documents.repository.metadata.keys(id).ok_or(NodeError::Closed)?;
        let quota = self.settings.borrow().quota;
        Ok(Write { quota, key, keys, condition: Condition::default(), majority, within })
    }

    /// Enters a document, but answers 404 without opening it if it is not stored and can't still arrive. It can arrive
    /// if it is open, if other relays share documents, or if the session `token` names edits.
    pub(super) async fn enter_existing(
        &self,
        id: ScopeId,
        token: &Token,
        need: LogNeed,
        within: Duration,
    ) -> Result<Guest, Reply> {
        let repository = Arc::clone(&self.documents.repository);
        let may_come = self.documents.open.has(id) || self.shares_documents() || *token != Token::new(id);
        if !may_come && !self.documents.reading.run(move || repository.has(id)).await.map_err(Reply::unavailable)?? {
            return Err(not_found());
        }
        self.enter_document(id, need, within).await
    }

    /// Whether other relays may have a document that this one's store lacks.
    pub(super) fn shares_documents(&self) -> bool {
        !self.settings.borrow().config.is_lone()
    }

    /// Opens a document if necessary, and returns a guest of it. With an engine, it also waits up to `within` until the
    /// document has read its log to the end, so that the request sees the edits made at other relays.
    ///
    /// `need` says what will do if that end is out of reach. With `Nothing`, the relay's own store does during an
    /// outage. With `ReadOnce`, the log must have been read once since the document was opened. With `End`, the request
    /// fails.
    pub(super) async fn enter_document(
        &self,
        id: ScopeId,
        mut need: LogNeed,
        within: Duration,
    ) -> Result<Guest, Reply> {
        let Some(guest) = self.documents.open.enter(id, Who::Client).await? else {
            return Err(self.cluster.why_not_open(id).await.into());
        };
        // Only the log can tell that a document does not exist.
        if need == LogNeed::Nothing && self.shares_documents() && self.documents.is_new(id).await {
            need = LogNeed::ReadOnce;
        }
        if self.cluster.engine.read_log(id, need, within).await {
            Ok(guest)
        } else {
            Err(not_yet("this relay has not read the document's log from NATS to its end; nothing has changed"))
        }
    }
}

/// Parses the parameters `level`, a list of names with commas, and `age_ms` into the level that satisfies all of them.
pub(super) fn level(names: Option<&str>, age_ms: Option<u32>) -> Result<Level, Reply> {
    let unknown = "`level` must be eventual, session, bounded, quorum, linearizable, committed or stable";
    let least = age_ms.map_or(Level::eventual(), |ms| Level::bounded(Duration::from_millis(ms.into())));
    names.into_iter().flat_map(|names| names.split(',')).try_fold(least, |level, name| {
        Ok(level.and(match name {
            "bounded" if age_ms.is_none() => return Err(Reply::bad("the level `bounded` needs `age_ms`")),
            "eventual" | "bounded" => least,
            "session" => Level::session(),
            "quorum" => Level::quorum(),
            "linearizable" => Level::linearizable(),
            "committed" => Level::committed(),
            "stable" => Level::stable(),
            _ => return Err(Reply::bad(unknown)),
        }))
    })
}

/// Reads the document at `level`, and answers with its data as JSON, its entity tag and the new session token.
///
/// `reserve` takes the memory for the JSON once the level is reached. If it gives none, the request is refused as busy.
async fn read(
    mut session: Session<Document>,
    level: Level,
    within: Duration,
    schema: Option<crdt_core::plain::Shape>,
    reserve: impl Fn() -> Option<Reservation> + Send + Sync,
) -> Outcome {
    let core = Arc::clone(&session.node.core);
    let has_existed = core.read(|replica| exists(replica.data::<Document>()));
    let show = |data: &Document| {
        let mut memory = reserve()?;
        let json = super::read::document(data, schema.as_ref()).to_string();
        memory.resize(json.len());
        Some((json, Current::of_data(Some(data), has_existed), memory))
    };

    // The session calls `show` once the level is reached. The value is `None` if `reserve` has found no memory.
    let (data, current, _memory) =
        session.read(level, within, show).await.map_err(unread)?.value.ok_or(Shortage::Busy)?;
    let token = session.token().await?;

    // Data without entries is either a missing document, or one that was emptied.
    if !current.exists() && !core.read(|replica| current.is_emptied(replica.data::<Document>())) {
        return Err(not_found());
    }

    let tag = current.into_tag();
    let body = format!(r#"{{"data":{data},"etag":{},"session":{}}}"#, json!(tag), json!(token.to_string()));
    Ok(Reply::json(body).with_tag(Some(tag)))
}

/// The parameters of one edit over HTTP.
pub(super) struct Write {
    pub(super) quota: u64,
    pub(super) key: Option<IdempotencyKey>,
    pub(super) keys: Arc<Watch<IdempotencyKeys>>,
    pub(super) condition: Condition,
    /// Whether the answer waits until a majority of the voters has the edit.
    majority: bool,
    pub(super) within: Duration,
}

/// The answer to a write.
pub(super) struct Written {
    pub(super) body: Json,
    /// A repetition has none, as the document may have changed since its edit.
    tag: Option<String>,
}

impl Written {
    pub(super) fn new(token: &Token, current: Current) -> Self {
        Self { body: json!({ "session": token.to_string(), "replayed": false }), tag: Some(current.into_tag()) }
    }

    pub(super) fn replayed(token: &Token) -> Self {
        Self { body: json!({ "session": token.to_string(), "replayed": true }), tag: None }
    }

    /// Builds the answer to a write: its session token, the results of its operations, and the new entity tag if it has
    /// one.
    pub(super) fn reply(mut self, results: Results) -> Reply {
        results.write(&mut self.body);
        if let Some(tag) = &self.tag {
            self.body["etag"] = json!(tag);
        }
        Reply::ok(&self.body).with_tag(self.tag)
    }
}

impl Write {
    pub(super) fn is_repeated(&self) -> bool {
        self.key.is_some_and(|new| self.keys.read(|all| all.patch_of(&new.key).is_some()))
    }

    /// Waits for the session and the level, as a read does.
    pub(super) async fn wait(&self, session: &mut Session<Document>, level: Level) -> Result<(), Reply> {
        let core = Arc::clone(&session.node.core);
        if self.majority {
            core.read(|replica| replica.check_level(&Level::committed())).map_err(Reply::bad)?;
        }
        session.arrived(core.now().steady + self.within).await.map_err(|error| match error {
            WriteError::Node(error) => error.into(),
            missed => not_yet(missed),
        })?;
        if level != Level::eventual() {
            session.read(level, self.within, |_| ()).await.map_err(unread)?;
        }
        Ok(())
    }

    /// Applies `edit` as a plain edit, without a commit, and waits until it is durable.
    ///
    /// The idempotency key and the condition are checked under the same lock as the edit. A repetition makes no edit,
    /// and is answered as replayed.
    pub(super) async fn run(
        self,
        mut session: Session<Document>,
        level: Level,
        edit: impl FnOnce(&mut Edit<'_, Document>, Timestamp) -> Result<(), Reply>,
    ) -> Result<Written, Reply> {
        self.wait(&mut session, level).await?;
        let edited = Arc::clone(&session.node.core).change(|replica, now| {
            // `None` for a new key, else whether the key was used for this same patch.
            let earlier = self.key.and_then(|new| Some(self.keys.read(|all| all.patch_of(&new.key))? == new.patch));
            if earlier == Some(false) {
                return Ok(Err(key_reused()));
            }

            if earlier.is_none() {
                if !self.condition.is_empty()
                    && let Err(refusal) = self.condition.check_write(&Current::of(replica.data::<Document>()))
                {
                    return Ok(Err(refusal));
                }
                replica.set_quota(self.quota);
                let stamp = replica.stamp(now);

                // The caller has no replica, so it edits under a spare or a fresh id. The key is stored with the dot
                // (the id) of that edit.
                match replica.edit_as_guest(fresh_id(), now, |root| edit(root, stamp))? {
                    Ok(dot) => {
                        if let Some(key) = self.key {
                            self.keys.update(|all| all.add(Some(dot), key));
                        }
                    }
                    Err(refusal) => return Ok(Err(refusal)),
                }
            }

            // The answer's token must cover this edit, or the earlier one of a repetition. So it takes in all edits
            // here.
            session.inner.note_all_written(replica);
            Ok(Ok(earlier.is_none().then(|| Current::of(replica.data::<Document>()))))
        })??;

        // This waits for the disk, also if an earlier request has made the edit.
        let token = session.token().await?;
        if self.majority && session.acked(Ack::Majority, self.within).await.is_err() {
            let detail =
                "the patch is stored here, but a majority has not confirmed it in time; repeat it with its key";
            return Err(Reply::problem(503, "unconfirmed", detail));
        }
        Ok(edited.map_or_else(|| Written::replayed(&token), |current| Written::new(&token, current)))
    }
}

/// Runs `work` with a session that continues from `token`, and returns its outcome.
///
/// The future is polled on the document's worker. So requests queue for a busy document as the frames of clients do,
/// without blocking a thread each.
pub(super) async fn in_session(
    guest: Guest,
    token: Token,
    work: impl FnOnce(Session<Document>) -> BoxFuture<'static, Outcome> + Send + 'static,
) -> Outcome {
    struct Woken(Notify);
    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.notify_one();
        }
    }

    let driver = guest.node().core.driver();
    let woken = Arc::new(Woken(Notify::new()));
    let mut work = async move { work(guest.node().resume(token).map_err(bad_session)?).await }.boxed();
    loop {
        let waker = Waker::from(Arc::clone(&woken));
        let polled = driver.call(move |_| (work.poll_unpin(&mut Context::from_waker(&waker)), work));
        work = match polled.await.ok_or(NodeError::Closed)? {
            (Poll::Ready(outcome), _) => return outcome,
            (Poll::Pending, work) => work,
        };
        woken.0.notified().await;
    }
}

/// Converts the failure of a read into a reply.
pub(super) fn unread<R>(error: ReadError<R>) -> Reply {
    match error {
        ReadError::Level(error) => Reply::bad(error),
        ReadError::Node(error) => error.into(),
        missed => not_yet(missed),
    }
}

pub(super) fn not_found() -> Reply {
    Reply::problem(404, "not_found", "this relay has no edit of this document")
}

pub(super) fn key_reused() -> Reply {
    Reply::problem(422, "key_reused", "this `Idempotency-Key` was used for another request")
}

pub(super) fn not_yet(why: impl std::fmt::Display) -> Reply {
    Reply::problem(503, "not_yet", why)
}

fn bad_session(why: impl std::fmt::Display) -> Reply {
    Reply::problem(400, "bad_session", format_args!("`session`: {why}"))
}
