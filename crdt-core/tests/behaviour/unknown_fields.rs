//! A newer release has given each row an owner, and an older one assigns its serde types.

use std::collections::BTreeMap;

use crdt_core::clocks::Dot;
use crdt_core::dot_store::DotStore as _;
use crdt_core::plain::{ConvertError, Snapshot};
use crdt_core::{Delta, Document, List, OrMap, Text, Timestamp, Tree, WholeJson, WholeList, WholeMap, plain};
use crdt_test_cases::few_or_full;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::replica::Replica;

const NOW: Timestamp = Timestamp::new(9, 0);

macro_rules! release {
    ($name:ident { $($more:tt)* }) => {
        mod $name {
            use super::*;

            crdt_core::fields! { pub struct Step { label: Text, steps: WholeList<Text> $($more)* } }
            crdt_core::fields! { pub struct Card { label: Text, steps: WholeList<Step> $($more)* } }
            crdt_core::fields! {
                pub struct Board {
                    whole: WholeList<Card>,
                    loose: List<Card>,
                    keyed: WholeMap<u8, WholeList<Card>>,
                    named: OrMap<String, Card>,
                    json: WholeJson,
                    tree: Tree<Card>,
                }
            }
        }
    };
}
release!(older {});
release!(newer { , owner: Text });

/// Both releases, which sync after each edit.
struct Releases {
    older: Replica<older::Board>,
    newer: Replica<Document>,
}

impl Releases {
    fn with(data: &Json) -> Self {
        let mut both = Self { older: Replica::new(1), newer: Replica::new(2) };
        both.assign_newer(data);
        both
    }

    fn read(&self) -> Snapshot {
        newer::Board::plain_shape().read(&*self.newer.state)
    }

    fn assign_newer(&mut self, data: &Json) {
        let shape = newer::Board::plain_shape();
        let data = Snapshot::from_json(data, &shape).unwrap();
        let delta = self.newer.edit(|root| shape.assign(root, NOW, None, data).unwrap());
        self.older.merge(&Delta::decode(&delta.encode()).unwrap());
    }

    fn assign_older<T: Serialize + DeserializeOwned>(&mut self, data: &T) -> Result<(), ConvertError> {
        let (delta, outcome) =
            self.older.state.edit(&mut self.older.writer, |root| plain::assign_serde(root, NOW, data));
        self.newer.merge(&Delta::decode(&delta.encode()).unwrap());
        outcome
    }

    /// Each row of the list `whole` as "label/owner".
    fn owners(&self) -> Vec<String> {
        let rows = self.read().to_json()["whole"].as_array().unwrap().clone();
        rows.iter().map(|row| ["label", "owner"].map(|name| row[name].as_str().unwrap()).join("/")).collect()
    }
}

fn owned(rows: &[&str]) -> Releases {
    let row = |row: &&str| row.split_once('/').map(|(label, owner)| json!({ "label": label, "owner": owner }));
    Releases::with(&json!({ "whole": Vec::from_iter(rows.iter().map(row)) }))
}

struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn word(&mut self) -> String {
        (0..7).map(|_| char::from(b'a' + self.below(26) as u8)).collect()
    }

    fn cards(&mut self) -> Json {
        (0..self.below(5)).map(|_| self.card()).collect()
    }

    fn card(&mut self) -> Json {
        let steps = Vec::from_iter((0..self.below(3)).map(|_| json!({ "label": self.word(), "owner": self.word() })));
        json!({ "label": self.word(), "owner": self.word(), "steps": steps })
    }

    fn board(&mut self) -> Json {
        json!({
            "whole": self.cards(),
            "loose": self.cards(),
            "keyed": { "1": self.cards(), "2": self.cards() },
            "named": { "a": self.card(), "b": self.card() },
            "json": { "rows": self.cards() },
            "tree": { "root": [{ "data": self.card() }, { "data": self.card() }, { "data": self.card() }] },
        })
    }
}

