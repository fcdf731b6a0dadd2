//! How to edit each type: a handful of edits per type, chosen by a byte. Keys and values are few, so that concurrent
//! edits meet.
#![allow(dead_code, unreachable_pub, reason = "every test that includes this uses a part of it")]

use crdt_core::dot_store::{DotStore, Removable};
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::flag::DwFlag;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::types::set::RwSet;
use crdt_core::types::tree::Parent;
use crdt_core::{
    Counter, Edit, EwFlag, GCounter, GSet, List, LwwRegister, MvRegister, OrMap, OrSet, PnCounter, ReplicaId, Text,
    Timestamp, Tree, Value, WholeMap,
};
use std::fmt::Debug;

/// A store that knows a few edits of itself.
pub trait Sample: DotStore + Debug + PartialEq + Eq {
    /// Does the edit with this number; every number is one.
    fn edit(at: &mut Self::Cursor<'_>, number: u8);
}

crdt_core::fields! {
    /// Every type that can be a field, and nesting two levels deep.
    pub struct Record {
        likes: GCounter,
        balance: PnCounter,
        seats: BoundedCounter,
        stock: OrMap<String, Counter>,
        title: LwwRegister<String>,
        notes: OrMap<u8, MvRegister<Value>>,
        open: EwFlag,
        closed: DwFlag,
        log: GSet<u8>,
        tags: OrMap<String, OrSet<u8>>,
        banned: RwSet<u8>,
        prices: LwwMap<String, i64>,
        deep: OrMap<u8, OrMap<String, OrSet<u8>>>,
    }
}

crdt_core::fields! {
    /// A small struct for any test that needs one. Each further struct compiles its own merge and codec.
    pub struct Cart { items: OrMap<String, Counter>, note: MvRegister<String>, paid: EwFlag }
}

/// An element or key: four of each type, with the lengths at which codecs go wrong.
pub trait Few {
    /// The value with this number, modulo four.
    fn few(number: u8) -> Self;
}

impl Few for u8 {
    fn few(number: u8) -> Self {
        [0, 1, 128, 255][usize::from(number % 4)]
    }
}

impl Few for u64 {
    fn few(number: u8) -> Self {
        [0, 127, 1 << 53, u64::MAX][usize::from(number % 4)]
    }
}

impl Few for i64 {
    fn few(number: u8) -> Self {
        [0, -1, 1 << 53, i64::MIN][usize::from(number % 4)]
    }
}

impl Few for String {
    fn few(number: u8) -> Self {
        ["", "a", "e\u{301}", "a longer one, past sixteen bytes"][usize::from(number % 4)].into()
    }
}

impl Few for Value {
    fn few(number: u8) -> Self {
        match number % 4 {
            0 => Value::Null,
            1 => Value::Int(-1),
            2 => Value::Text("é".into()),
            _ => Value::List(vec![Value::Bool(true), Value::Bytes(vec![0, 255])]),
        }
    }
}

fn stamp(number: u8) -> Timestamp {
    Timestamp::new(u64::from(number / 4 % 3), 0)
}

impl Sample for GCounter {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        // Refused above the range, which changes nothing.
        let _ = at.increment([0, 1, 200, u64::MAX][usize::from(number % 4)]);
    }
}

impl Sample for PnCounter {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let amount = [0, 1, 200, u64::MAX][usize::from(number / 2 % 4)];
        let _ = if number.is_multiple_of(2) { at.increment(amount) } else { at.decrement(amount) };
    }
}

impl Sample for BoundedCounter {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let amount = [0, 1, 200, u64::MAX][usize::from(number / 3 % 4)];
        let _ = match number % 3 {
            0 => at.mint(amount),
            1 => at.spend(amount),
            _ => at.grant(ReplicaId::from_u128(1), amount),
        };
    }
}

impl Sample for Counter {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 4 {
            0 => at.add(1),
            1 => at.add(300),
            2 => at.sub(1),
            _ => {
                let _ = at.checked_sub(2);
            }
        }
    }
}

impl<T: crdt_core::values::Element + Few> Sample for LwwRegister<T> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 5 {
            0 => {
                at.clear();
            }
            _ => at.write(stamp(number), T::few(number)),
        }
    }
}

