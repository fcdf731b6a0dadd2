use std::collections::BTreeMap;
use std::sync::atomic::Ordering::SeqCst;

use futures_util::FutureExt as _;
use xxhash_rust::xxh3::xxh3_64;

use super::super::packet::{Packet, Piece};
use super::super::*;
use crate::drive::net::buffers::testing::{Bounded, NO_ROOM};

/// A channel, with the lengths of the messages that were sent on it and not read, and of the one that is being sent.
struct Sent {
    channel: Channel,
    whole: Vec<usize>,
    partial: usize,
    is_refused: bool,
}

#[test]
fn unread_bytes_count_until_they_are_read_and_a_refused_channel_delivers_no_gap() {
    const ACCOUNT: usize = 100 << 10;
    let mut refusals = 0;
    let mut long_messages = 0;
    for seed in 0..200_u64 {
        let account = Arc::new(Bounded { max: ACCOUNT.into(), ..Bounded::default() });
        let mux = Mux::server(Buffers::within(account.clone()));
        let mut open = BTreeMap::<u32, Sent>::new();
        let receive = |packet: Packet, number| mux.update(|switch| switch.receive(&packet.encode(number).into_data()));
        for step in 1..=120_u32 {
            let draw = xxh3_64(&(seed << 32 | u64::from(step)).to_le_bytes()) as usize;
            if open.len() < 4 {
                receive(Packet::Open(Label::default()), step).unwrap();
                let (channel, _) = mux.accept().now_or_never().unwrap();
                open.insert(step, Sent { channel, whole: Vec::new(), partial: 0, is_refused: false });
            }

            let chosen = draw % open.len();
            let (&number, sent) = open.iter_mut().nth(chosen).unwrap();
            let bytes = 1 + (draw >> 16) % (12 << 10);
            let mut is_over = (draw >> 8).is_multiple_of(40);
            match (draw >> 40) % 8 {
                0 => match sent.channel.next().now_or_never().flatten().map(Result::unwrap) {
                    Some(Message::Binary(message)) => {
                        assert_eq!(message.len(), sent.whole.remove(0), "seed {seed}");
                        long_messages += usize::from(message.len() > 12 << 10);
                    }
                    Some(Message::Close(Some(why))) => {
                        assert!(sent.is_refused && why.reason == NO_ROOM, "seed {seed}");
                        is_over = true;
                    }
                    other => assert!(other.is_none() && sent.whole.is_empty() && !sent.is_refused, "seed {seed}"),
                },
                kind => {
                    let piece = if kind < 6 { Piece::Part } else { Piece::Binary };
                    receive(Packet::Piece(piece, vec![0; bytes].into()), number).unwrap();
                    sent.partial += bytes;
                    sent.whole.extend((piece == Piece::Binary).then(|| std::mem::take(&mut sent.partial)));
                }
            }

            for packet in mux.update(Switch::round).unwrap() {
                if let Some((number, Packet::Close(why))) = Packet::decode(&packet.into_data())
                    && why.code == CloseCode::Again
                {
                    open.get_mut(&number).unwrap().is_refused = true;
                    refusals += 1;
                }
            }

            if is_over {
                open.remove(&number);
            }

            let waiting = open.values().filter(|sent| !sent.is_refused);
            let beyond_free = |sent: &Sent| (sent.whole.iter().sum::<usize>() + sent.partial).saturating_sub(8 << 10);
            assert!(waiting.map(beyond_free).sum::<usize>() <= account.used.load(SeqCst), "seed {seed}");
        }

        for sent in open.values_mut().filter(|sent| !sent.is_refused) {
            while sent.channel.next().now_or_never().is_some() {}
        }

        open.retain(|_, sent| !sent.is_refused && sent.partial == 0);
        assert_eq!(account.used.load(SeqCst), 0, "seed {seed}");
    }
    assert!(refusals > 200 && long_messages > 200, "{refusals} refusals, {long_messages} long messages");
}
