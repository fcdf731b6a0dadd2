//! The saved versions of a document: on this device, or at the relay.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crdt_core::Causal;
use crdt_core::archive::{Archive, Retention};
use crdt_core::changes::Path;
use crdt_core::migrations::Migrator;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value as Json, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{Doc, Documents, Promise, Schema};
use crate::backends::log::Catalog as _;
use crate::drive::core::later::Later;
use crate::drive::node::error::Error;
use crate::platform::time::now_ms;
use crate::primitives::{ErrorKind, NodeError, ScopeId};

/// So long a call waits for edits to reach the relay, or this device.
const SYNC_WITHIN: Duration = Duration::from_secs(5);

/// The metadata of a saved version.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SavedVersion {
    /// Its number on this device, or at the relay. Later versions have higher ones.
    pub id: u64,
    /// A version without a name may be dropped to keep the limits.
    pub name: Option<String>,
    /// When it was saved.
    pub time: SystemTime,
}

/// Saves, lists and restores the versions of one document. It keeps the document open.
pub struct Versions<S: Schema> {
    doc: Doc<S>,
    is_at_relay: bool,
}

impl<S: Schema> Doc<S> {
    /// Returns the versions on this device, within the default [`Retention`]. They are deleted with the document.
    #[must_use]
    pub fn versions(&self) -> Versions<S> {
        Versions { doc: self.clone(), is_at_relay: false }
    }

    /// Returns the versions that the relay keeps for all users. The relay's configuration needs the tables `[api]` and
    /// `[versions]`.
    #[must_use]
    pub fn relay_versions(&self) -> Versions<S> {
        Versions { doc: self.clone(), is_at_relay: true }
    }
}

impl<S: Schema> Versions<S> {
    /// Saves the document, and returns the id of the version. At the relay, it first waits for the sync.
    ///
    /// # Errors
    /// [`OverQuota`](ErrorKind::OverQuota) if it does not fit beside the named versions.
    pub fn save<'n>(&self, name: impl Into<Option<&'n str>>) -> Promise<u64> {
        let name = name.into().map(str::to_owned);
        if self.is_at_relay {
            return self.spawn(async move |doc| {
                doc.synced(SYNC_WITHIN).await?;
                Ok(described(&serde_json::from_slice(
                    &ask(&doc, "POST", "", json!({ "name": name }).to_string()).await?,
                )?)?
                .id)
            });
        }

        // A version must not hold edits that a crash can take from the document.
        let state = self.doc.node().read_causal(Causal::clone);
        let stored = self.doc.node().edit(|_| ());
        self.locally(true, move |archive| {
            stored.wait()?;
            Ok(archive.save(&state, name.as_deref(), now_ms(), Retention::default())?)
        })
    }

    /// Returns all versions, the oldest first.
    pub fn list(&self) -> Promise<Vec<SavedVersion>> {
        if self.is_at_relay {
            return self.spawn(async |doc| match ask(&doc, "GET", "", String::new()).await {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
                answer => serde_json::from_slice::<Json>(&answer?)?["versions"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(described)
                    .collect(),
            });
        }
        self.locally(false, |archive| {
            let time = |ms| UNIX_EPOCH + Duration::from_millis(ms);
            Ok(archive
                .versions()
                .map(|it| SavedVersion { id: it.id, name: it.name.clone(), time: time(it.time_ms) })
                .collect())
        })
    }

    /// Returns the data of a version, taken through the migrations that were passed to [`Doc::migrate`].
    ///
    /// # Errors
    /// Here and below: [`NotFound`](ErrorKind::NotFound) if there is no such version.
    pub fn view(&self, id: u64) -> Promise<Causal<S>> {
        let saved = self.saved(id);
        self.spawn(async |doc| doc.migrated(saved.await?, |migrator| migrator))
    }

    /// Loads the state of a version as it was saved, without migrations, from the relay or from this device.
    fn saved(&self, id: u64) -> Promise<Causal<S>> {
        if self.is_at_relay {
            return self.spawn(async move |doc| {
                Ok(Causal::decode(&ask(&doc, "GET", &format!("/{id}?format=bytes"), String::new()).await?)?)
            });
        }
        self.locally(false, move |archive| archive.view(id).ok_or_else(not_found))
    }

    /// Makes the document look like a version, in one edit that can be undone. Concurrent edits stay. Returns the places that
    /// [cannot be restored](Causal::restore_into). The version goes through the migrations, as for a [view](Self::view).
    pub fn restore(&self, id: u64) -> Promise<Vec<Path>> {
        let old = self.saved(id);
        self.spawn(async |doc| {
            let old = old.await?;
            let is_known = || doc.node().read_causal(|state| old.seen().is_subset(state.seen()));
            if !is_known() && (doc.synced(SYNC_WITHIN).await.is_err() || !is_known()) {
                return Err(Error::new(ErrorKind::Offline, "the version has edits that have not arrived here"));
            }
            let seen = doc.node().read_causal(|state| state.seen().clone());
            let old = doc.migrated(old, |migrator| migrator.for_restore(seen.clone()).at(now_ms()))?;
            doc.node().merge_migration(Migrator::drafts(&old));
            doc.edit(|root, _| old.restore_into(root)).await
        })
    }

    /// Deletes a version. At the relay, only admins may.
    pub fn delete(&self, id: u64) -> Promise<()> {
        if self.is_at_relay {
            return self.spawn(async move |doc| ask(&doc, "DELETE", &format!("/{id}"), String::new()).await.map(drop));
        }
        self.locally(true, move |archive| archive.remove(id).ok_or_else(not_found))
    }

    fn spawn<T: Send + 'static, F: Future<Output = Result<T, Error>> + Send + 'static>(
        &self,
        work: impl FnOnce(Doc<S>) -> F,
    ) -> Promise<T> {
        self.doc.0.documents.run(work(self.doc.clone()))
    }

    /// Runs `work` on the device's archive of versions, on a blocking thread and one call at a time. Stores the archive
    /// afterwards if it `writes`.
    fn locally<T: Send + 'static>(
        &self,
        writes: bool,
        work: impl FnOnce(&mut Archive<S>) -> Result<T, Error> + Send + 'static,
    ) -> Promise<T> {
        let doc = self.doc.clone();
        let id = ScopeId::named(self.doc.name());
        self.doc.0.documents.spawn(move |documents| {
            let store = &documents.registry().store;
            let _turn = doc.0.versions.lock();
            // The document was closed by force, as by a deletion or a logout.
            if doc.status() == super::Status::Closed {
                return Err(NodeError::Closed.into());
            }
            let mut archive = store
                .ask(|sqlite| sqlite.versions(id))?
                .map_or_else(|| Ok(Archive::new()), |bytes| Archive::decode(&bytes))?;
            let answer = work(&mut archive)?;
            if writes {
                store.ask(|sqlite| sqlite.set_versions(id, &archive.encode()))?;
            }
            Ok(answer)
        })
    }
}

