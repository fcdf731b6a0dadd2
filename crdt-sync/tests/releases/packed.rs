//! Keystrokes that point at the bytes of earlier ones.

use crdt_sync::sans_io::{DeltaCodec, LinkKind};

use super::common::{LINK, NOW, Stored};
use super::samples::Samples;

/// The flag of a packed frame on a stream.
const PACKED: u8 = 1 << 4;

fn assert_typed(kind: LinkKind, frames: &[Vec<u8>]) {
    let mut here = Stored::empty(2);
    here.replica.peer_up(LINK, kind, NOW);
    for frame in frames {
        here.replica.handle_message(LINK, frame, NOW).unwrap();
        here.settle();
    }
    let letter = here.replica.state().record("letter").unwrap();
    assert_eq!(letter.text("greeting").unwrap().to_string(), "Grüße an die ganze 🌍");
}

#[test]
fn packed_deltas_unpack_to_the_very_bytes_and_bring_their_edits() {
    for samples in Samples::since_fourth() {
        let (packed, mut codec) = (samples.list("typing.packed"), DeltaCodec::new());
        let deltas = Vec::from_iter(packed.iter().map(|message| codec.unpack(message).unwrap()));
        assert_eq!(deltas, samples.list("typing.deltas"));
        assert!(2 * packed.concat().len() < deltas.concat().len(), "they were packed");
        assert_typed(LinkKind::Hint, &deltas);
    }
}

#[test]
fn packed_frames_of_a_stream_bring_their_edits() {
    for frames in Samples::since_fourth().map(|samples| samples.list("typing.stream")) {
        assert!(frames.iter().filter(|frame| frame[2] & PACKED != 0).count() > 10);
        assert_typed(LinkKind::Stream, &frames);
    }
}
