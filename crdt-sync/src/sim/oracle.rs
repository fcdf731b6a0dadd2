//! The oracle of the simulator: it computes what must be true, independently of the replicas that it checks.
//!
//! Of each edit is noted what was asked, which dots it took, and what its issuer had received. Everything follows from
//! these notes. A read is recomputed by the naive specification of the type, which knows visibility and happens-before
//! and no stores, dots or merges (Burckhardt, Gotsman, Yang, Zawirski 2014). That replicas agree is not enough: with
//! deltas that name too much all of them lose the same edit and agree on the loss.
//!
//! Two edits *clash* if they have the same dot, as can happen after a disk was put back unnoticed. A run in which that
//! has happened is *tainted*, and most checks are skipped from then on.
//!
//! A replica that finds its disk put back issues its edits again under a new id, or else hands them back to its
//! application. It *owes* one of the two if it could know of the clash.

pub(super) mod commits;
mod history;
mod members;
mod reissue;
pub(super) mod sessions;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::Execution;
use crdt_core::laws::execution::{EventId, EventSet};
use crdt_core::laws::spec::Specification;
use crdt_core::laws::{Enrolled, StoreOp};
use crdt_core::{Causal, Delta, Merge, ReplicaId};

use super::violation::{Blind, Check, Violation};
use crate::model::Holds;
use crate::persistence::Meta;
use crate::primitives::{Mode, Own, Ticket};
use crate::replica::Replica;

/// What a dot names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Named {
    Edit(EventId),
    /// An edit of the roster: no data.
    Roster,
}

/// One edit as it was made.
struct Edit<S: Enrolled> {
    dots: DotSet,
    delta: Delta<S>,
    node: usize,
    ticket: Ticket,
    /// It was acknowledged: the caller was told that it is durable.
    acknowledged: bool,
    /// Whatever disks held it were replaced by older ones: it may be gone.
    excused: bool,
    /// The active members of the group when it was made.
    members: Vec<ReplicaId>,
}

/// The oracle's model of one replica.
struct Knowledge<S: Enrolled> {
    received: DotSet,
    /// The edits that these dots belong to.
    known: EventSet,
    /// The state that these edits add up to.
    model: Causal<S>,
    /// Edits made since it was opened that were not acknowledged yet.
    waiting: Vec<EventId>,
    /// What is durable there.
    durable: DotSet,
    /// The identities it has had since it was opened: what it said under an earlier one still arrives.
    ids: Vec<ReplicaId>,
    /// What it counted as stable when it was last looked at.
    stable: DotSet,
    /// Who counted for that at the time.
    active: Vec<ReplicaId>,
    /// Whether it grew since reads were last compared.
    grew: bool,
    /// Whether it can still issue its edits again, and which it has made.
    may_reissue: bool,
    provisional: reissue::Provisional<S>,
    /// Whether it has made one since it was opened.
    has_edited: bool,
    /// The first dot of the edits that it has issued again, until they are on its disk.
    reissued: Option<Dot>,
}

impl<S: Enrolled> Knowledge<S> {
    fn new(durable: DotSet) -> Self {
        Self {
            received: DotSet::new(),
            known: EventSet::new(),
            model: Causal::new(),
            waiting: Vec::new(),
            durable,
            ids: Vec::new(),
            stable: DotSet::new(),
            active: Vec::new(),
            grew: true,
            may_reissue: false,
            provisional: reissue::Provisional::new(),
            has_edited: false,
            reissued: None,
        }
    }
}

