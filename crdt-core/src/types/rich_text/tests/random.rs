//! Random histories, against the naive specification and against a plain row of letters.

use std::collections::BTreeMap;

use super::super::store::Part;
use super::super::style::{Shape, Style};
use super::naive::{Letter, plain, set, shown, specified};
use super::*;
use crate::clock::dot::Dot;
use crate::history::History;
use crate::state::edit::checkpoint::Checkpoint;
use crate::types::sequence::tests::{Chance, seeds};

/// Makes an edit, and checks that it does what it would do to a row of letters.
fn edit(all: &mut Edit<'_, RichText>, chance: &mut Chance) {
    let mut flow = all.main();
    let mut row = specified(flow.view());
    let start = chance.below(row.len());
    let reach = [1, 2, 4, 12][chance.below(4)];
    let end = (start + chance.below(reach)).min(row.len() - 1);
    let key = ["a", "b"][chance.below(2)];
    let value = [Value::Null, 1.into(), 2.into()][chance.below(3)].clone();
    match chance.below(8) {
        0..3 => {
            let end = (end + 2).min(row.len() - 1);
            flow.mark(start..end, key, value.clone(), [Expand::After, Expand::None][usize::from(key == "b")]);
            row[start + 1..=end]
                .iter_mut()
                .filter(|letter| letter.character != '\n')
                .for_each(|letter| set(&mut letter.marks, key, &value));
        }
        3 if row[start].character == EMBED => {
            flow.set_embed(start - 1, key, value.clone());
            set(&mut row[start].attributes, key, &value);
        }
        3 => {
            flow.set_block(start, key, value.clone());
            set(
                &mut row[..=start].iter_mut().rfind(|letter| letter.character == '\n').unwrap().attributes,
                key,
                &value,
            );
        }
        _ => {
            let text = ["", "x", "é😀", "a few words", "\n", "\nnew", "end\n\nof", "\u{fffc}"][chance.below(8)];
            let [left, right] = [start, start + 1]
                .map(|at| row.get(at).filter(|letter| letter.character != '\n').map(|letter| &letter.marks));
            let is_replaced = start < end && right.is_some();
            let mut marks = if is_replaced { right } else { left.or(right) }.cloned().unwrap_or_default();
            marks.retain(|key, value| {
                is_replaced || key == "a" || left.and(right).and_then(|right| right.get(key)) == Some(value)
            });

            let mut new: Vec<_> = text.chars().map(plain).collect();
            new.iter_mut()
                .take_while(|letter| letter.character != '\n')
                .for_each(|letter| letter.marks = marks.clone());
            flow.splice(start..end, text);
            row.splice(start + 1..=end, new);
        }
    }
    assert_eq!(specified(flow.view()), row);
}

/// Each block by the origin of its `\n`, with where it starts. Checks that it reads the same alone and in the whole.
fn blocks(text: &RichText) -> BTreeMap<Option<Dot>, (usize, Vec<Letter>)> {
    let flow = text.main();
    let all = text.main().passage(..);
    let each: Vec<_> = all.blocks.iter().map(|(start, _)| (*start, shown(&flow.passage(*start..*start)))).collect();
    assert_eq!(shown(&all), specified(flow));
    assert_eq!(shown(&all), each.iter().flat_map(|(_, letters)| letters.clone()).collect::<Vec<_>>());
    each.into_iter().map(|block| (flow.origins(block.0.saturating_sub(1)..block.0).next(), block)).collect()
}

/// Each character by its origin. Checks that it reads the same alone and in the whole.
fn letters(text: &RichText) -> Vec<(Dot, Letter)> {
    let flow = text.main();
    let letters = Vec::from_iter(flow.origins(..).zip(specified(flow).into_iter().skip(1)));
    for (at, (_, letter)) in letters.iter().enumerate() {
        let marks = flow.excerpt(at..at + 1).0.marks;
        assert_eq!(
            BTreeMap::from_iter(marks.iter().map(|mark| (String::from(mark.key), mark.value.clone()))),
            letter.marks
        );
    }
    letters
}

