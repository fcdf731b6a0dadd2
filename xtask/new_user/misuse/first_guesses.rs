// says: VersionVector` counts for a replica, with `increment`
// says: PnCounter` counts for a replica, with `increment`
// says: write `clock.increment(&mut me)`, `counter.increment(&mut me, 1)?`
// says: versions are compared with `compare`
// says: GCounter` has no operations to apply
// says: other replicas call `merge` with the delta
// says: GCounter` is read without a context
// says: MvRegister<u8>>` is read without a context
// says: a counter has `value()`
// says: OrSet<u8>` is edited and merged as part of a `Causal`
// says: make the state with `new()` instead of `default()`, and write its type as `Causal<
// says: OrSet<u8>>` is changed only inside an edit
// says: MvRegister<u8>>` is changed only inside an edit
// says: Counter>>` is changed only inside an edit
// says: LwwRegister<u8>` needs a time and a writer
// says: write `register.write(&mut writer, Timestamp::now(), value)`
// says: an `OrSet` from `new()` has `insert(&mut writer, x)`
// says: write `let (delta, _) = state.edit(&mut writer, |data| ...)`
// says: hints::CallThisInsideEdit
use crdt_core::textbook::*;

fn through_a_reference(set: &mut Causal<OrSet<u8>>) {
    set.add(1);
}

fn main() {
    let id = ReplicaId::from_u128(1);
    VersionVector::new().inc(id);
    VersionVector::new().concurrent(&VersionVector::new());
    PnCounter::new().dec(id);
    GCounter::new().apply(GCounter::new());
    GCounter::new().read();
    OrSet::<u8>::default().merge(OrSet::<u8>::default());
    OrSet::<u8>::new().add(1);
    MvRegister::<u8>::new().set(1);
    MvRegister::<u8>::new().read();
    OrMap::<u8, Counter>::new().update(1, |count| count);
    LwwRegister::<u8>::new().set(1);
}