impl<T: crdt_core::values::Element + Few> Sample for MvRegister<T> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 5 {
            0 => {
                at.clear();
            }
            _ => {
                at.write(T::few(number));
            }
        }
    }
}

impl Sample for EwFlag {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        if number.is_multiple_of(2) {
            at.enable()
        } else {
            at.disable()
        };
    }
}

impl Sample for DwFlag {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        if number.is_multiple_of(2) {
            at.enable()
        } else {
            at.disable()
        };
    }
}

impl<T: crdt_core::values::Element + Few> Sample for GSet<T> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        at.insert(T::few(number));
    }
}

impl<T: crdt_core::values::Element + Few> Sample for OrSet<T> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 8 {
            0..4 => {
                at.insert(T::few(number));
            }
            4..7 => {
                at.remove(&T::few(number));
            }
            _ => {
                at.clear();
            }
        }
    }
}

impl<T: crdt_core::values::Element + Few> Sample for RwSet<T> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 8 {
            0..4 => {
                at.insert(T::few(number));
            }
            _ => {
                at.remove(T::few(number));
            }
        }
    }
}

impl Sample for crdt_core::RichText {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        use crdt_core::types::rich_text::{Axis, Expand};
        let (len, inner) = (at.main().view().text().len(), number / 9);
        let start = usize::from(inner) % (len + 1);
        let range = start..len.min(start + 4);
        match number % 9 {
            0 => at.main().mark(range, "link", String::few(inner), Expand::None),
            1 => at.main().mark(start.., "bold", true, Expand::After),
            2 => at.main().unmark(range, "bold"),
            3 => at.main().set_block(start * usize::from(inner % 2), "level", inner),
            4 | 5 => at.main().insert(start, ["a longer one\n", "é😀", "\n", "b"][usize::from(inner % 4)]),
            6 => at.main().remove(range),
            7 => {
                let table = at.main().insert_table(start, 1, 1);
                table.cell(0, 0).into_iter().for_each(|cell| at.flow(cell).insert(0, "c"));
            }
            _ => {
                // Reads all of it, whatever bytes it came from.
                let text = at.view().filter(|text| text.to_value(1 << 16).is_some());
                if let Some(table) = text.and_then(|text| Some(text.table(text.filled_tables().first()?))) {
                    at.remove_tracks(table.id(), Axis::Rows, ..1);
                }
            }
        }
    }
}

impl Sample for crdt_core::Json {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let pointer = ["/a", "/a/0", "/a/0/0", "/b", "/b/0"][usize::from(number % 5)];
        let scalar = Value::from(String::few(number));
        let object = Value::Record(crdt_core::values::Fields::new([("0", scalar.clone())]).unwrap());
        // Refused if its object or array is not there, which changes nothing.
        match number / 5 % 7 {
            0 => _ = at.remove(pointer),
            1..4 => _ = at.set(stamp(number), pointer, Value::List(vec![object, Value::Null, scalar])),
            4 | 5 => _ = at.insert(stamp(number), pointer, object),
            _ => _ = at.set(stamp(number), pointer, number),
        }
    }
}

impl Sample for crdt_core::WholeJson {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let pointer = ["/a", "/a/0", "/a/0/0", "/b", "/b/1"][usize::from(number % 5)];
        let pair = Value::List(vec![number.into(), Value::Float(crdt_core::values::Float::new(0.25).unwrap())]);
        let object = Value::Record(crdt_core::values::Fields::new([("0", String::few(number).into())]).unwrap());
        // Refused if its object or array is not there, which changes nothing.
        match number / 5 % 8 {
            0 => _ = at.remove(pointer),
            1 | 2 => _ = at.set(stamp(number), pointer, Value::List(vec![pair.clone(), pair])),
            3 => _ = at.set(stamp(number), pointer, Value::List(vec![object, Value::Null, pair])),
            4 => _ = at.insert(stamp(number), pointer, object),
            5 => _ = at.insert(stamp(number), pointer, pair),
            _ => _ = at.set(stamp(number), pointer, number),
        }
    }
}

