//! Plays random histories in which three writers assign plain data, undo, redo and merge.
//!
//! A *short path* is an optimisation for a common case. The tests play a history with it *open* and again with it
//! *closed*, so that the general code runs, and compare the results.
#![allow(dead_code, unreachable_pub, reason = "a struct for tests does not use all that the macro makes")]

use std::format;
use std::prelude::rust_2024::*;

use crdt_test_cases::few_or_full;

use super::ShortPath;
use super::data::{CONTAINERS, Schema};
use crate::codec::Kind;
use crate::data::change::Change;
use crate::data::outline::{Outline, Watched};
use crate::history::History;
use crate::plain::{Shape, Snapshot, Type};
use crate::state::causal::EditOptions;
use crate::state::causal::report::Reporting;
use crate::state::patch::{Patch, Sweep};
use crate::state::store::DotStore;
use crate::types::sequence::tests::{Chance, seeds};
use crate::{
    Causal, Counter, Delta, Document, EditError, Json, List, LwwRegister, Merge, OrMap, ReplicaId, Text, Timestamp,
    Tree, Value, WholeMap, Writer,
};

crate::fields! {
    pub struct Card { a: Text, b: LwwRegister<Value>, c: List<Counter>, d: Json }
}

crate::fields! {
    pub struct Board { a: List<Card>, b: OrMap<String, Card>, c: WholeMap<String, Card>, d: Tree<Card> }
}

/// Returns the schema of the struct `Board`, which has the same card in a list, a map, a whole map and a tree.
pub(super) fn board() -> Schema {
    let leaf = |kind| Schema::Leaf(Type::Of(kind));
    let around = |of, item| Schema::Around(of, Box::new(item));
    let named = |fields: [Schema; 4]| Schema::Struct(["a", "b", "c", "d"].into_iter().zip(fields).collect());
    let counters = around(Type::Of(Kind::List), leaf(Kind::Counter));
    let card = named([leaf(Kind::Text), leaf(Kind::LwwRegister), counters, Schema::Leaf(Type::Json)]);
    let containers = [Type::Of(Kind::List), Type::Of(Kind::OrMap), Type::WholeMap, Type::Of(Kind::Tree)];
    named(containers.map(|of| around(of, card.clone())))
}

struct Person<S: DotStore> {
    state: Causal<S>,
    writer: Writer,
    history: History<S>,
    /// What it has assigned last.
    data: Option<Value>,
    /// What the reports of its edits leave out.
    outline: Outline,
}

/// What an edit did.
pub(super) struct Edited<S: DotStore> {
    pub(super) delta: Delta<S>,
    reported: Vec<Change>,
    /// What a replica with the same state is told when it merges the delta.
    merged: Vec<Change>,
    bytes: Vec<u8>,
    value: Snapshot,
}

impl<S: DotStore> Person<S>
where
    for<'a> S::Cursor<'a>: AsMut<crate::Edit<'a, S>>,
{
    /// Runs `f` as one edit, and returns all that can be observed of it. Asserts that merging its delta into a copy of
    /// the earlier state gives the same bytes.
    fn edit(&mut self, shape: &Shape, f: &dyn Fn(&mut History<S>, &mut S::Cursor<'_>)) -> Edited<S> {
        // Ask for a report as a merge gives it: the changed places, sorted by path.
        let reporting = Some(Reporting { outline: self.outline.clone(), is_in_order: false, has_paths: false });
        let options = EditOptions { reporting, has_entries: true, has_removed: false, unchecked_max: usize::MAX };
        let mut twin = self.state.clone();
        let mut edit = |root: &mut S::Cursor<'_>| {
            f(&mut self.history, root);
            Ok::<(), EditError>(())
        };
        let (delta, report) =
            self.state.try_edit_with(&mut self.writer, options, &mut edit, &|_| Ok(()), None).unwrap();
        self.state.validate().unwrap();
        let merged = twin.merge_changes(&delta);
        let bytes = self.state.encode();
        assert!(twin.encode() == bytes, "the delta is not what the edit did");
        let [reported, merged] = [report.changes, merged].map(without_revisions);
        Edited { delta, reported, merged, bytes, value: shape.read(&*self.state) }
    }
}

