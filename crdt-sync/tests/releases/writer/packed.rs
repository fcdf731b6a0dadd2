//! Keystrokes, each of which points at the bytes of earlier ones: on a stream, and through a `DeltaCodec`.

use crdt_sync::sans_io::{DeltaCodec, LinkKind};

use crate::common::{NOW, Stored};
use crate::save_list;

fn typing(kind: LinkKind) -> Vec<Vec<u8>> {
    let (mut ada, mut ben) = (Stored::empty(1), Stored::empty(2));
    let mut frames = ada.link(&mut ben, kind);
    for letter in "Grüße an die ganze 🌍".chars().map(String::from) {
        ada.replica.edit(NOW, |document| document.record("letter").text("greeting").push(&letter)).unwrap();
        frames.extend(ada.exchange(&mut ben));
    }
    frames
}

pub(crate) fn write() {
    save_list("typing.stream", typing(LinkKind::Stream));
    let (deltas, mut codec) = (typing(LinkKind::Hint), DeltaCodec::new());
    save_list("typing.packed", deltas.iter().map(|delta| codec.pack(delta)));
    save_list("typing.deltas", deltas);
}
