//! Runs all histories of a few replicas and two keys, up to a number of steps.
//!
//! Random histories are long but leave gaps. This search leaves no gap among the short ones. If two orders of steps
//! lead to the same edits, each knowing the same others, only one of them is followed.

// A *letter* is one operation of the type's alphabet. The *trail* of a history is all states that its replicas have
// been in.

use super::erased::{Opaque, State};
use super::execution::EventSet;
use super::lattice::{check_pair, check_triple};
use super::law::Broken;
use super::op::Operation;
use super::subject::{OpOf, Subject};
use super::world::World;
use std::collections::{HashMap, HashSet};
use std::fmt;
use std::prelude::rust_2024::*;
use std::rc::Rc;

/// What an exhaustive search covered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Covered {
    /// The number of different executions, with what each replica knew.
    pub configurations: usize,
    /// The number of different states.
    pub states: usize,
    /// The number of pairs of states that were checked.
    pub pairs: usize,
    /// The number of triples of states that were checked.
    pub triples: usize,
}

impl fmt::Display for Covered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { configurations, states, pairs, triples } = self;
        write!(f, "{configurations} configurations, {states} states, {pairs} pairs, {triples} triples")
    }
}

/// The most triples that are checked.
const TRIPLES_MAX: usize = 20_000;

/// The bits of a mask of events: so many for each replica's own.
const EVENTS_PER_REPLICA: u32 = 16;
/// As many as a mask of 64 bits has room for.
const REPLICAS_MAX: usize = 4;

/// A point of the search: the world, what was asked in it, and every state that somebody has been in on the way here.
struct Point {
    world: World,
    /// The letters of the edits, oldest first.
    edits: Vec<u8>,
    /// By number, as two states of different histories may not be mixed: they may give one name to two edits.
    trail: Vec<Numbered>,
}

impl Point {
    fn branch(&self) -> Self {
        Self { world: self.world.branch(), edits: self.edits.clone(), trail: self.trail.clone() }
    }
}

/// A state with its number.
type Numbered = (usize, Rc<State>);

/// The states met, each once, and the combinations of them that were checked.
struct Met {
    states: HashMap<Vec<u8>, Vec<Numbered>>,
    count: usize,
    pairs: HashSet<[usize; 2]>,
    triples: HashSet<[usize; 3]>,
}

impl Met {
    fn new() -> Self {
        Self { states: Default::default(), count: 0, pairs: HashSet::new(), triples: HashSet::new() }
    }

    /// The number of a state; a new one is asked for the laws of one.
    fn number(&mut self, state: &State) -> Result<Numbered, Broken> {
        let alike = self.states.entry(state.encode()).or_default();
        if let Some(known) = alike.iter().find(|(_, other)| **other == *state) {
            return Ok(known.clone());
        }
        state.check_parts()?;
        let new = (self.count, Rc::new(state.clone()));
        alike.push(new.clone());
        self.count += 1;
        Ok(new)
    }

    /// Adds the state of replica `at` to the trail of a point. Before that, it checks the lattice laws on each pair and
    /// triple that this state forms with those on the trail, unless they were checked already.
    fn arrive(&mut self, at: usize, point: &mut Point) -> Result<(), Broken> {
        let (newest, state) = self.number(&point.world.replicas[at].state)?;
        for (second, second_state) in &point.trail {
            if self.pairs.insert([newest, *second]) {
                check_pair(&state, second_state)?;
            }
            for (third, third_state) in &point.trail {
                if self.triples.len() < TRIPLES_MAX && self.triples.insert([newest, *second, *third]) {
                    check_triple(&state, second_state, third_state)?;
                }
            }
        }

        if point.trail.iter().all(|(number, _)| *number != newest) {
            point.trail.push((newest, state));
        }
        Ok(())
    }
}

