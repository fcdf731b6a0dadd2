//! What a peer lacks, as bytes for any channel: a file on a stick, the body of an HTTP answer.
//!
//! ```text
//! parcel := "crdt-sync" · version u8 · kind u8 (0: request, 1: answer) · (length u32, big-endian · frame)* · seal
//! seal   := XXH3-128 of all that comes before it, 16 bytes, little-endian
//!
//! request := Open · Summary · Heard*                               what is here
//! answer  := Open · Summary{Log} · Push* · Finish                  the records that are not there, causes first
//!          | Open · Summary{LiveSet} · Entries* · LiveSet+ · Finish
//!          | Open · Summary{Whole} · Entries* · Finish             each of them: · Retirements*
//! ```
//! In an answer, `Heard*` may follow the `Open`.
//!
//! The frames are those that a stream link would carry, without their checks, so whoever reads a link can read a
//! parcel. An answer is one side of a repair. It has no sketch, as nobody could be asked for more cells. The seal finds
//! out what broke on the way. It does not say who packed the parcel: sign or encrypt it where the channel is not
//! trusted.

use core::fmt;

use crdt_core::DecodeError;
use crdt_core::clocks::Dot;
use crdt_core::internal::small::xxh3_128;

use crate::model::{DataType, Model};
use crate::primitives::{Config, EditError, FrameError, LinkKind, Open, RefuseReason};
use crate::wire::frame::outdated;
use crate::wire::{CancelReason, FrameReader, FrameWriter, Message};

const MAGIC: &[u8; 9] = b"crdt-sync";
const VERSION: u8 = 1;
const SEAL_BYTES: usize = 16;
/// More openings in one parcel are skipped.
const OPENINGS_MAX: usize = 64;

/// A parcel could not be exported or imported, or a node could not merge a state or a delta. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ParcelError {
    /// The bytes are not a parcel, or they are a request instead of an answer, or the other way round.
    Foreign,
    /// A newer build made the parcel, in a version of the format that this build does not know.
    Version(u8),
    /// The parcel is incomplete or corrupted. Transfer it again.
    Damaged,
    /// The parcel belongs to another scope.
    OtherScope,
    /// The parcel belongs to a replica with another data type, [`Mode`](crate::Mode) or version of the protocol.
    Incompatible(RefuseReason),
    /// A frame in the parcel is of a [newer](Self::is_newer) version. Or it is invalid, and the program that made the
    /// parcel is at fault.
    Frame(FrameError),
    /// Parts of the parcel contradict each other. The program that made the parcel is at fault.
    Contradictory,
    /// The parcel is based on edits that this replica does not have: it answers the request of another replica, or a
    /// request that this replica made before it lost its state. Export a new request.
    Gap,
    /// The parcel is larger than [`staged_bytes_max`](crate::Limits::staged_bytes_max).
    TooLarge {
        /// That limit, in bytes.
        allowed: usize,
    },
    /// The store failed. Open it again.
    StoreFailed,
    /// The bytes are no parcel, and no state or delta of this data type. They may be damaged, or [newer](Self::is_newer).
    Undecodable(DecodeError),
    /// The delta builds on this edit, which is not here. Merge the earlier deltas first, or the whole state.
    Early(Dot),
    /// The state or delta has another edit under this dot than the node, so a merge would lose one of them. Two writers have
    /// used one id. Make its edits again through the node.
    Clash(Dot),
    /// The node has voters, and the state or delta holds commits or edits of a server that are not here, or removes the
    /// voters. Only a server may bring those: link with one, or import its parcel, and try again.
    Reserved,
    /// The state or delta holds an edit that the node would refuse to make: it is too large, or changes red data.
    Refused(EditError),
}

