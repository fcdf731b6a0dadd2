//! Frames: those of the first release get a refusal that it can read, and all later ones are understood.

use std::assert_matches;
use std::io::{Read as _, Write as _};

use crdt_core::Document;
use crdt_sync::access::RefuseReason;
use crdt_sync::drive::{Node, blocking, tcp};
use crdt_sync::internal::messages::{FrameReader, Message};
use crdt_sync::internal::with_check;
use crdt_sync::relay::Relay;
use crdt_sync::sans_io::{FrameError, LinkKind};
use crdt_sync::{Event, Limits, MemoryStorage, ScopeId};
use futures_util::{SinkExt as _, StreamExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::tungstenite::{self, ClientRequestBuilder};

use super::common::{LINK, LINKS, NOW, Stored, config};
use super::logs::LONG;
use super::samples::Samples;

/// Apart from the check, a refusal is the same in all releases.
fn assert_refusal_without_check(frame: &[u8], kind: LinkKind) {
    let read = FrameReader::new(kind, config().scope, &Limits::default()).read::<Document>(&with_check(frame.to_vec()));
    let Ok(Some(Message::Refuse(refuse))) = read else { panic!("{read:?}") };
    assert!(refuse.reason == RefuseReason::Version && refuse.detail.contains("b7c24c6"), "{refuse:?}");
}

#[test]
fn frames_of_every_kind_are_read_and_bring_their_edits() {
    for samples in Samples::later() {
        for (name, kind) in LINKS {
            let mut here = Stored::empty(2);
            here.replica.peer_up(LINK, kind, NOW);
            for frame in samples.list(&format!("{name}.frames")) {
                here.replica.handle_message(LINK, &frame, NOW).unwrap();
                here.settle();
            }
            assert_eq!(**here.replica.state(), *samples.state("alone.state"), "{name}");

            let mut reader = FrameReader::new(kind, ScopeId::from_bytes(*b"a scope of tests"), &Limits::default());
            for line in samples.text(&format!("{name}.kinds")).lines() {
                let (_, hex) = line.split_once(' ').unwrap();
                let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
                let read = reader.read::<Document>(&(0..hex.len()).step_by(2).map(byte).collect::<Vec<_>>());
                assert_matches!(read, Ok(Some(_)), "{name} {line}: {read:?}");
            }
        }
    }
}

#[test]
fn a_replica_refuses_the_first_release_by_its_name() {
    for (name, kind) in &LINKS[..2] {
        let (mut here, open) = (Stored::empty(2), Samples::first().list(&format!("{name}.frames")).remove(0));
        here.replica.peer_up(LINK, *kind, NOW);
        assert_eq!(here.replica.handle_message(LINK, &open, NOW), Err(FrameError::Outdated));
        assert_refusal_without_check(here.settle().last().unwrap(), *kind);
        let refused = Event::Incompatible { peer: LINK, reason: RefuseReason::Version };
        assert!(std::iter::from_fn(|| here.replica.poll_event()).any(|event| event == refused));
    }
}

#[test]
fn a_damaged_open_does_not_pass_for_one_of_the_first_release() {
    let open = Samples::second().list("stream.frames").remove(0);
    let turned = |bit: usize| [&open[..bit / 8], &[open[bit / 8] ^ 1 << (bit % 8)], &open[bit / 8 + 1..]].concat();
    for frame in (0..8 * open.len()).map(turned).chain((0..open.len()).map(|length| open[..length].to_vec())) {
        let read = FrameReader::new(LinkKind::Stream, config().scope, &Limits::default()).read::<Document>(&frame);
        assert_eq!(read.err(), Some(FrameError::Damaged));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn on_tcp_both_ends_find_that_their_versions_differ() {
    let (node, open) = (
        Node::<Document>::open(MemoryStorage::new(), config()).unwrap(),
        Samples::first().list("stream.frames").remove(0),
    );
    let (threads, tasks) =
        (std::net::TcpListener::bind("127.0.0.1:0").unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let addresses = [threads.local_addr().unwrap(), tasks.local_addr().unwrap()];
    let _services = (blocking::listen(&node, threads).unwrap(), tcp::listen(&node, tasks, tcp::Security::Plain));
    for address in addresses {
        let (mut events, mut stream, mut head) =
            (node.subscribe(), std::net::TcpStream::connect(address).unwrap(), [0; 5]);
        stream.write_all(&[&(open.len() as u32).to_be_bytes()[..], &open].concat()).unwrap();
        let refused = std::iter::from_fn(|| events.wait(LONG)).find(|event| matches!(event, Event::BadFrame { .. }));
        assert_matches!(refused, Some(Event::BadFrame { error: FrameError::Outdated, .. }));
        stream.read_exact(&mut head).unwrap();
        assert_eq!(head[4], 255, "the first release takes this byte for a version, and reports that it lacks it");
    }
}

#[tokio::test]
async fn a_relay_refuses_the_first_release_in_the_way_that_each_client_shows() {
    let (samples, listener) = (Samples::first(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let address = listener.local_addr().unwrap();
    let _service = Relay::new(samples.relay()).unwrap().serve(listener);
    let request = ClientRequestBuilder::new(format!("ws://{address}/").parse().unwrap());
    for (request, is_rust) in [(request.clone(), true), (request.with_sub_protocol("crdt.v1"), false)] {
        let (mut socket, _) =
            tokio_tungstenite::client_async(request, TcpStream::connect(address).await.unwrap()).await.unwrap();
        socket.send(samples.list("stream.frames").remove(0).into()).await.unwrap();
        if is_rust {
            assert_refusal_without_check(&socket.next().await.unwrap().unwrap().into_data(), LinkKind::Stream);
        }
        let Some(Ok(tungstenite::Message::Close(Some(close)))) = socket.next().await else { panic!("no close frame") };
        assert!(u16::from(close.code) == 1002 && close.reason.contains("version of release b7c24c6"), "{close}");
    }
}
