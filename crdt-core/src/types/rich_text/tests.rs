//! Named situations. The pairs of edits in editors are tested with the bindings.

mod naive;
mod random;

use std::prelude::rust_2024::*;

use super::store::RichTextEntry;
use super::*;
use crate::state::edit::checkpoint::Checkpoint;
use crate::{Causal, Delta, Edit, EditError, Merge, ReplicaId, Value, Writer};

type Change<'c> = &'c dyn Fn(&mut Edit<'_, RichText>);

fn writer(id: u128) -> Writer {
    Writer::new(ReplicaId::from_u128(id))
}

fn written(write: impl FnOnce(&mut Edit<'_, RichText>)) -> Causal<RichText> {
    let mut state = Causal::<RichText>::new();
    let _ = state.edit(&mut writer(2), write);
    state
}

/// The results of two concurrent edits in each order of ids. Writer 2 has written the base.
fn merged(base: &Causal<RichText>, edits: [Change<'_>; 2]) -> [Causal<RichText>; 6] {
    [[1, 3], [3, 1], [1, 2], [2, 1], [2, 3], [3, 2]].map(|ids| {
        let mut both = base.clone();
        for (id, edit) in ids.into_iter().zip(edits) {
            both.merge(base.clone().edit(&mut writer(id), edit).0);
        }
        both
    })
}

fn with_table() -> (Causal<RichText>, Table) {
    let state = written(|text| {
        let table = text.main().insert_table(0, 2, 2);
        (0..4).for_each(|cell| text.flow(table.cell(cell / 2, cell % 2).unwrap()).insert(0, &"abcd"[cell..=cell]));
    });
    let table = state.table(state.filled_tables()[0]);
    (state, table)
}

fn cells(text: &RichText) -> String {
    let table = text.table(text.filled_tables()[0]);
    let cell = |row, column| match (table.span(row, column), text.flow(&table.cell(row, column).unwrap())) {
        (None, _) => "<".into(),
        (_, flow) => flow.map_or("_".into(), |flow| flow.text().to_string()),
    };
    let row = |row| (0..table.tracks(Axis::Columns).len()).map(|column| cell(row, column)).collect::<String>();
    (0..table.tracks(Axis::Rows).len()).map(row).collect::<Vec<_>>().join(" ")
}

#[test]
fn of_two_copies_of_the_first_block_one_changes_alone() {
    let base = written(|text| text.main().insert(0, "a"));
    let above: Change<'_> = &|text| {
        text.main().rewrite_block(0, "k", Value::Null, Rewrite::Renewed);
        text.main().insert(0, "\n");
        text.main().rewrite_block(1, "k", Value::Null, Rewrite::FromFirst);
    };
    for mut all in merged(&base, [above, above]) {
        all.merge(base.clone().edit(&mut writer(4), |text| text.main().set_block(0, "k", "old")).0);
        let _ = all.edit(&mut writer(5), |text| text.main().set_block(1, "k", "new"));
        let blocks = all.main().passage(..).blocks;
        let shown = Vec::from_iter(blocks.iter().map(|(_, attributes)| attributes.get("k").cloned()));
        assert_eq!(shown, [None, Some("new".into()), Some("old".into())]);
    }
}

#[test]
fn an_empty_line_that_is_gone_is_no_block_for_readers_and_writers() {
    let base = written(|text| {
        text.main().insert(0, "\none\n\ntwo\nsix");
        [0, 5, 6].into_iter().for_each(|at| text.main().set_block(at, "^gone", true));
    });
    assert_eq!(base.to_markdown().unwrap(), "one\n\ntwo\n\nsix\n");

    for (wanted, stored) in
        [("one\ntwo\nten", "\none\ntwo\nten"), ("new\nonetwo", "\nnew\nonetwo"), ("one\n\nsix", "\none\n\nsix")]
    {
        let mut state = base.clone();
        let _ = state.edit(&mut writer(3), |text| text.assign(Value::from(wanted)).unwrap());
        assert_eq!([state.to_plain_text().unwrap(), state.main().text().to_string()], [wanted, stored]);
    }

    let mut state = written(|text| ["^gone", "level"].into_iter().for_each(|key| text.main().set_block(0, key, true)));
    assert_eq!(state.to_value(999), RichText::default().to_value(999));
    let _ = state.edit(&mut writer(3), |text| text.assign(Value::from("\nnew")).unwrap());
    assert_eq!(state.to_value(999), written(|text| text.main().insert(0, "\nnew")).to_value(999));
}

#[test]
fn what_is_typed_at_the_end_of_a_block_stays_in_it_at_any_depth() {
    for (depth, rest) in (0..12).flat_map(|depth| [(depth, ""), (depth, "\nend")]) {
        let base = written(|text| {
            text.main().insert(0, rest);
            (0..depth).for_each(|at| text.main().insert(at, "()"));
            text.main().remove(depth..2 * depth);
        });
        for both in merged(&base, [&|text| text.main().insert(depth, "\nnew"), &|text| text.main().insert(depth, "X")])
        {
            assert_eq!(both.main().text().slice(depth..), ["X\nnew", rest].concat());
        }
    }
}

#[test]
fn a_mark_that_arrives_before_its_text_is_not_swept() {
    let mut first = written(|text| text.main().insert(0, "late"));
    let mut second = Causal::<RichText>::new();
    second.merge(first.edit(&mut writer(2), |text| text.main().mark(.., "bold", true, Expand::None)).0);
    let _ = second.edit(&mut writer(3), |text| text.main().insert(0, "x"));
    second.merge(&first);
    assert_eq!(second.main().passage(..).marks[0].range, 0..4);
}

#[test]
fn text_that_is_too_deep_keeps_its_styles_when_it_is_copied() {
    let mut state = Causal::<RichText>::new();
    let _ = state.edit(&mut writer(1), |text| {
        let deep = crate::types::sequence::tests::nested(1_023, 0, text.next_dot(1).unwrap());
        text.put(RichTextEntry {
            flow: FlowId::default(),
            part: store::Part::Text(crate::types::text::TextEntry::of(deep, "a\nb\nc\nd")),
        });
        text.main().mark(2..7, "link", true, Expand::None);
        [2, 6].map(|at| text.main().set_block(at, "level", at))
    });

    let mut wanted = naive::specified(state.main());
    wanted.insert(4, naive::plain('X'));
    let (delta, ()) = state.edit(&mut writer(2), |text| text.main().insert(3, "X"));
    assert!(delta.retired().len() > 3, "it was copied");
    assert_eq!(naive::specified(state.main()), wanted);
}

#[test]
fn tables_stay_rectangles_and_keep_what_is_typed() {
    let (base, table) = with_table();
    let id = table.id();
    let cell = |row, column| table.cell(row, column).unwrap();
    let typed: Change<'_> = &|text| text.flow(cell(1, 1)).insert(1, "X");
    let add_row: Change<'_> = &|text| text.insert_tracks(id, Axis::Rows, 1, 1);
    let merge: Change<'_> = &|text| {
        text.flow(cell(1, 1)).remove(..);
        let last = [Axis::Rows, Axis::Columns].map(|axis| Value::from(&*table.tracks(axis)[1]));
        text.flow(cell(1, 0)).set_attribute("span", Value::List(last.into()));
    };
    let pairs: [([Change<'_>; 2], &str); 7] = [
        ([add_row, add_row], "ab __ __ cd"),
        ([add_row, &|text| text.remove_tracks(id, Axis::Columns, ..1)], "b _ d"),
        ([typed, &|text| text.remove_tracks(id, Axis::Rows, 1..)], "ab _X"),
        ([typed, &|text| text.main().remove(..)], "X"),
        ([merge, &|text| text.insert_tracks(id, Axis::Columns, 1, 1)], "a_b c<<"),
        ([merge, typed], "ab cX"),
        ([merge, merge], "ab c<"),
    ];

    for (edits, wanted) in pairs {
        merged(&base, edits).iter().for_each(|both| assert_eq!(cells(both), wanted));
    }
}

#[test]
fn a_table_goes_with_its_last_embed_and_takes_the_tables_in_it_along() {
    let (mut state, table) = with_table();
    let _ = state.edit(&mut writer(2), |text| {
        text.flow(table.cell(0, 1).unwrap()).insert_table(0, 1, 1);
        text.main().insert_embed(1, "table");
        text.main().set_embed(1, "table", table.id());
        text.main().remove(..1);
    });
    assert_eq!(cells(&state), "a\u{fffc}b cd");
    let _ = state.edit(&mut writer(2), |text| text.main().remove(..));
    assert_eq!(state.live_len(), 0);
}

#[test]
fn a_wrong_edit_is_refused_and_changes_nothing() {
    let (mut state, table) = with_table();
    let before = state.clone();
    let beyond = |at, len| EditError::OutOfBounds { at, len };
    let wrong: [(Change<'_>, EditError); 8] = [
        (&|text| text.main().insert(2, "x"), beyond(2, 1)),
        (&|text| text.main().set_embed(1, "a", 1), beyond(1, 1)),
        (&|text| drop(text.main().insert_table(9, 1, 1)), beyond(9, 1)),
        (&|text| text.remove_tracks(table.id(), Axis::Rows, 1..3), beyond(3, 2)),
        (&|text| text.main().mark(.., "a", "x".repeat(1 << 20), Expand::None), EditError::TooLarge),
        (&|text| text.insert_tracks(table.id(), Axis::Rows, 0, usize::MAX), EditError::TooLarge),
        (&|text| text.insert_tracks(table.id(), Axis::Columns, 0, 255), EditError::TooLarge),
        (&|text| text.insert_tracks("no id", Axis::Rows, 0, 1), EditError::TooLarge),
    ];

    for (edit, error) in wrong {
        let outcome = state.try_edit(&mut writer(3), |text| {
            edit(text);
            text.main().splice(..1, "goes\non");
            Ok::<(), EditError>(())
        });
        assert_eq!((outcome.err(), &state), (Some(error), &before));
    }
}

#[test]
fn an_export_ends_at_its_limit_and_at_a_table_inside_itself() {
    let (mut state, table) = with_table();
    let before = state.to_value(2_000).unwrap();
    let _ = state.edit(&mut writer(2), |text| {
        let mut cell = text.flow(table.cell(0, 0).unwrap());
        cell.insert_embed(1, "table");
        cell.set_embed(1, "table", table.id());
    });
    assert_eq!((state.to_value(2_000), state.to_value(200)), (Some(before), None));
}

/// A store and its older copy make these edits under the same dots. Then those of the copy move to another id.
fn after_a_clash(base: &Causal<RichText>, edit: impl Fn(&mut Edit<'_, RichText>, &str)) -> Causal<RichText> {
    let mut state = base.clone();
    let mut copy = base.clone();
    let id = ReplicaId::from_u128(2);
    let checkpoint = Checkpoint::new(base, &Writer::resume(id, base.seen().last(id)));
    let _ = state.edit(&mut writer(2), |text| edit(text, "X"));
    let _ = copy.edit(&mut writer(2), |text| edit(text, "Y"));
    let again = checkpoint.reissue(&copy, ReplicaId::from_u128(9)).unwrap().encode();
    let mut moved = base.clone();
    moved.merge(Delta::decode(&again).unwrap());
    assert_eq!(moved.to_value(usize::MAX), copy.to_value(usize::MAX));
    state.merge(&moved);
    state
}

#[test]
fn tables_and_tracks_that_took_the_same_dots_stay_apart_under_a_new_id() {
    let (base, table) = with_table();
    let rows = after_a_clash(&base, |text, letter| {
        text.insert_tracks(table.id(), Axis::Rows, 1, 1);
        text.flow(text.table(table.id()).cell(1, 0).unwrap()).insert(0, letter);
    });
    assert_eq!(cells(&rows), "ab X_ Y_ cd");

    let tables = after_a_clash(&base, |text, letter| {
        let new = text.main().insert_table(1, 3, 3);
        let last = [Axis::Rows, Axis::Columns].map(|axis| Value::from(&*new.tracks(axis)[1]));
        text.flow(new.cell(0, 0).unwrap()).set_attribute("span", Value::List(last.into()));
        text.flow(new.cell(2, 1).unwrap()).insert(0, letter);
    });
    assert_eq!(tables.filled_tables().len(), 3);
}

/// A document drops the rich text of a first edit that is rolled back. The next edit takes the same dots.
#[test]
fn a_revision_does_not_fit_other_edits_under_the_same_dots() {
    let edits: [Change<'_>; 5] = [
        &|text| text.main().insert(1, "x"),
        &|text| text.main().insert(1, "y"),
        &|text| text.main().insert(2, "x"),
        &|text| text.main().mark(0..1, "bold", true, Expand::None),
        &|text| text.main().mark(1..2, "bold", true, Expand::None),
    ];
    let states = edits.map(|edit| {
        written(|text| {
            text.main().insert(0, "abc");
            edit(text);
        })
    });
    for state in &states {
        assert_eq!(states.iter().filter(|other| state.changed_since(other.revision()).is_some()).count(), 1);
    }
}
