//! Gives functions the numbers with which the wasm compresses best. What it does stays the same.

use std::cmp::Reverse;
use std::error::Error;

use wasm_encoder::reencode::{self, Reencode};
use wasm_encoder::{CodeSection, FunctionSection, MemArg, Module};
use wasmparser::{CodeSectionReader, FunctionSectionReader, Operator, Parser, Payload};

use crate::order;

/// So many functions have a number of one byte.
const SHORT_NUMBERS: usize = 128;

pub(crate) fn arrange(wasm: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let functions = wasmparser::validate(wasm)?.as_ref().function_count() as usize;
    let (mut bodies, mut calls) = (Vec::new(), vec![0; functions]);
    for payload in Parser::new(0).parse_all(wasm) {
        let Payload::CodeSectionEntry(body) = payload? else { continue };
        let mut opcodes = Vec::new();
        for operator in body.get_operators_reader()?.into_iter_with_offsets() {
            let (operator, at) = operator?;
            opcodes.push(wasm[at as usize]);
            if let Operator::Call { function_index } = operator {
                calls[function_index as usize] += 1;
            }
        }
        bodies.push((body.as_bytes(), opcodes));
    }
    let imports = functions - bodies.len();
    let mut most_called: Vec<usize> = (0..bodies.len()).collect();
    most_called.sort_by_key(|body| Reverse(calls[imports + body]));
    most_called.truncate(SHORT_NUMBERS.saturating_sub(imports));
    let order = order::by_likeness(&bodies, &most_called);
    let mut numbers: Vec<u32> = (0..functions as u32).collect();
    for (place, body) in order.iter().enumerate() {
        numbers[imports + body] = (imports + place) as u32;
    }
    let mut module = Module::new();
    Reorder { order, numbers }.parse_core_module(&mut module, Parser::new(0), wasm)?;
    wasmparser::validate(module.as_slice())?;
    Ok(module.finish())
}

struct Reorder {
    /// The old place of each body.
    order: Vec<usize>,
    /// The new number of each function.
    numbers: Vec<u32>,
}

impl Reencode for Reorder {
    type Error = !;

    /// Engines ignore the hint of alignment, and one value compresses better than four.
    fn mem_arg(&mut self, place: wasmparser::MemArg) -> Result<MemArg, reencode::Error> {
        Ok(MemArg { align: 0, ..reencode::utils::mem_arg(self, place)? })
    }

    fn function_index(&mut self, function: u32) -> Result<u32, reencode::Error> {
        Ok(self.numbers[function as usize])
    }

    fn parse_function_section(
        &mut self,
        to: &mut FunctionSection,
        from: FunctionSectionReader<'_>,
    ) -> Result<(), reencode::Error> {
        let types = from.into_iter().collect::<Result<Vec<_>, _>>()?;
        for &body in &self.order {
            to.function(types[body]);
        }
        Ok(())
    }

    fn parse_code_section(&mut self, to: &mut CodeSection, from: CodeSectionReader<'_>) -> Result<(), reencode::Error> {
        let bodies = from.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.order.clone().into_iter().try_for_each(|body| self.parse_function_body(to, bodies[body].clone()))
    }
}
