//! A record's bytes, in a frame and alone.
//!
//! ```text
//! record   := head u8 · [own] · time · [after] · payload · [extensions]
//! head     := bit 0: it retires a replica · 1: its dots follow those of the record before it · 2: it has one dot
//!             3: after · 4: extensions · others 0
//! own      := [index · first]                     unless bit 1        · [last − first] unless bit 2
//! time     := milliseconds, zigzag, less those of the record before it (0 for the first) · counter
//! after    := few dots                            if bit 3
//! payload  := retired: few dots · root            or, if bit 0: index · last
//! alone    := 0x01 (version) · ids: count, 16 bytes each, ascending · record, as the first of a frame
//! ```
//!
//! The dots it creates stand in front, so its delta does not repeat them, and columns of dots start at the first one.

use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, VERSION_MAX};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::COUNTER_MAX;
use crdt_core::internal::small::xxh3_64;
use crdt_core::{DecodeError, ReplicaId, Timestamp};

use crate::model::{DataType, DeltaOps as _, Model, data_type};
use crate::primitives::{FrameError, Limits, Own};
use crate::wire::{Extension, Payload, Record, each_writer};

/// The version of the form that stands alone, unless its data needs a higher one.
const ALONE: u8 = 1;

const RETIRE: u8 = 1;
const FOLLOWS: u8 = 1 << 1;
const ONE_DOT: u8 = 1 << 2;
const AFTER: u8 = 1 << 3;
const EXTENSIONS: u8 = 1 << 4;
const KNOWN: u8 = RETIRE | FOLLOWS | ONE_DOT | AFTER | EXTENSIONS;

/// The dots and the time of the previous record in the frame, relative to which the next one is encoded.
#[derive(Clone, Copy, Default)]
pub(crate) struct Before {
    own: Option<Own>,
    ms: u64,
}

impl Before {
    fn is_followed_by(&self, own: Own) -> bool {
        self.own.is_some_and(|before| before.replica == own.replica && before.last + 1 == own.first)
    }
}

impl<S: DotStore> Record<S> {
    /// The record that has these bytes.
    ///
    /// # Errors
    /// If the bytes are not a valid record within the default limits. An unsupported mandatory extension is reported as
    /// an unknown code.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::decode_within(bytes, &Limits::default())
    }

    /// Decodes a record within the given limits. Pass the limits under which the record was written.
    ///
    /// # Errors
    /// If the bytes are not a valid record within these limits.
    pub fn decode_within(bytes: &[u8], limits: &Limits) -> Result<Self, DecodeError> {
        Self::decode_as(data_type::<S, S>(), bytes, limits)
    }
}

