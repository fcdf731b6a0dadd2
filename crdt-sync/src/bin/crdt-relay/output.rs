//! Lines on the standard output. `println!` would panic if the reader has gone, as `head` does after its last line.

use std::fmt::Arguments;
use std::io::{ErrorKind, Result, Write as _, stdout};

/// Prints a line like `println!`. It is no error if nobody reads it.
macro_rules! say {
    ($($line:tt)*) => {
        $crate::output::write_line(format_args!($($line)*))
    };
}
pub(crate) use say;

pub(crate) fn write_line(line: Arguments<'_>) -> Result<()> {
    writeln!(stdout(), "{line}")
        .or_else(|error| if error.kind() == ErrorKind::BrokenPipe { Ok(()) } else { Err(error) })
}