pub(super) struct Oracle<S: Enrolled> {
    /// What is not checked, and looked past as if it were right.
    pub(super) blind: Blind,
    mode: Mode,
    /// Whether nothing may be shown before it is durable.
    strict: bool,
    execution: Execution<StoreOp<S>>,
    edits: Vec<Edit<S>>,
    names: HashMap<Dot, Named>,
    /// Dots that were durable where they were made.
    safe: DotSet,
    /// The records that the dots belong to.
    records: HashMap<Dot, Own>,
    /// What is durable at each identity.
    truth: BTreeMap<ReplicaId, DotSet>,
    /// The number of each identity's writer.
    writers: HashMap<ReplicaId, usize>,
    nodes: Vec<Knowledge<S>>,
    /// Two memories have written under one id, or a rescued store holds parts of edits, as the schedule wanted it: what
    /// received dots mean is in doubt from then on.
    pub(super) tainted: bool,
    /// A disk went back in time in a way that nothing shows, so dots may be made twice before it is found out.
    pub(super) rewound: bool,
    /// An edit has taken a dot that names another one, if only until it was issued again. Clients and peers may have seen that dot.
    has_clashed: bool,
    /// The dots that edits had before they were issued again.
    withdrawn: DotSet,
    /// The edits that came to share a dot since a disk was last replaced, the earlier one first.
    twins: Vec<(EventId, EventId)>,
    /// The dots that only pages had when a disk was last replaced. A page forgets which opening made them when it restarts.
    pub(super) only_in_pages: DotSet,
    pub(super) has_page_restarted: bool,
    /// The dots that were made twice.
    pub(super) reused: DotSet,
    /// Whether a replica has reported one of their writers since.
    pub(super) is_clash_reported: bool,
    /// A replica was put back unnoticed, and all others have the next dot that it will make. With the number of edits until then.
    owed: Option<(usize, Dot, EventId)>,
    /// A stranger played a connection again under somebody's name. What is believed of that one may be wrong: who is
    /// behind a link is for drivers to prove.
    pub(super) deceived: bool,
    /// All links are streams between servers, and so far no replica has fallen dormant, was retired or had its disk replaced.
    pub(super) is_one_group: bool,
    /// What clients were shown.
    sessions: sessions::Truth,
    pub(super) commits: commits::Commits<S>,
    /// The time of the run.
    pub(super) now: u64,
    /// How many reads were compared with the specification.
    pub(super) reads: u64,
    /// How many pairs of edits knew nothing of each other.
    pub(super) concurrent_pairs: u64,
}

/// The identity with this number. They are ordered as their numbers are, which the specifications go by; their last
/// bytes, which sketches go by, look random. None begins with as many zeros as the id of a seed or a migration.
pub(super) fn identity(number: usize) -> ReplicaId {
    let mut chance = super::Chance::new(number as u64);
    ReplicaId::from_u128(((number as u128 + 1) << 108) | u128::from(chance.draw()))
}

/// The number of an identity, or of the one that a replica has made this one of.
fn number_of(id: ReplicaId) -> usize {
    (u128::from_be_bytes(id.to_bytes()) >> 108) as usize - 1
}

impl<S: Enrolled> Oracle<S> {
    /// Creates the oracle for this many nodes, before any edit. `strict` says that nothing may be shown before it is
    /// durable, and `blind` lists the checks to skip.
    pub(super) fn new(nodes: usize, mode: Mode, strict: bool, blind: Vec<Check>) -> Self {
        Self {
            blind: Blind(blind),
            mode,
            strict,
            execution: Execution::default(),
            edits: Vec::new(),
            names: HashMap::new(),
            safe: DotSet::new(),
            records: HashMap::new(),
            truth: BTreeMap::new(),
            writers: HashMap::new(),
            nodes: (0..nodes).map(|_| Knowledge::new(DotSet::new())).collect(),
            tainted: false,
            rewound: false,
            has_clashed: false,
            withdrawn: DotSet::new(),
            twins: Vec::new(),
            only_in_pages: DotSet::new(),
            has_page_restarted: false,
            reused: DotSet::new(),
            is_clash_reported: false,
            owed: None,
            deceived: false,
            is_one_group: false,
            sessions: sessions::Truth::default(),
            commits: commits::Commits::default(),
            now: 0,
            reads: 0,
            concurrent_pairs: 0,
        }
    }

    /// An identity that nobody had before.
    pub(super) fn fresh_identity(&mut self) -> ReplicaId {
        let number = self.writers.len();
        let id = identity(number);
        self.writers.insert(id, number);
        id
    }

    /// Computes an id from the one in a store instead of drawing a fresh one. A driver must not do that, so this serves
    /// an injected fault.
    pub(super) fn identity_from(&mut self, meta: Option<&Meta>, fresh: ReplicaId) -> ReplicaId {
        let Some(meta) = meta else { return fresh };
        let number = self.writers.get(&meta.replica).copied().unwrap_or(0) + 1_000;
        self.writers.insert(identity(number), number);
        identity(number)
    }

