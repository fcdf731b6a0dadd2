//! Writes the wasm as text for pages, inside a script or inside its own unpacker. `crdt-wasm/unpacker.rs` reads it back.
//!
//! Code repeats its instructions far more often than it repeats their operands. So each kind of operand goes into a column of
//! its own, and gzip and brotli find much longer repeats (Ernst et al., "Code Compression", PLDI 1997).
//!
//! Every column is a list of numbers. A string of bytes is its length and then its bytes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::error::Error;
use std::ops::Range;

use wasm_encoder::{CustomSection, Section as _};
use wasmparser::{FunctionBody, Operator, Parser, Payload};

use crate::indices;

/// The columns in their order in the text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Column {
    /// The number of each instruction's form, from 1. A zero ends a function.
    Forms,
    /// The table of forms, the sections before the code, the locals of each function, and the sections after the code.
    Outline,
    /// Operands that are no short number, as strings of bytes.
    Long,
    /// The size of a stack frame, where a function makes the frame.
    Frames,
    /// The same size again. This column stays empty.
    SameFrame,
    Locals,
    Offsets,
    /// Constants that are added or subtracted.
    Summands,
    /// The same two right behind the address of the stack frame. No form names these.
    OffsetsInFrame,
    SummandsInFrame,
    Constants,
    WideConstants,
    Labels,
    Callees,
}

/// The bytes of an instruction up to its operand, and the column of that operand.
type Form<'w> = (&'w [u8], Option<Column>);

/// No character needs an escape in any kind of quotes, and none ends a script. Brotli predicts a character by the class of the one
/// before it, so the commonest numbers get a class each.
const ALPHABET: &str = "! %.=(),AaB0#&*+-/123456789:;>?@CDEFGHIJKLMNOPQRSTUVWXYZ[]^_{|}~bcdefghijklmnopqrstuvwxyz";

/// The first characters of the alphabet end a number. The others come before its end.
const FINAL_DIGITS: usize = 64;

/// So many locals are written by how long ago they were used.
const RECENT_LOCALS: usize = 64;

/// Constants are grouped by the form that follows them, and offsets by their own. Each group is a column behind the named ones.
/// Rare forms share the last group.
const GROUPS: usize = FINAL_DIGITS;
const CONSTANT_GROUPS: usize = Column::Callees as usize + 1;
const OFFSET_GROUPS: usize = CONSTANT_GROUPS + GROUPS;

/// `local.get 0`, which often holds the address of the stack frame. A wrong guess only costs bytes.
const GET_FRAME: &[u8] = &[0x20, 0];

/// Returns a module that exports the arguments of `unpack`.
pub(crate) fn module(unpacker: &[u8], wasm: &[u8]) -> Result<String, Box<dyn Error>> {
    let digits = String::from_iter(unpacker.iter().map(|byte| format!("{byte:02x}")));
    Ok(format!("export default [\"{digits}\", {}, \"{}\"];\n", wasm.len(), text(wasm)?))
}

/// Returns the unpacker with a custom section: the length of the wasm in four bytes, and the text.
pub(crate) fn packed(unpacker: &[u8], wasm: &[u8]) -> Result<Vec<u8>, Box<dyn Error>> {
    let data = [&u32::try_from(wasm.len())?.to_le_bytes(), text(wasm)?.as_bytes()].concat();
    let mut packed = unpacker.to_vec();
    CustomSection { name: "packed".into(), data: data.into() }.append_to(&mut packed);
    Ok(packed)
}

