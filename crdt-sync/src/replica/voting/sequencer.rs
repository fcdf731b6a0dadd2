//! Remembers how the last exchange with a sequencer went.

use super::Voting;
use crate::primitives::SequencerError;

impl Voting {
    pub(crate) fn sequencer(&self) -> Option<&Result<(), SequencerError>> {
        self.sequencer.as_ref()
    }

    pub(crate) fn note_sequencer(&mut self, went: Result<(), SequencerError>) {
        self.sequencer = Some(went);
    }
}
