use std::sync::mpsc::channel;

use futures_util::future::BoxFuture;
use tokio::time::timeout;

use super::*;
use crate::persistence::MemoryStorage;
use crate::relay::base::budget::Budget;
use crate::relay::base::memory_limit::MemoryLimit;
use crate::relay::documents::Start;

/// A relay without peers.
struct Lone;

impl Replication for Lone {
    fn may_open(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }

    fn start(&self, document: ScopeId, start: Start<'_>) -> Result<RelayNode, NodeError> {
        start(Config::new(document))
    }

    fn may_serve<'a>(&'a self, _: ScopeId, _: &'a (dyn Fn() -> bool + Sync)) -> BoxFuture<'a, bool> {
        self.may_open()
    }

    fn link(&self, _: ScopeId, _: &RelayNode, _: Who) -> Vec<Service> {
        Vec::new()
    }

    fn outbox(&self, _: &RelayNode, _: &crate::relay::documents::charge::Charge) -> Option<Box<dyn Outbox>> {
        None
    }

    fn changed(&self, _: ScopeId) {}

    fn sent(&self, _: ScopeId) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// Opens a document on an empty store in memory, without versions.
fn in_memory(scope: ScopeId) -> Result<Option<Started>, NodeError> {
    crate::drive::node::Node::open(MemoryStorage::new(), Config::new(scope)).map(|node| Some((node, None)))
}

fn scope(name: &str) -> ScopeId {
    ScopeId::named(name)
}

/// Awaits a future, and fails the test if it hangs.
async fn soon<R>(what: impl Future<Output = R>) -> R {
    timeout(Duration::from_secs(20), what).await.expect("nobody waits for a store of somebody else")
}

/// One lock was held while a store opened: a slow one stopped all documents.
#[tokio::test(flavor = "multi_thread")]
async fn a_slow_store_stops_nobody_else() {
    let (go, gone) = channel::<()>();
    let gone = Mutex::new(gone);
    let opener = move |wanted| {
        if wanted == scope("slow") {
            gone.lock().unwrap().recv().unwrap();
        }
        in_memory(wanted)
    };

    let documents = Arc::new(OpenDocuments::new(Arc::new(opener), 3, Arc::new(Lone)));
    let first = soon(documents.enter(scope("open"), Who::Client)).await.unwrap().unwrap();
    let slow: Vec<_> = (0..2)
        .map(|_| {
            let documents = Arc::clone(&documents);
            tokio::spawn(async move { documents.enter(scope("slow"), Who::Client).await })
        })
        .collect();

    tokio::time::sleep(Duration::from_millis(50)).await;
    let again = soon(documents.enter(scope("open"), Who::Client)).await.unwrap().unwrap();
    assert_eq!(first.node().id(), again.node().id(), "one store, one replica");
    let other = soon(documents.enter(scope("other"), Who::Client)).await.unwrap().unwrap();

    // The slow one has the third place.
    assert!(soon(documents.enter(scope("too many"), Who::Client)).await.unwrap().is_none());
    drop(other);
    assert!(soon(documents.enter(scope("in its place"), Who::Client)).await.unwrap().is_some());
    go.send(()).unwrap();

    let mut ids = Vec::new();
    for slow in slow {
        ids.push(soon(slow).await.unwrap().unwrap().unwrap().node().id());
    }

    assert_eq!(ids[0], ids[1], "both wait for one opening");
    soon(documents.close()).await.unwrap();
    assert!(soon(documents.enter(scope("open"), Who::Client)).await.unwrap().is_none());
    assert!(first.node().core.is_closed());
}

#[tokio::test]
async fn what_is_not_opened_is_not_remembered() {
    let documents = OpenDocuments::new(Arc::new(|_| Ok(None)), 3, Arc::new(Lone));
    for number in 0..100 {
        assert!(documents.enter(scope(&number.to_string()), Who::Client).await.unwrap().is_none());
    }
    assert_eq!(documents.0.slots(|slots| slots.as_ref().map(BTreeMap::len)), Some(0));
}

#[tokio::test]
async fn a_document_that_everybody_left_is_closed_after_a_while_and_an_empty_one_at_once() {
    let documents = OpenDocuments::new(Arc::new(in_memory), 3, Arc::new(Lone));
    let used = documents.enter(scope("used"), Who::Client).await;
    let empty = documents.enter(scope("empty"), Who::Client).await;
    let used = used.unwrap().unwrap();
    let empty = empty.unwrap().unwrap();
    let _ = used.node().edit(|_| ()).await;
    used.node().edit(|document| document.register("a").write("b")).await.unwrap();
    documents.close_idle(Duration::ZERO, u64::MAX).await;
    assert_eq!(documents.len(), 2, "somebody is in both");
    drop((used, empty));
    documents.close_idle(Duration::from_hours(1), u64::MAX).await;
    assert!(documents.has(scope("used")) && !documents.has(scope("empty")));
    documents.close_idle(Duration::ZERO, u64::MAX).await;
    assert_eq!(documents.len(), 0);
}

#[tokio::test]
async fn for_memory_the_document_that_was_left_first_is_closed_and_none_that_is_in_use() {
    let documents = OpenDocuments::new(Arc::new(in_memory), 9, Arc::new(Lone));
    let names = ["used", "first", "second"];
    let hour = Duration::from_hours(1);
    let mut guests = Vec::new();
    for name in names {
        let guest = documents.enter(scope(name), Who::Client).await.unwrap().unwrap();
        guest.node().edit(|document| document.register("a").write("b".repeat(100_000))).await.unwrap();
        guests.push(guest);
    }

    soon(async {
        while documents.close_idle(hour, 0).await < 600_000 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;

    guests.remove(1);
    let all = documents.close_idle(hour, u64::MAX).await;
    guests.remove(1);
    documents.close_idle(hour, all - 1).await;
    assert_eq!(names.map(|name| documents.has(scope(name))), [true, false, true]);
    documents.close_idle(hour, 0).await;
    assert_eq!(names.map(|name| documents.has(scope(name))), [true, false, false]);
}

#[tokio::test]
async fn tidying_passes_over_documents_in_which_nothing_happens() {
    let documents = OpenDocuments::new(Arc::new(in_memory), 100, Arc::new(Lone));
    let mut guests = Vec::new();
    for number in 0..100 {
        guests.push(documents.enter(scope(&number.to_string()), Who::Client).await.unwrap().unwrap());
    }

    let dirty_after_tidying = async || {
        let bytes = documents.close_idle(Duration::from_hours(1), u64::MAX).await;
        let dirty = documents.0.dirty.take();
        dirty.iter().for_each(|document| documents.0.dirty.mark(*document));
        tokio::time::sleep(Duration::from_millis(5)).await;
        (Vec::from_iter(dirty), bytes)
    };

    let at_rest = async || loop {
        if let (dirty, bytes) = dirty_after_tidying().await
            && dirty.is_empty()
        {
            break bytes;
        }
    };

    let before = soon(at_rest()).await;
    guests[7].node().edit(|document| document.register("a").write("b".repeat(100_000))).await.unwrap();
    assert!(soon(at_rest()).await > before + 100_000);
    guests.remove(7);
    assert!(dirty_after_tidying().await.0.contains(&scope("7")), "its time runs out");
    documents.close_idle(Duration::ZERO, u64::MAX).await;
    assert_eq!((documents.len(), soon(at_rest()).await), (99, before / 100 * 99));
}

#[tokio::test]
async fn a_document_that_was_closed_from_inside_is_opened_anew() {
    let documents = OpenDocuments::new(Arc::new(in_memory), 1, Arc::new(Lone));
    let guest = documents.enter(scope("a"), Who::Client).await.unwrap().unwrap();
    RelayNode::clone(guest.node()).close().await.unwrap();
    let anew = documents.enter(scope("a"), Who::Client).await.unwrap().unwrap();
    assert!(!anew.node().core.is_closed());
}

#[tokio::test]
async fn a_client_that_outlasts_the_shutdown_is_not_told_of_a_failed_store() {
    let documents = OpenDocuments::new(Arc::new(in_memory), 1, Arc::new(Lone));
    let guest = documents.enter(scope("a"), Who::Client).await.unwrap().unwrap();
    soon(documents.close()).await.unwrap();
    assert_eq!(guest.close_reason(), CloseReason::SHUTDOWN);
}

#[tokio::test]
async fn a_client_whose_document_has_no_memory_to_wake_is_not_told_of_a_failed_store() {
    let folder = tempfile::tempdir().unwrap();
    let repository = Arc::new(Repository::new(folder.path().to_owned(), 1).unwrap());
    let budget = Budget::default();
    budget.set_limits(MemoryLimit(Some(1 << 30)), None);
    let documents = OpenDocuments::new(Arc::new(in_memory), 1, Arc::new(Lone));
    documents.admit_by(&Admission::new(repository, budget.clone()));

    let guest = documents.enter(scope("a"), Who::Client).await.unwrap().unwrap().for_link();
    let core = guest.node().core.driver();
    soon(async {
        while !core.is_asleep() {
            core.fall_asleep();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;

    let _others = budget.charge_resident(budget.max());
    assert!(guest.loader.wake_or_give_up().await.is_none());
    assert_eq!(guest.close_reason(), CloseReason::MEMORY_SHORT);
}
