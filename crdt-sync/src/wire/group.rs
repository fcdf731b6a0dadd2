//! What the members of a group say about their links, and about the edits that all of them have.
//!
//! ```text
//! 50 Group := 0 · use u8
//!           | 1 · term · draw, 8 bytes
//!           | 2 · update    (report)
//!           | 3 · update    (result)
//!           | 4 · members   (returned)
//! update   := version · links_min · members · dots
//! members  := count · their indexes, by id
//! ```
//!
//! The members form a tree. What a subtree has on disk goes up, and what the whole tree has goes down.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};

use crate::primitives::{FrameError, Limits};

pub(crate) const GROUP: u8 = 50;

/// A message between members of a group. Only for a peer with [`Open::GROUPS`](crate::primitives::Open::GROUPS).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMessage(pub(crate) Body);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Body {
    /// What the sender needs this link for.
    Use(LinkUse),
    /// The sender belongs to the tree of this election.
    Elect(Election),
    /// From a child: what its subtree has.
    Report(Update),
    /// From a parent: what the whole tree has.
    Result(Update),
    /// These replicas were dormant, and count again.
    Returned(Vec<ReplicaId>),
}

/// What one end needs a link for. The end that needs more decides.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum LinkUse {
    /// All edits, and the tree if possible.
    #[default]
    Neighbour,
    /// All edits, as there may be no other path between the two ends.
    Bridge,
    /// The edits that the two ends make themselves.
    OwnEdits,
    /// No edits.
    Calls,
}

/// Codes on the wire: the place in the list.
const USES: [LinkUse; 4] = [LinkUse::Neighbour, LinkUse::Bridge, LinkUse::OwnEdits, LinkUse::Calls];

/// Names a tree. The greatest one spreads to all members, and the default stands for none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Election {
    pub(crate) term: u64,
    /// The instance of the root, which breaks ties.
    pub(crate) draw: u64,
}

/// Says that each replica of a list has some dots on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Update {
    /// Numbers the lists of one link and election, from 1.
    pub(crate) version: u64,
    /// The fewest other replicas with which a member of the tree exchanges all edits directly.
    pub(crate) links_min: u64,
    /// Empty if the list is that of the last update.
    pub(crate) members: Vec<ReplicaId>,
    /// Those that no earlier update of this list has named.
    pub(crate) dots: DotSet,
}

impl GroupMessage {
    /// Passes each replica id in this message to `take`, some more than once, for the dictionary of the link.
    pub(super) fn each_id(&self, take: &mut dyn FnMut(ReplicaId)) {
        match &self.0 {
            Body::Report(update) | Body::Result(update) => {
                for member in &update.members {
                    take(*member);
                }
                super::each_writer(&update.dots, take);
            }
            Body::Returned(members) => {
                for member in members {
                    take(*member);
                }
            }
            Body::Use(_) | Body::Elect(_) => {}
        }
    }

    /// Encodes the message: the code of its kind, and then its fields.
    pub(super) fn write(&self, to: &mut Encoder<'_>) {
        match &self.0 {
            Body::Use(link_use) => to.raw(&[0, *link_use as u8]),
            Body::Elect(election) => {
                to.byte(1);
                to.varint(election.term);
                to.raw(&election.draw.to_le_bytes());
            }
            Body::Report(update) => update.write(2, to),
            Body::Result(update) => update.write(3, to),
            Body::Returned(members) => {
                to.byte(4);
                write_members(members, to);
            }
        }
    }

    /// Decodes a message by the code in its first byte. Fails on an unknown code.
    pub(super) fn read(limits: &Limits, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let body = match from.byte()? {
            0 => {
                let code = from.byte()?;
                Body::Use(*USES.get(usize::from(code)).ok_or_else(|| from.error(DecodeErrorKind::Unknown(code)))?)
            }
            1 => {
                let term = from.varint()?;
                let draw = u64::from_le_bytes(from.raw(8)?.try_into().expect("eight bytes"));
                Body::Elect(Election { term, draw })
            }
            2 => Body::Report(Update::read(limits, from)?),
            3 => Body::Result(Update::read(limits, from)?),
            4 => Body::Returned(read_members(limits, from)?),
            code => return Err(from.error(DecodeErrorKind::Unknown(code)).into()),
        };
        Ok(Self(body))
    }
}

impl Update {
    /// Encodes the update after `code`, which says whether it is a report or a result.
    fn write(&self, code: u8, to: &mut Encoder<'_>) {
        to.byte(code);
        to.varint(self.version);
        to.varint(self.links_min);
        write_members(&self.members, to);
        to.dot_set(&self.dots);
    }

    /// Decodes an update whose code was read already.
    fn read(limits: &Limits, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let version = from.varint()?;
        let links_min = from.varint()?;
        let members = read_members(limits, from)?;
        Ok(Self { version, links_min, members, dots: from.dot_set()? })
    }
}

/// Encodes a list of members, which must be sorted by id.
fn write_members(members: &[ReplicaId], to: &mut Encoder<'_>) {
    to.varint(members.len() as u64);
    for member in members {
        to.id(*member);
    }
}

/// Decodes a list of members. Fails if it is too long, or not strictly ascending.
fn read_members(limits: &Limits, from: &mut Decoder<'_>) -> Result<Vec<ReplicaId>, FrameError> {
    let count = from.count(1)?;
    if count > limits.set_replicas_max {
        return Err(FrameError::too_large("set_replicas_max", limits.set_replicas_max as u64));
    }

    let members = (0..count).map(|_| from.replica()).collect::<Result<Vec<_>, _>>()?;
    if !members.is_sorted_by(|earlier, later| earlier < later) {
        return Err(from.error(DecodeErrorKind::NotCanonical).into());
    }
    Ok(members)
}
