//! Encodes and decodes the body of each kind of frame. `PROTOCOL.md` has the layouts.
//!
//! The numbers in `match` arms are the kinds of frames, as in [`Message::kind`]. A body names replicas by their index
//! in the link's dictionary. Each value has one encoding, so decoding refuses an optional field that holds its default.

use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};
use crdt_core::{DecodeError, ReplicaId};

use super::sets::{read_frontier, read_live, write_frontier, write_live};
use super::{ENTRIES, GOSSIP, HAVE, HEARD, KNOWN, OPEN, PUSH, REFUSE, SAME};
use crate::model::{DataType, DeltaOps as _, Model};
use crate::primitives::{FrameError, Limits, Mode, Open, OverQuota, Plan, RefuseReason, Role, ScopeId, Voters};
use crate::wire::announcement::{ASK_VOTERS, Announcement, VOTERS};
use crate::wire::record::codec::{Before, read_last};
use crate::wire::rights::ASK_RIGHTS;
use crate::wire::transfer::{OFFER, OVER_QUOTA, PULL, TransferMessage};
use crate::wire::{
    Answer, Ask, AskRights, CancelReason, Cell, Finish, Hello, Message, Record, Refuse, RepairId, SlotMessage,
    SummaryOf, Verdict, each_writer,
};

/// Bytes of a tab's edit.
const WRITE_BYTES_MAX: usize = 64 << 10;

/// Returns a byte with this bit set if `set` is true, for a byte that says which optional fields follow.
fn flag(bit: u8, set: bool) -> u8 {
    if set { 1 << bit } else { 0 }
}

/// Codes on the wire: the place in the list.
const ROLES: [Role; 2] = [Role::Replica, Role::Tab];
const MODES: [Mode; 3] = [Mode::Immediate, Mode::Fifo, Mode::Causal];
const PLANS: [Plan; 6] = [Plan::Ask, Plan::Log, Plan::Sketch, Plan::LiveSet, Plan::Whole, Plan::Edges];
const REFUSE_REASONS: [RefuseReason; 10] = [
    RefuseReason::Version,
    RefuseReason::Schema,
    RefuseReason::Mode,
    RefuseReason::IdInUse,
    RefuseReason::RetiredId,
    RefuseReason::Malformed,
    RefuseReason::Busy,
    RefuseReason::Unsupported,
    RefuseReason::Forbidden,
    RefuseReason::ReadOnly,
];
const CANCEL_REASONS: [CancelReason; 7] = [
    CancelReason::Idle,
    CancelReason::Busy,
    CancelReason::Incomplete,
    CancelReason::OutOfTurn,
    CancelReason::TooLarge,
    CancelReason::Superseded,
    CancelReason::Partial,
];

const VERDICTS: [Verdict; 5] = [Verdict::Yes, Verdict::Late, Verdict::OtherVoters, Verdict::NoVote, Verdict::Busy];

fn code_of<T: PartialEq>(codes: &[T], value: &T) -> u8 {
    codes.iter().position(|other| other == value).expect("every value has a code") as u8
}

fn write_code<T: PartialEq>(codes: &[T], value: &T, to: &mut Encoder<'_>) {
    to.byte(code_of(codes, value));
}

fn read_code<T: Copy>(codes: &[T], from: &mut Decoder<'_>) -> Result<T, DecodeError> {
    let code = from.byte()?;
    codes.get(usize::from(code)).copied().ok_or_else(|| from.error(DecodeErrorKind::Unknown(code)))
}

fn write_u64(int: u64, to: &mut Encoder<'_>) {
    to.raw(&int.to_le_bytes());
}

fn read_u64(from: &mut Decoder<'_>) -> Result<u64, DecodeError> {
    Ok(u64::from_le_bytes(from.raw(8)?.try_into().expect("eight bytes")))
}

