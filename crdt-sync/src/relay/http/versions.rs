//! Carries out a request about the versions of a document.
//!
//! A [`Wish`] says what to do with the versions. An erasure takes deleted data out of them for good, and a fork is a
//! new document that adopts the state of one.

mod json;
pub(super) mod request;

use std::cell::Cell;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crdt_core::Document;
use crdt_core::changes::{Path, Step};
use crdt_core::clocks::DotSet;
use crdt_core::codec::DEPTH_MAX;
use crdt_core::dot_store::DotStore as _;
use crdt_core::migrations::Migration;
use crdt_core::plain::{Shape, Type};
use futures_util::FutureExt as _;
use serde_json::{Value as Json, json};

use self::request::Wish;
use super::document::{LOG_WITHIN, Outcome, Write, in_session, not_found, unread};
use super::once::{Once, RequestKey};
use super::reply::Reply;
use super::{Api, read, schema};
use crate::primitives::{Level, ScopeId, StorageFault, Token};
use crate::relay::base::budget::Shortage;
use crate::relay::cluster::engine::LogNeed;
use crate::relay::documents::existence::exists;
use crate::relay::documents::open::Guest;
use crate::relay::documents::versions::history::{BYTES_PER_STORED_BYTE, VersionStore};
use crate::relay::documents::versions::{Saved, State, Trouble, own_limits};

/// Each entry is copied with its whole path, so a small document with long keys could take gigabytes.
const WEIGHT_MAX: usize = 256 << 20;
/// So many times the memory of a read go into a comparison of two states, and into an edit of a whole one.
const TO_COMPARE: usize = 3;
const TO_EDIT: usize = 6;
/// A fork holds its encoded state so many times on the way to the store.
const FORK_COPIES: usize = 8;

impl Api {
    /// Performs a request about the versions of a document. It first waits for the session `token` and the `level`, as
    /// a read does.
    pub(super) async fn handle_versions_request(
        &self,
        document: ScopeId,
        wish: Wish,
        key: Option<RequestKey>,
        token: Token,
        level: Level,
        within: Duration,
    ) -> Outcome {
        // During an outage of the engine, a request that builds on the present state needs the log to have been read
        // once.
        let writes = matches!(wish, Wish::Save { .. } | Wish::Erase { .. } | Wish::Restore { .. });
        let need = if writes { LogNeed::ReadOnce } else { LogNeed::Nothing };
        let guest = self.enter_existing(document, &token, need, within).await?;
        in_session(guest.clone(), token.clone(), move |mut session| {
            async move { session.read(level, within, |_| Reply::DONE).await.map(|answer| answer.value).map_err(unread) }
                .boxed()
        })
        .await?;

        let history = guest.history.clone().ok_or(Trouble::Off)?;
        match wish {
            Wish::List => {
                history
                    .with_archive(|store| {
                        Ok(Reply::ok(&json!({ "versions": versions_as_json(store, &store.read()?) })))
                    })
                    .await
            }
            Wish::Save { name } => {
                let once = self.once(document, key)?;
                let saved = history.with_store(move |store| save(store, name.as_deref(), &once)).await;
                history.report_failure(&saved);
                saved?
            }
            Wish::View { id, schema } => {
                history.with_store(move |store| read_version(store, id, schema.as_deref())).await
            }
            Wish::Encode { id, only_shown: true } => {
                history.with_memory(TO_COMPARE, move |store, _memory| encode_shown(store, id)).await
            }
            Wish::Encode { id, only_shown: false } => {
                history.with_archive(move |store| Ok(Reply::bytes(&view(&store.read()?, id)?.encode()))).await
            }
            Wish::Diff { from, to } => {
                history.with_memory(TO_COMPARE, move |store, _memory| diff(store, from, to)).await
            }
            Wish::Delete { id } => {
                let once = self.once(document, key)?;
                let delete =
                    move |store: &mut VersionStore| if store.delete(id)? { Ok(()) } else { Err(no_version(id)) };
                history.with_archive(move |store| once.run(guest.node(), || delete(store))).await
            }
            Wish::DeleteAll => {
                let once = self.once(document, key)?;
                history.with_archive(move |store| once.run(guest.node(), || Ok(store.delete_all()?))).await
            }
            Wish::Erase { path, force, schema } => {
                if let Some(count) = self.once(document, key)?.earlier()? {
                    return Ok(Reply::ok(&json!({ "erased": count })));
                }

                // First erase what the document itself still hides, and then what only its versions have.
                let shape = schema.as_ref().map_or(Ok(Shape::new(Type::Any)), schema::shape_of)?;
                let kept = Arc::new(OnceLock::new());

                // This does no work on the versions. It only reserves the memory for both steps.
                let _memory = history.with_memory(TO_COMPARE, |_, memory| Ok::<_, Reply>(memory)).await?;
                erase_hidden_data(
                    guest,
                    token,
                    self.prepare_write(document, None, "", false, within)?,
                    (shape, path.clone()),
                    Arc::clone(&kept),
                )
                .await?;

                let count =
                    self.documents.erase(document, move |saved, state| erase(saved, state, &path, force)).await?;
                let kept = kept.get().filter(|kept| !kept.is_empty()).map(|kept| ("kept", json::paths(kept)));

                // A stored key has no room for the paths at which data may stay. So such an erasure is repeated in full.
                if key.is_some() && kept.is_none() {
                    let guest = self.enter_document(document, LogNeed::Nothing, within).await?;
                    let once = self.once(document, key)?;
                    let stored = self.documents.versions.threads.run(move || once.store(guest.node(), count));
                    stored.await.map_err(Reply::unavailable)??;
                }
                Ok(Reply::ok(&kept.into_iter().chain([("erased", count.into())]).collect()))
            }
            Wish::Restore { id, except, key, majority } => {
                let write =
                    self.prepare_write(document, key, &json!(["restore", id, except]).to_string(), majority, within)?;
                // A repetition makes no edit, and its version may be gone.
                let (old, memory) = if write.is_repeated() {
                    None
                } else {
                    Some(
                        history
                            .with_memory(TO_EDIT, move |store, memory| {
                                prepare_restore(store, id).map(|old| (old, memory))
                            })
                            .await?,
                    )
                }
                .unzip();

                let _growth = memory.map(|memory| guest.charge().growth_within(memory));
                restore(guest, token, write, old, except).await
            }
        }
    }

