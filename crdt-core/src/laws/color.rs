//! Which operations have to run in one order: red ones. All others are blue, and may run anywhere at any time.
//!
//! Replicas that edit at the same time end up alike, but not always with a state that the application allows: two
//! withdrawals, each covered where it was made, can overdraw an account together. An [`Audit`] names the operations of a
//! type and what must always hold. Its search runs all small histories of two replicas. If an edit that arrives breaks
//! what must hold, it needs an order, and is red from then on: it is made only where all red edits before it are known.
//! What is left when no small history breaks anything is the answer.
//!
//! ```
//! use crdt_core::laws::Refused;
//! use crdt_core::laws::color::{Audit, Color};
//! use crdt_core::types::counter::BoundedCounter;
//! use crdt_core::{Edit, PnCounter};
//!
//! let account = Audit::new(|account: &PnCounter| account.value() >= 0)
//!     .operation("deposit", |account| Ok(account.increment(2)?))
//!     .operation("withdraw", |account: &mut Edit<'_, PnCounter>| {
//!         if account.view().is_none_or(|account| account.value() < 2) {
//!             return Err(Refused("not covered".into()));
//!         }
//!         Ok(account.decrement(2)?)
//!     })
//!     .search();
//! assert_eq!(account.color("deposit"), Some(Color::Blue));
//! assert_eq!(account.color("withdraw"), Some(Color::Red));
//! println!("{account}");                                             // with the smallest history that overdraws it
//!
//! // Rights make the same operation blue: each replica spends only what it holds.
//! let account = Audit::new(|account: &BoundedCounter| account.value() >= 0)
//!     .operation("deposit", |account| Ok(account.mint(2)?))
//!     .operation("withdraw", |account| Ok(account.spend(2)?))
//!     .search();
//! assert_eq!(account.color("withdraw"), Some(Color::Blue));
//! ```
//!
//! **Source.** The colours are those of Li et al., *Making Geo-Replicated Systems Fast as Possible, Consistent when
//! Necessary* (OSDI 2012). That what must hold survives merging is the *invariant confluence* of Bailis et al.,
//! *Coordination Avoidance in Database Systems* (VLDB 2015). They prove it by hand or by logic; this searches for a
//! counterexample. Small histories find most mistakes, and prove nothing about large ones.

use super::execution::EventSet;
use super::store::{author_of, replica_id};
use super::subject::Refused;
use crate::state::store::DotStore;
use crate::{Causal, Delta, Merge};
use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::format;
use std::prelude::rust_2024::*;
use std::rc::Rc;

/// How many edits the histories have, at most.
const EDITS_MAX: usize = 4;

const REPLICAS: usize = 2;

/// Whether an operation needs one order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Color {
    /// It may run at any replica at any time.
    Blue,
    /// It needs one order with the other red ones.
    Red,
    /// No order helps: it breaks what must hold where everything before it is known. It has to look before it writes.
    Broken,
}

type Run<S> = Box<dyn Fn(&mut <S as DotStore>::Cursor<'_>) -> Result<(), Refused>>;

/// The operations of an application on one type, and what must always hold.
pub struct Audit<S: DotStore> {
    holds: Box<dyn Fn(&S) -> bool>,
    operations: Vec<(&'static str, Run<S>)>,
}

impl<S: DotStore> fmt::Debug for Audit<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.operations.iter().map(|(name, _)| name)).finish()
    }
}

impl<S: DotStore> Audit<S> {
    /// Takes what must hold at every replica at every time. It must hold in an empty state.
    pub fn new(holds: impl Fn(&S) -> bool + 'static) -> Self {
        Self { holds: Box::new(holds), operations: Vec::new() }
    }

