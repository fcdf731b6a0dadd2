//! Lists: items by their ids, and what readers are told of their order.

use crate::page::{From, MEMORY, Page, Pair, answer, ok, splices, value};

const LWW: u32 = 5;
const OR_MAP: u32 = 12;
const RECORD: u32 = 14;
const TEXT: u32 = 16;
const LIST: u32 = 17;

const OUT_OF_RANGE: f64 = -9.0;

/// The ids of the items, as they are written.
fn ids(page: &Page, list: u32) -> Vec<Vec<u8>> {
    answer(crdt_wasm::read(page.doc, list)).chunks(24).map(<[u8]>::to_vec).collect()
}

fn push(page: &Page, list: u32, word: &str) -> Vec<u8> {
    let index = crdt_wasm::size(page.doc, list);
    let counter = crdt_wasm::arrange(page.doc, list, -1.0, index);
    let id = ids(page, list).remove(index as usize);
    assert_eq!(From(&id[16..]).f64(), counter);
    let text = ok(crdt_wasm::field(page.doc, list, &id, TEXT));
    ok(crdt_wasm::splice(page.doc, text, &splices(&[(0, 0, word)])));
    id
}

fn read(page: &Page, list: u32) -> String {
    let word = |id: Vec<u8>| crdt_wasm::text(page.doc, ok(crdt_wasm::field(page.doc, list, &id, TEXT)));
    let words: Vec<_> = ids(page, list).into_iter().map(|id| word(id).split_off(1)).collect();
    words.join(" ")
}

#[test]
fn items_are_put_in_moved_and_taken_out_and_readers_are_told() {
    let mut pair = Pair::connect([Page::open(1, 0), Page::open(2, 0)]);
    let lists = [0, 1].map(|at: usize| pair.pages[at].field(0, "todo", LIST));
    let todo = lists[0];
    let page = &pair.pages[0];
    let [a, b, c] = ["a", "b", "c"].map(|word| push(page, todo, word));
    let changes = page.commit();
    assert_eq!(changes.iter().filter(|change| change.before == [0] && change.after == [1]).count(), 3);
    let arrange = |from: f64, to: f64| crdt_wasm::arrange(page.doc, todo, from, to);
    assert_eq!((arrange(2.0, 0.0), read(page, todo)), (1.0, "c a b".to_owned()));
    let moved = page.commit();
    assert_eq!((moved.len(), &moved[0].before, &moved[0].after), (2, &vec![1], &vec![1]));
    assert_eq!([&moved[1].before, &moved[1].after], [&[8, 2, 0, 0, 0], &[8, 0, 0, 0, 0]]);
    assert_eq!((arrange(1.0, -1.0), read(page, todo)), (1.0, "c b".to_owned()));
    // The item, the text in it, and its index.
    assert_eq!(page.commit().len(), 3);
    assert_eq!(ids(page, todo), [c, b]);
    // Beyond the end, and in an item that is gone.
    assert_eq!([arrange(2.0, 0.0), arrange(-1.0, 3.0), arrange(2.0, -1.0)], [OUT_OF_RANGE; 3]);
    let gone = ok(crdt_wasm::field(page.doc, todo, &a, TEXT));
    assert_eq!(crdt_wasm::splice(page.doc, gone, &splices(&[(0, 0, "x")])), OUT_OF_RANGE);
    assert!(answer(crdt_wasm::read(page.doc, gone)).is_empty());
    page.commit();

    pair.run(100);
    assert_eq!(read(&pair.pages[1], lists[1]), "c b");
    pair.changes[1].clear();
    ok(crdt_wasm::arrange(pair.pages[0].doc, todo, 0.0, 1.0));
    pair.pages[0].commit();
    pair.run(100);
    assert_eq!(read(&pair.pages[1], lists[1]), "b c");
    let told: Vec<_> = pair.changes[1].iter().map(|change| [&change.before[..], &change.after].concat()).collect();
    assert_eq!(told, [&[8, 0, 0, 0, 0, 8, 1, 0, 0, 0][..], &[0, 0]], "from index 0 to 1, and the end of the merge");
}

#[test]
fn lists_lie_in_maps_and_in_each_other() {
    let page = Page::open(1, MEMORY);
    let board = page.key(page.field(0, "boards", OR_MAP), "k", LIST);
    ok(crdt_wasm::arrange(page.doc, board, -1.0, 0.0));
    let column = ok(crdt_wasm::field(page.doc, board, &ids(&page, board)[0], RECORD));
    ok(crdt_wasm::write(page.doc, page.field(column, "name", LWW), &value("to do")));
    let cards = page.field(column, "cards", LIST);
    push(&page, cards, "one");
    push(&page, cards, "two");
    page.commit();
    assert_eq!(read(&page, cards), "one two");
    ok(crdt_wasm::arrange(page.doc, board, 0.0, -1.0));
    let told = page.commit();
    assert!(told.iter().any(|change| change.after[0] == 6), "the texts are gone, too: {told:?}");
    assert_eq!(crdt_wasm::there(page.doc, board), 0.0);
}