    /// Completes a fork: makes `state`, an encoded version in base64, the content of a new document. Fails with 409 if
    /// that document exists. A repetition with the same `key` needs no state.
    pub(super) async fn adopt(&self, document: ScopeId, state: String, key: Option<RequestKey>) -> Outcome {
        let budget = &self.documents.budget;

        // Reserve memory by the encoded size, with a cap: however small its entries are, the state was that of a
        // document which a relay could hold.
        let most = state.len().saturating_mul(BYTES_PER_STORED_BYTE * TO_COMPARE).min(budget.document_max() * 4);
        let memory = budget.reserve_capped(most.max(state.len().saturating_mul(FORK_COPIES))).await?;
        let decode = move || State::decode_within(&STANDARD.decode(state).ok()?, own_limits()).ok();
        let state = self.documents.versions.threads.run(decode).await.ok().flatten();

        let quota = self.settings.borrow().quota;
        let guest = self.enter_document(document, LogNeed::End, LOG_WITHIN).await?;
        let once = self.once(document, key)?;

        // Afterwards, the reservation becomes part of the document's counted memory.
        let _growth = guest.charge().growth_within(memory);
        in_session(guest, Token::new(document), move |mut session| {
            let adopt = async move {
                Arc::clone(&session.node.core).change(|replica, now| {
                    let state = match (once.earlier(), state) {
                        (Ok(None), Some(state)) => state,
                        (Ok(None), None) => {
                            return Ok(Err(Reply::unavailable(
                                "the relay that runs the new document can't read the version",
                            )));
                        }
                        (earlier, _) => {
                            session.inner.note_all_written(replica);
                            return Ok(earlier.map(drop));
                        }
                    };
                    let edit = state.seen().iter().next();
                    replica.set_quota(quota);

                    // This takes the state only if the document does not exist yet. If it has this very state, the
                    // request is a repetition, and succeeds without a change.
                    let adopted = replica.begin_as(state, now, exists, |why| Reply::problem(409, "conflict", why));
                    if matches!(adopted, Ok(Ok(()))) {
                        once.add(edit, 0);
                    }
                    session.inner.note_all_written(replica);
                    adopted
                })??;
                Ok(Reply::ok(&json!({ "session": session.token().await?.to_string() })))
            };
            adopt.boxed()
        })
        .await
    }
}

/// Lists the saved versions as JSON, each with the users who have edited since the one before.
fn versions_as_json(store: &VersionStore, saved: &Saved) -> Vec<Json> {
    json::versions(saved, &store.node.core.read(|replica| json::authors(replica.data::<Document>())))
}

/// Saves the present state as a version, and answers with its description. A repetition gets that of the first request's
/// version. The outer error says why no version could be saved.
fn save(store: &mut VersionStore, name: Option<&str>, once: &Once) -> Result<Outcome, Trouble> {
    let (saved, id) = match once.earlier() {
        Err(reused) => return Ok(Err(reused)),
        Ok(Some(id)) => (store.read()?, id),
        Ok(None) => {
            let saved = store.save(&store.durable_state()?, name)?;
            let id = saved.versions().last().expect("a save leaves a version").id;
            once.store(&store.node, id)?;
            (saved, id)
        }
    };
    let version = versions_as_json(store, &saved).into_iter().find(|version| version["id"] == id);
    Ok(version.map(|version| Reply::ok(&version)).ok_or_else(|| no_version(id)))
}

