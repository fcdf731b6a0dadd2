//! What crdt-sync sends for a text.

use crate::trace::{Patch, is_letter};
use crate::workload::{Random, wall_ms};
use crdt_core::{ReplicaId, Text};
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica, Steady, Wall};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, Durability, ScopeId};

const LINK: PeerId = PeerId(1);

/// Two replicas without a disk. The first one writes.
struct Linked {
    replicas: [Replica<Text>; 2],
    ms: u64,
}

impl Linked {
    fn new(has_log: bool) -> Self {
        let replicas = [1u8, 2].map(|number| {
            let mut config = Config::new(ScopeId::from_bytes([7; 16]));
            config.durability = Durability::Memory;
            if !has_log {
                (config.limits.log_bytes_max, config.limits.log_memory_bytes_max) = (0, 0);
            }
            let id = ReplicaId::from_bytes([number; 16]);
            Replica::open(Loaded::default(), config, id, [number; 32], now(0)).expect("a new store")
        });
        Self { replicas, ms: 0 }
    }

    fn edit(&mut self, (at, removed, inserted): &Patch) {
        self.replicas[0].edit(now(self.ms), |text| text.splice(*at..at + removed, inserted)).expect("room for an edit");
        self.replicas[0].flush(now(self.ms));
    }

    /// Hands over all frames, and returns their bytes.
    fn run(&mut self) -> usize {
        let mut bytes = 0;
        while let Some((from, sent)) = (0..2).find_map(|at| Some((at, self.replicas[at].poll_transmit()?))) {
            bytes += sent.frame.len();
            self.replicas[1 - from].handle_message(LINK, &sent.frame, now(self.ms)).expect("its own frame");
        }
        self.replicas.iter_mut().for_each(|replica| while replica.poll_event().is_some() {});
        bytes
    }

    /// The first one makes these edits while they are apart. Returns the bytes that make them equal again.
    fn meet_after(&mut self, patches: &[Patch]) -> usize {
        self.replicas.iter_mut().for_each(|replica| replica.peer_down(LINK, now(self.ms)));
        patches.iter().for_each(|patch| self.edit(patch));
        self.ms += 10_000;
        self.replicas.iter_mut().for_each(|replica| replica.peer_up(LINK, LinkKind::Stream, now(self.ms)));
        let bytes = self.run();
        self.assert_equal();
        bytes
    }

    fn assert_equal(&self) {
        assert!(**self.replicas[0].state() == **self.replicas[1].state());
    }
}

fn now(ms: u64) -> Now {
    Now { steady: Steady(ms), wall: Wall(wall_ms(0) + ms) }
}

/// The bytes of the frame of an edit that inserts one letter, on average. With `only_typed_on`, a letter counts only if it stands
/// right behind the one of the edit before. Then the stream knows its branch.
pub fn frame_bytes(patches: &[Patch], only_typed_on: bool) -> f64 {
    let (mut two, mut random, mut bytes) = (Linked::new(true), Random::new(1), 0);
    two.meet_after(&[]);
    let (mut counted, mut cursor) = (0, None);
    for patch in patches {
        two.ms += 60 + random.below(200) as u64;
        two.edit(patch);
        let frame = two.run();
        if is_letter(patch) && (!only_typed_on || cursor == Some(patch.0)) {
            bytes += frame;
            counted += 1;
        }
        cursor = is_letter(patch).then_some(patch.0 + 1);
        // A long paste is announced after a moment, and a repair brings it.
        for _ in 0..if frame == 0 { 3 } else { 0 } {
            two.ms += 100;
            two.replicas.iter_mut().for_each(|replica| replica.handle_timeout(now(two.ms)));
            two.run();
        }
    }
    two.assert_equal();
    bytes as f64 / f64::from(counted)
}

/// What a repair takes for one more edit after these, beyond a repair that finds nothing.
pub fn repair_bytes(patches: &[Patch], more: Patch, has_log: bool) -> f64 {
    let mut two = Linked::new(has_log);
    two.meet_after(patches);
    let idle = two.meet_after(&[]);
    two.meet_after(&[more]) as f64 - idle as f64
}
