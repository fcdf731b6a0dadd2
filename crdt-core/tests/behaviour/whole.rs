//! Whole lists and maps: named conflicts, undo, sweeping, and the bytes that TypeScript writes, too.

use crate::replica::{Replica, concurrently, done, id};
use crdt_core::dot_store::DotStore;
use crdt_core::internal::Checkpoint;
use crdt_core::undo::History;
use crdt_core::{Causal, Counter, Delta, Document, Edit, Merge, MvRegister, Text, WholeList, WholeMap};

crdt_core::fields! { struct Card { title: MvRegister<String>, votes: Counter } }
crdt_core::fields! { struct Board { cards: WholeList<Card>, notes: WholeMap<String, Text> } }

type Cursor<'a> = <Board as DotStore>::Cursor<'a>;

fn add(board: &mut Cursor<'_>, index: usize, title: &str) {
    let mut cards = board.cards();
    let mut card = cards.insert(index);
    card.title().write(title);
    card.votes().add(1);
}

fn start(board: &mut Cursor<'_>) {
    add(board, 0, "tea");
    board.notes().insert("a").push("hi");
}

fn remove(board: &mut Cursor<'_>) {
    board.cards().remove(0..1);
    board.notes().remove("a");
}

fn change(board: &mut Cursor<'_>) {
    board.cards().at(0).title().write("milk");
    board.notes().at("a").unwrap().push("!");
}

/// Leaves what a reader sees as it is.
fn sweep(board: &mut Cursor<'_>) {
    add(board, 0, "");
    board.cards().remove(0..1);
    board.notes().insert("other");
    board.notes().remove("other");
}

fn shown(board: &Board) -> String {
    let card = |card: &Card| {
        format!("{}:{}", card.title().values().into_iter().cloned().collect::<String>(), card.votes().value())
    };
    let cards = board.cards().iter().map(|item| card(item.unwrap()));
    let notes = board.notes().iter().map(|(key, note)| format!("{key}={}", note.map_or_default(Text::to_string)));
    cards.chain(notes).collect::<Vec<_>>().join(" ")
}

struct User {
    replica: Replica<Board>,
    history: History<Board>,
}

impl User {
    /// Two users who have what the first one started with.
    fn pair() -> [Self; 2] {
        let [mut a, mut b] = [1, 2].map(|number| Self { replica: Replica::new(number), history: History::new(9) });
        a.edit(start);
        a.meet(&mut b);
        [a, b]
    }

