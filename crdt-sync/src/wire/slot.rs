//! The messages by which voters decide which commit takes the next *slot*, the next place in the order of commits. They
//! are those of Paxos.
//!
//! ```text
//! 28 Propose  := call varint · hops u8 · how long it waits, varint of u32 milliseconds · record
//! 29 Proposed := call varint · fate u8 (0 chosen, 1 passed, 2 dropped, 3 busy, 4 forgotten)
//! 30 Prepare  := ballot · voters u32
//! 31 Promise  := ballot · has u8 (bit 0: accepted · bit 1: doubted) · at varint · [ballot · record]
//! 32 Accept   := ballot · voters u32 · record
//! 33 Accepted := ballot · reply u8 (0 accepted, 1 outbid, 2 decided) · at varint, or the newer ballot
//! ballot      := round varint · index
//! ```
//! Each record stands as the first of a frame, and is of one of the scope's groups.
//!
//! A slot is named by the counter of its record's first dot.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};

use crate::model::{DataType, Model};
use crate::primitives::{Ballot, DECIDES, FrameError, Limits, ScopeId, is_group};
use crate::wire::record::codec::{Before, read_last};
use crate::wire::{Payload, Record};

/// A message about slots: who asks for one, and how the voters decide. `V` is what is put in a slot; in frames, a record.
#[derive(Clone, PartialEq, Debug)]
pub enum SlotMessage<V> {
    /// (28) Asks the receiver to have this record put in its slot.
    Propose {
        /// The name of the question on this link. The sender chooses it.
        call: u64,
        /// How often it was passed on.
        hops: u8,
        /// For how long the sender waits, in milliseconds.
        within_ms: u32,
        /// The record.
        value: V,
    },
    /// (29) Says what became of it.
    Proposed {
        /// The name of the question.
        call: u64,
        /// What became of it.
        fate: Fate,
    },
    /// (30) Asks a voter to accept no records of older ballots.
    Prepare {
        /// The ballot.
        ballot: Ballot,
        /// A hash of the voters.
        voters: u32,
    },
    /// (31) Promises that.
    Promise {
        /// The ballot.
        ballot: Ballot,
        /// What the voter says with it.
        promise: Promise<V>,
    },
    /// (32) Offers a voter a record for the slot that is open.
    Accept {
        /// The ballot.
        ballot: Ballot,
        /// A hash of the voters.
        voters: u32,
        /// The record.
        value: V,
    },
    /// (33) Answers to an offer, or refuses to promise.
    Accepted {
        /// The ballot that was asked for.
        ballot: Ballot,
        /// The answer.
        reply: Reply,
    },
}

/// What a voter says when it promises.
#[derive(Clone, PartialEq, Debug)]
pub struct Promise<V> {
    /// The last dot of the group that the voter has received.
    pub at: u64,
    /// What it has accepted for the slot after that, and in which ballot.
    pub accepted: Option<(Ballot, V)>,
    /// It has no vote at the moment, as its store may be an older copy.
    pub is_doubted: bool,
}

/// What a voter answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// It has accepted the record for the slot after this dot.
    Accepted {
        /// The last dot of the group that it has received.
        at: u64,
    },
    /// It has promised a newer ballot.
    Outbid(Ballot),
    /// The slot is decided.
    Decided {
        /// The last dot of the group that it has received.
        at: u64,
    },
}

/// What became of a proposal.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Fate {
    /// The record has the slot.
    Chosen,
    /// Another record has it.
    Passed,
    /// Nobody was offered the record, and nobody will be: too few voters could be reached.
    Dropped,
    /// Too many wait.
    Busy,
    /// The slot is decided, and nobody here remembers by which record.
    Forgotten,
}

const FATES: [Fate; 5] = [Fate::Chosen, Fate::Passed, Fate::Dropped, Fate::Busy, Fate::Forgotten];

const ACCEPTED: u8 = 1;
const DOUBTED: u8 = 1 << 1;

/// The kinds of frames that only voters send to each other.
pub(crate) const VOTES: core::ops::RangeInclusive<u8> = 30..=33;

impl<V> SlotMessage<V> {
    /// The newest ballot that it names.
    pub(crate) fn newest_ballot(&self) -> Ballot {
        match self {
            Self::Propose { .. } | Self::Proposed { .. } => Ballot::NONE,
            Self::Promise { ballot, promise: Promise { accepted: Some((other, _)), .. } }
            | Self::Accepted { ballot, reply: Reply::Outbid(other) } => *ballot.max(other),
            Self::Prepare { ballot, .. }
            | Self::Promise { ballot, .. }
            | Self::Accept { ballot, .. }
            | Self::Accepted { ballot, .. } => *ballot,
        }
    }

    pub(crate) fn kind(&self) -> u8 {
        match self {
            Self::Propose { .. } => 28,
            Self::Proposed { .. } => 29,
            Self::Prepare { .. } => 30,
            Self::Promise { .. } => 31,
            Self::Accept { .. } => 32,
            Self::Accepted { .. } => 33,
        }
    }
}

type Of<S> = SlotMessage<Arc<Record<S>>>;

impl<S: Model> Of<S> {
    pub(crate) fn each_id(&self, take: &mut dyn FnMut(ReplicaId)) {
        match self {
            Self::Propose { value, .. } => value.each_id(take),
            Self::Proposed { .. } => {}
            _ if !DECIDES => {}
            Self::Prepare { ballot, .. } => take(ballot.by),
            Self::Promise { ballot, promise } => {
                take(ballot.by);
                if let Some((accepted, value)) = &promise.accepted {
                    take(accepted.by);
                    value.each_id(take);
                }
            }
            Self::Accept { ballot, value, .. } => {
                take(ballot.by);
                value.each_id(take);
            }
            Self::Accepted { ballot, reply } => {
                take(ballot.by);
                if let Reply::Outbid(newer) = reply {
                    take(newer.by);
                }
            }
        }
    }