/// Sets all revisions in some changes to 0, so that the changes can be compared. A revision says only that a rich text
/// differs, and each replica has its own numbers for that.
fn without_revisions(mut changes: Vec<Change>) -> Vec<Change> {
    for seen in changes.iter_mut().flat_map(|change| [&mut change.before, &mut change.after]) {
        if let crate::data::change::Observed::Revision(revision) = seen {
            *revision = 0;
        }
    }
    changes
}

/// Plays the random history of a seed, in which the first `writers` of three people edit, undo and merge. Returns each
/// edit.
pub(super) fn play<S: DotStore>(schema: &Schema, seed: u64, writers: usize) -> Vec<Edited<S>>
where
    for<'a> S::Cursor<'a>: AsMut<crate::Edit<'a, S>>,
{
    play_with(schema, seed, writers, writers)
}

/// Plays 40 random steps among `writers` people: merges, assignments, and undos and redos by the first `undoers` of
/// them. The first person then undoes all. Returns each edit.
fn play_with<S: DotStore>(schema: &Schema, seed: u64, writers: usize, undoers: usize) -> Vec<Edited<S>>
where
    for<'a> S::Cursor<'a>: AsMut<crate::Edit<'a, S>>,
{
    play_outlined(schema, seed, [writers, undoers], &Outline::Nothing)
}

/// The same, with reports that may leave something out.
fn play_outlined<S: DotStore>(
    schema: &Schema,
    seed: u64,
    [writers, undoers]: [usize; 2],
    outline: &Outline,
) -> Vec<Edited<S>>
where
    for<'a> S::Cursor<'a>: AsMut<crate::Edit<'a, S>>,
{
    let shape = schema.shape();
    let chance = &mut Chance::new(seed);
    let mut edits = Vec::new();
    let mut people = [1, 2, 3].map(|id| Person::<S> {
        state: Causal::new(),
        writer: Writer::new(ReplicaId::from_u128(id)),
        history: History::new(100),
        data: None,
        outline: outline.clone(),
    });

    for time in 0..40 {
        let actor = chance.below(writers);
        let other = chance.below(writers);
        let theirs = people[other].state.to_delta();
        let data = people[other].data.clone();
        let person = &mut people[actor];
        match chance.below(10) {
            // After a merge, the person's next assignment is a small change of what the other one assigned last.
            0 | 1 => {
                person.state.merge(theirs);
                person.data = data;
            }
            2 if actor < undoers => edits.push(person.edit(&shape, &|history, root| _ = history.undo(root).keep())),
            3 if actor < undoers => edits.push(person.edit(&shape, &|history, root| _ = history.redo(root).keep())),
            kind => {
                let data = schema.data(person.data.as_ref(), chance);
                edits.push(person.edit(&shape, &|history, root| {
                    let noted = history.record(root, |root| shape.assign(root, Timestamp::new(time, 0), None, &data));

                    // Some assignments are an undo step of their own, and the others join the previous step.
                    if kind == 4 { noted.keep() } else { noted.join() }.unwrap();
                }));
                person.data = Some(data);
            }
        }
    }

    let first = &mut people[0];
    while first.history.can_undo() {
        edits.push(first.edit(&shape, &|history, root| _ = history.undo(root).keep()));
    }
    edits
}

/// Returns the random schema of a seed, with one to three levels.
pub(super) fn schema_of(seed: u64) -> Schema {
    Schema::random(1 + seed as usize % 3, &mut Chance::new(!seed))
}

