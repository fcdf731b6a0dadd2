//! Follows `docs/guides/rust/own-types.md`, whose blocks are the files of one crate. The first line of each is a comment with its path.

use std::path::Path;

use super::markdown::{self, CodeBlock};
use super::{libraries, rustc, scratch};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict};
use crate::tools::CARGO_FUZZ;

pub(super) const PAGE: &str = "docs/guides/rust/own-types.md";
const CRATE: &str = "offsets";
const LIBRARY: &str = "src/lib.rs";
const TARGET: &str = "fuzz/fuzz_targets/laws.rs";
const EXAMPLE: &str = "examples/sync.rs";

/// The mistake that the page invites its reader to make: the right code, and the wrong one.
const MISTAKE: (&str, &str) = ("offset.max(*own)", "offset");

/// Stands in for libFuzzer's crate, and calls the target with fixed bytes.
const FIXED_INPUTS: &str = "
mod libfuzzer_sys {
    macro_rules! fuzz_target {
        ($target:expr) => {
            fn main() {
                for length in 0..200u32 {
                    let byte = |at: u32| ((200 * length + at).wrapping_mul(2_654_435_761) >> 24) as u8;
                    ($target)(&Vec::from_iter((0..length).map(byte)));
                }
            }
        };
    }
    pub(crate) use fuzz_target;
}
";

/// Runs the page's tests, its fuzz target on fixed bytes and its example, with the libraries that were built for the tests.
pub(crate) fn run_samples() -> Checked {
    let (folder, libraries) = (scratch("own-type")?, libraries()?);
    blocks()?.iter().try_for_each(|block| write_file(&folder, block))?;
    let target = run::read(&folder.join(TARGET))?.replace("#![no_main]", "");
    run::write(&folder.join(TARGET), &(target + FIXED_INPUTS))?;

    let compile = |source: &str, option: &str, output: &Path| {
        let mut command = rustc(&libraries);
        run::run(command.arg(folder.join(source)).args(["-Dwarnings", option, "-o"]).arg(output))
    };
    let library = folder.join(format!("lib{CRATE}.rlib"));
    let as_library = ["-Dwarnings", "--crate-type=lib", "--crate-name", CRATE, "-o"];
    run::run(rustc(&libraries).arg(folder.join(LIBRARY)).args(as_library).arg(&library))?;
    let with_library = format!("--extern={CRATE}={}", library.display());
    for (name, source, option) in
        [("tests", LIBRARY, "--test"), ("target", TARGET, &with_library), ("example", EXAMPLE, &with_library)]
    {
        let executable = folder.join(format!("run-{name}{}", std::env::consts::EXE_SUFFIX));
        compile(source, option, &executable)?;
        // The floors of coverage hold from 1,000 histories on.
        let counts = [("LAWS_HISTORIES", "1000"), ("LAWS_FRESH", "0")];
        run::run(std::process::Command::new(executable).envs(counts).current_dir(&folder))?;
    }
    Ok(Verdict::Passed)
}

/// Writes the files and runs the `cargo fuzz` commands in the order of the page. The last command must then find the mistake.
pub(crate) fn fuzz() -> Checked {
    let Ok(path) = CARGO_FUZZ.path() else { return Ok(Verdict::Skipped(CARGO_FUZZ.missing())) };
    let folder = scratch("own-type-fuzzed")?;
    let cargo = |line: &str| {
        let mut command = run::cargo(line.split_whitespace().skip(1));
        command.current_dir(&folder).env("PATH", &path).env("CARGO_TARGET_DIR", run::target_dir().join("own-type"));
        // These only shorten the builds.
        command.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0").env("CARGO_PROFILE_DEV_DEBUG", "false");
        command
    };
    let (blocks, mut last) = (blocks()?, None);
    for block in &blocks {
        write_file(&folder, block)?;
        for line in fuzz_commands(block) {
            run::run(&mut cargo(line))?;
            // Without the tested versions, this would fail on the day that a dependency publishes something broken.
            if last.replace(line).is_none() {
                let lock = run::root().join("Cargo.lock");
                ["Cargo.lock", "fuzz/Cargo.lock"].iter().try_for_each(|copy| run::copy(&lock, &folder.join(copy)))?;
            }
        }
    }
    let last = last.ok_or_else(|| Failure::new(format!("{PAGE} does not run `cargo fuzz`")))?;
    // Only here do the tests and the example have just the dependencies that the page names.
    run::run(&mut cargo("cargo check --all-targets"))?;

    let library = folder.join(LIBRARY);
    run::write(&library, &run::read(&library)?.replace(MISTAKE.0, MISTAKE.1))?;
    match run::complaint(&mut cargo(last))? {
        Some(said) if said.contains(" is broken: ") => Ok(Verdict::Passed),
        said => Err(Failure::new(format!("`{last}` did not find the broken merge\n{}", said.unwrap_or_default()))),
    }
}

fn blocks() -> Result<Vec<CodeBlock>, Failure> {
    Ok(markdown::code_blocks(&run::read(&run::root().join(PAGE))?))
}

/// The path that a block of Rust or TOML names in its first line.
fn path_of(block: &CodeBlock) -> Option<&str> {
    let first = block.text.lines().next()?;
    first.strip_prefix("// ").or(first.strip_prefix("# "))
}

/// Writes a block to its file. A further block of the library is appended.
fn write_file(folder: &Path, block: &CodeBlock) -> Outcome {
    if !matches!(block.language(), "rust" | "toml") {
        return Ok(());
    }
    let path =
        path_of(block).ok_or_else(|| Failure::new(format!("a block of {PAGE} names no file:\n{}", block.text)))?;
    let file = folder.join(path);
    let text = match path {
        // The crate lies inside our workspace's folder, so it has to be a workspace itself.
        "Cargo.toml" => {
            let root = run::root().display().to_string().replace('\\', "/");
            block.text.replace("where/you/cloned/this", &root) + "[workspace]\n"
        }
        LIBRARY if file.exists() => run::read(&file)? + &block.text,
        _ => block.text.clone(),
    };
    run::write(&file, &text)
}

/// The lines of a block that run `cargo fuzz`, without their comments.
fn fuzz_commands(block: &CodeBlock) -> impl Iterator<Item = &str> {
    let lines = block.text.lines().filter(|line| line.starts_with("cargo fuzz "));
    lines.map(|line| line.split_once(" #").map_or(line, |(command, _)| command).trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `fuzz` runs only in the soak, so this holds the page to what it needs at each change.
    #[test]
    fn the_page_writes_its_target_between_init_and_run_and_has_the_place_of_the_mistake() {
        let blocks = blocks().unwrap();
        let steps = blocks.iter().flat_map(|block| path_of(block).into_iter().chain(fuzz_commands(block)));
        let steps = Vec::from_iter(steps.skip_while(|step| *step == "Cargo.toml" || *step == LIBRARY));
        let [init, TARGET, run, EXAMPLE] = steps[..] else { panic!("{steps:?}") };
        assert!(init.starts_with("cargo fuzz init ") && run.starts_with("cargo fuzz run "), "{steps:?}");
        assert!(run.contains("-max_total_time="), "the run would never end: {run}");
        assert_eq!(blocks.iter().filter(|block| block.text.contains(MISTAKE.0)).count(), 1);
    }
}
