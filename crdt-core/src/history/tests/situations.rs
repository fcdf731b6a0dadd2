//! What an undo does where others edit too, and at its limits.

use std::prelude::rust_2024::*;

use super::{All, Person, people};
use crate::history::History;
use crate::{EditError, Merge, Text, Timestamp};

/// Two who know one column with these cards.
fn with_cards(cards: &str) -> [Person; 2] {
    let [mut a, mut b] = people();
    a.edit(|all| {
        all.board().push();
        cards.split(' ').for_each(|card| all.board().at(0).push().push(card));
    });
    a.history = History::new(9);
    a.meet(&mut b);
    [a, b]
}

/// The same with cards of release `90405b14`, which any edit keeps there.
fn with_stored_cards(cards: &str) -> [Person; 2] {
    let [mut a, mut b] = people();
    a.edit(|all| {
        all.board().insert_edit_wins(0);
        for (index, card) in cards.split(' ').enumerate() {
            all.board().at(0).insert_edit_wins(index);
            all.board().at(0).at(index).push(card);
        }
    });
    a.history = History::new(9);
    a.meet(&mut b);
    [a, b]
}

fn cards(all: &All) -> String {
    let cards = all.board().iter().flatten().flat_map(|column| column.iter());
    cards.map(|card| card.map_or_default(Text::to_string)).collect::<Vec<_>>().join(" ")
}

#[test]
fn s28_a_megabyte_is_pasted_cut_in_three_and_undone() {
    let [mut a, mut b] = people();
    let third = "😀😁😂😃😄".repeat(17_000);
    a.edit(|all| all.text().push(&third.repeat(3)));
    b.state.merge(&a.state);
    b.edit(|all| [170_000, 85_000].map(|at| all.text().insert(at, "|")));
    a.state.merge(&b.state);
    let undo = a.invert(false);
    assert_eq!(*a.state.text(), "||");
    let redo = a.invert(true);
    assert!(undo.encode().len() < 64 && redo.encode().len() < 3 * third.len() + 128);
    assert!(*a.state.text() == *[&*third; 3].join("|"));
}

#[test]
fn s29_removed_text_comes_back_around_what_others_typed_inside() {
    let [mut a, mut b] = people();
    a.edit(|all| all.text().push("one two six"));
    a.meet(&mut b);
    a.edit(|all| all.text().remove(2..9));
    b.edit(|all| all.text().insert(5, "X"));
    a.meet(&mut b);
    assert_eq!(*a.undo().text(), "one tXwo six");
    assert_eq!(*a.undo().text(), "X");
    assert_eq!(*a.redo().text(), "one tXwo six");
    assert_eq!(*a.redo().text(), "onXix");
}

#[test]
fn s29_two_undo_the_same_removal() {
    // One takes back its undo. That removes a whole card again. A stored one is kept by the undo of the other one.
    assert_eq!(after_one_redoes(with_cards("a b c")), "a c");
    assert_eq!(after_one_redoes(with_stored_cards("a b c")), "a b c");
}

/// Both remove the second card and undo that, and meet. Returns the cards after one has redone its removal.
fn after_one_redoes(mut both: [Person; 2]) -> String {
    let [a, b] = &mut both;
    a.edit(|all| all.tags().insert(7u64));
    a.meet(b);
    for person in &mut both {
        person.edit(|all| {
            all.board().at(0).remove(1..2);
            all.tags().clear()
        });
        person.undo();
    }

    let [a, b] = &mut both;
    a.meet(b);
    assert_eq!((cards(&a.state).as_str(), a.state.tags().len()), ("a b c", 1));
    cards(a.redo())
}

#[test]
fn s29_two_undo_removals_that_overlap_and_one_removal_takes_it_all() {
    let [mut a, mut b] = people();
    a.edit(|all| all.text().push("one two six"));
    a.meet(&mut b);
    for (person, range) in [(&mut a, 0..7), (&mut b, 4..11)] {
        person.edit(|all| all.text().remove(range.clone()));
        person.undo();
    }
    a.meet(&mut b);
    assert_eq!(*a.state.text(), "one two six");
    a.edit(|all| all.text().remove(2..9));
    a.meet(&mut b);
    assert_eq!(*b.state.text(), "onix");
    assert_eq!(*a.undo().text(), "one two six");
}

#[test]
fn s29_the_dots_of_a_character_do_not_double_when_two_undo_again_and_again() {
    let mut both = people::<2>();
    both[0].edit(|all| all.text().push("one two"));
    for round in 0..6 {
        let [a, b] = &mut both;
        a.meet(b);
        assert!(*a.state.text() == "one two" && a.state.live_len() <= 14, "{} dots", a.state.live_len());
        for person in &mut both {
            person.edit(|all| if round % 2 == 0 { all.text().remove(..) } else { assert_eq!(all.text().clear(), 7) });
            person.undo();
        }
    }
}

