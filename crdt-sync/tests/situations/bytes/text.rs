//! What a text costs: keystrokes, pastes, and passages that were removed while apart.

#[cfg(feature = "sim")]
mod histories;

use std::ops::Range;

use crdt_sync::crdt_core::types::map::GMap;
use crdt_sync::crdt_core::{OrMap, Text};
use crdt_sync::monitoring::RepairTier;
use crdt_sync::{Config, Durability};

use super::{CHECK, Duo};

type Notes = Duo<GMap<String, Text>>;

impl Notes {
    fn linked(configure: impl Fn(&mut Config)) -> Self {
        let mut duo = Self::of(|config| {
            config.durability = Durability::Memory;
            configure(config);
        });
        duo.contact();
        duo
    }

    /// Two that share a text of 1,000 short runs, and then one run of 2,000 characters. They are apart.
    fn worn(has_log: bool) -> Self {
        let mut duo = Self::linked(|config| {
            if !has_log {
                (config.limits.log_bytes_max, config.limits.log_memory_bytes_max) = (0, 0);
            }
        });
        duo.splice(0, [(0..0, &*"x".repeat(33_000))]);
        duo.splice(0, (1..=1_000).map(|run| (30 * run..30 * run + 1, "")));
        duo.contact();
        duo.down();
        duo
    }

    fn splice<'t>(&mut self, here: usize, splices: impl IntoIterator<Item = (Range<usize>, &'t str)>) {
        self.ms += 100 + self.ms * 7 % 131;
        let now = self.now();
        for (range, text) in splices {
            self.replicas[here].edit(now, |notes| notes.at("minutes").splice(range, text)).unwrap();
        }
        self.replicas[here].flush(now);
        self.run(true);
    }

    /// Lets time pass until both have the same.
    fn settle(&mut self, ms_max: u64) {
        let start = self.ms;
        while self.replicas[0].received() != self.replicas[1].received() {
            assert!(self.ms < start + ms_max, "{:?}", self.kinds);
            self.ms += 50;
            let now = self.now();
            self.replicas.iter_mut().for_each(|replica| replica.handle_timeout(now));
            self.run(true);
        }
        assert!(self.replicas[0].state().encode() == self.replicas[1].state().encode());
    }
}

#[test]
fn a_keystroke_takes_a_frame_of_20_bytes_also_at_a_deep_place() {
    let mut duo = Notes::linked(|_| {});
    (0..30).for_each(|depth| duo.splice(depth % 2, [(depth..depth, "()")]));
    duo.splice(0, [(30..30, "a")]);
    (duo.bytes, duo.frames) = (0, 0);
    (31..331).for_each(|at| duo.splice(0, [(at..at, &"quick brown fox "[at % 16..][..1])]));
    println!("300 keystrokes: {} bytes", duo.bytes + CHECK * duo.frames);
    assert!(duo.is_equal() && duo.bytes + CHECK * duo.frames <= 300 * 20);
}

#[test]
fn a_keystroke_under_a_key_that_can_be_removed_also_sends_the_mark_of_that_key() {
    let mut duo = Duo::<OrMap<String, Text>>::of(|config| config.durability = Durability::Memory);
    duo.contact();
    (duo.bytes, duo.frames) = (0, 0);
    for at in 0..300 {
        duo.ms += 100;
        let now = duo.now();
        duo.replicas[0].edit(now, |notes| notes.entry("minutes").insert(at, "a")).unwrap();
        duo.replicas[0].flush(now);
        duo.run(true);
    }
    println!("300 keystrokes: {} bytes", duo.bytes + CHECK * duo.frames);
    assert!(duo.is_equal() && duo.bytes + CHECK * duo.frames <= 300 * 64);
}

#[test]
fn a_paste_of_a_megabyte_passes_small_frames_and_grows_by_less_than_a_hundredth() {
    let mut duo = Notes::linked(|config| config.limits.frame_bytes_max = 16 << 10);
    duo.splice(0, [(0..0, &*"語🦀🐍é🌍€".repeat(50_000))]);
    duo.settle(300);
    println!("a paste of 1,000,000 bytes: {} in {} frames", duo.bytes, duo.frames);
    assert!(duo.bytes + CHECK * duo.frames <= 1_010_000);
}

/// Some of these fit a frame, and some not even a record.
#[test]
fn s39_a_run_arrives_wherever_frames_cut_it() {
    for len in (180..200).chain([399, 400, 401, 4_095, 4_096, 4_097]) {
        let mut duo =
            Notes::linked(|config| (config.limits.frame_bytes_max, config.limits.record_dots_max) = (512, 400));
        duo.splice(1, [(0..0, "[]")]);
        duo.splice(0, [(1..1, &*"aé語🦀".chars().cycle().take(len).collect::<String>())]);
        duo.settle(300);
        assert!(duo.kinds.iter().all(|(.., bytes)| *bytes <= 512));
    }
}

#[test]
fn a_passage_that_was_removed_while_apart_takes_300_bytes() {
    for (has_log, tier) in [(true, RepairTier::Log), (false, RepairTier::Sketch)] {
        let mut duo = Notes::worn(has_log);
        let idle = duo.contact();
        for here in [0, 1] {
            duo.down();
            let before = duo.repaired(tier);
            duo.splice(here, [(30_000..31_000, "")]);
            let bytes = duo.contact() - idle;
            println!("1,000 characters removed at {here}, {tier:?}: {bytes} bytes");
            assert!(bytes <= 300 && duo.repaired(tier) == before + 1);
        }
    }
}

/// Both remove equally much, so that the counts tell nothing and the first cells are too few.
#[test]
fn s40_edges_are_found_by_more_cells_or_else_by_the_live_set() {
    const LIVE_SET: u8 = 13;
    const MORE: u8 = 14;
    let mut duo = Notes::worn(false);
    for (len, needs_all) in [(300, false), (3_000, true)] {
        duo.down();
        duo.splice(0, [(0..len, "new")]);
        duo.splice(1, [(10_000..10_000 + len, "too")]);
        duo.contact();
        let was_sent = |kind| duo.kinds.iter().any(|sent| sent.1 == kind);
        assert_eq!((was_sent(MORE), was_sent(LIVE_SET)), (true, needs_all));
    }
}
