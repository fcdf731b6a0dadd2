//! Builds the wasm of the npm entry `textbook`, from the crate in `crdt-wasm/textbook`.
//!
//! It has the profiles and the flags of the main wasm, so the two share their builds of crdt-core. Its glue is wasm-bindgen's own.

use std::path::{Path, PathBuf};

use crate::run::{self, Failure, Outcome, copy};
use crate::wasm::{self, Build};

pub(crate) const PACKAGE: &str = "crdt-wasm-textbook";

/// Writes the wasm and its glue to `dist`, and the glue's declarations to the sources. The unpacker must be built.
pub(crate) fn build(kind: Build, dist: &Path) -> Outcome {
    let glue = run::target_dir().join("wasm-glue").join("textbook");
    let plain = compile(wasm::profile(kind), &glue)?;
    run::write(&dist.join("textbook/raw.js"), &run::read(&glue.join("raw.js"))?)?;
    copy(&glue.join("raw.d.ts"), &wasm::package().join("src/textbook/raw.d.ts"))?;

    let shipped = dist.join("textbook.wasm");
    if kind == Build::Fast {
        copy(&plain, &shipped)?;
    } else {
        wasm::optimise(&plain, &shipped)?;
        wasm::check_paths(&shipped)?;
    }
    inline(&shipped, &dist.join("textbook/inline.js"))?;

    let for_node = if kind == Build::Shipped { build_for_node(&glue)? } else { shipped };
    inline(&for_node, &dist.join("textbook/inline-node.js"))
}

/// Compiles for speed, and returns the wasm. Both builds run under the glue in this folder, so this one must not need
/// another.
fn build_for_node(glue: &Path) -> Result<PathBuf, Failure> {
    let folder = glue.join("node");
    let built = compile("wasm-node", &folder)?;
    if run::read(&folder.join("raw.js"))? != run::read(&glue.join("raw.js"))? {
        return Err(Failure::new("the textbook's wasm for Node needs other glue than its wasm for pages"));
    }
    wasm::check_paths(&built)?;
    Ok(built)
}

/// Writes the wasm and its glue to a folder, and returns the wasm.
fn compile(profile: &str, folder: &Path) -> Result<PathBuf, Failure> {
    let compiled = wasm::compile(PACKAGE, profile)?;
    run::run(wasm::wasm_tools(["classes"]).arg(compiled).arg(folder))?;
    Ok(folder.join("raw_bg.wasm"))
}

fn inline(built: &Path, script: &Path) -> Outcome {
    run::run(wasm::wasm_tools(["inline"]).arg(wasm::unpacker()).arg(built).arg(script))
}
