//! Texts and lists over links that break, between replicas that crash. A plain `Causal` that merges each delta says what must come out.

use crdt_sync::MemoryStorage;
use crdt_sync::crdt_core::dot_store::DotStore;
use crdt_sync::crdt_core::{Causal, Counter, Edit, List, Merge, OrMap, ReplicaId, Text};
use crdt_sync::internal::messages::Plan;
use crdt_sync::monitoring::RepairTier;
use crdt_sync::sans_io::Replica;
use crdt_sync::store::Storage;

use super::Duo;

/// Random numbers that are the same in each run.
struct Chance(u64);

impl Chance {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }
}

/// Stores all batches, and hands over up to so many frames.
fn deliver<S: DotStore>(duo: &mut Duo<S>, stores: &mut [MemoryStorage; 2], mut frames: usize) {
    let now = duo.now();
    loop {
        for (replica, store) in duo.replicas.iter_mut().zip(stores.iter_mut()) {
            while let Some(persist) = replica.poll_persist() {
                store.commit(&[persist.batch]).unwrap();
                replica.durable(persist.ticket, now);
            }
            while let Some(fetch) = replica.poll_fetch() {
                replica.fetched(fetch.id, store.records(&fetch.dots, fetch.bytes_max).unwrap(), now);
            }
            while replica.poll_event().is_some() {}
        }
        if frames == 0 {
            return;
        }
        let Some((from, sent)) = (0..2).find_map(|at| Some((at, duo.replicas[at].poll_transmit()?))) else { return };
        if sent.peer.0 == duo.link {
            duo.replicas[1 - from].handle_message(sent.peer, &sent.frame, now).unwrap();
            frames -= 1;
        }
    }
}

#[test]
#[ignore = "very slow"]
fn no_edit_of_a_text_is_lost_or_comes_back_when_links_break_and_replicas_crash() {
    histories::<OrMap<String, Text>>(|notes, chance| {
        let mut minutes = notes.entry("minutes");
        let (start, most) = (chance.below(minutes.len() + 1), [2, 2, 40, 1_500][chance.below(4)]);
        let end = minutes.len().min(start + chance.below(most) / 2);
        let text: String = "aé語🦀 ".chars().cycle().take(chance.below(most)).collect();
        minutes.splice(start..end, &text);
    });
}

#[test]
#[ignore = "very slow"]
fn no_edit_of_a_list_is_lost_or_comes_back_when_links_break_and_replicas_crash() {
    histories::<List<Counter>>(|list: &mut Edit<'_, List<Counter>>, chance| {
        for _ in 0..=[0, 0, 5, 60][chance.below(4)] {
            let (len, at) = (list.len(), chance.below(list.len() + 1));
            match chance.below(6) {
                0 if at < len => list.move_to(at, chance.below(len)),
                1 if at < len => list.at(at).add(1),
                2 => list.remove(at..len.min(at + 3)),
                _ => list.insert(at).add(2),
            }
        }
    });
}

fn histories<S: DotStore>(edit: impl Fn(&mut S::Cursor<'_>, &mut Chance)) {
    let mut by_sketch = 0;
    for seed in 0..16 {
        let mut chance = Chance(seed);
        let mut duo = Duo::<S>::of(|config| {
            config.limits.frame_bytes_max = 2_048;
            if seed % 2 == 0 {
                (config.limits.log_bytes_max, config.limits.log_memory_bytes_max) = (0, 0);
                // States that are so small would be sent whole.
                config.plan = Some(Plan::Edges);
            }
        });
        let mut stores = [MemoryStorage::new(), MemoryStorage::new()];
        let mut expected = Causal::<S>::new();
        duo.up();
        for step in 0..150 {
            duo.ms += 100;
            let (here, now) = (chance.below(2), duo.now());
            let replica = &mut duo.replicas[here];
            let before = replica.state().summary();
            replica.edit(now, |data| edit(data, &mut chance)).unwrap();
            replica.flush(now);
            expected.merge(replica.state().diff(&before));
            duo.replicas.iter_mut().for_each(|replica| replica.handle_timeout(now));
            deliver(&mut duo, &mut stores, chance.below(12));
            match chance.below(12) {
                // Frames on their way are lost, also in the middle of a repair.
                0 | 1 => duo.up(),
                2 => {
                    by_sketch += duo.replicas[here].stats().repairs_by(RepairTier::Sketch);
                    let (config, fresh) = (duo.replicas[here].config().clone(), ReplicaId::from_u128(1_000 + step));
                    let loaded = stores[here].load().unwrap();
                    duo.replicas[here] = Replica::open(loaded, config, fresh, [step as u8; 32], now).unwrap();
                    duo.up();
                }
                _ => {}
            }
        }
        duo.up();
        for _ in 0..60 {
            deliver(&mut duo, &mut stores, usize::MAX);
            duo.ms += 1_000;
            let now = duo.now();
            duo.replicas.iter_mut().for_each(|replica| replica.handle_timeout(now));
        }
        for replica in &duo.replicas {
            assert!(replica.state().encode() == expected.encode(), "seed {seed}");
        }
    }
    assert!(by_sketch > 20, "{by_sketch} repairs by edges");
}
