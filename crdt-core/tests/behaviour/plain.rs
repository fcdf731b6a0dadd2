//! Plain data on typed stores. The laws over random schemas are in the package's `plain.test.mjs`.

use crdt_core::plain::{self, PlainErrorKind, splices_between};
use crdt_core::types::map::LwwMap;
use crdt_core::values::Fields;
use crdt_core::{Json, OrMap, Text, Timestamp, Value, WholeJson, WholeList, WholeMap};
use crdt_test_cases::few_or_full;
use unicode_segmentation::UnicodeSegmentation as _;

use crate::replica::{Replica, concurrently};
use crate::sample::Sample;

const NOW: Timestamp = Timestamp::new(1 << 41, 0);

/// Rows of up to 12 numbers that look random, for so many cases.
pub(crate) fn cases<const ROWS: usize>(count: usize) -> impl Iterator<Item = [Vec<u8>; ROWS]> {
    let mut state = 1_u64;
    let mut next = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 56) as u8
    };
    (0..count).map(move |_| std::array::from_fn(|_| (0..next() % 13).map(|_| next()).collect()))
}

fn played<S: Sample>(mut replica: Replica<S>, numbers: &[u8]) -> Replica<S> {
    numbers.iter().for_each(|number| _ = replica.edit(|at| S::edit(at, *number)));
    replica
}

/// In a rich text, the embed of a table without cells does not show, but cuts the text around it in two.
fn joined(data: plain::Snapshot) -> plain::Snapshot {
    use plain::Snapshot::{List, Map, Scalar};
    let letters = |item: plain::Snapshot| match (item.get("text"), item.get("marks")) {
        (Some(Scalar(Value::Text(text))), Some(marks)) => {
            text.chars().map(|it| Map(vec![(it.into(), marks.clone())])).collect()
        }
        _ => vec![joined(item)],
    };
    match data {
        List(items, _) => List(items.into_iter().flat_map(letters).collect(), Vec::new()),
        Map(entries) => Map(entries.into_iter().map(|(key, data)| (key, joined(data))).collect()),
        _ => data,
    }
}

macro_rules! assign_laws {
    ($($name:ident: $store:ty;)+) => { $(
        mod $name {
            use super::*;

            #[test]
            fn assign_is_the_inverse_of_read() {
                for [common, mine, theirs] in cases(few_or_full(30, 300)) {
                    let start = played(Replica::<$store>::new(1), &common);
                    let base = plain::read(&*start.state);
                    let goal = plain::read(&*played(start.fork(2), &theirs).state);
                    let mut here = played(start, &mine);
                    let (now, bytes) = (plain::read(&*here.state), here.state.encode());
                    let _ = here.edit(|at| plain::assign(at, NOW, now.to_value()).unwrap());
                    let _ = here.edit(|at| _ = plain::assign_from(at, NOW, &mut base.clone().into(), base.to_value()).unwrap());
                    assert_eq!(here.state.encode(), bytes, "neither what was read nor a base writes anything");
                    let _ = here.edit(|at| plain::assign(at, NOW, goal.to_value()).unwrap());
                    assert_eq!(joined(plain::read(&*here.state)), joined(goal));
                    here.state.validate().unwrap();
                }
            }

            #[test]
            fn each_save_of_one_form_gives_its_data_and_a_repeated_one_writes_nothing() {
                for [common, first, second] in cases(few_or_full(20, 100)) {
                    let mut here = played(Replica::<$store>::new(1), &common);
                    let mut base = plain::read(&*here.state).into();
                    let mut form = here.fork(2);
                    for typed in [first, second] {
                        form = played(form, &typed);
                        let data = plain::read(&*form.state);
                        let mut save = |here: &mut Replica<$store>| {
                            here.edit(|at| assert_eq!(plain::assign_from(at, NOW, &mut base, data.to_value()).unwrap(), []))
                        };
                        let _ = save(&mut here);
                        assert!(save(&mut here).is_empty());
                        assert_eq!(joined(plain::read(&*here.state)), joined(data));
                    }
                }
            }
        }
    )+ };
}

assign_laws! {
    rich_text: crdt_core::RichText;
    in_json: Json;
    in_whole_json: WholeJson;
    in_whole_items: WholeMap<bool, WholeList<Text>>;
    in_maps: OrMap<u8, Text>;
    in_lww_maps: LwwMap<String, i64>;
}

fn text_of(numbers: Vec<u8>) -> String {
    let pieces = [
        "a", "tea", " ", "\n", "\r", "e", "\u{301}", "👩", "\u{200d}", "👧", "🏽", "🇩", "🇪", "ᄒ", "ᅡ", "क", "\u{94d}",
        "茶",
    ];
    numbers.into_iter().map(|number| pieces[usize::from(number) % pieces.len()]).collect()
}

