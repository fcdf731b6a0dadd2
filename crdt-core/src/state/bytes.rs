//! Encodes and decodes whole buffers: a header, a table of ids, and a state, a delta or a set of dots.
//!
//! Each value has one canonical encoding. A decoder refuses all others as it reads them.

mod flagged;
mod parts;
mod single;
mod version;

use alloc::vec::Vec;

use crate::clock::dot_set::DotSet;
use crate::codec::{Checked, DecodeError, DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, Kind, VERSION_MAX};
use crate::state::causal::{Invalid, Summary};
use crate::state::entries::Entries;
use crate::state::store::DotStore;
use crate::{Causal, Delta, ReplicaId};

/// 0xC, the format; 1, its version.
const FORMAT: u8 = 0xC1;

/// What a buffer holds: the high three bits of its second byte.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(crate) enum Form {
    State = 0,
    Delta = 1,
    /// A delta that creates what its entries name, and retires nothing: the dots are not written a second time.
    Additions = 2,
    Dots = 3,
    Version = 4,
    Summary = 5,
    /// A value that merges by itself, without having seen anything.
    Plain = 6,
    /// A position in a text or list.
    Anchor = 7,
}

/// The forms by their numbers.
const FORMS: [Form; 8] =
    [Form::State, Form::Delta, Form::Additions, Form::Dots, Form::Version, Form::Summary, Form::Plain, Form::Anchor];

/// The low five bits of the second byte, where there are more ids than they can say: the rest follows as a varint.
const MANY_IDS: usize = 31;

/// A value with a canonical encoding: equal values have equal bytes, on every platform.
pub trait Canonical: Sized {
    /// Encodes the value.
    #[must_use]
    fn encode(&self) -> Vec<u8>;

    /// Decodes a value.
    ///
    /// The bytes may come from anyone. Decoding never panics. It allocates at most a fixed multiple of their length,
    /// apart from copies of field names, for which [`DecodeLimits::of_len`] sets the limit.
    ///
    /// # Errors
    /// If the bytes are not the canonical encoding of a value of this type; see [`DecodeErrorKind`].
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::decode_within(bytes, DecodeLimits::of_len(bytes.len()))
    }

    /// Decodes a value, like [`decode`](Self::decode), with limits of your own. If an attacker could choose keys or ids
    /// that collide in a hash table, pass a random [`seed`](DecodeLimits::seed).
    ///
    /// # Errors
    /// If the bytes are not the canonical encoding of a value of this type, or exceed the limits.
    fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        Self::read(bytes, limits, true)
    }

    /// Reads a value. Without `checks_spelling`, it also takes encodings that are not canonical: tests encode that value
    /// again to find out which bytes the check must refuse.
    #[doc(hidden)]
    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError>;
}

/// Decodes a state or delta whose root is the store `S`. If that fails, it tries the *flagged* encoding, in which one
/// earlier release wrote many structs with many fields: it converts that, and decodes again. If the bytes are not
/// flagged, it returns the first error.
fn decode_with_root<T: Canonical, S: DotStore>(bytes: &[u8], limits: DecodeLimits) -> Result<T, DecodeError> {
    // So few bytes cannot be in the flagged encoding.
    if bytes.len() < flagged::BYTES_MIN {
        return T::read(bytes, limits, true);
    }
    T::read(bytes, limits, true)
        .or_else(|error| T::read(&flagged::to_canonical::<S>(bytes, limits).ok_or(error)?, limits, true))
}

/// Decodes a value; see [`Canonical::decode`].
///
/// # Errors
/// If the bytes are not the canonical encoding of a value of this type.
pub fn decode<T: Canonical>(bytes: &[u8]) -> Result<T, DecodeError> {
    T::decode(bytes)
}

