//! The counter that never falls below zero.

mod inherit;
mod reclaim;

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::totals::{Total, Totals, is_totals};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::ordered::Ordered;
use crate::small::BTreeMap;
use crate::{Dot, Edit, EditError, ReplicaId, Undoing};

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
/// use crdt_core::{BoundedCounter, EditError, Merge, ReplicaId};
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
/// granted. An edit sends all grants of its replica again, and [`available`](Self::available) looks at them.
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
    totals: Totals<Rights>,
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
    fn granted_to(&self, replica: ReplicaId) -> u64 {
        amount_of(&self.granted, replica)
    }

    /// Visits the grants, and then what was reclaimed, as negative amounts.
    fn each_transfer(&self, visit: &mut dyn FnMut(ReplicaId, i128)) {
        self.granted.iter().for_each(|(to, amount)| visit(*to, i128::from(*amount)));
        if let Some(reclaimed) = &self.reclaimed {
            reclaimed.iter().for_each(|(from, amount)| visit(*from, -i128::from(*amount)));
        }
    }

    fn transfer_count(&self) -> usize {
        self.granted.len() + self.reclaimed.as_ref().map_or(0, |reclaimed| reclaimed.len())
    }

    fn amounts_mut(&mut self, is_reclaimed: bool) -> &mut Amounts {
        if is_reclaimed { self.reclaimed.get_or_insert_default() } else { &mut self.granted }
    }
}

/// All rows together.
#[derive(Clone, Default)]
pub(super) struct Books {
    /// What was minted and not spent.
    balance: i128,
    /// For each replica, what it was granted minus what was reclaimed from it, unless that is 0.
    received: BTreeMap<ReplicaId, i128>,
    /// The rights of all ids of a lineage together, unless they are 0.
    lineages: BTreeMap<ReplicaId, i128>,
    /// How many rows have reclaimed something.
    reclaims: i64,
}

/// The one id that stands for all of a lineage.
fn lineage_of(replica: ReplicaId) -> ReplicaId {
    ReplicaId::from_u128(replica.words().1.into())
}

fn book(accounts: &mut BTreeMap<ReplicaId, i128>, replica: ReplicaId, amount: i128) {
    let account = accounts.entry(replica).or_default();
    *account += amount;
    if *account == 0 {
        accounts.remove(&replica);
    }
}

impl Total for Rights {
    /// Boxed, as the largest data type decides the size of each node of a document.
    type Sum = Option<Box<Books>>;

    fn add_to(&self, owner: ReplicaId, books: &mut Self::Sum, sign: i128) {
        let books = books.get_or_insert_default();
        let mut own = i128::from(self.minted) - i128::from(self.spent);
        books.balance += sign * own;
        books.reclaims += sign as i64 * i64::from(self.reclaimed.is_some());
        self.each_transfer(&mut |replica, amount| {
            own -= amount;
            book(&mut books.received, replica, sign * amount);
            book(&mut books.lineages, lineage_of(replica), sign * amount);
        });
        book(&mut books.lineages, lineage_of(owner), sign * own);
    }

    fn join(&mut self, other: &Self) -> bool {
        let mut grew = self.minted.join(&other.minted) | self.spent.join(&other.spent);
        other.each_transfer(&mut |replica, amount| {
            grew |= raise(self.amounts_mut(amount < 0), replica, amount.unsigned_abs() as u64);
        });
        grew
    }

    fn since(&self, before: &Self, writer: ReplicaId) -> Self {
        let (minted, spent) = (self.minted.saturating_sub(before.minted), self.spent.saturating_sub(before.spent));
        let (mut row, mut lacking) =
            (Self { minted, spent, ..Self::default() }, i128::from(spent) - i128::from(minted));
        self.each_transfer(&mut |replica, amount| {
            let earlier = if amount < 0 { before.reclaimed.as_deref() } else { Some(&before.granted) };
            let more = (amount.unsigned_abs() as u64).saturating_sub(earlier.map_or(0, |all| amount_of(all, replica)));
            if more > 0 {
                raise(row.amounts_mut(amount < 0), replica, more);
                lacking += amount.signum() * i128::from(more);
            }
        });
        // The edits have used rights of the old id. Whoever reclaims the rest of them later must not get these.
        if lacking > 0 {
            raise(row.amounts_mut(true), writer, u64::try_from(lacking).unwrap_or(u64::MAX));
        }
        row
    }

    fn weigh(&self) -> usize {
        // An id in full, and a number.
        28 * self.transfer_count()
    }

    fn write_column(totals: &[&Self], to: &mut Encoder<'_>) {
        to.unsigned(totals.len(), |at| totals[at].minted);
        to.unsigned(totals.len(), |at| totals[at].spent);
        for rights in totals {
            to.varint(rights.transfer_count() as u64);
            rights.each_transfer(&mut |replica, amount| {
                // In full: a receiver need not have made an edit, so it may be in no table of ids.
                to.raw(&replica.to_bytes());
                if amount < 0 {
                    to.varint(0);
                }
                to.varint(amount.unsigned_abs() as u64);
            });
        }
    }

