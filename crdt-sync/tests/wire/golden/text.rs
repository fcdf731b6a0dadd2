//! A stream on which two people type: its pushes are packed.

use std::assert_matches;
use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::{Causal, Merge as _, Text, Timestamp, Writer};
use crdt_sync::internal::Payload;
use crdt_sync::internal::messages::{Plan, RepairId};
use crdt_sync::sans_io::{FrameError, Own};

use super::samples::{A, B, MS, summary};
use super::*;

const FILE: &str = "stream-of-text.v1.txt";

/// The messages, and the text that the last one holds.
fn typed() -> (Vec<(&'static str, Message<Text>)>, Causal<Text>) {
    let Message::Open(open) = messages().remove(0).1 else { panic!("the first sample is an Open") };
    let mut all = vec![("open", Message::Open(open))];
    let (mut state, mut writers) = (Causal::<Text>::new(), [A, B].map(Writer::new));
    let edits = [
        (0, 0..0, "Birds, birds, birds"),
        (1, 5..5, " "),
        (1, 6..6, "f"),
        (1, 7..7, "é"),
        (1, 7..8, ""),
        (0, 0..1, "🐦"),
    ];
    for ((writer, range, text), step) in edits.into_iter().zip(0..) {
        let (delta, ()) = state.edit(&mut writers[writer], |body| body.splice(range, text));
        let (replica, first, last) = delta.own().runs().next().expect("an edit");
        let (own, time) = (Own { replica, first, last }, Timestamp::new(MS + 150 * step, 0));
        let record = Record { own, after: DotSet::new(), time, payload: Payload::Edit(delta), extensions: Vec::new() };
        all.push(("push", Message::Push(vec![Arc::new(record)])));
    }
    // By turns in the middle, until places have ranks with fractions.
    for (turn, letter) in ('!'..='~').enumerate() {
        let _ = state.edit(&mut writers[turn / 2 % 2], |body| body.insert(9 + turn / 2, &letter.to_string()));
    }
    // Which places a writer chooses is no part of the format. Those in the file must give the same text.
    let (now, state) = (state, committed_text());
    assert_eq!((state.to_string(), state.live()), (now.to_string(), now.live()));
    all.push(("summary-edges", Message::Summary(Box::new(summary(Plan::Edges)))));
    all.push(("entries", Message::Entries { repair: RepairId(5), index: 0, entries: state.restrict(state.seen()) }));
    (all, state)
}

/// The text in the last frame of the file.
fn committed_text() -> Causal<Text> {
    let (mut reader, mut state) = (reader(), Causal::<Text>::new());
    for (_, frame) in lines(FILE) {
        if let Some(Message::Entries { entries, .. }) = reader.read::<Text>(&frame).expect("it is committed") {
            state.merge(entries);
        }
    }
    state
}

fn reader() -> FrameReader {
    FrameReader::new(LinkKind::Stream, SCOPE, &Limits::default())
}

#[test]
fn frames_are_the_committed_bytes_and_say_what_was_meant() {
    let (mut reader, mut writer) = (reader(), FrameWriter::new(LinkKind::Stream, SCOPE, &Limits::default()));
    let mut text = String::new();
    for (name, message) in typed().0 {
        let frame = writer.write(&message);
        assert_eq!(frame[FLAGS] & PACKED != 0, name == "push");
        assert_eq!(reader.read(&frame), Ok(Some(message)));
        writeln!(text, "{name} {}", hex(&frame)).expect("a string takes it");
    }
    is_committed(FILE, &text);
}

#[test]
fn a_stream_that_loses_a_packed_frame_takes_no_other() {
    let mut reader = reader();
    let frames = lines(FILE);
    let read = [0, 1, 2, 4, 3].map(|at| reader.read::<Text>(&frames[at].1));
    assert_matches!(read, [Ok(_), Ok(_), Ok(_), Err(FrameError::Malformed(_)), Err(FrameError::Closed)]);
}

#[test]
fn a_packed_frame_that_is_cut_is_refused_and_no_changed_byte_panics() {
    let mut reader = reader();
    for (name, frame) in lines(FILE) {
        let whole = if name == "push" { bare(frame.clone()) } else { Vec::new() };
        for at in 0..whole.len() {
            assert!(reader.clone().read::<Text>(&with_check(whole[..at].to_vec())).is_err());
            for byte in 0..=u8::MAX {
                let _ = reader.clone().read::<Text>(&with_check([&whole[..at], &[byte], &whole[at + 1..]].concat()));
            }
        }
        reader.read::<Text>(&frame).expect("it is committed");
    }
}

#[cfg(not(target_family = "wasm"))]
#[test]
#[ignore = "needs python3"]
fn a_decoder_in_another_language_reads_the_same_text() {
    let seen = another_language::decoded(&[folder().join(FILE)]);
    let body = |at: usize| &seen["stream-of-text"][at][1]["body"];
    let text = |entries: &serde_json::Value| -> String {
        let mut entries: Vec<_> = entries.as_array().expect("entries").iter().collect();
        entries.sort_by_key(|entry| entry[2].as_u64());
        entries.iter().map(|entry| entry[3].as_str().expect("a character")).collect()
    };
    let pushed: Vec<String> = (1..=6).map(|at| text(&body(at)[0]["payload"]["entries"])).collect();
    assert_eq!(pushed, ["Birds, birds, birds", " ", "f", "é", "", "🐦"]);
    assert_eq!(body(6)[0]["time"][0], MS + 750);
    assert_eq!(body(7)["plan"], "Edges");
    // The letters stand in order in the bytes. Their dots show whether the decoder has ordered the branches.
    let state = typed().1;
    let entries = body(8)["entries"].as_array().expect("entries");
    for (at, letter) in state.chars().enumerate() {
        let (removal, ()) = state.clone().edit(&mut Writer::new(A), |body| body.remove(at..=at));
        let dot = removal.retired().iter().next().expect("the dot of that letter");
        let entry = serde_json::json!([hex(&dot.replica().to_bytes()), dot.counter(), at, letter]);
        assert!(entries.contains(&entry), "{entry}");
    }
}
