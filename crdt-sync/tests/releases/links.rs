//! Frames: those of the first release have no check and count as damaged, and all later ones are understood.

use std::assert_matches;

use crdt_core::Document;
use crdt_sync::internal::messages::FrameReader;
use crdt_sync::sans_io::{FrameError, LinkKind};
use crdt_sync::{Limits, ScopeId};

use super::common::{LINK, LINKS, NOW, Stored, config};
use super::samples::Samples;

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
fn an_open_without_a_check_is_damaged() {
    for (name, kind) in &LINKS[..2] {
        let (mut here, open) = (Stored::empty(2), Samples::first().list(&format!("{name}.frames")).remove(0));
        here.replica.peer_up(LINK, *kind, NOW);
        assert_eq!(here.replica.handle_message(LINK, &open, NOW), Err(FrameError::Damaged));
    }
}

#[test]
fn an_open_with_a_turned_bit_or_without_its_end_is_damaged() {
    let open = Samples::second().list("stream.frames").remove(0);
    let turned = |bit: usize| [&open[..bit / 8], &[open[bit / 8] ^ 1 << (bit % 8)], &open[bit / 8 + 1..]].concat();
    for frame in (0..8 * open.len()).map(turned).chain((0..open.len()).map(|length| open[..length].to_vec())) {
        let read = FrameReader::new(LinkKind::Stream, config().scope, &Limits::default()).read::<Document>(&frame);
        assert_eq!(read.err(), Some(FrameError::Damaged));
    }
}