    fn read_column(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let minted = from.column::<u64>(count)?;
        let spent = from.column::<u64>(count)?;
        let mut rows = Vec::new();
        for (minted, spent) in minted.into_iter().zip(spent) {
            let (mut rights, mut before) = (Self { minted, spent, ..Self::default() }, None);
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
            rows.push(rights);
        }
        Ok(rows)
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
        let (sum, row) = (self.totals.sum(), self.totals.of(replica));
        let Some(books) = sum.as_deref() else { return (0, false) };
        let mut rights = books.received.get(&replica).unwrap_or(&0) + i128::from(row.minted) - i128::from(row.spent);
        row.each_transfer(&mut |_, amount| rights -= amount);
        (rights, books.reclaims > 0)
    }

    /// Returns the replicas that may spend something, each with how much, ordered by id. After a
    /// [`reclaim`](Edit::reclaim), the sum can be more than the value.
    pub fn holders(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        let held = |amount: i128| u64::try_from(amount.max(0)).unwrap_or(u64::MAX);
        self.accounts()
            .into_iter()
            .map(move |(replica, amount)| (replica, held(amount)))
            .filter(|(_, amount)| *amount > 0)
    }

    /// What each replica got minus what it gave.
    fn accounts(&self) -> BTreeMap<ReplicaId, i128> {
        let mut accounts = BTreeMap::<ReplicaId, i128>::new();
        self.each_booking(&mut |replica, amount| *accounts.entry(replica).or_default() += amount);
        accounts
    }

    /// Visits all that replicas got, and as negative amounts all that they gave.
    fn each_booking(&self, book: &mut dyn FnMut(ReplicaId, i128)) {
        for (owner, row) in self.totals.each() {
            let mut own = i128::from(row.minted) - i128::from(row.spent);
            row.each_transfer(&mut |other, amount| {
                own -= amount;
                book(other, amount);
            });
            book(owner, own);
        }
    }

    /// Returns how many rights one replica has given to another one so far.
    #[must_use]
    pub fn granted_by(&self, from: ReplicaId, to: ReplicaId) -> u64 {
        self.totals.of(from).granted_to(to)
    }

    /// The dot of some edit of this counter in a causal store.
    pub(crate) fn any_dot(&self) -> Option<Dot> {
        self.totals.any_dot()
    }

    /// The dots of the rows that a new row of a replica replaces. `None` if it changes nothing.
    pub(crate) fn replaced_by(&self, me: ReplicaId, row: &Rights) -> Option<impl IntoIterator<Item = Dot> + use<>> {
        (*row != self.totals.of(me)).then(|| self.totals.dots_of(me))
    }

    /// The row of a replica after minting.
    fn minted(&self, me: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        let mut row = self.totals.of(me);
        row.minted = row.minted.checked_add(amount).ok_or(EditError::Overflow)?;
        Ok(row)
    }

    /// The row of a replica after spending.
    fn spent(&self, me: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        self.demand(me, amount)?;
        let mut row = self.totals.of(me);
        row.spent = row.spent.checked_add(amount).ok_or(EditError::Overflow)?;
        Ok(row)
    }

    /// The row of a replica after granting.
    pub(crate) fn granted(&self, me: ReplicaId, to: ReplicaId, amount: u64) -> Result<Rights, EditError> {
        self.demand(me, amount)?;
        let mut row = self.totals.of(me);
        // To oneself: nothing moves.
        if to != me && amount > 0 {
            let granted = row.granted_to(to).checked_add(amount).ok_or(EditError::Overflow)?;
            raise(&mut row.granted, to, granted);
        }
        Ok(row)
    }

    fn demand(&self, me: ReplicaId, amount: u64) -> Result<(), EditError> {
        let here = self.available(me);
        if amount <= here {
            return Ok(());
        }
        let all = u64::try_from(self.value()).unwrap_or(u64::MAX);
        Err(EditError::InsufficientRights { here, elsewhere: all.saturating_sub(here) })
    }

    fn set_alone(&mut self, me: ReplicaId, row: Rights) -> Self {
        if row == self.totals.of(me) {
            return Self::new();
        }
        self.totals.change_alone(me, |total| total.clone_from(&row));
        Self { totals: Totals::single(me, row) }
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

    /// Gives `amount` rights of this replica to another one.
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

    fn write(
        &mut self,
        row: &dyn Fn(&BoundedCounter, ReplicaId) -> Result<Rights, EditError>,
    ) -> Result<(), EditError> {
        let me = self.replica();
        let (row, before, observed) = match self.view() {
            Some(counter) => (row(counter, me)?, counter.totals.of(me), counter.totals.dots_of(me)),
            None => (row(&BoundedCounter::new(), me)?, Rights::default(), Default::default()),
        };
        if row != before {
            self.put(row);
            observed.iter().for_each(|dot| self.retire(*dot));
        }
        Ok(())
    }
}

is_totals!(BoundedCounter, Rights, {
    fn undo(row: &mut Rights, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        Totals::reissue(row, now.map(|counter| &counter.totals), undoing);
    }

    fn rights_at<'s, 'e>(&'s self, row: &'e mut Rights) -> Option<(&'s Self, &'e mut Rights)> {
        Some((self, row))
    }
});
