//! Other spellings of maps, records, texts, lists and trees. A few changed bytes seldom lead to one, so they are made by
//! hand. Each holds a valid value, and only the check of its spelling can refuse it.

use super::frame::{EW_FLAG, G_MAP, LWW_MAP, OR_MAP, RECORD, STATE, accepted, frame, refused, seen, varint};
use crdt_core::codec::{Canonical, DecodeErrorKind, DecodeLimits, Kind};
use crdt_core::dot_store::DotStore;
use crdt_core::types::Anchor;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::values::Element;
use crdt_core::{Causal, Counter, Document, EwFlag, List, OrMap, RichText, Text, Tree, Value};

const ANCHOR: u8 = 7;
const COUNTER: u8 = Kind::Counter as u8;
const TEXT: u8 = Kind::Text as u8;

/// The list of replicas of a sequence that has only the first id of the table.
const ONE_REPLICA: &[u8] = &[1, 1];
/// One branch, with the head 1, which hangs right of the root. Its elements follow.
const ONE_BRANCH: &[u8] = &[1, 2, 2, 2];
/// A branch without elements, and one that restores its first element under the dot 2.
const RESTORED: &[u8] = &[2, 2, 2, 2, 2, 1, 2, 3, 0, 2];

/// Asserts that the bytes hold a value that is encoded otherwise, and that the reader itself refuses them.
#[track_caller]
fn assert_other_spelling<T: Canonical>(bytes: &[u8]) {
    let limits = DecodeLimits::default();
    let value = T::read(bytes, limits, false).unwrap();
    assert_ne!(value.encode(), bytes);
    assert_eq!(T::read(bytes, limits, true).err().map(|error| error.kind), Some(DecodeErrorKind::NotCanonical));
}

/// A state of the replica 1 with this store.
fn state(store: &[&[u8]]) -> Vec<u8> {
    let mut bytes = frame(STATE, &[1], &[&seen(20), &store.concat()]);
    if store[0][0] >= Kind::Tree as u8 {
        bytes[0] = 0xC2;
    }
    bytes
}

/// The same store as the field of a document.
fn in_document(store: &[&[u8]]) -> Vec<u8> {
    let mut bytes = state(&[&[RECORD, 1, 1, b'a'], &store.concat()]);
    bytes[0] = state(store)[0];
    bytes
}

/// Asserts that a store is accepted, with its type and without.
#[track_caller]
fn canonical<S: DotStore>(store: &[&[u8]]) {
    accepted::<Causal<S>>(&state(store));
    accepted::<Causal<Document>>(&in_document(store));
}

/// Asserts that a store is another spelling, with its type and without.
#[track_caller]
fn other<S: DotStore>(store: &[&[u8]]) {
    assert_other_spelling::<Causal<S>>(&state(store));
    assert_other_spelling::<Causal<Document>>(&in_document(store));
}

/// A key whose own order is the reverse of that of its values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Backwards(std::cmp::Reverse<u8>);

impl Element for Backwards {
    fn to_value(&self) -> Value {
        self.0.0.into()
    }

    fn from_value(value: Value) -> Option<Self> {
        u8::from_value(value).map(|number| Self(std::cmp::Reverse(number)))
    }
}

#[test]
fn keys_ascend_by_their_values() {
    let flags: &[u8] = &[2, EW_FLAG, 0, 0x80, 0x80];
    canonical::<OrMap<Backwards, EwFlag>>(&[&[OR_MAP, 2, 1, 1, 2], flags]);
    other::<OrMap<Backwards, EwFlag>>(&[&[OR_MAP, 2, 1, 2, 1], flags]);
    other::<GMap<u8, EwFlag>>(&[&[G_MAP, 2, 1, 2, 1], flags]);

    let writes: &[u8] = &[0, 0x80, 0x80, 0, 0, 0, 0, 1, 1, 1, 5, 5];
    canonical::<LwwMap<u8, u8>>(&[&[LWW_MAP, 2, 1, 1, 2], writes]);
    other::<LwwMap<u8, u8>>(&[&[LWW_MAP, 2, 1, 2, 1], writes]);
}

