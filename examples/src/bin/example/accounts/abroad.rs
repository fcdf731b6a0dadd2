//! Payments to another bank, which is a scope with servers of its own. Both banks book a payment, or neither does.

use std::error::Error;
use std::task::{Context, Waker};
use std::time::Duration;

use crdt_core::Counter;
use crdt_core::types::RedCursor;
use crdt_examples::trio::Trio;
use crdt_sync::drive::across::{AcrossError, Participant, Recovery, Transaction, Transactions};

use super::{Bank, PATIENCE, balances};

impl Participant for Bank {
    /// An account, and what it gains or loses.
    type Part = (String, i64);

    fn transactions<'a>(bank: &'a mut Self::Cursor<'_>) -> RedCursor<'a, Transactions<Self::Part>> {
        bank.abroad()
    }

    fn reserve(bank: &mut Self::Cursor<'_>, (name, amount): &Self::Part) -> Result<(), String> {
        let balance = bank.balances().get(name).map(Counter::value).ok_or("there is no such account")?;
        if balance + i128::from(*amount) < 0 {
            return Err("there is not enough".into());
        }
        if *amount < 0 {
            bank.balances().at(name).sub(amount.abs());
        }
        Ok(())
    }

    fn apply(bank: &mut Self::Cursor<'_>, (name, amount): &Self::Part) {
        if *amount > 0 {
            bank.balances().at(name).add(amount.abs());
        }
    }

    fn release(bank: &mut Self::Cursor<'_>, (name, amount): &Self::Part) {
        if *amount < 0 {
            bank.balances().at(name).add(amount.abs());
        }
    }
}

pub(super) fn pay(north: &Trio<Bank>, total: i128) -> Result<(), Box<dyn Error>> {
    let mut south = Trio::<Bank>::open("accounts abroad")?;
    let opened = south[1].commit(PATIENCE, |bank| {
        bank.balances().at("cleo").add(5);
        Ok::<_, &str>(())
    });
    opened.wait()?;
    south.cut(3);
    let pay = |to: &str, server: usize| {
        Transaction::new(&north[1], ("ada".into(), -30)).and(&south[server], (to.into(), 30)).commit(PATIENCE)
    };
    for to in ["cleo", "dan"] {
        match pay(to, 1).wait() {
            Ok(_) => println!("ada pays 30 to {to} at another bank: booked"),
            Err(AcrossError::Refused { reason, .. }) => println!("ada pays 30 to {to} at another bank: {reason}"),
            Err(error) => return Err(error.into()),
        }
    }

    // This payment gets stuck at the server that is cut off. To drop it is what the death of its process would do.
    let mut payment = Box::pin(pay("cleo", 3));
    assert!(payment.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    north[1].until(PATIENCE, |bank| (!bank.abroad().is_empty()).then_some(())).wait()?;
    drop(payment);
    println!("the next payment dies half-way: {}, 30 are in flight", balances(north, total - 60)?);

    south.join(3)?;
    Recovery::new(Duration::ZERO).with(&north[2]).with(&south[2]).run(PATIENCE).wait();
    println!("other servers recover: {}, {}", balances(north, total - 30)?, balances(&south, 5 + 30)?);
    Ok(())
}
