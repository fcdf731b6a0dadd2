//! The numbers of a real exchange, as a recorder sees them.
#![cfg(all(feature = "drive", feature = "metrics"))]

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crdt_core::OrSet;
use crdt_sync::drive::{Node, blocking};
use crdt_sync::metrics::{
    Counter, CounterFn, Gauge, GaugeFn, Histogram, HistogramFn, Key, KeyName, Metadata, Recorder, SharedString, Unit,
    set_global_recorder,
};
use crdt_sync::monitoring::{RepairTier, Tier};
use crdt_sync::sans_io::{Now, Replica};
use crdt_sync::store::{Batch, Loaded, LogRecord, Storage, StorageError};
use crdt_sync::{Ack, Config, Level, MemoryStorage, ScopeId, Voters};

#[derive(Default)]
struct Value(Mutex<f64>);

impl Value {
    fn add(&self, by: f64) {
        *self.0.lock().unwrap() += by;
    }
}

impl CounterFn for Value {
    fn increment(&self, by: u64) {
        self.add(by as f64);
    }

    fn absolute(&self, _: u64) {
        unreachable!("counters of several nodes add up");
    }
}

/// It counts what was recorded.
impl HistogramFn for Value {
    fn record(&self, seconds: f64) {
        assert!((0.0..20.0).contains(&seconds), "{seconds}");
        self.add(1.0);
    }
}

impl GaugeFn for Value {
    fn increment(&self, by: f64) {
        self.add(by);
    }

    fn decrement(&self, by: f64) {
        self.add(-by);
    }

    fn set(&self, _: f64) {
        unreachable!("gauges of several nodes add up");
    }
}

/// Keeps every value under its name and labels.
#[derive(Clone, Default)]
struct Notes {
    values: Arc<Mutex<BTreeMap<String, Arc<Value>>>>,
    units: Arc<Mutex<BTreeMap<String, Option<Unit>>>>,
}

impl Notes {
    fn value(&self, key: &Key) -> Arc<Value> {
        let labels: String = key.labels().map(|label| format!(" {}={}", label.key(), label.value())).collect();
        self.values.lock().unwrap().entry(format!("{}{labels}", key.name())).or_default().clone()
    }

    fn read(&self, name: &str) -> f64 {
        let values = self.values.lock().unwrap();
        let value = values.get(name).unwrap_or_else(|| panic!("{name} is none of {:?}", values.keys()));
        *value.0.lock().unwrap()
    }
}

impl Recorder for Notes {
    fn describe_counter(&self, key: KeyName, unit: Option<Unit>, _: SharedString) {
        self.units.lock().unwrap().insert(key.as_str().into(), unit);
    }

    fn describe_gauge(&self, key: KeyName, unit: Option<Unit>, _: SharedString) {
        self.units.lock().unwrap().insert(key.as_str().into(), unit);
    }

    fn describe_histogram(&self, key: KeyName, unit: Option<Unit>, _: SharedString) {
        self.units.lock().unwrap().insert(key.as_str().into(), unit);
    }

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.value(key))
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.value(key))
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::from_arc(self.value(key))
    }
}

