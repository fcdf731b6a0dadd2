//! Whether the answers that clients got could have come from one object that does one thing after the other.
//!
//! A [`History`] notes who asked what and when, and what the answer was. It is *linearizable* (Herlihy and Wing 1990) if
//! the calls can be put in one order in which the object gives these very answers, and in which a call that had ended
//! before another one began comes first. It is *sequentially consistent* (Lamport 1979) if only the calls of each client
//! have to keep their order.
//!
//! The order is searched for as by Wing and Gong (*Testing and Verifying Concurrent Objects*, 1993), and no state is
//! visited twice, as proposed by Lowe (*Testing for Linearizability*, 2017). The problem is NP-complete: what takes more
//! than [`STATES_MAX`] states is not decided.
//!
//! ```
//! use crdt_sync::sim::linear::{History, Object};
//!
//! #[derive(Clone, PartialEq, Eq, Hash)]
//! struct Lamp(bool);
//!
//! impl Object for Lamp {
//!     type Ask = Option<bool>;
//!     type Answer = bool;
//!
//!     /// Switches it, or only looks; says whether it is on then.
//!     fn answer(&mut self, ask: &Option<bool>) -> bool {
//!         self.0 = ask.unwrap_or(self.0);
//!         self.0
//!     }
//! }
//!
//! let mut history = History::new();
//! let on = history.begin(1, 10, Some(true));
//! history.end(on, 20, true);
//! let look = history.begin(2, 30, None);
//! history.end(look, 40, false);
//! assert!(history.linearizable(&Lamp(false)).is_err(), "it was on by then");
//! assert!(history.sequential(&Lamp(false)).is_ok(), "the other client may be told late");
//! ```

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::error::Error;
use std::fmt::{self, Debug};
use std::hash::Hash;

#[cfg(all(test, not(target_family = "wasm")))]
mod tests;

/// More states than that are not looked at.
pub const STATES_MAX: usize = 1_000_000;

/// What an object does if it is asked one thing after the other.
pub trait Object: Clone + Eq + Hash {
    /// What it can be asked.
    type Ask: Debug;
    /// What it answers.
    type Answer: PartialEq + Debug;

    /// Does what is asked, and answers.
    fn answer(&mut self, ask: &Self::Ask) -> Self::Answer;
}

/// The calls that clients made to one object.
#[derive(Debug)]
pub struct History<O: Object> {
    calls: Vec<Call<O>>,
}

#[derive(Debug)]
struct Call<O: Object> {
    client: u64,
    began: u64,
    ask: O::Ask,
    /// When it ended, and with what; none if nobody knows.
    answered: Option<(u64, O::Answer)>,
}

impl<O: Object> Default for History<O> {
    fn default() -> Self {
        Self { calls: Vec::new() }
    }
}

impl<O: Object> History<O> {
    /// Makes an empty history.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Notes that a client asks for something, at a time by a clock that all clients share. Returns the number of the
    /// call.
    ///
    /// Until [`end`](Self::end) says otherwise, its outcome is unknown: it may never take effect, or do so at any time
    /// after this one. A client that has given up on a call may go on with the next one.
    pub fn begin(&mut self, client: u64, at: u64, ask: O::Ask) -> usize {
        self.calls.push(Call { client, began: at, ask, answered: None });
        self.calls.len() - 1
    }

    /// Notes the answer to a call. If another call begins at the same time, neither counts as earlier.
    ///
    /// # Panics
    /// If there is no call of that number, or it began later than that.
    pub fn end(&mut self, call: usize, at: u64, answer: O::Answer) {
        let call = &mut self.calls[call];
        assert!(call.began <= at, "a call ends at {at} that began at {}", call.began);
        call.answered = Some((at, answer));
    }

    /// Puts the calls in an order that explains all answers and keeps to the clock. Calls whose outcome is unknown are
    /// in it if they must have happened.
    ///
    /// # Errors
    /// If there is no such order, or none was found among [`STATES_MAX`] states.
    pub fn linearizable(&self, object: &O) -> Result<Vec<usize>, Unexplained> {
        self.explain(object, |earlier, later| earlier.ended().is_some_and(|end| end < later.began))
    }

