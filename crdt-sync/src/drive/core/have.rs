//! Which peers have the edits of this node.

use std::collections::BTreeMap;

use crdt_core::{DotRun, DotSet, ReplicaId};

/// What other replicas durably have of what was written here, as far as heard: of each replica in the roster, which is
/// bounded, one run for the present id and for each of the few before it. Whatever a peer says of others' dots is not kept.
#[derive(Debug, Default)]
pub(in crate::drive) struct Have {
    pub(in crate::drive) by: BTreeMap<ReplicaId, DotSet>,
    /// The old and the new dots of edits that were issued again. Somebody may still wait for the old ones.
    pub(in crate::drive) reissued: Option<(DotRun, DotRun)>,
    pub(in crate::drive) closed: bool,
}

impl Have {
    /// A replica says that it has these. `own` is all that was written here.
    pub(in crate::drive) fn note(&mut self, by: ReplicaId, own: &DotSet, has: &DotSet) {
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
    pub(in crate::drive) fn keep(&mut self, own: &DotSet) {
        for has in self.by.values_mut() {
            *has = has.intersection(own);
        }
    }

    pub(in crate::drive) fn answer(&self, dots: &DotSet, peers: usize) -> Option<bool> {
        let mut dots = dots.clone();
        if let Some((from, to)) = self.reissued.filter(|(from, _)| dots.contains(from.first())) {
            dots.subtract(&DotSet::from_iter([from]));
            dots.insert_dots(to);
        }
        let holders = self.by.values().filter(|has| dots.is_subset(has)).count();
        if holders >= peers { Some(true) } else { self.closed.then_some(false) }
    }
}