fn soon(what: &str, mut done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !done() {
        assert!(start.elapsed() < Duration::from_mins(1), "{what}: not even after {:?}", start.elapsed());
        std::thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn a_recorder_sees_the_numbers_of_an_exchange() {
    if crate::passed_in_own_process() {
        return;
    }
    let notes = Notes::default();
    assert!(set_global_recorder(notes.clone()).is_ok(), "the only one in this program");
    let open = |config| Node::<OrSet<String>>::open(MemoryStorage::new(), config).unwrap();
    let node = || open(Config::new(ScopeId::from_bytes([8; 16])));
    let (a, b) = (node(), node());
    (0..50u64).for_each(|key| a.edit(|set| set.insert(key.to_string())).wait().map(drop).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let listening = blocking::listen(&a, listener).unwrap();
    let connection = blocking::connect(&b, address).unwrap();
    soon("a repair brings them", || b.read(|set| set.len()) == 50);
    b.edit(|set| set.insert("50")).wait().unwrap();
    assert!(b.spread(1, Duration::from_mins(1)).wait());
    soon("both links", || notes.read("crdt_sync_links") == 2.0);
    soon("a knows that b has all", || a.behind() == 0 && b.behind() == 0);
    soon("no lag is left", || notes.read("crdt_sync_lag_dots") == 0.0);

    let soon_after = Duration::from_secs(10);
    a.edit(|set| set.insert("51")).acked(Ack::Peers(1), soon_after).wait().unwrap();
    a.read_at(Level::session(), soon_after, |set| set.len()).wait().unwrap();
    a.read_at(Level::quorum(), soon_after, |set| set.len()).wait().unwrap_err();
    for counted in ["acks outcome=acked", "reads level=quorum achieved=nothing outcome=refused"] {
        assert_eq!(notes.read(&format!("crdt_sync_{counted}")), 1.0, "{counted}");
    }
    // What it got depends on what the other node has said by then.
    let got = ["session", "stable"].map(|got| format!("crdt_sync_reads level=session achieved={got} outcome=met"));
    assert_eq!(notes.values.lock().unwrap().keys().filter(|name| got.contains(name)).count(), 1);
    assert_eq!(notes.read("crdt_sync_ask_seconds"), 1.0, "the edit waited for the other node");
    soon("both are well", || notes.read("crdt_sync_health state=well") == 2.0);
    soon("both are ready", || notes.read("crdt_sync_ready") == 2.0);
    // One of three voters, alone.
    let voters = Voters::new((1..=3).map(crdt_core::ReplicaId::from_u128)).unwrap();
    let alone = open(Config { voters: Some(voters), ..Config::new(ScopeId::from_bytes([9; 16])) });
    soon("it says so", || notes.read("crdt_sync_health state=unwell") == 1.0);
    alone.commit(Duration::from_millis(20), |set| Ok::<_, ()>(set.insert("1"))).wait().unwrap_err();
    assert_eq!(notes.read("crdt_sync_commits outcome=no_majority"), 1.0);
    drop(alone);
    soon("it is gone", || notes.read("crdt_sync_health state=unwell") == 0.0);
    soon("b has it, too", || a.behind() == 0 && b.behind() == 0);

    // What the machines counted is what was recorded, by tier and outcome.
    let whole =
        |counted: &dyn Fn(&crdt_sync::monitoring::Stats) -> u64| (counted(&a.stats()) + counted(&b.stats())) as f64;
    for (tier, name) in [(Tier::Push, "push"), (Tier::Repair, "repair"), (Tier::Control, "control")] {
        let name = |what: &str, way: &str| format!("crdt_sync_traffic_{what} direction={way} tier={name}");
        soon("bytes sent", || notes.read(&name("bytes", "sent")) == whole(&|stats| stats.sent_by(tier).bytes));
        soon("bytes received", || {
            notes.read(&name("bytes", "received")) == whole(&|stats| stats.received_by(tier).bytes)
        });
        assert!(notes.read(&name("messages", "sent")) > 0.0, "{tier:?}");
    }
    let by_state = ["log", "sketch", "live_set", "whole"];
    let repaired: f64 = by_state.iter().map(|by| notes.read(&format!("crdt_sync_repairs outcome={by}"))).sum();
    assert!(repaired >= 2.0, "each side counts the one that brought the edits");
    let counted = RepairTier::ALL.iter().skip(1);
    assert_eq!(repaired, counted.map(|by| whole(&|stats| stats.repairs_by(*by))).sum::<f64>());
    assert_eq!(notes.read("crdt_sync_records what=fresh"), whole(&|stats| stats.records_fresh));
    assert!(notes.read("crdt_sync_records what=fresh") >= 1.0);
    assert!(notes.read("crdt_sync_log_bytes") > 0.0);
    assert_eq!(notes.read("crdt_sync_parked_records"), 0.0);
    assert_eq!(notes.units.lock().unwrap()["crdt_sync_traffic_bytes"], Some(Unit::Bytes));
    assert_eq!(notes.units.lock().unwrap().len(), 22, "each is described");

    #[cfg(feature = "policy")]
    {
        use crdt_sync::drive::policy::{Policies, Policy};
        let policies = Policies::builder().otherwise(Policy::new(Level::eventual())).build(&a).unwrap();
        a.session().unwrap().with(policies.of("any")).read(soon_after, |set| set.len()).wait().unwrap();
        let rule = &policies.report()[0].pattern;
        assert_eq!(notes.read(&format!("crdt_sync_policy_calls rule={rule} outcome=met")), 1.0);
        assert_eq!(notes.read(&format!("crdt_sync_policy_seconds rule={rule}")), 1.0);
    }

    // The only voter, whose store lacks a commit.
    let mut config = Config { keep_fresh: Some(Duration::from_secs(1)), ..Config::new(ScopeId::from_bytes([7; 16])) };
    let (id, mut store) = (crdt_core::ReplicaId::from_u128(1), MemoryStorage::new());
    config.voters = Some(Voters::new([id]).unwrap());
    let mut first =
        Replica::<OrSet<String>>::open(Loaded::default(), config.clone(), id, [0; 32], Now::default()).unwrap();
    store.commit(&[first.poll_persist().unwrap().batch]).unwrap();
    let voter = Node::<OrSet<String>>::open(LacksACommit(store), config).unwrap();
    assert_eq!(notes.read("crdt_sync_violations kind=rolled_back"), 1.0);
    assert_eq!(notes.read("crdt_sync_violations kind=diverged"), 0.0);
    assert!(notes.read("crdt_sync_lag_seconds") >= 1.0, "it was recorded");
    drop(voter);

    // An edit that nobody hears of is a lag, and nodes that are gone contribute nothing.
    drop((connection, listening));
    b.edit(|set| set.insert("51")).wait().unwrap();
    soon("one behind", || notes.read("crdt_sync_lag_dots") == 1.0);
    a.close().wait().unwrap();
    b.close().wait().unwrap();
    soon("nothing is left of the levels", || {
        ["lag_dots", "links", "log_bytes", "held_bytes"].iter().all(|of| notes.read(&format!("crdt_sync_{of}")) == 0.0)
    });
}

struct LacksACommit(MemoryStorage);

impl Storage for LacksACommit {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        Ok(Loaded { commits_missing: 1, ..self.0.load()? })
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        self.0.commit(batches)
    }

    fn records(&self, dots: &crdt_core::clocks::DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.0.records(dots, bytes_max)
    }
}
