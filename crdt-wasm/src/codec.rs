//! The functions of the seam for codecs of deltas, which belong to no document.

use std::cell::RefCell;

use crdt_sync::sans_io::DeltaCodec;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::seam::{bytes, done, number};
use crate::table::Table;

thread_local! {
    static CODECS: RefCell<Table<DeltaCodec>> = const { RefCell::new(Table::new()) };
}

/// Makes a codec.
#[wasm_bindgen]
pub fn codec_open() -> f64 {
    number(CODECS.with_borrow_mut(|codecs| codecs.insert(DeltaCodec::new())).map(f64::from).ok_or(Code::TooLarge))
}

/// Packs bytes, or unpacks them.
#[wasm_bindgen]
pub fn codec_run(codec: u32, encoded: &[u8], unpacks: u32) -> Vec<u8> {
    bytes(|out| {
        CODECS.with_borrow_mut(|codecs| {
            let codec = codecs.get_mut(codec).ok_or(Code::Disposed)?;
            out.raw(&if unpacks == 0 { codec.pack(encoded) } else { codec.unpack(encoded)? });
            Ok(())
        })
    })
}

/// Frees a codec.
#[wasm_bindgen]
pub fn codec_close(codec: u32) -> f64 {
    done(CODECS.with_borrow_mut(|codecs| codecs.remove(codec)).map(drop).ok_or(Code::Disposed))
}
