//! Columns of byte arrays of one length, such as ids. Their bytes are those of any other column of bytes.

use super::{ColumnTag, Decoder, Encoder, VALUE_BYTES_MAX};

impl Encoder<'_> {
    /// Writes a column of arrays, which is not empty.
    pub(crate) fn byte_arrays<const N: usize>(&mut self, arrays: impl ExactSizeIterator<Item = [u8; N]>) {
        // Each value takes at least a byte, so empty ones have a length each.
        if N == 0 {
            self.byte(ColumnTag::Bytes as u8);
            return self.out.extend(arrays.map(|_| 0));
        }

        self.byte(ColumnTag::BytesAlike as u8);
        self.varint(N as u64);
        self.out.reserve(arrays.len() * N);
        for array in arrays {
            self.out.extend_from_slice(&array);
        }
    }
}

impl<'b> Decoder<'b> {
    /// Reads a column of `count` arrays. Returns `None`, and consumes nothing, if the bytes are anything else.
    pub(crate) fn byte_arrays<const N: usize>(&mut self, count: usize, tag: ColumnTag) -> Option<&'b [[u8; N]]> {
        let mut ahead = self.fork();
        if tag != ColumnTag::BytesAlike || N == 0 || N > VALUE_BYTES_MAX || ahead.varint() != Ok(N as u64) {
            return None;
        }

        let bytes = ahead.raw(count.checked_mul(N)?).ok()?;
        *self = ahead;
        Some(bytes.as_chunks().0)
    }
}
