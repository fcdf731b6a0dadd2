//! Makes a wasm count the instructions that it runs, in the exported global `steps`. Tests of costs read that in place of a clock.

use std::error::Error;

use walrus::ir::{BinaryOp, Binop, Const, GlobalGet, GlobalSet, Instr, InstrSeq, Value, VisitorMut, dfs_pre_order_mut};
use walrus::{ConstExpr, GlobalId, Module, ValType};

/// To copy or fill 2⁵ bytes counts as one instruction.
const BYTES_SHIFT: i32 = 5;

pub(crate) fn meter(wasm: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut module = Module::from_buffer(wasm)?;
    let mut global = || module.globals.add_local(ValType::I32, true, false, ConstExpr::Value(Value::I32(0)));
    let mut meter = Meter { steps: global(), len: global() };
    module.exports.add("steps", meter.steps);
    for (_, function) in module.funcs.iter_local_mut() {
        let entry = function.entry_block();
        dfs_pre_order_mut(&mut meter, function, entry);
    }
    Ok(module.emit_wasm())
}

struct Meter {
    /// Counts modulo 2³².
    steps: GlobalId,
    /// Holds the length of a copy for a moment.
    len: GlobalId,
}

impl Meter {
    /// Takes a number from the stack, and adds it to the steps.
    fn count(&self) -> [Instr; 3] {
        let global = self.steps;
        [GlobalGet { global }.into(), Binop { op: BinaryOp::I32Add }.into(), GlobalSet { global }.into()]
    }
}

impl VisitorMut for Meter {
    fn start_instr_seq_mut(&mut self, block: &mut InstrSeq) {
        let int = |int| Instr::from(Const { value: Value::I32(int) });
        let may_leave = |instr: &Instr| instr.is_br_if() || instr.is_block() || instr.is_loop() || instr.is_if_else();
        let mut counted = Vec::new();
        for straight in block.instrs.split_inclusive(|(instr, _)| may_leave(instr)) {
            counted.push(int(straight.len() as i32));
            counted.extend(self.count());
            for (instr, _) in straight {
                if instr.is_memory_copy() || instr.is_memory_fill() {
                    let len = Instr::from(GlobalGet { global: self.len });
                    counted.extend([GlobalSet { global: self.len }.into(), len.clone(), len]);
                    counted.extend([int(BYTES_SHIFT), Binop { op: BinaryOp::I32ShrU }.into()]);
                    counted.extend(self.count());
                }
                counted.push(instr.clone());
            }
        }
        block.instrs = counted.into_iter().map(|instr| (instr, Default::default())).collect();
    }
}
