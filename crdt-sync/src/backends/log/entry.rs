//! The bytes of one entry.
//!
//! ```text
//! entry  := 1 · is compacted (0 or 1) · engine's cursor: option · the fields of the batch, in the order of `fields!` below
//! number := LEB128                 bytes := length · byte*       list := count · item*       option := a list of 0 or 1
//! id     := its index among the ids of this entry · 16 bytes, if this is its first use
//! dot    := id · counter           run := id · first · last − first                          set := list of runs
//! ```
//! Sets have no limit on their runs here, unlike on the network.

use std::collections::BTreeMap;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotRun, DotSet};

use super::Stored;
use crate::persistence::{Batch, LogRecord, Meta, Stage};
use crate::primitives::{Own, StorageFault};

const VERSION: u8 = 1;

#[derive(Default, PartialEq, Debug)]
pub(crate) struct Entry {
    pub(crate) is_compacted: bool,
    pub(crate) cursor: Option<Vec<u8>>,
    pub(crate) batch: Batch,
}

impl Entry {
    pub(crate) fn of(batch: Batch) -> Self {
        Self { batch, ..Self::default() }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut to = Writer { bytes: vec![VERSION], ids: BTreeMap::new() };
        self.write(&mut to);
        to.bytes
    }

    /// The bytes have passed their checksum. So what can't be read is not damaged, but of a newer version.
    pub(crate) fn decode(bytes: &[u8]) -> Stored<Self> {
        let read = |rest| {
            let mut from = Reader { rest, ids: Vec::new() };
            let entry = Self::read(&mut from)?;
            from.rest.is_empty().then_some(entry)
        };
        bytes.strip_prefix(&[VERSION]).and_then(read).ok_or_else(|| StorageFault::newer("an entry of a document"))
    }

    /// Whether an encoded entry puts or removes data. Opening or reading a document also writes entries, which do neither.
    pub(crate) fn changes_data(bytes: &[u8]) -> bool {
        let mut from = Reader { rest: bytes.get(1..).unwrap_or_default(), ids: Vec::new() };
        // The lists `put` and `remove` follow the cursor.
        <(bool, Option<Vec<u8>>)>::read(&mut from).is_none() || !from.rest.starts_with(&[0, 0])
    }
}

struct Writer {
    bytes: Vec<u8>,
    ids: BTreeMap<ReplicaId, u64>,
}

struct Reader<'b> {
    rest: &'b [u8],
    ids: Vec<ReplicaId>,
}

trait Field: Sized {
    fn write(&self, to: &mut Writer);
    fn read(from: &mut Reader<'_>) -> Option<Self>;
}

/// A struct is its fields. One that is missing here does not compile.
macro_rules! fields {
    ($name:ident: $($field:ident),+) => {
        impl Field for $name {
            fn write(&self, to: &mut Writer) {
                $(self.$field.write(to);)+
            }

            fn read(from: &mut Reader<'_>) -> Option<Self> {
                Some(Self { $($field: Field::read(from)?),+ })
            }
        }
    };
}

fields!(Entry: is_compacted, cursor, batch);
fields!(Batch: put, remove, withdrawn, seen, received, frontier, log_put, log_drop, feed, stage, retired, slot, checkpoints, meta);
fields!(LogRecord: own, logged_ms, bytes);

/// A type that is stored as another one.
macro_rules! stored_as {
    ($name:ty, $form:ty, |$value:ident| $write:expr, |$stored:pat_param| $read:expr) => {
        impl Field for $name {
            fn write(&self, to: &mut Writer) {
                let $value = self;
                <$form as Field>::write(&$write, to);
            }

            fn read(from: &mut Reader<'_>) -> Option<Self> {
                let $stored = <$form as Field>::read(from)?;
                $read
            }
        }
    };
}

type FeedRow = Option<Vec<u8>>;

stored_as!(bool, u64, |flag| u64::from(*flag), |number| (number <= 1).then_some(number == 1));
stored_as!(Meta, Vec<u8>, |meta| meta.encode(), |bytes| Meta::decode(&bytes).ok());
stored_as!(Dot, (ReplicaId, u64), |dot| (dot.replica(), dot.counter()), |(id, counter)| Dot::new(id, counter));
stored_as!(BTreeMap<u64, FeedRow>, Vec<(u64, FeedRow)>, |feed| Vec::from_iter(feed.clone()), |rows| Some(Self::from_iter(rows)));
stored_as!(Own, (ReplicaId, (u64, u64)), |own| (own.replica, (own.first, own.last - own.first)), |(
    replica,
    (first, more),
)| {
    let run = DotRun::new(Dot::new(replica, first)?, more.checked_add(1)?)?;
    Some(Own { replica, first, last: run.last().counter() })
});
stored_as!(
    DotSet,
    Vec<Own>,
    |dots| dots.runs().map(|(replica, first, last)| Own { replica, first, last }).collect(),
    |runs| {
        let mut dots = DotSet::new();
        for run in &runs {
            dots.insert_run(run.replica, run.first, run.last);
        }
        Some(dots)
    }
);

impl Field for u64 {
    fn write(&self, to: &mut Writer) {
        let mut rest = *self;
        while rest >= 0x80 {
            to.bytes.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        to.bytes.push(rest as u8);
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        let last = from.rest.iter().take(10).position(|byte| *byte < 0x80)?;
        Some(from.rest.split_off(..=last)?.iter().rfold(0, |number, byte| number << 7 | Self::from(byte & 0x7f)))
    }
}

impl Field for Vec<u8> {
    fn write(&self, to: &mut Writer) {
        (self.len() as u64).write(to);
        to.bytes.extend_from_slice(self);
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        let length = usize::try_from(u64::read(from)?).ok()?;
        from.rest.split_off(..length).map(<[u8]>::to_vec)
    }
}

impl Field for ReplicaId {
    fn write(&self, to: &mut Writer) {
        let new = to.ids.len() as u64;
        let index = *to.ids.entry(*self).or_insert(new);
        index.write(to);
        if index == new {
            to.bytes.extend(self.to_bytes());
        }
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        let index = usize::try_from(u64::read(from)?).ok()?;
        if index == from.ids.len() {
            from.ids.push(Self::from_bytes(from.rest.split_off(..16)?.try_into().ok()?));
        }
        from.ids.get(index).copied()
    }
}

impl Field for Stage {
    fn write(&self, to: &mut Writer) {
        matches!(self, Self::Put(_)).write(to);
        if let Self::Put(rows) = self {
            rows.write(to);
        }
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        Some(Option::read(from)?.map_or(Self::Clear, Self::Put))
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(&self, to: &mut Writer) {
        (self.len() as u64).write(to);
        for item in self {
            item.write(to);
        }
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        (0..u64::read(from)?).map(|_| T::read(from)).collect()
    }
}

impl<T: Field> Field for Option<T> {
    fn write(&self, to: &mut Writer) {
        self.is_some().write(to);
        if let Some(item) = self {
            item.write(to);
        }
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        if bool::read(from)? { T::read(from).map(Some) } else { Some(None) }
    }
}

impl<A: Field, B: Field> Field for (A, B) {
    fn write(&self, to: &mut Writer) {
        self.0.write(to);
        self.1.write(to);
    }

    fn read(from: &mut Reader<'_>) -> Option<Self> {
        Some((A::read(from)?, B::read(from)?))
    }
}
