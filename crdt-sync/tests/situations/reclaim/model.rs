//! Every order of sales, reclaims and deliveries among three voters with one seat. The counters are the real ones.

use crdt_core::types::counter::BoundedCounter;
use crdt_core::{Causal, Merge, ReplicaId, Writer};
use stateright::{Checker as _, Model, Property};

use super::id;

const VOTERS: usize = 3;
const RECLAIMS_MAX: u64 = 2;
/// The id under which commits are made.
const GROUP: ReplicaId = ReplicaId::from_u128(99);

type Seats = Causal<BoundedCounter>;

/// A step of the rules that is left out.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Flaw {
    /// A sale is final once a majority has it.
    NoRead,
    /// The read does not wait until a majority has the sale.
    NoAcknowledgement,
    /// The read asks nobody.
    LocalRead,
    /// A reclaim need not have seen the one before.
    UnorderedReclaim,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Sale {
    None,
    Spent,
    Acknowledged,
    Confirmed,
    Refused,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct World {
    /// The canonical bytes of each voter's counter.
    voters: [Vec<u8>; VOTERS],
    sales: [Sale; VOTERS],
    reclaims: u64,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Action {
    Sell,
    /// Merges the state of the other voter.
    Hear,
    /// The other voter says that it has the sale. Two of three are a majority.
    Acknowledge,
    /// A quorum read that the other voter answers.
    Read,
    /// Commits that the rights of the other voter move here.
    Reclaim,
}

impl World {
    fn seats(&self, at: usize) -> Seats {
        Seats::decode(&self.voters[at]).unwrap()
    }

    fn count(&self, sale: Sale) -> usize {
        self.sales.iter().filter(|other| **other == sale).count()
    }

    /// The rights that all voters hold once they have heard everything.
    fn rights(&self) -> u64 {
        let mut all = Seats::new();
        (0..VOTERS).for_each(|at| _ = all.merge(self.seats(at)));
        all.holders().map(|(_, rights)| rights).sum()
    }
}

struct Hall(Option<Flaw>);

impl Model for Hall {
    type State = World;
    type Action = (usize, Action, usize);

    fn init_states(&self) -> Vec<World> {
        let mut seats = Seats::new();
        let _ = seats.try_edit(&mut Writer::new(id(0)), |seats| seats.mint(1)).unwrap();
        vec![World { voters: [(); VOTERS].map(|()| seats.encode()), sales: [Sale::None; VOTERS], reclaims: 0 }]
    }

    fn actions(&self, _: &World, actions: &mut Vec<Self::Action>) {
        for (at, other) in (0..VOTERS).flat_map(|at| (1..VOTERS).map(move |step| (at, (at + step) % VOTERS))) {
            let all = [Action::Sell, Action::Hear, Action::Acknowledge, Action::Read, Action::Reclaim];
            actions.extend(all.map(|action| (at, action, other)));
        }
    }

    fn next_state(&self, before: &World, (at, action, other): Self::Action) -> Option<World> {
        let (mut world, mut mine, theirs) = (before.clone(), before.seats(at), before.seats(other));
        let (last, has) = (mine.seen().last(id(at)), |flaw| self.0 == Some(flaw));
        match (action, before.sales[at]) {
            (Action::Hear, _) => _ = mine.merge(theirs),
            (Action::Sell, Sale::None) => {
                let _ = mine.try_edit(&mut Writer::resume(id(at), last), |seats| seats.spend(1)).ok()?;
                world.sales[at] = Sale::Spent;
            }
            (Action::Acknowledge, Sale::Spent)
                if theirs.seen().last(id(at)) == last || has(Flaw::NoAcknowledgement) =>
            {
                world.sales[at] = if has(Flaw::NoRead) { Sale::Confirmed } else { Sale::Acknowledged };
            }
            (Action::Read, Sale::Acknowledged) => {
                if !has(Flaw::LocalRead) {
                    mine.merge(theirs);
                }
                world.sales[at] = if mine.is_overdrawn() { Sale::Refused } else { Sale::Confirmed };
            }
            (Action::Reclaim, _) if before.reclaims < RECLAIMS_MAX => {
                let mut writer = match has(Flaw::UnorderedReclaim) {
                    true => Writer::in_order(id(VOTERS + before.reclaims as usize), 0),
                    false if mine.seen().last(GROUP) == before.reclaims => Writer::in_order(GROUP, before.reclaims),
                    false => return None,
                };
                let (_, moved) = mine.try_edit(&mut writer, |seats| seats.reclaim(id(other), id(at))).unwrap();
                world.reclaims += moved;
            }
            _ => return None,
        }
        world.voters[at] = mine.encode();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SOLD_ONCE, |_, world: &World| world.count(Sale::Confirmed) <= 1),
            Property::always(MOVED_ONCE, |_, world: &World| world.count(Sale::None) < VOTERS || world.rights() == 1),
            Property::sometimes("an heir sells the seat", |_, world: &World| world.sales[2] == Sale::Confirmed),
            Property::sometimes("three spend the one seat", |_, world: &World| world.count(Sale::None) == 0),
            Property::sometimes("the read refuses a sale", |_, world: &World| world.count(Sale::Refused) > 0),
        ]
    }
}

const SOLD_ONCE: &str = "the seat is confirmed once";
const MOVED_ONCE: &str = "reclaims alone neither add nor lose a right";

#[test]
#[ignore = "slow"]
fn no_order_confirms_the_seat_twice() {
    let search = Hall(None).checker().spawn_bfs().join();
    search.assert_properties();
    eprintln!("{} states", search.unique_state_count());
}

#[test]
#[ignore = "very slow"]
fn each_rule_is_needed() {
    for (flaw, broken) in [
        (Flaw::NoRead, SOLD_ONCE),
        (Flaw::NoAcknowledgement, SOLD_ONCE),
        (Flaw::LocalRead, SOLD_ONCE),
        (Flaw::UnorderedReclaim, MOVED_ONCE),
    ] {
        assert!(Hall(Some(flaw)).checker().spawn_bfs().join().discovery(broken).is_some(), "{flaw:?}");
    }
}