fn read_u32(from: &mut Decoder<'_>) -> Result<u32, DecodeError> {
    let int = from.varint()?;
    u32::try_from(int).map_err(|_| from.error(DecodeErrorKind::TooLarge))
}

fn read_repair(from: &mut Decoder<'_>) -> Result<RepairId, DecodeError> {
    from.varint().map(RepairId)
}

fn read_flags(known: u8, from: &mut Decoder<'_>) -> Result<u8, DecodeError> {
    let flags = from.byte()?;
    if flags & !known != 0 { Err(from.error(DecodeErrorKind::Unknown(flags))) } else { Ok(flags) }
}

/// Returns the value of an optional field, or fails if it is the default, which must be left out.
fn reject_default<T: PartialEq>(value: T, default: T, from: &Decoder<'_>) -> Result<T, DecodeError> {
    if value == default { Err(from.error(DecodeErrorKind::NotCanonical)) } else { Ok(value) }
}

/// Returns `count`, or fails with the name of the limit if it is more than `allowed`.
fn bounded(count: usize, limit: &'static str, allowed: usize) -> Result<usize, FrameError> {
    if count > allowed { Err(FrameError::too_large(limit, allowed as u64)) } else { Ok(count) }
}

impl<S: Model> Message<S> {
    /// The kind of its frame.
    #[must_use]
    pub fn kind(&self) -> u8 {
        match self {
            Self::Open(_) => OPEN,
            Self::Refuse(_) => REFUSE,
            Self::Push(_) => PUSH,
            Self::Have(_) => HAVE,
            Self::Want(_) => 4,
            Self::NotInLog(_) => 5,
            Self::Prune(_) => 6,
            Self::Graft(_) => 7,
            Self::Hello(_) => 8,
            Self::Same(_) => SAME,
            Self::Summary(_) => 10,
            Self::Entries { .. } => ENTRIES,
            Self::Cells { .. } => 12,
            Self::LiveSet { .. } => 13,
            Self::More { .. } => 14,
            Self::Finish(_) => 15,
            Self::Done { .. } => 16,
            Self::Cancel { .. } => 17,
            Self::Transfer(_, message) => message.kind(),
            Self::OverQuota(_) => OVER_QUOTA,
            Self::Known(_) => KNOWN,
            Self::Retirements(_) => 19,
            Self::Write(_) => 20,
            Self::Written(_) => 21,
            Self::Borrow => 22,
            Self::Lent { .. } => 23,
            Self::Return { .. } => 24,
            Self::Gossip(_) => GOSSIP,
            Self::Ask(_) => 26,
            Self::Answer(_) => 27,
            Self::Slot(message) => message.kind(),
            Self::AskVoters => ASK_VOTERS,
            Self::Voters(_) => VOTERS,
            Self::AskRights(_) => ASK_RIGHTS,
            Self::Heard(_) => HEARD,
            #[cfg(feature = "drive")]
            Self::Group(_) => crate::wire::group::GROUP,
        }
    }

