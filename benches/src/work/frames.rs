//! Frames that a rude peer sends to keep a relay busy. As in `flood.rs`, a frame among many is compared with one among few.

use super::flood::SIZES;
use crate::{Job, Row, Who};
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, Counter, OrSet, ReplicaId, Timestamp, Writer};
use crdt_sync::internal::messages::{FrameWriter, Message, Open};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{LinkKind, Now, Own, PeerId, Replica};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, ScopeId};
use std::sync::Arc;

static INCREMENTS: Row =
    Row::time("flood/increments", "a replica with a store takes in 400 kB of equal increments, 6.4 million of them");

type Set = OrSet<u64>;

const PEER: PeerId = PeerId(1);
const RUDE: ReplicaId = ReplicaId::from_u128(2);

pub fn jobs() -> Vec<Job> {
    let frames = Row::time("flood/frames", "take in frames that each announce one more gap, per frame");
    let frames = frames.at_sizes(SIZES).map(|(row, count)| job(row, count, move || gaps(count as u64)));
    frames.into_iter().chain([job(&INCREMENTS, 1, increments)]).collect()
}

fn job<S: DotStore + 'static>(
    row: &'static Row,
    units: usize,
    messages: impl Fn() -> Vec<Message<S>> + 'static,
) -> Job {
    let take = |frames: &Vec<Vec<u8>>, replica: &mut Replica<S>| take(frames, replica);
    Job::time(row, Who::Ours, units, move || frames(messages()), |_| linked(), take)
}

fn gaps(count: u64) -> Vec<Message<Set>> {
    (1..=count).rev().map(|n| Message::Have(Dot::new(RUDE, 2 * n).into_iter().collect())).collect()
}

fn increments() -> Vec<Message<Counter>> {
    let mut writer = Writer::new(RUDE);
    let mut state = Causal::<Counter>::new();
    let push = |_| {
        let first = writer.last() + 1;
        let (delta, ()) = state.edit(&mut writer, |counter| (0..64_000).for_each(|_| counter.add(1)));
        let (own, payload) = (Own { replica: RUDE, first, last: writer.last() }, Payload::Edit(delta));
        let record = Record { own, after: DotSet::new(), time: Timestamp::new(0, 0), payload, extensions: Vec::new() };
        Message::Push(vec![Arc::new(record)])
    };
    (0..100).map(push).collect()
}

fn config() -> Config {
    Config::new(ScopeId::named("frames"))
}

fn frames<S: DotStore>(messages: Vec<Message<S>>) -> Vec<Vec<u8>> {
    let config = config();
    let mut writer = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
    let mut open = Open::new(RUDE, 1, &config);
    open.schema = S::KIND as u64;
    [Message::Open(open)].into_iter().chain(messages).map(|message| writer.write(&message)).collect()
}

fn linked<S: DotStore>() -> Replica<S> {
    let opened = Replica::open(Loaded::default(), config(), ReplicaId::from_u128(1), [1; 32], Now::default());
    let mut replica = opened.expect("an empty store");
    replica.peer_up(PEER, LinkKind::Stream, Now::default());
    replica
}

fn take<S: DotStore>(frames: &[Vec<u8>], replica: &mut Replica<S>) {
    for frame in frames {
        replica.handle_message(PEER, frame, Now::default()).expect("a frame within the rules");
        while let Some(persist) = replica.poll_persist() {
            replica.durable(persist.ticket, Now::default());
        }
        while replica.poll_transmit().is_some() || replica.poll_event().is_some() {}
    }
}
