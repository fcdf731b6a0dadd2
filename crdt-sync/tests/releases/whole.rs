//! Whole lists, maps and JSON: what a release has hidden stays hidden.

use crdt_core::{Causal, Delta, EwFlag, Merge as _, Text, Timestamp, Value, WholeJson, WholeList, WholeMap, Writer};

use super::common::id;
use super::samples::Samples;

crdt_core::fields! { struct Card { title: Text, done: EwFlag } }
crdt_core::fields! { struct Board { cards: WholeList<Card>, notes: WholeMap<String, Text>, settings: WholeJson } }

fn assert_content(board: &Board, size: [i64; 2]) {
    let cards =
        Vec::from_iter(board.cards().iter().flatten().map(|card| (card.title().to_string(), card.done().is_set())));
    assert_eq!(cards, [("salt".to_owned(), false), ("milk".to_owned(), true)]);
    let notes = Vec::from_iter(board.notes().iter().map(|(day, note)| format!("{day}: {}", note.unwrap())));
    assert_eq!(notes, ["friday: friday!"]);
    let numbers = |all: &[i64]| Some(Value::List(all.iter().copied().map(Value::from).collect()));
    assert_eq!(board.settings().get("/size"), numbers(&size));
    assert_eq!(board.settings().get("/points"), numbers(&[1, 20, 3, 4]));
    let found = ["/theme/dark", "/theme/light", "/old"].map(|pointer| board.settings().get(pointer));
    assert_eq!(found, [Some(true.into()), None, None]);
}

#[test]
fn whole_types_show_the_same_in_each_form_and_take_new_edits() {
    for samples in Samples::since_fourth() {
        let mut board = Causal::<Board>::decode(&samples.bytes("board.state")).unwrap();
        assert_content(&board, [800, 600]);
        assert_eq!(serde_json::from_str::<Causal<Board>>(&samples.text("board.json")).unwrap(), board);
        let deltas = samples.list("board.deltas");
        for order in [[0, 1, 2], [0, 2, 1], [2, 1, 0]] {
            let mut merged = Causal::<Board>::new();
            for at in order {
                merged.merge(Delta::<Board>::decode(&deltas[at]).unwrap());
            }
            assert_eq!(merged, board);
            assert_content(&merged, [800, 600]);
        }
        let now = Timestamp::new(9, 0);
        let _ = board.edit(&mut Writer::new(id(3)), |board| board.settings().set(now, "/size/1", 450_i64).unwrap());
        assert_content(&board, [800, 450]);
    }
}