    pub(crate) fn write(&self, to: &mut Encoder<'_>) {
        let record = |record: &Record<S>, to: &mut Encoder<'_>| record.write(&mut Before::default(), to);
        match self {
            Self::Propose { call, hops, within_ms, value } => {
                to.varint(*call);
                to.byte(*hops);
                to.varint(u64::from(*within_ms));
                record(value, to);
            }
            Self::Proposed { call, fate } => {
                to.varint(*call);
                to.byte(FATES.iter().position(|other| other == fate).expect("every fate has a code") as u8);
            }
            _ if !DECIDES => {}
            Self::Prepare { ballot, voters } => {
                ballot.write(to);
                to.raw(&voters.to_le_bytes());
            }
            Self::Promise { ballot, promise } => {
                ballot.write(to);
                let accepted = if promise.accepted.is_some() { ACCEPTED } else { 0 };
                to.byte(accepted | if promise.is_doubted { DOUBTED } else { 0 });
                to.varint(promise.at);
                if let Some((ballot, value)) = &promise.accepted {
                    ballot.write(to);
                    record(value, to);
                }
            }
            Self::Accept { ballot, voters, value } => {
                ballot.write(to);
                to.raw(&voters.to_le_bytes());
                record(value, to);
            }
            Self::Accepted { ballot, reply } => {
                ballot.write(to);
                match reply {
                    Reply::Accepted { at } | Reply::Decided { at } => {
                        to.byte(if matches!(reply, Reply::Decided { .. }) { 2 } else { 0 });
                        to.varint(*at);
                    }
                    Reply::Outbid(newer) => {
                        to.byte(1);
                        newer.write(to);
                    }
                }
            }
        }
    }

    /// Decodes the body of a frame of this `kind`; the table at the top of this file has the layouts. Builds that
    /// decide no commits read only proposals and their answers.
    pub(crate) fn read(
        data: DataType<S>,
        kind: u8,
        scope: ScopeId,
        limits: &Limits,
        from: &mut Decoder<'_>,
    ) -> Result<Self, FrameError> {
        Ok(match kind {
            28 => {
                let call = from.varint()?;
                let hops = from.byte()?;
                let within = from.varint()?;
                let within_ms = u32::try_from(within).map_err(|_| from.error(DecodeErrorKind::TooLarge))?;
                Self::Propose { call, hops, within_ms, value: read_record(data, scope, limits, from)? }
            }
            29 => {
                let call = from.varint()?;
                let code = from.byte()?;
                let fate = FATES.get(usize::from(code)).copied();
                Self::Proposed { call, fate: fate.ok_or_else(|| from.error(DecodeErrorKind::Unknown(code)))? }
            }
            _ if !DECIDES => return Err(FrameError::Unsupported(kind)),
            30 => Self::Prepare { ballot: Ballot::read(from)?, voters: read_voters(from)? },
            31 => {
                let ballot = Ballot::read(from)?;
                let has = from.byte()?;
                if has & !(ACCEPTED | DOUBTED) != 0 {
                    return Err(from.error(DecodeErrorKind::Unknown(has)).into());
                }

                let at = read_last(from)?;
                let accepted = if has & ACCEPTED == 0 {
                    None
                } else {
                    let accepted = (Ballot::read(from)?, read_record(data, scope, limits, from)?);
                    if accepted.1.own.first != at + 1 {
                        // A voter accepts only for the open slot, whose record begins right after the counter `at`.
                        return Err(from.error(DecodeErrorKind::NotCanonical).into());
                    }
                    Some(accepted)
                };
                Self::Promise { ballot, promise: Promise { at, accepted, is_doubted: has & DOUBTED != 0 } }
            }
            32 => {
                let ballot = Ballot::read(from)?;
                let voters = read_voters(from)?;
                Self::Accept { ballot, voters, value: read_record(data, scope, limits, from)? }
            }
            33 => {
                let ballot = Ballot::read(from)?;
                let code = from.byte()?;
                let reply = match code {
                    0 => Reply::Accepted { at: read_last(from)? },
                    1 => Reply::Outbid(Ballot::read(from)?),
                    2 => Reply::Decided { at: read_last(from)? },
                    _ => return Err(from.error(DecodeErrorKind::Unknown(code)).into()),
                };
                Self::Accepted { ballot, reply }
            }
            _ => return Err(FrameError::Unsupported(kind)),
        })
    }
}

impl Ballot {
    fn write(self, to: &mut Encoder<'_>) {
        to.varint(self.round);
        to.id(self.by);
    }

    fn read(from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        Ok(Self { round: from.varint()?, by: from.replica()? })
    }
}

fn read_voters(from: &mut Decoder<'_>) -> Result<u32, FrameError> {
    Ok(u32::from_le_bytes(from.raw(4)?.try_into().expect("four bytes")))
}

/// Decodes a record that is proposed for a slot. Fails unless it is an edit in the name of one of the scope's groups.
fn read_record<S: Model>(
    data: DataType<S>,
    scope: ScopeId,
    limits: &Limits,
    from: &mut Decoder<'_>,
) -> Result<Arc<Record<S>>, FrameError> {
    let record = Record::read(data, &mut Before::default(), limits, from)?;
    if !is_group(scope, record.own.replica) || !matches!(record.payload, Payload::Edit(_)) {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }
    Ok(Arc::new(record))
}
