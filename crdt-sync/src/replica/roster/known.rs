//! Holds the dots that one member is known to have. Among many writers these are nearly the same for all members. So
//! they share a [`Base`] in memory, and each keeps only the rest.

#[cfg(feature = "drive")]
mod shared;

use std::sync::{Arc, OnceLock};

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::MANY_WRITERS;

#[derive(Default)]
pub(crate) struct Known {
    base: Option<Arc<Base>>,
    /// The dots that are not in the base.
    rest: DotSet,
    /// Both together, once an application has asked for that.
    whole: OnceLock<DotSet>,
}

/// What some member had at one time.
pub(super) struct Base {
    dots: DotSet,
    digest: u64,
    pub(super) runs: usize,
}

impl Known {
    /// Creates a set of these dots without a base.
    pub(crate) fn of(dots: DotSet) -> Self {
        Self { rest: dots, ..Self::default() }
    }

    /// Returns those of these dots that the member lacks. The cost depends on them, and not on what it has.
    pub(crate) fn lacking(&self, dots: &DotSet) -> DotSet {
        match &self.base {
            Some(base) => dots.difference(&base.dots).difference(&self.rest),
            None => dots.difference(&self.rest),
        }
    }

    /// Returns those of these dots that the member has. The cost depends on them, and not on what it has.
    pub(crate) fn among(&self, dots: &DotSet) -> DotSet {
        let mut both = dots.intersection(&self.rest);
        if let Some(base) = &self.base {
            both.union_with(&dots.intersection(&base.dots));
        }
        both
    }

    pub(crate) fn has(&self, dots: &DotSet) -> bool {
        if self.base.is_none() { dots.is_subset(&self.rest) } else { self.lacking(dots).is_empty() }
    }

    pub(crate) fn last(&self, writer: ReplicaId) -> u64 {
        self.base.as_ref().map_or(0, |base| base.dots.last(writer)).max(self.rest.last(writer))
    }

    pub(super) fn has_base(&self) -> bool {
        self.base.is_some()
    }

    pub(crate) fn rest(&self) -> &DotSet {
        &self.rest
    }

    /// Returns the digests of the base, or 0, and of the rest.
    pub(crate) fn digests(&self) -> (u64, u64) {
        (self.base.as_ref().map_or(0, |base| base.digest), self.rest.digest())
    }

    /// Returns an upper bound for the number of runs.
    pub(crate) fn run_count(&self) -> usize {
        self.run_count_of_base() + self.rest.run_count()
    }

    pub(crate) fn to_dot_set(&self) -> DotSet {
        let Some(base) = &self.base else { return self.rest.clone() };
        let mut all = base.dots.clone();
        all.union_with(&self.rest);
        all
    }

    /// Returns base and rest as one set. This takes the memory that sharing saves.
    pub(crate) fn whole(&self) -> &DotSet {
        if self.base.is_none() { &self.rest } else { self.whole.get_or_init(|| self.to_dot_set()) }
    }

    /// Adds dots that the member has. Returns how many runs that took, for the roster's budget, or `None` if nothing
    /// was new or it would take more runs than `room`. `bases` lists the bases of all members, the newest last.
    pub(super) fn add(&mut self, dots: &DotSet, bases: &mut Vec<Arc<Base>>, room: usize) -> Option<usize> {
        let lacking = self.base.is_some().then(|| self.lacking(dots));
        let dots = lacking.as_ref().unwrap_or(dots);
        let runs = dots.run_count();

        // `writers` estimates how many writers the rest would name. Above `MANY_WRITERS`, the member moves to another
        // base, which shortens its rest. That takes a look at all writers. So it is tried only if the dots bring news,
        // and either name too many writers by themselves, or a new base may fit the room.
        let writers = dots.replica_count() + if runs <= room { self.rest.replica_count() } else { 0 };
        let may_have_base = dots.replica_count() > MANY_WRITERS || self.run_count_of_base() + writers <= room;
        if writers > MANY_WRITERS && may_have_base && !dots.is_subset(&self.rest) {
            return self.rebase(dots, bases, room);
        }

        if runs > room {
            return None;
        }

        if let Some(whole) = self.whole.get_mut() {
            whole.union_with(dots);
        }
        self.rest.union_with(dots).then_some(runs)
    }

    fn run_count_of_base(&self) -> usize {
        self.base.as_ref().map_or(0, |base| base.runs)
    }

    /// Goes on from a recent base that leaves a short rest, or else from a new one.
    fn rebase(&mut self, more: &DotSet, bases: &mut Vec<Arc<Base>>, room: usize) -> Option<usize> {
        let mut dots = self.to_dot_set();
        dots.union_with(more);
        let within = bases.iter().rev().take(BASES_TRIED_MAX).filter(|base| base.dots.is_subset(&dots));
        let mut rests = within.map(|base| (base.clone(), dots.difference(&base.dots)));
        let shared = rests.find(|(_, rest)| rest.replica_count() <= MANY_WRITERS * 3 / 4);
        let runs = Some(shared.as_ref().map_or(&dots, |(_, rest)| rest).run_count()).filter(|runs| *runs <= room)?;
        let (base, rest) = shared.unwrap_or_else(|| {
            let base = Base::of(dots);
            bases.push(base.clone());
            (base, DotSet::new())
        });
        *self = Self { base: Some(base), ..Self::of(rest) };
        Some(runs)
    }

    /// Forgets all known dots that are not among `dots`, when the roster takes too much memory. Bases are shared, so
    /// the caller has already trimmed each once with `Base::cut`, and `cut` pairs each old base with its replacement.
    pub(super) fn retain(&mut self, dots: &DotSet, cut: &[[Arc<Base>; 2]]) {
        if let Some(base) = &mut self.base
            && let Some([_, left]) = cut.iter().find(|[old, _]| Arc::ptr_eq(base, old))
        {
            *base = left.clone();
        }
        self.rest = self.rest.intersection(dots);
        self.whole = OnceLock::new();
    }
}

impl Base {
    /// Creates a shared base, and caches its digest and its number of runs.
    pub(super) fn of(dots: DotSet) -> Arc<Self> {
        Arc::new(Self { digest: dots.digest(), runs: dots.run_count(), dots })
    }

    /// Replaces a base that is not within these dots. Returns the old one and the new one.
    pub(super) fn cut(base: &mut Arc<Self>, dots: &DotSet) -> Option<[Arc<Self>; 2]> {
        let left = (!base.dots.is_subset(dots)).then(|| Self::of(base.dots.intersection(dots)))?;
        Some([core::mem::replace(base, left.clone()), left])
    }
}

/// Each try may take a look at all writers.
const BASES_TRIED_MAX: usize = 4;