fn view(saved: &Saved, id: u64) -> Result<State, Reply> {
    saved.view(id).ok_or_else(|| no_version(id))
}

/// Answers with the bytes of the version `id`, without what no reader sees. A fork may have other readers than its original.
fn encode_shown(store: &VersionStore, id: u64) -> Outcome {
    let state = view(&store.read()?, id)?;
    check_weight(&state, &DotSet::new())?;
    Ok(Reply::bytes(&state.shown_part(&Shape::new(Type::Any), None).encode()))
}

/// Answers with the data of the version `id` as JSON, read by `schema` if there is one.
fn read_version(store: &VersionStore, id: u64, schema: Option<&str>) -> Outcome {
    let schema = schema.map(schema::parse).transpose()?;
    let state = view(&store.read()?, id)?;
    let lacked = fields_lacked(&state, &store.durable_state()?, schema.as_ref());
    Ok(reply_with_skipped(("data", read::document(&state, schema.as_ref())), &lacked))
}

/// Lists the fields that a migration has filled between two states. The relay cannot run migrations, so it does not
/// know the earlier content of those fields, and reports them as skipped.
fn fields_lacked(earlier: &State, later: &State, schema: Option<&Shape>) -> Vec<Path> {
    Migration::fields_lacked(earlier, later, schema.unwrap_or(&Shape::new(Type::Any)), &[])
}

/// Builds a reply with the field `answer`, and with a field `skipped` if any paths were skipped.
fn reply_with_skipped(answer: (&str, Json), skipped: &[Path]) -> Reply {
    let skipped = (!skipped.is_empty()).then(|| ("skipped", json::paths(skipped)));
    Reply::ok(&skipped.into_iter().chain([answer]).collect())
}

/// Answers with the changes from the version `from` to the version `to`, or to the present state. Changes in fields
/// that a migration has filled are left out, and named as skipped.
fn diff(store: &VersionStore, from: u64, to: Option<u64>) -> Outcome {
    let saved = store.read()?;
    let from = view(&saved, from)?;
    let to = to.map_or_else(|| Ok(store.durable_state()?), |to| view(&saved, to))?;
    check_difference(&from, &to)?;
    let lacked = [fields_lacked(&from, &to, None), fields_lacked(&to, &from, None)].concat();
    let mut changes = from.changes_to(&to);
    changes.retain(|change| !lacked.iter().any(|field| change.path.starts_with(field)));
    Ok(reply_with_skipped(("changes", json::changes(&changes)), &lacked))
}

/// Returns the state of the version `id`, if it can be restored. It saves the present state first, as a relay has no
/// undo.
fn prepare_restore(store: &mut VersionStore, id: u64) -> Result<State, Reply> {
    let old = view(&store.read()?, id)?;
    let present = store.durable_state()?;

    // The document can lack edits of a version, as after a rescue from damage. They may still arrive, and would then be
    // there twice.
    if !old.seen().is_subset(present.seen()) {
        return Err(Reply::problem(409, "conflict", "the version has edits that the document lacks; fork it instead"));
    }

    // Refuse a restore whose differences would take too much memory.
    check_difference(&old, &present)?;
    store.save(&present, None)?;
    Ok(old)
}

/// Edits the document so that it shows the state `old` again, apart from the fields in `except`. The answer lists the
/// paths that were skipped.
///
/// `old` is `None` for a repetition of an earlier request, for which `write.run` makes no edit. If it does ask for one,
/// the idempotency key has expired in between.
async fn restore(guest: Guest, token: Token, write: Write, old: Option<State>, except: Vec<Vec<String>>) -> Outcome {
    in_session(guest, token, move |session| {
        let restore = async move {
            let stays = |path: &[Step]| except.iter().any(|field| lies_in(field, path));
            let mut skipped = Vec::new();
            let written = write.run(session, Level::eventual(), |root, _| {
                let old = old.ok_or_else(|| Reply::unavailable("the `Idempotency-Key` has just expired"))?;
                skipped = old.restore_except(root, &stays);
                Ok(())
            });
            let mut answer = written.await?.body;
            answer["skipped"] = json::paths(&skipped);
            Ok(Reply::ok(&answer))
        };
        restore.boxed()
    })
    .await
}

