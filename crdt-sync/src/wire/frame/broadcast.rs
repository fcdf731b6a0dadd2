//! Encodes a push once for all streams that have the same dictionary.
//!
//! The bytes of a frame depend only on its records and on the state of its writer. So this remembers both, with the frame and
//! the next state. Each link still packs and checks its own copy, and gets the very bytes that it would have written itself.

use std::sync::Arc;

use crdt_core::ReplicaId;

use super::pack::Packer;
use super::{FORGET, FrameWriter};
use crate::model::Model;
use crate::primitives::{FrameError, LinkKind};
use crate::wire::{Message, Record};

/// Links differ in their dictionaries and in the records that they lack. So many variants are remembered.
const ENCODINGS_MAX: usize = 16;

/// The pushes that writers of one replica have encoded lately. One that is reused moves to the front.
pub(crate) struct Broadcast<S: Model>(Vec<Encoding<S>>);

/// One encoded push, with the state of the writer before and after it.
struct Encoding<S: Model> {
    records: Vec<Arc<Record<S>>>,
    bytes_max: usize,
    /// The dictionary after the frame, and its length before.
    ids: Vec<ReplicaId>,
    ids_known: usize,
    /// Whether the writer had a packer before the frame, and after it.
    had_packer: bool,
    has_packer: bool,
    /// The frame, not packed and without its check.
    bare: Vec<u8>,
}

impl<S: Model> Encoding<S> {
    /// Returns whether this writer would encode these records to the same frame: they are the very same records, and it
    /// is in the state in which the frame was written.
    fn matches(&self, writer: &FrameWriter, records: &[Arc<Record<S>>]) -> bool {
        (self.bytes_max, self.had_packer, self.records.len())
            == (writer.bytes_max, writer.packer.is_some(), records.len())
            && self.records.iter().zip(records).all(|(mine, theirs)| Arc::ptr_eq(mine, theirs))
            && self.ids[..self.ids_known] == *writer.ids.as_slice()
    }

    /// Changes a writer as if it had encoded the frame, and returns a copy of that frame.
    fn replay(&self, writer: &mut FrameWriter) -> Vec<u8> {
        for id in &self.ids[self.ids_known..] {
            writer.ids.insert(*id);
        }
        if self.has_packer {
            writer.packer.get_or_insert_with(Packer::new);
        }
        self.bare.clone()
    }
}

impl<S: Model> Broadcast<S> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    /// Drops all remembered pushes, and frees their memory.
    pub(crate) fn clear(&mut self) {
        self.0 = Vec::new();
    }

    /// Encodes a message as [`FrameWriter::try_write_all`] would, but reuses a remembered push if one matches. A new
    /// push is remembered if `more_follow`, as other links may then need it.
    pub(crate) fn write(
        &mut self,
        writer: &mut FrameWriter,
        message: &Message<S>,
        path_bytes_max: usize,
        more_follow: bool,
    ) -> Result<(Vec<u8>, Vec<Vec<u8>>), FrameError> {
        // A postmark or a reset of the dictionary belongs to one link alone.
        let is_cacheable = writer.link == LinkKind::Stream && writer.postmark.is_none() && !writer.forget;
        let (Message::Push(records), true) = (message, is_cacheable) else {
            return writer.try_write_all(message, path_bytes_max);
        };
        if let Some(at) = self.0.iter().position(|encoding| encoding.matches(writer, records)) {
            // Move the match to the front, so that it is dropped last.
            self.0[..=at].rotate_right(1);
            let bare = self.0[0].replay(writer);
            return Ok((writer.finish(bare), Vec::new()));
        }

        let ids_known = writer.ids.len();
        let had_packer = writer.packer.is_some();
        let bare = writer.try_write_bare(message)?;

        // Byte 2 has the flags. `replay` can only add ids, so a frame that resets the dictionary is not remembered.
        if more_follow && bare[2] & FORGET == 0 {
            self.0.truncate(ENCODINGS_MAX - 1);
            self.0.push(Encoding {
                records: records.clone(),
                bytes_max: writer.bytes_max,
                ids: writer.ids.as_slice().to_vec(),
                ids_known,
                had_packer,
                has_packer: writer.packer.is_some(),
                bare: bare.clone(),
            });
        }
        Ok((writer.finish(bare), Vec::new()))
    }
}