    /// Resets the model of a node whose replica was just opened, with the dots in `durable` on its disk. Only the notes
    /// on edits that it may still issue again outlast the restart.
    pub(super) fn opened<M: Holds<S>>(&mut self, node: usize, replica: &Replica<M>, durable: &DotSet) {
        let id = replica.id();
        self.truth.entry(id).or_default().union_with(durable);
        let stable = replica.stable().clone();
        let may_reissue = replica.may_reissue();
        let provisional = std::mem::replace(&mut self.nodes[node].provisional, reissue::Provisional::new());
        self.nodes[node] =
            Knowledge { stable, ids: vec![id], may_reissue, provisional, ..Knowledge::new(durable.clone()) };
    }

    /// It goes on under another identity, with the same memory.
    pub(super) fn renamed(&mut self, node: usize, id: ReplicaId) {
        let knowledge = &mut self.nodes[node];
        knowledge.ids.push(id);
        self.truth.entry(id).or_default().union_with(&knowledge.durable);
    }

    /// It goes on under the identity it had before its machine was started, and has retired those of the time between. If
    /// edits of that one are missing there, its disk had been put back, and the peer that it asked had not heard of them
    /// either.
    pub(super) fn resumed(&mut self, node: usize, id: ReplicaId, received: &DotSet) -> Result<(), Violation> {
        self.renamed(node, id);
        self.nodes[node].has_edited = false;
        let new = received.difference(&self.nodes[node].received);
        let retirements: DotSet = new.iter().filter(|dot| dot.replica() == id).collect();
        let next = Dot::new(id, received.last(id) + 1);
        self.rewound |= retirements.iter().chain(next).any(|dot| self.names.contains_key(&dot));
        self.edited_roster(node, &retirements)
    }

    /// Records an edit that a node has just made: binds its dots, adds it to the execution for the specification, and
    /// applies it to the node's model. An edit without dots is ignored. Fails if a dot already names another edit.
    pub(super) fn edited(
        &mut self,
        node: usize,
        op: StoreOp<S>,
        delta: Delta<S>,
        ticket: Ticket,
    ) -> Result<(), Violation> {
        let dots = delta.own().clone();
        let Some((writer, ..)) = dots.runs().next() else { return Ok(()) };
        self.bind_at(node, &delta, Named::Edit(self.edits.len()))?;

        // The edit sees all that its node knows, and is concurrent with every other earlier one.
        let writer_number = self.writers.get(&writer).copied().unwrap_or(usize::MAX);
        let knowledge = &mut self.nodes[node];
        let id = self.execution.issue(writer_number, op, knowledge.known.clone());
        let unseen = self.execution.len() - 1 - knowledge.known.len();
        self.concurrent_pairs += unseen as u64;

        knowledge.known.insert(id);
        knowledge.received.union_with(&dots);
        knowledge.model.merge(&delta);
        knowledge.waiting.push(id);
        knowledge.grew = true;
        let members = self.members_around(node);
        self.edits.push(Edit { dots, delta, node, ticket, acknowledged: false, excused: false, members });
        Ok(())
    }

    /// Notes dots that an edit of the roster took.
    pub(super) fn edited_roster(&mut self, node: usize, dots: &DotSet) -> Result<(), Violation> {
        let delta = Delta::retiring(dots.clone(), DotSet::new());
        self.bind_at(node, &delta, Named::Roster)?;
        let knowledge = &mut self.nodes[node];
        knowledge.received.union_with(dots);
        knowledge.model.merge(delta);
        Ok(())
    }

    /// Records that these dots name this edit. Fails if one already names another, unless a disk was put back
    /// unnoticed: then the run becomes tainted.
    fn bind(&mut self, dots: &DotSet, name: Named) -> Result<(), Violation> {
        for dot in dots.iter() {
            let before = self.names.insert(dot, name);
            if self.rewound && before.is_some() {
                self.tainted = true;
                self.reused.insert(dot);
                if let (Some(Named::Edit(earlier)), Named::Edit(later)) = (before, name) {
                    self.twins.push((earlier, later));
                }
            }
            self.blind.holds(Check::OneDotOneEdit, before.is_none() || self.has_reused_dots(), || {
                format!("{dot} named {before:?} and is now given to {name:?}")
            })?;
        }
        Ok(())
    }