    fn edit(&mut self, f: fn(&mut Cursor<'_>)) {
        done(self.replica.edit(|board| self.history.record(board, f).keep()));
    }

    fn undo(&mut self) {
        done(self.replica.edit(|board| done(self.history.undo(board).keep())));
    }

    fn redo(&mut self) {
        done(self.replica.edit(|board| done(self.history.redo(board).keep())));
    }

    fn meet(&mut self, other: &mut Self) -> String {
        self.replica.state.merge(&other.replica.state);
        other.replica.state.merge(&self.replica.state);
        assert_eq!(shown(&self.replica.state), shown(&other.replica.state));
        shown(&self.replica.state)
    }
}

#[test]
fn a_removal_wins_and_the_next_writer_leaves_nothing_of_the_edit() {
    let merged = concurrently::<Board>(start, remove, change);
    let mut next = Replica { state: Causal::<Board>::decode(&merged.encode()).unwrap(), ..Replica::new(3) };
    assert_eq!((shown(&merged), merged.notes().len(), merged.live_len()), (String::new(), 0, 2));
    done(next.edit(sweep));
    assert_eq!(next.state.live_len(), 0);
}

#[test]
fn a_key_has_one_value_and_keeps_it_when_that_is_empty() {
    let replace = |board: &mut Cursor<'_>| board.notes().insert("a").push("new");
    assert_eq!(shown(&concurrently::<Board>(start, replace, change)), "milk:1 a=new");
    assert_eq!(shown(&concurrently::<Board>(start, replace, remove)), "a=new");
    assert_eq!(shown(&concurrently::<Board>(|_| (), start, replace)), "tea:1 a=new");
    assert_eq!(
        shown(&concurrently::<Board>(start, |board| board.notes().at("a").unwrap().remove(..), |_| ())),
        "tea:1 a="
    );
}

#[test]
fn an_edit_that_overtakes_the_insertion_is_not_swept() {
    let (mut a, mut b) = (Replica::<Board>::new(1), Replica::<Board>::new(2));
    let (first, second) = (a.edit(start), a.edit(change));
    b.merge(&second);
    assert_eq!(shown(&b.state), "");
    done(b.edit(sweep));
    b.merge(&first);
    assert_eq!(shown(&b.state), "milk:1 a=hi!");
}

#[test]
fn an_undone_insertion_takes_the_edits_of_others_along_and_a_redo_brings_them_back() {
    let [mut a, mut b] = User::pair();
    b.edit(change);
    a.meet(&mut b);
    a.undo();
    assert_eq!(a.meet(&mut b), "");
    b.edit(sweep);
    a.redo();
    assert_eq!(a.meet(&mut b), "milk:1 a=hi!");
}

#[test]
fn an_undone_removal_is_complete_while_another_writer_sweeps() {
    let [mut a, mut b] = User::pair();
    a.edit(remove);
    b.edit(change);
    a.meet(&mut b);
    a.undo();
    b.edit(sweep);
    assert_eq!(a.meet(&mut b), "tea:1 a=hi");
}

#[test]
fn an_item_comes_back_as_often_as_it_is_removed() {
    let [mut a, mut b] = User::pair();
    for _ in 0..3 {
        a.edit(remove);
        a.undo();
        assert_eq!(a.meet(&mut b), "tea:1 a=hi");
    }
}

#[test]
fn an_item_that_is_back_already_is_not_put_back_again() {
    let [mut a, mut b] = User::pair();
    a.edit(remove);
    b.edit(remove);
    a.undo();
    a.meet(&mut b);
    b.undo();
    assert_eq!(a.meet(&mut b), "tea:1 a=hi");
}

#[test]
fn an_undo_writes_nothing_under_a_key_that_was_removed_or_has_a_new_value() {
    let [mut a, mut b] = User::pair();
    b.edit(|board| board.notes().at("a").unwrap().remove(0..1));
    a.edit(remove);
    a.meet(&mut b);
    b.undo();
    assert_eq!(b.replica.state.live_len(), 0);

    b.edit(|board| board.notes().insert("a").push("old"));
    b.edit(|board| done(board.notes().remove("a")));
    a.edit(|board| board.notes().insert("a").push("new"));
    a.meet(&mut b);
    b.undo();
    assert_eq!(a.meet(&mut b), "a=new");
}

#[test]
fn an_undo_leaves_a_plain_item_that_only_swept_edits_had_kept() {
    type Step<'s> = &'s dyn Fn(&mut Edit<'_, Document>);
    let mut me = Replica::<Document>::new(1);
    done(me.edit(|root| root.list("columns").insert_edit_wins(0)));
    done(me.edit(|root| done(root.list("columns").at(0).list(()).insert(0))));
    let version = me.state.clone();
    let late = me.fork(2).edit(|root| root.list("columns").at(0).list(()).at(0).text(()).push("late"));
    done(me.edit(|root| root.list("columns").remove(..)));
    me.merge(&late);
    let insert = |root: &mut Edit<'_, Document>| done(root.list("columns").at(0).list(()).insert(0));
    let steps: [Step<'_>; 2] = [&insert, &|root| done(version.restore_into(root))];
    for step in steps {
        let (mut me, mut history) = (me.fork(3), History::<Document>::new(1));
        done(me.edit(|root| history.record(root, step).keep()));
        for cards in [0, 1, 0] {
            done(me.edit(|root| done(if cards == 0 { history.undo(root) } else { history.redo(root) }.keep())));
            let column = me.state.list("columns").and_then(|columns| columns.data_at(0)?.list(()));
            assert_eq!(column.map(|column| column.len()), Some(cards));
        }
    }
}

#[test]
fn items_stay_whole_when_their_edits_move_to_another_id() {
    let mut a = Replica::<Board>::new(1);
    let checkpoint = Checkpoint::new(&a.state, &a.writer);
    done(a.edit(start));
    let mut b = Replica::<Board>::new(2);
    b.merge(&checkpoint.reissue(&a.state, id(9)).unwrap());
    assert_eq!(shown(&b.state), "tea:1 a=hi");
    let changed = b.fork(3).edit(change);
    done(b.edit(remove));
    b.merge(&changed);
    assert_eq!(shown(&b.state), "");
}

/// `test/items.test.mjs` of the npm package makes the same edits, and reads the same file.
#[test]
fn the_bytes_are_those_that_typescript_writes() {
    let mut a = Replica::<Board>::new(1);
    done(a.edit(start));
    let mut b = a.fork(2);
    done(a.edit(|board| {
        add(board, 1, "rice");
        board.notes().insert("b").push("lost");
        board.notes().insert("c");
    }));
    done(a.edit(|board| board.cards().remove(0..1)));
    done(a.edit(|board| done(board.notes().remove("a"))));
    let other: Delta<Board> = b.edit(|board| {
        change(board);
        board.notes().insert("b").push("won");
    });
    a.merge(&other);
    let bytes = a.state.encode();
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, std::fs::read_to_string("tests/golden/whole/board.state.hex").unwrap().replace('\n', ""));
    assert_eq!(shown(&Causal::<Board>::decode(&bytes).unwrap()), "rice:1 b=won c=");

    let any = Causal::<Document>::decode(&bytes).unwrap();
    let note = |key| any.map("notes").unwrap().whole(key).map(|note| note.text(()).map(Text::to_string));
    assert_eq!(["a", "b", "c"].map(note), [None, Some(Some("won".into())), Some(None)]);
    assert_eq!((any.list("cards").unwrap().len(), any.encode()), (1, bytes));
}