#[test]
fn splices_lead_to_the_new_text_and_cut_no_grapheme() {
    for [head, old, middle, new, tail] in cases(few_or_full(200, 2_000)).map(|rows| rows.map(text_of)) {
        let (before, after) = (format!("{head}{old}{middle}{tail}"), format!("{head}{new}{middle}{old}{tail}"));
        let is_edge = |text: &str, at| {
            at == text.chars().count()
                || text.grapheme_indices(true).any(|(byte, _)| text[..byte].chars().count() == at)
        };
        let mut text: Vec<char> = before.chars().collect();
        for splice in splices_between(&before, &after) {
            let (at, was_at) = (splice.at.len, splice.at.len + before.chars().count() - text.len());
            assert!(is_edge(&before, was_at) && is_edge(&before, was_at + splice.removed.len), "{splice:?}");
            assert!(is_edge(&after, at) && is_edge(&after, at + splice.inserted.len), "{splice:?}");
            text.splice(at..at + splice.removed.len, splice.text.chars());
        }
        assert_eq!(String::from_iter(text), after);
    }
}

#[test]
fn repetitive_text_is_not_written_again() {
    for unit in ["0,", "0,0,0\n", "la ", "- [ ] to do\n"] {
        let middle = unit.repeat(2_000);
        let splices = splices_between(&format!("{unit}{middle}{unit}"), &format!("first {middle}last"));
        assert!(splices.iter().map(|it| it.removed.len + it.inserted.len).sum::<usize>() < 80, "{unit:?}");
    }
}

#[test]
fn a_value_that_the_rust_type_cannot_hold_is_refused_with_its_path() {
    let mut prices = Replica::<LwwMap<String, i64>>::new(1);
    let data = Value::from(Fields::new([("milk", 1.into()), ("tea", "dear".into())]).unwrap());
    let (_, refused) = prices.state.edit(&mut prices.writer, |at| plain::assign(at, NOW, data).unwrap_err());
    assert_eq!((refused.kind, refused.path), (PlainErrorKind::BadValue, vec!["tea".into()]));
    assert!(prices.state.seen().is_empty());
}

#[test]
fn two_drags_of_a_point_leave_two_numbers() {
    let point = |x: u8, y: u8| Value::List(vec![x.into(), y.into()]);
    let json = concurrently::<WholeJson>(
        |json| json.set(NOW, "/at", point(10, 20)).unwrap(),
        |json| json.set(NOW, "/at", point(15, 25)).unwrap(),
        |json| json.set(NOW, "/at", point(11, 21)).unwrap(),
    );
    assert_eq!(json.get("/at"), Some(point(11, 21)));
}

#[test]
fn a_form_reports_its_change_of_a_removed_item() {
    let texts = |all: &[&str]| Value::List(all.iter().map(|text| (*text).into()).collect());
    let (mut here, shape) =
        (Replica::<WholeList<Text>>::new(1), <WholeList<Text> as crdt_core::dot_store::DotStore>::plain_shape());
    let _ = here.edit(|list| plain::assign(list, NOW, texts(&["tea", "milk", "rice"])).unwrap());
    let base = plain::read(&*here.state);
    let _ = here.edit(|list| {
        list.remove(..2);
        let dropped = shape
            .assign_reporting(list, NOW, Some(&mut base.clone().into()), texts(&["green tea", "milk", "rice"]))
            .unwrap();
        assert_eq!((dropped.len(), list.len()), (1, 1));
        dropped[0].write_again(list, NOW).unwrap();
    });
    assert_eq!(plain::read(&*here.state).to_value(), texts(&["rice", "green tea"]));
}

#[test]
fn blocks_with_a_base_keep_what_others_wrote_since() {
    let mut here = Replica::<crdt_core::RichText>::new(1);
    let _ = here.edit(|body| plain::assign(body, NOW, Value::from("Teh plan\nBuy milk")).unwrap());
    let base = plain::read(&*here.state);
    let _ = here.edit(|body| {
        body.main().insert(18, " today\nSleep");
        body.main().mark(1..9, "comment:1", true, crdt_core::types::rich_text::Expand::None);
        plain::assign_from(body, NOW, &mut base.into(), Value::from("The plan\nSell milk")).unwrap();
    });
    let all = here.state.main().passage(..);
    assert_eq!((&*all.text, all.marks[0].range.clone()), ("\nThe plan\nSell milk today\nSleep", 1..9));
}