    /// Notes a record that a batch brings to the log of the one who wrote it.
    pub(super) fn logged(&mut self, own: Own) {
        let dots = own.to_dot_set();
        // An input may close a record and then issue its edits again.
        if !self.is_clashing(&dots) && self.withdrawn.is_disjoint(&dots) {
            self.records.extend(dots.iter().map(|dot| (dot, own)));
        }
    }

    /// All this is on the disk of a replica now.
    pub(super) fn durable(&mut self, node: usize, durable: &DotSet) {
        let knowledge = &mut self.nodes[node];
        let new = durable.difference(&knowledge.durable);
        knowledge.durable.union_with(&new);
        knowledge.reissued.take_if(|dot| new.contains(*dot));
        for id in &knowledge.ids {
            self.truth.entry(*id).or_default().union_with(&new);
        }
        let id = knowledge.ids.last().copied();
        self.note_arrival(id, &new);
        self.safe.union_with(&new);
    }

    /// Marks the edits of a node up to `ticket` as acknowledged, and returns their number. Fails if one is not on its
    /// disk.
    pub(super) fn acknowledged(&mut self, node: usize, ticket: Ticket) -> Result<u64, Violation> {
        let is_renamed = self.has_reused_dots() && self.nodes[node].ids.len() > 1;
        let knowledge = &mut self.nodes[node];
        let mut count = 0;
        let edits = &mut self.edits;
        let mut lied = None;
        knowledge.waiting.retain(|id| {
            let edit = &mut edits[*id];
            if edit.ticket > ticket {
                return true;
            }
            // An edit that was issued again may be on disk under the dots that it had before. So this is not checked
            // until the new dots are flushed, nor for a node that has changed its id after dots were reused.
            if !edit.dots.is_subset(&knowledge.durable) && knowledge.reissued.is_none() && !is_renamed {
                lied = Some(*id);
            }
            edit.acknowledged = true;
            count += 1;
            false
        });

        self.blind.holds(Check::Shown, lied.is_none(), || {
            let lied = lied.map(|id| &self.edits[id].dots);
            format!("replica {node} acknowledges {ticket:?}, and {lied:?} of it is not on disk")
        })?;
        Ok(count)
    }

    /// Notes that a replica has stopped with the dots in `durable` on its disk, and returns how many of its
    /// unacknowledged edits are lost.
    ///
    /// If nobody can have seen those, their dots are freed, as the replica may use them again. That is so in a strict
    /// run, and if the caller knows that nothing of this life was shown (`unshown`).
    pub(super) fn stopped(&mut self, node: usize, durable: &DotSet, unshown: bool) -> u64 {
        // `provisional` has the edits that the node may still issue again. Those of their dots that clash name other
        // edits elsewhere, so they are never freed.
        let clashing = self.nodes[node].provisional.clashing.clone();
        self.nodes[node].provisional.keep_only(durable);

        // Edits that were issued again but not flushed may come back under their old dots.
        self.tainted |= self.nodes[node].reissued.take().is_some();
        let unseen = self.strict || unshown;
        let waiting = std::mem::take(&mut self.nodes[node].waiting);
        let mut lost = 0;
        for id in waiting {
            let edit = &self.edits[id];
            if edit.dots.is_subset(durable) {
                continue;
            }
            lost += 1;
            if unseen {
                // The counters may be used again: nobody saw them.
                for dot in edit.dots.difference(&clashing).iter() {
                    self.names.remove(&dot);
                    self.records.remove(&dot);
                }
            }
        }

        // Free the dots of lost edits of the roster, too.
        if unseen {
            let knowledge = &self.nodes[node];
            let lost_dots = knowledge.received.difference(durable).difference(&clashing);
            for dot in lost_dots.iter().filter(|dot| knowledge.ids.contains(&dot.replica())) {
                if self.names.get(&dot) == Some(&Named::Roster) && !self.safe.contains(dot) {
                    self.names.remove(&dot);
                    self.records.remove(&dot);
                }
            }
        }
        lost
    }

    /// Notes that a disk was replaced by an older one. `disks` has the dots on each node's disk now. Edits that are on
    /// none of them are excused from having to survive.
    pub(super) fn disks_replaced(&mut self, disks: &[&DotSet]) {
        // Their dots no longer say which of two such edits is left on a disk.
        self.twins.clear();
        self.is_one_group = false;
        let disks: Vec<DotSet> =
            disks.iter().enumerate().map(|(node, disk)| self.without_clashes(node, disk)).collect();
        for edit in &mut self.edits {
            edit.excused |= !disks.iter().any(|disk| edit.dots.is_subset(disk));
        }
    }

