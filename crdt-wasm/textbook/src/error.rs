//! Turns the errors of crdt-core into those of the npm package.

use crdt_core::{DecodeError, EditError};
use wasm_bindgen::prelude::wasm_bindgen;

// The path leads from the generated script, `dist/textbook/raw.js`.
#[wasm_bindgen(raw_module = "../base/errors.js")]
extern "C" {
    /// The error class of the npm package.
    pub type CrdtError;

    #[wasm_bindgen(constructor)]
    pub(crate) fn new(code: &str, message: &str) -> CrdtError;
}

impl From<DecodeError> for CrdtError {
    fn from(error: DecodeError) -> Self {
        if error.is_newer() {
            return Self::new(
                "UNSUPPORTED_FORMAT",
                "a newer version wrote these bytes: keep them, and update crdt-wasm",
            );
        }
        Self::new("BAD_BYTES", &format!("the bytes are damaged, or do not come from encode(): {error}"))
    }
}

impl From<EditError> for CrdtError {
    fn from(error: EditError) -> Self {
        match error {
            EditError::TooLarge => Self::new("TOO_LARGE", "the value is too long, or nested too deeply"),
            // These types refuse nothing else but an overflow: of a total, or of the number of edits.
            _ => Self::new("OUT_OF_RANGE", "this replica's count would overflow: go on with a clone()"),
        }
    }
}
