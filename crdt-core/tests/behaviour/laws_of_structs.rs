//! Typed structs under the laws.

use crdt_core::internal::RestoreOp;
use crdt_core::laws::{Enrolled, Refused, Store};
use crdt_core::undo::History;
use crdt_core::{Counter, EwFlag, List, LwwRegister, MvRegister, OrMap, OrSet, PnCounter, Text};

crdt_core::fields! {
    /// A struct whose fields are of every sort: nested, multi-valued, and such as may not be removed.
    struct Cart { items: OrMap<String, Counter>, note: MvRegister<String>, paid: EwFlag, likes: PnCounter }
}
crdt_core::enrol_fields!(Cart {
    items: OrMap<String, Counter>,
    note: MvRegister<String>,
    paid: EwFlag,
    likes: PnCounter,
});

crdt_core::fields! {
    /// A struct that may live under a key.
    struct Task { title: LwwRegister<String>, tags: OrSet<u8>, done: EwFlag }
}
crdt_core::enrol_fields!(Task { title: LwwRegister<String>, tags: OrSet<u8>, done: EwFlag });

crdt_core::fields! {
    /// A struct with one sequence inside another.
    struct Notes { lines: List<Text>, open: EwFlag }
}
crdt_core::enrol_fields!(Notes { lines: List<Text>, open: EwFlag });

crdt_core::fields! {
    /// A counter at the root, where a history can record it.
    struct Likes { count: Counter }
}

impl Enrolled for Likes {
    type Spec = crdt_core::internal::Restoring;

    fn perform(likes: &mut Self::Cursor<'_>, op: &RestoreOp) -> Result<(), Refused> {
        let mut history = History::<Self>::new(1);
        match op {
            RestoreOp::Add(amount) => likes.count().add((*amount).into()),
            _ => _ = history.record(likes, |likes| likes.count().clear()).keep(),
        }
        if *op == RestoreOp::ClearAndUndo {
            history.undo(likes).keep();
        }
        Ok(())
    }

    fn read(&self) -> i128 {
        self.count().value()
    }
}

crdt_test_cases::law_suite! {
    crdt_core;

    restored_counter: Store<Likes>;
    struct_with_a_list_of_texts: Store<Notes>;
    map_of_structs: Store<OrMap<u8, Task>>;
    a_struct: Store<Cart>;
}
