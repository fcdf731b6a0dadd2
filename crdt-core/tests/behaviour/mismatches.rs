//! A page writes any value into the fields of a Rust struct.

use std::collections::{BTreeMap, BTreeSet};

use crdt_core::changes::Step;
use crdt_core::clocks::Dot;
use crdt_core::codec::Canonical;
use crdt_core::conflicts::ConflictWatch;
use crdt_core::dot_store::DotStore;
use crdt_core::lattice::Max;
use crdt_core::types::map::LwwMap;
use crdt_core::types::set::RwSet;
use crdt_core::types::tree::Parent;
use crdt_core::undo::History;
use crdt_core::values::Float;
use crdt_core::{
    Causal, Counter, Custom, Delta, Document, Edit, EditError, EwFlag, GSet, List, LwwRegister, Merge, MvRegister,
    OrMap, OrSet, ReplicaId, RichText, Text, Timestamp, Tree, Value, WholeJson, WholeList, WholeMap, Writer, plain,
};
use crdt_test_cases::few_or_full;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::plain::cases;
use crate::replica::Replica;

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Pin {
    x: Float,
    stage: Option<Stage>,
}
impl Custom for Pin {}

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Stage {
    Draft,
    Review { round: u8 },
}

crdt_core::fields! { struct Card { pin: LwwRegister<Pin>, note: Text } }
crdt_core::fields! {
    struct Typed {
        zoom: LwwRegister<Float>,
        pins: MvRegister<Pin>,
        sizes: OrSet<Float>,
        seen: GSet<u8>,
        pairs: RwSet<(Float, Option<bool>)>,
        names: LwwMap<String, String>,
        texts: OrMap<Float, Text>,
        cards: WholeMap<String, Card>,
        counts: List<LwwRegister<u64>>,
        nodes: Tree<LwwRegister<Pin>>,
    }
}

const NOW: Timestamp = Timestamp::new(9, 0);

fn value(json: serde_json::Value) -> Value {
    Value::from_json(&json).unwrap()
}

fn float(number: f64) -> Float {
    Float::new(number).unwrap()
}

fn any_value(number: u8) -> Value {
    let all = json!([
        2, 2.5, -1, 300, 1e300, "a", "", null, true, [], [2, null], [2.5, true], [[null]], {}, { "$bytes": "AA==" }, { "$int": "99999999999999999999" },
        { "x": 2 }, { "x": 2.5, "stage": null }, { "x": "2.5", "stage": "Draft" }, { "x": 2.5, "colour": "teal" }, { "x": 2, "stage": "Done" },
        { "x": 2, "stage": { "Review": { "round": 300 } } }, { "stage": "Draft" },
    ]);
    value(all[usize::from(number) % 23].clone())
}

fn in_page(page: &mut Edit<'_, Document>, field: u8, number: u8) {
    let (any, key) = (any_value(number), any_value([0, 1, 5, 5][usize::from(number) % 4]));
    match field % 15 {
        0 => page.lww("zoom").write(Timestamp::new(number.into(), 0), any),
        1 => page.register("pins").write(any),
        2 => _ = page.set("sizes").insert(any),
        3 => _ = page.g_set("seen").insert(any),
        4 => page.rw_set("pairs").insert(any),
        5 => page.rw_set("pairs").remove(any),
        6 => page.lww_map("names").insert(NOW, key, any),
        7 => page.map("texts").text(key).push("abc"),
        8 => page.map("texts").counter(key).add(2),
        9 => page.map("cards").insert_whole(key).lww("pin").write(NOW, any),
        10 => page.list("counts").push().lww(()).write(NOW, any),
        11 => page.list("counts").push().text(()).push("xyz"),
        12 => {
            let id = page.tree("nodes").create(Parent::Root, 0).unwrap();
            page.tree("nodes").at(id).unwrap().lww(()).write(NOW, any);
        }
        13 => page.map("cards").list(key).push().lww(()).write(NOW, any),
        _ => _ = page.remove(["zoom", "sizes", "texts", "cards", "counts", "nodes"][usize::from(number) % 6]),
    }
}

