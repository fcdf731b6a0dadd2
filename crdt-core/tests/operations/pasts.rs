//! Calls on fields with a past that writers who take turns do not leave.

use std::hint::black_box;

use crdt_core::undo::History;
use crdt_core::{Causal, Document, Edit, Merge, Timestamp, Writer};

use super::field::id;
use super::table::Call;

fn write(root: &mut Edit<'_, Document>, key: u64) {
    root.lww_map("field").insert(Timestamp::default(), key, key);
}

fn map_of(size: u64) -> (Causal<Document>, Writer) {
    let (mut state, mut writer) = (Causal::<Document>::new(), Writer::new(id(0)));
    let _ = state.edit(&mut writer, |root| (0..size).for_each(|key| write(root, key)));
    (state, writer)
}

/// The second of three increments is missing, for one of so many writers.
pub(super) fn overtaken_delta(writers: u64) -> Call {
    let mut state = Causal::<Document>::new();
    for n in 0..writers {
        let (mut own, mut writer) = (Causal::<Document>::new(), Writer::new(id(n)));
        for turn in 0..if n == 0 { 3 } else { 1 } {
            let (delta, _) = own.edit(&mut writer, |root| root.g_counter("field").increment(1));
            if turn != 1 {
                state.merge(delta);
            }
        }
    }
    Box::new(move |_| assert_eq!(black_box(&state).g_counter("field").unwrap().value(), u128::from(writers) + 2))
}

pub(super) fn crowded_key(size: u64) -> Call {
    let (mut state, _) = map_of(size);
    for n in 1..40 {
        state.merge(Causal::<Document>::new().edit(&mut Writer::new(id(n)), |root| write(root, 0)).0);
    }
    Box::new(move |_| assert_eq!(black_box(&state).lww_map("field").unwrap().len() as u64, size))
}

/// One step has overwritten all keys.
pub(super) fn long_step(size: u64) -> Call {
    let ((mut state, mut writer), mut history) = (map_of(size), History::new(10));
    let set = |root: &mut Edit<'_, Document>, key: u64, value: &str| {
        root.lww_map("field").insert(Timestamp::default(), key, value);
    };
    let set_all = |root: &mut Edit<'_, Document>| (0..size).for_each(|key| set(root, key, "long"));
    state.edit(&mut writer, |root| history.record(root, set_all)).1.keep();
    let mut call = move |key| {
        state.edit(&mut writer, |root| history.record(root, |root| set(root, key, "short"))).1.keep();
        assert!(state.edit(&mut writer, |root| history.undo(root)).1.keep());
    };
    // The long step has paid for one pass over it.
    (0..3).for_each(&mut call);
    Box::new(call)
}
