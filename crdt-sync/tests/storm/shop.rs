//! The data of the storm, and the commits on it.

use std::time::Duration;

use crdt_core::dot_store::DotStore;
use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::GMap;
use crdt_core::{Counter, MvRegister, OrMap, OrSet};
use crdt_sync::drive::across::Transactions;
use crdt_sync::drive::{CommitError, Leases, Node, NodeError};

use crate::words::{ACCOUNTS, Answer, Change, Contents, OPENING_BALANCE, View};

crdt_core::fields! {
    pub(crate) struct Shop {
        ledger: Red<OrSet<u64>>,
        register: Red<MvRegister<u64>>,
        owners: Red<OrMap<u64, MvRegister<u64>>>,
        accounts: Red<GMap<u64, Counter>>,
        jobs: Red<Leases>,
        parts: Red<GMap<u64, Counter>>,
        open: Red<Transactions<u64>>,
        seats: GMap<u64, BoundedCounter>,
        notes: OrSet<Vec<u8>>,
        set: OrSet<u64>,
        posts: OrSet<u64>,
    }
}

pub(crate) fn view(shop: &Shop) -> View {
    View { commits: shop.ledger().len() as u64, register: value(shop.register()), balances: balances(shop.accounts()) }
}

fn value(register: &MvRegister<u64>) -> u64 {
    register.values().first().map_or(0, |value| **value)
}

fn balances(accounts: &GMap<u64, Counter>) -> [i64; ACCOUNTS] {
    std::array::from_fn(|account| OPENING_BALANCE + accounts.get(&(account as u64)).map_or(0, Counter::value) as i64)
}

pub(crate) fn contents(shop: &Shop) -> Contents {
    let owners = shop.owners().iter().map(|(name, owners)| (*name, owners.values().into_iter().copied().collect()));
    Contents {
        view: view(shop),
        ledger: shop.ledger().iter().copied().collect(),
        owners: owners.collect(),
        set: shop.set().iter().copied().collect(),
        posts: shop.posts().iter().copied().collect(),
    }
}

/// Each commit also puts its number into the ledger. So the end shows exactly which commits took effect.
fn apply(shop: &mut <Shop as DotStore>::Cursor<'_>, number: u64, change: Change) -> Result<View, View> {
    let commits = shop.ledger().view().map_or(0, OrSet::len) as u64;
    let register = shop.register().view().map_or(0, value);
    let balances = shop.accounts().view().map_or([OPENING_BALANCE; ACCOUNTS], balances);
    let before = View { commits, register, balances };
    match change {
        Change::Swap { expected } if before.register == expected => shop.register().write(number),
        Change::Claim { name } if shop.owners().get(&name).is_none() => shop.owners().entry(name).write(number),
        Change::Pay { from, to, amount } if before.balances[from] >= amount.into() => {
            shop.accounts().at(from as u64).sub(amount.into());
            shop.accounts().at(to as u64).add(amount.into());
        }
        Change::Probe => {}
        _ => return Err(before),
    }
    shop.ledger().insert(number);
    Ok(before)
}

pub(crate) fn commit(node: &Node<Shop>, number: u64, change: Change, within: Duration) -> Answer {
    let mut last = None;
    let committed = node.commit(within, |shop| apply(shop, number, change).inspect(|view| last = Some(*view))).wait();
    match committed {
        Ok(view) => Answer::Committed(view),
        Err(CommitError::Refused(view)) => Answer::Refused(view),
        Err(CommitError::Unknown { call }) => match node.outcome(call, within).wait() {
            Ok(true) => Answer::Committed(last.expect("the closure has run")),
            Ok(false) => Answer::Failed("by its outcome".into()),
            Err(error) => Answer::Unknown(error.to_string()),
        },
        Err(CommitError::Node(error)) if !matches!(error, NodeError::Refused(_)) => Answer::Unknown(error.to_string()),
        Err(error) => Answer::Failed(format!("{error:?}")),
    }
}