    /// Puts the calls in an order that explains all answers and keeps the order of each client.
    ///
    /// # Errors
    /// If there is no such order, or none was found among [`STATES_MAX`] states.
    pub fn sequential(&self, object: &O) -> Result<Vec<usize>, Unexplained> {
        self.explain(object, |earlier, later| earlier.client == later.client && earlier.began < later.began)
    }

    fn explain(&self, object: &O, precedes: impl Fn(&Call<O>, &Call<O>) -> bool) -> Result<Vec<usize>, Unexplained> {
        Search::new(&self.calls, precedes).run(object)
    }
}

impl<O: Object> Call<O> {
    fn ended(&self) -> Option<u64> {
        self.answered.as_ref().map(|(end, _)| *end)
    }

    fn got(&self, answer: &O::Answer) -> bool {
        self.answered.as_ref().is_some_and(|(_, got)| got == answer)
    }
}

/// Why no order of the calls explains their answers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unexplained {
    /// There is none. The text tells how far the longest attempt came, and which answers do not fit there.
    Impossible(String),
    /// More states would have to be looked at than [`STATES_MAX`].
    Undecided,
}

impl fmt::Display for Unexplained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Impossible(story) => write!(f, "no order of the calls explains their answers\n{story}"),
            Self::Undecided => write!(f, "undecided after {STATES_MAX} states"),
        }
    }
}

impl Error for Unexplained {}

struct Search<'h, O: Object> {
    calls: &'h [Call<O>],
    /// Answered calls, in rows of which each call precedes the next: only the first that is left in a row can be next.
    rows: Vec<Vec<usize>>,
    /// The calls without an answer, which may or may not have taken effect.
    unknown: Vec<usize>,
    /// For each call, how many calls of each row precede it.
    preceding: Vec<Box<[u32]>>,
}

/// How far an attempt has come. What follows depends on nothing else.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Place<O> {
    /// How many calls of each row have happened.
    done: Box<[u32]>,
    /// Which unknown calls have.
    happened: Box<[bool]>,
    object: O,
}

/// A place, the call that led there, and the places that can be next.
struct Visit<O> {
    place: Place<O>,
    call: Option<usize>,
    next: Vec<(usize, Place<O>)>,
}

impl<'h, O: Object> Search<'h, O> {
    /// Prepares a search, in which `precedes` says whether one call must come before another. It sorts the answered
    /// calls into rows in which each precedes the next. A set of finished calls is then just a count for each row,
    /// which keeps the states small.
    fn new(calls: &'h [Call<O>], precedes: impl Fn(&Call<O>, &Call<O>) -> bool) -> Self {
        let (mut answered, unknown): (Vec<usize>, Vec<usize>) =
            (0..calls.len()).partition(|call| calls[*call].answered.is_some());
        answered.sort_by_key(|call| calls[*call].began);
        let mut rows: Vec<Vec<usize>> = Vec::new();

        // Append each call to a row whose last call precedes it, or begin a new row. The row of the client's previous
        // call is tried first, as a client asks one thing at a time.
        let mut of_client = BTreeMap::<u64, usize>::new();
        for call in answered {
            let follows = |row: &usize| rows[*row].last().is_some_and(|last| precedes(&calls[*last], &calls[call]));
            let own = of_client.get(&calls[call].client).copied().filter(follows);
            let row = own.or_else(|| (0..rows.len()).find(follows)).unwrap_or(rows.len());
            if row == rows.len() {
                rows.push(Vec::new());
            }
            rows[row].push(call);
            of_client.insert(calls[call].client, row);
        }

        let count = |call: &Call<O>| {
            rows.iter().map(|row| row.partition_point(|earlier| precedes(&calls[*earlier], call)) as u32).collect()
        };
        let preceding = calls.iter().map(count).collect();
        Self { calls, rows, unknown, preceding }
    }