    /// Passes each replica id in the body to `take`, some more than once. The writer builds the dictionary from them,
    /// and the reader checks that a frame brings no unused id.
    pub(super) fn each_id(&self, take: &mut dyn FnMut(ReplicaId)) {
        match self {
            Self::Open(open) => {
                take(open.replica);
                if let Some(former) = open.former {
                    take(former);
                }
            }
            Self::Push(records) => {
                for record in records {
                    record.each_id(take);
                }
            }
            Self::Have(dots) | Self::Want(dots) | Self::NotInLog(dots) => each_writer(dots, take),
            Self::Prune(writers) | Self::Graft(writers) => {
                for writer in writers {
                    take(*writer);
                }
            }
            Self::Hello(hello) => {
                if let Some(summary) = &hello.summary {
                    for set in summary.sets() {
                        each_writer(set, take);
                    }
                }
            }
            Self::Summary(summary) => {
                for set in summary.sets() {
                    each_writer(set, take);
                }
            }
            // `own` has the dots of all these entries.
            Self::Entries { entries, .. } => each_writer(entries.own(), take),
            Self::LiveSet { live, .. } => each_writer(live, take),
            Self::Transfer(_, TransferMessage::Kept(dots)) => each_writer(dots, take),
            Self::Ask(ask) => {
                each_writer(&ask.need, take);
                for voter in &ask.pass_to {
                    take(*voter);
                }
            }
            Self::Answer(answer) => {
                each_writer(&answer.frontier, take);
                if let Some(voter) = answer.of {
                    take(voter);
                }
            }
            Self::Slot(message) => message.each_id(take),
            Self::AskVoters => {}
            Self::Voters(said) => said.iter().flat_map(Announcement::ids).for_each(take),
            Self::AskRights(ask) => ask.each_id(take),
            Self::Heard(opening) => take(opening.replica),
            #[cfg(feature = "drive")]
            Self::Group(message) => message.each_id(take),
            Self::Finish(finish) => {
                for set in [&finish.since, &finish.since_ahead, &finish.frontier, &finish.kept, &finish.retired] {
                    each_writer(set, take);
                }
            }
            Self::Known(rows) => {
                for (replica, dots) in rows {
                    take(*replica);
                    each_writer(dots, take);
                }
            }
            Self::Retirements(rows) => {
                for (replica, _) in rows {
                    take(*replica);
                }
            }
            Self::Lent { replica, .. } | Self::Return { replica, .. } => take(*replica),
            Self::Refuse(_)
            | Self::Same(_)
            | Self::Cells { .. }
            | Self::More { .. }
            | Self::Done { .. }
            | Self::Transfer(..)
            | Self::OverQuota(_)
            | Self::Cancel { .. }
            | Self::Write(_)
            | Self::Written(_)
            | Self::Borrow
            | Self::Gossip(_) => {}
        }
    }

    /// Encodes the body of this message. The encoder's dictionary must have all ids that `each_id` yields.
    pub(super) fn write_body(&self, to: &mut Encoder<'_>) {
        match self {
            Self::Open(open) => open.write(to),
            Self::Refuse(refuse) => {
                write_code(&REFUSE_REASONS, &refuse.reason, to);
                to.byte(refuse.kind);
                to.bytes(refuse.detail.as_bytes());
            }
            Self::Push(records) => {
                to.varint(records.len() as u64);
                let mut before = Before::default();
                // Each record is encoded relative to the previous one, which `before` describes.
                for record in records {
                    record.write(&mut before, to);
                }
            }
            Self::Have(dots) | Self::Want(dots) | Self::NotInLog(dots) => to.dot_set(dots),
            Self::Prune(writers) | Self::Graft(writers) => {
                to.varint(writers.len() as u64);
                for writer in writers {
                    to.id(*writer);
                }
            }
            Self::Borrow => {}
            Self::Hello(hello) => hello.write(to),
            Self::Same(repair) => to.varint(repair.0),
            Self::Summary(summary) => {
                to.varint(summary.repair.0);
                summary.write(to);
            }
            Self::Entries { repair, index, entries } => {
                to.varint(repair.0);
                to.varint(u64::from(*index));
                entries.write_entries_to(to);
            }
            Self::Cells { repair, from, cells } => {
                to.varint(repair.0);
                to.varint(u64::from(*from));
                write_cells(cells, to);
            }
            Self::LiveSet { repair, live } => {
                to.varint(repair.0);
                write_live(live, to);
            }
            Self::More { repair, from, count } => {
                to.varint(repair.0);
                to.varint(u64::from(*from));
                to.varint(u64::from(*count));
            }
            Self::Finish(finish) => finish.write(to),
            Self::Transfer(repair, message) => {
                to.varint(repair.0);
                message.write(to);
            }
            Self::OverQuota(over) => {
                to.varint(over.bytes);
                to.varint(over.bytes_max);
            }
            Self::Done { repair, check } => {
                to.varint(repair.0);
                to.byte(flag(0, *check != 0));
                if *check != 0 {
                    write_u64(*check, to);
                }
            }
            Self::Cancel { repair, reason } => {
                to.varint(repair.0);
                write_code(&CANCEL_REASONS, reason, to);
            }
            Self::Known(rows) => {
                to.varint(rows.len() as u64);
                for (replica, dots) in rows {
                    to.id(*replica);
                    to.dot_set(dots);
                }
            }
            Self::Retirements(rows) => {
                to.varint(rows.len() as u64);
                for (replica, last) in rows {
                    to.id(*replica);
                    to.varint(*last);
                }
            }
            Self::Lent { replica, next } => {
                to.id(*replica);
                to.varint(*next);
            }
            Self::Return { replica, last } => {
                to.id(*replica);
                to.varint(*last);
            }
            Self::Write(bytes) | Self::Written(bytes) | Self::Gossip(bytes) => to.bytes(bytes),
            Self::Ask(ask) => ask.write(to),
            Self::Answer(answer) => {
                to.varint(answer.call);
                to.byte(code_of(&VERDICTS, &answer.verdict) | flag(7, answer.of.is_some()));
                if let Some(voter) = answer.of {
                    to.id(voter);
                }
                to.few_dots(&answer.frontier);
            }
            Self::Slot(message) => message.write(to),
            Self::AskVoters => {}
            Self::Voters(said) => Announcement::write(said.as_ref(), to),
            Self::AskRights(ask) => ask.write(to),
            #[cfg(feature = "drive")]
            Self::Group(message) => message.write(to),
            Self::Heard(opening) => {
                to.id(opening.replica);
                write_u64(opening.nonce, to);
                to.varint(opening.last);
            }
        }
    }