    /// Notes that a replica has reported a clash, perhaps with the `writer` that it is about. The report counts only in
    /// a tainted run, and not if it names a writer other than those whose dots were reused.
    pub(super) fn reported(&mut self, writer: Option<ReplicaId>) {
        let is_apt = |writer| self.reused.is_empty() || self.reused.last(writer) > 0;
        self.is_clash_reported |= self.tainted && writer.is_none_or(is_apt);
    }

    /// Whichever peer this replica meets first has this dot. So it can know if it makes the dot again.
    pub(super) fn owe(&mut self, owed: Option<(usize, Dot)>) {
        self.owed = owed.map(|(node, dot)| (node, dot, self.edits.len()));
    }

    /// A repair of this replica has failed. After a few of those it shows its edits without a word from the peer.
    pub(super) fn repair_failed(&mut self, node: usize) {
        self.owed.take_if(|(debtor, ..)| *debtor == node);
    }

    /// Notes that a replica hands the edits under these dots back to its application, as they may be lost. That counts
    /// as a report if one of the dots was reused. Returns whether the replica owed this, which settles the debt.
    pub(super) fn handed_back(&mut self, node: usize, dots: &DotSet) -> bool {
        self.is_clash_reported |= !self.reused.is_disjoint(dots);
        self.owed.take_if(|(debtor, dot, _)| *debtor == node && dots.contains(*dot)).is_some()
    }

    /// Returns whether an edit of another node has removed an entry with one of these dots. A page may then mistake
    /// that for a restore of its disk, so the run excuses its false alarm.
    pub(super) fn is_removed_elsewhere(&self, node: usize, dots: &DotSet) -> bool {
        self.edits.iter().any(|edit| edit.node != node && !edit.delta.retired().is_disjoint(dots))
    }

    /// In the end: a replica that could know of a clash has handed back the edit that it had acknowledged.
    pub(super) fn check_owed(&self) -> Result<(), Violation> {
        if self.deceived {
            return Ok(());
        }

        let Some((node, dot, since)) = self.owed else { return Ok(()) };
        let is_owed = |edit: &Edit<S>| edit.node == node && edit.acknowledged && edit.dots.contains(dot);
        self.blind.holds(Check::Told, !self.edits[since..].iter().any(is_owed), || {
            format!("replica {node} has made {dot} again, which all its peers had, and has not said so")
        })
    }

    /// Checks a replica after an input: its stable dots, the dots that it has newly received, and that its state equals
    /// the effect of the received edits.
    pub(super) fn check_state<M: Holds<S>>(&mut self, node: usize, replica: &Replica<M>) -> Result<(), Violation> {
        self.check_stable(node, replica)?;
        if self.tainted {
            self.nodes[node].received.clone_from(replica.received());
            return Ok(());
        }

        let knowledge = &mut self.nodes[node];
        let received = replica.received();
        if *received != knowledge.received {
            let new = received.difference(&knowledge.received);
            self.blind.holds(Check::Whole, knowledge.received.is_subset(received), || {
                format!("replica {node} has forgotten {:?}", knowledge.received.difference(received))
            })?;
            self.apply_received(node, &new, received)?;
        }

        let knowledge = &self.nodes[node];
        let state = replica.data::<S>();
        self.blind.holds(Check::Effect, knowledge.model == *state, || {
            format!(
                "replica {node} has received {received:?}; their effect is\n  {:?}\nand its state is\n  {state:?}",
                knowledge.model
            )
        })
    }

