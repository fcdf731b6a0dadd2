//! A conditional patch at a strong level. It is a commit, so it has one order with the commits of clients.
//!
//! The voters decide a commit, so its `Idempotency-Key` cannot be in the same write. The key is stored as begun before the
//! commit, and as done or unused after it. A repetition that finds it begun is refused: it must not commit twice.

use std::sync::Arc;

use crdt_core::{Document, Edit};

use super::condition::Current;
use super::document::{Outcome, Write, Written, key_reused, not_yet};
use super::patch::Patch;
use super::reply::Reply;
use super::results::Results;
use crate::drive::core::random::fresh_id;
use crate::drive::core::watch::Watch;
use crate::drive::node::commit::CommitError;
use crate::drive::node::session::Session;
use crate::relay::base::idempotency::{Hash, IdempotencyKey, IdempotencyKeys, UNUSED};
use crate::terms::{Level, NodeError};

/// Repetitions wait for this, so they find a key begun only if its request has ended in doubt.
struct KeyLock(Arc<Watch<IdempotencyKeys>>, Hash);

impl Drop for KeyLock {
    fn drop(&mut self) {
        self.0.update(|all| all.committing.remove(&self.1));
    }
}

fn begun(key: IdempotencyKey) -> Hash {
    key.patch.map(|byte| !byte)
}

impl Write {
    pub(super) async fn commit(self, mut session: Session<Document>, level: Level, patch: Patch) -> Outcome {
        let mut _lock = None;
        if let Some(IdempotencyKey { key, .. }) = self.key {
            self.keys.when(|all| all.committing.insert(key).then_some(())).await;
            _lock = Some(KeyLock(Arc::clone(&self.keys), key));
        }
        self.wait(&mut session, level).await?;
        let core = Arc::clone(&session.node.core);
        if let Some(new) = self.key
            && let Some(earlier) = self.keys.read(|all| all.patch_of(&new.key))
        {
            if earlier != new.patch {
                return Err(if earlier == begun(new) { in_doubt() } else { key_reused() });
            }
            core.ask(|replica, _, _| session.inner.note_all_written(replica))?;
            return Ok(Written::replayed(&session.token().await?).reply(Results::default()));
        }
        // A trial checks the quota, and lets a patch fail before it has written anything.
        let (stamp, has_existed) = core.change(|replica, now| {
            replica.set_quota(self.quota);
            let (stamp, current) = (replica.stamp(now), Current::of(replica.data::<Document>()));
            let trial = replica.draft_as_guest(fresh_id(), now, |root| {
                self.condition.check_write(&current)?;
                patch.apply(root, stamp).map(drop)
            })?;
            Ok(trial.map(|_| (stamp, current.exists())))
        })??;
        self.store_key(&mut session, begun).await?;
        let committed = session.commit(self.within, |root: &mut Edit<'_, Document>| {
            if !self.condition.is_empty() {
                self.condition.check_write(&Current::of_data(root.view(), has_existed))?;
            }
            let results = patch.apply(root, stamp)?;
            Ok::<_, Reply>((results, Current::of_data(root.view(), true)))
        });
        let committed = committed.await;
        let refusal = match committed {
            Ok((results, current)) => {
                self.store_key(&mut session, |key| key.patch).await?;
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
        self.store_key(&mut session, |_| UNUSED).await?;
        Err(refusal)
    }

    /// An empty edit takes the key to the disk.
    async fn store_key(&self, session: &mut Session<Document>, state: fn(IdempotencyKey) -> Hash) -> Result<(), Reply> {
        let Some(key) = self.key else { return Ok(()) };
        session.node.core.change(|replica, now| {
            let dot = replica.edit_as_guest(fresh_id(), now, |_| Ok::<_, Reply>(()))?;
            Ok(dot.map(|dot| self.keys.update(|all| all.add(dot, IdempotencyKey { patch: state(key), ..key }))))
        })??;
        session.token().await?;
        Ok(())
    }
}

fn in_doubt() -> Reply {
    let detail = "an earlier request with this key may have been committed: read the document, and use a new key";
    Reply::problem(500, "in_doubt", detail)
}