/// Runs every history of `depth` steps with the given number of replicas, and checks the laws at each step.
///
/// The steps are the operations in the type's [`alphabet`](super::op::Operation::alphabet), deliveries of single deltas
/// in any order, and merges of whole states. The laws of two and three states are checked on the states of one history.
///
/// # Errors
/// The first law that does not hold.
///
/// # Panics
/// With more than four replicas or more than sixteen steps.
pub(super) fn explore<T: Subject>(replicas: usize, depth: usize) -> Result<Covered, Broken> {
    let letters: Vec<Opaque> = OpOf::<T>::alphabet().into_iter().map(Opaque::new).collect();
    explore_from(State::bottom::<T>(), &letters, replicas, depth)
}

/// Does the work of `explore` without its type parameter. It searches breadth first from the empty state `bottom`. In
/// each round, every point of the frontier is continued by every possible step.
fn explore_from(bottom: State, letters: &[Opaque], replicas: usize, depth: usize) -> Result<Covered, Broken> {
    assert!((1..=REPLICAS_MAX).contains(&replicas), "one to four replicas, not {replicas}");
    assert!(depth <= EVENTS_PER_REPLICA as usize, "at most sixteen steps, not {depth}");
    let mut visited = HashSet::new();
    let mut met = Met::new();
    let mut first = Point { world: World::new(bottom, replicas), edits: Vec::new(), trail: Vec::new() };
    met.arrive(0, &mut first)?;

    let mut frontier = std::vec![first];
    for step in 1..=depth {
        let mut next = Vec::new();
        // Check the state that a step has led to, and continue from there unless another order of steps got there
        // first.
        let mut follow = |mut after: Point, at: usize| -> Result<(), Broken> {
            met.arrive(at, &mut after)?;
            if visited.insert(name(&after.world, &after.edits)) && step < depth {
                next.push(after);
            }
            Ok(())
        };

        for point in &frontier {
            // Make each edit at each replica. A refused edit adds no event, and is not followed.
            for (letter, op) in letters.iter().enumerate() {
                for at in 0..replicas {
                    let mut after = point.branch();
                    after.world.edit(at, op)?;
                    if after.world.execution.len() > point.world.execution.len() {
                        after.edits.push(letter as u8);
                        follow(after, at)?;
                    }
                }
            }
            // Deliver each delta that a replica lacks, and merge each state that knows something new.
            for to in 0..replicas {
                let all = &point.world.replicas;
                let missing = |event: &usize| !all[to].known.contains(*event);
                for event in point.world.sent.iter().copied().filter(missing) {
                    let mut after = point.branch();
                    after.world.deliver_group(to, &[event].into_iter().collect(), false)?;
                    follow(after, to)?;
                }
                for other in all.iter().filter(|other| !other.known.is_subset(&all[to].known)) {
                    let mut after = point.branch();
                    after.world.merge_state(to, &other.state, &other.known)?;
                    follow(after, to)?;
                }
            }
        }
        frontier = next;
    }

    Ok(Covered {
        // The empty world is a configuration too.
        configurations: visited.len() + 1,
        states: met.count,
        pairs: met.pairs.len(),
        triples: met.triples.len(),
    })
}

/// Returns a key that identifies a configuration, whatever order of steps has led there: the events that each replica
/// knows, and the letter of each event with the events that it had seen. `edits` has the letter of each event.
fn name(world: &World, edits: &[u8]) -> Vec<u64> {
    // Event numbers depend on the order of steps. So each event gets a bit instead, by its writer and its position
    // among the edits of that writer.
    let mut edit_counts = [0u32; REPLICAS_MAX];
    let mut bits = Vec::new();
    for event in 0..world.execution.len() {
        let writer = world.execution.event(event).writer;
        bits.push(EVENTS_PER_REPLICA * writer as u32 + edit_counts[writer]);
        edit_counts[writer] += 1;
    }

    let mask = |events: &EventSet| events.iter().fold(0u64, |mask, event| mask | 1 << bits[event]);
    let mut rows: Vec<[u64; 3]> = (0..world.execution.len())
        .map(|event| [u64::from(bits[event]), u64::from(edits[event]), mask(&world.execution.event(event).visible)])
        .collect();
    rows.sort_unstable();
    let mut name: Vec<u64> = world.replicas.iter().map(|replica| mask(&replica.known)).collect();
    name.extend(rows.into_iter().flatten());
    name
}