    /// Applies the edits of a node's `new` dots to its model. Checks that each dot names an edit, that records arrive
    /// whole, and in causal mode that their causes are there.
    fn apply_received(&mut self, node: usize, new: &DotSet, received: &DotSet) -> Result<(), Violation> {
        let mut events = BTreeSet::new();
        let mut roster = DotSet::new();
        for dot in new.iter() {
            // A dot that clashes names this node's own edit here, and another edit everywhere else.
            let own_name = self.nodes[node].provisional.own_name(dot);
            let Some(name) = own_name.or_else(|| self.names.get(&dot).copied()) else {
                let nameless = || format!("replica {node} has received {dot}, which names no edit");
                self.blind.holds(Check::Shown, false, nameless)?;
                continue;
            };

            self.blind.holds(Check::Shown, !self.strict || self.safe.contains(dot), || {
                format!("replica {node} has received {dot}, which is not durable where it was made")
            })?;
            if own_name.is_none()
                && let Some(record) = self.records.get(&dot)
            {
                self.blind.holds(Check::Whole, record.is_within(received), || {
                    format!("replica {node} has received {dot}, but not all of its record {record:?}")
                })?;
            }

            match name {
                Named::Edit(id) => {
                    events.insert(id);
                }
                Named::Roster => {
                    roster.insert(dot);
                }
            }
        }

        let knowledge = &mut self.nodes[node];
        knowledge.received.union_with(new);

        // Edits of the roster have no data, so the model only sees their dots.
        knowledge.model.merge(Delta::retiring(roster, DotSet::new()));
        for id in &events {
            let edit = &self.edits[*id];
            self.blind.holds(Check::Whole, edit.dots.is_subset(received), || {
                format!("replica {node} has half of {:?}", edit.dots)
            })?;
            knowledge.known.insert(*id);
            knowledge.model.merge(&edit.delta);
        }

        knowledge.grew = true;
        if self.mode == Mode::Causal {
            for id in &events {
                let event = self.execution.event(*id);
                self.blind.holds(Check::Causes, event.visible.is_subset(&knowledge.known), || {
                    let missing = event.visible.iter().find(|cause| !knowledge.known.contains(*cause));
                    let missing = missing.map(|cause| &self.edits[cause].dots);
                    format!("replica {node} has received {:?} without its cause {missing:?}", self.edits[*id].dots)
                })?;
            }
        }
        Ok(())
    }

    /// Makes the checks that run after each step instead of each input: what a replica believes others to have, that it
    /// has received edits in the order that its mode demands, and that it reads what the specification says.
    pub(super) fn check_reads_and_beliefs<M: Holds<S>>(
        &mut self,
        node: usize,
        replica: &Replica<M>,
    ) -> Result<(), Violation> {
        self.check_beliefs(node, replica)?;
        if self.tainted {
            return Ok(());
        }

        let received = replica.received();
        let seen = replica.data::<S>().seen();
        self.blind.holds(Check::Whole, received.is_subset(seen), || {
            format!("replica {node} has received what it has not seen")
        })?;

        // Each writer's dots must be one run from 1 on.
        if self.mode != Mode::Immediate {
            let mut runs = received.runs();
            let mut last = None;
            let gap = runs.find(|(writer, first, _)| *first != 1 || last.replace(*writer) == Some(*writer));
            self.blind.holds(Check::Causes, gap.is_none(), || format!("replica {node} has a gap before {gap:?}"))?;
        }

        if self.mode == Mode::Causal {
            self.blind.holds(Check::Whole, received == seen, || {
                format!("replica {node} has seen {:?} ahead of what it received", seen.difference(received))
            })?;
            let frontier = replica.frontier();
            self.blind.holds(Check::Causes, frontier.is_subset(received), || {
                format!("the frontier {frontier:?} of replica {node} is beyond what it received")
            })?;
        }

        let knowledge = &mut self.nodes[node];
        // Compare the read only if edits have arrived. The specification applies only if all their causes are known.
        if !std::mem::take(&mut knowledge.grew) || !self.execution.is_grounded(&knowledge.known) {
            return Ok(());
        }

        self.reads += 1;
        let expected = S::Spec::value(&self.execution.view(&knowledge.known));
        let read = replica.data::<S>().read();
        self.blind.holds(Check::Reads, expected == read, || {
            format!("replica {node} has received {received:?}\n  reads {read:?}\n  must read {expected:?}")
        })
    }

    /// Checks that each replica which this one counts as active has on disk both what this one believes it to have, and
    /// all that this one counts as stable.
    fn check_beliefs<M: Holds<S>>(&self, node: usize, replica: &Replica<M>) -> Result<(), Violation> {
        replica.active().try_for_each(|(other, known)| {
            self.check_belief(node, other, known, "believes")?;
            self.check_belief(node, other, replica.stable(), "counts it, and with that as stable")
        })
    }