/// Plays one history with a short path open and again with it closed, and asserts that each edit has the same value,
/// report and bytes.
fn assert_is_general<S: DotStore>(path: ShortPath, schema: &Schema, seed: u64)
where
    for<'a> S::Cursor<'a>: AsMut<crate::Edit<'a, S>>,
{
    assert_plays_alike(path, schema, seed, || play::<S>(schema, seed, 3));
}

fn assert_plays_alike<S: DotStore>(path: ShortPath, schema: &Schema, seed: u64, play: impl Fn() -> Vec<Edited<S>>) {
    let short = play();
    let general = path.without(play);
    assert_eq!(short.len(), general.len(), "seed {seed}");
    for (nth, (short, general)) in short.iter().zip(&general).enumerate() {
        let at = format!("seed {seed}, edit {nth}, {schema:?}");
        assert_eq!(short.value, general.value, "{at}");
        assert_eq!(short.reported, general.reported, "{at}");
        assert!(short.bytes == general.bytes && short.delta.encode() == general.delta.encode(), "bytes of {at}");
    }
}

#[test]
fn items_from_rows_give_the_bytes_values_changes_and_undo_of_single_writes() {
    let seeds = seeds(18);
    seeds.clone().for_each(|seed| assert_is_general::<Document>(ShortPath::Rows, &schema_of(seed), seed));
    assert!(ShortPath::Rows.taken() > 10 * seeds.count() as u64, "{} edits of rows", ShortPath::Rows.taken());
}

#[test]
fn so_do_those_of_a_struct() {
    let seeds = seeds(8);
    seeds.clone().for_each(|seed| assert_is_general::<Board>(ShortPath::Rows, &board(), seed));
    assert!(ShortPath::Rows.taken() > 10 * seeds.count() as u64, "{} edits of rows", ShortPath::Rows.taken());
}

#[test]
fn contents_that_move_whole_give_the_bytes_values_and_changes_of_single_entries() {
    let path = ShortPath::Content;
    let seeds = seeds(24);
    for seed in seeds.clone() {
        let schema = if seed % 4 == 0 { board() } else { schema_of(seed) };
        for outline in [Outline::Nothing, Outline::AllBut(Watched::default())] {
            assert_plays_alike(path, &schema, seed, || play_outlined::<Document>(&schema, seed, [3, 3], &outline));
        }
    }
    assert!(path.taken() > 50 * seeds.count() as u64, "{} contents", path.taken());
}

#[test]
fn an_edit_that_fails_puts_whole_contents_back() {
    let seeds = seeds(24);
    for seed in seeds.clone() {
        let schema = if seed % 4 == 0 { board() } else { schema_of(seed) };
        let shape = schema.shape();
        let chance = &mut Chance::new(seed);
        let mut state = Causal::<Document>::new();
        let mut writer = Writer::new(ReplicaId::from_u128(1));
        for time in 0..8 {
            // The first assignment of an edit may remove a part of what the second one removes whole.
            let first = schema.data(None, chance);
            let mut assign = |state: &mut Causal<Document>, all: &[&Value], outcome| {
                _ = state.try_edit(&mut writer, |root| {
                    for data in all {
                        shape.assign(root, Timestamp::new(time, 0), None, *data).unwrap();
                    }
                    outcome
                });
            };
            assign(&mut state, &[&first], Ok(()));
            let before = state.encode();
            let all = [&schema.data(Some(&first), chance), &schema.data(None, chance)];
            assign(&mut state, &all, Err(EditError::Overflow));
            state.validate().unwrap();
            assert!(state.encode() == before, "seed {seed}, edit {time}, {schema:?}");
        }
    }
    assert!(ShortPath::Content.taken() > seeds.count() as u64, "{} contents", ShortPath::Content.taken());
}

