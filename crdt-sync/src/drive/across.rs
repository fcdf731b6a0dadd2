//! Commits across scopes: all parts take effect, or none does.
//!
//! Each scope has its own order of commits. A [`Transaction`] joins several of them by two-phase commit. The scope of its
//! first part is its *home*, and stores the decision.
//!
//! ```text
//!   coordinator                home                        other scope
//!        │── Prepare ──────────►│ reserve                       │
//!        │── Prepare ───────────┼──────────────────────────────►│ reserve
//!        │── Commit ───────────►│ store the decision, apply     │
//!        │── Apply ─────────────┼──────────────────────────────►│ apply
//!        │── Forget ───────────►│                               │
//! ```
//! Each arrow is one [commit](super::Node::commit). The coordinator stores nothing, so it may die at any moment. A
//! [`Recovery`] then finishes its work.
//!
//! ```
//! use std::time::Duration;
//! use crdt_core::types::RedCursor;
//! use crdt_core::types::Red;
//! use crdt_core::Counter;
//! use crdt_sync::drive::Node;
//! use crdt_sync::drive::across::{AcrossError, Participant, Transaction, Transactions};
//!
//! crdt_core::fields! { pub struct Till { cash: Red<Counter>, open: Red<Transactions<i64>> } }
//!
//! impl Participant for Till {
//!     type Part = i64;                                     // what the till gains or loses
//!
//!     fn transactions<'a>(till: &'a mut Self::Cursor<'_>) -> RedCursor<'a, Transactions<i64>> {
//!         till.open()
//!     }
//!     fn reserve(till: &mut Self::Cursor<'_>, amount: &i64) -> Result<(), String> {
//!         if till.cash().value() + i128::from(*amount) < 0 {
//!             return Err("there is not enough".into());
//!         }
//!         if *amount < 0 { till.cash().sub(amount.abs()) }
//!         Ok(())
//!     }
//!     fn apply(till: &mut Self::Cursor<'_>, amount: &i64) {
//!         if *amount > 0 { till.cash().add(amount.abs()) }
//!     }
//!     fn release(till: &mut Self::Cursor<'_>, amount: &i64) {
//!         if *amount < 0 { till.cash().add(amount.abs()) }
//!     }
//! }
//!
//! fn pay(from: &Node<Till>, to: &Node<Till>) -> Result<(), AcrossError> {
//!     Transaction::new(from, -30).and(to, 30).commit(Duration::from_secs(5)).wait()?;
//!     Ok(())
//! }
//! ```
//!
//! **Promise.** Each reserved part is applied once or released once, and all parts of a transaction end alike. They do not end
//! at the same instant. Nothing is locked: other commits see the reservation and go on.
//!
//! **Cost.** Two commits in each scope and a third one at home, one after the other. A finished transaction leaves no entry.
//!
//! **Source.** Presumed abort is from Mohan, Lindsay and Obermarck, *Transaction Management in the R\* Distributed Database
//! Management System* (1986). A replicated decision is from Gray and Lamport, *Consensus on Transaction Commit* (2006).

mod flow;
#[cfg(test)]
mod model;
mod participant;
mod recovery;
mod scope;
#[cfg(test)]
mod tests;
mod transaction;

pub use participant::{InFlight, Participant, Transactions};
pub use recovery::{Recovered, Recovery};
pub use transaction::{AcrossError, Committed, Transaction};
