//! The functions of the seam for versions and authors. An archive comes and goes as bytes: its only copy is that in the store.

use crdt_sync::crdt_core::codec::DecodeLimits;
use crdt_sync::crdt_core::small::Nested as _;
use crdt_sync::crdt_core::{
    Archive, Authors, Causal, Change, Delta, Document, DotSet, Edit, GSet, Kind, Merge as _, Node, Observed, ReplicaId,
    Retention, Step, Value,
};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::{self, In, Out};
use crate::read::Place;
use crate::replica::Doc;
use crate::seam::{bytes, done, with, with_draft};

/// The field in which users sign in.
const AUTHORS: &str = "$authors";

type Work<'w> = dyn FnMut(&Doc, &mut Archive<Document>, &mut Out) -> Result<(), Code> + 'w;

fn with_archive(doc: u32, stored: &[u8], f: &mut Work<'_>) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let mut archive =
                if stored.is_empty() { Archive::new() } else { Archive::decode_within(stored, doc.limits(stored))? };
            f(doc, &mut archive, out)
        })
    })
}

/// Casts from floats saturate, so infinity is no limit.
fn retention(limits: &[u8]) -> Result<Retention, Code> {
    let (mut from, mut keep) = (In::new(limits), Retention::default());
    let mut next = || from.u64().map(f64::from_bits);
    (keep.versions_max, keep.age_ms_max, keep.bytes_max) = (next()? as usize, next()? as u64, next()? as usize);
    Ok(keep)
}

/// Saves a state as a version.
#[wasm_bindgen]
pub fn archive_save(doc: u32, stored: &[u8], state: &[u8], name: &[u8], limits: &[u8], wall: f64) -> Vec<u8> {
    with_archive(doc, stored, &mut |doc, archive, out| {
        let name = if let Value::Text(name) = convert::value(name)? { Some(name) } else { None };
        let saved = archive.save(&doc.decode(state)?, name.as_deref(), wall as u64, retention(limits)?);
        saved.map_err(|_| Code::TooLarge)?;
        out.bytes(&archive.encode());
        doc.write_versions(archive, out);
        Ok(())
    })
}

/// Removes a version, and those that are too old.
#[wasm_bindgen]
pub fn archive_remove(doc: u32, stored: &[u8], id: f64, limits: &[u8], wall: f64) -> Vec<u8> {
    with_archive(doc, stored, &mut |_, archive, out| {
        let was_there = archive.remove(id as u64);
        archive.expire(wall as u64, retention(limits)?);
        out.bytes(&archive.encode());
        out.u8(was_there.into());
        Ok(())
    })
}

/// Erases from all versions what the document does not hold at a place.
#[wasm_bindgen]
pub fn archive_erase(doc: u32, stored: &[u8], handle: u32, force: u32) -> Vec<u8> {
    with_archive(doc, stored, &mut |doc, archive, out| {
        if archive.erase_unknown(doc.replica.state()) > 0 && force == 0 {
            return Err(Code::OutOfRange);
        }
        archive.erase(doc.replica.state(), &doc.handles.path(handle)?);
        out.bytes(&archive.encode());
        Ok(())
    })
}

/// Removes the hidden edits of removed items and nodes.
#[wasm_bindgen]
pub fn sweep_hidden(doc: u32) -> f64 {
    done(with(doc, |doc| {
        doc.join_batch()?;
        doc.replica.edit_changes(doc.now, |root| root.sweep_hidden())?;
        doc.settle();
        Ok(())
    }))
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
pub fn archive_list(doc: u32, stored: &[u8]) -> Vec<u8> {
    with_archive(doc, stored, &mut |doc, archive, out| {
        doc.write_versions(archive, out);
        Ok(())
    })
}

/// The state of a version; nothing if there is none.
#[wasm_bindgen]
pub fn archive_view(doc: u32, stored: &[u8], id: f64) -> Vec<u8> {
    with_archive(doc, stored, &mut |_, archive, out| {
        archive.view(id as u64).iter().for_each(|state| out.raw(&state.encode()));
        Ok(())
    })
}

/// Two states that look like these, where the second one replaces the first when it is merged.
#[wasm_bindgen]
pub fn successive(doc: u32, from: &[u8], to: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let (from, mut second, mut first) =
                (doc.decode(from)?, doc.decode(to)?, Causal::<Document>::with_seed(doc.seed));
            first.merge(from.restrict(from.seen()));
            let mut gone = from.live().difference(&second.live());
            // A removal takes a dot, or a replica would take it for known. No writer has this id.
            gone.insert_run(ReplicaId::from_u128(0), 1, 1);
            second.merge(Delta::retiring(DotSet::new(), gone));
            out.bytes(&first.encode());
            out.bytes(&second.encode());
            Ok(())
        })
    })
}

