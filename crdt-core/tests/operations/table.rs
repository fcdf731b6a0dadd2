//! Every type of field, with every operation on it.

use std::hint::black_box;
use std::ops::Range;
use std::path::Path;

use crdt_core::clocks::Dot;
use crdt_core::codec::Kind;
use crdt_core::internal::StyleRewrite as Rewrite;
use crdt_core::types::Side;
use crdt_core::types::register::Siblings;
use crdt_core::types::rich_text::{Axis, Expand, FlowId};
use crdt_core::types::tree::{DocumentTree, Parent};
use crdt_core::{Causal, Document, Edit, Merge, ReplicaId, Timestamp, Value};

use super::field::id;
use super::{expiring, pasts, rich, typed};

pub(super) type Change = fn(&mut Edit<'_, Document>, u64);
pub(super) type Call = Box<dyn FnMut(u64)>;

pub(super) struct Type {
    pub(super) kind: Kind,
    /// Where its methods are, under `src/types`.
    pub(super) modules: &'static [&'static str],
    /// Makes it larger, if it can grow.
    pub(super) fill: Change,
    /// Makes its history longer.
    pub(super) churn: Change,
    pub(super) operations: Vec<Operation>,
}

pub(super) struct Operation {
    /// The first word is the name of the method, or of several with `/` between them. The row has to call each of them.
    pub(super) name: &'static str,
    /// The code of the row, or the path of a function that has it.
    pub(super) source: &'static str,
    pub(super) work: Work,
}

pub(super) enum Work {
    Read(fn(&Causal<Document>, u64)),
    /// It is also undone, redone, and merged elsewhere.
    Edit(Change),
    /// An edit that is rolled back.
    Refused(Change),
    /// A new writer makes this edit, and its whole state is merged.
    Visit(Change),
    /// A call on a copy of the field, outside of its document.
    Alone(fn(&Document) -> Call),
    /// Calls on a typed container of this size.
    Typed(fn(u64) -> Call),
    /// Such calls that mostly resolve anchors in a long chain of branches. That is a binary search, each of whose comparisons
    /// takes a logarithm.
    Resolving(fn(u64) -> Call),
    /// These concern the whole field, and may cost in proportion to it. Such an edit is the last operation of its type.
    ReadAll(fn(&Causal<Document>, u64)),
    EditAll(Change),
    TypedAll(fn(u64) -> Call),
}

/// Constructors, what the macros for structs use, short forms of edits, and the methods of a view or a whole state, which belong to no one data type.
pub(super) fn is_no_operation(module: &Path, name: &str) -> bool {
    ["new", "from_totals", "kind", "add_columns", "add_field", "read_field", "packed_id", "place_of"].contains(&name)
        || [
            "record/access",
            "record/columns",
            "record/fields",
            "record/originals",
            "view",
            "convert",
            "counter/rights",
            "map/marked",
            "one_call",
        ]
        .iter()
        .any(|other| module == Path::new(other))
}

/// What can be done with every type.
pub(super) fn common(of: &Type) -> [Operation; 2] {
    [
        Operation { name: "try_edit", source: "", work: Work::Refused(of.churn) },
        Operation { name: "merge", source: "", work: Work::Visit(of.fill) },
    ]
}

/// A closure in which `$f` is the field, or its cursor, and `$n` the number of the call.
macro_rules! call {
    (ReadAll $($rest:tt)*) => { call!(Read $($rest)*) };
    (EditAll $($rest:tt)*) => { call!(Edit $($rest)*) };
    (Resolving $($rest:tt)*) => { call!(Typed $($rest)*) };
    (TypedAll $($rest:tt)*) => { call!(Typed $($rest)*) };
    (Typed $get:ident $f:ident $n:ident $body:expr) => { $body };
    (Read $get:ident $f:ident $n:ident $body:expr) => {
        |root, $n| {
            let ($f, _) = (root.$get("field").unwrap(), $n);
            let _ = black_box($body);
        }
    };
    (Edit $get:ident $f:ident $n:ident $body:expr) => {
        |root, $n| {
            let (mut $f, _) = (root.$get("field"), $n);
            let _ = $body;
        }
    };
    (Alone $get:ident $f:ident $n:ident $body:expr) => {
        |root| {
            let mut $f = root.$get("field").unwrap().clone();
            let mut other = $f.clone();
            Box::new(move |$n| _ = other.merge($body))
        }
    };
}