/// The specification is a `Vec`: a row takes its owner wherever the edit puts it, and a new row has none.
macro_rules! generator {
    ($name:ident, $has_ids:expr, $id:meta) => {
        mod $name {
            use super::*;

            #[derive(Serialize, Deserialize, Default, Debug)]
            pub(super) struct Row {
                #[$id]
                #[allow(dead_code, reason = "serde skips it in one of the two modules")]
                pub(super) id: Option<Dot>,
                pub(super) label: String,
                #[serde(default)]
                pub(super) steps: Vec<Row>,
                /// Only what the newer release reads has it, and it is never written.
                #[serde(default, skip_serializing)]
                pub(super) owner: String,
            }

            impl PartialEq for Row {
                fn eq(&self, other: &Self) -> bool {
                    (&self.label, &self.steps, &self.owner) == (&other.label, &other.steps, &other.owner)
                }
            }

            #[derive(Serialize, Deserialize, Debug)]
            struct Node {
                id: Option<String>,
                data: Row,
            }

            impl PartialEq for Node {
                fn eq(&self, other: &Self) -> bool {
                    self.data == other.data
                }
            }

            #[derive(Serialize, Deserialize, PartialEq, Debug)]
            struct Form {
                whole: Vec<Row>,
                loose: Vec<Row>,
                keyed: BTreeMap<u8, Vec<Row>>,
                named: BTreeMap<String, Row>,
                json: BTreeMap<String, Vec<Row>>,
                tree: BTreeMap<String, Vec<Node>>,
            }

            #[derive(Serialize, Deserialize)]
            pub(super) struct Whole {
                pub(super) whole: Vec<Row>,
            }

            pub(super) fn row(label: &str) -> Row {
                Row { label: label.into(), ..Row::default() }
            }

            /// Returns whether the content leaves open which row is which.
            fn edit(rows: &mut Vec<Row>, dice: &mut Dice, are_cards: bool) -> bool {
                let (mut removes, mut adds, mut is_unclear) = (false, false, false);
                for _ in 0..dice.below(4) {
                    let at = dice.below(rows.len().max(1));
                    match (dice.below(8), rows.get_mut(at)) {
                        (0, _) => {
                            rows.insert(dice.below(rows.len() + 1), row(&dice.word()));
                            adds = true;
                        }
                        (1, Some(_)) => {
                            rows.remove(at);
                            removes = true;
                        }
                        (2, Some(row)) => {
                            row.label = dice.word();
                            is_unclear = true;
                        }
                        (3 | 4, Some(row)) => row.label = format!("{} {}", dice.word(), row.label),
                        (5, Some(row)) if are_cards => is_unclear |= edit(&mut row.steps, dice, false),
                        (6, _) => rows.sort_by(|one, other| one.label.cmp(&other.label)),
                        _ => rows.reverse(),
                    }
                    is_unclear |= !are_cards && removes;
                }
                is_unclear || removes && adds
            }

            impl Form {
                fn lists(&mut self) -> Vec<&mut Vec<Row>> {
                    let inner = self.keyed.values_mut().chain(self.json.values_mut());
                    [&mut self.whole, &mut self.loose].into_iter().chain(inner).collect()
                }

                fn edit(&mut self, dice: &mut Dice) -> bool {
                    let nodes = self.tree.get_mut("root").unwrap();
                    match dice.below(4) {
                        0 => {
                            let at = dice.below(nodes.len());
                            nodes[at].data.label = dice.word();
                            let is_unclear = edit(&mut nodes[at].data.steps, dice, false);
                            nodes.rotate_left(at);
                            if dice.below(2) == 0 {
                                nodes[1] = Node { id: None, data: row(&dice.word()) };
                            }
                            is_unclear
                        }
                        1 => {
                            let key = ["a", "b"][dice.below(2)];
                            let Some(card) = self.named.get_mut(key) else {
                                return self.named.insert(key.into(), row(&dice.word())).is_some();
                            };
                            card.label = dice.word();
                            let is_unclear = edit(&mut card.steps, dice, false);
                            if dice.below(3) == 0 {
                                self.named.remove(key);
                            }
                            is_unclear
                        }
                        _ => edit(self.lists().swap_remove(dice.below(5)), dice, true),
                    }
                }

                /// Returns whether a row with an owner has moved.
                fn move_away(&mut self, dice: &mut Dice) -> bool {
                    let (from, by) = (dice.below(5), 1 + dice.below(5));
                    if by == 5 {
                        let Some((key, card)) = self.named.pop_first() else { return false };
                        self.named.insert(key + "x", card);
                        return self.named.iter().any(|(key, card)| key.len() > 1 && !card.owner.is_empty());
                    }
                    let Some(mut card) = self.lists()[from].pop() else { return false };
                    if $has_ids {
                        card.label = dice.word();
                    }
                    let is_owned = !card.owner.is_empty();
                    self.lists()[(from + by) % 5].push(card);
                    is_owned
                }
            }

            #[test]
            fn each_row_keeps_its_own_owner_or_nothing_is_written() {
                let (mut taken, mut refused) = (0, 0);
                for seed in 0..few_or_full(10, 40) {
                    let dice = &mut Dice(seed);
                    let mut both = Releases::with(&dice.board());
                    for step in 0..8 {
                        let before = both.read();
                        let mut form: Form = before.deserialize().unwrap();
                        let moves = step == 7;
                        let may_fail = if moves { form.move_away(dice) } else { form.edit(dice) && !$has_ids };
                        match both.assign_older(&form) {
                            Ok(()) => {
                                assert_eq!(
                                    both.read().deserialize::<Form>().unwrap(),
                                    form,
                                    "seed {seed}, step {step}"
                                );
                                taken += 1;
                            }
                            Err(error) => {
                                assert!(may_fail, "seed {seed}, step {step}: {error}");
                                assert_eq!(both.read(), before, "seed {seed}, step {step}");
                                refused += 1;
                            }
                        }
                    }
                }
                assert!(taken > few_or_full(0, 240), "{taken} taken");
                assert!(refused > 15 || !crdt_test_cases::is_full(), "{refused} refused");
            }
        }
    };
}
generator!(with_ids, true, serde(rename = "$itemId"));
generator!(without_ids, false, serde(skip));

