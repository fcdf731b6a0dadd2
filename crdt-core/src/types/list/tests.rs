//! Lists under random edits, whatever arrives when.
#![allow(dead_code, unreachable_pub, reason = "a struct for one test does not use all that the macro makes")]

use alloc::collections::BTreeMap;
use std::assert_matches;
use std::prelude::rust_2024::*;
use std::string::ToString;
use std::vec;

use super::entry::What;
use super::*;
use crate::clock::dot::Dot;
use crate::codec::DecodeLimits;
use crate::data::change::Observed;
use crate::state::store::DotStore as _;
use crate::types::record::DocumentList;
use crate::types::sequence::tests::{Chance, Step, nested, seeds, whole, written_out};
use crate::types::sequence::{Branch, DEPTH_MAX};
use crate::{Causal, Counter, Delta, Document, EditError, Merge, MvRegister, OrMap, ReplicaId, Text, Writer};

type Counts = List<Counter>;

fn writers<const N: usize>() -> [Writer; N] {
    core::array::from_fn(|id| Writer::new(ReplicaId::from_u128(id as u128 + 1)))
}

/// The ids of the items, in the order that follows from the entries alone.
fn by_entries(state: &Causal<Counts>) -> Vec<Dot> {
    #[derive(Default)]
    struct Known {
        id: Option<Dot>,
        is_there: bool,
        last_move: Option<(Dot, Vec<Step>)>,
    }

    let mut items = BTreeMap::<Vec<Step>, Known>::new();
    for (dot, entry) in state.to_delta().entries() {
        let item = items.entry(written_out(&entry.item.branch, entry.item.index)).or_default();
        item.id = Some(entry.item.id());
        match entry.what {
            What::Inserted | What::Kept | What::Data(_) => item.is_there = true,
            What::Moved(branch) => {
                let place = (dot, written_out(&branch, branch.index_of(dot).unwrap()));
                item.last_move = item.last_move.take().max(Some(place));
            }
        }
    }

    let there = items.into_iter().filter(|(_, item)| item.is_there);
    let mut order: Vec<_> =
        there.map(|(name, item)| (item.last_move.map_or(name, |(_, place)| place), item.id)).collect();
    order.sort();
    order.into_iter().filter_map(|(_, id)| id).collect()
}

fn check(state: &Causal<Counts>) {
    state.validate().unwrap();
    assert_eq!(state.ids().collect::<Vec<_>>(), by_entries(state));
    assert!(state.ids().enumerate().all(|(index, id)| state.position(id) == Some(index)));
    assert_eq!(state.len() + state.lone.len(), state.items.len());
    assert!(state.slots_by_id.is_index_of(state.items.len()));
}

fn edit(state: &mut Causal<Counts>, writer: &mut Writer, chance: &mut Chance) -> Delta<Counts> {
    let len = state.len();
    let index = chance.below(len + 1);
    let to = chance.below(len.max(1));
    let mut expected: Vec<Dot> = state.ids().collect();
    let choice = chance.below(12);
    let (delta, ()) = state.edit(writer, |list| match choice {
        // The model of `by_entries` is that of stored items, which any data keeps there. The laws cover whole ones.
        0..4 => {
            list.insert_edit_wins(index);
            list.at(index).add(1 + chance.below(3) as i64);
        }
        4 => list.insert_edit_wins(len),
        5 | 6 if index < len => list.at(index).add(5),
        7 if index < len => {
            list.at(index).clear();
        }
        8..11 if index < len => {
            list.move_to(index, to);
            let item = expected.remove(index);
            expected.insert(to, item);
        }
        _ => {
            let end = len.min(index + 1 + chance.below(2));
            list.remove(index..end);
            expected.drain(index..end);
        }
    });

    let new = |id: &Dot| delta.own().contains(*id);
    assert_eq!(state.ids().filter(|id| !new(id)).collect::<Vec<_>>(), expected);
    delta
}

