//! The places for clients in each document, and the [`Claims`] of the documents that are in use.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crdt_core::ReplicaId;

use super::dirty::{Dirty, Marker};
use crate::primitives::ScopeId;
use crate::relay::auth::access::{Access, Pass};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::database::claims::{Claims, User};
use crate::relay::database::repository::Repository;
use crate::relay::database::{Backend as _, Catalog as _, Tenure, store_refusal};
use crate::replica::Owners;

/// Readers leave one of so many places to writers.
const FOR_WRITERS: usize = 4;

#[derive(Default)]
pub(crate) struct Rooms {
    rooms: Mutex<HashMap<ScopeId, Arc<Mutex<Room>>>>,
    /// Rooms whose claims may be unsaved, or in which nobody may be.
    dirty: Dirty,
    saving: Mutex<()>,
}

/// Counts the readers and writers of one document, and caches its claims. With a shared database, it also holds the
/// tenure that makes this relay the document's owner.
#[derive(Default)]
struct Room {
    claims: Claims,
    /// While it holds, no other relay changes the claims.
    tenure: Option<Tenure>,
    readers: usize,
    writers: usize,
}

impl Room {
    /// Returns true if the lease under which the room was loaded is lost. Another relay may have changed the claims
    /// since.
    fn is_stale(&self) -> bool {
        self.tenure.as_ref().is_some_and(|tenure| tenure.backend.has_failed())
    }
}

/// One connection's place in a document. It is free again when this is dropped.
pub(crate) struct Place {
    room: Arc<Mutex<Room>>,
    access: Access,
    user: Option<User>,
    marker: Marker,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Rooms {
    pub(crate) fn name_of(&self, document: ScopeId) -> Option<String> {
        lock(lock(&self.rooms).get(&document)?).claims.name().map(str::to_owned)
    }

    /// The documents with clients: id, name, writers and readers.
    pub(crate) fn census(&self) -> Vec<(ScopeId, Option<String>, usize, usize)> {
        let all = lock(&self.rooms).clone();
        let count = |(document, room): (ScopeId, Arc<Mutex<Room>>)| {
            let Room { claims, readers, writers, .. } = &*lock(&room);
            (readers + writers > 0).then(|| (document, claims.name().map(str::to_owned), *writers, *readers))
        };
        all.into_iter().filter_map(count).collect()
    }

    /// Returns the room of a document. If there is none, or it is stale, this relay first takes ownership of the
    /// document and reads its claims from the store.
    fn room(&self, repository: &Repository, document: ScopeId) -> Result<Arc<Mutex<Room>>, CloseReason> {
        if let Some(room) = lock(&self.rooms).get(&document).filter(|room| !lock(room).is_stale()) {
            return Ok(Arc::clone(room));
        }
        let failed = |error| store_refusal(document, error);
        let tenure = repository.own(document).map_err(failed)?;
        let claims = repository.claims(document).map_err(failed)?;
        let new = || Arc::new(Mutex::new(Room { claims, tenure, ..Room::default() }));

        // The store was read without the lock. If another thread has made the room meanwhile, that one is kept.
        let mut rooms = lock(&self.rooms);
        let room = rooms.remove(&document).filter(|room| !lock(room).is_stale()).unwrap_or_else(new);
        rooms.insert(document, Arc::clone(&room));
        self.dirty.mark(document);
        Ok(room)
    }

    /// Admits a connection to a document, and returns its place there. `names` are the names by which it knows the
    /// document, and must match the claimed one.
    ///
    /// A document takes at most `places` clients, and readers leave a quarter of those to writers. Servers are not
    /// counted.
    pub(crate) fn enter<'n>(
        &self,
        repository: &Repository,
        document: ScopeId,
        mut names: impl Iterator<Item = &'n String>,
        pass: &Pass,
        places: usize,
    ) -> Result<Place, CloseReason> {
        let failed = |error| store_refusal(document, error);
        if repository.has_tombstone(document).map_err(failed)? {
            return Err(CloseReason::DELETED);
        }

        let shared = self.room(repository, document)?;
        let is_stored = pass.by_prefix && repository.has(document).map_err(failed)?;
        let mut room = lock(&shared);

        // A token for a prefix lets its client choose the rest of the name. It could search for a name that hashes to
        // the id of somebody else's document. Only a comparison with that document's real name reveals this, so a
        // document that is in use or stored, but has no known name, is refused.
        if pass.by_prefix && room.claims.name().is_none() && (room.readers + room.writers > 0 || is_stored) {
            warn!(%document, "a prefix does not open a document whose name is unknown: read it once by name as an admin");
            return Err(CloseReason::UNAUTHORIZED);
        }

        // The first name that a document gets is kept, and all later ones must equal it.
        if !names.all(|name| room.claims.claim_name(name)) {
            warn!(%document, "a document with another name has the same id");
            return Err(CloseReason::UNAUTHORIZED);
        }

        match pass.access {
            Access::Serve => {}
            _ if room.readers + room.writers >= places => return Err(CloseReason::DOCUMENT_CONNECTIONS),
            Access::Read if room.readers >= places - places / FOR_WRITERS => return Err(CloseReason::DOCUMENT_READERS),
            Access::Read => room.readers += 1,
            Access::Write => room.writers += 1,
        }

        let user = pass.user.as_deref().map(User::named);
        let marker = self.dirty.marker(document);
        Ok(Place { room: Arc::clone(&shared), access: pass.access, user, marker })
    }