/// Makes the document look like one of its states, but for its red fields.
#[wasm_bindgen]
pub fn restore(doc: u32, state: &[u8], red: &[u8]) -> Vec<u8> {
    bytes(|out| with(doc, |doc| doc.restore(&doc.decode(state)?, &convert::value(red)?, out)))
}

/// Says whose the following edits are.
#[wasm_bindgen]
pub fn sign_in(doc: u32, user: &[u8]) -> f64 {
    done(with(doc, |doc| {
        let user = convert::value(user)?;
        doc.join_batch()?;
        doc.replica.edit_changes(doc.now, |root| root.g_set(AUTHORS).sign_in(user))?;
        doc.settle();
        Ok(())
    }))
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
                let (authors, mut end) = (doc.authors(), 0);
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

    fn decode(&self, state: &[u8]) -> Result<Causal<Document>, Code> {
        Ok(Causal::decode_within(state, self.limits(state))?)
    }

    fn authors(&self) -> Authors<Value> {
        Authors::new(self.data().g_set(AUTHORS).unwrap_or(&GSet::default()))
    }

    fn write_versions(&self, archive: &Archive<Document>, out: &mut Out) {
        let (authors, mut before) = (self.authors(), &DotSet::new());
        for version in archive.versions() {
            out.count(version.id);
            out.count(version.time_ms);
            out.value(&version.name.clone().map_or(Value::Null, Value::Text));
            let users = authors.among(&version.summary.seen.difference(before));
            out.u32(users.len());
            users.into_iter().for_each(|user| out.value(user));
            before = &version.summary.seen;
        }
    }

    fn join_batch(&mut self) -> Result<(), Code> {
        if self.before.is_none() && self.is_window_full() {
            return Err(Code::Unavailable);
        }
        self.before = self.before.or(Some(self.own_last()));
        Ok(())
    }

    fn restore(&mut self, old: &Causal<Document>, red: &Value, out: &mut Out) -> Result<(), Code> {
        // Its edits would arrive later, and be there twice. Or it is no version of this document at all.
        if !old.seen().is_subset(self.replica.state().seen()) {
            return Err(Code::OutOfRange);
        }
        self.join_batch()?;
        let (history, mut skipped) = (self.histories.get_mut(self.recording), Vec::new());
        let mut restore = |root: &mut Edit<'_, Document>| skipped = old.restore_except(root, &|path| is_red(red, path));
        let (noted, changes, _) = self.replica.edit_changes(self.now, |root| match history {
            Some(history) => Some(history.record(root, restore)),
            None => {
                restore(root);
                None
            }
        })?;
        if let Some(noted) = noted {
            noted.keep();
        }
        let place = |path| Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() };
        crate::change::write(&skipped.into_iter().map(place).into_vec(), &self.handles, out);
        crate::change::write(&changes, &self.handles, out);
        self.settle();
        Ok(())
    }
}

/// `red` has the shape of the schema: true for a red field, a record for a struct, and a list of one for a map.
fn is_red(red: &Value, path: &[Step]) -> bool {
    match (red, path) {
        (Value::Record(fields), [Step::Field(name), rest @ ..]) => {
            fields.get(name).is_some_and(|red| is_red(red, rest))
        }
        (Value::List(item), [Step::Key(_), rest @ ..]) => item.iter().any(|red| is_red(red, rest)),
        _ => *red == Value::Bool(true),
    }
}
