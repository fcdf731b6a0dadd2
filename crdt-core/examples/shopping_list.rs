//! A struct of CRDTs on two devices that exchange deltas as bytes: `cargo run --example shopping_list`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use crdt_core::DecodeError;
use crdt_core::textbook::*;

fields! {
    /// The type of each field says what happens when two devices change it at the same time.
    struct Shopping { items: OrSet<String>, shop: MvRegister<String> }
}

fn main() -> Result<(), DecodeError> {
    let mut phone = Causal::<Shopping>::new();
    let mut ada = Writer::new(ReplicaId::from_u128(1));

    let mut laptop = Causal::<Shopping>::new();
    let mut ben = Writer::new(ReplicaId::from_u128(2));

    // An edit returns its delta, which any transport can carry.
    let (delta, _) = phone.edit(&mut ada, |list| list.items().insert("tea"));
    laptop.merge(Delta::<Shopping>::decode(&delta.encode())?);

    // Offline, Ada removes the tea while Ben adds it again, and each of them chooses a shop.
    let (of_ada, ()) = phone.edit(&mut ada, |list| {
        list.items().remove("tea");
        list.shop().write("the market");
    });
    let (of_ben, ()) = laptop.edit(&mut ben, |list| {
        list.items().insert("tea");
        list.shop().write("the corner shop");
    });
    phone.merge(Delta::<Shopping>::decode(&of_ben.encode())?);
    laptop.merge(Delta::<Shopping>::decode(&of_ada.encode())?);

    // The insertion wins over the removal, and the register keeps both shops until somebody decides.
    println!("items: {:?}", Vec::from_iter(phone.items().iter()));
    println!("shop: {:?}", phone.shop().values());
    assert!(phone.items().contains("tea") && phone.shop().is_conflict());
    assert_eq!(phone, laptop);
    Ok(())
}

#[test]
fn it_runs_to_its_end() {
    main().unwrap();
}
