//! Rights of bounded counters, for replicas that ask each other for them and need not know the type of the data.
//!
//! A replica names a counter by a delta with one entry of it, as that holds the path to the counter. At the end of the
//! path lie the [`Rights`] of one replica.

use crate::state::causal::Causal;
use crate::state::edit::Transaction;
use crate::state::store::DotStore;
use crate::types::counter::{BoundedCounter, Rights};
use crate::{Delta, EditError, ReplicaId, Writer};

impl<S: DotStore> Causal<S> {
    /// Returns a delta that says where a [`BoundedCounter`] of this state lies, and no more. `None` if nobody has edited
    /// the counter.
    ///
    /// Other replicas find their copy of the counter with it: [`rights_counter`](Self::rights_counter),
    /// [`grant_rights`](Self::grant_rights). It is not to be merged.
    #[must_use]
    pub fn rights_entry(&self, counter: &BoundedCounter) -> Option<Delta<S>> {
        let dot = counter.any_dot()?;
        let mut entry = self.held.entry(dot)?;
        *self.held.store.rights_at(&mut entry)?.1 = Rights::default();
        Some(Delta::of_entry(dot, entry))
    }

    /// Returns the [`BoundedCounter`] that such an [entry](Self::rights_entry) names, if this state has it.
    #[must_use]
    pub fn rights_counter(&self, entry: &Delta<S>) -> Option<&BoundedCounter> {
        let (_, mut entry) = entry.entries().next()?;
        self.held.store.rights_at(&mut entry).map(|(counter, _)| counter)
    }

    /// Gives rights of the writer's replica to another one, in the counter that such an [entry](Self::rights_entry) names.
    /// This is the edit that [`grant`](crate::Edit::grant) makes. If there is no such counter here, nothing changes. The
    /// finished delta is passed to `allow`, whose error undoes the edit.
    ///
    /// ```
    /// use crdt_core::types::counter::BoundedCounter;
    /// use crdt_core::types::map::GMap;
    /// use crdt_core::{Causal, Document, Merge, ReplicaId, Writer};
    ///
    /// crdt_core::fields! { struct Shop { stock: GMap<String, BoundedCounter> } }
    ///
    /// let (mut north, south) = (Writer::new(ReplicaId::from_u128(1)), ReplicaId::from_u128(2));
    /// let mut shop = Causal::<Shop>::new();
    /// let (minted, _) = shop.edit(&mut north, |shop| shop.stock().at("tea").mint(5));
    /// let place = shop.rights_entry(shop.stock().get("tea").unwrap()).unwrap();
    ///
    /// // Also where the type is not known.
    /// let mut any = Causal::<Document>::new();
    /// any.merge(crdt_core::Delta::decode(&minted.encode()).unwrap());
    /// let place = crdt_core::Delta::decode(&place.encode()).unwrap();
    /// let granted = any.grant_rights(&mut north, &place, south, 2, |_| Ok(()))?;
    /// shop.merge(crdt_core::Delta::decode(&granted.encode()).unwrap());
    /// assert_eq!(shop.stock().get("tea").unwrap().available(south), 2);
    /// # Ok::<(), crdt_core::EditError>(())
    /// ```
    ///
    /// # Errors
    /// As [`grant`](crate::Edit::grant), as [`try_edit`](Self::try_edit), and what `allow` returns. Nothing has changed then.
    pub fn grant_rights(
        &mut self,
        writer: &mut Writer,
        entry: &Delta<S>,
        to: ReplicaId,
        amount: u64,
        allow: impl FnOnce(&Delta<S>) -> Result<(), EditError>,
    ) -> Result<Delta<S>, EditError> {
        self.write_rights(writer, entry, &|counter, me| counter.granted(me, to, amount), allow)
    }

    /// Like [`grant_rights`](Self::grant_rights), for the edit that [`inherit`](crate::Edit::inherit) makes.
    ///
    /// # Errors
    /// As [`inherit`](crate::Edit::inherit), as [`try_edit`](Self::try_edit), and what `allow` returns. Nothing has changed then.
    pub fn inherit_rights(
        &mut self,
        writer: &mut Writer,
        entry: &Delta<S>,
        is_own: &dyn Fn(ReplicaId) -> bool,
        allow: impl FnOnce(&Delta<S>) -> Result<(), EditError>,
    ) -> Result<Delta<S>, EditError> {
        self.write_rights(writer, entry, &|counter, me| counter.inherited(me, None, is_own), allow)
    }

    /// Edits the writer's row in the counter that `entry` names, without a typed cursor. `next_row` computes the
    /// amounts to raise, and `allow` may refuse the finished delta, which undoes the edit. The delta is empty if there
    /// is no such counter, or if no amount grows.
    fn write_rights(
        &mut self,
        writer: &mut Writer,
        entry: &Delta<S>,
        next_row: &dyn Fn(&BoundedCounter, ReplicaId) -> Result<Rights, EditError>,
        allow: impl FnOnce(&Delta<S>) -> Result<(), EditError>,
    ) -> Result<Delta<S>, EditError> {
        let mut delta = Delta::with_seed(self.held.live.seed());
        let Some((_, mut entry)) = entry.entries().next() else { return Ok(delta) };

        writer.turn_to(&self.seen);

        // Reuse the entry for its path, and put the new row into it.
        let Some((counter, row)) = self.held.store.rights_at(&mut entry) else { return Ok(delta) };
        *row = next_row(counter, writer.replica())?;

        // Add the amounts that the row has to repeat, and find the writer's old rows that it replaces.
        let Some(replaced) = counter.complete(writer.replica(), row) else { return Ok(delta) };

        // The transaction is undoable: unless it is committed, dropping it rolls the edit back.
        let mut transaction = Transaction::new(self, writer, &mut delta, true);
        transaction.root().put_copy(entry);
        for dot in replaced {
            transaction.root().retire_here(dot);
        }
        if let Some(refusal) = transaction.refusal() {
            return Err(refusal);
        }

        allow(transaction.delta())?;
        transaction.commit();
        Ok(delta)
    }
}
