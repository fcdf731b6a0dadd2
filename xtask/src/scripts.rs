//! Lints JavaScript and TypeScript, and formats TypeScript. The files that are older than a check are exempt from it.

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::{sources, wasm};

const EXEMPT: &str = "xtask/exempt-from-lints.txt";

const JAVASCRIPT: [&str; 4] = ["js", "mjs", "cjs", "jsx"];
const TYPESCRIPT: [&str; 4] = ["ts", "mts", "cts", "tsx"];

pub(crate) fn oxlint() -> Result<Verdict, Failure> {
    run_tool("oxlint", "--deny-warnings", &[JAVASCRIPT, TYPESCRIPT].concat())
}

pub(crate) fn oxfmt() -> Result<Verdict, Failure> {
    run_tool("oxfmt", "--check", &TYPESCRIPT)
}

/// `cargo xtask format`: writes what [`oxfmt`] checks.
pub(crate) fn format(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("format takes no arguments"));
    }
    match run_tool("oxfmt", "--write", &TYPESCRIPT)? {
        Verdict::Skipped(missing) => Err(Failure::new(missing)),
        _ => Ok(()),
    }
}

/// Runs the tool on all sources with these extensions that are not exempt from it.
fn run_tool(tool: &str, option: &str, extensions: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let list = run::read(&run::root().join(EXEMPT))?;
    let files = without_exempt(sources::with_extension(extensions)?, &list, tool)?;

    wasm::install(&wasm::package())?;
    let mut command = wasm::node(&[&format!("crdt-wasm/npm/node_modules/{tool}/bin/{tool}"), option]);
    run::run(command.args(&files).current_dir(run::root()))?;
    Ok(Verdict::Covered(format!("{} files", files.len())))
}

/// Removes the files that the list has under `[tool]`. One that is gone is an error, as a new file could take its name.
fn without_exempt(mut files: Vec<String>, list: &str, tool: &str) -> Result<Vec<String>, Failure> {
    let heading = format!("[{tool}]");
    let section = list.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.starts_with('['));
    for exempt in section.filter(|line| !line.is_empty()) {
        let Some(at) = files.iter().position(|file| file == exempt) else {
            return Err(Failure::new(format!("there is no {exempt}: correct or delete its line in {EXEMPT}")));
        };
        files.remove(at);
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str = "# why\n[lint]\nold.ts\n\n[format]\nold.ts\nnewer.ts\n";

    fn checked(files: &[&str], tool: &str) -> Result<Vec<String>, Failure> {
        without_exempt(files.iter().copied().map(String::from).collect(), LIST, tool)
    }

    #[test]
    fn each_tool_skips_only_its_own_files() {
        let files = ["new.ts", "newer.ts", "old.ts"];
        assert_eq!(checked(&files, "lint").unwrap(), ["new.ts", "newer.ts"]);
        assert_eq!(checked(&files, "format").unwrap(), ["new.ts"]);
    }

    #[test]
    fn an_exempt_file_that_is_gone_is_named() {
        assert!(checked(&["new.ts"], "lint").unwrap_err().to_string().contains("old.ts"));
    }
}
