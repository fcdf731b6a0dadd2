//! Takes the rights of a lost replica, and gives them to another one.

use super::{BoundedCounter, Part};
use crate::{Edit, EditError, ReplicaId};

impl BoundedCounter {
    /// Returns whether more was spent than minted. In causal order this happens only after a [`reclaim`](Edit::reclaim),
    /// or if a backup has [inherited](Edit::inherit).
    /// [`value`](Self::value) is 0 then, and the next amount that is minted makes up for the difference.
    #[must_use]
    pub fn is_overdrawn(&self) -> bool {
        self.balance() < 0
    }

    /// Returns how many rights a replica has used although they were [reclaimed](Edit::reclaim).
    ///
    /// The others hold that many rights too many, also after further mints. So they can overdraw the counter each time it runs
    /// low. To end that, have one of them [`grant`](Edit::grant) this amount to the replica.
    #[must_use]
    pub fn owed_by(&self, replica: ReplicaId) -> u64 {
        let (rights, _) = self.rights_of(replica);
        u64::try_from(-rights.min(0)).unwrap_or(u64::MAX)
    }
}

impl Edit<'_, BoundedCounter> {
    /// Moves the [available](BoundedCounter::available) rights of a lost replica to an heir, and returns how many they were.
    /// The value stays as it is.
    ///
    /// Only an edit [in one order](crate::Writer::in_order) may do this, so two heirs never get the same rights.
    ///
    /// The lost replica may have spent or granted rights that nobody here has heard of. Those exist twice afterwards, and the
    /// counter can become [overdrawn](BoundedCounter::is_overdrawn). To rule out that you sell too much, make a sale final only
    /// after two steps: a majority acknowledges it, and then a quorum read finds the counter not overdrawn. The last such read
    /// sees all final sales, so their sum is covered. If late sales arrive, settle what is [owed](BoundedCounter::owed_by).
    ///
    /// ```
    /// use crdt_core::types::counter::BoundedCounter;
    /// use crdt_core::{Causal, ReplicaId, Writer};
    ///
    /// let [van, shop, voters] = [1, 2, 3].map(ReplicaId::from_u128);
    /// let mut stock = Causal::<BoundedCounter>::new();
    /// let _ = stock.try_edit(&mut Writer::new(van), |stock| stock.mint(4))?;
    ///
    /// let (_, moved) = stock.try_edit(&mut Writer::in_order(voters, 0), |stock| stock.reclaim(van, shop))?;
    /// assert_eq!((moved, stock.available(van), stock.available(shop)), (4, 0, 4));
    /// # Ok::<(), crdt_core::EditError>(())
    /// ```
    ///
    /// **Cost.** 24 bytes for each lost replica and each heir.
    ///
    /// # Errors
    /// [`EditError::Red`] in an ordinary edit, or [`EditError::Overflow`]. Nothing changes.
    pub fn reclaim(&mut self, lost: ReplicaId, heir: ReplicaId) -> Result<u64, EditError> {
        if !self.is_in_order() {
            return Err(EditError::Red);
        }
        let amount = self.view().map_or(0, |counter| counter.available(lost));
        if amount == 0 || lost == heir {
            return Ok(0);
        }
        self.write(&|counter, me| {
            counter.patch(me, &[(Part::Reclaimed(lost), amount), (Part::Granted(heir), amount)])
        })?;
        Ok(amount)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::super::{Rights, Total};
    use super::*;
    use crate::codec::{Decoder, Encoder, Ids};
    use crate::{Causal, Delta, Merge, Writer};

    #[test]
    fn rights_move_once_and_a_late_sale_is_not_sold_again() {
        let [van, shop, other, voters] = [1, 2, 3, 4].map(ReplicaId::from_u128);
        let mut driver = Writer::new(van);
        let mut clerk = Writer::new(shop);
        let mut order = Writer::in_order(voters, 0);
        let mut stock = Causal::<BoundedCounter>::new();
        let _ = stock.try_edit(&mut driver, |stock| stock.mint(5)).unwrap();
        let mut away = stock.clone();
        let (late, ()) = away.try_edit(&mut driver, |stock| stock.spend(2)).unwrap();

        assert_eq!(stock.try_edit(&mut clerk, |stock| stock.reclaim(van, shop)).unwrap_err(), EditError::Red);
        let (reclaimed, moved) = stock.try_edit(&mut order, |stock| stock.reclaim(van, shop)).unwrap();
        let (_, again) = stock.try_edit(&mut order, |stock| stock.reclaim(van, other)).unwrap();
        assert_eq!((moved, again, stock.value()), (5, 0, 5));
        assert_eq!(stock.holders().collect::<Vec<_>>(), [(shop, 5)]);

        away.merge(Delta::decode(&reclaimed.encode()).unwrap());
        assert_eq!((away.available(van), away.available(shop), away.is_overdrawn()), (0, 3, false));
        let (sold, ()) = stock.try_edit(&mut clerk, |stock| stock.spend(4)).unwrap();
        stock.merge(late);
        away.merge(sold);
        assert!(stock == away && stock.is_overdrawn() && stock.available(shop) == 0);
    }

    #[test]
    fn rights_that_exist_twice_outlast_a_mint_until_the_debt_is_settled() {
        let is_overdrawn = |settles: bool| {
            let [van, shop, other, voters] = [1, 2, 3, 4].map(ReplicaId::from_u128);
            let [mut driver, mut clerk, mut supplier] = [van, shop, other].map(Writer::new);
            let mut stock = Causal::<BoundedCounter>::new();
            let _ = stock.try_edit(&mut driver, |stock| stock.mint(5)).unwrap();
            let (late, ()) = stock.clone().try_edit(&mut driver, |stock| stock.spend(2)).unwrap();
            let _ = stock.try_edit(&mut Writer::in_order(voters, 0), |stock| stock.reclaim(van, shop)).unwrap();
            stock.merge(late);

            let _ = stock.try_edit(&mut supplier, |stock| stock.mint(10)).unwrap();
            assert_eq!((stock.owed_by(van), stock.owed_by(shop)), (2, 0));
            if settles {
                let _ = stock.try_edit(&mut clerk, |stock| stock.grant(van, 2)).unwrap();
                assert_eq!((stock.owed_by(van), stock.available(van)), (0, 0));
            }

            let known = stock.clone();
            for mut seller in [clerk, supplier] {
                let all = known.available(seller.id());
                stock.merge(known.clone().try_edit(&mut seller, |stock| stock.spend(all)).unwrap().0);
            }
            stock.is_overdrawn()
        };
        assert!(is_overdrawn(false) && !is_overdrawn(true));
    }

    #[test]
    fn a_row_has_one_spelling() {
        use crate::types::counter::totals::Row;

        let ids = Ids::default();
        let written = |row: &Row<Rights>| {
            let mut to = Encoder::new(&ids);
            Rights::write_column(&[row], &mut to);
            to.into_bytes()
        };
        let is_read = |pairs: [(u8, &[u8]); 2]| {
            let mut bytes = written(&Row::of(Rights::default()));
            *bytes.last_mut().unwrap() = 2;
            pairs.iter().for_each(|(id, amount)| bytes.extend([*id; 16].iter().chain(*amount)));
            let mut rows = [Row::of(Rights::default())];
            let read = Rights::read_column(&mut rows, &mut Decoder::new(&bytes, &ids));
            read.inspect(|()| assert_eq!(written(&rows[0]), bytes)).is_ok()
        };

        assert!(is_read([(2, &[5]), (1, &[0, 5])]) && is_read([(1, &[0, 5]), (2, &[0, 5])]));
        assert!(!is_read([(1, &[0, 5]), (2, &[5])]), "a grant after a reclaim");
        assert!(!is_read([(1, &[0, 5]), (1, &[0, 6])]), "one replica twice");
        assert!(!is_read([(1, &[5]), (2, &[0, 0])]), "nothing was reclaimed");
    }
}
