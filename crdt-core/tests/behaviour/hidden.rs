//! What no reader sees, over random histories: the report of conflicts, writing again, and copies.

use crdt_core::conflicts::{ConflictKind, ConflictWatch};
use crdt_core::types::map::LwwMap;
use crdt_core::types::set::RwSet;
use crdt_core::{Json, Merge, RichText, Text, Timestamp, Tree, WholeJson, WholeList, WholeMap, plain};
use crdt_test_cases::few_or_full;

use crate::plain::cases;
use crate::replica::Replica;
use crate::sample::Sample;

macro_rules! hidden_laws {
    ($($name:ident: $store:ty;)+) => { $(
        mod $name {
            use super::*;

            #[test]
            fn hidden_edits_are_told_and_can_be_written_again() {
                for [common, mine, theirs] in cases(few_or_full(50, 150)) {
                    let shape = <$store as crdt_core::dot_store::DotStore>::plain_shape();
                    let play = |by: &mut Replica<$store>, numbers: Vec<u8>| {
                        Vec::from_iter(numbers.into_iter().map(|number| by.edit(|at| <$store as Sample>::edit(at, number))))
                    };
                    let mut here = Replica::<$store>::new(1);
                    play(&mut here, common);
                    let mut there = here.fork(2);
                    play(&mut here, mine);
                    let mut watch = ConflictWatch::new(shape.clone());
                    assert_eq!(watch.look(&here.state), [], "one writer has no conflicts");
                    let told: Vec<_> = play(&mut there, theirs).iter().flat_map(|it| watch.merge(&mut here.state, it)).collect();
                    // A later move of an ancestor can make it unclear whether a move had seen another one.
                    let missed = watch.look(&here.state).into_iter().find(|it| it.kind != ConflictKind::MovedAgain);
                    assert_eq!(missed, None, "the merges have told of all");

                    let mut copy = here.state.without_hidden(&shape);
                    assert_eq!(plain::read(&*copy), plain::read(&*here.state), "a copy");
                    // Moves stay in a copy, and so do marks that show in part.
                    let shows = |it: &crdt_core::conflicts::Conflict| {
                        let mut without = copy.clone();
                        without.merge(crdt_core::Delta::retiring(crdt_core::clocks::DotSet::new(), [it.dot].into_iter().collect()));
                        it.kind == ConflictKind::Styled && plain::read(&*without) != plain::read(&*copy)
                    };
                    assert!(copy.conflicts().iter().all(|it| matches!(it.kind, ConflictKind::Moved | ConflictKind::MovedAgain) || shows(it)));
                    copy.merge(&here.state);
                    assert_eq!(plain::read(&*copy), plain::read(&*here.state), "a copy that is merged back");

                    there.state.merge(&here.state);
                    for conflict in told {
                        if let Ok((delta, ())) = here.state.try_edit(&mut here.writer, |at| conflict.write_again(at, Timestamp::new(1 << 47, 0))) {
                            there.merge(&delta);
                            assert!(here.state.conflicts().iter().all(|left| left.dot != conflict.dot), "{conflict:?} is left");
                        }
                    }
                    here.state.validate().unwrap();
                    assert_eq!(here.state.encode(), there.state.encode());
                }
            }
        }
    )+ };
}

hidden_laws! {
    in_json: Json;
    in_whole_json: WholeJson;
    in_whole_items: WholeMap<bool, WholeList<Text>>;
    in_trees: Tree<Text>;
    in_rich_text: RichText;
    in_lww_maps: LwwMap<String, i64>;
    in_remove_wins_sets: RwSet<String>;
}

/// A repair has no delta for each edit: it sends the live entries, and retires all other dots.
#[test]
fn a_repair_names_the_remover_and_never_another_writer() {
    use crdt_core::clocks::{Dot, DotSet};
    use crdt_core::{Causal, Delta, ReplicaId, Writer};

    let [mut ada, mut bob, mut carol] = [1, 2, 3].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut here = Causal::<WholeMap<String, Text>>::new();
    let _ = here.edit(&mut ada, |notes| ["monday", "friday"].map(|day| notes.insert(day).push("Call")));
    let mut there = here.clone();
    let _ = here.edit(&mut ada, |notes| notes.at("monday").unwrap().push("!"));
    let (removal, _) = there.edit(&mut bob, |notes| notes.remove("monday"));
    let mut retired = removal.retired().clone();
    retired.union_with(removal.own());
    let mut repair = Delta::retiring(DotSet::new(), retired);
    let removers = |delta: &Delta<_>| {
        let mut watch = ConflictWatch::new(<WholeMap<String, Text> as crdt_core::dot_store::DotStore>::plain_shape());
        Vec::from_iter(watch.merge(&mut here.clone(), delta).iter().map(|conflict| conflict.winner.map(Dot::replica)))
    };
    assert_eq!(removers(&repair), [Some(ReplicaId::from_u128(2))]);

    repair.merge(there.edit(&mut carol, |notes| notes.at("friday").unwrap().push("?")).0);
    assert_eq!(removers(&repair), [None], "with edits of two writers, the remover is not known");
}

