//! Text, in the units of JavaScript: edits, refusals, and what readers are told.

use crate::page::{MEMORY, Page, Pair, ok, splices, value};

const OR_MAP: u32 = 12;
const TEXT: u32 = 16;

const OUT_OF_RANGE: f64 = -9.0;
const BAD_BYTES: f64 = -5.0;
const BAD_VALUE: f64 = -8.0;
const SCHEMA: f64 = -10.0;

fn read(page: &Page, text: u32) -> String {
    crdt_wasm::text(page.doc, text).strip_prefix('\0').unwrap().into()
}

/// How a change of a text is told.
fn told(pieces: &[(u64, u64, &str)]) -> Vec<u8> {
    let pieces = splices(pieces);
    [&[6][..], &(pieces.len() as u32).to_le_bytes(), &pieces].concat()
}

#[test]
fn positions_count_utf16_and_a_wrong_one_undoes_the_whole_call() {
    let page = Page::open(1, MEMORY);
    let body = page.field(0, "body", TEXT);
    let splice = |pieces: &[(u64, u64, &str)]| crdt_wasm::splice(page.doc, body, &splices(pieces));
    assert_eq!((read(&page, body), crdt_wasm::size(page.doc, body)), (String::new(), 0.0));
    assert_eq!(splice(&[(0, 0, "a\u{1F600}b"), (4, 0, "!"), (1, 2, "-")]), 1.0);
    assert_eq!((read(&page, body), crdt_wasm::size(page.doc, body)), ("a-b!".to_owned(), 4.0));
    assert_eq!(splice(&[(1, 1, "\u{1F600}")]), 1.0);
    let before = page.state();
    // Beyond the end, in the middle of a character, and after a part that alone would be right.
    for wrong in [&[(6, 0, "x")][..], &[(0, 6, "")], &[(2, 0, "x")], &[(0, 2, "")], &[(0, 1, "y"), (9, 0, "x")]] {
        assert_eq!(splice(wrong), OUT_OF_RANGE, "{wrong:?}");
    }
    assert_eq!(crdt_wasm::splice(page.doc, body, &[0, 0, 1, 0xFF]), BAD_VALUE, "no UTF-8");
    assert_eq!(crdt_wasm::splice(page.doc, body, &[0, 0, 9]), BAD_BYTES, "cut off");
    assert_eq!(crdt_wasm::splice(page.doc, 0, &splices(&[(0, 0, "x")])), SCHEMA, "no text");
    assert_eq!(page.state(), before);
    assert_eq!((splice(&[(0, 0, "")]), crdt_wasm::clear(page.doc, body)), (0.0, 1.0));
    assert_eq!(read(&page, body), "");
}

#[test]
fn readers_are_told_what_was_replaced_here_and_elsewhere() {
    let mut pair = Pair::connect([Page::open(1, 0), Page::open(2, 0)]);
    let texts = [0, 1].map(|at: usize| pair.pages[at].field(0, "body", TEXT));
    let edit = |pair: &Pair, at: usize, pieces: &[(u64, u64, &str)]| {
        ok(crdt_wasm::splice(pair.pages[at].doc, texts[at], &splices(pieces)));
        pair.pages[at].commit()
    };
    let changes = edit(&pair, 0, &[(0, 0, "\u{1F600}milk"), (2, 4, "tea")]);
    assert_eq!(changes.len(), 1);
    assert_eq!((changes[0].handle, &changes[0].after), (texts[0], &told(&[(0, 0, "\u{1F600}tea")])));
    pair.run(100);
    edit(&pair, 0, &[(2, 1, "T"), (5, 0, "!")]);
    pair.run(100);
    let seen: Vec<_> = pair.changes[1].iter().map(|change| (change.handle, change.after.clone())).collect();
    assert_eq!(seen, [(texts[1], told(&[(0, 0, "\u{1F600}tea")])), (texts[1], told(&[(2, 1, "T"), (5, 0, "!")]))]);
    assert_eq!(read(&pair.pages[1], texts[1]), "\u{1F600}Tea!");
}

#[test]
fn a_text_that_goes_with_its_key_is_told_as_removed_also_if_it_comes_again() {
    let page = Page::open(1, MEMORY);
    let notes = page.field(0, "notes", OR_MAP);
    let note = page.key(notes, "a", TEXT);
    let splice = |pieces: &[(u64, u64, &str)]| ok(crdt_wasm::splice(page.doc, note, &splices(pieces)));
    let of_text = || page.commit().into_iter().find(|change| change.after[0] == 6).map(|change| change.after);
    splice(&[(0, 0, "first")]);
    assert_eq!(of_text(), Some(told(&[(0, 0, "first")])));
    splice(&[(5, 0, "!")]);
    ok(crdt_wasm::remove(page.doc, notes, &value("a")));
    splice(&[(0, 0, "second")]);
    assert_eq!(of_text(), Some(told(&[(5, 0, "!"), (0, 6, ""), (0, 0, "second")])));
    ok(crdt_wasm::remove(page.doc, notes, &value("a")));
    assert_eq!(of_text(), Some(told(&[(0, 6, "")])));
    // What came and went between two commits was never seen.
    splice(&[(0, 0, "third")]);
    ok(crdt_wasm::clear(page.doc, note));
    assert_eq!(page.commit(), []);
}

#[test]
fn a_paste_may_be_longer_than_any_value() {
    let page = Page::open(1, MEMORY);
    let body = page.field(0, "body", TEXT);
    let long = "long ".repeat(300_000);
    ok(crdt_wasm::splice(page.doc, body, &splices(&[(0, 0, &long)])));
    let other = Page::open(2, MEMORY);
    assert_eq!(other.merge(&page.state()), Ok((true, 0)));
    assert_eq!(read(&other, other.field(0, "body", TEXT)), long);
}
