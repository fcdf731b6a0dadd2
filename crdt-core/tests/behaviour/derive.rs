//! A derived struct and one of `fields!` are the same data.

use crdt_core::{Causal, Counter, Crdt, Document, EwFlag, OrMap, ReplicaId, Writer};

#[derive(Clone, Default, Crdt)]
struct Item {
    #[crdt(rename = "count")]
    amount: Counter,
    #[crdt(unknown)]
    rest: Document,
    r#in: EwFlag,
}

#[derive(Clone, Default, Crdt)]
#[crdt(crate = "crdt_core")]
struct Cart {
    items: OrMap<String, Item>,
    #[crdt(unknown)]
    unknown: Document,
}

crdt_core::fields! { struct NewerItem { r#in: EwFlag, count: Counter, gift: EwFlag } }
crdt_core::fields! { struct NewerCart { items: OrMap<String, NewerItem> } }

#[test]
fn renamed_nested_and_unknown_fields_have_the_bytes_of_fields() {
    let (mut derived, mut declared) = (Causal::<Cart>::new(), Causal::<NewerCart>::new());
    let writer = |id| Writer::new(ReplicaId::from_u128(id));
    let _ = derived.edit(&mut writer(1), |cart| {
        cart.items().entry("milk").amount().add(2);
        cart.items().entry("milk").r#in().enable();
    });
    let _ = declared.edit(&mut writer(1), |cart| {
        cart.items().entry("milk").count().add(2);
        cart.items().entry("milk").r#in().enable();
    });
    assert_eq!(derived.encode(), declared.encode());

    let _ = declared.edit(&mut writer(2), |cart| cart.items().entry("milk").gift().enable());
    let read = Causal::<Cart>::decode(&declared.encode()).unwrap();
    assert_eq!(read.items().get("milk").unwrap().amount().value(), 2);
    assert_eq!(read.encode(), declared.encode());
}
