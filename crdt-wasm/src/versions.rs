//! The exported functions for versions and authors.
//!
//! A document keeps the archive that was loaded last. The store has the real one, so the caller loads that again whenever
//! the two may differ, as they do after a refusal.
//!
//! A version is named by its `id` in the loaded archive. NaN stands for the encoded state that comes with the call, and
//! infinity for the present state.

use crdt_sync::crdt_core::archive::{Archive, Authors, Retention};
use crdt_sync::crdt_core::changes::Change;
use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::codec::{DecodeLimits, Kind};
use crdt_sync::crdt_core::internal::COUNTER_MAX;
use crdt_sync::crdt_core::{Causal, Delta, Document, Edit, EditError, GSet, Merge as _, Node, ReplicaId, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::{self, In, Out};
use crate::read::Place;
use crate::replica::Doc;
use crate::seam::{bytes, done, with, with_draft};

/// The field in which users sign in.
const AUTHORS: &str = "$authors";

type RootEdit<'f> = dyn FnMut(&mut Edit<'_, Document>) -> Result<(), EditError> + 'f;

type Work<'w> = dyn FnMut(&mut Doc, &mut Archive<Document>, &mut Out) -> Result<(), Code> + 'w;

pub(crate) fn with_archive(doc: u32, f: &mut Work<'_>) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let mut archive = core::mem::take(&mut doc.archive);
            let done = f(doc, &mut archive, out);
            doc.archive = archive;
            done
        })
    })
}

/// A version that a call has named.
pub(crate) struct Source {
    id: u64,
    /// Its state, unless it is in the archive.
    decoded: Option<Causal<Document>>,
}

impl Source {
    pub(crate) fn of(doc: &Doc, id: f64, state: &[u8]) -> Result<Self, Code> {
        Ok(Self { id: id as u64, decoded: if id.is_nan() { Some(doc.decode(state)?) } else { None } })
    }

    /// Calls `f` with the state of the version, which `f` must leave as it was.
    pub(crate) fn lend(
        &mut self,
        archive: &mut Archive<Document>,
        f: &mut dyn FnMut(&mut Causal<Document>),
    ) -> Result<(), Code> {
        if let Some(state) = &mut self.decoded {
            f(state);
        } else if !archive.lend(self.id, f) {
            return Err(Code::OutOfRange);
        }
        Ok(())
    }
}

/// Decodes the limits of an archive from three f64: the number of versions, their age in milliseconds, and their bytes.
/// Casts from floats saturate, so infinity is no limit.
fn retention(limits: &[u8]) -> Result<Retention, Code> {
    let mut from = In::new(limits);
    let mut keep = Retention::default();
    let mut next = || from.u64().map(f64::from_bits);
    keep.versions_max = next()? as usize;
    keep.age_ms_max = next()? as u64;
    keep.bytes_max = next()? as usize;
    Ok(keep)
}

/// Loads a stored archive, and compares it with the document.
#[wasm_bindgen]
pub fn archive_load(doc: u32, stored: &[u8]) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, _| {
        // The old one goes first, so that memory need not hold both.
        *archive = Archive::new();
        *archive = doc.decode_archive(stored)?;
        archive.follow(doc.replica.state());
        Ok(())
    })
}

/// Saves the present state as a version.
///
/// If `is_moved` is 1, it instead saves the newest version of the loaded archive into the `stored` one, which is then
/// the loaded one.
#[wasm_bindgen]
pub fn archive_save(doc: u32, stored: &[u8], name: &[u8], limits: &[u8], wall: f64, is_moved: u32) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, out| {
        let name = if let Value::Text(name) = convert::value(name)? { Some(name) } else { None };
        let keep = retention(limits)?;
        let saved = if is_moved == 1 {
            let mut other = core::mem::replace(archive, doc.decode_archive(stored)?);
            archive.save_newest_of(&mut other, name.as_deref(), wall as u64, keep)
        } else {
            archive.save_followed(doc.replica.state(), name.as_deref(), wall as u64, keep).ok().map(|(_, bytes)| bytes)
        };

        out.bytes(&saved.ok_or(Code::TooLarge)?);
        doc.write_versions(archive, out);
        Ok(())
    })
}

/// Removes a version, and those that are too old.
#[wasm_bindgen]
pub fn archive_remove(doc: u32, id: f64, limits: &[u8], wall: f64) -> Vec<u8> {
    with_archive(doc, &mut |_, archive, out| {
        let was_there = archive.remove(id as u64);
        archive.expire(wall as u64, retention(limits)?);
        out.bytes(&archive.encode());
        out.u8(was_there.into());
        Ok(())
    })
}

