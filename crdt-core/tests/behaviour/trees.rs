//! Trees: named conflicts, the order of siblings, undo, changes, and shapes that no edit makes.

use std::collections::BTreeMap;

use crdt_core::changes::{Change, Observed, Step};
use crdt_core::clocks::Dot;
use crdt_core::codec::DecodeErrorKind;
use crdt_core::conflicts::ConflictWatch;
use crdt_core::dot_store::DotStore as _;
use crdt_core::internal::Checkpoint;
use crdt_core::laws::op::{TextOp, TreeOp, below};
use crdt_core::laws::{self, Step as Turn, Store};
use crdt_core::types::tree::{DocumentTree, Parent};
use crdt_core::undo::History;
use crdt_core::{Causal, Delta, Document, Edit, EditError, Text, Timestamp, Tree};
use crdt_test_cases::few_or_full;
use quickcheck::{Arbitrary, Gen};

use crate::replica::{Replica, concurrently, id};
use crate::sample::Sample;

type Pages = Tree<Text>;

fn title(tree: &Pages, node: Dot) -> String {
    tree.get(node).flatten().map_or_default(Text::to_string)
}

fn show(tree: &Pages) -> String {
    fn under(tree: &Pages, parent: Parent) -> String {
        let nodes = tree.children(parent).map(|it| format!("{}({})", title(tree, it), under(tree, Parent::Node(it))));
        nodes.collect::<Vec<_>>().join(" ").replace("()", "")
    }
    let tops = [("", Parent::Root), ("; bin: ", Parent::Bin), ("; strays: ", Parent::Strays)];
    tops.iter()
        .filter(|(_, top)| tree.child_count(*top) > 0)
        .map(|(it, top)| it.to_string() + &under(tree, *top))
        .collect()
}

/// Does edits such as `move x b, trash a`. Nodes go by their titles, and to the end of their parents.
fn run(tree: &mut Edit<'_, Pages>, edits: &str) {
    for edit in edits.split(", ") {
        let (words, view): (Vec<_>, _) = (edit.split(' ').collect(), tree.view().unwrap());
        let find = |at: usize| view.ids().find(|node| words.get(at) == Some(&&*title(view, *node)));
        let (node, parent) = (find(1), find(2).map_or(Parent::Root, Parent::Node));
        let end = view.children(parent).filter(|child| Some(*child) != node).count();
        match words[0] {
            "create" => tree.create(parent, end).map(|node| tree.at(node).unwrap().push(words[1])).unwrap(),
            "move" => tree.move_to(node.unwrap(), parent, end).unwrap(),
            "edit" => tree.at(node.unwrap()).unwrap().push("!"),
            "remove" => assert!(tree.remove(node.unwrap())),
            "trash" => tree.trash(node.unwrap()).unwrap(),
            "restore" => tree.restore(node.unwrap()).unwrap(),
            _ => tree.empty_bin(),
        }
    }
}

const START: &str = "create a, create b, create c, create x a";

fn started() -> Replica<Pages> {
    let mut replica = Replica::<Pages>::new(1);
    let _ = replica.edit(|tree| run(tree, START));
    replica
}

#[test]
fn concurrent_pairs_end_as_documented() {
    for (one, other, expected) in [
        ("move a b", "move b a", "b(a(x)) c"),
        ("move x b", "move x c", "a b c(x)"),
        ("move x b", "edit x", "a b(x!) c"),
        ("remove x", "edit x", "a b c"),
        ("remove x", "move x b", "a b c"),
        ("remove b", "move x b", "a(x) c"),
        ("remove b", "move x c, move x b", "a c(x)"),
        ("remove b", "move x c, move x b, create n b, move x b", "a c(x); strays: n"),
        ("remove a", "move x b", "b c"),
        ("remove b", "create n b", "a(x) c; strays: n"),
        ("trash x", "edit x", "a b c; bin: x!"),
        ("trash b", "move x b", "a c; bin: b(x)"),
        ("trash a", "move x b", "b(x) c; bin: a"),
        ("trash b", "create n b", "a(x) c; bin: b(n)"),
        ("trash a, empty", "trash b", "c; bin: b"),
        ("trash b, restore b", "create n", "a(x) b c n"),
        ("trash x, trash a, restore x", "edit c", "b c! x; bin: a"),
        ("create m b, create n b", "create p b, create q b", "a(x) b(m n p q) c"),
    ] {
        let end = concurrently::<Pages>(|tree| run(tree, START), |tree| run(tree, one), |tree| run(tree, other));
        assert_eq!(show(&end), expected, "{one} ∥ {other}");
    }
}

