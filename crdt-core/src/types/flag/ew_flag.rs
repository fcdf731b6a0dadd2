//! The enable-wins flag.

use core::fmt;

use alloc::vec::Vec;

use crate::Edit;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Observed, Path};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::siblings::Siblings;

/// A boolean for which enable wins over a concurrent disable. It starts unset.
///
/// | concurrent | result |
/// |---|---|
/// | enable ∥ disable | set: the disable had not seen that enable |
/// | enable ∥ enable | set |
/// | disable ∥ disable | unset |
///
/// ```
/// use crdt_core::{Causal, EwFlag, Merge, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<EwFlag>::new();
/// let (delta, ()) = a.edit(&mut alice, |alarm| alarm.enable());
/// let mut b = Causal::<EwFlag>::new();
/// b.merge(delta);
/// let (off, ()) = a.edit(&mut alice, |alarm| alarm.disable());
/// let (on, ()) = b.edit(&mut bob, |alarm| alarm.enable());
/// a.merge(on);
/// b.merge(off);
/// assert!(a.is_set() && b.is_set());
/// ```
///
/// **Cost.** Every call takes O(1). Stored and sent: one dot per concurrent enable, nothing if the flag is unset.
///
/// **Source.** Almeida et al. 2018, section 7.3.3; Riak's `riak_dt_od_flag`.
///
/// **Choose** [`DwFlag`](crate::types::flag::DwFlag) if "off" must win, as with consent.
#[derive(Clone, Default)]
pub struct EwFlag {
    enables: Siblings<()>,
}

impl EwFlag {
    pub(crate) fn enables(&self) -> usize {
        self.enables.len()
    }

    /// Returns whether the flag is set.
    #[must_use]
    pub fn is_set(&self) -> bool {
        !self.enables.is_empty()
    }
}

impl Edit<'_, EwFlag> {
    /// Sets the flag. This wins over every concurrent disable, even if the flag is set already.
    pub fn enable(&mut self) {
        let observed = self.view().map_or_default(|flag| flag.enables.dots());
        self.put(());
        for dot in &observed {
            self.retire_here(*dot);
        }
    }

    /// Unsets the flag. A concurrent enable wins over this.
    pub fn disable(&mut self) {
        self.retire_all();
    }
}

impl DotStore for EwFlag {
    type Entry = ();
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::EwFlag;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.enables.is_empty()
    }

    fn graft(&mut self, dot: Dot, (): ()) -> SlotId {
        self.enables.insert(dot, ())
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        row.graft(self, (), visit);
        Some(())
    }

    fn prune(&mut self, _: Dot, slot: &SlotId) {
        self.enables.remove(*slot);
    }

    fn entry(&self, _: Dot, _: &SlotId) {}

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        self.enables.visit(visit);
    }

    fn observe(&self, (): &(), _: &mut Path) -> Observed {
        Observed::Flag(self.is_set())
    }

    fn undo((): &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        undoing.rivals_in(now);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let (_, dots) = Siblings::rows(stores.iter().map(|store| &store.enables));
        // No values beside them, so each dot takes a byte of its own: a byte may not promise sixteen entries.
        to.dots(dots.iter().map(|dots| dots.iter().copied()), 1);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let dots = from.dots(count, 1, 0)?;
        Ok(Siblings::from_rows(core::iter::repeat(()), dots).map(|enables| Self { enables }).collect())
    }

    fn heap_bytes(&self) -> usize {
        self.enables.heap_bytes()
    }
}

impl Removable for EwFlag {}

/// Flags are equal if both are set or both are unset.
impl PartialEq for EwFlag {
    fn eq(&self, other: &Self) -> bool {
        self.is_set() == other.is_set()
    }
}

impl Eq for EwFlag {}

impl fmt::Debug for EwFlag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.is_set(), f)
    }
}