impl Sample for Text {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let (len, inner) = (at.len(), usize::from(number / 4));
        match number % 4 {
            0 => at.insert(inner % (len + 1), ["a", "é", "😀", "a longer one\n"][inner % 4]),
            1 => at.push("b"),
            2 => at.insert(len / 2, "c"),
            _ => at.remove(inner % (len + 1)..len.min(inner % (len + 1) + 3)),
        }
    }
}

impl<V: Sample + Removable> Sample for List<V> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let (len, inner) = (at.len(), number / 4);
        let index = usize::from(inner) % len.max(1);
        match if len == 0 { 0 } else { number % 7 } {
            0..3 => V::edit(&mut at.insert(usize::from(inner) % (len + 1)), inner),
            3 | 4 => V::edit(&mut at.at(index), inner),
            5 => at.move_to(index, len / 2),
            _ => at.remove(index..=index),
        }
    }
}

impl<V: Sample + Removable> Sample for WholeMap<bool, V> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let (key, inner) = (number % 2 == 1, number / 2);
        if number % 11 == 10 {
            at.remove(key);
        } else if number % 11 == 9 || at.at(key).map(|mut value| V::edit(&mut value, inner)).is_none() {
            V::edit(&mut at.insert(key), inner);
        }
    }
}

impl<V: Sample + Removable> Sample for Tree<V> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let (nodes, n): (Vec<_>, _) = (at.view().into_iter().flat_map(Self::ids).collect(), usize::from(number));
        let parent = nodes.get(n / 3 % (nodes.len() + 2)).copied().map_or(Parent::Root, Parent::Node);
        let index = n / 5 % (at.view().map_or(0, |tree| tree.child_count(parent)) + 1);
        match (number % 13, nodes.get(n / 13 % nodes.len().max(1)).copied()) {
            (0..5, Some(node)) => _ = at.move_to(node, parent, index),
            (5, Some(node)) => _ = at.remove(node),
            (6, Some(node)) => at.trash(node).unwrap(),
            (7, Some(node)) => at.restore(node).unwrap(),
            (8, Some(node)) => V::edit(&mut at.at(node).unwrap(), number / 2),
            _ => at.create(parent, index).map(|node| V::edit(&mut at.at(node).unwrap(), number / 2)).unwrap(),
        }
    }
}

impl<K, V> Sample for OrMap<K, V>
where
    K: crdt_core::values::Element + Few,
    V: Sample + Removable,
{
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        match number % 8 {
            0..6 => V::edit(&mut at.entry(K::few(number % 2 + 1)), number / 8),
            6 => {
                at.remove(&K::few(number / 8 % 2 + 1));
            }
            _ => {
                at.clear();
            }
        }
    }
}

impl<K: crdt_core::values::Element + Few, V: Sample> Sample for GMap<K, V> {
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        V::edit(&mut at.at(K::few(number % 3)), number / 3);
    }
}

impl<K, T> Sample for LwwMap<K, T>
where
    K: crdt_core::values::Element + Few,
    T: crdt_core::values::Element + Few,
{
    fn edit(at: &mut Edit<'_, Self>, number: u8) {
        let key = K::few(number / 2 % 2 + 1);
        match number % 2 {
            0 => {
                at.insert(stamp(number), key, T::few(number / 4));
            }
            _ => {
                at.remove(stamp(number), key);
            }
        }
    }
}

impl Sample for Record {
    fn edit(at: &mut Self::Cursor<'_>, number: u8) {
        let inner = number / 13;
        match number % 13 {
            0 => GCounter::edit(&mut at.likes(), inner),
            1 => PnCounter::edit(&mut at.balance(), inner),
            2 => BoundedCounter::edit(&mut at.seats(), inner),
            3 => OrMap::edit(&mut at.stock(), inner * 3),
            4 => LwwRegister::edit(&mut at.title(), inner),
            5 => OrMap::edit(&mut at.notes(), inner * 3),
            6 => EwFlag::edit(&mut at.open(), inner),
            7 => DwFlag::edit(&mut at.closed(), inner),
            8 => GSet::edit(&mut at.log(), inner),
            9 => OrMap::edit(&mut at.tags(), inner * 5),
            10 => RwSet::edit(&mut at.banned(), inner),
            11 => LwwMap::edit(&mut at.prices(), inner),
            _ => OrMap::edit(&mut at.deep(), inner * 13),
        }
    }
}
