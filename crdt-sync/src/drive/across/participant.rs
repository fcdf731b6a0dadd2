//! What the data of a scope needs to take part in transactions.

use crdt_core::types::RedCursor;
use crdt_core::values::Element;
use crdt_core::{MvRegister, OrMap, Value};

use super::flow::Stage;
use crate::drive::core::Data;
use crate::primitives::ScopeId;

/// Data that can take part in a [`Transaction`](super::Transaction).
///
/// Each method runs inside a [commit](crate::drive::Node::commit). It may run several times, and in another process than the
/// coordinator's. So it must depend only on its arguments, and have no other effect.
pub trait Participant: Data {
    /// What a transaction wants from this scope, such as an account and an amount. It is stored until the transaction ends.
    type Part: Element + Send + Sync;

    /// The field that holds the unfinished transactions. Do not write it yourself.
    fn transactions<'a>(data: &'a mut Self::Cursor<'_>) -> RedCursor<'a, Transactions<Self::Part>>;

    /// Checks the part, and sets aside what it needs. After that, both [`apply`](Self::apply) and [`release`](Self::release)
    /// must stay possible whatever other commits do, and each must fit one commit.
    ///
    /// # Errors
    /// The reason for a refusal. It undoes the changes of this call, and aborts the transaction.
    fn reserve(data: &mut Self::Cursor<'_>, part: &Self::Part) -> Result<(), String>;

    /// Completes a reserved part: the transaction is committed.
    fn apply(data: &mut Self::Cursor<'_>, part: &Self::Part);

    /// Gives back what was set aside: the transaction is aborted.
    fn release(data: &mut Self::Cursor<'_>, part: &Self::Part);
}

/// The unfinished transactions of a scope. Declare a field of this type in a [`Red`](crdt_core::types::Red).
pub type Transactions<P> = OrMap<TransactionId, MvRegister<InFlight<P>>>;

/// The name of a transaction in all of its scopes. It is drawn at random.
pub(super) type TransactionId = [u8; 16];

/// An unfinished transaction, as the data of one scope shows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct InFlight<P> {
    pub(super) stage: Stage,
    pub(super) scopes: Vec<ScopeId>,
    pub(super) part: P,
}

impl<P> InFlight<P> {
    /// The part of this scope, while it is reserved and not applied yet.
    #[must_use]
    pub fn reserved(&self) -> Option<&P> {
        (self.stage == Stage::Prepared).then_some(&self.part)
    }

    /// The scopes of the transaction, the home first.
    #[must_use]
    pub fn scopes(&self) -> &[ScopeId] {
        &self.scopes
    }
}

/// Encoded as a list: whether it is committed, the bytes of the scopes, and the part.
impl<P: Element> Element for InFlight<P> {
    fn to_value(&self) -> Value {
        let scopes: Vec<u8> = self.scopes.iter().flat_map(|scope| scope.to_bytes()).collect();
        (self.stage == Stage::Committed, scopes, self.part.clone()).to_value()
    }

    fn check_readable(&self, is_in_struct: bool) -> Result<(), crdt_core::values::Unreadable> {
        self.part.check_readable(is_in_struct)
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        InFlight { stage: self.stage, scopes: self.scopes.clone(), part: self.part.to_value_with_floats_as_text() }
            .to_value()
    }

    fn from_value(value: Value) -> Option<Self> {
        let (is_committed, scopes, part) = <(bool, Vec<u8>, P)>::from_value(value)?;
        let (scopes @ [_, ..], []) = scopes.as_chunks() else { return None };
        let stage = if is_committed { Stage::Committed } else { Stage::Prepared };
        Some(Self { stage, scopes: scopes.iter().copied().map(ScopeId::from_bytes).collect(), part })
    }
}