impl fmt::Display for ParcelError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Foreign => write!(f, "the bytes are not a parcel of the expected kind"),
            Self::Version(version) if self.is_newer() => {
                write!(f, "the parcel is of the newer version {version}; keep it, and update this program")
            }
            Self::Version(version) => write!(f, "parcels of version {version} are not supported"),
            Self::Damaged => write!(f, "the parcel is incomplete or corrupted"),
            Self::OtherScope => write!(f, "the bytes belong to another scope"),
            Self::Incompatible(reason) => write!(f, "the parcel was made for incompatible data: {reason:?}"),
            Self::Frame(error @ FrameError::CounterJump) => error.fmt(f),
            Self::Frame(error) if error.is_newer() => {
                write!(f, "a newer version made the parcel; keep it, and update this program: {error}")
            }
            Self::Frame(error) => write!(f, "the parcel has an invalid frame: {error}"),
            Self::Contradictory => write!(f, "parts of the parcel contradict each other"),
            Self::Gap => write!(f, "the parcel is based on edits that this replica does not have"),
            Self::TooLarge { allowed } => write!(f, "the data is larger than the limit of {allowed} bytes"),
            Self::StoreFailed => write!(f, "the store failed and has to be opened again"),
            Self::Undecodable(error) => write!(f, "the bytes are no parcel, state or delta of this data type: {error}"),
            Self::Early(dot) => {
                write!(f, "the delta builds on edit {dot}, which is not here: merge earlier deltas, or the whole state")
            }
            Self::Clash(dot) => write!(f, "edit {dot} differs from the one here, as two writers have used one id"),
            Self::Reserved => write!(f, "only a server may bring commits, or edits of servers: sync with one first"),
            Self::Refused(error) => write!(f, "the merge was refused: {error}"),
        }
    }
}

impl std::error::Error for ParcelError {}

impl From<FrameError> for ParcelError {
    fn from(error: FrameError) -> Self {
        match error {
            FrameError::OtherScope => Self::OtherScope,
            error => Self::Frame(error),
        }
    }
}

impl ParcelError {
    /// Whether a newer version made the parcel. Keep it, and update the program.
    #[must_use]
    pub fn is_newer(&self) -> bool {
        match self {
            Self::Version(version) => *version > VERSION,
            Self::Incompatible(reason) => *reason == RefuseReason::Version,
            Self::Frame(error) => error.is_newer(),
            Self::Undecodable(error) => error.is_newer(),
            _ => false,
        }
    }

    pub(crate) fn of(reason: CancelReason, config: &Config) -> Self {
        match reason {
            CancelReason::TooLarge | CancelReason::Partial => {
                Self::TooLarge { allowed: config.limits.staged_bytes_max }
            }
            _ => Self::Contradictory,
        }
    }
}

/// Returns whether these bytes begin like a parcel.
#[cfg(feature = "drive")]
pub(crate) fn is_parcel(bytes: &[u8]) -> bool {
    bytes.starts_with(MAGIC)
}

/// Whether a parcel asks for data or brings it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Request,
    Answer,
}

/// Builds a parcel of `open` and these messages, in frames of at most `frame_bytes_max`. It uses long frames, which
/// come in parts, only if a message does not fit otherwise.
pub(crate) fn pack<S: Model>(
    kind: Kind,
    open: Open,
    messages: Vec<Message<S>>,
    frame_bytes_max: u32,
    config: &Config,
) -> Result<Vec<u8>, ParcelError> {
    let pack_with = |features| pack_frames(kind, Open { features, ..open.clone() }, &messages, frame_bytes_max, config);
    // Try without long frames first, because a reader that does not know them refuses the parcel as too new. If a
    // message fits no frame, they are the only way to make a parcel at all.
    match pack_with(open.features & !Open::LONG_FRAMES) {
        Err(ParcelError::Frame(_)) => pack_with(open.features | Open::LONG_FRAMES),
        packed => packed,
    }
}

/// Writes the head, each frame after its length, and the seal. A message that is too large for a frame is split if
/// `open` announces long frames. Fails if that is not possible, or if the parcel exceeds its limit.
fn pack_frames<S: Model>(
    kind: Kind,
    open: Open,
    messages: &[Message<S>],
    frame_bytes_max: u32,
    config: &Config,
) -> Result<Vec<u8>, ParcelError> {
    let mut out = MAGIC.to_vec();
    out.extend([VERSION, kind as u8]);
    let mut frames = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
    frames.peer_takes(frame_bytes_max);
    frames.writes_long = open.features & Open::LONG_FRAMES != 0;

    for message in core::iter::once(&Message::Open(open)).chain(messages) {
        let whole = frames.try_write_bare(message).map(|frame| vec![frame]);
        for frame in whole.or_else(|error| frames.parts(message, usize::MAX).ok_or(error))? {
            out.extend(u32::try_from(frame.len()).expect("a frame is shorter than 4 GiB").to_be_bytes());
            out.extend(frame);
        }
        if out.len() + SEAL_BYTES > config.limits.staged_bytes_max {
            return Err(ParcelError::TooLarge { allowed: config.limits.staged_bytes_max });
        }
    }

    out.extend(xxh3_128(&out).to_le_bytes());
    Ok(out)
}

/// The introduction, and the messages after it.
pub(crate) struct Unpacked<'b> {
    pub(crate) open: Open,
    pub(crate) messages: Messages<'b>,
}

