//! Transactions between running nodes that die at each step.
#![allow(clippy::print_stdout, reason = "what was reached is part of the result")]

mod bank;

use std::assert_matches;
use std::collections::BTreeMap;
use std::time::Duration;

use self::bank::{Bank, OPENING};
use super::flow::Flow;
use super::{AcrossError, Recovery, Transaction};

const LONG: Duration = Duration::from_secs(20);
const PARTS: [i64; 3] = [-30, 50, -20];
/// The last bank refuses its part.
const UNCOVERED: [i64; 3] = [-30, 230, -200];

fn banks() -> [Bank; 3] {
    [1, 2, 3].map(Bank::new)
}

fn transaction([a, b, c]: &[Bank; 3], parts: [i64; 3]) -> Transaction {
    Transaction::new(&a.node, parts[0]).and(&b.node, parts[1]).and(&c.node, parts[2])
}

fn recovery(banks: &[Bank], patience: Duration) -> Recovery {
    banks.iter().fold(Recovery::new(patience), |recovery, bank| recovery.with(&bank.node))
}

/// A coordinator that dies after so many steps. Returns the decision, if it knew it.
fn die_after(transaction: &Transaction, steps: usize) -> Option<bool> {
    let mut flow = Flow::begin(3);
    for _ in 0..steps {
        let Some((at, step)) = flow.next else { break };
        match transaction.scopes[at].take(step, &transaction.label, LONG).wait() {
            Ok(stage) => flow.succeeded(stage),
            Err(_) => flow.failed(),
        }
    }
    flow.commits
}

/// What each bank has gained. Nothing may be in flight.
fn gains(banks: &[Bank; 3]) -> [i64; 3] {
    assert!(banks.iter().all(|bank| bank.node.read(|till| till.open().is_empty())), "something is in flight");
    banks.each_ref().map(|bank| bank.cash() - OPENING)
}

/// Kills each bank at each write to its disk, under the coordinator or under the first recovery. Counts the runs by what the
/// coordinator knew and by whether the money has moved.
fn kill_everywhere(
    parts: [i64; 3],
    runs: &mut BTreeMap<(Option<bool>, bool), usize>,
    coordinate: impl Fn(Transaction) -> Option<bool>,
) {
    for victim in 0..3 {
        for writes in 0.. {
            let mut banks = banks();
            banks[victim].die_after(writes);
            let told = coordinate(transaction(&banks, parts));
            recovery(&banks, Duration::ZERO).run(LONG).wait();

            let has_died = banks[victim].restart();
            let report = recovery(&banks, Duration::ZERO).run(LONG).wait();
            let gains = gains(&banks);
            let story = format!("bank {victim} died after {writes} writes: {gains:?}, told {told:?}, {report:?}");
            assert!(report.failed.is_empty() && (gains == PARTS || gains == [0; 3]), "{story}");
            assert!(told.is_none_or(|commits| commits == (gains == PARTS)), "{story}");
            *runs.entry((told, gains == PARTS)).or_default() += 1;
            if !has_died {
                break;
            }
        }
    }
}

#[test]
fn coordinator_and_participants_die_at_each_step() {
    let mut runs = BTreeMap::new();
    for (parts, steps) in (1..=7).map(|steps| (PARTS, steps)).chain((3..=6).map(|steps| (UNCOVERED, steps))) {
        kill_everywhere(parts, &mut runs, |transaction| die_after(&transaction, steps));
    }
    println!("runs by (told, committed): {runs:?}");
    assert_eq!(runs.len(), 4, "an ending was not reached");
}

#[test]
fn the_caller_is_told_the_truth_wherever_a_participant_dies() {
    let mut runs = BTreeMap::new();
    kill_everywhere(PARTS, &mut runs, |transaction| match transaction.commit(LONG).wait() {
        Err(AcrossError::Unknown { .. }) => None,
        told => Some(told.is_ok()),
    });
    assert_eq!(runs.len(), 4, "an ending was not reached: {runs:?}");
}

#[test]
fn a_living_coordinator_needs_no_recovery() {
    let banks = banks();
    let refused = transaction(&banks, UNCOVERED).commit(LONG).wait();
    assert_matches!(refused, Err(AcrossError::Refused { scope, .. }) if scope == banks[2].config.scope);
    let twice = transaction(&banks, PARTS).and(&banks[1].node, 1).commit(LONG).wait();
    assert_matches!(twice, Err(AcrossError::SameScope(_)));
    assert_eq!(gains(&banks), [0; 3]);
    assert_eq!(transaction(&banks, PARTS).commit(LONG).wait().unwrap().unfinished, []);
    assert_eq!(gains(&banks), PARTS);
}

#[test]
fn a_recovery_is_patient_and_never_guesses_without_the_home() {
    let banks = banks();
    assert_eq!(die_after(&transaction(&banks, PARTS), 4), Some(true));
    let homeless = recovery(&banks[1..], Duration::ZERO).run(LONG).wait();
    assert_eq!((homeless.left, homeless.missing), (1, [banks[0].config.scope].into()));
    let patience = Duration::from_millis(500);
    let mut recovery = recovery(&banks, patience);
    assert_eq!((recovery.run(LONG).wait().left, banks[1].cash()), (1, OPENING));
    std::thread::sleep(patience);
    assert_eq!((recovery.run(LONG).wait().finished, gains(&banks)), (1, PARTS));
}

#[test]
fn a_hasty_recovery_aborts_transactions_and_breaks_none() {
    let banks = banks();
    let mut committed = 0;
    let mut overtaken = 0;
    for round in 0.. {
        assert!(round < 5_000, "{committed} committed, {overtaken} overtaken");
        let sign = if committed % 2 == 0 { 1 } else { -1 };
        std::thread::scope(|scope| {
            scope.spawn(|| (0..round % 4).for_each(|_| _ = recovery(&banks, Duration::ZERO).run(LONG).wait()));
            match transaction(&banks, PARTS.map(|part| sign * part)).commit(LONG).wait() {
                Ok(_) => committed += 1,
                Err(AcrossError::Overtaken) => overtaken += 1,
                Err(error) => panic!("{error}"),
            }
        });

        assert_eq!(gains(&banks), PARTS.map(|part| part * (committed % 2)));
        if committed >= 10 && overtaken >= 10 {
            break;
        }
    }
}
