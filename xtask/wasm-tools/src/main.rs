//! What building the browser package takes beyond cargo and npm.
//!
//! ```text
//! wasm-tools bindgen IN.wasm FOLDER     writes raw.js, raw.d.ts and crdt.wasm there, and says what the wasm imports
//! wasm-tools classes IN.wasm FOLDER     writes raw.js, raw.d.ts and raw_bg.wasm there, with wasm-bindgen's own glue
//! wasm-tools arrange IN.wasm OUT.wasm   writes the same code so that it compresses better
//! wasm-tools inline UNPACKER IN OUT.js  writes the wasm as a script, with the wasm that unpacks it
//! wasm-tools pack UNPACKER IN OUT.wasm  writes the same as one wasm
//! wasm-tools meter IN.wasm OUT.wasm     writes the same code so that it counts its instructions
//! ```
#![forbid(unsafe_code)]

mod arrange;
mod glue;
mod inline;
mod linked;
mod meter;
mod order;
mod traps;

use std::error::Error;
use std::ops::Range;
use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use wasm_bindgen_cli_support::Bindgen;

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let done = match words.as_slice() {
        ["bindgen", input, folder] => bindgen(Path::new(input), Path::new(folder)),
        ["classes", input, folder] => classes(Path::new(input), Path::new(folder)),
        ["arrange", input, output] => arrange(Path::new(input), Path::new(output)),
        ["inline", unpacker, input, output] => inline(Path::new(unpacker), Path::new(input), Path::new(output)),
        ["pack", unpacker, input, output] => pack(Path::new(unpacker), Path::new(input), Path::new(output)),
        ["meter", input, output] => meter(Path::new(input), Path::new(output)),
        _ => {
            Err("usage: (bindgen | classes) IN FOLDER | (arrange | meter) IN OUT | (inline | pack) UNPACKER IN OUT"
                .into())
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("wasm-tools: {error}");
            ExitCode::FAILURE
        }
    }
}

/// wasmparser counts offsets in 64 bits. Our files lie in memory, so they fit an index.
fn indices(offsets: Range<u64>) -> Range<usize> {
    offsets.start as usize..offsets.end as usize
}

fn bindgen(input: &Path, folder: &Path) -> Result<(), Box<dyn Error>> {
    fs::create_dir_all(folder)?;
    let mut output = Bindgen::new()
        .input_bytes("raw", traps::shorten(&fs::read(input)?)?)
        .out_name("raw")
        .web(true)?
        // Bundlers follow a URL in a dependency, each in its own way: users name the file themselves, or take the
        // inlined one.
        .omit_default_module_path(true)
        .typescript(true)
        .ts_typed_array_buffers(true)
        .remove_producers_section(true)
        // After a trap a fresh instance is made.
        .reset_state_function(true)
        .generate_output()?;
    let declarations = output.ts().ok_or("no types were written")?.to_owned();
    fs::write(folder.join("raw.js"), glue::script(&declarations, output.wasm_mut())?)?;
    fs::write(folder.join("raw.d.ts"), declarations)?;
    let snippets = output.snippets().values().map(Vec::len).sum::<usize>() + output.local_modules().len();
    if snippets > 0 || !output.npm_dependencies().is_empty() {
        return Err("the glue wants files beside it".into());
    }
    for import in output.wasm().imports.iter() {
        println!("{} {}", import.module, import.name);
    }
    let module = output.wasm_mut();
    remove_relocations(module);
    walrus::passes::gc::run(module);
    fs::write(folder.join("crdt.wasm"), module.emit_wasm())?;
    Ok(())
}

fn classes(input: &Path, folder: &Path) -> Result<(), Box<dyn Error>> {
    let mut output = Bindgen::new()
        .input_bytes("raw", traps::shorten(&fs::read(input)?)?)
        .out_name("raw")
        .web(true)?
        .omit_default_module_path(true)
        .typescript(true)
        .ts_typed_array_buffers(true)
        .remove_producers_section(true)
        .generate_output()?;
    remove_relocations(output.wasm_mut());
    walrus::passes::gc::run(output.wasm_mut());
    Ok(output.emit(folder)?)
}

/// Removes the sections that the linker has kept for `traps.rs`.
fn remove_relocations(module: &mut walrus::Module) {
    for name in ["linking", "reloc.CODE", "reloc.DATA"] {
        module.customs.remove_raw(name);
    }
}

fn arrange(input: &Path, output: &Path) -> Result<(), Box<dyn Error>> {
    Ok(fs::write(output, arrange::arrange(&fs::read(input)?)?)?)
}

fn inline(unpacker: &Path, input: &Path, output: &Path) -> Result<(), Box<dyn Error>> {
    Ok(fs::write(output, inline::module(&fs::read(unpacker)?, &fs::read(input)?)?)?)
}

fn pack(unpacker: &Path, input: &Path, output: &Path) -> Result<(), Box<dyn Error>> {
    Ok(fs::write(output, inline::packed(&fs::read(unpacker)?, &fs::read(input)?)?)?)
}

fn meter(input: &Path, output: &Path) -> Result<(), Box<dyn Error>> {
    Ok(fs::write(output, meter::meter(&fs::read(input)?)?)?)
}