/// Two remove the same data at once and both undo that, round after round.
fn undo_together(both: &mut [Person; 2], rounds: usize, remove: impl Fn(&mut super::Cursor<'_>)) {
    for _ in 0..rounds {
        for person in &mut *both {
            person.edit(&remove);
            person.undo();
        }
        let [a, b] = both;
        a.meet(b);
    }
}

#[test]
fn copies_do_not_double_when_two_undo_again_and_again() {
    let [mut a, mut b] = with_cards("x y");
    for (person, value) in [(&mut a, 1u64), (&mut b, 2)] {
        person.edit(|all| {
            (0..2).for_each(|_| all.counts().entry(0).add(5));
            all.tags().insert(7u64);
            all.last().write(Timestamp::new(1, 0), value);
            all.board().at(0).move_to(1, 0);
        });
    }

    a.meet(&mut b);
    let before = a.state.clone();
    let mut both = [a, b];
    let sizes = [(); 3].map(|()| {
        undo_together(&mut both, 2, |all| {
            all.counts().remove(&0);
            all.tags().remove(&7);
            all.last().write(Timestamp::new(2, 0), 0u64);
            all.board().remove(..);
        });
        let now = &both[0].state;
        assert_eq!((now.counts(), now.tags()), (before.counts(), before.tags()));
        assert_eq!((now.last(), now.board()), (before.last(), before.board()));
        now.live_len()
    });
    assert!(sizes[2] - sizes[1] <= sizes[1] - sizes[0], "{sizes:?}");
}

#[test]
#[ignore = "slow"]
fn deep_copies_of_a_move_do_not_double() {
    let mut both = with_cards("x y");
    both[0].edit(|all| all.board().at(0).move_to(1, 0));
    for round in 1..=80 {
        undo_together(&mut both, 1, |all| all.board().remove(..));
        assert!(both[0].state.live_len() <= 20 * round, "{} dots in round {round}", both[0].state.live_len());
    }
}

#[test]
fn an_element_that_two_added_stays_when_one_undoes_theirs_after_it_was_copied() {
    let [mut a, mut b] = people();
    a.edit(|all| all.tags().insert(7u64));
    b.edit(|all| all.tags().insert(7u64));
    a.meet(&mut b);
    for id in [3, 4] {
        a.writer = crate::Writer::new(crate::ReplicaId::from_u128(id));
        a.edit(|all| all.tags().remove(&7));
        a.undo();
    }
    assert!(a.undo().tags().contains(&7));
}

#[test]
fn an_amount_below_a_converted_key_comes_back_once_for_all_readers() {
    use crate::value::Float;
    use crate::{Causal, Counter, OrMap};
    crate::fields! { struct Whole { counts: OrMap<u8, Counter> } }
    crate::fields! { struct Real { counts: OrMap<Float, Counter> } }

    let [mut a, mut b] = people();
    let mut whole = Causal::<Whole>::new();
    let mut history = History::new(1);
    let _ = whole.edit(&mut a.writer, |all| all.counts().entry(2).add(5));
    let mut real = Causal::<Real>::decode(&whole.encode()).unwrap();
    real.edit(&mut b.writer, |all| history.record(all, |all| all.counts().clear())).1.keep();
    assert!(real.edit(&mut b.writer, |all| history.undo(all)).1.keep());
    assert_eq!(Causal::<Whole>::decode(&real.encode()).unwrap().counts(), whole.counts());
}

#[test]
fn s29_anchors_and_what_arrives_late_stand_inside_restored_text() {
    let [mut a, mut b] = people();
    a.edit(|all| all.text().push("one two six"));
    a.meet(&mut b);
    let anchor = a.state.text().anchor(5, crate::types::Side::After);
    b.edit(|all| all.text().insert(6, "X"));
    a.edit(|all| all.text().remove(2..9));
    assert_eq!(a.undo().text().resolve(&anchor), 5);
    a.meet(&mut b);
    assert_eq!(*a.state.text(), "one twXo six");
}

#[test]
fn what_others_type_at_the_ends_during_an_undo_stays_there() {
    let [mut b, mut a] = people();
    a.edit(|all| all.text().push("word"));
    a.meet(&mut b);
    a.undo();
    a.redo();
    b.edit(|all| [(4, ">"), (0, "<")].map(|(at, new)| all.text().insert(at, new)));
    a.meet(&mut b);
    assert_eq!(*a.state.text(), "<word>");
}

#[test]
fn a_later_write_of_another_one_stays_even_with_an_older_timestamp() {
    let [mut b, mut a] = with_cards("a b c d");
    let write = |person: &mut Person, value: u64, from, to| {
        person.edit(|all| {
            let stamp = Timestamp::new(9 - value, 0);
            all.last().write(stamp, value);
            all.names().insert(stamp, 0u64, value);
            all.board().at(0).move_to(from, to);
            if value == 3 {
                all.on().disable();
                all.off().enable();
                all.bans().insert(0u64);
            } else {
                all.on().enable();
                all.off().disable();
                all.bans().remove(0u64);
            }
        });
    };

    write(&mut a, 1, 0, 1);
    write(&mut a, 2, 1, 2);
    a.meet(&mut b);
    write(&mut b, 3, 2, 3);
    a.meet(&mut b);
    assert!(a.invert(false).is_empty() && !a.history.can_undo());
}

#[test]
fn an_undo_brings_nothing_back_into_an_item_that_another_one_removed() {
    let [mut a, mut b] = with_cards("one two");
    a.edit(|all| all.board().at(0).remove(1..));
    a.edit(|all| all.board().at(0).at(0).remove(1..));
    a.meet(&mut b);
    b.edit(|all| all.board().remove(..));
    a.meet(&mut b);
    assert!(a.undo().board().is_empty() && !a.history.can_undo());
}

#[test]
fn an_inserted_item_of_the_last_release_stays_with_what_others_wrote_in_it() {
    let [mut a, mut b] = with_stored_cards("one");
    a.edit(|all| {
        all.board().at(0).insert_edit_wins(1);
        all.board().at(0).at(1).push("two");
    });
    a.meet(&mut b);
    b.edit(|all| all.board().at(0).at(1).push("!"));
    a.meet(&mut b);
    assert_eq!(cards(a.undo()), "one !");
    assert_eq!(cards(a.redo()), "one two!");
}

#[test]
fn what_only_grows_is_left_out() {
    let [mut a] = people();
    for value in 1..3u64 {
        a.edit(|all| {
            all.visits().increment(1).unwrap();
            all.seats().mint(1).unwrap();
            all.seen().insert(value);
        });
    }
    assert!(!a.history.can_undo());
}

#[test]
fn a_running_total_keeps_what_was_not_recorded_and_refuses_to_overflow() {
    let [mut a] = people();
    a.edit(|all| all.total().increment(5));
    let _ = a.state.edit(&mut a.writer, |all| all.total().increment(u64::MAX - 5));
    assert_eq!(a.undo().total().value(), i128::from(u64::MAX - 5));
    let refused = a.state.try_edit(&mut a.writer, |all| Ok::<_, EditError>(a.history.redo(all)));
    assert_eq!(refused.unwrap_err(), EditError::Overflow);
}

#[test]
fn a_refused_undo_can_be_made_again() {
    let [mut a] = people();
    a.edit(|all| all.text().push("one two"));
    a.edit(|all| all.text().remove(3..));
    assert!(a.state.try_edit_if(&mut a.writer, |all| Ok(a.history.undo(all)), |_| Err(EditError::TooLarge)).is_err());
    assert_eq!(*a.undo().text(), "one two");
    assert_eq!(*a.undo().text(), "");
}

#[test]
fn the_oldest_steps_are_forgotten() {
    let [mut a] = people();
    a.history = History::new(2);
    (0..9u64).for_each(|value| a.edit(|all| all.many().write(value)));
    assert_eq!(a.history.removed.len(), 2);
    assert_eq!([(); 3].map(|()| *a.undo().many().values()[0]), [7, 6, 6]);
}

#[test]
fn names_stay_short_however_often_one_goes_back_and_forth() {
    let [mut a, _] = with_cards("a b c");
    a.edit(|all| all.text().push("one two six"));
    a.edit(|all| {
        all.text().splice(4..7, "ten");
        all.board().at(0).move_to(0, 1);
    });
    for _ in 0..300 {
        assert_eq!(*a.undo().text(), "one two six");
        assert_eq!(cards(a.redo()), "b a c");
    }
    assert!(a.state.encode().len() < 1_500, "{}", a.state.encode().len());
}

fn count(all: &All) -> Option<i128> {
    all.counts().get(&0).map(crate::Counter::value)
}

#[test]
fn two_restore_a_counter_and_each_increment_counts_once() {
    let [mut a, mut b] = people();
    a.edit(|all| [1, 1, 5].map(|amount| all.counts().entry(0).add(amount)));
    let older = a.state.clone();
    b.edit(|all| all.counts().entry(0).add(1));
    a.meet(&mut b);

    let newer = a.state.clone();
    a.edit(|all| all.counts().remove(&0));
    a.meet(&mut b);
    a.edit(|all| older.restore_into(all));
    b.edit(|all| newer.restore_into(all));
    a.meet(&mut b);
    assert_eq!((count(&a.state), count(&b.state)), (Some(8), Some(8)));
    assert_eq!(count(&crate::state::bytes::decode::<crate::Causal<All>>(&a.state.encode()).unwrap()), Some(8));

    // One takes back its restore. That of the other one holds.
    assert_eq!(count(b.undo()), Some(7));
    a.meet(&mut b);
    assert_eq!(a.state.edit(&mut a.writer, |all| all.counts().entry(0).clear()).1, 3);
}

#[test]
fn no_label_keeps_a_key_whose_increments_are_undone() {
    let [mut a] = people();
    a.edit(|all| all.counts().entry(0).add(2));
    a.edit(|all| all.counts().remove(&0));
    for _ in 0..3 {
        assert_eq!(
            [count(a.undo()), count(a.undo()), count(a.redo()), count(a.redo())],
            [Some(2), None, Some(2), None]
        );
    }
}

#[test]
fn an_increment_is_undone_in_an_item_that_two_others_have_brought_back() {
    use crate::{Causal, Counter, List, ReplicaId, Writer};
    let [mut a, mut b, mut c] = [1, 2, 3].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut list = Causal::<List<Counter>>::new();
    let mut history = History::new(9);
    let _ = list.edit(&mut b, |list| list.push().add(2));
    list.edit(&mut a, |list| history.record(list, |list| list.at(0).add(10))).1.keep();

    let version = list.clone();
    let _ = list.edit(&mut b, |list| list.remove(0..1));
    let restores = [&mut b, &mut c].map(|writer| list.clone().edit(writer, |list| version.restore_into(list)).0);
    restores.into_iter().for_each(|delta| _ = list.merge(delta));

    let values = |list: &List<Counter>| list.iter().flatten().map(Counter::value).collect::<Vec<_>>();
    assert_eq!(values(&list), [12]);
    list.edit(&mut a, |list| history.undo(list)).1.keep();
    assert_eq!(values(&list), [2]);
}

#[test]
fn an_undo_in_a_restored_item_brings_the_old_value_back_although_a_concurrent_write_is_swept() {
    use crate::{Causal, List, MvRegister, ReplicaId, Writer};
    for new in [Some(2u64), None] {
        let [mut a, mut b] = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
        let mut of_a = Causal::<List<MvRegister<u64>>>::new();
        let mut history = History::new(9);
        let _ = of_a.edit(&mut a, |list| list.push().write(0u64));
        let mut of_b = of_a.clone();
        let _ = of_a.edit(&mut a, |list| list.at(0).write(1u64));
        let (_, step) = of_b.edit(&mut b, |list| {
            history.record(list, |list| match new {
                Some(new) => list.at(0).write(new),
                None => _ = list.at(0).clear(),
            })
        });

        step.keep();
        of_b.edit(&mut b, |list| history.record(list, |list| list.remove(0..1))).1.keep();
        of_a.merge(&of_b);
        of_b.merge(&of_a);
        for _ in 0..2 {
            of_b.edit(&mut b, |list| history.undo(list)).1.keep();
        }

        // The first writer has seen only the removal, so this insertion sweeps its own write.
        let _ = of_a.edit(&mut a, |list| list.push().write(7u64));
        of_a.merge(&of_b);
        let mut values = Vec::from_iter(of_a.iter().flatten().flat_map(MvRegister::values).copied());
        values.sort_unstable();
        assert_eq!(values, [0, 7], "after undoing {new:?}");
    }
}

#[test]
fn a_write_of_the_present_value_is_no_step_and_the_others_keep_their_effect() {
    let [mut a] = people();
    let mut time = 0;
    let mut write = |a: &mut Person, value: u64| {
        time += 1;
        a.edit(|all| {
            all.last().write(Timestamp::new(time, 0), value);
            all.on().enable();
        });
    };

    for value in [1, 1, 2, 2, 2] {
        write(&mut a, value);
    }
    assert_eq!((a.history.steps_begun(), a.history.undo_len()), (2, 2));
    assert_eq!(a.undo().last().get(), Some(&1));

    write(&mut a, 1);
    assert_eq!((a.history.undo_len(), a.history.redo_len()), (1, 1));
    assert_eq!(a.redo().last().get(), Some(&2));
    a.undo();
    assert_eq!(a.undo().last().get(), None);
    assert!(!a.state.on().is_set());
}

/// Two moves to the end of a list wrote equal entries, so the second one passed for a write of the present value.
#[test]
fn each_move_to_the_end_is_a_step() {
    let [mut a, _] = with_cards("a b");
    a.edit(|all| all.board().at(0).move_to(0, 1));
    a.edit(|all| all.board().at(0).push().push("c"));
    a.edit(|all| all.board().at(0).move_to(1, 2));
    assert_eq!(cards(&a.state), "b c a");
    assert_eq!(cards(a.undo()), "b a c");
}
