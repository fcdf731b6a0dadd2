//! An overwrite in place does what a write does, also if its edit goes on or fails. The package tests it with undo and reports.

use std::prelude::rust_2024::*;

use crate::codec::Kind;
use crate::state::causal::EditOptions;
use crate::{Causal, Document, Edit, EditError, ReplicaId, Timestamp, Value, Writer};

/// What an edit does after it has written the register.
#[derive(Clone, Copy, Debug)]
enum Then {
    Ends,
    Fails,
    RemovesTheItem,
    RemovesTheItemAndFails,
}

/// The encoded results of an edit.
#[derive(PartialEq, Debug)]
struct Outcome {
    state: Vec<u8>,
    delta_and_removed: Option<(Vec<u8>, Vec<u8>)>,
    last_issued: u64,
}

/// Replaces the value of a register in a list item, by an overwrite in place or by an ordinary write, and continues the
/// same edit as `then` says. Returns all that can be observed afterwards.
fn outcome(is_in_place: bool, then: Then) -> Outcome {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Document>::new();
    let _ = state.edit(&mut writer, |root| root.list("shapes").push().lww("x").write(Timestamp::new(1, 0), "old"));
    let register = state.list("shapes").and_then(|shapes| shapes.data_at(0)?.get("x", Kind::LwwRegister));

    // An overwrite in place finds the register by the dot of its only write.
    let (old, _) = register.and_then(|register| register.overwritable()).unwrap();

    let mut edit = |root: &mut Edit<'_, Document>| {
        let stamp = Timestamp::new(2, 0);
        if is_in_place {
            // `before` is the time and the value of the replaced write.
            assert_eq!(root.overwrite(old, stamp, "new".into()).unwrap().before.1, Value::from("old"));
        } else {
            root.list("shapes").at(0).lww("x").write(stamp, "new");
        }
        if matches!(then, Then::RemovesTheItem | Then::RemovesTheItemAndFails) {
            root.list("shapes").remove(..);
        }
        if matches!(then, Then::Fails | Then::RemovesTheItemAndFails) { Err(EditError::Overflow) } else { Ok(()) }
    };

    // Ask for the delta with its entries and for the removed entries. The check of the delta accepts everything.
    let options = EditOptions { reporting: None, has_entries: true, has_removed: true, unchecked_max: usize::MAX };
    let edited = state.try_edit_with(&mut writer, options, &mut edit, &|_| Ok(()), None);

    state.validate().unwrap();
    let delta_and_removed = edited.ok().map(|(delta, report)| (delta.encode(), report.removed));
    Outcome { state: state.encode(), delta_and_removed, last_issued: writer.last() }
}

#[test]
fn an_overwrite_in_place_has_the_delta_the_removed_entries_and_the_rollback_of_a_write() {
    for then in [Then::Ends, Then::Fails, Then::RemovesTheItem, Then::RemovesTheItemAndFails] {
        assert_eq!(outcome(true, then), outcome(false, then), "{then:?}");
    }
}