/// Each edit with types, and the same one without.
fn in_rust(number: u8, typed: &mut <Typed as DotStore>::Cursor<'_>, twin: &mut Edit<'_, Document>) {
    let pin = Pin { x: float(1.5), stage: None };
    let (plain, node) =
        (crdt_core::values::Element::to_value(&pin), typed.nodes().view().and_then(|tree| tree.ids().next()));
    match (number % 13, node) {
        (0, _) => _ = (typed.zoom().write(NOW, float(3.0)), twin.lww("zoom").write(NOW, float(3.0))),
        (1, _) => _ = (typed.zoom().clear(), twin.lww("zoom").clear()),
        (2, _) => _ = (typed.pins().write(pin), twin.register("pins").write(plain)),
        (3, _) => _ = (typed.sizes().clear(), twin.set("sizes").clear()),
        (4, _) => _ = (typed.names().insert(NOW, "a", "b"), twin.lww_map("names").insert(NOW, "a", "b")),
        (5, _) => _ = (typed.texts().clear(), twin.remove("texts")),
        (6, _) => _ = (typed.texts().remove(&float(2.0)), twin.map("texts").remove(2)),
        (7, _) => _ = (typed.cards().remove("a"), twin.map("cards").remove_whole("a")),
        (8, _) if !typed.counts().is_empty() => _ = (typed.counts().remove(0..1), twin.list("counts").remove(0..1)),
        (9, _) if !typed.counts().is_empty() => {
            typed.counts().at(0).write(NOW, 7u64);
            twin.list("counts").at(0).lww(()).write(NOW, 7);
        }
        (10, Some(node)) => _ = (typed.nodes().remove(node), twin.tree("nodes").remove(node)),
        (11, Some(node)) => {
            _ = (typed.nodes().at(node).unwrap().clear(), twin.tree("nodes").at(node).unwrap().lww(()).clear())
        }
        _ => {}
    }
}

#[test]
fn a_typed_replica_keeps_the_bytes_of_an_untyped_one() {
    let mut unfit = 0;
    for [fields, numbers, edits] in cases(few_or_full(40, 1_500)) {
        let (mut page, mut twin, mut rust) =
            (Replica::<Document>::new(1), Replica::<Document>::new(2), Replica::<Typed>::new(2));
        let (mut history, mut watch) = (History::new(9), ConflictWatch::new(Typed::plain_shape()));
        for (nth, (field, number)) in fields.into_iter().zip(numbers.into_iter().cycle()).enumerate() {
            let written = page.edit(|page| in_page(page, field, number));
            let delta = Delta::<Typed>::decode(&written.encode()).unwrap();
            rust.state.clone().merge_changes(&delta);
            watch.merge(&mut rust.state, &delta);
            twin.merge(&written);
            if let Some(number) = edits.get(nth) {
                let before = plain::read(&*twin.state).to_value();
                let steps = history.steps_begun();
                let _ = twin.edit(|twin| {
                    _ = rust.edit(|root| history.record(root, |typed| in_rust(*number, typed, twin)).keep())
                });
                assert_eq!(Causal::decode(&rust.state.encode()).as_ref(), Ok(&twin.state), "edit {}", number % 13);
                // To drop hidden edits is no step, although a map that had nothing else is gone then.
                if number % 3 == 0 && history.steps_begun() > steps && before != plain::read(&*twin.state).to_value() {
                    twin.merge(&Delta::decode(&rust.edit(|root| _ = history.undo(root).keep()).encode()).unwrap());
                    assert_eq!(plain::read(&*twin.state).to_value(), before, "an undo brings back the originals");
                }
            }
            assert_eq!(rust.state.encode(), twin.state.encode());
        }
        rust.state.validate().unwrap();
        assert_eq!(Causal::decode(&rust.state.encode()).as_ref(), Ok(&rust.state));
        let json = plain::to_json(&*rust.state);
        assert_eq!(rust.edit(|root| plain::assign_json(root, NOW, &json).unwrap()), Delta::new(), "{json}");
        unfit += rust.state.mismatches().len();
    }
    assert!(unfit > few_or_full(10, 1_500), "{unfit}");
}

#[test]
fn a_value_reads_as_serde_reads_it_or_is_reported() {
    for any in (0..23).map(any_value) {
        let written = Replica::<Document>::new(1)
            .edit(|page| page.map("cards").insert_whole("a").lww("pin").write(NOW, any.clone()));
        let mut rust = Causal::<Typed>::new();
        rust.merge(Delta::decode(&written.encode()).unwrap());
        let expected = serde_json::from_value::<Pin>(any.to_json()).ok();
        assert_eq!(rust.cards().get("a").flatten().unwrap().pin().get(), expected.as_ref());
        let path = vec![Step::Field("cards".into()), Step::Key("a".into()), Step::Field("pin".into())];
        let told = Vec::from_iter(rust.mismatches().into_iter().map(|it| (it.path, it.value)));
        assert_eq!(told, Vec::from_iter(expected.is_none().then_some((path, any))));
    }
}