/// Merges, and checks that the splices and the journal tell all that changed.
fn merge(state: &mut Causal<RichText>, delta: &Delta<RichText>) {
    let revision = state.revision();
    let before = blocks(state);
    let old_letters = BTreeMap::from_iter(letters(state));
    let mut text: Vec<char> = state.main().text().chars().collect();
    for splice in
        state.merge_changes(&Delta::decode(&delta.encode()).unwrap()).into_iter().flat_map(|change| change.splices)
    {
        text.splice(splice.at.len..splice.at.len + splice.removed.len, splice.text.chars());
    }

    assert!(state.main().text().chars().eq(text));
    let mut ranges = Vec::from_iter(state.changed_since(revision).unwrap().into_iter().map(|(_, range)| range));
    let told = Vec::from_iter(ranges.iter().map(|range| state.main().excerpt(range.clone())));
    for (id, (start, letters)) in blocks(state) {
        let is_told = told.iter().any(|(Passage { range, .. }, _)| range.start <= start && start <= range.end);
        assert!(is_told || before.get(&id).is_some_and(|(_, old)| *old == letters));
    }

    // A view joins the ranges that touch one block: a mark may have expanded over all their `\n`.
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, range| {
        let is_near = next.start <= state.main().blocks_around(range.clone()).end;
        range.end = if is_near { range.end.max(next.end) } else { range.end };
        is_near
    });

    for range in &mut ranges {
        let (blocks, goes_on) = state.main().excerpt(range.clone());
        range.end = if goes_on { blocks.range.end } else { range.end };
    }

    for (at, (id, letter)) in letters(state).into_iter().enumerate() {
        let is_told = ranges.iter().any(|range| range.contains(&at));
        assert!(is_told || old_letters.get(&id).is_some_and(|old| old.marks == letter.marks));
    }
}

#[test]
fn piles_of_marks_follow_the_specification() {
    for seed in seeds(20) {
        let mut chance = Chance::new(seed);
        let rest = ["", "\nend", "end"][seed as usize % 3];
        let mut state = written(|text| {
            text.main().insert(0, rest);
            for at in 0..40 {
                text.main().insert(at, ["x", "\n"][usize::from(chance.below(20) == 0)]);
                let value = [Value::Null, 1.into(), 2.into()][chance.below(3)].clone();
                text.main().mark(at..=at, "a", value, Expand::After);
            }
        });

        for id in 3..20 {
            let (delta, ()) = state.clone().edit(&mut writer(id), |text| edit(text, &mut chance));
            merge(&mut state, &delta);
        }
    }
}

#[test]
fn replicas_follow_the_specification_and_agree_in_any_order_of_deltas() {
    let mut marks = 0;
    for seed in seeds(20) {
        std::eprintln!("seed {seed}");
        let mut chance = Chance::new(seed);
        let mut all = [1, 2, 3].map(|id| (Causal::<RichText>::new(), writer(id), History::new(9), Vec::new()));
        for _ in 0..60 {
            let (state, me, history, inbox) = &mut all[chance.below(3)];
            (0..chance.below(6).min(inbox.len()))
                .for_each(|_| merge(state, &inbox.swap_remove(chance.below(inbox.len()))));
            if chance.below(8) == 0 {
                *state = Causal::decode(&state.encode()).unwrap();
            }
            let (delta, ()) = state.edit(me, |text| match chance.below(8) {
                0 => _ = history.undo(text).keep(),
                _ => history.record(text, |text| edit(text, &mut chance)).keep(),
            });
            all.iter_mut().for_each(|(.., inbox)| inbox.push(delta.clone()));
        }

        let [mut one, two, three] = all.map(|(mut state, _, _, inbox)| {
            inbox.iter().for_each(|delta| merge(&mut state, delta));
            state
        });
        assert!(one.encode() == two.encode() && *one == *three && one.validate().is_ok());
        marks += one.main().passage(..).marks.len();

        let _ = one.edit(&mut writer(4), |text| {
            text.main().insert(0, "x");
            text.main().remove(..);
            ["a", "b"].map(|key| text.main().set_block(0, key, ()))
        });
        assert_eq!(one.live_len(), 0, "nothing is left of removed text");
    }
    assert!(marks > 0);
}

