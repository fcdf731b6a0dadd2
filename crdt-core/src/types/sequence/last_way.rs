//! Caches the encoding of the last element that a connection has sent or received.
//!
//! An element is named by its index in a branch, and by the *way* to that branch: the path of branches from the root.
//! The next keystroke mostly goes on in the same branch, and then has the same bytes except for its index. On a miss,
//! `single.rs` encodes or decodes the way in full. The cache lives in the `Memo` of the encoder or decoder.

use alloc::vec::Vec;

use super::Name;
use super::branch::Branch;
use super::columns::{Replicas, read_replicas, write_replicas};
use super::single::{self, Layout};
use crate::codec::{Decoder, Encoder};

/// The kind of sequence that an element belongs to. Each has its own cache, because the entry of a letter in a list
/// item has one way of each kind.
#[derive(Clone, Copy)]
pub(crate) enum Of {
    Letter,
    Item,
}

/// The last way of each kind.
#[derive(Default)]
struct LastWays([Option<Way>; 2]);

/// The way to a branch, with its canonical bytes.
struct Way {
    branch: Branch,
    replicas: Replicas,
    /// All that follows the replicas, apart from the element.
    bytes: Vec<u8>,
    /// The offset in `bytes` at which the element belongs.
    gap: usize,
}

impl Way {
    /// Copies the bytes of a way that was just written or read, without its element. They end where `buffer` ends.
    fn new(branch: &Branch, replicas: Replicas, Layout { start, element }: Layout, buffer: &[u8]) -> Self {
        let bytes = [&buffer[start..element.start], &buffer[element.end..]].concat();
        Self { branch: branch.clone(), replicas, bytes, gap: element.start - start }
    }

    /// Writes the sequence whose only element is at `index` in this branch.
    fn write(&self, index: u32, to: &mut Encoder<'_>) {
        let (before, after) = self.bytes.split_at(self.gap);
        write_replicas(&self.replicas, to);
        to.raw(before);
        single::write_element(index, to);
        to.raw(after);
    }

    /// Reads an element, behind the replicas, if the bytes are those of this way. Otherwise it returns `None`, and
    /// leaves the decoder as it was.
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

/// Consumes as many bytes as `expected` has, and returns `None` if they differ. It compares words, as `memcmp` goes
/// byte by byte in WebAssembly.
fn skip(expected: &[u8], from: &mut Decoder<'_>) -> Option<()> {
    let (words, rest) = from.raw(expected.len()).ok()?.as_chunks();
    let (expected_words, expected_rest) = expected.as_chunks();
    let is_same = |(one, other): (&[u8; 8], &[u8; 8])| u64::from_le_bytes(*one) == u64::from_le_bytes(*other);
    (words.iter().zip(expected_words).all(is_same) && rest == expected_rest).then_some(())
}

/// Writes the sequence whose only element is at `index` in `branch`, from the cache if that has the branch. Returns
/// `None` if only the general writer can write it.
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

/// Reads a sequence with one element, and returns the name of that. It tries the cache first. Returns `None` for other
/// bytes, on which the general reader then decides.
pub(crate) fn read(of: Of, from: &mut Decoder<'_>) -> Option<Name> {
    let replicas = from.checking(true, read_replicas).ok()?;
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
