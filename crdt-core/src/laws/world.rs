//! Runs one history and checks the laws at every step.
//!
//! For each replica, the set of edits that it knows is recorded beside its state. Two laws follow from this set alone
//! and are checked whenever a state changes. The state is the join of the deltas of these edits, whatever their order
//! and whatever is missing (L9). And if the causes of all of these edits are in the set, the value is what the
//! specification says (L11).

// A specification applies only to a set of events that `is_grounded`. `bottom` is the empty state, and
// the `tally` counts the situations that a run has met, to show that it tested them. `law.rs` states the numbered laws.

use super::erased::{Author, Opaque, State};
use super::execution::events::Execution;
use super::execution::{EventId, EventSet};
use super::history::{History, Step};
use super::lattice::{check_pair, check_state, check_triple};
use super::law::{Broken, Law};
use super::op::Removal;
use super::subject::{OpOf, Subject};
use super::tally::Tally;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::format;
use std::prelude::rust_2024::*;

/// Runs `history` on subject `T` and checks every law on the way.
pub(super) fn run<T: Subject>(history: &History<OpOf<T>>) -> Result<Tally, Broken> {
    let steps = history.steps.iter().map(|step| step.map(|op| Opaque::new(op.clone()))).collect();
    run_from(State::bottom::<T>(), &History { replicas: history.replicas, causes_first: history.causes_first, steps })
}

fn run_from(bottom: State, history: &History<Opaque>) -> Result<Tally, Broken> {
    let mut world = World::new(bottom, usize::from(history.replicas.max(1)));
    for step in &history.steps {
        world.take(step, history.causes_first)?;
    }
    world.finish()?;
    Ok(world.tally)
}

pub(super) struct Replica {
    writer: usize,
    author: Author,
    pub(super) state: State,
    pub(super) known: EventSet,
}

impl Replica {
    fn new(writer: usize, state: State, known: EventSet) -> Self {
        Self { writer, author: state.author(writer), state, known }
    }
}

pub(super) struct World {
    bottom: State,
    pub(super) execution: Execution<Opaque>,
    /// By event.
    deltas: Vec<Opaque>,
    /// Events whose edit changed nothing: there is nothing of them to send, so they travel with what follows them.
    idle: EventSet,
    /// All others, oldest first.
    pub(super) sent: Vec<EventId>,
    pub(super) replicas: Vec<Replica>,
    writers: usize,
    copies: Vec<(State, EventSet)>,
    /// The join of the deltas of each set of events met so far, with its bytes.
    joins: HashMap<EventSet, (State, Vec<u8>)>,
    pub(super) tally: Tally,
}

impl World {
    pub(super) fn new(bottom: State, replicas: usize) -> Self {
        Self {
            execution: Execution::default(),
            deltas: Vec::new(),
            idle: EventSet::new(),
            sent: Vec::new(),
            replicas: (0..replicas).map(|writer| Replica::new(writer, bottom.clone(), EventSet::new())).collect(),
            writers: replicas,
            copies: Vec::new(),
            joins: HashMap::new(),
            tally: Tally { histories: 1, ..Tally::default() },
            bottom,
        }
    }

    /// The same world, to go on in another way.
    pub(super) fn branch(&self) -> Self {
        let replica = |replica: &Replica| Replica {
            writer: replica.writer,
            author: replica.state.branch(&replica.author),
            state: replica.state.clone(),
            known: replica.known.clone(),
        };
        Self {
            bottom: self.bottom.clone(),
            execution: self.execution.clone(),
            deltas: self.deltas.clone(),
            idle: self.idle.clone(),
            sent: self.sent.clone(),
            replicas: self.replicas.iter().map(replica).collect(),
            writers: self.writers,
            copies: self.copies.clone(),
            // Found again when needed.
            joins: HashMap::new(),
            tally: Tally::default(),
        }
    }