    /// Forgets the empty room of a document that could not be opened. Another relay can then own it.
    pub(crate) fn forget(&self, document: ScopeId) {
        let mut rooms = lock(&self.rooms);
        if rooms.get(&document).is_some_and(|room| Arc::strong_count(room) == 1 && lock(room).tenure.is_some()) {
            rooms.remove(&document);
        }
    }

    /// Starts to write the changed claims of stored documents, and forgets the rooms that are no longer needed. It
    /// blocks on the disk. Only rooms that are marked as dirty are looked at.
    pub(crate) fn save(&self, repository: &Repository, is_open: impl Fn(ScopeId) -> bool) {
        let _alone = lock(&self.saving);
        let dirty = self.dirty.take();
        let mut never_stored = HashSet::new();
        for &document in &dirty {
            let is_due = |room: &Room| room.claims.is_unsaved && !room.is_stale();
            let Some(room) = lock(&self.rooms).get(&document).filter(|room| is_due(&lock(room))).cloned() else {
                continue;
            };

            // Claims are written only for a stored document. One that was closed without being stored needs none.
            // `is_open` is asked before the store, as a document may be stored and closed between the two questions.
            let was_open = is_open(document);
            match repository.is_in_backend(document) {
                Ok(true) if repository.is_read_only() => continue,
                Ok(true) => {}
                Ok(false) => {
                    never_stored.extend((!was_open).then_some(document));
                    continue;
                }
                // The claims stay unsaved until the store is back, as they do on a full disk.
                Err(_) => continue,
            }

            lock(&room).claims.is_unsaved = false;
            let claims = lock(&room).claims.encode();
            let tenure = lock(&room).tenure.clone();
            let dirty = self.dirty.clone();

            // The callback holds a reference to the room. So the room counts as used, and is not forgotten before its
            // claims can be read from the store.
            let done = move |written| {
                if let Err(error) = written {
                    error!(%document, %error, "the name and the users' ids of a document could not be written");
                    lock(&room).claims.is_unsaved = true;
                    dirty.mark(document);
                }
            };

            match tenure {
                Some(tenure) => tenure.backend.set_claims(document, claims, Box::new(done)),
                None => repository.set_claims(document, claims, Box::new(done)),
            }
        }

        // Keep a room while it is in use, or has claims that can still be written.
        for document in dirty {
            let mut rooms = lock(&self.rooms);
            let Some(shared) = rooms.get(&document) else { continue };
            let room = lock(shared);
            let is_unsaved = room.claims.is_unsaved;
            let is_used = Arc::strong_count(shared) > 1 || is_open(document);
            let stays = !room.is_stale() && (is_used || is_unsaved && !never_stored.contains(&document));

            // Look at it again next time if it is unsaved or empty. Otherwise a client marks it when it leaves.
            if stays && (is_unsaved || room.readers + room.writers == 0) {
                self.dirty.mark(document);
            }

            drop(room);
            if !stays {
                rooms.remove(&document);
            }
        }
    }
}

impl Owners for Place {
    fn claim(&self, id: ReplicaId) -> bool {
        let claims = &mut lock(&self.room).claims;
        let may = claims.owner(id).is_none_or(|owner| Some(owner) == self.user);
        if may && self.access == Access::Write {
            claims.set_owner(id, self.user);
        }
        if claims.is_unsaved {
            self.marker.mark();
        }
        may
    }

    fn lend(&self, id: ReplicaId) {
        lock(&self.room).claims.set_owner(id, self.user);
        self.marker.mark();
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        match self.access {
            Access::Read => lock(&self.room).readers -= 1,
            Access::Write => lock(&self.room).writers -= 1,
            Access::Serve => {}
        }
    }
}