    /// Decodes the body of a frame of this `kind`, and enforces the limits on its counts.
    ///
    /// The argument of `from.count` is the least size of one item, so that no count can exceed the bytes that are left.
    pub(super) fn read_body(
        data: DataType<S>,
        kind: u8,
        scope: ScopeId,
        limits: &Limits,
        from: &mut Decoder<'_>,
    ) -> Result<Self, FrameError> {
        debug_assert!(super::is_known(kind), "the reader has skipped or refused an unknown kind");
        Ok(match kind {
            OPEN => Self::Open(Open::read(scope, from)?),
            REFUSE => {
                let reason = read_code(&REFUSE_REASONS, from)?;
                let about = from.byte()?;
                let detail =
                    core::str::from_utf8(from.bytes()?).map_err(|_| from.error(DecodeErrorKind::NotText))?.to_owned();
                Self::Refuse(Refuse { reason, kind: about, detail })
            }
            PUSH => {
                let count = bounded(from.count(5)?, "push_records_max", limits.push_records_max)?;
                let mut before = Before::default();
                Self::Push(read_many(count, || Record::read(data, &mut before, limits, from).map(Arc::new))?)
            }
            HAVE => Self::Have(from.dot_set()?),
            4 => {
                let dots = from.dot_set()?;
                bounded(dots.runs().count(), "want_runs_max", limits.want_runs_max)?;
                Self::Want(dots)
            }
            5 => Self::NotInLog(from.dot_set()?),
            6 | 7 => {
                let count = bounded(from.count(1)?, "set_replicas_max", limits.set_replicas_max)?;
                let writers = read_replicas(count, from)?;
                if kind == 6 { Self::Prune(writers) } else { Self::Graft(writers) }
            }
            8 => Self::Hello(Hello::read(from)?),
            SAME => Self::Same(read_repair(from)?),
            10 => {
                let repair = read_repair(from)?;
                Self::Summary(Box::new(SummaryOf::read(repair, from)?))
            }
            ENTRIES => Self::Entries {
                repair: read_repair(from)?,
                index: read_u32(from)?,
                entries: data.read_entries_from(from)?,
            },
            12 => Self::Cells { repair: read_repair(from)?, from: read_u32(from)?, cells: read_cells(limits, from)? },
            13 => Self::LiveSet { repair: read_repair(from)?, live: read_live(limits, from)? },
            14 => {
                let repair = read_repair(from)?;
                let first = read_u32(from)?;
                let count = read_u32(from)?;
                bounded(count as usize, "window_cells_max", limits.window_cells_max)?;
                Self::More { repair, from: first, count }
            }
            15 => Self::Finish(Box::new(Finish::read(from)?)),
            16 => {
                let repair = read_repair(from)?;
                let has = read_flags(1, from)?;
                let check = if has == 0 { 0 } else { reject_default(read_u64(from)?, 0, from)? };
                Self::Done { repair, check }
            }
            17 => Self::Cancel { repair: read_repair(from)?, reason: read_code(&CANCEL_REASONS, from)? },
            OFFER..=PULL => Self::Transfer(read_repair(from)?, TransferMessage::read(kind, limits, from)?),
            OVER_QUOTA => Self::OverQuota(OverQuota { bytes: from.varint()?, bytes_max: from.varint()? }),
            KNOWN => {
                let count = bounded(from.count(2)?, "roster_max", limits.roster_max)?;
                Self::Known(read_many::<_, DecodeError>(count, || Ok((from.replica()?, from.dot_set()?)))?)
            }
            19 => {
                let count = bounded(from.count(2)?, "set_replicas_max", limits.set_replicas_max)?;
                Self::Retirements(read_many::<_, DecodeError>(count, || Ok((from.replica()?, read_last(from)?)))?)
            }
            20 | 21 => {
                let bytes = from.bytes()?;
                bounded(bytes.len(), "write_bytes_max", WRITE_BYTES_MAX)?;
                if kind == 20 { Self::Write(bytes.to_vec()) } else { Self::Written(bytes.to_vec()) }
            }
            22 => Self::Borrow,
            23 => Self::Lent { replica: from.replica()?, next: read_last(from)? },
            24 => Self::Return { replica: from.replica()?, last: read_last(from)? },
            GOSSIP => Self::Gossip(from.bytes()?.to_vec()),
            26 => Self::Ask(Ask::read(limits, from)?),
            27 => {
                let call = from.varint()?;

                // The low bits are the verdict. The top bit says that the id of another voter follows.
                let code = from.byte()?;
                let verdict = VERDICTS.get(usize::from(code & 0x7f)).copied();
                let verdict = verdict.ok_or_else(|| from.error(DecodeErrorKind::Unknown(code)))?;
                let of = if code & 0x80 == 0 { None } else { Some(from.replica()?) };
                Self::Answer(Answer { call, of, verdict, frontier: read_newest(limits, from)? })
            }
            #[cfg(feature = "drive")]
            crate::wire::group::GROUP => Self::Group(crate::wire::group::GroupMessage::read(limits, from)?),
            ASK_VOTERS => Self::AskVoters,
            VOTERS => Self::Voters(Announcement::read(from)?),
            ASK_RIGHTS => Self::AskRights(Box::new(AskRights::read(data, from)?)),
            HEARD => Self::Heard(crate::primitives::Opening {
                replica: from.replica()?,
                nonce: read_u64(from)?,
                last: read_last(from)?,
            }),
            kind => Self::Slot(SlotMessage::read(data, kind, scope, limits, from)?),
        })
    }
}

