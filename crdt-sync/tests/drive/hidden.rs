//! Conflicts and migrations on running nodes.

use std::time::Duration;

use crdt_core::plain::{Shape, Type};
use crdt_core::{Document, EditError, Timestamp};
use crdt_sync::drive::Node;
use crdt_sync::{Event, MemoryStorage};

fn pair() -> [Node<Document>; 2] {
    [(); 2].map(|()| Node::open(MemoryStorage::new(), crate::config()).unwrap())
}

fn carry(from: &Node<Document>, to: &Node<Document>) {
    to.import(&from.export_all().unwrap().wait().unwrap()).unwrap().wait().unwrap();
}

#[test]
fn a_node_tells_of_its_overruled_edit_and_a_later_watcher_finds_it() {
    let [here, there] = pair();
    here.edit(|doc| doc.lww("day").write(Timestamp::new(1, 0), "Monday")).wait().unwrap();
    there.edit(|doc| doc.lww("day").write(Timestamp::new(2, 0), "Friday")).wait().unwrap();
    let mut events = here.subscribe();
    assert_eq!(here.watch_conflicts(Shape::new(Type::Any)), []);
    carry(&there, &here);
    let told = std::iter::from_fn(|| events.wait(Duration::from_mins(1)))
        .find_map(|event| if let Event::Conflicts(told) = event { Some(told) } else { None })
        .unwrap();
    assert_eq!([&told[0].written, &told[0].shown].map(|it| it.to_value()), ["Monday".into(), "Friday".into()]);
    carry(&here, &there);
    assert_eq!(there.watch_conflicts(Shape::new(Type::Any)), told);
}

#[test]
fn a_migration_that_two_nodes_run_counts_once() {
    let [here, there] = pair();
    let migrate = |node: &Node<Document>| {
        node.migrate("title", |_, new| {
            new.text("title").push("Plan");
            Ok::<_, EditError>(())
        })
    };
    assert_eq!([&here, &there, &here].map(migrate), [Ok(true), Ok(true), Ok(false)]);
    carry(&there, &here);
    assert_eq!(here.read(crdt_core::plain::read).get("title").unwrap().to_value(), "Plan".into());
}