fn after_labels(before: &[&str], labels: &[&str]) -> Result<Vec<String>, ConvertError> {
    let mut both = owned(before);
    let whole = labels.iter().copied().map(without_ids::row).collect();
    both.assign_older(&without_ids::Whole { whole }).map(|()| both.owners())
}

#[test]
fn a_row_that_is_renamed_and_sorted_keeps_its_owner_also_as_json() {
    let (before, labels) = (["book a room/Ada", "buy the cake/Ben"], ["buy the cake", "rent or book a room"]);
    let expected = ["buy the cake/Ben", "rent or book a room/Ada"];
    assert_eq!(after_labels(&before, &labels).unwrap(), expected);

    let mut both = owned(&before);
    let json = json!({ "whole": labels.map(|label| json!({ "label": label })) });
    let delta = both.older.edit(|root| plain::assign_json(root, NOW, &json).unwrap());
    both.newer.merge(&Delta::decode(&delta.encode()).unwrap());
    assert_eq!(both.owners(), expected);
}

#[test]
fn a_new_row_that_resembles_a_removed_one_survives_a_concurrent_removal_of_that() {
    let mut both = owned(&["call Bob/", "cake/"]);
    let removal =
        both.older.edit(|root| plain::assign_json(root, NOW, &json!({ "whole": [{ "label": "cake" }] })).unwrap());
    let shape = newer::Board::plain_shape();
    let data =
        Snapshot::from_json(&json!({ "whole": [{ "label": "cake" }, { "label": "call Ann" }] }), &shape).unwrap();
    let _ = both.newer.edit(|root| shape.assign(root, NOW, None, data).unwrap());
    both.newer.merge(&Delta::decode(&removal.encode()).unwrap());
    assert_eq!(both.owners(), ["cake/", "call Ann/"]);
}

#[test]
fn hundreds_of_similar_rows_are_renamed_and_sorted_at_once() {
    let before = Vec::from_iter((0..400).map(|nth| format!("task {nth}/{nth}")));
    let labels = Vec::from_iter((0..400).rev().map(|nth| format!("old task {nth}")));
    let [before, labels] = [&before, &labels].map(|all| Vec::from_iter(all.iter().map(String::as_str)));
    let expected = Vec::from_iter((0..400).rev().map(|nth| format!("old task {nth}/{nth}")));
    assert_eq!(after_labels(&before, &labels).unwrap(), expected);
}

#[test]
fn unclear_rows_are_refused_only_if_an_owner_is_at_stake() {
    let error = after_labels(&["room/Ada", "cake/Ben"], &["room", "music"]).unwrap_err();
    assert!(error.path == ["whole".into(), 1.into()] && error.to_string().contains("$itemId"), "{error}");
    assert_eq!(after_labels(&["room/Ada", "cake/"], &["room", "music"]).unwrap(), ["room/Ada", "music/"]);
    assert!(after_labels(&["cake/Ada", "cake/Ben"], &["cake"]).is_err());
    assert_eq!(after_labels(&["cake/", "cake/"], &["cake"]).unwrap(), ["cake/"]);
}