impl<S: Model> Record<S> {
    /// Encodes the record as canonical bytes, with full ids. The log stores these bytes, and the record's hash is
    /// computed from them. The record is never larger in a frame.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut ids = Vec::new();
        self.each_id(&mut |id| ids.push(id));
        let ids = Ids::ascending(ids);
        let mut to = Encoder::new(&ids);
        to.byte(ALONE);
        to.varint(ids.len() as u64);
        for id in ids.as_slice() {
            to.raw(&id.to_bytes());
        }
        self.write(&mut Before::default(), &mut to);
        crate::wire::frame::with_version(to)
    }

    /// Decodes a record in the form that stands alone, as data of this type. Fails unless it is canonical and within
    /// the limits.
    pub(crate) fn decode_as(data: DataType<S>, bytes: &[u8], limits: &Limits) -> Result<Self, DecodeError> {
        let no_ids = Ids::default();
        let mut from = Decoder::new(bytes, &no_ids);
        let version = from.byte()?;
        if !(ALONE..=VERSION_MAX).contains(&version) {
            return Err(DecodeError { at: 0, kind: DecodeErrorKind::NewerVersion(version) });
        }

        // The record brings its own table of ids, which must be strictly ascending.
        let count = from.count(16)?;
        let mut ids = Ids::default();
        for id in from.raw(16 * count)?.as_chunks().0 {
            let id = ReplicaId::from_bytes(*id);
            if ids.as_slice().last().is_some_and(|before| *before >= id) {
                return Err(from.error(DecodeErrorKind::NotCanonical));
            }
            ids.insert(id);
        }

        let start = from.position();
        let decode_limits = DecodeLimits {
            set_replicas_max: limits.set_replicas_max,
            set_runs_max: limits.set_runs_max,
            entries_max: limits.record_dots_max,
            copied_bytes_max: limits.copied_bytes_max,
            ..DecodeLimits::default()
        };

        let mut from = Decoder::within(bytes, start, &ids, decode_limits);
        let record = Self::read(data, &mut Before::default(), limits, &mut from).map_err(|error| match error {
            FrameError::Malformed(error) => error,
            FrameError::Extension { tag } => from.error(DecodeErrorKind::Unknown(tag as u8)),
            _ => from.error(DecodeErrorKind::TooLarge),
        })?;
        if from.remaining() > 0 {
            return Err(from.error(DecodeErrorKind::TooLong));
        }

        // The first byte must be exactly the version that the decoded data needs.
        from.check_version(version)?;

        // Each id in the table must be used, so that a record has only one encoding.
        let mut used = Vec::new();
        record.each_id(&mut |id| used.push(id));
        if Ids::ascending(used).len() < ids.len() {
            return Err(DecodeError { at: start, kind: DecodeErrorKind::NotCanonical });
        }
        Ok(record)
    }

    /// Whether a reader with these limits takes the record, which is so many bytes long.
    pub(crate) fn fits(&self, len: usize, limits: &Limits) -> bool {
        let retired_runs = if let Payload::Edit(delta) = &self.payload { delta.retired().run_count() } else { 0 };
        len <= limits.record_bytes_max
            && self.own.last - self.own.first < limits.record_dots_max
            && self.after.len() <= limits.after_dots_max as u64
            && retired_runs <= limits.set_runs_max.min(limits.set_replicas_max)
    }

    /// A hash of the record's bytes. If two records have the same dots and different hashes, two writers have used the
    /// same replica id.
    #[must_use]
    pub fn hash64(&self) -> u64 {
        xxh3_64(&self.encode())
    }

    /// Every id that its bytes name, some more than once.
    pub(crate) fn each_id(&self, take: &mut dyn FnMut(ReplicaId)) {
        take(self.own.replica);
        each_writer(&self.after, take);
        match &self.payload {
            Payload::Edit(delta) => each_writer(delta.retired(), take),
            Payload::Retire { replica, .. } => take(*replica),
        }
    }

    /// Encodes the record in the layout at the top of this file. Its dots and its time are written relative to
    /// `before`, the previous record of the frame, which is then updated to this one. The encoder's table must have all
    /// its ids.
    pub(crate) fn write(&self, before: &mut Before, to: &mut Encoder<'_>) {
        let follows = before.is_followed_by(self.own);
        let one = self.own.first == self.own.last;
        let flag = |bit: u8, set: bool| if set { bit } else { 0 };
        to.byte(
            flag(RETIRE, matches!(self.payload, Payload::Retire { .. }))
                | flag(FOLLOWS, follows)
                | flag(ONE_DOT, one)
                | flag(AFTER, !self.after.is_empty())
                | flag(EXTENSIONS, !self.extensions.is_empty()),
        );

        if !follows {
            to.id(self.own.replica);
            to.varint(self.own.first);
        }
        if !one {
            to.varint(self.own.last - self.own.first);
        }

        // Both times have at most 48 bits, so their difference fits an `i64`. It may be negative.
        to.zigzag(self.time.ms().wrapping_sub(before.ms) as i64);
        to.varint(u64::from(self.time.counter()));
        if !self.after.is_empty() {
            to.few_dots(&self.after);
        }

        match &self.payload {
            Payload::Edit(delta) => {
                debug_assert_eq!(*delta.own(), self.own.to_dot_set(), "a record creates the dots of its delta");
                delta.write_to(to);
            }
            Payload::Retire { replica, last } => {
                to.id(*replica);
                to.varint(*last);
            }
        }

        if !self.extensions.is_empty() {
            write_extensions(&self.extensions, to);
        }
        *before = Before { own: Some(self.own), ms: self.time.ms() };
    }

    /// Decodes one record whose ids are in the decoder's table, and enforces the limits. `before` describes the
    /// previous record, and is updated to this one.
    pub(crate) fn read(
        data: DataType<S>,
        before: &mut Before,
        limits: &Limits,
        from: &mut Decoder<'_>,
    ) -> Result<Self, FrameError> {
        let start = from.position();
        let head = from.byte()?;
        if head & !KNOWN != 0 {
            return Err(from.error(DecodeErrorKind::Unknown(head)).into());
        }

        let own = read_own(head, before, limits, from)?;
        let time = read_time(before.ms, from)?;
        let after = if head & AFTER == 0 { DotSet::new() } else { from.few_dots()? };
        if after.len() > limits.after_dots_max as u64 {
            return Err(FrameError::too_large("after_dots_max", limits.after_dots_max as u64));
        }
        if head & AFTER != 0 && after.is_empty() {
            return Err(from.error(DecodeErrorKind::NotCanonical).into());
        }

        let payload = if head & RETIRE == 0 {
            Payload::Edit(data.read_from(own.to_dot_set(), from)?)
        } else {
            Payload::Retire { replica: from.replica()?, last: read_last(from)? }
        };
        let extensions = if head & EXTENSIONS == 0 { Vec::new() } else { read_extensions(limits, from)? };
        if from.position() - start > limits.record_bytes_max {
            return Err(FrameError::too_large("record_bytes_max", limits.record_bytes_max as u64));
        }

        *before = Before { own: Some(own), ms: time.ms() };
        Ok(Self { own, after, time, payload, extensions })
    }
}