/// Edits the document to remove data that it still holds but no longer shows, at and below the path `below`. An example
/// is what others wrote into an item while that was being removed. `kept` receives the paths where some hidden data may
/// stay.
async fn erase_hidden_data(
    guest: Guest,
    token: Token,
    write: Write,
    (shape, below): (Shape, Vec<Json>),
    kept: Arc<OnceLock<Vec<Path>>>,
) -> Outcome {
    in_session(guest, token, move |session| {
        let erase_hidden_data = async move {
            // Leave a missing document alone, as even an empty edit would create it.
            if !session.node.core.read(|replica| exists(replica.data::<Document>())) {
                return Ok(Reply::DONE);
            }
            session.node.core.read(|replica| check_weight(replica.data::<Document>(), &DotSet::new()))?;

            // A path is meant if it begins with `below`.
            let is_meant = |path: &[Step]| path.iter().map(json::step).take(below.len()).eq(below.iter().cloned());
            let written = write.run(session, Level::eventual(), |root, _| {
                // Remove what was written into items during their removal, wherever it lies. Then remove all else at
                // the meant paths that a reader with this shape does not see, such as overruled values.
                root.sweep_hidden();
                kept.get_or_init(|| root.erase_hidden(&shape, &is_meant));
                Ok(())
            });
            written.await.map(|_| Reply::DONE)
        };
        erase_hidden_data.boxed()
    })
    .await
}

/// An item comes and goes as a whole, so no name leads into one.
fn lies_in(field: &[String], path: &[Step]) -> bool {
    let is_same = |(name, step): (&String, &Step)| match step {
        Step::Field(field) => field == name,
        Step::Key(key) => key.to_json_key() == *name,
        _ => false,
    };
    field.len() <= path.len() && field.iter().zip(path).all(is_same)
}

/// Erases from the saved versions the data that `state` has deleted, at and below the path `below`. Returns the number
/// of erased entries. On an error, the caller discards `saved`.
fn erase(saved: &mut Saved, state: &State, below: &[Json], force: bool) -> Result<u64, Reply> {
    check_weight(state, &DotSet::new())?;

    // Of entries that the document has never held, nobody can tell whether they were deleted. Only `force` erases them.
    let unknown = saved.erase_unknown(state);
    if unknown > 0 && !force {
        return Err(Reply::problem(
            409,
            "conflict",
            "versions have edits that the document lacks; `force` erases all of those",
        ));
    }

    // A list index in the path matches no item, so it is refused instead of erasing nothing.
    let has_index = Cell::new(false);
    let is_same = |(given, step): (&Json, &Step)| {
        has_index.set(has_index.get() || given.is_number() && matches!(step, Step::Item { .. }));
        *given == json::step(step)
    };
    let count =
        unknown + saved.erase_where(state, &|path| below.len() <= path.len() && below.iter().zip(path).all(is_same));
    if has_index.get() { Err(Reply::bad("`path` must name an item by its id, or end at its list")) } else { Ok(count) }
}

fn check_difference(one: &State, other: &State) -> Result<(), Reply> {
    check_weight(one, &other.live()).and_then(|()| check_weight(other, &one.live()))
}

/// Refuses data whose entries, apart from those in `without`, would exceed [`WEIGHT_MAX`] when each is copied with its
/// path.
fn check_weight(data: &Document, without: &DotSet) -> Result<(), Reply> {
    let mut weight = 0;
    data.visit(&mut |dots, place| {
        if weight <= WEIGHT_MAX && !without.contains(dots.first()) {
            weight += Document::weigh(&data.entry(dots.first(), &place), DEPTH_MAX).unwrap_or(0);
        }
    });
    if weight <= WEIGHT_MAX { Ok(()) } else { Err(Reply::too_large("with their paths, the values take over 256 MiB")) }
}

fn no_version(id: u64) -> Reply {
    Reply::problem(404, "no_version", format_args!("there is no version {id}: it may have been dropped"))
}

impl From<Trouble> for Reply {
    fn from(trouble: Trouble) -> Self {
        match trouble {
            Trouble::Off => {
                Self::problem(404, "no_versions", "this relay keeps no versions; the table [versions] switches them on")
            }
            Trouble::Busy => Shortage::Busy.into(),
            Trouble::MemoryLimit => Shortage::Limit.into(),
            Trouble::Empty => not_found(),
            Trouble::Full => {
                Self::problem(413, "versions_full", "this version and the named ones exceed the limits: delete one")
            }
            Trouble::Unreadable(fault) => {
                error!(%fault, "versions can't be read");
                let is_damage = matches!(fault, StorageFault::Damaged(_));
                Self::problem(500, if is_damage { "versions_damaged" } else { "versions_newer" }, fault)
            }
            Trouble::Node(error) => error.into(),
        }
    }
}