    /// Adds an operation. It may look at the replica's state first, and refuse: then nothing was done.
    #[must_use]
    pub fn operation(
        mut self,
        name: &'static str,
        run: impl Fn(&mut S::Cursor<'_>) -> Result<(), Refused> + 'static,
    ) -> Self {
        self.operations.push((name, Box::new(run)));
        self
    }

    /// Runs all histories of two replicas with up to four edits, the shortest first.
    ///
    /// # Panics
    /// If an empty state does not hold what must hold.
    #[must_use]
    pub fn search(&self) -> Colors {
        assert!((self.holds)(&S::default()), "an empty state breaks what must hold");
        let mut colors: Vec<Found> =
            self.operations.iter().map(|(name, _)| Found { name, color: Color::Blue, story: None }).collect();
        while let Some((operation, color, story)) = self.first_break(&colors) {
            colors[operation].color = color;
            colors[operation].story = Some(story);
        }
        Colors(colors)
    }

    /// Searches breadth first for the shortest history that breaks the invariant, given the colours found so far.
    /// Returns the index of the operation to blame, its new colour, and the history as text. Returns `None` if no
    /// history breaks it.
    fn first_break(&self, colors: &[Found]) -> Option<(usize, Color, String)> {
        let replica = |number| Replica { state: Causal::new(), writer: 0, knows: EventSet::new(), number };
        let start = World { replicas: (0..REPLICAS).map(replica).collect(), edits: Vec::new(), story: Vec::new() };
        let mut met = BTreeSet::from([start.digest()]);
        let mut worlds = VecDeque::from([start]);
        while let Some(world) = worlds.pop_front() {
            for (at, step) in self.steps(&world, colors) {
                let mut next = world.clone();
                // Decide whom to blame if this step breaks the invariant. No order can help a local edit. If an
                // arriving edit breaks it, a blue operation that took part turns red.
                let blame = match step {
                    Step::Edit(operation) => {
                        if !next.edit(at, operation, &self.operations[operation]) {
                            continue;
                        }
                        (operation, Color::Broken)
                    }
                    Step::Hear(edit) => {
                        next.hear(at, edit, self.operations[world.edits[edit].operation].0);
                        let unordered = world.to_blame(at, edit, colors);
                        unordered
                            .map_or((world.edits[edit].operation, Color::Broken), |operation| (operation, Color::Red))
                    }
                };

                if !(self.holds)(&next.replicas[at].state) {
                    return Some((blame.0, blame.1, next.story.concat()));
                }

                if met.insert(next.digest()) {
                    worlds.push_back(next);
                }
            }
        }
        None
    }

    /// Lists the steps that can happen next, each with the index of its replica. A replica may run a blue operation at
    /// any time, a red one only if it knows all red edits, and a broken one never. Delivery is causal: it may hear of
    /// an edit once it knows all edits that the writer of that one knew.
    fn steps(&self, world: &World<S>, colors: &[Found]) -> Vec<(usize, Step)> {
        let mut steps = Vec::new();
        for (at, replica) in world.replicas.iter().enumerate() {
            let knows_all_red = world
                .edits
                .iter()
                .enumerate()
                .all(|(edit, made)| colors[made.operation].color != Color::Red || replica.knows.contains(edit));
            for (operation, found) in colors.iter().enumerate() {
                let may = match found.color {
                    Color::Blue => true,
                    Color::Red => knows_all_red,
                    Color::Broken => false,
                };
                if may && world.edits.len() < EDITS_MAX {
                    steps.push((at, Step::Edit(operation)));
                }
            }

            let news = world.edits.iter().enumerate();
            let news =
                news.filter(|(edit, made)| !replica.knows.contains(*edit) && made.knew.is_subset(&replica.knows));
            steps.extend(news.map(|(edit, _)| (at, Step::Hear(edit))));
        }
        steps
    }
}

enum Step {
    Edit(usize),
    /// An edit arrives, after all that its replica knew when it made it.
    Hear(usize),
}

struct Made<S: DotStore> {
    operation: usize,
    knew: EventSet,
    delta: Delta<S>,
}

struct Replica<S: DotStore> {
    number: usize,
    state: Causal<S>,
    writer: u64,
    knows: EventSet,
}

struct World<S: DotStore> {
    replicas: Vec<Replica<S>>,
    edits: Vec<Rc<Made<S>>>,
    story: Vec<String>,
}

impl<S: DotStore> Clone for World<S> {
    fn clone(&self) -> Self {
        let copy = |replica: &Replica<S>| Replica {
            number: replica.number,
            state: replica.state.clone(),
            writer: replica.writer,
            knows: replica.knows.clone(),
        };
        let replicas = self.replicas.iter().map(copy).collect();
        Self { replicas, edits: self.edits.clone(), story: self.story.clone() }
    }
}

impl<S: DotStore> World<S> {
    /// Two worlds with equal ones go on alike.
    fn digest(&self) -> (Vec<EventSet>, Vec<(usize, Vec<u8>)>) {
        let knows = self.replicas.iter().map(|replica| replica.knows.clone()).collect();
        (knows, self.edits.iter().map(|made| (made.operation, made.delta.encode())).collect())
    }