/// Encodes a buffer of one form. Its header states the lowest version of the format that can hold what `body` wrote.
pub(crate) fn write(
    form: Form,
    ids: impl IntoIterator<Item = ReplicaId>,
    body: impl FnOnce(&mut Encoder<'_>),
) -> Vec<u8> {
    let table = Ids::ascending(ids);
    let mut to = begin(form, &table);
    body(&mut to);
    to.out[0] = FORMAT & 0xf0 | to.version();
    to.into_bytes()
}

/// Encodes a buffer with one row for each of `count` ascending ids. The rows follow in that order, so `body` gets no
/// table in which to look ids up.
pub(crate) fn write_rows(
    form: Form,
    count: usize,
    ids: impl Iterator<Item = ReplicaId>,
    body: impl FnOnce(&mut Encoder<'_>),
) -> Vec<u8> {
    let no_ids = Ids::default();
    // Room for an id and a few small numbers in each row.
    let mut to = Encoder::append_to(Vec::with_capacity(16 + 22 * count), &no_ids);
    write_header(form, count, ids, &mut to);
    body(&mut to);
    to.out[0] = FORMAT & 0xf0 | to.version();
    to.into_bytes()
}

/// Makes an encoder that has written the header of a buffer.
fn begin(form: Form, table: &Ids) -> Encoder<'_> {
    let mut to = Encoder::new(table);
    write_header(form, table.len(), table.as_slice().iter().copied(), &mut to);
    to
}

/// Writes the header of a buffer: its format, its form and its `count` ids.
#[inline]
fn write_header(form: Form, count: usize, ids: impl Iterator<Item = ReplicaId>, to: &mut Encoder<'_>) {
    to.byte(FORMAT);
    to.byte((form as u8) << 5 | count.min(MANY_IDS) as u8);
    if count >= MANY_IDS {
        to.varint((count - MANY_IDS) as u64);
    }
    for id in ids {
        to.raw(&id.to_bytes());
    }
}

/// Reads a buffer of one of these forms. With `checks_spelling`, its ids must ascend, and `body` must check that the
/// table has just the ids that an encoder puts there.
pub(crate) fn read<T>(
    bytes: &[u8],
    limits: DecodeLimits,
    checks_spelling: bool,
    wanted: &[Form],
    body: impl FnOnce(Form, &mut Decoder<'_>) -> Result<T, DecodeError>,
) -> Result<T, DecodeError> {
    let (form, ids, position) = open(bytes, &limits, wanted)?;
    let mut from = Decoder::within(bytes, position, &ids, limits);
    let value = from.checking(checks_spelling, |from| {
        from.spelled_at(2, ids.is_ascending())?;
        body(form, from)
    })?;
    if from.remaining() > 0 {
        return Err(from.error(DecodeErrorKind::TooLong));
    }
    from.check_version(bytes[0] & 0x0f)?;
    Ok(value)
}

/// Converts a store to another type of the same kind, such as a typed store to an untyped one, by encoding it as a
/// field of a struct and decoding that. `dots` are its dots, which give the table of ids. Returns `None` if the other
/// type refuses the bytes.
pub(crate) fn recode<T>(
    dots: &DotSet,
    kind: Kind,
    encode: &dyn Fn(&mut Encoder<'_>),
    decode: impl FnOnce(&mut Decoder<'_>) -> Result<T, DecodeError>,
) -> Option<T> {
    let bytes = write(Form::State, ids_of(dots), |to| {
        // Inside a struct, the floats of a `Custom` value are encoded as floats. Outside, they become texts.
        to.is_in_struct = true;
        to.kind(kind);
        encode(to);
    });

    // The store is in memory already, so its copies need no limit.
    let limits = DecodeLimits {
        copied_bytes_max: u64::MAX,
        seed: crate::collections::hash::of(0, &bytes),
        ..DecodeLimits::default()
    };
    read(&bytes, limits, false, &[Form::State], |_, from| from.kind().and_then(|_| decode(from))).ok()
}

/// Validates and reads the header of a buffer. Returns its form, which must be among those `wanted`, its ids, and the
/// offset of its body.
#[cfg_attr(not(crdt_small), inline(always))]
fn open(bytes: &[u8], limits: &DecodeLimits, wanted: &[Form]) -> Result<(Form, Ids, usize), DecodeError> {
    let no_ids = Ids::default();
    let mut from = Decoder::within(bytes, 0, &no_ids, *limits);
    let format = from.byte()?;

    // The high four bits name the format, and the low four its version, which starts at 1.
    if format >> 4 != FORMAT >> 4 || format < FORMAT {
        return Err(DecodeError { at: 0, kind: DecodeErrorKind::NotOurs });
    }
    if format & 0x0f > VERSION_MAX {
        return Err(DecodeError { at: 0, kind: DecodeErrorKind::NewerVersion(format & 0x0f) });
    }

    // The second byte has the form in its high three bits, and the number of ids in its low five.
    let byte = from.byte()?;
    let form = FORMS[usize::from(byte >> 5)];
    if !wanted.contains(&form) {
        return Err(DecodeError { at: 1, kind: DecodeErrorKind::OtherForm });
    }

    let mut count = usize::from(byte & 0x1f);
    if count == MANY_IDS {
        // An id takes 16 bytes, so a count for which too few bytes are left is refused.
        count = from.count(16)?.saturating_add(MANY_IDS);
    }

    // No encoder lists an id twice.
    let listed = from.raw(count.saturating_mul(16))?.as_chunks().0;
    let ids = Ids::listed(listed, limits.seed).ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
    Ok((form, ids, from.position()))
}

/// Writes the outermost store: its kind and its columns, or a single 0 if it is empty.
pub(crate) fn write_root<S: DotStore>(store: &S, to: &mut Encoder<'_>) {
    if store.is_bottom() {
        return to.byte(0);
    }
    to.kind(S::KIND);
    S::encode_many(&[store], to);
}

/// Reads what [`write_root`] wrote.
pub(crate) fn read_root<S: DotStore>(from: &mut Decoder<'_>) -> Result<S, DecodeError> {
    if from.peek() == Some(0) {
        from.byte()?;
        return Ok(S::with_seed(from.seed()));
    }

    let read =
        |from: &mut Decoder<'_>| read_store::<S>(1, from)?.pop().ok_or_else(|| from.error(DecodeErrorKind::TooShort));
    if S::CHECKS_SPELLING || !from.checks_spelling() {
        return read(from);
    }

    // Nothing is known of how this store reads, so it is written again, with the same ids and the same origin of dots.
    let start = from.position();
    let store = from.checking(false, read)?;
    let mut again = Encoder::new(from.table());
    again.origin = from.origin;
    write_root(&store, &mut again);
    let again = again.into_bytes();
    let given = from.between(start, from.position());
    let equal_len = again.iter().zip(given).take_while(|(again, given)| again == given).count();
    from.spelled_at(start + equal_len, again == given)?;
    Ok(store)
}

/// Like [`read_root`], for a state. That of a register mostly has one entry, which the short path reads.
fn read_root_of_state<S: DotStore>(from: &mut Decoder<'_>) -> Result<S, DecodeError> {
    if const { matches!(S::KIND, Kind::MvRegister | Kind::LwwRegister) }
        && let Some((dot, entry)) = single::read_entry::<S>(from)
    {
        let mut store = S::with_seed(from.seed());
        store.graft(dot, entry);
        return Ok(store);
    }
    read_root(from)
}

/// Reads a kind, and the columns of `count` stores of it. None of them may be empty.
pub(crate) fn read_store<S: DotStore>(count: usize, from: &mut Decoder<'_>) -> Result<Vec<S>, DecodeError> {
    let kind: Kind = from.kind()?;
    if kind != S::KIND {
        return Err(from.error(DecodeErrorKind::OtherKind));
    }
    let stores = from.deeper(|from| S::decode_many(count, from))?;
    // An absent key and an empty value are the same, and absence is how it is written.
    if stores.iter().any(DotStore::is_bottom) {
        return Err(from.error(DecodeErrorKind::NotCanonical));
    }
    Ok(stores)
}

fn ids_of(set: &DotSet) -> impl Iterator<Item = ReplicaId> + '_ {
    set.rows().map(|(replica, _)| replica)
}

/// Checks that the table has no more ids than the value that was read has replicas.
pub(crate) fn check_table(from: &Decoder<'_>, replicas: usize) -> Result<(), DecodeError> {
    from.spelled_at(1, from.ids().len() == replicas)
}

fn invalid(from: &Decoder<'_>, fault: Invalid) -> DecodeError {
    from.error(match fault {
        Invalid::NotSeen(_) => DecodeErrorKind::NotSeen,
        _ => DecodeErrorKind::DotTwice,
    })
}

impl<S: DotStore> Canonical for Causal<S> {
    fn encode(&self) -> Vec<u8> {
        write(Form::State, ids_of(&self.seen), |to| {
            to.dot_set(&self.seen);
            write_root(&self.held.store, to);
        })
    }

    fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        decode_with_root::<Self, S>(bytes, limits)
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::State], |_, from| {
            let seen = from.dot_set()?;
            let store = read_root_of_state(from)?;
            let state = Self::from_parts(store, seen, from.seed()).map_err(|fault| invalid(from, fault))?;
            check_table(from, state.seen.replica_count())?;
            Ok(state)
        })
    }
}

