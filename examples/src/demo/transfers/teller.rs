//! One process of the bank: a voter with a store, which makes the transfers that it is told to.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use crdt_core::dot_store::DotStore;
use crdt_core::types::Red;
use crdt_core::types::map::GMap;
use crdt_core::{Counter, MvRegister};
use crdt_sync::drive::{CommitError, Node, blocking};
use crdt_sync::{Config, Level, RedbStorage, ScopeId, Voters};
use serde::{Deserialize, Serialize};

use crate::demo::running::say;
use crate::demo::{Outcome, PATIENCE};

pub(super) const ACCOUNTS: usize = 4;
pub(super) const OPENING_BALANCE: i64 = 100;

crdt_core::fields! {
    pub(super) struct Bank {
        accounts: Red<GMap<u64, Counter>>,
        journal: Red<GMap<u64, MvRegister<u64>>>,
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Setup {
    pub(super) store: PathBuf,
    pub(super) voters: Vec<String>,
    pub(super) peers: Vec<SocketAddr>,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Transfer(Transfer),
    Books,
    /// Take the vote of the teller with this id.
    Replace(String),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Transfer {
    pub(super) number: u64,
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) amount: u32,
}

/// `after` is the length of the journal that a transfer has seen.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) enum Answer {
    Up(SocketAddr),
    Booked { after: usize },
    NotCovered { after: usize },
    Unknown,
    Votes,
    Books(Books),
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Books {
    pub(super) balances: [i64; ACCOUNTS],
    /// The numbers of the transfers, in the order in which they were booked.
    pub(super) journal: Vec<u64>,
    pub(super) digest: String,
}

pub(super) fn config(voters: Option<Voters>) -> Config {
    Config { voters, ..Config::new(ScopeId::named("bank")) }
}

/// Makes a store, and returns its id.
pub(super) fn found(store: &Path) -> Outcome<String> {
    let node = Node::<Bank>::open(RedbStorage::open(store)?, config(None))?;
    let id = node.id();
    node.close().wait()?;
    Ok(id.to_string())
}

/// Runs until its input ends.
pub fn run(setup: &str) -> Outcome {
    let Setup { store, voters, peers } = serde_json::from_str(setup)?;
    let voters = Voters::new(voters.iter().map(|id| id.parse()).collect::<Result<Vec<_>, _>>()?)?;
    let node = Node::<Bank>::open(RedbStorage::open(store)?, config(Some(voters.clone())))?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    say(&Answer::Up(listener.local_addr()?))?;
    let _listening = blocking::listen(&node, listener)?;
    let _links = peers.into_iter().map(|peer| blocking::connect(&node, peer)).collect::<Result<Vec<_>, _>>()?;
    for line in std::io::stdin().lines() {
        say(&match serde_json::from_str(&line?)? {
            Request::Transfer(transfer) => match node.commit(PATIENCE, |bank| book(bank, transfer)).wait() {
                Ok(after) => Answer::Booked { after },
                Err(CommitError::Refused(after)) => Answer::NotCovered { after },
                Err(CommitError::Unknown { .. }) => Answer::Unknown,
                Err(error) => return Err(error.into()),
            },
            Request::Replace(lost) => {
                let lost = lost.parse()?;
                let next = Voters::new(voters.ids().iter().map(|id| if *id == lost { node.id() } else { *id }))?;
                node.change_voters(&voters, &next, PATIENCE).wait()?;
                Answer::Votes
            }
            Request::Books => Answer::Books(books(&node)?),
        })?;
    }
    Ok(())
}

/// Books a transfer if it is covered. Either way it says how long the journal was.
pub(super) fn book(bank: &mut <Bank as DotStore>::Cursor<'_>, transfer: Transfer) -> Result<usize, usize> {
    let Transfer { number, from, to, amount } = transfer;
    let after = bank.journal().view().map_or(0, GMap::len);
    if balance(bank.accounts().get(&(from as u64))) < amount.into() {
        return Err(after);
    }
    bank.accounts().at(from as u64).sub(amount.into());
    bank.accounts().at(to as u64).add(amount.into());
    bank.journal().at(after as u64).write(number);
    Ok(after)
}

fn balance(account: Option<&Counter>) -> i64 {
    OPENING_BALANCE + account.map_or(0, Counter::value) as i64
}

fn books(node: &Node<Bank>) -> Outcome<Books> {
    node.read_at(Level::linearizable(), PATIENCE, |_| ()).wait()?;
    Ok(node.read_causal(|bank| Books {
        balances: std::array::from_fn(|account| balance(bank.accounts().get(&(account as u64)))),
        journal: bank.journal().iter().flat_map(|(_, line)| line.values()).copied().collect(),
        digest: format!("{:032x}", bank.content_digest()),
    }))
}