    /// Searches depth first for an order that explains all answered calls, and returns it. No place is visited twice.
    /// If there is no such order, the error describes the longest attempt.
    fn run(&self, object: &O) -> Result<Vec<usize>, Unexplained> {
        let done = vec![0; self.rows.len()].into();
        let start = Place { done, happened: vec![false; self.unknown.len()].into(), object: object.clone() };
        let mut seen = HashSet::from([start.clone()]);
        let mut path = vec![self.visit(start, None)];

        // The calls of the longest dead end (`.0`), and how far it came in each row (`.1`).
        let mut longest = (Vec::new(), Box::from([]));
        while let Some(depth) = path.len().checked_sub(1) {
            let visit = &mut path[depth];
            if self.rows.iter().zip(&visit.place.done).all(|(row, done)| row.len() == *done as usize) {
                return Ok(path.iter().filter_map(|visit| visit.call).collect());
            }

            let Some((call, place)) = visit.next.pop() else {
                if depth >= longest.0.len() {
                    longest = (path.iter().map(|visit| visit.call).collect(), path[depth].place.done.clone());
                }
                path.pop();
                continue;
            };

            if seen.len() == STATES_MAX {
                return Err(Unexplained::Undecided);
            }

            if seen.insert(place.clone()) {
                path.push(self.visit(place, Some(call)));
            }
        }

        let (order, done) = longest;
        Err(Unexplained::Impossible(self.story(&order.into_iter().flatten().collect::<Vec<_>>(), &done)))
    }

    /// Lists the calls that may happen next at `place`, each with the place that it leads to. `came_by` is the call
    /// that led here. The search takes them from the end, so the most promising come last, and those of unknown outcome
    /// first.
    fn visit(&self, place: Place<O>, came_by: Option<usize>) -> Visit<O> {
        let after = |call: usize| {
            let mut object = place.object.clone();
            let answer = object.answer(&self.calls[call].ask);
            (object, answer)
        };
        let mut next = Vec::new();
        for (index, call) in self.unknown.iter().enumerate() {
            if place.happened[index] || !self.may_be_next(*call, &place.done) {
                continue;
            }
            let (object, _) = after(*call);
            // A call of unknown outcome is worth trying only if it changes the object, as it has no answer to explain.
            if object != place.object {
                let mut happened = place.happened.clone();
                happened[index] = true;
                next.push((*call, Place { done: place.done.clone(), happened, object }));
            }
        }

        let unknown_count = next.len();
        for (row, call) in self.firsts(&place.done) {
            if !self.may_be_next(call, &place.done) {
                continue;
            }
            let (object, answer) = after(call);
            if self.calls[call].got(&answer) {
                let mut done = place.done.clone();
                done[row] += 1;
                next.push((call, Place { done, happened: place.happened.clone(), object }));
            }
        }

        // Try calls that change nothing first, as they can't spoil another answer, and then those that ended earliest.
        next[unknown_count..]
            .sort_by_key(|(call, reached)| (reached.object == place.object, Reverse(self.calls[*call].ended())));
        Visit { place, call: came_by, next }
    }

    /// The first call that is left in each row.
    fn firsts<'s>(&'s self, done: &'s [u32]) -> impl Iterator<Item = (usize, usize)> + 's {
        let rows = self.rows.iter().zip(done).enumerate();
        rows.filter_map(|(row, (calls, done))| Some((row, *calls.get(*done as usize)?)))
    }

    fn may_be_next(&self, call: usize, done: &[u32]) -> bool {
        self.preceding[call].iter().zip(done).all(|(preceding, done)| preceding <= done)
    }

    /// How far the longest attempt came, and what could not be next.
    fn story(&self, order: &[usize], done: &[u32]) -> String {
        let told = |call: usize| {
            let Call { client, began, ask, answered } = &self.calls[call];
            match answered {
                Some((end, answer)) => format!("  client {client}, {began} to {end}: {ask:?} → {answer:?}\n"),
                None => format!("  client {client}, from {began} on: {ask:?}, outcome unknown\n"),
            }
        };
        let shown = order.len().saturating_sub(STORY_MAX);
        let before: String = order[shown..].iter().map(|call| told(*call)).collect();
        let next = self.firsts(done).filter(|(_, call)| self.may_be_next(*call, done));
        let next: String = next.map(|(_, call)| told(call)).collect();
        format!("{} calls fit in one order, the last of them:\n{before}then none of these fits:\n{next}", order.len())
    }
}

/// So many calls are told of an attempt that failed.
const STORY_MAX: usize = 10;
