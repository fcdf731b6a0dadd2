//! The counter that never falls below zero.
//!
//! Each replica writes only its own row, a `Rights`, whose amounts only grow. An edit first computes the amounts that
//! it raises. `complete` turns those into the row to write, and names the older rows that it replaces; see `patch.rs`.
//!
//! A *lineage* is the set of ids that end with the same 8 bytes, which a store can keep when it replaces its id.

mod books;
mod inherit;
mod patch;
mod reclaim;

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::borrow::Borrow;

use super::totals::{Part, Row, Total, Totals, is_totals, read_part};
use crate::clock::dot::Dot;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::collections::ordered::Ordered;
use crate::collections::small::{Large, Nested as _, Sort as _, large};
use crate::state::query::Undoing;
use crate::{Edit, EditError, ReplicaId};
use books::Books;

/// A counter that never falls below zero, although replicas subtract from it without asking each other. Use it for
/// stock, a balance or a quota.
///
/// A replica needs *rights* to subtract. [`mint`](Self::mint) increases the value and gives the replica as many rights.
/// [`spend`](Self::spend) decreases the value and uses up rights. [`grant`](Self::grant) gives rights to another
/// replica. A replica without enough rights gets an error at once, which also says how many rights other replicas have.
///
/// For a lower bound other than zero, mint only the part of the value above the bound.
///
/// | concurrent | result |
/// |---|---|
/// | spend 3 here ∥ spend 4 there | both succeed, if each replica had the rights |
/// | spend the last one here ∥ spend it there | only the replica that has the right succeeds |
/// | grant to b ∥ spend | both succeed, if the replica had rights for both: no right is used twice |
///
/// ```
/// use crdt_core::types::counter::BoundedCounter;
/// use crdt_core::{EditError, Merge, ReplicaId};
///
/// let [shop, van] = [1, 2].map(ReplicaId::from_u128);
/// let mut stock = BoundedCounter::new();
/// stock.mint(shop, 10)?;
/// stock.grant(shop, van, 4)?;
///
/// let mut on_the_road = stock.clone();                               // offline from here on
/// on_the_road.spend(van, 3)?;
/// stock.spend(shop, 6)?;
/// assert_eq!(stock.spend(shop, 1), Err(EditError::InsufficientRights { here: 0, elsewhere: 4 }));
/// stock.merge(&on_the_road);
/// assert_eq!(stock.value(), 1);                                      // never below zero
/// assert_eq!(stock.available(van), 1);
/// assert_eq!(stock.holders().collect::<Vec<_>>(), [(van, 1)]);
/// # Ok::<(), EditError>(())
/// ```
///
/// **Cost.** That of a [`GCounter`](crate::GCounter), and 24 bytes for each pair of replicas between which rights were
/// granted. An edit sends the grants of its replica again, until it has more than 32 receivers. From then on it sends only
/// what it changes, and each further receiver takes about 500 bytes of memory.
///
/// **Limits.** The rights of a lost replica are stuck until the replicas agree to [`reclaim`](Edit::reclaim) them. A replica
/// that has only changed its id can [`inherit`](Edit::inherit) them.
///
/// **Source.** Balegas et al., *Extending Eventually Consistent Cloud Databases for Enforcing Numeric Invariants*,
/// 2015.
///
/// **Choose** [`PnCounter`](crate::PnCounter) if there is no lower bound.
#[derive(Clone, PartialEq, Default)]
pub struct BoundedCounter {
    totals: Large<Totals<Rights>>,
}

/// One replica's row: what it minted, spent, granted and reclaimed, each only growing.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[doc(hidden)]
pub struct Rights {
    minted: u64,
    spent: u64,
    granted: Amounts,
    /// What it took from lost replicas. Hardly any row has that, and it is never empty.
    reclaimed: Option<Box<Amounts>>,
}

/// By replica, ascending; never 0.
type Amounts = Ordered<(ReplicaId, u64)>;

fn amount_of(amounts: &Amounts, replica: ReplicaId) -> u64 {
    let found = amounts.get(amounts.find(|(id, _)| *id < replica));
    found.filter(|(id, _)| *id == replica).map_or(0, |(_, amount)| *amount)
}

