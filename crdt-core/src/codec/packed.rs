//! Integers that lie near each other, in as many bits as their distances need.

use alloc::vec::Vec;

use super::encode::varint_len;
use super::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::Timestamp;

/// The lowest and the highest of some integers. Its default is that of no integers.
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    lowest: u64,
    highest: u64,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { lowest: u64::MAX, highest: 0 }
    }
}

impl Bounds {
    #[inline]
    pub(super) fn include(&mut self, int: u64) {
        self.lowest = self.lowest.min(int);
        self.highest = self.highest.max(int);
    }

    /// Returns the narrowest frame that holds the integers.
    pub(super) fn frame(self) -> Frame {
        let base = self.lowest.min(self.highest);
        Frame { base, width: (self.highest - base).bit_width() as usize }
    }
}

/// The lowest of some integers, and how many bits the highest distance from it takes.
#[derive(PartialEq)]
pub(super) struct Frame {
    base: u64,
    width: usize,
}

impl Frame {
    pub(super) fn of(ints: impl Iterator<Item = u64>) -> Self {
        let mut bounds = Bounds::default();
        ints.for_each(|int| bounds.include(int));
        bounds.frame()
    }

    /// How many bytes `count` integers take in it.
    pub(super) fn len(&self, count: usize) -> usize {
        varint_len(self.base) + 1 + octets(self.width, count).unwrap_or(usize::MAX)
    }
}

fn octets(width: usize, count: usize) -> Option<usize> {
    Some(width.checked_mul(count)?.div_ceil(8))
}

impl Encoder<'_> {
    /// Writes the base and the width of `frame`, and then each integer's distance from the base in that many bits, the
    /// lowest bit first. `frame` must have been computed from the same integers.
    pub(super) fn packed(&mut self, frame: &Frame, ints: impl Iterator<Item = u64>) {
        self.varint(frame.base);
        self.byte(frame.width as u8);
        if frame.width == 0 {
            return;
        }

        let mut bits = 0u128;
        let mut filled = 0;
        for int in ints {
            debug_assert!((int - frame.base).bit_width() as usize <= frame.width, "the frame is of other integers");
            bits |= u128::from(int - frame.base) << filled;
            filled += frame.width;
            if filled >= 64 {
                self.raw(&(bits as u64).to_le_bytes());
                bits >>= 64;
                filled -= 64;
            }
        }
        self.raw(&(bits as u64).to_le_bytes()[..filled.div_ceil(8)]);
    }

    /// Writes a column of `count` timestamps. Timestamps from about the same time share most of their bits and take
    /// little space: ten thousand writes within two minutes take 17 bits each instead of 64.
    pub fn stamps(&mut self, count: usize, stamp: impl Fn(usize) -> Timestamp) {
        let ms = || (0..count).map(|at| stamp(at).ms());
        let counters = || (0..count).map(|at| u64::from(stamp(at).counter()));
        self.packed(&Frame::of(ms()), ms());
        self.packed(&Frame::of(counters()), counters());
    }
}

impl Decoder<'_> {
    /// Reads `count` integers that `Encoder::packed` wrote. The caller must have bounded `count`: equal integers take
    /// no bytes at all, so the length of the input does not limit the allocation.
    pub(super) fn packed(&mut self, count: usize) -> Result<Vec<u64>, DecodeError> {
        let start = self.position();
        let base = self.varint()?;
        let width = usize::from(self.byte()?);
        if width > 64 {
            return Err(self.error(DecodeErrorKind::TooLarge));
        }

        if width == 0 {
            self.spelled_at(start, count > 0 || base == 0)?;
            return Ok(alloc::vec![base; count]);
        }

        // The bits are taken 64 at a time, and the last word is filled up with zeros.
        let octets = octets(width, count).ok_or_else(|| self.error(DecodeErrorKind::TooShort))?;
        let (words, rest) = self.raw(octets)?.as_chunks();
        let last_word = rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte));
        let mut words = words.iter();

        let mask = u64::MAX >> (64 - width);
        let mut bits = 0u128;
        let mut filled = 0;
        let mut ints = Vec::with_capacity(count);
        for _ in 0..count {
            if filled < width {
                bits |= u128::from(words.next().map_or(last_word, |word| u64::from_le_bytes(*word))) << filled;
                filled += 64;
            }
            let int = base.checked_add(bits as u64 & mask).ok_or_else(|| self.error(DecodeErrorKind::TooLarge))?;
            ints.push(int);
            bits >>= width;
            filled -= width;
        }

        // What is left in `bits` pads the last byte.
        self.spelled_at(start, bits == 0 && Frame::of(ints.iter().copied()) == Frame { base, width })?;
        Ok(ints)
    }

    /// Reads a column of `count` timestamps.
    ///
    /// # Errors
    /// If the bytes are damaged.
    pub fn stamps(&mut self, count: usize) -> Result<Vec<Timestamp>, DecodeError> {
        let ms = self.packed(count)?;
        let counters = self.packed(count)?;
        let mut stamps = Vec::with_capacity(count);
        for (ms, counter) in ms.into_iter().zip(counters) {
            stamps.push(self.stamp(ms, counter)?);
        }
        Ok(stamps)
    }

    /// Reads a column of one timestamp, and always checks its spelling.
    pub(crate) fn only_stamp(&mut self) -> Result<Timestamp, DecodeError> {
        let ms = self.only_packed()?;
        let counter = self.only_packed()?;
        self.stamp(ms, counter)
    }

    /// Reads one packed integer, which is the base of a frame of width 0.
    #[inline]
    fn only_packed(&mut self) -> Result<u64, DecodeError> {
        let base = self.varint()?;
        if self.byte()? == 0 { Ok(base) } else { Err(self.error(DecodeErrorKind::NotCanonical)) }
    }

    fn stamp(&self, ms: u64, counter: u64) -> Result<Timestamp, DecodeError> {
        match u16::try_from(counter) {
            Ok(counter) if ms >> 48 == 0 => Ok(Timestamp::new(ms, counter)),
            _ => Err(self.error(DecodeErrorKind::TooLarge)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Ids;
    use alloc::vec;

    fn there_and_back(ints: &[u64]) {
        let table = Ids::default();
        let mut to = Encoder::new(&table);
        let frame = Frame::of(ints.iter().copied());
        to.packed(&frame, ints.iter().copied());
        assert_eq!(to.out.len(), frame.len(ints.len()));
        let mut from = Decoder::new(&to.out, &table);
        assert_eq!(from.packed(ints.len()).unwrap(), ints);
        assert_eq!(from.remaining(), 0);
    }

    #[test]
    fn integers_of_every_width_come_back() {
        there_and_back(&[]);
        there_and_back(&[7]);
        there_and_back(&[0, u64::MAX, 1, u64::MAX - 1]);
        for width in 0..64 {
            there_and_back(&[1 << width, 1, (1 << width) - 1, 1 << width, 1 << (width / 2)]);
        }
    }

    #[test]
    fn alike_integers_take_no_bits() {
        assert_eq!(Frame::of(vec![5; 1_000].into_iter()).len(1_000), 2);
    }
}
