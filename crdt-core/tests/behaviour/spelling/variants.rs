//! Makes other bytes from a valid buffer: damaged ones, and other spellings of the same value.
//!
//! Nothing here knows which store wrote the buffer. Each rule is tried at each position. Where it does not fit, it gives
//! damaged bytes, which are as good a test.

use crdt_core::clocks::Dot;
use crdt_core::codec::{DecodeLimits, Decoder, Encoder, Ids};
use crdt_core::{ReplicaId, Value};

/// The most dots, timestamps or values that a column is taken to have.
const COUNT_MAX: usize = 12;

/// The most positions that are tried in one buffer. With all of them, the time grows with the square of its length.
const POSITIONS_MAX: usize = 256;

/// The rule that made a variant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Rule {
    Damage,
    UnusedId,
    UnsortedIds,
    SplitRun,
    DotInFull,
    PackedDots,
    DotsInSegments,
    WiderFrame,
    OtherTag,
    NoRepeats,
}

/// A valid buffer with fewer than 31 ids.
pub(super) struct Buffer<'b> {
    bytes: &'b [u8],
    pub(super) ids: Ids,
    /// The position after the table of ids.
    pub(super) body: usize,
}

impl<'b> Buffer<'b> {
    pub(super) fn new(bytes: &'b [u8]) -> Self {
        let body = 2 + 16 * usize::from(bytes[1] & 0x1f);
        let ids = bytes[2..body].as_chunks().0.iter().map(|id| ReplicaId::from_bytes(*id));
        Self { bytes, ids: Ids::ascending(ids), body }
    }

    pub(super) fn decoder(&self, at: usize) -> Decoder<'_> {
        Decoder::within(self.bytes, at, &self.ids, DecodeLimits::default())
    }

    /// Calls `visit` with each variant.
    pub(super) fn variants(&self, visit: &mut dyn FnMut(Rule, &[u8])) {
        let bytes = self.bytes;
        for unused in [[0; 16], [0xff; 16]] {
            visit(
                Rule::UnusedId,
                &[&[bytes[0], bytes[1] + 1], &bytes[2..self.body], &unused, &bytes[self.body..]].concat(),
            );
        }
        if self.ids.len() > 1 {
            visit(Rule::UnsortedIds, &[&bytes[..2], &bytes[18..34], &bytes[2..18], &bytes[34..]].concat());
        }

        let stride = bytes.len().div_ceil(POSITIONS_MAX);
        for at in (0..2).chain((self.body..bytes.len()).step_by(stride)) {
            let mut replace = |rule, end: usize, new: &[u8]| visit(rule, &[&bytes[..at], new, &bytes[end..]].concat());
            self.change_bytes(at, &mut replace);
            for count in 1..=COUNT_MAX {
                self.respell_dots(at, count, &mut replace);
                self.respell_stamps(at, count, &mut replace);
                self.respell_values(at, count, &mut replace);
            }
        }
    }

    fn change_bytes(&self, at: usize, replace: &mut Replace<'_>) {
        let byte = self.bytes[at];
        let changed = [0, byte.wrapping_add(1), byte.wrapping_sub(1), byte ^ 0x10, byte ^ 0x80];
        for new in changed {
            replace(Rule::Damage, at + 1, &[new]);
        }
        for new in [&[][..], &[0, byte], &[1, byte], &[byte, byte]] {
            replace(Rule::Damage, at + 1, new);
        }
        replace(Rule::NoRepeats, at, &[0x80, 0]);

        if let Some(&next) = self.bytes.get(at + 1) {
            replace(Rule::Damage, at + 2, &[next, byte]);
            replace(Rule::Damage, at + 2, &[byte, byte]);
            // A value and how often it is repeated.
            if (1..0x80).contains(&next) {
                replace(Rule::SplitRun, at + 2, &[byte, 0, byte, next - 1]);
            }
        }

        // The byte as the first segment of a column, with a gap that needs no escape.
        let gap = byte >> 4 & 7;
        if gap < 7 {
            replace(Rule::DotInFull, at + 1, &[byte | 0x70, 1, gap]);
            if byte & 0x0f > 0 {
                replace(Rule::SplitRun, at + 1, &[byte & 0x70, (byte & 0x8f) - 1]);
            }
        }
    }

    /// Takes the bytes for the dots of `count` stores with one dot each, and writes them in both layouts.
    fn respell_dots(&self, at: usize, count: usize, replace: &mut Replace<'_>) {
        let mut from = self.decoder(at);
        let Ok(stores) = from.dots(count, 1, 0) else { return };
        if count == 1 || stores.iter().any(|dots| dots.len() > 1) {
            return;
        }

        let dots: Vec<Dot> = stores.iter().map(|dots| dots[0]).collect();
        let indexes: Vec<_> = dots.iter().map(|dot| self.ids.index_of(dot.replica()).unwrap()).collect();
        let counters: Vec<_> = dots.iter().map(|dot| dot.counter()).collect();
        replace(
            Rule::PackedDots,
            from.position(),
            &[vec![1], packed(&indexes, 0, 0), packed(&counters, 0, 0)].concat(),
        );
        replace(
            Rule::WiderFrame,
            from.position(),
            &[vec![1], packed(&indexes, 0, 0), packed(&counters, 1, 0)].concat(),
        );

        let mut to = Encoder::new(&self.ids);
        to.byte(0);
        let mut before = (0, 0);
        for (index, counter) in indexes.into_iter().zip(counters) {
            match counter.checked_sub(before.1 + 1).filter(|_| index == before.0) {
                Some(gap @ ..7) => to.byte(0x80 | (gap as u8) << 4),
                Some(gap) => {
                    to.byte(0xf0);
                    to.varint((gap - 7) << 1);
                }
                None => {
                    to.byte(0xf0);
                    to.varint(index << 1 | 1);
                    to.varint(counter - 1);
                }
            }
            before = (index, counter);
        }
        replace(Rule::DotsInSegments, from.position(), &to.into_bytes());
    }

    /// Takes the bytes for `count` timestamps, and writes them with a lower base or more bits.
    fn respell_stamps(&self, at: usize, count: usize, replace: &mut Replace<'_>) {
        let mut from = self.decoder(at);
        let Ok(stamps) = from.stamps(count) else { return };
        let ms: Vec<_> = stamps.iter().map(|stamp| stamp.ms()).collect();
        let counters: Vec<_> = stamps.iter().map(|stamp| u64::from(stamp.counter())).collect();
        replace(Rule::WiderFrame, from.position(), &[packed(&ms, 1, 0), packed(&counters, 0, 0)].concat());
        replace(Rule::WiderFrame, from.position(), &[packed(&ms, 0, 0), packed(&counters, 0, 1)].concat());
    }

    /// Takes the bytes for a column of `count` values, and writes it under each tag that can hold them.
    fn respell_values(&self, at: usize, count: usize, replace: &mut Replace<'_>) {
        let mut from = self.decoder(at);
        let Ok(values) = from.column::<Value>(count) else { return };
        for tag in (0..=10).filter(|tag| *tag != self.bytes[at]) {
            let mut to = Encoder::new(&self.ids);
            to.byte(tag);
            if values.iter().all(|value| write_under(tag, value, &mut to).is_some()) {
                replace(Rule::OtherTag, from.position(), &to.into_bytes());
            }
        }
    }
}

