//! Which peers have the edits of this node.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crdt_core::{DotRun, DotSet, ReplicaId};

use super::{Data, Later, Node};
use crate::Replica;

impl<S: Data> Node<S> {
    /// Waits until this many peers have all edits made here so far on their disks, and resolves to true then. It sends
    /// no requests. It also counts peers that acknowledged the edits earlier and have since disconnected.
    ///
    /// It resolves to false when the time is over, if the node is closed or its store fails before, and if
    /// [too many calls](crate::Limits::calls_max) wait. The edits remain applied and keep replicating.
    pub fn spread(&self, peers: usize, within: Duration) -> Later<'static, bool> {
        let (core, by) = (Arc::clone(&self.core), self.core.now().steady + within);
        let dots = core.read(Replica::written);
        core.urge();
        Later::new(async move {
            let time = core.ask(|replica, calls, now| calls.expect(replica.wake_at(by, now)));
            poll_fn(|context| match (core.have.poll(context, |have| have.answer(&dots, peers)), &time) {
                (Poll::Pending, Ok(time)) => time.poll(context, Option::take).map(|_| false),
                (Poll::Pending, Err(_)) => Poll::Ready(false),
                (answer, _) => answer,
            })
            .await
        })
    }
}

/// What other replicas durably have of what was written here, as far as heard: of each replica in the roster, which is
/// bounded, one run for the present id and for each of the few before it. Whatever a peer says of others' dots is not kept.
#[derive(Debug, Default)]
pub(super) struct Have {
    pub(super) by: BTreeMap<ReplicaId, DotSet>,
    /// The old and the new dots of edits that were issued again. Somebody may still wait for the old ones.
    pub(super) reissued: Option<(DotRun, DotRun)>,
    pub(super) closed: bool,
}

impl Have {
    /// A replica says that it has these. `own` is all that was written here.
    pub(super) fn note(&mut self, by: ReplicaId, own: &DotSet, has: &DotSet) {
        let missing = own.difference(has);
        for (me, _, last) in own.runs() {
            let first_missing = missing.runs().find(|(replica, ..)| *replica == me).map(|(_, first, _)| first);
            let upto = first_missing.map_or(last, |first| first - 1);
            if upto > 0 {
                // A new link starts to count anew, so what it says comes on top of what is known.
                self.by.entry(by).or_default().insert_run(me, 1, upto);
            }
        }
    }

    /// Of what was written under other ids than these nobody asks any more.
    pub(super) fn keep(&mut self, own: &DotSet) {
        for has in self.by.values_mut() {
            *has = has.intersection(own);
        }
    }

    fn answer(&self, dots: &DotSet, peers: usize) -> Option<bool> {
        let mut dots = dots.clone();
        if let Some((from, to)) = self.reissued.filter(|(from, _)| dots.contains(from.first())) {
            dots.subtract(&DotSet::from_iter([from]));
            dots.insert_dots(to);
        }
        let holders = self.by.values().filter(|has| dots.is_subset(has)).count();
        if holders >= peers { Some(true) } else { self.closed.then_some(false) }
    }
}
