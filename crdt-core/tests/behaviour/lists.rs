//! What becomes of lists that several people edit at the same time, and of items that they move.

use crate::replica::{Replica, concurrently, done, id};
use crdt_core::changes::{Observed, Step};
use crdt_core::clocks::Dot;
use crdt_core::codec::{DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, Kind};
use crdt_core::{Causal, Counter, Delta, Document, Edit, EditError, List, Merge, OrMap, Text};

type Lines = List<Text>;
type Editing<'f> = &'f dyn Fn(&mut Edit<'_, Lines>);

fn read(list: &Lines) -> String {
    let lines: Vec<String> = list.iter().map(|line| line.map_or_default(Text::to_string)).collect();
    lines.join(" ")
}

fn write(list: &mut Edit<'_, Lines>, words: &str) {
    words.split(' ').for_each(|word| list.push().push(word));
}

/// Writes items as release `90405b14` did: an edit brings them back after their removal.
fn write_stored(list: &mut Edit<'_, Lines>, words: &str) {
    for word in words.split(' ') {
        let end = list.len();
        list.insert_edit_wins(end);
        list.at(end).push(word);
    }
}

/// What comes of edits that are made at the same time on top of `base`, for each order of the writers' ids and of the
/// deliveries. All replicas must agree each time. Whoever edits the list next leaves nothing of what is gone.
fn outcomes<const N: usize>(base: &str, edits: [Editing<'_>; N]) -> Vec<String> {
    outcomes_after(&|list| write(list, base), edits)
}

fn outcomes_after<const N: usize>(start: Editing<'_>, edits: [Editing<'_>; N]) -> Vec<String> {
    let mut lists = Vec::new();
    for shift in 0..N {
        for reverse in [false, true] {
            let mut first = Replica::<Lines>::new(100);
            let _ = first.edit(start);
            let mut deltas = Vec::new();
            for (number, edit) in edits.iter().enumerate() {
                let place = (number + shift) % N;
                let mut writer = first.fork(if reverse { N - place } else { place + 1 } as u128);
                deltas.push(writer.edit(edit));
            }
            let mut other = first.fork(200);
            deltas.iter().for_each(|delta| done(first.merge(delta)));
            deltas.iter().rev().for_each(|delta| done(other.merge(delta)));
            assert_eq!((&first.state, first.state.encode()), (&other.state, other.state.encode()));
            lists.push(read(&first.state));
            let _ = first.edit(|list| {
                list.push();
                list.remove(..);
            });
            assert_eq!(first.state.live_len(), 0);
        }
    }
    lists.sort();
    lists.dedup();
    lists
}

#[test]
fn what_each_inserts_stays_together() {
    let insert = |words: &'static str| {
        move |list: &mut Edit<'_, Lines>| {
            words.split(' ').zip(1..).for_each(|(word, at)| list.insert(at).push(word));
        }
    };
    assert_eq!(outcomes("( )", [&insert("a b c"), &insert("x y z")]), ["( a b c x y z )", "( x y z a b c )"]);
}

#[test]
fn an_item_that_is_edited_while_it_is_removed_is_gone() {
    let removes: Editing<'_> = &|list| list.remove(1..2);
    assert_eq!(outcomes("one two six", [removes, &|list| list.at(1).push("!")]), ["one six"]);
    assert_eq!(outcomes("one two six", [removes, &|list| list.remove(0..2)]), ["six"]);
}

#[test]
fn a_stored_item_keeps_its_rule_and_a_new_one_is_whole_wherever_it_stands() {
    for index in 0..=2 {
        let start: Editing<'_> = &|list| {
            write_stored(list, "one six");
            list.insert(index).push("new");
        };
        let mut expected = vec!["one!", "six!"];
        expected.insert(index, "new!");
        let shouts: Editing<'_> = &|list| (0..3).for_each(|at| list.at(at).push("!"));
        assert_eq!(outcomes_after(start, [shouts]), [expected.join(" ")]);
        assert_eq!(outcomes_after(start, [shouts, &|list| list.remove(..)]), ["! !"]);
    }
}

