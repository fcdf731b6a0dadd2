//! A voter: what it has promised, and what it has accepted.

use super::Here;
use crate::primitives::Ballot;
use crate::wire::Promise;

/// A voter whose store may be an older copy goes up so many rounds. It has forgotten ballots that it was told of, and perhaps
/// nobody else has heard of them; but there were never as many as this since the copy was made.
const LEAP: u64 = 1 << 20;

/// What was accepted for one slot. It may have been chosen.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Accepted<V> {
    pub(crate) ballot: Ballot,
    /// It is for the slot after this dot.
    pub(crate) at: u64,
    pub(crate) value: V,
}

/// All that a voter must remember. It is on disk before anybody hears of it.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Vote<V> {
    /// Nothing of an older ballot is accepted, in any slot.
    pub(crate) promised: Ballot,
    pub(crate) accepted: Option<Accepted<V>>,
    /// The store may be an older copy, so it may have forgotten a promise. It neither votes nor leads until it has heard
    /// from others what it may have promised and accepted; see [`Seat::recover`](super::Seat::recover).
    pub(crate) is_doubted: bool,
    /// It has recovered during a change of the voters. The change may have ended long ago, and the old voters can't tell what
    /// it has promised to the next ones. So it is doubted again when those take over.
    pub(crate) is_doubted_next: bool,
}

impl<V> Default for Vote<V> {
    fn default() -> Self {
        Self { promised: Ballot::NONE, accepted: None, is_doubted: false, is_doubted_next: false }
    }
}

impl<V: Clone> Vote<V> {
    /// The store may be an older copy. It leaps once: were it to do so with each attempt, one that is alone for a night would
    /// leave all others behind for good.
    pub(crate) fn doubt(&mut self) {
        self.is_doubted = true;
        self.promised.round = self.promised.round.saturating_add(LEAP);
    }

    /// What it has accepted for the slot that is open, after `at`. That of older slots says nothing any more: they are
    /// decided.
    pub(crate) fn open(&self, at: u64) -> Option<&Accepted<V>> {
        self.accepted.as_ref().filter(|accepted| accepted.at == at)
    }

    /// Promises to accept nothing older, and tells what it has accepted.
    ///
    /// # Errors
    /// The newer ballot that it has promised already.
    pub(crate) fn promise(&mut self, ballot: Ballot, here: &Here<'_>) -> Result<Promise<V>, Ballot> {
        if ballot < self.promised {
            return Err(self.promised);
        }
        self.promised = ballot;
        let accepted = match &self.accepted {
            Some(accepted) if faulty!(here.config, OlderSlotsRecord) => Some(accepted),
            _ => self.open(here.at),
        };
        Ok(Promise {
            at: here.at,
            accepted: accepted.map(|accepted| (accepted.ballot, accepted.value.clone())),
            is_doubted: self.is_doubted && !faulty!(here.config, DoubtIgnored),
        })
    }

    /// Accepts a record for the slot that is open. The caller has looked that everything it was made on is here.
    ///
    /// # Errors
    /// The newer ballot that it has promised.
    pub(crate) fn accept(&mut self, ballot: Ballot, value: V, here: &Here<'_>) -> Result<(), Ballot> {
        if ballot < self.promised && !faulty!(here.config, PromiseBroken) {
            return Err(self.promised);
        }
        self.promised = ballot;
        self.accepted = Some(Accepted { ballot, at: here.at, value });
        Ok(())
    }

    /// What has to be here before somebody is told what the newest commit is. What was accepted may have been chosen, and
    /// answered to whoever made it: then it has to be in the answer.
    pub(crate) fn settled_at(&self, here: &Here<'_>) -> u64 {
        let is_open = self.open(here.at).is_some() && !faulty!(here.config, OpenSlotUnread);
        here.at + u64::from(is_open)
    }
}