#[test]
fn the_parts_under_keys_ascend_by_kind_in_the_longest_stretches() {
    type Texts = OrMap<u8, Text>;
    let letter = |counter: u8| [1, TEXT, 1, 1, 1, 2 * counter, 2, 2, 2, 0, 1, b'x'];
    let mark: &[u8] = &[1, RECORD, 1, 3, b'$', b'+', b't', EW_FLAG, 0x80];

    canonical::<Texts>(&[&[OR_MAP, 2, 1, 1, 1], mark, &letter(2)]);
    other::<Texts>(&[&[OR_MAP, 2, 1, 1, 1], &letter(2), mark]);
    other::<Texts>(&[&[OR_MAP, 2, 1, 2, 1], mark, &letter(2)]);
    other::<Texts>(&[&[OR_MAP, 2, 1, 1, 2], &letter(1), &letter(2)]);
}

#[test]
fn a_record_has_no_field_that_is_empty() {
    crdt_core::fields! { struct Row { a: OrMap<u8, EwFlag>, b: EwFlag } }
    type Rows = OrMap<u8, Row>;
    let two_rows: &[u8] = &[OR_MAP, 2, 1, 1, 2, 2, RECORD, 2];
    let both_flags: &[u8] = &[1, b'b', EW_FLAG, 1, 1, 0, 0x80, 0x80];

    // No struct has the field `a`, of another kind.
    other::<Rows>(&[two_rows, &[1, b'a', COUNTER, 0, 0], both_flags]);

    // The first struct has a map without keys. The second has a key that fits its type, or one that does not.
    for key in [&[1, 9][..], &[7, 1, b'k']] {
        let maps = state(&[two_rows, &[1, b'a', OR_MAP, 1, 1, 0, 1], key, &[1, EW_FLAG, 0xa0], both_flags]);
        assert_other_spelling::<Causal<Rows>>(&maps);
    }
}

#[test]
fn equal_amounts_of_a_counter_are_one_run() {
    canonical::<Counter>(&[&[COUNTER, 0x81, 2, 1]]);
    other::<Counter>(&[&[COUNTER, 0x81, 2, 0, 2, 0]]);
}

#[test]
fn a_sequence_lists_just_its_writers() {
    let letters: &[u8] = &[0, 2, b'a', b'b'];
    canonical::<Text>(&[&[TEXT], ONE_REPLICA, ONE_BRANCH, &[4], letters]);

    // An id in full that the table has, an id without a branch, and an id twice.
    other::<Text>(&[&[TEXT, 1, 0], &1u128.to_be_bytes(), ONE_BRANCH, &[4], letters]);
    other::<Text>(&[&[TEXT, 2, 1, 0], &2u128.to_be_bytes(), ONE_BRANCH, &[4], letters]);
    other::<Text>(&[&[TEXT, 2, 1, 1], &[2, 2, 3, 2], &[2, 2, 2], &[2, 2, 2], letters]);
}

#[test]
fn a_branch_has_one_spelling() {
    let start: &[u8] = &[TEXT, 1, 1];
    let letters: &[u8] = &[0, 2, b'a', b'b'];

    // A head in full, one run in the long form, and two runs that touch.
    other::<Text>(&[start, &[1, 1, 1], &[2, 2, 4], letters]);
    other::<Text>(&[start, ONE_BRANCH, &[3, 0, 1], letters]);
    other::<Text>(&[start, ONE_BRANCH, &[5, 0, 0, 0, 0], letters]);
    canonical::<Text>(&[start, ONE_BRANCH, &[5, 0, 0, 1, 0], letters]);

    // The rank 0 on the left, the fraction 0, and a fraction with a bit too many.
    other::<Text>(&[start, &[1, 2, 2], &[1, 0], &[4], letters]);
    other::<Text>(&[start, &[1, 2, 2], &[3, 6, 0], &[4], letters]);
    other::<Text>(&[start, &[1, 2, 2], &[3, 6], &varint((1 << 40) + 1), &[4], letters]);
    canonical::<Text>(&[start, &[1, 2, 2], &[3, 6], &varint((1 << 40) - 1), &[4], letters]);
}

#[test]
fn a_sequence_has_the_branches_that_it_needs_in_order() {
    let start: &[u8] = &[TEXT, 1, 1];
    let letters: &[u8] = &[0, 2, b'a', b'b'];

    // A branch without elements is needed only above another.
    canonical::<Text>(&[start, &[2, 2, 2], &[2, 2, 1], &[2, 2, 4], letters]);
    other::<Text>(&[start, &[2, 2, 2], &[2, 2, 1], &[4, 2, 4], letters]);

    // Two branches with one head go by their places.
    canonical::<Text>(&[start, &[2, 2, 0], &[2, 2, 2], &[4, 6, 3, 1, 0], letters]);
    other::<Text>(&[start, &[2, 2, 0], &[2, 6, 3, 1, 0], &[4, 2, 2], letters]);

    // The branches with the heads 5 and 6 both restore one place under the dot 6, which the dot 9 covers.
    let restored: &[u8] = &[2, 3, 0, 3, 1, 0, 4, 7, 0, 2, 6, 7, 0, 2];
    other::<Text>(&[start, &[4, 2, 8, 2, 6], &[2, 2, 1], restored, letters]);
}

