//! Remembers the way to the last element that a link has carried. The next keystroke mostly goes on in the same branch, and has
//! the same bytes but for its number there. `single.rs` spells a way anew.

use alloc::vec::Vec;

use super::Name;
use super::branch::Branch;
use super::single::{self, Layout, Replicas};
use crate::codec::{Decoder, Encoder};

/// The entry of a letter in a list has the ways of both.
#[derive(Clone, Copy)]
pub(crate) enum Of {
    Letter,
    Item,
}

/// The last way of each kind.
#[derive(Default)]
struct LastWays([Option<Way>; 2]);

/// The way to a branch, in its canonical spelling.
struct Way {
    branch: Branch,
    replicas: Replicas,
    /// All that follows the replicas, apart from the element.
    bytes: Vec<u8>,
    /// Where the element goes in.
    gap: usize,
}

impl Way {
    /// Takes a way that was written or read. It ends where `buffer` ends.
    fn new(branch: &Branch, replicas: Replicas, Layout { start, element }: Layout, buffer: &[u8]) -> Self {
        let bytes = [&buffer[start..element.start], &buffer[element.end..]].concat();
        Self { branch: branch.clone(), replicas, bytes, gap: element.start - start }
    }

    fn write(&self, index: u32, to: &mut Encoder<'_>) {
        let (before, after) = self.bytes.split_at(self.gap);
        single::write_replicas(&self.replicas, to);
        to.raw(before);
        single::write_element(index, to);
        to.raw(after);
    }

    /// Reads an element of this branch, behind the replicas. For other bytes, it leaves the decoder as it was.
    fn read(&self, from: &mut Decoder<'_>) -> Option<Name> {
        let (before, after) = self.bytes.split_at(self.gap);
        let mut ahead = from.fork();
        skip(before, &mut ahead)?;
        let index = single::read_element(self.branch.head(), &mut ahead)?;
        skip(after, &mut ahead)?;
        *from = ahead;
        Some(Name { branch: self.branch.clone(), index })
    }
}

/// Skips the next bytes if they are these. It compares words, as `memcmp` goes byte by byte in WebAssembly.
fn skip(expected: &[u8], from: &mut Decoder<'_>) -> Option<()> {
    let (words, rest) = from.raw(expected.len()).ok()?.as_chunks();
    let (expected_words, expected_rest) = expected.as_chunks();
    let is_same = |(one, other): (&[u8; 8], &[u8; 8])| u64::from_le_bytes(*one) == u64::from_le_bytes(*other);
    (words.iter().zip(expected_words).all(is_same) && rest == expected_rest).then_some(())
}

/// Writes a sequence with one element, or returns `None` if only the general writer can.
pub(crate) fn write(of: Of, branch: &Branch, index: u32, to: &mut Encoder<'_>) -> Option<()> {
    let Some(memo) = to.memo else { return single::write(branch, index, to).map(drop) };
    memo.with(|LastWays(ways): &mut LastWays| {
        let last = &mut ways[of as usize];
        if let Some(way) = last.as_ref().filter(|way| way.branch.is(branch)) {
            #[cfg(test)]
            crate::short_paths::ShortPath::LastWay.count();
            way.write(index, to);
        } else {
            let (replicas, layout) = single::write(branch, index, to)?;
            *last = Some(Way::new(branch, replicas, layout, &to.out));
        }
        Some(())
    })
}

/// Reads a sequence with one element, or returns `None` and leaves the verdict to the general reader.
pub(crate) fn read(of: Of, from: &mut Decoder<'_>) -> Option<Name> {
    let replicas = single::read_replicas(from)?;
    let Some(memo) = from.memo else { return single::read(&replicas, None, from).map(|(name, _)| name) };
    memo.with(|LastWays(ways): &mut LastWays| {
        let last = &mut ways[of as usize];
        if let Some(name) = last.as_ref().filter(|way| way.replicas[..] == replicas[..]).and_then(|way| way.read(from))
        {
            #[cfg(test)]
            crate::short_paths::ShortPath::LastWay.count();
            return Some(name);
        }
        let (name, layout) = single::read(&replicas, last.as_ref().map(|way| &way.branch), from)?;
        *last = Some(Way::new(&name.branch, replicas, layout, from.between(0, from.position())));
        Some(name)
    })
}