/// Applies what changes tell of the items of a list, as `Observed::Index` says.
fn follow(ids: &mut Vec<Dot>, changes: &[crate::data::change::Change]) {
    let mut moves = Vec::new();
    for change in changes {
        let [crate::data::change::Step::Item { id, index }] = change.path[..] else {
            unreachable!("the state is a list")
        };
        let at = |observed: &Observed| if let Observed::Index(index) = observed { Some(*index) } else { None };
        if at(&change.before).or(at(&change.after)).is_some() {
            assert_eq!(index, at(&change.after));
            moves.push((id, at(&change.before), index));
        }
    }

    moves.sort_by_key(|(_, before, _)| *before);
    moves.iter().rev().filter_map(|(_, before, _)| *before).for_each(|before| {
        ids.remove(before);
    });
    moves.sort_by_key(|(.., after)| *after);
    moves.iter().for_each(|(id, _, after)| after.iter().for_each(|after| ids.insert(*after, *id)));
}

fn hear(state: &mut Causal<Counts>, inbox: &mut Vec<Delta<Counts>>, chance: &mut Chance) {
    let mut delta = inbox.swap_remove(chance.below(inbox.len()));
    // Edits also travel together.
    while !inbox.is_empty() && chance.below(3) == 0 {
        delta.merge(inbox.swap_remove(chance.below(inbox.len())));
    }
    let mut ids: Vec<Dot> = state.ids().collect();
    follow(&mut ids, &state.merge_changes(&delta));
    assert!(ids.iter().copied().eq(state.ids()));
    assert!(!state.merge(&Delta::decode(&delta.encode()).unwrap()), "nothing of it is new");
    check(state);
}

fn history(seed: u64) {
    let mut chance = Chance::new(seed + 77);
    let mut writers = writers::<3>();
    let mut states = [(); 3].map(|()| Causal::<Counts>::with_seed(seed));
    let mut inboxes = [(); 3].map(|()| Vec::<Delta<Counts>>::new());

    // Sometimes all start with items that hang so deep that writers have to climb.
    if let Some(depth) = [31, 32, 64, 128].get(chance.below(64)) {
        let dot = |counter| Dot::known(ReplicaId::from_u128(9), counter);
        let branch = nested(*depth, 0, dot(1));
        for dot in (1..=3).map(dot) {
            let item = Delta::of_entry(dot, ItemEntry { item: Name::new(&branch, dot), what: What::Inserted });
            states.iter_mut().for_each(|state| _ = state.merge(&item));
        }
    }

    for _ in 0..10 + chance.below(40) {
        let at = chance.below(3);
        if chance.below(20) == 0 {
            // A restart forgets where removed items were.
            states[at] = Causal::decode(&states[at].encode()).unwrap();
        }
        if chance.below(3) < 2 {
            let before = states[at].encode();
            let failed = states[at].try_edit(&mut writers[at], |list| {
                let end = list.len();
                list.insert_edit_wins(end);
                list.at(end).add(7);
                list.move_to(0, list.len() - 1);
                list.remove(..list.len() / 2);
                list.at(usize::MAX).add(1);
                Ok::<_, EditError>(())
            });

            assert_matches!(failed, Err(EditError::OutOfBounds { at: usize::MAX, .. }));
            assert_eq!(states[at].encode(), before);
            check(&states[at]);
            let delta = edit(&mut states[at], &mut writers[at], &mut chance);
            check(&states[at]);
            if !delta.is_empty() {
                (0..3).filter(|other| *other != at).for_each(|other| inboxes[other].push(delta.clone()));
            }
        } else if !inboxes[at].is_empty() {
            hear(&mut states[at], &mut inboxes[at], &mut chance);
        }
    }

    for at in 0..3 {
        while !inboxes[at].is_empty() {
            hear(&mut states[at], &mut inboxes[at], &mut chance);
        }
    }

    let bytes = states[0].encode();
    for state in &states {
        assert_eq!((state, state.encode()), (&states[0], bytes.clone()), "seed {seed}");
        assert!(state.ids().eq(states[0].ids()));
    }

    let read = Causal::<Counts>::decode(&bytes).unwrap();
    check(&read);
    assert_eq!(read, states[0]);

    // Whoever does not know the type of the items reads and writes the same.
    assert_eq!(Causal::<DocumentList>::decode(&bytes).unwrap().encode(), bytes);
    // Nothing of what is removed stays, moves included.
    let _ = states[0].edit(&mut writers[0], |list| {
        list.push();
        list.remove(..);
    });
    assert_eq!((states[0].live_len(), states[0].is_bottom()), (0, true), "seed {seed}");
}