#[test]
fn a_cycle_is_not_broken_at_a_move_that_both_had_seen() {
    let base = |tree: &mut Edit<'_, Pages>| run(tree, &format!("{START}, move x b, move x c, move x a"));
    let end = concurrently::<Pages>(base, |tree| run(tree, "move b x"), |tree| run(tree, "move a b"));
    assert_eq!(show(&end), "b(a(x)) c");
}

#[test]
fn a_cycle_that_closes_again_and_again_ends_among_the_strays() {
    let mut replica = started();
    let _ = replica.edit(|tree| run(tree, "move b a"));
    for moves in 1..=258 {
        replica.merge(&started().fork(1 + moves).edit(|tree| run(tree, "move a b")));
        assert_eq!(show(&replica.state), if moves <= 256 { "a(x b) c" } else { "c; strays: a(x b)" }, "{moves}");
    }
    let _ = replica.edit(|tree| run(tree, "restore a"));
    assert_eq!(replica.state.child_count(Parent::Strays), 0);
}

#[test]
fn a_reissued_move_is_told_though_another_move_of_its_node_had_that_dot() {
    let (mut restored, mut original) = (started(), started());
    let checkpoint = Checkpoint::new(&restored.state, &restored.writer);
    let a = original.state.child(Parent::Root, 0).unwrap();
    let _ = restored.edit(|tree| tree.move_to(a, Parent::Root, 2).unwrap());
    let _ = original.edit(|tree| tree.move_to(a, Parent::Root, 1).unwrap());
    let changes = original.state.merge_changes(&checkpoint.reissue(&restored.state, id(7)).unwrap());
    assert_eq!((show(&original.state), changes.len()), ("b c a(x)".into(), 1));
}

#[test]
fn a_refused_edit_writes_nothing() {
    let mut replica = started();
    let [a, x, ..] = replica.state.ids().collect::<Vec<_>>()[..] else { panic!() };
    let nobody = Dot::new(id(9), 1).unwrap();
    let delta = replica.edit(|tree| {
        assert_eq!([a, x].map(|below| tree.move_to(a, Parent::Node(below), 0)), [Err(EditError::Cycle); 2]);
        assert_eq!(tree.move_to(a, Parent::Root, 3), Err(EditError::OutOfBounds { at: 3, len: 2 }));
        assert_eq!(
            [Parent::Strays, Parent::Node(nobody)].map(|it| tree.create(it, 0)),
            [Err(EditError::NoSuchNode); 2]
        );
        assert_eq!([tree.trash(nobody), tree.restore(nobody)], [Err(EditError::NoSuchNode); 2]);
        assert!(!tree.remove(nobody) && tree.at(nobody).is_none());
        assert_eq!([tree.move_to(a, Parent::Root, 0), tree.restore(x)], [Ok(()); 2]);
    });
    assert!(delta.is_empty());
}

#[test]
fn siblings_keep_their_order_when_positions_run_out_and_a_concurrent_move_still_wins() {
    let (mut replica, mut model, mut shifts) = (Replica::<Pages>::new(2), Vec::new(), 0);
    for _ in 0..1_000 {
        let (index, before) = (model.len() / 2, replica.state.summary());
        let delta = replica.edit(|tree| model.insert(index, tree.create(Parent::Root, index).unwrap()));
        if delta.entry_count() > 1 {
            shifts += 1;
            let mut other = Replica::<Pages>::new(1);
            other.merge(&replica.state.restrict(&before.live));
            let _ = other.edit(|tree| tree.trash(model[index + 1]).unwrap());
            other.merge(&Delta::decode(&delta.encode()).unwrap());
            assert_eq!(other.state.parent(model[index + 1]), Some(Parent::Bin));
        }
    }
    assert_eq!((replica.state.ids().collect::<Vec<_>>(), shifts), (model, 1));
}

/// The laws draw few cycles by themselves.
#[test]
fn many_concurrent_moves_of_few_nodes_follow_the_specification() {
    for seed in 0..rounds(few_or_full(3, 10)) {
        let g = &mut Gen::from_size_and_seed(8, seed);
        let mut steps: Vec<_> = (0..5).map(|n| Turn::Edit(0, TreeOp::Create(n, 0, TextOp::arbitrary(g)))).collect();
        steps.extend([1, 2].map(|to| Turn::Meet { from: 0, to }));
        for _ in 0..25 {
            let [who, to, node, parent] = [3, 3, 5, 6].map(|bound| below(g, bound) as u8);
            steps.push(match below(g, 20) {
                0 => Turn::Edit(who, TreeOp::Remove(node)),
                1..8 => Turn::Meet { from: who, to },
                _ => Turn::Edit(who, TreeOp::Move(node, parent, 128)),
            });
        }
        laws::replay_subject::<Store<Pages>>(&laws::History { replicas: 3, causes_first: true, steps });
    }
}