/// Says whether the amount of the replica was lower before.
fn raise(amounts: &mut Amounts, replica: ReplicaId, amount: u64) -> bool {
    let at = amounts.find(|(id, _)| *id < replica);
    match amounts.get_mut(at) {
        Some((id, known)) if *id == replica => return known.join(&amount),
        _ => amounts.insert(at, (replica, amount)),
    }
    true
}

impl Rights {
    /// The grants, and then what was reclaimed.
    fn transfers(&self) -> impl Iterator<Item = (Part, u64)> {
        let reclaimed = self.reclaimed.iter().through(|all| all.iter());
        let granted = self.granted.iter().map(|&(to, amount)| (Part::Granted(to), amount));
        granted.chain(reclaimed.map(|&(from, amount)| (Part::Reclaimed(from), amount)))
    }

    /// Says whether the amount was lower before.
    fn raise(&mut self, part: Part, amount: u64) -> bool {
        match part {
            _ if amount == 0 => false,
            Part::Up => self.minted.join(&amount),
            Part::Down => self.spent.join(&amount),
            Part::Granted(to) => raise(self.amounts_mut(false), to, amount),
            Part::Reclaimed(from) => raise(self.amounts_mut(true), from, amount),
        }
    }

    fn transfer_count(&self) -> usize {
        self.granted.len() + self.reclaimed.as_ref().map_or(0, |reclaimed| reclaimed.len())
    }

    fn amounts_mut(&mut self, is_reclaimed: bool) -> &mut Amounts {
        if is_reclaimed { self.reclaimed.get_or_insert_default() } else { &mut self.granted }
    }
}

impl Total for Rights {
    /// Boxed, as the largest data type decides the size of each node of a document.
    type Sum = Option<Box<Books>>;

    fn each_part(&self, mut visit: impl FnMut(Part, u64)) {
        visit(Part::Up, self.minted);
        visit(Part::Down, self.spent);
        self.transfers().for_each(|(part, amount)| visit(part, amount));
    }

    fn amount(&self, part: Part) -> u64 {
        match part {
            Part::Up => self.minted,
            Part::Down => self.spent,
            Part::Granted(to) => amount_of(&self.granted, to),
            Part::Reclaimed(from) => self.reclaimed.as_ref().map_or(0, |all| amount_of(all, from)),
        }
    }

    fn book(books: &mut Self::Sum, owner: ReplicaId, part: Part, change: i128) {
        if change != 0 {
            books.get_or_insert_default().book(owner, part, change);
        }
    }

    fn join(&mut self, other: &Self) -> bool {
        let mut grew = false;
        other.each_part(|part, amount| grew |= self.raise(part, amount));
        grew
    }

    fn since(&self, before: &dyn Fn(Part) -> u64) -> Self {
        let mut row = Self::default();
        self.each_part(|part, amount| _ = row.raise(part, amount.saturating_sub(before(part))));
        row
    }

    fn heap_bytes(rows: &mut dyn Iterator<Item = &Self>, books: &Self::Sum) -> usize {
        let boxed = |amounts: &Amounts| size_of::<Amounts>() + amounts.heap_bytes();
        let rows = rows.map(|row| row.granted.heap_bytes() + row.reclaimed.as_deref().map_or(0, boxed));
        rows.sum::<usize>() + books.as_deref().map_or(0, Books::heap_bytes)
    }

    fn weigh(&self) -> usize {
        // An id in full, and a number.
        28 * self.transfer_count()
    }

    fn write_column(rows: &[impl Borrow<Row<Self>>], to: &mut Encoder<'_>) {
        to.unsigned(rows.len(), |at| rows[at].borrow().total.minted);
        to.unsigned(rows.len(), |at| rows[at].borrow().total.spent);
        for Row { total: rights, .. } in rows.iter().map(Borrow::borrow) {
            to.varint(rights.transfer_count() as u64);
            for (part, amount) in rights.transfers() {
                let (Part::Granted(replica) | Part::Reclaimed(replica)) = part else { continue };
                // In full: a receiver need not have made an edit, so it may be in no table of ids.
                to.raw(&replica.to_bytes());
                if let Part::Reclaimed(_) = part {
                    to.varint(0);
                }
                to.varint(amount);
            }
        }
    }