    /// Performs one step of a history, and checks the laws that apply to it. Its numbers are taken modulo how many
    /// replicas, deltas or copies there are. With `causes_first`, a delta that would arrive before its causes is not
    /// delivered.
    fn take(&mut self, step: &Step<Opaque>, causes_first: bool) -> Result<(), Broken> {
        let replica = |number: &u8| usize::from(*number) % self.replicas.len();
        match step {
            Step::Edit(at, op) => self.edit(replica(at), op),
            Step::Deliver { back, to } => {
                let to = replica(to);
                self.deliver(to, *back, 1, causes_first)
            }
            Step::DeliverGroup { back, count, to } => {
                let to = replica(to);
                self.deliver(to, *back, usize::from(*count), causes_first)
            }
            Step::Resend { to } => {
                let to = replica(to);
                // Deliver the oldest missing delta. Prefer one that fills a gap, as it is a cause of an event that the
                // replica knows. The causes of an event are those that were `visible` to it.
                let known = &self.replicas[to].known;
                let missing = || self.sent.iter().copied().filter(|&event| !known.contains(event));
                let is_cause =
                    |event: &EventId| known.iter().any(|held| self.execution.event(held).visible.contains(*event));
                let oldest = missing().find(is_cause).or_else(|| missing().next());
                oldest.map_or(Ok(()), |event| self.deliver_group(to, &[event].into_iter().collect(), causes_first))
            }
            Step::Copy(of) => {
                let Replica { state, known, .. } = &self.replicas[replica(of)];
                self.copies.push((state.clone(), known.clone()));
                Ok(())
            }
            Step::MergeCopy { back, to } => {
                let to = replica(to);
                let Some(copy) = nth_back(self.copies.len(), *back) else { return Ok(()) };
                let (state, known) = self.copies[copy].clone();
                if !self.replicas[to].known.is_subset(&known) {
                    self.tally.stale_merges += 1;
                }
                self.merge_state(to, &state, &known)
            }
            Step::Meet { from, to } => {
                let (from, to) = (replica(from), replica(to));
                let Replica { state, known, .. } = &self.replicas[from];
                let state = state.clone();
                let known = known.clone();
                self.merge_state(to, &state, &known)
            }
            // In a repair, `from` computes a delta from the dots that `to` has seen. For a difference, it also knows
            // which of them are live there.
            Step::Repair { from, to } => {
                let (from, to) = (replica(from), replica(to));
                let delta = self.replicas[from].state.since(&self.replicas[to].state);
                self.merge_answer(from, to, delta, Law::Since)
            }
            Step::Difference { from, to } => {
                let (from, to) = (replica(from), replica(to));
                let delta = self.replicas[from].state.difference(&self.replicas[to].state);
                self.merge_answer(from, to, delta, Law::L8)
            }
            Step::Reencode(at) => {
                let at = replica(at);
                self.replicas[at].state = self.replicas[at].state.reencoded()?;
                self.check(at)
            }
            Step::Restore { replica: lost, back } => {
                let lost = replica(lost);
                let Some(copy) = nth_back(self.copies.len(), *back) else { return Ok(()) };
                let (state, known) = self.copies[copy].clone();
                // A replica that is restored from an old copy must write under a new id, or it would reuse dots.
                self.replicas[lost] = Replica::new(self.writers, state, known);
                self.writers += 1;
                self.check(lost)
            }
        }
    }

    pub(super) fn edit(&mut self, at: usize, op: &Opaque) -> Result<(), Broken> {
        let Replica { writer, author, state, known } = &mut self.replicas[at];
        let before = state.clone();
        // It takes longer than all other checks of an edit together, so a part of them is asked for it.
        if self.execution.len().is_multiple_of(3) {
            before.check_failed_edit(op)?;
        }
        let grounded = self.execution.is_grounded(known);
        let delta = match state.edit(author, op) {
            Ok(delta) => delta,
            Err(refused) => {
                self.tally.refusals += 1;
                Law::L17.equal("the state before and after a refused edit", &before, state)?;
                let expected = !grounded || state.refuses(&self.execution.view(known), *writer, op);
                return Law::L11.holds(expected, || format!("{op:?} was refused without need: {refused:?}"));
            }
        };
        if grounded {
            let refuses = state.refuses(&self.execution.view(known), *writer, op);
            Law::L11.holds(!refuses, || format!("{op:?} was not refused by writer {writer} at {before:?}"))?;
        }
        let story = |what: &str, other: &State, state: &State| {
            format!(
                "{what}, after {op:?} by writer {writer}\nbefore: {before:?}\n delta: {delta:?}\n after: {state:?}\n other: {other:?}"
            )
        };
        let grown = before.join(state);
        Law::L5.holds(grown == *state, || story("x ⊔ m(x) is not m(x)", &grown, state))?;
        let mut merged = before.clone();
        let grew = merged.merge_delta(&delta);
        Law::L6.holds(merged == *state, || story("x ⊔ δ is not m(x)", &merged, state))?;
        Law::Truthful
            .holds(grew == (before != *state), || story("merging the delta answered wrongly", &merged, state))?;
        before.check_edit(&delta, state)?;
        before.check_merge(&delta, state)?;

        let changed = before != *state;
        let removal = state.removal(op);
        if removal != Removal::None && before.value() != state.value() {
            self.tally.removals += 1;
            self.tally.nested_removals += u64::from(removal == Removal::Nested);
        }
        let event = self.execution.issue(*writer, op.clone(), known.clone());
        known.insert(event);
        self.tally.edits += 1;
        if changed {
            self.sent.push(event);
        } else {
            self.tally.idle_edits += 1;
            self.idle.insert(event);
        }
        let sent = state.reencode_delta(&delta).map_err(|error| Broken {
            law: Law::L10,
            story: format!("own delta is refused: {error}\n delta: {delta:?}"),
        })?;
        self.deltas.push(sent);
        self.check_after(at, changed)
    }

