//! Frames that a rude peer sends to keep a relay busy. As in `flood.rs`, a frame among many is compared with one among few.

use crate::row::{Row, Target};
use crate::{Job, Who};
use crdt_core::{Dot, DotStore as _, OrSet, ReplicaId};
use crdt_sync::{Config, FrameWriter, LinkKind, Loaded, Message, Now, Open, PeerId, Replica, ScopeId};

static FEW: Row = Row::time(
    "flood/frames/few",
    "a replica takes in 2 000 frames that each announce one more gap, downwards, per frame",
    Target::Open,
);
static MANY: Row = Row::time("flood/frames", "the same, 40 000 frames", Target::TimesRow(3.0, "flood/frames/few"));

type Set = OrSet<u64>;

const PEER: PeerId = PeerId(1);

pub fn jobs() -> Vec<Job> {
    [(&FEW, 2_000), (&MANY, 40_000)]
        .map(|(row, count)| {
            Job::time(
                row,
                Who::Ours,
                count as usize,
                move || frames(count),
                |_| linked(),
                |frames, replica| take(frames, replica),
            )
        })
        .into()
}

fn config() -> Config {
    Config::new(ScopeId::named("frames"))
}

fn frames(count: u64) -> Vec<Vec<u8>> {
    let (config, rude) = (config(), ReplicaId::from_u128(2));
    let mut writer = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
    let mut open = Open::new(rude, 1, &config);
    open.schema = Set::KIND as u64;
    let gaps = (1..=count).rev().map(|n| Message::Have(Dot::new(rude, 2 * n).into_iter().collect()));
    [Message::<Set>::Open(open)].into_iter().chain(gaps).map(|message| writer.write(&message)).collect()
}

fn linked() -> Replica<Set> {
    let opened = Replica::open(Loaded::default(), config(), ReplicaId::from_u128(1), [1; 32], Now::default());
    let mut replica = opened.expect("an empty store");
    replica.peer_up(PEER, LinkKind::Stream, Now::default());
    replica
}

fn take(frames: &[Vec<u8>], replica: &mut Replica<Set>) {
    for frame in frames {
        replica.handle_message(PEER, frame, Now::default()).expect("a frame within the rules");
        while let Some(persist) = replica.poll_persist() {
            replica.durable(persist.ticket, Now::default());
        }
        while replica.poll_transmit().is_some() || replica.poll_event().is_some() {}
    }
}
