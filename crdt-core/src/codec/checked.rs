//! The checked form, for canonical bytes that are kept in a file or sent by a way that may damage them.
//!
//! Canonical bytes with one flipped bit often decode as another valid state. If that has seen more dots, merging it
//! removes their entries from healthy replicas.
//!
//! ```text
//! checked := 0xD6 · bytes (label) · canonical bytes · XXH3-64 of all bytes before it, little-endian
//! ```

use alloc::vec::Vec;

use super::{DecodeError, DecodeErrorKind, Decoder, Encoder, Ids};
use crate::collections::hash::xxh3_64;

/// No single flipped bit turns it into the first byte of a form without a check: 0xC1, 0xC2, 0xD0 or 0xD1.
const FORMAT: u8 = 0xD6;

/// The parts of bytes in the checked form.
#[derive(Clone, Copy, Debug)]
pub struct Checked<'b> {
    /// What the writer says about the content. The npm package names the document here.
    pub label: &'b [u8],
    /// The canonical bytes.
    pub content: &'b [u8],
}

impl<'b> Checked<'b> {
    /// Encodes the parts, and appends their checksum.
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        let no_ids = Ids::default();
        let mut to = Encoder::new(&no_ids);
        to.byte(FORMAT);
        to.bytes(self.label);
        to.raw(self.content);

        let mut bytes = to.into_bytes();
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Verifies the checksum, and returns the parts. Bytes of any other form are all content.
    ///
    /// # Errors
    /// If the bytes are of this form, and damaged.
    #[inline]
    pub fn decode(bytes: &'b [u8]) -> Result<Self, DecodeError> {
        if bytes.first() == Some(&FORMAT) { Self::verify(bytes) } else { Ok(Self { label: &[], content: bytes }) }
    }

    /// Like [`decode`](Self::decode), for bytes that begin with [`FORMAT`].
    fn verify(bytes: &'b [u8]) -> Result<Self, DecodeError> {
        let body = match bytes.split_last_chunk() {
            Some((body @ [_, ..], check)) if xxh3_64(body).to_le_bytes() == *check => body,
            _ => return Err(DecodeError { at: 0, kind: DecodeErrorKind::Damaged }),
        };

        let no_ids = Ids::default();
        let mut from = Decoder::new(body, &no_ids);
        from.byte()?;
        // `count` refuses a length beyond the end.
        let label_len = from.count(1)?;
        let (label, content) = body[from.position()..].split_at(label_len);
        Ok(Self { label, content })
    }
}
