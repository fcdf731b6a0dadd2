//! Puts `crdt.wasm` together from the columns that `xtask/wasm-tools/src/inline.rs` wrote.
//!
//! `cargo xtask wasm` compiles this file to a tiny wasm of its own. It runs once, while the page starts. The same loops in
//! JavaScript take 27 ms, as they begin in an interpreter.
#![no_std]

const ALPHABET: &str = "! %.=(),AaB0#&*+-/123456789:;>?@CDEFGHIJKLMNOPQRSTUVWXYZ[]^_{|}~bcdefghijklmnopqrstuvwxyz";
const FINAL_DIGITS: usize = 64;
const LEADING_DIGITS: usize = 25;

const FORMS: usize = 0;
const OUTLINE: usize = 1;
const LONG: usize = 2;
const FRAMES: usize = 3;
const SAME_FRAME: usize = 4;
const LOCALS: usize = 5;
const OFFSETS: usize = 6;
const SUMMANDS: usize = 7;
const SUMMANDS_IN_FRAME: usize = 9;
const CONSTANTS: usize = 10;
const GROUPS: usize = FINAL_DIGITS;
const CONSTANT_GROUPS: usize = 14;
const OFFSET_GROUPS: usize = CONSTANT_GROUPS + GROUPS;
const COLUMNS: usize = OFFSET_GROUPS + GROUPS;

const FORMS_MAX: usize = 2_048;
const RECENT_LOCALS: usize = 64;

/// # Safety
/// The text and the room for the wasm lie apart, in memory that the caller has added.
#[unsafe(no_mangle)]
unsafe extern "C" fn unpack(text: *const u8, text_len: usize, wasm: *mut u8, wasm_len: usize) {
    let text = unsafe { core::slice::from_raw_parts(text, text_len) };
    let wasm = unsafe { core::slice::from_raw_parts_mut(wasm, wasm_len) };
    let mut from = Columns::new(text);

    let mut forms = [(0, 0, [0; 8]); FORMS_MAX];
    for (column, len, bytes) in &mut forms[..from.number(OUTLINE)] {
        (*column, *len) = (from.number(OUTLINE), from.copy(OUTLINE, bytes));
    }
    let ascending: [u8; RECENT_LOCALS] = core::array::from_fn(|local| local as u8);
    let mut end = from.copy(OUTLINE, wasm);
    for _ in 0..from.number(OUTLINE) {
        // A function begins with its size, which is known only at its end. Most sizes take one byte.
        let (mut start, mut frame, mut lasts, mut recent, mut is_in_frame) = (end, 0, [0; 2], ascending, false);
        end += 1 + from.copy(OUTLINE, &mut wasm[start + 1..]);
        while let Some(form) = from.number(FORMS).checked_sub(1) {
            let (mut column, len, bytes) = forms[form];
            if is_in_frame && matches!(column, OFFSETS | SUMMANDS) {
                column += SUMMANDS_IN_FRAME - SUMMANDS;
            }
            is_in_frame = frame > 0 && matches!((len, bytes), (2, [0x20, 0, ..]));
            // The data section follows the code, so there is room for all eight.
            wasm[end..end + 8].copy_from_slice(&bytes);
            end += len;
            if column == LONG {
                end += from.copy(LONG, &mut wasm[end..]);
            } else if column > LONG {
                let source = match column {
                    CONSTANTS => CONSTANT_GROUPS + from.digit(FORMS).min(GROUPS - 1),
                    OFFSETS => OFFSET_GROUPS + (form + 1).min(GROUPS - 1),
                    _ => column,
                };
                let mut rank = if column == SAME_FRAME { frame } else { from.number(source) };
                if matches!(column, FRAMES | OFFSETS..=SUMMANDS_IN_FRAME) {
                    let last = &mut lasts[usize::from(matches!(column, OFFSETS | SUMMANDS))];
                    rank = match rank.checked_sub(9) {
                        None => *last + 4 * rank - 16,
                        Some(far) if far % 2 == 0 => 2 * far,
                        Some(far) => far / 2,
                    };
                    *last = if rank < 32 { *last } else { rank };
                }
                if column == LOCALS && rank < RECENT_LOCALS {
                    let mut moved = recent[rank];
                    recent[1..=rank].iter_mut().for_each(|local| moved = core::mem::replace(local, moved));
                    rank = moved.into();
                }
                if column == FRAMES {
                    frame = rank;
                }
                while rank > 127 {
                    wasm[end] = rank as u8 | 128;
                    (end, rank) = (end + 1, (rank >> 7) - 1);
                }
                wasm[end] = rank as u8;
                end += 1;
            }
        }
        let mut size = end - start - 1;
        while size > 127 {
            wasm[start] = size as u8 | 128;
            wasm.copy_within(start + 1..end, start + 2);
            (start, end, size) = (start + 1, end + 1, size >> 7);
        }
        wasm[start] = size as u8;
    }
    from.copy(OUTLINE, &mut wasm[end..]);
}

struct Columns<'t> {
    text: &'t [u8],
    cursors: [usize; COLUMNS],
    digits: [u8; 256],
}

impl<'t> Columns<'t> {
    /// The text begins with the lengths of all columns but the last.
    fn new(text: &'t [u8]) -> Self {
        let mut columns = Self { text, cursors: [0; COLUMNS], digits: [0; 256] };
        ALPHABET.bytes().zip(0..).for_each(|(char, digit)| columns.digits[usize::from(char)] = digit);
        (1..COLUMNS).for_each(|column| columns.cursors[column] = columns.number(FORMS));
        (1..COLUMNS).for_each(|column| columns.cursors[column] += columns.cursors[column - 1]);
        columns
    }

    /// The next digit of a column, which stays unread.
    #[inline(always)]
    fn digit(&self, column: usize) -> usize {
        self.digits[usize::from(self.text[self.cursors[column]])].into()
    }

    #[inline(always)]
    fn number(&mut self, column: usize) -> usize {
        let mut leading = 0;
        loop {
            let digit = self.digit(column);
            self.cursors[column] += 1;
            if digit < FINAL_DIGITS {
                return leading * FINAL_DIGITS + digit;
            }
            leading = leading * LEADING_DIGITS + digit - FINAL_DIGITS + 1;
        }
    }

    /// Copies a string of bytes, and returns its length.
    fn copy(&mut self, column: usize, to: &mut [u8]) -> usize {
        let len = self.number(column);
        to[..len].fill_with(|| self.number(column) as u8);
        len
    }
}

#[panic_handler]
fn trap(_: &core::panic::PanicInfo<'_>) -> ! {
    core::arch::wasm32::unreachable()
}