#[test]
fn a_mark_that_loses_a_part_is_told_and_can_be_written_again() {
    let link = |by: &mut Replica<RichText>, range, to: &str| {
        by.edit(|text| text.main().mark(range, "link", to, crdt_core::types::rich_text::Expand::None))
    };
    let mut here = Replica::<RichText>::new(1);
    let _ = here.edit(|text| text.main().insert(0, "read the contract"));
    let mut there = here.fork(2);
    let _ = link(&mut here, 0..8, "/a");
    here.merge(&link(&mut there, 5..17, "/b"));
    let [conflict] = &here.state.conflicts()[..] else { panic!("one link has lost a word") };
    assert_eq!(conflict.kind, ConflictKind::Styled);

    let _ = here.edit(|text| conflict.write_again(text, Timestamp::default()).unwrap());
    let _ = link(&mut there, 0..8, "/a");
    assert_eq!((plain::read(&*here.state), here.state.conflicts()), (plain::read(&*there.state), vec![]));
}

/// Ann links two words, and then gives one of them another link. Bob deletes the other word meanwhile.
#[test]
fn a_mark_is_told_if_its_writer_has_replaced_a_part_and_the_rest_is_deleted() {
    let link = |by: &mut Replica<RichText>, range, to: &str| {
        by.edit(|text| text.main().mark(range, "link", to, crdt_core::types::rich_text::Expand::None))
    };
    for (replaced, deleted) in [(0..5, 5..9), (5..9, 0..5)] {
        let mut ann = Replica::<RichText>::new(1);
        let _ = ann.edit(|text| text.main().insert(0, "green tea"));
        let mut bob = ann.fork(2);
        let _ = link(&mut ann, 0..9, "/a");
        let _ = link(&mut ann, replaced, "/b");

        let mut alone = ann.fork(3);
        let _ = alone.edit(|text| text.main().remove(deleted.clone()));
        assert_eq!(alone.state.conflicts(), [], "a deletion that has seen the link is no conflict");

        ann.merge(&bob.edit(|text| text.main().remove(deleted)));
        let [conflict] = &ann.state.conflicts()[..] else { panic!("the first link shows nowhere") };
        assert_eq!(conflict.kind, ConflictKind::Styled);

        let again = ann.state.try_edit(&mut ann.writer, |text| conflict.write_again(text, Timestamp::default()));
        assert!(again.is_err(), "the first link must not replace the second");

        let shown = plain::read(&*ann.state);
        let shape = <RichText as crdt_core::dot_store::DotStore>::plain_shape();
        let _ = ann.edit(|text| text.dismiss(&shape, &conflict.edit).unwrap());
        assert_eq!((plain::read(&*ann.state), ann.state.conflicts()), (shown, vec![]));
    }
}

#[test]
fn a_stored_edit_comes_back_with_the_items_that_went_later() {
    type Board = WholeMap<String, WholeMap<String, Text>>;
    let mut here = Replica::<Board>::new(1);
    let _ = here.edit(|board| {
        let mut column = board.insert("week");
        column.insert("monday").push("Call");
        column.insert("friday").push("Pay");
    });
    let mut there = here.fork(2);
    let _ = here.edit(|board| board.at("week").unwrap().at("monday").unwrap().push(" Bob"));
    let (mine, shape) = (plain::read(&*here.state), <Board as crdt_core::dot_store::DotStore>::plain_shape());
    let mut watch = ConflictWatch::new(shape.clone());
    let told = watch.merge(&mut here.state, &there.edit(|board| _ = board.at("week").unwrap().remove("monday")));
    assert_eq!(watch.merge(&mut here.state, &there.edit(|board| _ = board.remove("week"))), []);
    let stored = [watch.complete(&here.state, &told[0].edit)];

    let _ = here.edit(|board| board.as_mut().sweep_hidden());
    assert_eq!(here.state.conflicts(), []);
    let recalled = ConflictWatch::new(shape).recall(&here.state, &stored);
    let _ = here.edit(|board| recalled[0].write_again(board, Timestamp::default()).unwrap());
    assert_eq!(plain::read(&*here.state), mine);
}