/// The messages of a parcel. They are decoded on demand, so only one is in memory at a time.
pub(crate) struct Messages<'b> {
    rest: &'b [u8],
    frames: FrameReader,
    /// Whether release `b7c24c6` packed it, whose sums over dots are other ones.
    pub(crate) is_outdated: bool,
    /// The openings among the messages so far.
    pub(crate) openings: Vec<crate::primitives::Opening>,
}

impl Messages<'_> {
    /// Decodes the next message, and returns it with the size of its frame, or `None` at the end. Messages about the
    /// openings of stores are collected in `openings` instead.
    pub(crate) fn next<S: Model>(&mut self, data: DataType<S>) -> Result<Option<(Message<S>, usize)>, ParcelError> {
        while let Some((length, after)) = self.rest.split_first_chunk() {
            let length = u32::from_be_bytes(*length) as usize;
            let (frame, after) = after.split_at_checked(length).ok_or(ParcelError::Damaged)?;
            self.rest = after;

            // The `Open` of an outdated release has another form, and is converted to the present one.
            let converted = outdated::respell_open(frame);
            self.is_outdated |= converted.is_some();
            match self.frames.read_bare(data, converted.as_deref().unwrap_or(frame))? {
                Some(Message::Heard(opening)) => {
                    self.openings.extend((self.openings.len() < OPENINGS_MAX).then_some(opening))
                }
                Some(message) => return Ok(Some((message, length))),
                // A kind that may be skipped, or a part of a long frame.
                None => {}
            }
        }
        if self.rest.is_empty() { Ok(None) } else { Err(ParcelError::Damaged) }
    }
}