    /// Checks a change in the dots that a replica counts as stable: they never shrink, and new ones are on its own disk
    /// and on those of its active peers and its group.
    fn check_stable<M: Holds<S>>(&mut self, node: usize, replica: &Replica<M>) -> Result<(), Violation> {
        let active: Vec<ReplicaId> = replica.active().map(|(other, _)| other).collect();
        let active_before = std::mem::replace(&mut self.nodes[node].active, active);

        // Once an id is retired, the replica no longer waits for that member, nor for those behind it.
        self.is_one_group &= replica.retired().next().is_none();
        if self.nodes[node].stable == *replica.stable() {
            return Ok(());
        }

        // A replica that has just caught up may lack what became stable before it counted. So only those are checked
        // that were active at the last check, too.
        let new = replica.stable().difference(&self.nodes[node].stable);
        for (other, _) in replica.active().filter(|(other, _)| active_before.contains(other)) {
            self.check_belief(node, other, &new, "counts as stable")?;
        }

        self.check_members(node, &new)?;
        let shrunk = self.nodes[node].stable.difference(replica.stable());
        self.blind.holds(Check::Belief, shrunk.is_empty(), || {
            format!("replica {node} no longer counts as stable {shrunk:?}")
        })?;
        self.nodes[node].stable.union_with(&new);
        self.blind.holds(Check::Belief, replica.stable().is_subset(&self.nodes[node].durable), || {
            format!("replica {node} counts as stable what is not durable at itself")
        })
    }

    /// Checks that the dots which `node` takes `other` to have are on that one's disk. `how` is the verb for the
    /// message.
    pub(super) fn check_belief(&self, node: usize, other: ReplicaId, has: &DotSet, how: &str) -> Result<(), Violation> {
        if self.deceived {
            return Ok(());
        }
        let nothing = DotSet::new();
        let truth = self.truth.get(&other).unwrap_or(&nothing);
        self.blind.holds(Check::Belief, has.is_subset(truth), || {
            format!("replica {node} {how} {:?} of {other}, where it is not durable", has.difference(truth))
        })
    }

    /// Whether a dot has named two edits at some time, or received dots are in doubt for another reason.
    pub(super) fn has_clashed(&self) -> bool {
        self.tainted || self.has_clashed
    }

    /// Returns whether two acknowledged edits that were both on some disk share a dot, so that one is lost, and no
    /// replica has reported it. An edit that only pages had does not count once a page has restarted, as a page then
    /// forgets which opening made it.
    pub(super) fn has_unreported_loss(&self) -> bool {
        let counts = |id: &EventId| self.edits[*id].acknowledged && !self.edits[*id].excused;
        let is_forgotten =
            |id: &EventId| self.has_page_restarted && self.edits[*id].dots.is_subset(&self.only_in_pages);
        !self.is_clash_reported
            && self.twins.iter().any(|(earlier, later)| counts(earlier) && counts(later) && !is_forgotten(earlier))
    }

    /// Whether a dot may name two edits.
    pub(super) fn has_reused_dots(&self) -> bool {
        self.tainted && self.rewound
    }

    /// In the end, everywhere: each entry that counts as removed was removed by an edit.
    pub(super) fn check_removals(&self, node: usize, state: &Causal<S>) -> Result<(), Violation> {
        let mut all = Causal::<S>::new();
        for (id, edit) in self.edits.iter().enumerate() {
            // The dots of an edit that was lost in a crash may name another one now.
            if edit.dots.iter().all(|dot| self.names.get(&dot) == Some(&Named::Edit(id))) {
                all.merge(&edit.delta);
            }
        }
        let deleted = state.seen().difference(&state.live()).intersection(&all.live());
        self.blind.holds(Check::NotDeleted, deleted.is_empty() || self.has_reused_dots(), || {
            format!("replica {node} counts {deleted:?} as removed, and no edit has removed them")
        })
    }

    /// In the end, everywhere: what was acknowledged is there.
    pub(super) fn check_ledger(&self, node: usize, received: &DotSet) -> Result<u64, Violation> {
        let mut count = 0;
        for edit in self.edits.iter().filter(|edit| edit.acknowledged && !edit.excused) {
            count += 1;
            self.blind.holds(Check::Ledger, edit.dots.is_subset(received) || self.has_reused_dots(), || {
                format!("replica {node} lacks {:?}, which replica {} acknowledged", edit.dots, edit.node)
            })?;
        }
        Ok(count)
    }
}
