//! Trees, rich text and JSON in a typed struct. With its versions, and its store.

use crdt_core::archive::{Archive, Retention};
use crdt_core::clocks::DotSet;
use crdt_core::types::rich_text::Expand;
use crdt_core::types::tree::Parent;
use crdt_core::{Causal, Json, ReplicaId, RichText, Text, Timestamp, Tree, Value, Writer};
use crdt_sync::RedbStorage;

use crate::common::{NOW, Stored, config};
use crate::save;

crdt_core::fields! { struct Notebook { pages: Tree<Text>, body: RichText, settings: Json } }

/// A notebook, and the same after more edits.
fn states() -> [Causal<Notebook>; 2] {
    let (mut state, mut writer) = (Causal::<Notebook>::new(), Writer::new(ReplicaId::from_u128(1)));
    [1, 2].map(|round| {
        let _ = state.edit(&mut writer, |book| {
            let [plans, notes] = [0, 1].map(|at| book.pages().create(Parent::Root, at).unwrap());
            book.pages().at(plans).unwrap().push("Plans");
            book.pages().move_to(plans, Parent::Node(notes), 0).unwrap();
            book.body().main().insert(0, "Buy milk\n");
            book.body().main().mark(4..8, "bold", true, Expand::After);
            let tags = Value::List(vec!["red".into(), Value::Int(round.into())]);
            book.settings().set(Timestamp::new(round, 0), "/tags", tags).unwrap();
        });
        state.clone()
    })
}

pub(crate) fn write() {
    let ([first, last], mut versions) = (states(), Archive::new());
    versions.save(&first, Some("First"), 1, Retention::default()).unwrap();
    versions.save(&last, None, 2, Retention::default()).unwrap();
    save("notebook.versions", versions.encode());
    save("notebook.state", last.encode());
    save("notebook.json", serde_json::to_vec(&last).unwrap());
    let mut stored = Stored::open(RedbStorage::open("notebook").unwrap(), config(), 2);
    stored
        .replica
        .merge_outside(&Causal::<crdt_core::Document>::decode(&last.encode()).unwrap().to_delta(), &DotSet::new(), NOW)
        .unwrap();
    stored.settle();
    save("notebook.parcel", stored.replica.export_all(NOW).unwrap().0);
}
