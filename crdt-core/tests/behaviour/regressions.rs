//! Faults that were found, each as its smallest case.

use crdt_core::{Causal, Merge, OrSet, ReplicaId, Writer};

use crate::replica::{Replica, done};

/// Replica 2 gets the removal before the second insert. That insert's delta then brings no dot which is not seen, but it
/// retires the first one: the merge changed the state and answered that it had not.
#[test]
fn a_late_delta_that_only_retires_counts_as_growth() {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut author = Causal::<OrSet<u8>>::new();
    let (first, _) = author.edit(&mut writer, |set| set.insert(1));
    let (second, _) = author.edit(&mut writer, |set| set.insert(1));
    let (removal, _) = author.edit(&mut writer, |set| set.remove(&1));

    let mut late = Causal::<OrSet<u8>>::new();
    assert!(late.merge(&first) && late.merge(&removal) && late.contains(&1));
    let mut by_value = late.clone();
    let mut by_state = late.clone();
    assert!(late.merge(&second) && !late.contains(&1));
    assert!(by_value.merge(second) && !by_value.contains(&1));
    assert!(by_state.merge(&author) && !by_state.contains(&1));
    assert_eq!(late, author);
}

/// The specification forgot a removal once a removal further out had covered it. So it believed that the last edit still saw
/// the write of replica 1, and wrote over that one.
#[test]
fn a_removal_that_is_covered_later_still_counts_for_edits_that_saw_it() {
    use crdt_core::laws::op::MapOp::{At, Remove};
    use crdt_core::laws::op::RegisterOp::{Write, WriteOverFirst};
    use crdt_core::laws::{History, Step, Store, replay_subject};
    use crdt_core::{MvRegister, OrMap};

    let steps = vec![
        Step::Edit(2, At(1, At("a".into(), Write(1)))),
        Step::Edit(1, At(1, At("a".into(), Write(1)))),
        Step::Edit(1, At(1, Remove("a".into()))),
        Step::Resend { to: 2 },
        Step::Edit(1, Remove(1)),
        Step::Resend { to: 2 },
        Step::Edit(2, At(1, At("a".into(), WriteOverFirst(1)))),
    ];
    replay_subject::<Store<OrMap<u64, OrMap<String, MvRegister<u8>>>>>(&History {
        replicas: 3,
        causes_first: true,
        steps,
    });
}

/// The rollback of a second move passes the place where the item was inserted, and the list remembers that place. The law
/// wanted the next move to have the same bytes as without the failure, which only the same memory can give.
#[test]
fn a_failed_move_leaves_the_list_and_the_next_move_as_a_reader_sees_them() {
    use crdt_core::laws::op::ListOp::{At, Insert, Move, Remove};
    use crdt_core::laws::op::RegisterOp::{Clear, Write};
    use crdt_core::laws::{History, Step, Store, replay_subject};
    use crdt_core::{List, MvRegister};

    let steps = vec![
        Step::Edit(0, Move(0, 255)),
        Step::Edit(0, Insert(0, Write(1))),
        Step::Edit(0, Insert(0, Write(1))),
        Step::Resend { to: 2 },
        Step::Edit(0, At(0, Clear)),
        Step::Resend { to: 2 },
        Step::Edit(2, Move(1, 255)),
        Step::Edit(0, At(0, Write(1))),
        Step::Edit(0, Insert(0, Write(1))),
        Step::Edit(0, Move(0, 128)),
        Step::Edit(0, Insert(0, Write(1))),
        Step::Edit(2, Remove(0)),
        Step::Reencode(2),
        Step::Edit(0, Remove(0)),
        Step::Edit(2, Insert(0, Write(1))),
        Step::Edit(2, Move(0, 0)),
    ];
    replay_subject::<Store<List<MvRegister<u8>>>>(&History { replicas: 3, causes_first: true, steps });
}

/// The array listed the item, and its pointer led to nothing.
#[test]
fn an_item_of_json_whose_value_was_removed_is_null_by_its_pointer_too() {
    use crdt_core::{Json, Timestamp, Value};

    let [mut alice, mut bob] = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let (mut a, mut b, now) = (Causal::<Json>::new(), Causal::<Json>::new(), Timestamp::new(1, 0));
    let _ = a.try_edit(&mut alice, |json| json.set(now, "/list", Value::List(vec![1.into()]))).unwrap();
    b.merge(a.try_edit(&mut alice, |json| json.set(now, "/list/0", 2)).unwrap().0);
    a.merge(b.try_edit(&mut bob, |json| json.set(now, "/list", Value::List(vec![]))).unwrap().0);
    assert_eq!(a.get("/list"), Some(Value::List(vec![Value::Null])));
    assert_eq!(a.get("/list/0"), Some(Value::Null));
}

#[test]
fn retiring_each_dot_of_a_document_leaves_its_voters() {
    let mut replica = Replica::<crdt_core::Document>::new(1);
    let _ = replica.edit(|doc| {
        doc.g_set(crdt_core::Document::VOTERS).insert(7);
        doc.counter("n").add(1);
    });
    let live = replica.state.live();
    let _ = replica.edit(|doc| live.iter().for_each(|dot| doc.retire(dot)));
    assert!(replica.state.live_len() == 1 && replica.state.g_set(crdt_core::Document::VOTERS).is_some());
}

#[test]
fn no_nested_cursor_removes_the_voters() {
    use crdt_core::clocks::Dot;
    use crdt_core::{Document, Edit};
    let removals: [fn(&mut Edit<'_, Document>, Dot); 4] = [
        |doc, dot| doc.counter("n").retire(dot),
        |doc, dot| doc.record("inner").retire(dot),
        |doc, dot| doc.g_set(Document::VOTERS).retire(dot),
        |doc, _| _ = doc.g_set(Document::VOTERS).retire_all(),
    ];
    let left = removals.map(|remove| {
        let mut replica = Replica::<Document>::new(1);
        let _ = replica.edit(|doc| _ = doc.g_set(Document::VOTERS).insert(7));
        let dot = replica.state.live().iter().next().unwrap();
        let _ = replica.edit(|doc| remove(doc, dot));
        replica.state.live_len()
    });
    assert_eq!(left, [1; 4]);
}

/// Ann's undos copy both insertions of the 7, each time under a new id of hers, and beside an element of Bob's.
#[test]
fn own_copies_stay_apart_when_they_come_back_with_entries_of_others() {
    let [mut ann, mut bob] = [1, 2].map(Replica::<OrSet<u8>>::new);
    let mut history = crdt_core::undo::History::new(9);
    let _ = ann.edit(|set| done(history.record(set, |set| set.insert(7)).keep()));
    let _ = bob.edit(|set| done(set.insert(7)));

    for number in [3, 4] {
        let _ = bob.edit(|set| done(set.insert(number)));
        ann.state.merge(&bob.state);
        ann.writer = Writer::new(ReplicaId::from_u128(number.into()));
        history.end_step();
        let _ = ann.edit(|set| done(history.record(set, |set| set.clear()).keep()));
        let _ = ann.edit(|set| assert!(history.undo(set).keep()));
    }

    let _ = ann.edit(|set| assert!(history.undo(set).keep()));
    assert!(ann.state.contains(&7));
}
