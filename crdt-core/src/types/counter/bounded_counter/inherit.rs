//! Lets a replica use the rights of its former ids.
//!
//! The *account* of an id is its balance of rights, which is negative for a debt. A replica writes only its own row, so
//! it takes the rights of another id by reclaiming them, and pays a debt by granting rights to that id.

use alloc::vec::Vec;

use super::{BoundedCounter, Part, Rights};
use crate::{Edit, EditError, ReplicaId};

impl BoundedCounter {
    /// Returns how much a replica may spend after it has [inherited](Edit::inherit). `is_own` names all of its ids, the present
    /// one too. It is asked about each id that has rights or debts.
    #[must_use]
    pub fn available_to_all(&self, is_own: &dyn Fn(ReplicaId) -> bool) -> u64 {
        u64::try_from(sum_of(&self.accounts(None, is_own)).min(self.balance()).max(0)).unwrap_or(u64::MAX)
    }

    /// Returns [`available_to_all`](Self::available_to_all) for the ids that [share the lineage](ReplicaId::shares_lineage) of
    /// a replica, without a look at each id.
    #[must_use]
    pub fn available_to_lineage(&self, replica: ReplicaId) -> u64 {
        let rights = self.totals.sum().as_deref().map(|books| books.rights_of_lineage(replica));
        u64::try_from(rights.unwrap_or(0).min(self.balance()).max(0)).unwrap_or(u64::MAX)
    }

    /// Returns the patch that moves the net balance of the former ids, which `is_own` names, to the id `me`. With
    /// `like`, it looks only at the ids in the lineage of that one. Fails if an amount overflows.
    pub(crate) fn inherited(
        &self,
        me: ReplicaId,
        like: Option<ReplicaId>,
        is_own: &dyn Fn(ReplicaId) -> bool,
    ) -> Result<Rights, EditError> {
        let accounts = self.accounts(like, &|id| id != me && is_own(id));
        let mut moves = Vec::new();
        let mut left = sum_of(&accounts);
        for (former, rights) in accounts {
            // `left` is the part of the net balance that has not moved yet. Each move is clamped to lie between 0 and
            // that, so rights and debts that cancel out stay: of +5 and -3, only 2 move. If several clones of a store
            // moved such amounts at once, they would grow with each move.
            let moved = rights.max(left.min(0)).min(left.max(0));
            left -= moved;
            let part = if moved > 0 { Part::Reclaimed(former) } else { Part::Granted(former) };
            moves.push((part, u64::try_from(moved.unsigned_abs()).map_err(|_| EditError::Overflow)?));
        }
        self.patch(me, &moves)
    }
}

fn sum_of(accounts: &[(ReplicaId, i128)]) -> i128 {
    accounts.iter().map(|(_, rights)| rights).sum()
}