fn text(wasm: &[u8]) -> Result<String, Box<dyn Error>> {
    let (mut code, mut functions) = (0..0, Vec::new());
    for payload in Parser::new(0).parse_all(wasm) {
        match payload? {
            Payload::CodeSectionStart { unchecked_range: Range { end, .. }, size, .. } => {
                code = indices(end - u64::from(size)..end)
            }
            Payload::CodeSectionEntry(body) => functions.push(Function::read(wasm, &body)?),
            _ => {}
        }
    }
    let forms = by_frequency(functions.iter().flat_map(|function| &function.instructions).map(|(form, _)| *form));
    let numbers: BTreeMap<Form<'_>, usize> = forms.iter().copied().zip(1..).collect();

    let mut columns = Columns(std::array::from_fn(|_| Vec::new()));
    columns.number(Column::Outline, forms.len());
    for (bytes, column) in forms {
        columns.number(Column::Outline, column.map_or(0, |column| column as usize));
        columns.bytes(Column::Outline, bytes);
    }
    columns.bytes(Column::Outline, &wasm[..code.start]);
    columns.number(Column::Outline, functions.len());
    for function in functions {
        columns.bytes(Column::Outline, function.locals);
        let (mut last, mut last_in_frame, mut recent) = (0, 0, Vec::from_iter(0..RECENT_LOCALS));
        let (mut has_frame, mut is_in_frame) = (false, false);
        let group = |at: usize| numbers[&function.instructions[at].0].min(GROUPS - 1);
        for (at, &(form, operand)) in function.instructions.iter().enumerate() {
            columns.number(Column::Forms, numbers[&form]);
            let column = match form.1 {
                Some(Column::Offsets) if is_in_frame => Some(Column::OffsetsInFrame),
                Some(Column::Summands) if is_in_frame => Some(Column::SummandsInFrame),
                column => column,
            };
            has_frame |= column == Some(Column::Frames);
            is_in_frame = has_frame && form.0 == GET_FRAME;
            match column {
                Some(Column::Long) => columns.bytes(Column::Long, operand),
                Some(Column::SameFrame) | None => {}
                Some(column @ (Column::Frames | Column::OffsetsInFrame | Column::SummandsInFrame)) => {
                    columns.number(column, relative(rank(operand), &mut last_in_frame));
                }
                Some(Column::Offsets) => columns.0[OFFSET_GROUPS + group(at)].push(relative(rank(operand), &mut last)),
                Some(Column::Summands) => columns.number(Column::Summands, relative(rank(operand), &mut last)),
                Some(Column::Constants) => columns.0[CONSTANT_GROUPS + group(at + 1)].push(rank(operand)),
                Some(Column::Locals) => columns.number(Column::Locals, by_recency(rank(operand), &mut recent)),
                Some(column) => columns.number(column, rank(operand)),
            }
        }
        columns.number(Column::Forms, 0);
    }
    columns.bytes(Column::Outline, &wasm[code.end..]);
    let texts = columns.0.map(|numbers| spell(&numbers));
    let lengths = spell(&texts.each_ref().map(String::len)[..texts.len() - 1]);
    Ok(lengths + &texts.concat())
}

struct Function<'w> {
    locals: &'w [u8],
    /// Each with its operand.
    instructions: Vec<(Form<'w>, &'w [u8])>,
}

impl<'w> Function<'w> {
    fn read(wasm: &'w [u8], body: &FunctionBody<'w>) -> wasmparser::Result<Self> {
        let reader = body.get_operators_reader()?;
        let locals = &wasm[indices(body.range().start..reader.original_position())];
        let operators = reader.into_iter_with_offsets().collect::<Result<Vec<_>, _>>()?;
        let mut frame = [].as_slice();
        let instructions = operators.iter().enumerate().map(|(at, (operator, start))| {
            let next = operators.get(at + 1);
            let bytes = &wasm[indices(*start..next.map_or(body.range().end, |(_, start)| *start))];
            let ((head, mut column), operand) = split(bytes, operator, next.map(|(operator, _)| operator));
            // The stack pointer is a global. A wrong guess costs bytes, and changes no instruction.
            if column == Some(Column::Summands) {
                if at > 0 && matches!(operators[at - 1].0, Operator::GlobalGet { .. }) {
                    (column, frame) = (Some(Column::Frames), operand);
                } else if operand == frame && matches!(operators.get(at + 2), Some((Operator::GlobalSet { .. }, _))) {
                    column = Some(Column::SameFrame);
                }
            }
            ((head, column), operand)
        });
        Ok(Self { locals, instructions: instructions.collect() })
    }
}

