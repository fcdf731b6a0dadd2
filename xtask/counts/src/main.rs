//! Does each basic operation of crdt-core, for callgrind to count. Prints a line for each: its name, and how often it was done.

mod meter;

use std::hint::black_box;

use crdt_core::clocks::Dot;
use crdt_core::dot_store::DotStore;
use crdt_core::types::tree::Parent;
use crdt_core::{
    Causal, Counter, Delta, GCounter, GSet, HybridClock, LwwRegister, Merge, MvRegister, OrMap, OrSet, PnCounter,
    ReplicaId, Text, Timestamp, Tree, VersionVector, Writer,
};
use meter::{each, once};

/// How often an operation is done.
const TIMES: u64 = 500;
const REPLICAS: u64 = 100;

fn main() {
    clocks();
    counters();
    sets();
    registers();
    maps();
    text();
    trees();
}

/// A number that looks random. No two seeds give the same one.
fn scattered(seed: u64) -> u64 {
    let bits = (seed + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (bits ^ bits >> 31).wrapping_mul(0xbf58_476d_1ce4_e5b9).rotate_left(32)
}

fn id(number: u64) -> ReplicaId {
    ReplicaId::from_u128(u128::from(scattered(number)) << 64 | u128::from(number))
}

fn stamp(n: u64) -> Timestamp {
    Timestamp::new(1_767_225_600_000 + n, 0)
}

fn clocks() {
    let mut clock = HybridClock::new(500);
    each("clock/tick", TIMES, |n| clock.tick(stamp(n / 4).ms()));
    each("clock/observe", TIMES, |n| clock.observe(stamp(n).ms(), stamp(n + 1)));

    let version = |ahead| VersionVector::from_iter((0..REPLICAS).map(|n| (id(n), 1 + n % 2 * ahead)));
    let (mut mine, theirs) = (version(0), version(1));
    once("version/compare", REPLICAS, || mine.compare(&theirs));
    once("version/merge", REPLICAS, || mine.merge(&theirs));
    each("version/raise", TIMES, |n| mine.raise(id(7), n + 3));
}

fn counters() {
    let (me, mut up, mut both) = (id(7), GCounter::new(), PnCounter::new());
    each("g-counter/increment", TIMES, |_| up.increment(me, 1));
    each("pn-counter/decrement", TIMES, |_| both.decrement(me, 1));

    let [mut mine, theirs] = [0, REPLICAS].map(|seed| {
        let mut counter = GCounter::new();
        (0..REPLICAS).for_each(|n| _ = counter.increment(id(n), 1 + scattered(seed + n) % 100));
        counter
    });
    once("g-counter/merge", REPLICAS, || mine.merge(&theirs));
    each("g-counter/increment-among-others", TIMES, |_| mine.increment(me, 1));

    let mut counter = Subject::<Counter>::new("counter");
    counter.edits("add", |counter, n| counter.add(n as i64 % 5 + 1));
    counter.states();
}

fn sets() {
    let mut grown = GSet::<u64>::new();
    each("g-set/insert", TIMES, |n| grown.insert(scattered(n)));

    let mut set = Subject::<OrSet<u64>>::new("set");
    set.edits("insert", |set, n| _ = set.insert(scattered(n)));
    each("set/contains", TIMES, |n| set.state.contains(&scattered(2 * n)));
    set.states();
    set.edits("remove", |set, n| assert_eq!(set.remove(&scattered(n * 7 % TIMES)), 1));

    // Only the first read sorts, so the two counts are equal.
    for len in [10, 10_000] {
        let mut unchanged = Causal::<OrSet<u64>>::new();
        let fill = format!("set/fill-{len}-in-one-edit");
        let mut writer = Writer::new(id(1));
        let _ =
            once(&fill, len, || unchanged.edit(&mut writer, |set| (0..len).for_each(|n| _ = set.insert(scattered(n)))));
        black_box(unchanged.iter().next());
        each(&format!("set/first-of-{len}"), TIMES, |_| black_box(&unchanged).iter().next());
    }
}

fn registers() {
    let (me, mut alone) = (id(1), LwwRegister::<u64>::new());
    each("lww-register/write-alone", TIMES, |n| alone.write_alone(stamp(n), me, n));
    each("lww-register/get", TIMES, |_| black_box(&alone).get());
    Subject::<MvRegister<u64>>::new("mv-register").edits("write", |register, n| register.write(n));

    let write = |n| Causal::<MvRegister<u64>>::new().edit(&mut Writer::new(id(n)), |register| register.write(n)).0;
    let writes = Vec::from_iter((0..REPLICAS).map(write));
    let mut all = Causal::<MvRegister<u64>>::new();
    each("mv-register/merge-concurrent", REPLICAS, |n| all.merge(&writes[n as usize]));
}

fn maps() {
    let keys = Vec::from_iter((0..TIMES).map(|n| format!("key-{n:05}")));
    let key = |n: u64| keys[(n * 7 % TIMES) as usize].clone();
    let mut map = Subject::<OrMap<String, LwwRegister<u64>>>::new("map");
    map.edits("insert", |map, n| map.entry(key(n)).write(stamp(n), n));
    each("map/get", TIMES, |n| map.state.get(&keys[n as usize]).and_then(LwwRegister::get).copied());
    map.states();
    map.edits("overwrite", |map, n| map.entry(key(n)).write(stamp(TIMES + n), n));
}

fn text() {
    // Twenty keys at one place, then at another.
    let place = |n: u64, len: u64| (scattered(n / 20) % (len + 1)) as usize;
    let mut text = Subject::<Text>::new("text");
    text.edits("type", |text, n| text.insert(place(n, n - n % 20) + n as usize % 20, "x"));
    text.states();
    let passage = "ten signs ".repeat(10);
    text.edits("paste", |text, n| text.insert(place(20 * n, TIMES), &passage));
    text.edits("backspace", |text, n| {
        let at = place(n, 50 * TIMES) + 20 - n as usize % 20;
        text.remove(at..=at);
    });
}

fn trees() {
    let mut tree = Subject::<Tree<LwwRegister<u64>>>::new("tree");
    let mut nodes: Vec<Dot> = Vec::new();
    // A parent is older than its child, so no move closes a cycle.
    let parent = |older: &[Dot], seed| match older.len() {
        0 => Parent::Root,
        len => Parent::Node(older[scattered(seed) as usize % len]),
    };
    tree.edits("create", |tree, n| nodes.push(tree.create(parent(&nodes, n), 0).expect("the parent exists")));
    tree.edits("move", |tree, n| {
        let (older, node) = (&nodes[..n as usize], nodes[n as usize]);
        tree.move_to(node, parent(older, TIMES + n), 0).expect("no cycle");
    });
    tree.states();
    // The shape is worked out when it is first read.
    let loaded = Causal::<Tree<LwwRegister<u64>>>::decode(&tree.state.encode()).expect("its own bytes");
    once("tree/first-read", TIMES, || loaded.child_count(Parent::Root));
}

/// A replica of one data type. The counts of its whole state are divided by [`TIMES`], too.
struct Subject<S: DotStore> {
    name: &'static str,
    state: Causal<S>,
    writer: Writer,
}

impl<S: DotStore> Subject<S> {
    fn new(name: &'static str) -> Self {
        Self { name, state: Causal::new(), writer: Writer::new(id(1)) }
    }

    /// Counts an edit, and each step of its delta to another replica.
    fn edits(&mut self, edit: &str, mut make: impl FnMut(&mut S::Cursor<'_>, u64)) {
        let name = |step| format!("{}/{edit}{step}", self.name);
        let (mut other, mut deltas) = (self.state.clone(), Vec::with_capacity(TIMES as usize));
        each(&name(""), TIMES, |n| deltas.push(self.state.edit(&mut self.writer, |cursor| make(cursor, n)).0));
        each(&name("/encode"), TIMES, |n| deltas[n as usize].encode());
        let bytes = Vec::from_iter(deltas.iter().map(Delta::encode));
        each(&name("/decode"), TIMES, |n| Delta::<S>::decode(&bytes[n as usize]).expect("its own bytes"));
        each(&name("/merge"), TIMES, |n| other.merge(&deltas[n as usize]));
        assert!(other.encode() == self.state.encode(), "{} differs after the merge", name(""));
    }

    /// Counts what is done with the whole state.
    fn states(&self) {
        let name = |step| format!("{}/state/{step}", self.name);
        let bytes = once(&name("encode"), TIMES, || self.state.encode());
        once(&name("decode"), TIMES, || Causal::<S>::decode(black_box(&bytes)).expect("its own bytes"));
        let mut other = Causal::<S>::new();
        once(&name("merge"), TIMES, || assert!(other.merge(&self.state)));
    }
}