impl Open {
    fn write(&self, to: &mut Encoder<'_>) {
        to.byte(self.versions.0);
        to.byte(self.versions.1);
        to.varint(self.features);
        to.id(self.replica);
        to.id(self.former.unwrap_or(self.replica));
        write_code(&ROLES, &self.role, to);
        write_u64(self.instance, to);
        to.varint(u64::from(self.frame_bytes_max));
        to.varint(self.schema);
        write_code(&MODES, &self.mode, to);
    }

    /// Decodes the introduction of a replica. The `scope` comes from the frame's head. A replica without a former id
    /// repeats its present one in that place.
    fn read(scope: ScopeId, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let versions = (from.byte()?, from.byte()?);
        let features = from.varint()?;
        let replica = from.replica()?;
        let former = from.replica()?;
        Ok(Self {
            versions,
            features,
            replica,
            former: (former != replica).then_some(former),
            role: read_code(&ROLES, from)?,
            instance: read_u64(from)?,
            frame_bytes_max: read_u32(from)?,
            scope,
            schema: from.varint()?,
            mode: read_code(&MODES, from)?,
        })
    }
}

/// Reads the newest dots of a replica, within their limit. They are few, or it would have made one that covers them.
fn read_newest(limits: &Limits, from: &mut Decoder<'_>) -> Result<DotSet, FrameError> {
    let dots = from.few_dots()?;
    bounded(dots.run_count(), "ask_dots_max", limits.ask_dots_max)?;
    Ok(dots)
}

