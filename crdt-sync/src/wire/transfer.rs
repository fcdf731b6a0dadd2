//! The messages that pace a large repair.

use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};

use super::frame::sets::{read_live, write_live};
use crate::primitives::{FrameError, Limits};

pub(super) const OFFER: u8 = 40;
const KEPT: u8 = 41;
pub(super) const PULL: u8 = 42;
pub(super) const OVER_QUOTA: u8 = 43;

/// A step of a transfer. The number in brackets is the kind of its frame.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum TransferMessage {
    /// (40) Begins a transfer, or ends one portion of its entries.
    Offer {
        /// The number of entries that need not be sent any more.
        done: u64,
        /// The number of all entries.
        total: u64,
    },
    /// (41) Names some staged entries. From their holder: these need not be sent. Before a [`Finish`](crate::wire::Finish): these
    /// belong to its `kept`.
    Kept(DotSet),
    /// (42) Answers an offer, and so asks for more.
    Pull,
}

impl TransferMessage {
    pub(super) fn kind(&self) -> u8 {
        match self {
            Self::Offer { .. } => OFFER,
            Self::Kept(_) => KEPT,
            Self::Pull => PULL,
        }
    }

    pub(super) fn write(&self, to: &mut Encoder<'_>) {
        match self {
            Self::Offer { done, total } => {
                to.varint(*done);
                to.varint(*total);
            }
            Self::Kept(dots) => write_live(dots, to),
            Self::Pull => {}
        }
    }

    pub(super) fn read(kind: u8, limits: &Limits, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        match kind {
            OFFER => match (from.varint()?, from.varint()?) {
                (done, total) if done <= total && total > 0 => Ok(Self::Offer { done, total }),
                _ => Err(from.error(DecodeErrorKind::NotCanonical).into()),
            },
            KEPT => read_live(limits, from).map(Self::Kept),
            _ => Ok(Self::Pull),
        }
    }
}
