//! Builds the wasm of the npm entry `textbook`, from the crate in `crdt-wasm/textbook`.
//!
//! It has the profile and the flags of the main wasm, so the two share one build of crdt-core. Its glue is wasm-bindgen's own.

use std::path::Path;

use crate::run::{self, Outcome, copy};
use crate::wasm;

pub(crate) const PACKAGE: &str = "crdt-wasm-textbook";

/// Writes the wasm and its glue to `dist`, and the glue's declarations to the sources. The unpacker must be built.
pub(crate) fn build(fast: bool, dist: &Path) -> Outcome {
    let compiled = wasm::compile(PACKAGE, wasm::profile(fast))?;
    let glue = run::target_dir().join("wasm-glue").join("textbook");
    run::run(wasm::wasm_tools(["classes"]).arg(compiled).arg(&glue))?;
    run::write(&dist.join("textbook/raw.js"), &run::read(&glue.join("raw.js"))?)?;
    copy(&glue.join("raw.d.ts"), &wasm::package().join("src/textbook/raw.d.ts"))?;

    let plain = glue.join("raw_bg.wasm");
    let shipped = dist.join("textbook.wasm");
    if fast {
        copy(&plain, &shipped)?;
    } else {
        wasm::optimise(&plain, &shipped)?;
        wasm::check_paths(&shipped)?;
    }

    run::run(wasm::wasm_tools(["inline"]).arg(wasm::unpacker()).arg(shipped).arg(dist.join("textbook/inline.js")))
}
