//! What callers want from the thread that talks to the sequencer.

use std::future::poll_fn;
use std::task::Poll;

use super::shared::Shared;
use crate::primitives::{NodeError, Outcome, Steady};

#[derive(Debug, Default)]
pub(crate) struct Wishes {
    /// A proposal waits.
    pub(crate) append: bool,
    /// The number of readers that have asked for the head.
    pub(crate) asked: u64,
    /// So many of them had asked before `head` was read. One read serves them all.
    pub(crate) answered: u64,
    pub(crate) head: u64,
}

impl Shared {
    /// Waits until each commit is here that the sequencer has at this moment.
    pub(crate) async fn follow_sequencer(&self, by: Steady) -> Result<Outcome, NodeError> {
        let time = self.alarm(by)?;
        let number = self.wishes.update(|wishes| {
            wishes.asked += 1;
            wishes.asked
        });
        let head = |wishes: &mut Wishes| (wishes.answered >= number).then_some(wishes.head);
        let head = poll_fn(|context| match self.wishes.poll(context, head) {
            Poll::Ready(head) => Poll::Ready(Ok(head)),
            Poll::Pending => time.poll(context, Option::take).map(Err),
        });
        let head = match head.await {
            Ok(head) => head,
            Err(Outcome::Here(best)) => return Ok(Outcome::NoMajority { heard: Vec::new(), of: 0, best }),
            Err(other) => return Ok(other),
        };
        drop(time);
        let here =
            self.ask(|replica, calls, now| calls.expect(replica.wait_for(&replica.commits_to(head), by, now)))?;
        Ok(here.outcome().await)
    }
}