fn rounds(usual: u64) -> u64 {
    std::env::var("TREE_ROUNDS").map_or(usual, |rounds| rounds.parse().unwrap())
}

type Rows = BTreeMap<Parent, Vec<Dot>>;

fn rows(tree: &Pages) -> Rows {
    tree.ids().filter_map(|node| tree.parent(node)).map(|parent| (parent, tree.children(parent).collect())).collect()
}

/// Follows changes as their documentation says.
fn followed(mut rows: Rows, changes: &[Change]) -> Rows {
    let mut coming = Vec::new();
    for change in changes {
        let [Step::Item { id, index }] = change.path[..] else { panic!("{change:?}") };
        if let Observed::Node { parent, .. } = change.before {
            rows.get_mut(&parent).unwrap().retain(|node| *node != id);
        }
        if let Observed::Node { parent, .. } = change.after {
            coming.push((index.unwrap(), parent, id));
        }
    }
    coming.sort();
    coming.into_iter().for_each(|(index, parent, node)| rows.entry(parent).or_default().insert(index, node));
    rows.retain(|_, row| !row.is_empty());
    rows
}

#[test]
fn in_any_order_of_delivery_changes_tell_the_shape_and_a_move_moves_one_node() {
    let mut unnamed = 0;
    for seed in 0..rounds(few_or_full(10, 60)) {
        let g = &mut Gen::from_size_and_seed(8, seed);
        let mut replicas = [2, 3, 4].map(|number| (started().fork(number), History::<Pages>::new(9)));
        let mut deltas: Vec<Delta<Pages>> = Vec::new();
        for _ in 0..80 {
            let (Replica { state, writer }, history) = &mut replicas[below(g, 3)];
            let (before, nodes) = (state.clone(), state.ids().collect::<Vec<_>>());
            match below(g, 16) {
                0..7 if !deltas.is_empty() => {
                    let delta = &deltas[deltas.len() - 1 - below(g, deltas.len().min(6))];
                    let changes = state.merge_changes(delta);
                    assert_eq!(followed(rows(&before), &changes), rows(state), "seed {seed}");
                    unnamed += usize::from(delta.own().len() == 1 && delta.retired().is_empty() && changes.len() > 1);
                }
                7..12 if !nodes.is_empty() => {
                    let [node, parent] = [(); 2].map(|()| nodes[below(g, nodes.len())]);
                    deltas.push(state.edit(writer, |tree| tree.move_to(node, Parent::Node(parent), 0)).0);
                    assert!(
                        nodes.iter().all(|it| *it == node || state.observed(*it) == before.observed(*it)),
                        "{seed}"
                    );
                }
                what => {
                    let (delta, ()) = state.edit(writer, |tree| match what {
                        12 => _ = history.undo(tree).keep(),
                        _ => history.record(tree, |tree| Pages::edit(tree, below(g, 256) as u8)).keep(),
                    });
                    deltas.push(delta);
                }
            }
            let loaded = Causal::<Pages>::decode(&state.encode()).unwrap();
            assert_eq!((rows(state), state.ids().count()), (rows(&loaded), state.len()), "seed {seed}");
        }
        let ends = replicas.map(|(mut replica, _)| {
            deltas.iter().for_each(|delta| _ = replica.merge(delta));
            let end = (rows(&replica.state), replica.state.encode());
            let _ = replica.edit(|tree| tree.clear());
            assert_eq!(replica.state.live_len(), 0);
            end
        });
        assert!(ends[0] == ends[1] && ends[1] == ends[2], "seed {seed}");
    }
    assert!(unnamed > 5 || !crdt_test_cases::is_full(), "only {unnamed} moves displaced another node");
}

