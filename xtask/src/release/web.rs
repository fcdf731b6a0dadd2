//! Records the stores and bytes that the npm package of a release writes.

use std::path::Path;

use crate::run::{self, Failure, Outcome};
use crate::wasm;

/// Writes `crdt-wasm/npm/test/releases/RELEASE`. It needs Chromium, PostgreSQL, and the checkout's package and relay built.
pub(super) fn record(checkout: &Path, release: &str) -> Outcome {
    let checkout = std::path::absolute(checkout).map_err(|error| Failure::file(checkout, &error))?;
    wasm::install(&wasm::package())?;
    run::run(wasm::node(&["test/releases/record.mjs"]).arg(checkout).arg(release))
}
