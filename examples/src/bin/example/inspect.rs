//! Looks at a store that a replica keeps on disk.
//!
//! ```text
//! inspect STORE                      shows what is in it
//! inspect STORE --json               the same for a program
//! inspect STORE --check              reads all of it, and says whether it is as it was written
//! inspect STORE --rescue             sets a damaged store aside, and starts an empty one that peers fill
//! inspect STORE --salvage DAMAGED    after they have, adds the intact entries that no peer had
//! ```
//! Only the last two write anything.
//!
//! Who writes there and what its next dot is, what was received and seen, who else counts, how long the log is, and the
//! data, whatever Rust types it was written with.

use std::path::Path;
use std::process::ExitCode;

use crdt_examples::inspect::{check, inspect, rescue, salvage, text};

pub(crate) fn main() -> ExitCode {
    let arguments: Vec<String> = crate::arguments().collect();
    let (options, paths): (Vec<&String>, Vec<&String>) = arguments.iter().partition(|word| word.starts_with("--"));
    let options: Vec<&str> = options.into_iter().map(String::as_str).collect();
    let said = match (paths.as_slice(), options.as_slice()) {
        ([path], []) => inspect(Path::new(path)).map(|report| text(&report)),
        ([path], ["--json"]) => inspect(Path::new(path)).map(|report| format!("{report:#}\n")),
        ([path], ["--check"]) => check(Path::new(path)).map(|said| said + "\n"),
        ([path], ["--rescue"]) => rescue(Path::new(path)).map(|said| said + "\n"),
        ([path, damaged], ["--salvage"]) => salvage(Path::new(path), Path::new(damaged)).map(|said| said + "\n"),
        _ => {
            eprintln!("usage: inspect STORE [--json | --check | --rescue | --salvage DAMAGED]");
            return ExitCode::from(2);
        }
    };
    match said {
        Ok(said) => {
            print!("{said}");
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!("inspect: {why}");
            ExitCode::FAILURE
        }
    }
}