#[test]
fn ids_tell_equal_rows_and_copies_apart() {
    use with_ids::{Row, Whole, row};
    let edited = |edit: fn(&mut Vec<Row>)| {
        let mut both = owned(&["cake/Ada", "cake/Ben"]);
        let mut form: Whole = plain::read_as(&*both.older.state).unwrap();
        assert_eq!(form.whole[1].id, both.older.state.whole().id(1));
        edit(&mut form.whole);
        both.assign_older(&form).unwrap();
        both.owners()
    };
    assert_eq!(edited(|rows| rows.swap(0, 1)), ["cake/Ben", "cake/Ada"]);
    assert_eq!(edited(|rows| _ = rows.remove(0)), ["cake/Ben"]);
    assert_eq!(edited(|rows| rows[1] = row("cake")), ["cake/Ada", "cake/"]);
    assert_eq!(edited(|rows| rows.insert(0, Row { id: rows[1].id, ..row("copy") })), ["copy/", "cake/Ada", "cake/Ben"]);
}

#[test]
fn a_form_with_ids_edits_its_items_wherever_others_have_put_them() {
    let mut both = owned(&["room/Ada", "cake/Ben"]);
    let snapshot = plain::read(&*both.older.state);
    let mut form: with_ids::Whole = snapshot.deserialize().unwrap();
    form.whole.iter_mut().zip(["venue", "pie"]).for_each(|(row, label)| row.label = label.into());
    both.assign_newer(&json!({ "whole": [{ "label": "music", "owner": "Cy" }, { "label": "room", "owner": "Ada" }] }));
    let delta = both
        .older
        .edit(|root| assert_eq!(plain::assign_serde_from(root, NOW, &mut snapshot.into(), &form).unwrap().len(), 1));
    both.newer.merge(&Delta::decode(&delta.encode()).unwrap());
    assert_eq!(both.owners(), ["music/Cy", "venue/Ada"]);
}

#[test]
fn a_row_that_an_autosave_has_added_keeps_its_item_although_the_form_lacks_the_id() {
    let mut both = owned(&["room/Ada"]);
    let snapshot = plain::read(&*both.older.state);
    let mut form: with_ids::Whole = snapshot.deserialize().unwrap();
    let mut base = snapshot.into();
    form.whole.push(with_ids::row(""));

    for (label, expected) in [("cake", "cake/"), ("cake", "cake/Ben"), ("cheese cake", "cheese cake/Ben")] {
        form.whole[1].label = label.into();
        let delta =
            both.older.edit(|root| assert_eq!(plain::assign_serde_from(root, NOW, &mut base, &form).unwrap(), []));
        both.newer.merge(&Delta::decode(&delta.encode()).unwrap());
        assert_eq!(both.owners(), ["room/Ada", expected]);
        both.assign_newer(
            &json!({ "whole": [{ "label": "room", "owner": "Ada" }, { "label": label, "owner": "Ben" }] }),
        );
    }
}

#[test]
fn only_a_struct_that_asks_for_the_id_sees_it() {
    #[derive(Serialize, Deserialize, Debug)]
    #[serde(deny_unknown_fields)]
    enum Shape {
        Circle { radius: u8 },
    }
    #[derive(Serialize, Deserialize)]
    struct Flat {
        #[serde(rename = "$itemId")]
        id: Option<String>,
        #[serde(flatten)]
        rest: BTreeMap<String, Json>,
    }
    let (mut file, data) = (Replica::<WholeJson>::new(1), json!({ "rows": [{ "Circle": { "radius": 2 } }] }));
    let _ = file.edit(|root| plain::assign_json(root, NOW, &data).unwrap());
    assert_eq!(plain::read_as::<Json>(&*file.state).unwrap(), data);
    plain::read_as::<BTreeMap<String, Vec<Shape>>>(&*file.state).unwrap();
    let flat: BTreeMap<String, Vec<Flat>> = plain::read_as(&*file.state).unwrap();
    let _ =
        file.edit(|root| assert!(plain::assign_serde(root, NOW, &flat).unwrap_err().to_string().contains("flatten")));
}