/// Verifies the version, the size, the seal and the kind of a parcel, and reads its `Open`. The other messages are read
/// on demand. Memory is bounded by its length, whatever it says.
pub(crate) fn unpack<'b, S: Model>(
    data: DataType<S>,
    kind: Kind,
    bytes: &'b [u8],
    seed: u64,
    config: &Config,
) -> Result<Unpacked<'b>, ParcelError> {
    let rest = bytes.strip_prefix(MAGIC).ok_or(ParcelError::Foreign)?;
    let [version, kind_code, ..] = rest else { return Err(ParcelError::Damaged) };
    if *version != VERSION {
        return Err(ParcelError::Version(*version));
    }
    if bytes.len() > config.limits.staged_bytes_max {
        return Err(ParcelError::TooLarge { allowed: config.limits.staged_bytes_max });
    }

    let (sealed, seal) = bytes.split_last_chunk::<SEAL_BYTES>().ok_or(ParcelError::Damaged)?;
    if xxh3_128(sealed).to_le_bytes() != *seal {
        return Err(ParcelError::Damaged);
    }
    if *kind_code != kind as u8 {
        return Err(ParcelError::Foreign);
    }

    let rest = sealed.get(MAGIC.len() + 2..).ok_or(ParcelError::Damaged)?;
    let frames = FrameReader::new(LinkKind::Stream, config.scope, &config.limits).seeded(seed);
    let mut messages = Messages { rest, frames, is_outdated: false, openings: Vec::new() };
    match messages.next(data)? {
        Some((Message::Open(open), _)) => Ok(Unpacked { open, messages }),
        _ => Err(ParcelError::Damaged),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::persistence::Loaded;
    use crate::primitives::{Limits, Now, ScopeId};
    use crate::replica::Replica;
    use crate::wire::{CancelReason, RepairId};
    use crdt_core::{OrSet, ReplicaId};

    fn config() -> Config {
        Config::new(ScopeId::from_bytes([7; 16]))
    }

    fn packed() -> Vec<u8> {
        let open = Open::new(ReplicaId::from_u128(1), 0, &config());
        let reason = CancelReason::Busy;
        let messages = vec![Message::<OrSet<u64>>::Cancel { repair: RepairId(0), reason }];
        pack(Kind::Request, open, messages, u32::MAX, &config()).unwrap()
    }

    fn set() -> DataType<OrSet<u64>> {
        crate::model::data_type::<OrSet<u64>, _>()
    }

    /// Unpacks a parcel, and counts the messages after its `Open`.
    fn unpacked(bytes: &[u8], kind: Kind) -> Result<usize, ParcelError> {
        let mut messages = unpack(set(), kind, bytes, 0, &config())?.messages;
        let mut count = 0;
        while messages.next(set())?.is_some() {
            count += 1;
        }
        Ok(count)
    }

    #[test]
    fn what_was_packed_is_unpacked() {
        assert_eq!(unpacked(&packed(), Kind::Request), Ok(1));
    }

    /// What version 1 is. It decodes for ever.
    #[test]
    fn the_bytes_of_a_parcel_do_not_change() {
        let hex: String = packed().iter().map(|byte| format!("{byte:02x}")).collect();
        let expected = "637264742d73796e630100\
            00000038\
            0100030707070707070707070707070707070701000000000000000000000000000000000101010200000000000000000000008080400002\
            00000005\
            0111000001\
            22539398a6a6c1631151a8c3af69176c";
        assert_eq!(hex, expected);
    }

    #[test]
    fn each_thing_that_is_wrong_has_its_error() {
        let bytes = packed();
        assert_eq!(unpacked(&bytes, Kind::Answer), Err(ParcelError::Foreign));
        assert_eq!(unpacked(b"a letter", Kind::Request), Err(ParcelError::Foreign));
        let mut newer = bytes.clone();
        newer[MAGIC.len()] = 2;
        assert_eq!(unpacked(&newer, Kind::Request), Err(ParcelError::Version(2)));
        let mut config = config();
        config.scope = ScopeId::from_bytes([8; 16]);
        let other = unpack(set(), Kind::Request, &bytes, 0, &config).err();
        assert_eq!(other, Some(ParcelError::OtherScope));
        config.limits.staged_bytes_max = 40;
        let long = unpack(set(), Kind::Request, &bytes, 0, &config).err();
        assert_eq!(long, Some(ParcelError::TooLarge { allowed: 40 }));
    }

    type Set = Replica<OrSet<u64>>;

    fn replica(id: u128, config: Config) -> Set {
        let fresh = ReplicaId::from_u128(id);
        Set::open(Loaded::default(), config, fresh, [id as u8; 32], Now::default()).unwrap()
    }

    /// Whoever makes a parcel can make the seal fit. What is refused then changes nothing; what is accepted says
    /// something else, and leaves a replica that works.
    #[test]
    fn a_forged_parcel_is_refused_or_is_another_parcel() {
        let now = Now::default();
        let logless = Limits { log_bytes_max: 0, whole_bytes_max: 0, ..Limits::default() };
        let mut refused = 0;
        for config in [config(), Config { limits: logless, ..config() }] {
            let mut here = replica(1, config.clone());
            let mut there = replica(2, config.clone());
            here.edit(now, |set| (0..40_u64).map(|n| set.insert(n)).filter(|new| *new).count()).unwrap();
            let (first, _) = here.export_all(now).unwrap();
            there.import(&first, now).unwrap();
            here.edit(now, |set| (10..20_u64).map(|n| set.remove(&n)).sum::<usize>()).unwrap();
            here.edit(now, |set| (40..60_u64).map(|n| set.insert(n)).filter(|new| *new).count()).unwrap();

            let (request, _) = there.export_request(now).unwrap();
            let (parcel, _) = here.export(&request, now).unwrap();
            let sealed = &parcel[..parcel.len() - SEAL_BYTES];
            let before = (there.state().encode(), there.received().clone());
            for at in MAGIC.len() + 2..sealed.len() {
                for bit in 0..8 {
                    let mut forged = sealed.to_vec();
                    forged[at] ^= 1 << bit;
                    forged.extend(xxh3_128(&forged).to_le_bytes());
                    let mut target = replica(2, config.clone());
                    target.import(&first, now).unwrap();

                    match target.import(&forged, now) {
                        Ok(_) => {
                            assert!(target.received().is_subset(target.state().seen()));
                            target.state().validate().unwrap();
                        }
                        Err(_) => {
                            refused += 1;
                            assert_eq!((target.state().encode(), target.received().clone()), before);
                        }
                    }
                }
            }

            there.import(&parcel, now).unwrap();
            assert_eq!(there.state().encode(), here.state().encode());
        }
        assert!(refused > 1_000, "{refused}");
    }

    /// Even where the seal was made to fit.
    #[test]
    fn a_length_that_lies_is_found_out_before_anything_is_believed() {
        let bytes = packed();
        for length in [0_u32, 1, 1 << 20, u32::MAX] {
            let mut lies = bytes[..bytes.len() - SEAL_BYTES].to_vec();
            lies[MAGIC.len() + 2..MAGIC.len() + 6].copy_from_slice(&length.to_be_bytes());
            lies.extend(xxh3_128(&lies).to_le_bytes());
            assert!(unpacked(&lies, Kind::Request).is_err(), "{length}");
        }
    }
}