/// A new item between stored ones is named elsewhere and moved there. A list that only grows must not pay that for ever.
#[test]
fn appending_to_stored_items_takes_no_moves() {
    let mut a = Replica::<Lines>::new(1);
    let _ = a.edit(|list| write_stored(list, "a b"));
    let before = a.state.live_len();
    let _ = a.edit(|list| write(list, "c d e"));
    let (items, letters) = (3, 3);
    assert_eq!((read(&a.state).as_str(), a.state.live_len() - before), ("a b c d e", items + letters));
}

#[test]
fn s32_an_item_that_two_move_is_in_one_place() {
    let moved = outcomes("a b c d", [&|list| list.move_to(0, 3), &|list| list.move_to(0, 1)]);
    assert_eq!(moved, ["b a c d", "b c d a"]);
    let moved =
        outcomes("a b c d", [&|list| list.move_to(1, 0), &|list| list.move_to(1, 3), &|list| list.move_to(1, 2)]);
    assert_eq!(moved, ["a c b d", "a c d b", "b a c d"]);
}

#[test]
fn s32_a_moved_item_that_another_one_removes_is_gone() {
    assert_eq!(outcomes("a b c", [&|list| list.move_to(0, 2), &|list| list.remove(0..1)]), ["b c"]);
}

#[test]
fn s32_a_moved_item_keeps_what_others_write_in_it() {
    assert_eq!(outcomes("a b c", [&|list| list.move_to(0, 2), &|list| list.at(0).push("!")]), ["b c a!"]);
    // Removed by a third: that one had not seen the edit, and neither the move.
    let edits: [Editing<'_>; 3] = [&|list| list.move_to(0, 2), &|list| list.at(0).push("!"), &|list| list.remove(0..1)];
    assert_eq!(outcomes("a b c", edits), ["b c"]);
    assert_eq!(outcomes_after(&|list| write_stored(list, "a b c"), edits), ["b c !"]);
}

/// The removal took the move with it.
#[test]
fn an_edit_brings_a_stored_item_back_to_where_it_was_inserted() {
    let after = concurrently::<Lines>(
        |list| {
            write_stored(list, "a b c");
            list.move_to(0, 2);
        },
        |list| list.remove(2..3),
        |list| list.at(2).push("!"),
    );
    assert_eq!(read(&after), "! b c");
}

#[test]
fn s32_moved_to_itself_and_moved_twice() {
    let mut a = Replica::<Lines>::new(1);
    let _ = a.edit(|list| write(list, "a b c d"));
    let mut b = a.fork(2);
    assert!(a.edit(|list| list.move_to(2, 2)).is_empty());
    let (once, twice) = (a.edit(|list| list.move_to(0, 2)), a.edit(|list| list.move_to(2, 1)));
    assert_eq!((read(&a.state).as_str(), twice.retired().len()), ("b a c d", 1));
    // The later one first.
    b.merge(&twice);
    assert_eq!(read(&b.state), "b a c d");
    b.merge(&once);
    assert_eq!((read(&b.state).as_str(), &a.state), ("b a c d", &b.state));
}

/// A removal, an edit and a move of one item in batches of their own (loro #1046 panicked).
#[test]
fn s32_a_removal_an_edit_and_a_move_in_any_order() {
    let mut a = Replica::<Lines>::new(1);
    let mut deltas = vec![a.edit(|list| write(list, "a b c"))];
    let (mut b, mut c) = (a.fork(2), a.fork(3));
    deltas.extend([a.edit(|list| list.remove(1..2)), b.edit(|list| list.at(1).push("!"))]);
    deltas.extend([c.edit(|list| list.move_to(1, 0)), c.edit(|list| list.move_to(2, 0))]);
    let mut results = Vec::new();
    for first in 0..5 {
        for step in [1, 2, 3, 4] {
            let mut state = Causal::<Lines>::new();
            for number in 0..5 {
                state.merge(&deltas[(first + number * step) % 5]);
                state.validate().unwrap();
            }
            results.push((read(&state), state.encode()));
        }
    }
    results.dedup();
    assert_eq!((results.len(), results[0].0.as_str()), (1, "c a"));
}

#[test]
fn s33_two_swap_the_same_two_items() {
    let swaps: Editing<'_> = &|list| list.move_to(0, 1);
    let back: Editing<'_> = &|list| list.move_to(1, 0);
    assert_eq!(outcomes("a b", [swaps, swaps]), ["b a"]);
    assert_eq!(outcomes("a b", [swaps, back]), ["b a"]);
}

#[test]
fn what_is_inserted_between_moved_items_stays_there() {
    let moves: Editing<'_> = &|list| {
        list.move_to(1, 4);
        list.move_to(1, 4);
    };
    assert_eq!(outcomes("a b c d e", [moves, &|list| list.insert(2).push("x")]), ["a x d e b c"]);
}