/// An assignment in Rust has one timestamp. A page applies a patch edit by edit, and its clock ticks for each write.
#[test]
fn rows_take_the_rising_timestamps_of_single_writes() {
    type Names = List<LwwRegister<Value>>;
    let shape = Names::plain_shape();
    let data = Snapshot::from(Value::List(["Ann", "Bob", "Cem"].map(Value::from).into_iter().collect()));
    let written = || {
        let mut state = Causal::<Names>::new();
        let _ = state.edit(&mut Writer::new(ReplicaId::from_u128(1)), |edit| {
            let patch = shape.plan(edit, &|planner, now| planner.assign(now, None, &data)).unwrap();
            let mut stamp = Timestamp::new(1, 0);
            let mut created = Vec::new();
            for mut write in patch.writes {
                Patch::apply_one(edit, &shape, (&mut write, stamp), &mut created, Sweep::Never).unwrap();
                let place = if write.0.is_empty() { &shape } else { shape.item() };
                stamp = stamp.after(write.1.stamps(place));
            }
        });
        state.encode()
    };

    assert_eq!(written(), ShortPath::Rows.without(written));
    assert!(ShortPath::Rows.taken() > 0);
}

/// Returns a schema with registers of both kinds, alone and in containers. Random schemas overwrite too seldom.
fn registers(seed: u64) -> Schema {
    let [lww, mv] = [Kind::LwwRegister, Kind::MvRegister].map(|kind| Schema::Leaf(Type::Of(kind)));
    let point = Schema::Struct(Vec::from([("a", lww), ("b", mv)]));
    let chance = &mut Chance::new(!seed);
    let around = |item, _| Schema::Around(CONTAINERS[chance.below(CONTAINERS.len())], Box::new(item));
    // One seed in six gets a map or JSON. Four get the point within one container, and one within two.
    let field = match seed % 6 {
        0 => Schema::Leaf([Type::Of(Kind::LwwMap), Type::Json, Type::WholeJson][seed as usize / 6 % 3]),
        kind => (0..kind.div_ceil(4)).fold(point.clone(), around),
    };
    Schema::Struct(Vec::from([("a", field), ("b", point)]))
}

#[test]
fn a_register_that_knows_the_place_of_what_it_overwrites_gives_the_bytes_values_changes_and_undo_of_a_removal() {
    let path = ShortPath::KnownPlace;
    let seeds = seeds(18);
    for seed in seeds.clone() {
        assert_is_general::<Document>(path, &registers(seed), seed);
        match seed % 6 {
            0 => assert_is_general::<Board>(path, &board(), seed),
            1 => assert_is_general::<Document>(path, &schema_of(seed), seed),
            _ => {}
        }
    }
    assert!(path.taken() > 5 * seeds.count() as u64, "{} overwritten", path.taken());
}

#[test]
fn an_edit_reports_what_the_merge_of_its_delta_does() {
    let mut changes = 0;
    for seed in seeds(30) {
        for (nth, mut edited) in play::<Document>(&schema_of(seed), seed, 3).into_iter().enumerate() {
            // An undo may write into a rich text and take that back. The revision moves on, although the delta has nothing of it.
            let is_only_revision = |change: &Change| {
                change.before == crate::data::change::Observed::Revision(0)
                    && change.after == change.before
                    && change.splices.is_empty()
            };
            edited.reported.retain(|change| !is_only_revision(change) || edited.merged.contains(change));

            for (reported, merged) in edited.reported.iter().zip(&edited.merged) {
                assert_eq!(reported, merged, "seed {seed}, edit {nth}");
            }
            assert_eq!(edited.reported.len(), edited.merged.len(), "seed {seed}, edit {nth}");
            changes += edited.reported.len();
        }
    }
    assert!(changes > few_or_full(100, 1_000), "{changes} changes");
}