#[test]
fn a_commit_does_not_take_an_unfit_value_for_a_free_place() {
    let mut page = Replica::<Document>::new(1);
    let _ = page.edit(|page| page.register("pins").write("taken"));
    let (mut rust, pin) = (Causal::<Typed>::decode(&page.state.encode()).unwrap(), Pin { x: float(1.0), stage: None });
    let taken = rust.try_edit(&mut Writer::in_order(ReplicaId::from_u128(2), 0), |root| {
        root.pins().write(pin);
        Ok(())
    });
    assert_eq!(taken, Err(EditError::Mismatch));
}

#[test]
fn floats_that_a_release_stored_as_texts_open_unchanged() {
    let pins = [10.5, 9.5].map(|x| Pin { x: float(x), stage: None });
    let mut old = Replica::<LwwMap<Value, Value>>::new(1);
    for text in pins.iter().map(crdt_core::values::Element::to_value_with_floats_as_text) {
        assert!(text.to_json()["x"].is_string() && Max::<Pin>::decode(&text.encode()).is_ok());
        let _ = old.edit(|map| map.insert(NOW, text.clone(), text));
    }
    let new = Causal::<LwwMap<Pin, Option<Pin>>>::decode(&old.state.encode()).unwrap();
    assert!(pins.iter().all(|pin| new.get(pin) == Some(&Some(pin.clone()))));
}

#[test]
fn a_struct_of_the_user_s_changes_only_what_it_knows_and_names_what_it_cannot_read() {
    #[derive(Serialize, Deserialize, Debug)]
    struct Row {
        size: u8,
        note: Option<String>,
    }
    type Rows = BTreeMap<String, Vec<Row>>;
    let mut file = Replica::<WholeJson>::new(1);
    let _ = file.edit(|root| {
        plain::assign_json(root, NOW, &json!({ "rows": [{ "size": 1, "more": true }, { "size": 2 }] })).unwrap()
    });
    let mut rows = plain::read_as::<Rows>(&*file.state).unwrap();
    let base = plain::read(&*file.state).base_for(&rows).unwrap();
    rows.get_mut("rows").unwrap()[0].size = 3;
    let _ = file.edit(|root| {
        root.set(NOW, "/rows/1/size", 300).unwrap();
        plain::assign_from(root, NOW, &mut base.into(), plain::Snapshot::of(&rows).unwrap()).unwrap();
    });
    assert_eq!(plain::to_json(&*file.state), json!({ "rows": [{ "size": 3, "more": true }, { "size": 300 }] }));
    let error = plain::read_as::<Rows>(&*file.state).unwrap_err();
    assert_eq!((error.path, error.value), (vec!["rows".into(), 1.into(), "size".into()], Some(300.into())));
}

#[test]
fn a_struct_of_the_user_s_keeps_what_it_does_not_know_also_if_the_data_does_not_fit_it() {
    #[derive(Serialize, Deserialize)]
    struct Row {
        note: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        size: Option<u8>,
    }
    #[derive(Serialize, Deserialize)]
    struct Form {
        due: u64,
        rows: Vec<Row>,
        file: BTreeMap<String, Row>,
    }
    crdt_core::fields! { struct Line { note: Text, size: LwwRegister<u8>, done: EwFlag } }
    crdt_core::fields! { struct Plan { due: LwwRegister<u64>, rows: WholeList<Line>, file: WholeJson } }
    for due in [json!(1), json!(null)] {
        let (mut plan, old) = (Replica::<Plan>::new(1), json!({ "note": "tea", "size": 1, "done": true }));
        let row = || Row { note: "tea!".into(), size: None };
        let _ = plan.edit(|root| {
            plain::assign_json(root, NOW, &json!({ "due": due, "rows": [old], "file": { "a": old, "b": old } }))
                .unwrap();
            plain::assign_serde(root, NOW, &Form { due: 2, rows: vec![row()], file: [("a".into(), row())].into() })
                .unwrap();
        });
        assert_eq!(
            plain::to_json(&*plan.state),
            json!({ "due": 2, "rows": [{ "note": "tea!", "size": null, "done": true }], "file": { "a": { "note": "tea!", "done": true } } })
        );
    }
}

#[test]
fn a_set_of_the_user_s_removes_the_item_that_it_means() {
    let mut list = Replica::<WholeList<Text>>::new(1);
    let _ = list.edit(|root| plain::assign_json(root, NOW, &json!(["tea", "gas", "rent"])).unwrap());
    let _ =
        list.edit(|root| plain::assign_serde(root, NOW, &BTreeSet::from(["rent", "tea"].map(String::from))).unwrap());
    assert_eq!(plain::to_json(&*list.state), json!(["tea", "rent"]));
}