/// Splits an instruction into its form and its operand. The commonest operands stay in the form.
fn split<'w>(bytes: &'w [u8], operator: &Operator<'_>, next: Option<&Operator<'_>>) -> (Form<'w>, &'w [u8]) {
    use Operator::*;
    let whole = ((bytes, None), [].as_slice());
    let (head, column) = match operator {
        I32Const { value: -1 | 1 } => return whole,
        LocalGet { .. } | LocalSet { .. } | LocalTee { .. } => (1, Column::Locals),
        I32Const { .. } if matches!(next, Some(I32Add | I32Sub)) => (1, Column::Summands),
        I32Const { .. } => (1, Column::Constants),
        I64Const { .. } => (1, Column::WideConstants),
        Br { .. } | BrIf { .. } => (1, Column::Labels),
        Call { .. } => (1, Column::Callees),
        BrTable { .. } | F32Const { .. } | F64Const { .. } => (1, Column::Long),
        // A load or a store in the first memory: its opcode, its alignment, its offset.
        _ if matches!(bytes, [0x28..=0x3e, 0..0x40, ..]) => (2, Column::Offsets),
        _ => return whole,
    };
    match bytes.split_at(head) {
        (_, [0]) => whole,
        (_, [4]) if column == Column::Offsets => whole,
        // Few long constants occur, and they occur often. A form has at most eight bytes.
        (_, operand) if column != Column::Long && operand.len() > 4 && bytes.len() <= 8 => whole,
        // The unpacker counts in 32 bits.
        (head, operand) => ((head, Some(if operand.len() > 4 { Column::Long } else { column })), operand),
    }
}

/// Code goes through the fields of a struct or a frame in a row. So the first nine numbers stand for the words around the last
/// large offset. Of the others, whole words get the smaller numbers.
fn relative(offset: usize, last: &mut usize) -> usize {
    let near = (offset >= 32).then(|| (offset + 16).wrapping_sub(std::mem::replace(last, offset)));
    let far = if offset.is_multiple_of(4) { offset / 2 } else { 2 * offset + 1 };
    near.filter(|near| near % 4 == 0 && *near <= 32).map_or(9 + far, |near| near / 4)
}

/// Move-to-front coding, so that like code is spelled alike whatever its locals are. Local 0 is part of its form, and keeps its place.
fn by_recency(local: usize, recent: &mut [usize]) -> usize {
    let Some(at) = recent.iter().position(|known| *known == local) else { return local };
    recent[1..=at].rotate_right(1);
    at
}

/// Gives each LEB128 spelling a number of its own, so that signed and padded ones come back as they were.
fn rank(leb128: &[u8]) -> usize {
    let digits = leb128.iter().rev().map(|byte| usize::from(byte & 127));
    digits.reduce(|rank, digit| (rank + 1) << 7 | digit).expect("an operand has a byte")
}

fn by_frequency<'w>(forms: impl Iterator<Item = Form<'w>>) -> Vec<Form<'w>> {
    let mut counts = BTreeMap::<Form<'w>, usize>::new();
    forms.for_each(|form| *counts.entry(form).or_default() += 1);
    let mut forms: Vec<_> = counts.keys().copied().collect();
    forms.sort_by_key(|form| Reverse(counts[form]));
    forms
}

struct Columns([Vec<usize>; OFFSET_GROUPS + GROUPS]);

impl Columns {
    fn number(&mut self, column: Column, number: usize) {
        self.0[column as usize].push(number);
    }

    fn bytes(&mut self, column: Column, bytes: &[u8]) {
        self.number(column, bytes.len());
        self.0[column as usize].extend(bytes.iter().copied().map(usize::from));
    }
}

/// Unlike in base64, equal runs of numbers are equal runs of characters wherever they begin.
fn spell(numbers: &[usize]) -> String {
    let alphabet: Vec<char> = ALPHABET.chars().collect();
    let (finals, leading) = alphabet.split_at(FINAL_DIGITS);
    let mut text = String::new();
    for number in numbers {
        let (start, mut rest) = (text.len(), number / finals.len());
        text.push(finals[number % finals.len()]);
        while rest > 0 {
            text.insert(start, leading[(rest - 1) % leading.len()]);
            rest = (rest - 1) / leading.len();
        }
    }
    text
}