#[test]
fn an_item_has_no_two_moves_with_one_dot() {
    let places = |last_head: u8| [Kind::List as u8, 1, 1, 3, 2, 2, last_head, 2, 2, 2, 4, 6, 2, 6, 10, 2];
    let moves: &[u8] = &[1, 4, 4, 2, 4];
    canonical::<List<Counter>>(&[&places(2), moves]);
    assert_eq!(refused::<Causal<List<Counter>>>(&state(&[&places(0), moves])), DecodeErrorKind::NotCanonical);
}

#[test]
fn an_edge_of_a_tree_has_one_spelling() {
    type Nodes = Tree<Counter>;
    let one_edge: &[u8] = &[Kind::Tree as u8, 1, 2, 1, 1, 2];
    canonical::<Nodes>(&[one_edge, &[0], &[0], &[0]]);

    // The dot of the node once more, a move of the rank 0, the fraction 0, and the dot of a digit in full.
    other::<Nodes>(&[one_edge, &[8, 0], &[0], &[0]]);
    other::<Nodes>(&[one_edge, &[4, 0], &[0], &[0]]);
    other::<Nodes>(&[one_edge, &[0], &[4, 0], &[0]]);
    other::<Nodes>(&[one_edge, &[0], &[0], &[2, 1]]);

    // A digit of the replica 2, and then one that brings up the replica 1 as a new one.
    let id = 2u128.to_be_bytes();
    let other_replica = [&[0, 6, 0][..], &id, &[1]].concat();
    canonical::<Nodes>(&[one_edge, &[16], &other_replica, &[0, 6, 1]]);
    let twice = state(&[one_edge, &[16], &other_replica, &[0, 10, 0], &id, &[1]]);
    assert_eq!(refused::<Causal<Nodes>>(&twice), DecodeErrorKind::NotCanonical);
}

#[test]
fn styles_name_each_of_their_places() {
    let main_flow: &[u8] = &[Kind::RichText as u8, 1, 0, 0, 6];
    let style: &[u8] = &[0xc0, 2, 0, 1, b'k', 2, 0];
    canonical::<RichText>(&[main_flow, ONE_REPLICA, ONE_BRANCH, &[2], style]);
    other::<RichText>(&[main_flow, ONE_REPLICA, ONE_BRANCH, &[4], style]);
    other::<RichText>(&[main_flow, ONE_REPLICA, RESTORED, style]);
}

#[test]
fn the_id_of_a_flow_shares_all_that_it_can() {
    let mut replica = crate::replica::Replica::<RichText>::new(1);
    let mut ids = Vec::new();
    let _ = replica.edit(|text| {
        let table = text.main().insert_table(0, 1, 2);
        ids.extend([0, 1].map(|column| table.cell(0, column).unwrap().as_str().as_bytes().to_vec()));
    });
    let [first, second] = &ids[..] else { unreachable!("a table with two cells") };
    let longest = first.iter().zip(second).take_while(|(one, other)| one == other).count();

    let flow = |id: &[u8], shared: usize| {
        [&varint(shared as u64), &varint((id.len() - shared) as u64), &id[shared..], &[2]].concat()
    };
    let start: &[u8] = &[Kind::RichText as u8, 2];
    let styles: &[u8] = &[0, 0x80, 0x80, 0, 0, 1, b'k', 2, 0, 0, 1, b'k', 2];
    canonical::<RichText>(&[start, &flow(first, 0), &flow(second, longest), styles]);
    other::<RichText>(&[start, &flow(first, 0), &flow(second, longest - 1), styles]);
}

#[test]
fn an_anchor_has_no_table_and_names_an_original() {
    let in_full = [&[1, 0][..], &1u128.to_be_bytes()].concat();
    accepted::<Anchor>(&frame(ANCHOR, &[], &[&[1], &in_full, ONE_BRANCH, &[2], &[0]]));
    assert_other_spelling::<Anchor>(&frame(ANCHOR, &[1], &[&[1], ONE_REPLICA, ONE_BRANCH, &[2], &[0]]));
    assert_other_spelling::<Anchor>(&frame(ANCHOR, &[], &[&[1], &in_full, RESTORED, &[0]]));
}