#[test]
fn replicas_agree_whatever_arrives_when() {
    seeds(100).for_each(history);
}

/// A peer can hang branches on each other as deep as is allowed, and leave no room beside them. Then the items around
/// move along, and keep what others write in them at the same time.
#[test]
fn there_is_room_at_the_deepest_place() {
    for rank in [0, i64::MAX, i64::MIN] {
        let [mut me, mut peer, mut other] = writers();
        let mut state = Causal::<Counts>::new();
        let branch = nested(DEPTH_MAX - 1, rank, Dot::known(peer.id(), 3));
        let _ = state.edit(&mut peer, |list| {
            (0..2).for_each(|_| drop(list.push()));
            (3..9).for_each(|counter| {
                let item = Name::new(&branch, Dot::known(ReplicaId::from_u128(2), counter));
                list.put(ItemEntry { item, what: What::Inserted });
            });
        });

        let mut expected: Vec<Dot> = state.ids().collect();
        let mut apart = state.clone();
        let (edits, ()) = apart.edit(&mut other, |list| (0..8).for_each(|index| list.at(index).add(1)));
        let mut chance = Chance::new(9);
        for turn in 0..100 {
            let (from, to) = (chance.below(expected.len()), chance.below(expected.len()));
            let index = if turn == 0 { 5 } else { to };
            let (delta, ()) = state.edit(&mut me, |list| {
                drop(list.insert(index));
                list.move_to(from, to);
            });
            expected.insert(index, state.ids().find(|id| !expected.contains(id)).unwrap());
            let item = expected.remove(from);
            expected.insert(to, item);
            apart.merge(delta);
            assert_eq!(state.ids().collect::<Vec<_>>(), expected);
        }

        state.merge(edits);
        assert_eq!((state.encode(), state.iter().flatten().count()), (apart.encode(), 8));
        assert_eq!(Causal::decode(&state.encode()).as_ref(), Ok(&apart));
    }
}

/// Two wrote under one id by mistake: what is the name of an item here is the new place of another one there.
#[test]
fn an_id_used_twice_does_not_tear_lists_apart() {
    for others in 0..60 {
        let mut chance = Chance::new(others + 5);
        let [mut writer, ..] = writers::<2>();
        let mut base = Causal::<Counts>::new();
        let (first, ()) = base.edit(&mut writer, |list| (0..3).for_each(|n| list.push().add(n)));
        let mut deltas = vec![first];
        for _ in 0..2 {
            let mut state = base.clone();
            let mut twin = Writer::resume(writer.id(), writer.last());
            (0..6).for_each(|_| deltas.push(edit(&mut state, &mut twin, &mut chance)));
        }

        let merged = |deltas: &mut dyn Iterator<Item = &Delta<Counts>>| {
            let mut state = Causal::<Counts>::new();
            for delta in deltas {
                state.merge(delta);
                state.validate().unwrap();
                assert_eq!(state.ids().count(), state.len());
            }
            let read = Causal::<Counts>::decode(&state.encode()).unwrap();
            assert!(read.ids().eq(state.ids()));
            state
        };

        let one = merged(&mut deltas.iter());
        let other = merged(&mut deltas.iter().rev());
        assert_eq!((one.encode(), one.ids().collect::<Vec<_>>()), (other.encode(), other.ids().collect()));
    }
}