/// Erases from all versions what the document does not hold at a place.
#[wasm_bindgen]
pub fn archive_erase(doc: u32, handle: u32, force: u32) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, out| {
        if archive.erase_unknown(doc.replica.state()) > 0 && force == 0 {
            return Err(Code::OutOfRange);
        }
        archive.erase(doc.replica.state(), &doc.handles.path(handle)?);
        out.bytes(&archive.encode());
        Ok(())
    })
}

/// Drops the records that are kept for peers, as they may hold deleted data.
#[wasm_bindgen]
pub fn forget_log(doc: u32) -> f64 {
    done(with(doc, |doc| {
        doc.replica.forget_log(doc.now);
        doc.settle();
        Ok(())
    }))
}

/// Lists the versions.
#[wasm_bindgen]
pub fn archive_list(doc: u32) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, out| {
        doc.write_versions(archive, out);
        Ok(())
    })
}

/// The state of a version; nothing if there is none.
#[wasm_bindgen]
pub fn archive_view(doc: u32, id: f64) -> Vec<u8> {
    with_archive(doc, &mut |_, archive, out| {
        archive.lend(id as u64, &mut |state| out.raw(&state.encode_checked()));
        Ok(())
    })
}

/// Compares two versions. Answers an excerpt of each, where the second replaces the first when it is merged, and then the
/// changes, with the handles of the document `scratch`.
#[wasm_bindgen]
pub fn archive_diff(doc: u32, from: &[u8], to: &[u8], from_id: f64, to_id: f64, scratch: u32) -> Vec<u8> {
    let mut changes = Vec::new();
    let answer = with_archive(doc, &mut |doc, archive, out| {
        let mut from = Source::of(doc, from_id, from)?;
        let mut live = DotSet::new();
        from.lend(archive, &mut |from| live = from.live())?;

        let mut delta = Delta::new();
        if to_id == f64::INFINITY {
            delta = doc.replica.state().replacing(&live);
        } else {
            Source::of(doc, to_id, to)?.lend(archive, &mut |to| delta = to.replacing(&live))?;
        }

        from.lend(archive, &mut |from| {
            let (found, mut excerpt) = from.preview(core::mem::take(&mut live), &delta);
            changes = found;
            out.bytes(&excerpt.encode());

            // A removal takes a dot, or a replica would take it for known. No writer has this id.
            let mut removal = DotSet::new();
            removal.insert_run(ReplicaId::from_u128(0), 1, 1);
            excerpt.merge(&delta);
            excerpt.merge(Delta::retiring(DotSet::new(), removal));
            out.bytes(&excerpt.encode());
        })
    });
    let [0, excerpts @ ..] = &answer[..] else { return answer };

    with_archive(scratch, &mut |scratch, _, out| {
        out.raw(excerpts);
        crate::change::write(&changes, &scratch.handles, out);
        Ok(())
    })
}

/// Makes the document look like one of its versions, but for its red fields.
#[wasm_bindgen]
pub fn restore(doc: u32, state: &[u8], id: f64) -> Vec<u8> {
    with_archive(doc, &mut |doc, archive, out| {
        let mut version = Source::of(doc, id, state)?;
        let clashes = match &version.decoded {
            Some(state) => state.clashes_with(doc.replica.state()),
            None => archive.clashes_of_followed(version.id, doc.replica.state()),
        };
        let mut restored = Ok(());
        version.lend(archive, &mut |old| restored = doc.restore(old, &clashes, out))?;
        restored
    })
}

/// Says whose the following edits are. If `from_start` is 1, it says who has made the first edits under the present id.
#[wasm_bindgen]
pub fn sign_in(doc: u32, user: &[u8], from_start: u32) -> f64 {
    done(with(doc, |doc| {
        let user = convert::value(user)?;
        let signed = doc.edit_root(false, &mut |root| {
            let mut users = root.g_set(AUTHORS);
            if from_start == 1 {
                users.sign_in_from_start(user.clone());
            } else {
                users.sign_in(user.clone());
            }
            Ok(())
        });
        signed.map(drop)
    }))
}

/// Answers for whom an edit with this id and counter counts, or null. An infinite counter stands for the next edit.
#[wasm_bindgen]
pub fn author_of(doc: u32, id: &[u8], counter: f64) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let dot = Dot::new(convert::id(id)?, COUNTER_MAX.min(counter as u64));
            let authors = doc.authors();
            out.value(dot.and_then(|dot| authors.of(dot)).unwrap_or(&Value::Null));
            Ok(())
        })
    })
}

