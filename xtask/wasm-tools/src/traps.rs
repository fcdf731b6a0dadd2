//! Makes each panic trap at once.
//!
//! Nobody reads the message of a panic in a page: the instance traps, and the package gives it up with its memory. So code
//! that can only lead to a trap is overwritten with zeros, and so is all that only such code refers to. A zero is the instruction
//! that traps, and wasm-opt leaves zeros out. The check that leads to a panic stays.

use std::collections::HashSet;
use std::error::Error;
use std::ops::Range;

use wasmparser::{FunctionBody, Operator};

use crate::indices;
use crate::linked::Linked;

pub(crate) fn shorten(wasm: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut linked = Linked::read(wasm)?;
    let doomed = linked.bodies.iter().map(doomed).collect::<Result<Vec<_>, _>>()?.concat();
    for place in doomed.iter().cloned().flatten() {
        linked.references.remove(&place);
    }
    let mut short = wasm.to_vec();
    linked.parts.iter().for_each(|part| short[part.clone()].fill(0));
    let (mut needed, mut kept) = (linked.exported.clone(), HashSet::new());
    while let Some(part) = needed.pop() {
        if !is_location(&part, &linked, wasm) && kept.insert(part.clone()) {
            short[part.clone()].copy_from_slice(&wasm[part.clone()]);
            needed.extend(linked.references.range(part).map(|(_, named)| named.clone()));
        }
    }
    doomed.into_iter().for_each(|code| short[code].fill(0));
    Ok(short)
}

/// A `core::panic::Location`: the address and the length of a file's name, a line and a column. Live code only passes it on.
fn is_location(part: &Range<usize>, linked: &Linked<'_>, wasm: &[u8]) -> bool {
    part.len() == 16 && linked.references.get(&part.start).is_some_and(|name| wasm[name.clone()].ends_with(b".rs\0"))
}

/// The instructions that run straight into a trap. Calls may be among them: the only import that throws is
/// wasm-bindgen's for an object that was freed or is borrowed, which is a bug as a panic is.
fn doomed(body: &FunctionBody<'_>) -> wasmparser::Result<Vec<Range<usize>>> {
    use Operator::*;
    let (mut doomed, mut start) = (Vec::new(), None);
    for operator in body.get_operators_reader()?.into_iter_with_offsets() {
        match operator? {
            (Unreachable, trap) => doomed.extend(start.take().map(|start| indices(start..trap))),
            (Block { .. } | Loop { .. } | If { .. } | Else | End, _)
            | (Br { .. } | BrIf { .. } | BrTable { .. } | Return | ReturnCall { .. } | ReturnCallIndirect { .. }, _) => {
                start = None
            }
            (_, place) => start = start.or(Some(place)),
        }
    }
    Ok(doomed)
}