/// Replaces the bytes from the current position up to the given one.
type Replace<'r> = dyn FnMut(Rule, usize, &[u8]) + 'r;

/// Writes a value of a column with this tag, if it fits there.
fn write_under(tag: u8, value: &Value, to: &mut Encoder<'_>) -> Option<()> {
    match (tag, value) {
        (0, _) => to.value(value),
        (1..=4, Value::Int(int)) => {
            let width = 1 << (tag - 1);
            (int >> (8 * width) == 0).then(|| to.raw(&int.to_le_bytes()[..width]))?;
        }
        (5, Value::Int(int)) => to.varint(u64::try_from(*int).ok()?),
        (6, Value::Int(int)) => to.zigzag(i64::try_from(*int).ok()?),
        (8, Value::Text(text)) => to.bytes(text.as_bytes()),
        (10, Value::Bytes(bytes)) => to.bytes(bytes),
        _ => return None,
    }
    Some(())
}

/// Packs integers from a base that is so much lower than it needs to be, with so many bits to spare.
fn packed(ints: &[u64], lower: u64, spare_bits: u32) -> Vec<u8> {
    let base = ints.iter().min().unwrap().saturating_sub(lower);
    let width = (ints.iter().max().unwrap() - base).bit_width() + spare_bits;
    let bits: Vec<u8> =
        ints.iter().flat_map(|int| (0..width).map(move |bit| ((int - base) >> bit & 1) as u8)).collect();

    let no_ids = Ids::default();
    let mut to = Encoder::new(&no_ids);
    to.varint(base);
    to.byte(width as u8);
    for bits in bits.chunks(8) {
        to.byte(bits.iter().rfold(0, |byte, bit| byte << 1 | bit));
    }
    to.into_bytes()
}