    /// False if the operation refused, or had nothing to do.
    fn edit(&mut self, at: usize, operation: usize, (name, run): &(&'static str, Run<S>)) -> bool {
        let replica = &mut self.replicas[at];
        let mut writer = author_of::<S>(replica_id(replica.number), replica.writer);
        let Ok((delta, ())) = replica.state.try_edit(&mut writer, |cursor| run(cursor)) else { return false };
        if delta.is_empty() {
            return false;
        }
        replica.writer = writer.last();
        let knew = replica.knows.clone();
        replica.knows.insert(self.edits.len());
        self.edits.push(Rc::new(Made { operation, knew, delta }));
        self.story.push(format!("    replica {}: {name} (edit {})\n", at + 1, self.edits.len()));
        true
    }

    fn hear(&mut self, at: usize, edit: usize, name: &str) {
        let made = self.edits[edit].clone();
        let replica = &mut self.replicas[at];
        replica.state.merge(&made.delta);
        replica.knows.insert(edit);
        self.story.push(format!("    replica {} hears of edit {}: {name}\n", at + 1, edit + 1));
    }

    /// The operation that broke something when this edit arrived. If it runs in one order already, one that does not: the
    /// last edit here that it did not know of.
    fn to_blame(&self, at: usize, edit: usize, colors: &[Found]) -> Option<usize> {
        let arrived = &self.edits[edit];
        let unordered = |operation: &usize| colors[*operation].color == Color::Blue;
        let here = self.replicas[at].knows.iter().filter(|other| !arrived.knew.contains(*other));
        let here: Vec<usize> = here.map(|other| self.edits[other].operation).collect();
        let candidates = [arrived.operation].into_iter().chain(here.into_iter().rev());
        candidates.into_iter().find(unordered)
    }
}

/// What was found of one operation.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Found {
    name: &'static str,
    color: Color,
    story: Option<String>,
}

/// The colour of each operation, and why. It prints the smallest history that breaks what must hold for each that is not
/// blue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Colors(Vec<Found>);

impl Colors {
    /// Returns the colour of an operation.
    #[must_use]
    pub fn color(&self, operation: &str) -> Option<Color> {
        self.0.iter().find(|found| found.name == operation).map(|found| found.color)
    }

    /// Returns the smallest history in which an operation broke what must hold; `None` if it is blue.
    #[must_use]
    pub fn story(&self, operation: &str) -> Option<&str> {
        self.0.iter().find(|found| found.name == operation)?.story.as_deref()
    }
}

impl fmt::Display for Colors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Found { name, color, story } in &self.0 {
            match color {
                Color::Blue => writeln!(f, "{name}: blue, may run anywhere")?,
                Color::Red => writeln!(f, "{name}: red, needs one order; without it:")?,
                Color::Broken => writeln!(f, "{name}: breaks what must hold in any order:")?,
            }
            f.write_str(story.as_deref().unwrap_or_default())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::counter::BoundedCounter;
    use crate::{Edit, MvRegister, OrSet, PnCounter};

    fn account() -> Colors {
        let audit = Audit::new(|account: &PnCounter| account.value() >= 0);
        let audit = audit.operation("deposit", |account| Ok(account.increment(2)?));
        let withdraw = |account: &mut Edit<'_, PnCounter>| {
            if account.view().is_none_or(|account| account.value() < 2) {
                return Err(Refused("not covered".into()));
            }
            Ok(account.decrement(2)?)
        };
        audit.operation("withdraw", withdraw).search()
    }

    #[test]
    fn a_withdrawal_needs_one_order_and_a_deposit_does_not() {
        let colors = account();
        std::eprintln!("{colors}");
        assert_eq!([colors.color("deposit"), colors.color("withdraw")], [Some(Color::Blue), Some(Color::Red)]);
        assert_eq!((colors.story("deposit"), colors.color("close")), (None, None));
        // Nothing shorter overdraws it than a deposit that both know, a withdrawal at each, and word of one of them.
        let story = colors.story("withdraw").unwrap();
        assert!(story.lines().count() == 5 && story.matches(": withdraw (").count() == 2, "{colors}");
        assert!(colors.to_string().contains("deposit: blue"), "{colors}");
    }

    #[test]
    fn rights_make_a_withdrawal_blue() {
        let audit = Audit::new(|account: &BoundedCounter| account.value() >= 0);
        let audit = audit.operation("deposit", |account| Ok(account.mint(2)?));
        let audit = audit.operation("share", |account| Ok(account.grant(replica_id(1), 1)?));
        let colors = audit.operation("withdraw", |account| Ok(account.spend(1)?)).search();
        for operation in ["deposit", "share", "withdraw"] {
            assert_eq!(colors.color(operation), Some(Color::Blue), "{colors}");
        }
    }

    #[test]
    fn a_name_has_one_owner_only_where_claims_are_ordered() {
        let claim = |name: &mut Edit<'_, MvRegister<u8>>, owner: u8| {
            if name.view().is_some_and(|name| !name.values().is_empty()) {
                return Err(Refused("taken".into()));
            }
            name.write(owner);
            Ok(())
        };
        let audit = Audit::new(|name: &MvRegister<u8>| name.values().len() <= 1);
        let audit = audit.operation("ada", move |name| claim(name, 1)).operation("bob", move |name| claim(name, 2));
        let colors = audit.search();
        assert_eq!([colors.color("ada"), colors.color("bob")], [Some(Color::Red); 2], "{colors}");
    }

    #[test]
    fn no_order_helps_an_operation_that_does_not_look() {
        let audit = Audit::new(|seats: &OrSet<u8>| seats.len() <= 1);
        let book = |seat: u8| {
            move |seats: &mut Edit<'_, OrSet<u8>>| {
                seats.insert(seat);
                Ok(())
            }
        };
        let colors = audit.operation("first", book(1)).operation("second", book(2)).search();
        let found = [colors.color("first"), colors.color("second")];
        assert!(found.contains(&Some(Color::Broken)), "{colors}");
    }
}
