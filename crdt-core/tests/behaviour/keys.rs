//! The key of a struct, a text or a container exists from its creation to its removal.

use crate::replica::{Replica, concurrently, done};
use crdt_core::changes::Step;
use crdt_core::conflicts::{ConflictKind, ConflictWatch};
use crdt_core::dot_store::DotStore;
use crdt_core::undo::History;
use crdt_core::values::Float;
use crdt_core::{
    Causal, Counter, Delta, Document, EwFlag, List, Merge, MvRegister, OrMap, ReplicaId, Text, Timestamp, Writer, plain,
};

crdt_core::fields! { struct Contact { name: MvRegister<String>, starred: EwFlag } }
crdt_core::fields! {
    struct Book {
        contacts: OrMap<String, Contact>,
        notes: OrMap<String, Text>,
        columns: OrMap<String, List<MvRegister<String>>>,
        by_price: OrMap<Float, OrMap<String, Counter>>,
    }
}

type Cursor<'a> = <Book as DotStore>::Cursor<'a>;

fn start(book: &mut Cursor<'_>) {
    book.contacts().entry("cy").name().write("Cy");
    book.notes().entry("monday").push("Call");
}

fn remove(book: &mut Cursor<'_>) {
    book.contacts().remove("cy");
    book.notes().remove("monday");
}

fn change(book: &mut Cursor<'_>) {
    book.contacts().entry("cy").starred().enable();
    book.notes().entry("monday").push("!");
}

fn shown(book: &Book) -> String {
    let mut words = Vec::new();
    for (key, contact) in book.contacts().iter() {
        let name = String::from_iter(contact.name().values().into_iter().cloned());
        words.push(format!("{key}={name}{}", if contact.starred().is_set() { "*" } else { "" }));
    }
    words.extend(book.notes().iter().map(|(key, note)| format!("{key}={note}")));
    assert_eq!(words.len(), book.contacts().len() + book.notes().len());
    words.join(" ")
}

/// The writer of a seed writes no marks, as no writer of release `90405b14` did.
fn without_marks() -> Replica<Book> {
    Replica { writer: Writer::new(ReplicaId::from_bytes([1; 16])), state: Causal::new() }
}

struct User {
    replica: Replica<Book>,
    history: History<Book>,
}

impl User {
    fn of(replica: Replica<Book>) -> Self {
        Self { replica, history: History::new(9) }
    }

