//! A form takes away only what its user saw. The laws over random schemas are in the package's `forms.test.mjs`.

use crdt_core::conflicts::{Conflict, ConflictKind, ConflictWatch};
use crdt_core::dot_store::DotStore;
use crdt_core::plain::{self, Base, Snapshot};
use crdt_core::types::map::LwwMap;
use crdt_core::types::rich_text::Expand;
use crdt_core::values::Fields;
use crdt_core::{Counter, LwwRegister, ReplicaId, RichText, Text, Timestamp, Tree, Value, WholeList, WholeMap};

use crate::replica::Replica;

const NOW: Timestamp = Timestamp::new(1 << 41, 0);

crdt_core::fields! { pub struct Part { name: LwwRegister<String>, unit: LwwRegister<String> } }

fn list<T: Into<Value>>(items: impl IntoIterator<Item = T>) -> Value {
    Value::List(items.into_iter().map(Into::into).collect())
}

fn record<const N: usize>(fields: [(&str, Value); N]) -> Value {
    Fields::new(fields).unwrap().into()
}

/// Ann's replica, and a base that she has read before Bob's edit arrived.
struct Form<S: DotStore> {
    ann: Replica<S>,
    snapshot: Snapshot,
    base: Base,
}

impl<S: DotStore> Form<S>
where
    for<'a> S::Cursor<'a>: AsMut<crdt_core::Edit<'a, S>>,
{
    fn open(data: Value, edit: impl FnOnce(&mut S::Cursor<'_>)) -> Self {
        let (mut ann, mut bob) = (Replica::<S>::new(1), Replica::<S>::new(2));
        bob.merge(&ann.edit(|at| plain::assign(at, NOW, data).unwrap()));
        let snapshot = plain::read(&*ann.state);
        ann.merge(&bob.edit(edit));
        Self { ann, base: snapshot.clone().into(), snapshot }
    }

    fn shown(&self) -> Value {
        plain::read(&*self.ann.state).to_value()
    }

    fn save(&mut self, data: Value) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        let _ = self
            .ann
            .edit(|at| conflicts = S::plain_shape().assign_reporting(at, NOW, Some(&mut self.base), data).unwrap());
        conflicts
    }

    /// Saves, and checks that writing the only conflict again brings back what showed before.
    fn take_away(mut self, data: Value, kind: ConflictKind) -> Conflict {
        let before = self.shown();
        let [conflict] = self.save(data).try_into().unwrap();
        assert_eq!(conflict.kind, kind);
        assert_ne!(self.shown(), before);
        let _ = self.ann.edit(|at| conflict.write_again(at, NOW).unwrap());
        assert_eq!(self.shown(), before);
        conflict
    }
}

#[test]
fn a_second_save_starts_from_the_first() {
    let mut stock = Form::<Counter>::open(1.into(), |stock| plain::assign(stock, NOW, Value::from(11)).unwrap());
    assert_eq!([3, 3].map(|typed| stock.save(typed.into()).len()), [1, 0]);
    assert_eq!(stock.shown(), 13.into());

    let mut note = Form::<Text>::open("Buy tea".into(), |note| note.push(" today"));
    for typed in ["Buy gre tea", "Buy green tea"] {
        assert_eq!(note.save(typed.into()), []);
    }
    assert_eq!(note.shown(), "Buy green tea today".into());

    let mut rows = Form::<WholeList<Text>>::open(list(["tea"]), |rows| rows.at(0).push("s"));
    for typed in ["mi", "milk", "milk"] {
        assert_eq!(rows.save(list(["tea", typed])), []);
    }
    assert_eq!(rows.shown(), list(["teas", "milk"]));
}

#[test]
fn a_node_that_an_autosave_has_added_keeps_its_id() {
    let outline = |title: &str| record([("root", list([record([("data", title.into())])]))]);
    let mut form = Form::<Tree<Text>>::open(record([]), |_| {});
    let ids = ["Pla", "Plan", "Plan"].map(|typed| {
        assert_eq!(form.save(outline(typed)), []);
        Vec::from_iter(form.ann.state.ids())
    });
    assert_eq!(ids[0].len(), 1);
    assert_eq!(ids[0], ids[2]);
}

#[test]
fn a_row_that_has_nothing_in_common_with_the_removed_one_does_not_get_its_edits() {
    let part = |name: &str| record([("name", name.into())]);
    let mut form = Form::<WholeList<Part>>::open(list([part("tea")]), |parts| parts.at(0).unit().write(NOW, "kg"));
    let [lost] = form.save(list([part("pay rent")])).try_into().unwrap();
    assert_eq!((lost.kind, form.shown()), (ConflictKind::Removed, list([part("pay rent")])));
}

