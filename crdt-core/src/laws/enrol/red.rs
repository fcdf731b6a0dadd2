//! Red data: as the type in it.

use crate::laws::store::{Enrolled, StoreOp, StoreValue};
use crate::laws::subject::Refused;
use crate::types::{Red, RedCursor};

impl<S: Enrolled> Enrolled for Red<S> {
    type Spec = S::Spec;

    const SHARES_PATHS: bool = S::SHARES_PATHS;

    fn perform(cursor: &mut RedCursor<'_, S>, op: &StoreOp<S>) -> Result<(), Refused> {
        S::perform(cursor, op)
    }

    fn read(&self) -> StoreValue<S> {
        S::read(self)
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        S::looks_alike(one, other)
    }
}
