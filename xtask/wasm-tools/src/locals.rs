//! Puts the address of each function's stack frame into local 0, and numbers the other locals by their first use.
//!
//! A compiler keeps it in some local behind the parameters. It is read more often than any other, so the same code is spelled
//! differently in each function. It changes places with the first parameter, at the cost of one move that engines optimise away.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::error::Error;
use std::ops::Range;

use wasm_encoder::reencode::{self, Reencode};
use wasm_encoder::{CodeSection, Instruction, Module};
use wasmparser::Operator::{GlobalGet, I32Add, I32Const, I32Sub, LocalGet, LocalSet, LocalTee};
use wasmparser::types::TypesRef;
use wasmparser::{CodeSectionReader, Operator, Parser, ValType};

pub(crate) fn renumber(wasm: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let types = wasmparser::validate(wasm)?;
    let mut module = Module::new();
    FrameFirst(types.as_ref()).parse_core_module(&mut module, Parser::new(0), wasm)?;
    Ok(module.finish())
}

struct FrameFirst<'t>(TypesRef<'t>);

impl Reencode for FrameFirst<'_> {
    type Error = Infallible;

    fn parse_code_section(&mut self, to: &mut CodeSection, from: CodeSectionReader<'_>) -> Result<(), reencode::Error> {
        for (number, body) in (self.0.function_count() - from.count()..).zip(from) {
            let body = body?;
            let mut operators = body.get_operators_reader()?.into_iter().collect::<Result<Vec<_>, _>>()?;
            let mut function = self.new_function_with_parsed_locals(&body)?;
            let parameters = self.0[self.0.core_function_at(number)].unwrap_func().params();
            let mut first = parameters.len() as u32;
            for group in body.get_locals_reader()? {
                let end = first + group?.0;
                number_by_first_use(&mut operators, first..end);
                first = end;
            }
            if let Some(frame) = frame(&operators)
                && parameters.first() == Some(&ValType::I32)
            {
                function.instruction(&Instruction::LocalGet(0)).instruction(&Instruction::LocalSet(frame));
                operators.iter_mut().for_each(|operator| swap_with_first(operator, frame));
            }
            for operator in operators {
                function.instruction(&self.instruction(operator)?);
            }
            to.function(&function);
        }
        Ok(())
    }
}

/// The local that holds the frame. The function writes it first of all, so nobody reads what it held before.
fn frame(operators: &[Operator<'_>]) -> Option<u32> {
    match operators {
        [GlobalGet { .. }, I32Const { .. }, I32Sub | I32Add, LocalTee { local_index }, ..] => Some(*local_index),
        _ => None,
    }
}

/// These locals have one type, and all begin as zero.
fn number_by_first_use(operators: &mut [Operator<'_>], locals: Range<u32>) {
    let mut numbers = BTreeMap::new();
    for operator in operators {
        if let LocalGet { local_index } | LocalSet { local_index } | LocalTee { local_index } = operator
            && locals.contains(local_index)
        {
            let next = locals.start + numbers.len() as u32;
            *local_index = *numbers.entry(*local_index).or_insert(next);
        }
    }
}

fn swap_with_first(operator: &mut Operator<'_>, local: u32) {
    if let LocalGet { local_index } | LocalSet { local_index } | LocalTee { local_index } = operator {
        if *local_index == 0 {
            *local_index = local;
        } else if *local_index == local {
            *local_index = 0;
        }
    }
}
