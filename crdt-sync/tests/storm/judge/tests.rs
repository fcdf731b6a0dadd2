//! Wrong histories for the checks that no seeded fault reaches first.

use super::*;
use crate::words::{Answer, Change, View};

const VIEW: View = View { commits: 0, register: 0, balances: [100; 3] };

/// The check that these calls violate, one after the other, if the end has this ledger and nothing else.
fn violated(calls: &[(Ask, Answer)], ledger: &[u64]) -> Option<Check> {
    let call = |(number, (ask, answer))| Call { number, server: 0, began: number, ended: number, ask, answer };
    let calls: Vec<Call> = (1..).zip(calls.iter().cloned()).map(call).collect();
    let (owners, set, posts) = Default::default();
    let contents = Contents { view: VIEW, ledger: ledger.iter().copied().collect(), owners, set, posts };
    answers(&calls).and_then(|()| end(&calls, &contents)).err().map(|violation| violation.check)
}

fn unknown(change: Change) -> (Ask, Answer) {
    (Ask::Commit(change), Answer::Unknown(String::new()))
}

#[test]
fn the_end_must_fit_the_answers() {
    let probe = |answer| [(Ask::Commit(Change::Probe), answer)];
    assert_eq!(violated(&probe(Answer::Committed(VIEW)), &[1]), None);
    assert_eq!(violated(&probe(Answer::Committed(VIEW)), &[]), Some(Check::Ledger));
    assert_eq!(violated(&probe(Answer::Failed(String::new())), &[1]), Some(Check::Ledger));
    assert_eq!(violated(&[(Ask::Add, Answer::Done)], &[]), Some(Check::Set));
    assert_eq!(violated(&[unknown(Change::Claim { name: 7 })], &[1]), Some(Check::Names));
    assert_eq!(violated(&[unknown(Change::Pay { from: 0, to: 1, amount: 5 })], &[1]), Some(Check::Bank));
}

#[test]
fn money_stays_and_no_account_is_overdrawn() {
    for balances in [[100, 100, 99], [-1, 201, 100]] {
        assert_eq!(violated(&[(Ask::ReadEventual, Answer::Read(View { balances, ..VIEW }))], &[]), Some(Check::Bank));
    }
}

#[test]
fn a_lease_has_one_holder_at_a_time() {
    let (take, check) =
        (|fence| (Ask::TakeLease, Answer::Holds { fence }), |fence| (Ask::CheckLease, Answer::Holds { fence }));
    assert_eq!(violated(&[take(1), check(1), take(2)], &[]), None);
    assert_eq!(violated(&[take(1), take(2), check(1)], &[]), Some(Check::Lease));
    assert_eq!(violated(&[take(1), take(1)], &[]), Some(Check::Lease));
}
