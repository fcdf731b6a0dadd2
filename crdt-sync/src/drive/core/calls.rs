//! Tracks the calls that wait for an answer of the replica, such as a quorum read or an acknowledgement.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use super::watch::Watch;
use crate::primitives::{Call, Outcome};

/// Where the answer to one call appears. Whoever drops it waits no longer, and the call ends.
pub(crate) struct Answering {
    call: Call,
    answer: Arc<Watch<Option<Outcome>>>,
    dropped: Sender<Call>,
    #[cfg(feature = "metrics")]
    asked: std::time::Instant,
}

impl Answering {
    /// Waits for the answer.
    pub(crate) async fn outcome(&self) -> Outcome {
        let outcome = self.when(Option::take).await;
        #[cfg(feature = "metrics")]
        super::meter::time_answer(self.asked.elapsed());
        outcome
    }
}

impl Deref for Answering {
    type Target = Watch<Option<Outcome>>;

    fn deref(&self) -> &Self::Target {
        &self.answer
    }
}

impl Drop for Answering {
    /// The replica hears of it with its next input: it may be locked at the moment, by this very thread.
    fn drop(&mut self) {
        let _ = self.dropped.send(self.call);
    }
}

/// Whoever waits for an answer, by its call.
pub(crate) struct Calls {
    pub(super) waiting: BTreeMap<Call, Arc<Watch<Option<Outcome>>>>,
    dropped: (Sender<Call>, Receiver<Call>),
}

impl Default for Calls {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), dropped: channel() }
    }
}

impl Calls {
    /// Somebody waits for this answer.
    pub(crate) fn expect(&mut self, call: Call) -> Answering {
        let answer = Arc::default();
        self.waiting.insert(call, Arc::clone(&answer));
        Answering {
            call,
            answer,
            dropped: self.dropped.0.clone(),
            #[cfg(feature = "metrics")]
            asked: std::time::Instant::now(),
        }
    }

    /// A call that has no answer, and for which nobody waits any more.
    pub(super) fn next_dropped(&mut self) -> Option<Call> {
        let waiting = &mut self.waiting;
        self.dropped.1.try_iter().find(|call| waiting.remove(call).is_some())
    }

    pub(crate) fn answered(&mut self, call: Call, outcome: Outcome) {
        if let Some(answer) = self.waiting.remove(&call) {
            answer.update(|answer| *answer = Some(outcome));
        }
    }

    /// The machine stops: nothing else will be said.
    pub(crate) fn end(&mut self) {
        let calls = std::mem::take(&mut self.waiting);
        for answer in calls.into_values() {
            answer.update(|answer| *answer = Some(Outcome::Closed));
        }
    }
}
