//! Many nodes on the same threads.

use std::collections::HashSet;
use std::sync::mpsc::channel;
use std::thread;

use crdt_sync::drive::{Workers, tcp};

use super::*;

const LONG: Duration = Duration::from_mins(1);

fn node_on(workers: &Workers) -> Node<Names> {
    Node::open_on(workers, MemoryStorage::new(), config()).unwrap()
}

async fn link(from: &Node<Names>, to: &Node<Names>) -> [tcp::Service; 2] {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    [tcp::listen(to, listener, tcp::Security::Plain), tcp::connect(from, address, tcp::Security::Plain)]
}

#[test]
fn hundreds_of_nodes_store_and_keep_time_on_the_same_threads() {
    assert!(Workers::with_threads(0, 1).is_err() && Workers::with_threads(1, 0).is_err());
    let workers = Workers::with_threads(3, 2).unwrap();
    let nodes: Vec<_> = (0..300).map(|_| (node_on(&workers), channel())).collect();
    drop(workers);
    let mut threads = HashSet::new();
    let mut events: Vec<_> = nodes.iter().map(|(node, _)| node.subscribe()).collect();
    // Nobody waits for these edits, so only a timer stores them.
    nodes.iter().for_each(|(node, _)| drop(node.edit(|set| set.insert("milk"))));
    for ((node, (tell, told)), events) in nodes.into_iter().zip(&mut events) {
        while !matches!(events.wait(LONG).expect("its timer runs"), crdt_sync::Event::Durable(ticket) if ticket.0 > 1) {
        }
        node.with_store(move |store| tell.send((thread::current().id(), store.load().unwrap().live().len())).unwrap());
        drop(node);
        let (thread, entries) = told.try_recv().expect("dropping a node waits for its store");
        assert_eq!(entries, 1);
        threads.insert(thread);
    }
    assert!(threads.len() <= 2);
}

#[tokio::test]
async fn a_busy_node_with_many_links_takes_one_thread_of_each_kind() {
    let workers = Workers::with_threads(2, 2).unwrap();
    let [busy, writer, reader] = [(); 3].map(|()| node_on(&workers));
    let ((hold, held), (free, freed), (free_store, store_freed)) = (channel(), channel(), channel::<()>());
    busy.with_store(move |_| _ = store_freed.recv_timeout(2 * LONG));
    let holder = busy.clone();
    let holder = thread::spawn(move || holder.read(|_| hold.send(()).is_ok() && freed.recv_timeout(LONG).is_ok()));
    held.recv().unwrap();
    let mut links = Vec::new();
    for to in [&busy, &busy, &busy, &reader] {
        links.push(link(&writer, to).await);
    }
    writer.edit(|set| set.insert("milk")).await.unwrap();
    assert!(writer.spread(1, LONG).await);
    let _ = (free.send(()), free_store.send(()));
    assert!(holder.join().unwrap(), "the others were served only afterwards");
    assert!(writer.spread(2, LONG).await);
}

#[tokio::test]
async fn a_panic_on_a_shared_thread_ends_only_its_node() {
    let workers = Workers::with_threads(1, 1).unwrap();
    let [bad_store, writer, reader] = [(); 3].map(|()| node_on(&workers));
    bad_store.with_store(|_| panic!("in the store"));
    let config = Config { authorise: Some(Authorise::new(|_| panic!("in a frame"))), ..config() };
    let bad_link = Node::<Names>::open_on(&workers, MemoryStorage::new(), config).unwrap();
    let _links = (link(&writer, &bad_link).await, link(&writer, &reader).await);
    for node in [bad_store, bad_link] {
        assert!(node.until(LONG, |_| None::<()>).await.is_err());
        assert!(node.edit(|set| set.insert("late")).await.is_err());
    }
    writer.edit(|set| set.insert("milk")).await.unwrap();
    assert!(writer.spread(1, LONG).await);
}

#[test]
fn the_last_handles_may_be_dropped_on_a_shared_thread() {
    let workers = Workers::with_threads(1, 1).unwrap();
    let (one, other, (go, gone), (tell, told)) = (node_on(&workers), node_on(&workers), channel(), channel());
    let last = (one.clone(), other, workers);
    one.with_store(move |_| {
        gone.recv().unwrap();
        drop(last);
        tell.send(()).unwrap();
    });
    drop(one);
    go.send(()).unwrap();
    told.recv_timeout(LONG).unwrap();
}