macro_rules! table {
    (|$f:ident, $n:ident| $($kind:ident, $get:ident, $modules:tt {
        fill: $fill:expr, churn: $churn:expr, $($work:ident $name:literal: $body:expr,)+
    })+) => {
        vec![$(Type {
            kind: Kind::$kind,
            modules: &$modules,
            fill: call!(Edit $get $f $n $fill),
            churn: call!(Edit $get $f $n $churn),
            operations: vec![$(Operation {
                name: $name,
                source: stringify!($body),
                work: Work::$work(call!($work $get $f $n $body)),
            }),+],
        }),+]
    };
}

/// Added to a number, it makes an element or key that is not there.
const NEW: u64 = 1 << 32;

/// Another id of the lineage that makes the edits.
fn former() -> ReplicaId {
    ReplicaId::from_u128(u128::from_be_bytes(id(0).to_bytes()) ^ (1 << 64))
}

fn time(n: u64) -> Timestamp {
    Timestamp::new(n, 0)
}

/// Some index below a length.
pub(super) fn any(n: u64, len: usize) -> usize {
    (n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33) as usize % len.max(1)
}

/// How many inserts into the middle a step of the history has. Names grow during the first 300, and must not after that.
fn inserts(step: u64) -> Range<u32> {
    0..if step == 10 { 300 } else { 2 }
}

/// Some child of the root.
fn node(tree: &DocumentTree, n: u64) -> Dot {
    tree.child(Parent::Root, any(n, tree.child_count(Parent::Root))).unwrap()
}

/// Creates the last child of the root.
fn append(tree: &mut Edit<'_, DocumentTree>) -> Dot {
    tree.create(Parent::Root, tree.view().map_or(0, |tree| tree.child_count(Parent::Root))).unwrap()
}

fn first(siblings: &Siblings<Value>) -> Value {
    siblings.values[0].clone()
}