#[test]
fn nodes_of_the_user_s_without_their_ids_are_refused() {
    #[derive(Serialize, Deserialize)]
    struct Node {
        data: String,
    }
    let (mut tree, nodes) = (Replica::<Tree<Text>>::new(1), |data: &str| {
        BTreeMap::from([("root".to_owned(), vec![Node { data: data.into() }])])
    });
    let _ = tree.edit(|root| {
        plain::assign_serde(root, NOW, &nodes("Plan")).unwrap();
        assert!(plain::assign_serde(root, NOW, &nodes("Plans")).unwrap_err().to_string().contains("ids"));
    });
    assert_eq!(tree.state.ids().count(), 1);
}

#[test]
fn a_page_sees_the_edits_below_a_key_that_rust_spells_in_another_way() {
    crdt_core::fields! { struct Shelf { names: LwwMap<Float, u8>, note: Text } }
    crdt_core::fields! { struct Keyed { texts: OrMap<Float, Text>, shelves: WholeMap<uuid::Uuid, Shelf>, rows: List<OrMap<Float, Counter>> } }
    const ID: &str = "67e55044-10b1-426f-9247-bb680e5fe0c8";
    let (id, two) = (ID.parse::<uuid::Uuid>().unwrap(), float(2.0));
    for [edits] in cases(few_or_full(20, 200)) {
        let (mut page, mut rust, mut history) =
            (Replica::<Document>::new(1), Replica::<Keyed>::new(2), History::new(9));
        let written = page.edit(|page| {
            page.map("texts").text(2).push("abc");
            page.map("shelves").insert_whole(ID).lww_map("names").insert(NOW, 2, 7);
            page.list("rows").push().map(()).counter(2).add(1);
        });
        rust.merge(&Delta::decode(&written.encode()).unwrap());
        for number in edits {
            let delta = rust.edit(|root| {
                if number % 8 == 0 {
                    history.undo(root).keep();
                    return;
                }
                let edit = |all: &mut <Keyed as DotStore>::Cursor<'_>| match number % 8 {
                    1 => all.texts().entry(two).insert(1, "né"),
                    2 => all.texts().entry(two).splice(.., "xyz"),
                    3 => all.shelves().at(id).unwrap().note().push("word"),
                    4 => all.shelves().at(id).unwrap().names().insert(NOW, two, number),
                    5 => all.shelves().insert(id).note().push("new"),
                    _ => all.rows().at(0).entry(two).add(3),
                };
                history.record(root, edit).keep();
            });
            page.merge(&Delta::decode(&delta.encode()).unwrap());
            assert_eq!(page.state.encode(), rust.state.encode());
            let seen = plain::read(&*page.state);
            let keys = |name| Vec::from_iter(seen.get(name).unwrap().to_json().as_object().unwrap().keys().cloned());
            assert_eq!([keys("texts"), keys("shelves")], [["2"], [ID]], "edit {}", number % 8);
            assert_eq!(
                seen.to_json()["rows"][0]["2"],
                rust.state.rows().get(0).flatten().unwrap().get(&two).unwrap().value() as i64
            );
            assert_eq!(seen.to_json()["texts"]["2"], rust.state.texts().get(&two).unwrap().to_string());
            assert_eq!(
                seen.to_json()["shelves"][ID]["note"].as_str().unwrap_or(""),
                rust.state.shelves().get(&id).flatten().map_or_default(|it| it.note().to_string())
            );
        }
        rust.state.validate().unwrap();
    }
}

#[test]
fn offsets_in_utf16_and_both_spellings_of_an_id_are_understood() {
    let (mut text, mut rich) = (Replica::<Text>::new(1), Replica::<RichText>::new(1));
    let _ = text.edit(|text| text.update("🙂 one two"));
    assert_eq!(text.edit(|text| text.update("🙂 one, two")).entry_count(), 1);
    let anchor = text.state.anchor_utf16(8, crdt_core::types::Side::Before);
    let _ = text.edit(|text| text.splice_utf16(3..6, "1"));
    assert_eq!((text.state.resolve_utf16(&anchor), text.state.resolve(&anchor)), (6, 5));
    let _ = rich.edit(|body| {
        body.assign(Value::from(text.state.to_string())).unwrap();
        body.main().utf16().format(4..5, "bold", true);
        body.main().utf16().insert_table(3, 1, 1);
    });
    let all = rich.state.main().passage(..);
    assert_eq!((&*all.text, all.marks[0].range.clone(), all.embeds[0].0), ("\n🙂\u{fffc} 1, two", 4..5, 2));
    let id = Dot::new(ReplicaId::from_u128(7), 9).unwrap();
    for spelled in [json!(id.to_id()), json!(id.to_string()), json!(id)] {
        assert_eq!(serde_json::from_value::<Dot>(spelled).unwrap(), id);
    }
}