#[test]
fn an_item_without_content_stays_until_it_is_removed() {
    let [mut alice] = writers();
    let mut a = Causal::<List<Text>>::new();
    let _ = a.edit(&mut alice, |list| {
        list.push().push("paragraph");
        list.insert(0);
        list.at(1).clear();
    });
    assert_eq!(a.iter().map(|item| item.map(Text::to_string)).collect::<Vec<_>>(), [None, None]);
    assert_eq!((a.get(0), a.get(2)), (Some(None), None));
    assert_eq!(Causal::decode(&a.encode()).as_ref(), Ok(&a));
    let _ = a.edit(&mut alice, |list| list.remove(..));
    assert!(a.is_empty() && a.live_len() == 0);
}

/// Items hold nothing beside what a typed list has in them.
#[test]
fn a_document_refuses_items_with_other_names() {
    let [mut alice] = writers();
    let mut list = Causal::<Items<OrMap<String, Counter>>>::new();
    let _ = list.edit(&mut alice, |list| {
        let item = list.insert_item(0);
        list.inside(item, |list, item| list.named(item), ItemEntry::inside).entry("title").add(1);
    });
    assert!(Causal::<DocumentList>::decode(&list.encode()).is_err());
}

/// Else whoever chooses the names in it could make them collide.
#[test]
fn what_comes_into_a_decoded_state_is_keyed_by_its_seed() {
    crate::fields! { struct Board { cards: List<Counts>, tags: Counts } }
    let [mut alice] = writers();
    let mut state = Causal::<Board>::new();
    let _ = state.edit(&mut alice, |board| drop(board.cards().push()));
    let bytes = state.encode();
    let limits = || DecodeLimits { seed: 7, ..DecodeLimits::default() };
    let mut typed = Causal::<Board>::decode_within(&bytes, limits()).unwrap();
    let _ = typed.edit(&mut alice, |board| {
        drop(board.cards().at(0).push());
        drop(board.tags().push());
    });
    assert_eq!((typed.cards().get(0).unwrap().unwrap().items.seed(), typed.tags().items.seed()), (7, 7));
    let mut any = Causal::<Document>::decode_within(&bytes, limits()).unwrap();
    let _ = any.edit(&mut alice, |board| drop(board.list("tags").push()));
    assert_eq!(any.list("tags").unwrap().items.seed(), 7);
}

#[test]
fn a_document_reads_and_writes_what_a_typed_list_does() {
    crate::fields! { struct Board { title: Text, cards: List<OrMap<String, Counter>>, tags: List<MvRegister<String>> } }
    let [mut alice, mut bob] = writers();
    let mut typed = Causal::<Board>::new();
    let _ = typed.edit(&mut alice, |board| {
        board.title().push("Garden");
        board.cards().push().entry("votes").add(2);
        board.tags().push().write("soon");
    });
    let mut any = Causal::<Document>::decode(&typed.encode()).unwrap();
    assert_eq!(any.encode(), typed.encode());

    let (delta, ()) = any.edit(&mut bob, |doc| {
        doc.list("cards").at(0).map(()).counter("votes").add(1);
        doc.list("cards").insert(0).map(()).counter("votes").add(7);
        doc.list("cards").move_to(0, 1);
        doc.list("tags").remove(0..1);
    });

    typed.merge(Delta::decode(&delta.encode()).unwrap());
    let votes: Vec<_> = typed.cards().iter().map(|card| card.unwrap().get("votes").unwrap().value()).collect();
    assert_eq!((votes, typed.tags().len()), (vec![3, 7], 0));
    assert_eq!(any.list("cards").unwrap().len(), 2);
    assert_eq!(any.encode(), typed.encode());
}

impl whole::Subject for Counts {
    fn plant(edit: &mut Edit<'_, Self>, branch: &Branch, dot: Dot) {
        edit.put(ItemEntry { item: Name::new(branch, dot), what: What::Inserted });
    }

    fn add(edit: &mut Edit<'_, Self>, index: usize, elements: usize) {
        // The planted branch has the rule of stored items. An item of the other rule would take a move.
        (index..index + elements).for_each(|index| edit.insert_edit_wins(index));
        // Data takes dots, too, and so leaves gaps in a branch.
        edit.at(index).add(1);
    }

    fn cut(edit: &mut Edit<'_, Self>, range: core::ops::Range<usize>) {
        edit.remove(range);
    }

