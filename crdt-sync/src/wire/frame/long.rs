//! Messages that name more writers than fit a frame of a stream or parcel.
//!
//! ```text
//! part := version u8 · 36 · 0 · 1 if more parts follow, else 0 · bytes · check, 4 bytes
//! ```
//!
//! Together the bytes are one frame as a hint link would carry it, without its check. So it brings its own ids, and the
//! dictionary of the link stays small.

use crdt_core::DecodeError;
use crdt_core::codec::DecodeErrorKind;

use super::check::{CHECK_BYTES, with_check};
use super::{FrameReader, FrameWriter, too_long};
use crate::model::{DataType, Model};
use crate::primitives::{FrameError, Limits, LinkKind, Open};
use crate::wire::Message;

pub(crate) const PART: u8 = 36;

/// A long frame may have this many times the bytes, ids and runs of another one.
pub(crate) const FACTOR: usize = 8;

const HEAD_BYTES: usize = 4;

/// Each part is a sign of life, also on a slow line.
const PART_BYTES_MAX: usize = 64 << 10;

/// Have, NotInLog, Hello, Summary, LiveSet, Finish, Known and Group: they hold sets of dots, and no data.
const KINDS: &[u8] = if cfg!(feature = "drive") { &[3, 5, 8, 10, 13, 15, 18, 50] } else { &[3, 5, 8, 10, 13, 15, 18] };

impl FrameWriter {
    /// Learns from the peer's introduction which frames it takes.
    pub(crate) fn meet(&mut self, peer: &Open) {
        self.peer_takes(peer.frame_bytes_max);
        self.writes_long = self.link == LinkKind::Stream && peer.features & Open::LONG_FRAMES != 0;
    }

    /// Encodes a message like [`try_write`](Self::try_write), but in parts of at most `path_bytes_max` if it does not
    /// fit one frame. Returns the first frame, and those that must follow it.
    pub(crate) fn try_write_all<S: Model>(
        &mut self,
        message: &Message<S>,
        path_bytes_max: usize,
    ) -> Result<(Vec<u8>, Vec<Vec<u8>>), FrameError> {
        self.try_write(message).map(|frame| (frame, Vec::new())).or_else(|error| {
            let mut parts = self.parts(message, path_bytes_max).ok_or(error)?.into_iter().map(with_check);
            Ok((parts.next().expect("no frame is empty"), parts.collect()))
        })
    }

    /// Encodes a message as one long frame, and splits that into parts without checks. Returns `None` if the peer takes
    /// no long frames, if this kind may not be long, or if the message exceeds even the wider limits.
    pub(crate) fn parts<S: Model>(&self, message: &Message<S>, path_bytes_max: usize) -> Option<Vec<Vec<u8>>> {
        if !self.writes_long || !KINDS.contains(&message.kind()) {
            return None;
        }

        // A separate writer leaves the dictionary of this link unchanged.
        let limits = Limits { frame_bytes_max: self.bytes_max, dictionary_ids_max: self.ids_max, ..Limits::default() };
        let mut alone = Self::new(LinkKind::Hint, self.scope, &widened(&limits)).seeded(self.ids.seed());
        let frame = alone.try_write_bare(message).ok()?;

        let room = PART_BYTES_MAX.min(self.bytes_max).min(path_bytes_max).saturating_sub(HEAD_BYTES + CHECK_BYTES);
        let chunks = frame.chunks(room.max(1));
        let last = chunks.len() - 1;
        Some(
            chunks
                .enumerate()
                .map(|(at, bytes)| [&[Open::VERSION, PART, 0, u8::from(at < last)], bytes].concat())
                .collect(),
        )
    }
}

impl FrameReader {
    /// Returns the buffered bytes of a message whose last part has not come.
    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.parts.len()
    }

    /// Drops the parts of an unfinished message once they exceed the `allowed` bytes, and returns the error for that.
    /// The next part could not be told from a first one, so nothing more can be read on this link.
    pub(crate) fn give_up_parts(&mut self, allowed: usize) -> FrameError {
        self.parts = Vec::new();
        self.out_of_step = true;
        too_long(allowed)
    }

    /// Buffers a part of a long frame, and decodes the message after its last one. Fails as soon as the frame is too
    /// long, or of a kind that may not be long.
    pub(super) fn read_part<S: Model>(
        &mut self,
        data: DataType<S>,
        part: &[u8],
    ) -> Result<Option<Message<S>>, FrameError> {
        let limits = widened(&self.limits);
        let mut frame = core::mem::take(&mut self.parts);

        // The head has the version, the kind, no flags, and whether more parts follow.
        let [_, _, 0, more @ (0 | 1), bytes @ ..] = part else {
            return Err(DecodeError { at: 2, kind: DecodeErrorKind::NotCanonical }.into());
        };
        if frame.len() + bytes.len() > limits.frame_bytes_max {
            return Err(too_long(limits.frame_bytes_max));
        }

        frame.extend_from_slice(bytes);
        // Byte 1 of the joined frame is its kind.
        if let Some(kind) = frame.get(1).filter(|kind| !KINDS.contains(kind)) {
            return Err(FrameError::OutOfTurn(*kind));
        }
        if *more == 1 {
            self.parts = frame;
            return Ok(None);
        }

        // The joined frame brings its own ids, so a separate reader decodes it.
        self.earlier_bytes = frame.len() - bytes.len();
        Self::new(LinkKind::Hint, self.scope, &limits).seeded(self.seed).read_bare(data, &frame)
    }
}

/// Returns the limits for a long frame.
fn widened(limits: &Limits) -> Limits {
    Limits {
        frame_bytes_max: limits.frame_bytes_max.saturating_mul(FACTOR),
        dictionary_ids_max: limits.dictionary_ids_max.saturating_mul(FACTOR),
        set_replicas_max: limits.set_replicas_max.saturating_mul(FACTOR),
        set_runs_max: limits.set_runs_max.saturating_mul(FACTOR),
        ..limits.clone()
    }
}