/// Who typed each passage of a text.
#[wasm_bindgen]
pub fn authors(doc: u32, handle: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let text = match doc.place_of(handle, |kind| matches!(kind, Kind::Text | Kind::RichText))? {
                Some(Place::Leaf(Node::Text(text))) => Some(text),
                Some(Place::Leaf(Node::RichText(rich))) => Some(rich.main().text()),
                _ => None,
            };
            if let Some(text) = text {
                let authors = doc.authors();
                let mut end = 0;
                for run in text.origins() {
                    end += run.len() as usize;
                    out.u32(text.utf16_at(end));
                    out.value(authors.of(run.first()).unwrap_or(&Value::Null));
                }
            }
            Ok(())
        })
    })
}

impl Doc {
    fn limits(&self, bytes: &[u8]) -> DecodeLimits {
        DecodeLimits { seed: self.seed, ..DecodeLimits::of_len(bytes.len()) }
    }

    /// Decodes a state, such as a saved version, within limits that follow from its length.
    pub(crate) fn decode(&self, state: &[u8]) -> Result<Causal<Document>, Code> {
        Ok(Causal::decode_within(state, self.limits(state))?)
    }

    /// No bytes are an archive without versions.
    fn decode_archive(&self, stored: &[u8]) -> Result<Archive<Document>, Code> {
        Ok(if stored.is_empty() { Archive::new() } else { Archive::decode_within(stored, self.limits(stored))? })
    }

    pub(crate) fn authors(&self) -> Authors<Value> {
        Authors::new(self.data().g_set(AUTHORS).unwrap_or(&GSet::default()))
    }

    /// Encodes the list of versions: for each its id, time and name, and the users who have edited since the version
    /// before.
    fn write_versions(&self, archive: &Archive<Document>, out: &mut Out) {
        let authors = self.authors();
        let mut before = &DotSet::new();
        for version in archive.versions() {
            out.count(version.id);
            out.count(version.time_ms);
            out.value(&version.name.clone().map_or(Value::Null, Value::Text));
            let users = authors.among(&version.summary.seen.difference(before));
            out.u32(users.len());
            for user in users {
                out.value(user);
            }
            before = &version.summary.seen;
        }
    }

    /// Makes an edit that may change any place, as a part of the open batch of edits. Returns its changes, which the
    /// report of the batch does not repeat. With `is_recorded`, it becomes a step of its own in the current undo
    /// history.
    pub(crate) fn edit_root(&mut self, is_recorded: bool, edit: &mut RootEdit<'_>) -> Result<Vec<Change>, Code> {
        // The limit on unconfirmed writes refuses only the first edit of a batch.
        if self.before.is_none() && self.is_window_full() {
            return Err(Code::Unavailable);
        }

        // Open a batch unless one is open. `before` is the own counter at which it has begun.
        self.before = self.before.or(Some(self.own_last()));
        let history = if is_recorded { self.histories.get_mut(self.recording) } else { None };
        let (noted, changes, _) = self.replica.try_edit_changes(self.now, |root| match history {
            Some(history) => history.record(root, edit).transpose().map(Some),
            None => edit(root).map(|()| None),
        })??;

        // The recording enters the history only now that the edit has succeeded.
        if let Some(noted) = noted {
            noted.keep();
        }

        self.settle();
        Ok(changes)
    }

    /// Makes one undoable edit after which the document looks like the earlier state `old`. Writes the places that it
    /// had to skip, and then the changes.
    fn restore(&mut self, old: &Causal<Document>, clashes: &DotSet, out: &mut Out) -> Result<(), Code> {
        // Refuse a state with edits that are not here. They would arrive later, and be there twice. Or it is no version
        // of this document at all.
        if !old.seen().is_subset(self.replica.state().seen()) {
            return Err(Code::OutOfRange);
        }
        let shape = self.shape.clone();
        let mut skipped = Vec::new();
        let changes = self.edit_root(true, &mut |root| {
            // The closure could name places that are to stay as they are. Here there are none.
            skipped = old.restore_with_clashes(root, &shape, &|_| false, clashes);
            Ok(())
        })?;
        crate::change::write(&skipped.into_iter().map(crate::change::at).collect::<Vec<_>>(), &self.handles, out);
        crate::change::write(&changes, &self.handles, out);
        Ok(())
    }
}