#[test]
fn undo_and_redo_pass_through_every_earlier_tree() {
    for seed in 0..rounds(few_or_full(5, 30)) {
        let (g, mut replica, mut history) = (&mut Gen::from_size_and_seed(8, seed), started(), History::new(99));
        let look = |tree: &Pages| (show(tree), rows(tree));
        let mut trees = vec![look(&replica.state)];
        for _ in 0..40 {
            let number = below(g, 256) as u8;
            if !replica.edit(|tree| history.record(tree, |tree| Pages::edit(tree, number)).keep()).is_empty() {
                trees.push(look(&replica.state));
            }
        }
        for is_undo in [true, false, true] {
            trees.reverse();
            for expected in &trees[1..] {
                let _ = replica.edit(|tree| _ = if is_undo { history.undo(tree) } else { history.redo(tree) }.keep());
                assert_eq!(look(&replica.state), *expected, "seed {seed}");
            }
        }
    }
}

#[test]
fn an_undo_leaves_nodes_whole_and_keeps_those_of_others() {
    for (mine, theirs, undone, redone) in [
        ("create n", "edit n, create k n!", "a(x) b c; strays: k", "a(x) b c n!(k)"),
        ("move x b", "move x c", "a b c(x)", "a b c(x)"),
        ("remove a", "move c b", "a(x) b(c)", "b(c)"),
    ] {
        let (mut me, mut history) = (started(), History::new(9));
        let _ = me.edit(|tree| history.record(tree, |tree| run(tree, mine)).keep());
        me.merge(&me.fork(2).edit(|tree| run(tree, theirs)));
        let _ = me.edit(|tree| _ = history.undo(tree).keep());
        assert_eq!(show(&me.state), undone);
        let _ = me.edit(|tree| _ = history.redo(tree).keep());
        assert_eq!(show(&me.state), redone);
    }
}

#[test]
fn an_undo_keeps_a_move_whose_place_before_is_gone() {
    for (steps, theirs, undone) in [
        (&["move x"][..], "remove a", "b c x"),
        (&["move x c, move x b"], "remove a", "b(x) c"),
        (&["move x c", "move x b"], "remove c", "a b(x)"),
        (&["trash x"], "remove a", "b c; bin: x"),
        (&["move x b, move c b"], "remove a", "b(x) c"),
        // The nodes that the move needs stay, too, and no others.
        (&["create m, create n m, create k m, move x n"], "remove a", "b c m(n(x))"),
        (&["create n", "move x n"], "remove a", "b c n(x)"),
        (&["create n", "move x n"], "remove b", "a(x) c"),
        (&["move x b"], "trash a", "b c; bin: a(x)"),
    ] {
        let mut me = started();
        let mut history = History::new(9);
        for step in steps {
            let _ = me.edit(|tree| history.record(tree, |tree| run(tree, step)).keep());
        }
        me.merge(&me.fork(2).edit(|tree| run(tree, theirs)));

        while history.can_undo() {
            let _ = me.edit(|tree| _ = history.undo(tree).keep());
        }
        assert_eq!(show(&me.state), undone, "{steps:?}, then {theirs}");
        assert_eq!(me.state.conflicts(), [], "{steps:?}, then {theirs}");
    }
}

/// Ranks alone once took the third of the other's moves for an answer to the lost one.
#[test]
fn a_move_that_loses_unseen_is_reported_however_many_moves_each_side_makes() {
    type Pattern = fn(usize) -> usize;
    let patterns: [Pattern; 4] = [|nth| nth % 3, |nth| nth % 2, |_| 0, |nth| nth / 2 % 3];
    let columns = [["d", "e", "f"], ["g", "h", "i"]];
    let mut start = started();
    for column in columns.as_flattened() {
        let _ = start.edit(|tree| run(tree, &format!("create {column}, create y {column}")));
    }
    let node = |name: &str| start.state.ids().find(|node| title(&start.state, *node) == name).unwrap();
    let card = node("x");

    // The index alternates, so that a move within a column changes the order.
    let play = |side: usize, moves: usize, pattern: Pattern| {
        let mut replica = start.fork(2 + side as u128);
        for nth in 0..moves {
            let column = Parent::Node(node(columns[side][pattern(nth)]));
            let _ = replica.edit(|tree| tree.move_to(card, column, nth % 2).unwrap());
        }
        replica
    };
    let sides = |side| (1..=10).flat_map(move |moves| patterns.map(|pattern| (moves, play(side, moves, pattern))));
    let others: Vec<_> = sides(1).collect();

    for (my_moves, me) in sides(0) {
        for (their_moves, other) in &others {
            let mut merged = me.state.clone();
            let reports = ConflictWatch::new(Pages::plain_shape()).merge(&mut merged, &other.state.to_delta());
            let loser = if merged.parent(card) == me.state.parent(card) { id(3) } else { id(2) };
            let authors: Vec<_> = reports.iter().map(|report| report.dot.replica()).collect();
            assert_eq!(authors, [loser], "{my_moves} moves ∥ {their_moves} moves");

            // Either of them can bring the lost move back.
            let lost_place = if loser == id(2) { me.state.parent(card) } else { other.state.parent(card) };
            for mut writer in [me.fork(2).writer, me.fork(3).writer] {
                let mut again = merged.clone();
                let _ = again.try_edit(&mut writer, |tree| reports[0].write_again(tree, Timestamp::new(1, 0))).unwrap();
                assert_eq!(again.parent(card), lost_place, "{my_moves} moves ∥ {their_moves} moves");
                assert_eq!(again.conflicts(), [], "{my_moves} moves ∥ {their_moves} moves");
            }
        }
    }

    // Moves that follow each other are no conflict.
    for pattern in patterns {
        let mut other = play(0, 1, pattern).fork(3);
        for nth in 0..10 {
            let column = Parent::Node(node(columns[1][pattern(nth)]));
            let _ = other.edit(|tree| tree.move_to(card, column, nth % 2).unwrap());
            assert_eq!(other.state.conflicts(), [], "after move {nth}");
        }
    }
}