/// An undo copies a value together with one that had lost to it. A stored report must have both, or a look tells of the second.
#[test]
fn a_lost_value_that_an_undo_has_copied_gets_no_report_of_its_own() {
    type Day = crdt_core::LwwRegister<String>;
    let at = |time| Timestamp::new(time, 0);
    let (mut ann, mut history) = (Replica::<Day>::new(1), crdt_core::undo::History::new(1));
    let (mut bob, mut cem) = (ann.fork(2), ann.fork(3));
    let _ = ann.edit(|day| day.write(at(2), "Ann's"));
    ann.state.merge(&bob.edit(|day| day.write(at(1), "Bob's")));
    ann.state.edit(&mut ann.writer, |day| history.record(day, |day| day.write(at(3), "undone"))).1.keep();
    ann.state.edit(&mut ann.writer, |day| history.undo(day)).1.keep();

    let shape = <Day as crdt_core::dot_store::DotStore>::plain_shape();
    let mut watch = ConflictWatch::new(shape.clone());
    assert_eq!(watch.look(&ann.state), []);
    let told = watch.merge(&mut ann.state, &cem.edit(|day| day.write(at(4), "Cem's")));
    assert_eq!(Vec::from_iter(told.iter().map(|it| it.written.to_value())), [crdt_core::Value::from("Ann's")]);

    let mut reopened = ConflictWatch::new(shape);
    assert_eq!(reopened.recall(&ann.state, &[told[0].edit.clone()]), told);
    assert_eq!(reopened.look(&ann.state), []);
}

/// Bob removes a card, then its column, and then its board. The watch has each removal either in the report of Ann's edit
/// or among those that it remembers, depending on what arrived together.
#[test]
fn an_edit_comes_back_with_all_items_around_it_however_their_removals_arrive() {
    type Boards = WholeMap<String, WholeMap<String, WholeMap<String, Text>>>;
    let new_watch = || ConflictWatch::new(<Boards as crdt_core::dot_store::DotStore>::plain_shape());

    let mut start = Replica::<Boards>::new(1);
    let _ = start.edit(|boards| {
        let mut board = boards.insert("home");
        board.insert("later").insert("june").push("Travel");
        let mut column = board.insert("week");
        column.insert("monday").push("Call");
        column.insert("friday").push("Pay");
    });
    let mut ann = start.fork(2);
    let mut bob = start.fork(3);
    let edit = ann.edit(|boards| boards.at("home").unwrap().at("week").unwrap().at("monday").unwrap().push(" Bob"));
    let removals = [
        bob.edit(|boards| _ = boards.at("home").unwrap().at("week").unwrap().remove("monday")),
        bob.edit(|boards| _ = boards.at("home").unwrap().remove("week")),
        bob.edit(|boards| _ = boards.remove("home")),
    ];

    // Bit `n` of `joins` says that delta `n` is merged together with the next one.
    for (edit_index, joins) in (0..=removals.len()).flat_map(|index| (0..8).map(move |joins| (index, joins))) {
        let mut deltas = removals.to_vec();
        deltas.insert(edit_index, edit.clone());

        let mut here = start.fork(4);
        let mut watch = new_watch();
        let mut told = Vec::new();
        let mut joined = crdt_core::Delta::default();
        for (index, delta) in deltas.into_iter().enumerate() {
            joined.merge(delta);
            if joins & (1 << index) == 0 {
                told.extend(watch.merge(&mut here.state, &std::mem::take(&mut joined)));
            }
        }

        let stored = [watch.complete(&here.state, &told[0].edit)];
        let recalled = new_watch().recall(&here.state, &stored);
        let _ = here.edit(|boards| recalled[0].write_again(boards, Timestamp::default()).unwrap());
        assert_eq!(plain::read(&*here.state), plain::read(&*ann.state), "edit at {edit_index}, joins {joins:03b}");
    }
}