pub(super) fn types() -> Vec<Type> {
    table! { |f, n|
        GCounter, g_counter, ["counter/g_counter"] {
            fill: f.increment(1).unwrap(),
            churn: f.increment(1).unwrap(),
            Read "value": f.value(),
            Typed "value while a delta is overtaken": pasts::overtaken_delta,
            Read "of": f.of(id(n)),
            Edit "increment": f.increment(1).unwrap(),
            Alone "increment alone": f.increment(id(0), n + 1).unwrap(),
        }
        PnCounter, pn_counter, ["counter/pn_counter"] {
            fill: f.increment(1).unwrap(),
            churn: f.decrement(1).unwrap(),
            Read "value": f.value(),
            Read "totals_of": f.totals_of(id(n)),
            Edit "increment": f.increment(1).unwrap(),
            Edit "decrement": f.decrement(1).unwrap(),
            Alone "increment alone": f.increment(id(0), n + 1).unwrap(),
            Alone "decrement alone": f.decrement(id(0), n + 1).unwrap(),
        }
        BoundedCounter, bounded_counter, ["counter/bounded_counter"] {
            fill: f.mint(20).and(f.grant(id(0), 1)).unwrap(),
            churn: f.spend(1).unwrap(),
            Read "value": f.value(),
            Read "available": f.available(id(n)),
            Read "available_to_lineage": f.available_to_lineage(id(n)),
            Read "granted_by": f.granted_by(id(n), id(0)),
            Read "is_overdrawn": f.is_overdrawn(),
            Read "owed_by": f.owed_by(id(n)),
            Edit "mint": f.mint(1).unwrap(),
            Edit "grant": f.grant(id(1), 1).unwrap(),
            Edit "spend": f.spend(1).unwrap(),
            Edit "reclaim": f.reclaim(id(n), id(1)).unwrap(),
            Alone "mint alone": f.mint(id(0), n + 1).unwrap(),
            Alone "grant alone": f.grant(id(0), id(1), n + 1).unwrap(),
            Alone "spend alone": f.spend(id(0), n + 1).unwrap(),
            Edit "inherit_from_lineage": f.grant(former(), 1).and(f.inherit_from_lineage()).unwrap(),
            ReadAll "holders": f.holders().count(),
            // These have to ask their closure about each id.
            ReadAll "available_to_all": f.available_to_all(&|other| other == id(2)),
            EditAll "inherit": f.inherit(&|other| other == id(2)).unwrap(),
        }
        // A bank that grants to each visitor.
        BoundedCounter, bounded_counter, [] {
            fill: f.mint(20).and(f.grant(id(NEW + n), 1)).unwrap(),
            churn: f.spend(1).unwrap(),
            Read "available to a bank": f.available(id(0)),
            Read "granted_by a bank": f.granted_by(id(0), id(NEW + n)),
            Edit "grant to a new visitor": f.grant(id(2 * NEW + n), 1).unwrap(),
            Edit "grant again": f.grant(id(NEW + 50 + n % 2), 1).unwrap(),
            Edit "spend at a bank": f.spend(1).unwrap(),
            Alone "grant alone at a bank": f.grant(id(0), id(1), n + 1).unwrap(),
        }
        Counter, counter, ["counter/exact"] {
            fill: f.add(20 + n as i64 % 2),
            churn: f.sub(1),
            Read "value": f.value(),
            Edit "add": f.add(1),
            Edit "sub": f.sub(1),
            Edit "checked_sub": f.checked_sub(1).unwrap(),
            EditAll "clear": f.clear(),
        }
        LwwRegister, lww, ["register/lww_register"] {
            fill: f.write(time(n), n),
            churn: f.write(time(n), n),
            Read "get": f.get(),
            Read "stamp": f.stamp(),
            Read "siblings": f.siblings(),
            Alone "write_alone": f.write_alone(time(NEW + n), id(0), n),
            Edit "write": f.write(time(n), n),
            Edit "clear": f.clear(),
        }
        MvRegister, register, ["register/mv_register", "register/resolver", "register/merged"] {
            fill: f.write(n),
            churn: f.write(n),
            Read "values": f.values(),
            Read "is_empty": f.is_empty(),
            Read "is_conflict": f.is_conflict(),
            Read "siblings": f.siblings(),
            Read "resolved": f.resolved(&first),
            Edit "write": f.write(n),
            Typed "get/merge/update": typed::merged,
            Edit "settle": f.settle(&first),
            Edit "write_over": f.write_over(&f.view().unwrap().siblings().dots, n),
            Edit "clear": f.clear(),
        }
        EwFlag, flag, ["flag/ew_flag"] {
            fill: f.enable(),
            churn: f.enable(),
            Read "is_set": f.is_set(),
            Edit "enable": f.enable(),
            Edit "disable": f.disable(),
        }
        DwFlag, dw_flag, ["flag/dw_flag"] {
            fill: f.enable(),
            churn: f.disable(),
            Read "is_set": f.is_set(),
            Edit "enable": f.enable(),
            Edit "disable": f.disable(),
        }
        GSet, g_set, ["set/g_set"] {
            fill: f.insert(n),
            churn: f.insert(n),
            Read "contains": f.contains(&Value::from(n)),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Edit "insert": f.insert(NEW + n),
            Alone "insert alone": f.insert(2 * NEW + n),
            ReadAll "iter": f.iter().count(),
        }
        OrSet, set, ["set/or_set"] {
            fill: f.insert(n),
            churn: f.insert(n % 100),
            Read "contains": f.contains(&Value::from(n)),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Edit "insert": f.insert(NEW + n),
            Edit "remove": assert_eq!(f.remove(&Value::from(n)), 1),
            ReadAll "iter": f.iter().count(),
            ReadAll "iter_unordered": f.iter_unordered().count(),
            TypedAll "retain": typed::thinned_set,
            EditAll "clear": f.clear(),
        }
        RwSet, rw_set, ["set/rw_set"] {
            fill: f.insert(n),
            churn: f.remove(2 * NEW + n),
            Read "contains": f.contains(&Value::from(n)),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Edit "insert": f.insert(NEW + n),
            Edit "remove": f.remove(n),
            ReadAll "iter": f.iter().count(),
            EditAll "retain": f.retain(|_| false),
        }
        OrMap, map, ["iter", "map/or_map", "map/expiring_map", "record/keys", "json"] {
            fill: f.register(n).write(n),
            churn: f.register(n % 100).write(n),
            Read "a register": f.register(n),
            Read "a missing register": f.register(NEW).is_some(),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Typed "get/contains_key/len/is_empty/entry/remove typed": typed::or_map,
            Typed "at/insert of texts": typed::map_of_texts,
            Read "has": f.has(&Value::from(n), Kind::MvRegister),
            Edit "create": f.create(NEW + n, Kind::Text),
            Read "shown": f.shown(&Value::from(n), Kind::MvRegister).is_some(),
            Read "is_created": f.is_created(&Value::from(n), Kind::Text),
            Edit "at_key": f.at_key(Value::from(2 * NEW + n), Kind::Text),
            ReadAll "keys": f.keys().count(),
            Typed "get/set/insert/remove of JSON": typed::json,
            Typed "get/set/insert/remove of whole JSON": typed::whole_json,
            Typed "get/contains_key/deadline/len/is_empty/stored_len/entry/insert/touch/remove of expiring keys": expiring::calls,
            Typed "remove_expired": expiring::removal,
            TypedAll "iter/iter_unordered/keys/values/retain/clear of expiring keys": expiring::all,
            Typed "write_json": typed::planned_json,
            Typed "json_scalar": typed::found_json,
            Edit "a new register": f.register(NEW + n).write(n),
            Edit "remove": assert_eq!(f.remove(n), 1),
            TypedAll "iter/iter_unordered/keys/values/retain/clear typed": typed::all_of_or_map,
            ReadAll "iter": f.iter().count(),
            EditAll "retire_all": f.retire_all(),
        }
        LwwMap, lww_map, ["map/lww_map"] {
            fill: f.insert(time(n), n, n),
            churn: f.remove(time(n), 2 * NEW + n),
            Read "get": f.get(&Value::from(n)),
            Read "contains_key": f.contains_key(&Value::from(n)),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Edit "insert": f.insert(time(n), NEW + n, n),
            Edit "remove": f.remove(time(n), n),
            Typed "len beside concurrent writes": pasts::crowded_key,
            Typed "a write and its undo above a long step": pasts::long_step,
            ReadAll "iter": f.iter().count(),
            EditAll "retain": f.retain(time(n), |_, _| false),
        }
        Record, record, ["record/document", "record/overwrite"] {
            fill: f.register(n.to_string()).write(n),
            churn: f.register("0").write(n),
            Read "get": f.get(n.to_string(), Kind::MvRegister),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Edit "register": f.register(n.to_string()).write(NEW + n),
            Edit "remove": assert_eq!(f.remove(n.to_string()), 1),
            Edit "remove_kind": assert_eq!(f.remove_kind(n.to_string(), Kind::MvRegister), 1),
            Typed "stored/overwritable/overwrite": typed::overwritten_field,
            ReadAll "iter": f.iter().count(),
        }
        GMap, grow_map, ["map/grow_map"] {
            fill: f.pn_counter(n).increment(1).unwrap(),
            churn: f.pn_counter(n % 100).decrement(1).unwrap(),
            Read "a counter": f.pn_counter(n),
            Read "a missing counter": f.pn_counter(NEW).is_some(),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Typed "get/contains_key/len/is_empty/at typed": typed::grow_map,
            Edit "a new counter": f.pn_counter(NEW + n).increment(1).unwrap(),
            TypedAll "iter/keys typed": typed::all_of_grow_map,
            ReadAll "iter": f.iter().count(),
        }
        RichText, rich_text, ["rich_text"] {
            fill: rich::add_block(&mut f, n),
            churn: rich::somewhere(&mut f, n, |flow, at| flow.insert(at, "x")),
            Read "main/text/attributes": (f.main().text().len(), f.main().attributes()),
            Read "flow/as_str": (f.flow(&FlowId::default()), FlowId::default().as_str().len()),
            Read "passage": f.main().passage(rich::some_letters(f.main(), n)),
            Read "excerpt": f.main().excerpt(rich::some_letters(f.main(), n)),
            Read "origins": f.main().origins(any(n, f.main().text().len())..).next(),
            Read "origin_runs": f.main().origin_runs(rich::some_letters(f.main(), n)),
            Read "revision": f.revision(),
            Resolving "changed_since": rich::changes_in_blocks,
            Resolving "changed_since an attribute of the first block": rich::changes_at_the_start,
            Edit "insert/view": rich::somewhere(&mut f, n, |flow, at| flow.insert(at.min(flow.view().text().len()), "y")),
            Edit "insert a block": rich::somewhere(&mut f, n, |flow, at| flow.insert(at, "\n")),
            Edit "remove": rich::somewhere(&mut f, n, |flow, at| flow.remove(at..at + 2)),
            Edit "splice": rich::somewhere(&mut f, n, |flow, at| flow.splice(at..=at, "word")),
            Edit "mark": rich::somewhere(&mut f, n, |flow, at| flow.mark(at..at + 9, "link", n, Expand::None)),
            Edit "unmark": rich::somewhere(&mut f, n, |flow, at| flow.unmark(at..at + 9, "bold")),
            Edit "set_block": rich::somewhere(&mut f, n, |flow, at| flow.set_block(at, "level", n)),
            Edit "rewrite_block": rich::somewhere(&mut f, n, |flow, at| flow.rewrite_block(at, "level", n.into(), Rewrite::FromFirst)),
            Edit "insert_embed/set_embed": rich::somewhere(&mut f, n, |flow, at| {
                flow.insert_embed(at, "image");
                flow.set_embed(at, "width", n);
            }),
            Edit "set_attribute": f.main().set_attribute("language", n),
            Edit "insert_table/insert_tracks/remove_tracks/table/id/tracks/track/cell/span": {
                let table = f.main().insert_table(0, 2, 1);
                f.flow(table.cell(0, 0).unwrap()).insert(0, "cell");
                f.insert_tracks(table.id(), Axis::Columns, 1, 1);
                f.remove_tracks(table.id(), Axis::Rows, 1..);
                (table.span(0, 0), table.track(Axis::Rows, 0), f.table(table.id()).tracks(Axis::Rows).len())
            },
            ReadAll "to_value": f.to_value(usize::MAX),
            ReadAll "to_markdown/to_html/to_plain_text": (f.to_markdown(), f.to_html(), f.to_plain_text()),
            EditAll "assign_markdown": f.assign_markdown(Some(""), "One **word**"),
            EditAll "clear": f.clear(),
        }
        RichText, rich_text, ["rich_text/table"] {
            fill: rich::add_table(&mut f),
            churn: rich::in_some_table(&mut f, n, |f, table| f.flow(table.cell(0, 0).unwrap()).insert(0, "x")),
            Edit "insert in a cell": rich::in_some_table(&mut f, n, |f, it| f.flow(it.cell(0, 0).unwrap()).insert(0, "y")),
            Edit "insert_tracks": rich::in_some_table(&mut f, n, |f, it| f.insert_tracks(it.id(), Axis::Rows, 1, 1)),
            ReadAll "filled_tables": f.filled_tables(),
            ReadAll "flows_in_tables": f.flows_in_tables().count(),
        }
        Text, text, ["text"] {
            fill: f.insert(any(n, f.len()), "a🙂c"),
            churn: f.splice(any(n, f.len())..=any(n, f.len()), "x"),
            Read "len": f.len(),
            Read "len_utf16": f.len_utf16(),
            Read "is_empty": f.is_empty(),
            Read "slice": f.slice(any(n, f.len())..any(n, f.len()) + 5),
            Read "utf16_at": f.utf16_at(any(n, f.len())),
            Read "index_at_utf16": f.index_at_utf16(any(n, f.len())),
            Read "anchor": f.anchor(any(n, f.len()), Side::Before),
            Read "resolve": f.resolve(&f.anchor(any(n, f.len()), Side::After)),
            Edit "insert": f.insert(any(NEW + n, f.len()), "y"),
            Edit "push": f.push("word"),
            Edit "remove": f.remove(any(n, f.len())..=any(n, f.len())),
            Edit "splice": f.splice(any(n, f.len())..=any(n, f.len()), "word"),
            ReadAll "chunks": f.chunks().count(),
            ReadAll "origins": f.origins().count(),
            ReadAll "chars": f.chars().count(),
            EditAll "clear": f.clear(),
        }
        List, list, ["list", "record/list"] {
            fill: f.insert(any(n, f.len())).register(()).write(n),
            churn: f.move_to(any(n, f.len()), any(NEW + n, f.len())),
            Read "len": f.len(),
            Read "is_empty": f.is_empty(),
            Read "id": f.id(any(n, f.len())),
            Read "position": f.position(f.id(any(n, f.len())).unwrap()),
            Read "has_room_after": f.has_room_after(any(n, f.len()), f.id(0).unwrap()),
            Read "data_at": f.data_at(any(n, f.len())),
            Read "data_of": f.data_of(f.id(any(n, f.len())).unwrap()).unwrap(),
            Read "a register": f.data_at(any(n, f.len())).unwrap().register(()),
            Read "anchor": f.anchor(any(n, f.len()), Side::Before),
            Read "resolve": f.resolve(&f.anchor(any(n, f.len()), Side::After)),
            Edit "at_id": f.at_id(f.view().unwrap().id(any(n, f.len())).unwrap()).unwrap().register(()).write(n),
            Edit "insert": f.insert(any(n, f.len())).register(()).write(n),
            Edit "push": f.push().register(()).write(n),
            Edit "at": f.at(any(n, f.len())).register(()).write(n),
            Edit "move_to": f.move_to(any(n, f.len()), any(NEW + n, f.len())),
            Edit "remove": f.remove(any(n, f.len())..=any(n, f.len())),
            Typed "get/insert/at/push typed": typed::list,
            TypedAll "iter typed": typed::all_of_list,
            ReadAll "ids": f.ids().count(),
            ReadAll "data": f.data().count(),
            ReadAll "all registers": f.data().filter_map(|item| item.register(())).count(),
            EditAll "clear": f.clear(),
        }
        List, list, ["list"] {
            fill: f.insert_edit_wins(any(n, f.len())),
            churn: f.at(any(n, f.len())).register(()).write(n),
            Edit "insert_edit_wins": f.insert_edit_wins(any(n, f.len())),
            Edit "insert among stored items": f.insert(any(n, f.len())).register(()).write(n),
            Edit "remove a stored item": f.remove(any(n, f.len())..=any(n, f.len())),
        }
        OrMap, map, ["map/whole_map", "record/whole"] {
            fill: f.insert_whole(n).register(()).write(n),
            churn: f.insert_whole(n % 100).register(()).write(n),
            Read "as_whole": f.get(n, Kind::List).unwrap().as_whole(),
            Edit "insert_whole": f.insert_whole(NEW + n).register(()).write(n),
            Edit "whole": f.whole(n).unwrap().register(()).write(n),
            Edit "remove_whole": assert!(f.remove_whole(n)),
            Typed "get/contains_key/len/is_empty/insert/at/remove": typed::whole_map,
            TypedAll "iter/keys/retain/clear typed": typed::all_of_whole_map,
            ReadAll "as_whole of all": f.iter().filter_map(|(_, node)| node.as_whole()).count(),
            EditAll "remove_whole of all": (0..f.view().unwrap().len()).filter(|key| f.remove_whole(*key as u64)).count(),
        }
        Tree, tree, ["tree"] {
            fill: append(&mut f),
            churn: f.move_to(node(f.view().unwrap(), n), Parent::Root, any(NEW + n, f.view().unwrap().len())).unwrap(),
            Read "len/is_empty/child_count": (f.len(), f.is_empty(), f.child_count(Parent::Root)),
            Read "child/contains/data": (f.child(Parent::Root, 0), f.contains(node(f, n)), f.data(node(f, n))),
            Typed "get/at typed": typed::tree,
            Read "parent/top/observed": (f.parent(node(f, n)), f.top(node(f, n)), f.observed(node(f, n))),
            Read "position": f.position(node(f, n)),
            Edit "create": f.create(Parent::Root, f.view().unwrap().child_count(Parent::Root)).unwrap(),
            Edit "create_stray": f.create_stray().unwrap(),
            Edit "at": f.at(node(f.view().unwrap(), n)).unwrap().register(()).write(n),
            Edit "move_to": f.move_to(node(f.view().unwrap(), n), Parent::Node(node(f.view().unwrap(), n + 1)), 0).unwrap(),
            Edit "trash": [n, NEW + n].map(|n| f.trash(node(f.view().unwrap(), n))),
            Edit "restore": f.view().unwrap().child(Parent::Bin, 0).map(|node| f.restore(node).unwrap()),
            Edit "empty_bin": (f.trash(node(f.view().unwrap(), n)), f.empty_bin()),
            Edit "remove": assert!(f.remove(node(f.view().unwrap(), n))),
            ReadAll "children": f.children(Parent::Root).count(),
            ReadAll "descendants": f.descendants(Parent::Root).count(),
            ReadAll "ids": f.ids().count(),
            EditAll "clear": f.clear(),
        }

        // Each insert goes between the last two, which makes the longest names.
        Text, text, [] {
            fill: f.push("a"),
            churn: inserts(n).for_each(|_| f.insert(f.len() / 2, "x")),
            Edit "insert into the middle": f.insert(f.len() / 2, "y"),
        }
        List, list, [] {
            fill: f.push(),
            churn: inserts(n).for_each(|_| drop(f.insert(f.len() / 2))),
            Edit "insert into the middle": f.insert(f.len() / 2),
            Edit "move_to in the middle": f.move_to(f.len() / 2 + n as usize % 2, f.len() / 2 + 1 - n as usize % 2),
        }
    }
}