    fn deliver(&mut self, to: usize, back: u8, count: usize, causes_first: bool) -> Result<(), Broken> {
        let Some(last) = nth_back(self.sent.len(), back) else { return Ok(()) };
        let first = (last + 1).saturating_sub(count);
        let group: EventSet = self.sent[first..=last].iter().copied().collect();
        self.deliver_group(to, &group, causes_first)
    }

    /// Joins the deltas of some events into one, merges that into replica `to`, and checks the laws. With
    /// `causes_first`, it delivers nothing if the replica would then lack a cause of something that it knows.
    pub(super) fn deliver_group(&mut self, to: usize, group: &EventSet, causes_first: bool) -> Result<(), Broken> {
        // The newest delta goes first, to test that the order does not matter.
        let mut members: Vec<&Opaque> = group.iter().map(|event| &self.deltas[event]).collect();
        let newest = members.pop();
        let Some(delta) = self.bottom.group(&mut newest.into_iter().chain(members)) else { return Ok(()) };
        let mut known = self.replicas[to].known.clone();
        self.tally.repeats += u64::from(group.is_subset(&known));
        self.learn(&mut known, group);

        let closed = self.execution.is_closed(&known);
        if causes_first && !closed {
            return Ok(());
        }

        let had_gap = !self.execution.is_closed(&self.replicas[to].known);
        self.tally.gaps += u64::from(!closed);
        self.tally.gaps_filled += u64::from(had_gap && closed);
        self.merge_delta(to, &delta, known)
    }

    /// Adds `news` to what a replica knows, and with it the edits before it that changed nothing.
    fn learn(&self, known: &mut EventSet, news: &EventSet) {
        known.union_with(news);
        for event in news.iter() {
            let before = &self.execution.event(event).visible;
            for idle in self.idle.iter().filter(|&idle| before.contains(idle)) {
                known.insert(idle);
            }
        }
    }

    fn merge_delta(&mut self, to: usize, delta: &Opaque, known: EventSet) -> Result<(), Broken> {
        let Replica { state, known: knew, .. } = &mut self.replicas[to];
        let before = state.clone();
        let grew = state.merge_delta(delta);
        let story =
            || format!("merging a delta answered {grew}\nbefore: {before:?}\n delta: {delta:?}\n after: {state:?}");
        Law::Truthful.holds(grew == (before != *state), story)?;
        let again = state.join_delta(delta);
        Law::L3.holds(again == *state, || {
            format!("a delta merged twice\n delta: {delta:?}\n  once: {state:?}\n twice: {again:?}")
        })?;
        before.check_merge(delta, state)?;
        *knew = known;
        self.check_after(to, grew)
    }

    pub(super) fn merge_state(&mut self, to: usize, other: &State, theirs: &EventSet) -> Result<(), Broken> {
        let had_gap = !self.execution.is_closed(&self.replicas[to].known);
        let Replica { state, known, .. } = &mut self.replicas[to];
        let before = state.clone();
        let grew = state.merge(other);
        known.union_with(theirs);
        Law::Truthful.holds(grew == (before != *state), || {
            format!("merging a state answered {grew}\nbefore: {before:?}\n other: {other:?}\n after: {state:?}")
        })?;
        self.tally.gaps_filled += u64::from(had_gap && self.execution.is_closed(known));
        self.check_after(to, grew)
    }

    /// Merges what `from` answered to `to`: then `to` knows what `from` knows.
    fn merge_answer(&mut self, from: usize, to: usize, delta: Option<Opaque>, law: Law) -> Result<(), Broken> {
        let Some(delta) = delta else { return Ok(()) };
        let whole = self.replicas[to].state.join(&self.replicas[from].state);
        let by_delta = self.replicas[to].state.join_delta(&delta);
        law.equal("the receiver after the answer and after the whole state", &by_delta, &whole)?;
        let mut known = self.replicas[to].known.clone();
        known.union_with(&self.replicas[from].known);
        self.merge_delta(to, &delta, known)
    }