impl Ask {
    /// Encodes a question about what the peer has on disk. A byte of flags says which optional fields follow, and holds
    /// the two booleans.
    fn write(&self, to: &mut Encoder<'_>) {
        to.varint(self.call);
        to.byte(
            flag(0, !self.need.is_empty())
                | flag(1, self.tell)
                | flag(2, self.voters.is_some())
                | flag(3, self.slot)
                | flag(4, !self.pass_to.is_empty()),
        );

        to.varint(u64::from(self.within_ms));
        if !self.need.is_empty() {
            to.few_dots(&self.need);
        }
        if let Some(voters) = self.voters {
            to.raw(&voters.to_le_bytes());
        }

        if !self.pass_to.is_empty() {
            to.varint(self.pass_to.len() as u64);
            for voter in &self.pass_to {
                to.id(*voter);
            }
        }
    }

    /// Decodes a question. A byte of flags says which optional fields follow, and holds the two booleans.
    fn read(limits: &Limits, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let call = from.varint()?;
        let flags = read_flags(0b1_1111, from)?;
        let has_need = flags & 1 != 0;
        let tell = flags & 2 != 0;
        let has_voters = flags & 4 != 0;
        let slot = flags & 8 != 0;
        let has_pass_to = flags & 16 != 0;

        let within_ms = read_u32(from)?;
        let need = if has_need { read_newest(limits, from)? } else { DotSet::new() };
        let need = if has_need { reject_default(need, DotSet::new(), from)? } else { need };
        let voters =
            if has_voters { Some(u32::from_le_bytes(from.raw(4)?.try_into().expect("four bytes"))) } else { None };
        let count = if has_pass_to { reject_default(from.count(1)?, 0, from)? } else { 0 };
        bounded(count, "voters", Voters::COUNT_MAX)?;
        let pass_to = read_replicas(count, from)?;
        Ok(Self { call, voters, within_ms, need, tell, slot, pass_to })
    }
}

impl Hello {
    fn write(&self, to: &mut Encoder<'_>) {
        to.varint(self.repair.0);
        write_u64(self.received_hash, to);
        write_u64(self.state_hash, to);
        to.byte(flag(0, self.summary.is_some()) | flag(1, self.content_hash.is_some()));
        if let Some(summary) = &self.summary {
            debug_assert_eq!(summary.repair, self.repair, "a Hello's summary is of its repair");
            summary.write(to);
        }
        if let Some(hash) = self.content_hash {
            to.raw(&hash.to_le_bytes());
        }
    }

    /// Decodes the message that opens a repair: two hashes of what the sender has, and then a summary and a hash of the
    /// content if the flags announce them.
    fn read(from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let repair = read_repair(from)?;
        let received_hash = read_u64(from)?;
        let state_hash = read_u64(from)?;
        let has = read_flags(0b11, from)?;
        let summary = if has & 1 == 0 { None } else { Some(Box::new(SummaryOf::read(repair, from)?)) };
        let content_hash = if has & 2 == 0 {
            None
        } else {
            Some(u128::from_le_bytes(from.raw(16)?.try_into().expect("sixteen bytes")))
        };
        Ok(Self { repair, received_hash, state_hash, summary, content_hash })
    }
}

