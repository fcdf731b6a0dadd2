//! Frees the buffers of a link on which no edits travel. The peer notices nothing.

use super::{FrameReader, FrameWriter};

impl FrameWriter {
    /// Frees the packer's table and history. The next frames refer to no earlier one.
    pub(crate) fn shrink(&mut self) {
        if let Some(packer) = &mut self.packer {
            packer.past.bytes = Vec::new();
            packer.table = Vec::new();
        }
    }
}

impl FrameReader {
    /// Frees spare capacity. The peer may still refer to the bytes that it has packed last, so those stay.
    pub(crate) fn shrink(&mut self) {
        self.past.bytes.shrink_to_fit();
        self.parts.shrink_to_fit();
    }
}
