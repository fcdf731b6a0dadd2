//! A shop whose data needs different things, and what a partition does to each of them.
//!
//! `shop.toml` has the rules, with one for each class of PACELC. The code that reads and writes is the same for all data.

use std::error::Error;
use std::time::Duration;

use crdt_examples::trio::Trio;
use crdt_sync::drive::ReadError;
use crdt_sync::drive::policy::{Policies, PolicyWriteError, Rules};
use crdt_sync::service::*;

/// One line for each write keeps the example short. `accounts` and `cart` have real data.
type Shop = OrSet<String>;
type Outcome<T> = Result<T, Box<dyn Error>>;

const DATA: [&str; 8] = [
    "money.accounts",
    "money.payments",
    "inventory",
    "reviews",
    "customer.cart",
    "customer.wishlist",
    "feed",
    "recommendations",
];
const PATIENCE: Duration = Duration::from_secs(20);

pub(crate) fn main() -> Outcome<()> {
    let mut shop = Trio::<Shop>::open("shop")?;
    let policies = Rules::parse(include_str!("shop.toml"))?.build(&shop[3])?;
    // It is linked with both others once they have answered.
    shop[3].read_at(Level::bounded(PATIENCE), PATIENCE, |_| ()).wait()?;

    let mut accepted = Vec::new();
    let linked = DATA.map(|data| visit(&shop[3], &policies, data, &mut accepted));
    shop.cut(3);
    println!("{:<19}{:<31}cut off", "write, read", "linked");
    for (data, linked) in DATA.into_iter().zip(linked) {
        println!("{data:<19}{:<31}{}", linked?, visit(&shop[3], &policies, data, &mut accepted)?);
    }
    for rule in policies.report().iter().filter(|rule| !rule.keeps_sla) {
        println!("{} misses its SLA: {} calls got less", rule.pattern, rule.weaker);
    }

    shop.join(3)?;
    shop[3].edit(|_| ()).acked(Ack::All, PATIENCE).wait()?;
    for server in 1..=3 {
        assert!(shop[server].read(|all| all.len() == accepted.len() && accepted.iter().all(|line| all.contains(line))));
    }
    println!("linked again: all servers have the {} writes that were accepted, and no other", accepted.len());
    Ok(())
}

/// Writes and reads some data, and says what each got.
fn visit(server: &Node<Shop>, policies: &Policies, data: &str, accepted: &mut Vec<String>) -> Outcome<String> {
    let (mut session, line) = (server.session()?, format!("{data} {}", accepted.len()));
    let write = session.with(policies.of(data)).write(PATIENCE, |shop| Ok::<_, !>(shop.insert(line.clone())));
    let written = match write.wait() {
        Ok(written) => {
            accepted.push(line);
            format!("{:?}", written.achieved).to_lowercase()
        }
        Err(PolicyWriteError::CutOff) => "refused".to_owned(),
        Err(error) => return Err(error.into()),
    };
    let read = match session.with(policies.of(data)).read(PATIENCE, |shop| shop.len()).wait() {
        Ok(read) if read.achieved.linearizable => "linearizable",
        Ok(read) if read.achieved.meets(&Level::quorum()) => "quorum",
        Ok(_) => "local",
        Err(ReadError::CutOff) => "refused",
        Err(error) => return Err(error.into()),
    };
    Ok(format!("{written}, {read}"))
}