#[test]
fn undo_redo_and_a_new_id_give_the_same_texts_again() {
    for seed in seeds(20) {
        let mut chance = Chance::new(seed);
        let mut state = Causal::<RichText>::new();
        let mut me = writer(2);
        let _ = state.edit(&mut me, |text| (0..10).for_each(|_| edit(text, &mut chance)));
        let checkpoint = Checkpoint::new(&state, &me);
        let mut history = History::new(99);
        let mut past = Vec::from([state.clone()]);
        for _ in 0..25 {
            let (delta, ()) = state.edit(&mut me, |text| history.record(text, |text| edit(text, &mut chance)).keep());
            past.extend((!delta.is_empty()).then(|| state.clone()));
        }

        for (is_undo, wanted) in
            past.iter().rev().skip(1).map(|old| (true, old)).chain(past.iter().skip(1).map(|old| (false, old)))
        {
            let _ = state.edit(&mut me, |text| if is_undo { history.undo(text) } else { history.redo(text) }.keep());
            assert_eq!(*state, **wanted, "seed {seed}");
        }

        let again = checkpoint.reissue(&state, ReplicaId::from_u128(1 + 2 * u128::from(seed % 2))).unwrap();
        let _ = checkpoint.roll_back(&mut state);
        state.merge(Delta::decode(&again.encode()).unwrap());
        assert_eq!(*state, **past.last().unwrap(), "seed {seed}");
    }
}

#[test]
fn styles_that_no_writer_makes_read_the_same_everywhere_and_can_be_removed() {
    for seed in seeds(20) {
        let mut chance = Chance::new(seed);
        let mut state = written(|text| text.main().insert(0, "one\n\nt\u{fffc}o\nthree"));
        for _ in 0..12 {
            let shape = Shape::ALL[chance.below(6)];
            let order = state.main().order();
            let names = (0..shape.places()).map(|_| order.name(order.point_at(chance.below(14)).unwrap())).collect();
            let style = Style {
                key: "a".into(),
                rank: u64::MAX - chance.below(2) as u64,
                value: chance.below(3).into(),
                shape,
            };
            let entry = RichTextEntry { flow: FlowId::default(), part: Part::Style(style.into(), names) };
            let (delta, ()) = state.clone().edit(&mut writer(5), |text| text.put(entry));
            merge(&mut state, &delta);
        }

        let _ = state.edit(&mut writer(6), |text| text.main().unmark(.., "a"));
        assert_eq!(state.main().passage(..).marks, []);
    }
}

#[test]
fn the_ends_of_long_blocks_are_found() {
    let mut chance = Chance::new(1);
    let mut state = Causal::<RichText>::new();
    let mut row = Vec::<char>::new();
    let mut me = writer(1);
    let mut start = 0;
    for round in 0..150 {
        start = if round % 3 == 0 { chance.below(row.len() + 1) } else { start };
        let end = row.len().min(start + [0, 0, 0, 1, 900][chance.below(5)]);
        let times = [1, 1, 900][chance.below(3)];
        let text = ["", "x", "é😀 "][chance.below(3)].repeat(times) + ["\n", "", "", "", "", ""][chance.below(6)];
        let _ = state.edit(&mut me, |all| all.main().splice(start..end, &text));
        row.splice(start..end, text.chars());
        start += text.chars().count();
        if round == 100 {
            state = Causal::decode(&state.encode()).unwrap();
        }

        for at in [start.saturating_sub(1), start, chance.below(row.len() + 1)] {
            let first = row[..at].iter().rposition(|it| *it == '\n').map_or(0, |found| found + 1);
            let last = row[at..].iter().position(|it| *it == '\n').map_or(row.len(), |found| at + found);
            assert_eq!(state.main().excerpt(at..at).0.range, first..last, "round {round}");
        }
    }
    assert!(row.len() > 64 * 512, "the rope has several blocks");
}

#[test]
fn marks_do_not_pile_up() {
    let mut chance = Chance::new(1);
    let state = written(|text| {
        text.main().insert(0, &"some words\n".repeat(4));
        for _ in 0..600 {
            let start = chance.below(35);
            text.main().mark(
                start..start + chance.below(9),
                "a",
                [Value::Null, true.into()][chance.below(2)].clone(),
                Expand::After,
            );
        }
    });
    assert!(state.main().styles.len() < 40);
}

#[test]
fn there_is_room_between_any_two_tracks() {
    let mut chance = Chance::new(1);
    let mut tracks = Vec::from([String::new(), String::new()]);
    for counter in 1..2_000 {
        let at = [1, 2.min(tracks.len() - 1), tracks.len() - 1, 1 + chance.below(tracks.len() - 1)][counter % 4];
        let new = id::track_between(&tracks[at - 1], &tracks[at], Dot::known(ReplicaId::from_u128(1), counter as u64));
        assert!(new.len() <= 72 && FlowId::of("0123456789abcdef", &new, "").is_valid(), "{new}");
        tracks.insert(at, new);
    }
    assert!(tracks[..2_000].is_sorted_by(|one, other| one < other));
}
