//! The entries that repairs have brought and not yet merged, which a relay counts against its quotas and its memory.

use super::exchange::{Exchange, Phase};
use super::{Amount, Repairs};
use crate::model::{DeltaOps, Model};
use crate::primitives::PeerId;
use crate::wire::RepairId;

impl<S: Model> Repairs<S> {
    /// Returns the entries that wait for the end of this repair, if it is open: those that it has buffered, and the
    /// stage. The quota checks a client's upload by them while it arrives.
    pub(crate) fn arrived(&self, peer: PeerId, repair: RepairId) -> Option<Vec<&S::Delta>> {
        let exchange = self.open.get(&peer).filter(|exchange| exchange.id == repair)?;
        Some(exchange.arrived().into_iter().chain([&self.staged.entries]).collect())
    }

    /// Measures the entries that have arrived and are not merged yet, in the stage and in open repairs. This walks all
    /// of them.
    pub(crate) fn unmerged(&self) -> Amount {
        let all = self.open.values().filter_map(Exchange::arrived).chain([&self.staged.entries]);
        all.fold(Amount::default(), |sum, entries| Amount {
            bytes: sum.bytes + DeltaOps::<S>::weigh(entries).0,
            entries: sum.entries + DeltaOps::<S>::entry_count(entries),
        })
    }
}

impl<S: Model> Exchange<S> {
    /// Returns the entries that are buffered. Those of a transfer are in the stage instead.
    fn arrived(&self) -> Option<&S::Delta> {
        match &self.phase {
            Phase::Opened { incoming, .. } | Phase::Answered { incoming, .. } => Some(&incoming.entries),
            _ => None,
        }
    }
}