#[test]
fn reissued_edits_keep_their_shape_and_there_is_room_between_equal_positions() {
    let (mut restored, mut original) = (started(), started());
    let checkpoint = Checkpoint::new(&restored.state, &restored.writer);
    let _ = restored.edit(|tree| run(tree, "create m, create n m, move x n"));
    let again = checkpoint.reissue(&restored.state, id(7)).unwrap();
    let _ = original.edit(|tree| run(tree, "create o"));
    original.merge(&again);
    let b = original.state.child(Parent::Root, 1).unwrap();
    let _ = original.edit(|tree| tree.move_to(b, Parent::Root, 3).unwrap());
    assert_eq!(show(&original.state), "a c o b m(n(x))");
}

#[test]
fn a_very_deep_tree_needs_no_stack() {
    let (mut replica, mut parent) = (Replica::<Pages>::new(1), Parent::Root);
    let _ = replica.edit(|tree| (0..20_000).for_each(|_| parent = Parent::Node(tree.create(parent, 0).unwrap())));
    let loaded = Causal::<Pages>::decode(&replica.state.encode()).unwrap();
    assert!(*loaded == *replica.state && loaded.descendants(Parent::Root).last().unwrap().1 == 19_999);
    let _ = replica.edit(|tree| tree.clear());
    assert_eq!(replica.state.live_len(), 0);
}

/// Such bytes have births in cycles, nodes that are their own parents, and equal positions.
#[test]
fn changed_bytes_are_refused_or_give_a_tree_that_can_be_edited() {
    let mut replica = started();
    let _ = replica.edit(|tree| run(tree, "create y x, move b y, move c b, trash c"));
    let (bytes, mut accepted) = (replica.state.encode(), 0);
    for (at, value) in (18..bytes.len()).flat_map(|at| (0..24).chain([127, 255]).map(move |value| (at, value))) {
        let Ok(state) = Causal::<Pages>::decode(&[&bytes[..at], &[value], &bytes[at + 1..]].concat()) else { continue };
        accepted += 1;
        let mut other = Replica { state, ..Replica::new(2) };
        for node in other.state.ids().collect::<Vec<_>>() {
            let _ = other.edit(|tree| tree.move_to(node, Parent::Root, 0).unwrap());
        }
        assert_eq!(other.state.child_count(Parent::Root), other.state.len());
    }
    assert!(accepted > 300, "{accepted}");
}

#[test]
fn bytes_have_version_2_exactly_while_they_hold_a_tree() {
    let mut replica = Replica::<Document>::new(1);
    let with = replica.edit(|root| _ = root.map("deep").list(1).push().tree(()).create(Parent::Root, 0).unwrap());
    let beside = replica.edit(|root| root.counter("n").add(1));
    let mut state = replica.state.encode();
    assert_eq!([with.encode()[0], beside.encode()[0], state[0]], [0xC2, 0xC1, 0xC2]);
    assert_eq!(Causal::<Document>::peek_seen(&state).as_ref(), Ok(replica.state.seen()));
    state[0] = 0xC1;
    assert_eq!(Causal::<Document>::decode(&state).unwrap_err().kind, DecodeErrorKind::NotCanonical);
    let _ = replica.edit(|root| _ = root.remove("deep"));
    assert_eq!(replica.state.encode()[0], 0xC1);

    let typed = started().state.encode();
    assert_eq!(Causal::<DocumentTree>::decode(&typed).unwrap().encode(), typed);
}