    fn edit(&mut self, f: fn(&mut Cursor<'_>)) {
        done(self.replica.edit(|book| self.history.record(book, f).keep()));
        self.history.end_step();
    }

    fn undo(&mut self) {
        done(self.replica.edit(|book| done(self.history.undo(book).keep())));
    }

    fn redo(&mut self) {
        done(self.replica.edit(|book| done(self.history.redo(book).keep())));
    }

    fn meet(&mut self, other: &mut Self) -> String {
        self.replica.state.merge(&other.replica.state);
        other.replica.state.merge(&self.replica.state);
        assert_eq!(shown(&self.replica.state), shown(&other.replica.state));
        shown(&self.replica.state)
    }
}

/// Two users who have what the first one has started with.
fn pair() -> [User; 2] {
    let [mut ann, mut bob] = [1, 2].map(|number| User::of(Replica::new(number)));
    ann.edit(start);
    ann.meet(&mut bob);
    [ann, bob]
}

#[test]
fn an_empty_value_stays() {
    let mut ann = Replica::<Book>::new(1);
    done(ann.edit(start));
    done(ann.edit(|book| {
        book.contacts().entry("cy").name().clear();
        book.notes().entry("monday").clear();
        book.columns().entry("done");
    }));

    let loaded = Causal::<Book>::decode(&ann.state.encode()).unwrap();
    assert_eq!(shown(&loaded), "cy= monday=");
    assert_eq!(loaded.columns().get("done").map(List::len), Some(0));
}

#[test]
fn a_key_stays_when_two_writers_each_remove_half_of_its_value() {
    let first_half = |book: &mut Cursor<'_>| book.notes().entry("monday").remove(0..2);
    let second_half = |book: &mut Cursor<'_>| book.notes().entry("monday").remove(2..4);
    assert_eq!(shown(&concurrently::<Book>(start, first_half, second_half)), "cy=Cy monday=");
}

#[test]
fn two_creations_of_a_key_merge() {
    assert_eq!(
        shown(&concurrently::<Book>(|_| (), start, |book| book.contacts().entry("cy").starred().enable())),
        "cy=Cy* monday=Call"
    );
}

#[test]
fn a_removal_leaves_no_entry() {
    let mut ann = Replica::<Book>::new(1);
    for edit in [start, change, change, remove] {
        done(ann.edit(edit));
    }
    assert_eq!(ann.state.live_len(), 0);
}

#[test]
fn a_removal_wins_and_the_key_is_as_new_afterwards() {
    let merged = concurrently::<Book>(start, remove, change);
    assert_eq!(shown(&merged), "");

    let mut next = Replica { state: Causal::<Book>::decode(&merged.encode()).unwrap(), ..Replica::new(3) };
    done(next.edit(|book| assert!(book.contacts().at("cy").is_none())));
    done(next.edit(start));
    assert_eq!(shown(&next.state), "cy=Cy monday=Call");
}

#[test]
fn a_removal_wins_over_each_later_edit() {
    let [mut ann, mut bob] = pair();
    bob.edit(|book| book.notes().entry("monday").push(" home"));
    ann.meet(&mut bob);
    ann.edit(remove);
    bob.edit(change);
    assert_eq!(ann.meet(&mut bob), "");
}

#[test]
fn a_hidden_edit_is_reported_and_comes_back_with_its_whole_value() {
    let [mut ann, mut bob] = pair().map(|user| user.replica);
    let removal = ann.edit(remove);
    done(bob.edit(change));

    let conflicts = ConflictWatch::new(Book::plain_shape()).merge(&mut bob.state, &removal);
    let reports = Vec::from_iter(conflicts.iter().map(|it| (it.kind, it.path.last().cloned(), it.written.to_value())));
    assert_eq!(
        reports,
        [
            (ConflictKind::Removed, Some(Step::Field("starred".into())), true.into()),
            (ConflictKind::Removed, Some(Step::Key("monday".into())), "!".into()),
        ]
    );

    for conflict in &conflicts {
        done(bob.edit(|book| conflict.write_again(book, Timestamp::new(1, 0)).unwrap()));
    }
    assert_eq!(shown(&bob.state), "cy=Cy* monday=Call!");
    assert_eq!(bob.state.conflicts(), []);
}

#[test]
fn an_undone_creation_takes_the_edits_of_others_and_a_redo_brings_them_back() {
    let [mut ann, mut bob] = pair();
    bob.edit(change);
    ann.meet(&mut bob);
    ann.undo();
    assert_eq!(ann.replica.state.live_len(), 0);
    ann.redo();
    assert_eq!(ann.meet(&mut bob), "cy=Cy* monday=Call!");
}

#[test]
fn an_undo_brings_back_no_part_of_a_removed_key() {
    for is_concurrent in [false, true] {
        let [mut ann, mut bob] = pair();
        bob.edit(|book| book.notes().entry("monday").remove(0..2));
        ann.meet(&mut bob);
        ann.edit(remove);
        if !is_concurrent {
            ann.meet(&mut bob);
        }
        bob.undo();
        assert_eq!(ann.meet(&mut bob), "");
    }
}

#[test]
fn an_undone_removal_shows_the_edits_that_it_had_hidden() {
    let [mut ann, mut bob] = pair();
    ann.edit(remove);
    bob.edit(change);
    ann.meet(&mut bob);
    ann.undo();
    assert_eq!(ann.meet(&mut bob), "cy=Cy* monday=Call!");
}

#[test]
fn a_key_without_marks_shows_and_takes_the_rule_with_its_next_edit() {
    let mut stored = without_marks();
    done(stored.edit(start));
    let [mut ann, mut bob] = [1, 2].map(|number| User::of(stored.fork(number)));

    // That edit has not created the key, so its undo leaves it.
    ann.edit(change);
    ann.undo();
    assert_eq!(ann.meet(&mut bob), "cy=Cy monday=Call");

    ann.edit(remove);
    bob.edit(change);
    assert_eq!(ann.meet(&mut bob), "");
}

#[test]
fn a_key_without_marks_stays_when_it_is_emptied_and_goes_when_it_is_removed() {
    let mut stored = without_marks();
    done(stored.edit(start));
    let [mut ann, mut bob, mut cy] = [1, 2, 3].map(|number| User::of(stored.fork(number)));

    cy.edit(|book| _ = book.notes().entry("monday").clear());
    assert_eq!(shown(&cy.replica.state), "cy=Cy monday=");

    ann.edit(remove);
    bob.edit(|book| book.notes().entry("monday").remove(0..2));
    assert_eq!(ann.meet(&mut bob), "");
}

#[test]
fn a_restore_keeps_a_key_against_a_concurrent_edit() {
    let mut stored = without_marks();
    done(stored.edit(start));
    let [mut ann, mut bob] = [1, 2].map(|number| User::of(stored.fork(number)));
    ann.edit(|book| book.contacts().entry("cy").name().write("Cyrus"));
    ann.meet(&mut bob);

    done(ann.replica.edit(|book| done(stored.state.restore_into(book))));
    bob.edit(change);
    assert_eq!(ann.meet(&mut bob), "cy=Cy* monday=Call!");
}

#[test]
fn a_document_shows_the_keys_that_a_struct_shows() {
    let with_empty_values = |book: &mut Cursor<'_>| {
        start(book);
        book.contacts().entry("di");
        book.columns().entry("done");
    };
    let typed = concurrently::<Book>(with_empty_values, remove, change);
    let untyped = Causal::<Document>::decode(&typed.encode()).unwrap();