#[test]
fn beyond_the_end_nothing_is_edited() {
    let mut a = Replica::<Lines>::new(1);
    let _ = a.edit(|list| write(list, "a b"));
    let before = a.state.encode();
    let steps: [(Editing<'_>, usize); 5] = [
        (&|list| done(list.insert(3)), 3),
        (&|list| done(list.at(2)), 2),
        (&|list| list.move_to(0, 2), 2),
        (&|list| list.move_to(7, 0), 7),
        (&|list| list.remove(1..3), 3),
    ];
    for (step, at) in steps {
        let refused = a.state.try_edit(&mut a.writer, |list| {
            step(list);
            write(list, "more of it");
            list.move_to(0, 1);
            Ok::<_, EditError>(())
        });
        assert_eq!(refused.err(), Some(EditError::OutOfBounds { at, len: 2 }));
        assert_eq!(a.state.encode(), before);
    }
}

/// Changes say by index what came, went and moved, and what was edited inside.
#[test]
fn changes_name_items_by_id_and_index() {
    let mut a = Replica::<Document>::new(1);
    let first = a.edit(|doc| {
        let mut cards = doc.list("cards");
        (0..4).for_each(|n| cards.push().counter(()).add(n));
    });
    let mut b = Replica::<Document>::new(2);
    b.merge(&first);
    let ids: Vec<Dot> = a.state.list("cards").unwrap().ids().collect();
    let change = a.edit(|doc| {
        let mut cards = doc.list("cards");
        cards.move_to(0, 3);
        cards.at(0).counter(()).add(5);
        cards.remove(1..2);
    });
    let changes = b.state.merge_changes(&change);
    let item = |id: usize, index| vec![Step::Field("cards".into()), Step::Item { id: ids[id], index }];
    let told: Vec<_> = changes.into_iter().map(|change| (change.path, change.before, change.after)).collect();
    assert_eq!(
        told,
        [
            (item(0, Some(2)), Observed::Index(0), Observed::Index(2)),
            (item(1, Some(0)), Observed::Number(1), Observed::Number(6)),
            (item(1, Some(0)), Observed::Index(1), Observed::Index(0)),
            (item(2, None), Observed::Number(2), Observed::Absent),
            (item(2, None), Observed::Index(2), Observed::Absent),
        ]
    );
}

/// Of two items that moved, one may be at the index where it was.
#[test]
fn changes_name_every_item_that_moved() {
    let mut a = Replica::<Lines>::new(1);
    let _ = a.edit(|list| write(list, "a b c"));
    let mut b = a.fork(2);
    let ids: Vec<Dot> = a.state.ids().collect();
    let moves = a.edit(|list| {
        list.move_to(0, 2);
        list.move_to(0, 1);
    });
    assert_eq!(read(&a.state), "c b a");
    let told: Vec<_> =
        b.state.merge_changes(&moves).into_iter().map(|change| (change.path, change.before, change.after)).collect();
    let item = |id: usize, index| vec![Step::Item { id: ids[id], index: Some(index) }];
    let expected =
        [(item(0, 2), Observed::Index(0), Observed::Index(2)), (item(1, 1), Observed::Index(1), Observed::Index(1))];
    assert_eq!(told, expected);
}

/// Senders fill frames by the number of entries.
#[test]
fn an_item_counts_for_as_many_entries_as_it_has() {
    let mut a = Replica::<List<Counter>>::new(1);
    let deltas = [
        a.edit(|list| (0..50).for_each(|n| list.push().add(n + 1))),
        a.edit(|list| (0..25).for_each(|n| list.move_to(n, 49 - n))),
        a.edit(|list| (0..50).for_each(|n| list.at(n).add(1))),
    ];
    for delta in deltas {
        let limits = DecodeLimits { entries_max: delta.entry_count() as u64, ..DecodeLimits::default() };
        assert_eq!(Delta::decode_within(&delta.encode(), limits), Ok(delta));
    }
}

#[test]
fn fields_in_an_item_are_reached_by_their_names() {
    crdt_core::fields! { struct Card { title: Text, body: Text } }
    crdt_core::fields! { struct Board { cards: List<Card> } }
    let mut a = Replica::<Document>::new(1);
    let card = a.edit(|board| {
        let mut cards = board.list("cards");
        let mut card = cards.push();
        card.text("title").push("A");
        card.text("body").push("BB");
    });
    let mut b = Replica::<Document>::new(2);
    b.merge(&card);
    let more = a.edit(|board| {
        board.list("cards").at(0).text("title").push("a");
        board.list("cards").at(0).text("body").push("b");
    });
    let item = Step::Item { id: a.state.list("cards").unwrap().id(0).unwrap(), index: Some(0) };
    let told: Vec<_> = b.state.merge_changes(&more).into_iter().map(|change| (change.path, change.after)).collect();
    let text = |name: &str, len| {
        (vec![Step::Field("cards".into()), item.clone(), Step::Field(name.into())], Observed::Length(len))
    };
    assert_eq!(told, [text("body", 3), text("title", 2)]);
    let card = b.state.list("cards").unwrap().data_at(0).unwrap();
    assert_eq!(card.text("title").unwrap().to_string(), "Aa");
    let typed = Causal::<Board>::decode(&b.state.encode()).unwrap();
    assert_eq!(typed.cards().get(0).unwrap().unwrap().body().to_string(), "BBb");
}

#[test]
fn a_list_below_a_key_is_removed_with_it_whatever_others_insert_or_move() {
    let after = concurrently::<OrMap<u8, Lines>>(
        |notes| write(&mut notes.entry(1), "a b c"),
        |notes| done(notes.remove(&1)),
        |notes| notes.entry(1).insert(1).push("new"),
    );
    assert!(after.is_empty());
    let after = concurrently::<OrMap<u8, Lines>>(
        |notes| write(&mut notes.entry(1), "a b c"),
        |notes| done(notes.remove(&1)),
        |notes| notes.entry(1).move_to(0, 2),
    );
    assert!(after.is_empty());
}

/// The column of one list of counters whose items stand in one branch, as a delta.
fn read_bytes(
    elements: &[u64],
    flags: &[u8],
    moves: &[i64],
    counts: usize,
) -> Result<Delta<List<Counter>>, DecodeErrorKind> {
    let ids = Ids::ascending([id(1)]);
    let mut to = Encoder::new(&ids);
    to.byte(Kind::List as u8);
    // One replica, the first one of the table; one branch from dot 1 on, at the right of the root.
    [1, 1, 1, 1 << 1].into_iter().for_each(|int| to.varint(int));
    to.zigzag(1);
    to.varint(2);
    elements.iter().for_each(|int| to.varint(*int));
    to.raw(flags);
    moves.iter().for_each(|way| to.zigzag(*way));
    // Maps of one key, null, with a counter each: dot 7, and 1.
    if counts > 0 {
        (0..counts).for_each(|_| to.varint(1));
        to.byte(0);
        (0..counts).for_each(|_| to.byte(0));
        to.varint(counts as u64);
        to.byte(Kind::Counter as u8);
        to.raw(&[0x80 | 6 << 4, 2, 0]);
    }
    let bytes = to.into_bytes();
    Delta::read_entries_from(&mut Decoder::new(&bytes, &ids)).map_err(|error| error.kind)
}

#[test]
fn hostile_bytes() {
    let three = &[3 << 1][..];
    let mut list = Causal::<List<Counter>>::new();
    assert!(list.merge(read_bytes(three, &[1, 1, 1], &[], 0).unwrap()));
    assert_eq!(list.len(), 3);
    // The first one was moved to the place of the third dot.
    let mut list = Causal::<List<Counter>>::new();
    list.merge(read_bytes(three, &[1, 1, 4], &[2], 0).unwrap());
    assert_eq!(list.ids().map(Dot::counter).collect::<Vec<_>>(), [2, 1]);
    // With something in it, but never inserted.
    let mut list = Causal::<List<Counter>>::new();
    list.merge(read_bytes(&[1 << 1], &[2], &[], 1).unwrap());
    assert_eq!(list.iter().map(|item| item.unwrap().value()).collect::<Vec<_>>(), [1]);

    let refused = |flags: &[u8], moves: &[i64]| read_bytes(three, flags, moves, 0).unwrap_err();
    assert_eq!(refused(&[1, 1], &[]), DecodeErrorKind::TooShort);
    assert_eq!(refused(&[1, 1, 16], &[]), DecodeErrorKind::Unknown(16));
    assert_eq!(refused(&[1, 1, 8], &[]), DecodeErrorKind::TooShort);
    // A place that nothing needs; moves from beyond the ends; too few moves.
    assert_eq!(refused(&[1, 0, 1], &[]), DecodeErrorKind::NotCanonical);
    assert_eq!(refused(&[1, 1, 4], &[3]), DecodeErrorKind::NotCanonical);
    assert_eq!(refused(&[4, 1, 1], &[i64::MIN]), DecodeErrorKind::NotCanonical);
    assert_eq!(refused(&[4, 1, 1], &[-3]), DecodeErrorKind::NotCanonical);
    assert_eq!(refused(&[1, 4, 4], &[1]), DecodeErrorKind::TooShort);
    // Inserted and moved under one dot.
    assert_eq!(refused(&[1, 1, 5], &[1]), DecodeErrorKind::DotTwice);
    // An item that was moved to its own place, and one that is gone and was moved to a place that another one has.
    assert!(read_bytes(three, &[1, 1, 4], &[0], 0).is_ok());
    assert!(read_bytes(three, &[1, 4, 0], &[-1], 0).is_ok());
}

/// Somebody selects all in a paragraph, deletes it, and types on.
#[test]
fn an_item_that_came_back_stays_when_it_is_emptied() {
    let mut a = Replica::<Lines>::new(1);
    let _ = a.edit(|list| write_stored(list, "one two six"));
    let mut b = a.fork(2);
    let removal = b.edit(|list| list.remove(1..2));
    let _ = a.edit(|list| list.at(1).push("!"));
    a.merge(&removal);
    let _ = a.edit(|list| done(list.at(1).clear()));
    let _ = a.edit(|list| list.at(1).push("new"));
    assert_eq!(read(&a.state), "one new six");
    assert_eq!(Causal::decode(&a.state.encode()).as_ref(), Ok(&a.state));
    let _ = a.edit(|list| list.remove(1..2));
    assert_eq!(read(&a.state), "one six");
}

/// Somebody sorts the cards in a column that another one removes.
#[test]
fn a_move_does_not_bring_back_what_the_list_is_in() {
    let after = concurrently::<List<Lines>>(
        |columns| {
            for index in 0..2 {
                columns.insert_edit_wins(index);
                write(&mut columns.at(index), "a b");
            }
        },
        |columns| columns.remove(0..1),
        |columns| columns.at(0).move_to(0, 1),
    );
    assert_eq!(after.len(), 1);
    let mut next = Replica::<List<Lines>> { state: Causal::decode(&after.encode()).unwrap(), ..Replica::new(3) };
    assert_eq!((&next.state, next.state.len()), (&after, 1));
    let _ = next.edit(|columns| columns.remove(..));
    assert_eq!(next.state.live_len(), 0, "the next edit of the list removes the move");
}

#[test]
fn s09_inserting_on_both_sides_of_removed_items() {
    let (removes, right): (Editing<'_>, Editing<'_>) = (&|list| list.remove(1..3), &|list| list.insert(3).push("y"));
    assert_eq!(outcomes("a b c d", [removes, &|list| list.insert(1).push("x"), right]), ["a x y d"]);
    let replaces: Editing<'_> = &|list| {
        list.remove(1..3);
        list.insert(1).push("x");
    };
    assert_eq!(outcomes("a b c d", [replaces, right]), ["a x y d"]);
}