    /// The join of the deltas of `known`, oldest first, with its bytes.
    fn join_of(&mut self, known: &EventSet) -> &(State, Vec<u8>) {
        match self.joins.entry(known.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let mut state = self.bottom.clone();
                // A lattice may say again what is known where an edit changed nothing; that was never sent.
                for event in known.iter().filter(|event| !self.idle.contains(*event)) {
                    state.merge_delta(&self.deltas[event]);
                }
                let bytes = state.encode();
                entry.insert((state, bytes))
            }
        }
    }

    /// Everything that must hold of a replica at any time.
    fn check(&mut self, at: usize) -> Result<(), Broken> {
        self.check_after(at, true)
    }

    /// Checks a replica after a step. Its state and bytes must equal the join of the deltas that it knows, and its
    /// value must be the specified one if those are grounded. The laws of a single state are checked only if the step
    /// has `changed` it.
    fn check_after(&mut self, at: usize, changed: bool) -> Result<(), Broken> {
        let known = self.replicas[at].known.clone();
        let (expected, expected_bytes) = self.join_of(&known).clone();
        let Replica { state, .. } = &self.replicas[at];
        Law::L9.holds(*state == expected, || {
            format!("the state of one who knows {known:?} is not the join of their deltas\n state: {state:?}\n  join: {expected:?}")
        })?;
        Law::L10.equal("bytes of equal states", &state.encode(), &expected_bytes)?;
        if changed {
            check_state(state)?;
        }

        if self.execution.is_grounded(&known) {
            self.tally.compared += 1;
            let specified = state.specified(&self.execution.view(&known));
            let shown = state.value();
            Law::L11.holds(shown == specified, || {
                format!("one who knows {known:?} sees {shown:?}, specified is {specified:?}\n state: {state:?}")
            })?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<(), Broken> {
        let events: EventSet = (0..self.execution.len()).collect();
        for one in events.iter() {
            self.tally.concurrent_pairs +=
                (one..self.execution.len()).filter(|&other| self.execution.are_concurrent(one, other)).count() as u64;
            self.tally.losses += u64::from(self.replicas.iter().any(|replica| !replica.known.contains(one)));
        }
        self.check_samples()?;
        self.check_orders(&events)?;
        self.check_quiescence()
    }

    /// Checks the laws of two and three states on the states that this history has met: on all combinations if there
    /// are up to three, and else on four samples.
    fn check_samples(&mut self) -> Result<(), Broken> {
        // In order of the events known, as the table has no order of its own.
        let mut sets: Vec<&EventSet> = self.joins.keys().collect();
        sets.sort();
        let pool: Vec<&State> = sets.iter().map(|set| &self.joins[*set].0).collect();
        let size = pool.len();
        if size <= 3 {
            for a in &pool {
                for b in &pool {
                    check_pair(a, b)?;
                    for c in &pool {
                        check_triple(a, b, c)?;
                    }
                }
            }
        } else {
            // Strides spread the samples over the history, so that old meets new.
            for round in 0..4 {
                let [a, b, c] =
                    [round * 7 + size, round * 11 + size / 2, round * 13 + size / 3].map(|index| pool[index % size]);
                check_pair(a, b)?;
                check_triple(a, b, c)?;
                // The law of the least upper bound needs a third state above the other two.
                check_triple(a, b, &a.join(b).join(c))?;
            }
        }

        // `check_parts` has the slow laws of one state, such as that it is the join of its smallest deltas. So only two
        // states get it.
        for state in pool.iter().rev().take(2) {
            state.check_parts()?;
        }
        Ok(())
    }

    /// L9: newest first, everything twice, and in groups, gives the same state; L15: a group at once, or one by one.
    fn check_orders(&mut self, events: &EventSet) -> Result<(), Broken> {
        let expected = self.join_of(events).0.clone();
        let mut backwards = self.bottom.clone();
        for event in (0..self.deltas.len()).rev() {
            backwards.merge_delta(&self.deltas[event]);
            backwards.merge_delta(&self.deltas[event / 2]);
        }
        Law::L9.equal("all deltas newest first and oldest first", &backwards, &expected)?;
        let by_parity = |parity: EventId| self.bottom.group(&mut self.deltas.iter().skip(parity).step_by(2));
        let mut grouped = self.bottom.clone();
        for group in [by_parity(1), by_parity(0)].into_iter().flatten() {
            grouped.merge_delta(&group);
        }
        Law::L15.equal("all deltas in two groups and one by one", &grouped, &expected)
    }

    /// Checks convergence (L12): merges all states into the last replica, and that one back into all. Then all must
    /// have equal bytes.
    fn check_quiescence(&mut self) -> Result<(), Broken> {
        let last = self.replicas.len() - 1;
        for from in 0..=last {
            let Replica { state, known, .. } = &self.replicas[from];
            let state = state.clone();
            let known = known.clone();
            self.replicas[last].state.merge(&state);
            self.replicas[last].known.union_with(&known);
        }

        let everything = self.replicas[last].state.clone();
        let all_known = self.replicas[last].known.clone();
        let bytes = everything.encode();
        for replica in &mut self.replicas {
            replica.state.merge(&everything);
            replica.known = all_known.clone();
            Law::L12.equal("bytes after everybody heard everything", &replica.state.encode(), &bytes)?;
        }
        self.check(0)
    }
}

/// The index of what was made `back` before the newest of `count`, counted round.
fn nth_back(count: usize, back: u8) -> Option<usize> {
    let last = count.checked_sub(1)?;
    Some(last - usize::from(back) % count)
}
