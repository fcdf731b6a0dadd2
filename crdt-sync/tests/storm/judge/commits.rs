//! Checks of what commits write.

use std::collections::BTreeMap;

use super::{Check, Violation};
use crate::history::Call;
use crate::words::{ACCOUNTS, Answer, Ask, Change, Contents, OPENING_BALANCE};

/// A call that has seen a number which only grows.
struct Sight<'c> {
    call: &'c Call,
    number: u64,
    /// The call itself has raised the number to this.
    has_raised: bool,
}

fn only_grows(check: Check, sights: &[Sight<'_>]) -> Result<(), Violation> {
    for (at, later) in sights.iter().enumerate() {
        for earlier in sights[..at].iter().filter(|earlier| earlier.number >= later.number) {
            let is_over = earlier.call.ended < later.call.began;
            let clashes = match earlier.number == later.number {
                true => later.has_raised && (is_over || earlier.has_raised),
                false => is_over,
            };
            check.that(!clashes, || format!("these contradict each other:\n{}\n{}", earlier.call, later.call))?;
        }
    }
    Ok(())
}

pub(super) fn order(calls: &[Call]) -> Result<(), Violation> {
    let sights = calls.iter().filter(|call| call.ask != Ask::ReadEventual).filter_map(|call| match &call.answer {
        Answer::Committed(view) => Some(Sight { call, number: view.commits + 1, has_raised: true }),
        Answer::Refused(view) | Answer::Read(view) | Answer::All(Contents { view, .. }) => {
            Some(Sight { call, number: view.commits, has_raised: false })
        }
        _ => None,
    });
    only_grows(Check::Order, &Vec::from_iter(sights))
}

pub(super) fn lease(calls: &[Call]) -> Result<(), Violation> {
    let sights = calls.iter().filter_map(|call| match call.answer {
        Answer::Holds { fence } => Some(Sight { call, number: fence, has_raised: call.ask == Ask::TakeLease }),
        _ => None,
    });
    only_grows(Check::Lease, &Vec::from_iter(sights))
}

/// Eventual reads count, too: they may be old, but they never show half a payment.
pub(super) fn bank(calls: &[Call]) -> Result<(), Violation> {
    for call in calls {
        if let Answer::Committed(view) | Answer::Refused(view) | Answer::Read(view) = &call.answer {
            let is_kept = view.balances.iter().sum::<i64>() == OPENING_BALANCE * ACCOUNTS as i64;
            Check::Bank.that(is_kept && view.balances.iter().all(|balance| *balance >= 0), || call.to_string())?;
        }
    }
    Ok(())
}

pub(super) fn ledger(calls: &[Call], end: &Contents) -> Result<(), Violation> {
    calls.iter().try_for_each(|call| match (&call.answer, end.ledger.contains(&call.number)) {
        (Answer::Committed(_), false) => Err(Check::Ledger.broken(format!("this is lost:\n{call}"))),
        (Answer::Committed(_) | Answer::Unknown(_), true) | (_, false) => Ok(()),
        (_, true) => Err(Check::Ledger.broken(format!("this has taken effect:\n{call}"))),
    })
}

pub(super) fn names(calls: &[Call], end: &Contents) -> Result<(), Violation> {
    let mut owners = BTreeMap::new();
    for call in calls.iter().filter(|call| end.ledger.contains(&call.number)) {
        if let Ask::Commit(Change::Claim { name }) = call.ask {
            let other = owners.insert(name, vec![call.number]);
            Check::Names.that(other.is_none(), || format!("call {other:?} has got the same name as\n{call}"))?;
        }
    }
    Check::Names.that(owners == end.owners, || format!("the claims give {owners:?}, the end has {:?}", end.owners))
}

/// Each payment of the ledger was booked once, and no other one.
pub(super) fn payments(calls: &[Call], end: &Contents) -> Result<(), Violation> {
    let mut balances = [OPENING_BALANCE; ACCOUNTS];
    for call in calls.iter().filter(|call| end.ledger.contains(&call.number)) {
        if let Ask::Commit(Change::Pay { from, to, amount }) = call.ask {
            balances[from] -= i64::from(amount);
            balances[to] += i64::from(amount);
        }
    }
    Check::Bank.that(balances == end.view.balances, || format!("the payments give {balances:?}, not {:?}", end.view))
}
