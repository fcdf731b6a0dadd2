//! A rule that turns concurrent values into one.

use crate::types::register::Siblings;
use crate::value::Element;
use crate::{Edit, MvRegister};

/// A rule that chooses or computes one value from the concurrent values of an [`MvRegister`]. Every function from
/// [`Siblings`] to a value is a resolver.
///
/// There are two ways to use it:
///
/// - [`MvRegister::resolved`] returns the resolver's value and leaves the register as it is.
/// - [`Edit::settle`] writes the resolver's value over the concurrent ones.
///
/// A merge never calls a resolver, as replicas could then diverge.
///
/// The result may depend only on the set of values. It may not depend on their order, or on how often one of them
/// occurs. `laws::check_resolver` (feature `laws`) tests this.
///
/// ```
/// use crdt_core::types::register::Siblings;
/// use crdt_core::{Causal, Merge, MvRegister, ReplicaId, Writer};
///
/// let longest = |drafts: &Siblings<String>| {
///     drafts.values.iter().max_by_key(|draft| (draft.len(), *draft)).cloned().unwrap_or_default()
/// };
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<MvRegister<String>>::new(), Causal::<MvRegister<String>>::new());
/// let (short, ()) = a.edit(&mut alice, |draft| draft.write("Dear all"));
/// let (long, ()) = b.edit(&mut bob, |draft| draft.write("Dear colleagues"));
/// a.merge(long);
/// b.merge(short);
/// assert_eq!(a.resolved(&longest).as_deref(), Some("Dear colleagues"));
/// assert!(a.is_conflict());                                          // reading leaves the conflict there
///
/// let (settled, wrote) = a.edit(&mut alice, |draft| draft.settle(&longest));
/// assert!(wrote && b.merge(settled));
/// assert_eq!(b.values(), ["Dear colleagues"]);
/// ```
pub trait Resolver<T> {
    /// Returns the one value. This is called only if at least two of the values differ.
    fn resolve(&self, siblings: &Siblings<T>) -> T;
}

impl<T, F: Fn(&Siblings<T>) -> T> Resolver<T> for F {
    fn resolve(&self, siblings: &Siblings<T>) -> T {
        self(siblings)
    }
}

impl<T: Element> MvRegister<T> {
    /// Returns the register's value, or the resolver's if there are different concurrent values. Returns `None` if the
    /// register is empty.
    #[must_use]
    pub fn resolved(&self, resolver: &impl Resolver<T>) -> Option<T> {
        let siblings = self.siblings();
        match siblings.values.first() {
            Some(_) if differ(&siblings) => Some(resolver.resolve(&siblings)),
            first => first.cloned(),
        }
    }
}

impl<T: Element> Edit<'_, MvRegister<T>> {
    /// Writes the resolver's value over the concurrent ones. Returns false, and writes nothing, if all values are
    /// equal.
    ///
    /// Several replicas may settle the same conflict at the same time. They then write equal values, which need not be
    /// settled again.
    pub fn settle(&mut self, resolver: &impl Resolver<T>) -> bool {
        let Some(siblings) = self.view().map(MvRegister::siblings).filter(differ) else { return false };
        self.write(resolver.resolve(&siblings));
        true
    }
}

fn differ<T: PartialEq>(siblings: &Siblings<T>) -> bool {
    siblings.values.array_windows().any(|[one, next]| one != next)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Causal, Merge, ReplicaId, Writer};

    fn largest(siblings: &Siblings<u64>) -> u64 {
        siblings.values.iter().copied().max().unwrap_or(0)
    }

    /// Two replicas that see the values 3 and 5 side by side.
    fn conflict() -> [(Writer, Causal<MvRegister<u64>>); 2] {
        let mut replicas = [1, 2].map(|id| (Writer::new(ReplicaId::from_u128(id)), Causal::<MvRegister<u64>>::new()));
        for ((writer, state), value) in replicas.iter_mut().zip([3u64, 5]) {
            let _ = state.edit(writer, |register| register.write(value));
        }
        meet(&mut replicas);
        replicas
    }

    fn meet([(_, a), (_, b)]: &mut [(Writer, Causal<MvRegister<u64>>); 2]) {
        a.merge(&*b);
        b.merge(&*a);
        assert_eq!(a, b);
    }

    #[test]
    fn replicas_that_settle_at_the_same_time_come_to_rest() {
        let mut replicas = conflict();
        for (writer, state) in &mut replicas {
            assert_eq!(state.values(), [&3, &5]);
            assert_eq!(state.resolved(&largest), Some(5));
            assert!(state.edit(writer, |register| register.settle(&largest)).1);
        }
        meet(&mut replicas);
        for (writer, state) in &mut replicas {
            assert_eq!(state.values(), [&5, &5]);
            assert_eq!(state.resolved(&largest), Some(5));
            let (delta, wrote) = state.edit(writer, |register| register.settle(&largest));
            assert!(!wrote && delta.is_empty());
        }
    }

    #[test]
    fn a_write_concurrent_with_a_settlement_is_not_lost() {
        let mut replicas = conflict();
        let [(settler, a), (author, b)] = &mut replicas;
        let _ = a.edit(settler, |register| register.settle(&largest));
        let _ = b.edit(author, |register| register.write(1u64));
        meet(&mut replicas);
        assert_eq!(replicas[0].1.values(), [&5, &1]);
    }

    #[test]
    fn a_resolver_is_not_asked_where_nothing_is_to_resolve() {
        let never = |_: &Siblings<u64>| -> u64 { panic!("asked without a conflict") };
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        let mut state = Causal::<MvRegister<u64>>::new();
        assert_eq!(state.resolved(&never), None);
        let _ = state.edit(&mut writer, |register| register.write(3u64));
        assert_eq!(state.resolved(&never), Some(3));
        assert!(!state.edit(&mut writer, |register| register.settle(&never)).1);
    }
}
