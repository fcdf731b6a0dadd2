//! The disable-wins flag.

use core::fmt;

use alloc::vec::Vec;

use crate::Edit;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Observed, Path};
use crate::state::query::Undoing;
use crate::state::store::DotStore;
use crate::types::siblings::{self, Siblings};

/// A boolean for which disable wins over a concurrent enable. It starts unset.
///
/// | concurrent | result |
/// |---|---|
/// | enable ∥ disable | unset |
/// | enable ∥ enable | set |
/// | disable ∥ disable | unset |
///
/// ```
/// use crdt_core::types::flag::DwFlag;
/// use crdt_core::{Causal, Merge, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<DwFlag>::new(), Causal::<DwFlag>::new());
/// let (yes, ()) = a.edit(&mut alice, |consent| consent.enable());
/// let (no, ()) = b.edit(&mut bob, |consent| consent.disable());
/// a.merge(no);
/// b.merge(yes);
/// assert!(!a.is_set() && !b.is_set());
/// ```
///
/// **Cost.** Every call takes O(1). Stored and sent: one dot per concurrent call. A disable keeps its dot until an
/// enable has seen it. So this flag cannot be a value of an [`OrMap`](crate::OrMap).
///
/// **Source.** The mirror image of [`EwFlag`](crate::EwFlag); Baquero et al., *Pure Operation-Based Replicated Data
/// Types*, 2017.
///
/// **Choose** [`EwFlag`](crate::EwFlag) if "on" must win.
#[derive(Clone, Default)]
pub struct DwFlag {
    /// Calls that no later call has seen: true for an enable.
    calls: Siblings<bool>,
    /// How many of the calls disable it, so that a read need not look at them.
    disables: u32,
}

impl DwFlag {
    /// Returns whether the flag is set.
    #[must_use]
    pub fn is_set(&self) -> bool {
        !self.calls.is_empty() && self.disables == 0
    }
}

impl Edit<'_, DwFlag> {
    /// Sets the flag. A concurrent disable wins over this.
    pub fn enable(&mut self) {
        self.call(true);
    }

    /// Unsets the flag. This wins over every concurrent enable, even if the flag is unset already.
    pub fn disable(&mut self) {
        self.call(false);
    }

    fn call(&mut self, enable: bool) {
        let observed = self.view().map_or_default(|flag| flag.calls.dots());
        self.put(enable);
        for dot in &observed {
            self.retire_here(*dot);
        }
    }
}

impl DotStore for DwFlag {
    type Entry = bool;
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::DwFlag;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(_: u64) -> Self {
        Self::default()
    }

    fn is_bottom(&self) -> bool {
        self.calls.is_empty()
    }

    fn graft(&mut self, dot: Dot, enable: bool) -> SlotId {
        self.disables += u32::from(!enable);
        self.calls.insert(dot, enable)
    }

    fn prune(&mut self, _: Dot, slot: &SlotId) {
        self.disables -= u32::from(!self.calls.get(*slot));
        self.calls.remove(*slot);
    }

    fn entry(&self, _: Dot, slot: &SlotId) -> bool {
        *self.calls.get(*slot)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        self.calls.visit(visit);
    }

    fn observe(&self, _: &bool, _: &mut Path) -> Observed {
        Observed::Flag(self.is_set())
    }

    fn undo(enables: &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        if let (Some(visibility), Some(flag), true) = (undoing.visibility(), now, *enables) {
            for (dot, is_enabling) in flag.calls.sorted() {
                if !is_enabling {
                    visibility.overrule(*dot);
                }
            }
        }
        undoing.rivals_in(now);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let (calls, dots) = Siblings::rows(stores.iter().map(|store| &store.calls));
        to.dots(dots.iter().map(|dots| dots.iter().copied()), 1);
        for enable in calls {
            to.byte(u8::from(*enable));
        }
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let dots = from.dots(count, 1, 1)?;
        let mut calls = Vec::new();
        for _ in 0..siblings::total(&dots) {
            calls.push(match from.byte()? {
                0 => false,
                1 => true,
                other => return Err(from.error(DecodeErrorKind::Unknown(other))),
            });
        }
        let disables = |calls: &Siblings<bool>| calls.iter().filter(|(_, enable)| !enable).count() as u32;
        Ok(Siblings::from_rows(calls, dots).map(|calls| Self { disables: disables(&calls), calls }).collect())
    }

    fn heap_bytes(&self) -> usize {
        self.calls.heap_bytes()
    }
}

/// Flags are equal if both are set or both are unset.
impl PartialEq for DwFlag {
    fn eq(&self, other: &Self) -> bool {
        self.is_set() == other.is_set()
    }
}

impl Eq for DwFlag {}

impl fmt::Debug for DwFlag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.is_set(), f)
    }
}
