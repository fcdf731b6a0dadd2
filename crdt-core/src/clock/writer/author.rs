//! Who counts in a clock, or in a counter that stands alone.

use super::Writer;
use super::lanes::Progress;
use crate::{ReplicaId, VersionVector};

/// Who edits a [`VersionVector`], a [`GCounter`](crate::GCounter) or a [`PnCounter`](crate::PnCounter): `&mut` a
/// [`Writer`], or a bare [`ReplicaId`].
///
/// A bare id counts on from what the object has. In a clone, an older save or an emptied object it therefore repeats a
/// count, and an edit is lost. A writer prevents that.
///
/// If `me` is a `&mut Writer` already, pass `&mut *me`, so that you can use it again.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is no author",
    note = "pass `&mut me`, where `let mut me = Writer::random()`"
)]
pub trait Author {
    /// What [`VersionVector::increment`] returns: the delta for a writer, and the new count for a bare id.
    type Tick;

    /// Returns the id under which an object is edited. It has these `ids`, with these `totals`.
    #[doc(hidden)]
    fn id_for<I: Iterator<Item = ReplicaId>>(
        &mut self,
        ids: impl FnOnce() -> I,
        totals: impl Fn(ReplicaId) -> [u64; 2],
    ) -> ReplicaId;

    /// Notes the totals of that id after the edit.
    #[doc(hidden)]
    fn counted(&mut self, totals: [u64; 2]);

    #[doc(hidden)]
    fn tick(id: ReplicaId, count: u64) -> Self::Tick;
}

impl Author for ReplicaId {
    type Tick = u64;

    #[inline]
    fn id_for<I>(&mut self, _: impl FnOnce() -> I, _: impl Fn(ReplicaId) -> [u64; 2]) -> ReplicaId {
        *self
    }

    #[inline]
    fn counted(&mut self, _: [u64; 2]) {}

    #[inline]
    fn tick(_: ReplicaId, count: u64) -> u64 {
        count
    }
}

impl Author for &mut Writer {
    type Tick = VersionVector;

    #[inline]
    fn id_for<I: Iterator<Item = ReplicaId>>(
        &mut self,
        ids: impl FnOnce() -> I,
        totals: impl Fn(ReplicaId) -> [u64; 2],
    ) -> ReplicaId {
        self.choose_lane(ids, |id| Progress { dots: 0, totals: totals(id) });
        self.id
    }

    #[inline]
    fn counted(&mut self, totals: [u64; 2]) {
        self.progress.totals = totals;
    }

    #[inline]
    fn tick(id: ReplicaId, count: u64) -> VersionVector {
        VersionVector::single(id, count)
    }
}