impl<S: DotStore> Causal<S> {
    /// Encodes the state; see [`Canonical::encode`].
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        Canonical::encode(self)
    }

    /// Encodes the state with a checksum, so that [`decode`](Self::decode) and `merge` in JavaScript refuse damaged
    /// bytes. Use it for files, and for transports without a check of their own.
    #[must_use]
    pub fn encode_checked(&self) -> Vec<u8> {
        Checked { label: &[], content: &self.encode() }.encode()
    }

    /// Reads only the seen dots of an encoded state, not its data. A replica that has seen all of them need not decode
    /// the rest.
    ///
    /// # Errors
    /// If the bytes do not start like an encoded state.
    pub fn peek_seen(bytes: &[u8]) -> Result<DotSet, DecodeError> {
        let bytes = Checked::decode(bytes)?.content;
        let limits = DecodeLimits::of_len(bytes.len());
        let (_, ids, position) = open(bytes, &limits, &[Form::State])?;
        Decoder::within(bytes, position, &ids, limits).dot_set()
    }

    /// Decodes a state, with or without a checksum. It also takes the bytes of `encode` and `copyOf` in JavaScript.
    ///
    /// # Errors
    /// See [`Canonical::decode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Canonical::decode(Checked::decode(bytes)?.content)
    }

    /// Decodes a state, with limits of your own.
    ///
    /// # Errors
    /// See [`Canonical::decode_within`].
    pub fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        Canonical::decode_within(Checked::decode(bytes)?.content, limits)
    }
}

