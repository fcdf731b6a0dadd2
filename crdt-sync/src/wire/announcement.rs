//! What a relay says of its voters, to a client that has none in its configuration.
//!
//! ```text
//! 48 AskVoters := nothing
//! 49 Voters    := count u8 · [if it is not 0: the voters' indexes, by id · group: index · settled u8]
//! ```

use crdt_core::ReplicaId;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};

use crate::primitives::{FrameError, Voters};

pub(crate) const ASK_VOTERS: u8 = 48;
pub(crate) const VOTERS: u8 = 49;

/// Who votes on a scope, as a relay tells its clients.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Announcement {
    /// The founding voters.
    pub voters: Voters,
    /// The id under which commits are written.
    pub group: ReplicaId,
    /// False if the relay only offers to vote, as it knows of no commit yet.
    pub is_settled: bool,
}

impl Announcement {
    /// An announcement with these fields.
    #[must_use]
    pub fn new(voters: Voters, group: ReplicaId, is_settled: bool) -> Self {
        Self { voters, group, is_settled }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = ReplicaId> {
        self.voters.ids().iter().copied().chain([self.group])
    }

    pub(crate) fn write(said: Option<&Self>, to: &mut Encoder<'_>) {
        let Some(said) = said else { return to.byte(0) };
        to.byte(said.voters.ids().len() as u8);
        for id in said.ids() {
            to.id(id);
        }
        to.byte(said.is_settled.into());
    }

    pub(crate) fn read(from: &mut Decoder<'_>) -> Result<Option<Self>, FrameError> {
        let mut ids = Vec::new();
        for _ in 0..from.byte()? {
            ids.push(from.replica()?);
        }
        if ids.is_empty() {
            return Ok(None);
        }
        match (Voters::new(ids.clone()), from.replica()?, from.byte()?) {
            (Ok(voters), group, settled @ 0..=1) if voters.ids() == ids => {
                Ok(Some(Self::new(voters, group, settled == 1)))
            }
            _ => Err(from.error(DecodeErrorKind::NotCanonical).into()),
        }
    }
}
