//! Frees the buffers of a link on which no edits travel. The peer notices nothing.
//!
//! Frames are *packed* by referring to the bytes of earlier ones, so both ends of a link keep a history of those.

use super::pack::Packer;
use super::{FrameReader, FrameWriter};

impl FrameWriter {
    /// Frees the packer's table and history. The next frames refer to no earlier one.
    pub(crate) fn shrink(&mut self) {
        self.packer.iter_mut().for_each(Packer::forget);
    }
}

impl FrameReader {
    /// Frees spare capacity. The peer may still refer to the bytes that it has packed last, so those stay.
    pub(crate) fn shrink(&mut self) {
        self.past.shrink();
        self.parts.shrink_to_fit();
    }

    /// Returns how many bytes of earlier frames are kept to unpack later ones, for a relay's estimate of its memory.
    #[cfg(feature = "relay")]
    pub(crate) fn past_bytes(&self) -> usize {
        self.past.len()
    }
}