#[test]
fn an_overwritten_value_is_reported_with_its_writer() {
    let form = Form::<LwwRegister<String>>::open("nobody".into(), |owner| owner.write(NOW, "Bob"));
    let lost = form.take_away("Ann".into(), ConflictKind::Overruled);
    assert_eq!((lost.written.to_value(), lost.shown.to_value()), ("Bob".into(), "Ann".into()));
    assert_eq!([lost.dot, lost.winner.unwrap()].map(|dot| dot.replica()), [2, 1].map(ReplicaId::from_u128));
}

#[test]
fn a_counter_that_both_have_changed_is_reported() {
    let open = |edit: fn(&mut crdt_core::Edit<'_, Counter>)| Form::<Counter>::open(11.into(), edit);
    let lost =
        open(|stock| plain::assign(stock, NOW, Value::from(7)).unwrap()).take_away(7.into(), ConflictKind::Overruled);
    assert_eq!((lost.written.to_value(), lost.shown.to_value()), (7.into(), 3.into()));
    assert_eq!(open(|_| {}).save(7.into()), []);
}

#[test]
fn a_word_that_both_have_changed_is_reported() {
    let open = |base: &str, bobs: &str| {
        Form::<Text>::open(base.into(), |text| plain::assign(text, NOW, Value::from(bobs)).unwrap())
    };
    for [base, bobs, anns] in [
        ["Draft", "Budget", "Plan"],
        ["", "予算", "計画"],
        ["10 kg", "110 kg", "100 kg"],
        ["a big box", "a box", "a bigger box"],
    ] {
        let lost = open(base, bobs).take_away(anns.into(), ConflictKind::Overruled);
        assert_eq!(lost.written.to_value(), bobs.into());
    }
    for [base, bobs, anns] in [
        ["Buy tea", "Buy tea today", "Buy green tea"],
        ["Buy tea", "Get tea", "Buy rice"],
        ["Draft", "Plan", "Plan"],
        ["", "Plan", "Plan"],
    ] {
        assert_eq!(open(base, bobs).save(anns.into()), [], "{bobs} and {anns}");
    }
}

#[test]
fn a_word_of_a_rich_text_that_both_have_changed_is_reported() {
    let open = |base: &str, bobs: &str| {
        Form::<RichText>::open(base.into(), |text| plain::assign(text, NOW, Value::from(bobs)).unwrap())
    };
    for [base, bobs, anns] in [
        ["Draft", "Budget", "Plan"],
        ["Buy\n10 kg", "Buy\n110 kg", "Buy\n100 kg"],
        ["Draft one", "Plan one", "Plan two"],
    ] {
        open(base, bobs).take_away(anns.into(), ConflictKind::Overruled);
    }
    for [base, bobs, anns] in [["Buy tea", "Get tea", "Buy rice"], ["Draft", "Plan", "Plan"]] {
        assert_eq!(open(base, bobs).save(anns.into()), [], "{bobs} and {anns}");
    }
}

#[test]
fn a_form_that_fills_an_empty_rich_text_follows_what_another_has_written() {
    let mut form = Form::<RichText>::open("".into(), |text| text.main().insert(0, "Budget"));
    assert_eq!(form.save("Plan".into()), []);
    assert_eq!(form.ann.state.main().text().to_string(), "Budget\nPlan");
}

#[test]
fn a_deleted_key_and_a_key_that_both_have_added_are_reported() {
    let under_key = |text: &str| record([("k", text.into())]);
    let form = Form::<LwwMap<String, String>>::open(under_key("old"), |map| map.remove(NOW, "k"));
    form.take_away(under_key("Ann"), ConflictKind::Overruled);
    let form =
        Form::<WholeMap<String, Text>>::open(record([]), |map| plain::assign(map, NOW, under_key("Bob")).unwrap());
    form.take_away(under_key("Ann"), ConflictKind::Overruled);
}

#[test]
fn a_removed_item_is_reported_only_if_somebody_has_written_in_it() {
    let form = Form::<WholeList<Text>>::open(list(["milk", "tea"]), |all| all.at(1).insert(0, "green "));
    assert_eq!(form.take_away(list(["milk"]), ConflictKind::Removed).dot.replica(), ReplicaId::from_u128(2));
    let mut form = Form::<WholeList<Text>>::open(list(["milk", "tea"]), |all| all.at(0).insert(0, "oat "));
    assert_eq!(form.save(list(["milk"])), []);
}

#[test]
fn an_overruled_move_is_reported() {
    let form = Form::<WholeList<Text>>::open(list(["a", "b", "c", "d"]), |all| all.move_to(0, 2));
    form.take_away(list(["b", "c", "d", "a"]), ConflictKind::Moved);

    let nodes = ["a", "b", "c"].map(|data| record([("data", data.into())]));
    let form = Form::<Tree<Text>>::open(record([("root", list(nodes))]), |tree| {
        let ids = Vec::from_iter(tree.view().unwrap().children(crdt_core::types::tree::Parent::Root));
        tree.move_to(ids[0], crdt_core::types::tree::Parent::Node(ids[1]), 0).unwrap();
    });
    let Value::List(mut nodes) = form.snapshot.get("root").unwrap().to_value() else { panic!("an outline is a list") };
    nodes.rotate_left(1);
    form.take_away(record([("root", list(nodes))]), ConflictKind::Moved);
}

#[test]
fn a_mark_on_removed_words_is_reported() {
    let open =
        || Form::<RichText>::open("Buy green tea".into(), |body| body.main().mark(4..9, "bold", true, Expand::None));
    open().take_away("Buy tea".into(), ConflictKind::Overruled);
    assert_eq!(open().save("Buy green beans".into()), []);
}

#[test]
fn a_base_without_ids_edits_no_other_row() {
    let part = |name: &str, unit: &str| record([("name", name.into()), ("unit", unit.into())]);
    let saved = |edit: &dyn Fn(&mut crdt_core::Edit<'_, WholeList<Part>>)| {
        let mut form = Form::<WholeList<Part>>::open(list([part("rope", "m"), part("bolt", "kg")]), |all| edit(all));
        form.base = Snapshot::from(form.snapshot.to_value()).into();
        (form.save(list([part("rope", "m"), part("bolt", "box")])).len(), form.shown())
    };
    let replaced = saved(&|all| {
        all.remove(1..);
        plain::assign(all, NOW, list([part("rope", "m"), part("washer", "kg")])).unwrap();
    });
    assert_eq!(replaced, (1, list([part("rope", "m"), part("washer", "kg")])));
    let replaced_and_edited = saved(&|all| {
        all.remove(1..);
        plain::assign(all, NOW, list([part("rope", "m"), part("washer", "g")])).unwrap();
        all.at(1).unit().write(NOW, "kg");
    });
    assert_eq!(replaced_and_edited, replaced);
    let renamed = saved(&|all| all.at(1).name().write(NOW, "screw"));
    assert_eq!(renamed, (0, list([part("rope", "m"), part("screw", "box")])));
}

#[test]
fn a_change_of_a_row_that_is_matched_by_a_guess_is_reported() {
    let rows = |fields: Value| list([fields]);
    let mut form = Form::<WholeList<Part>>::open(rows(record([("name", "bolt".into())])), |all| {
        all.remove(0..);
        plain::assign(all, NOW, rows(record([("name", "bolt".into()), ("unit", "kg".into())]))).unwrap();
    });
    form.base = Snapshot::from(form.snapshot.to_value()).into();
    form.take_away(rows(record([("name", "bolts".into())])), ConflictKind::Overruled);
}

#[test]
fn a_removed_item_with_edits_of_two_writers_names_neither() {
    let part = record([("name", "bolt".into()), ("unit", "kg".into())]);
    let mut form = Form::<WholeList<Part>>::open(list([part]), |all| all.at(0).name().write(NOW, "screw"));
    let _ = form.ann.edit(|all| all.at(0).unit().write(NOW, "box"));
    let lost = form.take_away(Value::List(Vec::new()), ConflictKind::Removed);
    assert!(![1, 2].map(ReplicaId::from_u128).contains(&lost.dot.replica()));
}

#[test]
fn a_report_brings_back_the_item_that_was_removed_after_the_save() {
    let part = |name: &str| record([("name", name.into()), ("unit", "kg".into())]);
    for is_watched in [true, false] {
        let mut form = Form::<WholeList<Part>>::open(list([part("bolt")]), |all| all.at(0).name().write(NOW, "screw"));
        let [conflict] = form.save(list([part("nail")])).try_into().unwrap();
        let (shape, mut remover) = (WholeList::<Part>::plain_shape(), form.ann.fork(3));
        let mut watch = ConflictWatch::new(shape.clone());
        assert_eq!(
            watch.merge(
                &mut form.ann.state,
                &remover.edit(|all| plain::assign(all, NOW, Value::List(Vec::new())).unwrap())
            ),
            []
        );
        let around = watch.removed_around(&form.ann.state, &conflict.path).filter(|_| is_watched);
        let _ = form.ann.edit(|all| {
            if let Some(items) = &around {
                all.as_mut().write_again(&shape, items, NOW).unwrap();
            }
            conflict.write_again(all, NOW).unwrap();
        });
        assert_eq!(form.shown(), list([if is_watched { part("screw") } else { record([("name", "screw".into())]) }]));
    }
}
