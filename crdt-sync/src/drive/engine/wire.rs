//! The bytes of the messages in a log; see "Logs of engines" in `PROTOCOL.md`.
//!
//! A message has either frames with edits, or one piece of a note, which may be too long for one message.

use crdt_core::clocks::DotSet;
use crdt_core::codec::Canonical as _;
use xxhash_rust::xxh3::xxh3_128;

/// One message of a log.
#[derive(PartialEq, Debug)]
pub(super) enum Message<'b> {
    /// Frames of a hint link.
    Frames(Vec<&'b [u8]>),
    Piece(Piece<'b>),
    /// One of a newer version.
    Newer,
}

/// A part of a note.
#[derive(PartialEq, Debug)]
pub(super) struct Piece<'b> {
    /// The hash of the whole note.
    pub(super) note: u128,
    pub(super) index: u32,
    pub(super) count: u32,
    pub(super) bytes: &'b [u8],
}

/// What may be too long for one message.
#[derive(PartialEq, Debug)]
pub(super) enum Note<'b> {
    /// A node could get only these dots from the log.
    Request(DotSet),
    /// Whoever has `base` has `dots` after the import. In a snapshot, `replaces` is the last message that it makes needless.
    /// Otherwise it is 0.
    Parcel { replaces: u64, base: DotSet, dots: DotSet, parcel: &'b [u8] },
}

impl<'b> Message<'b> {
    /// Parses a message, whose first two bytes are its version and its kind. Returns `None` if it is damaged.
    pub(super) fn read(bytes: &'b [u8]) -> Option<Self> {
        let mut from = Reader(bytes);
        match from.take()? {
            [VERSION, FRAMES] => {
                let mut frames = Vec::new();
                while !from.0.is_empty() {
                    frames.push(from.sized()?);
                }
                Some(Self::Frames(frames))
            }
            [VERSION, PIECE] => {
                let note = u128::from_be_bytes(from.take()?);
                let index = u32::from_be_bytes(from.take()?);
                let count = u32::from_be_bytes(from.take()?);
                (index < count).then_some(Self::Piece(Piece { note, index, count, bytes: from.0 }))
            }
            // No checksum covers the version. So future versions skip the numbers that differ from 1 in a single bit,
            // and such a number counts as damage.
            [version @ 2..16, _] if (version ^ VERSION).count_ones() > 1 => Some(Self::Newer),
            _ => None,
        }
    }
}

impl<'b> Note<'b> {
    pub(super) fn read(bytes: &'b [u8]) -> Option<Self> {
        let mut from = Reader(bytes);
        match from.take()? {
            [REQUEST] => DotSet::decode(from.0).ok().map(Self::Request),
            [PARCEL] => {
                Some(Self::Parcel { replaces: from.number()?, base: from.set()?, dots: from.set()?, parcel: from.0 })
            }
            _ => None,
        }
    }

    pub(super) fn write(&self) -> Vec<u8> {
        match self {
            Self::Request(dots) => [vec![REQUEST], dots.encode()].concat(),
            Self::Parcel { replaces, base, dots, parcel } => {
                let mut out = vec![PARCEL];
                out.extend(replaces.to_be_bytes());
                put_sized(&mut out, &base.encode());
                put_sized(&mut out, &dots.encode());
                out.extend_from_slice(parcel);
                out
            }
        }
    }
}

/// How many bytes of a frame or note fit into a message of this size.
pub(super) fn room(message_bytes_max: usize) -> usize {
    message_bytes_max.max(1_024) - HEAD_BYTES_MAX
}

/// Packs frames into few messages. It leaves out a frame that is too long: a parcel will carry its edits.
pub(super) fn pack(frames: &[Vec<u8>], room: usize) -> Vec<Vec<u8>> {
    let mut messages: Vec<Vec<u8>> = Vec::new();
    for frame in frames.iter().filter(|frame| frame.len() <= room) {
        let open = messages.pop_if(|message| message.len() + frame.len() <= room);
        let mut message = open.unwrap_or_else(|| vec![VERSION, FRAMES]);
        put_sized(&mut message, frame);
        messages.push(message);
    }
    messages
}

/// Cuts a note into messages with at most `room` bytes of it each. Each piece has the note's hash, its own index and
/// the count of pieces, so that a reader can reassemble and verify the note.
pub(super) fn cut(note: &[u8], room: usize) -> Vec<Vec<u8>> {
    let hash = xxh3_128(note).to_be_bytes();
    let count = length(note.len().div_ceil(room));
    let piece = |(index, bytes)| [&[VERSION, PIECE][..], &hash, &length(index), &count, bytes].concat();
    note.chunks(room).enumerate().map(piece).collect()
}

fn put_sized(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend(length(bytes.len()));
    out.extend_from_slice(bytes);
}

fn length(length: usize) -> [u8; 4] {
    u32::try_from(length).expect("frames and sets of dots are shorter than 4 GiB").to_be_bytes()
}

/// The bytes that are left.
pub(super) struct Reader<'b>(pub(super) &'b [u8]);

impl<'b> Reader<'b> {
    pub(super) fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    pub(super) fn number(&mut self) -> Option<u64> {
        self.take().map(u64::from_be_bytes)
    }

    fn sized(&mut self) -> Option<&'b [u8]> {
        let length = u32::from_be_bytes(self.take()?);
        self.0.split_off(..length as usize)
    }

    fn set(&mut self) -> Option<DotSet> {
        DotSet::decode(self.sized()?).ok()
    }
}

const VERSION: u8 = 1;
const FRAMES: u8 = 0;
const PIECE: u8 = 1;
const REQUEST: u8 = 0;
const PARCEL: u8 = 1;
const HEAD_BYTES_MAX: usize = 26;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_messages_do_not_change() {
        assert_eq!(pack(&[vec![7], vec![8, 9]], 100), [[1, 0, 0, 0, 0, 1, 7, 0, 0, 0, 2, 8, 9]]);
        let second = [&[1, 1][..], &xxh3_128(b"abc").to_be_bytes(), &[0, 0, 0, 1, 0, 0, 0, 2, b'c']].concat();
        assert_eq!(cut(b"abc", 2)[1], second);
        let empty = DotSet::new;
        let set = DotSet::new().encode();
        assert_eq!(Note::Request(empty()).write(), [&[0][..], &set].concat());
        let sized = [&[0, 0, 0, set.len() as u8][..], &set].concat();
        let note = Note::Parcel { replaces: 5, base: empty(), dots: empty(), parcel: b"p" };
        let bytes = [&[1, 0, 0, 0, 0, 0, 0, 0, 5][..], &sized, &sized, b"p"].concat();
        assert_eq!(note.write(), bytes);
        assert_eq!(Note::read(&bytes), Some(note));
        assert!((0..bytes.len() - 1).all(|length| Note::read(&bytes[..length]).is_none()));
    }

    #[test]
    fn no_message_is_longer_than_the_engine_allows() {
        let frames: Vec<_> = (0..1_100).map(|length| vec![0; length]).collect();
        let messages = [pack(&frames, room(1_024)), cut(&[0; 5_000], room(1_024))].concat();
        assert_eq!(messages.iter().map(Vec::len).max(), Some(1_024));
    }
}
