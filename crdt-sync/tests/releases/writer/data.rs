//! Every data type, and every form of canonical bytes.

use crdt_core::codec::{Canonical as _, Decoder, Ids};
use crdt_core::lattice::Max;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::values::Float;
use crdt_core::{
    Causal, Delta, Document, Edit, GCounter, GSet, LwwRegister, Merge as _, PnCounter, Timestamp, Value, Writer,
};

use crate::common::{NOW, id};
use crate::save;

pub(crate) fn every_kind(document: &mut Edit<'_, Document>) {
    let stamp = Timestamp::new(NOW.wall.0, 1);
    document.g_counter("views").increment(3).unwrap();
    document.pn_counter("score").increment(5).unwrap();
    document.pn_counter("score").decrement(7).unwrap();
    document.bounded_counter("seats").mint(10).unwrap();
    document.bounded_counter("seats").grant(id(2), 4).unwrap();
    document.bounded_counter("seats").spend(1).unwrap();
    document.counter("likes").add(-6);
    document.lww("title").write(stamp, "Größe");
    document.register("owner").write("ada");
    document.flag("open").enable();
    document.dw_flag("public").enable();
    document.g_set("values").insert(every_value());
    (0..40_u64).for_each(|number| _ = document.set("numbers").insert(number));
    document.rw_set("members").insert("ada");
    document.rw_set("members").remove("eve");
    document.map("stock").counter("milk").add(2);
    document.lww_map("settings").insert(stamp, "theme", "dark");
    document.lww_map("settings").remove(stamp, "font");
    document.record("address").register("city").write("Oslo");
    document.grow_map("halls").g_counter("east").increment(8).unwrap();
    document.text("note").push("hello, wide 🌍");
    document.text("note").remove(5..11);
    ["wash", "cook"].into_iter().for_each(|chore| document.list("chores").push().register(()).write(chore));
    document.list("chores").move_to(1, 0);
}

/// What is done offline after [`every_kind`].
pub(crate) fn unsent(document: &mut Edit<'_, Document>) {
    document.set("numbers").remove(&Value::Int(7));
    document.register("draft").write("not sent yet");
    // Entries under a long key may share a row.
    (0..40_u64).for_each(|number| _ = document.map("stock").set("long ".repeat(100)).insert(number));
}

fn every_value() -> Value {
    // The record `{ a: null }`, which the releases construct in different ways.
    let record = Decoder::new(&[9, 1, 1, b'a', 0], &Ids::default()).value().unwrap();
    let float = Value::Float(Float::new(1.5).unwrap());
    Value::List(vec![
        Value::Null,
        Value::Bool(true),
        Value::Int(-300),
        float,
        "text".into(),
        Value::Bytes(vec![0, 255]),
        record,
    ])
}

/// A map of 300 structs, each with a field of its own. No cursor makes a struct in a map, so the entries come as bytes.
pub(crate) fn wide() -> Causal<Document> {
    let mut state = Causal::<Document>::new();
    for number in 1..=300_u128 {
        let name = format!("{number:03}").into_bytes();
        let map = [&[14, 1, 4][..], b"wide", &[12, 1, 7, 3], &name, &[1, 14, 1, 3], &name, &[7, 0x80]].concat();
        state.merge(Delta::<Document>::decode(&[&[0xC1, 0x41][..], &number.to_be_bytes(), &map].concat()).unwrap());
    }
    state
}

pub(crate) fn write() {
    let (mut state, mut writer) = (Causal::<Document>::new(), Writer::new(id(1)));
    let (first, ()) = state.edit(&mut writer, every_kind);
    let (second, ()) = state.edit(&mut writer, unsent);
    save("alone.state", state.encode());
    save("alone.json", serde_json::to_vec(&state).unwrap());
    crate::save_list("alone.deltas", [first.encode(), second.encode()]);
    crate::save_list("alone.dots", [state.live().encode(), state.seen().version().encode(), state.summary().encode()]);
    save("alone.anchor", state.text("note").unwrap().anchor(3, crdt_core::types::Side::After).encode());
    let plain = [
        GCounter::new().increment(id(1), 3).unwrap().encode(),
        PnCounter::new().decrement(id(1), 4).unwrap().encode(),
        BoundedCounter::new().mint(id(1), 5).unwrap().encode(),
        GSet::<u64>::new().insert(6_u64).encode(),
        LwwRegister::<u64>::new().write_alone(Timestamp::new(1, 0), id(1), 7_u64).encode(),
        Max(8_u64).encode(),
        every_value().encode(),
    ];
    crate::save_list("plain", plain);
    save("wide.state", wide().encode());
    save("wide.delta", wide().to_delta().encode());
}