impl SummaryOf {
    /// All that it says of dots.
    fn sets(&self) -> impl Iterator<Item = &DotSet> {
        [&self.received, &self.ahead, &self.frontier, &self.staged].into_iter().chain(&self.left_out)
    }

    /// Encodes a summary without its repair's id, which the caller writes. A byte of flags says which optional fields
    /// follow; those that hold their default are left out.
    fn write(&self, to: &mut Encoder<'_>) {
        to.byte(
            flag(0, self.base.is_some())
                | flag(1, !self.ahead.is_empty())
                | flag(2, !self.staged.is_empty())
                | flag(3, self.retired != (0, 0))
                | flag(4, self.sketch_key != 0)
                | flag(5, self.left_out.is_some()),
        );

        write_code(&PLANS, &self.plan, to);
        if let Some(base) = self.base {
            write_u64(base, to);
        }

        to.dot_set(&self.received);
        if !self.ahead.is_empty() {
            to.dot_set(&self.ahead);
        }

        // The frontier is encoded relative to `received`, in which its dots lie.
        write_frontier(&self.frontier, &self.received, to);
        to.varint(self.live_count);
        if !self.staged.is_empty() {
            to.dot_set(&self.staged);
        }
        // `retired` has the number of retired replicas, and a hash of their table.
        if self.retired != (0, 0) {
            to.varint(self.retired.0);
            write_u64(self.retired.1, to);
        }

        if self.sketch_key != 0 {
            write_u64(self.sketch_key, to);
        }
        if let Some(missing) = &self.left_out {
            to.dot_set(missing);
        }
    }

    /// Decodes a summary for this `repair`. Each bit of `has` announces one optional field, in the order of `write`.
    fn read(repair: RepairId, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let has = read_flags(0b11_1111, from)?;
        let plan = read_code(&PLANS, from)?;
        let base = if has & 1 == 0 { None } else { Some(read_u64(from)?) };
        let received = from.dot_set()?;
        let ahead = if has & 2 == 0 { DotSet::new() } else { read_some_dots(from)? };
        let frontier = read_frontier(&received, from)?;
        let live_count = from.varint()?;
        let staged = if has & 4 == 0 { DotSet::new() } else { read_some_dots(from)? };
        let retired = if has & 8 == 0 {
            (0, 0)
        } else {
            let rows = (from.varint()?, read_u64(from)?);
            reject_default(rows, (0, 0), from)?
        };

        let sketch_key = if has & 16 == 0 {
            0
        } else {
            let key = read_u64(from)?;
            reject_default(key, 0, from)?
        };

        let left_out = if has & 32 == 0 { None } else { Some(from.dot_set()?) };
        Ok(Self { repair, plan, base, received, ahead, frontier, live_count, staged, retired, left_out, sketch_key })
    }
}

/// A set that is only there where it is not empty.
fn read_some_dots(from: &mut Decoder<'_>) -> Result<DotSet, DecodeError> {
    let dots = from.dot_set()?;
    if dots.is_empty() { Err(from.error(DecodeErrorKind::NotCanonical)) } else { Ok(dots) }
}

impl Finish {
    /// The sets that it may have, in the order in which they stand.
    fn sets(&self) -> [&DotSet; 5] {
        [&self.since, &self.since_ahead, &self.frontier, &self.kept, &self.retired]
    }

