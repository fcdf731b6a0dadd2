//! Encodes the result of a call for JavaScript.
//!
//! A refusal is a [`Code`]. In a numeric answer it is negated. In an answer of bytes it is the first byte, which is 0
//! on success.

use crate::code::Code;
use crate::convert::Out;

/// Answers the number, or the negated code of the refusal.
pub(crate) fn number(answer: Result<f64, Code>) -> f64 {
    answer.unwrap_or_else(Code::as_number)
}

/// Answers 0, or the negated code of the refusal.
pub(crate) fn done(answer: Result<(), Code>) -> f64 {
    number(answer.map(|()| 0.0))
}

/// Answers 1 for true, 0 for false, or the negated code of the refusal.
pub(crate) fn changed(answer: Result<bool, Code>) -> f64 {
    number(answer.map(|changed| f64::from(u8::from(changed))))
}

/// Answers a zero byte and the bytes that `answer` writes, or only the code of its refusal.
pub(crate) fn bytes(answer: impl FnOnce(&mut Out) -> Result<(), Code>) -> Vec<u8> {
    let mut out = Out::answer();
    match answer(&mut out) {
        Ok(()) => out.into_bytes(),
        Err(code) => vec![code as u8],
    }
}