impl Edit<'_, BoundedCounter> {
    /// Moves the rights of this replica's former ids to its present one, and takes over what they [owe](BoundedCounter::owed_by).
    /// `is_own` names these ids. The value stays as it is.
    ///
    /// Use this where a replica takes a new id as a precaution, because its store may come from a backup. It needs no agreement,
    /// so it works offline. **The bound holds only if nobody else inherits from these ids, and all their edits are here.** If
    /// the store does come from a backup, the replica can sell again what it sold after the backup. Both sales are kept, and the
    /// counter may become [overdrawn](BoundedCounter::is_overdrawn). Inherit before each sale, so that late edits count.
    ///
    /// ```
    /// use crdt_core::types::counter::BoundedCounter;
    /// use crdt_core::{Causal, ReplicaId, Writer};
    ///
    /// let [monday, tuesday] = [1, 2].map(ReplicaId::from_u128);
    /// let mut stock = Causal::<BoundedCounter>::new();
    /// let _ = stock.try_edit(&mut Writer::new(monday), |stock| stock.mint(4))?;
    /// let _ = stock.try_edit(&mut Writer::new(tuesday), |stock| stock.inherit(&|id| id == monday))?;
    /// assert_eq!((stock.available(monday), stock.available(tuesday)), (0, 4));
    /// # Ok::<(), crdt_core::EditError>(())
    /// ```
    ///
    /// **Cost.** One call of `is_own` for each id that has rights or debts, and 24 bytes for each id whose rights move.
    ///
    /// # Errors
    /// [`EditError::Overflow`]. Nothing changes.
    pub fn inherit(&mut self, is_own: &dyn Fn(ReplicaId) -> bool) -> Result<(), EditError> {
        self.write(&|counter, me| counter.inherited(me, None, is_own))
    }

    /// [Inherits](Self::inherit) from the ids that [share the lineage](ReplicaId::shares_lineage) of this replica, without a
    /// look at any other id.
    ///
    /// # Errors
    /// [`EditError::Overflow`]. Nothing changes.
    pub fn inherit_from_lineage(&mut self) -> Result<(), EditError> {
        self.write(&|counter, me| counter.inherited(me, Some(me), &|_| true))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Causal, Delta, Merge, Writer};

    /// The last byte of an id names its device.
    fn of_device(device: usize) -> impl Fn(ReplicaId) -> bool {
        move |id| usize::from(id.to_bytes()[15]) == device
    }

    fn id(device: usize, life: usize) -> ReplicaId {
        ReplicaId::from_u128((life as u128) << 64 | device as u128)
    }

    /// The specification is a counter whose devices never change their ids.
    #[test]
    fn devices_that_change_their_ids_can_spend_just_what_they_could_with_one() {
        fn holds(steps: Vec<(u8, u8, u8, u8)>) -> bool {
            let mut plain = [0, 1, 2].map(|_| BoundedCounter::new());
            let mut states = [0, 1, 2].map(|_| Causal::<BoundedCounter>::new());
            let mut writers = [0, 1, 2].map(|device| Writer::new(id(device, 0)));
            steps.into_iter().zip(1..).all(|((what, at, other, amount), life)| {
                let at = usize::from(at % 3);
                let other = usize::from(other % 3);
                let amount = u64::from(amount % 8);
                let me = id(at, 0);
                let to = writers[other].id();
                let mut edit = |f: &dyn Fn(&mut Edit<'_, BoundedCounter>) -> Result<(), EditError>| {
                    let made =
                        states[at].try_edit(&mut writers[at], |stock| stock.inherit(&of_device(at)).and(f(stock)));
                    made.is_ok_and(|(delta, ())| Delta::decode(&delta.encode()) == Ok(delta))
                };
                match what % 5 {
                    0 => assert_eq!(edit(&|stock| stock.mint(amount)), plain[at].mint(me, amount).is_ok()),
                    1 => assert_eq!(edit(&|stock| stock.spend(amount)), plain[at].spend(me, amount).is_ok()),
                    2 => assert_eq!(
                        edit(&|stock| stock.grant(to, amount)),
                        plain[at].grant(me, id(other, 0), amount).is_ok()
                    ),
                    3 => writers[at] = Writer::new(id(at, life)),
                    _ => _ = (states[at].merge(states[other].clone()), plain[at].merge(plain[other].clone())),
                }

                assert_eq!(states[at].available_to_lineage(me), plain[at].available(me));
                (states[at].value(), states[at].available_to_all(&of_device(at)))
                    == (plain[at].value(), plain[at].available(me))
            })
        }
        quickcheck::quickcheck(holds as fn(_) -> bool);
    }

    #[test]
    fn a_sale_that_a_backup_lacked_is_taken_from_the_heir() {
        let [mut old, mut heir, mut other] = [id(0, 0), id(0, 1), id(1, 0)].map(Writer::new);
        let mut stock = Causal::<BoundedCounter>::new();
        let _ = stock.try_edit(&mut other, |stock| stock.mint(100)).unwrap();
        let _ = stock.try_edit(&mut old, |stock| stock.mint(10)).unwrap();
        let (late, ()) = stock.clone().try_edit(&mut old, |stock| stock.spend(4)).unwrap();
        let _ = stock.try_edit(&mut heir, |stock| stock.inherit(&of_device(0))).unwrap();
        stock.merge(late);
        assert_eq!((stock.available(heir.id()), stock.available_to_all(&of_device(0))), (10, 6));
        let _ = stock.try_edit(&mut heir, |stock| stock.inherit(&of_device(0))).unwrap();
        assert_eq!((stock.available(heir.id()), stock.owed_by(old.id())), (6, 0));
    }
}