    assert_eq!(untyped.encode(), typed.encode());
    assert_eq!(Book::plain_shape().read(&*untyped), plain::read(&*typed));
    let keys = |field| Vec::from_iter(untyped.map(field).unwrap().keys().map(|(key, _)| key.clone()));
    assert_eq!([keys("contacts"), keys("notes"), keys("columns")], [vec!["di".into()], vec![], vec!["done".into()]]);
}

#[test]
fn a_key_that_a_page_spells_otherwise_is_marked_as_the_page_stored_it() {
    let mut page = Replica::<Document>::new(1);
    done(page.edit(|book| book.map("by_price").map(12).counter("tea").add(1)));
    let mut service = Replica { state: Causal::<Book>::decode(&page.state.encode()).unwrap(), ..Replica::new(2) };
    let edit = service.edit(|book| book.by_price().entry(Float::new(12.0).unwrap()).entry("tea").add(2));
    let edit = Delta::decode(&edit.encode()).unwrap();

    let mut without_removal = page.fork(3);
    without_removal.merge(&edit);
    assert_eq!(without_removal.state.map("by_price").unwrap().map(12).unwrap().counter("tea").unwrap().value(), 3);

    done(page.edit(|book| _ = book.map("by_price").remove(12)));
    page.merge(&edit);
    assert!(page.state.map("by_price").unwrap().is_empty());
}

#[test]
fn the_marks_of_a_map_of_structs_take_less_than_a_tenth_of_its_bytes() {
    let [marked, unmarked] = [Replica::new(1), without_marks()].map(|mut replica| {
        for nth in 0..1_000 {
            done(replica.edit(|book| {
                let mut contacts = book.contacts();
                let mut contact = contacts.entry(format!("contact-{nth}"));
                contact.name().write(format!("Person {}", nth * 7_919));
                contact.starred().enable();
            }));
        }
        replica.state.encode().len()
    });
    assert!(marked > unmarked && 10 * marked <= 11 * unmarked, "{marked} bytes with marks, and {unmarked} without");
}
