//! Seats that are sold with rights. Servers take each other for lost, and reclaim rights that are still in use.
//!
//! Each seat has a counter of its own. So no spare seat can hide that another one is sold twice.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use crdt_core::types::counter::BoundedCounter;
use crdt_sync::drive::Node;
use crdt_sync::{Ack, Level};

use crate::history::Call;
use crate::judge::{Check, Violation};
use crate::shop::Shop;
use crate::words::{Answer, Ask};

const NO_RIGHTS: &str = "no rights";
pub(crate) const OVERDRAWN: &str = "overdrawn";

pub(crate) fn mint(node: &Node<Shop>, seat: u64, within: Duration) -> Result<Answer, Box<dyn Error>> {
    node.try_edit(|shop| shop.seats().at(seat).mint(1))?.acked(Ack::Majority, within).wait()?;
    Ok(Answer::Done)
}

/// Sells a seat with the two confirmations of `docs/concepts/commits.md`.
pub(crate) fn sell(node: &Node<Shop>, seat: u64, within: Duration) -> Result<Answer, Box<dyn Error>> {
    let Ok(sale) = node.try_edit(|shop| shop.seats().at(seat).spend(1)) else {
        return Ok(Answer::Failed(NO_RIGHTS.into()));
    };
    sale.acked(Ack::Majority, within).wait()?;
    let is_overdrawn = |shop: &Shop| shop.seats().get(&seat).is_some_and(BoundedCounter::is_overdrawn);
    let is_overdrawn = node.read_at(Level::quorum(), within, is_overdrawn).wait()?.value;
    Ok(if is_overdrawn { Answer::Failed(OVERDRAWN.into()) } else { Answer::Done })
}

/// Takes the right to a seat from the server that has it.
pub(crate) fn reclaim(node: &Node<Shop>, seat: u64, within: Duration) -> Result<Answer, Box<dyn Error>> {
    let (heir, holder) = (node.id(), node.read(|shop| shop.seats().get(&seat)?.holders().next()));
    let Some((lost, _)) = holder else { return Ok(Answer::Failed(NO_RIGHTS.into())) };
    let moved = node.commit(within, |shop| shop.seats().at(seat).reclaim(lost, heir)).wait()?;
    Ok(if moved > 0 { Answer::Done } else { Answer::Failed(NO_RIGHTS.into()) })
}

pub(crate) fn judge(calls: &[Call]) -> Result<(), Violation> {
    let mut sales = BTreeMap::new();
    calls.iter().try_for_each(|call| {
        let (Ask::Sell(seat), Answer::Done) = (&call.ask, &call.answer) else { return Ok(()) };
        let first = *sales.entry(seat).or_insert(call);
        Check::Seats.that(first.number == call.number, || format!("\n{first}\n{call}"))
    })
}
