//! The register, as the search for a linear order sees it.

use crdt_sync::sim::linear::{History, Object, Unexplained};

use crate::history::Call;
use crate::words::{Answer, Ask, Change};

#[derive(Clone, PartialEq, Eq, Hash)]
struct Register(u64);

impl Object for Register {
    /// The expected and the new value; none for a read.
    type Ask = Option<(u64, u64)>;
    /// The value before.
    type Answer = u64;

    fn answer(&mut self, ask: &Self::Ask) -> u64 {
        match *ask {
            Some((expected, new)) if expected == self.0 => std::mem::replace(&mut self.0, new),
            _ => self.0,
        }
    }
}

/// Finds one order for all swaps and this kind of read.
pub(super) fn explain(calls: &[Call], read: &Ask) -> Result<Vec<usize>, Unexplained> {
    let mut history = History::new();
    for call in calls {
        let ask = match (&call.ask, &call.answer) {
            (_, Answer::Failed(_)) => continue,
            (Ask::Commit(Change::Swap { expected }), _) => Some((*expected, call.number)),
            (ask, Answer::Read(_)) if ask == read => None,
            _ => continue,
        };
        let begun = history.begin(call.server as u64, call.began, ask);
        if let Answer::Committed(view) | Answer::Refused(view) | Answer::Read(view) = &call.answer {
            history.end(begun, call.ended, view.register);
        }
    }
    history.linearizable(&Register(0))
}