    fn elements(&self) -> Vec<Dot> {
        self.ids().collect()
    }
}

#[test]
fn passages_stay_whole_at_every_depth() {
    whole::passages_stay_whole::<Counts>();
}

#[test]
fn a_retyped_word_keeps_its_place_at_every_depth() {
    whole::a_retyped_word_keeps_its_place::<Counts>();
}

/// The steps of each operation on a list that others have edited, too.
fn steps_at(len: usize) -> Vec<(&'static str, u64)> {
    let [mut me, mut peer, mut late] = writers();
    let mut state = Causal::<Counts>::new();
    let mut chance = Chance::new(1);
    let _ = state.edit(&mut peer, |list| (0..len).for_each(|len| drop(list.insert(chance.below(len + 1)))));
    let mut other = Causal::<Counts>::decode(&state.encode()).unwrap();

    // Removed items stand before the first one, and a move has arrived before its item.
    other.merge(state.edit(&mut peer, |list| list.remove(..len / 4)).0);
    let mut apart = state.clone();
    let _ = apart.edit(&mut late, |list| drop(list.push()));
    state.merge(apart.edit(&mut late, |list| list.move_to(list.len() - 1, 9)).0);
    type Operation = fn(&mut Edit<'_, Counts>, usize);

    let operations: [(&str, Operation); 6] = [
        ("first", |list, _| assert!(list.view().unwrap().get(0).is_some())),
        ("position", |list, at| assert_eq!(list.view().and_then(|list| list.position(list.id(at)?)), Some(at))),
        ("insert", |list, at| drop(list.insert(at))),
        ("edit", |list, at| list.at(at).add(1)),
        ("move", |list, at| list.move_to(at, at / 2)),
        ("remove", |list, at| list.remove(at..=at)),
    ];

    let mut steps = Vec::new();
    for (name, operation) in operations {
        let mut deltas = Vec::new();
        let edit = |_| state.edit(&mut me, |list| operation(list, chance.below(list.len()))).0;
        steps.push((name, crate::collections::steps::of(|| deltas.extend((0..30).map(edit)))));
        steps.push((
            name,
            crate::collections::steps::of(|| deltas.iter().for_each(|delta| drop(other.merge_changes(delta)))),
        ));
    }
    steps
}

#[test]
fn an_operation_takes_few_more_steps_in_a_list_that_is_thirty_times_as_long() {
    let pairs = steps_at(200).into_iter().zip(steps_at(6_000));
    let grown: Vec<_> = pairs.filter(|((_, short), (_, long))| *long > 3 * short).collect();
    assert_eq!(grown, []);
}

/// The steps of edits that meet a concurrent removal, and of sweeping them, among so many whole items and keys.
fn whole_steps_at(len: u32) -> u64 {
    let [mut me, mut peer, _] = writers();
    let mut state = Causal::<Document>::new();
    let _ = state.edit(&mut me, |doc| {
        for key in 0..len {
            doc.list("list").insert(key as usize).counter(()).add(1);
            doc.map("map").insert_whole(key).counter(()).add(1);
        }
    });

    let mut other = state.clone();
    let steps = crate::collections::steps::of(|| {
        for key in 0..30u32 {
            let (edit, ()) = other.edit(&mut peer, |doc| {
                doc.list("list").at(50).counter(()).add(1);
                doc.map("map").whole(key).unwrap().counter(()).add(1);
            });
            let (removal, _) = state.edit(&mut me, |doc| {
                doc.list("list").remove(50..51);
                doc.map("map").remove_whole(key)
            });
            assert_eq!((state.merge_changes(&edit).len(), other.merge_changes(&removal).len()), (0, 4));
        }
    });

    assert_eq!(state.live_len(), 4 * (len as usize - 30) + 2, "only the last edit is not swept");
    steps
}

#[test]
fn whole_items_take_few_more_steps_among_thirty_times_as_many() {
    let few = whole_steps_at(100);
    let many = whole_steps_at(3_000);
    assert!(many <= 2 * few, "{few} and {many}");
}