fn not_found() -> Error {
    Error::new(ErrorKind::NotFound, "there is no such version")
}

/// Sends a request about a document's versions to the relay; see [`request`].
fn ask<'a, S: Schema>(
    doc: &'a Doc<S>,
    method: &'a str,
    below: &'a str,
    body: String,
) -> Later<'a, Result<Vec<u8>, Error>> {
    ask_relay(&doc.0.documents, doc.name(), method, below, body)
}

/// Boxes the future of [`request`] in a function that is not generic, so that applications do not compile it again.
fn ask_relay<'a>(
    documents: &'a Documents,
    name: &'a str,
    method: &'a str,
    below: &'a str,
    body: String,
) -> Later<'a, Result<Vec<u8>, Error>> {
    Later::new(request(documents, name, method, below, body))
}

/// Sends an HTTP request to the relay's API for the versions of a document, and returns the body of a successful
/// answer. `below` is the rest of the URL after `/versions`. Any other answer becomes an error of the matching kind.
async fn request(
    documents: &Documents,
    document: &str,
    method: &str,
    below: &str,
    body: String,
) -> Result<Vec<u8>, Error> {
    let server = documents
        .registry()
        .server
        .as_ref()
        .ok_or_else(|| Error::new(ErrorKind::Offline, "there is no server: pass one to `Documents::new`"))?;
    let name = utf8_percent_encode(document, NON_ALPHANUMERIC);

    // The name goes into a parameter, as a proxy may decode `/`, `.` and `..` in a path, and so change it.
    let separator = if below.contains('?') { '&' } else { '?' };
    let path = format!("/v1/documents/-/versions{below}{separator}name={name}");
    let (status, body) =
        server.request(method, &path, body).await.map_err(|error| Error::new(ErrorKind::Offline, error))?;
    if (200..300).contains(&status) {
        return Ok(body);
    }

    let problem: Json = serde_json::from_slice(&body).unwrap_or_default();
    let kind = match (status, problem["code"].as_str()) {
        (_, Some("not_found" | "no_version")) => ErrorKind::NotFound,
        (_, Some("versions_damaged")) => ErrorKind::Storage,
        (400, Some(_)) => ErrorKind::InvalidData,
        (401, _) => ErrorKind::Unauthorized,
        (403, _) => ErrorKind::Forbidden,
        (410, _) => ErrorKind::Deleted,
        (413, _) => ErrorKind::OverQuota,
        (429, _) => ErrorKind::Busy,
        (502.., _) => ErrorKind::Offline,
        _ => ErrorKind::Incompatible,
    };

    Err(Error::new(
        kind,
        problem["detail"].as_str().map_or_else(|| format!("status {status}: the relay may lack [api]"), str::to_owned),
    ))
}

/// Parses the relay's JSON description of a version.
fn described(json: &Json) -> Result<SavedVersion, Error> {
    let time = json["time"].as_str().and_then(|time| OffsetDateTime::parse(time, &Rfc3339).ok());
    let (id, time) = json["id"]
        .as_u64()
        .zip(time)
        .ok_or_else(|| Error::new(ErrorKind::Incompatible, "the relay's answer is no version"))?;
    Ok(SavedVersion { id, name: json["name"].as_str().map(str::to_owned), time: time.into() })
}

impl<S: Schema> fmt::Debug for Versions<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Versions").field("doc", &self.doc).field("is_at_relay", &self.is_at_relay).finish()
    }
}
