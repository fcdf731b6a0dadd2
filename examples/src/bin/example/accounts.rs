//! Payments between accounts: none is ever overdrawn, and no money appears or vanishes.
//!
//! Three servers keep the accounts. Each payment is a commit: it looks at the balance and changes it, and no other payment
//! comes between. One server is cut off meanwhile, and another one starts again.
//!
//! Interest is a commit, too, because it depends on the balances. A prepaid card needs none: each server spends the rights that
//! it holds, even while it is cut off.
//!
//! At the end, money goes to another bank: `accounts/abroad.rs`.

mod abroad;

use std::error::Error;
use std::time::Duration;

use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::GMap;
use crdt_examples::trio::Trio;
use crdt_sync::drive::CommitError;
use crdt_sync::drive::across::Transactions;
use crdt_sync::service::*;

fields! {
    struct Bank { balances: Red<GMap<String, Counter>>, card: BoundedCounter, abroad: Red<Transactions<(String, i64)>> }
}

const SOON: Duration = Duration::from_millis(500);
const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let mut bank = Trio::<Bank>::open("accounts")?;
    let opened = bank[1].commit(PATIENCE, |bank| {
        bank.balances().at("ada").add(100);
        bank.balances().at("ben").add(50);
        Ok::<_, CommitError<&str>>(())
    });
    opened.wait().map_err(|error| error.to_string())?;
    println!("{}", balances(&bank, 150)?);

    let payments = std::thread::scope(|scope| {
        let payments = [2, 3].map(|server| {
            let server = &bank[server];
            scope.spawn(move || pay(server, "ada", "ben", 80, PATIENCE))
        });
        payments.map(|payment| payment.join().expect("a payment does not panic"))
    });
    let booked = payments.iter().filter(|payment| *payment == "booked").count();
    println!("ada pays 80 twice at the same moment, at two servers: {booked} is booked");
    balances(&bank, 150)?;

    bank[1].try_edit(|bank| bank.card().mint(30))?.wait()?;
    bank[3].until(PATIENCE, |bank| (bank.card().value() == 30).then_some(())).wait()?;
    bank[3].rights(|bank| Some(bank.card()), 30, PATIENCE).wait()?;

    println!("server 3 is cut off");
    bank.cut(3);
    println!("  ada pays 10 there: {}", pay(&bank[3], "ada", "ben", 10, SOON));
    println!("  ada pays 10 at server 1: {}", pay(&bank[1], "ada", "ben", 10, PATIENCE));
    for server in [3, 3, 1] {
        let paid = bank[server].try_edit(|bank| bank.card().spend(20)).is_ok_and(|paid| paid.wait().is_ok());
        println!("  a card of 30 pays 20 at server {server}: {}", if paid { "booked" } else { "refused" });
    }

    println!("server 3 is back, and server 1 starts again");
    bank.join(3)?;
    bank.restart(1)?;
    println!("  ben pays 100 at server 3: {}", pay(&bank[3], "ben", "ada", 100, PATIENCE));
    println!("{}", balances(&bank, 150)?);
    assert!(bank[1].until(PATIENCE, |bank| (bank.card().value() == 10).then_some(())).wait()?.is_some());

    let interest = bank[2].commit(PATIENCE, |bank| {
        let mut paid = 0;
        for name in ["ada", "ben"] {
            let amount = bank.balances().get(name).map_or(0, Counter::value) / 10;
            bank.balances().at(name).add(amount.try_into().map_err(|_| "too much")?);
            paid += amount;
        }
        Ok::<_, &str>(paid)
    });
    let interest = interest.wait().map_err(|error| error.to_string())?;
    println!("after 10 % of interest: {}", balances(&bank, 150 + interest)?);
    abroad::pay(&bank, 150 + interest)
}

fn pay(server: &Node<Bank>, from: &str, to: &str, amount: u32, within: Duration) -> String {
    let paid = server.commit(within, |bank| {
        let balance = bank.balances().get(from).map_or(0, Counter::value);
        if balance < amount.into() {
            return Err("there is not enough");
        }
        bank.balances().at(from).sub(amount.into());
        bank.balances().at(to).add(amount.into());
        Ok(())
    });
    match paid.wait() {
        Ok(()) => "booked".into(),
        Err(CommitError::NoMajority) => "not now, as most servers can't be reached".into(),
        // It may be booked or not. To pay again could pay twice, so ask what became of it.
        Err(CommitError::Unknown { call }) => match server.outcome(call, PATIENCE).wait() {
            Ok(true) => "booked".into(),
            Ok(false) => "not booked".into(),
            Err(error) => error.to_string(),
        },
        Err(error) => error.to_string(),
    }
}

/// What each server shows is the same, and right.
fn balances(bank: &Trio<Bank>, total: i128) -> Result<String, Box<dyn Error>> {
    let shown = [1, 2, 3].map(|server| {
        let read = bank[server].read_at(Level::linearizable(), PATIENCE, |bank| {
            bank.balances().iter().map(|(name, balance)| (name.clone(), balance.value())).collect::<Vec<_>>()
        });
        read.wait().map(|read| read.value)
    });
    let [one, two, three] = shown;
    let (one, two, three) = (one?, two?, three?);
    assert!(one == two && two == three);
    assert_eq!(one.iter().map(|(_, balance)| balance).sum::<i128>(), total);
    assert!(one.iter().all(|(_, balance)| *balance >= 0));
    Ok(one.iter().map(|(name, balance)| format!("{name} has {balance}")).collect::<Vec<_>>().join(", "))
}
