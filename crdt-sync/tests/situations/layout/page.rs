//! What the source of the page build may not contain. `xtask/wasm-tools/src/traps.rs` leaves out the code that calls a
//! `Box<dyn FnOnce>`, so such a box would trap in a page.

use std::path::Path;

use super::sources;

/// The modules of crdt-sync that need a feature, which the page build lacks.
const NATIVE: [&str; 5] = ["drive", "platform", "relay", "sim", "stores"];

/// Whether `FnOnce` is among the bounds of a trait object. Only a box can call that, whatever alias lies between.
fn has_dyn_fn_once(code: &str) -> bool {
    let is_in_word = |sign: char| sign.is_alphanumeric() || sign == '_';
    code.match_indices("dyn").any(|(at, word)| {
        let (rest, mut depth) = (&code[at + word.len()..], 0);
        let is_end = |sign| {
            depth += i32::from(sign == '<') - i32::from(sign == '>');
            depth < 0 || depth == 0 && "(),;={".contains(sign)
        };
        let bounds = rest.split(is_end).next().unwrap();
        !code[..at].ends_with(is_in_word) && !rest.starts_with(is_in_word) && bounds.contains("FnOnce")
    })
}

#[test]
fn the_page_build_boxes_no_fn_once() {
    let mut found = Vec::new();
    for name in ["crdt-core", "crdt-sync", "crdt-wasm"] {
        let mut all = Vec::new();
        sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../{name}/src/lib.rs")), Vec::new(), &mut all);
        assert!(all.len() > 10, "found only {} modules of {name}", all.len());
        found.extend(all.into_iter().filter(|(_, code)| has_dyn_fn_once(code)).map(|(module, _)| (name, module)));
    }
    let (native, in_page): (Vec<_>, Vec<_>) = found
        .iter()
        .partition(|(name, module)| *name == "crdt-sync" && module.first().is_some_and(|it| NATIVE.contains(&&**it)));
    assert!(!native.is_empty(), "the boxes of the drivers were not found");
    assert!(in_page.is_empty(), "a `Box<dyn FnOnce>` traps in a page, so take `dyn FnMut`: {in_page:?}");
}

#[test]
fn such_a_box_is_found_however_it_is_spelled() {
    for (code, is_found) in [
        ("type Job = Box<dyn FnOnce() + Send>;", true),
        ("type Work = dyn\n    Send + core::ops::FnOnce(u8);", true),
        ("struct Later(Box<dyn for<'a, 'b> FnOnce(&'a u8, &'b u8)>);", true),
        ("fn run(first: &dyn Scope<S>, then: impl FnOnce()) {}", false),
        ("fn boxed<F>(f: F) -> Box<dyn Any> where F: FnOnce() {}", false),
        ("fn dynamic<F: FnOnce()>(f: &mut dyn FnMut()) {}", false),
    ] {
        assert_eq!(has_dyn_fn_once(code), is_found, "{code}");
    }
}
