//! Much at one place, or in an order that nobody would choose: where each item moved all that were there already, forty
//! thousand took seconds.
//!
//! Nobody to compare with: the peers have no deltas that are grouped, and no counters that are removed exactly. So each is
//! compared with itself: what an item costs among forty thousand, beside what it costs among two thousand.

use crate::contestant::ours;
use crate::{Job, Row, Who};
use crdt_core::codec::{Encoder, Ids};
use crdt_core::types::map::LwwMap;
use crdt_core::types::set::RwSet;
use crdt_core::{Causal, Counter, Delta, Merge, OrMap, OrSet, Timestamp, Writer};

pub const SIZES: [usize; 2] = [2_000, 40_000];

type Flood = fn(&'static Row, u64) -> Job;
type Votes = OrMap<u8, Counter>;
type Sets = OrMap<u64, OrSet<u8>>;

pub fn jobs() -> Vec<Job> {
    let floods: [(Flood, _, _); 8] = [
        (group, "flood/group", "group deltas of two writers by turns, per delta"),
        (reversed, "flood/reversed", "merge votes of ±1 in reverse, per vote"),
        (remove, "flood/remove", "remove a key with votes of ±1, per vote"),
        (element, "flood/element", "remove an element that concurrent calls inserted, per call"),
        (rw_set, "flood/rw_set", "the same from an `RwSet`"),
        (lww_map, "flood/lww_map", "the same from an `LwwMap`"),
        (decode, "flood/decode", "decode keys whose dots descend, per key"),
        (backward, "flood/backward", "refuse crafted dots that descend, per dot"),
    ];
    let both = |(job, name, work): (Flood, _, _)| {
        Row::time(name, work).at_sizes(SIZES).map(|(row, size)| job(row, size as u64))
    };
    floods.into_iter().flat_map(both).collect()
}

fn group(row: &'static Row, count: u64) -> Job {
    let deltas = move || {
        let mut sets = [1, 2].map(|number| (Causal::<OrSet<u64>>::new(), ours::writer(number)));
        let insert = |n: u64| {
            let (set, writer) = &mut sets[n as usize % 2];
            set.edit(writer, |set| set.insert(n)).0
        };
        (0..count).map(insert).collect::<Vec<_>>()
    };
    let merge = |_: &_, deltas: &mut Vec<Delta<OrSet<u64>>>| {
        let mut group = Delta::new();
        deltas.drain(..).for_each(|delta| assert!(group.merge(delta)));
        group
    };
    Job::time(row, Who::Ours, count as usize, deltas, Vec::clone, merge)
}

fn votes(count: u64) -> (Causal<Votes>, Vec<Delta<Votes>>) {
    let (mut votes, mut writer) = (Causal::<Votes>::new(), ours::writer(1));
    let vote = |n: u64| votes.edit(&mut writer, |votes| votes.entry(1).add(if n.is_multiple_of(2) { 1 } else { -1 })).0;
    let deltas = (0..count).map(vote).collect();
    (votes, deltas)
}

fn reversed(row: &'static Row, count: u64) -> Job {
    let merge = |deltas: &Vec<Delta<Votes>>, votes: &mut Causal<Votes>| {
        deltas.iter().rev().for_each(|delta| assert!(votes.merge(delta)));
    };
    Job::time(row, Who::Ours, count as usize, move || votes(count).1, |_| Causal::new(), merge)
}

fn remove(row: &'static Row, count: u64) -> Job {
    let remove = |_: &_, votes: &mut Causal<Votes>| votes.edit(&mut ours::writer(2), |votes| votes.remove(&1)).0;
    Job::time(row, Who::Ours, count as usize, move || votes(count).0, Clone::clone, remove)
}

/// Edits of one replica, none of which has seen another.
fn concurrent<S: crdt_core::dot_store::DotStore>(
    count: u64,
    gap: u64,
    edit: impl Fn(u64, &mut S::Cursor<'_>),
) -> Causal<S> {
    let mut all = Causal::<S>::new();
    for n in 0..count {
        let mut writer = Writer::resume(ours::writer(1).id(), (count - n) * gap);
        all.merge(Causal::<S>::new().edit(&mut writer, |store| edit(n, store)).0);
    }
    all
}

fn element(row: &'static Row, count: u64) -> Job {
    let all = move || concurrent::<OrSet<u64>>(count, 1, |_, set| _ = set.insert(7_u64));
    let remove = |_: &_, set: &mut Causal<OrSet<u64>>| set.edit(&mut ours::writer(2), |set| set.remove(&7_u64)).0;
    Job::time(row, Who::Ours, count as usize, all, Clone::clone, remove)
}

fn decode(row: &'static Row, count: u64) -> Job {
    let bytes = move || concurrent::<Sets>(count, 300, |n, sets| _ = sets.entry(n).insert(1)).encode();
    let read = |bytes: &Vec<u8>, (): &mut ()| Causal::<Sets>::decode(bytes).expect("its own bytes");
    Job::time(row, Who::Ours, count as usize, bytes, |_| (), read)
}

fn rw_set(row: &'static Row, count: u64) -> Job {
    let all = move || concurrent::<RwSet<u64>>(count, 1, |_, set| set.insert(7_u64));
    let remove = |_: &_, set: &mut Causal<RwSet<u64>>| set.edit(&mut ours::writer(2), |set| set.remove(7_u64)).0;
    Job::time(row, Who::Ours, count as usize, all, Clone::clone, remove)
}

fn lww_map(row: &'static Row, count: u64) -> Job {
    type Map = LwwMap<u64, u64>;
    let all = move || concurrent::<Map>(count, 1, |n, map| map.insert(Timestamp::new(n, 0), 7_u64, n));
    let last = Timestamp::new(count, 0);
    let remove = move |_: &_, map: &mut Causal<Map>| map.edit(&mut ours::writer(2), |map| map.remove(last, 7_u64)).0;
    Job::time(row, Who::Ours, count as usize, all, Clone::clone, remove)
}

fn backward(row: &'static Row, count: u64) -> Job {
    let crafted = move || {
        let mut honest = Causal::<Counter>::new();
        let _ = honest.edit(&mut ours::writer(1), |counter| (0..count).for_each(|_| counter.add(1)));
        let honest = honest.encode();
        // Sixteen dots that follow each other take a byte.
        let ascending = [vec![0x0f; count as usize / 16 - 1], vec![0x8f]].concat();
        let at = honest.windows(ascending.len()).position(|bytes| bytes == ascending).expect("the dots of the store");
        let no_ids = Ids::default();
        let mut to = Encoder::new(&no_ids);
        to.raw(&honest[..at]);
        for counter in (0..count).rev() {
            // The first id of the table, and this counter.
            to.raw(&[if counter == 0 { 0xf0 } else { 0x70 }, 1]);
            to.varint(counter);
        }
        to.raw(&honest[at + ascending.len()..]);
        to.into_bytes()
    };
    let refuse = |bytes: &Vec<u8>, (): &mut ()| Causal::<Counter>::decode(bytes).expect_err("dots that descend");
    Job::time(row, Who::Ours, count as usize, crafted, |_| (), refuse)
}