impl<S: DotStore> Canonical for Delta<S> {
    fn encode(&self) -> Vec<u8> {
        if self.only_adds() {
            return write(Form::Additions, ids_of(&self.own), |to| self.entries.write(to, self.own.seed()));
        }

        // Mostly a writer retires only its own dots, and one id needs no sorting.
        let others = ids_of(&self.retired).filter(|id| self.own.row(*id).is_none());
        write(Form::Delta, ids_of(&self.own).chain(others), |to| {
            to.dot_set(&self.own);
            to.dot_set(&self.retired);
            self.entries.write(to, self.own.seed());
        })
    }

    fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        decode_with_root::<Self, S>(bytes, limits)
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::Delta, Form::Additions], |form, from| {
            if form == Form::Additions {
                return Self::read_additions(from);
            }

            let own = from.dot_set()?;
            let retired = from.dot_set()?;
            let (entries, live) = Entries::read(from)?;
            if !live.is_subset(&own) {
                return Err(from.error(DecodeErrorKind::NotSeen));
            }

            // What it creates and has no entry for is retired at birth; to name it twice is another spelling.
            if !own.is_disjoint(&retired) {
                return Err(from.error(DecodeErrorKind::NotCanonical));
            }

            let only_retired = ids_of(&retired).filter(|replica| own.row(*replica).is_none());
            check_table(from, own.replica_count() + only_retired.count())?;
            let delta = Self { entries, own, retired };
            from.spelled_at(1, !delta.only_adds())?;
            Ok(delta)
        })
    }
}

impl<S: DotStore> Delta<S> {
    /// Reads the body of a delta that only adds. Its table of ids has just the replicas of its entries. That takes more
    /// than counting them, as a text can name a replica in full.
    #[inline]
    fn read_additions(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        let seed = from.seed();
        if let Some((dot, entry)) = single::read_entry::<S>(from) {
            from.spelled_at(1, from.ids() == [dot.replica()])?;
            let mut delta =
                Self { entries: Entries::new(), own: DotSet::with_seed(seed), retired: DotSet::with_seed(seed) };
            delta.entries.put(dot, entry, seed);
            delta.own.insert(dot);
            return Ok(delta);
        }

        let (entries, own) = Entries::from_store(read_root(from)?, from)?;
        from.spelled_at(1, ids_of(&own).all(|replica| from.table().index_of(replica).is_some()))?;
        check_table(from, own.replica_count())?;
        Ok(Self { entries, own, retired: DotSet::with_seed(seed) })
    }

    /// Encodes the delta; see [`Canonical::encode`].
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        Canonical::encode(self)
    }

    /// Encodes the delta with a checksum, so that [`decode`](Self::decode) refuses damaged bytes.
    #[must_use]
    pub fn encode_checked(&self) -> Vec<u8> {
        Checked { label: &[], content: &self.encode() }.encode()
    }

    /// Decodes a delta, with or without a checksum. It also takes the bytes of `deltaSince` in JavaScript.
    ///
    /// # Errors
    /// See [`Canonical::decode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        Canonical::decode(Checked::decode(bytes)?.content)
    }

    /// Decodes a delta, with limits of your own.
    ///
    /// # Errors
    /// See [`Canonical::decode_within`].
    pub fn decode_within(bytes: &[u8], limits: DecodeLimits) -> Result<Self, DecodeError> {
        Canonical::decode_within(Checked::decode(bytes)?.content, limits)
    }
}

impl Canonical for DotSet {
    fn encode(&self) -> Vec<u8> {
        write(Form::Dots, ids_of(self), |to| to.dot_set(self))
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::Dots], |_, from| {
            let set = from.dot_set()?;
            check_table(from, set.replica_count())?;
            Ok(set)
        })
    }
}

impl Canonical for Summary {
    fn encode(&self) -> Vec<u8> {
        write(Form::Summary, ids_of(&self.seen), |to| {
            to.dot_set(&self.seen);
            to.dot_set(&self.live);
        })
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::Summary], |_, from| {
            let seen = from.dot_set()?;
            let live = from.dot_set()?;
            if !live.is_subset(&seen) {
                return Err(from.error(DecodeErrorKind::NotSeen));
            }
            check_table(from, seen.replica_count())?;
            Ok(Self { seen, live })
        })
    }
}
