//! A bounded counter whose bank has granted rights to many visitors.

use crdt_core::dot_store::DotStore;
use crdt_core::internal::Checkpoint;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::{Causal, Delta, Merge, ReplicaId, Writer};

const VISITORS: usize = 60;
const MINTED: u64 = 100_000;

/// Number 0 is the bank.
fn id(n: usize) -> ReplicaId {
    ReplicaId::from_u128(n as u128 + 1)
}

/// A counter beside its specification: what each one may spend.
struct Bank {
    state: Causal<BoundedCounter>,
    writer: Writer,
    rights: [u64; VISITORS + 1],
    sent: Vec<Delta<BoundedCounter>>,
}

impl Bank {
    fn after(visitors: usize) -> Self {
        let mut bank = Self {
            state: Causal::new(),
            writer: Writer::in_order(id(0), 0),
            rights: [0; VISITORS + 1],
            sent: Vec::new(),
        };
        bank.step(0, 0, MINTED);
        (1..=visitors).for_each(|to| bank.step(3, to, 1));
        bank
    }

    fn step(&mut self, what: u8, other: usize, amount: u64) {
        let rights = &mut self.rights;
        let edited = self.state.try_edit(&mut self.writer, |stock| match what % 6 {
            0 => stock.mint(amount).map(|()| rights[0] += amount),
            1 => stock.spend(amount).map(|()| rights[0] -= amount),
            2 => stock.reclaim(id(other), id(0)).map(|_| rights[0] += std::mem::take(&mut rights[other])),
            _ => stock
                .grant(id(other), amount)
                .map(|()| (rights[0], rights[other]) = (rights[0] - amount, rights[other] + amount)),
        });
        self.sent.push(Delta::decode(&edited.unwrap().0.encode()).unwrap());
    }

    fn steps(&mut self, steps: &[(u8, u8, u8)]) {
        for &(what, other, amount) in steps {
            self.step(what, 1 + usize::from(other) % VISITORS, amount.into());
        }
    }
}

fn rights_in(counter: &BoundedCounter) -> [u64; VISITORS + 1] {
    std::array::from_fn(|n| counter.available(id(n)))
}

fn check(holds: fn(u8, Vec<(u8, u8, u8)>)) {
    quickcheck::QuickCheck::new().tests(20).quickcheck(holds);
}

#[test]
fn deltas_in_any_order_give_each_its_rights() {
    check(|seed, steps| {
        let mut bank = Bank::after(25);
        bank.steps(&steps);
        bank.sent.sort_by_key(|delta| delta.own().digest().rotate_left(seed.into()));
        let mut there = Causal::<BoundedCounter>::new();
        for delta in &bank.sent {
            there.merge(delta);
            // A counter that stands alone joins the rows of a replica into one.
            let mut joined = BoundedCounter::new();
            joined.merge(&*there);
            assert!(there.holders().eq(joined.holders()) && there.value() == joined.value());
        }
        for state in [&bank.state, &there, &Causal::decode(&there.encode()).unwrap()] {
            assert_eq!((rights_in(state), state.value()), (bank.rights, bank.rights.iter().sum::<u64>().into()));
        }
    });
}

#[test]
fn edits_that_move_to_another_id_take_along_just_the_rights_that_they_used() {
    check(|visitors, steps| {
        let (mut bank, fresh) = (Bank::after(usize::from(visitors) % VISITORS), id(999));
        let checkpoint = Checkpoint::new(&bank.state, &bank.writer);
        bank.steps(&steps);
        let again = checkpoint.reissue(&bank.state, fresh).unwrap();
        let totals = checkpoint.roll_back(&mut bank.state);
        bank.state.merge(totals);
        bank.state.merge(again);
        let mut rights = rights_in(&bank.state);
        rights[0] += bank.state.available(fresh);
        assert_eq!((rights, bank.state.owed_by(fresh)), (bank.rights, 0));
    });
}

#[test]
fn edits_send_only_what_they_change_and_leave_no_rows_behind() {
    let mut bank = Bank::after(VISITORS);
    bank.sent.clear();
    let rows = [(); 3].map(|()| {
        (1..=VISITORS).for_each(|to| [3, 1, 0].into_iter().for_each(|what| bank.step(what, to, 1)));
        bank.state.live_len()
    });
    assert_eq!(rows, [rows[0]; 3]);
    assert!(bank.sent.iter().all(|delta| delta.encode().len() < 100));
}

#[test]
fn the_memory_of_grants_is_counted() {
    let [few, many] = [2, 30].map(|visitors| DotStore::heap_bytes(&*Bank::after(visitors).state));
    assert!(many > few + 28 * 48, "{few} B, then {many} B");
}