/// The undo writes fewer entries, so later items have other ids, and the bytes differ. With several writers, ids would decide orders.
#[test]
fn a_step_that_drops_its_overwrites_is_undone_and_redone_as_one_that_keeps_them() {
    let seeds = seeds(32);
    for seed in seeds.clone() {
        // Most overwrites with something around them are in JSON.
        let schema = match seed % 4 {
            0 => schema_of(seed),
            kind => {
                Schema::Struct(Vec::from([("a", Schema::Leaf(if kind == 1 { Type::WholeJson } else { Type::Json }))]))
            }
        };
        let values = || play::<Document>(&schema, seed, 1).iter().map(|it| without_ids(&it.value)).collect::<Vec<_>>();
        let short = values();
        let general = ShortPath::Overwrite.without(values);
        for nth in 0..short.len().max(general.len()) {
            assert_eq!(short.get(nth), general.get(nth), "seed {seed}, edit {nth}, {schema:?}");
        }
    }
    assert!(ShortPath::Overwrite.taken() > seeds.count() as u64 / 2, "{} dropped", ShortPath::Overwrite.taken());
}

/// Without lists and texts no id decides anything. So several writers can take part, and the changes are equal, too.
/// The second writer does not undo, as that could bring back a dropped write: see `history/overwrites.rs`.
#[test]
fn dropped_overwrites_change_nothing_for_writers_who_overwrite_each_other() {
    let register = Schema::Leaf(Type::Of(Kind::LwwRegister));
    let seeds = seeds(60);
    let point = Schema::Struct(Vec::from([("a", register.clone()), ("b", register.clone())]));
    let others = [
        register.clone(),
        Schema::Leaf(Type::Of(Kind::LwwMap)),
        Schema::Around(Type::Of(Kind::OrMap), Box::new(point)),
    ];
    for seed in seeds.clone() {
        let schema = Schema::Struct(Vec::from([("a", register.clone()), ("b", others[seed as usize % 3].clone())]));
        let seen = || {
            play_with::<Document>(&schema, seed, 2, 1).into_iter().map(|it| (it.value, it.reported)).collect::<Vec<_>>()
        };
        let short = seen();
        let general = ShortPath::Overwrite.without(seen);
        for nth in 0..short.len().max(general.len()) {
            assert_eq!(short.get(nth), general.get(nth), "seed {seed}, edit {nth}, {schema:?}");
        }
    }
    assert!(ShortPath::Overwrite.taken() > 2 * seeds.count() as u64, "{} dropped", ShortPath::Overwrite.taken());
}

/// Removes the ids of items and nodes from a snapshot, so that only content is compared. The nodes of a tree have
/// theirs in a field `id`.
fn without_ids(snapshot: &Snapshot) -> Snapshot {
    match snapshot {
        Snapshot::List(items, _) => Snapshot::List(items.iter().map(without_ids).collect(), Vec::new()),
        Snapshot::Map(entries) => {
            let shown = entries.iter().filter(|(key, _)| *key != "id".into());
            Snapshot::Map(shown.map(|(key, value)| (key.clone(), without_ids(value))).collect())
        }
        other => other.clone(),
    }
}

#[test]
fn an_object_comes_back_whose_replacement_was_overwritten_in_the_same_step() {
    let shape = Shape::record(Vec::from([("a".into(), Shape::new(Type::Json))]));
    let under = |name: &str, value: Value| Value::from(crate::value::Fields::new([(name, value)]).unwrap());
    let mut state = Causal::<Document>::new();
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut history = History::new(9);
    let values =
        [under("x", true.into()), 1.into(), 2.into(), 3.into(), 4.into()].map(|value| under("a", under("k", value)));
    for (data, time) in values.iter().zip(0..) {
        let assign =
            |root: &mut crate::Edit<'_, Document>| shape.assign(root, Timestamp::new(time, 0), None, data).unwrap();
        let _ =
            state.edit(&mut writer, |root| if time == 0 { assign(root) } else { history.record(root, assign).join() });
    }

    let _ = state.edit(&mut writer, |root| history.undo(root).keep());
    assert_eq!(shape.read(&*state).to_value(), values[0]);
    assert!(ShortPath::Overwrite.taken() > 0);
}
