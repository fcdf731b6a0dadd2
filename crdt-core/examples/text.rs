//! Two people type into one text at the same time: `cargo run --example text`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use crdt_core::Text;
use crdt_core::textbook::*;

fn main() {
    let mut ada = Writer::new(ReplicaId::from_u128(1));
    let mut at_ada = Causal::<Text>::new();
    let (draft, _) = at_ada.edit(&mut ada, |text| text.push("Meet on Monday"));

    let mut ben = Writer::new(ReplicaId::from_u128(2));
    let mut at_ben = Causal::<Text>::new();
    at_ben.merge(draft);

    // Each position refers to the text as its writer sees it.
    let (of_ada, _) = at_ada.edit(&mut ada, |text| text.splice(8..14, "Friday"));
    let (of_ben, _) = at_ben.edit(&mut ben, |text| text.splice(4..4, " at noon"));
    println!("Ada sees: {}", *at_ada);
    println!("Ben sees: {}", *at_ben);

    at_ada.merge(of_ben);
    at_ben.merge(of_ada);
    println!("both see: {}", *at_ada);
    assert_eq!(at_ada.to_string(), "Meet at noon on Friday");
    assert_eq!(at_ada, at_ben);
}

#[test]
fn it_runs_to_its_end() {
    main();
}
