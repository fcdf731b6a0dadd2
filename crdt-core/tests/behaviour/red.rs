//! Data that only edits in one order can write.

use crdt_core::dot_store::DotStore;
use crdt_core::types::Red;
use crdt_core::types::map::GMap;
use crdt_core::{Causal, Counter, Delta, EditError, Merge, MvRegister, OrMap, ReplicaId, Writer};

type Names = GMap<String, MvRegister<String>>;

crdt_core::fields! { struct Shop { carts: OrMap<String, Counter>, names: Red<Names> } }
crdt_core::fields! { struct Plain { carts: OrMap<String, Counter>, names: Names } }

const ALONE: ReplicaId = ReplicaId::from_u128(1);
const GROUP: ReplicaId = ReplicaId::from_u128(9);

fn shop() -> Causal<Shop> {
    let mut shop = Causal::<Shop>::new();
    let _ = shop.edit(&mut Writer::in_order(GROUP, 0), |shop| {
        shop.carts().entry("ada").add(1);
        shop.names().at("ada").write("user-1")
    });
    shop
}

/// What the edit is refused with; nothing of it may stay.
fn refused(edit: impl FnOnce(&mut <Shop as DotStore>::Cursor<'_>)) -> EditError {
    let (mut shop, mut writer) = (shop(), Writer::new(ALONE));
    let before = shop.clone();
    let outcome = shop.try_edit(&mut writer, |shop| {
        shop.carts().entry("tea").add(2);
        edit(shop);
        Ok::<_, EditError>(())
    });
    assert!(shop == before && writer.last() == 0);
    outcome.unwrap_err()
}

#[test]
fn an_ordinary_edit_neither_writes_nor_removes_red_data_by_any_way() {
    let theirs = shop().live().iter().last().unwrap();
    assert_eq!(refused(|shop| shop.names().at("bob").write("user-2")), EditError::Red);
    assert_eq!(refused(|shop| _ = shop.names().at("ada").clear()), EditError::Red);
    assert_eq!(refused(|shop| shop.names().retire(theirs)), EditError::Red);
    assert_eq!(refused(|shop| shop.carts().retire(theirs)), EditError::Red, "from beside it");
    // What was written beside red data in one order is as any other.
    let mut shop = shop();
    let (_, removed) = shop.edit(&mut Writer::new(ALONE), |shop| shop.carts().remove("ada"));
    assert_eq!(removed, 1);

    // Below the keys of a map, whose cursor takes entries as they are.
    let mut names = Causal::<GMap<String, Red<MvRegister<String>>>>::new();
    let put = names.try_edit(&mut Writer::new(ALONE), |names| {
        names.put((String::from("ada"), String::from("user-2")));
        Ok::<_, EditError>(())
    });
    assert_eq!(put.unwrap_err(), EditError::Red);
}

#[test]
fn red_data_has_the_bytes_of_what_is_in_it_and_comes_from_peers_as_ever() {
    let shop = shop();
    let mut plain = Causal::<Plain>::decode(&shop.encode()).unwrap();
    assert_eq!(plain.encode(), shop.encode());
    let (delta, _) = plain.edit(&mut Writer::new(ALONE), |plain| plain.names().at("bob").write("user-2"));
    let mut shop = shop;
    assert!(shop.merge(Delta::<Shop>::decode(&delta.encode()).unwrap()));
    assert_eq!(shop.names().get("bob").unwrap().values(), ["user-2"]);
    assert_eq!(plain.encode(), shop.encode());
}