    fn write(&self, to: &mut Encoder<'_>) {
        to.varint(self.repair.0);
        let sets = self.sets().into_iter().zip(0..).fold(0, |has, (set, bit)| has | flag(bit, !set.is_empty()));
        // After records of a log there are neither entries nor a sum.
        let entries = self.entry_count != 0 || self.entry_hash != 0;
        to.byte(sets | flag(5, entries) | flag(6, self.check != 0));
        for set in self.sets() {
            if !set.is_empty() {
                to.few_dots(set);
            }
        }
        if entries {
            to.varint(self.entry_count);
            write_u64(self.entry_hash, to);
        }
        if self.check != 0 {
            write_u64(self.check, to);
        }
    }

    /// Decodes the last message of one side of a repair. Bits 0 to 4 of `has` announce the five sets, bit 5 the count
    /// and hash of the entries, and bit 6 the check. What is announced must not be empty or zero.
    fn read(from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let repair = read_repair(from)?;
        let has = read_flags(0b111_1111, from)?;
        let mut sets: [DotSet; 5] = Default::default();
        for (set, bit) in sets.iter_mut().zip(0..) {
            if has >> bit & 1 == 1 {
                *set = from.few_dots()?;
                if set.is_empty() {
                    return Err(from.error(DecodeErrorKind::NotCanonical).into());
                }
            }
        }

        let [since, since_ahead, frontier, kept, retired] = sets;
        let (entry_count, entry_hash) =
            if has & 32 == 0 { (0, 0) } else { reject_default((from.varint()?, read_u64(from)?), (0, 0), from)? };
        let check = if has & 64 == 0 { 0 } else { reject_default(read_u64(from)?, 0, from)? };
        Ok(Self { repair, since, since_ahead, frontier, kept, retired, entry_count, entry_hash, check })
    }
}

/// `count << 1 | wide`, then per cell the symbol (8 bytes, or 16 if one of them needs them), 4 of check, 1 of count.
fn write_cells(cells: &[Cell], to: &mut Encoder<'_>) {
    let wide = cells.iter().any(|cell| cell.symbol >> 64 != 0);
    to.varint((cells.len() as u64) << 1 | u64::from(wide));
    for cell in cells {
        to.raw(&cell.symbol.to_le_bytes()[..if wide { 16 } else { 8 }]);
        to.raw(&cell.check.to_le_bytes());
        to.byte(cell.count);
    }
}

/// Decodes the cells of a sketch, as `write_cells` lays them out. It checks their count against the bytes that are left
/// and the limit before it allocates. Wide symbols are refused if narrow ones would do.
fn read_cells(limits: &Limits, from: &mut Decoder<'_>) -> Result<Vec<Cell>, FrameError> {
    let head = from.varint()?;
    let wide = head & 1 == 1;
    let width = if wide { 16 } else { 8 };
    let count = match usize::try_from(head >> 1) {
        // Beside its symbol, a cell has four bytes of check and one of count.
        Ok(count) if count <= from.remaining() / (width + 5) => count,
        _ => return Err(from.error(DecodeErrorKind::TooShort).into()),
    };
    bounded(count, "window_cells_max", limits.window_cells_max)?;

    let mut cells = Vec::with_capacity(count);
    for _ in 0..count {
        let mut symbol = [0; 16];
        symbol[..width].copy_from_slice(from.raw(width)?);
        let check = u32::from_le_bytes(from.raw(4)?.try_into().expect("four bytes"));
        cells.push(Cell { symbol: u128::from_le_bytes(symbol), check, count: from.byte()? });
    }

    if wide && cells.iter().all(|cell| cell.symbol >> 64 == 0) {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }
    Ok(cells)
}

/// Reads so many items in turn. Collecting results would take far more code for each caller.
fn read_many<T, E>(count: usize, mut read: impl FnMut() -> Result<T, E>) -> Result<Vec<T>, E> {
    let mut items = Vec::new();
    for _ in 0..count {
        items.push(read()?);
    }
    Ok(items)
}

fn read_replicas(count: usize, from: &mut Decoder<'_>) -> Result<Vec<ReplicaId>, DecodeError> {
    read_many(count, || from.replica())
}
