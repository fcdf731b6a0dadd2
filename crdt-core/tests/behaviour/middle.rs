//! Names stop growing where each insert goes into the middle.

use crdt_core::{Causal, Document, Edit, ReplicaId, Writer};

type Insert = fn(&mut Edit<'_, Document>, usize);

fn word(root: &mut Edit<'_, Document>, turn: usize) {
    let mut text = root.text("body");
    text.insert(text.len() / 2, ["words", "of ", "many", "lengths ", "go"][turn * turn % 11 % 5]);
}

fn card(root: &mut Edit<'_, Document>, turn: usize) {
    let mut list = root.list("cards");
    list.insert(list.len() / 2).text(()).push(&"title"[turn * turn % 11 % 5..]);
}

#[test]
fn names_stop_growing_for_words_and_filled_cards() {
    // Writers who type inside each other's words need a level each time, up to the depth at which passages may mix.
    let cases: [(_, Insert, _, _); 6] = [
        ("equal words", |root, _| word(root, 0), 1, 400),
        ("words", word, 1, 400),
        ("words", word, 2, 700),
        ("cards", card, 1, 400),
        ("cards", card, 2, 400),
        ("cards", card, 3, 400),
    ];
    let mut grown = Vec::new();
    for (what, insert, writers, settled) in cases {
        let mut all = [1, 2, 3].map(|id| Writer::new(ReplicaId::from_u128(id)));
        let mut state = Causal::<Document>::new();
        let mut deltas = (0..).map(|turn| state.edit(&mut all[turn % writers], |root| insert(root, turn)).0);
        // The second is the same insert of the same writer.
        let [early, late] = [settled, 659].map(|more| deltas.nth(more).unwrap().encode().len());
        if late > early + 40 {
            grown.push(format!("{what} of {writers}: {early} B, then {late} B"));
        }
    }
    assert!(grown.is_empty(), "{grown:#?}");
}
