//! The checked form, for canonical bytes that are kept in a file or sent by a way that may damage them.
//!
//! Canonical bytes with one flipped bit often decode as another valid state. If that has seen more dots, merging it
//! removes their entries from healthy replicas.
//!
//! ```text
//! checked := 0xD6 · bytes (label) · canonical bytes · XXH3-64 of all bytes before it, little-endian
//! ```
//!
//! In a page, the label of a copy is empty, and that of a document's state is its scope. That of a delta is the scope, and
//! the dots that its receiver must have seen. Pages of release `90405b14` and older have stored these without a check:
//!
//! ```text
//! 0xD0 · scope 16 · state
//! 0xD1 · scope 16 · length 4, little-endian · dots · delta
//! ```

use alloc::vec::Vec;

use super::{DecodeError, DecodeErrorKind, Decoder, Encoder, Ids};
use crate::collections::hash::xxh3_64;

/// No single flipped bit turns it into the first byte of a form without a check: 0xC1, 0xC2, 0xD0 or 0xD1.
const FORMAT: u8 = 0xD6;

const OLDER_STATE: u8 = 0xD0;
const OLDER_DELTA: u8 = 0xD1;

/// The scope of a page's bytes, unless they are a copy, and the dots that they build on, if they are a delta.
type PageLabel<'b> = (Option<&'b [u8; 16]>, Option<&'b [u8]>);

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

    /// Takes apart a state or a delta as any release of a page has written it. Returns its label and its content.
    ///
    /// # Errors
    /// If the bytes are damaged, or of a newer form.
    pub fn decode_of_page(bytes: &'b [u8]) -> Result<(PageLabel<'b>, &'b [u8]), DecodeError> {
        if let [form @ (OLDER_STATE | OLDER_DELTA), rest @ ..] = bytes {
            return older_form(*form, rest).ok_or(DecodeError { at: bytes.len(), kind: DecodeErrorKind::TooShort });
        }

        let newer = |form: u8| DecodeError { at: 0, kind: DecodeErrorKind::NewerVersion(form & 0x0f) };
        let Self { label, content } = Self::decode(bytes)?;
        if let [form @ 0xD0..=0xDF, ..] = content {
            return Err(newer(*form));
        }
        if label.is_empty() {
            return Ok(((None, None), content));
        }
        let (scope, since) = label.split_first_chunk().ok_or(newer(FORMAT))?;
        Ok(((Some(scope), (!since.is_empty()).then_some(since)), content))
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

/// Takes apart the bytes after the first one of a form without a check.
fn older_form(form: u8, bytes: &[u8]) -> Option<(PageLabel<'_>, &[u8])> {
    let (scope, rest) = bytes.split_first_chunk()?;
    if form == OLDER_STATE {
        return Some(((Some(scope), None), rest));
    }
    let (len, rest) = rest.split_first_chunk()?;
    let (since, content) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some(((Some(scope), Some(since)), content))
}