    fn read_column(rows: &mut [Row<Self>], from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        read_part(rows, from, |rights| &mut rights.minted)?;
        read_part(rows, from, |rights| &mut rights.spent)?;
        for Row { total: rights, .. } in rows {
            let mut before = None;
            for _ in 0..from.count(17)? {
                let replica = ReplicaId::from_bytes(from.raw(16)?.try_into().expect("16 bytes"));
                let (is_reclaimed, amount) = match from.varint()? {
                    0 => (true, from.varint()?),
                    amount => (false, amount),
                };
                if amount == 0 || before >= Some((is_reclaimed, replica)) {
                    return Err(from.error(DecodeErrorKind::NotCanonical));
                }
                before = Some((is_reclaimed, replica));
                rights.amounts_mut(is_reclaimed).push((replica, amount));
            }
        }
        Ok(())
    }
}

impl BoundedCounter {
    /// Makes a counter with the value 0 and no rights.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the sum of all minted amounts minus the sum of all spent ones. It is never below zero.
    ///
    /// If deltas are merged out of causal order, a spent amount may arrive before the minted amount that allowed it.
    /// The value is 0 until that arrives as well.
    #[must_use]
    pub fn value(&self) -> i128 {
        self.balance().max(0)
    }

    fn balance(&self) -> i128 {
        self.totals.sum().as_deref().map_or(0, |books| books.balance)
    }

    /// Returns how much a replica may spend.
    #[must_use]
    pub fn available(&self, replica: ReplicaId) -> u64 {
        let (mut rights, may_exist_twice) = self.rights_of(replica);
        if may_exist_twice {
            rights = rights.min(self.balance());
        }
        u64::try_from(rights.max(0)).unwrap_or(u64::MAX)
    }

    /// What a replica got minus what it gave, and whether any rights were reclaimed.
    fn rights_of(&self, replica: ReplicaId) -> (i128, bool) {
        self.totals.sum().as_deref().map_or((0, false), |books| (books.rights_of(replica), books.reclaimed > 0))
    }

    /// Returns the replicas that may spend something, each with how much, ordered by id. After a
    /// [`reclaim`](Edit::reclaim), the sum can be more than the value.
    pub fn holders(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        let held = |amount: i128| u64::try_from(amount.max(0)).unwrap_or(u64::MAX);
        self.accounts(None, &|_| true)
            .into_iter()
            .map(move |(replica, amount)| (replica, held(amount)))
            .filter(|(_, amount)| *amount > 0)
    }

    /// Returns the balance of rights of each id for which `counts` returns true, sorted by id. A debt is negative. With
    /// `like`, it looks only at the ids in the lineage of that one.
    fn accounts(&self, like: Option<ReplicaId>, counts: &dyn Fn(ReplicaId) -> bool) -> Vec<(ReplicaId, i128)> {
        let Some(books) = self.totals.sum() else { return Vec::new() };
        let mut accounts: Vec<_> = books.accounts(like).filter(|(id, _)| counts(*id)).collect();
        accounts.order_by_key(|(id, _)| *id);
        accounts
    }

    /// Returns how many rights one replica has given to another one so far.
    #[must_use]
    pub fn granted_by(&self, from: ReplicaId, to: ReplicaId) -> u64 {
        self.totals.amount(from, Part::Granted(to))
    }

    /// The dot of some edit of this counter in a causal store.
    pub(crate) fn any_dot(&self) -> Option<Dot> {
        self.totals.any_dot()
    }

    /// The patch that mints.
    fn minted(&self, me: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        self.patch(me, &[(Part::Up, amount)])
    }

    /// The patch that spends.
    fn spent(&self, me: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        self.demand(me, amount)?;
        self.patch(me, &[(Part::Down, amount)])
    }

    /// The patch that grants.
    pub(crate) fn granted(&self, me: ReplicaId, to: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        self.demand(me, amount)?;
        // To oneself: nothing moves.
        self.patch(me, &[(Part::Granted(to), if to == me { 0 } else { amount })])
    }

    fn demand(&self, me: ReplicaId, amount: u64) -> Result<(), EditError> {
        let here = self.available(me);
        if amount <= here {
            return Ok(());
        }
        let all = u64::try_from(self.value()).unwrap_or(u64::MAX);
        Err(EditError::InsufficientRights { here, elsewhere: all.saturating_sub(here) })
    }