/// Decodes the run of dots that a record creates. The flags in `head` say whether it continues the previous record and
/// whether it has one dot; these parts are then left out. Fails if such a flag could have been set but was not, or if
/// the run is out of range or too long.
fn read_own(head: u8, before: &Before, limits: &Limits, from: &mut Decoder<'_>) -> Result<Own, FrameError> {
    let (replica, first) = if head & FOLLOWS == 0 {
        (from.replica()?, from.varint()?)
    } else {
        let before = before.own.ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
        (before.replica, before.last + 1)
    };

    let dots_after_first = if head & ONE_DOT == 0 { from.varint()? } else { 0 };
    if head & ONE_DOT == 0 && dots_after_first == 0 {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }

    let last = first.checked_add(dots_after_first).filter(|last| first > 0 && *last <= COUNTER_MAX);
    let own = Own { replica, first, last: last.ok_or_else(|| from.error(DecodeErrorKind::Counter))? };
    if dots_after_first >= limits.record_dots_max {
        return Err(FrameError::too_large("record_dots_max", limits.record_dots_max));
    }
    if head & FOLLOWS == 0 && before.is_followed_by(own) {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }
    Ok(own)
}

fn read_time(before_ms: u64, from: &mut Decoder<'_>) -> Result<Timestamp, DecodeError> {
    let ms = before_ms.wrapping_add(from.zigzag()? as u64);
    let counter = u16::try_from(from.varint()?);
    match counter {
        Ok(counter) if ms >> 48 == 0 => Ok(Timestamp::new(ms, counter)),
        _ => Err(from.error(DecodeErrorKind::TooLarge)),
    }
}

/// A counter that may be 0: the last dot of a replica which may have made none.
pub(crate) fn read_last(from: &mut Decoder<'_>) -> Result<u64, DecodeError> {
    let last = from.varint()?;
    if last > COUNTER_MAX { Err(from.error(DecodeErrorKind::Counter)) } else { Ok(last) }
}

/// Extensions: count, then tag and bytes each, in the order in which they stand.
pub(crate) fn write_extensions(extensions: &[Extension], to: &mut Encoder<'_>) {
    to.varint(extensions.len() as u64);
    for extension in extensions {
        to.varint(extension.tag);
        to.bytes(&extension.bytes);
    }
}

/// Decodes a non-empty list of extensions, within the limits on their number and their bytes. One with an even tag is
/// optional, and is kept as it is. One with an odd tag is refused.
pub(crate) fn read_extensions(limits: &Limits, from: &mut Decoder<'_>) -> Result<Vec<Extension>, FrameError> {
    let count = from.count(2)?;
    if count > limits.extensions_max {
        return Err(FrameError::too_large("extensions_max", limits.extensions_max as u64));
    }
    if count == 0 {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }

    let mut extensions = Vec::new();
    let mut bytes_left = limits.extension_bytes_max;
    for _ in 0..count {
        let tag = from.varint()?;
        let bytes = from.bytes()?;
        bytes_left = bytes_left
            .checked_sub(bytes.len())
            .ok_or_else(|| FrameError::too_large("extension_bytes_max", limits.extension_bytes_max as u64))?;
        // Odd ones must be understood, and none is known yet.
        if tag & 1 == 1 {
            return Err(FrameError::Extension { tag });
        }
        extensions.push(Extension { tag, bytes: bytes.to_vec() });
    }
    Ok(extensions)
}
