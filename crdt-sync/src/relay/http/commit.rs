//! A conditional patch at a strong level. It is a commit, so it has one order with the commits of clients.
//!
//! The voters decide a commit, so its `Idempotency-Key` cannot be in the same write. The key is stored as begun before the
//! commit, and as done or unused after it. A repetition that finds it begun is refused: it must not commit twice.
//!
//! The answer has the token of a session with the edits that the caller has read and written.

use std::sync::Arc;
use std::time::Duration;

use crdt_core::{Document, Edit};

use super::condition::Current;
use super::document::{Outcome, Write, Written, key_reused, not_yet};
use super::patch::Patch;
use super::reply::Reply;
use super::results::Results;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::random::fresh_id;
use crate::drive::core::watch::Watch;
use crate::drive::node::commit::CommitError;
use crate::drive::node::session::Session;
use crate::primitives::{Level, NodeError};
use crate::relay::base::idempotency::{Hash, IdempotencyKey, IdempotencyKeys, UNUSED};
use crate::relay::documents::existence::exists;

/// The least time that a store which votes alone has to create a document. It waits only for its own disk, as for a plain patch.
/// Giving up after its claim would leave a document without edits in the list, and a webhook about that.
const LONE_CREATE_WITHIN: Duration = Duration::from_secs(10);

/// Marks a key as in use by a running commit. Repetitions wait for this, so they find a key begun only if its request
/// has ended in doubt.
struct KeyLock(Arc<Watch<IdempotencyKeys>>, Hash);

impl Drop for KeyLock {
    fn drop(&mut self) {
        self.0.update(|all| all.committing.remove(&self.1));
    }
}

/// Returns the value that is stored in place of the patch's hash while its commit is under way: that hash, inverted.
fn begun_marker(key: IdempotencyKey) -> Hash {
    key.patch.map(|byte| !byte)
}

impl Write {
    /// Applies `patch` as a commit, which the document's voters put in order. The condition is checked inside the
    /// commit. A repetition of a finished request only gets its answer again.
    pub(super) async fn commit(self, mut session: Session<Document>, level: Level, patch: Patch) -> Outcome {
        // Requests with the same key take turns.
        let mut _lock = None;
        if let Some(IdempotencyKey { key, .. }) = self.key {
            self.keys.when(|all| all.committing.insert(key).then_some(())).await;
            _lock = Some(KeyLock(Arc::clone(&self.keys), key));
        }

        // Wait until the edits of the caller's session are here, and the consistency level is met.
        self.wait(&mut session, level).await?;

        // A key that is known has a finished commit, one in doubt, or another patch.
        let core = Arc::clone(&session.node.core);
        if let Some(given) = self.key
            && let Some(stored_hash) = self.keys.read(|all| all.patch_of(&given.key))
        {
            if stored_hash != given.patch {
                return Err(if stored_hash == begun_marker(given) { in_doubt() } else { key_reused() });
            }

            // The token of the answer must cover the earlier commit, so all edits here count as the session's writes.
            core.ask(|replica, _, _| session.inner.note_all_written(replica))?;
            return Ok(Written::replayed(&session.token().await?).reply(Results::default()));
        }

        // Try the patch on a draft that is thrown away. This checks the quota, and lets a patch fail before it has
        // written anything. The caller has no replica, so it edits as a guest, under a spare or a fresh id.
        let (stamp, has_existed) = core.change(|replica, now| {
            replica.set_quota(self.quota);
            let stamp = replica.stamp(now);
            let current = Current::of(replica.data::<Document>());
            let trial = replica.draft_as_guest(fresh_id(), now, |root| {
                self.condition.check_write(&current)?;
                patch.apply(root, stamp).map(drop)
            })?;
            Ok(trial.map(|_| (stamp, current.exists())))
        })??;

        // From here on, a repetition finds the key begun, even after a crash.
        self.store_key(&session, begun_marker).await?;
        let is_lone_create = !has_existed && core.read(AnyReplica::votes_alone);
        let within = if is_lone_create { self.within.max(LONE_CREATE_WITHIN) } else { self.within };
        let committed = session.commit(within, |root: &mut Edit<'_, Document>| {
            if !self.condition.is_empty() {
                self.condition.check_write(&Current::of_data(root.view(), has_existed))?;
            }
            let results = patch.apply(root, stamp)?;
            Ok::<_, Reply>((results, Current::of_data(root.view(), true)))
        });

        let committed = committed.await;

        // If the outcome is unknown, the key stays begun. Only a sure refusal frees it again.
        let refusal = match committed {
            Ok((results, current)) => {
                if !has_existed && !self.condition.is_empty() {
                    ensure_exists(&mut session)?;
                }

                // The patch's own hash marks the key as done.
                self.store_key(&session, |key| key.patch).await?;
                return Ok(Written::new(&session.token().await?, current).reply(results));
            }
            Err(CommitError::Refused(refusal)) => refusal,
            Err(CommitError::OverQuota(over)) => over.into(),
            Err(CommitError::Node(error @ NodeError::Refused(_))) => error.into(),
            Err(CommitError::Node(error)) => return Err(error.into()),
            Err(CommitError::Unknown { .. }) => {
                return Err(Reply::problem(
                    503,
                    "unconfirmed",
                    "the commit is not decided yet, and may still take effect",
                ));
            }
            Err(CommitError::NoMajority) => not_yet("most voters could not be reached, so nothing was committed"),
            Err(CommitError::Contended { .. } | CommitError::Busy | CommitError::NotYet) => {
                not_yet("other commits came first, so nothing was committed")
            }
        };

        self.store_key(&session, |_| UNUSED).await?;
        Err(refusal)
    }

    /// Stores the request's idempotency key, if it has one, and waits until it is durable. `state` gives the value for
    /// it: begun, done or unused. It makes no edit, as that would make the document exist.
    async fn store_key(&self, session: &Session<Document>, state: fn(IdempotencyKey) -> Hash) -> Result<(), Reply> {
        let (Some(key), core) = (self.key, &session.node.core) else { return Ok(()) };

        // The store adds the key to its next write. So force a write, and wait until its ticket is durable.
        let ticket = core.ask(|replica, _, now| {
            self.keys.update(|all| all.add(None, IdempotencyKey { patch: state(key), ..key }));
            replica.store_without_edit(now)
        })?;
        Ok(core.reach(ticket).await?)
    }
}

/// Makes an empty edit if a commit that was to create the document has written nothing, so that the document exists
/// afterwards, as after a plain patch.
fn ensure_exists(session: &mut Session<Document>) -> Result<(), Reply> {
    Arc::clone(&session.node.core).change(|replica, now| {
        if exists(replica.data::<Document>()) {
            return Ok(Ok(()));
        }
        let edited = replica.edit_as_guest(fresh_id(), now, |_| Ok::<_, Reply>(()))?;
        session.inner.note_all_written(replica);
        Ok(edited.map(drop))
    })?
}

fn in_doubt() -> Reply {
    let detail = "an earlier request with this key may have been committed: read the document, and use a new key";
    Reply::problem(500, "in_doubt", detail)
}