    /// Applies a change of this replica's row to a counter outside a `Causal`, and returns the delta. That is empty if
    /// the row raises no amount.
    fn set_alone(&mut self, me: ReplicaId, mut row: Rights) -> Self {
        if self.complete(me, &mut row).is_none() {
            return Self::new();
        }
        let totals = Totals::single(me, row);
        self.totals.merge(&totals);
        Self { totals: large(totals) }
    }

    /// Adds `amount` to the value and gives a replica as many rights, on a counter outside a [`Causal`](crate::Causal).
    /// Returns the delta to send.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if the replica's total would no longer fit in a `u64`. Nothing changes.
    pub fn mint(&mut self, replica: ReplicaId, amount: u64) -> Result<Self, EditError> {
        let row = self.minted(replica, amount)?;
        Ok(self.set_alone(replica, row))
    }

    /// Gives `amount` rights of a replica to another one, on a counter outside a [`Causal`](crate::Causal). Returns the
    /// delta to send.
    ///
    /// # Errors
    /// [`EditError::InsufficientRights`] or [`EditError::Overflow`]. Nothing changes.
    pub fn grant(&mut self, replica: ReplicaId, to: ReplicaId, amount: u64) -> Result<Self, EditError> {
        let row = self.granted(replica, to, amount)?;
        Ok(self.set_alone(replica, row))
    }

    /// Subtracts `amount` from the value and uses up as many rights of a replica, on a counter outside a
    /// [`Causal`](crate::Causal). Returns the delta to send.
    ///
    /// # Errors
    /// [`EditError::InsufficientRights`] or [`EditError::Overflow`]. Nothing changes.
    pub fn spend(&mut self, replica: ReplicaId, amount: u64) -> Result<Self, EditError> {
        let row = self.spent(replica, amount)?;
        Ok(self.set_alone(replica, row))
    }
}

impl Eq for BoundedCounter {}

impl Edit<'_, BoundedCounter> {
    /// Adds `amount` to the value and gives this replica as many rights.
    ///
    /// # Errors
    /// [`EditError::Overflow`] if this replica's total would no longer fit in a `u64`. Nothing changes.
    pub fn mint(&mut self, amount: u64) -> Result<(), EditError> {
        self.write(&|counter, me| counter.minted(me, amount))
    }

    /// Gives `amount` rights of this replica to another one. Rights belong to an id, so a holder that edits several
    /// objects needs a writer that [keeps its id](crate::Writer::resume).
    ///
    /// # Errors
    /// [`EditError::InsufficientRights`] or [`EditError::Overflow`]. Nothing changes.
    pub fn grant(&mut self, to: ReplicaId, amount: u64) -> Result<(), EditError> {
        self.write(&|counter, me| counter.granted(me, to, amount))
    }

    /// Subtracts `amount` from the value and uses up as many rights of this replica.
    ///
    /// # Errors
    /// [`EditError::InsufficientRights`] or [`EditError::Overflow`]. Nothing changes.
    pub fn spend(&mut self, amount: u64) -> Result<(), EditError> {
        self.write(&|counter, me| counter.spent(me, amount))
    }

    /// Makes one edit of this replica's row. `patch` computes the change from the present counter, or fails, as it does
    /// without enough rights. If that raises an amount, the new row is written and those that it replaces are removed.
    fn write(
        &mut self,
        patch: &dyn Fn(&BoundedCounter, ReplicaId) -> Result<Rights, EditError>,
    ) -> Result<(), EditError> {
        let me = self.replica();
        let empty = BoundedCounter::new();
        let counter = self.view().unwrap_or(&empty);
        let mut row = patch(counter, me)?;
        if let Some(observed) = counter.complete(me, &mut row) {
            self.put(row);
            for dot in &observed {
                self.retire_here(*dot);
            }
        }
        Ok(())
    }
}

is_totals!(BoundedCounter, Rights, {
    fn undo(row: &mut Rights, before: Option<&Self>, after: Option<&Self>, undoing: &mut Undoing) {
        Self::reissue(row, before, after, undoing);
    }

    fn rights_at<'s, 'e>(&'s self, row: &'e mut Rights) -> Option<(&'s Self, &'e mut Rights)> {
        Some((self, row))
    }
});
