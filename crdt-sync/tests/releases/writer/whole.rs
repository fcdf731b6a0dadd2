//! Whole lists, maps and JSON, with edits that a removal or a later value hides.

use crdt_core::values::Fields;
use crdt_core::{Causal, EwFlag, Merge as _, Text, Timestamp, Value, WholeJson, WholeList, WholeMap, Writer};

use crate::common::id;
use crate::{save, save_list};

crdt_core::fields! { struct Card { title: Text, done: EwFlag } }
crdt_core::fields! { struct Board { cards: WholeList<Card>, notes: WholeMap<String, Text>, settings: WholeJson } }

fn object(key: &str, value: impl Into<Value>) -> Value {
    Value::Record(Fields::new(vec![(key.to_owned(), value.into())]).unwrap())
}

fn numbers(all: &[i64]) -> Value {
    Value::List(all.iter().copied().map(Value::from).collect())
}

pub(crate) fn write() {
    let (mut ada, mut by_ada, mut by_ben) = (Causal::<Board>::new(), Writer::new(id(1)), Writer::new(id(2)));
    let [early, later, last] = [1, 2, 3].map(|ms| Timestamp::new(ms, 0));
    let (shared, ()) = ada.edit(&mut by_ada, |board| {
        ["tea", "milk", "salt"].into_iter().for_each(|title| board.cards().push().title().push(title));
        ["monday", "friday"].into_iter().for_each(|day| board.notes().insert(day).push(day));
        // A new array of numbers is stored as one value.
        board.settings().set(early, "/size", numbers(&[800, 600])).unwrap();
        board.settings().set(early, "/points", numbers(&[1, 2, 3])).unwrap();
        board.settings().set(early, "/old", object("a", 1_i64)).unwrap();
    });
    let mut ben = ada.clone();
    let (of_ada, ()) = ada.edit(&mut by_ada, |board| {
        board.cards().remove(0..1);
        board.cards().move_to(1, 0);
        board.notes().remove("monday");
        board.settings().remove("/old");
        board.settings().set(later, "/points/1", 20_i64).unwrap();
        board.settings().set(later, "/theme", object("light", true)).unwrap();
    });
    let (of_ben, ()) = ben.edit(&mut by_ben, |board| {
        (0..2).for_each(|at| board.cards().at(at).done().enable());
        ["monday", "friday"].into_iter().for_each(|day| board.notes().at(day).unwrap().push("!"));
        board.settings().set(last, "/old/b", 2_i64).unwrap();
        board.settings().insert(last, "/points/3", 4_i64).unwrap();
        board.settings().set(last, "/theme", object("dark", true)).unwrap();
    });
    save_list("board.deltas", [&shared, &of_ada, &of_ben].map(|delta| delta.encode()));
    ada.merge(of_ben);
    save("board.state", ada.encode());
    save("board.json", serde_json::to_vec(&ada).unwrap());
}
